//! Splits texts into tokens for the index.
//!
//! Text with spaces is split into words and numbers, so that `PC98` equals `PC-98`. In scripts without spaces, each character
//! and each pair of neighbouring characters is a token, and a search looks for a phrase of pairs. Word boundaries would need a
//! dictionary (Unicode UAX #29); pairs do not.

use std::ops::Range;

use horahora_system::text::fold;
use unicode_normalization::char::is_combining_mark;

use super::{english, letters};

/// Prefix of a token with its accents and its form of a character. All prefixes sort before every word.
const WRITTEN: char = '!';
/// Prefix of a stem that differs from its word.
pub(super) const STEM: char = '*';
/// Prefix of neighbouring words that are written as one.
pub(super) const JOINED: char = '+';
/// Maximum number of words that are joined across spaces.
pub(super) const MAX_JOINED_WORDS: usize = 3;
/// Maximum number of words that are joined across punctuation, as in `S.T.A.L.K.E.R.`
const MAX_COMPOUND_WORDS: usize = 8;
/// The only invisible character that separates words.
const ZERO_WIDTH_SPACE: char = '\u{200b}';

/// The kind of field that tokens are for. Texts are long, so they get fewer tokens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// A title, a tag or a creator's name.
    Name,
    /// Descriptions, subtitles, danmaku and comments.
    Text,
}

/// A word, a number, or one character of a script without spaces.
#[derive(Debug)]
pub(super) struct Unit {
    /// Normalised text.
    pub(super) text: String,
    /// The text with its accents and its form of a character, if that differs.
    written: Option<String>,
    /// Position in the original text.
    pub(super) bytes: Range<usize>,
    pub(super) class: Class,
    /// The separator before this unit.
    gap: Gap,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    Letters,
    Digits,
    Unspaced,
}

/// The widest separator between two units.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Gap {
    Nothing,
    Punctuation,
    Space,
}

/// A token and its position. A character and the pair that starts with it have the same position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Token {
    pub(super) text: String,
    /// Number of units before the token.
    pub(super) place: usize,
    /// Number of units that the token covers.
    pub(super) units: usize,
}

impl Token {
    pub(super) fn new(text: String, place: usize) -> Self {
        Self { text, place, units: 1 }
    }
}

/// All tokens of a text, for the index. Equal tokens are in ascending order.
pub(super) fn all(units: &[Unit], source: Source) -> Vec<Token> {
    of_some(units, source, |_| true)
}

/// The tokens of a sentence that can equal one of `wanted`. Stems take long, and keep the first letter of their word.
pub(super) fn candidates<'a>(units: &[Unit], wanted: impl Iterator<Item = &'a Token>) -> Vec<Token> {
    let initial = |token: &Token| token.text.trim_start_matches([STEM, JOINED]).chars().next();
    let initials: Vec<char> = wanted.filter_map(initial).collect();
    of_some(units, Source::Text, |unit| unit.text.starts_with(&initials[..]))
}

fn of_some(units: &[Unit], source: Source, is_wanted: impl Fn(&Unit) -> bool) -> Vec<Token> {
    let mut tokens = written(units, source);
    for (place, unit) in units.iter().enumerate().filter(|(_, unit)| is_wanted(unit)) {
        tokens.push(Token::new(unit.text.clone(), place));
        tokens.extend(pair(units, place));
        if unit.class != Class::Letters {
            continue;
        }
        let stem = english::stem(&unit.text);
        if stem != unit.text {
            tokens.push(Token::new(format!("{STEM}{stem}"), place));
        }
        let runs = (2..=MAX_COMPOUND_WORDS).map_while(|length| units.get(place..place + length));
        for words in runs.take_while(|words| can_join(words, source)) {
            let text = words.iter().fold(JOINED.to_string(), |text, word| text + word.text.as_str());
            tokens.push(Token { text, place, units: words.len() });
        }
    }
    tokens
}

fn can_join(words: &[Unit], source: Source) -> bool {
    let allows_spaces = source == Source::Name && words.len() <= MAX_JOINED_WORDS;
    words[1..].iter().all(|word| word.class == Class::Letters && (allows_spaces || word.gap != Gap::Space))
}

/// The tokens that show an exact match. Texts have them only where normalisation changed a unit.
pub(super) fn written(units: &[Unit], source: Source) -> Vec<Token> {
    let mut tokens = Vec::new();
    for (place, unit) in units.iter().enumerate() {
        if let Some(text) = unit.written.as_ref().or((source == Source::Name).then_some(&unit.text)) {
            tokens.push(Token::new(format!("{WRITTEN}{text}"), place));
        }
    }
    tokens
}

/// The words that mix letters and digits, such as `pc98`. As tokens of their own, they can be found by their beginning.
pub(super) fn mixed_words(text: &str) -> Vec<Token> {
    let is_joined = |first: &Unit, second: &Unit| {
        second.gap == Gap::Nothing && first.class != Class::Unspaced && second.class != Class::Unspaced
    };
    let (units, mut words, mut place) = (units(text), Vec::new(), 0);
    for parts in units.chunk_by(is_joined) {
        if parts.len() > 1 {
            let text = parts.iter().map(|part| part.text.as_str()).collect();
            words.push(Token { text, place, units: parts.len() });
        }
        place += parts.len();
    }
    words
}

/// The tokens for a search in titles, tags and names. All of them must occur at these positions.
pub(super) fn phrase(text: &str) -> Vec<Token> {
    covering(&units(text), Source::Name)
}

/// The tokens for a search in sentences. Pairs overlap as little as possible, because each one has many positions to read.
pub(super) fn sparse_phrase(text: &str) -> Vec<Token> {
    covering(&units(text), Source::Text)
}

/// The characters that belong to no word, such as `★`. Only neighbours have consecutive positions.
pub(super) fn symbols(text: &str) -> Vec<Token> {
    let folded = fold(text);
    // Variation selectors are invisible, so both forms of an emoji are equal.
    let visible = folded.chars().filter(|letter| !letter.is_whitespace() && !letters::is_invisible(*letter));
    let letters = visible.filter(|letter| !is_combining_mark(*letter));
    let symbols = letters.enumerate().filter(|(_, letter)| class_of(*letter).is_none());
    symbols.map(|(place, letter)| Token::new(letter.to_string(), place)).collect()
}

/// Whether a text has only dashes, brackets, quotes and similar separators.
pub(super) fn is_punctuation(text: &str) -> bool {
    fold(text).chars().all(|letter| {
        letter.is_ascii_punctuation()
            || letters::is_invisible(letter)
            || matches!(letter, '«' | '»' | '·' | '・' | '、' | '。' | '\u{2010}'..='\u{2027}' | '\u{3008}'..='\u{301f}')
    })
}

pub(super) fn units(text: &str) -> Vec<Unit> {
    let (mut units, mut gap) = (Vec::<Unit>::new(), Gap::Space);
    let mut add = |letter: char, bytes: Range<usize>| {
        // An accent remains here if Unicode has no letter that includes it.
        let is_ignored = |letter| letters::is_invisible(letter) || letters::is_accent(letter);
        if !letter.is_ascii() && letter != ZERO_WIDTH_SPACE && is_ignored(letter) {
            return;
        }
        let Some(class) = class_of(letter) else {
            gap = gap.max(if letter.is_whitespace() { Gap::Space } else { Gap::Punctuation });
            return;
        };
        match units.last_mut() {
            Some(last) if gap == Gap::Nothing && last.class == class && class != Class::Unspaced => {
                last.text.push(letter);
                last.bytes.end = bytes.end;
            }
            _ => units.push(Unit { text: letter.to_string(), written: None, bytes, class, gap }),
        }
        gap = Gap::Nothing;
    };
    let mut letters = text.char_indices().peekable();
    while let Some((start, letter)) = letters.next() {
        let mut end = start + letter.len_utf8();
        while let Some((at, mark)) = letters.next_if(|(_, next)| is_attached(*next)) {
            end = at + mark.len_utf8();
        }
        if end - start == 1 {
            add(letter.to_ascii_lowercase(), start..end);
        } else {
            for folded in fold(&text[start..end]).chars() {
                add(folded, start..end);
            }
        }
    }
    for unit in units.iter_mut().filter(|unit| !unit.text.is_ascii()) {
        let plain = match unit.class {
            Class::Unspaced => unit.text.chars().map(letters::common_form).collect(),
            Class::Letters | Class::Digits => letters::unaccented(&unit.text),
        };
        if plain != unit.text {
            unit.written = Some(std::mem::replace(&mut unit.text, plain));
        }
    }
    units
}

/// The tokens that a field must have at these positions to contain the units.
pub(super) fn covering(units: &[Unit], source: Source) -> Vec<Token> {
    let (mut tokens, mut covered) = (Vec::new(), 0);
    for (place, unit) in units.iter().enumerate() {
        let is_new = place >= covered;
        if let Some(token) = pair(units, place) {
            if is_new || source == Source::Name || pair(units, place + 1).is_none() {
                tokens.push(token);
                covered = place + 2;
            }
        } else if is_new {
            tokens.push(Token::new(unit.text.clone(), place));
        }
    }
    tokens
}

/// Pairs span separators: subtitles break their lines within words, and people leave out commas and middle dots.
fn pair(units: &[Unit], place: usize) -> Option<Token> {
    let (first, second) = (units.get(place)?, units.get(place + 1)?);
    let is_pair = first.class == Class::Unspaced && second.class == Class::Unspaced;
    is_pair.then(|| Token { text: [first.text.as_str(), second.text.as_str()].concat(), place, units: 2 })
}

/// Whether normalisation can join a character with the one before it: accents, half-width voicing marks and Hangul jamo.
fn is_attached(letter: char) -> bool {
    !letter.is_ascii()
        && (is_combining_mark(letter) || matches!(letter, '\u{ff9e}' | '\u{ff9f}' | '\u{1160}'..='\u{11ff}'))
}

fn class_of(letter: char) -> Option<Class> {
    match letter {
        // Japanese, Chinese and Korean.
        '々' | '〆' | '〇' | '\u{3041}'..='\u{3096}' | '\u{30a1}'..='\u{30fa}' | 'ー' | '\u{31f0}'..='\u{31ff}'
        | '\u{3400}'..='\u{4dbf}' | '\u{4e00}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}'
        | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{3134f}'
        // Thai, Lao, Burmese and Khmer.
        | '\u{0e01}'..='\u{0edf}' | '\u{1000}'..='\u{103f}' | '\u{1780}'..='\u{17d3}' => Some(Class::Unspaced),
        // Apostrophes that Unicode counts as letters.
        'ʻ' | 'ʼ' => None,
        _ if letter.is_numeric() => Some(Class::Digits),
        _ => letter.is_alphabetic().then_some(Class::Letters),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(tokens: &[Token]) -> String {
        tokens.iter().map(|token| format!("{}{}", token.text, token.place)).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn latin_text_gives_words_and_other_scripts_give_characters_and_pairs() {
        let tokens = all(&units("【音MAD】Lo-fi cafés, 3日目"), Source::Text);
        assert_eq!(
            text(&tokens),
            "!cafés4 音0 mad1 +madlo1 +madlofi1 lo2 +lofi2 fi3 cafes4 *cafe4 35 日6 日目6 目7"
        );
        assert_eq!(text(&phrase("日本の春山")), "日本0 本の1 の春2 春山3");
        assert_eq!(text(&sparse_phrase("日本の春山")), "日本0 の春2 春山3");
        assert_eq!(text(&phrase("猫 🎹 --")), "猫0");
    }

    #[test]
    fn spellings_of_a_word_have_the_same_tokens() {
        for (one, other) in [
            ("PC98", "ｐｃ-98"),
            ("ﾊﾞﾙ", "ばる"),
            ("cafe\u{301}", "CAFÉ"),
            ("Œuvre", "oeuvre"),
            ("発發", "发发"),
            ("שָׁלוֹם", "שלום"),
        ] {
            assert_eq!(phrase(one), phrase(other), "{one}");
        }
    }
}
