//! Imports videos from files on this computer. The listing job of a folder finds them (`identify`), and each video gets a
//! capture job. That job reads the files in place instead of downloading them.
//!
//! `attempt` imports one copy of a video. `separate` and `clips` part videos that share an id. `additions` adds what archived
//! files lack, and `combine` shares metadata between copies. `preview` shows what an import would do.

use std::{path::Path, sync::Arc};

use horahora_import::scan;
use horahora_ledger::{apply, catalogue::Transaction, events::Step, sole_viewers};
use horahora_protocol::{Cid, VideoId};
use horahora_sources::anthology::PartId;
use horahora_storage::tables::{Code, Failure, JobRow, LEFT_OUT, LeftOut, REQUESTS, RequestRow};
use horahora_system::tasks::spawn_blocking;
use url::Url;

use super::{
    Deps,
    local::{copies::WaitingCopies, relative},
    local_io,
    parts::Shared,
    publish::Publisher,
    queue::Queue,
};
use crate::library::{Library, in_place};

mod additions;
pub(super) mod attempt;
mod clips;
mod combine;
pub(super) mod identify;
pub(super) mod preview;
mod separate;
pub(super) mod upload;

use identify::{Identified, Identifier};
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
}

impl FolderListing {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { queue, copies, publisher, identifier, library, .. } = shared.clone();
        Self { deps: deps.clone(), queue, copies, publisher, identifier, library }
    }

    /// Lists a folder. Each video whose files are not archived yet gets a job on this node. Files that are not imported
    /// are named on the request.
    pub(super) async fn run(&self, key: &[u8], row: &RequestRow, job: &JobRow) -> Result<(), Failure> {
        let text = job.key.text();
        let dir = Url::parse(&job.url).ok().and_then(|url| url.to_file_path().ok());
        let dir = dir.ok_or_else(|| unreadable_folder("its address is not a local path"))?;
        self.deps.events.progress(&text, 0.0, Step::ScanFolder);
        let folder = dir.clone();
        let found = spawn_blocking(move || scan(&folder)).await.map_err(local_io)?;
        let found = found.map_err(unreadable_folder)?;
        let media: Vec<_> = found.videos.iter().map(|video| video.files.media.clone()).collect();
        in_place::find_moved(&self.library, &media, &dir).await?;
        if in_place::import_of(&self.deps.store, &row.id)?.is_none() {
            let report = |done, total| self.deps.events.progress(&text, 0.0, Step::ReadFiles { done, total });
            in_place::copy_in(&self.library, &media, report).await?;
        }
        let mut left = LeftOut::default();
        let mut leave_out = |path: &Path, why: &str| {
            tracing::warn!(file = %path.display(), "file not imported: {why}");
            left.add(&relative(path, &dir), why);
        };
        found.skipped.iter().for_each(|file| leave_out(&file.path, &file.reason));
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        let chosen = self.deps.audience.placement_of(row)?.choice(&self.deps.audience);
        let all = found.videos.len();
        let (mut videos, unfinished) = identify::finished(found.videos).await?;
        separate(&self.deps.tools, &mut videos).await?;
        let (mut number, mut identified) = (0, 0);
        while !videos.is_empty() {
            let chunk: Vec<_> = videos.drain(..videos.len().min(CHUNK)).collect();
            let report = |done: usize| {
                let done = number + done;
                let fraction = done as f64 / all.max(1) as f64;
                self.deps.events.progress(&text, fraction, Step::ReadFiles { done, total: all });
            };
            let size = chunk.len();
            let mut chunk = self.identifier.identify(chunk, &group, report, &mut leave_out).await?;
            for video in chunk.iter_mut().filter(|video| {
                video.found.id.as_ref().is_none_or(PartId::is_from_name) && video.original.is_none()
            }) {
                video.found.tag_with_folders(&dir);
            }
            identified += chunk.len();
            if sole_viewers::has_import(&self.deps.store, &row.id)? {
                self.limit_to_admins(&chunk).await?;
            }
            let news = self.note_found(key, chunk)?;
            self.publisher.share_files(&news, chosen).await?;
            number += size;
        }
        let (skipped_files, skipped) = (left.sentence(), left.count);
        if skipped > 0 {
            self.deps.store.put(&LEFT_OUT, &row.id.to_bytes(), &left)?;
        } else {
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

    /// Videos that already have owners keep them.
    async fn limit_to_admins(&self, found: &[Identified]) -> Result<(), Failure> {
        let mut ids: Vec<_> = found.iter().map(|one| one.id.clone()).collect();
        ids.retain(|id| !matches!(sole_viewers::of(&self.deps.store, id), Ok(Some(_))));
        sole_viewers::set(&self.deps.feeds, &ids, Some(Vec::new())).await.map_err(local_io)
    }

    /// Adds the found videos to the request. Returns those that may have to be shared, with the captures of their files.
    fn note_found(&self, key: &[u8], found: Vec<Identified>) -> Result<Vec<(VideoId, Option<Cid>)>, Failure> {
        let mut tx = Transaction::begin(&self.deps.store);
        let row: Option<RequestRow> = self.deps.store.get(&REQUESTS, key)?;
        let Some(mut row) = row else { return Ok(Vec::new()) };
        let mut shared = Vec::new();
        let placement = self.deps.audience.placement_of(&row)?;
        let is_file = !row.url.ends_with('/');
        for Identified { id, found, is_archived, original } in found {
            let url = found.url.as_deref().unwrap_or_default();
            let group = &placement.admit(&self.deps.audience, (&id, url), is_file, &mut tx)?;
            let is_new = self.copies.add(&id, found, is_archived, (group, Some(&mut row)), &mut tx)?;
            shared.extend((is_new || original.is_some()).then_some((id, original)));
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
