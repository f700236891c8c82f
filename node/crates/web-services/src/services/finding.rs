//! Lookups for videos that this node cannot play, and the recovery of found copies.

use std::{sync::Arc, time::Duration};

use axum::http::StatusCode;
use horahora_archive::{
    audience::RequestGroup,
    jobs::{Jobs, RecoverError, RecoverySource},
    lookup::{CopyLookup, FoundCopy, Lookup, Reach, is_unverified, is_withheld},
    requests::Requests,
    web_archives,
};
use horahora_ledger::catalogue::Catalogue;
use horahora_net::fetch::Fetch;
use horahora_protocol::{Cid, NodeId, VideoId};
use horahora_sources::link_of;
use horahora_storage::tables::{State, VideoRow};
use horahora_system::boxed;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use horahora_web::tr;
use tokio::time::{sleep, timeout};

use crate::{
    error::ApiError,
    media::address,
    services::{archiving::Archiving, list_checks::refusal, videos::unknown_video},
    state::NodeParts,
};

/// Maximum time to wait for the site's response to a new request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(45);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Finds copies on other nodes, and keeps them.
#[derive(Debug, Clone)]
pub struct Finding {
    archiving: Archiving,
    catalogue: Catalogue,
    fetch: Fetch,
    jobs: Jobs,
    lookup: Arc<CopyLookup>,
    requests: Requests,
    visibility: VisibilityRules,
}

impl Finding {
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self {
            archiving: Archiving::new(parts, visibility),
            catalogue: parts.catalogue.clone(),
            fetch: parts.fetch.clone(),
            jobs: parts.jobs.clone(),
            lookup: parts.lookup.clone(),
            requests: parts.requests.clone(),
            visibility: visibility.clone(),
        }
    }

    /// The service for one user, who then gets the news about the videos that it requests.
    #[must_use]
    pub fn by(&self, user: Option<NodeId>) -> Self {
        Self { archiving: self.archiving.by(user), ..self.clone() }
    }

    /// The last lookup of a video, if the viewer may see it. No node is asked.
    pub fn last(&self, viewer: Viewer, video: &VideoId) -> Result<Option<Lookup>, ApiError> {
        if self.is_open_to(viewer, video)? { Ok(self.lookup.last(video)?) } else { Ok(None) }
    }

    /// Asks all connected nodes and the DHT for a video. A trusted node's copy of a requested video is then taken.
    #[boxed]
    pub async fn look_up(&self, viewer: Viewer, video: &VideoId) -> Result<Lookup, ApiError> {
        if !self.is_open_to(viewer, video)? {
            return Err(unknown_video());
        }
        let lookup = self.lookup.run(video, Reach::Everyone).await?;
        if lookup.copies.iter().any(|copy| self.jobs.takes_automatically(copy))
            && !self.jobs.is_held(video)?
        {
            // The result is also useful if the video is not requested, or is being archived.
            if let Err(RecoverError::Store(error)) = self.jobs.recover(video, RecoverySource::Automatic) {
                return Err(error.into());
            }
        }
        Ok(lookup)
    }

    /// The copy of the last lookup that has this manifest. A connected node is preferred.
    pub fn copy(&self, viewer: Viewer, video: &VideoId, manifest: &str) -> Result<FoundCopy, ApiError> {
        let manifest = address(manifest)?;
        let copies = self.last(viewer, video)?.map(|lookup| lookup.copies).unwrap_or_default();
        let same = copies.into_iter().filter(|copy| copy.manifest == manifest);
        same.min_by_key(|copy| !self.fetch.is_connected(&copy.node)).ok_or_else(|| {
            ApiError::not_found(
                "unknown-copy",
                "The last lookup did not find this copy. Look for copies again.",
            )
            .with_text(tr("find-unknown-copy"))
        })
    }

    /// Starts to archive the found copy that has this manifest. Without a manifest, the original site is tried again.
    /// A video that nobody has requested is requested first.
    #[boxed]
    pub async fn keep(
        &self,
        viewer: Viewer,
        video: &VideoId,
        manifest: Option<&str>,
    ) -> Result<(), ApiError> {
        let source = match manifest {
            Some(manifest) => {
                let copy = self.copy(viewer, video, manifest)?;
                RecoverySource::Node { node: copy.node, manifest: copy.manifest }
            }
            None => RecoverySource::OriginalSite,
        };
        if self.catalogue.video(video)?.is_some_and(|row| self.jobs.is_requested(&row)) {
            return self.recover(viewer, video, source);
        }
        let group = RequestGroup::Default(None);
        self.request(viewer, video, None, group, manifest.map(|_| source)).await
    }

    /// Requests a video, by default with the usual link of its id. If the site does not give the video, it is archived from
    /// `source`.
    #[boxed]
    pub async fn request(
        &self,
        viewer: Viewer,
        video: &VideoId,
        link: Option<String>,
        group: RequestGroup,
        source: Option<RecoverySource>,
    ) -> Result<(), ApiError> {
        if !self.is_open_to(viewer, video)? {
            return Err(unknown_video());
        }
        let Some(link) = link.or_else(|| link_of(video)) else {
            return Err(refusal(StatusCode::CONFLICT, "not-requested", || tr("find-not-requested")));
        };
        let request = self.archiving.request_pasted(&link, group, Ok).await?;
        let Some(source) = source else { return Ok(()) };
        // The original comes first, and the request applies the group's rules for approval.
        let is_settled = timeout(REQUEST_TIMEOUT, self.wait_for(&request)).await.ok().transpose()?.is_some();
        if self.jobs.is_held(video)? {
            return Ok(());
        }
        if is_settled && self.catalogue.video(video)?.is_some_and(|row| row.code.is_some_and(is_withheld)) {
            return self.recover(viewer, video, source);
        }
        Err(refusal(StatusCode::CONFLICT, "busy", || tr("find-request-waits")))
    }

    async fn wait_for(&self, request: &Cid) -> Result<(), ApiError> {
        while self
            .requests
            .get(request)?
            .is_some_and(|view| matches!(view.state, State::Queued | State::Running))
        {
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Starts to archive a requested video from this source.
    pub fn recover(&self, viewer: Viewer, video: &VideoId, source: RecoverySource) -> Result<(), ApiError> {
        if !self.is_open_to(viewer, video)? {
            return Err(unknown_video());
        }
        self.jobs.recover(video, source).map_err(|error| {
            let message = error.to_string();
            let (code, text) = match error {
                RecoverError::NotRequested => ("not-requested", tr("find-not-requested")),
                RecoverError::Removed => ("video-removed", tr("find-removed")),
                RecoverError::Busy => ("busy", tr("find-busy")),
                RecoverError::Store(error) => return ApiError::from(error),
            };
            ApiError::new(StatusCode::CONFLICT, code, message).with_text(text)
        })
    }

    /// Whether the shown capture of a video is a stranger's copy.
    #[boxed]
    pub async fn is_unverified(&self, video: &VideoRow) -> bool {
        let Some(manifest) = video.manifest else { return false };
        self.fetch.manifest_for_viewer(manifest).await.is_ok_and(|manifest| is_unverified(&manifest))
    }

    /// The page in a web archive from which the shown capture of a video comes.
    #[boxed]
    pub async fn web_archive(&self, video: &VideoRow) -> Option<String> {
        let manifest = self.fetch.manifest_for_viewer(video.manifest?).await.ok()?;
        web_archives::source_of(&manifest).map(str::to_owned)
    }

    /// A lookup shows that somebody wants a video, and its copies show the video. Both follow the rules of the video.
    pub(super) fn is_open_to(&self, viewer: Viewer, video: &VideoId) -> Result<bool, ApiError> {
        Ok(match self.catalogue.video(video)? {
            Some(row) => {
                self.visibility.shows(viewer, &row)? && !self.catalogue.measures().is_taken_down(video)?
            }
            None => viewer.is_insider(),
        })
    }
}

/// The id of a video in a path. The video may be unknown.
pub fn video_id(text: &str) -> Result<VideoId, ApiError> {
    text.parse().map_err(|_| unknown_video())
}

/// Path of the page that looks for a video.
#[must_use]
pub fn find_path(video: &VideoId) -> String {
    format!("/find/{}", video.in_path())
}
