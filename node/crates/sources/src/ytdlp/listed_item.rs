//! Reads a video of a list from the driver's event.

use horahora_protocol::{
    VideoId,
    manifest::{Creator, Meta},
};
use horahora_system::tracking;
use serde::Deserialize;
use serde_json::Value;

use super::{by_address, video_id};
use crate::{
    Item, availability,
    metadata::{creator_id, fields::text, read},
};

/// A video in a list, as reported by the driver. Only the URL is required. A field with an unexpected type is ignored.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct ListedItem {
    url: Value,
    site: Value,
    id: Value,
    names: Value,
    /// Data from the site, in the fields of info.json.
    about: Value,
    /// True for an entry that stands for a deleted or private video.
    placeholder: Value,
    episode: Value,
}

/// The data of a feed about one of its entries.
#[derive(Debug)]
pub struct Episode {
    /// A text that stays the same when the URL changes, usually the GUID.
    pub key: Option<String>,
    pub description: Option<String>,
}

impl ListedItem {
    pub(super) fn is_placeholder(&self) -> bool {
        self.placeholder == true
    }

    /// `None` if the list is not a feed.
    pub(super) fn episode(&self) -> Option<Episode> {
        let field = |name: &str| text(&self.episode[name]);
        self.episode.is_object().then(|| Episode { key: field("key"), description: field("description") })
    }

    /// Converts it to an [`Item`], or returns `None` if there is no URL. A video without a usable id is identified by its
    /// URL.
    pub(super) fn item(self) -> Option<Item> {
        let Self { url, site, id, names, about, .. } = self;
        let url = text(&url)?;
        let name = |site: &Value, id: &Value| video_id(&text(site)?, &text(id)?, &url).ok();
        let id = name(&site, &id).unwrap_or_else(|| by_address(&url));
        let earlier = names.as_array().into_iter().flatten().filter_map(|pair| name(&pair[0], &pair[1]));
        let earlier = earlier.collect();
        // A link from which the id is made has to stay as it is.
        let url = if id.site() == "generic" { url } else { tracking::remove(&url).into_owned() };
        Some(described(id, earlier, url, &about))
    }
}

/// A video with the details in `about`, which has the fields of info.json.
pub(super) fn described(id: VideoId, earlier: Vec<VideoId>, url: String, about: &Value) -> Item {
    let Meta { creator, tags, published_at, duration_ms, .. } = read(about);
    // Some lists contain only the creator's id.
    let nameless = |id: String| Creator { name: String::new(), id: Some(id), url: None };
    Item {
        creator: creator.or_else(|| creator_id(about).map(nameless)),
        title: text(&about["title"]),
        published: published_at,
        duration_s: (duration_ms > 0).then(|| duration_ms as f64 / 1000.0),
        id,
        earlier,
        url,
        tags,
        is_restricted: availability::is_restricted(about),
    }
}

#[cfg(test)]
mod tests {
    use proptest::{prelude::*, test_runner::RngSeed};
    use serde_json::json;

    use super::{super::child::Event, *};

    fn told(line: &Value) -> Option<Item> {
        match Event::read(&line.to_string())? {
            Event::Item(told) => told.item(),
            _ => None,
        }
    }

    fn line() -> Value {
        json!({
            "t": "item", "site": "Niconico", "id": "sm9", "url": "https://www.nicovideo.jp/watch/sm9", "names": [["niconico", "9"]],
            "about": { "title": "t", "uploader_id": "4", "tags": ["a"], "duration": 5.5, "timestamp": 1_552_176_000 },
        })
    }

    #[test]
    fn a_video_of_a_list_is_read() {
        let item = told(&line()).unwrap();
        assert_eq!((item.id.as_str(), item.earlier[0].as_str()), ("niconico:sm9", "niconico:9"));
        assert_eq!((item.title.as_deref(), item.duration_s), (Some("t"), Some(5.5)));
        assert_eq!(item.creator, Some(Creator { name: String::new(), id: Some("4".to_owned()), url: None }));
        let python = r#"{"t": "item", "site": "x", "id": 5, "url": "http://a/", "about": {"title": "\ud83d", "duration": Infinity}}"#;
        assert!(matches!(Event::read(python), Some(Event::Item(_))));
        assert!(Event::read("[debug] something").is_none());
    }

    #[test]
    fn a_video_without_a_usable_id_is_identified_by_its_url() {
        for id in [json!(null), json!("x".repeat(5_000)), json!({ "a": 1 }), json!("a\u{1}b")] {
            let mut line = line();
            line["id"] = id;
            assert_eq!(told(&line).unwrap().id, by_address("https://www.nicovideo.jp/watch/sm9"));
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 500, failure_persistence: None, rng_seed: RngSeed::Fixed(37), ..ProptestConfig::default()
        })]

        /// A field with an unexpected type must not hide the video.
        #[test]
        fn an_invalid_field_does_not_hide_the_video(
            field in prop::sample::select(vec!["site", "id", "names", "about"]),
            inner in prop::option::of(prop::sample::select(vec!["title", "uploader_id", "tags", "duration", "timestamp"])),
            value in prop_oneof![
                Just(json!(null)), Just(json!([])), Just(json!({ "a": 1 })), Just(json!([["a"], 1])), any::<f64>().prop_map(Value::from),
                any::<i64>().prop_map(Value::from), "\\PC{0,9}".prop_map(Value::from), any::<bool>().prop_map(Value::from),
            ],
        ) {
            let mut line = line();
            match inner {
                Some(inner) => line["about"][inner] = value,
                None => line[field] = value,
            }
            prop_assert!(told(&line).is_some());
        }
    }
}
