//! Short IDs of requests, groups, nodes and users. IDs of one kind all start alike, so a short ID is the end of the full one.

use std::collections::HashSet;

use anyhow::{Result, bail};
use horahora_protocol::NodeId;
use serde_json::Value;

use super::{labels::one_line, show::text};

/// Minimum length of a printed ID: at least 35 bits, so that it stays unique when the list grows.
const MIN_CHARS: usize = 8;
/// Maximum number of candidates in an error message.
const MAX_CANDIDATES: usize = 10;

/// The IDs in a list from the API.
#[derive(Debug)]
pub(super) struct Ids<'a> {
    all: &'a [Value],
    /// The field that has the ID.
    key: &'static str,
    /// The length at which all short IDs differ.
    chars: usize,
}

impl<'a> Ids<'a> {
    pub(super) fn new(all: &'a [Value], key: &'static str) -> Self {
        let ids: HashSet<_> = all.iter().map(|item| text(&item[key])).collect();
        let mut chars = MIN_CHARS;
        while ids.iter().map(|id| end(id, chars)).collect::<HashSet<_>>().len() < ids.len() {
            chars += 1;
        }
        Self { all, key, chars }
    }

    /// The short ID of an item.
    pub(super) fn short<'b>(&self, item: &'b Value) -> &'b str {
        end(text(&item[self.key]), self.chars)
    }

    /// Finds the full ID for a name, an ID, or the start or end of an ID. Errors name the `noun` and the `command` that lists all.
    pub(super) fn find(&self, given: &str, noun: &str, command: &str) -> Result<&'a str> {
        let (all, key) = (self.all, self.key);
        if let Some(item) = all.iter().find(|item| item[key] == given) {
            return Ok(text(&item[key]));
        }
        let has_name = |item: &Value| item["name"] == given;
        // A short name can be part of an ID by chance. A long one can imitate a short ID, so it has no priority.
        // A mistyped name must not give a role to another user or node.
        let is_name =
            given.len() < MIN_CHARS && (matches!(noun, "user" | "node") || all.iter().any(has_name));
        let has_id = |item: &Value| text(&item[key]).starts_with(given) || text(&item[key]).ends_with(given);
        let is_match = |item: &&Value| !given.is_empty() && (has_name(item) || (!is_name && has_id(item)));
        let found: Vec<&'a Value> = all.iter().filter(is_match).collect();
        match found[..] {
            [item] => Ok(text(&item[key])),
            [] => bail!("no {noun} named {given}; `horahora {command}` lists all {noun}s"),
            _ => bail!("several {noun}s match {given}; use one of these IDs: {}", self.candidates(&found)),
        }
    }

    fn candidates(&self, found: &[&Value]) -> String {
        let describe = |item: &&Value| {
            let name = ["name", "title", "url"].into_iter().find_map(|key| item[key].as_str());
            format!("{} ({})", self.short(item), one_line(name.unwrap_or_default()))
        };
        let mut described: Vec<_> = found.iter().take(MAX_CANDIDATES).map(describe).collect();
        if found.len() > MAX_CANDIDATES {
            described.push(format!("and {} more", found.len() - MAX_CANDIDATES));
        }
        described.join(", ")
    }
}

/// Finds a node in a list of nodes or members. A full ID need not be in the list.
pub(super) fn node(all: &[Value], given: &str, command: &str) -> Result<String> {
    if given.parse::<NodeId>().is_ok() {
        return Ok(given.to_owned());
    }
    Ids::new(all, "node_id").find(given, "node", command).map(str::to_owned)
}

fn end(id: &str, chars: usize) -> &str {
    &id[id.floor_char_boundary(id.len().saturating_sub(chars))..]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Ids;

    #[test]
    fn short_ids_grow_until_they_differ() {
        let all = [json!({ "id": "bafyreia12345678" }), json!({ "id": "bafyreib12345678" })];
        assert_eq!(Ids::new(&all[..1], "id").short(&all[0]), "12345678");
        let ids = Ids::new(&all, "id");
        assert_eq!(ids.short(&all[0]), "a12345678");
        for given in ["a12345678", "bafyreia", "bafyreia12345678"] {
            assert_eq!(ids.find(given, "group", "group list").unwrap(), "bafyreia12345678");
        }
        assert!(ids.find("", "group", "group list").is_err());
        assert!(Ids::new(&all[..1], "id").find("78", "user", "users").is_err());
    }

    #[test]
    fn ambiguous_ids_are_refused_with_the_candidates() {
        let all = [
            json!({ "id": "bafyrei11111111", "name": "b" }),
            json!({ "id": "bafyrei22222222", "name": "11111111" }),
        ];
        let find = |given| Ids::new(&all, "id").find(given, "group", "group list");
        assert_eq!(find("b").unwrap(), "bafyrei11111111");
        for given in ["bafy", "11111111"] {
            let error = find(given).unwrap_err().to_string();
            assert!(error.ends_with("11111111 (b), 22222222 (11111111)"), "{error}");
        }
    }
}
