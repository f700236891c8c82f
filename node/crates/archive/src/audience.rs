//! Decides who gets a new video. Requests, imports, uploads and captures all get their groups from here.
//!
//! Content that a user sends to a group goes to that group; `admission` has the limits for files. A default group gets only the
//! videos that are public on their site, as `evidence` defines them. Everything else goes to the local group and stays on this node.
//!
//! A group that requests a video gets every download of it, and every capture that is public anyway. Files and private captures
//! enter a group only if a user of this node chooses it, because the group may have no other way to get them.

use std::sync::Arc;

use horahora_ledger::{
    apply::{recall, requests, withdrawal},
    audiences::{self, Action},
    catalogue::{Catalogue, Transaction},
    feeds::{Feeds, FeedsError, membership},
    group_mirrors::takeover,
    in_progress::CapturesInProgress,
    permits,
    withdrawals::Withdrawn,
};
use horahora_protocol::{
    Cid, VideoId,
    entry::Body,
    group::{GroupId, Role},
    step_limit::StepLimit,
    withdrawal::{MAX_WITHDRAWN, Withdrawal},
};
use horahora_storage::{
    db::{Batch, StoreError, Table},
    tables::{CAPTURES, JobKey, JobRow, VideoRow},
};
use horahora_system::{
    boxed,
    secrets::has_secret,
    settings::{LiveSettings, Publish},
};
use tokio::sync::{Notify, RwLock, RwLockReadGuard, RwLockWriteGuard};

mod admission;
pub(crate) mod earlier;
pub mod evidence;
pub(crate) mod guest_checks;
#[cfg(test)]
mod histories;
pub mod link_targets;
mod links;
pub mod moved_files;
mod placement;
pub(crate) mod questions;
pub(crate) mod queued;
mod records;
mod released_defaults;
pub(crate) mod released_requests;
pub mod removed_imports;
pub(crate) mod rules;

pub use admission::{Admission, Admissions, NewFile};
pub use evidence::has_public_original;
pub use horahora_files::audience::{FileAudience, FileChoice};
pub use links::LinkDefault;
pub(crate) use placement::DefaultGroup;
pub use placement::{Placement, RequestGroup};
pub use records::Records;
pub use rules::{Confirmed, Consent, Protection, Target};

/// Videos per write, and captures or requests per entry.
const WITHDRAWN: StepLimit = StepLimit::new("withdrawn captures", MAX_WITHDRAWN, 1..=4);
/// The groups for the capture of a file or of a better version. The key is `video ‖ 0 ‖ link of the job`.
const PLANNED: Table<Vec<GroupId>> = Table::named("planned_groups");

/// The occasion on which a capture of this node gets its groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Occasion<'a> {
    /// It is new, and comes from a site or another node.
    Download,
    /// It is new, and comes from the file with this link, or replaces a capture. See [`Audience::plan`].
    Planned(&'a str),
    /// It is published already. A user of this node may have chosen a further group.
    Update(Option<GroupId>),
}

impl<'a> Occasion<'a> {
    /// The occasion of the new capture that a job makes.
    #[must_use]
    pub fn of_new(job: &'a JobRow) -> Self {
        let is_planned = requests::is_local(&job.url) || matches!(job.key, JobKey::Look { .. });
        if is_planned { Self::Planned(&job.url) } else { Self::Download }
    }
}

/// Handle to the rules. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Audience {
    feeds: Feeds,
    catalogue: Catalogue,
    in_progress: CapturesInProgress,
    settings: LiveSettings,
    /// Held for reading while a capture is published, and for writing during a withdrawal.
    publishing: Arc<RwLock<()>>,
    /// Wakes the task that runs the queued moves.
    pub(crate) queued: Arc<Notify>,
}

impl Audience {
    /// Creates the handle with these parts of the node.
    #[must_use]
    pub fn new(
        feeds: Feeds,
        catalogue: Catalogue,
        in_progress: CapturesInProgress,
        settings: LiveSettings,
    ) -> Self {
        Self { feeds, catalogue, in_progress, settings, publishing: Arc::default(), queued: Arc::default() }
    }

    /// The setting for the node's own public group.
    #[must_use]
    pub fn publishes(&self) -> Publish {
        self.settings.now().publish
    }

    /// Id of the local group.
    #[must_use]
    pub fn local(&self) -> GroupId {
        self.catalogue.groups().local()
    }

    /// The stored audience of videos.
    #[must_use]
    pub fn records(&self) -> Records<'_> {
        Records(self)
    }

    /// The group for new links that name none.
    #[must_use]
    pub fn link_default(&self) -> LinkDefault<'_> {
        LinkDefault(self)
    }

    /// The kind of a group.
    #[must_use]
    pub fn target(&self, group: &GroupId) -> Target {
        match self.catalogue.groups().is_public(group) {
            true if *group == self.feeds.home() => Target::Home,
            true => Target::Public,
            false if *group == self.local() => Target::Local,
            false => Target::Private,
        }
    }

    /// The audience of files that go to a group.
    #[must_use]
    pub fn of_group(&self, group: GroupId) -> FileAudience {
        match self.target(&group) {
            Target::Local => FileAudience::Household,
            Target::Private => FileAudience::Friends(group),
            Target::Home | Target::Public => FileAudience::Everybody(group),
        }
    }

    /// The group that a request for files with this audience names.
    #[must_use]
    pub fn group_of(&self, audience: FileAudience) -> Option<GroupId> {
        if audience.is_private() { Some(self.local()) } else { audience.group() }
    }

    /// The audiences of imported and uploaded files.
    #[must_use]
    pub fn admissions(&self) -> Admissions<'_> {
        Admissions(self)
    }

    /// The links with secrets through which a video was requested.
    pub fn secret_links(&self, video: &VideoRow) -> Result<Vec<String>, StoreError> {
        let mut links = Vec::new();
        let mut is_from_site = false;
        for request in &video.requests {
            let Some((_, row)) = requests::find(&self.catalogue.store, request)? else { continue };
            is_from_site |= !requests::is_local(&row.url);
            links.push(row.url);
        }
        // The link of an episode in a public feed is public, whatever it looks like.
        links.extend((!is_from_site).then(|| video.url.clone()));
        links.retain(|link| has_secret(link));
        Ok(links)
    }

    /// Whether a video has no link that everybody could open.
    fn has_personal_link(&self, video: &VideoRow) -> Result<bool, StoreError> {
        Ok(!evidence::is_of_a_site(&video.id)
            || !video.url.starts_with("http")
            || !self.secret_links(video)?.is_empty())
    }

    /// Adds a video to a group, unless it was withdrawn from there. Returns whether it is new in the group.
    pub fn add(&self, video: &mut VideoRow, group: GroupId) -> Result<bool, StoreError> {
        let group = if self.withdrawn(&group).has_video(&video.id)? { self.local() } else { group };
        let is_new = !video.groups.contains(&group);
        video.groups.extend(is_new.then_some(group));
        Ok(is_new)
    }

    /// Sends the capture of a job with this link to some groups. Earlier plans for the link stay until they are fulfilled.
    pub fn plan(
        &self,
        video: &VideoRow,
        url: &str,
        groups: &[GroupId],
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let key = planned_key(&video.id, url);
        let served = self.groups_of_own_captures(video)?;
        let mut planned = self.catalogue.store.get_after(batch, &PLANNED, &key)?.unwrap_or_default();
        planned.retain(|group| !groups.contains(group) && !served.contains(group));
        planned.extend(groups);
        batch.put(&PLANNED, &key, &planned);
        let mut new = groups.iter().filter(|group| !served.contains(group) && **group != self.local());
        new.try_for_each(|group| self.records().record(&video.id, *group, Action::Import, batch))
    }

    /// The groups for the capture of the job with this link.
    pub fn planned(&self, video: &VideoId, url: &str) -> Result<Vec<GroupId>, StoreError> {
        Ok(self.catalogue.store.get(&PLANNED, &planned_key(video, url))?.unwrap_or_default())
    }

    /// Sends the files of a video that wait for their import to a further group.
    pub fn extend_plans(&self, video: &VideoId, group: GroupId, batch: &mut Batch) -> Result<(), StoreError> {
        for (key, mut planned) in
            self.catalogue.store.scan(&PLANNED, &planned_key(video, ""), None, usize::MAX)?
        {
            planned.extend((!planned.contains(&group)).then_some(group));
            batch.put(&PLANNED, &key, &planned);
        }
        Ok(())
    }

    /// Whether this node has archived a video, but not for this group.
    pub fn can_share(&self, video: &VideoRow, group: &GroupId) -> Result<bool, StoreError> {
        let served = self.groups_of_own_captures(video)?;
        Ok(!served.is_empty() && !served.contains(group))
    }

    /// The groups of a capture by this node that is in the groups `current`. Those that get it through their requests get their
    /// grants in the batch. All others need one already.
    pub fn groups_for(
        &self,
        video: &VideoRow,
        current: &[GroupId],
        occasion: Occasion<'_>,
        batch: &mut Batch,
    ) -> Result<Vec<GroupId>, StoreError> {
        let records = self.records();
        let (mut wanted, is_download) = match occasion {
            Occasion::Planned(url)
                if self.catalogue.captures.file_versions().is_older_file(&video.id, url)? =>
            {
                return Ok(vec![self.local()]);
            }
            Occasion::Download => (self.requesting_groups(video)?, true),
            Occasion::Planned(url) => {
                match (self.planned(&video.id, url)?, self.groups_of_own_captures(video)?) {
                    (planned, _) if !planned.is_empty() || !current.is_empty() => (planned, false),
                    // The jobs of the first releases have no plans.
                    (_, served) if served.is_empty() => (self.requesting_groups(video)?, true),
                    (_, served) => (served, false),
                }
            }
            // A capture without a group was made before groups existed, and is public.
            Occasion::Update(chosen) => {
                (current.is_empty().then(|| self.feeds.home()).into_iter().chain(chosen).collect(), false)
            }
        };
        wanted.splice(..0, current.iter().copied());
        let joined = self.catalogue.groups();
        let mut is_public = false;
        for group in wanted.iter().filter(|group| joined.is_public(group) && joined.role(group).is_some()) {
            is_public |= !self.withdrawn(group).has_video(&video.id)?
                && (is_download || records.allows(video, group, batch)?);
        }
        let mut requesting = if is_download { wanted.clone() } else { Vec::new() };
        for group in video.groups.iter().filter(|_| is_public) {
            // The mirror copies a capture of its source instead, so that the source's decisions keep applying to it.
            requesting
                .extend((!takeover::has_taken_over_any(&self.catalogue, group, current)?).then_some(*group));
        }
        let protection = if occasion == Occasion::Download {
            records.protection_without_files(&video.id)?
        } else {
            records.protection(&video.id)?
        };
        if !rules::serves_request(protection, is_download, is_public) {
            requesting.clear();
        }
        let mut groups = Vec::new();
        for mut group in wanted.into_iter().chain(requesting.clone()) {
            if self.withdrawn(&group).has_video(&video.id)? {
                group = self.local();
            } else if requesting.contains(&group) && !records.allows(video, &group, batch)? {
                records.record(&video.id, group, Action::Request, batch)?;
            }
            if !groups.contains(&group) && records.allows(video, &group, batch)? {
                groups.push(group);
            }
        }
        // The rules of a private group decide which users see its captures. The local group would show them to all.
        let enters = |group: &GroupId| !current.contains(group) && joined.role(group) >= Some(Role::Member);
        if groups.iter().any(|group| self.target(group) == Target::Private && enters(group)) {
            groups.retain(|group| *group != self.local());
        }
        Ok(if groups.is_empty() { vec![self.local()] } else { groups })
    }

    /// The groups that want a video. A rebuilt database knows only those of its captures, and the first release only its requests.
    fn requesting_groups(&self, video: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        let mut groups =
            if video.groups.is_empty() { self.groups_of_own_captures(video)? } else { video.groups.clone() };
        if groups.is_empty() {
            for request in &video.requests {
                let row = requests::find(&self.catalogue.store, request)?;
                groups.extend(row.map(|(_, row)| row.group.unwrap_or_else(|| self.feeds.home())));
            }
        }
        Ok(groups)
    }

    fn groups_of_own_captures(&self, video: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        Ok(self.catalogue.captures.authored(video)?.into_iter().flat_map(|(_, row)| row.groups).collect())
    }

    /// Prevents withdrawals until the guard is dropped. Hold it from [`Audience::groups_for`] until the entry is written.
    pub async fn lock_groups(&self) -> RwLockReadGuard<'_, ()> {
        self.publishing.read().await
    }

    /// Waits for the captures that are being published, and delays further ones until the guard is dropped.
    pub(crate) async fn pause_publishing(&self) -> RwLockWriteGuard<'_, ()> {
        self.publishing.write().await
    }

    /// Takes this node's captures of these videos out of a group, with the requests for only one of them, and `requests`.
    #[boxed]
    pub async fn withdraw(
        &self,
        group: &GroupId,
        videos: &[VideoId],
        requests: &[Cid],
    ) -> Result<(), FeedsError> {
        self.take_out(group, videos, requests, Action::Withdrawal).await
    }

    /// Withdraws a video, and makes the other nodes delete their copies. The caller has verified this node's copy.
    pub(crate) async fn recall(&self, group: &GroupId, video: &VideoId) -> Result<(), FeedsError> {
        self.take_out(group, std::slice::from_ref(video), &[], Action::TakeBack).await
    }

    /// Makes the other nodes delete some captures of a video. Its other captures stay in the group.
    pub(crate) async fn recall_captures(&self, group: &GroupId, captures: &[Cid]) -> Result<(), FeedsError> {
        membership::local_group(&self.feeds).await?;
        let _publishing = self.publishing.write().await;
        self.publish_withdrawals(group, captures, &[], true).await
    }

    async fn take_out(
        &self,
        group: &GroupId,
        videos: &[VideoId],
        requests: &[Cid],
        action: Action,
    ) -> Result<(), FeedsError> {
        membership::local_group(&self.feeds).await?;
        let _publishing = self.publishing.write().await;
        self.record_and_publish(group, videos, requests, action).await
    }

    /// Writes the entries of the recorded withdrawals and take-backs among these videos, which a crash has interrupted.
    pub(crate) async fn finish_withdrawals(
        &self,
        group: &GroupId,
        videos: &[VideoId],
    ) -> Result<(), FeedsError> {
        let _publishing = self.publishing.write().await;
        for action in [Action::Withdrawal, Action::TakeBack] {
            let mut due = Vec::new();
            for video in videos {
                due.extend((self.records().unfinished(video, group)? == Some(action)).then(|| video.clone()));
            }
            if !due.is_empty() {
                self.record_and_publish(group, &due, &[], action).await?;
            }
        }
        Ok(())
    }

    /// The caller holds the lock for withdrawals.
    async fn record_and_publish(
        &self,
        group: &GroupId,
        videos: &[VideoId],
        requests: &[Cid],
        action: Action,
    ) -> Result<(), FeedsError> {
        let mut announced = Withdrawal { v: 1, captures: Vec::new(), requests: requests.to_vec() };
        let mut only_here = Withdrawal { v: 1, captures: Vec::new(), requests: Vec::new() };
        for page in videos.chunks(WITHDRAWN.get()) {
            let mut tx = Transaction::begin(&self.catalogue.store);
            for id in page {
                let Some(mut video) = self.catalogue.video(id)? else { continue };
                let found = self.captures_in(group, &video)?;
                // A video without a record still counts as new.
                if !found.is_empty() || audiences::get(&self.catalogue.store, &tx, id)?.is_some() {
                    self.records().record(id, *group, action, &mut tx)?;
                }
                let is_announced = permits::may_retract(&self.catalogue, group, &found)?;
                if !found.is_empty() {
                    self.records().set_in_former_group(id, *group, !is_announced, &mut tx)?;
                }
                let part = if is_announced { &mut announced } else { &mut only_here };
                part.captures.extend(found);
                part.requests.extend(self.single_requests(group, &video)?);
                withdrawal::keep_out(&self.catalogue, group, &mut video, &mut tx);
                tx.put_video(&video);
            }
            tx.commit()?;
        }
        for Withdrawal { captures, mut requests, .. } in [announced, only_here] {
            for capture in &captures {
                self.in_progress.end(capture);
            }
            requests.sort_unstable();
            requests.dedup();
            self.publish_withdrawals(group, &captures, &requests, action == Action::TakeBack).await?;
        }
        Ok(())
    }

    async fn publish_withdrawals(
        &self,
        group: &GroupId,
        captures: &[Cid],
        requests: &[Cid],
        is_recall: bool,
    ) -> Result<(), FeedsError> {
        let empty = Withdrawal { v: 1, captures: Vec::new(), requests: Vec::new() };
        let of_captures = captures
            .chunks(WITHDRAWN.get())
            .map(|part| Withdrawal { captures: part.to_vec(), ..empty.clone() });
        let of_requests = requests
            .chunks(WITHDRAWN.get())
            .map(|part| Withdrawal { requests: part.to_vec(), ..empty.clone() });
        let groups =
            Vec::from_iter(permits::may_retract(&self.catalogue, group, captures)?.then_some(*group));
        for body in of_captures.chain(of_requests).collect::<Vec<_>>() {
            let mut applied = Ok(());
            let is_recall = is_recall && !body.captures.is_empty();
            let entry = if is_recall { Body::Recall } else { Body::Withdrawal };
            let apply = if is_recall { recall::apply } else { withdrawal::apply };
            let publish = self.feeds.publish(&groups, entry(body.clone()), |_, tx| {
                applied = apply(&self.catalogue, (group, &self.feeds.me()), &body, tx);
            });
            publish.await?;
            applied?;
        }
        self.catalogue.store.durable().await?;
        if captures.is_empty() { Ok(()) } else { Ok(self.catalogue.holdings.recount()?) }
    }

    /// Whether a withdrawal of this video reaches the group. Otherwise it has an effect only on this node.
    pub(crate) fn reaches(&self, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
        permits::may_retract(&self.catalogue, group, &self.captures_in(group, video)?)
    }

    /// This node's captures of a video in a group, including unfinished ones.
    fn captures_in(&self, group: &GroupId, video: &VideoRow) -> Result<Vec<Cid>, StoreError> {
        let mut found = Vec::new();
        for capture in video.all_captures() {
            let Some(row) = self.catalogue.store.get(&CAPTURES, &capture.to_bytes())? else { continue };
            let is_in = row.groups.contains(group) || (row.groups.is_empty() && *group == self.feeds.home());
            found.extend(
                (row.by.is_none() && is_in && !self.catalogue.captures.is_made_for_others(&capture)?)
                    .then_some(capture),
            );
        }
        Ok(found)
    }

    /// This node's requests in a group whose links name only this video.
    fn single_requests(&self, group: &GroupId, video: &VideoRow) -> Result<Vec<Cid>, StoreError> {
        let mut found = Vec::new();
        for request in &video.requests {
            let Some((_, row)) = requests::find(&self.catalogue.store, request)? else { continue };
            let is_own = row.by.is_none_or(|by| by == self.feeds.me());
            if is_own && !row.is_list() && self.placement_of(&row)?.group == *group {
                found.push(row.id);
            }
        }
        Ok(found)
    }

    pub(crate) fn withdrawn(&self, group: &GroupId) -> Withdrawn<'_> {
        Withdrawn::of(&self.catalogue.store, group, &self.feeds.me())
    }
}

fn planned_key(video: &VideoId, url: &str) -> Vec<u8> {
    [video.as_str().as_bytes(), &[0], url.as_bytes()].concat()
}
