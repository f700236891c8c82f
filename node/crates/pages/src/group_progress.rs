//! The page of a public group, which is also the visitors' home page: its lists, videos and tags, and how to help.

use axum::{extract::Path, http::HeaderMap};
use horahora_accounts::Accounts;
use horahora_archive::safety::Safety;
use horahora_http_server::https::Https;
use horahora_ledger::{feeds::MembershipError, groups::Groups};
use horahora_protocol::follow_link::FollowLink;
use horahora_user_actions::services::visibility::{Viewer, VisibleVideo};
use horahora_web::{ArchiveMark, ArchivesPage, Card, GroupProgressPage, ProgressRow, tr};
use horahora_web_services::{
    Service,
    auth::client::public_base,
    error::ApiError,
    services::{
        archive_highlights::ArchiveHighlights,
        archiving::Archiving,
        follow_links::FollowLinks,
        memberships::Memberships,
        public_archives::{PublicArchive, PublicArchives},
        public_wanted::PublicWanted,
        subscriptions::Subscriptions,
    },
    state::frame::{Frames, page_frame},
};

use crate::{
    Cards, PageResult, card, card_rows, collections::list_card, extract::Visit, follow_links::amount, show,
};

/// Maximum number of subscriptions on the page.
const MAX_ROWS: usize = 50;

horahora_web_services::services! {
    /// Fills the page of a public group.
    pub(crate) struct PublicProgress {
        accounts: Service<Accounts>,
        archiving: Service<Archiving>,
        follow_links: Service<FollowLinks>,
        groups: Service<Groups>,
        highlights: Service<ArchiveHighlights>,
        https: Service<Https>,
        memberships: Service<Memberships>,
        public_archives: Service<PublicArchives>,
        public_wanted: Service<PublicWanted>,
        safety: Service<Safety>,
        subscriptions: Service<Subscriptions>,
        cards: Cards,
        frames: Frames,
    }
}

/// `GET /groups/{group}/progress`
pub(crate) async fn page(
    services: PublicProgress,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
) -> PageResult {
    let view = services.memberships.group(&group)?;
    let archive = services.public_archives.of_group(&view.id)?.ok_or(MembershipError::UnknownGroup)?;
    let code = services.follow_links.for_visitors(&archive)?;
    let mut page = archive_page(&services, &headers, &archive, code.as_deref()).await?;
    add_progress(&services, &archive, &mut page).await?;
    show(horahora_web::group_progress(&page))
}

/// The same page for a follow link. Its route needs no login, so the content is only for those who may watch.
pub(super) async fn for_link(services: &PublicProgress, visit: &Visit, link: &FollowLink) -> PageResult {
    let may_watch = visit.viewer.has_login() || services.accounts.access_policy()?.visitors;
    let archive = if may_watch { services.public_archives.of_group(&link.group())? } else { None };
    let code = link.to_string();
    let Some(archive) = archive else {
        let page = empty_page(services, &visit.headers, link.name(), Some(&code));
        return show(horahora_web::group_progress(&page));
    };
    let mut page = archive_page(services, &visit.headers, &archive, Some(&code)).await?;
    add_progress(services, &archive, &mut page).await?;
    show(horahora_web::group_progress(&page))
}

/// The home page of visitors. `None` if this node has no public archive.
pub(super) async fn home(services: &PublicProgress, headers: &HeaderMap) -> Result<Option<String>, ApiError> {
    let archives = services.public_archives.all()?;
    if let [archive] = archives.as_slice() {
        let code = services.follow_links.for_visitors(archive)?;
        let mut page = archive_page(services, headers, archive, code.as_deref()).await?;
        page.is_home = true;
        // Counting the progress takes too long for the most frequent request.
        page.progress = has_progress(services, archive).then(|| format!("{}#progress", archive.path()));
        return Ok(Some(horahora_web::group_progress(&page)));
    }
    if archives.is_empty() {
        return Ok(None);
    }
    let archives = archives.into_iter().map(mark).collect();
    Ok(Some(horahora_web::archives(&ArchivesPage { frame: page_frame(&services.frames, headers), archives })))
}

pub(super) fn mark(archive: PublicArchive) -> ArchiveMark {
    ArchiveMark {
        href: archive.path(),
        name: archive.name,
        description: archive.description,
        contact: archive.contact,
    }
}

/// `code` is that of the follow link.
fn empty_page(
    services: &PublicProgress,
    headers: &HeaderMap,
    name: &str,
    code: Option<&str>,
) -> GroupProgressPage {
    let base = public_base(&services.https, headers);
    GroupProgressPage {
        frame: page_frame(&services.frames, headers),
        archive: ArchiveMark { name: name.to_owned(), ..ArchiveMark::default() },
        link: code.map(|code| format!("{base}/groups/follow?link={code}")),
        base,
        ..GroupProgressPage::default()
    }
}

/// The page with the content that a visitor sees, whoever opens it.
async fn archive_page(
    services: &PublicProgress,
    headers: &HeaderMap,
    archive: &PublicArchive,
    code: Option<&str>,
) -> Result<GroupProgressPage, ApiError> {
    let group = archive.group;
    let highlights = services.highlights.of(group, archive.lists_group).await?;
    let missing = services.public_wanted.count(Viewer::VISITOR, &group).await?;
    let members = services
        .groups
        .get(&group)
        .map_or(0, |view| view.group.members.keys().filter(|node| view.group.counts(node)).count());
    let bytes = services.safety.quick_summary()?.groups.get(&group).map_or(0, |totals| totals.bytes);
    let summary = tr("group-progress-summary").with("videos", amount(highlights.videos, bytes));
    let mut page = GroupProgressPage {
        id: group.to_string(),
        archive: mark(archive.clone()),
        summary: Some(summary.with("n", members).into()),
        lists: highlights.lists.into_iter().map(|list| list_card(Viewer::VISITOR, list)).collect(),
        rescued: cards(&services.cards, &highlights.rescued),
        tags: highlights.tags,
        popular: cards(&services.cards, &highlights.popular),
        newest: cards(&services.cards, &highlights.newest),
        missing,
        ..empty_page(services, headers, &archive.name, code)
    };
    page.rescued.retain(|card| card.rescued);
    page.popular.retain(|card| card.views.is_some());
    if !page.frame.known {
        page.frame.archive_name = Some(archive.name.clone());
    }
    Ok(page)
}

fn cards(services: &Cards, videos: &[VisibleVideo]) -> Vec<Card> {
    let mut cards: Vec<_> = videos.iter().map(|video| card(services, video)).collect();
    card_rows::label(Viewer::VISITOR, &mut cards);
    cards
}

/// Only members have the progress of a group's subscriptions.
fn has_progress(services: &PublicProgress, archive: &PublicArchive) -> bool {
    services.groups.get(&archive.group).is_some_and(|view| services.groups.takes_part(&view))
}

async fn add_progress(
    services: &PublicProgress,
    archive: &PublicArchive,
    page: &mut GroupProgressPage,
) -> Result<(), ApiError> {
    if !has_progress(services, archive) {
        return Ok(());
    }
    services.archiving.counter.totals().await;
    let all = services.subscriptions.of_group(&archive.group)?;
    for (name, request) in all.iter().take(MAX_ROWS) {
        let Some(counted) = services.subscriptions.completeness(Some(request)).await? else { continue };
        let archived = counted.archived as f64 / (counted.on_site + counted.gone).max(1) as f64;
        page.rows.push(ProgressRow { name: name.clone(), archived, numbers: counted.text() });
    }
    page.more = all.len().saturating_sub(MAX_ROWS);
    Ok(())
}
