//! The parts that captures lack, as the nodes that made them report.

use horahora_protocol::{
    Cid, NodeId,
    missing::{MissingPart, MissingParts, Part},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{CAPTURES, CaptureRow, VideoRow},
};

/// Under `capture ‖ node`, because the entry comes before that of its capture. Complete captures have no row.
const MISSING_PARTS: Table<MissingParts> = Table::named("missing_parts");

/// The code of the part `formats` if a download is shorter than its site announces.
pub const TOO_SHORT: &str = "too_short";
/// The same once the site has given this length again a week later. Its announcement is then probably wrong.
pub const ANNOUNCED_LENGTH: &str = "announced_length";

/// Whether a gap is about the length of the video.
#[must_use]
pub fn is_about_length(part: &MissingPart) -> bool {
    matches!(part.code.as_deref(), Some(TOO_SHORT | ANNOUNCED_LENGTH))
}

/// Whether the rest of the video is still expected.
#[must_use]
pub fn is_too_short(part: &MissingPart) -> bool {
    part.code.as_deref() == Some(TOO_SHORT)
}

/// Adds an entry of `author` to the batch.
pub fn apply(author: &NodeId, entry: &MissingParts, batch: &mut Batch) {
    let key = key(&entry.capture, author);
    if entry.parts.is_empty() {
        batch.remove(&MISSING_PARTS, &key)
    } else {
        batch.put(&MISSING_PARTS, &key, entry)
    }
}

/// Removes the record of a capture that the node forgets.
pub fn forget(capture: &[u8], maker: &NodeId, batch: &mut Batch) {
    batch.remove(&MISSING_PARTS, &[capture, maker.public_key().as_slice()].concat());
}

/// The latest entry of `maker` about its capture, unless the capture is complete.
pub fn of_capture(store: &Store, capture: &Cid, maker: &NodeId) -> Result<Option<MissingParts>, StoreError> {
    store.get(&MISSING_PARTS, &key(capture, maker))
}

/// Whether the site withheld better formats from a capture, as it will be once the batch is written.
pub fn lacks_formats(
    store: &Store,
    batch: &Batch,
    capture: &Cid,
    maker: &NodeId,
) -> Result<bool, StoreError> {
    let entry = store.get_after(batch, &MISSING_PARTS, &key(capture, maker))?;
    Ok(entry.is_some_and(|entry| entry.parts.iter().any(|part| part.part == Part::Formats)))
}

/// The parts that the shown capture of a video lacks. `me` is this node.
pub fn of_video(store: &Store, video: &VideoRow, me: &NodeId) -> Result<Vec<MissingPart>, StoreError> {
    let Some(capture) = video.capture.filter(|_| video.manifest.is_some()) else { return Ok(Vec::new()) };
    // Most captures are complete, and their rows are much larger than this search.
    if store.scan(&MISSING_PARTS, &capture.to_bytes(), None, 1)?.is_empty() {
        return Ok(Vec::new());
    }
    let row: Option<CaptureRow> = store.get(&CAPTURES, &capture.to_bytes())?;
    let maker = row.and_then(|row| row.by).unwrap_or(*me);
    Ok(of_capture(store, &capture, &maker)?.map_or_else(Vec::new, |entry| entry.parts))
}

fn key(capture: &Cid, node: &NodeId) -> Vec<u8> {
    [capture.to_bytes().as_slice(), node.public_key().as_slice()].concat()
}
