//! Reads links and subscriptions from JSON, including one object per line: exports of NewPipe, FreeTube, Invidious and
//! Takeout, browser bookmarks, and the output of yt-dlp.

use std::collections::HashMap;

use horahora_sources::sites::is_youtube;
use horahora_system::{
    damaged_json::complete_objects,
    links,
    read_text::{self, TextStream},
};
use serde_json::Value;

use super::{FileError, LinkFile, address, json_parts::Part, lines::short};

/// Keys that contain the link of an entry, best one first.
const LINK_KEYS: [&str; 6] = ["webpage_url", "titleUrl", "url", "uri", "link", "href"];
/// Keys whose links belong to images.
const IMAGE_KEYS: [&str; 5] = ["avatar", "icon", "iconuri", "thumbnail", "thumbnails"];
/// Keys of watch and search histories.
const HISTORY: [&str; 5] = ["history", "searchHistory", "watchHistory", "watchPositions", "watch_history"];
/// Keys of yt-dlp whose links belong to streams, subtitles and authors.
const DETAILS: [&str; 7] = [
    "automatic_captions",
    "comments",
    "formats",
    "requested_downloads",
    "requested_formats",
    "requested_subtitles",
    "subtitles",
];
/// Maximum size of FreeTube's profiles together. A subscription has 200 bytes.
const MAX_PROFILES_MB: usize = 32;

/// The values in a text, as far as they can be read.
pub(super) struct Documents {
    pub(super) values: Vec<Value>,
    pub(super) damage: Damage,
}

/// The unreadable parts of a text.
#[derive(PartialEq)]
pub(super) enum Damage {
    None,
    /// These lines of a text with one object per line.
    Lines(Vec<usize>),
    /// Everything around the values.
    Structure,
}

impl Documents {
    pub(super) fn read(text: &str) -> Self {
        if text.trim().is_empty() {
            return Self { values: Vec::new(), damage: Damage::None };
        }
        if let Ok(value) = read_text::json(text.as_bytes()) {
            return Self { values: vec![value], damage: Damage::None };
        }
        let (documents, lines) = one_per_line(text);
        if !documents.is_empty() && documents.len() >= lines.len() {
            let damage = if lines.is_empty() { Damage::None } else { Damage::Lines(lines) };
            return Self { values: latest(documents), damage };
        }
        let mut values = Vec::new();
        complete_objects(text, |object| values.push(object));
        Self { values, damage: Damage::Structure }
    }
}

/// Reads a text that looks like JSON. Returns false and consumes nothing if it is not.
pub(super) fn read(text: &mut TextStream<'_>, file: &mut LinkFile) -> Result<bool, FileError> {
    let (mut is_first, mut lines_before, mut entries_before) = (true, 0, 0);
    let mut profiles = Profiles::default();
    while let Some(part) = Part::peek(text)? {
        let Documents { values, damage } = Documents::read(&part.text);
        if std::mem::take(&mut is_first) && values.is_empty() {
            return Ok(false);
        }
        part.consume(text);
        let is_export = damage == Damage::Structure && part.text.contains("\"subscriptions\"");
        for (value, number) in values.iter().zip(1..) {
            match value {
                _ if is_export => subscribe(value, number, file),
                Value::Array(items) => {
                    take_list(items, entries_before, file);
                    entries_before += items.len();
                }
                _ if profiles.apply(value) => {}
                _ => take(value, file),
            }
        }
        let why = "the JSON is damaged; only its readable entries are used";
        match damage {
            Damage::Lines(lines) => {
                file.left_out
                    .extend(lines.iter().map(|line| format!("line {}: damaged JSON", lines_before + line)));
            }
            Damage::Structure if !file.left_out.iter().any(|known| known == why) => {
                file.left_out.push(why.to_owned())
            }
            _ => {}
        }
        lines_before += part.text.matches('\n').count();
        file.check_limits().and(profiles.check_limit())?;
    }
    profiles.take_all(file).map(|()| true)
}

/// The profiles of FreeTube as JSON, by their ids. They wait until the end, because a later line can replace or delete them.
#[derive(Default)]
struct Profiles {
    by_id: HashMap<String, (usize, String)>,
    count: usize,
}

impl Profiles {
    /// Returns whether the value is a profile or its deletion.
    fn apply(&mut self, value: &Value) -> bool {
        let Some(id) = value["_id"].as_str() else { return false };
        self.by_id.remove(id);
        if value["subscriptions"].as_array().is_some_and(|channels| !channels.is_empty()) {
            self.count += 1;
            self.by_id.insert(id.to_owned(), (self.count, value.to_string()));
            return true;
        }
        value["$$deleted"] == true
    }

    fn check_limit(&self) -> Result<(), FileError> {
        let bytes: usize = self.by_id.values().map(|(_, json)| json.len()).sum();
        let too_many = FileError::TooMany { what: "MB of profiles", limit: MAX_PROFILES_MB };
        if bytes >> 20 > MAX_PROFILES_MB { Err(too_many) } else { Ok(()) }
    }

    fn take_all(self, file: &mut LinkFile) -> Result<(), FileError> {
        let mut all: Vec<_> = self.by_id.into_values().collect();
        all.sort_unstable();
        all.iter().try_for_each(|(_, json)| {
            take(&serde_json::from_str(json).unwrap_or_default(), file);
            file.check_limits()
        })
    }
}

/// Reads a text with one object per line. Returns the objects, and the numbers of unreadable lines.
fn one_per_line(text: &str) -> (Vec<Value>, Vec<usize>) {
    let (mut documents, mut damaged) = (Vec::new(), Vec::new());
    for (line, number) in text.lines().zip(1..).filter(|(line, _)| !read_text::without_notes(line).is_empty())
    {
        match line.contains('{').then(|| read_text::json(line.as_bytes())) {
            Some(Ok(value)) if value.is_object() => documents.push(value),
            _ => damaged.push(number),
        }
    }
    (documents, damaged)
}

/// Keeps only the last object with each id, because FreeTube appends a line for every change.
fn latest(documents: Vec<Value>) -> Vec<Value> {
    let (mut latest, mut places) = (Vec::new(), HashMap::new());
    for document in documents {
        let place = document["_id"].as_str().and_then(|id| places.insert(id.to_owned(), latest.len()));
        if let Some(earlier) = place {
            latest[earlier] = Value::Null;
        }
        latest.push(document);
    }
    latest
}

fn take(value: &Value, file: &mut LinkFile) {
    match value {
        Value::Array(items) => take_list(items, 0, file),
        // Texts with other words are titles and descriptions.
        Value::String(text) => {
            let links = links::read(text);
            if !links.words {
                links.found.into_iter().for_each(|link| file.add_link(link));
            }
        }
        Value::Object(_) => take_entry(value, file),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Reads a list. If most entries have a link, the others are reported.
fn take_list(items: &[Value], entries_before: usize, file: &mut LinkFile) {
    let mut without_link = Vec::new();
    for (item, number) in items.iter().zip(entries_before + 1..) {
        let before = (file.found, file.left_out.len());
        take(item, file);
        // Folders of bookmarks can be empty.
        if (file.found, file.left_out.len()) == before && item.is_object() && item["children"].is_null() {
            let title = ["title", "name"].iter().find_map(|key| item[*key].as_str());
            let title = title.map(|title| format!(", {}", short(title))).unwrap_or_default();
            without_link.push(format!("entry {number}{title}: no link"));
        }
    }
    if without_link.len() * 2 <= items.len() {
        file.left_out.extend(without_link);
    }
}

fn take_entry(entry: &Value, file: &mut LinkFile) {
    if let Some(channels) = entry["subscriptions"].as_array() {
        channels.iter().zip(1..).for_each(|(channel, number)| subscribe(channel, number, file));
        take_parts(entry, file);
        return;
    }
    let is_channel = entry["channelId"].is_string() && entry["videoId"].is_null();
    if is_channel || entry["snippet"]["resourceId"]["channelId"].is_string() {
        subscribe(entry, file.channels.len() + 1, file);
        return;
    }
    let link = LINK_KEYS.iter().find_map(|key| {
        let links = links::read(entry[*key].as_str()?);
        links.found.into_iter().next().filter(|_| !links.words)
    });
    let video = || entry["videoId"].as_str().and_then(|id| address::video("youtube", id));
    if let Some(link) = link.or_else(video) {
        file.add_link(link);
        return;
    }
    take_parts(entry, file);
}

/// Reads everything in an object that is neither a text, an image nor a history.
fn take_parts(entry: &Value, file: &mut LinkFile) {
    for (key, part) in entry.as_object().into_iter().flatten() {
        let is_list = part.as_array().is_some_and(|items| !items.is_empty());
        match key.as_str() {
            "subscriptions" => {}
            key if IMAGE_KEYS.contains(&key) || DETAILS.contains(&key) || part.is_string() => {}
            key if HISTORY.contains(&key) => {
                let note = "the watch history is not requested; import it on the Watch history page";
                if is_list && !file.notes.iter().any(|known| known == note) {
                    file.notes.push(note.to_owned());
                }
            }
            // Invidious lists the ids, and Piped the links.
            "videos" if part[0].is_string() => {
                for video in part.as_array().into_iter().flatten() {
                    match video.as_str().filter(|id| is_youtube(id)) {
                        Some(id) => file.add_link(format!("https://www.youtube.com/watch?v={id}")),
                        None => take(video, file),
                    }
                }
            }
            _ => take(part, file),
        }
    }
}

/// Adds an entry from a list of subscriptions.
fn subscribe(entry: &Value, number: usize, file: &mut LinkFile) {
    let snippet = &entry["snippet"];
    let ids = [
        &snippet["resourceId"]["channelId"],
        &entry["channelId"],
        &entry["authorId"],
        &entry["id"],
        &entry["url"],
        entry,
    ];
    let channel = ids.into_iter().filter_map(Value::as_str).find(|id| address::channel(id).is_some());
    let names = [&entry["name"], &entry["channelName"], &entry["author"], &entry["title"], &snippet["title"]];
    let name = names.into_iter().find_map(Value::as_str);
    file.add_subscription(channel, name, || format!("subscription {number}"));
}
