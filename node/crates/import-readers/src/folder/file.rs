//! A file found while scanning a folder. Its name is normalised, so that it can be compared regardless of the program and
//! system that wrote it.

use std::{
    collections::BTreeMap,
    ffi::{OsStr, OsString},
    fs::{self, Metadata},
    io::{self, Read},
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

use horahora_system::read_text;
use unicode_normalization::{IsNormalized, UnicodeNormalization, is_nfc_quick};

use super::kinds::{self, Kind};

/// Number of bytes to read for detecting the type of a file.
const HEAD: usize = 4 << 10;
/// Maximum length of an unknown extension. A longer one is part of the name.
const MAX_EXTENSION_BYTES: usize = 5;

#[derive(Debug, Clone)]
pub(super) struct File {
    /// Path of the file, which may be a symbolic link.
    pub(super) path: PathBuf,
    /// File name without the extension, in the Unicode form NFC.
    pub(super) stem: String,
    /// Extension in lower case.
    pub(super) extension: String,
    pub(super) kind: Kind,
    pub(super) bytes: u64,
}

impl File {
    /// Creates the entry for a file from its decoded name. The file is only opened if its extension does not identify the
    /// type.
    pub(super) fn new(path: PathBuf, name: &str, found: &Metadata) -> io::Result<Self> {
        let (mut stem, mut extension) = match name.rsplit_once('.') {
            Some((stem, extension)) if !stem.is_empty() => (stem, extension.to_lowercase()),
            _ => (name, String::new()),
        };
        let known = kinds::by_extension(&extension);
        let kind = match known {
            Some(_) if kinds::AMBIGUOUS.contains(&extension.as_str()) && kinds::is_text(&head(&path)?) => {
                Kind::Other
            }
            Some(_) if extension == "txt" && kinds::is_timed(&head(&path)?) => Kind::Subtitles,
            Some(kind) => kind,
            None if found.len() > 0 && kinds::is_media(&head(&path)?) => Kind::Video,
            None => Kind::Other,
        };
        let is_extension = extension.len() <= MAX_EXTENSION_BYTES
            && extension.bytes().any(|letter| letter.is_ascii_alphabetic());
        if known.is_none() && !is_extension {
            (stem, extension) = (name, String::new());
        }
        Ok(Self { path, stem: stem.to_owned(), extension, kind, bytes: found.len() })
    }

    pub(super) fn name(&self) -> String {
        if self.extension.is_empty() {
            self.stem.clone()
        } else {
            format!("{}.{}", self.stem, self.extension)
        }
    }

    pub(super) fn folder(&self) -> &Path {
        self.path.parent().unwrap_or(&self.path)
    }
}

/// Returns the first bytes of a file.
pub(super) fn head(path: &Path) -> io::Result<Vec<u8>> {
    beginning(path, HEAD)
}

/// Returns up to this many bytes from the start of a file.
pub(super) fn beginning(path: &Path, bytes: usize) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    fs::File::open(path)?.take(bytes as u64).read_to_end(&mut head)?;
    Ok(head)
}

/// Decodes the file names of a folder and normalises them to the Unicode form NFC. Names that are not UTF-8 are decoded
/// together, because a single one is often too short to detect its encoding.
pub(super) fn decode(names: &[OsString]) -> Vec<String> {
    let foreign: Vec<&OsStr> = names.iter().map(OsStr::new).filter(|name| name.to_str().is_none()).collect();
    let (accented, others): (Vec<_>, Vec<_>) = foreign.iter().partition(|name| has_accents(name));
    let [all, accented, others] = [foreign, accented, others].map(|names| decode_together(&names));
    let decoded = |name: &OsString| {
        if let Some(name) = name.to_str() {
            return nfc(name);
        }
        // Names from different systems can have different encodings.
        let similar = || accented.get(&**name).or_else(|| others.get(&**name));
        let is_right = |text: &&String| !is_garbled(text) && !lacks_letters(text, name);
        let found = all.get(&**name).filter(is_right).or_else(|| similar().filter(is_right));
        nfc(&found.cloned().unwrap_or_else(|| read_text::path(Path::new(name))))
    };
    names.iter().map(decoded).collect()
}

/// Decodes names as lines of one text. Returns none of them if their number changes.
fn decode_together<'a>(names: &[&'a OsStr]) -> BTreeMap<&'a OsStr, String> {
    // The leading line break keeps the first name from being taken for a byte-order mark.
    let mut all = vec![b'\n'];
    for name in names {
        all.extend(
            name.as_bytes().iter().map(|byte| if matches!(byte, b'\n' | b'\r') { b' ' } else { *byte }),
        );
        all.push(b'\n');
    }
    let text = read_text::decode(&all, None);
    let is_whole = text.lines().count() == names.len() + 1;
    names.iter().copied().zip(text.lines().skip(1).filter(|_| is_whole).map(str::to_owned)).collect()
}

/// Whether all special characters of a name are single letters between ordinary ones, as in `Fête` in Windows-1252. In
/// Chinese, Japanese, Korean and Cyrillic encodings, several such bytes follow each other.
fn has_accents(name: &OsStr) -> bool {
    let mut runs = name.as_bytes().chunk_by(|one, next| one.is_ascii() == next.is_ascii());
    runs.all(|run| run[0].is_ascii() || matches!(run, [0xc0..=0xff]))
}

/// Whether a decoded name has fewer letters than its accented original: a Chinese encoding makes one letter of `ê` and `t`.
fn lacks_letters(text: &str, name: &OsStr) -> bool {
    has_accents(name) && text.chars().count() < name.len()
}

/// Whether a name looks as if it was decoded with the wrong encoding. Japanese and Chinese names then consist of symbols
/// and of capital letters with accents, which hardly any name has in a row.
fn is_garbled(name: &str) -> bool {
    // Every second byte of a short Chinese name can be an ordinary letter.
    let is_symbol = |letter: char| "¢£¤¥¦§¨¬®¯±²³¶¸¹¼¾".contains(letter);
    let is_strange = |letter: char| "‚ƒ„†‡ˆ‰‹›•˜".contains(letter) || ('\u{a1}'..='\u{de}').contains(&letter);
    let letters: Vec<char> = name.chars().collect();
    let special = letters.iter().filter(|letter| !letter.is_ascii()).count();
    let symbols = letters.iter().filter(|letter| is_symbol(**letter)).count();
    name.contains('\u{fffd}')
        || symbols > 1
        || (symbols == 1 && special == 2)
        || letters.windows(2).any(|two| two.iter().all(|letter| is_strange(*letter)))
}

/// Returns the name of a folder as text.
pub(super) fn folder_name(folder: &Path) -> String {
    folder.file_name().map(|name| nfc(&read_text::path(Path::new(name)))).unwrap_or_default()
}

/// Converts text to NFC, which all systems except macOS use for file names.
fn nfc(text: &str) -> String {
    match is_nfc_quick(text.chars()) {
        IsNormalized::Yes => text.to_owned(),
        _ => text.nfc().collect(),
    }
}

/// Whether this is an AppleDouble file. macOS writes them next to the real files on disks with other file systems.
pub(super) fn is_apple_double(name: &OsStr, path: &Path) -> bool {
    name.as_bytes().starts_with(b"._") && beginning(path, 4).is_ok_and(|head| head == b"\0\x05\x16\x07")
}

#[cfg(test)]
mod tests {
    use encoding_rs::{GBK, SHIFT_JIS};

    use super::*;

    #[test]
    fn names_in_any_encoding_and_unicode_form_are_decoded() {
        let mac: String = "Été.mp4".nfd().collect();
        let old = |name: &str| OsStr::from_bytes(&SHIFT_JIS.encode(name).0).to_owned();
        let names =
            [mac.into(), old("夏祭りの動画です.mp4"), "b.mkv".into(), old("夏祭りの動画です.info.json")];
        assert_eq!(
            decode(&names),
            ["Été.mp4", "夏祭りの動画です.mp4", "b.mkv", "夏祭りの動画です.info.json"]
        );
        let mixed = [old("夏の動画.mp4"), OsStr::from_bytes(b"\xc9t\xe9 \xe0 la mer.avi").to_owned()];
        assert_eq!(decode(&mixed), ["夏の動画.mp4", "Été à la mer.avi"]);
        let latin = |name: &[u8]| OsStr::from_bytes(name).to_owned();
        let chinese = |name: &str| OsStr::from_bytes(&GBK.encode(name).0).to_owned();
        let mixed =
            [latin(b"Caf\xe9.mp4"), chinese("中文视频.mp4"), latin(b"Caf\xe9.srt"), chinese("电影.mp4")];
        assert_eq!(decode(&mixed), ["Café.mp4", "中文视频.mp4", "Café.srt", "电影.mp4"]);
        assert!(is_garbled("¹q¼v.mp4") && !is_garbled("½ Señor.mp4"), "電影 in Big5, read as Windows-1252");
        let broken = [OsStr::from_bytes(b"\xff\xfe\n.mp4").to_owned(), "a\nb".into()];
        let decoded = decode(&broken);
        assert!(decoded[0].ends_with(".mp4") && decoded[1] == "a\nb", "{decoded:?}");
        assert_eq!(decode(&[]), Vec::<String>::new());
    }

    #[test]
    fn a_name_is_split_at_its_extension() {
        let dir = tempfile::tempdir().unwrap();
        let split = |name: &str, content: &str| {
            let path = dir.path().join(name);
            fs::write(&path, content).unwrap();
            let file = File::new(path.clone(), name, &path.metadata().unwrap()).unwrap();
            (file.stem, file.extension, file.kind)
        };
        let expected =
            |stem: &str, extension: &str, kind: Kind| (stem.to_owned(), extension.to_owned(), kind);
        assert_eq!(split("V.INFO.JSON", "{}"), expected("V.INFO", "json", Kind::Data));
        assert_eq!(split("Vol.2", "OggS"), expected("Vol.2", "", Kind::Video));
        assert_eq!(split("film.xyz", "OggS"), expected("film", "xyz", Kind::Video));
        assert_eq!(split("main.ts", "const a = 1;"), expected("main", "ts", Kind::Other));
        assert_eq!(split(".mp4", "x"), expected(".mp4", "", Kind::Other));
        assert_eq!(split("Mr. Smith", "x"), expected("Mr. Smith", "", Kind::Other));
    }
}
