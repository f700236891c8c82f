//! The queues of videos that wait for approval, in memory. Each is read once, and then follows the changed videos and jobs.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use horahora_protocol::{
    Timestamp, VideoId,
    approval::{Rules, Step},
    group::GroupId,
    step_limit::StepLimit,
};
use horahora_storage::{
    db::{Changes, Store, StoreError, if_readable},
    tables::{Code, JOBS, JobKey, JobRow, Lane, OPEN_JOBS, VIDEOS, VideoRow},
};
use horahora_system::{clock, tasks::spawn_blocking};
use parking_lot::Mutex;

use self::words::{Text, Words};
use super::Filter;

mod words;

/// Rows per database read.
const PAGE: StepLimit = StepLimit::new("approval queue page", 200, 1..=5);
/// Maximum number of creators, and of tags, in a queue's overview.
const MAX_COUNTED: usize = 30;
/// Time for which changes are collected while nobody reads a queue. A download changes its rows many times.
const COLLECT: Duration = Duration::from_secs(10);
/// Time for which the texts of a queue stay in memory after a search. They take more memory than the rest of the queue.
const TEXTS_KEPT_MS: u64 = 30 * 60_000;

type Indexes = BTreeMap<(GroupId, Step), Index>;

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

impl<Video> Queue<Video> {
    /// The queue with only the videos that `admit` returns.
    pub fn filter_map<Admitted>(self, admit: impl Fn(Video) -> Option<Admitted>) -> Queue<Admitted> {
        let Self { videos, found, waiting, since, categories, creators, tags } = self;
        let videos =
            videos.into_iter().filter_map(|(video, category)| Some((admit(video)?, category))).collect();
        let creators =
            creators.into_iter().filter_map(|(video, count)| Some((admit(video)?, count))).collect();
        Queue { videos, found, waiting, since, categories, creators, tags }
    }
}

/// The queues that somebody has asked for. Cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct WaitingVideos {
    store: Store,
    changes: Changes,
    indexes: Arc<Mutex<Indexes>>,
}

impl WaitingVideos {
    pub(super) fn new(store: Store) -> Self {
        Self { changes: store.follow(&[VIDEOS.name(), JOBS.name()]), store, indexes: Arc::default() }
    }

    /// Counts the current state of a queue, and returns its first videos that match the filter. This blocks.
    pub(super) fn read(
        &self,
        (group, step): (GroupId, Step),
        rules: &Rules,
        filter: &Filter,
        limit: usize,
    ) -> Result<Queue<VideoId>, StoreError> {
        let words = Words::of(&filter.words);
        let searched = (!words.is_empty()).then(clock::steady);
        // A writer reports its changes after it has stored them.
        drop(self.store.changing());
        let mut indexes = self.indexes.lock();
        self.update(&mut indexes)?;
        let is_usable = |index: &Index| {
            index.rules.categories == rules.categories && (words.is_empty() || index.searched.is_some())
        };
        let mut index = match indexes.remove(&(group, step)).filter(is_usable) {
            Some(index) => Index { searched: searched.or(index.searched), ..index },
            None => self.fill(Index { searched, ..Index::new(group, step, rules) })?,
        };
        let queue = index.summary(filter.category.as_deref(), &words, limit);
        index.drop_unused_texts(clock::steady());
        indexes.insert((group, step), index);
        Ok(queue)
    }

    /// Keeps applying the changes, so that they do not pile up.
    pub(super) async fn follow(self) {
        loop {
            self.changes.some().await;
            tokio::time::sleep(COLLECT).await;
            let waiting = self.clone();
            if let Ok(Err(error)) = spawn_blocking(move || waiting.update(&mut waiting.indexes.lock())).await
            {
                tracing::warn!("could not follow the videos that wait for approval: {error}");
            }
        }
    }

    fn fill(&self, mut index: Index) -> Result<Index, StoreError> {
        match index.step {
            Step::Fetch => {
                let lane = Lane::Approval.prefix();
                for page in self.store.pages(&OPEN_JOBS, &lane, PAGE.get()) {
                    for (_, key) in page? {
                        let JobKey::Capture { video: id } = key else { continue };
                        let (video, job) = self.rows(&id)?;
                        index.set(&id, video.as_ref(), job.as_ref());
                    }
                }
            }
            Step::Show => {
                for page in self.store.pages(&VIDEOS, b"", PAGE.get()) {
                    for (_, video) in page? {
                        index.set(&video.id, Some(&video), None);
                    }
                }
            }
        }
        Ok(index)
    }

    fn update(&self, indexes: &mut Indexes) -> Result<(), StoreError> {
        let changed = self.changes.take();
        // After an error, the queues are read again.
        let mut updated = std::mem::take(indexes);
        if !updated.is_empty() {
            for id in changed.iter().filter_map(|key| video_of(key)).collect::<BTreeSet<_>>() {
                let (video, job) = self.rows(&id)?;
                updated.values_mut().for_each(|index| index.set(&id, video.as_ref(), job.as_ref()));
            }
        }
        *indexes = updated;
        Ok(())
    }

    fn rows(&self, id: &VideoId) -> Result<(Option<VideoRow>, Option<JobRow>), StoreError> {
        let job = JobKey::Capture { video: id.clone() }.text();
        Ok((
            if_readable(self.store.get(&VIDEOS, id.as_str().as_bytes()))?,
            if_readable(self.store.get(&JOBS, job.as_bytes()))?,
        ))
    }
}

/// The videos that wait in one group and step.
#[derive(Debug)]
struct Index {
    group: GroupId,
    step: Step,
    rules: Rules,
    videos: BTreeMap<VideoId, Entry>,
    creators: Numbers,
    tags: Numbers,
    /// Time of the last search for words, while the entries have their texts.
    searched: Option<Timestamp>,
}

#[derive(Debug)]
struct Entry {
    /// The queue begins with the smallest.
    place: u64,
    added: Timestamp,
    /// Position among the categories of the rules.
    category: Option<u32>,
    creator: Option<u32>,
    tags: Box<[u32]>,
    text: Option<Box<Text>>,
}

impl Index {
    fn new(group: GroupId, step: Step, rules: &Rules) -> Self {
        let (creators, tags) = (Numbers::default(), Numbers::default());
        Self { group, step, rules: rules.clone(), videos: BTreeMap::new(), creators, tags, searched: None }
    }

    fn drop_unused_texts(&mut self, now: Timestamp) {
        if self.searched.take_if(|searched| now.ms_since(*searched) > TEXTS_KEPT_MS).is_some() {
            self.videos.values_mut().for_each(|entry| entry.text = None);
        }
    }

    /// `wanted` is a category's name, which is empty for the videos without one.
    fn summary(&self, wanted: Option<&str>, words: &Words, limit: usize) -> Queue<VideoId> {
        let fits = |id: &VideoId, entry: &Entry| {
            wanted.is_none_or(|wanted| self.category(entry.category).unwrap_or_default() == wanted)
                && (words.is_empty() || entry.text.as_ref().is_some_and(|text| words.are_in(id, text)))
        };
        let mut categories = BTreeMap::<Option<u32>, u64>::new();
        let (mut creators, mut tags) = (vec![0; self.creators.0.len()], vec![0; self.tags.0.len()]);
        let mut first_videos = vec![None::<(u64, &VideoId)>; creators.len()];
        let (mut found, mut since) = (Vec::new(), None::<Timestamp>);
        for (id, entry) in &self.videos {
            since = Some(since.map_or(entry.added, |since| since.min(entry.added)));
            *categories.entry(entry.category).or_default() += 1;
            if !fits(id, entry) {
                continue;
            }
            found.push((entry.place, id, entry.category));
            if let Some(creator) = entry.creator {
                creators[creator as usize] += 1;
                let first = &mut first_videos[creator as usize];
                if first.is_none_or(|(place, _)| entry.place < place) {
                    *first = Some((entry.place, id));
                }
            }
            entry.tags.iter().for_each(|tag| tags[*tag as usize] += 1);
        }
        let count = found.len() as u64;
        if limit < found.len() {
            found.select_nth_unstable(limit);
            found.truncate(limit);
        }
        found.sort_unstable();
        let name = |category| self.category(category).map(str::to_owned);
        Queue {
            videos: found.into_iter().map(|(_, id, category)| (id.clone(), name(category))).collect(),
            found: count,
            waiting: self.videos.len() as u64,
            since,
            categories: categories.into_iter().map(|(category, count)| (name(category), count)).collect(),
            creators: self
                .creators
                .most_frequent(&creators)
                .into_iter()
                .filter_map(|(_, number)| Some((first_videos[number]?.1.clone(), creators[number])))
                .collect(),
            tags: self
                .tags
                .most_frequent(&tags)
                .into_iter()
                .map(|(tag, number)| (tag.to_owned(), tags[number]))
                .collect(),
        }
    }

    fn category(&self, position: Option<u32>) -> Option<&str> {
        Some(self.rules.categories.get(position? as usize)?.name.as_str())
    }

    /// Adds, replaces or removes a video. `job` is that of its capture.
    fn set(&mut self, id: &VideoId, video: Option<&VideoRow>, job: Option<&JobRow>) {
        let Some((video, place)) = video.and_then(|video| Some((video, self.place(video, job)?))) else {
            self.videos.remove(id);
            return;
        };
        let name = self.rules.category(&video.tags);
        let category = (0..).zip(&self.rules.categories).find(|(_, known)| Some(known.name.as_str()) == name);
        let creator = video.creator_id.as_ref().map(|creator| format!("{}\0{creator}", id.site()));
        let entry = Entry {
            place,
            added: video.added,
            category: category.map(|(position, _)| position),
            creator: creator.map(|creator| self.creators.of(&creator)),
            tags: video.tags.iter().map(|tag| self.tags.of(tag)).collect(),
            text: self.searched.map(|_| Box::new(Text::of(video))),
        };
        self.videos.insert(id.clone(), entry);
    }

    /// `None` if the video does not wait in this queue.
    fn place(&self, video: &VideoRow, job: Option<&JobRow>) -> Option<u64> {
        match self.step {
            Step::Fetch => job
                .filter(|job| Lane::of(job) == Some(Lane::Approval) && video.groups.contains(&self.group))
                .map(|job| job.created.0),
            Step::Show => video
                .exclusion(&self.group)
                .is_some_and(|exclusion| exclusion.hold.code == Code::Approval)
                .then_some(u64::MAX - video.added.0),
        }
    }
}

/// Numbers texts from 0, because many videos have the same ones.
#[derive(Debug, Default)]
struct Numbers(BTreeMap<String, u32>);

impl Numbers {
    fn of(&mut self, text: &str) -> u32 {
        if let Some(number) = self.0.get(text) {
            return *number;
        }
        let number = u32::try_from(self.0.len()).expect("four billion texts do not fit into memory");
        self.0.insert(text.to_owned(), number);
        number
    }

    /// The texts with the highest counts, each with its number.
    fn most_frequent(&self, counts: &[u64]) -> Vec<(&str, usize)> {
        let all = self.0.iter().map(|(text, number)| (text.as_str(), *number as usize));
        let mut counted: Vec<_> = all.filter(|(_, number)| counts[*number] > 0).collect();
        counted.sort_by_key(|(_, number)| Reverse(counts[*number]));
        counted.truncate(MAX_COUNTED);
        counted
    }
}

/// The video whose row or capture job has changed.
fn video_of(change: &[u8]) -> Option<VideoId> {
    let id = match change.split_first()? {
        (0, id) => id,
        (_, job) => job.strip_prefix(b"capture/")?,
    };
    std::str::from_utf8(id).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use horahora_ledger::catalogue::Transaction;
    use horahora_protocol::{Cid, Codec, approval::Category};
    use horahora_storage::tables::State;

    use super::*;

    #[test]
    fn a_queue_follows_its_videos_jobs_and_categories() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let (waiting, group) = (WaitingVideos::new(store.clone()), Cid::of(Codec::DagCbor, b"group"));
        let id = |name: &str| VideoId::new("example", name).unwrap();
        let put = |name: &str, at: u64, tag: &str, code: Option<Code>| {
            let mut video = VideoRow::queued(id(name), String::new(), String::new(), Timestamp(at));
            (video.groups, video.tags) = (vec![group], vec![tag.to_owned()]);
            video.creator_id = Some("x".to_owned());
            let key = JobKey::Capture { video: id(name) };
            let job = JobRow::queued(key, None, String::new(), String::new(), Timestamp(at));
            let mut tx = Transaction::begin(&store);
            tx.put_video(&video);
            JobRow { state: State::Waiting, code, ..job }.put(&mut tx);
            tx.commit().unwrap();
        };
        let queue = |rules: &Rules| waiting.read((group, Step::Fetch), rules, &Filter::default(), 1).unwrap();
        put("b", 1, "piano", Some(Code::Approval));
        put("a", 2, "violin", Some(Code::Approval));
        let first = queue(&Rules::default());
        assert_eq!((first.waiting, first.videos), (2, vec![(id("b"), None)]));
        assert_eq!(first.creators, [(id("b"), 2)]);

        put("b", 1, "piano", None);
        put("c", 3, "violin", Some(Code::Approval));
        let second = queue(&Rules::default());
        assert_eq!((second.since, second.tags), (Some(Timestamp(2)), vec![("violin".to_owned(), 2)]));

        let strings = Category { name: "Strings".to_owned(), words: vec!["violin".to_owned()] };
        let third = queue(&Rules { categories: vec![strings], ..Rules::default() });
        assert_eq!(third.categories, BTreeMap::from([(Some("Strings".to_owned()), 2)]));

        let found = |words: &str| {
            let filter = Filter { words: words.to_owned(), ..Filter::default() };
            waiting.read((group, Step::Fetch), &Rules::default(), &filter, 1).unwrap().found
        };
        assert_eq!(["", "VIOL", "viol example:c", "example", "drum"].map(found), [2, 2, 1, 0, 0]);
        put("c", 3, "drum", Some(Code::Approval));
        assert_eq!(["viol", "drum"].map(found), [1, 1]);
    }
}
