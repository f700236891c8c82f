//! Reads files with links: lists, bookmarks, shortcuts, yt-dlp's download archive, and subscriptions exported by other
//! programs.

use std::collections::HashSet;

use horahora_sources::address;
use horahora_system::read_text::{TextStream, without_notes};
use url::Url;

mod columns;
mod combined;
mod error;
mod json;
mod json_parts;
mod lines;
mod markup;
mod packed;
mod table;
mod takeout_page;
mod tokens;
mod watched;
mod written_time;

pub use combined::read_link_file;
pub use error::{FileError, MAX_FILE_BYTES, MAX_READ_MINUTES};
pub use packed::Unpacker;
pub use watched::{HistoryEntry, HistoryNotes, Watched, fingerprint, import_history, read_history};

/// Number of bytes at the start of a text that show its kind. Takeout's pages begin with 140 kB of styles.
const SAMPLE_BYTES: usize = 512 << 10;
/// Fields that only watch histories have: that of FreeTube, and both forms of Piped.
const HISTORY_FIELDS: [&str; 3] = [r#""timeWatched""#, r#""watchedAt""#, r#""type":"history""#];
/// Maximum size of the lines of a list or table that are read together.
const BLOCK_BYTES: usize = 256 << 10;
/// Limits for the result of a file, which stays in memory: about 130 MB at most.
const MAX_LINKS: usize = 1_000_000;
const MAX_LINKS_MB: usize = 64;
const MAX_CHANNELS: usize = 100_000;
const MAX_UNUSABLE: usize = 100_000;

/// A channel that a user follows in another program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Channel {
    pub link: String,
    /// Name of the channel, or its link if the file contains no name.
    pub name: String,
}

/// The content of a file with links.
#[derive(Debug, Default)]
pub struct LinkFile {
    /// Links to videos and other sources, without duplicates.
    pub links: Vec<String>,
    /// Channels from an export of subscriptions, without duplicates.
    pub channels: Vec<Channel>,
    /// Places without a usable link, with the reason: `line 4, nonsense: no link`.
    pub left_out: Vec<String>,
    /// Parts of the file that are not requested on purpose, with the reason.
    pub notes: Vec<String>,
    /// Number of text lines directly above a link that were taken for its title.
    pub titles: usize,
    /// Whether the links are the videos that a person has watched.
    pub is_history: bool,
    /// Fingerprints of the links in [`Self::links`] and [`Self::channels`], without URL fragments.
    known: HashSet<u64>,
    /// Size of these links together.
    link_bytes: usize,
    /// Number of links in the file, with duplicates.
    found: usize,
}

/// Reads a text with links, in any common encoding.
#[must_use]
pub fn read_links(mut bytes: &[u8]) -> LinkFile {
    let refused = |why: String| LinkFile { left_out: vec![why], ..LinkFile::default() };
    if packed::is_packed(bytes) {
        return refused("this is a binary file".to_owned());
    }
    let read =
        TextStream::new(&mut bytes).map_err(FileError::from).and_then(|mut text| read_stream(&mut text));
    read.unwrap_or_else(|error| refused(error.to_string()))
}

fn read_stream(text: &mut TextStream<'_>) -> Result<LinkFile, FileError> {
    let mut file = LinkFile::default();
    let (sample, _) = text.peek(SAMPLE_BYTES)?;
    let is_history = watched::is_takeout_history(sample);
    let is_markup = is_markup(sample.trim_start());
    let is_json = is_json(sample);
    let compact = sample.replace(char::is_whitespace, "");
    file.is_history = is_history || HISTORY_FIELDS.iter().any(|field| compact.contains(field));
    if is_history {
        read_watched(text, &mut file)?;
    } else if is_markup {
        markup::read(text, &mut file)?;
    } else if !is_json || !json::read(text, &mut file)? {
        read_rows(text, &mut file)?;
    }
    Ok(file)
}

fn read_watched(text: &mut TextStream<'_>, file: &mut LinkFile) -> Result<(), FileError> {
    let mut notes = HistoryNotes::default();
    watched::read_text(text, &mut notes, &mut |entry| {
        if let HistoryEntry::Watched(Watched { video, .. }) = entry
            && let Some(link) = address::video(video.site(), video.site_id())
        {
            file.add_link(link);
        }
        file.check_limits()
    })?;
    if notes.is_damaged {
        file.left_out
            .push("the history is damaged or incomplete; only its readable entries are used".to_owned());
    }
    if notes.advertisements > 0 {
        file.notes
            .push(format!("advertisements in the history that are not requested: {}", notes.advertisements));
    }
    Ok(())
}

/// Reads a table or a list in blocks of lines. The first block shows which of the two it is.
fn read_rows(text: &mut TextStream<'_>, file: &mut LinkFile) -> Result<(), FileError> {
    let (mut lines_before, mut layout) = (0, None);
    loop {
        let (next, is_all) = text.peek(BLOCK_BYTES)?;
        let block = if is_all { next } else { &next[..block_length(next)] };
        match &layout {
            Some(layout) => table::read_more(block, lines_before, layout, file),
            None => {
                layout = if lines_before == 0 { table::read(block, file) } else { None };
                if layout.is_none() {
                    lines::read(block, lines_before, file);
                }
            }
        }
        file.check_limits()?;
        if is_all {
            return Ok(());
        }
        lines_before += block.matches('\n').count();
        let length = block.len();
        text.replace_start(length, "");
    }
}

/// A block ends with a link outside quotation marks if possible, so that no title or row is separated from its link.
fn block_length(text: &str) -> usize {
    let (mut length, mut quotes, mut best) = (0, 0, None);
    for line in text.split_inclusive('\n').filter(|line| line.ends_with('\n')) {
        length += line.len();
        quotes += line.matches('"').count();
        if quotes % 2 == 0 && line.contains("://") && length > text.len() / 2 {
            best = Some(length);
        }
    }
    let last_separator = || text.rfind(['\n', ' ', ',']).map(|at| at + 1);
    best.or((length > 0).then_some(length)).or_else(last_separator).unwrap_or(text.len())
}

fn is_json(text: &str) -> bool {
    without_notes(text).starts_with(['{', '['])
}

/// Whether a text starts with a tag. A link in angle brackets does not count.
fn is_markup(text: &str) -> bool {
    let name = text.strip_prefix('<').and_then(|rest| rest.split([' ', '\n', '\t', '>', '/']).next());
    name.is_some_and(|name| !name.is_empty() && !name.contains('.') && !name.ends_with(':'))
}

impl LinkFile {
    fn check_limits(&self) -> Result<(), FileError> {
        let limits = [
            (self.links.len(), MAX_LINKS, "links"),
            (self.link_bytes >> 20, MAX_LINKS_MB, "MB of links"),
            (self.channels.len(), MAX_CHANNELS, "channels"),
            (self.left_out.len(), MAX_UNUSABLE, "entries without a link"),
        ];
        let exceeded = limits.into_iter().find(|(count, limit, _)| count > limit);
        exceeded.map_or(Ok(()), |(_, limit, what)| Err(FileError::TooMany { what, limit }))
    }

    fn add_link(&mut self, link: String) {
        if self.is_new(&link) {
            self.links.push(link);
        }
    }

    fn add_channel(&mut self, link: String, name: Option<&str>) {
        if self.is_new(&link) {
            // Terminals would execute control characters.
            let name = lines::short(name.unwrap_or_default()).replace(char::is_control, "");
            let name = Some(name.trim()).filter(|name| !name.is_empty()).unwrap_or(&link).to_owned();
            self.channels.push(Channel { link, name });
        }
    }

    /// Adds a subscription, or reports that it is not a channel.
    fn add_subscription(
        &mut self,
        channel: Option<&str>,
        name: Option<&str>,
        place: impl FnOnce() -> String,
    ) {
        match channel.and_then(address::channel) {
            Some(link) => self.add_channel(link, name),
            None => {
                let name = name.map(|name| format!(", {}", lines::short(name))).unwrap_or_default();
                self.left_out.push(format!("{}{name}: not a link to a channel", place()));
            }
        }
    }

    fn is_new(&mut self, link: &str) -> bool {
        self.found += 1;
        let mut url = Url::parse(link).ok();
        if let Some(url) = &mut url {
            url.set_fragment(None);
        }
        let is_new = self.known.insert(fingerprint(url.as_ref().map_or(link, Url::as_str)));
        if is_new {
            self.link_bytes += link.len();
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NICO: &str = "https://www.nicovideo.jp/watch/sm9";
    const TUBE: &str = "https://www.youtube.com/watch?v=dQw4w9WgXcQ";
    const IDS: [&str; 2] = ["UCuAXFkgsw1L7xaCfnd5JJOw", "UC-lHJZR3Gqxm24_Vd_AJ5Yw"];

    fn links(text: &str) -> Vec<String> {
        read_links(text.as_bytes()).links
    }

    /// Returns names and ids of the channels in a file, and checks that nothing was skipped.
    fn channels(text: &str) -> Vec<(String, String)> {
        let file = read_links(text.as_bytes());
        assert!(file.links.is_empty() && file.left_out.is_empty(), "{file:?}");
        let id =
            |link: &str| link.strip_prefix("https://www.youtube.com/channel/").unwrap_or(link).to_owned();
        file.channels.into_iter().map(|channel| (channel.name, id(&channel.link))).collect()
    }

    #[test]
    fn a_watch_history_gives_only_its_videos() {
        let page = "<html><body><div>Watched <a href=\"https://www.youtube.com/watch?v=dQw4w9WgXcQ\">A</a><br>\
            <a href=\"https://www.youtube.com/channel/UCuAXFkgsw1L7xaCfnd5JJOw\">One</a><br>13.09.2020, 12:26:40 MEZ</div>";
        let json = r#"[{"titleUrl":"https://www.youtube.com/watch?v=dQw4w9WgXcQ","time":"2020-09-13T12:26:40Z"},
            {"titleUrl":"https://www.youtube.com/results?search_query=x","time":"2020-09-13T12:26:40Z"}]"#;
        let piped = r#"{"format":"Piped","playlists":[{"type":"history","videos":["https://www.youtube.com/watch?v=dQw4w9WgXcQ"]}]}"#;
        for history in [page, json, piped] {
            let file = read_links(history.as_bytes());
            assert!(file.is_history);
            assert_eq!(file.links, ["https://www.youtube.com/watch?v=dQw4w9WgXcQ"]);
            assert!(file.channels.is_empty());
        }
    }

    #[test]
    fn links_in_files_of_other_programs_are_read() {
        for (program, text) in [
            ("Notepad", format!("\u{feff}{NICO}\r\n{TUBE}\r\n")),
            ("a shell", format!("# mine\n{NICO}  # the first\n; two\n] three\n\n{TUBE} # second")),
            ("Markdown", format!("- {NICO}\n- <{TUBE}>\n* [A film]({NICO})\n")),
            ("a spreadsheet", format!("Title,Link,Seen\n\"A, b\",{NICO},yes\nB,{TUBE},no\n")),
            ("titles above", format!("A film\n{NICO}\n\nAnother one\n{TUBE}\n")),
            ("yt-dlp's archive", "niconico sm9\nyoutube dQw4w9WgXcQ\n".to_owned()),
            ("yt-dlp --print id", "sm9\ndQw4w9WgXcQ\n".to_owned()),
            (
                "Windows",
                format!(
                    "[InternetShortcut]\r\nURL={NICO}\r\nIconFile=https://a.example/i.ico\r\n[InternetShortcut]\r\nURL={TUBE}"
                ),
            ),
            (
                "macOS",
                format!(
                    "<?xml version=\"1.0\"?>\n<!DOCTYPE plist PUBLIC \"-//Apple//DTD PLIST 1.0//EN\" \"http://www.apple.com/DTDs/PropertyList-1.0.dtd\">\n<plist><dict><key>URL</key><string>{NICO}</string><string>{TUBE}</string></dict></plist>"
                ),
            ),
            (
                "a browser",
                format!(
                    "<!DOCTYPE NETSCAPE-Bookmark-file-1>\n<DL><p>\n<DT><A HREF=\"{NICO}\" ADD_DATE=\"1\">A & B</A>\n<DT><A HREF=\"{TUBE}\">{TUBE}…</A>\n</DL>"
                ),
            ),
            (
                "Firefox",
                format!(
                    "{{\"children\":[{{\"title\":\"a\",\"uri\":\"{NICO}\"}},{{\"children\":[{{\"uri\":\"{TUBE}\"}}]}}]}}"
                ),
            ),
            ("a script", format!("[\"{NICO}\",\n\"{TUBE}\"]")),
            (
                "a playlist of LibreTube",
                format!(
                    "{{\"subscriptions\":[],\"watchHistory\":[{{\"videoId\":\"jNQXAC9IVRw\"}}],\"localPlaylists\":[{{\"videos\":[{{\"url\":\"{NICO}\"}},{{\"videoId\":\"dQw4w9WgXcQ\"}}]}}]}}"
                ),
            ),
            (
                "yt-dlp -j",
                format!(
                    "{{\"webpage_url\":\"{NICO}\",\"thumbnails\":[{{\"url\":\"https://a.example/1.jpg\"}}]}}\n{{\"webpage_url\":\"{TUBE}\"}}\n"
                ),
            ),
        ] {
            let file = read_links(text.as_bytes());
            assert_eq!(
                (file.links.as_slice(), file.left_out.as_slice()),
                ([NICO, TUBE].map(str::to_owned).as_slice(), [].as_slice()),
                "{program}"
            );
        }
    }

    #[test]
    fn lines_without_a_link_are_reported_and_the_others_are_read() {
        let file = read_links(format!("{NICO}\nnonsense\nhttp:/typo\n{TUBE}\nsoundtrack one\n").as_bytes());
        assert_eq!(file.links, [NICO, TUBE]);
        assert_eq!(
            file.left_out,
            ["line 2, nonsense: no link", "line 3, http:/typo: no link", "line 5, soundtrack one: no link"]
        );
        let archive = read_links(b"youtube dQw4w9WgXcQ\nsomesite 123\n");
        assert_eq!(archive.links, [TUBE]);
        assert_eq!(
            archive.left_out,
            ["line 2, somesite 123: listed in yt-dlp's archive, but its id is not enough to create a link"]
        );
        assert!(read_links(b"PK\x03\x04rest").left_out[0].contains("binary"));
    }

    #[test]
    fn nothing_in_an_export_is_left_out_silently() {
        let [a, _] = IDS;
        let invidious = format!(
            r#"{{"subscriptions":["{a}"],"watch_history":["jNQXAC9IVRw"],"playlists":[{{"title":"Mine","videos":["dQw4w9WgXcQ"]}}]}}"#
        );
        let file = read_links(invidious.as_bytes());
        assert_eq!((file.channels.len(), file.links.as_slice()), (1, [TUBE.to_owned()].as_slice()));
        assert!(file.notes.len() == 1 && file.left_out.is_empty(), "{file:?}");
        let takeout = format!(
            r#"[{{"title":"Watched a film","titleUrl":"{TUBE}"}},{{"title":"Watched a film","titleUrl":"{TUBE}"}},{{"title":"Watched a video that has been removed"}}]"#
        );
        let file = read_links(takeout.as_bytes());
        assert_eq!(file.left_out, ["entry 3, Watched a video that has been removed: no link"]);
        let folders = format!(r#"[{{"url":"{TUBE}"}},{{"title":"Empty folder","children":[]}}]"#);
        assert!(read_links(folders.as_bytes()).left_out.is_empty());
    }

    #[test]
    fn subscriptions_of_other_programs_are_read_as_channels() {
        let [a, b] = IDS;
        let expected = [("One".to_owned(), a.to_owned()), ("Two, or so".to_owned(), b.to_owned())];
        for (program, text) in [
            (
                "Takeout",
                format!(
                    "Channel Id,Channel Url,Channel Title\n{a},http://www.youtube.com/channel/{a},One\n{b},http://www.youtube.com/channel/{b},\"Two, or so\"\n"
                ),
            ),
            (
                "German Takeout",
                format!(
                    "Kanal-ID,Kanal-URL,Kanaltitel\n{a},http://www.youtube.com/channel/{a},One\n{b},http://www.youtube.com/channel/{b},\"Two, or so\"\n"
                ),
            ),
            (
                "old Takeout",
                format!(
                    r#"[{{"snippet":{{"title":"One","resourceId":{{"channelId":"{a}"}}}}}},{{"snippet":{{"title":"Two, or so","resourceId":{{"channelId":"{b}"}}}}}}]"#
                ),
            ),
            (
                "OPML",
                format!(
                    "<opml version=\"1.1\"><body><outline text=\"YouTube\"><outline text=\"One\" xmlUrl=\"https://www.youtube.com/feeds/videos.xml?channel_id={a}\" /><outline title=\"Two, or so\" type=\"rss\" xmlUrl=\"https://www.youtube.com/feeds/videos.xml?channel_id={b}\"/></outline></body></opml>"
                ),
            ),
            (
                "NewPipe",
                format!(
                    r#"{{"app_version":"0.27","subscriptions":[{{"service_id":0,"url":"https://www.youtube.com/channel/{a}","name":"One"}},{{"service_id":0,"url":"https://www.youtube.com/channel/{b}","name":"Two, or so"}}]}}"#
                ),
            ),
            (
                "FreeTube",
                format!(
                    "{{\"_id\":\"allChannels\",\"name\":\"All\",\"subscriptions\":[{{\"id\":\"{a}\",\"name\":\"One\"}},{{\"id\":\"{b}\",\"name\":\"Two, or so\",\"thumbnail\":\"https://a.example/1.jpg\"}}]}}\n{{\"_id\":\"x\",\"name\":\"Mine\",\"subscriptions\":[{{\"id\":\"{a}\",\"name\":\"One\"}}]}}\n"
                ),
            ),
        ] {
            assert_eq!(channels(&text), expected, "{program}");
        }
        let subscription = format!(r#"{{"url":"https://www.youtube.com/channel/{a}","name":"\u001bOne"}}"#);
        let copied = format!("```json\n{{\"subscriptions\":[{subscription},]}}\n```\n");
        assert_eq!(channels(&copied), expected[..1]);
        let changed = format!(
            "{{\"_id\":\"x\",\"subscriptions\":[{{\"id\":\"{a}\"}}]}}\n{{\"_id\":\"x\",\"subscriptions\":[{{\"id\":\"{b}\",\"name\":\"B\"}}]}}\n"
        );
        assert_eq!(channels(&changed), [("B".to_owned(), b.to_owned())], "the last line of a profile counts");
    }

    #[test]
    fn a_damaged_export_is_read_as_far_as_possible() {
        let [a, b] = IDS;
        let text = format!(
            r#"{{"subscriptions":[{{"url":"https://www.youtube.com/channel/{a}","name":"One"}},{{"url":7}},{{"url":"https://www.youtube.com/channel/{b}","name":"Tw"#
        );
        let file = read_links(text.as_bytes());
        assert_eq!(file.channels.len(), 1, "{file:?}");
        assert!(file.links.is_empty() && file.left_out.iter().any(|why| why.contains("damaged")), "{file:?}");
        let blog = "<opml><outline text=\"Blog & more\" xmlUrl=\"https://blog.example/feed\"><outline xmlUrl=\"https://www.youtube.com/feeds/videos.xml?user=one\">";
        let file = read_links(blog.as_bytes());
        assert_eq!((file.channels.len(), file.left_out.len()), (1, 1), "{file:?}");
    }

    #[test]
    fn long_lists_and_tables_are_read_across_blocks() {
        let link = |number: usize| format!("https://www.nicovideo.jp/watch/sm{number}");
        let count = 2 * BLOCK_BYTES / link(0).len();
        let list: String = (0..count).map(|number| format!("A title\n{}\n", link(number))).collect();
        let table: String = (0..count).map(|number| format!("\"A\ntitle\",{}\n", link(number))).collect();
        for (text, last_line) in [(list, 2 * count + 1), (format!("Title,Link\n{table}"), 2 * count + 2)] {
            let file = read_links(format!("{text}nonsense\n").as_bytes());
            assert!(file.links.into_iter().eq((0..count).map(link)));
            assert_eq!(file.left_out, [format!("line {last_line}, nonsense: no link")]);
        }
    }

    #[test]
    fn a_file_with_too_many_unusable_entries_is_refused_with_the_limit() {
        let file = read_links("x\n".repeat(MAX_UNUSABLE + 1).as_bytes());
        assert_eq!(file.left_out, ["the file has too many entries without a link: the limit is 100000"]);
    }

    #[test]
    fn bookmarks_with_times_in_their_titles_are_not_a_history() {
        let bookmarks = format!(
            "<DL><p>\n<DT><A HREF=\"{TUBE}\">Live 2024-03-05 10:15:00</A>\n<DT><A HREF=\"https://a.example/v\">B</A>\n\
            <DT><A HREF=\"place:x\" ADD_DATE=\"1\">C</A>\n"
        );
        let file = read_links(bookmarks.as_bytes());
        assert_eq!(file.links, [TUBE, "https://a.example/v"]);
        assert_eq!(file.left_out, ["line 4, place:x: not the address of a web page"]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn a_line_does_not_affect_its_neighbours(above in "[^\\r\\n<{\\[]{0,20}", below in "\\PC{0,20}") {
            let found = links(&format!("{above}\n{NICO}\n{below}\n{TUBE}\n"));
            prop_assert!(found.contains(&NICO.to_owned()) && found.contains(&TUBE.to_owned()), "{found:?}");
        }

        #[test]
        fn an_entry_does_not_affect_its_neighbours(value in "\\PC{0,20}", number in any::<f64>(), cut in 0usize..400) {
            let strange = serde_json::json!({ "url": number, "name": [value], "id": null }).to_string();
            let entry = |id: &str| format!(r#"{{"url":"https://www.youtube.com/channel/{id}","name":"x"}}"#);
            let text = format!(r#"{{"subscriptions":[{},{strange},{}]}}"#, entry(IDS[0]), entry(IDS[1]));
            prop_assert_eq!(read_links(text.as_bytes()).channels.len(), 2);
            let _ = read_links(&text.as_bytes()[..cut.min(text.len())]);
        }
    }
}
