//! Helpers for text on pages: language detection, safe links, and formats for numbers and IDs.

use crate::{Lang, tr};

/// The site of a video as users read it. Imported files and uploads share the site `upload`.
pub fn site_label(site: &str) -> String {
    if site == "upload" { tr("site-file").into() } else { site.to_owned() }
}

/// Guesses the language of a text from its letters, so that browsers choose a suitable font. Kana is Japanese, Hangul is Korean.
/// Han characters alone count as simplified Chinese, because Japanese titles without kana are rare.
pub(crate) fn lang_of(text: &str) -> Option<&'static str> {
    let mut guess = None;
    for letter in text.chars() {
        match letter {
            '\u{3041}'..='\u{309f}'
            | '\u{30a1}'..='\u{30fa}'
            | '\u{30fc}'..='\u{30ff}'
            | '\u{ff66}'..='\u{ff9d}' => {
                return Some("ja");
            }
            '\u{1100}'..='\u{11ff}' | '\u{3131}'..='\u{318e}' | '\u{ac00}'..='\u{d7a3}' => guess = Some("ko"),
            '\u{3400}'..='\u{4dbf}'
            | '\u{4e00}'..='\u{9fff}'
            | '\u{f900}'..='\u{faff}'
            | '\u{20000}'..='\u{3134f}' => {
                guess = guess.or(Some("zh-Hans"));
            }
            _ => {}
        }
    }
    guess
}

/// Returns an address if it is safe as a link: a web address or a path on this node.
pub(crate) fn link(address: &str) -> Option<&str> {
    let lower = address.get(..8).unwrap_or(address).to_ascii_lowercase();
    let web = lower.starts_with("https://") || lower.starts_with("http://");
    let here = address.starts_with('/') && !address.starts_with("//") && !address.starts_with("/\\");
    (web || here).then_some(address)
}

/// Address of a creator's page.
#[must_use]
pub fn creator_page(site: &str, id: &str) -> String {
    format!("/creators/{}/{}", encoded(site), encoded(id))
}

/// Address of the search for a tag.
#[must_use]
pub fn tag_search(tag: &str) -> String {
    let quoted = tag.contains(char::is_whitespace) || tag.starts_with('"');
    let query = if quoted { format!("tag:\"{}\"", tag.replace('"', "\"\"")) } else { format!("tag:{tag}") };
    format!("/search?q={}", encoded(&query))
}

/// Percent-encodes everything but unreserved characters (RFC 3986).
pub(crate) fn encoded(text: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    let one = |byte: u8| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") };
    text.bytes().map(one).collect()
}

/// Formats a number with separators: `4,102`.
pub(crate) fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::with_capacity(digits.len() + digits.len() / 3);
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// The space between the bold part of a sentence and the rest.
pub(crate) fn joint(rest: &str) -> &'static str {
    // Japanese and Chinese have no spaces between words.
    let joined = Lang::now() != Lang::En && rest.starts_with(|letter: char| !letter.is_ascii());
    if joined || rest.is_empty() || rest.starts_with([',', '.', ';', ':', ' ']) { "" } else { " " }
}

/// Shortens a long ID to its beginning and end. Node IDs all begin with the same letters, so the beginning alone is not enough.
pub(crate) fn short(id: &str) -> String {
    let letters: Vec<char> = id.chars().collect();
    match letters.len() {
        0..=20 => id.to_owned(),
        many => letters[..12].iter().chain(['…'].iter()).chain(&letters[many - 6..]).collect(),
    }
}

/// Label of a copy button, with a short form of the text that it copies.
pub(crate) fn copy_label(key: &'static str, text: &str) -> String {
    tr(key).with("short", short(text)).to_string()
}

/// The first letter of a name, for the user's symbol.
pub(crate) fn initial(name: &str) -> String {
    let letter = name.chars().find(|c| c.is_alphanumeric());
    letter.map(|c| c.to_lowercase().collect()).unwrap_or_else(|| "·".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn languages_are_detected_from_letters() {
        let cases = [
            ("Restoring a 1996 laserdisc", None),
            ("", None),
            ("【弹幕向】旧火车站的最后一班车 4K修复", Some("zh-Hans")),
            ("真夜中の自動販売機", Some("ja")),
            ("音MAD ニコニコ", Some("ja")),
            ("ﾆｺﾆｺ", Some("ja")),
            ("한국어 제목", Some("ko")),
            ("漢字와 한글", Some("ko")),
            ("前面展望", Some("zh-Hans")),
            ("A・B", None),
        ];
        for (text, lang) in cases {
            assert_eq!(lang_of(text), lang, "{text}");
        }
    }

    #[test]
    fn only_web_addresses_become_links() {
        for good in ["https://example.com/a", "HTTP://example.com", "/watch/1"] {
            assert_eq!(link(good), Some(good));
        }
        for bad in
            ["javascript:alert(1)", "//example.com", "/\\example.com", "data:text/html,x", "example.com", ""]
        {
            assert_eq!(link(bad), None, "{bad}");
        }
    }

    #[test]
    fn tags_with_spaces_are_quoted() {
        assert_eq!(tag_search("音MAD"), "/search?q=tag%3A%E9%9F%B3MAD");
        assert_eq!(tag_search("a \"b\""), "/search?q=tag%3A%22a%20%22%22b%22%22%22");
        assert_eq!(tag_search("collab entry"), "/search?q=tag%3A%22collab%20entry%22");
    }

    #[test]
    fn numbers_have_separators() {
        for (number, text) in
            [(0, "0"), (999, "999"), (1000, "1,000"), (171_204, "171,204"), (1_000_000, "1,000,000")]
        {
            assert_eq!(count(number), text);
        }
    }

    #[test]
    fn short_ids_keep_beginning_and_end() {
        assert_eq!(short("12D3KooWGRUVh7Kp2xvQn5dR8sYbTz4LmEw9Jc3Fa6Hk1Pq7Xo"), "12D3KooWGRUV…1Pq7Xo");
        assert_eq!(short("12D3KooW"), "12D3KooW");
    }

    #[test]
    fn a_name_has_an_initial() {
        assert_eq!(initial("豆腐工場P"), "豆");
        assert_eq!(initial(" Slow Transfer"), "s");
        assert_eq!(initial("…"), "·");
    }
}
