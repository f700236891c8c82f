//! Extracts the subtitles that are part of a video file.

use std::{path::Path, time::Duration};

use horahora_subtitles::texts::BYTES;
use horahora_system::{boxed, process::ProcessError, tools::Toolset};

use super::{ffmpeg_reading, probe::TextStream};

/// Time limit for reading a 24-hour video from a slow disk.
const READ_LIMIT: Duration = Duration::from_secs(1_800);
const CONVERT_LIMIT: Duration = Duration::from_secs(120);
/// Maximum number of subtitle tracks to extract from one file.
const MAX_TRACKS: usize = 40;

/// Extracts the subtitles of a video file as ASS, each with its stream. Copies all of them to a small file in
/// `dir` first, so that the large file is read only once.
#[boxed]
pub async fn extract(
    tools: &Toolset,
    file: &Path,
    streams: &[TextStream],
    dir: &Path,
) -> Vec<(TextStream, String)> {
    if streams.len() > MAX_TRACKS {
        tracing::warn!(
            tracks = streams.len(),
            "extracting only {MAX_TRACKS} subtitle tracks of a file; the file keeps the others"
        );
    }
    let streams = &streams[..streams.len().min(MAX_TRACKS)];
    if streams.is_empty() {
        return Vec::new();
    }
    let maps = streams.iter().flat_map(|stream| ["-map".to_owned(), format!("0:{}", stream.index)]);
    let gathered = ffmpeg_reading(tools, &["-nostdin", "-v", "error"], file)
        .args(maps)
        // Every text format can be converted to ASS, and only Matroska supports ASS.
        .args(["-c:s", "ass", "-flags", "+bitexact", "-f", "matroska", "pipe:1"]);
    let texts = dir.join("texts.mks");
    let kept = match gathered.output(READ_LIMIT, BYTES).await {
        Ok(bytes) => tokio::fs::write(&texts, bytes).await.map_err(ProcessError::from),
        Err(error) => Err(error),
    };
    if let Err(error) = kept {
        tracing::warn!(file = %file.display(), "could not extract the subtitles of a video: {error}");
        return Vec::new();
    }
    let mut found = Vec::new();
    for (number, stream) in streams.iter().enumerate() {
        if let Some(text) = ass_of(tools, &texts, number).await {
            found.push((stream.clone(), text));
        }
    }
    found
}

/// Reads one subtitle stream. ffmpeg's own WebVTT would lack the places of the lines.
async fn ass_of(tools: &Toolset, file: &Path, stream: usize) -> Option<String> {
    let map = format!("0:s:{stream}");
    let invocation = ffmpeg_reading(tools, &["-nostdin", "-v", "error"], file).args([
        "-map",
        &map,
        "-map_metadata",
        "-1",
        "-flags",
        "+bitexact",
        "-c:s",
        "copy",
        "-f",
        "ass",
        "pipe:1",
    ]);
    match invocation.output(CONVERT_LIMIT, BYTES).await {
        Ok(bytes) => Some(String::from_utf8_lossy(&bytes).into_owned()),
        Err(error) => {
            tracing::warn!(stream, "could not convert the subtitles of a video: {error}");
            None
        }
    }
}
