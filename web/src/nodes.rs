//! The connections of this node, with their transfers.

use askama::Template;

use crate::{
    Frame, GroupMark, RepliesView, StateView, Text,
    map::{self, Map, Point},
    text, tr,
};

#[derive(Debug, Clone, Default)]
pub struct ConnectionsPage {
    pub frame: Frame,
    pub connections: Connections,
    /// The public group that this node started with. Friends lists it only while it is in use.
    pub own_group: Option<GroupMark>,
    /// Reply codes. Only admins get them.
    pub replies: Option<RepliesView>,
}

#[derive(Debug, Clone, Default)]
pub struct Connections {
    /// This node.
    pub here: NodeRow,
    /// All other nodes, in the order of the list.
    pub nodes: Vec<NodeRow>,
    /// Addresses of this node for others, the most useful first.
    pub addresses: Vec<String>,
    /// Whether other nodes can connect, and the next step.
    pub situation: Vec<String>,
    /// Transfer rates over all nodes: `12 MB/s`
    pub down: String,
    pub up: String,
    /// A sentence about the sandbox of ffmpeg.
    pub confined: String,
    /// A sentence about the video encoder.
    pub encoder: String,
    /// Data and requests from other nodes that this node rejected, with their number.
    pub refusals: Vec<(String, u64)>,
}

/// One node, this one or another.
#[derive(Debug, Clone, Default)]
pub struct NodeRow {
    /// Empty while the name is not known.
    pub name: String,
    /// The node's ID (PeerId).
    pub id: String,
    pub here: bool,
    /// Whether a connection is open now.
    pub connected: bool,
    pub state: StateView,
    /// `connected for 3 min`, `last seen 2 h ago`
    pub since: String,
    /// `direct, QUIC, 192.168.1.5`
    pub link: String,
    pub version: String,
    /// `212 videos, 3.1 GB`
    pub holds: String,
    /// Groups of the node, or how it was found: `followed: YTPMV Keepers`
    pub group: String,
    /// Rates of the current transfers.
    pub down: Option<String>,
    pub up: Option<String>,
    pub moving: Vec<MoveRow>,
    /// Whether the button "Remove" is shown.
    pub can_forget: bool,
}

/// A video that is being transferred.
#[derive(Debug, Clone, Default)]
pub struct MoveRow {
    pub direction: Direction,
    pub title: String,
    pub href: Option<String>,
    /// `12 pieces, 3.4 MB`
    pub detail: String,
    pub rate: String,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Direction {
    /// To this node.
    #[default]
    In,
    /// To the other node.
    Out,
}

/// Number of addresses that are always visible. The others can be opened.
const FIRST_ADDRESSES: usize = 2;

impl Connections {
    /// The map of all nodes. None without other nodes.
    pub(crate) fn map(&self) -> Option<Map> {
        let names: Vec<_> = self.nodes.iter().map(NodeRow::title).collect();
        let points: Vec<_> = self.nodes.iter().zip(&names).map(|(row, name)| row.point(name)).collect();
        (!points.is_empty()).then(|| map::draw(&self.here.title(), &points))
    }

    pub(crate) fn first_addresses(&self) -> &[String] {
        &self.addresses[..self.addresses.len().min(FIRST_ADDRESSES)]
    }

    pub(crate) fn more_addresses(&self) -> &[String] {
        &self.addresses[self.first_addresses().len()..]
    }

    /// `received from 2 nodes`
    pub(crate) fn senders(&self) -> String {
        moved("flow-in-none", "flow-in", self.nodes.iter().filter(|row| row.down.is_some()).count())
    }

    pub(crate) fn receivers(&self) -> String {
        moved("flow-out-none", "flow-out", self.nodes.iter().filter(|row| row.up.is_some()).count())
    }
}

impl NodeRow {
    /// Its name, or a short ID if the name is not known.
    pub(crate) fn title(&self) -> String {
        if self.name.trim().is_empty() { text::short(&self.id) } else { self.name.clone() }
    }

    fn point<'a>(&self, name: &'a str) -> Point<'a> {
        Point { name, connected: self.connected, moving: self.down.is_some() || self.up.is_some() }
    }
}

impl MoveRow {
    pub(crate) fn symbol(&self) -> &'static str {
        match self.direction {
            Direction::In => "down",
            Direction::Out => "up",
        }
    }

    pub(crate) fn word(&self) -> Text {
        tr(match self.direction {
            Direction::In => "move-in",
            Direction::Out => "move-out",
        })
    }
}

#[derive(Template)]
#[template(path = "connections.html")]
struct Full<'a> {
    page: &'a ConnectionsPage,
    here: &'static str,
}

pub fn connections(page: &ConnectionsPage) -> String {
    crate::render(&Full { page, here: "friends" })
}

#[derive(Template)]
#[template(path = "friends_connections.html")]
struct Live<'a> {
    page: &'a ConnectionsPage,
}

/// The part that is updated while the page is open.
pub fn connections_live(page: &ConnectionsPage) -> String {
    crate::render(&Live { page })
}

fn moved(none: &'static str, some: &'static str, nodes: usize) -> String {
    if nodes == 0 { tr(none).into() } else { tr(some).with("n", nodes).into() }
}
