//! Changes who has the videos that this node has already archived: adds them to a group, withdraws them, or takes them back.
//! Nothing is downloaded or copied for this.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use horahora_ledger::{
    apply::requests::is_local,
    audiences::Action,
    catalogue::{Catalogue, PublicPause, Transaction},
    events::{Event, Events},
    feeds::{Feeds, FeedsError},
    in_progress::CapturesInProgress,
    keeping,
};
use horahora_protocol::{
    Cid, NodeId, VideoId, group::GroupId, request::RequestStatus, step_limit::StepLimit,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{REQUESTS, RequestRow, VIDEOS, VideoRow},
};
use horahora_system::{
    boxed,
    secrets::has_secret,
    tasks::{Tasks, spawn_blocking},
};
use tokio::sync::{OnceCell, oneshot};

use super::{
    audience::{
        Consent, earlier, released_requests,
        rules::{
            Narrowing, {self},
        },
    },
    jobs::Jobs,
    requests::{RequestError, Requests},
};
use crate::{audience::Audience, jobs::Deps, safety::Safety, wanted::WantedList};

mod downloads_of_others;
mod group_work;
mod guest_checks;
mod moves;
mod plan;
mod questions;
mod recalls;
mod versions;

pub use downloads_of_others::DownloadOfOthers;
pub use group_work::Retraction;
pub use plan::{Added, PageReplies, Replies};
pub use questions::AudienceQuestions;
pub use recalls::TakeBackError;
pub use versions::{OwnVersion, OwnVersions, VersionError, VersionState, WaitingVersion};

/// Time after which background work that failed is tried again.
const RETRY_INTERVAL: Duration = Duration::from_secs(300);
/// Videos per database read.
const PAGE: StepLimit = StepLimit::new("shared videos", 1_000, 1..=4);

/// Whether the admin knows what strangers can see. Earlier versions published everything without asking.
const REVIEWED: Table<bool> = Table::named("meta");
const REVIEWED_KEY: &[u8] = b"sharing_reviewed";

/// The content of this node's own public group.
#[derive(Debug, Clone, Default)]
pub struct PublicContent {
    /// All videos, including those that are not archived yet.
    pub videos: Vec<VideoId>,
    /// Number of archived ones.
    pub archived: usize,
    /// The personal videos among them.
    pub personal: Vec<VideoId>,
    /// The requests, with their links.
    pub requests: Vec<(Cid, String)>,
    /// The content that this node has published in its other groups.
    pub groups: BTreeMap<GroupId, GroupContent>,
}

/// Numbers of this node's archived videos in a group, of the personal ones among them, and of its requests there.
#[derive(Debug, Clone, Copy, Default)]
pub struct GroupContent {
    pub videos: u64,
    pub personal: u64,
    pub requests: u64,
}

/// The result of a withdrawal of many videos.
#[derive(Debug, Clone, Copy)]
pub struct Withdrawn {
    /// Number of the withdrawn videos that are archived.
    pub videos: usize,
    /// Number of videos that stay public, because this node has to fetch them back first.
    pub postponed: usize,
}

/// The parts of the node that sharing needs. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Sharing {
    store: Store,
    feeds: Feeds,
    catalogue: Catalogue,
    jobs: Jobs,
    audience: Audience,
    safety: Safety,
    wanted: WantedList,
    requests: Requests,
    events: Events,
    in_progress: CapturesInProgress,
    tasks: Tasks,
    /// Set when every archived video has its record.
    recorded: Arc<OnceCell<()>>,
}

impl Sharing {
    /// Creates the handle, and continues unfinished moves and deletions.
    pub fn start(deps: &Deps, jobs: &Jobs, requests: &Requests) -> Result<Self, StoreError> {
        let Deps { feeds, catalogue, audience, tasks, .. } = deps;
        earlier::record_requests(audience)?;
        earlier::record_imports(audience)?;
        earlier::record_hidden_files(audience)?;
        let sharing = Self {
            store: catalogue.store.clone(),
            feeds: feeds.clone(),
            catalogue: catalogue.clone(),
            jobs: jobs.clone(),
            audience: audience.clone(),
            safety: deps.safety.clone(),
            wanted: WantedList::new(deps, jobs),
            requests: requests.clone(),
            events: catalogue.events.clone(),
            in_progress: deps.in_progress.clone(),
            tasks: tasks.clone(),
            recorded: Arc::default(),
        };
        tasks.keep("moves", moves::follow(sharing.clone()));
        tasks.keep(
            "guest checks",
            guest_checks::follow(sharing.clone(), deps.quiet_hours.clone(), deps.dir.clone()),
        );
        tasks.keep("recalls", recalls::follow(sharing.clone()));
        tasks.spawn("repeated take-backs", recalls::repeat(sharing.clone()));
        tasks.spawn("released requests", released_requests::review(audience.clone(), deps.fetch.clone()));
        Ok(sharing)
    }

    /// Starts to add this node's own videos, follows and open requests to a group. If the group is private, they leave the node's
    /// public group, unless `keep_public` is set. The remaining work is on the disk when this returns.
    ///
    /// # Errors
    /// If this node may not write in the group, or the disk fails.
    #[boxed]
    pub async fn add_all(
        &self,
        group: GroupId,
        keep_public: bool,
        replies: Replies,
    ) -> Result<Added, FeedsError> {
        if !self.feeds.writable().await.contains(&group) {
            return Err(FeedsError::NotAMember);
        }
        if [self.feeds.home(), self.catalogue.groups().local()].contains(&group) {
            return Ok(Added::default());
        }
        self.record_earlier().await?;
        let added = self.blocking(move |sharing| plan::queue_all(sharing, group, replies)).await?;
        if !self.catalogue.groups().is_public(&group) && !keep_public {
            self.stop_publishing_local_requests(false).await?;
            let PublicContent { videos, requests, .. } = self.home_content(Some(Retraction::Move)).await?;
            self.withdraw_from_home(&videos, &requests).await?;
        }
        self.store.durable().await?;
        self.audience.queued.notify_one();
        self.jobs.library().wake();
        Ok(added)
    }

    /// Adds those videos to a group for which the consent is enough, even if they were withdrawn from it.
    ///
    /// # Errors
    /// If this node may not write in the group, or the disk fails.
    #[boxed]
    pub async fn add(
        &self,
        videos: &[VideoRow],
        group: GroupId,
        consent: Consent,
    ) -> Result<(), RequestError> {
        if !self.feeds.writable().await.contains(&group) {
            return Err(FeedsError::NotAMember.into());
        }
        self.record_earlier().await?;
        let mut allowed = Vec::new();
        {
            let mut tx = Transaction::begin(&self.store);
            for video in videos {
                allowed.extend(self.enter(&video.id, group, consent, &mut tx)?.then(|| video.id.clone()));
            }
            tx.commit()?;
        }
        self.jobs.publish_in_new_groups(&allowed, Some(group)).await?;
        self.store.durable().await?;
        self.audience.queued.notify_one();
        self.jobs.library().wake();
        self.events.emit(Event::Videos);
        Ok(())
    }

    /// Waits until every archived video has its record. That takes a while only after an upgrade or a rebuild.
    #[boxed]
    pub async fn record_earlier(&self) -> Result<(), StoreError> {
        let record = || Box::pin(earlier::record_videos(&self.audience, self.requests.ingest()));
        self.recorded.get_or_try_init(record).await.copied()
    }

    /// Whether this node has public videos from an earlier version, which its admin has not looked at.
    pub fn needs_review(&self) -> Result<bool, StoreError> {
        Ok(self.has_own_public_videos() && self.store.get(&REVIEWED, REVIEWED_KEY)?.is_none())
    }

    /// Whether this node stores videos of its own public group.
    #[must_use]
    pub fn has_own_public_videos(&self) -> bool {
        self.catalogue.holdings.totals_in(&self.feeds.home()).whole > 0
    }

    /// Records that the admin knows what strangers can see.
    pub fn mark_reviewed(&self) -> Result<(), StoreError> {
        self.store.put(&REVIEWED, REVIEWED_KEY, &true)
    }

    /// The public groups in which this node has published a video.
    pub fn public_groups_of(&self, video: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        let mut groups = self.audience.records().own_groups(video)?;
        groups.retain(|group| self.catalogue.groups().is_public(group));
        Ok(groups)
    }

    /// The groups that keep a video despite this action, because they requested it.
    pub fn keeping_groups(
        &self,
        video: &VideoRow,
        retraction: Retraction,
    ) -> Result<Vec<GroupId>, StoreError> {
        group_work::keeping_groups(self, video, retraction)
    }

    /// Whether this node stores a complete capture of its own.
    pub fn is_complete(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let mut is_complete = false;
        for last in self.catalogue.captures.own(video)?.iter().filter_map(|(_, row)| row.revisions.last()) {
            is_complete |= self.catalogue.holdings.get(last)?.is_whole();
        }
        Ok(is_complete)
    }

    /// Whether a file of a video waits for its import, or is being imported.
    pub fn awaits_import(&self, video: &VideoRow) -> Result<bool, StoreError> {
        self.jobs.awaits_import(&video.id)
    }

    /// The groups whose members [`Sharing::take_back`] would ask to delete a video.
    pub fn groups_to_take_back(&self, video: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        self.groups_to(Narrowing::Recall, video)
    }

    /// Marks a video private, withdraws it, and takes a personal one back from the groups with other members. Returns whether there were
    /// any. Verifying a large video takes minutes, so it continues if the caller gives up.
    ///
    /// # Errors
    /// If this node has no intact copy, or the disk fails.
    #[boxed]
    pub async fn make_private(&self, video: &VideoRow) -> Result<bool, TakeBackError> {
        let (sender, done) = oneshot::channel();
        let sharing = self.clone();
        let video = video.clone();
        self.tasks.spawn("take back", async move {
            let work = async {
                sharing.record_earlier().await?;
                sharing.mark_private(std::slice::from_ref(&video)).await?;
                sharing.take_back(&video).await
            };
            _ = sender.send(work.await);
        });
        done.await.map_err(|error| StoreError::Io(std::io::Error::other(error)))?
    }

    /// The nodes that still report a copy of this node's video in a group which it has left.
    pub fn remaining_holders(&self, video: &VideoRow) -> Result<Vec<NodeId>, StoreError> {
        let mut nodes = Vec::new();
        for (capture, row) in
            self.catalogue.captures.authored(video)?.iter().filter(|(_, row)| !row.groups.is_empty())
        {
            let counts =
                |group: &GroupId, node: &NodeId| *node != self.feeds.me() && !row.groups.contains(group);
            nodes.extend(self.catalogue.copies().holders(capture, counts));
        }
        nodes.sort_unstable();
        nodes.dedup();
        Ok(nodes)
    }

    /// Takes a personal video back from the groups with other members. Returns whether there were any. Not cancel-safe.
    ///
    /// # Errors
    /// If this node has no intact copy, or the disk fails.
    #[boxed]
    pub async fn take_back(&self, video: &VideoRow) -> Result<bool, TakeBackError> {
        self.record_earlier().await?;
        let groups = {
            let _paused = self.audience.pause_publishing().await;
            self.groups_to(Narrowing::Recall, video)?
        };
        if !groups.is_empty() {
            Box::pin(recalls::take_back(self, video, &groups)).await?;
            self.events.emit(Event::Video(video.id.clone()));
        }
        Ok(!groups.is_empty())
    }

    /// Checks that a withdrawal leaves this node with a copy, because members do not pass on a withdrawn video.
    ///
    /// # Errors
    /// If only other members have the video, for example after a move beyond the budget. This node then fetches it.
    #[boxed]
    pub async fn check_copy_for_withdrawal(&self, video: &VideoRow) -> Result<(), TakeBackError> {
        if self.groups_to(Narrowing::Withdraw, video)?.is_empty() {
            return Ok(());
        }
        self.check_copy(video).await
    }

    /// Checks that this node has the data of its capture, which a further group can get from no other node.
    ///
    /// # Errors
    /// If only other nodes have the video. This node then fetches it.
    #[boxed]
    pub async fn check_copy(&self, video: &VideoRow) -> Result<(), TakeBackError> {
        if !self.is_only_elsewhere(video)? {
            return Ok(());
        }
        self.jobs.pins().pin(video).await?;
        Err(TakeBackError::Incomplete)
    }

    /// Whether this node lacks its own capture of a video, and can fetch it.
    fn is_only_elsewhere(&self, video: &VideoRow) -> Result<bool, StoreError> {
        Ok(!self.is_complete(video)?
            && !self.catalogue.captures.own(video)?.is_empty()
            && !keeping::is_deleted(&self.store, &video.id)?
            && !self.catalogue.holders(video)?.is_empty()
            && !self.catalogue.measures().is_taken_down(&video.id)?)
    }

    /// Marks videos private, and withdraws them from the groups that need no [`Sharing::take_back`].
    #[boxed]
    pub async fn mark_private(&self, videos: &[VideoRow]) -> Result<(), FeedsError> {
        {
            // A capture that waits for its entry would otherwise enter its group afterwards.
            let _paused = self.audience.pause_publishing().await;
            let mut tx = Transaction::begin(&self.store);
            videos.iter().try_for_each(|video| self.audience.records().mark_private(&video.id, &mut tx))?;
            tx.commit()?;
        }
        self.store.durable().await?;
        self.store.decisions().hurry();
        self.jobs.library().wake();
        self.withdraw_from(videos, |sharing, video| sharing.groups_to(Narrowing::Withdraw, video)).await
    }

    /// Withdraws this node's captures of videos from the public groups that do not keep them.
    #[boxed]
    pub async fn withdraw(&self, videos: &[VideoRow]) -> Result<(), FeedsError> {
        self.withdraw_from(videos, |sharing, video| {
            let keeping = sharing.keeping_groups(video, Retraction::Move)?;
            Ok(sharing
                .public_groups_of(video)?
                .into_iter()
                .filter(|group| !keeping.contains(group))
                .collect())
        })
        .await
    }

    /// Withdraws everything from the node's own public group, or only what is personal.
    #[boxed]
    pub async fn withdraw_all(&self, only_personal: bool) -> Result<Withdrawn, FeedsError> {
        self.record_earlier().await?;
        self.stop_publishing_local_requests(only_personal).await?;
        let PublicContent { videos, archived, personal, mut requests, .. } =
            self.home_content(Some(Retraction::MakePrivate)).await?;
        let (count, videos) = if only_personal { (personal.len(), personal) } else { (archived, videos) };
        let (videos, elsewhere) = self.blocking(move |sharing| sharing.split_by_copy(videos)).await?;
        for video in &elsewhere {
            self.jobs.pins().pin(video).await?;
        }
        requests.retain(|(_, url)| !only_personal || has_secret(url));
        for page in videos.chunks(PAGE.get()) {
            let mut tx = Transaction::begin(&self.store);
            page.iter().try_for_each(|video| self.audience.records().mark_unpublished(video, &mut tx))?;
            tx.commit()?;
        }
        self.withdraw_from_home(&videos, &requests).await?;
        Ok(Withdrawn { videos: count.saturating_sub(elsewhere.len()), postponed: elsewhere.len() })
    }

    /// Keeps the later videos of the requests in the local group out of the node's own public group, because a withdrawal does
    /// not reach these requests.
    async fn stop_publishing_local_requests(&self, only_personal: bool) -> Result<(), StoreError> {
        self.blocking(move |sharing| {
            let mut batch = Batch::default();
            for request in sharing.own_requests(&[sharing.audience.local()])? {
                sharing.audience.forget_public_choice(&request, only_personal, &mut batch)?;
            }
            if !only_personal {
                crate::audience::guest_checks::forget_group(
                    &sharing.store,
                    &sharing.feeds.home(),
                    &mut batch,
                )?;
            }
            sharing.store.write(batch)
        })
        .await?;
        self.store.durable().await
    }

    /// Separates the videos that only other nodes have.
    fn split_by_copy(&self, videos: Vec<VideoId>) -> Result<(Vec<VideoId>, Vec<VideoRow>), StoreError> {
        let (mut here, mut elsewhere) = (Vec::new(), Vec::new());
        for id in videos {
            match self.catalogue.video(&id)? {
                Some(video) if self.is_only_elsewhere(&video)? => elsewhere.push(video),
                _ => here.push(id),
            }
        }
        Ok((here, elsewhere))
    }

    /// Everything that strangers can see in the node's own public group.
    #[boxed]
    pub async fn public_content(&self) -> Result<PublicContent, StoreError> {
        self.home_content(None).await
    }

    /// The same without the videos that the group keeps despite an action.
    async fn home_content(&self, retraction: Option<Retraction>) -> Result<PublicContent, StoreError> {
        self.blocking(move |sharing| {
            let home = sharing.feeds.home();
            let mut content = PublicContent::default();
            let records = sharing.audience.records();
            let own = [home, sharing.audience.local()];
            sharing.each_video(|video| {
                let is_kept = |retraction| {
                    sharing.keeping_groups(&video, retraction).map(|groups| groups.contains(&home))
                };
                let groups = records.own_groups(&video)?;
                for group in groups.iter().filter(|group| video.manifest.is_some() && !own.contains(group)) {
                    let counted = content.groups.entry(*group).or_default();
                    counted.videos += 1;
                    counted.personal += u64::from(records.facts(&video.id)?.is_personal);
                }
                if groups.contains(&home) && !retraction.map_or(Ok(false), is_kept)? {
                    let is_archived = video.manifest.is_some();
                    content.archived += usize::from(is_archived);
                    if is_archived && records.facts(&video.id)?.is_personal {
                        content.personal.push(video.id.clone());
                    }
                    content.videos.push(video.id);
                }
                Ok(())
            })?;
            content.requests =
                sharing.own_requests(&[home])?.into_iter().map(|row| (row.id, row.url)).collect();
            let requests = sharing.own_requests(&sharing.audience.link_default().joined()?)?;
            let published =
                requests.iter().filter(|row| row.stand != RequestStatus::Removed && !is_local(&row.url));
            published
                .filter_map(|row| row.group)
                .for_each(|group| content.groups.entry(group).or_default().requests += 1);
            Ok(content)
        })
        .await
    }

    /// Queues a video for a group, if the consent is enough.
    fn enter(
        &self,
        id: &VideoId,
        group: GroupId,
        consent: Consent,
        tx: &mut Transaction,
    ) -> Result<bool, StoreError> {
        let Some(mut video) = self.catalogue.video(id)? else { return Ok(false) };
        // A version that is withheld from the groups of its video may be another video.
        let is_withheld = consent != Consent::Named && self.versions().is_withheld(&video)?;
        if is_withheld || !self.audience.records().widen(id, &group, (Action::Sharing, consent), tx)? {
            return Ok(false);
        }
        video.groups.retain(|known| *known != group);
        video.groups.push(group);
        if video.manifest.is_none() {
            self.audience.extend_plans(id, group, tx)?;
        }
        tx.put_video(&video);
        moves::queue_video(&group, &video, tx);
        Ok(true)
    }

    /// The groups of a video on which marking it private has this effect.
    fn groups_to(&self, effect: Narrowing, video: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        let audience = &self.audience;
        let facts = audience.records().facts(&video.id)?;
        let keeping = self.keeping_groups(video, Retraction::MakePrivate)?;
        let mut groups = Vec::new();
        for group in
            audience.records().own_groups(video)?.into_iter().filter(|group| !keeping.contains(group))
        {
            let may_take_back = facts.is_personal && audience.reaches(&group, video)?;
            let has_members = self.catalogue.has_other_members(&group);
            let narrowing = match self.catalogue.groups().get(&group) {
                // A forgotten group would show the video again when the node returns to it.
                None if group != audience.local() => Narrowing::Withdraw,
                _ => rules::narrowing(audience.target(&group), may_take_back, has_members),
            };
            groups.extend((narrowing == effect).then_some(group));
        }
        Ok(groups)
    }

    async fn withdraw_from(
        &self,
        videos: &[VideoRow],
        groups_of: fn(&Self, &VideoRow) -> Result<Vec<GroupId>, StoreError>,
    ) -> Result<(), FeedsError> {
        let mut by_group = BTreeMap::<GroupId, Vec<VideoId>>::new();
        for video in videos {
            for group in groups_of(self, video)? {
                by_group.entry(group).or_default().push(video.id.clone());
            }
        }
        for (group, ids) in by_group {
            self.audience.withdraw(&group, &ids, &[]).await?;
        }
        for video in videos {
            self.events.emit(Event::Video(video.id.clone()));
        }
        Ok(())
    }

    async fn withdraw_from_home(
        &self,
        videos: &[VideoId],
        requests: &[(Cid, String)],
    ) -> Result<(), FeedsError> {
        if !videos.is_empty() || !requests.is_empty() {
            let requests: Vec<_> = requests.iter().map(|(id, _)| *id).collect();
            self.audience.withdraw(&self.feeds.home(), videos, &requests).await?;
            self.events.emit(Event::Videos);
        }
        Ok(())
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
        for page in self.store.pages(&VIDEOS, b"", PAGE.get()) {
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

    /// The versions that this node made from changed files.
    #[must_use]
    pub fn versions(&self) -> OwnVersions<'_> {
        OwnVersions(self)
    }

    /// The pause of publishing after a restore.
    pub fn public_pause(&self) -> &PublicPause {
        &self.catalogue.public_pause
    }
}
