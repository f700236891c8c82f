//! Plans the files of an exported video and their suffixes. Players, media centres, yt-dlp and `horahora import` find the files
//! by these suffixes.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use horahora_import_readers::is_media;
use horahora_media::join;
use horahora_protocol::{
    Cid,
    manifest::{File, Manifest, TextTrack},
};
use horahora_subtitles::{texts, track_names::embedded};
use horahora_system::file_name::clean;

use super::nfo::nfo;
use crate::corrections::has_no_site;

/// Extensions of images that media centres show.
const PICTURES: [&str; 5] = ["jpg", "jpeg", "png", "webp", "gif"];
/// Formats of subtitles that Jellyfin and Kodi show. Others are also exported as WebVTT.
const SHOWN: [&str; 6] = ["ass", "smi", "srt", "ssa", "sub", "vtt"];
/// Parts of file names by which media centres tell subtitles of one language apart.
const ROLES: [&str; 4] = ["cc", "forced", "hi", "sdh"];
/// Code for an unknown language in ISO 639-2.
const UNKNOWN: &str = "und";
/// Maximum length in characters of a language code, or of the name of a track or a format.
const LANGUAGE_BYTES: usize = 32;
const ENDING_BYTES: usize = 8;
/// The extension for a file that has none.
const NO_ENDING: &str = "bin";

/// A file of the archive.
#[derive(Debug, Clone)]
pub struct Remote<'a> {
    pub file: &'a File,
    /// The API route for the file, which also works if the data is on other nodes. None if the file is only available on this
    /// node.
    pub route: Option<String>,
}

/// A file of an exported video.
#[derive(Debug)]
pub struct Planned<'a> {
    /// The part of the file name after the video's name.
    pub ending: String,
    pub content: Content<'a>,
}

#[derive(Debug)]
pub enum Content<'a> {
    /// An unchanged file of the archive.
    File(Remote<'a>),
    /// Video and audio files that are joined into one file.
    Media(Vec<Part<'a>>),
    /// Danmaku files of several days, newest first, that are merged into one file.
    Danmaku(Vec<Part<'a>>),
    /// Metadata files of the site, newest first.
    Info(Vec<Remote<'a>>),
    /// A text that is generated here.
    Text(String),
}

/// A source file of a joined file, with the suffix it gets if joining fails.
pub type Part<'a> = (String, Remote<'a>);

impl Content<'_> {
    /// A hash that changes whenever the file's content does.
    pub fn version(&self, manifest: &Cid) -> String {
        match self {
            Self::File(remote) => version([remote.file]),
            Self::Media(parts) | Self::Danmaku(parts) => version(parts.iter().map(|(_, part)| part.file)),
            // The file also contains data from the manifest.
            Self::Info(_) => short_hash(&manifest.to_string()),
            Self::Text(text) => short_hash(text),
        }
    }
}

/// A hash of the content of these files.
pub fn version<'a>(files: impl IntoIterator<Item = &'a File>) -> String {
    let chunks = files.into_iter().flat_map(|file| &file.chunks);
    short_hash(&chunks.map(|chunk| chunk.cid.to_string()).collect::<String>())
}

fn short_hash(text: &str) -> String {
    blake3::hash(text.as_bytes()).to_hex()[..32].to_owned()
}

/// A copy of a video to export.
#[derive(Debug, Clone, Copy)]
pub struct Copy<'a> {
    pub manifest: &'a Manifest,
    pub cid: Cid,
    /// Whether the copy is complete on the node.
    pub is_whole: bool,
    /// Whether missing data is fetched from other nodes.
    pub fetches: bool,
}

impl<'a> Copy<'a> {
    /// A complete copy that is read from the blobs, and therefore needs no address.
    pub(crate) fn stored(manifest: &'a Manifest) -> Self {
        Self { manifest, cid: manifest.capture, is_whole: true, fetches: false }
    }

    /// Plans the files of the copy. The video file is last: when it appears, media centres look for the others.
    pub fn plan(self) -> Vec<Planned<'a>> {
        let mut files = Files::default();
        files.add(".info.json".to_owned(), Content::Info(self.infos()));
        files.add(".nfo".to_owned(), Content::Text(nfo(self.manifest)));
        self.pictures(&mut files);
        self.texts(&mut files);
        self.media(&mut files);
        files.planned
    }

    fn remote(self, file: &'a File, route: &str) -> Remote<'a> {
        Remote { file, route: self.fetches.then(|| format!("/media/{}/{route}", self.cid)) }
    }

    /// The metadata files, newest first. Earlier ones have comments that the site deleted since. Only the newest one can be
    /// fetched from other nodes.
    fn infos(self) -> Vec<Remote<'a>> {
        let later = self.manifest.looks.iter().rev().filter_map(|look| look.info.as_ref());
        let mut all = later.chain(&self.manifest.info);
        let latest = all.next().map(|file| self.remote(file, "info.json"));
        let earlier = all.filter(|_| self.is_whole).map(|file| Remote { file, route: None });
        latest.into_iter().chain(earlier).collect()
    }

    /// yt-dlp and Jellyfin expect the name of the video for its image. Kodi expects `-poster`.
    fn pictures(self, files: &mut Files<'a>) {
        let shown = |file: &&File| PICTURES.contains(&&*ending_of(file));
        let thumbnail = self.manifest.thumbnail.as_ref().filter(|_| self.is_whole).filter(shown);
        let poster = self.manifest.poster.as_ref().map(|file| self.remote(file, "poster.jpg"));
        if let Some(file) = thumbnail {
            files.add(format!(".{}", ending_of(file)), Content::File(Remote { file, route: None }));
        } else if let Some(poster) = &poster {
            files.add(".jpg".to_owned(), Content::File(poster.clone()));
        }
        if let Some(poster) = poster {
            files.add("-poster.jpg".to_owned(), Content::File(poster));
        }
    }

    fn texts(self, files: &mut Files<'a>) {
        let all = &self.manifest.subtitles;
        let mut tracks: Vec<_> =
            all.iter().enumerate().filter(|(_, track)| !is_derived(track, all)).collect();
        // The first one gets the name that players look for.
        tracks.sort_by_key(|(_, track)| Reverse(edition(track, all)));
        for (number, track) in tracks {
            let file = self.remote(&track.file, &format!("subtitles/{number}"));
            files.add(text_ending(track), Content::File(file));
        }
        let mut danmaku = BTreeMap::<_, Vec<_>>::new();
        for (number, (_, track)) in self.manifest.all_danmaku().enumerate() {
            let file = self.remote(&track.file, &format!("danmaku/{number}"));
            danmaku.entry(text_ending(track)).or_default().insert(0, file);
        }
        for (ending, days) in danmaku {
            files.add_one_of(&ending, days.into_iter().map(|day| (ending.clone(), day)), Content::Danmaku);
        }
    }

    fn media(self, files: &mut Files<'a>) {
        let all = &self.manifest.original;
        let endings: Vec<_> = all.iter().map(media_ending).collect();
        // The program that came with a camera knows its files only by their extension.
        let own = all.first().map(ending_of).unwrap_or_default();
        let ending = match endings.as_slice() {
            [] => return,
            [_] if has_no_site(&self.manifest.video) && own != NO_ENDING => &own,
            [only] => only,
            several => join::container(&several.iter().map(String::as_str).collect::<Vec<_>>()),
        };
        let parts = all.iter().enumerate().map(|(number, file)| {
            (part_ending(file, number), self.remote(file, &format!("original/{number}")))
        });
        files.add_one_of(&format!(".{ending}"), parts, Content::Media);
    }
}

#[derive(Debug, Default)]
struct Files<'a> {
    planned: Vec<Planned<'a>>,
    /// Suffixes in use, in lower case.
    used: BTreeSet<String>,
}

impl<'a> Files<'a> {
    fn add(&mut self, ending: String, content: Content<'a>) {
        let ending = self.free(ending);
        self.planned.push(Planned { ending, content });
    }

    /// Adds one file that is made from all parts.
    fn add_one_of(
        &mut self,
        ending: &str,
        parts: impl Iterator<Item = Part<'a>>,
        made_of: fn(Vec<Part<'a>>) -> Content<'a>,
    ) {
        let ending = self.free(ending.to_owned());
        let mut parts: Vec<_> = parts.collect();
        let content = if parts.len() == 1 {
            Content::File(parts.remove(0).1)
        } else {
            let named = |(number, (own, part)): (usize, Part<'a>)| {
                // The first of several danmaku files has the suffix of the merged file.
                (if number == 0 && own == ending { own } else { self.free(own) }, part)
            };
            made_of(parts.into_iter().enumerate().map(named).collect())
        };
        self.planned.push(Planned { ending, content });
    }

    /// Returns the suffix, with a number if another file uses it: `.ja.vtt`, `.ja-2.vtt`.
    fn free(&mut self, ending: String) -> String {
        let (mut free, mut number) = (ending.clone(), 1);
        while !self.used.insert(free.to_lowercase()) {
            number += 1;
            let (start, last) = ending.rsplit_once('.').unwrap_or((&ending, ""));
            let start = if start.is_empty() { ".und" } else { start };
            free = format!("{start}-{number}.{last}");
        }
        free
    }
}

/// The extension of a file name, without the dot.
fn ending_of(file: &File) -> String {
    let ending = file.name.rsplit_once('.').map_or("", |(_, ending)| ending);
    let ending = plain(ending, ENDING_BYTES).to_lowercase();
    if ending.is_empty() { NO_ENDING.to_owned() } else { ending }
}

/// The extension of a video or audio file. Players only look for files with a known extension, and then detect the format by
/// the content.
fn media_ending(file: &File) -> String {
    let ending = ending_of(file);
    if is_media(&format!("a.{ending}")) { ending } else { "mkv".to_owned() }
}

/// The suffix of a separate video or audio file, as yt-dlp writes it: `.f137.mp4`. The middle part is the site's name of the
/// format.
fn part_ending(file: &File, number: usize) -> String {
    let mut parts = file.name.rsplit('.').skip(1);
    let format = parts.next().filter(|_| parts.next().is_some()).and_then(|part| part.strip_prefix('f'));
    let format = format.map(|format| plain(format, LANGUAGE_BYTES)).filter(|format| !format.is_empty());
    format!(".f{}.{}", format.unwrap_or_else(|| number.to_string()), media_ending(file))
}

fn text_ending(track: &TextTrack) -> String {
    let (lang, format) =
        (clean(&track.lang, LANGUAGE_BYTES), plain(&track.format, ENDING_BYTES).to_lowercase());
    let format = match track.format.as_str() {
        "microdvd" => "sub",
        // An import would take an unreadable subtitle file with the extension `txt` for a note.
        "txt" if track.file.name.ends_with(".vtt") => "vtt",
        _ if format.is_empty() => "txt",
        _ => &format,
    };
    let lang = if lang.is_empty() || lang == UNKNOWN { String::new() } else { format!(".{lang}") };
    let name = track.file.name.to_lowercase();
    let role = name.rsplit('.').skip(1).take(2).find(|part| ROLES.contains(part) && *part != track.lang);
    format!("{lang}{}.{format}", role.map(|role| format!(".{role}")).unwrap_or_default())
}

/// Keeps only ASCII letters, digits, `-` and `_`, up to a maximum length.
fn plain(text: &str, max: usize) -> String {
    text.chars().filter(|letter| letter.is_ascii_alphanumeric() || "-_".contains(*letter)).take(max).collect()
}

/// The number of a subtitle file among those that had the same name. Later ones are stored as `2-NAME`, `3-NAME` and so on.
fn edition(track: &TextTrack, all: &[TextTrack]) -> u32 {
    let numbered = track.file.name.split_once('-');
    let later = numbered.filter(|(_, name)| all.iter().any(|other| other.file.name == *name));
    later.and_then(|(number, _)| number.parse().ok()).unwrap_or(1)
}

/// Whether the node made this text track from a file that media centres can read. Every node that imports the files makes it again.
fn is_derived(track: &TextTrack, all: &[TextTrack]) -> bool {
    let name = &track.file.name;
    let is_converted = |other: &TextTrack| {
        let [usual, second] = texts::names(&other.file.name);
        // If a file has the second name, the one with the usual name is the site's own.
        let made = if all.iter().any(|track| track.file.name == second) { second } else { usual };
        let is_language = *name == texts::names(&texts::of_language(&other.file.name, &track.lang))[0];
        SHOWN.contains(&other.format.as_str()) && other.file.name != *name && (made == *name || is_language)
    };
    track.format == "vtt" && (embedded(track).is_some() || all.iter().any(is_converted))
}

#[cfg(test)]
pub(super) mod tests {
    use horahora_protocol::{
        Codec, Timestamp,
        manifest::{Blob, Recheck},
    };

    use super::*;

    pub(in crate::library::layout) fn manifest(video: &str) -> Manifest {
        Manifest {
            source_url: "https://site.example/watch/1".to_owned(),
            fetched_at: Timestamp(1),
            ..Manifest::new(Cid::of(Codec::DagCbor, b"capture"), video.parse().unwrap())
        }
    }

    fn file(name: &str) -> File {
        let chunk = Blob { cid: Cid::of(Codec::Raw, name.as_bytes()), bytes: name.len() as u64 };
        File { name: name.to_owned(), media_type: String::new(), bytes: chunk.bytes, chunks: vec![chunk] }
    }

    pub(in crate::library::layout) fn track(name: &str) -> TextTrack {
        let mut parts = name.rsplit('.');
        let (format, lang) = (parts.next().unwrap().to_owned(), parts.next().unwrap().to_owned());
        TextTrack { lang, format, file: file(name) }
    }

    fn endings(manifest: &Manifest, is_whole: bool) -> Vec<String> {
        let copy = Copy { manifest, cid: manifest.capture, is_whole, fetches: true };
        copy.plan().into_iter().map(|planned| planned.ending).collect()
    }

    #[test]
    fn an_export_has_all_files_that_other_programs_look_for() {
        let mut manifest = manifest("niconico:sm9");
        manifest.original = vec![file("media.f137-x.mp4"), file("media.f140.m4a")];
        manifest.thumbnail = Some(file("media.webp"));
        manifest.poster = Some(file("poster.jpg"));
        let texts =
            ["m.ja.srt", "m.ja.vtt", "inside-0.en.vtt", "inside-job.de.vtt", "m.zh-Hans.vtt", "m.und.ass"];
        manifest.subtitles = texts.map(track).into();
        manifest.danmaku = vec![track("m.comments.json"), track("m.danmaku.xml")];
        let look = Recheck { at: Timestamp(2), info: None, danmaku: vec![track("n.comments.json")] };
        manifest.looks = vec![look];
        let rest = [".ja.srt", ".de.vtt", ".zh-Hans.vtt", ".ass", ".comments.json", ".danmaku.xml", ".mp4"];
        let all = [&[".info.json", ".nfo", ".webp", "-poster.jpg"][..], &rest].concat();
        assert_eq!(endings(&manifest, true), all);
        assert_eq!(endings(&manifest, false)[2], ".jpg", "the thumbnail cannot be fetched from another node");

        let copy = Copy { manifest: &manifest, cid: manifest.capture, is_whole: true, fetches: true };
        let planned = copy.plan();
        let Content::Media(parts) = &planned.last().unwrap().content else { panic!("{planned:?}") };
        let parts: Vec<_> = parts.iter().map(|(ending, _)| ending.as_str()).collect();
        assert_eq!(parts, [".f137-x.mp4", ".f140.m4a"]);
        let Content::Danmaku(days) = &planned[8].content else { panic!("{planned:?}") };
        let days: Vec<_> = days.iter().map(|(ending, day)| (ending.as_str(), &*day.file.name)).collect();
        let expected = [(".comments.json", "n.comments.json"), (".comments-2.json", "m.comments.json")];
        assert_eq!(days, expected, "newest first");
    }

    #[test]
    fn subtitles_are_also_exported_in_a_format_that_media_centres_show() {
        let mut manifest = manifest("a:1");
        let with = |name: &str, lang: &str, format: &str| TextTrack {
            lang: lang.to_owned(),
            format: format.to_owned(),
            file: file(name),
        };
        manifest.subtitles = vec![
            track("m.ja.ttml"),
            track("m.ja.vtt"),
            with("m.fr.vtt", "fr", "webvtt"),
            with("m.fr.vtt.vtt", "fr", "vtt"),
            with("m.de.vtt", "de", "txt"),
            with("m.en.forced.srt", "en", "srt"),
            with("m.smi", "und", "smi"),
            with("m.vtt", "ko", "vtt"),
            with("m.smi.en.vtt", "en", "vtt"),
        ];
        let expected = [".ja.ttml", ".ja.vtt", ".fr.webvtt", ".fr.vtt", ".de.vtt", ".en.forced.srt", ".smi"];
        assert_eq!(endings(&manifest, true)[2..], expected);
    }

    #[test]
    fn suffixes_are_simple_and_unique() {
        let mut manifest = manifest("a:1");
        manifest.original = vec![file("x/../y.M P4/")];
        manifest.subtitles =
            vec![track("a.info.json"), track("a.日本語.vtt"), track("a.JA.vtt"), track("b.ja.vtt")];
        let texts = [".info-2.json", ".日本語.vtt", ".JA.vtt", ".ja-2.vtt", ".mp4"];
        assert_eq!(endings(&manifest, true), [&[".info.json", ".nfo"][..], &texts].concat());
        manifest.original = vec![file("a.webm"), file("b.webm"), file("c.opus")];
        let planned = endings(&manifest, true);
        assert_eq!(planned.last().unwrap(), ".mkv");
        for name in ["film.2019", "film"] {
            manifest.original = vec![file(name)];
            assert_eq!(endings(&manifest, true).last().unwrap(), ".mkv", "{name}");
        }
    }

    #[test]
    fn a_home_video_keeps_its_extension_and_its_latest_subtitles_have_the_usual_name() {
        let subtitles = vec![track("Film.en.srt"), track("2-Film.en.srt")];
        let home = Manifest { original: vec![file("Film.INSV")], subtitles, ..manifest("upload:a") };
        let name_of = |ending: &str| {
            Copy::stored(&home).plan().into_iter().find_map(|planned| match planned.content {
                Content::File(remote) if planned.ending == ending => Some(remote.file.name.clone()),
                _ => None,
            })
        };
        let names = [".insv", ".en.srt", ".en-2.srt"].map(|ending| name_of(ending).unwrap());
        assert_eq!(names, ["Film.INSV", "2-Film.en.srt", "Film.en.srt"]);
    }
}
