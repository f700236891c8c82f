//! Removes the access data of formats from an info.json, because every viewer may read that file.

use serde_json::{Map, Value};

mod stored;

pub use stored::{SecretFilter, has_secret_field, is_text, without_secret_fields};

/// The fields that a format keeps. yt-dlp updates itself and adds fields, so any other one can have a key or a signature.
const KEPT: &str = "abr acodec aspect_ratio asr audio_channels audio_ext container duration dynamic_range ext filesize \
    filesize_approx format format_id format_index format_note fps has_drm height is_from_start language language_preference name \
    preference protocol quality resolution rows columns source_preference stretched_ratio tbr vbr vcodec video_ext width";
/// Fields of the video, which the top level keeps even if a format has a field of that name.
const OF_VIDEO: &str = "_type _version age_limit availability categories channel channel_id channel_url chapters comments \
    description display_id epoch extractor extractor_key filename _filename formats id is_live live_status requested_downloads \
    requested_formats requested_subtitles subtitles tags thumbnail thumbnails timestamp title upload_date uploader uploader_id \
    uploader_url webpage_url";
/// yt-dlp's other fields with access data, besides [`stored::SECRET_FIELDS`]. A video with one format has them at the top level,
/// where only their names show that they belong to a format.
const ACCESS_DATA: &str = "additional_parameters app downloader_options flash_version impersonate page_url play_path player_url \
    request_data rtmp_conn rtmp_protocol tc_url";
/// Fields with a list of formats.
const LISTS: [&str; 3] = ["formats", "requested_formats", "requested_downloads"];

/// Leaves each format only its listed fields. Returns whether a field was removed.
pub fn keep_listed_fields(info: &mut Value) -> bool {
    let mut removed = Vec::new();
    visit(info, &mut removed);
    !removed.is_empty()
}

fn visit(value: &mut Value, removed: &mut Vec<String>) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| visit(item, removed)),
        Value::Object(fields) => {
            let mut of_formats = Vec::new();
            clean_formats_of(fields, &mut of_formats);
            // yt-dlp copies the fields of the chosen format to the video.
            retain(fields, removed, |name| {
                let is_copy = of_formats.iter().any(|known| known == name) && !is_in(OF_VIDEO, name);
                !is_copy && !is_in(ACCESS_DATA, name) && !stored::SECRET_FIELDS.contains(&name)
            });
            removed.extend(of_formats);
            for (_, value) in fields.iter_mut().filter(|(name, _)| *name != "comments") {
                visit(value, removed);
            }
        }
        _ => {}
    }
}

fn clean_formats_of(owner: &mut Map<String, Value>, removed: &mut Vec<String>) {
    for (name, value) in owner {
        let formats: Vec<&mut Value> = match value {
            Value::Array(formats) if LISTS.contains(&name.as_str()) => formats.iter_mut().collect(),
            Value::Object(tracks) if name == "requested_subtitles" => tracks.values_mut().collect(),
            _ => continue,
        };
        for format in formats.into_iter().filter_map(Value::as_object_mut) {
            clean_formats_of(format, removed);
            retain(format, removed, |name| is_in(KEPT, name) || LISTS.contains(&name));
        }
    }
}

fn retain(fields: &mut Map<String, Value>, removed: &mut Vec<String>, is_kept: impl Fn(&str) -> bool) {
    fields.retain(|name, _| {
        let stays = is_kept(name);
        if !stays && !removed.contains(name) {
            removed.push(name.clone());
        }
        stays
    });
}

fn is_in(names: &str, name: &str) -> bool {
    names.split_whitespace().any(|listed| listed == name)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn formats_keep_only_listed_fields_wherever_they_are() {
        let info = |format: Value| {
            let mut info = json!({
                "availability": "public", "extractor": "a", "extractor_key": "A", "age_limit": 18, "view_count": 3,
                "formats": [format], "requested_formats": [format], "requested_subtitles": { "en": format },
                "requested_downloads": [{ "requested_formats": [format] }], "entries": [{ "formats": [format] }],
            });
            info.as_object_mut().unwrap().extend(format.as_object().unwrap().clone());
            info
        };
        let mut found =
            info(json!({ "height": 720, "hls_aes": { "key": "1" }, "new_token": "2", "age_limit": 18 }));
        assert!(keep_listed_fields(&mut found));
        assert_eq!(found, info(json!({ "height": 720 })));
        assert!(!keep_listed_fields(&mut found));
    }

    #[test]
    fn a_single_format_and_subtitles_lose_their_access_data() {
        let mut info = json!({ "id": "a", "request_data": "1", "subtitles": { "en": [{ "ext": "vtt", "hls_aes": {} }] } });
        assert!(keep_listed_fields(&mut info));
        assert_eq!(info, json!({ "id": "a", "subtitles": { "en": [{ "ext": "vtt" }] } }));
    }
}
