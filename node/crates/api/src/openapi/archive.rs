//! Operations for requests, videos, search and source sites. Their descriptions are in `web/locales/api`.

use horahora_http::oembed::Embedded;
use horahora_protocol::car;

use crate::{
    openapi::operation::{Op, bytes, delete, get, number, one_of, post, put, switch, text},
    types::{
        Id, Items, Nothing, Page,
        approvals::{Judged, Queue},
        asked,
        groups::{Has, HolderState},
        imports::ImportPreview,
        measures::Freed,
        people::Action,
        requests::{Inspected, Request, RequestedVideo, Site, SiteTest},
        talk,
        videos::{Creator, Found, Imported, Video, VideoInFull},
    },
};

/// Errors of a URL that cannot be archived.
const LINK_ERRORS: &str =
    "not-a-url, several-links, url-too-long, unsupported-scheme, credentials-in-url, private-address";

/// Requests to archive videos.
pub(super) fn requests() -> Vec<Op> {
    let mut all = vec![
        get("/api/v1/requests").paged().gives::<Page<Request>>(200),
        post("/api/v1/requests")
            .looks_into::<asked::NewRequest>()
            .gives::<Id>(202)
            .fails(400, LINK_ERRORS)
            .fails(400, "missing-url, bad-option")
            .fails(403, "not-a-member")
            .fails(404, "unknown-group"),
        get("/api/v1/requests/{request}").gives::<Request>(200).fails(404, "unknown-request"),
        post("/api/v1/requests/{request}")
            .looks_into::<asked::RequestChange>()
            .gives::<Request>(200)
            .fails(400, "bad-stand, bad-option")
            .fails(403, "not-a-member")
            .fails(404, "unknown-request"),
        delete("/api/v1/requests/{request}")
            .takes_nothing()
            .gives::<Nothing>(200)
            .fails(403, "not-a-member")
            .fails(404, "unknown-request"),
        get("/api/v1/requests/{request}/videos")
            .paged()
            .gives::<Page<RequestedVideo>>(200)
            .fails(404, "unknown-request"),
        post("/api/v1/requests/{request}/retry")
            .takes_nothing()
            .gives::<Request>(202)
            .fails(404, "unknown-request"),
    ];
    all.extend(imports());
    all
}

/// Imports, exports and information about URLs.
fn imports() -> Vec<Op> {
    vec![
        get("/api/v1/imports")
            .asks("dir", text())
            .query("group", text())
            .gives::<ImportPreview>(200)
            .fails(400, "no-such-folder")
            .fails(403, "not-a-member")
            .fails(404, "unknown-group")
            .fails(502, "site-failed"),
        post("/api/v1/imports")
            .looks_into::<asked::Import>()
            .gives::<Id>(202)
            .fails(400, "no-such-folder")
            .fails(403, "not-a-member")
            .fails(404, "unknown-group"),
        get("/api/v1/archive.car")
            .query("q", text())
            .gives_a(200, car::MEDIA_TYPE, bytes())
            .fails(400, "bad-search"),
        post("/api/v1/archive.car")
            .query("group", text())
            .body(car::MEDIA_TYPE, bytes())
            .gives::<Imported>(200)
            .fails(400, "bad-car, bad-request")
            .fails(403, "not-a-member")
            .fails(404, "unknown-group"),
        get("/api/v1/inspect")
            .asks("url", text())
            .query("offline", switch())
            .gives::<Inspected>(200)
            .fails(400, LINK_ERRORS)
            .fails(400, "bad-request")
            .fails(502, "site-failed")
            .fails(503, "tools-not-ready"),
    ]
}

/// Approval of videos, and source sites.
pub(super) fn approvals() -> Vec<Op> {
    vec![
        get("/api/v1/approvals")
            .query("group", text())
            .query("category", text())
            .query("q", text())
            .query("limit", number(1, Some(1_000)))
            .query("step", one_of(&["fetch", "show"]))
            .gives::<Queue>(200)
            .fails(400, "bad-request, bad-verdict")
            .fails(404, "unknown-group"),
        post("/api/v1/approvals")
            .looks_into::<asked::Judgement>()
            .gives::<Judged>(200)
            .fails(400, "bad-verdict")
            .fails(403, "not-a-member")
            .fails(404, "unknown-group"),
        get("/api/v1/sites").gives::<Items<Site>>(200),
        put("/api/v1/sites/{site}/cookies")
            .looks_into::<asked::Cookies>()
            .done()
            .fails(400, "bad-site, bad-cookies"),
        delete("/api/v1/sites/{site}/cookies").takes_nothing().done().fails(400, "bad-site"),
        post("/api/v1/sites/{site}/resume").takes_nothing().done(),
        post("/api/v1/sites/{site}/test").takes_nothing().gives::<SiteTest>(200).fails(400, "bad-site"),
    ]
}

/// Videos and search.
pub(super) fn videos() -> Vec<Op> {
    let mut all = vec![
        get("/api/v1/videos")
            .paged()
            .query("safety", one_of(&["lost", "last-copy", "too-few", "safe"]))
            .fails(400, "bad-safety")
            .gives::<Page<Video>>(200),
        get("/api/v1/search")
            .query("q", text())
            .query("site", text())
            .query("by", text())
            .query("group", text())
            .query("length", one_of(&["any", "short", "middle", "long"]))
            .query("from", number(1970, Some(9999)))
            .query("to", number(1970, Some(9999)))
            .query("gone", one_of(&["0", "1"]))
            .query("sort", sorts())
            .query("page", number(1, None))
            .query("limit", number(1, Some(200)))
            .gives::<Found>(200)
            .fails(400, "bad-search"),
        get("/api/v1/videos/{video}")
            .gives::<VideoInFull>(200)
            .fails(403, "hidden")
            .fails(404, "unknown-video"),
        delete("/api/v1/videos/{video}")
            .takes::<asked::Deletion>()
            .gives::<Freed>(200)
            .fails(400, "reason-needed")
            .fails(404, "unknown-video")
            .fails(409, "last-copy, video-wanted, busy"),
    ];
    all.extend(copies());
    all
}

/// Copies and renewal of a video, its creator, and embedding.
fn copies() -> Vec<Op> {
    vec![
        post("/api/v1/videos/{video}/keep").takes_nothing().gives::<Id>(202).fails(404, "unknown-video"),
        delete("/api/v1/videos/{video}/keep").takes_nothing().gives::<Id>(200).fails(404, "unknown-video"),
        post("/api/v1/videos/{video}/look")
            .takes_nothing()
            .gives::<Id>(202)
            .fails(404, "unknown-video")
            .fails(409, "not-captured-here"),
        post("/api/v1/videos/{video}/redo")
            .takes_nothing()
            .gives::<Id>(202)
            .fails(404, "unknown-video")
            .fails(409, "not-captured-here"),
        get("/api/v1/videos/{video}/holders")
            .gives_list::<HolderState>()
            .fails(403, "hidden")
            .fails(404, "unknown-video"),
        get("/api/v1/videos/{video}/who")
            .gives_list::<Has>()
            .fails(400, "bad-video-id")
            .fails(403, "hidden")
            .fails(404, "unknown-video"),
        get("/api/v1/creators/{site}/{id}").paged().gives::<Creator>(200).fails(404, "unknown-creator"),
        get("/oembed")
            .asks("url", text())
            .query("format", text())
            .query("maxwidth", number(0, Some(u32::MAX)))
            .query("maxheight", number(0, Some(u32::MAX)))
            .gives::<Embedded>(200)
            .fails(400, "bad-request")
            .fails(404, "unknown-video")
            .fails(501, "json-only"),
    ]
}

fn sorts() -> utoipa::openapi::RefOr<utoipa::openapi::Schema> {
    one_of(&["relevance", "added", "newest", "oldest", "longest", "shortest", "views", "rating"])
}

/// Comments, danmaku, votes and reports.
pub(super) fn talk() -> Vec<Op> {
    vec![
        get("/api/v1/videos/{video}/comments")
            .gives::<talk::Comments>(200)
            .fails(403, "hidden")
            .fails(404, "unknown-video"),
        post("/api/v1/videos/{video}/comments")
            .takes::<asked::NewComment>()
            .gives::<Id>(201)
            .fails(400, "bad-text")
            .fails(403, "account-needed, not-a-member, hidden")
            .fails(404, "unknown-video, unknown-act")
            .fails(429, "too-much"),
        delete("/api/v1/comments/{act}")
            .takes::<asked::Reason>()
            .done()
            .fails(400, "bad-text")
            .fails(403, "account-needed, not-allowed, not-a-member")
            .fails(404, "unknown-act, unknown-video")
            .fails(429, "too-much"),
        get("/api/v1/videos/{video}/danmaku")
            .gives::<talk::AllDanmaku>(200)
            .fails(403, "hidden")
            .fails(404, "unknown-video"),
        post("/api/v1/videos/{video}/danmaku")
            .takes::<asked::NewDanmaku>()
            .gives::<Id>(201)
            .fails(400, "bad-text")
            .fails(403, "account-needed, not-a-member, hidden")
            .fails(404, "unknown-video")
            .fails(429, "too-much"),
        post("/api/v1/videos/{video}/vote")
            .takes::<asked::NewVote>()
            .gives::<talk::Voted>(200)
            .fails(403, "account-needed, not-a-member, hidden")
            .fails(404, "unknown-video")
            .fails(429, "too-much"),
        post("/api/v1/videos/{video}/view")
            .takes_nothing()
            .done()
            .fails(403, "hidden")
            .fails(404, "unknown-video"),
        post("/api/v1/videos/{video}/reports")
            .takes::<asked::NewReport>()
            .gives::<Id>(201)
            .fails(400, "bad-report")
            .fails(403, "account-needed, hidden")
            .fails(404, "unknown-video, unknown-act")
            .fails(429, "too-much"),
        post("/api/v1/videos/{video}/hidden")
            .takes::<asked::Hide>()
            .done()
            .fails(400, "reason-needed")
            .fails(404, "unknown-video"),
        delete("/api/v1/videos/{video}/hidden").takes_nothing().done().fails(404, "unknown-video"),
        get("/api/v1/reports")
            .query("state", one_of(&["open", "answered"]))
            .gives::<Items<talk::UserReport>>(200)
            .fails(400, "bad-option, bad-request"),
        post("/api/v1/reports/{report}")
            .takes::<asked::Answered>()
            .gives::<talk::UserReport>(200)
            .fails(400, "bad-report")
            .fails(404, "unknown-report"),
        get("/api/v1/audit").paged().gives::<Page<Action>>(200),
    ]
}
