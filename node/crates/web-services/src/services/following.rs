//! Following and unfollowing of creators, lists and searches.

use std::sync::Arc;

use axum::http::StatusCode;
use horahora_accounts::Rank;
use horahora_archive::audience::RequestGroup;
use horahora_archive::requests::Requests;
use horahora_ledger::{
    apply::requests::{default_options, options_of},
    filters::filtered_options,
};
use horahora_protocol::{
    Cid,
    filter::FilteredOptions,
    group::GroupId,
    request::{Options, RequestStatus},
};
use horahora_sources::{is_arranged, of_link, sites::pasted_links, standard_link};
use horahora_storage::tables::{RequestRow, VideoRow};
use horahora_system::{boxed, clock, secrets::has_secret, source_url::SourceError};
use horahora_user_actions::services::visibility::VisibilityRules;
use horahora_web::tr;
use serde_json::Value;

use crate::{
    error::ApiError,
    queries::search::SearchQuery,
    services::{
        archiving::{Archiving, apply_options},
        creators::Creators,
        subscriptions::{Subscriber, Subscription, Subscriptions},
    },
    state::{
        NodeParts,
        auth::{Auth, Caller},
    },
};

/// The link and the group of the request that archives a subscription.
#[derive(Debug, Clone)]
pub struct Source {
    pub link: String,
    /// With `None`, the setting `publish` decides.
    pub group: Option<GroupId>,
    /// The request, if it exists already.
    pub request: Option<RequestRow>,
}

/// Starts, pauses and ends subscriptions.
#[derive(Debug, Clone)]
pub struct Following {
    archiving: Archiving,
    auth: Arc<Auth>,
    creators: Creators,
    requests: Requests,
    subscriptions: Subscriptions,
    visibility: VisibilityRules,
}

impl Following {
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self {
            archiving: Archiving::new(parts, visibility),
            auth: Arc::clone(&parts.auth),
            creators: Creators::new(parts, visibility),
            requests: parts.requests.clone(),
            subscriptions: Subscriptions::new(parts, visibility),
            visibility: visibility.clone(),
        }
    }

    pub fn subscriber(&self, caller: &Caller) -> Subscriber {
        Subscriber { viewer: caller.viewer(), user: caller.person.as_ref().map(|user| user.id) }
    }

    /// Follows or unfollows a search for one user. Nothing is archived.
    pub fn set_followed(&self, caller: &Caller, search: &str, follows: bool) -> Result<(), ApiError> {
        let me = caller.account()?.id;
        let query = SearchQuery::read(Some(search))?.whole();
        if follows {
            query.check_group(&self.visibility, caller.viewer())?;
        }
        let Some(search) = query.followable() else {
            return Err(ApiError::bad(
                "bad-search",
                "Enter keywords or choose a filter to subscribe to a search.",
            ));
        };
        Ok(self.auth.accounts.lists.set_followed(&me, &search, follows)?)
    }

    /// Archives the new videos of a channel, playlist or tag from now on, and the existing ones if they are wanted.
    /// `options` are those of the API, such as filters. Returns the request.
    #[boxed]
    pub async fn follow_link(
        &self,
        subscriber: Subscriber,
        text: &str,
        group: RequestGroup,
        existing: bool,
        options: Option<&Value>,
    ) -> Result<Cid, ApiError> {
        may_archive(subscriber)?;
        let with_options = |known| match options {
            Some(wanted) => apply_options(wanted, known),
            None => Ok(known),
        };
        let links = pasted_links(text)?;
        let link = links.first().ok_or(SourceError::NotAUrl)?;
        let standard = standard_link(link);
        if links.len() > 1 || of_link(&standard).is_some() {
            let text = || tr("follow-one-list");
            return Err(ApiError::bad("unsupported-source", text()).with_text(text()));
        }
        let in_group = |request: &RequestRow| group.id().is_none() || request.group == group.id();
        let known = self.subscriptions.of_link(subscriber.viewer, &standard)?;
        // The request for a secret link is in no group, so it is reused for any, and gets the audience of this action.
        let is_reused = has_secret(&standard) && !known.is_empty();
        if let Some(request) = known.into_iter().find(in_group).filter(|_| !is_reused) {
            let wanted = with_options(followed(filtered_options(&request), existing))?;
            if let RequestGroup::Named(group) = group {
                self.requests.name_group(&request, group).await?;
            }
            self.resume(&request, wanted, existing).await?;
            return Ok(request.id);
        }
        // A date cannot tell which entries of a playlist are new, because people also add old videos.
        if !existing && !is_reused && is_arranged(link) {
            let error = ApiError::bad("unsupported-source", tr("follow-whole-playlist"));
            return Err(error.with_text(tr("follow-whole-playlist-form")));
        }
        let since = (!existing).then(clock::now);
        let change_options = |known: FilteredOptions| {
            with_options(if known.options == default_options() && !is_reused {
                FilteredOptions { options: Options { since, ..known.options }, ..known }
            } else {
                followed(known, existing)
            })
        };
        self.archiving.by(subscriber.user).request_pasted(link, group, change_options).await
    }

    /// Archives the new videos of a subscription from now on, and the existing ones if they are wanted. `video` is the one below
    /// which the user follows its creator.
    #[boxed]
    pub async fn archive(
        &self,
        subscriber: Subscriber,
        (subscription, video): (&Subscription, Option<&VideoRow>),
        existing: bool,
    ) -> Result<(), ApiError> {
        may_archive(subscriber)?;
        let Some(Source { link, group, request }) = self.source_of(subscriber, subscription, video)? else {
            return Err(match subscription.creator {
                Some(_) => ApiError::bad(
                    "unsupported-source",
                    "This site has no address with all uploads of the creator.",
                ),
                None => ApiError::bad("bad-search", "Only new uploads of a creator can be archived."),
            });
        };
        let Some(request) = request else {
            return self
                .follow_link(subscriber, &link, RequestGroup::Default(group), existing, None)
                .await
                .map(drop);
        };
        if let Some(user) = subscriber.user.filter(|_| subscription.request().is_none()) {
            self.auth.accounts.user_requests.add_requests(&user, &[request.id])?;
        }
        self.resume(&request, followed(filtered_options(&request), existing), existing).await
    }

    /// The request that [`Following::archive`] would make or continue. Its audience is no wider than that of `video`, or else of
    /// the creator's newest one.
    pub fn source_of(
        &self,
        subscriber: Subscriber,
        subscription: &Subscription,
        video: Option<&VideoRow>,
    ) -> Result<Option<Source>, ApiError> {
        let VisibilityRules { audience, catalogue, feeds } = &self.visibility;
        let of_request = |request: RequestRow| -> Result<Source, ApiError> {
            let group = Some(audience.placement_of(&request)?.group_of_videos());
            Ok(Source { link: request.url.clone(), group, request: Some(request) })
        };
        let has_video = |group: GroupId| -> Result<bool, ApiError> {
            let Some(video) = video.filter(|_| group != audience.local()) else { return Ok(true) };
            Ok(catalogue.is_public(video)? || catalogue.groups_of_video(video)?.contains(&group))
        };
        if let Some(source) = subscription.request().cloned().map(of_request).transpose()?
            && source.group.map_or(Ok(true), has_video)?
        {
            return Ok(Some(source));
        }
        let Some((site, id)) = &subscription.creator else { return Ok(None) };
        let links = self.subscriptions.links(site, id)?;
        let newest = if video.is_none() { self.creators.newest(subscriber.viewer, site, id)? } else { None };
        let video = video.or(newest.as_deref());
        let default = audience.link_default();
        let group = video.map_or_else(|| default.group(), |video| default.group_like(video))?;
        // An earlier request for the creator keeps its group and its options.
        let groups = match video {
            Some(video) if !catalogue.is_public(video)? => Vec::from_iter(group),
            _ => [default.joined()?, vec![feeds.home(), audience.local()]].concat(),
        };
        let earlier = self.requests.for_any(&links, &groups)?.map(of_request).transpose()?;
        Ok(earlier.or(links.into_iter().next().map(|link| Source { link, group, request: None })))
    }

    /// Stops archiving the videos of a subscription, which stays in the list.
    #[boxed]
    pub async fn pause(&self, subscriber: Subscriber, subscription: &Subscription) -> Result<(), ApiError> {
        if !self.subscriptions.may_stop(subscriber, subscription) {
            return Err(cannot_stop());
        }
        for request in &subscription.requests {
            self.requests.change(&request.id, Some(RequestStatus::Paused), None).await?;
        }
        Ok(())
    }

    /// Ends the user's own part of a subscription, and its requests if the user may stop them. Archived videos stay.
    #[boxed]
    pub async fn unfollow(
        &self,
        subscriber: Subscriber,
        subscription: &Subscription,
    ) -> Result<(), ApiError> {
        if let Some(user) = &subscriber.user {
            for search in &subscription.searches {
                self.auth.accounts.lists.set_followed(user, search, false)?;
            }
        }
        if !self.subscriptions.may_stop(subscriber, subscription) {
            let is_unchanged = subscription.searches.is_empty() && !subscription.requests.is_empty();
            return if is_unchanged { Err(cannot_stop()) } else { Ok(()) };
        }
        for request in &subscription.requests {
            let options = Options { follow: false, ..options_of(request) };
            self.requests.change(&request.id, None, Some(options)).await?;
        }
        Ok(())
    }

    async fn resume(
        &self,
        request: &RequestRow,
        wanted: FilteredOptions,
        existing: bool,
    ) -> Result<(), ApiError> {
        if request.stand != RequestStatus::Active || wanted != filtered_options(request) {
            self.requests.edit(&request.id, Some(RequestStatus::Active), wanted).await?;
        }
        self.requests.want_too(&request.id).await?;
        if existing {
            self.requests.repeat(&request.id).await?;
        }
        Ok(())
    }
}

/// The options of a known request once it is followed.
fn followed(mut known: FilteredOptions, existing: bool) -> FilteredOptions {
    known.options.follow = true;
    if existing {
        (known.options.since, known.options.newest) = (None, None);
    }
    known
}

fn may_archive(subscriber: Subscriber) -> Result<(), ApiError> {
    if subscriber.viewer.is(Rank::Trusted) {
        return Ok(());
    }
    let message = "Only users with the role trusted or higher can archive new uploads.";
    Err(ApiError::new(StatusCode::FORBIDDEN, "rank-needed", message))
}

fn cannot_stop() -> ApiError {
    let text = || tr("follow-stays");
    ApiError::new(StatusCode::FORBIDDEN, "rank-needed", text()).with_text(text())
}
