//! Judges stored renditions by their source. Earlier releases moved each stream to zero on its own, and did not notice all
//! changes midway. Their result follows from the recipe and the source, so no segment has to be read.

use horahora_protocol::manifest::Rendition;

use crate::{
    encode::end,
    probe::{AudioStream, Timing, VideoStream},
    recipe::{has_clock, is_copied},
    timeline::TOLERANCE,
};

/// Seconds by which sound and picture may be apart.
const MAX_APART: f64 = 0.05;
/// Seconds by which all streams together may be apart from subtitles and danmaku.
const MAX_EARLY: f64 = 0.25;
/// Seconds before a pause in which its frames are decoded.
const REORDERING: f64 = 0.1;
/// Seconds by which a rendition must outlast its file to show that silence was inserted.
const INSERTED: f64 = 0.5;
const AAC_DELAY: f64 = 1024.0 / 48_000.0;

#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(super) struct Verdict {
    /// Seconds by which it plays too early at its start, and at its end. They differ after jumps of the timestamps.
    early: [f64; 2],
    /// Whether it is wrong whatever the others are.
    is_broken: bool,
}

pub(super) fn of_picture(made: &Rendition, video: &VideoStream, timing: &Timing) -> Verdict {
    let has = |text: &str| made.recipe.args.iter().any(|arg| arg.contains(text));
    let is_garbled = if is_copied(made) {
        timing.loses_description || timing.hides_middle
    } else {
        video.interlaced && !has("yadif")
    };
    let placement = &timing.placement;
    if has_clock(made) || placement.clock.is_none() {
        return Verdict { is_broken: is_garbled, ..Verdict::default() };
    }
    let (first, is_variable) = (timing.keys.first().copied().unwrap_or(0.0), has("vfr"));
    let early = match (is_copied(made), is_variable) {
        (true, _) => first,
        (_, true) => first.max(0.0),
        _ => placement.ffmpeg_zero,
    };
    let is_reordered = if is_copied(made) { timing.is_reordered } else { is_variable && !has("libsvtav1") };
    let shows_too_much = is_copied(made) && timing.hides_end;
    Verdict {
        early: [early, if placement.has_jumps() { timing.end - end(made) } else { early }],
        is_broken: is_garbled || shows_too_much || (is_reordered && is_mislisted(made, timing)),
    }
}

/// Whether the segments were listed by decoding times that are far from the times at which their frames are shown. That
/// happens if one of them begins just after a pause.
fn is_mislisted(made: &Rendition, timing: &Timing) -> bool {
    let mut ticks = made.start;
    made.segments.iter().any(|segment| {
        let start = ticks as f64 / f64::from(made.timescale);
        ticks += segment.duration;
        timing.pauses.iter().any(|pause| (pause.start - REORDERING..pause.end).contains(&start))
    })
}

/// `longest` is the length of the video's longest file.
pub(super) fn of_sound(made: &Rendition, audio: &AudioStream, longest: f64) -> Verdict {
    let (timing, placement) = (&audio.timing, &audio.timing.placement);
    if has_clock(made) || placement.clock.is_none() {
        return Verdict::default();
    }
    let early = if is_copied(made) { timing.first_sample } else { placement.ffmpeg_zero - AAC_DELAY };
    let is_stretched = if is_copied(made) {
        timing.drift > MAX_APART
    } else {
        longest > 0.0 && end(made) > longest.max(timing.end) + audio.start.max(0.0) + INSERTED
    };
    Verdict {
        early: [early, if placement.has_jumps() { timing.end - end(made) } else { early }],
        is_broken: is_stretched,
    }
}

/// The names of the renditions to make again. One that is made again moves to its right place, so all that are not there
/// follow it.
pub(super) fn wrong(all: &[(&str, Verdict)]) -> Vec<String> {
    let is_apart = |at: usize| {
        let early = || all.iter().map(|(_, verdict)| if verdict.is_broken { 0.0 } else { verdict.early[at] });
        let (latest, earliest) = (early().fold(f64::MAX, f64::min), early().fold(f64::MIN, f64::max));
        earliest - latest > MAX_APART || earliest.max(-latest) > MAX_EARLY
    };
    let must_move = is_apart(0) || is_apart(1);
    let is_misplaced = |verdict: &Verdict| verdict.early.iter().any(|early| early.abs() > TOLERANCE);
    let is_wrong = |verdict: &Verdict| verdict.is_broken || (must_move && is_misplaced(verdict));
    all.iter().filter(|(_, verdict)| is_wrong(verdict)).map(|(id, _)| (*id).to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_streams_that_are_out_of_place_are_made_again() {
        for (picture, sound, is_sound_broken, expected) in [
            (0.0, -0.048, false, ""),
            (0.0, -0.6, false, "a"),
            (2.0, -0.021, false, "v"),
            (0.1, 0.09, false, ""),
            (1.0, 1.0, false, "va"),
            (0.0, 0.0, true, "a"),
            (0.1, 0.09, true, "va"),
        ] {
            let picture = Verdict { early: [picture; 2], is_broken: false };
            let sound = Verdict { early: [sound; 2], is_broken: is_sound_broken };
            assert_eq!(wrong(&[("v", picture), ("a", sound)]).concat(), expected, "{picture:?} {sound:?}");
        }
    }
}
