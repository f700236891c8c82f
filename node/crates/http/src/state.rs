//! State that all request handlers share: the services, and a handle to each part of the node.

use std::{ops::Deref, sync::Arc};

use horahora_accounts::Accounts;
use horahora_app::{
    comments::Community,
    config::Config,
    moderation::{Measures, Moderation},
    services::{names::Names, peers::Peers, visibility::VisibilityRules, visible_comments::VisibleComments},
    uploads::Uploads,
};
use horahora_archive::{jobs::Jobs, requests::Requests, sharing::Sharing};
use horahora_ledger::{
    catalogue::Catalogue, events::Events, feeds::Feeds, groups::Groups, in_progress::CapturesInProgress,
};
use horahora_net::{FeedSync, Net, bandwidth::QuietHours, claims::Claims, fetch::Fetch};
use horahora_protocol::NodeKey;
use horahora_replication::{
    handover::Handovers, mirror::Mirror, peer_backup::PeerBackups, scrub::Scrub, statistics::History,
    storage_check::StorageChecks,
};
use horahora_search::Search;
use horahora_server::https::Https;
use horahora_storage::{blobs::Blobs, db::Store};
use horahora_system::{logs::Logs, notify::Notify, opaque::Opaque, tools::Tools};
use tokio_util::sync::CancellationToken;

use crate::{
    media::download::DownloadFolder,
    services::{
        approvals::Approvals, archiving::Archiving, browsing::Browsing, cleaner::Cleaner, comments::Comments,
        copies::Copies, creators::Creators, decisions::Decisions, finding::Finding,
        follow_links::FollowLinks, following::Following, health::Health, hidden_blobs::HiddenBlobs,
        job_status::JobStatus, list_checks::ListChecks, logins::Logins, media_files::MediaFiles,
        memberships::Memberships, notifier::Notifier, publishing::Publishing, reports::Reports,
        settings::Settings, text_reader::TextReader, user_uploads::UserUploads, video_history::VideoHistory,
        video_links::VideoLinks, videos::Videos, wanted::Wanted,
    },
    services::{link_sharing::LinkSharing, link_suggestions::LinkSuggestions},
    state::{
        auth::Auth, conversions::Conversions, history_imports::HistoryImports, passes::Passes,
        popular::Popular, replies::Replies, selections::Selections,
    },
};

pub mod auth;
pub mod conversions;
pub mod frame;
pub mod history_imports;
pub mod passes;
pub mod popular;
pub mod replies;
pub mod selections;
pub mod viewer;

/// The services and caches that handlers use. It also has the fields of [`NodeParts`].
#[derive(Debug)]
pub struct AppState {
    parts: Opaque<NodeParts>,
    pub(crate) conversions: Arc<Conversions>,
    pub history_imports: HistoryImports,
    pub passes: Passes,
    pub popular: Popular,
    pub replies: Replies,
    pub(crate) selections: Selections,
    pub logins: Logins,
    pub approvals: Approvals,
    pub archiving: Archiving,
    pub browsing: Browsing,
    pub cleaner: Cleaner,
    pub comments: Comments,
    pub copies: Copies,
    pub creators: Creators,
    pub decisions: Decisions,
    pub(crate) download_folder: DownloadFolder,
    pub follow_links: FollowLinks,
    pub finding: Finding,
    pub following: Following,
    pub health: Health,
    pub(crate) hidden_blobs: HiddenBlobs,
    pub job_status: JobStatus,
    pub link_sharing: LinkSharing,
    pub link_suggestions: LinkSuggestions,
    pub list_checks: ListChecks,
    pub media: MediaFiles,
    pub memberships: Memberships,
    pub names: Names,
    pub notifier: Notifier,
    pub peers: Peers,
    pub publishing: Publishing,
    pub reports: Reports,
    pub settings: Settings,
    pub text_reader: TextReader,
    pub subscriptions: crate::services::subscriptions::Subscriptions,
    pub user_uploads: UserUploads,
    pub video_links: VideoLinks,
    pub video_history: VideoHistory,
    pub videos: Videos,
    pub visibility: VisibilityRules,
    pub visible_comments: VisibleComments,
    pub wanted: Wanted,
}

impl AppState {
    #[must_use]
    pub fn new(parts: NodeParts) -> Self {
        let conversions = Arc::new(Conversions::open(parts.config.data_dir.join(conversions::FOLDER)));
        let passes = Passes::new(&parts.key);
        let NodeParts { catalogue, community, feeds, jobs, name, net, sync, .. } = &parts;
        let visibility =
            VisibilityRules { catalogue: catalogue.clone(), feeds: feeds.clone(), jobs: jobs.clone() };
        let names =
            Names { catalogue: catalogue.clone(), name: name.clone(), net: net.clone(), sync: sync.clone() };
        let visible_comments = VisibleComments {
            catalogue: catalogue.clone(),
            community: community.clone(),
            visibility: visibility.clone(),
        };
        let videos = Videos::new(&parts, &names, &visibility);
        let memberships = Memberships::new(&parts);
        let copies = Copies::new(&parts, &memberships, &names, &videos, &visibility);
        let health = Health::new(&parts, &copies, &names);
        let settings = Settings::new(&parts);
        let download_folder = DownloadFolder::new(&parts, &videos);
        Self {
            logins: Logins::new(&parts),
            approvals: Approvals::new(&parts, &names),
            archiving: Archiving::new(&parts, &visibility),
            browsing: Browsing::new(&parts, &visibility),
            cleaner: Cleaner::new(&parts, &conversions, &download_folder, &videos),
            comments: Comments::new(&parts, &videos, &visible_comments),
            creators: Creators::new(&parts, &visibility),
            decisions: Decisions::new(&parts, &names, &videos),
            follow_links: FollowLinks::new(&parts, &videos),
            finding: Finding::new(&parts, &visibility),
            following: Following::new(&parts, &memberships, &visibility),
            subscriptions: crate::services::subscriptions::Subscriptions::new(&parts, &visibility),
            hidden_blobs: HiddenBlobs::new(&parts, &visibility),
            job_status: JobStatus::new(&parts, &visibility),
            link_sharing: LinkSharing::new(&parts, &videos, &visibility),
            link_suggestions: LinkSuggestions::new(&parts, &visibility),
            list_checks: ListChecks::new(&parts, &visibility),
            media: MediaFiles::new(&parts, &videos),
            notifier: Notifier::new(&parts, &health),
            peers: Peers {
                catalogue: catalogue.clone(),
                feeds: feeds.clone(),
                net: net.clone(),
                sync: sync.clone(),
                names: names.clone(),
            },
            publishing: Publishing::new(&parts, &memberships, &settings, &videos),
            reports: Reports::new(&parts, &videos),
            text_reader: TextReader::new(&parts, &visible_comments),
            user_uploads: UserUploads::new(&parts, &memberships),
            video_links: VideoLinks::new(&parts, &visibility),
            video_history: VideoHistory::new(&parts, &visibility),
            wanted: Wanted::new(&parts, &visibility),
            visibility,
            names,
            visible_comments,
            videos,
            memberships,
            copies,
            health,
            settings,
            download_folder,
            parts: Opaque::new(parts),
            conversions,
            passes,
            history_imports: HistoryImports::default(),
            popular: Popular::default(),
            replies: Replies::default(),
            selections: Selections::default(),
        }
    }
}

impl Deref for AppState {
    type Target = NodeParts;

    fn deref(&self) -> &NodeParts {
        &self.parts
    }
}

/// A handle to each part of the running node.
#[derive(Debug)]
pub struct NodeParts {
    pub key: Arc<NodeKey>,
    pub store: Store,
    /// Stored data.
    pub blobs: Blobs,
    /// This node's feed.
    pub feeds: Feeds,
    pub groups: Groups,
    /// Videos known to this node.
    pub catalogue: Catalogue,
    /// Comments, danmaku and votes.
    pub community: Community,
    /// Captures that are still being made.
    pub in_progress: CapturesInProgress,
    /// Downloads of blobs from other nodes.
    pub fetch: Fetch,
    /// Synchronisation of feeds with other nodes.
    pub sync: FeedSync,
    /// Assignment of jobs in groups.
    pub claims: Claims,
    pub jobs: Jobs,
    /// Requests to archive videos.
    pub requests: Requests,
    pub search: Search,
    /// Installation of yt-dlp and ffmpeg.
    pub tools: Tools,
    /// Connections to other nodes.
    pub net: Net,
    /// Progress and events for browsers.
    pub events: Events,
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
    pub storage_checks: StorageChecks,
    /// Check and repair of all stored data.
    pub scrub: Scrub,
    /// Files that users upload.
    pub uploads: Uploads,
    pub accounts: Accounts,
    /// Authentication of requests.
    pub auth: Arc<Auth>,
    /// Ports and certificate for HTTPS.
    pub https: Https,
    pub name: String,
    /// Health figures over time.
    pub history: History,
    /// Notifications to the node's admin.
    pub notify: Notify,
    /// Pauses and quiet hours.
    pub quiet_hours: QuietHours,
    /// Backups of this node on other members.
    pub peer_backups: PeerBackups,
    /// Latest log lines.
    pub logs: Logs,
    pub config: Config,
    /// Cancelled to restart the node.
    pub restart: CancellationToken,
}

/// The state as handlers receive it.
pub type Shared = axum::extract::State<Arc<AppState>>;

/// Ends open event streams when the node stops.
#[derive(Debug, Clone)]
pub struct Stop(pub CancellationToken);
