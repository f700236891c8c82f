//! Downloads a video from the Wayback Machine or from an item on archive.org. The plugin `web_archives.py` finds it.

use std::{path::Path, sync::Arc};

use horahora_protocol::VideoId;
use horahora_storage::tables::{Code, Failure};

use super::{
    DownloadOutcome, Downloaded, Fetched, Ingest, PartOptions, Quality, login,
    pace::RequestKind,
    sites::{YOUTUBE, YOUTUBE_WEB_ARCHIVE, inside_wayback, of_text, of_tubeup_item},
    ytdlp::{Download, SiteAccess},
};

/// The reason for a miss. No other failure of [`fetch`] has it.
pub const MISS: &str = "This video is not in the web archives.";
/// The plugin's words for a miss.
const REPORTED_MISS: &str = "does not exist in the web archives";

/// Downloads a video into `dir`. archive.org receives only its id, and no cookies or passwords.
///
/// # Errors
/// [`MISS`] if both archives have answered. After an outage, the code is one that is retried.
pub async fn fetch(
    ingest: &Ingest,
    video: &VideoId,
    dir: &Path,
    quality: Quality,
    progress: impl Fn(Downloaded) -> Result<(), Failure> + Send + Sync,
) -> Result<Fetched, Failure> {
    let site = if video.site() == YOUTUBE_WEB_ARCHIVE { YOUTUBE } else { video.site() };
    if site == "generic" {
        return Err(Failure::new(Code::Gone, MISS));
    }
    let url = format!("https://archive.org/#horahora={site}:{}", video.site_id());
    let Some(options) = login::removed(&ingest.options()) else {
        let why = "The web archives cannot be used, because they would receive the login in the setting ytdlp_args. Use cookies instead.";
        return Err(Failure::new(Code::Refused, why));
    };
    if ingest.closed(&url).is_some() {
        return Err(paused(ingest, &url));
    }
    let access = SiteAccess { ingest, options: Arc::new(options) };
    let quality = Quality { lost: false, ..quality };
    // No later download adds parts, so the video waits for all of them.
    let parts = PartOptions::default();
    let tools = ingest.tools_for(&url).await;
    let download = Download { url: &url, dir, quality, parts: &parts };
    let outcome = download.run(&tools, &access, &|_: &crate::Item| Ok(()), &progress).await;
    match ingest.note(&url, RequestKind::List, outcome).await {
        Ok(DownloadOutcome::Files(fetched)) => {
            if fetched.missing.iter().any(|part| part.code == Some(Code::RateLimited.name())) {
                ingest.pace.start_pause(&ingest.options(), &url, RequestKind::List);
            }
            // Missing parts would be requested from the original site.
            Ok(Fetched { missing: Vec::new(), ..*fetched })
        }
        Ok(DownloadOutcome::Parts(_)) => Err(Failure::new(Code::Gone, MISS)),
        Err(failure) if failure.reason.contains(REPORTED_MISS) => Err(Failure::new(Code::Gone, MISS)),
        Err(failure) => Err(match failure.code {
            Code::Unwanted | Code::TooLarge | Code::DiskFull | Code::LocalIo | Code::ToolBroken => failure,
            code if code.is_site_pause() => paused(ingest, &url),
            _ => {
                tracing::info!(%video, "could not download from the web archives: {failure}");
                Failure::new(Code::Transient, "Could not download from the web archives. Try again later.")
            }
        }),
    }
}

/// Returns the original id for a YouTube video in the Wayback Machine, or for an item with a name as tubeup makes it.
#[must_use]
pub fn original_of(link: &str) -> Option<VideoId> {
    if inside_wayback(link).is_some() {
        return of_text(link).filter(|video| video.site() == YOUTUBE);
    }
    of_tubeup_item(link)
}

/// The failure makes the job wait until the pause of archive.org ends.
fn paused(ingest: &Ingest, url: &str) -> Failure {
    let why = "The web archives are limiting requests. The node will retry automatically.";
    let announced = ingest.closed(url).map(|closed| closed.until);
    Failure { announced, ..Failure::new(Code::RateLimited, why) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_of_web_archives_name_the_original() {
        let tube = Some("youtube:dQw4w9-gXcQ");
        for (link, video) in [
            ("https://web.archive.org/web/2020/https://www.youtube.com/watch?v=dQw4w9-gXcQ", tube),
            ("https://archive.org/details/youtube-dQw4w9-gXcQ/", tube),
            ("https://archive.org/details/niconico-sm9?x=1", Some("niconico:sm9")),
            ("https://archive.org/details/youtube-dQw4w9-gXcQ/file.mp4", None),
            ("https://archive.org/details/some-film", None),
            ("https://www.youtube.com/watch?v=dQw4w9-gXcQ", None),
        ] {
            assert_eq!(original_of(link).as_ref().map(VideoId::as_str), video, "{link}");
        }
    }
}
