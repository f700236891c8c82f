//! The encoded versions of a video, and the files that can be downloaded.

use horahora_protocol::manifest::{Manifest, MediaKind, Rendition};
use horahora_subtitles::{languages::name as language, texts};
use horahora_system::disk::size;
use horahora_user_actions::services::visibility::VisibleVideo;
use horahora_web::{Download, RenditionRow, StateView, tr};
use horahora_web_services::format::date;

/// Number of danmaku files that the page offers, starting with the latest. The API lists all.
const DANMAKU_SHOWN: usize = 3;

pub(super) fn complete(rendition: &Rendition) -> RenditionRow {
    let copied = rendition.recipe.args.windows(2).any(|pair| pair == ["-c", "copy"]);
    let origin = tr(if copied { "rendition-copied" } else { "rendition-transcoded" });
    let name = match rendition.kind {
        MediaKind::Video => format!("{}p, {origin}", rendition.width.min(rendition.height)),
        MediaKind::Audio => {
            let name =
                rendition.name.as_ref().map_or_else(String::new, |name| format!(" \u{201c}{name}\u{201d}"));
            let lang = rendition.lang.as_ref().map_or_else(String::new, |lang| {
                format!(" {}", tr("rendition-in").with("language", language(lang)))
            });
            let all = if rendition.channels > 2 {
                tr("rendition-channels").with("n", rendition.channels).into()
            } else {
                String::new()
            };
            format!("{}{name}{lang}{all}, {origin}", tr("rendition-sound"))
        }
    };
    let rate =
        rendition.bytes as f64 * 8.0 * f64::from(rendition.timescale) / rendition.ticks().max(1) as f64;
    let rate =
        if rate < 1e6 { format!("{:.0} kbit/s", rate / 1e3) } else { format!("{:.1} Mbit/s", rate / 1e6) };
    let codec = match rendition.codecs.split('.').next().unwrap_or_default() {
        "avc1" => "H.264",
        "vp09" => "VP9",
        "av01" => "AV1",
        "mp4a" => "AAC",
        "opus" => "Opus",
        other => other,
    };
    let lost =
        missing(rendition).map_or_else(String::new, |lost| tr("rendition-lost").with("lost", lost).into());
    let detail = format!("{codec}, {rate}, {}{lost}", size(rendition.bytes));
    RenditionRow { name, detail, progress: None, state: StateView::of("done") }
}

/// Length of the missing end of a rendition, if its source is damaged.
pub(super) fn missing(rendition: &Rendition) -> Option<String> {
    let seconds = rendition.missing_ms as f64 / 1e3;
    (rendition.missing_ms > 0).then(|| {
        if seconds < 120.0 { format!("{seconds:.1} s") } else { format!("{:.0} min", seconds / 60.0) }
    })
}

pub(super) fn original(manifest: &Manifest, number: usize) -> String {
    match manifest.original.len() {
        1 => tr("original").into(),
        _ => tr("original-file").with("number", number + 1).into(),
    }
}

pub(super) fn downloads(row: &VisibleVideo, manifest: &Manifest) -> Vec<Download> {
    let Some(cid) = row.manifest else { return Vec::new() };
    let originals = manifest.original.iter().enumerate().map(|(number, file)| Download {
        label: original(manifest, number),
        href: format!("/media/{cid}/original/{number}"),
        detail: format!("{}, {}", file.media_type, size(file.bytes)),
    });
    let mut all: Vec<_> = originals.collect();
    if !manifest.renditions.is_empty() {
        let detail = tr("download-list-why").into();
        all.push(Download {
            label: tr("download-list").into(),
            href: format!("/media/{cid}/open.m3u"),
            detail,
        });
    }
    let danmaku: Vec<_> = manifest.all_danmaku().enumerate().collect();
    for (number, (at, track)) in danmaku.into_iter().rev().take(DANMAKU_SHOWN) {
        all.push(Download {
            label: tr("download-danmaku").with("date", date(at.0)).with("format", &track.format).into(),
            href: format!("/media/{cid}/danmaku/{number}"),
            detail: size(track.file.bytes),
        });
    }
    for number in texts::not_shown(&manifest.subtitles) {
        let track = &manifest.subtitles[number];
        let detail = match track.file.bytes > texts::BYTES as u64 {
            true => tr("download-too-large").with("n", texts::BYTES >> 20),
            false => tr("download-not-shown"),
        };
        let label =
            tr("download-subtitles").with("language", language(&track.lang)).with("format", &track.format);
        all.push(Download {
            label: label.into(),
            href: format!("/media/{cid}/subtitles/{number}"),
            detail: detail.with("size", size(track.file.bytes)).into(),
        });
    }
    if let Some(info) = manifest.last_info() {
        let href = format!("/media/{cid}/info.json");
        all.push(Download { label: tr("download-info").into(), href, detail: size(info.bytes) });
    }
    all
}
