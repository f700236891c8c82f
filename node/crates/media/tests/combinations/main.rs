//! Seeded combinations of container, codec, key frames, frame rate, start and changes midway. Each file has flashes with a beep
//! at the same moment. The test packages it as a node would, and checks length, sync and seeking of all that a viewer can get.
//!
//! `HORAHORA_CASES=0..500` chooses other seeds, and `HORAHORA_KEEP=FOLDER` keeps their files.

mod case;
mod measure;
mod studio;

use std::{env, fs, ops::Range, path::PathBuf};

use anyhow::{Context as _, Result, ensure};
use clap::Parser;
use horahora_media::{
    join::{container, join},
    ladder::{Extent, Rung},
    one_file::{self, Contents},
    recipe::is_copied,
    source::SourceMedia,
};
use horahora_protocol::manifest::{MediaKind, Rendition};
use horahora_system::process::confine::{self, ConfineArgs};

use crate::{case::Case, studio::Studio};

const USUAL_SEEDS: Range<u64> = 0..32;

/// The sandbox starts the running program again, so this test has its own `main` in place of Rust's test harness.
#[derive(Parser)]
struct Sandbox {
    #[command(flatten)]
    args: ConfineArgs,
}

fn main() -> Result<()> {
    match env::args().nth(1).as_deref() {
        Some("confine") => match confine::exec(&Sandbox::parse_from(env::args_os().skip(1)).args)? {},
        Some(filter)
            if filter == "--list" || !(filter.starts_with('-') || "combinations".contains(filter)) =>
        {
            Ok(())
        }
        _ => tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(check_all()),
    }
}

async fn check_all() -> Result<()> {
    let seeds = match env::var("HORAHORA_CASES") {
        Ok(text) => {
            let (first, end) =
                text.split_once("..").context("HORAHORA_CASES must be a range such as 0..500")?;
            first.parse()?..end.parse()?
        }
        Err(_) => USUAL_SEEDS,
    };
    let (mut failed, mut largest) = (0, 0.0_f64);
    for seed in seeds.clone() {
        let case = Case::of(seed);
        match check(&case, seed).await {
            Ok(apart) => largest = largest.max(apart),
            Err(error) => {
                eprintln!("seed {seed}: {error:#}\n    {case:?}");
                failed += 1;
            }
        }
    }
    eprintln!("combinations {seeds:?}: {failed} failed; the others are within {largest:.3} s");
    ensure!(failed == 0, "{failed} combinations failed");
    Ok(())
}

/// Returns the largest distance between a flash and its beep.
async fn check(case: &Case, seed: u64) -> Result<f64> {
    let studio = Studio::new()?;
    let files = case.record(&studio).context("make the file")?;
    if let Some(folder) = env::var_os("HORAHORA_KEEP").map(PathBuf::from) {
        for file in &files {
            fs::copy(
                file,
                folder.join(format!("{seed}-{}", file.file_name().context("no name")?.display())),
            )?;
        }
    }
    let source = SourceMedia::of_files(&studio.tools, &files, &serde_json::Value::Null, Extent::default());
    let source = source.await.map_err(studio::error)?;
    let stored = studio.package(&source, source.plan.first.iter().cloned()).await?;
    for made in &stored {
        ensure!(made.missing_ms == 0, "{} counts as damaged", made.id);
        let must_be_copied =
            if made.kind == MediaKind::Video { case.copies_picture() } else { case.copies_sound() };
        ensure!(is_copied(made) || !must_be_copied, "{} was encoded", made.id);
    }
    ensure!(source.wrong_among(&stored).is_empty(), "the new renditions would be repaired");
    let played = play(&studio, case, &stored).context("stored stream")?;
    ensure!((source.duration - played.length).abs() < 0.6, "listed with {} s: {played:?}", source.duration);
    let mut apart = vec![case.judge(&played).context("stored stream")?];

    let encoded = studio.on_demand(&stored).await.context("on demand")?;
    let on_demand = play(&studio, case, &encoded).context("on demand")?;
    apart.push(case.judge(&on_demand).context("on demand")?);
    ensure!(
        (on_demand.flashes[0] - played.flashes[0]).abs() < 0.05,
        "on demand: {on_demand:?}, stored: {played:?}"
    );

    let contents = Contents { parts: files.clone(), ..Contents::default() };
    let download = one_file::write(&studio.tools, &contents, studio.folder()).await.map_err(studio::error)?;
    if download != files[0] {
        apart.push(case.judge(&measure::file(&studio, &download)?).context("download")?);
    }
    if files.len() > 1 {
        let (merged, endings) = (studio.folder().join("merged"), case.endings());
        join(&studio.tools, &files, container(&endings), &merged).await.map_err(studio::error)?;
        apart.push(case.judge(&measure::file(&studio, &merged)?).context("ordinary file")?);
    }
    check_repair(&studio, case, &source).await?;
    Ok(apart.into_iter().fold(0.0, f64::max))
}

/// Packages the video without clocks, as the releases did. If that is out of sync, the repair must know.
async fn check_repair(studio: &Studio, case: &Case, source: &SourceMedia) -> Result<()> {
    if source.plan.first.iter().all(|rung| rung.clock.is_none()) {
        return Ok(());
    }
    let rungs = source.plan.first.iter().map(|rung| Rung { clock: None, ..rung.clone() });
    let released = studio.package(source, rungs).await?;
    let Ok(played) = play(studio, case, &released) else { return Ok(()) };
    let is_apart = played.apart().is_none_or(|apart| apart > 0.08);
    ensure!(!is_apart || !source.wrong_among(&released).is_empty(), "would not be repaired: {played:?}");
    Ok(())
}

/// Plays the renditions like a browser, and begins once at each segment of the picture.
fn play(studio: &Studio, case: &Case, renditions: &[Rendition]) -> Result<measure::Played> {
    let of =
        |kind: MediaKind| renditions.iter().find(|made| made.kind == kind).context("a stream is missing");
    let picture = of(MediaKind::Video)?;
    // Players switch to the on-demand stream if they cannot begin in an open GOP.
    if !case.is_open || !is_copied(picture) {
        measure::seek(studio, picture)?;
    }
    measure::stream(studio, picture, of(MediaKind::Audio)?)
}
