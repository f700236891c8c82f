//! The changes of a video on its original site, and the difference between two descriptions.

use crate::Fact;

/// Maximum number of word pairs to compare, so that a page stays fast. Larger changes appear as one replacement.
const MAX_WORD_PAIRS: usize = 90_000;
/// Number of unchanged characters that stay on each side of a change.
const CONTEXT_CHARS: usize = 60;

#[derive(Debug, Clone, Default)]
pub struct HistoryView {
    /// The latest changes, newest first.
    pub changes: Vec<ChangeView>,
    /// Number of all changes.
    pub total: u64,
    /// Whether this node lacks data that may contain more changes.
    pub is_incomplete: bool,
}

#[derive(Debug, Clone, Default)]
pub struct ChangeView {
    pub label: String,
    /// The day on which a node noticed the change.
    pub date: String,
    /// Titles, tags or versions.
    pub facts: Vec<Fact>,
    /// The difference between two descriptions.
    pub text: Vec<TextPart>,
    /// Captions and addresses of images.
    pub thumbnails: Vec<(String, String)>,
}

/// A part of a text with the marks of its changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TextPart {
    pub text: String,
    pub in_before: bool,
    pub in_after: bool,
}

impl HistoryView {
    /// Number of changes that the page leaves out.
    pub(crate) fn left_out(&self) -> u64 {
        self.total.saturating_sub(self.changes.len() as u64)
    }
}

/// Compares two texts word by word. Long unchanged parts are shortened.
#[must_use]
pub fn text_difference(before: &str, after: &str) -> Vec<TextPart> {
    let (before, after) = (words(before), words(after));
    let start = before.iter().zip(&after).take_while(|(one, other)| one == other).count();
    let from_end = before[start..].iter().rev().zip(after[start..].iter().rev());
    let end = from_end.take_while(|(one, other)| one == other).count();
    let mut parts = Vec::new();
    push(&mut parts, &before[..start], true, true);
    push_changes(&mut parts, &before[start..before.len() - end], &after[start..after.len() - end]);
    push(&mut parts, &before[before.len() - end..], true, true);
    for part in parts.iter_mut().filter(|part| part.in_before && part.in_after) {
        let chars: Vec<char> = part.text.chars().collect();
        if chars.len() > 3 * CONTEXT_CHARS {
            let (head, tail) = (&chars[..CONTEXT_CHARS], &chars[chars.len() - CONTEXT_CHARS..]);
            part.text = head.iter().chain(&[' ', '…', ' ']).chain(tail).collect();
        }
    }
    parts
}

/// Keeps the longest common subsequence of the words, and marks the others.
fn push_changes(parts: &mut Vec<TextPart>, before: &[&str], after: &[&str]) {
    let (mut old, mut new) = (0, 0);
    if before.len().saturating_mul(after.len()) <= MAX_WORD_PAIRS {
        let cell = |row: usize, column: usize| row * (after.len() + 1) + column;
        let mut common = vec![0_u32; cell(before.len() + 1, 0)];
        for (row, one) in before.iter().enumerate().rev() {
            for (column, other) in after.iter().enumerate().rev() {
                common[cell(row, column)] = if one == other {
                    common[cell(row + 1, column + 1)] + 1
                } else {
                    common[cell(row + 1, column)].max(common[cell(row, column + 1)])
                };
            }
        }
        while old < before.len() && new < after.len() {
            let is_same = before[old] == after[new];
            let in_before = is_same || common[cell(old + 1, new)] >= common[cell(old, new + 1)];
            let in_after = is_same || !in_before;
            push(parts, &[if in_before { before[old] } else { after[new] }], in_before, in_after);
            old += usize::from(in_before);
            new += usize::from(in_after);
        }
    }
    push(parts, &before[old..], true, false);
    push(parts, &after[new..], false, true);
}

fn push(parts: &mut Vec<TextPart>, words: &[&str], in_before: bool, in_after: bool) {
    if words.is_empty() {
        return;
    }
    match parts.last_mut() {
        Some(last) if (last.in_before, last.in_after) == (in_before, in_after) => {
            last.text.extend(words.iter().copied());
        }
        _ => parts.push(TextPart { text: words.concat(), in_before, in_after }),
    }
}

/// Japanese and Chinese have no spaces, so their texts are split into clauses.
fn words(text: &str) -> Vec<&str> {
    text.split_inclusive(|sign: char| sign.is_whitespace() || "。、，！？".contains(sign)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marked(before: &str, after: &str) -> String {
        let mark = |part: TextPart| match (part.in_before, part.in_after) {
            (true, false) => format!("[-{}]", part.text),
            (false, true) => format!("[+{}]", part.text),
            _ => part.text,
        };
        text_difference(before, after).into_iter().map(mark).collect()
    }

    #[test]
    fn changed_words_and_clauses_are_marked() {
        assert_eq!(marked("a b c d e", "a x c e"), "a [-b ][+x ]c [-d ]e");
        assert_eq!(
            marked("新作です。見てね。", "再投稿です。見てね。"),
            "[-新作です。][+再投稿です。]見てね。"
        );
        assert_eq!(marked("", "new"), "[+new]");
        assert_eq!(marked("a a ", "a "), "a [-a ]");
    }

    #[test]
    fn long_unchanged_parts_are_shortened() {
        let same = "word ".repeat(500);
        let text = marked(&format!("{same}old"), &format!("{same}new"));
        assert!(text.len() < 200 && text.ends_with("[-old][+new]"), "{text}");
    }

    #[test]
    fn a_large_change_is_one_replacement() {
        assert_eq!(text_difference(&"a ".repeat(1_000), &"b ".repeat(1_000)).len(), 2);
    }
}
