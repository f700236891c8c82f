//! Finds the true peak of a channel: the largest value of its wave at 192 kHz. Source: ITU-R BS.1770-5, annex 2.
//!
//! The wave is interpolated only around samples that could exceed the peak so far, with the default filter of ffmpeg's resampler.

use std::{array, f64::consts::PI};

const FINE_RATE: u64 = 192_000;
/// Bounds the work for each sample. Telephone audio needs this many.
const MAX_POINTS_PER_SAMPLE: u64 = 24;
/// Samples on each side from which a point is interpolated.
const REACH: usize = 16;
const TAPS: usize = 2 * REACH;
/// Number of positions between two samples. With these, the points of 44.1 and 48 kHz are exact.
const PHASES: u64 = 640;
const KAISER_BETA: f64 = 9.0;

/// Computes the points between the samples of one rate.
#[derive(Debug)]
pub(super) struct Interpolator {
    rate: u64,
    fine_rate: u64,
    /// A sinc with a Kaiser window for each phase.
    filters: Vec<[f32; TAPS]>,
}

impl Interpolator {
    pub(super) fn new(rate: u32) -> Self {
        let (rate, full) = (u64::from(rate), bessel(KAISER_BETA));
        let weight = |phase: u64, tap: usize| {
            let distance = (tap + 1) as f64 - REACH as f64 - phase as f64 / PHASES as f64;
            let sinc = if distance == 0.0 { 1.0 } else { (PI * distance).sin() / (PI * distance) };
            (sinc * bessel(KAISER_BETA * (1.0 - (distance / REACH as f64).powi(2)).sqrt()) / full) as f32
        };
        let filters = (0..PHASES).map(|phase| array::from_fn(|tap| weight(phase, tap))).collect();
        Self { rate, fine_rate: FINE_RATE.clamp(rate, MAX_POINTS_PER_SAMPLE * rate), filters }
    }

    /// The largest of the points that are nearest to the middle of `around`. `number` is that sample's place in the track.
    fn largest(&self, around: &[f32], number: u64) -> f32 {
        // The points repeat every second.
        let number = number % self.rate + self.rate;
        let first_point = |number: u64| ((2 * number - 1) * self.fine_rate).div_ceil(2 * self.rate);
        let value = |point: u64| {
            let position = point * self.rate * PHASES / self.fine_rate;
            let samples = &around[(position / PHASES + 1 - number) as usize..];
            dot(samples, &self.filters[(position % PHASES) as usize]).abs()
        };
        (first_point(number)..first_point(number + 1)).map(value).fold(0.0, f32::max)
    }
}

#[derive(Debug, Default)]
pub(super) struct Peak {
    /// 1 is full scale.
    pub largest: f32,
    /// The samples that are not searched yet, after [`REACH`] earlier ones.
    waiting: Vec<f32>,
    searched: u64,
}

impl Peak {
    pub(super) fn push(&mut self, samples: &[f32], interpolator: &Interpolator) {
        if self.waiting.is_empty() {
            // Silence before the track would add a jump, whose overshoot is no part of the audio.
            self.waiting.extend(samples.iter().skip(1).take(REACH).rev());
        }
        self.waiting.extend_from_slice(samples);
        let count = self.waiting.len().saturating_sub(TAPS);
        for (number, around) in (self.searched..).zip(self.waiting.windows(TAPS + 1)) {
            // A tone of up to 0.38 times the rate exceeds its nearest sample by at most half of the curvature there.
            let curvature = 2.0 * around[REACH] - around[REACH - 1] - around[REACH + 1];
            if around[REACH].abs() + curvature.abs() / 2.0 > self.largest {
                self.largest = self.largest.max(interpolator.largest(around, number));
            }
        }
        self.waiting.drain(..count);
        self.searched += count as u64;
    }
}

/// Uses four sums, which the processor can add at once.
fn dot(samples: &[f32], filter: &[f32; TAPS]) -> f32 {
    let mut sums = [0.0_f32; 4];
    for (x, y) in samples.as_chunks::<4>().0.iter().zip(filter.as_chunks::<4>().0) {
        sums = [sums[0] + x[0] * y[0], sums[1] + x[1] * y[1], sums[2] + x[2] * y[2], sums[3] + x[3] * y[3]];
    }
    sums.iter().sum()
}

/// The modified Bessel function of order 0, by its series. The terms suffice up to [`KAISER_BETA`].
fn bessel(x: f64) -> f64 {
    let (mut sum, mut root) = (1.0, 1.0);
    for n in 1..20_u8 {
        root *= x / (2.0 * f64::from(n));
        sum += root * root;
    }
    sum
}
