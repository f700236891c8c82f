//! Comments below a video on the original site. yt-dlp stores them in the field `comments` of its `info.json`, as a
//! list of `{id, parent, author, text, timestamp, like_count, author_is_uploader}`.

use std::collections::BTreeSet;

use horahora_protocol::Timestamp;
use html5gum::{Token, Tokenizer};
use serde::Serialize;
use serde_json::Value;

const MAX_COMMENTS: usize = 20_000;
/// Maximum length of a comment and of a name in characters.
const LETTERS: usize = 4_000;
const NAME: usize = 120;

/// A comment below a video.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Reply {
    /// The site's id of the comment.
    pub id: String,
    /// The id of the comment to which this is a reply, if any.
    pub parent: Option<String>,
    pub author: String,
    pub text: String,
    /// Time of writing, if the site has it.
    pub at: Option<Timestamp>,
    /// Number of likes, if the site has it.
    pub likes: Option<u64>,
    /// Whether the video's creator wrote it.
    pub by_creator: bool,
}

/// Reads the comments from several versions of `info.json`, latest first. A comment in several versions is taken from
/// the latest. Comments deleted from the site stay.
#[must_use]
pub fn read(infos: &[Vec<u8>]) -> Vec<Reply> {
    let (mut seen, mut all) = (BTreeSet::new(), Vec::new());
    for info in infos {
        let Ok(info) = serde_json::from_slice::<Info>(info) else { continue };
        for reply in info.comments.as_array().into_iter().flatten().filter_map(reply) {
            if all.len() < MAX_COMMENTS && seen.insert(reply.id.clone()) {
                all.push(reply);
            }
        }
    }
    all
}

/// The comments of several versions of `info.json`, latest first, if the latest one lacks some of them.
#[must_use]
pub fn with_earlier(infos: &[Value]) -> Option<Value> {
    let (mut seen, mut all, mut has_more) = (BTreeSet::new(), Vec::new(), false);
    for (number, info) in infos.iter().enumerate() {
        for comment in info["comments"].as_array().into_iter().flatten() {
            // Not every site has ids.
            let key = if comment["id"].is_null() { comment } else { &comment["id"] }.to_string();
            if seen.insert(key) {
                all.push(comment.clone());
                has_more |= number > 0;
            }
        }
    }
    has_more.then(|| all.into())
}

/// All other fields are ignored.
#[derive(Debug, serde::Deserialize)]
struct Info {
    #[serde(default)]
    comments: Value,
}

fn reply(value: &Value) -> Option<Reply> {
    let word = |name: &str, most: usize| {
        let text = match &value[name] {
            Value::String(text) => text.clone(),
            Value::Number(number) => number.to_string(),
            _ => return None,
        };
        let text: String =
            text.chars().filter(|letter| *letter == '\n' || !letter.is_control()).take(most).collect();
        Some(text.trim().to_owned()).filter(|text| !text.is_empty())
    };
    // Some extractors write decimals or text.
    let number = |name: &str| {
        let number = value[name].as_f64().or_else(|| value[name].as_str()?.trim().parse().ok())?;
        Some(number as u64).filter(|number| *number > 0)
    };
    let text = word("text", LETTERS).or_else(|| word("html", LETTERS).map(|html| text_of(&html)))?;
    let author = word("author", NAME).unwrap_or_else(|| "somebody".to_owned());
    // yt-dlp does not require an id. The same comment in another version of the file must have the same one.
    let id = word("id", NAME)
        .unwrap_or_else(|| blake3::hash(format!("{author}\n{text}").as_bytes()).to_hex()[..16].to_owned());
    Some(Reply {
        id,
        parent: word("parent", NAME).filter(|parent| parent != "root"),
        author,
        text,
        at: number("timestamp").and_then(|seconds| seconds.checked_mul(1000)).map(Timestamp),
        likes: number("like_count"),
        by_creator: value["author_is_uploader"] == true,
    })
}

/// The text of a comment or description that the site only has as HTML.
#[must_use]
pub fn text_of(html: &str) -> String {
    let mut text = String::new();
    for Ok(token) in Tokenizer::new(html) {
        match token {
            Token::String(part) => text += &String::from_utf8_lossy(&part),
            Token::StartTag(tag) if [&b"br"[..], b"p", b"div"].contains(&tag.name.as_slice()) => {
                text.push('\n')
            }
            _ => {}
        }
    }
    text.trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_deleted_from_the_site_are_kept() {
        let later = br#"{"title": "x", "comments": [
            {"id": "2", "parent": "1", "author": "b", "text": "new\u0007 words", "timestamp": 5, "like_count": 3},
            {"id": 3, "text": "no name", "author_is_uploader": true, "like_count": -1},
            {"id": "4", "author": "no words"}, 7, null]}"#;
        let first = br#"{"comments": [{"id": "1", "parent": "root", "author": "a", "text": "gone by now"},
            {"id": "2", "parent": "1", "author": "b", "text": "old words"}]}"#;
        let all = read(&[later.to_vec(), b"no json".to_vec(), b"{}".to_vec(), first.to_vec()]);
        let said: Vec<_> = all.iter().map(|one| (one.id.as_str(), one.text.as_str())).collect();
        assert_eq!(said, [("2", "new words"), ("3", "no name"), ("1", "gone by now")]);
        assert_eq!(
            (all[0].parent.as_deref(), all[0].likes, all[0].at),
            (Some("1"), Some(3), Some(Timestamp(5_000)))
        );
        assert_eq!((all[1].author.as_str(), all[1].by_creator, all[1].likes), ("somebody", true, None));
        assert_eq!(all[2].parent, None);
    }

    #[test]
    fn comments_without_an_id_or_with_html_and_numbers_as_text_are_read() {
        let info = br#"{"comments": [{"author": "a", "html": "one<br>&lt;two&gt; <b>three</b>", "timestamp": 5.5, "like_count": "4"}]}"#;
        let all = read(&[info.to_vec(), info.to_vec()]);
        assert_eq!(all.len(), 1, "both versions have the same comment");
        assert_eq!(all[0].text, "one\n<two> three");
        assert_eq!((all[0].at, all[0].likes), (Some(Timestamp(5_000)), Some(4)));
    }
}
