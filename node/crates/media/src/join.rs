//! Merges the separate video and audio files of a site into one file, without re-encoding.

use std::path::{Path, PathBuf};

use horahora_storage::tables::Failure;
use horahora_system::{boxed, process::Invocation, tools::Toolset};

use super::{
    CONTAINERS, guarded,
    probe::{Probe, probe},
    remux::{failure, remux},
    timeline::input_offsets,
};

const PROBLEM: &str = "Could not merge the video and audio files";
/// File extensions whose streams fit into an MP4 file.
const MP4: [&str; 4] = ["mp4", "m4v", "m4a", "mov"];

/// The extension of the merged file for these file extensions: `mp4` or `webm` if that container supports all of
/// them, otherwise `mkv`. yt-dlp chooses in the same way.
#[must_use]
pub fn container(endings: &[&str]) -> &'static str {
    if endings.iter().all(|ending| MP4.contains(ending)) {
        "mp4"
    } else if endings.iter().all(|ending| *ending == "webm") {
        "webm"
    } else {
        "mkv"
    }
}

/// Merges `parts` into a new file at `into`. `container` comes from the function [`container`]; the file name does
/// not matter.
///
/// # Errors
/// [`Code::DiskFull`](horahora_storage::tables::Code::DiskFull), or [`Code::Postprocess`](horahora_storage::tables::Code::Postprocess) if the container does not support the streams or the result is
/// incomplete. The file at `into` is then unusable.
#[boxed]
pub async fn join(tools: &Toolset, parts: &[PathBuf], container: &str, into: &Path) -> Result<(), Failure> {
    let mut ffmpeg = Invocation::new(&tools.ffmpeg).args(["-nostdin", "-v", "error"]);
    let mut found = Vec::new();
    for part in parts {
        found.push(probe(tools, part).await?);
    }
    for (part, offset) in parts.iter().zip(input_offsets(&found)) {
        ffmpeg = ffmpeg.args(["-itsoffset".to_owned(), format!("{offset:.6}")]);
        ffmpeg = ffmpeg.args(guarded(CONTAINERS)).args(["-i"]).args([part]);
    }
    for number in 0..parts.len() {
        // Skip cover images, because they are thumbnails.
        ffmpeg =
            ffmpeg.args(["V", "a", "s"].iter().flat_map(|kind| ["-map".into(), format!("{number}:{kind}?")]));
    }
    let format = if container == "mkv" { "matroska" } else { container };
    let sources: Vec<_> = parts.iter().map(PathBuf::as_path).collect();
    let ffmpeg = ffmpeg.args(["-c", "copy", "-fflags", "+bitexact", "-flags", "+bitexact"]);
    remux(tools, ffmpeg, format, &sources, into, PROBLEM).await?;
    check(tools, &found, into).await
}

/// Checks that the merged file has the full duration and all streams. ffmpeg's exit status does not guarantee that.
async fn check(tools: &Toolset, parts: &[Probe], joined: &Path) -> Result<(), Failure> {
    let (mut longest, mut pictures, mut sounds) = (0.0_f64, false, 0);
    for found in parts {
        longest = longest.max(found.duration);
        pictures |= found.video.is_some();
        sounds += found.audio.len();
    }
    let whole = probe(tools, joined).await?;
    if whole.duration < longest - (longest * 0.02).max(1.0) {
        let why = format!("the result has {:.0} of {longest:.0} seconds", whole.duration);
        return Err(failure(PROBLEM, why));
    }
    if whole.video.is_some() != pictures || whole.audio.len() != sounds {
        return Err(failure(PROBLEM, "the result lacks video or audio"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::container;

    #[test]
    fn the_container_supports_all_parts() {
        for (parts, joined) in [
            (["mp4", "m4a"], "mp4"),
            (["webm", "webm"], "webm"),
            (["mp4", "webm"], "mkv"),
            (["webm", "m4a"], "mkv"),
            (["flv", "mp3"], "mkv"),
        ] {
            assert_eq!(container(&parts), joined, "{parts:?}");
        }
    }
}
