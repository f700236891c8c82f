//! State that all request handlers share: a handle to each part of the node.

use std::{ops::Deref, sync::Arc};

use horahora_accounts::People;
use horahora_app::{
    comments::Community,
    config::Config,
    moderation::{Measures, Moderation},
    uploads::Uploads,
};
use horahora_archive::{jobs::Jobs, requests::Requests, sharing::Sharing};
use horahora_ledger::{
    announce::DhtAnnouncer, catalogue::Catalogue, feeds::Feeds, groups::Groups,
    in_progress::CapturesInProgress,
};
use horahora_net::{FeedSync, Net, bandwidth::QuietHours, claims::Claims, fetch::Fetch};
use horahora_protocol::NodeKey;
use horahora_replication::{
    audit::Audits, handover::Handovers, mirror::Mirror, peer_backup::Deposits, scrub::Scrub,
    statistics::History,
};
use horahora_search::Search;
use horahora_storage::{blobs::Blobs, db::Store};
use horahora_system::{events::Events, logs::Logs, notify::Notify, opaque::Opaque, tools::Tools};
use tokio_util::sync::CancellationToken;

use self::{
    auth::Auth, conversions::Conversions, history_imports::HistoryImports, passes::Passes, popular::Popular,
    replies::Replies, withheld::Withheld,
};

pub(super) mod auth;
pub(super) mod conversions;
pub(super) mod frame;
mod history_imports;
pub(super) mod lookup;
pub(super) mod passes;
pub(super) mod popular;
pub(super) mod replies;
pub(super) mod viewer;
pub(super) mod withheld;

/// The state of the web interface. It also has the fields of [`Services`].
#[derive(Debug)]
pub struct AppState {
    services: Opaque<Services>,
    pub(crate) conversions: Conversions,
    pub(crate) history_imports: HistoryImports,
    pub(crate) passes: Passes,
}

impl AppState {
    /// Puts the parts of a node together.
    #[must_use]
    pub fn new(services: Services) -> Self {
        let conversions = Conversions::open(services.config.data_dir.join(conversions::FOLDER));
        let passes = Passes::new(&services.key);
        Self {
            services: Opaque::new(services),
            conversions,
            passes,
            history_imports: HistoryImports::default(),
        }
    }
}

impl Deref for AppState {
    type Target = Services;

    fn deref(&self) -> &Services {
        &self.services
    }
}

/// Everything that request handlers need.
#[derive(Debug)]
pub struct Services {
    /// The node's key.
    pub key: Arc<NodeKey>,
    /// The database.
    pub store: Store,
    /// Stored data.
    pub blobs: Blobs,
    /// This node's feed.
    pub feeds: Feeds,
    /// Groups of this node.
    pub groups: Groups,
    /// Videos known to this node.
    pub catalogue: Catalogue,
    /// Comments, danmaku and votes.
    pub community: Community,
    /// Captures that are still being made.
    pub growing: CapturesInProgress,
    /// Downloads of blobs from other nodes.
    pub fetch: Fetch,
    /// Announcements in the distributed hash table.
    pub announcer: DhtAnnouncer,
    /// Synchronisation of feeds with other nodes.
    pub sync: FeedSync,
    /// Assignment of jobs in groups.
    pub claims: Claims,
    /// Jobs of this node.
    pub jobs: Jobs,
    /// Requests to archive videos.
    pub requests: Requests,
    /// Search index.
    pub search: Search,
    /// Installation of yt-dlp and ffmpeg.
    pub tools: Tools,
    /// Connections to other nodes.
    pub net: Net,
    /// Progress and events for browsers.
    pub live: Events,
    /// Reports and the moderation log.
    pub moderation: Moderation,
    /// Moderation measures and shared blocklists.
    pub measures: Measures,
    /// Copies kept for groups.
    pub mirror: Mirror,
    /// Members that hand over their videos before they leave.
    pub handovers: Handovers,
    /// Number of lost videos. It notifies when the number rises.
    pub lost: tokio::sync::watch::Receiver<u64>,
    /// Adds archived videos to groups, and withdraws them.
    pub sharing: Sharing,
    /// Storage checks of other nodes.
    pub audits: Audits,
    /// Check and repair of all stored data.
    pub scrub: Scrub,
    /// Files that users upload.
    pub uploads: Uploads,
    /// Accounts on this node.
    pub people: People,
    /// Authentication of requests.
    pub auth: Auth,
    /// The node's name.
    pub name: String,
    /// Health figures over time.
    pub history: History,
    /// Notifications to the node's admin.
    pub notify: Notify,
    /// Pauses and quiet hours.
    pub rest: QuietHours,
    /// Backups of this node on other members.
    pub deposits: Deposits,
    /// Cached rows of the home page.
    pub popular: Popular,
    /// Latest log lines.
    pub logs: Logs,
    /// Cached comments from original sites.
    pub replies: Replies,
    /// Blobs of hidden videos.
    pub withheld: Withheld,
    /// Configuration.
    pub config: Config,
    /// Cancelled to restart the node.
    pub again: CancellationToken,
}

/// The state as handlers receive it.
pub(super) type Shared = axum::extract::State<Arc<AppState>>;
