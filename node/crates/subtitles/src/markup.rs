//! Reads XML and HTML with the errors that real files have: unescaped `&` and `<`, invalid characters, missing ends
//! and damaged parts. An XML parser would reject the whole file for one of these.

use quick_xml::events::attributes::Attributes;

/// Maximum length of a character reference. The longest name is `&CounterClockwiseContourIntegral;`.
const ENTITY: usize = 40;
/// Maximum length of a comment or a `CDATA` section in bytes. If its end is not within this distance, `<!--` is text.
const SECTION: usize = 4 << 10;

#[derive(Debug, PartialEq, Eq)]
pub enum Piece<'a> {
    Text(String),
    Start(Tag<'a>),
    End(&'a str),
}

/// The start tag of an element.
#[derive(Debug, PartialEq, Eq)]
pub struct Tag<'a> {
    /// The name as written, without the namespace.
    pub name: &'a str,
    /// Whether the element has no content and no end tag: `<br/>`.
    pub is_empty: bool,
    attributes: &'a str,
}

impl Tag<'_> {
    /// The attributes with lower-case names, without namespaces.
    pub(super) fn attributes(&self) -> Vec<(String, String)> {
        let mut all = Attributes::html(self.attributes, 0);
        let read = all.with_checks(false).flatten().map(|attribute| {
            let name = attribute.key.local_name().as_ref().to_ascii_lowercase();
            (name, plain(&attribute.value))
        });
        read.collect()
    }

    /// The value of an attribute. `name` must be lower-case.
    pub fn attribute(&self, name: &str) -> Option<String> {
        self.attributes().into_iter().find(|(known, _)| known == name).map(|(_, value)| value)
    }
}

/// The pieces of a document. Only elements in `names` count as tags and everything else is text, so a typed `<` is
/// kept. A damaged tag has no attributes and ends where the next tag begins.
pub fn pieces<'a>(text: &'a str, names: &'a [&'a str]) -> impl Iterator<Item = Piece<'a>> {
    let mut rest = text;
    std::iter::from_fn(move || {
        loop {
            if rest.is_empty() {
                return None;
            }
            let start = rest.match_indices('<').map(|(at, _)| at).find(|at| begins(&rest[*at..], names));
            let (before, after) = rest.split_at(start.unwrap_or(rest.len()));
            if !before.is_empty() {
                rest = after;
                return Some(Piece::Text(plain(before)));
            }
            if let Some((section, length)) = section(after) {
                rest = &after[length..];
                match section {
                    Some(text) => return Some(Piece::Text(text.to_owned())),
                    None => continue,
                }
            }
            let (piece, length) = tag(after, names);
            rest = &after[length..];
            return Some(piece);
        }
    })
}

fn begins(text: &str, names: &[&str]) -> bool {
    name_of(text, names).is_some() || section(text).is_some()
}

/// The name of the known element whose start or end tag begins a text, and the position after the name.
fn name_of<'a>(text: &'a str, names: &[&str]) -> Option<(&'a str, usize)> {
    let body = text.strip_prefix('<')?;
    let body = body.strip_prefix('/').unwrap_or(body);
    let end = body.find(|letter: char| !letter.is_ascii_alphanumeric() && !":_".contains(letter));
    let (name, after) = body.split_at(end.unwrap_or(body.len()));
    let local = name.rsplit(':').next().unwrap_or(name);
    let is_tag = after.chars().next().is_none_or(|next| next.is_whitespace() || "/><".contains(next));
    let is_known = is_tag && names.iter().any(|known| local.eq_ignore_ascii_case(known));
    is_known.then(|| (local, text.len() - after.len()))
}

/// The start or end tag of a known element, and its length in bytes.
fn tag<'a>(text: &'a str, names: &[&str]) -> (Piece<'a>, usize) {
    let (name, after_name) = name_of(text, names).unwrap_or_default();
    let (mut quote, mut last) = (None, ' ');
    let mut end = None;
    for (at, letter) in text.char_indices().skip_while(|(at, _)| *at < after_name) {
        match letter {
            '<' if name_of(&text[at..], names).is_some() => {
                end = Some((at, at));
                break;
            }
            '>' if quote.is_none() => {
                end = Some((at, at + 1));
                break;
            }
            '"' | '\'' if quote == Some(letter) => quote = None,
            '"' | '\'' if quote.is_none() && last == '=' => quote = Some(letter),
            _ => {}
        }
        if !letter.is_whitespace() {
            last = letter;
        }
    }
    let (inside, length) = end.unwrap_or((text.len(), text.len()));
    // An incomplete tag may have half an attribute, so ignore all of them.
    let attributes = if inside < length { &text[after_name..inside] } else { "" };
    if text.starts_with("</") {
        return (Piece::End(name), length);
    }
    let is_empty = attributes.ends_with('/');
    let attributes = attributes.strip_suffix('/').unwrap_or(attributes);
    (Piece::Start(Tag { name, is_empty, attributes }), length)
}

/// The comment or `CDATA` section at the start of a text, and its length in bytes. Comments have no text.
fn section(text: &str) -> Option<(Option<&str>, usize)> {
    let ends = |start: &str, end: &str| {
        let body = text.strip_prefix(start)?;
        // Sections cannot be nested, so stop at the next start. Otherwise a file with many starts would be read again
        // and again.
        let window = body[..body.floor_char_boundary(SECTION)].split(start).next()?;
        let length = window.find(end)?;
        Some((&body[..length], start.len() + length + end.len()))
    };
    let comment = ends("<!--", "-->").map(|(_, length)| (None, length));
    comment.or_else(|| ends("<![CDATA[", "]]>").map(|(text, length)| (Some(text), length)))
}

/// Replaces references such as `&amp;` and removes control characters. An unescaped `&` is kept.
pub(super) fn plain(text: &str) -> String {
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(at) = rest.find('&') {
        let (before, after) = rest.split_at(at);
        out.push_str(before);
        let (meant, length) = reference(after).unwrap_or_else(|| ("&".to_owned(), 1));
        out.push_str(&meant);
        rest = &after[length..];
    }
    out.push_str(rest);
    out.retain(is_text);
    // Only references can produce carriage returns, because decoding the file replaces all others.
    if out.contains('\r') { out.replace("\r\n", "\n").replace('\r', "\n") } else { out }
}

/// Whether a character is text, a space or a line break, and not another control character.
pub fn is_text(letter: char) -> bool {
    matches!(letter, '\t' | '\n' | '\r')
        || !(letter.is_control() || matches!(letter, '\u{fffe}' | '\u{ffff}'))
}

/// The text for the character reference at the start of a text, and the reference's length in bytes.
pub(super) fn reference(text: &str) -> Option<(String, usize)> {
    let end = text.bytes().take(ENTITY).position(|byte| byte == b';')?;
    let is_name = |name: &&str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'#');
    let name = text.get(1..end).filter(is_name)?;
    if let Some(number) = name.strip_prefix('#') {
        let hex = number.strip_prefix(['x', 'X']);
        let code = hex.map_or_else(|| number.parse(), |hex| u32::from_str_radix(hex, 16)).ok()?;
        let letter = char::from_u32(code).filter(|letter| is_text(*letter));
        return Some((letter.map_or_else(String::new, String::from), end + 1));
    }
    let written = &text[..=end];
    let meant = html_escape::decode_html_entities(written);
    (meant != written).then(|| (meant.into_owned(), end + 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> String {
        let piece = |piece: Piece<'_>| match piece {
            Piece::Text(text) => text,
            Piece::Start(tag) => format!("[{} {:?}]", tag.name, tag.attribute("p")),
            Piece::End(name) => format!("[/{name}]"),
        };
        pieces(text, &["d", "br"]).map(piece).collect()
    }

    #[test]
    fn only_known_elements_count_as_tags() {
        for (text, expected) in [
            ("<i><d p=\"1\">I <3 you & a <b c</d>", "<i>[d Some(\"1\")]I <3 you & a <b c[/d]"),
            ("<D P='a &amp; \"b\"' q>x</D>", "[D Some(\"a & \\\"b\\\"\")]x[/D]"),
            ("<x:d user=O'Neil x:p=5 >a<br/>b", "[d Some(\"5\")]a[br None]b"),
            ("<d p=\"a>b\">1 &lt; 2&#8; &nope;&#x41;\u{8}", "[d Some(\"a>b\")]1 < 2 &nope;A"),
            ("a<!-- <d> -->b<![CDATA[&amp;<d>]]>c <!-- d", "ab&amp;<d>c <!-- d"),
        ] {
            assert_eq!(shown(text), expected, "{text}");
        }
    }

    #[test]
    fn a_damaged_tag_ends_where_the_next_one_begins() {
        let expected = "[d None][d Some(\"2\")]b[/d]";
        for damaged in ["<d p=\"1", "<d p=\"1, ", "<d "] {
            assert_eq!(shown(&format!("{damaged}<d p=\"2\">b</d>")), expected, "{damaged}");
        }
        assert_eq!(shown("<d p=\"1>a</d><d p=\"2\">b</d"), "[d None][/d][d Some(\"2\")]b[/d]");
        assert_eq!(shown("<d p=\"1"), "[d None]");
    }
}
