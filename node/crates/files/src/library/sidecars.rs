//! Writes the details, images, subtitles and danmaku beside a video's file. They are for other programs: the node reads the blobs.

use std::{
    fs,
    path::{Path, PathBuf},
};

use horahora_import_readers::{Mark, is_media};
use horahora_protocol::manifest::{File, Manifest};
use horahora_storage::{
    blobs::{
        Blobs,
        packs::{Header, Media},
    },
    tables::Failure,
};

use super::{
    files::{are_equal, blocking, restore_file},
    layout::{
        danmaku, info,
        plan::{Content, Copy, Planned},
    },
    read_chunks,
};

/// Maximum size of a file in memory, and of the files of several days that are merged there. Older ones are left out.
const MERGED_BYTES: u64 = 16 << 20;
/// A manifest of another node can name one blob for any number of tracks.
const MAX_FILES: usize = 256;

/// Writes the files that are new or have changed into `dir`, and lists all of them in the header. Returns the paths and suffixes.
pub(super) async fn write(
    blobs: &Blobs,
    manifest: &Manifest,
    mark: Option<Mark>,
    header: &mut Header,
    dir: &Path,
) -> Result<Vec<(PathBuf, String)>, Failure> {
    let mut changed = Vec::new();
    let Media::Own(own) = &mut header.media else { return Ok(changed) };
    let (before, mut planned) = (std::mem::take(&mut own.sidecars), Copy::stored(manifest).plan());
    // The last file is the video.
    planned.pop();
    if planned.len() > MAX_FILES {
        tracing::warn!(video = %manifest.video, "writing only {MAX_FILES} files beside a video; the archive keeps the others");
    }
    planned.truncate(MAX_FILES);
    let mut allowed_bytes = 2 * manifest.blobs().iter().map(|blob| blob.bytes).sum::<u64>();
    for (number, Planned { ending, content }) in planned.into_iter().enumerate() {
        let (new, path) = (dir.join(format!("sidecar-{number}")), own.path(blobs.dir(), &ending));
        let Some(left) = allowed_bytes.checked_sub(sources(&content).first().map_or(0, |file| file.bytes))
        else {
            continue;
        };
        allowed_bytes = left;
        // An adopted file is stored before the small blobs are fetched.
        if !sources(&content).iter().flat_map(|file| &file.chunks).all(|chunk| blobs.has(&chunk.cid)) {
            own.sidecars.extend(before.iter().find(|(suffix, _)| *suffix == ending).cloned());
            continue;
        }
        let (bytes, is_same) = write_one(blobs, manifest, mark, content, (&new, &path)).await?;
        let is_known = before.iter().any(|(suffix, _)| *suffix == ending);
        let is_free =
            path.symlink_metadata().is_err_and(|error| error.kind() == std::io::ErrorKind::NotFound);
        // Such a suffix could complete the name of another video, which ends with its ID in brackets or is that of an imported file.
        let is_ambiguous = ending.contains(']')
            || is_media(&format!("a{ending}"))
            || own.files.iter().any(|(suffix, _)| suffix.eq_ignore_ascii_case(&ending));
        if !is_ambiguous && (is_known || is_free || is_same) {
            own.sidecars.push((ending.clone(), bytes));
            changed.extend((!is_same).then_some((new, ending)));
        }
    }
    Ok(changed)
}

/// The stored files from which a sidecar is made, newest first.
fn sources<'a>(content: &Content<'a>) -> Vec<&'a File> {
    match content {
        Content::File(one) => vec![one.file],
        Content::Danmaku(days) | Content::Media(days) => days.iter().map(|(_, day)| day.file).collect(),
        Content::Info(days) => days.iter().map(|day| day.file).collect(),
        Content::Text(_) => Vec::new(),
    }
}

/// Writes `new`, unless the `present` file has the same content. Returns the size, and whether it has.
async fn write_one(
    blobs: &Blobs,
    manifest: &Manifest,
    mark: Option<Mark>,
    content: Content<'_>,
    (new, present): (&Path, &Path),
) -> Result<(u64, bool), Failure> {
    let files = sources(&content);
    let made = match content {
        Content::Text(text) => Some(text.into_bytes()),
        _ if files.first().is_some_and(|newest| newest.bytes > MERGED_BYTES) => None,
        Content::Info(_) => {
            let (days, manifest) = (read_newest(blobs, &files).await?, manifest.clone());
            Some(blocking(move || Ok(info::complete(days, &manifest, mark).json)).await?)
        }
        Content::Danmaku(_) => {
            let days = read_newest(blobs, &files).await?;
            blocking(move || Ok(danmaku::merge(&days))).await?
        }
        Content::File(_) | Content::Media(_) => None,
    };
    let bytes = match (made, files.first()) {
        (None, Some(newest)) if newest.bytes > MERGED_BYTES => {
            restore_file(blobs, newest, new).await?;
            return Ok((new.metadata().map_err(Failure::local)?.len(), are_equal(new, present).await));
        }
        (None, Some(newest)) => read_chunks(blobs, &newest.chunks).await?,
        (made, _) => made.unwrap_or_default(),
    };
    // Each job of a video ends with this comparison, and rarely changes a file.
    let (new, present, size) = (new.to_owned(), present.to_owned(), bytes.len() as u64);
    blocking(move || {
        let is_same = present.metadata().is_ok_and(|found| found.is_file() && found.len() == size)
            && fs::read(&present).is_ok_and(|found| found == bytes);
        if !is_same {
            fs::write(new, bytes)?;
        }
        Ok((size, is_same))
    })
    .await
}

async fn read_newest(blobs: &Blobs, files: &[&File]) -> Result<Vec<Vec<u8>>, Failure> {
    let (mut days, mut bytes) = (Vec::new(), 0);
    for file in files {
        bytes += file.bytes;
        if bytes <= MERGED_BYTES {
            days.push(read_chunks(blobs, &file.chunks).await?);
        }
    }
    Ok(days)
}
