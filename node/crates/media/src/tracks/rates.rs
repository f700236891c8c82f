//! Segment durations and bit rates for players. Source: RFC 8216, sections 4.1, 4.3.3.1 and 6.2.4.

use horahora_protocol::manifest::{MediaKind, Rendition};

use crate::ladder::{SEGMENT, USUAL_GOP};

/// The longest segment duration of complete renditions, in rounded seconds. It is the same for all playlists of a
/// video.
#[must_use]
pub fn target(renditions: &[Rendition]) -> u64 {
    rounded(renditions.iter().map(longest))
}

/// Like [`target`], for a capture in progress. It includes segments that do not exist yet, because the value must not
/// change while players reload a playlist.
#[must_use]
pub fn planned_target(renditions: &[Rendition]) -> u64 {
    rounded(renditions.iter().map(|rendition| planned(rendition).max(longest(rendition))))
}

/// The peak bit rate: the highest of any sequence of segments that lasts about `target` seconds. A short last segment
/// alone would distort it.
#[must_use]
pub fn peak(rendition: &Rendition, target: u64) -> u64 {
    let (shortest, longest) = (target as f64 * 0.5, target as f64 * 1.5);
    let mut heaviest = 0.0_f64;
    for first in 0..rendition.segments.len() {
        let (mut bytes, mut seconds) = (0, 0.0);
        for segment in &rendition.segments[first..] {
            bytes += segment.bytes;
            seconds += length(rendition, segment.duration);
            if seconds > longest {
                break;
            }
            if seconds >= shortest {
                heaviest = heaviest.max(bytes as f64 * 8.0 / seconds);
            }
        }
    }
    (heaviest.ceil() as u64).max(average(rendition))
}

#[must_use]
pub fn average(rendition: &Rendition) -> u64 {
    let bytes: u64 = rendition.segments.iter().map(|segment| segment.bytes).sum();
    (bytes as f64 * 8.0 / length(rendition, rendition.ticks()).max(0.001)).ceil() as u64
}

fn length(rendition: &Rendition, ticks: u64) -> f64 {
    ticks as f64 / f64::from(rendition.timescale)
}

fn longest(rendition: &Rendition) -> f64 {
    let lengths = rendition.segments.iter().map(|segment| length(rendition, segment.duration));
    lengths.fold(0.0, f64::max)
}

/// The longest possible segment in seconds, according to the rendition's recipe. Renditions that follow the cuts of a
/// copied one have its segment lengths.
fn planned(rendition: &Rendition) -> f64 {
    let args = &rendition.recipe.args;
    let seconds = |name: &str| {
        let value = args.iter().skip_while(|arg| *arg != name).nth(1);
        value.and_then(|microseconds| microseconds.parse::<f64>().ok()).map(|microseconds| microseconds / 1e6)
    };
    match rendition.kind {
        MediaKind::Audio => seconds("-frag_duration").unwrap_or(SEGMENT),
        MediaKind::Video => match seconds("-min_frag_duration") {
            Some(shortest) => shortest + USUAL_GOP,
            None => SEGMENT + f64::from(rendition.frame_rate.1) / f64::from(rendition.frame_rate.0.max(1)),
        },
    }
}

fn rounded(lengths: impl Iterator<Item = f64>) -> u64 {
    (lengths.fold(1.0, f64::max).round() as u64).max(1)
}

#[cfg(test)]
mod tests {
    use horahora_protocol::manifest::Recipe;

    use super::*;
    use crate::tracks::tests::{picture, sound};

    fn made_by(rendition: Rendition, args: &str) -> Rendition {
        let args = args.split(' ').map(str::to_owned).collect();
        Rendition { recipe: Recipe { tool: "ffmpeg".to_owned(), args }, ..rendition }
    }

    #[test]
    fn a_short_last_segment_does_not_raise_the_peak_bit_rate() {
        let mut video = picture("v720", 720);
        // 4 s with 1 Mbit/s, then a frame of 40 ms with 50 kB, which is 10 Mbit/s.
        video.segments[0].bytes = 500_000;
        (video.segments[1].bytes, video.segments[1].duration) = (50_000, 40);
        assert_eq!((target(&[video.clone()]), peak(&video, 4)), (4, 1_089_109));
        assert_eq!(average(&video), 1_089_109);
        // Short segments are measured together.
        video.segments = vec![video.segments[0]; 3];
        video.segments.iter_mut().for_each(|segment| segment.duration = 1_000);
        (video.segments[0].bytes, video.segments[1].bytes, video.segments[2].bytes) =
            (125_000, 375_000, 125_000);
        assert_eq!(peak(&video, 4), 2_000_000);
        video.segments.clear();
        assert_eq!((target(&[video.clone()]), peak(&video, 4)), (1, 0));
    }

    #[test]
    fn the_planned_target_covers_future_segments() {
        let copy = made_by(picture("v720", 720), "-c copy -an -min_frag_duration 1900000 -f mp4");
        let encoded = made_by(picture("v240", 240), "-an -vf scale=426:240 -f mp4");
        let sound = made_by(sound("a0", None, 2), "-c:a aac -frag_duration 8000000 -f mp4");
        assert_eq!(planned_target(std::slice::from_ref(&encoded)), 4);
        assert_eq!(planned_target(&[encoded.clone(), sound]), 8);
        assert_eq!(planned_target(&[encoded.clone(), copy]), 12);
        // A video with a frame every 30 s has no shorter segments.
        let mut slow = encoded;
        slow.segments[0].duration = 30_000;
        assert_eq!(planned_target(&[slow]), 30);
    }
}
