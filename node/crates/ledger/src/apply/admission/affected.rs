//! Finds the videos whose state a verdict can change although it does not name them.

use std::collections::BTreeSet;

use horahora_protocol::{
    VideoId,
    approval::{Approve, Subject},
    entry::Body,
    group::GroupId,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{CREATORS, ManifestSummary, creator_key},
};

use crate::{
    approval::{
        normalised,
        search::{WantedTags, captures_where},
        subjects_of,
    },
    catalogue::Catalogue,
};

/// Rows per database read.
const PAGE: usize = 500;

/// The reach of some verdicts.
#[derive(Debug, Default)]
pub struct Affected {
    /// Whether any video can change.
    pub is_all: bool,
    /// Creators and tags, and the videos that can make their creators known.
    subjects: BTreeSet<Subject>,
}

impl Affected {
    /// Adds an entry of a group. Only verdicts and blocks have an effect.
    pub fn add(&mut self, catalogue: &Catalogue, group: &GroupId, body: &Body) {
        let subjects = subjects_of(body).1;
        if subjects.is_empty() {
            return;
        }
        let rules = catalogue.approvals().rules(group);
        // With this rule, the state of one video decides whether the other videos of its creator are new.
        let by_creator = [rules.approve, rules.show].contains(&Approve::NewCreators);
        for subject in subjects {
            match subject {
                Subject::Video(_) if !by_creator => {}
                Subject::Tag(_) if by_creator => self.is_all = true,
                _ => _ = self.subjects.insert(normalised(subject)),
            }
        }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        !self.is_all && self.subjects.is_empty()
    }

    /// The videos that can change, unless all can. This blocks.
    pub(super) fn videos(&self, catalogue: &Catalogue) -> Result<BTreeSet<VideoId>, StoreError> {
        let (mut creators, mut found) = (BTreeSet::new(), self.search(catalogue)?);
        for subject in &self.subjects {
            match subject {
                Subject::Video(id) => found.extend(catalogue.with_recordings(id, &Batch::default())?),
                Subject::Creator { site, id } => {
                    let main = catalogue.creators.main_id(site, id)?;
                    creators.extend([creator_key(site, id), creator_key(site, &main)]);
                }
                Subject::Tag(_) => {}
            }
        }
        // The state of one video can decide whether its creator was new, also under earlier rules.
        for id in &found {
            let creator = catalogue.video(id)?.and_then(|video| video.creator_id);
            creators.extend(creator.map(|creator| creator_key(id.site(), &creator)));
        }
        for creator in &creators {
            for page in catalogue.store.pages(&CREATORS, creator, PAGE) {
                found.extend(page?.into_iter().map(|(_, id)| id));
            }
        }
        Ok(found)
    }

    /// The videos with one of the tags, and those with a capture that names one of the creators.
    fn search(&self, catalogue: &Catalogue) -> Result<BTreeSet<VideoId>, StoreError> {
        let (mut tags, mut creators) = (WantedTags::among(&self.subjects), BTreeSet::new());
        for subject in &self.subjects {
            if let Subject::Creator { id, .. } = subject {
                creators.insert(id);
            }
        }
        let mut found = BTreeSet::new();
        if let Some(tags) = &mut tags {
            found.extend(tags.videos(catalogue)?);
        } else if creators.is_empty() {
            return Ok(found);
        }
        // Each capture has its own creator and tags, which can differ from those in the row of its video.
        let mut is_judged = |ManifestSummary { summary, .. }: &ManifestSummary| {
            let creator = summary.creator.as_ref().and_then(|creator| creator.id.as_ref());
            creator.is_some_and(|id| creators.contains(id))
                || tags.as_mut().is_some_and(|tags| tags.has_any(&summary.tags))
        };
        found.extend(captures_where(catalogue, &mut is_judged)?.into_iter().map(|capture| capture.video));
        Ok(found)
    }
}
