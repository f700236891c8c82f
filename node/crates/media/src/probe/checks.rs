//! Questions about a file that only a few of its packets can answer.

use std::path::Path;

use horahora_system::{tasks::spawn_blocking, tools::Toolset};

use super::{VideoStream, ask, index};

/// Codecs whose headers say reliably whether they are interlaced.
const DESCRIBED: [&str; 5] = ["h264", "hevc", "vp8", "vp9", "av1"];
/// Seconds before the end of the picture from which other streams are listed. A subtitle may have begun earlier.
const LOOK_BACK: f64 = 60.0;
/// Length in seconds up to which a frame is one of a moving picture.
const USUAL_FRAME: f64 = 0.05;
const LIST_BYTES: usize = 64 << 20;

/// Whether the video is interlaced. Formats such as DV say that only in their frames.
pub(crate) async fn is_interlaced(tools: &Toolset, file: &Path, video: &VideoStream) -> bool {
    if video.interlaced || DESCRIBED.contains(&video.codec.as_str()) {
        return video.interlaced;
    }
    let stream = video.index.to_string();
    let mut args = vec!["-v", "error", "-select_streams", &stream, "-read_intervals", "%+#4"];
    args.extend(["-show_entries", "frame=interlaced_frame", "-of", "csv=p=0"]);
    ask(tools, &args, file, LIST_BYTES).await.is_ok_and(|frames| frames.starts_with(b"1"))
}

/// The end of the last packet of any stream, if there is one near or after this time of the file.
pub(crate) async fn last_end(tools: &Toolset, file: &Path, after: f64) -> Option<f64> {
    let interval = format!("{:.3}%", (after - LOOK_BACK).max(0.0));
    let mut args = vec!["-v", "error", "-o", "pipe:1", "-read_intervals", &interval];
    args.extend(["-show_entries", "packet=pts_time,duration_time", "-of", "csv=p=0"]);
    let list = ask(tools, &args, file, LIST_BYTES).await.ok()?;
    let end = |line: &str| {
        let mut numbers = line.split(',').map(|word| word.parse::<f64>().ok());
        Some(numbers.next()?? + numbers.next().flatten().unwrap_or(0.0))
    };
    String::from_utf8_lossy(&list).lines().filter_map(end).reduce(f64::max)
}

/// The seconds by which ffmpeg shows the picture of an MP4 file too early. If the file was cut during a still picture, ffmpeg
/// begins with the next frame.
pub(crate) async fn skipped_still(file: &Path, video: &VideoStream) -> f64 {
    let (file, stream) = (file.to_owned(), video.index);
    let late = spawn_blocking(move || index::first_frame_of_edit(&file, stream)).await.ok().flatten();
    late.filter(|late| *late > USUAL_FRAME).unwrap_or(0.0)
}
