//! The pages of follow links: a new link, and the group that a link leads to.

use axum::{
    Form,
    extract::{Path, Query},
    http::HeaderMap,
    response::Html,
};
use horahora_accounts::Rank;
use horahora_http::{
    auth::client::public_base,
    error::ApiError,
    format::duration,
    services::follow_links::FollowContent,
    state::{AppState, frame::page_frame},
};
use horahora_protocol::follow_link::FollowLink;
use horahora_system::disk::size;
use horahora_web::{FollowGroupPage, FollowLinkPage, tr};
use serde::Deserialize;
use url::form_urlencoded;

use crate::{
    PageResult,
    extract::Visit,
    redirect, show,
    volunteering::{self, KeepForm},
};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct LinkForm {
    link: String,
    /// Whether to show the group instead of following it.
    preview: Option<String>,
    keep_gb: String,
    uploads: Option<String>,
}

/// `POST /groups/{group}/link`
pub(crate) async fn create(Visit { state, headers, .. }: Visit, Path(group): Path<String>) -> PageResult {
    let view = state.memberships.group(&group)?;
    let base = public_base(&state.https, &headers);
    let made = state.follow_links.create(&view, &base)?;
    let warnings = [
        (made.reach == "computer").then(|| tr("group-link-computer")),
        (made.reach == "network").then(|| tr("group-link-network")),
        (!made.page_is_public).then(|| tr("group-link-local-page")),
    ];
    show(horahora_web::follow_link(&FollowLinkPage {
        frame: page_frame(&state, &headers),
        post: format!("{}\n{}", tr("group-link-post").with("name", &made.name), made.link),
        name: made.name,
        link: made.link,
        warnings: warnings.into_iter().flatten().map(Into::into).collect(),
    }))
}

/// `GET /groups/follow`. It needs no login, because it explains the link to people without a node.
pub(crate) async fn open(
    Visit { state, headers, viewer, .. }: Visit,
    Query(form): Query<LinkForm>,
) -> PageResult {
    if form.link.is_empty() {
        return redirect("/friends");
    }
    // Another site must not make this node connect to addresses of its choice.
    let is_own_action =
        headers.get("sec-fetch-site").is_some_and(|site| site == "same-origin" || site == "none");
    if viewer.is(Rank::Admin) && is_own_action {
        return show(preview(&state, &headers, &form.link).await?.0);
    }
    let link: FollowLink = form.link.parse()?;
    let may_watch = viewer.role.is_some() || state.accounts.access_policy()?.visitors;
    let own = if may_watch { state.follow_links.own_preview(link.group()).await? } else { None };
    let page = FollowGroupPage {
        is_known: own.is_some(),
        needs_preview: own.is_none(),
        ..group_page(&state, &headers, &link, own.map(FollowContent::from))
    };
    show(horahora_web::follow_group(&page))
}

/// `POST /groups/follow`
pub(crate) async fn follow(Visit { state, headers, .. }: Visit, Form(form): Form<LinkForm>) -> PageResult {
    if form.preview.is_some() {
        return show(preview(&state, &headers, &form.link).await?.0);
    }
    let link: FollowLink = form.link.parse()?;
    let keep = KeepForm { keep_gb: form.keep_gb, uploads: form.uploads, ..KeepForm::default() };
    let is_volunteer = keep.offer()?.keep_bytes > 0;
    state.follow_links.follow(&link).await?;
    if is_volunteer {
        return volunteering::apply(&state, &headers, &link.group().to_string(), keep).await;
    }
    redirect(&format!("/friends#group-{}", link.group()))
}

/// Requests the preview from the nodes of a link, and renders it.
pub(super) async fn preview(
    state: &AppState,
    headers: &HeaderMap,
    text: &str,
) -> Result<Html<String>, ApiError> {
    let link: FollowLink = text.parse()?;
    let preview = state.follow_links.preview(&link).await?;
    let warning = match preview.state.as_str() {
        "offline" => Some(tr("group-follow-offline").into()),
        "unsupported" => Some(tr("group-follow-unsupported").into()),
        _ => None,
    };
    let page = FollowGroupPage {
        is_known: preview.is_known,
        warning,
        ..group_page(state, headers, &link, preview.group)
    };
    Ok(Html(horahora_web::follow_group(&page)))
}

/// The path of the page for a follow link in a pasted text, if the text has one.
pub(super) fn path_for_text(text: &str) -> Option<String> {
    // A ticket is secret, so it must not become a search or a request.
    if text.contains("/groups/ticket#") {
        return Some("/groups/ticket".to_owned());
    }
    FollowLink::find(text).map(|code| format!("/groups/follow?link={code}"))
}

/// The same for the values of a URL query.
pub(super) fn path_for_query(query: Option<&str>) -> Option<String> {
    form_urlencoded::parse(query?.as_bytes()).find_map(|(_, value)| path_for_text(&value))
}

fn group_page(
    state: &AppState,
    headers: &HeaderMap,
    link: &FollowLink,
    content: Option<FollowContent>,
) -> FollowGroupPage {
    let mut page = FollowGroupPage {
        frame: page_frame(state, headers),
        id: link.group().to_string(),
        name: link.name().to_owned(),
        code: link.to_string(),
        offer: volunteering::offer_form(state, &link.group())
            .filter(|_| state.auth.viewer(headers).is(Rank::Admin)),
        ..FollowGroupPage::default()
    };
    let Some(content) = content else { return page };
    let videos = tr("videos").with("n", content.videos).to_string();
    let videos = if content.bytes == 0 { videos } else { format!("{videos}, {}", size(content.bytes)) };
    page.facts = vec![
        (tr("request-videos").into(), videos),
        (tr("safety-members").into(), content.members.to_string()),
    ];
    page.newest =
        content.newest.into_iter().map(|video| (video.title, duration(video.duration_ms))).collect();
    page
}
