//! Brings links into their standard form: one address for a video or list, which yt-dlp reads as the user means it.

use horahora_system::{source_url::check_link, tracking};
use url::Url;

use super::{is_niconico, is_number, is_youtube};

const BILIBILI: &str = "https://www.bilibili.com";
const BILIBILI_SPACE: &str = "https://space.bilibili.com";
const NICONICO: &str = "https://www.nicovideo.jp";
const YOUTUBE: &str = "https://www.youtube.com";

/// A page of YouTube, Niconico or Bilibili, with its standard link.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SitePage {
    Video(String),
    /// A creator, a list, or a page without videos.
    Other(String),
}

/// Returns the standard form of a link. Links of other sites only lose their tracking parameters. A text that
/// [`check_link`] refuses stays invalid.
#[must_use]
pub fn standard_link(text: &str) -> String {
    match SitePage::of(text) {
        Some(SitePage::Video(link) | SitePage::Other(link)) => link,
        None => tracking::remove(text.trim()).into_owned(),
    }
}

/// Whether a link is a code of Bilibili's apps. Its target has parameters that name the sharer's account and device.
#[must_use]
pub fn is_share_code(link: &str) -> bool {
    let is_short = |url: Url| matches!(tracking::plain_host(&url), "b23.tv" | "bili2233.cn");
    Url::parse(link).is_ok_and(is_short) && SitePage::of(link).is_none()
}

impl SitePage {
    /// Returns `None` for other sites, and for short links whose target only the site knows.
    #[must_use]
    pub fn of(text: &str) -> Option<Self> {
        let text = text.trim().replace("&amp;", "&");
        let url = check_link(&text).ok().filter(|url| url.port().is_none())?;
        let cleaned = tracking::remove(&text);
        let (_, address) = cleaned.split_once("://")?;
        let link = Link {
            path: url.path_segments()?.filter(|segment| !segment.is_empty()).collect(),
            rest: address.find(['/', '?', '#']).map_or("/", |at| &address[at..]),
            url: &url,
        };
        match tracking::plain_host(&url) {
            "bilibili.com" | "player.bilibili.com" => link.bilibili().or_else(|| link.at(BILIBILI)),
            "space.bilibili.com" => link.bilibili_space().or_else(|| link.at(BILIBILI_SPACE)),
            "b23.tv" | "bili2233.cn" => link.bilibili_video(link.path.first()?),
            "nicovideo.jp" | "embed.nicovideo.jp" | "ext.nicovideo.jp" => link.niconico(),
            "nico.ms" => match link.path[..] {
                [id] => niconico_video("watch", id),
                _ => link.niconico(),
            },
            "youtube.com" | "youtube-nocookie.com" => link.youtube().or_else(|| link.at(YOUTUBE)),
            "youtu.be" => youtube_video(link.path.first()?),
            // yt-dlp reads other formats and details for YouTube Music.
            "music.youtube.com" => link.youtube().map(|page| match page {
                Self::Video(link) => Self::Video(link.replacen("www", "music", 1)),
                other => other,
            }),
            _ => None,
        }
    }
}

struct Link<'a> {
    url: &'a Url,
    path: Vec<&'a str>,
    /// Everything after the host as it was written, without tracking parameters.
    rest: &'a str,
}

impl Link<'_> {
    fn value(&self, name: &str) -> Option<String> {
        self.url.query_pairs().find(|(known, _)| known == name).map(|(_, value)| value.into_owned())
    }

    fn number(&self, name: &str) -> Option<u64> {
        self.value(name)?.parse().ok()
    }

    /// The same page on the site's main host.
    fn at(&self, host: &str) -> Option<SitePage> {
        Some(SitePage::Other(format!("{host}{}", self.rest)))
    }

    fn bilibili(&self) -> Option<SitePage> {
        match self.path[..] {
            ["video", id] | ["s", "video", id] | ["medialist", "play", _, id] => self.bilibili_video(id),
            [kind @ ("bangumi" | "cheese"), "play", id] => {
                let link = format!("{BILIBILI}/{kind}/play/{id}");
                Some(if id.starts_with("ep") { SitePage::Video(link) } else { SitePage::Other(link) })
            }
            ["space", user] => Some(SitePage::Other(format!("{BILIBILI_SPACE}/{user}"))),
            ["dynamic", post] => Some(SitePage::Other(format!("https://t.bilibili.com/{post}"))),
            ["watchlater"] => self.bilibili_video(self.url.fragment()?.trim_matches('/').split('/').next()?),
            // People who copy the link of a video inside a list or a player mean the video.
            ["list" | "medialist" | "festival" | "blackboard" | "player.html", ..] => {
                let by_number = || Some(format!("av{}", self.number("aid").or_else(|| self.number("oid"))?));
                self.bilibili_video(&self.value("bvid").filter(|id| !id.is_empty()).or_else(by_number)?)
            }
            _ => None,
        }
    }

    fn bilibili_video(&self, id: &str) -> Option<SitePage> {
        let (prefix, rest) = id.trim_end_matches(".html").split_at_checked(2)?;
        let prefix = match prefix.to_ascii_lowercase().as_str() {
            "av" if is_number(rest) => "av",
            "bv" if rest.len() == 10 && rest.bytes().all(|letter| letter.is_ascii_alphanumeric()) => "BV",
            _ => return None,
        };
        // The apps and the embedded player name the first part even if nobody chose it.
        let is_generated = self.url.path().ends_with("player.html")
            || self.url.query_pairs().any(|(name, _)| name.starts_with("share_") || name == "buvid");
        let part = self.number("p").or_else(|| self.number("page"));
        let part = part.filter(|part| *part > 1 || (*part == 1 && !is_generated));
        let part = part.map(|part| format!("?p={part}")).unwrap_or_default();
        Some(SitePage::Video(format!("{BILIBILI}/video/{prefix}{rest}{part}")))
    }

    fn bilibili_space(&self) -> Option<SitePage> {
        /// The `ctype` of a saved collection. Collections and favourites are numbered separately.
        const COLLECTION: u64 = 21;
        let page = match self.path[..] {
            [user, "dynamic" | "upload"] => user.to_owned(),
            [user, "favlist"] if self.number("ctype") == Some(COLLECTION) => {
                format!("{user}/lists/{}?type=season", self.number("fid")?)
            }
            [user, "favlist"] => format!("{user}/favlist?fid={}", self.number("fid")?),
            [user] if !self.rest.contains('?') => user.to_owned(),
            _ => return None,
        };
        Some(SitePage::Other(format!("{BILIBILI_SPACE}/{page}")))
    }

    fn niconico(&self) -> Option<SitePage> {
        match self.path[..] {
            [page @ ("watch" | "shorts"), id] => niconico_video(page, id),
            ["thumb", id] | ["watch", id, "script"] => niconico_video("watch", id),
            _ => self.at(NICONICO),
        }
    }

    fn youtube(&self) -> Option<SitePage> {
        match self.path[..] {
            // These names of pages are as long as an id.
            ["embed", "live_stream"] => None,
            ["embed", "videoseries"] => {
                Some(SitePage::Other(format!("{YOUTUBE}/playlist?list={}", self.value("list")?)))
            }
            ["shorts" | "embed" | "live" | "v" | "watch", id] => youtube_video(id),
            ["watch"] => youtube_video(&self.value("v")?),
            _ => None,
        }
    }
}

fn niconico_video(page: &str, id: &str) -> Option<SitePage> {
    is_niconico(id).then(|| SitePage::Video(format!("{NICONICO}/{page}/{id}")))
}

fn youtube_video(id: &str) -> Option<SitePage> {
    is_youtube(id).then(|| SitePage::Video(format!("{YOUTUBE}/watch?v={id}")))
}

#[cfg(test)]
mod tests {
    use horahora_system::secrets::has_secret;

    use super::*;

    #[test]
    fn links_get_their_standard_form() {
        let link =
            |text: &str| format!("https://{text}").replace("BV", "BV1GJ411x7h7").replace("ID", "dQw4w9WgXcQ");
        for (pasted, standard) in [
            ("www.bilibili.com/video/BV?buvid=d&mid=s&p=1&share_session_id=x", "www.bilibili.com/video/BV"),
            ("m.bilibili.com/video/BV?p=2&share_source=x", "www.bilibili.com/video/BV?p=2"),
            ("bilibili.com/video/BV/?vd_source=x&amp;p=1#reply1", "www.bilibili.com/video/BV?p=1"),
            ("bilibili.com/list/ml7?bvid=BV", "www.bilibili.com/video/BV"),
            ("bilibili.com/list/watchlater?oid=1&bvid=BV&p=3", "www.bilibili.com/video/BV?p=3"),
            ("bilibili.com/list/7?sid=8&spm_id_from=x", "www.bilibili.com/list/7?sid=8"),
            ("player.bilibili.com/player.html?aid=150&bvid=BV&p=1", "www.bilibili.com/video/BV"),
            ("player.bilibili.com/player.html?aid=150&page=2", "www.bilibili.com/video/av150?p=2"),
            ("b23.tv/BV", "www.bilibili.com/video/BV"),
            ("b23.tv/aB3dE5f?share_medium=android", "b23.tv/aB3dE5f"),
            ("m.bilibili.com/bangumi/play/ep71", "www.bilibili.com/bangumi/play/ep71"),
            ("m.bilibili.com/space/55?share_session_id=x", "space.bilibili.com/55"),
            ("space.bilibili.com/55/dynamic", "space.bilibili.com/55"),
            (
                "space.bilibili.com/77/favlist?fid=8&ftype=collect&ctype=21",
                "space.bilibili.com/77/lists/8?type=season",
            ),
            (
                "space.bilibili.com/77/favlist?ftype=collect&ctype=11&fid=8",
                "space.bilibili.com/77/favlist?fid=8",
            ),
            ("sp.nicovideo.jp/user/66", "www.nicovideo.jp/user/66"),
            ("nico.ms/user/66", "www.nicovideo.jp/user/66"),
            ("sp.nicovideo.jp/tag/音MAD?sort=f&ref=x", "www.nicovideo.jp/tag/音MAD?sort=f"),
            ("nico.ms/ss503?from=3", "www.nicovideo.jp/watch/ss503"),
            ("youtu.be/ID?si=x&list=PL1", "www.youtube.com/watch?v=ID"),
            ("music.youtube.com/watch?v=ID&si=x", "music.youtube.com/watch?v=ID"),
            ("youtube.com/embed/videoseries?list=PL1", "www.youtube.com/playlist?list=PL1"),
            ("m.youtube.com/@fox?si=x", "www.youtube.com/@fox"),
            ("a.example/1?utm_source=x&p=1", "a.example/1?p=1"),
        ] {
            let standard = link(standard);
            assert_eq!(standard_link(&link(pasted)), standard);
            assert_eq!(standard_link(&standard), standard);
            assert!(!has_secret(&standard), "{standard}");
        }
    }

    #[test]
    fn other_texts_stay_unchanged() {
        for text in [
            "https://www.nicovideo.jp/my/mylist/#/27411728",
            "https://nico.ms/lv1",
            "https://me:secret@nico.ms/sm9",
            "https://nico.ms.example/sm9",
            "file:holiday.mp4",
            "",
        ] {
            assert_eq!(standard_link(text), text);
        }
    }
}
