//! The side of the node whose videos are copied.
//!
//! [`needs`] follows the captures that need a copy, and [`friends`] the members that can store one. Each of these members has a
//! [`link`], which offers objects and has them proved. [`objects`] encrypts on request, so this node stores no ciphertext.

use std::{collections::BTreeSet, fmt, time::Duration};

use bytes::Bytes;
use horahora_ledger::events::Event;
use horahora_protocol::{Cid, NodeId, VideoId};
use horahora_storage::db::StoreError;
use horahora_system::{boxed, opaque::Opaque, tasks::spawn_blocking};
use tokio::{
    sync::{Notify, watch},
    time::sleep,
};

use crate::Deps;

mod contact;
mod deletions;
mod friends;
mod link;
mod needs;
mod objects;
mod proofs;
mod rules;
mod status;
mod survey;

pub use deletions::{PendingDeletion, UndoError};
use friends::Friends;
use needs::Needs;
use objects::Objects;
pub use status::{Amount, KeeperState, KeeperStatus, OwnerStatus};

/// Time in which changes are collected, so that an import does not wake the links for each row.
const PAUSE: Duration = Duration::from_millis(500);
/// Interval in which absences are noticed, and a failed survey is repeated.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Handle to this node's encrypted copies at other members. Cheap to clone.
#[derive(Clone)]
pub struct Owner(Opaque<Shared>);

impl fmt::Debug for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Owner")
    }
}

/// The parts that all links use.
struct Shared {
    deps: Deps,
    needs: Needs,
    friends: Friends,
    objects: Objects,
    /// Wakes all links.
    news: watch::Sender<()>,
    /// Starts a pass over all captures.
    resurvey: Notify,
}

impl Owner {
    /// Starts to follow the captures and the members.
    #[must_use]
    pub fn start(deps: Deps) -> Self {
        deps.catalogue.store.changed_captures().follow();
        let shared = Opaque::new(Shared {
            needs: Needs::new(deps.catalogue.clone()),
            friends: Friends::default(),
            objects: Objects::new(&deps),
            news: watch::Sender::new(()),
            resurvey: Notify::new(),
            deps,
        });
        shared.deps.tasks.keep("encrypted-owner", follow(shared.clone()));
        Self(shared)
    }

    /// The sizes and the state of each friend. This reads only memory.
    #[must_use]
    pub fn status(&self) -> OwnerStatus {
        status::of(&self.0)
    }

    /// The videos whose copy lacks their last revision, as after new subtitles.
    #[must_use]
    pub fn outdated(&self) -> Amount {
        self.0.needs.totals().outdated
    }

    /// The videos that have no proved copy at any other friend that stays.
    #[must_use]
    pub fn only_at(&self, keeper: &NodeId) -> Amount {
        self.0.needs.only_at(keeper)
    }

    /// Whether this node sends new copies, and another friend that stays accepts them and has disk space.
    #[must_use]
    pub fn has_room_elsewhere(&self, keeper: &NodeId) -> bool {
        status::has_room_elsewhere(&self.0, keeper)
    }

    /// The deleted videos whose copies still exist, the next one to go first.
    pub fn pending_deletions(&self) -> Result<Vec<PendingDeletion>, StoreError> {
        deletions::pending(&self.0.deps.catalogue)
    }

    /// Cancels the deletion of a video's copies, and fetches the video again.
    #[boxed]
    pub async fn undo_deletion(&self, video: &VideoId) -> Result<(), UndoError> {
        deletions::undo(&self.0.deps, video).await
    }

    /// Whether a node may fetch an object, because it was offered to that node.
    #[must_use]
    pub fn may_pull(&self, node: &NodeId, of: &Cid) -> bool {
        let catalogue = &self.0.deps.catalogue;
        catalogue.encrypted.get(node, of).is_some() && catalogue.groups().is_fellow(node)
    }

    /// Makes a ciphertext of an object. If `cid` is `of`, that is its encrypted manifest.
    pub async fn ciphertext(&self, of: Cid, cid: Cid) -> Option<Bytes> {
        self.0.objects.ciphertext(of, cid).await
    }

    /// Handles a keeper's message that something has changed. It is only a hint, so the link asks for the status itself.
    pub fn notice(&self, keeper: &NodeId) {
        self.0.friends.note_notice(keeper);
        self.0.news.send_replace(());
    }
}

/// Keeps the needs and the friends current, and starts a link to each friend.
async fn follow(shared: Opaque<Shared>) {
    let Deps { catalogue, feeds, log, net, settings, tasks, .. } = &shared.deps;
    let mut peers = net.peers_changed();
    let mut entries = feeds.moved();
    let mut options = settings.changes();
    let mut rows = catalogue.encrypted.changed();
    let mut batches = log.batches();
    let mut linked = BTreeSet::new();
    let mut surveyed = None;
    loop {
        let choices = settings.now().encrypted_copies;
        let changed = catalogue.store.changed_captures().take();
        let is_full_pass = surveyed.as_ref() != Some(&choices.left_out);
        let surveyor = shared.clone();
        let left_out = choices.left_out.clone();
        let survey = spawn_blocking(move || {
            let Shared { deps, needs, friends, .. } = &*surveyor;
            needs.set_staying(friends.refresh(deps)?);
            let survey = survey::Survey { catalogue: &deps.catalogue, choices: &choices, needs };
            if is_full_pass { survey.all() } else { survey.changed(&changed) }
        });
        let surveyed_now = survey.await.map_err(anyhow::Error::from).and_then(|done| Ok(done?));
        if let Err(error) = surveyed_now {
            tracing::error!("could not find the videos that need encrypted copies: {error}");
            surveyed = None;
            sleep(CHECK_INTERVAL).await;
            continue;
        }
        surveyed = Some(left_out);
        for keeper in shared.friends.to_link(&shared.deps).into_iter().filter(|node| linked.insert(*node)) {
            tasks.keep("encrypted-link", link::run(shared.clone(), keeper));
        }
        shared.news.send_replace(());
        sleep(PAUSE).await;
        tokio::select! {
            () = catalogue.store.changed_captures().some() => {}
            () = shared.resurvey.notified() => surveyed = None,
            Ok(()) = rows.changed() => catalogue.events.emit(Event::Copies(None)),
            Ok(()) = batches.changed() => {}
            Ok(()) = entries.changed() => {}
            Ok(()) = peers.changed() => {}
            Ok(()) = options.changed() => {}
            () = sleep(CHECK_INTERVAL) => {}
        }
    }
}
