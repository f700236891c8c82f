//! The set-up form for a new node: account, audience, home network and disk space.
//! After an error the form is shown again with its input. Steps that were already done can safely be repeated.

use std::collections::BTreeMap;

use axum::{
    Form,
    extract::Query,
    http::{HeaderMap, header},
    response::{IntoResponse, Redirect},
};
use horahora_accounts::Accounts;
use horahora_archive::{audience::Audience, sharing::Sharing};
use horahora_http_server::https::Https;
use horahora_ledger::{
    feeds::{Feeds, MembershipError},
    groups::Groups,
};
use horahora_net::Net;
use horahora_system::{
    disk::size,
    settings::{Publish, written::gigabytes},
};
use horahora_user_actions::{config::Config, restore::Restore};
use horahora_web::{MessagePage, SetupForm, SetupPage, StateView, setup as view, tr};
use horahora_web_services::{
    Service,
    auth::{audit::ActionText, sign_up::Credentials},
    error::ApiError,
    services::{
        link_base::{AddressScope, link_base},
        logins::Logins,
        settings::Settings,
    },
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;

use crate::{PageResult, bad_input, extract::Visit, messages::restart_page, redirect, show, show_error};

mod home_network;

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
                error: Some(error.page_text()),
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
        config: Service<Config>,
        logins: Service<Logins>,
        net: Service<Net>,
        settings: Service<Settings>,
        sharing: Service<Sharing>,
        frames: Frames,
    }
}

async fn set_up(services: &NodeSetup, headers: &HeaderMap, typed: &SetupFields) -> PageResult {
    let settings = wanted(&services.config, typed)?;
    // A refused form changes nothing, and the account ends the set-up. So it is checked first and created last.
    horahora_accounts::check_credentials(&typed.person, &typed.password)?;
    services.settings.set(&settings)?;
    let account = Credentials::of(&typed.person, &typed.password);
    let (_, cookie) = services.logins.create(&account, headers).await?;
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
    let page = if http.is_some() {
        restart_page(&services.frames, headers, "/setup?opened=yes")
    } else if services.config.waiting()?.is_empty() {
        Redirect::to("/").into_response()
    } else {
        restart_page(&services.frames, headers, "/")
    };
    Ok(([(header::SET_COOKIE, cookie)], page).into_response())
}

/// The settings that differ from the current ones.
fn wanted(config: &Config, typed: &SetupFields) -> Result<BTreeMap<String, String>, ApiError> {
    let mut wanted = BTreeMap::new();
    let given = &config.given;
    if !given.sets("total_gb") {
        let gb = (!typed.total.trim().is_empty()).then(|| gigabytes(&typed.total)).transpose();
        let gb = gb.map_err(|_| bad_input("bad-setting", || tr("error-total")))?;
        wanted.insert("total_gb".to_owned(), gb.map(|gb| gb.to_string()).unwrap_or_default());
    }
    if !given.sets("publish") && !typed.publish.is_empty() {
        wanted.insert("publish".to_owned(), typed.publish.clone());
    }

    Ok(wanted)
}
