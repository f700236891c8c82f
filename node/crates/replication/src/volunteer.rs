//! Stores videos of public groups that this node only follows, within the size that its admin gave to each.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use horahora_archive::{
    deletion::{DeleteError, Gate},
    jobs::Jobs,
};
use horahora_ledger::{
    budgets, catalogue::Catalogue, events::Event, feeds::Feeds, groups::View, volunteering::Offer,
};
use horahora_net::{FeedSync, Net, volunteers::connect_to_members};
use horahora_protocol::{
    Timestamp, VideoId,
    group::{GroupId, Role},
    volunteers::{MAX_FETCHES, Space, plan, surplus},
};
use horahora_system::{
    boxed, clock,
    disk::StorageQuota,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;
use tokio::time::sleep;

mod contact;
mod release;
mod survey;

use contact::Contact;
use survey::Survey;

/// Interval between two rounds without a change.
const ROUND: Duration = Duration::from_secs(1_800);
const MIN_PAUSE_MS: u64 = 2_000;
/// Pause between two rounds for each video of the group, while fetching and otherwise. A round reads all videos and
/// downloads their counts. With 200,000 videos the pauses are ten minutes and an hour.
const BUSY_PAUSE_MS: u64 = 3;
const IDLE_PAUSE_MS: u64 = 18;
/// Pause before a copy without a proof may make way again.
const PROOF_RETRY_MS: u64 = 3_600_000;

/// The reason why a volunteer fetches nothing more, or that it does.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Activity {
    /// The videos were not counted yet.
    #[default]
    Starting,
    Fetching,
    /// No further video fits into the given size.
    Full,
    /// The disk or the storage limits of this node leave less than the given size.
    NoSpace,
    /// No connected member has the remaining videos.
    Offline,
    /// This node stores every video that it may.
    Complete,
}

/// The result of the latest round for a group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Status {
    pub activity: Activity,
    /// Number of complete copies.
    pub videos: u64,
    pub bytes: u64,
    /// Number of these that are not served, because the group hid them or took them down.
    pub withheld: u64,
}

/// The copies that a new offer deletes.
#[derive(Debug, Clone, Default)]
pub struct Change {
    pub videos: u64,
    pub bytes: u64,
    /// Those that no connected member has, or whose holders have failed a proof.
    pub last_copies: Vec<VideoId>,
    /// False if nothing has changed, because the last copies need a confirmation.
    pub is_done: bool,
}

impl Change {
    /// The text that confirms the deletion of exactly these last copies.
    #[must_use]
    pub fn confirmation(&self) -> String {
        let ids: Vec<_> = self.last_copies.iter().map(VideoId::as_str).collect();
        blake3::hash(ids.join("\n").as_bytes()).to_hex()[..16].to_owned()
    }
}

#[derive(Debug)]
pub struct Deps {
    pub catalogue: Catalogue,
    pub feeds: Feeds,
    pub jobs: Jobs,
    pub gate: Gate,
    pub net: Net,
    pub sync: FeedSync,
    pub share: StorageQuota,
}

/// Handle to this node's work as a volunteer. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Volunteer {
    deps: Arc<Deps>,
    /// Locked during a round and during a change of an offer.
    sources: Arc<tokio::sync::Mutex<BTreeMap<GroupId, Source>>>,
    statuses: Arc<Mutex<BTreeMap<GroupId, Status>>>,
}

/// The state that rounds keep for one group.
#[derive(Debug, Default)]
struct Source {
    contact: Contact,
    /// Copies that no member proved when they were to make way, and the time of the latest such failure.
    unproven: (BTreeSet<VideoId>, Timestamp),
}

impl Volunteer {
    #[must_use]
    pub fn new(deps: Deps) -> Self {
        Self { deps: Arc::new(deps), sources: Arc::default(), statuses: Arc::default() }
    }

    pub fn start(&self, tasks: &Tasks) {
        let volunteer = self.clone();
        tasks.keep("volunteer", async move { volunteer.run().await });
    }

    #[must_use]
    pub fn status(&self, group: &GroupId) -> Status {
        self.statuses.lock().get(group).copied().unwrap_or_default()
    }

    /// Sets the offer for a group, and deletes the copies that no longer fit. A size of 0 ends the offer. Nothing changes if
    /// that deletes last known copies and `confirmation` is not their [`Change::confirmation`].
    #[boxed]
    pub async fn change(
        &self,
        view: &Arc<View>,
        offer: Offer,
        confirmation: &str,
    ) -> Result<Change, DeleteError> {
        let (catalogue, mut sources) = (&self.deps.catalogue, self.sources.lock().await);
        let source = sources.entry(view.id).or_default();
        let mut going = Vec::new();
        let mut change = Change::default();
        if catalogue.volunteering.get(&view.id).is_some() {
            (going, change) = self.no_longer_fitting(view, offer, source).await?;
            if !change.last_copies.is_empty() {
                connect_to_members(&self.deps.sync, view.id).await;
                (going, change) = self.no_longer_fitting(view, offer, source).await?;
            }
            change.last_copies = release::last_copies(&self.deps, &going, change.last_copies).await?;
        }
        if !change.last_copies.is_empty() && confirmation != change.confirmation() {
            return Ok(change);
        }
        // An offer of 0 stays until its copies are gone, so that rounds continue after a crash.
        catalogue.volunteering.set(&view.id, Some(offer))?;
        catalogue.store.durable().await?;
        release::without_proofs(&self.deps, &going).await?;
        if offer.keep_bytes == 0 {
            let (deps, group) = (Arc::clone(&self.deps), view.id);
            spawn_blocking(move || release::forget_remnants(&deps, &group))
                .await
                .map_err(|_| DeleteError::Busy)??;
            source.contact.report(&self.deps, view, 0, &[]).await;
            sources.remove(&view.id);
            catalogue.volunteering.set(&view.id, None)?;
            catalogue.store.durable().await?;
        }
        self.statuses.lock().remove(&view.id);
        catalogue.events.emit(Event::Nodes);
        Ok(Change { is_done: true, ..change })
    }

    async fn no_longer_fitting(
        &self,
        view: &Arc<View>,
        offer: Offer,
        source: &Source,
    ) -> Result<(Vec<VideoId>, Change), DeleteError> {
        let survey = self.survey(view, offer, source).await?;
        let mut going = surplus(&self.deps.catalogue.me(), &survey.videos, &survey.kept, offer.keep_bytes);
        going.extend(&survey.unwanted);
        going.sort_unstable();
        let is_last = |index: &&usize| !survey.videos[**index].is_at_member && survey.is_complete(**index);
        let change = Change {
            videos: going.len() as u64,
            bytes: survey.bytes(&going),
            last_copies: going.iter().filter(is_last).map(|index| survey.ids[*index].clone()).collect(),
            is_done: false,
        };
        Ok((survey.ids_of(&going), change))
    }

    async fn run(&self) {
        let Deps { catalogue, feeds, net, .. } = &*self.deps;
        let (mut offers, mut entries) = (catalogue.volunteering.subscribe(), feeds.moved());
        let (mut others, mut own) = (catalogue.copies().others_changed(), catalogue.copies().own_changed());
        let mut peers = net.peers_changed();
        loop {
            let groups: Vec<_> = offers.borrow_and_update().keys().copied().collect();
            let mut pause_ms = MIN_PAUSE_MS;
            let mut next_round = ROUND;
            for view in groups.iter().filter_map(|group| catalogue.groups().get(group)) {
                match self.round(&view).await {
                    Ok((needed_ms, next)) => {
                        pause_ms = pause_ms.max(needed_ms);
                        next_round = next_round.min(next);
                    }
                    Err(error) => {
                        tracing::error!("could not choose the videos to store as a volunteer: {error}")
                    }
                }
            }
            let has_changed = async {
                sleep(Duration::from_millis(pause_ms)).await;
                tokio::select! {
                    () = sleep(next_round) => {}
                    _ = entries.changed() => {}
                    _ = others.changed() => {}
                    _ = own.changed() => {}
                    _ = peers.changed() => {}
                }
            };
            tokio::select! {
                () = has_changed, if !groups.is_empty() => {}
                _ = offers.changed() => {}
            }
        }
    }

    /// Reports the copies, and queues the next ones. Returns the pause that the size of the group requires, and the time
    /// after which another round is needed without a change.
    async fn round(&self, view: &Arc<View>) -> Result<(u64, Duration), DeleteError> {
        let deps = &*self.deps;
        let mut sources = self.sources.lock().await;
        let Some(offer) = deps.catalogue.volunteering.get(&view.id) else { return Ok((0, ROUND)) };
        if deps.catalogue.groups().role(&view.id) >= Some(Role::Member) {
            // The copies now count for the group, and must stay when the node leaves it.
            deps.catalogue.volunteering.set(&view.id, None)?;
            return Ok((0, ROUND));
        }
        let source = sources.entry(view.id).or_default();
        source.contact.refresh(deps, view).await;
        let mut survey = self.survey(view, offer, source).await?;
        source.contact.report(deps, view, offer.keep_bytes, &survey.marks).await;
        release::without_proofs(deps, &survey.abandoned).await?;

        if clock::steady().ms_since(source.unproven.1) > PROOF_RETRY_MS {
            source.unproven.0.clear();
        }
        for index in survey.kept.iter().filter(|index| source.unproven.0.contains(&survey.ids[**index])) {
            survey.videos[*index].is_at_member = false;
        }
        let space = Space { keep_bytes: offer.keep_bytes, room_bytes: self.room(survey.coming_bytes) };
        let max_fetches = MAX_FETCHES.saturating_sub(survey.fetching);
        let mut plan = plan(&deps.catalogue.me(), &survey.videos, &survey.kept, space, max_fetches);
        if plan.release.len() > release::BATCH.get() {
            // The deletion starts the next round, and new copies wait for all their space.
            plan.release.truncate(release::BATCH.get());
            plan.fetch.clear();
        }
        if let Some(unproven) = release::with_proofs(deps, &survey.ids_of(&plan.release)).await? {
            source.unproven.0.insert(unproven);
            source.unproven.1 = clock::steady();
            plan.fetch.clear();
        }
        for id in survey.ids_of(&plan.fetch) {
            let Some(video) = deps.catalogue.video(&id)? else { continue };
            tracing::info!(video = %id, "queued a copy of a video for this node as a volunteer");
            deps.jobs.pins().accept(&video)?;
        }
        let status = survey.status(space, !plan.fetch.is_empty());
        if self.statuses.lock().insert(view.id, status) != Some(status) {
            deps.catalogue.events.emit(Event::Nodes);
        }
        let per_video_ms = if status.activity == Activity::Fetching { BUSY_PAUSE_MS } else { IDLE_PAUSE_MS };
        Ok((survey.videos.len() as u64 * per_video_ms, source.contact.next_round()))
    }

    async fn survey(&self, view: &Arc<View>, offer: Offer, source: &Source) -> Result<Survey, DeleteError> {
        let (deps, view, counts) = (Arc::clone(&self.deps), Arc::clone(view), source.contact.counts());
        let survey = spawn_blocking(move || Survey::of(&deps, &view, offer, &counts)).await;
        Ok(survey.map_err(|_| DeleteError::Busy)??)
    }

    /// Bytes that this node can take in addition to the copies that are on their way.
    fn room(&self, coming_bytes: u64) -> u64 {
        budgets::Space::new(&self.deps.catalogue, &self.deps.share).spare_room().saturating_sub(coming_bytes)
    }
}
