//! Removes everything personal from a message, so that it can go into a public bug report.

use std::{cmp::Reverse, net::Ipv4Addr, path::Path};

use horahora_system::settings::SourceOptions;
use url::{Url, form_urlencoded};

use crate::{cookies, site};

/// Shorter values of cookies and arguments are settings such as `true`. Hiding them would garble messages.
const MIN_SECRET_CHARS: usize = 8;
/// Endings of yt-dlp's options whose values are secret at any length.
const SECRET_OPTIONS: [&str; 6] = ["password", "username", "header", "headers", "proxy", "twofactor"];
/// Start of the links to yt-dlp's documentation and issues, which stay complete.
const PUBLIC_LINKS: &str = "https://github.com/yt-dlp/";

/// The secrets in the settings for a site.
#[derive(Default)]
pub(super) struct Redaction {
    /// The longest one comes first, because one secret can contain another.
    secrets: Vec<String>,
    /// Paths from the settings. Unlike other paths, they are found even if they contain spaces.
    paths: Vec<String>,
}

impl Redaction {
    pub(super) fn new(options: &SourceOptions, url: &str) -> Self {
        let mut secrets = cookies::of(options, url).map(|file| file.values()).unwrap_or_default();
        secrets.retain(|value| value.len() >= MIN_SECRET_CHARS);
        secrets.extend(secret_arguments(&options.ytdlp_args));
        let inherited = ["http_proxy", "https_proxy", "all_proxy"]
            .into_iter()
            .flat_map(|name| [std::env::var(name), std::env::var(name.to_uppercase())].into_iter().flatten());
        let proxies = site::proxy(options, url).map(str::to_owned).into_iter().chain(inherited);
        let proxies: Vec<_> = proxies.chain(secrets.iter().cloned()).collect();
        secrets.extend(proxies.iter().flat_map(|proxy| url_secrets(proxy)));
        let files = options.sites.values().filter_map(|site| site.cookies.clone());
        let paths = files.chain(options.cookies_dir.as_deref().and_then(Path::parent).map(Path::to_owned));
        let paths = paths.chain(std::env::home_dir()).map(|path| path.to_string_lossy().into_owned());
        let arguments = options.ytdlp_args.iter().filter_map(|arg| arg.rsplit('=').next());
        let mut paths: Vec<_> =
            paths.chain(arguments.filter(|arg| arg.starts_with('/')).map(str::to_owned)).collect();
        for texts in [&mut secrets, &mut paths] {
            texts.retain(|text| text.len() > 1);
            texts.sort_by_key(|text| Reverse(text.len()));
        }
        Self { secrets, paths }
    }

    /// Returns the text without secrets, paths, IP addresses and the paths and queries of links.
    pub(super) fn apply(&self, text: &str) -> String {
        let text = self.paths.iter().fold(text.to_owned(), |text, path| replace_word(&text, path, "/path"));
        let text = self.secrets.iter().fold(text, |text, secret| replace_word(&text, secret, "[hidden]"));
        let text =
            replace_runs(&text, |letter| !letter.is_whitespace() && !"\"'`<>".contains(letter), locator);
        let text = replace_runs(&text, |letter| letter.is_ascii_hexdigit() || ":.".contains(letter), ipv6);
        replace_runs(&text, |letter| letter.is_ascii_digit() || letter == '.', ipv4)
    }
}

/// The values of options that log in, and the long parts of all other values, such as tokens in `--extractor-args`.
fn secret_arguments(args: &[String]) -> Vec<String> {
    let (mut secrets, mut option) = (Vec::new(), "");
    for arg in args {
        let is_secret = |option: &str| {
            ["-u", "-p", "-2"].contains(&option) || SECRET_OPTIONS.iter().any(|end| option.ends_with(end))
        };
        let (name, value) = match arg.as_str() {
            value if is_secret(option) || !value.starts_with('-') => (std::mem::take(&mut option), value),
            long if long.starts_with("--") => long.split_once('=').unwrap_or((long, "")),
            short => short.split_at_checked(2).unwrap_or((short, "")),
        };
        option = if value.is_empty() { name } else { "" };
        if is_secret(name) {
            secrets.push(value.to_owned());
        }
        let min_chars = if is_secret(name) { MIN_SECRET_CHARS } else { 3 * MIN_SECRET_CHARS };
        let parts = value.split(['=', ':', ';', ',', '+', ' ']);
        secrets.extend(parts.filter(|part| part.len() >= min_chars).map(str::to_owned));
    }
    secrets
}

/// The user name, password and host of a proxy. Tools print them separately, and decoded.
fn url_secrets(text: &str) -> Vec<String> {
    let Some(url) = Url::parse(text).ok().filter(Url::has_host) else { return Vec::new() };
    let parts = [Some(url.username()), url.password(), url.host_str()].into_iter().flatten();
    let decoded = |part: &str| {
        let query = format!("={}", part.replace('+', "%2B").replace('&', "%26"));
        form_urlencoded::parse(query.as_bytes()).map(|(_, value)| value.into_owned()).collect::<String>()
    };
    parts.flat_map(|part| [part.to_owned(), decoded(part)]).collect()
}

/// Replaces `word` wherever it is not part of a longer word.
fn replace_word(text: &str, word: &str, with: &str) -> String {
    let (mut result, mut copied) = (String::new(), 0);
    for (start, _) in text.match_indices(word) {
        let (before, after) = (text[..start].chars().next_back(), text[start + word.len()..].chars().next());
        let is_alone = !before.into_iter().chain(after).any(|letter| letter.is_ascii_alphanumeric());
        if is_alone || word.len() >= MIN_SECRET_CHARS {
            result.extend([&text[copied..start], with]);
            copied = start + word.len();
        }
    }
    result + &text[copied..]
}

/// Passes each run of `member` characters, without the punctuation after it, to `replace`.
fn replace_runs(text: &str, member: impl Fn(char) -> bool, replace: fn(&str) -> Option<String>) -> String {
    let mut result = String::new();
    for piece in text.split_inclusive(|letter| !member(letter)) {
        let run = piece.trim_end_matches(|letter| !member(letter) || ".,;)".contains(letter));
        result.extend([replace(run).as_deref().unwrap_or(run), &piece[run.len()..]]);
    }
    result
}

/// Shortens a link to its domain, and hides a path. Both can contain signatures, addresses and user names.
fn locator(word: &str) -> Option<String> {
    if word.starts_with(PUBLIC_LINKS) {
        return None;
    }
    if let Some((scheme, rest)) = word.split_once("://") {
        let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
        let host = authority.rsplit('@').next().unwrap_or_default();
        return Some(format!("{scheme}://{host}{}", if authority == rest { "" } else { "/[path]" }));
    }
    let is_start = |at: &usize| !word[..*at].ends_with(|letter: char| letter.is_alphanumeric());
    let path = word.match_indices('/').map(|(at, _)| at).find(is_start).filter(|at| at + 1 < word.len());
    let query = word.find('?').filter(|at| word[*at..].contains('='));
    path.into_iter().chain(query).min().map(|at| format!("{}[path]", &word[..at]))
}

fn ipv6(run: &str) -> Option<String> {
    let is_address = run.matches(':').count() >= 6 || (run.contains("::") && run.len() > 2);
    is_address.then(|| "[address]".to_owned())
}

fn ipv4(run: &str) -> Option<String> {
    run.trim_start_matches('.').parse::<Ipv4Addr>().ok().map(|_| "[address]".to_owned())
}

#[cfg(test)]
mod tests {
    use horahora_system::settings::SiteOptions;

    use super::*;

    #[test]
    fn addresses_links_and_paths_are_hidden() {
        for (text, shown) in [
            ("from 203.0.113.9:443, or 203.0.113.9.", "from [address]:443, or [address]."),
            ("('2001:db8::7', 443) via ::ffff:10.0.0.1", "('[address]', 443) via [address]"),
            ("403 (https://r1.example/play?ip=1&sig=x).", "403 (https://r1.example/[path])."),
            ("socks5://ada:pw@10.0.0.1:1080 failed", "socks5://[address]:1080 failed"),
            ("with url: /videoplayback?sig=x (Caused", "with url: [path] (Caused"),
            ("r1.example/play?sig=x", "r1.example/play[path]"),
            ("open '/users/ada' or file=/users/ada/x.txt", "open '[path]' or file=[path]"),
        ] {
            assert_eq!(Redaction::default().apply(text), shown);
        }
        let harmless = "yt-dlp 2026.12.12 at 12:30:01: and/or 1 / 2, see https://github.com/yt-dlp/yt-dlp/issues/1. Why?";
        assert_eq!(Redaction::default().apply(harmless), harmless);
    }

    #[test]
    fn secrets_of_the_settings_are_hidden() {
        let dir = tempfile::TempDir::with_prefix("Ada Lovelace").unwrap();
        let file = dir.path().join("my cookies.txt");
        std::fs::write(&file, ".a.example\tTRUE\t/\tTRUE\t0\tSID\tcookie-value\n").unwrap();
        let args = "-u bob -phunter2 --video-password --dash --extractor-args youtube:po_token=web+AAAABBBBCCCCDDDDEEEEFFFF";
        let options = SourceOptions {
            proxy: Some("http://eve:p%40ss@home.example:3128".to_owned()),
            ytdlp_args: args.split(' ').map(str::to_owned).collect(),
            sites: [(
                "a.example".to_owned(),
                SiteOptions { cookies: Some(file.clone()), ..SiteOptions::default() },
            )]
            .into(),
            ..SourceOptions::default()
        };
        let redaction = Redaction::new(&options, "https://a.example/");
        for secret in [
            "cookie-value",
            "eve",
            "p@ss",
            "home.example",
            "bob",
            "hunter2",
            "--dash",
            "AAAABBBBCCCCDDDDEEEEFFFF",
        ] {
            assert_eq!(
                redaction.apply(&format!("youtube never got {secret}.")),
                "youtube never got [hidden]."
            );
        }
        assert_eq!(redaction.apply(&format!("in {} expired", file.display())), "in [path] expired");
    }
}
