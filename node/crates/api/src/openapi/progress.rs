//! Operations for playback positions and videos to watch later. Their descriptions are in `web/locales/api`.

use crate::{
    openapi::operation::{Op, delete, get, number, put},
    types::{
        people::Shelf,
        progress::{KeptPositions, PlaybackReport, Position, Positions},
    },
};

/// Playback positions, watched marks, and videos to watch later.
pub(super) fn progress() -> Vec<Op> {
    let from = || number(0, None);
    vec![
        get("/api/v1/account/later")
            .query("from", from())
            .gives::<Shelf>(200)
            .fails(400, "bad-request")
            .fails(403, "account-needed"),
        put("/api/v1/account/later/{video}")
            .takes_nothing()
            .done()
            .fails(403, "account-needed")
            .fails(404, "unknown-video")
            .fails(409, "shelf-full"),
        delete("/api/v1/account/later/{video}")
            .takes_nothing()
            .done()
            .fails(403, "account-needed")
            .fails(404, "unknown-video"),
        get("/api/v1/account/progress")
            .query("from", from())
            .gives::<Positions>(200)
            .fails(400, "bad-request")
            .fails(403, "account-needed"),
        put("/api/v1/account/progress")
            .takes::<KeptPositions>()
            .done()
            .fails(403, "account-needed")
            .fails(409, "history-paused"),
        delete("/api/v1/account/progress").takes_nothing().done().fails(403, "account-needed"),
        get("/api/v1/account/progress/{video}")
            .gives::<Position>(200)
            .fails(403, "account-needed")
            .fails(404, "unknown-video"),
        put("/api/v1/account/progress/{video}")
            .takes::<PlaybackReport>()
            .gives::<Position>(200)
            .fails(400, "bad-request")
            .fails(403, "account-needed")
            .fails(404, "unknown-video")
            .fails(409, "history-paused"),
        delete("/api/v1/account/progress/{video}")
            .takes_nothing()
            .done()
            .fails(403, "account-needed")
            .fails(404, "unknown-video"),
    ]
}
