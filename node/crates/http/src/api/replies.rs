//! Archived comments from the original site.

use std::sync::Arc;

use axum::{
    Json,
    extract::{Path, State},
};
use horahora_protocol::{
    Cid,
    manifest::{File, Manifest},
};
use horahora_subtitles::replies::{self, Reply};

use crate::{
    api::types::measures::{self, Replies},
    error::ApiError,
    state::{AppState, Shared},
};

/// Number of comment files that are read, the latest first.
const FILES: usize = 4;

/// `GET /api/v1/videos/{video}/replies`
pub(crate) async fn list(State(state): Shared, Path(id): Path<String>) -> Result<Json<Replies>, ApiError> {
    let video = state.video_row(&id)?;
    let site = video.id.site().to_owned();
    let Some(cid) = video.manifest else {
        return Ok(Json(Replies { items: Vec::new(), site }));
    };
    let (manifest, source) = (state.manifest(&cid.to_string()).await?, state.source(&cid.to_string())?);
    let mut infos = Vec::new();
    for file in files(&manifest) {
        let info = state.whole(file, source).await;
        infos.push(info.map_err(|error| match error.code {
            // If no node has the comments any more, report them as missing.
            "no-holder" => ApiError::not_found("unknown-blob", error.message),
            _ => error,
        })?);
    }
    let items = state.replies(cid, infos).await?.iter().map(answer).collect();
    Ok(Json(Replies { items, site }))
}

fn answer(reply: &Reply) -> measures::Reply {
    measures::Reply {
        id: reply.id.clone(),
        parent: reply.parent.clone(),
        author: reply.author.clone(),
        text: reply.text.clone(),
        at: reply.at.map(|at| at.0),
        likes: reply.likes,
        by_creator: reply.by_creator,
    }
}

pub(crate) fn files(manifest: &Manifest) -> Vec<&File> {
    let looks = manifest.looks.iter().rev().filter_map(|look| look.info.as_ref());
    looks.take(FILES).chain(&manifest.info).collect()
}

impl AppState {
    /// Reads the comments from these files and caches them.
    pub(crate) async fn replies(
        &self,
        manifest: Cid,
        infos: Vec<Vec<u8>>,
    ) -> Result<Arc<Vec<Reply>>, ApiError> {
        let read =
            tokio::task::spawn_blocking(move || replies::read(&infos)).await.map_err(ApiError::ours)?;
        let read = Arc::new(read);
        self.replies.keep(manifest, Arc::clone(&read));
        Ok(read)
    }
}
