//! Finds the personal videos that other members downloaded for the requests of a release. Nothing is withdrawn here: the admin
//! is asked.

use horahora_ledger::apply::requests::is_local;
use horahora_protocol::{VideoId, group::GroupId};
use horahora_sources::availability::{is_restricted, may_be_unlisted};
use horahora_storage::{
    db::{Batch, StoreError, Table, if_readable},
    tables::{REQUEST_VIDEOS, REQUESTS, RequestRow},
};

use super::{
    Audience,
    questions::{self, Question},
};
use crate::jobs::{last_manifest, read_json};

/// The requests whose videos are all judged, under [`REVIEWED_PREFIX`] and their IDs.
const REVIEWED: Table<bool> = Table::named("meta");
const REVIEWED_PREFIX: &[u8] = b"local/reviewed_requests/";
/// Videos per database read.
const PAGE: usize = 1_000;

/// The next call returns to each request with a video that is still to come, or whose details are only on other nodes.
pub(crate) async fn review(audience: &Audience) -> Result<(), StoreError> {
    // These rows follow from others, and must not outrank a later decision that a restore finds.
    let store = audience.catalogue.store.derived();
    for (_, request) in store.readable(&REQUESTS)? {
        tokio::task::yield_now().await;
        let key = [REVIEWED_PREFIX, &request.id.to_bytes()].concat();
        let Some(group) = unnamed_group(audience, &request)? else { continue };
        if store.get(&REVIEWED, &key)?.is_some() {
            continue;
        }
        let mut is_reviewed = request.count > 0;
        for page in store.pages(&REQUEST_VIDEOS, &request.id.to_bytes(), PAGE) {
            for (_, video) in page? {
                let needs_question = needs_question(audience, &video, &group).await?;
                is_reviewed &= needs_question.is_some();
                if needs_question == Some(true) {
                    let mut batch = Batch::default();
                    questions::add(&video, Question::TakeBack, &mut batch);
                    store.write(batch)?;
                }
            }
        }
        if is_reviewed {
            store.put(&REVIEWED, &key, &true)?;
        }
    }
    Ok(())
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

/// `None` if this node cannot judge the video yet.
async fn needs_question(
    audience: &Audience,
    id: &VideoId,
    group: &GroupId,
) -> Result<Option<bool>, StoreError> {
    let catalogue = &audience.catalogue;
    let Some(video) = if_readable(catalogue.video(id))? else { return Ok(Some(false)) };
    if !catalogue.captures.authored(&video)?.is_empty()
        || audience.records().facts(id)?.is_settled
        || questions::of(&catalogue.store, id)?.is_some()
    {
        return Ok(Some(false));
    }
    let mut captures = catalogue.captures.of(&video)?;
    captures.retain(|(_, row)| row.groups.contains(group));
    if captures.is_empty() {
        return Ok(video.state.ended().then_some(false));
    }
    if audience.has_personal_link(&video)? {
        return Ok(Some(true));
    }
    for (_, capture) in &captures {
        let Ok(manifest) = last_manifest(catalogue.blobs(), capture).await else { continue };
        let info = read_json(catalogue.blobs(), manifest.last_info()).await;
        if !info.is_null() {
            return Ok(Some(is_restricted(&info)));
        }
    }
    Ok(None)
}
