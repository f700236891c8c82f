//! The latest videos of each group, for the rows of the home page.

use std::sync::Arc;

use horahora_app::services::visibility::{Viewer, VisibleVideo};
use horahora_ledger::{group_mirrors, groups::View};
use horahora_protocol::{VideoId, group::GroupId};
use horahora_search::{Query, Sort};
use horahora_storage::db::StoreError;
use horahora_system::boxed;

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
    /// The groups that this one mirrors. Their videos are only in their own rows, where they cannot bury this group's.
    sources: Vec<GroupId>,
}

impl Browsing {
    /// The groups that have videos for a viewer, the closest first. `arrivals` are the latest videos, which the index may lack.
    #[boxed]
    pub async fn latest_by_group(
        &self,
        viewer: Viewer,
        arrivals: &[VisibleVideo],
    ) -> Result<Vec<GroupVideos>, ApiError> {
        let mut rows = self.groups_in_order(viewer)?;
        for video in arrivals {
            let groups = self.visibility.catalogue.groups_of_video(video)?;
            let has_video = |row: &GroupVideos| {
                groups.contains(&row.group.id) && !row.sources.iter().any(|source| groups.contains(source))
            };
            // A video in none of these groups is visible to its owner or the admins, so it joins the household's.
            let at = rows.iter().position(has_video).unwrap_or(0);
            if let Some(row) = rows.get_mut(at) {
                row.ids.push(video.id.clone());
            }
        }
        let local = self.visibility.catalogue.groups().local();
        for row in &mut rows {
            let query = Query {
                group: Some(row.group.id.to_string()),
                except_groups: row.sources.iter().map(ToString::to_string).collect(),
                sees: viewer.sees(),
                user: viewer.user.filter(|_| row.group.id == local),
                shown: viewer.is_insider(),
                sort: Sort::Added,
                only_total: true,
                ..Query::default()
            };
            let found = self.cache.find(format!("group {}", row.group.id), query, GROUP_VIDEOS).await?;
            let is_new = |id: &&VideoId| arrivals.iter().all(|video| video.id != **id);
            row.ids.extend(found.ids.iter().filter(is_new).cloned());
        }
        rows.retain(|row| !row.ids.is_empty());
        Ok(rows)
    }

    /// The household, then private and public groups in which this node takes part, then the groups of others.
    fn groups_in_order(&self, viewer: Viewer) -> Result<Vec<GroupVideos>, StoreError> {
        let catalogue = &self.visibility.catalogue;
        let (groups, local) = (catalogue.groups(), catalogue.groups().local());
        let mut views = groups.all();
        views.retain(|view| self.visibility.shows_group(viewer, &view.id));
        let mut rows = Vec::new();
        for view in &views {
            let mut sources: Vec<_> = group_mirrors::active(catalogue, &view.id)?
                .iter()
                .map(|mirror| mirror.start.source)
                .collect();
            // Groups can mirror each other, so only those of this node leave their sources' videos out.
            sources.retain(|source| {
                groups.takes_part(view)
                    && views.iter().any(|other| other.id == *source && !groups.takes_part(other))
            });
            rows.push(GroupVideos { group: Arc::clone(view), ids: Vec::new(), sources });
        }
        rows.sort_by_cached_key(|GroupVideos { group, .. }| {
            (group.id != local, !groups.takes_part(group), group.group.public, group.name.clone())
        });
        Ok(rows)
    }
}
