//! Operations for accounts, uploads, and the node itself. Their descriptions are in `web/locales/api`.

use axum::http::Method;

use crate::{
    openapi::operation::{Op, bytes, delete, get, number, one_of, post, put, text},
    types::{
        Items, Nothing, asked,
        cleanup::{CleanupRules, NewCleanup},
        groups::NodeInfo,
        measures::{LeftWith, Scrubbed},
        people::{
            Account, Changed, Export, Followed, House, HousePage, Invitation, List, LoginLink,
            MadeInvitation, MadeToken, Person, Setting, Shelf, Token,
        },
        requests::{Job, Report, Rests},
        talk::{Upload, UserReport},
        videos::Video,
    },
};

/// The user's own account.
pub(super) fn account() -> Vec<Op> {
    vec![
        post("/api/v1/session")
            .takes::<asked::Credentials>()
            .gives::<Person>(200)
            .fails(401, "wrong-password")
            .fails(403, "locked")
            .fails(429, "too-many-tries"),
        post("/api/v1/people")
            .takes::<asked::NewPerson>()
            .gives::<Person>(201)
            .fails(400, "bad-person-name, bad-password, bad-account")
            .fails(403, "not-taken-in")
            .fails(409, "name-taken, account-here"),
        get("/api/v1/account").gives::<Account>(200).fails(403, "account-needed"),
        delete("/api/v1/account")
            .takes::<asked::Password>()
            .done()
            .fails(401, "wrong-password")
            .fails(403, "account-needed")
            .fails(409, "last-admin")
            .fails(429, "too-many-tries"),
        post("/api/v1/account/password")
            .takes::<asked::Passwords>()
            .done()
            .fails(400, "bad-password")
            .fails(401, "wrong-password")
            .fails(403, "account-needed")
            .fails(429, "too-many-tries"),
        get("/api/v1/account/export").gives::<Export>(200).fails(403, "account-needed, session-needed"),
        delete("/api/v1/account/session").takes_nothing().done(),
        delete("/api/v1/account/sessions/{session}")
            .takes_nothing()
            .done()
            .fails(403, "account-needed")
            .fails(404, "unknown-person"),
        get("/api/v1/account/tokens").gives::<Items<Token>>(200).fails(403, "account-needed, session-needed"),
        post("/api/v1/account/tokens")
            .takes::<asked::NewToken>()
            .gives::<MadeToken>(201)
            .fails(400, "bad-token")
            .fails(403, "account-needed, session-needed")
            .fails(409, "shelf-full"),
        delete("/api/v1/account/tokens/{token}")
            .takes_nothing()
            .done()
            .fails(403, "account-needed, session-needed")
            .fails(404, "unknown-token"),
        get("/api/v1/account/reports").gives::<Items<UserReport>>(200).fails(403, "account-needed"),
    ]
}

/// Favourites, watch history, followed searches and lists.
pub(super) fn shelves() -> Vec<Op> {
    let from = || number(0, None);
    vec![
        get("/api/v1/account/favourites")
            .query("from", from())
            .gives::<Shelf>(200)
            .fails(400, "bad-request")
            .fails(403, "account-needed"),
        put("/api/v1/account/favourites/{video}")
            .takes_nothing()
            .done()
            .fails(403, "account-needed")
            .fails(404, "unknown-video")
            .fails(409, "shelf-full"),
        delete("/api/v1/account/favourites/{video}")
            .takes_nothing()
            .done()
            .fails(403, "account-needed")
            .fails(404, "unknown-video"),
        get("/api/v1/account/history")
            .query("from", from())
            .gives::<Shelf>(200)
            .fails(400, "bad-request")
            .fails(403, "account-needed"),
        post("/api/v1/account/history").takes::<asked::Rest>().done().fails(403, "account-needed"),
        delete("/api/v1/account/history").takes_nothing().done().fails(403, "account-needed"),
        delete("/api/v1/account/history/{video}")
            .takes_nothing()
            .done()
            .fails(403, "account-needed")
            .fails(404, "unknown-video"),
        get("/api/v1/account/following").gives::<Items<Followed>>(200).fails(403, "account-needed"),
        post("/api/v1/account/following")
            .takes::<asked::Search>()
            .done()
            .fails(400, "bad-search")
            .fails(403, "account-needed")
            .fails(409, "shelf-full"),
        delete("/api/v1/account/following")
            .takes::<asked::Search>()
            .done()
            .fails(400, "bad-search")
            .fails(403, "account-needed"),
        get("/api/v1/account/following/videos").gives::<Items<Video>>(200).fails(403, "account-needed"),
        get("/api/v1/account/lists").gives::<Items<List>>(200).fails(403, "account-needed"),
        post("/api/v1/account/lists")
            .takes::<asked::NewList>()
            .gives::<List>(201)
            .fails(400, "bad-list-name, unknown-video")
            .fails(403, "account-needed")
            .fails(409, "shelf-full"),
        get("/api/v1/lists/{list}").gives::<List>(200).fails(404, "unknown-list"),
        post("/api/v1/lists/{list}")
            .takes::<asked::NewList>()
            .gives::<List>(200)
            .fails(400, "bad-list-name, unknown-video")
            .fails(403, "account-needed")
            .fails(404, "unknown-list")
            .fails(409, "shelf-full"),
        delete("/api/v1/lists/{list}")
            .takes_nothing()
            .done()
            .fails(403, "account-needed")
            .fails(404, "unknown-list"),
    ]
}

/// File uploads with the protocol tus 1.0.0.
pub(super) fn uploads() -> Vec<Op> {
    let piece = "application/offset+octet-stream";
    let version = || one_of(&["1.0.0"]);
    let spoken = ("Tus-Resumable", version());
    let offset = ("Upload-Offset", number(0, None));
    let length = ("Upload-Length", number(0, None));
    let end = ("Upload-Expires", text());
    let mut all = vec![
        get("/api/v1/uploads")
            .query("of", one_of(&["waiting"]))
            .gives::<Items<Upload>>(200)
            .fails(400, "bad-option, bad-request"),
        post("/api/v1/uploads")
            .reads("Tus-Resumable", version())
            .needs("Upload-Length", number(0, None))
            .reads("Upload-Metadata", text())
            .may_take(piece, bytes())
            .tells(201, &[spoken.clone(), offset.clone(), end.clone(), ("Location", text())])
            .fails(400, "bad-number, bad-metadata, bad-file, file-beside-video, empty-file, bad-words")
            .fails(403, "uploads-closed, too-many-uploads")
            .fails(404, "unknown-group")
            .fails(409, "wrong-offset, upload-settled")
            .fails(412, "other-version")
            .fails(413, "too-large")
            .fails(423, "upload-busy"),
        Op::new(Method::OPTIONS, "/api/v1/uploads").tells(
            204,
            &[
                spoken.clone(),
                ("Tus-Version", text()),
                ("Tus-Extension", text()),
                ("Tus-Max-Size", number(0, None)),
            ],
        ),
        Op::new(Method::HEAD, "/api/v1/uploads/{upload}")
            .tells(200, &[spoken.clone(), offset.clone(), length, end.clone(), ("Upload-Metadata", text())])
            .fails(404, "unknown-upload")
            .fails(412, "other-version"),
        Op::new(Method::PATCH, "/api/v1/uploads/{upload}")
            .reads("Tus-Resumable", version())
            .needs("Upload-Offset", number(0, None))
            .body(piece, bytes())
            .tells(204, &[spoken.clone(), offset, end])
            .fails(400, "bad-number, bad-words")
            .fails(404, "unknown-upload")
            .fails(409, "wrong-offset, upload-cut, upload-settled")
            .fails(412, "other-version")
            .fails(413, "too-large")
            .fails(415, "piece-needed")
            .fails(423, "upload-busy"),
        delete("/api/v1/uploads/{upload}")
            .tells(204, &[spoken])
            .fails(404, "unknown-upload")
            .fails(409, "upload-settled")
            .fails(412, "other-version")
            .fails(423, "upload-busy"),
    ];
    all.extend(uploaded_files());
    all
}

/// Details, content, thumbnail and approval of an upload.
fn uploaded_files() -> Vec<Op> {
    vec![
        get("/api/v1/uploads/{upload}").gives::<Upload>(200).fails(404, "unknown-upload"),
        post("/api/v1/uploads/{upload}")
            .takes::<asked::UploadWords>()
            .gives::<Upload>(200)
            .fails(400, "bad-words")
            .fails(404, "unknown-upload, unknown-group")
            .fails(409, "upload-settled")
            .fails(415, "json-needed"),
        get("/api/v1/uploads/{upload}/file")
            .gives_a(200, "*/*", bytes())
            .gives_a(206, "*/*", bytes())
            .tells(416, &[("Content-Range", text())])
            .fails(404, "unknown-upload"),
        put("/api/v1/uploads/{upload}/thumbnail")
            .body("image/jpeg", bytes())
            .body("image/png", bytes())
            .body("image/webp", bytes())
            .done()
            .fails(400, "bad-picture")
            .fails(404, "unknown-upload")
            .fails(409, "upload-settled"),
        post("/api/v1/uploads/{upload}/verdict")
            .takes::<asked::UploadVerdict>()
            .gives::<Upload>(200)
            .fails(400, "reason-needed")
            .fails(404, "unknown-upload")
            .fails(409, "upload-settled")
            .fails(415, "json-needed"),
    ]
}

/// Accounts of all users, access, and settings.
pub(super) fn house() -> Vec<Op> {
    vec![
        get("/api/v1/people").gives::<Items<Person>>(200),
        post("/api/v1/people/{person}")
            .takes::<asked::PersonChange>()
            .gives::<Person>(200)
            .fails(400, "bad-rank, bad-password")
            .fails(404, "unknown-person")
            .fails(409, "last-admin"),
        delete("/api/v1/people/{person}")
            .takes_nothing()
            .done()
            .fails(404, "unknown-person")
            .fails(409, "last-admin"),
        get("/api/v1/invitations").gives::<Items<Invitation>>(200),
        post("/api/v1/invitations")
            .takes::<asked::NewInvitation>()
            .gives::<MadeInvitation>(201)
            .fails(400, "bad-rank, bad-invitation"),
        get("/api/v1/house").gives::<House>(200),
        post("/api/v1/house").takes::<asked::NewHouse>().gives::<House>(200),
        post("/api/v1/login-links").takes_nothing().gives::<LoginLink>(200),
        get("/api/v1/pages/{page}").gives::<HousePage>(200).fails(404, "unknown-path"),
        put("/api/v1/pages/{page}")
            .takes::<asked::NewPage>()
            .done()
            .fails(400, "bad-text")
            .fails(404, "unknown-path"),
        get("/api/v1/settings").gives::<Items<Setting>>(200),
        post("/api/v1/settings")
            .takes::<asked::NewSettings>()
            .gives::<Changed>(200)
            .fails(400, "bad-setting"),
        get("/api/v1/settings/cleanup").gives::<CleanupRules>(200),
        post("/api/v1/settings/cleanup")
            .takes::<NewCleanup>()
            .gives::<CleanupRules>(200)
            .fails(400, "bad-change"),
        post("/api/v1/restart").takes_nothing().gives::<Nothing>(202),
    ]
}

/// This node.
pub(super) fn node() -> Vec<Op> {
    vec![
        get("/api/v1/node").gives::<NodeInfo>(200),
        get("/healthz").answers_with(
            200,
            utoipa::openapi::ResponseBuilder::new()
                .content("text/plain", utoipa::openapi::Content::new(Some(text())))
                .header(
                    "X-Horahora-Life",
                    utoipa::openapi::header::HeaderBuilder::new().schema(Some(text())).build(),
                )
                .build(),
        ),
        get("/api/v1/jobs").gives::<Items<Job>>(200),
        post("/api/v1/backup").takes_nothing().gives::<LeftWith>(200).fails(409, "no-keeper"),
        get("/api/v1/rest").gives::<Rests>(200),
        post("/api/v1/rest").takes::<asked::Pause>().gives::<Rests>(200).fails(400, "bad-change"),
        delete("/api/v1/rest").gives::<Rests>(200),
        get("/api/v1/scrub").gives::<Scrubbed>(200),
        post("/api/v1/scrub").takes_nothing().gives::<Scrubbed>(202),
        post("/api/v1/verify")
            .looks_into::<asked::Verified>()
            .gives::<Report>(200)
            .fails(400, "bad-video-id"),
        get("/api/v1/events").gives_a(200, "text/event-stream", text()),
        get("/api/v1/openapi.json").gives::<Nothing>(200),
    ]
}
