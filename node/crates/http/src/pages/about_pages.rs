//! The pages About, Terms and Privacy, which admins can edit.

use axum::{
    Form,
    extract::{Path, Query, State},
    http::{HeaderMap, StatusCode},
    response::{Html, IntoResponse, Redirect, Response},
};
use horahora_web::{HousePage, Text as PageText, house_page, tr};
use serde::Deserialize;

use crate::{
    api::about_pages::{Text, known},
    error::ApiError,
    state::Shared,
};

#[derive(Debug, Default, Deserialize)]
pub(crate) struct AboutQuery {
    edit: Option<String>,
}

fn title(name: &str) -> PageText {
    tr(match name {
        "about" => "frame-about-link",
        "terms" => "frame-terms",
        _ => "frame-privacy",
    })
}

/// `GET /pages/{page}?edit`
pub(crate) async fn page(
    State(state): Shared,
    Path(name): Path<String>,
    Query(view): Query<AboutQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let (name, _) = known(&name)?;
    let frame = state.frame(&headers);
    let page = HousePage {
        name: name.to_owned(),
        title: title(name).into(),
        text: state.people.page(name)?.unwrap_or_else(|| state.usual_words(name)),
        edits: view.edit.is_some() && frame.logged_in,
        error: None,
        frame,
    };
    Ok(Html(house_page(&page)).into_response())
}

/// `POST /pages/{page}`
pub(crate) async fn change(
    State(state): Shared,
    Path(name): Path<String>,
    headers: HeaderMap,
    Form(form): Form<Text>,
) -> Result<Response, ApiError> {
    let (name, _) = known(&name)?;
    match state.set_page(name, &form.text).await {
        Ok(done) => Ok((axum::Extension(done), Redirect::to(&format!("/pages/{name}"))).into_response()),
        // Show the text again, so that it is not lost.
        Err(error) if error.status == StatusCode::BAD_REQUEST => {
            let page = HousePage {
                frame: state.frame(&headers),
                name: name.to_owned(),
                title: title(name).into(),
                text: form.text,
                edits: true,
                error: Some(error.said()),
            };
            Ok((error.status, Html(house_page(&page))).into_response())
        }
        Err(error) => Err(error),
    }
}
