//! Runs yt-dlp to identify, list and download videos.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_protocol::VideoId;

use super::{DownloadOutcome, Downloaded, Fetched, Kind, LinkInfo, Quality, pace::Pace};
use crate::{
    media::chain::chain,
    net::bandwidth::DataUsage,
    storage::tables::{Code, Failure, VideoRow},
    system::{
        settings::SourceOptions,
        tools::{Toolset, ytdlp::LoadedYtDlp},
    },
};
use child::{Child, Event, Order, Progress};

mod child;
mod failure;
mod listed_item;
mod lister;
mod tries;

pub use lister::Lister;
pub(super) use tries::{Tries, UnsupportedSites};

/// Maximum number of videos behind a link that was listed as a single one. Bilibili allows about 200 parts.
const PARTS: usize = 2_000;
/// Limits for downloading comments. Without them, videos with millions of comments would take days.
const COMMENTS: &str = "youtube:max_comments=2000,all,200,10";
/// Start of yt-dlp's filter for the earliest publication time. yt-dlp quotes it when it skips a video.
const SINCE_FILTER: &str = "timestamp>=?";

/// Everything needed to access source sites.
#[derive(Debug, Clone)]
pub(super) struct SiteAccess<'a> {
    pub options: Arc<SourceOptions>,
    /// The folder that contains Horahora's yt-dlp plugins.
    pub plugins: &'a Path,
    /// Limits the requests to each site.
    pub pace: &'a Pace,
    /// Counts the downloaded data.
    pub meter: &'a DataUsage,
    /// yt-dlp, already loaded.
    pub ytdlp: &'a LoadedYtDlp,
}

/// Returns yt-dlp's information about these links, in the same order, without contacting any site.
///
/// # Errors
/// If yt-dlp does not run.
pub async fn inspect(
    ytdlp: &LoadedYtDlp,
    tools: &Toolset,
    plugins: &Path,
    urls: &[&str],
) -> Result<Vec<LinkInfo>, Failure> {
    let mut found = Vec::new();
    let (options, dir) = (SourceOptions::default(), std::env::temp_dir());
    let order = Order { mode: "inspect", skip: 0, most: 1, dir: &dir, args: &[], urls };
    let mut child = Child::start(ytdlp, tools, &options, plugins, order).await?;
    while let Some(event) = child.next().await? {
        if let (Event::Inspected { kind, extractor, site, id }, Some(url)) = (event, urls.get(found.len())) {
            found.push(LinkInfo { site, ..inspected(&kind, extractor, id, url) });
        }
    }
    child.finish().await?;
    Ok(found)
}

fn inspected(kind: &str, extractor: Option<String>, id: Option<String>, url: &str) -> LinkInfo {
    let kind = match kind {
        "video" => Kind::Video,
        "playlist" => Kind::Playlist,
        _ => Kind::Unsupported,
    };
    let site = extractor.as_deref().unwrap_or_default();
    let id = match kind {
        Kind::Video if site == "generic" => Some(VideoId::generic(&canonical(url)).to_string()),
        Kind::Video => id.and_then(|id| video_id(site, &id, url).ok()).map(|id| id.to_string()),
        Kind::Playlist => id.map(|id| format!("{site}:{id}")),
        Kind::Unsupported => None,
    };
    LinkInfo { extractor, site: None, kind, id, title: None, count: None, first: Vec::new() }
}

pub(super) async fn fetch(
    tools: &Toolset,
    access: SiteAccess<'_>,
    url: &str,
    dir: &Path,
    quality: Quality,
    known: &(impl Fn(&[VideoId]) -> Result<(), Failure> + Sync),
    report: &(impl Fn(Downloaded) -> Result<(), Failure> + Sync),
) -> Result<DownloadOutcome, Failure> {
    let args = fetch_args(url, dir, quality);
    let order = Order { mode: "fetch", skip: 0, most: PARTS, dir, args: &args, urls: &[url] };
    let mut child = Child::start(access.ytdlp, tools, &access.options, access.plugins, order).await?;
    let (mut files, mut parts, mut fetched, mut counted) = (BTreeMap::new(), Vec::new(), None, None);
    while let Some(event) = child.next().await? {
        match event {
            Event::Ask { url } => {
                access.pace.ask(&access.options, &url).await?;
                child.allow_request().await?;
            }
            Event::Names { names } => known(&video_ids(&names, url))?,
            Event::Progress(progress) => {
                let now = sum(&mut files, progress);
                // Data from an earlier run was already counted.
                let before = counted.replace(now.bytes).unwrap_or(now.bytes);
                let new = now.bytes.saturating_sub(before);
                access.pace.downloaded(&access.options, url, new);
                access.meter.count(new);
                report(now)?;
            }
            Event::Done { media, info, thumbnail, texts } => {
                let here = |file: PathBuf| dir.join(file);
                let texts =
                    texts.into_iter().map(|(lang, format, file)| (lang, format, here(file))).collect();
                let (info, thumbnail) = (info.map(here), thumbnail.map(here));
                fetched = Some((media, Fetched { media: Vec::new(), info, thumbnail, texts }));
            }
            Event::Item(told) => parts.extend(told.item()),
            Event::Unusable { title, reason } => {
                tracing::warn!(%url, "part of the source skipped: {title}: {reason}")
            }
            Event::Failure(reported) if reported.kind == Code::Parts => {
                return Ok(DownloadOutcome::Parts(parts));
            }
            Event::Failure(reported) => return Err(reported.explain(&access.options, url)),
            Event::Inspected { .. } | Event::Source { .. } | Event::List | Event::End => {}
        }
    }
    child.finish().await?;
    let said = fetched.ok_or_else(|| Failure::new(Code::ToolBroken, "yt-dlp stopped without a result."));
    let (media, fetched) = said?;
    let media = join_parts(tools, media, dir).await?;
    Ok(DownloadOutcome::Files(Box::new(Fetched { media, ..fetched })))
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

/// Whether a link leads to a video within a list. The user means the video.
fn video_of_list(url: &str) -> bool {
    url.contains("list=") && (url.contains("v=") || url.contains("youtu.be/"))
}

/// Whether a link is that of a list in which a person sets the order and new videos are mostly at the end. Other lists
/// start with the newest.
pub(crate) fn is_arranged(url: &str) -> bool {
    let signs = [
        "list=",
        "/playlist",
        "/series/",
        "/seriesdetail",
        "/mylist/",
        "/favlist",
        "/list/",
        "/lists/",
        "/collectiondetail",
    ];
    !url.contains("list=UU") && signs.iter().any(|sign| url.contains(sign))
}

fn fetch_args(url: &str, dir: &Path, quality: Quality) -> Vec<OsString> {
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
        "all,-live_chat",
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
    let mut args: Vec<_> = fixed.map(OsString::from).chain([dir.as_os_str().to_owned()]).collect();
    if quality.comments {
        args.extend(["--write-comments", "--extractor-args", COMMENTS].map(OsString::from));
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

/// Returns the id of a video. On sites whose ids are not unique, it is made from the URL.
pub(super) fn video_id(site: &str, id: &str, url: &str) -> Result<VideoId, horahora_protocol::id::IdError> {
    match site {
        "generic" | "html5" => Ok(by_address(url)),
        // yt-dlp makes these ids from the last part of the address, and numbers the videos of a page.
        "html5mediaembed" | "wordpressminiaudioplayerembed" | "wordpressplaylistembed" => {
            Ok(VideoId::generic(&format!("{}#{id}", canonical(url))))
        }
        _ => VideoId::new(site, id),
    }
}

/// Returns the id of a video that is identified by its URL.
fn by_address(url: &str) -> VideoId {
    VideoId::generic(&canonical(url))
}

/// Converts yt-dlp's names of a video to ids, and skips invalid ones.
fn video_ids(names: &[(String, String)], url: &str) -> Vec<VideoId> {
    names.iter().filter_map(|(site, id)| video_id(site, id, url).ok()).collect()
}

/// Returns a URL in standard form, without its fragment.
fn canonical(url: &str) -> String {
    url::Url::parse(url).map_or_else(
        |_| url.to_owned(),
        |mut url| {
            url.set_fragment(None);
            url.to_string()
        },
    )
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
    }
}

/// Whether a video was skipped because it is older than its requests allow.
#[must_use]
pub fn is_too_old(video: &VideoRow) -> bool {
    video.code == Some(Code::Unwanted)
        && video.reason.as_ref().is_some_and(|reason| reason.contains(SINCE_FILTER))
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
        assert_eq!(first, Downloaded { bytes: 50, total: None, endless: false, fraction: 0.25 });
        let second = sum(&mut files, progress("a", 10, Some(10.0), 2));
        assert_eq!(second, Downloaded { bytes: 60, total: Some(110), endless: false, fraction: 0.75 });
    }

    #[test]
    fn generic_ids_come_from_the_url() {
        let id = video_id("generic", "x", "http://A.example/v.mp4#t=1").unwrap();
        assert_eq!(id, VideoId::generic("http://a.example/v.mp4"));
        assert_eq!(video_id("niconico", "sm9", "").unwrap().as_str(), "niconico:sm9");
        let on_page = |id: &str, url: &str| video_id("html5mediaembed", id, url).unwrap();
        let first = on_page("index-1", "https://a.example/index.html");
        assert_ne!(first, on_page("index-1", "https://b.example/index.html"));
        assert_ne!(first, on_page("index-2", "https://a.example/index.html"));
    }
}
