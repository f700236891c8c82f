//! Distinguishes subtitles from danmaku, and detects the language of subtitles.

use horahora_subtitles::{
    danmaku::{is_ass, is_danmaku},
    languages::{AUTOMATIC, NAMES, UNKNOWN, named_in, standard},
};

use super::{
    file::{File, beginning, head},
    is_number,
    kinds::{self, Kind},
};

/// Names under which danmaku are archived. yt-dlp and Horahora's plugins use the same ones.
const DANMAKU: [&str; 4] = ["comments", "danmaku", "danmaku_segments", "live_chat"];
/// Number of bytes to read for recognising danmaku.
const SAMPLE: usize = 64 << 10;
/// The same for ASS files, which can begin with many signs.
const ASS_SAMPLE: usize = 1 << 20;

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
    let has_danmaku = |bytes| beginning(&file.path, bytes).is_ok_and(|sample| is_danmaku(&sample));
    match file.kind {
        Kind::Data if has_danmaku(SAMPLE) => Some("danmaku".to_owned()),
        Kind::Subtitles if is_ass(&file.extension) && has_danmaku(ASS_SAMPLE) => Some("danmaku".to_owned()),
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
    // Beside another language, `hi` means "hearing impaired" and not Hindi.
    let others = parts(rest).rev().filter(|part| !part.eq_ignore_ascii_case("hi"));
    // The prefix of `ai-zh` marks automatic captions.
    let tag = |part: &str| {
        standard(part).map(|tag| if part.starts_with(AUTOMATIC) { part.to_owned() } else { tag })
    };
    let known =
        others.filter(|part| is_code(part)).find_map(tag).or_else(|| named_in(rest).map(str::to_owned));
    let any = || parts(rest).rfind(|part| is_code(part)).map(|code| code.replace('_', "-"));
    known.or_else(any).map(|code| without_number(&code))
}

fn parts(rest: &str) -> impl DoubleEndedIterator<Item = &str> {
    rest.split(['.', ' ', '[', ']']).filter(|part| !part.is_empty())
}

/// Whether a name consists only of a language: `en`, `2_English`.
pub(super) fn is_language(name: &str) -> bool {
    let name =
        name.trim_matches(|letter: char| letter.is_ascii_digit() || "_-. ".contains(letter)).to_lowercase();
    is_code(&name) || NAMES.iter().any(|(known, _)| *known == name)
}

/// Whether the end of a subtitle file's name, with its separator, is a language or a number: `-en`, `_中文（简体）`,
/// ` - English`, ` (SDH)` or `(1)`. After a space, only certain languages count, because any word can follow there.
pub(super) fn is_role(rest: &str) -> bool {
    let word = rest.trim_start_matches([' ', '-', '_']);
    let inner = word.strip_prefix('(').and_then(|word| word.strip_suffix(')'));
    let lower = inner.unwrap_or(word).to_lowercase();
    let has_name = NAMES.iter().any(|(name, _)| {
        lower
            .strip_prefix(name.as_str())
            .is_some_and(|end| !end.trim_start().starts_with(char::is_alphanumeric))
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
            ("en.hi", "en"),
            ("pl.HI", "pl"),
            ("English.hi", "en"),
            ("hi", "hi"),
            ("en.SDH", "en"),
            ("en.CC", "en"),
            ("en.old", "en"),
            ("ai-zh", "ai-zh"),
            ("3_Czech", "cs"),
            ("Chinese (Traditional)", "zh-Hant"),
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
        let moving = r"Dialogue: 0,0:00:01.00,0:00:09.00,,,0,0,0,,{\move(1280,0,-200,0)}wow";
        let dialogue = format!("{moving}\nDialogue: 0,0:00:02.00,0:00:03.00,,,0,0,0,,Hello");
        for (name, rest, content, expected) in [
            ("a.xml", "", xml, Some("danmaku")),
            ("a.cmt.xml", ".cmt", xml, Some("danmaku")),
            ("a.live_chat.json", ".live_chat", "x", Some("live_chat")),
            ("a.danmaku-2.xml", ".danmaku-2", "x", Some("danmaku")),
            ("a_00.pb", "_00", "\n\u{2}\u{10}\u{1}", Some("danmaku")),
            ("a.danmaku_segments.json", ".danmaku_segments", "x", Some("danmaku_segments")),
            ("a.zh-CN.default.ass", ".zh-CN.default", moving, Some("danmaku")),
            ("a.en.ass", ".en", dialogue.as_str(), Some("en")),
            ("b.xml", "", "<tt/>", None),
            ("a.en.json", ".en", "{}", Some("en")),
            ("a.srt", "", "x", Some("und")),
        ] {
            assert_eq!(kind(name, rest, content).as_deref(), expected, "{name}");
        }
    }
}
