//! The titles that a video had before its creator renamed it. Users remember those, so the search includes them.

use std::collections::BTreeSet;

use horahora_storage::{
    db::{Store, StoreError},
    tables::{CAPTURES, CaptureRow, SUMMARIES, VideoRow, summary_key},
};

/// Maximum number of titles per video, because members can publish any number of revisions.
const MAX_TITLES: usize = 128;

/// Reads the capture that is shown, and those that all of its viewers may see. Other captures may be private.
pub(super) fn of(store: &Store, video: &VideoRow) -> Result<BTreeSet<String>, StoreError> {
    let mut titles = BTreeSet::new();
    // Users rename their own files to replace the title, which may have been personal.
    let is_from_site = video.url.starts_with("http") && video.id.site() != "upload";
    let Some(shown) = video.capture.filter(|_| is_from_site) else { return Ok(titles) };
    let Some(shown_row) = store.get(&CAPTURES, &shown.to_bytes())? else { return Ok(titles) };
    let mut captures = Vec::new();
    for capture in video.captures.iter().filter(|capture| **capture != shown) {
        let row = store.get(&CAPTURES, &capture.to_bytes())?;
        captures.extend(row.filter(|row| is_as_visible(row, &shown_row)).map(|row| (*capture, row)));
    }
    captures.insert(0, (shown, shown_row));
    for (capture, row) in captures {
        for revision in row.revisions.iter().filter(|id| Some(**id) != video.manifest) {
            let Some(stored) = store.get(&SUMMARIES, &summary_key(&capture, revision))? else { continue };
            // Without a creator, the title of another capture is usually the name of an imported file.
            if titles.len() < MAX_TITLES && (capture == shown || stored.summary.creator.is_some()) {
                titles.insert(stored.summary.title);
            }
        }
    }
    titles.retain(|title| !title.is_empty() && *title != video.title);
    Ok(titles)
}

/// A capture without groups is public.
fn is_as_visible(other: &CaptureRow, shown: &CaptureRow) -> bool {
    let has_all_groups =
        !shown.groups.is_empty() && shown.groups.iter().all(|group| other.groups.contains(group));
    !other.disputed && (other.groups.is_empty() || has_all_groups)
}
