//! Decides which videos a scope selects, for mirrors and for the exceptions from a group's number of copies.

use horahora_protocol::{approval::Rules, copying::Scope};
use horahora_storage::tables::VideoRow;
use horahora_system::text::fold;

/// The number of members that keep a copy of a video, in addition to the one that captured it.
pub(crate) fn extra_copies(rules: &Rules, video: &VideoRow, votes: u64) -> u32 {
    let exception = rules.exceptions.iter().find(|exception| includes(&exception.of, video, votes));
    exception.map_or(rules.copies, |exception| exception.copies)
}

/// A tag matches in all its spellings, as in searches and blocks.
pub(crate) fn includes(scope: &Scope, video: &VideoRow, votes: u64) -> bool {
    match scope {
        Scope::Tag(tag) => {
            let tag = fold(tag);
            video.tags.iter().any(|one| fold(one) == tag)
        }
        Scope::Creator { site, id } => video.id.site() == site && video.creator_id.as_ref() == Some(id),
        Scope::Site(site) => video.id.site() == site,
        Scope::Request(request) => video.requests.contains(request),
        Scope::Votes(minimum) => votes >= *minimum,
        Scope::Video(id) => video.id == *id,
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec, Timestamp};

    use super::*;

    fn video(id: &str, creator: Option<&str>, tag: &str) -> VideoRow {
        VideoRow {
            creator_id: creator.map(str::to_owned),
            tags: vec![tag.to_owned()],
            ..VideoRow::queued(id.parse().unwrap(), String::new(), String::new(), Timestamp::default())
        }
    }

    #[test]
    fn a_tag_matches_in_any_case_width_and_kana() {
        let scope = Scope::Tag("音madメドレー".to_owned());
        for (tag, expected) in
            [("音MADメドレー", true), ("音ＭＡＤﾒﾄﾞﾚｰ", true), ("音MADめどれー", true), ("音MAD", false)]
        {
            assert_eq!(includes(&scope, &video("niconico:sm9", None, tag), 0), expected, "{tag}");
        }
    }

    #[test]
    fn the_first_matching_exception_counts() {
        let (request, other) = (Cid::of(Codec::DagCbor, b"a request"), Cid::of(Codec::DagCbor, b"another"));
        let exceptions = [
            "0 site:youtube",
            "5 tag:音mad",
            "4 by:niconico/12",
            "3 niconico:sm9",
            &format!("7 request:{request}"),
            "2 votes:10",
        ];
        let rules = Rules {
            copies: 1,
            exceptions: exceptions.map(|text| text.parse().unwrap()).into(),
            ..Rules::default()
        };
        let plain = video("niconico:sm8", None, "piano");
        for (row, votes, expected) in [
            (VideoRow { requests: vec![other, request], ..plain.clone() }, 12, 7),
            (plain.clone(), 12, 2),
            (video("youtube:x", None, "音MAD"), 9, 0),
            (video("niconico:sm9", Some("12"), "音MAD"), 9, 5),
            (video("niconico:sm9", Some("12"), "piano"), 9, 4),
            (video("niconico:sm9", Some("13"), "piano"), 9, 3),
            (VideoRow { requests: vec![other], ..plain }, 9, 1),
        ] {
            assert_eq!(extra_copies(&rules, &row, votes), expected);
        }
    }
}
