//! Rules for the names of accounts.

use super::AccountError;

/// Length of a name in characters.
pub(super) const NAME: std::ops::RangeInclusive<usize> = 2..=32;

/// Allows letters and digits of any script. A single separator is allowed between two of them.
pub(super) fn check_name(name: &str) -> Result<&str, AccountError> {
    let name = name.trim();
    let letters: Vec<char> = name.chars().collect();
    let joins = |letter: char| matches!(letter, ' ' | '.' | '-' | '_');
    let fits = NAME.contains(&letters.len())
        && letters.iter().all(|letter| letter.is_alphanumeric() || joins(*letter))
        && letters.windows(2).all(|pair| !(joins(pair[0]) && joins(pair[1])))
        && letters.first().is_some_and(|first| !joins(*first))
        && letters.last().is_some_and(|last| !joins(*last));
    if fits { Ok(name) } else { Err(AccountError::Name) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_can_have_letters_of_any_script() {
        for name in ["tanuki", "豆腐工場P", "a.b-c_d e", " ab "] {
            assert!(check_name(name).is_ok(), "{name}");
        }
        for name in
            ["a", "", "-ab", "ab-", "a--b", "a<b", "a\u{202e}b", "a\nb", &"x".repeat(33), "a@b", "..."]
        {
            assert!(check_name(name).is_err(), "{name}");
        }
    }
}
