//! Puts the missing videos of this node's public groups on their public lists, if they were public on their sites.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use horahora_ledger::{
    apply::requests::{find, is_local},
    catalogue::{WITHHELD, site_states},
    curation, failures,
    feeds::FeedsError,
    ratings, wanted,
};
use horahora_media::pictures;
use horahora_protocol::{
    Cid, Timestamp, VideoId,
    entry::{About, Body, Origin},
    group::GroupId,
    manifest::{Creator, Manifest},
    wanted::{THUMBNAIL_BYTES, WantedDetails},
};
use horahora_sources::{availability::may_be_unlisted, sites::YOUTUBE};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Code, JobKey, VideoRow},
};
use horahora_system::{
    boxed,
    clock::{self, DAY_MS},
    secrets::has_secret,
    tasks::spawn_blocking,
};

use super::WantedList;
use crate::{
    audience::{Protection, evidence, has_public_original},
    jobs::{
        Deps,
        for_imports::{last_manifest, read_json},
    },
    safety::ArchiveState,
};

/// Time after the start in which the statements of other members arrive. Each member would otherwise repeat them.
const START_DELAY_MS: u64 = 60_000;

/// Keeps the statements about missing videos up to date.
#[derive(Debug)]
pub struct Announcer {
    list: WantedList,
    /// Members can disagree about a loss, and a statement may not count. Each change is therefore tried once a day for each
    /// request.
    tried: BTreeMap<(GroupId, VideoId, Change), (Timestamp, Option<Cid>)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Change {
    /// The site has deleted a video that the group never had.
    Deleted,
    Lost,
    Recovered,
    /// This node has seen that not everybody could watch the video.
    Restricted,
}

#[derive(Debug)]
struct Step {
    group: GroupId,
    video: VideoRow,
    change: Change,
    /// The statement to write. Without it, the change needs its evidence first, or only the state on the site.
    details: Option<WantedDetails>,
}

impl Announcer {
    #[must_use]
    pub fn new(list: &WantedList) -> Self {
        Self { list: list.clone(), tried: BTreeMap::new() }
    }

    /// Publishes the changes. Returns the time that finding them took.
    ///
    /// # Errors
    /// If the database fails.
    #[boxed]
    pub async fn round(&mut self) -> anyhow::Result<Duration> {
        let (list, start) = (self.list.clone(), clock::steady());
        let lost = BTreeSet::from_iter(list.deps.safety.latest_lost());
        // A video that changes its state on this node is no disagreement.
        self.tried.retain(|(_, video, change), _| match change {
            Change::Lost => lost.contains(video),
            Change::Recovered => !lost.contains(video),
            Change::Deleted | Change::Restricted => true,
        });
        let steps = spawn_blocking(move || steps(&list, &lost)).await??;
        let now = clock::steady();
        self.tried.retain(|_, (at, _)| now.ms_since(*at) < DAY_MS);
        for step in steps {
            let key = (step.group, step.video.id.clone(), step.change);
            let request = step.details.as_ref().and_then(|details| details.request);
            if self.tried.get(&key).is_some_and(|(_, earlier)| *earlier == request) {
                continue;
            }
            if let Err(error) = publish(&self.list.deps, step).await {
                tracing::warn!(video = %key.1, "could not update the group's list of missing videos: {error}");
            }
            self.tried.insert(key, (now, request));
        }
        Ok(Duration::from_millis(now.ms_since(start)))
    }
}

fn steps(list: &WantedList, lost: &BTreeSet<VideoId>) -> Result<Vec<Step>, StoreError> {
    let Deps { catalogue, feeds, safety, store, .. } = &*list.deps;
    let (groups, mut steps) = (catalogue.groups(), Vec::new());
    // A node's own group is no community's archive, and its requests are a person's own.
    let is_served = |group: &GroupId| *group != feeds.home() && !catalogue.out_of_date.delays_scan(group);
    let mut views = groups.all();
    views.retain(|view| view.group.public && groups.takes_part(view) && is_served(&view.id));
    if views.is_empty() {
        return Ok(steps);
    }
    let uptime_ms = safety.uptime_ms();
    let withheld = store.keys(&WITHHELD, None, usize::MAX)?;
    let withheld: Vec<VideoId> =
        withheld.iter().filter_map(|key| str::from_utf8(key).ok()?.parse().ok()).collect();
    for view in views {
        let mut ids = curation::wanted_videos(catalogue, &view.id)?;
        ids.extend(withheld.iter().chain(lost).cloned());
        let is_starting = uptime_ms < START_DELAY_MS && catalogue.has_other_members(&view.id);
        for id in ids {
            let Some(video) = list.row(id.as_str().as_bytes())? else { continue };
            if !is_starting || clock::now().ms_since(video.added) < uptime_ms {
                let found = next_change(list, &view.id, &video, lost.contains(&id))?;
                steps.extend(found.map(|(change, details)| Step { group: view.id, video, change, details }));
            }
        }
    }
    Ok(steps)
}

fn next_change(
    list: &WantedList,
    group: &GroupId,
    video: &VideoRow,
    may_be_lost: bool,
) -> Result<Option<(Change, Option<WantedDetails>)>, StoreError> {
    let (deps, catalogue) = (&*list.deps, &list.catalogue);
    let known = match curation::wanted(catalogue, group, &video.id)? {
        Some(curation::Wanted { details: None, .. }) => return Ok(None),
        Some(curation::Wanted { details: Some(details), group: origin, .. }) => Some((*details, origin)),
        None => None,
    };
    let is_archived = catalogue.captures.has_media_in(video, group)?;
    let is_proved = known.as_ref().is_some_and(|(details, _)| details.is_from_info);
    if !is_proved && (known.is_some() || !is_archived) && is_restricted(deps, video)? {
        return Ok(known.map(|_| (Change::Restricted, None)));
    }
    if is_archived {
        let was_lost = known.as_ref().is_some_and(|(details, _)| details.is_lost);
        let change = match was_lost {
            true if shared_state(deps, video)? == Some(ArchiveState::Archived) => Change::Recovered,
            false if may_be_lost && is_lost(deps, group, video)? => Change::Lost,
            _ => return Ok(None),
        };
        let details =
            known.map(|(details, _)| WantedDetails { is_lost: !was_lost, request: None, ..details });
        return Ok(Some((change, details)));
    }
    if video.manifest.is_some() || !matches!(video.code, Some(Code::Gone | Code::Legal)) {
        return Ok(None);
    }
    if let Some((details, origin)) = &known
        && wanted::is_requested(catalogue, origin, details)?
    {
        return Ok((!has_site_state(deps, group, &video.id)?).then_some((Change::Deleted, None)));
    }
    let mut requests = list.requests_of(video)?;
    requests.retain(|request| request.group == Some(*group));
    let request = requests.iter().find(|request| known.is_some() || shows_public_video(&request.url, video));
    let Some(request) = request else { return Ok(None) };
    if !may_name(deps, group, video)? {
        return Ok(None);
    }
    let details = known.map_or_else(|| details_of(video), |(details, _)| details);
    Ok(Some((Change::Deleted, Some(WantedDetails { request: Some(request.id), is_lost: false, ..details }))))
}

/// Whether the site has ever demanded a login for a video. A later deletion hides that, so it is recorded.
fn is_restricted(deps: &Deps, video: &VideoRow) -> Result<bool, StoreError> {
    if wanted::was_restricted(&deps.store, &video.id)? {
        return Ok(true);
    }
    let elsewhere = failures::of(&deps.store, &JobKey::Capture { video: video.id.clone() }.text())?;
    let needs_login = video.code == Some(Code::Login) || elsewhere.is_some_and(|row| row.code == Code::Login);
    if needs_login {
        let mut batch = Batch::default();
        wanted::note_restricted(&video.id, &mut batch);
        deps.store.write(batch)?;
    }
    Ok(needs_login)
}

/// Whether a source's mention of a video shows that everybody could find the video.
fn shows_public_video(source: &str, video: &VideoRow) -> bool {
    if is_local(source) || has_secret(source) || !has_public_original(&video.id, &video.url) {
        return false;
    }
    // YouTube's playlists do not mark their unlisted videos. A dead link shows nothing, but a number cannot be a secret.
    if video.id.site() == YOUTUBE {
        !may_be_unlisted(source)
    } else {
        has_title(video) || !may_be_unlisted(&video.url)
    }
}

fn may_name(deps: &Deps, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
    let records = deps.audience.records();
    Ok(!records.facts(&video.id)?.is_personal
        && records.protection(&video.id)? < Protection::MarkedPrivate
        && wanted::belongs(&deps.catalogue, group, video)?)
}

fn is_lost(deps: &Deps, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
    // The row has the details of the shown capture.
    let groups = video.capture.map(|capture| deps.catalogue.captures.groups_of(&capture)).transpose()?;
    Ok(groups.is_some_and(|groups| groups.contains(group))
        && !deps.safety.is_searching()
        && has_public_original(&video.id, &video.url)
        && shared_state(deps, video)? == Some(ArchiveState::Lost)
        && may_name(deps, group, video)?)
}

/// A file that only the household has does not bring a video back to its group.
fn shared_state(deps: &Deps, video: &VideoRow) -> Result<Option<ArchiveState>, StoreError> {
    deps.safety.archive_state(&deps.catalogue.captures.without_household(video)?)
}

/// A node that is alone in its group marks a deleted video only in its own database.
fn has_site_state(deps: &Deps, group: &GroupId, id: &VideoId) -> Result<bool, StoreError> {
    Ok(site_states::of(&deps.store, id)?.iter().any(|state| state.group == *group))
}

fn has_title(video: &VideoRow) -> bool {
    video.title != video.id.as_str()
}

pub(crate) fn details_of(video: &VideoRow) -> WantedDetails {
    let creator = (video.creator.is_some() || video.creator_id.is_some()).then(|| Creator {
        name: video.creator.clone().unwrap_or_default(),
        id: video.creator_id.clone(),
        url: None,
    });
    let tags = video.site_tags().to_vec();
    let is_adult = tags.iter().any(|tag| tag == ratings::ADULT_TAG);
    let about = About { creator, tags, published_at: video.published_at, duration_ms: video.duration_ms };
    let title = has_title(video).then(|| video.title.clone());
    WantedDetails { is_adult, ..WantedDetails::new(video.url.clone(), title, about) }
}

async fn publish(deps: &Deps, step: Step) -> Result<(), FeedsError> {
    let Step { group, video, change, mut details } = step;
    if change == Change::Deleted && !has_site_state(deps, &group, &video.id)? {
        let origin = Origin { v: 1, video: video.id.clone(), gone: true };
        deps.feeds.publish(&[group], Body::Origin(origin), |_, _| ()).await?;
    }
    if change == Change::Lost && details.is_none() {
        details = details_of_lost(deps, &group, &video).await?;
    }
    if details.as_ref().map_or(change == Change::Restricted, WantedDetails::is_bounded) {
        wanted::publish(&deps.feeds, group, &video.id, details).await?;
    }
    Ok(())
}

/// `None` if nothing that is left of a lost video shows that it was public.
async fn details_of_lost(
    deps: &Deps,
    group: &GroupId,
    video: &VideoRow,
) -> Result<Option<WantedDetails>, StoreError> {
    let row = video.capture.map(|capture| deps.catalogue.captures.row(&capture)).transpose()?.flatten();
    let Some(row) = row else { return Ok(None) };
    let manifest = last_manifest(&deps.blobs, &row).await.ok();
    let info = read_json(&deps.blobs, manifest.as_ref().and_then(|manifest| manifest.info.as_ref())).await;
    let is_from_info = !info.is_null();
    let is_public = if is_from_info {
        evidence::shows_public(&video.id, &info)
    } else {
        // The author has recorded whether its video is personal.
        !is_restricted(deps, video)? && (row.by.is_none() || is_listed_publicly(deps, group, video)?)
    };
    if !is_public {
        return Ok(None);
    }
    let thumbnail = match &manifest {
        Some(manifest) => thumbnail(deps, manifest).await.unwrap_or_default(),
        None => Vec::new(),
    };
    let is_adult = ratings::of_video(&deps.store, &video.id)? != Some(false);
    Ok(Some(WantedDetails { is_from_info, is_lost: true, is_adult, thumbnail, ..details_of(video) }))
}

fn is_listed_publicly(deps: &Deps, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
    for request in &video.requests {
        if let Some((_, row)) = find(&deps.store, request)?
            && row.group == Some(*group)
            && shows_public_video(&row.url, video)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn thumbnail(deps: &Deps, manifest: &Manifest) -> Option<Vec<u8>> {
    let poster = deps.blobs.read_verified(manifest.poster.as_ref()?.chunks.first()?.cid).await.ok()?;
    let (tools, dir) = (deps.tools.now()?, deps.blobs.scratch().ok()?);
    let file = dir.path().join("poster.jpg");
    tokio::fs::write(&file, poster).await.ok()?;
    pictures::small(&tools, &file, THUMBNAIL_BYTES).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_source_without_unlisted_videos_shows_that_a_video_was_public() {
        let (niconico, youtube) =
            ("https://www.nicovideo.jp/watch/sm9", "https://www.youtube.com/watch?v=jNQXAC9IVRw");
        let other = "https://vimeo.com/1";
        for (source, id, url, title, expected) in [
            ("https://www.nicovideo.jp/tag/YTPMV", "niconico:sm9", niconico, "Title", true),
            (niconico, "niconico:sm9", niconico, "niconico:sm9", true),
            ("https://www.youtube.com/@jawed/videos", "youtube:jNQXAC9IVRw", youtube, "Title", true),
            ("https://www.youtube.com/playlist?list=PL1", "youtube:jNQXAC9IVRw", youtube, "Title", false),
            (youtube, "youtube:jNQXAC9IVRw", youtube, "youtube:jNQXAC9IVRw", false),
            ("https://vimeo.com/user1", "vimeo:1", other, "Title", true),
            (other, "vimeo:1", other, "vimeo:1", false),
            ("file:///videos/", "niconico:sm9", niconico, "Title", false),
            ("https://example.org/feed", "generic:lesson", other, "Title", false),
        ] {
            let video = VideoRow::queued(id.parse().unwrap(), title.to_owned(), url.to_owned(), Timestamp(0));
            assert_eq!(shows_public_video(source, &video), expected, "{source} {id}");
        }
    }
}
