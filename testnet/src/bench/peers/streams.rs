//! Makes long streams with their own bytes from one short encode, without encoding again.

use anyhow::{Context, Result, ensure};
use fastrand::Rng;

/// Duration of the short encodes. The video is one group of pictures.
pub(super) const PIECE_SECONDS: u64 = 5;
/// The header of an FLV file, and that of each tag.
const FLV_HEADER_BYTES: usize = 13;
const TAG_HEADER_BYTES: usize = 11;
const VIDEO_TAG: u8 = 9;
/// Length and header of an H.264 message with 16 bytes of unregistered user data, which decoders ignore.
const USER_DATA: [u8; 7] = [0, 0, 0, 20, 6, 5, 16];

/// Repeats H.264 in FLV. Each frame gets 16 random bytes, so no block or segment occurs twice.
pub(super) fn video(piece: &[u8], repeats: u64, rng: &mut Rng) -> Result<Vec<u8>> {
    let (header, mut rest) = piece.split_at_checked(FLV_HEADER_BYTES).context("an FLV header")?;
    let (mut stream, mut frames) = (header.to_vec(), Vec::new());
    while let Some(tag) = rest.get(..TAG_HEADER_BYTES) {
        let end = TAG_HEADER_BYTES + number(&tag[1..4]);
        let data = rest.get(TAG_HEADER_BYTES..end).context("a complete tag")?;
        match (tag[0], data.get(1)) {
            (VIDEO_TAG, Some(0)) => push_tag(&mut stream, 0, data)?,
            (VIDEO_TAG, Some(1)) => frames.push((number(&tag[4..7]) as u64, data)),
            _ => {}
        }
        // Each tag ends with its length.
        rest = rest.get(end + 4..).unwrap_or_default();
    }
    for repeat in 0..repeats {
        for &(at_ms, data) in &frames {
            let (codec_header, units) = data.split_at_checked(5).context("a frame")?;
            // Zeros could form a start code.
            let mark: [u8; 16] = std::array::from_fn(|_| rng.u8(1..));
            let marked = [codec_header, &USER_DATA[..], &mark[..], &[0x80][..], units].concat();
            push_tag(&mut stream, at_ms + repeat * PIECE_SECONDS * 1_000, &marked)?;
        }
    }
    Ok(stream)
}

/// Draws frames of noise from AAC in ADTS at 48 kHz. Each frame can be decoded after any other.
pub(super) fn audio(mut piece: &[u8], seconds: u64, rng: &mut Rng) -> Result<Vec<u8>> {
    let mut frames = Vec::new();
    while let Some(field) = piece.get(3..6) {
        let bytes = (number(field) >> 5) & 0x1fff;
        ensure!(bytes > 0, "an audio frame is empty");
        frames.push(piece.split_off(..bytes).context("a complete audio frame")?);
    }
    ensure!(!frames.is_empty(), "the audio has no frames");
    let drawn: Vec<&[u8]> =
        (0..seconds * 48_000 / 1_024).map(|_| frames[rng.usize(..frames.len())]).collect();
    Ok(drawn.concat())
}

fn push_tag(stream: &mut Vec<u8>, at_ms: u64, data: &[u8]) -> Result<()> {
    stream.push(VIDEO_TAG);
    stream.extend_from_slice(&u32::try_from(data.len())?.to_be_bytes()[1..]);
    stream.extend_from_slice(&u32::try_from(at_ms)?.to_be_bytes()[1..]);
    stream.extend_from_slice(&[0; 4]);
    stream.extend_from_slice(data);
    stream.extend_from_slice(&u32::try_from(TAG_HEADER_BYTES + data.len())?.to_be_bytes());
    Ok(())
}

fn number(big_endian: &[u8]) -> usize {
    big_endian.iter().fold(0, |sum, byte| (sum << 8) | usize::from(*byte))
}
