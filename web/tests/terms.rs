//! Keeps the text plain: one translation for each term, and English that a newcomer understands.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use horahora_web::{Lang, scope, translate};

/// A discarded term, the right one, and the phrases in which the discarded one is right.
type Term = (&'static str, &'static str, &'static [&'static str]);

const JAPANESE: [Term; 12] = [
    ("弾幕", "流れるコメント", &[]),
    ("依頼", "リクエスト", &[]),
    ("報告", "通報", &["ディスクの報告"]),
    ("取り下げ", "公開停止", &[]),
    ("決まり", "ルール", &[]),
    ("規則", "ルール", &[]),
    ("機械", "マシン", &[]),
    ("元のサイト", "元サイト", &[]),
    ("複製", "保存 or コピー", &[]),
    ("部屋", "モジュール", &[]),
    ("：", ":", &[]),
    ("?", "？", &["`/search?`", "watch?v=", "?after="]),
];

/// 存档 stays as a noun.
const CHINESE: [Term; 16] = [
    ("管理者", "管理员", &[]),
    ("运营者", "站长", &[]),
    ("创作者", "UP主", &[]),
    ("作者", "UP主", &[]),
    ("入群券", "入群邀请码", &[]),
    ("已存档", "已归档", &[]),
    ("存档时", "归档时", &[]),
    ("账户", "账号", &[]),
    ("您", "你", &[]),
    ("原站", "源站", &[]),
    ("批准", "审核 or 通过", &[]),
    ("投票", "点赞", &[]),
    ("处置", "屏蔽与下架", &[]),
    ("休息", "暂停", &[]),
    ("「", "“", &[]),
    ("」", "”", &[]),
];

const ENGLISH: [Term; 14] = [
    ("anew", "again, or a verb such as re-encode", &[]),
    ("by itself", "automatically, or alone", &[]),
    ("by themselves", "automatically", &[]),
    ("of its own accord", "automatically", &[]),
    ("it no more", "no longer", &[]),
    ("so long", "the name of the delay", &["so long that", ", so long"]),
    ("so many", "the name of the number", &["so many that", ", so many"]),
    ("so much", "the name of the amount", &["so much that", ", so much"]),
    ("begins again", "restarts", &[]),
    ("begin again", "restart", &[]),
    ("told two stories", "has a conflicting history", &[]),
    ("at its origin", "on the original site", &[]),
    ("one on a line", "one per line", &[]),
    ("whoever runs", "the admin of", &[]),
];

/// Terms of the code and the API that pages do not use. "Request" remains for messages between computers.
const ON_PAGES: [Term; 12] = [
    (
        " request",
        "download, or add",
        &[
            "limiting request",
            " request limit",
            "the request came",
            "the request was rejected",
            "the request contains",
            "the request is not",
            "sent the request",
            "its requests to",
            "first request to",
            "data request",
            " requests about",
            " requests in the last",
            " requests today",
            " requests to {",
            " request:id",
            " requested a folder",
        ],
    ),
    (" job", "download, or work", &[]),
    ("wanted video", "missing video", &[]),
    ("wanted list", "missing videos", &[]),
    ("followed source", "subscription", &[]),
    ("trusted user", "trusted account", &[]),
    ("recovery words", "recovery phrase", &[]),
    ("archive page", "Downloads page", &[]),
    ("nodes page", "Groups page", &[]),
    ("friends page", "Groups page", &[]),
    ("health page", "Overview page", &[]),
    ("safety page", "Overview page", &[]),
];

/// "Private" describes only groups. The exceptions are terms of sites, browsers and networks, and released values of the API.
const PRIVATE: [(&str, Term); 3] = [
    (
        "en",
        (
            "private",
            "Household, Only me, not shared, or secret",
            &[
                "private group",
                "private on the original site",
                "private browser window",
                "private network",
                "private address",
                "`private`",
                "-private }",
            ],
        ),
    ),
    ("ja", ("非公開", "家族, 自分だけ or 共有なし", &["非公開グループ", "元サイトで非公開"])),
    ("zh", ("私密", "家人, 仅限我 or 未共享", &["私密群组"])),
];

/// Keys whose text is the word alone, as the label of a group.
const LABELS_OF_PRIVATE_GROUPS: [&str; 1] = [": group-private"];

/// Terms that the help and the output of commands do not use.
const IN_COMMANDS: [Term; 6] = [
    ("private video", "Household and Only me videos", &[]),
    ("marked private", "Household was chosen", &[]),
    ("still private", "not shared", &[]),
    ("videos private", "videos in the household", &[]),
    ("more private", "with a narrower audience", &[]),
    ("--private", "--household", &["create name --private"]),
];

/// Words that start only questions, and the labels in which they are right.
const QUESTIONS: [(&str, &[&str]); 3] =
    [("what", &["what is running, "]), ("who", &["Who can "]), ("of", &["of { $title }"])];

/// Texts that cannot change, because stored data or other programs use them.
const FIXED: [&str; 2] = [
    // Name of the node's admin in the moderation log.
    "whoever runs the node",
    // Name of a health check in metrics.
    "What is on it",
];

fn web() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The folders of the locale files below `locales`: the web interface, and the API reference.
const FOLDERS: [&str; 2] = ["", "api/"];

/// The texts of a locale file by key, without HTML elements. A text with several forms has one line for each. An attribute has
/// the key `message.attribute`.
fn messages(file: &str) -> BTreeMap<String, String> {
    let mut messages: BTreeMap<String, String> = BTreeMap::new();
    let mut key = String::new();
    for line in read(&web().join(format!("locales/{file}.ftl"))).lines() {
        let text: &str = match line.split_once(" =") {
            Some((name, text)) if line.starts_with(|letter: char| letter.is_ascii_lowercase()) => {
                name.clone_into(&mut key);
                text
            }
            Some((name, text)) if line.starts_with("    .") => {
                key = format!("{}{}", key.split('.').next().unwrap_or_default(), name.trim());
                text
            }
            _ if line.starts_with([' ', '}']) => line.split_once("] ").map_or(line, |(_, text)| text),
            _ => continue,
        };
        let message: &mut String = messages.entry(key.clone()).or_default();
        for part in text.split('<') {
            message.push_str(part.split_once('>').map_or(part, |(_, rest)| rest));
        }
        message.push('\n');
    }
    messages
}

/// The texts of all files of a language. The keys start with the name of the file.
fn all_messages(language: &str) -> impl Iterator<Item = (String, String)> {
    FOLDERS.into_iter().flat_map(move |folder| {
        let file: String = format!("{folder}{language}");
        messages(&file).into_iter().map(move |(key, text)| (format!("{file}.ftl: {key}"), text))
    })
}

/// The discarded terms in a text, each with the right one.
fn discarded(text: &str, terms: &[Term]) -> Vec<String> {
    let found = |(term, _, except): &&Term| {
        let right: usize = except.iter().map(|phrase| text.matches(phrase).count()).sum();
        text.matches(term).count() > right
    };
    terms.iter().filter(found).map(|(term, right, _)| format!("“{term}” should be “{right}”")).collect()
}

/// The faults of an English text.
fn faults(text: &str) -> Vec<String> {
    let mut faults: Vec<String> = discarded(&text.to_lowercase(), &ENGLISH);
    let sentences: String = text.replace(". ", ".\n").replace("! ", "!\n").replace("? ", "?\n");
    for (at, sentence) in sentences.lines().enumerate() {
        let sentence: &str = sentence.trim_matches([' ', '*', '-', '(', ')', '“', '”']);
        let first: &str = sentence.split(|letter: char| !letter.is_alphabetic()).next().unwrap_or_default();
        // Error messages start with a small letter. Shorter texts are names and parts of sentences.
        let starts: bool =
            first.starts_with(char::is_uppercase) || at == 0 && sentence.split(' ').count() > 3;
        let asks = |(word, except): &(&str, &[&str])| {
            first.eq_ignore_ascii_case(word) && !except.iter().any(|label| sentence.starts_with(label))
        };
        if starts && !sentence.ends_with('?') && QUESTIONS.iter().any(asks) {
            faults.push(format!("“{first}” starts a statement: {sentence}"));
        }
    }
    faults
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Comment,
    Literal,
}

/// The comments and string literals of a Rust file with their lines. Comments on consecutive lines are one text.
fn texts(source: &str) -> Vec<(usize, Kind, String)> {
    let mut texts: Vec<(usize, Kind, String)> = vec![];
    let (mut in_comment, mut in_literal) = (false, false);
    for (at, line) in source.lines().enumerate() {
        // A raw literal with an odd number of quotes is misread only to the end of its item.
        in_literal &= line != "}";
        let line: String = line.trim().replace(r"\\", "").replace("\\\"", "”").replace("'\"'", "");
        let message: Option<&str> = line.strip_prefix("//").filter(|_| !in_literal);
        if let Some(message) = message.map(|message| message.trim_start_matches(['/', '!']).trim()) {
            match texts.last_mut().filter(|_| in_comment) {
                Some((.., text)) => *text = format!("{text} {message}"),
                None => texts.push((at + 1, Kind::Comment, message.to_owned())),
            }
            in_comment = !message.is_empty();
            continue;
        }
        in_comment = false;
        for (part, text) in line.split('"').enumerate() {
            in_literal ^= part > 0;
            match texts.last_mut() {
                Some((.., all)) if in_literal && part == 0 => {
                    *all = format!("{} {text}", all.trim_end_matches(['\\', ' ']));
                }
                _ if in_literal => texts.push((at + 1, Kind::Literal, text.to_owned())),
                _ => {
                    if let Some((_, comment)) = text.split_once(" // ") {
                        texts.push((at + 1, Kind::Comment, comment.to_owned()));
                        break;
                    }
                }
            }
        }
    }
    texts
}

fn rust_files(folder: &Path, all: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).expect("the folder exists") {
        let path: PathBuf = entry.expect("the folder can be read").path();
        if path.is_dir() {
            rust_files(&path, all);
        } else if path.extension().is_some_and(|kind| kind == "rs") {
            all.push(path);
        }
    }
}

#[test]
fn each_term_has_one_translation() {
    let mut wrong: Vec<String> = vec![];
    for (language, terms) in [("ja", &JAPANESE[..]), ("zh", &CHINESE[..])] {
        for (key, text) in all_messages(language) {
            wrong.extend(discarded(&text, terms).iter().map(|fault| format!("{key}: {fault}")));
            if key.starts_with("ja.ftl: did-") && text.contains("ました") {
                wrong.push(format!("{key}: log entries end in “た”, not in “ました”"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn pages_have_one_word_for_each_thing() {
    let mut wrong: Vec<String> = vec![];
    for (key, text) in messages("en").iter().filter(|(key, _)| !key.starts_with("api-")) {
        wrong
            .extend(discarded(&text.to_lowercase(), &ON_PAGES).iter().map(|fault| format!("{key}: {fault}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn private_describes_only_groups() {
    let mut wrong: Vec<String> = vec![];
    for (language, term) in PRIVATE {
        for (key, text) in all_messages(language) {
            if !LABELS_OF_PRIVATE_GROUPS.iter().any(|label| key.ends_with(label)) {
                wrong.extend(
                    discarded(&text.to_lowercase(), &[term]).iter().map(|fault| format!("{key}: {fault}")),
                );
            }
        }
    }
    let mut files: Vec<PathBuf> = vec![];
    rust_files(&web().join("../node/src"), &mut files);
    for path in files {
        for (line, _, text) in texts(&read(&path)) {
            let faults: Vec<String> = discarded(&text.to_lowercase(), &IN_COMMANDS);
            wrong.extend(faults.iter().map(|fault| format!("{}:{line}: {fault}", path.display())));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn moderators_and_admins_have_different_names_in_chinese() {
    let chinese: BTreeMap<String, String> = all_messages("zh").collect();
    for (key, english) in all_messages("en") {
        let english: String = english.to_lowercase();
        let wrong: Option<&str> = match (english.contains("moderator"), english.contains("admin")) {
            (true, false) => Some("管理员"),
            (false, true) => Some("审核员"),
            _ => None,
        };
        let text: &str = chinese.get(&key.replace("en.ftl", "zh.ftl")).map_or("", String::as_str);
        assert!(!wrong.is_some_and(|wrong| text.contains(wrong)), "{key}: {text}is about: {english}");
    }
}

#[test]
fn english_text_is_plain() {
    let mut wrong: Vec<String> = vec![];
    for (key, text) in all_messages("en") {
        wrong.extend(faults(&text).iter().map(|fault| format!("{key}: {fault}")));
    }
    let mut files: Vec<PathBuf> = vec![];
    for folder in ["src", "../node/src", "../node/crates", "../protocol/src"] {
        rust_files(&web().join(folder), &mut files);
    }
    files.sort();
    for path in files {
        for (line, _, text) in texts(&read(&path)).iter().filter(|(.., text)| !FIXED.contains(&text.as_str()))
        {
            wrong.extend(faults(text).iter().map(|fault| format!("{}:{line}: {fault}", path.display())));
        }
    }
    assert!(wrong.is_empty(), "{} faults:\n{}", wrong.len(), wrong.join("\n"));
}

/// Sentences below `http` that pages never show as they are.
const NOT_REASONS: [&str; 4] = [
    // Their parts have texts.
    "{problem}: {why}.",
    "The site requires a login, but the cookies in {} {said}. Export them again.",
    // Shown by the command line.
    "{} does not contain an ed25519 key. Restore the file from a backup: without it, this node loses its identity.",
    "This kernel has no Landlock (needs Linux 5.13 or newer). Only limits for memory and time apply, and ffmpeg's own lists of allowed formats and protocols.",
];

/// A message with a value for each of its arguments.
fn filled(message: &str) -> String {
    let mut parts = message.split('{');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |all, part| all + "7" + part.split_once('}').map_or(part, |(_, rest)| rest))
}

/// Whether each sentence of a message is translated, or none of them. Without a translation, pages show the text of the
/// error's code.
fn is_translated_completely(message: &str) -> bool {
    let Some(text) = scope(Lang::Ja, || translate(message)) else { return true };
    !message
        .split(". ")
        .map(|part| part.trim_end_matches('.'))
        .any(|part| part.contains(' ') && text.contains(part))
}

#[test]
fn reasons_of_the_node_can_be_translated() {
    let mut files: Vec<PathBuf> = vec![];
    rust_files(&web().join("../node/crates"), &mut files);
    // Only commands show the texts of these.
    let is_for_commands = |path: &PathBuf| {
        ["crates/replication/", "user-actions/src/config", "user-actions/src/rebuild"]
            .iter()
            .any(|part| path.to_string_lossy().contains(part))
    };
    files.retain(|path| !is_for_commands(path));
    assert!(!files.is_empty(), "no sources found");
    let mut wrong: Vec<String> = vec![];
    for path in files.iter().filter(|path| !path.ends_with("tests.rs")) {
        let source: String = read(path);
        let source: &str = source.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        let lines: Vec<&str> = source.lines().collect();
        for (line, kind, text) in texts(source) {
            let is_sentence: bool = text.starts_with(|letter: char| letter.is_uppercase() || letter == '{')
                && text.ends_with('.');
            // Errors of actions have the text of their code.
            let has_code: bool =
                lines[line.saturating_sub(2)..line].iter().any(|line| line.contains("#[error("));
            let is_reason: bool = kind == Kind::Literal && is_sentence && text.contains(' ') && !has_code;
            // Errors of the API have a code, whose text is shown if the message has no translation.
            let of_api: bool =
                ["web-services", "api", "jellyfin", "pages", "user-actions", "accounts", "search"]
                    .iter()
                    .any(|folder| path.to_string_lossy().contains(&format!("/crates/{folder}/")));
            let message: String = filled(&text);
            let is_missing: bool = !of_api && is_reason && translate(&message).is_none();
            let is_partial: bool =
                kind == Kind::Literal && is_sentence && !is_translated_completely(&message);
            if (is_missing || is_partial) && !NOT_REASONS.contains(&text.as_str()) {
                wrong.push(format!("{}:{line}: {text}", path.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "add texts reason-… to the locale files for:\n{}", wrong.join("\n"));
}
