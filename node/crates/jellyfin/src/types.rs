//! Answers of the Jellyfin API. Their fields have the names and types of Jellyfin 12. Apps expect all fields without `Option`;
//! the others are left out if they are empty.

use std::collections::BTreeMap;

use horahora_protocol::Timestamp;
use horahora_web_services::apps::ids::ItemId;
use serde::Serialize;

mod media;

pub(crate) use media::{MediaAttachment, MediaSource, MediaStream, TrickplayInfo};

/// Ticks per millisecond. A tick is 100 ns.
pub(crate) const TICKS_PER_MS: u64 = 10_000;

/// A time in ticks, for fields such as `RunTimeTicks`.
pub(crate) fn ticks(ms: u64) -> u64 {
    ms.saturating_mul(TICKS_PER_MS)
}

/// A date as .NET writes it, with seven decimal places. Some apps read exactly this form.
pub(crate) fn date(at: Timestamp) -> String {
    horahora_system::clock::utc(at).unwrap_or_default().strftime("%Y-%m-%dT%H:%M:%S%.7fZ").to_string()
}

/// A page of a list.
#[derive(Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Page<T> {
    pub(crate) items: Vec<T>,
    /// Number of all items, not only those on the page.
    pub(crate) total_record_count: u64,
    pub(crate) start_index: u64,
}

impl<T> Page<T> {
    /// A complete list.
    pub(crate) fn all(items: Vec<T>) -> Self {
        Self { total_record_count: items.len() as u64, items, start_index: 0 }
    }
}

/// An item: a video, a list, a creator, a tag or a view (`BaseItemDto`).
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Item {
    pub(crate) name: String,
    pub(crate) server_id: ItemId,
    pub(crate) id: ItemId,
    /// `Movie`, `Playlist`, `BoxSet`, `Person`, `MusicArtist`, `Genre` or `CollectionFolder`.
    #[serde(rename = "Type")]
    pub(crate) kind: &'static str,
    /// `Video` or `Unknown`.
    pub(crate) media_type: &'static str,
    pub(crate) is_folder: bool,
    pub(crate) sort_name: String,
    pub(crate) can_delete: bool,
    pub(crate) can_download: bool,
    pub(crate) play_access: &'static str,
    pub(crate) location_type: &'static str,
    pub(crate) image_tags: BTreeMap<&'static str, String>,
    pub(crate) backdrop_image_tags: Vec<String>,
    pub(crate) image_blur_hashes: BTreeMap<&'static str, String>,
    pub(crate) genres: Vec<String>,
    pub(crate) genre_items: Vec<NameId>,
    pub(crate) tags: Vec<String>,
    pub(crate) taglines: Vec<String>,
    pub(crate) studios: Vec<NameId>,
    pub(crate) people: Vec<Person>,
    pub(crate) provider_ids: BTreeMap<String, String>,
    pub(crate) external_urls: Vec<ExternalUrl>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) etag: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) playlist_item_id: Option<ItemId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) date_created: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) premiere_date: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) production_year: Option<i16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) overview: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) run_time_ticks: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) parent_id: Option<ItemId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) collection_type: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) display_preferences_id: Option<ItemId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) child_count: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) movie_count: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) primary_image_aspect_ratio: Option<f64>,
    /// Name under which apps save a downloaded video.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) path: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) container: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) video_type: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) has_subtitles: Option<bool>,
    #[serde(rename = "IsHD", skip_serializing_if = "Option::is_none")]
    pub(crate) is_hd: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) width: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) height: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) media_sources: Option<Vec<MediaSource>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) media_streams: Option<Vec<MediaStream>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) media_source_count: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) chapters: Option<Vec<Chapter>>,
    /// Preview images by media source and width.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) trickplay: Option<BTreeMap<String, BTreeMap<u32, TrickplayInfo>>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) user_data: Option<UserData>,
}

/// A name with its ID (`NameGuidPair`).
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct NameId {
    pub(crate) name: String,
    pub(crate) id: ItemId,
}

/// A creator in the details of a video (`BaseItemPerson`).
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Person {
    pub(crate) name: String,
    pub(crate) id: ItemId,
    pub(crate) role: String,
    #[serde(rename = "Type")]
    pub(crate) kind: &'static str,
}

/// A link to the original site (`ExternalUrl`).
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct ExternalUrl {
    pub(crate) name: String,
    pub(crate) url: String,
}

/// A chapter (`ChapterInfo`).
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Chapter {
    pub(crate) start_position_ticks: u64,
    pub(crate) name: String,
    pub(crate) image_date_modified: String,
}

/// Playback position and marks of the user (`UserItemDataDto`).
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct UserData {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) played_percentage: Option<f64>,
    pub(crate) playback_position_ticks: u64,
    pub(crate) play_count: u32,
    pub(crate) is_favorite: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) last_played_date: Option<String>,
    pub(crate) played: bool,
    pub(crate) key: ItemId,
    pub(crate) item_id: ItemId,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_have_seven_decimal_places() {
        assert_eq!(date(Timestamp(1_234_567_890_123)), "2009-02-13T23:31:30.1230000Z");
        assert_eq!(date(Timestamp(u64::MAX)), "1970-01-01T00:00:00.0000000Z");
    }
}
