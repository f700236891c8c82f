//! The admin's view of encrypted copies and all decisions about them, for pages and the API.

use std::{collections::BTreeMap, path::PathBuf};

use horahora_encrypted::{
    keeper::{Change, KeeperError},
    owner::UndoError,
};
use horahora_files::folders;
use horahora_ledger::{catalogue::Catalogue, events::Event, feeds::membership};
use horahora_protocol::{
    NodeId, VideoId,
    group::{GroupId, Role},
};
use horahora_storage::db::Table;
use horahora_system::{
    boxed,
    tasks::{Tasks, spawn_blocking},
};
use horahora_user_actions::{
    config::Config,
    services::{names::Names, visibility::VisibleVideo},
};
use horahora_web::{Lang, Text, scope, tr};
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast::error::RecvError;
use utoipa::ToSchema;

use crate::{
    auth::audit::ActionText,
    error::ApiError,
    params::node_id,
    services::{
        memberships::{Memberships, TicketPreview},
        settings::Settings,
    },
    state::{AppState, NodeParts},
};

mod restore;
mod status;

pub use restore::{RestoreSummary, key_of_phrase};
pub use status::{
    CopiesAtFriend, CopiesForFriend, EncryptedSizes, EncryptedStatus, FriendStanding, FriendState,
    UndoableDeletion,
};

const SETTING: &str = "encrypted_copies";
/// A mistaken clean-up rule can delete thousands of videos.
const MAX_LISTED_DELETIONS: usize = 200;
/// The consents that came with tickets whose group is not known yet, under [`PENDING_PREFIX`] and the group.
const PENDING: Table<PendingConsent> = Table::named("meta");
const PENDING_PREFIX: &[u8] = b"pending_encrypted_consent/";

#[derive(Debug, Serialize, Deserialize)]
struct PendingConsent {
    group: GroupId,
    /// The setting at the time of the consent. A later choice outranks the consent.
    setting: Option<bool>,
}

impl PendingConsent {
    fn turns_on(&self, is_public: bool, current: Option<bool>) -> bool {
        !is_public && current == self.setting
    }
}

/// Starts applying the consents of joins that complete later.
pub fn start(state: &AppState, tasks: &Tasks) {
    let service = state.encrypted_copies.clone();
    let mut events = service.catalogue.events.subscribe();
    tasks.spawn("encrypted-consents", async move {
        loop {
            if let Err(error) = service.apply_pending_consents() {
                tracing::warn!("could not turn on encrypted copies after a join: {}", error.page_text());
            }
            loop {
                match events.recv().await {
                    Ok(Event::Nodes) | Err(RecvError::Lagged(_)) => break,
                    Ok(_) => {}
                    Err(RecvError::Closed) => return,
                }
            }
        }
    });
}

#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EncryptedChange {
    pub action: String,
    pub dir: Option<String>,
    pub video: Option<String>,
    pub node: Option<String>,
    pub to: Option<String>,
    pub phrase: Option<String>,
}

#[derive(Debug, Clone)]
pub struct EncryptedCopies {
    catalogue: Catalogue,
    config: Config,
    memberships: Memberships,
    names: Names,
    copies: horahora_encrypted::EncryptedCopies,
    settings: Settings,
}

impl EncryptedCopies {
    pub fn new(parts: &NodeParts, memberships: &Memberships, names: &Names, settings: &Settings) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            config: parts.config.clone(),
            memberships: memberships.clone(),
            names: names.clone(),
            copies: parts.encrypted.clone(),
            settings: settings.clone(),
        }
    }

    /// The status without the deletions that can be undone. This reads no video.
    pub fn status(&self) -> EncryptedStatus {
        let settings = self.config.settings.now().encrypted_copies;
        let own = self.copies.owner.status();
        let kept = self.copies.keeper.owners();
        let summaries = self.copies.restore.summaries().into_iter();
        EncryptedStatus {
            restores: summaries.map(|summary| RestoreSummary::new(summary, &self.names)).collect(),
            ..EncryptedStatus::new(&settings, &own, &kept, &self.names)
        }
    }

    /// The status with the latest deletions that can be undone.
    #[boxed]
    pub async fn full_status(&self) -> Result<EncryptedStatus, ApiError> {
        let service = self.clone();
        let read = spawn_blocking(move || service.copies.owner.pending_deletions());
        let pending = read.await.map_err(ApiError::ours)??;
        Ok(EncryptedStatus {
            undoable: pending.len() as u64,
            deletions: pending.into_iter().rev().take(MAX_LISTED_DELETIONS).map(Into::into).collect(),
            ..self.status()
        })
    }

    /// Size of the encrypted copies that this node stores for friends.
    pub fn stored_bytes(&self) -> u64 {
        self.copies.keeper.bytes()
    }

    /// Whether a friend stores an encrypted copy of any capture of a video.
    pub fn has_copy(&self, video: &VisibleVideo) -> bool {
        video.all_captures().any(|capture| !self.catalogue.encrypted.keepers_of(&capture).is_empty())
    }

    /// Whether an option or a variable decides, so that no form can.
    pub fn is_fixed(&self) -> bool {
        self.config.given.sets(SETTING)
    }

    /// The other members of this node's private groups.
    pub fn friends(&self) -> Vec<NodeId> {
        let groups = self.catalogue.groups();
        let mut friends = Vec::new();
        for view in groups.all().iter().filter(|view| !view.group.public && groups.takes_part(view)) {
            friends.extend(view.group.members.keys().copied().filter(|node| view.group.counts(node)));
        }
        friends.retain(|node| *node != self.catalogue.me());
        friends.sort_unstable();
        friends.dedup();
        friends
    }

    pub fn imported_folders(&self) -> Result<Vec<PathBuf>, ApiError> {
        Ok(folders::all(&self.catalogue.store)?.into_iter().map(|folder| folder.path).collect())
    }

    pub fn sizes(&self) -> EncryptedSizes {
        let wanted = self.copies.owner.status().wanted;
        let enabled = self.config.settings.now().encrypted_copies.choice;
        EncryptedSizes { enabled, videos: wanted.videos, bytes: wanted.bytes, friend_bytes: None }
    }

    /// The group of a ticket, with the sizes of the encrypted copies that joining can cause.
    #[boxed]
    pub async fn preview(&self, ticket: &str) -> Result<TicketPreview, ApiError> {
        let mut preview = self.memberships.preview(ticket).await?;
        let (_, ticket) = membership::read_ticket(ticket)?;
        let invite = ticket.invite().ok().filter(|invite| invite.role >= Role::Member);
        if let Some(invite) = invite.filter(|_| preview.group.as_ref().is_none_or(|group| group.private)) {
            let friend_bytes = match preview.group {
                Some(_) => self.copies.ask_size(&invite.issuer, &ticket.invite).await,
                None => None,
            };
            preview.encrypted_copies = Some(EncryptedSizes { friend_bytes, ..self.sizes() });
        }
        Ok(preview)
    }

    /// Applies the choice that came with a new ticket. Returns the sentence for the person, if copies are exchanged or the choice
    /// could not be saved. The ticket exists in either case.
    pub fn agree_by_invitation(&self, group: &GroupId, role: Role, named: Option<bool>) -> Option<String> {
        let is_private_membership = role >= Role::Member && !self.is_public(group);
        if let Err(error) = self.agree(named, is_private_membership) {
            return Some(tr("encrypted-unsaved").with("why", error.page_text()).into());
        }
        let sizes = self.sizes();
        (is_private_membership && sizes.enabled == Some(true))
            .then(|| format!("{} {}", tr("encrypted-on"), sizes.sentences()))
    }

    /// Applies the choice that came with joining. A read-only `config.toml` must not fail a join that has happened.
    pub fn agree_by_joining(&self, ticket: &str, named: Option<bool>) {
        let invite = membership::read_ticket(ticket).ok().and_then(|(_, ticket)| ticket.invite().ok());
        let group = invite.filter(|invite| invite.role >= Role::Member).map(|invite| invite.group);
        let saved = match group {
            Some(group) => self.agree_as_member(group, named),
            None => self.agree(named, false),
        };
        if let Err(error) = saved {
            tracing::warn!("could not save the choice about encrypted copies: {}", error.page_text());
        }
    }

    /// Carries out a decision. Returns its entry for the moderation log, which names no video and no folder.
    #[boxed]
    pub async fn change(&self, change: &EncryptedChange) -> Result<ActionText, ApiError> {
        let done = match change.action.as_str() {
            "on" | "off" => {
                self.set(change.action == "on")?;
                ActionText::new(|| tr("did-settings").with("keys", SETTING))
            }
            "leave-out" | "include" => {
                let dir = required(change.dir.as_deref(), "dir")?.into();
                let (service, is_left_out) = (self.clone(), change.action == "leave-out");
                let lang = Lang::now();
                let task = spawn_blocking(move || scope(lang, || service.set_left_out(dir, is_left_out)));
                task.await.map_err(ApiError::ours)??;
                ActionText::new(|| tr("did-settings").with("keys", "encrypted_copies_except"))
            }
            "undo" => {
                let video = required(change.video.as_deref(), "video")?;
                self.undo(&video.parse().map_err(|_| not_deleted())?).await?;
                ActionText::new(|| tr("did-encrypted-undo"))
            }
            "undo-all" => {
                for deletion in self.copies.owner.pending_deletions()? {
                    self.undo(&deletion.video).await?;
                }
                ActionText::new(|| tr("did-encrypted-undo"))
            }
            "restore" => {
                let phrase = required(change.phrase.as_deref(), "phrase")?;
                restore::begin(&self.copies.restore, phrase, change.dir.as_deref()).await?;
                ActionText::new(|| tr("did-encrypted-restore"))
            }
            "close-restore" => {
                restore::close(&self.copies.restore).await?;
                ActionText::new(|| tr("did-encrypted-close-restore"))
            }
            _ => self.change_for_friend(change).await?,
        };
        self.catalogue.events.emit(Event::Nodes);
        Ok(done)
    }

    async fn change_for_friend(&self, change: &EncryptedChange) -> Result<ActionText, ApiError> {
        let (step, done): (Change, fn() -> Text) = match change.action.as_str() {
            "freeze" => (Change::Freeze, || tr("did-encrypted-freeze")),
            "unfreeze" => (Change::Unfreeze, || tr("did-encrypted-unfreeze")),
            "release" => {
                let to = node_id(required(change.to.as_deref(), "to")?)?;
                (Change::Release(to), || tr("did-encrypted-release"))
            }
            "end" => (Change::End, || tr("did-encrypted-end")),
            "resume" => (Change::Resume, || tr("did-encrypted-resume")),
            "dismiss" => (Change::Dismiss, || tr("did-encrypted-dismiss")),
            "delete-now" => (Change::DeleteNow, || tr("did-encrypted-delete")),
            _ => {
                let message = "`action` must be on, off, leave-out, include, undo, undo-all, freeze, unfreeze, release, \
                               end, resume, dismiss, delete-now, restore or close-restore.";
                return Err(ApiError::bad("bad-change", message));
            }
        };
        let owner = node_id(required(change.node.as_deref(), "node")?)?;
        self.copies.keeper.change(owner, step).await.map_err(|error| match error {
            KeeperError::UnknownOwner => ApiError::not_found("unknown-node", tr("encrypted-unknown"))
                .with_text(tr("encrypted-unknown")),
            KeeperError::OwnKey => {
                ApiError::bad("bad-change", tr("encrypted-same-node")).with_text(tr("encrypted-same-node"))
            }
            KeeperError::Disk(_) => ApiError::ours(error),
        })?;
        let name = self.names.node(&owner);
        Ok(ActionText::new(|| done().with("name", &name)))
    }

    async fn undo(&self, video: &VideoId) -> Result<(), ApiError> {
        self.copies.owner.undo_deletion(video).await.map_err(|error| match error {
            UndoError::NotPending => not_deleted(),
            UndoError::Store(error) => error.into(),
        })
    }

    /// A group that has not admitted this node yet is unknown, and may be private.
    fn is_public(&self, group: &GroupId) -> bool {
        self.catalogue.groups().get(group).is_some_and(|view| view.group.public)
    }

    fn agree(&self, named: Option<bool>, is_private_membership: bool) -> Result<(), ApiError> {
        let current = self.config.settings.now().encrypted_copies.choice;
        new_value(named, current, is_private_membership).map_or(Ok(()), |is_on| self.set(is_on))
    }

    /// A ticket does not show whether its group is private, so the consent waits until the group is known.
    fn agree_as_member(&self, group: GroupId, named: Option<bool>) -> Result<(), ApiError> {
        let store = &self.catalogue.store;
        let key = [PENDING_PREFIX, group.to_bytes().as_slice()].concat();
        let setting = self.config.settings.now().encrypted_copies.choice;
        if self.catalogue.groups().get(&group).is_none() && new_value(named, setting, true) == Some(true) {
            store.put(&PENDING, &key, &PendingConsent { group, setting })?;
            // The join may have completed meanwhile.
            return self.apply_pending_consents();
        }
        store.remove(&PENDING, &key)?;
        self.agree(named, !self.is_public(&group))
    }

    fn apply_pending_consents(&self) -> Result<(), ApiError> {
        let (store, groups) = (&self.catalogue.store, self.catalogue.groups());
        for (key, consent) in store.scan(&PENDING, PENDING_PREFIX, None, usize::MAX)? {
            let Some(view) = groups.get(&consent.group).filter(|view| groups.takes_part(view)) else {
                continue;
            };
            store.remove(&PENDING, &key)?;
            if consent.turns_on(view.group.public, self.config.settings.now().encrypted_copies.choice) {
                self.set(true)?;
            }
        }
        Ok(())
    }

    fn set(&self, is_on: bool) -> Result<(), ApiError> {
        self.settings.set(&BTreeMap::from([(SETTING.to_owned(), is_on.to_string())])).map(drop)
    }

    /// This blocks. The paths of imported files have no links, so the folder's path must have none either.
    fn set_left_out(&self, dir: PathBuf, is_left_out: bool) -> Result<(), ApiError> {
        self.config.reload()?;
        let mut all = self.config.settings.now().encrypted_copies.left_out;
        let resolved = dir.canonicalize().ok().filter(|resolved| dir.is_absolute() && resolved.is_dir());
        let before = all.len();
        all.retain(|known| *known != dir && Some(known) != resolved.as_ref());
        if is_left_out {
            // A copied folder may be unplugged.
            let is_imported = self.imported_folders()?.contains(&dir);
            let folder = resolved.or(is_imported.then_some(dir)).filter(|folder| folder.to_str().is_some());
            all.push(folder.ok_or_else(|| bad_folder(|| tr("encrypted-no-folder")))?);
        } else if all.len() == before {
            return Err(bad_folder(|| tr("encrypted-not-left-out")));
        }
        self.settings.set_left_out(&all)
    }
}

/// The new value of the setting after a ticket was created or redeemed, if it changes. Only the members of private groups
/// exchange copies.
fn new_value(named: Option<bool>, current: Option<bool>, is_private_membership: bool) -> Option<bool> {
    let is_on = named.or(current).unwrap_or(true);
    (Some(is_on) != current && (is_private_membership || !is_on)).then_some(is_on)
}

fn required<'a>(value: Option<&'a str>, field: &str) -> Result<&'a str, ApiError> {
    let value = value.filter(|value| !value.is_empty());
    value.ok_or_else(|| ApiError::bad("bad-change", format!("This action needs `{field}`.")))
}

fn bad_folder(text: fn() -> Text) -> ApiError {
    ApiError::bad("no-such-folder", text()).with_text(text())
}

fn not_deleted() -> ApiError {
    ApiError::not_found("unknown-video", tr("encrypted-not-deleted")).with_text(tr("encrypted-not-deleted"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_join_turns_copies_on_only_for_a_private_group_and_without_a_later_choice() {
        let group = horahora_protocol::Cid::of(horahora_protocol::Codec::DagCbor, b"group");
        let consent = PendingConsent { group, setting: None };
        assert!(consent.turns_on(false, None));
        assert!(!consent.turns_on(true, None) && !consent.turns_on(false, Some(false)));
    }

    #[test]
    fn a_private_membership_turns_copies_on_unless_somebody_declines() {
        for (named, current, is_private_membership, expected) in [
            (None, None, true, Some(true)),
            (None, None, false, None),
            (None, Some(false), true, None),
            (None, Some(true), true, None),
            (Some(false), None, true, Some(false)),
            (Some(true), Some(false), true, Some(true)),
            (Some(true), None, false, None),
        ] {
            assert_eq!(new_value(named, current, is_private_membership), expected, "{named:?} {current:?}");
        }
    }
}
