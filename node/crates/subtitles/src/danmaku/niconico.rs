//! Comments from Niconico in JSON or XML. Reads the site's current field names (`vposMs`, `body`, `commands`) and
//! those used until 2023 (`vpos` in hundredths of a second, `mail`).

use serde_json::{Map, Value};

use super::{Comment, Place, Size, WHITE, hex, since_1970};

/// Maximum number of commands per comment.
const COMMANDS: usize = 16;
/// Colour names, from the site's help page about commands.
const COLOURS: [(&str, u32); 28] = [
    ("white", 0xff_ff_ff),
    ("red", 0xff_00_00),
    ("pink", 0xff_80_80),
    ("orange", 0xff_c0_00),
    ("yellow", 0xff_ff_00),
    ("green", 0x00_ff_00),
    ("cyan", 0x00_ff_ff),
    ("blue", 0x00_00_ff),
    ("purple", 0xc0_00_ff),
    ("black", 0x00_00_00),
    ("white2", 0xcc_cc_99),
    ("niconicowhite", 0xcc_cc_99),
    ("red2", 0xcc_00_33),
    ("truered", 0xcc_00_33),
    ("pink2", 0xff_33_cc),
    ("orange2", 0xff_66_00),
    ("passionorange", 0xff_66_00),
    ("yellow2", 0x99_99_00),
    ("madyellow", 0x99_99_00),
    ("green2", 0x00_cc_66),
    ("elementalgreen", 0x00_cc_66),
    ("cyan2", 0x00_cc_cc),
    ("blue2", 0x33_99_ff),
    ("marineblue", 0x33_99_ff),
    ("marinblue", 0x33_99_ff),
    ("purple2", 0x66_33_cc),
    ("nobleviolet", 0x66_33_cc),
    ("black2", 0x66_66_66),
];
/// Commands that the video's owner can give to the player. They begin with `@`.
const SCRIPTS: [&str; 8] =
    ["デフォルト", "置換", "逆", "コメント禁止", "シーク禁止", "ジャンプ", "ボタン", "投票"];

/// Whether a JSON object is a comment.
pub(super) fn is_comment(object: &Map<String, Value>) -> bool {
    let has = |names: [&str; 2]| names.iter().any(|name| object.contains_key(*name));
    has(["vposMs", "vpos"]) && has(["body", "content"])
}

/// Whether a thread with this name or number contains the comments of the video's owner.
pub(super) fn is_owner(fork: &str) -> bool {
    matches!(fork, "owner" | "1")
}

/// Creates a comment from its fields. Returns `None` without a time or a text. `is_owner` is whether the thread belongs to the
/// video's owner, if known.
pub(super) fn comment(is_owner: Option<bool>, field: impl Fn(&str) -> Option<String>) -> Option<Comment> {
    let number = |name: &str| field(name)?.trim().parse::<f64>().ok().filter(|number| number.is_finite());
    let text = field("body").or_else(|| field("content")).filter(|text| !text.is_empty())?;
    let t_ms = number("vposMs").or_else(|| Some(number("vpos")? * 10.0))?.max(0.0) as u64;
    let commands = field("commands").or_else(|| field("mail")).unwrap_or_default();
    let commands: Vec<_> = commands.split_whitespace().take(COMMANDS).map(str::to_owned).collect();
    let user = field("userId").or_else(|| field("user_id")).unwrap_or_default();
    let sent_at = field("postedAt").and_then(|at| rfc3339(&at));
    let sent_at = sent_at.or_else(|| number("postedAt").or_else(|| number("date")).and_then(since_1970));
    let is_owner = is_owner
        .or_else(|| field("fork").map(|fork| self::is_owner(&fork)))
        // In recordings of live streams, values from 2 on mean the broadcaster and the site.
        .or_else(|| number("premium").map(|rank| rank >= 2.0).filter(|is_owner| *is_owner));
    let is_script = is_script(&text, is_owner, &user);
    let (colour, place, size) = look(&commands);
    let owner = is_owner.unwrap_or(is_script);
    let colour = hex(colour);
    Some(Comment {
        t_ms,
        text,
        colour,
        place,
        size,
        user,
        sent_at,
        commands: Some(commands),
        owner,
        is_script,
    })
}

/// Colour, position and size. The first command of each kind counts.
fn look(commands: &[String]) -> (u32, Place, Size) {
    let (mut colour, mut place, mut size) = (None, None, None);
    for command in commands {
        match command.to_ascii_lowercase().as_str() {
            "ue" => place = place.or(Some(Place::Top)),
            "shita" => place = place.or(Some(Place::Bottom)),
            "naka" => place = place.or(Some(Place::Scroll)),
            "big" => size = size.or(Some(Size::Big)),
            "small" => size = size.or(Some(Size::Small)),
            "medium" => size = size.or(Some(Size::Medium)),
            other => {
                let named = || COLOURS.iter().find(|(name, _)| *name == other).map(|(_, colour)| *colour);
                colour = colour.or_else(named).or_else(|| colour_code(other));
            }
        }
    }
    (colour.unwrap_or(WHITE), place.unwrap_or(Place::Scroll), size.unwrap_or(Size::Medium))
}

/// The colour of a code such as `#12ab00` or the short form `#1a0`, which means `#11aa00`.
fn colour_code(command: &str) -> Option<u32> {
    let digits =
        command.strip_prefix('#').filter(|digits| digits.bytes().all(|digit| digit.is_ascii_hexdigit()))?;
    match digits.len() {
        3 => u32::from_str_radix(&digits.chars().flat_map(|digit| [digit; 2]).collect::<String>(), 16).ok(),
        6 => u32::from_str_radix(digits, 16).ok(),
        _ => None,
    }
}

/// Whether a comment is a command to the player. Only the owner's comments can be commands. If the file does not name
/// the owner, comments without an author and known commands count as the owner's.
fn is_script(text: &str, is_owner: Option<bool>, user: &str) -> bool {
    let command = text.strip_prefix(['@', '＠']);
    let is_marked = text.starts_with('/') || command.is_some();
    let is_known = || match command {
        Some(command) => SCRIPTS.iter().any(|script| command.starts_with(script)),
        None => is_program(text),
    };
    is_marked && is_owner.unwrap_or_else(|| user.is_empty() || is_known())
}

/// Whether a text is a line of Niwango, the script language of the old player: `/drawText(...)`, `/a=1` or `/def
/// f(x)`.
fn is_program(text: &str) -> bool {
    let Some(code) = text.strip_prefix('/') else { return false };
    let end = code.find(|letter: char| !letter.is_ascii_alphanumeric() && !"_.".contains(letter));
    code.starts_with("def ")
        || end.is_some_and(|end| end > 1 && code[end..].trim_start().starts_with(['(', '=', ':']))
}

/// Converts an RFC 3339 time such as `2007-03-06T01:00:00+09:00` to milliseconds since 1970, without fractions of a
/// second.
fn rfc3339(text: &str) -> Option<u64> {
    let at: jiff::Timestamp = text.parse().ok()?;
    Some(u64::try_from(at.as_second()).ok()? * 1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(fields: &[(&str, &str)]) -> Option<Comment> {
        comment(None, |name| Some(fields.iter().find(|(known, _)| *known == name)?.1.to_owned()))
    }

    #[test]
    fn current_and_old_field_names_are_read() {
        let now = of(&[
            ("vposMs", "2000"),
            ("body", "b"),
            ("commands", "184 shita small #12aB00 ue red"),
            ("userId", "u2"),
            ("postedAt", "2007-03-06T01:00:00+09:00"),
        ])
        .unwrap();
        assert_eq!((now.t_ms, now.text.as_str(), now.colour.as_str()), (2_000, "b", "#12ab00"));
        assert_eq!((now.place, now.size, now.sent_at), (Place::Bottom, Size::Small, Some(1_173_110_400_000)));
        let mail = ("mail", "184 shita small #12aB00 ue red");
        let before = of(&[
            ("vpos", "200"),
            ("content", "b"),
            mail,
            ("user_id", "u2"),
            ("date", "1173110400"),
            ("no", "1"),
        ]);
        assert_eq!(before, Some(now));
        assert_eq!(of(&[("vposMs", "-50"), ("body", "early")]).unwrap().t_ms, 0);
        assert_eq!(
            (of(&[("vposMs", "1")]), of(&[("body", "no time")]), of(&[("vpos", "x"), ("body", "b")])),
            (None, None, None)
        );
    }

    #[test]
    fn colour_names_and_codes_are_read() {
        let colour = |command: &str| hex(look(&[command.to_owned()]).0);
        for (name, code) in [
            ("niconicowhite", "#cccc99"),
            ("MarineBlue", "#3399ff"),
            ("black2", "#666666"),
            ("#1a0", "#11aa00"),
        ] {
            assert_eq!(colour(name), code, "{name}");
        }
        assert_eq!(colour("184"), "#ffffff");
    }

    #[test]
    fn only_the_owners_commands_are_scripts() {
        let script = |text: &str, is_owner, user| is_script(text, is_owner, user);
        assert!(script("/x", Some(true), "u") && script("＠逆 全", Some(true), "") && script("@x", None, ""));
        assert!(
            !script("投コメ", Some(true), "")
                && !script("/(^o^)＼", Some(false), "")
                && !script("@逆", Some(false), "u")
        );
        for text in
            ["@デフォルト", "＠置換 a b", "/drawText('a')", "/def f(x)", "/dt.text = 1", "/commentColor:1"]
        {
            assert!(script(text, None, "u"), "{text}");
        }
        for text in ["/(^o^)＼", "/", "@", "@someone hi", "/love you", "/o/", "8888"] {
            assert!(!script(text, None, "u"), "{text}");
        }
    }
}
