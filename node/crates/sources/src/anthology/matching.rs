//! Finds the parts of the archive among those on the site.

use horahora_protocol::VideoId;

use super::{PartId, SitePart, split_title};

/// The site rounds lengths to seconds, and programs measure them differently.
const SAME_LENGTH_MS: u64 = 2_000;

/// A part that is archived or waits for its download.
#[derive(Debug, Clone)]
pub struct KnownPart {
    pub id: VideoId,
    /// Unknown before the download, for most imported files, and while the nodes that store the part are offline.
    pub cid: Option<u64>,
    pub title: String,
    /// 0 if unknown.
    pub duration_ms: u64,
}

impl KnownPart {
    /// The position in the id.
    pub(super) fn position(&self) -> Option<usize> {
        PartId::of(&self.id)?.position()
    }
}

/// For each known part, the index of the same film on the site. A cid decides. Parts without one share the remaining films,
/// the best evidence first.
pub(super) fn find(known: &[KnownPart], site: &[SitePart]) -> Vec<Option<usize>> {
    let by_cid = |known: &KnownPart| site.iter().position(|part| known.cid == Some(part.cid));
    let mut found: Vec<_> = known.iter().map(by_cid).collect();
    let mut pairs = Vec::new();
    for (own, part) in known.iter().enumerate().filter(|(_, part)| part.cid.is_none()) {
        pairs.extend(candidates(part, site).map(|(rank, index)| (rank, own, index)));
    }
    pairs.sort_unstable();
    for (_, own, index) in pairs {
        if found[own].is_none() && !found.contains(&Some(index)) {
            found[own] = Some(index);
        }
    }
    found
}

/// The films that a part may be, each with a rank and its index. Rank 0 is the most certain.
fn candidates(known: &KnownPart, site: &[SitePart]) -> impl Iterator<Item = (u8, usize)> {
    let title = split_title(&known.title);
    let position = title.map(|(_, position, _)| position).or_else(|| known.position());
    let is_named = PartId::is_from_name(&known.id);
    let name = if is_named { Some(known.title.as_str()) } else { title.map(|(.., name)| name) };
    let name = name.filter(|name| !name.is_empty());
    let fits = move |part: &SitePart| {
        known.duration_ms.min(part.duration_ms) == 0
            || known.duration_ms.abs_diff(part.duration_ms) <= SAME_LENGTH_MS
    };
    let has_unique_length = known.duration_ms > 0 && site.iter().filter(|part| fits(part)).count() == 1;
    site.iter().enumerate().filter_map(move |(index, part)| {
        let same_name = name.zip(split_title(&part.title)).is_some_and(|(name, (whole, _, own))| {
            name == own || name.strip_prefix(whole).map(str::trim) == Some(own)
        });
        let rank = match (same_name, position == Some(index + 1), fits(part)) {
            (true, true, true) => 0,
            (true, false, true) => 1,
            (false, true, true) => 2,
            (false, false, true) if has_unique_length => 3,
            // An imported file may be cut.
            (true, true, false) => 4,
            (false, true, false) if site.len() == 1 && title.is_none() => 4,
            _ => return None,
        };
        Some((rank, index))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_without_a_position_are_found_by_name() {
        let site = [(1, "Scales"), (2, "Chords"), (3, "Songs")].map(|(cid, name)| SitePart {
            cid,
            id: format!("BV1_p{cid}"),
            url: String::new(),
            title: format!("Course p0{cid} {name}"),
            duration_ms: 3_000,
        });
        let known = ["Chords", "Course Scales", "Removed"].map(|name| KnownPart {
            id: PartId::for_name("BV1", name).unwrap(),
            cid: None,
            title: name.to_owned(),
            duration_ms: 3_000,
        });
        assert_eq!(find(&known, &site), [Some(1), Some(0), None]);
    }
}
