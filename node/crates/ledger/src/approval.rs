//! Approval before a video is fetched or shown: the verdicts of members on videos, creators and tags, and their effect
//! on videos.

use horahora_protocol::{
    NodeId, Timestamp, VideoId,
    approval::{self, Approve, Rules, Ruling, Step, Subject, Verdict},
    group::{GroupId, Role},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{
        ApprovalHold, CAPTURES, CREATORS, CaptureRow, Code, VIDEOS, VideoRow, creator_key, subject_key,
    },
};
use serde::{Deserialize, Serialize};

use super::groups::{Groups, View};

/// The voting members of a group, each with whether it governs.
type Voters = Vec<(NodeId, bool)>;

/// Verdicts of members, under `group ‖ step and kind ‖ subject`.
pub const VERDICTS: Table<VerdictRow> = Table::named("verdicts");

/// Maximum number of a creator's videos searched for one that the group already has.
const CREATOR_VIDEOS: usize = 200;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct VerdictRow {
    /// Video, creator or tag.
    pub subject: Subject,
    /// Latest verdict.
    pub ruling: Ruling,
    /// Time of the latest verdict.
    pub at: Timestamp,
    /// Author of the latest verdict.
    pub by: NodeId,
    /// Reason of the latest verdict.
    pub reason: String,
    /// Latest verdict of each node. Empty if an earlier version stored only the latest of all.
    #[serde(default)]
    pub words: Vec<(NodeId, Timestamp, Ruling)>,
}

impl VerdictRow {
    fn record(&mut self, at: Timestamp, by: NodeId, ruling: Ruling) {
        match self.words.iter_mut().find(|(node, ..)| *node == by) {
            Some(word) if word.1 < at => *word = (by, at, ruling),
            Some(_) => {}
            None => self.words.push((by, at, ruling)),
        }
    }
}

/// Handle to the approvals of all groups. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Approvals {
    store: Store,
    groups: Groups,
}

impl Approvals {
    #[must_use]
    pub fn new(store: Store, groups: Groups) -> Self {
        Self { store, groups }
    }

    #[must_use]
    pub fn rules(&self, group: &GroupId) -> Rules {
        self.groups.get(group).map(|view| view.group.rules.clone()).unwrap_or_default()
    }

    /// Number of the current rules, the voting members and the governing admins of each group. A different result means that approvals may
    /// have changed.
    #[must_use]
    pub fn numbers(&self) -> Vec<(GroupId, u32, Voters)> {
        let all = self.groups.all();
        let changed = all.iter().filter(|view| view.group.rules_number > 0 || view.group.is_governed());
        let members = |view: &View| {
            let all = view.group.members.keys().copied();
            all.filter(|node| view.group.counts(node)).map(|node| (node, governs(view, &node))).collect()
        };
        changed.map(|view| (view.id, view.group.rules_number, members(view))).collect()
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
        let (batch, rules) = (Batch::default(), self.rules(group));
        let has_verdicts = !self.store.scan(&VERDICTS, &group.to_bytes(), None, 1)?.is_empty();
        // The group itself keeps showing what it has archived, so one member must not hide that on all its mirrors.
        if has_verdicts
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

    /// Latest verdict among current members, and the number of those who approve.
    fn count_votes(&self, group: &GroupId, row: &VerdictRow) -> (Ruling, usize) {
        let counts = |node: &NodeId| self.groups.counts(group, node);
        if row.words.is_empty() {
            let ruling = if counts(&row.by) { row.ruling } else { Ruling::Open };
            return (ruling, usize::from(ruling == Ruling::Approved));
        }
        let words = || row.words.iter().filter(|(node, ..)| counts(node));
        let last =
            words().max_by_key(|(node, at, _)| (*at, *node)).map_or(Ruling::Open, |(.., ruling)| *ruling);
        (last, words().filter(|(.., ruling)| *ruling == Ruling::Approved).count())
    }

    /// The latest verdict of the admins, if they govern the group and have not left the subject open.
    fn admins_ruling(&self, group: &GroupId, row: &VerdictRow) -> Option<Ruling> {
        let view = self.groups.get(group)?;
        let words = row.words.iter().copied().chain([(row.by, row.at, row.ruling)]);
        let latest = words.filter(|(node, ..)| governs(&view, node)).max_by_key(|(node, at, _)| (*at, *node));
        latest.map(|(.., ruling)| ruling).filter(|ruling| *ruling != Ruling::Open)
    }

    /// The verdicts on a video, its creator and its tags.
    fn rows(
        &self,
        batch: &Batch,
        step: Step,
        group: &GroupId,
        video: &VideoRow,
    ) -> Result<Vec<VerdictRow>, StoreError> {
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
        Ok(self.rows(batch, step, group, video)?.iter().any(|row| self.admins_ruling(group, row).is_some()))
    }

    /// Number of members of a group that approve the video itself.
    pub fn approvals(&self, group: &GroupId, step: Step, video: &VideoId) -> Result<usize, StoreError> {
        let key = subject_key(group, step, &Subject::Video(video.clone()));
        Ok(self.store.get(&VERDICTS, &key)?.map_or(0, |row: VerdictRow| self.count_votes(group, &row).1))
    }

    /// Verdict of a group on a video with its reason, and the highest number of approvals.
    fn verdict(
        &self,
        batch: &Batch,
        step: Step,
        group: &GroupId,
        video: &VideoRow,
    ) -> Result<(Option<(Ruling, String)>, usize), StoreError> {
        let (mut rulings, mut approvals, needed) = (Vec::new(), 0, self.needed(group));
        let rows = self.rows(batch, step, group, video)?;
        let of_admins: Vec<_> = rows.iter().map(|row| self.admins_ruling(group, row)).collect();
        // A member's verdict on a video must not overrule an admin's verdict on its tag.
        let is_ruled = of_admins.iter().any(Option::is_some) || !self.members_judge(group, step);
        for (row, of_admins) in rows.into_iter().zip(of_admins) {
            let (of_members, approved) = self.count_votes(group, &row);
            let last = if is_ruled { of_admins.unwrap_or(Ruling::Open) } else { of_members };
            approvals = approvals.max(approved);
            // Approvals have no effect until there are enough of them.
            let ruling = if last == Ruling::Approved && approved < needed { Ruling::Open } else { last };
            // Only the reason of the latest verdict is stored.
            let reason = if is_ruled && row.ruling != last { String::new() } else { row.reason };
            rulings.push((row.subject, ruling, reason));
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
            let rulings: Option<VerdictRow> = self.store.get_after(batch, &VERDICTS, &key)?;
            let there = match step {
                Step::Fetch => row.groups.contains(group) && row.manifest.is_some(),
                Step::Show => self.was_shown(batch, group, &row)?,
            };
            let approved = rulings.is_some_and(|rulings| {
                let (ruling, approvals) = self.count_votes(group, &rulings);
                ruling == Ruling::Approved && approvals >= self.needed(group)
            });
            if there || approved {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Adds a member's verdict to the batch.
    pub fn apply(
        &self,
        group: &GroupId,
        (at, by): (Timestamp, NodeId),
        verdict: &Verdict,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        for subject in &verdict.subjects {
            let key = subject_key(group, verdict.step, subject);
            let known: Option<VerdictRow> = self.store.get_after(batch, &VERDICTS, &key)?;
            let (subject, reason, ruling) = (subject.clone(), verdict.reason.clone(), verdict.ruling);
            let fresh = VerdictRow { subject, ruling, at, by, reason, words: Vec::new() };
            let mut row = match known {
                Some(known) if (known.at, known.by) >= (at, by) => known,
                Some(VerdictRow { words, at, by, ruling, .. }) => {
                    let mut row = VerdictRow { words, ..fresh };
                    row.record(at, by, ruling);
                    row
                }
                None => fresh,
            };
            row.record(at, by, ruling);
            batch.put(&VERDICTS, &key, &row);
        }
        Ok(())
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
        let in_effect = |row: VerdictRow| {
            let of_members = if members_judge { row.ruling } else { Ruling::Open };
            VerdictRow { ruling: self.admins_ruling(group, &row).unwrap_or(of_members), ..row }
        };
        let mut rows: Vec<VerdictRow> = rows.map(|(_, row)| in_effect(row)).collect();
        rows.sort_by_key(|row| std::cmp::Reverse(row.at));
        let (mut videos, mut others) = (0, 0);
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

fn governs(view: &View, node: &NodeId) -> bool {
    view.group.is_governed() && view.group.role(node) == Some(Role::Admin)
}
