//! Compares the stored audiences with the published entries, and finishes what is missing. A queued video only means "look again".

use std::collections::BTreeMap;

use horahora_ledger::{
    apply::requests,
    audiences::{AUDIENCES, Action},
    catalogue::Transaction,
    events::Event,
    feeds::FeedsError,
    filters::filtered_options,
};
use horahora_protocol::{
    Cid, VideoId,
    filter::FilteredOptions,
    group::GroupId,
    request::{Options, RequestStatus},
};
use horahora_sources::standard_link;
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{Code, JobKey, REQUEST_VIDEOS, RequestRow, VideoRow},
};
use horahora_system::secrets::has_secret;
use tokio::time::timeout;

use super::{PAGE, RETRY_INTERVAL, Retraction, Sharing};
use crate::{
    audience::{
        RequestGroup, link_targets,
        queued::{MOVES, Step, request_key, video_key},
    },
    requests::RequestError,
};

pub(super) fn queue_video(group: &GroupId, video: &VideoRow, batch: &mut Batch) {
    batch.put(&MOVES, &video_key(group, video), &Step::Video(video.id.clone()));
}

pub(super) fn is_queued(store: &Store, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
    Ok(store.get(&MOVES, &video_key(group, video))?.is_some())
}

/// Returns whether the step is new.
pub(super) fn queue_request(
    store: &Store,
    group: &GroupId,
    request: Cid,
    batch: &mut Batch,
) -> Result<bool, StoreError> {
    let key = request_key(group, &request);
    batch.put(&MOVES, &key, &Step::Request(request));
    Ok(store.get(&MOVES, &key)?.is_none())
}

/// Keeps running the steps for the groups of this node.
pub(super) async fn follow(sharing: Sharing) {
    if let Err(error) = sharing.record_earlier().await {
        tracing::error!("could not record which videos are personal: {error}");
    }
    let out_of_date = &sharing.catalogue.out_of_date;
    let (mut changes, mut skipped) = (out_of_date.changes(), None);
    loop {
        let doubtful = out_of_date.doubtful_groups();
        if skipped.replace(doubtful.clone()) != Some(doubtful)
            && let Err(error) = resume(&sharing).await
        {
            tracing::error!("could not compare the audiences of videos with their groups: {error}");
        }
        for group in sharing.feeds.writable().await {
            if let Err(error) = run(&sharing, group).await {
                tracing::error!(%group, "could not add all videos to the group; the node tries again: {error}");
            }
        }
        tokio::select! {
            _ = timeout(RETRY_INTERVAL, sharing.audience.queued.notified()) => {}
            Ok(()) = changes.changed() => {}
        }
    }
}

/// Withdrawals cannot wait in the queue, which runs only while this node is a member.
async fn resume(sharing: &Sharing) -> Result<(), FeedsError> {
    for (group, videos) in sharing.blocking(queue_unfinished).await? {
        sharing.audience.finish_withdrawals(&group, &videos).await?;
    }
    Ok(())
}

/// Queues the recorded actions that a crash or a rebuild has left unfinished, and returns the withdrawals among them. This blocks.
fn queue_unfinished(sharing: &Sharing) -> Result<BTreeMap<GroupId, Vec<VideoId>>, StoreError> {
    let mut withdrawals = BTreeMap::<_, Vec<_>>::new();
    let catalogue = &sharing.catalogue;
    let doubtful = catalogue.out_of_date.doubtful_groups();
    let mut batch = Batch::default();
    for (key, facts) in sharing.store.readable(&AUDIENCES)? {
        let Some(id) = str::from_utf8(&key).ok().and_then(|id| id.parse::<VideoId>().ok()) else { continue };
        // A restored node may still lack the entries that have finished an action, or undone it.
        for (group, _) in facts.actions.iter().filter(|(group, action)| {
            !matches!(action, Action::Import | Action::Request) && !doubtful.contains(group)
        }) {
            if let Some(action) = sharing.audience.records().unfinished(&id, group)?
                && let Some(video) = catalogue.video(&id)?
                && (action != Action::Sharing || sharing.is_complete(&video)?)
            {
                // A node that is a member again cannot take away what the group has requested.
                if facts.is_withdrawn_only_here(group)
                    && sharing.keeping_groups(&video, Retraction::MakePrivate)?.contains(group)
                {
                    continue;
                }
                queue_video(group, &video, &mut batch);
                withdrawals
                    .entry(*group)
                    .or_default()
                    .extend((action != Action::Sharing).then_some(video.id));
            }
        }
    }
    if !batch.is_empty() {
        sharing.store.write(batch)?;
    }
    Ok(withdrawals)
}

async fn run(sharing: &Sharing, group: GroupId) -> Result<(), RequestError> {
    loop {
        let steps = sharing.store.scan(&MOVES, &group.to_bytes(), None, PAGE.get())?;
        if steps.is_empty() {
            return Ok(());
        }
        let mut videos = Vec::new();
        let mut requests = Vec::new();
        let mut done = Batch::default();
        for (key, step) in steps {
            done.remove(&MOVES, &key);
            match step {
                Step::Video(id) => videos.extend(sharing.catalogue.video(&id)?.map(|_| id)),
                Step::Request(id) => requests.push((id, RequestGroup::Default(Some(group)))),
                Step::AnsweredRequest(id) => requests.push((id, RequestGroup::Answered(group))),
            }
        }
        sharing.audience.finish_withdrawals(&group, &videos).await?;
        publish(sharing, &videos, group).await?;
        for (request, group) in requests {
            move_request(sharing, &request, group).await?;
        }
        sharing.store.write(done)?;
        if !videos.is_empty() {
            tracing::info!(%group, videos = videos.len(), "videos of this node added to the group");
        }
    }
}

async fn publish(sharing: &Sharing, videos: &[VideoId], group: GroupId) -> Result<(), RequestError> {
    if let Err(failure) = sharing.jobs.publish_in_new_groups(videos, Some(group)).await {
        // One video with a damaged manifest must not hold up the others.
        for video in videos.chunks(1) {
            let _ = sharing.jobs.publish_in_new_groups(video, Some(group)).await;
        }
        sharing.catalogue.holdings.recount()?;
        return Err(failure.into());
    }
    sharing.events.emit(Event::Videos);
    Ok(())
}

async fn move_request(sharing: &Sharing, old: &Cid, mut group: RequestGroup) -> Result<(), RequestError> {
    let found = requests::find(&sharing.store, old)?.filter(|(_, old)| old.stand != RequestStatus::Removed);
    let Some((_, old)) = found else { return Ok(()) };
    // Only a confirmation of personal videos queues a secret link.
    if let Some(id) = group.id().filter(|_| has_secret(&old.url)) {
        group = RequestGroup::Named(id);
    }
    let link = link_targets::resolved(&sharing.store, &old.url)?;
    let is_answered = matches!(group, RequestGroup::Answered(_));
    // A short link for a named group has only waited for its target.
    let chosen = sharing.audience.placement_of(&old)?.chosen;
    if let Some(id) = group.id().filter(|id| is_answered && link != old.url && chosen == Some(*id)) {
        group = RequestGroup::Named(id);
    }
    // The user has confirmed the move, so an earlier Household must not outrank the group.
    sharing.audience.forget_choice(&old, group)?;
    let (options, may_pause) = match shared_request(sharing, &link, group)? {
        Some(shared) => (
            widened(filtered_options(&shared), &requests::options_of(&old)),
            shared.stand == RequestStatus::Paused,
        ),
        None => (filtered_options(&old), true),
    };
    let new = match sharing.requests.submit(&link, group, |_| Ok::<_, RequestError>(options.clone())).await {
        Err(RequestError::Source(error)) => {
            tracing::warn!(request = %old.id, "could not move a request to the group: {error}");
            return Ok(());
        }
        // The request of the other member keeps its options.
        Err(RequestError::NotOwn) => {
            match sharing.requests.submit(&link, group, Ok::<_, RequestError>).await {
                Err(error @ RequestError::NotOwn) => {
                    tracing::warn!(request = %old.id, "could not move a request to the group: {error}");
                    return Ok(());
                }
                submitted => submitted?,
            }
        }
        submitted => submitted?,
    };
    let is_own =
        requests::find(&sharing.store, &new)?.is_some_and(|(_, new)| sharing.requests.may_change(&new));
    if is_own && !old.taken.is_empty() {
        sharing.requests.inherit_taken(&new, old.taken.iter().cloned().collect()).await?;
    }
    if old.stand == RequestStatus::Paused && is_own && may_pause {
        sharing.requests.change(&new, Some(RequestStatus::Paused), None).await?;
    }
    // A request with a secret link stays on this node. Only its videos go to the group.
    if new != old.id {
        hand_over_videos(sharing, &old.id, &new)?;
        if is_answered {
            retry_with_account(sharing, &old.id)?;
        }
        sharing.requests.change(&old.id, Some(RequestStatus::Removed), None).await?;
    }
    Ok(())
}

/// The group's request for the same link, if another member wants it.
fn shared_request(
    sharing: &Sharing,
    link: &str,
    group: RequestGroup,
) -> Result<Option<RequestRow>, StoreError> {
    let (me, links) = (sharing.feeds.me(), [link.to_owned(), standard_link(link)]);
    let found = sharing.requests.for_any(&links, group.id().as_slice())?;
    Ok(found.filter(|row| row.by.iter().chain(&row.subscribers).any(|node| *node != me)))
}

/// The options of a request that other members rely on. Like a new subscriber, a moved request adds only later or earlier videos.
fn widened(mut shared: FilteredOptions, moved: &Options) -> FilteredOptions {
    shared.options.follow |= moved.follow;
    if moved.since.is_none() && moved.newest.is_none() {
        (shared.options.since, shared.options.newest) = (None, None);
    }
    shared
}

/// The listing that has moved a request ended before its videos, and another member may make the next one as a guest.
fn retry_with_account(sharing: &Sharing, request: &Cid) -> Result<(), StoreError> {
    for page in sharing.store.pages(&REQUEST_VIDEOS, &request.to_bytes(), PAGE.get()) {
        for (_, video) in page? {
            let job = sharing.jobs.queue().get(&JobKey::Capture { video })?;
            if let Some(job) = job.filter(|job| job.code == Some(Code::Login))
                && sharing.requests.ingest().has_login(&job.url)
            {
                sharing.jobs.queue().retry(&job.key)?;
            }
        }
    }
    Ok(())
}

/// Gives the new request the videos of the old one. Without a request, a missing video would leave the wanted list.
fn hand_over_videos(sharing: &Sharing, old: &Cid, new: &Cid) -> Result<(), StoreError> {
    for page in sharing.store.pages(&REQUEST_VIDEOS, &old.to_bytes(), PAGE.get()) {
        let mut tx = Transaction::begin(&sharing.store);
        let Some((key, mut request)) = requests::find(&sharing.store, new)? else { return Ok(()) };
        for (_, id) in page? {
            let Some(mut video) = sharing.catalogue.video(&id)? else { continue };
            requests::add_video(&sharing.store, &mut request, &mut video, &mut tx)?;
            tx.put_video(&video);
        }
        requests::put(&mut tx, &key, &request);
        tx.commit()?;
    }
    Ok(())
}
