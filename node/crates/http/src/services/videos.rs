//! Lookup of videos, and their lists for a viewer.

use std::{net::IpAddr, sync::Arc, time::Duration};

use axum::http::{HeaderMap, StatusCode};
use horahora_accounts::PersonalList;
use horahora_app::{
    comments::Community,
    services::{
        names::Names,
        visibility::{HiddenReason, Viewer, VisibilityRules},
    },
};
use horahora_archive::jobs::Jobs;
use horahora_ledger::{catalogue::Catalogue, measures::EffectiveMeasure};
use horahora_net::fetch::Fetch;
use horahora_protocol::{Cid, NodeId, VideoId, limits, manifest::Manifest, moderation::Action};
use horahora_search::Found;
use horahora_storage::tables::{CAPTURES, CaptureRow, DROPPED, DroppedRow, VIDEOS_BY_AGE, VideoRow};
use horahora_web::tr;

use crate::{
    auth::client::client,
    error::ApiError,
    state::{NodeParts, auth::Auth},
};

/// Videos per page.
pub const VIDEOS_PER_PAGE: usize = 48;

/// Time limit for a manifest from another node, so that the page does not wait longer.
const MANIFEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Finds videos and the captures to play.
#[derive(Debug, Clone)]
pub struct Videos {
    auth: Arc<Auth>,
    catalogue: Catalogue,
    community: Community,
    fetch: Fetch,
    jobs: Jobs,
    names: Names,
    visibility: VisibilityRules,
}

impl Videos {
    pub fn new(parts: &NodeParts, names: &Names, visibility: &VisibilityRules) -> Self {
        Self {
            auth: Arc::clone(&parts.auth),
            catalogue: parts.catalogue.clone(),
            community: parts.community.clone(),
            fetch: parts.fetch.clone(),
            jobs: parts.jobs.clone(),
            names: names.clone(),
            visibility: visibility.clone(),
        }
    }

    /// Finds a video by the id in a path.
    pub fn get(&self, id: &str) -> Result<VideoRow, ApiError> {
        let id: VideoId = id.parse().map_err(|_| unknown_video())?;
        self.catalogue.video(&id)?.ok_or_else(unknown_video)
    }

    /// A video that the sender may see. Others are reported as unknown, so that nobody learns that they are here.
    pub fn visible(&self, headers: &HeaderMap, id: &str) -> Result<VideoRow, ApiError> {
        let row = self.get(id)?;
        if self.visibility.shows(self.auth.viewer(headers), &row)? { Ok(row) } else { Err(unknown_video()) }
    }

    /// Adds a video to a personal list, or removes it.
    pub fn set_listed(
        &self,
        user: &NodeId,
        list: PersonalList,
        video: &VideoId,
        listed: bool,
    ) -> Result<(), ApiError> {
        match listed {
            true => Ok(self.auth.accounts.lists.add(user, list, video)?),
            false => Ok(self.auth.accounts.lists.remove(user, list, Some(video))?),
        }
    }

    /// Changes a personal list of the sender, and notifies their apps. Hidden and unknown videos can only be removed.
    pub fn change_list(
        &self,
        headers: &HeaderMap,
        list: PersonalList,
        id: &str,
        listed: bool,
    ) -> Result<(), ApiError> {
        let me = self.auth.me(headers)?.id;
        let video: VideoId =
            if listed { self.visible(headers, id)?.id } else { id.parse().map_err(|_| unknown_video())? };
        self.set_listed(&me, list, &video, listed)?;
        self.auth.accounts.positions.notify_apps(&me, &video);
        Ok(())
    }

    /// Counts a view, and adds the video to the sender's watch history.
    pub fn count_view(&self, video: &VideoId, from: IpAddr, headers: &HeaderMap) -> Result<(), ApiError> {
        self.community.viewed(video, &client(from, headers).to_string())?;
        if let Some(user) = self.auth.who(headers).person {
            self.auth.accounts.lists.add(&user.id, PersonalList::History, video)?;
        }
        Ok(())
    }

    /// The record of a deletion, if this node's copy of the video was deleted.
    pub fn deleted(&self, video: &VideoId) -> Result<Option<DroppedRow>, ApiError> {
        Ok(self.catalogue.store.get(&DROPPED, video.as_str().as_bytes())?)
    }

    /// Whether the video of a manifest was deleted or taken down.
    pub(crate) fn is_removed(&self, manifest: &Cid) -> bool {
        let Ok(Some(made)) = self.catalogue.captures.manifest(manifest) else { return false };
        self.deleted(&made.video).is_ok_and(|deleted| deleted.is_some())
            || self.catalogue.measures().is_taken_down(&made.video).unwrap_or_default()
    }

    /// Videos that the viewer may see, newest first, and the key of the next page.
    pub fn page(
        &self,
        viewer: Viewer,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<VideoRow>, Option<Vec<u8>>), ApiError> {
        self.matching(after, limit, |row| self.visibility.shows(viewer, row).unwrap_or(false))
    }

    /// Matching videos, newest first, and the key of the next page.
    pub(crate) fn matching(
        &self,
        after: Option<&[u8]>,
        limit: usize,
        matches: impl Fn(&VideoRow) -> bool,
    ) -> Result<(Vec<VideoRow>, Option<Vec<u8>>), ApiError> {
        let (mut rows, mut after) = (Vec::new(), after.map(<[u8]>::to_vec));
        loop {
            let ids = self.catalogue.store.scan(&VIDEOS_BY_AGE, b"", after.as_deref(), limit)?;
            let more = ids.len() == limit;
            for (key, id) in ids {
                rows.extend(self.catalogue.video(&id)?.filter(&matches));
                after = Some(key);
                if rows.len() == limit {
                    return Ok((rows, after));
                }
            }
            if !more {
                return Ok((rows, None));
            }
        }
    }

    /// The number of videos that the viewer may see, and those of one page. Each has a value, such as a time.
    pub fn page_of<T>(
        &self,
        viewer: Viewer,
        all: Vec<(VideoId, T)>,
        from: usize,
    ) -> Result<(usize, Vec<(VideoRow, T)>), ApiError> {
        let mut there = Vec::new();
        for (video, value) in all {
            // Unknown videos stay in the list, and are shown again once the node knows them.
            if let Some(row) = self.visibility.video(viewer, &video)? {
                there.push((row, value));
            }
        }
        let total = there.len();
        Ok((total, there.into_iter().skip(from).take(VIDEOS_PER_PAGE).collect()))
    }

    /// Current data of the videos found.
    pub fn found_rows(&self, viewer: Viewer, found: &Found) -> Result<Vec<VideoRow>, ApiError> {
        let mut rows = Vec::new();
        for id in &found.ids {
            // The search index can be slightly outdated.
            rows.extend(self.visibility.video(viewer, id)?);
        }
        Ok(rows)
    }

    pub fn selected(&self, videos: &[String]) -> Result<Vec<VideoId>, ApiError> {
        if videos.is_empty() || videos.len() > limits::SUBJECTS {
            return Err(ApiError::bad("bad-choice", "Select 1 to 200 videos first."));
        }
        videos.iter().map(|id| Ok(self.get(id)?.id)).collect()
    }

    pub fn describe_selection(&self, ids: &[VideoId]) -> String {
        match ids {
            [one] => self.names.video(one),
            several => tr("did-videos").with("n", several.len() as u64).to_string(),
        }
    }

    /// The capture that is played, and its latest available manifest.
    pub async fn capture(
        &self,
        video: &VideoRow,
    ) -> Result<(Option<(Cid, CaptureRow)>, Option<(Cid, Arc<Manifest>)>), ApiError> {
        let Some(cid) = video.capture else { return Ok((None, None)) };
        let row: Option<CaptureRow> = self.catalogue.store.get(&CAPTURES, &cid.to_bytes())?;
        let Some(latest) = video.manifest else { return Ok((row.map(|row| (cid, row)), None)) };
        let mut found = tokio::time::timeout(MANIFEST_TIMEOUT, self.fetch.manifest(latest))
            .await
            .ok()
            .and_then(Result::ok);
        let mut shown = latest;
        // If the latest manifest is unavailable, an earlier one on this node can be played.
        for earlier in row.iter().flat_map(|row| row.revisions.iter().rev()) {
            if found.is_none() && self.catalogue.blobs().has(earlier) {
                (shown, found) = (*earlier, self.fetch.manifest(*earlier).await.ok());
            }
        }
        Ok((row.map(|row| (cid, row)), found.map(|manifest| (shown, manifest))))
    }

    /// The video with a capture that can be played now, if the usual one is unavailable.
    pub async fn available_version(&self, viewer: Viewer, video: VideoRow) -> Result<VideoRow, ApiError> {
        let others = self.visibility.further_captures(viewer, &video)?;
        Ok(self.jobs.available_version(video, others).await?)
    }

    /// Keeps a full copy of a video on this node, unless it was taken down.
    pub async fn keep(&self, id: &str) -> Result<VideoRow, ApiError> {
        let row = self.get(id)?;
        self.check_taken_down(&row)?;
        self.jobs.keep(&row).await?;
        Ok(row)
    }

    /// Returns an error if the video was taken down. Such videos must not be copied or passed on.
    pub fn check_taken_down(&self, video: &VideoRow) -> Result<(), ApiError> {
        match self.visibility.held_back(video)? {
            Some(HiddenReason::Hidden(measure)) if measure.action == Action::TakeDown => {
                let status = StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS;
                Err(ApiError::new(status, "taken-down", self.why_hidden(&measure)))
            }
            _ => Ok(()),
        }
    }

    /// The explanation that viewers see for a hidden video.
    pub fn why_hidden(&self, measure: &EffectiveMeasure) -> String {
        if measure.nodes == [self.catalogue.me()] {
            return tr("message-hidden-why").with("reason", &measure.reason).to_string();
        }
        let names = self.deciding_nodes(measure);
        tr("message-hidden-lists").with("names", names).with("reason", &measure.reason).to_string()
    }

    /// Joins the names of nodes: `a`, `a and b`, or `a, b and c`.
    pub fn deciding_nodes(&self, measure: &EffectiveMeasure) -> String {
        let names: Vec<_> = measure.nodes.iter().map(|node| self.names.node(node)).collect();
        match names.as_slice() {
            [] => String::new(),
            [one] => one.clone(),
            [first @ .., last] => tr("and").with("first", first.join(", ")).with("last", last).to_string(),
        }
    }
}

/// Start of the next page, if there is one. `from` comes from the client, so the sum could overflow.
pub fn next_page(from: usize, total: usize) -> Option<usize> {
    from.checked_add(VIDEOS_PER_PAGE).filter(|next| *next < total)
}

pub fn unknown_video() -> ApiError {
    ApiError::not_found("unknown-video", "This node does not have this video.")
}
