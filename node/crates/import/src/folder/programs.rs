//! Converts the JSON metadata of other programs to the fields of yt-dlp's info.json.

use horahora_protocol::VideoId;
use horahora_sources::fields::text;
use horahora_subtitles::replies::text_of;
use horahora_system::{links, read_text};
use serde_json::Value;

use super::words::{DATE, LINK, Words, put, put_id};

/// A program with its own JSON format.
struct Program {
    /// Fields that identify the format if both exist.
    marks: [&'static str; 2],
    site: &'static str,
    /// Maps its fields to those of info.json.
    fields: &'static [(&'static str, &'static str)],
}

const PROGRAMS: [Program; 3] = [
    // Tube Archivist: its backups, and the metadata that it embeds in videos.
    Program {
        marks: ["/youtube_id", "/title"],
        site: "youtube",
        fields: &[
            ("/youtube_id", "id"),
            ("/title", "title"),
            ("/description", "description"),
            ("/tags", "tags"),
            ("/category", "categories"),
            ("/published", DATE),
            ("/player/duration", "duration"),
            ("/stats/view_count", "view_count"),
            ("/stats/like_count", "like_count"),
            ("/channel/channel_name", "uploader"),
            ("/channel/channel_id", "channel_id"),
            ("/vid_thumb_url", "thumbnail"),
        ],
    },
    // nndownload.
    Program {
        marks: ["/document_url", "/id"],
        site: "niconico",
        fields: &[
            ("/id", "id"),
            ("/title", "title"),
            ("/description", "description"),
            ("/tags", "tags"),
            ("/published", DATE),
            ("/duration", "duration"),
            ("/view_count", "view_count"),
            ("/like_count", "like_count"),
            ("/comment_count", "comment_count"),
            ("/uploader", "uploader"),
            ("/uploader_id", "uploader_id"),
            ("/thumbnail_url", "thumbnail"),
            ("/document_url", LINK),
        ],
    },
    // Bilibili's own API. Several programs save its responses.
    Program {
        marks: ["/bvid", "/owner/mid"],
        site: "bilibili",
        fields: &[
            ("/bvid", "id"),
            ("/title", "title"),
            ("/desc", "description"),
            ("/pubdate", DATE),
            ("/duration", "duration"),
            ("/stat/view", "view_count"),
            ("/stat/like", "like_count"),
            ("/owner/name", "uploader"),
            ("/owner/mid", "uploader_id"),
            ("/pic", "thumbnail"),
        ],
    },
];
/// Maps Tube Archivist's comment fields (without `comment_`) to those of info.json.
const COMMENTS: [(&str, &str); 9] = [
    ("id", "id"),
    ("text", "text"),
    ("author", "author"),
    ("author_id", "author_id"),
    ("author_thumbnail", "author_thumbnail"),
    ("author_is_uploader", "author_is_uploader"),
    ("likecount", "like_count"),
    ("parent", "parent"),
    ("timestamp", "timestamp"),
];

/// Common field names of unknown programs, best one first.
const COMMON: [(&str, &str); 17] = [
    ("title", "title"),
    ("fulltitle", "title"),
    ("description", "description"),
    ("uploader", "uploader"),
    ("author", "uploader"),
    ("channel", "uploader"),
    ("uploader_id", "uploader_id"),
    ("timestamp", DATE),
    ("upload_date", DATE),
    ("published", DATE),
    ("date", DATE),
    ("duration", "duration"),
    ("tags", "tags"),
    ("thumbnail", "thumbnail"),
    ("webpage_url", LINK),
    ("source_url", LINK),
    ("url", LINK),
];

/// Whether the JSON already has the format of an info.json.
pub(super) fn is_info(json: &Value) -> bool {
    let has = |key: &str| text(&json[key]).is_some();
    has("id") && (has("extractor_key") || has("extractor"))
}

/// Reads the metadata from any JSON that contains a title.
pub(super) fn of_any(json: &Value) -> Option<Words> {
    if text(&json["title"]).is_none() {
        return of_post(json);
    }
    let mut words = Words::new();
    for (from, word) in COMMON {
        // The link of a media file is not the link of the video's page.
        let is_right = |value: &&Value| word != LINK || value.as_str().is_some_and(links::is_known_site);
        put(&mut words, word, text(&json[from]).and(Some(&json[from])).filter(is_right));
    }
    Some(words)
}

/// Reads the metadata of a post without a title, as gallery-dl saves it. The first line of its text becomes the title.
fn of_post(json: &Value) -> Option<Words> {
    let first = |keys: &[&str]| keys.iter().find_map(|key| json.pointer(key).and_then(text));
    let (site, content) =
        (first(&["/category"])?, first(&["/content", "/description", "/caption", "/desc"])?);
    let (name, nick) = (first(&["/author/name", "/username"]), first(&["/author/nick", "/fullname"]));
    let post = json.get("tweet_id").and_then(text).filter(|_| site == "twitter");
    let of_tweet = || Some(format!("https://twitter.com/{}/status/{}", name.as_deref()?, post?));
    let link =
        first(&["/post_url", "/webpage_url"]).or_else(of_tweet).filter(|link| links::is_known_site(link));
    // The videos of a post share its text and link. Their number keeps them apart.
    let number = json["num"].as_u64().filter(|_| json["count"].as_u64() > Some(1));
    let link = link.filter(|_| number.is_none());
    let title = content.lines().next().map(|line| match number {
        Some(number) => format!("{line} ({number})"),
        None => line.to_owned(),
    });
    let mut words = Words::new();
    put(&mut words, "title", title.map(Value::from).as_ref());
    put(&mut words, "description", Some(&content.as_str().into()));
    put(&mut words, "uploader", nick.or_else(|| name.clone()).map(Value::from).as_ref());
    put(&mut words, "uploader_id", name.clone().map(Value::from).as_ref());
    put(&mut words, DATE, json.get("date"));
    put(&mut words, "tags", json.get("tags").or(json.get("hashtags")));
    put(&mut words, LINK, link.map(Value::from).as_ref());
    Some(words)
}

/// Reads the metadata from the JSON of a known program.
pub(super) fn of_program(json: &Value) -> Option<Words> {
    let (video, comments) = match json {
        // Tube Archivist embeds all of its records, and Bilibili wraps its responses.
        Value::Object(all) if all.contains_key("video") => (&json["video"], &json["comments"]),
        Value::Object(all) if all.contains_key("data") => (&json["data"], &Value::Null),
        _ => (json, &Value::Null),
    };
    let has = |mark: &&str| video.pointer(mark).and_then(text).is_some();
    let program = PROGRAMS.iter().find(|program| program.marks.iter().all(has))?;
    let mut words = Words::new();
    for (from, word) in program.fields {
        put(&mut words, word, video.pointer(from));
    }
    if program.site == "niconico" {
        // nndownload writes the tags as Python prints a list, and the description as HTML.
        if let Some(tags) =
            words.get("tags").and_then(Value::as_str).filter(|tags| tags.starts_with('[')).map(python_list)
        {
            words.insert("tags".to_owned(), tags.into());
        }
        if let Some(html) = words.get("description").and_then(Value::as_str).map(text_of) {
            words.insert("description".to_owned(), html.into());
        }
    }
    let id = words.get("id").and_then(text).and_then(|id| VideoId::new(program.site, &id).ok())?;
    put_id(&mut words, &id);
    put_comments(&mut words, comments);
    Some(words)
}

/// Reads a list of texts as Python prints it: `['a', "it's"]`.
fn python_list(text: &str) -> Vec<String> {
    let (mut found, mut open, mut letters) = (Vec::new(), None::<(char, String)>, text.chars());
    while let Some(letter) = letters.next() {
        match &mut open {
            Some((quote, _)) if letter == *quote => found.extend(open.take().map(|(_, word)| word)),
            Some((_, word)) => word.extend(if letter == '\\' { letters.next() } else { Some(letter) }),
            None if ['\'', '"'].contains(&letter) => open = Some((letter, String::new())),
            None => {}
        }
    }
    found
}

/// Adds the comments that Tube Archivist stored for a video.
pub(super) fn put_comments(words: &mut Words, record: &Value) {
    let comment = |comment: &Value| {
        let field = |(from, word): &(&str, &str)| {
            let value = comment.get(format!("comment_{from}")).filter(|value| !value.is_null())?;
            Some(((*word).to_owned(), value.clone()))
        };
        let fields: Words = COMMENTS.iter().filter_map(field).collect();
        (!fields.is_empty()).then_some(Value::Object(fields))
    };
    let comments: Value =
        record["comment_comments"].as_array().into_iter().flatten().filter_map(comment).collect();
    put(words, "comments", Some(&comments));
}

/// Reads the metadata that Tube Archivist embeds in videos.
pub fn of_record(json: &str) -> Option<Words> {
    of_program(&read_text::json(json.as_bytes()).ok()?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn words(json: &Value) -> Value {
        of_program(json).map_or(Value::Null, Value::Object)
    }

    #[test]
    fn tags_and_descriptions_of_nndownload_are_plain_text() {
        let video = json!({
            "document_url": "https://www.nicovideo.jp/watch/sm9", "id": "sm9", "title": "A",
            "tags": r#"['陰陽師', "it's", 'a, b', 'c\'d']"#, "description": "one<br>two <a href=\"x\">sm10</a>",
        });
        let words = words(&video);
        assert_eq!(words["tags"], json!(["陰陽師", "it's", "a, b", "c'd"]));
        assert_eq!(words["description"], "one\ntwo sm10");
        assert_eq!(python_list("no list"), Vec::<String>::new());
    }

    #[test]
    fn tube_archivist_records_are_converted() {
        let video = json!({
            "youtube_id": "dQw4w9WgXcQ", "title": "A film", "published": "2009-10-25", "description": "", "tags": ["a"],
            "channel": { "channel_name": "One", "channel_id": "UCuAXFkgsw1L7xaCfnd5JJOw" }, "player": { "duration": 212 },
        });
        let comments = json!({ "comment_comments": [{ "comment_id": "k", "comment_text": "Hi", "comment_parent": "root" }, 7] });
        let expected = json!({
            "id": "dQw4w9WgXcQ", "extractor_key": "youtube", "webpage_url": "https://www.youtube.com/watch?v=dQw4w9WgXcQ",
            "title": "A film", "upload_date": "20091025", "tags": ["a"], "duration": 212, "uploader": "One",
            "channel_id": "UCuAXFkgsw1L7xaCfnd5JJOw", "comments": [{ "id": "k", "text": "Hi", "parent": "root" }],
        });
        assert_eq!(words(&json!({ "video": video, "comments": comments, "version": "v0.5" })), expected);
    }

    #[test]
    fn nndownload_metadata_is_converted() {
        let json = json!({
            "id": "sm9", "title": "豪血寺", "published": "2007-03-06T00:33:00+09:00", "uploader": "中の", "uploader_id": 4,
            "document_url": "https://www.nicovideo.jp/watch/sm9", "tags": ["陰陽師"], "description": null,
        });
        let expected = json!({
            "id": "sm9", "extractor_key": "niconico", "webpage_url": "https://www.nicovideo.jp/watch/sm9", "title": "豪血寺",
            "upload_date": "20070305", "timestamp": 1_173_108_780, "uploader": "中の", "uploader_id": 4, "tags": ["陰陽師"],
        });
        assert_eq!(words(&json), expected);
        for other in [json!({ "id": "sm9" }), json!([1]), json!("text"), json!({ "data": [] })] {
            assert_eq!(words(&other), Value::Null);
        }
    }

    #[test]
    fn common_fields_of_unknown_programs_are_read() {
        let json = json!({
            "title": 1984, "author": "One", "date": "2009-10-25", "duration": null, "tags": ["a"], "user": { "id": 1 },
            "url": "https://cdn.example/1.mp4", "source_url": "https://vimeo.com/1",
        });
        let expected = json!({
            "title": 1984, "uploader": "One", "upload_date": "20091025", "tags": ["a"], "webpage_url": "https://vimeo.com/1",
        });
        assert_eq!(of_any(&json).map(Value::Object), Some(expected));
        assert_eq!(of_any(&json!([{ "title": "a" }])), None);
    }

    #[test]
    fn posts_saved_by_gallery_dl_are_read() {
        let json = json!({
            "category": "twitter", "tweet_id": 1_234, "date": "2020-01-02 03:04:05", "content": "A cat\nhttps://t.co/x",
            "author": { "name": "jack", "nick": "Jack" }, "hashtags": ["cat"],
        });
        let expected = json!({
            "title": "A cat", "description": "A cat\nhttps://t.co/x", "uploader": "Jack", "uploader_id": "jack", "tags": ["cat"],
            "upload_date": "20200102", "timestamp": 1_577_934_245, "webpage_url": "https://twitter.com/jack/status/1234",
        });
        assert_eq!(of_any(&json).map(Value::Object), Some(expected));
        assert_eq!(of_any(&json!({ "category": "twitter" })), None);
        let second = json!({ "category": "twitter", "tweet_id": 1, "num": 2, "count": 3, "content": "Cats", "author": { "name": "jack" } });
        let expected =
            json!({ "title": "Cats (2)", "description": "Cats", "uploader": "jack", "uploader_id": "jack" });
        assert_eq!(of_any(&second).map(Value::Object), Some(expected));
    }
}
