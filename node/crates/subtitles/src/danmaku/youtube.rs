//! The chat of a YouTube live stream, as yt-dlp saves it: one JSON object per line, each with the messages of one
//! moment.

use serde_json::{Map, Value};

use super::{Comment, since_1970};
use crate::json::{number, text};

const CHAT: &str = "replayChatItemAction";
const OFFSET: &str = "videoOffsetTimeMsec";

/// Whether a JSON object is one moment of a chat.
pub(super) fn is_chat(object: &Map<String, Value>) -> bool {
    object.contains_key(CHAT)
}

/// The messages of one moment. Skips gifts, stickers and notices of the site, which have no text or no author.
pub(super) fn comments(moment: &Map<String, Value>) -> Vec<Comment> {
    let replay = &moment[CHAT];
    // In recordings made during the stream, the time is outside of this object.
    let offset = replay.get(OFFSET).or_else(|| moment.get(OFFSET));
    let Some(t_ms) = offset.and_then(number) else { return Vec::new() };
    let items = replay["actions"].as_array().into_iter().flatten().filter_map(|action| {
        // The name of the only field is the type of the message.
        action["addChatItemAction"]["item"].as_object()?.values().next()
    });
    items.filter_map(|item| comment(item, t_ms.max(0.0) as u64)).collect()
}

fn comment(item: &Value, t_ms: u64) -> Option<Comment> {
    let author = text(&item["authorExternalChannelId"]).or_else(|| words(&item["authorName"]))?;
    let message = words(&item["message"]).filter(|text| !text.trim().is_empty())?;
    Some(Comment::plain(t_ms, message, author, number(&item["timestampUsec"]).and_then(since_1970)))
}

/// The text of a message. It is either complete or split into pieces of text and emoji.
fn words(value: &Value) -> Option<String> {
    if let Some(whole) = text(&value["simpleText"]) {
        return Some(whole);
    }
    let run = |run: &Value| text(&run["text"]).or_else(|| emoji(&run["emoji"]));
    Some(value["runs"].as_array()?.iter().filter_map(run).collect())
}

/// An emoji's character, or the name of a channel's own emoji, such as `:_hello:`.
fn emoji(emoji: &Value) -> Option<String> {
    let letter = text(&emoji["emojiId"])
        .filter(|id| !id.is_empty() && !id.bytes().any(|byte| byte.is_ascii_alphabetic()));
    letter.or_else(|| text(emoji["shortcuts"].get(0)?))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(moment: &Value) -> Vec<(u64, String, String)> {
        let all = comments(moment.as_object().unwrap()).into_iter();
        all.map(|comment| (comment.t_ms, comment.text, comment.user)).collect()
    }

    #[test]
    fn chat_messages_are_read_and_notices_skipped() {
        let add = |kind: &str, item: Value| json!({ "addChatItemAction": { "item": { kind: item } } });
        let runs = json!({ "runs": [
            { "text": "hi " },
            { "emoji": { "emojiId": "😀", "shortcuts": [":grinning:"] } },
            { "emoji": { "emojiId": "UC1/a", "shortcuts": [":_wave:"], "isCustomEmoji": true } },
        ] });
        let author = json!({ "simpleText": "someone" });
        let actions = json!([
            add("liveChatTextMessageRenderer", json!({ "message": runs, "authorName": author })),
            add("liveChatPaidMessageRenderer", json!({ "message": { "simpleText": "paid" }, "authorExternalChannelId": "UC2" })),
            add("liveChatViewerEngagementMessageRenderer", json!({ "message": runs })),
            add("liveChatPaidStickerRenderer", json!({ "authorName": author })),
            { "markChatItemAsDeletedAction": {} },
        ]);
        let expected = [(500, "hi 😀:_wave:", "someone"), (500, "paid", "UC2")]
            .map(|(at, text, user)| (at, text.to_owned(), user.to_owned()));
        let replay = json!({ CHAT: { "actions": actions, "videoOffsetTimeMsec": "500" } });
        assert_eq!(read(&replay), expected);
        let recorded_live =
            json!({ CHAT: { "actions": actions }, "videoOffsetTimeMsec": 500, "isLive": true });
        assert_eq!(read(&recorded_live), expected);
        assert_eq!(read(&json!({ CHAT: { "actions": actions } })), []);
    }
}
