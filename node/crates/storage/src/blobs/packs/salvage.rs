//! Rebuilds a damaged blob that no node has. Chunks and segments cover the same bytes of a file, but end at different places,
//! so a segment from another node can fill the bad sector of a chunk.

use std::sync::Arc;

use bytes::Bytes;
use horahora_protocol::Cid;
use horahora_system::boxed;

use super::{JoinedFiles, Media};
use crate::blobs::{BlobError, Blobs, blocking};

/// Stores `cid` if its file gives it together with the `repaired` blobs. Returns whether it does.
#[boxed]
pub async fn salvage(blobs: &Blobs, cid: Cid, repaired: &[Cid]) -> Result<bool, BlobError> {
    let Some(pack) = blobs.packs().index().containing(cid).find(|pack| pack.header.media != Media::Chunks)
    else {
        return Ok(false);
    };
    let mut intact = Vec::new();
    for other in repaired.iter().filter(|other| pack.size_of(other).is_some()) {
        intact.push((*other, blobs.read_verified(*other).await?));
    }
    let dir = Arc::clone(&blobs.dir);
    let build = move || {
        let map = pack.map(&cid).ok()?;
        let mut blob = map.apply_readable(&JoinedFiles::open(&pack.header.media.files(&dir)).ok()?);
        for (other, bytes) in &intact {
            map.overlay(&mut blob, &pack.map(other).ok()?, bytes);
        }
        Some(Bytes::from(blob)).filter(|blob| cid.matches(blob))
    };
    let Some(blob) = blocking(move || Ok(build())).await? else { return Ok(false) };
    blobs.put_fetched(cid, blob).await?;
    Ok(true)
}
