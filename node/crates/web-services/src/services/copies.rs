//! The copies of videos on this node and on others.

use std::{collections::BTreeSet, sync::Arc};

use axum::http::StatusCode;
use horahora_accounts::Rank;
use horahora_archive::{
    jobs::Jobs,
    safety::{
        ArchiveState, Assessment, Census, EncryptedState, List, Safety, SafetyState, Summary, VersionCopies,
        undecided::{self, Cause, Undecided},
        unshared::{self, UnsharedVideo},
    },
};
use horahora_encrypted::owner::Owner;
use horahora_ledger::{
    catalogue::{Catalogue, Version},
    feeds::MembershipError,
    groups::View,
    reuse::Freshness,
    void_copies::Decision,
};
use horahora_net::fetch::Fetch;
use horahora_plan::{Action, Plan, Transfer};
use horahora_protocol::{NodeId, VideoId, manifest::Manifest};
use horahora_replication::{
    copies::{Planner, Remaining},
    peer_backup::PeerBackups,
};
use horahora_storage::tables::{BACKUP_AT, BACKUP_KEY, JobKey, VideoRow};
use horahora_system::{boxed, disk::size, tasks::spawn_blocking};
use horahora_user_actions::services::{
    names::Names,
    visibility::{Viewer, VisibleVideo},
};
use horahora_web::{Text, tr};

use crate::{
    error::ApiError,
    format::{date, duration, reason_text, time},
    services::{memberships::Memberships, videos::Videos},
    state::NodeParts,
};

/// A node with a full or partial copy of a video.
#[derive(Debug)]
pub struct Holder {
    pub node: NodeId,
    pub name: String,
    pub here: bool,
    pub blobs: u64,
    pub of: u64,
}

impl Holder {
    pub fn is_whole(&self) -> bool {
        self.blobs >= self.of
    }
}

/// An admin's response to a video that is lost or at risk.
#[derive(Debug, Clone, Copy)]
pub enum SafetyAction {
    DownloadAgain,
    GiveUp,
    /// Store a copy on this node.
    Keep,
}

/// Reports who stores a video, and which videos are at risk.
#[derive(Debug, Clone)]
pub struct Copies {
    catalogue: Catalogue,
    encrypted: Owner,
    fetch: Fetch,
    jobs: Jobs,
    safety: Safety,
    peer_backups: PeerBackups,
    planner: Planner,
    memberships: Memberships,
    names: Names,
    videos: Videos,
}

impl Copies {
    pub fn new(parts: &NodeParts, memberships: &Memberships, names: &Names, videos: &Videos) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            fetch: parts.fetch.clone(),
            encrypted: parts.encrypted.owner.clone(),
            jobs: parts.jobs.clone(),
            safety: parts.safety.clone(),
            peer_backups: parts.peer_backups.clone(),
            planner: parts.planner.clone(),
            memberships: memberships.clone(),
            names: names.clone(),
            videos: videos.clone(),
        }
    }

    /// Nodes with a copy: this node first, then connected nodes that report one.
    #[boxed]
    pub async fn holders(
        &self,
        viewer: Viewer,
        row: &VideoRow,
        manifest: Option<&Manifest>,
    ) -> Result<Vec<Holder>, ApiError> {
        let me = self.catalogue.me();
        let (Some(cid), Some(manifest)) = (row.manifest, manifest) else { return Ok(Vec::new()) };
        let stored = self.catalogue.holdings.get(&cid)?;
        let of = manifest.blobs().len() as u64;
        let here = Holder { node: me, name: self.names.reported(&me), here: true, blobs: stored.blobs, of };
        let answers = self.fetch.holders_for_page(cid).await;
        let mut others: Vec<_> = answers.holders.iter().map(|(node, stored)| (*node, stored.blobs)).collect();
        if !answers.silent.is_empty() {
            // A member's latest report takes the place of its answer.
            let reported = self.catalogue.holders(row)?.into_iter();
            others.extend(reported.filter(|node| answers.silent.contains(node)).map(|node| (node, of)));
        }
        let others = others.into_iter().map(|(node, blobs)| Holder {
            node,
            name: self.names.reported(&node),
            here: false,
            blobs,
            of,
        });
        let mut all: Vec<_> = (stored.blobs > 0).then_some(here).into_iter().chain(others).collect();
        for node in self.holders_of_other_captures(row)? {
            all.retain(|holder| holder.node != node);
            all.push(Holder { node, name: self.names.reported(&node), here: node == me, blobs: of, of });
        }
        all.retain(|holder| self.names.shows(viewer, &holder.node));
        all.sort_by_key(|holder| (!holder.here, !holder.is_whole(), holder.name.clone()));
        Ok(all)
    }

    /// Members that archived the same files each have their own capture, and do not report the shown one.
    fn holders_of_other_captures(&self, row: &VideoRow) -> Result<Vec<NodeId>, ApiError> {
        if row.all_captures().nth(1).is_none() {
            return Ok(Vec::new());
        }
        let shown = self.of_shown_version(row)?;
        let is_shown = |version: &Version| {
            version.captures.len() > 1 && Some(version.captures[0].manifest) == row.manifest
        };
        let mut holders = shown
            .filter(|copies| is_shown(&copies.version))
            .map_or_else(Vec::new, |copies| copies.count.holders);
        holders.retain(|node| *node == self.catalogue.me() || self.fetch.is_connected(node));
        Ok(holders)
    }

    /// The copies of the version that is played.
    pub fn of_shown_version(&self, row: &VideoRow) -> Result<Option<VersionCopies>, ApiError> {
        Ok(self.assess_shown(row)?.and_then(|found| found.versions.into_iter().next()))
    }

    /// While a group's version is played, the copies of the household's version are not measured against the group's rules.
    fn assess_shown(&self, row: &VideoRow) -> Result<Option<Assessment>, ApiError> {
        let Some(found) = self.safety.assess(row)? else { return Ok(None) };
        let household = [self.catalogue.groups().local()];
        if found.versions.iter().all(|copies| copies.version.groups != household) {
            return Ok(Some(found));
        }
        let shared = self.catalogue.captures.without_household(row)?;
        let of_groups = if shared.capture.is_some() { self.safety.assess(&shared)? } else { None };
        Ok(of_groups.filter(|assessment| assessment.is_ours).or(Some(found)))
    }

    /// The highest number of additional copies that the video's groups want.
    pub fn wanted(&self, row: &VideoRow) -> Result<u32, ApiError> {
        let groups = self.catalogue.groups_of_video(row)?;
        let views = groups.iter().filter_map(|group| self.catalogue.groups().get(group));
        let wanted = views.map(|view| self.catalogue.copies_of(&view.group.rules, row));
        Ok(wanted.collect::<Result<Vec<_>, _>>()?.into_iter().max().unwrap_or(0))
    }

    /// Explains why this node does or does not store a copy.
    pub fn why_here(&self, row: &VideoRow) -> Result<Text, ApiError> {
        let (Some(found), Some(plan)) = (self.assess_shown(row)?, self.planner.plan(row)?) else {
            return Ok(tr("copy-free"));
        };
        if found.blocked_since.is_some() {
            return Ok(tr("copy-blocked"));
        }
        if found.is_leftover() {
            return Ok(tr("copy-leftover"));
        }
        if found.lacks_audience {
            return Ok(tr("remedy-await-audience"));
        }
        if let Some(text) = self.encrypted_text(found.worst()) {
            return Ok(text);
        }
        let me = self.catalogue.me();
        let wanted = self.wanted(row)? + 1;
        let is_here = found.worst().holders.contains(&me);
        let is_safe = found.worst().state() == SafetyState::Safe;
        Ok(match &plan.action {
            Action::Fetch(fetch) if found.has_any_copy() || fetch.transfer != Transfer::NoSource => {
                self.transfer_text(row, fetch.transfer)?
            }
            _ if found.archive_state() == ArchiveState::Deleted => tr("safety-copies-deleted"),
            _ if wanted > 1 && !is_here && self.videos.deleted(&row.id)?.is_some() => tr("copy-deleted"),
            _ if !found.has_any_copy() => tr("copy-lost"),
            _ if wanted == 1 => tr("copy-free"),
            _ if is_here && is_safe => tr("copy-here").with("wanted", wanted),
            _ if is_here => tr("copy-here-lacking").with("wanted", wanted),
            _ if is_safe => tr("copy-enough").with("there", found.worst().copies()).with("wanted", wanted),
            _ => waiting_text(&plan, &me),
        })
    }

    /// Explains the state of a copy that this node must store and does not have.
    fn transfer_text(&self, row: &VideoRow, transfer: Transfer) -> Result<Text, ApiError> {
        Ok(match transfer {
            Transfer::Running => tr("copy-running"),
            Transfer::Deferred => tr("copy-deferred"),
            Transfer::Paused => tr("copy-paused"),
            Transfer::NoSource => tr("copy-no-source"),
            Transfer::NoSpace => tr("copy-no-space"),
            Transfer::Failed => {
                let job = self.jobs.queue().get(&JobKey::Keep { video: row.id.clone() })?;
                let reason = job.and_then(|job| reason_text(job.code, job.reason.as_ref()));
                tr("copy-failed").with("why", reason.unwrap_or_default())
            }
            Transfer::Due | Transfer::Queued => tr("copy-queued"),
        })
    }

    /// The sentence about the best encrypted copy of a version, unless a group's plain copies replace it.
    pub fn encrypted_text(&self, copies: &VersionCopies) -> Option<Text> {
        let best = copies.encrypted.first()?;
        let text = match best.state {
            _ if copies.is_only_encrypted() => tr("safety-encrypted-only"),
            EncryptedState::Shared => return None,
            EncryptedState::Counts => tr("safety-encrypted"),
            EncryptedState::PhraseUnsaved => tr("safety-encrypted-phrase"),
            EncryptedState::Unproved => tr("safety-encrypted-unproved"),
            EncryptedState::LacksAudience => tr("safety-encrypted-audience"),
            EncryptedState::SameStorage => tr("safety-encrypted-storage"),
            EncryptedState::Unreliable => tr("safety-encrypted-unreliable"),
            EncryptedState::Absent => tr("safety-encrypted-absent"),
            EncryptedState::Locked => tr("safety-encrypted-locked"),
        };
        Some(text.with("name", self.names.node(&best.keeper)))
    }

    /// Number of the changes that no friend or member has yet.
    pub fn unsent_changes(&self) -> Result<usize, ApiError> {
        let revisions = usize::try_from(self.encrypted.outdated().videos).unwrap_or_default();
        // Files first, because their change moves into the database.
        let files = usize::from(self.peer_backups.lacks_files()?);
        Ok(self.safety.unsent_changes()?.max(files) + revisions)
    }

    /// Number of the groups in which a restored node waits for a member. Their videos may be missing from all counts.
    #[must_use]
    pub fn awaited_groups(&self) -> usize {
        self.catalogue.out_of_date.awaited_groups().len()
    }

    /// Whether the recovery phrase alone would restore nothing, although members have a backup.
    pub fn needs_backup_file(&self) -> Result<bool, ApiError> {
        let last = self.catalogue.store.get(&BACKUP_AT, BACKUP_KEY)?;
        Ok(self.peer_backups.left()?.is_some_and(|left| super::health::needs_backup_file(last, &left)))
    }

    /// The totals of the archive.
    #[boxed]
    pub async fn summary(&self) -> Result<Arc<Summary>, ApiError> {
        let safety = self.safety.clone();
        Ok(spawn_blocking(move || safety.summary()).await.map_err(ApiError::ours)??)
    }

    /// This node, then the other members of its groups.
    #[boxed]
    pub async fn members(&self) -> Vec<NodeId> {
        let (me, joined) = (self.catalogue.me(), self.memberships.joined_groups().await);
        let of_group = |view: &Arc<View>| {
            view.group.members.keys().copied().filter(|node| view.group.counts(node)).collect::<Vec<_>>()
        };
        let others: BTreeSet<_> = joined.iter().flat_map(of_group).filter(|node| *node != me).collect();
        [me].into_iter().chain(others).collect()
    }

    /// The videos of these lists that the viewer may see and whose copies match now, newest first, and the key of the next page.
    pub async fn videos_where(
        &self,
        viewer: Viewer,
        (lists, freshness): (Vec<List>, Freshness),
        after: Option<Vec<u8>>,
        limit: usize,
        matches: impl Fn(&Census<'_>, &VideoRow, &Assessment) -> bool + Send + 'static,
    ) -> Result<(Vec<VisibleVideo>, Option<Vec<u8>>), ApiError> {
        check_may_filter(viewer)?;
        let (safety, videos) = (self.safety.clone(), self.videos.clone());
        let find = move || {
            let summary = safety.summary_with(freshness)?;
            let census = safety.census();
            videos.matching(
                viewer,
                after.as_deref(),
                (limit, usize::MAX),
                |after| Ok(summary.lists.page(&lists, after, limit)),
                |row| census.assess(row).ok().flatten().is_some_and(|found| matches(&census, row, &found)),
            )
        };
        spawn_blocking(find).await.map_err(ApiError::ours)?
    }

    /// The videos of which a restore brought back only the name. Their audience is unknown, so only admins get them.
    #[boxed]
    pub async fn unrestored(&self, viewer: Viewer) -> Result<Vec<UnsharedVideo>, ApiError> {
        if !viewer.is(Rank::Admin) {
            return Ok(Vec::new());
        }
        let safety = self.safety.clone();
        Ok(spawn_blocking(move || unshared::lost(&safety)).await.map_err(ApiError::ours)??)
    }

    #[boxed]
    pub async fn give_up_unrestored(&self) -> Result<(), ApiError> {
        unshared::give_up(&self.safety)?;
        Ok(self.catalogue.store.durable().await?)
    }

    /// The videos that wait for an admin of their group. A void capture may be forged, so only this node's admins get its title.
    #[boxed]
    pub async fn undecided(&self, viewer: Viewer) -> Result<Vec<Undecided>, ApiError> {
        let safety = self.safety.clone();
        let mut all =
            spawn_blocking(move || undecided::all(&safety.census())).await.map_err(ApiError::ours)??;
        all.retain(|one| match one.cause {
            Cause::Deleted(_) => self.videos.get(viewer, one.video.as_str()).is_ok(),
            Cause::Void(_) => viewer.is(Rank::Admin),
        });
        Ok(all)
    }

    /// The reason why a video waits, and the next step.
    pub fn undecided_text(&self, one: &Undecided) -> Result<String, ApiError> {
        let group = self.catalogue.groups().get(&one.group).map(|view| view.name.clone()).unwrap_or_default();
        let mut sentences = vec![match &one.cause {
            Cause::Deleted(nodes) => tr("undecided-deleted").with("names", self.names.nodes(nodes)),
            Cause::Void(copy) => tr("undecided-void").with("name", self.names.node(&copy.description.author)),
        }];
        let mut is_accepted = false;
        if let Cause::Void(copy) = &one.cause {
            let names = self.names.nodes(&copy.holders);
            is_accepted = copy.decision == Some(Decision::Accept) && !copy.holders.is_empty();
            sentences.push(match () {
                () if copy.holders.is_empty() => tr("undecided-no-holder"),
                () if is_accepted => tr("undecided-accepted").with("names", names),
                () => tr("undecided-hidden").with("names", names),
            });
        }
        if self.jobs.queue().is_capturing(&one.video)? {
            sentences.push(tr("safety-downloading"));
        } else if matches!(one.cause, Cause::Deleted(_))
            && self.jobs.pins().job_of(&one.video)?.is_some_and(|job| !job.state.ended())
        {
            sentences.push(tr("undecided-searching"));
        }
        sentences
            .extend((!one.may_decide && !is_accepted).then(|| tr("undecided-other").with("group", group)));
        Ok(sentences.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "))
    }

    /// Gets waiting videos back if `keep` is set, and otherwise gives them up for their groups. Changes nothing if one is refused.
    #[boxed]
    pub async fn decide(&self, viewer: Viewer, videos: &[VideoId], keep: bool) -> Result<(), ApiError> {
        let wanted: BTreeSet<_> = videos.iter().collect();
        let mut all = self.undecided(viewer).await?;
        all.retain(|one| wanted.contains(&one.video));
        let found: BTreeSet<_> = all.iter().map(|one| &one.video).collect();
        if let Some(unknown) = wanted.difference(&found).next() {
            let text = || tr("undecided-unknown").with("video", unknown.as_str());
            return Err(ApiError::not_found("unknown-video", text()).with_text(text()));
        }
        self.carry_out(&all, keep).await
    }

    /// A video may wait in several groups. This node decides in those of which it is an admin.
    async fn carry_out(&self, all: &[Undecided], keep: bool) -> Result<(), ApiError> {
        let allowed: BTreeSet<_> = all.iter().filter(|one| one.may_decide).map(|one| &one.video).collect();
        if all.iter().any(|one| !allowed.contains(&one.video)) {
            let text = || tr("undecided-not-admin");
            return Err(ApiError::new(StatusCode::FORBIDDEN, "not-allowed", text()).with_text(text()));
        }
        if keep && all.iter().any(|one| matches!(&one.cause, Cause::Void(copy) if copy.holders.is_empty())) {
            let text = || tr("undecided-no-holder");
            return Err(ApiError::new(StatusCode::CONFLICT, "no-hidden-copy", text()).with_text(text()));
        }
        for one in all.iter().filter(|one| one.may_decide) {
            self.jobs.decide(one, keep).await.map_err(MembershipError::Feeds)?;
        }
        Ok(())
    }

    /// The sentence about lost videos, with the nodes that had them. `None` if nothing is lost.
    pub fn loss(&self, summary: &Summary) -> Option<Text> {
        let lost = summary.count(SafetyState::Lost);
        let names: Vec<_> = summary.lost_with.iter().take(5).map(|node| self.names.node(node)).collect();
        let text = if names.is_empty() {
            tr("safety-loss")
        } else {
            tr("safety-loss-with").with("names", names.join(", "))
        };
        (lost > 0).then(|| text.with("n", lost))
    }

    /// The sentences about the copies that a member still has to make.
    pub fn remaining_text(&self, remaining: &Remaining) -> String {
        let amount = tr("copying-left").with("name", self.names.node(&remaining.node));
        let end = remaining.time.map_or_else(
            || if remaining.is_stalled { tr("copying-stalled") } else { tr("copying-time-unknown") },
            |left| {
                let text =
                    if left.is_provisional { tr("copying-time-provisional") } else { tr("copying-time") };
                text.with("time", time(left.ms / 1000))
            },
        );
        format!("{} {end}", amount.with("n", remaining.videos).with("size", size(remaining.bytes)))
    }

    /// Applies an action to videos. It is on the disk when this returns.
    #[boxed]
    pub async fn apply(&self, action: SafetyAction, videos: &[VisibleVideo]) -> Result<(), ApiError> {
        let lacks_copy =
            |found: Assessment| found.is_leftover() || !found.worst().holders.contains(&self.catalogue.me());
        for video in videos {
            match action {
                SafetyAction::DownloadAgain => _ = self.jobs.download_again(&video.id, true)?,
                SafetyAction::GiveUp => {
                    let deletions = undecided::deletions(&self.safety.census(), video)?;
                    if !deletions.is_empty() {
                        self.carry_out(&deletions, false).await?;
                    }
                    self.safety.give_up(video)?;
                }
                SafetyAction::Keep => {
                    if self.videos.check_taken_down(video).is_ok()
                        && self.safety.assess(video)?.is_some_and(lacks_copy)
                    {
                        self.jobs.pins().pin(video).await?;
                    }
                }
            }
        }
        Ok(self.catalogue.store.durable().await?)
    }
}

/// Returns an error unless the viewer may list videos by their safety.
pub(super) fn check_may_filter(viewer: Viewer) -> Result<(), ApiError> {
    if viewer.is(Rank::Trusted) {
        return Ok(());
    }
    let message = "Only users with the role trusted or higher can filter by safety.";
    Err(ApiError::new(StatusCode::FORBIDDEN, "rank-needed", message))
}

/// The steps to carry the videos on a disk, if copying takes weeks.
pub fn disk_advice(remaining: &[Remaining]) -> Option<String> {
    remaining.iter().any(Remaining::takes_weeks).then(|| tr("copying-by-disk").into())
}

/// Describes a version so that a user can tell it from the others.
pub fn version_name(version: &Version) -> String {
    let name = if version.height > 0 { tr("version-name") } else { tr("version-name-audio") };
    let name = name.with("length", duration(version.duration_ms)).with("height", version.height.to_string());
    name.with("date", date(version.fetched_at().0)).into()
}

/// Explains why this node adds no copy to a video that has too few.
fn waiting_text(plan: &Plan, me: &NodeId) -> Text {
    let placements = &plan.placements;
    match () {
        () if placements.iter().all(|one| one.bytes == 0) => tr("copy-no-holder"),
        () if placements.iter().all(|one| one.holders.len() >= one.wanted) => tr("copy-awaited"),
        () if placements.iter().all(|one| !one.is_short() || !one.awaited.is_empty()) => tr("copy-others"),
        () if placements.iter().any(|one| !one.stalled().is_empty()) => tr("copy-stalled"),
        () if placements.iter().any(|one| one.refused.contains(me)) => tr("copy-no-taker"),
        () => tr("copy-no-room"),
    }
}
