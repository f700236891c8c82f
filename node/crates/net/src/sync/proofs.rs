//! Answers the storage checks of other members, and the requests for proofs of volunteers and mirrors.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::future::join_all;
use horahora_protocol::{
    Cid, NodeId,
    audit::NONCE,
    manifest::Manifest,
    message::{Refusal, Response},
};
use horahora_system::tasks::spawn_blocking;
use tokio::time::timeout;

use super::FeedSync;

/// Time limit for fetching a manifest. The checking node waits 18 s for all proofs.
const MANIFEST_LIMIT: Duration = Duration::from_secs(8);

/// `blobs` are pairs of a manifest and one of its blobs.
pub(super) async fn prove(
    sync: &FeedSync,
    asker: &NodeId,
    nonce: &[u8; NONCE],
    mut blobs: Vec<(Cid, Cid)>,
) -> Response {
    let deps = sync.deps();
    let is_unknown = |manifest: &Cid| matches!(deps.catalogue.captures.manifest(manifest), Ok(None));
    let unknown: BTreeSet<_> = blobs.iter().map(|(manifest, _)| *manifest).filter(is_unknown).collect();
    let lookups = unknown.into_iter().map(async |old| Some((old, known_revision(sync, asker, old).await?)));
    let known: BTreeMap<_, _> = join_all(lookups).await.into_iter().flatten().collect();
    for (manifest, _) in &mut blobs {
        *manifest = known.get(manifest).copied().unwrap_or(*manifest);
    }
    let Some(proofs) = deps.net.blob_provider().prove(asker, *asker, nonce, &blobs).await else {
        return Response::Refused(Refusal::Busy);
    };
    if proofs.contains(&None) {
        // A disk that has just disappeared must leave the report before the next request.
        let catalogue = deps.catalogue.clone();
        sync.spawn(|_| async move { _ = spawn_blocking(move || catalogue.holdings.check_mounts()).await });
    }
    Response::Proofs(proofs)
}

/// A group does not know its mirrors, and they need proofs before their copies give way. All strangers share one turn, which
/// limits the reading that they cause.
pub(super) async fn prove_public(
    sync: &FeedSync,
    asker: &NodeId,
    nonce: &[u8; NONCE],
    blobs: &[(Cid, Cid)],
) -> Response {
    let deps = sync.deps();
    let captures = &deps.catalogue.captures;
    let is_public = |(manifest, _): &(Cid, Cid)| {
        let made = captures.manifest(manifest).ok().flatten();
        let groups = made.and_then(|made| captures.groups_of(&made.capture).ok()).unwrap_or_default();
        groups
            .iter()
            .any(|group| deps.groups.is_public(group) && deps.groups.counts(group, &deps.catalogue.me()))
    };
    if blobs.is_empty() || !blobs.iter().all(is_public) {
        return Response::Refused(Refusal::Unknown);
    }
    let proofs = deps.net.blob_provider().prove(asker, deps.catalogue.me(), nonce, blobs).await;
    proofs.map_or(Response::Refused(Refusal::Busy), Response::Proofs)
}

/// The last revision of the capture that an unknown manifest belongs to. Earlier versions name a capture's oldest manifest,
/// which a group lacks if it got the capture later. The result grants no access: the proof checks that for each blob.
async fn known_revision(sync: &FeedSync, asker: &NodeId, manifest: Cid) -> Option<Cid> {
    let deps = sync.deps();
    let block =
        timeout(MANIFEST_LIMIT, deps.net.blob(asker, manifest, manifest, None, true)).await.ok()?.ok()?;
    deps.catalogue.captures.revisions(&Manifest::decode(&block).ok()?.capture).ok()?.pop()
}
