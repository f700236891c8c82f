//! `GET /api/v1/events`: changes as server-sent events (WHATWG HTML, section 9.2).

use std::{convert::Infallible, time::Duration};

use axum::{
    Extension,
    http::HeaderMap,
    response::sse::{self, KeepAlive, Sse},
};
use futures::{Stream, StreamExt, stream};
use horahora_accounts::Rank;
use horahora_ledger::events::{Event, Events};
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use horahora_web_services::{
    Service,
    state::{
        Stop,
        auth::Auth,
        passes::{Revocations, revoked},
    },
};
use tokio_stream::wrappers::BroadcastStream;

pub(crate) async fn events(
    auth: Service<Auth>,
    events: Service<Events>,
    revocations: Revocations,
    visibility: Service<VisibilityRules>,
    headers: HeaderMap,
    Extension(Stop(stop)): Extension<Stop>,
) -> Sse<impl Stream<Item = Result<sse::Event, Infallible>>> {
    let who = auth.who(&headers);
    let viewer = who.viewer();
    let changes = BroadcastStream::new(events.subscribe()).map(move |change| {
        Ok(match change {
            Ok(event) if has_details(&visibility, viewer, &event) => {
                sse::Event::default().event(event.name()).data(event.data().to_string())
            }
            // The change may be in a private group. An event without details is enough to make the page reload.
            Ok(event) => sse::Event::default().event(event.name()).data("{}"),
            // The client was too slow and missed events. Any event makes it reload.
            Err(_) => sse::Event::default().event(Event::Videos.name()).data("{}"),
        })
    });
    // Read after the subscription, so that no event is missed in between.
    let ages = serde_json::json!(events.ages_ms()).to_string();
    let first = stream::iter([Ok(sse::Event::default().event("recent").data(ages))]);
    let stream =
        first.chain(changes).take_until(stop.cancelled_owned()).take_until(revoked(revocations, who.owner()));
    Sse::new(stream).keep_alive(KeepAlive::new().interval(Duration::from_secs(15)))
}

/// Whether a viewer gets the data of an event, which can name a video.
fn has_details(rules: &VisibilityRules, viewer: Viewer, event: &Event) -> bool {
    match event {
        Event::Tools(_) => true,
        _ if viewer.is(Rank::Admin) => true,
        _ if !viewer.is_insider() => false,
        Event::Video(id)
        | Event::Posts(Some(id))
        | Event::VideoState { id, .. }
        | Event::JobState { video: Some(id), .. } => {
            // A new video is announced before its row is written.
            rules.video(viewer, id).is_ok_and(|video| video.is_some())
        }
        Event::JobProgress { id, .. } | Event::JobClaimed(Some(id)) => !rules.conceals_job(viewer, id),
        _ => true,
    }
}
