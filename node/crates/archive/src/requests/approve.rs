//! Approval: lists the videos that wait for it, publishes the verdicts of members, and applies them to jobs and videos.

use horahora_ledger::{
    apply::admission::{self, Affected},
    approval::Approvals,
    catalogue::Catalogue,
    events::{Event, Events},
    feeds::Feeds,
};
use horahora_protocol::{
    approval::{GroupBlock, Ruling, Step, Subject, Verdict},
    belonging::Belonging,
    entry::Body,
    group::GroupId,
    limits,
    step_limit::StepLimit,
};
use horahora_storage::db::{Batch, StoreError, blocking_wait};
use horahora_system::tasks::{Tasks, spawn_blocking};
use tokio::sync::broadcast::error::{RecvError, TryRecvError};

use super::{
    RequestError,
    waiting::{Queue, WaitingVideos},
};
use crate::jobs::{Deps, Jobs};

/// Number of subjects in one entry of a block, or of its end.
const SUBJECTS_PER_ENTRY: StepLimit = StepLimit::new("subjects of a block", limits::SUBJECTS, 1..=3);

/// Selects some of the waiting videos.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    /// Only this category. An empty text selects videos without a category.
    pub category: Option<String>,
    /// Only videos with all of these words in the title, creator, tags or ID. Case does not matter.
    pub words: String,
}

/// Publishes and applies verdicts.
#[derive(Debug, Clone)]
pub(super) struct Approver {
    catalogue: Catalogue,
    feeds: Feeds,
    jobs: Jobs,
    events: Events,
    approvals: Approvals,
    queues: WaitingVideos,
}

impl Approver {
    pub(super) fn new(deps: &Deps, jobs: Jobs) -> Self {
        let Deps { store, catalogue, feeds, events, .. } = deps.clone();
        Self {
            approvals: catalogue.approvals().clone(),
            queues: WaitingVideos::new(store),
            catalogue,
            feeds,
            jobs,
            events,
        }
    }

    /// Publishes a verdict about videos, creators or tags in a group, and applies it.
    pub(super) async fn judge(&self, group: GroupId, verdict: Verdict) -> Result<(), RequestError> {
        if !verdict.is_bounded() || verdict.subjects.is_empty() {
            return Err(RequestError::Verdict);
        }
        if verdict.ruling == Ruling::Refused && !self.approvals.may_reject(&group, verdict.step) {
            return Err(RequestError::AdminsOnly);
        }
        let mut verdicts = self.liftings(&group, &verdict)?;
        let parts = self.split(&verdict.subjects)?.into_iter();
        verdicts.extend(parts.map(|subjects| Verdict { subjects, ..verdict.clone() }));
        self.publish(group, verdicts.into_iter().map(Body::Verdict).collect()).await
    }

    /// Removes any number of videos, creators and tags from a group.
    pub(super) async fn block(&self, group: GroupId, block: GroupBlock) -> Result<(), RequestError> {
        let parts = block.subjects.chunks(SUBJECTS_PER_ENTRY.get());
        let parts: Vec<_> = parts
            .map(|part| GroupBlock { subjects: part.to_vec(), reason: block.reason.clone(), ..block })
            .collect();
        if parts.is_empty() || !parts.iter().all(GroupBlock::is_bounded) {
            return Err(RequestError::Verdict);
        }
        if !self.approvals.may_block(&group) {
            return Err(RequestError::AdminsOnly);
        }
        self.publish(group, parts.into_iter().map(Body::Block).collect()).await
    }

    /// Ends the rejections of any number of subjects. A video that its creator or a tag rejects becomes an exception.
    pub(super) async fn unblock(&self, group: GroupId, subjects: &[Subject]) -> Result<(), RequestError> {
        if !self.approvals.may_block(&group) {
            return Err(RequestError::AdminsOnly);
        }
        let verdict =
            |subjects, ruling, step| Verdict { v: 1, subjects, ruling, reason: String::new(), step };
        for part in subjects.chunks(SUBJECTS_PER_ENTRY.get()) {
            // An approval of a subject that is not rejected stays.
            let liftings = self.liftings(&group, &verdict(part.to_vec(), Ruling::Approved, Step::Fetch))?;
            self.publish(group, liftings.into_iter().map(Body::Verdict).collect()).await?;
            // Rejections in both steps can cover a video.
            for step in [Step::Fetch, Step::Show] {
                let mut exceptions = Vec::new();
                for subject in part {
                    if let Subject::Video(id) = subject
                        && let Some(video) = self.catalogue.video(id)?
                        && let Belonging::Rejected(_) =
                            self.approvals.belonging(&Batch::default(), Step::Show, &group, &video)?
                    {
                        exceptions.push(subject.clone());
                    }
                }
                if !exceptions.is_empty() {
                    self.judge(group, verdict(exceptions, Ruling::Approved, step)).await?;
                }
            }
        }
        Ok(())
    }

    /// The verdicts that end the rejections which a verdict contradicts, in whichever step they were written. Later members get
    /// them even if they do not get the approval of a withdrawn video.
    fn liftings(&self, group: &GroupId, verdict: &Verdict) -> Result<Vec<Verdict>, StoreError> {
        let mut all = Vec::new();
        for step in [Step::Fetch, Step::Show] {
            if verdict.ruling == Ruling::Refused || (verdict.ruling, verdict.step) == (Ruling::Open, step) {
                continue;
            }
            let mut subjects = Vec::new();
            for subject in &verdict.subjects {
                subjects.extend(self.approvals.rejection(group, step, subject)?.map(|_| subject.clone()));
            }
            let lifting = Verdict { v: 1, subjects, ruling: Ruling::Open, reason: String::new(), step };
            all.extend(Some(lifting).filter(|lifting| !lifting.subjects.is_empty()));
        }
        Ok(all)
    }

    async fn publish(&self, group: GroupId, bodies: Vec<Body>) -> Result<(), RequestError> {
        for body in bodies {
            self.feeds.publish(&[group], body, |_, _| ()).await?;
        }
        self.jobs.wake();
        self.events.emit(Event::Approvals);
        self.events.emit(Event::Videos);
        Ok(())
    }

    /// Gives each of this node's own videos an entry of its own. Withdrawing a video withholds the entries that name it, and by
    /// then this node may lack the role to repeat their other subjects.
    fn split(&self, subjects: &[Subject]) -> Result<Vec<Vec<Subject>>, StoreError> {
        let mut parts = Vec::new();
        let mut rest = Vec::new();
        for subject in subjects {
            if let Subject::Video(id) = subject
                && let Some(video) = self.catalogue.video(id)?
                && !self.catalogue.captures.authored(&video)?.is_empty()
            {
                parts.push(vec![subject.clone()]);
            } else {
                rest.push(subject.clone());
            }
        }
        parts.extend((!rest.is_empty()).then_some(rest));
        Ok(parts)
    }

    /// Returns the videos of a group that wait for approval.
    pub(super) fn waiting(
        &self,
        group: &GroupId,
        step: Step,
        filter: &Filter,
        limit: usize,
    ) -> Result<Queue, StoreError> {
        let rules = self.approvals.rules(group);
        // The first read of a long queue takes seconds, and so does the first search for words.
        let queue = blocking_wait(|| self.queues.read((*group, step), &rules, filter, limit))?;
        Ok(queue.filter_map(|id| self.catalogue.video(&id).ok()?))
    }

    /// Updates the videos that new rules of a group, or verdicts that do not name them, can change.
    pub(super) fn follow_approvals(&self, tasks: &Tasks) {
        tasks.spawn("approval-queues", self.queues.clone().follow());
        let approver = self.clone();
        tasks.spawn("approvals", async move {
            let mut applied = approver.feeds.moderated();
            let mut moved = approver.feeds.moved();
            // Starts at 0, so that the first pass also covers verdicts from just before a crash.
            let mut known = 0;
            loop {
                let (revision, mut affected) = (approver.approvals.revision(), Affected::default());
                tokio::select! {
                    received = applied.recv() => match received {
                        Ok(entry) => affected.add(&approver.catalogue, &entry.group, &entry.body),
                        Err(RecvError::Lagged(_)) => affected.is_all = true,
                        Err(RecvError::Closed) => return,
                    },
                    changed = moved.changed(), if revision == known => {
                        if changed.is_err() {
                            return;
                        }
                    }
                    () = std::future::ready(()), if revision != known => {}
                }
                // The rules may have changed at the same time as an entry arrived.
                affected.is_all |= revision != known;
                known = revision;
                if affected.is_empty() {
                    continue;
                }
                // One update also covers the entries that have arrived in the meantime.
                loop {
                    match applied.try_recv() {
                        Ok(entry) => affected.add(&approver.catalogue, &entry.group, &entry.body),
                        Err(TryRecvError::Lagged(_)) => affected.is_all = true,
                        Err(TryRecvError::Empty | TryRecvError::Closed) => break,
                    }
                }
                let updater = approver.clone();
                if let Ok(Err(error)) = spawn_blocking(move || updater.update_videos(&affected)).await {
                    tracing::error!("could not update the videos that wait for approval: {error}");
                }
            }
        });
    }

    fn update_videos(&self, affected: &Affected) -> Result<(), StoreError> {
        admission::update_affected(&self.catalogue, affected)?;
        self.events.emit(Event::Videos);
        self.jobs.wake();
        self.events.emit(Event::Approvals);
        Ok(())
    }

    pub(super) fn approvals(&self) -> &Approvals {
        &self.approvals
    }
}

/// Returns the ruling with this name in the API.
#[must_use]
pub fn ruling(word: &str) -> Option<Ruling> {
    Some(match word {
        "approved" => Ruling::Approved,
        "refused" => Ruling::Refused,
        "open" => Ruling::Open,
        _ => return None,
    })
}
