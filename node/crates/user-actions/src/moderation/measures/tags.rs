//! Changes the tags of videos, on this node and in their groups.

use std::collections::BTreeMap;

use horahora_ledger::{catalogue::tags, curation};
use horahora_protocol::{
    VideoId,
    entry::Body,
    group::GroupId,
    limits,
    moderation::{Tags, Target},
    step_limit::StepLimit,
};
use horahora_storage::{db::StoreError, tables::VideoRow};
use horahora_system::{boxed, clock};

use super::{MeasureError, Measures};

/// Videos per entry.
const ENTRY_VIDEOS: StepLimit = StepLimit::new("retagged videos", limits::SUBJECTS, 1..=4);

impl Measures {
    /// Adds and removes tags of videos. The change is sent to their groups. A group whose admins govern gets it only from
    /// an admin of a node that may curate.
    ///
    /// # Errors
    /// If there are no tags, or too many or too long ones, or the change could not be published.
    #[boxed]
    pub async fn retag(
        &self,
        videos: Vec<VideoId>,
        add: Vec<String>,
        remove: Vec<String>,
        is_admin: bool,
    ) -> Result<(), MeasureError> {
        let tags = Tags { v: 1, videos: Vec::new(), add, remove };
        if tags.add.is_empty() && tags.remove.is_empty() {
            return Err(MeasureError::Reason("Enter a tag to add or remove."));
        }
        if !tags.is_bounded() {
            return Err(MeasureError::Reason(
                "You can change at most 32 tags at once, each with at most 512 bytes.",
            ));
        }
        let mut places = BTreeMap::<Vec<GroupId>, Vec<VideoId>>::new();
        let closed = self.closed_groups(is_admin)?;
        for id in videos {
            let mut groups = self.groups_of(&Target::Video(id.clone())).await?;
            groups.retain(|group| !closed.contains(group));
            places.entry(groups).or_default().push(id);
        }
        for (groups, videos) in places {
            for videos in videos.chunks(ENTRY_VIDEOS.get()) {
                let (tags, mut written) = (Tags { videos: videos.to_vec(), ..tags.clone() }, Ok(()));
                let (at, me) = (clock::now(), self.feeds.me());
                let publish = self.feeds.publish(&groups, Body::Tags(tags.clone()), |entry, batch| {
                    let at = entry.map_or(at, |entry| entry.at);
                    written = tags::apply(&self.catalogue, (at, me), None, &tags, batch);
                });
                publish.await?;
                written?;
            }
        }
        Ok(())
    }

    /// Whether a change of a video's tags would stay on this node, because the user may curate none of its groups.
    pub fn retags_only_here(&self, video: &VideoRow, is_admin: bool) -> Result<bool, StoreError> {
        let closed = self.closed_groups(is_admin)?;
        let mut groups = self.catalogue.groups_of_video(video)?;
        groups.retain(|group| *group != self.catalogue.groups().local());
        Ok(!groups.is_empty() && groups.iter().all(|group| closed.contains(group)))
    }

    fn closed_groups(&self, is_admin: bool) -> Result<Vec<GroupId>, StoreError> {
        let mut closed = Vec::new();
        for view in self.catalogue.groups().all() {
            if view.group.is_governed() && !(is_admin && curation::may_curate(&self.catalogue, &view)?) {
                closed.push(view.id);
            }
        }
        Ok(closed)
    }
}
