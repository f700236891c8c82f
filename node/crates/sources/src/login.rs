//! The settings with which yt-dlp acts as the user of an account.

use horahora_storage::tables::{Code, Failure};
use horahora_system::settings::SourceOptions;

use super::{cookies, sites};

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

/// Whether requests for a link use an account.
pub(super) fn is_used(options: &SourceOptions, url: &str) -> bool {
    cookies::of(options, url).is_some()
        || has_credentials(options)
        || options.ytdlp_args.iter().any(|arg| arg.starts_with("--cookies"))
}

/// The same settings without any account. `None` if that is not possible.
pub(super) fn removed(options: &SourceOptions) -> Option<SourceOptions> {
    let mut anonymous = SourceOptions { cookies_dir: None, ..options.clone() };
    anonymous.sites.values_mut().for_each(|site| site.cookies = None);
    anonymous.ytdlp_args.extend(["--no-cookies", "--no-cookies-from-browser"].map(str::to_owned));
    (!has_credentials(options)).then_some(anonymous)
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
