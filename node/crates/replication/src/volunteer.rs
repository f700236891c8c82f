//! A volunteer's offers and reports. The plan chooses, fetches and deletes its copies: see `copies::volunteering`.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use horahora_archive::{
    deletion::{DeleteError, Ended, Gate},
    jobs::Jobs,
};
use horahora_ledger::{catalogue::Catalogue, events::Event, feeds::Feeds, groups::View, volunteering::Offer};
use horahora_net::{FeedSync, Net, volunteers::connect_to_members};
use horahora_plan::volunteer::surplus;
use horahora_protocol::{
    VideoId,
    group::{GroupId, Role},
};
use horahora_storage::db::StoreError;
use horahora_system::{
    boxed,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::copies::{Activity, Planner, Status};

mod contact;
mod last_copies;

use contact::Contact;

/// Shortest interval between two rounds without a change.
const ROUND: Duration = Duration::from_secs(1_800);
const MIN_PAUSE_MS: u64 = 2_000;
/// Pause between two rounds for each video of the group, while fetching and otherwise. A round reads all videos and
/// downloads their counts. With 200,000 videos the pauses are ten minutes and an hour.
const BUSY_PAUSE_MS: u64 = 3;
const IDLE_PAUSE_MS: u64 = 18;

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
    pub planner: Planner,
}

/// Handle to this node's work as a volunteer. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Volunteer {
    deps: Arc<Deps>,
    /// Locked during a report and during a change of an offer.
    contacts: Arc<tokio::sync::Mutex<BTreeMap<GroupId, Contact>>>,
    statuses: Arc<Mutex<BTreeMap<GroupId, Status>>>,
}

impl Volunteer {
    #[must_use]
    pub fn new(deps: Deps) -> Self {
        Self { deps: Arc::new(deps), contacts: Arc::default(), statuses: Arc::default() }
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
        let (catalogue, mut contacts) = (&self.deps.catalogue, self.contacts.lock().await);
        let _held = self.deps.planner.hold_choices().await;
        let contact = contacts.entry(view.id).or_default();
        let mut going = Vec::new();
        let mut change = Change::default();
        if catalogue.volunteering.get(&view.id).is_some() {
            (going, change) = self.no_longer_fitting(view, offer, contact).await?;
            if !change.last_copies.is_empty() {
                connect_to_members(&self.deps.sync, view.id).await;
                (going, change) = self.no_longer_fitting(view, offer, contact).await?;
            }
            change.last_copies =
                last_copies::with_unconfirmed(&self.deps, &going, change.last_copies).await?;
        }
        if !change.last_copies.is_empty() && confirmation != change.confirmation() {
            return Ok(change);
        }
        // An offer of 0 stays until its copies are gone, so that rounds continue after a crash.
        catalogue.volunteering.set(&view.id, Some(offer))?;
        catalogue.store.durable().await?;
        if !self.deps.jobs.deleter().delete_ended(&going, Ended::Offer).await?.is_empty() {
            return Err(DeleteError::Busy);
        }
        if offer.keep_bytes == 0 {
            let (deps, group) = (Arc::clone(&self.deps), view.id);
            spawn_blocking(move || last_copies::forget_remnants(&deps, &group))
                .await
                .map_err(|_| DeleteError::Busy)??;
            contact.report(&self.deps, view, 0, &[]).await;
            contacts.remove(&view.id);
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
        contact: &Contact,
    ) -> Result<(Vec<VideoId>, Change), DeleteError> {
        let share = self.deps.planner.share(Arc::clone(view), offer, contact.counts()).await?;
        let mut going = surplus(&self.deps.catalogue.me(), &share.videos, &share.kept, offer.keep_bytes);
        going.extend(&share.unwanted);
        going.sort_unstable();
        let is_last = |index: &&usize| !share.videos[**index].is_at_member && share.is_complete(**index);
        let change = Change {
            videos: going.len() as u64,
            bytes: share.bytes(&going),
            last_copies: going.iter().filter(is_last).map(|index| share.ids[*index].clone()).collect(),
            is_done: false,
        };
        Ok((share.ids_of(&going), change))
    }

    async fn run(&self) {
        let Deps { catalogue, feeds, net, .. } = &*self.deps;
        let (mut offers, mut entries) = (catalogue.volunteering.subscribe(), feeds.moved());
        let (mut others, mut own) = (catalogue.copies().others_changed(), catalogue.copies().own_changed());
        let mut peers = net.peers_changed();
        loop {
            let groups: Vec<_> = offers.borrow_and_update().keys().copied().collect();
            let mut pause_ms = MIN_PAUSE_MS;
            let mut next_rounds = Vec::new();
            for view in groups.iter().filter_map(|group| catalogue.groups().get(group)) {
                match self.round(&view).await {
                    Ok((needed_ms, next)) => {
                        pause_ms = pause_ms.max(needed_ms);
                        next_rounds.push(next);
                    }
                    Err(error) => {
                        next_rounds.push(ROUND);
                        tracing::error!(
                            "could not end the offer of a volunteer that has become a member: {error}"
                        )
                    }
                }
            }
            let next_round = next_rounds.into_iter().min().unwrap_or(ROUND);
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

    /// Gets the counts of other volunteers, lets the plan choose, and reports the copies. Returns the pause that the size of the
    /// group requires, and the time after which another round is needed without a change.
    async fn round(&self, view: &Arc<View>) -> Result<(u64, Duration), StoreError> {
        let deps = &*self.deps;
        let offers = &deps.catalogue.volunteering;
        let mut contacts = self.contacts.lock().await;
        let Some(offer) = offers.get(&view.id) else { return Ok((0, ROUND)) };
        if deps.catalogue.groups().role(&view.id) >= Some(Role::Member) {
            // The copies now count for the group, and must stay when the node leaves it.
            offers.set(&view.id, None)?;
            return Ok((0, ROUND));
        }
        let contact = contacts.entry(view.id).or_default();
        contact.refresh(deps, view).await;
        let counts = contact.counts();
        // The pass may be minutes away, and an admin must be able to change the offer meanwhile.
        drop(contacts);
        let outcome = deps.planner.volunteer(Arc::clone(view), offer, counts).await;
        let mut contacts = self.contacts.lock().await;
        let Some(outcome) = outcome.filter(|_| offers.get(&view.id) == Some(offer)) else {
            return Ok((0, Duration::ZERO));
        };
        let contact = contacts.entry(view.id).or_default();
        contact.report(deps, view, offer.keep_bytes, &outcome.marks).await;
        if self.statuses.lock().insert(view.id, outcome.status) != Some(outcome.status) {
            deps.catalogue.events.emit(Event::Nodes);
        }
        let is_busy = outcome.status.activity == Activity::Fetching;
        let per_video_ms = if is_busy { BUSY_PAUSE_MS } else { IDLE_PAUSE_MS };
        // No event reports freed disk space.
        let latest = if outcome.status.activity == Activity::NoSpace { ROUND } else { Duration::MAX };
        Ok((outcome.videos as u64 * per_video_ms, contact.next_round(outcome.videos).min(latest)))
    }
}
