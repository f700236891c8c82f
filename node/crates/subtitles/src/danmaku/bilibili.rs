//! Danmaku from Bilibili: `<d p="seconds,mode,size,colour,sent,pool,user,row">text</d>`. Recorders of live streams
//! and other downloaders write the same format.

use serde_json::Value;

use super::{Comment, Place, Size, WHITE, hex, since_1970};
use crate::json;

/// The normal font size.
const MEDIUM: f64 = 25.0;
/// Height of the site's player, to which coordinates in pixels refer.
const PLAYER_HEIGHT: f64 = 438.0;

/// Reads a comment. Returns `None` for comments without a time or a text.
pub(super) fn comment(p: &str, text: &str) -> Option<Comment> {
    let parts: Vec<_> = p.split(',').map(str::trim).collect();
    let number = |at: usize| parts.get(at)?.parse::<f64>().ok().filter(|number| number.is_finite());
    let seconds = number(0).filter(|_| !text.is_empty())?;
    let mode = number(1).unwrap_or_default() as u8;
    let (place, text) = match mode {
        4 => (Place::Bottom, text.to_owned()),
        5 => (Place::Top, text.to_owned()),
        7 => positioned(text)?,
        _ => (Place::Scroll, text.to_owned()),
    };
    let size = match number(2).unwrap_or(MEDIUM) {
        ..19.0 => Size::Small,
        ..26.0 => Size::Medium,
        _ => Size::Big,
    };
    let colour = number(3).map_or(WHITE, |colour| colour as u32 & WHITE);
    let t_ms = (seconds.max(0.0) * 1e3).round() as u64;
    let user = parts.get(6).copied().unwrap_or_default().to_owned();
    // The site's player shows `/n` as a line break.
    let plain = Comment::plain(t_ms, text.replace("/n", "\n"), user, number(4).and_then(since_1970));
    Some(Comment { colour: hex(colour), place, size, is_script: matches!(mode, 8 | 9), ..plain })
}

/// Reads `[x, y, opacity, seconds, text, …]`. The text goes to the nearer edge, because players have no free positions.
fn positioned(list: &str) -> Option<(Place, String)> {
    // The site accepts unescaped line breaks and tabs in the text.
    let escaped = list.trim().replace('\n', "\\n").replace(['\t', '\r'], " ");
    let fields: Vec<Value> = serde_json::from_str(list).or_else(|_| serde_json::from_str(&escaped)).ok()?;
    let text = json::text(fields.get(4)?).filter(|text| !text.trim().is_empty())?;
    let y = json::number(&fields[1]).unwrap_or_default();
    let fraction = if y <= 1.0 { y } else { y / PLAYER_HEIGHT };
    Some((if fraction < 0.5 { Place::Top } else { Place::Bottom }, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_from_different_programs_are_read() {
        let second = comment("2.5,4,18,65280,1700000003,0,ef567890,3,10", "下/nに").unwrap();
        assert_eq!((second.t_ms, second.text.as_str(), second.colour.as_str()), (2_500, "下\nに", "#00ff00"));
        assert_eq!(
            (second.place, second.size, second.user.as_str()),
            (Place::Bottom, Size::Small, "ef567890")
        );
        assert_eq!(second.sent_at, Some(1_700_000_003_000));
        let recorded = comment("0.500, 1, 25, 16777215, 1700000001000, 0, 12345, 0", "a").unwrap();
        assert_eq!((recorded.sent_at, recorded.user.as_str()), (Some(1_700_000_001_000), "12345"));
        let bare = comment("7", "a").unwrap();
        assert_eq!(
            (bare.t_ms, bare.place, bare.size, bare.sent_at),
            (7_000, Place::Scroll, Size::Medium, None)
        );
        assert_eq!(bare.colour, "#ffffff");
    }

    #[test]
    fn comments_without_a_time_or_text_are_skipped() {
        for (p, text) in [("1,7,25,255", "[1,2]"), ("broken", "x"), ("", "x"), ("1,1", "")] {
            assert_eq!(comment(p, text), None, "{p}");
        }
    }

    #[test]
    fn positioned_comments_show_their_text() {
        for (list, place, text) in [
            (r#"[0.1,0.8,"1-1",4,"placed lyric",0,0]"#, Place::Bottom, "placed lyric"),
            ("[\"30\",\"40\",\"1-0\",\"4.5\",\"a/nb\nc\"]", Place::Top, "a\nb\nc"),
        ] {
            let found = comment("1,7,25,255", list).unwrap();
            assert_eq!((found.place, found.text.as_str()), (place, text));
        }
    }
}
