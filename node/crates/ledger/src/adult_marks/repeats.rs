//! Carries marks into the groups that get a video by sharing or through a mirror. Their readers may not know the group of the mark.

use std::collections::BTreeMap;

use horahora_protocol::{
    VideoId,
    entry::Body,
    group::{GroupId, Role},
};
use horahora_storage::{db::StoreError, tables::VideoRow};
use horahora_system::boxed;
use tokio::sync::broadcast::error::RecvError;

use super::{DECISIONS, MARKS, groups_of, marks_of, reader, rules::Sources};
use crate::{
    catalogue::Catalogue,
    feeds::{Feeds, FeedsError},
    group_mirrors,
};

/// Keeps writing the entries that become due.
#[boxed]
pub async fn follow(feeds: Feeds, catalogue: Catalogue) {
    let changes = catalogue.store.follow(&[MARKS.name()]);
    let mut applied = feeds.applied();
    let mut due = all_marked(&catalogue);
    loop {
        for video in due {
            if let Err(error) = write_due(&feeds, &catalogue, &video).await {
                tracing::error!(%video, "could not send an adult mark to the groups of its video: {error}");
            }
        }
        due = tokio::select! {
            () = changes.some() => changes.take().iter().filter_map(|key| video_of(key.get(1..)?)).collect(),
            received = applied.recv() => match received {
                Ok(entry) => match &*entry.body {
                    Body::Capture(capture) => vec![capture.video.clone()],
                    _ => Vec::new(),
                },
                Err(RecvError::Lagged(_)) => all_marked(&catalogue),
                Err(RecvError::Closed) => return,
            },
        };
    }
}

async fn write_due(feeds: &Feeds, catalogue: &Catalogue, id: &VideoId) -> Result<(), FeedsError> {
    let marks = marks_of(catalogue, id)?;
    if marks.is_empty() {
        return Ok(());
    }
    let Some(video) = catalogue.video(id)? else { return Ok(()) };
    let writable = feeds.writable().await;
    for (group, sources) in sources_by_group(feeds, catalogue, &video)? {
        if group != catalogue.groups().local() && writable.contains(&group) {
            for mark in marks.due_in(reader(catalogue), group, &sources, id) {
                feeds.publish(&[group], Body::AdultMark(mark), |_, _| ()).await?;
            }
        }
    }
    Ok(())
}

/// The groups in which this node has published the video, or is the admin of a mirror that has it.
fn sources_by_group(
    feeds: &Feeds,
    catalogue: &Catalogue,
    video: &VideoRow,
) -> Result<BTreeMap<GroupId, Sources>, StoreError> {
    let mut found = BTreeMap::<GroupId, Sources>::new();
    for (capture, row) in catalogue.captures.of(video)? {
        let copy = group_mirrors::adoption(&catalogue.store, &capture, &row.by.unwrap_or(catalogue.me()))?;
        let mirrored = copy.as_ref().and_then(|copy| copy.adoption.terms).map(|terms| terms.source);
        let copied = mirrored.or(copy.map(|copy| copy.adoption.original.group));
        for group in groups_of(feeds, &row) {
            let is_admin = catalogue.groups().role(&group) == Some(Role::Admin);
            if row.by.is_some() && !(is_admin && mirrored.is_some()) {
                continue;
            }
            let sources = found.entry(group).or_default();
            sources.copied_from.extend(copied);
            sources.has_own_capture |= row.by.is_none();
            if mirrored.is_none() {
                sources.joined = catalogue.groups().joined();
            }
        }
    }
    Ok(found)
}

fn all_marked(catalogue: &Catalogue) -> Vec<VideoId> {
    let store = &catalogue.store;
    match (store.keys(&MARKS, None, usize::MAX), store.keys(&DECISIONS, None, usize::MAX)) {
        (Ok(sent), Ok(own)) => sent.iter().chain(&own).filter_map(|key| video_of(key)).collect(),
        (Err(error), _) | (_, Err(error)) => {
            tracing::error!("could not read the adult marks: {error}");
            Vec::new()
        }
    }
}

fn video_of(key: &[u8]) -> Option<VideoId> {
    str::from_utf8(key).ok()?.parse().ok()
}
