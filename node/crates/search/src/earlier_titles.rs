//! The titles that a video had before its creator renamed it. Users remember those, so the search includes them.

use std::collections::BTreeSet;

use horahora_storage::{
    db::{Store, StoreError},
    tables::{CAPTURES, CaptureRow, SUMMARIES, VideoRow, summary_key},
};

/// Reads only the capture that is shown, because other captures may be private.
pub(super) fn of(store: &Store, video: &VideoRow) -> Result<BTreeSet<String>, StoreError> {
    let mut titles = BTreeSet::new();
    // Users rename their own files to replace the title, which may have been personal.
    let Some(capture) = video.capture.filter(|_| video.url.starts_with("http")) else { return Ok(titles) };
    let row: Option<CaptureRow> = store.get(&CAPTURES, &capture.to_bytes())?;
    for revision in row.iter().flat_map(|row| &row.revisions).filter(|id| Some(**id) != video.manifest) {
        titles.extend(
            store.get(&SUMMARIES, &summary_key(&capture, revision))?.map(|stored| stored.summary.title),
        );
    }
    titles.retain(|title| !title.is_empty() && *title != video.title);
    Ok(titles)
}
