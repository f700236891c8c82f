//! The gate for every deletion of a video: by hand, by clean-up rules and by storage limits.
//!
//! [`Gate::clear`] gets proofs from other members, which takes time. It returns a [`Clearance`], without which nothing can be
//! deleted. [`Gate::confirm`] repeats the other checks under the lock that records the deletion.

use std::{fmt, sync::Arc};

use horahora_ledger::{
    catalogue::{Catalogue, Version},
    handovers,
};
use horahora_net::{PendingRemoval, fetch::Fetch};
use horahora_protocol::{Cid, NodeId, Timestamp, VideoId};
use horahora_sources::{Ingest, Kind};
use horahora_storage::{
    db::StoreError,
    tables::{KEPT, MIRRORED, VideoRow},
};
use thiserror::Error;

use super::{
    gc::GarbageError,
    safety::{Safety, VersionCopies},
};

mod proof;

/// Sites round the length of a video to seconds.
const SITE_ROUNDING_MS: u64 = 1_000;

/// The reason why a video was not deleted.
#[derive(Debug, Error)]
pub enum DeleteError {
    /// No reason was given.
    #[error("Enter a reason. Anyone who looks for this video on this node can read it.")]
    Reason,
    /// No other member has proved that it has these versions.
    #[error("No other connected member has a complete copy of this video.")]
    Last(Vec<Version>),
    /// The original site no longer offers the version that only this node has.
    #[error("The original site no longer offers this video in the same length, so the last copy stays.")]
    ChangedOnSite,
    /// Somebody wants to keep or watch the video.
    #[error(
        "Somebody on this node wants to keep or watch this video. To delete it anyway, confirm this with `wanted`."
    )]
    Wanted(Interest),
    /// A job is processing the video.
    #[error("This video is being processed right now. Try again when that is done.")]
    Busy,
    /// The garbage collector could not delete the blobs.
    #[error(transparent)]
    Garbage(#[from] GarbageError),
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Videos that were not deleted, each with its reason.
pub type Refusals = Vec<(VideoId, DeleteError)>;

/// A sign that somebody still wants a video.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Interest {
    /// Somebody chose to keep a copy on this node.
    Pinned,
    /// The video is a favourite or in a list.
    Listed,
    /// The video is in somebody's Watch later.
    WatchLater,
    /// Somebody has watched a part of it.
    Unfinished,
}

/// Finds out whether a user wants a video. Accounts belong to a higher layer, which provides this function.
#[derive(Clone)]
pub struct UserInterest(pub Arc<FindInterest>);

/// The function of a [`UserInterest`].
pub type FindInterest = dyn Fn(&VideoId) -> Result<Option<Interest>, StoreError> + Send + Sync;

impl fmt::Debug for UserInterest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("UserInterest")
    }
}

/// The cause of a deletion, with the permissions that come with it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cause {
    /// An admin deletes the video.
    Admin {
        /// Captures whose versions may be deleted although no other member has them.
        versions: Vec<Cid>,
        /// Whether the video may be deleted although a user wants it.
        wanted: bool,
    },
    /// A clean-up rule matches the video.
    Rule(LastCopies),
    /// Disk space is needed, and this number of other members must have each version.
    Space(usize),
}

/// The rights of a clean-up rule over a version that no other member has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LastCopies {
    /// It stays.
    Keep,
    /// It is deleted if its site offers it at this moment.
    DeleteIfOnSite,
    /// It is deleted.
    Delete,
}

/// Permission to delete a video. Until it is dropped, other nodes cannot rely on this node's copy.
#[derive(Debug)]
pub struct Clearance {
    /// The video.
    pub video: VideoRow,
    cause: Cause,
    /// The captures that were checked.
    captures: Vec<Cid>,
    /// The pin that existed when an admin asked for the deletion.
    pinned: Option<Timestamp>,
    _pending: Vec<PendingRemoval>,
}

/// The gate. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Gate {
    /// Videos and captures.
    pub catalogue: Catalogue,
    /// Copies of videos.
    pub safety: Safety,
    /// Requests to other nodes.
    pub fetch: Fetch,
    /// Requests to the original sites.
    pub ingest: Ingest,
    /// Lists and playback positions of users.
    pub users: UserInterest,
}

impl Gate {
    /// Checks whether a video may be deleted from this node.
    ///
    /// # Errors
    /// The reason why the video must stay.
    pub async fn clear(&self, video: &VideoId, cause: Cause) -> Result<Clearance, DeleteError> {
        let video = self.catalogue.video(video)?.ok_or(DeleteError::Busy)?;
        let captures: Vec<_> = video.all_captures().collect();
        // Marked first, so that nodes that delete the same video at this moment do not rely on this copy.
        let _pending = captures.iter().map(|capture| self.fetch.mark_pending_removal(*capture)).collect();
        let pinned = self.catalogue.store.get(&KEPT, video.id.as_str().as_bytes())?;
        let clearance = Clearance { video, cause, captures, pinned, _pending };
        self.confirm(&clearance)?;
        let needed = if let Cause::Space(members) = clearance.cause { members } else { 1 };
        let mut unproven = Vec::new();
        for copies in self.stored_versions(&clearance.video)? {
            let members = self.staying_holders(&copies)?;
            if !proof::is_stored_by(self, &copies.version, &members, needed).await? {
                unproven.push(copies.version);
            }
        }
        match &clearance.cause {
            _ if unproven.is_empty() => {}
            Cause::Admin { versions, .. }
                if unproven.iter().all(|version| versions.iter().any(|capture| version.has(capture))) => {}
            Cause::Rule(LastCopies::Delete) => {}
            Cause::Rule(LastCopies::DeleteIfOnSite) => self.check_site(&clearance.video, unproven).await?,
            Cause::Admin { .. } | Cause::Rule(LastCopies::Keep) | Cause::Space(_) => {
                return Err(DeleteError::Last(unproven));
            }
        }
        Ok(clearance)
    }

    /// Checks that nobody wants the video, and that it has no new version. Call it under the lock that records the deletion.
    ///
    /// # Errors
    /// The reason why the video must stay.
    pub fn confirm(&self, clearance: &Clearance) -> Result<(), DeleteError> {
        let Clearance { video, cause, captures, pinned, .. } = clearance;
        let (key, now) = (video.id.as_str().as_bytes(), self.catalogue.video(&video.id)?);
        let is_for_group =
            matches!(cause, Cause::Rule(_)) && self.catalogue.store.get(&MIRRORED, key)?.is_some();
        if is_for_group
            || now.is_none_or(|now| now.all_captures().any(|capture| !captures.contains(&capture)))
        {
            return Err(DeleteError::Busy);
        }
        let interest = match cause {
            // Only admins pin videos, so their deletion also ends an earlier pin.
            Cause::Admin { .. }
                if self.catalogue.store.get(&KEPT, key)?.is_some_and(|now| Some(now) != *pinned) =>
            {
                Some(Interest::Pinned)
            }
            Cause::Admin { wanted: true, .. } => None,
            Cause::Admin { .. } => self.user_interest(&video.id)?,
            Cause::Rule(_) | Cause::Space(_) => self.interest(&video.id)?,
        };
        interest.map_or(Ok(()), |interest| Err(DeleteError::Wanted(interest)))
    }

    /// The reason why a video is never deleted automatically, if there is one.
    pub fn interest(&self, video: &VideoId) -> Result<Option<Interest>, StoreError> {
        match self.catalogue.store.get(&KEPT, video.as_str().as_bytes())? {
            Some(_) => Ok(Some(Interest::Pinned)),
            None => self.user_interest(video),
        }
    }

    /// The same without pins.
    pub fn user_interest(&self, video: &VideoId) -> Result<Option<Interest>, StoreError> {
        (self.users.0)(video)
    }

    /// The versions of a video that a deletion would remove from this node.
    pub fn stored_versions(&self, video: &VideoRow) -> Result<Vec<VersionCopies>, StoreError> {
        let mut stored = Vec::new();
        for copies in self.safety.assess(video)?.map_or_else(Vec::new, |assessment| assessment.versions) {
            let mut has_data = copies.holders.contains(&self.catalogue.me());
            for capture in &copies.version.captures {
                has_data |= self.catalogue.holdings.get(&capture.manifest)?.blobs > 0;
            }
            stored.extend(has_data.then_some(copies));
        }
        Ok(stored)
    }

    /// The other connected members that report a copy of a version and are not about to leave.
    pub fn staying_holders(&self, copies: &VersionCopies) -> Result<Vec<NodeId>, StoreError> {
        let leaving = handovers::leaving(&self.catalogue.store, self.catalogue.groups())?;
        let stays = |node: &&NodeId| {
            self.fetch.is_connected(node)
                && self.catalogue.reputation(node).failing.is_none()
                && !leaving.iter().any(|one| one.node == **node && copies.version.groups.contains(&one.group))
        };
        Ok(copies.holders.iter().filter(stays).copied().collect())
    }

    /// Checks that the original site offers all these versions now.
    async fn check_site(&self, video: &VideoRow, versions: Vec<Version>) -> Result<(), DeleteError> {
        let offered_ms = match self.ingest.ask(&video.url).await {
            Err(failure) if failure.is_removal() => return Err(DeleteError::ChangedOnSite),
            Ok(Some(found)) if found.kind == Kind::Video => {
                found.first.first().and_then(|item| item.duration_s).map(|seconds| (seconds * 1_000.0) as u64)
            }
            Ok(_) | Err(_) => None,
        };
        let Some(offered_ms) = offered_ms else { return Err(DeleteError::Last(versions)) };
        let is_offered = |version: &Version| version.duration_ms.abs_diff(offered_ms) < SITE_ROUNDING_MS;
        if versions.iter().all(is_offered) { Ok(()) } else { Err(DeleteError::ChangedOnSite) }
    }
}
