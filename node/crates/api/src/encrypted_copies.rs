//! Encrypted copies at friends and for friends.

use axum::{Extension, Json};
use horahora_web_services::{
    Service,
    auth::audit::ActionText,
    error::ApiError,
    services::encrypted_copies::{EncryptedChange, EncryptedCopies, EncryptedStatus},
};

use crate::body::Body;

pub(crate) async fn status(
    encrypted_copies: Service<EncryptedCopies>,
) -> Result<Json<EncryptedStatus>, ApiError> {
    Ok(Json(encrypted_copies.full_status().await?))
}

pub(crate) async fn change(
    encrypted_copies: Service<EncryptedCopies>,
    body: Body<EncryptedChange>,
) -> Result<(Extension<ActionText>, Json<EncryptedStatus>), ApiError> {
    let done = encrypted_copies.change(&body.read_strictly("bad-change")?).await?;
    Ok((Extension(done), status(encrypted_copies).await?))
}
