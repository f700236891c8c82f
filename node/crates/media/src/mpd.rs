//! The DASH description (MPD) for the renditions of a manifest or of a capture in progress.
//!
//! Source: ISO/IEC 23009-1, `SegmentTemplate` with `$Number$` and `SegmentTimeline`.

use std::fmt::Write;

use horahora_protocol::{
    Timestamp,
    manifest::{MediaKind, Rendition},
};
use horahora_system::clock;

use super::tracks::{
    Track, end,
    rates::{peak, target},
    tracks,
};

/// Whether all segments exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Presentation {
    /// All segments exist.
    Static,
    /// More segments will follow. Players reload the description every few seconds.
    Growing {
        /// Start time of the capture.
        began: Timestamp,
        /// Time of this description.
        now: Timestamp,
    },
}

/// The MPD for `renditions`. Segments are at `<rendition>/<number>.m4s` beside it, counted from 1.
#[must_use]
pub fn mpd(renditions: &[Rendition], presentation: Presentation) -> String {
    let mut xml = String::from("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
    write_mpd(&mut xml, renditions, presentation).expect("writing to a String cannot fail");
    xml
}

fn write_mpd(xml: &mut String, renditions: &[Rendition], presentation: Presentation) -> std::fmt::Result {
    let duration = renditions.iter().map(end).fold(0.0, f64::max);
    let kind = match presentation {
        Presentation::Static => format!(r#"type="static" mediaPresentationDuration="PT{duration:.3}S""#),
        // Without `timeShiftBufferDepth`, segments stay available forever.
        Presentation::Growing { began, now } => format!(
            r#"type="dynamic" availabilityStartTime="{}" publishTime="{}" minimumUpdatePeriod="PT2S""#,
            clock::utc(began.min(now)).unwrap_or_default(),
            clock::utc(now).unwrap_or_default()
        ),
    };
    writeln!(
        xml,
        r#"<MPD xmlns="urn:mpeg:dash:schema:mpd:2011" profiles="urn:mpeg:dash:profile:isoff-live:2011" minBufferTime="PT4S" {kind}>"#
    )?;
    writeln!(xml, r#"<Period id="0" start="PT0S">"#)?;
    let mut sounds = 0;
    for (id, track) in tracks(renditions).iter().enumerate() {
        write_track(xml, id, track, sounds == 0, presentation)?;
        sounds += usize::from(track.kind == MediaKind::Audio);
    }
    writeln!(xml, "</Period>")?;
    if let Presentation::Growing { now, .. } = presentation {
        // Without a clock in the description, dash.js contacts a time server on the internet.
        let now = clock::utc(now).unwrap_or_default();
        writeln!(xml, r#"<UTCTiming schemeIdUri="urn:mpeg:dash:utc:direct:2014" value="{now}"/>"#)?;
    }
    writeln!(xml, "</MPD>")
}

fn write_track(
    xml: &mut String,
    id: usize,
    track: &Track<'_>,
    first: bool,
    presentation: Presentation,
) -> std::fmt::Result {
    let name = if track.kind == MediaKind::Video { "video" } else { "audio" };
    let audio = track.forms.first().filter(|_| track.kind == MediaKind::Audio);
    let lang = audio.and_then(|audio| audio.lang.as_ref()).map(|lang| format!(r#" lang="{lang}""#));
    writeln!(
        xml,
        r#"<AdaptationSet id="{id}" contentType="{name}" mimeType="{name}/mp4"{} segmentAlignment="true" startWithSAP="1">"#,
        lang.unwrap_or_default()
    )?;
    if let Some(audio) = audio {
        writeln!(
            xml,
            r#"<AudioChannelConfiguration schemeIdUri="urn:mpeg:mpegB:cicp:ChannelConfiguration" value="{}"/>"#,
            layout(audio.channels)
        )?;
        if let Some(name) = &audio.name {
            let name = name.replace(|letter: char| letter.is_control() && letter != '\t', "");
            writeln!(xml, "<Label>{}</Label>", html_escape::encode_text(&name))?;
        }
        let role = if first { "main" } else { "alternate" };
        writeln!(xml, r#"<Role schemeIdUri="urn:mpeg:dash:role:2011" value="{role}"/>"#)?;
    }
    track.forms.iter().try_for_each(|rendition| write_representation(xml, rendition, presentation))?;
    writeln!(xml, "</AdaptationSet>")
}

/// The code of the usual layout for this number of channels. Source: ISO/IEC 23091-3, table of
/// `ChannelConfiguration`.
fn layout(channels: u32) -> u32 {
    if channels == 8 { 12 } else { channels }
}

fn write_representation(xml: &mut String, r: &Rendition, presentation: Presentation) -> std::fmt::Result {
    let shape = match r.kind {
        MediaKind::Video => {
            let (n, d) = r.frame_rate;
            format!(r#"width="{}" height="{}" frameRate="{n}/{d}""#, r.width, r.height)
        }
        MediaKind::Audio => format!(r#"audioSamplingRate="{}""#, r.sample_rate),
    };
    let (bandwidth, available) = match presentation {
        Presentation::Static => (peak(r, target(std::slice::from_ref(r))), ""),
        // The bandwidth of a representation must not change while more segments follow. A capture can be faster or
        // slower than playback, so each segment is available as soon as it is listed.
        Presentation::Growing { .. } => (r.bandwidth, r#" availabilityTimeOffset="INF""#),
    };
    let (id, codecs, timescale) = (&r.id, &r.codecs, r.timescale);
    writeln!(xml, r#"<Representation id="{id}" codecs="{codecs}" bandwidth="{bandwidth}" {shape}>"#)?;
    write!(
        xml,
        r#"<SegmentTemplate timescale="{timescale}"{available} initialization="$RepresentationID$/init.mp4" media="$RepresentationID$/$Number$.m4s" startNumber="1"><SegmentTimeline>"#
    )?;
    let mut time = r.start;
    let mut segments = r.segments.iter().peekable();
    while let Some(segment) = segments.next() {
        let first = time;
        let mut repeats = 0;
        time += segment.duration;
        while segments.next_if(|next| next.duration == segment.duration).is_some() {
            repeats += 1;
            time += segment.duration;
        }
        let repeat = if repeats > 0 { format!(r#" r="{repeats}""#) } else { String::new() };
        write!(xml, r#"<S t="{first}" d="{}"{repeat}/>"#, segment.duration)?;
    }
    writeln!(xml, "</SegmentTimeline></SegmentTemplate></Representation>")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tracks::tests::{picture, sound};

    #[test]
    fn resolutions_share_an_adaptation_set_and_audio_tracks_do_not() {
        let mut comments = sound("a1", Some("en"), 6);
        comments.name = Some("<b> & c".to_owned());
        let all = [picture("v720", 720), picture("v240", 240), sound("a0", None, 2), comments];
        let sets: Vec<String> = mpd(&all, Presentation::Static)
            .lines()
            .filter(|line| !line.contains("SegmentTemplate") && !line.starts_with("<?xml"))
            .map(str::to_owned)
            .collect();
        let wanted = [
            r#"<MPD xmlns="urn:mpeg:dash:schema:mpd:2011" profiles="urn:mpeg:dash:profile:isoff-live:2011" minBufferTime="PT4S" type="static" mediaPresentationDuration="PT5.000S">"#,
            r#"<Period id="0" start="PT0S">"#,
            r#"<AdaptationSet id="0" contentType="video" mimeType="video/mp4" segmentAlignment="true" startWithSAP="1">"#,
            r#"<Representation id="v720" codecs="avc1.64001f" bandwidth="800000" width="1280" height="720" frameRate="25/1">"#,
            r#"<Representation id="v240" codecs="avc1.64001f" bandwidth="800000" width="426" height="240" frameRate="25/1">"#,
            "</AdaptationSet>",
            r#"<AdaptationSet id="1" contentType="audio" mimeType="audio/mp4" segmentAlignment="true" startWithSAP="1">"#,
            r#"<AudioChannelConfiguration schemeIdUri="urn:mpeg:mpegB:cicp:ChannelConfiguration" value="2"/>"#,
            r#"<Role schemeIdUri="urn:mpeg:dash:role:2011" value="main"/>"#,
            r#"<Representation id="a0" codecs="mp4a.40.2" bandwidth="800000" audioSamplingRate="48000">"#,
            "</AdaptationSet>",
            r#"<AdaptationSet id="2" contentType="audio" mimeType="audio/mp4" lang="en" segmentAlignment="true" startWithSAP="1">"#,
            r#"<AudioChannelConfiguration schemeIdUri="urn:mpeg:mpegB:cicp:ChannelConfiguration" value="6"/>"#,
            "<Label>&lt;b&gt; &amp; c</Label>",
            r#"<Role schemeIdUri="urn:mpeg:dash:role:2011" value="alternate"/>"#,
            r#"<Representation id="a1" codecs="mp4a.40.2" bandwidth="800000" audioSamplingRate="48000">"#,
            "</AdaptationSet>",
            "</Period>",
            "</MPD>",
        ];
        assert_eq!(sets, wanted);
    }
    #[test]
    fn captures_in_progress_have_a_start_time() {
        let (began, now) = (Timestamp(1_767_323_045_000), Timestamp(1_767_323_105_250));
        let growing = |began| mpd(&[picture("v240", 240)], Presentation::Growing { began, now });
        let text = growing(began);
        let wanted = r#" type="dynamic" availabilityStartTime="2026-01-02T03:04:05Z" publishTime="2026-01-02T03:05:05.25Z" minimumUpdatePeriod="PT2S">"#;
        assert!(text.contains(wanted), "{text}");
        assert!(text.contains(r#"availabilityTimeOffset="INF""#) && !text.contains("timeShift"), "{text}");
        assert!(text.contains(r#"bandwidth="1000000""#), "{text}");
        let time =
            r#"<UTCTiming schemeIdUri="urn:mpeg:dash:utc:direct:2014" value="2026-01-02T03:05:05.25Z"/>"#;
        assert!(text.ends_with(&format!("</Period>\n{time}\n</MPD>\n")), "{text}");
        // If the clock was wrong when the capture began, the start is not in the future.
        let late = growing(Timestamp(now.0 + 60_000));
        assert!(late.contains(r#"availabilityStartTime="2026-01-02T03:05:05.25Z""#), "{late}");
    }
}
