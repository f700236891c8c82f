//! The page of a public group for visitors: its videos, the progress of its subscriptions, and how to help.

use axum::{extract::Path, http::HeaderMap};
use horahora_accounts::Accounts;
use horahora_archive::sharing::Sharing;
use horahora_http_server::https::Https;
use horahora_ledger::{feeds::MembershipError, groups::Groups};
use horahora_protocol::{follow_link::FollowLink, group::GroupId};
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use horahora_web::{GroupProgressPage, ProgressRow, tr};
use horahora_web_services::{
    Service,
    auth::client::public_base,
    error::ApiError,
    services::{
        archiving::Archiving, follow_links::FollowLinks, memberships::Memberships,
        subscriptions::Subscriptions,
    },
    state::frame::{Frames, page_frame},
};

use crate::{Cards, PageResult, card, extract::Visit, follow_links::amount, show};

/// Maximum number of subscriptions on the page.
const MAX_ROWS: usize = 50;

horahora_web_services::services! {
    /// Fills the page of a public group.
    pub(crate) struct PublicProgress {
        accounts: Service<Accounts>,
        archiving: Service<Archiving>,
        follow_links: Service<FollowLinks>,
        groups: Service<Groups>,
        https: Service<Https>,
        memberships: Service<Memberships>,
        sharing: Service<Sharing>,
        subscriptions: Service<Subscriptions>,
        visibility: Service<VisibilityRules>,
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
    // Only members have the subscriptions of a group.
    if !view.group.public || !services.groups.takes_part(&view) || services.sharing.public_pause().is_on() {
        return Err(MembershipError::UnknownGroup.into());
    }
    let link = services.follow_links.for_visitors(&view);
    let mut page = empty_page(&services, &headers, view.id, &view.name, link.as_ref());
    add_content(&services, view.id, &mut page).await?;
    show(horahora_web::group_progress(&page))
}

/// The same page for a follow link. Its route needs no login, so the content is only for those who may watch.
pub(super) async fn for_link(services: &PublicProgress, visit: &Visit, link: &FollowLink) -> PageResult {
    let mut page = empty_page(services, &visit.headers, link.group(), link.name(), Some(link));
    if visit.viewer.role.is_some() || services.accounts.access_policy()?.visitors {
        add_content(services, link.group(), &mut page).await?;
    }
    show(horahora_web::group_progress(&page))
}

fn empty_page(
    services: &PublicProgress,
    headers: &HeaderMap,
    group: GroupId,
    name: &str,
    link: Option<&FollowLink>,
) -> GroupProgressPage {
    let base = public_base(&services.https, headers);
    GroupProgressPage {
        frame: page_frame(&services.frames, headers),
        id: group.to_string(),
        name: name.to_owned(),
        link: link.map(|link| format!("{base}/groups/follow?link={link}")),
        ..GroupProgressPage::default()
    }
}

/// Adds the content that a visitor sees, whoever opens the page. An unknown or private group has none.
async fn add_content(
    services: &PublicProgress,
    group: GroupId,
    page: &mut GroupProgressPage,
) -> Result<(), ApiError> {
    let Some(preview) = services.follow_links.own_preview(group).await? else { return Ok(()) };
    let summary = tr("group-progress-summary").with("videos", amount(preview.videos, preview.bytes));
    page.summary = Some(summary.with("n", preview.members).into());
    let videos = services.visibility.videos(Viewer::VISITOR, preview.newest.iter().map(|video| &video.id))?;
    page.videos = videos.iter().map(|video| card(&services.cards, video)).collect();
    if !services.groups.get(&group).is_some_and(|view| services.groups.takes_part(&view)) {
        return Ok(());
    }
    services.archiving.counter.totals().await;
    let all = services.subscriptions.of_group(&group)?;
    for (name, request) in all.iter().take(MAX_ROWS) {
        let Some(counted) = services.subscriptions.completeness(Some(request)).await? else { continue };
        let archived = counted.archived as f64 / (counted.on_site + counted.gone).max(1) as f64;
        page.rows.push(ProgressRow { name: name.clone(), archived, numbers: counted.text() });
    }
    page.more = all.len().saturating_sub(MAX_ROWS);
    Ok(())
}
