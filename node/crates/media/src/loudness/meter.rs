//! Measures the integrated loudness and the true peak of decoded audio. Source: ITU-R BS.1770-5, EBU R 128.

use ebur128::{Channel, EbuR128, Error, Mode};
use horahora_protocol::manifest::Loudness;

use super::wav::Format;

/// Positions in [`Format::speakers`]: the subwoofer, and those beside and behind the listener.
const SUBWOOFER: u32 = 3;
const SURROUND: [u32; 8] = [4, 5, 8, 9, 10, 15, 16, 17];

#[derive(Debug)]
pub(super) struct Meter(EbuR128);

impl Meter {
    pub(super) fn new(format: &Format) -> Result<Self, Error> {
        let mut meter = EbuR128::new(format.channels.into(), format.rate, Mode::I | Mode::TRUE_PEAK)?;
        let mut speakers = (0..u32::BITS).filter(|bit| format.speakers & (1 << bit) != 0);
        for channel in 0..meter.channels() {
            // Only the weight of a position matters.
            let position = match speakers.next() {
                Some(SUBWOOFER) => Channel::Unused,
                Some(speaker) if SURROUND.contains(&speaker) => Channel::LeftSurround,
                _ => Channel::Center,
            };
            meter.set_channel(channel, position)?;
        }
        Ok(Self(meter))
    }

    /// Size of one sample of each channel.
    pub(super) fn frame_bytes(&self) -> usize {
        self.0.channels() as usize * size_of::<f32>()
    }

    /// Adds whole frames of interleaved samples.
    pub(super) fn push(&mut self, bytes: &[u8]) -> Result<(), Error> {
        let samples: Vec<f32> = bytes.as_chunks().0.iter().copied().map(f32::from_le_bytes).collect();
        self.0.add_frames_f32(&samples)
    }

    /// The figures, rounded to tenths of a decibel. `None` for silence.
    pub(super) fn finish(&self) -> Option<Loudness> {
        let peaks = (0..self.0.channels()).filter_map(|channel| self.0.true_peak(channel).ok());
        let hundredths = |decibels: f64| decibels.is_finite().then(|| (decibels * 10.0).round() as i32 * 10);
        Some(Loudness {
            integrated: hundredths(self.0.loudness_global().ok()?)?,
            peak: hundredths(20.0 * peaks.fold(0.0, f64::max).log10())?,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::f64::consts::TAU;

    use super::*;

    /// Measures a tone of 1 kHz that is the same in all channels. Each part has its level in dBFS and its seconds.
    fn tone(format: &Format, parts: &[(f64, u32)]) -> Option<(i32, i32)> {
        let mut meter = Meter::new(format).unwrap();
        for (level, seconds) in parts {
            let wave = |n: u32| (TAU * 1_000.0 * f64::from(n) / f64::from(format.rate)).sin();
            let sample = |n: u32| (10_f64.powf(level / 20.0) * wave(n)) as f32;
            let frame = |n: u32| sample(n).to_le_bytes().repeat(format.channels.into());
            meter.push(&(0..format.rate * seconds).flat_map(frame).collect::<Vec<u8>>()).unwrap();
        }
        meter.finish().map(|loudness| (loudness.integrated, loudness.peak))
    }

    #[test]
    fn a_tone_in_stereo_is_as_loud_as_its_level() {
        for rate in [44_100, 48_000, 96_000] {
            let format = Format { rate, channels: 2, speakers: 0 };
            assert_eq!(tone(&format, &[(-23.0, 1)]), Some((-2_300, -2_300)), "{rate}");
        }
    }

    #[test]
    fn surround_channels_count_more_and_the_subwoofer_does_not_count() {
        let format = Format { rate: 48_000, channels: 6, speakers: 0x3f };
        assert_eq!(tone(&format, &[(-23.0, 1)]), Some((-1_840, -2_300)));
    }

    #[test]
    fn pauses_and_silence_do_not_count() {
        let format = Format { rate: 48_000, channels: 1, speakers: 0 };
        // The blocks at the edge of the pause take 0.2 LU.
        assert_eq!(tone(&format, &[(-20.0, 3), (-45.0, 2), (-90.0, 1)]), Some((-2_320, -2_000)));
        assert_eq!([tone(&format, &[(-75.0, 1)]), tone(&format, &[])], [None, None]);
    }

    #[test]
    fn a_peak_between_samples_is_found() {
        let mut meter = Meter::new(&Format { rate: 48_000, channels: 1, speakers: 0 }).unwrap();
        // The samples of this tone stay 3 dB below its peaks.
        let sample = |n: u32| (f64::from(n) / 999.0).min(1.0) * (TAU * (f64::from(n) / 4.0 + 0.125)).sin();
        meter.push(&(0..24_000).flat_map(|n| (sample(n) as f32).to_le_bytes()).collect::<Vec<u8>>()).unwrap();
        // EBU Tech 3341 allows this much.
        assert!((-40..=20).contains(&meter.finish().unwrap().peak));
    }
}
