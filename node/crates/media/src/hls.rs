//! HLS playlists for the renditions of a manifest. They use the same segments as the DASH description.
//!
//! Source: RFC 8216 and its revision (draft-pantos-hls-rfc8216bis), with `EXT-X-MAP` and fragmented MP4, and Apple's
//! HLS Authoring Specification.

use std::fmt::Write;

use horahora_protocol::manifest::{MediaKind, Rendition, is_language};

use super::{
    display::Display,
    mpd::Presentation,
    on_demand::source_id,
    probe::Light,
    tracks::{
        rates::{average, peak},
        tracks,
    },
};

/// Groups of audio tracks: in stereo or mono, and with more channels.
const GROUPS: [&str; 2] = ["stereo", "surround"];
/// Apple requires a language for every audio and subtitle track.
const UNKNOWN_LANGUAGE: &str = "und";
const END: &str = "#EXT-X-ENDLIST\n";

/// An audio track, with its rendition for each of [`GROUPS`].
struct Member<'a> {
    /// The rendition in stereo or mono, or the only one.
    stereo: &'a Rendition,
    /// The rendition with more channels.
    surround: Option<&'a Rendition>,
}

impl<'a> Member<'a> {
    /// Groups the audio renditions of a video. The rendition of `a1` with all its channels is called `a1s`.
    fn all(sounds: &[&'a Rendition]) -> Vec<Self> {
        let base = |audio: &Rendition| {
            let id = source_id(&audio.id).strip_suffix('s')?;
            sounds.iter().position(|other| source_id(&other.id) == id)
        };
        let alone = sounds.iter().enumerate().filter(|(_, audio)| base(audio).is_none());
        let member = |(number, &stereo): (usize, &&'a Rendition)| {
            let surround = sounds.iter().find(|audio| base(audio) == Some(number)).copied();
            Self { stereo, surround }
        };
        alone.map(member).collect()
    }

    /// The rendition for a group. All groups must have the same members (RFC 8216, section 4.3.4.1.1).
    fn form(&self, group: usize) -> &'a Rendition {
        self.surround.filter(|_| group == 1).unwrap_or(self.stereo)
    }
}

/// The parts of a main playlist that its renditions do not determine.
#[derive(Debug, Default)]
pub struct Additions<'a> {
    /// The path from the main playlist to the folders of the renditions.
    pub folder: &'a str,
    /// The end of the renditions' URLs, such as `?tag=x`.
    pub query: &'a str,
    pub subtitles: &'a [Subtitles<'a>],
    pub display: Display,
}

/// A subtitle track with a playlist of its own.
#[derive(Debug)]
pub struct Subtitles<'a> {
    /// Position among the subtitles of the manifest.
    pub number: usize,
    pub lang: &'a str,
    pub is_default: bool,
    pub url: String,
}

impl Additions<'_> {
    fn url(&self, rendition: &Rendition) -> String {
        format!("{}{}/playlist.m3u8{}", self.folder, rendition.id, self.query)
    }
}

/// The main playlist, which lists all renditions. The playlist of each rendition is at `<rendition>/playlist.m3u8`
/// beside it. `target` is their common target duration in seconds.
#[must_use]
pub fn multivariant(renditions: &[Rendition], target: u64, additions: &Additions<'_>) -> String {
    let mut text = String::from("#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-INDEPENDENT-SEGMENTS\n");
    write_variants(&mut text, renditions, target, additions)
        .and_then(|()| write_subtitles(&mut text, additions.subtitles))
        .expect("writing to a String cannot fail");
    text
}

fn write_variants(
    text: &mut String,
    renditions: &[Rendition],
    target: u64,
    additions: &Additions<'_>,
) -> std::fmt::Result {
    let subtitles = if additions.subtitles.is_empty() { "" } else { ",SUBTITLES=\"texts\"" };
    let (mut pictures, mut sounds) = (Vec::new(), Vec::new());
    for track in tracks(renditions) {
        match track.kind {
            MediaKind::Video => pictures.extend(track.forms),
            MediaKind::Audio => sounds.extend(track.forms),
        }
    }
    if pictures.is_empty() {
        return sounds.iter().try_for_each(|sound| {
            let rate = rate(sound, &[], target);
            writeln!(text, "#EXT-X-STREAM-INF:{rate},CODECS=\"{}\"{subtitles}", codec(sound))?;
            writeln!(text, "{}", additions.url(sound))
        });
    }
    let members = Member::all(&sounds);
    let groups = if members.iter().any(|member| member.surround.is_some()) { 2 } else { 1 };
    for group in 0..groups {
        write_group(text, &members, group, additions)?;
    }
    for (group, name) in GROUPS.iter().enumerate().take(groups) {
        let forms: Vec<_> = members.iter().map(|member| member.form(group)).collect();
        for picture in &pictures {
            let mut codecs = vec![codec(picture)];
            for sound in &forms {
                if !codecs.contains(&codec(sound)) {
                    codecs.push(codec(sound));
                }
            }
            let ((n, d), display) = (picture.frame_rate, additions.display.of(picture));
            let (width, height) = display.size(picture);
            // Apple's players need the range of every variant as soon as one is HDR.
            let range = match display.light {
                _ if additions.display.light == Light::Standard => "",
                Light::Standard => ",VIDEO-RANGE=SDR",
                Light::Pq => ",VIDEO-RANGE=PQ",
                Light::Hlg => ",VIDEO-RANGE=HLG",
            };
            let audio = if forms.is_empty() { String::new() } else { format!(",AUDIO=\"{name}\"") };
            writeln!(
                text,
                "#EXT-X-STREAM-INF:{},CODECS=\"{}\",RESOLUTION={width}x{height},FRAME-RATE={:.3}{range}{audio}{subtitles}",
                rate(picture, &forms, target),
                codecs.join(","),
                f64::from(n) / f64::from(d)
            )?;
            writeln!(text, "{}", additions.url(picture))?;
        }
    }
    Ok(())
}

/// Writes a group of audio tracks. The two groups differ only in numbers of channels and addresses.
fn write_group(
    text: &mut String,
    members: &[Member<'_>],
    group: usize,
    additions: &Additions<'_>,
) -> std::fmt::Result {
    for (number, member) in members.iter().enumerate() {
        let (sound, stereo) = (member.form(group), member.stereo);
        // Names must be unique within a group, so each begins with a number.
        let name = match stereo.name.as_deref().or(stereo.lang.as_deref()) {
            Some(name) => format!("{} {}", number + 1, quoted(name)),
            None => format!("{}", number + 1),
        };
        let lang = stereo.lang.as_deref().unwrap_or(UNKNOWN_LANGUAGE);
        // Players choose a track by language. If several have the same one, only the first may be chosen
        // automatically.
        let chosen = members[..number].iter().all(|earlier| earlier.stereo.lang != stereo.lang);
        writeln!(
            text,
            "#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"{}\",NAME=\"{name}\",LANGUAGE=\"{lang}\",DEFAULT={},AUTOSELECT={},CHANNELS=\"{}\",URI=\"{}\"",
            GROUPS[group],
            yes(number == 0),
            yes(chosen),
            sound.channels,
            additions.url(sound)
        )?;
    }
    Ok(())
}

fn write_subtitles(text: &mut String, subtitles: &[Subtitles<'_>]) -> std::fmt::Result {
    for Subtitles { number, lang, is_default, url } in subtitles {
        let name = format!("{} {}", number + 1, quoted(&lang.replace('"', "")));
        let language = if is_language(lang) { *lang } else { UNKNOWN_LANGUAGE };
        let chosen = yes(*is_default);
        writeln!(
            text,
            "#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID=\"texts\",NAME=\"{name}\",LANGUAGE=\"{language}\",DEFAULT={chosen},AUTOSELECT={chosen},\
            FORCED=NO,URI=\"{url}\""
        )?;
    }
    Ok(())
}

fn yes(is: bool) -> &'static str {
    if is { "YES" } else { "NO" }
}

/// The playlist of one rendition. Its segments are at `<number>.m4s` beside it, counted from 1. `target` is the same
/// for all renditions of a video and must not change while players reload the playlist. `query` ends each URL.
#[must_use]
pub fn media(rendition: &Rendition, target: u64, query: &str) -> String {
    segment_list(rendition, target, ("VOD", ""), query) + END
}

/// Like [`media`], for the address at which players follow a capture in progress. The playlist keeps its head after the
/// capture has ended, because a server may only append to it (RFC 8216, section 6.2.1).
#[must_use]
pub fn growing_media(rendition: &Rendition, target: u64, presentation: Presentation) -> String {
    // Playback starts at the beginning, not at the latest segment as in a live stream.
    let text = segment_list(rendition, target, ("EVENT", "#EXT-X-START:TIME-OFFSET=0\n"), "");
    text + if presentation == Presentation::Static { END } else { "" }
}

fn segment_list(rendition: &Rendition, target: u64, (kind, start): (&str, &str), query: &str) -> String {
    let mut text = format!(
        "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:{target}\n#EXT-X-PLAYLIST-TYPE:{kind}\n\
         #EXT-X-INDEPENDENT-SEGMENTS\n{start}#EXT-X-MAP:URI=\"init.mp4{query}\"\n"
    );
    for (number, segment) in (1..).zip(&rendition.segments) {
        let seconds = segment.duration as f64 / f64::from(rendition.timescale);
        text += &format!("#EXTINF:{seconds:.6},\n{number}.m4s{query}\n");
    }
    text
}

/// The bit rates of a rendition together with the highest of the `others` that may play at the same time.
fn rate(rendition: &Rendition, others: &[&Rendition], target: u64) -> String {
    let heaviest = others.iter().map(|other| peak(other, target)).max().unwrap_or(0);
    let mean = others.iter().map(|other| average(other)).max().unwrap_or(0);
    format!(
        "BANDWIDTH={},AVERAGE-BANDWIDTH={}",
        peak(rendition, target) + heaviest,
        average(rendition) + mean
    )
}

/// The codec name from RFC 6381, which equals the name of the MP4 sample entry. Apple's players accept only that.
/// Browsers expect the lower-case names in the manifest.
fn codec(rendition: &Rendition) -> &str {
    match rendition.codecs.as_str() {
        "opus" => "Opus",
        "flac" => "fLaC",
        codec => codec,
    }
}

/// Removes characters that are not allowed between quotation marks.
fn quoted(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).map(|c| if c == '"' { '\'' } else { c }).collect()
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Timestamp;

    use super::*;
    use crate::tracks::{
        rates::target,
        tests::{copied, picture, sound},
    };

    #[test]
    fn each_video_is_listed_with_each_audio_group() {
        let mut english = sound("a1", Some("en"), 2);
        english.name = Some("say \"hi\"".to_owned());
        let comments = Rendition { codecs: "opus".to_owned(), ..sound("a2", Some("en"), 1) };
        let all = [
            picture("v720", 720),
            picture("v240", 240),
            sound("a0", Some("ja"), 2),
            sound("a0s", Some("ja"), 6),
            english,
            comments,
        ];
        let wanted = "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-INDEPENDENT-SEGMENTS\n\
            #EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"stereo\",NAME=\"1 ja\",LANGUAGE=\"ja\",DEFAULT=YES,AUTOSELECT=YES,CHANNELS=\"2\",URI=\"a0/playlist.m3u8\"\n\
            #EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"stereo\",NAME=\"2 say 'hi'\",LANGUAGE=\"en\",DEFAULT=NO,AUTOSELECT=YES,CHANNELS=\"2\",URI=\"a1/playlist.m3u8\"\n\
            #EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"stereo\",NAME=\"3 en\",LANGUAGE=\"en\",DEFAULT=NO,AUTOSELECT=NO,CHANNELS=\"1\",URI=\"a2/playlist.m3u8\"\n\
            #EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"surround\",NAME=\"1 ja\",LANGUAGE=\"ja\",DEFAULT=YES,AUTOSELECT=YES,CHANNELS=\"6\",URI=\"a0s/playlist.m3u8\"\n\
            #EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"surround\",NAME=\"2 say 'hi'\",LANGUAGE=\"en\",DEFAULT=NO,AUTOSELECT=YES,CHANNELS=\"2\",URI=\"a1/playlist.m3u8\"\n\
            #EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"surround\",NAME=\"3 en\",LANGUAGE=\"en\",DEFAULT=NO,AUTOSELECT=NO,CHANNELS=\"1\",URI=\"a2/playlist.m3u8\"\n\
            #EXT-X-STREAM-INF:BANDWIDTH=1600000,AVERAGE-BANDWIDTH=1600000,CODECS=\"avc1.64001f,mp4a.40.2,Opus\",RESOLUTION=1280x720,FRAME-RATE=25.000,AUDIO=\"stereo\"\n\
            v720/playlist.m3u8\n\
            #EXT-X-STREAM-INF:BANDWIDTH=1600000,AVERAGE-BANDWIDTH=1600000,CODECS=\"avc1.64001f,mp4a.40.2,Opus\",RESOLUTION=426x240,FRAME-RATE=25.000,AUDIO=\"stereo\"\n\
            v240/playlist.m3u8\n\
            #EXT-X-STREAM-INF:BANDWIDTH=1600000,AVERAGE-BANDWIDTH=1600000,CODECS=\"avc1.64001f,mp4a.40.2,Opus\",RESOLUTION=1280x720,FRAME-RATE=25.000,AUDIO=\"surround\"\n\
            v720/playlist.m3u8\n\
            #EXT-X-STREAM-INF:BANDWIDTH=1600000,AVERAGE-BANDWIDTH=1600000,CODECS=\"avc1.64001f,mp4a.40.2,Opus\",RESOLUTION=426x240,FRAME-RATE=25.000,AUDIO=\"surround\"\n\
            v240/playlist.m3u8\n";
        assert_eq!(multivariant(&all, target(&all), &Additions::default()), wanted);
        let silent = multivariant(&all[..1], 4, &Additions::default());
        assert!(
            silent.ends_with(
                "CODECS=\"avc1.64001f\",RESOLUTION=1280x720,FRAME-RATE=25.000\nv720/playlist.m3u8\n"
            ),
            "{silent}"
        );
        let lossless = Rendition { codecs: "flac".to_owned(), ..sound("a0", None, 2) };
        let alone = multivariant(&[lossless], 4, &Additions::default());
        assert!(alone.ends_with(",CODECS=\"fLaC\"\na0/playlist.m3u8\n"), "{alone}");
    }

    #[test]
    fn variants_have_their_displayed_size_and_range() {
        let display = Display { light: Light::Hlg, is_sideways: true, ..Display::default() };
        let all = [copied(picture("v720src", 720)), picture("v240", 240)];
        let text = multivariant(&all, 4, &Additions { display, ..Additions::default() });
        assert!(text.contains("RESOLUTION=720x1280,FRAME-RATE=25.000,VIDEO-RANGE=HLG\nv720src/"), "{text}");
        assert!(text.contains("RESOLUTION=426x240,FRAME-RATE=25.000,VIDEO-RANGE=SDR\nv240/"), "{text}");
    }

    #[test]
    fn media_playlists_list_segments_and_mark_the_end() {
        let whole = media(&picture("v720", 720), 8, "");
        let wanted = "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:8\n#EXT-X-PLAYLIST-TYPE:VOD\n\
            #EXT-X-INDEPENDENT-SEGMENTS\n#EXT-X-MAP:URI=\"init.mp4\"\n#EXTINF:4.000000,\n1.m4s\n#EXTINF:1.000000,\n2.m4s\n#EXT-X-ENDLIST\n";
        assert_eq!(whole, wanted);
        let with_pass = media(&picture("v720", 720), 8, "?tag=x");
        assert_eq!(with_pass, wanted.replace(".mp4", ".mp4?tag=x").replace(".m4s", ".m4s?tag=x"));
    }

    #[test]
    fn a_growing_playlist_is_only_appended_to() {
        let began = Timestamp::default();
        let growing = growing_media(&picture("v720", 720), 8, Presentation::Growing { began, now: began });
        assert_eq!(growing_media(&picture("v720", 720), 8, Presentation::Static), format!("{growing}{END}"));
        assert!(growing.contains("TYPE:EVENT") && growing.ends_with("2.m4s\n"), "{growing}");
        assert!(growing.contains("\n#EXT-X-START:TIME-OFFSET=0\n"), "{growing}");
    }
}
