//! Connects the library to the owners of audience and safety.

use std::sync::Arc;

use horahora_files::library::{self, Library, VideoFacts};
use horahora_import_readers::Mark;
use horahora_protocol::{Cid, VideoId};
use horahora_storage::{
    db::StoreError,
    tables::{JOBS, JobKey},
};

use super::Deps;

#[derive(Debug)]
struct LibraryFacts(Arc<Deps>);

impl VideoFacts for LibraryFacts {
    fn mark(&self, video: &VideoId, capture: &Cid) -> Result<Option<Mark>, StoreError> {
        let is_withheld = self.0.catalogue.captures.file_versions().is_withheld(video, capture)?;
        Ok(self.0.audience.records().mark(video)?.or(is_withheld.then_some(Mark::Household)))
    }

    fn is_from_members(&self, video: &VideoId) -> Result<bool, StoreError> {
        let Deps { store, catalogue, safety, .. } = &*self.0;
        let job = JobKey::Keep { video: video.clone() };
        let (Some(_), Some(video)) = (store.get(&JOBS, job.text().as_bytes())?, catalogue.video(video)?)
        else {
            return Ok(false);
        };
        Ok(safety.assess(&video)?.is_some_and(|found| {
            found.versions.iter().all(|copies| copies.holders.iter().any(|node| *node != catalogue.me()))
        }))
    }
}

pub(super) fn new_library(deps: &Arc<Deps>) -> Library {
    Library::new(library::Deps {
        store: deps.store.clone(),
        blobs: deps.blobs.clone(),
        disk: deps.disk.clone(),
        dir: deps.dir.clone(),
        catalogue: deps.catalogue.clone(),
        events: deps.events.clone(),
        tools: deps.tools.clone(),
        quiet_hours: deps.quiet_hours.clone(),
        facts: Box::new(LibraryFacts(Arc::clone(deps))),
    })
}
