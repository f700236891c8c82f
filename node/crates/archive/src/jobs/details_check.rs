//! Judges a video again when its details have arrived, before its media are downloaded. Many lists lack tags, creators or lengths.

use std::sync::Arc;

use horahora_ledger::{
    apply::{admission::demand, requests},
    catalogue::{Transaction, introduce},
};
use horahora_protocol::{
    VideoId,
    moderation::{Action, Target},
    request::RequestStatus,
};
use horahora_sources::Item;
use horahora_storage::{
    db::StoreError,
    tables::{Code, Failure, JobKey, JobRow, VideoRow},
};

use super::{
    Deps,
    listed::{ListedVideos, ListingParts},
    publish::deciding_tags,
    rows::video_row,
};

const LEFT_TO_OTHERS: &str =
    "Another member has to download this video, because a block covers this node's copy.";

/// Stops the downloads that a verdict or a filter excludes, and those that the group could not use.
#[derive(Debug)]
pub(super) struct DetailsCheck {
    deps: Arc<Deps>,
    listed: Arc<ListedVideos>,
}

impl DetailsCheck {
    pub(super) fn new(deps: &Arc<Deps>, listed: &Arc<ListedVideos>) -> Self {
        Self { deps: deps.clone(), listed: listed.clone() }
    }

    /// Stores the details of a job's video. Fails if they show that the video is excluded.
    pub(super) fn judge(&self, job: &JobRow, details: &Item) -> Result<(), Failure> {
        let JobKey::Capture { video: id } = &job.key else { return Ok(()) };
        let (store, item) = (&self.deps.store, self.as_listed(id, job, details)?);
        let mut tx = Transaction::begin(store);
        let mut video = video_row(store, id)?;
        introduce(store, &mut video, item.title.as_deref(), item.about().as_ref(), &mut tx)?;
        tx.put_video(&video);
        let (_, hold) = demand(store, self.deps.catalogue.approvals(), &tx, None, &video)?;
        match hold.filter(|hold| hold.code.is_exclusion()) {
            Some(hold) => tx.commit().map_err(Failure::from).and(Err(Failure::new(hold.code, hold.reason))),
            None if self.is_left_to_others(&video)? => Err(Failure::new(Code::Deleted, LEFT_TO_OTHERS)),
            // The download has yet to decide who may see these details.
            None if item.is_restricted => Ok(()),
            None => Ok(tx.commit()?),
        }
    }

    /// Whether a download on this node would count as done although its groups cannot use it, and other members can do it.
    fn is_left_to_others(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let (catalogue, me) = (&self.deps.catalogue, self.deps.me());
        let measures = catalogue.measures();
        if measures.is_empty() {
            return Ok(false);
        }
        let mut views: Vec<_> = video.groups.iter().filter_map(|id| catalogue.groups().get(id)).collect();
        views.retain(|view| view.group.counts(&me));
        let have_others = views
            .iter()
            .all(|view| view.group.members.keys().any(|node| *node != me && view.group.counts(node)));
        if views.is_empty() || !have_others {
            return Ok(false);
        }
        // The takedown of an admin binds the other members too.
        if measures.of_video(video)?.is_some_and(|one| one.action == Action::TakeDown && one.group.is_none())
        {
            return Ok(true);
        }
        let against_me = measures.admins().against(&Target::Node(me));
        let is_node_blocked = views.iter().all(|view| {
            view.group.is_governed()
                && against_me.get(&view.id).is_some_and(|one| one.measure.action > Action::Lift)
        });
        // The download of another member would show a video that only the blocked node has requested.
        Ok(is_node_blocked && self.is_requested_by_others(video)?)
    }

    fn is_requested_by_others(&self, video: &VideoRow) -> Result<bool, StoreError> {
        for request in &video.requests {
            let by = requests::find(&self.deps.store, request)?.and_then(|(_, row)| row.by);
            if by.is_some_and(|node| node != self.deps.me()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Publishes the details that have stopped a download, so that the other members exclude the video without a request to its
    /// site. For a video that is not public, each member finds that out itself.
    pub(super) async fn announce(&self, job: &JobRow, details: &Item) -> Result<(), Failure> {
        let Some(id) = job.video.as_ref().filter(|_| !details.is_restricted) else { return Ok(()) };
        let item = self.as_listed(id, job, details)?;
        for request in video_row(&self.deps.store, id)?.requests {
            let Some((_, row)) = requests::find(&self.deps.store, &request)? else { continue };
            let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
            if row.stand == RequestStatus::Removed
                || requests::is_local(&row.url)
                || !self.deps.catalogue.groups().counts(&group, &self.deps.me())
                || self.deps.audience.withdrawn(&group).has_video(id)?
            {
                continue;
            }
            let mut parts = ListingParts::new(row.id, row.listings - 1);
            parts.add(&item);
            self.listed.publish_listing(&group, parts.part).await?;
        }
        Ok(())
    }

    /// The details under the ID and the link that the archive has for the video.
    fn as_listed(&self, id: &VideoId, job: &JobRow, details: &Item) -> Result<Item, Failure> {
        let mut item = Item { id: id.clone(), url: job.url.clone(), ..details.clone() };
        // An RSS feed knows more about its files than their URLs show.
        if id.site() == "generic" {
            (item.title, item.published) = (None, None);
        }
        deciding_tags::move_forward(&self.deps, id, &mut item.tags)?;
        Ok(item)
    }
}
