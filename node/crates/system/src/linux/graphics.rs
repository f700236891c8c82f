//! Paths of graphics cards.

/// Device files that show whether there is a graphics card.
pub(crate) const RENDERER: &str = "/dev/dri/renderD128";
pub(crate) const NVIDIA: &str = "/dev/nvidiactl";
/// Device files that a hardware encoder opens.
pub(crate) const DEVICES: [&str; 7] = [
    "/dev/dri",
    NVIDIA,
    "/dev/nvidia0",
    "/dev/nvidia-uvm",
    "/dev/nvidia-uvm-tools",
    "/dev/nvidia-modeset",
    "/dev/nvidia-caps",
];
/// Drivers read the details of the hardware here.
pub(crate) const SYSTEM: &str = "/sys";
