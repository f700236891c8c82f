//! Several captures of the same files. Members count a copy only under a capture of their group, so a node that has the
//! files also completes such a capture. Its other captures stay unknown to them.

use horahora_ledger::catalogue::{Catalogue, Version};
use horahora_net::private_data::has_earlier_private_copy;
use horahora_protocol::Cid;
use horahora_storage::{
    db::StoreError,
    tables::{CaptureRow, VideoRow},
};

pub mod authors;

/// For each group of this node in which its complete copy of a version does not count, the version with only the captures of
/// that group. A [`concealed`] part is left out until this node has a reason to copy it.
pub fn unreported(catalogue: &Catalogue, version: &Version) -> Result<Vec<Version>, StoreError> {
    let parts = uncounted_parts(catalogue, version)?;
    let Some(part) = parts.first() else { return Ok(parts) };
    let Some(row) = catalogue.captures.row(&part.id())? else { return Ok(parts) };
    let Some(video) = catalogue.video(&row.video)? else { return Ok(parts) };
    if catalogue.is_kept(&video.id)? {
        return Ok(parts);
    }
    let concealed = concealed(catalogue, &video, version)?;
    Ok(parts.into_iter().filter(|part| !concealed.contains(part)).collect())
}

/// The parts of a version whose files only a private video has here. They are placed like missing copies, because a copy that
/// this node was not chosen for would reveal that video.
pub fn concealed(
    catalogue: &Catalogue,
    video: &VideoRow,
    version: &Version,
) -> Result<Vec<Version>, StoreError> {
    let mut found = Vec::new();
    for part in uncounted_parts(catalogue, version)? {
        let mut is_concealed = true;
        for capture in &part.captures {
            is_concealed &=
                capture.author != catalogue.me() && has_earlier_private_copy(catalogue, video, &capture.id)?;
        }
        found.extend(is_concealed.then_some(part));
    }
    Ok(found)
}

fn uncounted_parts(catalogue: &Catalogue, version: &Version) -> Result<Vec<Version>, StoreError> {
    let mut found = Vec::new();
    if version.captures.len() < 2 {
        return Ok(found);
    }
    let mut counted = Vec::new();
    for capture in &version.captures {
        if catalogue.holdings.get(&capture.manifest)?.is_whole() {
            counted.extend(catalogue.captures.groups_of(&capture.id)?);
        }
    }
    let groups = catalogue.groups();
    for group in version.groups.iter().filter(|group| !counted.is_empty() && !counted.contains(group)) {
        if !groups.get(group).is_some_and(|view| groups.takes_part(&view)) {
            continue;
        }
        let mut part = version.clone();
        part.groups = vec![*group];
        part.captures
            .retain(|capture| catalogue.captures.groups_of(&capture.id).is_ok_and(|all| all.contains(group)));
        // Only a holder can send the manifest.
        if catalogue.reported_holders(&part).iter().any(|node| groups.counts(group, node)) {
            found.push(part);
        }
    }
    Ok(found)
}

/// Whether a capture was made from a file of this node that has a newer version. Its data is neither expected nor repaired.
pub fn is_outdated(catalogue: &Catalogue, capture: &CaptureRow) -> Result<bool, StoreError> {
    let Some(last) = capture.revisions.last().filter(|_| capture.by.is_none()) else { return Ok(false) };
    let made = catalogue.captures.manifest(last)?;
    made.map_or(Ok(false), |made| catalogue.captures.file_versions().is_outdated(&made.video, &made.capture))
}

/// Whether a capture of this node is incomplete, and a new one of the same files has taken its place, as after a restore.
pub fn is_replaced(catalogue: &Catalogue, capture: &CaptureRow) -> Result<bool, StoreError> {
    let is_complete = |manifest: &Cid| catalogue.holdings.get(manifest).is_ok_and(|row| row.is_whole());
    let Some(last) = capture.revisions.last().filter(|last| capture.by.is_none() && !is_complete(last))
    else {
        return Ok(false);
    };
    let Some(video) = catalogue.video(&capture.video)? else { return Ok(false) };
    Ok(catalogue.captures.versions(&video)?.iter().any(|Version { captures, .. }| {
        captures.iter().any(|one| one.manifest == *last)
            && captures.iter().any(|one| one.author == catalogue.me() && is_complete(&one.manifest))
    }))
}
