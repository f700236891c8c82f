//! The page of connections, and the forms that add and remove nodes.

use axum::{
    Form,
    extract::Query,
    http::{HeaderMap, StatusCode},
};
use horahora_ledger::catalogue::Totals;
use horahora_net::{Flow, Net, Offence, Peer, fetch::Fetch};
use horahora_protocol::{NodeId, NodeKey};
use horahora_system::{clock, disk::size, process::Strength, tools::Tools};
use horahora_user_actions::{
    config::Config,
    services::{
        names::Names,
        node_records::NodeRecords,
        peers::{KnownNode, Peers},
        video_records::VideoRecords,
        visibility::{Viewer, VisibilityRules},
    },
};
use horahora_web::{Connections, ConnectionsPage, Direction, GroupMark, MoveRow, NodeRow, StateView, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::{ago, count},
    services::{memberships::Memberships, reachability::describe},
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;

use crate::{
    PageOptions, PageResult,
    add::{AddDialog, refuse},
    extract::Visit,
    redirect,
    reply_codes::{ReplyCodes, replies_view},
    show,
};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct NodeForm {
    address: String,
    node: String,
}

/// `GET /friends/connections`
pub(crate) async fn page(
    services: ConnectionList,
    Visit { headers, viewer, .. }: Visit,
    Query(options): Query<PageOptions>,
) -> PageResult {
    let page = connections_page(&services, &headers, viewer)?;
    let render =
        if options.fragment.is_some() { horahora_web::connections_live } else { horahora_web::connections };
    show(render(&page))
}

/// `POST /nodes`: adds a node by its address.
pub(crate) async fn add_form(
    net: Service<Net>,
    add_dialog: AddDialog,
    Visit { headers, .. }: Visit,
    Form(add): Form<NodeForm>,
) -> PageResult {
    match net.add(&add.address).await {
        Ok(_) => redirect("/friends/connections"),
        Err(error) => {
            let mut error = ApiError::from(error);
            error.status = StatusCode::BAD_REQUEST;
            refuse(&add_dialog, &headers, add.address, error).await
        }
    }
}

/// `POST /nodes/forget`
pub(crate) async fn forget_form(
    memberships: Service<Memberships>,
    Form(forget): Form<NodeForm>,
) -> PageResult {
    memberships.forget_node(&forget.node).await?;
    redirect("/friends/connections")
}

horahora_web_services::services! {
    /// Describes the connections to other nodes.
    pub(crate) struct ConnectionList {
        config: Service<Config>,
        fetch: Service<Fetch>,
        key: Service<NodeKey>,
        memberships: Service<Memberships>,
        names: Service<Names>,
        net: Service<Net>,
        node_records: Service<NodeRecords>,
        peers: Service<Peers>,
        tools: Service<Tools>,
        video_records: Service<VideoRecords>,
        visibility: Service<VisibilityRules>,
        frames: Frames,
        reply_codes: ReplyCodes,
    }
}

pub(super) fn connections_page(
    services: &ConnectionList,
    headers: &HeaderMap,
    viewer: Viewer,
) -> Result<ConnectionsPage, ApiError> {
    let mut connections = connections(services, viewer)?;
    if viewer.role.is_none() {
        connections.nodes.clear();
    }
    let own = services.memberships.group_or_own("").ok();
    Ok(ConnectionsPage {
        frame: page_frame(&services.frames, headers),
        connections,
        own_group: own.map(|view| GroupMark {
            id: view.id.to_string(),
            name: view.name.clone(),
            private: false,
        }),
        replies: replies_view(&services.reply_codes, viewer)?,
    })
}

fn connections(services: &ConnectionList, viewer: Viewer) -> Result<Connections, ApiError> {
    let known = services.peers.known_nodes(viewer);
    let here = NodeRow {
        name: services.config.name.clone(),
        id: services.key.node_id().to_string(),
        here: true,
        connected: true,
        state: StateView::new("ok", "okc", tr("nodes-up")),
        version: concat!("Horahora ", env!("CARGO_PKG_VERSION")).to_owned(),
        // The totals include videos that other viewers may not see.
        holds: if viewer.is_insider() { holds(services.node_records.totals()) } else { String::new() },
        ..NodeRow::default()
    };
    let sum = |rate: fn(&Flow) -> f64| known.iter().map(|known| rate(&known.flow)).sum::<f64>();
    let refused = services.net.refusals().counts();
    let reach = describe(&services.net);
    Ok(Connections {
        here,
        addresses: services.names.addresses(viewer),
        situation: std::iter::once(reach.message).chain(reach.next_step).collect(),
        down: speed(sum(|flow| flow.rate_in)),
        up: speed(sum(|flow| flow.rate_out)),
        confined: match Strength::here() {
            Strength::Whole => tr("sandbox-whole"),
            Strength::Files => tr("sandbox-files"),
            Strength::Limits => tr("sandbox-limits"),
        }
        .into(),
        encoder: encoder_words(&services.config, &services.tools),
        refusals: refused.iter().map(|(reason, n)| (refusal(*reason), *n)).collect(),
        nodes: known.iter().map(|known| node_row(services, known, viewer)).collect::<Result<_, _>>()?,
    })
}

fn encoder_words(config: &Config, tool_service: &Tools) -> String {
    let n = config.encoders;
    match tool_service.now().and_then(|tools| tools.hardware) {
        _ if n == 0 => tr("encoder-none"),
        Some(card) => tr("encoder-card").with("n", n).with("card", card.name()),
        None => tr("encoder-x264").with("n", n),
    }
    .into()
}

/// Current transfers between this node and another: the videos that this node receives, and the amount of data that it sends.
/// This node does not know which videos it sends, as the other node requests single pieces.
fn moves(
    services: &ConnectionList,
    node: &NodeId,
    flow: &Flow,
    viewer: Viewer,
) -> Result<Vec<MoveRow>, ApiError> {
    let mut rows = Vec::new();
    for arrival in services.fetch.arrivals().recent().into_iter().filter(|arrival| arrival.node == *node) {
        let Some(made) = services.video_records.manifest(&arrival.manifest)? else { continue };
        let Some(video) = services.visibility.video(viewer, &made.video)? else { continue };
        rows.push(MoveRow {
            direction: Direction::In,
            title: video.title.clone(),
            href: Some(crate::watch_path(&video)),
            detail: pieces(arrival.blobs, arrival.bytes),
            rate: speed(flow.rate_in),
        });
    }
    if flow.rate_out > 0.0 {
        rows.push(MoveRow {
            direction: Direction::Out,
            title: tr("move-asks").into(),
            href: None,
            detail: tr("move-since-start").with("pieces", pieces(flow.blobs_out, flow.bytes_out)).into(),
            rate: speed(flow.rate_out),
        });
    }
    Ok(rows)
}

fn node_row(services: &ConnectionList, known: &KnownNode, viewer: Viewer) -> Result<NodeRow, ApiError> {
    let (class, icon, word) = match &known.peer {
        Some(_) => ("ok", "okc", "nodes-connected"),
        None if known.needs_upgrade => ("warn", "warn", "member-upgrade"),
        None => ("", "clock", "nodes-not-connected"),
    };
    let (me, groups) = (services.key.node_id(), services.visibility.groups_for(viewer));
    let (inside, outside): (Vec<_>, Vec<_>) =
        groups.iter().partition(|view| view.group.members.contains_key(&me));
    let shared = inside.iter().filter(|view| view.group.members.contains_key(&known.id));
    let shared: Vec<_> = shared.map(|view| view.name.as_str()).collect();
    let followed = outside.iter().find(|view| view.group.founder == known.id);
    let group = match (followed, &known.peer) {
        _ if !shared.is_empty() => tr("node-in").with("groups", shared.join(", ")).into(),
        (Some(view), _) => tr("node-followed").with("name", &view.name).into(),
        (None, Some(peer)) if peer.support == horahora_net::Support::Foreign => tr("node-mute").into(),
        (None, Some(peer)) if peer.outgoing => tr("node-found").into(),
        (None, _) => tr("node-came").into(),
    };
    let flow = known.flow;
    let moving = |rate: f64| (rate > 0.0).then(|| speed(rate));
    Ok(NodeRow {
        name: services.names.node(&known.id),
        id: known.id.to_string(),
        here: false,
        connected: known.peer.is_some(),
        state: StateView::new(class, icon, tr(word)),
        since: match &known.peer {
            Some(peer) => length(peer.since.0),
            None if known.row.seen.0 == 0 => tr("node-never").into(),
            None => tr("node-last-seen").with("ago", ago(known.row.seen.0)).into(),
        },
        // The text contains an IP address, so strangers must not see it.
        link: known.peer.as_ref().filter(|_| viewer.is_insider()).map(link).unwrap_or_default(),
        version: known
            .peer
            .as_ref()
            .map(|peer| peer.software.replace("horahora/", "Horahora "))
            .unwrap_or_default(),
        holds: services.peers.stored_by(&known.id, viewer).map(holds).unwrap_or_default(),
        group,
        down: moving(flow.rate_in),
        up: moving(flow.rate_out),
        moving: moves(services, &known.id, &flow, viewer)?,
        can_forget: known.row.followed,
    })
}

fn pieces(blobs: u64, bytes: u64) -> String {
    let pieces = tr("count-pieces").with("n", blobs).to_string();
    tr("pieces-size").with("pieces", pieces).with("size", size(bytes)).into()
}

/// The data that a node stores: "212 videos, 3 incomplete, 3.1 GB".
fn holds(of: Totals) -> String {
    let whole = count(usize::try_from(of.whole).unwrap_or(usize::MAX), "videos");
    let held = if of.part > 0 { tr("holds-in-part").with("part", of.part) } else { tr("holds-whole") };
    held.with("videos", whole).with("size", size(of.bytes)).into()
}

/// The connection to a node: "direct, QUIC, 192.168.1.5", or "relayed, TCP, 192.0.2.7" with the relay's address.
fn link(peer: &Peer) -> String {
    let parts: Vec<&str> = peer.address.split('/').collect();
    let host = parts.get(2).copied().unwrap_or_default();
    let transport = if peer.address.contains("/quic-v1") { "QUIC" } else { "TCP" };
    let way = tr(if peer.kind() == "relayed" { "link-relayed" } else { "link-direct" });
    way.with("transport", transport).with("host", host).into()
}

/// A transfer rate: "12 MB/s".
fn speed(rate: f64) -> String {
    format!("{}/s", size(rate as u64))
}

/// The time since a connection was opened: "for 3 min", "for 5 h".
fn length(since_ms: u64) -> String {
    match clock::now().0.saturating_sub(since_ms) / 60_000 {
        0 => tr("ago-now"),
        minutes if minutes < 120 => tr("for-minutes").with("n", minutes),
        minutes if minutes < 72 * 60 => tr("for-hours").with("n", minutes / 60),
        minutes => tr("for-days").with("n", minutes / 60 / 24),
    }
    .into()
}

fn refusal(reason: Offence) -> String {
    tr(match reason {
        Offence::WrongBytes => "refused-bytes",
        Offence::WrongSize => "refused-size",
        Offence::Oversize => "refused-oversize",
        Offence::Malformed => "refused-malformed",
        Offence::BadSignature => "refused-signature",
        Offence::Forged => "refused-forged",
        Offence::Stalled => "refused-stalled",
        Offence::Flood => "refused-flood",
        Offence::Fork => "refused-fork",
        Offence::Outsider => "refused-outsider",
        Offence::StaleTicket => "refused-ticket",
        Offence::WrongRendition => "refused-rendition",
    })
    .into()
}
