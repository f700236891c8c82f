//! The gate for every deletion of a video: by hand, by clean-up rules and by storage limits.
//!
//! [`Gate::clear`] gets full proofs from other members, which is slow. It returns a [`Clearance`], without which nothing can be
//! deleted. [`Gate::confirm`] repeats the other checks under the lock that records the deletion.
//!
//! Only plain copies are proof. Encrypted ones are removed with their video, so they permit no deletion. Nor does a member's own
//! capture of a private video's file, because the member can take it back.

use std::{fmt, sync::Arc};

use futures::future::BoxFuture;
use horahora_ledger::{
    catalogue::{Catalogue, Version},
    handovers, keeping,
};
use horahora_net::{PendingRemoval, fetch::Fetch};
use horahora_protocol::{Cid, NodeId, Timestamp, VideoId, group::Role};
use horahora_sources::{Ingest, Kind};
use horahora_storage::{
    db::StoreError,
    tables::{ENCODE, JOBS, JobKey, PACKAGE, State, VideoRow},
};
use horahora_system::clock;
use thiserror::Error;

use super::{
    equal_captures::authors::stored_by_author,
    gc::GarbageError,
    proofs::{Outcome, Prover, Purpose},
    safety::{Safety, VersionCopies},
};

mod endings;
mod evidence;
mod rules;
pub mod spot_check;

pub use endings::Ended;
pub(crate) use endings::releases_copy;
use evidence::Evidence;
use rules::{Objection, Pin, Present, Verdict};

/// The reason why a video was not deleted.
#[derive(Debug, Error)]
pub enum DeleteError {
    /// No reason was given.
    #[error("Enter a reason. Anyone who looks for this video on this node can read it.")]
    Reason,
    /// No other member has proved that it has these versions.
    #[error("No other connected member has a complete copy of this video.")]
    Last(Vec<Version>),
    /// Only for admins: the other copy has failed its proof.
    #[error(
        "Another member's copy is damaged or incomplete, so this is the last copy. Its repair has started; try again later."
    )]
    Damaged,
    /// Only for admins: a large proof has lost its connection.
    #[error("The other member went offline while it proved its copy. Try again when it is online.")]
    Interrupted,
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
    /// A mirrored copy gives way, and one of these members of its source must have each version.
    GiveWay(Vec<NodeId>),
    /// The plan releases a copy whose reason has ended.
    Ended(Ended),
}

impl Cause {
    /// Whether an admin has confirmed the deletion of this version as a last copy.
    fn names(&self, version: &Version) -> bool {
        matches!(self, Self::Admin { versions, .. } if versions.iter().any(|capture| version.has(capture)))
    }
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
    evidence: Vec<Evidence>,
    /// By the steady clock.
    cleared: Timestamp,
    pending: Vec<PendingRemoval>,
}

impl Clearance {
    /// Whether open jobs for the video do not delay its deletion.
    pub(crate) fn has_ended(&self) -> bool {
        matches!(self.cause, Cause::Ended(_))
    }

    /// The versions that are deleted without proof.
    #[must_use]
    pub fn unproven(&self) -> Vec<Cid> {
        let unproven = self.evidence.iter().filter(|one| one.verdict(&self.cause) != Verdict::Spare);
        unproven.map(|one| one.copies.version.id()).collect()
    }

    /// The versions whose last copy is deleted on purpose. `me` is this node.
    pub(crate) fn accepted_losses(&self, me: NodeId) -> Vec<Version> {
        self.versions_where(|one| one.accepts_loss(&self.cause, me))
    }

    fn versions_where(&self, matches: impl Fn(&Evidence) -> bool) -> Vec<Version> {
        self.evidence.iter().filter(|one| matches(one)).map(|one| one.copies.version.clone()).collect()
    }

    /// Fails if a version must stay, whatever the members that were not asked yet would prove.
    fn check_versions(&self) -> Result<(), DeleteError> {
        let Some(kept) = self.evidence.iter().find(|one| one.is_hopeless(&self.cause)) else { return Ok(()) };
        let is_admin = matches!(self.cause, Cause::Admin { .. });
        Err(if is_admin && kept.has(Outcome::Interrupted) {
            DeleteError::Interrupted
        } else if is_admin && kept.is_damaged() {
            DeleteError::Damaged
        } else {
            DeleteError::Last(self.versions_where(|one| one.is_hopeless(&self.cause)))
        })
    }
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
    pub prover: Prover,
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
    pub fn clear<'a>(
        &'a self,
        video: &'a VideoId,
        cause: Cause,
    ) -> BoxFuture<'a, Result<Clearance, DeleteError>> {
        Box::pin(async move {
            let mut clearance = self.prepare(video, cause)?;
            self.prove(&mut clearance).await?;
            // Marked before the last question, so that two nodes that delete the video at once do not rely on each other.
            clearance.pending =
                clearance.captures.iter().map(|capture| self.fetch.mark_pending_removal(*capture)).collect();
            for evidence in &mut clearance.evidence {
                evidence.refresh(&self.prover).await;
            }
            clearance.check_versions()?;
            let on_site =
                clearance.versions_where(|one| one.verdict(&clearance.cause) == Verdict::ConfirmedIfOnSite);
            if !on_site.is_empty() {
                self.check_site(&clearance.video, on_site).await?;
            }
            clearance.cleared = clock::steady();
            Ok(clearance)
        })
    }

    /// Clears a copy whose mirror or offer has ended, without proofs. The admin who ended it has confirmed the last known copies.
    ///
    /// # Errors
    /// If the plan keeps the copy.
    pub fn clear_ended(&self, video: &VideoId, ended: Ended) -> Result<Clearance, DeleteError> {
        match self.catalogue.video(video)? {
            Some(row) if releases_copy(self, &row, ended)? => self.prepare(video, Cause::Ended(ended)),
            _ => Err(self.interest(video)?.map_or(DeleteError::Busy, DeleteError::Wanted)),
        }
    }

    /// Whether [`Gate::clear`] can succeed, as far as that is known without reading any copy.
    #[must_use]
    pub fn may_clear(&self, video: &VideoId, cause: Cause) -> bool {
        self.prepare(video, cause).is_ok()
    }

    /// Whether a deletion needs the proof of a version whose other holders are all offline.
    pub fn awaits_holder(&self, video: &VideoId, cause: &Cause) -> Result<bool, StoreError> {
        let Some(video) = self.catalogue.video(video)? else { return Ok(false) };
        for copies in self.stored_versions(&video)?.iter().filter(|copies| !cause.names(&copies.version)) {
            if !self.reliable_holders(copies)?.is_empty() && self.staying_holders(copies)?.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Checks that nobody wants the video, and that its proofs still apply. Call it under the lock that records the deletion.
    ///
    /// # Errors
    /// The reason why the video must stay.
    pub fn confirm(&self, clearance: &Clearance) -> Result<(), DeleteError> {
        let store = &self.catalogue.store;
        let id = &clearance.video.id;
        if self.awaits_decisions(clearance)? {
            return Err(DeleteError::Busy);
        }
        let present = Present {
            cleared: clearance.cleared,
            has_changed: self.has_changed(clearance)?,
            is_accepted: keeping::is_accepted(store, id)?,
            is_awaited: self.is_awaited(clearance)?,
            pin: match keeping::pinned_at(store, id)? {
                None => Pin::None,
                pinned if pinned == clearance.pinned => Pin::Earlier,
                Some(_) => Pin::New,
            },
            user_interest: self.user_interest(id)?,
        };
        match rules::objection(&clearance.cause, present, clock::steady()) {
            Some(Objection::Busy) => Err(DeleteError::Busy),
            Some(Objection::Wanted(interest)) => Err(DeleteError::Wanted(interest)),
            None => Ok(()),
        }
    }

    /// The reason why a video is never deleted automatically, if there is one.
    pub fn interest(&self, video: &VideoId) -> Result<Option<Interest>, StoreError> {
        match keeping::pinned_at(&self.catalogue.store, video)? {
            Some(_) => Ok(Some(Interest::Pinned)),
            None => self.user_interest(video),
        }
    }

    /// The same without pins.
    pub fn user_interest(&self, video: &VideoId) -> Result<Option<Interest>, StoreError> {
        (self.users.0)(video)
    }

    /// The versions of a video that a deletion would remove from this node, or whose last copies are encrypted ones.
    pub fn stored_versions(&self, video: &VideoRow) -> Result<Vec<VersionCopies>, StoreError> {
        let mut stored = Vec::new();
        for copies in self.safety.assess(video)?.map_or_else(Vec::new, |assessment| assessment.versions) {
            let mut has_data = copies.holders.contains(&self.catalogue.me())
                || (copies.holders.is_empty() && !copies.encrypted.is_empty());
            for capture in &copies.version.captures {
                has_data |= self.catalogue.holdings.get(&capture.manifest)?.blobs > 0;
            }
            if has_data && self.is_private(&copies.version)? {
                stored.push(copies);
            } else if has_data {
                stored.extend(self.by_author(copies)?);
            }
        }
        Ok(stored)
    }

    /// Divides a version that several members have added. Each can take its capture back, so one is no proof for another.
    fn by_author(&self, copies: VersionCopies) -> Result<Vec<VersionCopies>, StoreError> {
        let parts = stored_by_author(&self.catalogue, &copies.version)?;
        let narrow = |version: Version| {
            let mut part = VersionCopies { version, ..copies.clone() };
            let reported = self.catalogue.reported_holders(&part.version);
            part.count.holders.retain(|node| *node == self.catalogue.me() || reported.contains(node));
            part
        };
        Ok(if parts.is_empty() { vec![copies] } else { parts.into_iter().map(narrow).collect() })
    }

    /// Whether an admin of a group still has to decide after this node has deleted the last copy of a version.
    #[must_use]
    pub fn needs_confirmation(&self, version: &Version) -> bool {
        let mut views = version.groups.iter().filter_map(|group| self.catalogue.groups().get(group));
        views.any(|view| {
            view.group.is_governed() && view.group.role(&self.catalogue.me()) == Some(Role::Member)
        })
    }

    /// The other connected members that report a copy of a version and are not about to leave.
    pub fn staying_holders(&self, copies: &VersionCopies) -> Result<Vec<NodeId>, StoreError> {
        let mut holders = self.reliable_holders(copies)?;
        holders.retain(|node| self.fetch.is_connected(node));
        Ok(holders)
    }

    /// The same, including offline members.
    fn reliable_holders(&self, copies: &VersionCopies) -> Result<Vec<NodeId>, StoreError> {
        if self.is_private(&copies.version)? {
            return Ok(Vec::new());
        }
        let leaving = handovers::leaving(&self.catalogue.store, self.catalogue.groups())?;
        let stays = |node: &&NodeId| {
            !self.catalogue.copies().stores.are_shared(node, &self.catalogue.me())
                && self.catalogue.reputation(node).failing.is_none()
                && !leaving.iter().any(|one| one.node == **node && copies.version.groups.contains(&one.group))
        };
        Ok(copies.holders.iter().filter(stays).copied().collect())
    }

    /// Whether this node has made captures of a version, and has shared none of them.
    fn is_private(&self, version: &Version) -> Result<bool, StoreError> {
        let (captures, mut groups) = (&self.catalogue.captures, Vec::new());
        for capture in version.captures.iter().filter(|capture| capture.author == self.catalogue.me()) {
            if !captures.is_made_for_others(&capture.id)? {
                groups.push(captures.groups_of(&capture.id)?);
            }
        }
        Ok(!groups.is_empty() && groups.iter().all(|groups| *groups == [self.catalogue.groups().local()]))
    }

    /// Does the checks that need no other node.
    fn prepare(&self, video: &VideoId, cause: Cause) -> Result<Clearance, DeleteError> {
        let video = self.catalogue.video(video)?.ok_or(DeleteError::Busy)?;
        let mut evidence = Vec::new();
        for copies in self.stored_versions(&video)? {
            let was_damaged = copies
                .version
                .captures
                .iter()
                .any(|capture| self.catalogue.copies().has_disproved(&capture.id));
            let mut candidates = self.staying_holders(&copies)?;
            if let Cause::GiveWay(provers) = &cause {
                candidates.retain(|node| provers.contains(node));
            }
            evidence.push(Evidence { copies, candidates, was_damaged, outcomes: Vec::new() });
        }
        let captures = video.all_captures().collect();
        let pinned = keeping::pinned_at(&self.catalogue.store, &video.id)?;
        let clearance = Clearance {
            video,
            cause,
            captures,
            pinned,
            evidence,
            cleared: clock::steady(),
            pending: Vec::new(),
        };
        self.confirm(&clearance)?;
        clearance.check_versions()?;
        Ok(clearance)
    }

    async fn prove(&self, clearance: &mut Clearance) -> Result<(), DeleteError> {
        let (purpose, needed) =
            (Purpose::Deletion(clearance.video.id.clone()), rules::proofs_needed(&clearance.cause));
        let sizes = clearance.evidence.iter().map(|one| one.copies.version.bytes);
        let bytes = sizes.fold(0, u64::saturating_add).saturating_mul(needed as u64);
        let mut run = self.prover.begin(purpose.clone(), bytes);
        for evidence in &mut clearance.evidence {
            evidence.collect(&mut run, needed).await?;
        }
        let checked = clearance.check_versions();
        if checked.is_ok() || !clearance.evidence.iter().any(|one| one.has(Outcome::Interrupted)) {
            self.prover.forget(&purpose)?;
        }
        checked
    }

    /// Whether an automatic deletion waits, because this node may lack a later pin or rule.
    fn awaits_decisions(&self, Clearance { video, cause, .. }: &Clearance) -> Result<bool, StoreError> {
        match cause {
            Cause::Admin { .. } => Ok(false),
            _ => self.catalogue.out_of_date.delays_deletion(&self.catalogue.groups_of_video(video)?),
        }
    }

    /// Whether a video has a new capture or copy, or one of its proofs is about a holder, revision or group of the past.
    fn has_changed(&self, clearance: &Clearance) -> Result<bool, StoreError> {
        let Some(video) = self.catalogue.video(&clearance.video.id)? else { return Ok(true) };
        let versions = self.safety.assess(&video)?.map_or_else(Vec::new, |found| found.versions);
        for evidence in &clearance.evidence {
            for (holder, manifest) in evidence.proofs() {
                let is_same = |now: &&VersionCopies| {
                    now.version.captures.iter().any(|capture| capture.manifest == manifest)
                        && evidence
                            .copies
                            .version
                            .groups
                            .iter()
                            .all(|group| now.version.groups.contains(group))
                };
                let Some(now) = versions.iter().find(is_same) else { return Ok(true) };
                if !self.reliable_holders(now)?.contains(&holder) {
                    return Ok(true);
                }
            }
        }
        let has_arrived = |now: &VersionCopies| {
            now.holders.contains(&self.catalogue.me())
                && !clearance.evidence.iter().any(|one| now.version.has(&one.copies.version.id()))
        };
        Ok(versions.iter().any(has_arrived)
            || video.all_captures().any(|capture| !clearance.captures.contains(&capture)))
    }

    /// Whether other members store a capture whose first encode is still to be made. Only its author can add it.
    fn is_awaited(&self, clearance: &Clearance) -> Result<bool, StoreError> {
        let mut holders = clearance.evidence.iter().flat_map(|one| &one.copies.holders);
        if holders.all(|holder| *holder == self.catalogue.me()) {
            return Ok(false);
        }
        for (capture, rung) in
            clearance.captures.iter().flat_map(|capture| [(*capture, PACKAGE), (*capture, ENCODE)])
        {
            let key = JobKey::Rendition { capture, rung: rung.to_owned() };
            let job = self.catalogue.store.get(&JOBS, key.text().as_bytes())?;
            if job.is_some_and(|job| matches!(job.state, State::Queued | State::Running)) {
                return Ok(true);
            }
        }
        Ok(false)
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
        let is_offered = |version: &Version| rules::is_offered(version.duration_ms, offered_ms);
        if versions.iter().all(is_offered) { Ok(()) } else { Err(DeleteError::ChangedOnSite) }
    }
}
