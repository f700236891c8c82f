//! Files that users upload from their own devices. They are sent in parts, and added to the archive once they are complete and
//! have a title. Uploads of viewers also need approval by a moderator.

use std::{fs, io, path::PathBuf, sync::Arc, time::Duration};

use bytes::Bytes;
use data_encoding::HEXLOWER;
use futures::{Stream, StreamExt};
use horahora_accounts::{Accounts, Rank, Uploaders};
use horahora_archive::jobs::Jobs;
use horahora_import::Imports;
use horahora_import_readers::{is_media, is_sidecar};
use horahora_ledger::events::{Event, Events};
use horahora_protocol::{NodeId, Timestamp};
use horahora_storage::{
    db::{Store, StoreError},
    tables::{Candidate, UPLOADS, UploadRow, UploadStatus},
};
use horahora_system::{
    boxed, clock,
    disk::Disk,
    file_system,
    opaque::Opaque,
    tasks::{Tasks, spawn_blocking},
};
use tokio::io::AsyncWriteExt;

mod candidates;
mod details;
mod error;
mod holds;
mod metadata;
mod subtitles;
mod take;

pub use candidates::{AcceptError, Candidates, MAX_DONOR_CHARS};
pub use error::UploadError;
use holds::{Holds, SHORT_TIMEOUT};
pub use metadata::PICTURE_BYTES;
use metadata::{DESCRIPTION, clean, cut};
pub use subtitles::{SUBTITLES_BYTES, subtitles_owner};
use take::{ABANDONED_MS, SWEEP};

/// Maximum size of a file in bytes.
pub const LARGEST: u64 = 64 << 30;
/// Maximum number of unfinished uploads per user. The limit for their total size applies to viewers.
const MAX_OPEN: usize = 20;
const MAX_OPEN_BYTES: u64 = 20 << 30;
/// Time limit for the next data of a request.
const DATA_TIMEOUT: Duration = Duration::from_secs(60);
/// File next to an upload with its metadata as the client sent it. It cannot have the same name as an upload, because those
/// have an extension.
const METADATA: &str = "metadata";

/// The user who uploads a file.
#[derive(Debug, Clone)]
pub struct Sender {
    /// The account. None for the operator without an account.
    pub id: Option<NodeId>,
    pub name: String,
    /// Role of the user.
    pub rank: Rank,
}

/// An upload and its progress.
#[derive(Debug, Clone)]
pub struct Upload {
    pub id: String,
    pub row: UploadRow,
    /// Number of bytes received.
    pub offset: u64,
    /// Number of bytes in the upload folder. 0 after the file was moved to the archive.
    pub waiting: u64,
}

impl Upload {
    /// Whether all bytes were received.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.offset >= self.row.bytes
    }

    /// Time at which the upload is deleted if nothing happens. None after a decision on it, and for a complete file, which may be
    /// the only copy: its sender has seen it arrive.
    #[must_use]
    pub fn expires(&self) -> Option<Timestamp> {
        (self.row.stand == UploadStatus::Open && !self.is_whole()).then(|| self.row.at.plus_ms(ABANDONED_MS))
    }

    /// The state as used in the API.
    #[must_use]
    pub fn state(&self) -> &'static str {
        match &self.row.stand {
            UploadStatus::Refused(_) => "refused",
            UploadStatus::Taken(_) => "taken",
            UploadStatus::Failed(_) => "failed",
            _ if !self.is_whole() => "coming",
            _ if self.row.candidate.is_some() => "candidate",
            _ if self.row.words.is_none() => "untitled",
            UploadStatus::Approved => "reading",
            UploadStatus::Open => "waiting",
        }
    }
}

/// Handle to all uploads. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Uploads {
    deps: Opaque<Deps>,
    /// Locks of uploads that are being received or added to the archive.
    holds: Arc<Holds>,
}

/// The parts of the node that uploads need.
#[derive(Debug)]
pub struct Deps {
    pub store: Store,
    /// Queues the files for their jobs.
    pub imports: Imports,
    /// Jobs, which add the files to the archive.
    pub jobs: Jobs,
    pub accounts: Accounts,
    /// Free disk space.
    pub space: Disk,
    pub events: Events,
    pub tasks: Tasks,
    /// Folder for the files.
    pub dir: PathBuf,
}

impl Uploads {
    /// Continues earlier uploads, and starts deleting abandoned ones.
    ///
    /// # Errors
    /// If the folder could not be created.
    pub fn open(deps: Deps) -> io::Result<Self> {
        fs::create_dir_all(&deps.dir)?;
        let uploads = Self { deps: Opaque::new(deps), holds: Arc::default() };
        let sweeper = uploads.clone();
        uploads.deps.tasks.spawn("uploads", async move {
            if let Err(error) = sweeper.remove_orphans() {
                tracing::error!("could not delete the folders of interrupted uploads: {error}");
            }
            loop {
                if let Err(error) = sweeper.sweep() {
                    tracing::error!("could not clean up the uploads: {error}");
                }
                tokio::time::sleep(SWEEP).await;
            }
        });
        Ok(uploads)
    }

    /// Starts an upload of `bytes` bytes and returns its ID.
    ///
    /// # Errors
    /// If the user may not upload files, or reached a limit.
    #[boxed]
    pub async fn begin(&self, by: &Sender, name: &str, bytes: u64) -> Result<String, UploadError> {
        self.create(by, name, bytes, None).await
    }

    async fn create(
        &self,
        by: &Sender,
        name: &str,
        bytes: u64,
        candidate: Option<Candidate>,
    ) -> Result<String, UploadError> {
        let taken = self.deps.accounts.access_policy()?.uploads;
        if !taken.takes(by.rank) {
            let only = if taken == Uploaders::Trusted { "trusted users" } else { "admins" };
            return Err(UploadError::Closed(only));
        }
        let name = clean(name, file_system::max_name_bytes(&self.deps.dir));
        if !is_media(&name) {
            return Err(if is_sidecar(&name) { UploadError::Beside } else { UploadError::Kind });
        }
        if bytes == 0 {
            return Err(UploadError::Empty);
        }
        if bytes > LARGEST {
            return Err(UploadError::Large);
        }
        self.deps.space.check(bytes)?;
        let id = HEXLOWER.encode(&clock::random::<16>());
        {
            let _changing = self.deps.store.changing();
            let theirs = self.of(by.id.as_ref())?;
            let open: Vec<_> = theirs
                .iter()
                // Complete files of trusted users are added to the archive without delay.
                .filter(|one| one.row.stand == UploadStatus::Open)
                .filter(|one| by.rank < Rank::Trusted || !one.is_whole())
                .map(|one| one.row.bytes)
                .collect();
            let much = open.iter().sum::<u64>().saturating_add(bytes) > MAX_OPEN_BYTES;
            if open.len() >= MAX_OPEN || (much && by.rank < Rank::Trusted) {
                return Err(UploadError::Many);
            }
            let dir = self.folder(&id);
            fs::create_dir(&dir)?;
            fs::File::create(dir.join(&name))?;
            let row = UploadRow {
                by: by.id,
                by_name: by.name.clone(),
                name,
                bytes,
                at: clock::now(),
                words: None,
                stand: UploadStatus::Open,
                candidate,
            };
            self.deps.store.put(&UPLOADS, id.as_bytes(), &row)?;
        }
        self.deps.store.durable().await?;
        Ok(id)
    }

    /// Stores the metadata of an upload exactly as the client sent it, because the upload protocol returns it.
    ///
    /// # Errors
    /// If the file could not be written.
    #[boxed]
    pub async fn set_metadata(&self, id: &str, text: &str) -> io::Result<()> {
        tokio::fs::write(self.folder(id).join(METADATA), text).await
    }

    /// The metadata that a client sent. None after the file was moved to the archive.
    #[boxed]
    pub async fn metadata(&self, id: &str) -> Option<String> {
        tokio::fs::read_to_string(self.folder(id).join(METADATA)).await.ok()
    }

    /// Adds subtitles or danmaku. `suffix` is the part of their file name after the video's name, such as `.en.srt`.
    ///
    /// # Errors
    /// If the file is of another type or too large, or the video is already on its way to the archive.
    #[boxed]
    pub async fn add_subtitles(&self, id: &str, suffix: String, bytes: Bytes) -> Result<(), UploadError> {
        let _busy = self.holds.take_over(id).await.ok_or(UploadError::Busy)?;
        let upload = self.get(id)?;
        if !matches!(upload.state(), "coming" | "untitled") || upload.row.candidate.is_some() {
            return Err(UploadError::Settled);
        }
        self.deps.space.check(bytes.len() as u64)?;
        let dir = self.folder(id);
        spawn_blocking(move || subtitles::store(&dir, &suffix, &bytes)).await.map_err(io::Error::other)?
    }

    /// One upload.
    ///
    /// # Errors
    /// If the upload does not exist.
    pub fn get(&self, id: &str) -> Result<Upload, UploadError> {
        let row = self.deps.store.get(&UPLOADS, id.as_bytes())?.ok_or(UploadError::Unknown)?;
        Ok(self.with_offset(id.to_owned(), row))
    }

    /// The uploads of a user, newest first.
    pub fn of(&self, by: Option<&NodeId>) -> Result<Vec<Upload>, StoreError> {
        self.select(&|row| row.by.as_ref() == by)
    }

    /// The uploads and candidates that need a decision, oldest first.
    pub fn waiting(&self) -> Result<Vec<Upload>, StoreError> {
        let mut all = self.select(&|row| matches!(row.stand, UploadStatus::Open | UploadStatus::Approved))?;
        all.retain(|one| matches!(one.state(), "waiting" | "candidate"));
        all.reverse();
        Ok(all)
    }

    fn all(&self) -> Result<Vec<Upload>, StoreError> {
        self.select(&|_| true)
    }

    /// Newest first. Only the files of the selected rows are measured. Rows expire, so they do not grow with the archive.
    fn select(&self, fits: &dyn Fn(&UploadRow) -> bool) -> Result<Vec<Upload>, StoreError> {
        let mut rows = self.deps.store.scan(&UPLOADS, b"", None, usize::MAX)?;
        rows.retain(|(_, row)| fits(row));
        let id = |key: Vec<u8>| String::from_utf8(key).ok();
        let mut all: Vec<_> =
            rows.into_iter().filter_map(|(key, row)| Some(self.with_offset(id(key)?, row))).collect();
        all.sort_by(|a, b| b.row.at.cmp(&a.row.at).then_with(|| a.id.cmp(&b.id)));
        Ok(all)
    }

    /// The path of the file.
    #[must_use]
    pub fn file(&self, upload: &Upload) -> PathBuf {
        self.folder(&upload.id).join(&upload.row.name)
    }

    /// Appends data that starts at `offset`, and returns the new size. After an error, the data received so far is kept.
    ///
    /// # Errors
    /// If `offset` is not the current size, another request is writing, or the disk is full.
    pub async fn append<E>(
        &self,
        id: &str,
        offset: u64,
        body: impl Stream<Item = Result<Bytes, E>> + Send,
    ) -> Result<u64, UploadError> {
        let here = self.write(id, offset, body).await?;
        self.read_tags(id).await?;
        Candidates(self).measure(id).await?;
        self.settle(id)?;
        Ok(here)
    }

    /// Receives a whole file whose exact size was not known before.
    ///
    /// # Errors
    /// The same as for [`Self::append`].
    pub async fn append_all<E>(
        &self,
        id: &str,
        body: impl Stream<Item = Result<Bytes, E>> + Send,
    ) -> Result<(), UploadError> {
        let here = self.write(id, 0, body).await?;
        self.touch(id, |row| {
            row.bytes = here;
            Ok(())
        })?;
        Candidates(self).measure(id).await?;
        self.settle(id)
    }

    async fn write<E>(
        &self,
        id: &str,
        offset: u64,
        body: impl Stream<Item = Result<Bytes, E>> + Send,
    ) -> Result<u64, UploadError> {
        let hold = self.holds.take_over(id).await.ok_or(UploadError::Busy)?;
        let upload = self.get(id)?;
        if upload.row.stand != UploadStatus::Open {
            return Err(UploadError::Settled);
        }
        if upload.offset != offset {
            return Err(UploadError::Offset(upload.offset));
        }
        self.deps.space.check(upload.row.bytes - offset)?;
        let mut file = tokio::fs::OpenOptions::new().append(true).open(self.file(&upload)).await?;
        let (mut here, mut came, mut timeout) = (offset, Ok(()), DATA_TIMEOUT);
        tokio::pin!(body);
        loop {
            let next = tokio::select! {
                next = tokio::time::timeout(timeout, body.next()) => next,
                () = hold.wanted() => {
                    timeout = SHORT_TIMEOUT;
                    continue;
                }
            };
            let piece = match next {
                Ok(None) => break,
                Ok(Some(Ok(piece))) => piece,
                Ok(Some(Err(_))) | Err(_) => {
                    came = Err(UploadError::Cut(here));
                    break;
                }
            };
            timeout = DATA_TIMEOUT;
            if here + piece.len() as u64 > upload.row.bytes {
                came = Err(UploadError::InvalidMetadata(format!(
                    "The upload is larger than the announced {} bytes.",
                    upload.row.bytes
                )));
                break;
            }
            file.write_all(&piece).await?;
            here += piece.len() as u64;
        }
        file.flush().await?;
        file.sync_all().await?;
        self.touch(id, |_| Ok(()))?;
        came.map(|()| here)
    }

    /// Approves an upload, or rejects it if a reason is given.
    ///
    /// # Errors
    /// If the upload does not need approval.
    #[boxed]
    pub async fn judge(&self, id: &str, refused: Option<&str>) -> Result<Upload, UploadError> {
        let busy = self.holds.take(id).ok_or(UploadError::Busy)?;
        if self.get(id)?.state() != "waiting" {
            return Err(UploadError::Settled);
        }
        self.touch(id, |row| {
            row.stand = match refused {
                Some(reason) => UploadStatus::Refused(cut(reason, DESCRIPTION)),
                None => UploadStatus::Approved,
            };
            Ok(())
        })?;
        self.deps.store.durable().await?;
        drop(busy);
        match refused {
            Some(_) => self.remove_files(id)?,
            None => self.settle(id)?,
        }
        self.get(id)
    }

    /// Deletes an upload.
    ///
    /// # Errors
    /// If the file is being added to the archive.
    pub fn remove(&self, id: &str) -> Result<(), UploadError> {
        let _busy = self.holds.take(id).ok_or(UploadError::Busy)?;
        let upload = self.get(id)?;
        if self.is_needed(&upload.row)? {
            return Err(UploadError::Settled);
        }
        self.forget(id)
    }

    fn touch(
        &self,
        id: &str,
        change: impl FnOnce(&mut UploadRow) -> Result<(), UploadError>,
    ) -> Result<(), UploadError> {
        let _changing = self.deps.store.changing();
        let mut row = self.deps.store.get(&UPLOADS, id.as_bytes())?.ok_or(UploadError::Unknown)?;
        change(&mut row)?;
        row.at = clock::now();
        self.deps.store.put(&UPLOADS, id.as_bytes(), &row)?;
        self.deps.events.emit(Event::Upload(id.to_owned()));
        Ok(())
    }

    fn with_offset(&self, id: String, row: UploadRow) -> Upload {
        let waiting = fs::metadata(self.folder(&id).join(&row.name)).map_or(0, |file| file.len());
        // Only complete uploads are decided on. Their clients may still ask for the offset after the file was moved to the
        // archive.
        let offset = if row.stand == UploadStatus::Open { waiting } else { row.bytes };
        Upload { id, row, offset, waiting }
    }

    /// The folder of an upload. The ID must be one that exists: 32 hexadecimal digits, so it cannot lead to another folder.
    fn folder(&self, id: &str) -> PathBuf {
        self.deps.dir.join(id)
    }
}

#[cfg(test)]
mod tests {
    use horahora_storage::tables::UploadMetadata;

    use super::*;

    #[test]
    fn only_an_upload_that_lacks_data_expires() {
        for (offset, words, stand, state, expires) in [
            (1, None, UploadStatus::Open, "coming", Some(Timestamp(ABANDONED_MS))),
            (2, None, UploadStatus::Open, "untitled", None),
            (2, Some(UploadMetadata::default()), UploadStatus::Open, "waiting", None),
            (2, Some(UploadMetadata::default()), UploadStatus::Approved, "reading", None),
        ] {
            let row = UploadRow {
                by: None,
                by_name: String::new(),
                name: String::new(),
                bytes: 2,
                at: Timestamp(0),
                words,
                stand,
                candidate: None,
            };
            let upload = Upload { id: String::new(), row, offset, waiting: offset };
            assert_eq!((upload.state(), upload.expires()), (state, expires));
        }
    }
}
