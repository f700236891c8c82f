//! Splits titles, tags and names into tokens for the search.
//!
//! Latin text is split into words. Chinese, Japanese and Korean have no spaces between words, so each character and each pair
//! of neighbouring characters is a token. A search looks for a phrase of these tokens. For such scripts, word boundaries would
//! need a dictionary (Unicode UAX #29); pairs do not.

use unicode_normalization::UnicodeNormalization;

/// A token and its position. A character and the pair that starts with it have the same position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Token {
    /// Normalised text.
    pub text: String,
    /// Number of words and characters before it.
    pub place: usize,
}

/// Normalises compatibility forms, case and kana, so that ｶﾞ, ガ and が are equal (Unicode NFKC).
#[must_use]
pub fn fold(text: &str) -> String {
    text.nfkc().flat_map(char::to_lowercase).map(hiragana).collect()
}

/// All tokens of a text, for the search index.
#[must_use]
pub fn tokens(text: &str) -> Vec<Token> {
    read(text, true)
}

/// The tokens for a search. All of them must occur in this order. Uses pairs for two or more characters.
#[must_use]
pub fn phrase(text: &str) -> Vec<Token> {
    read(text, false)
}

fn read(text: &str, all: bool) -> Vec<Token> {
    let letters: Vec<char> = fold(text).chars().collect();
    let (mut found, mut place, mut at) = (Vec::new(), 0, 0);
    while let Some(letter) = letters.get(at).copied() {
        if is_unspaced(letter) {
            let next = letters.get(at + 1).copied().filter(|next| is_unspaced(*next));
            let follows = at > 0 && is_unspaced(letters[at - 1]);
            // The last character of a group is part of the pair before it.
            if all || (next.is_none() && !follows) {
                found.push(Token { text: letter.to_string(), place });
            }
            if let Some(next) = next {
                found.push(Token { text: String::from_iter([letter, next]), place });
            }
            at += 1;
        } else if letter.is_alphanumeric() {
            let rest = letters[at..].iter();
            let word: String = rest.take_while(|c| c.is_alphanumeric() && !is_unspaced(**c)).collect();
            at += word.chars().count();
            found.push(Token { text: word, place });
        } else {
            at += 1;
            continue;
        }
        place += 1;
    }
    found
}

fn hiragana(letter: char) -> char {
    match letter {
        'ァ'..='ヶ' => char::from_u32(u32::from(letter) - 0x60).unwrap_or(letter),
        _ => letter,
    }
}

/// Whether a character belongs to a script without spaces between words.
fn is_unspaced(letter: char) -> bool {
    matches!(letter,
        '々' | '〆' | '〇' | '\u{3041}'..='\u{3096}' | '\u{30a1}'..='\u{30fa}' | 'ー' | '\u{31f0}'..='\u{31ff}'
        | '\u{3400}'..='\u{4dbf}' | '\u{4e00}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}'
        | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{3134f}')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(tokens: &[Token]) -> String {
        tokens.iter().map(|token| format!("{}{} ", token.text, token.place)).collect()
    }

    #[test]
    fn latin_text_gives_words_and_other_scripts_give_characters_and_pairs() {
        assert_eq!(text(&tokens("【音MAD】Piano, 3時間")), "音0 mad1 piano2 33 時4 時間4 間5 ");
        assert_eq!(text(&phrase("音MAD")), "音0 mad1 ");
        assert_eq!(text(&phrase("自動販売機")), "自動0 動販1 販売2 売機3 ");
        assert_eq!(text(&phrase("猫")), "猫0 ");
        assert_eq!(text(&phrase("🎹 -- ")), "");
    }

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
