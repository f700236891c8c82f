//! Creates the metadata that is archived with an imported video: its info.json without secrets, or the same format made
//! from other sources.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use horahora_archive::jobs::for_imports::local_io;
use horahora_files::places;
use horahora_import_readers::{Field, Metadata, of_record, recording_time};
use horahora_media::probe;
use horahora_protocol::{Timestamp, VideoId};
use horahora_sources::{check_link, fields::moment, formats, read_info};
use horahora_storage::tables::Failure;
use horahora_system::{clock, damaged_json, read_text, tracking};
use serde_json::{Map, Value, json};

use super::name;

/// Maximum size of an info.json.
pub(super) const INFO_BYTES: u64 = 256 << 20;
/// Fields of an info.json that only the node's admin may see.
const SECRETS: [&str; 3] = ["cookies", "http_headers", "authorization"];
/// Fields with addresses of media files. Sites sign these for one computer, and some contain its IP address.
const SIGNED: [&str; 4] = ["url", "manifest_url", "fragment_base_url", "fragments"];
/// Fields in which yt-dlp and youtube-dl write paths of the computer that downloaded the video.
const PATHS: [&str; 6] =
    ["filename", "_filename", "filepath", "infojson_filename", "__finaldir", "__files_to_move"];
/// Site names of videos that do not come from a site.
const NO_SITE: [&str; 2] = ["upload", "generic"];

/// Reads an info.json without its secrets, because archived data is public. An error explains why the file cannot be used.
pub(crate) fn clean(info: &Path) -> Result<Value, String> {
    let bytes =
        read_text::read_bytes(info, INFO_BYTES).map_err(|error| format!("it cannot be read: {error}"))?;
    // Damaged fields were reported when the folder was scanned.
    let (fields, _) = damaged_json::object(&bytes).map_err(|error| format!("it cannot be read: {error}"))?;
    Ok(without_secrets(fields))
}

pub(super) fn without_secrets(mut fields: Map<String, Value>) -> Value {
    fields.retain(|name, _| !is_about_list(name));
    let mut json = Value::Object(fields);
    remove_secrets(&mut json, true);
    formats::keep_listed_fields(&mut json);
    json
}

/// Whether a field describes the list through which the video was downloaded. That list can be private, and its owner is often
/// the person who imports the file. The index stays, because it also numbers the parts of a video.
fn is_about_list(field: &str) -> bool {
    field == "original_url" || (field.starts_with("playlist") && field != "playlist_index")
}

/// Adds fields that a damaged info.json lacks and that are known from other files.
pub(crate) fn complete(mut info: Value, metadata: Option<&Metadata>) -> Value {
    if let (Value::Object(fields), Value::Object(others)) = (&mut info, json!(metadata)) {
        for (name, value) in others {
            fields.entry(name).or_insert(value);
        }
    }
    info
}

/// Whether an info.json names the video.
pub(crate) fn has_title(fields: &Map<String, Value>) -> bool {
    ["title", "fulltitle"].iter().any(|name| match fields.get(*name) {
        Some(Value::String(title)) => !title.trim().is_empty(),
        Some(Value::Number(_) | Value::Array(_)) => true,
        _ => false,
    })
}

/// Whether an info.json has neither a date, nor a link to a page that would have one.
pub(crate) fn lacks_date(info: &Value) -> bool {
    let has_link = info["webpage_url"].as_str().is_some_and(|link| link.starts_with("http"));
    !has_link && read_info(info.to_string().as_bytes()).0.published_at.is_none()
}

/// The time at which a personal video was recorded. An edited file has a new time, so the `earlier` date of its video comes
/// before that.
pub(crate) fn recorded_at(
    file: &Path,
    tags: &BTreeMap<String, String>,
    earlier: Option<Timestamp>,
) -> Option<Timestamp> {
    recording_time(&name(file), tags)
        .or(earlier)
        .or_else(|| file_time(places::modified(&file.metadata().ok()?)))
}

/// The time of a file in whole seconds, unless its clock was wrong.
pub(crate) fn file_time(modified: Timestamp) -> Option<Timestamp> {
    moment(&json!(modified.0 / 1000), clock::now())
}

fn remove_secrets(json: &mut Value, signed: bool) {
    match json {
        Value::Object(fields) => {
            fields.retain(|key, value| {
                let key = key.to_lowercase();
                let is_name = value.as_str().is_some_and(|name| !name.contains(['/', '\\']));
                let is_path = PATHS.contains(&key.as_str()) && !is_name;
                !(is_path || SECRETS.contains(&key.as_str()) || signed && SIGNED.contains(&key.as_str()))
            });
            for (key, value) in fields {
                remove_secrets(value, signed && key != "thumbnails");
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| remove_secrets(item, signed)),
        _ => {}
    }
}

/// Combines metadata and embedded tags. The metadata takes precedence. Returns `None` if nothing is known.
pub(crate) fn describe(metadata: Option<Metadata>, tags: &BTreeMap<String, String>) -> Option<Metadata> {
    metadata.unwrap_or_default().or(of_tags(tags)).non_empty()
}

/// Converts embedded tags, as written by `yt-dlp --embed-metadata` and others, to the fields of an info.json.
fn of_tags(tags: &BTreeMap<String, String>) -> Metadata {
    let first = |names: &[&str]| names.iter().find_map(|name| tags.get(*name)).map(String::as_str);
    let is_link = |text: &&str| !text.contains(char::is_whitespace) && check_link(text).is_ok();
    // yt-dlp stores the link in the comment of MP4 files. Other programs may store any text there.
    let comment = first(&["comment"]);
    let link = first(&["purl"]).filter(is_link).or(comment.filter(is_link));
    // BBDown stores the date of publication as the time of creation. For other programs, that is the time of recording.
    let is_bilibili = link.is_some_and(|link| link.contains("bilibili.com/"));
    let date = first(&["date"]).or_else(|| first(&["creation_time"]).filter(|_| is_bilibili));
    let date: Option<String> = date.map(|date| {
        date.split(['T', ' ']).next().unwrap_or_default().chars().filter(|letter| *letter != '-').collect()
    });
    let is_day = |date: &String| date.len() == 8 && date.bytes().all(|digit| digit.is_ascii_digit());
    // Cameras and editors store titles such as "Untitled", which say less than the file's name.
    let title = first(&["title"]).filter(|_| link.is_some() || first(&["artist"]).is_some());
    // Tube Archivist embeds all of its metadata as one record.
    let mut metadata = tags.get("ta").and_then(|record| of_record(record)).unwrap_or_default();
    metadata.add(Field::Title, title);
    metadata.add(Field::Uploader, first(&["artist"]));
    metadata.add(Field::UploadDate, date.filter(is_day));
    metadata.add(Field::Description, probe::description(tags).or(comment.filter(|text| !is_link(text))));
    metadata.add(Field::WebpageUrl, link);
    metadata
}

/// Writes an info.json into the folder of a job. Adds the video's id if it is missing.
pub(crate) fn write(mut info: Value, video: &VideoId, dir: &Path) -> Result<PathBuf, Failure> {
    if let Value::Object(fields) = &mut info
        && !NO_SITE.contains(&video.site())
        && !fields.contains_key("id")
    {
        let id = video.as_str().split_once(':').map_or(video.as_str(), |(_, id)| id);
        fields.insert("id".to_owned(), json!(id));
        fields.entry("extractor_key").or_insert_with(|| json!(video.site()));
    }
    let file = dir.join("media.info.json");
    let json = serde_json::to_vec(&info).map_err(local_io)?;
    fs::write(&file, tracking::remove_in_json(&json).unwrap_or(json)).map_err(local_io)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_removed_wherever_they_are() {
        let dir = tempfile::tempdir().unwrap();
        let info = dir.path().join("a.info.json");
        let json = r#"{"id":"a","cookies":"s","formats":[{"ext":"mp4","url":"https://a.example/?ip=192.0.2.1",
            "http_headers":{"Authorization":"t"}}],"thumbnails":[{"url":"u","http_headers":{}}],"url":"v","webpage_url":"w",
            "_filename":"Diary/a.mp4","filepath":"D:\\Diary\\a.mp4"}"#;
        fs::write(&info, json).unwrap();
        let copy = write(clean(&info).unwrap(), &"youtube:a".parse().unwrap(), dir.path()).unwrap();
        let kept = r#"{"formats":[{"ext":"mp4"}],"id":"a","thumbnails":[{"url":"u"}],"webpage_url":"w"}"#;
        assert_eq!(fs::read_to_string(copy).unwrap(), kept);
        assert_eq!(fs::read_to_string(info).unwrap(), json, "the folder is not changed");
    }

    #[test]
    fn the_list_of_a_download_is_not_archived() {
        let dir = tempfile::tempdir().unwrap();
        let info = dir.path().join("a.info.json");
        let json = json!({
            "id": "a", "playlist": "Diary", "playlist_id": "PL1", "playlist_uploader": "Ada", "playlist_index": 2,
            "original_url": "https://a.example/a?list=PL1",
        });
        fs::write(&info, json.to_string()).unwrap();
        assert_eq!(clean(&info).unwrap(), json!({ "id": "a", "playlist_index": 2 }));
    }

    #[test]
    fn byte_order_marks_and_python_json_are_read_and_errors_have_a_reason() {
        let dir = tempfile::tempdir().unwrap();
        let info = dir.path().join("a.info.json");
        let read = |bytes: &[u8]| {
            fs::write(&info, bytes).unwrap();
            clean(&info)
        };
        let python = "{\"title\":\"é\\ud83d\",\"fps\":NaN,\"Cookies\":\"s\"}";
        let utf16: Vec<u8> = format!("\u{feff}{python}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [python.as_bytes(), &[b"\xef\xbb\xbf", python.as_bytes()].concat(), &utf16] {
            assert_eq!(read(bytes).unwrap(), json!({ "title": "é�", "fps": null }));
        }
        assert!(read(b"{\"title\":\"half").unwrap_err().starts_with("it cannot be read: "));
        assert_eq!(read(b"[]").unwrap_err(), "it cannot be read: it is not an object");
        let cut = read(b"{\"id\":\"a\",\"title\":\"half").unwrap();
        assert_eq!(cut, json!({ "id": "a" }));
        let known = serde_json::from_str(r#"{"id":"b","description":"About it"}"#).unwrap();
        assert_eq!(complete(cut, Some(&known)), json!({ "id": "a", "description": "About it" }));
    }

    #[test]
    fn embedded_tags_fill_missing_metadata() {
        let tags = |all: &[(&str, &str)]| -> BTreeMap<String, String> {
            all.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
        };
        let mp4 = tags(&[
            ("title", "Embedded"),
            ("artist", "うさぎP"),
            ("date", "20091114"),
            ("comment", "https://www.nicovideo.jp/watch/sm9"),
            ("description", "About"),
            ("synopsis", "About it"),
            ("encoder", "Lavf61"),
        ]);
        let described = describe(serde_json::from_str(r#"{"title":"Stated"}"#).ok(), &mp4);
        let expected = json!({
            "title": "Stated", "uploader": "うさぎP", "upload_date": "20091114", "description": "About it",
            "webpage_url": "https://www.nicovideo.jp/watch/sm9",
        });
        assert_eq!(json!(described), expected);
        let other =
            tags(&[("comment", "http is a protocol"), ("date", "2009-11-14T01:02:03"), ("purl", "x")]);
        let expected = json!({ "description": "http is a protocol", "upload_date": "20091114" });
        assert_eq!(json!(describe(None, &other)), expected);
        assert_eq!(describe(None, &tags(&[("encoder", "Lavf61"), ("date", "2009")])), None);
        assert_eq!(describe(None, &tags(&[("title", "Untitled")])), None);
        let link = "https://www.bilibili.com/video/BV1GJ411x7h7/";
        let bbdown = tags(&[("comment", link), ("creation_time", "2020-01-05T04:00:00.000000Z")]);
        assert_eq!(json!(describe(None, &bbdown)), json!({ "webpage_url": link, "upload_date": "20200105" }));
    }

    #[test]
    fn an_info_json_gets_the_id_under_which_the_video_is_archived() {
        let dir = tempfile::tempdir().unwrap();
        let written = |id: &str| {
            let file = write(json!({ "title": "a" }), &id.parse().unwrap(), dir.path()).unwrap();
            serde_json::from_slice::<Value>(&fs::read(file).unwrap()).unwrap()
        };
        let expected = json!({ "title": "a", "id": "av1:2", "extractor_key": "bilibili" });
        assert_eq!(written("bilibili:av1:2"), expected);
        assert_eq!(written("upload:abc"), json!({ "title": "a" }));
    }
}
