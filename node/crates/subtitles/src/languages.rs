//! Codes and names of languages, also as people and sites write them.

use std::sync::LazyLock;

use isolang::Language;

/// Language code for an unknown language. Source: ISO 639-2.
pub const UNKNOWN: &str = "und";
/// Bilibili's prefix for automatic captions.
pub const AUTOMATIC: &str = "ai-";

/// Codes that people write instead of the standard ones, withdrawn codes, and the bibliographic codes that Matroska uses.
#[rustfmt::skip]
const ALIASES: [(&str, &str); 33] = [
    ("big5", "zh-Hant"), ("chs", "zh-Hans"), ("cht", "zh-Hant"), ("cn", "zh"), ("cz", "cs"), ("jap", "ja"), ("jp", "ja"),
    ("kr", "ko"), ("pob", "pt-BR"), ("sc", "zh-Hans"), ("tc", "zh-Hant"), ("iw", "he"), ("ji", "yi"),
    ("alb", "sqi"), ("arm", "hye"), ("baq", "eus"), ("bur", "mya"), ("chi", "zho"), ("cze", "ces"), ("dut", "nld"),
    ("fre", "fra"), ("geo", "kat"), ("ger", "deu"), ("gre", "ell"), ("ice", "isl"), ("mac", "mkd"), ("mao", "mri"),
    ("may", "msa"), ("per", "fas"), ("rum", "ron"), ("slo", "slk"), ("tib", "bod"), ("wel", "cym"),
];
/// Languages of subtitles that have no code of two letters. Most words of three letters, such as `old` and `sdh`, are the
/// code of some rare language.
const THREE_LETTERS: [&str; 10] = ["bho", "ceb", "ckb", "cmn", "fil", "hak", "haw", "hmn", "nan", "yue"];
/// Names in file names and titles that ISO 639 does not have.
#[rustfmt::skip]
const OTHER_NAMES: [(&str, &str); 23] = [
    ("简体", "zh-Hans"), ("簡體", "zh-Hans"), ("简中", "zh-Hans"), ("简日", "zh-Hans"), ("简英", "zh-Hans"),
    ("繁体", "zh-Hant"), ("繁體", "zh-Hant"), ("繁中", "zh-Hant"), ("繁日", "zh-Hant"), ("繁英", "zh-Hant"),
    ("中国語", "zh"), ("日语", "ja"), ("日文", "ja"), ("粤语", "yue"), ("英语", "en"), ("英語", "en"), ("英文", "en"),
    ("韩语", "ko"), ("bahasa indonesia", "id"), ("cantonese", "yue"), ("farsi", "fa"), ("filipino", "fil"), ("greek", "el"),
];

/// Names of languages in lower case, with their tags.
pub static NAMES: LazyLock<Vec<(String, &'static str)>> = LazyLock::new(|| {
    let both = |language: Language| {
        let code = language.to_639_1()?;
        Some([(language.to_name(), code), (own_name(language)?, code)])
    };
    let all = OTHER_NAMES.into_iter().chain(isolang::languages().filter_map(both).flatten());
    all.map(|(name, code)| (name.to_lowercase(), code)).collect()
});

/// The standard tag for a known language: `zh-Hans` for `CHS`, `zh` for `ai-zh`.
#[must_use]
pub fn standard(tag: &str) -> Option<String> {
    parse(tag).map(|(_, tag)| tag)
}

fn parse(tag: &str) -> Option<(Language, String)> {
    let tag = tag.strip_prefix(AUTOMATIC).unwrap_or(tag).replace('_', "-");
    let (primary, rest) = tag.split_at(tag.find('-').unwrap_or(tag.len()));
    let primary = primary.to_ascii_lowercase();
    let primary =
        ALIASES.iter().find(|(alias, _)| *alias == primary).map_or(primary.as_str(), |(_, tag)| *tag);
    let code = primary.split('-').next()?;
    let language = Language::from_639_1(code).or_else(|| Language::from_639_3(code))?;
    (language.to_639_1().is_some() || THREE_LETTERS.contains(&code))
        .then(|| (language, format!("{primary}{rest}")))
}

/// The tag of the first language whose name is in a text.
#[must_use]
pub fn named_in(text: &str) -> Option<&'static str> {
    let text = text.to_lowercase();
    let position = |name: &str| {
        let (before, after) = text.split_once(name)?;
        let is_letter = |letter: char| letter.is_ascii_alphabetic();
        // Short names such as Lao are also parts of other words.
        let is_part = name.len() < 6 && (before.ends_with(is_letter) || after.starts_with(is_letter));
        (!is_part).then_some(before.len())
    };
    // The name of a script is more exact than 中文 before it.
    let found = NAMES.iter().filter_map(|(name, tag)| Some((!tag.contains('-'), position(name)?, *tag)));
    Some(match found.min()?.2 {
        "zh" if text.contains("traditional") => "zh-Hant",
        "zh" if text.contains("simplified") => "zh-Hans",
        tag => tag,
    })
}

/// Returns the name of a language in that language. An unknown tag stays as it is.
#[must_use]
pub fn name(tag: &str) -> String {
    let Some((language, tag)) = parse(tag) else { return tag.to_owned() };
    match tag.to_ascii_lowercase().as_str() {
        "zh" | "zh-hans" | "zh-cn" => return "中文(简体)".to_owned(),
        "zh-hant" | "zh-tw" => return "中文(繁體)".to_owned(),
        _ => {}
    }
    let own = own_name(language).unwrap_or(language.to_name());
    let name = match language {
        Language::Ind => format!("Bahasa {own}"),
        // Georgian does not begin words with capital letters.
        Language::Kat => own.to_owned(),
        _ => own.chars().take(1).flat_map(char::to_uppercase).chain(own.chars().skip(1)).collect(),
    };
    match tag.split_once('-') {
        Some((_, variant)) => format!("{name} ({variant})"),
        None => name,
    }
}

/// The library lists several names for some languages, with transcriptions.
fn own_name(language: Language) -> Option<&'static str> {
    language.to_autonym()?.split([',', '(', '\u{200e}']).next().map(str::trim).filter(|name| !name.is_empty())
}

/// The code of a language tag for players: `jpn` for `ja-JP`.
#[must_use]
pub fn language_code(tag: &str) -> &str {
    let primary = tag.split(['-', '_']).next().unwrap_or_default();
    let is_code = primary.len() == 3 && primary.bytes().all(|byte| byte.is_ascii_lowercase());
    if is_code { primary } else { parse(tag).map_or(UNKNOWN, |(language, _)| language.to_639_3()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn languages_have_their_own_names() {
        for (tag, expected) in [
            ("ja", "日本語"),
            ("ger", "Deutsch"),
            ("en-US", "English (US)"),
            ("zh-Hant", "中文(繁體)"),
            ("chi", "中文"),
            ("cs", "Čeština"),
            ("FI", "Suomi"),
            ("el", "Ελληνικά"),
            ("he", "עברית"),
            ("iw", "עברית"),
            ("la", "Latina"),
            ("old", "old"),
            ("commentary", "commentary"),
        ] {
            assert_eq!(name(tag), expected);
        }
    }

    #[test]
    fn languages_have_the_codes_of_players() {
        for (tag, code) in [
            ("ja", "jpn"),
            ("zh-Hans", "zho"),
            ("ai-zh", "zho"),
            ("cs", "ces"),
            ("en_US", "eng"),
            ("fil", "fil"),
            ("コメント", "und"),
        ] {
            assert_eq!(language_code(tag), code, "{tag}");
        }
    }
}
