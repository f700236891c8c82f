//! The initial `config.toml`.

use std::path::Path;

/// The initial text of `config.toml`: all keys, commented out.
pub const TEMPLATE: &str = r#"# Settings of this node. Options on the command line and environment variables override this file.
# To change a setting, remove the # at the start of its line, then restart the node. All settings are explained in docs/CONFIGURATION.md.

## Name of this node, shown to other people
# name = "attic"
## Address of the web interface
# http = "127.0.0.1:8080"
## Host names that open the web interface, besides IP addresses and localhost
# hosts = ["attic.local"]
## Host name for HTTPS. The certificate comes from Let's Encrypt, and you accept its terms: https://letsencrypt.org/repository/
# https_host = "videos.example.org"
## Local address for HTTPS
# https_listen = "0.0.0.0:8443"
## Local address that redirects HTTP to HTTPS, or "none"
# https_redirect = "0.0.0.0:8081"
## Your own certificate chain (PEM)
# https_certificate = "/etc/horahora/fullchain.pem"
## Key of your own certificate (PEM)
# https_key = "/etc/horahora/privkey.pem"
## ACME directory of another certificate authority
# acme_directory = "https://acme-staging-v02.api.letsencrypt.org/directory"
## Root certificate of the ACME directory (PEM)
# acme_root = "/etc/horahora/root.pem"
## Listen addresses for other nodes
# listen = ["/ip4/0.0.0.0/tcp/4150", "/ip4/0.0.0.0/udp/4150/quic-v1"]
## Addresses of nodes to connect to
# peer = []
## true: find members through the BitTorrent DHT. Its nodes see this node's IP address and when it is online
# rendezvous = false
## First nodes of that DHT, as HOST:PORT. Empty: well-known public ones
# rendezvous_bootstrap = []
## true: do not search for nodes on the local network
# no_mdns = false
## true: do not relay connections for nodes behind routers
# no_relay = false
## true: do not ask the router to open the port for other nodes
# no_port_mapping = false
## Address of this node on the internet, with an optional port
# public_address = "attic.example:4150"
## STUN servers that report the public address. "none" turns them off
# stun_servers = ["stun.cloudflare.com:3478"]
## Folder for yt-dlp and ffmpeg. Several nodes can share it
# tools_dir = "/var/lib/horahora-tools"
## Minimum free disk space (MB)
# keep_free_mb = 1000
## Maximum disk space for everything in the data folder (GB). At the limit, new downloads wait
# total_gb = 1000
## Keep copies for groups until all stored data reaches this size (GB). 0: no copies
# mirror_gb = 500
## Store videos in an S3 bucket
# bucket = "s3://archive?endpoint=https://s3.example.org&region=here"
## Amount of data from the bucket that is also kept on the local disk (GB)
# cache_gb = 100
## Blob folders of other nodes, on this computer or a network share, to read from
# shared_blobs = ["/mnt/nas/horahora/blobs"]
## Failure domain: nodes that can fail together get the same name. Copies are spread over different names. Also accepted as failure_domain
# domain = "the house in the hills"
## Replace the copies of an offline node after this time (minutes)
# repair_after_min = 60
## Upload limit to all other nodes together (kB/s)
# up_kb_s = 2000
## Download limit, separately for other nodes and for sites (kB/s)
# down_kb_s = 10000
## Monthly data limit (GB). When it is reached, the node pauses until next month
# month_gb = 300
## Quiet hours without new downloads and encoding. Also accepted as quiet_hours
# rest_hours = "18:00-23:00"
## Addresses for notifications (Apprise URLs)
# notify = ["ntfy://my-node-7f3a", "mailto://me:password@example.org"]
## true: do not update yt-dlp automatically
# no_updates = false
## true: do not check archived videos for changes on the original site. Also accepted as no_rechecks
# no_looks = false
## true: also encode AV1
# av1 = false
## Number of parallel encoding jobs. 0: leave the encoding to other group members
# encoders = 1
## Hardware encoder: auto, never, nvenc, qsv or vaapi
# hardware = "auto"
## Proxy for video sites
# proxy = "socks5://127.0.0.1:1080"
## Additional arguments for yt-dlp
# ytdlp_args = "--extractor-args youtube:lang=ja"
## true: allow links to this computer and to private networks
# allow_private_sources = false
## Nodes from which videos are copied instead of being downloaded: trusted, any or never
# adopt = "trusted"
## true: search archive.org for public videos that their site and other nodes do not have
# web_archives = false
## New videos that everybody may see, unless they are archived for a group: nothing, public-videos or everything
# publish = "public-videos"
## true: write the log as JSON
# log_json = false
## OpenTelemetry collector for traces
# traces = "http://127.0.0.1:4318"

## Options for a single site. Also remove the # from the next line. Settings for all sites must stay above it.
# [sites."nicovideo.jp"]
## Cookies file exported from a browser
# cookies = "/path/to/niconico.txt"
## Proxy for this site
# proxy = "socks5://127.0.0.1:1081"
## Pause between two requests within one run of yt-dlp (seconds)
# pause_s = 3.0
## Download limit (bytes per second, or with a unit: "2 MB/s")
# bytes_per_s = 2000000
## Request limits, not counting downloads. 0: no limit
# requests_per_minute = 20
# requests_per_day = 10000
## Daily download limit (bytes, or with a unit: "50 GB")
# bytes_per_day = 50000000000
## Hours in which downloads from this site may start
# hours = "01:00-07:00"
"#;

/// All keys except those for single sites.
pub fn keys() -> impl Iterator<Item = &'static str> {
    TEMPLATE.lines().take_while(|line| !line.starts_with("# [")).filter_map(key)
}

/// The keys for single sites.
pub(super) fn site_keys() -> impl Iterator<Item = &'static str> {
    TEMPLATE.lines().skip_while(|line| !line.starts_with("# [")).filter_map(key)
}

pub(super) fn all_keys() -> impl Iterator<Item = &'static str> {
    TEMPLATE.lines().filter_map(key)
}

fn key(line: &'static str) -> Option<&'static str> {
    Some(line.strip_prefix("# ")?.split_once(" = ")?.0)
}

/// Writes the template if there is no `config.toml` yet.
///
/// # Errors
/// If the file cannot be written.
pub fn write_template(data_dir: &Path) -> std::io::Result<()> {
    let path = data_dir.join("config.toml");
    if path.exists() { Ok(()) } else { std::fs::write(path, TEMPLATE) }
}
