//! Checks the copies elsewhere before a volunteer or a mirror gives up many videos at once. An admin waits for the result, so only
//! some copies are proven in full. The others count unless their holders have failed one of these proofs.

use std::collections::BTreeSet;

use horahora_protocol::{Cid, NodeId, VideoId};
use horahora_storage::db::StoreError;

use super::Gate;
use crate::proofs::{Outcome, Purpose};

/// Maximum number and total size of the proven copies.
const MAX_PROOFS: usize = 20;
const MAX_PROVEN_BYTES: u64 = 512 << 20;

/// A version that connected nodes report.
#[derive(Debug, Clone)]
pub struct ReportedCopy {
    pub video: VideoId,
    /// One of the version's captures.
    pub capture: Cid,
    pub holders: Vec<NodeId>,
    /// Whether its site may still offer the video.
    pub on_site: bool,
}

/// The videos that must be treated as last copies. Those that no site offers are proven first.
pub async fn unconfirmed(
    gate: &Gate,
    mut copies: Vec<ReportedCopy>,
) -> Result<BTreeSet<VideoId>, StoreError> {
    copies.sort_by_key(|copy| copy.on_site);
    let (mut failed, mut videos, mut bytes_left) = (BTreeSet::new(), BTreeSet::new(), MAX_PROVEN_BYTES);
    let mut unproven = copies.split_off(MAX_PROOFS.min(copies.len()));
    for copy in copies {
        let Some(video) = gate.catalogue.video(&copy.video)? else { continue };
        let mut versions = gate.catalogue.captures.versions(&video)?.into_iter();
        let Some(version) =
            versions.find(|version| version.has(&copy.capture) && version.bytes <= bytes_left)
        else {
            unproven.push(copy);
            continue;
        };
        bytes_left -= version.bytes;
        let (purpose, mut is_proven) = (Purpose::Deletion(video.id.clone()), false);
        let mut run = gate.prover.begin(purpose.clone(), version.bytes);
        for holder in copy.holders {
            // A holder that does not respond would delay every further proof.
            if !is_proven && !failed.contains(&holder) {
                is_proven = matches!(run.prove(&version, holder).await?, Outcome::Proven(_));
                failed.extend((!is_proven).then_some(holder));
            }
        }
        gate.prover.forget(&purpose)?;
        videos.extend((!is_proven).then_some(video.id));
    }
    unproven.retain(|copy| copy.holders.iter().all(|holder| failed.contains(holder)));
    videos.extend(unproven.into_iter().map(|copy| copy.video));
    Ok(videos)
}
