//! Finds links in text as people write and copy it: within a line, without a scheme, in brackets or quotation marks.

use std::borrow::Cow;

use url::Url;

/// Sites whose links are recognised without a scheme, even within a text.
const HOSTS: [&str; 17] = [
    "acfun.cn",
    "archive.org",
    "b23.tv",
    "bilibili.com",
    "bilibili.tv",
    "dai.ly",
    "dailymotion.com",
    "nico.ms",
    "nicovideo.jp",
    "soundcloud.com",
    "tiktok.com",
    "twitch.tv",
    "twitter.com",
    "vimeo.com",
    "x.com",
    "youtu.be",
    "youtube.com",
];
/// Links that end with an ID. Characters of other scripts after the ID are not part of the link.
const ENDS_WITH_ID: [&str; 7] = [
    "b23.tv/",
    "bilibili.com/video/",
    "nico.ms/",
    "nicovideo.jp/watch/",
    "youtu.be/",
    "youtube.com/shorts/",
    "youtube.com/watch",
];
/// Links that end with search terms, which may contain spaces.
const ENDS_WITH_WORDS: [&str; 4] = ["/search/", "/tag/", "keyword=", "search_query="];
/// After one of these characters, a second `https://` is part of the same link, as in links of web.archive.org.
const BEFORE_INNER: &str = "/=?&:%#+";
/// Punctuation that is never at the end of a link within a text.
const TRAILING: &[char] = &['.', ',', ';', ':', '!', '?', '*', '\'', '(', '[', '。', '…'];
/// Pairs of brackets and quotation marks outside ASCII.
const PAIRS: [(char, char); 11] = [
    ('“', '”'),
    ('‘', '’'),
    ('«', '»'),
    ('「', '」'),
    ('『', '』'),
    ('【', '】'),
    ('〔', '〕'),
    ('《', '》'),
    ('〈', '〉'),
    ('（', '）'),
    ('［', '］'),
];
/// Characters that Markdown escapes with a backslash.
const ESCAPED: [char; 5] = ['_', '-', '*', '~', '&'];
/// Punctuation that always ends a link.
const SEPARATORS: &str = "、，；。…｜";

/// The links in a text.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Links {
    /// The links in order. Links without a scheme get `https`.
    pub found: Vec<String>,
    /// Whether the text contains anything else.
    pub words: bool,
}

/// Finds the links in a line.
#[must_use]
pub fn read(line: &str) -> Links {
    let line = visible(line);
    if let Some(link) = alone(line.trim()) {
        return Links { found: vec![link.to_owned()], words: false };
    }
    let (mut links, mut rest, mut before) = (Links::default(), &*line, None);
    while let Some(Found { start, end, link }) = next(rest, before) {
        links.words |= has_words(&rest[..start]);
        links.found.push(link);
        before = rest[..end].chars().next_back();
        rest = &rest[end..];
    }
    links.words |= has_words(rest);
    links
}

/// Removes the comment from a line, as `yt-dlp -a` does: lines that start with `#`, `;` or `]`, or text after ` #` behind a
/// link.
#[must_use]
pub fn without_comment(line: &str) -> Cow<'_, str> {
    let line = visible(line);
    if line.trim_start().starts_with(['#', ';', ']']) {
        return Cow::Borrowed("");
    }
    let Some(Found { end, .. }) = next(&line, None) else { return line };
    let mut before = '/';
    let comment = line[end..].char_indices().find(|(_, letter)| {
        let begins = *letter == '#' && before.is_whitespace();
        before = *letter;
        begins
    });
    match comment {
        Some((at, _)) => Cow::Owned(line[..end + at].to_owned()),
        None => line,
    }
}

/// Adds `https://` to a link of any site, if the text contains nothing else: `peertube.example/w/abc`.
#[must_use]
pub fn without_scheme(text: &str) -> Option<String> {
    let text = visible(text);
    let text = text.trim().trim_matches(['"', '\'', ',', ';']);
    let (host, path) = text.split_once('/')?;
    let (_, top) = host.rsplit_once('.')?;
    let is_host = host.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || ".-".contains(c));
    let is_top = top.len() > 1 && top.chars().all(|c| c.is_ascii_lowercase());
    let fits = is_host && is_top && !host.starts_with('.') && !path.is_empty();
    (fits && !text.contains(char::is_whitespace)).then(|| format!("https://{text}"))
}

/// Removes invisible characters that chats and editors insert: zero-width spaces, direction marks and soft hyphens.
fn visible(text: &str) -> Cow<'_, str> {
    let hidden = |letter: char| {
        matches!(letter,
            '\u{ad}' | '\u{180e}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}' | '\u{fffc}')
    };
    if text.contains(hidden) { Cow::Owned(text.replace(hidden, "")) } else { Cow::Borrowed(text) }
}

/// Returns a text that is a single link. It stays unchanged, even with unusual characters.
fn alone(text: &str) -> Option<&str> {
    let link = text.trim_end_matches([',', ';']);
    let skip = scheme(link)?;
    let unusual = |letter: char| "<>\"、，；｜".contains(letter) || letter.is_control();
    if link.contains(unusual) || names(link, &ENDS_WITH_ID) {
        return None;
    }
    let mut before = '/';
    let second = link[skip..].char_indices().any(|(at, letter)| {
        let begins = begins_another(&link[skip + at..], before);
        before = letter;
        begins
    });
    let first = link.split(char::is_whitespace).next().unwrap_or(link);
    let whole = first.len() == link.len() || names(first, &ENDS_WITH_WORDS);
    (whole && !second && link.len() > skip).then_some(link)
}

fn names(link: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| link.contains(part))
}

fn has_words(text: &str) -> bool {
    text.contains(char::is_alphanumeric)
}

/// A link and its position in a text.
struct Found {
    start: usize,
    end: usize,
    link: String,
}

/// Finds the first link in a text. `before` is the character before the text.
fn next(text: &str, mut before: Option<char>) -> Option<Found> {
    for (start, letter) in text.char_indices() {
        if let Some((prefix, skip)) = beginning(&text[start..], before) {
            let end = start + skip + length(&text[start + skip..], before);
            if end > start + skip {
                let link = text[start..end].replace('\\', "");
                return Some(Found { start, end, link: format!("{prefix}{link}") });
            }
        }
        before = Some(letter);
    }
    None
}

/// The length of `https://` or `http://` at the start of a text.
fn scheme(text: &str) -> Option<usize> {
    let starts = |scheme: &&str| text.get(..scheme.len()).is_some_and(|own| own.eq_ignore_ascii_case(scheme));
    ["https://", "http://"].iter().find(|scheme| starts(scheme)).map(|scheme| scheme.len())
}

/// The missing part of a link at the start of a text, and the length of its scheme.
fn beginning(text: &str, before: Option<char>) -> Option<(&'static str, usize)> {
    if let Some(length) = scheme(text) {
        return Some(("", length));
    }
    let inside = |letter: char| letter.is_ascii_alphanumeric() || "/._-@%&?#+~".contains(letter);
    if before.is_some_and(inside) {
        return None;
    }
    // Users of Japanese forums omit the first letter of links.
    if let Some(short) = ["ttps://", "ttp://"].iter().find(|short| text.starts_with(**short)) {
        return Some(("h", short.len()));
    }
    // Web pages can omit the scheme of links.
    if let Some(rest) = text.strip_prefix("//").filter(|_| before != Some(':')) {
        return is_known_host(rest).then_some(("https:", 2));
    }
    is_known_host(text).then_some(("https://", 0))
}

/// Whether a link leads to a known video site.
#[must_use]
pub fn is_known_site(link: &str) -> bool {
    let host = Url::parse(link).ok().and_then(|url| url.host_str().map(str::to_owned));
    host.is_some_and(|host| HOSTS.iter().any(|site| is_at(&host, site)))
}

/// Whether a host is that of the site or a subdomain.
pub(super) fn is_at(host: &str, site: &str) -> bool {
    host.strip_suffix(site).is_some_and(|sub| sub.is_empty() || sub.ends_with('.'))
}

/// Whether a text starts with `www.` and a host, or with a link to a known site.
fn is_known_host(text: &str) -> bool {
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '.' && c != '-').unwrap_or(text.len());
    let host = text[..end].trim_end_matches('.').to_ascii_lowercase();
    if host.strip_prefix("www.").is_some_and(|rest| rest.contains('.')) {
        return true;
    }
    let has_path =
        text[end..].strip_prefix('/').is_some_and(|path| path.starts_with(|c: char| !c.is_whitespace()));
    has_path && HOSTS.iter().any(|site| is_at(&host, site))
}

/// Whether a second link starts here without a space before it.
fn begins_another(text: &str, before: char) -> bool {
    !BEFORE_INNER.contains(before) && scheme(text).is_some()
}

/// The length of a link, starting after its scheme.
fn length(text: &str, before: Option<char>) -> usize {
    let (mut open, mut previous, mut end) = (Vec::new(), '/', text.len());
    for (at, letter) in text.char_indices() {
        let stops = match letter {
            '<' | '>' | '"' | '`' | '{' | '}' | '|' | '^' => true,
            '\\' => !text[at + 1..].starts_with(ESCAPED),
            '\'' => before == Some('\''),
            '(' | '[' => {
                open.push(letter);
                false
            }
            ')' => open.pop() != Some('('),
            ']' => open.pop() != Some('['),
            'h' | 'H' => begins_another(&text[at..], previous),
            _ if letter.is_whitespace() || letter.is_control() => true,
            _ if letter.is_ascii() => false,
            _ if SEPARATORS.contains(letter) || names(&text[..at], &ENDS_WITH_ID) => true,
            _ if closes(&text[..at], letter) => true,
            // After characters of other scripts, a symbol can be part of a tag's name.
            _ => !letter.is_alphanumeric() && previous.is_ascii_alphanumeric(),
        };
        if stops {
            end = at;
            break;
        }
        previous = letter;
    }
    text[..end].trim_end_matches(TRAILING).len()
}

/// Whether a bracket or quotation mark was opened before the link.
fn closes(link: &str, mark: char) -> bool {
    PAIRS.iter().any(|(opening, closing)| *closing == mark && !link.contains(*opening))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NICO: &str = "https://www.nicovideo.jp/watch/sm9";
    const TUBE: &str = "https://www.youtube.com/watch?v=dQw4w9WgXcQ";

    #[test]
    fn a_line_with_only_a_link_stays_unchanged() {
        for link in [
            NICO,
            TUBE,
            "HTTPS://Site.example/A.mp4",
            "http://127.0.0.1:8080/x",
            "http://[::1]/x",
            "https://en.wikipedia.org/wiki/Film_(medium)",
            "https://en.wikipedia.org/wiki/Apple_Inc.",
            "https://site.example/a,b;c'd!e*f~g(h",
            "https://www.nicovideo.jp/tag/モーニング娘。",
            "https://www.nicovideo.jp/tag/けいおん！",
            "https://www.nicovideo.jp/search/初音ミク オリジナル",
            "https://web.archive.org/web/2020/https://www.youtube.com/watch?v=dQw4w9WgXcQ",
            "https://site.example/?next=http://other.example/#part",
            "https://me:secret@site.example/x",
        ] {
            for line in [link.to_owned(), format!("  {link}\t"), format!("{link},")] {
                assert_eq!(read(&line), Links { found: vec![link.to_owned()], words: false }, "{line}");
            }
        }
    }

    #[test]
    fn links_are_found_in_many_kinds_of_text() {
        for (line, found) in [
            (format!("{NICO} {TUBE}"), vec![NICO, TUBE]),
            (format!("{NICO}{TUBE}"), vec![NICO, TUBE]),
            (format!("{NICO},{TUBE};"), vec![NICO, TUBE]),
            (format!("\"{NICO}\", '{TUBE}'"), vec![NICO, TUBE]),
            (format!("['{NICO}','{TUBE}']"), vec![NICO, TUBE]),
            (format!("* [A film]({NICO}) and <{TUBE}>."), vec![NICO, TUBE]),
            (format!("| {NICO} |{TUBE}|"), vec![NICO, TUBE]),
            (format!("A film\t{NICO}"), vec![NICO]),
            (format!("See {NICO}. Or (see {TUBE})!"), vec![NICO, TUBE]),
            (format!("**{NICO}**"), vec![NICO]),
            (format!("【豪血寺】{NICO}、これ"), vec![NICO]),
            (format!("動画は{NICO}です"), vec![NICO]),
            (format!("【标题-哔哩哔哩】 {TUBE}，快来看"), vec![TUBE]),
            (format!("\u{200b}{NICO}\u{200b} \u{a0}\u{202a}{TUBE}\u{202c}"), vec![NICO, TUBE]),
            (format!("URL={NICO}"), vec![NICO]),
            (
                format!("“{NICO}” （https://site.example/）▶{TUBE}▶"),
                vec![NICO, "https://site.example/", TUBE],
            ),
            ("https://youtu.be/a\\_b".to_owned(), vec!["https://youtu.be/a_b"]),
            ("<a href=//www.nicovideo.jp/watch/sm9>".to_owned(), vec![NICO]),
            ("ttps://www.nicovideo.jp/watch/sm9".to_owned(), vec![NICO]),
            ("www.nicovideo.jp/watch/sm9, and so on".to_owned(), vec![NICO]),
            (
                "youtube.com/watch?v=a m.youtube.com/watch?v=b".to_owned(),
                vec!["https://youtube.com/watch?v=a", "https://m.youtube.com/watch?v=b"],
            ),
            (
                "タグ https://www.nicovideo.jp/tag/音MAD と".to_owned(),
                vec!["https://www.nicovideo.jp/tag/音MAD"],
            ),
            ("no link, sm9, youtube.com, me@youtube.com/x, notyoutube.com/x, 3.5/7".to_owned(), vec![]),
            ("ftp://site.example/x https:// www.".to_owned(), vec![]),
        ] {
            assert_eq!(read(&line).found, found, "{line}");
        }
        assert!(read(&format!("A {NICO}")).words && !read(&format!("- <{NICO}>, {TUBE}")).words);
    }

    #[test]
    fn comments_are_removed_as_in_yt_dlp() {
        for (line, rest) in [
            ("# https://a.example/", ""),
            ("  ; one", ""),
            ("\u{feff}# one", ""),
            ("https://a.example/x  # the first", "https://a.example/x  "),
            ("https://a.example/x#part", "https://a.example/x#part"),
            ("One #film https://a.example/x #one", "One #film https://a.example/x "),
            ("A film #1", "A film #1"),
        ] {
            assert_eq!(without_comment(line), rest, "{line}");
        }
    }

    #[test]
    fn a_single_link_needs_no_scheme() {
        assert_eq!(without_scheme(" peertube.example/w/abc, ").unwrap(), "https://peertube.example/w/abc");
        for text in
            ["sm9", "and/or", "1.5/2", "a b.example/x", "peertube.example", "Mr.Smith/Mrs.Smith", "../x"]
        {
            assert_eq!(without_scheme(text), None, "{text}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 500, failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn links_are_found_next_to_any_text(before in "\\PC{0,12}", after in "\\PC{0,12}") {
            let _ = (read(&before), without_comment(&before), without_scheme(&before));
            let line = format!("{before} {NICO} {after}");
            let found = read(&line).found;
            prop_assert!(found.iter().any(|link| link == NICO), "{line}: {found:?}");
        }
    }
}
