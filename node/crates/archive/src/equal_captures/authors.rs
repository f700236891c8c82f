//! Captures of the same files by several members. Each author can take its capture back, and only that one has its title and
//! subtitles, so a holder stores one of each. In a public group, that concerns only files without a site, and continuations.

use std::collections::BTreeMap;

use horahora_ledger::{
    budgets::room_for_revisions,
    catalogue::{Catalogue, StoredCapture, Version},
    group_mirrors::mirror_of,
};
use horahora_protocol::{Cid, NodeId, group::GroupId};
use horahora_storage::{db::StoreError, tables::VideoRow};

/// The further captures that a node with a copy of a version can fetch now, each as a version of its own. The copy is complete
/// without them.
pub fn further_captures(
    catalogue: &Catalogue,
    version: &Version,
    is_connected: impl Fn(&NodeId) -> bool,
) -> Result<Vec<Version>, StoreError> {
    let mut found = Vec::new();
    let groups = catalogue.groups();
    let me = catalogue.me();
    let is_author = version.captures.iter().any(|capture| capture.author == me);
    for group in version.groups.iter().filter(|_| version.captures.len() > 1) {
        let captures = revocable_in(catalogue, version, group)?;
        let (complete, missing): (Vec<_>, Vec<_>) =
            captures.into_iter().partition(|one| is_complete(catalogue, one));
        let mut covered: Vec<_> = complete.iter().map(|one| one.author).collect();
        for capture in missing.into_iter().filter(|_| !complete.is_empty()) {
            let mut part = version.clone();
            (part.captures, part.groups) = (vec![capture], vec![*group]);
            // Reports do not name revisions, so only its author surely has a new one.
            let is_revision = capture.author != me && catalogue.holdings.is_stored(&part)?;
            let is_source = |node: &NodeId| {
                is_connected(node) && groups.counts(group, node) && (!is_revision || *node == capture.author)
            };
            // A restored node gets all of its own captures back, because a new import may lack their subtitles.
            if (capture.author == me || !covered.contains(&capture.author))
                && catalogue.reported_holders(&part).iter().any(is_source)
                && (is_author || capture.bytes <= room_for_revisions(catalogue, &part.groups, 0))
            {
                covered.push(capture.author);
                found.push(part);
            }
        }
    }
    Ok(found)
}

/// The captures of each author that this node stores completely, each as a version of its own. Empty if one member has added it.
pub fn stored_by_author(catalogue: &Catalogue, version: &Version) -> Result<Vec<Version>, StoreError> {
    let mut by_author = BTreeMap::<NodeId, Vec<StoredCapture>>::new();
    for group in version.groups.iter().filter(|_| version.captures.len() > 1) {
        for capture in revocable_in(catalogue, version, group)? {
            if mirror_of(&catalogue.store, &capture.id, &capture.author)?.is_none() {
                by_author.entry(capture.author).or_default().push(capture);
            }
        }
    }
    let has_several = by_author.len() > 1;
    let stored = by_author
        .into_values()
        .filter(|all| has_several && all.iter().any(|one| is_complete(catalogue, one)));
    let part = |captures| {
        let mut part = version.clone();
        part.captures = captures;
        part
    };
    Ok(stored.map(part).collect())
}

/// The captures of a version in a group of this node, if their authors can take them back or one continues another.
fn revocable_in(
    catalogue: &Catalogue,
    version: &Version,
    group: &GroupId,
) -> Result<Vec<StoredCapture>, StoreError> {
    let mut captures = Vec::new();
    let Some(view) = catalogue.groups().get(group).filter(|view| catalogue.groups().takes_part(view)) else {
        return Ok(captures);
    };
    let mut needs_each = !view.group.public;
    for capture in &version.captures {
        if let Some(row) = catalogue.captures.row(&capture.id)?.filter(|row| row.groups.contains(group)) {
            needs_each = needs_each
                || row.video.site() == "upload"
                || catalogue.captures.last_summary(&capture.id, &row)?.continues.is_some();
            captures.push(*capture);
        }
    }
    Ok(if needs_each { captures } else { Vec::new() })
}

/// The complete capture of this node that has the files of one that a restore did not bring back.
pub fn own_successor(
    catalogue: &Catalogue,
    video: &VideoRow,
    capture: &Cid,
) -> Result<Option<Cid>, StoreError> {
    let version = catalogue.captures.all_versions(video)?.into_iter().find(|version| version.has(capture));
    let mut complete = Vec::new();
    for one in version.iter().flat_map(|version| &version.captures) {
        let is_own = one.author == catalogue.me() && !catalogue.captures.is_mirrored_here(&one.id)?;
        complete.extend((is_own && is_complete(catalogue, one)).then_some(one.id));
    }
    let is_left_out = !complete.contains(capture) && !catalogue.damage.is_open(capture)?;
    Ok(complete.first().copied().filter(|_| is_left_out))
}

fn is_complete(catalogue: &Catalogue, capture: &StoredCapture) -> bool {
    catalogue.holdings.get(&capture.manifest).is_ok_and(|row| row.is_whole())
}
