//! Converts the JSON metadata of other programs to the fields of yt-dlp's info.json.

use horahora_protocol::VideoId;
use horahora_sources::fields::text;
use horahora_subtitles::replies::text_of;
use horahora_system::{links, read_text};
use serde_json::{Map, Value};

use super::metadata::{Field, Metadata};

/// A program with its own JSON format.
struct Program {
    /// Fields that identify the format if both exist.
    marks: [&'static str; 2],
    site: &'static str,
    /// Maps its fields to those of info.json.
    fields: &'static [(&'static str, Field)],
}

const PROGRAMS: [Program; 3] = [
    // Tube Archivist: its backups, and the metadata that it embeds in videos.
    Program {
        marks: ["/youtube_id", "/title"],
        site: "youtube",
        fields: &[
            ("/youtube_id", Field::Id),
            ("/title", Field::Title),
            ("/description", Field::Description),
            ("/tags", Field::Tags),
            ("/category", Field::Categories),
            ("/published", Field::Timestamp),
            ("/player/duration", Field::Duration),
            ("/stats/view_count", Field::ViewCount),
            ("/stats/like_count", Field::LikeCount),
            ("/channel/channel_name", Field::Uploader),
            ("/channel/channel_id", Field::ChannelId),
            ("/vid_thumb_url", Field::Thumbnail),
        ],
    },
    // nndownload.
    Program {
        marks: ["/document_url", "/id"],
        site: "niconico",
        fields: &[
            ("/id", Field::Id),
            ("/title", Field::Title),
            ("/description", Field::Description),
            ("/tags", Field::Tags),
            ("/published", Field::Timestamp),
            ("/duration", Field::Duration),
            ("/view_count", Field::ViewCount),
            ("/like_count", Field::LikeCount),
            ("/comment_count", Field::CommentCount),
            ("/uploader", Field::Uploader),
            ("/uploader_id", Field::UploaderId),
            ("/thumbnail_url", Field::Thumbnail),
            ("/document_url", Field::WebpageUrl),
        ],
    },
    // Bilibili's own API. Several programs save its responses.
    Program {
        marks: ["/bvid", "/owner/mid"],
        site: "bilibili",
        fields: &[
            ("/bvid", Field::Id),
            ("/title", Field::Title),
            ("/desc", Field::Description),
            ("/pubdate", Field::Timestamp),
            ("/duration", Field::Duration),
            ("/stat/view", Field::ViewCount),
            ("/stat/like", Field::LikeCount),
            ("/owner/name", Field::Uploader),
            ("/owner/mid", Field::UploaderId),
            ("/pic", Field::Thumbnail),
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
const COMMON: [(&str, Field); 17] = [
    ("title", Field::Title),
    ("fulltitle", Field::Title),
    ("description", Field::Description),
    ("uploader", Field::Uploader),
    ("author", Field::Uploader),
    ("channel", Field::Uploader),
    ("uploader_id", Field::UploaderId),
    ("timestamp", Field::Timestamp),
    ("upload_date", Field::Timestamp),
    ("published", Field::Timestamp),
    ("date", Field::Timestamp),
    ("duration", Field::Duration),
    ("tags", Field::Tags),
    ("thumbnail", Field::Thumbnail),
    ("webpage_url", Field::WebpageUrl),
    ("source_url", Field::WebpageUrl),
    ("url", Field::WebpageUrl),
];

/// Whether the JSON already has the format of an info.json.
pub(super) fn is_info(json: &Value) -> bool {
    let has = |key: &str| text(&json[key]).is_some();
    has("id") && (has("extractor_key") || has("extractor"))
}

/// Reads the metadata from any JSON that contains a title.
pub(super) fn of_any(json: &Value) -> Option<Metadata> {
    if text(&json["title"]).is_none() {
        return of_post(json);
    }
    let mut metadata = Metadata::default();
    // Exports from Google Photos have this beside each video.
    metadata.add_from(json, &[("/photoTakenTime/timestamp", Field::Timestamp)]);
    for (from, field) in COMMON {
        // The link of a media file is not the link of the video's page.
        let is_right =
            |value: &&Value| field != Field::WebpageUrl || value.as_str().is_some_and(links::is_known_site);
        metadata.add(field, text(&json[from]).and(Some(&json[from])).filter(is_right).cloned());
    }
    Some(metadata)
}

/// Reads the metadata of a post without a title, as gallery-dl saves it. The first line of its text becomes the title.
fn of_post(json: &Value) -> Option<Metadata> {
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
    let mut metadata = Metadata::default();
    metadata.add(Field::Title, title);
    metadata.add(Field::Description, content);
    metadata.add(Field::Uploader, nick.or_else(|| name.clone()));
    metadata.add(Field::UploaderId, name);
    metadata.add(Field::Timestamp, json["date"].clone());
    metadata.add(Field::Tags, json.get("tags").or(json.get("hashtags")).cloned());
    metadata.add(Field::WebpageUrl, link);
    Some(metadata)
}

/// Reads the metadata from the JSON of a known program.
pub(super) fn of_program(json: &Value) -> Option<Metadata> {
    let (video, comments) = match json {
        // Tube Archivist embeds all of its records, and Bilibili wraps its responses.
        Value::Object(all) if all.contains_key("video") => (&json["video"], &json["comments"]),
        Value::Object(all) if all.contains_key("data") => (&json["data"], &Value::Null),
        _ => (json, &Value::Null),
    };
    let has = |mark: &&str| video.pointer(mark).and_then(text).is_some();
    let program = PROGRAMS.iter().find(|program| program.marks.iter().all(has))?;
    let mut metadata = Metadata::default();
    metadata.add_from(video, program.fields);
    if program.site == "niconico" {
        // nndownload writes the tags as Python prints a list, and the description as HTML.
        if let Some(tags) = metadata.get(Field::Tags).filter(|tags| tags.starts_with('[')).map(python_list) {
            metadata.set(Field::Tags, tags);
        }
        if let Some(description) = metadata.get(Field::Description).map(text_of) {
            metadata.set(Field::Description, description);
        }
    }
    let id = VideoId::new(program.site, &metadata.text(Field::Id)?).ok()?;
    metadata.add_id(&id);
    add_comments(&mut metadata, comments);
    Some(metadata)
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
pub(super) fn add_comments(metadata: &mut Metadata, record: &Value) {
    let comment = |comment: &Value| {
        let field = |(from, to): &(&str, &str)| {
            let value = comment.get(format!("comment_{from}")).filter(|value| !value.is_null())?;
            Some(((*to).to_owned(), value.clone()))
        };
        let fields: Map<_, _> = COMMENTS.iter().filter_map(field).collect();
        (!fields.is_empty()).then_some(Value::Object(fields))
    };
    let comments: Value =
        record["comment_comments"].as_array().into_iter().flatten().filter_map(comment).collect();
    metadata.add(Field::Comments, comments);
}

/// Reads the metadata that Tube Archivist embeds in videos.
pub fn of_record(json: &str) -> Option<Metadata> {
    of_program(&read_text::json(json.as_bytes()).ok()?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(json: &Value) -> Value {
        json!(of_program(json))
    }

    #[test]
    fn tags_and_descriptions_of_nndownload_are_plain_text() {
        let video = json!({
            "document_url": "https://www.nicovideo.jp/watch/sm9", "id": "sm9", "title": "A",
            "tags": r#"['陰陽師', "it's", 'a, b', 'c\'d']"#, "description": "one<br>two <a href=\"x\">sm10</a>",
        });
        let metadata = read(&video);
        assert_eq!(metadata["tags"], json!(["陰陽師", "it's", "a, b", "c'd"]));
        assert_eq!(metadata["description"], "one\ntwo sm10");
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
        assert_eq!(read(&json!({ "video": video, "comments": comments, "version": "v0.5" })), expected);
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
        assert_eq!(read(&json), expected);
        for other in [json!({ "id": "sm9" }), json!([1]), json!("text"), json!({ "data": [] })] {
            assert_eq!(read(&other), Value::Null);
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
        assert_eq!(json!(of_any(&json)), expected);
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
        assert_eq!(json!(of_any(&json)), expected);
        assert_eq!(of_any(&json!({ "category": "twitter" })), None);
        let second = json!({ "category": "twitter", "tweet_id": 1, "num": 2, "count": 3, "content": "Cats", "author": { "name": "jack" } });
        let expected =
            json!({ "title": "Cats (2)", "description": "Cats", "uploader": "jack", "uploader_id": "jack" });
        assert_eq!(json!(of_any(&second)), expected);
    }
}
