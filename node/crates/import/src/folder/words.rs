//! Builds metadata in the fields of yt-dlp's info.json from the data of other programs.

use horahora_protocol::VideoId;
use horahora_sources::{address, fields::moment};
use horahora_system::{clock, links};
use serde_json::{Map, Value, json};

use super::sites::of_link;

/// Metadata. The keys are the fields of info.json.
pub(super) type Words = Map<String, Value>;

/// Key for a date in any format. It is stored as `timestamp` and `upload_date`.
pub(super) const DATE: &str = "timestamp";
pub(super) const LINK: &str = "webpage_url";
/// Key for the number of a part.
const PART: &str = "playlist_index";

/// Adds a value, unless it is empty or the field already exists.
pub(super) fn put(words: &mut Words, word: &str, value: Option<&Value>) {
    let is_empty = |value: &Value| match value {
        Value::Null => true,
        Value::String(text) => text.trim().is_empty(),
        Value::Array(all) => all.is_empty(),
        _ => false,
    };
    let Some(value) = value.filter(|value| !is_empty(value)) else { return };
    if word == DATE {
        return put_date(words, value);
    }
    words.entry(word).or_insert_with(|| value.clone());
}

/// Adds all fields that do not exist yet.
pub(super) fn put_all(words: &mut Words, others: &Words) {
    others.iter().for_each(|(word, value)| put(words, word, Some(value)));
}

fn put_date(words: &mut Words, value: &Value) {
    let Some(at) = moment(value, clock::now()) else { return };
    let day = i64::try_from(at.0).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    if let Some(day) = day {
        words.entry("upload_date").or_insert_with(|| day.strftime("%Y%m%d").to_string().into());
    }
    if !at.0.is_multiple_of(clock::DAY_MS) {
        words.entry(DATE).or_insert_with(|| json!(at.0 / 1000));
    }
}

/// Adds the site and the id of a video, and for many sites also its link.
pub(super) fn put_id(words: &mut Words, id: &VideoId) {
    put(words, "extractor_key", Some(&id.site().into()));
    put(words, "id", Some(&id.site_id().into()));
    put(words, LINK, address::video(id.site(), id.site_id()).map(Value::from).as_ref());
}

/// Adds a description. ytdl-sub puts the video's link and an empty line in front of it, which are removed.
pub(super) fn put_description(words: &mut Words, description: &str) {
    let description = description.trim();
    let (first, rest) = description.split_once('\n').unwrap_or((description, ""));
    let is_the_videos = |link: &String| match words.get(LINK) {
        Some(known) => known == link,
        None => of_link(link).is_some() || (links::is_known_site(link) && rest.starts_with('\n')),
    };
    match only_link(first).filter(is_the_videos) {
        Some(link) => {
            put(words, LINK, Some(&link.into()));
            put(words, "description", Some(&rest.trim().into()));
        }
        None => put(words, "description", Some(&description.into())),
    }
}

/// Adds the number and title of a part that BBDown named like `Film/[P02]Title`.
pub(super) fn put_part(words: &mut Words, folder: &str, stem: &str) {
    let Some((number, title)) = stem.strip_prefix("[P").and_then(|rest| rest.split_once(']')) else { return };
    if let Ok(number) = number.parse::<u32>() {
        put(words, PART, Some(&number.into()));
        put(words, "title", Some(&format!("{folder} p{number:02} {title}").into()));
    }
}

/// Adds the number of a part to its link, because BBDown embeds the same link in all parts.
pub fn complete_link(words: &mut Value) {
    let link =
        words[LINK].as_str().filter(|link| link.contains("bilibili.com/video/") && !link.contains('?'));
    if let (Some(link), Some(part)) = (link, words[PART].as_u64()) {
        words[LINK] = format!("{}?p={part}", link.trim_end_matches('/')).into();
    }
}

/// Returns the link in a line, if the line contains nothing else.
pub(super) fn only_link(line: &str) -> Option<String> {
    let found = links::read(line.trim());
    (!found.words && found.found.len() == 1).then(|| found.found.into_iter().next())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_from_bbdown_get_separate_links() {
        let mut words = Words::new();
        put_part(&mut words, "歌", "[P02]第二集");
        let mut words = Value::Object(words);
        assert_eq!(words, json!({ "playlist_index": 2, "title": "歌 p02 第二集" }));
        for (link, expected) in [
            (
                "https://www.bilibili.com/video/BV1GJ411x7h7/",
                "https://www.bilibili.com/video/BV1GJ411x7h7?p=2",
            ),
            (
                "https://www.bilibili.com/video/BV1GJ411x7h7?p=1",
                "https://www.bilibili.com/video/BV1GJ411x7h7?p=1",
            ),
            ("https://vimeo.com/1", "https://vimeo.com/1"),
        ] {
            words[LINK] = link.into();
            complete_link(&mut words);
            assert_eq!(words[LINK], expected);
        }
    }

    #[test]
    fn a_link_above_the_description_is_used_as_the_videos_link() {
        let read = |text: &str| {
            let mut words = Words::new();
            put_description(&mut words, text);
            Value::Object(words)
        };
        let link = "https://www.youtube.com/watch?v=dQw4w9WgXcQ";
        assert_eq!(
            read(&format!("{link}\n\nAbout it")),
            json!({ "webpage_url": link, "description": "About it" })
        );
        let text = format!("See {link}\nand {link}");
        assert_eq!(read(&text), json!({ "description": text }));
        assert_eq!(read(" \n"), json!({}));
    }
}
