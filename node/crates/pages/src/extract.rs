//! Arguments that the handlers of several pages share.

use std::{convert::Infallible, sync::Arc};

use axum::{
    extract::FromRequestParts,
    http::{HeaderMap, request::Parts},
};
use horahora_app::services::visibility::Viewer;
use horahora_http::state::AppState;

/// The node, and the headers and the viewer of a request.
pub(crate) struct Visit {
    pub(crate) state: Arc<AppState>,
    pub(crate) headers: HeaderMap,
    pub(crate) viewer: Viewer,
}

impl FromRequestParts<Arc<AppState>> for Visit {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self, Self::Rejection> {
        let viewer = state.auth.viewer(&parts.headers);
        Ok(Self { state: Arc::clone(state), headers: parts.headers.clone(), viewer })
    }
}
