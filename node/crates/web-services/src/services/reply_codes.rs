//! Reply codes for pages and the API: waiting tickets, errors, and the texts of attempts.

use axum::http::StatusCode;
use horahora_ledger::feeds::{Feeds, membership};
use horahora_net::{
    FeedSync,
    rendezvous::{AttemptState, Obstacle, ReplyError},
};
use horahora_protocol::group::Ticket;
use horahora_web::{Text, tr};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::error::ApiError;

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct PendingJoin {
    pub name: String,
    pub reply_code: String,
}

/// The tickets with which this node is still trying to join.
pub fn pending_joins(feeds: &Feeds, sync: &FeedSync) -> Result<Vec<PendingJoin>, ApiError> {
    let rows = membership::joins(feeds)?.into_iter().filter(|(_, row)| !row.ended);
    let joins = rows.filter_map(|(_, row)| {
        let name = row.ticket.parse::<Ticket>().ok()?.name;
        Some(PendingJoin { name, reply_code: sync.rendezvous().code_for_ticket(&row.ticket)? })
    });
    Ok(joins.collect())
}

/// The progress or the result of an attempt, with the next step.
pub fn attempt_text(state: AttemptState) -> Text {
    match state {
        AttemptState::Connecting => tr("reply-code-connecting"),
        AttemptState::Connected => tr("reply-code-connected"),
        AttemptState::Failed(Obstacle::OwnAddressUnknown) => tr("reply-code-own-address"),
        AttemptState::Failed(Obstacle::OtherAddressUnknown) => tr("reply-code-other-address"),
        AttemptState::Failed(Obstacle::NoCommonIpVersion) => tr("reply-code-ip-version"),
        AttemptState::Failed(Obstacle::NoResponse) => tr("reply-code-no-response"),
    }
}

impl From<ReplyError> for ApiError {
    fn from(error: ReplyError) -> Self {
        let message = error.to_string();
        let (status, code, text) = match error {
            ReplyError::Damaged => (StatusCode::BAD_REQUEST, "bad-reply-code", tr("error-bad-reply-code")),
            ReplyError::Own => (StatusCode::CONFLICT, "own-reply-code", tr("error-own-reply-code")),
            ReplyError::Foreign => {
                (StatusCode::CONFLICT, "foreign-reply-code", tr("error-foreign-reply-code"))
            }
            ReplyError::Expired => {
                (StatusCode::CONFLICT, "reply-code-expired", tr("error-reply-code-expired"))
            }
            ReplyError::Store(error) => return error.into(),
        };
        Self::new(status, code, message).with_text(text)
    }
}
