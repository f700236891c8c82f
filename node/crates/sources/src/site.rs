//! The settings of single sites: finds those that apply to a link, its proxy and the arguments for yt-dlp.

use std::{ffi::OsString, path::Path};

use horahora_storage::tables::Failure;
use horahora_system::settings::{SiteOptions, SourceOptions};
use url::Url;

use super::cookies::{self, Cookies};

/// A site with several domains.
struct Domains {
    main: &'static str,
    /// Domains of short links and embedded players. They lead to `www.` of the main domain.
    others: &'static [&'static str],
}

const SITES: [Domains; 5] = [
    Domains {
        main: "youtube.com",
        others: &["youtu.be", "youtube-nocookie.com", "youtubekids.com", "youtube.googleapis.com"],
    },
    Domains { main: "nicovideo.jp", others: &["nico.ms"] },
    Domains { main: "bilibili.com", others: &["b23.tv", "bili2233.cn"] },
    Domains { main: "bilibili.tv", others: &[] },
    Domains { main: "archive.org", others: &[] },
];

/// Returns the main domain of a link's site, such as youtube.com for youtu.be. `None` if the site is not in [`SITES`].
pub(super) fn main_domain(url: &str) -> Option<&'static str> {
    let host = host(url)?;
    let main = SITES.iter().map(|site| site.main).find(|main| is_within(&host, main));
    main.or_else(|| main_domain_of_other(&host))
}

/// Returns the name under which the site of a link can have its own version of yt-dlp.
pub(super) fn domain(url: &str) -> String {
    let own = || Some(host(url)?.trim_start_matches("www.").to_owned());
    main_domain(url).map(str::to_owned).or_else(own).unwrap_or_default()
}

/// Returns the main domain that a host stands for, if the host is in one of a site's other domains.
pub(super) fn main_domain_of_other(host: &str) -> Option<&'static str> {
    SITES.iter().find(|site| site.others.iter().any(|other| is_within(host, other))).map(|site| site.main)
}

/// Returns one setting for the site of a link. The table for the link's own host wins over that of the main domain.
pub(super) fn setting<'a, T>(
    options: &'a SourceOptions,
    url: &str,
    read: impl Fn(&'a SiteOptions) -> Option<T>,
) -> Option<T> {
    names(options, url).into_iter().find_map(|name| read(options.sites.get(name)?))
}

/// Returns the names of the tables in config.toml that apply to a link, in the order of precedence.
pub(super) fn names<'a>(options: &'a SourceOptions, url: &str) -> Vec<&'a str> {
    matching(&options.sites.keys().map(String::as_str).collect::<Vec<_>>(), url)
}

/// Returns the longest name that matches the host of a link, then the longest for the host that the link leads to.
pub(super) fn matching<'a>(names: &[&'a str], url: &str) -> Vec<&'a str> {
    let own = host(url);
    let target = own.as_deref().and_then(main_domain_of_other).map(|main| format!("www.{main}"));
    let longest = |host: String| {
        let matches = names.iter().copied().filter(|name| is_within(&host, &name.to_lowercase()));
        matches.max_by_key(|name| name.len())
    };
    own.into_iter().chain(target).filter_map(longest).collect()
}

pub(super) fn proxy<'a>(options: &'a SourceOptions, url: &str) -> Option<&'a str> {
    setting(options, url, |site| site.proxy.as_deref()).or(options.proxy.as_deref())
}

/// Returns the arguments for yt-dlp, and the temporary cookie file that they refer to.
pub(super) fn args(
    options: &SourceOptions,
    url: &str,
    dir: &Path,
) -> Result<(Vec<OsString>, Option<Cookies>), Failure> {
    let mut args: Vec<OsString> = Vec::new();
    if let Some(pause) = setting(options, url, |site| site.pause_s).filter(|pause| *pause > 0.0) {
        args.extend(["--sleep-requests".into(), pause.to_string().into()]);
    }
    let rate = setting(options, url, |site| site.bytes_per_s).or(options.bytes_per_s);
    if let Some(rate) = rate.filter(|rate| *rate > 0) {
        args.extend(["--limit-rate".into(), rate.to_string().into()]);
    }
    let cookies = cookies::of(options, url).map(|file| file.copy(dir)).transpose()?;
    if let Some(cookies) = &cookies {
        args.extend(["--cookies".into(), cookies.path().into()]);
    }
    Ok((args, cookies))
}

fn host(url: &str) -> Option<String> {
    Some(Url::parse(url).ok()?.host_str()?.trim_end_matches('.').to_lowercase())
}

fn is_within(host: &str, domain: &str) -> bool {
    host.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options() -> SourceOptions {
        let site = |proxy: &str| SiteOptions { proxy: Some(proxy.to_owned()), ..SiteOptions::default() };
        SourceOptions {
            proxy: Some("all".to_owned()),
            sites: [("nicovideo.jp", site("nico")), ("live.nicovideo.jp", site("live"))]
                .map(|(host, site)| (host.to_owned(), site))
                .into(),
            ..SourceOptions::default()
        }
    }

    #[test]
    fn the_longest_matching_host_name_counts() {
        let options = options();
        for (url, wanted) in [
            ("https://www.nicovideo.jp/watch/sm9", "nico"),
            ("https://nicovideo.jp/", "nico"),
            ("https://live.nicovideo.jp/watch/lv1", "live"),
            ("https://notnicovideo.jp/", "all"),
            ("no link", "all"),
        ] {
            assert_eq!(proxy(&options, url), Some(wanted), "{url}");
        }
    }

    #[test]
    fn other_domains_use_the_settings_of_the_main_domain() {
        let mut options = options();
        let proxy_of = |name: &str| SiteOptions { proxy: Some(name.to_owned()), ..SiteOptions::default() };
        options.sites.insert("www.youtube.com".to_owned(), proxy_of("tube"));
        options.sites.insert("bilibili.com".to_owned(), proxy_of("bili"));
        options.sites.insert("bili2233.cn".to_owned(), proxy_of("own"));
        options
            .sites
            .insert("b23.tv".to_owned(), SiteOptions { pause_s: Some(1.0), ..SiteOptions::default() });
        for (url, wanted, main) in [
            ("https://youtu.be/x", "tube", Some("youtube.com")),
            ("https://YOUTU.BE./x", "tube", Some("youtube.com")),
            ("https://www.youtube-nocookie.com/embed/x", "tube", Some("youtube.com")),
            ("https://nico.ms/sm9", "nico", Some("nicovideo.jp")),
            ("https://b23.tv/x", "bili", Some("bilibili.com")),
            ("https://bili2233.cn/x", "own", Some("bilibili.com")),
            ("https://notyoutu.be/x", "all", None),
            ("https://youtu.be.example/x", "all", None),
        ] {
            assert_eq!((proxy(&options, url), main_domain(url)), (Some(wanted), main), "{url}");
        }
    }
}
