//! Exchange between volunteers and the members of a public group: reports of copies, and their sums. Mirrors report their
//! progress in the same way.

use std::{collections::BTreeMap, future::ready};

use futures::future::join_all;
use horahora_ledger::events::Event;
use horahora_protocol::{
    NodeId,
    group::GroupId,
    group_mirror::MirrorReport,
    holdings::{marks, write},
    volunteers::{PARTS, VOLUNTEERS, VolunteerRequest, VolunteerResponse},
};
use horahora_system::{boxed, clock};
use libp2p::StreamProtocol;

use super::{FeedSync, follow_links::connect_once, outbox::Notice};
use crate::preview::NoResponse;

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

/// Sends the progress of a mirror to a member of its source, as soon as that member can be reached.
pub fn report_mirror(sync: &FeedSync, member: NodeId, source: GroupId, report: MirrorReport) {
    sync.0.outbox.post(member, Notice::Mirror(source, report), 0);
}

pub(super) async fn send_report(
    sync: &FeedSync,
    member: NodeId,
    source: GroupId,
    report: MirrorReport,
) -> Result<(), NoResponse> {
    let request = VolunteerRequest::Mirror { group: source, report };
    sync.deps().net.previews().exchange(&member, PROTOCOL, &request).await.map(|_: VolunteerResponse| ())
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
    let (VolunteerRequest::Report { group, .. }
    | VolunteerRequest::Counts { group, .. }
    | VolunteerRequest::Mirror { group, .. }) = request;
    let (groups, catalogue) = (&sync.deps().groups, &sync.deps().catalogue);
    let view = groups.get(&group).filter(|view| groups.takes_part(view))?;
    // Only members read a private group, so only they can mirror it.
    let is_from_member = matches!(request, VolunteerRequest::Mirror { .. }) && view.group.counts(&asker);
    if !view.group.public && !is_from_member {
        return None;
    }
    let reports = &catalogue.volunteers;
    match request {
        VolunteerRequest::Mirror { report, .. } => {
            if catalogue.mirror_reports.record(group, report, clock::steady()) {
                catalogue.events.emit(Event::Nodes);
            }
            Some(VolunteerResponse::default())
        }
        VolunteerRequest::Report { keep_bytes, marks: copies, .. } => reports
            .record(group, asker, keep_bytes, marks(&copies).collect(), clock::steady())
            .then(VolunteerResponse::default),
        VolunteerRequest::Counts { part, .. } => {
            let (copies, counts) = reports.counts(&group, part, &asker);
            Some(VolunteerResponse { marks: write(&copies).into(), counts: counts.into() })
        }
    }
}
