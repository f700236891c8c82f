//! The title, date and description that a user entered for a personal video. Every manifest that this node publishes for the video
//! gets them, so neither a side file nor a new version of the file replaces them.

use horahora_protocol::{Timestamp, VideoId, codec, limits, manifest::Meta};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use serde::{Deserialize, Serialize};

/// Under the video's ID.
pub const CORRECTIONS: Table<Details> = Table::named("corrections");
/// The site in the ID of a video that is known only by its content.
const NO_SITE: &str = "upload";

/// New values for some details of a video.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    pub title: Option<String>,
    pub date: Option<Timestamp>,
    pub description: Option<String>,
}

impl Details {
    pub fn apply(&self, meta: &mut Meta) {
        if let Some(title) = &self.title {
            // A longer title would make every later manifest of the video invalid.
            title[..title.floor_char_boundary(limits::NAME_BYTES)].clone_into(&mut meta.title);
        }
        if let Some(description) = &self.description {
            meta.description.clone_from(description);
        }
        meta.published_at = self.date.or(meta.published_at);
    }

    #[must_use]
    pub fn checksum(&self) -> u32 {
        checksum_of(&codec::encode(self))
    }
}

/// Whether a video has no site. The details of all others are evidence of what their site showed.
#[must_use]
pub fn has_no_site(video: &VideoId) -> bool {
    video.site() == NO_SITE
}

pub fn of(store: &Store, video: &VideoId) -> Result<Details, StoreError> {
    Ok(store.get(&CORRECTIONS, video.as_str().as_bytes())?.unwrap_or_default())
}

/// Earlier corrections of other details stay.
pub fn add(store: &Store, video: &VideoId, new: Details) -> Result<(), StoreError> {
    let _changing = store.changing();
    let old = of(store, video)?;
    let all = Details {
        title: new.title.or(old.title),
        date: new.date.or(old.date),
        description: new.description.or(old.description),
    };
    store.put(&CORRECTIONS, video.as_str().as_bytes(), &all)
}

pub fn forget(store: &Store, video: &VideoId, batch: &mut Batch, undo: &mut Batch) -> Result<(), StoreError> {
    let key = video.as_str().as_bytes();
    if let Some(row) = store.get(&CORRECTIONS, key)? {
        undo.put(&CORRECTIONS, key, &row);
        batch.remove(&CORRECTIONS, key);
    }
    Ok(())
}

#[must_use]
pub fn checksum_of(bytes: &[u8]) -> u32 {
    let [a, b, c, d, ..] = *blake3::hash(bytes).as_bytes();
    u32::from_le_bytes([a, b, c, d])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_corrected_details_replace_those_of_a_manifest() {
        let dir = tempfile::tempdir().unwrap();
        let (store, video) = (Store::open(dir.path()).unwrap(), "upload:a".parse().unwrap());
        add(&store, &video, Details { title: Some("Beach".into()), ..Details::default() }).unwrap();
        add(&store, &video, Details { description: Some(String::new()), ..Details::default() }).unwrap();
        let published_at = Some(Timestamp(7));
        let mut meta = Meta { title: "a".into(), description: "b".into(), published_at, ..Meta::default() };
        of(&store, &video).unwrap().apply(&mut meta);
        assert_eq!(meta, Meta { title: "Beach".into(), published_at, ..Meta::default() });
    }
}
