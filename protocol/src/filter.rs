//! The filters with which a request leaves out videos. They have their own kind of entry, because the format of options is fixed.

use serde::{Deserialize, Serialize};

use crate::{codec::Cid, id::VideoId, limits, request::Options};

/// The body of a feed entry of the kind `request-filter`. It counts and is ordered like a `request-change`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestFilter {
    /// Format version: 1.
    pub v: u8,
    /// Address of the request's signed entry.
    pub request: Cid,
    /// The change.
    pub change: FilterChange,
}

impl RequestFilter {
    /// The kind of its entries.
    pub const KIND: &'static str = "request-filter";

    /// Whether the texts and lists are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        match &self.change {
            FilterChange::Set(filters) => filters.is_bounded(),
            FilterChange::Take(_) => true,
        }
    }
}

/// A change of the videos that a request leaves out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FilterChange {
    /// Replaces all filters.
    Set(Filters),
    /// Exempts a video from present and later filters. An entry names only one, so that its withdrawal withholds no others.
    Take(VideoId),
}

/// The videos that a request leaves out. The default leaves out none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Filters {
    /// Shorter videos are left out.
    pub min_length_s: Option<u32>,
    /// Longer videos are left out.
    pub max_length_s: Option<u32>,
    /// Videos with any of these words or phrases in the title are left out.
    pub without_words: Vec<String>,
    /// Videos with any of these tags are left out.
    pub without_tags: Vec<String>,
}

impl Filters {
    /// Maximum number of words, and of tags. Both lists then fit into one entry.
    pub const MAX_TERMS: usize = 100;
    /// Maximum length of a word or tag in bytes.
    pub const TERM_BYTES: usize = limits::NAME_BYTES / 2;

    /// Whether the texts and lists are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        [&self.without_words, &self.without_tags].iter().all(|terms| {
            terms.len() <= Self::MAX_TERMS && terms.iter().all(|term| term.len() <= Self::TERM_BYTES)
        })
    }

    /// Whether nothing is left out.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Everything that a user chooses for a request.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FilteredOptions {
    /// The part that a `request-change` carries.
    pub options: Options,
    /// The part that a `request-filter` carries.
    pub filters: Filters,
}

impl FilteredOptions {
    /// Joins the two parts. Releases up to 0.4.0 store `-word` in the options, which becomes a filter.
    #[must_use]
    pub fn new(mut options: Options, mut filters: Filters) -> Self {
        let words = TitleWords::parse(options.title.as_deref().unwrap_or_default());
        if !words.unwanted.is_empty() {
            options.title = words.title_option();
            filters.without_words.retain(|word| !words.unwanted.contains(word));
            filters.without_words.extend(words.unwanted);
        }
        Self { options, filters }
    }

    /// Replaces the wanted and the unwanted words with those of a text such as `piano -live -"full album"`.
    pub fn set_title(&mut self, text: &str) {
        let words = TitleWords::parse(text);
        (self.options.title, self.filters.without_words) = (words.title_option(), words.unwanted);
    }

    /// The text for [`Self::set_title`]. `None` if the title does not matter.
    #[must_use]
    pub fn title(&self) -> Option<String> {
        let unwanted = self.filters.without_words.iter().map(|word| {
            if word.contains(char::is_whitespace) { format!("-\"{word}\"") } else { format!("-{word}") }
        });
        let words: Vec<_> = self.options.title.iter().cloned().chain(unwanted).collect();
        (!words.is_empty()).then(|| words.join(" "))
    }

    /// Whether the texts and lists are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        self.options.is_bounded() && self.filters.is_bounded()
    }
}

/// The words of a title option. As in the search, a minus excludes a word or a quoted phrase.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct TitleWords {
    pub(crate) wanted: Vec<String>,
    unwanted: Vec<String>,
}

impl TitleWords {
    /// Japanese and Chinese keyboards type the second one.
    const MINUS: [char; 2] = ['-', '－'];
    const QUOTES: [char; 3] = ['"', '“', '”'];

    pub(crate) fn parse(text: &str) -> Self {
        let (mut words, mut rest) = (Self::default(), text.trim());
        while !rest.is_empty() {
            let excluded = rest
                .strip_prefix(Self::MINUS)
                .filter(|word| word.starts_with(|next: char| !next.is_whitespace()));
            let start = excluded.unwrap_or(rest);
            let (term, after) = match start.strip_prefix(Self::QUOTES) {
                Some(quoted) => quoted.split_once(Self::QUOTES).unwrap_or((quoted, "")),
                None => start.split_once(char::is_whitespace).unwrap_or((start, "")),
            };
            if excluded.is_none() {
                // A word that kept its minus would be excluded when the option is read again.
                let bare = |word: &str| match word.trim_start_matches(Self::MINUS) {
                    "" => word.chars().take(1).collect(),
                    bare => bare.to_owned(),
                };
                words.wanted.extend(term.split_whitespace().map(bare));
            } else if !term.trim().is_empty() {
                words.unwanted.push(term.trim().to_owned());
            }
            rest = after.trim_start();
        }
        words
    }

    fn title_option(&self) -> Option<String> {
        (!self.wanted.is_empty()).then(|| self.wanted.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_minus_excludes_a_word_or_phrase() {
        for (text, wanted, unwanted) in [
            ("-配信 -実況", None, vec!["配信", "実況"]),
            ("音MAD　－配信", Some("音MAD"), vec!["配信"]),
            ("piano -\"full album\" lo-fi", Some("piano lo-fi"), vec!["full album"]),
            ("\"-a b\" - c -\"\"", Some("a b - c"), vec![]),
            ("-“open end", None, vec!["open end"]),
            (" ", None, vec![]),
        ] {
            let (mut read, mut again) = (FilteredOptions::default(), FilteredOptions::default());
            read.set_title(text);
            assert_eq!(read.options.title.as_deref(), wanted, "{text}");
            assert_eq!(read.filters.without_words, unwanted, "{text}");
            again.set_title(&read.title().unwrap_or_default());
            assert_eq!(again, read, "{text}");
        }
    }

    #[test]
    fn excluded_words_in_stored_options_become_filters() {
        let stored = Options { title: Some("-配信 -実況".to_owned()), ..Options::default() };
        assert!(stored.wants(Some("音MAD"), None));
        let joined = FilteredOptions::new(stored, Filters::default());
        assert_eq!(joined.options, Options::default());
        assert_eq!(joined.filters.without_words, ["配信", "実況"]);
    }

    #[test]
    fn the_largest_filters_fit_into_an_entry() {
        let terms = vec!["a".repeat(Filters::TERM_BYTES); Filters::MAX_TERMS];
        let mut filters = Filters { without_words: terms.clone(), without_tags: terms, ..Filters::default() };
        assert!(filters.is_bounded() && crate::codec::encode(&filters).len() < limits::BODY_BYTES - 1_000);
        filters.without_tags.push("a".to_owned());
        assert!(!filters.is_bounded());
    }
}
