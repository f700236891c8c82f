//! Chooses the time of a new entry. Among entries about one subject the latest counts, by the signed times alone, so that all
//! nodes agree. An entry must therefore be later than those that it replaces, even if their writers' clocks were ahead.

use horahora_protocol::{Timestamp, entry::Body, group::GroupId};
use horahora_storage::db::{Batch, StoreError};
use horahora_system::clock;

use crate::{
    catalogue::{Catalogue, site_states, tags},
    group_viewers, subscriptions,
};

pub(super) fn of_new_entry(
    catalogue: &Catalogue,
    groups: &[GroupId],
    body: &Body,
) -> Result<Timestamp, StoreError> {
    let mut at = clock::now();
    for group in groups {
        at = latest_replaced(catalogue, group, body)?.map_or(at, |latest| at.max(latest.plus_ms(1)));
    }
    Ok(at)
}

fn latest_replaced(
    catalogue: &Catalogue,
    group: &GroupId,
    body: &Body,
) -> Result<Option<Timestamp>, StoreError> {
    let store = &catalogue.store;
    let source = match body {
        Body::Request(request) => subscriptions::source_of_link(&request.url),
        Body::RequestChange(change) => {
            subscriptions::source_of(store, &Batch::default(), group, &change.request)?
        }
        Body::Verdict(verdict) => return catalogue.approvals.latest_time(group, verdict),
        Body::Origin(origin) => {
            let states = site_states::of(store, &origin.video)?;
            return Ok(states.last().map(|state| state.at));
        }
        Body::Tags(body) => return tags::latest_time(store, &body.videos),
        Body::Viewers(_) => return Ok(Some(group_viewers::of(store, group)?.at)),
        _ => None,
    };
    let Some((view, source)) = catalogue.groups.get(group).zip(source) else { return Ok(None) };
    subscriptions::latest_time(store, &view, &source)
}
