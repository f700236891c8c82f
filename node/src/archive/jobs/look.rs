//! The `look` job checks archived videos for changes on their original site. New comments and details are stored next to
//! the old ones. If the site offers a better version, the video is captured again. Each node checks the videos that it
//! captured.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use horahora_protocol::{
    Cid, Codec, Timestamp, VideoId, limits,
    manifest::{File, Look, Manifest, Meta},
};
use serde_json::Value;

use super::{Inner, Jobs, capture::DANMAKU, disk};
use crate::{
    archive::sources::{DownloadOutcome, Quality, read_info},
    storage::{
        blobs::journal::Journal,
        db::{Batch, StoreError},
        tables::{
            CAPTURES, CaptureRow, DROPPED, Failure, JOBS, JobKey, JobRow, LOOKS, Reaction, VIDEOS, VideoRow,
            due_key, due_of,
        },
    },
    system::{clock, tasks::Tasks},
};

/// Time between two searches for videos that are due for a check.
const TICK: Duration = Duration::from_secs(60);
/// Maximum number of jobs to create per search. The other videos stay due.
const AT_ONCE: usize = 100;
const DAY_MS: u64 = 24 * 3_600_000;
/// Longest time between two checks of a video: half a year.
const LONGEST_MS: u64 = 182 * DAY_MS;
/// Lengths that differ by less than this count as equal, because programs measure them differently.
const SAME_MS: u64 = 2_000;

impl Jobs {
    /// Regularly creates jobs for videos that are due for a check.
    pub fn follow_looks(&self, tasks: &Tasks) {
        let jobs = self.clone();
        tasks.spawn("looks", async move {
            let mut ticks = tokio::time::interval(TICK);
            loop {
                ticks.tick().await;
                if let Err(error) = jobs.look_at_due(clock::now()) {
                    tracing::error!("could not read which archived videos to check for changes: {error}");
                }
            }
        });
    }

    fn look_at_due(&self, now: Timestamp) -> Result<(), StoreError> {
        let due: Vec<_> = self.0.deps.store.scan(&LOOKS, b"", None, AT_ONCE)?;
        for (key, _) in due {
            let Some((at, capture)) = due_of(&key).filter(|(at, _)| *at <= now) else { break };
            let _changing = self.0.deps.store.changing();
            let mut batch = Batch::default();
            batch.remove(&LOOKS, &key);
            let row: Option<CaptureRow> = self.0.deps.store.get(&CAPTURES, &capture.to_bytes())?;
            if let Some(row) = row.filter(|row| row.by.is_none())
                && let Some(video) = self.0.deps.store.get(&VIDEOS, row.video.as_str().as_bytes())?
                && self.0.deps.store.get(&DROPPED, row.video.as_str().as_bytes())?.is_none()
            {
                tracing::debug!(video = %row.video, due = at.0, "archived video is due for a check on its original site");
                self.0.want_look(&video, &mut batch)?;
            }
            self.0.deps.store.write(batch)?;
        }
        self.wake();
        Ok(())
    }

    /// Checks an archived video for changes now. Returns false if this node did not download it.
    ///
    /// # Errors
    /// If the database fails.
    pub fn look_again(&self, video: &VideoRow) -> Result<bool, StoreError> {
        if self.0.deps.catalogue.own_captures(video)?.is_empty()
            || crate::ledger::apply::requests::is_local(&video.url)
        {
            return Ok(false);
        }
        self.0.deps.ingest.reopen(&video.url);
        let _changing = self.0.deps.store.changing();
        let mut batch = Batch::default();
        self.0.want_look(video, &mut batch)?;
        self.0.deps.store.write(batch)?;
        self.wake();
        Ok(true)
    }
}

impl Inner {
    fn want_look(&self, video: &VideoRow, batch: &mut Batch) -> Result<(), StoreError> {
        let key = JobKey::Look { video: video.id.clone() };
        let known: Option<JobRow> = self.deps.store.get(&JOBS, key.text().as_bytes())?;
        let mut job =
            JobRow::queued(key, Some(video.id.clone()), video.url.clone(), video.title.clone(), clock::now());
        if let Some(known) = known.filter(|known| !known.state.ended()) {
            // A job that waits for a retry continues with the capture that it started.
            job.created = known.created;
        }
        job.put(batch);
        Ok(())
    }

    /// Checks a video that this node captured for changes on its original site.
    pub(super) async fn look(&self, video: &VideoId, job: &JobRow) -> Result<(), Failure> {
        let row = self.video(video)?;
        let Some(capture) = self.last_capture(&row)? else { return Ok(()) };
        let looked = self.look_at(&row, capture, job).await;
        let fetched = self.last_manifest(&self.capture_row(&capture)?).await?.fetched_at;
        let again = match looked.as_ref().map_err(Failure::reaction) {
            // The job is retried automatically until then.
            Err(Reaction::Retry { tries, .. }) => job.attempts + 1 >= tries,
            Ok(()) | Err(Reaction::Stop(_)) => true,
        };
        // If the video was captured again, the new capture has its own schedule.
        if again && self.last_capture(&self.video(video)?)? == Some(capture) {
            let mut batch = Batch::default();
            plan_look(&mut batch, &capture, fetched, clock::now());
            self.deps.store.write(batch).map_err(disk)?;
        }
        let groups = self.capture_row(&capture)?.groups;
        match looked {
            Err(failure) if failure.is_removal() => {
                if row.gone.is_none() {
                    self.publish_origin_in(&groups, video.clone(), true).await?;
                }
                Ok(())
            }
            Ok(()) if row.gone.is_some() => self.publish_origin_in(&groups, video.clone(), false).await,
            done => done,
        }
    }

    /// Returns the latest capture that this node made of a video.
    fn last_capture(&self, video: &VideoRow) -> Result<Option<Cid>, Failure> {
        let own = self.deps.catalogue.own_captures(video).map_err(disk)?;
        Ok(own.into_iter().max_by_key(|(_, row)| row.started).map(|(capture, _)| capture))
    }

    /// Returns the content of an archived info.json, or null if it is not on this node.
    pub(super) async fn read_json(&self, info: Option<&File>) -> Value {
        let mut bytes = Vec::new();
        for chunk in info.iter().flat_map(|file| &file.chunks) {
            let Ok(part) = self.deps.blobs.read_verified(chunk.cid).await else { return Value::Null };
            bytes.extend_from_slice(&part);
        }
        serde_json::from_slice(&bytes).unwrap_or_default()
    }

    async fn look_at(&self, row: &VideoRow, capture: Cid, job: &JobRow) -> Result<(), Failure> {
        let text = job.key.text();
        self.deps.live.progress(&text, 0.0, "asks the site what is new");
        let (making, _) = self.capture_id(job);
        // An earlier run started to capture a better version, so continue with that.
        if self.deps.store.get(&CAPTURES, &making.to_bytes()).map_err(disk)?.is_some() {
            return self.capture(&row.id, job).await;
        }
        let (dir, journal) = self.open_folder(&making)?;
        let words = dir.join("look");
        std::fs::create_dir_all(&words).map_err(disk)?;
        let wanted = self.quality(&row.id)?;
        let quality = Quality { media: false, max_bytes: None, since: None, ..wanted };
        let fetched = match self.deps.ingest.fetch(&row.url, &words, quality, |_| Ok(()), |_| Ok(())).await? {
            DownloadOutcome::Files(fetched) => *fetched,
            DownloadOutcome::Parts(_) => return Ok(()),
        };
        let manifest = self.last_manifest(&self.capture_row(&capture)?).await?;
        let info = fetched.info.as_ref().and_then(|path| std::fs::read(path).ok()).unwrap_or_default();
        let (meta, _) = read_info(&info);
        let offered: Value = serde_json::from_slice(&info).unwrap_or_default();
        if wanted.media && self.is_better_than_all(row, &meta, &offered).await? {
            tracing::info!(video = %row.id, "the original site offers a better version than the archived one");
            return self.capture(&row.id, job).await;
        }
        let mut texts = Vec::new();
        for text in fetched.texts.iter().filter(|(lang, ..)| DANMAKU.contains(&lang.as_str())) {
            let chunks = chunks_of(&text.2).map_err(disk)?;
            let known = |file: &File| file.chunks.iter().map(|chunk| chunk.cid).eq(chunks.iter().copied());
            if !manifest.all_danmaku().any(|(_, track)| known(&track.file)) {
                texts.push(text);
            }
        }
        let news = !texts.is_empty() || has_new_details(&manifest.meta, &meta);
        if !news || manifest.looks.len() >= limits::LOOKS {
            return Ok(());
        }
        self.deps.live.progress(&text, 0.8, "keeps what is new");
        let look = self.keep_look(fetched.info.as_deref(), &texts, &journal).await?;
        self.deps.live.progress(&text, 0.9, "publishes");
        self.publish_look(look, meta, &capture, &journal, job).await
    }

    /// Whether the site offers a better version than every copy of this node. Some copies may have been imported from a
    /// folder.
    async fn is_better_than_all(
        &self,
        video: &VideoRow,
        meta: &Meta,
        offered: &Value,
    ) -> Result<bool, Failure> {
        for (_, row) in self.deps.catalogue.own_captures(video).map_err(disk)? {
            let manifest = self.last_manifest(&row).await?;
            if !is_better(&manifest, meta, &self.read_json(manifest.info.as_ref()).await, offered) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn keep_look(
        &self,
        info: Option<&Path>,
        texts: &[&(String, String, PathBuf)],
        journal: &Journal,
    ) -> Result<Look, Failure> {
        let mut look = Look { at: clock::now(), info: None, danmaku: Vec::new() };
        if let Some(path) = info {
            look.info = Some(self.keep_file(path, journal).await?);
        }
        for (lang, format, path) in texts {
            look.danmaku.push(self.keep_text(lang, format, path, journal).await?);
        }
        Ok(look)
    }
}

/// Returns the time of the next check: one day after the capture at `fetched`, then each time its age has doubled.
fn next_look(fetched: Timestamp, now: Timestamp) -> Timestamp {
    // A capture time in the future means that the clock was wrong at that time.
    let age = if fetched > now.plus_ms(DAY_MS) { LONGEST_MS } else { now.ms_since(fetched) };
    now.plus_ms(age.clamp(DAY_MS, LONGEST_MS))
}

/// Adds the time of a capture's next check to the batch.
pub(super) fn plan_look(batch: &mut Batch, capture: &Cid, fetched: Timestamp, now: Timestamp) {
    batch.put(&LOOKS, &due_key(next_look(fetched, now), capture), &fetched);
}

/// Returns the addresses of the blobs that a file would be stored as.
pub(super) fn chunks_of(path: &Path) -> std::io::Result<Vec<Cid>> {
    let bytes = std::fs::read(path)?;
    Ok(bytes.chunks(limits::CHUNK_BYTES).map(|chunk| Cid::of(Codec::Raw, chunk)).collect())
}

/// Whether the site offers a better version than it did `then`. This is a higher resolution, a different length, or a
/// video where only details were archived. The renditions alone are no measure, because they are often smaller than the
/// original.
fn is_better(manifest: &Manifest, meta: &Meta, then: &Value, offered: &Value) -> bool {
    if manifest.renditions.is_empty() {
        return true;
    }
    let side = |object: &Value| Some((object["width"].as_u64()?, object["height"].as_u64()?));
    let shorter = |object: &Value| side(object).map(|(width, height)| width.min(height));
    let made = manifest.renditions.iter().map(|made| u64::from(made.width.min(made.height))).max();
    // Imported files may have no metadata.
    let (offered, archived) = (shorter(offered), shorter(then).or(made));
    let taller = offered.zip(archived).is_some_and(|(offered, archived)| offered > archived + 8);
    let (now, before) = (meta.duration_ms, manifest.meta.duration_ms);
    let other = now > 0 && before > 0 && now.abs_diff(before) > SAME_MS.max(before / 100);
    taller || other
}

/// Whether any visible details changed.
fn has_new_details(before: &Meta, now: &Meta) -> bool {
    let name = |meta: &Meta| meta.creator.as_ref().map(|creator| creator.name.clone());
    before.title != now.title
        || before.description != now.description
        || before.tags != now.tags
        || name(before) != name(now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checks_happen_when_the_age_has_doubled_and_later_twice_a_year() {
        let fetched = Timestamp(1_000_000);
        let mut days = Vec::new();
        let mut now = fetched;
        for _ in 0..10 {
            now = next_look(fetched, now);
            days.push(now.ms_since(fetched) / DAY_MS);
        }
        assert_eq!(days, [1, 2, 4, 8, 16, 32, 64, 128, 256, 438]);
    }

    #[test]
    fn only_changes_of_visible_details_count() {
        let meta = Meta { title: "a".to_owned(), duration_ms: 5_000, ..Meta::default() };
        assert!(!has_new_details(&meta, &Meta { duration_ms: 5_001, ..meta.clone() }));
        assert!(has_new_details(&meta, &Meta { title: "b".to_owned(), ..meta.clone() }));
        assert!(has_new_details(&meta, &Meta { tags: vec!["x".to_owned()], ..meta.clone() }));
    }
}
