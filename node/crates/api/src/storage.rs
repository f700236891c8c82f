//! The form in which videos are stored, and the space that an import needs.

use axum::{Json, extract::Query};
use horahora_archive::jobs::Jobs;
use horahora_files::library::space;
use horahora_sources::to_path;
use horahora_storage::blobs::Blobs;
use horahora_system::tools::Tools;
use horahora_user_actions::config::Config;
use horahora_web_services::{Service, error::ApiError, services::storage::Storage};
use serde::Deserialize;

use crate::{
    body::Body,
    types::storage::{ImportSpace, StorageChange, StorageStatus},
};

pub(crate) async fn status(storage: Service<Storage>) -> Result<Json<StorageStatus>, ApiError> {
    let report = storage.report().await?;
    Ok(Json(StorageStatus {
        folder: report.folder.map(|folder| folder.display().to_string()),
        bytes: report.bytes,
        in_place_bytes: report.in_place_bytes,
        in_place_folders: report.in_place_folders,
        unconverted: report.unconverted,
        converting: report.converting,
        problem: report.problem,
        encodes_in_advance: report.encodes_in_advance,
        lower_resolution_bytes: report.lower_resolution_bytes,
        unmounted: report.unmounted.iter().map(|folder| folder.display().to_string()).collect(),
        too_slow: report.too_slow.iter().map(ToString::to_string).collect(),
        unchecked: report.repairs.unchecked,
        repairing: report.repairs.repairing,
        check_problem: report.repairs.problem,
    }))
}

pub(crate) async fn change(
    storage: Service<Storage>,
    body: Body<StorageChange>,
) -> Result<Json<StorageStatus>, ApiError> {
    storage.change(&body.read("bad-change")?.action).await?;
    status(storage).await
}

#[derive(Debug, Deserialize)]
pub(crate) struct PlannedImport {
    dir: Option<String>,
    in_place: Option<String>,
}

pub(crate) async fn import_space(
    blobs: Service<Blobs>,
    config: Service<Config>,
    jobs: Service<Jobs>,
    tools: Service<Tools>,
    Query(planned): Query<PlannedImport>,
) -> Result<Json<ImportSpace>, ApiError> {
    let in_place = matches!(planned.in_place.as_deref(), Some("true" | "1"));
    let space = space::of_import(to_path(planned.dir.unwrap_or_default()), in_place, tools.now()).await;
    let space = space.ok_or_else(|| {
        ApiError::bad("no-such-folder", "Add ?dir=/path with a folder or file that the node can read.")
    })?;
    let free =
        blobs.room().filter(|_| !blobs.has_bucket()).map(|disk| disk.free.saturating_sub(disk.keep_free));
    let free_bytes = free.map(|free| config.space.usage().map_or(free, |limit| free.min(limit.left())));
    let space::ImportSpace { bytes, needed_bytes, mut encoded_bytes, temporary_bytes } = space;
    // Together, the lower resolutions need about as much disk space as the original video.
    encoded_bytes += if jobs.encodes_in_advance() { bytes } else { 0 };
    let needed_bytes = needed_bytes + encoded_bytes;
    Ok(Json(ImportSpace { bytes, needed_bytes, encoded_bytes, temporary_bytes, free_bytes }))
}
