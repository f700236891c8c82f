//! The verdicts and blocks of a group's members on videos, creators and tags. The rule for their effect is
//! [`horahora_protocol::belonging`]. `cases` gathers its facts, and `exclusions` stores its result for archived videos.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use horahora_protocol::{
    NodeId, Timestamp, VideoId,
    approval::{Approve, Reach, Rules, Ruling, Step, Subject},
    belonging::{Belonging, History, Vote, approvals, decision},
    entry::{Body, Entry},
    group::{GroupId, Place, Role},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{ApprovalHold, Code, VIDEOS, VideoRow, subject_key},
};
use horahora_system::clock;
use parking_lot::{Mutex, RwLock};

use self::{history::Timeline, judged::Judged, votes::Votes};
use super::groups::{Groups, View};

mod cases;
mod exclusions;
mod history;
mod judged;
mod later_tags;
pub mod search;
mod votes;

pub(crate) use history::appointments;
pub use judged::normalised;
pub use votes::subjects_of;

/// Verdicts of members, under `group ‖ step and kind ‖ subject`.
const VERDICTS: Table<Votes> = Table::named("verdicts");
/// The values of `step and kind` for creators and tags.
const CREATOR_AND_TAG_KINDS: [u8; 4] = [1, 2, 4, 5];

/// The nodes that have written a verdict, under [`judge_key`].
const JUDGES: Table<bool> = Table::named("verdicts");

/// The timeline of each group, with the view from which it was read.
type Timelines = BTreeMap<GroupId, (Arc<View>, Arc<Timeline>)>;

/// Handle to the approvals of all groups. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Approvals {
    store: Store,
    groups: Groups,
    revision: Arc<AtomicU64>,
    rejections_changed: Arc<AtomicU64>,
    judged: Arc<RwLock<Judged>>,
    timelines: Arc<Mutex<Timelines>>,
}

impl Approvals {
    pub fn open(store: Store, groups: Groups) -> Result<Self, StoreError> {
        let mut judged = Judged::default();
        for view in groups.all() {
            let group = view.id.to_bytes();
            if !store.scan(&VERDICTS, &group, None, 1)?.is_empty() {
                judged.add_group(view.id);
            }
            for kind in CREATOR_AND_TAG_KINDS {
                for (_, votes) in store.scan(&VERDICTS, &[&group[..], &[kind]].concat(), None, usize::MAX)? {
                    judged.add(view.id, &votes.subject);
                }
            }
        }
        let judged = Arc::new(RwLock::new(judged));
        Ok(Self {
            store,
            groups,
            revision: Arc::default(),
            rejections_changed: Arc::default(),
            judged,
            timelines: Arc::default(),
        })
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

    pub(crate) fn note_change(&self, view: &View) {
        if view.group.rules_number > 0 || view.group.is_governed() || self.judged.read().has_group(&view.id) {
            self.revision.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Whether any group has a verdict or a review. If not, the checks of single videos are skipped.
    #[must_use]
    pub fn may_exclude(&self) -> bool {
        let has_verdicts = !self.judged.read().is_empty();
        has_verdicts || self.groups.any(|view| view.group.rules.show != Approve::Never)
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
        let votes = self.votes_in(group, step, subject)?.into_iter();
        Ok(votes.filter(|vote| vote.is_admin || role < Role::Admin).map(|vote| vote.at).max())
    }

    /// The rejection of exactly this subject that is in effect in a step.
    pub fn rejection(
        &self,
        group: &GroupId,
        step: Step,
        subject: &Subject,
    ) -> Result<Option<Vote>, StoreError> {
        let Some(view) = self.groups.get(group) else { return Ok(None) };
        let found = decision(&*self.history(&view)?, &self.votes_in(group, step, subject)?);
        Ok(found.filter(|vote| vote.ruling == Ruling::Refused))
    }

    /// Whether a block is in effect against a subject, or against the creator or a tag of that video while the group rejects it.
    pub fn is_blocked(&self, group: &GroupId, subject: &Subject) -> Result<bool, StoreError> {
        let (batch, mut subjects) = (Batch::default(), vec![subject.clone()]);
        if let Subject::Video(id) = subject
            && let Some(video) = self.store.get(&VIDEOS, id.as_str().as_bytes())?
            && let Belonging::Rejected(_) = self.belonging(&batch, Step::Show, group, &video)?
        {
            subjects.extend(self.subjects(&batch, group, &video)?);
        }
        for subject in &subjects {
            let Some(rejection) = self.rejection(group, Step::Fetch, subject)? else { continue };
            let spellings = self.judged.read().spellings(group, subject);
            for spelling in &spellings {
                let votes = self.store.get(&VERDICTS, &subject_key(group, Step::Fetch, spelling))?;
                if votes.is_some_and(|votes| votes.has_block(&rejection)) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Reason why no group allows a video to be fetched now, as it will be once `batch` is written. The approval of one
    /// group is enough.
    pub fn hold(&self, batch: &Batch, video: &VideoRow) -> Result<Option<ApprovalHold>, StoreError> {
        let mut held: Option<ApprovalHold> = None;
        for group in &video.groups {
            if self.groups.role(group) < Some(Role::Member) {
                continue;
            }
            match self.hold_of(&self.belonging(batch, Step::Fetch, group, video)?, Step::Fetch, group) {
                None => return Ok(None),
                // Prefer a group that may still approve.
                Some(hold) if hold.code == Code::Approval => held = Some(hold),
                Some(hold) => _ = held.get_or_insert(hold),
            }
        }
        Ok(held)
    }

    /// The state of a video as a reason for people.
    fn hold_of(&self, belonging: &Belonging, step: Step, group: &GroupId) -> Option<ApprovalHold> {
        match belonging {
            Belonging::Belongs { .. } => None,
            Belonging::Rejected(Vote { is_admin, reach, reason, .. }) => {
                let sentence = match (reach, is_admin) {
                    (Reach::Group, _) => "This video does not belong in the group.",
                    (Reach::Everywhere, true) => "An admin of the group rejected this video.",
                    (Reach::Everywhere, false) => "A member of the group rejected this video.",
                };
                let reason =
                    if reason.is_empty() { sentence.to_owned() } else { format!("{sentence} ({reason})") };
                Some(ApprovalHold { code: Code::Disapproved, reason })
            }
            Belonging::Waits { approvals } => {
                let reason = match (self.needed(group), self.rules(group).at(step)) {
                    (1, Approve::NewCreators) => {
                        "Waiting for approval by a member: the group has no videos by this creator yet."
                            .to_owned()
                    }
                    (1, Approve::Never | Approve::Always) => "Waiting for approval by a member.".to_owned(),
                    (needed, _) => format!("Waiting for approval: {approvals} of {needed} approvals."),
                };
                Some(ApprovalHold { code: Code::Approval, reason })
            }
        }
    }

    /// Whether a rejection by this node counts in a group. Where the admins govern, the verdicts of other members count only in
    /// a step that needs approvals.
    #[must_use]
    pub fn may_reject(&self, group: &GroupId, step: Step) -> bool {
        let is_asked =
            |view: Arc<View>| !view.group.is_governed() || view.group.rules.at(step) != Approve::Never;
        self.groups.get(group).is_none_or(is_asked) || self.may_block(group)
    }

    /// Whether this node is an admin of a group. Only the rejections of admins hide videos that the group has shown.
    #[must_use]
    pub fn may_block(&self, group: &GroupId) -> bool {
        self.groups.get(group).is_some_and(|view| view.admins().any(|admin| *admin == self.groups.me()))
    }

    /// The signed time at which a node was first made an admin of a group. Its earlier decisions stay a member's.
    pub fn appointed_at(&self, group: &GroupId, node: &NodeId) -> Result<Option<Timestamp>, StoreError> {
        let Some(view) = self.groups.get(group) else { return Ok(None) };
        Ok(self.timeline(&view)?.appointments.get(node).copied())
    }

    /// Whether an entry counts as an admin's, and was signed after the appointment of its writer.
    pub(crate) fn is_written_as_admin(&self, view: &Arc<View>, place: &Place) -> Result<bool, StoreError> {
        if !view.group.is_from_admin(place) {
            return Ok(false);
        }
        let Some(since) = self.timeline(view)?.appointments.get(&place.node).copied() else {
            return Ok(true);
        };
        Ok(history::time_of(&self.store, view, place)?.is_none_or(|at| at >= since))
    }

    /// The earliest time with which a decision of this node follows its appointments in these groups.
    pub fn after_appointments(&self, groups: &[GroupId], at: Timestamp) -> Result<Timestamp, StoreError> {
        let mut earliest = at;
        for group in groups {
            earliest = earliest.max(self.appointed_at(group, &self.groups.me())?.unwrap_or_default());
        }
        Ok(earliest)
    }

    /// Number of members of a group that must approve.
    #[must_use]
    pub fn needed(&self, group: &GroupId) -> usize {
        self.groups.get(group).map_or(1, |view| {
            let members = view.group.members.values().filter(|member| member.role >= Role::Member);
            view.group.rules.needed(members.count())
        })
    }

    /// Number of members of a group that approve the video itself.
    pub fn approvals(&self, group: &GroupId, step: Step, video: &VideoId) -> Result<usize, StoreError> {
        Ok(approvals(&self.votes_in(group, step, &Subject::Video(video.clone()))?))
    }

    /// Adds a verdict or a block whose entry counts with this role to the batch.
    pub(crate) fn apply(
        &self,
        entry: &Entry,
        role: Role,
        body: &Body,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let Some(vote) = votes::Vote::of(entry, role, body) else { return Ok(()) };
        batch.put(&JUDGES, &judge_key(&entry.group, &entry.node), &true);
        let (step, subjects) = subjects_of(body);
        for subject in subjects {
            self.judged.write().add(entry.group, subject);
            let key = subject_key(&entry.group, step, subject);
            let mut votes =
                self.store.get_after(batch, &VERDICTS, &key)?.unwrap_or_else(|| Votes::new(subject.clone()));
            votes.add(&vote);
            batch.put(&VERDICTS, &key, &votes);
        }
        Ok(())
    }

    /// Removes all votes of an entry's writer on its subjects. Those that still count are applied again afterwards.
    pub(crate) fn forget(&self, entry: &Entry, body: &Body, batch: &mut Batch) -> Result<(), StoreError> {
        let (step, subjects) = subjects_of(body);
        for subject in subjects {
            let key = subject_key(&entry.group, step, subject);
            if let Some(mut votes) = self.store.get_after(batch, &VERDICTS, &key)? {
                votes.remove(&entry.node);
                batch.put(&VERDICTS, &key, &votes);
            }
        }
        Ok(())
    }

    /// The time of the latest vote, change of the rules or own appointment that a new verdict or block must follow.
    pub(crate) fn latest_time(&self, group: &GroupId, body: &Body) -> Result<Option<Timestamp>, StoreError> {
        let (batch, mut subjects) = (Batch::default(), subjects_of(body).1.to_vec());
        for subject in subjects_of(body).1 {
            if let Subject::Video(id) = subject
                && let Some(video) = self.store.get(&VIDEOS, id.as_str().as_bytes())?
            {
                subjects.extend(self.subjects(&batch, group, &video)?);
            }
        }
        let timeline = self.groups.get(group).map(|view| self.timeline(&view)).transpose()?;
        let mut latest = timeline.map(|timeline| {
            let appointed = timeline.appointments.get(&self.groups.me()).copied().unwrap_or_default();
            timeline.history.current().since.max(appointed)
        });
        for subject in &subjects {
            let spellings = self.judged.read().spellings(group, subject);
            for (spelling, step) in spellings.iter().flat_map(|one| [(one, Step::Fetch), (one, Step::Show)]) {
                let votes = self.store.get(&VERDICTS, &subject_key(group, step, spelling))?;
                latest = votes.and_then(|votes| votes.latest_time()).max(latest);
            }
        }
        Ok(latest)
    }

    /// Current verdicts of a group on creators and tags, and its rejected videos, up to `limit` of each, newest first.
    pub fn standing(&self, group: &GroupId, step: Step, limit: usize) -> Result<Vec<Vote>, StoreError> {
        let Some(view) = self.groups.get(group) else { return Ok(Vec::new()) };
        let (timeline, mut by_subject) = (self.timeline(&view)?, BTreeMap::<_, Vec<_>>::new());
        let kinds = match step {
            Step::Fetch => 0..3_u8,
            Step::Show => 3..6,
        };
        for kind in kinds {
            let prefix = [&group.to_bytes()[..], &[kind]].concat();
            for (_, votes) in self.store.scan(&VERDICTS, &prefix, None, usize::MAX)? {
                by_subject.entry(normalised(&votes.subject)).or_default().extend(votes.counting(
                    &view.group,
                    &timeline.appointments,
                    step,
                ));
            }
        }
        let mut rows: Vec<_> =
            by_subject.values().filter_map(|votes| decision(&timeline.history, votes)).collect();
        rows.iter_mut().for_each(|row| row.at = row.at.min(clock::now()));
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

    fn votes_in(&self, group: &GroupId, step: Step, subject: &Subject) -> Result<Vec<Vote>, StoreError> {
        let Some(view) = self.groups.get(group) else { return Ok(Vec::new()) };
        let mut votes = self.votes(&Batch::default(), &view, subject)?;
        votes.retain(|vote| vote.step == step);
        Ok(votes)
    }

    fn history(&self, view: &Arc<View>) -> Result<Arc<History>, StoreError> {
        Ok(self.timeline(view)?.history.clone())
    }

    fn timeline(&self, view: &Arc<View>) -> Result<Arc<Timeline>, StoreError> {
        // Each change of a group replaces its view.
        if let Some((_, known)) = self.timelines.lock().get(&view.id).filter(|(of, _)| Arc::ptr_eq(of, view))
        {
            return Ok(known.clone());
        }
        let timeline = Arc::new(history::read(&self.store, view)?);
        self.timelines.lock().insert(view.id, (view.clone(), timeline.clone()));
        Ok(timeline)
    }
}

fn judge_key(group: &GroupId, node: &NodeId) -> Vec<u8> {
    [b"judge/".as_slice(), &group.to_bytes(), node.public_key()].concat()
}
