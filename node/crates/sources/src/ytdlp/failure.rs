//! Turns the failures that the driver reports into reasons for users.

use horahora_protocol::Timestamp;
use horahora_storage::tables::{Code, Failure};
use horahora_system::clock;
use serde::Deserialize;

use super::SiteAccess;
use crate::{
    Login, cookies,
    refusals::{ENDED_SESSION, UNCLEAR},
    site,
};

const NOT_LENT: &str = "The site requires a login. Members use their cookies for others only if they lend them to the group, and never for lists.";

/// A failure as the driver reports it. `failures.py` decides its kind.
#[derive(Debug, Deserialize)]
pub(super) struct ReportedFailure {
    pub kind: Code,
    pub message: String,
    /// Unix time for which the site announces the video.
    #[serde(default)]
    pub at: Option<u64>,
    /// Whether the creator made the video private.
    #[serde(default)]
    pub private: bool,
    /// Whether the site calls the video unavailable without saying why.
    #[serde(default)]
    pub unclear: bool,
    /// Whether the site no longer accepts the cookies of the account.
    #[serde(default)]
    pub ended_session: bool,
}

impl ReportedFailure {
    /// Explains the failure at a site, taking the site's proxy and cookies into account.
    pub(super) fn explain(&self, access: &SiteAccess<'_>, url: &str) -> Failure {
        let options = &access.options;
        let code = self.kind;
        let message = self.message.as_str();
        let proxy = site::proxy(options, url).filter(|_| message.to_lowercase().contains("proxy"));
        if let (Code::Transient, Some(proxy)) = (code, proxy) {
            let proxy = without_login(proxy);
            let reason = format!("The proxy {proxy} does not answer. The node will retry automatically.");
            return Failure::new(code, reason);
        }
        // Sites that block automated requests often accept those of an account.
        let is_robot = code == Code::RateLimited && message.contains("not a bot");
        let cookies = || cookies::login_problem(options, url).filter(|_| code == Code::Login || is_robot);
        let announced = self.at.map(|seconds| Timestamp(seconds.saturating_mul(1_000)));
        let meaning = if self.private {
            "This video is private on the original site. Only an account that the creator invited can download it."
                .to_owned()
        } else if self.ended_session {
            ENDED_SESSION.to_owned()
        } else if self.unclear {
            UNCLEAR.to_owned()
        } else if code != Code::RateLimited && announced.is_some_and(|at| at > clock::now()) {
            "This video is not available yet. The node will retry at its announced time.".to_owned()
        } else if let Some(problem) = cookies() {
            problem
        } else if code == Code::Login && access.ingest.login != Login::Own {
            NOT_LENT.to_owned()
        } else if is_robot {
            [meaning(code), "Adding an account's cookies on the Sites page often helps."].join(" ")
        } else {
            meaning(code).to_owned()
        };
        Failure { announced, ..Failure::new(code, format!("{meaning} ({})", without_advice(message))) }
    }
}

/// Explains a failure to the user, followed by the site's own message.
pub(super) fn explain(code: Code, message: &str) -> Failure {
    Failure::new(code, format!("{} ({})", meaning(code), without_advice(message)))
}

/// Reasons are shown to visitors and published to groups.
fn without_login(proxy: &str) -> String {
    let (scheme, rest) = proxy.split_once("://").map_or((None, proxy), |(scheme, rest)| (Some(scheme), rest));
    let host = rest.rsplit('@').next().unwrap_or(rest);
    scheme.map_or_else(|| host.to_owned(), |scheme| format!("{scheme}://{host}"))
}

/// Removes the extractor's name, and advice that is meant for users who run yt-dlp themselves.
fn without_advice(message: &str) -> String {
    let text = message.split_once("] ").map_or(message, |(_, rest)| rest);
    ["; please report this issue", ". Use --cookies", "Use --cookies"]
        .iter()
        .fold(text, |text, advice| text.split(advice).next().unwrap_or(text))
        .trim()
        .replace('\n', " ")
}

fn meaning(code: Code) -> &'static str {
    match code {
        Code::Gone => "This video is no longer on the original site.",
        Code::Legal => "The site blocks this video for legal reasons.",
        Code::Geo => {
            "The site does not show this video in this node's country. Set a proxy in the settings, or let a node in another country download it."
        }
        Code::Login => "The site requires a login. An admin can add an account's cookies on the Sites page.",
        Code::NotYet => "This video is not available yet. The node will retry automatically.",
        Code::RateLimited => "The site is limiting requests. The node will retry automatically.",
        Code::Forbidden => {
            "The site denied access without giving a reason. Try a proxy, add an account's cookies on the Sites page, or retry tomorrow."
        }
        Code::Transient => "The site or the network failed. The node will retry automatically.",
        Code::Unsupported => "yt-dlp found nothing to archive at this link.",
        Code::ExtractorBroken => {
            "yt-dlp does not support the site's latest change yet. The node checks for a yt-dlp update daily and retries."
        }
        Code::LocalIo => "This node's disk failed. Check it with smartctl.",
        Code::DiskFull => "This node's disk is full. Free some space; the node then continues automatically.",
        Code::Postprocess => "yt-dlp could not finish processing the files.",
        Code::Refused => {
            "The request was rejected. Fix the cause in the details, then retry on the Downloads page."
        }
        Code::Duplicate => "This video is already archived.",
        Code::Parts => "This link has several videos. They are listed separately.",
        Code::Unwanted => "The options of the request exclude this video.",
        Code::Budget => "This node has reached its request limit for the site. It will continue later.",
        Code::Damaged
        | Code::Outage
        | Code::TooLarge
        | Code::NotMedia
        | Code::ToolBroken
        | Code::NoHolder
        | Code::Withdrawn
        | Code::Paused
        | Code::Approval
        | Code::Filtered
        | Code::Deleted
        | Code::Disapproved => "yt-dlp could not process this link.",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_password_of_a_proxy_is_not_part_of_a_reason() {
        assert_eq!(without_login("socks5://ann:p@ss@proxy.example:1080"), "socks5://proxy.example:1080");
        assert_eq!(without_login("ann:pass@proxy.example:80"), "proxy.example:80");
    }

    #[test]
    fn reasons_give_advice_and_the_sites_own_message() {
        let failure = explain(Code::Login, "[niconico] sm93: Channel members only");
        assert!(
            failure.reason.contains("cookies") && failure.reason.ends_with("(sm93: Channel members only)")
        );
    }
}
