//! Protects a download that was not public on its site, before any other node learns of its capture.

use std::{path::Path, sync::Arc};

use horahora_ledger::{apply::requests::is_local, catalogue::Transaction};
use horahora_protocol::VideoId;
use horahora_sources::{Fetched, Ingest, Login};
use horahora_storage::{
    db::Batch,
    tables::{Code, Failure, JobRow, VideoRow},
};
use horahora_system::secrets::{KnownSecrets, Stripped};
use serde_json::Value;

use crate::{
    audience::{Occasion, is_restricted},
    jobs::{Deps, episodes::describe_episode, local_io},
    requesters::Requesters,
};

/// Maximum size of an info.json that is read.
const MAX_INFO_BYTES: u64 = 256 << 20;
const PRIVATE: &str =
    "This video is private on the original site. Only an account that the creator invited can download it.";

/// Keeps restricted videos out of the public group, and secrets out of their metadata.
#[derive(Debug)]
pub(super) struct Privacy {
    deps: Arc<Deps>,
}

impl Privacy {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone() }
    }

    /// Sets the groups of a video after its download, and removes secrets from its link and its metadata. `dir` is the job's folder.
    pub(super) async fn protect(
        &self,
        id: &VideoId,
        job: &JobRow,
        fetched: &mut Fetched,
        dir: &Path,
    ) -> Result<(), Failure> {
        let Some(video) = self.deps.catalogue.video(id)? else { return Ok(()) };
        let audience = &self.deps.audience;
        let home = self.deps.feeds.home();
        let links = audience.secret_links(&video)?;
        let chosen = audience.chosen_groups(&video)?;
        // The details from a feed can contain secrets as well, so they are added first.
        describe_episode(&self.deps, id, fetched.info.as_deref().filter(|_| !is_local(&job.url)))?;
        let mut info = read(fetched.info.as_deref());
        let requesters = Requesters::of_video(&self.deps.catalogue, &video)?;
        let ingest = self.deps.ingest.with_login(requesters.login());
        if !is_local(&job.url) {
            self.limit_to_rights(&video, &requesters, &ingest, (job, &info), dir).await?;
        }
        let groups = audience.groups_for(&video, &[], Occasion::of_new(job), &mut Batch::default())?;
        let is_public = self.deps.catalogue.captures.has_in(&video, &home, &Batch::default())?;
        // An upload is in the public group only by the choice of a user.
        let is_decided = chosen.contains(&home)
            || video.requests.is_empty()
            || !(groups.contains(&home) || groups.contains(&audience.local()))
            || is_public;
        let may_ask = !is_decided && groups.contains(&home);
        let is_personal =
            !is_public && (!links.is_empty() || needed_account(&ingest, job, &info, may_ask, dir).await);
        audience.records().store(id, is_personal)?;
        if is_personal && !is_decided {
            tracing::info!(video = %id, "the video is not public on its site, so it stays out of this node's public group");
            audience.withdraw(&home, std::slice::from_ref(id), &[]).await.map_err(local_io)?;
        }
        if links.is_empty() {
            return Ok(());
        }
        let own = Stripped::of(&video.url, id.site() == "generic");
        let stripped =
            links.iter().chain([&job.url]).filter_map(|link| Stripped::of(link, id.site() == "generic"));
        let known = KnownSecrets::of(stripped);
        remove_secrets(&mut info, &known);
        // The file of an import belongs to the user, and one that cannot be read may contain secrets.
        let cleaned = dir.join("media.info.json");
        fetched.info = (!info.is_null())
            .then(|| std::fs::write(&cleaned, info.to_string()).map(|()| cleaned))
            .transpose()
            .map_err(local_io)?;

        let mut tx = Transaction::begin(&self.deps.store);
        let Some(mut video): Option<VideoRow> = self.deps.catalogue.video(id)? else { return Ok(()) };
        video.url = own.map_or(video.url, |own| own.link);
        video.title = known.hide(&video.title);
        for group in chosen {
            audience.add(&mut video, group)?;
        }
        tx.put_video(&video);
        tx.commit().map_err(local_io)
    }

    /// Keeps a download out of the groups that this node's account does not serve, and records whether it used the account.
    async fn limit_to_rights(
        &self,
        video: &VideoRow,
        requesters: &Requesters,
        ingest: &Ingest,
        (job, info): (&JobRow, &Value),
        dir: &Path,
    ) -> Result<(), Failure> {
        if requesters.login() != Login::Own && info["availability"] == "private" {
            return Err(Failure::new(Code::Login, PRIVATE));
        }
        let used_account = horahora_sources::used_account(dir);
        self.deps.audience.records().note_download(&video.id, used_account)?;
        if !used_account || !requesters.is_mixed() {
            return Ok(());
        }
        let access = ingest.access_to(&job.url, &dir.join("without-login")).await;
        for group in requesters.excluded(access).collect::<Vec<_>>() {
            if !self.deps.catalogue.captures.has_in(video, &group, &Batch::default())? {
                tracing::info!(video = %video.id, %group, "the video needed this node's account, so it stays out of the group");
                self.deps
                    .audience
                    .withdraw(&group, std::slice::from_ref(&video.id), &[])
                    .await
                    .map_err(local_io)?;
            }
        }
        Ok(())
    }
}

/// Whether a video needed an account. Only a video that would become public is worth another request to its site.
async fn needed_account(ingest: &Ingest, job: &JobRow, info: &Value, may_ask: bool, dir: &Path) -> bool {
    match is_restricted(info) {
        Some(is_restricted) => is_restricted,
        _ if is_local(&job.url) || !ingest.has_login(&job.url) => false,
        _ => !may_ask || !ingest.works_without_login(&job.url, &dir.join("without-login")).await,
    }
}

fn read(info: Option<&Path>) -> Value {
    let info = info.filter(|path| path.metadata().is_ok_and(|found| found.len() < MAX_INFO_BYTES));
    info.and_then(|path| serde_json::from_slice(&std::fs::read(path).ok()?).ok()).unwrap_or_default()
}

fn remove_secrets(value: &mut Value, known: &KnownSecrets) {
    match value {
        Value::String(text) => *text = known.hide(text),
        Value::Array(values) => values.iter_mut().for_each(|value| remove_secrets(value, known)),
        Value::Object(fields) => fields.values_mut().for_each(|value| remove_secrets(value, known)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
