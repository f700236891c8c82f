//! Finds the flashes and beeps of what a viewer gets.

use std::{fs, path::Path};

use anyhow::{Context as _, Result, ensure};
use horahora_media::fragment;
use horahora_protocol::manifest::{Rendition, Segment};

use crate::studio::Studio;

const SAMPLE_RATE: f64 = 8_000.0;
/// Frames per second at which files are looked at.
const LOOKS: f64 = 250.0;
/// One byte for the brightness of each frame.
const BRIGHTNESS: &str = "scale=2:2,format=gray,crop=1:1";

/// Times in seconds.
#[derive(Debug)]
pub(crate) struct Played {
    pub flashes: Vec<f64>,
    pub beeps: Vec<f64>,
    /// The end of the picture, and that of the sound.
    pub length: f64,
    pub sound_length: f64,
}

impl Played {
    /// The largest distance between a flash and its beep. `None` if their numbers differ.
    pub(crate) fn apart(&self) -> Option<f64> {
        let distances = self.flashes.iter().zip(&self.beeps).map(|(flash, beep)| (flash - beep).abs());
        (self.flashes.len() == self.beeps.len()).then(|| distances.fold(0.0, f64::max))
    }
}

/// Like a browser, it shows each frame at its time, and plays the samples one after another from the time of the first.
pub(crate) fn stream(studio: &Studio, picture: &Rendition, sound: &Rendition) -> Result<Played> {
    let seconds = |made: &Rendition, ticks: u64| ticks as f64 / f64::from(made.timescale);
    let (mut times, mut listed) = (Vec::new(), picture.start);
    ensure!(listed == 0, "the picture begins at {} s", seconds(picture, listed));
    for segment in &picture.segments {
        let own = shown(studio, picture, segment)?;
        ensure!(
            (own[0] - seconds(picture, listed)).abs() < 0.002,
            "a segment at {} s shows {own:?}",
            seconds(picture, listed)
        );
        listed += segment.duration;
        times.extend(own);
    }
    let brightness = frames(studio, picture, &picture.segments)?;
    ensure!(brightness.len() == times.len(), "{} of {} frames can be decoded", brightness.len(), times.len());
    write(studio, sound, &sound.segments)?;
    let samples = studio.ffmpeg("-i played.mp4 -af asetpts=N/SR/TB -ac 1 -ar 8000 -f s8 -")?;
    let start = shown(studio, sound, &sound.segments[0])?[0];
    let (sound_length, listed_sound) =
        (start + samples.len() as f64 / SAMPLE_RATE, seconds(sound, sound.start + sound.ticks()));
    ensure!(
        (sound_length - listed_sound).abs() < 0.1,
        "{sound_length} s of sound are listed as {listed_sound}"
    );
    Ok(Played {
        flashes: flashes(times.into_iter().zip(brightness)),
        beeps: beeps(&samples, start),
        length: seconds(picture, listed),
        sound_length,
    })
}

/// Checks that each segment after the first can be decoded without those before it.
pub(crate) fn seek(studio: &Studio, picture: &Rendition) -> Result<()> {
    for (number, segment) in picture.segments.iter().enumerate().skip(1) {
        let (found, stored) =
            (frames(studio, picture, &[*segment])?.len(), shown(studio, picture, segment)?.len());
        ensure!(found == stored, "after a seek to segment {number}, {found} of {stored} frames are shown");
    }
    Ok(())
}

/// Like a player of files, it follows the timestamps of picture and sound.
pub(crate) fn file(studio: &Studio, file: &Path) -> Result<Played> {
    let name = file.strip_prefix(studio.folder())?.display();
    let picture = format!("-map 0:V:0 -vf {BRIGHTNESS},fps={LOOKS}:start_time=0 -f rawvideo brightness");
    let sound = "-map 0:a:0 -af aresample=async=1:min_hard_comp=0.01:first_pts=0 -ac 1 -ar 8000 -f s8 -";
    let samples = studio.ffmpeg(&format!("-i {name} {picture} {sound}"))?;
    let brightness = fs::read(studio.folder().join("brightness"))?;
    Ok(Played {
        length: brightness.len() as f64 / LOOKS,
        flashes: flashes((0..).map(|frame| f64::from(frame) / LOOKS).zip(brightness)),
        beeps: beeps(&samples, 0.0),
        sound_length: samples.len() as f64 / SAMPLE_RATE,
    })
}

/// The display times of a segment's samples, in order.
fn shown(studio: &Studio, made: &Rendition, segment: &Segment) -> Result<Vec<f64>> {
    let bytes = studio.read(segment.cid);
    let samples =
        fragment::samples(&bytes).filter(|all| !all.is_empty()).context("a segment has no samples")?;
    let mut times: Vec<f64> =
        samples.iter().map(|sample| sample.shown as f64 / f64::from(made.timescale)).collect();
    times.sort_by(f64::total_cmp);
    Ok(times)
}

fn frames(studio: &Studio, picture: &Rendition, segments: &[Segment]) -> Result<Vec<u8>> {
    write(studio, picture, segments)?;
    studio.ffmpeg(&format!(
        "-threads 1 -i played.mp4 -vf {BRIGHTNESS} -fps_mode passthrough -enc_time_base 1/90000 -f rawvideo -"
    ))
}

fn write(studio: &Studio, made: &Rendition, segments: &[Segment]) -> Result<()> {
    let cids = [made.init.cid].into_iter().chain(segments.iter().map(|segment| segment.cid));
    Ok(fs::write(
        studio.folder().join("played.mp4"),
        cids.flat_map(|cid| studio.read(cid)).collect::<Vec<_>>(),
    )?)
}

fn flashes(frames: impl Iterator<Item = (f64, u8)>) -> Vec<f64> {
    onsets(frames.filter(|(_, brightness)| *brightness > 180).map(|(time, _)| time))
}

fn beeps(samples: &[u8], start: f64) -> Vec<f64> {
    let loud = samples.iter().enumerate().filter(|(_, sample)| sample.cast_signed().unsigned_abs() > 12);
    onsets(loud.map(|(number, _)| start + number as f64 / SAMPLE_RATE))
}

/// The times that follow none within half a second.
fn onsets(times: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut latest = f64::MIN;
    times.filter(|time| time - std::mem::replace(&mut latest, *time) > 0.5).collect()
}
