//! Retries the jobs of mirrors when a holder of their video connects. Their pauses grow to hours, and would miss a source that
//! is online only at certain times.

use horahora_ledger::group_mirrors;
use horahora_protocol::NodeId;
use horahora_storage::{
    db::{StoreError, if_readable},
    tables::{Code, JobRow, Lane, OPEN_JOBS, State},
};

use super::{PAGE, Parts};

/// `connected` are the nodes that have just connected.
pub(super) fn retry_jobs(parts: &Parts, connected: &[NodeId]) -> Result<(), StoreError> {
    let (catalogue, queue) = (&parts.deps.catalogue, parts.jobs.queue());
    let is_from_source = catalogue.groups().any(|view| {
        catalogue.mirror_sources.contains(&view.id)
            && connected
                .iter()
                .any(|node| view.group.role(node).is_some() || view.group.gone.contains_key(node))
    });
    if !is_from_source {
        return Ok(());
    }
    let lane = Lane::Retry.prefix();
    for page in catalogue.store.pages(&OPEN_JOBS, &lane, PAGE) {
        for (_, key) in page? {
            let id = if_readable(queue.get(&key))?.filter(awaits_holder).and_then(|job| job.video);
            let Some(id) = id else { continue };
            let Some(video) = if_readable(catalogue.video(&id))? else { continue };
            let versions = catalogue.captures.all_versions(&video)?;
            if versions
                .iter()
                .flat_map(|one| catalogue.reported_holders(one))
                .any(|node| connected.contains(&node))
            {
                // The attempts stay counted, because they decide which revision or version is copied.
                queue.retry_if(key.text().as_bytes(), awaits_holder)?;
            }
        }
    }
    queue.wake();
    Ok(())
}

/// Whether this is the job of a mirror whose last attempt has not reached a copy.
pub(super) fn awaits_holder(job: &JobRow) -> bool {
    group_mirrors::group_of_job(job).is_some()
        && job.state == State::Waiting
        && job.code == Some(Code::NoHolder)
}
