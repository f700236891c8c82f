//! Approval: lists the videos that wait for it, publishes the verdicts of members, and applies them to jobs and videos.

use std::collections::BTreeMap;

use horahora_ledger::{
    apply::admission,
    approval::{Approvals, subjects_of},
    catalogue::Catalogue,
    events::{Event, Events},
    feeds::{AppliedEntry, Feeds},
};
use horahora_protocol::{
    Timestamp, VideoId,
    approval::{Approve, GroupBlock, Ruling, Step, Subject, Verdict},
    belonging::Belonging,
    entry::Body,
    group::GroupId,
    limits,
    step_limit::StepLimit,
};
use horahora_sources::of_link;
use horahora_storage::{
    db::{Batch, Store, StoreError, blocking_wait, if_readable},
    tables::{Code, JobKey, Lane, OPEN_JOBS, VIDEOS, VIDEOS_BY_AGE, VideoRow},
};
use horahora_system::{
    tasks::{Tasks, spawn_blocking},
    text::fold,
};
use tokio::sync::broadcast::error::RecvError;

use super::RequestError;
use crate::jobs::{Deps, Jobs};

/// Rows per database read.
const PAGE: StepLimit = StepLimit::new("approval queue page", 200, 1..=5);
/// Number of subjects in one entry of a block, or of its end.
const SUBJECTS_PER_ENTRY: StepLimit = StepLimit::new("subjects of a block", limits::SUBJECTS, 1..=3);
/// Maximum number of creators, and of tags, in a queue's overview.
const MAX_COUNTED: usize = 30;

/// Selects some of the waiting videos.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    /// Only this category. An empty text selects videos without a category.
    pub category: Option<String>,
    /// Only videos with all of these words in the title, creator, tags or ID. Case does not matter.
    pub words: String,
}

/// Videos of a group that wait for approval. Those that wait for the download are sorted oldest first, those that wait to
/// be shown newest first.
#[derive(Debug, Clone)]
pub struct Queue<Video = VideoRow> {
    /// The selected videos, each with its category.
    pub videos: Vec<(Video, Option<String>)>,
    /// Number of videos that match the filter.
    pub found: u64,
    /// Number of waiting videos.
    pub waiting: u64,
    /// Time since when the oldest video waits.
    pub since: Option<Timestamp>,
    /// Number of videos per category. `None` counts those without a category.
    pub categories: BTreeMap<Option<String>, u64>,
    /// The creators with the most matching videos: one video of each, and their number.
    pub creators: Vec<(Video, u64)>,
    /// The most frequent tags of the matching videos.
    pub tags: Vec<(String, u64)>,
}

impl Queue {
    fn empty() -> Self {
        Self {
            videos: Vec::new(),
            found: 0,
            waiting: 0,
            since: None,
            categories: BTreeMap::new(),
            creators: Vec::new(),
            tags: Vec::new(),
        }
    }

    /// The queue with only the videos that `admit` returns.
    pub fn filter_map<Video>(self, admit: impl Fn(VideoRow) -> Option<Video>) -> Queue<Video> {
        let Self { videos, found, waiting, since, categories, creators, tags } = self;
        let videos =
            videos.into_iter().filter_map(|(video, category)| Some((admit(video)?, category))).collect();
        let creators =
            creators.into_iter().filter_map(|(video, count)| Some((admit(video)?, count))).collect();
        Queue { videos, found, waiting, since, categories, creators, tags }
    }
}

/// A page of database keys, each with its video if that waits for approval.
type WaitingPage = Vec<(Vec<u8>, Option<VideoRow>)>;

impl Filter {
    /// The words, each as an ID and as text. A link stands for its video.
    fn terms(&self) -> Vec<(String, String)> {
        let id = |word| {
            of_link(word)
                .or_else(|| of_link(&format!("https://{word}")))
                .map_or_else(|| word.to_owned(), |id| id.to_string())
        };
        self.words.split_whitespace().map(|word| (id(word), fold(word))).collect()
    }

    fn fits(&self, terms: &[(String, String)], video: &VideoRow, category: Option<&str>) -> bool {
        if self.category.as_ref().is_some_and(|wanted| category.unwrap_or_default() != wanted) {
            return false;
        }
        let text = || {
            let parts = [video.title.as_str(), video.creator.as_deref().unwrap_or_default()];
            let parts: Vec<_> = parts.into_iter().chain(video.tags.iter().map(String::as_str)).collect();
            fold(&parts.join("\n"))
        };
        // A part of an ID, such as a number, would match unrelated videos.
        let is_id = |word: &str| [video.id.as_str(), video.id.site_id(), &video.url].contains(&word);
        terms.iter().all(|(id, word)| is_id(id) || text().contains(word))
    }
}

/// Publishes and applies verdicts.
#[derive(Debug, Clone)]
pub(super) struct Approver {
    store: Store,
    catalogue: Catalogue,
    feeds: Feeds,
    jobs: Jobs,
    events: Events,
    approvals: Approvals,
}

impl Approver {
    pub(super) fn new(deps: &Deps, jobs: Jobs) -> Self {
        let Deps { store, catalogue, feeds, events, .. } = deps.clone();
        Self { approvals: catalogue.approvals().clone(), store, catalogue, feeds, jobs, events }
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
        // The queue of a large tag takes seconds.
        blocking_wait(|| self.search(group, step, filter, limit))
    }

    fn search(
        &self,
        group: &GroupId,
        step: Step,
        filter: &Filter,
        limit: usize,
    ) -> Result<Queue, StoreError> {
        let (rules, terms) = (self.approvals.rules(group), filter.terms());
        let (mut queue, mut after) = (Queue::empty(), None::<Vec<u8>>);
        let mut creators = BTreeMap::<_, (VideoId, u64)>::new();
        let mut tags = BTreeMap::<String, u64>::new();
        loop {
            let page = match step {
                Step::Fetch => self.to_fetch(group, after.as_deref())?,
                Step::Show => self.to_show(group, after.as_deref())?,
            };
            let Some((last, _)) = page.last() else { break };
            after = Some(last.clone());
            for video in page.into_iter().filter_map(|(_, video)| video) {
                let category = rules.category(&video.tags).map(str::to_owned);
                queue.waiting += 1;
                queue.since = Some(queue.since.map_or(video.added, |since| since.min(video.added)));
                *queue.categories.entry(category.clone()).or_default() += 1;
                if !filter.fits(&terms, &video, category.as_deref()) {
                    continue;
                }
                queue.found += 1;
                if let Some(id) = &video.creator_id {
                    let key = (video.id.site().to_owned(), id.clone());
                    creators.entry(key).or_insert_with(|| (video.id.clone(), 0)).1 += 1;
                }
                for tag in &video.tags {
                    *tags.entry(tag.clone()).or_default() += 1;
                }
                if queue.videos.len() < limit {
                    queue.videos.push((video, category));
                }
            }
        }
        let mut creators: Vec<_> = creators.into_values().collect();
        creators.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        for (id, count) in creators.into_iter().take(MAX_COUNTED) {
            queue.creators.extend(self.catalogue.video(&id)?.map(|video| (video, count)));
        }
        queue.tags = tags.into_iter().collect();
        queue.tags.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        queue.tags.truncate(MAX_COUNTED);
        Ok(queue)
    }

    /// Returns the next jobs that wait for approval, each with its video if that belongs to the group.
    fn to_fetch(&self, group: &GroupId, after: Option<&[u8]>) -> Result<WaitingPage, StoreError> {
        let jobs = self.store.scan(&OPEN_JOBS, &Lane::Approval.prefix(), after, PAGE.get())?.into_iter();
        jobs.map(|(place, key)| Ok((place, self.waits(&key, group)?))).collect()
    }

    /// Returns the next videos, each only if it waits to be shown in the group.
    fn to_show(&self, group: &GroupId, after: Option<&[u8]>) -> Result<WaitingPage, StoreError> {
        let videos = self.store.scan(&VIDEOS_BY_AGE, b"", after, PAGE.get())?.into_iter();
        videos
            .map(|(place, id)| {
                let row: Option<VideoRow> = self.store.get(&VIDEOS, id.as_str().as_bytes())?;
                let waits =
                    |row: &VideoRow| row.exclusion(group).is_some_and(|one| one.hold.code == Code::Approval);
                Ok((place, row.filter(waits)))
            })
            .collect()
    }

    fn waits(&self, key: &JobKey, group: &GroupId) -> Result<Option<VideoRow>, StoreError> {
        let JobKey::Capture { video } = key else { return Ok(None) };
        let video = if_readable(self.store.get(&VIDEOS, video.as_str().as_bytes()))?;
        Ok(video.filter(|video| video.groups.contains(group)))
    }

    /// Updates all videos when the rules of a group change, or when a verdict about a creator or a tag arrives.
    pub(super) fn follow_approvals(&self, tasks: &Tasks) {
        let approver = self.clone();
        tasks.spawn("approvals", async move {
            let mut applied = approver.feeds.applied();
            let mut moved = approver.feeds.moved();
            // Starts at 0, so that the first pass also covers verdicts from just before a crash.
            let mut known = 0;
            loop {
                let revision = approver.approvals.revision();
                let again = tokio::select! {
                    received = applied.recv() => match received {
                        Ok(entry) => approver.affects_other_videos(&entry),
                        Err(RecvError::Lagged(_)) => true,
                        Err(RecvError::Closed) => return,
                    },
                    changed = moved.changed(), if revision == known => {
                        if changed.is_err() {
                            return;
                        }
                        false
                    }
                    () = std::future::ready(()), if revision != known => true,
                };
                // The rules may have changed at the same time as an entry arrived.
                let again = again || revision != known;
                known = revision;
                if again {
                    // The pass also covers the entries that have arrived in the meantime.
                    applied = applied.resubscribe();
                }
                let updater = approver.clone();
                if again && let Ok(Err(error)) = spawn_blocking(move || updater.update_all_videos()).await {
                    tracing::error!("could not update the videos that wait for approval: {error}");
                }
            }
        });
    }

    /// Whether an entry is a verdict that affects more videos than it names.
    fn affects_other_videos(&self, entry: &AppliedEntry) -> bool {
        let (subjects, rules) = (subjects_of(&entry.body).1, self.approvals.rules(&entry.group));
        // With this rule, a creator whose video was approved is not new any more, so the creator's other videos change as
        // well.
        let by_creator = [rules.approve, rules.show].contains(&Approve::NewCreators);
        subjects.iter().any(|subject| by_creator || !matches!(subject, Subject::Video(_)))
    }

    fn update_all_videos(&self) -> Result<(), StoreError> {
        admission::update_all(&self.catalogue)?;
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
