//! Commands that read from a node and print the result.

use std::{
    io::{IsTerminal, Write},
    process::ExitCode,
    sync::Arc,
};

use anyhow::Result;
use horahora_app::config::{Config, RunOptions};
use horahora_http::format::step_name;
use horahora_ledger::{catalogue::Catalogue, feeds::Feeds};
use horahora_protocol::{Timestamp, VideoId};
use horahora_replication::verify as check;
use horahora_storage::{blobs::Blobs, db::Store};
use horahora_system::{clock, disk::size};
use serde_json::{Value, json};

use super::{
    Global, POLL_INTERVAL,
    client::{Client, node_key, offline_video_id},
    counted, labels, print,
};

/// Waits until a request ends, and shows the progress. Returns the request.
pub(super) async fn wait_for(global: &Global, client: &Client, path: &str) -> Result<Value> {
    let request = follow(client, path, global.json).await?;
    if global.json {
        print(&request);
    } else {
        for video in items(&request["videos"]) {
            let id = text(video);
            let in_path = id.parse::<VideoId>().map_or_else(|_| id.to_owned(), |id| id.in_path());
            print(format_args!("{id}  {}", client.url(&format!("/watch/{in_path}"))));
        }
    }
    Ok(request)
}

pub(super) async fn inspect(global: &Global, url: &str, offline: bool) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let found = client.get(&format!("/api/v1/inspect?offline={offline}&url={}", in_query(url))).await?;
    global.report(&found, text(&found["says"]));
    Ok(ExitCode::SUCCESS)
}

/// Start of the reason of a request whose list broke off.
const INCOMPLETE_LIST: &str = "The list is incomplete";

/// The state of a request as a word. Something that was left out makes it incomplete.
pub(super) fn state_of(request: &Value) -> &str {
    let has_gaps = request["counts"]["failed"].as_u64().is_some_and(|failed| failed > 0)
        || request["left_out"].is_object();
    match text(&request["state"]) {
        "done" if has_gaps => "incomplete",
        state => state,
    }
}

/// Polls a request until it ends, and shows the progress.
pub(super) async fn follow(client: &Client, path: &str, quiet: bool) -> Result<Value> {
    let mut last = String::new();
    loop {
        let request = client.get(path).await?;
        let (state, percent) = (text(&request["state"]), request["progress"].as_f64().unwrap_or(0.0) * 100.0);
        let what = request["reason"].as_str().or(request["name"].as_str()).unwrap_or_default();
        let line = format!("{:<10} {percent:3.0} %  {what}", labels::state(state_of(&request)));
        if !quiet && line != last {
            progress(&line);
            last = line;
        }
        let soon = matches!(text(&request["code"]), "transient" | "rate_limited");
        // Other waiting times can be days long, so the command ends and shows the reason.
        if !(matches!(state, "queued" | "running") || (state == "waiting" && soon)) {
            end_progress(quiet);
            return Ok(request);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Shows a line that replaces the previous one on a terminal. In other outputs, each line is kept.
pub(super) fn progress(line: &str) {
    let mut out = std::io::stderr();
    let _ = if out.is_terminal() { write!(out, "\r\x1b[K{line}") } else { writeln!(out, "{line}") };
    let _ = out.flush();
}

/// Keeps the last line of progress on a terminal, and continues below it.
pub(super) fn end_progress(quiet: bool) {
    if !quiet && std::io::stderr().is_terminal() {
        let _ = writeln!(std::io::stderr());
    }
}

pub(super) async fn status(global: &Global) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let (node, jobs, requests) = (
        client.get("/api/v1/node").await?,
        client.get("/api/v1/jobs").await?,
        client.get("/api/v1/requests").await?,
    );
    if global.json {
        print(json!({ "node": node, "jobs": jobs["items"], "requests": requests["items"] }));
        return Ok(ExitCode::SUCCESS);
    }
    let [name, id, version] = ["name", "node_id", "version"].map(|key| text(&node[key]));
    print(format_args!("{name} ({id}), horahora {version}"));
    for tool in items(&node["tools_status"]) {
        let version = node["tools"][text(&tool["name"])].as_str();
        let state = version
            .map_or_else(|| format!("{} {}", text(&tool["state"]), text(&tool["message"])), str::to_owned);
        print(format_args!("  {:<8} {state}", text(&tool["name"])));
    }
    print(format_args!("  {:<8} {}", "sandbox", labels::sandbox(text(&node["confined"]))));
    print(format_args!("  {:<8} {}", "encoder", text(&node["encoder"])));
    let nodes = node["connected"].as_u64().unwrap_or_default();
    print(format_args!("{} connected", counted(nodes, "node", "nodes")));
    let rest = client.get("/api/v1/rest").await?;
    if rest["rests"] == true {
        let ends = match (rest["why"].as_str(), rest["until"].as_u64()) {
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
    for job in items(&jobs["items"]) {
        let step = job["doing"].as_str().map(|doing| {
            let (name, amount) = doing.split_at(doing.find(", ").unwrap_or(doing.len()));
            step_name(name).unwrap_or_else(|| name.to_owned()) + amount
        });
        let why = step.as_deref().or(job["reason"].as_str()).unwrap_or_default();
        let [state, kind, title] = ["state", "kind", "title"].map(|key| text(&job[key]));
        print(format_args!("{:<14} {}  {title}  {why}", labels::state(state), labels::job(kind)));
    }
    let has_problem = |request: &&Value| match text(&request["state"]) {
        "done" | "running" | "queued" => false,
        // The jobs above show why something waits, but not that a list has a gap.
        "waiting" => text(&request["reason"]).starts_with(INCOMPLETE_LIST),
        _ => true,
    };
    for request in requests["items"].as_array().into_iter().flatten().filter(has_problem) {
        let [state, url, reason] = ["state", "url", "reason"].map(|key| text(&request[key]));
        print(format_args!("{:<14} {url}  {reason}", labels::state(state)));
    }
    // Followed sources are often older than the first page of requests.
    if !requests["next"].is_null()
        && let Ok(health) = client.get("/api/v1/health").await
    {
        let findings = health["findings"].as_array().into_iter().flatten();
        findings.filter(|one| one["title"] == "Followed sources").for_each(|one| print(text(&one["said"])));
    }
    Ok(ExitCode::SUCCESS)
}

pub(super) async fn id(global: &Global) -> Result<ExitCode> {
    let key = node_key(&global.data_dir())?;
    let id = key.node_id().to_string();
    let client = Client::new(global)?;
    let addresses = match client.get("/api/v1/node").await {
        Ok(node) if node["node_id"] == id.as_str() => node["addresses"].clone(),
        _ => json!([]),
    };
    if global.json {
        print(json!({ "node_id": id, "addresses": addresses }));
        return Ok(ExitCode::SUCCESS);
    }
    print(id);
    addresses.as_array().into_iter().flatten().for_each(|address| print(text(address)));
    Ok(ExitCode::SUCCESS)
}

pub(super) async fn login(global: &Global) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let response = client.post("/api/v1/login-links", &json!({})).await?;
    let link = client.url(text(&response["path"]));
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
    let catalogue = Catalogue::open(store.clone(), blobs.clone(), &key).await?;
    let feeds = Feeds::open(key, catalogue, "").await?;
    Ok(check::verify(&store, &blobs, &feeds, video.as_ref()).await?)
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The elements of a JSON array. Empty for any other value.
pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// Formats a JSON number of bytes.
pub(super) fn size_of(bytes: &Value) -> String {
    size(bytes.as_u64().unwrap_or(0))
}

pub(super) fn in_query(text: &str) -> impl std::fmt::Display {
    percent_encoding::utf8_percent_encode(text, percent_encoding::NON_ALPHANUMERIC)
}
