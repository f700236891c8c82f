//! Adds finished uploads to the archive, and deletes old ones.

use std::{fs, io, time::Duration};

use horahora_accounts::{Rank, UserRow};
use horahora_import::Uploader;
use horahora_ledger::events::Event;
use horahora_sources::Fetched;
use horahora_storage::{
    db::StoreError,
    tables::{UPLOADS, UploadRow, UploadStatus},
};
use horahora_system::clock::{
    DAY_MS, {self},
};

use super::{
    Candidates, Upload, UploadError, Uploads,
    metadata::{info_of, thumbnail},
    subtitles,
};

/// Uploads that lack data, have failed or were rejected are deleted after this time.
pub(super) const ABANDONED_MS: u64 = 7 * DAY_MS;
/// Time for which the result of an upload stays visible, and its user can change the details.
const RESULT_VISIBLE_MS: u64 = 30 * DAY_MS;
pub(super) const SWEEP: Duration = Duration::from_secs(15);

impl Uploads {
    pub(super) fn forget(&self, id: &str) -> Result<(), UploadError> {
        self.deps.store.remove(&UPLOADS, id.as_bytes())?;
        self.remove_files(id)?;
        self.deps.events.emit(Event::Upload(id.to_owned()));
        Ok(())
    }

    /// Adds an upload to the archive if it is complete and needs no approval. If it is already there, publishes changed
    /// details.
    pub(super) fn settle(&self, id: &str) -> Result<(), UploadError> {
        let upload = self.get(id)?;
        let known = upload.row.stand == UploadStatus::Approved || self.is_trusted(&upload.row)?;
        let is_ready = known && matches!(upload.state(), "waiting" | "reading");
        if !is_ready && !self.has_changed(id) {
            return Ok(());
        }
        let (uploads, id) = (self.clone(), id.to_owned());
        self.deps.tasks.spawn("upload", async move {
            let done = if is_ready { uploads.take(&id).await } else { uploads.publish_details(&id).await };
            if let Err(error) = done {
                tracing::error!("could not add an upload or its details to the archive: {error}");
            }
        });
        Ok(())
    }

    /// Whether the files of the user who sent this upload need no approval.
    pub fn is_trusted(&self, row: &UploadRow) -> Result<bool, StoreError> {
        Ok(self.role(row)? >= Some(Rank::Trusted))
    }

    pub(super) fn uploader(&self, row: &UploadRow) -> Result<Uploader, StoreError> {
        Ok(Uploader { user: row.by, is_admin: self.role(row)? == Some(Rank::Admin) })
    }

    fn role(&self, row: &UploadRow) -> Result<Option<Rank>, StoreError> {
        let Some(by) = &row.by else { return Ok(Some(Rank::Admin)) };
        Ok(self.deps.accounts.get(by)?.as_ref().and_then(UserRow::allowed))
    }

    pub(super) async fn take(&self, id: &str) -> Result<(), UploadError> {
        // If the upload is locked, the other request adds it.
        let Some(_busy) = self.holds.take(id) else { return Ok(()) };
        let upload = self.get(id)?;
        let Some(metadata) =
            upload.row.words.clone().filter(|_| matches!(upload.state(), "waiting" | "reading"))
        else {
            return Ok(());
        };
        let (dir, media) = (self.folder(id), self.file(&upload));
        let info = dir.join("upload.info.json");
        tokio::fs::write(&info, info_of(&upload.row, &metadata).to_string()).await?;
        let files = Fetched {
            media: vec![media],
            info: Some(info),
            thumbnail: thumbnail(&dir),
            text_tracks: subtitles::tracks(&dir),
            ..Fetched::default()
        };
        let status = match self.deps.imports.take_file(&metadata, files, self.uploader(&upload.row)?).await {
            Ok(video) => UploadStatus::Taken(video),
            Err(failure) => UploadStatus::Failed(failure.reason),
        };
        self.touch(id, |row| {
            // Details that arrived meanwhile found the upload still open.
            if matches!(status, UploadStatus::Taken(_)) && row.words.as_ref() != Some(&metadata) {
                self.mark_changed(id)?;
            }
            row.stand = status;
            Ok(())
        })?;
        Ok(self.deps.store.durable().await?)
    }

    /// Whether a job still reads the uploaded file.
    pub(super) fn is_needed(&self, row: &UploadRow) -> Result<bool, StoreError> {
        let UploadStatus::Taken(video) = &row.stand else { return Ok(false) };
        self.deps.jobs.queue().is_capturing(video)
    }

    /// Deletes abandoned uploads, and the uploaded files of archived ones. Continues all other uploads.
    pub(super) fn sweep(&self) -> Result<(), UploadError> {
        let now = clock::now();

        for upload in self.all()? {
            let has_expired = upload.expires().is_some_and(|end| end.0 < now.0);
            let Upload { id, row, .. } = upload;
            let age = now.0.saturating_sub(row.at.0);
            let sender_left = match &row.by {
                Some(by) => self.deps.accounts.get(by)?.is_none(),
                None => false,
            };
            let over = match &row.stand {
                UploadStatus::Open | UploadStatus::Approved => sender_left || has_expired,
                UploadStatus::Taken(_) if row.candidate.is_some() => {
                    Candidates(self).update(&id)?;
                    sender_left && !self.is_needed(&row)?
                }
                UploadStatus::Taken(video) if !self.is_needed(&row)? => {
                    let there = self.deps.jobs.is_held(video)?;
                    if there && !self.has_changed(&id) {
                        self.remove_files(&id)?;
                    }
                    age > if there { RESULT_VISIBLE_MS } else { ABANDONED_MS }
                }
                UploadStatus::Taken(_) => false,
                UploadStatus::Refused(_) | UploadStatus::Failed(_) => sender_left || age > ABANDONED_MS,
            };
            let lock = if over { self.holds.take(&id) } else { None };
            if lock.is_some() {
                self.forget(&id)?;
                continue;
            }
            drop(lock);
            self.settle(&id)?;
        }
        Ok(())
    }

    /// A crash can leave a folder without a row. The lock makes sure that no new upload is being created.
    pub(super) fn remove_orphans(&self) -> Result<(), UploadError> {
        for entry in fs::read_dir(&self.deps.dir)?.flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let _changing = self.deps.store.changing();
            if self.deps.store.get(&UPLOADS, name.as_bytes())?.is_none() {
                fs::remove_dir_all(entry.path())?;
            }
        }
        Ok(())
    }

    pub(super) fn remove_files(&self, id: &str) -> io::Result<()> {
        match fs::remove_dir_all(self.folder(id)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            done => done,
        }
    }
}
