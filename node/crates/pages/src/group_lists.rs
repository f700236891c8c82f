//! The lists of groups, in the pages of the users' lists.

use axum::{
    Form,
    extract::{Path, Query},
};
use horahora_accounts::ListChange;
use horahora_ledger::groups::View;
use horahora_protocol::{VideoId, group::GroupId};
use horahora_user_actions::services::visibility::{Viewer, VisibleVideo};
use horahora_web::{InList, ListGroup, ListPage, ListRow, ListsPage, Pager, QuestionPage, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        group_lists::{GroupList, GroupLists, ListHead, path},
        user_lists::UserLists,
        videos::Videos,
    },
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;

use crate::{
    Cards, PageResult, card, card_rows,
    extract::Visit,
    lists::{ListForm, back, detail, in_list, list_change},
    redirect, show,
    watch::queue::{Queue, shuffled},
};

const VIDEOS_PER_PAGE: usize = 100;

horahora_web_services::services! {
    /// Fills the pages of a group's lists, and answers their forms.
    pub(crate) struct GroupListPages {
        group_lists: Service<GroupLists>,
        user_lists: Service<UserLists>,
        videos: Service<Videos>,
        cards: Cards,
        frames: Frames,
    }
}

#[derive(Debug, Deserialize)]
pub(crate) struct PageNumber {
    page: Option<usize>,
}

/// `GET /groups/{group}/lists`
pub(crate) async fn all(services: GroupListPages, visit: Visit, Path(group): Path<String>) -> PageResult {
    let group = services.group_lists.group(visit.viewer, &group)?;
    show(horahora_web::lists(&lists_page(&services, &visit, &group).await?))
}

/// `POST /groups/{group}/lists`: creates an empty list, or a copy of a user's list.
pub(crate) async fn create(
    services: GroupListPages,
    visit: Visit,
    Path(group): Path<String>,
    Form(form): Form<ListForm>,
) -> PageResult {
    let group = services.group_lists.group(visit.viewer, &group)?;
    let change = if form.from.is_empty() {
        ListChange { name: Some(form.name), ..ListChange::default() }
    } else {
        let original = services.user_lists.get(visit.viewer, &form.from)?;
        let (change, left_out) = services.group_lists.copy_of(visit.viewer, &group.id, original)?;
        if form.confirmed.is_empty() {
            return ask_to_copy(&services, &visit, &group, &form.from, &change, &left_out);
        }
        change
    };
    let id = services.group_lists.create(&visit.caller, &group.id, change).await?;
    redirect(&path(&group.id, id))
}

/// `GET /groups/{group}/lists/{list}`
pub(crate) async fn page(
    services: GroupListPages,
    Visit { headers, viewer, .. }: Visit,
    Path((group, id)): Path<(String, String)>,
    Query(number): Query<PageNumber>,
) -> PageResult {
    let GroupList { group, head, videos, absent, may_edit } =
        services.group_lists.get(viewer, &group, &id)?;
    let (list, queue) = (list_row(&group, &head), queue_id(&group.id, &head));
    let linked = |video: &VisibleVideo| in_list(card(&services.cards, video), &queue);
    let last = (videos.len() + absent.len()).div_ceil(VIDEOS_PER_PAGE).max(1);
    let current = number.page.unwrap_or(1).clamp(1, last);
    let places =
        videos.iter().map(|video| (&video.id, Some(video))).chain(absent.iter().map(|id| (id, None)));
    let mut rows = Vec::new();
    for (index, (id, video)) in places.enumerate().skip((current - 1) * VIDEOS_PER_PAGE).take(VIDEOS_PER_PAGE)
    {
        rows.push(InList { id: id.to_string(), number: index + 1, card: video.map(linked) });
    }
    card_rows::label(viewer, rows.iter_mut().filter_map(|row| row.card.as_mut()));
    show(horahora_web::list(&ListPage {
        frame: page_frame(&services.frames, &headers),
        group: Some(list_group(&group)),
        may_edit,
        first: head.first.as_ref().map(|video| linked(video).href),
        shuffled: shuffled(rows.iter().filter_map(|row| row.card.as_ref())),
        movable: videos.len(),
        number: current,
        pager: Pager::new(current, last, |page| format!("{}?page={page}", list.href)),
        about: head.description,
        videos: rows,
        list,
        ..ListPage::default()
    }))
}

/// `POST /groups/{group}/lists/{list}`
pub(crate) async fn change(
    services: GroupListPages,
    Visit { headers, caller, viewer }: Visit,
    Path((group, id)): Path<(String, String)>,
    Form(form): Form<ListForm>,
) -> PageResult {
    let GroupList { group, head, .. } = services.group_lists.get(viewer, &group, &id)?;
    let href = path(&group.id, head.id);
    if form.what != "remove" {
        let change = list_change(&services.videos, viewer, &form)?;
        services.group_lists.change(&caller, &group.id, &id, change).await?;
        let video = services.videos.get(viewer, &form.video).ok();
        let page = if form.page > 1 { format!("{href}?page={}", form.page) } else { href };
        return redirect(&back(&form.at, page, video.as_ref()));
    }
    if !form.confirmed.is_empty() {
        services.group_lists.remove(&caller, &group.id, &id).await?;
        return redirect(&list_group(&group).href);
    }
    show(horahora_web::question(&QuestionPage {
        frame: page_frame(&services.frames, &headers),
        title: tr("group-list-delete-title").with("name", &head.title).into(),
        texts: vec![tr("group-list-delete-effect").with("group", &group.name).into()],
        action: href.clone(),
        fields: vec![("do", "remove".to_owned()), ("confirmed", "yes".to_owned())],
        button: tr("list-remove").into(),
        is_destructive: true,
        back: href,
        ..QuestionPage::default()
    }))
}

/// A list that can play. None if it was deleted, or the viewer may not see it.
pub(super) fn queue(group_lists: &GroupLists, group: &str, id: &str, viewer: Viewer) -> Option<Queue> {
    let GroupList { group, head, videos, .. } = group_lists.get(viewer, group, id).ok()?;
    Some(Queue {
        href: path(&group.id, head.id),
        parameters: format!("list={}", queue_id(&group.id, &head)),
        name: head.title,
        ids: videos.into_iter().map(|video| video.into_row().id).collect(),
        label: None,
    })
}

pub(super) fn list_group(group: &View) -> ListGroup {
    ListGroup { name: group.name.clone(), href: format!("/groups/{}/lists", group.id) }
}

/// The copy gives the list's name and description a new audience, and can lack videos, so the page names both first.
fn ask_to_copy(
    services: &GroupListPages,
    visit: &Visit,
    group: &View,
    from: &str,
    change: &ListChange,
    left_out: &[VideoId],
) -> PageResult {
    let (name, videos) =
        (change.name.as_deref().unwrap_or_default(), change.videos.as_ref().map_or(0, Vec::len));
    let audience =
        if group.group.public { tr("group-list-copy-public") } else { tr("group-list-copy-members") };
    let mut texts: Vec<String> = vec![audience.into(), tr("group-list-copy-videos").with("n", videos).into()];
    if !left_out.is_empty() {
        texts.push(tr("group-list-copy-left-out").with("n", left_out.len()).into());
    }
    let title = |id: &VideoId| match services.videos.get(visit.viewer, id.as_str()) {
        Ok(video) => card(&services.cards, &video).title,
        Err(_) => id.to_string(),
    };
    show(horahora_web::question(&QuestionPage {
        frame: page_frame(&services.frames, &visit.headers),
        title: tr("group-list-copy-title").with("name", name).with("group", &group.name).into(),
        texts,
        names: left_out.iter().map(title).collect(),
        action: list_group(group).href,
        fields: vec![("from", from.to_owned()), ("confirmed", "yes".to_owned())],
        button: tr("group-list-copy").with("group", &group.name).into(),
        is_destructive: false,
        back: crate::lists::path(from),
    }))
}

async fn lists_page(services: &GroupListPages, visit: &Visit, group: &View) -> Result<ListsPage, ApiError> {
    let heads = services.group_lists.heads(visit.viewer, &group.id, usize::MAX).await?;
    Ok(ListsPage {
        frame: page_frame(&services.frames, &visit.headers),
        group: Some(list_group(group)),
        may_create: services.group_lists.may_edit(visit.viewer, &group.id),
        rows: heads.iter().map(|head| list_row(group, head)).collect(),
    })
}

fn list_row(group: &View, head: &ListHead) -> ListRow {
    ListRow {
        id: head.id.to_string(),
        href: path(&group.id, head.id),
        name: head.title.clone(),
        by: group.name.clone(),
        public: true,
        detail: detail(head.videos, head.changed_at_ms),
    }
}

/// The value of the parameter `list` of a watch page. Other lists have no dot in their IDs.
fn queue_id(group: &GroupId, head: &ListHead) -> String {
    format!("{group}.{}", head.id)
}
