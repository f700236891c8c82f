//! Uploads as their senders and moderators see them.

use std::sync::Arc;

use axum::http::{HeaderMap, StatusCode};
use horahora_accounts::Rank;
use horahora_app::uploads::{Sender, Upload, UploadError, Uploads};
use horahora_storage::tables::UploadMetadata;
use horahora_web::tr;

use crate::{
    auth::audit::{ActionText, why},
    error::ApiError,
    services::memberships::Memberships,
    state::{NodeParts, auth::Auth},
};

/// Checks who may see an upload, and approves or refuses it.
#[derive(Debug, Clone)]
pub struct UserUploads {
    auth: Arc<Auth>,
    name: String,
    uploads: Uploads,
    memberships: Memberships,
}

impl UserUploads {
    pub fn new(parts: &NodeParts, memberships: &Memberships) -> Self {
        Self {
            auth: Arc::clone(&parts.auth),
            name: parts.name.clone(),
            uploads: parts.uploads.clone(),
            memberships: memberships.clone(),
        }
    }

    /// The sender of this request, with the permissions for uploads.
    pub fn sender(&self, headers: &HeaderMap) -> Result<Sender, ApiError> {
        let who = self.auth.who(headers);
        let rank = who
            .rank
            .ok_or_else(|| ApiError::new(StatusCode::UNAUTHORIZED, "login-needed", "Log in first."))?;
        // The admin may not have an account yet. The videos then belong to the node.
        let name = who.person.as_ref().map_or_else(|| self.name.clone(), |user| user.name.clone());
        Ok(Sender { id: who.person.map(|user| user.id), name, rank })
    }

    pub fn own(&self, headers: &HeaderMap) -> Result<Vec<Upload>, ApiError> {
        Ok(self.uploads.of(self.sender(headers)?.id.as_ref())?)
    }

    /// An upload that the sender may see: their own, or any for moderators. Others are reported as unknown.
    pub fn get(&self, headers: &HeaderMap, id: &str) -> Result<Upload, ApiError> {
        let (upload, who) = (self.uploads.get(id)?, self.sender(headers)?);
        if upload.row.by == who.id || who.rank >= Rank::Moderator {
            return Ok(upload);
        }
        Err(UploadError::Unknown.into())
    }

    pub fn in_group(&self, metadata: UploadMetadata, group: &str) -> Result<UploadMetadata, ApiError> {
        let group = self.memberships.destination(group)?;
        Ok(UploadMetadata { group, ..metadata })
    }

    pub async fn judge(
        &self,
        id: &str,
        approved: bool,
        reason: &str,
    ) -> Result<(Upload, ActionText), ApiError> {
        let reason = reason.trim();
        if !approved && reason.is_empty() {
            return Err(ApiError::bad(
                "reason-needed",
                "Enter a reason. The user who uploaded the file will see it.",
            ));
        }
        let upload = self.uploads.judge(id, (!approved).then_some(reason)).await?;
        let title = upload.row.words.as_ref().map_or("", |metadata| metadata.title.as_str());
        let key = if approved { "did-upload-take" } else { "did-upload-refuse" };
        let metadata = || tr(key).with("title", title).with("name", &upload.row.by_name);
        let done = ActionText::new(|| metadata().with("why", why(reason)));
        Ok((upload, done))
    }
}

/// Details from the text fields of a form. Tags are separated by commas.
pub fn metadata_from_form(title: &str, description: &str, tags: &str) -> UploadMetadata {
    let tags = tags.split([',', '、', '\n']).map(str::to_owned).collect();
    UploadMetadata { title: title.to_owned(), description: description.to_owned(), tags, group: None }
}
