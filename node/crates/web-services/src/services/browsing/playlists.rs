//! Archived playlists: the requests for playlists, mylists and series of the original sites.

use std::{collections::VecDeque, sync::Arc};

use horahora_ledger::{
    apply::requests::{find, videos_of},
    groups::Visibility,
    reuse::{Freshness, Pass, Revision},
};
use horahora_protocol::{Cid, VideoId, request::RequestStatus};
use horahora_search::{Entry, sort_name};
use horahora_storage::{
    db::StoreError,
    tables::{REQUESTS, RequestRow},
};
use horahora_system::clock;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use parking_lot::Mutex;
use url::Url;

use super::blocking;
use crate::{error::ApiError, format::host, services::reused::Reused};

/// Parts of a path that mark a playlist. Channels, tags and searches are lists too, but have their own pages.
const PATH_MARKS: [&str; 13] = [
    "album",
    "collection",
    "collectiondetail",
    "favlist",
    "list",
    "lists",
    "medialist",
    "mylist",
    "playlist",
    "series",
    "seriesdetail",
    "sets",
    "showcase",
];
/// Number of requests read from the database at once.
const PAGE: usize = 500;
/// Number of playlists whose videos stay in memory. Each page of a playlist needs them several times.
const MAX_KEPT: usize = 16;

/// An archived playlist.
#[derive(Debug, Clone)]
pub struct Playlist {
    /// ID of its request.
    pub id: Cid,
    pub name: String,
    /// The videos in the site's order, including those that are not archived or that the viewer may not see.
    pub videos: Arc<[VideoId]>,
}

/// Reads and counts archived playlists. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Playlists {
    visibility: VisibilityRules,
    counts: Arc<Reused<Counts>>,
    /// The playlists that were read last.
    kept: Arc<Mutex<VecDeque<(Pass, Playlist)>>>,
}

type Counts = Vec<(Cid, Entry)>;

impl Playlists {
    pub(super) fn new(visibility: &VisibilityRules) -> Self {
        Self { visibility: visibility.clone(), counts: Arc::default(), kept: Arc::default() }
    }

    /// A playlist, unless it is unknown or the viewer may not see its request.
    pub fn get(&self, viewer: Viewer, id: &Cid) -> Result<Option<Playlist>, StoreError> {
        match find(&self.visibility.catalogue.store, id)? {
            Some((_, row)) if is_playlist(&row) && self.shows(viewer, &row.id)? => {
                self.reuse_or_read(&row).map(Some)
            }
            _ => Ok(None),
        }
    }

    /// The playlists whose requests the viewer may see. In a large archive, the counts can be some minutes old.
    pub(super) async fn entries(&self, viewer: Viewer) -> Result<Vec<Entry>, ApiError> {
        let (counts, playlists) = (self.counts().await?, self.clone());
        blocking(move || {
            let mut entries = Vec::new();
            for (id, entry) in counts.iter() {
                if playlists.shows(viewer, id)? {
                    entries.push(entry.clone());
                }
            }
            Ok(entries)
        })
        .await
    }

    fn shows(&self, viewer: Viewer, id: &Cid) -> Result<bool, StoreError> {
        self.visibility.shows_request(viewer, id)
    }

    fn reuse_or_read(&self, row: &RequestRow) -> Result<Playlist, StoreError> {
        let revision = Revision::of(&self.visibility.catalogue);
        let now = clock::steady();
        let is_usable = |pass: &Pass| pass.is_current(revision, now) || pass.is_recent(now);
        if let Some((_, kept)) =
            self.kept.lock().iter().find(|(pass, kept)| kept.id == row.id && is_usable(pass))
        {
            return Ok(kept.clone());
        }
        let playlist = self.read(row)?;
        let mut kept = self.kept.lock();
        kept.retain(|(_, other)| other.id != row.id);
        kept.truncate(MAX_KEPT - 1);
        kept.push_front((Pass::end(revision, now, playlist.videos.len()), playlist.clone()));
        Ok(playlist)
    }

    fn read(&self, row: &RequestRow) -> Result<Playlist, StoreError> {
        let videos = videos_of(&self.visibility.catalogue.store, &row.id, None, usize::MAX)?;
        Ok(Playlist {
            id: row.id,
            // The whole address can contain a secret.
            name: row.title.clone().filter(|title| !title.is_empty()).unwrap_or_else(|| host(&row.url)),
            videos: videos.into_iter().map(|(_, video)| video).collect(),
        })
    }

    async fn counts(&self) -> Result<Arc<Counts>, ApiError> {
        let (playlists, revision) = (self.clone(), Revision::of(&self.visibility.catalogue));
        self.counts.get(Freshness::Latest, revision, move || playlists.count()).await
    }

    fn count(&self) -> Result<(Counts, usize), StoreError> {
        let (mut entries, mut rows) = (Vec::new(), 0);
        for page in self.visibility.catalogue.store.pages(&REQUESTS, b"", PAGE) {
            let page = page?;
            rows += page.len();
            for (_, row) in page.into_iter().filter(|(_, row)| is_playlist(row)) {
                let playlist = self.read(&row)?;
                rows += playlist.videos.len();
                entries.extend(self.entry(playlist)?.map(|entry| (row.id, entry)));
            }
        }
        Ok((entries, rows))
    }

    /// Counts the videos of a playlist that can be watched. None if there are none.
    fn entry(&self, playlist: Playlist) -> Result<Option<Entry>, StoreError> {
        let catalogue = &self.visibility.catalogue;
        let (mut visible, mut bytes) = ([0_u64; Visibility::COUNT], [0_u64; Visibility::COUNT]);
        let mut cover: Option<(Visibility, VideoId)> = None;
        for id in playlist.videos.iter() {
            let Some(video) = catalogue.video(id)? else { continue };
            let Some(manifest) = video.manifest else { continue };
            if self.visibility.held_back(&video)?.is_some() {
                continue;
            }
            let (audience, size) = (
                horahora_ledger::viewing::of_video(catalogue, &video)?,
                catalogue.holdings.get(&manifest)?.complete_bytes(),
            );
            for (count, total) in visible.iter_mut().zip(&mut bytes).skip(audience as usize) {
                *count += 1;
                *total = total.saturating_add(size);
            }
            if cover.as_ref().is_none_or(|(widest, _)| audience < *widest) {
                cover = Some((audience, id.clone()));
            }
        }
        let (term, name) = (playlist.id.to_string(), playlist.name);
        Ok(cover.map(|(_, video)| Entry { term, sort: sort_name(&name), name, visible, bytes, video }))
    }
}

fn is_playlist(row: &RequestRow) -> bool {
    row.is_list() && row.stand != RequestStatus::Removed && is_playlist_link(&row.url)
}

fn is_playlist_link(link: &str) -> bool {
    let Ok(url) = Url::parse(link) else { return false };
    let mut parts = url.path().split('/').take_while(|part| !["tag", "search"].contains(part));
    url.scheme().starts_with("http")
        && (parts.any(|part| PATH_MARKS.contains(&part)) || url.query_pairs().any(|(name, _)| name == "list"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn channels_tags_and_folders_are_no_playlists() {
        for (link, expected) in [
            ("https://www.nicovideo.jp/mylist/2", true),
            ("https://www.nicovideo.jp/user/4242/series/2", true),
            ("https://www.youtube.com/watch?v=a&list=PL1", true),
            ("https://space.bilibili.com/1/favlist?fid=2", true),
            ("https://www.nicovideo.jp/tag/series", false),
            ("https://www.youtube.com/@teapot/videos", false),
            ("file:///srv/series/", false),
        ] {
            assert_eq!(is_playlist_link(link), expected, "{link}");
        }
    }
}
