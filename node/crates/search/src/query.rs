//! Parses the text of a search into keywords and filters.
//!
//! Examples: `piano 夜想曲` needs both keywords, `-実況` excludes one, `"slow transfer"` is an exact phrase, `tag:音MAD` an exact
//! tag, `by:teapot` part of a creator's name, and `site:niconico` a site.

use std::fmt;

/// Maximum number of parts. Further ones are ignored.
const PARTS: usize = 32;

/// The field that is searched.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum In {
    /// Title, tags and creator, and the texts if the search includes them.
    Anything,
    /// A complete tag.
    Tag,
    /// The creator's name.
    Creator,
    /// The site's name.
    Site,
}

/// A part of a search.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Part {
    /// Whether matching videos are excluded.
    pub not: bool,
    /// The field to search.
    pub field: In,
    /// The text as entered.
    pub text: String,
}

impl Part {
    /// Whether videos must have this part in any field.
    pub(super) fn is_keyword(&self) -> bool {
        !self.not && self.field == In::Anything
    }
}

/// Parses a text. Duplicates are removed. Every text is a valid search.
#[must_use]
pub fn parse(text: &str) -> Vec<Part> {
    let (mut parts, mut rest) = (Vec::new(), text.trim_start());
    while !rest.is_empty() && parts.len() < PARTS {
        let not = rest.len() > 1 && rest.starts_with('-') && !rest[1..].starts_with(char::is_whitespace);
        let from = &rest[usize::from(not)..];
        let (field, from) = [("tag:", In::Tag), ("by:", In::Creator), ("site:", In::Site)]
            .into_iter()
            .find_map(|(name, field)| Some((field, from.strip_prefix(name)?)))
            .filter(|(_, from)| !from.is_empty() && !from.starts_with(char::is_whitespace))
            .unwrap_or((In::Anything, from));
        let (word, after) = match from.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
            None => from.split_once(char::is_whitespace).unwrap_or((from, "")),
        };
        let part = Part { not, field, text: word.trim().to_owned() };
        if !part.text.is_empty() && !parts.contains(&part) {
            parts.push(part);
        }
        rest = after.trim_start();
    }
    parts
}

/// Converts parts back into text.
#[must_use]
pub fn write(parts: &[Part]) -> String {
    parts.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let field = match self.field {
            In::Anything => "",
            In::Tag => "tag:",
            In::Creator => "by:",
            In::Site => "site:",
        };
        let minus = if self.not { "-" } else { "" };
        let plain = self.field != In::Anything
            || !(self.text.starts_with('-')
                || ["tag:", "by:", "site:"].iter().any(|name| self.text.starts_with(name)));
        match plain && !self.text.contains(char::is_whitespace) && !self.text.starts_with('"') {
            true => write!(f, "{minus}{field}{}", self.text),
            false => write!(f, "{minus}{field}\"{}\"", self.text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_text_can_be_parsed_and_written_again() {
        let cases = [
            ("", ""),
            ("  音MAD   piano -実況 piano", "音MAD piano -実況"),
            (
                "tag:音MAD -tag:\"collab entry\" by:teapot site:niconico",
                "tag:音MAD -tag:\"collab entry\" by:teapot site:niconico",
            ),
            ("\"slow transfer\" fast", "\"slow transfer\" fast"),
            ("\"open end", "\"open end\""),
            ("- tag: \"\" -", "\"-\" \"tag:\""),
            ("\"-minus\" \"tag:x\"", "\"-minus\" \"tag:x\""),
            ("全角　空白", "全角 空白"),
        ];
        for (text, said) in cases {
            let parts = parse(text);
            assert_eq!(write(&parts), said, "{text}");
            assert_eq!(parse(&write(&parts)), parts, "{text}");
        }
        let part = &parse("-tag:\"a b\"")[0];
        assert_eq!((part.not, part.field, part.text.as_str()), (true, In::Tag, "a b"));
    }
}
