//! The natural order of names: numbers count by their value, and case, width and punctuation do not count.

use horahora_import_readers::episode_numbers;
use horahora_system::text::fold;

/// The text by which a file is sorted. The `episode` of its side file counts if the name has no such numbers.
pub(super) fn file_key(name: &str, episode: Option<&str>) -> String {
    let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
    match episode.filter(|_| episode_numbers(stem).is_none()) {
        Some(episode) => natural_key(&format!("{episode} {stem}")),
        None => natural_key(stem),
    }
}

/// Words and numbers with one space after each. A number starts with its length, so a longer one comes later.
pub(super) fn natural_key(name: &str) -> String {
    let letters: Vec<char> = fold(name).chars().collect();
    let kind = |letter: &char| (letter.is_ascii_digit(), letter.is_alphanumeric());
    let part = |run: &[char]| {
        let text: String = run.iter().collect();
        let number = text.trim_start_matches('0');
        match kind(&run[0]) {
            (true, _) => format!("{:03}{number} ", number.len()),
            (false, true) => format!("{text} "),
            (false, false) => String::new(),
        }
    };
    letters.chunk_by(|one, next| kind(one) == kind(next)).map(part).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_in_the_order_that_people_expect() {
        let files = [
            ("2.mp4", None),
            ("010.mp4", None),
            ("clip.mp4", None),
            ("Clip (2).mp4", None),
            ("CLIP_10.mp4", None),
            ("Show - S01E01 - Pilot.mkv", Some("Show S09E09")),
            ("show.s1e2.mkv", None),
            ("Zebra.mkv", Some("Show S01E03")),
            ("Apple.mkv", Some("Show S01E10")),
            ("Show S02E01.mkv", None),
            ("第２話.mp4", None),
            ("第10話.mp4", None),
        ];
        let keys = files.map(|(name, episode)| file_key(name, episode));
        assert!(keys.is_sorted_by(|one, next| one < next), "{keys:?}");
    }
}
