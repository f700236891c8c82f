//! Links that users suggest for the archive, and the moderators' decisions.

use axum::{
    Extension, Json,
    extract::Path,
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Response},
};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        link_suggestions::{LinkSuggestions, SuggestionInfo},
        memberships::Memberships,
    },
    state::auth::{Auth, Caller},
};

use crate::types::{
    Items,
    share_links::{NewSuggestedLink, SuggestedLink, SuggestedLinkDecision},
};

pub(crate) async fn mine(
    auth: Service<Auth>,
    link_suggestions: Service<LinkSuggestions>,
    headers: HeaderMap,
) -> Result<Json<Items<SuggestedLink>>, ApiError> {
    Ok(Json(Items { items: of_sender(&auth, &link_suggestions, &headers)? }))
}

pub(crate) async fn suggest(
    link_suggestions: Service<LinkSuggestions>,
    caller: Caller,
    Json(new): Json<NewSuggestedLink>,
) -> Result<(StatusCode, Json<SuggestedLink>), ApiError> {
    let me = caller.account()?.id;
    let link = link_suggestions.suggest(&me, &new.url, new.note.as_deref().unwrap_or_default()).await?;
    Ok((StatusCode::CREATED, Json(body(link))))
}

pub(crate) async fn waiting(
    link_suggestions: Service<LinkSuggestions>,
) -> Result<Json<Items<SuggestedLink>>, ApiError> {
    Ok(Json(Items { items: link_suggestions.waiting()?.into_iter().map(body).collect() }))
}

pub(crate) async fn decide(
    link_suggestions: Service<LinkSuggestions>,
    memberships: Service<Memberships>,
    Path(id): Path<String>,
    caller: Caller,
    Json(decision): Json<SuggestedLinkDecision>,
) -> Result<Response, ApiError> {
    let moderator = caller.person.as_ref().map(|user| user.id);
    let done = if decision.approved {
        let destination = memberships.destination_of_links(decision.group.as_deref())?;
        link_suggestions.approve(moderator, &id, destination).await?
    } else {
        link_suggestions.decline(&id, decision.reason.as_deref().unwrap_or_default()).await?
    };
    Ok((StatusCode::NO_CONTENT, Extension(done), ()).into_response())
}

pub(crate) fn of_sender(
    auth: &Auth,
    link_suggestions: &LinkSuggestions,
    headers: &HeaderMap,
) -> Result<Vec<SuggestedLink>, ApiError> {
    let links = link_suggestions.own(auth.viewer(headers), &auth.who(headers).account()?.id)?;
    Ok(links.into_iter().map(body).collect())
}

fn body(SuggestionInfo { row, user_name, request, reason, .. }: SuggestionInfo) -> SuggestedLink {
    SuggestedLink {
        state: row.state.name().to_owned(),
        id: row.id,
        url: row.url,
        note: row.note,
        by: user_name,
        created_at: row.at.0,
        request: request.map(|id| id.to_string()),
        reason,
    }
}
