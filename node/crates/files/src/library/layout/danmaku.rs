//! Merges the danmaku files that were fetched on several days into one file in the site's format. Most of their comments are
//! the same, so separate files would not help.

use std::{collections::BTreeSet, ops::Range};

use roxmltree::{Document, Node};
use serde_json::{Value, json};

/// Merges the files, newest first. Returns None for unknown formats.
pub fn merge(days: &[Vec<u8>]) -> Option<Vec<u8>> {
    let first = days.first()?.iter().find(|byte| !byte.is_ascii_whitespace())?;
    match first {
        b'[' => merge_json(days),
        b'<' => merge_xml(days),
        _ => None,
    }
}

/// Merges JSON lists of comments, as yt-dlp writes them for Niconico.
fn merge_json(days: &[Vec<u8>]) -> Option<Vec<u8>> {
    let (mut seen, mut all) = (BTreeSet::new(), Vec::new());
    for (number, day) in days.iter().enumerate() {
        for comment in serde_json::from_slice::<Vec<Value>>(day).ok()? {
            // Other fields change over time, for example the number of likes.
            let what = json!([comment["vposMs"], comment["body"], comment["userId"]]).to_string();
            let is_new = seen.insert(if comment["body"].is_null() { comment.to_string() } else { what });
            if is_new || number == 0 {
                all.push(comment);
            }
        }
    }
    serde_json::to_vec(&all).ok()
}

/// Merges `<d p="…">text</d>` of Bilibili, and `<chat …>text</chat>` of older Niconico tools.
fn merge_xml(days: &[Vec<u8>]) -> Option<Vec<u8>> {
    let latest = std::str::from_utf8(days.first()?).ok()?;
    let mut seen: BTreeSet<_> = comments(latest)?.into_iter().map(|(what, _)| what).collect();
    let end = latest.rfind("</")?;
    let mut all = latest[..end].to_owned();
    for day in &days[1..] {
        let day = std::str::from_utf8(day).ok()?;
        for (what, range) in comments(day)? {
            if seen.insert(what) {
                all.push_str(&day[range]);
            }
        }
    }
    all.push_str(&latest[end..]);
    Some(all.into_bytes())
}

/// The comments of a file: a key that identifies each one, and its position.
fn comments(xml: &str) -> Option<Vec<(String, Range<usize>)>> {
    let document = Document::parse(xml).ok()?;
    let what = |node: &Node<'_, '_>| match node.attribute("p") {
        // These are the video time, the writing time and the author. The other fields can change.
        Some(p) => {
            let parts: Vec<_> = p.split(',').collect();
            let part = |at: usize| parts.get(at).copied().unwrap_or_default();
            [part(0), part(4), part(6), node.text().unwrap_or_default()].join(",")
        }
        None => xml[node.range()].to_owned(),
    };
    let nodes = document.descendants().filter(|node| node.has_tag_name("d") || node.has_tag_name("chat"));
    Some(nodes.map(|node| (what(&node), node.range())).collect())
}

#[cfg(test)]
mod tests {
    use horahora_subtitles::danmaku::read;

    use super::*;

    fn merged(days: &[&str]) -> Option<String> {
        let days: Vec<_> = days.iter().map(|day| day.as_bytes().to_vec()).collect();
        merge(&days).map(|merged| String::from_utf8(merged).unwrap())
    }

    #[test]
    fn comments_deleted_on_the_site_are_added_to_the_latest_file() {
        let json = merged(&[
            r#"[{"vposMs":5,"body":"b","userId":"u","score":2},{"vposMs":9,"body":"c","userId":"u"}]"#,
            r#"[{"vposMs":5,"body":"b","userId":"u","score":1},{"vposMs":1,"body":"a","userId":"u"}]"#,
        ]);
        let words: Vec<_> = read(json.unwrap().as_bytes()).unwrap().into_iter().map(|c| c.text).collect();
        assert_eq!(words, ["a", "b", "c"]);
        let xml = merged(&[
            r#"<?xml version="1.0"?><i><chatid>1</chatid><d p="2,1,25,255,7,0,x,1,10">b &amp; c</d></i>"#,
            r#"<i><chatid>1</chatid><d p="2,1,25,255,7,0,x,1,9">b &amp; c</d><d p="1,1,25,255,7,0,x,2">a</d></i>"#,
        ]);
        let xml = xml.unwrap();
        assert_eq!(xml.matches("chatid").count(), 2, "{xml}");
        let words: Vec<_> = read(xml.as_bytes()).unwrap().into_iter().map(|c| c.text).collect();
        assert_eq!(words, ["a", "b & c"]);
    }

    #[test]
    fn other_formats_are_not_merged() {
        for (latest, earlier) in [("{\"a\":1}\n{}", "{}"), ("[1]", "<i/>"), ("<i></i>", "<i><d"), ("", "[]")]
        {
            assert_eq!(merged(&[latest, earlier]), None, "{latest}");
        }
    }
}
