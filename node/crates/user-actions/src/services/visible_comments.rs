//! Comments, danmaku and votes, filtered for a viewer.

use horahora_ledger::catalogue::Catalogue;
use horahora_protocol::{Cid, community::Feature};
use horahora_storage::{
    db::StoreError,
    tables::{PostRow, Tally, VideoRow},
};

use crate::{
    comments::Community,
    services::visibility::{Viewer, VisibilityRules},
};

/// Maximum number of comments shown. Older ones are left out.
pub const MAX_COMMENTS: usize = 2_000;
/// Number of comments that are read to find those that the viewer may see.
const LOOKED_AT: usize = 10_000;
/// Maximum number of danmaku comments sent to a player.
const DRAWN: usize = 20_000;

/// Reads the posts of users that a viewer may see and that their groups allow.
#[derive(Debug, Clone)]
pub struct VisibleComments {
    pub catalogue: Catalogue,
    pub community: Community,
    pub visibility: VisibilityRules,
}

impl VisibleComments {
    pub fn comments(&self, viewer: Viewer, video: &VideoRow) -> Result<Vec<PostRow>, StoreError> {
        // Filter first, so that hidden comments do not take the place of visible ones.
        let mut rows = self.community.comments(&video.id, LOOKED_AT)?;
        rows.retain(|row| self.may_see(viewer, row));
        rows.truncate(MAX_COMMENTS);
        Ok(rows)
    }

    /// The number of comments that the viewer can see. `all` also has those of other groups and those that stay on this node,
    /// so it is used only if `rows` is cut off.
    pub fn count(
        &self,
        viewer: Viewer,
        video: &VideoRow,
        all: u64,
        rows: &[PostRow],
    ) -> Result<u64, StoreError> {
        let groups = self.catalogue.groups_of_video(video)?;
        if rows.len() >= MAX_COMMENTS && groups.iter().all(|group| self.visibility.shows_group(viewer, group))
        {
            return Ok(all);
        }
        Ok(rows.iter().filter(|row| self.shows_post(viewer, row)).count() as u64)
    }

    /// The danmaku comments that the viewer may see.
    pub fn danmaku(&self, viewer: Viewer, video: &VideoRow) -> Result<Vec<PostRow>, StoreError> {
        let mut rows = self.community.danmaku(&video.id, 2 * DRAWN)?;
        rows.retain(|row| self.shows_post(viewer, row));
        rows.truncate(DRAWN);
        Ok(rows)
    }

    /// One comment or danmaku comment, also if it is deleted or hidden.
    pub fn post(&self, viewer: Viewer, video: &VideoRow, id: &Cid) -> Result<Option<PostRow>, StoreError> {
        Ok(self.community.post_on(&video.id, id)?.filter(|row| self.may_see(viewer, row)))
    }

    /// Votes, views and numbers of comments, without those that are switched off.
    pub fn tally(&self, video: &VideoRow) -> Result<Tally, StoreError> {
        let mut tally = self.community.tally(&video.id)?;
        for feature in self.disabled_features(video)? {
            match feature {
                Feature::Comments => tally.comments = 0,
                Feature::Danmaku => tally.danmaku = 0,
                Feature::Votes => (tally.up, tally.down) = (0, 0),
                Feature::Views => tally.views.clear(),
            }
        }
        Ok(tally)
    }

    /// The functions that are switched off for a video.
    pub fn disabled_features(&self, video: &VideoRow) -> Result<Vec<Feature>, StoreError> {
        let mut off = Vec::new();
        for feature in Feature::ALL {
            if !self.community.lets(video, feature)? {
                off.push(feature);
            }
        }
        Ok(off)
    }

    fn shows_post(&self, viewer: Viewer, row: &PostRow) -> bool {
        row.gone.is_none() && self.catalogue.measures().of_post(row).is_none() && self.may_see(viewer, row)
    }

    /// Whether the viewer sees a group with this entry, and the group has not switched off entries of this type.
    fn may_see(&self, viewer: Viewer, row: &PostRow) -> bool {
        let lets =
            |group| row.what.talk().is_none_or(|feature| self.catalogue.groups().lets_talk(group, feature));
        row.groups.iter().any(|group| self.visibility.shows_group(viewer, group) && lets(group))
    }
}
