//! Checks and cleans the details of uploads: title, description, tags, file name and thumbnail.

use std::path::{Path, PathBuf};

use horahora_storage::tables::{UploadMetadata, UploadRow};
use horahora_system::file_name;
use imagesize::ImageType;
use serde_json::json;

use super::UploadError;

/// Maximum size of a thumbnail in bytes.
pub const PICTURE_BYTES: usize = 8 << 20;
/// Maximum width and height of a thumbnail in pixels.
const SIDE: usize = 8_192;
/// Maximum lengths in characters, and number of tags.
const TITLE: usize = 200;
pub(super) const DESCRIPTION: usize = 10_000;
const TAGS: usize = 50;
const TAG: usize = 60;
const NAME_BYTES: usize = 168;
pub(super) const THUMBNAIL: &str = "thumbnail";

/// The details in the format of yt-dlp's `info.json`. The import adds the time of recording.
pub(super) fn info_of(row: &UploadRow, metadata: &UploadMetadata) -> serde_json::Value {
    json!({
        "title": metadata.title,
        "description": metadata.description,
        "tags": metadata.tags,
        "uploader": row.by_name,
        "uploader_id": row.by.map(|by| by.to_string()),
        "filename": row.name,
    })
}

pub(super) fn check(metadata: UploadMetadata) -> Result<UploadMetadata, UploadError> {
    let title = cut(metadata.title.trim(), TITLE);
    if title.is_empty() {
        return Err(UploadError::InvalidMetadata("Enter a title.".to_owned()));
    }
    let mut tags: Vec<String> = Vec::new();
    for tag in metadata.tags.iter().map(|tag| cut(tag.trim(), TAG)).filter(|tag| !tag.is_empty()) {
        if !tags.contains(&tag) {
            tags.push(tag);
        }
    }
    tags.truncate(TAGS);
    Ok(UploadMetadata {
        title,
        description: cut(metadata.description.trim(), DESCRIPTION),
        tags,
        group: metadata.group,
        only_me: metadata.only_me,
        has_default_audience: metadata.has_default_audience,
    })
}

pub(super) fn cut(text: &str, letters: usize) -> String {
    let plain = |letter: &char| !letter.is_control() || *letter == '\n';
    text.chars().filter(plain).take(letters).collect()
}

/// The title for a file without one: `My_holiday.mp4` is "My holiday".
pub(super) fn title_of(name: &str) -> String {
    let name = name.rsplit(['/', '\\']).next().unwrap_or_default();
    let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem).replace('_', " ");
    if stem.trim().is_empty() { name.to_owned() } else { stem.trim().to_owned() }
}

/// Converts a name into a file name without a path, for a disk that allows names of `max_bytes`.
pub(super) fn clean(name: &str, max_bytes: usize) -> String {
    let last = name.rsplit(['/', '\\']).next().unwrap_or_default();
    file_name::clean_with_extension(last, NAME_BYTES.min(max_bytes))
}

/// The file extension of a thumbnail, if it has a supported format and size. Only ffmpeg, which runs in a sandbox, reads the
/// rest of the image.
pub(super) fn picture(bytes: &[u8]) -> Option<&'static str> {
    let ending = match imagesize::image_type(bytes).ok()? {
        ImageType::Jpeg => "jpg",
        ImageType::Png => "png",
        ImageType::Webp => "webp",
        _ => return None,
    };
    let size = imagesize::blob_size(bytes).ok()?;
    (size.width <= SIDE && size.height <= SIDE).then_some(ending)
}

pub(super) fn thumbnail(dir: &Path) -> Option<PathBuf> {
    ["jpg", "png", "webp"]
        .iter()
        .map(|end| dir.join(format!("{THUMBNAIL}.{end}")))
        .find(|file| file.is_file())
}

#[cfg(test)]
mod tests {
    use horahora_import_readers::is_media;

    use super::*;

    #[test]
    fn file_names_contain_no_path() {
        for (message, name) in [
            ("holiday.mp4", "holiday.mp4"),
            ("C:\\films\\夏祭り 2024.MOV", "夏祭り 2024.MOV"),
            ("../../etc/passwd", "passwd"),
            ("-i.mkv", "_-i.mkv"),
            (".hidden.webm", "hidden.webm"),
            ("a\nb\u{202e}<x>.mp4", "a b＜x＞.mp4"),
            ("", "_"),
        ] {
            assert_eq!(clean(message, 255), name, "{message}");
        }
        assert!(clean(&format!("{}.mp4", "あ".repeat(300)), 143).len() <= 143);
        assert!(
            is_media(&clean("x.MP4", 255))
                && !is_media(&clean("x.html", 255))
                && !is_media(&clean("mp4", 255))
        );
    }

    #[test]
    fn a_file_name_becomes_a_title() {
        for (name, title) in [
            ("My_holiday 2024.mp4", "My holiday 2024"),
            ("C:\\films\\夏祭り.v2.MOV", "夏祭り.v2"),
            ("_.mp4", "_.mp4"),
            ("noend", "noend"),
        ] {
            assert_eq!(title_of(name), title);
        }
    }

    #[test]
    fn details_have_maximum_lengths() {
        let metadata = |title: &str, tags: &[&str]| UploadMetadata {
            title: title.to_owned(),
            tags: tags.iter().map(|tag| (*tag).to_owned()).collect(),
            ..UploadMetadata::default()
        };
        assert!(check(metadata(" \n ", &[])).is_err());
        let fine = check(metadata(" a\u{7}b ", &["x", " x", "", "y"])).unwrap();
        assert_eq!((fine.title.as_str(), fine.tags.len()), ("ab", 2));
        assert_eq!(check(metadata(&"あ".repeat(1000), &[])).unwrap().title.chars().count(), TITLE);
    }

    #[test]
    fn the_type_of_an_image_is_read_from_its_content() {
        let jpeg = |high: u8| {
            [0xff, 0xd8, 0xff, 0xc0, 0, 17, 8, high, 16, 0, 16, 3, 1, 0x22, 0, 2, 0x11, 1, 3, 0x11, 1]
        };
        assert_eq!((picture(&jpeg(0)), picture(&jpeg(0x20))), (Some("jpg"), None));
        for none in [&b"<svg onload=alert(1)>"[..], b"<html>", b"", b"GIF89a"] {
            assert_eq!(picture(none), None);
        }
    }
}
