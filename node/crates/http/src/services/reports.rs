//! Reports of videos and comments to the moderators.

use std::sync::Arc;

use axum::http::HeaderMap;
use horahora_accounts::UserRow;
use horahora_app::{
    comments::Community,
    moderation::{About, Moderation},
};
use horahora_ledger::events::{Event, Events};
use horahora_protocol::Cid;
use horahora_storage::tables::ReportRow;
use horahora_web::tr;
use serde::Deserialize;

use utoipa::ToSchema;

use crate::{
    auth::audit::{ActionText, why},
    error::ApiError,
    schemas::Kind,
    services::videos::Videos,
    state::{NodeParts, auth::Auth},
};

#[derive(Debug, Default, Deserialize, ToSchema)]
#[schema(as = NewReport)]
pub struct Reported {
    #[serde(default)]
    #[schema(required = true, value_type = Kind)]
    kind: String,
    #[serde(default)]
    text: String,
    // Without a comment the report is about the video.
    comment: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct GivenAnswer {
    /// Id of the report, from a form.
    pub report: String,
    pub text: String,
}

/// Submits and answers reports.
#[derive(Debug, Clone)]
pub struct Reports {
    auth: Arc<Auth>,
    community: Community,
    events: Events,
    moderation: Moderation,
    videos: Videos,
}

impl Reports {
    pub fn new(parts: &NodeParts, videos: &Videos) -> Self {
        Self {
            auth: Arc::clone(&parts.auth),
            community: parts.community.clone(),
            events: parts.events.clone(),
            moderation: parts.moderation.clone(),
            videos: videos.clone(),
        }
    }

    pub async fn submit(
        &self,
        headers: &HeaderMap,
        id: &str,
        reported: &Reported,
    ) -> Result<String, ApiError> {
        let me = self.auth.me(headers)?;
        let video = self.videos.visible(headers, id)?.id;
        let unknown = || ApiError::not_found("unknown-act", "This comment does not exist.");
        let comment = reported.comment.as_deref().filter(|text| !text.is_empty());
        let comment = comment.map(str::parse::<Cid>).transpose().map_err(|_| unknown())?;
        if let Some(comment) = &comment
            && self.community.said(comment)?.is_none_or(|row| row.video != video)
        {
            return Err(unknown());
        }
        let about = About { video, comment };
        let id = self.moderation.report(&me, about, &reported.kind, &reported.text).await?;
        self.events.emit(Event::Report(id.to_owned()));
        Ok(id)
    }

    pub async fn answer(
        &self,
        headers: &HeaderMap,
        id: &str,
        text: &str,
    ) -> Result<(ReportRow, ActionText), ApiError> {
        let row = self.moderation.answer(id, &self.auth.sender_name(headers), text).await?;
        self.events.emit(Event::Report(id.to_owned()));
        let action = || tr("did-answer").with("name", &row.by_name).with("video", row.video.as_str());
        let done = ActionText::new(|| action().with("why", why(text.trim())));
        Ok((row, done))
    }

    pub fn of_user(&self, user: &UserRow) -> Result<Vec<(String, ReportRow)>, ApiError> {
        let mut all = self.moderation.reports()?;
        all.retain(|(_, row)| row.by == user.id);
        Ok(all)
    }
}
