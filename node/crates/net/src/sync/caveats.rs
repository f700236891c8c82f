//! Exchange of the caveats that members add to their reports of copies.

use std::future::ready;

use horahora_ledger::events::Event;
use horahora_protocol::{
    NodeId,
    caveats::{CAVEATS, Caveats, CaveatsRequest, CaveatsResponse, MAX_UNPROVEN},
    group::GroupId,
};
use horahora_system::clock;
use libp2p::StreamProtocol;

use super::FeedSync;
use crate::preview::NoResponse;

const PROTOCOL: StreamProtocol = StreamProtocol::new(CAVEATS);

pub(super) fn start(sync: &FeedSync) {
    let deps = sync.deps();
    let serving = sync.clone();
    let respond = move |asker, request| ready(respond(&serving, &asker, &request));
    if let Err(error) = deps.net.previews().accept(PROTOCOL, respond, &deps.tasks) {
        tracing::error!("could not offer the caveats about copies: {error}");
    }
}

/// Requests the caveats of a member.
pub(super) async fn pull(sync: &FeedSync, member: NodeId, group: GroupId) -> Result<(), NoResponse> {
    let deps = sync.deps();
    if !are_members(sync, &group, &member) {
        return Ok(());
    }
    let known = &deps.catalogue.copies().caveats;
    let request = CaveatsRequest { group, known: known.digest(&group, &member) };
    let CaveatsResponse { caveats } = deps.net.previews().exchange(&member, PROTOCOL, &request).await?;
    if let Err(error) = known.apply(group, member, caveats.as_ref(), clock::now()) {
        tracing::error!("could not store a member's caveats about copies: {error}");
    }
    if caveats.is_some() {
        deps.events.emit(Event::Copies(Some(member)));
    }
    Ok(())
}

fn respond(sync: &FeedSync, asker: &NodeId, request: &CaveatsRequest) -> Option<CaveatsResponse> {
    let catalogue = &sync.deps().catalogue;
    let group = &request.group;
    if !are_members(sync, group, asker) {
        return None;
    }
    let mut unproven = catalogue.copies().own_disproved();
    unproven.retain(|(holder, capture)| {
        catalogue.groups().counts(group, holder)
            && catalogue.captures.groups_of(capture).is_ok_and(|groups| groups.contains(group))
    });
    unproven.truncate(MAX_UNPROVEN);
    let caveats = Caveats { unproven, unmounted: catalogue.copies().caveats.own_unmounted(group)?.into() };
    Some(CaveatsResponse { caveats: (caveats.digest() != request.known).then_some(caveats) })
}

fn are_members(sync: &FeedSync, group: &GroupId, other: &NodeId) -> bool {
    let deps = sync.deps();
    deps.groups.counts(group, other) && deps.groups.counts(group, &deps.catalogue.me())
}
