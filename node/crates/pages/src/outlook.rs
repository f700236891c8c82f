//! A text that estimates the disk space and time for a number of extra copies.

use horahora_ledger::groups::View;
use horahora_system::disk::size;
use horahora_user_actions::services::names::Names;
use horahora_web::tr;
use horahora_web_services::{
    error::ApiError,
    format::{count, time},
    services::memberships::Memberships,
};

/// Assumed speed of a home connection in bytes per second, for the estimated time.
const PACE: u64 = 10_000_000;

/// The estimate for an admin of a group, one sentence per line.
pub(super) async fn outlook_words(
    memberships: &Memberships,
    names: &Names,
    view: &View,
    copies: u32,
) -> Result<Vec<String>, ApiError> {
    let outlook = memberships.outlook(view, copies, true).await?;
    let mut message = vec![tr("outlook-lead").with("n", copies.saturating_add(1)).to_string()];
    for part in &outlook.fetched {
        let text = tr("outlook-fetches").with("node", names.node(&part.node));
        let text = text.with("videos", count(part.videos, "videos")).with("size", size(part.bytes));
        message.push(text.with("time", time(part.bytes / PACE)).into());
    }
    if outlook.fetched.is_empty() && outlook.lacking == 0 {
        message.push(tr("outlook-nothing").into());
    }
    if outlook.lacking > 0 {
        message.push(tr("outlook-lacking").with("n", outlook.lacking).into());
    }
    if outlook.spare > 0 {
        let text = tr("outlook-spare").with("n", outlook.spare).with("size", size(outlook.spare_bytes));
        message.push(text.into());
    }
    Ok(message)
}
