//! The properties of a copied video that only its init segment has. Encoded videos are always upright, with standard dynamic range.
//!
//! Source: ISO/IEC 14496-12 (`tkhd`, `colr`), and ITU-T H.273 for the transfer functions.

use horahora_protocol::manifest::{MediaKind, Rendition};

use crate::{
    codec::video_box,
    probe::Light,
    recipe::is_copied,
    split::{find, number},
};

/// The number 1 in the matrix of a track.
const ONE: u64 = 1 << 16;

/// The changes that players apply to the decoded frames.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Display {
    /// Whether the frames are rotated or mirrored.
    pub is_turned: bool,
    /// Whether that swaps width and height.
    pub is_sideways: bool,
    pub light: Light,
}

impl Display {
    /// The rendition whose init segment must be read: the copied video.
    #[must_use]
    pub fn source(stored: &[Rendition]) -> Option<&Rendition> {
        stored.iter().find(|one| one.kind == MediaKind::Video && is_copied(one))
    }

    #[must_use]
    pub fn read(init: &[u8]) -> Self {
        let [a, b, c, d] = matrix(init).unwrap_or([ONE, 0, 0, ONE]);
        let is_negative = |value: u64| value >> 31 == 1;
        let transfer = video_box(init, b"colr").and_then(|colr| colr.get(7));
        Self {
            is_turned: b != 0 || c != 0 || is_negative(a) || is_negative(d),
            is_sideways: a == 0 && d == 0,
            light: match transfer.or_else(|| video_box(init, b"vpcC")?.get(8)) {
                Some(16) => Light::Pq,
                Some(18) => Light::Hlg,
                _ => Light::Standard,
            },
        }
    }

    /// The part that applies to one rendition of the video.
    #[must_use]
    pub fn of(self, rendition: &Rendition) -> Self {
        if rendition.kind == MediaKind::Video && is_copied(rendition) { self } else { Self::default() }
    }

    /// Displayed width and height. The width in a manifest already counts square pixels.
    #[must_use]
    pub fn size(self, rendition: &Rendition) -> (u32, u32) {
        let Rendition { width, height, .. } = *rendition;
        if self.is_sideways { (height, width) } else { (width, height) }
    }
}

/// The four numbers of the track's matrix that rotate and mirror.
fn matrix(init: &[u8]) -> Option<[u64; 4]> {
    let tkhd = find(find(find(init, b"moov")?, b"trak")?, b"tkhd")?;
    let at = |place: usize| number(tkhd, if tkhd.first() == Some(&1) { 52 } else { 40 } + 4 * place);
    Some([at(0)?, at(1)?, at(3)?, at(4)?])
}
