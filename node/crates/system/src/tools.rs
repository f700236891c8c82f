//! yt-dlp, ffmpeg and ffprobe. The node installs fixed versions into its own folder, without root.
//!
//! The tools are Python packages in a virtual environment, so all nodes use the same builds. Only yt-dlp is updated: newer
//! versions are installed next to the environment. Several nodes can share the folder; it is locked during changes.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use hardware::{Choice, Hardware};
use keeper::Keeper;
use self_test::SelfTest;
use serde::Serialize;
use site_versions::ExceptionFiles;
use tokio::sync::{mpsc, watch};
use ytdlp::{LoadedYtDlp, Scripts};

use super::{process::Folders, tasks::Tasks};
use crate::boxed;

mod fault;
mod folder;
pub mod hardware;
mod install;
mod keeper;
mod rollback;
mod self_test;
mod site_versions;
mod update;
mod versions;
pub mod ytdlp;

pub use fault::ToolFault;
pub use self_test::TestResult;
pub use site_versions::SiteVersions;

/// Names of the tools, in the order of installation.
pub const NAMES: [&str; 3] = ["yt-dlp", "ffmpeg", "ffprobe"];

/// Paths and versions of the tools.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Toolset {
    /// Python with yt-dlp.
    pub python: PathBuf,
    /// The environment's folder for programs. It includes the JavaScript runtime that some sites need.
    pub bin: PathBuf,
    pub ffmpeg: PathBuf,
    pub ffprobe: PathBuf,
    /// Folder of a newer yt-dlp than the environment's, if one is in use.
    pub newer: Option<PathBuf>,
    /// The hardware encoder, if one is in use.
    pub hardware: Option<Hardware>,
    /// Versions by tool.
    pub versions: BTreeMap<String, String>,
}

impl Toolset {
    /// The value of `HORAHORA_YTDLP` for yt-dlp's driver: the folder of the newer yt-dlp, or empty for the environment's own
    /// version.
    #[must_use]
    pub fn overlay(&self) -> std::ffi::OsString {
        self.newer.as_ref().map(|path| path.clone().into_os_string()).unwrap_or_default()
    }
}

/// A problem with the tools that another part of the node reported.
#[derive(Debug)]
enum Doubt {
    /// A tool does not run.
    Broken,
    /// yt-dlp does not support a site. An update may help.
    Outdated,
    /// Another version of yt-dlp can read a link that the current one cannot read.
    Worse {
        /// The current version.
        using: Arc<Toolset>,
        /// The other version.
        better: Arc<Toolset>,
        /// The site of the link, or None if the current version does not run at all.
        site: Option<String>,
    },
}

/// Installation status of a tool.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ToolStatus {
    pub name: &'static str,
    pub state: ToolState,
    /// 0 to 1, if known.
    pub progress: Option<f64>,
    /// A message for people.
    pub message: String,
}

#[derive(Debug, Clone, PartialEq)]
pub enum ToolState {
    Queued,
    Running,
    Done,
    /// The installation failed for this reason, and is retried.
    Waiting(String),
    /// The installation failed for this reason, and is not retried until the node restarts.
    Failed(String),
}

impl ToolState {
    /// The name in JSON.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Queued => "queued",
            Self::Running => "running",
            Self::Done => "done",
            Self::Waiting(_) => "waiting",
            Self::Failed(_) => "failed",
        }
    }
}

impl Serialize for ToolState {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

/// Handle to the node's tools. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Tools {
    exceptions: ExceptionFiles,
    status: watch::Receiver<Vec<ToolStatus>>,
    ready: watch::Receiver<Option<Arc<Toolset>>>,
    doubts: mpsc::Sender<Doubt>,
    self_test: SelfTest,
    ytdlp: LoadedYtDlp,
}

impl Tools {
    /// Finds the tools in `dir`, installs missing ones, and maintains them in the background. With `updates`, it checks for a
    /// newer yt-dlp once a day. `hardware` selects the hardware encoder. yt-dlp cannot read the node's folder `data`.
    #[must_use]
    pub fn open(
        dir: PathBuf,
        data: &Path,
        scripts: &'static Scripts,
        updates: bool,
        hardware: Choice,
        tasks: &Tasks,
    ) -> Self {
        let (report, status) = watch::channel(NAMES.map(ToolStatus::queued).to_vec());
        let (give, ready) = watch::channel(None);
        let (doubts, reports) = mpsc::channel(1);
        let exceptions = ExceptionFiles::new(&dir, scripts);
        let self_test = SelfTest::new(data);
        let keeper = Keeper {
            dir,
            data: data.to_owned(),
            scripts,
            updates,
            hardware,
            report,
            give,
            reports,
            self_test: self_test.clone(),
        };
        tasks.spawn("tools", keeper.keep());
        Self { exceptions, status, ready, doubts, self_test, ytdlp: LoadedYtDlp::new(data, tasks) }
    }

    /// Returns the same tools, whose tests also encode a frame with these arguments of ffmpeg.
    #[must_use]
    pub fn testing_encoder(self, args: Vec<String>) -> Self {
        self.self_test.set_encoder_args(args);
        self
    }

    #[must_use]
    pub fn ytdlp(&self) -> &LoadedYtDlp {
        &self.ytdlp
    }

    /// Reports that a tool did not run. The tools are then checked and repaired.
    pub fn broken(&self) {
        // If the channel is full, a check is due anyway.
        let _ = self.doubts.try_send(Doubt::Broken);
    }

    /// Encodes a frame and runs a script in Deno, if the tools are installed. Damaged tools are then repaired.
    #[boxed]
    pub async fn test(&self) {
        let Some(toolset) = self.now() else { return };
        if let Err(ToolFault::Broken { .. }) = self.self_test.run(&toolset).await {
            self.broken();
        }
    }

    #[must_use]
    pub fn latest_test(&self) -> Option<TestResult> {
        self.self_test.latest()
    }

    /// Reports that yt-dlp does not support a site. An update may help.
    pub fn outdated(&self) {
        let _ = self.doubts.try_send(Doubt::Outdated);
    }

    /// The version of yt-dlp for each site. Waits until the tools are installed.
    #[boxed]
    pub async fn by_site(&self) -> SiteVersions {
        self.exceptions.by_site(self.ready().await)
    }

    /// See [`SiteVersions::notes`].
    #[must_use]
    pub fn site_notes(&self) -> Vec<String> {
        self.now().map(|tools| self.exceptions.by_site(tools).notes()).unwrap_or_default()
    }

    /// Reports that `better` can read a link that `using` cannot read. An update is then undone for `site`, or else for all sites.
    #[boxed]
    pub async fn worse(&self, using: Arc<Toolset>, better: Arc<Toolset>, site: Option<String>) {
        // Sending fails only when the node shuts down.
        let _ = self.doubts.send(Doubt::Worse { using, better, site }).await;
    }

    /// Notifies the receiver of each change of the tools.
    #[must_use]
    pub fn changed(&self) -> watch::Receiver<Option<Arc<Toolset>>> {
        self.ready.clone()
    }

    /// Waits until the tools are installed.
    #[boxed]
    pub async fn ready(&self) -> Arc<Toolset> {
        let mut ready = self.ready.clone();
        let found = ready.wait_for(Option::is_some).await.map(|toolset| toolset.clone());
        match found.ok().flatten() {
            Some(toolset) => toolset,
            None => std::future::pending().await,
        }
    }

    /// The tools, if they are installed.
    #[must_use]
    pub fn now(&self) -> Option<Arc<Toolset>> {
        self.ready.borrow().clone()
    }

    #[must_use]
    pub fn status(&self) -> watch::Receiver<Vec<ToolStatus>> {
        self.status.clone()
    }
}

impl ToolStatus {
    /// The reason why the last installation failed, without the next step.
    #[must_use]
    pub fn problem(&self) -> Option<&str> {
        match &self.state {
            ToolState::Waiting(reason) | ToolState::Failed(reason) => Some(reason),
            _ => None,
        }
    }

    /// Whether the node has stopped trying to install the tool.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        matches!(self.state, ToolState::Failed(_))
    }

    fn queued(name: &'static str) -> Self {
        Self { name, state: ToolState::Queued, progress: None, message: String::new() }
    }

    fn finish(&mut self) {
        (self.state, self.progress, self.message) = (ToolState::Done, Some(1.0), String::new());
    }

    /// Shows an error, and the pause before the next attempt if there is one.
    fn fail(&mut self, error: &anyhow::Error, pause: Option<Duration>) {
        let whole = format!("{error:#}");
        // The last line of a Python error has the reason. The log has all lines.
        let reason = match whole.trim_end().rsplit_once('\n') {
            Some((_, last)) => format!("{error}: {last}"),
            None => whole,
        };
        // Every page shows this message.
        let reason = Folders::default().hide(reason.trim_end_matches('.'));
        self.progress = None;
        (self.message, self.state) = match pause {
            Some(pause) => {
                (format!("{reason}. Retrying in {} s.", pause.as_secs()), ToolState::Waiting(reason))
            }
            None => (format!("{reason}. Fix the cause, then restart the node."), ToolState::Failed(reason)),
        };
    }
}

/// The installed tools in `dir`. None if one is missing.
#[must_use]
pub fn find(dir: &Path) -> Option<Toolset> {
    install::find(dir).map(|pinned| versions::with_current(dir, pinned))
}

/// The reasons why a newer yt-dlp in `dir` is not used, for all sites or for single ones.
#[must_use]
pub fn notes(dir: &Path, scripts: &Scripts) -> Vec<String> {
    let Some(using) = find(dir) else { return Vec::new() };
    let for_all = rollback::note(dir, &using);
    for_all.into_iter().chain(ExceptionFiles::new(dir, scripts).by_site(Arc::new(using)).notes()).collect()
}

/// Checks for a newer yt-dlp now. Returns its version, or None if the current one is the newest.
///
/// # Errors
/// If it could not be downloaded or did not pass its test.
#[boxed]
pub async fn update(
    dir: &Path,
    data: &Path,
    using: &Toolset,
    scripts: &Scripts,
) -> anyhow::Result<Option<String>> {
    let newer = update::look(dir, using, scripts, data).await?;
    Ok(newer.and_then(|tools| tools.versions.get("yt-dlp").cloned()))
}
