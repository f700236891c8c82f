//! Verification: checks the hashes of all stored data and all signatures.

use std::collections::BTreeSet;

use horahora_ledger::feeds::Feeds;
use horahora_protocol::{
    Cid, Codec, VideoId,
    manifest::{Blob, Manifest},
};
use horahora_storage::{
    blobs::Blobs,
    db::{Store, StoreError},
    tables::{CAPTURES, CaptureRow, DROPPED, HOLDINGS, Holding, SHARED_VIDEOS},
};
use serde::{Deserialize, Serialize};

/// Maximum number of unreferenced blobs listed in the log.
const MAX_LISTED: u64 = 50;

/// Result of a verification.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Report {
    /// Number of feed entries with a valid chain, signature and body.
    pub entries: u64,
    /// Number of manifests read.
    pub manifests: u64,
    /// Number of intact blobs.
    pub blobs: u64,
    /// Size of the intact blobs in bytes.
    pub bytes: u64,
    /// Number of unreferenced blobs. Blobs of unfinished work count as referenced. Only set when everything is
    /// verified.
    pub strays: u64,
    /// Descriptions of the problems found.
    pub problems: Vec<String>,
}

/// Verifies all data, or only one video.
pub async fn verify(
    store: &Store,
    blobs: &Blobs,
    feeds: &Feeds,
    only: Option<&VideoId>,
) -> Result<Report, StoreError> {
    let mut report = Report::default();
    match feeds.check().await {
        Ok(entries) => report.entries = entries,
        Err(problem) => report.problems.push(format!("The node's feed: {problem}")),
    }
    let captures: Vec<(Vec<u8>, CaptureRow)> = store.scan(&CAPTURES, b"", None, usize::MAX)?;
    let captures = captures.into_iter().filter(|(_, row)| only.is_none_or(|video| *video == row.video));
    let mut seen = BTreeSet::new();
    let mut linked: BTreeSet<Cid> =
        feeds.blocks().await?.iter().map(|block| Cid::of(Codec::DagCbor, block)).collect();
    let mut found = false;
    for (key, row) in captures {
        found = true;
        linked.extend(Cid::from_bytes(&key));
        linked.extend(row.revisions.iter().copied());
        linked.extend(row.draft.iter().flat_map(Manifest::blobs).map(|blob| blob.cid));
        let last = row.revisions.last();
        let last_complete = match last {
            Some(last) => store.get(&HOLDINGS, &last.to_bytes())?.is_some_and(|row: Holding| row.is_whole()),
            None => false,
        };
        for revision in &row.revisions {
            let holding: Option<Holding> = store.get(&HOLDINGS, &revision.to_bytes())?;
            // Data of other nodes is only expected here if its manifest is marked as complete.
            let whole = holding.is_some_and(|holding| holding.is_whole());
            let dropped = store.get(&DROPPED, row.video.as_str().as_bytes())?.is_some();
            // Earlier revisions may be missing, as after a restore, if the last one is complete.
            let needed = last == Some(revision) || !last_complete;
            let claimed = whole || (row.by.is_none() && !dropped && needed);
            let absent = |cid: &Cid| !claimed && !blobs.has(cid);
            if absent(revision) {
                continue;
            }
            let what = format!("{}, manifest {revision}", row.video);
            let Some(block) = read(blobs, *revision, &what, &mut report).await else { continue };
            match Manifest::decode(&block) {
                Err(error) => report.problems.push(format!("{what}: {error}")),
                Ok(manifest) => {
                    report.manifests += 1;
                    linked.extend(manifest.adopted);
                    let new = |blob: &Blob| seen.insert(blob.cid) && !absent(&blob.cid);
                    for blob in manifest.blobs().into_iter().filter(new) {
                        let Some(bytes) = read(blobs, blob.cid, &what, &mut report).await else { continue };
                        if bytes.len() as u64 != blob.bytes {
                            report.problems.push(format!(
                                "{what}: {} does not have the size given in the manifest",
                                blob.cid
                            ));
                        }
                    }
                }
            }
        }
    }
    if let (Some(video), false) = (only, found) {
        report.problems.push(format!("{video} is not archived on this node"));
    }
    if only.is_none() {
        // Videos from an imported CAR file are processed one after the other.
        for (_, brought) in store.scan(&SHARED_VIDEOS, b"", None, usize::MAX)? {
            linked.insert(brought);
            if let Ok(block) = blobs.read_verified(brought).await
                && let Ok(manifest) = Manifest::decode(&block)
            {
                linked.extend(manifest.blobs().iter().map(|blob| blob.cid));
            }
        }
        let known = |cid: &Cid| linked.contains(cid) || seen.contains(cid);
        for stray in blobs.list().filter(|cid| !known(cid)) {
            if report.strays < MAX_LISTED {
                tracing::info!(%stray, bytes = blobs.size(&stray).unwrap_or_default(), "found an unreferenced blob");
            }
            report.strays += 1;
        }
    }
    Ok(report)
}

async fn read(blobs: &Blobs, cid: Cid, what: &str, report: &mut Report) -> Option<bytes::Bytes> {
    match blobs.read_verified(cid).await {
        Ok(bytes) => {
            report.blobs += 1;
            report.bytes += bytes.len() as u64;
            Some(bytes)
        }
        Err(error) => {
            report.problems.push(format!("{what}: {error}"));
            None
        }
    }
}
