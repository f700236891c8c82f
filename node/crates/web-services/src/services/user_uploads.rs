//! Uploads as their senders and moderators see them.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use data_encoding::BASE64;
use horahora_accounts::Rank;
use horahora_archive::audience::{Audience, FileAudience};
use horahora_storage::tables::UploadMetadata;
use horahora_system::{boxed, read_text};
use horahora_user_actions::{
    services::names::UNNAMED,
    uploads::{Sender, Upload, UploadError, Uploads},
};
use horahora_web::{Text, tr};

use crate::{
    auth::audit::{ActionText, why},
    error::ApiError,
    services::file_audiences::FileAudiences,
    state::{NodeParts, auth::Caller},
};

/// Checks who may see an upload, and approves or refuses it.
#[derive(Debug, Clone)]
pub struct UserUploads {
    name: String,
    uploads: Uploads,
    audience: Audience,
    file_audiences: FileAudiences,
}

impl UserUploads {
    pub fn new(parts: &NodeParts, file_audiences: &FileAudiences) -> Self {
        Self {
            name: parts.name.clone(),
            uploads: parts.uploads.clone(),
            audience: parts.audience.clone(),
            file_audiences: file_audiences.clone(),
        }
    }

    /// The sender of this request, with the permissions for uploads.
    pub fn sender(&self, caller: &Caller) -> Result<Sender, ApiError> {
        let rank = caller
            .rank
            .ok_or_else(|| ApiError::new(StatusCode::UNAUTHORIZED, "login-needed", "Log in first."))?;
        // The admin may not have an account yet. The videos then belong to the node.
        let name = caller.person.as_ref().map_or_else(|| self.name.clone(), |user| user.name.clone());
        Ok(Sender { id: caller.person.as_ref().map(|user| user.id), name, rank })
    }

    pub fn own(&self, caller: &Caller) -> Result<Vec<Upload>, ApiError> {
        Ok(self.uploads.of(self.sender(caller)?.id.as_ref())?)
    }

    /// An upload that the sender may see: their own, or any for moderators. Others are reported as unknown.
    pub fn get(&self, caller: &Caller, id: &str) -> Result<Upload, ApiError> {
        let (upload, who) = (self.uploads.get(id)?, self.sender(caller)?);
        if upload.row.by == who.id || who.rank >= reviewer(&upload) {
            return Ok(upload);
        }
        Err(UploadError::Unknown.into())
    }

    /// Adds the audience that the field `group` names, or the default.
    #[boxed]
    pub async fn in_group(&self, metadata: UploadMetadata, group: &str) -> Result<UploadMetadata, ApiError> {
        let choice = self.file_audiences.choose(group).await?;
        Ok(UploadMetadata {
            group: self.audience.group_of(choice.audience),
            only_me: choice.audience == FileAudience::OnlyMe,
            has_default_audience: !choice.is_named,
            ..metadata
        })
    }

    /// The audience that an upload gets once it is archived. `None` while it has no details.
    pub fn planned_audience(&self, upload: &Upload) -> Option<Text> {
        let details = upload.row.words.as_ref()?;
        Some(self.file_audiences.label(match details.group {
            _ if details.only_me => FileAudience::OnlyMe,
            Some(group) => self.audience.of_group(group),
            None => FileAudience::Unchosen,
        }))
    }

    /// Sets the details of an upload. If its first ones name no audience, the one that was named at its start applies.
    #[boxed]
    pub async fn describe(
        &self,
        id: &str,
        metadata: UploadMetadata,
        group: &str,
    ) -> Result<Upload, ApiError> {
        let is_undecided = group.is_empty() && self.uploads.get(id)?.row.words.is_none();
        let header = self.uploads.metadata(id).await.filter(|_| is_undecided);
        let named = header.and_then(|header| parse_metadata(&header)?.remove("group"));
        let metadata = self.in_group(metadata, named.as_deref().unwrap_or(group)).await?;
        Ok(self.uploads.describe(id, metadata).await?)
    }

    /// The uploads that wait for a decision by the sender.
    pub fn waiting(&self, caller: &Caller) -> Result<Vec<Upload>, ApiError> {
        let (mut all, viewer) = (self.uploads.waiting()?, caller.viewer());
        all.retain(|upload| viewer.is(reviewer(upload)));
        Ok(all)
    }

    #[boxed]
    pub async fn judge(
        &self,
        caller: &Caller,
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
        self.get(caller, id)?;
        let upload = self.uploads.judge(id, (!approved).then_some(reason)).await?;
        let title = upload
            .row
            .words
            .as_ref()
            .map_or("", |metadata| if metadata.only_me { UNNAMED } else { metadata.title.as_str() });
        let key = if approved { "did-upload-take" } else { "did-upload-refuse" };
        let metadata = || tr(key).with("title", title).with("name", &upload.row.by_name);
        let done = ActionText::new(|| metadata().with("why", why(reason)));
        Ok((upload, done))
    }
}

/// Details from the text fields of a form. Tags are separated by commas.
pub fn metadata_from_form(title: &str, description: &str, tags: &str) -> UploadMetadata {
    let tags = tags.split([',', '、', '\n']).map(str::to_owned).collect();
    UploadMetadata {
        title: title.to_owned(),
        description: description.to_owned(),
        tags,
        ..UploadMetadata::default()
    }
}

/// The role that may see the upload of another user.
fn reviewer(upload: &Upload) -> Rank {
    if upload.row.candidate.is_some() || upload.row.words.as_ref().is_some_and(|details| details.only_me) {
        Rank::Admin
    } else {
        Rank::Moderator
    }
}

/// Reads the header `Upload-Metadata` of the tus protocol.
#[must_use]
pub fn parse_metadata(header: &str) -> Option<BTreeMap<String, String>> {
    let pair = |pair: &str| {
        let (key, value) = pair.trim().split_once(' ').unwrap_or((pair.trim(), ""));
        let value = BASE64.decode(value.trim().as_bytes()).ok()?;
        Some((key.to_owned(), read_text::utf8(&value)))
    };
    header.split(',').filter(|text| !text.trim().is_empty()).map(pair).collect()
}
