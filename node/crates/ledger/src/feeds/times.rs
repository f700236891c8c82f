//! Chooses the time of a new entry. Among entries about one subject the latest counts, by the signed times alone, so that all
//! nodes agree. An entry must therefore be later than those that it replaces, even if their writers' clocks were ahead.

use horahora_protocol::{
    Timestamp, entry::Body, filter::RequestFilter, group::GroupId, request::RequestChange,
};
use horahora_storage::db::{Batch, StoreError};
use horahora_system::clock;

use crate::{
    apply::publications,
    catalogue::{Catalogue, site_states, tags},
    curation, group_viewers, subscriptions,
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
        Body::RequestChange(RequestChange { request, .. })
        | Body::RequestFilter(RequestFilter { request, .. }) => {
            subscriptions::source_of(store, &Batch::default(), group, request)?
        }
        Body::Capture(body) => return publications::latest_time(catalogue, &body.capture),
        Body::Verdict(_) | Body::Block(_) => return catalogue.approvals.latest_time(group, body),
        Body::AcceptedLoss(_) => return catalogue.approvals.appointed_at(group, &catalogue.me()),
        Body::Origin(origin) => {
            let states = site_states::of(store, &origin.video)?;
            return Ok(states.last().map(|state| state.at));
        }
        Body::Tags(body) => return tags::latest_time(store, &body.videos),
        Body::Curation(body) => return curation::rows::latest_time(catalogue, group, body),
        Body::Viewers(_) => return Ok(Some(group_viewers::of(store, group)?.at)),
        _ => None,
    };
    let Some((view, source)) = catalogue.groups.get(group).zip(source) else { return Ok(None) };
    subscriptions::latest_time(store, &view, &source)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        feeds::{
            membership,
            remote::tests::{capture, feeds},
        },
        permits::Permit,
    };

    #[tokio::test]
    async fn a_revision_is_dated_after_those_in_other_groups_although_the_clock_was_ahead() {
        let dir = tempfile::tempdir().unwrap();
        let feeds = feeds(dir.path()).await;
        let local = membership::local_group(&feeds).await.unwrap();
        let other = membership::create(&feeds, "Friends", true, 0).await.unwrap();
        let ahead = clock::now().plus_ms(clock::DAY_MS);
        let first = Permit::new(&feeds.catalogue, &[local], Body::Capture(capture("first"))).unwrap();
        feeds.write(first, Some(ahead), |_, _| ()).await.unwrap();

        let second = Body::Capture(capture("second"));
        assert_eq!(of_new_entry(&feeds.catalogue, &[other], &second).unwrap(), ahead.plus_ms(1));
    }
}
