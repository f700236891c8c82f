//! Chapters, and preview images for the seek bar, as WebVTT.

use axum::{
    extract::Path,
    http::{HeaderMap, header},
    response::{IntoResponse, Response},
};
use horahora_protocol::manifest::File;
use horahora_subtitles::texts::{Cue, output::Format};
use horahora_system::boxed;

use crate::{
    Service,
    error::ApiError,
    media::{MediaResult, for_ever},
    services::media_files::MediaFiles,
};

/// `GET /media/{manifest}/chapters.vtt`. Each chapter lasts until the next one.
pub(crate) async fn chapters(media: Service<MediaFiles>, Path(manifest): Path<String>) -> MediaResult {
    let manifest = media.manifest(&manifest).await?;
    let ends = manifest.chapters.iter().skip(1).map(|chapter| chapter.at_ms);
    let ends = ends.chain([manifest.meta.duration_ms.max(1)]);
    let cues = manifest
        .chapters
        .iter()
        .zip(ends)
        .map(|(chapter, end)| (chapter.at_ms, end.max(chapter.at_ms + 1), plain(&chapter.title)));
    Ok(for_ever(vtt(cues)))
}

/// `GET /media/{manifest}/storyboard.vtt`: the time and position of each preview image, as `0.jpg#xywh=…` (W3C Media Fragments
/// URI 1.0).
pub(crate) async fn storyboard(media: Service<MediaFiles>, Path(manifest): Path<String>) -> MediaResult {
    let manifest = media.manifest(&manifest).await?;
    let board =
        manifest.storyboard.as_ref().ok_or_else(|| ApiError::not_found("unknown-file", NO_STORYBOARD))?;
    let end = manifest.meta.duration_ms;
    let cues = (0..u64::from(board.pictures)).map(|n| {
        let at = n * board.every_ms;
        let (sheet, column, row) = board.find(at);
        let (x, y) = (column * board.width, row * board.height);
        let place = format!("storyboard/{sheet}.jpg#xywh={x},{y},{},{}", board.width, board.height);
        let last = n + 1 == u64::from(board.pictures);
        (at, if last { end.max(at + 1) } else { at + board.every_ms }, place)
    });
    Ok(for_ever(vtt(cues)))
}

/// `GET /media/{manifest}/storyboard/{sheet}`
#[boxed]
pub async fn sheet(
    media: Service<MediaFiles>,
    Path((manifest, sheet)): Path<(String, String)>,
    request_headers: HeaderMap,
) -> MediaResult {
    let source = media.source(&manifest)?;
    let manifest = media.manifest(&manifest).await?;
    let number = sheet.strip_suffix(".jpg").and_then(|number| number.parse::<usize>().ok());
    let board = manifest.storyboard.as_ref();
    let blob = number.and_then(|number| board?.sheets.get(number).copied());
    let file = blob.map(|blob| File {
        name: sheet.clone(),
        media_type: "image/jpeg".to_owned(),
        bytes: blob.bytes,
        chunks: vec![blob],
    });
    Ok(for_ever(media.file(file.as_ref(), source, None, &request_headers).await?))
}

const NO_STORYBOARD: &str = "The video has no preview images, or they are still being created.";

/// WebVTT (W3C) from cues with start and end in milliseconds.
fn vtt(cues: impl Iterator<Item = (u64, u64, String)>) -> Response {
    let cues: Vec<_> = cues.map(|(start, end, text)| Cue::new(start, Some(end), text)).collect();
    ([(header::CONTENT_TYPE, Format::Vtt.media_type())], Format::Vtt.write(&cues)).into_response()
}

/// Text for a cue: one line, without markup.
fn plain(text: &str) -> String {
    html_escape::encode_text(&text.replace(char::is_control, " ")).into_owned()
}

#[cfg(test)]
mod tests {
    #[test]
    fn cues_are_valid_webvtt() {
        assert_eq!(super::plain("a --> <b>\n& c"), "a --&gt; &lt;b&gt; &amp; c");
    }
}
