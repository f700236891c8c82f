//! Gives the new parts of a video the privacy of its known parts.

use std::collections::{BTreeMap, BTreeSet};

use horahora_ledger::{catalogue::Transaction, feeds::membership, sole_viewers};
use horahora_protocol::{NodeId, VideoId, group::GroupId};
use horahora_sources::{
    Item,
    anthology::{PartId, parts_of},
};
use horahora_storage::{db::StoreError, tables::Failure};

use crate::{
    audience::Protection,
    jobs::{Deps, local_io},
};

/// The strictest choices that users made for the parts of one video.
#[derive(Debug, Default)]
pub(in crate::jobs) struct PartPrivacy {
    is_private: bool,
    is_withdrawn: bool,
    /// Set if a part has the audience "Only me".
    owners: Option<Vec<NodeId>>,
}

impl PartPrivacy {
    pub(in crate::jobs) fn of(deps: &Deps, bvid: &str, group: &GroupId) -> Result<Self, StoreError> {
        let mut privacy = Self::default();
        for part in parts_of(&deps.store, bvid)? {
            privacy.is_private |= deps.audience.records().protection(&part.id)? >= Protection::MarkedPrivate;
            privacy.is_withdrawn |= deps.audience.withdrawn(group).has_video(&part.id)?;
            if let Some(owners) = sole_viewers::of(&deps.store, &part.id)? {
                privacy.owners.get_or_insert_with(|| owners.clone()).retain(|user| owners.contains(user));
            }
        }
        Ok(privacy)
    }

    /// Whether new parts stay out of the group.
    pub(in crate::jobs) fn stays_local(&self) -> bool {
        self.is_private || self.is_withdrawn
    }
}

/// Protects the new parts among `items` before they are stored, so that they are never visible. Returns the protected ones.
pub(super) async fn protect(
    deps: &Deps,
    items: &[Item],
    group: &GroupId,
) -> Result<BTreeSet<VideoId>, Failure> {
    let mut new = BTreeMap::<String, Vec<VideoId>>::new();
    for item in items {
        if let Some(part) = PartId::of(&item.id)
            && deps.catalogue.video(&item.id)?.is_none()
        {
            new.entry(part.bvid).or_default().push(item.id.clone());
        }
    }
    let mut protected = BTreeSet::new();
    for (bvid, parts) in new {
        let privacy = PartPrivacy::of(deps, &bvid, group)?;
        if !privacy.stays_local() {
            continue;
        }
        let local = membership::local_group(&deps.feeds).await.map_err(local_io)?;
        if privacy.owners.is_some() {
            sole_viewers::set(&deps.feeds, &parts, privacy.owners).await.map_err(local_io)?;
        }
        let mut tx = Transaction::begin(&deps.store);
        for part in &parts {
            if privacy.is_private {
                deps.audience.records().mark_private(part, &mut tx)?;
            }
            if *group != local {
                deps.audience.withdrawn(group).set_video(part, true, &mut tx);
            }
        }
        tx.commit()?;
        protected.extend(parts);
    }
    Ok(protected)
}
