//! The viewer of a request, as an argument of handlers.

use std::sync::Arc;

use axum::{extract::FromRequestParts, http::request::Parts};
use horahora_app::services::visibility::Viewer;

use crate::state::AppState;

/// Extracts the viewer from the session or token of a request.
#[derive(Debug)]
pub struct CurrentViewer(pub Viewer);

impl FromRequestParts<Arc<AppState>> for CurrentViewer {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self, Self::Rejection> {
        Ok(Self(state.auth.viewer(&parts.headers)))
    }
}
