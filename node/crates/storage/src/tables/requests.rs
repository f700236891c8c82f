//! Rows of archive requests.

use std::collections::BTreeSet;

use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId,
    filter::Filters,
    group::GroupId,
    request::{Options, RequestStatus},
};
use serde::{Deserialize, Serialize};

/// A row of [`super::REQUESTS`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestRow {
    /// Id of the request: the address of its signed entry.
    pub id: Cid,
    /// URL as given by the user.
    pub url: String,
    pub at: Timestamp,
    /// Title of the source, known after the first listing.
    pub title: Option<String>,
    /// Number of listings, including one that is about to start.
    pub listings: u32,
    /// Videos of the request in the form that earlier versions stored.
    #[serde(default, rename = "videos", skip_serializing_if = "Vec::is_empty")]
    pub old_videos: Vec<VideoId>,
    /// Group of the request. `None` means the node's own first group.
    #[serde(default)]
    pub group: Option<GroupId>,
    /// Node that made the request. `None` if an earlier version did not store it.
    #[serde(default)]
    pub by: Option<NodeId>,
    /// Other nodes that want the request.
    #[serde(default)]
    pub subscribers: BTreeSet<NodeId>,
    /// Number of videos listed.
    #[serde(default)]
    pub count: u64,
    /// Options of the request. `None` means the defaults.
    #[serde(default)]
    pub options: Option<Options>,
    /// The filters that leave out videos.
    #[serde(default, skip_serializing_if = "Filters::is_empty")]
    pub filters: Filters,
    /// Whether the filters come from an entry. This node's new request has them before they are published.
    #[serde(default)]
    pub has_filter_entry: bool,
    /// The videos that are exempt from the filters.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub taken: BTreeSet<VideoId>,
    /// Whether the request is active, paused or removed.
    #[serde(default)]
    pub stand: RequestStatus,
    /// Time of the last change of the options or the status, and the node that made it.
    #[serde(default)]
    pub changed: Option<(Timestamp, NodeId)>,
    /// Whether the source is known to be a list, even if it has only one video.
    #[serde(default)]
    pub list: bool,
    /// Whether the parts of the current listing received so far have new videos.
    #[serde(default)]
    pub news: bool,
    /// Number of videos from the start of the source that the current listing has reported so far.
    #[serde(default)]
    pub reached: u64,
    /// Whether this node was the only member while its first listing read some of those videos. It has not published them.
    #[serde(default)]
    pub has_read_alone: bool,
    /// Whether the current listing was started by the subscription instead of a user.
    #[serde(default)]
    pub by_itself: bool,
    /// Whether the request is older than this database's part in the group, as after a restore or for a later member.
    #[serde(default)]
    pub is_inherited: bool,
    /// Time at which a user of this node last repeated the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeated_at: Option<Timestamp>,
    /// Time at which a member last finished a listing; 0 if that is unknown.
    #[serde(default)]
    pub listed_at: Timestamp,
    /// Time at which this node last learned of videos from a listing of the whole source. Later ones are new uploads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backlog_at: Option<Timestamp>,
    /// Time at which this node last learned that the request wants more videos. Jobs that left one out before then start again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub widened_at: Option<Timestamp>,
    /// Time of the next listing; 0 for never.
    #[serde(default)]
    pub next_at: Timestamp,
    /// Interval between the last listing and the next one, in milliseconds.
    #[serde(default)]
    pub interval_ms: u64,
}

impl RequestRow {
    /// Creates a request whose source was not listed yet.
    #[must_use]
    pub fn new(id: Cid, url: &str, at: Timestamp, group: GroupId, by: NodeId, options: Options) -> Self {
        Self {
            id,
            url: url.to_owned(),
            at,
            title: None,
            listings: 1,
            old_videos: Vec::new(),
            group: Some(group),
            by: Some(by),
            subscribers: BTreeSet::new(),
            count: 0,
            options: Some(options),
            filters: Filters::default(),
            has_filter_entry: false,
            taken: BTreeSet::new(),
            stand: RequestStatus::Active,
            changed: None,
            list: false,
            news: false,
            reached: 0,
            has_read_alone: false,
            by_itself: false,
            is_inherited: false,
            repeated_at: None,
            listed_at: Timestamp::default(),
            backlog_at: None,
            widened_at: None,
            next_at: Timestamp::default(),
            interval_ms: 0,
        }
    }

    /// Number of members that want the request.
    #[must_use]
    pub fn wanted_by(&self) -> u32 {
        let others = self.subscribers.iter().filter(|node| Some(**node) != self.by).count();
        1 + u32::try_from(others).unwrap_or(u32::MAX - 1)
    }

    /// Whether this member wants the request.
    #[must_use]
    pub fn is_wanted_by(&self, node: &NodeId) -> bool {
        self.by.as_ref() == Some(node) || self.subscribers.contains(node)
    }

    /// Whether the source may have more than one video.
    #[must_use]
    pub fn is_list(&self) -> bool {
        self.list || self.count > 1
    }
}

/// Row of [`super::LEFT_OUT`]: parts of a source that cannot be archived, with reasons.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftOut {
    /// Total number of skipped parts.
    pub count: u64,
    /// Names and reasons of the first parts.
    pub first: Vec<(String, String)>,
    /// Number of the other parts that are no missing videos, such as subtitles.
    #[serde(default)]
    pub unnamed_notes: u64,
}

impl LeftOut {
    /// Maximum number of parts stored with their names.
    const NAMED: usize = 100;
    /// Maximum number of parts named in [`LeftOut::sentence`].
    const IN_SENTENCE: usize = 5;
    /// Maximum length of a name or reason in bytes.
    const MAX_TEXT: usize = 300;

    /// Adds a part. `why` completes the sentence "It is left out: …", without a full stop.
    pub fn add(&mut self, name: &str, why: &str) {
        let cut = |text: &str| text[..text.floor_char_boundary(Self::MAX_TEXT)].to_owned();
        self.count += 1;
        if self.first.len() < Self::NAMED {
            self.first.push((cut(name), cut(why)));
        }
    }

    /// Adds a part, or replaces its reason if it is already listed.
    pub fn set(&mut self, name: &str, why: &str) {
        let cut = &name[..name.floor_char_boundary(Self::MAX_TEXT)];
        let before = self.first.len();
        self.first.retain(|(known, _)| known != cut);
        self.count = self.count.saturating_sub((before - self.first.len()) as u64);
        self.add(name, why);
    }

    /// Number of the parts that are only counted.
    #[must_use]
    pub fn unnamed(&self) -> u64 {
        self.count.saturating_sub(self.first.len() as u64)
    }

    /// Removes the parts whose reason starts with `about`.
    pub fn forget(&mut self, about: &str) {
        let before = self.first.len();
        self.first.retain(|(_, why)| !why.starts_with(about));
        self.count = self.count.saturating_sub((before - self.first.len()) as u64);
    }

    /// Summary in one sentence, or `None` if nothing was skipped.
    #[must_use]
    pub fn sentence(&self) -> Option<String> {
        self.names().map(|names| format!("{} left out: {names}.", self.count))
    }

    /// The first parts with their reasons, or `None` if nothing was skipped.
    #[must_use]
    pub fn names(&self) -> Option<String> {
        let named: Vec<_> =
            self.first.iter().take(Self::IN_SENTENCE).map(|(name, why)| format!("{name} ({why})")).collect();
        let more = self.count.saturating_sub(named.len() as u64);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        (self.count > 0).then(|| format!("{}{more}", named.join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_skipped_parts_are_counted_and_the_first_are_named() {
        let mut left = LeftOut::default();
        assert_eq!(left.sentence(), None);
        left.add("a.mp4", "it cannot be read");
        assert_eq!(left.sentence().unwrap(), "1 left out: a.mp4 (it cannot be read).");
        (0..200).for_each(|_| left.add(&"あ".repeat(200), "empty"));
        let message = left.sentence().unwrap();
        assert!(message.starts_with("201 left out: a.mp4 (it cannot be read), あ"), "{message}");
        assert!(message.ends_with(" and 196 more.") && message.len() < 2_000, "{message}");
    }

    #[test]
    fn a_part_is_listed_once_and_can_be_removed() {
        let mut left = LeftOut::default();
        left.set("a.mp4", "it cannot be read");
        left.set("b.mp4", "a copy of niconico:sm9: it is damaged");
        left.set("a.mp4", "it is damaged");
        left.forget("a copy of niconico:sm9: ");
        assert_eq!(left.sentence().unwrap(), "1 left out: a.mp4 (it is damaged).");
        left.forget("it is damaged");
        assert_eq!(left, LeftOut::default());
    }
}
