//! Reply codes, and the attempts to connect that they start.

use axum::{Json, http::StatusCode};
use horahora_ledger::feeds::Feeds;
use horahora_net::{
    FeedSync,
    rendezvous::{Attempt, AttemptState, Obstacle},
};
use horahora_user_actions::config::Config;
use horahora_web_services::{
    Service,
    error::ApiError,
    services::reply_codes::{PendingJoin, attempt_text, pending_joins},
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::body::Body;

#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct ReplyCode {
    pub reply_code: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ConnectionAttempt {
    pub node_id: String,
    pub since: u64,
    pub state: String,
    pub obstacle: Option<String>,
    pub message: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ReplyStatus {
    pub rendezvous: String,
    pub isolated: bool,
    pub joins: Vec<PendingJoin>,
    pub attempts: Vec<ConnectionAttempt>,
}

pub(crate) async fn status(
    config: Service<Config>,
    feeds: Service<Feeds>,
    sync: Service<FeedSync>,
) -> Result<Json<ReplyStatus>, ApiError> {
    let rendezvous = sync.rendezvous();
    let dht = match (config.settings.now().rendezvous, rendezvous.is_dht_unreachable()) {
        (false, _) => "off",
        (true, false) => "on",
        (true, true) => "unreachable",
    };
    Ok(Json(ReplyStatus {
        rendezvous: dht.to_owned(),
        isolated: rendezvous.is_isolated(),
        joins: pending_joins(&feeds, &sync)?,
        attempts: rendezvous.attempts().iter().map(connection_attempt).collect(),
    }))
}

pub(crate) async fn accept(
    sync: Service<FeedSync>,
    body: Body<ReplyCode>,
) -> Result<(StatusCode, Json<ConnectionAttempt>), ApiError> {
    let code = body.read("bad-reply-code")?.reply_code;
    let attempt = sync.rendezvous().accept(&code).await?;
    Ok((StatusCode::ACCEPTED, Json(connection_attempt(&attempt))))
}

pub(crate) async fn create(sync: Service<FeedSync>) -> Json<ReplyCode> {
    Json(ReplyCode { reply_code: sync.rendezvous().code_for_members().await })
}

fn connection_attempt(attempt: &Attempt) -> ConnectionAttempt {
    let (state, obstacle) = match attempt.state {
        AttemptState::Connecting => ("connecting", None),
        AttemptState::Connected => ("connected", None),
        AttemptState::Failed(Obstacle::OwnAddressUnknown) => ("failed", Some("own-address-unknown")),
        AttemptState::Failed(Obstacle::OtherAddressUnknown) => ("failed", Some("other-address-unknown")),
        AttemptState::Failed(Obstacle::NoCommonIpVersion) => ("failed", Some("no-common-ip-version")),
        AttemptState::Failed(Obstacle::NoResponse) => ("failed", Some("no-response")),
    };
    ConnectionAttempt {
        node_id: attempt.node.to_string(),
        since: attempt.since.0,
        state: state.to_owned(),
        obstacle: obstacle.map(str::to_owned),
        message: attempt_text(attempt.state).into(),
    }
}
