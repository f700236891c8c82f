//! Reads the header of the WAV stream in which ffmpeg sends decoded audio.

use anyhow::{Result, ensure};
use tokio::io::{AsyncRead, AsyncReadExt};

/// Makes ffmpeg write 32-bit floats, and no chunk between their format and them.
pub(super) const OUTPUT_ARGS: &str =
    "-map_metadata -1 -map_chapters -1 -fflags +bitexact -c:a pcm_f32le -f wav pipe:1";
/// The filters of the meter are unstable below this rate.
const MIN_RATE: u32 = 4_000;
/// Bounds the memory of the meter. Six channels of DSD256 are decoded to a quarter of it.
const MAX_SAMPLES_PER_S: u64 = 1 << 25;
const MAX_CHANNELS: u16 = 64;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Format {
    /// Samples per second of each channel.
    pub rate: u32,
    pub channels: u16,
    /// One bit for each channel's position, as in `WAVEFORMATEXTENSIBLE`. 0 for mono, stereo and unknown positions.
    pub speakers: u32,
}

impl Format {
    /// Reads up to the first sample.
    pub(super) async fn read(input: &mut (impl AsyncRead + Unpin)) -> Result<Self> {
        let (mut start, mut body, mut data) = ([0_u8; 16], [0_u8; 40], [0_u8; 8]);
        input.read_exact(&mut start).await?;
        let length = input.read_u32_le().await? as usize;
        ensure!(start.ends_with(b"WAVEfmt ") && length <= body.len(), "ffmpeg wrote an unknown header");
        input.read_exact(&mut body[..length]).await?;
        input.read_exact(&mut data).await?;
        ensure!(data.starts_with(b"data"), "ffmpeg wrote no samples after the header");
        let number = |at: usize| u32::from_le_bytes([body[at], body[at + 1], body[at + 2], body[at + 3]]);
        let (rate, channels) = (number(4), u16::from_le_bytes([body[2], body[3]]));
        let is_usual = rate >= MIN_RATE
            && (1..=MAX_CHANNELS).contains(&channels)
            && u64::from(rate) * u64::from(channels) <= MAX_SAMPLES_PER_S;
        ensure!(is_usual, "the audio has {channels} channels at {rate} Hz");
        Ok(Self { rate, channels, speakers: number(20) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn read(channels: u8, rate: u32, extension: &[u8]) -> Option<Format> {
        let body = [[3, 0, channels, 0].as_slice(), &rate.to_le_bytes(), &[0; 10], extension].concat();
        let length = (body.len() as u32).to_le_bytes();
        let header = [b"RIFF....WAVEfmt ".as_slice(), &length, &body, b"data...."].concat();
        Format::read(&mut header.as_slice()).await.ok()
    }

    #[tokio::test]
    async fn only_formats_that_can_be_measured_are_read() {
        assert_eq!(read(2, 44_100, &[]).await, Some(Format { rate: 44_100, channels: 2, speakers: 0 }));
        let surround = read(6, 48_000, &[32, 0, 0x0f, 0x06, 0, 0]).await;
        assert_eq!(surround, Some(Format { rate: 48_000, channels: 6, speakers: 0x60f }));
        for (channels, rate) in [(0, 48_000), (200, 48_000), (2, 9), (2, u32::MAX)] {
            assert_eq!(read(channels, rate, &[]).await, None);
        }
        assert_eq!(read(2, 48_000, &[0; 30]).await, None);
    }
}
