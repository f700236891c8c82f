//! `horahora archive`: requests videos by URL, from lists of links, or from subscriptions exported by other programs.

use std::{
    collections::HashSet,
    fs::File,
    io::{
        Read, {self},
    },
    path::{Path, PathBuf},
    process::ExitCode,
};

use anyhow::{Context, Result, bail};
use clap::Args;
use horahora_api::types::{
    requests::{Request, Requested, RequestedVideo, State},
    videos::VideoInFull,
};
use horahora_import_readers::{
    Channel, FileError, LinkFile, MAX_FILE_BYTES, Unpacker, is_media, read_link_file,
};
use horahora_protocol::filter::FilteredOptions;
use horahora_system::{tasks::spawn_blocking, tools};
use horahora_user_actions::config::{Config, RunOptions};
use horahora_web_services::services::{archiving::apply_options, space_check::wants_whole_list};
use serde_json::json;

use super::{
    Global,
    client::{Client, offline_video_id},
    counted,
    import::{skipped, unarchived},
    print,
    requests::RequestOptions,
    sharing::{Destination, with_group},
    show::wait_for,
    space_check,
    terminal::print_to_stderr,
    typed::{Typed, word},
};

/// Maximum number of ignored lines that are shown with their text. Further ones are listed by line number only.
const NAMED: usize = 20;
/// Exit status if some videos or entries of the requested lists are not archived, but nothing else failed.
const INCOMPLETE: u8 = 3;
/// Number of channel names that are shown before anything is requested.
const EXAMPLES: usize = 3;

#[derive(Debug, Args)]
pub(super) struct Archive {
    /// URLs of videos, playlists or channels, or video IDs such as sm9
    #[arg(required_unless_present = "from")]
    urls: Vec<String>,
    /// File with links: plain text, bookmarks, yt-dlp's download archive, or subscriptions of YouTube, NewPipe, FreeTube or a
    /// feed reader, also as a ZIP or tgz archive. "-" reads standard input
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
    /// With exported subscriptions: download all videos of the channels, not only those published from today on
    #[arg(long, requires = "from")]
    all: bool,
    /// Wait until everything is archived, and show the progress
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    destination: Destination,
    #[command(flatten)]
    wish: RequestOptions,
}

pub(super) async fn archive(global: &Global, args: &Archive, run: RunOptions) -> Result<ExitCode> {
    if let Some(advice) = args.urls.iter().find_map(|text| advice_for_path(text)) {
        bail!("{advice}");
    }
    let file = match &args.from {
        Some(path) => read(global, path, run).await?,
        None => LinkFile::default(),
    };
    let wish = args.wish.for_channels(args.all);
    if wish.is_none() && !file.channels.is_empty() {
        bail!("{}", ask_for_options(&file.channels));
    }
    let mut given = HashSet::new();
    let urls: Vec<_> = args.urls.iter().filter(|url| given.insert(url.as_str())).collect();
    let links = urls.into_iter().chain(file.links.iter().filter(|link| !given.contains(link.as_str())));
    let count = links.clone().count() + file.channels.len();
    let mut errors = left_out(&file.left_out);
    if count == 0 {
        errors.insert(0, "no links found".to_owned());
        bail!("{}", errors.join("\n"));
    }
    let client = Client::new(global)?;
    let group = args.destination.named(&client).await?;
    if apply_options(&args.wish.json(), FilteredOptions::default())
        .map_or(true, |all| wants_whole_list(&all.options))
    {
        let whole_channels = file.channels.iter().filter(|_| args.all).map(|channel| &channel.link);
        let planned: Vec<_> = links.clone().chain(whole_channels).collect();
        space_check::confirm(global, &client, &planned, group.as_deref()).await?;
    }
    let wish = wish.filter(|_| !file.channels.is_empty());
    let known = if wish.as_ref().is_some_and(|wish| wish.only_new) {
        requested(&client, group.as_deref()).await?
    } else {
        HashSet::new()
    };
    let channels = file.channels.iter().map(|channel| {
        // An earlier request without a date limit stays unlimited.
        let wish = wish.as_ref().filter(|_| !known.contains(&channel.link));
        (&channel.link, wish.map_or_else(|| args.wish.json(), |wish| wish.options.clone()))
    });
    // A history has hundreds of thousands of links, so only the ids of the responses are kept.
    let mut ids = Vec::new();
    let mut notices = HashSet::new();
    for (url, options) in links.map(|link| (link, args.wish.json())).chain(channels) {
        let is_personal = file.is_history && !given.contains(url.as_str());
        let body =
            with_group(json!({ "url": url, "personal": is_personal, "options": options }), group.as_deref());
        let response = client.post_as::<Requested>("/api/v1/requests", &body).await;
        let notice = response.as_ref().ok().and_then(|response| response.notice.clone());
        notice
            .filter(|notice| notices.insert(notice.clone()))
            .iter()
            .for_each(|notice| print_to_stderr(format_args!("{notice}\n")));
        match response {
            Ok(response) if global.json && !args.wait => print(&response),
            Ok(response) => ids.push(response.id.clone()),
            Err(error) if count == 1 && errors.is_empty() => return Err(error),
            // Continue with the other links.
            Err(error) => errors.push(format!("{url}: {error:#}")),
        }
    }
    if let Some(id) = ids.first() {
        args.destination.warn_if_public(global, &client, id).await;
    }
    let mut missing = Vec::new();
    if args.wait {
        for id in &ids {
            let path = format!("/api/v1/requests/{id}");
            match wait(global, &client, &path).await {
                Ok((request, lines)) => {
                    missing.extend(lines);
                    let state = word(&request.state);
                    let code = word(request.code);
                    let reason = request.reason.as_deref().unwrap_or_default();
                    if state != "done" {
                        let offer = super::recover::offer(&client, &request).await;
                        errors.push(format!("{}: {reason} ({code}){offer}", super::labels::state(&state)));
                    }
                }
                Err(error) => errors.push(format!("{error:#}")),
            }
        }
    } else if !global.json {
        print_result(ids.len(), &file, args);
    }
    if !global.json {
        missing.iter().for_each(print);
    }
    match (errors.is_empty(), missing.is_empty()) {
        (true, true) => Ok(ExitCode::SUCCESS),
        (true, false) => Ok(ExitCode::from(INCOMPLETE)),
        (false, _) => bail!("{}", errors.join("\n")),
    }
}

/// The right command for an argument that is a file or folder. A video ID wins over a folder with its name.
fn advice_for_path(text: &str) -> Option<String> {
    let path = Path::new(text);
    if !path.exists() || offline_video_id(text).is_ok() {
        return None;
    }
    let has_videos = path.is_dir() || is_media(text) || super::car::is_car(path);
    let (purpose, command) =
        if has_videos { ("add it", "import") } else { ("download its links", "archive --from") };
    let (kind, quoted) = (if path.is_dir() { "folder" } else { "file" }, text.replace('\'', r"'\''"));
    Some(format!("{text} is a {kind}, not a link. To {purpose}, run: horahora {command} '{quoted}'"))
}

/// Waits for a request. Returns it, and a line for each video that is missing.
async fn wait(global: &Global, client: &Client, path: &str) -> Result<(Typed<Request>, Vec<String>)> {
    let request = wait_for(global, client, path).await?;

    let is_list = request.count > 1;
    let has_gaps = is_list && request.counts.failed + request.counts.waiting > 0;
    let videos =
        if has_gaps { client.all::<RequestedVideo>(&format!("{path}/videos")).await? } else { Vec::new() };
    if request.count == 1 && request.state == State::Done && !global.json {
        print_missing_parts(client, path).await?;
    }
    let lines = not_archived(&request, &videos);
    Ok((request, lines))
}

/// Names the parts that the video of a request lacks. They do not change the exit status, because the node retries them.
async fn print_missing_parts(client: &Client, request_path: &str) -> Result<()> {
    for video in client.all::<RequestedVideo>(&format!("{request_path}/videos")).await? {
        let Ok(id) = video.id.parse::<horahora_protocol::VideoId>() else { continue };
        let details = client.get_as::<VideoInFull>(&format!("/api/v1/videos/{}", id.in_path())).await?;
        for part in &details.more.missing_parts {
            print(format_args!("still missing: {}", part.reason.replace(char::is_control, " ")));
        }
    }
    Ok(())
}

/// One line with the reason for each video and entry of a list that is not archived.
fn not_archived(request: &Request, videos: &[Typed<RequestedVideo>]) -> Vec<String> {
    let (entries, more) = skipped(request);
    let more = (more > 0).then(|| {
        let entries = counted(more, "more entry", "more entries");
        format!("not archived: {entries} of {}", request.url)
    });
    unarchived(videos)
        .chain(entries)
        .map(|(name, why)| format!("not archived: {name}: {why}"))
        .chain(more)
        .collect()
}

fn print_result(requested: usize, file: &LinkFile, args: &Archive) {
    print(format_args!(
        "{} added. `horahora downloads` shows the progress.",
        counted(requested, "download", "downloads")
    ));
    if args.wish.for_channels(args.all).is_some_and(|options| options.only_new) && !file.channels.is_empty() {
        print(
            "Only videos published from today on are archived. Add --all to download earlier ones as well.",
        );
    }
    if file.titles > 0 {
        print(format_args!("Ignored lines that look like titles of links: {}.", file.titles));
    }
    file.notes.iter().for_each(print);
}

/// The error message that asks which videos of subscribed channels to request.
fn ask_for_options(channels: &[Channel]) -> String {
    let names: Vec<_> = channels.iter().take(EXAMPLES).map(|channel| channel.name.as_str()).collect();
    let more = if channels.len() > EXAMPLES { ", …" } else { "" };
    let (count, names) = (counted(channels.len(), "channel", "channels"), names.join(", "));
    format!(
        "the file contains subscriptions to {count} ({names}{more}). Nothing was added yet. Add `--follow` to archive videos \
         published from today on, `--all` for all videos, `--newest N` for the newest N of each channel, or `--since DATE`"
    )
}

/// URLs that already have a request in a group.
async fn requested(client: &Client, group: Option<&str>) -> Result<HashSet<String>> {
    let all = client.all::<Request>("/api/v1/requests").await?;
    // Without a group's id, the node chooses the group.
    let id = group.filter(|group| group.parse::<horahora_protocol::Cid>().is_ok());
    let ours = all.iter().filter(|request| id.is_none_or(|id| request.group == id));
    Ok(ours.map(|request| request.url.clone()).collect())
}

pub(super) async fn read(global: &Global, path: &Path, run: RunOptions) -> Result<LinkFile> {
    // Only databases need the tools, so a wrong configuration does not stop other files.
    let tools = Config::load(&global.data_dir(), run).ok().and_then(|config| tools::find(&config.tools_dir));
    let python = tools.map_or_else(|| "python3".into(), |tools| tools.python);
    let (unpacker, owned) =
        (Unpacker { python: Some(python), folder: std::env::temp_dir() }, path.to_owned());
    let read = spawn_blocking(move || read_link_file(open(&owned)?, &unpacker)).await?;
    let name = if path == Path::new("-") { "standard input".into() } else { path.to_string_lossy() };
    read.with_context(|| format!("could not read {name}"))
}

/// Opens a file. Pipes are copied to a temporary file, because the list of a ZIP archive is at its end.
fn open(path: &Path) -> Result<File, FileError> {
    let pipe: Box<dyn Read> = if path == Path::new("-") {
        Box::new(io::stdin())
    } else {
        let file = File::open(path)?;
        if file.metadata()?.is_file() {
            return Ok(file);
        }
        Box::new(file)
    };
    let mut copy = tempfile::tempfile().map_err(FileError::Io)?;
    if io::copy(&mut pipe.take(MAX_FILE_BYTES + 1), &mut copy)? > MAX_FILE_BYTES {
        return Err(FileError::TooLarge);
    }
    Ok(copy)
}

/// Lists the ignored lines of a file: the first ones with their text, the others by line number.
fn left_out(places: &[String]) -> Vec<String> {
    let (named, rest) = places.split_at(places.len().min(NAMED));
    let mut listed = named.to_vec();
    if !rest.is_empty() {
        let lines = rest.iter().map(|place| place.split([',', ':']).next().unwrap_or(place));
        listed.push(format!("also ignored: {}", lines.collect::<Vec<_>>().join(", ")));
    }
    listed
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::typed::sample;

    #[test]
    fn channels_are_requested_only_with_an_explicit_option() {
        let channel = |name: &str| Channel { link: "https://a.example/".to_owned(), name: name.to_owned() };
        let message = ask_for_options(&["A", "B", "C", "D"].map(channel));
        assert!(message.contains("4 channels (A, B, C, …)") && message.contains("--follow"), "{message}");
        assert!(ask_for_options(&[channel("A")]).contains("1 channel (A)"));
    }

    #[test]
    fn missing_entries_of_a_list_are_named() {
        let first = json!([{ "name": "entry 3", "reason": "it has no address" }]);
        let request = json!({ "url": "https://a.example/", "left_out": { "count": 4, "first": first } });
        let lines = [
            "not archived: entry 3: it has no address",
            "not archived: 3 more entries of https://a.example/",
        ];
        assert_eq!(not_archived(&sample(&request), &[]), lines);
        let videos = [
            json!({ "title": "A", "state": "done" }),
            json!({ "title": "B", "state": "gone", "reason": "It was deleted." }),
        ];
        assert_eq!(
            not_archived(&Request::default(), &videos.map(|video| sample(&video))),
            ["not archived: B: It was deleted."]
        );
    }

    #[test]
    fn files_and_folders_lead_to_their_commands() {
        let dir = tempfile::tempdir().unwrap();
        for (name, command) in [("a b.mp4", "horahora import '"), ("links.txt", "horahora archive --from '")]
        {
            let path = dir.path().join(name);
            std::fs::write(&path, "x").unwrap();
            assert!(advice_for_path(path.to_str().unwrap()).unwrap().contains(command));
        }
        assert!(advice_for_path(dir.path().to_str().unwrap()).unwrap().contains("horahora import"));
        assert_eq!(advice_for_path("https://a.example/a.mp4"), None);
    }

    #[test]
    fn every_ignored_line_is_listed() {
        let places: Vec<_> = (1..=22).map(|line| format!("line {line}, x: not a link")).collect();
        let listed = left_out(&places);
        assert_eq!((listed.len(), listed[20].as_str()), (21, "also ignored: line 21, line 22"));
        assert_eq!(left_out(&places[..1]), ["line 1, x: not a link"]);
    }
}
