//! The page of one group: its members, disk space, mirrors and rules.

use axum::{
    extract::{Path, Query},
    http::{HeaderMap, StatusCode},
};
use horahora_ledger::{feeds::MembershipError, groups::Groups};
use horahora_user_actions::services::visibility::VisibilityRules;
use horahora_web::{GroupForms, GroupPage};
use horahora_web_services::{
    Service,
    error::ApiError,
    state::{
        auth::Auth,
        frame::{Frames, page_frame},
    },
};

use crate::{
    PageOptions, PageResult,
    extract::Visit,
    group_views::{FollowedGroups, GroupViews, followed_row, one_group_view},
    show, show_error,
};

horahora_web_services::services! {
    /// Fills the page of a group.
    pub(crate) struct GroupDetails {
        auth: Service<Auth>,
        groups: Service<Groups>,
        visibility: Service<VisibilityRules>,
        followed_groups: FollowedGroups,
        frames: Frames,
        group_views: GroupViews,
    }
}

/// `GET /groups/{group}`
pub(crate) async fn page(
    services: GroupDetails,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
    Query(options): Query<PageOptions>,
) -> PageResult {
    let page = group_page(&services, &headers, &group).await?;
    let render = if options.fragment.is_some() { horahora_web::group_live } else { horahora_web::group };
    show(render(&page))
}

/// The response to a form: the page of the group with the form's result.
pub(crate) async fn show_forms(
    services: &GroupDetails,
    headers: &HeaderMap,
    group: &str,
    status: StatusCode,
    forms: GroupForms,
) -> PageResult {
    let page = group_page(services, headers, group).await?;
    show_error(status, horahora_web::group(&GroupPage { forms, ..page }))
}

pub(crate) async fn group_page(
    services: &GroupDetails,
    headers: &HeaderMap,
    group: &str,
) -> Result<GroupPage, ApiError> {
    let viewer = services.auth.viewer(headers);
    let found = services.visibility.groups_for(viewer).into_iter().find(|view| view.id.to_string() == group);
    let view = found.ok_or(MembershipError::UnknownGroup)?;
    let mut page = GroupPage {
        frame: page_frame(&services.frames, headers),
        id: view.id.to_string(),
        name: view.name.clone(),
        ..GroupPage::default()
    };
    if services.groups.role(&view.id).is_some() {
        page.joined = Some(one_group_view(&services.group_views, viewer, &view).await?);
    } else {
        page.followed = Some(followed_row(&services.followed_groups, viewer, &view)?);
    }
    Ok(page)
}
