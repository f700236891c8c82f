//! The page of a tag, which is a search for only that tag, and its videos as a list.

use horahora_protocol::approval::Subject;
use horahora_search::{
    Sort,
    query::{self, In, Part},
};
use horahora_system::text::fold;
use horahora_user_actions::services::visibility::Viewer;
use horahora_web::{Card, SearchPage};
use horahora_web_services::{error::ApiError, queries::search::SearchQuery, services::browsing::Browsing};
use url::form_urlencoded::Serializer;

use crate::watch::queue::{Queue, shuffled};

/// Adds the related tags and the links that play or block the results, if the search is for one tag.
pub(super) fn add(page: &mut SearchPage, query: &SearchQuery) {
    let parts = query::parse(&query.text);
    let ([Part { not: false, field: In::Tag, text: tag }], 0) = (parts.as_slice(), query.filters()) else {
        return;
    };
    page.block = page.frame.blocks_in_groups.then(|| crate::blocks::form_path(&Subject::tag(tag), None));
    page.related_tags =
        page.results.filters.tags.iter().filter(|other| fold(other) != fold(tag)).cloned().collect();
    let parameters = parameters(tag, query.sort);
    let in_list = |card: &Card| Card { href: format!("{}?{parameters}", card.href), ..card.clone() };
    let cards: Vec<_> = page.results.videos.iter().filter(|card| !card.is_listed).map(in_list).collect();
    page.first = cards.first().map(|card| card.href.clone());
    page.shuffled = shuffled(&cards);
}

/// The videos of a tag, in the order with the name `sort`.
pub(crate) async fn queue(
    browsing: &Browsing,
    tag: &str,
    sort: Option<&str>,
    viewer: Viewer,
) -> Result<Queue, ApiError> {
    let sort =
        Sort::ALL.into_iter().find(|(name, _)| Some(*name) == sort).map(|(_, sort)| sort).unwrap_or_default();
    let order = if sort == Sort::Relevance { Sort::Newest } else { sort };
    Ok(Queue {
        name: tag.to_owned(),
        href: SearchQuery { sort, ..SearchQuery::of_tag(tag) }.href(),
        parameters: parameters(tag, sort),
        ids: browsing.tagged(viewer, tag, order).await?,
        label: None,
    })
}

fn parameters(tag: &str, sort: Sort) -> String {
    let name = Sort::ALL.into_iter().find(|(_, other)| *other == sort && sort != Sort::default());
    let sort = name.map(|(name, _)| ("sort", name));
    Serializer::new(String::new()).append_pair("tag", tag).extend_pairs(sort).finish()
}
