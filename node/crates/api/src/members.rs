//! Members of groups in responses.

use horahora_app::services::{peers::MemberStatus, visibility::Viewer};

use crate::types::groups::Member;

/// Converts a member for a viewer. Only trusted users see its address.
pub(crate) fn member_for(member: &MemberStatus, viewer: Viewer) -> Member {
    Member {
        node_id: member.node.to_string(),
        name: member.name.clone(),
        role: member.role.into(),
        via: member.via.to_string(),
        here: member.here,
        connected: member.connected,
        address_kind: member.kind.map(str::to_owned),
        address: member.address.clone().filter(|_| viewer.is_insider()),
        version: member.software.clone(),
        last_seen: member.seen.map(|seen| seen.0),
        head: member.head,
        videos: member.holds.map(|(videos, _, _)| videos),
        parts: member.holds.map(|(_, parts, _)| parts),
        bytes: member.holds.map(|(_, _, bytes)| bytes),
        free: member.free,
        forked: member.forked,
    }
}
