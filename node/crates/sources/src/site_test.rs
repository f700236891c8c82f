//! Tests a real site with one well-known video and this node's settings, without archiving the video.

use std::{
    collections::BTreeMap,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use horahora_protocol::missing::Part;
use horahora_storage::tables::{Code, Failure};
use horahora_system::{
    boxed,
    disk::size,
    settings::{LiveSettings, SourceOptions},
};
use redaction::Redaction;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::{sync::mpsc, time::timeout};

use super::{
    DownloadOutcome, Downloaded, Fetched, Ingest, PartOptions, Quality, cookies, site, ytdlp::Download,
};

mod redaction;

/// The sites that can be tested, each with an old video that needs no account. yt-dlp's own tests use the same IDs.
pub const TESTED_SITES: [(&str, &str); 3] = [
    ("youtube.com", "https://www.youtube.com/watch?v=jNQXAC9IVRw"),
    ("nicovideo.jp", "https://www.nicovideo.jp/watch/sm8628149"),
    ("bilibili.com", "https://www.bilibili.com/video/BV13x41117TL"),
];
/// Bytes of an HLS stream after which its download stops. They cover the first segments and the request for their key.
const STREAM_BYTES: u64 = 5_000_000;
/// Time to wait for the tools. A node checks them after its start.
const TOOLS_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum number of warnings in a result. More would not fit into a bug report.
const MAX_WARNINGS: usize = 20;

/// The result of a site's test. It contains no secrets.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SiteTest {
    /// Main domain of the site.
    pub site: String,
    pub url: String,
    pub ok: bool,
    /// The steps `details`, `formats` and `media`.
    pub steps: Vec<SiteTestStep>,
    pub warnings: Vec<String>,
    /// Summaries of the settings that applied.
    pub settings: BTreeMap<String, String>,
    /// Versions of Horahora and its tools, and the type of system.
    pub versions: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SiteTestStep {
    pub step: String,
    /// `ok`, `failed`, or `skipped` after a failure.
    pub state: String,
    pub code: Option<Code>,
    /// The findings, or the reason for the failure.
    pub message: String,
}

impl SiteTest {
    /// Tests one of the [`TESTED_SITES`]. Returns `None` for any other site.
    #[boxed]
    pub async fn run(ingest: &Ingest, site: &str) -> Option<Self> {
        let (site, url) = TESTED_SITES.into_iter().find(|(name, _)| *name == site)?;
        let (sender, mut receiver) = mpsc::channel(10 * MAX_WARNINGS);
        let mut passed = Vec::new();
        let failure =
            try_video(&Ingest { warnings: Some(sender), ..ingest.clone() }, url, &mut passed).await.err();
        let options = ingest.options();
        let redaction = Redaction::new(&options, url);
        let mut warnings = Vec::new();
        while let Ok(warning) = receiver.try_recv() {
            let warning = redaction.apply(&warning);
            if warnings.len() < MAX_WARNINGS && !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
        let settings = settings(ingest, &options, url);
        Some(Self {
            site: site.to_owned(),
            url: url.to_owned(),
            ok: failure.is_none(),
            steps: steps(passed, failure, &redaction),
            warnings,
            settings: settings
                .into_iter()
                .map(|(key, value)| (key.to_owned(), redaction.apply(&value)))
                .collect(),
            versions: versions(ingest, url).await,
        })
    }
}

/// Runs the steps until one fails, and adds the findings of each to `passed`.
async fn try_video(ingest: &Ingest, url: &str, passed: &mut Vec<String>) -> Result<(), Failure> {
    if timeout(TOOLS_TIMEOUT, ingest.tools.ready()).await.is_err() {
        let why = "yt-dlp is not installed yet. `horahora status` shows the progress of the installation.";
        return Err(Failure::new(Code::ToolBroken, why));
    }
    let new_folder = || {
        tempfile::TempDir::with_prefix_in("site-test-", &ingest.workspace.temporary).map_err(Failure::local)
    };
    let (dir, parts, quality) =
        (new_folder()?, &PartOptions::none(), Quality { comments: false, ..Quality::ANY });
    let details = files(
        ingest.fetch_parts(url, dir.path(), Quality { lost: true, ..quality }, parts, |_| Ok(())).await?,
    )?;
    let info = read_info(&details)?;
    passed.push(info["title"].as_str().unwrap_or_default().to_owned());

    // yt-dlp's `--test` would download only the header of an HLS stream.
    let is_hls = info["protocol"].as_str().is_some_and(|protocol| protocol.contains("m3u8"));
    let ingest = if is_hls { ingest.clone() } else { with_test_option(ingest) };
    let (dir, has_formats, received) = (new_folder()?, AtomicBool::new(false), AtomicU64::new(0));
    // The driver names the video once it has chosen formats.
    let chosen = |_: &crate::Item| {
        has_formats.store(true, Ordering::Relaxed);
        Ok(())
    };
    let progress = |now: Downloaded| {
        received.fetch_max(now.bytes, Ordering::Relaxed);
        if now.bytes < STREAM_BYTES {
            Ok(())
        } else {
            Err(Failure::new(Code::Unwanted, "The test has enough data."))
        }
    };
    let download = Download { url, dir: dir.path(), quality, parts };
    let fetched = ingest.download(download, chosen, progress).await.and_then(files);
    if has_formats.into_inner() {
        passed.push(formats(fetched.as_ref().unwrap_or(&details))?);
    }
    let bytes = received.into_inner();
    passed.push(if bytes >= STREAM_BYTES {
        format!("received {}", size(bytes))
    } else {
        first_bytes(&fetched?.media)?
    });
    Ok(())
}

/// The same access to sites, with the same request limits, but yt-dlp downloads only the first 10 KB of each file.
fn with_test_option(ingest: &Ingest) -> Ingest {
    let mut settings = ingest.settings.now();
    Arc::make_mut(&mut settings.source).ytdlp_args.push("--test".to_owned());
    Ingest { settings: LiveSettings::new(settings), ..ingest.clone() }
}

fn files(outcome: DownloadOutcome) -> Result<Fetched, Failure> {
    match outcome {
        DownloadOutcome::Files(fetched) => Ok(*fetched),
        DownloadOutcome::Parts(_) => {
            Err(Failure::new(Code::Parts, "The site returned a list instead of the video."))
        }
    }
}

fn read_info(fetched: &Fetched) -> Result<Value, Failure> {
    let missing = || Failure::new(Code::ExtractorBroken, "yt-dlp returned no details of the video.");
    let bytes = std::fs::read(fetched.info.as_ref().ok_or_else(missing)?).map_err(Failure::local)?;
    serde_json::from_slice(&bytes).map_err(|_| missing())
}

fn formats(fetched: &Fetched) -> Result<String, Failure> {
    let info = read_info(fetched)?;
    let offered = info["formats"].as_array().map_or(0, Vec::len);
    let findings = format!("{offered} offered; chosen: {}", info["format"].as_str().unwrap_or("unknown"));
    let Some(withheld) = fetched.missing.iter().find(|missing| missing.part == Part::Formats) else {
        return Ok(findings);
    };
    let code = serde_json::from_value(withheld.code.clone().into()).unwrap_or(Code::Forbidden);
    Err(Failure::new(code, format!("The site withholds better formats ({findings}). {}", withheld.details)))
}

fn first_bytes(files: &[impl AsRef<Path>]) -> Result<String, Failure> {
    let sizes: Vec<u64> =
        files.iter().map(|file| file.as_ref().metadata().map_or(0, |file| file.len())).collect();
    if sizes.is_empty() || sizes.contains(&0) {
        return Err(Failure::new(Code::Transient, "The site sent an empty media file."));
    }
    Ok(format!("received {}", sizes.into_iter().map(size).collect::<Vec<_>>().join(" and ")))
}

fn steps(passed: Vec<String>, mut failure: Option<Failure>, redaction: &Redaction) -> Vec<SiteTestStep> {
    let mut passed = passed.into_iter();
    let step = |name: &str| {
        let (state, code, message) = match passed.next() {
            Some(findings) => ("ok", None, findings),
            None => match failure.take() {
                Some(failure) => ("failed", Some(failure.code), failure.reason),
                None => ("skipped", None, String::new()),
            },
        };
        SiteTestStep {
            step: name.to_owned(),
            state: state.to_owned(),
            code,
            message: redaction.apply(&message),
        }
    };
    ["details", "formats", "media"].map(step).into()
}

fn settings(ingest: &Ingest, options: &SourceOptions, url: &str) -> [(&'static str, String); 4] {
    let scheme = site::proxy(options, url).and_then(|proxy| proxy.split(':').next());
    let names = options.ytdlp_args.iter().filter(|arg| arg.starts_with("--"));
    let names: Vec<_> = names.filter_map(|arg| arg.split('=').next()).collect();
    let or_none =
        |text: Option<String>| text.filter(|text| !text.is_empty()).unwrap_or_else(|| "none".to_owned());
    let cookies = cookies::state(options, url).map(|state| state.text("saved"));
    [
        ("cookies", or_none(cookies)),
        ("proxy", or_none(scheme.map(str::to_owned))),
        (
            "requests_per_minute",
            ingest.requests_per_minute(url).map_or("no limit".to_owned(), |n| n.to_string()),
        ),
        ("ytdlp_args", or_none(Some(names.join(" ")))),
    ]
}

async fn versions(ingest: &Ingest, url: &str) -> BTreeMap<String, String> {
    let mut versions = match ingest.tools.now() {
        Some(_) => ingest.tools_for(url).await.versions.clone(),
        None => BTreeMap::new(),
    };
    versions.insert("horahora".to_owned(), env!("CARGO_PKG_VERSION").to_owned());
    versions.insert("system".to_owned(), format!("{} {}", std::env::consts::OS, std::env::consts::ARCH));
    versions
}
