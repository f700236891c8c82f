//! Starts all parts of a node, connects them, and stops them in reverse order.

use std::{fs, sync::Arc, time::Duration};

use anyhow::{Context, Result};
use horahora_accounts::Accounts;
use horahora_archive::{
    audience::Audience,
    claims,
    deletion::Gate,
    group_mirrors::{GroupMirrors, takeover::Takeovers},
    jobs::{self, Jobs},
    lookup::CopyLookup,
    proofs::Prover,
    requests::Requests,
    safety::Safety,
    sharing::Sharing,
    wanted::WantedList,
};
use horahora_encrypted::EncryptedCopies;
use horahora_http_server::https::Https;
use horahora_import::{ImportQueue, Imports, folders::Folders};
use horahora_ledger::{
    catalogue::Catalogue,
    events::{Event, Events},
    feeds::{Feeds, confirmation},
    in_progress::CapturesInProgress,
};
use horahora_media::recipe::sample_args;
use horahora_net::{
    BlobProvider, FeedSync, Limits, Net, NetEvents, NetOptions, SyncDeps,
    bandwidth::QuietHours,
    claims::{Claims, Command},
    fetch::Fetch,
};
use horahora_replication::{
    copies::{self, Planner},
    decisions::DecisionLog,
    handover::{self, Handovers},
    member_feeds,
    peer_backup::{self, PeerBackups},
    preview, rules,
    scrub::Scrub,
    statistics::History,
    storage_check::{self, StorageChecks},
    volunteer_checks,
};
use horahora_search::Search;
use horahora_sources::{Ingest, SCRIPTS};
use horahora_storage::{
    data_usage::DataUsage,
    tables::{Code, OWN_FEED, OWN_FEED_KEY},
};
use horahora_system::{identity, logs::Logs, notify::Notify, tasks::Tasks, tools::Tools};
use horahora_user_actions::{
    comments::Community,
    config::Config,
    interest,
    moderation::{Measures, Moderation},
    uploads::{self, Uploads},
};
use horahora_web_services::{AppState, Auth, SharedParts};
use tokio::{net::TcpListener, sync::mpsc};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

mod restarts;
mod storage;

/// File with the address of a running node's web interface, for programs on this computer.
pub const ADDRESS_FILE: &str = "api-address";
/// Exists while the node restarts itself, so that commands wait for it.
pub(crate) const RESTART_FILE: &str = "restarting";

/// Interval between the checks of the pause after a restore. Each may read all captures.
const PUBLIC_PAUSE_INTERVAL: Duration = Duration::from_secs(3_600);
/// Time limit for open changes and their report before the node stops. Container engines kill it after 10 s.
const LAST_CHANGES: Duration = Duration::from_secs(4);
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
    let Some((key, catalogue)) = storage::open(&config).await? else { return Ok(ExitAction::Restart) };
    let store = catalogue.store.clone();
    let is_new = store.get(&OWN_FEED, OWN_FEED_KEY)?.is_none();
    let tasks = Tasks::default();
    catalogue.blobs().start(&tasks);
    let feeds = Feeds::open(Arc::clone(&key), catalogue.clone(), &config.name).await?;
    confirmation::keep_record(&feeds, &tasks).await;
    let in_progress = CapturesInProgress::new(Arc::clone(&key));
    let (claims, commands) = Claims::new();
    let provider = BlobProvider::new(catalogue.blobs().clone(), catalogue.clone(), in_progress.clone());
    let quiet_hours = start_quiet_hours(&config, &catalogue, &tasks)?;
    let (net, incoming) = Net::open(&key, net_options(&config, &quiet_hours), &store, provider, &tasks)?;
    let fetch = new_fetch(&config, &catalogue, &net, &tasks);

    let tools = open_tools(&config, &tasks);
    let sync_deps = SyncDeps {
        key: Arc::clone(&key),
        name: config.name.clone(),
        dir: config.data_dir.clone(),
        net: net.clone(),
        feeds: feeds.clone(),
        groups: catalogue.groups().clone(),
        catalogue: catalogue.clone(),
        in_progress: in_progress.clone(),
        claims: claims.clone(),
        events: catalogue.events.clone(),
        share: config.share.clone(),
        quiet_hours: quiet_hours.clone(),
        tasks: tasks.clone(),
    };
    let deps = job_deps(&config, &sync_deps, &fetch, &tools)?;
    let (jobs, imports) = open_jobs(&deps)?;
    let requests = Requests::open(&deps, jobs.clone())?;
    let search = open_search(&config, &catalogue)?;
    let community = Community::new(feeds.clone(), catalogue.clone(), deps.audience.clone());
    let measures = Measures::new(feeds.clone(), catalogue.clone());
    let accounts = Accounts::new(store.clone());
    let uploads = open_uploads(&config, &sync_deps, &jobs, &imports, &accounts)?;
    let auth = open_auth(&config, &accounts)?;
    let restart = CancellationToken::new();
    let log = start_log(&sync_deps, &restart)?;
    let encrypted = start_encrypted(&config, &sync_deps, &deps, &jobs, &log)?;
    start_work(&config, &deps, &jobs, &requests);
    start_services(&search, &community, &measures, &tasks);
    let replication = start_replication(&sync_deps, &jobs, &deps, &log);
    let sharing = start_sharing(&sync_deps, &deps, &jobs, &requests, is_new)?;
    let (sync, handovers) = start_sync(&config, sync_deps, &deps.gate, &encrypted, incoming)?;

    // The state is too large to be a part of every future that passes it on.
    let state = Arc::new(AppState::new(
        catalogue.clone(),
        SharedParts {
            key,
            folders: Folders::start(&imports, &jobs, &requests, &sharing),
            sharing,
            handovers,
            encrypted,
            lost: replication.planner.lost(),
            group_mirrors: GroupMirrors::start(&deps, &jobs, &sync),
            takeovers: Takeovers::start(&deps, &requests),
            wanted_list: WantedList::new(&deps, &jobs),
            safety: deps.safety,
            gate: deps.gate,
            audience: deps.audience,
            lookup: deps.lookup,
            scrub: Scrub::new(catalogue.clone(), fetch.clone(), jobs.clone(), quiet_hours.clone()),
            moderation: Moderation::new(store.clone()),
            measures,
            planner: replication.planner,
            storage_checks: replication.storage_checks,
            blobs: catalogue.blobs().clone(),
            feeds,
            groups: catalogue.groups().clone(),
            claims,
            community,
            in_progress,
            fetch,
            sync,
            jobs,
            requests,
            search,
            tools,
            net,
            events: catalogue.events.clone(),
            quiet_hours,
            notify: Notify::default(),
            uploads,
            accounts,
            auth: Arc::new(auth),
            https: Https::start(config.https.clone(), &config.data_dir, &tasks),
            name: config.name.clone(),
            history: replication.history,
            peer_backups: replication.peer_backups,
            logs,
            config: config.clone(),
            restart,
            open_changes: TaskTracker::new(),
        },
    ));
    start_claims(&state, &catalogue, commands, &tasks);
    run_until_exit(listener, (state, log), &catalogue, shutdown, &tasks, announce).await
}

fn new_fetch(config: &Config, catalogue: &Catalogue, net: &Net, tasks: &Tasks) -> Fetch {
    Fetch::new(catalogue.blobs().clone(), net.clone(), catalogue.clone(), config.share.clone(), tasks.clone())
}

fn open_search(config: &Config, catalogue: &Catalogue) -> Result<Search> {
    let dir = config.data_dir.join("search");
    Ok(Search::open(catalogue.store.clone(), catalogue.clone(), catalogue.events.clone(), &dir)?)
}

fn open_tools(config: &Config, tasks: &Tasks) -> Tools {
    Tools::open(config.tools_dir.clone(), &config.data_dir, &SCRIPTS, config.updates, config.hardware, tasks)
        .testing_encoder(sample_args())
}

fn start_log(deps: &SyncDeps, restart: &CancellationToken) -> Result<DecisionLog> {
    let SyncDeps { dir, key, catalogue, net, tasks, .. } = deps;
    let key = Arc::clone(key);
    Ok(DecisionLog::start(dir.clone(), key, catalogue.clone(), net.clone(), restart.clone(), tasks)?)
}

fn start_quiet_hours(config: &Config, catalogue: &Catalogue, tasks: &Tasks) -> Result<QuietHours> {
    let usage = DataUsage::open(catalogue.store.clone())?;
    let quiet_hours = QuietHours::open(catalogue.store.clone(), config.settings.clone(), usage)?;
    quiet_hours.meter().start(tasks);
    Ok(quiet_hours)
}

fn start_work(config: &Config, deps: &jobs::Deps, jobs: &Jobs, requests: &Requests) {
    jobs.start(config.rechecks, &deps.tasks);
    requests.start(&deps.tasks);
    horahora_ledger::viewing::changes::start(&deps.catalogue, &config.settings, &deps.tasks);
}

fn start_services(search: &Search, community: &Community, measures: &Measures, tasks: &Tasks) {
    search.start(tasks);
    community.start(tasks);
    measures.start(tasks);
}

fn open_auth(config: &Config, accounts: &Accounts) -> Result<Auth> {
    let token = identity::api_token(&config.data_dir.join("api-token"))?;
    Ok(Auth::new(token, config.hosts.clone(), accounts.clone()))
}

fn start_encrypted(
    config: &Config,
    deps: &SyncDeps,
    job_deps: &jobs::Deps,
    jobs: &Jobs,
    log: &DecisionLog,
) -> Result<EncryptedCopies> {
    let jobs::Deps { key, catalogue, feeds, fetch, safety, quiet_hours, tasks, .. } = job_deps.clone();
    EncryptedCopies::start(horahora_encrypted::Deps {
        dir: config.data_dir.clone(),
        key,
        catalogue,
        feeds,
        log: log.clone(),
        net: deps.net.clone(),
        fetch,
        safety,
        jobs: jobs.clone(),
        settings: config.settings.clone(),
        quota: config.share.clone(),
        quiet_hours,
        tasks,
    })
}

/// Starts the exchange of feeds, and the handovers that depend on it.
fn start_sync(
    config: &Config,
    deps: SyncDeps,
    gate: &Gate,
    encrypted: &EncryptedCopies,
    incoming: NetEvents,
) -> Result<(FeedSync, Handovers)> {
    let (catalogue, feeds, net) = (deps.catalogue.clone(), deps.feeds.clone(), deps.net.clone());
    let (safety, prover, tasks) = (gate.safety.clone(), gate.prover.clone(), deps.tasks.clone());
    let sync = FeedSync::start(deps, incoming);
    sync.rendezvous().start(config.settings.clone());
    let encrypted = Arc::new(encrypted.clone());
    let deps = handover::Deps { catalogue, feeds, safety, prover, net, sync: sync.clone(), encrypted, tasks };
    Ok((sync, Handovers::start(deps)?))
}

/// Starts the tasks for the rules and previews of groups, and returns the handle that changes who has a video.
fn start_sharing(
    deps: &SyncDeps,
    job_deps: &jobs::Deps,
    jobs: &Jobs,
    requests: &Requests,
    is_new: bool,
) -> Result<Sharing> {
    rules::start(deps.catalogue.store.clone(), deps.feeds.clone(), deps.groups.clone(), &deps.tasks);
    let (groups, safety) = (deps.groups.clone(), job_deps.safety.clone());
    deps.net
        .previews()
        .serve(move |node, invite| preview::of_invitation(&groups, &safety, node, invite), &deps.tasks)?;
    let sharing = Sharing::start(job_deps, jobs, requests)?;
    if is_new {
        tracing::info!("created a new node in {}", deps.dir.display());
        sharing.mark_reviewed()?;
    }
    Ok(sharing)
}

/// Gives the previews of public groups to nodes that have a follow link.
fn serve_public_previews(state: &AppState, tasks: &Tasks) -> Result<()> {
    let (follow_links, sync) = (state.follow_links.clone(), state.sync.clone());
    let respond = move |group| {
        let (follow_links, is_named) = (follow_links.clone(), sync.gives_name_in(&group));
        async move { follow_links.own_preview(group).await.ok().flatten().filter(|_| is_named) }
    };
    state.net.previews().serve_public(respond, tasks)
}

fn job_deps(config: &Config, deps: &SyncDeps, fetch: &Fetch, tools: &Tools) -> Result<jobs::Deps> {
    let SyncDeps { catalogue, feeds, in_progress, quiet_hours, .. } = deps;
    let store = &catalogue.store;
    let settings = &config.settings;
    let meter = quiet_hours.meter().clone();
    let ingest = Ingest::open(tools.clone(), settings.clone(), meter, store.clone(), &config.data_dir)?;
    let safety = Safety::start(catalogue.clone(), deps.net.clone(), config.share.clone(), &deps.tasks)?;
    let gate = Gate {
        catalogue: catalogue.clone(),
        safety: safety.clone(),
        fetch: fetch.clone(),
        ingest: ingest.clone(),
        prover: Prover::start(catalogue.clone(), fetch.clone(), &deps.tasks)?,
        users: interest::of_users(store.clone(), Accounts::new(store.clone())),
    };
    let audience = Audience::new(feeds.clone(), catalogue.clone(), in_progress.clone(), settings.clone());
    Ok(jobs::Deps {
        audience: audience.clone(),
        safety,
        gate,
        key: Arc::clone(&deps.key),
        store: store.clone(),
        blobs: catalogue.blobs().clone(),
        feeds: feeds.clone(),
        ingest: ingest.clone(),
        tools: tools.clone(),
        events: deps.events.clone(),
        catalogue: catalogue.clone(),
        in_progress: in_progress.clone(),
        fetch: fetch.clone(),
        claims: deps.claims.clone(),
        quiet_hours: quiet_hours.clone(),
        adopt: config.adopt,
        web_archives: config.web_archives,
        av1: config.av1,
        transcode: config.transcode,
        encoders: config.encoders,
        disk: config.space.clone(),
        tasks: deps.tasks.clone(),
        dir: config.data_dir.join("jobs"),
        lookup: Arc::new(CopyLookup::new(catalogue.clone(), fetch.clone(), deps.net.clone(), audience)),
    })
}

/// Connects the jobs with the imports, whose crate the archive does not depend on.
fn open_jobs(deps: &jobs::Deps) -> Result<(Jobs, Imports)> {
    let deps = Arc::new(deps.clone());
    let import_queue = ImportQueue::new(&deps);
    let shared = jobs::Shared::new(&deps, Arc::new(import_queue.clone()));
    let imports = Imports::new(&deps, &shared, import_queue);
    let jobs = Jobs::open(deps, shared, Arc::new(imports.clone()))?;
    Ok((jobs, imports))
}

fn open_uploads(
    config: &Config,
    deps: &SyncDeps,
    jobs: &Jobs,
    imports: &Imports,
    accounts: &Accounts,
) -> Result<Uploads> {
    Ok(Uploads::open(uploads::Deps {
        store: deps.catalogue.store.clone(),
        imports: imports.clone(),
        jobs: jobs.clone(),
        accounts: accounts.clone(),
        space: config.space.clone(),
        events: deps.events.clone(),
        tasks: deps.tasks.clone(),
        dir: config.data_dir.join("uploads"),
    })?)
}

/// Starts the tasks that need the whole node, and serves the web interface until a shutdown or a restart is requested.
async fn run_until_exit(
    listener: TcpListener,
    (state, log): (Arc<AppState>, DecisionLog),
    catalogue: &Catalogue,
    shutdown: impl Future<Output = ()>,
    tasks: &Tasks,
    announce: impl FnOnce(&str, &str),
) -> Result<ExitAction> {
    watch_network(&state, catalogue, tasks);
    serve_public_previews(&state, tasks)?;
    let search = state.search.clone();
    state.scrub.start(tasks, move || search.check());
    restarts::start(&state, catalogue, tasks);
    retry_after_new_settings(&state, tasks);
    report_tools(&state.tools, &state.events, tasks);
    let restart = state.restart.clone();
    let (open_changes, sync) = (state.open_changes.clone(), state.sync.clone());
    let meter = state.quiet_hours.meter().clone();
    let restart_file = state.config.data_dir.join(RESTART_FILE);
    let ends = async {
        tokio::select! {
            () = shutdown => {}
            () = restart.cancelled() => {
                tracing::info!("restarting the node");
                _ = fs::write(&restart_file, "");
            }
        }
        // The changes need the background tasks, so they end first.
        open_changes.close();
        let last_changes = async {
            open_changes.wait().await;
            sync.say_farewell().await;
        };
        _ = tokio::time::timeout(LAST_CHANGES, last_changes).await;
    };
    let page = format!("http://{}", reachable(listener.local_addr()?));
    let login = format!("{page}/login?key={}", state.auth.login_key());
    let stop = tasks.stopping();
    let file = state.config.data_dir.join(ADDRESS_FILE);
    state.deletions.resume()?;
    state.cleaner.start(tasks);
    state.memberships.volunteering.start();
    state.notifier.start(tasks);
    horahora_web_services::services::daily_message::start(&state, tasks);
    horahora_web_services::services::encrypted_copies::start(&state, tasks);
    state.text_reader.start(tasks);
    state.rating_reader.start(tasks);
    state.wanted.start(tasks, &state.notifier);
    let net = state.net.clone();
    let serve = crate::router::serve(listener, state, stop.clone());
    fs::write(&file, &page).with_context(|| format!("could not write {}", file.display()))?;
    _ = fs::remove_file(&restart_file);
    announce(&page, &login);
    serve_until(serve, ends, &stop).await;
    // After a restart, the node takes its port from there if the system has chosen it.
    if !restart.is_cancelled() {
        let _ = fs::remove_file(file);
    }
    tasks.stop().await;
    if let Err(error) = log.record().await {
        tracing::warn!("could not write the log of decisions; the next start does: {error:#}");
    }
    net.close_port().await;
    if let Err(error) = meter.keep() {
        tracing::warn!("could not save the data usage: {error}");
    }
    Ok(if restart.is_cancelled() { ExitAction::Restart } else { ExitAction::Stop })
}

fn net_options(config: &Config, quiet_hours: &QuietHours) -> NetOptions {
    let (listen, peers) = (config.listen.clone(), config.peers.clone());
    let limits = Limits::new(config.settings.clone(), Some(quiet_hours.clone()));
    let reach =
        horahora_net::ReachOptions { settings: Some(config.settings.clone()), ..config.reach.clone() };
    NetOptions { listen, peers, mdns: config.mdns, relay: config.relay, reach, limits }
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
fn start_claims(state: &AppState, catalogue: &Catalogue, commands: mpsc::Receiver<Command>, tasks: &Tasks) {
    let deps = claims::Deps {
        key: Arc::clone(&state.key),
        feeds: state.feeds.clone(),
        catalogue: catalogue.clone(),
        fetch: state.fetch.clone(),
        jobs: state.jobs.clone(),
        encoders: state.config.encoders,
        sync: state.sync.clone(),
        tasks: tasks.clone(),
    };
    claims::start(deps, state.claims.clone(), commands);
}

struct Replication {
    planner: Planner,
    storage_checks: StorageChecks,
    history: History,
    peer_backups: PeerBackups,
}

/// Starts the tasks that keep copies for groups, check the copies of other nodes, and record statistics.
fn start_replication(deps: &SyncDeps, jobs: &Jobs, job_deps: &jobs::Deps, log: &DecisionLog) -> Replication {
    let SyncDeps { catalogue, net, share, tasks, .. } = deps;
    let planner_deps = copies::Deps {
        catalogue: catalogue.clone(),
        feeds: deps.feeds.clone(),
        jobs: jobs.clone(),
        gate: job_deps.gate.clone(),
        quiet_hours: deps.quiet_hours.clone(),
        net: net.clone(),
        fetch: job_deps.fetch.clone(),
        safety: job_deps.safety.clone(),
        share: share.clone(),
    };
    let planner = Planner::start(planner_deps, tasks);
    let recalls = jobs.recalls_collected();
    tasks.spawn("member-feeds", member_feeds::keep_current(catalogue.clone(), deps.feeds.clone(), recalls));
    volunteer_checks::start(catalogue.clone(), job_deps.fetch.clone(), tasks);
    let storage_checks = StorageChecks::new(storage_check::Deps {
        prover: job_deps.gate.prover.clone(),
        catalogue: catalogue.clone(),
        fetch: job_deps.fetch.clone(),
        net: net.clone(),
        share: share.clone(),
    });
    storage_checks.start(tasks);
    let history = History::new(catalogue.clone(), job_deps.safety.clone(), net.clone(), share.space.clone());
    history.start(tasks);
    let backup_deps = peer_backup::Deps {
        dir: deps.dir.clone(),
        key: Arc::clone(&deps.key),
        catalogue: catalogue.clone(),
        feeds: deps.feeds.clone(),
        safety: job_deps.safety.clone(),
        net: net.clone(),
        log: log.clone(),
    };
    let peer_backups = PeerBackups::start(backup_deps, tasks);
    Replication { planner, storage_checks, history, peer_backups }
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
                && let Err(error) =
                    jobs.queue().try_again(&[Code::Transient, Code::Budget, Code::Outage, Code::Refused])
            {
                tracing::error!("could not read the jobs: {error}");
            }
            before = now;
            jobs.wake();
            events.emit(Event::Jobs);
        }
    });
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
fn watch_network(state: &AppState, catalogue: &Catalogue, tasks: &Tasks) {
    let sharing = state.sharing.clone();
    let is_reviewed = move || matches!(sharing.needs_review(), Ok(false));
    horahora_net::open_network::start(state.net.clone(), state.config.settings.clone(), is_reviewed, tasks);
    horahora_net::announce_to_strangers(catalogue.announcer.open_dht.clone(), state.net.clone(), tasks);
    horahora_net::announce(catalogue.announcer.dht.clone(), state.net.clone(), tasks);
    watch_public_pause(catalogue, tasks);
    let announcer = catalogue.announcer.clone();
    let feeds_moved = state.feeds.moved();
    tasks.spawn("provide-all", async move { announcer.keep_announcing(feeds_moved).await });
    let (jobs, mut peers) = (state.jobs.clone(), state.net.peers_changed());
    let mirrors = state.group_mirrors.clone();
    tasks.spawn("holders-come", async move {
        let mut known = Vec::<horahora_protocol::NodeId>::new();
        while peers.changed().await.is_ok() {
            let now: Vec<_> = peers.borrow_and_update().keys().copied().collect();
            let connected: Vec<_> = now.iter().copied().filter(|node| !known.contains(node)).collect();
            known = now;
            if connected.is_empty() {
                continue;
            }
            let retried = jobs.queue().retry_waiting_copies();
            if let Err(error) = mirrors.retry_jobs(connected).await.and(retried) {
                tracing::error!("could not read the jobs: {error}");
            }
        }
    });
}

/// Ends the pause of public videos after a restore, once only absent nodes are awaited.
fn watch_public_pause(catalogue: &Catalogue, tasks: &Tasks) {
    let catalogue = catalogue.clone();
    tasks.spawn("public-pause", async move {
        while catalogue.public_pause.is_on() {
            let copy = catalogue.clone();
            let skip = move || copy.public_pause.skip_overdue(copy.groups(), &copy.absences);
            if let Ok(Err(error)) = horahora_system::tasks::spawn_blocking(skip).await {
                tracing::error!("could not check the pause of public videos: {error}");
            }
            tokio::time::sleep(PUBLIC_PAUSE_INTERVAL).await;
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
