//! The moderation log. This middleware logs every action of moderators and admins, so that no handler can forget it. Handlers
//! can provide the description.

use std::{collections::BTreeMap, sync::Arc};

use axum::{
    extract::{Request, State},
    http::Method,
    middleware::Next,
    response::Response,
};
use horahora_accounts::Rank;
use horahora_system::boxed;
use horahora_user_actions::services::visibility::Viewer;
use horahora_web::{Lang, Text, scope, tr};
use percent_encoding::percent_decode_str;

use crate::{auth::rights::Need, state::AppState};

/// Stored name of an admin without an account.
pub(crate) const OPERATOR: &str = "whoever runs the node";
/// Stored name of the clean-up rules.
pub const CLEANUP: &str = "the clean-up rules";

/// The name that pages show for a stored one.
pub fn actor(stored: &str) -> String {
    match stored {
        OPERATOR => tr("actor-operator").into(),
        CLEANUP => tr("cleanup-title").into(),
        name => name.to_owned(),
    }
}

/// Description of an action in all languages of the web interface. A handler attaches it to its answer. Without one, the log
/// uses [`default_text`].
#[derive(Debug, Clone)]
pub struct ActionText(pub BTreeMap<String, String>);

impl ActionText {
    pub fn new(action: impl Fn() -> Text) -> Self {
        Self(Lang::ALL.map(|lang| (lang.code().to_owned(), scope(lang, || action().to_string()))).into())
    }
}

/// The reason at the end of a description, if one was given.
pub fn why(reason: &str) -> String {
    if reason.is_empty() { String::new() } else { tr("did-why").with("reason", reason).to_string() }
}

/// Marks a response whose service writes the log entry, because the action may end after the request.
#[derive(Debug, Clone)]
pub struct LoggedByService;

/// Marks an answer after which the node restarts, once the log entry is saved.
#[derive(Debug, Clone)]
pub struct RestartAfterwards;

/// Logs successful changes that need at least the role `moderator`, and those that have a description.
#[boxed]
pub async fn record(State(state): State<Arc<AppState>>, request: Request, next: Next) -> Response {
    let (method, path) = (request.method().clone(), request.uri().path().to_owned());
    if method.is_safe() {
        return next.run(request).await;
    }
    let who = state.auth.who(request.headers()).name();
    let of_rank = request.extensions().get::<Need>() >= Some(&Need::Moderator);
    let response = next.run(request).await;
    let status = response.status();
    let action = response.extensions().get::<ActionText>().cloned();
    let is_logged = response.extensions().get::<LoggedByService>().is_some();
    if (status.is_success() || status.is_redirection()) && (of_rank || action.is_some()) && !is_logged {
        let ActionText(what) = action.unwrap_or_else(|| default_text(&state, &method, &path));
        if let Err(error) = state.moderation.note(&who, what) {
            tracing::error!("could not write the moderation log: {method} {path} by {who}: {error}");
        }
    }
    if response.extensions().get::<RestartAfterwards>().is_some() {
        if let Err(error) = state.store.durable().await {
            tracing::error!("could not save the database before the restart: {error}");
        }
        state.restart.cancel();
    }
    response
}

/// The default description of a request, based on its path.
fn default_text(state: &AppState, method: &Method, path: &str) -> ActionText {
    let path = path.strip_prefix("/api/v1").unwrap_or(path);
    let parts: Vec<_> =
        path.trim_matches('/').split('/').map(|part| percent_decode_str(part).decode_utf8_lossy()).collect();
    let parts: Vec<&str> = parts.iter().map(AsRef::as_ref).collect();
    let title = |id: &str| id.parse().map_or_else(|_| id.to_owned(), |id| state.names.video(&id));
    let request = |id: &str| {
        let moderator = Viewer::new(Some(Rank::Moderator), None);
        let known = id.parse().ok().and_then(|id| state.archiving.request(moderator, &id).ok());
        known.map_or_else(
            || id.to_owned(),
            |request| {
                request.name.unwrap_or_else(|| horahora_system::secrets::hide(&request.url).into_owned())
            },
        )
    };
    let (key, what) = match parts.as_slice() {
        ["archive" | "requests", id, ..] => ("did-request", request(id)),
        ["watch" | "videos", id, "look" | "redo" | "prepare"] => ("did-look", title(id)),
        ["watch" | "videos", id, "keep" | "let-go"] => ("did-keep", title(id)),
        ["watch" | "videos", id, "visibility"] => ("did-visibility", title(id)),
        ["sharing", ..] => ("did-sharing", String::new()),
        ["storage"] | ["settings", "storage"] => ("did-storage", String::new()),
        ["changed-videos"] => ("did-confirm-versions", String::new()),
        ["safety"] => ("did-safety", String::new()),
        ["sites", site, ..] => ("did-site", (*site).to_owned()),
        ["sites"] => ("did-sites", String::new()),
        ["groups", id, ..] if state.memberships.group(id).is_ok() => (
            "did-group",
            state.memberships.group(id).map_or_else(|_| String::new(), |view| view.name.clone()),
        ),
        ["groups", ..] => ("did-groups", String::new()),
        ["nodes", ..] => ("did-nodes", String::new()),
        ["imports"] => ("did-import", String::new()),
        ["login-links"] => ("did-login-link", String::new()),
        ["invitations", ..] => ("did-invitation", String::new()),
        ["people", ..] => ("did-people", String::new()),
        ["house"] => ("did-house", String::new()),
        _ => ("did-else", format!("{method} {path}")),
    };
    ActionText::new(|| tr(key).with("what", &what))
}
