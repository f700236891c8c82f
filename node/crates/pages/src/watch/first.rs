//! Chooses the quality with which playback starts. The head of the page lists its first segments, so that browsers load them together
//! with the player's script.

use std::collections::BTreeSet;

use horahora_media::tracks::rates::{peak, target};
use horahora_protocol::manifest::{Manifest, MediaKind, Rendition};
use horahora_web::First;

/// Maximum resolution at the start, as the shorter side in pixels. Small segments arrive sooner, and later ones have the best quality.
const LINES: u32 = 480;
/// Maximum bit rate at the start in bits per second, so that the first segments also arrive soon over slow connections.
const RATE: u64 = 2_000_000;
/// Share of the measured rate that the player uses: `bandwidthDowngradeTarget` of Shaka Player.
const USED: f64 = 0.95;

/// The segments to load first, and the connection speed at which the player chooses the same renditions. `folder` is the path of
/// the video's files.
pub(super) fn first(folder: &str, manifest: &Manifest, from_start: bool) -> Option<First> {
    let audio = manifest.renditions.iter().find(|rendition| rendition.kind == MediaKind::Audio);
    let sound_rate = audio.map_or(0, rate);
    let pictures = || manifest.renditions.iter().filter(|rendition| rendition.kind == MediaKind::Video);
    let fits = |r: &&Rendition| r.width.min(r.height) <= LINES && rate(r) + sound_rate <= RATE;
    // Every browser plays H.264.
    let common = |r: &&Rendition| r.codecs.starts_with("avc1");
    let picture = pictures()
        .filter(common)
        .filter(fits)
        .max_by_key(|r| rate(r))
        .or_else(|| pictures().min_by_key(|r| rate(r)));
    let chosen: Vec<_> = audio.into_iter().chain(picture).collect();
    if chosen.is_empty() {
        return None;
    }
    let named =
        |name: &str| chosen.iter().map(|rendition| format!("{folder}/{}/{name}", rendition.id)).collect();
    let segments = if from_start { named("1.m4s") } else { Vec::new() };
    let needed = picture.map_or(0, rate) + sound_rate;
    Some(First { files: named("init.mp4"), segments, rate: (needed as f64 / USED).ceil() as u64 + 1 })
}

/// The query of the DASH description. With the codecs, the player can name those that the browser lacks.
pub(super) fn query(manifest: &Manifest) -> String {
    let codecs: BTreeSet<_> = manifest.renditions.iter().map(|rendition| rendition.codecs.as_str()).collect();
    format!("?transcode=smaller&codecs={}", Vec::from_iter(codecs).join(","))
}

/// The bit rate in the DASH description.
fn rate(rendition: &Rendition) -> u64 {
    peak(rendition, target(std::slice::from_ref(rendition)))
}
