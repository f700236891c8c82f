//! Starts all parts of a node, connects them, and stops them in reverse order.

use std::{fs, path::Path, sync::Arc, time::Duration};

use anyhow::{Context, Result, ensure};
use horahora_accounts::Accounts;
use horahora_app::{
    comments::Community,
    config::Config,
    interest,
    moderation::{Measures, Moderation},
    uploads::{self, Uploads},
};
use horahora_archive::{
    audience::Audience,
    claims,
    deletion::Gate,
    jobs::{self, Jobs},
    requests::Requests,
    safety::Safety,
    sharing::Sharing,
};
use horahora_http::{AppState, Auth, NodeParts};
use horahora_ledger::{
    announce::DhtAnnouncer,
    catalogue::Catalogue,
    events::{Event, Events},
    feeds::Feeds,
    groups::Groups,
    in_progress::CapturesInProgress,
};
use horahora_media::recipe::sample_args;
use horahora_net::{
    BlobProvider, FeedSync, Limits, Net, NetOptions, Peers, SyncDeps,
    bandwidth::QuietHours,
    claims::{Claims, Command},
    fetch::Fetch,
};
use horahora_protocol::NodeKey;
use horahora_replication::{
    handover::{self, Handovers},
    mirror::{self, Mirror},
    own_disk,
    peer_backup::{self, PeerBackups},
    preview,
    recovery::Recovery,
    rules,
    scrub::Scrub,
    statistics::History,
    storage_check::{self, StorageChecks},
};
use horahora_search::Search;
use horahora_sources::Ingest;
use horahora_storage::{
    blobs::{BlobError, Blobs},
    data_usage::DataUsage,
    db::Store,
    tables::{Code, OWN_FEED, OWN_FEED_KEY},
};
use horahora_system::{
    clock, disk::BLOBS, identity, logs::Logs, mounts, notify::Notify, tasks::Tasks, tools::Tools,
};
use tokio::{net::TcpListener, sync::mpsc};
use tokio_util::sync::CancellationToken;

mod restarts;

/// File with the address of a running node's web interface, for programs on this computer.
pub const ADDRESS_FILE: &str = "api-address";

/// Time limit for open requests when the node stops.
const LAST_ANSWERS: Duration = Duration::from_secs(5);

/// The next step after a node has stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExitAction {
    /// The program ends.
    Stop,
    /// The node restarts with the current settings.
    Restart,
}

/// Runs a node until `shutdown` completes or a restart is requested. `announce` receives its web address and a login link.
///
/// # Errors
/// If the node cannot start. The message says what to do.
pub async fn run(
    config: Config,
    listener: TcpListener,
    shutdown: impl Future<Output = ()>,
    logs: Logs,
    announce: impl FnOnce(&str, &str),
) -> Result<ExitAction> {
    let dir = &config.data_dir;
    let (store, blobs) = open_storage(&config).await?;
    let is_new = store.get(&OWN_FEED, OWN_FEED_KEY)?.is_none();
    let key = Arc::new(own_key(dir, &store)?);
    let (tasks, announcer) = (Tasks::default(), DhtAnnouncer::default());
    blobs.start(&tasks);
    let (events, told, me) = (Events::default(), announcer.clone(), key.node_id());
    let groups = Groups::open(store.clone(), &key)?;
    let (own, all, name) = (Arc::clone(&key), groups.clone(), &config.name);
    let catalogue =
        Catalogue::open(store.clone(), blobs.clone(), events.clone(), told, all.clone(), me).await?;
    let feeds = Feeds::open(own, store.clone(), blobs.clone(), catalogue.clone(), all, name).await?;
    let in_progress = CapturesInProgress::new(Arc::clone(&key));
    let (claims, commands) = Claims::new();
    let provider = BlobProvider::new(blobs.clone(), catalogue.clone(), in_progress.clone());
    let quiet_hours =
        QuietHours::open(store.clone(), config.settings.clone(), DataUsage::open(store.clone())?)?;
    quiet_hours.meter().start(&tasks);
    let (net, incoming) = Net::open(&key, net_options(&config, &quiet_hours), &store, provider, &tasks)?;
    let fetch = Fetch::new(blobs.clone(), net.clone(), catalogue.clone(), tasks.clone());

    let tools = Tools::open(config.tools_dir.clone(), config.updates, config.hardware, &tasks)
        .testing_encoder(sample_args());
    let sync_deps = SyncDeps {
        key: Arc::clone(&key),
        name: config.name.clone(),
        dir: dir.clone(),
        net: net.clone(),
        feeds: feeds.clone(),
        groups: groups.clone(),
        catalogue: catalogue.clone(),
        in_progress: in_progress.clone(),
        claims: claims.clone(),
        events: events.clone(),
        share: config.share.clone(),
        quiet_hours: quiet_hours.clone(),
        tasks: tasks.clone(),
    };
    let (jobs, ingest) = open_jobs(&config, &sync_deps, &store, &blobs, &fetch, &quiet_hours, &tools)?;
    let requests = Requests::open(store.clone(), feeds.clone(), ingest, jobs.clone(), events.clone())?;
    let search = Search::open(store.clone(), catalogue.clone(), events.clone(), &dir.join("search"))?;
    let community =
        Community::new(store.clone(), feeds.clone(), groups.clone(), catalogue.clone(), events.clone());
    let measures = Measures::new(store.clone(), feeds.clone(), catalogue.clone(), events.clone());
    let accounts = Accounts::new(store.clone());
    let uploads = open_uploads(&config, &store, &jobs, &accounts, &events, &tasks)?;
    let auth =
        Auth::new(identity::api_token(&dir.join("api-token"))?, config.hosts.clone(), accounts.clone());
    start_work(&jobs, &requests, config.rechecks, &tasks);
    search.start(&tasks);
    community.start(&tasks);
    measures.start(&tasks);
    let (mirror, storage_checks, history, peer_backups) =
        start_replication(&sync_deps, &store, &jobs, &fetch);
    let sharing = start_sharing(&sync_deps, &store, &jobs, &requests, is_new)?;
    let recovery = recovery(&sync_deps, &jobs, &config);
    let (sync, handovers) = start_sync(sync_deps, &store, &jobs, |deps| FeedSync::start(deps, incoming))?;
    // The state is too large to be a part of every future that passes it on.
    let state = Arc::new(AppState::new(NodeParts {
        key,
        sharing,
        handovers,
        lost: recovery.start(&tasks),
        scrub: Scrub::new(&store, &blobs, &catalogue, &fetch, &jobs),
        moderation: Moderation::new(store.clone()),
        measures,
        mirror,
        storage_checks,
        store,
        blobs,
        feeds,
        groups,
        catalogue,
        claims,
        community,
        in_progress,
        fetch,
        announcer,
        sync,
        jobs,
        requests,
        search,
        tools,
        net,
        events,
        quiet_hours,
        notify: Notify::default(),
        uploads,
        accounts,
        auth: Arc::new(auth),
        name: config.name.clone(),
        history,
        peer_backups,
        logs,
        config: config.clone(),
        restart: CancellationToken::new(),
    }));
    start_claims(&state, commands, &tasks);
    run_until_exit(listener, state, shutdown, &tasks, announce).await
}

fn recovery(deps: &SyncDeps, jobs: &Jobs, config: &Config) -> Recovery {
    Recovery {
        catalogue: deps.catalogue.clone(),
        feeds: deps.feeds.clone(),
        jobs: jobs.clone(),
        disk: config.space.clone(),
        events: deps.events.clone(),
    }
}

/// Starts the exchange of feeds, and the handovers that depend on it.
fn start_sync(
    deps: SyncDeps,
    store: &Store,
    jobs: &Jobs,
    start: impl FnOnce(SyncDeps) -> FeedSync,
) -> Result<(FeedSync, Handovers)> {
    let (catalogue, feeds, net) = (deps.catalogue.clone(), deps.feeds.clone(), deps.net.clone());
    let (store, safety, events, tasks) =
        (store.clone(), jobs.safety().clone(), deps.events.clone(), deps.tasks.clone());
    let sync = start(deps);
    let deps = handover::Deps { store, catalogue, feeds, safety, net, sync: sync.clone(), events, tasks };
    Ok((sync, Handovers::start(deps)?))
}

/// Opens the database and the blobs, unless the disk with the blobs is missing.
async fn open_storage(config: &Config) -> Result<(Store, Blobs)> {
    let dir = &config.data_dir;
    horahora_app::rebuild::ensure_database(dir)?;
    if !dir.join("db").exists() {
        own_disk::check_videos(dir, None, config.bucket.is_some())?;
    }
    let store = Store::open(&dir.join("db"))?;
    own_disk::check_videos(dir, Some(&store), config.bucket.is_some())?;
    horahora_app::rebuild::mend_times(&store, clock::now())?;
    let blobs = Blobs::open(&dir.join(BLOBS))?.within(config.space.clone());
    config.space.label().accept().map_err(BlobError::from)?;
    mounts::remember(dir);
    Ok((store, blobs.beside(config.bucket.clone()).await?.sharing(config.shared_blobs.clone())))
}

/// Starts the tasks for the rules and previews of groups, and returns the handle that changes who has a video.
fn start_sharing(
    deps: &SyncDeps,
    store: &Store,
    jobs: &Jobs,
    requests: &Requests,
    is_new: bool,
) -> Result<Sharing> {
    rules::start(store.clone(), deps.feeds.clone(), deps.groups.clone(), &deps.tasks);
    let (groups, safety) = (deps.groups.clone(), jobs.safety().clone());
    deps.net
        .previews()
        .serve(move |node, invite| preview::of_invitation(&groups, &safety, node, invite), &deps.tasks)?;
    let sharing = Sharing {
        store: store.clone(),
        feeds: deps.feeds.clone(),
        catalogue: deps.catalogue.clone(),
        jobs: jobs.clone(),
        requests: requests.clone(),
        events: deps.events.clone(),
        tasks: deps.tasks.clone(),
    };
    if is_new {
        tracing::info!("created a new node in {}", deps.dir.display());
        sharing.mark_reviewed()?;
    }
    Ok(sharing)
}

/// Loads the node's key. Only a data folder without a node gets a new one.
fn own_key(dir: &Path, store: &Store) -> Result<NodeKey> {
    let file = dir.join("identity.key");
    ensure!(
        file.exists() || store.get(&OWN_FEED, OWN_FEED_KEY)?.is_none(),
        "the node's key identity.key is missing in {}. Restore it from a backup or from the folder that you moved the \
         node to. To start a new node, use an empty data folder",
        dir.display()
    );
    identity::load_or_create(&file)
}

fn open_jobs(
    config: &Config,
    sync_deps: &SyncDeps,
    store: &Store,
    blobs: &Blobs,
    fetch: &Fetch,
    quiet_hours: &QuietHours,
    tools: &Tools,
) -> Result<(Jobs, Ingest)> {
    let (settings, meter) = (config.settings.clone(), quiet_hours.meter().clone());
    let ingest = Ingest::open(tools.clone(), settings, meter, store.clone(), &config.data_dir)?;
    let (catalogue, feeds) = (sync_deps.catalogue.clone(), sync_deps.feeds.clone());
    let safety = Safety::new(store.clone(), catalogue.clone(), sync_deps.net.clone(), config.share.clone());
    let gate = Gate {
        store: store.clone(),
        blobs: blobs.clone(),
        catalogue: catalogue.clone(),
        safety: safety.clone(),
        fetch: fetch.clone(),
        ingest: ingest.clone(),
        users: interest::of_users(store.clone(), Accounts::new(store.clone())),
    };
    let state = jobs::Deps {
        audience: Audience::new(
            store.clone(),
            feeds,
            catalogue,
            sync_deps.in_progress.clone(),
            config.settings.clone(),
        ),
        safety,
        gate,
        key: Arc::clone(&sync_deps.key),
        store: store.clone(),
        blobs: blobs.clone(),
        feeds: sync_deps.feeds.clone(),
        ingest: ingest.clone(),
        tools: tools.clone(),
        events: sync_deps.events.clone(),
        catalogue: sync_deps.catalogue.clone(),
        in_progress: sync_deps.in_progress.clone(),
        fetch: fetch.clone(),
        claims: sync_deps.claims.clone(),
        quiet_hours: quiet_hours.clone(),
        adopt: config.adopt,
        av1: config.av1,
        encoders: config.encoders,
        disk: config.space.clone(),
        tasks: sync_deps.tasks.clone(),
        dir: config.data_dir.join("jobs"),
    };
    Ok((Jobs::open(state)?, ingest))
}

fn open_uploads(
    config: &Config,
    store: &Store,
    jobs: &Jobs,
    accounts: &Accounts,
    events: &Events,
    tasks: &Tasks,
) -> Result<Uploads> {
    Ok(Uploads::open(uploads::Deps {
        store: store.clone(),
        jobs: jobs.clone(),
        accounts: accounts.clone(),
        space: config.space.clone(),
        events: events.clone(),
        tasks: tasks.clone(),
        dir: config.data_dir.join("uploads"),
    })?)
}

/// Starts the tasks that need the whole node, and serves the web interface until a shutdown or a restart is requested.
async fn run_until_exit(
    listener: TcpListener,
    state: Arc<AppState>,
    shutdown: impl Future<Output = ()>,
    tasks: &Tasks,
    announce: impl FnOnce(&str, &str),
) -> Result<ExitAction> {
    watch_network(&state, tasks);
    state.scrub.start(tasks);
    restarts::start(&state, tasks);
    retry_after_new_settings(&state, tasks);
    report_tools(&state.tools, &state.events, tasks);
    let (restart, meter) = (state.restart.clone(), state.quiet_hours.meter().clone());
    let ends = async {
        tokio::select! {
            () = shutdown => {}
            () = restart.cancelled() => tracing::info!("restarting the node"),
        }
    };
    let page = format!("http://{}", reachable(listener.local_addr()?));
    let login = format!("{page}/login?key={}", state.auth.login_key());
    let (stop, file) = (tasks.stopping(), state.config.data_dir.join(ADDRESS_FILE));
    state.cleaner.start(tasks);
    state.notifier.start(tasks);
    let serve = crate::router::serve(listener, state, stop.clone());
    fs::write(&file, &page).with_context(|| format!("could not write {}", file.display()))?;
    announce(&page, &login);
    serve_until(serve, ends, &stop).await;
    let _ = fs::remove_file(file);
    tasks.stop().await;
    if let Err(error) = meter.keep() {
        tracing::warn!("could not save the data usage: {error}");
    }
    Ok(if restart.is_cancelled() { ExitAction::Restart } else { ExitAction::Stop })
}

fn net_options(config: &Config, quiet_hours: &QuietHours) -> NetOptions {
    let (listen, peers) = (config.listen.clone(), config.peers.clone());
    let limits = Limits::new(config.settings.clone(), Some(quiet_hours.clone()));
    NetOptions { listen, peers, mdns: config.mdns, relay: config.relay, limits }
}

/// Serves requests until the shutdown. Open requests then get a short time to finish.
async fn serve_until(
    serve: impl Future<Output = ()>,
    shutdown: impl Future<Output = ()>,
    stop: &CancellationToken,
) {
    tokio::pin!(serve);
    tokio::select! {
        biased;
        () = &mut serve => {}
        () = shutdown => {
            stop.cancel();
            // A slow viewer must not delay the shutdown.
            let _ = tokio::time::timeout(LAST_ANSWERS, serve).await;
        }
    }
}

/// Starts sharing jobs with other nodes.
fn start_claims(state: &AppState, commands: mpsc::Receiver<Command>, tasks: &Tasks) {
    let deps = claims::Deps {
        key: Arc::clone(&state.key),
        store: state.store.clone(),
        feeds: state.feeds.clone(),
        groups: state.groups.clone(),
        catalogue: state.catalogue.clone(),
        fetch: state.fetch.clone(),
        jobs: state.jobs.clone(),
        sync: state.sync.clone(),
        events: state.events.clone(),
        tasks: tasks.clone(),
    };
    claims::start(deps, state.claims.clone(), commands);
}

/// Starts the tasks that keep copies for groups, check the copies of other nodes, and record statistics.
fn start_replication(
    sync_deps: &SyncDeps,
    store: &Store,
    jobs: &Jobs,
    fetch: &Fetch,
) -> (Mirror, StorageChecks, History, PeerBackups) {
    let mirror = Mirror::new(mirror::Deps {
        store: store.clone(),
        catalogue: sync_deps.catalogue.clone(),
        groups: sync_deps.groups.clone(),
        feeds: sync_deps.feeds.clone(),
        jobs: jobs.clone(),
        net: sync_deps.net.clone(),
        share: sync_deps.share.clone(),
        me: sync_deps.key.node_id(),
    });
    mirror.start(&sync_deps.tasks);
    let storage_checks = StorageChecks::new(storage_check::Deps {
        store: store.clone(),
        catalogue: sync_deps.catalogue.clone(),
        groups: sync_deps.groups.clone(),
        fetch: fetch.clone(),
        net: sync_deps.net.clone(),
        share: sync_deps.share.clone(),
    });
    storage_checks.start(&sync_deps.tasks);
    let space = sync_deps.share.space.clone();
    let history = History::new(
        store.clone(),
        sync_deps.catalogue.clone(),
        jobs.safety().clone(),
        sync_deps.net.clone(),
        space,
    );
    history.start(&sync_deps.tasks);
    let peer_backups = PeerBackups::new(peer_backup::Deps {
        dir: sync_deps.dir.clone(),
        key: Arc::clone(&sync_deps.key),
        store: store.clone(),
        groups: sync_deps.groups.clone(),
        net: sync_deps.net.clone(),
    });
    peer_backups.start(&sync_deps.tasks);
    (mirror, storage_checks, history, peer_backups)
}

/// Retries jobs when the settings change that they were waiting for.
fn retry_after_new_settings(state: &AppState, tasks: &Tasks) {
    let mut changes = state.config.settings.changes();
    let (jobs, events) = (state.jobs.clone(), state.events.clone());
    tasks.spawn("settings", async move {
        let mut before = changes.borrow().source.clone();
        while changes.changed().await.is_ok() {
            let now = changes.borrow_and_update().source.clone();
            if now != before
                && let Err(error) = jobs.try_again(&[Code::Transient, Code::Budget, Code::Refused])
            {
                tracing::error!("could not read the jobs: {error}");
            }
            before = now;
            jobs.wake();
            events.emit(Event::Jobs);
        }
    });
}

fn start_work(jobs: &Jobs, requests: &Requests, looks: bool, tasks: &Tasks) {
    jobs.start(tasks);
    if looks {
        jobs.follow_looks(tasks);
    }
    requests.start(tasks);
}

/// Notifies open pages of the installation progress of the tools.
fn report_tools(tools: &Tools, events: &Events, tasks: &Tasks) {
    let (mut status, events) = (tools.status(), events.clone());
    tasks.spawn("tools-events", async move {
        while status.changed().await.is_ok() {
            let now = status.borrow_and_update().clone();
            events.emit(Event::Tools(now));
        }
    });
}

/// Announces this node's videos to the network, and retries jobs when a node connects that may have the missing data.
fn watch_network(state: &AppState, tasks: &Tasks) {
    horahora_net::announce(state.announcer.clone(), state.net.clone(), tasks);
    let catalogue = state.catalogue.clone();
    tasks.spawn("provide-all", async move {
        if let Err(error) = catalogue.announcer.announce_all().await {
            tracing::error!("could not announce this node's videos to the network: {error}");
        }
    });
    let (jobs, mut peers) = (state.jobs.clone(), state.net.peers_changed());
    tasks.spawn("holders-come", async move {
        let speaking = |peers: &Peers| peers.values().filter(|peer| peer.is_compatible).count();
        let mut known = 0;
        while peers.changed().await.is_ok() {
            let now = speaking(&peers.borrow_and_update());
            if now > known
                && let Err(error) = jobs.retry_waiting_copies()
            {
                tracing::error!("could not read the jobs: {error}");
            }
            known = now;
        }
    });
}

/// The address to open in a browser on this computer.
fn reachable(mut address: std::net::SocketAddr) -> std::net::SocketAddr {
    if address.ip().is_unspecified() {
        address.set_ip(std::net::Ipv4Addr::LOCALHOST.into());
    }
    address
}
