//! Exchange of reports of complete copies. Each node sends its own, and `passed_reports` covers those that are offline.

use horahora_ledger::budgets::{Space, rough};
use horahora_ledger::copies::{CopiesUpdate, OwnStatus};
use horahora_ledger::events::Event;
use horahora_ledger::feeds::void_admissions;
use horahora_protocol::{
    NodeId,
    group::GroupId,
    holdings::{Holdings, SHELVES},
    limits,
    message::{Refusal, Request, Response},
};
use horahora_system::clock;
use serde_bytes::ByteBuf;

use super::{
    FeedSync,
    neighbours::compare_neighbours,
    outbox::{self, Notice},
    shared_files,
};
use crate::{Offence, misbehaviour::of_message};

/// Minimum interval before a node that requests a report is asked for its own.
const ASK_BACK_MS: u64 = 3_000;
/// Maximum number of answers about one group. Each has at least one shelf.
const ROUNDS: usize = SHELVES;

/// Requests a node's copies in each group in which they count.
pub(super) async fn compare_holdings(sync: &FeedSync, node: NodeId) {
    sync.asked().entry(node).or_default().kept = clock::now();
    compare_neighbours(sync, node).await;
    shared_files::compare_once(sync, node).await;
    outbox::send(sync, node, Notice::Absences).await;
    let mut reports = 0;
    for group in groups_with(sync, &node) {
        for round in 0..ROUNDS {
            let is_more = pull_holdings(sync, node, group).await;
            reports += usize::from(round == 0 && is_more.is_some());
            if is_more != Some(true) {
                break;
            }
        }
    }
    sync.asked().entry(node).or_default().reports = reports;
}

/// Whether a node has reported its copies a moment ago in all groups in which they count.
pub(super) fn has_holdings(sync: &FeedSync, node: &NodeId) -> bool {
    let wanted = groups_with(sync, node).len();
    let asked = sync.asked();
    asked.get(node).is_some_and(|asked| {
        asked.reports == wanted && clock::now().ms_since(asked.kept) < limits::COMPARE_MS
    })
}

/// Groups in which a node's copies count.
pub(super) fn groups_with(sync: &FeedSync, node: &NodeId) -> Vec<GroupId> {
    let (groups, me) = (sync.deps().groups.all(), sync.deps().key.node_id());
    let readable =
        groups.into_iter().filter(|view| view.group.may_read(&me) || !view.group.gone.contains_key(&me));
    readable.filter(|view| view.group.counts(node)).map(|view| view.id).collect()
}

/// Requests one part of the report. Returns whether there is more, or `None` if the node sent no valid report.
async fn pull_holdings(sync: &FeedSync, node: NodeId, group: GroupId) -> Option<bool> {
    let deps = sync.deps();
    let copies = deps.catalogue.copies();
    let known = ByteBuf::from(copies.known(&group, &node));
    let response = sync.ask(&node, Request::Kept { group, known }).await?;
    let is_refused = matches!(response, Response::Refused(Refusal::Unknown));
    if is_refused {
        sync.send_notices(
            group,
            node,
            void_admissions::own_admissions(&deps.feeds, &group).unwrap_or_default(),
        );
    }
    if is_refused && let Err(error) = copies.set_withheld(&group, &node) {
        tracing::error!("could not store that a node refuses to report its copies: {error}");
    }
    let Response::Kept { record, shelves } = response else { return None };
    // A report without its caveats would start the replacement of copies whose disk is only missing.
    outbox::send(sync, node, Notice::Caveats(group)).await;
    let reason = match Holdings::decode(&record) {
        Ok(holdings) if holdings.node == node && holdings.group == group => {
            match copies.apply(&holdings, &record, &shelves) {
                Ok(CopiesUpdate::Forged) => Offence::Forged,
                Ok(update) => {
                    if !shelves.is_empty() {
                        deps.events.emit(Event::Copies(Some(node)));
                    }
                    return Some(update == CopiesUpdate::Partial);
                }
                Err(error) => {
                    tracing::error!("could not store the report of a node's copies: {error}");
                    return None;
                }
            }
        }
        Ok(_) => Offence::Forged,
        Err(error) => of_message(&error),
    };
    deps.net.refuse(&node, reason).await;
    None
}

pub(super) fn answer_holdings(
    sync: &FeedSync,
    node: &NodeId,
    group: &GroupId,
    known: &[u8],
) -> Option<Response> {
    let deps = sync.deps();
    if !deps.groups.may_read(group, node) {
        sync.notify_removed(*group, *node);
        return None;
    }
    // The requesting node may have changes of its own.
    let asked = sync.asked().get(node).map(|asked| asked.kept).unwrap_or_default();
    if clock::now().ms_since(asked) > ASK_BACK_MS {
        let node = *node;
        sync.spawn(move |sync| async move { compare_holdings(&sync, node).await });
    }
    sync.asked().entry(*node).or_default().informed = clock::steady();
    let (record, shelves) =
        deps.catalogue.copies().answer(&deps.key, group, own_status(sync, group, node), known);
    Some(Response::Kept { record: ByteBuf::from(record), shelves })
}

/// Status of this node for its report. Refused captures and results of storage checks are only sent to members,
/// because only they place copies.
fn own_status(sync: &FeedSync, group: &GroupId, asker: &NodeId) -> OwnStatus {
    let deps = sync.deps();
    let space = Space::new(&deps.catalogue, &deps.share).of(group);
    let room = if deps.quiet_hours.is_spent() { 0 } else { rough(space.room) };
    let places = deps.groups.counts(group, asker);
    let never = if places { deps.catalogue.holdings.refused(group).unwrap_or_default() } else { Vec::new() };
    let mut audits = if places { deps.catalogue.copies().audits_for(asker) } else { Vec::new() };
    audits.retain(|word| deps.groups.counts(group, &word.node));
    audits.truncate(limits::AUDITS);
    OwnStatus { capacity: space.capacity, room, domain: deps.share.domain.clone(), never, audits }
}
