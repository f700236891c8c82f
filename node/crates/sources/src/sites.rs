//! Ids and links of the three most important sites. yt-dlp handles all others.

use horahora_protocol::VideoId;
use url::Url;

mod standard;
mod text;

pub use standard::{SitePage, is_share_code, standard_link};
pub(crate) use text::of_tubeup_item;
pub use text::{
    NICONICO_PREFIXES, all_ids, has_pasted_secret, inside_wayback, link_in, niconico_list, of_id, of_text,
    pasted_links, possible_id,
};

pub const YOUTUBE: &str = "youtube";
pub const YOUTUBE_BYTES: usize = 11;
/// yt-dlp's name for videos of YouTube in the Wayback Machine.
pub const YOUTUBE_WEB_ARCHIVE: &str = "youtubewebarchive";
pub const NICONICO: &str = "niconico";
pub const BILIBILI: &str = "bilibili";
/// yt-dlp's name for episodes of Bilibili's shows.
pub const BILIBILI_SHOW: &str = "bilibilibangumi";

/// Whether a text has the format of a YouTube id.
pub fn is_youtube(text: &str) -> bool {
    text.len() == YOUTUBE_BYTES
        && text.bytes().all(|letter| letter.is_ascii_alphanumeric() || b"-_".contains(&letter))
}

/// Returns the video that a link points to.
pub fn of_link(link: &str) -> Option<VideoId> {
    let url = Url::parse(link).ok()?;
    let host = url.host_str()?;
    let is_at = |site: &str| host.strip_suffix(site).is_some_and(|sub| sub.is_empty() || sub.ends_with('.'));
    let value =
        |key: &str| url.query_pairs().find(|(known, _)| known == key).map(|(_, value)| value.into_owned());
    let mut path = url.path_segments()?.filter(|part| !part.is_empty());
    let (first, second) = (path.next().unwrap_or_default(), path.next().unwrap_or_default());
    let (site, id) = if is_at("youtu.be") {
        (YOUTUBE, first.to_owned())
    } else if is_at("youtube.com") || is_at("youtube-nocookie.com") {
        let is_alone = ["shorts", "embed", "live", "v"].contains(&first);
        (YOUTUBE, if is_alone { second.to_owned() } else { value("v")? })
    } else if is_at("nico.ms") {
        (NICONICO, first.to_owned())
    } else if is_at("nicovideo.jp") && ["watch", "shorts"].contains(&first) {
        (NICONICO, second.to_owned())
    } else if is_at("bilibili.com") || is_at("b23.tv") {
        let name = match first {
            "video" => second.to_owned(),
            "festival" | "player.html" => value("bvid")?,
            _ if is_at("b23.tv") => first.to_owned(),
            _ => return None,
        };
        let number = name.strip_prefix("av").and_then(|number| number.parse().ok());
        let part = value("p").map(|part| format!("_p{part}")).unwrap_or_default();
        (BILIBILI, number.map_or(name, bv_of) + &part)
    } else {
        return None;
    };
    let fits = match site {
        YOUTUBE => is_youtube(&id),
        BILIBILI => is_bv(id.split('_').next()?),
        _ => !id.is_empty(),
    };
    VideoId::new(site, &id).ok().filter(|_| fits)
}

/// Returns the usual link of a video on YouTube, Niconico or Bilibili.
#[must_use]
pub fn link_of(video: &VideoId) -> Option<String> {
    let id = video.site_id();
    match video.site() {
        YOUTUBE if is_youtube(id) => Some(format!("https://www.youtube.com/watch?v={id}")),
        NICONICO if is_niconico(id) => Some(format!("https://www.nicovideo.jp/watch/{id}")),
        BILIBILI => match id.split_once("_p") {
            Some((bv, part)) if is_bv(bv) && is_number(part) => {
                Some(format!("https://www.bilibili.com/video/{bv}?p={part}"))
            }
            _ => is_bv(id).then(|| format!("https://www.bilibili.com/video/{id}")),
        },
        _ => None,
    }
}

/// Whether a text has the format of the id of a video on Niconico. Those of live streams start with `lv`.
fn is_niconico(text: &str) -> bool {
    let number = text.trim_start_matches(|letter: char| letter.is_ascii_lowercase());
    matches!(text.len() - number.len(), 0 | 2) && is_number(number) && !text.starts_with("lv")
}

/// Whether a text is a number that fits into the 51 bits of Bilibili's ids.
fn is_number(text: &str) -> bool {
    (1..=15).contains(&text.len()) && text.bytes().all(|digit| digit.is_ascii_digit())
}

/// The characters of Bilibili's ids, sorted by their values. Source: bilibili-API-collect, "bvid_desc".
const BV_LETTERS: &[u8; 58] = b"FcwAPNKTMug3GV5Lj7EJnHpWsx4tb8haYeviqBz6rkCy12mUSDQX9RdoZf";
const BV_MASK: u64 = 23_442_827_791_579;
const BV_TOP: u64 = 1 << 51;

/// Whether a text has the format of a Bilibili id.
pub fn is_bv(text: &str) -> bool {
    text.strip_prefix("BV1")
        .is_some_and(|rest| rest.len() == 9 && rest.bytes().all(|letter| BV_LETTERS.contains(&letter)))
}

/// Converts Bilibili's old numeric video id (`av…`) to the new format (`BV…`).
pub fn bv_of(number: u64) -> String {
    let mut id = *b"BV1FFFFFFFFF";
    let mut rest = (BV_TOP | number) ^ BV_MASK;
    for place in (3..12).rev() {
        id[place] = BV_LETTERS[(rest % 58) as usize];
        rest /= 58;
    }
    id.swap(3, 9);
    id.swap(4, 7);
    String::from_utf8_lossy(&id).into_owned()
}

/// The reverse of [`bv_of`].
fn av_of(bv: &str) -> Option<u64> {
    let mut id: [u8; 12] = bv.as_bytes().try_into().ok()?;
    id.swap(3, 9);
    id.swap(4, 7);
    let mut number = 0_u64;
    for letter in &id[3..] {
        number = number * 58 + BV_LETTERS.iter().position(|known| known == letter)? as u64;
    }
    Some((number & (BV_TOP - 1)) ^ BV_MASK)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_of_common_sites_are_recognised() {
        for (link, id) in [
            ("https://www.youtube.com/watch?v=dQw4w9WgXcQ&t=3", Some("youtube:dQw4w9WgXcQ")),
            ("https://youtu.be/dQw4w9WgXcQ?si=x", Some("youtube:dQw4w9WgXcQ")),
            ("https://www.youtube.com/shorts/dQw4w9WgXcQ", Some("youtube:dQw4w9WgXcQ")),
            ("https://www.nicovideo.jp/watch/sm9", Some("niconico:sm9")),
            ("https://www.bilibili.com/video/BV1GJ411x7h7/", Some("bilibili:BV1GJ411x7h7")),
            ("https://www.bilibili.com/video/av80433022?p=2", Some("bilibili:BV1GJ411x7h7_p2")),
            ("https://www.youtube.com/@somebody", None),
            ("https://vimeo.com/1", None),
            ("no link", None),
        ] {
            assert_eq!(of_link(link).map(|id| id.to_string()).as_deref(), id, "{link}");
        }
    }
}
