//! Keeps single sites on an older yt-dlp, so that a failure for one site does not hold back the fixes for the others.
//!
//! The folder of each updated yt-dlp has a file with its exceptions. They therefore outlast a restart, and return with a
//! rollback. The name of the file depends on the node's Python code, because other code needs its own test.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::{
    Toolset, rollback,
    versions::{self, version},
    ytdlp::Scripts,
};
use crate::file_system::{Readers, write_durably};

/// Maximum number of exceptions after failed links. The admin gets a sentence for each.
const MAX_EXCEPTIONS: usize = 20;

/// The reason for each site that failed the test of a version.
pub(super) type FailedSites = BTreeMap<String, String>;
type Exceptions = BTreeMap<String, Exception>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Exception {
    /// The last version that has worked for the site.
    version: String,
    cause: Cause,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Cause {
    /// The site failed its test for this reason.
    Test(String),
    /// A link failed that the older version could read.
    Link,
    /// The exception has ended with the last update. Its version is the second choice, because the one in between has failed.
    Ended,
}

/// The files with the exceptions. Cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct ExceptionFiles {
    dir: Arc<Path>,
    name: Arc<str>,
}

/// The version of yt-dlp for each site, at one moment. A site is named by its main domain.
#[derive(Debug)]
pub struct SiteVersions {
    dir: Arc<Path>,
    newest: Arc<Toolset>,
    exceptions: BTreeMap<String, (Arc<Toolset>, Cause)>,
}

impl SiteVersions {
    /// The tools for a site.
    #[must_use]
    pub fn first_choice(&self, site: &str) -> &Arc<Toolset> {
        match self.exceptions.get(site) {
            Some((older, Cause::Test(_) | Cause::Link)) => older,
            Some((_, Cause::Ended)) | None => &self.newest,
        }
    }

    /// The tools for links that the first choice cannot read. None if there was no update yet.
    #[must_use]
    pub fn second_choice(&self, site: &str) -> Option<Arc<Toolset>> {
        match self.exceptions.get(site) {
            Some((older, Cause::Ended)) => Some(Arc::clone(older)),
            // The site may have changed, so that only the newest version reads it.
            Some(_) => Some(Arc::clone(&self.newest)),
            None => rollback::other(&self.dir, &self.newest).map(Arc::new),
        }
    }

    /// A message for each site that uses an older version. Only admins may see which sites the node uses.
    #[must_use]
    pub fn notes(&self) -> Vec<String> {
        let new = version(&self.newest);
        let note = |(site, (older, cause)): (&String, &(Arc<Toolset>, Cause))| {
            let old = version(older);
            match cause {
                Cause::Test(why) => Some(format!(
                    "yt-dlp {new} did not pass its test for {site}: {why}. This site stays with {old} until a later version passes."
                )),
                Cause::Link => Some(format!(
                    "yt-dlp {new} could not read a link of {site}. This site stays with {old} until the next version is released."
                )),
                Cause::Ended => None,
            }
        };
        self.exceptions.iter().filter_map(note).collect()
    }

    /// The folders of the older versions that sites need.
    pub(super) fn folders(&self) -> Vec<PathBuf> {
        self.exceptions.values().filter_map(|(older, _)| older.newer.clone()).collect()
    }
}

impl ExceptionFiles {
    pub(super) fn new(dir: &Path, scripts: &Scripts) -> Self {
        Self { dir: dir.into(), name: format!("sites-{}.json", scripts.fingerprint()).into() }
    }

    /// A version that is no longer installed is replaced by the environment's own, with which the node was tested.
    pub(super) fn by_site(&self, newest: Arc<Toolset>) -> SiteVersions {
        let resolve = |(site, Exception { version, cause }): (String, Exception)| {
            let older = versions::with_version(&self.dir, versions::pinned(&self.dir, &newest)?, &version);
            Some((site, (Arc::new(older), cause)))
        };
        let exceptions = self.read(&newest).unwrap_or_default().into_iter().filter_map(resolve).collect();
        SiteVersions { dir: Arc::clone(&self.dir), newest, exceptions }
    }

    /// Whether these tools have an updated yt-dlp that was not tested with the node's Python code.
    pub(super) fn is_untested(&self, tools: &Toolset) -> bool {
        tools.newer.is_some() && self.read(tools).is_none()
    }

    /// Records the result of the test of `new`. The sites that failed stay with the version that they have in `before`.
    pub(super) fn record_test(&self, before: &Toolset, new: &Toolset, failed: FailedSites) -> Result<()> {
        for (site, why) in &failed {
            tracing::warn!(
                "yt-dlp {} is not used for {site}, because it failed its test: {why}",
                version(new)
            );
        }
        self.write(new, &after_test(self.read(before).unwrap_or_default(), version(before), failed))
    }

    /// Makes a site use `better` instead of `newest`, until the next update.
    pub(super) fn record_link(&self, newest: &Toolset, site: String, better: &Toolset) -> Result<()> {
        let Some(mut exceptions) = self.read(newest) else { return Ok(()) };
        if exceptions.values().filter(|known| known.cause == Cause::Link).count() >= MAX_EXCEPTIONS {
            return Ok(());
        }
        exceptions.insert(site, Exception { version: version(better).to_owned(), cause: Cause::Link });
        self.write(newest, &exceptions)
    }

    fn read(&self, tools: &Toolset) -> Option<Exceptions> {
        serde_json::from_slice(&fs::read(tools.newer.as_ref()?.join(&*self.name)).ok()?).ok()
    }

    fn write(&self, tools: &Toolset, exceptions: &Exceptions) -> Result<()> {
        let Some(folder) = &tools.newer else { return Ok(()) };
        Ok(write_durably(&folder.join(&*self.name), &serde_json::to_vec(exceptions)?, Readers::Unchanged)?)
    }
}

/// The exceptions of a new version, from those of the `previous` one.
fn after_test(mut exceptions: Exceptions, previous: &str, failed: FailedSites) -> Exceptions {
    exceptions.retain(|_, exception| exception.cause != Cause::Ended);
    for exception in exceptions.values_mut() {
        exception.cause = Cause::Ended;
    }
    for (site, why) in failed {
        let version = exceptions.remove(&site).map_or_else(|| previous.to_owned(), |known| known.version);
        exceptions.insert(site, Exception { version, cause: Cause::Test(why) });
    }
    exceptions
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_site_stays_with_the_last_version_that_has_worked() {
        let test = || Cause::Test("why".to_owned());
        let of_site = |exception: Option<(&str, Cause)>| -> Exceptions {
            let entry = |(version, cause): (&str, Cause)| {
                ("site".to_owned(), Exception { version: version.to_owned(), cause })
            };
            exception.into_iter().map(entry).collect()
        };
        for (before, fails, after) in [
            (None, false, None),
            (None, true, Some(("2", test()))),
            (Some(("1", test())), true, Some(("1", test()))),
            (Some(("1", Cause::Link)), true, Some(("1", test()))),
            (Some(("1", test())), false, Some(("1", Cause::Ended))),
            (Some(("1", Cause::Link)), false, Some(("1", Cause::Ended))),
            (Some(("1", Cause::Ended)), false, None),
            (Some(("1", Cause::Ended)), true, Some(("2", test()))),
        ] {
            let failed = fails.then(|| ("site".to_owned(), "why".to_owned())).into_iter().collect();
            assert_eq!(
                after_test(of_site(before.clone()), "2", failed),
                of_site(after),
                "{before:?} {fails}"
            );
        }
    }
}
