//! `GET /api/v1/events`: changes as server-sent events (WHATWG HTML, section 9.2).

use std::{convert::Infallible, time::Duration};

use axum::{
    Extension,
    extract::State,
    http::HeaderMap,
    response::sse::{self, KeepAlive, Sse},
};
use futures::{Stream, StreamExt, stream};
use horahora_app::services::visibility::Viewer;
use horahora_http::state::{Shared, Stop, passes::revoked};
use horahora_ledger::events::Event;
use tokio_stream::wrappers::BroadcastStream;

pub(crate) async fn events(
    State(state): Shared,
    headers: HeaderMap,
    Extension(Stop(stop)): Extension<Stop>,
) -> Sse<impl Stream<Item = Result<sse::Event, Infallible>>> {
    let who = state.auth.who(&headers);
    let viewer = Viewer(who.rank);
    let changes = BroadcastStream::new(state.events.subscribe()).map(move |change| {
        Ok(match change {
            Ok(event) if viewer.is_insider() || matches!(event, Event::Tools(_)) => {
                sse::Event::default().event(event.name()).data(event.data().to_string())
            }
            // The change may be in a private group. An event without details is enough to make the page reload.
            Ok(event) => sse::Event::default().event(event.name()).data("{}"),
            // The client was too slow and missed events. Any event makes it reload.
            Err(_) => sse::Event::default().event(Event::Videos.name()).data("{}"),
        })
    });
    // Read after the subscription, so that no event is missed in between.
    let ages = serde_json::json!(state.events.ages_ms()).to_string();
    let first = stream::iter([Ok(sse::Event::default().event("recent").data(ages))]);
    let stream =
        first.chain(changes).take_until(stop.cancelled_owned()).take_until(revoked(state, who.owner()));
    Sse::new(stream).keep_alive(KeepAlive::new().interval(Duration::from_secs(15)))
}
