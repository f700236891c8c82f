//! Health checks of the stored data: damage, storage that other nodes share, and an unfinished restore.

use std::{collections::BTreeSet, path::Path};

use horahora_files::{folders, library::in_place};
use horahora_ledger::catalogue::Catalogue;
use horahora_protocol::NodeId;
use horahora_protocol::VideoId;
use horahora_replication::{
    backup::{OLDER_DATABASE, OLDER_DATABASE_KEY},
    scrub::Scrub,
};
use horahora_storage::blobs::packs::Media;
use horahora_storage::db::StoreError;
use horahora_system::{
    clock,
    disk::{entries, size},
};
use horahora_user_actions::services::names::Names;
use horahora_web::{
    Finding,
    Severity::{Bad, Good, Warning},
    Text, tr,
};

use super::finding;
use crate::format::{date, translated};

/// Maximum number of nodes that a message names.
const MAX_NAMED: usize = 10;
/// Time after a restore in which missing folders are named. They may be gone for good.
const RESTORE_MS: u64 = 3 * clock::DAY_MS;

/// Checks the recorded damage, and the result of the latest scrub.
pub(super) fn damage(catalogue: &Catalogue, scrub: &Scrub, names: &Names) -> Result<Finding, StoreError> {
    let round = scrub.round()?.unwrap_or_default();
    let copies = catalogue.damage.all()?;
    let mut open: BTreeSet<_> =
        copies.iter().filter(|copy| !copy.is_repaired).map(|copy| &copy.video).collect();
    for id in round.lost.keys() {
        open.extend(catalogue.damage.is_incomplete(id)?.then_some(id));
    }
    if let Some(video) = open.first() {
        let advice = moved_file(catalogue, video).unwrap_or_else(|| tr("health-bytes-lost"));
        let named = advice.with("n", open.len()).with("title", names.video(video));
        return Ok(finding(Bad, "health-bytes", tr("health-bytes-damaged"), Some(named)));
    }
    if let Some(why) = scrub.failure() {
        let message = tr("health-bytes-stopped").with("why", translated(&why));
        return Ok(finding(Warning, "health-bytes", message, Some(tr("health-bytes-stopped-do"))));
    }
    let recent = copies.iter().filter(|copy| copy.at >= round.repairs_since());
    let (changed, repaired): (Vec<_>, Vec<_>) = recent.partition(|copy| copy.is_user_change);
    let repaired = repaired.len();
    let message = match round.ended {
        _ if repaired > 0 && round.healed == 0 => tr("health-bytes-repaired").with("n", repaired),
        // A scrub of an empty archive shows nothing about the disk.
        _ if round.bytes == 0 && round.healed == 0 => tr("health-bytes-new"),
        ended => {
            let message = if ended.is_some() { tr("health-bytes-read") } else { tr("health-bytes-reads") };
            message
                .with("date", date(ended.unwrap_or(round.begun).0))
                .with("size", size(round.bytes))
                .with("healed", round.healed)
        }
    };
    let advice =
        (repaired > 0 || (round.healed > 0 && changed.is_empty())).then(|| tr("health-bytes-healed"));
    Ok(finding(if advice.is_some() { Warning } else { Good }, "health-bytes", message, advice))
}

/// The advice if a video's file was moved or changed, which is no fault of the disk.
fn moved_file(catalogue: &Catalogue, video: &VideoId) -> Option<Text> {
    let blobs = catalogue.blobs();
    blobs.packs().index().headers().iter().filter(|header| header.video == *video).find_map(|header| {
        let (text, path) = match &header.media {
            Media::InPlace { files, .. } => (
                tr("health-bytes-in-place"),
                files.iter().find(|file| !file.is_unchanged())?.path().to_owned(),
            ),
            media => (
                tr("health-bytes-moved"),
                media.files(blobs.dir()).into_iter().find(|(path, _)| !path.exists())?.0,
            ),
        };
        Some(text.with("file", path.display().to_string()))
    })
}

pub(super) fn unmounted(catalogue: &Catalogue) -> Option<Finding> {
    let missing = in_place::missing_folders(catalogue);
    let folders: Vec<_> = missing.keys().take(MAX_NAMED).map(|folder| folder.display().to_string()).collect();
    let message = tr("health-folders-missing")
        .with("folders", folders.join(", "))
        .with("n", missing.values().map(BTreeSet::len).sum::<usize>());
    (!missing.is_empty()).then(|| finding(Bad, "health-folders", message, Some(tr("health-folders-do"))))
}

/// A restored node has no packs yet, so only its records show which folders it used in place.
pub(super) fn unrestored(catalogue: &Catalogue) -> Option<Finding> {
    let restored = catalogue.store.get(&OLDER_DATABASE, OLDER_DATABASE_KEY).ok()??;
    if clock::now().ms_since(restored) > RESTORE_MS {
        return None;
    }
    let is_missing = |path: &Path| !path.is_file() && entries(path).next().is_none();
    let mut missing = folders::all(&catalogue.store).ok()?;
    missing.retain(|folder| folder.is_in_place && is_missing(&folder.path));
    let paths: Vec<_> =
        missing.iter().take(MAX_NAMED).map(|folder| folder.path.display().to_string()).collect();
    let message = tr("health-folders-restored").with("folders", paths.join(", "));
    (!missing.is_empty())
        .then(|| finding(Warning, "health-folders", message, Some(tr("health-folders-restored-do"))))
}

pub(super) fn neighbours(catalogue: &Catalogue, names: &Names) -> Option<Finding> {
    let nodes = catalogue.copies().stores.neighbours_of(&catalogue.me());
    let message = tr("health-neighbours-found").with("nodes", list(&nodes, names));
    (!nodes.is_empty())
        .then(|| finding(Warning, "health-neighbours", message, Some(tr("health-neighbours-do"))))
}

pub(super) fn restore(catalogue: &Catalogue, names: &Names) -> Option<Finding> {
    let nodes = catalogue.public_pause.awaited().nodes;
    let advice = match nodes.is_empty() {
        true => tr("health-restore-disk"),
        false => tr("health-restore-nodes").with("nodes", list(&nodes, names)),
    };
    catalogue
        .public_pause
        .is_on()
        .then(|| finding(Warning, "health-restore", tr("sharing-paused"), Some(advice)))
}

fn list(nodes: &BTreeSet<NodeId>, names: &Names) -> String {
    nodes.iter().take(MAX_NAMED).map(|node| names.node(node)).collect::<Vec<_>>().join(", ")
}
