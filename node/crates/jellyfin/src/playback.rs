//! Playback in apps for Jellyfin: the original file if the device supports it, otherwise HLS from the stored renditions.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::{Cid, manifest::Manifest};
use horahora_storage::tables::VideoRow;
use horahora_user_actions::services::{
    visibility::{self, VisibleVideo},
    visible_comments::VisibleComments,
};
use horahora_web_services::{
    apps::ids::ItemId,
    auth::rights::{
        Need::{Anyone, Viewer},
        Routes, Subject,
    },
    error::ApiError,
    media::download::Turn,
    services::videos::Videos,
    state::passes::{Passes, Purpose},
};

use crate::{
    asker::AppUser,
    types::{MediaSource, TrickplayInfo},
};

mod codecs;
mod danmaku;
mod embedded;
mod files;
mod fonts;
mod hls;
mod info;
mod original;
mod profile;
mod reports;
mod streams;
mod subtitles;
mod trickplay;

pub(super) use streams::file_path;

/// Routes with ordinary answers.
pub(super) fn routes() -> Routes {
    Routes::default()
        .get("/jellyfin/items/{id}/playbackinfo", Viewer.of(Subject::Record), info::info)
        .post("/jellyfin/items/{id}/playbackinfo", Viewer.of(Subject::Record), info::info)
        .post("/jellyfin/livestreams/open", Viewer, info::open)
        .post("/jellyfin/livestreams/close", Viewer, reports::nothing)
        .get("/jellyfin/mediasegments/{id}", Viewer.of(Subject::Record), info::segments)
        .get("/jellyfin/playback/bitratetest", Viewer, files::bit_rate_test)
        .delete("/jellyfin/videos/activeencodings", Viewer, reports::nothing)
        .get(
            "/jellyfin/videos/{id}/{source}/subtitles/{index}/{file}",
            Anyone.of(Subject::Record),
            subtitles::file,
        )
        .get(
            "/jellyfin/videos/{id}/{source}/subtitles/{index}/{start}/{file}",
            Anyone.of(Subject::Record),
            subtitles::file_from,
        )
        .get("/jellyfin/videos/{id}/{source}/attachments/{index}", Anyone.of(Subject::Record), fonts::file)
        .get("/jellyfin/videos/{id}/trickplay/{width}/{file}", Anyone.of(Subject::Record), trickplay::file)
        .post("/jellyfin/sessions/playing", Viewer, reports::started)
        .post("/jellyfin/sessions/playing/progress", Viewer, reports::progress)
        .post("/jellyfin/sessions/playing/stopped", Viewer, reports::stopped)
        .post("/jellyfin/sessions/playing/ping", Viewer, reports::nothing)
        .post("/jellyfin/playingitems/{item}", Viewer.of(Subject::Record), reports::nothing)
        .delete("/jellyfin/playingitems/{item}", Viewer.of(Subject::Record), reports::old_stopped)
        .post("/jellyfin/playingitems/{item}/progress", Viewer.of(Subject::Record), reports::old_progress)
        .post("/jellyfin/users/{user}/playingitems/{item}", Viewer.of(Subject::Record), reports::nothing)
        .delete(
            "/jellyfin/users/{user}/playingitems/{item}",
            Viewer.of(Subject::Record),
            reports::old_stopped,
        )
        .post(
            "/jellyfin/users/{user}/playingitems/{item}/progress",
            Viewer.of(Subject::Record),
            reports::old_progress,
        )
}

/// Routes that return file data.
pub fn byte_routes() -> Routes {
    Routes::default()
        .get("/jellyfin/videos/{id}/{file}", Anyone.of(Subject::Record), files::stream)
        .get("/jellyfin/items/{id}/file", Anyone.of(Subject::Record), files::file)
        .get("/jellyfin/items/{id}/download", Anyone.of(Subject::Record), files::download)
        .get(
            "/jellyfin/videos/{id}/hls1/{manifest}/{rendition}/{file}",
            Anyone.of(Subject::Record),
            hls::file,
        )
        .extension(Turn::default())
}

/// Preview images by media source and width.
type Previews = BTreeMap<String, BTreeMap<u32, TrickplayInfo>>;

/// The media source and the preview images of a video for its details.
pub(super) fn details(
    passes: &Passes,
    visible_comments: &VisibleComments,
    asker: &AppUser,
    row: &VisibleVideo,
    manifest: &Manifest,
) -> (MediaSource, Option<Previews>) {
    let id = ItemId::of_video(&row.id).to_string();
    let previews = manifest.storyboard.as_ref().map(|board| (id.clone(), trickplay::previews(board)));
    let source = streams::source(row, manifest, has_danmaku(visible_comments, row, manifest), None);
    let source = MediaSource {
        id,
        etag: Some(asker.pass(passes, Purpose::Playback, &row.id)),
        default_subtitle_stream_index: streams::usual_text(&source, asker.subtitles.as_deref()),
        ..source
    };
    (source, previews.map(|previews| BTreeMap::from([previews])))
}

/// A video with its latest manifest that is available.
#[derive(Debug)]
struct Film {
    row: VideoRow,
    cid: Cid,
    manifest: Arc<Manifest>,
}

/// The manifest of a video, from other nodes if necessary. None if it is still being archived, was deleted, or no node has it.
async fn film(
    videos: &Videos,
    viewer: visibility::Viewer,
    row: VisibleVideo,
) -> Result<Option<Film>, ApiError> {
    if videos.deleted(&row.id)?.is_some() {
        return Ok(None);
    }
    let row = videos.available_version(viewer, row).await?;
    let manifest = videos.capture(&row).await?.manifest;
    Ok(manifest.map(|(cid, manifest)| Film { row: row.into_row(), cid, manifest }))
}

/// Whether a video has archived danmaku or some from users.
fn has_danmaku(visible_comments: &VisibleComments, row: &VideoRow, manifest: &Manifest) -> bool {
    manifest.all_danmaku().next().is_some()
        || visible_comments.tally(row).is_ok_and(|tally| tally.danmaku > 0)
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{
        Codec,
        manifest::{Blob, File, MediaKind, Meta, Recipe, Rendition, Segment, TextTrack},
    };

    use super::*;

    pub(super) fn film(renditions: Vec<Rendition>) -> Manifest {
        Manifest {
            meta: Meta { duration_ms: 10_000, ..Meta::default() },
            original: vec![file("a.mp4", 6_000_000)],
            renditions,
            ..Manifest::new(Cid::of(Codec::DagCbor, b"film"), "niconico:sm9".parse().unwrap())
        }
    }

    pub(super) fn file(name: &str, bytes: u64) -> File {
        File { name: name.to_owned(), media_type: "video/mp4".to_owned(), bytes, chunks: Vec::new() }
    }

    pub(super) fn subtitles(lang: &str, format: &str) -> TextTrack {
        TextTrack { lang: lang.to_owned(), format: format.to_owned(), file: file("a.vtt", 1) }
    }

    /// A copied video of ten seconds with this average bit rate.
    pub(super) fn picture(id: &str, height: u32, bits: u64) -> Rendition {
        let cid = Cid::of(Codec::Raw, id.as_bytes());
        Rendition {
            id: id.to_owned(),
            kind: MediaKind::Video,
            recipe: Recipe { tool: "ffmpeg".to_owned(), args: vec!["-c".to_owned(), "copy".to_owned()] },
            codecs: "avc1.64001f".to_owned(),
            width: height * 16 / 9,
            height,
            frame_rate: (25, 1),
            sample_rate: 0,
            channels: 0,
            lang: None,
            name: None,
            loudness: None,
            bandwidth: bits,
            bytes: bits * 10 / 8,
            timescale: 1_000,
            start: 0,
            missing_ms: 0,
            init: Blob { cid, bytes: 0 },
            segments: vec![Segment { cid, bytes: bits * 10 / 8, duration: 10_000 }],
        }
    }

    pub(super) fn sound(id: &str, bits: u64) -> Rendition {
        Rendition {
            kind: MediaKind::Audio,
            codecs: "mp4a.40.2".to_owned(),
            width: 0,
            height: 0,
            frame_rate: (0, 1),
            sample_rate: 48_000,
            channels: 2,
            ..picture(id, 0, bits)
        }
    }
}
