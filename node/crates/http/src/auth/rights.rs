//! The minimum role for each route. It is in one place, so that it can be read and tested as a whole.

use axum::http::Method;
use horahora_accounts::Rank;
use smallvec::SmallVec;

/// Access that a request needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// No permission. For login, sign-up, and files that every page needs.
    Nothing,
    /// Permission to watch: on this computer, with an account, or for everyone if the node allows it.
    Watching,
    /// Access from this computer, or as an admin.
    Machine,
    /// At least this role.
    Rank(Rank),
}

/// The access that a request needs. Routes that are not listed need `Watching` to read and the role `admin` to write.
pub fn need(method: &Method, path: &str) -> Need {
    // Without a memory allocation, because players send many requests per second.
    let parts: SmallVec<[&str; 8]> = path.trim_matches('/').split('/').collect();
    let reads = method.is_safe();
    if let ["jellyfin", parts @ ..] = parts.as_slice() {
        return need_of_app(parts, reads);
    }
    match parts.as_slice() {
        ["healthz" | "login" | "sign-up" | "language" | "app.webmanifest"] | ["assets", ..] => Need::Nothing,
        ["sign-up", "moving"] => Need::Nothing,
        ["metrics"] => Need::Machine,
        // Both are expensive: they start a process, or ask all other nodes.
        ["api", "v1", "inspect"] | ["api", "v1", "videos", _, "who"] => Need::Rank(Rank::Trusted),
        ["safety"] | ["api", "v1", "safety"] if reads => Need::Rank(Rank::Trusted),
        ["api", "v1", "groups", _, "members", _, "handover"] => Need::Rank(Rank::Admin),
        ["pages", _] | ["api", "v1", "pages", _] if reads => Need::Nothing,
        ["api", "v1", "session"] => Need::Nothing,
        ["api", "v1", "people"] if !reads => Need::Nothing,
        ["api", "v1", "audit" | "approvals" | "measures" | "tags"] => Need::Rank(Rank::Moderator),
        ["api", "v1", "measures", ..] if reads => Need::Rank(Rank::Moderator),
        ["moderate", ..] if parts.len() > 1 => Need::Rank(Rank::Moderator),
        ["api", "v1", "reports", ..] | ["api", "v1", "uploads", _, "verdict"] => Need::Rank(Rank::Moderator),
        ["logout" | "account" | "library" | "following" | "upload", ..]
        | ["lists"]
        | ["api", "v1", "account" | "uploads", ..] => Need::Rank(Rank::Viewer),
        ["people" | "settings" | "setup" | "sharing", ..]
        | [
            "api",
            "v1",
            "people" | "house" | "invitations" | "logs" | "settings" | "restart" | "sites" | "health"
            | "backup" | "rest" | "scrub" | "archive.car" | "imports" | "sharing",
            ..,
        ] => Need::Rank(Rank::Admin),
        _ if reads => Need::Watching,
        ["api", "v1", "videos", _, "view"] => Need::Watching,
        ["watch", _, "say" | "report"] | ["api", "v1", "comments", _] => Need::Rank(Rank::Viewer),
        ["api", "v1", "videos", _, "comments" | "danmaku" | "vote" | "reports"] => Need::Rank(Rank::Viewer),
        ["lists", _] | ["api", "v1", "lists", _] => Need::Rank(Rank::Viewer),
        ["archive"] | ["api", "v1", "requests"] => Need::Rank(Rank::Trusted),
        ["moderate"] => Need::Rank(Rank::Moderator),
        ["archive", _] | ["api", "v1", "requests", ..] => Need::Rank(Rank::Moderator),
        ["watch", _, "look" | "hide"] | ["api", "v1", "videos", _, "look" | "hidden"] => {
            Need::Rank(Rank::Moderator)
        }
        _ => Need::Rank(Rank::Admin),
    }
}

/// The access that a request of an app for Jellyfin needs.
fn need_of_app(parts: &[&str], reads: bool) -> Need {
    match parts {
        ["options"] | ["system", "info", "public"] | ["system", "ping"] | ["branding", ..] => Need::Nothing,
        ["users", "public" | "authenticatebyname" | "authenticatewithquickconnect" | "forgotpassword"] => {
            Need::Nothing
        }
        ["quickconnect", "enabled" | "initiate" | "connect"] => Need::Nothing,
        // Apps open these without a token. Their handlers check the pass that the app got with the video.
        ["videos", _, _, ..] | ["items", _, "images" | "file" | "download", ..] if reads => Need::Nothing,
        ["genres" | "persons" | "artists", _, "images", ..] if reads => Need::Nothing,
        _ => Need::Rank(Rank::Viewer),
    }
}

/// Whether a request changes nothing, although its method is POST. Read-only tokens can send it.
pub(super) fn only_asks(path: &str) -> bool {
    path.starts_with("/jellyfin/")
        && ["/playbackinfo", "/sessions/capabilities", "/sessions/capabilities/full", "/livestreams/open"]
            .iter()
            .any(|end| path.ends_with(end))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routes_need_the_right_role() {
        let (get, post) = (Method::GET, Method::POST);
        let rank = Need::Rank;
        for (method, path, wanted) in [
            (&get, "/", Need::Watching),
            (&get, "/watch/niconico%3Asm9", Need::Watching),
            (&get, "/media/bafy/v480/1.m4s", Need::Watching),
            (&get, "/login", Need::Nothing),
            (&get, "/metrics", Need::Machine),
            (&post, "/sign-up", Need::Nothing),
            (&post, "/language", Need::Nothing),
            (&get, "/assets/app.js", Need::Nothing),
            (&get, "/account", rank(Rank::Viewer)),
            (&post, "/account/password", rank(Rank::Viewer)),
            (&post, "/logout", rank(Rank::Viewer)),
            (&get, "/library", rank(Rank::Viewer)),
            (&Method::PUT, "/api/v1/account/favourites/x", rank(Rank::Viewer)),
            (&post, "/archive", rank(Rank::Trusted)),
            (&post, "/api/v1/requests", rank(Rank::Trusted)),
            (&Method::DELETE, "/api/v1/requests/bafy", rank(Rank::Moderator)),
            (&post, "/moderate", rank(Rank::Moderator)),
            (&get, "/moderate/uploads", rank(Rank::Moderator)),
            (&get, "/api/v1/reports", rank(Rank::Moderator)),
            (&post, "/api/v1/videos/x/reports", rank(Rank::Viewer)),
            (&Method::PATCH, "/api/v1/uploads/x", rank(Rank::Viewer)),
            (&Method::OPTIONS, "/api/v1/uploads", rank(Rank::Viewer)),
            (&post, "/api/v1/uploads/x/verdict", rank(Rank::Moderator)),
            (&get, "/lists", rank(Rank::Viewer)),
            (&get, "/lists/x", Need::Watching),
            (&post, "/lists/x", rank(Rank::Viewer)),
            (&get, "/people", rank(Rank::Admin)),
            (&get, "/api/v1/people", rank(Rank::Admin)),
            (&get, "/api/v1/sites", rank(Rank::Admin)),
            (&get, "/api/v1/imports", rank(Rank::Admin)),
            (&post, "/api/v1/imports", rank(Rank::Admin)),
            (&get, "/api/v1/approvals", rank(Rank::Moderator)),
            (&get, "/api/v1/openapi.json", Need::Watching),
            (&get, "/api/v1/inspect", rank(Rank::Trusted)),
            (&post, "/api/v1/people", Need::Nothing),
            (&post, "/api/v1/people/12D3", rank(Rank::Admin)),
            (&post, "/groups", rank(Rank::Admin)),
            (&post, "/api/v1/login-links", rank(Rank::Admin)),
            (&post, "/jellyfin/users/authenticatebyname", Need::Nothing),
            (&get, "/jellyfin/items", rank(Rank::Viewer)),
            (&get, "/jellyfin/items/a/images/primary", Need::Nothing),
            (&post, "/jellyfin/items/a/images/primary", rank(Rank::Viewer)),
            (&post, "/anything/else", rank(Rank::Admin)),
            (&Method::OPTIONS, "/", Need::Watching),
        ] {
            assert_eq!(need(method, path), wanted, "{method} {path}");
        }
    }
}
