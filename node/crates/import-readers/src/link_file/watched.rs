//! Reads watch histories of other programs: `history.db` of FreeTube, `watch-history.json` and `.html` of Takeout, backups
//! of Tube Archivist, and exports of Invidious and Piped.

use std::{
    fs::File,
    hash::{DefaultHasher, Hash, Hasher},
};

use horahora_protocol::{Timestamp, VideoId};
use horahora_sources::{
    fields::text,
    sites::{YOUTUBE, is_youtube, of_link},
};
use horahora_system::{clock, read_text::TextStream};
use serde_json::Value;

use super::{
    FileError, SAMPLE_BYTES, is_json,
    json::{Damage, Documents},
    json_parts::Part,
    packed::{Unpacker, each_text},
    takeout_page,
};

/// Times below this number are in seconds since 1970, larger ones in milliseconds.
const MAX_SECONDS: f64 = 1e11;
/// Keys whose videos were not necessarily watched, or whose words can look like ids.
const NOT_HISTORY: [&str; 7] =
    ["playlists", "preferences", "searchHistory", "subscriptions", "tags", "videos", "products"];
/// Keys of the time at which a video was watched.
const TIMES: [&str; 3] = ["timeWatched", "watchedAt", "time"];

/// Receives the entries of a history.
pub(super) type AddEntry<'a> = dyn FnMut(HistoryEntry) -> Result<(), FileError> + 'a;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HistoryEntry {
    Watched(Watched),
    /// The deletion of an earlier entry with this [`Watched::record`]. FreeTube appends a line for it.
    Deleted(u64),
}

/// The entries of a history that were left out or changed.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct HistoryNotes {
    /// Whether a part of the file was unreadable.
    pub is_damaged: bool,
    /// Number of videos whose date was unreadable. They count as watched now, or just before the entry above them.
    pub unknown_dates: usize,
    /// Number of advertisements. Takeout lists them like videos.
    pub advertisements: usize,
}

/// A video from a watch history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Watched {
    pub video: VideoId,
    /// Time when it was last watched.
    pub at: Timestamp,
    /// Position that playback reached, or 0 if the file contains none.
    pub position_ms: u64,
    /// Duration of the video, or 0 if it is unknown.
    pub duration_ms: u64,
    /// Fingerprint of the id that the entry has in its file, if it has one.
    pub record: Option<u64>,
}

impl Watched {
    /// An entry without a time counts as watched now.
    pub(super) fn new(video: VideoId, at: Timestamp) -> Self {
        let at = if at.0 > 0 { at.min(clock::now()) } else { clock::now() };
        Self { video, at, position_ms: 0, duration_ms: 0, record: None }
    }
}

/// A number that stands for a text in sets with millions of members.
#[must_use]
pub fn fingerprint(text: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    hasher.finish()
}

/// Calls `add` with each entry of a history, which can also be an archive or a database. Blocks the thread.
///
/// # Errors
/// If the file exceeds a limit, or if it is damaged and has no readable entry.
pub fn import_history(
    file: File,
    unpacker: &Unpacker,
    add: &mut AddEntry<'_>,
) -> Result<HistoryNotes, FileError> {
    // A failed export leaves an empty file.
    let is_damaged = file.metadata()?.len() == 0;
    let (mut notes, mut has_entries) = (HistoryNotes { is_damaged, ..HistoryNotes::default() }, false);
    let damaged = each_text(file, unpacker, &mut |_, text| {
        read_text(text, &mut notes, &mut |entry| {
            has_entries = true;
            add(entry)
        })
    })?;
    notes.is_damaged |= !damaged.is_empty();
    if notes.is_damaged && !has_entries {
        return Err(FileError::Damaged("it has no readable entry".to_owned()));
    }
    Ok(notes)
}

/// Returns the videos of a history that is a text in memory, as far as it is readable.
#[must_use]
pub fn read_history(mut bytes: &[u8]) -> Vec<Watched> {
    let mut all = Vec::new();
    let mut add = |entry| {
        if let HistoryEntry::Watched(watched) = entry {
            all.push(watched);
        }
        Ok(())
    };
    let _ = TextStream::new(&mut bytes)
        .map(|mut text| read_text(&mut text, &mut HistoryNotes::default(), &mut add));
    all
}

/// Whether a text begins like a history of Takeout. It also has links to channels and searches, whose videos were not all watched.
pub(super) fn is_takeout_history(start: &str) -> bool {
    if is_page(start) {
        takeout_page::is_history(start)
    } else {
        start.contains("\"titleUrl\"") && start.contains("\"time\"")
    }
}

pub(super) fn read_text(
    text: &mut TextStream<'_>,
    notes: &mut HistoryNotes,
    add: &mut AddEntry<'_>,
) -> Result<(), FileError> {
    let (sample, _) = text.peek(SAMPLE_BYTES)?;
    if is_page(sample) {
        return takeout_page::read(text, notes, add);
    }
    // Archives also contain tables and notes.
    let is_json = is_json(sample);
    while let Some(part) = Part::peek(text)? {
        part.consume(text);
        let (Documents { values, damage }, mut entries) = (Documents::read(&part.text), Vec::new());
        values.iter().for_each(|value| take(value, notes, &mut entries));
        notes.is_damaged |= damage != Damage::None && (is_json || !entries.is_empty());
        entries.into_iter().try_for_each(&mut *add)?;
    }
    Ok(())
}

fn is_page(start: &str) -> bool {
    start.trim_start().starts_with('<')
}

fn take(value: &Value, notes: &mut HistoryNotes, entries: &mut Vec<HistoryEntry>) {
    if let Some(id) = value["youtube_id"].as_str() {
        let player = &value["player"];
        let video = VideoId::new(YOUTUBE, id).ok().filter(|_| player["watched"] == true);
        let at = Timestamp(counted_ms(player, &["watched_date"]).unwrap_or(0.0) as u64);
        entries.extend(video.map(|video| HistoryEntry::Watched(Watched::new(video, at))));
        return;
    }
    let record = value["_id"].as_str().map(fingerprint);
    match (video_of(value), value) {
        _ if record.is_some() && value["$$deleted"] == true => {
            entries.extend(record.map(HistoryEntry::Deleted))
        }
        (Some(_), _) if is_advertisement(value) => notes.advertisements += 1,
        (Some(video), _) => {
            let position_ms = milliseconds(value, &["watchProgress", "currentTime"]);
            let duration_ms = milliseconds(value, &["lengthSeconds", "duration"]);
            let at = time_of(value);
            notes.unknown_dates += usize::from(at.is_none() && TIMES.iter().any(|key| !value[key].is_null()));
            let watched = Watched::new(video, at.unwrap_or_default());
            entries.push(HistoryEntry::Watched(Watched { position_ms, duration_ms, record, ..watched }));
        }
        (None, Value::Array(items)) => items.iter().for_each(|item| take(item, notes, entries)),
        (None, Value::Object(fields)) => fields.iter().for_each(|(key, field)| {
            // Plain texts are titles, which may look like ids.
            if !field.is_string() && !NOT_HISTORY.contains(&key.as_str()) {
                take(field, notes, entries);
            }
        }),
        _ => {}
    }
}

/// Takeout adds the detail "From Google Ads", in the language of the account.
fn is_advertisement(entry: &Value) -> bool {
    let mut details = entry["details"].as_array().into_iter().flatten();
    details.any(|detail| detail["name"].as_str().is_some_and(|name| name.contains("Google")))
}

/// Returns the first of these fields in milliseconds. The fields contain seconds.
fn milliseconds(entry: &Value, keys: &[&str]) -> u64 {
    let seconds = number(entry, keys);
    seconds.map_or(0, |seconds| (seconds.max(0.0) * 1_000.0) as u64)
}

/// Returns the first of these fields that is a number. Some programs write numbers as text.
fn number(entry: &Value, keys: &[&str]) -> Option<f64> {
    let number = |key: &&str| text(&entry[*key])?.parse::<f64>().ok().filter(|number| number.is_finite());
    keys.iter().find_map(number)
}

fn video_of(entry: &Value) -> Option<VideoId> {
    // Invidious lists only the ids.
    let id = entry.as_str().or(entry["videoId"].as_str());
    if let Some(id) = id.filter(|id| is_youtube(id)) {
        return VideoId::new(YOUTUBE, id).ok();
    }
    let link = entry["titleUrl"].as_str().or(entry["url"].as_str())?;
    // Piped leaves out the host.
    if link.starts_with('/') { of_link(&format!("https://www.youtube.com{link}")) } else { of_link(link) }
}

/// Returns the first of these fields that is a number, as milliseconds since 1970.
fn counted_ms(entry: &Value, keys: &[&str]) -> Option<f64> {
    number(entry, keys).map(|time| if time < MAX_SECONDS { time * 1_000.0 } else { time })
}

/// Returns the time when an entry was watched.
fn time_of(entry: &Value) -> Option<Timestamp> {
    let written = || {
        let text = TIMES.iter().find_map(|key| entry[key].as_str())?.trim();
        let in_utc = || jiff::tz::Offset::UTC.to_timestamp(text.parse().ok()?).ok();
        Some(text.parse::<jiff::Timestamp>().ok().or_else(in_utc)?.as_millisecond() as f64)
    };
    counted_ms(entry, &TIMES).or_else(written).map(|time| Timestamp(time as u64))
}

#[cfg(test)]
mod tests {
    use super::{super::packed::tests::opened, *};

    fn read(bytes: &[u8]) -> Result<(Vec<Watched>, HistoryNotes), FileError> {
        let ((file, unpacker), mut all) = (opened(bytes), Vec::new());
        let notes = import_history(file, &unpacker, &mut |entry| {
            if let HistoryEntry::Watched(watched) = entry {
                all.push(watched);
            }
            Ok(())
        })?;
        Ok((all, notes))
    }

    #[test]
    fn advertisements_are_not_views() {
        let json = r#"[{"titleUrl":"https://www.youtube.com/watch?v=dQw4w9WgXcQ","time":"2024-03-05T10:15:00Z"},
            {"titleUrl":"https://www.youtube.com/watch?v=jNQXAC9IVRw","details":[{"name":"Von Google Anzeigen"}]}]"#;
        let entry = |id: &str, details: &str| {
            format!(
                "<div>Watched <a href=\"https://www.youtube.com/watch?v={id}\">Google Ads at 2020-01-01 10:00:00</a><br>\
                Mar 5, 2024, 10:15:00 AM UTC</div><div><b>Products:</b><br>&emsp;YouTube<br>{details}\
                <b>Why is this here?</b><br>&emsp;This activity was saved to your Google Account</div>"
            )
        };
        let page =
            entry("jNQXAC9IVRw", "<b>詳細:</b><br>&emsp;Google 広告から<br>") + &entry("dQw4w9WgXcQ", "");
        for history in [json, &page] {
            let (watched, notes) = read(history.as_bytes()).unwrap();
            let expected = Watched::new("youtube:dQw4w9WgXcQ".parse().unwrap(), Timestamp(1_709_633_700_000));
            assert_eq!(
                (watched, notes),
                (vec![expected], HistoryNotes { advertisements: 1, ..HistoryNotes::default() })
            );
        }
    }

    #[test]
    fn a_damaged_history_is_read_as_far_as_possible() {
        let text = r#"[{"videoId":"dQw4w9WgXcQ"},{"videoId":"jNQXAC9IVRw"},{"videoId":"aaaa"#;
        let (watched, notes) = read(text.as_bytes()).unwrap();
        assert_eq!((watched.len(), notes.is_damaged), (2, true));
        for length in [0, 20] {
            assert!(matches!(read(&text.as_bytes()[..length]), Err(FileError::Damaged(_))));
        }
    }

    #[test]
    fn histories_of_other_programs_are_read() {
        for (program, position_ms, text) in [
            (
                "FreeTube",
                60_000,
                "{\"videoId\":\"dQw4w9WgXcQ\",\"title\":\"a\",\"watchProgress\":60.0,\"lengthSeconds\":212,\"timeWatched\":1600000000000,\"_id\":\"1\"}\n{\"$$indexCreated\":{}}\n",
            ),
            (
                "numbers as text",
                60_000,
                r#"[{"videoId":"dQw4w9WgXcQ","watchProgress":"60.0","lengthSeconds":"212","timeWatched":"1600000000"}]"#,
            ),
            (
                "Takeout",
                0,
                r#"[{"header":"YouTube","title":"Watched a","titleUrl":"https://www.youtube.com/watch?v\u003ddQw4w9WgXcQ","subtitles":[{"name":"b","url":"https://www.youtube.com/channel/UCx"}],"time":"2020-09-13T12:26:40Z"},{"title":"Watched a video that has been removed"}]"#,
            ),
        ] {
            let watched = read_history(text.as_bytes());
            let (video, at) = ("youtube:dQw4w9WgXcQ".parse().unwrap(), Timestamp(1_600_000_000_000));
            let record = (program == "FreeTube").then(|| fingerprint("1"));
            let duration_ms = if position_ms > 0 { 212_000 } else { 0 };
            assert_eq!(watched, [Watched { video, at, position_ms, duration_ms, record }], "{program}");
        }
        let nico = read_history(br#"[{"url":"https://www.nicovideo.jp/watch/sm9","timeWatched":1}]"#);
        assert_eq!(nico[0].video.as_str(), "niconico:sm9");
        assert_eq!(
            read_history(br#"{"watch_history":["dQw4w9WgXcQ"],"preferences":{"locale":"en"}}"#).len(),
            1
        );
        let record = |id: &str, watched: bool| {
            format!(
                r#"{{"youtube_id":"{id}","title":"a","player":{{"watched":{watched},"watched_date":1600000000,"duration":212}}}}"#
            )
        };
        let header = r#"{"index":{"_index":"ta_video","_id":"x"}}"#;
        let backup = [header, &record("dQw4w9WgXcQ", true), header, &record("jNQXAC9IVRw", false)].join("\n");
        let found = read_history(backup.as_bytes());
        assert_eq!((found.len(), found[0].at.0), (1, 1_600_000_000_000), "Tube Archivist");
        let others = r#"{"playlists":[{"title":"a","videos":["jNQXAC9IVRw"]}],"localPlaylists":[{"videos":[{"videoId":"jNQXAC9IVRw"}]}]}"#;
        for text in ["no history", others, r#"{"searchHistory":["programming"]}"#] {
            assert!(read_history(text.as_bytes()).is_empty(), "{text}");
        }
    }

    #[test]
    fn a_history_saved_as_a_web_page_is_read() {
        let entry = |id: &str, time: &str| {
            format!(
                "<div class=\"content-cell\">Watched&nbsp;<a href=\"https://www.youtube.com/watch?v={id}\">A: film</a><br>\
                 <a href=\"https://www.youtube.com/channel/UCuAXFkgsw1L7xaCfnd5JJOw\">One</a><br>{time}<br></div>"
            )
        };
        for time in [
            "Sep 13, 2020, 12:26:40\u{202f}PM UTC",
            "13 Sept 2020, 13:26:40 BST",
            "13.09.2020, 14:26:40 MESZ",
            "2020/09/13 21:26:40 JST",
        ] {
            let page = format!(
                "<html><body>{}{}",
                entry("dQw4w9WgXcQ", time),
                entry("jNQXAC9IVRw", "um 12:26:40 x")
            );
            let watched = read_history(page.as_bytes());
            let found: Vec<_> =
                watched.iter().map(|watched| (watched.video.as_str(), watched.at.0)).collect();
            assert_eq!(
                found,
                [("youtube:dQw4w9WgXcQ", 1_600_000_000_000), ("youtube:jNQXAC9IVRw", 1_599_999_999_999)],
                "{time}"
            );
        }
    }
}
