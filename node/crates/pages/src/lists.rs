//! The users' lists of videos, and the playing list next to the player.

use axum::{Form, extract::Path, http::HeaderMap};
use horahora_accounts::{Accounts, ListChange};
use horahora_protocol::VideoId;
use horahora_storage::tables::ListRow;
use horahora_user_actions::services::visibility::{Viewer, VisibleVideo};
use horahora_web::{Card, InList, ListChoice, ListPage, ListRow as ListView, ListsPage, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::ago,
    services::{group_lists::GroupLists, link_sharing::LinkSharing, user_lists::UserLists, videos::Videos},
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
    group_lists::list_group,
    library_share_links::ShareLinkOffer,
    redirect, show,
    watch::queue::{Queue, shuffled},
    watch_path,
};

/// The ID of the list "Watch later" in links. IDs of other lists are hexadecimal numbers.
pub(super) const LATER: &str = "later";

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ListForm {
    /// `make`, `edit`, `add`, `drop`, `up`, `down` or `remove`.
    #[serde(rename = "do")]
    pub(super) what: String,
    pub(super) name: String,
    about: String,
    public: String,
    pub(super) video: String,
    /// The page with the form: `watch` for the watch page, otherwise the list's page.
    pub(super) at: String,
    /// The number of that page, in a group's list.
    pub(super) page: usize,
    /// ID of the user's list that a group's new list copies.
    pub(super) from: String,
    /// Set by the page that asks before a copy or a deletion.
    pub(super) confirmed: String,
}

/// `GET /lists`
pub(crate) async fn all(
    accounts: Service<Accounts>,
    frames: Frames,
    Visit { headers, caller, .. }: Visit,
) -> PageResult {
    let Some(user) = caller.person.clone() else { return Ok(to_sign_up()) };
    let rows = accounts.playlists.owned_by(&user.id)?.iter().map(|(id, row)| list_view(id, row)).collect();
    let frame = page_frame(&frames, &headers);
    show(horahora_web::lists(&ListsPage { frame, rows, group: None, may_create: true }))
}

/// `POST /lists`: creates a list, with its first video if the form has one.
pub(crate) async fn make(
    user_lists: Service<UserLists>,
    videos: Service<Videos>,
    Visit { caller, .. }: Visit,
    Form(change): Form<ListForm>,
) -> PageResult {
    caller.account()?;
    let video =
        if change.video.is_empty() { None } else { Some(videos.get(caller.viewer(), &change.video)?) };
    let new = ListChange {
        name: Some(change.name),
        public: Some(!change.public.is_empty()),
        add: video.as_ref().map(|video| video.id.clone()),
        ..ListChange::default()
    };
    let id = user_lists.create(&caller, new).await?;
    redirect(&back(&change.at, path(&id), video.as_ref()))
}

horahora_web_services::services! {
    /// Fills the page of a list.
    pub(crate) struct ListContents {
        auth: Service<Auth>,
        group_lists: Service<GroupLists>,
        link_sharing: Service<LinkSharing>,
        user_lists: Service<UserLists>,
        cards: Cards,
        frames: Frames,
        share_link_offer: ShareLinkOffer,
    }
}

/// `GET /lists/{list}`
pub(crate) async fn page(
    services: ListContents,
    Visit { headers, viewer, caller }: Visit,
    Path(id): Path<String>,
) -> PageResult {
    let me = caller.person.clone();
    let (row, places) = services.user_lists.places(viewer, &id)?;
    let place = |(index, (video, known)): (usize, (&VideoId, Option<VisibleVideo>))| InList {
        id: video.to_string(),
        number: index + 1,
        card: known.map(|video| in_list(card(&services.cards, &video), &id)),
    };
    let mut videos: Vec<_> = row.videos.iter().zip(places).enumerate().map(place).collect();
    card_rows::label(viewer, videos.iter_mut().filter_map(|video| video.card.as_mut()));
    let mine = me.is_some_and(|me| me.id == row.owner);
    let groups = if mine { services.group_lists.editable_groups(viewer) } else { Vec::new() };
    let page = ListPage {
        frame: page_frame(&services.frames, &headers),
        mine,
        may_edit: mine,
        copy_targets: groups.iter().map(|group| list_group(group)).collect(),
        about: row.about.clone(),
        share_links: crate::library_share_links::list_menu(
            &services.auth,
            &services.link_sharing,
            &services.share_link_offer,
            &headers,
            &id,
            &row,
        )?,
        first: videos.iter().find_map(|video| video.card.as_ref()).map(|card| card.href.clone()),
        shuffled: shuffled(videos.iter().filter_map(|video| video.card.as_ref())),
        list: list_view(&id, &row),
        movable: videos.len(),
        videos,
        ..ListPage::default()
    };
    show(horahora_web::list(&page))
}

/// `POST /lists/{list}`
pub(crate) async fn change(
    user_lists: Service<UserLists>,
    videos: Service<Videos>,
    Visit { caller, .. }: Visit,
    Path(id): Path<String>,
    Form(form): Form<ListForm>,
) -> PageResult {
    if form.what == "remove" {
        user_lists.remove(&caller, &id)?;
        return redirect("/lists");
    }
    user_lists.change(&caller, &id, list_change(&videos, caller.viewer(), &form)?).await?;
    let video = videos.get(caller.viewer(), &form.video).ok();
    redirect(&back(&form.at, path(&id), video.as_ref()))
}

pub(super) fn list_change(videos: &Videos, viewer: Viewer, form: &ListForm) -> Result<ListChange, ApiError> {
    let video = || {
        form.video.parse::<VideoId>().map_err(|_| ApiError::bad("unknown-video", "This is not a video ID."))
    };
    Ok(match form.what.as_str() {
        "edit" => ListChange {
            name: Some(form.name.clone()),
            about: Some(form.about.clone()),
            public: Some(!form.public.is_empty()),
            ..ListChange::default()
        },
        "add" => {
            ListChange { add: Some(videos.get(viewer, &form.video)?.into_row().id), ..ListChange::default() }
        }
        "drop" => ListChange { drop: Some(video()?), ..ListChange::default() },
        "up" => ListChange { shift: Some((video()?, -1)), ..ListChange::default() },
        "down" => ListChange { shift: Some((video()?, 1)), ..ListChange::default() },
        _ => {
            return Err(ApiError::bad("bad-change", "`do` must be edit, add, drop, up, down or remove."));
        }
    })
}

horahora_web_services::services! {
    /// Fills the menu of lists on a watch page.
    pub(crate) struct ListMenu {
        accounts: Service<Accounts>,
        auth: Service<Auth>,
        group_lists: Service<GroupLists>,
    }
}

/// The lists that the viewer may edit, and whether a video is in each of them.
pub(super) fn list_choices(
    services: &ListMenu,
    video: &VisibleVideo,
    headers: &HeaderMap,
) -> Result<Vec<ListChoice>, ApiError> {
    let (caller, mut choices) = (services.auth.who(headers), Vec::new());
    if let Some(me) = &caller.person {
        for (id, row) in services.accounts.playlists.owned_by(&me.id)? {
            let on = row.videos.contains(&video.id);
            choices.push(ListChoice { href: path(&id), name: row.name, on });
        }
    }
    for list in services.group_lists.choices(caller.viewer(), video)? {
        let name = tr("group-list-choice").with("name", &list.title).with("group", &list.group_name).into();
        choices.push(ListChoice { href: list.href, name, on: list.has_video });
    }
    Ok(choices)
}

/// A list that can play. None if it was deleted or is private.
pub(super) fn queue(user_lists: &UserLists, id: &str, viewer: Viewer) -> Result<Option<Queue>, ApiError> {
    let list =
        if id == LATER { user_lists.later(viewer.user.as_ref())? } else { user_lists.get(viewer, id).ok() };
    Ok(list.map(|row| Queue {
        name: row.name,
        href: if id == LATER { "/library?of=later".to_owned() } else { path(id) },
        parameters: format!("list={id}"),
        ids: row.videos,
        label: None,
    }))
}

pub(super) fn path(id: &str) -> String {
    format!("/lists/{id}")
}

/// A card whose link also plays the list.
pub(super) fn in_list(card: Card, id: &str) -> Card {
    Card { href: format!("{}?list={id}", card.href), ..card }
}

/// The page from which a form came: the watch page, or else the page of the list.
pub(super) fn back(at: &str, list_page: String, video: Option<&VisibleVideo>) -> String {
    match (at, video) {
        ("watch", Some(video)) => watch_path(video),
        _ => list_page,
    }
}

fn list_view(id: &str, row: &ListRow) -> ListView {
    ListView {
        id: id.to_owned(),
        href: path(id),
        name: row.name.clone(),
        by: row.owner_name.clone(),
        public: row.public,
        detail: detail(row.videos.len() as u64, row.at.0),
    }
}

/// `12 videos, changed 3 h ago`
pub(super) fn detail(videos: u64, changed_at_ms: u64) -> String {
    let videos = tr("videos").with("n", videos).to_string();
    tr("list-detail").with("videos", videos).with("ago", ago(changed_at_ms)).into()
}
