//! Extensions and media types of downloads. The name of an original can be wrong: sites send MPEG-TS as `.mp4`.

use std::path::Path;

use horahora_system::{boxed, tools::Toolset};

use super::inventory::Inventory;

/// ffmpeg's demuxer, an extension and its media type. The first row of a demuxer is its default.
const TYPES: [(&str, &str, &str); 32] = [
    ("mov", "mp4", "video/mp4"),
    ("mov", "m4v", "video/mp4"),
    ("mov", "m4a", "audio/mp4"),
    ("mov", "m4b", "audio/mp4"),
    ("mov", "mov", "video/quicktime"),
    ("mov", "3gp", "video/3gpp"),
    ("matroska", "mkv", "video/x-matroska"),
    ("matroska", "mka", "audio/x-matroska"),
    ("matroska", "webm", "video/webm"),
    ("mpegts", "ts", "video/mp2t"),
    ("mpegts", "m2ts", "video/mp2t"),
    ("mpegts", "mts", "video/mp2t"),
    ("mpeg", "mpg", "video/mpeg"),
    ("mpeg", "mpeg", "video/mpeg"),
    ("mpeg", "vob", "video/mpeg"),
    ("flv", "flv", "video/x-flv"),
    ("live_flv", "flv", "video/x-flv"),
    ("avi", "avi", "video/x-msvideo"),
    ("asf", "wmv", "video/x-ms-wmv"),
    ("asf", "wma", "audio/x-ms-wma"),
    ("asf", "asf", "video/x-ms-asf"),
    ("ogg", "ogg", "audio/ogg"),
    ("ogg", "opus", "audio/ogg"),
    ("ogg", "ogv", "video/ogg"),
    ("ogg", "ogm", "video/ogg"),
    ("rm", "rm", "application/vnd.rn-realmedia"),
    ("rm", "rmvb", "application/vnd.rn-realmedia-vbr"),
    ("mxf", "mxf", "application/mxf"),
    ("mp3", "mp3", "audio/mpeg"),
    ("aac", "aac", "audio/aac"),
    ("flac", "flac", "audio/flac"),
    ("wav", "wav", "audio/wav"),
];

/// The extension that suits the content of `file`. `name` is the name under which it was archived.
#[boxed]
pub async fn extension_of(tools: &Toolset, file: &Path, name: &str) -> String {
    let inventory = Inventory::of_file(tools, file).await;
    extension(inventory.as_ref().map(|inventory| inventory.demuxer.as_str()), name)
}

/// The extension of `name`, unless it does not suit the demuxer.
#[must_use]
pub fn extension(demuxer: Option<&str>, name: &str) -> String {
    let own = Path::new(name).extension().unwrap_or_default().to_string_lossy().to_lowercase();
    let usual = || TYPES.iter().filter(|row| Some(row.0) == demuxer).map(|row| row.1);
    usual().find(|usual| *usual == own).or_else(|| usual().next()).map_or(own, str::to_owned)
}

#[must_use]
pub fn media_type(extension: &str) -> &'static str {
    TYPES.iter().find(|row| row.1 == extension).map_or("application/octet-stream", |row| row.2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_content_corrects_the_extension() {
        for (demuxer, name, expected) in [
            (Some("mpegts"), "a.MTS", ("mts", "video/mp2t")),
            (Some("mpegts"), "a.mp4", ("ts", "video/mp2t")),
            (Some("matroska"), "a", ("mkv", "video/x-matroska")),
            (Some("nut"), "a.nut", ("nut", "application/octet-stream")),
            (None, "a.vob", ("vob", "video/mpeg")),
            (None, "a.html", ("html", "application/octet-stream")),
        ] {
            let extension = extension(demuxer, name);
            assert_eq!((extension.as_str(), media_type(&extension)), expected);
        }
    }
}
