//! Paths of graphics cards.

/// Device files that show whether there is a graphics card.
pub(crate) const RENDERER: &str = "/dev/dri/renderD128";
pub(crate) const NVIDIA: &str = "/dev/nvidiactl";
/// Device files that a hardware encoder opens for writing.
pub(crate) const DEVICES: [&str; 8] = [
    // NVIDIA's driver names its threads here, and does not start if that fails.
    "/proc/self/task",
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

#[cfg(test)]
mod tests {
    use std::{fs, path::PathBuf, thread};

    use super::*;
    use crate::linux::sandbox;

    #[test]
    fn a_driver_can_name_its_threads_in_the_sandbox() {
        // The sandbox applies only to the thread that enters it.
        let driver = thread::spawn(|| {
            sandbox::restrict(&[], &DEVICES.map(PathBuf::from)).unwrap();
            fs::write("/proc/thread-self/comm", "driver")
        });
        driver.join().unwrap().unwrap();
    }
}
