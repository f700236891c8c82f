//! Decides which videos the filters of a request leave out.
//!
//! Listings name these videos like all others, and each member holds their downloads back. Other filters therefore need no new
//! listing, and the order in which listings and filters arrive does not matter.

use horahora_protocol::filter::{FilteredOptions, Filters};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{CAPTURES, RequestRow, VideoRow},
};
use horahora_system::text::fold;
use thiserror::Error;

use crate::apply::requests::options_of;

/// The known details of a video.
#[derive(Debug, Clone, Copy, Default)]
pub struct Details<'a> {
    pub title: Option<&'a str>,
    /// 0 if unknown.
    pub duration_ms: u64,
    pub tags: &'a [String],
}

impl<'a> From<&'a VideoRow> for Details<'a> {
    fn from(video: &'a VideoRow) -> Self {
        let title = Some(video.title.as_str()).filter(|title| *title != video.id.as_str());
        Self { title, duration_ms: video.duration_ms, tags: &video.tags }
    }
}

/// The reason why a filter leaves out a video.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Exclusion {
    #[error("Left out: the video is shorter than the minimum length.")]
    TooShort,
    #[error("Left out: the video is longer than the maximum length.")]
    TooLong,
    #[error("Left out: the title contains “{0}”.")]
    Word(String),
    #[error("Left out: the video has the tag “{0}”.")]
    Tag(String),
}

/// The rule. Unknown details never exclude a video. Lengths count in whole seconds, because lists give no fractions.
#[must_use]
pub fn exclusion(filters: &Filters, details: Details<'_>) -> Option<Exclusion> {
    let length_s = (details.duration_ms > 0).then_some(details.duration_ms / 1_000);
    if length_s.zip(filters.min_length_s).is_some_and(|(length, min)| length < min.into()) {
        return Some(Exclusion::TooShort);
    }
    if length_s.zip(filters.max_length_s).is_some_and(|(length, max)| length > max.into()) {
        return Some(Exclusion::TooLong);
    }
    if let Some(title) = details.title.filter(|_| !filters.without_words.is_empty()).map(fold)
        && let Some(word) = filters.without_words.iter().find(|word| title.contains(&fold(word)))
    {
        return Some(Exclusion::Word(word.clone()));
    }
    if filters.without_tags.is_empty() {
        return None;
    }
    let tags: Vec<_> = details.tags.iter().map(|tag| fold(tag.trim())).collect();
    filters.without_tags.iter().find(|tag| tags.contains(&fold(tag))).cloned().map(Exclusion::Tag)
}

/// The options and filters of a request.
#[must_use]
pub fn filtered_options(row: &RequestRow) -> FilteredOptions {
    FilteredOptions::new(options_of(row), row.filters.clone())
}

/// The reason why a request leaves out a video, as it will be once `batch` is written. Filters do not concern a video that was
/// taken, or that the request's group has archived.
pub fn of_request(
    store: &Store,
    batch: &Batch,
    row: &RequestRow,
    video: &VideoRow,
) -> Result<Option<Exclusion>, StoreError> {
    let found = exclusion(&filtered_options(row).filters, video.into());
    if found.is_none() || row.taken.contains(&video.id) {
        return Ok(None);
    }
    for capture in video.all_captures() {
        let Some(capture) = store.get_after(batch, &CAPTURES, &capture.to_bytes())? else { continue };
        // Requests and captures of the first release have no group.
        let is_in_group =
            capture.groups.is_empty() || row.group.is_none_or(|group| capture.groups.contains(&group));
        if is_in_group && !capture.revisions.is_empty() {
            return Ok(None);
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn terms(terms: &[&str]) -> Vec<String> {
        terms.iter().map(|term| (*term).to_owned()).collect()
    }

    #[test]
    fn both_limits_of_the_length_are_included() {
        let filters = Filters { min_length_s: Some(10), max_length_s: Some(60), ..Filters::default() };
        for (duration_ms, expected) in [
            (9_999, Some(Exclusion::TooShort)),
            (10_000, None),
            (60_999, None),
            (61_000, Some(Exclusion::TooLong)),
        ] {
            assert_eq!(exclusion(&filters, Details { duration_ms, ..Details::default() }), expected);
        }
    }

    #[test]
    fn a_word_is_found_anywhere_in_the_title_in_any_case_and_width() {
        let filters =
            Filters { without_words: terms(&["配信", "Full Album", "ライブ"]), ..Filters::default() };
        for (title, word) in [
            ("【生配信】うさぎ", Some("配信")),
            ("ＦＵＬＬ　ＡＬＢＵＭ 2", Some("Full Album")),
            ("ﾗｲﾌﾞ", Some("ライブ")),
            ("album, full", None),
        ] {
            let found = exclusion(&filters, Details { title: Some(title), ..Details::default() });
            assert_eq!(found, word.map(|word| Exclusion::Word(word.to_owned())), "{title}");
        }
    }

    #[test]
    fn a_tag_must_match_as_a_whole() {
        let filters = Filters { without_tags: terms(&["Clip"]), ..Filters::default() };
        let of = |tags: &[&str]| exclusion(&filters, Details { tags: &terms(tags), ..Details::default() });
        assert_eq!(of(&["音MAD", "ｃｌｉｐ"]), Some(Exclusion::Tag("Clip".to_owned())));
        assert_eq!(of(&["eclipse"]), None);
    }

    #[test]
    fn unknown_details_exclude_nothing() {
        let filters = Filters {
            min_length_s: Some(10),
            max_length_s: Some(60),
            without_words: terms(&["nico"]),
            without_tags: terms(&["clip"]),
        };
        let (id, added) = ("niconico:sm9", horahora_protocol::Timestamp(1));
        let video = VideoRow::queued(id.parse().unwrap(), id.to_owned(), String::new(), added);
        assert_eq!(exclusion(&filters, (&video).into()), None);
    }
}
