//! Lookup of videos, and their lists for a viewer.

use std::{net::IpAddr, sync::Arc, time::Duration};

use axum::http::StatusCode;
use horahora_accounts::{PersonalList, UserRow, network_of};
use horahora_archive::{jobs::Jobs, safety::Safety};
use horahora_ledger::{
    catalogue::Catalogue,
    keeping::{self, DeletionRow},
    losses,
    measures::EffectiveMeasure,
};
use horahora_net::fetch::Fetch;
use horahora_protocol::{Cid, NodeId, VideoId, limits, manifest::Manifest, moderation::Action};
use horahora_search::{Deleted, Query, Search, SearchResults};
use horahora_sources::anthology::{PartId, parts_of};
use horahora_storage::{
    db::StoreError,
    tables::{CAPTURES, CaptureRow, VIDEOS_BY_AGE, VideoRow},
};
use horahora_system::boxed;
use horahora_user_actions::{
    comments::Community,
    services::{
        names::Names,
        visibility::{HiddenReason, Viewer, VisibilityRules, VisibleVideo},
    },
};
use horahora_web::tr;
use tokio::time::timeout;

use crate::{
    error::ApiError,
    outside::is_near,
    state::{
        NodeParts,
        auth::{Auth, Caller},
    },
};

/// Number of hidden videos after which a page ends, so that a visitor cannot make the node read all of them.
const MAX_SKIPPED: usize = 2_000;
/// Videos per page.
pub const VIDEOS_PER_PAGE: usize = 48;

/// Time limit for a manifest from another node, so that the page does not wait longer.
const MANIFEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Number of earlier revisions that are searched on other nodes, because an author can publish any number.
const MAX_SEARCHED_REVISIONS: usize = 16;

/// Finds videos and the captures to play.
#[derive(Debug, Clone)]
pub struct Videos {
    auth: Arc<Auth>,
    catalogue: Catalogue,
    community: Community,
    fetch: Fetch,
    jobs: Jobs,
    names: Names,
    safety: Safety,
    search: Search,
    visibility: VisibilityRules,
}

/// The capture that is played, and its latest available manifest.
#[derive(Debug, Default)]
pub struct ShownCapture {
    pub capture: Option<(Cid, CaptureRow)>,
    pub manifest: Option<(Cid, Arc<Manifest>)>,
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
            safety: parts.safety.clone(),
            search: parts.search.clone(),
            visibility: visibility.clone(),
        }
    }

    /// A video that the viewer may see. Others are reported as unknown, so that nobody learns that they are here.
    pub fn get(&self, viewer: Viewer, id: &str) -> Result<VisibleVideo, ApiError> {
        let id: VideoId = id.parse().map_err(|_| unknown_video())?;
        self.visibility.video(viewer, &id)?.ok_or_else(unknown_video)
    }

    /// The visible parts of the Bilibili video to which this one belongs, in order.
    pub fn parts(&self, viewer: Viewer, video: &VideoId) -> Result<Vec<VisibleVideo>, StoreError> {
        let Some(id) = PartId::of(video) else { return Ok(Vec::new()) };
        let rows = parts_of(&self.catalogue.store, &id.bvid)?;
        rows.into_iter().filter_map(|row| self.visibility.admit(viewer, row).transpose()).collect()
    }

    /// The number of archived videos that the viewer sees.
    pub fn count(&self, viewer: Viewer) -> Result<u64, ApiError> {
        Ok(self.search.total(viewer.sees())? + self.search.owned(viewer.sees(), viewer.user.as_ref())?)
    }

    /// The same for an account, without the hidden videos that it does not see. A locked account sees none.
    pub fn count_for(&self, user: &UserRow) -> Result<u64, ApiError> {
        let Some(role) = user.allowed() else { return Ok(0) };
        let viewer = Viewer::of_account(Some(role), user);
        let (sees, shown) = (viewer.sees(), !viewer.sees_held_back());
        Ok(self.search.count(&Query {
            sees,
            user: viewer.user,
            shown,
            deleted: Deleted::Included,
            only_total: true,
            ..Query::default()
        })?)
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
        caller: &Caller,
        list: PersonalList,
        id: &str,
        listed: bool,
    ) -> Result<(), ApiError> {
        let me = caller.account()?.id;
        let video: VideoId = if listed {
            self.get(caller.viewer(), id)?.id.clone()
        } else {
            id.parse().map_err(|_| unknown_video())?
        };
        self.set_listed(&me, list, &video, listed)?;
        self.auth.accounts.positions.notify_apps(&me, &video);
        Ok(())
    }

    /// Counts a view, and adds the video to the sender's watch history.
    pub fn count_view(&self, video: &VideoId, client: IpAddr, caller: &Caller) -> Result<(), ApiError> {
        // Devices of a private network are separate viewers, as they are with IPv4.
        let viewer = if is_near(client) { client.to_canonical().to_string() } else { network_of(client) };
        self.community.viewed(video, &viewer)?;
        if let Some(user) = &caller.person {
            self.auth.accounts.lists.add(&user.id, PersonalList::History, video)?;
        }
        Ok(())
    }

    /// The record of a deletion, if this node's copy of the video was deleted.
    pub fn deleted(&self, video: &VideoId) -> Result<Option<DeletionRow>, ApiError> {
        Ok(keeping::deletion(&self.catalogue.store, video)?)
    }

    /// The name of the state that a row shows for a video: that of its download, or `deleted`.
    pub fn state_name(&self, video: &VideoRow) -> Result<&'static str, ApiError> {
        Ok(if self.safety.is_deleted(video)? { "deleted" } else { video.state.name() })
    }

    /// Whether the video of a manifest was deleted, taken down or taken back. True if that cannot be read.
    pub(crate) fn is_removed(&self, manifest: &Cid) -> bool {
        let Ok(Some(made)) = self.catalogue.captures.manifest(manifest) else { return true };
        !matches!(self.deleted(&made.video), Ok(None))
            || self.catalogue.measures().is_taken_down(&made.video).unwrap_or(true)
    }

    /// Videos that the viewer may see, newest first, and the key of the next page. A page ends early among many hidden videos.
    pub fn page(
        &self,
        viewer: Viewer,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<VisibleVideo>, Option<Vec<u8>>), ApiError> {
        let candidates = |after: Option<&[u8]>| self.catalogue.store.scan(&VIDEOS_BY_AGE, b"", after, limit);
        self.matching(viewer, after, (limit, MAX_SKIPPED), candidates, |_| true)
    }

    /// Up to `limit` matching videos, and the key of the next page. `candidates` returns the next `limit` videos after a key.
    pub(crate) fn matching(
        &self,
        viewer: Viewer,
        after: Option<&[u8]>,
        (limit, max_skipped): (usize, usize),
        candidates: impl Fn(Option<&[u8]>) -> Result<Vec<(Vec<u8>, VideoId)>, StoreError>,
        matches: impl Fn(&VideoRow) -> bool,
    ) -> Result<(Vec<VisibleVideo>, Option<Vec<u8>>), ApiError> {
        let (mut rows, mut after, mut skipped) = (Vec::new(), after.map(<[u8]>::to_vec), 0);
        loop {
            let ids = candidates(after.as_deref())?;
            let more = ids.len() == limit;
            for (key, id) in ids {
                if skipped >= max_skipped.max(limit)
                    && let Some(next) = after.as_deref().and_then(|last| key_between(last, &key))
                {
                    return Ok((rows, Some(next)));
                }
                match self.visibility.video(viewer, &id)?.filter(|row| matches(row)) {
                    Some(row) => rows.push(row),
                    None => skipped += 1,
                }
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
    ) -> Result<(usize, Vec<(VisibleVideo, T)>), ApiError> {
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
    pub fn found_rows(&self, viewer: Viewer, found: &SearchResults) -> Result<Vec<VisibleVideo>, ApiError> {
        // The search index can be slightly outdated.
        let rows = found.ids.iter().filter_map(|id| self.visibility.video_or_listed(viewer, id).transpose());
        Ok(rows.collect::<Result<_, _>>()?)
    }

    pub fn selected(&self, viewer: Viewer, videos: &[String]) -> Result<Vec<VideoId>, ApiError> {
        if videos.is_empty() || videos.len() > limits::SUBJECTS {
            return Err(ApiError::bad("bad-choice", "Select 1 to 200 videos first."));
        }
        videos.iter().map(|id| Ok(self.get(viewer, id)?.into_row().id)).collect()
    }

    pub fn describe_selection(&self, ids: &[VideoId]) -> String {
        match ids {
            [one] => self.names.video(one),
            several => tr("did-videos").with("n", several.len() as u64).to_string(),
        }
    }

    #[boxed]
    pub async fn capture(&self, video: &VideoRow) -> Result<ShownCapture, ApiError> {
        let Some(cid) = video.capture else { return Ok(ShownCapture::default()) };
        let row: Option<CaptureRow> = self.catalogue.store.get(&CAPTURES, &cid.to_bytes())?;
        let Some(latest) = video.manifest else {
            return Ok(ShownCapture { capture: row.map(|row| (cid, row)), manifest: None });
        };
        let found = match timeout(MANIFEST_TIMEOUT, self.fetch.manifest_for_viewer(latest)).await {
            Ok(Ok(manifest)) => Some((latest, manifest)),
            _ => self.available_revision(&cid, row.as_ref().map_or(&[], |row| &row.revisions)).await,
        };
        Ok(ShownCapture { capture: row.map(|row| (cid, row)), manifest: found })
    }

    /// The newest revision on this node, or else on a connected one. The latest may exist only on its author, who is offline.
    async fn available_revision(&self, capture: &Cid, revisions: &[Cid]) -> Option<(Cid, Arc<Manifest>)> {
        for revision in revisions.iter().rev() {
            if self.catalogue.blobs().has(revision)
                && let Ok(manifest) = self.fetch.manifest_for_viewer(*revision).await
            {
                return Some((*revision, manifest));
            }
        }
        if !self
            .catalogue
            .copies()
            .holders(capture, |_, _| true)
            .iter()
            .any(|node| self.fetch.is_connected(node))
        {
            return None;
        }
        let search = async {
            for revision in revisions.iter().rev().skip(1).take(MAX_SEARCHED_REVISIONS) {
                if !self.fetch.holders(*revision).await.is_empty() {
                    return Some((*revision, self.fetch.manifest_for_viewer(*revision).await.ok()?));
                }
            }
            None
        };
        timeout(MANIFEST_TIMEOUT, search).await.ok()?
    }

    /// The video with a capture that can be played now, if the usual one is unavailable.
    #[boxed]
    pub async fn available_version(
        &self,
        viewer: Viewer,
        video: VisibleVideo,
    ) -> Result<VisibleVideo, ApiError> {
        let others = self.visibility.further_captures(viewer, &video)?;
        let available = self.jobs.available_version(VideoRow::clone(&video), others).await?;
        Ok(self.visibility.admit(viewer, available)?.unwrap_or(video))
    }

    /// Keeps a full copy of a video on this node, unless it was taken down.
    #[boxed]
    pub async fn keep(&self, video: &VisibleVideo) -> Result<(), ApiError> {
        self.check_taken_down(video)?;
        if losses::is_given_up(&self.catalogue, video)? {
            let text = || tr("error-given-up");
            return Err(super::list_checks::refusal(StatusCode::CONFLICT, "given-up", text));
        }
        self.jobs.pins().pin(video).await?;
        Ok(())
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
        if let Some(view) = measure.group.and_then(|group| self.catalogue.groups().get(&group)) {
            return tr("message-hidden-admins")
                .with("group", &view.name)
                .with("reason", &measure.reason)
                .to_string();
        }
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

    /// The latest videos that `is_shown` accepts. None if they are not among the latest `max_scanned`.
    pub fn latest_where(
        &self,
        limit: usize,
        max_scanned: usize,
        is_shown: impl Fn(&VideoId) -> Result<bool, ApiError>,
    ) -> Result<Option<Vec<VideoId>>, ApiError> {
        let (mut found, mut after, portion) = (Vec::new(), None::<Vec<u8>>, limit.max(1));
        for _ in 0..max_scanned.div_ceil(portion) {
            let ids = self.catalogue.store.scan(&VIDEOS_BY_AGE, b"", after.as_deref(), portion)?;
            let is_last = ids.len() < portion;
            for (key, id) in ids {
                if found.len() < limit && is_shown(&id)? {
                    found.push(id);
                }
                after = Some(key);
            }
            if is_last || found.len() == limit {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }
}

/// Start of the next page, if there is one. `from` comes from the client, so the sum could overflow.
pub fn next_page(from: usize, total: usize) -> Option<usize> {
    from.checked_add(VIDEOS_PER_PAGE).filter(|next| *next < total)
}

pub fn unknown_video() -> ApiError {
    ApiError::not_found("unknown-video", "This node does not have this video.")
}

/// A key between those of two videos. It is only a time, because a whole key would show the ID of a hidden video. `None` if both
/// were added at once.
fn key_between(last: &[u8], next: &[u8]) -> Option<Vec<u8>> {
    next.get(..size_of::<u64>()).filter(|age| !last.starts_with(age)).map(<[u8]>::to_vec)
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Timestamp;
    use horahora_storage::tables::aged_key;

    use super::key_between;

    #[test]
    fn the_key_that_ends_a_short_page_names_no_video() {
        let (last, next) = (aged_key(Timestamp(2), b"example:b"), aged_key(Timestamp(1), b"example:a"));
        let key = key_between(&last, &next).unwrap();
        assert!(last < key && key < next);
        assert_eq!(key, aged_key(Timestamp(1), b""));
        assert_eq!(key_between(&last, &aged_key(Timestamp(2), b"example:c")), None);
    }
}
