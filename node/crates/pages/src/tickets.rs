//! The page that invites a friend. Without a group, it creates a private one.

use std::sync::Arc;

use axum::{
    Form,
    extract::Query,
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::Rank;
use horahora_http_server::https::Https;
use horahora_ledger::{
    feeds::DEFAULT_EXTRA_COPIES,
    groups::{View, Visibility},
};
use horahora_protocol::{
    NodeKey,
    group::{Role, Ticket},
    limits::NAME_BYTES,
};
use horahora_search::Search;
use horahora_user_actions::{config::Config, services::visibility::VisibilityRules};
use horahora_web::{GroupForms, InvitePage, TicketView, tr};
use horahora_web_services::{
    Service,
    auth::client::public_base,
    error::ApiError,
    format::{count, date},
    services::{
        encrypted_copies::EncryptedCopies,
        file_audiences::FileAudiences,
        memberships::{IssuedTicket, Memberships},
    },
    state::{
        auth::Auth,
        frame::{Frames, page_frame},
    },
};
use serde::Deserialize;

use crate::{
    PageOptions, PageResult,
    add_videos::{Replies, add_videos},
    extract::{Fields, Visit},
    group_views::{GroupViews, group_views},
    redirect, show_error,
};

#[derive(Debug, Deserialize)]
pub(crate) struct InviteForm {
    /// Empty for a new group.
    group: String,
    /// Name of the new group.
    #[serde(default)]
    name: String,
    role: Role,
    #[serde(default)]
    days: String,
    #[serde(default)]
    uses: String,
    /// Whether to add the existing videos of this node to the group first.
    videos: Option<String>,
    encrypted_copies: Option<String>,
    offers_encrypted_copies: Option<String>,
    /// Whether a new group becomes the default for links.
    links: Option<String>,
}

horahora_web_services::services! {
    /// Makes the ticket for a friend.
    pub(crate) struct Inviting {
        auth: Service<Auth>,
        encrypted_copies: Service<EncryptedCopies>,
        https: Service<Https>,
        memberships: Service<Memberships>,
        visibility: Service<VisibilityRules>,
        invite_forms: InviteForms,
        private_group: PrivateGroup,
    }
}

/// `POST /groups/invite`: the response shows the ticket. There is no redirect, because a ticket must not be part of a request's address.
pub(crate) async fn invite(
    services: Inviting,
    Visit { headers, .. }: Visit,
    Form(form): Form<InviteForm>,
) -> PageResult {
    let base = public_base(&services.https, &headers);
    let (view, ticket) = match issue(&services, &form, &base).await {
        Ok(issued) => issued,
        Err(error) => {
            let forms = GroupForms {
                invite_group: form.group,
                invite_error: Some(error.page_text()),
                make_name: form.name,
                make_videos: Some(form.videos.is_some()),
                invite_follower: form.role == Role::Follower,
                invite_days: form.days.parse().ok(),
                ..GroupForms::refused(&[
                    ("links", form.links.is_some()),
                    ("videos", form.videos.is_some()),
                    ("encrypted_copies", form.encrypted_copies.is_some()),
                ])
            };
            return show_invite(&services.invite_forms, &headers, error.status, forms).await;
        }
    };
    let mut forms = GroupForms::default();
    if form.videos.is_some() {
        forms = add_videos(
            &services.auth,
            &services.memberships,
            &services.visibility,
            &headers,
            &view.id.to_string(),
            Replies::for_new_members(),
            forms,
        )
        .await?;
    }
    show_invite(
        &services.invite_forms,
        &headers,
        StatusCode::OK,
        GroupForms { ticket: Some(ticket), ..forms },
    )
    .await
}

horahora_web_services::services! {
    /// Fills the page that invites a friend.
    pub(crate) struct InviteForms {
        auth: Service<Auth>,
        encrypted_copies: Service<EncryptedCopies>,
        file_audiences: Service<FileAudiences>,
        memberships: Service<Memberships>,
        search: Service<Search>,
        frames: Frames,
        group_views: GroupViews,
    }
}

/// `GET /groups/invite`
pub(crate) async fn page(
    services: InviteForms,
    Visit { headers, viewer, .. }: Visit,
    Query(options): Query<PageOptions>,
) -> PageResult {
    if !viewer.is(Rank::Admin) {
        return redirect("/friends");
    }
    let has_videos = services.search.total(Visibility::Trusted)? > 0;
    let forms = GroupForms {
        invite_group: options.group.unwrap_or_default(),
        make_videos: has_videos.then_some(false),
        ..GroupForms::default()
    };
    show_invite(&services, &headers, StatusCode::OK, forms).await
}

pub(crate) async fn show_invite(
    services: &InviteForms,
    headers: &HeaderMap,
    status: StatusCode,
    forms: GroupForms,
) -> PageResult {
    let page = InvitePage {
        groups: group_views(&services.group_views, services.auth.viewer(headers)).await?,
        frame: page_frame(&services.frames, headers),
        encrypted: crate::encrypted_copies::question(
            &services.encrypted_copies,
            &services.encrypted_copies.sizes(),
        ),
        links_audience: services.file_audiences.label(services.file_audiences.of_links()?).into(),
        forms: GroupForms { takes_links: services.memberships.new_group_takes_links()?, ..forms },
    };
    show_error(status, horahora_web::invite(&page))
}

/// The ticket that was open when the user sent a form below it.
pub(crate) fn carried_ticket(https: &Https, headers: &HeaderMap, fields: &Fields) -> Option<TicketView> {
    let ticket: Ticket = fields.first("ticket").parse().ok()?;
    Some(TicketView {
        text: ticket.to_string(),
        link: format!("{}/groups/ticket#{ticket}", public_base(https, headers)),
        group: ticket.name,
        what: fields.first("ticket_terms"),
        notes: fields.all("ticket_note"),
        warnings: fields.all("ticket_warning"),
    })
}

async fn issue(
    services: &Inviting,
    form: &InviteForm,
    base: &str,
) -> Result<(Arc<View>, TicketView), ApiError> {
    let days: u32 = form.days.parse().unwrap_or(0);
    let uses = form.uses.trim().parse().ok().filter(|uses: &u32| *uses > 0);
    let uses =
        uses.ok_or_else(|| ApiError::bad("bad-invitation", "A ticket must admit at least one node."))?;
    let view = if form.group.is_empty() {
        private_group(&services.private_group, form.name.trim(), form.links.is_some()).await?
    } else {
        services.memberships.group(&form.group)?
    };
    let IssuedTicket { text, link, expires, mut notes, warnings } =
        services.memberships.ticket(&view.id, form.role, u64::from(days) * 24 * 3600, uses, base).await?;
    let named =
        crate::groups::box_answer(form.offers_encrypted_copies.as_deref(), form.encrypted_copies.as_deref());
    notes.extend(services.encrypted_copies.agree_by_invitation(&view.id, form.role, named));
    let who = match form.role.name() {
        "admin" => tr("ticket-admins"),
        "follower" => tr("ticket-followers"),
        _ => tr("ticket-members"),
    };
    let what = tr("ticket-what").with("who", who.with("n", uses));
    let what = what.with("days", count(days as usize, "count-days")).with("date", date(expires.0));
    let group = view.name.clone();
    Ok((view, TicketView { text, link, group, what: what.into(), notes, warnings }))
}

horahora_web_services::services! {
    /// Finds or creates the private group for an invitation.
    struct PrivateGroup {
        config: Service<Config>,
        key: Service<NodeKey>,
        memberships: Service<Memberships>,
    }
}

/// Creates the group once, even if the user reloads the response.
async fn private_group(
    services: &PrivateGroup,
    name: &str,
    takes_links: bool,
) -> Result<Arc<View>, ApiError> {
    let name = if name.is_empty() { default_name(&services.config.name) } else { name.to_owned() };
    let is_same = |view: &Arc<View>| {
        view.name == name && !view.group.public && view.founder() == services.key.node_id()
    };
    if let Some(view) = services.memberships.joined_groups().await.into_iter().find(is_same) {
        return Ok(view);
    }
    let group = services.memberships.create(&name, true, DEFAULT_EXTRA_COPIES, Some(takes_links)).await?;
    services.memberships.group(&group.to_string())
}

/// The node's name tells the group apart from the friend's other groups.
fn default_name(node_name: &str) -> String {
    let name = tr("friends-group-name").with("name", node_name).to_string();
    if name.len() <= NAME_BYTES { name } else { tr("friends-group-short-name").into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_name_fits_the_limit() {
        assert_eq!(default_name("Attic"), "Attic and friends");
        assert_eq!(default_name(&"a".repeat(NAME_BYTES)), "Friends");
    }
}
