//! Information pages of the node: about, terms and privacy.

use axum::{
    Json,
    extract::{Path, State},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_accounts::HOUSE_PAGES;
use horahora_web::tr;
use serde::Deserialize;

use crate::{
    api::types::people::HousePage,
    auth::audit::ActionText,
    error::ApiError,
    state::{AppState, Shared},
};

/// Maximum size of a page in bytes.
const MOST: usize = 100_000;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Text {
    pub(crate) text: String,
}

/// `GET /api/v1/pages/{page}`
pub(crate) async fn one(State(state): Shared, Path(name): Path<String>) -> Result<Json<HousePage>, ApiError> {
    let (name, _) = known(&name)?;
    let own = state.people.page(name)?;
    Ok(Json(HousePage {
        page: name.to_owned(),
        usual: own.is_none(),
        text: own.unwrap_or_else(|| state.usual_words(name)),
    }))
}

/// `PUT /api/v1/pages/{page}` `{"text"}`
pub(crate) async fn set(
    State(state): Shared,
    Path(name): Path<String>,
    Json(text): Json<Text>,
) -> Result<Response, ApiError> {
    let done = state.set_page(known(&name)?.0, &text.text).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

pub(crate) fn known(name: &str) -> Result<(&'static str, &'static str), ApiError> {
    let found = HOUSE_PAGES.into_iter().find(|(known, _)| *known == name);
    found.ok_or_else(|| ApiError::not_found("unknown-path", "The pages are about, terms and privacy."))
}

impl AppState {
    pub(crate) async fn set_page(&self, name: &str, text: &str) -> Result<ActionText, ApiError> {
        if text.len() > MOST {
            return Err(ApiError::bad("bad-text", format!("A page can have at most {MOST} bytes.")));
        }
        self.people.set_page(name, text.trim()).await?;
        Ok(ActionText::new(|| tr("did-page").with("name", name)))
    }

    /// The default text of a page.
    pub(crate) fn usual_words(&self, name: &str) -> String {
        match name {
            "about" => format!("**{}** {}\n\n{}", self.name, tr("house-about"), tr("house-about-more")),
            "terms" => format!("{}\n\n{}", tr("house-terms"), tr("house-terms-more")),
            _ => format!(
                "{}\n\n- {}\n- {}\n- {}\n\n{}",
                tr("house-privacy"),
                tr("house-privacy-none"),
                tr("house-privacy-account"),
                tr("house-privacy-said"),
                tr("house-privacy-cookies"),
            ),
        }
    }
}
