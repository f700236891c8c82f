//! The chat of a Twitch stream, as TwitchDownloader and older versions of yt-dlp save it.

use serde_json::{Map, Value};

use super::{Comment, WHITE, hex};
use crate::json::{number, text};

/// Names of the time in files of TwitchDownloader, and in answers of Twitch's present interface.
const OFFSETS: [&str; 2] = ["content_offset_seconds", "contentOffsetSeconds"];
const MESSAGE: &str = "message";

/// Whether a JSON object is a chat message.
pub(super) fn is_message(object: &Map<String, Value>) -> bool {
    offset(object).is_some() && object.contains_key(MESSAGE)
}

fn offset(object: &Map<String, Value>) -> Option<&Value> {
    OFFSETS.iter().find_map(|name| object.get(*name))
}

/// Reads a message. Returns `None` if it has no text.
pub(super) fn comment(object: &Map<String, Value>) -> Option<Comment> {
    let (message, author) = (object.get(MESSAGE)?, object.get("commenter")?);
    let either = |value: &Value, names: [&str; 2]| names.iter().find_map(|name| text(&value[*name]));
    let colour = either(message, ["user_color", "userColor"]);
    let colour = colour.and_then(|colour| u32::from_str_radix(colour.strip_prefix('#')?, 16).ok());
    let sent_at = ["created_at", "createdAt"].iter().find_map(|name| text(object.get(*name)?));
    let sent_at: Option<jiff::Timestamp> = sent_at.and_then(|time| time.parse().ok());
    let parts = || {
        let parts = message["fragments"].as_array()?.iter().filter_map(|part| text(&part["text"]));
        Some(parts.collect::<String>())
    };
    let t_ms = (number(offset(object)?)?.max(0.0) * 1_000.0) as u64;
    let body = text(&message["body"]).or_else(parts).filter(|text| !text.trim().is_empty())?;
    let user = either(author, ["display_name", "displayName"]).or_else(|| either(author, ["name", "login"]));
    let sent_at = sent_at.and_then(|time| u64::try_from(time.as_millisecond()).ok());
    let colour = hex(colour.filter(|colour| *colour <= WHITE).unwrap_or(WHITE));
    Some(Comment { colour, ..Comment::plain(t_ms, body, user.unwrap_or_default(), sent_at) })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn messages_are_read() {
        let message = json!({
            "_id": "1", "created_at": "2020-09-13T12:26:41Z", "content_offset_seconds": 1.5,
            "commenter": { "display_name": "Joe" }, "message": { "body": "hello", "user_color": "#FF0000" },
        });
        let message = message.as_object().unwrap();
        assert!(is_message(message));
        let read = comment(message).unwrap();
        assert_eq!(
            (read.t_ms, read.text.as_str(), read.colour.as_str(), read.user.as_str()),
            (1_500, "hello", "#ff0000", "Joe")
        );
        assert_eq!(read.sent_at, Some(1_600_000_001_000));
    }
}
