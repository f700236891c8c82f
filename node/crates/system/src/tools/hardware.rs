//! Hardware encoders for H.264. The node tests which ones work. x264 takes over if they fail.
//!
//! Their output differs between computers, so nodes that check a rendition compare the images, not the bytes.

use std::{path::Path, time::Duration};

use clap::ValueEnum;
use serde::Deserialize;

use super::Toolset;
use crate::{
    boxed,
    linux::graphics::{DEVICES, NVIDIA, RENDERER, SYSTEM},
    process::{Confinement, Invocation},
    settings::written,
};

/// Maximum address space of an ffmpeg process. Decoding 4K with a few dozen frames in memory takes about 2 GiB.
pub const FFMPEG_MEMORY: u64 = 8 << 30;

/// The test video, the minimum and maximum size of the result, and the time limit.
const TRY: &str = "testsrc2=s=640x360:r=25:d=1";
const TRY_BYTES: usize = 1_000;
const MAX_TRY_BYTES: usize = 16 << 20;
const TRY_LIMIT: Duration = Duration::from_secs(20);
/// CUDA reserves addresses for the memory of the computer and the graphics card together. The memory in use is still limited by
/// the card.
const ADDRESSES: u64 = 1 << 42;

/// A type of hardware encoder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hardware {
    /// NVIDIA NVENC.
    Nvenc,
    /// Intel Quick Sync.
    Qsv,
    /// VAAPI, for AMD and Intel.
    Vaapi(Driver, RateControl),
}

/// The driver that VAAPI loads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Driver {
    /// The one that libva chooses for the card.
    Default,
    /// Intel's older driver, which can do more on some chips than the free build of the newer one.
    I965,
}

/// The method by which VAAPI sets the size of frames.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RateControl {
    /// A variable bit rate with a maximum.
    Vbr,
    /// A constant quantiser, which ignores the maximum bit rate. Gemini Lake and Jasper Lake may offer nothing else.
    Cqp,
}

/// Which hardware encoder to use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Choice {
    /// Use the first one that works
    #[default]
    Auto,
    /// Use x264 on the CPU: identical files on every node
    Never,
    /// NVIDIA NVENC
    Nvenc,
    /// Intel Quick Sync
    Qsv,
    /// VAAPI, for AMD and Intel
    Vaapi,
}

impl written::Written for Choice {
    fn read(text: &str) -> Result<Self, String> {
        written::choice(text)
    }
}

impl Hardware {
    /// The name in settings, as in [`Choice`].
    #[must_use]
    pub fn key(self) -> &'static str {
        match self {
            Self::Nvenc => "nvenc",
            Self::Qsv => "qsv",
            Self::Vaapi(..) => "vaapi",
        }
    }

    /// The name for people.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Nvenc => "NVENC",
            Self::Qsv => "Quick Sync",
            Self::Vaapi(..) => "VAAPI",
        }
    }

    /// Arguments for ffmpeg before its input.
    #[must_use]
    pub fn before_input(self) -> Vec<String> {
        match self {
            Self::Nvenc | Self::Qsv => Vec::new(),
            Self::Vaapi(driver, _) => {
                let option = if driver == Driver::I965 { ",driver=i965" } else { "" };
                let device = format!("vaapi=card:{RENDERER}{option}");
                ["-init_hw_device", &device, "-filter_hw_device", "card"].map(str::to_owned).into()
            }
        }
    }

    /// Filter that copies frames to the memory of the graphics card, if the encoder needs it.
    pub fn upload(self) -> &'static str {
        match self {
            Self::Nvenc => "",
            Self::Qsv => ",format=nv12",
            Self::Vaapi(..) => ",format=nv12,hwupload",
        }
    }

    /// Arguments for the encoder. Key frames are placed only where requested, and there are no B-frames.
    pub fn encoder(self) -> &'static str {
        match self {
            Self::Nvenc => "h264_nvenc -preset p5 -rc vbr -no-scenecut 1 -forced-idr 1 -bf 0",
            Self::Qsv => "h264_qsv -preset medium -forced_idr 1 -bf 0",
            Self::Vaapi(_, RateControl::Vbr) => "h264_vaapi -rc_mode VBR -bf 0",
            Self::Vaapi(_, RateControl::Cqp) => "h264_vaapi -rc_mode CQP -qp 25 -bf 0",
        }
    }

    /// The sandbox for this encoder, which allows access to the graphics card.
    pub fn confinement(tools: &Toolset, source: &Path) -> Confinement {
        Confinement::reading(&[source, &tools.bin, Path::new(SYSTEM)], ADDRESSES.max(FFMPEG_MEMORY))
            .using(&DEVICES)
    }

    /// Encodes a test video to find out whether the encoder works. Returns the reason if it does not.
    async fn trial(self, tools: &Toolset) -> Result<(), String> {
        let filter = format!("format=yuv420p{}", self.upload());
        let tried = Invocation::new(&tools.ffmpeg)
            .args(["-nostdin", "-v", "error"])
            .args(self.before_input())
            .args(["-f", "lavfi", "-i", TRY, "-vf", &filter, "-c:v"])
            .args(self.encoder().split(' '))
            .args(["-b:v", "1M", "-maxrate", "2M", "-bufsize", "4M", "-f", "h264", "pipe:1"])
            .confined(Self::confinement(tools, &tools.bin))
            .output(TRY_LIMIT, MAX_TRY_BYTES)
            .await;
        match tried {
            Ok(bytes) if bytes.len() >= TRY_BYTES => Ok(()),
            Ok(_) => Err("it wrote no video".to_owned()),
            Err(error) => Err(error.to_string()),
        }
    }
}

/// Finds the hardware encoder to use. The automatic choice tests only encoders whose device exists.
#[boxed]
pub async fn find(tools: &Toolset, choice: Choice) -> Option<Hardware> {
    let mut reasons = Vec::new();
    for (hardware, option, device) in [
        (Hardware::Nvenc, Choice::Nvenc, NVIDIA),
        (Hardware::Qsv, Choice::Qsv, RENDERER),
        (Hardware::Vaapi(Driver::Default, RateControl::Vbr), Choice::Vaapi, RENDERER),
        (Hardware::Vaapi(Driver::I965, RateControl::Vbr), Choice::Vaapi, RENDERER),
        (Hardware::Vaapi(Driver::Default, RateControl::Cqp), Choice::Vaapi, RENDERER),
        (Hardware::Vaapi(Driver::I965, RateControl::Cqp), Choice::Vaapi, RENDERER),
    ] {
        if choice == option || (choice == Choice::Auto && Path::new(device).exists()) {
            match hardware.trial(tools).await {
                Ok(()) => {
                    tracing::info!(encoder = ?hardware, "using a hardware encoder");
                    return Some(hardware);
                }
                Err(reason) => reasons.push(format!("{hardware:?}: {reason}")),
            }
        }
    }
    if !reasons.is_empty() {
        tracing::warn!(
            reasons = reasons.join("; "),
            "the hardware encoder does not work on this computer; using x264. Check its driver and the access to its device"
        );
    }
    None
}
