//! Retries a failed link with the other installed version of yt-dlp. This detects an update that breaks downloads, and
//! reverts it for that site.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::Timestamp;
use horahora_storage::tables::{Code, Failure};
use horahora_system::{
    clock,
    tools::{Tools, Toolset},
};
use parking_lot::Mutex;

use crate::site;

/// Time for which a site counts as unsupported after both versions failed. It avoids three attempts for each video.
const UNSUPPORTED_MS: u64 = clock::DAY_MS;

/// Sites that neither installed yt-dlp version supports, each with the time of the failure.
pub(crate) type UnsupportedSites = Mutex<BTreeMap<String, Timestamp>>;

/// The attempts for one link: two with the current yt-dlp, because the first failure may only be an expired URL, and then one
/// with the other version.
#[derive(Debug)]
pub(crate) struct Tries {
    using: Arc<Toolset>,
    other: Option<Arc<Toolset>>,
    site: String,
    failed: u32,
    first: Option<Failure>,
}

impl Tries {
    pub(crate) async fn begin(tools: &Tools, unsupported: &UnsupportedSites, url: &str) -> Self {
        let versions = tools.by_site().await;
        let site = site::domain(url);
        let using = Arc::clone(versions.first_choice(&site));
        let now = clock::steady();
        let since = unsupported.lock().get(&site).copied();
        let is_unsupported = since.is_some_and(|since| now.ms_since(since) < UNSUPPORTED_MS);
        let other = if is_unsupported { None } else { versions.second_choice(&site) };
        Self { using, other, site, failed: 0, first: None }
    }

    /// Returns the tools for the next attempt.
    pub(crate) fn tools(&self) -> &Arc<Toolset> {
        self.other.as_ref().filter(|_| self.failed > 1).unwrap_or(&self.using)
    }

    /// Returns whether to try again after a failure, which is if yt-dlp does not run or does not support the site.
    pub(crate) fn should_retry(&mut self, failure: &Failure) -> bool {
        let suspicious = matches!(failure.code, Code::ExtractorBroken | Code::ToolBroken);
        if !suspicious || self.other.is_none() || self.failed > 1 {
            return false;
        }
        self.first.get_or_insert_with(|| failure.clone());
        self.failed += 1;
        true
    }

    /// Records the result of the last attempt. If the other yt-dlp failed as well, the first failure is returned.
    pub(crate) async fn end<T>(
        self,
        tools: &Tools,
        unsupported: &UnsupportedSites,
        outcome: Result<T, Failure>,
    ) -> Result<T, Failure> {
        let Some(other) = self.other.filter(|_| self.failed > 1) else { return outcome };
        match (&outcome, self.first) {
            (Ok(_), first) => {
                let is_about_site = first.is_some_and(|first| first.code == Code::ExtractorBroken);
                tools.worse(self.using, other, is_about_site.then_some(self.site)).await;
            }
            (Err(_), Some(first)) => {
                let mut unsupported = unsupported.lock();
                unsupported.insert(self.site, clock::steady());
                return Err(first);
            }
            (Err(_), None) => {}
        }
        outcome
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    fn tools(version: &str) -> Arc<Toolset> {
        Arc::new(Toolset {
            python: PathBuf::new(),
            bin: PathBuf::new(),
            ffmpeg: PathBuf::new(),
            ffprobe: PathBuf::new(),
            newer: None,
            hardware: None,
            versions: [("yt-dlp".to_owned(), version.to_owned())].into(),
        })
    }

    fn tries(other: Option<&str>) -> Tries {
        let other = other.map(tools);
        Tries { using: tools("new"), other, site: String::new(), failed: 0, first: None }
    }

    #[test]
    fn the_other_yt_dlp_is_tried_after_two_failures() {
        let broken = Failure::new(Code::ExtractorBroken, "changed");
        let mut both = tries(Some("old"));
        let mut used = Vec::new();
        loop {
            used.push(both.tools().versions["yt-dlp"].clone());
            if !both.should_retry(&broken) {
                break;
            }
        }
        assert_eq!(used, ["new", "new", "old"]);
        assert!(!tries(None).should_retry(&broken), "there is no other one");
        assert!(!tries(Some("old")).should_retry(&Failure::new(Code::Gone, "removed")));
    }
}
