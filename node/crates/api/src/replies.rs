//! Archived comments from the original site.

use axum::{
    Json,
    extract::{Path, State},
};
use horahora_http::{
    error::ApiError,
    state::{
        Shared,
        replies::{read_replies, reply_files},
    },
};

use crate::types::measures::Replies;

pub(crate) async fn list(State(state): Shared, Path(id): Path<String>) -> Result<Json<Replies>, ApiError> {
    let video = state.videos.get(&id)?;
    let site = video.id.site().to_owned();
    let Some(cid) = video.manifest else {
        return Ok(Json(Replies { items: Vec::new(), site }));
    };
    let (manifest, source) =
        (state.media.manifest(&cid.to_string()).await?, state.media.source(&cid.to_string())?);
    let mut infos = Vec::new();
    for file in reply_files(&manifest) {
        let info = state.media.read(file, source).await;
        infos.push(info.map_err(|error| match error.code {
            // If no node has the comments any more, report them as missing.
            "no-holder" => ApiError::not_found("unknown-blob", error.message),
            _ => error,
        })?);
    }
    let items = read_replies(&state, cid, infos).await?.to_vec();
    Ok(Json(Replies { items, site }))
}
