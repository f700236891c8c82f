//! Blocks and takedowns: those of this node's moderators, which are sent to other nodes, and those received from trusted nodes.

use std::sync::Arc;

use horahora_ledger::{
    adult_marks,
    catalogue::{Catalogue, Transaction},
    events::Event,
    feeds::{Feeds, FeedsError},
    measures::EffectiveMeasures,
};
use horahora_protocol::{
    NodeId, Timestamp, VideoId,
    entry::Body,
    group::{GroupId, Role},
    limits,
    moderation::{Action, Measure, Target},
    step_limit::StepLimit,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{MEASURES, MeasureRow, THRESHOLD, THRESHOLD_KEY, TRUST, TrustRow, VIDEOS, measure_key},
};
use horahora_system::{
    boxed, clock,
    tasks::{Tasks, spawn_blocking},
};
use thiserror::Error;
use tokio::sync::broadcast::error::RecvError;

mod tags;

/// Highest trust value of a list, and highest threshold.
pub const MAX_TRUST: u32 = 100;
/// Number of videos that are processed together.
const BATCH: StepLimit = StepLimit::new("videos of a measure", 500, 1..=4);

/// An error of a moderation action.
#[derive(Debug, Error)]
pub enum MeasureError {
    /// The reason is missing or too long.
    #[error("{0}")]
    Reason(&'static str),
    /// It is directed against this node itself.
    #[error("A node cannot block itself.")]
    Myself,
    /// A number is out of range.
    #[error("The trust must be from 0 to 100, and the threshold from 1 to 100.")]
    Number,
    /// It could not be published.
    #[error(transparent)]
    Feeds(#[from] FeedsError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// A decision of a moderator.
#[derive(Debug, Clone)]
pub struct Decision {
    /// The subject: a video, creator, user or node.
    pub target: Target,
    pub action: Action,
    pub reason: String,
    /// Name of the moderator.
    pub by: String,
    /// Whether it is sent to other nodes.
    pub tell: bool,
}

/// The shared blocklist of a node.
#[derive(Debug, Clone)]
pub struct List {
    pub node: NodeId,
    /// Trust in the list on this node. 0 means that it is ignored.
    pub weight: u32,
    /// Number of entries in the list.
    pub words: usize,
}

/// Handle to blocks and takedowns. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Measures {
    feeds: Feeds,
    catalogue: Catalogue,
    /// Held during a recalculation, so that an earlier one cannot overwrite its result.
    applying: Arc<tokio::sync::Mutex<()>>,
}

impl Measures {
    #[must_use]
    pub fn new(feeds: Feeds, catalogue: Catalogue) -> Self {
        Self { feeds, catalogue, applying: Arc::default() }
    }

    /// Starts applying the measures that other nodes send, repeating adult marks and announcing ratings.
    pub fn start(&self, tasks: &Tasks) {
        tasks.spawn("adult-marks", adult_marks::repeats::follow(self.feeds.clone(), self.catalogue.clone()));
        tasks.spawn(
            "ratings",
            horahora_ledger::ratings::announcements::follow(self.feeds.clone(), self.catalogue.clone()),
        );
        let measures = self.clone();
        let mut changes = self.feeds.moderated();
        let mut moved = self.feeds.moved();
        // Entries may have arrived since the catalogue was opened.
        moved.mark_changed();
        tasks.spawn("measures", async move {
            let mut known = Vec::new();
            loop {
                let is_measure = tokio::select! {
                    received = changes.recv() => match received {
                        Ok(record) => matches!(*record.body, Body::Measure(_)),
                        Err(RecvError::Lagged(_)) => true,
                        Err(RecvError::Closed) => return,
                    },
                    Ok(()) = moved.changed() => false,
                };
                // Roles and charters decide whose measures count. Each change of a group replaces its view.
                let views = measures.catalogue.groups().all();
                if !is_measure && views.iter().map(Arc::as_ptr).eq(known.iter().map(Arc::as_ptr)) {
                    continue;
                }
                known = views;
                if let Err(error) = measures.apply().await {
                    tracing::error!("could not apply blocks and takedowns from other nodes: {error}");
                }
            }
        });
    }

    /// Applies decisions on this node, and sends them to other nodes if requested. The copies are counted only once afterwards.
    ///
    /// # Errors
    /// If a reason is missing, or a decision could not be published. The decisions before the failed one apply.
    #[boxed]
    pub async fn decide_all(&self, decisions: Vec<Decision>) -> Result<(), MeasureError> {
        let mut recorded = Ok(());
        for decision in decisions {
            recorded = self.record(decision).await;
            if recorded.is_err() {
                break;
            }
        }
        self.apply().await?;
        recorded
    }

    async fn record(&self, decision: Decision) -> Result<(), MeasureError> {
        let reason = super::cut(&decision.reason);
        if decision.action > Action::Lift && reason.is_empty() {
            return Err(MeasureError::Reason("Enter a reason. Anyone who opens the page will see it."));
        }
        if reason.len() > limits::REASON_BYTES {
            return Err(MeasureError::Reason("The reason is too long. The limit is 1,024 bytes."));
        }
        let me = self.feeds.me();
        if decision.target == Target::Node(me) {
            return Err(MeasureError::Myself);
        }
        let key = measure_key(&decision.target, &me);
        let known: Option<MeasureRow> = self.catalogue.store.get(&MEASURES, &key)?;
        // Nodes that received a measure must also receive its end.
        let governed = self.governed_with_measure(&decision.target);
        let is_told = known.is_some_and(|known| known.told && known.action > Action::Lift);
        let tell = decision.tell || is_told || (decision.action == Action::Lift && !governed.is_empty());
        let Decision { target, action, by, .. } = decision;
        let mut groups =
            if tell { [self.groups_to_notify(&target).await?, governed].concat() } else { Vec::new() };
        groups.sort_unstable();
        groups.dedup();
        // The clock of another admin may run ahead.
        let earlier = self.in_effect().admins().against(&target).into_values();
        let times = earlier.map(|earlier| earlier.measure.at).chain(self.blocked_by_admins_at(&target)?);
        let at = times.map(|at| at.plus_ms(1)).fold(clock::now(), Ord::max);
        let at = self.catalogue.approvals().after_appointments(&groups, at)?;
        let row = MeasureRow {
            node: me,
            at,
            target: target.clone(),
            action,
            reason: reason.clone(),
            by: Some(by),
            told: tell,
        };
        let body = Body::Measure(Measure { v: 1, at, target, action, reason });
        self.feeds.publish(&groups, body, |_, batch| batch.put(&MEASURES, &key, &row)).await?;
        Ok(())
    }

    /// The time of the admins' measure that covers a video, for example through its creator. An exception must be later.
    fn blocked_by_admins_at(&self, target: &Target) -> Result<Option<Timestamp>, StoreError> {
        let Target::Video(id) = target else { return Ok(None) };
        let Some(video) = self.catalogue.video(id)? else { return Ok(None) };
        let measure = self.in_effect().of_video(&video)?;
        Ok(measure.filter(|measure| measure.group.is_some()).map(|measure| measure.at))
    }

    /// The groups that this node governs as an admin, and in which a measure against the target is in effect.
    fn governed_with_measure(&self, target: &Target) -> Vec<GroupId> {
        let mut found = self.in_effect().admins().against(target);
        found.retain(|group, latest| latest.measure.action > Action::Lift && self.governs(group));
        found.into_keys().collect()
    }

    /// Whether the measures that this node publishes in a group apply on its members.
    #[must_use]
    pub fn governs(&self, group: &GroupId) -> bool {
        let view = self.catalogue.groups().get(group);
        view.is_some_and(|view| {
            view.group.is_governed() && view.group.role(&self.feeds.me()) == Some(Role::Admin)
        })
    }

    /// Sets whether this node ignores the measures of a group's admins.
    #[boxed]
    pub async fn set_opted_out(&self, group: &GroupId, has_opted_out: bool) -> Result<(), StoreError> {
        self.in_effect().admins().set_opted_out(group, has_opted_out)?;
        self.catalogue.store.durable().await?;
        self.apply().await
    }

    /// The groups to which a measure is sent. The further recordings under an ID may be in other groups than the first.
    async fn groups_to_notify(&self, target: &Target) -> Result<Vec<GroupId>, StoreError> {
        let Target::Video(id) = target else { return self.groups_of(target).await };
        let mut groups = Vec::new();
        let covered = self.catalogue.with_recordings(id, &Batch::default())?;
        for id in covered {
            groups.extend(self.groups_of(&Target::Video(id)).await?);
        }
        Ok(groups)
    }

    /// The groups of a video, or all groups for other subjects.
    async fn groups_of(&self, target: &Target) -> Result<Vec<GroupId>, StoreError> {
        let Target::Video(id) = target else { return Ok(self.feeds.writable().await) };
        let Some(video) = self.catalogue.video(id)? else { return Ok(vec![self.feeds.home()]) };
        let (groups, public) = (self.catalogue.groups_of_video(&video)?, self.catalogue.is_public(&video)?);
        Ok(self.feeds.places(groups, public).await)
    }

    /// The known blocklists, most trusted first.
    pub fn lists(&self) -> Result<Vec<List>, StoreError> {
        let mut words = std::collections::BTreeMap::<NodeId, usize>::new();
        for (_, row) in self.catalogue.store.scan(&MEASURES, b"", None, usize::MAX)? {
            if row.told {
                *words.entry(row.node).or_default() += usize::from(row.action > Action::Lift);
            }
        }
        let mut lists = Vec::new();
        for (node, words) in words {
            lists.push(List { node, weight: self.weight(&node)?, words });
        }
        for (_, row) in self.catalogue.store.scan(&TRUST, b"", None, usize::MAX)? {
            if !lists.iter().any(|list| list.node == row.node) {
                lists.push(List { node: row.node, weight: row.weight, words: 0 });
            }
        }
        lists.sort_by_key(|list| std::cmp::Reverse((list.node == self.feeds.me(), list.weight, list.words)));
        Ok(lists)
    }

    /// The entries of a node's blocklist, newest first.
    pub fn words(&self, node: &NodeId, limit: usize) -> Result<Vec<MeasureRow>, StoreError> {
        let rows =
            self.catalogue.store.scan(&MEASURES, b"", None, usize::MAX)?.into_iter().map(|(_, row)| row);
        let mut words: Vec<_> =
            rows.filter(|row| row.node == *node && row.told && row.action > Action::Lift).collect();
        words.sort_by_key(|row| std::cmp::Reverse(row.at));
        words.truncate(limit);
        Ok(words)
    }

    fn weight(&self, node: &NodeId) -> Result<u32, StoreError> {
        let row: Option<TrustRow> = self.catalogue.store.get(&TRUST, node.public_key())?;
        Ok(row.map_or(0, |row| row.weight))
    }

    /// Sets the trust in a node's blocklist.
    ///
    /// # Errors
    /// If the value is too high, or the database fails.
    #[boxed]
    pub async fn set_weight(&self, node: NodeId, weight: u32) -> Result<(), MeasureError> {
        if node == self.feeds.me() {
            return Err(MeasureError::Myself);
        }
        if weight > MAX_TRUST {
            return Err(MeasureError::Number);
        }
        match weight {
            0 => self.catalogue.store.remove(&TRUST, node.public_key())?,
            weight => self.catalogue.store.put(&TRUST, node.public_key(), &TrustRow { node, weight })?,
        }
        self.catalogue.store.durable().await?;
        Ok(self.apply().await?)
    }

    /// Sets the threshold: the total trust of the lists that must agree before an entry applies.
    ///
    /// # Errors
    /// If the number is out of range, or the database fails.
    #[boxed]
    pub async fn set_threshold(&self, threshold: u32) -> Result<(), MeasureError> {
        if !(1..=MAX_TRUST).contains(&threshold) {
            return Err(MeasureError::Number);
        }
        self.catalogue.store.put(&THRESHOLD, THRESHOLD_KEY, &threshold)?;
        self.catalogue.store.durable().await?;
        Ok(self.apply().await?)
    }

    /// Recalculates which measures apply, and updates the affected videos.
    async fn apply(&self) -> Result<(), StoreError> {
        let _one = self.applying.lock().await;
        let measures = self.clone();
        let applied = spawn_blocking(move || {
            let changed = measures.catalogue.measures().refresh()?;
            for target in &changed {
                measures.notify_followers(target)?;
            }
            // Videos that were taken down do not count as copies.
            if !changed.is_empty() {
                measures.catalogue.holdings.recount()?;
            }
            Ok::<_, StoreError>(changed.len())
        });
        if applied.await.unwrap_or_else(|died| std::panic::resume_unwind(died.into_panic()))? > 0 {
            self.catalogue.events.emit(Event::Videos);
            self.catalogue.events.emit(Event::Posts(None));
        }
        Ok(())
    }

    /// Writes the affected videos again, so that the search and other followers of the table are notified.
    fn notify_followers(&self, target: &Target) -> Result<(), StoreError> {
        match target {
            Target::Video(id) => {
                self.rewrite_videos(self.catalogue.with_recordings(id, &Batch::default())?.into_iter())
            }
            Target::Creator { site, id } => {
                let mut after: Option<Vec<u8>> = None;
                loop {
                    let rows = self.catalogue.creators.videos(site, id, after.as_deref(), BATCH.get())?;
                    let Some((last, _)) = rows.last() else { return Ok(()) };
                    after = Some(last.clone());
                    self.rewrite_videos(rows.into_iter().map(|(_, row)| row.id))?;
                }
            }
            Target::Node(node) => {
                for page in self.catalogue.store.pages(&VIDEOS, b"", BATCH.get()) {
                    let mut theirs = Vec::new();
                    for (_, row) in page? {
                        let maker =
                            row.capture.map(|capture| self.catalogue.captures.maker(&capture)).transpose()?;
                        theirs.extend((maker.flatten() == Some(*node)).then_some(row.id));
                    }
                    self.rewrite_videos(theirs.into_iter())?;
                }
                Ok(())
            }
            Target::Person(_) => Ok(()),
        }
    }

    fn rewrite_videos(&self, ids: impl Iterator<Item = VideoId>) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.catalogue.store);
        for id in ids {
            if let Some(mut row) = self.catalogue.video(&id)? {
                // The measure of one group's admins leaves the captures of other groups visible.
                if row.manifest.is_some() && row.captures.len() > 1 {
                    self.catalogue.captures.show(&mut row, &mut tx)?;
                }
                tx.put_video(&row);
            }
        }
        tx.commit()
    }

    /// The measures in effect on this node.
    pub fn in_effect(&self) -> &EffectiveMeasures {
        self.catalogue.measures()
    }
}
