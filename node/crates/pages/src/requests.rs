//! The page of a single request, with its forms.

use axum::{
    Form,
    extract::{Path, Query},
    http::HeaderMap,
};
use horahora_accounts::Rank;
use horahora_archive::requests::{RequestView, Requests};
use horahora_protocol::request::RequestStatus;
use horahora_storage::tables::Code;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};
use horahora_web::{DownloadFilter, JobRow, MissingVideo, NextStep, RequestPage, ShortagePage, Wish, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::{reason_details, reason_text, translated},
    params::{cursor, cursor_text},
    services::{
        archiving::{Archiving, request_id},
        filters::preview,
        space_check::{SpaceCheck, widens_to_whole_list},
    },
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;

use crate::{
    PageOptions, PageResult,
    archive::{RequestRows, request_view, video_state},
    extract::Visit,
    jobs::file_name,
    redirect,
    request_options::OptionsForm,
    show, watch_path,
};

/// Number of videos per page.
const VIDEOS: usize = 100;
/// Number of videos from the start of a request on which a preview tries the options.
const PREVIEWED_VIDEOS: usize = 1_000;

#[derive(Debug, Default, Deserialize)]
pub(crate) struct RequestQuery {
    /// Present if the link stayed in the household because of its secret.
    secret: Option<String>,
    /// `filtered` for the videos that the filters leave out.
    show: Option<String>,
    /// Number of the videos that a form has just added to the missing videos.
    added: Option<usize>,
    /// Number of those that it has skipped.
    skipped: Option<usize>,
}

horahora_web_services::services! {
    /// Fills the page of a request.
    pub(crate) struct RequestParts {
        archiving: Service<Archiving>,
        request_rows: RequestRows,
        lone_info: crate::lone_info::LoneInfoForms,
        frames: Frames,
    }
}

/// `GET /archive/{id}`: a request with the state of each of its videos.
pub(crate) async fn page(
    RequestParts { archiving, request_rows, lone_info, frames }: RequestParts,
    Visit { headers, viewer, .. }: Visit,

    Path(id): Path<String>,
    Query(view): Query<PageOptions>,
    Query(query): Query<RequestQuery>,
) -> PageResult {
    let page = build(&archiving, &request_rows, (&frames, &headers), viewer, &id, view.after, query).await?;
    let page = RequestPage { lone_info: crate::lone_info::offer(&lone_info, viewer, &id).await?, ..page };
    let render = if view.fragment.is_some() { horahora_web::request_live } else { horahora_web::request };
    show(render(&page))
}

async fn build(
    archiving: &Archiving,
    request_rows: &RequestRows,
    (frames, headers): (&Frames, &HeaderMap),
    viewer: Viewer,
    id: &str,
    position: Option<String>,
    query: RequestQuery,
) -> Result<RequestPage, ApiError> {
    let cid = request_id(id)?;
    let request = archiving.request(viewer, &cid)?;
    let after = position.as_deref().map(cursor).transpose()?;
    let shows_filtered = query.show.as_deref() == Some("filtered");
    let (videos, next) = if shows_filtered {
        archiving.left_out(viewer, cid, after, VIDEOS).await?
    } else {
        archiving.videos(viewer, &cid, after.as_deref(), VIDEOS)?
    };
    let line = |video: &VisibleVideo| {
        Ok(JobRow {
            id: video.id.to_string(),
            title: video.title.clone(),
            href: Some(watch_path(video)),
            what: file_name(&video.id, &video.url).unwrap_or_else(|| video.id.to_string()),
            doing: reason_text(video.code, video.reason.as_ref()).unwrap_or_default(),
            details: reason_details(video.code, video.reason.as_ref()),
            progress: None,
            state: video_state(request_rows, video)?,
        })
    };
    let path = format!("/archive/{id}?{}", if shows_filtered { "show=filtered&" } else { "" });
    let from = position.as_ref().map(|after| format!("&after={after}")).unwrap_or_default();
    let left_out = request.left_out.clone().unwrap_or_default();
    Ok(RequestPage {
        frame: page_frame(frames, headers),
        shows_filtered,
        after: position.unwrap_or_default(),
        here: format!("{path}fragment=live{from}"),
        row: request_view(request_rows, &request, viewer, VIDEOS)?,
        is_secret_link: query.secret.is_some(),
        lone_info: None,
        added_missing: query.added,
        skipped_missing: query.skipped.unwrap_or_default(),
        videos: videos.iter().map(line).collect::<Result<_, ApiError>>()?,
        more: next.map(|key| format!("{path}after={}", cursor_text(&key))),
        left_out_more: left_out.count.saturating_sub(left_out.first.len() as u64),
        left_out: left_out.first.into_iter().map(|(name, why)| (name, translated(&why))).collect(),
    })
}

#[derive(Debug, Deserialize)]
pub(crate) struct RequestForm {
    /// `pause`, `resume`, `retry`, `subscribe`, `edit`, `preview`, `take` or `remove`.
    #[serde(rename = "do")]
    what: String,
    /// The filter of the page that sent the form.
    #[serde(default)]
    filter: String,
    /// `true` if the user has confirmed options whose videos do not fit.
    #[serde(default)]
    confirmed: String,
    /// The video to take.
    #[serde(default)]
    video: String,
    /// The position in the list of left-out videos that sent the form.
    #[serde(default)]
    after: String,
    #[serde(flatten)]
    wish: OptionsForm,
}

horahora_web_services::services! {
    /// Acts on the buttons of a request.
    pub(crate) struct RequestButtons {
        archiving: Service<Archiving>,
        requests: Service<Requests>,
        space_check: Service<SpaceCheck>,
        request_rows: RequestRows,
        frames: Frames,
    }
}

/// `POST /archive/{id}`: the buttons of a request.
pub(crate) async fn change(
    RequestButtons { archiving, requests, space_check, request_rows, frames }: RequestButtons,
    Visit { headers, viewer, .. }: Visit,
    Path(id): Path<String>,
    Form(change): Form<RequestForm>,
) -> PageResult {
    let cid = request_id(&id)?;
    if change.what == "edit" && change.confirmed.is_empty() {
        let (request, options) = (archiving.request(viewer, &cid)?, change.wish.options()?.options);
        if widens_to_whole_list(&request.options, &options)
            && let Some(shortage) =
                space_check.of_pasted(&request.url, request.group.parse().ok(), &options).await
        {
            let mut fields = vec![("do", change.what), ("filter", change.filter)];
            fields.extend(change.wish.into_pairs());
            let (frame, action) = (page_frame(&frames, &headers), format!("/archive/{id}"));
            let page =
                ShortagePage { frame, shortage: shortage.text(), back: action.clone(), action, fields };
            return show(horahora_web::shortage(&page));
        }
    }
    match change.what.as_str() {
        "pause" => requests.change(&cid, Some(RequestStatus::Paused), None).await?,
        "resume" => requests.change(&cid, Some(RequestStatus::Active), None).await?,
        "remove" => requests.change(&cid, Some(RequestStatus::Removed), None).await?,
        "edit" => requests.edit(&cid, None, change.wish.options()?).await?,
        "preview" => {
            let (videos, _) = archiving.videos(viewer, &cid, None, PREVIEWED_VIDEOS)?;
            let preview = Some(preview(&change.wish.options()?, videos.iter().map(|video| &**video)));
            let query = RequestQuery::default();
            let mut page =
                build(&archiving, &request_rows, (&frames, &headers), viewer, &id, None, query).await?;
            page.row.wish = Wish { preview, ..change.wish.fields(&id) };
            return show(horahora_web::request(&page));
        }
        "take" => {
            archiving.take(viewer, &cid, &[change.video]).await?;
            let after = cursor(&change.after).ok().filter(|key| !key.is_empty());
            let from = after.map(|key| format!("&after={}", cursor_text(&key))).unwrap_or_default();
            return redirect(&format!("/archive/{id}?show=filtered{from}#videos"));
        }
        "retry" => requests.retry(&cid).await?,
        "subscribe" => requests.want_too(&cid).await?,
        _ => {
            let message = "`do` must be pause, resume, retry, subscribe, edit, preview, take or remove.";
            return Err(ApiError::bad("bad-stand", message));
        }
    }
    let list = DownloadFilter::named(&change.filter).unwrap_or_default().href();
    redirect(&format!("{list}#request-{id}"))
}

/// The videos of a request that could not be archived.
#[derive(Debug, Default)]
pub(super) struct Missing {
    pub(super) first: Vec<MissingVideo>,
    pub(super) count: u64,
    /// Number of videos that are left out on purpose, for example by the options of the request.
    pub(super) skipped: u64,
}

/// Finds the videos of a list that could not be archived, and names up to `named` of them.
pub(super) fn missing(
    visibility: &VisibilityRules,
    request: &RequestView,
    viewer: Viewer,
    named: usize,
) -> Result<Missing, ApiError> {
    if request.counts.failed == 0 || request.count < 2 {
        return Ok(Missing::default());
    }
    let line = |video: &VisibleVideo| MissingVideo {
        title: if video.title.is_empty() { video.id.to_string() } else { video.title.clone() },
        href: watch_path(video),
        why: reason_text(video.code, video.reason.as_ref()).unwrap_or_default(),
        details: reason_details(video.code, video.reason.as_ref()),
        step: next_step(video.code, viewer, &request.id),
    };
    Ok(Missing {
        first: visibility.videos(viewer, &request.failed_videos)?.iter().take(named).map(line).collect(),
        count: request.counts.failures(),
        skipped: request.counts.skipped,
    })
}

/// Link to what helps against a failure, if this viewer can do it. The text of a failure names the other ways.
pub(super) fn next_step(code: Option<Code>, viewer: Viewer, request: &str) -> Option<NextStep> {
    let (rank, text, href) = match code? {
        Code::Gone | Code::Legal => (Rank::Admin, "step-upload", "/add?kind=files".to_owned()),
        Code::Login => (Rank::Admin, "step-cookies", "/settings?section=sites#cookies".to_owned()),
        Code::Geo => (Rank::Admin, "step-proxy", "/settings?section=sites#more".to_owned()),
        Code::Unwanted | Code::Filtered => {
            (Rank::Moderator, "step-options", format!("/archive/{request}#change"))
        }
        _ => return None,
    };
    viewer.is(rank).then(|| NextStep { text: tr(text).into(), href })
}
