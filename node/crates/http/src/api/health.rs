//! Health checks, backups and scrubs. For admins and `horahora doctor`.

use std::sync::Arc;

use axum::{
    Json,
    body::Body,
    extract::State,
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse, Response},
};
use horahora_archive::safety::{SafetyState, Summary};
use horahora_net::PORT;
use horahora_protocol::Timestamp;
use horahora_replication::{
    backup::{self, StoredBackup},
    scrub::Round,
    statistics::Sample,
};
use horahora_sources::COOKIES_THERE;
use horahora_storage::{
    blobs::Standing,
    db::{Batch, StoreError},
    tables::{BACKUP_AT, BACKUP_KEY, State as Stand},
};
use horahora_system::{clock, disk::size};
use horahora_web::{Finding, Text, tr};
use tokio_util::io::ReaderStream;

use crate::{
    api::{
        ROWS, safety,
        types::measures::{self, Health, LeftWith, LostParts, Scrubbed},
    },
    auth::audit::ActionText,
    check_names::name_of,
    error::ApiError,
    format::{date, host, translated},
    state::{AppState, Shared},
};

mod machine;

/// Age at which the latest backup counts as outdated.
const OLD_MS: u64 = 30 * clock::DAY_MS;
/// Clock difference that counts as a problem, because leases and dates become wrong. The times of other nodes are up to half a
/// minute old.
const CLOCK_MS: u64 = 120_000;
/// Free space above the reserve at which the disk check warns.
const SCARCE: u64 = 10_000_000_000;

/// `GET /api/v1/health`
pub(crate) async fn api(State(state): Shared) -> Result<Json<Health>, ApiError> {
    state.tools.test().await;
    let (now, findings) = state.examine().await?;
    Ok(Json(Health {
        findings: findings.into_iter().map(Into::into).collect(),
        now: now.into(),
        history: state.history.all()?.into_iter().map(Into::into).collect(),
    }))
}

impl From<Finding> for measures::Finding {
    fn from(finding: Finding) -> Self {
        // Programs find a check by its fixed name.
        let Finding { name, state, said, todo, .. } = finding;
        Self { state, title: name.to_owned(), said, todo }
    }
}

impl From<Sample> for measures::Sample {
    fn from(sample: Sample) -> Self {
        Self {
            at: sample.at.0,
            held: sample.held,
            free: sample.free,
            videos: sample.videos,
            ours: sample.ours,
            single: sample.single,
            lost: sample.lost,
            received: sample.received,
            sent: sample.sent,
        }
    }
}

/// `GET /api/v1/backup`
pub(crate) async fn download(State(state): Shared, headers: HeaderMap) -> Result<Response, ApiError> {
    // A backup contains the node's key, so a stolen access token must not be enough. The node's own token belongs to no user.
    if state.auth.who(&headers).person.is_some() {
        state.in_person(&headers)?;
    }
    let (dir, store) = (state.config.data_dir.clone(), state.store.clone());
    let made = tokio::task::spawn_blocking(move || backup::make(&dir, &store)).await;
    let file = made.map_err(ApiError::ours)?.map_err(ApiError::ours)?;
    let bytes = file.metadata().map_err(ApiError::ours)?.len();
    let mut batch = Batch::default();
    batch.put(&BACKUP_AT, BACKUP_KEY, &clock::now());
    state.store.write(batch)?;
    let plain = |letter: char| if letter.is_ascii_alphanumeric() { letter } else { '-' };
    let name: String = state.name.chars().map(plain).collect();
    let by = state.sender_name(&headers);
    let told = [
        (header::CONTENT_TYPE, "application/gzip".to_owned()),
        (header::CONTENT_LENGTH, bytes.to_string()),
        (header::CACHE_CONTROL, "no-store".to_owned()),
        (
            header::CONTENT_DISPOSITION,
            format!("attachment; filename=\"horahora-{name}-{}.tar.gz\"", date(clock::now().0)),
        ),
    ];
    let body = Body::from_stream(ReaderStream::new(tokio::fs::File::from_std(file)));
    // Reads are not logged automatically.
    state.moderation.note(&by, ActionText::new(|| tr("did-backup")).0)?;
    Ok((told, body).into_response())
}

/// `POST /api/v1/backup`: stores a small backup on other members.
pub(crate) async fn leave(
    State(state): Shared,
) -> Result<(axum::Extension<ActionText>, Json<LeftWith>), ApiError> {
    let left = state.deposits.renew().await;
    let left = left.map_err(|error| {
        ApiError::new(
            StatusCode::CONFLICT,
            "no-keeper",
            format!("No member could store the backup: {error:#}."),
        )
    })?;
    let left = LeftWith { at: left.at.0, with: left.with.iter().map(ToString::to_string).collect() };
    let done = axum::Extension(ActionText::new(|| tr("did-backup-left")));
    Ok((done, Json(left)))
}

/// `GET /api/v1/scrub`
pub(crate) async fn scrub(State(state): Shared) -> Result<Json<Scrubbed>, ApiError> {
    Ok(Json(state.scrubbed(&state.scrub.round()?.unwrap_or_default())))
}

/// `POST /api/v1/scrub`
pub(crate) async fn scrub_now(State(state): Shared) -> Result<(StatusCode, Json<Scrubbed>), ApiError> {
    Ok((StatusCode::ACCEPTED, Json(state.scrubbed(&state.scrub.now()?))))
}

impl AppState {
    fn scrubbed(&self, round: &Round) -> Scrubbed {
        let lost =
            round.lost.iter().map(|(video, blobs)| LostParts { video: video.to_string(), blobs: *blobs });
        Scrubbed {
            begun: round.begun.0,
            ended: round.ended.map(|at| at.0),
            blobs: round.blobs,
            bytes: round.bytes,
            of_bytes: self.catalogue.totals().bytes,
            healed: round.healed,
            swept: round.swept,
            lost: lost.collect(),
        }
    }

    /// Checks the result of the latest scrub.
    fn look_at_bytes(&self) -> Result<Finding, ApiError> {
        // A scrub of an empty archive shows nothing about the disk.
        let read = |round: &Round| round.bytes > 0 || round.healed > 0 || !round.lost.is_empty();
        let Some(round) = self.scrub.round()?.filter(read) else {
            return Ok(finding("ok", "health-bytes", tr("health-bytes-new"), None));
        };
        let said = match round.ended {
            Some(ended) => tr("health-bytes-read").with("date", date(ended.0)),
            None => tr("health-bytes-reads").with("date", date(round.begun.0)),
        };
        let said = said.with("size", size(round.bytes));
        let said = if round.lost.is_empty() {
            said.with("healed", round.healed)
        } else {
            said.with("healed", "lost")
        };
        if let Some(video) = round.lost.keys().next() {
            let named =
                tr("health-bytes-lost").with("n", round.lost.len()).with("title", self.video_title(video));
            return Ok(finding("bad", "health-bytes", said, Some(named)));
        }
        let healed = (round.healed > 0).then(|| tr("health-bytes-healed"));
        Ok(finding(if round.healed > 0 { "warn" } else { "ok" }, "health-bytes", said, healed))
    }

    /// Current figures, and the results of all health checks.
    pub(crate) async fn examine(self: &Arc<Self>) -> Result<(Sample, Vec<Finding>), ApiError> {
        let state = Arc::clone(self);
        let now = tokio::task::spawn_blocking(move || state.measured()).await.map_err(ApiError::ours)??;
        let findings = self.findings(&safety::summary(self).await.unwrap_or_default())?;
        Ok((now, findings))
    }

    /// Current figures. If the database is damaged, uses the latest saved ones, so that the health checks can still report it.
    pub(super) fn measured(&self) -> Result<Sample, StoreError> {
        match self.history.now() {
            Err(StoreError::Damaged { .. }) => Ok(self.history.latest().unwrap_or_default()),
            now => now,
        }
    }

    /// The results of all health checks. The checks of copies use the figures in `summary`.
    pub(super) fn findings(&self, summary: &Summary) -> Result<Vec<Finding>, ApiError> {
        let mut findings = vec![
            self.look_at_disk(),
            self.look_at_bytes()?,
            machine::tools(&self.tools),
            self.look_at_peers(),
            self.look_at_clock(),
            copies(summary),
            backup_age(self.store.get(&BACKUP_AT, BACKUP_KEY)?, self.deposits.left()?),
        ];
        findings.push(self.look_from_outside());
        findings.extend(
            safety::loss(self, summary)
                .map(|loss| finding("bad", "health-lost", loss, Some(tr("health-lost-do")))),
        );
        findings.extend(self.look_at_key());
        findings.extend(machine::search(&self.search));
        findings.extend(machine::permissions(&self.config.data_dir));
        findings.extend(self.look_at_month());
        findings.extend(self.look_at_cookies());
        let told = !self.config.tuned.now().notify.is_empty();
        findings.extend(self.notify.trouble().filter(|_| told).map(unsent_notifications));
        findings.extend(self.look_at_requests()?);
        findings.extend(self.look_at_followed()?);
        findings.extend(self.blobs.bucket().map(bucket));
        findings.extend(damaged(&self.store.damaged()));
        Ok(findings)
    }

    fn look_at_disk(&self) -> Finding {
        if let Some(folder) = self.config.space.missing() {
            let said = tr("health-disk-missing").with("folder", folder.display().to_string());
            return finding("bad", "health-disk", said, Some(tr("health-disk-missing-do")));
        }
        let Some(room) = self.blobs.room() else {
            return finding("warn", "health-disk", tr("health-disk-unknown"), None);
        };
        let said = tr("health-disk-said").with("free", size(room.free)).with("kept", size(room.keep_free));
        match room.free {
            free if free < room.keep_free => {
                finding("bad", "health-disk", said, Some(tr("health-disk-full")))
            }
            free if free < room.keep_free.saturating_add(SCARCE) => {
                finding("warn", "health-disk", said, Some(tr("health-disk-scarce")))
            }
            _ => match self.config.space.usage().filter(|limit| limit.left() == 0) {
                Some(limit) => {
                    let full = tr("settings-usage-full").with("used", size(limit.used));
                    finding("warn", "health-disk", full.with("most", size(limit.most)), None)
                }
                None => finding("ok", "health-disk", said, None),
            },
        }
    }

    fn look_at_peers(&self) -> Finding {
        let connected = self.net.peers().values().filter(|peer| peer.is_compatible).count();
        match connected {
            0 => finding("warn", "health-net", tr("health-net-alone"), Some(tr("health-net-do"))),
            n => finding("ok", "health-net", tr("health-net-said").with("n", n), None),
        }
    }

    /// Checks whether other nodes can connect to this one.
    fn look_from_outside(&self) -> Finding {
        let reach = self.net.reach();
        let port = reach.port.unwrap_or(PORT);
        let todo = if reach.port_changes {
            tr("health-reach-port").with("port", PORT.to_string()).with("other", port.to_string())
        } else {
            tr("health-reach-do").with("port", port.to_string())
        };
        let (state, said) = match (reach.is_open, reach.relays) {
            (Some(true), _) if reach.port_changes => ("warn", tr("health-reach-open")),
            (Some(true), _) => return finding("ok", "health-reach", tr("health-reach-open"), None),
            (_, n) if n > 0 => ("ok", tr("health-reach-through").with("n", n)),
            (Some(false), _) => ("warn", tr("health-reach-closed")),
            (None, _) => ("ok", tr("health-reach-unknown")),
        };
        finding(state, "health-reach", said, Some(todo))
    }

    /// Checks whether another computer uses this node's key.
    fn look_at_key(&self) -> Option<Finding> {
        let is_shared = self.feeds.key_use().is_shared();
        is_shared.then(|| finding("bad", "health-key", tr("health-key-said"), Some(tr("health-key-do"))))
    }

    /// Checks the monthly data limit, if there is one.
    fn look_at_month(&self) -> Option<Finding> {
        let (used, most) = self.rest.month()?;
        let said = tr("health-month-said").with("used", size(used)).with("most", size(most));
        Some(match self.rest.is_spent() {
            true => finding("warn", "health-month", said, Some(tr("health-month-do"))),
            false => finding("ok", "health-month", said, None),
        })
    }

    /// Checks for cookies that no longer work.
    fn look_at_cookies(&self) -> Option<Finding> {
        let sites = self.requests.ingest().sites();
        let mut spent = sites.into_iter().filter_map(|site| {
            let cookies = site.cookies.filter(|cookies| cookies != COOKIES_THERE)?;
            Some(format!("{}: {}", site.site, translated(&cookies.replace(COOKIES_THERE, "are saved"))))
        });
        let first = spent.next()?;
        let all = spent.fold(first, |all, site| format!("{all}; {site}"));
        Some(finding(
            "warn",
            "health-cookies",
            tr("health-cookies-said").with("sites", all),
            Some(tr("health-cookies-do")),
        ))
    }

    /// Checks for requests that need attention.
    fn look_at_requests(&self) -> Result<Option<Finding>, ApiError> {
        let (latest, _) = self.requests.page(None, ROWS)?;
        let waiting = latest.iter().filter(|request| request.state == Stand::NeedsOperator).count();
        let said = || tr("health-requests-said").with("n", waiting);
        Ok((waiting > 0).then(|| finding("warn", "health-requests", said(), Some(tr("health-requests-do")))))
    }

    /// Checks for followed sources that have stopped working. The link of a source can be secret, so only its host is named.
    fn look_at_followed(&self) -> Result<Option<Finding>, ApiError> {
        let failing = self.requests.failing_sources()?.into_iter().take(ROWS);
        let names: Vec<_> = failing.map(|row| row.title.unwrap_or_else(|| host(&row.url))).collect();
        let said = tr("health-followed-said").with("sources", names.join(", "));
        Ok((!names.is_empty())
            .then(|| finding("warn", "health-followed", said, Some(tr("health-followed-do")))))
    }

    /// Compares the clock with the median of other nodes.
    fn look_at_clock(&self) -> Finding {
        let (now, me) = (clock::now().0, self.key.node_id());
        let peers = self.net.peers();
        let said = peers.keys().filter(|node| **node != me).filter_map(|node| self.sync.presence(node));
        let mut apart: Vec<i128> = said.map(|presence| i128::from(presence.at.0) - i128::from(now)).collect();
        apart.sort_unstable();
        match apart.get(apart.len() / 2) {
            None => finding("ok", "health-clock", tr("health-clock-alone"), None),
            Some(apart) if apart.unsigned_abs() > u128::from(CLOCK_MS) => {
                let minutes = u64::try_from(apart.unsigned_abs() / 60_000).unwrap_or(u64::MAX);
                let said = tr("health-clock-off").with("n", minutes);
                finding("bad", "health-clock", said, Some(tr("health-clock-do")))
            }
            Some(_) => finding("ok", "health-clock", tr("health-clock-said"), None),
        }
    }
}

/// Reports database tables with unreadable records. Their data is missing until it is rebuilt.
fn damaged(tables: &[&str]) -> Option<Finding> {
    let said = tr("health-database-damaged").with("tables", tables.join(", "));
    (!tables.is_empty()).then(|| finding("bad", "health-database", said, Some(tr("health-database-do"))))
}

/// Reports notification addresses that do not work.
fn unsent_notifications(why: String) -> Finding {
    let said = tr("health-notices-said").with("why", translated(&why));
    finding("warn", "health-notices", said, Some(tr("health-notices-do")))
}

fn bucket(standing: Standing) -> Finding {
    let said = tr("health-bucket-said").with("url", standing.url).with("n", standing.waiting);
    match standing.trouble {
        None => finding("ok", "health-bucket", said, None),
        Some(trouble) => finding(
            "bad",
            "health-bucket",
            said,
            Some(tr("health-bucket-away").with("why", translated(&trouble))),
        ),
    }
}

fn copies(summary: &Summary) -> Finding {
    let [lost, last, few, safe] = SafetyState::ALL.map(|state| summary.count(state));
    let said = tr("health-copies-said").with("n", safe).with("all", summary.total());
    let todo = tr("health-copies-do").with("lost", lost).with("last", last).with("few", few);
    match lost + last + few {
        0 => finding("ok", "health-copies", said, None),
        _ => finding("warn", "health-copies", said, Some(todo)),
    }
}

fn backup_age(last: Option<Timestamp>, left: Option<StoredBackup>) -> Finding {
    let now = clock::now();
    if let Some(left) = left.filter(|left| now.ms_since(left.at) < OLD_MS) {
        let said = tr("health-backup-left").with("n", left.with.len()).with("date", date(left.at.0));
        return finding("ok", "health-backup", said, Some(tr("health-backup-words")));
    }
    let age = last.map(|at| (at, now.ms_since(at)));
    match age {
        None => finding("warn", "health-backup", tr("health-backup-never"), Some(tr("health-backup-do"))),
        Some((at, age)) => {
            let said = tr("health-backup-said").with("date", date(at.0));
            match age > OLD_MS {
                true => finding("warn", "health-backup", said, Some(tr("health-backup-do"))),
                false => finding("ok", "health-backup", said, None),
            }
        }
    }
}

fn finding(state: &str, title: &'static str, said: Text, todo: Option<Text>) -> Finding {
    Finding {
        name: name_of(title),
        state: state.to_owned(),
        title: tr(title).into(),
        said: said.into(),
        todo: todo.map(Into::into),
    }
}
