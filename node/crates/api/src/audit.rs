//! The moderation log.

use axum::{
    Json,
    extract::{Query, State},
};
use horahora_http::{
    error::ApiError,
    params::{Paging, cursor_text},
    state::Shared,
};
use horahora_storage::tables::ActionRow;

use crate::types::{Page, people::Action};

pub(crate) async fn list(
    State(state): Shared,
    Query(query): Query<Paging>,
) -> Result<Json<Page<Action>>, ApiError> {
    let (after, limit) = query.read()?;
    let rows = state.moderation.log(after.as_deref(), limit)?;
    let next = (rows.len() == limit).then(|| rows.last().map(|(key, _)| cursor_text(key))).flatten();
    let item = |(_, row): &(Vec<u8>, ActionRow)| Action {
        at: row.at.0,
        who: row.who.clone(),
        what: row.what.clone(),
    };
    Ok(Json(Page { items: rows.iter().map(item).collect(), next }))
}
