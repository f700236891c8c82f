//! The page of an imported folder, and its videos next to the player.

use axum::extract::Query;
use horahora_files::corrections::has_no_site;
use horahora_search::Page;
use horahora_user_actions::services::visibility::{Viewer, VisibleVideo};
use horahora_web::{BrowseFolderPage, Card, CollectionCard, Pager, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    queries::search::GRID,
    services::browsing::{Browsing, Subfolder},
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;
use url::form_urlencoded::byte_serialize;

use crate::{
    Cards, PageResult, card, card_rows,
    extract::Visit,
    show,
    watch::queue::{Queue, shuffled},
};

const PATH: &str = "/browse/folders";

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct FolderQuery {
    path: String,
    page: usize,
}

/// `GET /browse/folders`
pub(crate) async fn page(
    browsing: Service<Browsing>,
    cards: Cards,
    frames: Frames,
    Visit { headers, viewer, .. }: Visit,
    Query(FolderQuery { path, page }): Query<FolderQuery>,
) -> PageResult {
    let path = path.trim_matches('/');
    let number = page.max(1);
    let window = Page { skip: (number - 1).saturating_mul(GRID), limit: GRID };
    let content = browsing.folders.content(viewer, path, window).await?;
    if content.folders.is_empty() && content.videos.is_empty() && (!path.is_empty() || number > 1) {
        let message = "This folder does not exist, or contains no video that you may see.";
        return Err(ApiError::not_found("unknown-path", message).with_text(tr("browse-unknown-folder")));
    }
    let parents = path.match_indices('/').map(|(end, _)| &path[..end]);
    let first = content.videos.iter().find(|video| video.manifest.is_some());
    let last = number + usize::from(content.has_more);
    let mut videos: Vec<_> = content.videos.iter().map(|video| in_folder(&cards, video, path)).collect();
    card_rows::label(viewer, &mut videos);
    show(horahora_web::browse_folder(&BrowseFolderPage {
        frame: page_frame(&frames, &headers),
        name: name(path).to_owned(),
        parents: parents.map(|parent| (name(parent).to_owned(), href(parent))).collect(),
        first: first.map(|video| in_folder(&cards, video, path).href),
        folders: content.folders.iter().map(folder_card).collect(),
        shuffled: shuffled(&videos),
        videos,
        pager: Pager::new(number, last, |page| format!("{}&page={page}", href(path))),
    }))
}

/// The folder that can play: the `named` one, or else that of a personal video. Videos from sites continue with their creator.
pub(crate) async fn queue(
    browsing: &Browsing,
    video: &VisibleVideo,
    named: Option<&str>,
    viewer: Viewer,
) -> Result<Option<Queue>, ApiError> {
    let places = browsing.folders.places(viewer, video)?;
    let own = places.first().filter(|_| has_no_site(&video.id)).map(|place| place.folder());
    let Some(folder) = named.or(own) else { return Ok(None) };
    Ok(Some(Queue {
        name: name(folder).to_owned(),
        href: href(folder),
        parameters: format!("folder={}", encoded(folder)),
        ids: browsing.folders.videos_beside(viewer, video, folder).await?,
        label: Some(tr("browse-folder")),
    }))
}

pub(crate) fn folder_card(Subfolder { path, videos, cover }: &Subfolder) -> CollectionCard {
    CollectionCard {
        href: href(path),
        name: name(path).to_owned(),
        poster: cover.manifest.filter(|_| cover.poster).map(|cid| format!("/media/{cid}/poster.jpg")),
        totals: tr("videos").with("n", *videos).into(),
        site: None,
    }
}

/// A card whose link also plays the folder.
fn in_folder(cards: &Cards, video: &VisibleVideo, folder: &str) -> Card {
    let card = card(cards, video);
    Card { href: format!("{}?folder={}", card.href, encoded(folder)), ..card }
}

fn href(folder: &str) -> String {
    format!("{PATH}?path={}", encoded(folder))
}

fn encoded(folder: &str) -> String {
    byte_serialize(folder.as_bytes()).collect()
}

fn name(folder: &str) -> &str {
    folder.rsplit_once('/').map_or(folder, |(_, name)| name)
}
