//! The search page.

use axum::extract::RawQuery;
use horahora_http::{
    error::ApiError,
    format,
    queries::search::{DEEPEST, SearchQuery},
    state::{AppState, frame::page_frame},
};
use horahora_search::{Found, Length, Page, Sort};
use horahora_storage::tables::VideoRow;
use horahora_system::{clock, links};
use horahora_web::{Check, Choice, PageLink, SearchPage, tr};
use url::form_urlencoded;

use crate::{
    PageResult,
    extract::Visit,
    following::follow_button,
    named_video, redirect,
    search::summary::{group_term, lede, terms},
    show,
};

mod summary;

/// Number of tags per search result.
const TAGS: usize = 6;

/// `GET /search`
pub(crate) async fn page(Visit { state, headers, viewer }: Visit, RawQuery(raw): RawQuery) -> PageResult {
    if let Some(path) = crate::follow_links::path_for_query(raw.as_deref()) {
        return redirect(&path);
    }
    let query = SearchQuery::read(raw.as_deref())?;
    query.check_group(&state.visibility, viewer)?;
    let named = named_video::note(&state, viewer, &query.text).await?;
    let playable = named.as_ref().filter(|named| named.is_playable && query.filters() == 0);
    if let Some(href) = playable.and_then(|named| named.href.as_deref()) {
        return redirect(href);
    }
    // Other links lead to the archive page.
    if let Some(text) = link_in(&query.text) {
        let url: String = form_urlencoded::byte_serialize(text.as_bytes()).collect();
        return redirect(&format!("/archive?url={url}"));
    }
    let begun = clock::now();
    let found = state.search.find(query.query(viewer), query.window()).await?;
    // The filter lists all sites, also those that are not selected.
    let all = SearchQuery { sites: Vec::new(), ..query.clone() };
    let sites = match query.sites.is_empty() {
        true => found.sites.clone(),
        false => state.search.find(all.query(viewer), Page { skip: 0, limit: 1 }).await?.sites,
    };
    let took = clock::now().ms_since(begun);
    // Do not reveal the name of a creator without visible videos.
    let by = query.by.as_ref().filter(|_| found.total > 0);
    let by = by.map(|(site, id)| state.catalogue.creators.names(site, id)).transpose()?;
    let videos = state.videos.found_rows(viewer, &found)?;
    let mut frame = page_frame(&state, &headers);
    frame.query.clone_from(&query.text);
    let page = SearchPage {
        frame,
        named,
        lede: lede(&query, &found, took),
        terms: terms(&query, by.as_deref()).into_iter().chain(group_term(&state, &query)).collect(),
        group: query.group.clone().unwrap_or_default(),
        sites: sites
            .into_iter()
            .map(|(site, count)| check(&site, &site, Some(count), query.sites.contains(&site)))
            .collect(),
        lengths: lengths(&query, &found),
        from: query.from.map(|year| year.to_string()).unwrap_or_default(),
        to: query.to.map(|year| year.to_string()).unwrap_or_default(),
        gone: query.gone,
        by: query.by.as_ref().map(|(site, id)| format!("{site}/{id}")).unwrap_or_default(),
        sorts: sorts(query.sort),
        videos: videos.iter().map(|video| card(&state, video)).collect(),
        pages: pages_of(&query, found.total),
        next: (query.page < last_page(&query, found.total))
            .then(|| SearchQuery { page: query.page + 1, ..query.clone() }.href()),
        at: query.href(),
        feed: query.feed_href(),
        follow: follow_button(&state, &headers, &query, "search")?,
        filters: query.filters(),
        plain: query.text.is_empty() && query.filters() == 0,
    };
    show(horahora_web::search(&page))
}

/// The link in a text, or the whole text if it has several links. None if it is a normal search.
fn link_in(text: &str) -> Option<String> {
    let links = links::read(text);
    // Titles can also contain site names such as example.com.
    let is_title = links.words && !text.contains("://");
    match links.found.as_slice() {
        [] => None,
        _ if is_title => None,
        [only] => Some(only.clone()),
        _ => Some(text.to_owned()),
    }
}

fn card(state: &AppState, video: &VideoRow) -> horahora_web::Card {
    let tags = video.tags.iter().take(TAGS).cloned().collect();
    horahora_web::Card {
        tags,
        year: video.published_at.map(|at| format::date(at.0)),
        ..crate::card(state, video)
    }
}

fn check(value: &str, label: &str, count: Option<u64>, on: bool) -> Check {
    Check {
        value: value.to_owned(),
        label: label.to_owned(),
        count: count.map(|count| count.to_string()),
        on,
    }
}

fn lengths(query: &SearchQuery, found: &Found) -> Vec<Check> {
    let labels = ["length-short", "length-medium", "length-long"];
    let any = std::iter::once(check("any", &tr("length-any").to_string(), None, query.length.is_none()));
    // The search does not count the other lengths if one is selected.
    let counted = |at: usize| query.length.is_none().then_some(found.lengths[at]);
    let each = Length::ALL.iter().zip(labels).enumerate();
    any.chain(each.map(|(at, ((name, one), label))| {
        check(name, &tr(label).to_string(), counted(at), query.length == Some(*one))
    }))
    .collect()
}

fn sorts(chosen: Sort) -> Vec<Choice> {
    let labels = [
        "sort-relevance",
        "sort-archived",
        "sort-newest",
        "sort-oldest",
        "sort-longest",
        "sort-shortest",
        "sort-views",
        "sort-here",
        "sort-rated",
    ];
    let one = |((name, sort), label): (&(&str, Sort), &'static str)| Choice {
        value: (*name).to_owned(),
        label: tr(label).into(),
        chosen: *sort == chosen,
    };
    Sort::ALL.iter().zip(labels).map(one).collect()
}

fn last_page(query: &SearchQuery, total: u64) -> usize {
    usize::try_from(total).unwrap_or(DEEPEST).min(DEEPEST).div_ceil(query.limit)
}

/// Links to the pages near the current one.
fn pages_of(query: &SearchQuery, total: u64) -> Vec<PageLink> {
    let last = last_page(query, total);
    let from = query.page.saturating_sub(2).max(1);
    let one = |number| PageLink {
        number,
        href: SearchQuery { page: number, ..query.clone() }.href(),
        here: number == query.page,
    };
    (from..=last.min(from + 4)).map(one).collect()
}

/// A description of a search: first the keywords, then the filters.
pub(super) fn words(state: &AppState, query: &SearchQuery) -> Result<String, ApiError> {
    let by = query.by.as_ref().map(|(site, id)| state.catalogue.creators.names(site, id)).transpose()?;
    let words = terms(query, by.as_deref()).into_iter();
    let mut all: Vec<_> = words
        .map(|term| if term.not { tr("words-without").with("text", term.text).into() } else { term.text })
        .collect();
    all.extend((!query.sites.is_empty()).then(|| {
        let or = format!(" {} ", tr("words-or"));
        tr("words-on").with("sites", query.sites.join(&or)).into()
    }));
    let length = lengths(query, &Found::default()).into_iter().find(|one| one.on && one.value != "any");
    all.extend(length.map(|length| length.label.to_lowercase()));
    all.extend(query.from.map(|year| tr("words-from").with("year", year.to_string()).into()));
    all.extend(query.to.map(|year| tr("words-until").with("year", year.to_string()).into()));
    all.extend(query.gone.then(|| tr("words-gone").into()));
    Ok(all.join(", "))
}
