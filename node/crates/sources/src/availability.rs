//! The signs in yt-dlp's results that not everybody can find and watch a video or a list.

use serde_json::Value;
use url::Url;

use crate::of_link;

/// The extractors that read any page or file, and so cannot know who may see it.
const GENERIC: [&str; 3] = ["generic", "html5mediaembed", "quotedhtml"];
/// The sites that number their videos and lists, so that no link can be a secret.
const NUMBERED: [&str; 3] = ["nicovideo.jp", "nico.ms", "bilibili.com"];
/// The beginnings of YouTube's paths for channels and searches.
const YOUTUBE_SOURCES: [&str; 6] = ["/@", "/channel/", "/c/", "/user/", "/hashtag/", "/results"];
/// The parts of a path under which the numbered sites have the lists that an account can hide.
const HIDEABLE: [&str; 6] = ["my", "mylist", "watchlater", "favlist", "medialist", "list"];

/// Whether details in the fields of an info.json report a restriction.
#[must_use]
pub fn is_restricted(details: &Value) -> bool {
    details["availability"].as_str().is_some_and(|availability| availability != "public")
}

#[must_use]
pub fn is_generic(extractor: &str) -> bool {
    GENERIC.iter().any(|name| name.eq_ignore_ascii_case(extractor))
}

/// Whether a link may be the only key to an unlisted video or list.
#[must_use]
pub fn may_be_unlisted(link: &str) -> bool {
    let Ok(url) = Url::parse(link) else { return true };
    let is_source =
        is_on(&url, "youtube.com") && YOUTUBE_SOURCES.iter().any(|path| url.path().starts_with(path));
    !(is_source || NUMBERED.iter().any(|site| is_on(&url, site)))
}

/// Whether an account may read a private video or list at a link, without a sign of that in the results. YouTube gives one.
pub(crate) fn may_be_private(link: &str) -> bool {
    let Ok(url) = Url::parse(link) else { return true };
    let is_hideable = url.path().split('/').any(|part| HIDEABLE.contains(&part));
    !(is_on(&url, "youtube.com") || is_on(&url, "youtu.be"))
        && (may_be_unlisted(link) || is_hideable || of_link(link).is_some())
}

fn is_on(url: &Url, site: &str) -> bool {
    let rest = url.host_str().and_then(|host| host.strip_suffix(site));
    rest.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn videos_and_own_lists_may_be_private_but_tags_and_creators_not() {
        for (link, expected) in [
            ("https://www.nicovideo.jp/watch/sm9", true),
            ("https://www.nicovideo.jp/user/4/mylist/2", true),
            ("https://www.nicovideo.jp/my/watchlater", true),
            ("https://space.bilibili.com/2/favlist?fid=2", true),
            ("https://example.org/album/1", true),
            ("https://www.nicovideo.jp/tag/YTPMV", false),
            ("https://space.bilibili.com/2/video", false),
            ("https://www.youtube.com/playlist?list=PL1", false),
        ] {
            assert_eq!(may_be_private(link), expected, "{link}");
        }
    }

    #[test]
    fn only_numbered_links_and_channels_cannot_be_unlisted() {
        for (link, expected) in [
            ("https://www.nicovideo.jp/watch/sm9", false),
            ("https://space.bilibili.com/2/video", false),
            ("https://www.youtube.com/@jawed/videos", false),
            ("https://www.youtube.com/watch?v=jNQXAC9IVRw", true),
            ("https://www.youtube.com/playlist?list=PL1", true),
            ("https://notbilibili.com/video/1", true),
            ("https://example.org/u/k3v9x2/feed.xml", true),
        ] {
            assert_eq!(may_be_unlisted(link), expected, "{link}");
        }
    }
}
