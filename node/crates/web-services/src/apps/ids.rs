//! IDs in the Jellyfin API. They have 32 hex digits, so they are hashes of the IDs that this node uses.

use std::fmt;

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use horahora_protocol::{NodeId, VideoId};
use serde::{Serialize, Serializer};

/// Number of bytes of an ID.
const BYTES: usize = 16;

/// ID of a video, a person or another item.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ItemId([u8; BYTES]);

impl ItemId {
    /// The ID of a creator on a site.
    pub fn of_creator(site: &str, id: &str) -> Self {
        Self::of("creator", &format!("{site}/{id}"))
    }

    /// The ID of a video. Its first eight bytes are the video's key in the search index, which finds the video by its ID.
    pub fn of_video(video: &VideoId) -> Self {
        Self::of_text(video.as_str().as_bytes())
    }

    /// The ID of an account or of a node.
    pub fn of_key(key: &NodeId) -> Self {
        Self::of_text(key.public_key())
    }

    /// The ID of something else. Video IDs contain no NUL, so the kinds cannot be confused.
    pub fn of(kind: &str, id: &str) -> Self {
        Self::of_text(&[kind.as_bytes(), b"\0", id.as_bytes()].concat())
    }

    fn of_text(text: &[u8]) -> Self {
        let mut bytes = [0; BYTES];
        bytes.copy_from_slice(&blake3::hash(text).as_bytes()[..BYTES]);
        Self(bytes)
    }

    /// Reads an ID with or without hyphens, in any case.
    pub fn parse(text: &str) -> Option<Self> {
        let bytes = HEXLOWER_PERMISSIVE.decode(text.replace('-', "").as_bytes()).ok()?;
        Some(Self(bytes.try_into().ok()?))
    }

    /// Whether all digits are zero. Apps send that instead of nothing.
    pub(crate) fn is_nothing(self) -> bool {
        self.0 == [0; BYTES]
    }

    /// The key of the video, tag or creator in the search index.
    pub fn search_key(self) -> u64 {
        self.0.iter().take(8).fold(0, |key, byte| key << 8 | u64::from(*byte))
    }
}

impl fmt::Display for ItemId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", HEXLOWER.encode_display(&self.0))
    }
}

impl fmt::Debug for ItemId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

impl Serialize for ItemId {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_read_in_all_forms_that_apps_send() {
        let id = ItemId::of_video(&"niconico:sm9".parse().unwrap());
        let text = id.to_string();
        assert_eq!((text.len(), ItemId::parse(&text)), (32, Some(id)));
        let (start, rest) = text.split_at(8);
        assert_eq!(ItemId::parse(&format!("{start}-{}", rest.to_uppercase())), Some(id));
        for wrong in
            ["", "9", &text[1..], &format!("{text}0"), "../../../../../../../../../etc/pa", "ééééééééé"]
        {
            assert_eq!(ItemId::parse(wrong), None, "{wrong}");
        }
        assert_eq!(id.search_key(), horahora_search::number(b"niconico:sm9"));
        assert_eq!(ItemId::of("tag", "a").search_key(), horahora_search::mark_key("tag", "a"));
    }

    #[test]
    fn items_of_different_kinds_have_different_ids() {
        let ids = [ItemId::of("tag", "a"), ItemId::of("list", "a"), ItemId::of_text(b"a")];
        assert!(ids[0] != ids[1] && ids[1] != ids[2] && ids[0] != ids[2]);
    }
}
