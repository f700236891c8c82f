//! Reads JSON files with one value, with one value per line, and with missing or damaged parts.

use horahora_system::{damaged_json::complete_objects, read_text};
use serde_json::{Deserializer, Value};

/// Calls `found` with each value in a text. In damaged parts, calls it with each complete object.
pub(super) fn each_value(text: &str, mut found: impl FnMut(&Value)) {
    let mut values = Deserializer::from_str(text).into_iter::<Value>();
    while let Some(Ok(value)) = values.next() {
        found(&value);
    }
    let rest = text.get(values.byte_offset()..).unwrap_or_default();
    if let Ok(value) = read_text::json(rest.as_bytes()) {
        return found(&value);
    }
    complete_objects(rest, |value| found(&value));
}

/// Reads a text. Accepts numbers, and joins the texts of a list with spaces.
pub(super) fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        Value::Array(all) => Some(all.iter().filter_map(text).collect::<Vec<_>>().join(" ")),
        _ => None,
    }
}

/// Reads a number, also from a text.
pub(super) fn number(value: &Value) -> Option<f64> {
    value.as_f64().or_else(|| value.as_str()?.trim().parse().ok()).filter(|number| number.is_finite())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn values(text: &str) -> Vec<Value> {
        let mut all = Vec::new();
        each_value(text, |value| all.push(value.clone()));
        all
    }

    #[test]
    fn single_values_and_lists_of_lines_are_read() {
        assert_eq!(values("[1, {\"a\": 2}]\n"), [json!([1, { "a": 2 }])]);
        assert_eq!(
            values("{\"a\": 1}\n{\"a\": NaN}\n\n{\"a\": 3}"),
            [1.into(), Value::Null, 3.into()].map(|a| json!({ "a": a }))
        );
        assert_eq!(values("[{\"a\": \"\\ud83d\"}]"), [json!([{ "a": "�" }])]);
        assert!(values("").is_empty() && values("[1, 2").is_empty());
    }
}
