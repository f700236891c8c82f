//! Reads the packets of a file, to find what ffmpeg would copy wrongly without reporting an error.

use std::path::Path;

use horahora_system::{
    process::{Lines, tail},
    tools::Toolset,
};

use super::{
    ffprobe,
    inventory::{Inventory, Kind},
    time_limit,
};

/// Smaller steps back in seconds are jitter.
const MAX_STEP_BACK: f64 = 0.1;
/// Longer steps in seconds do not count as length. ffmpeg removes them from broadcast streams.
const MAX_STEP: f64 = 10.0;
/// AAC encoders begin with up to this many hidden seconds.
const MAX_HIDDEN_START: f64 = 0.05;
/// An edit list that is rounded down hides up to this many packets at the end.
const MAX_HIDDEN: u32 = 3;
/// Demuxers whose restarts ffmpeg removes, by one shift for all streams.
const REPAIRED: [&str; 2] = ["mpeg", "mpegts"];
/// Maximum number of streams. ffmpeg has the same limit.
const MAX_STREAMS: usize = 1_000;

#[derive(Debug, Default)]
pub(super) struct Scan {
    /// By the indexes of the streams.
    tracks: Vec<Track>,
    /// Number of streams at the end of the file. Broadcasts and DVDs can add some midway.
    final_streams: usize,
    /// Whether the container replaces the description of a stream midway.
    pub has_new_headers: bool,
}

/// The packets of one stream.
#[derive(Debug, Clone, Default)]
struct Track {
    has_packets: bool,
    lacks_display_times: bool,
    restarts: bool,
    /// Seconds that an edit list hides at the start.
    hidden_start: f64,
    /// Packets that it hides elsewhere.
    hidden_later: u32,
    last_time: Option<f64>,
    seconds: f64,
}

impl Scan {
    /// `None` if ffprobe cannot read the file. The list of a film has millions of lines, so it is not kept.
    pub(super) async fn of_file(tools: &Toolset, file: &Path) -> Option<Self> {
        let entries =
            "packet=stream_index,pts_time,dts_time,flags:packet_side_data=side_data_type:format=nb_streams";
        let args = ["-o", "pipe:1", "-of", "csv", "-show_entries", entries];
        let mut running = ffprobe(tools, &args, file).start().ok()?;
        let (output, errors) = running.pipes();
        let read = async {
            let (mut lines, mut scan) = (Lines::new(output), Self::default());
            while let Some(line) = lines.next().await {
                scan.add(&line);
            }
            scan
        };
        let both = async { tokio::join!(read, tail(errors, |_| false)) };
        let (scan, complaints) = running.within(time_limit(file), both).await.ok()?;
        running.finish(complaints).await.ok()?;
        Some(scan)
    }

    fn add(&mut self, line: &str) {
        self.has_new_headers |= line.contains("New Extradata");
        let mut words = line.split(',');
        match (words.next(), words.next().and_then(|word| word.parse::<usize>().ok())) {
            (Some("format"), Some(streams)) => self.final_streams = streams,
            (Some("packet"), Some(index)) if index < MAX_STREAMS => {
                self.tracks.resize(self.tracks.len().max(index + 1), Track::default());
                let mut time = || words.next().and_then(|word| word.parse::<f64>().ok());
                let (shown, decoded) = (time(), time());
                let is_hidden = words.next().is_some_and(|flags| flags.contains('D'));
                self.tracks[index].add(shown, decoded, is_hidden);
            }
            _ => {}
        }
    }

    /// Whether a copy of the streams with the indexes `copied` has all audio and video at the right times.
    pub(super) fn allows_copy(&self, inventory: &Inventory, copied: &[u32]) -> bool {
        let is_repaired = REPAIRED.contains(&inventory.demuxer.as_str());
        let is_right = |index: u32, kind: Kind, track: &Track| match kind {
            Kind::Video { .. } | Kind::Audio if track.hidden_later > MAX_HIDDEN => false,
            Kind::Video { .. } | Kind::Audio => copied.contains(&index) && (is_repaired || !track.restarts),
            Kind::Unknown => false,
            Kind::PlainText | Kind::Subtitles | Kind::Font | Kind::Extra => true,
        };
        let mut streams = (0..).zip(&inventory.streams).zip(&self.tracks);
        self.final_streams <= inventory.streams.len()
            && streams
                .all(|((index, stream), track)| !track.has_packets || is_right(index, stream.kind, track))
    }

    /// Whether frames are stored out of order without their display times, as in AVI files and on DVDs.
    pub(super) fn lacks_display_times(&self, inventory: &Inventory) -> bool {
        let mut streams = inventory.streams.iter().zip(&self.tracks);
        streams.any(|(stream, track)| {
            stream.kind == Kind::Video { has_b_frames: true } && track.lacks_display_times
        })
    }

    /// Whether an edit list hides the start, as in trimmed files. Matroska would show it.
    pub(super) fn has_hidden_start(&self) -> bool {
        self.tracks.iter().any(|track| track.hidden_start > MAX_HIDDEN_START)
    }

    /// The length of a stream, without its jumps.
    pub(super) fn seconds(&self, index: u32) -> f64 {
        self.tracks.get(index as usize).map_or(0.0, |track| track.seconds)
    }
}

impl Track {
    fn add(&mut self, shown: Option<f64>, decoded: Option<f64>, is_hidden: bool) {
        self.has_packets = true;
        match shown.filter(|_| is_hidden) {
            Some(time) if time < 0.0 => self.hidden_start = self.hidden_start.max(-time),
            Some(_) => self.hidden_later += 1,
            None => {}
        }
        self.lacks_display_times |= shown.is_none();
        let Some(time) = decoded else { return };
        let step = time - self.last_time.replace(time).unwrap_or(time);
        self.restarts |= step < -MAX_STEP_BACK;
        if (-MAX_STEP_BACK..=MAX_STEP).contains(&step) {
            self.seconds += step;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::one_file::inventory::Stream;

    fn scan(lines: &str) -> Scan {
        let mut scan = Scan::default();
        lines.split(' ').for_each(|line| scan.add(line));
        scan
    }

    #[test]
    fn a_copy_must_have_every_stream_at_its_time() {
        let kinds = [Kind::Video { has_b_frames: true }, Kind::Audio, Kind::Audio, Kind::Unknown];
        let streams = kinds.map(|kind| Stream { kind, codec: String::new() }).to_vec();
        for (demuxer, lines, expected) in [
            ("flv", "packet,0,2,N/A packet,1,1,1 packet,1,0.95,0.95 packet,1,60,60 format,4", true),
            ("flv", "packet,1,8,8 packet,1,0,0", false),
            ("mpegts", "packet,1,8,8 packet,1,0,0", true),
            ("avi", "packet,0,N/A,0", false),
            ("avi", "packet,1,N/A,0", true),
            ("mov", "packet,2,0,0", false),
            ("mpegts", "packet,3,0,0", false),
            ("mpeg", "packet,0,0,0 format,5", false),
        ] {
            let inventory = Inventory { demuxer: demuxer.to_owned(), streams: streams.clone() };
            let scan = scan(lines);
            let is_right = scan.allows_copy(&inventory, &[0, 1]) && !scan.lacks_display_times(&inventory);
            assert_eq!(is_right, expected, "{demuxer}: {lines}");
        }
    }

    #[test]
    fn only_a_few_hidden_packets_may_appear() {
        let streams = vec![Stream { kind: Kind::Audio, codec: String::new() }];
        let inventory = Inventory { demuxer: "mov".to_owned(), streams };
        for (time, packets, expected) in [
            (-0.02, 1, (true, false)),
            (-0.6, 9, (true, true)),
            (5.0, 3, (true, false)),
            (5.0, 4, (false, false)),
        ] {
            let scan = scan(&format!("packet,0,{time},{time},KD_ ").repeat(packets));
            assert_eq!((scan.allows_copy(&inventory, &[0]), scan.has_hidden_start()), expected);
        }
    }

    #[test]
    fn jumps_do_not_count_as_length() {
        let scan = scan("packet,0,5,5 packet,0,7,7 packet,0,0,0 packet,0,1,1 packet,0,90,90");
        assert_eq!([scan.seconds(0), scan.seconds(1)], [3.0, 0.0]);
    }
}
