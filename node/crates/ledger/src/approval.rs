//! Approval before a video is fetched or shown: the verdicts of members on videos, creators and tags, and their effect
//! on videos.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use horahora_protocol::{
    NodeId, Timestamp, VideoId,
    approval::{self, Approve, Rules, Ruling, Step, Subject, Verdict},
    entry::Entry,
    group::{GroupId, Role},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{
        ApprovalHold, CAPTURES, CREATORS, CaptureRow, Code, VIDEOS, VideoRow, creator_key, subject_key,
    },
};
use horahora_system::clock;

use self::votes::{Vote, Votes};
use super::groups::{Groups, View};

mod votes;

/// Verdicts of members, under `group ‖ step and kind ‖ subject`.
const VERDICTS: Table<Votes> = Table::named("verdicts");

/// The nodes that have written a verdict, under [`judge_key`].
const JUDGES: Table<bool> = Table::named("verdicts");

/// Maximum number of a creator's videos searched for one that the group already has.
const CREATOR_VIDEOS: usize = 200;

/// The verdict that is in effect for a subject.
#[derive(Debug, Clone)]
pub struct VerdictRow {
    /// Video, creator or tag.
    pub subject: Subject,
    pub ruling: Ruling,
    pub at: Timestamp,
    /// Author of the verdict.
    pub by: NodeId,
    pub reason: String,
}

/// Handle to the approvals of all groups. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Approvals {
    store: Store,
    groups: Groups,
    revision: Arc<AtomicU64>,
}

impl Approvals {
    #[must_use]
    pub fn new(store: Store, groups: Groups) -> Self {
        Self { store, groups, revision: Arc::default() }
    }

    #[must_use]
    pub fn rules(&self, group: &GroupId) -> Rules {
        self.groups.get(group).map(|view| view.group.rules.clone()).unwrap_or_default()
    }

    /// A number that grows whenever the rules, members or admins of a group with approvals change.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.revision.load(Ordering::Relaxed)
    }

    pub(crate) fn note_change(&self, view: &View) -> Result<(), StoreError> {
        if view.group.rules_number > 0 || view.group.is_governed() || self.has_verdicts(&view.id)? {
            self.revision.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Whether a node has written a verdict in a group.
    pub fn has_verdicts_of(&self, group: &GroupId, node: &NodeId) -> Result<bool, StoreError> {
        Ok(self.store.get(&JUDGES, &judge_key(group, node))?.is_some())
    }

    /// The time of the latest verdict on a subject that counts with at least this role.
    pub fn judged_at(
        &self,
        group: &GroupId,
        step: Step,
        subject: &Subject,
        role: Role,
    ) -> Result<Option<Timestamp>, StoreError> {
        let found =
            self.store.get(&VERDICTS, &subject_key(group, step, subject))?.zip(self.groups.get(group));
        Ok(found.and_then(|(votes, view)| votes.counting(&view.group, role).map(|vote| vote.at).max()))
    }

    fn has_verdicts(&self, group: &GroupId) -> Result<bool, StoreError> {
        Ok(!self.store.scan(&VERDICTS, &group.to_bytes(), None, 1)?.is_empty())
    }

    /// Reason why no group allows a video to be fetched now, as it will be once `batch` is written. The approval of one
    /// group is enough.
    pub fn hold(&self, batch: &Batch, video: &VideoRow) -> Result<Option<ApprovalHold>, StoreError> {
        let mut held: Option<ApprovalHold> = None;
        for group in &video.groups {
            if self.groups.role(group) < Some(Role::Member) {
                continue;
            }
            match self.hold_in(batch, Step::Fetch, group, video)? {
                None => return Ok(None),
                // Prefer a group that may still approve.
                Some(hold) if hold.code == Code::Approval => held = Some(hold),
                Some(hold) => _ = held.get_or_insert(hold),
            }
        }
        Ok(held)
    }

    /// Whether any group requires approval before videos are shown.
    #[must_use]
    pub fn any_to_show(&self) -> bool {
        self.groups.any(|view| view.group.rules.show != Approve::Never)
    }

    /// Reason why a captured video is not visible to everyone. `None` if one of the capture's groups shows it.
    pub fn unseen(&self, batch: &Batch, video: &VideoRow) -> Result<Option<ApprovalHold>, StoreError> {
        if let Some(hold) = crate::group_mirrors::hold(&self.store, batch, video, self.groups.me())? {
            return Ok(Some(hold));
        }
        if video.manifest.is_none() || !self.any_to_show() {
            return Ok(None);
        }
        let Some(row) = self.shown_capture(batch, video)? else { return Ok(None) };
        let (mut held, mut free) = (None, false);
        for group in &row.groups {
            if row.started < self.rules(group).show_since {
                free = true;
                continue;
            }
            match self.hold_in(batch, Step::Show, group, video)? {
                None => free = true,
                // A rejection by one group also applies if the video is requested in another one.
                Some(hold) if hold.code == Code::Disapproved => return Ok(Some(hold)),
                Some(hold) => _ = held.get_or_insert(hold),
            }
        }
        Ok(held.filter(|_| !free))
    }

    /// Whether captures of these groups need approval before they are shown. Until then only moderators see them.
    #[must_use]
    pub fn shows_later(&self, groups: &[GroupId]) -> bool {
        !groups.is_empty() && groups.iter().all(|group| self.rules(group).show != Approve::Never)
    }

    /// The reason why one group does not show a video: it was rejected in either step, or waits for approval. `started` is the
    /// time of the group's first capture.
    pub(crate) fn withholds(
        &self,
        group: &GroupId,
        video: &VideoRow,
        started: Option<Timestamp>,
    ) -> Result<Option<Code>, StoreError> {
        let batch = Batch::default();
        let rules = self.rules(group);
        // The group itself keeps showing what it has archived, so one member must not hide that on all its mirrors.
        if self.has_verdicts(group)?
            && matches!(self.verdict(&batch, Step::Fetch, group, video)?.0, Some((Ruling::Refused, _)))
            && (!self.groups.get(group).is_some_and(|view| view.group.is_governed())
                || self.is_ruled_by_admins(&batch, Step::Fetch, group, video)?)
        {
            return Ok(Some(Code::Disapproved));
        }
        if rules.show == Approve::Never || started.is_some_and(|started| started < rules.show_since) {
            return Ok(None);
        }
        Ok(self.hold_in(&batch, Step::Show, group, video)?.map(|hold| hold.code))
    }

    fn hold_in(
        &self,
        batch: &Batch,
        step: Step,
        group: &GroupId,
        video: &VideoRow,
    ) -> Result<Option<ApprovalHold>, StoreError> {
        let rules = self.rules(group);
        let approve = rules.at(step);
        let (rulings, approvals) = self.verdict(batch, step, group, video)?;
        match rulings {
            Some((Ruling::Refused, why)) => {
                let why = if why.is_empty() { String::new() } else { format!(" ({why})") };
                let reason = if self.is_ruled_by_admins(batch, step, group, video)? {
                    format!("An admin of the group rejected this video.{why}")
                } else {
                    format!("A member of the group rejected this video.{why}")
                };
                return Ok(Some(ApprovalHold { code: Code::Disapproved, reason }));
            }
            Some((Ruling::Approved, _)) => return Ok(None),
            Some((Ruling::Open, _)) | None => {}
        }
        let free = match approve {
            Approve::Never => true,
            Approve::NewCreators => self.knows_creator(batch, step, group, video)?,
            Approve::Always => false,
        };
        let reason = match (self.needed(group), approve) {
            (1, Approve::NewCreators) => {
                "Waiting for approval by a member: the group has no videos by this creator yet.".to_owned()
            }
            (1, Approve::Never | Approve::Always) => "Waiting for approval by a member.".to_owned(),
            (needed, _) => format!("Waiting for approval: {approvals} of {needed} approvals."),
        };
        Ok((!free).then_some(ApprovalHold { code: Code::Approval, reason }))
    }

    /// Whether a rejection by this node counts in a group.
    #[must_use]
    pub fn may_reject(&self, group: &GroupId, step: Step) -> bool {
        self.members_judge(group, step)
            || self.groups.get(group).is_some_and(|view| governs(&view, &self.groups.me()))
    }

    /// Where the admins govern, the verdicts of other members count only in a step that needs approvals.
    fn members_judge(&self, group: &GroupId, step: Step) -> bool {
        let view = self.groups.get(group);
        view.is_none_or(|view| !view.group.is_governed() || view.group.rules.at(step) != Approve::Never)
    }

    /// Number of members of a group that must approve.
    #[must_use]
    pub fn needed(&self, group: &GroupId) -> usize {
        self.groups.get(group).map_or(1, |view| {
            let members = view.group.members.values().filter(|member| member.role >= Role::Member);
            view.group.rules.needed(members.count())
        })
    }

    fn shown_capture(&self, batch: &Batch, video: &VideoRow) -> Result<Option<CaptureRow>, StoreError> {
        let Some(capture) = video.capture else { return Ok(None) };
        self.store.get_after(batch, &CAPTURES, &capture.to_bytes())
    }

    /// Whether a group had the video before it required approval for showing videos.
    fn was_shown(&self, batch: &Batch, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
        let row = self.shown_capture(batch, video)?;
        let since = self.rules(group).show_since;
        Ok(row.is_some_and(|row| row.groups.contains(group) && row.started < since))
    }

    /// The verdicts on a video, its creator and its tags.
    fn rows(
        &self,
        batch: &Batch,
        step: Step,
        group: &GroupId,
        video: &VideoRow,
    ) -> Result<Vec<Votes>, StoreError> {
        let mut rows = Vec::new();
        for subject in Subject::of(&video.id, video.creator_id.as_deref(), &video.tags) {
            rows.extend(self.store.get_after(batch, &VERDICTS, &subject_key(group, step, &subject))?);
        }
        Ok(rows)
    }

    fn is_ruled_by_admins(
        &self,
        batch: &Batch,
        step: Step,
        group: &GroupId,
        video: &VideoRow,
    ) -> Result<bool, StoreError> {
        let Some(view) = self.groups.get(group) else { return Ok(false) };
        Ok(self.rows(batch, step, group, video)?.iter().any(|votes| votes.of_admins(&view.group).is_some()))
    }

    /// Number of members of a group that approve the video itself.
    pub fn approvals(&self, group: &GroupId, step: Step, video: &VideoId) -> Result<usize, StoreError> {
        let key = subject_key(group, step, &Subject::Video(video.clone()));
        let found = self.store.get(&VERDICTS, &key)?.zip(self.groups.get(group));
        Ok(found.map_or(0, |(votes, view)| votes.approvals(&view.group)))
    }

    /// Verdict of a group on a video with its reason, and the highest number of approvals.
    fn verdict(
        &self,
        batch: &Batch,
        step: Step,
        group: &GroupId,
        video: &VideoRow,
    ) -> Result<(Option<(Ruling, String)>, usize), StoreError> {
        let mut rulings = Vec::new();
        let mut approvals = 0;
        let needed = self.needed(group);
        let Some(view) = self.groups.get(group) else { return Ok((None, 0)) };
        let rows = self.rows(batch, step, group, video)?;
        // A member's verdict on a video must not overrule an admin's verdict on its tag.
        let is_ruled = rows.iter().any(|votes| votes.of_admins(&view.group).is_some())
            || !self.members_judge(group, step);
        for votes in &rows {
            let approved = votes.approvals(&view.group);
            approvals = approvals.max(approved);
            let latest = if is_ruled { votes.of_admins(&view.group) } else { votes.latest(&view.group) };
            // Approvals have no effect until there are enough of them.
            let decisive = latest.filter(|vote| vote.ruling != Ruling::Approved || approved >= needed);
            rulings.extend(decisive.map(|vote| (votes.subject.clone(), vote.ruling, vote.reason.clone())));
        }
        Ok((approval::counts(rulings), approvals))
    }

    /// Whether a group already has or has approved another video by the same creator.
    fn knows_creator(
        &self,
        batch: &Batch,
        step: Step,
        group: &GroupId,
        video: &VideoRow,
    ) -> Result<bool, StoreError> {
        let Some(creator) = &video.creator_id else { return Ok(false) };
        let prefix = creator_key(video.id.site(), creator);
        for (_, id) in self.store.scan(&CREATORS, &prefix, None, CREATOR_VIDEOS)? {
            let row: Option<VideoRow> = self.store.get_after(batch, &VIDEOS, id.as_str().as_bytes())?;
            let Some(row) = row.filter(|row| row.id != video.id) else { continue };
            let key = subject_key(group, step, &Subject::Video(row.id.clone()));
            let votes = self.store.get_after(batch, &VERDICTS, &key)?;
            let there = match step {
                Step::Fetch => row.groups.contains(group) && row.manifest.is_some(),
                Step::Show => self.was_shown(batch, group, &row)?,
            };
            let approved = votes.zip(self.groups.get(group)).is_some_and(|(votes, view)| {
                votes.latest(&view.group).is_some_and(|vote| vote.ruling == Ruling::Approved)
                    && votes.approvals(&view.group) >= self.needed(group)
            });
            if there || approved {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Adds a verdict whose entry counts with this role to the batch.
    pub(crate) fn apply(
        &self,
        entry: &Entry,
        role: Role,
        verdict: &Verdict,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let vote = Vote {
            by: entry.node,
            role,
            at: entry.at,
            ruling: verdict.ruling,
            reason: verdict.reason.clone(),
        };
        batch.put(&JUDGES, &judge_key(&entry.group, &entry.node), &true);
        for subject in &verdict.subjects {
            let key = subject_key(&entry.group, verdict.step, subject);
            let mut votes =
                self.store.get_after(batch, &VERDICTS, &key)?.unwrap_or_else(|| Votes::new(subject.clone()));
            votes.add(&vote);
            batch.put(&VERDICTS, &key, &votes);
        }
        Ok(())
    }

    /// Removes all verdicts of an entry's writer on its subjects. Those that still count are applied again afterwards.
    pub(crate) fn forget(
        &self,
        entry: &Entry,
        verdict: &Verdict,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        for subject in &verdict.subjects {
            let key = subject_key(&entry.group, verdict.step, subject);
            if let Some(mut votes) = self.store.get_after(batch, &VERDICTS, &key)? {
                votes.remove(&entry.node);
                batch.put(&VERDICTS, &key, &votes);
            }
        }
        Ok(())
    }

    /// The time of the latest verdict on any of these subjects.
    pub(crate) fn latest_time(
        &self,
        group: &GroupId,
        verdict: &Verdict,
    ) -> Result<Option<Timestamp>, StoreError> {
        let mut latest = None;
        for subject in &verdict.subjects {
            let votes = self.store.get(&VERDICTS, &subject_key(group, verdict.step, subject))?;
            latest = votes.and_then(|votes| votes.latest_time()).max(latest);
        }
        Ok(latest)
    }

    /// Current verdicts of a group on creators and tags, and its rejected videos, up to `limit` of each, newest first.
    pub fn standing(&self, group: &GroupId, step: Step, limit: usize) -> Result<Vec<VerdictRow>, StoreError> {
        let about = |key: &[u8]| match key.get(group.to_bytes().len()) {
            Some(3..) => Step::Show,
            Some(_) | None => Step::Fetch,
        };
        let rows = self.store.scan(&VERDICTS, &group.to_bytes(), None, usize::MAX)?;
        let rows = rows.into_iter().filter(|(key, _)| about(key) == step);
        let members_judge = self.members_judge(group, step);
        let Some(view) = self.groups.get(group) else { return Ok(Vec::new()) };
        let in_effect = |votes: Votes| {
            let of_members = || votes.latest(&view.group).filter(|_| members_judge);
            let Vote { ruling, at, by, reason, .. } =
                votes.of_admins(&view.group).or_else(of_members)?.clone();
            Some(VerdictRow { subject: votes.subject, ruling, at: at.min(clock::now()), by, reason })
        };
        let mut rows: Vec<VerdictRow> = rows.filter_map(|(_, votes)| in_effect(votes)).collect();
        rows.sort_by_key(|row| std::cmp::Reverse(row.at));
        let mut videos = 0;
        let mut others = 0;
        rows.retain(|row| {
            let counted = match (&row.subject, row.ruling) {
                (_, Ruling::Open) | (Subject::Video(_), Ruling::Approved) => return false,
                (Subject::Video(_), Ruling::Refused) => &mut videos,
                (Subject::Creator { .. } | Subject::Tag(_), _) => &mut others,
            };
            *counted += 1;
            *counted <= limit
        });
        Ok(rows)
    }
}

fn judge_key(group: &GroupId, node: &NodeId) -> Vec<u8> {
    [b"judge/".as_slice(), &group.to_bytes(), node.public_key()].concat()
}

fn governs(view: &View, node: &NodeId) -> bool {
    view.group.is_governed()
        && view.group.role(node) == Some(Role::Admin)
        && !view.group.forks.contains_key(node)
}
