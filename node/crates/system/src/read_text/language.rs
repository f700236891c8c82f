//! Uses the language in a file name to detect the encoding. The name may also give the wrong language.

use encoding_rs::{BIG5, EUC_KR, Encoding, GBK};

/// Number of Korean or Chinese characters from which a text is certainly not in another language.
const CERTAIN: usize = 4;

/// Chooses between the encoding guessed from the text alone (`free`) and the one guessed with the language of `domain`
/// (`hinted`). East Asian encodings use the same bytes, so each of them can turn the text of another into wrong characters.
pub(super) fn choose(
    bytes: &[u8],
    domain: &[u8],
    free: &'static Encoding,
    hinted: &'static Encoding,
) -> &'static Encoding {
    let is_chinese = matches!(domain, b"cn" | b"tw");
    if free == hinted || !(is_chinese || matches!(domain, b"jp" | b"kr")) {
        return hinted;
    }
    let [free_script, hinted_script] = [free, hinted].map(|encoding| Script::of(bytes, encoding));
    let is_free = if is_chinese {
        free == GBK || free == BIG5 || free_script.is_alphabet()
    } else {
        !hinted_script.is_alphabet() && (free_script.is_alphabet() || free_script.han >= CERTAIN)
    };
    if is_free { free } else { hinted }
}

/// Numbers of characters in a decoded text.
#[derive(Default)]
struct Script {
    kana: usize,
    hangul: usize,
    han: usize,
    /// Characters that real texts hardly contain.
    odd: usize,
}

impl Script {
    fn of(bytes: &[u8], encoding: &'static Encoding) -> Self {
        let mut script = Self::default();
        for letter in encoding.decode_without_bom_handling(bytes).0.chars() {
            match letter {
                '\u{3041}'..='\u{30fe}' => script.kana += 1,
                '가'..='힣' if is_common(letter) => script.hangul += 1,
                '\u{4e00}'..='\u{9fff}' => script.han += 1,
                // Half-width kana, single letters of Hangul, and private characters.
                '가'..='힣'
                | '\u{3131}'..='\u{318e}'
                | '\u{e000}'..='\u{f8ff}'
                | '\u{ff61}'..='\u{ff9f}'
                | '\u{fffd}' => {
                    script.odd += 1;
                }
                _ => {}
            }
        }
        script
    }

    /// Whether the text certainly is Japanese or Korean.
    fn is_alphabet(&self) -> bool {
        (self.kana > self.odd && self.hangul == 0)
            || (self.hangul >= CERTAIN + self.odd && self.han == 0 && self.kana == 0)
    }
}

/// Whether a syllable belongs to the 2,350 of the Korean standard. Korean texts hardly use the others.
fn is_common(syllable: char) -> bool {
    let mut text = [0; 4];
    let (bytes, ..) = EUC_KR.encode(syllable.encode_utf8(&mut text));
    matches!(*bytes, [0xb0..=0xc8, 0xa1..=0xfe])
}

/// The top-level domain of a country where the language is spoken. The detector uses it to guess the encoding.
pub(super) fn domain_of(language: &str) -> Option<&'static [u8]> {
    let language = language.to_ascii_lowercase();
    let traditional =
        ["tw", "hk", "mo", "hant"].iter().any(|part| language.split(['-', '_']).any(|own| own == *part));
    Some(match language.split(['-', '_']).next().unwrap_or_default() {
        "ja" | "jpn" | "jp" => b"jp",
        "zh" | "chi" | "zho" | "cht" | "tc" if traditional || matches!(&*language, "cht" | "tc") => b"tw",
        "zh" | "chi" | "zho" | "chs" | "sc" | "cn" => b"cn",
        "ko" | "kor" | "kr" => b"kr",
        "ru" | "rus" => b"ru",
        "uk" | "ukr" => b"ua",
        "bg" | "bul" => b"bg",
        "el" | "ell" | "gre" => b"gr",
        "he" | "heb" | "iw" => b"il",
        "ar" | "ara" => b"sa",
        "fa" | "per" | "fas" => b"ir",
        "th" | "tha" => b"th",
        "vi" | "vie" => b"vn",
        "tr" | "tur" => b"tr",
        "pl" | "pol" => b"pl",
        "cs" | "cze" | "ces" => b"cz",
        "hu" | "hun" => b"hu",
        "lt" | "lit" => b"lt",
        "lv" | "lav" => b"lv",
        "et" | "est" => b"ee",
        "de" | "deu" | "ger" => b"de",
        "fr" | "fra" | "fre" => b"fr",
        "es" | "spa" => b"es",
        "pt" | "por" => b"pt",
        "it" | "ita" => b"it",
        _ => return None,
    })
}
