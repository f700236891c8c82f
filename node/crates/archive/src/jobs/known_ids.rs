//! Finds the id under which the archive already has a listed video.

use std::{collections::HashMap, sync::Arc};

use horahora_files::imports::UPLOAD;
use horahora_ledger::apply::requests::is_local;
use horahora_protocol::{VideoId, group::GroupId, step_limit::StepLimit};
use horahora_sources::{Item, of_link};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{UPLOAD_NAMES, VIDEOS},
};

use super::{Deps, availability::Availability};

/// Number of videos per database read.
const PAGE: StepLimit = StepLimit::new("uploaded videos", 1_000, 1..=4);

/// The other ids of archived videos: those from an older yt-dlp, and those from before their site was known.
#[derive(Debug)]
pub struct KnownIds {
    deps: Arc<Deps>,
    availability: Arc<Availability>,
}

impl KnownIds {
    pub(super) fn new(deps: &Arc<Deps>, availability: &Arc<Availability>) -> Self {
        Self { deps: deps.clone(), availability: availability.clone() }
    }

    /// Keeps the id of a video that is known under an id from an older version of yt-dlp, or that was imported before its
    /// site was known. `group` gets the listing.
    pub(super) fn use_known_id(&self, item: &mut Item, group: &GroupId) -> Result<(), StoreError> {
        let earlier = std::mem::take(&mut item.earlier);
        if self.deps.catalogue.video(&item.id)?.is_some() {
            return Ok(());
        }
        for name in self.earlier_name_in(&item.id, group)?.into_iter().chain(earlier) {
            if self.deps.catalogue.video(&name)?.is_some() {
                item.id = name;
                return Ok(());
            }
        }
        Ok(())
    }

    /// The id of a file is the hash of its content. Members of a group without that file know the video only by its site's id.
    fn earlier_name_in(&self, id: &VideoId, group: &GroupId) -> Result<Option<VideoId>, StoreError> {
        let Some(name) = self.earlier_name(id)? else { return Ok(None) };
        let Some(video) = self.deps.catalogue.video(&name)? else { return Ok(None) };
        let has_file = *group == self.deps.audience.local()
            || self.deps.catalogue.captures.has_in(&video, group, &Batch::default())?;
        Ok(has_file.then_some(name))
    }

    /// Returns the id of a video that was archived before its site was known.
    pub fn earlier_name(&self, id: &VideoId) -> Result<Option<VideoId>, StoreError> {
        let Some(known) = self.deps.store.get(&UPLOAD_NAMES, id.as_str().as_bytes())? else {
            return Ok(None);
        };
        let row = self.deps.catalogue.video(&known)?.filter(|row| row.manifest.is_some());
        let is_archived = row.map_or(Ok(false), |row| self.availability.is_lost(&row).map(|lost| !lost))?;
        Ok(is_archived.then_some(known))
    }

    /// Replaces the ids of listed videos that a member of the group already archived from a file without an id. Their links
    /// became known later. Otherwise the videos would be downloaded again.
    pub(super) fn find_uploaded(&self, items: &mut [Item], group: &GroupId) -> Result<(), StoreError> {
        let mut new = HashMap::new();
        for (number, item) in items.iter().enumerate() {
            if self.deps.catalogue.video(&item.id)?.is_none() {
                new.extend([(item.id.to_string(), number), (item.url.clone(), number)]);
            }
        }
        let (prefix, batch, mut after) = (format!("{UPLOAD}:"), Batch::default(), None::<Vec<u8>>);
        while !new.is_empty() {
            let page = self.deps.store.scan(&VIDEOS, prefix.as_bytes(), after.as_deref(), PAGE.get())?;
            let Some((last, _)) = page.last() else { break };
            after = Some(last.clone());
            for (_, video) in page.into_iter().filter(|(_, video)| !is_local(&video.url)) {
                let id = of_link(&video.url).map(|id| id.to_string());
                let number = id.and_then(|id| new.get(&id)).or_else(|| new.get(&video.url)).copied();
                if let Some(item) = number.and_then(|number| items.get_mut(number))
                    && video.manifest.is_some()
                    && self.deps.catalogue.captures.has_in(&video, group, &batch)?
                    && !self.availability.is_lost(&video)?
                {
                    item.id = video.id;
                }
            }
        }
        Ok(())
    }
}
