//! The latest reason for which a site has refused a download to another member.

use horahora_protocol::{
    NodeId, Timestamp, VideoId,
    entry::{Entry, Failure, Outcome},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{Code, JobKey},
};
use serde::{Deserialize, Serialize};

/// Under [`PREFIX`] and the name of the job.
pub const FAILURES: Table<Row> = Table::named("meta");
pub const PREFIX: &[u8] = b"local/failed_elsewhere/";

/// A row of [`FAILURES`].
#[derive(Debug, Serialize, Deserialize)]
pub struct Row {
    pub job: String,
    pub code: Code,
    pub reason: String,
    /// Time and writer of its entry. The latest one counts, in whichever order the entries arrive.
    #[serde(default)]
    written: Option<(Timestamp, NodeId)>,
}

/// The failure of a job.
pub fn of(store: &Store, job: &str) -> Result<Option<Row>, StoreError> {
    store.get(&FAILURES, &key(job))
}

/// Whether another member has failed to download a video.
#[must_use]
pub fn has_video(store: &Store, video: &VideoId) -> bool {
    matches!(of(store, &JobKey::Capture { video: video.clone() }.text()), Ok(Some(_)))
}

/// Forgets the failure of a job that a member has done.
pub fn forget(store: &Store, job: &str) -> Result<(), StoreError> {
    of(store, job)?.map_or(Ok(()), |_| store.derived().remove(&FAILURES, &key(job)))
}

/// Stores a failure that has ended its member's attempts, and that any member would meet.
pub(crate) fn apply(
    store: &Store,
    entry: &Entry,
    failure: &Failure,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let is_final = failure.outcome != Outcome::Later && failure.job.starts_with("capture/");
    let code = serde_json::from_value::<Code>(failure.code.clone().into()).ok().filter(|_| is_final);
    let Some(code) = code.filter(|code| is_of_video(*code)) else {
        return Ok(());
    };
    let (key, written) = (key(&failure.job), Some((entry.at, entry.node)));
    if store.get_after(batch, &FAILURES, &key)?.is_none_or(|known| known.written <= written) {
        batch.put(
            &FAILURES,
            &key,
            &Row { job: failure.job.clone(), code, reason: failure.reason.clone(), written },
        );
    }
    Ok(())
}

/// Whether a code describes the video or its site, and not the member that has met it.
fn is_of_video(code: Code) -> bool {
    code.is_withheld()
        || matches!(
            code,
            Code::ExtractorBroken | Code::NotMedia | Code::Damaged | Code::Unsupported | Code::Parts
        )
}

/// The failures that still count are applied again afterwards.
pub(crate) fn undo(failure: &Failure, batch: &mut Batch) {
    batch.remove(&FAILURES, &key(&failure.job));
}

fn key(job: &str) -> Vec<u8> {
    [PREFIX, job.as_bytes()].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_without_space_learns_that_a_video_has_parts() {
        assert_eq!([Code::Parts, Code::Login, Code::DiskFull].map(is_of_video), [true, true, false]);
    }
}
