//! Recognises files that are already archived, by their content. The results are stored, so that importing a folder again
//! does not read all of its files.

use std::{
    fs, io,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use horahora_archive::jobs::{
    Deps,
    for_imports::{Availability, local_io},
};
use horahora_files::{
    chunks::has_chunks,
    file_version::FileVersion,
    imports::{IMPORTS, UPLOAD},
    library::overwritten::first_chunk,
};
use horahora_ledger::catalogue::Link;
use horahora_protocol::{Cid, VideoId, group::GroupId, manifest::Manifest};
use horahora_sources::Fetched;
use horahora_storage::{
    db::{Batch, Table},
    tables::{CaptureRow, Code, Failure, SUMMARIES, VideoRow, summary_key},
};
use horahora_system::tasks::spawn_blocking;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::name;

/// Local files that were read before. The key is the hash of the path.
const FILES: Table<KnownFile> = Table::named("import_files");
/// Maximum wait for a manifest from another node.
const MANIFEST_TIMEOUT: Duration = Duration::from_secs(5);

/// A file and its version at the time when it was read.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct KnownFile {
    version: FileVersion,
    /// The id from the embedded link or the content, if it was needed.
    id: Option<VideoId>,
    /// The capture that contains this file as an original.
    capture: Option<Cid>,
}

/// The local files that were read before, and the captures that contain them.
#[derive(Debug)]
pub(crate) struct KnownFiles {
    deps: Arc<Deps>,
    availability: Arc<Availability>,
}

impl KnownFiles {
    pub(crate) fn new(deps: &Arc<Deps>, availability: &Arc<Availability>) -> Self {
        Self { deps: deps.clone(), availability: availability.clone() }
    }

    /// Returns the id of a file without metadata, which is the hash of its content.
    pub(crate) async fn id_by_content(&self, path: &Path) -> Result<VideoId, Failure> {
        match self.known_id(path)? {
            Some(id) => Ok(id),
            None => self.hash_of(path).await,
        }
    }

    /// The same, even if the file has a link.
    pub(crate) async fn hash_of(&self, path: &Path) -> Result<VideoId, Failure> {
        if let Some(id) = self.known_id(path)?.filter(|id| id.site() == UPLOAD) {
            return Ok(id);
        }
        let before = FileVersion::of(path).ok();
        let id = hashed(path).await?;
        if FileVersion::of(path).ok() == before {
            self.remember_id(path, &id)?;
        }
        Ok(id)
    }

    /// Returns the id that was determined for a file earlier, unless the file has changed.
    pub(crate) fn known_id(&self, path: &Path) -> Result<Option<VideoId>, Failure> {
        Ok(self.known_file(path)?.and_then(|known| known.id))
    }

    pub(crate) fn remember_id(&self, path: &Path, id: &VideoId) -> Result<(), Failure> {
        self.remember(&[path.to_owned()], |known| known.id = Some(id.clone()))
    }

    /// Whether these files are the originals of a video, in a capture of this node or of these groups that has a complete copy.
    pub(crate) async fn has_available_capture_of(
        &self,
        video: &VideoRow,
        media: &[PathBuf],
        groups: &[GroupId],
    ) -> Result<bool, Failure> {
        Ok(self.capture_with(video, media, self.available_captures(video, groups)?).await?.is_some())
    }

    /// Returns this node's capture of these files, if it is stored completely. A member's capture never counts, because the
    /// member can take it back.
    pub(crate) async fn own_stored_capture_of(
        &self,
        video: &VideoRow,
        media: &[PathBuf],
    ) -> Result<Option<Cid>, Failure> {
        self.capture_with(video, media, self.stored_captures(video)?).await
    }

    /// Returns this node's capture of these files, also if only its manifest is left here, on a member or in an encrypted copy.
    pub(crate) async fn own_capture_of(
        &self,
        video: &VideoRow,
        media: &[PathBuf],
    ) -> Result<Option<Cid>, Failure> {
        let mut captures = self.stored_captures(video)?;
        for (capture, row) in self.own_captures(video)? {
            let Some(&last) = row.revisions.last() else { continue };
            if captures.iter().all(|(stored, _)| *stored != capture)
                && (self.deps.blobs.has(&last)
                    || self.deps.fetch.is_only_encrypted(&last)
                    || self.availability.has_copy_of(video, &capture)?)
                && matches!(timeout(MANIFEST_TIMEOUT, self.deps.fetch.manifest(last)).await, Ok(Ok(_)))
            {
                captures.push((capture, row));
            }
        }
        self.capture_with(video, media, captures).await
    }

    /// This node's captures of a video that it stores completely.
    pub(crate) fn stored_captures(&self, video: &VideoRow) -> Result<Vec<(Cid, CaptureRow)>, Failure> {
        let is_complete = |last: &Cid| self.deps.catalogue.holdings.get(last).is_ok_and(|row| row.is_whole());
        let mut captures = self.own_captures(video)?;
        captures.retain(|(_, row)| row.revisions.last().is_some_and(is_complete));
        Ok(captures)
    }

    fn own_captures(&self, video: &VideoRow) -> Result<Vec<(Cid, CaptureRow)>, Failure> {
        let mut captures = self.deps.catalogue.captures.without_clips(video)?;
        let authored = self.deps.catalogue.captures.authored(video)?;
        captures.retain(|(capture, row)| !row.disputed && authored.iter().any(|(own, _)| own == capture));
        Ok(captures)
    }

    /// Returns the first of these captures that has the files as its originals.
    async fn capture_with(
        &self,
        video: &VideoRow,
        media: &[PathBuf],
        captures: Vec<(Cid, CaptureRow)>,
    ) -> Result<Option<Cid>, Failure> {
        if captures.is_empty() || media.is_empty() {
            return Ok(None);
        }
        let known = media.iter().map(|path| self.known_file(path)).collect::<Result<Vec<_>, _>>()?;
        let named_by_content = |id: &VideoId| id.site() == UPLOAD && *id == video.id;
        let lineage = self.deps.catalogue.captures.file_versions().lineage(video, &Batch::default())?;
        // Once a file has changed, the ID of its video is the hash of only one of its versions.
        let has_one_content = !lineage.links.iter().any(Link::is_change);
        let is_known = |capture: Cid| {
            let has = |file: &KnownFile| {
                file.capture == Some(capture)
                    || (has_one_content && file.id.as_ref().is_some_and(named_by_content))
            };
            known.iter().all(|file| file.as_ref().is_some_and(has))
        };
        if let Some((capture, _)) = captures.iter().find(|(capture, _)| is_known(*capture)) {
            return Ok(Some(*capture));
        }
        let paths = media.to_vec();
        let firsts = spawn_blocking(move || {
            paths.iter().map(|path| first_chunk(path)).collect::<io::Result<Vec<_>>>()
        });
        let firsts = firsts.await.map_err(local_io)?.map_err(|error| unreadable(&media[0], &error))?;
        for (capture, row) in captures {
            if self.has_original(video, (&capture, &row), media, &firsts).await? {
                self.remember(media, |known| known.capture = Some(capture))?;
                return Ok(Some(capture));
            }
        }
        Ok(None)
    }

    /// Returns the captures of a video that this node made or that are in one of the groups, if a complete copy exists.
    pub(crate) fn available_captures(
        &self,
        video: &VideoRow,
        groups: &[GroupId],
    ) -> Result<Vec<(Cid, CaptureRow)>, Failure> {
        let mut found = Vec::new();
        for (capture, row) in self.deps.catalogue.captures.without_clips(video)? {
            let in_groups = (row.by.is_none()
                && !self.deps.catalogue.captures.is_made_for_others(&capture)?)
                || row.groups.is_empty()
                || row.groups.iter().any(|group| groups.contains(group));
            if in_groups && !row.disputed && self.availability.has_copy_of(video, &capture)? {
                found.push((capture, row));
            }
        }
        Ok(found)
    }

    /// Whether these files are the originals of a capture. `firsts` are the first chunks of the files.
    async fn has_original(
        &self,
        video: &VideoRow,
        (capture, row): (&Cid, &CaptureRow),
        media: &[PathBuf],
        firsts: &[Cid],
    ) -> Result<bool, Failure> {
        let Some(last) = row.revisions.last().copied() else { return Ok(false) };
        let announced = self.deps.store.get(&SUMMARIES, &summary_key(capture, &last))?;
        // Most different files already differ in their first chunk. In that case the manifest is not needed.
        let differs = announced.is_some_and(|announced| {
            !announced.original.is_empty() && !firsts.iter().all(|first| announced.original.contains(first))
        });
        if differs {
            return Ok(false);
        }
        let Ok(Ok(manifest)) = timeout(MANIFEST_TIMEOUT, self.deps.fetch.manifest(last)).await else {
            return Ok(false);
        };
        let imported: Option<Fetched> = self.deps.store.get(&IMPORTS, video.id.as_str().as_bytes())?;
        // Older versions did not record which files they had read.
        let began = row.started.0;
        let was_imported = row.by.is_none() && imported.is_some_and(|files| files.media == media);
        let paths = media.to_vec();
        let compared = spawn_blocking(move || {
            let unchanged = |path: &PathBuf| Ok(was_imported && FileVersion::of(path)?.modified_ms() < began);
            contains(&manifest, &paths, unchanged)
        });
        compared.await.map_err(local_io)?.map_err(|error| unreadable(&media[0], &error))
    }

    /// Records which capture has these files as its originals.
    pub(crate) fn remember_capture(&self, media: &[PathBuf], capture: Cid) -> Result<(), Failure> {
        self.remember(media, |known| known.capture = Some(capture))
    }

    /// Returns the record of a file, unless the file has changed.
    fn known_file(&self, path: &Path) -> Result<Option<KnownFile>, Failure> {
        let known: Option<KnownFile> = self.deps.store.get(&FILES, &key(path))?;
        Ok(known.filter(|known| FileVersion::of(path).is_ok_and(|version| version == known.version)))
    }

    fn remember(&self, media: &[PathBuf], change: impl Fn(&mut KnownFile)) -> Result<(), Failure> {
        let mut batch = Batch::default();
        for path in media {
            // A deleted file will not be recognised later, which is harmless.
            let Ok(version) = FileVersion::of(path) else { continue };
            let known = self.known_file(path)?;
            let mut known = known.unwrap_or(KnownFile { version, id: None, capture: None });
            change(&mut known);
            batch.put(&FILES, &key(path), &known);
        }
        self.deps.store.write(batch).map_err(local_io)
    }
}

fn key(path: &Path) -> [u8; 32] {
    *blake3::hash(path.as_os_str().as_bytes()).as_bytes()
}

/// Returns the id of a video that is identified by its content.
pub(crate) async fn hashed(path: &Path) -> Result<VideoId, Failure> {
    let file = path.to_owned();
    let hash = spawn_blocking(move || {
        let mut hasher = blake3::Hasher::new();
        hasher.update_reader(fs::File::open(&file)?)?;
        Ok::<_, io::Error>(hasher.finalize())
    });
    let hash = hash.await.map_err(local_io)?.map_err(|error| unreadable(path, &error))?;
    VideoId::new(UPLOAD, &hash.to_hex()).map_err(local_io)
}

/// Creates the failure for an unreadable file. It concerns this file, not the disk of the node, so the other files are
/// still imported.
pub(crate) fn unreadable(path: &Path, error: &io::Error) -> Failure {
    let why = format!("{} cannot be read: {error}. Make it readable, then import it again.", name(path));
    Failure::new(Code::Damaged, why)
}

/// Whether all files are among the originals of a manifest. Files of the right size that are `unchanged` since they were
/// archived are not read.
fn contains(
    manifest: &Manifest,
    media: &[PathBuf],
    unchanged: impl Fn(&PathBuf) -> io::Result<bool>,
) -> io::Result<bool> {
    for path in media {
        let bytes = fs::metadata(path)?.len();
        let unchanged = unchanged(path)?;
        let mut found = false;
        for file in manifest.original.iter().filter(|file| file.bytes == bytes) {
            found = found || unchanged || has_chunks(path, file)?;
        }
        if !found {
            return Ok(false);
        }
    }
    Ok(true)
}
