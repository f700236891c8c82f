//! The settings of a node. The command line overrides environment variables, which override `config.toml`, which overrides the
//! defaults.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

use clap::{Args, builder::FalseyValueParser};
use horahora_archive::jobs;
use horahora_net::{Multiaddr, PublicAddress, ReachOptions, stun_servers};
use horahora_protocol::limits;
use horahora_storage::blobs::Bucket;
use horahora_system::{
    disk::{Disk, StorageQuota},
    https::HttpsOptions,
    settings::{
        APPLIED_AT_ONCE, Adopt, Hours, LiveSettings, Publish, SettingValues, SiteOptions, SourceOptions,
        written,
    },
    source_url::host_of,
    tools::hardware::Choice,
};
use serde::Deserialize;

mod edit;
mod error;
mod file;
mod https;
mod notation;
pub mod settings;
mod template;

pub use error::ConfigError;
pub use notation::Notation;
pub use template::{TEMPLATE, keys, write_template};

/// Default for `keep_free_mb`: the database and the system need some free space.
const KEEP_FREE_MB: u64 = 1_000;
/// Minimum bandwidth limit in kB/s.
const SLOWEST_KB_S: u64 = 50;
/// Maximum default for `encoders`: each one takes some hundred MB of memory.
const MAX_DEFAULT_ENCODERS: usize = 8;

/// Proxy protocols that yt-dlp supports.
const PROXIES: [&str; 6] = ["http", "https", "socks4", "socks4a", "socks5", "socks5h"];

const EARLIER_NAMES: &str = "Earlier names that still work:
  --domain <NAME>       Same as --failure-domain [env: HORAHORA_DOMAIN]
  --rest-hours <HOURS>  Same as --quiet-hours [env: HORAHORA_REST_HOURS]
  --no-looks            Same as --no-rechecks [env: HORAHORA_NO_LOOKS]";

/// Options of `horahora run`. Each one is also a key of `config.toml`, with `_` instead of `-`.
#[derive(Debug, Clone, Default, Args, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[command(after_help = EARLIER_NAMES)]
pub struct RunOptions {
    /// Address of the web interface. Port 0 chooses a free port [default: 127.0.0.1:8080]
    #[arg(long, env = "HORAHORA_HTTP", value_name = "IP:PORT", value_parser = written::read::<SocketAddr>)]
    #[serde(deserialize_with = "written::one")]
    pub http: Option<SocketAddr>,
    /// Listen addresses for other nodes [default: port 4150, TCP and QUIC, IPv4 and IPv6]
    #[arg(long, env = "HORAHORA_LISTEN", value_name = "MULTIADDR", value_delimiter = ',', value_parser = written::read::<Multiaddr>)]
    #[serde(deserialize_with = "written::several")]
    pub listen: Vec<Multiaddr>,
    /// Addresses of nodes to connect to
    #[arg(long, env = "HORAHORA_PEER", value_name = "MULTIADDR", value_delimiter = ',', value_parser = written::read::<Multiaddr>)]
    #[serde(deserialize_with = "written::several")]
    pub peer: Vec<Multiaddr>,
    /// Find members through the BitTorrent DHT. Its nodes see this node's IP address and when it is online
    #[arg(long, env = "HORAHORA_RENDEZVOUS", value_parser = FalseyValueParser::new())]
    #[serde(deserialize_with = "written::switch")]
    pub rendezvous: bool,
    /// First nodes of the BitTorrent DHT [default: well-known public ones]
    #[arg(long, env = "HORAHORA_RENDEZVOUS_BOOTSTRAP", value_name = "HOST:PORT", value_delimiter = ',', value_parser = written::trimmed)]
    #[serde(deserialize_with = "written::several")]
    pub rendezvous_bootstrap: Vec<String>,
    /// Do not search for nodes on the local network
    #[arg(long, env = "HORAHORA_NO_MDNS", value_parser = FalseyValueParser::new())]
    #[serde(deserialize_with = "written::switch")]
    pub no_mdns: bool,
    /// Do not relay connections for nodes behind routers
    #[arg(long, env = "HORAHORA_NO_RELAY", value_parser = FalseyValueParser::new())]
    #[serde(deserialize_with = "written::switch")]
    pub no_relay: bool,
    /// Do not ask the router to open the port for other nodes
    #[arg(long, env = "HORAHORA_NO_PORT_MAPPING", value_parser = FalseyValueParser::new())]
    #[serde(deserialize_with = "written::switch")]
    pub no_port_mapping: bool,
    /// Address of this node on the internet: a host name or IP address with an optional port, or a multiaddr
    #[arg(long, env = "HORAHORA_PUBLIC_ADDRESS", value_name = "ADDRESS")]
    #[serde(deserialize_with = "written::one")]
    pub public_address: Option<String>,
    /// STUN servers that report the public address, or none [default: three public servers; none with a proxy]
    #[arg(long, env = "HORAHORA_STUN_SERVERS", value_name = "HOST:PORT", value_delimiter = ',')]
    #[serde(deserialize_with = "written::several")]
    pub stun_servers: Vec<String>,
    /// Folder for yt-dlp and ffmpeg. Several nodes can share it [default: DATA/tools]
    #[arg(long, env = "HORAHORA_TOOLS_DIR", value_name = "DIR", value_parser = written::path())]
    #[serde(deserialize_with = "written::one")]
    pub tools_dir: Option<PathBuf>,
    /// Minimum free disk space in MB [default: 1000]
    #[arg(long, env = "HORAHORA_KEEP_FREE_MB", value_name = "MB", value_parser = written::megabytes)]
    #[serde(deserialize_with = "written::one_in_mb")]
    pub keep_free_mb: Option<u64>,
    /// Maximum disk space for everything in the data folder, in GB. At the limit, new downloads wait [default: no limit]
    #[arg(long, env = "HORAHORA_TOTAL_GB", value_name = "GB", value_parser = written::gigabytes)]
    #[serde(deserialize_with = "written::one_in_gb")]
    pub total_gb: Option<f64>,
    /// Keep copies for groups until all stored data reaches this size in GB; 0 for no copies [default: while there is free
    /// space]
    #[arg(long, env = "HORAHORA_MIRROR_GB", value_name = "GB", value_parser = written::gigabytes)]
    #[serde(deserialize_with = "written::one_in_gb")]
    pub mirror_gb: Option<f64>,
    /// Store videos in an S3 bucket: s3://NAME/FOLDER?endpoint=URL. Set the keys as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
    #[arg(long, env = "HORAHORA_BUCKET", value_name = "URL")]
    #[serde(deserialize_with = "written::one")]
    pub bucket: Option<String>,
    /// Amount of data from the bucket that is also kept on the local disk, in GB [default: while there is free space]
    #[arg(long, env = "HORAHORA_CACHE_GB", value_name = "GB", value_parser = written::gigabytes)]
    #[serde(deserialize_with = "written::one_in_gb")]
    pub cache_gb: Option<f64>,
    /// Blob folders of other nodes, on this computer or a network share. Data is read from there instead of being transferred
    #[arg(long, env = "HORAHORA_SHARED_BLOBS", value_name = "DIR", value_delimiter = ',', value_parser = written::path())]
    #[serde(deserialize_with = "written::several")]
    pub shared_blobs: Vec<PathBuf>,
    /// Failure domain: nodes that can fail together, such as all nodes in one house, get the same name. Copies are spread over
    /// different names
    #[arg(long, alias = "domain", env = variable("HORAHORA_FAILURE_DOMAIN", "HORAHORA_DOMAIN"), value_name = "NAME")]
    #[serde(rename = "domain", deserialize_with = "written::one")]
    pub failure_domain: Option<String>,
    /// Minutes until the copies of an offline node are replaced [default: 60]
    #[arg(long, env = "HORAHORA_REPAIR_AFTER_MIN", value_name = "MIN", value_parser = written::minutes)]
    #[serde(deserialize_with = "written::one_in_minutes")]
    pub repair_after_min: Option<u64>,
    /// Upload limit to all other nodes together, in kB/s [default: no limit]
    #[arg(long, env = "HORAHORA_UP_KB_S", value_name = "KB", value_parser = written::kilobytes_per_second)]
    #[serde(deserialize_with = "written::one_in_kb_s")]
    pub up_kb_s: Option<u64>,
    /// Download limit in kB/s, separately for other nodes and for sites [default: no limit]
    #[arg(long, env = "HORAHORA_DOWN_KB_S", value_name = "KB", value_parser = written::kilobytes_per_second)]
    #[serde(deserialize_with = "written::one_in_kb_s")]
    pub down_kb_s: Option<u64>,
    /// Monthly data limit in GB, for other nodes and sites together. When it is reached, the node pauses until next month
    /// [default: no limit]
    #[arg(long, env = "HORAHORA_MONTH_GB", value_name = "GB", value_parser = written::gigabytes)]
    #[serde(deserialize_with = "written::one_in_gb")]
    pub month_gb: Option<f64>,
    /// Addresses for notifications: Apprise URLs such as ntfy://TOPIC, see <https://appriseit.com/services/>
    #[arg(long, env = "HORAHORA_NOTIFY", value_name = "URL", value_delimiter = ',', value_parser = written::trimmed)]
    #[serde(deserialize_with = "written::several")]
    pub notify: Vec<String>,
    /// Quiet hours without new downloads and encoding, for example 18:00-23:00
    #[arg(long, alias = "rest-hours", env = variable("HORAHORA_QUIET_HOURS", "HORAHORA_REST_HOURS"), value_name = "HOURS", value_parser = written::read::<Hours>)]
    #[serde(rename = "rest_hours", deserialize_with = "written::one")]
    pub quiet_hours: Option<Hours>,
    /// Do not update yt-dlp automatically
    #[arg(long, env = "HORAHORA_NO_UPDATES", value_parser = FalseyValueParser::new())]
    #[serde(deserialize_with = "written::switch")]
    pub no_updates: bool,
    /// Do not check archived videos for changes on the original site
    #[arg(long, alias = "no-looks", env = variable("HORAHORA_NO_RECHECKS", "HORAHORA_NO_LOOKS"), value_parser = FalseyValueParser::new())]
    #[serde(rename = "no_looks", deserialize_with = "written::switch")]
    pub no_rechecks: bool,
    /// Also encode AV1: smaller files for viewers, but more work for this computer
    #[arg(long, env = "HORAHORA_AV1", value_parser = FalseyValueParser::new())]
    #[serde(deserialize_with = "written::switch")]
    pub av1: bool,
    /// Number of parallel encoding jobs; 0 leaves the encoding to other group members [default: CPU cores - 1, at most 8]
    #[arg(long, env = "HORAHORA_ENCODERS", value_name = "N", value_parser = written::read::<usize>)]
    #[serde(deserialize_with = "written::one")]
    pub encoders: Option<usize>,
    /// Hardware encoder for the lower resolutions [default: auto]
    #[arg(long, env = "HORAHORA_HARDWARE", value_name = "ENCODER")]
    #[serde(deserialize_with = "written::one")]
    pub hardware: Option<Choice>,
    /// Proxy for video sites. It is not used for tools or other nodes
    #[arg(long, env = "HORAHORA_PROXY", value_name = "URL")]
    #[serde(deserialize_with = "written::one")]
    pub proxy: Option<String>,
    /// Additional arguments for yt-dlp, quoted as in a POSIX shell
    #[arg(long, env = "HORAHORA_YTDLP_ARGS", value_name = "ARGS", allow_hyphen_values = true)]
    #[serde(deserialize_with = "written::one")]
    pub ytdlp_args: Option<String>,
    /// Allow links to this computer and to private networks
    #[arg(long, env = "HORAHORA_ALLOW_PRIVATE_SOURCES", value_parser = FalseyValueParser::new())]
    #[serde(deserialize_with = "written::switch")]
    pub allow_private_sources: bool,
    /// Nodes from which videos are copied instead of being downloaded again [default: trusted]
    #[arg(long, env = "HORAHORA_ADOPT", value_name = "NODES")]
    #[serde(deserialize_with = "written::one")]
    pub adopt: Option<Adopt>,
    /// Search archive.org for public videos that their site and other nodes do not have
    #[arg(long, env = "HORAHORA_WEB_ARCHIVES", value_parser = FalseyValueParser::new())]
    #[serde(deserialize_with = "written::switch")]
    pub web_archives: bool,
    /// New videos that everybody may see, unless they are archived for a group [default: public-videos]
    #[arg(long, env = "HORAHORA_PUBLISH", value_name = "VIDEOS")]
    #[serde(deserialize_with = "written::one")]
    pub publish: Option<Publish>,
    /// Name of this node, shown to other people [default: the host name of this computer]
    #[arg(long, env = "HORAHORA_NAME", value_name = "NAME")]
    #[serde(deserialize_with = "written::one")]
    pub name: Option<String>,
    /// Host names that open the web interface, besides IP addresses and localhost
    #[arg(long, env = "HORAHORA_HOSTS", value_name = "NAME", value_delimiter = ',', value_parser = written::trimmed)]
    #[serde(deserialize_with = "written::several")]
    pub hosts: Vec<String>,
    /// Serve HTTPS under this host name. The certificate comes from Let's Encrypt, and you accept its terms of service:
    /// <https://letsencrypt.org/repository/>
    #[arg(long, env = "HORAHORA_HTTPS_HOST", value_name = "NAME[:PORT]")]
    #[serde(deserialize_with = "written::one")]
    pub https_host: Option<String>,
    /// Local address for HTTPS [default: all addresses, port 443 or the port in --https-host]
    #[arg(long, env = "HORAHORA_HTTPS_LISTEN", value_name = "IP:PORT", value_parser = written::read::<SocketAddr>)]
    #[serde(deserialize_with = "written::one")]
    pub https_listen: Option<SocketAddr>,
    /// Local address that redirects HTTP to HTTPS, or none [default: port 80]
    #[arg(long, env = "HORAHORA_HTTPS_REDIRECT", value_name = "IP:PORT")]
    #[serde(deserialize_with = "written::one")]
    pub https_redirect: Option<String>,
    /// Your own certificate chain in PEM format, instead of one from Let's Encrypt
    #[arg(long, env = "HORAHORA_HTTPS_CERTIFICATE", value_name = "FILE", value_parser = written::path())]
    #[serde(deserialize_with = "written::one")]
    pub https_certificate: Option<PathBuf>,
    /// Key of your own certificate, in PEM format
    #[arg(long, env = "HORAHORA_HTTPS_KEY", value_name = "FILE", value_parser = written::path())]
    #[serde(deserialize_with = "written::one")]
    pub https_key: Option<PathBuf>,
    /// ACME directory of another certificate authority [default: Let's Encrypt]
    #[arg(long, env = "HORAHORA_ACME_DIRECTORY", value_name = "URL")]
    #[serde(deserialize_with = "written::one")]
    pub acme_directory: Option<String>,
    /// Root certificate of the ACME directory, in PEM format [default: the system's root certificates]
    #[arg(long, env = "HORAHORA_ACME_ROOT", value_name = "FILE", value_parser = written::path())]
    #[serde(deserialize_with = "written::one")]
    pub acme_root: Option<PathBuf>,
    /// Write the log as JSON, one object per line
    #[arg(long, env = "HORAHORA_LOG_JSON", value_parser = FalseyValueParser::new())]
    #[serde(deserialize_with = "written::switch")]
    pub log_json: bool,
    /// Send traces to an OpenTelemetry collector, for example http://127.0.0.1:4318
    #[arg(long, env = "HORAHORA_TRACES", value_name = "URL")]
    #[serde(deserialize_with = "written::one")]
    pub traces: Option<String>,
    /// Options for single sites. They exist only in `config.toml`.
    #[arg(skip)]
    pub sites: BTreeMap<String, SiteOptions>,
}

/// The complete configuration of a node, with defaults filled in.
#[derive(Debug, Clone)]
pub struct Config {
    pub data_dir: PathBuf,
    /// Address of the web interface.
    pub http: SocketAddr,
    /// Listen addresses for other nodes. Empty for the default ones.
    pub listen: Vec<Multiaddr>,
    /// Addresses of nodes to connect to.
    pub peers: Vec<Multiaddr>,
    /// Whether to search for nodes on the local network.
    pub mdns: bool,
    /// Whether to relay connections for nodes behind routers.
    pub relay: bool,
    /// Port mapping and the sources of the public address.
    pub reach: ReachOptions,
    /// Folder for yt-dlp and ffmpeg.
    pub tools_dir: PathBuf,
    /// Disk of the data folder, with its free space.
    pub space: Disk,
    /// Disk space for copies of other nodes' videos.
    pub share: StorageQuota,
    /// The S3 bucket that stores the blobs, if one is used.
    pub bucket: Option<Bucket>,
    /// Blob folders of other nodes to read from.
    pub shared_blobs: Vec<PathBuf>,
    /// Settings that can change while the node runs.
    pub settings: LiveSettings,
    /// Whether to update yt-dlp automatically.
    pub updates: bool,
    /// Whether to check archived videos for changes on the original site.
    pub rechecks: bool,
    /// Whether to encode AV1 as well.
    pub av1: bool,
    /// Number of parallel encoding jobs.
    pub encoders: usize,
    /// Hardware encoder.
    pub hardware: Choice,
    /// Nodes from which videos are copied instead of being downloaded.
    pub adopt: Adopt,
    /// Whether lost public videos are searched in the web archives.
    pub web_archives: bool,
    pub name: String,
    /// Host names of the web interface.
    pub hosts: Vec<String>,
    /// Settings for HTTPS, if it is used.
    pub https: Option<HttpsOptions>,
    /// Whether the log is written as JSON.
    pub log_json: bool,
    /// URL of the trace collector, if one is used.
    pub traces: Option<String>,
    /// Options from the command line and the environment. `config.toml` cannot override them.
    pub given: RunOptions,
    /// All options at the start of the node, including those from `config.toml`.
    pub set: RunOptions,
}

/// The data folder of the system service that the Debian package installs (`StateDirectory` in `debian/horahora.service`).
pub const SERVICE_DIR: &str = "/var/lib/horahora";

/// The default data folder: `$XDG_DATA_HOME/horahora`, or else `~/.local/share/horahora`.
#[must_use]
pub fn default_data_dir() -> PathBuf {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    set("XDG_DATA_HOME")
        .filter(|path| path.is_absolute())
        .or_else(|| set("HOME").map(|home| home.join(".local/share")))
        .unwrap_or_else(|| PathBuf::from("."))
        .join("horahora")
}

impl RunOptions {
    fn reach(&self) -> Result<ReachOptions, ConfigError> {
        let wrong = |label: &'static str| move |why: String| ConfigError::Value { label, why };
        let address = self.public_address.as_deref().filter(|address| !address.trim().is_empty());
        let address = address.map(str::parse::<PublicAddress>).transpose();
        stun_servers(&self.stun_servers, false).map_err(wrong("STUN servers"))?;
        Ok(ReachOptions {
            port_mapping: !self.no_port_mapping,
            public_address: address.map_err(wrong("Public address"))?,
            stun_servers: self.stun_servers.clone(),
            settings: None,
        })
    }

    /// These options, with missing ones taken from `other`.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        Self {
            http: self.http.or(other.http),
            listen: if self.listen.is_empty() { other.listen } else { self.listen },
            peer: if self.peer.is_empty() { other.peer } else { self.peer },
            rendezvous: self.rendezvous || other.rendezvous,
            rendezvous_bootstrap: if self.rendezvous_bootstrap.is_empty() {
                other.rendezvous_bootstrap
            } else {
                self.rendezvous_bootstrap
            },
            no_mdns: self.no_mdns || other.no_mdns,
            no_relay: self.no_relay || other.no_relay,
            no_port_mapping: self.no_port_mapping || other.no_port_mapping,
            public_address: self.public_address.or(other.public_address),
            stun_servers: if self.stun_servers.is_empty() { other.stun_servers } else { self.stun_servers },
            keep_free_mb: self.keep_free_mb.or(other.keep_free_mb),
            total_gb: self.total_gb.or(other.total_gb),
            mirror_gb: self.mirror_gb.or(other.mirror_gb),
            bucket: self.bucket.or(other.bucket),
            cache_gb: self.cache_gb.or(other.cache_gb),
            shared_blobs: if self.shared_blobs.is_empty() { other.shared_blobs } else { self.shared_blobs },
            failure_domain: self.failure_domain.or(other.failure_domain),
            repair_after_min: self.repair_after_min.or(other.repair_after_min),
            up_kb_s: self.up_kb_s.or(other.up_kb_s),
            down_kb_s: self.down_kb_s.or(other.down_kb_s),
            month_gb: self.month_gb.or(other.month_gb),
            notify: if self.notify.is_empty() { other.notify } else { self.notify },
            quiet_hours: self.quiet_hours.or(other.quiet_hours),
            no_updates: self.no_updates || other.no_updates,
            no_rechecks: self.no_rechecks || other.no_rechecks,
            av1: self.av1 || other.av1,
            encoders: self.encoders.or(other.encoders),
            hardware: self.hardware.or(other.hardware),
            tools_dir: self.tools_dir.or(other.tools_dir),
            proxy: self.proxy.or(other.proxy),
            ytdlp_args: self.ytdlp_args.or(other.ytdlp_args),
            allow_private_sources: self.allow_private_sources || other.allow_private_sources,
            adopt: self.adopt.or(other.adopt),
            web_archives: self.web_archives || other.web_archives,
            publish: self.publish.or(other.publish),
            name: self.name.or(other.name),
            hosts: if self.hosts.is_empty() { other.hosts } else { self.hosts },
            https_host: self.https_host.or(other.https_host),
            https_listen: self.https_listen.or(other.https_listen),
            https_redirect: self.https_redirect.or(other.https_redirect),
            https_certificate: self.https_certificate.or(other.https_certificate),
            https_key: self.https_key.or(other.https_key),
            acme_directory: self.acme_directory.or(other.acme_directory),
            acme_root: self.acme_root.or(other.acme_root),
            log_json: self.log_json || other.log_json,
            traces: self.traces.or(other.traces),
            sites: if self.sites.is_empty() { other.sites } else { self.sites },
        }
    }
}

impl Config {
    /// Combines the command line, the environment (both in `given`) and `config.toml`.
    ///
    /// # Errors
    /// If a file or a value is invalid. The message says what to change.
    pub fn load(data_dir: &Path, given: RunOptions) -> Result<Self, ConfigError> {
        Self::of(data_dir, given, &file::read(&data_dir.join("config.toml"))?)
    }

    /// Like [`Config::load`], with this text instead of the file `config.toml`.
    fn of(data_dir: &Path, given: RunOptions, text: &str) -> Result<Self, ConfigError> {
        let started = given.clone();
        let given = given.or(file::options(&data_dir.join("config.toml"), text)?);
        let set = given.clone();
        let https = https::read(&given)?;
        let reach = given.reach()?;
        let sites = given.sites;
        let args = given.ytdlp_args.unwrap_or_default();
        let proxy = given.proxy.filter(|proxy| !proxy.is_empty());
        let proxies = proxy.iter().chain(sites.values().filter_map(|site| site.proxy.as_ref()));
        if let Some(proxy) = proxies.into_iter().find(|proxy| !is_url(proxy, &PROXIES)) {
            return Err(ConfigError::Proxy(proxy.clone()));
        }
        let traces = given.traces.filter(|url| !url.is_empty());
        if let Some(url) = traces.iter().find(|url| !is_url(url, &PROXIES[..2])) {
            return Err(ConfigError::Traces(url.clone()));
        }
        if let Some(url) = given.notify.iter().find(|url| !url.contains("://")) {
            return Err(ConfigError::Notify(url.clone()));
        }
        // Paths must be absolute, because child processes run in other folders.
        let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        let bytes = |gb: f64| (gb * 1e9) as u64;
        let bucket = given.bucket.filter(|bucket| !bucket.is_empty());
        let bucket = bucket.map(|url| Bucket::named(&url, given.cache_gb.map(bytes))).transpose();
        let bucket = bucket.map_err(ConfigError::Bucket)?;
        // With a lower limit, other nodes would consider this node offline.
        let rate = |kb: Option<u64>| kb.filter(|kb| *kb > 0).map(|kb| kb.max(SLOWEST_KB_S) * 1_000);
        let down = rate(given.down_kb_s);
        let source = SourceOptions {
            proxy,
            ytdlp_args: shell_words::split(&args).map_err(|_| ConfigError::YtdlpArgs(args))?,
            bytes_per_s: down.map(|rate| rate / jobs::FETCHERS as u64),
            allow_private: given.allow_private_sources,
            sites,
            cookies_dir: Some(absolute(data_dir).join("cookies")),
        };
        let settings = LiveSettings::new(SettingValues {
            keep_free: given.keep_free_mb.unwrap_or(KEEP_FREE_MB).saturating_mul(1_000_000),
            max_mirror_bytes: given.mirror_gb.map(bytes),
            up: rate(given.up_kb_s),
            down,
            month: given.month_gb.filter(|gb| *gb > 0.0).map(bytes),
            quiet_hours: given.quiet_hours,
            notify: given.notify,
            publish: given.publish.unwrap_or_default(),
            rendezvous: given.rendezvous,
            rendezvous_bootstrap: given.rendezvous_bootstrap,
            source: Arc::new(source),
        });
        let space = Disk::new(absolute(data_dir), settings.clone());
        space.set_limit(given.total_gb.filter(|gb| *gb > 0.0).map(bytes));
        let repair_after_ms =
            given.repair_after_min.map_or(limits::REPAIR_AFTER_MS, |min| min.saturating_mul(60_000));
        let share =
            StorageQuota::new(space.clone(), given.failure_domain.unwrap_or_default(), repair_after_ms);
        let share = if bucket.is_some() { share.boundless() } else { share };
        let hosts = given.hosts.iter().map(|name| host_of(name).unwrap_or_else(|| name.clone()));
        Ok(Self {
            data_dir: absolute(data_dir),
            http: given.http.unwrap_or_else(|| SocketAddr::from(([127, 0, 0, 1], 8080))),
            listen: given.listen,
            peers: given.peer,
            mdns: !given.no_mdns,
            relay: !given.no_relay,
            reach,
            space,
            share,
            bucket,
            shared_blobs: given.shared_blobs.iter().map(|dir| absolute(dir)).collect(),
            settings,
            updates: !given.no_updates,
            rechecks: !given.no_rechecks,
            av1: given.av1,
            encoders: given.encoders.unwrap_or_else(default_encoders),
            hardware: given.hardware.unwrap_or_default(),
            tools_dir: absolute(&given.tools_dir.unwrap_or_else(|| data_dir.join("tools"))),
            adopt: given.adopt.unwrap_or_default(),
            web_archives: given.web_archives,
            name: given.name.unwrap_or_else(machine_name),
            hosts: hosts.chain(https.as_ref().map(|https| https.host.clone())).collect(),
            https,
            log_json: given.log_json,
            traces,
            given: started,
            set,
        })
    }

    /// Applies changes in `config.toml` to all settings that can change while the node runs: see [`APPLIED_AT_ONCE`],
    /// and `total_gb`.
    ///
    /// # Errors
    /// If the file has an error. No setting changes in that case.
    pub fn reload(&self) -> Result<(), ConfigError> {
        self.settings.follow(|| {
            let new = Self::load(&self.data_dir, self.given.clone())?;
            self.space.set_limit(new.space.limit());
            Ok(new.settings.now())
        })
    }

    /// Keys whose value in `config.toml` takes effect only after a restart.
    ///
    /// # Errors
    /// If the file is invalid.
    pub fn waiting(&self) -> Result<Vec<&'static str>, ConfigError> {
        let new = options(&self.data_dir, self.given.clone())?;
        let at_once = |key: &str| APPLIED_AT_ONCE.contains(&key) || key == "total_gb";
        let waits = |key: &&str| !at_once(key) && new.text_of(key) != self.set.text_of(key);
        Ok(keys().filter(waits).collect())
    }
}

/// The environment variable to read for a renamed option. clap takes only one name.
fn variable(name: &'static str, earlier: &'static str) -> &'static str {
    if std::env::var_os(name).is_none() && std::env::var_os(earlier).is_some() { earlier } else { name }
}

fn is_url(text: &str, schemes: &[&str]) -> bool {
    url::Url::parse(text).is_ok_and(|url| schemes.contains(&url.scheme()) && url.has_host())
}

/// All options that are set: on the command line and in the environment (both in `given`), and in `config.toml`.
///
/// # Errors
/// If the file is invalid.
pub fn options(data_dir: &Path, given: RunOptions) -> Result<RunOptions, ConfigError> {
    let path = data_dir.join("config.toml");
    Ok(given.or(file::options(&path, &file::read(&path)?)?))
}

/// One job per core, with one core left for the web interface.
fn default_encoders() -> usize {
    std::thread::available_parallelism().map_or(1, |cores| (cores.get() - 1).clamp(1, MAX_DEFAULT_ENCODERS))
}

fn machine_name() -> String {
    let name = rustix::system::uname().nodename().to_string_lossy().trim().to_owned();
    if name.is_empty() { "horahora".to_owned() } else { name }
}

#[cfg(test)]
mod tests;
