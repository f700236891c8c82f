//! The part of the settings that shows and changes how the videos are stored.

use axum::Form;
use horahora_system::disk::size;
use horahora_web::{StorageRow, Text, tr};
use horahora_web_services::{Service, error::ApiError, format::translated, services::storage::Storage};
use serde::Deserialize;

use crate::{PageResult, redirect};

#[derive(Debug, Deserialize)]
pub(crate) struct StorageForm {
    r#do: String,
}

/// `POST /settings/storage`
pub(crate) async fn change(storage: Service<Storage>, Form(form): Form<StorageForm>) -> PageResult {
    storage.change(&form.r#do).await?;
    redirect(if form.r#do == "prepare-slow" { "/downloads" } else { "/settings?section=storage" })
}

pub(crate) async fn rows(storage: &Storage) -> Result<Vec<StorageRow>, ApiError> {
    let (report, mut rows) = (storage.report().await?, Vec::new());
    let mut add = |text: Text, action: Option<(&'static str, Text)>| {
        rows.push(StorageRow { text: text.into(), action: action.map(|(name, label)| (name, label.into())) });
    };
    if let Some(folder) = &report.folder {
        add(
            tr("storage-folder")
                .with("folder", folder.display().to_string())
                .with("size", size(report.bytes)),
            None,
        );
    }
    if report.in_place_bytes > 0 {
        add(
            tr("storage-in-place")
                .with("size", size(report.in_place_bytes))
                .with("folders", report.in_place_folders.join(", ")),
            None,
        );
    }
    if !report.unmounted.is_empty() {
        add(tr("storage-unmounted"), Some(("give-up-missing", tr("storage-unmounted-go"))));
    }
    if report.converting > 0 {
        add(
            tr("storage-converting")
                .with("n", report.converting)
                .with("why", report.problem.unwrap_or_default()),
            None,
        );
    }
    if report.repairs.unchecked > 0 {
        let why = report.repairs.problem.as_deref().map(translated).unwrap_or_default();
        add(tr("storage-unchecked").with("n", report.repairs.unchecked).with("why", why), None);
    }
    if report.repairs.repairing > 0 {
        add(tr("storage-repairing").with("n", report.repairs.repairing), None);
    }
    if report.encodes_in_advance {
        add(tr("storage-in-advance").with("size", size(report.lower_resolution_bytes)), None);
    } else {
        add(tr("storage-on-demand"), None);
    }
    if !report.too_slow.is_empty() {
        add(
            tr("storage-too-slow").with("n", report.too_slow.len()),
            Some(("prepare-slow", tr("player-slow-go"))),
        );
    }
    Ok(rows)
}
