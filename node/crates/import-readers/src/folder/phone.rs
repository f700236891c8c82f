//! Reads the folders in which Bilibili's mobile app stores videos. They contain `entry.json`, `danmaku.xml` and a
//! subfolder per quality, with separate video and audio files or with consecutive parts.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    path::PathBuf,
};

use horahora_protocol::VideoId;
use horahora_sources::fields::text;
use horahora_system::read_text;
use serde_json::Value;

use super::{
    Scan,
    file::{File, folder_name},
    group::{Sidecar, Video},
    kinds::Kind,
    metadata::{Field, Metadata},
    sites::{BILIBILI, BILIBILI_SHOW, bv_of},
    walk::Folder,
};

const ENTRY: &str = "entry.json";
const ENTRY_BYTES: u64 = 4 << 20;
const UNFINISHED: &str =
    "the phone has not finished its download; finish it there, then import the folder again";
/// Maps fields of `entry.json` to those of info.json.
const FIELDS: [(&str, Field); 3] =
    [("/owner_name", Field::Uploader), ("/owner_id", Field::UploaderId), ("/cover", Field::Thumbnail)];

/// Removes the app's videos from the folders and returns them.
pub(super) fn take(folders: &mut [Folder], scan: &mut Scan) -> Vec<Video> {
    let entries = entries(folders);
    let pages = pages(&entries);
    let (mut videos, mut unfinished) = (BTreeMap::<PathBuf, Video>::new(), BTreeSet::new());
    for folder in folders.iter_mut() {
        let Some(copy) = copy_of(&mut folder.files) else { continue };
        let top = folder.path.parent().filter(|top| entries.contains_key(*top)).unwrap_or(&folder.path);
        let entry = entries.get(top);
        if entry.is_some_and(|entry| entry["is_completed"] == false) {
            scan.skip(folder.path.clone(), UNFINISHED.to_owned());
            unfinished.insert(top.to_owned());
            continue;
        }
        let video = videos.entry(top.to_owned()).or_insert_with(|| {
            let metadata = entry.map(|entry| describe(entry, &pages)).unwrap_or_default();
            let stem = folder_name(if entry.is_some() { top } else { top.parent().unwrap_or(top) });
            Video { stem, copies: Vec::new(), sidecars: Vec::new(), metadata }
        });
        video.copies.push(copy);
    }
    let mut without_video = BTreeSet::new();
    for (top, entry) in entries {
        let reason = match (videos.contains_key(&top), entry.is_null()) {
            (true, true) => "it is damaged, so the title and the ID of its video are unknown",
            (false, false) if unfinished.contains(&top) => {
                without_video.insert(top);
                continue;
            }
            (false, false) if entry["is_completed"] == false => UNFINISHED,
            (false, false) => "its video is missing",
            _ => continue,
        };
        scan.skip(top.join(ENTRY), reason.to_owned());
        without_video.insert(top);
    }
    let is_sidecar = |file: &mut File| matches!(file.kind, Kind::Data | Kind::Image | Kind::Subtitles);
    for folder in folders.iter_mut() {
        let Some(video) = videos.get_mut(&folder.path) else {
            if without_video.contains(&folder.path) {
                // The reason was already given for the video.
                folder.files.extract_if(.., is_sidecar).for_each(drop);
            }
            continue;
        };
        let sidecars = folder.files.extract_if(.., is_sidecar).filter(|file| file.name() != ENTRY);
        video.sidecars.extend(sidecars.map(|file| Sidecar { file, rest: String::new() }));
    }
    videos.into_values().collect()
}

/// Returns the app's `entry.json` files by folder. Unreadable ones are null.
fn entries(folders: &[Folder]) -> BTreeMap<PathBuf, Value> {
    let mut entries = BTreeMap::new();
    for folder in folders.iter().filter(|folder| folder.files.iter().any(|file| file.name() == ENTRY)) {
        let json = read_text::read_bytes(&folder.path.join(ENTRY), ENTRY_BYTES).ok();
        let json = json.and_then(|json| read_text::json(&json).ok()).unwrap_or_default();
        // Other programs also write files with this name.
        if json.is_null() || json["page_data"].is_object() || json["ep"].is_object() {
            entries.insert(folder.path.clone(), json);
        }
    }
    entries
}

/// Returns the files of one quality in order, if they have the names that the app uses.
fn copy_of(files: &mut Vec<File>) -> Option<Vec<File>> {
    let is_part =
        |file: &File| file.extension == "blv" && file.stem.bytes().all(|digit| digit.is_ascii_digit());
    let is_stream = |file: &File| file.extension == "m4s" && ["video", "audio"].contains(&file.stem.as_str());
    let mut copy: Vec<File> = files.extract_if(.., |file| is_part(file) || is_stream(file)).collect();
    // `video` comes before `audio`, and part 2 before part 10.
    copy.sort_by_key(|file| (file.stem == "audio", file.stem.len(), file.stem.clone()));
    if copy.is_empty() { None } else { Some(copy) }
}

/// Whether the files are consecutive parts of a video, as stored by old versions of Bilibili's mobile app.
pub fn are_parts(media: &[PathBuf]) -> bool {
    let is_part =
        |path: &PathBuf| path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("blv"));
    media.len() > 1 && media.iter().all(is_part)
}

/// Returns the highest part number found for each video.
fn pages(entries: &BTreeMap<PathBuf, Value>) -> HashMap<String, u64> {
    let mut pages = HashMap::new();
    for entry in entries.values() {
        let (Some(id), page) = (bv(entry), entry["page_data"]["page"].as_u64().unwrap_or(1)) else {
            continue;
        };
        let highest = pages.entry(id).or_insert(page);
        *highest = page.max(*highest);
    }
    pages
}

fn bv(entry: &Value) -> Option<String> {
    text(&entry["bvid"]).or_else(|| entry["avid"].as_u64().map(bv_of))
}

/// Converts `entry.json` to the fields of info.json. Parts are named as by yt-dlp.
fn describe(entry: &Value, pages: &HashMap<String, u64>) -> Metadata {
    let mut metadata = Metadata::default();
    let title = text(&entry["title"]).unwrap_or_default();
    let (episode, page) = (&entry["ep"], &entry["page_data"]);
    let title = if let Some(id) = text(&episode["episode_id"]) {
        if let Ok(id) = VideoId::new(BILIBILI_SHOW, &id) {
            metadata.add_id(&id);
        }
        metadata.add(Field::WebpageUrl, format!("https://www.bilibili.com/bangumi/play/ep{id}"));
        metadata.add(Field::Series, title.as_str());
        let parts = [Some(title), text(&episode["index"]), text(&episode["index_title"])];
        parts.into_iter().flatten().collect::<Vec<_>>().join(" ")
    } else {
        let number = page["page"].as_u64().unwrap_or(1);
        let id = bv(entry).map(|id| (pages.get(&id).is_some_and(|pages| *pages > 1), id));
        let has_parts = id.as_ref().is_some_and(|(has_parts, _)| *has_parts);
        let id = id.map(|(_, id)| if has_parts { format!("{id}_p{number}") } else { id });
        if let Some(id) = id.and_then(|id| VideoId::new(BILIBILI, &id).ok()) {
            metadata.add_id(&id);
        }
        let part = text(&page["part"]).unwrap_or_default();
        if has_parts { format!("{title} p{number:02} {part}") } else { title }
    };
    metadata.add(Field::Title, title.trim());
    metadata.add_from(entry, &FIELDS);
    let ms = entry["total_time_milli"].as_u64().filter(|ms| *ms > 0);
    metadata.add(Field::Duration, ms.map(|ms| ms as f64 / 1000.0));
    metadata
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn described(entry: &Value, others: &[Value]) -> Value {
        let all = others.iter().chain([entry]).enumerate();
        let entries = all.map(|(number, entry)| (PathBuf::from(number.to_string()), entry.clone())).collect();
        json!(describe(entry, &pages(&entries)))
    }

    #[test]
    fn parts_and_episodes_get_the_same_ids_as_from_yt_dlp() {
        let part = |page: u64| {
            json!({ "avid": 80_433_022, "title": "歌", "owner_id": 7, "owner_name": "兔", "total_time_milli": 2_500,
                "page_data": { "cid": 1, "page": page, "part": "第二集" } })
        };
        let expected = json!({
            "id": "BV1GJ411x7h7_p2", "extractor_key": "bilibili", "title": "歌 p02 第二集", "duration": 2.5, "uploader": "兔",
            "uploader_id": 7, "webpage_url": "https://www.bilibili.com/video/BV1GJ411x7h7?p=2",
        });
        assert_eq!(described(&part(2), &[]), expected);
        assert_eq!(described(&part(1), &[])["id"], "BV1GJ411x7h7");
        assert_eq!(described(&part(1), &[part(3)])["id"], "BV1GJ411x7h7_p1");
        let episode = json!({ "title": "鬼灭之刃", "ep": { "episode_id": 267_851, "index": "1", "index_title": "残酷" } });
        let expected = json!({
            "id": "267851", "extractor_key": "bilibilibangumi", "title": "鬼灭之刃 1 残酷", "series": "鬼灭之刃",
            "webpage_url": "https://www.bilibili.com/bangumi/play/ep267851",
        });
        assert_eq!(described(&episode, &[]), expected);
    }

    #[test]
    fn only_blv_files_are_consecutive_parts() {
        let paths = |names: &[&str]| names.iter().map(PathBuf::from).collect::<Vec<_>>();
        assert!(are_parts(&paths(&["0.blv", "1.blv"])));
        assert!(!are_parts(&paths(&["0.blv"])) && !are_parts(&paths(&["video.m4s", "audio.m4s"])));
    }
}
