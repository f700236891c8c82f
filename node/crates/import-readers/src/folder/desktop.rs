//! Reads the folders in which Bilibili's program for Windows and macOS stores videos: a description, separate video and audio
//! files, danmaku in segments, and a cover.

use std::{cmp::Reverse, collections::HashMap, path::Path};

use horahora_protocol::VideoId;
use horahora_sources::fields::text;
use horahora_system::read_text;
use serde_json::Value;

use super::{
    Scan,
    file::{File, beginning, folder_name},
    group::{Sidecar, Video},
    is_number,
    kinds::Kind,
    metadata::{Field, Metadata},
    sites::BILIBILI,
    walk::Folder,
};

/// Names of the description on Windows and macOS.
const DESCRIPTIONS: [&str; 2] = ["videoInfo.json", ".videoInfo"];
const DESCRIPTION_BYTES: u64 = 4 << 20;
/// The program writes these bytes in front of each media file, so that players do not open it.
const PADDING: &[u8] = b"000000000";
/// Bilibili's numbers for audio formats, which are in the file names.
const AUDIO: std::ops::Range<u32> = 30_200..30_300;
/// Maps fields of the description to those of info.json.
const FIELDS: [(&str, Field); 5] = [
    ("/uname", Field::Uploader),
    ("/uid", Field::UploaderId),
    ("/pubdate", Field::Timestamp),
    ("/duration", Field::Duration),
    ("/coverUrl", Field::Thumbnail),
];

/// Removes the program's videos from the folders and returns them.
pub(super) fn take(folders: &mut [Folder], scan: &mut Scan) -> Vec<Video> {
    let described: Vec<(usize, Value)> = folders
        .iter()
        .enumerate()
        .filter_map(|(at, folder)| Some((at, description(&folder.path)?)))
        .collect();
    let mut pages = HashMap::<String, u64>::new();
    for (_, info) in &described {
        let highest = pages.entry(text(&info["bvid"]).unwrap_or_default()).or_default();
        *highest = info["p"].as_u64().unwrap_or(1).max(*highest);
    }
    let mut videos = Vec::new();
    for (at, info) in described {
        let folder = &mut folders[at];
        let mut copy: Vec<File> = folder.files.extract_if(.., |file| file.extension == "m4s").collect();
        copy.sort_by_key(|file| (is_audio(file), Reverse(file.bytes)));
        folder.files.retain(|file| !DESCRIPTIONS.contains(&file.name().as_str()));
        if copy.is_empty() {
            scan.skip(folder.path.clone(), "its video is missing".to_owned());
            continue;
        }
        let has_parts = pages.get(&text(&info["bvid"]).unwrap_or_default()).is_some_and(|pages| *pages > 1);
        let is_sidecar = |file: &mut File| file.kind == Kind::Image || is_danmaku(&file.stem);
        let sidecars = folder.files.extract_if(.., is_sidecar).map(|file| {
            let is_image = file.kind == Kind::Image;
            // These files have no extension.
            let segment = File { extension: "pb".to_owned(), kind: Kind::Subtitles, ..file.clone() };
            Sidecar { file: if is_image { file } else { segment }, rest: String::new() }
        });
        let sidecars = sidecars.collect();
        let stem = folder_name(&folder.path);
        videos.push(Video { stem, copies: vec![copy], sidecars, metadata: metadata(&info, has_parts) });
    }
    videos
}

fn description(folder: &Path) -> Option<Value> {
    let read = |name: &&str| read_text::read_bytes(&folder.join(name), DESCRIPTION_BYTES).ok();
    let json = read_text::json(&DESCRIPTIONS.iter().find_map(read)?).ok()?;
    (text(&json["bvid"]).is_some() && text(&json["title"]).is_some()).then_some(json)
}

fn is_audio(file: &File) -> bool {
    file.stem
        .rsplit('-')
        .next()
        .and_then(|format| format.parse().ok())
        .is_some_and(|format| AUDIO.contains(&format))
}

fn is_danmaku(name: &str) -> bool {
    name.strip_prefix("dm").is_some_and(is_number)
}

/// Converts the description to the fields of info.json. Parts are named as by yt-dlp.
fn metadata(info: &Value, has_parts: bool) -> Metadata {
    let mut metadata = Metadata::default();
    let (title, number) = (text(&info["title"]).unwrap_or_default(), info["p"].as_u64().unwrap_or(1));
    let id = text(&info["bvid"]).map(|id| if has_parts { format!("{id}_p{number}") } else { id });
    if let Some(id) = id.and_then(|id| VideoId::new(BILIBILI, &id).ok()) {
        metadata.add_id(&id);
    }
    let whole = text(&info["groupTitle"]).filter(|_| has_parts);
    let title = whole.map_or(title.clone(), |whole| format!("{whole} p{number:02} {title}"));
    metadata.add(Field::Title, title);
    metadata.add_from(info, &FIELDS);
    metadata
}

/// Returns the number of bytes that the program wrote in front of a media file.
pub fn padding(path: &Path) -> u64 {
    if beginning(path, PADDING.len()).is_ok_and(|start| start == PADDING) { PADDING.len() as u64 } else { 0 }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn descriptions_give_the_ids_and_titles_of_yt_dlp() {
        let info = json!({
            "bvid": "BV17x411w7KC", "p": 2, "title": "第二话", "groupTitle": "歌", "uname": "兔", "uid": "7", "pubdate": 1_310_454_000,
            "duration": 60, "coverUrl": "",
        });
        let expected = json!({
            "id": "BV17x411w7KC_p2", "extractor_key": "bilibili", "webpage_url": "https://www.bilibili.com/video/BV17x411w7KC?p=2",
            "title": "歌 p02 第二话", "uploader": "兔", "uploader_id": "7", "timestamp": 1_310_454_000, "upload_date": "20110712",
            "duration": 60,
        });
        assert_eq!(json!(metadata(&info, true)), expected);
        assert_eq!(metadata(&info, false).get(Field::Title), Some("第二话"));
        assert!(is_danmaku("dm12") && !is_danmaku("dm") && !is_danmaku("dmg1"));
    }

    #[test]
    fn only_the_programs_own_bytes_are_skipped() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("a.m4s");
        for (content, expected) in
            [(&b"000000000\0\0\0\x20ftyp"[..], 9), (b"\0\0\0\x20ftypisom", 0), (b"0", 0)]
        {
            std::fs::write(&file, content).unwrap();
            assert_eq!(padding(&file), expected);
        }
    }
}
