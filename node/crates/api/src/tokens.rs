//! Access tokens for programs. A token cannot create more tokens.

use axum::{
    Json,
    extract::{Path, State},
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::TokenRow;
use horahora_http::{error::ApiError, services::logins::NewToken, state::Shared};

use crate::types::{
    Items,
    people::{MadeToken, Token},
};

pub(crate) async fn list(State(state): Shared, headers: HeaderMap) -> Result<Json<Items<Token>>, ApiError> {
    let all = state.accounts.tokens.list(&state.auth.in_person(&headers)?.id)?;
    let item = |(id, row): (String, TokenRow)| Token {
        id,
        name: row.name,
        may: row.scope.into(),
        made: row.made.0,
        until: row.until.0,
        seen: row.seen.map(|seen| seen.0),
    };
    Ok(Json(Items { items: all.into_iter().map(item).collect() }))
}

pub(crate) async fn make(
    State(state): Shared,
    headers: HeaderMap,
    Json(wanted): Json<NewToken>,
) -> Result<(StatusCode, Json<MadeToken>), ApiError> {
    let token = state.logins.make_token(&headers, &wanted).await?;
    Ok((StatusCode::CREATED, Json(MadeToken { token })))
}

pub(crate) async fn end(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<StatusCode, ApiError> {
    state.accounts.tokens.revoke(&state.auth.in_person(&headers)?.id, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}
