//! Missing renditions of other nodes' captures: creates jobs for them and records the results.

use horahora_protocol::{
    Cid, NodeId,
    entry::{Capture, Entry, Rendered},
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{
        CAPTURES, CaptureRow, JOBS, JobKey, JobRow, MANIFESTS, ManifestRow, RENDERED, RenderedRow, State,
        picture, rung_prefix,
    },
};
use horahora_system::clock;

use crate::catalogue::Catalogue;

/// Delay before other members start on a missing rendition. The node that made the capture has the original; others
/// must fetch it first.
const HELP_AFTER_MS: u64 = 30_000;

/// Creates jobs for the missing renditions of another node's capture, and closes those of renditions that it now
/// has.
pub(super) fn apply_capture(
    catalogue: &Catalogue,
    entry: &Entry,
    body: &Capture,
    shares: bool,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let known: Option<CaptureRow> = catalogue.store.get_after(batch, &CAPTURES, &body.capture.to_bytes())?;
    if known.as_ref().is_some_and(|row| row.by.unwrap_or(catalogue.me) != entry.node) {
        return Ok(());
    }
    let key = |rung: &String| JobKey::Rendition { capture: body.capture, rung: rung.clone() };
    // This node already knows which audio tracks and extras its own captures need.
    let is_announced = |rung: &String| entry.node != catalogue.me || picture(rung).is_some();
    let mut before = known.map_or_else(Vec::new, |row| row.rungs);
    before.retain(is_announced);
    for rung in before.iter().filter(|rung| !body.missing.contains(rung)) {
        batch.remove(&RENDERED, &rung_prefix(&body.capture, rung));
        catalogue.close(batch, &key(rung))?;
    }
    let summary = body.summary.as_ref();
    let title = summary.map_or_else(|| body.video.to_string(), |summary| summary.title.clone());
    for rung in body.missing.iter().filter(|rung| shares && picture(rung).is_some()) {
        let text = key(rung).text();
        if catalogue.store.get_after(batch, &JOBS, text.as_bytes())?.is_none() {
            let at = entry.at.min(clock::now());
            let (video, url) = (Some(body.video.clone()), body.source_url.clone());
            let job = JobRow::queued(key(rung), video, url, title.clone(), at);
            (JobRow { not_before: at.plus_ms(HELP_AFTER_MS), ..job }).put(batch);
        }
    }
    Ok(())
}

/// Closes all rendition jobs of another node's capture.
pub(super) fn close_all(
    catalogue: &Catalogue,
    key: &[u8],
    row: &CaptureRow,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let Ok(capture) = Cid::from_bytes(key) else { return Ok(()) };
    for rung in row.rungs.iter().filter(|_| row.by.is_some()) {
        batch.remove(&RENDERED, &rung_prefix(&capture, rung));
        catalogue.close(batch, &JobKey::Rendition { capture, rung: rung.clone() })?;
    }
    Ok(())
}

/// Records a rendition that a member made for another node's capture.
pub(super) fn apply(
    catalogue: &Catalogue,
    entry: &Entry,
    body: &Rendered,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let known: Option<CaptureRow> = catalogue.store.get_after(batch, &CAPTURES, &body.capture.to_bytes())?;
    let Some(row) = known.filter(|row| row.groups.contains(&entry.group)) else { return Ok(()) };
    let key = JobKey::Rendition { capture: body.capture, rung: body.id.clone() };
    let job: Option<JobRow> = catalogue.store.get_after(batch, &JOBS, key.text().as_bytes())?;
    let place = rung_prefix(&body.capture, &body.id);
    let first = catalogue.store.get_after(batch, &RENDERED, &place)?.is_none();
    let Some(job) = job.filter(|job| job.state != State::Done) else { return Ok(()) };
    if !row.rungs.contains(&body.id) || !first {
        return Ok(());
    }
    note_rendered(&row, body, entry.node, batch);
    // The capture's own node must check the rendition, even if its own job failed. Other nodes have nothing left to
    // do.
    if row.by.is_some() {
        return catalogue.close(batch, &key);
    }
    if job.state.ended() {
        (JobRow { state: State::Queued, code: None, reason: None, attempts: 0, ..job }).put(batch);
    }
    Ok(())
}

/// Adds a member's rendition to the batch. Nodes that may read the capture may also fetch the rendition.
pub fn note_rendered(row: &CaptureRow, body: &Rendered, by: NodeId, batch: &mut Batch) {
    let rendered = RenderedRow { by, rendition: body.rendition, refused: false };
    batch.put(&RENDERED, &rung_prefix(&body.capture, &body.id), &rendered);
    let part = ManifestRow { capture: body.capture, video: row.video.clone(), by };
    batch.put(&MANIFESTS, &body.rendition.to_bytes(), &part);
}
