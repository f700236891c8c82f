//! Encodes archived videos again if they were made with outdated settings.

use std::sync::Arc;

use horahora_ledger::{
    catalogue::{Catalogue, Transaction},
    events::Step,
};
use horahora_media::{
    encode::recipe,
    ladder::{Extent, Rung},
    on_demand::is_h264,
    recipe::is_equivalent,
    source::SourceMedia,
};
use horahora_protocol::{Cid, manifest::Manifest};
use horahora_storage::{
    db::{Store, StoreError},
    tables::{CAPTURES, Failure, JobKey, JobRow, Lane, REPAIR, State, VideoRow, picture},
};
use horahora_system::{boxed, clock, tools::Toolset};

use super::{
    Deps,
    files::{last_manifest, read_json},
    kind::EXTRAS,
    package::rules::{is_unpackaged, package_rung},
    queue::Queue,
    rows::{capture_row, job_for},
    shared::Shared,
    text_tracks::{convert_all, read_embedded},
    work_folder::WorkFolders,
};

/// Runs the jobs that find outdated renditions.
#[derive(Debug)]
pub(super) struct RedoJob {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    folders: Arc<WorkFolders>,
}

impl RedoJob {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { queue, folders, .. } = shared.clone();
        Self { deps: deps.clone(), queue, folders }
    }

    #[boxed]
    pub(super) async fn run(&self, capture: Cid, in_advance: bool, job: &JobRow) -> Result<(), Failure> {
        let tools = self.deps.tools.ready().await;
        let (dir, journal) = self.folders.open(&capture)?;
        self.deps.events.progress(&job.key.text(), 0.0, Step::ReadOriginal);
        let row = capture_row(&self.deps.store, &capture)?;
        let manifest = last_manifest(&self.deps.blobs, &row).await?;
        if is_unpackaged(&manifest) {
            return Ok(self.queue.add_rungs(&capture, &[package_rung(&row).to_owned()])?);
        }
        let files = self.folders.originals(&dir, &manifest).await?;
        let info = read_json(&self.deps.blobs, manifest.info.as_ref()).await;
        // A video that has lower resolutions keeps them up to date.
        let has_lower = manifest.renditions.iter().skip(1).any(is_h264);
        let usual = self.deps.extent();
        let extent = Extent { in_advance: in_advance || has_lower || usual.in_advance, ..usual };
        let sources = SourceMedia::of_files(&tools, &files.paths, &info, extent).await?;
        // Video and audio must change in one revision, which their own jobs would not give.
        if !sources.wrong_renditions(&manifest).is_empty() {
            return Ok(self.queue.add_rungs(&capture, &[REPAIR.to_owned()])?);
        }
        let mut texts = read_embedded(&self.deps.blobs, &tools, &sources, &dir, &journal).await?;
        convert_all(&self.deps.blobs, &manifest, &mut texts, &journal).await?;
        let mut current = manifest.clone();
        texts.add_to(&mut current);
        let names = stale(&manifest, &sources, &tools, current != manifest);
        tracing::info!(capture = %capture, names = ?names, "outdated or missing renditions will be encoded");
        Ok(self.queue.add_rungs(&capture, &names)?)
    }
}

/// Checks this node's captures of a video and encodes outdated renditions again. Returns the number of captures to
/// check.
pub(super) fn queue_redo(
    catalogue: &Catalogue,
    queue: &Queue,
    video: &VideoRow,
    name: &str,
) -> Result<usize, StoreError> {
    let mut queued = 0;
    for (capture, row) in catalogue.captures.own(video)? {
        if row.revisions.is_empty() {
            continue;
        }
        let key = JobKey::Rendition { capture, rung: name.to_owned() };
        queue.set(job_for(key, video, clock::now()))?;
        queued += 1;
    }
    queue.wake();
    Ok(queued)
}

/// Drops the H.264 renditions of this node's captures that have not begun.
pub(super) fn drop_waiting_encodes(store: &Store, queue: &Queue) -> Result<(), StoreError> {
    let mut renditions = Vec::new();
    queue.each_open_job(
        |lane| lane == Lane::Rendition,
        |job| {
            renditions.push(job);
            Ok(())
        },
    )?;
    for job in renditions {
        let JobKey::Rendition { capture, rung } = &job.key else { continue };
        if job.state == State::Running || picture(rung).is_none_or(|(_, av1)| av1) {
            continue;
        }
        let mut tx = Transaction::begin(store);
        let Some(mut row) = store.get(&CAPTURES, &capture.to_bytes())?.filter(|row| row.by.is_none()) else {
            continue;
        };
        row.rungs.retain(|name| name != rung);
        tx.put(&CAPTURES, &capture.to_bytes(), &row);
        queue.put_job(&mut tx, job.done(clock::now()))?;
        tx.commit()?;
    }
    Ok(())
}

/// Returns the names of renditions and extras that are missing or outdated.
fn stale(manifest: &Manifest, sources: &SourceMedia, tools: &Toolset, texts_change: bool) -> Vec<String> {
    let is_made = |id: &str, args: &[String]| {
        let wanted = recipe(tools, args);
        manifest.renditions.iter().any(|made| made.id == id && is_equivalent(&made.recipe, &wanted))
    };
    // A graphics card and x264 produce equivalent results, so both count as up to date.
    let in_hardware = |rung: &Rung| tools.hardware.and_then(|hardware| rung.in_hardware(hardware));
    let rungs = sources.plan.all().filter(|rung| {
        let here = !is_made(&rung.id, &rung.args());
        // Earlier releases had no clock in their recipes. That is no reason to replace a rendition that is right.
        let stored = manifest.renditions.iter().find(|made| made.id == rung.id);
        let as_stored = stored.and_then(|made| sources.rung_of(made));
        let here = here && as_stored.is_none_or(|other| !is_made(&other.id, &other.args()));
        here && in_hardware(rung).is_none_or(|other| !is_made(&other.id, &other.args()))
    });
    let mut names: Vec<_> = rungs.map(|rung| rung.id.clone()).collect();
    let audio_changes = sources.audio_rungs().any(|rung| names.contains(&rung.id));
    let lacks_board = sources.video_stream().is_some() && manifest.storyboard.is_none();
    let unmeasured = sources
        .audio_rungs()
        .any(|rung| manifest.renditions.iter().any(|made| made.id == rung.id && made.loudness.is_none()));
    if audio_changes || lacks_board || unmeasured || texts_change {
        names.push(EXTRAS.to_owned());
    }
    names
}
