//! Protects a download that was not public on its site, before any other node learns of its capture.

use std::{path::Path, sync::Arc};

use horahora_ledger::{apply::requests::is_local, audiences::Choice, catalogue::Transaction, lending};
use horahora_protocol::{VideoId, group::GroupId};
use horahora_sources::{Fetched, Ingest, Login};
use horahora_storage::{
    db::Batch,
    tables::{Code, Failure, JobRow, VideoRow},
};
use horahora_system::secrets::{KnownSecrets, Stripped};
use serde_json::Value;

use crate::{
    audience::{
        DefaultGroup, Occasion, Protection,
        evidence::{self, Reading},
        guest_checks,
        questions::{self, Question},
    },
    jobs::{Deps, episodes::describe_episode, imports::has_side_file, local_io},
    requesters::Requesters,
};

/// Maximum size of an info.json that is read.
const MAX_INFO_BYTES: u64 = 256 << 20;
const PRIVATE: &str =
    "This video is private on the original site. Only an account that the creator invited can download it.";

/// Keeps personal videos out of default groups, and secrets out of their metadata.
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
        let mut defaults = audience.default_groups(&video)?;
        // The audience of a file has been decided by its import.
        defaults
            .retain(|default| groups.contains(&default.group) || Occasion::of_new(job) == Occasion::Download);
        let of_file = self.chosen_for_file(id, job)?;
        defaults.retain(|default| !of_file.contains(&default.group));
        // A further capture does not change what the first one has shown.
        let is_first =
            self.deps.catalogue.captures.authored(&video)?.iter().all(|(_, row)| row.revisions.is_empty());
        let shown = evidence::is_public(id, &info, reading(job, dir));
        let has_check = is_first && guest_checks::of(&self.deps.store, id)?.is_some();
        let is_public = match shown {
            _ if shown == Some(false) || !links.is_empty() => {
                if has_check {
                    guest_checks::end(&self.deps.store, id)?;
                }
                false
            }
            // An earlier attempt has withdrawn the video from its groups, which only its check undoes.
            _ if has_check => false,
            Some(is_public) => is_public,
            // Only a video that a group would get is worth another request to its site.
            None if defaults.is_empty() => false,
            None => match ingest.works_without_login(&job.url, &dir.join("without-login")).await {
                Ok(is_open) => is_open,
                // A site can block guests for months, so the video is stored first.
                Err(failure) if is_first => {
                    tracing::info!(video = %id, "could not check whether the video is public, so it stays on this node for now: {failure}");
                    self.check_later(id, &job.url, &defaults)?;
                    false
                }
                Err(failure) => return Err(failure),
            },
        };
        audience.records().store(id, !is_public && is_first)?;
        if is_public {
            self.add_to_defaults(id, &defaults)?;
        } else {
            self.keep_out(id, &defaults, &info, dir).await?;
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

    /// The groups that a person chose for the file of a job. An upload has no request that could record them.
    fn chosen_for_file(&self, id: &VideoId, job: &JobRow) -> Result<Vec<GroupId>, Failure> {
        let audience = &self.deps.audience;
        let mut groups = if is_local(&job.url) { audience.planned(id, &job.url)? } else { Vec::new() };
        // The setting `publish` also plans files for the node's own group, but only if they prove to be public.
        if audience.records().facts(id)?.choice != Choice::Shared {
            groups.retain(|group| *group != self.deps.feeds.home());
        }
        Ok(groups)
    }

    /// Queues another guest check, which can undo only what the missing response causes.
    fn check_later(&self, id: &VideoId, url: &str, defaults: &[DefaultGroup]) -> Result<(), Failure> {
        let audience = &self.deps.audience;
        if audience.records().facts(id)?.is_personal {
            return Ok(());
        }
        let mut groups = Vec::new();
        for default in defaults {
            groups.extend((!audience.withdrawn(&default.group).has_video(id)?).then_some(default.group));
        }
        Ok(guest_checks::add(&self.deps.store, id, url, groups)?)
    }

    /// Gives a public video the default groups that lack its request.
    fn add_to_defaults(&self, id: &VideoId, defaults: &[DefaultGroup]) -> Result<(), Failure> {
        let audience = &self.deps.audience;
        let mut tx = Transaction::begin(&self.deps.store);
        let Some(mut video) = self.deps.catalogue.video(id)? else { return Ok(()) };
        for default in defaults.iter().filter(|default| !default.has_request) {
            video.groups.retain(|group| *group != audience.local());
            audience.add(&mut video, default.group)?;
            tx.put_video(&video);
        }
        if let Some(Question::Share(group)) = questions::of(&self.deps.store, id)?
            && defaults.iter().any(|default| default.group == group)
        {
            questions::end(&self.deps.store, id, &mut tx)?;
        }
        tx.commit().map_err(local_io)
    }

    /// Keeps a personal video out of its default groups, and offers to share it. Another member still gets a video that it
    /// requested, unless that needed an account which this node does not lend.
    async fn keep_out(
        &self,
        id: &VideoId,
        defaults: &[DefaultGroup],
        info: &Value,
        dir: &Path,
    ) -> Result<(), Failure> {
        let audience = &self.deps.audience;
        for DefaultGroup { group, has_request, is_for_others } in defaults {
            let is_lent = lending::is_lent(&self.deps.catalogue, group)? && info["availability"] != "private";
            if *is_for_others && (is_lent || !horahora_sources::used_account(dir)) {
                continue;
            }
            tracing::info!(video = %id, %group, "the video is not public on its site, so it stays out of the default group");
            if *has_request {
                audience.withdraw(group, std::slice::from_ref(id), &[]).await.map_err(local_io)?;
            }
            if audience.records().protection(id)? < Protection::MarkedPrivate {
                let mut batch = Batch::default();
                questions::add(id, Question::Share(*group), &mut batch);
                self.deps.store.write(batch)?;
            }
        }
        Ok(())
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
            if !self.deps.catalogue.captures.has_media_in(video, &group)? {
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

fn reading(job: &JobRow, dir: &Path) -> Reading {
    match is_local(&job.url) {
        true if has_side_file(dir) => Reading::SideFile,
        true => Reading::Name,
        false if horahora_sources::was_refused_to_guest(dir) => Reading::AfterRefusal,
        false if horahora_sources::used_account(dir) => Reading::Account,
        false => Reading::Guest,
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
