//! The `look` job checks archived videos for changes on their original site. New comments, subtitles and details are stored
//! next to the old ones. If the site offers a better version, the video is captured again. Each node checks the videos that it
//! captured.

use std::time::Duration;

use horahora_protocol::{
    Cid, Timestamp, VideoId, limits,
    manifest::{File, Look, Manifest},
};
use horahora_sources::{DownloadOutcome, Downloaded};
use horahora_storage::{
    blobs::journal::Journal,
    db::{Batch, StoreError},
    tables::{
        CAPTURES, CaptureRow, Code, DROPPED, Failure, JOBS, JobKey, JobRow, LOOKS, OPEN_JOBS, Reaction,
        VIDEOS, VideoRow, due_key, due_of, open_job_key,
    },
};
use horahora_system::{clock, tasks::Tasks};
use serde_json::Value;

use super::{
    Inner, Jobs,
    capture::part_progress,
    changes::{Archived, Changes, Offered},
    disk,
    later_files::LaterFiles,
    listing::describe_episode,
    part_retries::PartRetries,
};

/// Time between two searches for videos that are due for a check.
const TICK: Duration = Duration::from_secs(60);
/// Maximum number of jobs to create per search. The other videos stay due.
const AT_ONCE: usize = 100;
const DAY_MS: u64 = 24 * 3_600_000;
/// Longest time between two checks of a video: half a year.
const LONGEST_MS: u64 = 182 * DAY_MS;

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
            || horahora_ledger::apply::requests::is_local(&video.url)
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
        PartRetries::unmark(&video.id, batch);
        job.put(batch);
        Ok(())
    }

    /// Checks a video that this node captured for changes on its original site.
    pub(super) async fn look(&self, video: &VideoId, job: &JobRow) -> Result<(), Failure> {
        let row = self.video(video)?;
        let Some(capture) = self.last_capture(&row)? else { return Ok(()) };
        let retries = PartRetries(&self.deps);
        let is_retry = retries.is_retry(video, job).map_err(disk)?;
        let looked = self.look_at(&row, capture, is_retry, job).await;
        let again = match looked.as_ref().map_err(Failure::reaction) {
            // The job is retried automatically until then.
            Err(Reaction::Retry { tries, .. }) => job.attempts + 1 >= tries,
            Ok(_) | Err(Reaction::Stop(_)) => true,
        };
        // If the video was captured again, the new capture has its own schedule.
        if again && self.last_capture(&self.video(video)?)? == Some(capture) {
            self.plan_next(&row, &capture, is_retry, job).await?;
            if looked.is_ok() {
                retries.schedule(&row, &capture, job)?;
            }
        }
        let groups = self.capture_row(&capture)?.groups;
        match looked {
            Err(failure) if failure.is_removal() => {
                if row.gone.is_none() {
                    self.publish_origin_in(&groups, video.clone(), true).await?;
                }
                Ok(())
            }
            Ok(true) if row.gone.is_some() => self.publish_origin_in(&groups, video.clone(), false).await,
            done => done.map(|_| ()),
        }
    }

    /// Plans the next full check after a job.
    async fn plan_next(
        &self,
        video: &VideoRow,
        capture: &Cid,
        was_retry: bool,
        job: &JobRow,
    ) -> Result<(), Failure> {
        let fetched = self.last_manifest(&self.capture_row(capture)?).await?.fetched_at;
        let _changing = self.deps.store.changing();
        let mut batch = Batch::default();
        if !was_retry {
            plan_look(&mut batch, capture, fetched, clock::now());
        } else if !PartRetries(&self.deps).is_retry(&video.id, job).map_err(disk)? {
            // A full check was requested while the retry ran.
            batch.remove(&OPEN_JOBS, &open_job_key(job));
            JobRow::queued(
                job.key.clone(),
                job.video.clone(),
                video.url.clone(),
                video.title.clone(),
                clock::now(),
            )
            .put(&mut batch);
        }
        PartRetries::unmark(&video.id, &mut batch);
        self.deps.store.write(batch).map_err(disk)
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

    /// Adds the site's news to a capture. Returns whether the site clearly has the video.
    async fn look_at(
        &self,
        row: &VideoRow,
        capture: Cid,
        is_retry: bool,
        job: &JobRow,
    ) -> Result<bool, Failure> {
        let text = job.key.text();
        self.deps.live.progress(&text, 0.0, "asks the site what is new");
        let (making, _) = self.capture_id(job);
        // An earlier run started to capture a better version, so continue with that.
        if self.deps.store.get(&CAPTURES, &making.to_bytes()).map_err(disk)?.is_some() {
            return self.capture(&row.id, job).await.map(|()| true);
        }
        let (dir, journal) = self.open_folder(&making)?;
        let dir = dir.join("look");
        std::fs::create_dir_all(&dir).map_err(disk)?;
        let archived = self.archived(&capture, Manifest::last_info).await?;
        let (quality, wanted) = (self.quality(&row.id)?, archived.wanted_parts(is_retry));
        let report = |at: Downloaded| {
            part_progress(&at).inspect(|doing| self.deps.live.progress(&text, 0.4, doing));
            self.has_room(0)
        };
        let offered = match self.deps.ingest.fetch_parts(&row.url, &dir, quality, &wanted, report).await? {
            DownloadOutcome::Files(fetched) => {
                describe_episode(&self.deps, &row.id, fetched.info.as_deref())?;
                Offered::read(*fetched)
            }
            DownloadOutcome::Parts(_) => return self.give_up_pending(capture, archived).await,
        };
        if archived.is_placeholder(&offered) {
            tracing::info!(video = %row.id, "the original site sent no details, so the archived ones stay");
            return self.give_up_pending(capture, archived).await;
        }
        if quality.media && self.is_better_than_all(row, &offered).await? {
            tracing::info!(video = %row.id, "the original site offers a better version than the archived one");
            self.want_in_groups_of(&row.id, &capture)?;
            return self.capture(&row.id, job).await.map(|()| true);
        }
        self.deps.live.progress(&text, 0.8, "keeps what is new");
        let changes = archived.changes(&offered).map_err(disk)?;
        self.publish_changes(changes, &archived.manifest, &journal, job).await?;
        PartRetries(&self.deps).report(capture, &archived.still_missing(&wanted, &offered)).await?;
        Ok(offered.has_media())
    }

    /// Makes the next capture of a video go to the groups of an earlier one. After a rebuild, only the capture has them.
    fn want_in_groups_of(&self, video: &VideoId, capture: &Cid) -> Result<(), Failure> {
        let _changing = self.deps.store.changing();
        let mut video = self.video(video)?;
        for group in self.capture_row(capture)?.groups {
            self.deps.audience.add(&mut video, group).map_err(disk)?;
        }
        let mut batch = Batch::default();
        batch.put(&VIDEOS, video.id.as_str().as_bytes(), &video);
        self.deps.store.write(batch).map_err(disk)
    }

    /// Counts a useless response as a failed attempt, so that the next one waits.
    async fn give_up_pending(&self, capture: Cid, mut archived: Archived) -> Result<bool, Failure> {
        for part in &mut archived.missing {
            part.code.get_or_insert_with(|| Code::Transient.name());
        }
        PartRetries(&self.deps).report(capture, &archived.missing).await.map(|()| false)
    }

    async fn archived(
        &self,
        capture: &Cid,
        info_of: fn(&Manifest) -> Option<&File>,
    ) -> Result<Archived, Failure> {
        let manifest = self.last_manifest(&self.capture_row(capture)?).await?;
        let info = self.read_json(info_of(&manifest)).await;
        Ok(Archived { manifest, info, missing: PartRetries(&self.deps).missing(capture)? })
    }

    /// Whether the site offers a better version than every copy of this node. Some copies may have been imported from a
    /// folder.
    async fn is_better_than_all(&self, video: &VideoRow, offered: &Offered) -> Result<bool, Failure> {
        for (capture, _) in self.deps.catalogue.own_captures(video).map_err(disk)? {
            if !self.archived(&capture, |manifest| manifest.info.as_ref()).await?.is_surpassed_by(offered) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Publishes a further revision of `last`, unless nothing has changed.
    async fn publish_changes(
        &self,
        changes: Changes,
        last: &Manifest,
        journal: &Journal,
        job: &JobRow,
    ) -> Result<(), Failure> {
        let Changes { meta, chapters, info, thumbnail, texts } = changes;
        let mut files = LaterFiles::store(self, last, thumbnail.as_deref(), &texts, journal).await?;
        if files.is_empty() && info.is_none() {
            return Ok(());
        }
        let mut look = Look { at: clock::now(), info: None, danmaku: std::mem::take(&mut files.danmaku) };
        if let Some(info) = info {
            let path = self.folder(&self.capture_id(job).0).join("media.info.json");
            std::fs::write(&path, info.to_string()).map_err(disk)?;
            look.info = Some(self.keep_file(&path, journal).await?);
            // A later capture in this folder would take the file for its own.
            std::fs::remove_file(&path).map_err(disk)?;
        }
        self.deps.live.progress(&job.key.text(), 0.9, "publishes");
        let change = |manifest: &mut Manifest| {
            (manifest.meta, manifest.chapters) = (meta, chapters);
            files.add_to(manifest);
            // The new info.json has all comments of the one before.
            if manifest.looks.len() >= limits::LOOKS
                && let Some(replaced) = manifest.looks.pop()
            {
                look.info = look.info.or(replaced.info);
                look.danmaku.splice(..0, replaced.danmaku);
            }
            manifest.looks.push(look);
        };
        self.publish_changed(&last.capture, journal, job, change).await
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
}
