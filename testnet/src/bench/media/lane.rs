//! Compares the time to archive a video without re-encoding with the time of the plain commands.

use std::{
    env, fmt,
    fs::{
        File, {self},
    },
    io::Read,
    path::Path,
};

use anyhow::{Context, Result, ensure};
use horahora_system::{clock, tasks::spawn_blocking, tools::Toolset};
use serde::Serialize;
use tempfile::TempDir;
use tokio::process::Command;

use super::{ffmpeg, import, median, published, ready};

/// Results for one file.
#[derive(Debug, Serialize)]
pub(super) struct Lane {
    pub(super) seconds_of_film: u32,
    pub(super) node_s: f64,
    pub(super) bare_s: f64,
    /// Median of the ratios of all rounds.
    ratio: f64,
    rounds: Vec<f64>,
    /// Time of the plain copy, including the plain commands for the other work of a capture: reading the file twice, and
    /// creating a thumbnail.
    bare_all_s: f64,
    ratio_all: f64,
}

impl fmt::Display for Lane {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seconds_of_film, node_s, bare_s, ratio, rounds, bare_all_s, ratio_all } = self;
        write!(f, "copies of {seconds_of_film} s of film: {node_s:.2} s, bare {bare_s:.2} s, {ratio:.2} x")?;
        write!(f, " (rounds {rounds:.2?})")?;
        write!(f, "; with looks and poster {bare_all_s:.2} s, {ratio_all:.2} x")
    }
}

/// Time of a job's log line, in seconds since midnight.
pub(super) fn logged(log: &str, what: &str, job: &str) -> Option<f64> {
    let line = log.lines().find(|line| line.contains(&format!("{what} job=\"{job}")))?;
    let clock = line.split_once('T')?.1.split_once('Z')?.0;
    let mut parts = clock.split(':').map(|part| part.parse::<f64>().ok());
    Some(parts.next()?? * 3_600.0 + parts.next()?? * 60.0 + parts.next()??)
}

/// Compares the capture job of a node with the plain commands. In every other round, the node comes first.
pub(super) async fn lane(tools: &Toolset, file: &Path, seconds: u32, rounds: usize) -> Result<Lane> {
    let (mut nodes, mut bares, mut besides) = (Vec::new(), Vec::new(), Vec::new());
    // Files are kept until the last round. Deleting them would free memory, and ext4 checks each inode that was deleted in
    // the last one to six minutes before it reuses it (Linux, `recently_deleted` in fs/ext4/ialloc.c).
    let mut kept = Vec::new();
    for round in 0..rounds.max(1) {
        let dir = TempDir::with_prefix("horahora-bench-")?;
        if round % 2 == 1 {
            bares.push(bare(tools, file, dir.path()).await?);
        }
        let (_fixture, mut node) = ready().await?;
        import(&node, file).await?;
        published(&node).await?;
        let log = node.log();
        let at = |what: &str| logged(&log, what, "capture/").context("the node logs its jobs");
        nodes.push((at("done")? - at("started")?).rem_euclid(86_400.0));
        node.kill().await?;
        if round % 2 == 0 {
            bares.push(bare(tools, file, dir.path()).await?);
        }
        besides.push(bare_besides(tools, file, dir.path()).await?);
        kept.push((node, dir));
    }
    // The speed of a shared computer changes within minutes, so each round is compared with itself.
    let besides: Vec<_> = bares.iter().zip(besides).map(|(bare, more)| bare + more).collect();
    let ratios = |bares: &[f64]| nodes.iter().zip(bares).map(|(node, bare)| node / bare).collect::<Vec<_>>();
    let (each, ratio_all) = (ratios(&bares), median(ratios(&besides)));
    let ratio = median(each.clone());
    let (node_s, bare_s, bare_all_s) = (median(nodes), median(bares), median(besides));
    Ok(Lane { seconds_of_film: seconds, node_s, bare_s, ratio, rounds: each, bare_all_s, ratio_all })
}

/// Reads a sparse file until the page cache fills the memory, as on a computer that has run for a day.
///
/// A virtual machine returns free memory to its host after two seconds, and getting it back takes 6 ms per MiB. The same
/// copy of an hour took 1.3 s, or 3.3 s after a pause. The page cache keeps its memory, and both sides get theirs from it,
/// until the returned file is closed.
pub(super) fn fill_memory() -> Result<File> {
    let known = fs::read_to_string("/proc/meminfo")?;
    let free = known.lines().find_map(|line| line.strip_prefix("MemFree:")).context("the kernel tells")?;
    let free: u64 = free.trim().trim_end_matches(" kB").parse()?;
    let mut file = tempfile::tempfile_in(env::temp_dir())?;
    file.set_len(free << 10)?;
    let mut buffer = vec![0; 1 << 20];
    while file.read(&mut buffer)? > 0 {}
    Ok(file)
}

/// The work of a capture besides the copy, with the plain commands: read the streams, read the frame times, and save one of
/// three key frames as a JPEG.
async fn bare_besides(tools: &Toolset, file: &Path, dir: &Path) -> Result<f64> {
    let begun = clock::now();
    let looks: [&[&str]; 2] = [
        &["-of", "json", "-show_streams", "-show_format", "-show_chapters"],
        &["-select_streams", "V:0", "-show_entries", "packet=pts_time,dts_time,flags", "-of", "csv=p=0"],
    ];
    for look in looks {
        let out = dir.join("look");
        let mut look = Command::new(&tools.ffprobe)
            .args(["-v", "error"])
            .args(look)
            .arg("-o")
            .arg(out)
            .arg(file)
            .spawn()?;
        ensure!(look.wait().await?.success(), "ffprobe cannot read {}", file.display());
    }
    let (from, poster) = (file.to_string_lossy(), dir.join("poster.jpg"));
    let one_of_three = "thumbnail=3,scale=1280:720,format=yuvj420p";
    let jump = ["-v", "error", "-threads", "1", "-skip_frame", "nokey", "-ss", "4", "-i", &from];
    let take = ["-an", "-vf", one_of_three, "-frames:v", "1", "-q:v", "3", &poster.to_string_lossy()];
    ffmpeg(tools, &[jump.as_slice(), &take].concat()).await?;
    Ok(clock::now().ms_since(begun) as f64 / 1000.0)
}

/// `ffmpeg -c copy` for video and audio, hashing, a copy of the file, and syncing everything to disk.
async fn bare(tools: &Toolset, file: &Path, dir: &Path) -> Result<f64> {
    let begun = clock::now();
    let mut made = Vec::new();
    for (map, name) in [("0:a", "a.mp4"), ("0:v", "v.mp4")] {
        let out = dir.join(name);
        let (from, to) = (file.to_string_lossy(), out.to_string_lossy());
        let form = "+frag_keyframe+empty_moov+default_base_moof+cmaf";
        ffmpeg(tools, &["-v", "error", "-i", &from, "-map", map, "-c", "copy", "-movflags", form, &to])
            .await?;
        made.push(out);
    }
    let copy = dir.join("copy.mp4");
    fs::copy(file, &copy)?;
    made.push(copy);
    spawn_blocking(move || -> Result<()> {
        for path in &made {
            hash(path)?;
            File::open(path)?.sync_all()?;
        }
        Ok(())
    })
    .await??;
    Ok(clock::now().ms_since(begun) as f64 / 1000.0)
}

pub(crate) fn hash(path: &Path) -> Result<blake3::Hash> {
    let (mut file, mut hasher, mut buffer) = (File::open(path)?, blake3::Hasher::new(), vec![0; 1 << 20]);
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hasher.finalize()),
            count => _ = hasher.update(&buffer[..count]),
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn times_are_read_from_the_log() {
        let log = "2026-11-27T07:51:25.500000Z  INFO task{name=\"worker\"}: horahora_archive::jobs: job started job=\"capture/a\"\n";
        assert_eq!(super::logged(log, "started", "capture/"), Some(28_285.5));
        assert_eq!(super::logged(log, "done", "capture/"), None);
    }
}
