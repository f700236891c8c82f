//! Access to the single item that a route declares as its subject. An item that the gate cannot place is refused.

use std::sync::Arc;

use axum::{
    extract::{Request, State},
    http::{HeaderMap, HeaderValue, StatusCode, header},
    middleware::Next,
    response::{IntoResponse, Response},
};
use horahora_accounts::Rank;
use horahora_ledger::{apply, groups::Visibility};
use horahora_protocol::{Cid, VideoId, moderation::Action};
use horahora_storage::db::StoreError;
use horahora_user_actions::services::visibility::{HiddenReason, VideoFacts};
use horahora_web::tr;
use percent_encoding::percent_decode_str;

use crate::{
    auth::{guard::GuardState, rights::Unregistered, subject::Subject},
    error::ApiError,
    format::reason_text,
    media::{address, unknown_blob, unknown_capture},
    services::{blob_index::Captures, videos::unknown_video},
    state::{
        AppState,
        frame::{Frames, message_page, no_such_video},
        service::FromState as _,
    },
};

/// An item that this node knows.
struct Placed {
    /// Its widest audience.
    audience: VideoFacts,
    /// The video whose moderation applies to it.
    video: Option<VideoId>,
}

/// Answers requests for private items like those for unknown ones, and keeps private answers out of shared caches.
pub async fn gate(State((state, rights)): GuardState, request: Request, next: Next) -> Response {
    let (subject, position) = match rights.item(&request) {
        Ok(Some(item)) => item,
        Ok(None) => return next.run(request).await,
        Err(Unregistered) => return ApiError::ours("a route has no declared subject").into_response(),
    };
    // Handlers get the decoded form: `%62` is `b`.
    let id = request.uri().path().split('/').nth(position).unwrap_or_default();
    let placed = {
        let Ok(id) = percent_decode_str(id).decode_utf8() else {
            return ApiError::bad("bad-request", "The address is not valid UTF-8.").into_response();
        };
        let headers = request.headers();
        match subject {
            // A large future would be moved for each request, although few requests need it.
            Subject::Blob => Box::pin(place_blob(&state, &id, headers)).await,
            _ => match place(&state, subject, &id) {
                Ok(Some(placed)) if placed.audience.visibility == Visibility::Adults => {
                    Box::pin(place_with_rating(&state, subject, &id, placed, headers)).await
                }
                placed => placed,
            },
        }
    };
    let Placed { audience, video } = match placed {
        Ok(Some(placed)) => placed,
        Ok(None) if subject == Subject::AnyVideo => return next.run(request).await,
        Ok(None) => return unknown_item(&state, subject, &request),
        Err(error) => return error.into_response(),
    };
    let public = audience.visibility == Visibility::Public;
    // The reason for hiding a video would reveal that it exists.
    if !public && !state.auth.viewer(request.headers()).may_see(&audience) {
        return unknown_item(&state, subject, &request);
    }
    match held_back(&state, video.as_ref()) {
        Ok(Some(back)) if !may_look(&state, subject, &request, &back) => {
            return hidden_here(&state, &request, &back);
        }
        Ok(_) => {}
        Err(error) => return ApiError::from(error).into_response(),
    }
    if public {
        return next.run(request).await;
    }
    let mut response = next.run(request).await;
    let kept = response.headers().get(header::CACHE_CONTROL).and_then(|value| value.to_str().ok());
    let private = kept.map(|kept| kept.replace("public", "private")).unwrap_or_else(|| "no-store".to_owned());
    if let Ok(value) = HeaderValue::from_str(&private) {
        response.headers_mut().insert(header::CACHE_CONTROL, value);
    }
    response
}

/// Finds the item with this ID. `None` if this node does not know it.
fn place(state: &AppState, subject: Subject, id: &str) -> Result<Option<Placed>, ApiError> {
    let without_video = |visibility| Placed { audience: VideoFacts::of(visibility), video: None };
    Ok(match subject {
        Subject::Video | Subject::AnyVideo => {
            let Ok(id) = id.parse::<VideoId>() else { return Ok(None) };
            let Some(row) = state.catalogue.video(&id)? else { return Ok(None) };
            Some(Placed { audience: state.visibility.audience(&row)?, video: Some(id) })
        }
        Subject::Manifest => {
            let Some(made) = state.catalogue.captures.manifest(&address(id)?)? else { return Ok(None) };
            place_capture(state, &made.capture)?
        }
        Subject::Capture => {
            let capture = address(id)?;
            place_capture(state, &capture)?.or(place_unfinished(state, &capture)?)
        }
        Subject::Request => {
            let Ok(id) = id.parse::<Cid>() else { return Ok(None) };
            let Some((_, row)) = apply::requests::find(&state.store, &id)? else { return Ok(None) };
            Some(without_video(state.visibility.request_visibility(&row)?))
        }
        Subject::Group => id.parse::<Cid>().ok().and_then(|id| state.groups.get(&id)).map(|view| {
            without_video(if view.group.public { Visibility::Public } else { Visibility::Trusted })
        }),
        Subject::Blob | Subject::None | Subject::Record | Subject::Name => None,
    })
}

/// Places an item again after reading its video's rating, if only that can keep the sender from it.
async fn place_with_rating(
    state: &AppState,
    subject: Subject,
    id: &str,
    placed: Placed,
    headers: &HeaderMap,
) -> Result<Option<Placed>, ApiError> {
    let viewer = state.auth.viewer(headers);
    if !viewer.may_see(&placed.audience)
        && let Some(video) = &placed.video
        && let Some(row) = state.catalogue.video(video)?
        // The time of the response would reveal a private video.
        && state.catalogue.visibility(&row)? <= viewer.sees()
    {
        state.rating_reader.read_now(video).await?;
        return place(state, subject, id);
    }
    Ok(Some(placed))
}

fn place_capture(state: &AppState, capture: &Cid) -> Result<Option<Placed>, StoreError> {
    let found = state.visibility.audience_of_capture(capture)?;
    Ok(found.map(|(video, audience)| Placed { audience, video: Some(video) }))
}

/// A capture that another node is still making has no row.
fn place_unfinished(state: &AppState, capture: &Cid) -> Result<Option<Placed>, StoreError> {
    let Some(elsewhere) = state.in_progress.elsewhere(capture) else { return Ok(None) };
    let Some(groups) = state.in_progress.groups(capture) else { return Ok(None) };
    let audience = state.visibility.audience_in(&elsewhere.video, &groups)?;
    Ok(Some(Placed { audience, video: Some(elsewhere.video) }))
}

/// Several captures can have the same blob. The widest audience that includes the sender counts.
async fn place_blob(state: &AppState, id: &str, headers: &HeaderMap) -> Result<Option<Placed>, ApiError> {
    let cid = address(id)?;
    if let Some(made) = state.catalogue.captures.manifest(&cid)? {
        return Ok(place_capture(state, &made.capture)?);
    }
    let widest = |captures: Captures| -> Result<Option<Placed>, StoreError> {
        let mut audiences = Vec::new();
        for capture in captures {
            audiences.extend(place_capture(state, &capture)?.map(|placed| placed.audience));
        }
        audiences.retain(|audience| {
            audience.visibility == Visibility::Public || state.auth.viewer(headers).may_see(audience)
        });
        // `HiddenBlobs` applies the moderation of all videos that have the blob.
        let widest = audiences.into_iter().min_by_key(|audience| audience.visibility);
        Ok(widest.map(|audience| Placed { audience, video: None }))
    };
    match widest(state.blob_index.captures_with(&cid))? {
        None if state.blobs.has(&cid) => {
            state.blob_index.update().await?;
            Ok(widest(state.blob_index.captures_with(&cid))?)
        }
        placed => Ok(placed),
    }
}

/// The reason why a video is hidden, if it is.
fn held_back(state: &AppState, video: Option<&VideoId>) -> Result<Option<HiddenReason>, StoreError> {
    // Players request many segments, and usually nothing is hidden. Checking this first is faster.
    let Some(video) = video.filter(|_| state.visibility.may_hold_back()) else { return Ok(None) };
    state.catalogue.video(video)?.map_or(Ok(None), |row| state.visibility.held_back(&row))
}

/// Moderators may see what they decide about. Nobody gets the data of a video that was taken down.
fn may_look(state: &AppState, subject: Subject, request: &Request, back: &HiddenReason) -> bool {
    let taken_down = matches!(back, HiddenReason::Hidden(measure) if measure.action == Action::TakeDown);
    state.auth.viewer(request.headers()).is(Rank::Moderator) && !(subject.is_data() && taken_down)
}

/// Explains why a video is hidden: as a page for the player, otherwise as JSON.
fn hidden_here(state: &Arc<AppState>, request: &Request, back: &HiddenReason) -> Response {
    let (status, code, title, message) = match back {
        HiddenReason::Hidden(row) if row.action == Action::TakeDown => (
            StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS,
            "taken-down",
            tr("message-taken-down"),
            state.videos.why_hidden(row),
        ),
        HiddenReason::Hidden(row) => {
            (StatusCode::FORBIDDEN, "hidden", tr("message-hidden"), state.videos.why_hidden(row))
        }
        HiddenReason::Unseen(hold) => (
            StatusCode::FORBIDDEN,
            "not-shown-yet",
            if hold.code == horahora_storage::tables::Code::Disapproved {
                tr("message-blocked")
            } else {
                tr("message-unseen")
            },
            reason_text(Some(hold.code), Some(&hold.reason)).unwrap_or_default(),
        ),
    };
    if request.uri().path().starts_with("/watch/") {
        return message_page(
            &Frames::from_state(state),
            request.headers(),
            status,
            &title.to_string(),
            &message,
            "gone",
        );
    }
    ApiError::new(status, code, message).into_response()
}

/// The response for an item that is unknown, or that the sender may not see.
fn unknown_item(state: &Arc<AppState>, subject: Subject, request: &Request) -> Response {
    if request.method().is_safe() && request.uri().path().starts_with("/watch/") {
        return no_such_video(&Frames::from_state(state), request.headers());
    }
    let error = match subject {
        Subject::Video | Subject::AnyVideo => unknown_video(),
        Subject::Request => {
            ApiError::not_found("unknown-request", "There is no request with this ID on this node.")
        }
        Subject::Group => {
            ApiError::not_found("unknown-group", "There is no group with this ID on this node.")
        }
        Subject::Capture => unknown_capture(),
        Subject::Manifest | Subject::Blob | Subject::None | Subject::Record | Subject::Name => unknown_blob(),
    };
    error.into_response()
}
