//! Finds the videos that a verdict or a block concerns, where no index has them. Each function reads a whole table, and blocks.
//!
//! Tags have no index, because it would multiply the rows that a long list writes, and verdicts on tags are rare.

use std::collections::{BTreeSet, HashMap};

use horahora_protocol::{Cid, VideoId, approval::Subject};
use horahora_storage::{
    db::StoreError,
    tables::{CaptureRow, ManifestSummary, SUMMARIES, VIDEOS},
};

use super::normalised;
use crate::catalogue::Catalogue;

/// Rows per database read.
const PAGE: usize = 500;

/// The tags among some normalised subjects.
#[derive(Debug)]
pub struct WantedTags<'a> {
    subjects: &'a BTreeSet<Subject>,
    /// Normalising a tag costs more than reading it, and many videos have the same tags.
    spellings: HashMap<String, bool>,
}

impl<'a> WantedTags<'a> {
    /// `None` if no subject is a tag.
    #[must_use]
    pub fn among(subjects: &'a BTreeSet<Subject>) -> Option<Self> {
        let has_tag = subjects.iter().any(|subject| matches!(subject, Subject::Tag(_)));
        has_tag.then(|| Self { subjects, spellings: HashMap::new() })
    }

    pub fn has_any(&mut self, tags: &[String]) -> bool {
        tags.iter().any(|tag| {
            if let Some(is_wanted) = self.spellings.get(tag) {
                return *is_wanted;
            }
            let is_wanted = self.subjects.contains(&normalised(&Subject::tag(tag)));
            self.spellings.insert(tag.clone(), is_wanted);
            is_wanted
        })
    }

    /// The videos whose rows have one of the tags on their site.
    pub fn videos(&mut self, catalogue: &Catalogue) -> Result<Vec<VideoId>, StoreError> {
        let mut found = Vec::new();
        for page in catalogue.store.pages(&VIDEOS, b"", PAGE) {
            let tagged = page?.into_iter().filter(|(_, video)| self.has_any(video.site_tags()));
            found.extend(tagged.map(|(_, video)| video.id));
        }
        Ok(found)
    }
}

/// The capture of each revision whose summary fits.
pub fn captures_where(
    catalogue: &Catalogue,
    fits: &mut dyn FnMut(&ManifestSummary) -> bool,
) -> Result<Vec<CaptureRow>, StoreError> {
    let mut found = Vec::new();
    for page in catalogue.store.pages(&SUMMARIES, b"", PAGE) {
        for (key, _) in page?.iter().filter(|(_, summary)| fits(summary)) {
            // The key has two addresses of the same length, and that of the capture comes first.
            let Ok(capture) = Cid::from_bytes(&key[..key.len() / 2]) else { continue };
            found.extend(catalogue.captures.row(&capture)?);
        }
    }
    Ok(found)
}
