//! The one timeline of a video, which all its streams share.
//!
//! Each rendition is made by its own ffmpeg process, and ffmpeg moves whatever it reads to time zero. That is right for most
//! files. For the others, a [`Clock`] tells ffmpeg where the stream belongs.

use crate::probe::Probe;

pub(crate) mod jumps;

/// Largest shift of one stream in seconds that is left alone. It covers the frame with which AAC encoders begin.
pub(crate) const TOLERANCE: f64 = 0.024;
/// Separate files that begin further apart than this many seconds have unrelated clocks.
const MAX_DISTANCE: f64 = 10.0;
/// The argument by which a recipe shows that it has a clock.
pub(crate) const KEEP_TIMES: &str = "-copyts";

/// Turns the timestamps of a stream into times of the video.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Clock {
    /// Seconds to add to all timestamps.
    pub shift: f64,
    /// The places at which the timestamps restart or leap, in the order of the file.
    pub jumps: Vec<Jump>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Jump {
    /// Position in the file of the first packet after the jump.
    pub position: u64,
    /// Seconds to add from there to the next jump, besides the clock's own shift.
    pub shift: f64,
}

/// Where a stream lies on the timeline.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Placement {
    /// `None` if the packets were not read, or their jumps cannot be followed.
    pub clock: Option<Clock>,
    /// Whether a copy without the clock would be wrong.
    pub needs_clock: bool,
    /// The time of the video that ffmpeg takes for zero when it decodes the stream without the clock.
    pub ffmpeg_zero: f64,
}

impl Placement {
    /// The clock, if a copy needs it.
    #[must_use]
    pub fn needed_clock(&self) -> Option<&Clock> {
        self.clock.as_ref().filter(|_| self.needs_clock)
    }

    pub(crate) fn can_be_copied(&self) -> bool {
        !self.needs_clock || self.clock.is_some()
    }

    #[must_use]
    pub fn has_jumps(&self) -> bool {
        self.clock.as_ref().is_some_and(|clock| !clock.jumps.is_empty())
    }
}

impl Clock {
    /// ffmpeg's arguments before the input.
    pub(crate) fn input_args(&self, stream: u32) -> Vec<String> {
        let mut args = vec![KEEP_TIMES.to_owned(), "-itsoffset".to_owned(), format!("{:.6}", self.shift)];
        if !self.jumps.is_empty() {
            // A packet that shares its place with the one before has no position, and keeps that one's shift.
            let choice = format!("st(0,if(lt(POS,0),ld(0),{}))", shift_by_position(0.0, &self.jumps));
            let moved = |time: &str| format!("{choice};if(eq({time},NOPTS),{time},{time}+ld(0)/TB)");
            let filter = format!("setts=pts={}:dts={}", moved("PTS"), moved("DTS"));
            args.extend([format!("-bsf:{stream}"), filter.replace(',', "\\,")]);
        }
        args
    }
}

/// An expression for ffmpeg that searches the jumps by halves, because it limits the depth of expressions.
fn shift_by_position(before: f64, jumps: &[Jump]) -> String {
    let middle = jumps.len() / 2;
    let Some(jump) = jumps.get(middle) else { return format!("{before:.6}") };
    let earlier = shift_by_position(before, &jumps[..middle]);
    let later = shift_by_position(jump.shift, &jumps[middle + 1..]);
    format!("if(lt(POS,{}),{earlier},{later})", jump.position)
}

/// The time of the video at which each of its files begins, in seconds. All are 0 unless a site's picture and sound begin at
/// different times.
#[must_use]
pub fn input_offsets(files: &[Probe]) -> Vec<f64> {
    let picture = files.iter().find(|file| file.video.is_some());
    let distances: Vec<f64> =
        files.iter().map(|file| picture.map_or(0.0, |picture| distance(picture, file))).collect();
    let earliest = distances.iter().copied().fold(0.0, f64::min);
    distances.iter().map(|distance| distance - earliest).collect()
}

/// Seconds by which a file begins after that of the picture.
fn distance(picture: &Probe, file: &Probe) -> f64 {
    let distance = file.start - picture.start;
    let is_related = file.has_timestamps()
        && picture.is_broadcast() == file.is_broadcast()
        && distance.abs() <= MAX_DISTANCE;
    // Without an edit list, a picture seems to begin late by the frames that its decoder holds back.
    let held_back = if picture.is_broadcast() { 0.0 } else { picture.decoder_delay };
    let is_together = (-held_back - TOLERANCE..=TOLERANCE).contains(&distance);
    if is_related && !is_together { distance } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ladder::tests::source;

    #[test]
    fn separate_files_keep_their_distance_if_they_share_a_clock() {
        const MP4: &str = "mov,mp4,m4a,3gp,3g2,mj2";
        for (picture, sound, expected) in [
            ((MP4, 0.0), (MP4, 1.5), [0.0, 1.5]),
            ((MP4, 0.5), ("matroska,webm", 0.0), [0.5, 0.0]),
            ((MP4, 0.08), (MP4, 0.0), [0.0, 0.0]),
            ((MP4, 0.0), (MP4, 0.0625), [0.0, 0.0625]),
            ((MP4, 0.0), ("matroska,webm", -0.007), [0.0, 0.0]),
            (("mpegts", 10.0625), ("mpegts", 10.0), [0.0625, 0.0]),
            (("mpegts", 1.4), (MP4, 0.0), [0.0, 0.0]),
            ((MP4, 1.4), ("aac", 0.0), [0.0, 0.0]),
            ((MP4, 3600.0), (MP4, 0.0), [0.0, 0.0]),
        ] {
            let file = |(container, start): (&str, f64)| Probe {
                container: container.to_owned(),
                start,
                decoder_delay: 0.08,
                ..source("h264", 64, 64)
            };
            let files = [file(picture), Probe { video: None, ..file(sound) }];
            assert_eq!(input_offsets(&files), expected, "{picture:?} {sound:?}");
        }
    }

    #[test]
    fn each_position_gets_the_shift_of_the_jump_before_it() {
        let jumps = [(10, 1.0), (20, -2.0), (30, 3.0)].map(|(position, shift)| Jump { position, shift });
        assert_eq!(
            shift_by_position(0.0, &jumps),
            "if(lt(POS,20),if(lt(POS,10),0.000000,1.000000),if(lt(POS,30),-2.000000,3.000000))"
        );
    }
}
