//! The home page.

use axum::extract::Query;
use horahora_accounts::Accounts;
use horahora_app::services::{
    node_records::NodeRecords,
    visibility::{Viewer, VisibleVideo},
};
use horahora_archive::{
    safety::{Safety, SafetyState, Summary},
    sharing::Sharing,
};
use horahora_http::{
    Service,
    error::ApiError,
    format::count,
    params::{cursor, cursor_text},
    services::{copies::Copies, job_status::JobStatus, videos::Videos},
    state::frame::{Frames, page_frame},
};
use horahora_ledger::feeds::Feeds;
use horahora_net::claims::Claims;
use horahora_search::Search;
use horahora_storage::tables::JobKey;
use horahora_web::{HomePage, Lede, StateView, tr};

use crate::{
    Cards, PageOptions, PageResult, card,
    extract::Visit,
    jobs::{JobRows, job_views},
    library::{UnfinishedVideos, unfinished},
    popular::{PopularVideos, Rows, add_rankings, add_rescued},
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

horahora_http::services! {
    /// Fills the home page.
    pub(crate) struct HomeRows {
        accounts: Service<Accounts>,
        claims: Service<Claims>,
        copies: Service<Copies>,
        feeds: Service<Feeds>,
        job_status: Service<JobStatus>,
        node_records: Service<NodeRecords>,
        safety: Service<Safety>,
        search: Service<Search>,
        sharing: Service<Sharing>,
        videos: Service<Videos>,
        cards: Cards,
        frames: Frames,
        job_rows: JobRows,
        popular_videos: PopularVideos,
        unfinished_videos: UnfinishedVideos,
    }
}

/// `GET /`
pub(crate) async fn home(
    services: HomeRows,
    Visit { headers, viewer, .. }: Visit,
    Query(view): Query<PageOptions>,
) -> PageResult {
    let after = view.after.as_deref().map(cursor).transpose()?;
    let first = after.is_none();
    let (videos, next) = playable(&services, viewer, after, CARDS)?;
    let mut rows = Rows::default();
    if first {
        rows.unfinished = unfinished(&services.unfinished_videos, &headers, viewer)?;
        // If all videos fit on the page, a ranking would only repeat them.
        if next.is_some() {
            add_rankings(&services.popular_videos, viewer, &mut rows).await?;
        }
        add_rescued(&services.search, &services.videos, &services.cards, viewer, &mut rows).await?;
    }
    let mut videos: Vec<_> = videos.iter().map(|video| card(&services.cards, video)).collect();
    videos.retain(|video| !rows.has(video));
    // Leave out jobs of videos on this page. The Downloads page has them.
    let mut jobs = if first && viewer.is_insider() {
        job_views(&services.claims, &services.job_status, &services.job_rows, viewer, true).await?
    } else {
        Vec::new()
    };
    jobs.retain(|job| !videos.iter().any(|video| job.href.as_ref() == Some(&video.href)));
    jobs.truncate(JOBS);
    let (listed, waiting) =
        crate::listed::cards(&services.search, &services.videos, &services.cards, viewer).await?;
    let frame = page_frame(&services.frames, &headers);
    let summary = services.safety.quick_summary()?;
    let page = HomePage {
        safety: viewer
            .is_insider()
            .then(|| safety::home_line(&services.copies, &services.feeds, &summary))
            .flatten(),
        review_sharing: frame.logged_in && services.sharing.needs_review()?,
        new: frame.logged_in && is_new(&services.accounts)?,
        frame,
        lede: home_lede(&services, viewer, videos.len(), waiting, &summary)?,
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
    services: &HomeRows,
    viewer: Viewer,
    mut after: Option<Vec<u8>>,
    limit: usize,
) -> Result<(Vec<VisibleVideo>, Option<Vec<u8>>), ApiError> {
    let mut videos = Vec::new();
    for _ in 0..SEARCHES {
        let (found, next) = services.videos.page(viewer, after.as_deref(), limit - videos.len())?;
        for video in found {
            if video.manifest.is_some()
                && services.videos.deleted(&video.id)?.is_none()
                && services.cards.is_featured(&video)
            {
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
        let (older, rest) = playable(services, viewer, after.clone(), 1)?;
        after = after.filter(|_| !older.is_empty() || rest.is_some());
    }
    Ok((videos, after))
}

/// The sentence at the top. The index counts new videos a few seconds later than the page has them, so `shown` is the least.
/// `waiting` is the number of files that wait for their import, most of which have no job yet.
fn home_lede(
    services: &HomeRows,
    viewer: Viewer,
    shown: usize,
    waiting: usize,
    summary: &Summary,
) -> Result<Lede, ApiError> {
    let kept = usize::try_from(services.videos.count(viewer)?).unwrap_or(usize::MAX).max(shown);
    let kept = kept.saturating_sub(usize::try_from(summary.unwatchable(viewer.sees())).unwrap_or(usize::MAX));
    // Only those who run the node can act on where the videos are stored.
    if !viewer.is_insider() {
        let (lead, rest) = (count(kept, "videos"), tr("home-viewer").into());
        return Ok(Lede { state: StateView::default(), lead, rest });
    }
    let open = services.job_status.open(viewer, MOVING)?;
    let moving = open.iter().filter(|job| matches!(job.key, JobKey::Capture { .. })).count().max(waiting);
    let status = match (moving, kept) {
        (0, 0) => "empty",
        (0, _) => "done",
        _ => "running",
    };
    let here = usize::try_from(services.node_records.totals().whole).unwrap_or(usize::MAX);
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
