//! Answers the storage checks of other members, and the requests for proofs of volunteers and mirrors.

use horahora_protocol::{
    Cid, NodeId,
    audit::NONCE,
    message::{Refusal, Response},
};
use horahora_system::tasks::spawn_blocking;

use super::FeedSync;

/// `blobs` are pairs of a manifest and one of its blobs.
pub(super) async fn prove(
    sync: &FeedSync,
    asker: &NodeId,
    nonce: &[u8; NONCE],
    blobs: &[(Cid, Cid)],
) -> Response {
    let deps = sync.deps();
    let Some(proofs) = deps.net.blob_provider().prove(asker, *asker, nonce, blobs).await else {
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
