//! Updates yt-dlp without a new release of Horahora, because sites change often.
//!
//! Each version has its own folder `yt-dlp-VERSION` next to the environment. It is used only after it passes the driver's
//! test, and only for the sites that pass theirs. The file `yt-dlp-current` contains the version in use. Without this file, or
//! if that version no longer runs, the environment's own version is used.

use std::{fs, io, path::Path, sync::Arc, time::Duration};

use anyhow::{Context, Result, bail};

use super::{
    Toolset, rollback,
    site_versions::{ExceptionFiles, FailedSites},
    versions::{self, CURRENT, folder_of, is_newer, numbers, over, write_name},
    ytdlp::{self, Sandbox, Scripts},
};
use crate::process::{Invocation, ProcessError};

/// A dependency that each yt-dlp needs in an exact version.
const SOLVER: &str = "yt-dlp-ejs";
/// Prints the version of the yt-dlp in a folder, and then each dependency whose version in the environment does not suit it.
/// Deno is last, because pip replaces the folder `bin` with each package. The script runs outside the sandbox, so it imports nothing
/// from that folder. Neither does pip, which installs only wheels.
const VERSION_SCRIPT: &str = "import pathlib, re, sys; from importlib.metadata import distributions
from pip._vendor.packaging.requirements import Requirement
from pip._vendor.packaging.utils import canonicalize_name as name
installed = {name(d.metadata['Name']): d.version for d in distributions()}
found = next(d for d in distributions(path=[sys.argv[1]]) if d.metadata['Name'] == 'yt-dlp')
needs = [Requirement(need) for need in found.requires or ()]
needs = [n for n in needs if not n.marker or any(n.marker.evaluate({'extra': extra}) for extra in ('default', 'deno'))]
suits = lambda n: name(n.name) in installed and n.specifier.contains(installed[name(n.name)], prereleases=True)
needs = [n for n in needs if name(n.name) == sys.argv[2] or not suits(n)]
version = re.search('__version__ = .([0-9][0-9a-z.]*)', pathlib.Path(sys.argv[1], 'yt_dlp/version.py').read_text())[1]
print(version, *(name(n.name) + str(n.specifier) for n in sorted(needs, key=lambda n: n.name == 'deno')))";
/// File whose time is that of the last check for updates.
const LAST_CHECK: &str = "yt-dlp-looked";
/// File in an environment whose time is that of its last use.
const LAST_USE: &str = "used";
pub(super) const DAY: Duration = Duration::from_secs(24 * 3600);
/// Unused environments and versions are deleted after this time.
const UNUSED_FOR: Duration = Duration::from_secs(30 * 24 * 3600);
const STEP: Duration = Duration::from_secs(600);
const OUTPUT: usize = 1 << 20;

/// Time until the next check for a newer yt-dlp: a day after the last one.
pub(super) fn due_in(dir: &Path) -> Duration {
    let looked = fs::metadata(dir.join(LAST_CHECK)).and_then(|file| file.modified());
    match looked {
        Ok(at) => DAY.saturating_sub(at.elapsed().unwrap_or_default()).min(crate::clock::until_maintenance()),
        Err(_) => {
            note_check(dir);
            DAY
        }
    }
}

/// Whether no node has ever looked for an update in this folder.
pub(super) fn is_first(dir: &Path) -> bool {
    !dir.join(LAST_CHECK).exists()
}

fn note_check(dir: &Path) {
    if let Err(error) = fs::write(dir.join(LAST_CHECK), b"") {
        tracing::warn!("could not write to the tools folder: {error}");
    }
}

/// Checks for a newer yt-dlp, and installs it if it passes its test. None if the current version is the newest.
pub(super) async fn look(
    dir: &Path,
    using: &Toolset,
    scripts: &Scripts,
    data: &Path,
) -> Result<Option<Toolset>> {
    note_check(dir);
    clean(dir, using, scripts);
    let new = dir.join(format!(".yt-dlp-new-{}", std::process::id()));
    let _ = fs::remove_dir_all(&new);
    let fetched = fetch(&new, using).await;
    let found = match fetched {
        Ok(version) if is_newer(&version, using) && !rollback::is_given_up(dir, &version) => {
            take(dir, &new, &version, using, scripts, data).await.map(Some)
        }
        Ok(version) => check_python(&version, using).await.map(|()| None),
        Err(error) => Err(error),
    };
    let _ = fs::remove_dir_all(&new);
    found
}

/// Downloads the newest yt-dlp to a folder and returns its version.
async fn fetch(new: &Path, using: &Toolset) -> Result<String> {
    let install = async |package: &str| {
        let options =
            ["-m", "pip", "install", "--quiet", "--no-deps", "--no-compile", "--only-binary", ":all:"];
        let pip = Invocation::new(&using.python)
            .args(options)
            .args(["--upgrade", "--target"])
            .args([new])
            .args([package]);
        pip.output(STEP, OUTPUT).await.with_context(|| format!("could not download the newest {package}"))
    };
    install("yt-dlp").await?;
    let script = Invocation::new(&using.python).args(["-I", "-c", VERSION_SCRIPT]).args([new]).args([SOLVER]);
    let output =
        script.output(STEP, OUTPUT).await.context("could not read the version of the newest yt-dlp")?;
    let output = String::from_utf8_lossy(&output).into_owned();
    let mut words = output.split_whitespace();
    let version = words.next().unwrap_or_default().to_owned();
    let (solver, others): (Vec<_>, Vec<_>) = words.partition(|need| need.starts_with(SOLVER));
    install(solver.first().copied().unwrap_or(SOLVER)).await?;
    for need in others {
        // Most are optional, and the test shows whether yt-dlp works without this one.
        if let Err(error) = install(need).await {
            tracing::warn!("{error:#}");
        }
    }
    if numbers(&version).is_empty() {
        bail!("the newest yt-dlp has an invalid version: {version:?}");
    }
    Ok(version)
}

/// Fails if there is a later release than `offered`. pip silently skips those that need a newer Python.
async fn check_python(offered: &str, using: &Toolset) -> Result<()> {
    let pip = Invocation::new(&using.python)
        .args(["-m", "pip", "install", "--quiet", "--no-deps", "--only-binary", ":all:", "--dry-run"])
        .args(["--ignore-installed", "--ignore-requires-python", "--report", "-", "yt-dlp"]);
    let report = pip.output(STEP, OUTPUT).await.context("could not download the newest yt-dlp")?;
    let report: serde_json::Value = serde_json::from_slice(&report).unwrap_or_default();
    let field = |name: &str| report["install"][0]["metadata"][name].as_str();
    if let Some((version, python)) = field("version").zip(field("requires_python"))
        && numbers(version) > numbers(offered)
    {
        bail!(
            "yt-dlp {version} needs Python {python}; install it, delete the tools folder and restart the node"
        );
    }
    Ok(())
}

async fn take(
    dir: &Path,
    new: &Path,
    version: &str,
    using: &Toolset,
    scripts: &Scripts,
    data: &Path,
) -> Result<Toolset> {
    let tools = over(using.clone(), new.to_owned(), version);
    let failed = check(&tools, scripts, data)
        .await
        .with_context(|| format!("yt-dlp {version} did not pass its test"))?;
    let folder = folder_of(dir, version);
    // Another node that shares the folder may already be using this version.
    if !folder.join("yt_dlp/version.py").is_file()
        || check(&over(tools.clone(), folder.clone(), version), scripts, data).await.is_err()
    {
        let _ = fs::remove_dir_all(&folder);
        fs::rename(new, &folder)?;
    }
    let tools = over(tools, folder, version);
    ExceptionFiles::new(dir, scripts).record_test(using, &tools, failed)?;
    rollback::note_before(dir, using)?;
    write_name(dir, CURRENT, version)?;
    Ok(tools)
}

/// Tests the updated yt-dlp in use, if another version of Horahora has installed it. Sites that fail get the environment's own.
pub(super) async fn check_if_untested(
    dir: &Path,
    using: &Toolset,
    scripts: &Scripts,
    data: &Path,
) -> Result<()> {
    let files = ExceptionFiles::new(dir, scripts);
    if !files.is_untested(using) {
        return Ok(());
    }
    let Some(pinned) = versions::pinned(dir, using) else { return Ok(()) };
    files.record_test(&pinned, using, check(using, scripts, data).await?)
}

/// Tests a version of yt-dlp. Returns the sites for which it cannot be used, or an error if that is true for all.
pub(super) async fn check(
    tools: &Toolset,
    scripts: &Scripts,
    data: &Path,
) -> Result<FailedSites, ProcessError> {
    let folder = tempfile::TempDir::with_prefix("horahora-check-")?;
    let plugins = scripts.write(folder.path())?;
    let test = ytdlp::driver(Sandbox::for_test(data, folder.path()).python(tools), tools, &plugins)
        .args(["test"])
        .args([&plugins])
        .dir(folder.path());
    let output = test.output(STEP, OUTPUT).await?;
    // Extractors may print other text.
    let output = String::from_utf8_lossy(&output);
    Ok(serde_json::from_str(output.lines().next_back().unwrap_or_default()).map_err(io::Error::other)?)
}

/// Records that an environment is in use, for other nodes that share the folder.
pub(super) fn note_use(using: &Toolset) {
    let _ = fs::write(using.bin.parent().unwrap_or(&using.bin).join(LAST_USE), b"");
}

/// Deletes versions that have not been used for a long time. Other nodes that share the folder record each day which ones they
/// use.
fn clean(dir: &Path, using: &Toolset, scripts: &Scripts) {
    note_use(using);
    let venv = using.bin.parent().unwrap_or(&using.bin);
    let files = ExceptionFiles::new(dir, scripts);
    let mut needed = Vec::new();
    // A rollback also brings back the exceptions of the other version.
    for tools in std::iter::once(using.clone()).chain(rollback::other(dir, using)) {
        needed.extend(tools.newer.clone());
        needed.extend(files.by_site(Arc::new(tools)).folders());
    }
    let touched = |path: &Path| fs::metadata(path)?.modified();
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().into_owned();
        let ours =
            ["yt-dlp-2", ".yt-dlp-new-", ".deleted-", "venv-"].iter().any(|start| name.starts_with(start));
        // An environment without this file belongs to an older version of Horahora, which may still be running.
        let sign = if name.starts_with("venv-") { path.join(LAST_USE) } else { path.clone() };
        let age = touched(&sign).ok().and_then(|at| at.elapsed().ok());
        let in_use = path == venv || needed.contains(&path);
        if ours && !in_use && age.is_some_and(|age| age > UNUSED_FOR) {
            let _ = fs::remove_dir_all(path);
        }
    }
}
