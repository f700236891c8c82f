//! The K-weighting of ITU-R BS.1770-5, annex 1: a shelf for the effect of the head, and a high pass.
//!
//! The standard lists coefficients only for 48 kHz. The frequencies, gains and qualities below give those, and fit other rates.

use std::f64::consts::PI;

/// Values below this are set to 0. In silence they would become subnormal, and processors are slow with those.
const NEGLIGIBLE: f64 = 1e-30;

#[derive(Debug)]
pub(super) struct Weighting([Biquad; 2]);

impl Weighting {
    pub(super) fn new(rate: u32) -> Self {
        let warped = |hertz: f64| (PI * hertz / f64::from(rate)).tan();
        // The bilinear transform of `high * s² + middle * s + 1`.
        let terms = |k: f64, high: f64, middle: f64| {
            [high + middle * k + k * k, 2.0 * (k * k - high), high - middle * k + k * k]
        };
        let (k, quality, gain) = (warped(1_681.974_451), 0.707_175_237, 10_f64.powf(3.999_843_854 / 20.0));
        let poles = terms(k, 1.0, 1.0 / quality);
        let zeros = terms(k, gain, gain.powf(0.499_666_774) / quality);
        let shelf = Biquad::new(zeros.map(|term| term / poles[0]), poles);
        let high_pass =
            Biquad::new([1.0, -2.0, 1.0], terms(warped(38.135_470_876), 1.0, 1.0 / 0.500_327_037));
        Self([shelf, high_pass])
    }

    /// Filters the next samples, and returns the sum of their squares.
    pub(super) fn energy(&mut self, samples: &[f32]) -> f64 {
        let [mut shelf, mut high_pass] = self.0;
        let mut energy = 0.0;
        for sample in samples {
            let weighted = high_pass.apply(shelf.apply(f64::from(*sample)));
            energy += weighted * weighted;
        }
        self.0 = [shelf.settled(), high_pass.settled()];
        energy
    }
}

/// A filter of the second order, in the transposed direct form II.
#[derive(Debug, Clone, Copy)]
struct Biquad {
    forward: [f64; 3],
    back: [f64; 2],
    state: [f64; 2],
}

impl Biquad {
    fn new(forward: [f64; 3], poles: [f64; 3]) -> Self {
        Self { forward, back: [poles[1] / poles[0], poles[2] / poles[0]], state: [0.0; 2] }
    }

    #[inline(always)]
    fn apply(&mut self, input: f64) -> f64 {
        let output = self.forward[0] * input + self.state[0];
        self.state = [
            self.forward[1] * input + self.state[1] - self.back[0] * output,
            self.forward[2] * input - self.back[1] * output,
        ];
        output
    }

    fn settled(self) -> Self {
        Self { state: self.state.map(|value| if value.abs() < NEGLIGIBLE { 0.0 } else { value }), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_coefficients_are_those_of_the_standard() {
        let [shelf, high_pass] = Weighting::new(48_000).0;
        let found = [shelf.forward.as_slice(), &shelf.back, &high_pass.back].concat();
        let listed: [f64; 7] =
            [1.535_124_9, -2.691_696_2, 1.198_392_8, -1.690_659_3, 0.732_480_8, -1.990_047_5, 0.990_072_3];
        assert!(found.iter().zip(listed).all(|(found, listed)| (found - listed).abs() < 1e-6), "{found:?}");
    }
}
