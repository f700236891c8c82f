//! Reads the tables of Google Takeout, which describe the videos that somebody uploaded to YouTube. The files have the titles
//! as names, without special characters. The names of the columns depend on the language.

use std::{
    collections::HashMap,
    path::{Path, PathBuf},
};

use csv::{ReaderBuilder, StringRecord};
use horahora_protocol::VideoId;
use horahora_sources::address;
use horahora_system::read_text;

use super::{
    file::File,
    is_number,
    metadata::{Field, Metadata},
    sites::{YOUTUBE, is_youtube},
};

const TABLE_BYTES: u64 = 256 << 20;
/// Takeout shortened longer names in some years.
const SHORTENED: usize = 40;

/// The videos and channels that the tables describe.
#[derive(Debug, Default)]
pub(super) struct Takeout {
    uploads: Vec<Upload>,
    /// Names of channels by id.
    channels: HashMap<String, String>,
}

#[derive(Debug)]
struct Upload {
    /// The folder that contains both the tables and the videos, each in a folder of their own.
    root: PathBuf,
    id: VideoId,
    header: StringRecord,
    row: StringRecord,
}

impl Takeout {
    /// Reads a table. Returns false if it does not describe uploads or channels.
    pub(super) fn read(&mut self, file: &File) -> bool {
        let Some(root) = file.folder().parent().filter(|_| file.extension == "csv") else { return false };
        let Ok(text) = read_text::read_file(&file.path, TABLE_BYTES) else { return false };
        let mut table = ReaderBuilder::new().flexible(true).from_reader(text.as_bytes());
        let header = table.headers().cloned().unwrap_or_default();
        let known = (self.uploads.len(), self.channels.len());
        for row in table.records().filter_map(Result::ok) {
            let first = row.get(0).unwrap_or_default().trim();
            if address::is_channel_id(first) {
                let name = row.iter().skip(1).find(|name| !name.trim().is_empty() && !name.contains("://"));
                self.channels.extend(name.map(|name| (first.to_owned(), name.to_owned())));
            } else if let (true, Ok(id)) = (is_upload(&row), VideoId::new(YOUTUBE, first)) {
                self.uploads.push(Upload { root: root.to_owned(), id, header: header.clone(), row });
            }
        }
        known != (self.uploads.len(), self.channels.len())
    }

    /// Returns the metadata of a video file, if exactly one upload has its name as title.
    pub(super) fn find(&self, path: &Path, stem: &str) -> Option<Metadata> {
        let name = Some(letters(stem)).filter(|name| !name.is_empty())?;
        let near = || self.uploads.iter().filter(|upload| path.starts_with(&upload.root));
        // A folder can contain several exports of the same videos.
        let only = |fits: &dyn Fn(&str) -> bool| {
            let mut found = near().filter_map(|upload| Some((upload, upload.title(fits)?)));
            let first = found.next()?;
            found.all(|(other, _)| other.id == first.0.id).then_some(first)
        };
        // Takeout numbers the files of equal titles, and `Vlog(1)` has the letters of `Vlog #1`.
        if let Some((start, number)) = stem.strip_suffix(')').and_then(|rest| rest.rsplit_once('('))
            && is_number(number)
            && only(&|title| title == stem).is_none()
            && near().any(|upload| upload.title(&|title| letters(title) == letters(start)).is_some())
        {
            return None;
        }
        let is_start = |title: &str| stem.chars().count() >= SHORTENED && letters(title).starts_with(&name);
        let (upload, title) = only(&|title| letters(title) == name).or_else(|| only(&is_start))?;
        Some(self.describe(upload, title, words(title).eq(words(stem))))
    }

    /// Unless the name `is_exact`, the file may be another film, so the upload's privacy does not make it public.
    fn describe(&self, upload: &Upload, title: &str, is_exact: bool) -> Metadata {
        let mut metadata = Metadata::default();
        metadata.add_id(&upload.id);
        metadata.add(Field::Title, title);
        let cells = || upload.header.iter().zip(&upload.row).filter(|(_, cell)| !cell.trim().is_empty());
        // The video was created first and published later.
        metadata.add(Field::Timestamp, cells().map(|(_, cell)| cell).filter(|cell| is_time(cell)).max());
        let tags = cells().filter(|(name, _)| name.ends_with(|last: char| last.is_ascii_digit()));
        metadata.add(Field::Tags, tags.map(|(_, tag)| tag).collect::<Vec<_>>());
        let by_name =
            cells().find(|(name, _)| name.to_lowercase().starts_with("video description (original"));
        // In other languages, the longest text is usually the description.
        let texts = || cells().filter(|(_, cell)| *cell != title && cell.contains(' '));
        let is_english = upload.header.iter().any(|name| name.eq_ignore_ascii_case("video id"));
        let longest = || texts().max_by_key(|(_, cell)| cell.len()).filter(|_| !is_english);
        let description = by_name.or_else(longest);
        metadata.add(Field::Description, description.map(|(_, cell)| cell));
        // In another language, the video counts as personal.
        let privacy = cells().find(|(name, _)| name.trim().eq_ignore_ascii_case("privacy"));
        let privacy = privacy.map(|(_, cell)| cell.trim().to_lowercase());
        metadata.add(Field::Availability, privacy.filter(|word| is_exact || word != "public"));
        if let Some(channel) = upload.row.iter().find(|cell| address::is_channel_id(cell)) {
            metadata.add(Field::ChannelId, channel);
            metadata.add(Field::Uploader, self.channels.get(channel).cloned());
        }
        metadata
    }
}

impl Upload {
    /// Only English names tell which column has the title. Otherwise any cell may be it.
    fn title(&self, fits: &dyn Fn(&str) -> bool) -> Option<&str> {
        match self.header.iter().position(|name| name.to_lowercase().starts_with("video title")) {
            Some(column) => self.row.get(column).filter(|cell| fits(cell)),
            None => self.row.iter().skip(1).find(|cell| fits(cell)),
        }
    }
}

/// Whether a row describes a video. Other tables also have ids and times, but no duration.
fn is_upload(row: &StringRecord) -> bool {
    row.get(0).is_some_and(|id| is_youtube(id.trim()))
        && row.iter().skip(1).any(is_number)
        && row.iter().any(is_time)
}

fn is_time(text: &str) -> bool {
    text.parse::<jiff::Timestamp>().is_ok()
}

/// The letters and digits of a title, which are the same in the name of its file.
fn letters(text: &str) -> String {
    text.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;

    use super::super::scan;

    const CHANNEL: &str = "UCuAXFkgsw1L7xaCfnd5JJOw";

    #[test]
    fn only_the_exact_words_of_a_title_make_a_file_public() {
        let header = "Video ID,Approx Duration (ms),Privacy,Video Title (Original),Video Create Timestamp";
        for (title, name, is_public) in [
            ("Day 1: Go", "Day 1_ Go", true),
            ("Day 1.1", "Day 11", false),
            ("Go", "go", false),
            ("🎉", "❤", false),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let table = format!("{header}\njNQXAC9IVRw,1000,Public,{title},2018-12-02T02:45:06+00:00\n");
            for (folder, file, text) in
                [("metadata", "videos.csv", &*table), ("videos", &format!("{name}.mp4"), "x")]
            {
                fs::create_dir(dir.path().join(folder)).unwrap();
                fs::write(dir.path().join(folder).join(file), text).unwrap();
            }
            let metadata = json!(scan(dir.path()).unwrap().videos[0].metadata);
            assert_eq!(metadata["availability"] == "public", is_public, "{name}");
        }
    }

    #[test]
    fn neither_a_numbered_file_nor_a_tag_gives_the_id_of_another_upload() {
        let dir = tempfile::tempdir().unwrap();
        let row = |id: &str, title: &str| format!("{id},1000,Lisa,{title},2018-12-02T02:45:06+00:00\n");
        let table = "Video ID,Approx Duration (ms),Tag 1,Video Title (Original),Video Create Timestamp\n"
            .to_owned()
            + &row("jNQXAC9IVRw", "Vlog #1");
        for (table, name) in [(table.clone(), "Lisa"), (table + &row("same-title1", "Vlog"), "Vlog(1)")] {
            let root = dir.path().join(name);
            for (path, text) in
                [("metadata/videos.csv".to_owned(), table), (format!("videos/{name}.mp4"), "x".to_owned())]
            {
                fs::create_dir_all(root.join(&path).parent().unwrap()).unwrap();
                fs::write(root.join(path), text).unwrap();
            }
            assert_eq!(scan(&root).unwrap().videos[0].id, None, "{name}");
        }
    }

    #[test]
    fn uploads_from_takeout_get_their_ids_and_details() {
        let english = "Video ID,Approx Duration (ms),Video Description (Original),Channel ID,Tag 1,Video Title (Original),Video Create Timestamp";
        let german = "Video-ID,Ungefähre Dauer (ms),Videobeschreibung (Original),Kanal-ID,Tag 1,Videotitel (Original),Erstellt";
        for header in [english, german] {
            let dir = tempfile::tempdir().unwrap();
            let put = |name: &str, text: &str| {
                let path = dir.path().join("YouTube").join(name);
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(path, text).unwrap();
            };
            let row = |id: &str, title: &str| {
                format!("{id},1000,\"About, it\",{CHANNEL},zoo,\"{title}\",2018-12-02T02:45:06+00:00\n")
            };
            let long = "All the animals that we saw at the zoo: part one of many";
            let rows = [
                row("jNQXAC9IVRw", "Me at the \"\"zoo\"\": 1/2"),
                row("dQw4w9WgXcQ", long),
                row("same-title1", "Same"),
                row("same-title2", "Same"),
            ];
            put("video metadata/videos.csv", &format!("{header}\n{}", rows.concat()));
            put("channels/channel.csv", &format!("Channel ID,Channel Title (Original)\n{CHANNEL},Jawed\n"));
            put("playlists/One-videos.csv", "Video ID,Added\nsame-title1,2018-12-02T02:45:06+00:00\n");
            for name in ["Me at the _zoo__ 1_2", &long[..46].replace(':', "_"), "Same", "Another"] {
                put(&format!("videos/{name}.mp4"), "x");
            }
            let found = scan(dir.path()).unwrap().videos;
            let ids: Vec<_> = found.iter().map(|found| found.id.as_ref().map(ToString::to_string)).collect();
            let id = |id: &str| Some(format!("youtube:{id}"));
            assert_eq!(ids, [id("dQw4w9WgXcQ"), None, id("jNQXAC9IVRw"), None], "{header}");
            assert_eq!(found[2].title, "Me at the \"zoo\": 1/2");
            let metadata = json!(found[2].metadata);
            let details =
                ["description", "uploader", "tags", "upload_date"].map(|field| metadata[field].clone());
            assert_eq!(details, [json!("About, it"), json!("Jawed"), json!(["zoo"]), json!("20181202")]);
        }
    }
}
