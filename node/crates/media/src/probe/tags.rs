//! Reads the metadata that programs embed in media files, such as title, author and source.

use std::{collections::BTreeMap, path::Path, time::Duration};

use horahora_system::{boxed, read_text, tools::Toolset};
use serde_json::Value;

use super::{REPORT, REPORT_BYTES, ffprobe};
use crate::remember::remembered;

const TIMEOUT: Duration = Duration::from_secs(60);

/// The facts of a file that need no pass over it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Header {
    /// With lower-case names.
    pub tags: BTreeMap<String, String>,
    /// 0 if unknown.
    pub duration_ms: u64,
}

/// The header of a file. Empty if ffprobe cannot read the file.
#[boxed]
pub async fn header(tools: &Toolset, file: &Path) -> Header {
    let report = remembered(&REPORT, file, ffprobe(tools, &REPORT, file).output(TIMEOUT, REPORT_BYTES)).await;
    let report: Value = report.ok().and_then(|json| read_text::json(&json).ok()).unwrap_or_default();
    let seconds = report["format"]["duration"].as_str().and_then(|seconds| seconds.parse::<f64>().ok());
    Header { tags: read(&report), duration_ms: (seconds.unwrap_or(0.0) * 1_000.0) as u64 }
}

/// The tags of a file, with lower-case names. Empty if ffprobe cannot read the file.
#[boxed]
pub async fn tags(tools: &Toolset, file: &Path) -> BTreeMap<String, String> {
    header(tools, file).await.tags
}

/// The longest description in the tags. Apple's programs shorten one of them to 255 letters, and podcasts in MP3 files have
/// their own tag, `TDES`.
#[must_use]
pub fn description(tags: &BTreeMap<String, String>) -> Option<&str> {
    let found = ["description", "synopsis", "tdes"].iter().filter_map(|name| tags.get(*name));
    found.max_by_key(|text| text.len()).map(String::as_str)
}

fn read(report: &Value) -> BTreeMap<String, String> {
    let format = &report["format"];
    // Ogg files have tags only for each stream. In other formats such tags describe the stream, for example its
    // language.
    let is_ogg = format["format_name"] == "ogg";
    let streams = report["streams"].as_array().into_iter().flatten().filter(|_| is_ogg);
    let objects = streams.chain([format]).filter_map(|part| part["tags"].as_object());
    let mut tags = BTreeMap::new();
    for (name, value) in objects.flatten() {
        if let Some(text) = value.as_str().map(str::trim).filter(|text| !text.is_empty()) {
            tags.entry(name.to_lowercase()).or_insert_with(|| text.to_owned());
        }
    }
    tags
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn tags_of_the_file_are_read_in_any_case() {
        let streams = json!([{ "tags": { "TITLE": "Japanese", "PURL": "https://a.example/1" } }]);
        let format = json!({ "format_name": "matroska,webm", "tags": { "Title": " Film ", "ARTIST": "" } });
        let read = |report: &Value| read(report).into_iter().collect::<Vec<_>>();
        let title = |title: &str| ("title".to_owned(), title.to_owned());
        assert_eq!(read(&json!({ "streams": streams, "format": format })), [title("Film")]);
        let ogg = json!({ "streams": streams, "format": { "format_name": "ogg" } });
        assert_eq!(read(&ogg), [("purl".to_owned(), "https://a.example/1".to_owned()), title("Japanese")]);
        assert_eq!(read(&json!({})), []);
    }
}
