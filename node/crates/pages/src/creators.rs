//! The page of a creator on an original site.

use axum::extract::{Path, Query};
use horahora_accounts::Rank;
use horahora_http::{
    format::date,
    params::{cursor, cursor_text},
    queries::search::SearchQuery,
    services::creators::CreatorVideos,
    state::frame::page_frame,
};
use horahora_web::CreatorPage;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use crate::{PageOptions, PageResult, card, extract::Visit, following::follow_button, show};

const CARDS: usize = 48;

/// `GET /creators/{site}/{id}`
pub(crate) async fn page(
    Visit { state, headers, viewer }: Visit,

    Path((site, id)): Path<(String, String)>,
    Query(view): Query<PageOptions>,
) -> PageResult {
    let after = view.after.as_deref().map(cursor).transpose()?;
    let CreatorVideos { names, videos, next } =
        state.creators.get(viewer, &site, &id, after.as_deref(), CARDS)?;
    // A full page may be the last one.
    let older = |key: &Vec<u8>| {
        state.creators.get(viewer, &site, &id, Some(key), 1).is_ok_and(|older| !older.videos.is_empty())
    };
    let next = next.filter(older);
    let page = CreatorPage {
        frame: page_frame(&state, &headers),
        name: names.first().map_or_else(|| id.clone(), |row| row.name.clone()),
        earlier: names.iter().skip(1).map(|row| (row.name.clone(), date(row.since.0))).collect(),
        url: names.first().and_then(|row| row.url.clone()),
        videos: videos.iter().map(|video| card(&state, video)).collect(),
        follow: follow_button(&state, &headers, &SearchQuery::of_creator(&site, &id), "creator")?,
        hide: viewer
            .is(Rank::Moderator)
            .then(|| format!("/moderate/measures?kind=creator&id={}#decide", part(&format!("{site}/{id}")))),
        older: next.map(|key| format!("{}?after={}", path(&site, &id), cursor_text(&key))),
        site,
    };
    show(horahora_web::creator(&page))
}

fn part(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}

/// Path of a creator's page.
pub(super) fn path(site: &str, id: &str) -> String {
    format!("/creators/{}/{}", part(site), part(id))
}
