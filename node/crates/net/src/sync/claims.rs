//! Exchange of claims: announces them to the group, requests votes of witnesses, and compares them with other members.

use std::{collections::BTreeSet, time::Duration};

use horahora_ledger::groups::View;
use horahora_protocol::{
    NodeId,
    claim::Claim,
    group::{GroupId, Role},
    limits,
    message::{Gossip, Message, Request, Response, Vote},
};
use horahora_system::boxed;
use serde_bytes::ByteBuf;
use tokio::{sync::watch, time::timeout};

use super::{
    ANTI_ENTROPY, FeedSync,
    heads::compare_with,
    publish::{connected_members, send_gossip},
};
use crate::{Offence, misbehaviour::of_message, swarm::Command};

/// Time limit for connecting to a witness.
const CALL: Duration = Duration::from_millis(limits::ASK_FIRST_MS);
/// Time limit for the answer of a witness. It is longer than the time after which the job starts without it, so that
/// response times can be measured.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(2 * limits::ASK_LAST_MS);
/// Maximum size of the claims in one request: the size limit of a request, minus some space for the other fields.
const COMPARED_BYTES: usize = limits::REQUEST_BYTES - (64 << 10);

impl FeedSync {
    /// Sends gossip to a group without delay.
    pub fn publish(&self, group: GroupId, gossip: Gossip) {
        if self.deps().groups.is_public(&group) {
            self.spawn(move |sync| async move { sync.deps().net.publish(group, gossip.encode()).await });
        } else {
            for node in connected_members(self, &group) {
                send_gossip(self, node, group, gossip.clone());
            }
        }
    }

    /// Requests the vote of a member on a claim. An unreachable member abstains. Returns `None` if it does not answer.
    #[boxed]
    pub async fn ask_witness(&self, node: &NodeId, claim: Vec<u8>) -> Option<Vote> {
        if self.call(node).await.is_none() {
            return Some(Vote::Abstain);
        }
        let request = Request::Claim { claim: ByteBuf::from(claim) };
        match timeout(RESPONSE_TIMEOUT, self.deps().net.ask(node, request)).await {
            Ok(Ok(Response::Vote(vote))) => Some(vote),
            Ok(Ok(Response::Refused(_)) | Err(_)) | Err(_) => None,
            Ok(Ok(_)) => {
                self.deps().net.refuse(node, Offence::Malformed).await;
                None
            }
        }
    }

    /// Connects to a member if necessary.
    async fn call(&self, node: &NodeId) -> Option<()> {
        let mut peers = self.deps().net.peers_changed();
        let here = |peers: &crate::Peers| peers.contains_key(node);
        if !here(&peers.borrow()) {
            self.deps().net.send(Command::Call(*node)).await;
        }
        let waiting = timeout(CALL, peers.wait_for(here)).await;
        waiting.ok()?.ok().map(|_| ())
    }

    /// Groups in which another member has sent its claims since the start.
    #[must_use]
    pub fn compared(&self) -> watch::Receiver<BTreeSet<GroupId>> {
        self.0.compared.subscribe()
    }

    /// Starts a comparison with a node, unless there was one a moment ago.
    pub fn compare_soon(&self, node: NodeId) {
        if self.note_asked(&node) {
            self.spawn(move |sync| async move { _ = compare_with(&sync, node).await });
        }
    }

    /// Exchanges the valid claims with a node, for each group that both are members of.
    pub(super) async fn compare_claims(&self, node: NodeId) {
        for group in self.shared_groups(&node) {
            let request = Request::Claims { group, claims: self.known_claims(group).await };
            let response = timeout(ANTI_ENTROPY, self.deps().net.ask(&node, request)).await;
            if let Ok(Ok(Response::Claims(claims))) = response {
                self.receive_claims(&node, &group, claims).await;
                self.0.compared.send_if_modified(|compared| compared.insert(group));
            }
        }
    }

    /// Whether a member has sent its claims since the start, for each group that this node shares with `node`.
    pub(super) fn has_compared_claims(&self, node: &NodeId) -> bool {
        let compared = self.0.compared.borrow();
        self.shared_groups(node).iter().all(|group| compared.contains(group))
    }

    /// Groups whose jobs both nodes do.
    fn shared_groups(&self, node: &NodeId) -> Vec<GroupId> {
        let groups = &self.deps().groups;
        let both = |view: &View| {
            view.group.members.len() >= 2
                && view.group.counts(node)
                && groups.role(&view.id) >= Some(Role::Member)
        };
        groups.all().into_iter().filter(|view| both(view)).map(|view| view.id).collect()
    }

    async fn known_claims(&self, group: GroupId) -> Vec<(ByteBuf, u64)> {
        let known = self.deps().claims.known(group).await.into_iter();
        let mut remaining = COMPARED_BYTES;
        let fits = known.take_while(|(block, _)| {
            let left = remaining.checked_sub(block.len());
            remaining = left.unwrap_or(0);
            left.is_some()
        });
        fits.map(|(block, held)| (ByteBuf::from(block), held)).collect()
    }

    async fn receive_claims(&self, from: &NodeId, group: &GroupId, claims: Vec<(ByteBuf, u64)>) {
        for (block, held_ms) in claims {
            match Claim::decode(&block) {
                Ok(claim) if claim.group == *group => self.deps().claims.receive(claim, held_ms),
                Ok(_) => self.deps().net.refuse(from, Offence::Malformed).await,
                Err(error) => self.deps().net.refuse(from, of_message(&error)).await,
            }
        }
    }

    pub(super) async fn answer_claim(&self, node: &NodeId, claim: &[u8]) -> Option<Response> {
        match self.deps().claims.witness(node, claim).await {
            Ok(vote) => Some(Response::Vote(vote)),
            Err(error) => {
                self.deps().net.refuse(node, of_message(&error)).await;
                None
            }
        }
    }

    pub(super) async fn answer_claims(
        &self,
        node: &NodeId,
        group: GroupId,
        theirs: Vec<(ByteBuf, u64)>,
    ) -> Option<Response> {
        if !self.deps().groups.counts(&group, node) {
            return None;
        }
        let known = self.known_claims(group).await;
        self.receive_claims(node, &group, theirs).await;
        Some(Response::Claims(known))
    }
}
