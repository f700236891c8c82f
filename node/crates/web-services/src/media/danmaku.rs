//! Danmaku: comments that players show over the video.

use axum::{
    extract::{Path, Query},
    http::{HeaderMap, StatusCode},
};
use horahora_protocol::{
    Cid,
    manifest::{Manifest, TextTrack},
};
use horahora_subtitles::danmaku::Whole;
use horahora_user_actions::text_files::danmaku_files;
use serde::Deserialize;

use crate::{
    Service,
    error::ApiError,
    media::{
        MediaResult, address,
        conversion::{Conversion, Converted, Converter},
        for_ever,
    },
    services::media_files::MediaFiles,
};

const JSON: &str = "application/json";
/// Maximum size of the danmaku files that are merged. The latest tracks come first.
const MERGED_BYTES: u64 = 64 << 20;

/// `GET /media/{manifest}/danmaku/{number}`
pub(crate) async fn danmaku(
    media: Service<MediaFiles>,
    converter: Converter,
    Path((manifest, number)): Path<(String, usize)>,
    Query(DanmakuQuery { form }): Query<DanmakuQuery>,
    request_headers: HeaderMap,
) -> MediaResult {
    let (cid, source) = (address(&manifest)?, media.source(&manifest)?);
    let manifest = media.manifest(&manifest).await?;
    let track: Option<&TextTrack> = manifest.all_danmaku().nth(number).map(|(_, track)| track);
    let Some(file) = track.map(|track| &track.file).filter(|_| form == "plain") else {
        return media.file(track.map(|track| &track.file), source, None, &request_headers).await;
    };
    // An unknown format is stored as an empty result, so that it is not searched again.
    let convert = |contents: Vec<Vec<u8>>| {
        let Some(mut comments) = horahora_subtitles::danmaku::read(&contents[0]) else {
            return Ok(Vec::new());
        };
        comments.retain(|comment| !comment.is_script);
        serde_json::to_vec(&comments).map_err(ApiError::ours)
    };
    let conversion =
        Conversion { cid, manifest: &manifest, files: vec![file], options: "plain danmaku".to_owned() };
    let converted = conversion.run(&converter, convert).await?;
    if converted.is_empty() {
        let message = "This file has an unsupported format. Leave out form=plain to download it.";
        return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, "unknown-form", message));
    }
    Ok(converted.into_response(JSON))
}

#[derive(Debug, Deserialize)]
pub(crate) struct DanmakuQuery {
    /// `plain` converts the file to the common format. Otherwise it is sent as the site provided it.
    #[serde(default)]
    form: String,
}

/// `GET /media/{manifest}/danmaku.json`: all tracks merged.
pub(crate) async fn all_danmaku(
    media: Service<MediaFiles>,
    converter: Converter,
    Path(manifest): Path<String>,
) -> MediaResult {
    let (cid, _) = (address(&manifest)?, media.source(&manifest)?);
    let manifest = media.manifest(&manifest).await?;
    Ok(for_ever(MergedDanmaku::new(cid, &manifest).json(&converter).await?.into_response(JSON)))
}

/// The conversion of all danmaku tracks of a video to one list for players.
#[derive(Debug)]
pub struct MergedDanmaku<'a> {
    pub conversion: Conversion<'a>,
    /// Names of the files that exceed [`MERGED_BYTES`].
    too_large: Vec<String>,
}

impl<'a> MergedDanmaku<'a> {
    pub fn new(cid: Cid, manifest: &'a Manifest) -> Self {
        let (mut left, mut files, mut too_large) = (MERGED_BYTES, Vec::new(), Vec::new());
        for file in danmaku_files(manifest) {
            match left.checked_sub(file.bytes) {
                Some(rest) => {
                    left = rest;
                    files.push(file);
                }
                None => too_large.push(file.name.clone()),
            }
        }
        let names: Vec<_> = files.iter().map(|file| &file.name).collect();
        let options = format!("merged danmaku of {names:?} without {too_large:?}");
        Self { conversion: Conversion { cid, manifest, files, options }, too_large }
    }

    /// Returns a [`Whole`] as JSON.
    pub async fn json(self, converter: &Converter) -> Result<Converted, ApiError> {
        let names: Vec<_> = self.conversion.files.iter().map(|file| file.name.clone()).collect();
        let mut not_shown = self.too_large;
        let convert = move |contents: Vec<Vec<u8>>| {
            let mut tracks = Vec::new();
            for (name, bytes) in names.into_iter().zip(contents) {
                match horahora_subtitles::danmaku::read(&bytes) {
                    Some(comments) => tracks.push(comments),
                    None => not_shown.push(name),
                }
            }
            serde_json::to_vec(&Whole { not_shown, ..horahora_subtitles::danmaku::merge(tracks) })
                .map_err(ApiError::ours)
        };
        self.conversion.run(converter, convert).await
    }
}
