//! Changes `config.toml` without losing its comments.

use toml_edit::{Array, DocumentMut, Item, RawString, Table, Value};

/// Sets a key. Comments next to the old value and inside a list stay.
pub(super) fn replace(document: &mut DocumentMut, key: &str, mut value: Value) {
    let old = document.get_mut(key).and_then(Item::as_value_mut);
    if let (Some(Value::Array(old)), Value::Array(new)) = (old, &value)
        && old.to_string().contains('#')
    {
        let has = |list: &Array, one: &Value| list.iter().any(|known| known.as_str() == one.as_str());
        old.retain(|one| has(new, one));
        for one in new {
            if !has(old, one) {
                old.push(one.clone());
            }
        }
        return;
    }
    if let Some(old) = document.get(key).and_then(Item::as_value) {
        *value.decor_mut() = old.decor().clone();
    }
    document[key] = Item::Value(value);
}

/// Removes a key. The comments above it and next to it move to the following key.
pub(super) fn remove(document: &mut DocumentMut, key: &str) {
    let next = document.iter().skip_while(|(known, _)| *known != key).nth(1).map(|(next, _)| next.to_owned());
    let above = document.key(key).map(|key| text(key.leaf_decor().prefix())).unwrap_or_default();
    let Some(old) = document.remove(key) else { return };
    let beside = old.as_value().map(|value| text(value.decor().suffix())).unwrap_or_default();
    let kept = match beside.trim() {
        "" => above,
        beside => format!("{above}{beside}\n"),
    };
    if !kept.contains('#') {
        return;
    }
    let Some(next) = next else {
        let trailing = text(Some(document.trailing()));
        document.set_trailing(kept + &trailing);
        return;
    };
    if let Some(table) = document.get_mut(&next).and_then(Item::as_table_mut) {
        let decor = first_header(table).decor_mut();
        let prefix = kept + &text(decor.prefix());
        decor.set_prefix(prefix);
    } else if let Some(mut key) = document.key_mut(&next) {
        let prefix = kept + &text(key.leaf_decor().prefix());
        key.leaf_decor_mut().set_prefix(prefix);
    }
}

/// The first table with a header line of its own: `[sites."nicovideo.jp"]` creates two tables, but one header.
fn first_header(table: &mut Table) -> &mut Table {
    let inner = table.iter().find(|(_, item)| item.is_table()).map(|(key, _)| key.to_owned());
    match inner.filter(|_| table.is_implicit()) {
        Some(key) => first_header(table[key.as_str()].as_table_mut().expect("the key is that of a table")),
        None => table,
    }
}

fn text(raw: Option<&RawString>) -> String {
    raw.and_then(RawString::as_str).unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::config::file;

    #[test]
    fn comments_stay_when_settings_are_removed() {
        let text = "# the name\nname = \"attic\" # old\n# friends\nhosts = [\n  \"a.local\", # Ada\n  \"b.local\", # Bob\n]\n# slow line\nup-kb-s = 100\n# of one site\n[sites.nicovideo.jp]\n";
        let mut document = file::document(Path::new("config.toml"), text).unwrap();
        remove(&mut document, "name");
        remove(&mut document, "up_kb_s");
        replace(&mut document, "hosts", Value::Array(["b.local", "c.local"].into_iter().collect()));
        replace(&mut document, "mirror_gb", 0.5.into());
        let written = document.to_string();
        for comment in ["# the name", "# old", "# friends", "# Bob", "# slow line", "# of one site"] {
            assert!(written.contains(comment), "{comment}: {written}");
        }
        assert!(written.find("# slow line") > written.find("# friends"), "the order stays: {written}");
        let set = file::options(Path::new("config.toml"), &written).unwrap();
        assert_eq!(
            (set.hosts.len(), set.name, set.up_kb_s, set.mirror_gb),
            (2, None, None, Some(0.5)),
            "{written}"
        );
    }
}
