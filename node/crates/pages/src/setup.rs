//! The set-up form for a new node: account, audience and disk space. After an error the form is shown again with its input.
//! Steps that were already done can safely be repeated.

use std::collections::BTreeMap;

use axum::{
    Form,
    http::{HeaderMap, HeaderValue, header},
    response::{Html, IntoResponse, Redirect},
};
use horahora_accounts::SignUp;
use horahora_http::{
    auth::{
        audit::{ActionText, RestartAfterwards},
        sign_up::Credentials,
    },
    error::ApiError,
    services::budgets::parse_budget,
    state::{AppState, frame::page_frame},
};
use horahora_ledger::feeds::{MembershipError, membership};
use horahora_protocol::follow_link::FollowLink;
use horahora_system::{
    disk::size,
    settings::{Publish, written::gigabytes},
};
use horahora_web::{MessagePage, SetupForm, SetupPage, StateView, setup as view, tr};
use serde::Deserialize;

use crate::{
    PageResult, bad_input, extract::Visit, groups::extra_copies, join::preview, messages::restart_page,
    redirect, show, show_error,
};

const MB_OF_GB: f64 = 1_000.0;

/// `GET /setup`
pub(crate) async fn page(Visit { state, headers, .. }: Visit) -> PageResult {
    if !is_new(&state)? {
        return redirect("/settings");
    } // Choosing "Household" would take the videos away from the members of the node's own public group.
    let has_members = state.groups.get(&state.feeds.home()).is_some_and(|home| home.group.members.len() > 1);
    let is_decided = has_members || state.config.set.sets("publish");
    let form = SetupForm {
        total: state.config.space.limit().map_or_else(String::new, |limit| (limit as f64 / 1e9).to_string()),
        publish: is_decided && state.audience.publishes() != Publish::Nothing,
        open_network: state.config.settings.now().open_network,
        ..SetupForm::default()
    };
    show(view(&setup_page(&state, &headers, form)))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct SetupFields {
    person: String,
    password: String,
    publish: String,
    open_network: String,
    total: String,
    // The page lacks the other fields. Scripts that set up a node may send them.
    node: String,
    keep_free: String,
    sign_up: String,
    visitors: String,
    group: String,
    group_name: String,
    private: String,
    ticket: String,
    /// The budget for the group of the ticket.
    budget: String,
    total_copies: String,
    /// Not empty if the group of the ticket is shown before the node joins it.
    preview: String,
}

/// `POST /setup`
pub(crate) async fn begin(Visit { state, headers, .. }: Visit, Form(typed): Form<SetupFields>) -> PageResult {
    if !is_new(&state)? {
        return redirect("/settings");
    }
    match set_up(&state, &headers, &typed).await {
        Ok(response) => Ok((axum::Extension(ActionText::new(|| tr("did-setup"))), response).into_response()),
        Err(error) if error.status.is_client_error() => {
            let form = SetupForm {
                person: typed.person,
                total: typed.total,
                publish: typed.publish == "public-videos",
                open_network: !typed.open_network.is_empty() || state.config.given.open_network,
            };
            let wrong = wrong_field(error.code, &form).to_owned();
            let page = SetupPage { wrong, error: Some(error.said()), ..setup_page(&state, &headers, form) };
            show_error(error.status, view(&page))
        }
        Err(error) => Err(error),
    }
}

/// The form's field to which an error belongs. Empty if it belongs to none.
fn wrong_field(code: &str, form: &SetupForm) -> &'static str {
    match code {
        "bad-person-name" | "name-taken" => "person",
        "bad-password" => "password",
        "bad-setting" if !form.total.trim().is_empty() && gigabytes(&form.total).is_err() => "total",
        _ => "",
    }
}

/// Whether the node has no accounts yet.
pub(super) fn is_new(state: &AppState) -> Result<bool, ApiError> {
    Ok(state.accounts.all()?.is_empty())
}

fn setup_page(state: &AppState, headers: &HeaderMap, form: SetupForm) -> SetupPage {
    let disk_space = state.config.space.room().ok();
    SetupPage {
        frame: page_frame(state, headers),
        form,
        disk: disk_space.map_or_else(String::new, |disk_space| {
            tr("setup-room").with("total", size(disk_space.total)).with("free", size(disk_space.free)).into()
        }),
        publish_fixed: state.config.given.sets("publish"),
        open_network_fixed: state.config.given.sets("open_network"),
        groups: group_names(state).join(", "),
        may_restore: state.restore.is_allowed().unwrap_or_default(),
        total_fixed: state.config.given.sets("total_gb"),
        ..SetupPage::default()
    }
}

/// The groups that the node created or joined before the set-up.
fn group_names(state: &AppState) -> Vec<String> {
    let own = [state.feeds.home(), state.groups.local()];
    let joined = state.groups.joined().into_iter().filter_map(|group| state.groups.get(&group));
    let shared = joined.filter(|view| !own.contains(&view.id) || view.group.members.len() > 1);
    shared.map(|view| view.name.clone()).collect()
}

async fn set_up(state: &AppState, headers: &HeaderMap, typed: &SetupFields) -> PageResult {
    let choice = typed.group.as_str();
    // A mistyped ticket can be corrected in the form, but only before the account exists.
    let is_link = choice == "ticket" && FollowLink::find(&typed.ticket).is_some();
    if is_link {
        typed.ticket.parse::<FollowLink>()?;
    } else if choice == "ticket" {
        membership::read_ticket(&typed.ticket)?;
    }
    let budget = if choice == "ticket" && !is_link { parse_budget(&typed.budget)? } else { None };
    let copies = if choice == "new" { extra_copies(Some(&typed.total_copies))? } else { 0 };
    let settings = wanted(state, typed)?;
    let mut access_policy = state.accounts.access_policy()?;
    if !typed.sign_up.is_empty() || !typed.visitors.is_empty() {
        access_policy.sign_up = SignUp::of(&typed.sign_up).unwrap_or_default();
        access_policy.visitors = !typed.visitors.is_empty();
    }
    state.settings.set(&settings)?;
    state.file_audiences.default_to_household();
    let account = Credentials::of(&typed.person, &typed.password);
    let (_, cookie) = state.logins.create(&account, headers).await?;
    state.accounts.set_access_policy(access_policy).await?;
    // The answer also covers videos that were archived before the set-up.
    if settings.get("publish").is_some_and(|publish| publish == "nothing") {
        state.sharing.withdraw_all(false).await.map_err(MembershipError::from)?;
    }
    // Strangers may connect only after the withdrawal.
    if !state.config.given.sets("open_network") {
        let is_chosen = !typed.open_network.is_empty();
        state.settings.set(&BTreeMap::from([("open_network".to_owned(), is_chosen.to_string())]))?;
    }
    // The next page is for the new account, whose session begins with this response.
    let mut logged_in = headers.clone();
    let session = cookie.split(';').next().unwrap_or_default();
    logged_in.insert(header::COOKIE, HeaderValue::from_str(session).map_err(ApiError::ours)?);
    state.budgets.set_for_ticket(&typed.ticket, budget).await?;
    if is_link || (choice == "ticket" && !typed.preview.is_empty()) {
        let page = preview(state, &logged_in, &typed.ticket).await?;
        let restart = (!state.config.waiting()?.is_empty()).then_some(axum::Extension(RestartAfterwards));
        return Ok(([(header::SET_COOKIE, cookie)], restart, page).into_response());
    }
    let private = !typed.private.is_empty();
    let error = match choice {
        "new" => membership::create(&state.feeds, &typed.group_name, private, copies)
            .await
            .err()
            .map(ApiError::from),
        "ticket" => state.memberships.join(&typed.ticket).await.err(),
        _ => None,
    };
    let page = match error {
        // The account exists now, so the form cannot be used again. The group can be joined on the Friends page.
        Some(error) => {
            let mut message = tr("setup-trouble").with("why", error.said()).to_string();
            if !state.config.waiting()?.is_empty() {
                message = format!("{message} {}", tr("setup-restart"));
            }
            let page = MessagePage {
                frame: page_frame(state, &logged_in),
                title: tr("setup-made").into(),
                message,
                action: Some((tr("friends").into(), "/friends".to_owned())),
                state: StateView::of("needs-operator"),
                again: None,
            };
            Html(horahora_web::message(&page)).into_response()
        }
        None if !state.config.waiting()?.is_empty() => restart_page(state, headers, "/"),
        None => Redirect::to("/").into_response(),
    };
    Ok(([(header::SET_COOKIE, cookie)], page).into_response())
}

/// The settings that differ from the current ones.
fn wanted(state: &AppState, typed: &SetupFields) -> Result<BTreeMap<String, String>, ApiError> {
    let mut wanted = BTreeMap::new();
    let given = &state.config.given;
    let node = typed.node.trim();
    if !given.sets("name") && !node.is_empty() && node != state.name {
        wanted.insert("name".to_owned(), node.to_owned());
    }
    if !given.sets("total_gb") && !typed.total.trim().is_empty() {
        let gb = gigabytes(&typed.total).map_err(|_| bad_input("bad-setting", || tr("error-total")))?;
        wanted.insert("total_gb".to_owned(), gb.to_string());
    }
    let now = state.config.space.room().map_or(0.0, |disk_space| disk_space.keep_free as f64 / 1e6);
    if !given.sets("keep_free_mb") && !typed.keep_free.trim().is_empty() {
        let gb =
            gigabytes(&typed.keep_free).map_err(|_| bad_input("bad-setting", || tr("error-keep-free")))?;
        let mb = (gb * MB_OF_GB).round();
        if (mb - now).abs() >= 1.0 {
            wanted.insert("keep_free_mb".to_owned(), format!("{mb:.0}"));
        }
    }
    if !given.sets("publish") && !typed.publish.is_empty() {
        wanted.insert("publish".to_owned(), typed.publish.clone());
    }

    Ok(wanted)
}
