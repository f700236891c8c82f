//! Measures the loudness of audio tracks. ffmpeg decodes them in the sandbox, and the node measures the samples. ffmpeg's filter
//! `ebur128` gives the same figures, but takes twice as long as the decoding, mostly to resample all audio for one peak.

use std::{path::Path, time::Duration};

use anyhow::Result;
use horahora_protocol::manifest::Loudness;
use horahora_system::{
    boxed,
    linux::streams::enlarge_pipe,
    process::{Output, tail},
    tasks::spawn_blocking,
    tools::Toolset,
};
use tokio::io::AsyncReadExt;

use super::{
    ONE_THREAD, ffmpeg_reading,
    ladder::{How, Rung},
    probe::{HEADER_ALONE, has_streams_in_header},
};

mod meter;
mod wav;

use meter::Meter;

/// Time limit in seconds for short files. Longer ones have to be measured at playing speed at least.
const SHORTEST_LIMIT: f64 = 300.0;
/// Joins frames, because each one wakes two threads of ffmpeg and one of the node.
const LONG_FRAMES: &str = "asetnsamples=n=16384:p=0";
/// Samples are measured in batches of about this size, so that few threads are woken.
const BATCH_BYTES: usize = 1 << 19;

/// Measures the audio of a rendition. Returns `None` for silence and for files that cannot be read.
#[boxed]
pub async fn measure(tools: &Toolset, file: &Path, rung: &Rung, duration: f64) -> Option<Loudness> {
    let mix = match rung.how {
        How::Aac { channels: 1, .. } => "aformat=channel_layouts=mono,",
        How::Aac { channels: 2, .. } => "aformat=channel_layouts=stereo,",
        _ => "",
    };
    let limit = Duration::from_secs_f64(duration.max(SHORTEST_LIMIT));
    match run(tools, file, rung.stream, &format!("{mix}{LONG_FRAMES}"), limit).await {
        Ok(loudness) => loudness,
        Err(error) => {
            tracing::debug!(file = %file.display(), "could not measure the loudness: {error}");
            None
        }
    }
}

async fn run(
    tools: &Toolset,
    file: &Path,
    stream: u32,
    filter: &str,
    limit: Duration,
) -> Result<Option<Loudness>> {
    let mut options = [["-nostdin", "-v", "error"].as_slice(), &ONE_THREAD].concat();
    options.extend(has_streams_in_header(file).await.then_some(HEADER_ALONE));
    let stream = format!("0:{stream}");
    let mut running = ffmpeg_reading(tools, &options, file)
        .args(["-map", &stream, "-af", filter])
        .args(wav::OUTPUT_ARGS.split(' '))
        .start()?;
    let (output, errors) = running.pipes();
    enlarge_pipe(&output);
    let work = async { tokio::join!(read(output), tail(errors, |_| false)) };
    let (loudness, complaints) = running.within(limit, work).await?;
    running.finish(complaints).await?;
    loudness
}

async fn read(mut output: Output) -> Result<Option<Loudness>> {
    let mut meter = Meter::new(&wav::Format::read(&mut output).await?)?;
    let wanted = BATCH_BYTES.next_multiple_of(meter.frame_bytes());
    let mut batch = Vec::with_capacity(wanted);
    while (&mut output).take(wanted as u64).read_to_end(&mut batch).await? > 0 {
        (meter, batch) = spawn_blocking(move || {
            meter.push(&batch)?;
            batch.clear();
            anyhow::Ok((meter, batch))
        })
        .await??;
    }
    Ok(meter.finish())
}
