//! The properties of original files. Copied renditions show them. For others, ffprobe reads the start and the end of the file,
//! so that a video on another node does not have to be fetched completely.

use std::time::Duration;

use horahora_media::recipe::is_copied;
use horahora_media::{
    one_file::{SubtitleStream, subtitle_streams},
    probe::{Probe, probe},
};
use horahora_net::fetch::Source;
use horahora_protocol::manifest::File;
use horahora_system::{
    linux::memory_file::MemoryFile,
    tools::{Tools, Toolset},
};
use horahora_web_services::{error::ApiError, services::media_files::MediaFiles};

use crate::playback::{
    Film,
    streams::{pictures, sounds},
};

/// Time after which an app gets an answer without the properties.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// Blobs read at the end. The index of an MP4 file can be there, and takes some MB for long videos.
const LAST: usize = 2;

/// The properties of the original files, if renditions do not show them and the files can be read.
pub(super) async fn probed(tools: &Tools, media: &MediaFiles, film: &Film) -> Option<Probe> {
    let manifest = &film.manifest;
    // A codec string does not show whether a video with 10 bits is HDR.
    let is_plain = |codecs: &str| super::codecs::read(codecs).is_some_and(|codec| codec.bit_depth == Some(8));
    let is_known = pictures(manifest).any(|one| is_copied(one) && is_plain(&one.codecs))
        || pictures(manifest).next().is_none();
    let is_heard =
        sounds(manifest).iter().all(|audio| is_copied(audio.stereo) || audio.surround.is_some_and(is_copied));
    if (is_known && is_heard) || manifest.original.is_empty() {
        return None;
    }
    let tools = tools.now()?;
    let source = media.source(&film.cid.to_string()).ok()?;
    let read = async {
        let mut whole = Probe::default();
        for file in &manifest.original {
            let found = probe_ends(media, &tools, file, source).await?;
            whole.video = whole.video.or(found.video);
            whole.audio.extend(found.audio);
        }
        Ok::<_, ApiError>(whole)
    };
    match tokio::time::timeout(PROBE_TIMEOUT, read).await {
        Ok(Ok(probe)) => Some(probe),
        Ok(Err(error)) => {
            tracing::debug!(video = %film.row.id, "could not read the original file: {}", error.message);
            None
        }
        Err(_) => None,
    }
}

/// The subtitle streams of a single original file. Empty if the file cannot be read in time.
pub(super) async fn subtitles_within(tools: &Tools, media: &MediaFiles, film: &Film) -> Vec<SubtitleStream> {
    let read = async {
        let [file] = film.manifest.original.as_slice() else { return None };
        let (tools, source) = (tools.now()?, media.source(&film.cid.to_string()).ok()?);
        let partial = ends(media, file, source).await.ok()?;
        Some(subtitle_streams(&tools, partial.path()).await)
    };
    tokio::time::timeout(PROBE_TIMEOUT, read).await.ok().flatten().unwrap_or_default()
}

async fn probe_ends(
    media: &MediaFiles,
    tools: &Toolset,
    file: &File,
    source: Source,
) -> Result<Probe, ApiError> {
    let partial = ends(media, file, source).await?;
    probe(tools, partial.path()).await.map_err(|failure| ApiError::not_found("unknown-file", failure.reason))
}

/// The start and the end of a file. The part between them takes no memory.
async fn ends(media: &MediaFiles, file: &File, source: Source) -> Result<MemoryFile, ApiError> {
    let partial = MemoryFile::new(&[]).map_err(ApiError::ours)?;
    let (mut at, rest) = (0, file.chunks.len().saturating_sub(LAST));
    for (number, chunk) in file.chunks.iter().enumerate() {
        if number == 0 || number >= rest {
            let bytes = media.read_blob(*chunk, source).await?;
            partial.write_at(&bytes, at).map_err(ApiError::ours)?;
        }
        at += chunk.bytes;
    }
    Ok(partial)
}
