//! Finds the changes of the original site among the revisions of captures. Only downloads and checks show the site's state;
//! imports, edits and new renditions do not.

use std::{collections::BTreeSet, sync::Arc};

use horahora_archive::{lookup::is_unverified, web_archives};
use horahora_ledger::catalogue::is_same_length;
use horahora_protocol::{Cid, Timestamp, limits, manifest::Manifest};

/// Limits of a snapshot, because a manifest of another node can have texts of any length.
const MAX_DESCRIPTION_BYTES: usize = 20_000;
const MAX_TAGS: usize = 100;
/// Start of the name of every downloaded media file. Imported files keep their own names.
const DOWNLOAD_PREFIX: &str = "media.";
const FIELDS: [Field; 5] = [Field::Title, Field::Description, Field::Tags, Field::Thumbnail, Field::Length];

/// The details of one revision.
#[derive(Debug, Clone)]
pub(super) struct Snapshot {
    pub(super) manifest: Cid,
    pub(super) capture: Cid,
    is_download: bool,
    fetched_at: Timestamp,
    /// Time of the latest check of the site that found anything new.
    pub(super) checked_at: Option<Timestamp>,
    pub(super) title: String,
    pub(super) description: String,
    pub(super) tags: BTreeSet<String>,
    /// First blob of the site's image. Posters are made from it, and differ between versions of ffmpeg.
    thumbnail: Option<Cid>,
    /// 0 without media.
    pub(super) duration_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Field {
    Title,
    Description,
    Tags,
    Thumbnail,
    Length,
}

#[derive(Debug)]
pub(super) struct Difference {
    pub(super) field: Field,
    pub(super) at: Timestamp,
    pub(super) before: Arc<Snapshot>,
    pub(super) after: Arc<Snapshot>,
}

/// A revision that a download or a check made.
struct Visit<'a> {
    at: Timestamp,
    snapshot: &'a Arc<Snapshot>,
    /// The revision before a check. `None` for a download.
    previous: Option<&'a Arc<Snapshot>>,
}

impl Snapshot {
    pub(super) fn of(cid: Cid, manifest: &Manifest) -> Self {
        let cut = |text: &str, bytes: usize| text[..text.floor_char_boundary(bytes)].to_owned();
        let (meta, original) = (&manifest.meta, &manifest.original);
        let thumbnail = manifest.thumbnail.as_ref().filter(|_| manifest.poster.is_some());
        Self {
            manifest: cid,
            capture: manifest.capture,
            // A trusted node's download counts too. Otherwise the first change after copying it would have no earlier state.
            is_download: !is_unverified(manifest)
                && web_archives::source_of(manifest).is_none()
                && original.iter().all(|file| file.name.starts_with(DOWNLOAD_PREFIX)),
            fetched_at: manifest.fetched_at,
            checked_at: manifest.looks.last().map(|check| check.at),
            title: cut(&meta.title, limits::NAME_BYTES),
            description: cut(&meta.description, MAX_DESCRIPTION_BYTES),
            tags: meta.tags.iter().take(MAX_TAGS).map(|tag| cut(tag, limits::NAME_BYTES)).collect(),
            thumbnail: thumbnail.and_then(|file| file.chunks.first()).map(|chunk| chunk.cid),
            duration_ms: if original.is_empty() { 0 } else { meta.duration_ms },
        }
    }
}

impl Field {
    fn differs(self, one: &Snapshot, other: &Snapshot) -> bool {
        match self {
            Self::Title => one.title != other.title,
            Self::Description => one.description != other.description,
            Self::Tags => one.tags != other.tags,
            Self::Thumbnail => one.thumbnail != other.thumbnail,
            Self::Length => !is_same_length(one.duration_ms, other.duration_ms),
        }
    }

    fn is_known(self, visit: &Visit<'_>) -> bool {
        match self {
            Self::Title | Self::Description | Self::Tags => true,
            Self::Thumbnail => visit.snapshot.thumbnail.is_some(),
            // A check keeps the length of its capture, which may be an imported excerpt.
            Self::Length => visit.previous.is_none() && visit.snapshot.duration_ms > 0,
        }
    }
}

/// The changes that one node found. `captures` has the revisions of each of its captures, oldest first.
pub(super) fn differences(captures: &[Vec<Arc<Snapshot>>]) -> Vec<Difference> {
    let (visits, mut found) = (visits(captures), Vec::new());
    for field in FIELDS {
        let mut on_site: Option<&Arc<Snapshot>> = None;
        for visit in visits.iter().filter(|visit| field.is_known(visit)) {
            let Some(before) = on_site else {
                on_site = Some(visit.snapshot);
                continue;
            };
            // A check keeps what the site's response lacks, including values from imports.
            let is_kept = visit.previous.is_some_and(|previous| !field.differs(previous, visit.snapshot));
            if !is_kept && field.differs(before, visit.snapshot) {
                let (before, after) = (Arc::clone(before), Arc::clone(visit.snapshot));
                found.push(Difference { field, at: visit.at, before, after });
                on_site = Some(visit.snapshot);
            }
        }
    }
    found
}

/// Sorts the changes of all nodes by time. If several nodes found the same change, the first one stays.
pub(super) fn without_repetitions(mut all: Vec<Difference>) -> Vec<Difference> {
    all.sort_by_key(|difference| difference.at);
    let mut kept: Vec<Difference> = Vec::new();
    for next in all {
        let last = kept.iter().rfind(|known| known.field == next.field);
        if last.is_none_or(|last| next.field.differs(&last.after, &next.after)) {
            kept.push(next);
        }
    }
    kept
}

fn visits(captures: &[Vec<Arc<Snapshot>>]) -> Vec<Visit<'_>> {
    let mut visits = Vec::new();
    for revisions in captures {
        if let Some(first) = revisions.first().filter(|first| first.is_download) {
            // A group that received the capture later does not know its first revisions.
            visits.push(Visit {
                at: first.checked_at.unwrap_or(first.fetched_at),
                snapshot: first,
                previous: None,
            });
        }
        for (previous, snapshot) in revisions.iter().zip(revisions.iter().skip(1)) {
            if let Some(at) = snapshot.checked_at.filter(|at| Some(*at) != previous.checked_at) {
                visits.push(Visit { at, snapshot, previous: Some(previous) });
            }
        }
    }
    visits.sort_by_key(|visit| visit.at);
    visits
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, VideoId};

    use super::*;

    /// A revision of a download at time 1.
    fn revision(title: &str, checked_at: Option<u64>) -> Snapshot {
        let cid = Cid::of(Codec::DagCbor, title.as_bytes());
        Snapshot {
            title: title.to_owned(),
            fetched_at: Timestamp(1),
            checked_at: checked_at.map(Timestamp),
            duration_ms: 40_000,
            ..Snapshot::of(cid, &Manifest::new(cid, VideoId::generic("video")))
        }
    }

    fn found(captures: Vec<Vec<Snapshot>>) -> Vec<Difference> {
        let shared = |revisions: Vec<Snapshot>| revisions.into_iter().map(Arc::new).collect::<Vec<_>>();
        differences(&captures.into_iter().map(shared).collect::<Vec<_>>())
    }

    fn titles(differences: &[Difference]) -> Vec<(&str, &str, u64)> {
        differences
            .iter()
            .map(|one| (one.before.title.as_str(), one.after.title.as_str(), one.at.0))
            .collect()
    }

    #[test]
    fn edits_and_new_renditions_are_no_changes() {
        let revisions = vec![
            revision("first", None),
            revision("first", None),
            revision("edited", None),
            revision("edited", Some(2)),
            revision("second", Some(3)),
        ];
        assert_eq!(titles(&found(vec![revisions])), [("first", "second", 3)]);
    }

    #[test]
    fn imported_details_and_lengths_are_not_those_of_the_site() {
        let imported = |title: &str, at: Option<u64>| Snapshot { is_download: false, ..revision(title, at) };
        let revisions =
            vec![imported("file name", None), imported("first", Some(2)), imported("second", Some(3))];
        assert_eq!(titles(&found(vec![revisions])), [("first", "second", 3)]);
        let excerpt = Snapshot { duration_ms: 9_000, fetched_at: Timestamp(5), ..imported("excerpt", None) };
        assert!(found(vec![vec![revision("first", None)], vec![excerpt]]).is_empty());
    }

    #[test]
    fn a_later_download_shows_a_cut_and_new_tags() {
        let tags = BTreeSet::from(["new".to_owned()]);
        let cut = Snapshot { duration_ms: 37_000, fetched_at: Timestamp(5), tags, ..revision("first", None) };
        let differences = found(vec![vec![cut], vec![revision("first", None)]]);
        assert_eq!(differences.iter().map(|one| one.field).collect::<Vec<_>>(), [Field::Tags, Field::Length]);
        assert_eq!((differences[1].before.duration_ms, differences[1].after.duration_ms), (40_000, 37_000));
    }

    #[test]
    fn a_change_that_two_nodes_found_appears_once() {
        let mut all = found(vec![vec![revision("a", None), revision("b", Some(4)), revision("a", Some(6))]]);
        all.extend(found(vec![vec![revision("a", None), revision("b", Some(3))]]));
        assert_eq!(titles(&without_repetitions(all)), [("a", "b", 3), ("b", "a", 6)]);
    }
}
