//! The parameters of a search, as pages, the API and Jellyfin apps send them.

use horahora_accounts::Rank;
use horahora_archive::safety::SafetyState;
use horahora_protocol::{Cid, group::GroupId};
use horahora_search::{
    Deleted, Length, ListedFiles, Page, Query, Sort,
    query::{
        In, Part, {self},
    },
};
use horahora_sources::{
    link_of,
    sites::{BILIBILI, of_text},
};
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use url::form_urlencoded;

use crate::{error::ApiError, params::LARGEST_PAGE};

const CARDS: usize = 20;
/// Number of cards on a page. It fills the rows of a grid with two, three, four or six columns.
pub const GRID: usize = 24;
/// Maximum length of the search text in characters.
const MAX_QUERY_CHARS: usize = 256;
/// Maximum number of sites in the filter.
const SITES: usize = 32;
/// The names of all parameters.
const PARAMETERS: [&str; 18] = [
    "q",
    "site",
    "by",
    "tag",
    "creator",
    "playlist",
    "safety",
    "unwatched",
    "group",
    "mirrored",
    "length",
    "from",
    "to",
    "gone",
    "deleted",
    "sort",
    "page",
    "limit",
];
const LISTED: [(&str, ListedFiles); 3] =
    [("0", ListedFiles::Excluded), ("1", ListedFiles::Included), ("only", ListedFiles::Only)];
const DAY_MS: i64 = 86_400_000;

/// Search parameters.
#[derive(Debug, Clone, Default)]
pub struct SearchQuery {
    pub text: String,
    pub sites: Vec<String>,
    pub by: Option<(String, String)>,
    pub group: Option<String>,
    /// Only the videos that the group has from a mirror, or only its others.
    pub mirrored: Option<bool>,
    pub length: Option<Length>,
    pub from: Option<i16>,
    pub to: Option<i16>,
    pub gone: bool,
    /// Only videos that were deleted on this node, or only the others. None for both.
    pub deleted: Option<bool>,
    pub listed: ListedFiles,
    pub safety: Option<SafetyState>,
    pub unwatched: bool,
    /// The request of an archived playlist.
    pub playlist: Option<Cid>,
    pub sort: Sort,
    pub page: usize,
    pub limit: usize,
}

impl SearchQuery {
    pub fn read(raw: Option<&str>) -> Result<Self, ApiError> {
        Ok(Self { listed: ListedFiles::Excluded, ..Self::read_with_listed(raw)? })
    }

    /// Reads a search whose results are only shown. It may ask for the files that wait for their import.
    pub fn read_with_listed(raw: Option<&str>) -> Result<Self, ApiError> {
        Self::read_with_limit(raw, CARDS)
    }

    /// Reads a search whose results an action changes. A parameter that is unknown or empty is an error, because ignoring it
    /// would select more videos.
    pub fn read_selection(raw: &str) -> Result<Self, ApiError> {
        let pairs: Vec<_> = form_urlencoded::parse(raw.as_bytes()).collect();
        if pairs.is_empty() || pairs.iter().any(|(name, _)| !PARAMETERS.contains(&&**name)) {
            return Err(bad(
                "search",
                &format!("a query string such as q=piano, with only {}", PARAMETERS.join(", ")),
            ));
        }
        if let Some((name, _)) = pairs.iter().find(|(_, value)| value.trim().is_empty()) {
            return Err(bad(name, "left out or have a value"));
        }
        Self::read(Some(raw))
    }

    /// Reads the parameters. `limit` applies if they have none.
    pub fn read_with_limit(raw: Option<&str>, limit: usize) -> Result<Self, ApiError> {
        let mut query = Self { page: 1, limit, ..Self::default() };
        let mut added = Vec::new();
        for (name, value) in form_urlencoded::parse(raw.unwrap_or_default().as_bytes()) {
            let value = value.trim();
            match &*name {
                _ if value.is_empty() => {}
                "q" if value.chars().count() > MAX_QUERY_CHARS => {
                    // Links from apps can have long tracking parameters.
                    let link = of_text(value).as_ref().and_then(link_of);
                    query.text = link.ok_or_else(|| bad("q", "at most 256 letters"))?;
                }
                "q" => value.clone_into(&mut query.text),
                "site" if query.sites.len() >= SITES => {}
                "site" if !query.sites.iter().any(|site| site == value) => query.sites.push(value.to_owned()),
                "by" => {
                    let parts = value.split_once('/').map(|(site, id)| (site.to_owned(), id.to_owned()));
                    query.by = Some(
                        parts.ok_or_else(|| bad("by", "a site, a slash and the creator's id on the site"))?,
                    );
                }
                "tag" => added.push(part(In::Tag, value)),
                "creator" => added.push(part(In::Creator, value)),
                "playlist" => {
                    query.playlist =
                        Some(value.parse().map_err(|_| bad("playlist", "the id of a playlist"))?);
                }
                "safety" => {
                    let states = SafetyState::ALL.map(|state| (state.name(), state));
                    query.safety = Some(named("safety", value, &states)?);
                }
                "unwatched" => query.unwatched = flag("unwatched", value)?,
                "group" => query.group = Some(value.to_owned()),
                "mirrored" => query.mirrored = Some(flag("mirrored", value)?),
                "length" if value == "any" => {}
                "length" => query.length = Some(named("length", value, &Length::ALL)?),
                "from" => query.from = Some(year("from", value)?),
                "to" => query.to = Some(year("to", value)?),
                "gone" => query.gone = flag("gone", value)?,
                "deleted" => query.deleted = Some(flag("deleted", value)?),
                "listed" => query.listed = named("listed", value, &LISTED)?,
                "sort" => query.sort = named("sort", value, &Sort::ALL)?,
                "page" => query.page = number("page", value)?,
                "limit" => query.limit = number("limit", value)?.min(LARGEST_PAGE),
                _ => {}
            }
        }
        if query.mirrored.is_some() && query.group.is_none() {
            return Err(bad("mirrored", "used together with `group`"));
        }
        // Tags and creators become keywords, so that each search has one address.
        if !added.is_empty() {
            query.text = query::write(&[query::parse(&query.text), added].concat());
            if query.text.chars().count() > MAX_QUERY_CHARS {
                return Err(bad("q", "at most 256 letters, together with `tag` and `creator`"));
            }
        }
        Ok(query)
    }

    /// Returns an error for a group that the viewer may not see. Search results would reveal its videos.
    pub fn check_group(&self, rules: &VisibilityRules, viewer: Viewer) -> Result<(), ApiError> {
        let group = self.group.as_ref().map(|group| group.parse::<GroupId>());
        match group {
            None => Ok(()),
            Some(Ok(group)) if rules.shows_known_group(viewer, &group) => Ok(()),
            Some(_) => Err(bad("group", "the id of a group that this node knows")),
        }
    }

    /// The filters that the index has. `Browsing::find` adds safety, unwatched videos and the playlist.
    pub fn query(&self, viewer: Viewer) -> Query {
        // Imported parts whose numbers are unknown have the id of the whole video as a tag.
        let named = of_text(&self.text).filter(|id| id.site() == BILIBILI && self.text.contains('/'));
        let whole = named.as_ref().and_then(|id| id.site_id().split('_').next());
        Query {
            parts: query::parse(whole.unwrap_or(&self.text)),
            texts: true,
            sites: self.sites.clone(),
            creator: self.by.clone(),
            group: self.group.clone(),
            mirrored: self.mirrored,
            length: self.length,
            published: (self.from.map(new_year), self.to.map(|year| new_year(year.saturating_add(1)))),
            gone: self.gone,
            deleted: match self.deleted {
                None => Deleted::Included,
                Some(false) => Deleted::Excluded,
                Some(true) => Deleted::Only,
            },
            listed: self.listed,
            sees: viewer.sees(),
            user: viewer.user,
            // The index gives hidden videos the visibility of private groups, but only moderators may see them.
            shown: viewer.is_insider() && !viewer.is(Rank::Moderator),
            sort: self.sort,
            ..Query::default()
        }
    }

    pub fn window(&self) -> Page {
        Page { skip: (self.page - 1).saturating_mul(self.limit), limit: self.limit }
    }

    /// Address of the search page.
    pub fn href(&self) -> String {
        self.at("/search")
    }

    /// Address of the Atom feed.
    pub fn feed_href(&self) -> String {
        Self { page: 1, ..self.clone() }.impersonal().at("/feeds/search.atom")
    }

    /// The same search without the filters that need an account or a role. Feed readers have neither, and users can lose a role.
    pub fn impersonal(self) -> Self {
        Self { safety: None, unwatched: false, deleted: None, listed: ListedFiles::Excluded, ..self }
    }

    /// The search in the form that can be followed: without page, limit, sort order, playlist and personal filters.
    pub fn whole(self) -> Self {
        Self { page: 1, limit: CARDS, sort: Sort::default(), playlist: None, ..self.impersonal() }
    }

    /// The search as a query string, or none if it has no keywords or filters.
    pub fn followable(&self) -> Option<String> {
        self.at("").strip_prefix('?').map(str::to_owned)
    }

    /// Site and id of the creator in the filter.
    pub fn creator(&self) -> Option<(&str, &str)> {
        self.by.as_ref().map(|(site, id)| (site.as_str(), id.as_str()))
    }

    /// Search for all videos of a creator.
    pub fn of_creator(site: &str, id: &str) -> Self {
        Self { by: Some((site.to_owned(), id.to_owned())), ..Self::default() }.whole()
    }

    /// Search for all videos with a tag.
    pub fn of_tag(name: &str) -> Self {
        Self { text: part(In::Tag, name).to_string(), ..Self::default() }.whole()
    }

    /// Address of this search on the page with this path.
    pub fn at(&self, path: &str) -> String {
        let mut address = form_urlencoded::Serializer::new(String::new());
        let mut add = |name: &str, value: &str| _ = address.append_pair(name, value);
        if !self.text.is_empty() {
            add("q", &self.text);
        }
        self.sites.iter().for_each(|site| add("site", site));
        if let Some((site, id)) = &self.by {
            add("by", &format!("{site}/{id}"));
        }
        if let Some(group) = &self.group {
            add("group", group);
            self.mirrored.iter().for_each(|mirrored| add("mirrored", if *mirrored { "1" } else { "0" }));
        }
        if let Some(length) = self.length {
            add("length", name_of(length, &Length::ALL));
        }
        for (name, year) in [("from", self.from), ("to", self.to)] {
            year.iter().for_each(|year| add(name, &year.to_string()));
        }
        if self.gone {
            add("gone", "1");
        }
        if let Some(deleted) = self.deleted {
            add("deleted", if deleted { "1" } else { "0" });
        }
        if self.listed == ListedFiles::Only {
            add("listed", "only");
        }
        if let Some(playlist) = &self.playlist {
            add("playlist", &playlist.to_string());
        }
        if let Some(safety) = self.safety {
            add("safety", safety.name());
        }
        if self.unwatched {
            add("unwatched", "1");
        }
        if self.sort != Sort::default() {
            add("sort", name_of(self.sort, &Sort::ALL));
        }
        if self.page > 1 {
            add("page", &self.page.to_string());
        }
        match address.finish() {
            none if none.is_empty() => path.to_owned(),
            some => format!("{path}?{some}"),
        }
    }

    pub fn filters(&self) -> usize {
        let set = [
            self.length.is_some(),
            self.from.is_some() || self.to.is_some(),
            self.gone,
            self.by.is_some(),
            self.group.is_some(),
            self.playlist.is_some(),
            self.safety.is_some(),
            self.unwatched,
            self.deleted == Some(true),
            self.listed == ListedFiles::Only,
        ];
        self.sites.len() + set.into_iter().filter(|set| *set).count()
    }
}

fn part(field: In, text: &str) -> Part {
    Part { not: false, field, text: text.to_owned() }
}

fn flag(name: &str, value: &str) -> Result<bool, ApiError> {
    named(name, value, &[("1", true), ("true", true), ("0", false), ("false", false)])
}

pub(super) fn bad(name: &str, wanted: &str) -> ApiError {
    ApiError::bad("bad-search", format!("`{name}` must be {wanted}."))
}

pub(super) fn named<T: Copy>(name: &str, value: &str, all: &[(&'static str, T)]) -> Result<T, ApiError> {
    let names: Vec<_> = all.iter().map(|(name, _)| *name).collect();
    let found = all.iter().find(|(name, _)| *name == value).map(|(_, one)| *one);
    found.ok_or_else(|| bad(name, &format!("one of {}", names.join(", "))))
}

pub(super) fn name_of<T: Copy + PartialEq>(one: T, all: &[(&'static str, T)]) -> &'static str {
    all.iter().find(|(_, other)| *other == one).map_or("", |(name, _)| name)
}

fn year(name: &str, value: &str) -> Result<i16, ApiError> {
    value
        .parse()
        .ok()
        .filter(|year| (1970..=9999).contains(year))
        .ok_or_else(|| bad(name, "a year, such as 2009"))
}

pub(super) fn number(name: &str, value: &str) -> Result<usize, ApiError> {
    value.parse().ok().filter(|number| *number > 0).ok_or_else(|| bad(name, "a number from 1"))
}

/// Start of a year in UTC, in milliseconds since 1970.
fn new_year(year: i16) -> u64 {
    let day = jiff::civil::Date::new(year.min(9999), 1, 1).unwrap_or(jiff::civil::Date::MAX);
    let days =
        day.since(jiff::civil::Date::constant(1970, 1, 1)).map_or(0, |span| i64::from(span.get_days()));
    u64::try_from(days * DAY_MS).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn searches_survive_a_round_trip_through_their_address() {
        let address = "/search?q=%E9%9F%B3MAD+-piano&site=niconico&site=bilibili&by=niconico%2F12&group=bafy&length=short&from=2008&gone=1&sort=newest&page=3";
        let query = SearchQuery::read(address.split_once('?').map(|(_, raw)| raw)).unwrap();
        assert_eq!(query.href(), address);
        assert_eq!((query.filters(), query.window().skip), (7, 40));
        assert_eq!(SearchQuery::read(Some("page=10000")).unwrap().window().skip, 199_980);
        for wrong in ["length=huge", "from=12", "to=abc", "sort=luck", "page=0", "by=niconico", "limit=-1"] {
            assert_eq!(SearchQuery::read(Some(wrong)).unwrap_err().code, "bad-search", "{wrong}");
        }
        assert_eq!(SearchQuery::read(None).unwrap().href(), "/search");
    }

    #[test]
    fn tags_and_creators_become_keywords() {
        let query = SearchQuery::read(Some("tag=collab+entry&q=piano&creator=teapot")).unwrap();
        assert_eq!(query.text, "piano tag:\"collab entry\" by:teapot");
    }

    #[test]
    fn feeds_and_followed_searches_have_no_personal_filters() {
        let query = SearchQuery::read(Some("q=a&safety=too-few&unwatched=1")).unwrap();
        assert_eq!(query.href(), "/search?q=a&safety=too-few&unwatched=1");
        assert_eq!(query.feed_href(), "/feeds/search.atom?q=a");
        assert_eq!(query.whole().followable().as_deref(), Some("q=a"));
    }

    #[test]
    fn years_begin_in_january() {
        assert_eq!([1970, 1971, 2009].map(new_year), [0, 31_536_000_000, 1_230_768_000_000]);
    }

    #[test]
    fn selections_accept_only_searches_that_are_understood_completely() {
        for wrong in [
            "",
            "&",
            "word",
            "tags=x",
            "?q=a",
            "q=a&tags=x",
            "q=",
            "tag=+",
            "gone=yes",
            "deleted=no",
            "unwatched=on",
        ] {
            assert_eq!(SearchQuery::read_selection(wrong).unwrap_err().code, "bad-search", "{wrong}");
        }
        for right in ["q=a&gone=true", "deleted=0", "tag=x&sort=newest"] {
            assert!(SearchQuery::read_selection(right).is_ok(), "{right}");
        }
    }

    #[test]
    fn tags_keep_their_quotes() {
        for tag in ["say \"hi\" now", "\"hi\"", "12\"", "\""] {
            assert_eq!(query::parse(&SearchQuery::of_tag(tag).text), [part(In::Tag, tag)]);
        }
    }
}
