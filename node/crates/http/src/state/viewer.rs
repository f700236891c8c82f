//! Viewers, and what they may see. Content that stays on this node needs an account, and that of private groups the role
//! `trusted`.

use std::sync::Arc;

use axum::{
    extract::FromRequestParts,
    http::{HeaderMap, StatusCode, request::Parts},
};
use horahora_accounts::{PersonRow, Rank};
use horahora_ledger::{apply, groups::Visibility, measures::EffectiveMeasure};
use horahora_protocol::{Cid, group::GroupId, moderation::Action};
use horahora_storage::{
    db::StoreError,
    tables::{ApprovalHold, Code, JobKey, JobRow, RequestRow, VideoRow},
};
use horahora_system::settings::Publish;
use horahora_web::tr;

use crate::{error::ApiError, state::AppState};

/// The role of a viewer, or none without an account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Viewer(pub(crate) Option<Rank>);

impl Viewer {
    /// Whether the viewer has at least this role.
    pub(crate) fn is(self, rank: Rank) -> bool {
        self.0 >= Some(rank)
    }

    /// Whether the viewer sees private groups.
    pub(crate) fn is_insider(self) -> bool {
        self.is(Rank::Trusted)
    }

    /// The narrowest visibility that includes the viewer.
    pub(crate) fn sees(self) -> Visibility {
        match self.0 {
            None => Visibility::Public,
            Some(Rank::Viewer) => Visibility::Accounts,
            Some(Rank::Trusted | Rank::Moderator | Rank::Admin) => Visibility::Trusted,
        }
    }
}

impl FromRequestParts<Arc<AppState>> for Viewer {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self, Self::Rejection> {
        Ok(state.viewer(&parts.headers))
    }
}

impl AppState {
    pub(crate) fn viewer(&self, headers: &HeaderMap) -> Viewer {
        Viewer(self.auth.who(headers).rank)
    }

    /// Whether a viewer may see a video.
    pub(crate) fn shows(&self, viewer: Viewer, video: &VideoRow) -> Result<bool, StoreError> {
        if !viewer.is(Rank::Moderator) && self.held_back(video)?.is_some() {
            return Ok(false);
        }
        Ok(viewer.is_insider() || self.catalogue.visibility(video)? <= viewer.sees())
    }

    /// Whether a viewer may see the content of a group.
    pub(crate) fn shows_group(&self, viewer: Viewer, group: &GroupId) -> bool {
        self.shows_groups(viewer, &[*group])
    }

    /// Whether a viewer may see content that is in these groups.
    pub(crate) fn shows_groups(&self, viewer: Viewer, groups: &[GroupId]) -> bool {
        self.groups.visibility(groups) <= viewer.sees()
    }

    /// Whether a viewer may see a job.
    pub(crate) fn shows_job(&self, viewer: Viewer, job: &JobRow) -> Result<bool, StoreError> {
        if viewer.is_insider() {
            return Ok(true);
        }
        if let JobKey::List { request, .. } = &job.key {
            return self.is_public_request(request);
        }
        let Some(video) = &job.video else { return Ok(true) };
        self.catalogue.video(video)?.map_or(Ok(false), |video| self.shows(viewer, &video))
    }

    pub(crate) fn is_public_request(&self, request: &Cid) -> Result<bool, StoreError> {
        let row = apply::requests::find(&self.store, request)?;
        // The name of a folder can reveal what its personal files show.
        let is_public = |row: &RequestRow| {
            !apply::requests::is_local(&row.url) || self.jobs.audience().publishes() == Publish::Everything
        };
        Ok(row.is_some_and(|(_, row)| {
            is_public(&row) && row.group.is_none_or(|group| self.groups.is_public(&group))
        }))
    }

    /// Whether any video can be hidden. If not, the checks of single videos are skipped.
    pub(crate) fn may_hold_back(&self) -> bool {
        !self.catalogue.standings().is_empty() || self.catalogue.approvals().any_to_show()
    }

    /// The reason why a video is hidden from most viewers, if it is.
    pub(crate) fn held_back(&self, video: &VideoRow) -> Result<Option<HiddenReason>, StoreError> {
        let standing = self.catalogue.standings().of_video(video)?.map(HiddenReason::Hidden);
        if let Some(back) = standing.or_else(|| video.unseen.clone().map(HiddenReason::Unseen)) {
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

    /// Returns an error if the video was taken down. Such videos must not be copied or passed on.
    pub(crate) fn check_taken_down(&self, video: &VideoRow) -> Result<(), ApiError> {
        match self.held_back(video)? {
            Some(HiddenReason::Hidden(standing)) if standing.action == Action::TakeDown => {
                let status = StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS;
                Err(ApiError::new(status, "taken-down", self.why_hidden(&standing)))
            }
            _ => Ok(()),
        }
    }

    /// The account of the sender.
    pub(crate) fn me(&self, headers: &HeaderMap) -> Result<PersonRow, ApiError> {
        let message = "You need an account to do this. Create one at /sign-up.";
        self.auth
            .who(headers)
            .person
            .ok_or_else(|| ApiError::new(StatusCode::FORBIDDEN, "account-needed", message))
    }

    /// The explanation that viewers see for a hidden video.
    pub(crate) fn why_hidden(&self, standing: &EffectiveMeasure) -> String {
        if standing.nodes == [self.key.node_id()] {
            return tr("message-hidden-why").with("reason", &standing.reason).to_string();
        }
        let names = self.names(standing);
        tr("message-hidden-lists").with("names", names).with("reason", &standing.reason).to_string()
    }

    /// Joins the names of nodes: `a`, `a and b`, or `a, b and c`.
    pub(crate) fn names(&self, standing: &EffectiveMeasure) -> String {
        let names: Vec<_> = standing.nodes.iter().map(|node| self.name_of(node)).collect();
        match names.as_slice() {
            [] => String::new(),
            [one] => one.clone(),
            [first @ .., last] => tr("and").with("first", first.join(", ")).with("last", last).to_string(),
        }
    }

    /// The account of the sender, if the request comes from a browser session. A stolen token must not be able to create more
    /// tokens.
    pub(crate) fn in_person(&self, headers: &HeaderMap) -> Result<PersonRow, ApiError> {
        let message = "Log in with a browser to do this. A token is not enough.";
        let refused = || ApiError::new(StatusCode::FORBIDDEN, "session-needed", message);
        self.me(headers)?;
        self.auth.who(headers).in_person().cloned().ok_or_else(refused)
    }
}

/// The reason why a video is hidden from most viewers.
pub(crate) enum HiddenReason {
    /// A moderation measure.
    Hidden(EffectiveMeasure),
    /// It waits for approval by its group.
    Unseen(ApprovalHold),
}
