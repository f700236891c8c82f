//! Health checks of the members of this node's groups.

use std::collections::BTreeSet;

use horahora_archive::safety::Safety;
use horahora_ledger::groups::{Groups, View};
use horahora_net::Net;
use horahora_protocol::{NodeId, group::Role};
use horahora_user_actions::services::names::Names;
use horahora_web::{Finding, Severity::Warning, tr};

use super::finding;
use crate::services::succession::GroupProblem;

/// Time offline after which a member is no longer expected back.
const VANISHED_AFTER_MS: u64 = 30 * horahora_system::clock::DAY_MS;

/// Reports members that have been offline for so long that their copies no longer count.
pub(super) fn absent(groups: &Groups, safety: &Safety, names: &Names) -> Option<Finding> {
    let census = safety.census();
    let mut absent = Vec::new();
    for view in groups.joined().iter().filter_map(|group| groups.get(group)) {
        let vanished = census.members_offline_for(&view.id, VANISHED_AFTER_MS);
        let admins: Vec<_> = (view.group.members.keys())
            .filter(|node| view.group.role(node) == Some(Role::Admin) && !vanished.contains(node))
            .collect();
        // The remaining admins cannot remove a vanished founder. Its warning would never end, and would hide new ones.
        let needs_action = |node: &NodeId| {
            !vanished.contains(node)
                || admins.is_empty()
                || admins.iter().any(|admin| view.group.may_rule(admin, node))
        };
        absent.extend(census.absent_members(&view.id).into_iter().filter(needs_action));
    }
    absent.sort_unstable();
    absent.dedup();
    let message = tr("health-absent-said").with("names", names.nodes(&absent));
    (!absent.is_empty()).then(|| finding(Warning, "health-absent", message, Some(tr("health-absent-do"))))
}

/// Reports the members and followed nodes that count as offline because of their release.
pub(super) fn outdated(groups: &Groups, net: &Net, names: &Names) -> Option<Finding> {
    let followed = net.connections().into_iter().filter(|(_, peer)| peer.follow).map(|(node, _)| node);
    let nodes: BTreeSet<_> = groups.fellows().into_iter().chain(followed).collect();
    let outdated: Vec<_> = nodes.into_iter().filter(|node| net.needs_upgrade(node)).collect();
    let message = tr("health-upgrade-said").with("names", names.nodes(&outdated));
    (!outdated.is_empty()).then(|| finding(Warning, "health-upgrade", message, Some(tr("health-upgrade-do"))))
}

/// Reports a group that nobody could manage after the loss of this node. Other members cannot change that.
pub(super) fn sole_admin(groups: &Groups, safety: &Safety) -> Option<Finding> {
    let is_admin = |view: &View| groups.takes_part(view) && groups.role(&view.id) == Some(Role::Admin);
    groups.all().iter().filter(|view| is_admin(view)).find_map(|view| {
        let absent = safety.census().absent_members(&view.id);
        let is_absent_admin =
            |node: &NodeId| absent.contains(node) && view.group.role(node) == Some(Role::Admin);
        let members =
            view.group.members.keys().filter(|node| view.group.counts(node) && !is_absent_admin(node));
        let (admins, others): (Vec<&NodeId>, Vec<_>) =
            members.partition(|node| view.group.role(node) == Some(Role::Admin));
        let ([_], [_, ..]) = (admins.as_slice(), others.as_slice()) else { return None };
        let message = tr("health-admins-said").with("group", &view.name);
        Some(finding(Warning, "health-admins", message, Some(tr("health-admins-do"))))
    })
}

/// Reports the groups that have no admin, and those in which the admission of this node is void.
pub(super) fn group_problems(groups: &Groups) -> impl Iterator<Item = Finding> {
    [GroupProblem::VoidAdmission, GroupProblem::NoAdmin].into_iter().filter_map(|problem| {
        let views = groups.all();
        let affected = views.iter().filter(|view| GroupProblem::of(groups, view) == Some(problem));
        let names: Vec<_> = affected.map(|view| view.name.as_str()).collect();
        let texts = problem.texts(&names.join(", "));
        (!names.is_empty()).then(|| finding(Warning, texts.title, texts.situation, Some(texts.step)))
    })
}
