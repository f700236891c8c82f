//! Members of a group and their status, for the web interface and the API.

use horahora_ledger::groups::View;
use horahora_protocol::{NodeId, Timestamp, group::Role};
use horahora_system::clock;

use crate::{
    api::types::groups::Member,
    error::ApiError,
    state::{AppState, viewer::Viewer},
};

/// Time without news after which a member counts as offline. Members report to the group about once a minute.
const SILENT_MS: u64 = 5 * 60_000;

/// A member, as far as this node knows it.
#[derive(Debug)]
pub(crate) struct MemberStatus {
    pub(crate) node: NodeId,
    pub(crate) name: String,
    pub(crate) role: Role,
    via: NodeId,
    pub(crate) here: bool,
    pub(crate) connected: bool,
    /// Type of the connection: `direct` or `relayed`.
    pub(crate) kind: Option<&'static str>,
    address: Option<String>,
    pub(crate) software: Option<String>,
    pub(crate) seen: Option<Timestamp>,
    pub(crate) head: Option<u64>,
    /// Number of complete videos, number of partly stored videos, and their size in bytes.
    pub(crate) holds: Option<(u64, u64, u64)>,
    pub(crate) free: Option<u64>,
    pub(crate) forked: bool,
}

impl MemberStatus {
    /// Whether the member is online but not connected to this node: other nodes had a message from it recently.
    pub(crate) fn is_heard_of(&self) -> bool {
        !self.connected && self.seen.is_some_and(|seen| clock::now().ms_since(seen) < SILENT_MS)
    }

    /// Converts the member for a viewer. Only trusted users see its address.
    pub(crate) fn shown_to(&self, viewer: Viewer) -> Member {
        Member {
            node_id: self.node.to_string(),
            name: self.name.clone(),
            role: self.role.into(),
            via: self.via.to_string(),
            here: self.here,
            connected: self.connected,
            address_kind: self.kind.map(str::to_owned),
            address: self.address.clone().filter(|_| viewer.is_insider()),
            version: self.software.clone(),
            last_seen: self.seen.map(|seen| seen.0),
            head: self.head,
            videos: self.holds.map(|(videos, _, _)| videos),
            parts: self.holds.map(|(_, parts, _)| parts),
            bytes: self.holds.map(|(_, _, bytes)| bytes),
            free: self.free,
            forked: self.forked,
        }
    }
}

impl AppState {
    /// The members of a group: this node first, then sorted by id.
    pub(crate) async fn members(&self, view: &View) -> Result<Vec<MemberStatus>, ApiError> {
        let me = self.key.node_id();
        let (peers, now) = (self.net.peers(), clock::now());
        let (heads, own) = (self.feeds.remote_heads(&view.id)?, self.feeds.own_head_in(&view.id).await);
        let totals = self.catalogue.totals_in(&view.id);
        let mut all = Vec::new();
        for (node, member) in &view.group.members {
            let (presence, peer) = (self.sync.presence_in(&view.id, node), peers.get(node));
            let feeds = heads.iter().filter(|(feed, _)| feed.node == *node);
            let last = feeds.max_by_key(|(feed, _)| feed.incarnation);
            let here = *node == me;
            all.push(MemberStatus {
                node: *node,
                name: self.name_of(node),
                role: member.role,
                via: member.via,
                here,
                connected: here || peer.is_some(),
                kind: peer.map(|peer| peer.kind()),
                address: peer.map(|peer| peer.address.clone()),
                software: match here {
                    true => Some(concat!("horahora/", env!("CARGO_PKG_VERSION")).to_owned()),
                    false => presence.as_ref().map(|said| said.software.clone()),
                },
                seen: match (here || peer.is_some(), &presence) {
                    (true, _) => Some(now),
                    (false, Some(said)) => Some(said.at.min(now)),
                    (false, None) => self.net.book().get(node).map(|row| row.seen).filter(|seen| seen.0 > 0),
                },
                head: if here { own.map(|(_, head)| head.seq) } else { last.map(|(_, head)| head.seq) },
                holds: match here {
                    true => Some((totals.whole, totals.part, totals.bytes)),
                    false => presence.as_ref().map(|said| (said.videos, said.parts, said.bytes)),
                },
                free: if here { Some(self.sync.free()) } else { presence.as_ref().map(|said| said.free) },
                forked: view.group.forks.contains_key(node),
            });
        }
        all.sort_by_key(|member| !member.here);
        Ok(all)
    }
}
