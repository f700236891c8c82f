//! Reads lists of videos that other programs keep: the download archives of yt-dlp and ytdl-sub, backups of Tube Archivist,
//! exports of PeerTube, and the tables of Google Takeout.

use std::{
    collections::HashMap,
    path::{Component, Path, PathBuf},
};

use horahora_sources::fields::text;
use horahora_system::read_text;
use serde_json::Value;

use super::{
    Scan,
    file::{File, head},
    group::Video,
    ids::{Archived, read_archive},
    metadata::{Field, Metadata},
    programs::{add_comments, of_program},
    takeout::Takeout,
};

const LIST_BYTES: u64 = 1 << 30;
/// Maps the fields of PeerTube's exports to those of info.json.
const PEERTUBE: [(&str, Field); 7] = [
    ("/name", Field::Title),
    ("/description", Field::Description),
    ("/publishedAt", Field::Timestamp),
    ("/tags", Field::Tags),
    ("/duration", Field::Duration),
    ("/channel/name", Field::Uploader),
    ("/url", Field::WebpageUrl),
];

/// Information from the download lists of a folder.
#[derive(Debug, Default)]
pub(super) struct Lists {
    /// The site of each id.
    pub(super) archived: Archived,
    /// Metadata by file.
    pub(super) files: HashMap<PathBuf, Metadata>,
    /// Metadata of YouTube videos by id.
    pub(super) records: HashMap<String, Metadata>,
    takeout: Takeout,
}

impl Lists {
    /// Reads the download lists among these files. Returns the other files.
    pub(super) fn take(&mut self, mut files: Vec<File>, scan: &mut Scan) -> Vec<File> {
        for list in files.extract_if(.., |file| self.read(file)) {
            scan.ignore(list.path, "it is a program's list of downloads");
        }
        files
    }

    /// Finds the metadata of files that are named after the titles in a list.
    pub(super) fn find_titles(&mut self, videos: &[Video]) {
        for file in videos.iter().flat_map(|video| video.copies.iter().flatten()) {
            if let Some(metadata) = self.takeout.find(&file.path, &file.stem) {
                self.files.entry(file.path.clone()).or_insert(metadata);
            }
        }
    }

    fn read(&mut self, file: &File) -> bool {
        let bytes = || read_text::read_bytes(&file.path, LIST_BYTES).unwrap_or_default();
        match file.extension.as_str() {
            // Most text files are not lists, which is clear from their first lines.
            "txt" | "archive" | "" => {
                let is_list = |head: Vec<u8>| {
                    let text = read_text::decode(&head, None);
                    // The last line may be incomplete.
                    let end = if file.bytes > head.len() as u64 {
                        text.rfind('\n').unwrap_or(0)
                    } else {
                        text.len()
                    };
                    read_archive(&text[..end], &mut Archived::new())
                };
                head(&file.path).is_ok_and(is_list)
                    && read_archive(&read_text::decode(&bytes(), None), &mut self.archived)
            }
            "json" if file.stem == "videos" => self.read_peertube(file, &bytes()),
            "json" if file.stem.ends_with("download-archive") => self.read_ytdl_sub(file, &bytes()),
            "json" => head(&file.path).is_ok_and(|head| is_backup(&head)) && self.read_backup(&bytes()),
            _ => self.takeout.read(file),
        }
    }

    /// ytdl-sub lists the files of each id.
    fn read_ytdl_sub(&mut self, file: &File, bytes: &[u8]) -> bool {
        let Ok(Value::Object(all)) = read_text::json(bytes) else { return false };
        for (id, entry) in &all {
            let mut metadata = Metadata::default();
            metadata.add(Field::Id, id.as_str());
            metadata
                .add_from(entry, &[("/extractor", Field::ExtractorKey), ("/upload_date", Field::Timestamp)]);
            for name in entry["file_names"].as_array().into_iter().flatten().filter_map(Value::as_str) {
                self.files.insert(file.folder().join(name), metadata.clone());
            }
        }
        !all.is_empty()
    }

    /// An export of a PeerTube account names the video files after their UUIDs, and describes them in `videos.json`.
    fn read_peertube(&mut self, file: &File, bytes: &[u8]) -> bool {
        let json = read_text::json(bytes).unwrap_or_default();
        let known = self.files.len();
        for video in json["videos"].as_array().into_iter().flatten() {
            let Some(path) = video["archiveFiles"]["videoFile"].as_str() else { continue };
            let mut metadata = Metadata::default();
            metadata.add_from(video, &PEERTUBE);
            self.files.insert(without_dots(&file.folder().join(path)), metadata);
        }
        self.files.len() > known
    }

    /// Tube Archivist writes each record on two lines: first a header, then the record itself.
    fn read_backup(&mut self, bytes: &[u8]) -> bool {
        let records = read_text::decode(bytes, None);
        for record in records.lines().filter_map(|line| read_text::json(line.as_bytes()).ok()) {
            let Some(id) = text(&record["youtube_id"]) else { continue };
            let known = self.records.entry(id).or_default();
            if record["comment_comments"].is_array() {
                add_comments(known, &record);
            } else if let Some(metadata) = of_program(&record) {
                known.add_all(&metadata);
            }
        }
        true
    }
}

/// Resolves `..` in a path.
fn without_dots(path: &Path) -> PathBuf {
    let mut short = PathBuf::new();
    for part in path.components() {
        if part == Component::ParentDir { _ = short.pop() } else { short.push(part) }
    }
    short
}

/// Whether a file starts with the name of one of Tube Archivist's indexes.
fn is_backup(head: &[u8]) -> bool {
    let start = String::from_utf8_lossy(&head[..head.len().min(200)]).replace(' ', "");
    start.contains("\"_index\":\"ta_")
}
