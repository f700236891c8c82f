//! Progress of running jobs, and events for open pages of the web interface.
//!
//! Nothing here is stored. A page that misses events requests the current state again.

use std::{
    collections::BTreeMap,
    fmt::Display,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use horahora_protocol::Timestamp;
use serde_json::Value;
use tokio::sync::broadcast;

use crate::clock;

/// Number of events that a slow page can be behind. After that it reloads its data.
const QUEUE: usize = 256;
/// Smallest change of progress that is reported. A progress bar cannot show smaller ones.
const STEP: f64 = 0.002;

/// A change that open pages are notified of.
#[derive(Debug, Clone)]
pub struct Event {
    /// `tools`, `request`, `job` or `video`.
    pub name: &'static str,
    /// Details of the change.
    pub data: Value,
}

/// Progress of a running job.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Progress {
    /// 0 to 1.
    pub fraction: f64,
    /// The current step, for people.
    pub doing: String,
}

/// Handle to the progress of jobs and to events. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Events {
    running: Arc<Mutex<BTreeMap<String, Progress>>>,
    events: broadcast::Sender<Event>,
    /// Time of the last event of each name.
    last: Arc<Mutex<BTreeMap<&'static str, Timestamp>>>,
}

impl Default for Events {
    fn default() -> Self {
        Self { running: Arc::default(), events: broadcast::Sender::new(QUEUE), last: Arc::default() }
    }
}

impl Events {
    /// Sends an event to all open pages.
    pub fn tell(&self, name: &'static str, data: Value) {
        self.last.lock().unwrap_or_else(PoisonError::into_inner).insert(name, clock::steady());
        // Sending fails if no page is open, which is fine.
        let _ = self.events.send(Event { name, data });
    }

    /// Milliseconds since the last event of each name. Pages compare them with their age, to find changes that they missed
    /// before they subscribed.
    #[must_use]
    pub fn ages_ms(&self) -> BTreeMap<&'static str, u64> {
        let now = clock::steady();
        let last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        last.iter().map(|(name, at)| (*name, now.0.saturating_sub(at.0))).collect()
    }

    /// Subscribes to events.
    #[must_use]
    pub fn listen(&self) -> broadcast::Receiver<Event> {
        self.events.subscribe()
    }

    /// Sets the progress of a job. Pages are notified if the change is visible.
    pub fn progress(&self, job: &str, fraction: f64, step: impl Display) {
        let doing = step.to_string();
        let mut running = self.running();
        let now = running.entry(job.to_owned()).or_default();
        if (now.fraction - fraction).abs() < STEP && now.doing == doing {
            return;
        }
        *now = Progress { fraction, doing: doing.clone() };
        drop(running);
        self.tell("job", serde_json::json!({ "id": job, "progress": fraction, "doing": doing }));
    }

    /// The progress of a job. None if it is not running.
    #[must_use]
    pub fn of(&self, job: &str) -> Option<Progress> {
        self.running().get(job).cloned()
    }

    /// Removes a job that has ended.
    pub fn end(&self, job: &str) {
        self.running().remove(job);
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<String, Progress>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
