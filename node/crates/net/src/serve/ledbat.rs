//! Limits the unacknowledged bytes of a copy by the delay that they meet, after LEDBAT (RFC 6817) and LEDBAT++.
//!
//! All times are milliseconds. Decision 0069 explains the differences from the RFC.

use std::collections::VecDeque;

use horahora_protocol::transfer::Ack;

/// The delay that copies may add to a queue.
const TARGET: f64 = 25.0;
/// Share of the distance to the target that one round corrects. The result is only known a round later.
const GAIN: f64 = 0.5;
/// Bytes added in each round, so that several copies approach equal shares.
const INCREASE: f64 = 400.0;
/// Two packets, with their headers.
const MIN_PIECE: f64 = 2_700.0;
const MAX_PIECE: f64 = 65_000.0;
/// Time that one piece occupies the connection.
const PIECE_TIME: f64 = 4.0;
const MIN_WINDOW: f64 = 2.0 * MIN_PIECE;
const FIRST_WINDOW: f64 = 8.0 * MIN_PIECE;
const MAX_WINDOW: f64 = 32e6;
/// The lowest delay of a round counts, because lost packets and busy processors delay single pieces.
const ROUND_SAMPLES: u32 = 4;
/// Number of rounds without a queue after which the window grows faster.
const EMPTY_ROUNDS: u32 = 3;
/// The base delay is the lowest of this many minutes. Over a longer time, the two clocks would drift apart too far.
const BASE_MINUTES: u64 = 5;
/// A late timer may be made up for by this much.
const MAX_BURST: f64 = 8.0;

/// The congestion window of one stream.
#[derive(Debug)]
pub(super) struct Ledbat {
    window: f64,
    /// The end of each unacknowledged piece in the stream, and the time at which it was sent.
    in_flight: VecDeque<(u64, u64)>,
    acked: u64,
    next_send: f64,
    /// The lowest one-way delay and round trip time of each recent minute.
    minutes: VecDeque<(u64, f64, f64)>,
    round: Option<Round>,
    is_slow_start: bool,
    empty_rounds: u32,
}

/// The measurements of one round trip.
#[derive(Debug)]
struct Round {
    start: u64,
    acked_before: u64,
    samples: u32,
    min_delay: f64,
    min_rtt: f64,
}

impl Round {
    fn new(start: u64, acked_before: u64) -> Self {
        Self { start, acked_before, samples: 0, min_delay: f64::MAX, min_rtt: f64::MAX }
    }
}

impl Default for Ledbat {
    fn default() -> Self {
        Self {
            window: FIRST_WINDOW,
            in_flight: VecDeque::new(),
            acked: 0,
            next_send: 0.0,
            minutes: VecDeque::new(),
            round: None,
            is_slow_start: true,
            empty_rounds: 0,
        }
    }
}

impl Ledbat {
    /// Number of bytes to send at once.
    pub(super) fn piece(&self) -> usize {
        (self.rate().unwrap_or(0.0) * PIECE_TIME).clamp(MIN_PIECE, MAX_PIECE) as usize
    }

    /// Time until the next piece may be sent. `None` if an acknowledgement must arrive first.
    pub(super) fn wait(&self, now: u64) -> Option<u64> {
        let unacked = self.in_flight.back().map_or(0, |(end, _)| end - self.acked);
        ((unacked as f64) < self.window).then(|| (self.next_send as u64).saturating_sub(now))
    }

    /// Records a piece that ends at this position of the stream.
    pub(super) fn sent(&mut self, end: u64, bytes: usize, now: u64) {
        self.in_flight.push_back((end, now));
        if let Some(rate) = self.rate() {
            // A whole window at once would fill the queue after each pause.
            let headroom = if self.is_slow_start { 2.0 } else { 1.25 };
            self.next_send = self.next_send.max(now as f64 - MAX_BURST) + bytes as f64 / (rate * headroom);
        }
    }

    /// The caller makes sure that acknowledgements only advance, and name only bytes that were sent.
    pub(super) fn acked(&mut self, ack: Ack, now: u64) {
        let done = self.in_flight.partition_point(|(end, _)| *end <= ack.bytes);
        let before = std::mem::replace(&mut self.acked, ack.bytes);
        let piece = self.in_flight.iter().find(|(end, _)| *end >= ack.bytes).copied();
        self.in_flight.drain(..done);
        let Some((_, sent_at)) = piece else { return };
        let delay = ack.at as f64 - sent_at as f64;
        let rtt = now.saturating_sub(sent_at) as f64;
        self.record_base(delay, rtt, now);
        let round = self.round.get_or_insert_with(|| Round::new(sent_at, before));
        round.min_delay = round.min_delay.min(delay);
        round.min_rtt = round.min_rtt.min(rtt);
        round.samples += 1;
        if sent_at >= round.start && (round.samples >= ROUND_SAMPLES || self.is_slow_start) {
            let ended = std::mem::replace(round, Round::new(now, ack.bytes));
            self.adjust(&ended, now);
        }
    }

    fn adjust(&mut self, round: &Round, now: u64) {
        let Some((base, rtt)) = self.base() else { return };
        // A receiver's clock that gains time raises the one-way delay. Only a real queue also raises the round trip time.
        let queue = (round.min_delay - base).min(round.min_rtt - rtt).max(0.0);
        self.is_slow_start &= queue < TARGET * 0.75;
        self.empty_rounds = if queue < TARGET / 4.0 { self.empty_rounds.saturating_add(1) } else { 0 };
        let factor = if self.is_slow_start {
            2.0
        } else if self.empty_rounds >= EMPTY_ROUNDS {
            1.25
        } else {
            1.0 + GAIN * (TARGET - queue) / (rtt + queue.max(TARGET))
        };
        // A window that is not used says nothing about the connection, so it must not grow.
        let rate = (self.acked - round.acked_before) as f64 / now.saturating_sub(round.start).max(1) as f64;
        let limit = self.window.max(3.0 * rate * (rtt + TARGET));
        self.window = (self.window * factor + INCREASE).min(limit).clamp(MIN_WINDOW, MAX_WINDOW);
    }

    fn record_base(&mut self, delay: f64, rtt: f64, now: u64) {
        let minute = now / 60_000;
        self.minutes.retain(|(old, ..)| old + BASE_MINUTES > minute);
        match self.minutes.back_mut() {
            Some(last) if last.0 == minute => *last = (minute, last.1.min(delay), last.2.min(rtt)),
            _ => self.minutes.push_back((minute, delay, rtt)),
        }
    }

    /// The one-way delay and the round trip time without a queue.
    fn base(&self) -> Option<(f64, f64)> {
        self.minutes.iter().map(|(_, delay, rtt)| (*delay, *rtt)).reduce(|a, b| (a.0.min(b.0), a.1.min(b.1)))
    }

    /// Bytes per millisecond that the window allows.
    fn rate(&self) -> Option<f64> {
        self.base().map(|(_, rtt)| self.window / (rtt + TARGET))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates a minute with equal clocks. See [`simulate_for`].
    fn simulate(mbit: f64, rtt: u64, others: impl Fn(u64) -> f64) -> (f64, f64) {
        simulate_for(60_000, 0, mbit, rtt, others)
    }

    /// Simulates a connection with an endless queue. The receiver's clock gains `drift_ppm`, and `others` gives the share that
    /// other programs send at a time. Returns the copy's share and the longest queue of the last 20 seconds.
    fn simulate_for(
        end: u64,
        drift_ppm: i64,
        mbit: f64,
        rtt: u64,
        others: impl Fn(u64) -> f64,
    ) -> (f64, f64) {
        let (rate, mut copy, mut acks) = (mbit * 125.0, Ledbat::default(), VecDeque::<(u64, Ack)>::new());
        let (mut sent, mut counted, mut queue, mut longest) = (0, 0.0, 0.0_f64, 0.0_f64);
        for now in 0..end {
            if now == end - 20_000 {
                (counted, longest) = (0.0, 0.0);
            }
            queue = (queue + others(now) - 1.0).max(0.0);
            while let Some(&(_, ack)) = acks.front().filter(|(due, _)| *due <= now) {
                copy.acked(ack, now);
                acks.pop_front();
            }
            while copy.wait(now) == Some(0) {
                let piece = copy.piece();
                sent += piece as u64;
                copy.sent(sent, piece, now);
                queue += piece as f64 / rate;
                counted += piece as f64;
                let arrival = now + queue as u64 + rtt / 2;
                // The receiver's clock is an hour ahead.
                let at = (arrival + 3_600_000)
                    .saturating_add_signed(arrival.cast_signed() * drift_ppm / 1_000_000);
                acks.push_back((arrival + rtt / 2, Ack { bytes: sent, at }));
            }
            longest = longest.max(queue);
        }
        (counted / (rate * 20_000.0), longest)
    }

    #[test]
    fn a_copy_fills_an_idle_connection_and_keeps_its_queue_short() {
        for (mbit, rtt) in [(2.0, 30), (10.0, 30), (10.0, 150), (40.0, 250), (1_000.0, 2)] {
            let (share, queue) = simulate(mbit, rtt, |_| 0.0);
            assert!(share > 0.95 && queue <= 50.0, "{mbit} Mbit/s, {rtt} ms: {share}, {queue}");
        }
    }

    #[test]
    fn clock_drift_does_not_slow_a_copy() {
        for (drift_ppm, mbit) in [(100, 10.0), (150, 40.0), (500, 10.0), (-150, 10.0)] {
            let (share, _) = simulate_for(720_000, drift_ppm, mbit, 30, |_| 0.0);
            assert!(share > 0.95, "{drift_ppm} ppm, {mbit} Mbit/s: {share}");
        }
    }

    #[test]
    fn a_copy_takes_only_what_a_call_leaves() {
        let (share, queue) = simulate(10.0, 30, |now| if now > 30_000 { 0.7 } else { 0.0 });
        assert!((0.25..0.31).contains(&share) && queue <= 50.0, "{share}, {queue}");
    }

    #[test]
    fn a_copy_recovers_after_another_upload() {
        let (share, _) = simulate(40.0, 250, |now| if (10_000..25_000).contains(&now) { 1.0 } else { 0.0 });
        assert!(share > 0.95, "{share}");
    }
}
