//! Chooses the stored and on-demand renditions for a player.

use horahora_protocol::manifest::{MediaKind, Rendition};

use super::{aac, best_video, for_card, is_h264, pictures, sizes::describe_released};
use crate::{
    display::Display,
    recipe::is_copied,
    tracks::{family, rates::average},
};

/// The renditions that a player wants besides, or instead of, the stored ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Need {
    /// Lower bit rates, for a slow connection.
    Smaller,
    /// Only H.264 and AAC that a node has encoded, because the device could not play the original.
    H264,
}

/// The abilities of a player and of the node.
#[derive(Debug, Clone, Copy, Default)]
pub struct Options<'a> {
    /// `None` lists an on-demand rendition only in place of a stored one, because programs such as ffmpeg open all of them.
    pub need: Option<Need>,
    /// The codecs that the player lacks, such as `opus`.
    pub without: &'a [&'a str],
    /// Whether the player ignores the rotation of a video.
    pub needs_upright: bool,
    /// Whether the player applies the rotation of its first rendition to all others, as Firefox does.
    pub keeps_rotation: bool,
    pub has_card: bool,
}

/// The renditions for a player's playlist: video first, then audio in the stored order.
#[must_use]
pub fn offer(stored: &[Rendition], display: Display, options: Options<'_>) -> Vec<Rendition> {
    let is_fallback = options.need == Some(Need::H264);
    let plays = |one: &Rendition| {
        let is_sideways = options.needs_upright && display.of(one).is_turned;
        !(is_sideways || options.without.contains(&family(one)) || (is_fallback && is_copied(one)))
    };
    let of_kind = |kind| stored.iter().filter(move |one| one.kind == kind && !one.segments.is_empty());
    let all: Vec<_> = of_kind(MediaKind::Video).collect();
    // A video with one rendition was not prepared: that rendition is the one that failed.
    let is_kept = |one: &&Rendition| plays(one) && (!is_fallback || (is_h264(one) && all.len() > 1));
    let mut kept: Vec<_> = all.iter().copied().filter(is_kept).collect();
    let is_stuck = |one: &Rendition| options.keeps_rotation && display.of(one).is_turned;
    if !kept.iter().all(|one| is_stuck(one)) {
        kept.retain(|one| !is_stuck(one));
    }

    let mut more = match kept.first() {
        // Only these have the rotation of the copy.
        Some(copy) if is_stuck(copy) => describe_released(copy),
        _ if options.has_card => pictures(stored, display).into_iter().map(for_card).collect(),
        _ => pictures(stored, display),
    };
    match best_video(stored) {
        _ if kept.is_empty() && options.need.is_none() => more.truncate(1),
        _ if kept.is_empty() => {}
        Some(best) if options.need == Some(Need::Smaller) && !all[1..].iter().any(|one| is_h264(one)) => {
            // Players take the highest bit rate that the connection allows, and that must be the original.
            let (width, height) = display.of(best).size(best);
            more.retain(|one| {
                one.width.min(one.height) < width.min(height) && average(one) * 4 < average(best) * 3
            });
        }
        _ => more.clear(),
    }
    let videos = if kept.is_empty() && more.is_empty() { all } else { kept };
    let sound =
        |one: &Rendition| (!plays(one)).then(|| aac(stored, one)).flatten().unwrap_or_else(|| one.clone());
    videos.into_iter().cloned().chain(more).chain(of_kind(MediaKind::Audio).map(sound)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tracks::tests::{copied, picture, sound};

    #[test]
    fn players_get_only_renditions_that_they_can_play() {
        let opus = copied(Rendition { codecs: "opus".to_owned(), ..sound("a0", None, 2) });
        let small = [copied(picture("v180", 180)), copied(sound("a0", None, 2))];
        let large = [copied(picture("v360", 360)), opus.clone()];
        let prepared = [copied(picture("v360", 360)), picture("v240", 240), opus];
        let encoded = [picture("v180", 180), sound("a0", None, 2)];
        let plain = Options::default();
        let smaller = Options { need: Some(Need::Smaller), ..plain };
        let fallback = Options { need: Some(Need::H264), ..plain };
        for (stored, options, wanted) in [
            (&small[..], smaller, "v180 a0"),
            (&small, fallback, "ondemand180v2 ondemanda0"),
            (&small, Options { has_card: true, ..fallback }, "ondemand180card ondemanda0"),
            (&large, plain, "v360 a0"),
            (&large, smaller, "v360 ondemand240v2 a0"),
            (&large, Options { without: &["opus"], ..smaller }, "v360 ondemand240v2 ondemanda0"),
            (&large, Options { without: &["avc1"], ..smaller }, "ondemand360v2 ondemand240v2 a0"),
            (&large, Options { needs_upright: true, ..plain }, "ondemand360v2 a0"),
            (&large, Options { keeps_rotation: true, ..smaller }, "v360 ondemand240 a0"),
            (&prepared, Options { keeps_rotation: true, ..smaller }, "v240 a0"),
            (&prepared, smaller, "v360 v240 a0"),
            (&prepared, fallback, "v240 ondemanda0"),
            (&encoded, Options { needs_upright: true, ..plain }, "v180 a0"),
            (&encoded, fallback, "ondemand180v2 a0"),
            (&large[1..], fallback, "ondemanda0"),
        ] {
            let offered = offer(stored, Display { is_turned: true, ..Display::default() }, options);
            let ids: Vec<_> = offered.iter().map(|one| one.id.as_str()).collect();
            assert_eq!(ids.join(" "), wanted, "{options:?}");
        }
    }
}
