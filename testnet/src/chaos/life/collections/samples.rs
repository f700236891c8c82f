//! Creates the users' video files: about a megabyte each, cheap to decode, and all different.

use std::{fs, path::Path};

use anyhow::{Context, Result};
use horahora_protocol::{Cid, Codec};
use serde_json::json;

use super::record::Clip;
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

    /// Writes a new file into a folder. Returns its name.
    pub(super) fn write(&mut self, folder: &Path, kind: Kind) -> Result<(String, Clip)> {
        self.last_number += 1;
        let number = self.last_number;
        let marker = Secret::Home.marker(number);
        let id = format!("sm{}", 900_000 + number);
        let name = match kind {
            Kind::HomeVideo => format!("{marker}.mp4"),
            Kind::Episode => format!("Show - S01E{number:03} - {marker}.mkv"),
            Kind::Download => format!("{marker} [{id}].mp4"),
        };
        let mut bytes = if kind == Kind::Episode { self.mkv.clone() } else { self.mp4.clone() };
        let at = bytes.windows(PLACEHOLDER.len()).position(|window| window == PLACEHOLDER.as_bytes());
        let at = at.context("the sample has no placeholder")?;
        bytes[at..at + marker.len()].copy_from_slice(marker.as_bytes());
        fs::create_dir_all(folder)?;
        fs::write(folder.join(&name), &bytes)?;
        if kind == Kind::Download {
            let info = json!({
                "id": id, "extractor_key": "Niconico", "_type": "video", "title": marker, "duration": 8,
                "webpage_url": format!("https://www.nicovideo.jp/watch/{id}"), "upload_date": "20091114",
                "uploader": "Rabbit", "uploader_id": "12",
            });
            fs::write(folder.join(&name).with_extension("info.json"), info.to_string())?;
        }
        let chunk = Cid::of(Codec::Raw, &bytes);
        Ok((name, Clip { number, chunk, bytes: bytes.len() as u64, is_personal: kind != Kind::Download }))
    }
}

/// Changes an MP4 file like a program that writes tags: the streams stay the same.
pub(super) fn tag(path: &Path, clip: Clip, tag: u64) -> Result<Clip> {
    let bytes = [&fs::read(path)?[..], &16_u32.to_be_bytes(), b"free", &tag.to_be_bytes()].concat();
    fs::write(path, &bytes)?;
    Ok(Clip { chunk: Cid::of(Codec::Raw, &bytes), bytes: bytes.len() as u64, ..clip })
}

async fn encode(file: &Path, inputs: &str) -> Result<Vec<u8>> {
    let filter = format!("h264_metadata=sei_user_data=b0a7c2d4-5e61-4f83-9a1c-3d2e4f506172+{PLACEHOLDER}");
    let arguments = format!("-nostdin -v error {inputs} {ENCODER} -bsf:v {filter}");
    let output = file.display().to_string();
    let arguments: Vec<_> = arguments.split_whitespace().chain([output.as_str()]).collect();
    done(&tools().await?.ffmpeg.display().to_string(), &arguments).await?;
    Ok(fs::read(file)?)
}
