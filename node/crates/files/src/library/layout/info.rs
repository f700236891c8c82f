//! Creates the `info.json` of an exported video. It has the site's data, and data that only the archive has, so that an import
//! restores the same video.

pub use horahora_import_readers::Mark;
use horahora_protocol::{
    Timestamp, VideoId,
    manifest::{Chapter, Manifest},
};
use horahora_sources::{formats::without_secret_fields, read_info};
use horahora_subtitles::replies::with_earlier;
use horahora_system::{clock, read_text, tracking};
use serde_json::{Map, Value, json};

use crate::corrections::has_no_site;

/// Key of the video's ID in this archive. It is needed if `extractor_key` and `id` lead to a different one.
const ID: &str = "horahora_id";

/// Key of the original file name of a video that is not from a site, such as `file:good.mp4`.
const FILE: &str = "horahora_file";

/// Key of the languages of the subtitles, in the order that players show. The order of the files is by name.
const SUBTITLES: &str = "horahora_subtitles";

/// The finished file, and the video's name in yt-dlp's download archive.
#[derive(Debug)]
pub struct Info {
    pub json: Vec<u8>,
    /// None for videos that are not from a site.
    pub archived_as: Option<String>,
}

/// Creates the file from the site's data of several days, newest first. It only adds missing fields. If none are missing, the
/// site's own file only loses its tracking parameters and the secret fields of its formats.
pub fn complete(mut documents: Vec<Vec<u8>>, manifest: &Manifest, mark: Option<Mark>) -> Info {
    let days: Vec<Value> = documents.iter().map(|info| read_text::json(info).unwrap_or_default()).collect();
    let mut info = match days.first() {
        Some(Value::Object(fields)) => fields.clone(),
        _ => Map::new(),
    };
    let latest = if documents.is_empty() { Vec::new() } else { documents.remove(0) };
    let mut missing = missing(&info, &latest, manifest);
    missing.extend(with_earlier(&days).map(|all| ("comments".to_owned(), all)));
    missing.extend(mark.map(|mark| (Mark::KEY.to_owned(), mark.name().into())));
    // A file that was imported from another node's folder has the mark of that time.
    let is_complete = info.remove(Mark::KEY).is_none() && missing.is_empty();
    info.extend(missing);
    let text = |key: &str| info.get(key)?.as_str().filter(|text| !text.contains(char::is_control));
    let named = text("extractor_key").map(str::to_lowercase).zip(text("id"));
    let archived_as = named.filter(|(site, _)| site != "upload").map(|(site, id)| format!("{site} {id}"));
    let json = if is_complete { latest } else { Value::Object(info).to_string().into_bytes() };
    let json = without_secret_fields(json);
    Info { json: tracking::remove_in_json(&json).unwrap_or(json), archived_as }
}

/// Whether [`complete`] has written this file for a video without a site.
#[must_use]
pub fn is_of_personal_video(json: &[u8]) -> bool {
    serde_json::from_slice::<Value>(json).is_ok_and(|info| info.get(FILE).is_some())
}

/// The fields that `horahora import` would not find in the file, or would read differently from the archive.
fn missing(info: &Map<String, Value>, json: &[u8], manifest: &Manifest) -> Map<String, Value> {
    let (told, chapters) = read_info(json);
    let (meta, video) = (&manifest.meta, &manifest.video);
    let text = |key: &str| info.get(key).and_then(Value::as_str).filter(|text| !text.is_empty());
    let mut add = Map::new();
    let mut put = |key: &str, value: Value| _ = add.insert(key.to_owned(), value);
    match text("extractor_key").zip(text("id")) {
        Some((site, id)) if VideoId::new(site, id).as_ref() == Ok(video) => {}
        Some(_) => put(ID, video.as_str().into()),
        None => {
            put("extractor_key", video.site().into());
            put("id", video.site_id().into());
        }
    }
    if !manifest.source_url.starts_with("http") {
        put(FILE, manifest.source_url.as_str().into());
    } else if text("webpage_url").is_none() {
        put("webpage_url", manifest.source_url.as_str().into());
    }
    // A user or a later side file may have corrected the details of a personal video.
    let is_personal = has_no_site(video);
    if text("title").is_none() || (is_personal && told.title != meta.title) {
        put("title", meta.title.as_str().into());
    }
    if told.description != meta.description && (is_personal || told.description.is_empty()) {
        put("description", meta.description.as_str().into());
    }
    if told.tags.is_empty() && !meta.tags.is_empty() {
        put("tags", json!(meta.tags));
    }
    if let (None, Some(creator)) = (&told.creator, &meta.creator) {
        put("uploader", creator.name.as_str().into());
        put("uploader_id", json!(creator.id));
        put("uploader_url", json!(creator.url));
    }
    let is_outdated = |at: &Timestamp| told.published_at.is_none_or(|told| is_personal && told != *at);
    if let Some(published) = meta.published_at.filter(is_outdated) {
        put("timestamp", seconds(published.0));
        if let Some(at) = clock::utc(published).filter(|_| is_personal) {
            put("upload_date", at.strftime("%Y%m%d").to_string().into());
        }
    }
    if told.duration_ms == 0 && meta.duration_ms > 0 {
        put("duration", seconds(meta.duration_ms));
    }
    if chapters.is_empty() && !manifest.chapters.is_empty() {
        let ends = manifest.chapters.iter().skip(1).map(|next| next.at_ms).chain([meta.duration_ms]);
        let parts = manifest.chapters.iter().zip(ends);
        let part = |(part, end): (&Chapter, u64)| json!({ "start_time": seconds(part.at_ms), "end_time": seconds(end), "title": part.title });
        put("chapters", parts.map(part).collect());
    }
    let languages: Vec<_> = manifest.subtitles.iter().map(|track| track.lang.as_str()).collect();
    if !languages.is_sorted() {
        put(SUBTITLES, json!(languages));
    }
    add
}

/// Converts milliseconds to seconds, yt-dlp's unit. Whole seconds become an integer.
fn seconds(ms: u64) -> Value {
    if ms.is_multiple_of(1000) { json!(ms / 1000) } else { json!(ms as f64 / 1000.0) }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::manifest::{Creator, Meta};

    use super::*;
    use crate::library::layout::plan::tests::{manifest, track};

    fn fields(info: &Info) -> Value {
        serde_json::from_slice(&info.json).unwrap()
    }

    #[test]
    fn complete_data_of_a_site_stays_unchanged() {
        let json = br#"{"extractor_key": "Niconico", "id": "sm9", "title": "x", "webpage_url": "https://a.example/",  "formats": [] }"#;
        let info = complete(vec![json.to_vec()], &manifest("niconico:sm9"), None);
        assert_eq!(info.json, json);
        assert_eq!(info.archived_as.as_deref(), Some("niconico sm9"));
        let other = complete(vec![json.to_vec()], &manifest("niconico:so9"), None);
        assert_eq!(fields(&other)["horahora_id"], "niconico:so9", "the archive has another ID for it");
        assert_eq!(other.archived_as.as_deref(), Some("niconico sm9"), "the same ID as yt-dlp uses");
    }

    #[test]
    fn only_the_present_mark_is_written() {
        let json = br#"{"title": "x", "horahora_audience": "household"}"#;
        let written = |mark| fields(&complete(vec![json.to_vec()], &manifest("niconico:sm9"), mark));
        assert_eq!(written(Some(Mark::OnlyMe))[Mark::KEY], "only-me");
        assert!(written(None).get(Mark::KEY).is_none());
    }

    #[test]
    fn stored_tracking_parameters_are_not_exported() {
        let json = br#"{"webpage_url": "https://nico.ms/sm9?ref=x"}"#;
        let info = complete(vec![json.to_vec()], &manifest("niconico:sm9"), None);
        assert_eq!(fields(&info)["webpage_url"], "https://nico.ms/sm9");
    }

    #[test]
    fn a_video_without_a_site_is_described_in_full() {
        let hash = "0123456789abcdef".repeat(4);
        let mut manifest = manifest(&format!("upload:{hash}"));
        manifest.source_url = "file:holiday.mp4".to_owned();
        manifest.meta = Meta {
            title: "夏祭り".to_owned(),
            creator: Some(Creator { name: "うさぎ".to_owned(), id: Some("u1".to_owned()), url: None }),
            description: "one\ntwo".to_owned(),
            tags: vec!["a".to_owned(), "b".to_owned()],
            published_at: Some(Timestamp(1_258_156_800_000)),
            duration_ms: 90_500,
        };
        let chapter = |at_ms, title: &str| Chapter { at_ms, title: title.to_owned() };
        manifest.chapters = vec![chapter(0, "序"), chapter(1_500, "")];
        manifest.subtitles = ["m.ja.srt", "m.en.srt"].map(track).into();
        for documents in [
            vec![],
            vec![b"no json".to_vec()],
            vec![br#"{"title": "", "description": "old", "upload_date": "20200101"}"#.to_vec()],
        ] {
            let info = complete(documents, &manifest, None);
            assert_eq!(info.archived_as, None);
            let fields = fields(&info);
            assert_eq!(
                (fields["extractor_key"].as_str(), fields["id"].as_str()),
                (Some("upload"), Some(&*hash))
            );
            assert!(fields.get("webpage_url").is_none() && fields.get(ID).is_none());
            assert_eq!(fields[FILE], "file:holiday.mp4");
            assert_eq!(fields[SUBTITLES], json!(["ja", "en"]));
            assert_eq!(read_info(&info.json), (manifest.meta.clone(), manifest.chapters.clone()));
        }
    }

    #[test]
    fn comments_that_the_site_deleted_are_kept() {
        let day = |ids: &[u8]| {
            let comments: Vec<_> = ids.iter().map(|id| json!({ "id": id, "text": "x" })).collect();
            json!({ "extractor_key": "A", "id": "1", "title": "x", "webpage_url": "y", "comments": comments })
                .to_string()
        };
        let documents = vec![day(&[3, 1]).into_bytes(), day(&[1, 2]).into_bytes()];
        let fields = fields(&complete(documents, &manifest("a:1"), None));
        let ids: Vec<_> =
            fields["comments"].as_array().unwrap().iter().map(|comment| &comment["id"]).collect();
        assert_eq!(ids, [3, 1, 2]);
    }
}
