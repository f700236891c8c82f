//! Distinguishes subtitles from danmaku, and detects the language of subtitles.

use horahora_subtitles::danmaku::is_danmaku;

use super::{
    file::{File, beginning, head},
    is_number,
    kinds::{self, Kind},
};

/// Names under which danmaku are archived. yt-dlp and Horahora's plugins use the same ones.
const DANMAKU: [&str; 4] = ["comments", "danmaku", "danmaku_segments", "live_chat"];
/// Number of bytes to read for recognising danmaku.
const SAMPLE: usize = 64 << 10;
/// Language code for an unknown language. Source: ISO 639-2.
pub(super) const UNKNOWN: &str = "und";
/// Language names that appear in file names, in lower case.
const LANGUAGES: [(&str, &str); 37] = [
    ("简体", "zh-Hans"),
    ("繁体", "zh-Hant"),
    ("繁體", "zh-Hant"),
    ("arabic", "ar"),
    ("bahasa indonesia", "id"),
    ("chinese", "zh"),
    ("deutsch", "de"),
    ("dutch", "nl"),
    ("english", "en"),
    ("español", "es"),
    ("français", "fr"),
    ("french", "fr"),
    ("german", "de"),
    ("indonesian", "id"),
    ("italian", "it"),
    ("italiano", "it"),
    ("japanese", "ja"),
    ("korean", "ko"),
    ("polish", "pl"),
    ("portuguese", "pt"),
    ("português", "pt"),
    ("russian", "ru"),
    ("spanish", "es"),
    ("thai", "th"),
    ("turkish", "tr"),
    ("ukrainian", "uk"),
    ("tiếng việt", "vi"),
    ("vietnamese", "vi"),
    ("русский", "ru"),
    ("العربية", "ar"),
    ("ไทย", "th"),
    ("中文", "zh"),
    ("日本語", "ja"),
    ("日语", "ja"),
    ("粤语", "yue"),
    ("英语", "en"),
    ("한국어", "ko"),
];

/// Codes that people write instead of the standard ones.
const ALIASES: [(&str, &str); 5] =
    [("chs", "zh-Hans"), ("cht", "zh-Hant"), ("jp", "ja"), ("sc", "zh-Hans"), ("tc", "zh-Hant")];

/// Returns the language of a text file, or the name of its danmaku track. `rest` is the part of the file name between the
/// video's name and the extension. Returns `None` for JSON and XML of an unknown type.
pub(super) fn track(file: &File, rest: &str) -> Option<String> {
    // Danmaku in the format of Bilibili's apps.
    if file.extension == "pb" {
        return Some("danmaku".to_owned());
    }
    let rest = rest.trim_start_matches(['.', '-', '_', ' ']);
    // Further files of the same type have a number or a date: `danmaku-2`.
    let known = |name: &&&str| {
        rest.strip_prefix(**name)
            .is_some_and(|end| !end.starts_with(char::is_alphanumeric) && !end.starts_with('_'))
    };
    if let Some(name) = DANMAKU.iter().rev().find(known) {
        return Some((*name).to_owned());
    }
    match file.kind {
        Kind::Data if beginning(&file.path, SAMPLE).is_ok_and(|sample| is_danmaku(&sample)) => {
            Some("danmaku".to_owned())
        }
        Kind::Data => known_language(rest),
        _ => Some(language(rest)),
    }
}

/// Whether a file without a video contains subtitles or danmaku, so that the user should know about it.
pub(super) fn is_lost(file: &File) -> bool {
    let marks = ["<d p=", "<chat ", "\"vpos", "\"chat\"", "replayChatItemAction"];
    let has_mark = |head: Vec<u8>| {
        let text = String::from_utf8_lossy(&head);
        marks.iter().any(|mark| text.contains(mark))
    };
    match file.kind {
        // Other programs use this extension as well.
        Kind::Subtitles if file.extension == "pb" => {
            beginning(&file.path, SAMPLE).is_ok_and(|sample| is_danmaku(&sample))
        }
        Kind::Subtitles => file.extension != "idx",
        Kind::Data => head(&file.path).is_ok_and(has_mark),
        _ => false,
    }
}

/// Whether a subtitle file contains danmaku that a program converted to moving lines. It is not needed if the original
/// danmaku exist.
pub(super) fn is_moving(file: &File) -> bool {
    let moves = |head: Vec<u8>| String::from_utf8_lossy(&head).contains("\\move(");
    file.extension == "ass" && head(&file.path).is_ok_and(moves)
}

/// Returns the language from a part of a file name, or the part itself.
pub(super) fn language(rest: &str) -> String {
    let is_media = |part: &str| kinds::by_extension(&part.to_lowercase()).is_some_and(Kind::is_media);
    known_language(rest).unwrap_or_else(|| {
        let is_number =
            |part: &str| part.chars().all(|letter| letter.is_ascii_digit() || "()-_".contains(letter));
        let parts: Vec<_> = parts(rest).filter(|part| !is_media(part) && !is_number(part)).collect();
        if parts.is_empty() { UNKNOWN.to_owned() } else { parts.join(".") }
    })
}

/// Finds a language in a part of a file name, such as `en`, `forced.en` or `2_English`.
fn known_language(rest: &str) -> Option<String> {
    if let Some(code) = parts(rest).rev().find(|part| is_code(part)) {
        let known = ALIASES.iter().find(|(alias, _)| code.eq_ignore_ascii_case(alias));
        return Some(
            known.map_or_else(|| without_number(&code.replace('_', "-")), |(_, code)| (*code).to_owned()),
        );
    }
    let lower = rest.to_lowercase();
    LANGUAGES.iter().find(|(name, _)| lower.contains(name)).map(|(_, code)| (*code).to_owned())
}

fn parts(rest: &str) -> impl DoubleEndedIterator<Item = &str> {
    rest.split(['.', ' ', '[', ']']).filter(|part| !part.is_empty())
}

/// Whether a name consists only of a language: `en`, `2_English`.
pub(super) fn is_language(name: &str) -> bool {
    let name =
        name.trim_matches(|letter: char| letter.is_ascii_digit() || "_-. ".contains(letter)).to_lowercase();
    is_code(&name) || LANGUAGES.iter().any(|(known, _)| *known == name)
}

/// Whether the end of a subtitle file's name, with its separator, is a language or a number: `-en`, `_中文（简体）`,
/// ` - English`, ` (SDH)` or `(1)`. After a space, only certain languages count, because any word can follow there.
pub(super) fn is_role(rest: &str) -> bool {
    let word = rest.trim_start_matches([' ', '-', '_']);
    let inner = word.strip_prefix('(').and_then(|word| word.strip_suffix(')'));
    let lower = inner.unwrap_or(word).to_lowercase();
    let has_name = LANGUAGES.iter().any(|(name, _)| {
        lower.strip_prefix(name).is_some_and(|end| !end.trim_start().starts_with(char::is_alphanumeric))
    });
    let is_common = ["-", "_"].iter().any(|mark| rest.strip_prefix(mark) == Some(word));
    let is_short = |word: &str| {
        let (code, region) = word.split_once(['-', '_']).unwrap_or((word, ""));
        code.len() == 2 && code.bytes().all(|letter| letter.is_ascii_lowercase()) && region.len() <= 4
    };
    has_name
        || inner.is_some_and(|word| {
            is_number(word) || ["cc", "forced", "sdh"].contains(&lower.as_str()) || is_short(word)
        })
        || if is_common { is_code(word) || is_number(word) } else { is_short(word) }
}

/// Whether a text looks like a language code: `ja`, `zh-Hans`, `en_US`.
pub(super) fn is_code(text: &str) -> bool {
    let mut parts = text.split(['-', '_']);
    let is_first = |first: &str| {
        (2..=3).contains(&first.len()) && first.bytes().all(|letter| letter.is_ascii_alphabetic())
    };
    let is_next = |part: &str| {
        (1..=8).contains(&part.len()) && part.bytes().all(|letter| letter.is_ascii_alphanumeric())
    };
    parts.next().is_some_and(is_first)
        && parts.all(is_next)
        && !["sdh", "cc"].contains(&text)
        && kinds::by_extension(&text.to_lowercase()).is_none()
}

/// Removes the number that an exported folder adds to further files: `en-2`. Region codes have three digits.
fn without_number(code: &str) -> String {
    let is_number = |end: &str| end.len() < 3 && end.bytes().all(|digit| digit.is_ascii_digit());
    code.rsplit_once('-').filter(|(_, end)| is_number(end)).map_or(code, |(start, _)| start).to_owned()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn languages_are_found_in_common_file_names() {
        for (rest, expected) in [
            ("ja", "ja"),
            ("zh-Hans", "zh-Hans"),
            ("en_US", "en-US"),
            ("en-2", "en"),
            ("es-419", "es-419"),
            ("en-orig", "en-orig"),
            ("forced.en", "en"),
            ("2_English", "en"),
            ("中文（自动生成）", "zh"),
            ("mp4", "und"),
            ("", "und"),
            ("commentary", "commentary"),
            ("中文（简体）", "zh-Hans"),
            ("English (SDH)", "en"),
            ("(1)", "und"),
            ("chs", "zh-Hans"),
        ] {
            assert_eq!(language(rest), expected, "{rest}");
        }
    }

    #[test]
    fn only_languages_and_numbers_are_roles() {
        for rest in [
            "-en",
            "_en",
            "_中文（简体）",
            "_中文（自动生成）",
            "_English",
            " - English",
            " (English)",
            "(1)",
            "-2",
            " en",
            " pt-BR",
        ] {
            assert!(is_role(rest), "{rest}");
        }
        for rest in [
            " 2",
            " II",
            " two",
            " - English lessons",
            " (2010)x",
            "-bonus material",
            " (Remix)",
            "_",
            " Englishman",
        ] {
            assert!(!is_role(rest), "{rest}");
        }
    }

    #[test]
    fn danmaku_are_recognised_by_name_or_content() {
        let dir = tempfile::tempdir().unwrap();
        let kind = |name: &str, rest: &str, content: &str| {
            let path = dir.path().join(name);
            fs::write(&path, content).unwrap();
            track(&File::new(path.clone(), name, &path.metadata().unwrap()).unwrap(), rest)
        };
        let xml = "<?xml version=\"1.0\"?><i><d p=\"0.5,1,25,16777215,1700000001,0,a,1\">前方高能</d></i>";
        for (name, rest, content, expected) in [
            ("a.xml", "", xml, Some("danmaku")),
            ("a.cmt.xml", ".cmt", xml, Some("danmaku")),
            ("a.live_chat.json", ".live_chat", "x", Some("live_chat")),
            ("a.danmaku-2.xml", ".danmaku-2", "x", Some("danmaku")),
            ("a_00.pb", "_00", "\n\u{2}\u{10}\u{1}", Some("danmaku")),
            ("a.danmaku_segments.json", ".danmaku_segments", "x", Some("danmaku_segments")),
            ("b.xml", "", "<tt/>", None),
            ("a.en.json", ".en", "{}", Some("en")),
            ("a.srt", "", "x", Some("und")),
        ] {
            assert_eq!(kind(name, rest, content).as_deref(), expected, "{name}");
        }
    }
}
