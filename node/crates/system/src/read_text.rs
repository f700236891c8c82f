//! Reads text files of any common program: all usual encodings, with or without a byte-order mark, and all line endings. Also
//! reads JSON as Python writes it.

use std::{fmt::Write as _, fs, io, path::Path};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, GB18030, GBK, UTF_8, UTF_16BE, UTF_16LE};
use serde_json::Value;

mod language;
mod stream;

pub use stream::TextStream;

/// Number of bytes at the start of a file that are searched for a declared encoding, as in XML, HTML and Python.
const DECLARATION: usize = 1_024;
/// Number of bytes from which an undeclared encoding is guessed.
const SAMPLE: usize = 256 << 10;
/// Minimum number of readable characters per invalid one in damaged UTF-8. Text with fewer has another encoding.
const READABLE_PER_BROKEN: usize = 4;

/// Reads a text file of at most `limit` bytes.
///
/// # Errors
/// If the file cannot be read or is larger.
pub fn read_file(path: &Path, limit: u64) -> io::Result<String> {
    Ok(decode(&read_bytes(path, limit)?, None))
}

/// Reads a file of at most `limit` bytes.
///
/// # Errors
/// If the file cannot be read or is larger.
pub fn read_bytes(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    let size = fs::metadata(path)?.len();
    if size > limit {
        let why = format!("the file has {} MB, but the limit is {} MB", size >> 20, limit >> 20);
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, why));
    }
    fs::read(path)
}

/// Converts a path to text. Names that are not UTF-8 are decoded like the content of files.
#[must_use]
pub fn path(path: &Path) -> String {
    path.to_str().map_or_else(|| decode(path.as_os_str().as_encoded_bytes(), None), str::to_owned)
}

/// Decodes text. The encoding is chosen in this order: byte-order mark, UTF-16 without a mark, UTF-8, declared encoding, best
/// guess. `language` helps with guessing, for example `ja` from a file name. Lines end with `\n`.
#[must_use]
pub fn decode(bytes: &[u8], language: Option<&str>) -> String {
    let (encoding, bytes) = match Encoding::for_bom(bytes) {
        Some((encoding, mark)) => (encoding, &bytes[mark..]),
        None => (encoding_of(bytes, language), bytes),
    };
    let (text, _) = encoding.decode_without_bom_handling(bytes);
    if text.contains('\r') { text.replace("\r\n", "\n").replace('\r', "\n") } else { text.into_owned() }
}

/// Parses JSON, including the extensions that Python writes. `NaN` and `Infinity` become `null`. Unpaired UTF-16 surrogates
/// become `�`.
pub fn json(bytes: &[u8]) -> serde_json::Result<Value> {
    if let Ok(value) = serde_json::from_slice(bytes) {
        return Ok(value);
    }
    serde_json::from_str(&standard_json(&decode(bytes, None)))
}

fn encoding_of(bytes: &[u8], language: Option<&str>) -> &'static Encoding {
    if let Some(encoding) = utf16_without_mark(bytes) {
        return encoding;
    }
    if is_utf8(bytes) {
        return UTF_8;
    }
    // Some programs convert a text but keep its declaration, so a wrong declaration of UTF-8 is ignored.
    if let Some(named) = declared(bytes).filter(|named| *named != UTF_8) {
        return named;
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Allow);
    detector.feed(&bytes[..bytes.len().min(SAMPLE)], bytes.len() <= SAMPLE);
    let encoding = match language.and_then(language::domain_of) {
        Some(domain) => {
            let [free, hinted] =
                [None, Some(domain)].map(|domain| detector.guess(domain, Utf8Detection::Deny));
            language::choose(&bytes[..bytes.len().min(SAMPLE)], domain, free, hinted)
        }
        None => detector.guess(None, Utf8Detection::Deny),
    };
    // GB18030 is the successor of GBK and includes it.
    if encoding == GBK { GB18030 } else { encoding }
}

/// In UTF-16, every other byte of Latin text is zero. No other encoding has this.
fn utf16_without_mark(bytes: &[u8]) -> Option<&'static Encoding> {
    let sample = &bytes[..bytes.len().min(DECLARATION) & !1];
    let zeros = |at: usize| sample.iter().skip(at).step_by(2).filter(|byte| **byte == 0).count();
    let (first, second) = (zeros(0), zeros(1));
    let max = sample.len() / 4;
    match () {
        () if sample.len() < 4 => None,
        () if second > max && first == 0 => Some(UTF_16LE),
        () if first > max && second == 0 => Some(UTF_16BE),
        () => None,
    }
}

/// Whether the text is UTF-8. It may be cut off or have some errors.
fn is_utf8(bytes: &[u8]) -> bool {
    let (mut readable, mut broken, mut last): (_, _, &[u8]) = (0, 0, &[]);
    for chunk in bytes.utf8_chunks() {
        readable += chunk.valid().chars().filter(|letter| !letter.is_ascii()).count();
        broken += usize::from(!chunk.invalid().is_empty());
        last = chunk.invalid();
    }
    // A text that ends within a character is not damaged. If it has no other special characters, it could also have another
    // encoding.
    let is_cut_off = std::str::from_utf8(last).is_err_and(|error| error.error_len().is_none());
    broken -= usize::from(is_cut_off && readable > 0);
    broken == 0 || readable >= broken * READABLE_PER_BROKEN
}

/// The encoding that XML, HTML or a script declares.
fn declared(bytes: &[u8]) -> Option<&'static Encoding> {
    let start = String::from_utf8_lossy(&bytes[..bytes.len().min(DECLARATION)]).to_ascii_lowercase();
    let after = ["encoding=", "charset=", "coding:"].iter().find_map(|key| Some(start.split_once(key)?.1))?;
    let label = after.trim_start_matches(['"', '\'', ' ']);
    let end = label.find(|letter: char| !letter.is_ascii_alphanumeric() && !"-_:.".contains(letter));
    Encoding::for_label(&label.as_bytes()[..end.unwrap_or(label.len())])
}

/// Removes comments and Markdown's marks around a text that was copied from a chat or a web page.
#[must_use]
pub fn without_notes(text: &str) -> &str {
    let mut rest = text.trim_start();
    while ["//", "#", "```"].iter().any(|mark| rest.starts_with(mark)) {
        rest = rest.split_once('\n').map_or("", |(_, rest)| rest.trim_start());
    }
    rest.trim_end().strip_suffix("```").unwrap_or(rest)
}

/// Converts Python's extensions of JSON to the standard, and removes commas behind the last element.
pub(super) fn standard_json(text: &str) -> String {
    let inner = without_notes(text);
    let (mut out, mut rest, mut in_string) = (String::with_capacity(text.len()), inner, false);
    // Errors contain the line number of the original text.
    out.extend(text[..text.find(inner).unwrap_or(0)].matches('\n'));
    while let Some(letter) = rest.chars().next() {
        let mut taken = letter.len_utf8();
        match letter {
            '"' => {
                in_string = !in_string;
                out.push('"');
            }
            '\\' if in_string => {
                let (escape, length) = standard_escape(rest);
                out.push_str(escape);
                taken = length;
            }
            control if in_string && control < ' ' => {
                let _ = write!(out, "\\u{:04x}", u32::from(control));
            }
            ',' if !in_string && rest[1..].trim_start().starts_with(['}', ']']) => {}
            _ if !in_string => {
                match ["-Infinity", "Infinity", "NaN"].iter().find(|word| rest.starts_with(**word)) {
                    Some(word) => {
                        out.push_str("null");
                        taken = word.len();
                    }
                    None => out.push(letter),
                }
            }
            _ => out.push(letter),
        }
        rest = &rest[taken..];
    }
    out
}

/// Converts the escape sequence at the start of a text and returns its length. An unpaired surrogate becomes `�`.
fn standard_escape(text: &str) -> (&str, usize) {
    let unit = |at: usize| {
        let digits = text.get(at..at + 6)?.strip_prefix("\\u")?;
        u32::from_str_radix(digits, 16).ok()
    };
    match (unit(0), unit(6)) {
        (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => (&text[..12], 12),
        (Some(0xd800..=0xdfff), _) => ("\\ufffd", 6),
        (Some(_), _) => (&text[..6], 6),
        (None, _) => {
            let length = 1 + text[1..].chars().next().map_or(0, char::len_utf8);
            (&text[..length], length)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{ffi::OsStr, os::unix::ffi::OsStrExt};

    use encoding_rs::{BIG5, EUC_JP, EUC_KR, SHIFT_JIS, WINDOWS_1251, WINDOWS_1252};

    use super::*;

    fn utf16(text: &str, mark: &[u8], bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        [mark, &text.encode_utf16().flat_map(bytes).collect::<Vec<_>>()].concat()
    }

    #[test]
    fn text_of_all_common_programs_is_read() {
        let text = "first line\nsecond line: naïve café\n";
        let windows = text.replace('\n', "\r\n");
        for (program, bytes) in [
            ("a current program", text.as_bytes().to_vec()),
            ("Notepad", [b"\xef\xbb\xbf", windows.as_bytes()].concat()),
            ("PowerShell", utf16(&windows, b"\xff\xfe", u16::to_le_bytes)),
            ("big-endian UTF-16", utf16(text, b"\xfe\xff", u16::to_be_bytes)),
            ("UTF-16 without a mark", utf16(text, b"", u16::to_le_bytes)),
            ("an old Mac", text.replace('\n', "\r").into_bytes()),
            ("old Windows", WINDOWS_1252.encode(&windows).0.into_owned()),
        ] {
            assert_eq!(decode(&bytes, None), text, "{program}");
        }
        assert_eq!(decode(b"", None), "");
    }

    #[test]
    fn old_encodings_are_guessed_or_declared() {
        for (encoding, language, text) in [
            (SHIFT_JIS, None, "これは日本語の字幕です。\nよろしくお願いします"),
            (SHIFT_JIS, Some("ja"), "猫だ"),
            (GB18030, None, "这是一个中文字幕文件,请大家多多支持"),
            (BIG5, Some("zh-TW"), "這是中文字幕檔案"),
            (EUC_KR, None, "이것은 한국어 자막입니다"),
            (WINDOWS_1251, None, "Это русские субтитры к фильму"),
        ] {
            assert_eq!(decode(&encoding.encode(text).0, language), text, "{}", encoding.name());
        }
        let named = "<?xml version=\"1.0\" encoding=\"gb2312\"?><d>好</d>";
        assert_eq!(decode(&GB18030.encode(named).0, None), named);
    }

    #[test]
    fn a_wrong_language_in_the_file_name_does_not_garble_the_text() {
        for (encoding, text) in [
            (SHIFT_JIS, "海はどこですか"),
            (EUC_JP, "海はどこですか"),
            (GB18030, "海在哪里"),
            (BIG5, "海在哪裡"),
            (EUC_KR, "바다가 어디에 있나요"),
        ] {
            for language in ["ja", "zh", "ko", "en"] {
                assert_eq!(decode(&encoding.encode(text).0, Some(language)), text, "{language}");
            }
        }
    }

    #[test]
    fn file_names_are_decoded() {
        let named = |name: &[u8]| path(Path::new(OsStr::from_bytes(name)));
        assert_eq!(named(&SHIFT_JIS.encode("猫の動画です.mp4").0), "猫の動画です.mp4");
        assert_eq!(named("/srv/猫.mp4".as_bytes()), "/srv/猫.mp4");
    }

    #[test]
    fn damaged_utf8_stays_utf8() {
        let text = "弾幕が流れる";
        assert_eq!(decode(&text.as_bytes()[..text.len() - 1], None), "弾幕が流れ�");
        assert_eq!(decode("naïve 弾".as_bytes().split_last().unwrap().1, None), "naïve �");
        assert_eq!(decode(b"caf\xe9", None), "café");
        let broken = [text.as_bytes(), b"\xff", text.as_bytes()].concat();
        assert_eq!(decode(&broken, None), format!("{text}�{text}"));
    }

    #[test]
    fn json_is_read_as_python_writes_it() {
        let python = br#"{"a": NaN, "b": [Infinity, -Infinity, -1], "c": "NaN \" \ud83d x \ud83d\ude00 \\", "d": "\udc00"}"#;
        let read = json(python).unwrap();
        let expected =
            serde_json::json!({ "a": null, "b": [null, null, -1], "c": "NaN \" � x 😀 \\", "d": "�" });
        assert_eq!(read, expected);
        for text in ["{\"a\": [1, 2,],\n}", "// mine\n{\"a\": [1, 2]}", "```json\n{\"a\": [1, 2]}\n```\n"] {
            assert_eq!(json(text.as_bytes()).unwrap(), serde_json::json!({ "a": [1, 2] }), "{text}");
        }
        assert_eq!(json(b"# mine\n\n{\"a\" 1}").unwrap_err().line(), 3);
        let powershell = utf16("{\"title\": \"é\"}", b"\xff\xfe", u16::to_le_bytes);
        assert_eq!(json(&powershell).unwrap()["title"], "é");
        assert!(json(b"{\"a\": NaNa}").is_err() && json(b"{\"a\": \"\\u12").is_err() && json(b"").is_err());
    }

    #[test]
    fn files_above_the_size_limit_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("large.txt");
        fs::File::create(&file).unwrap().set_len(3 << 20).unwrap();
        let refused = read_file(&file, 2 << 20).unwrap_err().to_string();
        assert_eq!(refused, "the file has 3 MB, but the limit is 2 MB");
    }
}
