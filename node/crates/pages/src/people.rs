//! The People page, and its forms for accounts, invitations and access.

use axum::{
    Form,
    extract::Query,
    http::HeaderMap,
    response::{Html, IntoResponse},
};
use horahora_accounts::{Accounts, Rank, RegistrationPolicy, SignUp, Uploaders};
use horahora_http_server::https::Https;
use horahora_net::Net;
use horahora_system::settings::written;
use horahora_user_actions::{comments::Community, config::Config, services::visibility::VisibilityRules};
use horahora_web::{AccountsView, InvitationRow, Invited, PeoplePage, PersonRow as PersonView, tr, tr_find};
use horahora_web_services::{
    Service,
    auth::audit::{ActionText, why},
    error::ApiError,
    format::{self, date},
    services::{
        link_base::{AddressScope, link_base},
        logins::{LOCK_REASON, Logins, bad_invitation, person_id, read_rank},
        reports::Reports,
        videos::Videos,
    },
    state::{
        auth::Auth,
        frame::{Frames, page_frame},
    },
};
use serde::Deserialize;

use crate::{
    PageResult,
    extract::Visit,
    library_share_links::{ShareLinkOffer, first_links},
    measures::{MeasureList, MeasuresQuery, measures},
    redirect_audited,
    reports::reports,
    sharing::{PublicSummary, public_videos},
    show, show_error,
};

/// `GET /people`
pub(crate) async fn page(
    people_overview: PeopleOverview,
    Visit { headers, .. }: Visit,
    Query(query): Query<MeasuresQuery>,
    Query(done): Query<Done>,
) -> PageResult {
    let mut page = people_page(&people_overview, &headers, &query).await?;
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
    search_engines: String,
    uploads: String,
    uses: String,
    days: String,
}

horahora_web_services::services! {
    /// Changes accounts, invitations and access.
    pub(crate) struct PeopleChange {
        accounts: Service<Accounts>,
        auth: Service<Auth>,
        config: Service<Config>,
        https: Service<Https>,
        logins: Service<Logins>,
        net: Service<Net>,
        people_overview: PeopleOverview,
    }
}

/// `POST /people`
pub(crate) async fn change(
    services: PeopleChange,
    Visit { headers, .. }: Visit,

    Form(change): Form<PeopleForm>,
) -> PageResult {
    let done = change_in_words(&services.accounts, &change);
    if change.what == "house" {
        return match change_access(&services, &change).await {
            Ok(()) => redirect_audited(done, "/people"),
            Err(error) => show_problem(&services.people_overview, &headers, error).await,
        };
    }
    let code = match change_people(&services, &headers, &change).await {
        Ok(None) if change.what == "password" => return redirect_audited(done, "/people?changed=password"),
        Ok(None) => return redirect_audited(done, "/people"),
        Ok(Some(code)) => Ok(code),
        Err(error) if change.what == "invite" && error.status.is_client_error() => Err(error),
        Err(error) => return show_problem(&services.people_overview, &headers, error).await,
    };
    let mut page = people_page(&services.people_overview, &headers, &MeasuresQuery::default()).await?;
    let accounts = page.accounts.get_or_insert_default();
    match code {
        // No redirect here: an invitation code must not be part of an address.
        Ok(code) => {
            accounts.invited = Some(invited(&services, code, &headers));
            Ok((axum::Extension(done), Html(horahora_web::people(&page))).into_response())
        }
        Err(error) => {
            accounts.invite_error = Some(error.page_text());
            show_error(error.status, horahora_web::people(&page))
        }
    }
}

/// The page with the reason for a rejected form at its top.
pub(super) async fn show_problem(
    people_overview: &PeopleOverview,
    headers: &HeaderMap,
    error: ApiError,
) -> PageResult {
    if !error.status.is_client_error() {
        return Err(error);
    }
    let page = people_page(people_overview, headers, &MeasuresQuery::default()).await?;
    show_error(error.status, horahora_web::people(&PeoplePage { error: Some(error.page_text()), ..page }))
}

horahora_web_services::services! {
    /// Fills the People page.
    pub(crate) struct PeopleOverview {
        accounts: Service<Accounts>,
        auth: Service<Auth>,
        community: Service<Community>,
        config: Service<Config>,
        reports: Service<Reports>,
        videos: Service<Videos>,
        visibility: Service<VisibilityRules>,
        frames: Frames,
        measure_list: MeasureList,
        public_summary: PublicSummary,
        share_link_offer: ShareLinkOffer,
    }
}

/// The page with the parts that the viewer may see.
pub(super) async fn people_page(
    services: &PeopleOverview,
    headers: &HeaderMap,
    query: &MeasuresQuery,
) -> Result<PeoplePage, ApiError> {
    let viewer = services.auth.viewer(headers);
    let mut page = PeoplePage {
        frame: page_frame(&services.frames, headers),
        reports: reports(&services.community, &services.reports, &services.visibility, viewer)?,
        measures: measures(&services.measure_list, viewer, query)?,
        ..PeoplePage::default()
    };
    if viewer.is(Rank::Admin) {
        page.accounts = Some(accounts(services, headers)?);
        page.share_links = Some(first_links(&services.share_link_offer, headers)?);
        page.public = Some(public_videos(&services.public_summary, headers).await?);
    }
    Ok(page)
}

/// Text for the moderation log. It is written before the change, while the name of a deleted user is still known.
fn change_in_words(accounts: &Accounts, change: &PeopleForm) -> ActionText {
    let user = person_id(&change.person).ok().and_then(|id| accounts.get(&id).ok().flatten());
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

async fn change_access(services: &PeopleChange, change: &PeopleForm) -> Result<(), ApiError> {
    let sign_up = SignUp::of(&change.sign_up).unwrap_or_default();
    let uploads = Uploaders::of(&change.uploads).unwrap_or_default();
    let visitors = !change.visitors.is_empty();
    let search_engines = !change.search_engines.is_empty();
    let policy = RegistrationPolicy { sign_up, visitors, uploads, search_engines };
    Ok(services.accounts.set_access_policy(policy).await?)
}

async fn change_people(
    services: &PeopleChange,
    headers: &HeaderMap,
    change: &PeopleForm,
) -> Result<Option<String>, ApiError> {
    let number = |text: &str| written::amount(text).map_err(|_| bad_invitation());
    match change.what.as_str() {
        "invite" => {
            let (uses, days) = (number(&change.uses)?, number(&change.days)?);
            return services
                .logins
                .invite(&services.auth.who(headers), &change.rank, uses, days.into())
                .await
                .map(Some);
        }
        "revoke" => services.logins.revoke_invitation(&change.invitation).await?,
        what => {
            let id = person_id(&change.person)?;
            match what {
                "rank" => services.accounts.set_rank(&id, read_rank(&change.rank)?)?,
                "lock" => {
                    let reason = change.reason.trim();
                    let reason = if reason.is_empty() { LOCK_REASON } else { reason };
                    services.accounts.set_banned(&id, Some(reason.to_owned()))?;
                }
                "hide-adult" | "show-adult" => services.logins.set_hides_adult(&id, what == "hide-adult")?,
                "let-in" => services.accounts.set_banned(&id, None)?,
                "password" => services.accounts.set_password(&id, &change.password).await?,
                "remove" => services.accounts.remove(&id).await?,
                _ => {
                    return Err(ApiError::bad(
                        "bad-change",
                        "`do` must be rank, lock, let-in, password, remove, house or invite.",
                    ));
                }
            }
        }
    }
    services.accounts.durable().await?;
    Ok(None)
}

/// The link for a new user.
fn invited(services: &PeopleChange, code: String, headers: &HeaderMap) -> Invited {
    let base = link_base(&services.https, &services.config, &services.net, headers);
    let closed = AddressScope::of(&base) == AddressScope::Computer;
    Invited { link: format!("{base}/sign-up?code={code}"), code, closed }
}

fn accounts(services: &PeopleOverview, headers: &HeaderMap) -> Result<AccountsView, ApiError> {
    let (access_policy, me) =
        (services.accounts.access_policy()?, services.auth.who(headers).person.map(|user| user.id));
    let people = services.accounts.all()?.into_iter().map(|user| {
        Ok(PersonView {
            videos: services.videos.count_for(&user)?,
            id: user.id.to_string(),
            rank: user.rank.name().to_owned(),
            since: date(user.since.0),
            me: Some(user.id) == me,
            is_uninvited: user.is_uninvited,
            hides_adult: (!services.config.settings.now().shows_adult && user.rank == Rank::Viewer)
                .then_some(user.hides_adult),
            name: user.name,
            banned: user.banned,
        })
    });
    let invitations = services.accounts.invitations.valid()?.into_iter().map(|(id, row)| InvitationRow {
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
        search_engines: access_policy.search_engines,
        uploads: access_policy.uploads.name().to_owned(),
        invite_error: None,
        has_new_password: false,
    })
}
