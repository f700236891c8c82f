//! The page of a public group for visitors: the progress of its subscriptions, and how to help.

use axum::extract::Path;
use horahora_http::{auth::client::public_base, state::frame::page_frame};
use horahora_ledger::feeds::MembershipError;
use horahora_web::{GroupProgressPage, ProgressRow};

use crate::{PageResult, extract::Visit, show};

/// Maximum number of subscriptions on the page.
const MAX_ROWS: usize = 50;

/// `GET /groups/{group}/progress`
pub(crate) async fn page(Visit { state, headers, .. }: Visit, Path(group): Path<String>) -> PageResult {
    let view = state.memberships.group(&group)?;
    // Only members have the subscriptions of a group.
    if !view.group.public || !state.groups.takes_part(&view) || state.sharing.public_pause().is_on() {
        return Err(MembershipError::UnknownGroup.into());
    }
    state.archiving.counter.totals().await;
    let (all, mut rows) = (state.subscriptions.of_group(&view.id)?, Vec::new());
    for (name, request) in all.iter().take(MAX_ROWS) {
        let Some(counted) = state.subscriptions.completeness(Some(request)).await? else { continue };
        let archived = counted.archived as f64 / (counted.on_site + counted.gone).max(1) as f64;
        rows.push(ProgressRow { name: name.clone(), archived, numbers: counted.text() });
    }
    let base = public_base(&state.https, &headers);
    show(horahora_web::group_progress(&GroupProgressPage {
        frame: page_frame(&state, &headers),
        id: view.id.to_string(),
        name: view.name.clone(),
        rows,
        more: all.len().saturating_sub(MAX_ROWS),
        link: state.follow_links.for_visitors(&view).map(|link| format!("{base}/groups/follow?link={link}")),
    }))
}
