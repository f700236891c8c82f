//! Copies a capture from another node instead of downloading the video from its site again.

use std::sync::Arc;

use horahora_ledger::{
    donations,
    events::Step,
    group_mirrors::{self, takeover},
    source_rules::is_only_for_others,
};
use horahora_media::ladder::RenditionPlan;
use horahora_net::fetch::Source;
use horahora_protocol::{Cid, Codec, NodeId, VideoId, group::GroupId, manifest::Manifest};
use horahora_sources::Item;
use horahora_storage::{
    db::Batch,
    tables::{CAPTURES, Code, DonationTag, ENCODE, Failure, JobRow, VideoRow},
};
use horahora_system::{boxed, secrets, settings::Adopt};

use crate::{
    jobs::{
        Deps,
        availability::Availability,
        copier::{Copier, Transfer},
        details_check::DetailsCheck,
        fetch_blobs::failure,
        group_mirror::{announce_copy, needed_by},
        local_io,
        package::rules::is_unpackaged,
        publish::Publisher,
        restored::lacks_segments,
        rows::{capture_id, video_row},
        shared::Shared,
        work_folder::WorkFolders,
    },
    lookup::{CopyLookup, FoundCopy, Reach, is_unverified, mark_unverified},
};

/// The treatment of another node's copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trust {
    /// The site may still give the video, so a copy that is marked as unverified is rejected.
    VerifiedOnly,
    /// The copy is taken as it is.
    Trusted,
    /// The same for this node's own video. It stays when the other node takes its capture back.
    Own,
    /// The copy is marked as unverified.
    Stranger,
}

/// Makes another node's capture a capture of this node.
#[derive(Debug)]
pub(super) struct PeerCopier {
    deps: Arc<Deps>,
    folders: Arc<WorkFolders>,
    availability: Arc<Availability>,
    copier: Arc<Copier>,
    publisher: Arc<Publisher>,
    lookup: Arc<CopyLookup>,
    details_check: DetailsCheck,
}

impl PeerCopier {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { folders, availability, copier, publisher, lookup, .. } = shared.clone();
        let details_check = DetailsCheck::new(deps, &shared.listed);
        Self { deps: deps.clone(), folders, availability, copier, publisher, lookup, details_check }
    }

    /// Whether the video is only for this node's own public group, and a group of which this node is a member has it.
    pub(super) fn needs_no_capture(&self, video: &VideoId) -> Result<bool, Failure> {
        let row = video_row(&self.deps.store, video)?;
        Ok(row.groups == [self.deps.feeds.home()]
            && !self.deps.catalogue.captures.of_others(&row)?.is_empty()
            && !is_only_for_others(&self.deps.catalogue, &row)?
            && !self.availability.is_lost(&row)?)
    }

    /// Copies a video for the mirror of a source that its group has taken over. Returns false if it has to be downloaded.
    #[boxed]
    pub(super) async fn use_source_of_takeover(
        &self,
        video: &VideoId,
        job: &JobRow,
    ) -> Result<bool, Failure> {
        let catalogue = &self.deps.catalogue;
        let row = video_row(&self.deps.store, video)?;
        let (capture, _) = capture_id(self.deps.me(), job);
        // Once the capture is announced as a copy, it cannot become a download.
        let announced = || group_mirrors::mirror_of(&self.deps.store, &capture, &self.deps.me());
        let group = match announced()? {
            Some(group) if catalogue.captures.revisions(&capture)?.is_empty() => Some(group),
            None if !self.has_begun(job)? => self.only_waiting_group(&row)?,
            _ => None,
        };
        let Some(group) = group else { return Ok(false) };
        let Some(needed) = needed_by(catalogue, &group, video)?.first().copied() else {
            return Ok(announced()?.is_some());
        };
        let as_mirror = JobRow { url: group_mirrors::job_link(&group), ..job.clone() };
        match self.copy_from_peer(video, &as_mirror, needed.author, needed.manifest, Trust::Trusted).await {
            Ok(()) => Ok(true),
            Err(failure)
                if matches!(failure.code, Code::LocalIo | Code::DiskFull) || announced()?.is_some() =>
            {
                Err(failure)
            }
            Err(failure) => {
                tracing::info!(%video, "could not copy a video of the group that was taken over: {}", failure.reason);
                Ok(false)
            }
        }
    }

    /// The only group of this node that lacks a video, if it has taken over a source with the video. A copy serves no other group.
    fn only_waiting_group(&self, video: &VideoRow) -> Result<Option<GroupId>, Failure> {
        let catalogue = &self.deps.catalogue;
        let mut waiting = Vec::new();
        for group in video.groups.iter().filter(|group| catalogue.groups().counts(group, &self.deps.me())) {
            waiting.extend((!catalogue.captures.has_in(video, group, &Batch::default())?).then_some(*group));
        }
        let [group] = waiting[..] else { return Ok(None) };
        Ok(takeover::is_in_source(catalogue, &group, video)?.then_some(group))
    }

    /// Tries to do without a download. Returns true if a capture from outside the groups was copied.
    pub(super) async fn use_existing_copy(&self, video: &VideoId, job: &JobRow) -> Result<bool, Failure> {
        let row = video_row(&self.deps.store, video)?;
        let mut found = self.deps.catalogue.captures.of_others(&row)?;
        let private = row.groups.iter().any(|group| !self.deps.catalogue.groups().is_public(group));
        if self.deps.adopt == Adopt::Never || private || self.has_begun(job)? {
            return Ok(false);
        }
        self.deps.events.progress(&job.key.text(), 0.0, Step::FindExistingCopy);
        found.extend(self.lookup.trusted_captures(video).await);
        for (node, manifest) in found {
            // The groups have this capture already, and may have found it invalid.
            if self.is_in_own_groups(&manifest, &row)? {
                continue;
            }
            if self.try_copy(video, job, node, manifest, Trust::VerifiedOnly).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Looks for a video that its site does not give, and takes the best copy that the setting `adopt` allows. The other
    /// copies are offered to users.
    pub(super) async fn use_found_copy(&self, video: &VideoId, job: &JobRow) -> Result<bool, Failure> {
        if self.deps.adopt == Adopt::Never {
            return Ok(false);
        }
        self.deps.events.progress(&job.key.text(), 0.0, Step::FindExistingCopy);
        let row = video_row(&self.deps.store, video)?;
        let lookup = self.lookup.run(video, Reach::Automatic).await?;
        if self.has_begun(job)? {
            return Ok(false);
        }
        let needs_verified = donations::awaits_verified(&self.deps.catalogue, video)?;
        for copy in lookup.copies {
            if self.deps.takes_automatically(&copy)
                && !(needs_verified && copy.is_unverified())
                && !self.is_in_own_groups(&copy.manifest, &row)?
                && self.try_copy(video, job, copy.node, copy.manifest, trust_of(&copy)).await?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Takes a copy of the last lookup, unless moderation has forbidden it since.
    pub(super) async fn use_chosen_copy(
        &self,
        video: &VideoId,
        job: &JobRow,
        node: NodeId,
        manifest: Cid,
    ) -> Result<(), Failure> {
        let copies = self.lookup.last(video)?.map(|lookup| lookup.copies).unwrap_or_default();
        let copy = copies.iter().find(|copy| copy.node == node && copy.manifest == manifest);
        let copy = copy.ok_or_else(no_copy)?;
        self.lookup.reconnect(video, copy).await;
        self.copy_from_peer(video, job, node, manifest, trust_of(copy)).await
    }

    /// Returns false if the other node or its copy is the reason for a failure.
    async fn try_copy(
        &self,
        video: &VideoId,
        job: &JobRow,
        node: NodeId,
        manifest: Cid,
        trust: Trust,
    ) -> Result<bool, Failure> {
        // A request in another group must not take a video out of a private one.
        let groups = self.deps.catalogue.captures.groups_of_manifest(&manifest)?;
        if !groups.is_empty() && !groups.iter().any(|group| self.deps.catalogue.groups().is_public(group)) {
            return Ok(false);
        }
        if groups.is_empty() && self.may_be_private(video, &node)? {
            return Ok(false);
        }
        match self.copy_from_peer(video, job, node, manifest, trust).await {
            Ok(()) => Ok(true),
            Err(failure)
                if matches!(failure.code, Code::LocalIo | Code::DiskFull) || failure.code.is_exclusion() =>
            {
                Err(failure)
            }
            Err(failure) => {
                tracing::info!(%video, %node, "could not fetch the copy of another node: {}", failure.reason);
                Ok(false)
            }
        }
    }

    /// Whether an unknown manifest of another node may belong to a private group whose latest entries have not arrived yet.
    fn may_be_private(&self, video: &VideoId, node: &NodeId) -> Result<bool, Failure> {
        let mut views = self.deps.catalogue.groups().all();
        views.retain(|view| !view.group.public && view.group.members.contains_key(node));
        let sources: Vec<_> = views.iter().map(|view| view.id).collect();
        let mut targets = video_row(&self.deps.store, video)?.groups;
        targets.retain(|group| *group != self.deps.audience.local());
        Ok(changes_group(&sources, &targets))
    }

    /// Whether a group in which this node wants the video has this manifest. A video also lists the groups of followed nodes
    /// whose capture was shown in progress.
    fn is_in_own_groups(&self, manifest: &Cid, video: &VideoRow) -> Result<bool, Failure> {
        let mut groups = self.deps.catalogue.groups().joined();
        groups.retain(|group| video.groups.contains(group));
        Ok(self.deps.catalogue.is_in_groups(manifest, &groups)?)
    }

    /// Whether this job has already started to process the site's own files. It then continues with them.
    fn has_begun(&self, job: &JobRow) -> Result<bool, Failure> {
        let (capture, _) = capture_id(self.deps.me(), job);
        Ok(self.deps.store.get(&CAPTURES, &capture.to_bytes())?.is_some())
    }

    /// Copies another node's capture to this node and publishes it as the result of this job.
    pub(super) async fn copy_from_peer(
        &self,
        video: &VideoId,
        job: &JobRow,
        node: NodeId,
        cid: Cid,
        trust: Trust,
    ) -> Result<(), Failure> {
        let text = job.key.text();
        let source = Source { manifest: Some(cid), capture: None, maker: Some(node) };
        self.deps.fetch.blob(cid, None, source, false).await.map_err(failure)?;
        let block = self.deps.blobs.read_verified(cid).await?;
        let theirs =
            Manifest::decode(&block).map_err(|error| Failure::new(Code::Damaged, error.to_string()))?;
        if theirs.video != *video || theirs.original.is_empty() {
            return Err(Failure::new(
                Code::Damaged,
                "The copy on the other node is incomplete or of a different video.",
            ));
        }
        if trust == Trust::VerifiedOnly && is_unverified(&theirs) {
            return Err(no_copy());
        }
        // The other node may not have received the undoing yet.
        if let Some(tag) = DonationTag::read(&theirs.tools)
            && donations::is_undone(&self.deps.catalogue, &tag)?
        {
            return Err(no_copy());
        }
        // This copy replaces a download from the site, so its details count as those of the site.
        if trust == Trust::VerifiedOnly {
            let details = details_of(&theirs);
            if let Err(failure) = self.details_check.judge(job, &details) {
                self.details_check.announce(job, &details).await?;
                return Err(failure);
            }
        }
        let (capture, start) = capture_id(self.deps.me(), job);
        let (_, journal) = self.folders.open(&capture)?;
        // Some of the blobs may already be here for another video that is being deleted. The journal protects them.
        theirs.blobs().iter().try_for_each(|blob| journal.note(&blob.cid)).map_err(local_io)?;
        let transfer = Transfer { cid, manifest: &theirs, source, is_new: true, job: &text };
        self.copier.copy(transfer, || Ok(true)).await?;
        if trust != Trust::Own && !announce_copy(&self.deps, job, capture, (cid, &theirs)).await? {
            return Ok(());
        }
        // A clip that becomes a separate video comes from a capture of this node.
        let origin = self.deps.store.get(&CAPTURES, &theirs.capture.to_bytes())?;
        let is_clip = origin.is_some_and(|origin| origin.by.is_none() && origin.video != *video);
        let mut ours = Manifest { capture, previous: None, adopted: (!is_clip).then_some(cid), ..theirs };
        if self.deps.fetch.is_only_encrypted(&cid) && lacks_segments(&self.deps.blobs, &ours) {
            ours.renditions.clear();
        }
        if trust == Trust::Stranger {
            mark_unverified(&mut ours);
            // Later checks for changes must not follow a link that a stranger chose.
            ours.source_url = secrets::hide(&job.url).into_owned();
        }
        let draft = self.publisher.begin(ours, job)?;
        self.deps.events.progress(&text, 0.98, Step::Publish);
        self.deps.blobs.put(Codec::DagCbor, start.into(), Some(&journal)).await?;
        tracing::info!(%video, %node, from = %cid, "video mirrored from another node instead of downloaded");
        let complete = RenditionPlan { first: Vec::new(), later: Vec::new() };
        // The other node may still have to encode the video.
        let postponed = is_unpackaged(&draft).then_some(ENCODE);
        self.publisher.publish_first(draft, (&complete, postponed), &journal, job).await
    }
}

pub(super) fn no_copy() -> Failure {
    Failure::new(Code::NoHolder, "No reachable node has a usable copy of this video.")
}

fn details_of(Manifest { video, source_url, meta, .. }: &Manifest) -> Item {
    Item {
        id: video.clone(),
        earlier: Vec::new(),
        url: source_url.clone(),
        title: Some(meta.title.clone()).filter(|title| !title.is_empty()),
        published: meta.published_at,
        duration_s: (meta.duration_ms > 0).then(|| meta.duration_ms as f64 / 1000.0),
        creator: meta.creator.clone(),
        tags: meta.tags.clone(),
        is_restricted: false,
    }
}

fn trust_of(copy: &FoundCopy) -> Trust {
    if copy.is_trusted { Trust::Trusted } else { Trust::Stranger }
}

/// Whether a copy from any of `sources` would reach a different group.
fn changes_group(sources: &[GroupId], targets: &[GroupId]) -> bool {
    sources.iter().any(|source| targets.iter().any(|target| target != source))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_copy_of_a_member_stays_in_the_private_group() {
        let [family, club] = [1, 2].map(|number| Cid::of(Codec::DagCbor, &[number]));
        assert!(!changes_group(&[], &[club]));
        assert!(!changes_group(&[family], &[]));
        assert!(!changes_group(&[family], &[family]));
        assert!(changes_group(&[family], &[club]));
        assert!(changes_group(&[family], &[family, club]));
        assert!(changes_group(&[family, club], &[family]));
    }
}
