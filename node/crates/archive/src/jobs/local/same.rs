//! Finds archived videos by the content of their original files. A file may have been archived before its site was known,
//! and a copy of an archived file may have lost its metadata. Both belong to the video that exists.

use std::{
    collections::{BTreeSet, HashMap},
    path::PathBuf,
    sync::Arc,
};

use horahora_files::library::overwritten::first_chunk;
use horahora_import_readers::Found;
use horahora_ledger::apply::requests::is_local;
use horahora_protocol::{Cid, VideoId, group::GroupId, step_limit::StepLimit};
use horahora_sources::{Item, anthology::PartId, of_link};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{CAPTURES, CaptureRow, Failure, SUMMARIES, UPLOAD_NAMES, VIDEOS},
};
use horahora_system::tasks::spawn_blocking;

use super::known::{KnownFiles, UPLOAD, unreadable};
use crate::jobs::{Deps, availability::Availability, local_io};

/// Number of videos per database read.
const PAGE: StepLimit = StepLimit::new("uploaded videos", 1_000, 1..=4);

/// The captures of all archived originals, by the first chunk of the file.
#[derive(Default)]
pub(in crate::jobs) struct Originals(Option<HashMap<Cid, BTreeSet<Cid>>>);

/// Finds the id under which the archive has a file or a listed video.
#[derive(Debug)]
pub(in crate::jobs) struct Matcher {
    deps: Arc<Deps>,
    availability: Arc<Availability>,
    known_files: Arc<KnownFiles>,
}

impl Matcher {
    pub(in crate::jobs) fn new(
        deps: &Arc<Deps>,
        availability: &Arc<Availability>,
        known_files: &Arc<KnownFiles>,
    ) -> Self {
        let (availability, known_files) = (availability.clone(), known_files.clone());
        Self { deps: deps.clone(), availability, known_files }
    }

    /// Returns the id under which the archive has a video, if that is known without reading all of a new file. `originals`
    /// caches the archived files.
    pub(in crate::jobs) async fn id_in_archive(
        &self,
        found: &Found,
        group: &GroupId,
        originals: &mut Originals,
    ) -> Result<Option<VideoId>, Failure> {
        if let Some(id) = &found.id {
            if let Some(known) = self.earlier_name(id)? {
                return Ok(Some(known));
            }
            if id.site() == UPLOAD || self.deps.catalogue.video(id)?.is_some() {
                return Ok(Some(id.clone()));
            }
        }
        let same = self.video_with(&found.files.media, group, originals).await?;
        // Two sites can have the same file. These are separate videos.
        let same =
            same.filter(|same| found.id.as_ref().is_none_or(PartId::is_from_name) || same.site() == UPLOAD);
        Ok(same.or_else(|| found.id.clone()))
    }

    /// Keeps the id of a video that is known under an id from an older version of yt-dlp, or that was imported before its
    /// site was known.
    pub(in crate::jobs) fn use_known_id(&self, item: &mut Item) -> Result<(), StoreError> {
        let earlier = std::mem::take(&mut item.earlier);
        if self.deps.catalogue.video(&item.id)?.is_some() {
            return Ok(());
        }
        for name in self.earlier_name(&item.id)?.into_iter().chain(earlier) {
            if self.deps.catalogue.video(&name)?.is_some() {
                item.id = name;
                return Ok(());
            }
        }
        Ok(())
    }

    /// Returns the id of a video that was archived before its site was known.
    fn earlier_name(&self, id: &VideoId) -> Result<Option<VideoId>, StoreError> {
        let Some(known) = self.deps.store.get(&UPLOAD_NAMES, id.as_str().as_bytes())? else {
            return Ok(None);
        };
        let row = self.deps.catalogue.video(&known)?.filter(|row| row.manifest.is_some());
        let is_archived = row.map_or(Ok(false), |row| self.availability.is_lost(&row).map(|lost| !lost))?;
        Ok(is_archived.then_some(known))
    }

    /// Replaces the ids of listed videos that a member of the group already archived from a file without an id. Their links
    /// became known later. Otherwise the videos would be downloaded again.
    pub(in crate::jobs) fn find_uploaded(
        &self,
        items: &mut [Item],
        group: &GroupId,
    ) -> Result<(), StoreError> {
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

    /// Returns the archived video that has exactly these files as its originals.
    pub(in crate::jobs) async fn video_with(
        &self,
        media: &[PathBuf],
        group: &GroupId,
        originals: &mut Originals,
    ) -> Result<Option<VideoId>, Failure> {
        let Some(path) = media.first().cloned() else { return Ok(None) };
        let all = match &mut originals.0 {
            Some(all) => all,
            none => none.insert(self.originals()?),
        };
        if all.is_empty() {
            return Ok(None);
        }
        let file = path.clone();
        let first = spawn_blocking(move || first_chunk(&file)).await.map_err(local_io)?;
        let first = first.map_err(|error| unreadable(&path, &error))?;
        let mut seen = BTreeSet::new();
        for capture in all.get(&first).into_iter().flatten() {
            let row: Option<CaptureRow> = self.deps.store.get(&CAPTURES, &capture.to_bytes())?;
            let Some(id) = row.map(|row| row.video).filter(|id| seen.insert(id.clone())) else { continue };
            let video = self.deps.catalogue.video(&id)?;
            if let Some(video) = video
                && self.known_files.has_available_capture_of(&video, media, &[*group]).await?
            {
                return Ok(Some(id));
            }
        }
        Ok(None)
    }

    fn originals(&self) -> Result<HashMap<Cid, BTreeSet<Cid>>, Failure> {
        let mut all = HashMap::<Cid, BTreeSet<Cid>>::new();
        for (key, announced) in self.deps.store.readable(&SUMMARIES)? {
            let capture = key.get(..key.len() / 2).and_then(|capture| Cid::from_bytes(capture).ok());
            for first in announced.original {
                all.entry(first).or_default().extend(capture);
            }
        }
        Ok(all)
    }
}

/// Adds to the batch that the video `archived` has another id on its site.
pub(in crate::jobs) fn note_name(archived: &VideoId, on_site: Option<&VideoId>, batch: &mut Batch) {
    if let Some(id) = on_site.filter(|id| *id != archived && archived.site() == UPLOAD) {
        batch.put(&UPLOAD_NAMES, id.as_str().as_bytes(), archived);
    }
}
