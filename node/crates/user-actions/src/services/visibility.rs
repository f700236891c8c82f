//! Gathers the facts that decide what a viewer sees. The rule itself is [`Viewer::may_see`].

use std::sync::Arc;

use horahora_archive::audience::Audience;
use horahora_ledger::{
    apply,
    catalogue::Catalogue,
    feeds::Feeds,
    groups::{View, Visibility},
    listed_files,
    measures::EffectiveMeasure,
    sole_viewers, source_rules, viewing,
};
use horahora_net::Introductions;
use horahora_protocol::{Cid, VideoId, group::GroupId, moderation::Target};
use horahora_sources::of_link;
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{ApprovalHold, CaptureRow, Code, JobKey, JobRow, RequestRow, SUMMARIES, VideoRow, summary_key},
};
use horahora_system::settings::Publish;

mod restriction;
mod viewer;
mod visible_video;

pub use restriction::{AdultEffect, Restriction};
pub use viewer::{VideoFacts, Viewer};
pub use visible_video::VisibleVideo;

/// The reason why a video is hidden from most viewers.
#[derive(Debug)]
pub enum HiddenReason {
    /// A moderation measure.
    Hidden(EffectiveMeasure),
    /// It waits for approval by its group.
    Unseen(ApprovalHold),
}

/// Decides which videos, groups, requests and jobs a viewer may see.
#[derive(Debug, Clone)]
pub struct VisibilityRules {
    pub catalogue: Catalogue,
    pub feeds: Feeds,
    pub audience: Audience,
}

impl VisibilityRules {
    /// Whether a viewer may see a video.
    pub fn shows(&self, viewer: Viewer, video: &VideoRow) -> Result<bool, StoreError> {
        let is_held_back = self.held_back(video)?.is_some();
        Ok(viewer.may_see(&VideoFacts { is_held_back, ..self.audience(video)? }))
    }

    /// The video, if the viewer may see it.
    pub fn admit(&self, viewer: Viewer, video: VideoRow) -> Result<Option<VisibleVideo>, StoreError> {
        Ok(self.shows(viewer, &video)?.then_some(VisibleVideo(video)))
    }

    /// Those of the videos that the viewer may see.
    pub fn admit_all(
        &self,
        viewer: Viewer,
        videos: impl IntoIterator<Item = VideoRow>,
    ) -> Result<Vec<VisibleVideo>, StoreError> {
        videos.into_iter().filter_map(|video| self.admit(viewer, video).transpose()).collect()
    }

    /// A video, unless it is unknown or the viewer may not see it.
    pub fn video(&self, viewer: Viewer, id: &VideoId) -> Result<Option<VisibleVideo>, StoreError> {
        self.catalogue.video(id)?.map_or(Ok(None), |row| self.admit(viewer, row))
    }

    /// The same for several videos.
    pub fn videos<'a>(
        &self,
        viewer: Viewer,
        ids: impl IntoIterator<Item = &'a VideoId>,
    ) -> Result<Vec<VisibleVideo>, StoreError> {
        ids.into_iter().filter_map(|id| self.video(viewer, id).transpose()).collect()
    }

    /// A video, or a listed file in the form of one. Only lists may use this, because nothing can be done with a listed file.
    pub fn video_or_listed(&self, viewer: Viewer, id: &VideoId) -> Result<Option<VisibleVideo>, StoreError> {
        let Some(file) = listed_files::get(&self.catalogue.store, id)? else { return self.video(viewer, id) };
        let is_seen = viewer.may_see(&VideoFacts::of(file.visibility()));
        // No group has the file yet. A video without any group counts as one for the admins.
        let groups = Vec::from_iter((!file.is_for_admins).then(|| self.catalogue.groups().local()));
        Ok(is_seen.then(|| VisibleVideo(VideoRow { groups, ..file.into_row() })))
    }

    /// Whether this node has a video that the viewer may not see. Records that only name it are then left out.
    pub fn conceals(&self, viewer: Viewer, id: &VideoId) -> bool {
        let shows = |row: VideoRow| self.shows(viewer, &row).unwrap_or(false);
        !self.catalogue.video(id).is_ok_and(|row| row.is_none_or(shows))
    }

    /// The facts of a video without its moderation measures.
    pub fn audience(&self, video: &VideoRow) -> Result<VideoFacts, StoreError> {
        self.facts(&video.id, viewing::of_video(&self.catalogue, video)?)
    }

    /// The same for a capture in these groups. Another capture of a public video may be private.
    pub fn audience_in(&self, video: &VideoId, groups: &[GroupId]) -> Result<VideoFacts, StoreError> {
        let visibility = self.catalogue.visibility_in(video, groups)?;
        self.facts(video, viewing::within_local_limits(&self.catalogue, video, visibility)?)
    }

    fn audience_of(&self, capture: &Cid, row: &CaptureRow) -> Result<VideoFacts, StoreError> {
        // An older version may have a scene that was cut out. Outside groups, it is only for the admins.
        if row.groups == [self.catalogue.groups().local()]
            && self.catalogue.captures.file_versions().is_replaced(&row.video, capture, &Batch::default())?
        {
            return self.facts(&row.video, Visibility::Owner);
        }
        if self.may_hold_back()
            && let Some(video) = self.catalogue.video(&row.video)?
            && source_rules::is_held_beside(&self.catalogue, &video, capture)?
        {
            return self.facts(&row.video, Visibility::Owner);
        }
        self.facts(&row.video, viewing::of_capture(&self.catalogue, row)?)
    }

    /// The video of a capture, and the facts for that capture. `None` if this node does not know it.
    pub fn audience_of_capture(&self, capture: &Cid) -> Result<Option<(VideoId, VideoFacts)>, StoreError> {
        let Some(row) = self.catalogue.captures.row(capture)? else { return Ok(None) };
        let facts = self.audience_of(capture, &row)?;
        Ok(Some((row.video, facts)))
    }

    fn facts(&self, video: &VideoId, visibility: Visibility) -> Result<VideoFacts, StoreError> {
        let is_limited = visibility == Visibility::Owner;
        let owners = if is_limited { sole_viewers::of(&self.catalogue.store, video)? } else { None };
        Ok(VideoFacts { visibility, owners: owners.unwrap_or_default(), is_held_back: false })
    }

    /// Whether a viewer may see the content of a group.
    pub fn shows_group(&self, viewer: Viewer, group: &GroupId) -> bool {
        self.catalogue.groups().visibility(&[*group]) <= viewer.sees()
    }

    /// Whether this node knows a group, and a viewer may see its content.
    pub fn shows_known_group(&self, viewer: Viewer, group: &GroupId) -> bool {
        self.catalogue.groups().get(group).is_some() && self.shows_group(viewer, group)
    }

    /// The groups whose members a viewer may see, the node's own group first. The local group is no group to users.
    pub fn groups_for(&self, viewer: Viewer) -> Vec<Arc<View>> {
        let mut all = self.catalogue.groups().all();
        all.retain(|view| {
            view.id != self.catalogue.groups().local() && (view.group.public || viewer.is_insider())
        });
        // The unused group with which a private friend began has that friend's name and ID.
        let me = self.catalogue.me();
        let is_foreign = |view: &View| view.group.members.len() == 1 && view.founder() != me;
        if viewer.role.is_none() && all.iter().any(|view| is_foreign(view)) {
            let introductions = Introductions::new(&self.catalogue);
            all.retain(|view| !is_foreign(view) || !introductions.is_private(&view.founder()));
        }
        all.sort_by_key(|view| (view.id != self.feeds.home(), view.name.clone(), view.id));
        all
    }

    /// Whether a viewer may see a moderation measure against this target.
    pub fn shows_target(&self, viewer: Viewer, target: &Target) -> bool {
        !matches!(target, Target::Video(id) if self.conceals(viewer, id))
    }

    /// Whether a viewer may see a job.
    pub fn shows_job(&self, viewer: Viewer, job: &JobRow) -> Result<bool, StoreError> {
        if let JobKey::List { request, .. } = &job.key {
            return self.shows_request(viewer, request);
        }
        let Some(video) = &job.video else { return Ok(true) };
        self.catalogue.video(video)?.map_or(Ok(viewer.is_insider()), |video| self.shows(viewer, &video))
    }

    /// Whether the ID of a job, such as `capture/VIDEO`, names a video that the viewer may not see.
    pub fn conceals_job(&self, viewer: Viewer, job: &str) -> bool {
        let video = job.split_once('/').and_then(|(_, subject)| subject.parse().ok());
        video.is_some_and(|video| self.conceals(viewer, &video))
    }

    /// Whether a viewer may see a request. One for a single video has that video's link and title.
    pub fn shows_request(&self, viewer: Viewer, request: &Cid) -> Result<bool, StoreError> {
        let store = &self.catalogue.store;
        let Some((_, row)) = apply::requests::find(store, request)? else { return Ok(viewer.is_insider()) };
        if self.request_visibility(&row)? > viewer.sees() {
            return Ok(false);
        }
        let listed = apply::requests::videos_of(store, &row.id, None, 1)?.pop().filter(|_| row.count == 1);
        for id in listed.map(|(_, id)| id).into_iter().chain(of_link(&row.url)) {
            let Some(video) = self.catalogue.video(&id)? else { continue };
            let is_held_back = match self.held_back(&video)? {
                // Users who may request videos must be able to see that theirs waits.
                Some(HiddenReason::Unseen(_)) => !viewer.is_insider(),
                reason => reason.is_some(),
            };
            if !viewer.may_see(&VideoFacts { is_held_back, ..self.audience(&video)? }) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The widest audience of a request, whatever its videos are.
    pub fn request_visibility(&self, row: &RequestRow) -> Result<Visibility, StoreError> {
        if sole_viewers::has_import(&self.catalogue.store, &row.id)? {
            return Ok(Visibility::Owner);
        }
        let groups = self.catalogue.groups();
        // The name of a folder can reveal what its personal files show, and links that stay on this node can be secret.
        let is_personal = row.group == Some(groups.local())
            || (apply::requests::is_local(&row.url) && self.audience.publishes() != Publish::Everything);
        Ok(if is_personal { Visibility::Trusted } else { groups.visibility(row.group.as_slice()) })
    }

    /// Whether any video can be hidden. If not, the checks of single videos are skipped.
    pub fn may_hold_back(&self) -> bool {
        !self.catalogue.measures().is_empty()
            || self.catalogue.approvals().may_exclude()
            || source_rules::may_withhold(&self.catalogue)
    }

    /// The reason why a video is hidden from most viewers, if it is.
    pub fn held_back(&self, video: &VideoRow) -> Result<Option<HiddenReason>, StoreError> {
        let measure = self.catalogue.measures().of_video(video)?.map(HiddenReason::Hidden);
        if let Some(back) = measure.or_else(|| video.unseen.clone().map(HiddenReason::Unseen)) {
            return Ok(Some(back));
        }
        if source_rules::withheld(&self.catalogue, video)?.is_some() {
            let reason = "The group has blocked or rejected this video.".to_owned();
            return Ok(Some(HiddenReason::Unseen(ApprovalHold { code: Code::Disapproved, reason })));
        }
        let approvals = self.catalogue.approvals();
        if video.manifest.is_some() || video.capture.is_none() || !approvals.may_exclude() {
            return Ok(None);
        }
        Ok(approvals
            .unfinished_hold(video, &self.catalogue.groups_of_video(video)?)?
            .map(HiddenReason::Unseen))
    }

    /// The video with another of its captures, if the viewer may see that one.
    pub fn with_capture(
        &self,
        viewer: Viewer,
        video: &VisibleVideo,
        wanted: &str,
    ) -> Result<Option<VisibleVideo>, StoreError> {
        let mut others = self.further_captures(viewer, video)?.into_iter();
        let found = others.find(|(capture, row)| capture.to_string() == wanted && !row.disputed);
        let Some((capture, manifest)) =
            found.and_then(|(capture, row)| Some((capture, *row.revisions.last()?)))
        else {
            return Ok(None);
        };
        let summary = self.catalogue.store.get(&SUMMARIES, &summary_key(&capture, &manifest))?;
        let duration_ms = summary.map_or(video.duration_ms, |summary| summary.summary.duration_ms);
        Ok(Some(VisibleVideo(VideoRow {
            capture: Some(capture),
            manifest: Some(manifest),
            duration_ms,
            ..video.0.clone()
        })))
    }

    /// The other captures of a video that the viewer may see.
    pub fn further_captures(
        &self,
        viewer: Viewer,
        video: &VideoRow,
    ) -> Result<Vec<(Cid, CaptureRow)>, StoreError> {
        let mut all = self.catalogue.captures.without_clips(video)?;
        all.retain(|(cid, row)| {
            let shown = self.audience_of(cid, row).is_ok_and(|facts| viewer.may_see(&facts));
            video.capture != Some(*cid) && shown
        });
        Ok(all)
    }
}
