//! The connected nodes, and those of them that count as online.

use horahora_protocol::NodeId;
use tokio::sync::watch;

use crate::{Peer, Peers, Support};

/// Other modules get the second list, so that none can count a node which no storage check reaches.
#[derive(Debug, Default)]
pub(crate) struct PeerLists {
    connections: watch::Sender<Peers>,
    online: watch::Sender<Peers>,
}

impl PeerLists {
    pub(crate) fn subscribe(&self) -> (watch::Receiver<Peers>, watch::Receiver<Peers>) {
        (self.connections.subscribe(), self.online.subscribe())
    }

    pub(super) fn connections(&self) -> Peers {
        self.connections.borrow().clone()
    }

    pub(super) fn get(&self, node: &NodeId) -> Option<Peer> {
        self.connections.borrow().get(node).cloned()
    }

    pub(super) fn online(&self) -> watch::Ref<'_, Peers> {
        self.online.borrow()
    }

    /// Changes the connections. `change` returns whether the receivers of both lists are notified.
    pub(super) fn change(&self, change: impl FnOnce(&mut Peers) -> bool) {
        let is_news = self.connections.send_if_modified(change);
        let mut online = self.connections();
        online.retain(|_, peer| peer.support == Support::Full);
        self.online.send_if_modified(|known| {
            *known = online;
            is_news
        });
    }
}
