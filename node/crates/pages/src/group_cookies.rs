//! The form that lends this node's cookies to a group.

use axum::{Form, extract::Path};
use horahora_http::services::lending::GroupCookies;

use crate::{PageResult, extract::Visit, groups::respond};

/// `POST /groups/{group}/cookies`
pub(crate) async fn change(
    Visit { state, headers, .. }: Visit,
    Path(group): Path<String>,
    Form(choice): Form<GroupCookies>,
) -> PageResult {
    let view = state.memberships.group(&group)?;
    respond(&state, &headers, &group, state.lending.set(&view, choice).await).await
}
