//! Selects the text files of a manifest within limits, and reads them.

use std::collections::BTreeMap;

use bytes::Bytes;
use horahora_protocol::{
    Cid,
    manifest::{File, Manifest},
};
use horahora_storage::blobs::Blobs;
use horahora_system::tasks::spawn_blocking;

use crate::text_files::{danmaku_files, reply_files};

/// Maximum size of one video's files of each kind. It limits the memory for parsing them.
const MAX_BYTES: u64 = 16 << 20;
/// Maximum number of one video's files of each kind. Sites offer automatic translations into over a hundred languages.
const MAX_FILES: usize = 32;

/// Blobs from another node. They exist only in memory.
pub(super) type Fetched = BTreeMap<Cid, Bytes>;

/// The part of a video's text files that was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Coverage {
    #[default]
    Complete,
    /// All files that are small enough to be fetched from another node.
    Fetched,
    /// Only the files that this node stores.
    Partial,
}

/// The description and the text files of a video.
#[derive(Debug, Default)]
pub(super) struct Contents {
    pub(super) description: String,
    /// WebVTT.
    pub(super) subtitles: Vec<Vec<u8>>,
    /// Versions of `info.json`, the latest first.
    pub(super) infos: Vec<Vec<u8>>,
    /// Whether the video's first `info.json` is too large to be among them.
    pub(super) has_skipped_info: bool,
    pub(super) danmaku: Vec<Vec<u8>>,
    pub(super) coverage: Coverage,
}

impl Contents {
    /// Reads all files that are stored or fetched. Damaged files count as missing.
    pub(super) async fn read(blobs: &Blobs, cid: Cid, fetched: Option<&Fetched>) -> Self {
        // The files may have been fetched for an earlier revision.
        let fetched = fetched.filter(|fetched| fetched.contains_key(&cid));
        let incomplete = if fetched.is_some() { Coverage::Fetched } else { Coverage::Partial };
        let Some(block) = read_blob(blobs, cid, fetched).await else {
            return Self { coverage: incomplete, ..Self::default() };
        };
        let Some(manifest) = decode(block).await else { return Self::default() };
        let (mut kinds, mut coverage) = ([Vec::new(), Vec::new(), Vec::new()], Coverage::Complete);
        let selected = select(&manifest);
        let has_skipped_info = manifest.info.as_ref().is_some_and(|info| !selected[1].contains(info));
        for (kind, files) in selected.into_iter().enumerate() {
            for file in files {
                match read_file(blobs, &file, fetched).await {
                    Some(bytes) => kinds[kind].push(bytes),
                    None => coverage = incomplete,
                }
            }
        }
        let [subtitles, infos, danmaku] = kinds;
        Self { description: manifest.meta.description, subtitles, infos, has_skipped_info, danmaku, coverage }
    }
}

/// The files with subtitles, metadata and danmaku, in this order.
pub(super) fn select(manifest: &Manifest) -> [Vec<File>; 3] {
    // Subtitles in other formats are also stored as WebVTT.
    let subtitles = manifest.subtitles.iter().filter(|track| track.format == "vtt");
    [
        beginnings(subtitles.map(|track| &track.file).collect()),
        within_limits(reply_files(manifest)),
        beginnings(danmaku_files(manifest)),
    ]
}

/// Decodes a manifest on a separate thread, because that of a long video has several megabytes.
pub(crate) async fn decode(block: Bytes) -> Option<Manifest> {
    spawn_blocking(move || Manifest::decode(&block).ok()).await.ok().flatten()
}

/// Shortens files that exceed the limit to their first chunk. That is more text than the search takes, and the readers accept
/// files that break off.
fn beginnings(files: Vec<&File>) -> Vec<File> {
    let shorten = |file: &File| match file.chunks.first() {
        Some(first) if file.bytes > MAX_BYTES => {
            File { bytes: first.bytes, chunks: vec![*first], ..file.clone() }
        }
        _ => file.clone(),
    };
    let files: Vec<_> = files.into_iter().map(shorten).collect();
    within_limits(files.iter().collect())
}

fn within_limits(files: Vec<&File>) -> Vec<File> {
    let (mut left, mut selected) = (MAX_BYTES, Vec::new());
    for file in files {
        if file.bytes <= left && selected.len() < MAX_FILES {
            left -= file.bytes;
            selected.push(file.clone());
        }
    }
    selected
}

async fn read_file(blobs: &Blobs, file: &File, fetched: Option<&Fetched>) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for chunk in &file.chunks {
        let blob = read_blob(blobs, chunk.cid, fetched).await?;
        // Another node's manifest could understate the size of a blob to get past the limit.
        if blob.len() as u64 != chunk.bytes {
            return None;
        }
        bytes.extend_from_slice(&blob);
    }
    Some(bytes)
}

async fn read_blob(blobs: &Blobs, cid: Cid, fetched: Option<&Fetched>) -> Option<Bytes> {
    if let Some(bytes) = fetched.and_then(|fetched| fetched.get(&cid)) {
        return Some(bytes.clone());
    }
    blobs.read_verified(cid).await.ok()
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{
        Codec, VideoId,
        manifest::{Blob, TextTrack},
    };

    use super::*;
    use crate::text_reader::passages;

    #[test]
    fn large_files_are_read_from_their_beginning() {
        let chunk = Blob { cid: Cid::of(Codec::Raw, b"chunk"), bytes: 4 << 20 };
        let track = |format: &str, chunks: usize| {
            let (bytes, chunks) = (chunk.bytes * chunks as u64, vec![chunk; chunks]);
            let file = File { name: String::new(), media_type: String::new(), bytes, chunks };
            TextTrack { lang: "ja".to_owned(), format: format.to_owned(), file }
        };
        let mut manifest = Manifest::new(chunk.cid, VideoId::generic("video"));
        manifest.subtitles = vec![track("vtt", 5), track("vtt", 2)];
        manifest.danmaku = vec![track("json", 30)];
        let chunks =
            select(&manifest).map(|files| files.iter().map(|file| file.chunks.len()).collect::<Vec<_>>());
        assert_eq!(chunks, [vec![1, 2], vec![], vec![1]]);
    }

    #[test]
    fn files_that_break_off_within_a_character_give_their_earlier_passages() {
        let cut = |text: &str| text.as_bytes()[..text.len() - 1].to_vec();
        let contents = Contents {
            subtitles: vec![cut("WEBVTT\n\n00:01.000 --> 00:02.000\n一\n\n次")],
            danmaku: vec![
                cut(r#"{"threads":[{"comments":[{"vposMs":1,"body":"二"},{"vposMs":2,"body":"次"#),
                cut(r#"<i><d p="1,1,25,1">三</d><d p="2,1,25,1">次"#),
            ],
            ..Contents::default()
        };
        let texts: Vec<_> =
            passages::all(&contents, Vec::new()).into_iter().map(|passage| passage.text).collect();
        assert_eq!(texts, ["一", "二", "三"]);
    }
}
