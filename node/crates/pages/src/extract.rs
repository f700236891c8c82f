//! Arguments that the handlers of several pages share.

use std::{convert::Infallible, sync::Arc};

use axum::{
    extract::FromRequestParts,
    http::{HeaderMap, request::Parts},
};
use horahora_user_actions::services::visibility::Viewer;
use horahora_web_services::state::{AppState, auth::Caller};

/// The headers and the viewer of a request.
#[derive(Clone)]
pub(crate) struct Visit {
    pub(crate) headers: HeaderMap,
    pub(crate) caller: Caller,
    pub(crate) viewer: Viewer,
}

impl FromRequestParts<Arc<AppState>> for Visit {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self, Self::Rejection> {
        let caller = state.auth.who(&parts.headers);
        Ok(Self { headers: parts.headers.clone(), viewer: caller.viewer(), caller })
    }
}

/// The fields of a form in which names can occur several times.
pub(crate) struct Fields(Vec<(String, String)>);

impl Fields {
    pub(crate) fn parse(body: &[u8]) -> Self {
        Self(url::form_urlencoded::parse(body).into_owned().collect())
    }

    pub(crate) fn all(&self, name: &str) -> Vec<String> {
        self.0.iter().filter(|(key, _)| key == name).map(|(_, value)| value.clone()).collect()
    }

    /// Empty if the field is missing.
    pub(crate) fn first(&self, name: &str) -> String {
        self.all(name).into_iter().next().unwrap_or_default()
    }
}
