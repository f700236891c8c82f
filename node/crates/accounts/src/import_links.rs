//! Imports the share links and suggested links of an account from another node.

use std::collections::BTreeMap;

use horahora_protocol::{Timestamp, VideoId};
use horahora_storage::db::StoreError;
use horahora_system::{clock, source_url::check_link};
use serde::Deserialize;

use super::{
    Accounts, MAX_SHARE_LINKS, Rank, ShareTarget, SuggestionState, UserRow, suggested_links::MAX_STORED,
};

#[derive(Deserialize)]
pub(super) struct ShareLink {
    video: Option<VideoId>,
    list: Option<String>,
    expires_at: Timestamp,
}

#[derive(Deserialize)]
pub(super) struct SuggestedLink {
    url: String,
    #[serde(default)]
    note: String,
    state: String,
    reason: Option<String>,
}

/// Creates the links with new secrets, because their address changes anyway. `lists` has the new ID for each old one.
pub(super) fn share_links(
    accounts: &Accounts,
    user: &UserRow,
    links: Vec<ShareLink>,
    lists: &BTreeMap<String, String>,
) -> Result<(), StoreError> {
    // An account can arrive as a viewer. Its links work once it has the role for them.
    let role = user.rank.max(Rank::Trusted);
    for link in links.into_iter().take(MAX_SHARE_LINKS).filter(|link| link.expires_at > clock::now()) {
        let list = link.list.and_then(|old| lists.get(&old).cloned()).map(ShareTarget::List);
        if let Some(target) = link.video.map(ShareTarget::Video).or(list) {
            accounts.share_links.create(Some(user.id), role, target, link.expires_at)?;
        }
    }
    Ok(())
}

pub(super) fn suggested_links(
    accounts: &Accounts,
    user: &UserRow,
    links: &[SuggestedLink],
) -> Result<(), StoreError> {
    for link in links.iter().take(MAX_STORED) {
        let Ok(url) = check_link(&link.url) else { continue };
        let state = match link.state.as_str() {
            "waiting" => SuggestionState::Waiting,
            "approved" => SuggestionState::Approved(None),
            _ => SuggestionState::declined(link.reason.as_deref().unwrap_or_default()),
        };
        accounts.suggested_links.add(&user.id, url.as_str(), &link.note, state)?;
    }
    Ok(())
}
