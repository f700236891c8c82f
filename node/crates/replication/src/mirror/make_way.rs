//! Gives up copies for groups when the node's own video reaches its storage limit. Only copies that other members have are
//! deleted, so the group can store a new one where there is space. The downloads of a group wait instead, because they would
//! trade its second copies for first ones.

use horahora_archive::deletion::{Cause, DeleteError};
use horahora_ledger::group_mirrors;
use horahora_protocol::VideoId;
use horahora_storage::{
    db::{StoreError, if_readable},
    tables::{MIRRORED, VideoRow},
};
use horahora_system::boxed;

use super::Mirror;

/// Maximum number of videos deleted at once. Each deletion has to read all manifests on this node.
const BATCH: usize = 100;

/// Deletes copies that this node keeps for groups, the oldest first, if a download needs their space. Does nothing if they are
/// not enough. Returns the number of bytes freed.
#[boxed]
pub async fn make_way(mirror: &Mirror) -> Result<u64, DeleteError> {
    let lacking = mirror.deps.share.needed_for_downloads();
    if lacking == 0 || !mirror.deps.jobs.download_room().has_own_work()? {
        return Ok(0);
    }
    let gate = &mirror.deps.gate;
    let possible = copies_for_groups(mirror)?
        .into_iter()
        .filter(|(video, _)| gate.may_clear(&video.id, Cause::Space(1)));
    let possible: Vec<_> = possible.collect();
    // Proofs read whole videos on two nodes, and this function runs every few seconds.
    if possible.iter().take(BATCH).map(|(_, size)| size).sum::<u64>() < lacking {
        return Ok(0);
    }
    let (mut going, mut bytes) = (Vec::new(), 0);
    for (video, size) in possible {
        if bytes >= lacking || going.len() >= BATCH {
            break;
        }
        if let Ok(clearance) = gate.clear(&video.id, Cause::Space(1)).await {
            bytes += size;
            going.push(clearance);
        }
    }
    if bytes < lacking {
        return Ok(0);
    }
    let videos = going.len();
    let freed = mirror.deps.jobs.deleter().delete_copies(going).await?;
    tracing::info!(videos, freed, "deleted copies for groups, because a download needs the space");
    Ok(freed)
}

/// Videos that this node stores only for its groups, with their sizes here, longest here first.
fn copies_for_groups(mirror: &Mirror) -> Result<Vec<(VideoRow, u64)>, StoreError> {
    let (busy, mut copies) = (mirror.deps.jobs.queue().worked_on()?, Vec::new());
    let mut placed = mirror.deps.store.scan(&MIRRORED, b"", None, usize::MAX)?;
    placed.sort_by_key(|(_, since)| *since);
    for (key, _) in placed {
        let id = std::str::from_utf8(&key).ok().and_then(|id| id.parse::<VideoId>().ok());
        let Some(id) = id.filter(|id| !busy.contains(id)) else { continue };
        let Some(video) = if_readable(mirror.deps.catalogue.video(&id))? else { continue };
        let Some(manifest) = video.manifest else { continue };
        let stored = mirror.deps.catalogue.holdings.get(&manifest)?;
        if stored.blobs > 0 && mirror.deps.catalogue.captures.own(&video)?.is_empty() {
            copies.push((video, stored.bytes));
        }
    }
    // Volunteered and mirrored copies give way first.
    let (catalogue, mut needed) = (&mirror.deps.catalogue, Vec::new());
    let mut spare = Vec::new();
    for (video, bytes) in copies {
        let mut is_needed = false;
        for group in catalogue.groups_of_video(&video)? {
            is_needed |= catalogue.groups().counts(&group, &mirror.deps.me)
                && !group_mirrors::is_mirrored(catalogue, &group, &video)?;
        }
        let list = if is_needed { &mut needed } else { &mut spare };
        list.push((video, bytes));
    }
    Ok([spare, needed].concat())
}
