//! Recognises the episodes of a feed when their URLs change, and keeps the details that only the feed has.
//!
//! The id of an episode comes from its first URL, as in every version. All members of a group therefore use the same id.

use std::{path::Path, sync::Arc};

use horahora_ledger::{apply::requests::videos_of, catalogue::Transaction};
use horahora_protocol::{Cid, Codec, VideoId};
use horahora_sources::{Item, Lister};
use horahora_storage::{
    db::{StoreError, Table},
    tables::{Code, Failure, JOBS, JobKey, JobRow, RequestRow, State, VIDEOS, VideoRow},
};
use horahora_system::{
    clock,
    secrets::{self, KnownSecrets, Stripped},
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Deps, local_io, queue::Queue};

/// The video of each episode. The key is `key/`, the request, and the hash of the episode's GUID, which can be a secret link.
const VIDEO_OF_KEY: Table<VideoId> = Table::named("episodes");
/// The details of each episode. The key is `video/` and the id of its video.
const DETAILS: Table<Details> = Table::named("episodes");
/// Site of videos that are identified by their URL.
const GENERIC: &str = "generic";
/// Maximum length of a stored description. A feed can have thousands of episodes.
const DESCRIPTION_BYTES: usize = 16 << 10;

/// The data of a feed about an episode.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Details {
    has_key: bool,
    title: Option<String>,
    description: Option<String>,
    show: Option<String>,
}

/// A video of the request whose GUID is unknown, because an older version or another member listed it.
struct Unmatched {
    video: VideoRow,
    listed_title: Option<String>,
}

impl Unmatched {
    /// `has_own_title` is false if other episodes on the page have the same title.
    fn is_same(&self, item: &Item, has_own_title: bool) -> bool {
        let is_titled =
            |title: &String| *title == self.video.title || Some(title) == self.listed_title.as_ref();
        let same_title = item.title.as_ref().is_some_and(is_titled);
        let same_file = without_query(&item.url) == without_query(&self.video.url);
        let same_date = item.published.is_some() && item.published == self.video.published_at;
        (same_date && (same_title || same_file))
            || (same_title && has_own_title && !is_newer(item, &self.video))
    }
}

/// Gives episodes stable ids, and stores their details.
#[derive(Debug)]
pub(super) struct Episodes {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
}

impl Episodes {
    pub(super) fn new(deps: &Arc<Deps>, queue: &Arc<Queue>) -> Self {
        Self { deps: deps.clone(), queue: queue.clone() }
    }

    /// Gives the episodes on a page the ids that they had before, and stores their current URLs and details.
    pub(super) fn identify(
        &self,
        request: &RequestRow,
        page: &mut [Item],
        lister: &Lister<'_>,
    ) -> Result<(), StoreError> {
        let (store, catalogue) = (&self.deps.store, &self.deps.catalogue);
        let titles: Vec<_> = page.iter().map(|item| item.title.clone()).collect();
        let mut unmatched = None;
        for item in page.iter_mut().filter(|item| item.id.site() == GENERIC) {
            let Some(episode) = lister.episode(&item.url) else { continue };
            let key = episode.key.as_ref().map(|key| guid_key(request, key));
            let stored = key.as_ref().map(|key| store.get(&VIDEO_OF_KEY, key)).transpose()?.flatten();
            let known = stored.as_ref().map(|id| catalogue.video(id)).transpose()?.flatten();
            // Some feeds use a GUID again for a later episode.
            let is_later =
                |video: &VideoRow| is_newer(item, video) && item.title.as_ref() != Some(&video.title);
            if let Some(video) = known.filter(|video| !is_later(video)) {
                item.id = video.id;
            } else if catalogue.video(&item.id)?.is_none() {
                let unmatched = match &mut unmatched {
                    Some(all) => all,
                    none => none.insert(self.unmatched(request, lister)?),
                };
                let has_own_title = titles.iter().filter(|title| **title == item.title).count() == 1;
                if let Some(at) = unmatched.iter().position(|one| one.is_same(item, has_own_title)) {
                    item.id = unmatched.remove(at).video.id;
                }
            }
            let details = Details {
                has_key: key.is_some(),
                title: item.title.as_deref().map(|title| without_secrets(request, title, item)),
                description: episode.description.as_deref().map(|text| without_secrets(request, text, item)),
                show: item.creator.as_ref().map(|creator| without_secrets(request, &creator.name, item)),
            };
            let mut tx = Transaction::begin(store);
            if let Some(key) = key.filter(|_| stored.as_ref() != Some(&item.id)) {
                tx.put(&VIDEO_OF_KEY, &key, &item.id);
            }
            if store.get(&DETAILS, &details_key(&item.id))?.as_ref() != Some(&details) {
                tx.put(&DETAILS, &details_key(&item.id), &details);
            }
            self.update_url(item, &mut tx)?;
            if !tx.is_empty() {
                tx.commit()?;
            }
        }
        Ok(())
    }

    /// Returns the videos that may be listed under a new URL, the archived ones first.
    fn unmatched(&self, request: &RequestRow, lister: &Lister<'_>) -> Result<Vec<Unmatched>, StoreError> {
        let store = &self.deps.store;
        let mut found = Vec::new();
        for (_, id) in videos_of(store, &request.id, None, usize::MAX)? {
            let has_key = store.get(&DETAILS, &details_key(&id))?.is_some_and(|details| details.has_key);
            if id.site() == GENERIC
                && !has_key
                && !lister.has_listed(&id)
                && let Some(video) = self.deps.catalogue.video(&id)?
            {
                let job: Option<JobRow> =
                    store.get(&JOBS, JobKey::Capture { video: id }.text().as_bytes())?;
                found.push(Unmatched { video, listed_title: job.map(|job| job.title) });
            }
        }
        found.sort_by_key(|one| one.video.manifest.is_none());
        Ok(found)
    }

    /// Makes downloads and checks for changes use the current URL of an episode.
    fn update_url(&self, item: &Item, tx: &mut Transaction) -> Result<(), StoreError> {
        let Some(mut video) = self.deps.catalogue.video(&item.id)? else { return Ok(()) };
        let key = JobKey::Capture { video: item.id.clone() };
        let job: Option<JobRow> = self.deps.store.get(&JOBS, key.text().as_bytes())?;
        let is_open =
            |job: &JobRow| job.url != item.url && !matches!(job.state, State::Done | State::Running);
        if let Some(mut job) = job.filter(is_open) {
            // Some feeds sign their URLs again for every request, so a new query alone is no reason for an attempt.
            let has_moved = without_query(&job.url) != without_query(&item.url)
                || clock::now().ms_since(job.updated) > clock::DAY_MS;
            if has_moved && matches!(job.code, Some(Code::Gone | Code::Forbidden)) {
                (job.state, job.code, job.reason, job.attempts) = (State::Queued, None, None, 0);
                job.not_before = clock::now();
            }
            job.url.clone_from(&item.url);
            self.queue.put_job(tx, job)?;
            self.queue.wake();
            video = self.deps.store.get_after(tx, &VIDEOS, item.id.as_str().as_bytes())?.unwrap_or(video);
        }
        // Everybody who may watch a video sees its URL.
        let is_secret = !self.deps.audience.secret_links(&video)?.is_empty();
        let stripped = Stripped::of(&item.url, true).filter(|_| is_secret);
        let url = stripped.map_or_else(|| item.url.clone(), |stripped| stripped.link);
        if video.url != url && video.url != item.url {
            tx.put_video(&VideoRow { url, ..video });
        }
        Ok(())
    }
}

fn guid_key(request: &RequestRow, guid: &str) -> Vec<u8> {
    let hash = Cid::of(Codec::Raw, guid.as_bytes());
    [b"key/".as_slice(), &request.id.to_bytes(), &hash.to_bytes()].concat()
}

/// Paid feeds repeat the subscriber's key in the links of their descriptions.
fn without_secrets(request: &RequestRow, text: &str, item: &Item) -> String {
    let mut text = text.to_owned();
    if secrets::has_secret(&request.url) {
        let links = [&request.url, &item.url].into_iter().filter_map(|link| Stripped::of(link, true));
        text = KnownSecrets::of(links).hide(&text);
    }
    text.truncate(text.floor_char_boundary(DESCRIPTION_BYTES));
    text
}

/// Adds the details from its feed to the downloaded info.json of an episode. The file of an episode has none.
pub(super) fn describe_episode(deps: &Deps, id: &VideoId, info: Option<&Path>) -> Result<(), Failure> {
    let Some(path) = info.filter(|_| id.site() == GENERIC) else { return Ok(()) };
    let Some(video) = deps.catalogue.video(id)? else { return Ok(()) };
    let Ok(Value::Object(mut info)) = serde_json::from_slice(&std::fs::read(path).map_err(local_io)?) else {
        return Ok(());
    };
    let details = deps.store.get(&DETAILS, &details_key(id))?;
    // If another member read the feed, its listing has the title and the show.
    let is_listed = video.creator.is_some() && info.get("direct") == Some(&Value::Bool(true));
    let Some(details) = details.or_else(|| is_listed.then(Details::default)) else { return Ok(()) };
    let fields = [
        ("title", json!(details.title.unwrap_or(video.title))),
        ("description", json!(details.description)),
        ("uploader", json!(details.show.or(video.creator))),
        ("timestamp", json!(video.published_at.map(|at| at.0 / 1_000))),
    ];
    info.extend(
        fields.into_iter().filter(|(_, value)| !value.is_null()).map(|(key, value)| (key.into(), value)),
    );
    std::fs::write(path, Value::Object(info).to_string()).map_err(local_io)
}

/// Whether an episode was published after a video had been listed.
fn is_newer(item: &Item, video: &VideoRow) -> bool {
    item.published.is_some_and(|at| at > video.added)
}

fn details_key(id: &VideoId) -> Vec<u8> {
    format!("video/{id}").into_bytes()
}

fn without_query(url: &str) -> &str {
    url.split('?').next().unwrap_or(url)
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Timestamp;

    use super::*;

    #[test]
    fn episodes_without_a_known_guid_are_recognised_by_title_date_and_file() {
        let (url, id) = ("https://pod.example/1.mp3?token=a", VideoId::generic("first"));
        let mut video = VideoRow::queued(id.clone(), "Bees".to_owned(), url.to_owned(), Timestamp(100));
        video.published_at = Some(Timestamp(50));
        let archived = Unmatched { video, listed_title: None };
        for (file, title, published, has_own_title, is_same) in [
            ("2.mp3", "Bees", Some(50), false, true),
            ("2.mp3", "Bees", None, true, true),
            ("1.mp3?token=b", "Renamed", Some(50), true, true),
            ("2.mp3", "Bees", None, false, false),
            ("2.mp3", "Wasps", Some(50), true, false),
            // A daily show can use one title and one file name for all episodes.
            ("1.mp3?token=b", "Bees", Some(200), true, false),
        ] {
            let item = Item {
                id: id.clone(),
                earlier: Vec::new(),
                url: format!("https://pod.example/{file}"),
                title: Some(title.to_owned()),
                published: published.map(Timestamp),
                duration_s: None,
                creator: None,
                tags: Vec::new(),
                is_restricted: false,
            };
            assert_eq!(archived.is_same(&item, has_own_title), is_same, "{item:?}");
        }
    }
}
