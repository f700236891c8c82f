//! Downloads one video with yt-dlp: first its media, then its other parts.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    path::{Path, PathBuf},
    time::Duration,
};

use horahora_media::chain::chain;
use horahora_storage::tables::{Code, Failure};
use horahora_system::tools::Toolset;

use super::{
    SINCE_FILTER, SiteAccess, by_address,
    child::{Child, Event, Order, PartEvent, Progress},
    listed_item::described,
    parts::{PartOptions, ReportedPart, fail_pending, limits_danmaku},
    video_ids, video_of_list,
};
use crate::{DownloadOutcome, Downloaded, Fetched, Item, Quality, pace::RequestKind};

/// Maximum number of videos behind a link that was listed as a single one. Bilibili allows about 200 parts.
const MAX_VIDEOS: usize = 2_000;
/// Time for which a downloaded video waits for its other parts. This is enough for an ordinary video at the default request
/// limit, and saves reading its page a second time.
const QUICK_PARTS_TIME: Duration = Duration::from_secs(30);

/// The order to download a video.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Download<'a> {
    pub url: &'a str,
    pub dir: &'a Path,
    pub quality: Quality,
    pub parts: &'a PartOptions,
}

impl Download<'_> {
    /// Runs yt-dlp. `known` receives the video's details, with all its ids in `earlier`, and `report` the progress. Both can stop the download of the media.
    pub(crate) async fn run(
        &self,
        tools: &Toolset,
        access: &SiteAccess<'_>,
        known: &(impl Fn(&Item) -> Result<(), Failure> + Sync),
        report: &(impl Fn(Downloaded) -> Result<(), Failure> + Sync),
    ) -> Result<DownloadOutcome, Failure> {
        let Self { url, dir, .. } = *self;
        let args = fetch_args(self);
        let order = Order { mode: "fetch", skip: 0, most: MAX_VIDEOS, dir, args: &args, urls: &[url] };
        let SiteAccess { ingest, options } = access;
        let mut child = Child::start(ingest.tools.ytdlp(), tools, options, &ingest.workspace, order).await?;
        child.warnings = ingest.warnings.clone();
        let mut files = BTreeMap::new();
        let mut videos = Vec::new();
        let mut counted = None;
        while let Some(event) = child.next().await? {
            match event {
                Event::Ask { url } => {
                    access.ingest.pace.ask(&access.options, &url).await?;
                    child.allow_request().await?;
                }
                Event::Names { names, about } => {
                    let names = video_ids(&names, url);
                    let id = names.first().cloned().unwrap_or_else(|| by_address(url));
                    known(&described(id, names, url.to_owned(), &about))?;
                    child.allow_request().await?;
                }
                Event::Anthology(anthology) => match self.parts.choose(&anthology) {
                    Some((cid, id)) => child.choose_part(cid, &id).await?,
                    None => return Ok(DownloadOutcome::Parts(anthology.items(&[]))),
                },
                Event::Progress(progress) => {
                    let now = sum(&mut files, progress);
                    // Data from an earlier run was already counted.
                    let before = counted.replace(now.bytes).unwrap_or(now.bytes);
                    let new = now.bytes.saturating_sub(before);
                    access.ingest.pace.downloaded(&access.options, url, new);
                    access.ingest.meter.count(new);
                    report(now)?;
                }
                Event::Done { media, info, missing } => {
                    let missing = missing.iter().map(ReportedPart::to_missing).collect();
                    let mut fetched =
                        Fetched { info: info.map(|file| dir.join(file)), missing, ..Fetched::default() };
                    if limits_danmaku(&fetched.missing) {
                        ingest.pace.start_pause(options, url, RequestKind::Details);
                    }
                    self.add_parts(child, access, &mut fetched, report).await;
                    fetched.media = media.iter().flatten().map(|file| dir.join(file)).collect();
                    if !fetched.is_within(dir) {
                        let why = "yt-dlp named a file outside the folder of the download. Remove -P and -o from ytdlp_args.";
                        return Err(Failure::new(Code::Refused, why));
                    }
                    fetched.media = join_parts(tools, media, dir).await?;
                    return Ok(DownloadOutcome::Files(Box::new(fetched)));
                }
                Event::Item(listed) => videos.extend(listed.item()),
                Event::Unusable { title, reason } => {
                    tracing::warn!(%url, "part of the source skipped: {title}: {reason}")
                }
                Event::Failure(reported) if reported.kind == Code::Parts => {
                    return Ok(DownloadOutcome::Parts(videos));
                }
                Event::Failure(reported) => return Err(reported.explain(access, url)),
                _ => {}
            }
        }
        child.finish().await?;
        Err(Failure::new(Code::ToolBroken, "yt-dlp stopped without a result."))
    }

    /// Adds the parts that follow the media. Whatever goes wrong only leaves parts missing.
    async fn add_parts(
        &self,
        child: Child,
        access: &SiteAccess<'_>,
        fetched: &mut Fetched,
        report: &(impl Fn(Downloaded) -> Result<(), Failure> + Sync),
    ) {
        let receive = self.receive_parts(child, access, fetched, report);
        let received = if self.parts.is_quick {
            tokio::time::timeout(QUICK_PARTS_TIME, receive).await.unwrap_or(Ok(()))
        } else {
            receive.await
        };
        if let Err(failure) = received {
            fail_pending(&mut fetched.missing, &failure);
        }
    }

    async fn receive_parts(
        &self,
        mut child: Child,
        access: &SiteAccess<'_>,
        fetched: &mut Fetched,
        report: &(impl Fn(Downloaded) -> Result<(), Failure> + Sync),
    ) -> Result<(), Failure> {
        let mut progress = Downloaded { fraction: 1.0, ..Downloaded::default() };
        while let Some(event) = child.next_about_parts().await? {
            match event {
                PartEvent::Fetching { part } => {
                    (progress.part, progress.requests) = (Some(part), 0);
                    report(progress)?;
                }
                PartEvent::Ask { url } => {
                    access.ingest.pace.ask(&access.options, &url).await?;
                    child.allow_request().await?;
                    progress.requests += 1;
                    report(progress)?;
                }
                PartEvent::Part(reported) => reported.add_to(fetched, self.dir),
                PartEvent::Failure { kind } => {
                    return Err(Failure::new(kind, "yt-dlp could not download the other parts."));
                }
            }
        }
        child.finish().await
    }
}

/// Returns the files of a video. If the site split it into parts, each track is joined to a single file.
async fn join_parts(
    tools: &Toolset,
    mut parts: Vec<Vec<PathBuf>>,
    dir: &Path,
) -> Result<Vec<PathBuf>, Failure> {
    parts.iter_mut().flatten().for_each(|file| *file = dir.join(&*file));
    if parts.len() < 2 {
        return Ok(parts.pop().unwrap_or_default());
    }
    let tracks = parts[0].len();
    if parts.iter().any(|part| part.len() != tracks) {
        let why = "The parts of this video cannot be joined: some have separate video and audio files, others do not.";
        return Err(Failure::new(Code::Postprocess, why));
    }
    let mut joined = Vec::new();
    for track in 0..tracks {
        let files: Vec<_> = parts.iter().map(|part| part[track].clone()).collect();
        let into = dir.join(format!("joined{track}.mkv"));
        chain(tools, &files, &into).await?;
        joined.push(into);
    }
    // The parts would use the same amount of disk space again.
    for file in parts.iter().flatten() {
        std::fs::remove_file(file).map_err(Failure::local)?;
    }
    Ok(joined)
}

fn fetch_args(&Download { url, dir, quality, parts }: &Download<'_>) -> Vec<OsString> {
    let fixed = [
        // Without ffmpeg, yt-dlp keeps the site's original video and audio files, which are to be archived.
        "--ffmpeg-location",
        "/nonexistent",
        "-f",
        "bv*+ba/b/b*",
        "--continue",
        "--no-mtime",
        "--socket-timeout",
        "20",
        "--retries",
        "5",
        "--fragment-retries",
        "5",
        "-N",
        "4",
        "--abort-on-unavailable-fragments",
        // Two items are enough to know that there are several.
        "--playlist-items",
        "1:2",
        "--write-info-json",
        "--write-subs",
        "--sub-langs",
        "all",
        "--sub-format",
        "vtt/best",
        "--write-thumbnail",
        "--restrict-filenames",
        "-o",
        "media.%(ext)s",
        "-P",
    ];
    let list = if video_of_list(url) { "--no-playlist" } else { "--yes-playlist" };
    let fixed = [list].into_iter().chain(fixed);
    let mut args = parts.driver_args(quality.comments);
    args.extend(fixed.map(OsString::from).chain([dir.as_os_str().to_owned()]));
    if quality.comments {
        args.extend(["--write-comments", "--extractor-args", parts.comment_limits()].map(OsString::from));
    }
    if !quality.media {
        args.push("--skip-download".into());
    }
    if quality.lost {
        args.push("--ignore-no-formats-error".into());
    }
    if let Some(height) = quality.max_height {
        args.extend(["-S".into(), format!("res:{height}").into()]);
    }
    if let Some(bytes) = quality.max_bytes {
        args.extend(["--max-filesize".into(), bytes.to_string().into()]);
    }
    if let Some(since) = quality.since {
        args.extend(["--match-filters".into(), format!("{SINCE_FILTER}{}", since.0 / 1000).into()]);
    }
    args
}

/// Adds up the progress of a video's files, because a site may send video and audio separately.
fn sum(files: &mut BTreeMap<String, (u64, Option<u64>, f64)>, now: Progress) -> Downloaded {
    let total = now.total.map(|total| total.max(0.0) as u64);
    let by_bytes = total.map(|total| now.bytes as f64 / total.max(1) as f64);
    let by_parts = now.part.zip(now.parts).map(|(part, parts)| part as f64 / parts.max(1) as f64);
    let fraction = by_parts.or(by_bytes).unwrap_or(0.0).clamp(0.0, 1.0);
    files.insert(now.file, (now.bytes, total, fraction));
    let expected = files.len().max(now.files as usize);
    let known = files.len() == expected;
    Downloaded {
        bytes: files.values().map(|(bytes, ..)| bytes).sum(),
        total: files.values().map(|(_, total, _)| *total).sum::<Option<u64>>().filter(|_| known),
        endless: files.values().any(|(_, total, _)| total.is_none()),
        fraction: files.values().map(|(.., fraction)| fraction).sum::<f64>() / expected as f64,
        ..Downloaded::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn progress(file: &str, bytes: u64, total: Option<f64>, files: u32) -> Progress {
        Progress { file: file.to_owned(), bytes, total, files, part: None, parts: None }
    }

    #[test]
    fn progress_of_video_and_audio_is_added_up() {
        let mut files = BTreeMap::new();
        let first = sum(&mut files, progress("v", 50, Some(100.0), 2));
        assert_eq!(
            first,
            Downloaded { bytes: 50, total: None, endless: false, fraction: 0.25, ..Downloaded::default() }
        );
        let second = sum(&mut files, progress("a", 10, Some(10.0), 2));
        assert_eq!(
            second,
            Downloaded {
                bytes: 60,
                total: Some(110),
                endless: false,
                fraction: 0.75,
                ..Downloaded::default()
            }
        );
    }
}
