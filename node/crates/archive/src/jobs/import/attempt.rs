//! Imports one copy of a video. If this fails, other copies are still imported, and an archived copy stays visible.

use std::{fs, io, path::PathBuf};

use horahora_protocol::{VideoId, limits};
use horahora_storage::{
    db::Batch,
    tables::{Code, Failure, JobRow, Reaction, VIDEOS, VideoRow},
};
use tokio::task::spawn_blocking;

use super::{
    Fetched, IMPORTS, Inner, check_files_exist,
    copies::about,
    disk,
    known::{UPLOAD, unreadable, versions_of},
    name,
};

impl Inner {
    /// Imports the next copy of a video.
    pub(in crate::jobs) async fn import(&self, video: &VideoId, job: &JobRow) -> Result<(), Failure> {
        let files: Option<Fetched> =
            self.deps.store.get(&IMPORTS, video.as_str().as_bytes()).map_err(disk)?;
        let media = files.map(|files| files.media).unwrap_or_default();
        let Err(failure) = self.import_media(video, &media, job).await else { return Ok(()) };
        let failure = match failure.code {
            Code::LocalIo => can_be_read(&media).await.err().unwrap_or(failure),
            _ => failure,
        };
        if self.is_last_try(&failure, job) {
            self.give_up_copy(video, &media, job, failure)
        } else {
            Err(failure)
        }
    }

    async fn import_media(&self, video: &VideoId, media: &[PathBuf], job: &JobRow) -> Result<(), Failure> {
        let row = self.video(video)?;
        check_files_exist(media)?;
        for path in media {
            fs::File::open(path).map_err(|error| unreadable(path, &error))?;
        }
        let first = media.first().map(|file| name(file)).unwrap_or_default();
        let before = versions_of(media);
        let is_other = self.copy_of(video, media)?.is_some_and(|copy| copy.versions != before);
        if is_other && video.site() == UPLOAD {
            let why = format!("{first} changed after its folder was searched. Import it again.");
            return Err(Failure::new(Code::Damaged, why));
        }
        if let Some(capture) = self.original_of(&row, media, &row.groups).await? {
            if self.add_missing(&row, &capture, job).await? {
                return Ok(());
            }
            // A file with the same content was imported first.
            return self
                .change_video(video, |row, batch| self.next_copy(row, job, batch).map_err(disk))
                .map(|_| ());
        }
        if row.captures.len() >= limits::CAPTURES_SHOWN {
            let why =
                format!("The archive has {} copies of this video, which is the limit.", row.captures.len());
            return Err(Failure::new(Code::Unwanted, why));
        }
        let captured = self.capture(video, job).await;
        if before == versions_of(media) {
            captured?;
            self.remember_capture(media, self.capture_id(job).0)?;
            self.combine_copies(video).await;
            return Ok(());
        }
        if captured.is_ok() {
            return Ok(());
        }
        // The file changed while it was read. The next attempt starts with its new content.
        self.change_video(video, |row, batch| self.forget_unpublished(row, job, batch).map_err(disk))?;
        let why = format!(
            "Another program is still writing {first}. The import continues when the file is complete."
        );
        Err(Failure::new(Code::Transient, why))
    }

    /// Whether a job is not retried automatically after this failure.
    fn is_last_try(&self, failure: &Failure, job: &JobRow) -> bool {
        let is_full = failure.code == Code::LocalIo && self.has_room(0).is_err();
        let is_last = match failure.reaction() {
            Reaction::Stop(state) => state.ended(),
            Reaction::Retry { tries, .. } => job.attempts + 1 >= tries,
        };
        is_last && !is_full
    }

    /// Gives up a copy that cannot be imported, and names it on the request. The video only fails if no other copy is
    /// archived or waiting.
    fn give_up_copy(
        &self,
        video: &VideoId,
        media: &[PathBuf],
        job: &JobRow,
        failure: Failure,
    ) -> Result<(), Failure> {
        let row = self.video(video)?;
        let is_archived = row.manifest.is_some() && !self.is_lost(&row).map_err(disk)?;
        if !is_archived && !self.other_copies_wait(video, media)? {
            self.keep_failed(video, media)?;
            return Err(failure);
        }
        tracing::warn!(%video, "could not import one copy of a video: {failure}");
        let request = self.copy_of(video, media)?.and_then(|copy| copy.request);
        let first = media.first().cloned().unwrap_or_default();
        let why = format!("{}{}", about(video), failure.reason.trim_end_matches('.'));
        self.change_video(video, |row, batch| {
            self.leave_out(row, request, &first, &why, batch).map_err(disk)?;
            self.forget_unpublished(row, job, batch).map_err(disk)?;
            self.next_copy(row, job, batch).map_err(disk)
        })?;
        Ok(())
    }

    /// After a failed download, imports a copy from this computer instead, if there is one.
    pub(in crate::jobs) fn import_instead(
        &self,
        video: &VideoId,
        job: &JobRow,
        failure: Failure,
    ) -> Result<(), Failure> {
        if matches!(failure.code, Code::LocalIo | Code::DiskFull) {
            return Err(failure);
        }
        let begins = self.change_video(video, |row, batch| self.next_copy(row, job, batch).map_err(disk))?;
        if begins { Ok(()) } else { Err(failure) }
    }

    /// Changes the row of a video and everything that belongs to it in one write.
    fn change_video<T>(
        &self,
        video: &VideoId,
        change: impl FnOnce(&mut VideoRow, &mut Batch) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let _changing = self.deps.store.changing();
        let (mut batch, mut row) = (Batch::default(), self.video(video)?);
        let done = change(&mut row, &mut batch)?;
        batch.put(&VIDEOS, video.as_str().as_bytes(), &row);
        self.deps.store.write(batch).map_err(disk)?;
        Ok(done)
    }
}

/// Checks that these files can be read completely. If not, the disk with the files is damaged, not that of this node.
async fn can_be_read(media: &[PathBuf]) -> Result<(), Failure> {
    for path in media {
        let file = path.clone();
        let read = spawn_blocking(move || io::copy(&mut fs::File::open(&file)?, &mut io::sink()));
        read.await.map_err(disk)?.map_err(|error| unreadable(path, &error))?;
    }
    Ok(())
}
