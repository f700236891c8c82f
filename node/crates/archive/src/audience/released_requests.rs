//! Finds the personal videos that other members downloaded for the requests of a release. Nothing is withdrawn here: the admin
//! is asked.

use std::{collections::BTreeSet, time::Duration};

use bytes::Bytes;
use horahora_ledger::apply::requests::is_local;
use horahora_net::fetch::Fetch;
use horahora_protocol::{Cid, NodeId, VideoId, group::GroupId, manifest::Manifest};
use horahora_sources::availability::{is_restricted, may_be_unlisted};
use horahora_storage::{
    db::{Batch, StoreError, Table, if_readable},
    tables::{REQUEST_VIDEOS, REQUESTS, RequestRow},
};
use serde_json::Value;
use tokio::{task::yield_now, time::sleep};

use super::{
    Audience,
    questions::{self, Question},
};

/// The requests whose videos are all judged, under [`REVIEWED_PREFIX`] and their IDs.
const REVIEWED: Table<bool> = Table::named("meta");
const REVIEWED_PREFIX: &[u8] = b"local/reviewed_requests/";
/// Videos per database read.
const PAGE: usize = 1_000;
/// Pause before the videos that are still to come, or whose holders are offline, are tried again. It doubles each time.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(1_800);
/// Larger details are not read into memory. Their video counts as personal.
const MAX_INFO_BYTES: u64 = 64 << 20;

/// Runs until the videos of all such requests are judged.
pub(crate) async fn review(audience: Audience, fetch: Fetch) {
    if let Err(error) = (Review { audience, fetch, judged: BTreeSet::new() }).run().await {
        tracing::error!("could not look for personal videos that other members have downloaded: {error}");
    }
}

struct Review {
    audience: Audience,
    fetch: Fetch,
    judged: BTreeSet<(VideoId, GroupId)>,
}

impl Review {
    async fn run(&mut self) -> Result<(), StoreError> {
        let store = self.audience.catalogue.store.clone();
        let mut open = Vec::new();
        for (_, request) in store.readable(&REQUESTS)? {
            yield_now().await;
            if let Some(group) = unnamed_group(&self.audience, &request)?
                && store.get(&REVIEWED, &reviewed_key(&request.id))?.is_none()
            {
                open.push((request.id, group));
            }
        }
        let mut pause = FIRST_PAUSE;
        loop {
            for (request, group) in std::mem::take(&mut open) {
                if self.judge_videos(&request, group).await? {
                    store.put(&REVIEWED, &reviewed_key(&request), &true)?;
                } else {
                    open.push((request, group));
                }
            }
            if open.is_empty() {
                return Ok(());
            }
            sleep(pause).await;
            pause = MAX_PAUSE.min(2 * pause);
        }
    }

    /// Returns whether the request has videos, and all are judged.
    async fn judge_videos(&mut self, request: &Cid, group: GroupId) -> Result<bool, StoreError> {
        // These rows follow from others, and must not outrank a later decision that a restore finds.
        let store = self.audience.catalogue.store.derived();
        let (mut has_videos, mut is_judged) = (false, true);
        for page in store.pages(&REQUEST_VIDEOS, &request.to_bytes(), PAGE) {
            has_videos = true;
            for (_, video) in page? {
                yield_now().await;
                if self.judged.contains(&(video.clone(), group)) {
                    continue;
                }
                let Some(needs_question) = self.needs_question(&video, &group).await? else {
                    is_judged = false;
                    continue;
                };
                if needs_question {
                    let mut batch = Batch::default();
                    questions::add(&video, Question::TakeBack, &mut batch);
                    store.write(batch)?;
                }
                self.judged.insert((video, group));
            }
        }
        Ok(has_videos && is_judged)
    }

    /// `None` if this node cannot judge the video yet.
    async fn needs_question(&self, id: &VideoId, group: &GroupId) -> Result<Option<bool>, StoreError> {
        let catalogue = &self.audience.catalogue;
        let Some(video) = if_readable(catalogue.video(id))? else { return Ok(Some(false)) };
        if !catalogue.captures.authored(&video)?.is_empty()
            || self.audience.records().facts(id)?.is_settled
            || questions::of(&catalogue.store, id)?.is_some()
        {
            return Ok(Some(false));
        }
        let captures = catalogue.captures.of(&video)?;
        let mut in_group = captures.iter().filter(|(_, row)| row.groups.contains(group));
        let Some(manifest) = in_group.find_map(|(_, row)| row.revisions.last().copied()) else {
            return Ok(video.state.ended().then_some(false));
        };
        if self.audience.has_personal_link(&video)? {
            return Ok(Some(true));
        }
        let mut holders = catalogue.holders(&video)?;
        holders.retain(|node| self.fetch.is_connected(node));
        Ok(self.is_restricted(manifest, &holders).await)
    }

    /// Whether the details in a manifest report a restriction. `None` if they are not available.
    async fn is_restricted(&self, cid: Cid, holders: &[NodeId]) -> Option<bool> {
        let manifest = Manifest::decode(&self.blob(cid, None, cid, holders).await?).ok()?;
        let mut info = Vec::new();
        for chunk in manifest.last_info().iter().flat_map(|file| &file.chunks) {
            if chunk.bytes.saturating_add(info.len() as u64) > MAX_INFO_BYTES {
                return Some(true);
            }
            info.extend_from_slice(&self.blob(chunk.cid, Some(chunk.bytes), cid, holders).await?);
        }
        Some(is_restricted(&serde_json::from_slice::<Value>(&info).unwrap_or_default()))
    }

    /// A fetched blob is not stored, so this node does not become a holder.
    async fn blob(&self, cid: Cid, bytes: Option<u64>, manifest: Cid, holders: &[NodeId]) -> Option<Bytes> {
        if let Ok(blob) = self.audience.catalogue.blobs().read_verified(cid).await {
            return Some(blob);
        }
        for node in holders {
            if let Ok(blob) = self.fetch.read_from(*node, cid, manifest, bytes).await {
                return Some(blob);
            }
        }
        None
    }
}

/// The group to which a release has sent a link of this node, if today's default would have asked the site first.
fn unnamed_group(audience: &Audience, request: &RequestRow) -> Result<Option<GroupId>, StoreError> {
    if request.by.is_some_and(|by| by != audience.feeds.me())
        || is_local(&request.url)
        || !may_be_unlisted(&request.url)
        || audience.has_choice(&request.id)?
    {
        return Ok(None);
    }
    let placement = audience.placement_of(request)?;
    Ok(Some(placement.group).filter(|group| *group != audience.local() && placement.chosen != Some(*group)))
}

fn reviewed_key(request: &Cid) -> Vec<u8> {
    [REVIEWED_PREFIX, &request.to_bytes()].concat()
}
