//! Groups renditions into tracks. A player can switch between the renditions of a track during playback.

use horahora_protocol::manifest::{MediaKind, Rendition};

use crate::on_demand::is_on_demand;

pub mod rates;

/// A video in one codec or one audio track, in all its resolutions or forms.
#[derive(Debug)]
pub struct Track<'a> {
    pub kind: MediaKind,
    /// The renditions of the track; at least one.
    pub forms: Vec<&'a Rendition>,
}

/// The tracks of all playable renditions, video first, in the manifest's order.
#[must_use]
pub fn tracks(renditions: &[Rendition]) -> Vec<Track<'_>> {
    let mut tracks: Vec<Track<'_>> = Vec::new();
    for kind in [MediaKind::Video, MediaKind::Audio] {
        for rendition in renditions.iter().filter(|r| r.kind == kind && !r.segments.is_empty()) {
            let known = tracks.iter_mut().find(|track| is_form_of(rendition, track.forms[0]));
            match known {
                Some(track) => track.forms.push(rendition),
                None => tracks.push(Track { kind, forms: vec![rendition] }),
            }
        }
    }
    tracks
}

/// The videos of a track have the same codec, segment borders and orientation. Each audio rendition is a track of its own.
fn is_form_of(one: &Rendition, other: &Rendition) -> bool {
    let traits = |video: &Rendition| (video.kind, is_on_demand(&video.id), video.width < video.height);
    one.kind == MediaKind::Video && family(one) == family(other) && traits(one) == traits(other)
}

/// The codec without its profile and level, such as `avc1`.
#[must_use]
pub fn family(rendition: &Rendition) -> &str {
    rendition.codecs.split('.').next().unwrap_or_default()
}

/// Duration of a rendition in seconds.
#[must_use]
pub fn seconds(rendition: &Rendition) -> f64 {
    rendition.ticks() as f64 / f64::from(rendition.timescale)
}

/// Time in seconds at which a rendition ends.
#[must_use]
pub fn end(rendition: &Rendition) -> f64 {
    rendition.start as f64 / f64::from(rendition.timescale) + seconds(rendition)
}

#[cfg(test)]
pub(super) mod tests {
    use horahora_protocol::{
        Cid, Codec,
        manifest::{Blob, Recipe, Segment},
    };

    use super::*;

    /// A video of five seconds in two segments.
    pub(crate) fn picture(id: &str, height: u32) -> Rendition {
        let blob = |name: &str| Cid::of(Codec::Raw, format!("{id} {name}").as_bytes());
        let segment = |name: &str, ticks| Segment { cid: blob(name), bytes: 250_000, duration: ticks };
        Rendition {
            id: id.to_owned(),
            kind: MediaKind::Video,
            recipe: Recipe { tool: "ffmpeg".to_owned(), args: Vec::new() },
            codecs: "avc1.64001f".to_owned(),
            width: height * 16 / 9,
            height,
            frame_rate: (25, 1),
            sample_rate: 0,
            channels: 0,
            lang: None,
            name: None,
            bandwidth: 1_000_000,
            bytes: 500_000,
            timescale: 1_000,
            start: 0,
            missing_ms: 0,
            loudness: None,
            init: Blob { cid: blob("init"), bytes: 0 },
            segments: vec![segment("1", 4_000), segment("2", 1_000)],
        }
    }

    pub(crate) fn copied(mut rendition: Rendition) -> Rendition {
        rendition.recipe.args = vec!["-c".to_owned(), "copy".to_owned()];
        rendition
    }

    pub(crate) fn sound(id: &str, lang: Option<&str>, channels: u32) -> Rendition {
        Rendition {
            kind: MediaKind::Audio,
            codecs: "mp4a.40.2".to_owned(),
            width: 0,
            height: 0,
            frame_rate: (0, 1),
            sample_rate: 48_000,
            channels,
            lang: lang.map(str::to_owned),
            bandwidth: 100_000,
            bytes: 50_000,
            ..picture(id, 0)
        }
    }

    #[test]
    fn videos_are_grouped_by_codec_and_audio_is_not() {
        let other = Rendition { codecs: "vp09.00.10.08".to_owned(), ..picture("v721", 721) };
        let empty = Rendition { segments: Vec::new(), ..picture("v9", 9) };
        let all = [
            sound("a0", None, 2),
            picture("v720", 720),
            other,
            picture("v240", 240),
            empty,
            sound("a1", None, 2),
            Rendition { width: 270, ..picture("v270", 480) },
        ];
        let found: Vec<Vec<_>> = tracks(&all)
            .iter()
            .map(|track| track.forms.iter().map(|form| form.id.as_str()).collect())
            .collect();
        assert_eq!(found, [vec!["v720", "v240"], vec!["v721"], vec!["v270"], vec!["a0"], vec!["a1"]]);
    }
}
