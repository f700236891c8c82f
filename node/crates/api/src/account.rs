//! The user's own account: login, sessions, password, access tokens, export and deletion.

use std::net::SocketAddr;

use axum::{
    Json,
    extract::{ConnectInfo, Path},
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse, Response},
};
use horahora_accounts::{Accounts, SessionView, TokenRow, UserRow};
use horahora_web_services::{
    Service,
    auth::{session::session_cookie, sign_up},
    error::ApiError,
    services::{
        link_sharing::LinkSharing,
        link_suggestions::LinkSuggestions,
        logins::{Logins, NewToken},
    },
    state::auth::{Auth, Caller},
};

use crate::{
    library::shelves,
    lists::lists_of,
    types::{
        Items,
        bodies::{Credentials, NewPerson, Password, Passwords},
        people::{Account, Export, LoginLink, MadeToken, Person, Session, Token},
    },
};

pub(crate) async fn api_log_in(
    logins: Service<Logins>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    headers: HeaderMap,
    Json(typed): Json<Credentials>,
) -> Result<Response, ApiError> {
    let typed = sign_up::Credentials::of(&typed.name, &typed.password);
    let (person, cookie) = logins.log_in(&typed, from.ip(), &headers).await?;
    Ok(([(header::SET_COOKIE, cookie)], Json(Person::from(&person))).into_response())
}

pub(crate) async fn api_log_out(logins: Service<Logins>, headers: HeaderMap) -> Result<Response, ApiError> {
    let cookie = logins.end_session(&headers).await?;
    Ok(([(header::SET_COOKIE, cookie)], StatusCode::NO_CONTENT).into_response())
}

pub(crate) async fn api_sign_up(
    logins: Service<Logins>,
    headers: HeaderMap,
    Json(NewPerson { name, password, code, account }): Json<NewPerson>,
) -> Result<Response, ApiError> {
    let typed = sign_up::Credentials { name, password, code, account, next: String::new() };
    let (person, cookie) = logins.create(&typed, &headers).await?;
    Ok((StatusCode::CREATED, [(header::SET_COOKIE, cookie)], Json(Person::from(&person))).into_response())
}

pub(crate) async fn mine(accounts: Service<Accounts>, caller: Caller) -> Result<Json<Account>, ApiError> {
    let person = caller.account()?;
    let sessions = accounts.sessions.list(&person.id)?;
    let Person { id, name, rank, since, locked, .. } = Person::from(&person);
    let session = |view: SessionView| Session {
        id: view.id,
        agent: view.row.agent,
        since: view.row.made.0,
        seen: view.row.seen.0,
    };
    let sessions = sessions.into_iter().map(session).collect();
    Ok(Json(Account { id, name, rank, since, locked, sessions }))
}

pub(crate) async fn api_password(
    logins: Service<Logins>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    headers: HeaderMap,
    caller: Caller,
    Json(typed): Json<Passwords>,
) -> Result<Response, ApiError> {
    let person = caller.account()?;
    let cookie = logins.change_password(&person, &typed.old, &typed.new, from.ip(), &headers).await?;
    Ok(([(header::SET_COOKIE, cookie)], StatusCode::NO_CONTENT).into_response())
}

pub(crate) async fn end_session(
    accounts: Service<Accounts>,
    Path(session): Path<String>,
    caller: Caller,
) -> Result<StatusCode, ApiError> {
    accounts.sessions.end_by_id(&caller.account()?.id, &session).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn export(
    accounts: Service<Accounts>,
    auth: Service<Auth>,
    link_sharing: Service<LinkSharing>,
    link_suggestions: Service<LinkSuggestions>,
    headers: HeaderMap,
    caller: Caller,
) -> Result<Json<Export>, ApiError> {
    let person = caller.session_account()?;
    let secret_key =
        person.key().map(|key| key.secret().iter().map(|byte| format!("{byte:02x}")).collect::<String>());
    let (shelves, lists) = (shelves(&accounts, &person)?, lists_of(&accounts, &person)?);
    let app_settings = accounts.app_settings.all(&person.id)?;
    let requests = accounts.user_requests.requests(&person.id)?;
    let Person { id, name, rank, since, locked, .. } = Person::from(&person);
    Ok(Json(Export {
        id,
        name,
        rank,
        since,
        locked,
        secret_key,
        shelves,
        lists,
        app_settings,
        share_links: crate::share_links::exported(&auth, &link_sharing, &headers)?,
        suggested_links: crate::suggested_links::of_sender(&auth, &link_suggestions, &headers)?,
        requests,
    }))
}

pub(crate) async fn remove(
    logins: Service<Logins>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    headers: HeaderMap,
    caller: Caller,
    Json(typed): Json<Password>,
) -> Result<Response, ApiError> {
    let person = caller.account()?;
    logins.remove(&person, &typed.password, from.ip()).await?;
    Ok(([(header::SET_COOKIE, session_cookie("", &headers))], StatusCode::NO_CONTENT).into_response())
}

impl From<&UserRow> for Person {
    /// Converts an account to the form that its owner and admins see.
    fn from(row: &UserRow) -> Self {
        Self {
            videos: None,
            hide_adult: row.hides_adult,
            id: row.id.to_string(),
            name: row.name.clone(),
            rank: row.rank.into(),
            since: row.since.0,
            locked: row.banned.clone(),
        }
    }
}

pub(crate) async fn login_link(auth: Service<Auth>) -> Json<LoginLink> {
    Json(LoginLink { path: format!("/login?key={}", auth.login_key()) })
}

pub(crate) async fn tokens(
    accounts: Service<Accounts>,
    caller: Caller,
) -> Result<Json<Items<Token>>, ApiError> {
    let all = accounts.tokens.list(&caller.session_account()?.id)?;
    let item = |(id, row): (String, TokenRow)| Token {
        id,
        name: row.name,
        may: row.scope.into(),
        made: row.made.0,
        until: row.until.0,
        seen: row.seen.map(|seen| seen.0),
    };
    Ok(Json(Items { items: all.into_iter().map(item).collect() }))
}

/// A token cannot create more tokens.
pub(crate) async fn make_token(
    logins: Service<Logins>,
    caller: Caller,
    Json(wanted): Json<NewToken>,
) -> Result<(StatusCode, Json<MadeToken>), ApiError> {
    let token = logins.make_token(&caller, &wanted).await?;
    Ok((StatusCode::CREATED, Json(MadeToken { token })))
}

pub(crate) async fn revoke_token(
    accounts: Service<Accounts>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<StatusCode, ApiError> {
    accounts.tokens.revoke(&caller.session_account()?.id, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}
