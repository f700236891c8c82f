//! The pages of the user's own videos: favourites, videos to watch later, unfinished and watched ones.

use std::time::Duration;

use axum::{
    Form,
    extract::{FromRequest, Query, Request},
    http::{HeaderMap, Uri, header},
    middleware::Next,
    response::{IntoResponse, Response},
};
use horahora_accounts::{Accounts, PersonalList, UserRow};
use horahora_protocol::{NodeId, Timestamp, VideoId};
use horahora_storage::db::StoreError;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};
use horahora_web::{Card, Kept, LibraryPage, LibraryRow, OwnVideos};
use horahora_web_services::{
    Service,
    auth::client,
    error::ApiError,
    format::ago,
    queries::library::ShelfQuery,
    services::videos::{VIDEOS_PER_PAGE, Videos, next_page, unknown_video},
    state::{
        auth::Auth,
        frame::{Frames, page_frame},
    },
};
use serde::Deserialize;

use crate::{
    Cards, PageResult,
    account::to_sign_up,
    card, card_rows,
    extract::Visit,
    library::import::HistoryUpload,
    lists::{LATER, in_list},
    redirect, show, watch_path,
};

mod import;
mod upload;

/// Number of unfinished videos on the home page.
const CONTINUED: usize = 12;

tokio::task_local! {
    /// The account that a page is made for. Cards read its playback state, so that no page has to pass it on.
    static VIEWER: Option<OwnState>;
}

struct OwnState {
    accounts: Accounts,
    person: NodeId,
    kept: Kept,
}

/// Sets the account for the cards of a page.
pub async fn for_viewer(
    accounts: Service<Accounts>,
    auth: Service<Auth>,
    request: Request,
    next: Next,
) -> Response {
    let own = auth.who(request.headers()).person.map(|user| {
        let is_paused = accounts.lists.is_paused(&user.id).unwrap_or_default();
        let kept = if is_paused { Kept::Tab } else { Kept::Account };
        OwnState { accounts: Accounts::clone(&accounts), person: user.id, kept }
    });
    VIEWER.scope(own, next.run(request)).await
}

/// The viewer's playback state of a video. Damaged records count as missing, as they must not stop a page.
pub(super) fn own(video: &VideoId) -> horahora_web::Own {
    let read = |own: &OwnState| {
        let progress = own.accounts.positions.get(&own.person, video).ok().flatten().unwrap_or_default();
        horahora_web::Own {
            kept: own.kept,
            left_s: Duration::from_millis(progress.resume_ms()).as_secs_f64(),
            left_at: progress.at.0,
            share: progress.share(),
            watched: progress.watched,
            later: own.accounts.lists.contains(&own.person, PersonalList::Later, video).unwrap_or_default(),
        }
    };
    VIEWER.try_with(|own| own.as_ref().map(read)).ok().flatten().unwrap_or_default()
}

/// `GET /library`
pub(crate) async fn page(
    shelves: Shelves,
    Visit { headers, viewer, caller }: Visit,

    Query(view): Query<ShelfQuery>,
) -> PageResult {
    let Some(user) = caller.person.clone() else { return Ok(to_sign_up()) };
    let page = library_page(&shelves, &user, viewer, &view, &headers)?;
    show(horahora_web::library(&page))
}

fn path(list: OwnVideos) -> &'static str {
    match list {
        OwnVideos::Favourites => "/library",
        OwnVideos::Later => "/library?of=later",
        OwnVideos::Unfinished => "/library?of=unfinished",
        OwnVideos::Watched => "/library?of=history",
    }
}

/// Path of the page with the button. Without the host, so that the redirect stays on this node.
fn previous_page(headers: &HeaderMap) -> String {
    let from = headers.get(header::REFERER).and_then(|from| from.to_str().ok()?.parse::<Uri>().ok());
    let path = from.as_ref().and_then(Uri::path_and_query).map(|path| path.as_str());
    client::local(path).to_owned()
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ShelfForm {
    /// `add` or `drop` a favourite, `later` or `not-later`, `rewind` an unfinished video, `forget` a watched one, `clear`,
    /// `rest` or `go-on` with the history.
    #[serde(rename = "do")]
    what: String,
    video: String,
    /// The page with the form: `watch` for the watch page, otherwise the library.
    at: String,
}

horahora_web_services::services! {
    /// Changes a user's own lists.
    pub(crate) struct LibraryChange {
        accounts: Service<Accounts>,
        auth: Service<Auth>,
        videos: Service<Videos>,
        history_upload: HistoryUpload,
        shelves: Shelves,
    }
}

/// `POST /library`: the buttons of the page, or the import of another program's watch history.
pub(crate) async fn change(
    services: LibraryChange,
    Visit { headers, viewer, caller }: Visit,
    request: Request,
) -> PageResult {
    let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    if kind.starts_with("multipart/") {
        let user = caller.account()?;
        let text = Some(import::import(&services.history_upload, user.id, request).await?);
        let view = ShelfQuery { of: "history".to_owned(), from: 0 };
        let page =
            LibraryPage { message: text, ..library_page(&services.shelves, &user, viewer, &view, &headers)? };
        return show(horahora_web::library(&page));
    }
    match Form::from_request(request, &()).await {
        Ok(Form(change)) => change_shelf(&services, &headers, &change),
        Err(refused) => Ok(refused.into_response()),
    }
}

horahora_web_services::services! {
    /// Fills the pages of a user's own videos.
    pub(crate) struct Shelves {
        accounts: Service<Accounts>,
        videos: Service<Videos>,
        cards: Cards,
        frames: Frames,
    }
}

fn library_page(
    services: &Shelves,
    user: &UserRow,
    viewer: Viewer,
    view: &ShelfQuery,
    headers: &HeaderMap,
) -> Result<LibraryPage, ApiError> {
    let (list, all) = match view.of.as_str() {
        "history" => (OwnVideos::Watched, services.accounts.lists.videos(&user.id, PersonalList::History)?),
        "later" => (OwnVideos::Later, services.accounts.lists.videos(&user.id, PersonalList::Later)?),
        "unfinished" => {
            let rows = services.accounts.positions.unfinished(&user.id)?;
            (OwnVideos::Unfinished, rows.into_iter().map(|(video, row)| (video, row.at)).collect())
        }
        _ => (OwnVideos::Favourites, services.accounts.lists.videos(&user.id, PersonalList::Favourites)?),
    };
    let (total, rows) = services.videos.page_of(viewer, all, view.from)?;
    let page_at = |from: usize| {
        let path = path(list);
        format!("{path}{}from={from}", if path.contains('?') { "&" } else { "?" })
    };
    let row = |(video, at): &(VisibleVideo, Timestamp)| LibraryRow {
        id: video.id.to_string(),
        card: if list == OwnVideos::Later {
            in_list(card(&services.cards, video), LATER)
        } else {
            card(&services.cards, video)
        },
        when: ago(at.0),
    };
    let mut rows: Vec<_> = rows.iter().map(row).collect();
    card_rows::label(viewer, rows.iter_mut().map(|row| &mut row.card));
    Ok(LibraryPage {
        frame: page_frame(&services.frames, headers),
        list,
        paused: services.accounts.lists.is_paused(&user.id)?,
        total,
        message: None,
        newer: (view.from > 0).then(|| page_at(view.from.saturating_sub(VIDEOS_PER_PAGE))),
        older: next_page(view.from, total).map(page_at),
        rows,
    })
}

horahora_web_services::services! {
    /// Finds the videos that a user has not watched to the end.
    pub(crate) struct UnfinishedVideos {
        accounts: Service<Accounts>,
        auth: Service<Auth>,
        videos: Service<Videos>,
        visibility: Service<VisibilityRules>,
        cards: Cards,
    }
}

/// The videos that the viewer can continue, for the home page.
pub(super) fn unfinished(
    services: &UnfinishedVideos,
    headers: &HeaderMap,
    viewer: Viewer,
) -> Result<Vec<Card>, ApiError> {
    let Some(user) = services.auth.who(headers).person else { return Ok(Vec::new()) };
    let mut cards = Vec::new();
    for (video, _) in services.accounts.positions.unfinished(&user.id)? {
        if cards.len() == CONTINUED {
            break;
        }
        if let Some(row) = services.visibility.video(viewer, &video)?
            && services.videos.deleted(&video)?.is_none()
        {
            cards.push(card(&services.cards, &row));
        }
    }
    Ok(cards)
}

fn change_shelf(services: &LibraryChange, headers: &HeaderMap, change: &ShelfForm) -> PageResult {
    let me = services.auth.who(headers).account()?.id;
    let set =
        |list, listed| services.videos.change_list(&services.auth.who(headers), list, &change.video, listed);
    let mut to = path(OwnVideos::Watched).to_owned();
    match change.what.as_str() {
        "add" | "drop" => {
            set(PersonalList::Favourites, change.what == "add")?;
            to = match services.videos.get(services.auth.viewer(headers), &change.video) {
                Ok(row) if change.at == "watch" => watch_path(&row),
                _ => path(OwnVideos::Favourites).to_owned(),
            };
        }
        // These buttons are on the cards of all pages.
        "later" | "not-later" => {
            set(PersonalList::Later, change.what == "later")?;
            to = previous_page(headers);
        }
        "rewind" => {
            let video = change.video.parse::<VideoId>().map_err(|_| unknown_video())?;
            services.accounts.positions.rewind(&me, &video)?;
            services.accounts.positions.notify_apps(&me, &video);
            to = previous_page(headers);
        }
        "forget" => set(PersonalList::History, false)?,
        "clear" => services.accounts.lists.remove(&me, PersonalList::History, None)?,
        "rest" | "go-on" => services.accounts.lists.set_paused(&me, change.what == "rest")?,
        _ => {
            return Err(ApiError::bad(
                "bad-change",
                "`do` must be add, drop, later, not-later, rewind, forget, clear, rest or go-on.",
            ));
        }
    }
    redirect(&to)
}

pub(super) fn is_favourite(
    accounts: &Accounts,
    auth: &Auth,
    video: &VisibleVideo,
    headers: &HeaderMap,
) -> Result<bool, StoreError> {
    let me = auth.who(headers).person;
    me.map_or(Ok(false), |me| accounts.lists.contains(&me.id, PersonalList::Favourites, &video.id))
}
