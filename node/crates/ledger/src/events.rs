//! Progress of running jobs, and events for open pages of the web interface.
//!
//! Nothing here is stored. A page that misses events requests the current state again.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::{Cid, NodeId, Timestamp, VideoId};
use horahora_storage::tables::State;
use horahora_system::{clock, tools::ToolStatus};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::broadcast;

mod step;

pub use step::Step;

/// Number of events that a slow page can be behind. After that it reloads its data.
const MAX_QUEUED: usize = 256;
/// Smallest change of progress that is reported. A progress bar cannot show smaller ones.
const MIN_CHANGE: f64 = 0.002;

/// A change that open pages are notified of. `Jobs`, `Videos` and `Nodes` mean that any of them may have changed.
#[derive(Debug, Clone)]
pub enum Event {
    Tools(Vec<ToolStatus>),
    Request(Cid),
    Jobs,
    JobState { id: String, state: State, video: Option<VideoId> },
    JobProgress { id: String, progress: Progress },
    JobClaimed(Option<String>),
    Videos,
    Video(VideoId),
    VideoState { id: VideoId, state: State, manifest: Option<Cid> },
    Nodes,
    Node(NodeId),
    Copies(Option<NodeId>),
    Posts(Option<VideoId>),
    Approvals,
    Report(String),
    Upload(String),
    ImportPreview { checked: usize, found: usize },
}

impl Event {
    /// The name on the event stream.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Tools(_) => "tools",
            Self::Request(_) => "request",
            Self::Jobs | Self::JobState { .. } | Self::JobProgress { .. } | Self::JobClaimed(_) => "job",
            Self::Videos | Self::Video(_) | Self::VideoState { .. } => "video",
            Self::Nodes | Self::Node(_) => "node",
            Self::Copies(_) => "copies",
            Self::Posts(_) => "said",
            Self::Approvals => "approval",
            Self::Report(_) => "report",
            Self::Upload(_) => "upload",
            Self::ImportPreview { .. } => "preview",
        }
    }

    /// The data on the event stream.
    #[must_use]
    pub fn data(&self) -> Value {
        match self {
            Self::Tools(tools) => json!({ "tools": tools }),
            Self::Request(id) => json!({ "id": id.to_string() }),
            Self::JobState { id, state, video } => json!({ "id": id, "state": state, "video": video }),
            Self::JobProgress { id, progress } => {
                json!({ "id": id, "progress": progress.fraction, "doing": progress.step.to_string() })
            }
            Self::JobClaimed(id) => json!({ "id": id, "state": "claimed" }),
            Self::Video(id) | Self::Posts(Some(id)) => json!({ "id": id }),
            Self::VideoState { id, state, manifest } => {
                json!({ "id": id, "state": state, "manifest": manifest.map(|cid| cid.to_string()) })
            }
            Self::Node(id) => json!({ "id": id.to_string() }),
            Self::Copies(Some(node)) => json!({ "node": node.to_string() }),
            Self::Report(id) | Self::Upload(id) => json!({ "id": id }),
            Self::ImportPreview { checked, found } => json!({ "checked": checked, "found": found }),
            Self::Jobs
            | Self::Videos
            | Self::Nodes
            | Self::Copies(None)
            | Self::Posts(None)
            | Self::Approvals => json!({}),
        }
    }
}

/// Progress of a running job.
#[derive(Debug, Clone)]
pub struct Progress {
    /// 0 to 1.
    pub fraction: f64,
    pub step: Step,
}

/// Handle to the progress of jobs and to events. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Events {
    running: Arc<Mutex<BTreeMap<String, Progress>>>,
    sender: broadcast::Sender<Event>,
    /// Time of the last event of each name.
    last: Arc<Mutex<BTreeMap<&'static str, Timestamp>>>,
}

impl Default for Events {
    fn default() -> Self {
        Self { running: Arc::default(), sender: broadcast::Sender::new(MAX_QUEUED), last: Arc::default() }
    }
}

impl Events {
    /// Sends an event to all open pages.
    pub fn emit(&self, event: Event) {
        self.last.lock().insert(event.name(), clock::steady());
        // Sending fails if no page is open, which is fine.
        let _ = self.sender.send(event);
    }

    /// Milliseconds since the last event of each name. Pages compare them with their age, to find changes that they missed
    /// before they subscribed.
    #[must_use]
    pub fn ages_ms(&self) -> BTreeMap<&'static str, u64> {
        let now = clock::steady();
        let last = self.last.lock();
        last.iter().map(|(name, at)| (*name, now.0.saturating_sub(at.0))).collect()
    }

    /// Steady time of the newest event with one of these names, or 0.
    #[must_use]
    pub fn last_of(&self, names: &[&str]) -> Timestamp {
        let last = self.last.lock();
        names.iter().filter_map(|name| last.get(*name)).max().copied().unwrap_or_default()
    }

    #[must_use]
    pub fn subscribe(&self) -> broadcast::Receiver<Event> {
        self.sender.subscribe()
    }

    /// Sets the progress of a job. Pages are notified if the change is visible.
    pub fn progress(&self, job: &str, fraction: f64, step: Step) {
        let mut running = self.running.lock();
        // The texts are compared, because their numbers are rounded.
        let looks_the_same = |shown: &Progress| {
            (shown.fraction - fraction).abs() < MIN_CHANGE && shown.step.to_string() == step.to_string()
        };
        if running.get(job).is_some_and(looks_the_same) {
            return;
        }
        let progress = Progress { fraction, step };
        running.insert(job.to_owned(), progress.clone());
        drop(running);
        self.emit(Event::JobProgress { id: job.to_owned(), progress });
    }

    /// The progress of a job. None if it is not running.
    #[must_use]
    pub fn of(&self, job: &str) -> Option<Progress> {
        self.running.lock().get(job).cloned()
    }

    /// Removes a job that has ended.
    pub fn end(&self, job: &str) {
        self.running.lock().remove(job);
    }
}
