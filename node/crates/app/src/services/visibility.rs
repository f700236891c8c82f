//! Viewers, and what they may see. Content that stays on this node needs an account, and that of private groups the role
//! `trusted`.

use std::sync::Arc;

use horahora_accounts::Rank;
use horahora_archive::jobs::Jobs;
use horahora_ledger::{
    apply,
    catalogue::Catalogue,
    feeds::Feeds,
    groups::{View, Visibility},
    measures::EffectiveMeasure,
};
use horahora_protocol::{Cid, VideoId, group::GroupId};
use horahora_storage::{
    db::StoreError,
    tables::{ApprovalHold, CaptureRow, Code, JobKey, JobRow, RequestRow, VideoRow},
};
use horahora_system::settings::Publish;

/// The role of a viewer, or none without an account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Viewer(pub Option<Rank>);

impl Viewer {
    /// Whether the viewer has at least this role.
    pub fn is(self, role: Rank) -> bool {
        self.0 >= Some(role)
    }

    /// Whether the viewer sees private groups.
    pub fn is_insider(self) -> bool {
        self.is(Rank::Trusted)
    }

    /// The narrowest visibility that includes the viewer.
    pub fn sees(self) -> Visibility {
        match self.0 {
            None => Visibility::Public,
            Some(Rank::Viewer) => Visibility::Accounts,
            Some(Rank::Trusted | Rank::Moderator | Rank::Admin) => Visibility::Trusted,
        }
    }
}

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
    pub jobs: Jobs,
}

impl VisibilityRules {
    /// Whether a viewer may see a video.
    pub fn shows(&self, viewer: Viewer, video: &VideoRow) -> Result<bool, StoreError> {
        if !viewer.is(Rank::Moderator) && self.held_back(video)?.is_some() {
            return Ok(false);
        }
        Ok(viewer.is_insider() || self.catalogue.visibility(video)? <= viewer.sees())
    }

    /// A video, unless it is unknown or the viewer may not see it.
    pub fn video(&self, viewer: Viewer, id: &VideoId) -> Result<Option<VideoRow>, StoreError> {
        let Some(row) = self.catalogue.video(id)? else { return Ok(None) };
        Ok(self.shows(viewer, &row)?.then_some(row))
    }

    /// Whether a viewer may see the content of a group.
    pub fn shows_group(&self, viewer: Viewer, group: &GroupId) -> bool {
        self.shows_groups(viewer, &[*group])
    }

    /// Whether this node knows a group, and a viewer may see its content.
    pub fn shows_known_group(&self, viewer: Viewer, group: &GroupId) -> bool {
        self.catalogue.groups().get(group).is_some() && self.shows_group(viewer, group)
    }

    /// Whether a viewer may see content that is in these groups.
    pub fn shows_groups(&self, viewer: Viewer, groups: &[GroupId]) -> bool {
        self.catalogue.groups().visibility(groups) <= viewer.sees()
    }

    /// The groups that a viewer may see, the node's own group first. The local group is no group to users.
    pub fn groups_for(&self, viewer: Viewer) -> Vec<Arc<View>> {
        let mut all = self.catalogue.groups().all();
        all.retain(|view| view.id != self.catalogue.groups().local() && self.shows_group(viewer, &view.id));
        all.sort_by_key(|view| (view.id != self.feeds.home(), view.name.clone(), view.id));
        all
    }

    /// Whether a viewer may see a job.
    pub fn shows_job(&self, viewer: Viewer, job: &JobRow) -> Result<bool, StoreError> {
        if viewer.is_insider() {
            return Ok(true);
        }
        if let JobKey::List { request, .. } = &job.key {
            return self.is_public_request(request);
        }
        let Some(video) = &job.video else { return Ok(true) };
        self.catalogue.video(video)?.map_or(Ok(false), |video| self.shows(viewer, &video))
    }

    pub fn is_public_request(&self, request: &Cid) -> Result<bool, StoreError> {
        let row = apply::requests::find(&self.catalogue.store, request)?;
        // The name of a folder can reveal what its personal files show.
        let is_public = |row: &RequestRow| {
            !apply::requests::is_local(&row.url) || self.jobs.audience().publishes() == Publish::Everything
        };
        Ok(row.is_some_and(|(_, row)| {
            is_public(&row) && row.group.is_none_or(|group| self.catalogue.groups().is_public(&group))
        }))
    }

    /// Whether any video can be hidden. If not, the checks of single videos are skipped.
    pub fn may_hold_back(&self) -> bool {
        !self.catalogue.measures().is_empty() || self.catalogue.approvals().any_to_show()
    }

    /// The reason why a video is hidden from most viewers, if it is.
    pub fn held_back(&self, video: &VideoRow) -> Result<Option<HiddenReason>, StoreError> {
        let measure = self.catalogue.measures().of_video(video)?.map(HiddenReason::Hidden);
        if let Some(back) = measure.or_else(|| video.unseen.clone().map(HiddenReason::Unseen)) {
            return Ok(Some(back));
        }
        // A capture that is still being made also needs approval if its group shows videos only after one.
        let approvals = self.catalogue.approvals();
        let making = video.manifest.is_none() && video.capture.is_some() && approvals.any_to_show();
        if !making || !approvals.shows_later(&self.catalogue.groups_of_video(video)?) {
            return Ok(None);
        }
        let reason =
            "The video is still being processed. Then it waits until a member approves it.".to_owned();
        Ok(Some(HiddenReason::Unseen(ApprovalHold { code: Code::Approval, reason })))
    }

    /// The other captures of a video that the viewer may see.
    pub fn further_captures(
        &self,
        viewer: Viewer,
        video: &VideoRow,
    ) -> Result<Vec<(Cid, CaptureRow)>, StoreError> {
        let mut all = self.catalogue.captures.without_clips(video)?;
        all.retain(|(cid, row)| {
            let shown =
                row.groups.is_empty() || row.groups.iter().any(|group| self.shows_group(viewer, group));
            video.capture != Some(*cid) && shown
        });
        Ok(all)
    }
}
