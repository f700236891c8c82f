//! Operations for moderation measures, health, logs, and comments from the original sites. Their descriptions are in
//! `web/locales/api`.

use crate::{
    openapi::operation::{Op, bytes, get, number, one_of, post, put, text},
    types::{
        Items, asked,
        measures::{Health, Log, Measures, Replies, Threshold, Weight, Word},
    },
};

/// Moderation measures, health and logs.
pub(super) fn measures() -> Vec<Op> {
    vec![
        get("/api/v1/measures").gives::<Measures>(200),
        post("/api/v1/measures")
            .takes::<asked::NewMeasure>()
            .done()
            .fails(400, "bad-change, reason-needed, bad-video-id, bad-creator, bad-node-id")
            .fails(403, "not-a-member")
            .fails(404, "unknown-video")
            .fails(409, "myself"),
        post("/api/v1/tags")
            .takes::<asked::Corrected>()
            .done()
            .fails(400, "bad-choice, reason-needed")
            .fails(403, "not-a-member")
            .fails(404, "unknown-video"),
        get("/api/v1/measures/lists/{node}").gives::<Items<Word>>(200).fails(400, "bad-node-id"),
        put("/api/v1/measures/lists/{node}")
            .takes::<Weight>()
            .done()
            .fails(400, "bad-node-id, bad-weight")
            .fails(409, "myself"),
        put("/api/v1/measures/threshold").takes::<Threshold>().done().fails(400, "bad-weight"),
        get("/api/v1/videos/{video}/replies").gives::<Replies>(200).fails(404, "unknown-video, unknown-blob"),
        get("/api/v1/health").gives::<Health>(200),
        get("/api/v1/backup").gives_a(200, "application/gzip", bytes()).fails(403, "session-needed"),
        get("/api/v1/logs")
            .query("level", one_of(&["error", "warn", "info", "debug", "trace"]))
            .query("q", text())
            .query("before", number(0, None))
            .gives::<Log>(200)
            .fails(400, "bad-level, bad-request"),
    ]
}
