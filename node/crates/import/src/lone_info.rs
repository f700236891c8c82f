//! Adds the videos of which an import has found only an `info.json` to the missing videos of a group.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_archive::{
    audience::{FileAudience, evidence, has_public_original},
    jobs::{Deps, Queue, for_imports::local_io},
    requests::RequestError,
    wanted::additions,
};
use horahora_files::{
    folders,
    imports::lone_info::{self, LoneInfo, Reach},
};
use horahora_import_readers::{LONE_INFO, Mark, Skipped, read_lone_info};
use horahora_ledger::{apply::requests::find, curation, events::Event, ratings};
use horahora_media::pictures;
use horahora_protocol::{
    Cid, VideoId,
    entry::About,
    group::GroupId,
    wanted::{THUMBNAIL_BYTES, WantedDetails},
};
use horahora_sources::{check_link, link_of, read_info, standard_link};
use horahora_storage::{
    db::StoreError,
    tables::{Failure, RequestRow},
};
use horahora_system::{boxed, clock, tasks::spawn_blocking};
use tokio::sync::Mutex;

use crate::local::{info, relative};

/// Time after which no further video is added, so that a response arrives before a proxy gives up.
const STEP_MS: u64 = 20_000;
const PICTURE_ENDINGS: [&str; 4] = ["jpg", "webp", "png", "jpeg"];

/// The videos that an import offers to add.
#[derive(Debug, Clone, Copy, Default)]
pub struct Offer {
    pub videos: usize,
    /// Number of those that a public group may get.
    pub public_videos: usize,
}

/// The result of one step.
#[derive(Debug, Clone, Copy, Default)]
pub struct Added {
    pub added: usize,
    /// Number of the videos that were archived, deleted, rejected or taken back.
    pub skipped: usize,
    /// Number of the videos that the group may not get. The import still offers them.
    pub withheld: usize,
    /// Number of the videos that are left for another step.
    pub remaining: usize,
}

/// Handle to the offers of all imports. Cheap to clone.
#[derive(Debug, Clone)]
pub struct LoneInfos {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    /// A form that is sent twice must not request a video twice.
    adding: Arc<Mutex<()>>,
}

struct Described {
    id: VideoId,
    details: WantedDetails,
    reach: Reach,
}

impl LoneInfos {
    pub(crate) fn new(deps: &Arc<Deps>, queue: &Arc<Queue>) -> Self {
        Self { deps: deps.clone(), queue: queue.clone(), adding: Arc::default() }
    }

    /// # Errors
    /// If the database fails.
    pub fn offer(&self, request: &Cid) -> Result<Offer, StoreError> {
        let files = lone_info::of(&self.deps.store, request)?;
        let public_videos = files.iter().filter(|file| file.reach == Reach::PublicGroup).count();
        Ok(Offer { videos: files.len(), public_videos })
    }

    /// Adds the next videos to a group, by default to that of the import.
    ///
    /// # Errors
    /// If the import is unknown, this node may not write in the group, or the disk fails.
    #[boxed]
    pub async fn add(&self, request: &Cid, group: Option<GroupId>) -> Result<Added, RequestError> {
        let _adding = self.adding.lock().await;
        let (deps, start) = (&self.deps, clock::steady());
        let (_, row) = find(&deps.store, request)?.ok_or(RequestError::Unknown)?;
        let group = group.or(row.group).unwrap_or_else(|| deps.audience.local());
        let group = deps.audience.place_files(Some(group)).await?.group;
        let needed = needed_reach(deps, &group);
        let mut result = Added::default();
        for file in lone_info::of(&deps.store, request)? {
            if file.reach < needed {
                result.withheld += 1;
            } else if clock::steady().ms_since(start) >= STEP_MS {
                result.remaining += 1;
            } else {
                self.add_file(request, &file, (group, needed), &mut result).await?;
            }
        }
        deps.store.durable().await?;
        deps.events.emit(Event::Request(*request));
        Ok(result)
    }

    async fn add_file(
        &self,
        request: &Cid,
        file: &LoneInfo,
        (group, needed): (GroupId, Reach),
        result: &mut Added,
    ) -> Result<(), RequestError> {
        // The file and the audience of its folder may have changed since the import.
        let (deps, path) = (&self.deps, file.path().to_owned());
        let is_hidden = folders::audience_at(&deps.store, &path)? == FileAudience::OnlyMe;
        let described = spawn_blocking(move || describe(&path)).await.ok().flatten();
        let Some(Described { id, mut details, .. }) =
            described.filter(|one| !is_hidden && one.reach >= needed)
        else {
            result.withheld += 1;
            return Ok(());
        };
        if additions::is_decided(deps, &group, &id, &details)? {
            result.skipped += 1;
        } else {
            if let Some(picture) = picture_beside(file.path()).filter(|_| needed == Reach::PublicGroup) {
                let tools = deps.tools.ready().await;
                details.thumbnail =
                    pictures::small(&tools, &picture, THUMBNAIL_BYTES).await.unwrap_or_default();
            }
            additions::add(deps, group, &id, details).await?;
            self.queue.wake();
            result.added += 1;
        }
        Ok(lone_info::settle(&deps.store, request, file)?)
    }
}

/// Records the offer of an import, and removes the files whose videos need none from `skipped`. Returns whether any file
/// describes a video.
pub(crate) async fn sort_out(
    deps: &Arc<Deps>,
    (request, group): (&RequestRow, GroupId),
    dir: &Path,
    skipped: &mut Vec<Skipped>,
) -> Result<bool, Failure> {
    let (deps, dir, mut files) = (deps.clone(), dir.to_owned(), std::mem::take(skipped));
    let request = request.clone();
    let recorded =
        spawn_blocking(move || record(&deps, (&request, &group), &dir, &mut files).map(|any| (any, files)));
    let (has_any, files) = recorded.await.map_err(local_io)??;
    *skipped = files;
    Ok(has_any)
}

fn record(
    deps: &Deps,
    (request, group): (&RequestRow, &GroupId),
    dir: &Path,
    skipped: &mut Vec<Skipped>,
) -> Result<bool, StoreError> {
    let (mut offered, mut has_any) = (Vec::new(), false);
    let of_import = folders::audience_at(&deps.store, dir)?;
    // An automatic scan does not offer a video again that the user has added to another group.
    let chosen = Some(group).filter(|group| !request.by_itself && **group != deps.audience.local());
    for file in std::mem::take(skipped) {
        if let Some(described) = (file.reason == LONE_INFO).then(|| describe(&file.path)).flatten() {
            has_any = true;
            if is_listed(deps, &described, chosen)?
                || additions::is_decided(deps, group, &described.id, &described.details)?
            {
                continue;
            }
            let reach = match folders::audience_at(&deps.store, &file.path)? {
                FileAudience::OnlyMe => None,
                FileAudience::Everybody(_) => Some(described.reach),
                own if own == of_import => Some(described.reach),
                _ => Some(Reach::Household),
            };
            offered.extend(reach.map(|reach| LoneInfo::new(&file.path, relative(&file.path, dir), reach)));
        }
        skipped.push(file);
    }
    lone_info::set(&deps.store, &request.id, &offered)?;
    Ok(has_any)
}

/// Whether a request lists the video with its details, and the file could not bring it into the chosen group or onto a public
/// list either.
fn is_listed(deps: &Deps, described: &Described, chosen: Option<&GroupId>) -> Result<bool, StoreError> {
    let (catalogue, Described { id, details, reach }) = (&deps.catalogue, described);
    let Some(video) = catalogue.video(id)?.filter(|video| !video.requests.is_empty()) else {
        return Ok(false);
    };
    if chosen.is_some_and(|group| !video.groups.contains(group) && *reach >= needed_reach(deps, group)) {
        return Ok(false);
    }
    for group in video.groups.iter().filter(|group| catalogue.groups().is_public(group)) {
        if *reach == Reach::PublicGroup && curation::wanted(catalogue, group, id)?.is_none() {
            return Ok(false);
        }
    }
    Ok(details.title.is_none() || video.title != id.as_str())
}

fn needed_reach(deps: &Deps, group: &GroupId) -> Reach {
    match deps.catalogue.groups().is_public(group) {
        _ if *group == deps.audience.local() => Reach::Household,
        true => Reach::PublicGroup,
        false => Reach::PrivateGroup,
    }
}

/// `None` if the file names no video of a site, or is only for its owner. This blocks.
fn describe(file: &Path) -> Option<Described> {
    let (id, link, mark) = read_lone_info(file)?;
    let url = link_of(&id).or_else(|| link.as_deref().map(standard_link))?;
    if mark == Some(Mark::OnlyMe) || !has_public_original(&id, &url) || check_link(&url).is_err() {
        return None;
    }
    let fields = info::clean(file).ok()?;
    let reach = match mark {
        Some(_) => Reach::Household,
        None if evidence::shows_public(&id, &fields) => Reach::PublicGroup,
        None => Reach::PrivateGroup,
    };
    let text = fields.to_string();
    let meta = read_info(text.as_bytes()).0;
    let about = About {
        creator: meta.creator,
        tags: meta.tags,
        published_at: meta.published_at,
        duration_ms: meta.duration_ms,
    };
    let details = WantedDetails {
        is_from_info: true,
        is_adult: ratings::is_adult(text.as_bytes()),
        ..WantedDetails::new(url, Some(meta.title), about)
    };
    details.is_bounded().then_some(Described { id, details, reach })
}

/// The thumbnail that yt-dlp has written beside `NAME.info.json`.
fn picture_beside(info: &Path) -> Option<PathBuf> {
    let without_json = info.with_extension("");
    PICTURE_ENDINGS.iter().map(|ending| without_json.with_extension(ending)).find(|path| path.is_file())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_public_video_of_an_extractor_may_reach_a_public_group() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("a.info.json");
        for (field, value, expected) in [
            ("availability", json!("public"), Some(Reach::PublicGroup)),
            ("availability", json!(null), Some(Reach::PublicGroup)),
            ("availability", json!("unlisted"), Some(Reach::PrivateGroup)),
            ("availability", json!("subscriber_only"), Some(Reach::PrivateGroup)),
            ("extractor_key", json!(null), Some(Reach::PrivateGroup)),
            (Mark::KEY, json!("household"), Some(Reach::Household)),
            (Mark::KEY, json!("only-me"), None),
            ("horahora_id", json!("upload:abc"), None),
        ] {
            let mut info = json!({
                "id": "sm9", "extractor_key": "Niconico", "title": "T", "webpage_url": "https://www.nicovideo.jp/watch/sm9",
            });
            info[field] = value;
            std::fs::write(&file, info.to_string()).unwrap();
            assert_eq!(describe(&file).map(|found| found.reach), expected, "{info}");
        }
    }
}
