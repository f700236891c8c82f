//! Detects formats that change midway, as in broadcasts. MP4 and Matroska describe each stream only once.

use std::{collections::BTreeSet, path::Path};

use horahora_system::{process::tail, tools::Toolset};

use super::{ffprobe, time_limit};
use crate::{
    ffmpeg_reading,
    probe::{Probe, VideoStream},
};

/// Passes one key frame in two seconds to the decoder. The variables hold its time, and whether there was one.
const SOME_KEY_FRAMES: &str =
    r"noise=drop=if(key*(not(ld(1))+gte(abs(dts*tb-ld(0))\,2))\,0*st(0\,dts*tb)*st(1\,1)\,1)";
/// Share of undecodable packets from which ffmpeg fails. More are a sign of another codec, fewer of bad reception.
const MAX_ERROR_RATE: &str = "0.02";
/// ffmpeg's messages about another format, and about the place at which it stops reading.
const MESSAGES: [&str; 3] = ["audio parameters changed", "video parameters changed", "Error during demuxing"];
/// Only television of standard definition switches between 4:3 and 16:9 without another size.
const MAX_SD_HEIGHT: u32 = 576;
const ASPECT_LIST_BYTES: usize = 16 << 20;

/// Whether the audio or the main video changes its format, or cannot be decoded to its end.
pub(super) async fn format_changes(tools: &Toolset, file: &Path, probe: &Probe) -> bool {
    let is_television = |video: &&VideoStream| {
        video.height <= MAX_SD_HEIGHT && matches!(video.codec.as_str(), "h264" | "mpeg2video")
    };
    if let Some(video) = probe.video.as_ref().filter(is_television)
        && aspect_changes(tools, file, video.index).await
    {
        return true;
    }
    decoder_sees_change(tools, file, probe).await
}

/// ffmpeg gives all frames the first aspect ratio, so this needs ffprobe.
async fn aspect_changes(tools: &Toolset, file: &Path, stream: u32) -> bool {
    let listing = ffprobe(tools, &["-skip_frame", "nokey", "-select_streams", &stream.to_string()], file)
        .args(["-show_entries", "frame=sample_aspect_ratio", "-of", "csv=p=0"]);
    let Ok(list) = listing.output(time_limit(file), ASPECT_LIST_BYTES).await else { return true };
    let list = String::from_utf8_lossy(&list);
    let ratios = list.lines().filter_map(|line| line.split(',').next()).filter(|word| word.contains(':'));
    ratios.collect::<BTreeSet<_>>().len() > 1
}

async fn decoder_sees_change(tools: &Toolset, file: &Path, probe: &Probe) -> bool {
    let indexes = probe.video.iter().map(|video| video.index).chain(probe.audio.iter().map(|one| one.index));
    let ffmpeg =
        ffmpeg_reading(tools, &["-nostdin", "-nostats", "-hide_banner", "-bsf:v", SOME_KEY_FRAMES], file)
            .args(indexes.flat_map(|index| ["-map".to_owned(), format!("0:{index}")]))
            .args(["-fps_mode", "passthrough", "-max_error_rate", MAX_ERROR_RATE, "-f", "null", "-"]);
    let Ok(mut running) = ffmpeg.start() else { return true };
    let (_output, errors) = running.pipes();
    let mut has_changed = false;
    let read = tail(errors, |line| {
        has_changed |= MESSAGES.iter().any(|message| line.contains(message));
        true
    });
    let Ok(complaints) = running.within(time_limit(file), read).await else { return true };
    running.finish(complaints).await.is_err() || has_changed
}
