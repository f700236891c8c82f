//! The videos that need another look. Events only mark videos here, and a slow pass over all of them finds what events missed.

use std::collections::BTreeSet;

use horahora_protocol::{Cid, Timestamp, VideoId};
use horahora_storage::{
    db::{Changes, StoreError, if_readable},
    tables::{VIDEOS, VideoRow},
};
use horahora_system::clock;

use crate::{
    catalogue::Catalogue,
    copies::ChangedMarks,
    group_mirrors::rows::{ADOPTIONS, ADOPTIONS_PREFIX},
};

/// The tables whose rows concern copies.
const TABLES: [&str; 13] = [
    "videos",
    "dropped",
    "kept",
    "mirrored",
    "tallies",
    "audiences",
    "said",
    "captures",
    "moved_copies",
    "accepted_losses",
    "jobs",
    "verdicts",
    "group_mirrors",
];
/// Length of an address in a key.
const CID: usize = 36;
/// Number of rows read from the database at once.
const PAGE: usize = 500;
/// Pause before a video is read again without an event, for each video that is read with it. A look takes a fraction of a millisecond.
const PAUSE_PER_VIDEO_MS: u64 = 100;
const MIN_PAUSE_MS: u64 = 5_000;
/// Pause before a pass that a change of the rules needs, as a multiple of the duration of the last one.
const PAUSE_FACTOR: u64 = 10;

/// The videos of one step.
#[derive(Debug, Clone)]
pub enum Scope {
    All,
    Videos(BTreeSet<VideoId>),
}

/// The subject of a changed row.
enum Subject {
    Video(VideoId),
    Capture(Cid),
    Mark(u64),
    /// A capture that was taken back, and whose copies have other addresses.
    Original(Cid),
    All,
}

/// The time in which a regular look at this number of videos takes well under 1 % of a core.
#[must_use]
pub fn slow_pause_ms(videos: usize) -> u64 {
    MIN_PAUSE_MS + PAUSE_PER_VIDEO_MS * videos as u64
}

/// The marks of one task.
#[derive(Debug)]
pub struct ChangedVideos {
    catalogue: Catalogue,
    keys: Changes,
    /// The state of all groups and measures that the last pass saw.
    rules: blake3::Hash,
    needs_pass: bool,
    /// Whether anything has happened since the last pass. Otherwise no event can have been missed, and the disk may sleep.
    is_active: bool,
    /// The earliest times for a needed pass and for a slow one, by the steady clock.
    earliest: [Timestamp; 2],
    maintenance_day: u64,
}

impl ChangedVideos {
    /// The first scope has all videos.
    #[must_use]
    pub fn follow(catalogue: &Catalogue) -> Self {
        let keys = catalogue.store.follow(&TABLES);
        catalogue.copies().changed_marks.add_follower(keys.clone());
        Self {
            catalogue: catalogue.clone(),
            keys,
            rules: blake3::hash(b""),
            needs_pass: true,
            is_active: false,
            earliest: Default::default(),
            maintenance_day: clock::maintenance_day(clock::now()),
        }
    }

    /// Waits for a mark. Cancel-safe.
    pub async fn some(&self) {
        self.keys.some().await;
    }

    /// Reads all videos soon, because something has changed for all of them.
    pub fn request_pass(&mut self) {
        self.needs_pass = true;
    }

    /// Records an event that marks no video.
    pub fn note_activity(&mut self) {
        self.is_active = true;
    }

    /// The time until the next pass, if one is planned.
    #[must_use]
    pub fn pass_in_ms(&self) -> Option<u64> {
        let due = if self.needs_pass { self.earliest[0] } else { self.earliest[1] };
        (self.needs_pass || self.is_active).then(|| due.ms_since(clock::steady()))
    }

    /// Takes the marks. After [`Scope::All`], call [`Self::passed`]. This blocks.
    pub fn take(&mut self) -> Result<Scope, StoreError> {
        // A writer may have stored only a part of its changes.
        drop(self.catalogue.store.changing());
        let rules = rules_of(&self.catalogue);
        let today = clock::maintenance_day(clock::now());
        self.needs_pass |= std::mem::replace(&mut self.rules, rules) != rules;
        self.needs_pass |= std::mem::replace(&mut self.maintenance_day, today) != today;
        let subjects: Vec<_> = self.keys.take().iter().filter_map(|key| subject(key)).collect();
        self.needs_pass |= subjects.iter().any(|subject| matches!(subject, Subject::All));
        if self.pass_in_ms() == Some(0) {
            (self.needs_pass, self.is_active) = (false, false);
            return Ok(Scope::All);
        }
        self.is_active |= !subjects.is_empty();
        self.videos_of(subjects).map(Scope::Videos)
    }

    /// Records the end of a pass over this number of videos.
    pub fn passed(&mut self, begun: Timestamp, videos: usize) {
        let now = clock::steady();
        self.earliest = [now.ms_since(begun) * PAUSE_FACTOR, slow_pause_ms(videos)].map(|ms| now.plus_ms(ms));
    }

    fn videos_of(&self, subjects: Vec<Subject>) -> Result<BTreeSet<VideoId>, StoreError> {
        let captures = &self.catalogue.captures;
        let video_of = |capture: &Cid| if_readable(captures.row(capture)).map(|row| row.map(|row| row.video));
        let mut videos = BTreeSet::new();
        let mut originals = BTreeSet::new();
        for subject in subjects {
            match subject {
                Subject::Video(video) => _ = videos.insert(video),
                Subject::Capture(capture) => videos.extend(video_of(&capture)?),
                Subject::Mark(mark) => {
                    videos.extend(if_readable(captures.with_mark(mark))?.map(|row| row.video))
                }
                Subject::Original(capture) => _ = originals.insert(capture),
                Subject::All => {}
            }
        }
        let copies = self.catalogue.store.pages(&ADOPTIONS, ADOPTIONS_PREFIX, PAGE);
        for page in copies.take(if originals.is_empty() { 0 } else { usize::MAX }) {
            for (_, copy) in
                page?.iter().filter(|(_, copy)| originals.contains(&copy.adoption.original.capture))
            {
                videos.extend(video_of(&copy.adoption.capture)?);
            }
        }
        Ok(videos)
    }
}

impl Scope {
    /// Reads the videos that exist.
    pub fn each(
        &self,
        catalogue: &Catalogue,
        visit: &mut dyn FnMut(VideoRow) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        match self {
            Self::All => {
                let mut pages = catalogue.store.pages(&VIDEOS, b"", PAGE);
                pages.try_for_each(|page| page?.into_iter().try_for_each(|(_, video)| visit(video)))
            }
            Self::Videos(ids) => {
                ids.iter().try_for_each(|id| catalogue.video(id)?.map_or(Ok(()), &mut *visit))
            }
        }
    }
}

/// The state of all groups and measures.
pub(crate) fn rules_of(catalogue: &Catalogue) -> blake3::Hash {
    let mut hash = blake3::Hasher::new();
    hash.update(&catalogue.measures().number().to_be_bytes());
    hash.update(&[u8::from(catalogue.public_pause.is_on())]);
    for view in catalogue.groups().all() {
        let roles = [catalogue.groups().takes_part(&view), catalogue.volunteering.get(&view.id).is_some()];
        hash.update(&view.group.digest()).update(&roles.map(u8::from));
    }
    hash.finalize()
}

fn subject(key: &[u8]) -> Option<Subject> {
    let (kind, key) = key.split_first()?;
    if *kind == ChangedMarks::KIND {
        return Some(Subject::Mark(u64::from_be_bytes(key.try_into().ok()?)));
    }
    let cid_at = |start: usize| Cid::from_bytes(key.get(start..start + CID)?).ok();
    let text_at = |start: usize| str::from_utf8(key.get(start..)?.split(|byte| *byte == 0).next()?).ok();
    let video_at = |start: usize| text_at(start)?.parse().ok().map(Subject::Video);
    match (TABLES[usize::from(*kind)], key.first()?) {
        ("captures" | "moved_copies" | "accepted_losses", _) => cid_at(0).map(Subject::Capture),
        ("jobs", _) => match text_at(0)?.split_once('/')? {
            ("keep" | "capture", video) => video.parse().ok().map(Subject::Video),
            ("rendition", rest) => rest.split('/').next()?.parse().ok().map(Subject::Capture),
            _ => None,
        },
        ("verdicts", _) if cid_at(0).is_none() => None,
        ("verdicts", _) if matches!(key.get(CID), Some(0 | 3)) => video_at(CID + 1),
        ("verdicts", _) | ("group_mirrors", b'd' | b'm') => Some(Subject::All),
        ("group_mirrors", b'a') => cid_at(1).map(Subject::Capture),
        ("group_mirrors", b'h') => cid_at(1 + CID).map(Subject::Capture),
        ("group_mirrors", b'o') => cid_at(1 + 2 * CID).map(Subject::Capture),
        ("group_mirrors", b't') => cid_at(1 + CID).map(Subject::Original),
        ("group_mirrors", b'e') => video_at(1 + CID),
        ("group_mirrors", _) => None,
        _ => video_at(0),
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, NodeKey};
    use horahora_storage::{
        blobs::Blobs,
        db::Batch,
        db::Store,
        tables::{CAPTURES, CaptureRow},
    };

    use super::*;

    #[tokio::test]
    async fn a_change_marks_only_its_video() {
        let dir = tempfile::tempdir().unwrap();
        let key = NodeKey::from_secret(&[1; 32]);
        let store = Store::open(&dir.path().join("db")).unwrap();
        let catalogue = Catalogue::open(store.clone(), Blobs::open(&dir.path().join("blobs")).unwrap(), &key)
            .await
            .unwrap();
        let [pinned, copied] = ["a", "b"].map(|name| VideoId::new("example", name).unwrap());
        let capture = Cid::of(Codec::DagCbor, b"capture");
        let row = CaptureRow {
            video: copied.clone(),
            started: Timestamp(0),
            draft: None,
            rungs: Vec::new(),
            revisions: Vec::new(),
            by: None,
            groups: Vec::new(),
            disputed: false,
        };
        store.put(&CAPTURES, &capture.to_bytes(), &row).unwrap();
        let mut changed = ChangedVideos::follow(&catalogue);
        assert!(matches!(changed.take().unwrap(), Scope::All));
        changed.passed(clock::steady(), 200_000);
        assert_eq!(changed.pass_in_ms(), None, "an idle node reads nothing");

        let mut batch = Batch::default();
        crate::keeping::pin(
            &VideoRow::queued(pinned.clone(), String::new(), String::new(), Timestamp(0)),
            &mut batch,
        );
        store.write(batch).unwrap();
        assert!(matches!(changed.take().unwrap(), Scope::Videos(videos) if videos == [pinned].into()));
        catalogue.copies().set_own(&[capture], &capture, true);
        assert!(matches!(changed.take().unwrap(), Scope::Videos(videos) if videos == [copied].into()));
        assert!(changed.pass_in_ms().is_some(), "a slow pass follows");
    }
}
