//! The settings with which yt-dlp acts as the user of an account.

use horahora_storage::tables::{Code, Failure};
use horahora_system::settings::SourceOptions;

use super::{cookies, sites, ytdlp::extractor_choices};

/// The use of this node's accounts on sites for one job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Login {
    /// The job is for this node's users.
    Own,
    /// The job is for another member, and may use an account for [`Access::Open`] and [`Access::Accounts`]. Lists never get
    /// one, because no link shows reliably whether a list is personal.
    Lent,
    /// The job is for another member, and uses no account.
    Guest,
}

/// The people to whom a site gives a video, as its response to a guest shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    Open,
    /// Every account that has paid, joined or confirmed its age.
    Accounts,
    /// Perhaps only its owner. Every unknown refusal counts as this.
    Hidden,
}

impl Access {
    /// The meaning of a guest's failure.
    pub(super) fn of_refusal(failure: &Failure) -> Self {
        let details = failure.reason.split_once(". (").map_or("", |(_, details)| details);
        // Users choose the ID before the message, so its words mean nothing.
        let message =
            details.split_once(": ").filter(|(id, _)| !id.contains(' ')).map_or(details, |parts| parts.1);
        let message = message.to_lowercase();
        let is_for_accounts = FOR_ACCOUNTS.iter().any(|words| message.contains(words));
        if failure.code == Code::Login && is_for_accounts && !message.contains("private") {
            Self::Accounts
        } else {
            Self::Hidden
        }
    }
}

/// Words with which yt-dlp reports that a video needs a payment, a membership or a confirmed age.
const FOR_ACCOUNTS: [&str; 8] = [
    "members only",
    "members-only",
    "supporter-only",
    "subscriber-only",
    "payment information",
    "purchase",
    "confirm your age",
    "sensitive content",
];

/// Options of yt-dlp that send credentials and that no later option cancels.
const CREDENTIALS: [&str; 9] = [
    "-u",
    "-p",
    "-n",
    "--username",
    "--password",
    "--netrc",
    "--video-password",
    "--ap-username",
    "--client-certificate",
];

/// Whether a guest has got what it asked for. An unknown failure may be the site's way to refuse a private video, which must
/// still be archived, so only blocks, pauses and faults of this node are passed on.
pub(super) fn is_open(read: Result<bool, Failure>) -> Result<bool, Failure> {
    use Code::{Budget, DiskFull, LocalIo, Outage, RateLimited, ToolBroken, Transient};
    read.or_else(|failure| match failure.code {
        Transient | RateLimited | Budget | Outage | LocalIo | DiskFull | ToolBroken => Err(failure),
        _ => Ok(false),
    })
}

/// Whether requests for a link use an account.
pub(super) fn is_used(options: &SourceOptions, url: &str) -> bool {
    cookies::of(options, url).is_some()
        || has_credentials(options)
        || options.ytdlp_args.iter().any(|arg| arg.starts_with("--cookies"))
}

/// The same settings without any account. `None` if that is not possible.
pub(super) fn removed(options: &SourceOptions) -> Option<SourceOptions> {
    (!has_credentials(options)).then(|| without_cookies(options.clone()))
}

/// The same settings for a guest. If the options for yt-dlp contain credentials, only those that choose extractors remain.
pub(super) fn for_guest(options: &SourceOptions) -> SourceOptions {
    let args = if has_credentials(options) {
        extractor_choices(&options.ytdlp_args)
    } else {
        options.ytdlp_args.clone()
    };
    without_cookies(SourceOptions { ytdlp_args: args, ..options.clone() })
}

fn without_cookies(mut options: SourceOptions) -> SourceOptions {
    options.cookies_dir = None;
    options.sites.values_mut().for_each(|site| site.cookies = None);
    options.ytdlp_args.extend(["--no-cookies", "--no-cookies-from-browser"].map(str::to_owned));
    options
}

/// Whether a link names a single video on a site that gives accounts better formats.
pub(super) fn improves_formats(url: &str) -> bool {
    sites::of_link(url).is_some_and(|video| video.site() != sites::YOUTUBE)
}

/// Whether a download that failed as a guest may use a lent account. YouTube's check for bots says nothing about the video, so
/// the caller must look at the result.
pub(super) fn may_lend(failure: &Failure, url: &str) -> bool {
    let is_check_for_bots = failure.code == Code::RateLimited
        && failure.reason.contains("not a bot")
        && sites::of_link(url).is_some_and(|video| video.site() == sites::YOUTUBE);
    is_check_for_bots || Access::of_refusal(failure) == Access::Accounts
}

/// The settings for a first attempt without the account, on sites where that is better. YouTube gives accounts fewer formats,
/// and bans those that download much. Niconico and Bilibili give them better formats.
pub(super) fn guest_first(options: &SourceOptions, url: &str) -> Option<SourceOptions> {
    let is_youtube = sites::of_link(url).is_some_and(|video| video.site() == sites::YOUTUBE);
    (is_youtube && is_used(options, url)).then(|| removed(options)).flatten()
}

/// Whether a download that failed without an account may work with one.
pub(super) fn may_help(failure: &Failure) -> bool {
    use Code::{ExtractorBroken, Forbidden, Gone, Login, RateLimited, Refused};
    matches!(failure.code, Login | Forbidden | RateLimited | Gone | Refused | ExtractorBroken)
}

fn has_credentials(options: &SourceOptions) -> bool {
    options.ytdlp_args.iter().any(|arg| {
        let lower = arg.to_ascii_lowercase();
        CREDENTIALS.iter().any(|option| arg.starts_with(option))
            || lower.contains("cookie:")
            || lower.contains("authorization:")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_says_nothing_about_a_video() {
        let verdict = |code| is_open(Err(Failure::new(code, ""))).ok();
        let codes = [
            Code::RateLimited,
            Code::Transient,
            Code::Budget,
            Code::Outage,
            Code::Login,
            Code::Gone,
            Code::ExtractorBroken,
        ];
        assert_eq!(codes.map(verdict), [None, None, None, None, Some(false), Some(false), Some(false)]);
    }

    #[test]
    fn an_account_is_lent_only_for_videos_that_any_account_could_get() {
        let (youtube, other) = ("https://www.youtube.com/watch?v=jNQXAC9IVRw", "https://example.org/watch/1");
        for (code, message, url, expected) in [
            (Code::Login, "sm9: Channel members only", other, true),
            (Code::Login, "sm9: Premium members only", other, true),
            (Code::Login, "sm9: Sensitive content, login required", other, true),
            (Code::Login, "1: This is a supporter-only video: join", other, true),
            (Code::Login, "x: Sign in to confirm your age", youtube, true),
            (Code::RateLimited, "x: Sign in to confirm you are not a bot", youtube, true),
            (Code::RateLimited, "x: Sign in to confirm you are not a bot", other, false),
            (Code::Login, "sm9: Video unavailable, set to private", other, false),
            (Code::Login, "x: Private video. Members only if invited", youtube, false),
            (Code::Login, "history: You have to be logged in to get your history", other, false),
            (Code::Login, "You need to login to access your watchlater list", other, false),
            (Code::Login, "members-only: Please sign in", other, false),
            (Code::Gone, "x: members only", other, false),
        ] {
            let failure = Failure::new(code, format!("It failed. ({message})"));
            assert_eq!(may_lend(&failure, url), expected, "{message}");
        }
    }

    #[test]
    fn a_guest_sends_no_credentials_of_the_options() {
        for secret in ["--username=me", "--netrc", "--add-headers=Cookie:id=1"] {
            let args = [secret, "--plugin-dirs=plugins"].map(str::to_owned).to_vec();
            let guest = for_guest(&SourceOptions { ytdlp_args: args, ..SourceOptions::default() });
            assert_eq!(
                guest.ytdlp_args,
                ["--plugin-dirs=plugins", "--no-cookies", "--no-cookies-from-browser"]
            );
        }
    }
}
