//! Reads danmaku of all supported sites into one format: time, text, colour, position, size and author.
//!
//! The format is detected from the content of a file, not from its name. `niconico` reads comments from Niconico,
//! `bilibili` and `protobuf` those from Bilibili and from recorders of its live streams, and `youtube` and `twitch` the chat of live
//! streams. `ass` reads comments that were converted to subtitles.
//! `search` finds the comments within a file.

mod ass;
mod bilibili;
mod niconico;
#[cfg(test)]
mod properties;
mod protobuf;
mod search;
mod thin;
mod twitch;
mod youtube;

use horahora_system::read_text;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::search::find;

/// Name of the track with Bilibili's danmaku in the site's binary format. It is stored but never displayed, because
/// another track has the same comments.
pub const SEGMENTS: &str = "danmaku_segments";
/// Version of this reader. Browsers cache danmaku for a year. The version is part of the URL, so increase it when the
/// reader finds more comments than before.
pub const READER: u32 = 5;
/// Maximum number of comments that are read from one file.
const MAX_DANMAKU: usize = 500_000;
/// Colour of comments without one.
const WHITE: u32 = 0xff_ff_ff;

/// Position of a comment on the video.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Place {
    /// Scrolls from right to left.
    Scroll,
    Top,
    Bottom,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Size {
    Small,
    Medium,
    Big,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comment {
    /// Time in the video in milliseconds.
    pub t_ms: u64,
    /// The text, with `\n` between lines.
    pub text: String,
    /// Text colour: `#rrggbb`.
    pub colour: String,
    /// Position on the video.
    pub place: Place,
    pub size: Size,
    /// The site's id or hash of the author. Empty if the file has none.
    pub user: String,
    /// Time of writing in milliseconds since 1970, if the file has it.
    pub sent_at: Option<u64>,
    /// Niconico's display commands. `None` for other sites.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commands: Option<Vec<String>>,
    /// Whether the owner of the video wrote the comment (Niconico only).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub owner: bool,
    /// Whether this is a command to the site's player, such as Niconico's `@デフォルト`, and not a comment to display.
    #[serde(skip)]
    pub is_script: bool,
}

/// The style in which the player displays the comments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Form {
    /// Like Niconico: all comments are from there.
    Niconico,
    /// By their position, size and colour.
    Plain,
}

/// All danmaku of a video.
#[derive(Debug, Serialize, Deserialize)]
pub struct Whole {
    /// The style in which to display them.
    pub form: Form,
    /// The comments, ordered by time.
    pub comments: Vec<Comment>,
    /// The owner's commands to Niconico's player. They change how comments are displayed and are not displayed
    /// themselves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scripts: Vec<Comment>,
    /// Names of files with missing comments because they are too large or have an unknown format.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_shown: Vec<String>,
    /// Number of comments that are missing because the video has more than a player can handle, or because they are
    /// programs for Bilibili's player.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<usize>,
}

/// Merges the comments of several tracks for a player. Later tracks repeat most comments of earlier ones; each comment is
/// kept once.
#[must_use]
pub fn merge(tracks: Vec<Vec<Comment>>) -> Whole {
    let mut comments: Vec<Comment> = tracks.into_iter().flatten().collect();
    comments.sort_by(|a, b| (a.t_ms, &a.text, &a.user).cmp(&(b.t_ms, &b.text, &b.user)));
    comments.dedup_by(|a, b| (a.t_ms, &a.text, &a.user) == (b.t_ms, &b.text, &b.user));
    let total = comments.len();
    // Players run only Niconico's scripts.
    comments.retain(|comment| !comment.is_script || comment.commands.is_some());
    let programs = total - comments.len();
    let left_out = Some(programs + thin::thin_out(&mut comments)).filter(|count| *count > 0);
    let (scripts, comments): (Vec<_>, Vec<_>) = comments.into_iter().partition(|comment| comment.is_script);
    let niconico = !comments.is_empty() && comments.iter().all(|comment| comment.commands.is_some());
    Whole {
        form: if niconico { Form::Niconico } else { Form::Plain },
        comments,
        scripts,
        not_shown: Vec::new(),
        left_out,
    }
}

/// Reads danmaku of any known format, ordered by time. Skips damaged comments but keeps all others. Returns `None` if
/// the format is not known.
#[must_use]
pub fn read(bytes: &[u8]) -> Option<Vec<Comment>> {
    let text = read_text::decode(bytes, None);
    if let Some(comments) = ass::read(&text) {
        return Some(comments);
    }
    let mut found = find(&text);
    // For a video without comments, some sites return an empty list.
    let is_empty_list = || serde_json::from_str::<Vec<Value>>(&text).is_ok_and(|all| all.is_empty());
    if !found.is_known && !is_empty_list() {
        found.comments = protobuf::read(bytes)?;
    }
    found.comments.sort_by_key(|comment| comment.t_ms);
    Some(found.comments)
}

/// Whether a file extension or format name is that of ASS, which can hold subtitles or danmaku.
#[must_use]
pub fn is_ass(format: &str) -> bool {
    matches!(format, "ass" | "ssa")
}

/// Whether a file contains danmaku. Its first 64 KiB are enough, except for ASS, which can begin with all its signs.
#[must_use]
pub fn is_danmaku(bytes: &[u8]) -> bool {
    let text = read_text::decode(bytes, None);
    ass::is_danmaku(&text).unwrap_or_else(|| find(&text).is_known || protobuf::read(bytes).is_some())
}

/// Converts a time to milliseconds since 1970. Programs write seconds, milliseconds or microseconds; the size of the
/// number shows which.
fn since_1970(number: f64) -> Option<u64> {
    let milliseconds = match number {
        ..=0.0 => return None,
        ..1e11 => number * 1e3,
        ..1e14 => number,
        _ => number / 1e3,
    };
    Some(milliseconds.round() as u64)
}

impl Comment {
    /// A white comment of normal size that scrolls.
    fn plain(t_ms: u64, text: String, user: String, sent_at: Option<u64>) -> Self {
        let (colour, place, size) = (hex(WHITE), Place::Scroll, Size::Medium);
        Self {
            t_ms,
            text,
            colour,
            place,
            size,
            user,
            sent_at,
            commands: None,
            owner: false,
            is_script: false,
        }
    }
}

fn hex(colour: u32) -> String {
    format!("#{colour:06x}")
}

#[cfg(test)]
mod tests {
    use encoding_rs::GB18030;

    use super::*;

    fn texts(bytes: &[u8]) -> Vec<(u64, String)> {
        let comments = read(bytes).unwrap_or_default();
        comments.into_iter().map(|comment| (comment.t_ms, comment.text)).collect()
    }

    fn expected(all: &[(u64, &str)]) -> Vec<(u64, String)> {
        all.iter().map(|(at, text)| (*at, (*text).to_owned())).collect()
    }

    #[test]
    fn damaged_xml_from_bilibili_is_read() {
        let xml = |second: &str| {
            format!(
                "<?xml version=\"1.0\" encoding=\"GB18030\"?><i><d p=\"1.5,1,25,1,1,0,x,1\">前方高能</d>\n<d p=\"0.5,5,25,1\">{second}</d></i>"
            )
        };
        let ours = expected(&[(500, "a & b <3"), (1_500, "前方高能")]);
        for second in ["a &amp; b &lt;3", "a & b <3", "a & b\u{8} <3&#8;"] {
            assert_eq!(texts(xml(second).as_bytes()), ours, "{second}");
        }
        assert_eq!(texts(&GB18030.encode(&xml("a & b <3")).0), ours);
        let cut = xml("x");
        assert_eq!(texts(&cut.as_bytes()[..cut.len() - 6]), expected(&[(1_500, "前方高能")]));
    }

    #[test]
    fn comments_from_niconico_are_read_from_all_file_formats() {
        let comment =
            r#"{"id": "c1", "vposMs": 500, "body": "うぽつ", "commands": ["184", "red"], "userId": "a"}"#;
        let chat = r#"{"chat": {"vpos": 50, "content": "うぽつ", "mail": "184 red", "user_id": "a"}}"#;
        let thread = format!(r#"{{"id": "1", "fork": "main", "comments": [{comment}]}}"#);
        for text in [
            format!("[{comment}]"),
            format!("[{thread}]"),
            thread.clone(),
            format!(r#"{{"meta": {{"status": 200}}, "data": {{"globalComments": [], "threads": [{thread}]}}}}"#),
            format!(r#"[{{"ping": {{"content": "rs:0"}}}}, {{"thread": {{"thread": "1"}}}}, {chat}]"#),
            format!("{chat}\n"),
            r#"<packet><thread thread="1"/><chat vpos="50" mail="184 red" user_id="a">うぽつ</chat></packet>"#.to_owned(),
        ] {
            let all = read(text.as_bytes()).unwrap();
            assert_eq!((all.len(), all[0].t_ms, all[0].text.as_str(), all[0].colour.as_str()), (1, 500, "うぽつ", "#ff0000"));
            assert!(is_danmaku(text.as_bytes()), "{text}");
            assert_eq!(merge(vec![all]).form, Form::Niconico);
        }
    }

    #[test]
    fn owner_commands_are_separated_from_comments() {
        let json = r#"{"threads": [{"fork": "owner", "comments": [{"vposMs": 0, "body": "@逆"}, {"vposMs": 1, "body": "投コメ"}]},
            {"fork": "main", "comments": [{"vposMs": 2, "body": "@逆", "userId": "a"}]}]}"#;
        let whole = merge(vec![read(json.as_bytes()).unwrap()]);
        let comments: Vec<_> = whole.comments.iter().map(|comment| (comment.t_ms, comment.owner)).collect();
        assert_eq!(
            (comments, whole.scripts.len(), whole.scripts[0].owner),
            (vec![(1, true), (2, false)], 1, true)
        );
    }

    #[test]
    fn merging_tracks_removes_repeated_comments() {
        let track = |json: &str| super::read(json.as_bytes()).unwrap();
        let first = track(r#"[{"vposMs":5,"body":"b","userId":"u"},{"vposMs":1,"body":"a","userId":"u"}]"#);
        let later = track(r#"[{"vposMs":5,"body":"b","userId":"u"},{"vposMs":5,"body":"b","userId":"v"}]"#);
        let whole = merge(vec![first.clone(), later]);
        let said: Vec<_> =
            whole.comments.iter().map(|c| (c.t_ms, c.text.as_str(), c.user.as_str())).collect();
        assert_eq!(said, [(1, "a", "u"), (5, "b", "u"), (5, "b", "v")]);
        assert_eq!(whole.form, Form::Niconico);
        let other = track(r#"<i><d p="1,1,25,255,1,0,x,1">c</d></i>"#);
        assert_eq!(merge(vec![first, other]).form, Form::Plain);
        assert_eq!(merge(Vec::new()).form, Form::Plain);
    }

    #[test]
    fn danmaku_files_without_comments_are_recognised() {
        for none in [
            "[]",
            "<i><chatserver>x</chatserver></i>",
            "<packet></packet>",
            r#"{"threads": [{"fork": "main", "comments": []}]}"#,
        ] {
            assert_eq!(read(none.as_bytes()), Some(Vec::new()), "{none}");
        }
        let segments = r#"{"cid": 1, "segments": ["aGVsbG8="]}"#;
        let info = r#"{"id": "x", "title": "y", "comments": [{"text": "a", "author": "b"}], "subtitles": {"a": [{"data": "[{\"vposMs\": 1, \"body\": \"b\"}]"}]}}"#;
        let ttml = r#"<tt><body><p begin="1s" end="2s">a</p></body></tt>"#;
        let srt = "1\n00:00:00,500 --> 00:00:01,200\n<i>One</i>\n";
        for other in ["", "WEBVTT", "{\"a\":1}", "<i><d", "[1,", segments, info, ttml, srt] {
            assert_eq!(read(other.as_bytes()), None, "{other}");
            assert!(!is_danmaku(other.as_bytes()), "{other}");
        }
        assert!(super::read(&[0xff, 0xfe]).is_none());
    }

    #[test]
    fn scripts_from_bilibili_are_counted_once_and_not_shown() {
        let track =
            read(br#"<i><d p="1,8">trace(1)</d><d p="2,9">def text a {}</d><d p="3,1">wow</d></i>"#).unwrap();
        let whole = merge(vec![track.clone(), track]);
        assert_eq!((whole.comments.len(), whole.scripts.len(), whole.left_out), (1, 0, Some(2)));
    }
}
