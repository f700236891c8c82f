//! Downloads files from the node. Each chunk is checked against its hash. Chunks from an interrupted run are reused.

use std::{
    fs::File as DiskFile,
    io::{Read, Seek, SeekFrom, Write},
    path::Path,
};

use anyhow::{Result, ensure};
use bytes::Bytes;
use horahora_files::library::layout::plan::Remote;
use horahora_protocol::{Cid, Codec, manifest::Blob};

use crate::cli::client::{Client, Refused};

/// Saves the file to `path`. Calls `moved` with the size of each finished chunk.
pub(super) async fn save(
    remote: &Remote<'_>,
    client: &Client,
    path: &Path,
    moved: &mut dyn FnMut(u64),
) -> Result<()> {
    let mut disk = DiskFile::options().read(true).write(true).create(true).truncate(false).open(path)?;
    let (mut at, mut is_there) = (0, true);
    for chunk in &remote.file.chunks {
        is_there = is_there && holds(&mut disk, *chunk)?;
        if !is_there {
            let bytes = piece(remote, client, *chunk, at).await?;
            disk.seek(SeekFrom::Start(at))?;
            disk.write_all(&bytes)?;
        }
        at += chunk.bytes;
        moved(chunk.bytes);
    }
    disk.set_len(at)?;
    Ok(())
}

/// Reads the whole file into memory.
pub(super) async fn read(remote: &Remote<'_>, client: &Client) -> Result<Vec<u8>> {
    let mut all = Vec::new();
    for chunk in &remote.file.chunks {
        all.extend_from_slice(&piece(remote, client, *chunk, all.len() as u64).await?);
    }
    Ok(all)
}

/// Reads the chunk that starts at `start`: from the node's disk if it is stored there intact, otherwise by the route.
async fn piece(remote: &Remote<'_>, client: &Client, chunk: Blob, start: u64) -> Result<Bytes> {
    let is_sound = |bytes: &Bytes| Cid::of(Codec::Raw, bytes) == chunk.cid;
    let found = client.bytes(&format!("/blobs/{}", chunk.cid), None).await;
    let Some(route) = &remote.route else {
        let bytes = found?;
        ensure!(
            is_sound(&bytes),
            "the file is damaged on the node; try to repair it with `horahora doctor --repair`"
        );
        return Ok(bytes);
    };
    match found {
        Ok(bytes) if is_sound(&bytes) => return Ok(bytes),
        Err(error) if !error.is::<Refused>() => return Err(error),
        Ok(_) | Err(_) => {}
    }
    let bytes = client.bytes(route, Some(start..start + chunk.bytes)).await?;
    ensure!(is_sound(&bytes), "the file was damaged during the transfer; run the command again");
    Ok(bytes)
}

/// Whether the next bytes of a file match this chunk.
fn holds(disk: &mut DiskFile, chunk: Blob) -> Result<bool> {
    let mut bytes = Vec::new();
    disk.take(chunk.bytes).read_to_end(&mut bytes)?;
    Ok(bytes.len() as u64 == chunk.bytes && Cid::of(Codec::Raw, &bytes) == chunk.cid)
}
