//! The set-up form for a new node: account, audience, home network and disk space.
//! After an error the form is shown again with its input. Steps that were already done can safely be repeated.

use std::collections::BTreeMap;

use axum::{
    Form,
    extract::Query,
    http::{HeaderMap, HeaderValue, header},
    response::{Html, IntoResponse, Redirect},
};
use horahora_accounts::{Accounts, SignUp};
use horahora_archive::{audience::Audience, sharing::Sharing};
use horahora_http_server::https::Https;
use horahora_ledger::{
    feeds::{Feeds, MembershipError, membership},
    groups::Groups,
};
use horahora_net::Net;
use horahora_protocol::follow_link::FollowLink;
use horahora_system::{
    disk::size,
    settings::{Publish, written::gigabytes},
};
use horahora_user_actions::{config::Config, restore::Restore};
use horahora_web::{MessagePage, SetupForm, SetupPage, StateView, setup as view, tr};
use horahora_web_services::{
    Service,
    auth::{
        audit::{ActionText, RestartAfterwards},
        sign_up::Credentials,
    },
    error::ApiError,
    services::{
        budgets::{Budgets, parse_budget},
        file_audiences::FileAudiences,
        link_base::{AddressScope, link_base},
        logins::Logins,
        memberships::Memberships,
        settings::Settings,
    },
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;

use crate::{
    PageResult, bad_input,
    extract::Visit,
    groups::extra_copies,
    join::{JoinPreview, preview},
    messages::restart_page,
    redirect, show, show_error,
};

mod home_network;

const MB_OF_GB: f64 = 1_000.0;

horahora_web_services::services! {
    /// Proposes the first values of the set-up form.
    pub(crate) struct SetupStart {
        accounts: Service<Accounts>,
        audience: Service<Audience>,
        config: Service<Config>,
        feeds: Service<Feeds>,
        groups: Service<Groups>,
        https: Service<Https>,
        net: Service<Net>,
        frames: Frames,
        setup_questions: SetupQuestions,
    }
}

#[derive(Debug, Deserialize)]
pub(crate) struct SetupQuery {
    /// Set after a set-up that has opened the node to the home network.
    opened: Option<String>,
}

/// `GET /setup`
pub(crate) async fn page(
    services: SetupStart,
    Visit { headers, .. }: Visit,
    Query(query): Query<SetupQuery>,
) -> PageResult {
    if query.opened.is_some() && services.config.http.ip().is_unspecified() {
        return show(horahora_web::message(&address_page(&services, &headers)));
    }
    if !is_new(&services.accounts)? {
        return redirect("/settings");
    }
    // Choosing "Household" would take the videos away from the members of the node's own public group.
    let has_members =
        services.groups.get(&services.feeds.home()).is_some_and(|home| home.group.members.len() > 1);
    let is_decided = has_members || services.config.set.sets("publish");
    let form = SetupForm {
        total: services
            .config
            .space
            .limit()
            .map_or_else(String::new, |limit| (limit as f64 / 1e9).to_string()),
        publish: is_decided && services.audience.publishes() != Publish::Nothing,
        open_network: services.config.settings.now().open_network,
        ..SetupForm::default()
    };
    show(view(&setup_page(&services.setup_questions, &headers, form)))
}

/// The page with the address for other devices.
fn address_page(services: &SetupStart, headers: &HeaderMap) -> MessagePage {
    let address = link_base(&services.https, &services.config, &services.net, headers);
    let message = match AddressScope::of(&address) {
        AddressScope::Computer => tr("settings-state-network"),
        AddressScope::Network | AddressScope::Internet => tr("setup-home-address").with("address", address),
    };
    MessagePage {
        frame: page_frame(&services.frames, headers),
        title: tr("setup-home-opened").into(),
        message: message.into(),
        action: Some((tr("todo-add").into(), "/add".to_owned())),
        state: StateView::of("done"),
        again: None,
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct SetupFields {
    person: String,
    password: String,
    publish: String,
    open_network: String,
    home_network: String,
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
pub(crate) async fn begin(
    accounts: Service<Accounts>,
    config: Service<Config>,
    node_setup: NodeSetup,
    setup_questions: SetupQuestions,
    Visit { headers, .. }: Visit,
    Form(typed): Form<SetupFields>,
) -> PageResult {
    if !is_new(&accounts)? {
        return redirect("/settings");
    }
    match set_up(&node_setup, &headers, &typed).await {
        Ok(response) => Ok((axum::Extension(ActionText::new(|| tr("did-setup"))), response).into_response()),
        Err(error) if error.status.is_client_error() => {
            let form = SetupForm {
                person: typed.person,
                total: typed.total,
                publish: typed.publish == "public-videos",
                open_network: !typed.open_network.is_empty() || config.given.open_network,
                home_network: !typed.home_network.is_empty(),
            };
            let wrong = wrong_field(error.code, &form).to_owned();
            let page = SetupPage {
                wrong,
                error: Some(error.said()),
                ..setup_page(&setup_questions, &headers, form)
            };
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
pub(super) fn is_new(accounts: &Accounts) -> Result<bool, ApiError> {
    Ok(accounts.all()?.is_empty())
}

horahora_web_services::services! {
    /// Fills the set-up form.
    pub(crate) struct SetupQuestions {
        config: Service<Config>,
        feeds: Service<Feeds>,
        groups: Service<Groups>,
        net: Service<Net>,
        restore: Service<Restore>,
        frames: Frames,
    }
}

fn setup_page(services: &SetupQuestions, headers: &HeaderMap, form: SetupForm) -> SetupPage {
    let disk_space = services.config.space.room().ok();
    SetupPage {
        frame: page_frame(&services.frames, headers),
        form,
        disk: disk_space.map_or_else(String::new, |disk_space| {
            tr("setup-room").with("total", size(disk_space.total)).with("free", size(disk_space.free)).into()
        }),
        publish_fixed: services.config.given.sets("publish"),
        open_network_fixed: services.config.given.sets("open_network"),
        offers_home_network: home_network::offer(&services.config, &services.net).is_some(),
        groups: group_names(&services.feeds, &services.groups).join(", "),
        may_restore: services.restore.is_allowed().unwrap_or_default(),
        total_fixed: services.config.given.sets("total_gb"),
        ..SetupPage::default()
    }
}

/// The groups that the node created or joined before the set-up.
fn group_names(feeds: &Feeds, groups: &Groups) -> Vec<String> {
    let own = [feeds.home(), groups.local()];
    let joined = groups.joined().into_iter().filter_map(|group| groups.get(&group));
    let shared = joined.filter(|view| !own.contains(&view.id) || view.group.members.len() > 1);
    shared.map(|view| view.name.clone()).collect()
}

horahora_web_services::services! {
    /// Applies the set-up form.
    pub(crate) struct NodeSetup {
        accounts: Service<Accounts>,
        budgets: Service<Budgets>,
        config: Service<Config>,
        file_audiences: Service<FileAudiences>,
        logins: Service<Logins>,
        memberships: Service<Memberships>,
        net: Service<Net>,
        settings: Service<Settings>,
        sharing: Service<Sharing>,
        frames: Frames,
        join_preview: JoinPreview,
    }
}

async fn set_up(services: &NodeSetup, headers: &HeaderMap, typed: &SetupFields) -> PageResult {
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
    let settings = wanted(&services.config, typed)?;
    let mut access_policy = services.accounts.access_policy()?;
    if !typed.sign_up.is_empty() || !typed.visitors.is_empty() {
        access_policy.sign_up = SignUp::of(&typed.sign_up).unwrap_or_default();
        access_policy.visitors = !typed.visitors.is_empty();
    }
    services.settings.set(&settings)?;
    services.file_audiences.default_to_household();
    let account = Credentials::of(&typed.person, &typed.password);
    let (_, cookie) = services.logins.create(&account, headers).await?;
    services.accounts.set_access_policy(access_policy).await?;
    // The answer also covers videos that were archived before the set-up.
    if settings.get("publish").is_some_and(|publish| publish == "nothing") {
        services.sharing.withdraw_all(false).await.map_err(MembershipError::from)?;
    }
    // Strangers may connect only after the withdrawal.
    if !services.config.given.sets("open_network") {
        let is_chosen = !typed.open_network.is_empty();
        services.settings.set(&BTreeMap::from([("open_network".to_owned(), is_chosen.to_string())]))?;
    }
    // The node opens to other devices only once it has an account.
    let http =
        home_network::offer(&services.config, &services.net).filter(|_| !typed.home_network.is_empty());
    if let Some(http) = http {
        services.settings.set(&BTreeMap::from([("http".to_owned(), http.to_string())]))?;
    }
    // The next page is for the new account, whose session begins with this response.
    let mut logged_in = headers.clone();
    let session = cookie.split(';').next().unwrap_or_default();
    logged_in.insert(header::COOKIE, HeaderValue::from_str(session).map_err(ApiError::ours)?);
    services.budgets.set_for_ticket(&typed.ticket, budget).await?;
    if is_link || (choice == "ticket" && !typed.preview.is_empty()) {
        let page = preview(&services.join_preview, &logged_in, &typed.ticket).await?;
        let restart = (!services.config.waiting()?.is_empty()).then_some(axum::Extension(RestartAfterwards));
        return Ok(([(header::SET_COOKIE, cookie)], restart, page).into_response());
    }
    let private = !typed.private.is_empty();
    let error = match choice {
        "new" => services.memberships.create(&typed.group_name, private, copies, None).await.err(),
        "ticket" => services.memberships.join(&typed.ticket, None).await.err(),
        _ => None,
    };
    let page = match error {
        // The account exists now, so the form cannot be used again. The group can be joined on the Friends page.
        Some(error) => {
            let mut message = tr("setup-trouble").with("why", error.said()).to_string();
            if !services.config.waiting()?.is_empty() {
                message = format!("{message} {}", tr("setup-restart"));
            }
            let page = MessagePage {
                frame: page_frame(&services.frames, &logged_in),
                title: tr("setup-made").into(),
                message,
                action: Some((tr("friends").into(), "/friends".to_owned())),
                state: StateView::of("needs-operator"),
                again: None,
            };
            Html(horahora_web::message(&page)).into_response()
        }
        None if http.is_some() => restart_page(&services.frames, headers, "/setup?opened=yes"),
        None if !services.config.waiting()?.is_empty() => restart_page(&services.frames, headers, "/"),
        None => Redirect::to("/").into_response(),
    };
    Ok(([(header::SET_COOKIE, cookie)], page).into_response())
}

/// The settings that differ from the current ones.
fn wanted(config: &Config, typed: &SetupFields) -> Result<BTreeMap<String, String>, ApiError> {
    let mut wanted = BTreeMap::new();
    let given = &config.given;
    let node = typed.node.trim();
    if !given.sets("name") && !node.is_empty() && node != config.name {
        wanted.insert("name".to_owned(), node.to_owned());
    }
    if !given.sets("total_gb") && !typed.total.trim().is_empty() {
        let gb = gigabytes(&typed.total).map_err(|_| bad_input("bad-setting", || tr("error-total")))?;
        wanted.insert("total_gb".to_owned(), gb.to_string());
    }
    let now = config.space.room().map_or(0.0, |disk_space| disk_space.keep_free as f64 / 1e6);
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
