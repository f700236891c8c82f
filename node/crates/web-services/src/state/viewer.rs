//! The viewer of a request and the video in its path, as arguments of handlers.

use std::sync::Arc;

use axum::{
    extract::{FromRequestParts, Path},
    http::request::Parts,
    response::{IntoResponse, Response},
};
use horahora_user_actions::services::visibility::{Viewer, VisibleVideo};

use crate::state::{AppState, auth::Caller};

/// Extracts the viewer from the session or token of a request.
#[derive(Debug)]
pub struct CurrentViewer(pub Viewer);

impl FromRequestParts<Arc<AppState>> for CurrentViewer {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self, Self::Rejection> {
        Ok(Self(state.auth.viewer(&parts.headers)))
    }
}

/// Extracts the video that the only parameter of the path names. One that the viewer may not see is reported as unknown.
#[derive(Debug)]
pub struct PathVideo(pub VisibleVideo);

impl FromRequestParts<Arc<AppState>> for PathVideo {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self, Response> {
        let Path(id) =
            Path::<String>::from_request_parts(parts, state).await.map_err(IntoResponse::into_response)?;
        state
            .videos
            .get(state.auth.viewer(&parts.headers), &id)
            .map(Self)
            .map_err(IntoResponse::into_response)
    }
}

impl FromRequestParts<Arc<AppState>> for Caller {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self, Self::Rejection> {
        Ok(state.auth.who(&parts.headers))
    }
}
