//! Connects two nodes that are both behind routers. Each needs the other's address, and both must dial.
//!
//! The addresses travel in a reply code that a user pastes, or through the mainline DHT. `addresses` chooses them,
//! `tickets` stores the tickets that this node created, `search` decides when to use the DHT, and `dht` accesses it.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use horahora_ledger::{
    events::{Event, Events},
    feeds::{Feeds, membership},
    groups::Groups,
};
use horahora_protocol::{
    Cid, NodeId, NodeKey, Timestamp, Verified,
    group::Ticket,
    rendezvous::{Contact, ReplyCode},
};
use horahora_storage::db::{Store, StoreError};
use horahora_system::{
    boxed,
    clock::{self, DAY_MS},
    opaque::Opaque,
    settings::LiveSettings,
    tasks::Tasks,
};
use parking_lot::Mutex;
use thiserror::Error;

use crate::{Net, SyncDeps, swarm::Command};

mod addresses;
pub(crate) mod bootstrap;
pub(crate) mod dht;
mod search;
mod tickets;

pub use tickets::OpenTicket;

pub use addresses::Obstacle;
pub(crate) use addresses::keep_observed;

/// Duration of an attempt. It covers two of the longest pauses between the other node's dials.
const ATTEMPT_MS: u64 = 120_000;
/// Interval between the dials of an attempt. A QUIC handshake ends after the same time.
const DIAL_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum number of stored attempts. Holders of a ticket can start attempts through the DHT.
const MAX_ATTEMPTS: usize = 64;
/// Time for which the result of an attempt is shown.
const RESULT_MS: u64 = 3_600_000;
/// Validity of a member's code. Addresses of homes rarely last longer.
const MEMBER_CODE_MS: u64 = 7 * DAY_MS;

/// Reason why a reply code cannot be used.
#[derive(Debug, Error)]
pub enum ReplyError {
    #[error("This is not a valid reply code. Copy the whole code, which begins with hhr1.")]
    Damaged,
    #[error("This is the reply code of this node. Paste it on the other node.")]
    Own,
    #[error(
        "This reply code is not for a ticket or a group of this node. Paste it on the node that created the ticket."
    )]
    Foreign,
    #[error("This reply code or its ticket has expired or is used up. A new one is needed.")]
    Expired,
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// State of an attempt to connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AttemptState {
    Connecting,
    Connected,
    Failed(Obstacle),
}

/// An attempt to connect to the node of a reply code or of a record in the DHT.
#[derive(Debug, Clone)]
pub struct Attempt {
    pub node: NodeId,
    pub since: Timestamp,
    pub state: AttemptState,
    contact: Contact,
}

/// Handle to reply codes and the search in the mainline DHT. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Rendezvous(Opaque<Inner>);

#[derive(Debug)]
struct Inner {
    key: Arc<NodeKey>,
    net: Net,
    feeds: Feeds,
    groups: Groups,
    store: Store,
    events: Events,
    tasks: Tasks,
    attempts: Mutex<BTreeMap<NodeId, Attempt>>,
    is_dht_unreachable: Mutex<bool>,
}

impl Rendezvous {
    pub(crate) fn new(deps: &SyncDeps) -> Self {
        Self(Opaque::new(Inner {
            key: Arc::clone(&deps.key),
            net: deps.net.clone(),
            feeds: deps.feeds.clone(),
            groups: deps.groups.clone(),
            store: deps.catalogue.store.clone(),
            events: deps.events.clone(),
            tasks: deps.tasks.clone(),
            attempts: Mutex::default(),
            is_dht_unreachable: Mutex::default(),
        }))
    }

    /// Starts dialling for attempts, and uses the DHT whenever the settings allow it.
    pub fn start(&self, settings: LiveSettings) {
        let (dialling, searching) = (self.clone(), self.clone());
        self.0.tasks.keep("reply-codes", async move { dialling.keep_dialling().await });
        self.0.tasks.keep("rendezvous", async move { search::follow_settings(&searching, &settings).await });
    }

    /// Stores a ticket that this node created, so that its replies are recognised.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn remember(&self, ticket: &Ticket) -> Result<(), StoreError> {
        tickets::remember(&self.0.store, ticket)?;
        let store = self.0.store.clone();
        self.0.tasks.spawn("store-ticket", async move {
            if let Err(error) = store.durable().await {
                tracing::warn!("could not store a ticket: {error}");
            }
        });
        Ok(())
    }

    /// The tickets of this node that can still admit a node, newest first.
    #[must_use]
    pub fn open_tickets(&self) -> Vec<OpenTicket> {
        let open = tickets::open(&self.0.store, &self.0.groups);
        open.iter().map(|(invite, ticket)| ticket.describe(*invite, &self.0.groups)).collect()
    }

    /// The reply code for the text of a ticket. The code changes only with this node's addresses.
    #[must_use]
    pub fn code_for_ticket(&self, ticket: &str) -> Option<String> {
        let invite = ticket.parse::<Ticket>().ok()?.invite().ok()?.block().0;
        Some(ReplyCode(self.contact(Some(invite), Timestamp(0))).to_string())
    }

    /// Determines this node's addresses again, and returns a reply code for other members.
    #[boxed]
    pub async fn code_for_members(&self) -> String {
        // Members exchange codes because an address has changed, perhaps a moment ago.
        self.0.net.0.outside.doubt_report();
        self.0.net.reach_out().await;
        ReplyCode(self.contact(None, clock::now())).to_string()
    }

    /// Starts to connect to the node of a reply code.
    ///
    /// # Errors
    /// See [`ReplyError`].
    #[boxed]
    pub async fn accept(&self, text: &str) -> Result<Attempt, ReplyError> {
        let ReplyCode(contact) = ReplyCode::read(text).ok_or(ReplyError::Damaged)?;
        if contact.node == self.0.net.me() {
            return Err(ReplyError::Own);
        }
        if let Some(invite) = &contact.invite {
            let ticket = tickets::get(&self.0.store, invite)?.ok_or(ReplyError::Foreign)?;
            if !ticket.is_open(invite, &self.0.groups) && !self.0.groups.fellows().contains(&contact.node) {
                return Err(ReplyError::Expired);
            }
        } else {
            let is_issuer =
                |ticket: &Ticket| ticket.invite().is_ok_and(|invite| invite.issuer == contact.node);
            if !self.0.groups.fellows().contains(&contact.node) && !self.pending_joins().iter().any(is_issuer)
            {
                return Err(ReplyError::Foreign);
            }
            if clock::now().ms_since(contact.at) > MEMBER_CODE_MS {
                return Err(ReplyError::Expired);
            }
        }
        let attempt = self.begin(&contact).await;
        self.0.net.book().durable().await;
        Ok(attempt)
    }

    /// The attempts of the last hour, newest first.
    #[must_use]
    pub fn attempts(&self) -> Vec<Attempt> {
        let mut attempts: Vec<_> = self.0.attempts.lock().values().cloned().collect();
        attempts.sort_by_key(|attempt| std::cmp::Reverse(attempt.since));
        attempts
    }

    /// Whether this node's groups have other members, and none of them is connected.
    #[must_use]
    pub fn is_isolated(&self) -> bool {
        let (fellows, peers) = (self.0.groups.fellows(), self.0.net.readable_peers());
        !fellows.is_empty() && !fellows.iter().any(|node| peers.contains_key(node))
    }

    /// Whether the DHT is switched on, but none of its nodes responds.
    #[must_use]
    pub fn is_dht_unreachable(&self) -> bool {
        *self.0.is_dht_unreachable.lock()
    }

    fn contact(&self, invite: Option<Cid>, at: Timestamp) -> Verified<Contact> {
        let addresses = addresses::for_contact(&self.0.net.addresses());
        self.0.key.sign(Contact { v: 1, node: self.0.net.me(), invite, at, addresses })
    }

    fn pending_joins(&self) -> Vec<Ticket> {
        let joins = membership::joins(&self.0.feeds).unwrap_or_default();
        joins
            .into_iter()
            .filter(|(_, row)| !row.ended)
            .filter_map(|(_, row)| row.ticket.parse().ok())
            .collect()
    }

    async fn begin(&self, contact: &Contact) -> Attempt {
        let node = contact.node;
        let attempt =
            Attempt { node, since: clock::now(), state: AttemptState::Connecting, contact: contact.clone() };
        self.0.net.book().prefer(&node, &addresses::from_contact(contact));
        let dropped = {
            let mut attempts = self.0.attempts.lock();
            attempts.insert(node, attempt.clone());
            let oldest = attempts.values().min_by_key(|known| known.since).map(|known| known.node);
            let dropped = oldest.filter(|_| attempts.len() > MAX_ATTEMPTS);
            dropped.and_then(|oldest| attempts.remove(&oldest))
        };
        if let Some(dropped) = dropped {
            self.0.net.send(Command::EndCall(dropped.node)).await;
        }
        self.0.net.send(Command::Call(node)).await;
        self.0.events.emit(Event::Nodes);
        attempt
    }

    async fn keep_dialling(&self) {
        loop {
            tokio::time::sleep(DIAL_INTERVAL).await;
            for command in self.update_attempts() {
                self.0.net.send(command).await;
            }
        }
    }

    /// Records the results of attempts, and returns the commands that continue or end them.
    fn update_attempts(&self) -> Vec<Command> {
        let (now, peers, mut commands) = (clock::now(), self.0.net.peers(), Vec::new());
        if self.0.attempts.lock().is_empty() {
            return commands;
        }
        let joins = self.pending_joins();
        let issuers: Vec<_> = joins.iter().filter_map(|ticket| Some(ticket.invite().ok()?.issuer)).collect();
        let mut attempts = self.0.attempts.lock();
        attempts.retain(|_, attempt| now.ms_since(attempt.since) < RESULT_MS);
        for attempt in attempts.values_mut().filter(|attempt| attempt.state != AttemptState::Connected) {
            if peers.contains_key(&attempt.node) {
                attempt.state = AttemptState::Connected;
            } else if attempt.state != AttemptState::Connecting {
                continue;
            } else if now.ms_since(attempt.since) < ATTEMPT_MS {
                commands.push(Command::Call(attempt.node));
                continue;
            } else {
                let theirs = addresses::from_contact(&attempt.contact);
                attempt.state = AttemptState::Failed(addresses::obstacle(&self.0.net.addresses(), &theirs));
            }
            // A waiting ticket needs further dials.
            if !issuers.contains(&attempt.node) {
                commands.push(Command::EndCall(attempt.node));
            }
            self.0.events.emit(Event::Nodes);
        }
        commands
    }
}
