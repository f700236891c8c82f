//! Whether viewers see the videos of a private group.

use axum::{Json, extract::Path};
use horahora_web_services::{Service, error::ApiError, services::memberships::Memberships};

use crate::types::groups::{GroupViewers, NewGroupViewers};

pub(crate) async fn show(
    memberships: Service<Memberships>,
    Path(group): Path<String>,
) -> Result<Json<GroupViewers>, ApiError> {
    let view = memberships.group(&group)?;
    let choices = memberships.viewers(&view)?;
    Ok(Json(GroupViewers {
        allowed: view.group.public || choices.are_allowed(),
        everywhere: choices.group,
        here: choices.node,
    }))
}

pub(crate) async fn set(
    memberships: Service<Memberships>,
    Path(group): Path<String>,
    Json(new): Json<NewGroupViewers>,
) -> Result<Json<GroupViewers>, ApiError> {
    memberships.set_viewers(&group, new.everywhere, new.here).await?;
    show(memberships, Path(group)).await
}
