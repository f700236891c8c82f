//! Reads lists of links line by line: files for `yt-dlp -a`, its download archive, Markdown, shortcuts of Windows and
//! Linux, and plain text.

use horahora_sources::sites;
use horahora_system::links;

use super::{LinkFile, address};
use crate::folder::link_of_id;

/// First lines of shortcut files. They contain one link, and other addresses such as that of the icon.
const SHORTCUTS: [&str; 2] = ["[internetshortcut]", "[desktop entry]"];
/// Maximum number of characters to show of a reported line.
const SHOWN: usize = 80;

/// The content of a line.
#[derive(Clone, Copy, PartialEq)]
enum Kind {
    /// Empty, or a comment.
    Nothing,
    Links,
    /// Links with other text, such as their titles.
    TitledLinks,
    /// A video in yt-dlp's download archive.
    Archived,
    /// Text without a link.
    Text,
}

pub(super) fn read(text: &str, lines_before: usize, file: &mut LinkFile) {
    let is_shortcut = text.lines().any(|line| SHORTCUTS.contains(&line.trim().to_lowercase().as_str()));
    let is_id = |line: &&str| link_of_id(line.trim(), false).is_some();
    let filled = text.lines().filter(|line| !line.trim().is_empty()).count();
    let are_ids = text.lines().filter(is_id).count() * 2 > filled;
    let kinds: Vec<Kind> = text.lines().map(|line| read_line(line, is_shortcut, are_ids, file)).collect();
    let is_archive = kinds.contains(&Kind::Archived);
    let titles = titles(text, &kinds);
    for (at, line) in text.lines().enumerate().filter(|(at, _)| kinds[*at] == Kind::Text) {
        if titles && kinds.get(at + 1) == Some(&Kind::Links) {
            file.titles += 1;
            continue;
        }
        let why = if is_archive && archived(line).is_some() {
            "listed in yt-dlp's archive, but its id is not enough to create a link"
        } else {
            "no link"
        };
        file.left_out.push(format!("line {}, {}: {why}", lines_before + at + 1, short(line)));
    }
}

fn read_line(line: &str, is_shortcut: bool, are_ids: bool, file: &mut LinkFile) -> Kind {
    let line = if is_shortcut { address_of_shortcut(line).into() } else { links::without_comment(line) };
    // In Markdown and chats, three backticks mark the beginning and the end of a pasted list.
    if line.trim().is_empty() || line.trim().starts_with("```") {
        return Kind::Nothing;
    }
    let links = links::read(&line);
    if !links.found.is_empty() {
        links.found.into_iter().for_each(|link| file.add_link(link));
        return if links.words { Kind::TitledLinks } else { Kind::Links };
    }
    if let Some(link) = archived(&line).and_then(|(site, id)| address::video(site, id)) {
        file.add_link(link);
        return Kind::Archived;
    }
    let link = links::without_scheme(&line).or_else(|| link_of_id(line.trim(), are_ids));
    let link = link.or_else(|| sites::link_of(&sites::of_id(&line)?));
    let Some(link) = link else { return Kind::Text };
    file.add_link(link);
    Kind::Links
}

/// Returns the address in a line such as `URL=https://…`.
fn address_of_shortcut(line: &str) -> &str {
    let value = line.split_once('=').filter(|(key, _)| key.trim().to_lowercase().starts_with("url"));
    value.map_or("", |(_, value)| value)
}

/// Returns the site and the id in a line such as `youtube dQw4w9WgXcQ`.
fn archived(line: &str) -> Option<(&str, &str)> {
    let mut words = line.split_whitespace();
    let (site, id) = (words.next()?, words.next()?);
    let is_site = site.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || ":_-+.".contains(c));
    (is_site && words.next().is_none()).then_some((site, id))
}

/// Whether every link has its title on the line above.
fn titles(text: &str, kinds: &[Kind]) -> bool {
    let lines: Vec<&str> = text.lines().collect();
    let is_title = |at: usize| kinds[at] == Kind::Text && !could_be_link(lines[at]);
    kinds.iter().enumerate().all(|(at, kind)| *kind != Kind::Links || (at > 0 && is_title(at - 1)))
}

/// Whether a line without a valid link may have been meant as one: it looks like an id or a mistyped address.
fn could_be_link(line: &str) -> bool {
    let is_one_word = !line.trim().contains(char::is_whitespace);
    line.contains(":/") || (is_one_word && line.contains(|c: char| c.is_ascii_digit() || "./:".contains(c)))
}

/// Shortens a line for a message.
pub(super) fn short(line: &str) -> String {
    let line = line.trim();
    match line.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}
