//! Health checks for admins, notifications and `horahora doctor`.

use std::sync::Arc;

use horahora_archive::{
    audience::Audience,
    requests::Requests,
    safety::{Safety, SafetyState, Summary},
    sharing::Sharing,
};
use horahora_http_server::https::Https;
use horahora_import::folders::Folders;
use horahora_ledger::{catalogue::Catalogue, feeds::Feeds};
use horahora_net::{FeedSync, Net, Situation, bandwidth::QuietHours};
use horahora_protocol::Timestamp;
use horahora_replication::{
    backup::{PHRASE_SAVED, PHRASE_SAVED_KEY, StoredBackup},
    copies::{Planner, Stalled},
    peer_backup::PeerBackups,
    scrub::Scrub,
    statistics::{History, Sample},
};
use horahora_search::Search;
use horahora_sources::CookieState;
use horahora_storage::{
    blobs::{Blobs, BucketStatus},
    db::{Store, StoreError},
    tables::{BACKUP_AT, BACKUP_KEY, RequestRow},
};
use horahora_system::{boxed, clock, disk::size, notify::Notify, tasks::spawn_blocking, tools::Tools};
use horahora_user_actions::{config::Config, services::names::Names};
use horahora_web::{
    Finding,
    Severity::{
        Bad, Good, Warning, {self},
    },
    Text, tr,
};

use crate::{
    check_names::name_of,
    error::ApiError,
    format::{date, host, translated},
    params::ROWS,
    services::{
        copies::Copies,
        encrypted_copies::EncryptedCopies,
        reachability::{Description, describe},
        totals::Stage,
    },
    state::{NodeParts, auth::Auth},
};

mod audiences;
mod encrypted_copies;
mod folders;
mod https;
pub(crate) mod machine;
mod members;
mod out_of_date;
mod proxies;
mod storage;

/// Age at which the latest backup counts as outdated.
const OLD_MS: u64 = 30 * clock::DAY_MS;
/// Clock difference that counts as a problem, because leases and dates become wrong. The times of other nodes are up to half a
/// minute old.
const CLOCK_MS: u64 = 120_000;
/// Free space above the reserve at which the disk check warns.
const SCARCE: u64 = 10_000_000_000;

/// Runs the health checks.
#[derive(Debug, Clone)]
pub struct Health {
    auth: Arc<Auth>,
    blobs: Blobs,
    catalogue: Catalogue,
    config: Config,
    peer_backups: PeerBackups,
    feeds: Feeds,
    folders: Folders,
    history: History,
    https: Https,
    planner: Planner,
    net: Net,
    notify: Notify,
    requests: Requests,
    quiet_hours: QuietHours,
    safety: Safety,
    scrub: Scrub,
    search: Search,
    sharing: Sharing,
    audience: Audience,
    store: Store,
    sync: FeedSync,
    tools: Tools,
    copies: Copies,
    encrypted_copies: EncryptedCopies,
    names: Names,
}

impl Health {
    pub fn new(
        parts: &NodeParts,
        copies: &Copies,
        encrypted_copies: &EncryptedCopies,
        names: &Names,
    ) -> Self {
        Self {
            auth: Arc::clone(&parts.auth),
            blobs: parts.blobs.clone(),
            catalogue: parts.catalogue.clone(),
            config: parts.config.clone(),
            peer_backups: parts.peer_backups.clone(),
            feeds: parts.feeds.clone(),
            folders: parts.folders.clone(),
            history: parts.history.clone(),
            https: parts.https.clone(),
            planner: parts.planner.clone(),
            net: parts.net.clone(),
            notify: parts.notify.clone(),
            requests: parts.requests.clone(),
            quiet_hours: parts.quiet_hours.clone(),
            safety: parts.safety.clone(),
            scrub: parts.scrub.clone(),
            search: parts.search.clone(),
            sharing: parts.sharing.clone(),
            audience: parts.audience.clone(),
            store: parts.store.clone(),
            sync: parts.sync.clone(),
            tools: parts.tools.clone(),
            copies: copies.clone(),
            encrypted_copies: encrypted_copies.clone(),
            names: names.clone(),
        }
    }

    /// Current figures, and the results of all health checks.
    #[boxed]
    pub async fn examine(&self) -> Result<(Sample, Vec<Finding>), ApiError> {
        let health = self.clone();
        let now = spawn_blocking(move || health.figures()).await.map_err(ApiError::ours)??;
        let findings = self.findings(&self.copies.summary().await.unwrap_or_default())?;
        Ok((now, findings))
    }

    /// Current figures. If the database is damaged, uses the latest saved ones, so that the health checks can still report it.
    pub fn figures(&self) -> Result<Sample, StoreError> {
        match self.history.now() {
            Err(StoreError::Damaged { .. }) => Ok(self.history.latest().unwrap_or_default()),
            now => now,
        }
    }

    /// The results of all health checks. The checks of copies use the figures in `summary`.
    pub fn findings(&self, summary: &Summary) -> Result<Vec<Finding>, ApiError> {
        let followed = self.check_followed(&self.requests.failing_sources()?)?;
        Ok(self.quick_findings(summary)?.into_iter().chain(followed).chain(self.check_requests()?).collect())
    }

    /// The same without the checks of downloads and subscriptions, which read whole tables.
    pub fn quick_findings(&self, summary: &Summary) -> Result<Vec<Finding>, ApiError> {
        let mut findings = vec![
            self.check_disk(),
            storage::damage(&self.catalogue, &self.scrub, &self.names)?,
            machine::tools(&self.tools),
            self.check_peers(),
            self.check_clock(),
            copies(summary),
            backup_age(self.store.get(&BACKUP_AT, BACKUP_KEY)?, self.peer_backups.left()?),
            self.check_reachability(),
            recovery_phrase(self.store.get(&PHRASE_SAVED, PHRASE_SAVED_KEY)?),
        ];
        let advice = if summary.unrestored > 0 { "remedy-add-again" } else { "health-lost-do" };
        findings.extend(
            self.copies.loss(summary).map(|loss| finding(Bad, "health-lost", loss, Some(tr(advice)))),
        );
        findings.extend(members::absent(self.catalogue.groups(), &self.safety, &self.names));
        findings.extend(members::outdated(self.catalogue.groups(), &self.net, &self.names));
        findings.extend(members::sole_admin(self.catalogue.groups(), &self.safety));
        findings.extend(members::group_problems(self.catalogue.groups()));
        findings.extend(encrypted_copies::check(&self.encrypted_copies.status()));
        findings.extend(stalled_work(self.planner.stalled()));
        findings.extend(audiences::check(&self.audience, &self.sharing, &self.config).unwrap_or_default());
        findings.extend(self.check_key());
        findings.extend(horahora_user_actions::restore::has_lost_remote_access(&self.config).then(|| {
            finding(Warning, "health-remote", tr("health-remote-said"), Some(tr("health-remote-do")))
        }));
        findings.extend(https::check(&self.https));
        findings.extend(proxies::check(&self.auth.untrusted_proxies));
        findings.extend(machine::search(&self.search));
        findings.extend(machine::permissions(&self.config.data_dir));
        findings.extend(self.check_data_limit());
        findings.extend(self.check_cookies());
        let live = self.config.settings.now();
        let notifies = !live.notify.is_empty() || !live.daily_message.is_empty();
        findings.extend(self.notify.trouble().filter(|_| notifies).map(unsent_notifications));
        findings.extend(self.blobs.bucket().map(bucket));
        findings.extend(storage::unmounted(&self.catalogue).or_else(|| storage::unrestored(&self.catalogue)));
        findings
            .extend(folders::lacking_space(&self.folders.refills.displaced(), self.config.share.writable()));
        findings.extend(folders::check(&self.folders.all().unwrap_or_default()));
        findings.extend(folders::overwritten(&self.sharing.versions().waiting().unwrap_or_default()));
        findings.extend(storage::neighbours(&self.catalogue, &self.names));
        findings.extend(storage::restore(&self.catalogue, &self.names));
        findings.extend(out_of_date::check(&self.catalogue)?);
        findings.extend(damaged(&self.store.damaged()));
        Ok(findings)
    }

    fn check_disk(&self) -> Finding {
        if let Some(folder) = self.config.space.missing() {
            let message = tr("health-disk-missing").with("folder", folder.display().to_string());
            return finding(Bad, "health-disk", message, Some(tr("health-disk-missing-do")));
        }
        let Some(disk_space) = self.blobs.room() else {
            return finding(Warning, "health-disk", tr("health-disk-unknown"), None);
        };
        let message = tr("health-disk-said")
            .with("free", size(disk_space.free))
            .with("kept", size(disk_space.keep_free));
        match disk_space.free {
            free if free < disk_space.keep_free => {
                finding(Bad, "health-disk", message, Some(tr("health-disk-full")))
            }
            free if free < disk_space.keep_free.saturating_add(SCARCE) => {
                finding(Warning, "health-disk", message, Some(tr("health-disk-scarce")))
            }
            _ => match self.config.space.usage().filter(|limit| limit.left() == 0) {
                Some(limit) => {
                    let full = tr("settings-usage-full").with("used", size(limit.used));
                    finding(Warning, "health-disk", full.with("most", size(limit.most)), None)
                }
                None => finding(Good, "health-disk", message, None),
            },
        }
    }

    fn check_peers(&self) -> Finding {
        let connected = self.net.peers().len();
        let members = self.catalogue.groups().fellows();
        match connected {
            0 if !members.is_empty() => {
                let todo = tr("health-net-members").with("names", self.names.nodes(&members));
                finding(Warning, "health-net", tr("health-net-alone"), Some(todo))
            }
            0 => finding(Warning, "health-net", tr("health-net-alone"), Some(tr("health-net-do"))),
            n => finding(Good, "health-net", tr("health-net-said").with("n", n), None),
        }
    }

    /// Checks whether other nodes can connect to this one.
    fn check_reachability(&self) -> Finding {
        let Description { severity, message, mut next_step } = describe(&self.net);
        if self.net.diagnosis().situation != Situation::LocalOnly && self.sync.rendezvous().is_isolated() {
            let steps = [Some(tr("reply-code-isolated").into()), next_step];
            next_step = Some(steps.into_iter().flatten().collect::<Vec<String>>().join(" "));
        }
        let title = "health-reach";
        Finding { name: name_of(title), severity, title: tr(title).into(), message, todo: next_step }
    }

    /// Checks whether another computer uses this node's key.
    fn check_key(&self) -> Option<Finding> {
        let is_shared = self.feeds.key_use().is_shared();
        is_shared.then(|| finding(Bad, "health-key", tr("health-key-said"), Some(tr("health-key-do"))))
    }

    /// Checks the monthly data limit, if there is one.
    fn check_data_limit(&self) -> Option<Finding> {
        let (used, max) = self.quiet_hours.month()?;
        let message = tr("health-month-said").with("used", size(used)).with("most", size(max));
        Some(match self.quiet_hours.is_spent() {
            true => finding(Warning, "health-month", message, Some(tr("health-month-do"))),
            false => finding(Good, "health-month", message, None),
        })
    }

    /// Checks for cookies that no longer work.
    fn check_cookies(&self) -> Option<Finding> {
        let sites = self.requests.ingest().sites();
        let spent = sites.into_iter().filter_map(|site| {
            let cookies = site.cookies.filter(|cookies| *cookies != CookieState::Valid)?;
            Some(format!("{}: {}", site.site, translated(&cookies.text("are saved"))))
        });
        let spent: Vec<_> = spent.collect();
        let message = tr("health-cookies-said").with("sites", spent.join("; "));
        (!spent.is_empty())
            .then(|| finding(Warning, "health-cookies", message, Some(tr("health-cookies-do"))))
    }

    /// Checks for failed downloads. Those with a retry ahead do not count: each attempt would end the warning and raise it again.
    fn check_requests(&self) -> Result<Option<Finding>, ApiError> {
        let (latest, _) = self.requests.page(None, ROWS)?;
        let failed = latest
            .iter()
            .filter(|request| {
                request.state.ended() && Stage::of(request.state, request.code) == Stage::Failed
            })
            .count();
        let message = || tr("health-requests-said").with("n", failed);
        Ok((failed > 0)
            .then(|| finding(Warning, "health-requests", message(), Some(tr("health-requests-do")))))
    }

    /// Checks for followed sources that have stopped working. The link of a source can be secret, so only its host is named.
    pub fn check_followed(&self, failing: &[RequestRow]) -> Result<Option<Finding>, ApiError> {
        let mut names = Vec::new();
        for row in failing.iter().take(ROWS) {
            let name = horahora_ledger::catalogue::source_names::of_request(&self.store, row)?;
            names.push(name.unwrap_or_else(|| host(&row.url)));
        }
        let message = tr("health-followed-said").with("sources", names.join(", "));
        Ok((!names.is_empty())
            .then(|| finding(Warning, "health-followed", message, Some(tr("health-followed-do")))))
    }

    /// Compares the clock with the median of other nodes.
    fn check_clock(&self) -> Finding {
        let (now, me) = (clock::now().0, self.feeds.me());
        let peers = self.net.peers();
        let clocks = peers.keys().filter(|node| **node != me).filter_map(|node| self.sync.clock_of(node));
        let mut apart: Vec<i128> = clocks.map(|time| i128::from(time.0) - i128::from(now)).collect();
        apart.sort_unstable();
        match apart.get(apart.len() / 2) {
            None => finding(Good, "health-clock", tr("health-clock-alone"), None),
            Some(apart) if apart.unsigned_abs() > u128::from(CLOCK_MS) => {
                let minutes = u64::try_from(apart.unsigned_abs() / 60_000).unwrap_or(u64::MAX);
                let message = tr("health-clock-off").with("n", minutes);
                finding(Bad, "health-clock", message, Some(tr("health-clock-do")))
            }
            Some(_) => finding(Good, "health-clock", tr("health-clock-said"), None),
        }
    }
}

/// Reports work that could proceed and does not. Notifications carry the text, so it names no video.
fn stalled_work(stalled: Stalled) -> Option<Finding> {
    let message = match (stalled.copies, stalled.jobs) {
        (0, 0) => return None,
        (0, jobs) => tr("health-stalled-jobs").with("n", jobs),
        (copies, _) => tr("health-stalled-copies").with("n", copies),
    };
    Some(finding(Warning, "health-stalled", message, Some(tr("health-stalled-do"))))
}

/// Reports database tables with unreadable records. Their data is missing until it is rebuilt.
fn damaged(tables: &[&str]) -> Option<Finding> {
    let message = tr("health-database-damaged").with("tables", tables.join(", "));
    (!tables.is_empty()).then(|| finding(Bad, "health-database", message, Some(tr("health-database-do"))))
}

/// Reports notification addresses that do not work.
fn unsent_notifications(why: String) -> Finding {
    let message = tr("health-notices-said").with("why", translated(&why));
    finding(Warning, "health-notices", message, Some(tr("health-notices-do")))
}

fn bucket(status: BucketStatus) -> Finding {
    let message = tr("health-bucket-said").with("url", status.url).with("n", status.waiting);
    match status.trouble {
        None => finding(Good, "health-bucket", message, None),
        Some(problem) => finding(
            Bad,
            "health-bucket",
            message,
            Some(tr("health-bucket-away").with("why", translated(&problem))),
        ),
    }
}

fn copies(summary: &Summary) -> Finding {
    let [lost, last, few, safe] = SafetyState::ALL.map(|state| summary.count(state));
    let message = tr("health-copies-said").with("n", safe).with("all", summary.total());
    let todo = tr("health-copies-do").with("lost", lost).with("last", last).with("few", few);
    match lost + last + few {
        0 if safe < summary.total() => {
            finding(Warning, "health-copies", message, Some(tr("health-copies-pending")))
        }
        0 => finding(Good, "health-copies", message, None),
        _ => finding(Warning, "health-copies", message, Some(todo)),
    }
}

/// Whether no new node could fetch the backup at the members, and no recent backup file replaces it.
pub(super) fn needs_backup_file(last: Option<Timestamp>, left: &StoredBackup) -> bool {
    let is_recent = |at: Timestamp| clock::now().ms_since(at) < OLD_MS;
    left.with.is_subset(&left.unreachable) && !last.is_some_and(is_recent)
}

fn backup_age(last: Option<Timestamp>, left: Option<StoredBackup>) -> Finding {
    let now = clock::now();
    if let Some(left) = left.filter(|left| now.ms_since(left.at) < OLD_MS) {
        let is_unreachable = needs_backup_file(last, &left);
        if is_unreachable || (left.unnamed > 0 && last.is_none_or(|at| now.ms_since(at) > OLD_MS)) {
            let message =
                if is_unreachable { tr("health-backup-unreachable") } else { tr("health-backup-unnamed") };
            let message = message.with("n", left.unnamed);
            return finding(Warning, "health-backup", message, Some(tr("health-backup-do")));
        }
        let message = tr("health-backup-left").with("n", left.with.len()).with("date", date(left.at.0));
        return finding(Good, "health-backup", message, None);
    }
    let Some(at) = last else {
        return finding(Warning, "health-backup", tr("health-backup-never"), Some(tr("health-backup-do")));
    };
    let message = tr("health-backup-said").with("date", date(at.0));
    match now.ms_since(at) > OLD_MS {
        true => finding(Warning, "health-backup", message, Some(tr("health-backup-do"))),
        false => finding(Good, "health-backup", message, None),
    }
}

fn recovery_phrase(saved_at: Option<Timestamp>) -> Finding {
    match saved_at {
        Some(at) => finding(Good, "health-phrase", tr("health-phrase-saved").with("date", date(at.0)), None),
        None => finding(Warning, "health-phrase", tr("health-phrase-unsaved"), Some(tr("health-phrase-do"))),
    }
}

fn finding(severity: Severity, title: &'static str, text: Text, todo: Option<Text>) -> Finding {
    Finding {
        name: name_of(title),
        severity,
        title: tr(title).into(),
        message: text.into(),
        todo: todo.map(Into::into),
    }
}
