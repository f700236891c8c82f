//! Writes a video as one file for ordinary players, without re-encoding: all streams, chapters, subtitles, cover and title.

use std::{
    fs,
    path::{Path, PathBuf},
};

use horahora_protocol::manifest::Chapter;
use horahora_storage::tables::{Code, Failure};
use horahora_subtitles::languages::language_code;
use horahora_system::{process::Invocation, tools::Toolset};

use super::{
    CONTAINERS, guarded,
    probe::{Probe, probe},
    remux::remux,
};

const PROBLEM: &str = "Could not write the video as one file";
/// Codecs that players expect in MP4 files, by ffmpeg's names.
const MP4: [&str; 12] =
    ["h264", "hevc", "av1", "vp9", "mpeg4", "aac", "mp3", "ac3", "eac3", "opus", "flac", "alac"];
/// Other compressed audio codecs that Matroska supports.
const MATROSKA_AUDIO: [&str; 4] = ["dts", "mp2", "truehd", "vorbis"];

/// Everything that goes into the file.
#[derive(Debug, Default)]
pub struct Contents<'a> {
    /// The original files: one, or video and audio separately.
    pub parts: Vec<PathBuf>,
    /// Subtitles as WebVTT files, with their language tags.
    pub subtitles: Vec<(PathBuf, String)>,
    /// A JPEG file.
    pub cover: Option<PathBuf>,
    /// Tags of the file, such as `title`, with their values.
    pub tags: Vec<(&'a str, String)>,
    pub chapters: &'a [Chapter],
    pub duration_ms: u64,
}

/// The streams of the original files that go into the file. Extra streams that ffmpeg cannot decode never do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Streams {
    /// All, unchanged.
    All,
    /// The main video, and the audio. Unusual audio codecs are converted to FLAC, which loses nothing.
    Supported,
}

/// Whether players expect a codec in MP4 files.
#[must_use]
pub fn fits_mp4(codec: &str) -> bool {
    MP4.contains(&codec)
}

/// The extension: `mp4` for video and `m4a` for audio if MP4 supports all streams, otherwise `mkv`.
fn container(parts: &[Probe]) -> &'static str {
    let video = parts.iter().filter_map(|part| part.video.as_ref()).map(|stream| &stream.codec);
    let audio = parts.iter().flat_map(|part| &part.audio).map(|stream| &stream.codec);
    match video.clone().chain(audio).all(|codec| fits_mp4(codec)) {
        true if video.count() == 0 => "m4a",
        true => "mp4",
        false => "mkv",
    }
}

/// Writes the file into `folder`, where it also creates temporary files, and returns its path.
///
/// # Errors
/// If a part cannot be read, the disk is full, or ffmpeg cannot write the streams.
pub async fn write(tools: &Toolset, contents: &Contents<'_>, folder: &Path) -> Result<PathBuf, Failure> {
    let mut found = Vec::new();
    for part in &contents.parts {
        found.push(probe(tools, part).await?);
    }
    match write_streams(tools, contents, &found, Streams::All, folder).await {
        // Only ffmpeg can tell which codecs a container accepts.
        Err(failure) if failure.code == Code::Postprocess => {
            write_streams(tools, contents, &found, Streams::Supported, folder).await
        }
        written => written,
    }
}

async fn write_streams(
    tools: &Toolset,
    contents: &Contents<'_>,
    found: &[Probe],
    streams: Streams,
    folder: &Path,
) -> Result<PathBuf, Failure> {
    let (parts, texts) = (&contents.parts, &contents.subtitles);
    let extension = container(found);
    let into = folder.join(format!("whole.{extension}"));
    let details = folder.join("details.ffmetadata");
    fs::write(&details, metadata(contents)).map_err(Failure::local)?;
    let mut sources: Vec<&Path> = parts.iter().map(PathBuf::as_path).collect();
    sources.extend(texts.iter().map(|(path, _)| path.as_path()));
    sources.push(&details);
    sources.extend(contents.cover.as_deref());

    let mut ffmpeg = Invocation::new(&tools.ffmpeg).args(["-nostdin", "-v", "error"]);
    for part in parts {
        ffmpeg = ffmpeg.args(guarded(CONTAINERS)).args(["-i"]).args([part]);
    }
    for (path, _) in texts {
        ffmpeg = ffmpeg.args(guarded("webvtt")).args(["-f", "webvtt", "-i"]).args([path]);
    }
    ffmpeg = ffmpeg.args(guarded("ffmetadata")).args(["-f", "ffmetadata", "-i"]).args([&details]);
    let is_mp4 = extension != "mkv";
    if let Some(cover) = contents.cover.as_ref().filter(|_| is_mp4) {
        ffmpeg = ffmpeg.args(guarded("jpeg_pipe")).args(["-f", "jpeg_pipe", "-i"]).args([cover]);
    }
    let (copied, videos) = stream_args(found, streams);
    ffmpeg = ffmpeg.args(copied);
    for (number, (_, language)) in texts.iter().enumerate() {
        ffmpeg = ffmpeg.args(["-map".into(), format!("{}:s", parts.len() + number)]);
        let (track, code) = (format!("-metadata:s:s:{number}"), language_code(language));
        ffmpeg = ffmpeg.args([track.clone(), format!("language={code}"), track, format!("title={language}")]);
    }
    let at = (parts.len() + texts.len()).to_string();
    ffmpeg = ffmpeg.args(["-map_metadata", &at, "-map_chapters", &at]);
    ffmpeg = ffmpeg.args(["-c:s", if is_mp4 { "mov_text" } else { "subrip" }]);
    ffmpeg = match &contents.cover {
        Some(_) if is_mp4 => {
            let cover = (parts.len() + texts.len() + 1).to_string();
            ffmpeg.args(["-map".into(), cover, format!("-disposition:v:{videos}"), "attached_pic".into()])
        }
        Some(cover) => ffmpeg.args(["-attach"]).args([cover]).args([
            "-metadata:s:t",
            "mimetype=image/jpeg",
            "-metadata:s:t",
            "filename=cover.jpg",
        ]),
        None => ffmpeg,
    };
    let format = if is_mp4 { "mp4" } else { "matroska" };
    remux(tools, ffmpeg, format, &sources, &into, PROBLEM).await?;
    Ok(into)
}

/// ffmpeg's arguments that select the streams and their codecs, and the number of video streams among them.
fn stream_args(parts: &[Probe], streams: Streams) -> (Vec<String>, usize) {
    let (mut args, mut videos, mut audios) = (vec!["-c".to_owned(), "copy".to_owned()], 0, 0);
    for (number, part) in parts.iter().enumerate() {
        let others = part.other_videos.iter().copied().filter(|_| streams == Streams::All);
        let mut indexes: Vec<u32> = part.video.iter().map(|video| video.index).chain(others).collect();
        indexes.sort_unstable();
        videos += indexes.len();
        let mut tracks: Vec<_> = part.audio.iter().collect();
        tracks.sort_by_key(|audio| audio.index);
        for audio in tracks {
            let is_usual = fits_mp4(&audio.codec) || MATROSKA_AUDIO.contains(&audio.codec.as_str());
            if streams == Streams::Supported && !is_usual {
                args.extend([format!("-c:a:{audios}"), "flac".to_owned()]);
            }
            indexes.push(audio.index);
            audios += 1;
        }
        args.extend(indexes.iter().flat_map(|index| ["-map".to_owned(), format!("{number}:{index}")]));
    }
    (args, videos)
}

/// ffmpeg's text file of tags and chapters (<https://ffmpeg.org/ffmpeg-formats.html#Metadata-2>).
fn metadata(contents: &Contents<'_>) -> String {
    let mut text = String::from(";FFMETADATA1\n");
    for (name, value) in &contents.tags {
        text += &format!("{name}={}\n", escape(value));
    }
    let ends = contents.chapters.iter().skip(1).map(|next| next.at_ms).chain([contents.duration_ms]);
    for (chapter, end) in contents.chapters.iter().zip(ends) {
        let (start, end) = (chapter.at_ms, end.max(chapter.at_ms));
        let title = escape(&chapter.title);
        text += &format!("[CHAPTER]\nTIMEBASE=1/1000\nSTART={start}\nEND={end}\ntitle={title}\n");
    }
    text
}

fn escape(value: &str) -> String {
    let mut text = String::new();
    for letter in value.chars().filter(|letter| *letter != '\0') {
        if matches!(letter, '=' | ';' | '#' | '\\' | '\n' | '\r') {
            text.push('\\');
        }
        text.push(letter);
    }
    // ffmpeg continues a line after any backslash, even an escaped one. A zero byte ends the value before the line break.
    if text.ends_with('\\') {
        text.push('\0');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_of_users_stays_text_in_the_metadata() {
        let chapters = [
            Chapter { at_ms: 0, title: "[CHAPTER]\nSTART=1".to_owned() },
            Chapter { at_ms: 1500, title: "#2; a=b".to_owned() },
        ];
        let contents = Contents {
            tags: vec![("title", "x\\y\r\n[CHAPTER]".to_owned())],
            chapters: &chapters,
            duration_ms: 9000,
            ..Contents::default()
        };
        let expected = ";FFMETADATA1\ntitle=x\\\\y\\\r\\\n[CHAPTER]\n\
            [CHAPTER]\nTIMEBASE=1/1000\nSTART=0\nEND=1500\ntitle=[CHAPTER]\\\nSTART\\=1\n\
            [CHAPTER]\nTIMEBASE=1/1000\nSTART=1500\nEND=9000\ntitle=\\#2\\; a\\=b\n";
        assert_eq!(metadata(&contents), expected);
    }
}
