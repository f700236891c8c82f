//! The home page: videos to continue, next episodes, folders, and a row for each group. Visitors get a public group's page.

use std::collections::BTreeSet;

use axum::extract::Query;
use horahora_accounts::{Accounts, Rank};
use horahora_archive::{
    safety::{Safety, SafetyState, Summary},
    sharing::Sharing,
};
use horahora_ledger::{feeds::Feeds, groups::Groups};
use horahora_net::claims::Claims;
use horahora_search::{Page, Search, Sort};
use horahora_storage::tables::JobKey;
use horahora_user_actions::services::{
    node_records::NodeRecords,
    visibility::{Viewer, VisibilityRules},
};
use horahora_web::{Card, HomePage, HomeRow, Lede, StateView, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::count,
    queries::search::SearchQuery,
    services::{
        browsing::{Browsing, GROUP_VIDEOS, GroupVideos},
        copies::Copies,
        job_status::JobStatus,
        memberships::household_label,
        videos::Videos,
    },
    state::frame::{Frames, page_frame},
};

use crate::{
    Cards, PageOptions, PageResult,
    browse_folders::folder_card,
    card, card_rows,
    extract::Visit,
    group_progress::{self, PublicProgress},
    home::episodes::Episodes,
    jobs::{JobRows, job_views},
    library::{UnfinishedVideos, unfinished},
    safety,
    setup::is_new,
    show,
};

mod episodes;

/// Number of cards in one line of the widest grid.
const LINE: usize = 6;
/// Number of running jobs on the page. The Downloads page has all.
const JOBS: usize = 3;
/// Maximum number of running downloads that the home page counts.
const MOVING: usize = 200;

horahora_web_services::services! {
    /// Fills the home page.
    pub(crate) struct HomeRows {
        accounts: Service<Accounts>,
        browsing: Service<Browsing>,
        claims: Service<Claims>,
        copies: Service<Copies>,
        feeds: Service<Feeds>,
        groups: Service<Groups>,
        job_status: Service<JobStatus>,
        node_records: Service<NodeRecords>,
        safety: Service<Safety>,
        search: Service<Search>,
        sharing: Service<Sharing>,
        videos: Service<Videos>,
        visibility: Service<VisibilityRules>,
        cards: Cards,
        episodes: Episodes,
        frames: Frames,
        job_rows: JobRows,
        unfinished_videos: UnfinishedVideos,
    }
}

/// `GET /`
pub(crate) async fn home(
    services: HomeRows,
    public_progress: PublicProgress,
    Visit { headers, viewer, .. }: Visit,
    Query(view): Query<PageOptions>,
) -> PageResult {
    if !viewer.has_login()
        && view.fragment.is_none()
        && let Some(html) = group_progress::home(&public_progress, &headers).await?
    {
        return show(html);
    }
    let mut unfinished = unfinished(&services.unfinished_videos, &headers, viewer)?;
    let episodes = episodes::next(&services.episodes, viewer).await?;
    let mut episodes: Vec<_> = episodes.iter().map(|video| card(&services.cards, video)).collect();
    let shown = unfinished.iter().chain(&episodes).map(|card| card.id.clone()).collect();
    let groups = group_rows(&services, viewer, shown).await?;
    let videos = || groups.iter().flat_map(|row| &row.videos);
    let mut jobs = if viewer.is_insider() {
        job_views(&services.claims, &services.job_status, &services.job_rows, viewer, true).await?
    } else {
        Vec::new()
    };
    // Leave out jobs of videos on this page. The Downloads page has them.
    jobs.retain(|job| !videos().any(|video| job.href.as_ref() == Some(&video.href)));
    jobs.truncate(JOBS);
    let (mut listed, waiting) =
        crate::listed::cards(&services.search, &services.videos, &services.cards, viewer).await?;
    let mut rescued = rescued(&services, viewer).await?;
    for cards in [&mut unfinished, &mut episodes, &mut listed, &mut rescued] {
        card_rows::label(viewer, cards);
    }
    let frame = page_frame(&services.frames, &headers);
    let summary = services.safety.quick_summary()?;
    let page = HomePage {
        safety: frame
            .logged_in
            .then(|| safety::home_line(&services.copies, &services.feeds, &services.sharing, &summary))
            .flatten(),
        review_sharing: frame.logged_in && services.sharing.needs_review()?,
        is_rebuilding: services.search.is_building(),
        new: frame.logged_in && is_new(&services.accounts)?,
        frame,
        lede: home_lede(&services, viewer, videos().count(), waiting, &summary)?,
        jobs,
        listed,
        unfinished,
        episodes,
        folders: services.browsing.folders.outermost(viewer, LINE).await?.iter().map(folder_card).collect(),
        groups,
        rescued,
    };
    let render = if view.fragment.is_some() { horahora_web::home_live } else { horahora_web::home };
    show(render(&page))
}

/// The latest videos of each group. A video is only in its first row, and in none if it is already `shown`.
async fn group_rows(
    services: &HomeRows,
    viewer: Viewer,
    mut shown: BTreeSet<String>,
) -> Result<Vec<HomeRow>, ApiError> {
    let ids = services.videos.latest_where(GROUP_VIDEOS, GROUP_VIDEOS, |_| Ok(true))?.unwrap_or_default();
    let mut arrivals = services.visibility.videos(viewer, &ids)?;
    arrivals.retain(|video| video.manifest.is_some());
    let groups = services.browsing.latest_by_group(viewer, &arrivals).await?;
    let length = (GROUP_VIDEOS / LINE / groups.len().max(1)).max(1) * LINE;
    let mut rows = Vec::new();
    for GroupVideos { group, ids, mirrored } in &groups {
        let mut videos = Vec::new();
        for id in ids {
            let video = match arrivals.iter().position(|video| video.id == *id) {
                _ if videos.len() == length => break,
                Some(at) => Some(arrivals.swap_remove(at)),
                None => services.visibility.video(viewer, id)?,
            };
            if let Some(video) = video.filter(|video| video.manifest.is_some())
                && services.videos.deleted(id)?.is_none()
                && services.cards.is_featured(&video)
                && shown.insert(id.to_string())
            {
                videos.push(card(&services.cards, &video));
            }
        }
        let (title, audience) = match group.group.public {
            _ if group.id == services.groups.local() => {
                let household = String::from(household_label(&services.groups));
                (household.clone(), Some(household))
            }
            true if group.id == services.feeds.home() => (tr("home-own-public").into(), None),
            true => (group.name.clone(), None),
            false => (group.name.clone(), Some(tr("audience-group").to_string())),
        };
        card_rows::label_against(viewer, audience.as_deref(), &mut videos);
        let (id, title) = match mirrored {
            Some(true) => (format!("mirror-{}", group.id), tr("home-mirrored").with("name", title).into()),
            _ => (format!("group-{}", group.id), title),
        };
        let all = SearchQuery {
            group: Some(group.id.to_string()),
            mirrored: *mirrored,
            sort: Sort::Added,
            ..SearchQuery::default()
        };
        rows.push(HomeRow { id, title, more: all.href(), videos });
    }
    rows.retain(|row| !row.videos.is_empty());
    Ok(rows)
}

/// The videos that their site has deleted.
async fn rescued(services: &HomeRows, viewer: Viewer) -> Result<Vec<Card>, ApiError> {
    let query =
        horahora_search::Query { gone: true, only_total: true, sees: viewer.sees(), ..Default::default() };
    let found = services.search.find(query, Page { skip: 0, limit: 2 * LINE }).await?;
    let videos = services.videos.found_rows(viewer, &found)?;
    let featured = videos.iter().filter(|video| services.cards.is_featured(video));
    Ok(featured.map(|video| card(&services.cards, video)).filter(|card| card.rescued).take(LINE).collect())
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
    if !viewer.is(Rank::Admin) {
        let lead = count(kept, "videos");
        let rest = tr("home-viewer").into();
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
