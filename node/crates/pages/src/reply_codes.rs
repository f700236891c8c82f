//! Reply codes and the switch for the mainline DHT.

use std::collections::BTreeMap;

use axum::{
    Extension, Form,
    http::HeaderMap,
    response::{IntoResponse, Redirect},
};
use horahora_accounts::Rank;
use horahora_ledger::feeds::Feeds;
use horahora_net::{
    FeedSync,
    rendezvous::{Attempt, AttemptState},
};
use horahora_user_actions::{
    config::Config,
    services::{names::Names, visibility::Viewer},
};
use horahora_web::{AttemptView, RepliesView};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::ago,
    services::{
        reply_codes::{attempt_text, pending_joins},
        settings::Settings,
    },
};
use serde::Deserialize;

use crate::{
    PageResult,
    add::{AddDialog, refuse},
    extract::Visit,
    nodes::{ConnectionList, connections_page},
    redirect, show,
};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ReplyForm {
    reply_code: String,
}

/// `POST /groups/reply`
pub(crate) async fn accept(
    sync: Service<FeedSync>,
    add_dialog: AddDialog,
    Visit { headers, .. }: Visit,
    Form(form): Form<ReplyForm>,
) -> PageResult {
    connect(&sync, &add_dialog, &headers, form.reply_code).await
}

/// Starts to connect to the node of a code.
pub(super) async fn connect(
    sync: &FeedSync,
    add_dialog: &AddDialog,
    headers: &HeaderMap,
    code: String,
) -> PageResult {
    match sync.rendezvous().accept(&code).await {
        Ok(_) => redirect("/friends#replies"),
        Err(error) => refuse(add_dialog, headers, code, error.into()).await,
    }
}

/// `POST /groups/reply-code`: the response shows this node's code for other members.
pub(crate) async fn create(
    sync: Service<FeedSync>,
    connection_list: ConnectionList,
    Visit { headers, viewer, .. }: Visit,
) -> PageResult {
    let code = sync.rendezvous().code_for_members().await;
    let mut page = connections_page(&connection_list, &headers, viewer)?;
    if let Some(replies) = &mut page.replies {
        replies.own_code = Some(code);
    }
    show(horahora_web::connections(&page))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct SwitchForm {
    rendezvous: String,
}

/// `POST /groups/rendezvous`
pub(crate) async fn switch(settings: Service<Settings>, Form(form): Form<SwitchForm>) -> PageResult {
    let done = settings.set(&BTreeMap::from([("rendezvous".to_owned(), form.rendezvous)]))?;
    Ok((done.map(Extension), Redirect::to("/friends/connections#reply")).into_response())
}

horahora_web_services::services! {
    /// Describes the joins that wait for a reply code.
    pub(crate) struct ReplyCodes {
        config: Service<Config>,
        feeds: Service<Feeds>,
        names: Service<Names>,
        sync: Service<FeedSync>,
    }
}

/// Only admins get the view, because codes contain IP addresses.
pub(super) fn replies_view(services: &ReplyCodes, viewer: Viewer) -> Result<Option<RepliesView>, ApiError> {
    if !viewer.is(Rank::Admin) {
        return Ok(None);
    }
    let rendezvous = services.sync.rendezvous();
    let attempt_view = |attempt: &Attempt| {
        let (class, icon) = match attempt.state {
            AttemptState::Connecting => ("info", "clock"),
            AttemptState::Connected => ("ok", "okc"),
            AttemptState::Failed(_) => ("warn", "warn"),
        };
        let (name, since) = (services.names.node(&attempt.node), ago(attempt.since.0));
        AttemptView { name, since, class, icon, text: attempt_text(attempt.state).into() }
    };
    Ok(Some(RepliesView {
        joins: pending_joins(&services.feeds, &services.sync)?
            .into_iter()
            .map(|join| (join.name, join.reply_code))
            .collect(),
        attempts: rendezvous.attempts().iter().map(attempt_view).collect(),
        is_isolated: rendezvous.is_isolated(),
        uses_dht: services.config.settings.now().rendezvous,
        is_dht_fixed: services.config.given.sets("rendezvous"),
        is_dht_unreachable: rendezvous.is_dht_unreachable(),
        ..RepliesView::default()
    }))
}
