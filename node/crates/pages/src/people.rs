//! The People page, and its forms for accounts, invitations and access.

use axum::{
    Form,
    extract::Query,
    http::HeaderMap,
    response::{Html, IntoResponse},
};
use horahora_accounts::{Rank, RegistrationPolicy, SignUp, Uploaders};
use horahora_http::{
    auth::audit::{ActionText, why},
    error::ApiError,
    format::{
        date, {self},
    },
    services::{
        link_base::{AddressScope, link_base},
        logins::{LOCK_REASON, bad_invitation, person_id, read_rank},
    },
    state::{AppState, frame::page_frame},
};
use horahora_system::settings::written;
use horahora_web::{AccountsView, InvitationRow, Invited, PeoplePage, PersonRow as PersonView, tr, tr_find};
use serde::Deserialize;

use crate::{
    PageResult,
    extract::Visit,
    library_share_links::first_links,
    measures::{MeasuresQuery, measures},
    redirect_audited,
    reports::reports,
    sharing::public_videos,
    show, show_error,
};

/// `GET /people`
pub(crate) async fn page(
    Visit { state, headers, .. }: Visit,
    Query(query): Query<MeasuresQuery>,
    Query(done): Query<Done>,
) -> PageResult {
    let mut page = people_page(&state, &headers, &query).await?;
    if let Some(accounts) = &mut page.accounts {
        accounts.has_new_password = done.changed.as_deref() == Some("password");
    }
    show(horahora_web::people(&page))
}

/// The change that the page confirms.
#[derive(Debug, Deserialize)]
pub(crate) struct Done {
    changed: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct PeopleForm {
    /// `rank`, `lock`, `let-in`, `password`, `hide-adult`, `show-adult` or `remove` a person; `house`; `invite`; `revoke`.
    #[serde(rename = "do")]
    what: String,
    person: String,
    invitation: String,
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
    let code = match change_people(&state, &headers, &change).await {
        Ok(None) if change.what == "password" => return redirect_audited(done, "/people?changed=password"),
        Ok(None) => return redirect_audited(done, "/people"),
        Ok(Some(code)) => Ok(code),
        Err(error) if change.what == "invite" && error.status.is_client_error() => Err(error),
        Err(error) => return show_problem(&state, &headers, error).await,
    };
    let mut page = people_page(&state, &headers, &MeasuresQuery::default()).await?;
    let accounts = page.accounts.get_or_insert_default();
    match code {
        // No redirect here: an invitation code must not be part of an address.
        Ok(code) => {
            accounts.invited = Some(invited(&state, code, &headers));
            Ok((axum::Extension(done), Html(horahora_web::people(&page))).into_response())
        }
        Err(error) => {
            accounts.invite_error = Some(error.said());
            show_error(error.status, horahora_web::people(&page))
        }
    }
}

/// The page with the reason for a rejected form at its top.
pub(super) async fn show_problem(state: &AppState, headers: &HeaderMap, error: ApiError) -> PageResult {
    if !error.status.is_client_error() {
        return Err(error);
    }
    let page = people_page(state, headers, &MeasuresQuery::default()).await?;
    show_error(error.status, horahora_web::people(&PeoplePage { error: Some(error.said()), ..page }))
}

/// The page with the parts that the viewer may see.
pub(super) async fn people_page(
    state: &AppState,
    headers: &HeaderMap,
    query: &MeasuresQuery,
) -> Result<PeoplePage, ApiError> {
    let viewer = state.auth.viewer(headers);
    let mut page = PeoplePage {
        frame: page_frame(state, headers),
        reports: reports(state, viewer)?,
        measures: measures(state, viewer, query)?,
        ..PeoplePage::default()
    };
    if viewer.is(Rank::Admin) {
        page.accounts = Some(accounts(state, headers)?);
        page.share_links = Some(first_links(state, headers)?);
        page.public = Some(public_videos(state, headers).await?);
    }
    Ok(page)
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
        "revoke" => "did-invitation",
        "hide-adult" | "show-adult" => "did-people",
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
            return state
                .logins
                .invite(&state.auth.who(headers), &change.rank, uses, days.into())
                .await
                .map(Some);
        }
        "revoke" => state.logins.revoke_invitation(&change.invitation).await?,
        what => {
            let id = person_id(&change.person)?;
            match what {
                "rank" => state.accounts.set_rank(&id, read_rank(&change.rank)?)?,
                "lock" => {
                    let reason = change.reason.trim();
                    let reason = if reason.is_empty() { LOCK_REASON } else { reason };
                    state.accounts.set_banned(&id, Some(reason.to_owned()))?;
                }
                "hide-adult" | "show-adult" => state.logins.set_hides_adult(&id, what == "hide-adult")?,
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
    state.accounts.durable().await?;
    Ok(None)
}

/// The link for a new user.
fn invited(state: &AppState, code: String, headers: &HeaderMap) -> Invited {
    let base = link_base(state, headers);
    let closed = AddressScope::of(&base) == AddressScope::Computer;
    Invited { link: format!("{base}/sign-up?code={code}"), code, closed }
}

fn accounts(state: &AppState, headers: &HeaderMap) -> Result<AccountsView, ApiError> {
    let (access_policy, me) =
        (state.accounts.access_policy()?, state.auth.who(headers).person.map(|user| user.id));
    let people = state.accounts.all()?.into_iter().map(|user| {
        Ok(PersonView {
            videos: state.videos.count_for(&user)?,
            id: user.id.to_string(),
            rank: user.rank.name().to_owned(),
            since: date(user.since.0),
            me: Some(user.id) == me,
            hides_adult: (state.config.hide_adult && user.rank == Rank::Viewer).then_some(user.hides_adult),
            name: user.name,
            banned: user.banned,
        })
    });
    let invitations = state.accounts.invitations.valid()?.into_iter().map(|(id, row)| InvitationRow {
        id,
        rank: format::rank(row.rank.name()),
        uses: row.uses,
        until: date(row.until.0),
    });
    Ok(AccountsView {
        people: people.collect::<Result<_, ApiError>>()?,
        invitations: invitations.collect(),
        invited: None,
        sign_up: access_policy.sign_up.name().to_owned(),
        visitors: access_policy.visitors,
        uploads: access_policy.uploads.name().to_owned(),
        invite_error: None,
        has_new_password: false,
    })
}
