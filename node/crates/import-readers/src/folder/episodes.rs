//! Keeps the numbers of a series' episodes in their titles.

use horahora_system::text::fold;

use super::metadata::{Field, Metadata};

/// The numbers in a name such as `Show - s01e02`, in their usual form: `S01E02`.
#[must_use]
pub fn episode_numbers(name: &str) -> Option<String> {
    let name = fold(name);
    let at = |start: usize| {
        let (season, rest) = leading_number(&name[start + 1..])?;
        let (episode, _) = leading_number(rest.strip_prefix('e')?)?;
        let is_word = !name[..start].ends_with(|letter: char| letter.is_ascii_alphanumeric());
        is_word.then(|| numbers(season, episode))
    };
    name.match_indices('s').find_map(|(start, _)| at(start))
}

/// The show and the numbers that a side file states: `Show S01E02`.
pub(super) fn label(metadata: &Metadata) -> Option<String> {
    let number = |field| metadata.text(field)?.parse::<u32>().ok();
    let numbers = numbers(number(Field::SeasonNumber).unwrap_or(1), number(Field::EpisodeNumber)?);
    Some(with_show(metadata, numbers))
}

/// Puts the numbers of the side file, or else those of the file's name, in front of a title that has none.
pub(super) fn complete_title(metadata: &mut Metadata, stem: &str) {
    let title = metadata.text(Field::Title).unwrap_or_else(|| stem.to_owned());
    let label = label(metadata).or_else(|| Some(with_show(metadata, episode_numbers(stem)?)));
    if let Some(label) = label.filter(|_| episode_numbers(&title).is_none()) {
        metadata.set(Field::Title, format!("{label} {title}"));
    }
}

fn with_show(metadata: &Metadata, numbers: String) -> String {
    match metadata.text(Field::Series) {
        Some(show) => format!("{show} {numbers}"),
        None => numbers,
    }
}

fn numbers(season: u32, episode: u32) -> String {
    format!("S{season:02}E{episode:02}")
}

fn leading_number(text: &str) -> Option<(u32, &str)> {
    let end = text.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(text.len());
    Some((text[..end].parse().ok()?, &text[end..]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::folder::nfo;

    #[test]
    fn titles_keep_the_numbers_of_their_episodes() {
        let numbered = "<showtitle>Show</showtitle><season>1</season><episode>2</episode>";
        for (elements, stem, expected) in [
            (format!("<title>Pilot</title>{numbered}"), "a", Some("Show S01E02 Pilot")),
            (format!("<title>S01E02: Pilot</title>{numbered}"), "a", Some("S01E02: Pilot")),
            ("<episode>12</episode>".to_owned(), "Finale", Some("S01E12 Finale")),
            ("<title>Pilot</title>".to_owned(), "show.s1e2.1080p", Some("S01E02 Pilot")),
            ("<title>Pilot</title><episode>-1</episode>".to_owned(), "glass1e2", Some("Pilot")),
            (String::new(), "Show - S01E02", None),
        ] {
            let mut metadata = nfo::read(&format!("<episodedetails>{elements}</episodedetails>")).unwrap();
            complete_title(&mut metadata, stem);
            assert_eq!(metadata.get(Field::Title), expected, "{elements}");
        }
    }
}
