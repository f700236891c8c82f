//! Reads the times of a file's audio packets. Browsers play the samples without a pause, so a copy of audio with gaps, overlaps
//! or another format midway would lose its sync with the video.

use std::path::Path;

use horahora_system::{process::tail, tasks::spawn_blocking, tools::Toolset};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, BufReader};

use super::{
    AudioStream, HEADER_ALONE, Probe, RENEWED, TIMEOUT, WHOLE_PACKETS, ffprobe, has_streams_in_header, index,
};
use crate::{
    ffmpeg_reading,
    remember::remembered,
    timeline::{
        TOLERANCE,
        jumps::{Run, Runs},
    },
};

/// Maximum size of a list of frames, and the maximum number of packets: 24 hours of audio.
const LIST_BYTES: usize = 320 << 20;
const MAX_PACKETS: usize = 8 << 20;
/// Samples in a packet of AAC-LC.
const AAC_SAMPLES: f64 = 1024.0;

/// The findings from the packets of an audio stream. Times are those of the file.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Sound {
    pub runs: Vec<Run>,
    /// Only known for codecs that can be copied.
    pub beginning: Option<Beginning>,
    /// Whether only decoding can tell that a copy stays in sync.
    is_suspect: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct Beginning {
    /// The time at which the first sample belongs, judged by those after it.
    pub first_sample: f64,
    /// Time of the packet from which on the times are regular. ffmpeg stretches the first one of a fragmented MP4 file.
    pub regular_from: f64,
}

impl Sound {
    /// One result for each audio stream of `probe`. `None` if its packets cannot be listed.
    pub(crate) async fn of_file(tools: &Toolset, file: &Path, probe: &Probe) -> Vec<Option<Self>> {
        let mut found = Vec::new();
        for audio in &probe.audio {
            let is_needed = audio.has_browser_codec() || probe.can_jump();
            found.push(if is_needed { Self::indexed(file, audio).await } else { Some(Self::default()) });
        }
        if found.iter().any(Option::is_none) {
            let listed = listed(tools, file, &probe.audio).await.unwrap_or_default();
            for (sound, listed) in found.iter_mut().zip(listed) {
                sound.get_or_insert(listed);
            }
        }
        found
    }

    async fn indexed(file: &Path, audio: &AudioStream) -> Option<Self> {
        let (path, stream) = (file.to_owned(), audio.index);
        let times = spawn_blocking(move || index::times(&path, stream)).await.ok()??;
        Some(Listing { times, ..Listing::default() }.finish(audio))
    }

    /// The largest shift of a copy in seconds. Infinite if the format changes or the stream cannot be decoded.
    pub(crate) async fn drift(&self, tools: &Toolset, file: &Path, stream: u32) -> f64 {
        // Decoding is slow, so it only confirms a suspicion. Irregular steps may also be jitter or packets of several lengths.
        if self.is_suspect { decoded_drift(tools, file, stream).await.unwrap_or(f64::INFINITY) } else { 0.0 }
    }
}

/// The packets of one stream, as far as they are read.
#[derive(Debug, Default)]
struct Listing {
    times: Vec<f64>,
    runs: Runs,
    is_renewed: bool,
}

impl Listing {
    /// Adds ffprobe's words for a packet: time, length, position and side data.
    fn push(&mut self, words: &str, audio: &AudioStream) {
        let mut each = words.split(',');
        let mut number = || each.next().and_then(|word| word.parse::<f64>().ok());
        let (time, length, position) = (number(), number(), number());
        let position = position.filter(|position| *position >= 0.0).map(|position| position as u64);
        self.runs.push(time.map(|time| (time, time)), length.unwrap_or(0.0), position);
        self.is_renewed |= words.contains(RENEWED);
        self.times.extend(time.filter(|_| audio.has_browser_codec() && self.times.len() < MAX_PACKETS));
    }

    fn finish(self, audio: &AudioStream) -> Sound {
        let packet = (audio.codec == "aac").then(|| AAC_SAMPLES / f64::from(audio.sample_rate.max(1)));
        let (beginning, is_irregular) = regularity(&self.times, packet).unzip();
        let may_change = self.is_renewed || audio.described_in_packets;
        let is_suspect = audio.has_browser_codec() && (may_change || is_irregular == Some(true));
        Sound { runs: self.runs.finish(), beginning, is_suspect }
    }
}

/// Lists the packets of all audio streams in one pass. The list of a film can have hundreds of megabytes, so it is not kept.
async fn listed(tools: &Toolset, file: &Path, streams: &[AudioStream]) -> Option<Vec<Sound>> {
    let entries = "packet=stream_index,pts_time,duration_time,pos:packet_side_data=side_data_type";
    let mut args = vec!["-v", "error", "-select_streams", "a", "-o", "pipe:1", "-of", "csv=p=0"];
    args.extend(["-show_entries", entries].iter().chain(&WHOLE_PACKETS));
    args.extend(has_streams_in_header(file).await.then_some(HEADER_ALONE));
    let list = async {
        let mut listings: Vec<Listing> = streams.iter().map(|_| Listing::default()).collect();
        let mut running = ffprobe(tools, &args, file).start()?;
        let (output, errors) = running.pipes();
        let read = async {
            let mut lines = BufReader::new(output).lines();
            while let Some(line) = lines.next_line().await? {
                let Some((index, words)) = line.split_once(',') else { continue };
                if let Some(place) = streams.iter().position(|audio| index.parse() == Ok(audio.index)) {
                    listings[place].push(words, &streams[place]);
                }
            }
            std::io::Result::Ok(())
        };
        let (read, complaints) =
            running.within(TIMEOUT, async { tokio::join!(read, tail(errors, |_| false)) }).await?;
        read?;
        running.finish(complaints).await?;
        let sounds: Vec<_> =
            listings.into_iter().zip(streams).map(|(all, audio)| all.finish(audio)).collect();
        anyhow::Ok(serde_json::to_vec(&sounds)?)
    };
    serde_json::from_slice(&remembered(&args, file, list).await.ok()?).ok()
}

/// How the packets begin, and whether later ones could be audibly out of place. `packet` is their length, if the codec fixes it.
fn regularity(times: &[f64], packet: Option<f64>) -> Option<(Beginning, bool)> {
    let steps: Vec<f64> = times.windows(2).map(|pair| pair[1] - pair[0]).collect();
    let usual = packet.unwrap_or_else(|| median(steps.clone()));
    let skipped = usize::from(steps.first().is_some_and(|step| (step - usual).abs() > TOLERANCE / 2.0));
    let regular_from = *times.get(skipped)?;
    let first_sample = regular_from - skipped as f64 * usual;
    let is_irregular = if packet.is_some() {
        let is_misplaced =
            |(n, time): (usize, &f64)| (time - first_sample - n as f64 * usual).abs() > TOLERANCE;
        times.iter().enumerate().skip(skipped).any(is_misplaced)
    } else {
        let differences = steps[skipped..].iter().map(|step| (step - usual).abs());
        differences.filter(|difference| *difference > usual / 2.0).sum::<f64>() > TOLERANCE
    };
    Some((Beginning { first_sample, regular_from }, is_irregular))
}

fn median(mut values: Vec<f64>) -> f64 {
    let middle = values.len() / 2;
    if values.is_empty() { 0.0 } else { *values.select_nth_unstable_by(middle, f64::total_cmp).1 }
}

/// Decodes the stream and returns its largest shift in seconds. `None` if the format changes: ffmpeg then fails, because it may
/// not build its filters again.
async fn decoded_drift(tools: &Toolset, file: &Path, stream: u32) -> Option<f64> {
    let stream = format!("0:{stream}");
    let args = ["-map", &stream, "-ac", "1", "-f", "framecrc", "pipe:1"];
    let options =
        [["-nostdin", "-v", "error", "-threads", "1", "-reinit_filter", "0"].as_slice(), &WHOLE_PACKETS];
    let ffmpeg = ffmpeg_reading(tools, &options.concat(), file).args(args);
    let measure = async {
        let frames = ffmpeg.output(TIMEOUT, LIST_BYTES).await.map_err(|_| ())?;
        Ok::<_, ()>(largest_drift(&String::from_utf8_lossy(&frames)).ok_or(())?.to_be_bytes().to_vec())
    };
    let bytes = remembered(&args, file, measure).await.ok()?;
    Some(f64::from_be_bytes((*bytes).try_into().ok()?))
}

/// The largest difference between a frame's timestamp and the length of the samples before it, in ffmpeg's format
/// `framecrc`. Its columns are stream, decoding time, display time and length. The first frame belongs to the [`Beginning`].
fn largest_drift(frames: &str) -> Option<f64> {
    let ticks_per_s: f64 = frames.lines().find_map(|line| line.strip_prefix("#tb 0: 1/"))?.parse().ok()?;
    let (mut played, mut largest) = (None, 0.0_f64);
    for line in frames.lines().filter(|line| !line.starts_with('#')).skip(1) {
        let mut numbers = line.split(',').skip(2).map(|number| number.trim().parse::<f64>().ok());
        let (time, length) = (numbers.next()??, numbers.next()??);
        let due = played.unwrap_or(time);
        largest = largest.max((time - due).abs());
        played = Some(due + length);
    }
    Some(largest / ticks_per_s)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn times(steps: &[f64]) -> Vec<f64> {
        let next = |time: &mut f64, step: &f64| Some(std::mem::replace(time, *time + step));
        steps.iter().chain(&[0.0]).scan(0.0, next).collect()
    }

    #[test]
    fn small_gaps_add_up_but_rounding_does_not() {
        for packet in [None, Some(1024.0 / 48_000.0)] {
            let is_irregular = |odd: &[f64]| {
                let steps = [[0.021, 0.021, 0.022].repeat(5_000), odd.to_vec()].concat();
                regularity(&times(&steps), packet).unwrap().1
            };
            assert!(!is_irregular(&[]) && !is_irregular(&[0.043]));
            assert!(is_irregular(&[2.0]) && is_irregular(&[0.043; 2]) && is_irregular(&[-0.5]));
        }
        assert!(regularity(&times(&[0.0232; 50]), Some(0.0213)).unwrap().1, "another sample rate");
        assert_eq!(regularity(&[], None), None);
    }

    #[test]
    fn a_stretched_first_packet_is_no_gap() {
        let found = regularity(&times(&[1.0, 0.25, 0.25, 0.25]), None);
        assert_eq!(found, Some((Beginning { first_sample: 0.75, regular_from: 1.0 }, false)));
    }

    #[test]
    fn drift_is_measured_against_the_samples_played() {
        let frames = |times: &[u32]| {
            let lines = [0].iter().chain(times).map(|time| format!("0, {time}, {time}, 100, 200, 0x0\n"));
            largest_drift(&lines.fold("#tb 0: 1/1000\n".to_owned(), |all, line| all + &line))
        };
        assert_eq!(frames(&[500, 600, 700]), Some(0.0));
        assert_eq!(frames(&[0, 150, 200, 250, 400]), Some(0.05));
        assert_eq!(frames(&[0, 200, 400, 500]), Some(0.2));
    }
}
