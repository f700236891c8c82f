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
    tables::{CAPTURES, CREATORS, VIDEOS, creator_key},
};

use crate::{
    approval::{normalised, subjects_of},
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
        let (store, mut creators, mut found) = (&catalogue.store, BTreeSet::new(), BTreeSet::new());
        for subject in &self.subjects {
            match subject {
                Subject::Video(id) => {
                    for id in catalogue.with_recordings(id, &Batch::default())? {
                        let creator = catalogue.video(&id)?.and_then(|video| video.creator_id);
                        creators.extend(creator.map(|creator| creator_key(id.site(), &creator)));
                    }
                }
                Subject::Creator { site, id } => {
                    let main = catalogue.creators.main_id(site, id)?;
                    creators.extend([creator_key(site, id), creator_key(site, &main)]);
                }
                Subject::Tag(_) => {}
            }
        }
        for creator in &creators {
            for page in store.pages(&CREATORS, creator, PAGE) {
                found.extend(page?.into_iter().map(|(_, id)| id));
            }
        }
        // Each capture has its own creator and tags, which can differ from those in the row of its video.
        if self.subjects.iter().any(|subject| !matches!(subject, Subject::Video(_))) {
            for page in store.pages(&CAPTURES, b"", PAGE) {
                found.extend(page?.into_iter().map(|(_, capture)| capture.video));
            }
        }
        // Tags have no index, because it would multiply the rows that a long list writes.
        if self.subjects.iter().any(|subject| matches!(subject, Subject::Tag(_))) {
            let is_judged = |tag: &String| self.subjects.contains(&normalised(&Subject::tag(tag)));
            for page in store.pages(&VIDEOS, b"", PAGE) {
                let tagged = page?.into_iter().filter(|(_, video)| video.site_tags().iter().any(is_judged));
                found.extend(tagged.map(|(_, video)| video.id));
            }
        }
        Ok(found)
    }
}
