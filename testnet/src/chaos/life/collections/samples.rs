//! Creates the users' video files: about a megabyte each, cheap to decode, and all different.

use std::{
    fs,
    io::Write,
    path::Path,
    time::{Duration, UNIX_EPOCH},
};

use anyhow::{Context, Result};
use horahora_protocol::{Cid, Codec};
use serde_json::json;

use super::{record::Clip, world::DAY_S};
use crate::{
    chaos::{done, life::outsider::Secret},
    cluster::tools,
};

/// Text in the video stream that each file's marker replaces.
const PLACEHOLDER: &str = "placeholder-of-marker";
/// A still image with filler data up to a constant bit rate. The bytes are in the stream, so the segment is as large as the file.
const VIDEO: &str = "-f lavfi -i smptebars=size=128x96:rate=2:duration=8";
const AUDIO: &str = "-f lavfi -i sine=duration=8:sample_rate=8000 -c:a aac -b:a 8k -write_crc32 0";
const ENCODER: &str = "-c:v libx264 -preset ultrafast -pix_fmt yuv420p -b:v 1M -minrate 1M -maxrate 1M -bufsize 1M \
                       -x264-params nal-hrd=cbr";
/// The time before that of the first file: 1 June 2015 at noon.
const FIRST_DAY_S: u64 = 1_433_160_000;
/// The tag in which ffmpeg names itself, and the distance from there to its text.
const ENCODER_TAG: (&[u8], usize) = (b"\xa9too", 20);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    HomeVideo,
    /// A Matroska file with audio.
    Episode,
    /// A file with the `info.json` that yt-dlp writes.
    Download,
}

pub(super) struct Samples {
    mp4: Vec<u8>,
    mkv: Vec<u8>,
    last_number: usize,
}

impl Samples {
    pub(super) async fn new(folder: &Path) -> Result<Self> {
        let mp4 = encode(&folder.join("sample.mp4"), VIDEO).await?;
        let mkv = encode(&folder.join("sample.mkv"), &format!("{VIDEO} {AUDIO}")).await?;
        Ok(Self { mp4, mkv, last_number: 0 })
    }

    /// The name and the content of a new file.
    pub(super) fn create(&mut self, kind: Kind) -> Result<(String, Clip, Vec<u8>)> {
        self.last_number += 1;
        let number = self.last_number;
        let marker = Secret::Home.marker(number);
        let name = match kind {
            Kind::HomeVideo => format!("{marker}.mp4"),
            Kind::Episode => format!("Show - S01E{number:03} - {marker}.mkv"),
            Kind::Download => format!("{marker} [{}].mp4", site_id(number)),
        };
        let mut bytes = if kind == Kind::Episode { self.mkv.clone() } else { self.mp4.clone() };
        let at = find(&bytes, PLACEHOLDER.as_bytes())?;
        bytes[at..at + marker.len()].copy_from_slice(marker.as_bytes());
        let clip = Clip {
            video: number,
            version: 1,
            number,
            chunk: Cid::of(Codec::Raw, &bytes),
            bytes: bytes.len() as u64,
            is_personal: kind != Kind::Download,
        };
        Ok((name, clip, bytes))
    }

    /// Writes a new file into a folder. Returns its name.
    pub(super) fn write(&mut self, folder: &Path, kind: Kind) -> Result<(String, Clip)> {
        let (name, clip, bytes) = self.create(kind)?;
        fs::create_dir_all(folder)?;
        if kind == Kind::Download {
            let id = site_id(clip.number);
            let info = json!({
                "id": id, "extractor_key": "Niconico", "_type": "video", "title": Secret::Home.marker(clip.number),
                "duration": 8, "webpage_url": format!("https://www.nicovideo.jp/watch/{id}"), "upload_date": "20091114",
                "uploader": "Rabbit", "uploader_id": "12",
            });
            fs::write(folder.join(&name).with_extension("info.json"), info.to_string())?;
        }
        finish(fs::File::create(folder.join(&name))?, &bytes, &clip)?;
        Ok((name, clip))
    }

    /// Saves another film under the name of a home video.
    pub(super) fn overwrite(&mut self, path: &Path, old: Clip) -> Result<Clip> {
        let (_, clip, bytes) = self.create(Kind::HomeVideo)?;
        fs::write(path, bytes)?;
        Ok(Clip { video: old.video, version: old.version + 1, ..clip })
    }
}

/// The time of a video's first file, in seconds. Each has its own day.
pub(super) fn recorded_at(clip: &Clip) -> u64 {
    FIRST_DAY_S + clip.video as u64 * DAY_S
}

/// Writes the last bytes of a new file, and gives it the time of its recording.
pub(super) fn finish(mut file: fs::File, bytes: &[u8], clip: &Clip) -> Result<()> {
    file.write_all(bytes)?;
    Ok(file.set_modified(UNIX_EPOCH + Duration::from_secs(recorded_at(clip)))?)
}

/// Changes an MP4 file like a program that writes tags: the streams stay the same. An even tag is only appended.
pub(super) fn tag(path: &Path, clip: Clip, tag: u64) -> Result<Clip> {
    let mut bytes = [&fs::read(path)?[..], &16_u32.to_be_bytes(), b"free", &tag.to_be_bytes()].concat();
    if tag % 2 == 1 {
        let at = find(&bytes, ENCODER_TAG.0)? + ENCODER_TAG.1;
        bytes[at..at + 8].copy_from_slice(format!("{:08x}", tag >> 32).as_bytes());
    }
    fs::write(path, &bytes)?;
    let chunk = Cid::of(Codec::Raw, &bytes);
    Ok(Clip { version: clip.version + 1, chunk, bytes: bytes.len() as u64, ..clip })
}

fn site_id(number: usize) -> String {
    format!("sm{}", 900_000 + number)
}

fn find(bytes: &[u8], text: &[u8]) -> Result<usize> {
    let at = bytes.windows(text.len()).position(|window| window == text);
    at.with_context(|| format!("the sample lacks {}", text.escape_ascii()))
}

async fn encode(file: &Path, inputs: &str) -> Result<Vec<u8>> {
    let filter = format!("h264_metadata=sei_user_data=b0a7c2d4-5e61-4f83-9a1c-3d2e4f506172+{PLACEHOLDER}");
    let arguments = format!("-nostdin -v error {inputs} {ENCODER} -bsf:v {filter}");
    let output = file.display().to_string();
    let arguments: Vec<_> = arguments.split_whitespace().chain([output.as_str()]).collect();
    done(&tools().await?.ffmpeg.display().to_string(), &arguments).await?;
    Ok(fs::read(file)?)
}
