//! Commands that read from a node and print the result.

use std::{io::IsTerminal, process::ExitCode, sync::Arc};

use anyhow::Result;
use horahora_api::types::{
    Items, Page,
    groups::NodeInfo,
    measures::Health,
    people::LoginLink,
    requests::{Inspected, Job, Request, Rests, State},
};
use horahora_ledger::{catalogue::Catalogue, feeds::Feeds};
use horahora_protocol::{Timestamp, VideoId};
use horahora_replication::verify as check;
use horahora_storage::{blobs::Blobs, db::Store, tables::Code};
use horahora_system::{clock, disk::size};
use horahora_user_actions::config::{Config, RunOptions};
use horahora_web_services::format::{import_left, step_name};
use serde_json::{Value, json};

pub(super) use super::terminal::progress;
use super::{
    Global, POLL_INTERVAL,
    client::{Client, node_key, offline_video_id},
    counted, labels, print,
    typed::{Typed, parse, word},
};

/// Waits until a request ends, and shows the progress. Returns the request.
pub(super) async fn wait_for(global: &Global, client: &Client, path: &str) -> Result<Typed<Request>> {
    let request = follow(client, path, global.json).await?;
    if global.json {
        print(&request);
    } else {
        for id in &request.videos {
            let in_path = id.parse::<VideoId>().map_or_else(|_| id.to_owned(), |id| id.in_path());
            print(format_args!("{id}  {}", client.url(&format!("/watch/{in_path}"))));
        }
    }
    Ok(request)
}

pub(super) async fn inspect(global: &Global, url: &str, offline: bool) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let found = client
        .get_as::<Inspected>(&format!("/api/v1/inspect?offline={offline}&url={}", in_query(url)))
        .await?;
    global.report(&found, &found.says);
    Ok(ExitCode::SUCCESS)
}

/// Start of the reason of a request whose list broke off.
const INCOMPLETE_LIST: &str = "The list is incomplete";

/// The state of a request as a word. Something that was left out makes it incomplete.
pub(super) fn state_of(request: &Request) -> String {
    // An import that lacks a file is never done, so its remaining entries are only notes.
    let has_gaps =
        request.counts.failures() > 0 || (request.left_out.is_some() && !request.url.starts_with("file:"));
    match request.state {
        _ if request.deleted => "deleted".to_owned(),
        State::Done if has_gaps => "incomplete".to_owned(),
        _ => word(&request.state),
    }
}

/// Polls a request until it ends, and shows the progress.
pub(super) async fn follow(client: &Client, path: &str, quiet: bool) -> Result<Typed<Request>> {
    let mut last = String::new();
    loop {
        let request = client.get_as::<Request>(path).await?;
        let (state, percent) = (&request.state, request.progress * 100.0);
        let what = request.reason.as_deref().or(request.name.as_deref()).unwrap_or_default();
        let left = request.import.filter(|left| left.seconds_left.is_some());
        let left = left.map(|left| format!("  {}", import_left(left.bytes_left, left.seconds_left)));
        let left = left.unwrap_or_default();
        let line = format!("{:<10} {percent:3.0} %  {what}{left}", labels::state(&state_of(&request)));
        if !quiet && line != last {
            progress(&line);
            last = line;
        }
        let soon = matches!(request.code, Some(Code::Transient | Code::Outage | Code::RateLimited));
        // Other waiting times can be days long, so the command ends and shows the reason.
        if !(matches!(state, State::Queued | State::Running) || (*state == State::Waiting && soon)) {
            end_progress(quiet);
            return Ok(request);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Keeps the last line of progress on a terminal, and continues below it.
pub(super) fn end_progress(quiet: bool) {
    if !quiet && std::io::stderr().is_terminal() {
        eprintln!();
    }
}

pub(super) async fn status(global: &Global) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let (node, jobs, requests) = (
        client.get_as::<NodeInfo>("/api/v1/node").await?,
        client.get_as::<Items<Value>>("/api/v1/jobs").await?,
        client.get_as::<Page<Value>>("/api/v1/requests").await?,
    );
    if global.json {
        print(json!({ "node": node, "jobs": jobs.items, "requests": requests.items }));
        return Ok(ExitCode::SUCCESS);
    }
    let (jobs, requests): (Items<Job>, Page<Request>) = (parse(&jobs.json)?, parse(&requests.json)?);
    let [name, id, version] = [&node.name, &node.node_id, &node.version];
    print(format_args!("{name} ({id}), horahora {version}"));
    for tool in &node.tools_status {
        let version = node.tools.get(&tool.name).and_then(Option::as_deref);
        let state = format!("{} {}", version.unwrap_or(&tool.state), tool.message);
        print(format_args!("  {:<8} {}", tool.name, state.trim_end()));
    }
    print(format_args!("  {:<8} {}", "sandbox", labels::sandbox(&node.confined)));
    print(format_args!("  {:<8} {}", "encoder", node.encoder));
    let nodes = node.connected;
    print(format_args!("{} connected", counted(nodes, "node", "nodes")));
    let rest = client.get_as::<Rests>("/api/v1/rest").await?;
    if rest.rests {
        let ends = match (rest.why.as_deref(), rest.until) {
            (Some("hours"), _) => " or until the quiet hours are over".to_owned(),
            (Some("month"), _) => {
                " or until next month, because the monthly data limit is reached".to_owned()
            }
            (_, Some(until)) => {
                let minute = clock::local(Timestamp(until)).ms / 60_000;
                format!(" or until {:02}:{:02}", minute / 60, minute % 60)
            }
            _ => String::new(),
        };
        print(format_args!("Paused until `horahora resume`{ends}. No new downloads or encoding."));
    }
    for Job { standing: job, own, .. } in &jobs.items {
        let step = own.as_ref().and_then(|own| own.doing.as_deref()).map(|doing| {
            let (name, amount) = doing.split_at(doing.find(", ").unwrap_or(doing.len()));
            step_name(name).unwrap_or_else(|| name.to_owned()) + amount
        });
        let why = step.as_deref().or(job.reason.as_deref()).unwrap_or_default();
        let (state, title) = (word(&job.state), own.as_ref().map_or("", |own| &own.title));
        print(format_args!("{:<14} {}  {title}  {why}", labels::state(&state), labels::job(&job.kind)));
    }
    let has_problem = |request: &&Request| match request.state {
        State::Done | State::Running | State::Queued => false,
        // The jobs above show why something waits, but not that a list has a gap.
        State::Waiting => request.reason.as_deref().unwrap_or_default().starts_with(INCOMPLETE_LIST),
        _ => true,
    };
    for request in requests.items.iter().filter(has_problem) {
        let (state, url, reason) =
            (word(&request.state), &request.url, request.reason.as_deref().unwrap_or_default());
        print(format_args!("{:<14} {url}  {reason}", labels::state(&state)));
    }
    // Followed sources are often older than the first page of requests.
    if requests.next.is_some()
        && let Ok(health) = client.get_as::<Health>("/api/v1/health").await
    {
        let findings = health.findings.iter();
        findings.filter(|one| one.title == "Followed sources").for_each(|one| print(&one.said));
    }
    Ok(ExitCode::SUCCESS)
}

pub(super) async fn id(global: &Global) -> Result<ExitCode> {
    let key = node_key(&global.data_dir())?;
    let id = key.node_id().to_string();
    let client = Client::new(global)?;
    let addresses = match client.get_as::<NodeInfo>("/api/v1/node").await {
        Ok(node) if node.node_id == id.as_str() => node.addresses.clone(),
        _ => Vec::new(),
    };
    if global.json {
        print(json!({ "node_id": id, "addresses": addresses }));
        return Ok(ExitCode::SUCCESS);
    }
    print(id);
    addresses.iter().for_each(print);
    Ok(ExitCode::SUCCESS)
}

pub(super) async fn login(global: &Global) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let response = client.post_as::<LoginLink>("/api/v1/login-links", &json!({})).await?;
    let link = client.url(&response.path);
    global.report(json!({ "login": link }), format_args!("One-time login link: {link}"));
    Ok(ExitCode::SUCCESS)
}

pub(super) async fn verify(global: &Global, video: Option<&str>, options: RunOptions) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let report = if client.is_named && client.answers().await {
        let video = match video {
            Some(video) => Some(client.video_id(video).await?),
            None => None,
        };
        let response = client.post("/api/v1/verify", &json!({ "video": video })).await?;
        serde_json::from_value(response)?
    } else {
        verify_directly(global, video, options).await?
    };
    if global.json {
        print(json!(report));
    } else {
        let check::Report { entries, manifests, blobs, bytes, strays, problems } = &report;
        problems.iter().for_each(print);
        let bytes = size(*bytes);
        print(format_args!(
            "{}, {}, {}, {bytes} checked",
            counted(entries, "entry", "entries"),
            counted(manifests, "manifest", "manifests"),
            counted(blobs, "blob", "blobs")
        ));
        print(format_args!(
            "{}, {}",
            counted(problems.len(), "problem", "problems"),
            counted(strays, "unreferenced blob", "unreferenced blobs")
        ));
    }
    Ok(if report.problems.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Opens the data folder directly. This works only if no node is running.
async fn verify_directly(global: &Global, video: Option<&str>, options: RunOptions) -> Result<check::Report> {
    let dir = global.data_dir();
    let key = Arc::new(node_key(&dir)?);
    let video = video.map(offline_video_id).transpose()?;
    let store = Store::open(&dir.join("db"))?;
    let bucket = Config::load(&dir, options)?.bucket;
    horahora_replication::own_disk::check_videos(&dir, Some(&store), bucket.is_some())?;
    let blobs = Blobs::open(&dir.join("blobs"))?.beside(bucket).await?;
    blobs.neighbours().register(key.node_id())?;
    let catalogue = Catalogue::open(store, blobs, &key).await?;
    let feeds = Feeds::open(key, catalogue.clone(), "").await?;
    Ok(check::verify(&catalogue, &feeds, video.as_ref()).await?)
}

pub(super) fn in_query(text: &str) -> impl std::fmt::Display {
    percent_encoding::utf8_percent_encode(text, percent_encoding::NON_ALPHANUMERIC)
}
