//! Takes the segments that ffmpeg makes. A segment whose packets are in the source is kept only as a map, until a pack takes
//! that over. It does not count as stored before, because its source may still go away.

use std::{
    collections::BTreeSet,
    io,
    ops::Range,
    path::{Path, PathBuf},
    sync::{Arc, Weak},
};

use bytes::Bytes;
use horahora_protocol::{Cid, Codec, manifest::Blob};
use horahora_system::boxed;
use parking_lot::Mutex;
use tempfile::TempDir;

use super::{HashedFiles, Matcher, PackWriter, hashed::changed};
use crate::blobs::{BlobError, Blobs, blocking, journal::Journal};

/// The new segments of one job. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Draft {
    blobs: Blobs,
    journal: Journal,
    /// Without maps, all blobs are stored loose.
    maps: Option<Arc<Maps>>,
    /// If this is set, all other blobs are dropped.
    wanted: Option<Arc<BTreeSet<Cid>>>,
}

#[derive(Debug)]
struct Maps {
    media: Arc<HashedFiles>,
    writer: Mutex<PackWriter>,
    journal: Journal,
    _scratch: TempDir,
}

/// The drafts of a blob store.
#[derive(Debug, Default)]
pub(super) struct Drafts(Mutex<Vec<Weak<Maps>>>);

/// The part of a draft that takes the blobs of one rendition, in their order.
#[derive(Debug)]
pub struct DraftTrack {
    draft: Draft,
    matcher: Option<Matcher>,
}

impl Draft {
    /// A draft that stores every blob loose.
    #[must_use]
    pub fn loose(blobs: &Blobs, journal: &Journal) -> Self {
        Self { blobs: blobs.clone(), journal: journal.clone(), maps: None, wanted: None }
    }

    /// A draft that finds segments in these files. If they are to be `copied`, that happens in the same read.
    pub fn mapping(blobs: &Blobs, journal: &Journal, files: &[PathBuf], copied: bool) -> io::Result<Self> {
        let scratch = blobs.scratch()?;
        let media =
            if copied { HashedFiles::copying(files, scratch.path()) } else { HashedFiles::open(files) };
        let maps = Arc::new(Maps {
            media: Arc::new(media?),
            writer: Mutex::new(PackWriter::new(scratch.path(), Vec::new())?),
            journal: journal.clone(),
            _scratch: scratch,
        });
        let mut all = blobs.packs.drafts.0.lock();
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&maps));
        Ok(Self { maps: Some(maps), ..Self::loose(blobs, journal) })
    }

    /// The same draft, which drops all blobs but these.
    #[must_use]
    pub fn only(self, wanted: BTreeSet<Cid>) -> Self {
        Self { wanted: Some(Arc::new(wanted)), ..self }
    }

    #[must_use]
    pub fn journal(&self) -> &Journal {
        &self.journal
    }

    /// The files to which the maps refer.
    #[must_use]
    pub fn media(&self) -> Option<&Arc<HashedFiles>> {
        self.maps.as_ref().map(|maps| &maps.media)
    }

    /// Starts a rendition that is made from `source`.
    #[must_use]
    pub fn track(&self, source: &Path) -> DraftTrack {
        let matcher = self
            .media()
            .map(|media| Matcher::new(Arc::clone(media)).starting_at(media.start_of(source).unwrap_or(0)));
        DraftTrack { draft: self.clone(), matcher }
    }

    /// Whether the draft has a map of this blob.
    #[must_use]
    pub fn has(&self, cid: &Cid) -> bool {
        self.maps.as_ref().is_some_and(|maps| maps.has(cid))
    }

    #[must_use]
    pub fn has_maps(&self) -> bool {
        self.maps.as_ref().is_some_and(|maps| !maps.writer.lock().added.is_empty())
    }

    /// Reads what the searches have left out of the files, and returns the chunks of each. Empty for a loose draft.
    #[boxed]
    pub async fn hash_files(&self) -> Result<Vec<Vec<Blob>>, BlobError> {
        let Some(media) = self.media() else { return Ok(Vec::new()) };
        loop {
            let hashed = Arc::clone(media);
            if !blocking(move || Ok(hashed.hash_next()?)).await? {
                return Ok(media.chunks());
            }
        }
    }

    /// Builds and verifies a blob of which the draft has a map.
    #[boxed]
    pub async fn read(&self, cid: Cid) -> Result<Bytes, BlobError> {
        let maps = self.maps.clone().ok_or(BlobError::Missing(cid))?;
        blocking(move || Ok(maps.read(cid)?)).await
    }

    /// Adds the map of a blob to a pack whose media has the same bytes as that of the draft.
    pub fn pass_map(&self, blob: Blob, pack: &mut PackWriter) -> io::Result<()> {
        let maps = self.maps.as_ref().ok_or(io::ErrorKind::NotFound)?;
        let (drafted, encoded) = maps.writer.lock().encoded_map(&blob.cid)?;
        // A manifest of another node can state any size.
        if drafted == blob { pack.append(blob, &encoded) } else { Ok(()) }
    }

    /// Stores those of these blobs loose that are only in the draft, and syncs them.
    #[boxed]
    pub async fn store_rest(&self, blobs: &[Blob]) -> Result<(), BlobError> {
        let mut has_written = false;
        for blob in blobs {
            if self.has(&blob.cid) && !self.blobs.has(&blob.cid) {
                has_written = true;
                self.blobs.put(Codec::Raw, self.read(blob.cid).await?, Some(&self.journal)).await?;
            }
        }
        if has_written { self.blobs.sync().await } else { Ok(()) }
    }
}

impl DraftTrack {
    /// Takes the next blob. `packets` are the places of its packets, if they were copied from the source.
    #[boxed]
    pub async fn add(&mut self, bytes: Vec<u8>, packets: Vec<Range<usize>>) -> Result<Cid, BlobError> {
        let draft = self.draft.clone();
        let mut matcher = self.matcher.take();
        let add = move || {
            let blob = Blob { cid: Cid::of(Codec::Raw, &bytes), bytes: bytes.len() as u64 };
            if draft.wanted.as_ref().is_some_and(|wanted| !wanted.contains(&blob.cid)) {
                return Ok((blob.cid, matcher));
            }
            let map = matcher.as_mut().map(|matcher| matcher.map_segment(&bytes, &packets)).transpose()?;
            match map.flatten().zip(draft.maps.as_ref()) {
                Some((map, maps)) => maps.writer.lock().add(blob, &map, &maps.media)?,
                None => _ = draft.blobs.put_now(Codec::Raw, &bytes, Some(&draft.journal))?,
            }
            Ok((blob.cid, matcher))
        };
        let (cid, matcher) = blocking(add).await?;
        self.matcher = matcher;
        Ok(cid)
    }
}

impl Maps {
    fn has(&self, cid: &Cid) -> bool {
        self.writer.lock().has(cid)
    }

    fn read(&self, cid: Cid) -> io::Result<Bytes> {
        let map = self.writer.lock().map(&cid)?;
        Some(map.apply_hashed(&self.media)?).filter(|bytes| cid.matches(bytes)).ok_or_else(changed)
    }
}

/// Stores a blob loose if a draft has it, because a viewer does not wait for the pack. Returns whether a draft has it.
#[boxed]
pub async fn take_drafted(blobs: &Blobs, cid: Cid) -> Result<bool, BlobError> {
    let all: Vec<_> = blobs.packs.drafts.0.lock().iter().filter_map(Weak::upgrade).collect();
    if all.is_empty() {
        return Ok(false);
    }
    let blobs = blobs.clone();
    blocking(move || {
        let Some(maps) = all.iter().find(|maps| maps.has(&cid)) else { return Ok(false) };
        blobs.put_now(Codec::Raw, &maps.read(cid)?, Some(&maps.journal)).map(|_| true)
    })
    .await
}
