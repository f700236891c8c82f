//! The page of users, with their roles, invitations and the sign-up settings.

use std::net::{IpAddr, Ipv4Addr};

use axum::{
    Form,
    http::HeaderMap,
    response::{Html, IntoResponse},
};
use horahora_accounts::{RegistrationPolicy, SignUp, Uploaders};
use horahora_http::{
    auth::{
        audit::{ActionText, why},
        client::base,
    },
    error::ApiError,
    format::{self, date},
    services::logins::{LOCK_REASON, bad_invitation, person_id, read_rank},
    state::{AppState, frame::page_frame},
};
use horahora_system::settings::written;
use horahora_web::{InvitationRow, Invited, PeoplePage, PersonRow as PersonView, tr, tr_find};
use serde::Deserialize;
use url::Url;

use crate::{PageResult, extract::Visit, redirect_audited, show, show_error};

/// `GET /people`
pub(crate) async fn page(Visit { state, headers, .. }: Visit) -> PageResult {
    show(horahora_web::people(&people_view(&state, &headers)?))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct PeopleForm {
    /// `rank`, `lock`, `let-in`, `password` or `remove` a person; `house`; `invite`.
    #[serde(rename = "do")]
    what: String,
    person: String,
    rank: String,
    reason: String,
    password: String,
    sign_up: String,
    visitors: String,
    uploads: String,
    uses: String,
    days: String,
}

/// `POST /people`
pub(crate) async fn change(
    Visit { state, headers, .. }: Visit,

    Form(change): Form<PeopleForm>,
) -> PageResult {
    let done = change_in_words(&state, &change);
    match change_people(&state, &headers, &change).await {
        Ok(None) => redirect_audited(done, "/people"),
        // No redirect here: an invitation code must not be part of an address.
        Ok(Some(code)) => {
            let invited = Some(invited(&state, code, &headers));
            let page = PeoplePage { invited, ..people_view(&state, &headers)? };
            Ok((axum::Extension(done), Html(horahora_web::people(&page))).into_response())
        }
        Err(error) if error.status.is_client_error() => {
            let page = PeoplePage { error: Some(error.said()), ..people_view(&state, &headers)? };
            show_error(error.status, horahora_web::people(&page))
        }
        Err(error) => Err(error),
    }
}

/// Text for the moderation log. It is written before the change, while the name of a deleted user is still known.
fn change_in_words(state: &AppState, change: &PeopleForm) -> ActionText {
    let user = person_id(&change.person).ok().and_then(|id| state.accounts.get(&id).ok().flatten());
    let name = user.map_or_else(|| change.person.clone(), |user| user.name);
    let key = match change.what.as_str() {
        "rank" => "did-rank",
        "lock" => "did-lock",
        "let-in" => "did-let-in",
        "password" => "did-password",
        "remove" => "did-remove",
        "invite" => "did-invite",
        _ => "did-house",
    };
    let rank = || tr_find(&format!("rank-name-{}", change.rank)).unwrap_or_default();
    ActionText::new(|| {
        tr(key).with("name", &name).with("rank", rank()).with("why", why(change.reason.trim()))
    })
}

async fn change_people(
    state: &AppState,
    headers: &HeaderMap,
    change: &PeopleForm,
) -> Result<Option<String>, ApiError> {
    let number = |text: &str| written::amount(text).map_err(|_| bad_invitation());
    match change.what.as_str() {
        "house" => {
            let sign_up = SignUp::of(&change.sign_up).unwrap_or_default();
            let uploads = Uploaders::of(&change.uploads).unwrap_or_default();
            let visitors = !change.visitors.is_empty();
            state.accounts.set_access_policy(RegistrationPolicy { sign_up, visitors, uploads }).await?;
        }
        "invite" => {
            let (uses, days) = (number(&change.uses)?, number(&change.days)?);
            return state.logins.invite(headers, &change.rank, uses, days.into()).await.map(Some);
        }
        what => {
            let id = person_id(&change.person)?;
            match what {
                "rank" => state.accounts.set_rank(&id, read_rank(&change.rank)?)?,
                "lock" => {
                    let reason = change.reason.trim();
                    let reason = if reason.is_empty() { LOCK_REASON } else { reason };
                    state.accounts.set_banned(&id, Some(reason.to_owned()))?;
                }
                "let-in" => state.accounts.set_banned(&id, None)?,
                "password" => state.accounts.set_password(&id, &change.password).await?,
                "remove" => state.accounts.remove(&id).await?,
                _ => {
                    return Err(ApiError::bad(
                        "bad-change",
                        "`do` must be rank, lock, let-in, password, remove, house or invite.",
                    ));
                }
            }
        }
    }
    state.store.durable().await?;
    Ok(None)
}

/// The link for a new user. An admin at the node's own computer uses an address that nobody else can
/// open. The link then has the address in the local network, if the web interface is open to it.
fn invited(state: &AppState, code: String, headers: &HeaderMap) -> Invited {
    let path = format!("/sign-up?code={code}");
    if let Some(url) = state.https.url() {
        return Invited { link: url + &path, code, closed: false };
    }
    let base = base(headers);
    let own = Url::parse(&base).ok().filter(|url| url.host_str().is_some_and(is_this_computer));
    let Some(mut url) = own else { return Invited { link: base + &path, code, closed: false } };
    let open = state.config.http.ip().is_unspecified();
    let addresses = state.net.addresses();
    let outside = addresses.iter().filter_map(|address| home_address(address));
    // A public address is usually the router's.
    let outside = outside.min_by_key(|ip| !ip.is_private()).filter(|_| open);
    let closed = outside.is_none_or(|ip| url.set_ip_host(ip.into()).is_err());
    Invited { link: format!("{}{path}", url.as_str().trim_end_matches('/')), code, closed }
}

fn people_view(state: &AppState, headers: &HeaderMap) -> Result<PeoplePage, ApiError> {
    let (access_policy, me) =
        (state.accounts.access_policy()?, state.auth.who(headers).person.map(|user| user.id));
    let people = state.accounts.all()?.into_iter().map(|user| PersonView {
        id: user.id.to_string(),
        rank: user.rank.name().to_owned(),
        since: date(user.since.0),
        me: Some(user.id) == me,
        name: user.name,
        banned: user.banned,
    });
    let invitations = state.accounts.invitations.valid()?.into_iter().map(|row| InvitationRow {
        rank: format::rank(row.rank.name()),
        uses: row.uses,
        until: date(row.until.0),
    });
    Ok(PeoplePage {
        frame: page_frame(state, headers),
        people: people.collect(),
        invitations: invitations.collect(),
        invited: None,
        sign_up: access_policy.sign_up.name().to_owned(),
        visitors: access_policy.visitors,
        uploads: access_policy.uploads.name().to_owned(),
        error: None,
    })
}

/// Whether a host name or IP address always means the computer that opens it.
fn is_this_computer(host: &str) -> bool {
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback())
}

/// The IPv4 address in an address of this node, such as `/ip4/192.168.1.5/tcp/4150/p2p/ID`, unless only this computer can use it.
fn home_address(address: &str) -> Option<Ipv4Addr> {
    let ip: Ipv4Addr = address.strip_prefix("/ip4/")?.split('/').next()?.parse().ok()?;
    (!ip.is_loopback() && !ip.is_unspecified()).then_some(ip)
}
