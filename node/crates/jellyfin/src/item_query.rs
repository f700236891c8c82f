//! The query of an app for items: which kinds, from where, in which order.

use horahora_ledger::groups::Visibility;
use horahora_search::{Deleted, Page, Query, Sort, query, sort_name};
use horahora_system::text::fold;
use horahora_web_services::apps::{
    ids::ItemId,
    query::{Fields, Params},
};

use crate::found::{View, tag_id};

/// Maximum length of a search text in characters.
const MAX_TERM_CHARS: usize = 256;

/// Kinds of items, as in `IncludeItemTypes`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Video,
    Creator,
    Playlist,
    Tag,
    Person,
    Artist,
}

impl Kind {
    /// Apps list the kinds `Movie` and `Video` one after the other, so videos have only the first.
    const NAMES: [(&'static str, Self); 7] = [
        ("movie", Self::Video),
        ("boxset", Self::Creator),
        ("playlist", Self::Playlist),
        ("genre", Self::Tag),
        ("person", Self::Person),
        ("musicartist", Self::Artist),
        ("musicgenre", Self::Tag),
    ];
}

/// Marks that the user's videos must or must not have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Marks {
    pub(super) favourite: Option<bool>,
    pub(super) watched: Option<bool>,
    pub(super) unfinished: bool,
}

#[derive(Debug, Clone, Default)]
pub(super) struct ItemQuery {
    /// Single items.
    pub(super) ids: Vec<ItemId>,
    pub(super) parent: Option<ItemId>,
    /// The kinds that the app asked for. None if it did not name any, empty if this node has none of them.
    pub(super) kinds: Option<Vec<Kind>>,
    pub(super) recursive: bool,
    pub(super) term: Option<String>,
    pub(super) marks: Marks,
    /// Tags and creators, by ID: at least one in each list.
    pub(super) with: Vec<Vec<ItemId>>,
    pub(super) years: Vec<i16>,
    pub(super) names: (Option<String>, Option<String>),
    /// The order, or none for the natural one.
    pub(super) sort: Option<Sort>,
    /// Whether to sort by the time at which the user watched the videos.
    pub(super) by_watched: bool,
    pub(super) descending: bool,
    pub(super) page: Page,
    pub(super) fields: Fields,
}

impl ItemQuery {
    pub(super) fn read(params: &Params) -> Self {
        let filters = params.list("filters");
        let has = |name: &str| filters.iter().any(|filter| filter == name).then_some(true);
        let with = [
            params.ids("genreIds"),
            params.ids("tagIds"),
            params.names("genres").iter().map(|tag| tag_id(tag)).collect(),
            params.names("tags").iter().map(|tag| tag_id(tag)).collect(),
            ["personIds", "artistIds", "albumArtistIds", "contributingArtistIds"]
                .iter()
                .flat_map(|name| params.ids(name))
                .collect(),
        ];
        let descending = params.list("sortOrder").first().is_some_and(|order| order.starts_with("desc"));
        let sorts = params.list("sortBy");
        let starts = params.text("nameStartsWith").map(sort_name);
        let limit = params.number::<usize>("limit").unwrap_or(usize::MAX);
        let term = params.text("searchTerm").map(|term| term.chars().take(MAX_TERM_CHARS).collect());
        Self {
            ids: params.ids("ids"),
            parent: params.id("parentId"),
            kinds: kinds(params),
            recursive: params.flag("recursive").unwrap_or(false),
            marks: Marks {
                favourite: params.flag("isFavorite").or(has("isfavorite")).or(has("isfavoriteorlikes")),
                watched: params.flag("isPlayed").or(has("isplayed")).or(has("isunplayed").map(|yes| !yes)),
                unfinished: has("isresumable").is_some(),
            },
            with: with.into_iter().filter(|list| !list.is_empty()).collect(),
            years: params.list("years").iter().filter_map(|year| year.parse().ok()).collect(),
            names: (
                starts.clone().or_else(|| params.text("nameStartsWithOrGreater").map(sort_name)),
                starts
                    .map(|start| format!("{start}{}", char::MAX))
                    .or_else(|| params.text("nameLessThan").map(sort_name)),
            ),
            sort: if term.is_some() {
                Some(Sort::Relevance)
            } else {
                sorts.iter().find_map(|by| order(by, descending))
            },
            by_watched: term.is_none() && sorts.first().is_some_and(|by| by == "dateplayed"),
            term,
            page: Page { skip: params.number("startIndex").unwrap_or(0), limit },
            descending,
            fields: Fields::Only(params.list("fields")),
        }
    }

    /// Whether the answer can contain items of a kind.
    pub(super) fn wants(&self, kind: Kind) -> bool {
        self.kinds.as_ref().map_or(kind == Kind::Video, |kinds| kinds.contains(&kind))
    }

    /// Whether the name of a creator, tag or list fits the query. `sorted` is the name in the form by which lists are sorted.
    pub(super) fn fits(&self, sorted: &str, name: &str) -> bool {
        let (from, to) = &self.names;
        from.as_deref().is_none_or(|from| from <= sorted)
            && to.as_deref().is_none_or(|to| sorted < to)
            && self.term.as_deref().is_none_or(|term| fold(name).contains(&fold(term)))
    }

    /// Whether this only asks for the views.
    pub(super) fn is_for_views(&self) -> bool {
        let filtered = self.term.is_some() || self.marks != Marks::default() || !self.with.is_empty();
        self.parent.is_none() && !self.recursive && self.kinds.is_none() && !filtered && self.ids.is_empty()
    }

    /// Whether the parent is this view, or the whole archive.
    pub(super) fn is_within(&self, view: View) -> bool {
        self.parent.is_none_or(|parent| parent == view.id())
    }

    /// The search for videos, without the marks of the user.
    pub(super) fn search(&self, sees: Visibility) -> Query {
        Query {
            parts: self.term.as_deref().map(query::parse).unwrap_or_default(),
            marks: self.with.iter().map(|list| list.iter().map(|id| id.search_key()).collect()).collect(),
            years: self.years.clone(),
            names: self.names.clone(),
            sort: self.sort.unwrap_or(Sort::Name),
            sees,
            shown: true,
            only_total: true,
            deleted: Deleted::Included,
            ..Query::default()
        }
    }
}

fn kinds(params: &Params) -> Option<Vec<Kind>> {
    let (mut wanted, unwanted) = (params.list("includeItemTypes"), params.list("excludeItemTypes"));
    // Jellyfin ignores names that are none of its types. Its web client sends this one with the tags of a video.
    wanted.retain(|kind| kind != "tag");
    let media = params.list("mediaTypes");
    let mut kinds: Vec<_> = match wanted.is_empty() {
        // Music and books do not exist here.
        true if media.is_empty() || media.iter().any(|kind| kind == "video") => {
            return unwanted.iter().any(|kind| kind == "movie").then(Vec::new);
        }
        true => Vec::new(),
        false => Kind::NAMES.iter().filter(|(name, _)| wanted.iter().any(|kind| kind == name)).collect(),
    };
    kinds.retain(|(name, _)| !unwanted.iter().any(|kind| kind == name));
    Some(kinds.into_iter().map(|(_, kind)| *kind).collect())
}

/// The order with a name of Jellyfin. None for orders that need data that videos here do not have.
fn order(by: &str, descending: bool) -> Option<Sort> {
    Some(match (by, descending) {
        ("sortname" | "name" | "default", false) => Sort::Name,
        ("sortname" | "name" | "default", true) => Sort::NameBackwards,
        ("datecreated" | "datelastcontentadded", false) => Sort::Earliest,
        ("datecreated" | "datelastcontentadded", true) => Sort::Added,
        ("premieredate" | "productionyear" | "startdate", false) => Sort::Oldest,
        ("premieredate" | "productionyear" | "startdate", true) => Sort::Newest,
        ("runtime", false) => Sort::Shortest,
        ("runtime", true) => Sort::Longest,
        ("playcount", _) => Sort::ViewsHere,
        ("communityrating" | "criticrating", _) => Sort::Rating,
        ("random", _) => Sort::Random,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wish(query: &str) -> ItemQuery {
        ItemQuery::read(&Params::read(Some(query)))
    }

    #[test]
    fn queries_are_read_as_apps_send_them() {
        let home = wish(
            "SortBy=IsFavoriteOrLiked,DateCreated,SortName&SortOrder=Descending&Recursive=true&IncludeItemTypes=Movie,Series&Limit=5000",
        );
        assert_eq!((home.sort, home.page.limit), (Some(Sort::Added), 5_000));
        assert!(home.wants(Kind::Video) && !home.wants(Kind::Creator) && !home.is_for_views());
        let search =
            wish("searchTerm=%E5%A4%9C&SortBy=SortName&includeItemTypes=BoxSet&includeItemTypes=Playlist");
        assert_eq!((search.sort, search.term.as_deref()), (Some(Sort::Relevance), Some("夜")));
        assert!(search.wants(Kind::Playlist) && !search.wants(Kind::Video));
        assert!(wish("Fields=Path&Limit=3").is_for_views());
        for none in [
            "includeItemTypes=Series",
            "includeItemTypes=Video",
            "mediaTypes=Audio",
            "excludeItemTypes=Movie",
            "IncludeItemTypes=Movie&ExcludeItemTypes=Movie",
        ] {
            assert!(!wish(none).wants(Kind::Video), "{none}");
        }
        let marks = wish("Filters=IsUnplayed,IsFavorite&mediaTypes=Video").marks;
        assert_eq!((marks.watched, marks.favourite, marks.unfinished), (Some(false), Some(true), false));
    }

    #[test]
    fn filters_become_a_search() {
        let query =
            wish("genres=%E9%9F%B3MAD%7CPiano&years=2009,2011&nameStartsWith=K").search(Visibility::Public);
        assert_eq!(
            query.marks,
            [[ItemId::of("tag", "音mad").search_key(), ItemId::of("tag", "piano").search_key()]]
        );
        assert_eq!(query.years, [2009, 2011]);
        assert!(query.names.0.unwrap() == "k" && query.names.1.unwrap().as_str() > "kz");
    }
}
