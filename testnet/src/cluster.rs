//! Real nodes: processes on loopback with temporary data folders and one shared tools folder.

use std::{
    fs,
    io::ErrorKind,
    path::{Path, PathBuf},
    process::{Output, Stdio},
    time::Duration,
};

use anyhow::{Context, Result, anyhow, bail, ensure};
use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::{
    cpu_time::CpuTime,
    fixture::{Fixture, Media},
    s3,
    wait::{self, Condition},
};

/// A node that keeps finishing jobs gets this many times the [`deadline`].
const MAX_DEADLINES: u32 = 5;
/// Maximum time to install the tools, which downloads about 200 MB.
const INSTALL: Duration = Duration::from_secs(900);
/// Well below the 90 s after which a node closes an idle connection. A request that meets the closing would fail.
const POOL_IDLE_TIMEOUT: Duration = Duration::from_secs(30);
const RESTART_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Options of the test nodes unless a test sets others: a listen address and a name.
const DEFAULTS: [[&str; 2]; 2] = [["--listen", "/ip4/127.0.0.1/tcp/0"], ["--name", "testnode"]];
/// Environment that keeps a node away from the real router and public STUN servers. `--stun-servers` overrides it.
pub const NO_ROUTER_OR_STUN: [(&str, &str); 2] =
    [("HORAHORA_NO_PORT_MAPPING", "true"), ("HORAHORA_STUN_SERVERS", "none")];

/// Option for a node that gets none of the choices which the other test nodes get: `publish`, visitors, `hide_adult` and a
/// failure domain.
pub const PRODUCT_DEFAULTS: &str = "--with-product-defaults";

/// Options for a test in which visitors or followers see uploads and other personal videos.
pub const PUBLISH_ALL: &str = "--publish=everything";

/// Option for a test of the lower resolutions that are encoded in advance.
pub const IN_ADVANCE: &str = "--transcode=in-advance";

/// Option for a node whose step limits are tiny, so that a few videos cross them. A seed follows the `=`.
pub const TINY_LIMITS: &str = "--with-tiny-limits=";

/// Option for a node that logs its own details, and the bytes of each message that it receives.
pub const LOG_MESSAGES: &str = "--with-message-log";
const MESSAGE_LOG: &str = "info,horahora=debug,horahora_net::codec=trace";

/// A node's data folder.
#[derive(Debug)]
enum Data {
    /// Deleted with the node.
    Temporary(TempDir),
    /// Kept.
    Kept(PathBuf),
}

/// A node under test. Dropping it ends its process.
#[derive(Debug)]
pub struct Node {
    /// Declared before the process, so that it is dropped first.
    cpu_time: Option<CpuTime>,
    child: Option<Child>,
    data: Data,
    options: Vec<String>,
    http: reqwest::Client,
    base: String,
    token: String,
    /// The one-time login link that the node printed at its last start.
    pub login: String,
}

/// Maximum time for one step: two minutes in a test, and longer in benchmarks and fault tests. `HORAHORA_DEADLINE_S` changes it.
#[must_use]
pub fn deadline() -> Duration {
    let is_test = std::env::current_exe().is_ok_and(|exe| profile_of_test(&exe).is_some());
    let given = std::env::var("HORAHORA_DEADLINE_S").ok().and_then(|seconds| seconds.parse().ok());
    Duration::from_secs(given.unwrap_or(if is_test { 120 } else { 3_600 }))
}

/// Folder in the build folder for files that the tests share between runs.
///
/// # Errors
/// When the test does not run in a target folder of cargo.
pub fn shared_dir() -> Result<PathBuf> {
    let target = target_dir()?;
    let dir = target.parent().context("the target folder has a parent")?.join("testnet");
    fs::create_dir_all(&dir)?;
    Ok(dir)
}

/// Path of the program `horahora` next to this test.
///
/// # Errors
/// When the program was not built.
pub fn binary() -> Result<PathBuf> {
    let path = target_dir()?.join("horahora");
    ensure!(path.exists(), "{} is missing: run `cargo build --workspace` first", path.display());
    Ok(path)
}

fn target_dir() -> Result<PathBuf> {
    let exe = std::env::current_exe()?;
    Ok(profile_of_test(&exe).or(exe.parent()).context("a program is in a folder")?.to_owned())
}

/// Cargo puts a test into `PROFILE/build/PACKAGE/HASH/out`, and a program into `PROFILE`.
fn profile_of_test(exe: &Path) -> Option<&Path> {
    exe.ancestors().nth(4).filter(|dir| dir.ends_with("build"))?.parent()
}

/// Tools that all tests share: Python with yt-dlp, ffmpeg and ffprobe. A node installs them if they are missing.
///
/// # Errors
/// When they cannot be installed.
pub async fn tools() -> Result<horahora_system::tools::Toolset> {
    let dir = shared_dir()?.join("tools");
    if let Some(found) = horahora_system::tools::find(&dir) {
        return Ok(found);
    }
    let node = Node::start(&[]).await?;
    node.until_within(INSTALL, "the tools are installed", async || {
        Ok(node.get_as_admin("/api/v1/node").await?["tools"]["ffprobe"].is_string())
    })
    .await?;
    horahora_system::tools::find(&dir).context("the node said that it installed the tools")
}

/// Starts the made-up sites, and creates their samples if necessary.
///
/// # Errors
/// When the samples cannot be created.
pub async fn fixture() -> Result<Fixture> {
    Fixture::start(&Media::prepare(&shared_dir()?.join("media"), &tools().await?.ffmpeg).await?).await
}

/// Folder with the samples: videos, audio files and streams. Creates them if they are missing.
///
/// # Errors
/// When they cannot be created.
pub async fn samples() -> Result<PathBuf> {
    let media = Media::prepare(&shared_dir()?.join("media"), &tools().await?.ffmpeg).await?;
    Ok(media.folder().to_owned())
}

impl Node {
    /// Starts a node that can reach the made-up sites.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn at(fixture: &Fixture) -> Result<Self> {
        Self::at_with(fixture, &[]).await
    }

    /// The same with more options of `run`.
    pub async fn at_with(fixture: &Fixture, options: &[&str]) -> Result<Self> {
        let args = format!("--ytdlp-args={}", fixture.ytdlp_args());
        Self::start(&[&["--allow-private-sources", "--proxy", &fixture.proxy(), &args], options].concat())
            .await
    }

    /// The same with [`PUBLISH_ALL`].
    ///
    /// # Errors
    /// When the node does not start.
    pub async fn publishing_all(fixture: &Fixture) -> Result<Self> {
        Self::at_with(fixture, &[PUBLISH_ALL]).await
    }

    /// Starts a node that can reach the made-up sites, and has no request limit for YouTube.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn at_youtube(fixture: &Fixture) -> Result<Self> {
        Self::at_youtube_with(fixture, "", &[]).await
    }

    /// The same with more lines for the section `[sites."youtube.com"]` of config.toml, and more options of `run`.
    /// `--ytdlp-args=…` adds to the arguments that the made-up sites need.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn at_youtube_with(fixture: &Fixture, site_settings: &str, options: &[&str]) -> Result<Self> {
        let dir = TempDir::with_prefix("horahora-test-")?;
        let config = format!("[sites.\"youtube.com\"]\nrequests_per_minute = 0\n{site_settings}\n");
        fs::write(dir.path().join("config.toml"), config)?;
        let (proxy, mut args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
        let mut all = vec!["--allow-private-sources", "--proxy", &proxy];
        for option in options {
            match option.strip_prefix("--ytdlp-args=") {
                Some(more) => args = format!("{args} {more}"),
                None => all.push(option),
            }
        }
        all.push(&args);
        Self::open(Data::Temporary(dir), &all).await
    }

    /// Starts a node with these options of `run`.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn start(options: &[&str]) -> Result<Self> {
        Self::open(Data::Temporary(TempDir::with_prefix("horahora-test-")?), options).await
    }

    /// Starts a node with a data folder that is kept.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn start_in(dir: &Path, options: &[&str]) -> Result<Self> {
        fs::create_dir_all(dir)?;
        Self::open(Data::Kept(dir.to_owned()), options).await
    }

    async fn open(data: Data, options: &[&str]) -> Result<Self> {
        let mut node = Self {
            cpu_time: None,
            child: None,
            data,
            options: options.iter().map(ToString::to_string).collect(),
            http: reqwest::Client::builder()
                .no_proxy()
                .tls_certs_only([])
                .read_timeout(deadline())
                .pool_idle_timeout(POOL_IDLE_TIMEOUT)
                .redirect(reqwest::redirect::Policy::none())
                .build()?,
            base: String::new(),
            token: String::new(),
            login: String::new(),
        };
        node.restart().await?;
        Ok(node)
    }

    /// Starts the node again with its data folder, after it was killed or stopped. If the folder contains a copy of the
    /// program, that copy is started.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn restart(&mut self) -> Result<()> {
        self.cpu_time = None;
        if let Some(mut child) = self.child.take() {
            child.kill().await?;
        }
        let address = self.data().join("api-address");
        let _ = fs::remove_file(&address);
        let (out, err) = (self.data().join("test-stdout"), self.data().join("test-stderr"));
        let given = |name: &str| self.options.iter().any(|option| option == name);
        let defaults = self.defaults()?;
        let http: &[&str] = if given("--http") { &[] } else { &["--http", "127.0.0.1:0"] };
        let mdns: &[&str] = if given("--with-mdns") { &[] } else { &["--no-mdns"] };

        let shared = shared_dir()?.join("tools");
        let tools = (!given("--tools-dir")).then(|| [std::ffi::OsString::from("--tools-dir"), shared.into()]);
        // Updates come only from a folder of the test.
        let wheels = self.options.iter().find_map(|option| option.strip_prefix("--with-updates-from="));
        let tiny_limits = self.options.iter().find_map(|option| option.strip_prefix(TINY_LIMITS));
        let copy = self.data().join("horahora");
        let mut command = Command::new(if copy.exists() { copy } else { binary()? });
        command
            .arg("--json")
            .arg("--data-dir")
            .arg(self.data())
            .arg("run")
            .args(http)
            .args(mdns)
            .args(defaults.iter().flatten())
            .args(tools.into_iter().flatten())
            .args(wheels.is_none().then_some("--no-updates"))
            .envs(wheels.into_iter().flat_map(|folder| [("PIP_NO_INDEX", "1"), ("PIP_FIND_LINKS", folder)]))
            .args(self.options.iter().filter(|option| !option.starts_with("--with-")))
            // No test may reach the public DHT, even if it switches the setting on.
            .env("HORAHORA_RENDEZVOUS_BOOTSTRAP", "127.0.0.1:9")
            .envs(NO_ROUTER_OR_STUN)
            .envs(self.chosen_settings())
            .envs(tiny_limits.map(|seed| ("HORAHORA_TEST_TINY_LIMITS", seed)))
            .envs(given(LOG_MESSAGES).then_some(("HORAHORA_LOG", MESSAGE_LOG)))
            .stdout(fs::File::create(&out)?)
            .stderr(fs::OpenOptions::new().create(true).append(true).open(err)?)
            .stdin(Stdio::null())
            .kill_on_drop(true);
        let mut child = spawn_when_closed(&mut command).await?;
        let started = tokio::select! {
            started = self.until("the node starts", async || Ok(fs::read_to_string(&out)?.ends_with('\n'))) => started,
            status = child.wait() => Err(anyhow!("the node ended: {}", status?)),
        };
        started.with_context(|| self.log_tail())?;
        self.cpu_time = CpuTime::of(child.id());
        self.child = Some(child);
        // A node prints this again when it restarts itself.
        let printed = fs::read_to_string(&out)?;
        let response: Value =
            serde_json::Deserializer::from_str(&printed).into_iter().next().context("an output")??;
        self.base = response["page"].as_str().context("the node says where its page is")?.to_owned();
        self.login = response["login"].as_str().context("the node prints a login link")?.to_owned();
        self.reload_token()?;
        if self.has_product_defaults() { Ok(()) } else { self.admit_visitors(true).await }
    }

    /// Sets whether requests without a token may watch. Each start admits them, unless the node has [`PRODUCT_DEFAULTS`].
    ///
    /// # Errors
    /// When the node refuses the change.
    pub async fn admit_visitors(&self, visitors: bool) -> Result<()> {
        if self.get_as_admin("/api/v1/house").await?["visitors"] != visitors {
            self.post("/api/v1/house", &json!({ "visitors": visitors })).await?.error_for_status()?;
        }
        Ok(())
    }

    fn has_product_defaults(&self) -> bool {
        self.options.iter().any(|option| option == PRODUCT_DEFAULTS)
    }

    /// The choices of an admin who shows its downloads, also those without a known rating, and whose node has a disk of its own.
    /// Options and keys of `config.toml` replace them.
    fn chosen_settings(&self) -> Vec<(String, String)> {
        if self.has_product_defaults() {
            return Vec::new();
        }
        let file = fs::read_to_string(self.data().join("config.toml")).unwrap_or_default();
        let is_set = |key: &str| file.lines().any(|line| line.split([' ', '=']).next() == Some(key));
        let disk = blake3::hash(self.data().as_os_str().as_encoded_bytes()).to_hex();
        let publishes_all = self.options.iter().any(|option| option == PUBLISH_ALL);
        [
            ("publish", "public-videos".to_owned()),
            ("hide_adult", "false".to_owned()),
            ("failure_domain", format!("disk-{}", &disk[..12])),
        ]
        .into_iter()
        .chain(publishes_all.then(|| ("file_audience", "everybody".to_owned())))
        .filter(|(key, _)| !is_set(key))
        .map(|(key, value)| (format!("HORAHORA_{}", key.to_uppercase()), value))
        .collect()
    }

    /// Reads the access token again, because a restore replaces it.
    pub(crate) fn reload_token(&mut self) -> Result<()> {
        self.token = fs::read_to_string(self.data().join("api-token"))?;
        Ok(())
    }

    /// Options of the node, in addition to those of the test.
    fn defaults(&self) -> Result<Vec<[String; 2]>> {
        let mut defaults: Vec<_> = DEFAULTS.iter().map(|pair| pair.map(str::to_owned)).collect();
        defaults.extend(s3::for_all(self.data())?);
        defaults.retain(|[name, _]| !self.options.contains(name));
        Ok(defaults)
    }

    /// URL of the bucket with the node's blobs, if it uses one.
    fn bucket(&self) -> Result<Option<String>> {
        let at = self.options.iter().position(|option| option == "--bucket");
        let given = at.and_then(|at| self.options.get(at + 1)).cloned();
        let default =
            self.defaults()?.into_iter().find_map(|[name, url]| (name == "--bucket").then_some(url));
        Ok(given.or(default))
    }

    /// Changes the options for the next start: pairs such as `--name value`, and switches.
    pub fn set_options(&mut self, options: &[&str]) {
        self.options = options.iter().map(ToString::to_string).collect();
    }

    /// Changes the value of one option for the next start.
    pub fn replace_option(&mut self, name: &str, value: &str) {
        if let Some(known) = self.options.iter_mut().skip_while(|option| *option != name).nth(1) {
            value.clone_into(known);
        }
    }

    /// Address for other nodes.
    ///
    /// # Errors
    /// When the node does not listen.
    pub async fn address(&self) -> Result<String> {
        self.until("the node listens", async || {
            Ok(self.get_as_admin("/api/v1/node").await?["addresses"][0].is_string())
        })
        .await?;
        let node = self.get_as_admin("/api/v1/node").await?;
        Ok(node["addresses"][0].as_str().context("an address")?.to_owned())
    }

    /// The node's id.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn id(&self) -> Result<String> {
        Ok(self.get_as_admin("/api/v1/node").await?["node_id"].as_str().context("an id")?.to_owned())
    }

    /// Waits until this node lists a video exactly like the node that archived it. Returns the video.
    ///
    /// # Errors
    /// When it takes too long.
    pub async fn lists(&self, made: &Value) -> Result<Value> {
        let id = made["id"].as_str().context("a video has an id")?;
        let path = format!("/api/v1/videos/{}", id.replace(':', "%3A"));
        self.until(&format!("{id} is listed as where it was made"), async || {
            Ok(made["manifest"].is_string() && self.get(&path).await?["manifest"] == made["manifest"])
        })
        .await?;
        self.get(&path).await
    }

    /// Downloads the manifest and every segment of each rendition, like a player. Returns the number of bytes.
    ///
    /// # Errors
    /// When a part cannot be downloaded.
    pub async fn play_through(&self, video: &Value) -> Result<u64> {
        let manifest = video["manifest"].as_str().context("a manifest")?;
        let mpd = self.bytes(&format!("/media/{manifest}/manifest.mpd")).await?;
        ensure!(mpd.starts_with(b"<?xml"), "the description is XML");
        let mut bytes = 0;
        for rendition in video["renditions"].as_array().into_iter().flatten() {
            let id = rendition["id"].as_str().context("a rendition's name")?;
            bytes += self.bytes(&format!("/media/{manifest}/{id}/init.mp4")).await?.len() as u64;
            for number in 1..=rendition["segments"].as_u64().unwrap_or(0) {
                bytes += self.bytes(&format!("/media/{manifest}/{id}/{number}.m4s")).await?.len() as u64;
            }
        }
        Ok(bytes)
    }

    /// Downloads the data at a path, as a visitor.
    ///
    /// # Errors
    /// When the answer is not a success.
    pub async fn bytes(&self, path: &str) -> Result<bytes::Bytes> {
        let response = self.send(self.http_request(Method::GET, path)).await?;
        let (status, body) = (response.status(), response.bytes().await?);
        ensure!(status.is_success(), "{path} was answered {status}: {}", String::from_utf8_lossy(&body));
        Ok(body)
    }

    /// Kills the node with SIGKILL, as in a crash.
    ///
    /// # Errors
    /// When it cannot be killed.
    pub async fn kill(&mut self) -> Result<()> {
        self.cpu_time = None;
        let mut child = self.child.take().context("the node runs")?;
        child.kill().await?;
        Ok(())
    }

    /// Stops the node with SIGTERM, and waits until its process has ended.
    ///
    /// # Errors
    /// When it does not stop.
    pub async fn stop(&mut self) -> Result<()> {
        self.cpu_time = None;
        let mut child = self.child.take().context("the node runs")?;
        let id = child.id().context("the node runs")?.to_string();
        ensure!(Command::new("kill").arg(id).status().await?.success(), "the signal was sent");
        tokio::time::timeout(deadline(), child.wait())
            .await
            .context("the node ends when it is asked to")??;
        Ok(())
    }

    /// URL of a path on the node.
    #[must_use]
    pub fn url(&self, path: &str) -> String {
        format!("{}{path}", self.base)
    }

    /// The node's data folder.
    #[must_use]
    pub fn data(&self) -> &Path {
        match &self.data {
            Data::Temporary(dir) => dir.path(),
            Data::Kept(dir) => dir,
        }
    }

    /// Process ID, while the node runs.
    #[must_use]
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().and_then(Child::id)
    }

    /// The node's access token for local programs.
    #[must_use]
    pub fn token(&self) -> &str {
        &self.token
    }

    /// The complete log of the node.
    #[must_use]
    pub fn log(&self) -> String {
        fs::read_to_string(self.data().join("test-stderr")).unwrap_or_default()
    }

    /// The last lines of the node's log, for the message of a failed test.
    fn log_tail(&self) -> String {
        let lines = self.log();
        lines.lines().skip(lines.lines().count().saturating_sub(30)).map(|line| format!("{line}\n")).collect()
    }

    /// Creates a request without additional headers.
    pub fn http_request(&self, method: Method, path: &str) -> reqwest::RequestBuilder {
        self.http.request(method, self.url(path))
    }

    /// Sends a request. Like a command, it waits for a node that restarts itself, which a restored one may do at any time.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn send(&self, request: reqwest::RequestBuilder) -> Result<Response> {
        let is_restarting = || {
            let since = fs::metadata(self.data().join("restarting")).and_then(|file| file.modified());
            since.is_ok_and(|since| since.elapsed().unwrap_or_default() < deadline())
                && !self.pid().is_none_or(wait::has_exited)
        };
        loop {
            let sent = request.try_clone().context("a stream cannot be repeated")?.send().await;
            let is_answered =
                sent.as_ref().is_ok_and(|response| !response.headers().contains_key("retry-after"));
            if is_answered || !is_restarting() {
                return Ok(sent?);
            }
            tokio::time::sleep(RESTART_POLL_INTERVAL).await;
        }
    }

    /// Gets JSON from a path, as a visitor.
    ///
    /// # Errors
    /// When the response is an error or not JSON.
    pub async fn get(&self, path: &str) -> Result<Value> {
        Ok(self.send(self.http_request(Method::GET, path)).await?.error_for_status()?.json().await?)
    }

    /// Gets JSON from a path, as the node's admin.
    ///
    /// # Errors
    /// When the response is an error or not JSON.
    pub async fn get_as_admin(&self, path: &str) -> Result<Value> {
        let request = self.http_request(Method::GET, path).bearer_auth(&self.token);
        Ok(self.send(request).await?.error_for_status()?.json().await?)
    }

    /// Runs a command with `--json` and returns its output.
    ///
    /// # Errors
    /// When the command fails, with its error message.
    pub async fn cli_json(&self, args: &[&str]) -> Result<Value> {
        let done = self.cli(&[&["--json"], args].concat()).await?;
        ensure!(done.status.success(), "{args:?}: {}", String::from_utf8_lossy(&done.stderr).trim());
        Ok(serde_json::from_slice(&done.stdout)?)
    }

    /// Returns a group as this node lists it.
    ///
    /// # Errors
    /// When the node does not list it.
    pub async fn group(&self, name: &str) -> Result<Value> {
        let groups = self.get_as_admin("/api/v1/groups").await?;
        let found = groups.as_array().into_iter().flatten().find(|group| group["name"] == name);
        found.cloned().with_context(|| format!("no group {name} in {groups}"))
    }

    /// Sends JSON with the node's token.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn post(&self, path: &str, body: &Value) -> Result<Response> {
        self.send(self.http_request(Method::POST, path).bearer_auth(&self.token).json(body)).await
    }

    /// Requests a link and returns the ID of the request.
    ///
    /// # Errors
    /// When the node rejects it.
    pub async fn request(&self, url: &str) -> Result<String> {
        let response = self.post("/api/v1/requests", &json!({ "url": url })).await?;
        let (status, body): (StatusCode, Value) = (response.status(), response.json().await?);
        ensure!(status == StatusCode::ACCEPTED, "{url} was answered {status}: {body}");
        Ok(body["id"].as_str().context("an id")?.to_owned())
    }

    /// Waits until a request has one of these states.
    ///
    /// # Errors
    /// When it takes too long.
    pub async fn settled(&self, id: &str, states: &[&str]) -> Result<Value> {
        let path = format!("/api/v1/requests/{id}");
        let what = format!("request becomes {states:?}");
        let mut request = Value::Null;
        let reached = self.until(&what, async || {
            request = self.get_as_admin(&path).await?;
            Ok(states.contains(&request["state"].as_str().unwrap_or_default()))
        });
        if let Err(late) = reached.await {
            bail!("{late:#}; it is {request}\n{}", self.log_tail());
        }
        Ok(request)
    }

    /// Archives a link completely and returns its videos.
    ///
    /// # Errors
    /// When the request does not become `done`.
    pub async fn archive(&self, url: &str) -> Result<Vec<Value>> {
        let id = self.request(url).await?;
        let request = self.settled(&id, &["done", "failed", "gone", "refused", "needs-operator"]).await?;
        ensure!(request["state"] == "done", "{url} ended as {request}\n{}", self.log_tail());
        let mut videos = Vec::new();
        for video in request["videos"].as_array().into_iter().flatten() {
            let path = video.as_str().unwrap_or_default().replace(':', "%3A");
            videos.push(self.get_as_admin(&format!("/api/v1/videos/{path}")).await?);
        }
        Ok(videos)
    }

    /// Runs a command of `horahora` with the node's data folder.
    ///
    /// # Errors
    /// When the program cannot be started.
    pub async fn cli(&self, args: &[&str]) -> Result<Output> {
        let mut command = Command::new(binary()?);
        command.envs(self.bucket()?.map(|url| ("HORAHORA_BUCKET", url)));
        let output = command.arg("--data-dir").arg(self.data()).args(args).kill_on_drop(true).output();
        Ok(self
            .while_working(deadline(), output)
            .await
            .with_context(|| format!("{args:?} did not end"))??)
    }

    /// Waits until a condition is true.
    ///
    /// # Errors
    /// When the node finishes no job for the time of [`deadline`].
    pub async fn until(&self, what: &str, mut condition: impl AsyncFnMut() -> Result<bool>) -> Result<()> {
        self.wait_for(deadline(), what, &mut condition).await
    }

    /// Waits until a condition is true, with another deadline.
    ///
    /// # Errors
    /// When the node finishes no job for this time.
    pub async fn until_within(
        &self,
        deadline: Duration,
        what: &str,
        mut condition: impl AsyncFnMut() -> Result<bool>,
    ) -> Result<()> {
        self.wait_for(deadline, what, &mut condition).await
    }

    async fn wait_for(&self, deadline: Duration, what: &str, condition: &mut dyn Condition) -> Result<()> {
        let mut last = String::new();
        let mut has_ended = false;
        let mut is_decided = async || {
            let is_met = condition.check().await.inspect_err(|error| last = format!(" ({error:#})"));
            has_ended = !matches!(is_met, Ok(true)) && self.pid().is_some_and(wait::has_exited);
            if has_ended { Ok(true) } else { is_met }
        };
        let limit = MAX_DEADLINES * deadline;
        let waited = self.while_working(deadline, wait::until(limit, &mut is_decided)).await;
        let problem = match waited {
            Ok(Ok(())) if has_ended => "the node ended".to_owned(),
            Ok(Ok(())) => return Ok(()),
            Ok(Err(_)) => format!("{limit:?} have passed"),
            Err(stall) => stall.to_string(),
        };
        // A summary of failures shows only the first lines of each.
        bail!("it did not happen that {what}{last}: {problem}\n{}", self.log_tail())
    }

    /// Waits for a step until the node has finished no job for the time of `deadline`. A fixed limit would fail on a busy computer.
    async fn while_working<T>(&self, deadline: Duration, step: impl Future<Output = T>) -> Result<T> {
        let jobs_done = || self.log().matches("job done").count();
        let stalled = async {
            let (mut done, mut idle_s) = (0, 0);
            while idle_s < deadline.as_secs() {
                tokio::time::sleep(Duration::from_secs(1)).await;
                let before = std::mem::replace(&mut done, jobs_done());
                idle_s = if done == before { idle_s + 1 } else { 0 };
            }
        };
        tokio::select! { result = step => return Ok(result), () = stalled => {} }
        // The log does not show in which step a job waits, or that the node no longer answers.
        let jobs = tokio::time::timeout(Duration::from_secs(5), self.get_as_admin("/api/v1/jobs")).await;
        let jobs =
            jobs.ok().and_then(Result::ok).map_or_else(|| "no answer".to_owned(), |jobs| jobs.to_string());
        bail!("no progress for {deadline:?}; open jobs: {jobs:.3000}")
    }

    /// The value of `group` that shares with the first group of which this node is a member, or else with everybody.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn shared_audience(&self) -> Result<String> {
        let groups = self.get_as_admin("/api/v1/groups").await?;
        let is_member = |group: &&Value| group["role"] == "admin" || group["role"] == "member";
        // The first one is the node's own.
        let joined = groups.as_array().into_iter().flatten().filter(is_member).skip(1);
        let first = joined.min_by_key(|group| group["since"].as_u64());
        Ok(first.and_then(|group| group["id"].as_str()).unwrap_or("public").to_owned())
    }

    /// The option of a command for the same.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn share_option(&self) -> Result<String> {
        let group = self.shared_audience().await?;
        Ok(if group == "public" { "--public".to_owned() } else { format!("--group={group}") })
    }

    /// Imports a large folder for the [`Node::shared_audience`], and waits until no job is left. The deadline applies to each job.
    ///
    /// # Errors
    /// When the jobs stop changing.
    pub async fn import_all(&self, dir: &Path) -> Result<()> {
        let import = json!({ "dir": dir, "group": self.shared_audience().await? });
        self.post("/api/v1/imports", &import).await?.error_for_status()?;
        let open = async || {
            let jobs = self.get_as_admin("/api/v1/jobs").await?;
            anyhow::Ok(
                jobs["items"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .map(|job| job["id"].clone())
                    .collect::<Vec<_>>(),
            )
        };
        loop {
            let before = open().await?;
            if before.is_empty() {
                return Ok(());
            }
            self.until("a job ends", async || Ok(open().await? != before)).await?;
        }
    }
}

/// Starts a program once no process has it open for writing. A child that another test starts while this one writes the
/// program inherits the open file, and keeps it until its own program runs.
async fn spawn_when_closed(command: &mut Command) -> Result<Child> {
    let mut spawned: std::io::Result<Child> = Err(ErrorKind::ExecutableFileBusy.into());
    let mut is_closed = async || {
        spawned = command.spawn();
        Ok(!spawned.as_ref().is_err_and(|error| error.kind() == ErrorKind::ExecutableFileBusy))
    };
    // After the deadline, the result has the error.
    let _ = wait::until(deadline(), &mut is_closed).await;
    Ok(spawned?)
}

impl Drop for Node {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("Log of the node at {}:\n{}", self.base, self.log_tail());
        }
    }
}
