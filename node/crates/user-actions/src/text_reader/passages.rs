//! Converts the files of a video to passages for the search, and reads the site's counts.

use horahora_ledger::catalogue::site_counts::SiteCounts;
use horahora_search::{Passage, TextKind};
use horahora_subtitles::{
    danmaku, replies,
    texts::{output, plain},
};
use horahora_system::read_text;
use serde_json::Value;

use super::files::Contents;

/// Larger counts are errors, and JavaScript could not represent them exactly.
const MAX_COUNT: f64 = 1e15;
/// Rolling captions show at most this many lines at once (CEA-608).
const MAX_ROLLING_LINES: usize = 4;

/// All passages of a video. The most useful ones come first, because the search limits their size.
pub(super) fn all(contents: &Contents, posts: Vec<Passage>) -> Vec<Passage> {
    let mut all =
        vec![Passage { kind: TextKind::Description, at_ms: None, text: contents.description.clone() }];
    for file in &contents.subtitles {
        all.extend(subtitles(&String::from_utf8_lossy(file)));
    }
    all.extend(posts);
    for reply in replies::read(&contents.infos) {
        all.push(Passage { kind: TextKind::Comment, at_ms: None, text: reply.text });
    }
    let tracks = contents.danmaku.iter().filter_map(|file| danmaku::read(file)).collect();
    for comment in danmaku::merge(tracks).comments {
        all.push(Passage { kind: TextKind::Danmaku, at_ms: Some(comment.t_ms), text: comment.text });
    }
    for passage in &mut all {
        passage.text.retain(|letter| letter != '\u{200b}');
    }
    all.retain(|passage| !passage.text.trim().is_empty());
    all
}

/// The counts of the latest `info.json` that has any.
pub(super) fn counts(infos: &[Vec<u8>]) -> Option<SiteCounts> {
    infos.iter().find_map(|info| {
        let info = read_text::json(info).ok()?;
        let counts = SiteCounts { views: count(&info["view_count"]), likes: count(&info["like_count"]) };
        (counts != SiteCounts::default()).then_some(counts)
    })
}

/// Other programs also write counts as decimals or as text.
fn count(value: &Value) -> Option<u64> {
    let number = value.as_f64().or_else(|| value.as_str()?.trim().replace(',', "").parse().ok())?;
    (0.0..MAX_COUNT).contains(&number).then_some(number as u64)
}

/// One passage per cue. Automatic captions repeat each line in the next cues, so only its first cue counts.
fn subtitles(webvtt: &str) -> Vec<Passage> {
    let (mut passages, mut previous) = (Vec::new(), Vec::<String>::new());
    // YouTube writes an empty line of a cue as a space.
    for cue in output::read(&webvtt.replace("\n \n", "\n")) {
        let mut lines: Vec<String> = cue.text.lines().map(plain).collect();
        lines.retain(|line| !line.is_empty());
        let repeated = (1..=lines.len().min(previous.len()).min(MAX_ROLLING_LINES))
            .rfind(|count| previous.ends_with(&lines[..*count]))
            .unwrap_or(0);
        if repeated < lines.len() {
            let text = joined(&lines[repeated..]);
            passages.push(Passage { kind: TextKind::Subtitles, at_ms: Some(cue.start), text });
        }
        previous = lines;
    }
    passages
}

/// Joins the lines of a cue. Japanese and Chinese break lines within words, so they get no space.
fn joined(lines: &[String]) -> String {
    let has_no_spaces = |letter: char| ('\u{3000}'..='\u{9fff}').contains(&letter);
    let mut text = String::new();
    for line in lines {
        let continues = text.ends_with(has_no_spaces) && line.starts_with(has_no_spaces);
        if !text.is_empty() && !continues {
            text.push(' ');
        }
        text.push_str(line);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_passages(webvtt: &str, expected: &[(u64, &str)]) {
        let passages = subtitles(webvtt);
        let found: Vec<_> = passages.iter().map(|one| (one.at_ms.unwrap(), one.text.as_str())).collect();
        assert_eq!(found, expected);
    }

    #[test]
    fn rolling_captions_give_each_line_once_at_its_first_time() {
        let webvtt = "WEBVTT\n\n00:01.000 --> 00:02.000\n \nhello<00:01.500><c> world</c>\n\n\
            00:02.000 --> 00:02.010\nhello world\n \n\n00:02.010 --> 00:04.000\nhello world\nsalt &amp; pepper\n";
        assert_passages(webvtt, &[(1_000, "hello world"), (2_010, "salt & pepper")]);
    }

    #[test]
    fn line_breaks_do_not_split_japanese_words() {
        let webvtt = "WEBVTT\n\n00:01.000 --> 00:02.000\n自動\n販売機\n\n00:03.000 --> 00:04.000\none\ntwo\n";
        assert_passages(webvtt, &[(1_000, "自動販売機"), (3_000, "one two")]);
    }

    #[test]
    fn counts_come_from_the_latest_file_that_has_valid_ones() {
        let infos = ["damaged", r#"{"view_count": -1}"#, r#"{"view_count": "784,325", "like_count": 12.0}"#];
        let infos = infos.map(|info| info.as_bytes().to_vec());
        assert_eq!(counts(&infos), Some(SiteCounts { views: Some(784_325), likes: Some(12) }));
        assert_eq!(counts(&infos[..2]), None);
    }

    #[test]
    fn readings_and_invisible_characters_do_not_split_words() {
        let webvtt = "WEBVTT\n\n00:01.000 --> 00:02.000\n<ruby>東京<rt>とうきょう</rt></ruby>タワー\n\n\
            00:03.000 --> 00:04.000\nmoon\u{200b}li&#x200B;ght <ruby>月<rt.small><b>つき</b></ruby>光\n";
        assert_passages(webvtt, &[(1_000, "東京タワー"), (3_000, "moonlight 月光")]);
    }
}
