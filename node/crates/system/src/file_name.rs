//! Makes file names from titles and other text. The names are valid on Linux, Windows, macOS, exFAT and NAS devices.

use std::borrow::Cow;

use unicode_normalization::UnicodeNormalization;

/// Maximum length of a file name in bytes on common file systems.
pub const MAX_BYTES: usize = 255;
/// Length that fits on encrypted file systems too, with a suffix for temporary files. eCryptfs allows 143 bytes.
const PORTABLE_BYTES: usize = 120;
/// Text after the last dot is no extension if it is longer than this.
const EXTENSION_BYTES: usize = 12;
/// Device names that Windows reserves, with any extension. `com` and `lpt` with a digit are reserved as well.
const DEVICES: [&str; 6] = ["con", "prn", "aux", "nul", "conin$", "conout$"];

/// Cleans a text for use in a file name, and cuts it to a maximum length.
#[must_use]
pub fn clean(text: &str, max_bytes: usize) -> String {
    let mut name: String = text.nfc().filter_map(allowed).collect();
    // A leading dot would hide the file. Programs take a leading hyphen for an option.
    name = name.trim_start_matches(['.', ' ']).to_owned();
    let device = name.split('.').next().unwrap_or_default().trim_end().to_lowercase();
    let is_digit = |rest: &str| rest.chars().count() == 1 && rest.chars().all(char::is_numeric);
    let numbered = |kind| device.strip_prefix(kind).is_some_and(is_digit);
    if name.starts_with('-') || DEVICES.contains(&&*device) || numbered("com") || numbered("lpt") {
        name.insert(0, '_');
    }
    name.truncate(name.floor_char_boundary(max_bytes));
    name.truncate(name.trim_end_matches(' ').len());
    name
}

/// Like [`clean`], for a complete file name. The extension stays, and the result is never empty.
#[must_use]
pub fn clean_with_extension(name: &str, max_bytes: usize) -> String {
    let is_extension = |text: &str| {
        (1..=EXTENSION_BYTES).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
    };
    let dot = name.rfind('.').filter(|dot| is_extension(&name[dot + 1..]));
    let (stem, extension) = name.split_at(dot.unwrap_or(name.len()));
    let stem = clean(stem, max_bytes.saturating_sub(extension.len()));
    // Windows drops dots and spaces at the end of a name.
    let stem = if extension.is_empty() { stem.trim_end_matches(['.', ' ']) } else { &stem };
    format!("{}{extension}", if stem.is_empty() { "_" } else { stem })
}

/// A name for a working copy of a file that came from another disk. Different names stay different.
#[must_use]
pub fn portable(name: &str) -> Cow<'_, str> {
    if clean_with_extension(name, PORTABLE_BYTES) == name {
        return name.into();
    }
    let hash = blake3::hash(name.as_bytes()).to_hex();
    clean_with_extension(&format!("{}-{name}", &hash[..12]), PORTABLE_BYTES).into()
}

/// Whether a text can be inside a file name without a change.
#[must_use]
pub fn is_allowed(text: &str) -> bool {
    text.nfc().filter_map(allowed).eq(text.chars())
}

/// Replaces a character that is not allowed in names. For those that Windows forbids, yt-dlp uses the same full-width ones.
fn allowed(letter: char) -> Option<char> {
    match letter {
        '/' => Some('⧸'),
        '\\' => Some('⧹'),
        '"' | '*' | ':' | '<' | '>' | '?' | '|' => char::from_u32(u32::from(letter) + 0xfee0),
        '\n' | '\r' | '\t' => Some(' '),
        // Characters that change the direction of text can disguise a file extension.
        '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => None,
        '\u{feff}' | '\u{fffe}' | '\u{ffff}' => None,
        _ if letter.is_control() => None,
        _ => Some(letter),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn complete_names_are_valid_and_keep_their_extension() {
        for (name, expected) in [
            ("CON.mp4", "_CON.mp4"),
            ("-rf.mp4", "_-rf.mp4"),
            (".hidden.mkv", "hidden.mkv"),
            ("....mp4", "_.mp4"),
            ("AC/DC: live?.mp4", "AC⧸DC： live？.mp4"),
            ("no extension. ", "no extension"),
            ("", "_"),
            ("あいうえおかきくけこさし.webm", "あいうえおかきく.webm"),
        ] {
            assert_eq!(clean_with_extension(name, 30), expected);
        }
    }

    #[test]
    fn portable_names_are_short_and_stay_different() {
        assert_eq!(portable("media.f137.mp4"), "media.f137.mp4");
        let [one, two] = [1, 2].map(|n| portable(&format!("{}? {n}.mp4", "あ".repeat(80))).into_owned());
        assert!(one != two && one.len() <= PORTABLE_BYTES && one.ends_with("あ.mp4"), "{one} {two}");
        assert_ne!(portable("a?.mp4"), portable("a？.mp4"));
    }
}
