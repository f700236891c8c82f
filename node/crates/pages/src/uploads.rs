//! The form for files, and the page with a user's uploads.

use std::io;

use axum::{
    Form,
    body::{Body, to_bytes},
    extract::{Multipart, Path, Query, multipart::Field},
    http::{HeaderMap, StatusCode, header},
};
use futures::stream;
use horahora_accounts::{Accounts, Rank};
use horahora_archive::audience::{Audience, FileAudience};
use horahora_import_readers::is_sidecar;
use horahora_ledger::groups::Groups;
use horahora_storage::tables::UploadStatus;
use horahora_system::disk::size;
use horahora_user_actions::{
    services::{video_records::VideoRecords, visibility::Viewer},
    uploads::{PICTURE_BYTES, SUBTITLES_BYTES, Upload, UploadError, Uploads, subtitles_owner},
};
use horahora_web::{
    GroupChoice, StateView, Text, UploadForm, UploadPage, UploadRow, tr, upload, upload_live,
};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::{ago, reason_text, translated},
    services::{
        donations::case_path,
        file_audiences::FileAudiences,
        memberships::{Memberships, ONLY_ME},
        user_uploads::{UserUploads, metadata_from_form},
        videos::Videos,
    },
    state::{
        auth::Auth,
        frame::{Frames, page_frame},
    },
};
use serde::Deserialize;

use crate::{
    PageOptions, PageResult,
    extract::Visit,
    redirect,
    sharing::{choices, private_audience},
    show, show_error, watch_path,
};

/// Maximum size of a text field, in bytes.
const FIELD_BYTES: usize = 64 << 10;

/// `GET /upload`
pub(crate) async fn page(
    upload_list: UploadList,
    Visit { headers, .. }: Visit,
    Query(view): Query<PageOptions>,
) -> PageResult {
    let page = upload_page(&upload_list, &headers)?;
    show(if view.fragment.is_some() { upload_live(&page) } else { upload(&page) })
}

/// `POST /upload`: the form for browsers without JavaScript.
pub(crate) async fn send(
    auth: Service<Auth>,
    uploads: Service<Uploads>,
    user_uploads: Service<UserUploads>,
    upload_list: UploadList,
    Visit { headers, .. }: Visit,
    mut form: Multipart,
) -> PageResult {
    let done = read_form(&auth, &uploads, &user_uploads, &headers, &mut form).await;
    respond(&upload_list, &headers, done)
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct UploadEdit {
    /// `describe` or `remove`.
    #[serde(rename = "do")]
    what: String,
    title: String,
    description: String,
    tags: String,
    group: String,
}

/// `POST /upload/{upload}`: sets the details of an upload, or removes it.
pub(crate) async fn change(
    uploads: Service<Uploads>,
    user_uploads: Service<UserUploads>,
    upload_list: UploadList,
    Visit { headers, caller, .. }: Visit,
    Path(id): Path<String>,

    Form(change): Form<UploadEdit>,
) -> PageResult {
    user_uploads.get(&caller, &id)?;
    let done = match change.what.as_str() {
        "remove" => uploads.remove(&id).map_err(ApiError::from),
        "describe" => {
            let metadata = metadata_from_form(&change.title, &change.description, &change.tags);
            user_uploads.describe(&id, metadata, &change.group).await.map(|_| ())
        }
        _ => Err(ApiError::bad("bad-change", "`do` must be describe or remove.")),
    };
    respond(&upload_list, &headers, done)
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct SubtitlesName {
    suffix: String,
}

/// `POST /upload/{upload}/subtitles`. The script sends them before their video.
pub(crate) async fn add_subtitles(
    uploads: Service<Uploads>,
    user_uploads: Service<UserUploads>,
    Visit { caller, .. }: Visit,
    Path(id): Path<String>,
    Query(name): Query<SubtitlesName>,
    body: Body,
) -> Result<StatusCode, ApiError> {
    user_uploads.get(&caller, &id)?;
    let bytes = to_bytes(body, SUBTITLES_BYTES).await.map_err(|_| UploadError::Subtitles)?;
    uploads.add_subtitles(&id, name.suffix, bytes).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn respond(upload_list: &UploadList, headers: &HeaderMap, done: Result<(), ApiError>) -> PageResult {
    match done {
        Ok(()) => redirect("/upload"),
        Err(error) if error.status.is_client_error() => {
            let page = UploadPage { error: Some(error.page_text()), ..upload_page(upload_list, headers)? };
            show_error(error.status, upload(&page))
        }
        Err(error) => Err(error),
    }
}

/// Reads the form. A complete file is kept even if the fields after it have errors, and a rejected file does not stop the
/// others.
async fn read_form(
    auth: &Auth,
    uploads: &Uploads,
    user_uploads: &UserUploads,
    headers: &HeaderMap,
    form: &mut Multipart,
) -> Result<(), ApiError> {
    let cut = |_| ApiError::bad("upload-cut", "The upload was interrupted. Send it again.");
    let (mut files, mut refused, mut picture) = (Vec::new(), None, Vec::new());
    let (mut title, mut description, mut tags, mut group) = <(String, String, String, String)>::default();
    let (mut subtitles, mut free_bytes) = (Vec::new(), SUBTITLES_BYTES);
    while let Some(mut field) = form.next_field().await.map_err(cut)? {
        match field.name().unwrap_or_default() {
            "title" => title = text(&mut field).await?,
            "description" => description = text(&mut field).await?,
            "tags" => tags = text(&mut field).await?,
            "group" => group = text(&mut field).await?,
            "thumbnail" => picture = read(&mut field, PICTURE_BYTES + 1).await?,
            // Their video may come later in the form.
            "file" if field.file_name().is_some_and(is_sidecar) => {
                let name = field.file_name().unwrap_or_default().to_owned();
                let bytes = read(&mut field, free_bytes).await?;
                if let Some(rest) = free_bytes.checked_sub(name.len() + bytes.len()) {
                    free_bytes = rest;
                    subtitles.push((name, bytes));
                } else {
                    refused = refused.or(Some((name, ApiError::from(UploadError::Subtitles))));
                }
            }
            "file" => {
                let name = field.file_name().unwrap_or_default().to_owned();
                match take_file(auth, uploads, user_uploads, headers, &name, field).await {
                    Ok(id) => files.push((id, name)),
                    Err(error) => refused = refused.or(Some((name, error))),
                }
            }
            _ => {}
        }
    }
    let videos: Vec<_> = files.iter().map(|(_, name)| name.as_str()).collect();
    for (name, bytes) in subtitles {
        let added = match subtitles_owner(&name, &videos) {
            Some((index, suffix)) => {
                uploads.add_subtitles(&files[index].0, suffix.to_owned(), bytes.into()).await
            }
            None => Err(UploadError::Beside),
        };
        refused = refused.or(added.err().map(|error| (name, error.into())));
    }
    let metadata = metadata_from_form(&title, &description, &tags);
    let metadata = user_uploads.in_group(metadata, &group).await?;
    for (id, name) in &files {
        if !picture.is_empty() {
            uploads.set_thumbnail(id, &picture).await?;
        }
        if title.trim().is_empty() || files.len() > 1 {
            uploads.describe_by_file(id, name, &metadata).await?;
        } else {
            uploads.describe(id, metadata.clone()).await?;
        }
    }
    match refused {
        Some((name, error)) if !name.is_empty() => {
            let text = tr("upload-not-taken").with("file", &name).with("why", error.page_text());
            let message = format!("{name}: {}", error.message);
            Err(ApiError { message, ..error }.with_text(text))
        }
        Some((_, error)) => Err(error),
        None if files.is_empty() => Err(ApiError::bad("bad-file", "Choose a file first.")),
        None => Ok(()),
    }
}

async fn take_file(
    auth: &Auth,
    uploads: &Uploads,
    user_uploads: &UserUploads,
    headers: &HeaderMap,
    name: &str,
    file: Field<'_>,
) -> Result<String, ApiError> {
    if name.is_empty() {
        return Err(ApiError::bad("bad-file", "Choose a file first."));
    }
    let id = uploads.begin(&user_uploads.sender(&auth.who(headers))?, name, form_bytes(headers)?).await?;
    receive(uploads, &id, file).await?;
    Ok(id)
}

/// The size of a file in a form is unknown, but it cannot be larger than the form.
pub(crate) fn form_bytes(headers: &HeaderMap) -> Result<u64, ApiError> {
    let max = headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok());
    max.ok_or_else(|| ApiError::bad("bad-number", "The header Content-Length is missing."))
}

pub(crate) async fn receive(uploads: &Uploads, id: &str, file: Field<'_>) -> Result<(), ApiError> {
    let pieces = stream::unfold(file, |mut file| async move {
        let piece = file.chunk().await.map_err(io::Error::other).transpose()?;
        Some((piece, file))
    });
    match uploads.append_all(id, pieces).await {
        Ok(()) => Ok(()),
        // Uploads by form cannot be resumed.
        Err(error) => {
            uploads.remove(id)?;
            Err(error.into())
        }
    }
}

horahora_web_services::services! {
    /// Fills the page with a user's uploads.
    pub(crate) struct UploadList {
        auth: Service<Auth>,
        groups: Service<Groups>,
        uploads: Service<Uploads>,
        user_uploads: Service<UserUploads>,
        video_records: Service<VideoRecords>,
        videos: Service<Videos>,
        frames: Frames,
    }
}

fn upload_page(services: &UploadList, headers: &HeaderMap) -> Result<UploadPage, ApiError> {
    let viewer = services.auth.viewer(headers);
    let mut rows = Vec::new();
    for upload in &services.user_uploads.own(&services.auth.who(headers))? {
        let audience = audience_of(services, viewer, upload)?.map(String::from);
        rows.push(UploadRow { audience, ..upload_row(&services.uploads, &services.videos, viewer, upload) });
    }
    Ok(UploadPage { rows, frame: page_frame(&services.frames, headers), error: None })
}

/// The video counts as soon as it exists, because a file that was archived before can keep another audience than the chosen one.
fn audience_of(services: &UploadList, viewer: Viewer, upload: &Upload) -> Result<Option<Text>, ApiError> {
    Ok(match &upload.row.stand {
        UploadStatus::Open | UploadStatus::Approved => services.user_uploads.planned_audience(upload),
        UploadStatus::Taken(id) => {
            let Ok(video) = services.videos.get(viewer, id.as_str()) else { return Ok(None) };
            let private = private_audience(&services.groups, &services.video_records, &video)?;
            Some(private.unwrap_or_else(|| tr("audience-public")))
        }
        UploadStatus::Refused(_) | UploadStatus::Failed(_) => None,
    })
}

horahora_web_services::services! {
    /// Fills the form for files.
    pub(crate) struct UploadOffer {
        accounts: Service<Accounts>,
        audience: Service<Audience>,
        auth: Service<Auth>,
        file_audiences: Service<FileAudiences>,
        memberships: Service<Memberships>,
    }
}

/// The form for files. It preselects `known`, or else the node's default.
pub(super) async fn upload_form(
    services: &UploadOffer,
    headers: &HeaderMap,
    known: Option<FileAudience>,
) -> Result<UploadForm, ApiError> {
    let file_audiences = &services.file_audiences;
    let (role, access_policy) = (services.auth.who(headers).rank, services.accounts.access_policy()?);
    let is_trusted = role >= Some(Rank::Trusted);
    let default = match known {
        Some(known) => known,
        None => file_audiences.choose("").await?.audience,
    };
    let default = if is_trusted { default } else { default.within(FileAudience::Household) };
    let named = file_audiences.field_value(default);
    let mut groups = choices(&services.audience, &services.memberships, Some(&named), true).await;
    groups.retain(|choice| is_trusted || ["private", ONLY_ME].contains(&choice.id.as_str()));
    if let Some(choice) = groups.iter_mut().find(|choice| choice.chosen && default.is_private()) {
        let id = file_audiences.default_value(default);
        // An admin who names the audience narrows archived videos, and any unread file may be a copy of one.
        if role >= Some(Rank::Admin) {
            choice.chosen = false;
            let label = tr("adding-keep-audiences").with("audience", file_audiences.label(default));
            groups.insert(0, GroupChoice { id, label: label.into(), public: false, chosen: true });
        } else {
            choice.id = id;
        }
    }
    Ok(UploadForm {
        may: role.is_some_and(|role| access_policy.uploads.takes(role)),
        waits: !is_trusted,
        groups,
    })
}

pub(crate) fn upload_row(uploads: &Uploads, videos: &Videos, viewer: Viewer, one: &Upload) -> UploadRow {
    let metadata = one.row.words.clone().unwrap_or_default();
    let is_trusted = uploads.is_trusted(&one.row).unwrap_or(false);
    let (mut status, mut detail) = stand_of(one, is_trusted);
    let mut href = None;
    let mut moves = matches!(one.state(), "waiting" | "reading") && is_trusted;
    if let UploadStatus::Taken(id) = &one.row.stand
        && let Ok(video) = videos.get(viewer, id.as_str())
    {
        href = Some(watch_path(&video));
        status = StateView::of(videos.state_name(&video).unwrap_or(video.state.name()));
        detail = reason_text(video.code, video.reason.as_ref()).unwrap_or_default();
        if let Some(exclusion) = video.exclusions.iter().find(|exclusion| exclusion.stays_at_home) {
            let reason = reason_text(Some(exclusion.hold.code), Some(&exclusion.hold.reason));
            detail = tr("upload-stays-at-home").with("reason", reason.unwrap_or_default()).into();
        }
        moves = !video.state.ended();
    }
    let edits = uploads.is_editable(&one.row).unwrap_or(false);
    UploadRow {
        id: one.id.clone(),
        file: one.row.name.clone(),
        title: metadata.title,
        description: metadata.description,
        tags: metadata.tags,
        by: one.row.by_name.clone(),
        when: ago(one.row.at.0),
        size: size(one.row.bytes),
        progress: (!one.is_whole()).then(|| one.offset as f64 / one.row.bytes.max(1) as f64),
        untitled: one.row.words.is_none()
            && one.row.stand == UploadStatus::Open
            && one.row.candidate.is_none(),
        candidate: one
            .row
            .candidate
            .as_ref()
            .map(|candidate| (candidate.video.to_string(), case_path(&candidate.group, &candidate.video))),
        audience: None,
        moves,
        edits,
        href,
        state: status,
        detail,
    }
}

/// State of an upload, with a detail.
pub(crate) fn stand_of(one: &Upload, is_trusted: bool) -> (StateView, String) {
    let (state, word, detail) = match one.state() {
        "coming" => {
            let how = tr("upload-coming-how").with("here", size(one.offset)).with("all", size(one.row.bytes));
            ("running", "upload-coming", how.into())
        }
        "untitled" => ("needs-operator", "upload-untitled", tr("upload-untitled-how").into()),
        "candidate" => {
            let is_again = one.row.candidate.as_ref().is_some_and(|candidate| candidate.was_accepted);
            let how = if is_again { tr("donation-waiting-again") } else { tr("donation-waiting") };
            ("waiting", "upload-waiting", how.into())
        }
        "waiting" if !is_trusted => ("waiting", "upload-waiting", tr("upload-waiting-how").into()),
        "waiting" | "reading" => ("running", "upload-reading", tr("upload-reading-how").into()),
        "taken" => ("done", "upload-taken", String::new()),
        "refused" => ("failed", "upload-refused", reason_of(one)),
        _ => ("failed", "state-failed", reason_of(one)),
    };
    (StateView { word: tr(word).into(), ..StateView::of(state) }, detail)
}

fn reason_of(one: &Upload) -> String {
    match &one.row.stand {
        UploadStatus::Refused(reason) => reason.clone(),
        UploadStatus::Failed(reason) => translated(reason),
        _ => String::new(),
    }
}

pub(crate) async fn text(field: &mut Field<'_>) -> Result<String, ApiError> {
    Ok(String::from_utf8_lossy(&read(field, FIELD_BYTES).await?).into_owned())
}

/// The first `max` bytes of a field.
async fn read(field: &mut Field<'_>, max: usize) -> Result<Vec<u8>, ApiError> {
    let mut bytes = Vec::new();
    let cut = |_| ApiError::bad("upload-cut", "The upload was interrupted. Send it again.");
    while let Some(piece) = field.chunk().await.map_err(cut)? {
        let remaining = max.saturating_sub(bytes.len());
        bytes.extend_from_slice(&piece[..piece.len().min(remaining)]);
    }
    Ok(bytes)
}
