//! Reads from the database which captures need an encrypted copy. It reads no file, so the disks of videos can sleep.

use std::collections::BTreeSet;

use horahora_archive::safety::is_shared;
use horahora_files::places;
use horahora_ledger::{
    catalogue::{Catalogue, Standing, StoredCapture, Version},
    encrypted_copies::deletions,
    keeping,
    leftovers::is_leftover,
};
use horahora_protocol::{Cid, VideoId, encrypted::padded};
use horahora_storage::{
    db::StoreError,
    tables::{CAPTURES, CaptureRow, Place, VideoRow},
};
use horahora_system::settings::EncryptedCopies;

use super::{
    needs::{Need, Needs},
    rules::{self, CaptureFacts},
};

/// Number of captures read from the database at once.
const PAGE: usize = 500;
/// Estimate for the manifests and the side files of a video.
const SIDE_BYTES: u64 = 128 << 10;

pub(super) struct Survey<'a> {
    pub catalogue: &'a Catalogue,
    pub choices: &'a EncryptedCopies,
    pub needs: &'a Needs,
}

impl Survey<'_> {
    pub(super) fn all(&self) -> Result<(), StoreError> {
        for page in self.catalogue.store.pages(&CAPTURES, b"", PAGE) {
            for (key, row) in page? {
                if Cid::from_bytes(&key).is_ok_and(|capture| self.concerns(&capture, &row)) {
                    self.video(&row.video)?;
                }
            }
        }
        Ok(())
    }

    /// Reads the videos of the keys from [`horahora_storage::db::Store::changed_captures`].
    pub(super) fn changed(&self, keys: &BTreeSet<Vec<u8>>) -> Result<(), StoreError> {
        let captures = &self.catalogue.captures;
        let mut videos = BTreeSet::new();
        for key in keys {
            let Ok(cid) = Cid::from_bytes(key) else {
                let id = str::from_utf8(key).ok().and_then(|id| id.parse::<VideoId>().ok());
                videos.extend(id);
                continue;
            };
            let (mut capture, mut row) = (cid, captures.row(&cid)?);
            if row.is_none()
                && let Some(made) = captures.manifest(&cid)?
            {
                (capture, row) = (made.capture, captures.row(&made.capture)?);
            }
            match row {
                Some(row) => videos.extend(self.concerns(&capture, &row).then_some(row.video)),
                None => {
                    let name = self.catalogue.encrypted.name(&capture);
                    // Another capture may stand for its version now.
                    videos.extend(self.needs.get(&name).map(|entry| entry.need.video));
                    self.needs.set(&name, None);
                }
            }
        }
        videos.iter().try_for_each(|video| self.video(video))
    }

    fn concerns(&self, capture: &Cid, row: &CaptureRow) -> bool {
        let name = self.catalogue.encrypted.name(capture);
        row.groups.contains(&self.catalogue.groups().local())
            || self.needs.get(&name).is_some()
            || !self.catalogue.encrypted.named(&name).is_empty()
    }

    /// Updates the needs of all captures of a video.
    fn video(&self, id: &VideoId) -> Result<(), StoreError> {
        let catalogue = self.catalogue;
        let Some(video) = catalogue.video(id)? else { return Ok(()) };
        let captures = catalogue.captures.of(&video)?;
        if !captures.iter().any(|(capture, row)| self.concerns(capture, row)) {
            return Ok(());
        }
        super::deletions::settle(catalogue, id)?;
        let versions = catalogue.captures.all_versions(&video)?;
        let mut private = Vec::new();
        for version in &versions {
            if self.must_be_safe(version, &versions)? && !is_leftover(catalogue, &video, version)? {
                private.extend(self.private_capture(version)?);
            }
        }
        let is_left_out =
            self.choices.leaves_out(places::of(&catalogue.store, id)?.places.iter().map(Place::file));
        for (capture, row) in captures {
            let name = catalogue.encrypted.name(&capture);
            let is_private = private.contains(&capture);
            let last =
                row.revisions.last().filter(|_| is_private || !catalogue.encrypted.named(&name).is_empty());
            let Some(manifest) = last.copied() else {
                self.needs.set(&name, None);
                continue;
            };
            let stored = catalogue.holdings.get(&manifest)?;
            let is_complete = stored.is_whole();
            let deletion = self.deletion(&video, &capture, is_complete)?;
            let media_bytes =
                if stored.in_place_bytes > 0 { stored.in_place_bytes } else { stored.complete_bytes() };
            let known_bytes = catalogue.encrypted.named(&name).iter().map(|row| row.bytes).max();
            let need = Need {
                name,
                capture,
                video: id.clone(),
                manifest,
                bytes: known_bytes.unwrap_or_else(|| padded(media_bytes).saturating_add(SIDE_BYTES)),
                demand: rules::demand(CaptureFacts { is_private, is_complete, is_left_out, deletion }),
                is_complete,
                awaits_revision: stored.awaited_bytes > 0,
                is_on_site: video.gone.is_none() && video.url.starts_with("http"),
                added: video.added,
            };
            self.needs.set(&name, Some(need));
        }
        Ok(())
    }

    /// A replaced version must be safe while it is all that is left of a private file.
    fn must_be_safe(&self, version: &Version, all: &[Version]) -> Result<bool, StoreError> {
        let catalogue = self.catalogue;
        if version.standing != Standing::Replaced {
            return Ok(version.standing != Standing::Overwritten);
        }
        for later in
            all.iter().filter(|other| matches!(other.standing, Standing::Current | Standing::Overwritten))
        {
            let mut rows = later.captures.iter().flat_map(|capture| catalogue.encrypted.of(&capture.id));
            if later.groups != [catalogue.groups().local()]
                || rows.any(|row| row.is_complete())
                || catalogue.holdings.is_stored(later)?
            {
                return Ok(false);
            }
        }
        catalogue.holdings.is_stored(version)
    }

    /// The capture that stands for a version, if no other member gets it. A group without other members only keeps the copy that
    /// the version had before.
    fn private_capture(&self, version: &Version) -> Result<Option<Cid>, StoreError> {
        let catalogue = self.catalogue;
        let has_copy = |capture: &Cid| catalogue.encrypted.of(capture).iter().any(|row| !row.is_dropped());
        let is_covered = version.groups.contains(&catalogue.groups().local())
            || version.captures.iter().any(|capture| has_copy(&capture.id));
        if !is_covered || is_shared(catalogue, version) {
            return Ok(None);
        }
        let mut best = None;
        for StoredCapture { id, manifest, author, .. } in &version.captures {
            if !catalogue.captures.original_of(id, manifest)?.is_empty() {
                let is_complete = catalogue.holdings.get(manifest)?.is_whole();
                // The source can take a mirrored capture back.
                let is_lasting = !catalogue.captures.is_made_for_others(id)?;
                best =
                    best.max(Some((is_complete, is_lasting, has_copy(id), *author == catalogue.me(), *id)));
            }
        }
        Ok(best.map(|(.., capture)| capture))
    }

    /// See [`CaptureFacts::deletion`].
    fn deletion(
        &self,
        video: &VideoRow,
        capture: &Cid,
        is_complete: bool,
    ) -> Result<Option<bool>, StoreError> {
        let store = &self.catalogue.store;
        Ok(match deletions::of(store, &video.id)?.filter(|deletion| deletion.captures.contains(capture)) {
            Some(deletion) if deletion.is_in_force(store)? => Some(deletion.is_ordered),
            // A new import of the video makes a capture of its own, and does not need this one.
            Some(_) if !is_complete && !keeping::is_pinned(store, &video.id)? => Some(false),
            _ => keeping::is_deleted(store, &video.id)?.then_some(false),
        })
    }
}
