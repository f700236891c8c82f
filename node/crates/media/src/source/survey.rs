//! Reads the packets of one file, and places its streams on the timeline of the video.

use std::path::Path;

use horahora_storage::tables::Failure;
use horahora_system::tools::Toolset;

use crate::{
    encode::missing_ms,
    probe::{AudioStream, Packets, Probe, Sound, SoundTiming, Timing, VideoStream, checks},
    timeline::{
        Clock, Jump, Placement, TOLERANCE,
        jumps::{MAX_JUMPS, Run, shifts},
    },
};

/// A video begins with its first key frame if that is within this many seconds of the start of its files.
const NEAR_START: f64 = 0.05;
/// Audio of a broadcast that begins further from the picture than this many seconds belongs to a programme with another clock.
const OTHER_CLOCK: f64 = 60.0;
/// The length of a picture with one frame, in seconds. 0 would mean that it is unknown.
const ONE_FRAME: f64 = 0.001;

/// A file whose packets were read.
#[derive(Debug)]
pub(super) struct Survey {
    probe: Probe,
    /// Only for the file that has the video's picture.
    packets: Option<Packets>,
    sounds: Vec<Option<Sound>>,
    /// The time of the video at which the file begins.
    offset: f64,
    /// Seconds to add to the times of the picture alone.
    skipped_still: f64,
}

/// The runs of a stream, and the seconds that close the jump before each.
#[derive(Debug, Clone, Default)]
struct Closed {
    runs: Vec<Run>,
    shifts: Vec<f64>,
}

impl Survey {
    pub(super) async fn of(
        tools: &Toolset,
        file: &Path,
        mut probe: Probe,
        packets: Option<Packets>,
        offset: f64,
    ) -> Result<Self, Failure> {
        let sounds = Sound::of_file(tools, file, &probe).await;
        let packets = match packets.zip(probe.video.as_mut()) {
            Some((packets, video)) => {
                video.interlaced = checks::is_interlaced(tools, file, video).await;
                Some(packets.or_those_of(tools, file, video).await?)
            }
            None => None,
        };
        // The length of an FLV file counts from the first decoding time, which is seconds early if it begins with a pause.
        if let Some(packets) = packets.as_ref().filter(|_| probe.container == "flv") {
            probe.duration = (probe.duration - packets.first_delay()).max(0.0);
        }
        let skipped_still =
            match probe.video.as_ref().filter(|_| packets.as_ref().is_some_and(Packets::is_trimmed)) {
                Some(video) => checks::skipped_still(file, video).await,
                None => 0.0,
            };
        Ok(Self { probe, packets, sounds, offset, skipped_still })
    }

    /// The seconds after the start of the video's files at which its timeline begins.
    pub(super) fn origin(&self) -> f64 {
        let first = self.first_frame().map_or(0.0, |first| first + self.shift() + self.skipped_still);
        if first.abs() < NEAR_START { first } else { 0.0 }
    }

    /// The time in the file at which decoding can begin.
    fn first_frame(&self) -> Option<f64> {
        let by_header = self.probe.start + self.probe.video.as_ref()?.start;
        Some(self.packets.as_ref()?.first_key().unwrap_or(by_header))
    }

    /// Seconds from the times of the file to those since the start of the video's files.
    fn shift(&self) -> f64 {
        // Teletext and data can begin long before the programme.
        let sounds =
            self.probe.audio.iter().filter(|audio| !self.has_other_clock(audio)).map(|audio| audio.start);
        let earliest = sounds.chain(self.probe.video.as_ref().map(|video| video.start)).reduce(f64::min);
        self.offset - self.probe.start - earliest.filter(|_| self.probe.is_broadcast()).unwrap_or(0.0)
    }

    fn has_other_clock(&self, audio: &AudioStream) -> bool {
        let first =
            self.probe.video.as_ref().map(|video| video.start).or(self.probe.audio.first().map(|a| a.start));
        self.probe.is_broadcast() && first.is_some_and(|first| (audio.start - first).abs() > OTHER_CLOCK)
    }

    /// The picture first, and then each audio stream.
    fn closed(&self) -> Vec<Closed> {
        if !self.probe.can_jump() {
            return vec![Closed::default(); 1 + self.sounds.len()];
        }
        let (frames, seconds) = self.probe.video.as_ref().map_or((1, 0), |video| video.frame_rate);
        let picture =
            self.packets.as_ref().map(|packets| packets.runs(f64::from(seconds) / f64::from(frames)));
        let sounds = self.sounds.iter().map(|sound| sound.as_ref().map(|sound| sound.runs.clone()));
        let all: Vec<Vec<Run>> = [picture].into_iter().chain(sounds).map(Option::unwrap_or_default).collect();
        let is_alone = |place: usize| place > 0 && self.has_other_clock(&self.probe.audio[place - 1]);
        let shared: Vec<&[Run]> = all
            .iter()
            .enumerate()
            .map(|(place, runs)| if is_alone(place) { &[][..] } else { runs })
            .collect();
        let together = shifts(&shared);
        let closed = |(place, (runs, together)): (usize, (Vec<Run>, Vec<f64>))| Closed {
            shifts: if is_alone(place) { shifts(&[&runs]).concat() } else { together },
            runs,
        };
        all.into_iter().zip(together).enumerate().map(closed).collect()
    }

    /// The file with its streams on the timeline, and the timing of its picture. The durations become the times at which the
    /// streams should end.
    pub(super) async fn place(mut self, tools: &Toolset, file: &Path, origin: f64) -> (Probe, Timing) {
        let (shift, closed, mut probe) = (self.shift() - origin, self.closed(), self.probe.clone());
        let has_jumps = closed.iter().any(Closed::has_jumps);
        let timing = match &mut probe.video {
            Some(video) => self.picture_timing(tools, file, video, &closed, shift + self.skipped_still).await,
            None => Timing::default(),
        };
        for ((audio, sound), closed) in probe.audio.iter_mut().zip(&self.sounds).zip(&closed[1..]) {
            let shift = if self.has_other_clock(audio) { -self.probe.start - audio.start } else { shift };
            audio.timing = self.sound_timing(audio, sound.as_ref(), closed, shift);
            audio.timing.drift = match sound {
                _ if timing.hides_middle => f64::INFINITY,
                Some(sound) => sound.drift(tools, file, audio.index).await,
                None => 0.0,
            };
            if has_jumps {
                audio.duration = audio.timing.end;
            }
        }
        let sound_end = probe.audio.first().filter(|_| has_jumps).map_or(0.0, |audio| audio.duration);
        if has_jumps {
            probe.duration = timing.end.max(sound_end);
        } else if timing.placement.needs_clock || missing_ms(probe.duration, timing.end) > 0 {
            probe.duration = probe.duration.max(timing.end);
        }
        (probe, timing)
    }

    async fn picture_timing(
        &mut self,
        tools: &Toolset,
        file: &Path,
        video: &mut VideoStream,
        closed: &[Closed],
        shift: f64,
    ) -> Timing {
        let first = self.first_frame().unwrap_or(0.0) + shift;
        let Some(mut packets) = self.packets.take() else { return Timing::default() };
        packets.close_jumps(&closed[0].runs, &closed[0].shifts);
        let timing = packets.timing(tools, file, video, -shift).await;
        let has_late_frames = timing.is_reordered && !timing.pauses.is_empty();
        let is_cut = timing.has_leading_frames || timing.hides_end || self.skipped_still > 0.0;
        let needs_clock = first.abs() > TOLERANCE || is_cut || has_late_frames;
        video.duration = match closed.iter().any(Closed::has_jumps) {
            true => timing.end,
            false => self.picture_end(tools, file, video, timing.end.max(ONE_FRAME), shift).await,
        };
        Timing { placement: self.placement(video.start, shift, &closed[0], needs_clock), ..timing }
    }

    fn placement(&self, stream_start: f64, shift: f64, closed: &Closed, needs_clock: bool) -> Placement {
        let zero = self.probe.start + if self.probe.is_broadcast() { stream_start } else { 0.0 };
        Placement {
            clock: closed.jumps().map(|jumps| Clock { shift, jumps }),
            needs_clock: needs_clock || closed.has_jumps(),
            ffmpeg_zero: zero + shift,
        }
    }

    fn sound_timing(
        &self,
        audio: &AudioStream,
        sound: Option<&Sound>,
        closed: &Closed,
        shift: f64,
    ) -> SoundTiming {
        let by_header = self.probe.start + audio.start;
        let (first_sample, regular_from) = sound
            .and_then(|sound| sound.beginning)
            .map_or((by_header, by_header), |beginning| (beginning.first_sample, beginning.regular_from));
        let is_stretched = regular_from > first_sample;
        let needs_clock = (first_sample + shift).abs() > TOLERANCE || is_stretched;
        let mut placement = self.placement(audio.start, shift, closed, needs_clock);
        // Without the list of packets, only ffmpeg can close the jumps.
        placement.clock.take_if(|_| sound.is_none() && self.probe.can_jump());
        let end = sound
            .and_then(|sound| Some(sound.runs.last()?.end + closed.shifts.last().unwrap_or(&0.0) + shift));
        SoundTiming {
            placement,
            first_sample: first_sample + shift,
            usable_from: (regular_from + shift).max(0.0),
            drift: 0.0,
            end: end.unwrap_or(0.0),
        }
    }

    /// The time at which the picture should end. It is after `end`, that of its last frame, if the file was cut off.
    async fn picture_end(
        &self,
        tools: &Toolset,
        file: &Path,
        video: &VideoStream,
        end: f64,
        shift: f64,
    ) -> f64 {
        let by_header = if video.duration > 0.0 { video.duration } else { self.probe.duration };
        if missing_ms(end, by_header) == 0 {
            return end;
        }
        // The length of a file can be that of its sound or subtitles.
        let last = if video.duration > 0.0 { None } else { checks::last_end(tools, file, end - shift).await };
        if last.is_some_and(|last| missing_ms(last + shift, by_header) == 0) { end } else { by_header }
    }
}

impl Closed {
    fn has_jumps(&self) -> bool {
        self.shifts.iter().any(|shift| *shift != 0.0)
    }

    /// `None` if ffmpeg could not find them.
    fn jumps(&self) -> Option<Vec<Jump>> {
        let later = self.runs.iter().zip(&self.shifts).skip(1).filter(|_| self.has_jumps());
        let jumps: Option<Vec<Jump>> =
            later.map(|(run, shift)| Some(Jump { position: run.position?, shift: *shift })).collect();
        jumps.filter(|jumps| jumps.len() <= MAX_JUMPS)
    }
}
