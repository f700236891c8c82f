//! Reads the ids and titles of parts, and finds the parts of one video in the archive.

use horahora_protocol::{VideoId, codec};
use horahora_storage::{
    db::{Store, StoreError},
    tables::{Code, VIDEOS, VideoRow},
};

use crate::sites::{BILIBILI, all_ids, bv_of};

/// Number of characters of the hash in an id that is made from a name.
const HASH_LENGTH: usize = 12;

/// The id of a video on Bilibili.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartId {
    pub bvid: String,
    pub place: Place,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// `BV…`: the only part at the time of the download, or a list's entry for all parts.
    Whole,
    /// `BV…_p2`, or `8903802_part2` before 2021: the position at which the part was first listed.
    Position(usize),
    /// `BV…_27730904912`
    Cid(u64),
    /// `BV…_nHASH`: an imported part of which only the name is known.
    Name,
}

impl PartId {
    #[must_use]
    pub fn of(id: &VideoId) -> Option<Self> {
        let text = (id.site() == BILIBILI).then(|| id.site_id())?;
        if let Some((number, position)) = text.split_once("_part") {
            return Some(Self {
                bvid: bv_of(number.parse().ok()?),
                place: Place::Position(position.parse().ok()?),
            });
        }
        let (bvid, suffix) = text.split_once('_').unwrap_or((text, ""));
        let place = match suffix.strip_prefix('p') {
            Some(position) => Place::Position(position.parse().ok()?),
            None if suffix.is_empty() => Place::Whole,
            None if suffix.starts_with('n') => Place::Name,
            None => Place::Cid(suffix.parse().ok().filter(|cid| *cid > 0)?),
        };
        bvid.starts_with("BV").then(|| Self { bvid: bvid.to_owned(), place })
    }

    /// The id of a part without a known position. A guessed position could name another film.
    #[must_use]
    pub fn for_name(bvid: &str, name: &str) -> Option<VideoId> {
        let hash = codec::block(&name).0.to_string();
        VideoId::new(BILIBILI, &format!("{bvid}_n{}", &hash[hash.len() - HASH_LENGTH..])).ok()
    }

    /// Whether an id comes from [`Self::for_name`], so that the site does not know it.
    #[must_use]
    pub fn is_from_name(id: &VideoId) -> bool {
        Self::of(id).is_some_and(|part| part.place == Place::Name)
    }

    pub(super) fn position(&self) -> Option<usize> {
        match self.place {
            Place::Whole => Some(1),
            Place::Position(position) => Some(position),
            Place::Cid(_) | Place::Name => None,
        }
    }
}

/// Splits yt-dlp's title of a part, `Course p02 Scales`, into the title of the video, the position and the part's name.
#[must_use]
pub fn split_title(title: &str) -> Option<(&str, usize, &str)> {
    title.match_indices(" p").find_map(|(at, mark)| {
        let rest = &title[at + mark.len()..];
        let (digits, name) = rest.split_once(' ').unwrap_or((rest, ""));
        Some((&title[..at], digits.parse().ok().filter(|_| digits.len() >= 2)?, name.trim()))
    })
}

/// The known parts of a video, in the site's order.
///
/// # Errors
/// If the database fails.
pub fn parts_of(store: &Store, bvid: &str) -> Result<Vec<VideoRow>, StoreError> {
    let Ok(whole) = VideoId::new(BILIBILI, bvid) else { return Ok(Vec::new()) };
    let ids = all_ids(&whole);
    let numeric = ids.iter().find_map(|id| Some(format!("{}_part", id.as_str().strip_suffix("_part1")?)));
    let mut parts = Vec::new();
    for prefix in std::iter::once(whole.to_string()).chain(numeric) {
        parts.extend(
            store.scan(&VIDEOS, prefix.as_bytes(), None, usize::MAX)?.into_iter().map(|(_, row)| row),
        );
    }
    parts.retain(|row| {
        let only_refers = row.id == whole && matches!(row.code, Some(Code::Parts | Code::Duplicate));
        PartId::of(&row.id).is_some_and(|id| id.bvid == bvid) && (row.manifest.is_some() || !only_refers)
    });
    parts.sort_by_cached_key(order);
    Ok(parts)
}

/// Titles have the position of the last check, on every node. Until the others are checked, an inserted part shares its
/// position with the part that follows it.
fn order(row: &VideoRow) -> (Option<usize>, Option<usize>, Option<String>) {
    let first_position = PartId::of(&row.id).and_then(|id| id.position());
    let name = PartId::is_from_name(&row.id).then(|| row.title.clone());
    (split_title(&row.title).map(|(_, position, _)| position).or(first_position), first_position, name)
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Timestamp;

    use super::*;

    #[test]
    fn all_forms_of_ids_name_their_video() {
        for (id, place) in [
            ("bilibili:BV1GJ411x7h7", Some(Place::Whole)),
            ("bilibili:BV1GJ411x7h7_p12", Some(Place::Position(12))),
            ("bilibili:80433022_part2", Some(Place::Position(2))),
            ("bilibili:BV1GJ411x7h7_137649199", Some(Place::Cid(137_649_199))),
            ("bilibili:80433022", None),
            ("youtube:BV1GJ411_p2", None),
        ] {
            let expected = place.map(|place| PartId { bvid: "BV1GJ411x7h7".to_owned(), place });
            assert_eq!(PartId::of(&id.parse().unwrap()), expected, "{id}");
        }
    }

    #[test]
    fn parts_are_ordered_by_the_positions_in_their_titles() {
        let rows = [
            ("BV1_77", "A piano p01 new"),
            ("BV1", "A piano"),
            ("BV1_p10", "A piano p03 x p01"),
            ("BV1_p2", "A piano p10"),
        ]
        .map(|(id, title)| {
            VideoRow::queued(
                VideoId::new(BILIBILI, id).unwrap(),
                title.to_owned(),
                String::new(),
                Timestamp(0),
            )
        });
        assert!(rows.is_sorted_by(|a, b| order(a) < order(b)));
    }
}
