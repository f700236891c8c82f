//! Information pages of the node: about, terms and privacy.

use axum::{
    Json,
    extract::{Path, State},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_http::{
    error::ApiError,
    services::settings::{PageText, known_page},
    state::Shared,
};

use crate::types::people::HousePage;

pub(crate) async fn one(State(state): Shared, Path(name): Path<String>) -> Result<Json<HousePage>, ApiError> {
    let (name, _) = known_page(&name)?;
    let own = state.accounts.about_pages.get(name)?;
    Ok(Json(HousePage {
        page: name.to_owned(),
        usual: own.is_none(),
        text: own.unwrap_or_else(|| state.settings.default_page(name)),
    }))
}

pub(crate) async fn set(
    State(state): Shared,
    Path(name): Path<String>,
    Json(text): Json<PageText>,
) -> Result<Response, ApiError> {
    let done = state.settings.set_page(known_page(&name)?.0, &text.text).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}
