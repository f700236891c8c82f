//! Translates messages that the node wrote in English, such as the stored reasons of failures.
//!
//! The node stores and signs English messages, so that nodes of every version can show them. The keys `reason-…`, `failure-…`
//! and `error-…` of the English locale file are the patterns by which the pages recognise a message. The values in it stay the
//! same in every language, with a few exceptions: `$why` and `$time` are messages themselves, and `$names` is a list of names with
//! such messages in brackets. `$n` is always a number.

use std::{cmp::Reverse, sync::OnceLock};

use fluent_bundle::FluentArgs;

use super::Lang;

const FAMILIES: [&str; 3] = ["reason-", "failure-", "error-"];
/// Stored messages and those of released nodes use terms of the API, or name former pages. Each such phrase, and its replacement.
const RENAMED: [(&str, &str); 15] = [
    ("withdrew it from the group", "unshared it from the group"),
    ("(rest_hours)", "(quiet_hours)"),
    ("`horahora verify`", "`horahora doctor --verify`"),
    ("options of the request", "options of the download"),
    ("options of this request", "options of this download"),
    ("limit of its request", "limit of its download"),
    ("The request for this video", "The download of this video"),
    ("a request cannot have", "a download cannot have"),
    ("error stopped this job", "error stopped the work"),
    ("each followed source", "each subscription"),
    ("link on the Archive page", "link into “Add”"),
    ("request on the Archive page", "download on the Downloads page"),
    ("the Archive page", "the Downloads page"),
    ("The Health page", "The Overview page"),
    ("the Friends page", "the Groups page"),
];

/// The English text of a message, split at its variables.
struct Pattern {
    key: &'static str,
    texts: Vec<String>,
    names: Vec<&'static str>,
}

/// All patterns, the most specific one first.
fn patterns() -> &'static [Pattern] {
    static ALL: OnceLock<Vec<Pattern>> = OnceLock::new();
    ALL.get_or_init(|| {
        let lines = Lang::En.source().lines();
        let lines = lines.filter(|line| FAMILIES.iter().any(|family| line.starts_with(family)));
        let mut all: Vec<Pattern> = lines.filter_map(Pattern::parse).collect();
        all.sort_by_key(|pattern| Reverse(pattern.texts.iter().map(String::len).sum::<usize>()));
        all
    })
}

impl Pattern {
    /// Parses a line of the locale file. `None` for texts with several lines, which have plural forms.
    fn parse(line: &'static str) -> Option<Self> {
        let (key, text) = line.split_once(" = ")?;
        let mut parts = text.split("{ $");
        let (mut texts, mut names) = (vec![parts.next()?.to_owned()], vec![]);
        for part in parts {
            let (name, text) = part.split_once(" }")?;
            names.push(name);
            texts.push(text.to_owned());
        }
        let last = texts.last_mut()?;
        last.truncate(last.trim_end_matches('.').len());
        Some(Self { key, texts, names })
    }

    /// The values of the variables, if the message has this pattern.
    fn values<'m>(&self, message: &'m str) -> Option<Vec<&'m str>> {
        let (first, others) = self.texts.split_first()?;
        let mut rest = without_start(message, first)?;
        let Some((last, between)) = others.split_last() else { return rest.is_empty().then(Vec::new) };
        rest = rest.strip_suffix(last.as_str())?;
        let mut values = vec![];
        for text in between {
            let (value, after) = rest.split_once(text.as_str())?;
            values.push(value);
            rest = after;
        }
        values.push(rest);
        let is_number =
            |value: &str| value.chars().all(|letter| letter.is_ascii_digit() || ".,".contains(letter));
        let fits = |(name, value): (&&str, &&str)| !value.is_empty() && (*name != "n" || is_number(value));
        self.names.iter().zip(&values).all(fits).then_some(values)
    }

    fn text(&self, values: &[&str]) -> Option<String> {
        let mut args = FluentArgs::new();
        for (name, value) in self.names.iter().zip(values) {
            let translated = match *name {
                "why" | "time" => translate(value),
                "names" => Some(named(value)),
                _ => None,
            };
            args.set(*name, translated.unwrap_or_else(|| (*value).to_owned()));
        }
        let bundle = Lang::now().words();
        let text = bundle.get_message(self.key)?.value()?;
        Some(bundle.format_pattern(text, Some(&args), &mut Vec::new()).into_owned())
    }
}

/// Removes `start` from a message. The first letter can be a capital or not, because some messages also occur within sentences.
fn without_start<'m>(message: &'m str, start: &str) -> Option<&'m str> {
    let mut expected = start.chars();
    let Some(first) = expected.next() else { return Some(message) };
    let mut letters = message.chars();
    let same = letters.next()?.to_lowercase().eq(first.to_lowercase());
    letters.as_str().strip_prefix(expected.as_str()).filter(|_| same)
}

/// A message of the node in the current language. `None` if the locale files have no text for it.
pub fn translate(message: &str) -> Option<String> {
    let message = RENAMED.iter().fold(message.trim().to_owned(), |text, (old, new)| text.replace(old, new));
    let text = single(&message).or_else(|| several(&message))?;
    Some(if Lang::now() == Lang::En { message } else { text })
}

/// A single message, perhaps with the words of a site or program in brackets at its end.
fn single(message: &str) -> Option<String> {
    whole(message).or_else(|| {
        let (body, end) = message.strip_suffix('.').map_or((message, ""), |body| (body, "。"));
        let (text, words) = body.strip_suffix(')')?.split_once(" (")?;
        Some(format!("{} ({words}){end}", whole(text)?))
    })
}

fn whole(message: &str) -> Option<String> {
    let (body, ends) = message.strip_suffix('.').map_or((message, false), |body| (body, true));
    let (pattern, values) = patterns().iter().find_map(|pattern| Some((pattern, pattern.values(body)?)))?;
    let text = pattern.text(&values)?;
    let text = text.trim_end_matches('。');
    Some(if ends { format!("{text}。") } else { text.to_owned() })
}

/// Translates the reasons in a list such as `a.mp4 (it is empty), b.txt (it is not a video) and 2 more`.
fn named(list: &str) -> String {
    let one = |entry: &str| {
        let (name, why) = entry.split_once(" (")?;
        let (why, more) = why.rsplit_once(')')?;
        let more = if more.is_empty() { String::new() } else { format!(" {}", translate(more)?) };
        Some(format!("{name} ({}){more}", translate(why)?))
    };
    let entries = list.split("), ").count();
    let entries = list.split("), ").enumerate().map(|(at, entry)| {
        // The separator contains the bracket of all entries but the last one.
        let entry = if at + 1 < entries { format!("{entry})") } else { entry.to_owned() };
        one(&entry).unwrap_or(entry)
    });
    entries.collect::<Vec<_>>().join(", ")
}

/// Several messages after each other. Those without a translation stay English.
fn several(message: &str) -> Option<String> {
    let semicolon = match Lang::now() {
        Lang::En => "; ",
        Lang::Ja => "、",
        Lang::Zh => "；",
    };
    let ends =
        message.match_indices(". ").chain(message.match_indices(") ")).chain(message.match_indices("; "));
    let mut ends: Vec<(usize, &str)> = ends.collect();
    ends.sort_unstable();
    let parts = |(at, end): (usize, &str)| {
        let (between, length) = if end == "; " { (semicolon, 0) } else { ("", 1) };
        (&message[..at + length], between, &message[at + end.len()..])
    };
    for (first, between, rest) in ends.iter().copied().map(parts) {
        if let Some(first) = single(first) {
            return Some(format!("{first}{between}{}", translate(rest).unwrap_or_else(|| rest.to_owned())));
        }
    }
    let (.., rest) = parts(*ends.first()?);
    Some(format!("{}{}", &message[..message.len() - rest.len()], translate(rest)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lang::scope;

    #[test]
    fn stored_messages_name_the_current_pages() {
        let text = translate("Paused. Resume the request on the Archive page to continue.");
        assert_eq!(text.unwrap(), "Paused. Resume the download on the Downloads page to continue.");
    }

    #[test]
    fn messages_of_the_node_are_translated_with_their_details() {
        scope(Lang::Ja, || {
            for (message, text) in [
                ("This is a list, not a video.", "動画ではなく一覧です。"),
                (
                    "nicovideo.jp is limiting requests. The node will retry in 40 s.",
                    "nicovideo.jp がアクセスを制限しています。40 秒後に再試行します。",
                ),
                (
                    "expired 3 days ago; export them again",
                    "3 日前に期限切れ。もう一度エクスポートしてください",
                ),
                (
                    "The file is damaged: ffmpeg cannot read it (moov atom not found).",
                    "ファイルが壊れています: ffmpeg が読み取れません (moov atom not found)。",
                ),
                (
                    "The video plays, but one lower resolution could not be made. This is a list, not a video.",
                    "再生できますが、低画質版の1つを作成できませんでした。動画ではなく一覧です。",
                ),
                (
                    "The site is limiting requests. The node will retry automatically. (x: HTTP 429; wait.) Adding an account's cookies on the Sites page often helps.",
                    "サイトがアクセスを制限しています。ノードが自動で再試行します。(x: HTTP 429; wait.) 「サイト」ページでアカウントの Cookie を登録すると、解決することがよくあります。",
                ),
                ("it is empty; and 2 more", "空のファイルです、ほか 2 件"),
            ] {
                assert_eq!(translate(message).as_deref(), Some(text));
            }
            let listed =
                translate("2 of 15 videos could not be archived. 4 left out: a.mp4 (it is empty), B.txt (it is not a video) and 2 more.").unwrap();
            assert!(listed.starts_with("動画 15 本のうち"), "{listed}");
            assert!(
                listed.ends_with(": a.mp4 (空のファイルです), B.txt (動画ではありません) ほか 2 件。"),
                "{listed}"
            );
            let named = translate("Tea.mp4 no longer exists. Import the folder again.").unwrap();
            assert!(named.starts_with("Tea.mp4 "), "{named}");
            assert_eq!(translate("ERROR: [youtube] x: Video unavailable"), None);
        });
        assert_eq!(
            translate("This is a list, not a video.").as_deref(),
            Some("This is a list, not a video.")
        );
    }
}
