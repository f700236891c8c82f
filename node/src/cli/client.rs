//! HTTP client for the API of a running node. It uses the token from the data folder.

use std::{
    fs, io,
    ops::Range,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, bail};
use bytes::Bytes;
use futures::TryStreamExt;
use horahora_api::types::{Page, videos::Found};
use horahora_protocol::{NodeKey, VideoId};
use horahora_sources::sites;
use horahora_system::{boxed, identity};
use horahora_user_actions::config::SERVICE_DIR;
use horahora_web_services::error::Problem;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;
use tokio_util::io::ReaderStream;

use super::{
    Global, POLL_INTERVAL,
    show::in_query,
    typed::{Typed, parse},
};
use crate::node::{ADDRESS_FILE, RESTART_FILE};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Timeout for connecting. Requests have none: verifying takes as long as reading all stored data.
const CONNECT: Duration = Duration::from_secs(5);

/// Longest wait for a node that restarts itself.
const RESTART: Duration = Duration::from_secs(120);

/// Size in bytes of the chunks in which a file is sent.
const PIECE: usize = 1 << 20;

/// An error response of the node.
#[derive(Debug, thiserror::Error)]
#[error("{message} ({code})")]
pub(super) struct Refused {
    pub(super) code: String,
    message: String,
}

impl Refused {
    pub(super) fn of(problem: Option<Problem>) -> Self {
        match problem {
            Some(Problem { code, message }) => Self { code, message },
            None => Self {
                code: "?".to_owned(),
                message: "the node refused the request without a reason".to_owned(),
            },
        }
    }
}

#[derive(Debug)]
pub(super) struct Client {
    http: reqwest::Client,
    /// Whether the node was chosen with `--api` or uses the data folder.
    pub(super) is_named: bool,
    base: String,
    /// The data folder.
    dir: PathBuf,
    /// The reason why no node can be reached, if it is known before the first request.
    unavailable: Option<String>,
}

impl Client {
    /// Creates a client for the node that `--api` names, or else for the one that uses the data folder.
    pub(super) fn new(global: &Global) -> Result<Self> {
        let dir = global.data_dir();
        let read = fs::read_to_string(dir.join(ADDRESS_FILE));
        let unavailable = match &read {
            _ if global.api.is_some() => None,
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Some(format!(
                "no permission to read {}: run the command as the owner of this folder, or with sudo",
                dir.display()
            )),
            // If no folder was given, any node on this computer may be meant.
            Err(_) if global.data_dir.is_some() || dir == Path::new(SERVICE_DIR) => Some(format!(
                "no node is running in {}; start it with `{}`, or choose another node with --api",
                dir.display(),
                start(&dir)
            )),
            _ => None,
        };
        let running = read.ok();
        let is_named = global.api.is_some() || running.is_some();
        let base = global.api.clone().or(running).unwrap_or_else(|| "http://127.0.0.1:8080".to_owned());
        let mut builder = reqwest::Client::builder().connect_timeout(CONNECT).no_proxy();
        if global.api.is_none() && base.starts_with("http://") {
            // Reading the system's certificates takes longer than most commands.
            builder = builder.tls_certs_only([]);
        }
        let http = builder.build()?;
        Ok(Self { http, is_named, base: base.trim().trim_end_matches('/').to_owned(), dir, unavailable })
    }

    /// Whether the node responds.
    pub(super) async fn answers(&self) -> bool {
        let request = self.http.get(format!("{}/healthz", self.base)).send().await;
        self.unavailable.is_none() && request.is_ok_and(|response| response.status().is_success())
    }

    pub(super) fn url(&self, path: &str) -> String {
        format!("{}{path}", self.base)
    }

    pub(super) async fn get(&self, path: &str) -> Result<Value> {
        self.send(self.http.get(self.url(path))).await
    }

    pub(super) async fn get_as<T: DeserializeOwned>(&self, path: &str) -> Result<Typed<T>> {
        Typed::new(self.get(path).await?)
    }

    pub(super) async fn post_as<T: DeserializeOwned>(&self, path: &str, body: &Value) -> Result<Typed<T>> {
        Typed::new(self.post(path, body).await?)
    }

    /// The video that a link or an ID names. The node finds it, unless the text is a full ID.
    pub(super) async fn video_id(&self, text: &str) -> Result<VideoId> {
        if let Some(id) = full_id(text) {
            return Ok(id);
        }
        let found = self.get_as::<Found>(&format!("/api/v1/search?limit=1&q={}", in_query(text))).await?;
        offline_video_id(found.video.as_deref().unwrap_or(text))
    }

    /// The videos that several links or IDs name.
    pub(super) async fn video_ids(&self, texts: &[String]) -> Result<Vec<VideoId>> {
        let mut ids = Vec::new();
        for text in texts {
            ids.push(self.video_id(text).await?);
        }
        Ok(ids)
    }

    /// Fetches all pages of a list.
    pub(super) async fn all<T: DeserializeOwned>(&self, path: &str) -> Result<Vec<Typed<T>>> {
        self.all_pages(path).await?.into_iter().map(Typed::new).collect()
    }

    async fn all_pages(&self, path: &str) -> Result<Vec<Value>> {
        let (mut all, mut after) = (Vec::new(), String::new());
        loop {
            let separator = if path.contains('?') { '&' } else { '?' };
            let page: Page<Value> = parse(&self.get(&format!("{path}{separator}limit=200{after}")).await?)?;
            all.extend(page.items);
            match page.next {
                Some(next) => after = format!("&after={next}"),
                None => return Ok(all),
            }
        }
    }

    pub(super) async fn post(&self, path: &str, body: &Value) -> Result<Value> {
        self.send(self.http.post(self.url(path)).json(body)).await
    }

    pub(super) async fn delete(&self, path: &str) -> Result<Value> {
        self.delete_with(path, &serde_json::json!({})).await
    }

    pub(super) async fn delete_with(&self, path: &str, body: &Value) -> Result<Value> {
        self.send(self.http.delete(self.url(path)).json(body)).await
    }

    /// Fetches a response as a stream.
    pub(super) async fn stream(&self, path: &str) -> Result<reqwest::Response> {
        let response = self.ask(self.http.get(self.url(path))).await?;
        response.error_for_status().context("the node refused the request")
    }

    /// Fetches the bytes at a path, or only a range of them.
    pub(super) async fn bytes(&self, path: &str, range: Option<Range<u64>>) -> Result<Bytes> {
        let range = range.map(|range| format!("bytes={}-{}", range.start, range.end.saturating_sub(1)));
        let request = self.http.get(self.url(path));
        let response =
            self.ask(range.into_iter().fold(request, |asked, range| asked.header("range", range))).await?;
        if response.status().is_success() {
            return Ok(response.bytes().await?);
        }
        let body = response.json().await.unwrap_or_default();
        Err(Refused::of(parse(&body).ok()).into())
    }

    /// Sends a file of this media type. `sent` is called with the number of bytes sent so far.
    pub(super) async fn send_file(
        &self,
        path: &str,
        media_type: &str,
        file: tokio::fs::File,
        mut sent: impl FnMut(u64) + Send + 'static,
    ) -> Result<Value> {
        let mut bytes = 0;
        let pieces = ReaderStream::with_capacity(file, PIECE).inspect_ok(move |piece| {
            bytes += piece.len() as u64;
            sent(bytes);
        });
        let request = self.http.post(self.url(path)).header("content-type", media_type);
        self.send(request.body(reqwest::Body::wrap_stream(pieces))).await
    }

    async fn ask(&self, mut request: reqwest::RequestBuilder) -> Result<reqwest::Response> {
        if let Some(why) = &self.unavailable {
            bail!("{why}");
        }
        let no_response = || {
            format!(
                "no node responds at {}; start one with `horahora run`, or choose another node with --api",
                self.base
            )
        };
        let mut is_waiting = false;
        loop {
            // A restore can replace the token.
            let token = fs::read_to_string(self.dir.join("api-token")).unwrap_or_default();
            let again = request.try_clone();
            let sent = request.bearer_auth(token.trim()).send().await;
            // A node that restarts answers each change that it has begun, and asks to repeat the others.
            let may_repeat = sent
                .as_ref()
                .map_or(true, |response| response.headers().contains_key(reqwest::header::RETRY_AFTER));
            match (sent, again) {
                (_, Some(again)) if may_repeat && self.is_restarting() => request = again,
                // The rest of the error chain repeats the same reason.
                (Err(error), _) if error.is_connect() => bail!("{}", no_response()),
                (response, _) => return response.with_context(no_response),
            }
            if !is_waiting {
                is_waiting = true;
                eprintln!("Waiting up to {} s for the node to restart.", RESTART.as_secs());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    fn is_restarting(&self) -> bool {
        let since = fs::metadata(self.dir.join(RESTART_FILE)).and_then(|file| file.modified());
        since.is_ok_and(|since| since.elapsed().is_ok_and(|age| age < RESTART))
    }

    #[boxed]
    async fn send(&self, request: reqwest::RequestBuilder) -> Result<Value> {
        let response = self.ask(request).await?;
        let status = response.status();
        if status == reqwest::StatusCode::NO_CONTENT {
            return Ok(Value::Null);
        }
        let body: Value =
            response.json().await.context("the response is not JSON; check the URL given with --api")?;
        if status.is_success() {
            return Ok(body);
        }
        let mut refused = Refused::of(parse(&body).ok());
        // A node of another version refuses the routes and fields that it lacks.
        if matches!(status.as_u16(), 400 | 404 | 405 | 422)
            && let Some(version) = self.node_version().await.filter(|version| version != VERSION)
        {
            refused.message = format!(
                "{} The node runs version {version} and this command is version {VERSION}; restart the node after an \
                 upgrade, or use the node's own program",
                refused.message
            );
        }
        Err(refused.into())
    }

    async fn node_version(&self) -> Option<String> {
        #[derive(Deserialize)]
        struct Node {
            version: String,
        }
        // The other fields may differ between versions.
        let response = self.ask(self.http.get(self.url("/api/v1/node"))).await.ok()?;
        Some(response.json::<Node>().await.ok()?.version)
    }
}

/// The video that a link or an ID names, as far as the text alone shows it.
pub(super) fn offline_video_id(text: &str) -> Result<VideoId> {
    full_id(text).or_else(|| sites::of_text(text)).with_context(|| {
        format!("could not find a video for {text}; use its link, or an ID such as sm9 or niconico:sm9")
    })
}

/// Reads `site:id`. A link has the same form, with its scheme as the site.
fn full_id(text: &str) -> Option<VideoId> {
    text.trim().parse().ok().filter(|_| !text.contains("://"))
}

/// The command that starts the node of a data folder.
pub(super) fn start(dir: &Path) -> String {
    if dir == Path::new(SERVICE_DIR) {
        "sudo systemctl start horahora".to_owned()
    } else {
        format!("horahora --data-dir {} run", dir.display())
    }
}

/// The key of the node that uses the data folder.
pub(super) fn node_key(dir: &Path) -> Result<NodeKey> {
    if !is_data_dir(dir) {
        bail!("{} is not the data folder of a node; choose it with --data-dir", dir.display());
    }
    identity::load(&dir.join("identity.key"))
}

/// Whether the folder is the data folder of a node.
pub(super) fn is_data_dir(dir: &Path) -> bool {
    dir.join("identity.key").exists()
}
