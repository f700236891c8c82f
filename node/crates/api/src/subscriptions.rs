//! Followed creators, lists and searches.

use axum::{Json, extract::Query, http::StatusCode};
use horahora_accounts::Rank;
use horahora_archive::audience::Audience;
use horahora_web_services::{
    Service,
    error::ApiError,
    format::without_folders,
    params::{Paging, cursor_text},
    services::{
        archiving::{Archiving, without_path},
        browsing::Browsing,
        file_audiences::FileAudiences,
        following::Following,
        memberships::Memberships,
        subscriptions::Subscriptions,
    },
    state::auth::Caller,
};
use serde::Deserialize;

use crate::{
    body::Body,
    types::{
        Page,
        requests::Requested,
        subscriptions::{NewSubscription, Subscription, SubscriptionInGroup},
    },
};

#[derive(Debug, Deserialize)]
pub(crate) struct Selection {
    #[serde(default)]
    id: String,
}

horahora_web_services::services! {
    /// Lists the subscriptions with their numbers.
    pub(crate) struct SubscriptionList {
        archiving: Service<Archiving>,
        audience: Service<Audience>,
        browsing: Service<Browsing>,
        file_audiences: Service<FileAudiences>,
        following: Service<Following>,
        subscriptions: Service<Subscriptions>,
    }
}

pub(crate) async fn list(
    SubscriptionList { archiving, audience, browsing, file_audiences, following, subscriptions }: SubscriptionList,
    caller: Caller,
    Query(query): Query<Paging>,
) -> Result<Json<Page<Subscription>>, ApiError> {
    let (after, limit) = query.read()?;
    let skip = after.and_then(|bytes| String::from_utf8(bytes).ok()?.parse::<usize>().ok()).unwrap_or(0);
    let subscriber = following.subscriber(&caller);
    let all = subscriptions.all(subscriber).await?;
    let end = skip.saturating_add(limit);
    let next = (end < all.len()).then(|| cursor_text(end.to_string().as_bytes()));
    archiving.counter.totals().await;
    let mut items = Vec::new();
    for subscription in all.into_iter().skip(skip).take(limit) {
        let contents = subscriptions.contents(&browsing, subscriber, &subscription).await?;
        let checks = subscriptions.checks(&subscription)?;
        let mut groups = Vec::new();
        // Pages name the audience of a subscription to the same users.
        for request in subscription.requests.iter().filter(|_| subscriber.viewer.is(Rank::Trusted)) {
            let (visibility, group) =
                file_audiences.names(audience.of_group(audience.placement_of(request)?.group_of_videos()));
            groups.push(SubscriptionInGroup {
                request: request.id.to_string(),
                visibility: visibility.to_owned(),
                group,
                completeness: subscriptions.completeness(Some(request)).await?,
            });
        }
        items.push(Subscription {
            groups,
            creator: subscription.creator.as_ref().map(|(site, id)| format!("{site}/{id}")),
            search: subscription.search().map(str::to_owned),
            url: subscription.request().map(|request| without_path(&request.url)),
            request: subscription.request().map(|request| request.id.to_string()),
            picture: contents.picture,
            videos: contents.videos,
            bytes: contents.bytes,
            partial: contents.is_partial,
            completeness: subscriptions.completeness(subscription.request()).await?,
            archives_new: subscription.archives_new(),
            checked_at: checks.last.map(|at| at.0),
            problem: checks.problem.map(|problem| without_folders(&problem.reason)),
            id: subscription.id,
            name: subscription.name,
        });
    }
    Ok(Json(Page { items, next }))
}

pub(crate) async fn follow(
    following: Service<Following>,
    memberships: Service<Memberships>,
    caller: Caller,
    body: Body<NewSubscription>,
) -> Result<(StatusCode, Json<Requested>), ApiError> {
    let NewSubscription { url, group, existing, options } = body.read("missing-url")?;
    let destination = memberships.destination_of_links(group.as_deref())?;
    let subscriber = following.subscriber(&caller);
    let request = following
        .follow_link(subscriber, &url, destination.of(&url), existing.unwrap_or(false), options.as_ref())
        .await?;
    Ok((StatusCode::ACCEPTED, Json(Requested { id: request.to_string(), notice: destination.notice(&url) })))
}

pub(crate) async fn unfollow(
    following: Service<Following>,
    subscriptions: Service<Subscriptions>,
    caller: Caller,
    Query(selection): Query<Selection>,
) -> Result<StatusCode, ApiError> {
    let subscriber = following.subscriber(&caller);
    if let Some(subscription) = subscriptions.get(subscriber, &selection.id).await? {
        following.unfollow(subscriber, &subscription).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}
