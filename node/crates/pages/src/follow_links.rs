//! The pages of follow links: a new link, and the group that a link leads to.

use axum::{
    Form,
    extract::{Path, Query},
    http::HeaderMap,
    response::Html,
};
use horahora_accounts::Rank;
use horahora_http_server::https::Https;
use horahora_ledger::groups::Groups;
use horahora_net::Net;
use horahora_protocol::follow_link::FollowLink;
use horahora_system::disk::size;
use horahora_user_actions::config::Config;
use horahora_web::{FollowGroupPage, FollowLinkPage, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::duration,
    services::{
        follow_links::{FollowContent, FollowLinks},
        link_base::link_base,
        memberships::Memberships,
    },
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;
use url::form_urlencoded;

use crate::{
    PageResult,
    extract::Visit,
    group_progress::{self, PublicProgress},
    groups::GroupResponse,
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

horahora_web_services::services! {
    /// Creates the follow link of a group.
    pub(crate) struct LinkCreation {
        config: Service<Config>,
        follow_links: Service<FollowLinks>,
        https: Service<Https>,
        memberships: Service<Memberships>,
        net: Service<Net>,
        frames: Frames,
    }
}

/// `POST /groups/{group}/link`
pub(crate) async fn create(
    services: LinkCreation,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
) -> PageResult {
    let view = services.memberships.group(&group)?;
    let base = link_base(&services.https, &services.config, &services.net, &headers);
    let made = services.follow_links.create(&view, &base)?;
    let warnings = [
        (made.reach == "computer").then(|| tr("group-link-computer")),
        (made.reach == "network").then(|| tr("group-link-network")),
        (!made.page_is_public).then(|| tr("group-link-local-page")),
    ];
    show(horahora_web::follow_link(&FollowLinkPage {
        frame: page_frame(&services.frames, &headers),
        post: format!("{}\n{}", tr("group-link-post").with("name", &made.name), made.link),
        name: made.name,
        link: made.link,
        warnings: warnings.into_iter().flatten().map(Into::into).collect(),
    }))
}

/// `GET /groups/follow`. It needs no login, because it presents the group to people without a node.
pub(crate) async fn open(
    follow_links: Service<FollowLinks>,
    follow_preview: FollowPreview,
    public_progress: PublicProgress,
    visit: Visit,
    Query(form): Query<LinkForm>,
) -> PageResult {
    if form.link.is_empty() {
        return redirect("/friends");
    }
    let link = form.link.parse::<FollowLink>()?;
    let headers = &visit.headers;
    let groups = &follow_preview.groups;
    let is_member = groups.get(&link.group()).is_some_and(|view| groups.takes_part(&view));
    if is_member || !visit.viewer.is(Rank::Admin) {
        return group_progress::for_link(&public_progress, &visit, &link).await;
    }
    // Another site must not make this node connect to addresses of its choice.
    if headers.get("sec-fetch-site").is_some_and(|site| site == "same-origin" || site == "none") {
        return show(preview(&follow_links, &follow_preview, headers, &form.link).await?.0);
    }
    let own = follow_links.own_preview(link.group()).await?;
    let page = FollowGroupPage {
        is_known: own.is_some(),
        needs_preview: own.is_none(),
        ..group_page(&follow_preview, headers, &link, own.map(FollowContent::from))
    };
    show(horahora_web::follow_group(&page))
}

horahora_web_services::services! {
    /// Follows the group of a link.
    pub(crate) struct GroupFollowing {
        follow_links: Service<FollowLinks>,
        memberships: Service<Memberships>,
        follow_preview: FollowPreview,
        frames: Frames,
        group_response: GroupResponse,
    }
}

/// `POST /groups/follow`
pub(crate) async fn follow(
    services: GroupFollowing,
    Visit { headers, .. }: Visit,
    Form(form): Form<LinkForm>,
) -> PageResult {
    if form.preview.is_some() {
        return show(
            preview(&services.follow_links, &services.follow_preview, &headers, &form.link).await?.0,
        );
    }
    let link: FollowLink = form.link.parse()?;
    let keep = KeepForm { keep_gb: form.keep_gb, uploads: form.uploads, ..KeepForm::default() };
    let is_volunteer = keep.offer()?.keep_bytes > 0;
    services.follow_links.follow(&link).await?;
    if is_volunteer {
        return volunteering::apply(
            &services.memberships,
            &services.frames,
            &services.group_response,
            &headers,
            &link.group().to_string(),
            keep,
        )
        .await;
    }
    redirect(&format!("/groups/{}", link.group()))
}

/// Requests the preview from the nodes of a link, and renders it.
pub(super) async fn preview(
    follow_links: &FollowLinks,
    follow_preview: &FollowPreview,
    headers: &HeaderMap,
    text: &str,
) -> Result<Html<String>, ApiError> {
    let link: FollowLink = text.parse()?;
    let preview = follow_links.preview(&link).await?;
    let warning = match preview.state.as_str() {
        "offline" => Some(tr("group-follow-offline").into()),
        "unsupported" => Some(tr("group-follow-unsupported").into()),
        _ => None,
    };
    let page = FollowGroupPage {
        is_known: preview.is_known,
        warning,
        ..group_page(follow_preview, headers, &link, preview.group)
    };
    Ok(Html(horahora_web::follow_group(&page)))
}

/// The number of a group's videos, with their size if it is known.
pub(super) fn amount(videos: u64, bytes: u64) -> String {
    let videos = tr("videos").with("n", videos).to_string();
    if bytes == 0 {
        videos
    } else {
        tr("holds-whole").with("videos", videos).with("size", size(bytes)).into()
    }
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

horahora_web_services::services! {
    /// Shows an admin the group that a follow link leads to.
    pub(crate) struct FollowPreview {
        groups: Service<Groups>,
        memberships: Service<Memberships>,
        frames: Frames,
    }
}

fn group_page(
    services: &FollowPreview,
    headers: &HeaderMap,
    link: &FollowLink,
    content: Option<FollowContent>,
) -> FollowGroupPage {
    let mut page = FollowGroupPage {
        frame: page_frame(&services.frames, headers),
        id: link.group().to_string(),
        name: link.name().to_owned(),
        code: link.to_string(),
        offer: volunteering::offer_form(&services.groups, &services.memberships, &link.group()),
        ..FollowGroupPage::default()
    };
    let Some(content) = content else { return page };
    page.facts = vec![
        (tr("request-videos").into(), amount(content.videos, content.bytes)),
        (tr("safety-members").into(), content.members.to_string()),
    ];
    page.newest =
        content.newest.into_iter().map(|video| (video.title, duration(video.duration_ms))).collect();
    page
}
