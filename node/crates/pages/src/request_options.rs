//! Converts the options of a request to form fields and back.

use horahora_protocol::{filter::FilteredOptions, request::Priority};
use horahora_system::settings::written;
use horahora_web::Wish;
use horahora_web_services::{
    error::ApiError,
    format::{date, duration},
    services::archiving::apply_options,
};
use serde::Deserialize;
use serde_json::{Value, json};

const MEGABYTE: u64 = 1_000_000;

/// The fields of the form. Browsers do not send checkboxes that are off, so these fields are then empty.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct OptionsForm {
    follow: String,
    comments: String,
    words: String,
    newest: String,
    since: String,
    title: String,
    min_length: String,
    max_length: String,
    without_tags: String,
    max_height: String,
    max_size: String,
    priority: String,
}

impl OptionsForm {
    /// The options, validated like those of the API.
    pub(crate) fn options(&self) -> Result<FilteredOptions, ApiError> {
        let text = |text: &str| if text.trim().is_empty() { Value::Null } else { json!(text.trim()) };
        // The field is in MB.
        let size = written::megabytes(&self.max_size).map(|size| json!(size.saturating_mul(MEGABYTE)));
        let wanted = json!({
            "follow": !self.follow.is_empty(),
            "comments": !self.comments.is_empty(),
            "media": self.words.is_empty(),
            "newest": text(&self.newest),
            "since": text(&self.since),
            "title": text(&self.title),
            "min_length_s": text(&self.min_length),
            "max_length_s": text(&self.max_length),
            "without_tags": text(&self.without_tags),
            "max_height": text(&self.max_height),
            "priority": if self.priority.is_empty() { "usual" } else { self.priority.as_str() },
            "max_bytes": size.unwrap_or_else(|_| text(&self.max_size)),
        });
        apply_options(&wanted, FilteredOptions::default())
    }

    /// The names and values of the fields, to send them again after a question.
    pub(crate) fn into_pairs(self) -> [(&'static str, String); 12] {
        let Self { follow, comments, words, newest, since, title, max_height, max_size, priority, .. } = self;
        [
            ("follow", follow),
            ("comments", comments),
            ("words", words),
            ("newest", newest),
            ("since", since),
            ("title", title),
            ("min_length", self.min_length),
            ("max_length", self.max_length),
            ("without_tags", self.without_tags),
            ("max_height", max_height),
            ("max_size", max_size),
            ("priority", priority),
        ]
    }

    /// The fields as they were entered, to show them again after an error.
    pub(crate) fn fields(&self, id: &str) -> Wish {
        Wish {
            id: id.to_owned(),
            follow: !self.follow.is_empty(),
            comments: !self.comments.is_empty(),
            metadata_only: !self.words.is_empty(),
            newest: self.newest.clone(),
            since: self.since.clone(),
            title: self.title.clone(),
            min_length: self.min_length.clone(),
            max_length: self.max_length.clone(),
            without_tags: self.without_tags.clone(),
            max_height: self.max_height.clone(),
            max_size: self.max_size.clone(),
            priority: self.priority.clone(),
            preview: None,
        }
    }
}

/// The form fields for some options.
pub(super) fn of(id: &str, all: &FilteredOptions) -> Wish {
    let FilteredOptions { options, filters } = all;
    let length = |seconds: Option<u32>| {
        seconds.map(|seconds| duration(u64::from(seconds) * 1_000)).unwrap_or_default()
    };
    let number = |number: Option<u64>| number.map(|number| number.to_string()).unwrap_or_default();
    Wish {
        id: id.to_owned(),
        follow: options.follow,
        comments: options.comments,
        metadata_only: !options.media,
        newest: number(options.newest.map(u64::from)),
        since: options.since.map(|at| date(at.0)).unwrap_or_default(),
        title: all.title().unwrap_or_default(),
        min_length: length(filters.min_length_s),
        max_length: length(filters.max_length_s),
        without_tags: filters.without_tags.join(", "),
        max_height: number(options.max_height.map(u64::from)),
        max_size: number(options.max_bytes.map(|bytes| bytes / MEGABYTE)),
        priority: priority(options.priority).to_owned(),
        preview: None,
    }
}

fn priority(priority: Priority) -> &'static str {
    match priority {
        Priority::Low => "low",
        Priority::Usual => "usual",
        Priority::High => "high",
    }
}
