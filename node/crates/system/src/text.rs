//! Normalises text, so that variants of a character compare as equal.

use unicode_normalization::UnicodeNormalization;

/// Normalises compatibility forms, case and kana, so that ｶﾞ, ガ and が are equal (Unicode NFKC).
#[must_use]
pub fn fold(text: &str) -> String {
    text.nfkc().flat_map(char::to_lowercase).map(hiragana).collect()
}

fn hiragana(letter: char) -> char {
    match letter {
        'ァ'..='ヶ' => char::from_u32(u32::from(letter) - 0x60).unwrap_or(letter),
        _ => letter,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variants_of_a_character_are_equal() {
        for (one, other) in [
            ("ﾆｺﾆｺ", "ニコニコ"),
            ("ニコニコ", "にこにこ"),
            ("ＰＩＡＮＯ", "piano"),
            ("ﾊﾞﾙ", "ばる"),
            ("Straße", "straße"),
        ] {
            assert_eq!(fold(one), fold(other), "{one}");
        }
        assert_eq!(fold("ヴァー"), "ゔぁー");
    }
}
