//! Export and import of videos as a CAR file, for offline transfer.

use std::{io, sync::Arc};

use axum::{
    Json,
    body::Body,
    extract::{Query, RawQuery, State},
    response::Response,
};
use futures::StreamExt;
use horahora_protocol::Cid;
use horahora_search::Page;
use horahora_storage::tables::VIDEOS;
use horahora_system::clock;
use serde::Deserialize;

use crate::{
    api::{search::SearchQuery, types::videos::Imported},
    error::ApiError,
    format,
    media::car::{Follow, file, write},
    state::{AppState, Shared, viewer::Viewer},
};

/// `GET /api/v1/archive.car`: exports the complete videos on this node, or those that a search finds.
pub(crate) async fn export(
    State(state): Shared,
    viewer: Viewer,
    RawQuery(raw): RawQuery,
) -> Result<Response, ApiError> {
    let roots = state.roots(viewer, raw.as_deref()).await?;
    let name = format!("horahora-{}.car", format::date(clock::now().0));
    Ok(file(&name, write(state.blobs.clone(), roots, Follow::Manifest, Arc::default())))
}

/// `POST /api/v1/archive.car`: imports the videos of a CAR file.
pub(crate) async fn import(
    State(state): Shared,
    Query(into): Query<ImportQuery>,
    body: Body,
) -> Result<Json<Imported>, ApiError> {
    let group = state.destination(into.group.as_deref().unwrap_or_default())?;
    let pieces = body.into_data_stream().map(|piece| piece.map_err(io::Error::other));
    let taken = state.jobs.take_car(pieces, group).await?;
    Ok(Json(Imported {
        videos: taken.videos,
        others: taken.others,
        incomplete: taken.incomplete.iter().map(ToString::to_string).collect(),
        damaged: taken.damaged,
        bytes: taken.bytes,
    }))
}

#[derive(Debug, Deserialize)]
pub(crate) struct ImportQuery {
    group: Option<String>,
}

impl AppState {
    /// The manifests of all copies of videos that are complete on this node, without videos that were taken down.
    async fn roots(&self, viewer: Viewer, raw: Option<&str>) -> Result<Vec<Cid>, ApiError> {
        let videos = if raw.unwrap_or_default().is_empty() {
            self.store.scan(&VIDEOS, b"", None, usize::MAX)?.into_iter().map(|(_, video)| video).collect()
        } else {
            let asked = SearchQuery::read(raw)?;
            asked.check_group(self, viewer)?;
            let all = usize::try_from(self.search.total(horahora_ledger::groups::Visibility::Trusted)?)
                .unwrap_or(usize::MAX)
                .max(1);
            let found = self.search.find(asked.query(viewer), Page { skip: 0, limit: all }).await?;
            let rows = found.ids.iter().map(|id| self.catalogue.video(id)).collect::<Result<Vec<_>, _>>()?;
            rows.into_iter().flatten().collect::<Vec<_>>()
        };
        let mut roots = Vec::new();
        for video in videos.iter().filter(|video| self.check_taken_down(video).is_ok()) {
            for manifest in self.catalogue.different_copies(video)? {
                if self.catalogue.holding(&manifest)?.is_whole() {
                    roots.push(manifest);
                }
            }
        }
        Ok(roots)
    }
}
