//! Finds out whether a stored capture plays wrongly. It reads the whole originals only if their headers leave a doubt.

use std::{
    collections::BTreeMap,
    fs,
    io::Read,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    sync::Arc,
};

use futures::future::try_join_all;
use horahora_files::library::{Library, has_plausible_originals};
use horahora_media::{
    fragment::sample_ranges,
    ladder::Extent,
    probe::{Packets, Probe, probe},
    recipe::is_copied,
    source::SourceMedia,
    timeline::input_offsets,
};
use horahora_protocol::{
    Cid,
    manifest::{File, Manifest, Segment},
};
use horahora_storage::{
    blobs::packs::{Header, Media, PackId, UserFile},
    tables::Failure,
};
use horahora_system::{tasks::spawn_blocking, tools::Toolset};

use super::rules::is_proven_right;
use crate::jobs::{Deps, disk_space::check_space, files::read_json, local_io, work_folder::WorkFolders};

/// Reading originals up to this size takes no longer than finding their headers.
const SMALL_BYTES: u64 = 16 << 20;
/// The first bytes of Matroska and `WebM`.
const EBML: [u8; 4] = [0x1a, 0x45, 0xdf, 0xa3];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Finding {
    Right,
    /// Renditions play wrongly, or report a missing end that the originals have.
    Wrong,
    /// The disk of a file in place is missing.
    Unmounted,
}

#[derive(Debug)]
pub(super) struct Inspector {
    deps: Arc<Deps>,
    folders: Arc<WorkFolders>,
    library: Arc<Library>,
}

impl Inspector {
    pub(super) fn new(deps: &Arc<Deps>, folders: &Arc<WorkFolders>, library: &Arc<Library>) -> Self {
        Self { deps: deps.clone(), folders: folders.clone(), library: library.clone() }
    }

    /// Writes the merged file of a complete capture again if it is out of sync. Renditions are only inspected if the capture
    /// `is_own`, because no other node can publish its revisions.
    pub(super) async fn inspect(
        &self,
        cid: Cid,
        manifest: &Manifest,
        is_own: bool,
    ) -> Result<Finding, Failure> {
        let blobs = &self.deps.blobs;
        let pack = blobs.packs().index().header(&PackId::of(manifest));
        let is_merged =
            pack.as_ref().and_then(|pack| pack.media.own()).is_some_and(|own| own.merged_hash.is_some());
        let has_renditions = is_own && !manifest.renditions.is_empty();
        if !(has_renditions || is_merged) || !has_plausible_originals(manifest) {
            return Ok(Finding::Right);
        }
        if let Some(pack) = &pack
            && blobs.packs().awaited().contains(pack)
            && !blobs.packs().has_files(pack)
        {
            return Ok(Finding::Unmounted);
        }
        let tools = self.deps.tools.ready().await;
        let scratch = blobs.scratch().map_err(local_io)?;
        let stored = pack.and_then(|pack| self.stored_original(manifest, &pack));
        let ends = match &stored {
            Some(path) => vec![path.clone()],
            None => self.restore_ends(manifest, scratch.path()).await?,
        };
        let headers = match headers_of(&tools, &ends).await {
            Ok(headers) => headers,
            // The header may be larger than the ends.
            Err(_) => {
                headers_of(&tools, &self.originals(manifest, stored.as_deref(), scratch.path()).await?)
                    .await?
            }
        };
        let begin_together = input_offsets(&headers).iter().all(|offset| offset.abs() < f64::EPSILON);
        if is_merged && !begin_together && self.library.has_files().await? {
            self.library.merge_again(cid, manifest).await?;
            tracing::info!(video = %manifest.video, "merged the video and audio files again, so that they are in sync");
        }
        let is_small = manifest.original.iter().map(|file| file.bytes).sum::<u64>() <= SMALL_BYTES;
        // The index of an MP4 file has all frames, so the exact check does not read the rest.
        let is_exact_cheap = match &stored {
            Some(path) => is_small || Packets::indexed(path).await.is_some(),
            None => is_small,
        };
        if !has_renditions
            || (begin_together && !is_exact_cheap && self.is_proven(manifest, ends, headers).await)
        {
            return Ok(Finding::Right);
        }
        tracing::debug!(video = %manifest.video, "comparing the renditions with all frames of the originals");
        let files = self.originals(manifest, stored.as_deref(), scratch.path()).await?;
        let info = read_json(blobs, manifest.info.as_ref()).await;
        let sources = SourceMedia::of_files(&tools, &files, &info, Extent::default()).await?;
        let has_false_damage =
            manifest.renditions.iter().any(|one| one.missing_ms > 0 && sources.missing_ms(one) == 0);
        let is_wrong = has_false_damage || !sources.wrong_renditions(manifest).is_empty();
        Ok(if is_wrong { Finding::Wrong } else { Finding::Right })
    }

    /// The file that is the only original of a capture, as far as its size and time show. The repair verifies every byte.
    fn stored_original(&self, manifest: &Manifest, pack: &Header) -> Option<PathBuf> {
        let files = pack.media.files(self.deps.blobs.dir());
        let ([original], [(path, _)]) = (manifest.original.as_slice(), files.as_slice()) else { return None };
        let is_unchanged = match &pack.media {
            Media::InPlace { files, .. } => files.iter().all(UserFile::is_unchanged),
            Media::Own(_) | Media::Chunks => true,
        };
        (is_unchanged && path.metadata().is_ok_and(|found| found.len() == original.bytes))
            .then(|| path.clone())
    }

    async fn originals(
        &self,
        manifest: &Manifest,
        stored: Option<&Path>,
        dir: &Path,
    ) -> Result<Vec<PathBuf>, Failure> {
        if let Some(path) = stored {
            return Ok(vec![path.to_owned()]);
        }
        check_space(&self.deps.disk, manifest.original.iter().map(|file| file.bytes).sum())?;
        self.folders.restore_originals(dir, &manifest.original).await
    }

    /// Writes each original with only its first and last chunks, in which containers have their headers.
    async fn restore_ends(&self, manifest: &Manifest, dir: &Path) -> Result<Vec<PathBuf>, Failure> {
        let (dir, mut paths) = (dir.join("ends"), Vec::new());
        fs::create_dir(&dir).map_err(local_io)?;
        for (number, File { chunks, .. }) in manifest.original.iter().enumerate() {
            let path = dir.join(number.to_string());
            let (file, mut start) = (Arc::new(fs::File::create(&path).map_err(local_io)?), 0);
            for (index, chunk) in chunks.iter().enumerate() {
                // The last chunk may have only a few bytes.
                if index == 0 || index + 2 >= chunks.len() {
                    let (bytes, file) = (self.deps.blobs.read_verified(chunk.cid).await?, Arc::clone(&file));
                    let written = spawn_blocking(move || file.write_all_at(&bytes, start)).await;
                    written.map_err(local_io)?.map_err(local_io)?;
                }
                start += chunk.bytes;
            }
            paths.push(path);
        }
        Ok(paths)
    }

    /// Whether the headers of these files, the manifest and the maps of the pack show that all renditions are right.
    async fn is_proven(&self, manifest: &Manifest, files: Vec<PathBuf>, headers: Vec<Probe>) -> bool {
        let pack = self.deps.blobs.packs().index().get(&PackId::of(manifest));
        let renditions = manifest.renditions.clone();
        // A map can also take the header before the first frame from the file, and then does not show the frames.
        let mut first_frames = BTreeMap::new();
        for first in renditions.iter().filter(|one| is_copied(one)).filter_map(|one| one.segments.first()) {
            let Ok(bytes) = self.deps.blobs.read_verified(first.cid).await else { return false };
            first_frames.insert(first.cid, sample_ranges(&bytes).len());
        }
        let prove = move || {
            let mapped = |cid: &Cid| Some(sample_ranges(&pack.as_ref()?.outline(cid)?).len());
            let frames =
                |segment: &Segment| first_frames.get(&segment.cid).copied().or_else(|| mapped(&segment.cid));
            files.iter().all(|file| is_described_by_header(file))
                && renditions.iter().all(|rendition| is_proven_right(rendition, &headers, frames))
        };
        spawn_blocking(prove).await.unwrap_or(false)
    }
}

async fn headers_of(tools: &Toolset, files: &[PathBuf]) -> Result<Vec<Probe>, Failure> {
    try_join_all(files.iter().map(|file| probe(tools, file))).await
}

/// Whether a file is MP4 or Matroska. Broadcasts and streams in other containers can change their format at any point.
fn is_described_by_header(path: &Path) -> bool {
    let mut head = [0; 8];
    fs::File::open(path).and_then(|mut file| file.read_exact(&mut head)).is_ok()
        && (head[..4] == EBML || &head[4..] == b"ftyp")
}
