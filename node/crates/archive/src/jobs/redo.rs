//! Encodes archived videos again if they were made with outdated settings.

use std::collections::BTreeSet;

use horahora_media::{encode::recipe, ladder::Rung, recipe::is_equivalent};
use horahora_protocol::{Cid, manifest::Manifest};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{CAPTURES, Failure, JobKey, JobRow, VideoRow},
};
use horahora_subtitles::texts;
use horahora_system::{clock, tools::Toolset};

use super::{EXTRAS, Inner, Jobs, disk, publish::later_job, source_media::SourceMedia};

/// Name of the job that finds outdated renditions. It is stored as one of the rendition jobs of a capture.
pub const REDO: &str = "redo";

impl Jobs {
    /// Checks this node's captures of a video and encodes outdated renditions again. Returns the number of captures to
    /// check.
    ///
    /// # Errors
    /// If the database fails.
    pub fn redo(&self, video: &VideoRow) -> Result<usize, StoreError> {
        let mut asked = 0;
        for (capture, row) in self.0.deps.catalogue.own_captures(video)? {
            if row.revisions.is_empty() {
                continue;
            }
            let key = JobKey::Rendition { capture, rung: REDO.to_owned() };
            self.set(JobRow::queued(
                key,
                Some(video.id.clone()),
                video.url.clone(),
                video.title.clone(),
                clock::now(),
            ))?;
            asked += 1;
        }
        self.wake();
        Ok(asked)
    }
}

impl Inner {
    pub(super) async fn redo(&self, capture: Cid, job: &JobRow) -> Result<(), Failure> {
        let tools = self.deps.tools.ready().await;
        let (dir, _journal) = self.open_folder(&capture)?;
        self.deps.live.progress(&job.key.text(), 0.0, "reads the original");
        let manifest = self.last_manifest(&self.capture_row(&capture)?).await?;
        let files = self.restore_originals(&dir, &manifest.original).await?;
        let info = self.read_json(manifest.info.as_ref()).await;
        let sources = SourceMedia::of_files(&tools, &files, &info, self.deps.av1).await?;
        let names = stale(&manifest, &sources, &tools);
        tracing::info!(capture = %capture, names = ?names, "outdated or missing renditions will be encoded");
        let _changing = self.deps.store.changing();
        let mut row = self.capture_row(&capture)?;
        let known: BTreeSet<String> = row.rungs.iter().cloned().collect();
        row.rungs.extend(names.iter().filter(|name| !known.contains(*name)).cloned());
        let mut batch = Batch::default();
        batch.put(&CAPTURES, &capture.to_bytes(), &row);
        for (index, name) in names.iter().enumerate() {
            self.put_job(&mut batch, later_job(job, &manifest, name, index)).map_err(disk)?;
        }
        self.deps.store.write(batch).map_err(disk)
    }
}

/// Returns the names of renditions and extras that are missing or outdated.
fn stale(manifest: &Manifest, sources: &SourceMedia, tools: &Toolset) -> Vec<String> {
    let is_made = |id: &str, args: &[String]| {
        let wanted = recipe(tools, args);
        manifest.renditions.iter().any(|made| made.id == id && is_equivalent(&made.recipe, &wanted))
    };
    // A graphics card and x264 produce equivalent results, so both count as up to date.
    let in_hardware = |rung: &Rung| tools.hardware.and_then(|hardware| rung.in_hardware(hardware));
    let rungs = sources.plan.all().filter(|rung| {
        let here = !is_made(&rung.id, &rung.output_args());
        here && in_hardware(rung).is_none_or(|other| !is_made(&other.id, &other.output_args()))
    });
    let mut names: Vec<_> = rungs.map(|rung| rung.id.clone()).collect();
    let sounds_change = sources.sounds().any(|rung| names.contains(&rung.id));
    let lacks_board = sources.video_stream().is_some() && manifest.storyboard.is_none();
    let unmeasured = sources
        .sounds()
        .any(|rung| manifest.renditions.iter().any(|made| made.id == rung.id && made.loudness.is_none()));
    let lacks_texts = sources.texts().is_some()
        && !manifest.subtitles.iter().any(|text| text.format == "vtt")
        || texts::not_shown(&manifest.subtitles).next().is_some();
    if sounds_change || lacks_board || unmeasured || lacks_texts {
        names.push(EXTRAS.to_owned());
    }
    names
}
