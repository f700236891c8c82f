//! Names of languages and of text tracks, so that viewers can tell the subtitles of a video apart.

/// Codes in MP4 and Matroska files (ISO 639-2) of the languages that video sites use most.
const CODES: [(&str, &str); 20] = [
    ("ar", "ara"),
    ("de", "deu"),
    ("en", "eng"),
    ("es", "spa"),
    ("fr", "fra"),
    ("hi", "hin"),
    ("id", "ind"),
    ("it", "ita"),
    ("ja", "jpn"),
    ("ko", "kor"),
    ("nl", "nld"),
    ("pl", "pol"),
    ("pt", "por"),
    ("ru", "rus"),
    ("sv", "swe"),
    ("th", "tha"),
    ("tr", "tur"),
    ("uk", "ukr"),
    ("vi", "vie"),
    ("zh", "zho"),
];

/// Names of the most common languages, by their codes in ISO 639-2.
const NAMES: [(&str, &str); 20] = [
    ("ara", "العربية"),
    ("deu", "Deutsch"),
    ("eng", "English"),
    ("fra", "Français"),
    ("hin", "हिन्दी"),
    ("ind", "Bahasa Indonesia"),
    ("ita", "Italiano"),
    ("jpn", "日本語"),
    ("kor", "한국어"),
    ("nld", "Nederlands"),
    ("pol", "Polski"),
    ("por", "Português"),
    ("rus", "Русский"),
    ("spa", "Español"),
    ("swe", "Svenska"),
    ("tha", "ไทย"),
    ("tur", "Türkçe"),
    ("ukr", "Українська"),
    ("vie", "Tiếng Việt"),
    ("zho", "中文"),
];
/// Older codes for some of these languages.
const OLDER: [(&str, &str); 4] = [("chi", "zho"), ("dut", "nld"), ("fre", "fra"), ("ger", "deu")];
/// Words in file names that say for whom subtitles are.
const ROLES: [(&str, &str); 4] =
    [("cc", "CC"), ("commentary", "commentary"), ("forced", "forced"), ("sdh", "SDH")];
/// Number of words at the end of a file name, with the extension, that can be a role. Earlier ones belong to the title.
const LAST_WORDS: usize = 3;

/// Returns the name of a language in that language. An unknown tag stays as it is.
#[must_use]
pub fn name(tag: &str) -> String {
    match tag {
        "zh" | "zh-Hans" | "zh-CN" => return "中文(简体)".to_owned(),
        "zh-Hant" | "zh-TW" => return "中文(繁體)".to_owned(),
        _ => {}
    }
    let code = language_code(tag);
    let code = OLDER.iter().find(|(older, _)| *older == code).map_or(code, |(_, code)| code);
    let Some((_, name)) = NAMES.iter().find(|(known, _)| *known == code) else { return tag.to_owned() };
    match tag.split_once(['-', '_']) {
        Some((_, variant)) => format!("{name} ({variant})"),
        None => (*name).to_owned(),
    }
}

/// Returns different names for the text tracks of a video, from their languages and file names. `unknown` is the name of
/// an unknown language.
#[must_use]
pub fn track_names(tracks: &[(&str, &str)], unknown: &str) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    for (tag, file) in tracks {
        let language = if matches!(*tag, "und" | "") { unknown.to_owned() } else { name(tag) };
        let words = file.rsplit(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
        let role = words
            .take(LAST_WORDS)
            .find_map(|word| ROLES.iter().find(|(role, _)| word.eq_ignore_ascii_case(role)));
        let whole = match role {
            Some((word, _)) if tag.eq_ignore_ascii_case(word) => language,
            Some((_, role)) => format!("{language} ({role})"),
            None => language,
        };
        let numbered = (2..).map(|number| format!("{whole} {number}"));
        let free = std::iter::once(whole.clone()).chain(numbered).find(|name| !names.contains(name));
        names.extend(free);
    }
    names
}

/// The code of a language tag for players: `jpn` for `ja-JP`.
#[must_use]
pub fn language_code(tag: &str) -> &str {
    let primary = tag.split(['-', '_']).next().unwrap_or_default();
    let known = CODES.iter().find(|(short, _)| primary.eq_ignore_ascii_case(short));
    let is_code = primary.len() == 3 && primary.bytes().all(|byte| byte.is_ascii_lowercase());
    known.map_or(if is_code { primary } else { "und" }, |(_, code)| code)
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
            ("commentary", "commentary"),
        ] {
            assert_eq!(name(tag), expected);
        }
    }

    #[test]
    fn tracks_in_the_same_language_have_different_names() {
        let tracks = [
            ("en", "Film.en.vtt"),
            ("en", "Film.en.forced.vtt"),
            ("en", "Film.English (SDH).vtt"),
            ("en", "Film.en-2.vtt"),
            ("und", "Film.vtt"),
            ("commentary", "Film.commentary.vtt"),
        ];
        let expected = ["English", "English (forced)", "English (SDH)", "English 2", "Unknown", "commentary"];
        assert_eq!(track_names(&tracks, "Unknown"), expected);
    }

    #[test]
    fn languages_have_the_codes_of_players() {
        for (tag, code) in
            [("ja", "jpn"), ("zh-Hans", "zho"), ("en_US", "eng"), ("fil", "fil"), ("コメント", "und")]
        {
            assert_eq!(language_code(tag), code, "{tag}");
        }
    }
}
