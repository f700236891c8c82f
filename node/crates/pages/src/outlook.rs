//! A text that estimates the disk space and time for a number of extra copies.

use horahora_http::{
    error::ApiError,
    format::{count, time},
    state::AppState,
};
use horahora_ledger::groups::View;
use horahora_system::disk::size;
use horahora_web::tr;

/// Assumed speed of a home connection in bytes per second, for the estimated time.
const PACE: u64 = 10_000_000;

/// The estimate for a group, one sentence per line.
pub(super) async fn outlook_words(
    state: &AppState,
    view: &View,
    copies: u32,
) -> Result<Vec<String>, ApiError> {
    let outlook = state.memberships.outlook(view, copies).await?;
    let mut said = vec![tr("outlook-lead").with("n", copies.saturating_add(1)).to_string()];
    for part in &outlook.fetched {
        let words = tr("outlook-fetches").with("node", state.names.node(&part.node));
        let words = words.with("videos", count(part.videos, "videos")).with("size", size(part.bytes));
        said.push(words.with("time", time(part.bytes / PACE)).into());
    }
    if outlook.fetched.is_empty() && outlook.lacking == 0 {
        said.push(tr("outlook-nothing").into());
    }
    if outlook.lacking > 0 {
        said.push(tr("outlook-lacking").with("n", outlook.lacking).into());
    }
    if outlook.spare > 0 {
        let words = tr("outlook-spare").with("n", outlook.spare).with("size", size(outlook.spare_bytes));
        said.push(words.into());
    }
    Ok(said)
}
