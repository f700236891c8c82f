//! The button that follows a creator or a search, and its form.

use axum::{Form, http::HeaderMap};
use horahora_accounts::{Accounts, Rank};
use horahora_archive::{
    audience::Audience,
    requests::{RequestView, SourceChecks},
};
use horahora_ledger::apply::requests::options_of;
use horahora_protocol::VideoId;
use horahora_system::clock;
use horahora_user_actions::services::visibility::VisibleVideo;
use horahora_web::{ArchiveNew, Follow, ShortagePage, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::{ago, reason_text, size, until},
    queries::search::SearchQuery,
    services::{
        creators::{Creators, UploadEstimate},
        file_audiences::FileAudiences,
        following::{Following, Source},
        space_check::SpaceCheck,
        subscriptions::{Subscriber, Subscription, Subscriptions},
        videos::Videos,
    },
    state::{
        auth::Auth,
        frame::{Frames, page_frame},
    },
};
use serde::Deserialize;

use crate::{PageResult, creators, extract::Visit, redirect, show, watch_path};

/// If a check has not begun after this time, other jobs of this node delay it.
const BUSY_MS: u64 = 3 * 60_000;
/// Number of users to name who can archive new uploads.
const NAMED: usize = 5;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct FollowingForm {
    /// `follow` or `unfollow`.
    #[serde(rename = "do")]
    what: String,
    search: String,
    /// The page with the form: `search`, `creator`, `watch/` and the ID of a video, or empty for the subscriptions.
    at: String,
    /// `new` to also start or stop archiving the new uploads of the creator.
    archive: String,
    /// `1` to also archive the existing ones.
    existing: String,
    /// Whether the user has confirmed existing videos that do not fit.
    confirmed: bool,
}

horahora_web_services::services! {
    /// Follows a creator or a search, or stops that.
    pub(crate) struct FollowChange {
        following: Service<Following>,
        space_check: Service<SpaceCheck>,
        subscriptions: Service<Subscriptions>,
        videos: Service<Videos>,
        frames: Frames,
    }
}

/// `POST /following`
pub(crate) async fn change(
    services: FollowChange,
    Visit { caller, headers, .. }: Visit,
    Form(change): Form<FollowingForm>,
) -> PageResult {
    let follows = match change.what.as_str() {
        "follow" => true,
        "unfollow" => false,
        _ => return Err(ApiError::bad("bad-change", "`do` must be follow or unfollow.")),
    };
    let query = SearchQuery::read(Some(&change.search))?.whole();
    let subscriber = services.following.subscriber(&caller);
    let existing = !change.existing.is_empty();
    let video = change.at.strip_prefix("watch/").and_then(|id| id.parse::<VideoId>().ok());
    let video = video.and_then(|id| services.videos.get(caller.viewer(), id.as_str()).ok());
    let to = match (change.at.as_str(), query.creator(), &video) {
        (_, _, Some(video)) => watch_path(video),
        ("creator", Some((site, id)), _) => creators::path(site, id),
        ("search", ..) => query.href(),
        _ => "/subscriptions".to_owned(),
    };
    if existing || !change.archive.is_empty() {
        let Some((site, id)) = query.creator() else {
            return Err(ApiError::bad("bad-search", "Only new uploads of a creator can be archived."));
        };
        let subscription = services.subscriptions.of_creator(subscriber, site, id)?;
        if follows {
            if existing
                && !change.confirmed
                && subscriber.viewer.is(Rank::Trusted)
                && let Some(Source { link, group, .. }) =
                    services.following.source_of(subscriber, &subscription, video.as_deref())?
                && let Some(shortage) = services.space_check.of_links(&[link], 0, group).await
            {
                let FollowingForm { what, search, at, existing, .. } = change;
                return show(horahora_web::shortage(&ShortagePage {
                    frame: page_frame(&services.frames, &headers),
                    shortage: shortage.text(),
                    action: "/following".to_owned(),
                    fields: vec![("do", what), ("search", search), ("at", at), ("existing", existing)],
                    back: to,
                }));
            }
            services.following.archive(subscriber, (&subscription, video.as_deref()), existing).await?;
            // The request lists the creator even for an admin without an account, or a user with too many followed searches.
            match services.following.set_followed(&caller, &change.search, true) {
                Err(error) if !["account-needed", "shelf-full"].contains(&error.code) => return Err(error),
                _ => {}
            }
        } else {
            services.following.unfollow(subscriber, &subscription).await?;
        }
    } else {
        services.following.set_followed(&caller, &change.search, follows)?;
    }
    redirect(&to)
}

horahora_web_services::services! {
    /// Makes the button that follows a creator or a search.
    pub(crate) struct FollowButtons {
        accounts: Service<Accounts>,
        audience: Service<Audience>,
        auth: Service<Auth>,
        creators: Service<Creators>,
        file_audiences: Service<FileAudiences>,
        following: Service<Following>,
        subscriptions: Service<Subscriptions>,
    }
}

/// The button that follows a search. Viewers without an account get it only on the pages of creators and videos, where it
/// explains how to get an account.
pub(super) fn follow_button(
    services: &FollowButtons,
    headers: &HeaderMap,
    query: &SearchQuery,
    at: &str,
) -> Result<Option<Follow>, ApiError> {
    button(services, headers, query, at, None)
}

fn button(
    services: &FollowButtons,
    headers: &HeaderMap,
    query: &SearchQuery,
    at: &str,
    video: Option<&VisibleVideo>,
) -> Result<Option<Follow>, ApiError> {
    let Some(search) = query.clone().whole().followable() else { return Ok(None) };
    let subscriber = services.following.subscriber(&services.auth.who(headers));
    let (on, archive) = match (query.creator().filter(|_| at != "search"), &subscriber.user) {
        (Some(_), _) if !subscriber.viewer.has_login() => return Ok(None),
        (Some((site, id)), _) => {
            let subscription = services.subscriptions.of_creator(subscriber, site, id)?;
            let mut form = archive_new(services, subscriber, &subscription, (site, id))?;
            if form.may
                && let Some(source) =
                    services.following.source_of(subscriber, &subscription, video.map(|video| &**video))?
                // The label would not be true for the subscription that a public group has already.
                && (source.request.is_some() || subscription.request().is_none())
            {
                form.audience = audience_text(&services.audience, &services.file_audiences, &source);
            }
            (subscription.is_followed(), Some(form))
        }
        (None, Some(user)) => (services.accounts.lists.follows(user, &search)?, None),
        (None, None) => return Ok(None),
    };
    Ok(Some(Follow { on, search, at: at.to_owned(), archive }))
}

/// The button that follows the creator of a video. None if the creator is unknown.
pub(super) fn follow_video(
    follow_buttons: &FollowButtons,
    headers: &HeaderMap,
    video: &VisibleVideo,
) -> Result<Option<Follow>, ApiError> {
    let Some(id) = &video.creator_id else { return Ok(None) };
    let query = SearchQuery::of_creator(video.id.site(), id);
    button(follow_buttons, headers, &query, &format!("watch/{}", video.id), Some(video))
}

/// The sentence that names who gets the new videos of a subscription.
pub(super) fn audience_text(audience: &Audience, file_audiences: &FileAudiences, source: &Source) -> String {
    tr("follow-audience")
        .with("audience", file_audiences.label(audience.link_default().audience_of(source.group)))
        .into()
}

/// The part of the follow form that archives the new uploads of a creator.
fn archive_new(
    services: &FollowButtons,
    subscriber: Subscriber,
    subscription: &Subscription,
    (site, id): (&str, &str),
) -> Result<ArchiveNew, ApiError> {
    let request = subscription.request();
    let possible = request.is_some() || !services.subscriptions.links(site, id)?.is_empty();
    let may = subscriber.viewer.is(Rank::Trusted);
    let archives = subscription.archives_new();
    let may_stop = services.subscriptions.may_stop(subscriber, subscription);
    let form = ArchiveNew {
        needs_account: subscriber.user.is_none() && !(may && possible),
        has_account: subscriber.user.is_some(),
        now: archiving_text(subscription, &services.subscriptions.checks(subscription)?),
        request: request.map(|request| format!("/archive/{}", request.id)),
        archives,
        has_existing: request
            .map(options_of)
            .is_some_and(|options| options.since.is_none() && options.newest.is_none()),
        possible,
        may,
        may_stop,
        may_unfollow: may_stop || !subscription.searches.is_empty(),
        who: if may || archives { String::new() } else { who_can_request(&services.accounts)? },
        ..ArchiveNew::default()
    };
    if !possible || !may {
        return Ok(form);
    }
    let UploadEstimate { per_month, mean_bytes } =
        services.creators.estimate_uploads(subscriber.viewer, site, id)?;
    let monthly = match (per_month, mean_bytes) {
        (Some(number), Some(bytes)) => tr("follow-monthly")
            .with("size", size((number * bytes as f64) as u64))
            .with("n", number.round().max(1.0) as u64),
        _ => tr("follow-monthly-unknown"),
    };
    let each = match mean_bytes {
        Some(bytes) => tr("follow-each").with("size", size(bytes)),
        None => tr("follow-each-unknown"),
    };
    Ok(ArchiveNew { monthly: monthly.into(), each: each.into(), ..form })
}

/// Names of users who can request videos, those with the highest role first.
fn who_can_request(accounts: &Accounts) -> Result<String, ApiError> {
    let mut people = accounts.all()?;
    people.retain(|user| user.allowed() >= Some(Rank::Trusted));
    people.sort_by(|a, b| b.rank.cmp(&a.rank).then_with(|| a.name.cmp(&b.name)));
    let names: Vec<_> = people.into_iter().take(NAMED).map(|user| user.name).collect();
    Ok(names.join(", "))
}

/// Last and next check of a followed source, as the continuation of a sentence, and the reason if the next one is late.
pub(super) fn checks_text(request: &RequestView) -> Option<String> {
    let at = request.next_check_at?;
    let next = tr("request-again").with("next", until(at.0));
    let text = next.with("ago", ago(request.checked_at?.0)).to_string();
    let late = request.late.as_ref();
    let late = late.and_then(|late| reason_text(Some(late.code), Some(&late.reason)));
    let busy = clock::now().ms_since(at) > BUSY_MS;
    let late = late.or_else(|| busy.then(|| tr("request-late-busy").into()));
    let late = late.map(|why| tr("request-late").with("why", why.trim_end_matches('.')).to_string());
    Some(text + &late.unwrap_or_default())
}

/// Whether the new videos of a subscription are archived, with its last and next check.
pub(super) fn archiving_text(subscription: &Subscription, checks: &SourceChecks) -> String {
    let text = match (checks.last, checks.next) {
        _ if subscription.requests.is_empty() => tr("follow-not-archived"),
        _ if !subscription.archives_new() => tr("follow-paused"),
        (Some(last), Some(next)) => tr("follow-checked").with("ago", ago(last.0)).with("next", until(next.0)),
        _ => tr("follow-not-checked"),
    };
    text.into()
}
