//! The settings with which yt-dlp acts as the user of an account.

use super::cookies;
use crate::system::settings::SourceOptions;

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

fn has_credentials(options: &SourceOptions) -> bool {
    options.ytdlp_args.iter().any(|arg| {
        let lower = arg.to_ascii_lowercase();
        CREDENTIALS.iter().any(|option| arg.starts_with(option))
            || lower.contains("cookie:")
            || lower.contains("authorization:")
    })
}
