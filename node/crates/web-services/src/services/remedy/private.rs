//! Advice for Household and Only me videos, whose second copy is an encrypted one.

use std::sync::Arc;

use horahora_archive::safety::{Assessment, EncryptedState, VersionCopies, is_phrase_saved};
use horahora_files::places;
use horahora_ledger::{
    catalogue::Catalogue,
    encrypted_copies::{CopyState, Standing, deletions},
    groups::{Groups, View},
};
use horahora_protocol::NodeId;
use horahora_storage::tables::{Place, VideoRow};
use horahora_user_actions::services::names::Names;

use super::{Remedies, Remedy};

/// The action for a version that only this node can read. `joined` are this node's groups with other nodes.
pub(super) fn for_stored(
    remedies: &Remedies,
    video: &VideoRow,
    copies: &VersionCopies,
    joined: &[Arc<View>],
) -> Remedy {
    let catalogue = &remedies.catalogue;
    let census = remedies.safety.census();
    let private = || joined.iter().filter(|view| !view.group.public);
    let members = private().flat_map(|view| view.group.members.keys().filter(|node| view.group.counts(node)));
    let mut friends: Vec<NodeId> = members.copied().filter(|node| *node != catalogue.me()).collect();
    if friends.is_empty() {
        return match private().next() {
            Some(view) => Remedy::Invite(view.clone()),
            None if joined.is_empty() => Remedy::CreateGroup,
            None => Remedy::CreatePrivateGroup,
        };
    }
    let has = |wanted| copies.encrypted.iter().any(|copy| copy.state == wanted);
    if has(EncryptedState::PhraseUnsaved) {
        return Remedy::SavePhrase;
    }
    let setting = remedies.config.settings.now().encrypted_copies.clone();
    let files = places::of(&catalogue.store, &video.id).unwrap_or_default().places;
    if has(EncryptedState::LacksAudience) {
        return Remedy::AwaitAudience;
    } else if has(EncryptedState::Unproved) {
        return await_copy(catalogue);
    } else if !setting.is_on() {
        return Remedy::TurnOnEncrypted;
    } else if setting.leaves_out(files.iter().map(Place::file)) {
        return Remedy::IncludeFolder;
    }
    friends.retain(|node| census.is_friend(node));
    let is_separate = |node: &&NodeId| !catalogue.copies().stores.are_shared(node, &catalogue.me());
    let offers: Vec<_> =
        copies.version.captures.iter().flat_map(|one| catalogue.encrypted.of(&one.id)).collect();
    // A friend without a row has not answered yet.
    let will_take = |node: &NodeId| {
        catalogue.encrypted.keeper(node).is_none_or(|row| {
            let has_space = row.free_bytes >= copies.version.bytes / 2;
            row.standing == Standing::Accepts && (has_space || offers.iter().any(|one| one.keeper == *node))
        })
    };
    let mut absent: Vec<_> = private().flat_map(|view| census.absent_members(&view.id)).collect();
    absent.sort_unstable();
    absent.dedup();
    if friends.iter().filter(is_separate).any(will_take) {
        await_copy(catalogue)
    } else if friends.is_empty() && !absent.is_empty() {
        Remedy::Reconnect(remedies.names.nodes(&absent))
    } else if !friends.is_empty() && !friends.iter().any(|node| is_separate(&node)) {
        Remedy::Separate
    } else {
        Remedy::FindKeeper
    }
}

/// The action for a version whose only copies are encrypted ones that this node cannot fetch.
pub(super) fn for_unreachable(names: &Names, copies: &VersionCopies) -> Option<Remedy> {
    let best = copies.encrypted.first()?;
    let name = names.node(&best.keeper);
    Some(if best.state == EncryptedState::Absent { Remedy::Reconnect(name) } else { Remedy::Unfreeze(name) })
}

/// The action for a video whose worst version has no copy, and is on no site.
pub(super) fn for_lost(groups: &Groups, assessment: &Assessment) -> Remedy {
    let lost = &assessment.worst().version;
    let is_earlier =
        |other: &VersionCopies| other.has_copy() && other.version.fetched_at() < lost.fetched_at();
    if lost.groups != [groups.local()] {
        Remedy::FindFile
    } else if assessment.versions.iter().any(is_earlier) {
        Remedy::ImportNewer
    } else {
        Remedy::ImportAgain
    }
}

/// Whether the video is deleted here, and a friend who is still a member has an encrypted copy of this version.
pub(super) fn can_undo_deletion(catalogue: &Catalogue, video: &VideoRow, copies: &VersionCopies) -> bool {
    let store = &catalogue.store;
    let deletion = deletions::of(store, &video.id).ok().flatten();
    let mut rows = copies.version.captures.iter().flat_map(|capture| catalogue.encrypted.of(&capture.id));
    deletion.is_some_and(|deletion| deletion.is_in_force(store).unwrap_or(false))
        && rows.any(|row| row.state != CopyState::Offered && catalogue.groups().is_fellow(&row.keeper))
}

/// The phrase can be saved while the copies are still being made.
fn await_copy(catalogue: &Catalogue) -> Remedy {
    if is_phrase_saved(&catalogue.store).unwrap_or(false) { Remedy::Encrypting } else { Remedy::SavePhrase }
}
