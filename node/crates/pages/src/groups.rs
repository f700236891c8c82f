//! The forms that create, join and change groups.

use axum::{
    Form,
    extract::{self, Path},
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Redirect, Response},
};
use bytes::Bytes;
use horahora_accounts::Rank;
use horahora_http_server::https::Https;
use horahora_ledger::{
    events::{Event, Events},
    feeds::{DEFAULT_EXTRA_COPIES, Feeds, membership},
    groups::{Groups, Visibility},
};
use horahora_net::FeedSync;
use horahora_protocol::{Cid, approval::Rules, follow_link::FollowLink, group::Role, rendezvous::ReplyCode};
use horahora_search::Search;
use horahora_user_actions::services::visibility::VisibilityRules;
use horahora_web::{GroupForms, NewGroupPage, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        budgets::{Budgets, parse_budget},
        encrypted_copies::EncryptedCopies,
        memberships::{Admission, DepartureChoices, Memberships},
        settings::Settings,
    },
    state::{
        auth::Auth,
        frame::{Frames, page_frame},
    },
};
use serde::Deserialize;

use crate::{
    PageResult,
    add::{AddDialog, refuse},
    add_videos::{Replies, add_videos},
    bad_input,
    extract::{Fields, Visit},
    friends::group_page::{GroupDetails, show_forms},
    join::{JoinPreview, preview},
    redirect, show,
    tickets::{InviteForms, carried_ticket, show_invite},
};

/// `GET` of a form's address, which happens when someone reloads the response to a form.
pub(crate) async fn to_page() -> Redirect {
    Redirect::to("/friends")
}

#[derive(Debug, Deserialize)]
pub(crate) struct NewGroupForm {
    #[serde(default)]
    name: String,
    /// Only `no` creates a public group.
    private: Option<String>,
    total_copies: Option<String>,
    /// Whether to add the existing videos of this node.
    videos: Option<String>,
    /// Whether it becomes the default for links.
    links: Option<String>,
    /// Whether to open this node to visitors.
    visitors: Option<String>,
}

horahora_web_services::services! {
    /// Creates a group.
    pub(crate) struct GroupCreation {
        auth: Service<Auth>,
        events: Service<Events>,
        memberships: Service<Memberships>,
        search: Service<Search>,
        settings: Service<Settings>,
        visibility: Service<VisibilityRules>,
        frames: Frames,
        group_details: GroupDetails,
    }
}

/// `GET /groups`
pub(crate) async fn new_form(services: GroupCreation, Visit { headers, viewer, .. }: Visit) -> PageResult {
    if !viewer.is(Rank::Admin) {
        return redirect("/friends");
    }
    let has_videos = services.search.total(Visibility::Trusted)? > 0;
    let forms = GroupForms {
        make_videos: has_videos.then_some(false),
        takes_links: services.memberships.new_group_takes_links()?,
        ..GroupForms::default()
    };
    show(horahora_web::new_group(&NewGroupPage { frame: page_frame(&services.frames, &headers), forms }))
}

/// `POST /groups`
pub(crate) async fn create(
    services: GroupCreation,
    Visit { headers, .. }: Visit,

    Form(make): Form<NewGroupForm>,
) -> PageResult {
    let private = make.private.as_deref() != Some("no");
    let copies = extra_copies(make.total_copies.as_deref())?;
    let group = services.memberships.create(&make.name, private, copies, Some(make.links.is_some())).await?;
    let group = group.to_string();
    if !private && make.visitors.is_some() {
        services.settings.admit_visitors().await?;
    }
    if make.videos.is_some() {
        let forms = add_videos(
            &services.auth,
            &services.memberships,
            &services.visibility,
            &headers,
            &group,
            Replies::for_new_members(),
            GroupForms::default(),
        )
        .await?;
        if !forms.kept.is_empty() || forms.problem.is_some() {
            services.events.emit(Event::Nodes);
            return show_forms(&services.group_details, &headers, &group, StatusCode::OK, forms).await;
        }
    }
    Ok(changed(&services.events, &format!("/groups/{group}")))
}

#[derive(Debug, Deserialize)]
pub(crate) struct JoinForm {
    #[serde(default)]
    ticket: String,
    /// Whether to show the group instead of joining it.
    preview: Option<String>,
    #[serde(default)]
    budget: String,
    encrypted_copies: Option<String>,
    offers_encrypted_copies: Option<String>,
    /// Whether the group becomes the default for links.
    links: Option<String>,
}

horahora_web_services::services! {
    /// Joins a group with a ticket.
    pub(crate) struct Joining {
        budgets: Service<Budgets>,
        encrypted_copies: Service<EncryptedCopies>,
        events: Service<Events>,
        memberships: Service<Memberships>,
        sync: Service<FeedSync>,
        add_dialog: AddDialog,
        join_preview: JoinPreview,
    }
}

/// `POST /groups/join`
pub(crate) async fn join(
    services: Joining,
    Visit { headers, .. }: Visit,
    Form(form): Form<JoinForm>,
) -> PageResult {
    // The error of a mistyped budget belongs on the page with its field.
    parse_budget(&form.budget)?;
    if ReplyCode::is_meant(&form.ticket) {
        return crate::reply_codes::connect(&services.sync, &services.add_dialog, &headers, form.ticket)
            .await;
    }
    let error = match form.preview.is_some() || FollowLink::find(&form.ticket).is_some() {
        true => match preview(&services.join_preview, &headers, &form.ticket).await {
            Ok(page) => return Ok(page.into_response()),
            Err(error) => error,
        },
        false => match join_as_person(&services, &form).await {
            Ok(Admission::Joined(_)) => return Ok(changed(&services.events, "/friends")),
            Ok(Admission::Waiting(_)) => return Ok(changed(&services.events, "/friends#replies")),
            Err(error) => error,
        },
    };
    refuse(&services.add_dialog, &headers, form.ticket, error).await
}

async fn join_as_person(services: &Joining, form: &JoinForm) -> Result<Admission, ApiError> {
    let budget = parse_budget(&form.budget)?;
    let join = services.memberships.join(&form.ticket, form.links.is_some());
    let admission = services.budgets.join_with(&form.ticket, budget, join).await?;
    let named = box_answer(form.offers_encrypted_copies.as_deref(), form.encrypted_copies.as_deref());
    // A page without the box has not asked, such as that of a declined ticket which another member accepts.
    if named.is_some() {
        services.encrypted_copies.agree_by_joining(&form.ticket, named);
    }
    Ok(admission)
}

/// The answer in a box that a form may lack. Browsers send nothing for an empty box, so a hidden field marks its presence.
pub(crate) fn box_answer(marker: Option<&str>, tick: Option<&str>) -> Option<bool> {
    marker.or(tick).map(|_| tick.is_some())
}

#[derive(Debug, Deserialize)]
pub(crate) struct ForgetJoinForm {
    #[serde(default)]
    join: String,
}

/// `POST /groups/joins/forget`
pub(crate) async fn forget_join(
    events: Service<Events>,
    feeds: Service<Feeds>,
    Form(form): Form<ForgetJoinForm>,
) -> PageResult {
    let unknown = || ApiError::not_found("unknown-ticket", "This ticket is not in the list any more.");
    let id: Cid = form.join.parse().map_err(|_| unknown())?;
    membership::forget_join(&feeds, &id).await?;
    Ok(changed(&events, "/friends"))
}

#[derive(Debug, Deserialize)]
pub(crate) struct MemberForm {
    #[serde(default)]
    node: String,
    role: Option<Role>,
    force: Option<String>,
    anyway: Option<String>,
    keep_verdicts: Option<bool>,
}

/// `POST /groups/{group}/role`
pub(crate) async fn role(
    memberships: Service<Memberships>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,

    Form(form): Form<MemberForm>,
) -> PageResult {
    let choices = DepartureChoices {
        force: form.force.is_some(),
        anyway: form.anyway.is_some(),
        keep_verdicts: form.keep_verdicts,
    };
    let done = match form.role {
        Some(role) => memberships
            .set_role((&group, &form.node), role, choices, std::time::Duration::ZERO)
            .await
            .map(drop),
        None => Err(ApiError::bad("bad-role", "The role must be admin, member or follower.")),
    };
    respond(&group_response, &headers, &group, done).await
}

#[derive(Debug, Deserialize)]
pub(crate) struct CopiesForm {
    total_copies: String,
}

/// `POST /groups/{group}/copies`
pub(crate) async fn copies(
    feeds: Service<Feeds>,
    memberships: Service<Memberships>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,

    Form(form): Form<CopiesForm>,
) -> PageResult {
    let set = async {
        let (view, copies) = (memberships.group(&group)?, extra_copies(Some(&form.total_copies))?);
        Ok(membership::set_rules(&feeds, &view.id, Rules { copies, ..view.group.rules.clone() }).await?)
    };
    let done = set.await;
    respond(&group_response, &headers, &group, done).await
}

/// Converts the number of all copies, which pages show, to the number of extra ones. Without a number, returns the default.
pub(super) fn extra_copies(total: Option<&str>) -> Result<u32, ApiError> {
    let Some(total) = total.map(str::trim).filter(|total| !total.is_empty()) else {
        return Ok(DEFAULT_EXTRA_COPIES);
    };
    let wrong = || bad_input("bad-rules", || tr("error-rules-copies"));
    total.parse::<u32>().ok().and_then(|total| total.checked_sub(1)).ok_or_else(wrong)
}

horahora_web_services::services! {
    /// Adds this node's videos to a group.
    pub(crate) struct VideoAddition {
        auth: Service<Auth>,
        https: Service<Https>,
        memberships: Service<Memberships>,
        visibility: Service<VisibilityRules>,
        group_details: GroupDetails,
        invite_forms: InviteForms,
    }
}

/// `POST /groups/{group}/bring`: adds this node's own videos. The response shows their number.
pub(crate) async fn bring(
    services: VideoAddition,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
    extract::Query(mut replies): extract::Query<Replies>,
    body: Bytes,
) -> PageResult {
    let fields = Fields::parse(&body);
    replies.selected = (fields.first("do") == "selected").then(|| fields.all("video"));
    let ticket = carried_ticket(&services.https, &headers, &fields);
    replies.skips_personal = ticket.is_some();
    let forms = add_videos(
        &services.auth,
        &services.memberships,
        &services.visibility,
        &headers,
        &group,
        replies,
        GroupForms::default(),
    )
    .await?;
    if ticket.is_some() {
        return show_invite(&services.invite_forms, &headers, StatusCode::OK, GroupForms { ticket, ..forms })
            .await;
    }
    show_forms(&services.group_details, &headers, &group, StatusCode::OK, forms).await
}

/// `POST /groups/{group}/forget`
pub(crate) async fn forget_group(
    memberships: Service<Memberships>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
) -> PageResult {
    let done = memberships.forget_group(&group).await;
    respond(&group_response, &headers, &group, done).await
}

#[derive(Debug, Deserialize)]
pub(crate) struct PolicyForm {
    #[serde(default)]
    members_invite: String,
}

/// `POST /groups/{group}/policy`
pub(crate) async fn policy(
    memberships: Service<Memberships>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,

    Form(form): Form<PolicyForm>,
) -> PageResult {
    let done = memberships.set_policy(&group, form.members_invite == "yes").await;
    respond(&group_response, &headers, &group, done).await
}

#[derive(Debug, Deserialize)]
pub(crate) struct ViewersForm {
    everywhere: Option<bool>,
    here: Option<bool>,
}

/// `POST /groups/{group}/viewers`
pub(crate) async fn viewers(
    memberships: Service<Memberships>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
    Form(form): Form<ViewersForm>,
) -> PageResult {
    let done = memberships.set_viewers(&group, form.everywhere, form.here).await;
    respond(&group_response, &headers, &group, done).await
}

/// Updates open pages, and redirects the browser.
fn changed(events: &Events, to: &str) -> Response {
    events.emit(Event::Nodes);
    Redirect::to(to).into_response()
}

horahora_web_services::services! {
    /// Answers a form that changes a group.
    pub(crate) struct GroupResponse {
        events: Service<Events>,
        groups: Service<Groups>,
        group_details: GroupDetails,
    }
}

pub(super) async fn respond(
    services: &GroupResponse,
    headers: &HeaderMap,
    group: &str,
    done: Result<(), ApiError>,
) -> PageResult {
    // A forgotten group has no page, and neither has the household's.
    let id = group.parse::<Cid>().ok().filter(|id| *id != services.groups.local());
    let has_page = id.is_some_and(|id| services.groups.get(&id).is_some());
    match (done, has_page) {
        (Ok(()), true) => Ok(changed(&services.events, &format!("/groups/{group}"))),
        (Ok(()), false) => Ok(changed(&services.events, "/friends")),
        (Err(error), true) => {
            let forms = GroupForms { problem: Some(error.page_text()), ..GroupForms::default() };
            show_forms(&services.group_details, headers, group, error.status, forms).await
        }
        (Err(error), false) => Err(error),
    }
}
