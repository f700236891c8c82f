//! Finds video ids in file names and in lists of downloads.

use std::collections::HashMap;

use horahora_protocol::VideoId;
use horahora_sources::address;

use super::sites::{BILIBILI, NICONICO, NICONICO_PREFIXES, YOUTUBE, YOUTUBE_BYTES, bv_of, is_bv, is_youtube};

/// Possible last characters of a YouTube id. The last character encodes only four bits.
const LAST: &str = "AEIMQUYcgkosw048";
/// Terms for video quality and versions. In brackets at the end of a name, they can look like an id.
const QUALITIES: [&str; 20] = [
    "1080", "2160", "480p", "720p", "aac", "avc", "bit", "bluray", "dual", "dub", "flac", "fps", "h26",
    "hdr", "hevc", "kbps", "multi", "sub", "web-dl", "x26",
];
/// Opening and closing brackets around ids.
const BRACKETS: ([char; 4], [char; 4]) = (['[', '(', '【', '{'], [']', ')', '】', '}']);
/// Parts of the format that TubeSync writes at the end of a name: `1080p-60fps-vp9-opus-hdr`.
const FORMATS: [&str; 12] =
    ["aac", "audio", "av01", "av1", "avc1", "combined", "hdr", "mp4a", "ogg", "opus", "vp09", "vp9"];

/// Maximum number of separators at the end of a name after which to look for an id. The id itself can contain some.
const MARKS: usize = 8;

/// yt-dlp's names of sites whose ids are not unique.
const NOT_UNIQUE: [&str; 2] = ["generic", "html5mediaembed"];
/// Maximum length of an id that can also be a year or a number in a title.
const SHORT: usize = 5;

/// Maps ids to their sites, as listed in yt-dlp's download archives.
pub(super) type Archived = HashMap<String, String>;

/// An id that was found in a file name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Named {
    pub(super) id: VideoId,
    /// The rest of the name. Empty if the whole name is the title.
    pub(super) title: String,
    /// Whether the text can hardly be anything but an id.
    pub(super) is_certain: bool,
    /// The date in the name, such as `20091025`.
    pub(super) date: Option<String>,
}

impl Named {
    fn certain(id: VideoId, title: String) -> Self {
        Self { id, title, is_certain: true, date: None }
    }
}

/// Place of a possible id in the name. It determines how strictly the text is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Place {
    /// In square brackets, as written by yt-dlp.
    Bracketed,
    /// The whole name, as written by Tube Archivist, or a separate part of it.
    Alone,
    /// At the end after a hyphen, as written by youtube-dl. Titles can have any text there.
    Loose,
}

/// The form of most file names in a folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum NamePattern {
    #[default]
    Any,
    /// Names that contain an id, as by yt-dlp. A name without one is a title.
    WithIds,
    /// Ids and nothing else, as by Tube Archivist.
    Ids,
}

/// Finds ids in file names.
#[derive(Debug, Clone, Copy)]
pub(super) struct Finder<'a> {
    pub(super) archived: &'a Archived,
    /// The other names in the folder.
    pub(super) pattern: NamePattern,
}

impl Finder<'_> {
    /// Finds the id in a file name without its extension. Known forms are `Title [ID]` (yt-dlp), `Title-ID` (youtube-dl),
    /// `ID`, `ID - Title` (nndownload) and `date_source_title_ID_format` (TubeSync). People also write `Title
    /// [site-ID]`, `Title.ID` and others.
    pub(super) fn find(self, stem: &str) -> Option<Named> {
        let mut named = self.find_id(stem)?;
        // Programs put the date of publication in front of the title.
        if named.is_certain
            && named.date.is_none()
            && let Some((date, title)) = split_date(&named.title)
        {
            (named.date, named.title) = (Some(date), title);
        }
        Some(named)
    }

    fn find_id(self, stem: &str) -> Option<Named> {
        // youtube-dl adds the id to a title that may mention other videos.
        let is_closed = stem.ends_with(BRACKETS.1);
        let last = if is_closed { None } else { self.at_end(stem).filter(|named| named.is_certain) };
        if last.is_some() {
            return last;
        }
        let brackets = stem.rmatch_indices(BRACKETS.0).find_map(|(at, bracket)| {
            let (id, after) = stem[at + bracket.len()..].split_once(BRACKETS.1)?;
            let place = if bracket == "[" { Place::Bracketed } else { Place::Alone };
            let title = format!("{}{after}", &stem[..at]);
            let with_site = || with_site(id).map(|id| Named::certain(id, clean(&title)));
            self.named(id, place, &title).or_else(with_site)
        });
        brackets
            .or_else(|| self.named(stem, Place::Alone, ""))
            .or_else(|| {
                let (id, title) = stem.split_once(" - ").or_else(|| stem.split_once('_'))?;
                self.named(id, Place::Alone, title).filter(|named| named.is_certain)
            })
            .or_else(|| self.at_end(stem))
            .or_else(|| self.before_format(stem))
            .or_else(|| self.after_date(stem))
            .or_else(|| self.at_start(stem))
            .or_else(|| niconico(stem))
    }

    /// Finds the id in the name of a video's own folder: `ID/Title.mp4`. It may contain other videos as well.
    pub(super) fn find_in_folder(self, folder: &str) -> Option<Named> {
        let named = self.named(folder, Place::Alone, "").filter(|named| named.is_certain)?;
        Some(Named { title: String::new(), is_certain: false, ..named })
    }

    fn named(self, id: &str, place: Place, title: &str) -> Option<Named> {
        let site = self.archived.get(id).filter(|site| !NOT_UNIQUE.contains(&site.as_str()));
        let listed = site.and_then(|site| VideoId::new(site, id).ok());
        let is_long = id.len() > SHORT || place == Place::Bracketed;
        let seen = self.recognise(id, place);
        // If only a list identifies the id, it may also be a word of the title. The title is then kept as it is.
        let title = if seen.is_some() { clean(title) } else { String::new() };
        let (id, is_certain) = listed.map(|id| (id, is_long)).or(seen)?;
        Some(Named { id, title, is_certain, date: None })
    }

    fn at_end(self, stem: &str) -> Option<Named> {
        let mut marks = stem.rmatch_indices(['-', '_', ' ', '.']).take(MARKS);
        marks.find_map(|(at, _)| self.named(&stem[at + 1..], Place::Loose, &stem[..at]))
    }

    /// Names as written by TubeSync.
    fn before_format(self, stem: &str) -> Option<Named> {
        let (rest, format) = stem.rsplit_once('_')?;
        let is_number = |text: &str| !text.is_empty() && text.bytes().all(|digit| digit.is_ascii_digit());
        let is_known = |part: &str| {
            FORMATS.contains(&part)
                || part.strip_suffix("fps").or(part.strip_suffix('p')).is_some_and(is_number)
        };
        let (title, id) = rest.split_at_checked(rest.len().checked_sub(YOUTUBE_BYTES)?)?;
        let title = title.strip_suffix('_').filter(|_| format.to_lowercase().split('-').all(is_known))?;
        let is_date = |date: &str| date.len() == 10 && date.split('-').all(is_number);
        let Some((date, title)) = title.split_once('_').filter(|(date, _)| is_date(date)) else {
            return self.named(id, Place::Loose, title);
        };
        let title = title.split_once('_').map_or(title, |(_, title)| title).to_owned();
        let id = VideoId::new(YOUTUBE, id).ok().filter(|_| is_youtube(id))?;
        Some(Named { date: day_of(date), ..Named::certain(id, title) })
    }

    /// Names with the id after the date: `20091025_ID_title`, as written by Tube Archivist until 2023, also after the
    /// uploader's name.
    fn after_date(self, stem: &str) -> Option<Named> {
        stem.match_indices('_').find_map(|(at, _)| {
            let date = day_of(stem[..at].rsplit('_').next()?)?;
            let (id, title) = stem[at + 1..].split_at_checked(YOUTUBE_BYTES)?;
            let named = self.named(id, Place::Loose, title).filter(|_| title.starts_with('_'))?;
            Some(Named { date: Some(date), ..named })
        })
    }

    /// Names that start with the id, which can contain separators itself: `ID_title`.
    fn at_start(self, stem: &str) -> Option<Named> {
        let (id, title) = stem.split_at_checked(YOUTUBE_BYTES)?;
        self.named(id, Place::Loose, title).filter(|_| title.starts_with(['_', '-', ' ']))
    }

    /// Returns the video id that a text looks like, and whether that is certain.
    fn recognise(self, text: &str, place: Place) -> Option<(VideoId, bool)> {
        let certain = |site: &str, id: &str| VideoId::new(site, id).ok().map(|id| (id, true));
        let is_number = |text: &str, least: usize| {
            text.len() >= least && text.bytes().all(|digit| digit.is_ascii_digit())
        };
        // A short `ss2` is mostly a season or a screenshot.
        let least =
            if place == Place::Loose || (place == Place::Alone && text.starts_with("ss")) { 5 } else { 1 };
        if NICONICO_PREFIXES
            .iter()
            .any(|kind| text.strip_prefix(kind).is_some_and(|rest| is_number(rest, least)))
        {
            return certain(NICONICO, text);
        }
        if let Some(number) = text.strip_prefix("av").filter(|rest| is_number(rest, 5)) {
            return certain(BILIBILI, &bv_of(number.parse().ok()?));
        }
        if place == Place::Bracketed && is_dailymotion(text) {
            return certain("dailymotion", text);
        }
        let is_twitch = text.strip_prefix('v').is_some_and(|rest| is_number(rest, 9) && rest.len() <= 10);
        if place == Place::Bracketed && is_twitch {
            return certain("twitchvod", text);
        }
        let (first, part) = text.split_once("_p").unwrap_or((text, "1"));
        if is_bv(first) && is_number(part, 1) {
            return certain(BILIBILI, text);
        }
        let (changes, is_likely) = match place {
            Place::Bracketed => (3, is_mixed(text)),
            Place::Alone => (3, self.pattern == NamePattern::Ids && is_youtube(text)),
            // Titles can end with a word of eleven letters, such as `Introduction to Programming`.
            Place::Loose => (if self.pattern == NamePattern::Any { 4 } else { 3 }, false),
        };
        let is_certain = is_random(text, changes);
        let id = VideoId::new(YOUTUBE, text).ok().filter(|_| is_certain || is_likely)?;
        Some((id, is_certain))
    }
}

/// Returns the link to a video from a text that is only its id. If `expects_id`, the text is one of many ids, so that it need
/// not look random.
pub(crate) fn link_of_id(text: &str, expects_id: bool) -> Option<String> {
    let archived = Archived::new();
    let pattern = if expects_id { NamePattern::Ids } else { NamePattern::Any };
    let (id, is_certain) = Finder { archived: &archived, pattern }.recognise(text, Place::Alone)?;
    address::video(id.site(), id.site_id()).filter(|_| is_certain || expects_id)
}

/// Removes the separators that are left in a title after the id was cut out.
fn clean(title: &str) -> String {
    let is_mark = |letter: char| letter.is_whitespace() || "-_".contains(letter);
    title.replace("  ", " ").trim_matches(is_mark).to_owned()
}

/// Returns a date in the format `20091025`, if the text is one.
fn day_of(text: &str) -> Option<String> {
    let has_marks = text.len() == 10 && ["-", ".", "_"].iter().any(|mark| text.matches(mark).count() == 2);
    let digits: String = text.chars().filter(|letter| !has_marks || letter.is_ascii_digit()).collect();
    let number: u32 = digits.parse().ok().filter(|_| digits.len() == 8)?;
    let (year, month, day) = (number / 10_000, number / 100 % 100, number % 100);
    ((1990..2100).contains(&year) && (1..=12).contains(&month) && (1..=31).contains(&day)).then_some(digits)
}

/// Splits a title such as `20091025 - Film` into date and title.
fn split_date(title: &str) -> Option<(String, String)> {
    [8, 10].iter().find_map(|length| {
        let (date, rest) = title.split_at_checked(*length)?;
        let rest = Some(clean(rest))
            .filter(|rest| !rest.is_empty() && title[*length..].starts_with([' ', '-', '_']))?;
        Some((day_of(date)?, rest))
    })
}

/// Reads an id with its site: `youtube-dQw4w9WgXcQ`.
fn with_site(text: &str) -> Option<VideoId> {
    let (site, id) = text.split_once(['-', ' ', '_', '=', ':'])?;
    let site = site.to_lowercase();
    let is_id =
        if site == YOUTUBE { is_youtube(id) } else { id.bytes().any(|letter| letter.is_ascii_digit()) };
    address::video(&site, id).filter(|_| is_id)?;
    VideoId::new(&site, id).ok()
}

/// Finds an id of Niconico anywhere in a name. NicoCache adds `low` to the ids of videos in low quality.
fn niconico(stem: &str) -> Option<Named> {
    let is_word = |letter: char| letter.is_ascii_alphanumeric();
    NICONICO_PREFIXES.iter().flat_map(|kind| stem.match_indices(kind)).find_map(|(at, _)| {
        let digits = stem[at + 2..].bytes().take_while(u8::is_ascii_digit).count();
        let (id, after) = stem[at..].split_at(2 + digits);
        let after = after.strip_prefix("low").unwrap_or(after);
        let is_alone = !stem[..at].ends_with(is_word) && !after.starts_with(is_word);
        let id = VideoId::new(NICONICO, id).ok().filter(|_| is_alone && digits >= 5)?;
        Some(Named::certain(id, clean(&format!("{}{after}", &stem[..at]))))
    })
}

/// Whether a text looks like eleven random characters: upper case, lower case, digits and symbols alternate at least
/// `changes` times. About 99 % of YouTube ids do, but hardly any words.
fn is_random(text: &str, changes: usize) -> bool {
    let class = |letter: u8| match letter {
        b'a'..=b'z' => 0,
        b'A'..=b'Z' => 1,
        b'0'..=b'9' => 2,
        _ => 3,
    };
    let classes: Vec<_> = text.bytes().map(class).collect();
    is_youtube(text)
        && text.ends_with(|letter| LAST.contains(letter))
        && classes.contains(&0)
        && classes.contains(&1)
        && classes.windows(2).filter(|two| two[0] != two[1]).count() >= changes
}

/// Whether a text has the format of a Dailymotion id, such as `x7tgad0`.
fn is_dailymotion(text: &str) -> bool {
    text.len() == 7
        && text.starts_with(['k', 'x'])
        && text.bytes().all(|letter| letter.is_ascii_lowercase() || letter.is_ascii_digit())
        && text.bytes().any(|letter| letter.is_ascii_digit())
        && !is_quality(text)
}

/// Whether a text can be a YouTube id although it does not look random: it contains letters and digits, but no term for
/// video quality.
fn is_mixed(text: &str) -> bool {
    is_youtube(text)
        && text.bytes().any(|letter| letter.is_ascii_digit())
        && text.bytes().any(|letter| letter.is_ascii_alphabetic())
        && !is_quality(text)
        && !are_words(text)
}

/// Whether a text consists of words and numbers: `Final_Cut_2`.
fn are_words(text: &str) -> bool {
    text.split(|letter: char| !letter.is_ascii_alphabetic()).all(|word| {
        let rest = word.get(1..).unwrap_or_default();
        rest.bytes().all(|letter| letter.is_ascii_lowercase())
            || word.bytes().all(|letter| letter.is_ascii_uppercase())
    })
}

/// Whether a text contains a term for video quality.
pub(super) fn is_quality(text: &str) -> bool {
    let lower = text.to_lowercase();
    QUALITIES.iter().any(|word| lower.contains(word))
}

/// Returns the text in the last brackets of a name, which is the id on any site.
pub(super) fn token(stem: &str) -> Option<&str> {
    let (rest, end) = stem.rsplit_once(']')?;
    let token = rest.rsplit_once('[')?.1;
    // Many films have a year or their quality there.
    let has_digit = token.bytes().any(|letter| letter.is_ascii_digit());
    let is_id = is_random(token, 3) || (token.len() > 5 && has_digit && !is_quality(token));
    (is_id && !token.contains(char::is_whitespace) && !end.contains(char::is_alphanumeric)).then_some(token)
}

/// Whether a file name without its extension contains an id, and therefore cannot match two videos by chance.
pub(super) fn has_id(stem: &str) -> bool {
    token(stem).is_some() || is_random(stem, 3)
}

/// The video that a file name such as `Old song [sm90].mp4` seems to name.
#[must_use]
pub fn video_in_name(name: &str) -> Option<VideoId> {
    let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
    Finder { archived: &Archived::new(), pattern: NamePattern::Any }.find(stem).map(|named| named.id)
}

/// Reads a download archive of yt-dlp, with lines such as `youtube dQw4w9WgXcQ`. Returns whether the text is one.
pub(super) fn read_archive(text: &str, archived: &mut Archived) -> bool {
    let entry = |line: &str| {
        let (site, id) = line.trim().split_once(' ')?;
        let is_site = site.bytes().all(|letter| {
            letter.is_ascii_lowercase() || letter.is_ascii_digit() || b":_-.+".contains(&letter)
        });
        let is_id = is_youtube(id) || id.bytes().any(|letter| letter.is_ascii_digit());
        (is_site && is_id && !id.contains(char::is_whitespace))
            .then(|| (id.to_owned(), site.replace([':', '+'], "")))
    };
    let lines = || text.lines().filter(|line| !line.trim().is_empty());
    let known = lines().filter(|line| entry(line).is_some()).count();
    // Other texts also have some lines with two words, but not mostly such lines.
    let is_archive = known > 0 && known * 10 >= lines().count() * 9;
    if is_archive {
        for (id, site) in lines().filter_map(entry) {
            archived.entry(id).or_insert(site);
        }
    }
    is_archive
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(stem: &str) -> Option<String> {
        let mut archived = Archived::new();
        assert!(read_archive("vimeo 76979871\r\ntwitch:vod v12\n", &mut archived));
        Finder { archived: &archived, pattern: NamePattern::Any }.find(stem).map(|named| {
            let date = named.date.map(|date| format!(" {date}")).unwrap_or_default();
            format!("{} {}{date}", named.id, named.title)
        })
    }

    #[test]
    fn words_are_not_ids_in_a_folder_with_ids() {
        let archived = Archived::new();
        let finder = Finder { archived: &archived, pattern: NamePattern::WithIds };
        let words = [
            "Introduction to Programming",
            "Holiday in Philippines",
            "Team-Conferences",
            "Trip_Amsterdam04",
            "holiday2019",
            "my_birthday",
            "Instruments",
        ];
        for stem in words {
            assert!(finder.find(stem).is_none(), "{stem}");
        }
        assert!(finder.find("A film-dQw4w9WgXcQ").is_some());
    }

    #[test]
    fn ids_in_file_names_of_all_programs_are_found() {
        for (stem, expected) in [
            ("Never Gonna [Live] [dQw4w9WgXcQ]", "youtube:dQw4w9WgXcQ Never Gonna [Live]"),
            ("Never Gonna [dQw4w9WgXcQ] (1)", "youtube:dQw4w9WgXcQ Never Gonna (1)"),
            ("Never Gonna-dQw4w9WgXcQ", "youtube:dQw4w9WgXcQ Never Gonna"),
            ("Me at the zoo--NQXAC9IVRw", "youtube:-NQXAC9IVRw Me at the zoo"),
            ("dQw4w9WgXcQ", "youtube:dQw4w9WgXcQ "),
            ("2021-08-03_a-channel_a-film_dQw4w9WgXcQ_720p-avc1-mp4a", "youtube:dQw4w9WgXcQ a-film 20210803"),
            (
                "2021-08-03_one_a-film_abcde-ghijk_2160p-vp9-opus-60fps-hdr",
                "youtube:abcde-ghijk a-film 20210803",
            ),
            ("2021-08-03_one_a-song_dQw4w9WgXcQ_opus", "youtube:dQw4w9WgXcQ a-song 20210803"),
            ("Never Gonna [youtube-dQw4w9WgXcQ]", "youtube:dQw4w9WgXcQ Never Gonna"),
            ("Never Gonna [vimeo 76979871]", "vimeo:76979871 Never Gonna"),
            ("Never Gonna {dQw4w9WgXcQ}", "youtube:dQw4w9WgXcQ Never Gonna"),
            ("Me at the zoo.jNQXAC9IVRw", "youtube:jNQXAC9IVRw Me at the zoo"),
            ("20091025_dQw4w9WgXcQ_never-gonna", "youtube:dQw4w9WgXcQ never-gonna 20091025"),
            ("Live [v1234567890]", "twitchvod:v1234567890 Live"),
            ("【転載】曲名 (sm1234567)-dQw4w9WgXcQ", "youtube:dQw4w9WgXcQ 【転載】曲名 (sm1234567)"),
            ("20200101 - Title [dQw4w9WgXcQ]", "youtube:dQw4w9WgXcQ Title 20200101"),
            ("2020-02-01 - Title (dQw4w9WgXcQ)", "youtube:dQw4w9WgXcQ Title 20200201"),
            ("One_20200101_dQw4w9WgXcQ_Title", "youtube:dQw4w9WgXcQ Title 20200101"),
            ("a_Bc1dEf2gI-Title", "youtube:a_Bc1dEf2gI Title"),
            ("A film [x7tgad0]", "dailymotion:x7tgad0 A film"),
            ("豪血寺一族 [sm9]", "niconico:sm9 豪血寺一族"),
            ("Title [ss46000003]", "niconico:ss46000003 Title"),
            ("ss46000003 - Title", "niconico:ss46000003 Title"),
            ("sm9 - 豪血寺一族", "niconico:sm9 豪血寺一族"),
            ("豪血寺一族(sm12345)", "niconico:sm12345 豪血寺一族"),
            ("歌 [BV1GJ411x7h7_p2]", "bilibili:BV1GJ411x7h7_p2 歌"),
            ("歌 av170001", "bilibili:BV17x411w7KC 歌"),
            ("昔の動画sm2345678", "niconico:sm2345678 昔の動画"),
            ("sm500873low_組曲", "niconico:sm500873 組曲"),
            ("A film-76979871", "vimeo:76979871 "),
            ("Stream [v12]", "twitchvod:v12 "),
        ] {
            assert_eq!(found(stem).as_deref(), Some(expected), "{stem}");
        }
    }

    #[test]
    fn ordinary_words_are_not_ids() {
        for stem in [
            "Carmen [Performance]",
            "Film [1080p-60fps]",
            "our-first-video",
            "Trip-to-Rome-2019",
            "IMG-20210803-WA0001",
            "2021-08-03",
            "so 2019",
            "Drama (ss2)",
            "holiday2019",
            "Test av1",
            "Pilot [h264-SPARKS]",
            "Pilot [x265rip]",
            "Pilot [xvidrip]",
            "Film [Multi-Sub12]",
            "Clip [Final_Cut_2]",
            "Film [youtube original]",
            "Film (2010) [imdbid-tt0111161]",
            "transom12345",
            "holiday",
            "",
            "[",
        ] {
            assert_eq!(found(stem), None, "{stem}");
        }
    }

    #[test]
    fn other_texts_are_not_download_archives() {
        let mut archived = Archived::new();
        assert!(!read_archive("hello world\nlast words\n", &mut archived));
        assert!(!read_archive("hello world\nthis is a list of things\nand more of them\n", &mut archived));
        assert!(!read_archive("", &mut archived) && archived.is_empty());
    }
}
