//! The order of names in lists.

use horahora_system::text::fold;

/// Maximum length of a sort name in bytes. Longer titles rarely differ only after it.
const MAX_NAME_BYTES: usize = 96;
/// Number of digits to which numbers are padded with zeros, so that part 2 comes before part 10.
const DIGITS: usize = 10;

/// The text by which a title or name is sorted: without case and leading punctuation, and with numbers in their order.
#[must_use]
pub fn sort_name(name: &str) -> String {
    let folded = fold(name);
    let plain = folded.trim_start_matches(|letter: char| !letter.is_alphanumeric());
    let (mut sorted, mut rest) = (String::new(), if plain.is_empty() { folded.as_str() } else { plain });
    while let Some(letter) = rest.chars().next().filter(|_| sorted.len() < MAX_NAME_BYTES) {
        let digits = rest.len() - rest.trim_start_matches(|letter: char| letter.is_ascii_digit()).len();
        if digits > 0 {
            sorted.extend(std::iter::repeat_n('0', DIGITS.saturating_sub(digits)));
            sorted.push_str(&rest[..digits]);
            rest = &rest[digits..];
        } else {
            sorted.push(letter);
            rest = &rest[letter.len_utf8()..];
        }
    }
    sorted.truncate(sorted.floor_char_boundary(MAX_NAME_BYTES));
    sorted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_sorted_as_people_expect() {
        let names = ["!!!", "Part 2", "part 10", "《雨季》", "【音MAD】真夜中"];
        assert!(names.map(sort_name).is_sorted(), "{:?}", names.map(sort_name));
        assert_eq!([sort_name(""), sort_name("【Ａ】")], ["", "a】"]);
        assert!(sort_name(&"音9".repeat(99)).len() <= MAX_NAME_BYTES);
    }
}
