//! Exchange between volunteers and the members of a public group: reports of copies, and their sums.

use std::{collections::BTreeMap, future::ready};

use futures::future::join_all;
use horahora_protocol::{
    NodeId,
    group::GroupId,
    holdings::{marks, write},
    volunteers::{PARTS, VOLUNTEERS, VolunteerRequest, VolunteerResponse},
};
use horahora_system::{boxed, clock};
use libp2p::StreamProtocol;

use super::{FeedSync, follow_links::connect_once};

const PROTOCOL: StreamProtocol = StreamProtocol::new(VOLUNTEERS);

/// Sends the sorted marks of this node's copies to a member. Returns whether the member accepted them.
#[boxed]
pub async fn report(
    sync: &FeedSync,
    member: NodeId,
    group: GroupId,
    keep_bytes: u64,
    copies: &[u64],
) -> bool {
    let request = VolunteerRequest::Report { group, keep_bytes, marks: write(copies).into() };
    ask(sync, &member, &request).await.is_some()
}

/// The number of copies on other volunteers for each mark. `None` if the member does not respond, as earlier versions do.
#[boxed]
pub async fn counts(sync: &FeedSync, member: NodeId, group: GroupId) -> Option<BTreeMap<u64, u8>> {
    let mut counts = BTreeMap::new();
    for part in 0..PARTS {
        let response = ask(sync, &member, &VolunteerRequest::Counts { group, part }).await?;
        counts.extend(marks(&response.marks).zip(response.counts.iter().copied()));
    }
    Some(counts)
}

/// Tries for a limited time to connect to all members of a group. A follower learns only from a member what it stores.
#[boxed]
pub async fn connect_to_members(sync: &FeedSync, group: GroupId) {
    let deps = sync.deps();
    let (Some(view), peers) = (deps.groups.get(&group), deps.net.peers()) else { return };
    let missing =
        view.group.members.keys().filter(|node| view.group.counts(node) && !peers.contains_key(node));
    let attempts: Vec<_> = missing.map(|node| connect_once(sync, [(*node, Vec::new())].into())).collect();
    join_all(attempts).await;
}

pub(super) fn start(sync: &FeedSync) {
    let (deps, serving) = (sync.deps(), sync.clone());
    let respond = move |asker, request| ready(respond(&serving, asker, request));
    if let Err(error) = deps.net.previews().accept(PROTOCOL, respond, &deps.tasks) {
        tracing::error!("could not accept the reports of volunteers: {error}");
    }
}

async fn ask(sync: &FeedSync, member: &NodeId, request: &VolunteerRequest) -> Option<VolunteerResponse> {
    sync.deps().net.previews().request(member, PROTOCOL, request).await
}

fn respond(sync: &FeedSync, asker: NodeId, request: VolunteerRequest) -> Option<VolunteerResponse> {
    let (VolunteerRequest::Report { group, .. } | VolunteerRequest::Counts { group, .. }) = request;
    let (groups, reports) = (&sync.deps().groups, &sync.deps().catalogue.volunteers);
    groups.get(&group).filter(|view| view.group.public && groups.takes_part(view))?;
    match request {
        VolunteerRequest::Report { keep_bytes, marks: copies, .. } => reports
            .record(group, asker, keep_bytes, marks(&copies).collect(), clock::steady())
            .then(VolunteerResponse::default),
        VolunteerRequest::Counts { part, .. } => {
            let (copies, counts) = reports.counts(&group, part, &asker);
            Some(VolunteerResponse { marks: write(&copies).into(), counts: counts.into() })
        }
    }
}
