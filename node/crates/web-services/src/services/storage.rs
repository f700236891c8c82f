//! Shows how the videos are stored, and carries out the admin's decisions about it.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

use horahora_archive::jobs::{Jobs, RepairProgress};
use horahora_files::library::in_place;
use horahora_ledger::{
    catalogue::Catalogue,
    reuse::{Freshness, Revision},
};
use horahora_media::{on_demand::is_h264, recipe::is_copied};
use horahora_protocol::{Cid, VideoId, manifest::Manifest};
use horahora_storage::{blobs::packs::VIDEOS, db::StoreError, tables::HOLDINGS};
use horahora_system::{boxed, settings::Transcode};

use super::{reused::Reused, transcoder::Transcoder};
use crate::{error::ApiError, state::NodeParts};

/// Number of manifests from which the size of the lower resolutions is estimated.
const SAMPLE: usize = 200;

#[derive(Debug)]
pub struct StorageReport {
    /// The folder with the ordinary files. `None` with a bucket.
    pub folder: Option<PathBuf>,
    pub bytes: u64,
    pub in_place_bytes: u64,
    pub in_place_folders: Vec<String>,
    pub unconverted: usize,
    pub converting: usize,
    pub problem: Option<String>,
    pub encodes_in_advance: bool,
    pub lower_resolution_bytes: u64,
    pub unmounted: Vec<PathBuf>,
    pub too_slow: Vec<VideoId>,
    pub repairs: RepairProgress,
}

#[derive(Debug)]
pub struct Storage {
    catalogue: Catalogue,
    jobs: Jobs,
    stored: Arc<Reused<Stored>>,
    transcode: Transcode,
    transcoder: Arc<Transcoder>,
}

/// The figures that take a pass over all stored manifests.
#[derive(Debug)]
struct Stored {
    complete: u64,
    /// Keys of some complete manifests.
    sample: Vec<Vec<u8>>,
    in_place_bytes: u64,
    unconverted: usize,
}

impl Stored {
    fn read(catalogue: &Catalogue, jobs: &Jobs) -> Result<(Self, usize), StoreError> {
        let mut rows = catalogue.store.readable(&HOLDINGS)?;
        let read = rows.len();
        rows.retain(|(_, row)| row.is_whole());
        let in_place: BTreeMap<_, _> =
            rows.iter().filter_map(|(_, row)| Some((row.pack?.0, row.in_place_bytes))).collect();
        let stored = Self {
            complete: rows.len() as u64,
            // The keys are hashes, so the first ones are a random sample.
            sample: rows.iter().take(SAMPLE).map(|(key, _)| key.clone()).collect(),
            in_place_bytes: in_place.values().sum(),
            unconverted: jobs.library().unconverted()?.len(),
        };
        Ok((stored, read))
    }
}

impl Storage {
    pub fn new(parts: &NodeParts, transcoder: &Arc<Transcoder>) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            jobs: parts.jobs.clone(),
            stored: Arc::default(),
            transcode: parts.config.transcode,
            transcoder: transcoder.clone(),
        }
    }

    #[boxed]
    pub async fn report(&self) -> Result<StorageReport, ApiError> {
        let (library, blobs) = (self.jobs.library(), self.catalogue.blobs());
        let (catalogue, jobs) = (self.catalogue.clone(), self.jobs.clone());
        let read = move || Stored::read(&catalogue, &jobs);
        let stored = self.stored.get(Freshness::Current, Revision::of(&self.catalogue), read).await?;
        let ((converting, problem), encodes_in_advance) =
            (library.progress()?, self.jobs.encodes_in_advance());
        let mut sampled_bytes = 0;
        for key in stored.sample.iter().filter(|_| encodes_in_advance) {
            sampled_bytes += self.lower_resolution_bytes(key).await.unwrap_or(0);
        }
        let folders: BTreeSet<_> = blobs
            .packs()
            .index()
            .headers()
            .iter()
            .filter_map(|header| Some(header.media.import_folder()?.path().display().to_string()))
            .collect();
        Ok(StorageReport {
            in_place_folders: folders.into_iter().collect(),
            folder: (!blobs.has_bucket()).then(|| blobs.dir().join(VIDEOS)),
            bytes: self.catalogue.holdings.totals().bytes,
            in_place_bytes: stored.in_place_bytes,
            unconverted: stored.unconverted,
            converting,
            problem,
            encodes_in_advance,
            lower_resolution_bytes: sampled_bytes * stored.complete / stored.sample.len().max(1) as u64,
            unmounted: in_place::unmounted(library).await.into_keys().collect(),
            too_slow: self.too_slow(),
            repairs: self.jobs.repair_progress()?,
        })
    }

    /// Carries out `convert`, `on-demand`, `give-up-missing` or `prepare-slow`.
    #[boxed]
    pub async fn change(&self, action: &str) -> Result<(), ApiError> {
        let refuse = |message: &str| Err(ApiError::bad("bad-change", message));
        match action {
            "convert" if self.catalogue.blobs().neighbours().share_storage().await? => {
                return refuse(
                    "Videos cannot be converted while another node uses the same folder or bucket.",
                );
            }
            "convert" => self.jobs.library().convert_all()?,
            "on-demand" if self.transcode == Transcode::InAdvance => {
                return refuse(
                    "The setting `transcode` is in-advance. Change it on the Settings page first.",
                );
            }
            "on-demand" => self.jobs.drop_waiting_encodes()?,
            "give-up-missing" => in_place::give_up_unmounted(self.jobs.library(), "/".as_ref())
                .await
                .map_err(ApiError::ours)?,
            "prepare-slow" => {
                let mut queued = 0;
                for video in self.too_slow() {
                    queued += self.catalogue.video(&video)?.map_or(Ok(0), |row| self.jobs.prepare(&row))?;
                }
                if queued == 0 {
                    return refuse(
                        "This node archived none of these videos. Only the node that did can prepare them.",
                    );
                }
            }
            _ => return refuse("`action` must be convert, on-demand, give-up-missing or prepare-slow."),
        }
        Ok(self.catalogue.store.durable().await?)
    }

    /// A prepared video has a new manifest.
    fn too_slow(&self) -> Vec<VideoId> {
        let is_current = |(cid, video): &(Cid, VideoId)| matches!(self.catalogue.video(video), Ok(Some(row)) if row.manifest == Some(*cid));
        self.transcoder.too_slow().into_iter().filter(is_current).map(|(_, video)| video).collect()
    }

    async fn lower_resolution_bytes(&self, manifest: &[u8]) -> Option<u64> {
        let block = self.catalogue.blobs().read_verified(Cid::from_bytes(manifest).ok()?).await.ok()?;
        let renditions = Manifest::decode(&block).ok()?.renditions;
        Some(
            renditions
                .iter()
                .skip(1)
                .filter(|one| is_h264(one) && !is_copied(one))
                .map(|one| one.bytes)
                .sum(),
        )
    }
}
