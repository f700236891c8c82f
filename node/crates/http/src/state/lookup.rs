//! Lookup of videos, groups and nodes by their ids.

use std::{str::FromStr, sync::Arc};

use horahora_ledger::{feeds::MembershipError, groups::View};
use horahora_protocol::{Cid, NodeId, Timestamp, VideoId, group::GroupId};
use horahora_storage::tables::{DROPPED, DroppedRow, GROUPS, GroupRow, VIDEOS, VideoRow};

use crate::{
    error::ApiError,
    state::{AppState, viewer::Viewer},
};

impl AppState {
    /// Finds a video by the id in a path.
    pub(crate) fn video_row(&self, id: &str) -> Result<VideoRow, ApiError> {
        let unknown = || ApiError::not_found("unknown-video", "This node does not have this video.");
        let id: VideoId = id.parse().map_err(|_| unknown())?;
        self.store.get(&VIDEOS, id.as_str().as_bytes())?.ok_or_else(unknown)
    }

    /// The groups that have a video.
    pub(crate) fn groups_of(&self, row: &VideoRow) -> Result<Vec<Cid>, ApiError> {
        Ok(self.catalogue.groups_of_video(row)?)
    }

    /// The record of a deletion, if this node's copy of the video was deleted.
    pub(crate) fn deleted(&self, video: &VideoId) -> Result<Option<DroppedRow>, ApiError> {
        Ok(self.store.get(&DROPPED, video.as_str().as_bytes())?)
    }

    /// The time at which this node joined a group.
    pub(crate) fn joined(&self, group: &GroupId) -> Option<Timestamp> {
        let row: Option<GroupRow> = self.store.get(&GROUPS, &group.to_bytes()).ok().flatten();
        row.map(|row| row.since)
    }

    /// The groups that a viewer may see, the node's own group first. The local group is no group to users.
    pub(crate) fn groups_for(&self, viewer: Viewer) -> Vec<Arc<View>> {
        let mut all = self.groups.all();
        all.retain(|view| view.id != self.groups.local() && self.shows_group(viewer, &view.id));
        all.sort_by_key(|view| (view.id != self.feeds.home(), view.name.clone(), view.id));
        all
    }

    pub(crate) fn group(&self, id: &str) -> Result<Arc<View>, ApiError> {
        let found = Cid::from_str(id).ok().and_then(|id| self.groups.get(&id));
        found.ok_or_else(|| MembershipError::UnknownGroup.into())
    }

    /// The group for new videos that a user named: an id, `private` for only this node, or `public` for the node's own public group.
    /// An empty text leaves it to the setting `publish`.
    pub(crate) fn destination(&self, named: &str) -> Result<Option<GroupId>, ApiError> {
        Ok(match named {
            "" => None,
            "private" => Some(self.groups.local()),
            "public" => Some(self.feeds.home()),
            id => Some(self.group(id)?.id),
        })
    }

    pub(crate) fn video_title(&self, id: &horahora_protocol::VideoId) -> String {
        self.catalogue.video(id).ok().flatten().map_or_else(|| id.to_string(), |row| row.title)
    }

    /// The name of a node: the one that it reports, or else the end of its id.
    pub(crate) fn name_of(&self, node: &NodeId) -> String {
        if *node == self.key.node_id() {
            return self.name.clone();
        }
        let said = self.sync.presence(node).map(|presence| presence.name);
        let said =
            said.or_else(|| self.net.book().get(node).map(|row| row.name)).filter(|name| !name.is_empty());
        said.or_else(|| self.catalogue.name(node).ok().flatten()).unwrap_or_else(|| {
            let id = node.to_string();
            format!("node …{}", &id[id.len() - 8..])
        })
    }
}
