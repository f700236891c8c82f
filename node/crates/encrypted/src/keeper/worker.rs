//! The task for one owner. Only it writes and deletes that owner's blobs, so a deletion never meets a transfer.

use std::{io, sync::Arc, time::Duration};

use horahora_protocol::{
    NodeId, Timestamp,
    encrypted::message::{Request, Response, Status},
};
use horahora_system::clock;
use tokio::time::{sleep, timeout};

use super::{
    holding::Holding,
    holdings::Holdings,
    pull::{Batch, Stop},
    rules::Ending,
};

/// Interval between two checks of the groups, the clock and the free space. They read no disk.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The same while objects wait for another attempt.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// A batch that takes longer ends without its turn, so that slow owners delay no others.
const MAX_TURN: Duration = Duration::from_secs(60);
/// Pause of the transfers after the disk was full, and of all work after it has failed.
const NO_SPACE_MS: u64 = 10_000;
const FAILURE_PAUSE: Duration = Duration::from_secs(60);

/// The facts whose change is worth a notice to the owner.
#[derive(Debug, PartialEq, Eq)]
struct News {
    consent: bool,
    frozen: bool,
    ending: Option<Ending>,
    released: Vec<NodeId>,
    objects: u64,
    /// The magnitude of the free space, while the owner lacks some.
    space: Option<u32>,
}

pub(super) struct Worker {
    holdings: Arc<Holdings>,
    holding: Arc<Holding>,
    /// The last facts that the owner has received.
    sent: Option<News>,
    /// Earliest start of the next batch, on the steady clock.
    pull_at: Timestamp,
}

impl Worker {
    pub(super) fn start(holdings: &Arc<Holdings>, holding: Arc<Holding>) {
        let worker =
            Self { holdings: Arc::clone(holdings), holding, sent: None, pull_at: Timestamp::default() };
        holdings.deps.tasks.keep("keeper", worker.run());
    }

    async fn run(mut self) {
        let (mut peers, mut settings) =
            (self.holdings.deps.net.peers_changed(), self.holdings.deps.settings.changes());
        let names = self.holding.index.lock().unmeasured();
        for name in names {
            // Without its disk, the node restarts before it needs the sizes.
            let measure = move |holding: &Holding| {
                holding.measure(&name);
                Ok(())
            };
            let _ = self.holding.change(measure).await;
        }
        self.holdings.count();
        loop {
            let pause = match self.step().await {
                Ok(pause) if pause.is_zero() => continue,
                Ok(pause) => pause,
                Err(error) => {
                    tracing::error!("could not update the encrypted copies of a node: {error}");
                    FAILURE_PAUSE
                }
            };
            if self.holding.has_folder() {
                self.holdings.count();
            }
            tokio::select! {
                () = sleep(pause) => {}
                () = self.holding.changed.notified() => {}
                Ok(()) = peers.changed() => {}
                Ok(()) = settings.changed() => {}
            }
        }
    }

    /// Returns the pause after this step.
    async fn step(&mut self) -> io::Result<Duration> {
        if self.holdings.deps.quota.space.label().was_missing() {
            return Ok(CHECK_INTERVAL);
        }
        // The owner must learn of a freeze or of damage even if the disk takes no writes.
        let notified = self.notify().await;
        let has_deleted = self.delete().await?;
        let has_pulled = self.pull().await?;
        notified?;
        if has_deleted || has_pulled {
            self.holdings.count();
            return Ok(Duration::ZERO);
        }
        let index = self.holding.index.lock();
        Ok(if index.incoming.is_empty() && index.damaged.is_empty() {
            CHECK_INTERVAL
        } else {
            RETRY_INTERVAL
        })
    }

    /// Counts the days, and deletes what is due. Returns whether it did.
    async fn delete(&self) -> io::Result<bool> {
        let (holding, membership, now) = (&self.holding, self.holding.membership(), clock::now());
        let mut arrangement = holding.arrangement();
        arrangement.update(&membership, now);
        if arrangement != holding.arrangement() {
            holding.change(move |holding| holding.edit(|stored| stored.update(&membership, now))).await?;
        }
        let is_empty = holding.index.lock().is_empty();
        let has_abandoned = !holding.index.lock().abandoned.is_empty();
        if arrangement.must_end(now) && !(arrangement.has_ended() && is_empty) {
            holding.change(Holding::end).await?;
        } else if has_abandoned {
            holding.change(Holding::delete_abandoned).await?;
        } else if !holding.due_deletions().is_empty() {
            holding.change(Holding::delete_due).await?;
        } else {
            return Ok(false);
        }
        self.holdings.deps.quota.space.note_deletion();
        Ok(true)
    }

    /// Fetches one batch. Returns whether the next one can follow at once.
    async fn pull(&mut self) -> io::Result<bool> {
        let (holdings, holding) = (&*self.holdings, &self.holding);
        let is_paused = holdings.deps.quiet_hours.now().is_some() || clock::steady() < self.pull_at;
        if is_paused || !self.is_connected() || holding.standing().is_frozen() {
            return Ok(false);
        }
        let takes_new = holdings.refusal(holding).is_none();
        let due = holding.index.lock().due(takes_new, clock::steady());
        if due.is_empty() {
            holding.activity.lock().is_full = false;
            return Ok(false);
        }
        let turn = holdings.turns.acquire().await;
        let mut batch = Box::pin(Batch::new(holdings, holding).run(due));
        let in_time = timeout(MAX_TURN, &mut batch).await;
        drop(turn);
        let result = match in_time {
            Ok(result) => result,
            Err(_) => batch.await,
        };
        let is_full = matches!(result, Err(Stop::NoSpace));
        holding.activity.lock().is_full = is_full;
        match result {
            Ok(()) => return Ok(true),
            Err(Stop::Disk(error)) => return Err(error),
            Err(Stop::NoSpace) => {
                self.pull_at = clock::steady().plus_ms(NO_SPACE_MS);
                holdings.report_shortage(holding);
            }
            Err(_) => {}
        }
        Ok(false)
    }

    async fn notify(&mut self) -> io::Result<()> {
        if !self.is_connected() {
            return Ok(());
        }
        let (holding, status) = (&self.holding, self.holdings.status(&self.holding));
        let news = self.news(&status);
        if self.sent.as_ref() == Some(&news) {
            return Ok(());
        }
        let is_untold = matches!(news.ending, Some(Ending::Untold(_))) && status.ends_at.is_some();
        match self.holdings.deps.net.ask_encrypted(&holding.owner, &Request::Notice(status)).await {
            Ok(Response::Done) if is_untold => {
                holding
                    .change(|holding| holding.edit(|arrangement| arrangement.note_told(clock::now())))
                    .await?;
                // The end is sooner now.
                holding.changed.notify_one();
            }
            Ok(Response::Done) => self.sent = Some(news),
            Ok(_) | Err(_) => {}
        }
        Ok(())
    }

    fn news(&self, status: &Status) -> News {
        let lacks_space = self.holdings.lacking_bytes(&self.holding) > 0;
        let objects = self.holding.activity.lock().news;
        News {
            consent: status.consent,
            frozen: status.frozen,
            ending: self.holding.arrangement().ending,
            released: status.released.clone(),
            objects,
            space: lacks_space.then(|| status.free_bytes.leading_zeros()),
        }
    }

    fn is_connected(&self) -> bool {
        self.holdings.deps.fetch.is_connected(&self.holding.owner)
    }
}
