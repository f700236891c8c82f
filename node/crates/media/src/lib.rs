//! Media processing: creates everything that players need from the downloaded files.
//!
//! Each module has one task:
//!
//! - `probe` reads the properties of a file, `ladder` chooses the renditions, `recipe` writes their ffmpeg arguments,
//!   and `encode` runs ffmpeg.
//! - `source` does all this for the files of one video, and places their streams on one `timeline`.
//! - `split` cuts ffmpeg's output into segments, and `codec` reads the codec string.
//! - `mpd` and `hls` write the DASH and HLS descriptions for players; `tracks` groups renditions for them.
//! - `pictures` creates the poster, `thumbnail` its small versions, `storyboard` the preview images, and `loudness`
//!   measures the volume.
//! - `join` merges separate video and audio files, `chain` joins consecutive parts, and `one_file` writes a video for
//!   other players. All use `remux`.
//! - `on_demand` encodes single segments for a viewer, and `fragment` reads and writes their samples.
//! - `display` reads the rotation and brightness range of a copied video.
//! - `cut_off` detects files whose end is missing.
//! - `compare` checks renditions made by other nodes against the source.
//! - `remember` keeps the latest answers of ffprobe, and `embedded_subtitles` extracts subtitles.

use std::path::Path;

use horahora_system::{
    process::{Confinement, Invocation},
    tools::{Toolset, hardware::FFMPEG_MEMORY},
};

pub mod chain;
pub mod codec;
pub mod compare;
pub mod cut_off;
pub mod display;
pub mod embedded_subtitles;
pub mod encode;
pub mod fragment;
pub mod hls;
pub mod join;
pub mod ladder;
pub mod likeness;
pub mod loudness;
pub mod mpd;
pub mod on_demand;
pub mod one_file;
pub mod pictures;
pub mod probe;
pub mod recipe;
mod remember;
mod remux;
pub mod source;
pub mod split;
pub mod storyboard;
pub mod thumbnail;
pub mod timeline;
pub mod tracks;

/// Containers that ffmpeg may open. Playlists, lists of files and network formats are missing on purpose: they could
/// make ffmpeg read other files.
const CONTAINERS: &str = concat!(
    "mov,mp4,m4a,3gp,3g2,mj2,matroska,webm,flv,live_flv,mpegts,mpeg,avi,ogg,wav,mp3,flac,aac,asf,amr,",
    // Formats of cameras, recorders, discs and old players.
    "bink,dhav,dv,flic,gxf,ivf,ivr,kux,mxf,nsv,nut,nuv,pva,rm,roq,smk,swf,ty,wtv,yuv4mpegpipe,",
    // Raw video or audio without a container.
    "h264,hevc,m4v,mpegvideo,vc1,ac3,amrnb,amrwb,dts,dtshd,eac3,gsm,mlp,truehd,",
    // Audio formats.
    "aiff,ape,au,caf,dsf,mpc,mpc8,oma,qcp,shn,tak,tta,voc,vqf,w64,wv",
);

/// Arguments before the input for work on single images and on audio, where more threads cost more than they save.
const ONE_THREAD: [&str; 4] = ["-threads", "1", "-filter_threads", "1"];

/// Arguments for every call of ffmpeg and ffprobe, before the input: they restrict protocols and containers.
fn guarded(containers: &str) -> [String; 4] {
    ["-protocol_whitelist", "file,pipe", "-format_whitelist", containers].map(str::to_owned)
}

/// Prepares ffmpeg to read one media file in the sandbox. `options` come before the input.
fn ffmpeg_reading(tools: &Toolset, options: &[&str], file: &Path) -> Invocation {
    let ffmpeg = Invocation::new(&tools.ffmpeg).args(options).args(guarded(CONTAINERS));
    ffmpeg.args(["-i"]).args([file]).confined(confinement(tools, file))
}

/// The sandbox for ffmpeg and ffprobe. They can read only the input file and their own program folder.
fn confinement(tools: &Toolset, source: &Path) -> Confinement {
    confinement_of(tools, &[source])
}

/// Like [`confinement`], for several input files.
fn confinement_of(tools: &Toolset, sources: &[&Path]) -> Confinement {
    Confinement::reading(&[sources, &[&tools.bin]].concat(), FFMPEG_MEMORY)
}
