//! The routes of the API. Each declaration gives the router its handler, the guard its role, and the OpenAPI document its
//! operation. The descriptions are in `web/locales/api`.

use axum::http::Method;
use horahora_protocol::car::MEDIA_TYPE as CAR;
use horahora_web_services::services::corrections::{Correction, NewCorrection};
use horahora_web_services::services::group_mirrors::{
    EndedMirror, MirrorEnd, MirrorList, NewMirror, NewMirrorConsent,
};
use horahora_web_services::services::takeovers::{NewTakeover, TakeoverSummary};
use horahora_web_services::{
    auth::rights::{
        Need::{Admin, Anyone, Moderator, Trusted, Viewer, Watching},
        Routes, Subject,
    },
    oembed::{
        Embedded, {self},
    },
    services::{
        approvals::Judgement,
        blocks::{BlockUndoing, NewBlock},
        bulk::{BulkOptions, NewSelection},
        cleaner::Deletion,
        decisions::NewMeasure,
        encrypted_copies::{EncryptedChange, EncryptedStatus},
        file_versions::{ConfirmVersions, VersionChange},
        follow_links::{FollowPreview, MadeFollowLink},
        lending::GroupCookies,
        list_checks::ListCheck,
        logins::NewToken,
        memberships::TicketPreview,
        publishing::NewAudience,
        reports::Reported,
        settings::PageText,
        volunteering::{NewOffer, OfferChange, Volunteers},
    },
};
use utoipa::openapi::{Content, ResponseBuilder, header::HeaderBuilder};

use crate::{
    account, approvals, blocks, budgets, car, cleanup, comments, deletion, encrypted_copies, events, folders,
    group_cookies, group_mirrors, group_viewers, groups, handover, health, imports, inspect, jobs, library,
    list_checks, lists, lookup, measures, metrics, node, nodes,
    openapi::{
        operation::{Op, bytes, delete, get, number, one_of, post, put, switch, text},
        {self},
    },
    people, progress, proofs, reply_codes, reports, requests, safety, search, settings, sharing, sites,
    types::{
        Id, Items, Nothing, Page,
        approvals::{Judged, Queue},
        blocks::{Block, BlockEffect, Unblocked},
        bodies,
        cleanup::{CleanupRules, NewCleanup},
        folders::{FolderChange, ImportedFolder},
        groups::{
            AddedNode, Audit, Brought, GroupState, GroupViewers, Has, HolderState, Joined, Left, MadeGroup,
            MadeTicket, Member, NewGroupViewers, NodeInfo, Nodes, Outlook, Policy, Rules, Waits,
        },
        imports::ImportPreview,
        lookup::{CheckRecovery, CopyLookup, NewListCheck, NewRecovery},
        measures::{Freed, Health, LeftWith, Log, Measures, Replies, Scrubbed, Threshold, Weight, Word},
        people::{
            Account, Action, Changed, Export, Followed, House, HousePage, Invitation, List, LoginLink,
            MadeInvitation, MadeToken, Person, Setting, Shelf, Token,
        },
        progress::{KeptPositions, PlaybackReport, Position, Positions},
        requests::{Inspected, Job, Report, Request, RequestedVideo, Rests, Site, SiteTest, SpaceEstimate},
        safety::{
            ArchiveSafety, Audience, DeletionProgress, HandoverProgress, LinkAudience, PublicContent,
            SafetyDecision, Withdrawal, Withdrawn,
        },
        selections::VideoSelection,
        talk::{AllDanmaku, Comments, Upload, UserReport, Voted},
        video_history::VideoChanges,
        videos::{Creator, Found, Imported, Video, VideoInFull},
    },
    uploads, video_history, videos,
};
use crate::{
    file_versions,
    types::file_versions::{ChangedVideos, ConfirmedVersions, FileVersions},
};
use crate::{
    storage,
    types::storage::{ImportSpace, StorageChange, StorageStatus},
};

/// A tag with its operations, and the keys of its title and description in the locale files.
pub(crate) struct Part {
    pub(crate) tag: &'static str,
    pub(crate) title: &'static str,
    pub(crate) about: &'static str,
    pub(crate) operations: fn() -> Vec<Op>,
}

const fn part(
    tag: &'static str,
    title: &'static str,
    about: &'static str,
    operations: fn() -> Vec<Op>,
) -> Part {
    Part { tag, title, about, operations }
}

/// The tags, in the order in which the web page shows them.
pub(crate) const PARTS: [Part; 13] = [
    part("Videos", "api-videos", "api-videos-about", || {
        videos().into_iter().chain(searches()).chain(selections()).collect()
    }),
    part("Requests", "api-requests", "api-requests-about", || {
        requests().into_iter().chain(filters()).chain(missing_videos()).collect()
    }),
    part("Approvals and sites", "api-approvals", "api-approvals-about", approvals),
    part("Talk", "api-talk", "api-talk-about", talk),
    part("Measures", "api-measures", "api-measures-about", measures),
    part("Uploads", "api-uploads", "api-uploads-about", || {
        uploads().into_iter().chain(donations()).collect()
    }),
    part("Account", "api-account", "api-account-about", account),
    part("Shelves and lists", "api-shelves", "api-shelves-about", shelves),
    part("Shared and suggested links", "api-share-links", "api-share-links-about", share_links),
    part("Playback", "api-playback", "api-playback-about", progress),
    part("House", "api-house", "api-house-about", house),
    part("Groups", "api-groups", "api-groups-about", groups),
    part("Node", "api-node", "api-node-about", node),
];

/// Paths where only admins learn that a route does not exist.
const ADMIN_PATHS: [&str; 14] = [
    "/api/v1/archive.car/..",
    "/api/v1/backup/..",
    "/api/v1/health/..",
    "/api/v1/house/..",
    "/api/v1/imports/..",
    "/api/v1/invitations/..",
    "/api/v1/logs/..",
    "/api/v1/people/..",
    "/api/v1/rest/..",
    "/api/v1/restart/..",
    "/api/v1/scrub/..",
    "/api/v1/settings/..",
    "/api/v1/sharing/..",
    "/api/v1/sites/..",
];

/// All routes of the OpenAPI document.
pub fn all() -> Routes {
    let operations = PARTS.iter().flat_map(|part| (part.operations)());
    operations
        .map(|operation| operation.route)
        .fold(Routes::default(), Routes::merge)
        .unrouted(&["/healthz", "/api/v1/session"], Anyone, Anyone)
        .unrouted(&["/api/v1/account/..", "/api/v1/uploads/.."], Viewer, Viewer)
        .unrouted(&["/api/v1/inspect", "/api/v1/videos/{video}/who"], Trusted, Trusted)
        .unrouted(&["/api/v1/requests/.."], Watching, Moderator)
        .unrouted(&["/api/v1/audit", "/api/v1/tags", "/api/v1/reports/.."], Moderator, Moderator)
        .unrouted(&["/api/v1/uploads/{upload}/verdict"], Moderator, Moderator)
        .unrouted(&["/api/v1/measures/.."], Moderator, Admin)
        .unrouted(&ADMIN_PATHS, Admin, Admin)
}

/// The documentation of the API and the metrics. They pass the same middleware as pages.
pub fn pages() -> Routes {
    Routes::default().get("/api", Watching, openapi::page).get("/metrics", Admin, metrics::metrics).unrouted(
        &["/metrics"],
        Admin,
        Admin,
    )
}

/// Errors of a URL that cannot be archived.
const LINK_ERRORS: &str =
    "not-a-url, several-links, url-too-long, unsupported-scheme, credentials-in-url, private-address";

/// Actions for many videos at once. Each action also needs the role that it needs for one video.
fn selections() -> Vec<Op> {
    use crate::selections::{export, preview, show, start, stop};
    vec![
        post("/api/v1/selections", Viewer, preview)
            .takes::<NewSelection>()
            .gives::<VideoSelection>(201)
            .fails(400, "bad-selection, bad-search")
            .fails(403, "account-needed")
            .fails(409, "many-selections, nothing-to-free"),
        get("/api/v1/selections/{selection}", Viewer.of(Subject::Record), show)
            .gives::<VideoSelection>(200)
            .fails(404, "unknown-selection"),
        post("/api/v1/selections/{selection}/start", Viewer.of(Subject::Record), start)
            .takes::<BulkOptions>()
            .gives::<VideoSelection>(202)
            .fails(400, "bad-change, bad-list-name, reason-needed")
            .fails(404, "unknown-selection, unknown-list, unknown-group")
            .fails(409, "already-started, shelf-full"),
        post("/api/v1/selections/{selection}/stop", Viewer.of(Subject::Record), stop)
            .gives::<VideoSelection>(202)
            .fails(404, "unknown-selection"),
        get("/api/v1/selections/{selection}/archive.car", Admin.of(Subject::Record), export)
            .gives_a(200, CAR, bytes())
            .fails(400, "bad-change")
            .fails(404, "unknown-selection"),
    ]
}

/// The videos that the filters of a request leave out.
fn filters() -> Vec<Op> {
    vec![
        get("/api/v1/requests/{request}/filtered", Watching.of(Subject::Request), requests::left_out)
            .paged()
            .gives::<Page<RequestedVideo>>(200),
        post("/api/v1/requests/{request}/take", Moderator.of(Subject::Request), requests::take)
            .checks::<bodies::TakenVideos>()
            .gives::<Request>(202)
            .fails(400, "not-listed, bad-option")
            .fails(403, "not-a-member, not-allowed"),
    ]
}

/// Requests to archive videos, imports, exports and information about URLs.
fn requests() -> Vec<Op> {
    vec![
        get("/api/v1/requests", Watching, requests::list).paged().gives::<Page<Request>>(200),
        post("/api/v1/requests", Trusted, requests::submit)
            .checks::<bodies::NewRequest>()
            .gives::<crate::types::requests::Requested>(202)
            .fails(400, LINK_ERRORS)
            .fails(400, "missing-url, bad-option")
            .fails(403, "not-a-member, not-allowed")
            .fails(404, "unknown-group"),
        get("/api/v1/requests/{request}", Watching.of(Subject::Request), requests::one).gives::<Request>(200),
        post("/api/v1/requests/{request}", Moderator.of(Subject::Request), requests::change)
            .checks::<bodies::RequestChange>()
            .gives::<Request>(200)
            .fails(400, "bad-stand, bad-option")
            .fails(403, "not-a-member, not-allowed"),
        delete("/api/v1/requests/{request}", Moderator.of(Subject::Request), requests::remove)
            .gives::<Nothing>(200)
            .fails(403, "not-a-member, not-allowed"),
        get("/api/v1/requests/{request}/videos", Watching.of(Subject::Request), requests::videos)
            .paged()
            .gives::<Page<RequestedVideo>>(200),
        post("/api/v1/requests/{request}/retry", Moderator.of(Subject::Request), requests::retry)
            .gives::<Request>(202),
        get("/api/v1/subscriptions", Viewer, crate::subscriptions::list)
            .paged()
            .gives::<Page<crate::types::subscriptions::Subscription>>(200),
        post("/api/v1/subscriptions", Trusted, crate::subscriptions::follow)
            .checks::<crate::types::subscriptions::NewSubscription>()
            .gives::<crate::types::requests::Requested>(202)
            .fails(400, LINK_ERRORS)
            .fails(400, "missing-url, unsupported-source, bad-option")
            .fails(403, "not-a-member, not-allowed")
            .fails(404, "unknown-group"),
        delete("/api/v1/subscriptions", Viewer, crate::subscriptions::unfollow)
            .asks("id", text())
            .done()
            .fails(403, "rank-needed, not-a-member"),
        get("/api/v1/imports", Admin, imports::preview)
            .asks("dir", text())
            .query("group", text())
            .gives::<ImportPreview>(200)
            .fails(400, "no-such-folder")
            .fails(403, "not-a-member")
            .fails(404, "unknown-group")
            .fails(502, "site-failed"),
        get("/api/v1/imports/audience", Admin, imports::audience)
            .query("dir", text())
            .query("group", text())
            .gives::<crate::types::imports::ImportAudience>(200)
            .fails(400, "no-such-folder")
            .fails(404, "unknown-group"),
        get("/api/v1/imports/space", Admin, storage::import_space)
            .asks("dir", text())
            .query("in_place", text())
            .gives::<ImportSpace>(200)
            .fails(400, "no-such-folder"),
        post("/api/v1/imports", Admin, imports::import)
            .checks::<bodies::Import>()
            .gives::<Id>(202)
            .fails(400, "no-such-folder, not-in-place")
            .fails(403, "not-a-member")
            .fails(404, "unknown-group"),
        get("/api/v1/folders", Admin, folders::list).gives::<Items<ImportedFolder>>(200),
        post("/api/v1/folders", Admin, folders::change)
            .checks::<FolderChange>()
            .gives::<Items<ImportedFolder>>(200)
            .fails(400, "bad-change, no-such-folder")
            .fails(403, "not-a-member")
            .fails(409, "group-work, no-intact-copy, version-not-safe"),
        get("/api/v1/archive.car", Admin, car::export)
            .query("q", text())
            .query("group", text())
            .gives_a(200, CAR, bytes())
            .fails(400, "bad-search"),
        post("/api/v1/archive.car", Admin, car::import)
            .query("group", text())
            .body(CAR, bytes())
            .gives::<Imported>(200)
            .fails(400, "bad-car, bad-request")
            .fails(403, "not-a-member")
            .fails(404, "unknown-group"),
        // Not for visitors, because it starts a process.
        get("/api/v1/inspect", Trusted, inspect::inspect)
            .asks("url", text())
            .query("offline", switch())
            .gives::<Inspected>(200)
            .fails(400, LINK_ERRORS)
            .fails(400, "bad-request")
            .fails(502, "site-failed")
            .fails(503, "tools-not-ready"),
        post("/api/v1/estimate", Trusted, inspect::check_space)
            .takes::<bodies::PlannedRequests>()
            .gives::<SpaceEstimate>(200)
            .fails(404, "unknown-group"),
    ]
}

/// Approval of videos, and source sites.
fn approvals() -> Vec<Op> {
    vec![
        get("/api/v1/approvals", Moderator, approvals::queue)
            .query("group", text())
            .query("category", text())
            .query("q", text())
            .query("limit", number(1, Some(1_000)))
            .query("step", one_of(&["fetch", "show"]))
            .query("all_standing", switch())
            .gives::<Queue>(200)
            .fails(400, "bad-request, bad-verdict")
            .fails(404, "unknown-group"),
        post("/api/v1/approvals", Moderator, approvals::judge)
            .checks::<Judgement>()
            .gives::<Judged>(200)
            .fails(400, "bad-verdict")
            .fails(403, "not-allowed")
            .fails(403, "not-a-member")
            .fails(404, "unknown-group"),
        get("/api/v1/blocks", Moderator, blocks::list)
            .query("group", text())
            .gives::<Items<Block>>(200)
            .fails(404, "unknown-group"),
        post("/api/v1/blocks", Admin, blocks::block)
            .checks::<NewBlock>()
            .gives::<BlockEffect>(200)
            .fails(400, "bad-block, bad-verdict")
            .fails(403, "not-allowed")
            .fails(404, "unknown-group")
            .fails(409, "several-groups, not-in-group"),
        post("/api/v1/blocks/preview", Admin, blocks::preview)
            .checks::<NewBlock>()
            .gives::<BlockEffect>(200)
            .fails(400, "bad-block, bad-verdict")
            .fails(403, "not-allowed")
            .fails(404, "unknown-group")
            .fails(409, "several-groups, not-in-group"),
        post("/api/v1/blocks/undo", Admin, blocks::undo)
            .checks::<BlockUndoing>()
            .gives::<Unblocked>(200)
            .fails(400, "bad-block, bad-verdict")
            .fails(403, "not-allowed")
            .fails(404, "unknown-group")
            .fails(409, "several-groups, not-blocked"),
        get("/api/v1/sites", Admin, sites::list).gives::<Items<Site>>(200),
        put("/api/v1/sites/{site}/cookies", Admin.of(Subject::Name), sites::keep_cookies)
            .checks::<bodies::Cookies>()
            .done()
            .fails(400, "bad-site, bad-cookies"),
        delete("/api/v1/sites/{site}/cookies", Admin.of(Subject::Name), sites::forget_cookies)
            .done()
            .fails(400, "bad-site"),
        post("/api/v1/sites/{site}/resume", Admin.of(Subject::Name), sites::resume).done(),
        post("/api/v1/sites/{site}/test", Admin.of(Subject::Name), sites::test)
            .gives::<SiteTest>(200)
            .fails(400, "bad-site"),
    ]
}

/// Videos with their copies and creators, search, and embedding.
fn videos() -> Vec<Op> {
    vec![
        get("/api/v1/videos", Watching, videos::videos)
            .paged()
            .query("safety", one_of(&["lost", "last-copy", "too-few", "safe"]))
            .fails(400, "bad-safety")
            .fails(403, "rank-needed")
            .gives::<Page<Video>>(200),
        get("/api/v1/videos/{video}", Watching.of(Subject::Video), videos::video).gives::<VideoInFull>(200),
        delete("/api/v1/videos/{video}", Admin.of(Subject::Video), deletion::start)
            .query("wait_s", number(0, Some(3600)))
            .gives::<DeletionProgress>(202)
            .takes::<Deletion>()
            .gives::<Freed>(200)
            .fails(400, "reason-needed")
            .fails(409, "last-copy, video-wanted, busy, deletion-cancelled"),
        get("/api/v1/videos/{video}/deletion", Admin.of(Subject::Video), deletion::show)
            .gives::<DeletionProgress>(200),
        delete("/api/v1/videos/{video}/deletion", Admin.of(Subject::Video), deletion::cancel)
            .gives::<DeletionProgress>(200),
        post("/api/v1/videos/{video}/keep", Admin.of(Subject::Video), videos::keep)
            .gives::<Id>(202)
            .fails(409, "given-up"),
        delete("/api/v1/videos/{video}/keep", Admin.of(Subject::Video), videos::let_go).gives::<Id>(200),
        get("/api/v1/videos/{video}/history", Watching.of(Subject::Video), video_history::history)
            .gives::<VideoChanges>(200),
        post("/api/v1/videos/{video}/details", Trusted.of(Subject::Video), videos::correct)
            .takes::<horahora_web_services::services::video_details::NewDetails>()
            .gives::<Id>(200)
            .fails(400, "bad-details")
            .fails(403, "not-uploader")
            .fails(409, "not-editable"),
        post("/api/v1/videos/{video}/import-next", Trusted.of(Subject::AnyVideo), imports::import_next)
            .gives::<Id>(202)
            .fails(404, "unknown-video"),
        post("/api/v1/videos/{video}/look", Moderator.of(Subject::Video), videos::look)
            .gives::<Id>(202)
            .fails(409, "not-captured-here"),
        post("/api/v1/videos/{video}/redo", Admin.of(Subject::Video), videos::redo)
            .gives::<Id>(202)
            .fails(409, "not-captured-here"),
        post("/api/v1/videos/{video}/prepare", Admin.of(Subject::Video), videos::prepare)
            .gives::<Id>(202)
            .fails(409, "not-captured-here"),
        get("/api/v1/videos/{video}/holders", Watching.of(Subject::Video), proofs::holders)
            .gives_list::<HolderState>(),
        // Not for visitors, because it contacts all other nodes.
        get("/api/v1/videos/{video}/who", Trusted.of(Subject::AnyVideo), groups::who)
            .gives_list::<Has>()
            .fails(400, "bad-video-id"),
        get("/api/v1/wanted", Trusted, crate::wanted::list)
            .paged()
            .gives::<Page<crate::types::wanted::WantedVideo>>(200),
        delete("/api/v1/wanted/{video}", Trusted.of(Subject::Record), crate::wanted::remove).done(),
        get("/api/v1/list-check", Trusted, list_checks::last)
            .gives::<ListCheck>(200)
            .fails(404, "unknown-check"),
        post("/api/v1/list-check", Trusted, list_checks::start)
            .takes::<NewListCheck>()
            .gives::<ListCheck>(202)
            .fails(400, "empty-list")
            .fails(409, "busy"),
        delete("/api/v1/list-check", Trusted, list_checks::delete).done().fails(409, "busy"),
        post("/api/v1/list-check/cancel", Trusted, list_checks::cancel)
            .gives::<ListCheck>(202)
            .fails(404, "unknown-check"),
        post("/api/v1/list-check/resume", Trusted, list_checks::resume)
            .gives::<ListCheck>(202)
            .fails(404, "unknown-check")
            .fails(409, "busy"),
        post("/api/v1/list-check/recover", Trusted, list_checks::recover)
            .takes::<CheckRecovery>()
            .gives::<ListCheck>(202)
            .fails(404, "unknown-check")
            .fails(409, "busy"),
        get("/api/v1/videos/{video}/lookup", Trusted.of(Subject::AnyVideo), lookup::last)
            .gives::<CopyLookup>(200),
        post("/api/v1/videos/{video}/lookup", Trusted.of(Subject::AnyVideo), lookup::run)
            .gives::<CopyLookup>(200),
        post("/api/v1/videos/{video}/recover", Trusted.of(Subject::AnyVideo), lookup::recover)
            .takes::<NewRecovery>()
            .gives::<CopyLookup>(202)
            .fails(400, "bad-cid")
            .fails(404, "unknown-copy")
            .fails(409, "not-requested, video-removed, busy"),
        get("/oembed", Watching, oembed::oembed)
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

fn searches() -> Vec<Op> {
    vec![
        get("/api/v1/search/suggestions", Watching, search::suggestions)
            .query("q", text())
            .gives::<crate::types::search::SearchSuggestions>(200),
        get("/api/v1/search", Watching, search::list)
            .query("q", text())
            .query("site", text())
            .query("by", text())
            .query("creator", text())
            .query("tag", text())
            .query("playlist", text())
            .query("safety", one_of(&["lost", "last-copy", "too-few", "safe"]))
            .query("unwatched", one_of(&["0", "1"]))
            .fails(403, "account-needed")
            .fails(404, "unknown-request")
            .query("group", text())
            .query("mirrored", one_of(&["0", "1"]))
            .query("length", one_of(&["any", "short", "middle", "long"]))
            .query("from", number(1970, Some(9999)))
            .query("to", number(1970, Some(9999)))
            .query("gone", one_of(&["0", "1"]))
            .query("deleted", one_of(&["0", "1"]))
            .query("listed", one_of(&["0", "1", "only"]))
            .query(
                "sort",
                one_of(&[
                    "relevance",
                    "added",
                    "newest",
                    "oldest",
                    "longest",
                    "shortest",
                    "views",
                    "rating",
                    "site-views",
                    "title",
                ]),
            )
            .query("correct", one_of(&["0", "1"]))
            .query("complete", one_of(&["0", "1"]))
            .query("page", number(1, None))
            .query("limit", number(1, Some(200)))
            .gives::<Found>(200)
            .fails(400, "bad-search"),
        collection_list(get("/api/v1/creators", Watching, crate::collections::creators)),
        collection_list(get("/api/v1/tags", Watching, crate::collections::tags)),
        collection_list(get("/api/v1/playlists", Watching, crate::collections::playlists)),
        get("/api/v1/creators/{site}/{id}", Watching.of(Subject::Record), search::creator)
            .paged()
            .gives::<Creator>(200)
            .fails(404, "unknown-creator"),
    ]
}

fn collection_list(operation: Op) -> Op {
    operation
        .query("q", text())
        .query("sort", one_of(&["videos", "size", "name"]))
        .query("page", number(1, None))
        .query("limit", number(1, Some(200)))
        .gives::<crate::types::collections::Collections>(200)
        .fails(400, "bad-search")
}

/// Comments, danmaku, votes and reports.
fn talk() -> Vec<Op> {
    vec![
        get("/api/v1/videos/{video}/comments", Watching.of(Subject::Video), comments::comments)
            .gives::<Comments>(200),
        post("/api/v1/videos/{video}/comments", Viewer.of(Subject::Video), comments::comment)
            .takes::<bodies::NewComment>()
            .gives::<Id>(201)
            .fails(400, "bad-text")
            .fails(403, "account-needed, not-a-member")
            .fails(404, "unknown-act")
            .fails(409, "destination-changed")
            .fails(429, "too-much"),
        delete("/api/v1/comments/{act}", Viewer.of(Subject::Record), comments::remove_comment)
            .takes::<bodies::Reason>()
            .done()
            .fails(400, "bad-text")
            .fails(403, "account-needed, not-a-member")
            .fails(404, "unknown-act, unknown-video")
            .fails(429, "too-much"),
        get("/api/v1/videos/{video}/danmaku", Watching.of(Subject::Video), comments::danmaku)
            .gives::<AllDanmaku>(200),
        post("/api/v1/videos/{video}/danmaku", Viewer.of(Subject::Video), comments::add_danmaku)
            .takes::<bodies::NewDanmaku>()
            .gives::<Id>(201)
            .fails(400, "bad-text")
            .fails(403, "account-needed, not-a-member")
            .fails(409, "destination-changed")
            .fails(429, "too-much"),
        post("/api/v1/videos/{video}/vote", Viewer.of(Subject::Video), comments::vote)
            .takes::<bodies::NewVote>()
            .gives::<Voted>(200)
            .fails(403, "account-needed, not-a-member")
            .fails(409, "destination-changed")
            .fails(429, "too-much"),
        post("/api/v1/videos/{video}/view", Watching.of(Subject::Video), comments::view).done(),
        post("/api/v1/videos/{video}/reports", Watching.of(Subject::Video), reports::report)
            .takes::<Reported>()
            .gives::<Id>(201)
            .fails(400, "bad-report")
            .fails(403, "account-needed")
            .fails(404, "unknown-act")
            .fails(429, "too-much"),
        post("/api/v1/videos/{video}/hidden", Moderator.of(Subject::AnyVideo), measures::hide)
            .takes::<bodies::Hide>()
            .done()
            .fails(400, "reason-needed"),
        delete("/api/v1/videos/{video}/hidden", Moderator.of(Subject::AnyVideo), measures::show).done(),
        get("/api/v1/reports", Moderator, reports::list)
            .query("state", one_of(&["open", "answered"]))
            .gives::<Items<UserReport>>(200)
            .fails(400, "bad-option, bad-request"),
        post("/api/v1/reports/{report}", Moderator.of(Subject::Record), reports::answer)
            .takes::<bodies::Answered>()
            .gives::<UserReport>(200)
            .fails(400, "bad-report"),
        get("/api/v1/audit", Moderator, measures::log).paged().gives::<Page<Action>>(200),
    ]
}

/// Moderation measures, health and logs.
fn measures() -> Vec<Op> {
    vec![
        get("/api/v1/measures", Moderator, measures::list).gives::<Measures>(200),
        post("/api/v1/measures", Moderator, measures::decide)
            .takes::<NewMeasure>()
            .done()
            .fails(400, "bad-change, reason-needed, bad-video-id, bad-creator, bad-node-id")
            .fails(403, "not-a-member")
            .fails(404, "unknown-video")
            .fails(409, "myself"),
        post("/api/v1/tags", Moderator, measures::correct_tags)
            .takes::<bodies::Corrected>()
            .done()
            .fails(400, "bad-choice, reason-needed")
            .fails(403, "not-a-member")
            .fails(404, "unknown-video"),
        post("/api/v1/videos/{video}/adult", Viewer.of(Subject::Video), measures::mark_adult).done(),
        delete("/api/v1/videos/{video}/adult", Moderator.of(Subject::Video), measures::clear_adult).done(),
        get("/api/v1/measures/lists/{node}", Moderator.of(Subject::Record), measures::words)
            .gives::<Items<Word>>(200)
            .fails(400, "bad-node-id"),
        put("/api/v1/measures/lists/{node}", Admin.of(Subject::Record), measures::weigh)
            .takes::<Weight>()
            .done()
            .fails(400, "bad-node-id, bad-weight")
            .fails(409, "myself"),
        put("/api/v1/measures/threshold", Admin, measures::threshold)
            .takes::<Threshold>()
            .done()
            .fails(400, "bad-weight"),
        get("/api/v1/videos/{video}/replies", Watching.of(Subject::Video), comments::replies)
            .gives::<Replies>(200)
            .fails(404, "unknown-blob"),
        get("/api/v1/health", Admin, health::api).gives::<Health>(200),
        get("/api/v1/backup", Admin, health::download)
            .gives_a(200, "application/gzip", bytes())
            .fails(403, "session-needed"),
        get("/api/v1/logs", Admin, health::logs)
            .query("level", one_of(&["error", "warn", "info", "debug", "trace"]))
            .query("q", text())
            .query("before", number(0, None))
            .gives::<Log>(200)
            .fails(400, "bad-level, bad-request"),
    ]
}

/// The user's own account.
fn account() -> Vec<Op> {
    vec![
        post("/api/v1/session", Anyone, account::api_log_in)
            .takes::<bodies::Credentials>()
            .gives::<Person>(200)
            .fails(401, "wrong-password")
            .fails(429, "too-many-tries"),
        post("/api/v1/people", Anyone, account::api_sign_up)
            .takes::<bodies::NewPerson>()
            .gives::<Person>(201)
            .fails(400, "bad-person-name, bad-password, bad-account")
            .fails(403, "not-taken-in")
            .fails(409, "name-taken, account-here"),
        get("/api/v1/account", Viewer, account::mine).gives::<Account>(200),
        delete("/api/v1/account", Viewer, account::remove)
            .takes::<bodies::Password>()
            .done()
            .fails(401, "wrong-password")
            .fails(409, "last-admin")
            .fails(429, "too-many-tries"),
        post("/api/v1/account/password", Viewer, account::api_password)
            .takes::<bodies::Passwords>()
            .done()
            .fails(400, "bad-password")
            .fails(401, "wrong-password")
            .fails(429, "too-many-tries"),
        get("/api/v1/account/export", Viewer, account::export)
            .gives::<Export>(200)
            .fails(403, "session-needed"),
        delete("/api/v1/account/session", Viewer, account::api_log_out).done(),
        delete("/api/v1/account/sessions/{session}", Viewer.of(Subject::Record), account::end_session)
            .done()
            .fails(404, "unknown-person"),
        get("/api/v1/account/tokens", Viewer, account::tokens)
            .gives::<Items<Token>>(200)
            .fails(403, "session-needed"),
        post("/api/v1/account/tokens", Viewer, account::make_token)
            .takes::<NewToken>()
            .gives::<MadeToken>(201)
            .fails(400, "bad-token")
            .fails(403, "session-needed")
            .fails(409, "shelf-full"),
        delete("/api/v1/account/tokens/{token}", Viewer.of(Subject::Record), account::revoke_token)
            .done()
            .fails(403, "session-needed"),
        get("/api/v1/account/reports", Viewer, reports::mine).gives::<Items<UserReport>>(200),
    ]
}

/// Share links, and links that users suggest.
fn share_links() -> Vec<Op> {
    use crate::{
        share_links, suggested_links,
        types::share_links::{
            NewShareLink, NewSuggestedLink, ShareLink, SuggestedLink, SuggestedLinkDecision,
        },
    };
    vec![
        get("/api/v1/share-links", Viewer, share_links::list).paged().gives::<Page<ShareLink>>(200),
        post("/api/v1/share-links", Trusted, share_links::create)
            .takes::<NewShareLink>()
            .gives::<ShareLink>(201)
            .fails(400, "bad-share-link")
            .fails(403, "may-not-share")
            .fails(404, "unknown-video, unknown-list")
            .fails(409, "many-share-links"),
        delete("/api/v1/share-links/{link}", Viewer.of(Subject::Record), share_links::revoke)
            .done()
            .fails(404, "unknown-share-link"),
        get("/api/v1/account/suggested-links", Viewer, suggested_links::mine)
            .gives::<Items<SuggestedLink>>(200),
        post("/api/v1/account/suggested-links", Viewer, suggested_links::suggest)
            .takes::<NewSuggestedLink>()
            .gives::<SuggestedLink>(201)
            .fails(400, LINK_ERRORS)
            .fails(409, "many-suggested-links"),
        get("/api/v1/suggested-links", Moderator, suggested_links::waiting)
            .gives::<Items<SuggestedLink>>(200),
        post("/api/v1/suggested-links/{link}", Moderator.of(Subject::Record), suggested_links::decide)
            .takes::<SuggestedLinkDecision>()
            .done()
            .fails(400, LINK_ERRORS)
            .fails(403, "not-a-member")
            .fails(404, "unknown-suggested-link, unknown-group"),
    ]
}

/// Favourites, watch history, followed searches and lists.
fn shelves() -> Vec<Op> {
    vec![
        get("/api/v1/account/favourites", Viewer, library::favourites).paged_by_offset().gives::<Shelf>(200),
        put("/api/v1/account/favourites/{video}", Viewer.of(Subject::Record), library::keep_favourite)
            .done()
            .fails(409, "shelf-full"),
        delete("/api/v1/account/favourites/{video}", Viewer.of(Subject::Record), library::drop_favourite)
            .done(),
        get("/api/v1/account/history", Viewer, library::history).paged_by_offset().gives::<Shelf>(200),
        post("/api/v1/account/history", Viewer, library::rest).takes::<bodies::Rest>().done(),
        delete("/api/v1/account/history", Viewer, library::clear_history).done(),
        delete("/api/v1/account/history/{video}", Viewer.of(Subject::Record), library::forget).done(),
        get("/api/v1/account/following", Viewer, library::followed).gives::<Items<Followed>>(200),
        post("/api/v1/account/following", Viewer, library::follow)
            .takes::<bodies::Search>()
            .done()
            .fails(400, "bad-search")
            .fails(409, "shelf-full"),
        delete("/api/v1/account/following", Viewer, library::unfollow)
            .takes::<bodies::Search>()
            .done()
            .fails(400, "bad-search"),
        get("/api/v1/account/following/videos", Viewer, library::followed_videos).gives::<Items<Video>>(200),
        get("/api/v1/account/lists", Viewer, lists::mine).gives::<Items<List>>(200),
        post("/api/v1/account/lists", Viewer, lists::api_make)
            .takes::<bodies::NewList>()
            .gives::<List>(201)
            .fails(400, "bad-list-name, unknown-video")
            .fails(409, "shelf-full"),
        get("/api/v1/lists/{list}", Watching.of(Subject::Record), lists::one).gives::<List>(200),
        post("/api/v1/lists/{list}", Viewer.of(Subject::Record), lists::api_change)
            .takes::<bodies::NewList>()
            .gives::<List>(200)
            .fails(400, "bad-list-name, unknown-video")
            .fails(403, "account-needed")
            .fails(409, "shelf-full"),
        delete("/api/v1/lists/{list}", Viewer.of(Subject::Record), lists::remove)
            .done()
            .fails(403, "account-needed"),
    ]
}

/// Uploads that are offered as the missing videos of a group.
fn donations() -> Vec<Op> {
    use crate::{
        donations,
        types::donations::{Candidate, NewCandidate},
    };
    vec![
        get("/api/v1/candidates", Viewer, donations::list).gives::<Items<Candidate>>(200),
        post("/api/v1/candidates", Viewer, donations::begin)
            .takes::<NewCandidate>()
            .gives::<Candidate>(201)
            .fails(400, "bad-file, file-beside-video, empty-file, bad-words")
            .fails(403, "uploads-closed, too-many-uploads")
            .fails(404, "unknown-video")
            .fails(409, "no-donations")
            .fails(413, "too-large"),
        post("/api/v1/candidates/{upload}/verdict", Admin.of(Subject::Record), donations::judge)
            .takes::<bodies::UploadVerdict>()
            .gives::<Candidate>(200)
            .fails(400, "reason-needed")
            .fails(403, "not-allowed")
            .fails(404, "unknown-upload")
            .fails(409, "upload-settled, not-missing, busy")
            .fails(423, "upload-busy"),
        delete("/api/v1/groups/{group}/wanted/{video}/acceptance", Admin.of(Subject::Group), donations::undo)
            .done()
            .fails(403, "not-allowed")
            .fails(404, "unknown-group, unknown-video"),
    ]
}

/// File uploads with the protocol tus 1.0.0, and their details, content, thumbnail and approval.
fn uploads() -> Vec<Op> {
    let piece = "application/offset+octet-stream";
    let version = || one_of(&["1.0.0"]);
    let spoken = ("Tus-Resumable", version());
    let offset = ("Upload-Offset", number(0, None));
    let length = ("Upload-Length", number(0, None));
    let end = ("Upload-Expires", text());
    vec![
        get("/api/v1/uploads", Viewer, uploads::list)
            .query("of", one_of(&["waiting"]))
            .gives::<Items<Upload>>(200)
            .fails(400, "bad-option, bad-request"),
        post("/api/v1/uploads", Viewer, uploads::begin)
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
        Op::new(Method::OPTIONS, "/api/v1/uploads", Viewer, uploads::supported_versions).tells(
            204,
            &[
                spoken.clone(),
                ("Tus-Version", text()),
                ("Tus-Extension", text()),
                ("Tus-Max-Size", number(0, None)),
            ],
        ),
        Op::new(Method::HEAD, "/api/v1/uploads/{upload}", Viewer.of(Subject::Record), uploads::head)
            .tells(200, &[spoken.clone(), offset.clone(), length, end.clone(), ("Upload-Metadata", text())])
            .fails(412, "other-version"),
        Op::new(Method::PATCH, "/api/v1/uploads/{upload}", Viewer.of(Subject::Record), uploads::append)
            .reads("Tus-Resumable", version())
            .needs("Upload-Offset", number(0, None))
            .body(piece, bytes())
            .tells(204, &[spoken.clone(), offset, end])
            .fails(400, "bad-number, bad-words")
            .fails(409, "wrong-offset, upload-cut, upload-settled")
            .fails(412, "other-version")
            .fails(413, "too-large")
            .fails(415, "piece-needed")
            .fails(423, "upload-busy"),
        delete("/api/v1/uploads/{upload}", Viewer.of(Subject::Record), uploads::remove)
            .tells(204, &[spoken])
            .fails(409, "upload-settled")
            .fails(412, "other-version")
            .fails(423, "upload-busy"),
        get("/api/v1/uploads/{upload}", Viewer.of(Subject::Record), uploads::one).gives::<Upload>(200),
        post("/api/v1/uploads/{upload}", Viewer.of(Subject::Record), uploads::post)
            .takes::<bodies::UploadWords>()
            .gives::<Upload>(200)
            .fails(400, "bad-words")
            .fails(404, "unknown-group")
            .fails(409, "upload-settled")
            .fails(415, "json-needed"),
        get("/api/v1/uploads/{upload}/file", Viewer.of(Subject::Record), uploads::file)
            .gives_a(200, "*/*", bytes())
            .gives_a(206, "*/*", bytes())
            .tells(416, &[("Content-Range", text())]),
        put("/api/v1/uploads/{upload}/thumbnail", Viewer.of(Subject::Record), uploads::thumbnail)
            .body("image/jpeg", bytes())
            .body("image/png", bytes())
            .body("image/webp", bytes())
            .done()
            .fails(400, "bad-picture")
            .fails(409, "upload-settled"),
        post("/api/v1/uploads/{upload}/verdict", Moderator.of(Subject::Record), uploads::judge)
            .takes::<bodies::UploadVerdict>()
            .gives::<Upload>(200)
            .fails(400, "reason-needed")
            .fails(409, "upload-settled")
            .fails(415, "json-needed"),
    ]
}

/// Accounts of all users, access, and settings.
fn house() -> Vec<Op> {
    vec![
        get("/api/v1/people", Admin, people::list).gives::<Items<Person>>(200),
        post("/api/v1/people/{person}", Admin.of(Subject::Name), people::rule)
            .takes::<bodies::PersonChange>()
            .gives::<Person>(200)
            .fails(400, "bad-rank, bad-password")
            .fails(409, "last-admin, adult-not-hidden"),
        delete("/api/v1/people/{person}", Admin.of(Subject::Name), people::remove)
            .done()
            .fails(409, "last-admin"),
        get("/api/v1/invitations", Admin, people::invitations).gives::<Items<Invitation>>(200),
        post("/api/v1/invitations", Admin, people::invite)
            .takes::<bodies::NewInvitation>()
            .gives::<MadeInvitation>(201)
            .fails(400, "bad-rank, bad-invitation"),
        delete("/api/v1/invitations/{invitation}", Admin.of(Subject::Name), people::revoke)
            .done()
            .fails(404, "unknown-invitation"),
        get("/api/v1/house", Admin, people::house).gives::<House>(200),
        post("/api/v1/house", Admin, people::set_house).takes::<bodies::NewHouse>().gives::<House>(200),
        post("/api/v1/login-links", Admin, account::login_link).gives::<LoginLink>(200),
        get("/api/v1/pages/{page}", Anyone.of(Subject::Name), settings::page)
            .gives::<HousePage>(200)
            .fails(404, "unknown-path"),
        put("/api/v1/pages/{page}", Admin.of(Subject::Name), settings::set_page)
            .takes::<PageText>()
            .done()
            .fails(400, "bad-text")
            .fails(404, "unknown-path"),
        get("/api/v1/settings", Admin, settings::list).gives::<Items<Setting>>(200),
        post("/api/v1/settings", Admin, settings::set)
            .takes::<bodies::NewSettings>()
            .gives::<Changed>(200)
            .fails(400, "bad-setting"),
        get("/api/v1/settings/cleanup", Admin, cleanup::show).gives::<CleanupRules>(200),
        post("/api/v1/settings/cleanup", Admin, cleanup::set)
            .takes::<NewCleanup>()
            .gives::<CleanupRules>(200)
            .fails(400, "bad-change"),
        post("/api/v1/restart", Admin, settings::restart).gives::<Nothing>(202),
    ]
}

/// This node.
fn node() -> Vec<Op> {
    vec![
        get("/api/v1/node", Watching, node::node).gives::<NodeInfo>(200),
        get("/healthz", Anyone, node::healthz).answers_with(
            200,
            ResponseBuilder::new()
                .content("text/plain", Content::new(Some(text())))
                .header("X-Horahora-Life", HeaderBuilder::new().schema(Some(text())).build())
                .build(),
        ),
        get("/api/v1/jobs", Watching, jobs::jobs).gives::<Items<Job>>(200),
        post("/api/v1/backup", Admin, health::leave).gives::<LeftWith>(200).fails(409, "no-keeper"),
        post("/api/v1/backup/phrase", Admin, health::mark_phrase_saved).done(),
        get("/api/v1/rest", Admin, settings::quiet_hours).gives::<Rests>(200),
        post("/api/v1/rest", Admin, settings::pause)
            .takes::<bodies::Pause>()
            .gives::<Rests>(200)
            .fails(400, "bad-change"),
        delete("/api/v1/rest", Admin, settings::resume).without_body().gives::<Rests>(200),
        get("/api/v1/storage", Admin, storage::status).gives::<StorageStatus>(200),
        post("/api/v1/storage", Admin, storage::change)
            .checks::<StorageChange>()
            .gives::<StorageStatus>(200)
            .fails(400, "bad-change"),
        get("/api/v1/scrub", Admin, health::scrub).gives::<Scrubbed>(200),
        post("/api/v1/scrub", Admin, health::scrub_now).gives::<Scrubbed>(202),
        post("/api/v1/verify", Admin, node::verify)
            .checks::<bodies::Verified>()
            .gives::<Report>(200)
            .fails(400, "bad-video-id"),
        get("/api/v1/events", Watching, events::events).gives_a(200, "text/event-stream", text()),
        get("/api/v1/openapi.json", Watching, openapi::json).gives::<Nothing>(200),
    ]
}

/// Playback positions, watched marks, and videos to watch later.
fn progress() -> Vec<Op> {
    vec![
        get("/api/v1/account/later", Viewer, library::later).paged_by_offset().gives::<Shelf>(200),
        put("/api/v1/account/later/{video}", Viewer.of(Subject::Record), library::keep_for_later)
            .done()
            .fails(409, "shelf-full"),
        delete("/api/v1/account/later/{video}", Viewer.of(Subject::Record), library::drop_later).done(),
        get("/api/v1/account/progress", Viewer, progress::list).paged_by_offset().gives::<Positions>(200),
        put("/api/v1/account/progress", Viewer, progress::take_over)
            .takes::<KeptPositions>()
            .done()
            .fails(403, "not-allowed")
            .fails(409, "history-paused"),
        delete("/api/v1/account/progress", Viewer, progress::forget_all).done(),
        get("/api/v1/account/progress/{video}", Viewer.of(Subject::Record), progress::one)
            .gives::<Position>(200),
        put("/api/v1/account/progress/{video}", Viewer.of(Subject::Record), progress::report)
            .takes::<PlaybackReport>()
            .gives::<Position>(200)
            .fails(403, "not-allowed")
            .fails(409, "history-paused"),
        delete("/api/v1/account/progress/{video}", Viewer.of(Subject::Record), progress::forget).done(),
    ]
}

/// Other nodes and groups.
fn groups() -> Vec<Op> {
    let mut all = vec![
        get("/api/v1/nodes", Watching, nodes::list).gives::<Nodes>(200),
        post("/api/v1/nodes", Admin, nodes::add)
            .checks::<bodies::NewNode>()
            .gives::<AddedNode>(202)
            .fails(400, "bad-address"),
        delete("/api/v1/nodes/{node}", Admin.of(Subject::Name), nodes::forget)
            .gives::<Nothing>(200)
            .fails(404, "unknown-node"),
        post("/api/v1/nodes/{node}/audit", Admin.of(Subject::Name), proofs::audit)
            .gives::<Audit>(200)
            .fails(404, "unknown-node")
            .fails(409, "nothing-to-prove"),
        get("/api/v1/groups", Watching, groups::list).gives_list::<GroupState>(),
        post("/api/v1/groups", Admin, groups::create)
            .checks::<bodies::NewGroup>()
            .gives::<MadeGroup>(201)
            .fails(400, "bad-name, bad-rules, too-many-groups"),
        post("/api/v1/groups/join", Admin, groups::join)
            .checks::<bodies::Ticket>()
            .gives::<Joined>(200)
            .gives::<Waits>(202)
            .fails(400, "bad-ticket, too-many-groups, bad-reply-code")
            .fails(
                409,
                "ticket-expired, ticket-refused, own-reply-code, foreign-reply-code, reply-code-expired",
            ),
        post("/api/v1/groups/preview", Admin, groups::preview)
            .checks::<bodies::Ticket>()
            .gives::<TicketPreview>(200)
            .fails(400, "bad-ticket")
            .fails(409, "ticket-expired"),
        delete("/api/v1/groups/{group}", Admin.of(Subject::Group), groups::forget)
            .gives::<Nothing>(200)
            .fails(409, "still-a-member, still-mirrored, last-known-copies"),
    ];
    all.extend(follow_links());
    all.extend(mirrors());
    all.extend(replies());
    all.extend(one_group());
    all.extend(group_about());
    all.extend(charters());
    all.extend(lists_of_groups());
    all.extend(curators_of_groups());
    all.extend(safety_and_sharing());
    all
}

/// The description and the contact of a public group.
fn group_about() -> Vec<Op> {
    use horahora_web_services::services::group_about::{GroupAbout, NewGroupAbout};
    vec![
        get("/api/v1/groups/{group}/about", Watching.of(Subject::Group), crate::group_about::show)
            .gives::<GroupAbout>(200),
        post("/api/v1/groups/{group}/about", Admin.of(Subject::Group), crate::group_about::set)
            .takes::<NewGroupAbout>()
            .gives::<GroupAbout>(200)
            .fails(400, "bad-statement")
            .fails(403, "not-allowed")
            .fails(409, "group-is-private"),
    ]
}

/// Reply codes of nodes behind routers.
fn replies() -> Vec<Op> {
    vec![
        get("/api/v1/groups/reply", Admin, reply_codes::status).gives::<reply_codes::ReplyStatus>(200),
        post("/api/v1/groups/reply", Admin, reply_codes::accept)
            .checks::<reply_codes::ReplyCode>()
            .gives::<reply_codes::ConnectionAttempt>(202)
            .fails(400, "bad-reply-code")
            .fails(409, "own-reply-code, foreign-reply-code, reply-code-expired"),
        post("/api/v1/groups/reply-code", Admin, reply_codes::create).gives::<reply_codes::ReplyCode>(200),
    ]
}

/// The powers of a group's admins.
fn charters() -> Vec<Op> {
    use horahora_web_services::services::governance::ContributionChoice;

    use crate::{
        governance,
        types::groups::{Charter, MemberContributions, NewCharter, OpenTicket, RevokedTicket},
    };
    vec![
        get("/api/v1/groups/{group}/charter", Trusted.of(Subject::Group), governance::charter)
            .gives::<Charter>(200),
        post("/api/v1/groups/{group}/charter", Admin.of(Subject::Group), governance::set_charter)
            .checks::<NewCharter>()
            .gives::<Charter>(200)
            .fails(400, "bad-policy")
            .fails(403, "not-allowed"),
        get("/api/v1/groups/tickets", Admin, governance::tickets).gives_list::<OpenTicket>(),
        post("/api/v1/groups/revoke", Admin, governance::revoke)
            .checks::<RevokedTicket>()
            .gives::<Charter>(200)
            .fails(400, "bad-ticket")
            .fails(403, "not-allowed")
            .fails(404, "unknown-ticket, unknown-group"),
        get(
            "/api/v1/groups/{group}/members/{node}/contributions",
            Admin.of(Subject::Group),
            governance::contributions,
        )
        .gives::<MemberContributions>(200)
        .fails(400, "bad-node-id")
        .fails(403, "not-allowed"),
        post(
            "/api/v1/groups/{group}/members/{node}/contributions/remove",
            Admin.of(Subject::Group),
            governance::remove_contributions,
        )
        .checks::<ContributionChoice>()
        .gives::<MemberContributions>(200)
        .fails(400, "bad-node-id, bad-option")
        .fails(409, "verdicts-undecided, departure-unconfirmed")
        .fails(403, "not-allowed"),
    ]
}

/// The lists that belong to groups.
fn lists_of_groups() -> Vec<Op> {
    use crate::{
        group_lists,
        types::group_lists::{CuratedList, CuratedListChange, GroupListHead, NewCuratedList},
    };
    let writes = |operation: Op| {
        operation
            .fails(400, "bad-list-name, bad-statement, unknown-video")
            .fails(403, "not-allowed")
            .fails(404, "unknown-list")
            .fails(409, "shelf-full, not-in-group")
    };
    vec![
        get("/api/v1/groups/{group}/lists", Watching.of(Subject::Record), group_lists::all)
            .gives::<Items<GroupListHead>>(200),
        writes(post("/api/v1/groups/{group}/lists", Admin.of(Subject::Group), group_lists::create))
            .takes::<NewCuratedList>()
            .gives::<CuratedList>(201),
        get("/api/v1/groups/{group}/lists/{list}", Watching.of(Subject::Record), group_lists::one)
            .gives::<CuratedList>(200),
        writes(post("/api/v1/groups/{group}/lists/{list}", Admin.of(Subject::Group), group_lists::change))
            .takes::<CuratedListChange>()
            .gives::<CuratedList>(200),
        delete("/api/v1/groups/{group}/lists/{list}", Admin.of(Subject::Group), group_lists::remove)
            .done()
            .fails(403, "not-allowed"),
    ]
}

/// The members that may curate, and the undoing of their changes.
fn curators_of_groups() -> Vec<Op> {
    use crate::{
        curators,
        types::curators::{AffectedChanges, Curator},
    };
    let changes = [
        post("/api/v1/groups/{group}/curators/{node}", Admin.of(Subject::Group), curators::add)
            .done()
            .fails(404, "unknown-node"),
        delete("/api/v1/groups/{group}/curators/{node}", Admin.of(Subject::Group), curators::remove).done(),
        post("/api/v1/groups/{group}/curators/{node}/undo", Admin.of(Subject::Group), curators::undo)
            .gives::<AffectedChanges>(200)
            .fails(404, "unknown-node"),
        post("/api/v1/groups/{group}/curators/{node}/restore", Admin.of(Subject::Group), curators::restore)
            .gives::<AffectedChanges>(200),
    ];
    let list = get("/api/v1/groups/{group}/curators", Admin.of(Subject::Group), curators::all);
    let mut all = vec![list.gives::<Items<Curator>>(200)];
    all.extend(changes.map(|operation| operation.fails(400, "bad-node-id").fails(403, "not-allowed")));
    all
}

/// Follow links of public groups.
fn follow_links() -> Vec<Op> {
    vec![
        post("/api/v1/groups/{group}/link", Admin.of(Subject::Group), groups::link)
            .gives::<MadeFollowLink>(200)
            .fails(409, "group-is-private, no-member-address"),
        post("/api/v1/groups/follow/preview", Admin, groups::preview_link)
            .checks::<bodies::GroupLink>()
            .gives::<FollowPreview>(200)
            .fails(400, "bad-follow-link")
            .fails(409, "group-is-private"),
        post("/api/v1/groups/follow", Admin, groups::follow)
            .checks::<bodies::NewFollow>()
            .gives::<MadeGroup>(200)
            .fails(400, "bad-follow-link, too-many-groups")
            .fails(409, "group-is-private, cannot-volunteer, last-known-copies"),
        get("/api/v1/groups/{group}/volunteers", Admin.of(Subject::Group), crate::volunteers::show)
            .gives::<Volunteers>(200),
        post("/api/v1/groups/{group}/keep", Admin.of(Subject::Group), crate::volunteers::keep)
            .takes::<NewOffer>()
            .gives::<OfferChange>(200)
            .fails(409, "cannot-volunteer"),
    ]
}

/// Groups that mirror other groups.
fn mirrors() -> Vec<Op> {
    vec![
        get("/api/v1/groups/{group}/mirrors", Admin.of(Subject::Group), group_mirrors::list)
            .gives::<MirrorList>(200),
        post("/api/v1/groups/{group}/mirrors", Admin.of(Subject::Group), group_mirrors::start)
            .takes::<NewMirror>()
            .gives::<MirrorList>(200)
            .fails(400, "bad-mirror, bad-follow-link, too-many-groups")
            .fails(403, "not-allowed")
            .fails(409, "no-consent, group-is-private"),
        post("/api/v1/groups/{group}/mirrors/end", Admin.of(Subject::Group), group_mirrors::end)
            .takes::<MirrorEnd>()
            .gives::<EndedMirror>(200)
            .fails(400, "bad-mirror")
            .fails(403, "not-allowed")
            .fails(409, "last-copy"),
        post("/api/v1/groups/{group}/mirrors/takeover", Admin.of(Subject::Group), group_mirrors::take_over)
            .takes::<NewTakeover>()
            .gives::<TakeoverSummary>(200)
            .fails(400, "bad-mirror")
            .fails(403, "not-allowed")
            .fails(409, "no-consent"),
        post("/api/v1/groups/{group}/consent", Admin.of(Subject::Group), group_mirrors::consent)
            .takes::<NewMirrorConsent>()
            .gives::<MirrorList>(200)
            .fails(400, "bad-mirror")
            .fails(403, "not-allowed")
            .fails(409, "no-consent"),
    ]
}

/// The public lists of missing videos, and their additions from imports.
fn missing_videos() -> Vec<Op> {
    use crate::{
        types::wanted::{AddedMissing, MissingChoice, MissingOffer, PublicWantedVideo},
        wanted::{add, of_group, offer},
    };
    vec![
        get("/api/v1/groups/{group}/wanted", Watching.of(Subject::Group), of_group)
            .paged()
            .gives::<Page<PublicWantedVideo>>(200),
        get("/api/v1/imports/{request}/missing", Admin.of(Subject::Request), offer)
            .gives::<MissingOffer>(200),
        post("/api/v1/imports/{request}/missing", Admin.of(Subject::Request), add)
            .checks::<MissingChoice>()
            .gives::<AddedMissing>(200)
            .fails(400, "bad-option")
            .fails(403, "not-a-member")
            .fails(404, "unknown-group"),
    ]
}

/// Members, tickets and rules of one group.
fn one_group() -> Vec<Op> {
    vec![
        get("/api/v1/groups/{group}/members", Watching.of(Subject::Group), groups::members)
            .gives_list::<Member>(),
        post("/api/v1/groups/{group}/members/{node}", Admin.of(Subject::Group), handover::set_role)
            .query("force", switch())
            .query("anyway", switch())
            .query("wait_s", number(0, Some(3600)))
            .checks::<bodies::NewRole>()
            .gives::<HandoverProgress>(202)
            .fails(409, "handover-failed, verdicts-undecided, departure-unconfirmed")
            .gives::<Nothing>(200)
            .fails(400, "bad-role, bad-node-id")
            .fails(403, "not-allowed"),
        delete("/api/v1/groups/{group}/members/{node}", Admin.of(Subject::Group), handover::remove)
            .query("force", switch())
            .query("anyway", switch())
            .query("keep_verdicts", switch())
            .query("wait_s", number(0, Some(3600)))
            .gives::<HandoverProgress>(202)
            .fails(409, "handover-failed, verdicts-undecided, departure-unconfirmed")
            .gives::<Nothing>(200)
            .fails(400, "bad-node-id")
            .fails(403, "not-allowed"),
        post("/api/v1/groups/{group}/invites", Admin.of(Subject::Group), groups::invite)
            .checks::<bodies::NewTicket>()
            .gives::<MadeTicket>(201)
            .fails(400, "bad-invitation")
            .fails(403, "not-allowed"),
        post("/api/v1/groups/{group}/bring", Admin.of(Subject::Group), groups::bring)
            .query("keep_public", switch())
            .query("personal", switch())
            .query("marked_private", switch())
            .gives::<Brought>(202)
            .fails(403, "not-allowed"),
        post("/api/v1/groups/{group}/leave", Admin.of(Subject::Group), handover::leave)
            .query("force", switch())
            .query("anyway", switch())
            .query("wait_s", number(0, Some(3600)))
            .gives::<HandoverProgress>(202)
            .fails(409, "handover-failed, departure-unconfirmed")
            .gives::<Left>(200)
            .fails(403, "not-allowed"),
        get("/api/v1/groups/{group}/policy", Watching.of(Subject::Group), groups::policy)
            .gives::<Policy>(200),
        post("/api/v1/groups/{group}/policy", Admin.of(Subject::Group), groups::set_policy)
            .checks::<Policy>()
            .gives::<Policy>(200)
            .fails(400, "bad-policy")
            .fails(403, "not-allowed"),
        get("/api/v1/groups/{group}/budget", Admin.of(Subject::Group), budgets::show)
            .gives::<crate::types::groups::Budget>(200),
        post("/api/v1/groups/{group}/budget", Admin.of(Subject::Group), budgets::set)
            .checks::<crate::types::groups::NewBudget>()
            .gives::<crate::types::groups::Budget>(200)
            .fails(400, "bad-budget")
            .fails(403, "not-a-member"),
        get("/api/v1/groups/{group}/cookies", Admin.of(Subject::Group), group_cookies::show)
            .gives::<GroupCookies>(200),
        post("/api/v1/groups/{group}/cookies", Admin.of(Subject::Group), group_cookies::set)
            .takes::<GroupCookies>()
            .gives::<GroupCookies>(200)
            .fails(403, "not-a-member"),
        get("/api/v1/groups/{group}/corrections", Admin.of(Subject::Group), crate::corrections::list)
            .paged()
            .gives::<Page<Correction>>(200),
        post("/api/v1/groups/{group}/corrections", Admin.of(Subject::Group), crate::corrections::set)
            .takes::<NewCorrection>()
            .gives::<Nothing>(200)
            .fails(400, "bad-correction, bad-statement")
            .fails(403, "not-allowed")
            .fails(404, "unknown-creator, unknown-video")
            .fails(409, "not-in-group, wider-audience"),
        get("/api/v1/groups/{group}/viewers", Watching.of(Subject::Group), group_viewers::show)
            .gives::<GroupViewers>(200),
        post("/api/v1/groups/{group}/viewers", Admin.of(Subject::Group), group_viewers::set)
            .takes::<NewGroupViewers>()
            .gives::<GroupViewers>(200)
            .fails(403, "not-allowed"),
        get("/api/v1/groups/{group}/outlook", Watching.of(Subject::Group), groups::outlook)
            .asks("copies", number(0, None))
            .gives::<Outlook>(200)
            .fails(403, "not-a-member")
            .fails(429, "too-much"),
        get("/api/v1/groups/{group}/rules", Watching.of(Subject::Group), approvals::rules)
            .gives::<Rules>(200),
        post("/api/v1/groups/{group}/rules", Admin.of(Subject::Group), approvals::set_rules)
            .checks::<bodies::NewRules>()
            .gives::<Rules>(200)
            .fails(400, "bad-rules")
            .fails(403, "not-allowed"),
    ]
}

fn safety_and_sharing() -> Vec<Op> {
    vec![
        get("/api/v1/groups/{group}/members/{node}/handover", Admin.of(Subject::Group), handover::show)
            .gives::<HandoverProgress>(200)
            .fails(400, "bad-node-id"),
        delete("/api/v1/groups/{group}/members/{node}/handover", Admin.of(Subject::Group), handover::cancel)
            .gives::<Nothing>(200)
            .fails(400, "bad-node-id"),
        get("/api/v1/encrypted-copies", Admin, encrypted_copies::status).gives::<EncryptedStatus>(200),
        post("/api/v1/encrypted-copies", Admin, encrypted_copies::change)
            .checks::<EncryptedChange>()
            .gives::<EncryptedStatus>(200)
            .fails(400, "bad-change, bad-node-id, bad-setting, no-such-folder")
            .fails(404, "unknown-node, unknown-video"),
        get("/api/v1/safety", Trusted, safety::api).gives::<ArchiveSafety>(200),
        post("/api/v1/safety", Admin, safety::decide)
            .takes::<SafetyDecision>()
            .tells(204, &[])
            .fails(403, "not-allowed")
            .fails(404, "unknown-video")
            .fails(409, "no-hidden-copy"),
        get("/api/v1/sharing", Admin, sharing::show).gives::<PublicContent>(200),
        post("/api/v1/sharing/withdraw", Admin, sharing::withdraw)
            .takes::<Withdrawal>()
            .gives::<Withdrawn>(200)
            .fails(409, "no-intact-copy"),
        get("/api/v1/sharing/links", Admin, sharing::link_default).gives::<LinkAudience>(200),
        post("/api/v1/sharing/links", Admin, sharing::set_link_default)
            .takes::<NewAudience>()
            .gives::<LinkAudience>(200)
            .fails(403, "not-allowed")
            .fails(404, "unknown-group"),
        get("/api/v1/videos/{video}/visibility", Admin.of(Subject::Video), sharing::of_video)
            .gives::<Audience>(200),
        post("/api/v1/videos/{video}/visibility", Admin.of(Subject::Video), sharing::set)
            .takes::<NewAudience>()
            .gives::<Audience>(200)
            .fails(403, "not-a-member")
            .fails(404, "unknown-group")
            .fails(409, "group-work")
            .fails(409, "no-intact-copy")
            .fails(409, "not-captured-here")
            .fails(409, "version-not-safe"),
        get("/api/v1/changed-videos", Admin, file_versions::waiting).gives::<ChangedVideos>(200),
        post("/api/v1/changed-videos", Admin, file_versions::confirm_all)
            .takes::<ConfirmVersions>()
            .gives::<ConfirmedVersions>(200),
        get("/api/v1/videos/{video}/versions", Admin.of(Subject::Video), file_versions::list)
            .gives::<FileVersions>(200),
        post("/api/v1/videos/{video}/versions", Admin.of(Subject::Video), file_versions::change)
            .takes::<VersionChange>()
            .gives::<FileVersions>(200)
            .fails(404, "unknown-version")
            .fails(409, "no-intact-copy")
            .fails(409, "version-not-older")
            .fails(409, "version-not-safe")
            .fails(409, "version-replaced"),
    ]
}
