//! The user's check of a list for videos that are gone from their sites.

use axum::{
    Json,
    http::{HeaderMap, StatusCode},
};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        list_checks::{ListCheck, ListChecks, unknown_check},
        memberships::Memberships,
    },
    state::auth::{Auth, Caller},
};

use crate::types::lookup::{CheckRecovery, NewListCheck};

type Accepted = Result<(StatusCode, Json<ListCheck>), ApiError>;

pub(crate) async fn last(
    auth: Service<Auth>,
    list_checks: Service<ListChecks>,
    headers: HeaderMap,
) -> Result<Json<ListCheck>, ApiError> {
    report(&auth, &list_checks, &headers)
}

pub(crate) async fn start(
    auth: Service<Auth>,
    list_checks: Service<ListChecks>,
    headers: HeaderMap,
    caller: Caller,
    Json(body): Json<NewListCheck>,
) -> Accepted {
    list_checks.start(list_checks.owner(&caller), &body.source, &body.links)?;
    Ok((StatusCode::ACCEPTED, report(&auth, &list_checks, &headers)?))
}

pub(crate) async fn resume(
    auth: Service<Auth>,
    list_checks: Service<ListChecks>,
    headers: HeaderMap,
    caller: Caller,
) -> Accepted {
    list_checks.resume(list_checks.owner(&caller))?;
    Ok((StatusCode::ACCEPTED, report(&auth, &list_checks, &headers)?))
}

pub(crate) async fn cancel(
    auth: Service<Auth>,
    list_checks: Service<ListChecks>,
    headers: HeaderMap,
    caller: Caller,
) -> Accepted {
    list_checks.cancel(list_checks.owner(&caller));
    Ok((StatusCode::ACCEPTED, report(&auth, &list_checks, &headers)?))
}

pub(crate) async fn recover(
    auth: Service<Auth>,
    list_checks: Service<ListChecks>,
    memberships: Service<Memberships>,
    headers: HeaderMap,
    caller: Caller,
    Json(body): Json<CheckRecovery>,
) -> Accepted {
    let group = memberships.destination(&body.group)?;
    list_checks.recover(list_checks.owner(&caller), group)?;
    Ok((StatusCode::ACCEPTED, report(&auth, &list_checks, &headers)?))
}

pub(crate) async fn delete(list_checks: Service<ListChecks>, caller: Caller) -> Result<StatusCode, ApiError> {
    list_checks.delete(list_checks.owner(&caller))?;
    Ok(StatusCode::NO_CONTENT)
}

fn report(auth: &Auth, list_checks: &ListChecks, headers: &HeaderMap) -> Result<Json<ListCheck>, ApiError> {
    list_checks.report(list_checks.owner(&auth.who(headers)))?.map(Json).ok_or_else(unknown_check)
}
