//! Requests to archive videos.

use axum::{
    Json,
    extract::{Path, Query},
    http::StatusCode,
};
use horahora_accounts::Rank;
use horahora_archive::{
    requests::{RequestView, Requests},
    safety::Safety,
};
use horahora_ledger::{apply::requests::is_local, groups::Groups};
use horahora_protocol::{
    Cid,
    filter::FilteredOptions,
    request::{Priority, RequestStatus},
};
use horahora_user_actions::services::{
    video_records::VideoRecords,
    visibility::{Viewer, VisibleVideo},
};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::without_folders,
    params::{Paging, cursor_text},
    services::{
        archiving::{Archiving, apply_options, request_id, without_path},
        memberships::Memberships,
    },
    state::{auth::Caller, viewer::CurrentViewer},
};

use crate::{
    body::Body,
    sharing::visibility_name,
    types::{
        Nothing, Page,
        bodies::{NewRequest, RequestChange, TakenVideos},
        requests::{Requested, RequestedVideo},
        {self},
    },
};

/// Number of parts that a list of requests names for each request, of those that cannot be archived.
const LEFT_OUT_NAMED: usize = 5;

pub(crate) async fn list(
    archiving: Service<Archiving>,
    CurrentViewer(viewer): CurrentViewer,
    Query(query): Query<Paging>,
) -> Result<Json<Page<types::requests::Request>>, ApiError> {
    let (after, limit) = query.read()?;
    let (found, next) = archiving.requests_page(viewer, after.as_deref(), limit)?;
    let short = |mut request: RequestView| {
        request.left_out.iter_mut().for_each(|left| left.first.truncate(LEFT_OUT_NAMED));
        shown_to(viewer, request)
    };
    let items = found.into_iter().map(short).collect();
    Ok(Json(Page { items, next: next.as_deref().map(cursor_text) }))
}

pub(crate) async fn submit(
    archiving: Service<Archiving>,
    memberships: Service<Memberships>,
    caller: Caller,
    body: Body<NewRequest>,
) -> Result<(StatusCode, Json<Requested>), ApiError> {
    let NewRequest { url, group, personal, options } = body.read("missing-url")?;
    let destination = memberships.destination_of_links(group.as_deref())?.with_personal(personal);
    let wish = |known| match &options {
        Some(wanted) => apply_options(wanted, known),
        None => Ok(known),
    };
    let archiving = archiving.by(caller.person.as_ref().map(|user| user.id));
    let id = archiving.request_each(&url, |link| destination.of(link), wish).await?;
    Ok((StatusCode::ACCEPTED, Json(Requested { id: id.to_string(), notice: destination.notice(&url) })))
}

pub(crate) async fn one(
    archiving: Service<Archiving>,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
) -> Result<Json<types::requests::Request>, ApiError> {
    request_now(&archiving, viewer, &request_id(&id)?).map(Json)
}

pub(crate) async fn videos(
    archiving: Service<Archiving>,
    groups: Service<Groups>,
    safety: Service<Safety>,
    video_records: Service<VideoRecords>,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
    Query(query): Query<Paging>,
) -> Result<Json<Page<RequestedVideo>>, ApiError> {
    let (after, limit) = query.read()?;
    video_page(
        &groups,
        &safety,
        &video_records,
        archiving.videos(viewer, &request_id(&id)?, after.as_deref(), limit)?,
    )
}

pub(crate) async fn left_out(
    archiving: Service<Archiving>,
    groups: Service<Groups>,
    safety: Service<Safety>,
    video_records: Service<VideoRecords>,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
    Query(query): Query<Paging>,
) -> Result<Json<Page<RequestedVideo>>, ApiError> {
    let (after, limit) = query.read()?;
    video_page(
        &groups,
        &safety,
        &video_records,
        archiving.left_out(viewer, request_id(&id)?, after, limit).await?,
    )
}

pub(crate) async fn take(
    archiving: Service<Archiving>,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
    body: Body<TakenVideos>,
) -> Result<(StatusCode, Json<types::requests::Request>), ApiError> {
    let id = request_id(&id)?;
    archiving.take(viewer, &id, &body.read("not-listed")?.videos).await?;
    Ok((StatusCode::ACCEPTED, Json(request_now(&archiving, viewer, &id)?)))
}

fn video_page(
    groups: &Groups,
    safety: &Safety,
    video_records: &VideoRecords,
    (rows, next): (Vec<VisibleVideo>, Option<Vec<u8>>),
) -> Result<Json<Page<RequestedVideo>>, ApiError> {
    let items = rows
        .into_iter()
        .map(|row| {
            Ok(RequestedVideo {
                deleted: safety.is_deleted(&row)?,
                rejection: row
                    .exclusions
                    .iter()
                    .find(|one| one.stays_at_home)
                    .map(|one| one.hold.reason.clone()),
                visibility: visibility_name(groups, video_records, &row)?.to_owned(),
                id: row.id.to_string(),
                title: row.title.clone(),
                state: row.state.into(),
                code: row.code,
                reason: row.reason.as_deref().map(without_folders),
                manifest: row.manifest.map(|cid| cid.to_string()),
            })
        })
        .collect::<Result<_, ApiError>>()?;
    Ok(Json(Page { items, next: next.as_deref().map(cursor_text) }))
}

pub(crate) async fn change(
    archiving: Service<Archiving>,
    requests: Service<Requests>,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
    body: Body<RequestChange>,
) -> Result<Json<types::requests::Request>, ApiError> {
    let id = request_id(&id)?;
    let view = archiving.request(viewer, &id)?;
    let RequestChange { stand, options } = body.read("bad-stand")?;
    match options {
        Some(wanted) => requests.edit(&id, stand, apply_options(&wanted, view.filtered_options())?).await?,
        None => requests.change(&id, stand, None).await?,
    }
    request_now(&archiving, viewer, &id).map(Json)
}

pub(crate) async fn remove(
    requests: Service<Requests>,
    Path(id): Path<String>,
) -> Result<Json<Nothing>, ApiError> {
    requests.change(&request_id(&id)?, Some(RequestStatus::Removed), None).await?;
    Ok(Json(Nothing {}))
}

pub(crate) async fn retry(
    archiving: Service<Archiving>,
    requests: Service<Requests>,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
) -> Result<(StatusCode, Json<types::requests::Request>), ApiError> {
    let id = request_id(&id)?;
    requests.retry(&id).await?;
    Ok((StatusCode::ACCEPTED, Json(request_now(&archiving, viewer, &id)?)))
}

fn request_now(
    archiving: &Archiving,
    viewer: Viewer,
    id: &Cid,
) -> Result<types::requests::Request, ApiError> {
    Ok(shown_to(viewer, archiving.request(viewer, id)?))
}

/// A request as the viewer may see it. Only admins see where a folder is on this computer.
fn shown_to(viewer: Viewer, mut view: RequestView) -> types::requests::Request {
    if is_local(&view.url) && !viewer.is(Rank::Admin) {
        view.url = format!("file:{}", without_path(&view.url));
    }
    view.reason = view.reason.map(|reason| without_folders(&reason));
    view.into()
}

impl From<RequestView> for types::requests::Request {
    fn from(view: RequestView) -> Self {
        let (counts, deleted) = (view.counts, view.is_deleted());
        Self {
            deleted,
            id: view.id,
            url: view.url,
            title: view.title,
            name: view.name,
            at: view.at.0,
            state: view.state.into(),
            code: view.code,
            reason: view.reason,
            progress: view.progress,
            videos: view.videos,
            count: view.count,
            counts: types::requests::Counts {
                done: counts.done,
                deleted: counts.deleted,
                running: counts.running,
                failed: counts.failed,
                skipped: counts.skipped,
                waiting: counts.waiting,
            },
            filtered: view.filtered,
            completeness: view.completeness.map(Into::into),
            subscribers: view.subscribers,
            subscribed: view.subscribed,
            group: view.group,
            stand: match view.stand {
                RequestStatus::Active => types::requests::Stand::Active,
                RequestStatus::Paused => types::requests::Stand::Paused,
                RequestStatus::Removed => types::requests::Stand::Removed,
            },
            options: FilteredOptions { options: view.options, filters: view.filters }.into(),
            checked_at: view.checked_at.map(|at| at.0),
            next_check_at: view.next_check_at.map(|at| at.0),
            next_at: view.next_at.map(|at| at.0),
            import: view.import.map(|left| types::requests::ImportProgress {
                listed: left.listed,
                bytes_left: left.bytes_left,
                seconds_left: left.seconds_left,
            }),
            late: view.late.map(|late| without_folders(&late.reason)),
            left_out: view.left_out.map(|left| types::requests::LeftOut {
                count: left.count,
                first: left.first.into_iter().map(Into::into).collect(),
            }),
        }
    }
}

impl From<FilteredOptions> for types::requests::Options {
    fn from(all: FilteredOptions) -> Self {
        let (title, FilteredOptions { options, filters }) = (all.title(), all);
        Self {
            follow: options.follow,
            newest: options.newest,
            since: options.since.map(|at| at.0),
            title,
            min_length_s: filters.min_length_s,
            max_length_s: filters.max_length_s,
            without_tags: Some(filters.without_tags).filter(|tags| !tags.is_empty()),
            max_height: options.max_height,
            max_bytes: options.max_bytes,
            comments: options.comments,
            media: (!options.media).then_some(false),
            priority: (options.priority != Priority::Usual).then(|| options.priority.into()),
        }
    }
}

impl From<Priority> for types::requests::Priority {
    fn from(priority: Priority) -> Self {
        match priority {
            Priority::Low => Self::Low,
            Priority::Usual => Self::Usual,
            Priority::High => Self::High,
        }
    }
}
