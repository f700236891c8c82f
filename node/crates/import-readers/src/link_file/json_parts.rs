//! Splits JSON of any size into parts that fit into memory when they are parsed. Each part is JSON of the same shape:
//! `{"a":[1,2,3]}` becomes `{"a":[1,2]}` and `{"a":[3]}`. Damaged text is passed on as it is.

use std::io;

use horahora_system::read_text::TextStream;

const MAX_PART_BYTES: usize = 4 << 20;
/// Maximum memory for the objects and lists of a part. Tiny objects take a hundred times the size of their text.
const MAX_PARSED_BYTES: usize = 24 << 20;
/// Memory of a parsed object, and of a list or a further element.
const OBJECT_BYTES: usize = 700;
const ELEMENT_BYTES: usize = 100;
/// Maximum depth at which a text is split, and maximum length of the keys that the next part repeats.
const MAX_DEPTH: usize = 8;
const MAX_REOPENED_BYTES: usize = 4 << 10;

/// The next part of a text.
pub(super) struct Part {
    pub(super) text: String,
    /// Number of bytes that the part takes from the stream.
    length: usize,
    /// The brackets and keys that are open at the end of the part.
    reopened: String,
}

/// An open object or list, by its positions in the text.
#[derive(Clone, Copy)]
struct Level {
    bracket: usize,
    /// Start of its current element.
    element: usize,
}

impl Part {
    /// Returns the next part without consuming it, or `None` at the end.
    pub(super) fn peek(stream: &mut TextStream<'_>) -> io::Result<Option<Self>> {
        let (text, is_all) = stream.peek(MAX_PART_BYTES)?;
        let (length, best) = scan(text.as_bytes());
        let unchanged = || Self { text: text[..length].to_owned(), length, reopened: String::new() };
        let best = best.filter(|_| !is_all || length < text.len());
        let part = best.and_then(|(at, levels)| Self::ending_at(text, at, &levels)).unwrap_or_else(unchanged);
        Ok((!text.is_empty()).then_some(part))
    }

    pub(super) fn consume(&self, stream: &mut TextStream<'_>) {
        stream.replace_start(self.length, &self.reopened);
    }

    /// The part before the comma or line break at `at`.
    fn ending_at(text: &str, at: usize, levels: &[Level]) -> Option<Self> {
        let mut reopened = String::new();
        for (depth, level) in levels.iter().enumerate() {
            reopened.push_str(&text[level.bracket..=level.bracket]);
            reopened.push_str(levels.get(depth + 1).map_or("", |inner| &text[level.element..inner.bracket]));
        }
        let closing = |level: &Level| if text.as_bytes()[level.bracket] == b'{' { '}' } else { ']' };
        let mut part = text[..at].to_owned();
        part.extend(levels.iter().rev().map(closing));
        if text.as_bytes()[at] == b'\n' {
            part.push('\n');
        }
        (reopened.len() <= MAX_REOPENED_BYTES).then_some(Self { text: part, length: at + 1, reopened })
    }
}

/// Returns the length of the text that fits into a part, and the last of its outermost separators with the levels around it.
fn scan(text: &[u8]) -> (usize, Option<(usize, Vec<Level>)>) {
    let (mut levels, mut best) = (Vec::<Level>::new(), None::<(usize, Vec<Level>)>);
    let (mut parsed_bytes, mut has_begun, mut in_string, mut is_escaped, mut last) =
        (0, false, false, false, 0);
    for (at, &byte) in text.iter().enumerate() {
        // Also counted within strings, because one missing quotation mark turns everything into a string.
        parsed_bytes += match byte {
            b'{' => OBJECT_BYTES,
            b'[' | b',' => ELEMENT_BYTES,
            _ => 0,
        };
        if parsed_bytes > MAX_PARSED_BYTES {
            return (at, best);
        }
        let mut is_separator = false;
        match byte {
            b'\n' => {
                (in_string, is_escaped) = (false, false);
                // In a file with one object per line, an incomplete line must not swallow the following ones.
                is_separator = text.get(at + 1) == Some(&b'{') && !matches!(last, b'[' | b',' | b':');
                if is_separator {
                    levels.clear();
                }
            }
            _ if is_escaped => is_escaped = false,
            b'"' => in_string = !in_string,
            _ if in_string => is_escaped = byte == b'\\',
            b'{' | b'[' => {
                has_begun = true;
                levels.push(Level { bracket: at, element: at + 1 });
            }
            b'}' | b']' => _ = levels.pop(),
            b',' => {
                is_separator = true;
                if let Some(level) = levels.last_mut() {
                    level.element = at + 1;
                }
            }
            _ => {}
        }
        if is_separator
            && has_begun
            && levels.len() <= best.as_ref().map_or(MAX_DEPTH, |(_, known)| known.len())
        {
            best = Some((at, levels.clone()));
        }
        if byte > b' ' {
            last = byte;
        }
    }
    (text.len(), best)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const MANY: usize = 2 * MAX_PARSED_BYTES / OBJECT_BYTES;

    fn parts(text: &str) -> Vec<String> {
        let (mut input, mut all) = (text.as_bytes(), Vec::new());
        let mut stream = TextStream::new(&mut input).unwrap();
        while let Some(part) = Part::peek(&mut stream).unwrap() {
            part.consume(&mut stream);
            all.push(part.text);
        }
        all
    }

    #[test]
    fn parts_have_the_shape_of_the_whole_and_complete_entries() {
        let entries: Vec<_> = (0..MANY).map(|number| json!({ "n": number, "text": "a,\"]}\\" })).collect();
        let whole = json!({ "first": 1, "outer": { "list": entries }, "z": [2] }).to_string();
        let parts: Vec<Value> =
            parts(&whole).iter().map(|part| serde_json::from_str(part).unwrap()).collect();
        let found: Vec<_> = parts.iter().filter_map(|part| part["outer"]["list"].as_array()).collect();
        assert!(found.len() > 1 && found.into_iter().flatten().eq(&entries));
        assert_eq!((&parts[0]["first"], &parts.last().unwrap()["z"]), (&json!(1), &json!([2])));
    }

    #[test]
    fn lines_stay_complete_after_an_incomplete_one() {
        let text = format!("{{\"a\":[{{\"b\":\"cut\n{}", "{\"a\":1,\"b\":2}\n".repeat(MANY));
        let parts = parts(&text);
        assert!(parts.len() > 1 && parts.iter().all(|part| part.ends_with("2}\n")));
        assert_eq!(parts.concat(), text);
    }

    #[test]
    fn text_without_separators_is_split_too() {
        let text = "{\"é\":".repeat(MANY);
        let parts = parts(&text);
        assert!(parts.len() > 1 && parts.concat() == text);
    }
}
