//! Removes the secret fields from an info.json that is stored with them. All other bytes stay as they are.

/// The fields of a format that have signed queries, signed addresses or a key.
pub(super) const SECRET_FIELDS: [&str; 4] =
    ["extra_param_to_segment_url", "extra_param_to_key_url", "hls_media_playlist_data", "hls_aes"];
/// Maximum length of a comma, the indentation and the name of a secret field.
const MAX_HELD_BYTES: usize = 1 << 10;

/// Filters JSON piece by piece, so that a file of any size needs little memory.
#[derive(Debug, Default)]
pub struct SecretFilter {
    /// The text since the last `{` or comma, while it can be the name of a secret field.
    held: Option<Vec<u8>>,
    /// The field whose value is being left out.
    skipped: Option<SkippedField>,
    is_in_string: bool,
    is_escaped: bool,
}

#[derive(Debug)]
struct SkippedField {
    depth: usize,
    /// The first field of an object takes the comma after it along, and any other one the comma before it.
    is_first: bool,
}

impl SecretFilter {
    /// Returns the next part of the result. `is_last` tells that no piece follows.
    pub fn push(&mut self, piece: &[u8], is_last: bool) -> Vec<u8> {
        let mut output = Vec::with_capacity(piece.len());
        for &byte in piece {
            let syntax = (!self.is_in_string).then_some(byte);
            self.is_in_string ^= byte == b'"' && !self.is_escaped;
            self.is_escaped = self.is_in_string && byte == b'\\' && !self.is_escaped;
            if !self.skips(syntax) {
                self.copy(byte, syntax, &mut output);
            }
        }
        output.extend(self.held.take_if(|_| is_last).unwrap_or_default());
        output
    }

    fn skips(&mut self, syntax: Option<u8>) -> bool {
        let Some(field) = &mut self.skipped else { return false };
        match syntax {
            Some(end @ (b',' | b'}' | b']')) if field.depth == 0 => {
                let takes_comma = field.is_first && end == b',';
                (self.skipped, self.held) = (None, takes_comma.then(Vec::new));
                return takes_comma;
            }
            Some(b'{' | b'[') => field.depth += 1,
            Some(b'}' | b']') => field.depth -= 1,
            _ => {}
        }
        true
    }

    fn copy(&mut self, byte: u8, syntax: Option<u8>, output: &mut Vec<u8>) {
        match (syntax, &mut self.held) {
            (Some(b':'), Some(held)) if is_secret_name(held) => {
                self.skipped = Some(SkippedField { depth: 0, is_first: !held.starts_with(b",") });
                self.held = None;
            }
            (Some(b','), held) => output.extend(held.replace(vec![byte]).unwrap_or_default()),
            (Some(b'{'), held) => {
                output.extend(held.replace(Vec::new()).unwrap_or_default());
                output.push(byte);
            }
            (_, Some(held)) if held.len() < MAX_HELD_BYTES && syntax != Some(b':') => held.push(byte),
            (_, held) => {
                output.extend(held.take().unwrap_or_default());
                output.push(byte);
            }
        }
    }
}

/// A whole file without its secret fields.
#[must_use]
pub fn without_secret_fields(json: Vec<u8>) -> Vec<u8> {
    if has_secret_field(&json) { SecretFilter::default().push(&json, true) } else { json }
}

/// Whether any piece of an info.json has the name of a secret field. In the texts of users, quotation marks are escaped.
#[must_use]
pub fn has_secret_field(piece: &[u8]) -> bool {
    let text = String::from_utf8_lossy(piece);
    SECRET_FIELDS.iter().any(|name| text.contains(&format!("\"{name}\":")))
}

/// Whether these bytes can be from JSON, which has no control characters but white space. Media and images have some.
#[must_use]
pub fn is_text(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte >= b' ' || byte.is_ascii_whitespace())
}

fn is_secret_name(held: &[u8]) -> bool {
    let quoted = held.strip_prefix(b",").unwrap_or(held).trim_ascii();
    let name = quoted.strip_prefix(b"\"").and_then(|rest| rest.strip_suffix(b"\""));
    SECRET_FIELDS.iter().any(|secret| name == Some(secret.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_secret_fields_go_wherever_the_pieces_end() {
        let unchanged = r#"{"a": "{\"hls_aes\": 1, \\", "b": ["hls_aes", 1.50], "c": NaN} "#;
        for (json, expected) in [
            (r#"{"a": 1, "hls_aes": {"key": ["}", "\""]}, "b": 2}"#, r#"{"a": 1, "b": 2}"#),
            (r#"[{"hls_aes":1,"extra_param_to_key_url":"a,b","c":3}]"#, r#"[{"c":3}]"#),
            (r#"{"a":{"hls_media_playlist_data":"x"},"extra_param_to_segment_url":null}"#, r#"{"a":{}}"#),
            (unchanged, unchanged),
        ] {
            assert_eq!(has_secret_field(json.as_bytes()), json != expected, "{json}");
            for end in 0..json.len() {
                let (mut filter, (first, second)) = (SecretFilter::default(), json.as_bytes().split_at(end));
                let result = [filter.push(first, false), filter.push(second, true)].concat();
                assert_eq!(String::from_utf8(result).unwrap(), expected);
            }
        }
    }
}
