//! The import of another program's watch history, from the upload to the message with the result.

use std::{fs::File, time::Duration};

use axum::{extract::Request, http::StatusCode};
use horahora_accounts::Accounts;
use horahora_import_readers::{
    FileError, HistoryNotes, MAX_FILE_BYTES, MAX_READ_MINUTES, Unpacker, import_history,
};
use horahora_net::FeedSync;
use horahora_protocol::NodeId;
use horahora_system::{disk::is_full, tasks::spawn_blocking, tools::Tools};
use horahora_user_actions::{
    config::Config,
    history_import::{HistoryImport, ImportedHistory},
    services::visibility::{Viewer, VisibilityRules},
};
use horahora_web::{Lang, Text, scope, tr};
use horahora_web_services::{
    Service, error::ApiError, media::download::FOLDER, state::history_imports::HistoryImports,
};
use tempfile::TempDir;
use tokio::time::timeout;

use crate::library::upload::{MAX_UPLOAD_MINUTES, Upload, UploadError};

/// Maximum time that an import waits for a place.
const MAX_WAIT: Duration = Duration::from_secs(120);

horahora_web_services::services! {
    /// Receives a watch history and adds it to an account.
    pub(crate) struct HistoryUpload {
        accounts: Service<Accounts>,
        config: Service<Config>,
        history_imports: Service<HistoryImports>,
        sync: Service<FeedSync>,
        tools: Service<Tools>,
        visibility: Service<VisibilityRules>,
    }
}

/// Imports the files of a form. Returns the message for the user.
pub(super) async fn import(
    services: &HistoryUpload,
    user: NodeId,
    request: Request,
) -> Result<String, ApiError> {
    let upload = Upload::new(request, services.sync.tasks().clone());
    let bytes = upload.expected_bytes()?;
    let Ok(_place) = timeout(MAX_WAIT, services.history_imports.places.acquire()).await else {
        return Err(refusal(StatusCode::SERVICE_UNAVAILABLE, "busy", || tr("history-busy")));
    };
    let folder = services.config.data_dir.join(FOLDER);
    let folder =
        std::fs::create_dir_all(&folder).and_then(|()| TempDir::new_in(folder)).map_err(UploadError::Disk)?;
    if !services.config.space.fits(FOLDER, bytes) {
        return Err(no_space());
    }
    let files = upload.receive(folder.path()).await?;
    let _reading = services.history_imports.reading.lock().await;
    let unpacker = Unpacker {
        python: services.tools.now().map(|tools| tools.python.clone()),
        folder: folder.path().to_owned(),
    };
    let (shared, lang) = (services.clone(), Lang::now());
    let work = move || scope(lang, || add_files(&shared, user, files, &unpacker));
    spawn_blocking(work).await.map_err(ApiError::ours)?
}

fn add_files(
    services: &HistoryUpload,
    user: NodeId,
    files: Vec<File>,
    unpacker: &Unpacker,
) -> Result<String, ApiError> {
    let viewer =
        services.accounts.get(&user)?.map_or(Viewer::VISITOR, |row| Viewer::of_account(row.allowed(), &row));
    let (mut import, mut all) =
        (HistoryImport::new(Accounts::clone(&services.accounts), user)?, HistoryNotes::default());
    for file in files {
        let notes = import_history(file, unpacker, &mut |entry| {
            import.add(entry, |video| services.visibility.video(viewer, video).is_ok_and(|row| row.is_some()))
        })
        .map_err(file_refusal)?;
        all.is_damaged |= notes.is_damaged;
        all.unknown_dates += notes.unknown_dates;
        all.advertisements += notes.advertisements;
    }
    Ok(message(import.finish()?, &all))
}

fn message(ImportedHistory { missing, added }: ImportedHistory, notes: &HistoryNotes) -> String {
    let result = match (missing, added) {
        (0, _) => tr("library-brought-none"),
        (_, 0) => tr("library-brought-full"),
        _ if added < missing => tr("library-brought-part").with("n", added).with("rest", missing - added),
        _ => tr("library-brought").with("n", added),
    };
    let all = [
        Some(result),
        notes.is_damaged.then(|| tr("history-partly-damaged")),
        (notes.unknown_dates > 0).then(|| tr("history-unknown-dates").with("n", notes.unknown_dates)),
        (notes.advertisements > 0).then(|| tr("history-advertisements").with("n", notes.advertisements)),
    ];
    all.into_iter().flatten().map(String::from).collect::<Vec<_>>().join(" ")
}

impl From<UploadError> for ApiError {
    fn from(error: UploadError) -> Self {
        match error {
            UploadError::TooLarge => file_refusal(FileError::TooLarge),
            UploadError::Disk(error) => file_refusal(FileError::Io(error)),
            UploadError::Interrupted => {
                refusal(StatusCode::BAD_REQUEST, "bad-request", || tr("history-interrupted"))
            }
            UploadError::Malformed => {
                refusal(StatusCode::BAD_REQUEST, "bad-request", || tr("history-malformed"))
            }
            UploadError::TimedOut => refusal(StatusCode::REQUEST_TIMEOUT, "timed-out", || {
                tr("history-upload-timed-out").with("n", MAX_UPLOAD_MINUTES)
            }),
        }
    }
}

fn file_refusal(error: FileError) -> ApiError {
    let too_large = |text: &dyn Fn() -> Text| refusal(StatusCode::PAYLOAD_TOO_LARGE, "too-large", text);
    match error {
        FileError::TooLarge => too_large(&|| tr("history-too-large").with("n", MAX_FILE_BYTES >> 20)),
        FileError::UnpacksTooLarge { limit_mb } => {
            too_large(&|| tr("history-unpacks-too-large").with("n", limit_mb))
        }
        FileError::TokenTooLong { limit_mb } => too_large(&|| tr("history-tag-too-long").with("n", limit_mb)),
        FileError::TooMany { what: "files", limit } => {
            too_large(&|| tr("history-too-many-files").with("n", limit))
        }
        FileError::TooMany { limit, .. } => too_large(&|| tr("history-too-many-videos").with("n", limit)),
        FileError::Damaged(why) => {
            tracing::debug!("an uploaded watch history is damaged: {why}");
            refusal(StatusCode::UNPROCESSABLE_ENTITY, "damaged-file", || tr("history-damaged"))
        }
        FileError::TimedOut => refusal(StatusCode::UNPROCESSABLE_ENTITY, "timed-out", || {
            tr("history-timed-out").with("n", MAX_READ_MINUTES)
        }),
        FileError::NoPython => {
            refusal(StatusCode::SERVICE_UNAVAILABLE, "tools-not-ready", || tr("history-no-python"))
        }
        FileError::Io(error) if is_full(&error) => no_space(),
        FileError::Io(error) => ApiError::ours(error),
    }
}

fn no_space() -> ApiError {
    refusal(StatusCode::INSUFFICIENT_STORAGE, "disk-full", || tr("history-no-space"))
}

/// An error whose message for programs is the English text of the page.
fn refusal(status: StatusCode, code: &'static str, text: impl Fn() -> Text) -> ApiError {
    ApiError::new(status, code, scope(Lang::En, || text().to_string())).with_text(text())
}
