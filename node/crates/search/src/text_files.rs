//! Stores the sentences of each video in a compressed file. Documents can then be written again without reading blobs.
//!
//! A file is a series of zstd frames. Each line has a kind, a time and a sentence, separated by tabs.
//!
//! The files are derived data and are not synced. A damaged file is deleted, so that the texts are read again.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    fs, io,
    ops::Range,
    path::{Path, PathBuf},
};

use horahora_ledger::groups::Visibility;
use horahora_protocol::Cid;
use horahora_system::disk::entries;
use parking_lot::Mutex;
use serde::Serialize;
use zstd::{
    bulk::{Compressor, Decompressor},
    zstd_safe,
};

use super::{Passage, TextKind, number};

const ZSTD_LEVEL: i32 = 3;
/// Number of sentences in a frame. A result needs only the frame of its best sentence.
const FRAME_LINES: usize = 16;
/// The numbers of all sentences.
pub(super) const ALL_LINES: Range<usize> = 0..usize::MAX;

thread_local! {
    /// Creating one takes longer than reading a frame.
    static DECOMPRESSOR: RefCell<Decompressor<'static>> = RefCell::default();
}

/// The version of a video's texts. It is part of the file's name, so a start opens no file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(super) struct Stamp {
    /// The caller's fingerprint of the origin of the texts.
    pub(super) source: u64,
    pub(super) scope: TextScope,
    bytes: u64,
}

/// The state of a video for which its texts were read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct TextScope {
    /// Hash of the shown capture.
    capture: u64,
    audience: Visibility,
}

impl TextScope {
    /// `audience` is the widest one that may see all of the texts.
    #[must_use]
    pub fn new(capture: Option<Cid>, audience: Visibility) -> Self {
        Self { capture: capture.map_or(0, |capture| number(&capture.to_bytes())), audience }
    }

    /// Whether the texts may be found for a video in this state. Another capture may be private.
    pub(super) fn covers(self, video: Self) -> bool {
        self.capture == video.capture && self.audience <= video.audience
    }
}

/// The files, by the keys of their videos.
#[derive(Debug)]
pub(super) struct TextFiles {
    dir: PathBuf,
    stamps: Mutex<BTreeMap<u64, Stamp>>,
    /// Held while a file is written or deleted. Searches do not wait for it.
    writing: Mutex<()>,
}

impl TextFiles {
    pub(super) fn open(dir: &Path) -> Self {
        let mut stamps = BTreeMap::<u64, Stamp>::new();
        for path in entries(dir).flat_map(|folder| entries(&folder)) {
            match parse_name(&path) {
                Some((key, stamp)) if !stamps.contains_key(&key) => _ = stamps.insert(key, stamp),
                _ => _ = fs::remove_file(&path),
            }
        }
        Self { dir: dir.to_owned(), stamps: Mutex::new(stamps), writing: Mutex::default() }
    }

    pub(super) fn stamp(&self, key: u64) -> Option<Stamp> {
        self.stamps.lock().get(&key).copied()
    }

    pub(super) fn keys(&self) -> Vec<u64> {
        self.stamps.lock().keys().copied().collect()
    }

    pub(super) fn write(
        &self,
        key: u64,
        source: u64,
        scope: TextScope,
        sentences: &[Passage],
    ) -> io::Result<()> {
        let packed = pack(sentences)?;
        let stamp = Stamp { source, scope, bytes: packed.len() as u64 };
        let (folder, _turn) = (self.folder(key), self.writing.lock());
        // If the folder of the index is gone, a new one would hide that from the health check.
        for folder in [&self.dir, &folder].into_iter().filter(|folder| !folder.is_dir()) {
            fs::create_dir(folder)?;
        }
        let temporary = folder.join("new");
        fs::write(&temporary, packed)?;
        fs::rename(&temporary, self.path(key, stamp))?;
        self.replace(key, Some(stamp));
        Ok(())
    }

    /// None if the file is lost or damaged, or was just replaced.
    pub(super) fn read(&self, key: u64, stamp: Stamp, lines: Range<usize>) -> Option<Vec<Passage>> {
        let packed = fs::read(self.path(key, stamp)).ok().filter(|packed| packed.len() as u64 == stamp.bytes);
        let sentences = packed.and_then(|packed| unpack(&packed, lines));
        if sentences.is_none() {
            let _turn = self.writing.lock();
            if self.stamp(key) == Some(stamp) {
                self.replace(key, None);
            }
        }
        sentences
    }

    pub(super) fn remove(&self, key: u64) {
        let _turn = self.writing.lock();
        self.replace(key, None);
    }

    fn replace(&self, key: u64, new: Option<Stamp>) {
        let old = match new {
            Some(new) => self.stamps.lock().insert(key, new),
            None => self.stamps.lock().remove(&key),
        };
        if let Some(old) = old.filter(|old| Some(*old) != new) {
            // The next start finds a file that remains.
            let _ = fs::remove_file(self.path(key, old));
        }
    }

    fn folder(&self, key: u64) -> PathBuf {
        self.dir.join(format!("{:02x}", key >> 56))
    }

    fn path(&self, key: u64, Stamp { source, scope, bytes }: Stamp) -> PathBuf {
        let (capture, audience) = (scope.capture, scope.audience as usize);
        self.folder(key).join(format!("{key:x}-{source:x}-{capture:x}-{audience:x}-{bytes:x}.zst"))
    }
}

fn parse_name(path: &Path) -> Option<(u64, Stamp)> {
    let name = path.file_name()?.to_str()?.strip_suffix(".zst")?;
    let mut numbers = name.split('-').map(|number| u64::from_str_radix(number, 16).ok());
    let mut next = || numbers.next().flatten();
    let (key, source, capture) = (next()?, next()?, next()?);
    let audience = *Visibility::ALL.get(usize::try_from(next()?).ok()?)?;
    Some((key, Stamp { source, scope: TextScope { capture, audience }, bytes: next()? }))
}

fn pack(sentences: &[Passage]) -> io::Result<Vec<u8>> {
    let line = |sentence: &Passage| {
        let at_ms = sentence.at_ms.map(|at_ms| at_ms.to_string()).unwrap_or_default();
        format!("{}\t{at_ms}\t{}", sentence.kind.name(), sentence.text)
    };
    let (mut compressor, mut packed) = (Compressor::new(ZSTD_LEVEL)?, Vec::new());
    for frame in sentences.chunks(FRAME_LINES) {
        packed.extend(compressor.compress(frame.iter().map(line).collect::<Vec<_>>().join("\n").as_bytes())?);
    }
    Ok(packed)
}

fn unpack(mut packed: &[u8], lines: Range<usize>) -> Option<Vec<Passage>> {
    let (mut sentences, mut first) = (Vec::new(), 0);
    while !packed.is_empty() && first < lines.end {
        let (frame, rest) = packed.split_at_checked(zstd_safe::find_frame_compressed_size(packed).ok()?)?;
        if first + FRAME_LINES > lines.start {
            let text = decompress(frame)?;
            let wanted = text.lines().take(lines.end - first).skip(lines.start.saturating_sub(first));
            sentences.extend(wanted.filter_map(parse_line));
        }
        (packed, first) = (rest, first + FRAME_LINES);
    }
    Some(sentences)
}

fn parse_line(line: &str) -> Option<Passage> {
    let mut columns = line.splitn(3, '\t');
    let kind = TextKind::named(columns.next()?)?;
    let at_ms = columns.next()?.parse().ok();
    Some(Passage { kind, at_ms, text: columns.next()?.to_owned() })
}

fn decompress(frame: &[u8]) -> Option<String> {
    /// More than the limits of [`super::sentences`] allow, even for sentences of one character.
    const MAX_BYTES: u64 = 16_000_000;
    let bytes = zstd_safe::get_frame_content_size(frame).ok()?.filter(|bytes| *bytes <= MAX_BYTES)?;
    let bytes = usize::try_from(bytes).ok()?;
    String::from_utf8(DECOMPRESSOR.with_borrow_mut(|zstd| zstd.decompress(frame, bytes)).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_range_of_sentences_is_read_across_frames() {
        let sentence =
            |at_ms| Passage { kind: TextKind::Subtitles, at_ms: Some(at_ms), text: "a".to_owned() };
        let all: Vec<_> = (0..40).map(sentence).collect();
        let packed = pack(&all).unwrap();
        for lines in [0..1, 15..17, 16..32, 39..40] {
            assert_eq!(unpack(&packed, lines.clone()).unwrap(), all[lines]);
        }
        assert_eq!(unpack(&packed, ALL_LINES).unwrap(), all);
        assert_eq!(unpack(&packed[..packed.len() - 1], ALL_LINES), None);
    }

    #[test]
    fn files_survive_a_restart_and_damaged_ones_are_forgotten() {
        let dir = tempfile::tempdir().unwrap();
        let sentence = Passage { kind: TextKind::Danmaku, at_ms: Some(5), text: "弾幕".to_owned() };
        let files = TextFiles::open(dir.path());
        let scope = TextScope { capture: 9, audience: Visibility::Accounts };
        files.write(7, 1, scope, &[]).unwrap();
        assert_eq!(files.read(7, files.stamp(7).unwrap(), ALL_LINES).unwrap(), []);
        files.write(7, 2, scope, std::slice::from_ref(&sentence)).unwrap();

        let files = TextFiles::open(dir.path());
        let stamp = files.stamp(7).unwrap();
        assert_eq!((stamp.source, files.read(7, stamp, 0..1).unwrap()), (2, vec![sentence]));
        let covers = |audience| stamp.scope.covers(TextScope { audience, ..scope });
        assert_eq!(
            Visibility::ALL.map(covers),
            [false, true, true, true, true],
            "a wider audience gets no texts"
        );
        fs::write(files.path(7, stamp), "damaged").unwrap();
        assert!(files.read(7, stamp, 0..1).is_none());
        assert_eq!(files.stamp(7), None);
    }
}
