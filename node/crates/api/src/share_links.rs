//! Share links, which open one video or list without an account.

use axum::{
    Extension, Json,
    extract::{Path, Query},
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Response},
};
use horahora_accounts::ShareTarget;
use horahora_http_server::https::Https;
use horahora_net::Net;
use horahora_user_actions::config::Config;
use horahora_web_services::{
    Service,
    error::ApiError,
    params::{Paging, cursor_text},
    services::{
        link_base::{AddressScope, link_base},
        link_sharing::{LinkSharing, ShareLinkInfo, Sharer},
    },
    state::auth::{Auth, Caller},
};

use crate::types::{
    Page,
    share_links::{NewShareLink, ShareLink},
};

pub(crate) async fn list(
    config: Service<Config>,
    https: Service<Https>,
    link_sharing: Service<LinkSharing>,
    net: Service<Net>,
    headers: HeaderMap,
    caller: Caller,
    Query(query): Query<Paging>,
) -> Result<Json<Page<ShareLink>>, ApiError> {
    let (after, limit) = query.read()?;
    let sharer = Sharer::from(&caller);
    let (links, next) = link_sharing.page(sharer, after.as_deref(), limit)?;
    let base = link_base(&https, &config, &net, &headers);
    let items = links.into_iter().map(|link| body(Some(&base), link)).collect();
    Ok(Json(Page { items, next: next.as_deref().map(cursor_text) }))
}

pub(crate) async fn create(
    config: Service<Config>,
    https: Service<Https>,
    link_sharing: Service<LinkSharing>,
    net: Service<Net>,
    headers: HeaderMap,
    caller: Caller,
    Json(new): Json<NewShareLink>,
) -> Result<Response, ApiError> {
    let sharer = Sharer::from(&caller);
    let (link, done) =
        link_sharing.create(sharer, new.video.as_deref(), new.list.as_deref(), new.days).await?;
    let link = body(Some(&link_base(&https, &config, &net, &headers)), link);
    Ok((StatusCode::CREATED, Extension(done), Json(link)).into_response())
}

pub(crate) async fn revoke(
    link_sharing: Service<LinkSharing>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<Response, ApiError> {
    let sharer = Sharer::from(&caller);
    let done = link_sharing.revoke(sharer, &id).await?;
    Ok((StatusCode::NO_CONTENT, Extension(done), ()).into_response())
}

/// The sender's links for the export of their account, without the secret addresses.
pub(crate) fn exported(
    auth: &Auth,
    link_sharing: &LinkSharing,
    headers: &HeaderMap,
) -> Result<Vec<ShareLink>, ApiError> {
    let links = link_sharing.own(Sharer::from(&auth.who(headers)), None)?;
    Ok(links.into_iter().map(|link| body(None, link)).collect())
}

fn body(base: Option<&str>, link: ShareLinkInfo) -> ShareLink {
    let url = base.zip(link.path).map(|(base, path)| format!("{base}{path}"));
    let (video, list) = match &link.row.target {
        ShareTarget::Video(id) => (Some(id.to_string()), None),
        ShareTarget::List(id) => (None, Some(id.clone())),
    };
    ShareLink {
        id: link.row.id.clone(),
        warning: url.as_deref().and_then(|url| AddressScope::of(url).warning()),
        url,
        video,
        list,
        title: link.title,
        by: link.user_name,
        state: link.state.to_owned(),
        created_at: link.row.created_at.0,
        expires_at: link.row.expires_at.0,
    }
}
