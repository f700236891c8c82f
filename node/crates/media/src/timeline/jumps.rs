//! Closes the jumps in the timestamps of recordings, by the same time in all streams. ffmpeg would close them in each stream on
//! its own, so that sound and picture move apart wherever one of them ends earlier.

use serde::{Deserialize, Serialize};

/// Steps back and ahead in seconds from which timestamps count as jumping. ffmpeg has the same limits.
const BACK: f64 = 0.1;
const AHEAD: f64 = 10.0;
/// With more jumps, their list would not fit into one program argument.
pub(crate) const MAX_JUMPS: usize = 1_000;

/// Packets of one stream without a jump between them.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct Run {
    /// Number of the first packet in its stream.
    pub first: usize,
    /// Position of the first packet in the file.
    pub position: Option<u64>,
    /// Earliest display time, and the end of the latest packet.
    pub start: f64,
    pub end: f64,
}

/// Divides a stream into runs while its packets are read.
#[derive(Debug, Default)]
pub(crate) struct Runs {
    runs: Vec<Run>,
    count: usize,
    /// Decoding time and length of the latest packet.
    latest: Option<(f64, f64)>,
}

impl Runs {
    /// Adds a packet with its decoding and display time, if it has any.
    pub(crate) fn push(&mut self, times: Option<(f64, f64)>, length: f64, position: Option<u64>) {
        let first = self.count;
        self.count += 1;
        let Some((decoded, shown)) = times else { return };
        let before = self.latest.replace((decoded, length));
        let goes_on =
            before.is_some_and(|(time, length)| (time - BACK..=time + length + AHEAD).contains(&decoded));
        let is_full = self.runs.len() > MAX_JUMPS + 1;
        match self.runs.last_mut().filter(|_| goes_on || is_full) {
            Some(run) => (run.start, run.end) = (run.start.min(shown), run.end.max(shown + length)),
            None => self.runs.push(Run { first, position, start: shown, end: shown + length }),
        }
    }

    pub(crate) fn finish(self) -> Vec<Run> {
        self.runs
    }
}

/// The runs of all streams that were recorded with one clock.
#[derive(Debug)]
struct Part {
    start: f64,
    end: f64,
    /// The stream and number of each run.
    runs: Vec<(usize, usize)>,
}

/// The seconds to add to each run of each stream, so that each part begins when the one before it has ended in all streams.
pub(crate) fn shifts(streams: &[&[Run]]) -> Vec<Vec<f64>> {
    let mut shifts: Vec<Vec<Option<f64>>> = streams.iter().map(|runs| vec![None; runs.len()]).collect();
    for part in parts(streams) {
        let needed = part.runs.iter().filter_map(|&(stream, number)| {
            let before = number.checked_sub(1)?;
            Some(streams[stream][before].end + shifts[stream][before]? - streams[stream][number].start)
        });
        let shift = needed.reduce(f64::max).unwrap_or(0.0);
        for (stream, number) in part.runs {
            shifts[stream][number] = Some(shift);
        }
    }
    shifts.into_iter().map(|runs| runs.into_iter().map(Option::unwrap_or_default).collect()).collect()
}

/// A run joins the part in which another stream already is, if it fits there. So a pause in one stream stays a pause, and a
/// stream returns to its part after a packet with a wrong time.
fn parts(streams: &[&[Run]]) -> Vec<Part> {
    let mut order: Vec<(usize, usize)> = streams
        .iter()
        .enumerate()
        .flat_map(|(stream, runs)| (0..runs.len()).map(move |n| (stream, n)))
        .collect();
    order.sort_by_key(|&(stream, number)| (number > 0, streams[stream][number].position));
    let (mut parts, mut current) = (Vec::<Part>::new(), vec![0; streams.len()]);
    for (stream, number) in order {
        let run = streams[stream][number];
        let fits = |part: &Part| {
            let is_after =
                |&(other, n): &(usize, usize)| other != stream || streams[stream][n].end - BACK <= run.start;
            (part.start - AHEAD..=part.end + AHEAD).contains(&run.start) && part.runs.iter().all(is_after)
        };
        let others = current.iter().enumerate().filter(|(other, _)| *other != stream).map(|(_, part)| *part);
        let known = match number {
            0 => (!parts.is_empty()).then_some(0),
            _ => others.filter(|part| fits(&parts[*part])).max(),
        };
        current[stream] = known.unwrap_or_else(|| {
            parts.push(Part { start: run.start, end: run.end, runs: Vec::new() });
            parts.len() - 1
        });
        let part = &mut parts[current[stream]];
        (part.start, part.end) = (part.start.min(run.start), part.end.max(run.end));
        part.runs.push((stream, number));
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The shifts of picture and sound, from the position, start and end of their runs.
    fn of(picture: &[(u64, f64, f64)], sound: &[(u64, f64, f64)]) -> Vec<Vec<f64>> {
        let run = |&(position, start, end): &(u64, f64, f64)| Run {
            first: 0,
            position: Some(position),
            start,
            end,
        };
        let [picture, sound] = [picture, sound].map(|runs| runs.iter().map(run).collect::<Vec<_>>());
        shifts(&[&picture, &sound])
    }

    #[test]
    fn a_restart_moves_all_streams_by_the_same_time() {
        let picture = [(0, 1.0, 9.0), (100, 1.0, 5.0), (200, 900.0, 904.0)];
        let sound = [(5, 1.0, 8.5), (105, 1.0, 5.5), (195, 900.0, 904.0)];
        assert_eq!(of(&picture, &sound), [[0.0, 8.0, -886.5]; 2]);
    }

    #[test]
    fn a_pause_in_one_stream_stays() {
        assert_eq!(of(&[(0, 0.0, 2.0), (50, 30.0, 40.0)], &[(1, 0.0, 40.0)]), [vec![0.0, 0.0], vec![0.0]]);
        assert_eq!(of(&[(0, 0.0, 2.0), (50, 30.0, 40.0)], &[]), [vec![0.0, -28.0], vec![]]);
    }

    #[test]
    fn a_packet_with_a_wrong_time_moves_no_other() {
        let picture = [(0, 0.0, 4.0), (40, 700.0, 700.5), (41, 4.5, 9.0)];
        assert_eq!(of(&picture, &[(1, 0.0, 9.0)]), [vec![0.0, -696.0, 0.0], vec![0.0]]);
    }

    #[test]
    fn runs_end_where_time_goes_back_or_leaps() {
        let mut runs = Runs::default();
        for time in [Some(5.0), None, Some(6.0), Some(5.95), Some(16.0), Some(0.0), Some(12.0)] {
            runs.push(time.map(|time| (time, time)), 1.0, None);
        }
        let found: Vec<_> = runs.finish().iter().map(|run| (run.first, run.start, run.end)).collect();
        assert_eq!(found, [(0, 5.0, 17.0), (5, 0.0, 1.0), (6, 12.0, 13.0)]);
    }
}
