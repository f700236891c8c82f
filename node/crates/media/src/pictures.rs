//! Creates the poster image: a JPEG from the site's thumbnail or from a frame of the video.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use horahora_system::{boxed, process::Invocation, tools::Toolset};

use super::{
    CONTAINERS, ONE_THREAD, confinement, guarded,
    probe::{HEADER_ALONE, Light, has_streams_in_header},
};

pub(crate) const PICTURES: &str = "jpeg_pipe,png_pipe,webp_pipe,gif,gif_pipe,bmp_pipe,image2";
const TIMEOUT: Duration = Duration::from_secs(120);
const BYTES: usize = 4 << 20;
/// Smaller thumbnails are placeholders of the site.
const MIN_BYTES: usize = 1000;

/// A frame of the video to use as the poster.
#[derive(Debug, Clone, PartialEq)]
pub struct Frame {
    pub file: PathBuf,
    /// Time of a key frame in seconds from the start, or `None` for the first frame.
    pub at: Option<f64>,
    pub light: Light,
}

/// Creates a JPEG of at most 1280 x 720 pixels from the site's thumbnail or else from the video. Returns `None` if
/// neither works.
#[boxed]
pub async fn poster(tools: &Toolset, thumbnail: Option<&Path>, video: Option<Frame>) -> Option<Vec<u8>> {
    if let Some(file) = thumbnail
        && let Some(jpeg) =
            jpeg(tools, PICTURES, file, None, FIT).await.filter(|jpeg| jpeg.len() >= MIN_BYTES)
    {
        return Some(jpeg);
    }
    let Frame { file, at, light } = video?;
    let fit = format!("{}{FIT}", light.filter());
    // A frame that compresses to less than this shows nothing either, for example because it is black.
    if at.is_some()
        && let Some(jpeg) =
            jpeg(tools, CONTAINERS, &file, at, &fit).await.filter(|jpeg| jpeg.len() >= MIN_BYTES)
    {
        return Some(jpeg);
    }
    jpeg(tools, CONTAINERS, &file, None, &fit).await
}

/// Creates a small JPEG of at most `max_bytes` from an image. Returns `None` if that fails.
#[boxed]
pub async fn small(tools: &Toolset, image: &Path, max_bytes: usize) -> Option<Vec<u8>> {
    for width in [256, 160] {
        let filter = format!(
            "scale=w={width}:h={width}:force_original_aspect_ratio=decrease:force_divisible_by=2,setsar=1,format=yuvj420p"
        );
        let made = jpeg(tools, PICTURES, image, None, &filter).await?;
        if made.len() <= max_bytes {
            return Some(made);
        }
    }
    None
}

/// Added to the time of a key frame. ffmpeg seeks to the last key frame before a time, so this finds the right one
/// despite rounding.
const AFTER_KEY: f64 = 0.02;
/// Passes only the key frame that the seek has found. The decoder would otherwise decode several more before the first one is
/// written. Packets pass again after 30 s or 4 MB, so that a long file is not read to its end. `ld(0)` is the key frame's place.
const FIRST_KEY: &str =
    r"noise=drop=if(ld(0)\,lt(pts*tb\,30)*lt(pos-ld(0)\,4e6)\,not(st(0\,key*gte(pts*tb\,-0.05)*pos)))";
const FIT: &str = "scale=w='min(1280,iw*sar)':h='min(720,ih)':force_original_aspect_ratio=decrease:force_divisible_by=2,setsar=1,format=yuvj420p";

async fn jpeg(
    tools: &Toolset,
    containers: &str,
    file: &Path,
    key: Option<f64>,
    filter: &str,
) -> Option<Vec<u8>> {
    let mut begin = Vec::new();
    if has_streams_in_header(file).await {
        begin.push(HEADER_ALONE.to_owned());
        if key.is_some() {
            begin.extend(["-bsf:v", FIRST_KEY].map(str::to_owned));
        }
    }
    if let Some(at) = key {
        let jump = ["-skip_frame", "nokey", "-noaccurate_seek", "-ss"].map(str::to_owned);
        begin.extend(jump.into_iter().chain([format!("{:.3}", at + AFTER_KEY)]));
    }
    let invocation = Invocation::new(&tools.ffmpeg)
        .args(["-nostdin", "-v", "error"])
        .args(ONE_THREAD)
        .args(begin)
        .args(guarded(containers))
        .args(["-i"])
        .args([file])
        .args(["-map", "0:v:0", "-an", "-sn", "-dn", "-map_metadata", "-1", "-vf", filter, "-frames:v", "1"])
        .args([
            "-threads",
            "1",
            "-flags",
            "+bitexact",
            "-q:v",
            "3",
            "-f",
            "image2pipe",
            "-c:v",
            "mjpeg",
            "pipe:1",
        ])
        .confined(confinement(tools, file));
    match invocation.output(TIMEOUT, BYTES).await {
        Ok(bytes) => Some(bytes).filter(|bytes| !bytes.is_empty()),
        Err(error) => {
            tracing::debug!(file = %file.display(), "could not create a poster from this file: {error}");
            None
        }
    }
}
