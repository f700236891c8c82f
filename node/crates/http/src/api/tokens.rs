//! Access tokens for programs. A token cannot create more tokens.

use axum::{
    Json,
    extract::{Path, State},
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::{Rank, Scope, TokenRow};
use serde::Deserialize;

use crate::{
    api::types::{
        Items,
        people::{MadeToken, Token},
    },
    error::ApiError,
    state::{AppState, Shared},
};

/// Default validity of a token in days.
const DAYS: u64 = 365;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Wanted {
    pub(crate) name: String,
    /// `read` or a role.
    pub(crate) may: String,
    pub(crate) days: Option<u64>,
}

/// `GET /api/v1/account/tokens`
pub(crate) async fn list(State(state): Shared, headers: HeaderMap) -> Result<Json<Items<Token>>, ApiError> {
    let all = state.people.tokens_of(&state.in_person(&headers)?.id)?;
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

/// `POST /api/v1/account/tokens` `{"name", "may", "days"}`
pub(crate) async fn make(
    State(state): Shared,
    headers: HeaderMap,
    Json(wanted): Json<Wanted>,
) -> Result<(StatusCode, Json<MadeToken>), ApiError> {
    let token = state.make_token(&headers, &wanted).await?;
    Ok((StatusCode::CREATED, Json(MadeToken { token })))
}

/// `DELETE /api/v1/account/tokens/{token}`
pub(crate) async fn end(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<StatusCode, ApiError> {
    state.people.end_token(&state.in_person(&headers)?.id, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}

impl AppState {
    pub(crate) async fn make_token(&self, headers: &HeaderMap, wanted: &Wanted) -> Result<String, ApiError> {
        let me = self.in_person(headers)?;
        let scope = match wanted.may.as_str() {
            "read" => Scope { rank: me.rank, reads: true },
            rank => {
                let rank = Rank::of(rank).ok_or_else(|| {
                    ApiError::bad("bad-token", "`may` must be read, viewer, trusted, moderator or admin.")
                })?;
                Scope { rank: rank.min(me.rank), reads: false }
            }
        };
        Ok(self.people.make_token(&me, &wanted.name, scope, wanted.days.unwrap_or(DAYS)).await?)
    }
}
