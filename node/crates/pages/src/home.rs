//! The home page.

use axum::extract::Query;
use horahora_app::services::visibility::{Viewer, VisibleVideo};
use horahora_archive::safety::{SafetyState, Summary};
use horahora_http::{
    error::ApiError,
    format::count,
    params::{cursor, cursor_text},
    state::{AppState, frame::page_frame},
};
use horahora_storage::tables::JobKey;
use horahora_web::{HomePage, Lede, StateView, tr};

use crate::{
    PageOptions, PageResult, card,
    extract::Visit,
    jobs::job_views,
    library::unfinished,
    popular::{Rows, add_rankings, add_rescued},
    safety,
    setup::is_new,
    show,
};

const CARDS: usize = 48;
/// Number of running jobs on the page. The Downloads page has all.
const JOBS: usize = 3;
/// Maximum number of reads from the list of videos until the page is full. More than one is needed if some cannot be played.
const SEARCHES: usize = 50;
/// Maximum number of running downloads that the home page counts.
const MOVING: usize = 200;

/// `GET /`
pub(crate) async fn home(
    Visit { state, headers, viewer, .. }: Visit,
    Query(view): Query<PageOptions>,
) -> PageResult {
    let after = view.after.as_deref().map(cursor).transpose()?;
    let first = after.is_none();
    let (videos, next) = playable(&state, viewer, after, CARDS)?;
    let mut rows = Rows::default();
    if first {
        rows.unfinished = unfinished(&state, &headers, viewer)?;
        // If all videos fit on the page, a ranking would only repeat them.
        if next.is_some() {
            add_rankings(&state, viewer, &mut rows).await?;
        }
        add_rescued(&state, viewer, &mut rows).await?;
    }
    let mut videos: Vec<_> = videos.iter().map(|video| card(&state, video)).collect();
    videos.retain(|video| !rows.has(video));
    // Leave out jobs of videos on this page. The Downloads page has them.
    let mut jobs =
        if first && viewer.is_insider() { job_views(&state, viewer, true).await? } else { Vec::new() };
    jobs.retain(|job| !videos.iter().any(|video| job.href.as_ref() == Some(&video.href)));
    jobs.truncate(JOBS);
    let (listed, waiting) = crate::listed::cards(&state, viewer).await?;
    let frame = page_frame(&state, &headers);
    let summary = state.safety.quick_summary()?;
    let page = HomePage {
        safety: viewer.is_insider().then(|| safety::home_line(&state, &summary)).flatten(),
        review_sharing: frame.logged_in && state.sharing.needs_review()?,
        new: frame.logged_in && is_new(&state)?,
        frame,
        lede: home_lede(&state, viewer, videos.len(), waiting, &summary)?,
        jobs,
        listed: if first { listed } else { Vec::new() },
        videos,
        unfinished: rows.unfinished,
        here: rows.here,
        popular: rows.everywhere,
        rescued: rows.rescued,
        older: next.map(|key| format!("/?after={}", cursor_text(&key))),
    };
    let render = if view.fragment.is_some() { horahora_web::home_live } else { horahora_web::home };
    show(render(&page))
}

/// The newest videos that can be watched, and the key of the next page.
fn playable(
    state: &AppState,
    viewer: Viewer,
    mut after: Option<Vec<u8>>,
    limit: usize,
) -> Result<(Vec<VisibleVideo>, Option<Vec<u8>>), ApiError> {
    let mut videos = Vec::new();
    for _ in 0..SEARCHES {
        let (found, next) = state.videos.page(viewer, after.as_deref(), limit - videos.len())?;
        for video in found {
            if video.manifest.is_some() && state.videos.deleted(&video.id)?.is_none() {
                videos.push(video);
            }
        }
        after = next;
        if after.is_none() || videos.len() == limit {
            break;
        }
    }
    // A full page may be the last one.
    if limit > 1 && after.is_some() {
        let (older, rest) = playable(state, viewer, after.clone(), 1)?;
        after = after.filter(|_| !older.is_empty() || rest.is_some());
    }
    Ok((videos, after))
}

/// The sentence at the top. The index counts new videos a few seconds later than the page has them, so `shown` is the least.
/// `waiting` is the number of files that wait for their import, most of which have no job yet.
fn home_lede(
    state: &AppState,
    viewer: Viewer,
    shown: usize,
    waiting: usize,
    summary: &Summary,
) -> Result<Lede, ApiError> {
    let kept = usize::try_from(state.videos.count(viewer)?).unwrap_or(usize::MAX).max(shown);
    let kept = kept.saturating_sub(usize::try_from(summary.unwatchable(viewer.sees())).unwrap_or(usize::MAX));
    // Only those who run the node can act on where the videos are stored.
    if !viewer.is_insider() {
        let (lead, rest) = (count(kept, "videos"), tr("home-viewer").into());
        return Ok(Lede { state: StateView::default(), lead, rest });
    }
    let open = state.job_status.open(viewer, MOVING)?;
    let moving = open.iter().filter(|job| matches!(job.key, JobKey::Capture { .. })).count().max(waiting);
    let status = match (moving, kept) {
        (0, 0) => "empty",
        (0, _) => "done",
        _ => "running",
    };
    let here = usize::try_from(state.node_records.totals().whole).unwrap_or(usize::MAX);
    let rest = match (kept, moving) {
        (_, 0) if here < kept => tr("home-watch").with("here", here),
        _ if here < kept => tr("home-watch-moving").with("here", here).with("moving", moving),
        (0, 0) => tr("home-none"),
        (_, 0) => tr("home-kept"),
        (_, MOVING..) => tr("home-moving-many").with("n", MOVING),
        (_, moving) => tr("home-moving").with("n", moving),
    };
    let word = match moving {
        0 if here < kept => "lede-shared",
        0 if kept == 0 => "lede-empty",
        0 => "lede-kept",
        _ => "lede-working",
    };
    let mut status = StateView { word: tr(word).into(), ..StateView::of(status) };
    // Green would contradict the line about safety below.
    if moving == 0 && summary.count(SafetyState::Safe) < summary.total() {
        (status.class, status.icon) = (String::new(), "archive".to_owned());
    }
    Ok(Lede { state: status, lead: count(kept, "videos"), rest: rest.into() })
}
