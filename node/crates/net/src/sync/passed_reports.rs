//! Gets the reports of offline members from those that are online. A member that was off would otherwise count a copy that
//! was given up meanwhile, and would miss a member that is online only at other times.

use std::future::ready;

use horahora_ledger::{copies::CopiesUpdate, events::Event};
use horahora_protocol::{
    NodeId,
    group::GroupId,
    holdings::{Holdings, SHELVES},
    neighbours::MAX_NEIGHBOURS,
    passed_reports::{PassedReport, REPORT, REPORT_TIMES, ReportRequest, ReportTimes, ReportTimesRequest},
};
use libp2p::StreamProtocol;
use serde_bytes::ByteBuf;

use super::{FeedSync, last_seen::REQUESTED_NODES};
use crate::{Offence, misbehaviour::of_message, preview::NoResponse};

const TIMES_PROTOCOL: StreamProtocol = StreamProtocol::new(REPORT_TIMES);
const PROTOCOL: StreamProtocol = StreamProtocol::new(REPORT);

pub(super) fn start(sync: &FeedSync) {
    let (deps, for_times, for_reports) = (sync.deps(), sync.clone(), sync.clone());
    let times = move |asker, request| ready(times(&for_times, &asker, &request));
    let report = move |asker, request| ready(report(&for_reports, &asker, &request));
    let previews = deps.net.previews();
    let accepted = previews.accept(TIMES_PROTOCOL, times, &deps.tasks);
    if let Err(error) = accepted.and_then(|()| previews.accept(PROTOCOL, report, &deps.tasks)) {
        tracing::error!("could not offer the reports of other members: {error}");
    }
}

/// Requests the later reports that a member has of those that are not connected to this node.
pub(super) async fn compare(sync: &FeedSync, member: NodeId) -> Result<(), NoResponse> {
    let deps = sync.deps();
    let (me, connected) = (deps.catalogue.me(), deps.net.peers());
    for view in deps.groups.all().iter().filter(|view| view.group.counts(&me) && view.group.counts(&member)) {
        let mut absent: Vec<_> = view.group.members.keys().copied().collect();
        absent.retain(|node| *node != me && view.group.counts(node) && !connected.contains_key(node));
        for nodes in absent.chunks(REQUESTED_NODES.get()) {
            let request = ReportTimesRequest { group: view.id, nodes: nodes.to_vec() };
            let ReportTimes { times } =
                deps.net.previews().exchange(&member, TIMES_PROTOCOL, &request).await?;
            for (node, at) in nodes.iter().zip(times) {
                if at.is_some_and(|at| deps.catalogue.copies().lacks_report(&view.id, node, at)) {
                    pull(sync, member, view.id, *node).await?;
                }
            }
        }
    }
    Ok(())
}

async fn pull(sync: &FeedSync, member: NodeId, group: GroupId, node: NodeId) -> Result<(), NoResponse> {
    let deps = sync.deps();
    let copies = deps.catalogue.copies();
    // Each response has at least one shelf.
    for _ in 0..SHELVES {
        let request = ReportRequest { group, node, known: ByteBuf::from(copies.known(&group, &node)) };
        let PassedReport { record, shelves, neighbours } =
            deps.net.previews().exchange(&member, PROTOCOL, &request).await?;
        let holdings = Holdings::decode(&record).map_err(|error| of_message(&error)).and_then(|holdings| {
            if holdings.node == node && holdings.group == group { Ok(holdings) } else { Err(Offence::Forged) }
        });
        let holdings = match holdings {
            Ok(holdings) => holdings,
            Err(offence) => return refuse(sync, &member, offence).await,
        };
        deps.catalogue.absences.note_signed(node, holdings.at);
        // Two members on one disk must not count as two copies. Only the node itself can shorten its list.
        let mut all_neighbours = copies.stores.reported_by(&node);
        all_neighbours.extend(neighbours);
        let stored = copies.stores.report(node, all_neighbours);
        let update = stored.and_then(|()| copies.apply_passed(&holdings, &record, &shelves));
        if !shelves.is_empty() {
            deps.events.emit(Event::Copies(Some(node)));
        }
        match update {
            Ok(CopiesUpdate::Partial) => continue,
            Ok(CopiesUpdate::Complete | CopiesUpdate::Ignored) => {}
            Ok(CopiesUpdate::Forged) => return refuse(sync, &member, Offence::Forged).await,
            Err(error) => tracing::error!("could not store the report of an offline member: {error}"),
        }
        break;
    }
    Ok(())
}

async fn refuse(sync: &FeedSync, member: &NodeId, offence: Offence) -> Result<(), NoResponse> {
    sync.deps().net.refuse(member, offence).await;
    Err(NoResponse::Refused)
}

fn times(sync: &FeedSync, asker: &NodeId, request: &ReportTimesRequest) -> Option<ReportTimes> {
    let (deps, group) = (sync.deps(), &request.group);
    let time = |node| deps.catalogue.copies().passable_time(group, node);
    deps.groups.counts(group, asker).then(|| ReportTimes { times: request.nodes.iter().map(time).collect() })
}

fn report(sync: &FeedSync, asker: &NodeId, request: &ReportRequest) -> Option<PassedReport> {
    let (deps, ReportRequest { group, node, known }) = (sync.deps(), request);
    if !deps.groups.counts(group, asker) {
        return None;
    }
    let (record, shelves) = deps.catalogue.copies().pass_on(group, node, known)?;
    let mut neighbours = deps.catalogue.copies().stores.reported_by(node);
    neighbours.retain(|neighbour| deps.groups.counts(group, neighbour));
    Some(PassedReport { record, shelves, neighbours: neighbours.into_iter().take(MAX_NEIGHBOURS).collect() })
}
