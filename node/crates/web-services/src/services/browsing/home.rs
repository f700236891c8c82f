//! The latest videos of each group, for the rows of the home page.

use std::sync::Arc;

use horahora_ledger::{group_mirrors, groups::View};
use horahora_protocol::VideoId;
use horahora_search::{Query, Sort};
use horahora_storage::db::StoreError;
use horahora_system::boxed;
use horahora_user_actions::services::visibility::{Viewer, VisibleVideo};

use super::Browsing;
use crate::error::ApiError;

/// Number of videos that are looked up for each group.
pub const GROUP_VIDEOS: usize = 48;

/// A group with its latest videos.
#[derive(Debug)]
pub struct GroupVideos {
    pub group: Arc<View>,
    /// The last archived one first. The viewer may no longer see all of them.
    pub ids: Vec<VideoId>,
    /// A group with mirrors has a second row for their videos, which would bury its own. None for other groups.
    pub mirrored: Option<bool>,
}

impl Browsing {
    /// The groups that have videos for a viewer, the closest first. `arrivals` are the latest videos, which the index may lack.
    #[boxed]
    pub async fn latest_by_group(
        &self,
        viewer: Viewer,
        arrivals: &[VisibleVideo],
    ) -> Result<Vec<GroupVideos>, ApiError> {
        let catalogue = &self.visibility.catalogue;
        let mut rows = self.groups_in_order(viewer)?;
        for video in arrivals {
            let groups = catalogue.groups_keeping(video)?;
            // A video in none of these groups is visible to its owner or the admins, so it joins the household's.
            let mut at = 0;
            for (place, row) in rows.iter().enumerate().filter(|(_, row)| groups.contains(&row.group.id)) {
                if row.mirrored.is_none()
                    || row.mirrored == Some(group_mirrors::is_mirrored(catalogue, &row.group.id, video)?)
                {
                    at = place;
                    break;
                }
            }
            if let Some(row) = rows.get_mut(at) {
                row.ids.push(video.id.clone());
            }
        }
        let local = catalogue.groups().local();
        for row in &mut rows {
            let query = Query {
                group: Some(row.group.id.to_string()),
                mirrored: row.mirrored,
                sees: viewer.sees(),
                user: viewer.user.filter(|_| row.group.id == local),
                shown: viewer.is_insider(),
                sort: Sort::Added,
                only_total: true,
                ..Query::default()
            };
            let name = format!("group {} {:?}", row.group.id, row.mirrored);
            let found = self.cache.find(name, query, GROUP_VIDEOS).await?;
            let is_new = |id: &&VideoId| arrivals.iter().all(|video| video.id != **id);
            row.ids.extend(found.ids.iter().filter(is_new).cloned());
        }
        rows.retain(|row| !row.ids.is_empty());
        Ok(rows)
    }

    /// The household, then private and public groups in which this node takes part, their mirrors, and the groups of others.
    fn groups_in_order(&self, viewer: Viewer) -> Result<Vec<GroupVideos>, StoreError> {
        let catalogue = &self.visibility.catalogue;
        let groups = catalogue.groups();
        let local = catalogue.groups().local();
        let mut rows = Vec::new();
        for group in groups.all().iter().filter(|view| self.visibility.shows_group(viewer, &view.id)) {
            let row = |mirrored| GroupVideos { group: Arc::clone(group), ids: Vec::new(), mirrored };
            if groups.takes_part(group) && group_mirrors::has_mirrored(&catalogue.store, &group.id)? {
                rows.extend([row(Some(false)), row(Some(true))]);
            } else {
                rows.push(row(None));
            }
        }
        rows.sort_by_cached_key(|GroupVideos { group, mirrored, .. }| {
            let is_own = groups.takes_part(group);
            (group.id != local, !is_own, *mirrored == Some(true), group.group.public, group.name.clone())
        });
        Ok(rows)
    }
}
