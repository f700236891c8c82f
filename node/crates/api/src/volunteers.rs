//! The volunteers of a group, and the disk space that this node gives as one.

use axum::{Json, extract::Path};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        memberships::Memberships,
        volunteering::{NewOffer, OfferChange, Volunteers},
    },
};

pub(crate) async fn show(
    memberships: Service<Memberships>,
    Path(group): Path<String>,
) -> Result<Json<Volunteers>, ApiError> {
    Ok(Json(memberships.volunteering.of(&memberships.group(&group)?.id)?))
}

pub(crate) async fn keep(
    memberships: Service<Memberships>,
    Path(group): Path<String>,
    Json(new): Json<NewOffer>,
) -> Result<Json<OfferChange>, ApiError> {
    Ok(Json(memberships.volunteering.set(memberships.group(&group)?, new).await?))
}
