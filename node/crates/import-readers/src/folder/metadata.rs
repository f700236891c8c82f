//! The metadata that other programs saved for a video, in the fields of yt-dlp's info.json.

use std::collections::BTreeMap;

use horahora_protocol::VideoId;
use horahora_sources::{
    address,
    fields::{moment, text},
};
use horahora_system::{clock, links};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::sites::of_link;

/// A field of info.json. Waiting imports are stored with these names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Field {
    Availability,
    Categories,
    ChannelId,
    Chapters,
    CommentCount,
    Comments,
    Description,
    Duration,
    EpisodeNumber,
    ExtractorKey,
    Id,
    LikeCount,
    /// The number of a part.
    PlaylistIndex,
    SeasonNumber,
    Series,
    Tags,
    Thumbnail,
    /// [`Metadata::add`] accepts a date in any format for it, and also sets `UploadDate`.
    Timestamp,
    Title,
    UploadDate,
    Uploader,
    UploaderId,
    UploaderUrl,
    ViewCount,
    WebpageUrl,
}

/// The values stay JSON, because they are archived as the program wrote them: a title can be a number.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Metadata(BTreeMap<Field, Value>);

impl Metadata {
    /// The value of a field, if it is a string.
    #[must_use]
    pub fn get(&self, field: Field) -> Option<&str> {
        self.0.get(&field)?.as_str()
    }

    /// The trimmed value of a field. Numbers and lists are converted.
    pub(super) fn text(&self, field: Field) -> Option<String> {
        self.0.get(&field).and_then(text)
    }

    #[must_use]
    pub fn non_empty(self) -> Option<Self> {
        (!self.0.is_empty()).then_some(self)
    }

    /// Whether it describes a numbered part of a video.
    #[must_use]
    pub fn is_part(&self) -> bool {
        self.0.contains_key(&Field::PlaylistIndex)
    }

    /// Takes the missing fields from `fallback`.
    #[must_use]
    pub fn or(self, mut fallback: Self) -> Self {
        fallback.0.extend(self.0);
        fallback
    }

    pub fn set(&mut self, field: Field, value: impl Into<Value>) {
        self.0.insert(field, value.into());
    }

    pub(super) fn remove(&mut self, field: Field) {
        self.0.remove(&field);
    }

    /// Adds a value, unless it is empty or the field already exists.
    pub fn add(&mut self, field: Field, value: impl Into<Value>) {
        match value.into() {
            Value::Null => {}
            Value::String(text) if text.trim().is_empty() => {}
            Value::Array(all) if all.is_empty() => {}
            date if field == Field::Timestamp => self.add_date(&date),
            value => _ = self.0.entry(field).or_insert(value),
        }
    }

    /// Adds a tag to those that exist.
    pub fn add_tag(&mut self, tag: &str) {
        if let Value::Array(tags) = self.0.entry(Field::Tags).or_insert(Value::Array(Vec::new()))
            && !tags.iter().any(|known| known.as_str() == Some(tag))
        {
            tags.push(tag.into());
        }
    }

    pub(super) fn add_all(&mut self, others: &Self) {
        others.0.iter().for_each(|(field, value)| self.add(*field, value.clone()));
    }

    /// Adds the values at these JSON pointers.
    pub(super) fn add_from(&mut self, json: &Value, fields: &[(&str, Field)]) {
        fields.iter().for_each(|(pointer, field)| self.add(*field, json.pointer(pointer).cloned()));
    }

    fn add_date(&mut self, value: &Value) {
        let Some(at) = moment(value, clock::now()) else { return };
        let day = i64::try_from(at.0).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
        self.add(Field::UploadDate, day.map(|day| day.strftime("%Y%m%d").to_string()));
        if !at.0.is_multiple_of(clock::DAY_MS) {
            self.0.entry(Field::Timestamp).or_insert((at.0 / 1000).into());
        }
    }

    /// Adds the site and the id of a video, and for many sites also its link.
    pub(super) fn add_id(&mut self, id: &VideoId) {
        self.add(Field::ExtractorKey, id.site());
        self.add(Field::Id, id.site_id());
        self.add(Field::WebpageUrl, address::video(id.site(), id.site_id()));
    }

    /// ytdl-sub puts the video's link and an empty line in front of the description, which are removed.
    pub(super) fn add_description(&mut self, description: &str) {
        let description = description.trim();
        let (first, rest) = description.split_once('\n').unwrap_or((description, ""));
        let is_the_videos = |link: &String| match self.0.get(&Field::WebpageUrl) {
            Some(known) => known == link,
            None => of_link(link).is_some() || (links::is_known_site(link) && rest.starts_with('\n')),
        };
        let link = only_link(first).filter(is_the_videos);
        self.add(Field::Description, if link.is_some() { rest.trim() } else { description });
        self.add(Field::WebpageUrl, link);
    }

    /// Adds the number and title of a part that BBDown named like `Film/[P02]Title`.
    pub(super) fn add_part(&mut self, folder: &str, stem: &str) {
        let Some((number, title)) = stem.strip_prefix("[P").and_then(|rest| rest.split_once(']')) else {
            return;
        };
        if let Ok(number) = number.parse::<u32>() {
            self.add(Field::PlaylistIndex, number);
            self.add(Field::Title, format!("{folder} p{number:02} {title}"));
        }
    }

    /// Adds the number of a part to its link, because BBDown embeds the same link in all parts.
    pub fn complete_link(&mut self) {
        let is_shared = |link: &&str| link.contains("bilibili.com/video/") && !link.contains('?');
        let link = self.get(Field::WebpageUrl).filter(is_shared);
        if let (Some(link), Some(part)) = (link, self.text(Field::PlaylistIndex)) {
            let link = format!("{}?p={part}", link.trim_end_matches('/'));
            self.set(Field::WebpageUrl, link);
        }
    }
}

/// Returns the link in a line, if the line contains nothing else.
pub(super) fn only_link(line: &str) -> Option<String> {
    let found = links::read(line.trim());
    (!found.words && found.found.len() == 1).then(|| found.found.into_iter().next())?
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn parts_from_bbdown_get_separate_links() {
        let mut metadata = Metadata::default();
        metadata.add_part("歌", "[P02]第二集");
        assert_eq!(json!(metadata), json!({ "playlist_index": 2, "title": "歌 p02 第二集" }));
        for (link, expected) in [
            (
                "https://www.bilibili.com/video/BV1GJ411x7h7/",
                "https://www.bilibili.com/video/BV1GJ411x7h7?p=2",
            ),
            (
                "https://www.bilibili.com/video/BV1GJ411x7h7?p=1",
                "https://www.bilibili.com/video/BV1GJ411x7h7?p=1",
            ),
            ("https://vimeo.com/1", "https://vimeo.com/1"),
        ] {
            metadata.set(Field::WebpageUrl, link);
            metadata.complete_link();
            assert_eq!(metadata.get(Field::WebpageUrl), Some(expected));
        }
    }

    #[test]
    fn a_link_above_the_description_is_used_as_the_videos_link() {
        let read = |text: &str| {
            let mut metadata = Metadata::default();
            metadata.add_description(text);
            json!(metadata)
        };
        let link = "https://www.youtube.com/watch?v=dQw4w9WgXcQ";
        assert_eq!(
            read(&format!("{link}\n\nAbout it")),
            json!({ "webpage_url": link, "description": "About it" })
        );
        let text = format!("See {link}\nand {link}");
        assert_eq!(read(&text), json!({ "description": text }));
        assert_eq!(read(" \n"), json!({}));
    }
}
