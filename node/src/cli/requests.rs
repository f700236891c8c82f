//! `horahora downloads`: lists and changes archive requests.

use std::process::ExitCode;

use anyhow::{Result, bail};
use clap::{Args, Subcommand};
use horahora_api::types::requests::{Request, RequestedVideo, Stand};
use horahora_protocol::Cid;
use horahora_system::clock;
use horahora_web_services::format::import_left;
use serde_json::{Map, Value, json};

use super::{
    Global,
    client::Client,
    ids::Ids,
    labels, print,
    show::state_of,
    space_check,
    typed::{Typed, word},
};

#[derive(Debug, Subcommand)]
pub(super) enum RequestCommand {
    /// Pause a download: none of its videos start until it is resumed
    Pause {
        /// ID of the download, short or in full
        id: String,
    },
    /// Resume a paused download
    Resume {
        /// ID of the download, short or in full
        id: String,
    },
    /// Retry failed videos, and check the source for new ones
    Retry {
        /// ID of the download, short or in full
        id: String,
    },
    /// Change the options of a download
    Edit {
        /// ID of the download, short or in full
        id: String,
        #[command(flatten)]
        wish: RequestOptions,
    },
    /// List the videos that the filters of a download leave out
    Filtered {
        /// ID of the download, short or in full
        id: String,
    },
    /// Download videos although the filters of their download leave them out
    Take {
        /// ID of the download, short or in full
        id: String,
        /// IDs or links of the videos
        #[arg(required = true)]
        videos: Vec<String>,
    },
    /// Remove a download (archived videos stay)
    Remove {
        /// ID of the download, short or in full
        id: String,
    },
}

/// Request options for the channels of exported subscriptions.
#[derive(Debug)]
pub(super) struct ChannelOptions {
    /// Options in the format of the API.
    pub options: Value,
    /// Whether only videos published from today on are requested.
    pub only_new: bool,
}

/// The options that leave out videos by their details.
#[derive(Debug, Clone, Default, Args)]
pub(super) struct FilterOptions {
    /// Only videos with all of these words in the title, and without those after a minus, as in "piano -live"; "" for all
    #[arg(long, value_name = "WORDS", allow_hyphen_values = true)]
    title: Option<String>,
    /// Leave out shorter videos, as in 30s or 1:30; 0 for no limit
    #[arg(long, value_name = "LENGTH")]
    min_length: Option<String>,
    /// Leave out longer videos, as in 10m or 1:00:00; 0 for no limit
    #[arg(long, value_name = "LENGTH")]
    max_length: Option<String>,
    /// Leave out videos with any of these tags, separated by commas; "" for none
    #[arg(long, value_name = "TAGS")]
    without_tags: Vec<String>,
}

impl FilterOptions {
    /// The options that were given, in the format of the API.
    pub(super) fn json(&self) -> Map<String, Value> {
        let tags = (!self.without_tags.is_empty()).then(|| self.without_tags.join(","));
        let all = [
            ("title", &self.title),
            ("min_length_s", &self.min_length),
            ("max_length_s", &self.max_length),
            ("without_tags", &tags),
        ];
        all.into_iter().filter_map(|(key, text)| Some((key.to_owned(), json!(text.as_ref()?)))).collect()
    }
}

/// Options of a request: which videos, and in what quality.
#[derive(Debug, Clone, Default, Args)]
pub(super) struct RequestOptions {
    /// Follow: also archive new videos (true or false)
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    follow: Option<bool>,
    /// Only the newest N videos of the source; 0 for all
    #[arg(long, value_name = "N")]
    newest: Option<u32>,
    /// Only videos published on this day or later; "" for all
    #[arg(long, value_name = "YYYY-MM-DD")]
    since: Option<String>,
    #[command(flatten)]
    filters: FilterOptions,
    /// Maximum height in pixels, if the site offers a choice; 0 for no limit
    #[arg(long, value_name = "PIXELS")]
    max_height: Option<u32>,
    /// Maximum size in MB per video; 0 for no limit
    #[arg(long, value_name = "MB")]
    max_size: Option<u64>,
    /// Archive the comments (true or false)
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    comments: Option<bool>,
    /// Archive the video itself, not only its details and comments (true or false)
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    media: Option<bool>,
    /// Priority compared to other downloads: low, normal or high
    #[arg(long, value_name = "PRIORITY")]
    priority: Option<String>,
}

impl RequestOptions {
    /// The options that were given, in the format of the API. Null if there are none.
    pub(super) fn json(&self) -> Value {
        let mut options = self.filters.json();
        let mut set = |key: &str, value: Option<Value>| {
            if let Some(value) = value {
                options.insert(key.to_owned(), value);
            }
        };
        let text = |text: &String| if text.is_empty() { Value::Null } else { json!(text) };
        set("follow", self.follow.map(Value::from));
        set("newest", self.newest.map(Value::from));
        set("since", self.since.as_ref().map(text));
        set("max_height", self.max_height.map(Value::from));
        set("max_bytes", self.max_size.map(|megabytes| json!(megabytes.saturating_mul(1_000_000))));
        set("comments", self.comments.map(Value::from));
        set("media", self.media.map(Value::from));
        // The API knows the normal priority as `usual`.
        let priority = self.priority.as_deref().map(|name| if name == "normal" { "usual" } else { name });
        set("priority", priority.map(Value::from));
        if options.is_empty() { Value::Null } else { Value::Object(options) }
    }

    /// The options for channels of exported subscriptions. None if no option limits the number of videos and `all` is not set:
    /// channels can have hundreds of thousands of videos.
    pub(super) fn for_channels(&self, all: bool) -> Option<ChannelOptions> {
        let limited = self.newest.is_some() || self.since.is_some();
        let only_new = !all && !limited;
        if only_new && self.follow != Some(true) {
            return None;
        }
        let mut options = self.json();
        if only_new {
            let now = clock::now().0;
            options["since"] = json!(now - now % clock::DAY_MS);
        }
        Some(ChannelOptions { options, only_new })
    }
}

pub(super) async fn requests(global: &Global, command: Option<RequestCommand>) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let all = client.all::<Request>("/api/v1/requests").await?;
    let ids = Ids::new(&all);
    let Some(command) = command else {
        show(global, &ids, &all);
        return Ok(ExitCode::SUCCESS);
    };
    let (id, path, body) = match command {
        RequestCommand::Pause { id } => (id, "", json!({ "stand": "paused" })),
        RequestCommand::Resume { id } => (id, "", json!({ "stand": "active" })),
        RequestCommand::Remove { id } => (id, "", json!({ "stand": "removed" })),
        RequestCommand::Retry { id } => (id, "/retry", json!({})),
        RequestCommand::Take { id, videos } => (id, "/take", json!({ "videos": videos })),
        RequestCommand::Filtered { id } => {
            let id = full_id(&client, &ids, &id).await?;
            show_filtered(global, &client.all(&format!("/api/v1/requests/{id}/filtered")).await?);
            return Ok(ExitCode::SUCCESS);
        }
        RequestCommand::Edit { id, wish } => {
            let options = wish.json();
            if options.is_null() {
                bail!(
                    "nothing to change; add an option such as --max-height 720 (see `horahora downloads edit --help`)"
                );
            }
            (id, "", json!({ "options": options }))
        }
    };
    let id = full_id(&client, &ids, &id).await?;
    if let Some(options) = body.get("options")
        && let Some(request) = all.iter().find(|request| request.id == id)
    {
        space_check::confirm_change(global, &client, request, options).await?;
    }
    let request = client.post_as::<Request>(&format!("/api/v1/requests/{id}{path}"), &body).await?;
    if global.json {
        print(&request);
    } else {
        show(global, &ids, std::slice::from_ref(&request));
    }
    Ok(ExitCode::SUCCESS)
}

/// The node also knows the ID that a download had before it moved into its group.
async fn full_id(client: &Client, ids: &Ids<'_>, id: &str) -> Result<String> {
    Ok(match id.parse::<Cid>() {
        Ok(_) => client.get_as::<Request>(&format!("/api/v1/requests/{id}")).await?.id.clone(),
        Err(_) => ids.find(id, "download", "downloads")?.to_owned(),
    })
}

fn show_filtered(global: &Global, videos: &[Typed<RequestedVideo>]) {
    if global.json {
        print(json!({ "items": videos }));
        return;
    }
    if videos.is_empty() {
        print("The filters of this download leave out no videos.");
    }
    for video in videos {
        let reason = labels::one_line(video.reason.as_deref().unwrap_or_default());
        print(format_args!("{}  {}\n    {reason}", video.id, labels::one_line(&video.title)));
    }
}

fn show(global: &Global, ids: &Ids<'_>, all: &[Typed<Request>]) {
    if global.json {
        print(json!({ "items": all }));
        return;
    }
    if all.is_empty() {
        print("No downloads yet. Start with `horahora archive URL`.");
    }
    for request in all {
        let state =
            if matches!(request.stand, Stand::Active) { state_of(request) } else { word(&request.stand) };
        let title = request.name.as_ref().unwrap_or(&request.url);
        print(format_args!(
            "{:<14} {}  {}",
            labels::state(&state),
            ids.short(request),
            labels::one_line(title)
        ));
        print(format_args!(
            "{:<14} {} of {} done, {}{}{} failed, {} waiting  {}",
            "",
            request.counts.archived(),
            request.count + request.import.map_or(0, |left| left.listed),
            labels::deleted(request.counts.deleted),
            labels::skipped(request.counts.skipped),
            request.counts.failures(),
            request.counts.waiting + request.counts.running,
            request.reason.as_deref().unwrap_or_default(),
        ));
        if let Some(left) = request.import {
            print(format_args!("{:<14} {}", "", import_left(left.bytes_left, left.seconds_left)));
        }
        if let Some(counted) = request.completeness {
            print(format_args!("{:<14} {}", "", counted.text()));
        }
        if request.filtered > 0 {
            let (count, id) = (request.filtered, ids.short(request));
            print(format_args!(
                "{:<14} Left out by filters: {count}. See `horahora downloads filtered {id}`.",
                ""
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_channels_need_an_explicit_option() {
        let options = |follow, newest| RequestOptions { follow, newest, ..RequestOptions::default() };
        assert!(
            options(None, None).for_channels(false).is_none()
                && options(Some(false), None).for_channels(false).is_none()
        );
        let new = options(Some(true), None).for_channels(false).unwrap();
        assert!(
            new.only_new && new.options["since"].as_u64().is_some_and(|since| since % clock::DAY_MS == 0)
        );
        for (options, all) in
            [(options(Some(true), None), true), (options(None, None), true), (options(None, Some(3)), false)]
        {
            let wanted = options.for_channels(all).unwrap();
            assert!(!wanted.only_new && wanted.options["since"].is_null(), "{wanted:?}");
        }
    }
}
