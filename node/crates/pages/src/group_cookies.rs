//! The form that lends this node's cookies to a group.

use axum::{Form, extract::Path};
use horahora_web_services::{
    Service,
    services::{
        lending::{GroupCookies, Lending},
        memberships::Memberships,
    },
};

use crate::{
    PageResult,
    extract::Visit,
    groups::{GroupResponse, respond},
};

/// `POST /groups/{group}/cookies`
pub(crate) async fn change(
    lending: Service<Lending>,
    memberships: Service<Memberships>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
    Form(choice): Form<GroupCookies>,
) -> PageResult {
    let view = memberships.group(&group)?;
    respond(&group_response, &headers, &group, lending.set(&view, choice).await).await
}
