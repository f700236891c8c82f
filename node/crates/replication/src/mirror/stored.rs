//! Lists the videos of which this node has data.

use std::collections::BTreeMap;

use horahora_ledger::{catalogue::Catalogue, group_mirrors};
use horahora_protocol::{Cid, VideoId};
use horahora_storage::{db::StoreError, tables::HOLDINGS};

use super::{Mirror, PAGE};

/// The data of one video on this node.
#[derive(Debug, Clone, Copy)]
pub(super) struct Stored {
    /// One of its manifests.
    pub(super) manifest: Cid,
    /// Space on the disk.
    pub(super) bytes: u64,
    /// Whether one of its captures is complete.
    pub(super) is_complete: bool,
}

pub(super) fn stored_videos(catalogue: &Catalogue) -> Result<BTreeMap<VideoId, Stored>, StoreError> {
    let mut videos = BTreeMap::new();
    for page in catalogue.store.pages(&HOLDINGS, b"", PAGE) {
        for (key, holding) in page? {
            let Some(manifest) = Cid::from_bytes(&key).ok().filter(|_| holding.blobs > 0) else { continue };
            let Some(made) = catalogue.captures.manifest(&manifest)? else { continue };
            let stored =
                videos.entry(made.video).or_insert(Stored { manifest, bytes: 0, is_complete: false });
            // Captures of the same files share their space.
            stored.bytes = stored.bytes.max(holding.disk_bytes());
            stored.is_complete |= holding.is_whole();
        }
    }
    Ok(videos)
}

/// Measures how much of each mirroring group's space is taken by its own videos.
pub(super) fn count_unmirrored(mirror: &Mirror) -> Result<(), StoreError> {
    let (catalogue, mut unmirrored) = (&mirror.deps.catalogue, BTreeMap::new());
    for view in mirror.deps.groups.all().iter().filter(|view| mirror.deps.groups.takes_part(view)) {
        if group_mirrors::has_mirrored(&catalogue.store, &view.id)? {
            unmirrored.insert(view.id, catalogue.holdings.totals_in(&view.id).bytes);
        }
    }
    let videos = if unmirrored.is_empty() { BTreeMap::new() } else { stored_videos(catalogue)? };
    for (id, stored) in videos {
        let Some(video) = catalogue.video(&id)? else { continue };
        for (group, bytes) in &mut unmirrored {
            if group_mirrors::is_mirrored(catalogue, group, &video)? {
                *bytes = bytes.saturating_sub(stored.bytes);
            }
        }
    }
    catalogue.budgets.set_unmirrored(unmirrored);
    Ok(())
}
