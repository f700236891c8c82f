//! Videos on Bilibili that consist of parts or of interactive scenes. yt-dlp calls them anthologies.
//!
//! Links name a part by its position, which the creator can change. Only its `cid` stays the same. See decision 0071.

use horahora_protocol::VideoId;
use parking_lot::Mutex;
use serde::Deserialize;

use crate::{Item, sites::BILIBILI};

mod matching;
mod part_id;

pub use matching::KnownPart;
pub use part_id::{PartId, Place, parts_of, split_title};

/// The parts that a video has on the site now. An ordinary video has one.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Anthology {
    pub bvid: String,
    /// The cid of the part that the link names. `None` if the link names several parts, or a position without a part.
    pub(crate) linked: Option<u64>,
    pub parts: Vec<SitePart>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct SitePart {
    pub cid: u64,
    /// yt-dlp's id for the part's current position.
    pub id: String,
    pub url: String,
    pub title: String,
    /// 0 if unknown.
    pub duration_ms: u64,
}

impl Anthology {
    /// The parts in the site's order, each with its id in an archive that has the `known` ones.
    #[must_use]
    pub fn items(&self, known: &[KnownPart]) -> Vec<Item> {
        let matches = matching::find(known, &self.parts);
        let item = |(index, part): (usize, &SitePart)| {
            let same = known.iter().zip(&matches).find(|(_, found)| **found == Some(index));
            Item {
                id: same.map_or_else(|| self.new_id(index, known), |(known, _)| known.id.clone()),
                earlier: Vec::new(),
                url: part.url.clone(),
                title: Some(part.title.clone()),
                published: None,
                duration_s: (part.duration_ms > 0).then(|| part.duration_ms as f64 / 1000.0),
                creator: None,
                tags: Vec::new(),
                is_restricted: false,
            }
        };
        self.parts.iter().enumerate().map(item).collect()
    }

    /// A new part gets yt-dlp's id, unless that names another film in the archive.
    fn new_id(&self, index: usize, known: &[KnownPart]) -> VideoId {
        let part = &self.parts[index];
        let is_taken = known.iter().any(|known| known.position() == Some(index + 1));
        let id = if is_taken { format!("{}_{}", self.bvid, part.cid) } else { part.id.clone() };
        VideoId::new(BILIBILI, &id).unwrap_or_else(|_| VideoId::generic(&part.url))
    }
}

/// Selects the part to download for a video, and keeps the list of parts that the site has sent.
#[derive(Debug)]
pub struct PartChoice {
    video: VideoId,
    known: Vec<KnownPart>,
    listed: Mutex<Option<Anthology>>,
}

impl PartChoice {
    /// `known` has all parts of the same video on the site, in the archive.
    #[must_use]
    pub fn new(video: VideoId, known: Vec<KnownPart>) -> Self {
        Self { video, known, listed: Mutex::default() }
    }

    /// The site's list, if the download has read one.
    #[must_use]
    pub fn listed(&self) -> Option<Anthology> {
        self.listed.lock().clone()
    }

    /// Returns the cid and the id for info.json, or `None` if the video is none of these parts.
    pub(crate) fn choose(&self, anthology: &Anthology) -> Option<(u64, String)> {
        *self.listed.lock() = Some(anthology.clone());
        if PartId::of(&self.video).is_none_or(|id| id.bvid != anthology.bvid) {
            let part = anthology.parts.iter().find(|part| Some(part.cid) == anthology.linked)?;
            return Some((part.cid, part.id.clone()));
        }
        let index = match self.known.iter().position(|known| known.id == self.video) {
            Some(own) => matching::find(&self.known, &anthology.parts)[own],
            None => anthology.items(&self.known).iter().position(|item| item.id == self.video),
        }?;
        Some((anthology.parts[index].cid, self.video.site_id().to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Part `cid` has the name `n{cid}` and lasts three seconds.
    fn site(cids: &[u64]) -> Anthology {
        let part = |(position, cid): (u32, &u64)| {
            let (id, title) = match cids {
                [_] => ("BV1".to_owned(), "T".to_owned()),
                _ => (format!("BV1_p{position}"), format!("T p{position:02} n{cid}")),
            };
            SitePart { cid: *cid, id, url: String::new(), title, duration_ms: 3_000 }
        };
        Anthology { bvid: "BV1".to_owned(), linked: None, parts: (1..).zip(cids).map(part).collect() }
    }

    fn known(id: &str, cid: Option<u64>, title: &str) -> KnownPart {
        KnownPart {
            id: VideoId::new(BILIBILI, id).unwrap(),
            cid,
            title: title.to_owned(),
            duration_ms: 3_000,
        }
    }

    fn ids(cids: &[u64], known: &[KnownPart]) -> String {
        site(cids).items(known).iter().map(|item| item.id.site_id()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn ids_follow_their_films_with_a_cid_or_only_a_title() {
        let archived = [known("BV1_p1", Some(7), ""), known("BV1_p2", Some(8), "")];
        let listed = [known("BV1_p1", None, "T p01 n7"), known("BV1_p2", None, "T p02 n8")];
        for known in [archived, listed] {
            assert_eq!(ids(&[7, 8, 9], &known), "BV1_p1 BV1_p2 BV1_p3");
            assert_eq!(ids(&[9, 7, 8], &known), "BV1_9 BV1_p1 BV1_p2");
            assert_eq!(ids(&[8, 7], &known), "BV1_p2 BV1_p1");
            assert_eq!(ids(&[8, 9], &known), "BV1_p2 BV1_9");
        }
    }

    #[test]
    fn single_videos_keep_their_ids() {
        assert_eq!(ids(&[7], &[]), "BV1");
        assert_eq!(ids(&[7], &[known("BV1_p1", Some(7), "T")]), "BV1_p1");
        assert_eq!(ids(&[7, 8], &[known("BV1", Some(7), "T")]), "BV1 BV1_p2");
        assert_eq!(ids(&[8, 7], &[known("BV1", Some(7), "T")]), "BV1_8 BV1");
        assert_eq!(ids(&[8], &[known("BV1", Some(7), "T")]), "BV1_8");
    }

    #[test]
    fn imported_files_are_matched_by_position_and_length() {
        let file = |duration_ms| [KnownPart { duration_ms, ..known("BV1_p2", None, "file") }];
        assert_eq!(ids(&[7, 8], &file(3_400)), "BV1_p1 BV1_p2");
        assert_eq!(ids(&[7, 8], &file(60_000)), "BV1_p1 BV1_8");
        let mut moved = site(&[7, 8, 9]);
        moved.parts[2].duration_ms = 60_000;
        assert_eq!(moved.items(&file(60_000))[2].id.site_id(), "BV1_p2");
    }

    #[test]
    fn downloads_take_their_own_part_or_none() {
        let all = vec![known("BV1_p1", Some(7), ""), known("BV1_p2", Some(8), "")];
        let cid = |id: &str, cids: &[u64]| {
            let choice = PartChoice::new(VideoId::new(BILIBILI, id).unwrap(), all.clone());
            choice.choose(&site(cids)).map(|(cid, _)| cid)
        };
        assert_eq!(cid("BV1_p1", &[9, 7, 8]), Some(7));
        assert_eq!(cid("BV1_p2", &[8]), Some(8));
        assert_eq!(cid("BV1_p1", &[8]), None);
        assert_eq!(cid("BV1", &[7, 8]), None);
    }
}
