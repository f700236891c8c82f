//! The page of an archived playlist, and its videos next to the player.

use axum::extract::{Path, RawQuery};
use horahora_protocol::Cid;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use horahora_web::{PlaylistPage, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    queries::search::{GRID, SearchQuery},
    services::{
        archiving::request_id,
        browsing::{Browsing, CollectionKind},
    },
    state::frame::{Frames, page_frame},
};

use crate::{
    Cards, PageResult, card,
    collections::totals_text,
    extract::Visit,
    lists::in_list,
    search::results::{ResultGrid, Scope, results},
    show,
    watch::queue::{Queue, playable, shuffled},
};

horahora_web_services::services! {
    /// Fills the page of an archived playlist.
    pub(crate) struct PlaylistContents {
        browsing: Service<Browsing>,
        visibility: Service<VisibilityRules>,
        cards: Cards,
        frames: Frames,
        result_grid: ResultGrid,
    }
}

/// `GET /browse/playlists/{request}`
pub(crate) async fn page(
    services: PlaylistContents,
    visit: Visit,
    Path(id): Path<String>,
    RawQuery(raw): RawQuery,
) -> PageResult {
    let Visit { headers, viewer, .. } = &visit;
    let query = SearchQuery { playlist: None, ..SearchQuery::read_with_limit(raw.as_deref(), GRID)? };
    let playlist = services.browsing.playlist(*viewer, request_id(&id)?).await?;
    let (results, _) = results(&services.result_grid, &visit, &Scope::Playlist(playlist.id), &query).await?;
    let id = playlist.id.to_string();
    let totals = services.browsing.totals(CollectionKind::Playlists, &id, *viewer).await?;
    // Otherwise a long playlist whose videos all wait would be read to its end.
    let has_videos = totals.is_some() || !results.videos.is_empty();
    let first = playable(&services.visibility, *viewer, playlist.videos.iter().filter(|_| has_videos), 1)?;
    let page = PlaylistPage {
        frame: page_frame(&services.frames, headers),
        name: playlist.name,
        totals: totals.map(|(videos, bytes)| totals_text(*viewer, videos, bytes)),
        first: first.first().map(|video| in_list(card(&services.cards, video), &id).href),
        shuffled: shuffled(&results.videos),
        request: format!("/archive/{id}"),
        results,
    };
    show(horahora_web::playlist(&page))
}

/// A playlist that can play. None if the viewer may not see it.
pub(crate) fn queue(browsing: &Browsing, id: &Cid, viewer: Viewer) -> Result<Option<Queue>, ApiError> {
    let id_text = id.to_string();
    Ok(browsing.playlists.get(viewer, id)?.map(|playlist| Queue {
        name: playlist.name,
        href: path(&id_text),
        parameters: format!("list={id_text}"),
        ids: playlist.videos.to_vec(),
        label: Some(tr("playlist-archived")),
    }))
}

pub(crate) fn path(id: &str) -> String {
    format!("/browse/playlists/{id}")
}
