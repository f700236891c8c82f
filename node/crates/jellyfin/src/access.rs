//! Access to the files of a video. Players send no token, but one of the passes that their app got with the video.

use axum::{body::Body, http::HeaderMap, response::Response};
use futures::StreamExt as _;
use horahora_accounts::Accounts;
use horahora_http_server::Sendable;
use horahora_protocol::VideoId;
use horahora_search::Search;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};
use horahora_web_services::{
    Auth, Service,
    apps::{
        ids::ItemId,
        query::Params,
        videos::{unknown_item, video_with},
    },
    error::ApiError,
    state::{
        auth::{Caller, Owner},
        passes::{Pass, Passes, Purpose, Revocations, revoked},
    },
};

/// Parameters in which apps send a pass. JellyCon sends only the second.
const PASS_PARAMETERS: [&str; 2] = ["tag", "playSessionId"];

horahora_web_services::services! {
    /// Decides whether a request may read the files of a video.
    pub(super) struct AccessChecks {
        accounts: Service<Accounts>,
        auth: Service<Auth>,
        passes: Service<Passes>,
        search: Service<Search>,
        pub(super) visibility: Service<VisibilityRules>,
    }
}

/// The right of a request to the files of one video.
#[derive(Debug, Clone, Copy)]
pub(super) struct Access {
    pub(super) viewer: Viewer,
    /// None for visitors without an account.
    credential: Option<(Owner, Pass)>,
}

impl Access {
    /// Finds the video with an ID, and checks that the sender may play it.
    pub(super) async fn to_play(
        checks: &AccessChecks,
        headers: &HeaderMap,
        params: &Params,
        id: &str,
    ) -> Result<(Self, VisibleVideo), ApiError> {
        let id = video_with(&checks.search, ItemId::parse(id).ok_or_else(unknown_item)?)
            .await?
            .ok_or_else(unknown_item)?;
        Self::check(checks, headers, params, Purpose::Playback, &id)
    }

    /// Checks the token of a request, or else its pass. A request with neither has the rights of a visitor, if the node allows any.
    pub(super) fn check(
        checks: &AccessChecks,
        headers: &HeaderMap,
        params: &Params,
        purpose: Purpose,
        video: &VideoId,
    ) -> Result<(Self, VisibleVideo), ApiError> {
        let of = |who: &Caller, pass: Pass| Self {
            viewer: who.viewer().in_app(),
            credential: who.owner().map(|owner| (owner, pass)),
        };
        let who = checks.auth.who(headers);
        let by_token = who.owner().map(|owner| of(&who, checks.passes.issue(owner, purpose, video)));
        let by_pass = || {
            let mut passes = PASS_PARAMETERS.iter().filter_map(|name| Pass::parse(params.text(name)?));
            passes.find_map(|pass| Some(of(&checks.passes.check(&checks.auth, pass, purpose, video)?, pass)))
        };
        let access = match by_token.or_else(by_pass) {
            Some(access) => access,
            None if checks.accounts.access_policy()?.visitors => {
                Self { viewer: Viewer::VISITOR, credential: None }
            }
            None => return Err(unknown_item()),
        };
        Ok((access, checks.visibility.video(access.viewer, video)?.ok_or_else(unknown_item)?))
    }

    /// The query for further addresses in a playlist. It repeats the request's pass, so that a pass cannot renew itself.
    pub(super) fn query(&self) -> String {
        format!("tag={}", self.credential.map(|(_, pass)| pass.to_string()).unwrap_or_default())
    }

    /// Ends a response when the access is revoked. Players read a file for as long as they play it.
    pub(super) fn guard(&self, revocations: Revocations, response: Response) -> Response {
        // Such a response is a part of one blob, which the kernel sends at once.
        if response.extensions().get::<Sendable>().is_some() {
            return response;
        }
        let ended = revoked(revocations, self.credential.map(|(owner, _)| owner));
        response.map(|body| Body::from_stream(body.into_data_stream().take_until(ended)))
    }
}
