//! Imports a file that a user uploaded.

use std::sync::Arc;

use horahora_import::Found;
use horahora_ledger::{catalogue::Transaction, events::Event, feeds::FeedsError, sole_viewers};
use horahora_protocol::{NodeId, VideoId};
use horahora_sources::Fetched;
use horahora_storage::tables::{Code, Failure, UploadMetadata};

use crate::jobs::{
    Deps,
    local::{
        copies::WaitingCopies,
        known::{
            KnownFiles, {self},
        },
    },
    local_io,
    parts::Shared,
    publish::Publisher,
    queue::Queue,
};

/// Queues the import of uploaded files.
#[derive(Debug)]
pub(in crate::jobs) struct UploadImporter {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    copies: Arc<WaitingCopies>,
    known_files: Arc<KnownFiles>,
    publisher: Arc<Publisher>,
}

impl UploadImporter {
    pub(in crate::jobs) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { queue, copies, known_files, publisher, .. } = shared.clone();
        Self { deps: deps.clone(), queue, copies, known_files, publisher }
    }

    /// Imports an uploaded file. Without a group, it stays on this node. Returns the id of the video.
    pub(in crate::jobs) async fn import(
        &self,
        details: &UploadMetadata,
        files: Fetched,
        user: Option<NodeId>,
    ) -> Result<VideoId, Failure> {
        let audience = &self.deps.audience;
        let placement = audience.place("", details.group).await.map_err(|error| match error {
            FeedsError::NotAMember => Failure::new(
                Code::Unsupported,
                "This node is not a member of that group, so it cannot add videos to it.",
            ),
            error => local_io(error),
        })?;
        let id = known::hashed(&files.media.first().cloned().unwrap_or_default()).await?;
        if placement.group == audience.local() {
            self.add_owner(&id, user, details.only_me).await?;
        }
        let mut found = Found { id: None, title: details.title.clone(), url: None, files, metadata: None };
        let is_new_here = {
            let mut tx = Transaction::begin(&self.deps.store);
            let group = placement.admit(audience, (&id, ""), true, &mut tx)?;
            // The id is a hash of the content, so the files are equal.
            let is_archived = match self.deps.catalogue.video(&id)? {
                Some(row) if !self.known_files.captures_at_hand(&row, &[group])?.is_empty() => {
                    // A job adds the subtitles. The video keeps its details, which others may already see.
                    (found.files.info, found.files.thumbnail, found.title) = (None, None, row.title);
                    found.files.text_tracks.is_empty()
                }
                _ => false,
            };
            let is_new = self.copies.add(&id, found, is_archived, (&group, None), &mut tx)?;
            tx.commit()?;
            is_new
        };
        if is_new_here {
            self.publisher.share(std::slice::from_ref(&id), placement.choice(audience)).await?;
        }
        self.deps.store.durable().await?;
        self.queue.wake();
        self.deps.events.emit(Event::Video(id.clone()));
        Ok(id)
    }

    /// Lets the uploader see a file that others have uploaded for themselves, or limits a new video to its uploader.
    async fn add_owner(&self, id: &VideoId, user: Option<NodeId>, only_me: bool) -> Result<(), Failure> {
        let mut owners = match sole_viewers::of(&self.deps.store, id)? {
            Some(owners) => owners,
            None if !only_me => return Ok(()),
            None if self.deps.catalogue.video(id)?.is_none() => Vec::new(),
            // Otherwise anybody could take a video from the others by uploading its file.
            None => {
                return Err(Failure::new(
                    Code::Duplicate,
                    "This file is already in the archive, and others can see it. An admin can change that on the video's page.",
                ));
            }
        };
        owners.extend(user.filter(|user| !owners.contains(user)));
        sole_viewers::set(&self.deps.feeds, std::slice::from_ref(id), Some(owners)).await.map_err(local_io)
    }
}
