//! Writes, copies and hashes large files in steps, so that the node can stop at any time.

use std::{
    fs,
    io::{self, Read, Write},
    path::Path,
    sync::Arc,
};

use horahora_protocol::manifest::{Blob, File};
use horahora_storage::{
    blobs::{Blobs, packs::Header},
    tables::Failure,
};
use horahora_system::tasks::spawn_blocking;

const STEP_BYTES: u64 = 64 << 20;

pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T, Failure> {
    spawn_blocking(work).await.map_err(Failure::local)?.map_err(Failure::local)
}

/// Writes a file from its verified chunks.
pub async fn restore_file(blobs: &Blobs, file: &File, path: &Path) -> Result<(), Failure> {
    let out = Arc::new(fs::File::create(path).map_err(Failure::local)?);
    for chunk in &file.chunks {
        let (bytes, mut out) = (blobs.read_verified(chunk.cid).await?, Arc::clone(&out));
        blocking(move || out.write_all(&bytes)).await?;
    }
    Ok(())
}

pub(super) async fn copy(from: &Path, to: &Path) -> Result<(), Failure> {
    pass_to(from, fs::File::create_new(to).map_err(Failure::local)?).await.map(drop)
}

pub(super) async fn hash(path: &Path) -> Result<String, Failure> {
    // BLAKE3 is only fast with large inputs.
    let hasher = pass_to(path, io::BufWriter::with_capacity(256 << 10, blake3::Hasher::new())).await?;
    Ok(hasher.get_ref().finalize().to_string())
}

pub(super) async fn are_equal(one: &Path, other: &Path) -> bool {
    let size = |path: &Path| path.metadata().ok().map(|found| found.len());
    size(one) == size(other)
        && matches!((hash(one).await, hash(other).await), (Ok(one), Ok(other)) if one == other)
}

/// Whether a merged file has changed, perhaps in bytes that no blob needs but players do.
pub(super) async fn is_merge_damaged(blobs: &Blobs, header: &Header) -> bool {
    let expected = header.media.own().and_then(|own| own.merged_hash.as_ref());
    let Some((expected, (path, _))) = expected.zip(header.media.files(blobs.dir()).pop()) else {
        return false;
    };
    hash(&path).await.as_ref() != Ok(expected)
}

async fn pass_to<W: Write + Send + 'static>(path: &Path, mut out: W) -> Result<W, Failure> {
    let (mut file, mut passed) = (fs::File::open(path).map_err(Failure::local)?, STEP_BYTES);
    while passed == STEP_BYTES {
        (passed, file, out) = blocking(move || {
            let passed = io::copy(&mut (&file).take(STEP_BYTES), &mut out)?;
            out.flush().map(|()| (passed, file, out))
        })
        .await?;
    }
    Ok(out)
}

pub async fn read_chunks(blobs: &Blobs, chunks: &[Blob]) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    for chunk in chunks {
        bytes.extend_from_slice(&blobs.read_verified(chunk.cid).await?);
    }
    Ok(bytes)
}
