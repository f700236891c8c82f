//! Follows the public groups that the groups of this node mirror.

use std::sync::Arc;

use horahora_ledger::{
    changed_videos::Scope,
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

use super::{Parts, blocking, each_copy, mirrors_of};
use crate::jobs::Deps;

pub(super) async fn follow(
    parts: &Arc<Parts>,
    scope: &Scope,
    writable: &[GroupId],
) -> Result<(), StoreError> {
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
        if !matches!(scope, Scope::All) || mirrors.iter().any(|mirror| mirror.start.source == source) {
            continue;
        }
        // The take-backs of videos that stay arrive in the feeds of their source.
        let mut is_needed =
            catalogue.groups().role(&source).is_some() || catalogue.volunteering.get(&source).is_some();
        for group in writable {
            let decisions = group_mirrors::decisions(catalogue, group, Topic::Mirror, &source)?;
            is_needed |= decisions.iter().any(|decision| decision.choice == Choice::Keep);
        }
        if !is_needed {
            // Pinned and requested copies outlast the end, so the source is forgotten only after the last one.
            if blocking(parts, move |parts| has_copies(parts, &source)).await? {
                continue;
            }
            drop_group(feeds, &source).await?;
            events.emit(Event::Videos);
        }
        store.remove(&FOLLOWED, &key)?;
    }
    Ok(())
}

fn has_copies(parts: &Parts, source: &GroupId) -> Result<bool, StoreError> {
    let groups = parts.deps.catalogue.groups();
    let mut has_one = false;
    each_copy(&parts.deps.catalogue, &Scope::All, |copy, row| {
        has_one |= copy.adoption.terms.is_some_and(|terms| terms.source == *source)
            && row.groups.iter().any(|group| groups.role(group).is_some());
        Ok(())
    })?;
    Ok(has_one)
}
