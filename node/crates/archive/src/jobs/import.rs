//! Imports videos from files on this computer. The listing job of a folder finds them (`identify`), and each video gets a
//! capture job. That job reads the files in place instead of downloading them.
//!
//! `attempt` imports one copy of a video. `separate` and `clips` part videos that share an id. `additions` adds what archived
//! files lack, and `combine` shares metadata between copies. `preview` shows what an import would do.

use std::{path::Path, sync::Arc};

use horahora_files::{
    folders::FolderCopy,
    library::{Library, in_place},
};
use horahora_import::scan;
use horahora_ledger::{apply, catalogue::Transaction, events::Step};
use horahora_protocol::request::RequestStatus;
use horahora_sources::anthology::PartId;
use horahora_storage::tables::{Code, Failure, JobRow, LEFT_OUT, LeftOut, REQUESTS, RequestRow};
use horahora_system::tasks::spawn_blocking;
use url::Url;

use super::{
    Deps,
    adoption::Adopter,
    local::{copies::WaitingCopies, left_out, relative},
    local_io,
    parts::Shared,
    publish::{Publisher, SharedFile},
    queue::Queue,
};
use crate::audience::{Admission, FileChoice};

mod additions;
pub(super) mod attempt;
mod audiences;
mod clips;
mod combine;
pub(super) mod identify;
mod known_captures;
pub(super) mod preview;
pub(super) mod search;
mod separate;
pub(super) mod upload;

use audiences::FolderAudiences;
use identify::{Identified, Identifier};
use known_captures::KnownCaptures;
use separate::separate;

/// Number of videos per database write.
const CHUNK: usize = 100;

/// Runs the listing jobs of local folders.
#[derive(Debug)]
pub(super) struct FolderListing {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    copies: Arc<WaitingCopies>,
    publisher: Arc<Publisher>,
    identifier: Arc<Identifier>,
    library: Arc<Library>,
    adopter: Arc<Adopter>,
    known_captures: KnownCaptures,
    folder_copy: Arc<FolderCopy>,
}

impl FolderListing {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { queue, copies, publisher, identifier, library, adopter, folder_copy, .. } =
            shared.clone();
        let known_captures = KnownCaptures::new(deps, shared);
        Self {
            deps: deps.clone(),
            queue,
            copies,
            publisher,
            identifier,
            library,
            adopter,
            known_captures,
            folder_copy,
        }
    }

    /// Lists a folder. Each video whose files are not archived yet gets a job on this node. Files that are not imported
    /// are named on the request.
    pub(super) async fn run(&self, key: &[u8], row: &RequestRow, job: &JobRow) -> Result<(), Failure> {
        let text = job.key.text();
        let dir = Url::parse(&job.url).ok().and_then(|url| url.to_file_path().ok());
        let dir = dir.ok_or_else(|| unreadable_folder("its address is not a local path"))?;
        self.deps.events.progress(&text, 0.0, Step::ScanFolder);
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        let audiences = FolderAudiences::new(&self.deps, row, &dir)?;
        audiences.await_take_backs(&group).await?;
        let folder = dir.clone();
        let found = spawn_blocking(move || scan(&folder)).await.map_err(local_io)?;
        let found = found.map_err(unreadable_folder)?;
        let media: Vec<_> = found.videos.iter().map(|video| video.files.media.clone()).collect();
        in_place::find_moved(&self.library, &media, &dir).await?;
        self.adopter.forget_folders();
        let in_place = in_place::import_of(&self.deps.store, &row.id)?;
        let mut left = LeftOut::default();
        let mut leave_out = |path: &Path, why: &str| {
            tracing::warn!(file = %path.display(), "file not imported: {why}");
            left_out::add(&mut left, &relative(path, &dir), why);
        };
        found.skipped.iter().for_each(|file| leave_out(&file.path, &file.reason));
        let all = found.videos.len();
        let (mut videos, unfinished) = identify::finished(found.videos).await?;
        separate(&self.deps.tools, &mut videos).await?;
        let (mut number, mut identified) = (0, 0);
        while !videos.is_empty() {
            if self.open_request(key)?.is_none() {
                return Ok(());
            }
            let chunk: Vec<_> = videos.drain(..videos.len().min(CHUNK)).collect();
            let report = |done: usize| {
                let done = number + done;
                let fraction = done as f64 / all.max(1) as f64;
                self.deps.events.progress(&text, fraction, Step::ReadFiles { done, total: all });
            };
            let size = chunk.len();
            let mut chunk = self.identifier.identify(chunk, &group, report, &mut leave_out).await?;
            self.known_captures.store(&mut chunk, in_place.as_deref(), &text).await?;
            for video in chunk.iter_mut().filter(|video| {
                video.found.id.as_ref().is_none_or(PartId::is_from_name) && video.original.is_none()
            }) {
                video.found.tag_with_folders(&dir);
            }
            identified += chunk.len();
            let choices = audiences.choose(&chunk).await?;
            for (video, choice) in chunk.iter_mut().zip(&choices) {
                audiences.withhold_side_files(video, *choice, &mut leave_out)?;
            }
            let news = self.note_found(key, &audiences, chunk.into_iter().zip(choices))?;
            self.publisher.share_files(&news).await?;
            self.library.wake();
            number += size;
        }
        self.folder_copy.save().await;
        if self.open_request(key)?.is_none() {
            return Ok(());
        }
        if in_place.is_none() {
            let report = |done: usize, total: usize| {
                self.deps.events.progress(&text, done as f64 / total as f64, Step::ReadFiles { done, total });
            };
            in_place::release(&self.library, &media, report).await?;
        }
        let (skipped_files, skipped) = (left.sentence(), left.count);
        if skipped > 0 {
            self.deps.store.put(&LEFT_OUT, &row.id.to_bytes(), &left)?;
        } else if all > 0 {
            // An empty folder may be a disk that is not mounted, whose files are still missing.
            self.deps.store.remove(&LEFT_OUT, &row.id.to_bytes())?;
        }
        self.deps.store.durable().await?;
        self.queue.wake();
        if let Some(found) = unfinished.first() {
            let first = found.files.media.first().map(|file| relative(file, &dir)).unwrap_or_default();
            let others = unfinished.len() - 1;
            let others = if others > 0 { format!(" and {others} more") } else { String::new() };
            let why = format!(
                "Another program is still writing {first}{others}. The import continues when the file is complete."
            );
            return Err(Failure::new(Code::Transient, why));
        }
        if identified == 0 {
            let why = why_nothing(&dir, all, skipped);
            let why = skipped_files
                .map_or_else(|| why.to_owned(), |skipped_files| format!("{why} {skipped_files}"));
            return Err(Failure::new(Code::Unsupported, why));
        }
        Ok(())
    }

    /// The request, unless a user has removed it. That does not stop its running job.
    fn open_request(&self, key: &[u8]) -> Result<Option<RequestRow>, Failure> {
        Ok(self.deps.store.get(&REQUESTS, key)?.filter(|row| row.stand != RequestStatus::Removed))
    }

    /// Adds the found videos to the request. Returns those that may have to be shared.
    fn note_found(
        &self,
        key: &[u8],
        audiences: &FolderAudiences,
        found: impl Iterator<Item = (Identified, FileChoice)>,
    ) -> Result<Vec<SharedFile>, Failure> {
        let mut tx = Transaction::begin(&self.deps.store);
        let Some(mut row) = self.open_request(key)? else { return Ok(Vec::new()) };
        let mut shared = Vec::new();
        for (video, choice) in found {
            let Admission { group, chosen } = audiences.admit(&video, choice, &mut tx)?;
            let Identified { id, found, is_archived, original } = video;
            let is_new = self.copies.add(&id, found, is_archived, (&group, Some(&mut row)), &mut tx)?;
            shared.extend((is_new || original.is_some()).then_some(SharedFile {
                video: id,
                original,
                chosen,
            }));
        }
        apply::requests::put(&mut tx, key, &row);
        tx.commit()?;
        Ok(shared)
    }
}

fn unreadable_folder(why: impl std::fmt::Display) -> Failure {
    Failure::new(Code::Gone, format!("The folder cannot be read: {why}. Check its path and permissions."))
}

/// The reason why a folder or file with this number of videos gives none to import. `skipped` files have a reason of their own.
fn why_nothing(dir: &Path, videos: usize, skipped: u64) -> &'static str {
    match videos {
        0 if dir.is_dir() => "This folder and its subfolders contain no videos. Check the path.",
        0 if skipped == 0 => {
            "This file does not have the name of a video, and is not a .car file from `horahora export`. For links and subscriptions, use `horahora archive --from FILE`."
        }
        0 => "This file cannot be imported.",
        _ => "No video in this folder can be imported.",
    }
}
