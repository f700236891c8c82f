//! Long videos at real bit rates, made by looping short encodes.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Result, ensure};
use tokio::process::Command;

use crate::cluster::{samples, tools};

pub(super) const MINUTES: u64 = 12;
/// Length of the encode. Each encoder places its default key frames, which x264 and x265 put 10.4 s apart in a film.
const LOOP_SECONDS: u64 = 12;

pub(super) struct Source {
    pub(super) name: &'static str,
    size: &'static str,
    kbps: u64,
    encoder: &'static str,
    codec: &'static str,
    container: &'static str,
}

const VP9: &str = "libvpx-vp9 -deadline realtime -cpu-used 8 -row-mt 1";
pub(super) const SOURCES: [Source; 5] = [
    Source {
        name: "h264",
        size: "1920x1080",
        kbps: 3_400,
        encoder: "libx264 -preset veryfast",
        codec: "avc1.640028",
        container: "mp4",
    },
    Source { name: "vp9", size: "1920x1080", kbps: 2_300, encoder: VP9, codec: "vp9", container: "webm" },
    Source {
        name: "av1",
        size: "1920x1080",
        kbps: 1_700,
        encoder: "libsvtav1 -preset 10",
        codec: "av01.0.08M.08",
        container: "webm",
    },
    Source {
        name: "hevc",
        size: "1920x1080",
        kbps: 1_500,
        encoder: "libx265 -preset ultrafast -tag:v hvc1",
        codec: "hvc1.1.6.L120.90",
        container: "mp4",
    },
    Source { name: "vp9-4k", size: "3840x2160", kbps: 14_500, encoder: VP9, codec: "vp9", container: "webm" },
];

impl Source {
    /// Makes separate video and audio files with a DASH description, as sites send them. Returns the name of the description and the files.
    pub(super) async fn make(&self, minutes: u64) -> Result<(String, [PathBuf; 2])> {
        let (Self { name, size, kbps, encoder, codec, container }, dir, seconds) =
            (self, samples().await?, minutes * 60);
        let (audio_encoder, audio_codec) =
            if *container == "mp4" { ("aac", "mp4a.40.2") } else { ("libopus", "opus") };
        let [short, video, audio] =
            [format!("{name}-short"), format!("{name}-{minutes}"), format!("audio-{minutes}")]
                .map(|part| format!("bench-film-{part}.{container}"));
        for (file, args) in [
            (
                &short,
                format!(
                    "-f lavfi -i testsrc2=s={size}:r=24000/1001:d={LOOP_SECONDS} -c:v {encoder} -b:v {kbps}k"
                ),
            ),
            (&video, format!("-stream_loop {} -i {short} -c copy", seconds / LOOP_SECONDS - 1)),
            (
                &audio,
                format!(
                    "-f lavfi -i anoisesrc=d={seconds}:c=pink:seed=1 -ac 2 -c:a {audio_encoder} -b:a 128k"
                ),
            ),
        ] {
            if !dir.join(file).exists() {
                ffmpeg(&dir, &[], &format!("{args} -f {container} bench-unfinished")).await?;
                fs::rename(dir.join("bench-unfinished"), dir.join(file))?;
            }
        }
        let description = format!("bench-{name}-{minutes}.mpd");
        fs::write(
            dir.join(&description),
            mpd(container, seconds, [*codec, audio_codec], [video.as_str(), audio.as_str()]),
        )?;
        Ok((description, [dir.join(video), dir.join(audio)]))
    }

    /// Merges the files into one in `dir`, which plays them this many times. Returns its size.
    pub(super) async fn merge(&self, files: &[PathBuf], times: u64, dir: &Path) -> Result<u64> {
        let (repeats, name) = ((times - 1).to_string(), format!("{}.{}", self.name, self.container));
        let inputs: Vec<_> = files
            .iter()
            .flat_map(|file| ["-stream_loop", &repeats, "-i", file.to_str().unwrap_or_default()])
            .collect();
        ffmpeg(dir, &inputs, &format!("-c copy {name}")).await?;
        Ok(dir.join(name).metadata()?.len())
    }
}

/// A DASH description of a video file and an audio file beside it.
pub(in crate::bench) fn mpd(container: &str, seconds: u64, codecs: [&str; 2], files: [&str; 2]) -> String {
    let track = |kind: &str, codec: &str, file: &str| {
        format!(
            r#"<AdaptationSet mimeType="{kind}/{container}"><Representation id="{kind}" codecs="{codec}" bandwidth="1000"><BaseURL>{file}</BaseURL></Representation></AdaptationSet>"#
        )
    };
    let tracks = track("video", codecs[0], files[0]) + &track("audio", codecs[1], files[1]);
    format!(
        r#"<MPD xmlns="urn:mpeg:dash:schema:mpd:2011" type="static" mediaPresentationDuration="PT{seconds}S"><Period>{tracks}</Period></MPD>"#
    )
}

pub(in crate::bench) async fn ffmpeg(dir: &Path, inputs: &[&str], args: &str) -> Result<()> {
    let done = Command::new(tools().await?.ffmpeg)
        .current_dir(dir)
        .args(["-y", "-v", "error"])
        .args(inputs)
        .args(args.split(' '))
        .output()
        .await?;
    ensure!(done.status.success(), "ffmpeg {args}: {}", String::from_utf8_lossy(&done.stderr));
    Ok(())
}
