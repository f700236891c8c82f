//! The videos that are copied. They stay among the samples, so that the made-up site serves them and later runs find them.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Result, ensure};
use fastrand::Rng;
use tempfile::TempDir;

use super::streams::{self, PIECE_SECONDS};
use crate::{
    bench::{
        cost::sources::{ffmpeg, mpd},
        media::hash,
    },
    cluster::{samples, shared_dir},
    stored::files_in,
};

pub(super) const CLIP_SECONDS: u64 = 20;
const COPY: &str = "-c copy -video_track_timescale 12800";
const FRAGMENTED: &str = "default_base_moof+global_sidx";

#[derive(Debug, Clone, Copy, PartialEq, clap::ValueEnum)]
pub(super) enum Kind {
    Films,
    Clips,
    /// Horahora downloads separate video and audio. The other programs get the merged files.
    Downloads,
}

impl Kind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Films => "films",
            Self::Clips => "clips",
            Self::Downloads => "downloads",
        }
    }
}

pub(super) struct Folder {
    pub(super) kind: Kind,
    /// Names of the files, without their endings.
    pub(super) videos: Vec<String>,
    /// Size of all MP4 files with video and audio.
    pub(super) bytes: f64,
    samples: PathBuf,
}

impl Folder {
    pub(super) async fn make(kind: Kind, videos: u64, seconds: u64) -> Result<Self> {
        let seconds = seconds.next_multiple_of(PIECE_SECONDS);
        let videos = (0..videos).map(|number| format!("bench-{}-{seconds}s-{number}", kind.name())).collect();
        let mut folder = Self { kind, videos, bytes: 0.0, samples: samples().await? };
        for name in &folder.videos {
            let file = folder.samples.join(format!("{name}.mp4"));
            if !file.exists() {
                folder.make_video(name, seconds).await?;
            }
            folder.bytes += file.metadata()?.len() as f64;
        }
        Ok(folder)
    }

    /// A new folder with exactly these videos.
    pub(super) fn link(&self) -> Result<TempDir> {
        let dir = TempDir::with_prefix_in("bench-folder-", shared_dir()?)?;
        for file in self.videos.iter().map(|name| format!("{name}.mp4")) {
            fs::hard_link(self.samples.join(&file), dir.path().join(&file))?;
        }
        Ok(dir)
    }

    /// Fails unless the MP4 files below `dir` have exactly the content of these videos.
    pub(super) fn verify(&self, dir: &Path) -> Result<()> {
        let found: Result<BTreeSet<_>> =
            videos_in(dir).iter().map(|file| Ok(*hash(file)?.as_bytes())).collect();
        ensure!(found? == self.hashes(&[".mp4"])?, "the copy in {} differs from the videos", dir.display());
        Ok(())
    }

    /// The hashes of the files with these endings.
    pub(super) fn hashes(&self, endings: &[&str]) -> Result<BTreeSet<[u8; 32]>> {
        let mut hashes = BTreeSet::new();
        for name in &self.videos {
            for ending in endings {
                let is_new = hashes.insert(*hash(&self.samples.join(format!("{name}{ending}")))?.as_bytes());
                ensure!(is_new, "{name}{ending} has the content of another file");
            }
        }
        Ok(hashes)
    }

    async fn make_video(&self, name: &str, seconds: u64) -> Result<()> {
        let (size, kbps) = if self.kind == Kind::Films { ("1920x1080", 3_200) } else { ("1280x720", 1_070) };
        let picture = format!(
            "testsrc2=s={size}:r=25:d={PIECE_SECONDS} -c:v libx264 -preset veryfast -b:v {kbps}k -f flv"
        );
        let picture = self.piece(&format!("bench-piece-{size}.flv"), &picture).await?;
        let noise = format!("anoisesrc=d={PIECE_SECONDS}:c=pink:seed=1 -ac 2 -c:a aac -b:a 128k -f adts");
        let noise = self.piece("bench-piece.aac", &noise).await?;

        let work = TempDir::with_prefix_in("bench-work-", shared_dir()?)?;
        let seed = blake3::hash(name.as_bytes());
        let mut rng = Rng::with_seed(u64::from_le_bytes(std::array::from_fn(|at| seed.as_bytes()[at])));
        fs::write(
            work.path().join("video.flv"),
            streams::video(&picture, seconds / PIECE_SECONDS, &mut rng)?,
        )?;
        fs::write(work.path().join("audio.aac"), streams::audio(&noise, seconds, &mut rng)?)?;

        let [video, audio, merged] =
            ["-video.mp4", "-audio.m4a", ".mp4"].map(|ending| format!("{name}{ending}"));
        let mut outputs = vec![(&merged, format!("{COPY} -movflags +faststart"))];
        if self.kind == Kind::Downloads {
            let description =
                mpd("mp4", seconds, ["avc1.64001f", "mp4a.40.2"], [video.as_str(), audio.as_str()]);
            fs::write(self.samples.join(format!("{name}.mpd")), description)?;
            let audio_options = "-map 1 -c copy -bsf:a aac_adtstoasc -frag_duration 5000000";
            outputs.push((&video, format!("-map 0 {COPY} -movflags +frag_keyframe+empty_moov+{FRAGMENTED}")));
            outputs.push((&audio, format!("{audio_options} -movflags +delay_moov+{FRAGMENTED}")));
        }
        let args: Vec<_> = outputs.iter().map(|(file, options)| format!("{options} {file}")).collect();
        ffmpeg(work.path(), &["-i", "video.flv", "-i", "audio.aac"], &args.join(" ")).await?;
        // The merged file comes last, because it shows later runs that the video is complete.
        for (file, _) in outputs.iter().rev() {
            fs::rename(work.path().join(file), self.samples.join(file))?;
        }
        Ok(())
    }

    async fn piece(&self, name: &str, source: &str) -> Result<Vec<u8>> {
        let file = self.samples.join(name);
        if !file.exists() {
            ffmpeg(&self.samples, &["-f", "lavfi", "-i"], &format!("{source} bench-unfinished")).await?;
            fs::rename(self.samples.join("bench-unfinished"), &file)?;
        }
        Ok(fs::read(file)?)
    }
}

/// The complete MP4 files below a folder.
pub(super) fn videos_in(dir: &Path) -> Vec<PathBuf> {
    let mut files = files_in(dir);
    files.retain(|file| {
        file.extension().is_some_and(|extension| extension == "mp4")
            && !file.iter().any(|part| part == ".incomplete")
    });
    files
}
