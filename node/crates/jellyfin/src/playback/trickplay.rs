//! Preview images for the seek bar of apps (trickplay). They are the sheets of the storyboard.

use std::{collections::BTreeMap, fmt::Write as _};

use axum::{extract::Path, http::HeaderMap, response::Response};
use horahora_protocol::manifest::Storyboard;
use horahora_web_services::{
    Service,
    apps::query::Params,
    error::ApiError,
    media::{playlists::m3u8, storyboard},
    services::{media_files::MediaFiles, videos::Videos},
};

use crate::{
    access::{Access, AccessChecks},
    playback::{Film, film},
    types::TrickplayInfo,
};

/// The preview images by their width. Each video has one size.
pub(super) fn previews(board: &Storyboard) -> BTreeMap<u32, TrickplayInfo> {
    let largest = board.sheets.iter().map(|sheet| sheet.bytes).max().unwrap_or_default();
    let info = TrickplayInfo {
        width: board.width,
        height: board.height,
        tile_width: board.columns,
        tile_height: board.rows,
        thumbnail_count: board.pictures,
        interval: board.every_ms,
        bandwidth: largest.saturating_mul(8_000) / sheet_ms(board).max(1),
    };
    BTreeMap::from([(board.width, info)])
}

/// Time that the images of a full sheet cover.
fn sheet_ms(board: &Storyboard) -> u64 {
    (u64::from(board.columns) * u64::from(board.rows)).saturating_mul(board.every_ms)
}

/// `GET /Videos/{id}/Trickplay/{width}/{file}`: `tiles.m3u8` or a sheet such as `0.jpg`
pub(super) async fn file(
    checks: AccessChecks,
    videos: Service<Videos>,
    media: Service<MediaFiles>,
    Path((id, width, file)): Path<(String, u32, String)>,
    params: Params,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let (access, row) = Access::to_play(&checks, &headers, &params, &id).await?;
    let (viewer, pass) = (access.viewer, access.query());
    let none = || ApiError::not_found("unknown-file", "The video has no preview images of this size.");
    let Film { cid, manifest, .. } = film(&videos, viewer, row).await?.ok_or_else(none)?;
    let board = manifest.storyboard.as_ref().filter(|board| board.width == width).ok_or_else(none)?;
    if file == "tiles.m3u8" {
        return Ok(m3u8(playlist(board, &pass)));
    }
    storyboard::sheet(media, Path((cid.to_string(), file)), headers).await
}

/// The playlist of all sheets, with Roku's tags for images (<https://github.com/image-media-playlist/spec>).
fn playlist(board: &Storyboard, pass: &str) -> String {
    let seconds = |ms: u64| ms as f64 / 1_000.0;
    let (sheet, all) = (sheet_ms(board), u64::from(board.pictures) * board.every_ms);
    let mut text = format!(
        "#EXTM3U\n#EXT-X-TARGETDURATION:{:.0}\n#EXT-X-VERSION:7\n#EXT-X-MEDIA-SEQUENCE:1\n#EXT-X-PLAYLIST-TYPE:VOD\n\
        #EXT-X-IMAGES-ONLY\n",
        seconds(sheet.min(all)).ceil()
    );
    for number in 0..board.sheets.len() {
        let lasts = all.saturating_sub(sheet * number as u64).min(sheet);
        let _ = write!(
            text,
            "#EXTINF:{},\n#EXT-X-TILES:RESOLUTION={}x{},LAYOUT={}x{},DURATION={}\n{number}.jpg?{pass}\n",
            seconds(lasts),
            board.width,
            board.height,
            board.columns,
            board.rows,
            seconds(board.every_ms)
        );
    }
    text + "#EXT-X-ENDLIST\n"
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec, manifest::Blob};

    use super::*;

    #[test]
    fn previews_have_the_times_of_the_storyboard() {
        let sheet = Blob { cid: Cid::of(Codec::Raw, b"a"), bytes: 50_000 };
        let board = Storyboard {
            width: 160,
            height: 90,
            columns: 5,
            rows: 5,
            every_ms: 2_000,
            pictures: 30,
            sheets: vec![sheet; 2],
        };
        let list = playlist(&board, "tag=x");
        assert!(list.contains("#EXT-X-TARGETDURATION:50\n"), "{list}");
        let last = "#EXTINF:10,\n#EXT-X-TILES:RESOLUTION=160x90,LAYOUT=5x5,DURATION=2\n1.jpg?tag=x\n#EXT-X-ENDLIST\n";
        assert!(list.ends_with(last), "{list}");
        let info = &previews(&board)[&160];
        assert_eq!((info.thumbnail_count, info.interval, info.bandwidth), (30, 2_000, 8_000));
    }
}
