//! Changes who has the videos that this node has already archived: adds them to a group, or withdraws them from the public.
//! Nothing is downloaded or copied for this.

use std::collections::BTreeMap;

use horahora_ledger::{
    apply::requests::{is_local, options_of},
    catalogue::{Catalogue, Transaction},
    events::{Event, Events},
    feeds::{Feeds, FeedsError},
};
use horahora_protocol::{Cid, VideoId, group::GroupId, request::RequestStatus};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{REQUESTS, RequestRow, State, VIDEOS, VideoRow},
};
use horahora_system::{secrets::has_secret, tasks::Tasks};
use tokio::task::spawn_blocking;

use super::{
    jobs::Jobs,
    requests::{RequestError, Requests},
};

/// Videos per database read.
const PAGE: usize = 1_000;

/// Whether the admin knows what strangers can see. Earlier versions published everything without asking.
const REVIEWED: Table<bool> = Table::named("meta");
const REVIEWED_KEY: &[u8] = b"sharing_reviewed";

/// The result of adding this node's videos to a group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Added {
    /// Number of videos that are new in the group.
    pub videos: usize,
    /// Number of follows and open requests that move to the group.
    pub requests: usize,
    /// Number of personal videos that stay on this node, because the group is public.
    pub left_out: usize,
}

/// The content of this node's own public group.
#[derive(Debug, Clone, Default)]
pub struct PublicContent {
    /// All videos, including those that are not archived yet.
    pub videos: Vec<VideoId>,
    /// Number of archived ones.
    pub archived: usize,
    /// The personal videos among them: uploads, files without a public original, and videos behind a secret link.
    pub personal: Vec<VideoId>,
    /// The requests, with their links.
    pub requests: Vec<(Cid, String)>,
}

/// The parts of the node that sharing needs. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Sharing {
    /// Database.
    pub store: Store,
    /// Entries of this node.
    pub feeds: Feeds,
    /// Videos and captures.
    pub catalogue: Catalogue,
    /// Publishes captures.
    pub jobs: Jobs,
    /// Archive requests.
    pub requests: Requests,
    pub events: Events,
    /// Background tasks.
    pub tasks: Tasks,
}

impl Sharing {
    /// Starts to add this node's own videos, follows and open requests to a group. If the group is private, they leave the node's
    /// public group, unless `keep_public` is set. If the node stops before the end, call this again to continue.
    ///
    /// # Errors
    /// If this node may not write in the group, or the disk fails.
    pub async fn add_all(&self, group: GroupId, keep_public: bool) -> Result<Added, FeedsError> {
        let own = [self.feeds.home(), self.catalogue.groups().local()];
        if !self.feeds.writable().await.contains(&group) {
            return Err(FeedsError::NotAMember);
        }
        if own.contains(&group) {
            return Ok(Added::default());
        }
        let is_public = self.catalogue.groups().is_public(&group);
        let (mut added, videos, requests) =
            self.blocking(move |sharing| sharing.find_for(&group, is_public)).await?;
        added.requests = requests.len();
        if !is_public && !keep_public {
            self.withdraw_all(false).await?;
        }
        let sharing = self.clone();
        self.tasks.spawn("bring", async move {
            let moved = async {
                for page in videos.chunks(PAGE) {
                    sharing.add(page, group).await?;
                }
                // The members get the captures first, so that they do not download these videos again.
                for request in requests {
                    sharing.move_request(request, group).await?;
                }
                Ok::<_, RequestError>(())
            };
            match moved.await {
                Ok(()) => tracing::info!(%group, videos = added.videos, "all videos of this node added to the group"),
                Err(error) => tracing::error!(%group, "could not add all videos to the group: {error}"),
            }
        });
        Ok(added)
    }

    /// Adds videos that this node archived to a group, even if they were withdrawn from it.
    ///
    /// # Errors
    /// If this node may not write in the group, or the disk fails.
    pub async fn add(&self, videos: &[VideoId], group: GroupId) -> Result<(), RequestError> {
        if !self.feeds.writable().await.contains(&group) {
            return Err(FeedsError::NotAMember.into());
        }
        {
            let mut tx = Transaction::begin(&self.store);
            for id in videos {
                let Some(mut video) = self.catalogue.video(id)? else { continue };
                self.jobs.audience().allow(id, &group, &mut tx);
                video.groups.retain(|known| *known != group);
                video.groups.push(group);
                if video.manifest.is_none() {
                    self.jobs.audience().extend_plans(id, group, &mut tx)?;
                }
                tx.put_video(&video);
            }
            tx.commit()?;
        }
        self.jobs.publish_in_new_groups(videos, Some(group)).await?;
        self.store.durable().await?;
        self.events.emit(Event::Videos);
        Ok(())
    }

    /// Whether this node has public videos from an earlier version, which its admin has not looked at.
    pub fn needs_review(&self) -> Result<bool, StoreError> {
        let has_public = self.catalogue.holdings.totals_in(&self.feeds.home()).whole > 0;
        Ok(has_public && self.store.get(&REVIEWED, REVIEWED_KEY)?.is_none())
    }

    /// Records that the admin knows what strangers can see.
    pub fn mark_reviewed(&self) -> Result<(), StoreError> {
        self.store.put(&REVIEWED, REVIEWED_KEY, &true)
    }

    /// The public groups in which this node has published a video.
    pub fn public_groups_of(&self, video: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        let mut groups = self.own_groups_of(video)?;
        groups.retain(|group| self.catalogue.groups().is_public(group));
        Ok(groups)
    }

    /// Withdraws this node's captures of videos from all public groups.
    pub async fn withdraw(&self, videos: &[VideoRow]) -> Result<(), FeedsError> {
        let mut by_group = BTreeMap::<GroupId, Vec<VideoId>>::new();
        for video in videos {
            for group in self.public_groups_of(video)? {
                by_group.entry(group).or_default().push(video.id.clone());
            }
        }
        for (group, ids) in by_group {
            self.jobs.audience().withdraw(&group, &ids, &[]).await?;
        }
        for video in videos {
            self.events.emit(Event::Video(video.id.clone()));
        }
        Ok(())
    }

    /// Withdraws everything from the node's own public group, or only what is personal. Returns the number of archived videos.
    pub async fn withdraw_all(&self, only_personal: bool) -> Result<usize, FeedsError> {
        let PublicContent { videos, archived, personal, requests } = self.public_content().await?;
        let (count, videos) = if only_personal { (personal.len(), personal) } else { (archived, videos) };
        let requests = requests.into_iter().filter(|(_, url)| !only_personal || has_secret(url));
        let requests: Vec<_> = requests.map(|(id, _)| id).collect();
        if !videos.is_empty() || !requests.is_empty() {
            self.jobs.audience().withdraw(&self.feeds.home(), &videos, &requests).await?;
            self.events.emit(Event::Videos);
        }
        Ok(count)
    }

    /// Everything that strangers can see in the node's own public group.
    pub async fn public_content(&self) -> Result<PublicContent, StoreError> {
        self.blocking(|sharing| {
            let (home, mut content) = (sharing.feeds.home(), PublicContent::default());
            sharing.each_video(|video| {
                if sharing.own_groups_of(&video)?.contains(&home) {
                    let is_archived = video.manifest.is_some();
                    content.archived += usize::from(is_archived);
                    if is_archived && sharing.jobs.audience().is_personal(&video)? {
                        content.personal.push(video.id.clone());
                    }
                    content.videos.push(video.id);
                }
                Ok(())
            })?;
            content.requests =
                sharing.own_requests(&[home])?.into_iter().map(|row| (row.id, row.url)).collect();
            Ok(content)
        })
        .await
    }

    /// The videos and requests that [`Sharing::add_all`] moves.
    fn find_for(
        &self,
        group: &GroupId,
        is_public: bool,
    ) -> Result<(Added, Vec<VideoId>, Vec<RequestRow>), StoreError> {
        let (home, local) = (self.feeds.home(), self.catalogue.groups().local());
        let (mut added, mut videos) = (Added::default(), Vec::new());
        self.each_video(|video| {
            let groups = self.own_groups_of(&video)?;
            let is_own = groups.contains(&home) || groups.contains(&local);
            if !is_own || groups.contains(group) || !self.is_offered(&video)? {
                return Ok(());
            }
            if is_public && !groups.contains(&home) && self.jobs.audience().is_personal(&video)? {
                added.left_out += usize::from(video.manifest.is_some());
                return Ok(());
            }
            let is_new = video.manifest.is_some()
                && !self.catalogue.captures.has_in(&video, group, &Batch::default())?;
            added.videos += usize::from(is_new);
            // An unfinished download with a secret link gets its group from its request.
            if video.manifest.is_some() || self.jobs.audience().secret_links(&video)?.is_empty() {
                videos.push((video.added, video.id));
            }
            Ok(())
        })?;
        // The members see the videos in the order in which they arrive.
        videos.sort();
        let mut requests = Vec::new();
        for row in self.own_requests(&[home, local])? {
            let is_private = is_public && has_secret(&row.url);
            if row.stand != RequestStatus::Removed
                && !is_local(&row.url)
                && !is_private
                && self.is_open(&row)?
            {
                requests.push(row);
            }
        }
        Ok((added, videos.into_iter().map(|(_, id)| id).collect(), requests))
    }

    /// Whether a video is complete on this node or still to come. Videos that were deleted or taken down are not offered.
    fn is_offered(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let mut is_here = video.manifest.is_none() && !video.state.ended();
        for (_, row) in self.catalogue.captures.own(video)? {
            is_here |= row
                .revisions
                .last()
                .map(|last| self.catalogue.holdings.get(last))
                .transpose()?
                .is_some_and(|stored| stored.is_whole());
        }
        Ok(is_here && !self.catalogue.measures().is_taken_down(&video.id)?)
    }

    /// Whether a request can still lead to downloads.
    fn is_open(&self, row: &RequestRow) -> Result<bool, StoreError> {
        let Some(view) = self.requests.get(&row.id)? else { return Ok(false) };
        let is_over = matches!(view.state, State::Gone | State::Refused)
            || (view.state == State::Done && view.counts.failed == 0);
        Ok(!is_over || (row.is_list() && options_of(row).follow))
    }

    async fn move_request(&self, old: RequestRow, group: GroupId) -> Result<(), RequestError> {
        let options = options_of(&old);
        let new = match self
            .requests
            .submit(&old.url, Some(group), |_| Ok::<_, RequestError>(options.clone()))
            .await
        {
            Err(RequestError::Source(error)) => {
                tracing::warn!(request = %old.id, "could not move a request to the group: {error}");
                return Ok(());
            }
            submitted => submitted?,
        };
        if old.stand == RequestStatus::Paused {
            self.requests.change(&new, Some(RequestStatus::Paused), None).await?;
        }
        // A request with a secret link stays on this node. Only its videos go to the group.
        if new != old.id {
            self.requests.change(&old.id, Some(RequestStatus::Removed), None).await?;
        }
        Ok(())
    }

    /// The groups of this node's captures of a video. Before there is a capture, the groups that want it.
    fn own_groups_of(&self, video: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        let mut groups = if video.manifest.is_none() { video.groups.clone() } else { Vec::new() };
        for (_, row) in self.catalogue.captures.own(video)? {
            groups.extend(row.groups.is_empty().then(|| self.feeds.home()));
            groups.extend(row.groups);
        }
        groups.sort_unstable();
        groups.dedup();
        Ok(groups)
    }

    fn own_requests(&self, groups: &[GroupId]) -> Result<Vec<RequestRow>, StoreError> {
        let rows = self.store.scan(&REQUESTS, b"", None, usize::MAX)?.into_iter().rev().map(|(_, row)| row);
        let is_own = |row: &RequestRow| {
            row.by.is_none_or(|by| by == self.feeds.me())
                && groups.contains(&row.group.unwrap_or_else(|| self.feeds.home()))
        };
        Ok(rows.filter(is_own).collect())
    }

    fn each_video(
        &self,
        mut visit: impl FnMut(VideoRow) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        for page in self.store.pages(&VIDEOS, b"", PAGE) {
            page?.into_iter().try_for_each(|(_, video)| visit(video))?;
        }
        Ok(())
    }

    async fn blocking<T: Send + 'static>(&self, work: impl FnOnce(&Self) -> T + Send + 'static) -> T {
        let sharing = self.clone();
        spawn_blocking(move || work(&sharing))
            .await
            .unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
    }
}
