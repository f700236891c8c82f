//! Follows the public groups that the groups of this node mirror.

use horahora_ledger::{
    events::Event,
    feeds::drop_group,
    group_mirrors::{
        self,
        rows::{self, FOLLOWED, FOLLOWED_PREFIX, Topic},
        rules::Choice,
    },
};
use horahora_net::follow_group;
use horahora_protocol::{follow_link::FollowLink, group::GroupId};
use horahora_storage::db::StoreError;

use super::{Parts, mirrors_of};
use crate::jobs::Deps;

pub(super) async fn follow(parts: &Parts, writable: &[GroupId]) -> Result<(), StoreError> {
    let Deps { catalogue, store, feeds, events, .. } = &parts.deps;
    let mirrors = mirrors_of(catalogue, writable)?;
    for start in mirrors.iter().map(|mirror| &mirror.start) {
        let link = start.link.as_ref().and_then(|code| code.parse::<FollowLink>().ok());
        let is_new = |link: &FollowLink| {
            link.group() == start.source && catalogue.groups().get(&start.source).is_none()
        };
        if let Some(link) = link.filter(is_new)
            && follow_group(&parts.sync, &link).await?
        {
            store.put(&FOLLOWED, &rows::followed_key(&start.source), &start.source)?;
            events.emit(Event::Nodes);
        }
    }
    for (key, source) in store.scan(&FOLLOWED, FOLLOWED_PREFIX, None, usize::MAX)? {
        if mirrors.iter().any(|mirror| mirror.start.source == source) {
            continue;
        }
        // The comments on videos that stay are in the feeds of their source.
        let mut is_needed =
            catalogue.groups().role(&source).is_some() || catalogue.volunteering.get(&source).is_some();
        for group in writable {
            let decisions = group_mirrors::decisions(catalogue, group, Topic::Mirror, &source)?;
            is_needed |= decisions.iter().any(|decision| decision.choice == Choice::Keep);
        }
        if !is_needed {
            drop_group(feeds, &source).await?;
            events.emit(Event::Videos);
        }
        store.remove(&FOLLOWED, &key)?;
    }
    Ok(())
}
