//! The user of an app, the rights that the user has there, and the items that the user may see.

use std::sync::Arc;

use axum::{
    extract::FromRequestParts,
    http::{HeaderMap, StatusCode, request::Parts},
};
use horahora_accounts::{Accounts, UserRow};
use horahora_protocol::{NodeId, VideoId};
use horahora_user_actions::services::visibility::Viewer;
use horahora_web_services::{
    Auth, Service,
    error::ApiError,
    state::{
        AppState,
        auth::Owner,
        passes::{Passes, Purpose},
        service::FromState as _,
    },
};
use serde_json::Value;

use crate::{login::SETTINGS, preferences::preferences, sessions::Sessions, types::UserData};

/// The user of an app.
#[derive(Debug, Clone)]
pub(crate) struct AppUser {
    pub(crate) viewer: Viewer,
    pub(crate) person: UserRow,
    /// The app's token, to which its passes belong.
    pub(crate) owner: Owner,
    /// Language of the subtitles that the user always wants to see. Empty for any. None if the user selects them for each video.
    pub(crate) subtitles: Option<String>,
    /// The apps in use. None for requests for file data.
    sessions: Option<Sessions>,
}

impl AppUser {
    /// The user whose token a request has.
    pub(super) fn of(auth: &Auth, accounts: &Accounts, parts: &Parts) -> Result<Self, ApiError> {
        let who = auth.who(&parts.headers);
        match who.owner().zip(who.person.clone()) {
            Some((owner, person)) => {
                let settings = preferences(accounts, &person.id, SETTINGS)?;
                let subtitles = settings.as_ref().and_then(wanted_subtitles);
                let sessions = parts.extensions.get().cloned();
                Ok(Self { viewer: who.viewer().in_app(), person, owner, subtitles, sessions })
            }
            None => {
                let message = "Apps for Jellyfin need an account. Log in with a name and a password.";
                Err(ApiError::new(StatusCode::UNAUTHORIZED, "login-needed", message))
            }
        }
    }

    pub(crate) fn me(&self) -> &NodeId {
        &self.person.id
    }

    /// A pass for the app, which sends it back with requests that have no token.
    pub(super) fn pass(&self, passes: &Passes, purpose: Purpose, video: &VideoId) -> String {
        passes.issue(self.owner, purpose, video).to_string()
    }

    /// Whether an app reports the same position of a video as in its last report.
    pub(crate) fn repeats(&self, headers: &HeaderMap, video: &VideoId, position_ms: u64) -> bool {
        self.sessions.as_ref().is_some_and(|sessions| sessions.repeats(headers, video, position_ms))
    }

    /// Tells all apps of the user about the new marks or position of an item, so that they show them at once.
    pub(crate) fn tell(&self, marks: &UserData) {
        if let Some(sessions) = &self.sessions {
            sessions.marks_changed(self.me(), marks);
        }
    }
}

impl FromRequestParts<Arc<AppState>> for AppUser {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self, ApiError> {
        Self::of(&Service::<Auth>::from_state(state), &Service::<Accounts>::from_state(state), parts)
    }
}

/// Reads the user's settings for subtitles. Their names are in lower case.
fn wanted_subtitles(settings: &Value) -> Option<String> {
    let language = settings["subtitlelanguagepreference"].as_str().unwrap_or_default();
    (settings["subtitlemode"] == "Always").then(|| language.to_owned())
}
