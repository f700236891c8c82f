//! The figures of a group that a friend sees before joining.

use horahora_archive::safety::Safety;
use horahora_ledger::groups::Groups;
use horahora_protocol::{
    NodeId, Signed, codec,
    group::{Invite, fold::Gone},
    limits,
    preview::GroupPreview,
};
use horahora_system::clock;

/// The figures of the group that an invitation names. `None` unless `node` could join with it.
#[must_use]
pub fn of_invitation(groups: &Groups, safety: &Safety, node: &NodeId, invite: &[u8]) -> Option<GroupPreview> {
    let invite = codec::decode::<Signed<Invite>>(invite, limits::INVITE_BYTES).ok()?.verify().ok()?;
    let view = groups.get(&invite.group)?;
    let (used, has_joined) = view.used(&invite.block().0, node);
    let is_valid = view.group.may_invite(&invite.issuer)
        && !view.group.is_revoked(&invite.block().0, &invite.issuer)
        && invite.expires >= clock::now()
        && (has_joined || used < invite.uses as usize)
        && view.group.gone.get(node) != Some(&Gone::Removed);
    let summary = is_valid.then(|| safety.quick_summary().ok())??;
    let totals = summary.groups.get(&view.id).cloned().unwrap_or_default();
    let (pending_videos, pending_bytes) = summary.pending.coming_to(&view.id);
    let demand = safety.demand(&view.id, &summary);
    let estimated = summary.pending.without_size(&view.id).saturating_mul(demand.video_bytes);
    let members = view.group.members.keys().filter(|member| view.group.counts(member)).count();
    Some(GroupPreview {
        private: !view.group.public,
        members: u32::try_from(members).ok()?,
        videos: totals.videos + pending_videos,
        bytes: totals.bytes.saturating_add(pending_bytes).saturating_add(estimated),
        copies: view.group.rules.copies,
        // The members share the queue of links, so a new one gets more than its share only if they lack space.
        lacking_bytes: totals
            .at_risk_bytes
            .saturating_add(pending_bytes)
            .saturating_add(estimated.min(demand.lacking())),
    })
}
