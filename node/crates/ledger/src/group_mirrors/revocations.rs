//! The way on which the decisions of a private source reach its mirror: only through a node that is a member of both groups.
//! Such a node confirms each revocation in the source.

use std::collections::BTreeSet;

use horahora_protocol::{Cid, Codec, NodeId, codec, group::GroupId};
use horahora_storage::db::StoreError;

use super::{
    decisions,
    rows::{self, ADOPTIONS, ADOPTIONS_PREFIX, MARKS, Mark, Topic},
    rules::{self, Choice},
    weigh,
};
use crate::{catalogue::Catalogue, groups::View};

/// Rows per database read.
const PAGE: usize = 1_000;

/// The end of a consent that the mirror has not confirmed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Revocation {
    pub mirror: GroupId,
    /// The member whose personal videos it concerns. `None` for all videos.
    pub author: Option<NodeId>,
    /// The ID with which a `revoke` entry in the source confirms it. Its codec tells it from captures.
    pub mark: Cid,
}

/// The unconfirmed revocations of a private group.
pub fn unconfirmed(catalogue: &Catalogue, source: &View) -> Result<Vec<Revocation>, StoreError> {
    let store = &catalogue.store;
    let consents = rows::decisions(store, &rows::topic_key(&source.id, Topic::Consent))?;
    let mut found = Vec::new();
    for mirror in consents.iter().map(|row| row.other).collect::<BTreeSet<_>>() {
        for author in source.group.members.keys().copied().map(Some).chain([None]) {
            let history = decisions(
                catalogue,
                &source.id,
                author.map_or(Topic::Consent, Topic::PersonalConsent),
                &mirror,
            )?;
            let last = history.iter().rfind(|one| one.is_entitled && one.choice == Choice::Allow);
            let Some(consent) = last.filter(|one| rules::end_after(&history, one.at).is_some()) else {
                continue;
            };
            let mark = Cid::of(Codec::Raw, &codec::encode(&(mirror, author, consent.at)));
            if store.scan(&MARKS, &rows::mark_prefix(Mark::Revoked, &source.id, &mark), None, 1)?.is_empty() {
                found.push(Revocation { mirror, author, mark });
            }
        }
    }
    Ok(found)
}

/// The members of a mirror without which no take-back of a private source would reach its copies.
pub fn last_connecting(catalogue: &Catalogue, mirror: &View) -> Result<BTreeSet<NodeId>, StoreError> {
    let groups = catalogue.groups();
    let all = rows::decisions(&catalogue.store, &rows::topic_key(&mirror.id, Topic::Mirror))?;
    let mut last = BTreeSet::new();
    for of_source in all.chunk_by(|one, other| one.other == other.other) {
        let source = of_source[0].other;
        let history = weigh(catalogue, &mirror.id, of_source);
        let starts =
            || of_source.iter().filter(|row| row.start.as_ref().is_some_and(|start| start.link.is_none()));
        if starts().all(|row| rules::end_after(&history, row.at) == Some(Choice::End)) {
            continue;
        }
        let mut nodes: BTreeSet<_> = mirror.group.members.keys().copied().collect();
        if groups.counts(&source, &catalogue.me()) {
            nodes.retain(|node| groups.counts(&source, node));
        } else {
            // Outside the source, only its start and its copies show who reads it.
            let mut readers = copiers(catalogue, &mirror.id, &source)?;
            readers.extend(starts().map(|row| row.written.node));
            nodes.retain(|node| readers.contains(node));
        }
        nodes.retain(|node| mirror.group.counts(node));
        last.extend(nodes.first().filter(|_| nodes.len() == 1));
    }
    Ok(last)
}

fn copiers(
    catalogue: &Catalogue,
    mirror: &GroupId,
    source: &GroupId,
) -> Result<BTreeSet<NodeId>, StoreError> {
    let mut nodes = BTreeSet::new();
    for page in catalogue.store.pages(&ADOPTIONS, ADOPTIONS_PREFIX, PAGE) {
        let copies = page?.into_iter().map(|(_, copy)| copy).filter(|copy| copy.group == *mirror);
        let of_source =
            copies.filter(|copy| copy.adoption.terms.is_some_and(|terms| terms.source == *source));
        nodes.extend(of_source.map(|copy| copy.author));
    }
    Ok(nodes)
}
