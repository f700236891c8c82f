//! Imports a file that a user uploaded.

use std::{path::Path, sync::Arc};

use horahora_archive::{
    audience::{Admission, FileChoice, NewFile, Placement, moved_files},
    jobs::{
        Deps, Queue,
        for_imports::{Publisher, local_io},
    },
};
use horahora_import_readers::{FoundVideo, video_in_name};
use horahora_ledger::{catalogue::Transaction, events::Event, feeds::FeedsError, sole_viewers};
use horahora_protocol::{NodeId, VideoId, group::GroupId};
use horahora_sources::Fetched;
use horahora_storage::tables::{Code, Failure, UPLOADS, UploadMetadata, UploadStatus, VideoRow};

use super::known_captures::KnownCaptures;
use crate::{
    local::{
        copies::WaitingCopies,
        known::{self, KnownFiles},
        name,
    },
    shared::Shared,
};

/// The user who sent a file.
#[derive(Debug, Clone, Copy)]
pub struct Uploader {
    /// `None` for the node's admin without an account.
    pub user: Option<NodeId>,
    pub is_admin: bool,
}

impl Uploader {
    /// Whether the user may change an archived file with this creator. Everybody who watches a video can have its file.
    #[must_use]
    pub fn may_edit(self, creator_id: Option<&str>) -> bool {
        self.is_admin || self.user.is_some_and(|user| creator_id == Some(user.to_string().as_str()))
    }
}

/// Queues the import of uploaded files.
#[derive(Debug)]
pub(crate) struct UploadImporter {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    copies: Arc<WaitingCopies>,
    known_files: Arc<KnownFiles>,
    known_captures: KnownCaptures,
    publisher: Arc<Publisher>,
}

impl UploadImporter {
    pub(crate) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { queue, copies, known_files, publisher, .. } = shared.clone();
        let known_captures = KnownCaptures::new(deps, shared);
        Self { deps: deps.clone(), queue, copies, known_files, known_captures, publisher }
    }

    /// Imports an uploaded file. Without a group, it stays on this node. Returns the id of the video.
    pub(crate) async fn import(
        &self,
        details: &UploadMetadata,
        mut files: Fetched,
        uploader: Uploader,
    ) -> Result<VideoId, Failure> {
        let audience = &self.deps.audience;
        let placement = audience.place_files(details.group).await.map_err(|error| match error {
            FeedsError::NotAMember => Failure::new(
                Code::Unsupported,
                "This node is not a member of that group, so it cannot add videos to it.",
            ),
            error => local_io(error),
        })?;
        let file = files.media.first().cloned().unwrap_or_default();
        let (id, title) = match self.missing_video(&file, uploader)?.filter(|_| !details.only_me) {
            Some(video) => {
                // The details of the upload would name its sender as the creator.
                files.info = None;
                let has_title = !["", video.id.as_str(), video.id.site_id()].contains(&video.title.as_str());
                (video.id, if has_title { video.title } else { details.title.clone() })
            }
            None => (known::hashed(&file).await?, details.title.clone()),
        };
        let may_add = self.may_add_to(&id, placement.group, uploader)?;
        let is_named = details.group.is_some() && !details.has_default_audience;
        // Naming an audience would change that of another person's capture, with its title, description and subtitles.
        let choice = FileChoice {
            audience: placement.for_files(audience, details.only_me),
            is_named: is_named && may_add,
        };
        let new_file = NewFile { video: &id, url: "", choice, is_single: true, has_new_content: false };
        if !may_add {
            if is_named && !choice.audience.is_private() && !audience.admissions().would_share(new_file)? {
                return Err(Failure::new(
                    Code::Duplicate,
                    "Somebody else has already added this video for another audience. Only that person or an admin can share it.",
                ));
            }
            if !files.text_tracks.is_empty() {
                return Err(Failure::new(
                    Code::Duplicate,
                    "Somebody else has already added this video. Only that person or an admin can add subtitles to it.",
                ));
            }
            (files.info, files.thumbnail) = (None, None);
        }
        if !files.text_tracks.is_empty() && self.has_wider_audience(&id, placement)? {
            return Err(Failure::new(
                Code::Duplicate,
                "This video is already shared, so its subtitles cannot have a narrower audience. Upload them for its audience.",
            ));
        }
        let mut found = FoundVideo { id: None, title, url: None, files, metadata: None, mark: None };
        let narrows =
            uploader.is_admin && choice.is_named && choice.audience.is_private() && self.is_own(&id)?;
        if placement.group == audience.local() {
            self.add_owner(&id, uploader.user, details.only_me, narrows).await?;
        }
        if narrows {
            moved_files::narrow_upload(audience, &id, choice.audience)?;
        }
        let has_own_copy = self.has_own_copy(&id).await?;
        let (is_new_here, chosen) = {
            let mut tx = Transaction::begin(&self.deps.store);
            let Admission { group, chosen } = audience.admissions().admit(new_file, &mut tx)?;
            // The id is a hash of the content, so the files are equal.
            let is_archived = match self.deps.catalogue.video(&id)? {
                Some(row) if !self.known_files.stored_captures(&row)?.is_empty() => {
                    // A job adds the subtitles. The video keeps its details, which others may already see.
                    (found.files.info, found.files.thumbnail, found.title) = (None, None, row.title);
                    found.files.text_tracks.is_empty() && has_own_copy
                }
                _ => false,
            };
            let is_new = self.copies.add(&id, found, is_archived, (&group, None), &mut tx)?;
            tx.commit()?;
            (is_new, chosen)
        };
        if is_new_here {
            self.publisher.share(std::slice::from_ref(&id), chosen).await?;
        }
        self.deps.store.durable().await?;
        self.queue.wake();
        self.deps.events.emit(Event::Video(id.clone()));
        Ok(id)
    }

    /// The video that a file's name has the ID of, if its download has failed. Nothing proves that the file is that video, so only
    /// an admin's upload becomes it, as with an imported folder.
    fn missing_video(&self, file: &Path, uploader: Uploader) -> Result<Option<VideoRow>, Failure> {
        let Some(id) = video_in_name(&name(file)).filter(|_| uploader.is_admin) else { return Ok(None) };
        Ok(self.deps.catalogue.video(&id)?.filter(|video| video.manifest.is_none() && video.state.ended()))
    }

    fn is_own(&self, id: &VideoId) -> Result<bool, Failure> {
        let Some(video) = self.deps.catalogue.video(id)? else { return Ok(false) };
        Ok(!self.deps.catalogue.captures.authored(&video)?.is_empty())
    }

    /// Whether this node's capture of a video has or awaits more readers than an upload.
    fn has_wider_audience(&self, id: &VideoId, placement: Placement) -> Result<bool, Failure> {
        let audience = &self.deps.audience;
        let Some(video) = self.deps.catalogue.video(id)? else { return Ok(false) };
        let groups = audience.records().own_groups(&video)?;
        Ok((placement.is_private(audience) && groups.iter().any(|group| *group != audience.local()))
            || audience.admissions().is_wider(&groups, placement.for_files(audience, false)))
    }

    /// A file in place does not replace an upload, because its owner can delete it.
    async fn has_own_copy(&self, id: &VideoId) -> Result<bool, Failure> {
        let Some(video) = self.deps.catalogue.video(id)? else { return Ok(false) };
        for (_, capture) in self.known_files.stored_captures(&video)? {
            if self.known_captures.has_own_copy(&capture).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the subtitles, details and audience of an upload may reach its video.
    fn may_add_to(&self, id: &VideoId, group: GroupId, uploader: Uploader) -> Result<bool, Failure> {
        let Some(video) = self.deps.catalogue.video(id)? else { return Ok(true) };
        if uploader.may_edit(video.creator_id.as_deref()) {
            return Ok(true);
        }
        if !self.known_files.available_captures(&video, &[group])?.is_empty() {
            return Ok(false);
        }
        if !self.queue.is_capturing(id)? {
            return Ok(true);
        }
        // A video has no creator until its first import ends.
        let (uploads, taken) =
            (self.deps.store.scan(&UPLOADS, b"", None, usize::MAX)?, UploadStatus::Taken(id.clone()));
        Ok(video.requests.is_empty()
            && uploads.iter().all(|(_, row)| row.stand != taken || row.by == uploader.user))
    }

    /// Lets the uploader see a file that others have uploaded for themselves, or limits a video to its uploader.
    /// `narrows`: the uploader may change the audience of the archived video.
    async fn add_owner(
        &self,
        id: &VideoId,
        user: Option<NodeId>,
        only_me: bool,
        narrows: bool,
    ) -> Result<(), Failure> {
        let mut owners = match sole_viewers::of(&self.deps.store, id)? {
            Some(owners) => owners,
            None if !only_me => return Ok(()),
            None if narrows || self.deps.catalogue.video(id)?.is_none() => Vec::new(),
            // Otherwise anybody could take a video from the others by uploading its file.
            None => {
                return Err(Failure::new(
                    Code::Duplicate,
                    "This file is already in the archive, and others can see it. An admin can change that on the video's page.",
                ));
            }
        };
        owners.extend(user.filter(|user| !owners.contains(user)));
        sole_viewers::set(&self.deps.feeds, std::slice::from_ref(id), Some(owners))
            .await
            .map_err(local_io)?;
        Ok(horahora_files::library::queue_if_archived(&self.deps.catalogue, id)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_uploader_and_admins_edit_a_video() {
        let [ada, bob] = [1, 2].map(|byte| NodeId::from_public_key([byte; 32]));
        let creator = ada.to_string();
        for (user, is_admin, expected) in
            [(ada, false, [true, false]), (bob, false, [false, false]), (bob, true, [true, true])]
        {
            let uploader = Uploader { user: Some(user), is_admin };
            assert_eq!([Some(creator.as_str()), None].map(|creator| uploader.may_edit(creator)), expected);
        }
    }
}
