//! Chooses the order in which a search or a creator's uploads are read. A link can sort them by views, for example, but the node
//! finds new videos by reading from the newest to a known or old one.

use horahora_protocol::request::Options;
use url::Url;

/// The link to read for the new videos of a source. `newest` selects the first videos in the link's own order, so that stays.
pub(super) fn for_new_videos(url: &str, options: &Options) -> String {
    newest_first(url).filter(|_| options.newest.is_none()).unwrap_or_else(|| url.to_owned())
}

/// `None` if the link names no order.
fn newest_first(url: &str) -> Option<String> {
    let mut url = Url::parse(url).ok()?;
    let by_date = match (url.host_str()?, url.path_segments()?.next()?) {
        ("nicovideo.jp" | "www.nicovideo.jp" | "sp.nicovideo.jp", "tag" | "search")
        | ("space.bilibili.com", _) => None,
        // This search sorts by relevance unless the link says otherwise.
        ("search.bilibili.com", _) => Some(("order", "pubdate")),
        _ => return None,
    };
    let (order, rest): (Vec<_>, Vec<_>) =
        url.query_pairs().into_owned().partition(|(name, _)| name == "sort" || name == "order");
    if order.is_empty() && by_date.is_none() {
        return None;
    }
    url.query_pairs_mut().clear().extend_pairs(rest).extend_pairs(by_date);
    Some(url.as_str().trim_end_matches('?').to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sorted_lists_are_read_from_their_newest_video() {
        for (link, expected) in [
            ("www.nicovideo.jp/tag/a+b?sort=v&order=d", "www.nicovideo.jp/tag/a+b"),
            ("www.nicovideo.jp/search/a?order=a&end=2020-01-01", "www.nicovideo.jp/search/a?end=2020-01-01"),
            ("search.bilibili.com/all?keyword=a%26b", "search.bilibili.com/all?keyword=a%26b&order=pubdate"),
            ("search.bilibili.com/all?order=dm&keyword=a", "search.bilibili.com/all?keyword=a&order=pubdate"),
            ("space.bilibili.com/1/video?order=click", "space.bilibili.com/1/video"),
            ("www.nicovideo.jp/mylist/1?sort=1", "www.nicovideo.jp/mylist/1?sort=1"),
            ("example.org/tag/a?sort=v", "example.org/tag/a?sort=v"),
        ] {
            let link = format!("https://{link}");
            assert_eq!(for_new_videos(&link, &Options::default()), format!("https://{expected}"));
            assert_eq!(for_new_videos(&link, &Options { newest: Some(5), ..Options::default() }), link);
        }
    }
}
