//! Reply codes and the switch for the mainline DHT on the Friends page.

use std::collections::BTreeMap;

use axum::{
    Extension, Form,
    extract::State,
    http::HeaderMap,
    response::{IntoResponse, Redirect},
};
use horahora_accounts::Rank;
use horahora_app::services::visibility::Viewer;
use horahora_http::{
    error::ApiError,
    format::ago,
    services::reply_codes::{attempt_text, pending_joins},
    state::{AppState, Shared},
};
use horahora_net::rendezvous::{Attempt, AttemptState};
use horahora_web::{AttemptView, GroupForms, RepliesView};
use serde::Deserialize;

use crate::{PageResult, add::refuse, extract::Visit, friends::friends_page, redirect, show};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ReplyForm {
    reply_code: String,
}

/// `POST /groups/reply`
pub(crate) async fn accept(Visit { state, headers, .. }: Visit, Form(form): Form<ReplyForm>) -> PageResult {
    connect(&state, &headers, form.reply_code).await
}

/// Starts to connect to the node of a code.
pub(super) async fn connect(state: &AppState, headers: &HeaderMap, code: String) -> PageResult {
    match state.sync.rendezvous().accept(&code).await {
        Ok(_) => redirect("/friends#replies"),
        Err(error) => refuse(state, headers, code, error.into()).await,
    }
}

/// `POST /groups/reply-code`: the response shows this node's code for other members.
pub(crate) async fn create(Visit { state, headers, .. }: Visit) -> PageResult {
    let code = state.sync.rendezvous().code_for_members().await;
    let mut page = friends_page(&state, &headers, GroupForms::default()).await?;
    if let Some(replies) = &mut page.replies {
        replies.own_code = Some(code);
    }
    show(horahora_web::friends(&page))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct SwitchForm {
    rendezvous: String,
}

/// `POST /groups/rendezvous`
pub(crate) async fn switch(State(state): Shared, Form(form): Form<SwitchForm>) -> PageResult {
    let done = state.settings.set(&BTreeMap::from([("rendezvous".to_owned(), form.rendezvous)]))?;
    Ok((done.map(Extension), Redirect::to("/friends#reply")).into_response())
}

/// Only admins get the view, because codes contain IP addresses.
pub(super) fn replies_view(state: &AppState, viewer: Viewer) -> Result<Option<RepliesView>, ApiError> {
    if !viewer.is(Rank::Admin) {
        return Ok(None);
    }
    let rendezvous = state.sync.rendezvous();
    let attempt_view = |attempt: &Attempt| {
        let (class, icon) = match attempt.state {
            AttemptState::Connecting => ("info", "clock"),
            AttemptState::Connected => ("ok", "okc"),
            AttemptState::Failed(_) => ("warn", "warn"),
        };
        let (name, since) = (state.names.node(&attempt.node), ago(attempt.since.0));
        AttemptView { name, since, class, icon, text: attempt_text(attempt.state).into() }
    };
    Ok(Some(RepliesView {
        joins: pending_joins(state)?.into_iter().map(|join| (join.name, join.reply_code)).collect(),
        attempts: rendezvous.attempts().iter().map(attempt_view).collect(),
        is_isolated: rendezvous.is_isolated(),
        uses_dht: state.config.settings.now().rendezvous,
        is_dht_fixed: state.config.given.sets("rendezvous"),
        is_dht_unreachable: rendezvous.is_dht_unreachable(),
        ..RepliesView::default()
    }))
}
