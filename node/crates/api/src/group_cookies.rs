//! Whether a group may use this node's cookies.

use axum::{Json, extract::Path};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        lending::{GroupCookies, Lending},
        memberships::Memberships,
    },
};

pub(crate) async fn show(
    lending: Service<Lending>,
    memberships: Service<Memberships>,
    Path(group): Path<String>,
) -> Result<Json<GroupCookies>, ApiError> {
    let view = memberships.group(&group)?;
    Ok(Json(lending.get(&view)?))
}

pub(crate) async fn set(
    lending: Service<Lending>,
    memberships: Service<Memberships>,
    Path(group): Path<String>,
    Json(choice): Json<GroupCookies>,
) -> Result<Json<GroupCookies>, ApiError> {
    let view = memberships.group(&group)?;
    lending.set(&view, choice).await?;
    Ok(Json(choice))
}
