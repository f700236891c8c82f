//! Every setting of a node, declared once. Its option, variable, key, form field and reference follow from the declaration.

use std::{net::SocketAddr, path::PathBuf};

use horahora_net::Multiaddr;
use horahora_system::{
    settings::{
        Adopt, DefaultAudience, Hours, Publish, Transcode,
        written::{gigabytes, kilobytes_per_second, megabytes, minutes, read, trimmed},
    },
    tools::hardware::Choice,
};

use super::{
    AddressRange, Notation, OnByDefault,
    declaration::{declare_settings, switch, value},
    settings::Kind::{InvertedSwitch, Lines, One, OneOf, Switch},
};

pub(super) const ADOPT: &[(&str, &str)] = &[
    ("trusted", "Nodes in groups that I joined or follow"),
    ("any", "Also any other node, once the video is gone from the site"),
    ("never", "Never: always download from the site"),
];
pub(super) const PUBLISH: &[(&str, &str)] = &[
    ("nothing", "None: only people with an account here see them"),
    ("public-videos", "Videos that are public on their site"),
    ("everything", "All videos, including unlisted and paid ones"),
];
const FILE_AUDIENCE: &[(&str, &str)] = &[
    ("household", "Accounts on this node"),
    ("only-me", "Only me"),
    ("friends", "The first private group"),
    ("everybody", "Everybody"),
];
const ENCRYPTED_COPIES: &[(&str, &str)] = &[("", "Not chosen: off"), ("true", "On"), ("false", "Off")];
const HIDE_ADULT: &[(&str, &str)] = &[("true", "Hide them"), ("false", "Show them")];
const TRANSCODE: &[(&str, &str)] = &[
    ("auto", "Automatic"),
    ("on-demand", "Only while a viewer needs them"),
    ("in-advance", "In advance, for every new video"),
];
const HARDWARE: &[(&str, &str)] = &[
    ("auto", "Automatic"),
    ("never", "None: CPU only, with identical files on every node"),
    ("vaapi", "VAAPI (AMD, Intel)"),
    ("qsv", "Quick Sync (Intel)"),
    ("nvenc", "NVENC (NVIDIA)"),
];

// The form is `name: type = parser, declaration;`. The comment is the help text.
declare_settings! {
    "This node" {
        /// Name of this node, shown to other people
        name: Option<String> = read, value("NAME", r#""attic""#)
            .by_default("the host name of this computer")
            .form("Name", One(Notation::Text))
            .details("Strangers get it only if the node publishes videos or is in a public group");
        /// Address of the web interface. Port 0 chooses a free port
        http: Option<SocketAddr> = read, value("IP:PORT", r#""127.0.0.1:8080""#)
            .by_default("127.0.0.1:8080")
            .form("Web interface address", One(Notation::Address));
        /// Host names that open the web interface, besides IP addresses, localhost and home network names such as nas.local
        hosts: Vec<String> = trimmed, value("NAME", r#"["attic.example.org"]"#)
            .form("Host names of the web interface", Lines(Notation::Host));
        /// Addresses or ranges of reverse proxies that may name the client in X-Forwarded-For, besides this computer
        trusted_proxies: Vec<AddressRange> = AddressRange::read, value("IP[/BITS]", r#"["192.168.1.2", "172.18.0.0/16"]"#)
            .form("Trusted proxies", Lines(Notation::AddressRange))
            .details("See [reverse proxy](../INSTALL.md#reverse-proxy)");
        /// Serve HTTPS under this host name. The certificate comes from Let's Encrypt, and you accept its terms of service:
        /// <https://letsencrypt.org/repository/>
        https_host: Option<String> = read, value("NAME[:PORT]", r#""videos.example.org""#)
            .form("Host name for HTTPS", One(Notation::Host))
            .details("Add the public port if it is not 443. See [HTTPS](../INSTALL.md#https)");
        /// Local address for HTTPS
        https_listen: Option<SocketAddr> = read, value("IP:PORT", r#""0.0.0.0:8443""#)
            .by_default("all addresses, port 443 or the port in --https-host");
        /// Local address that redirects HTTP to HTTPS, or none
        https_redirect: Option<String> = read, value("IP:PORT", r#""0.0.0.0:8081""#)
            .by_default("port 80");
        /// Your own certificate chain in PEM format, instead of one from Let's Encrypt
        https_certificate: Option<PathBuf> = read, value("FILE", r#""/etc/horahora/fullchain.pem""#);
        /// Key of your own certificate, in PEM format
        https_key: Option<PathBuf> = read, value("FILE", r#""/etc/horahora/privkey.pem""#)
            .details("It must not be encrypted");
        /// ACME directory of another certificate authority
        acme_directory: Option<String> = read, value("URL", r#""https://acme-staging-v02.api.letsencrypt.org/directory""#)
            .by_default("Let's Encrypt");
        /// Root certificate of the ACME directory, in PEM format
        acme_root: Option<PathBuf> = read, value("FILE", r#""/etc/horahora/root.pem""#)
            .by_default("the system's root certificates");
        /// Addresses for notifications: Apprise URLs such as ntfy://TOPIC, see <https://appriseit.com/services/>
        notify: Vec<String> = trimmed, value("URL", r#"["ntfy://my-node-7f3a", "mailto://me:password@example.org"]"#)
            .live()
            .form("Notifications", Lines(Notation::Apprise))
            .details("See [notifications](../TROUBLESHOOTING.md#notifications)");
        /// Addresses for a daily message about the new, deleted and recovered videos that visitors see: Apprise URLs
        daily_message: Vec<String> = trimmed, value("URL", r#"["discord://WEBHOOK_ID/WEBHOOK_TOKEN"]"#)
            .live()
            .form("Daily message", Lines(Notation::Apprise))
            .details("See [daily message](PUBLISHING.md#daily-message)");
        /// Write the log as JSON, one object per line
        log_json: bool = read, switch();
        /// Send traces to an OpenTelemetry collector, for example http://127.0.0.1:4318
        traces: Option<String> = read, value("URL", r#""http://127.0.0.1:4318""#)
            .details("It gets the durations of jobs, their stages and requests, as OTLP over HTTP");
    }
    "Storage and encoding" {
        /// Maximum disk space for everything in the data folder, in GB. At the limit, new downloads wait
        total_gb: Option<f64> = gigabytes, value("GB", "1000")
            .by_default("no limit")
            .live()
            .form("Storage limit for this node (GB)", One(Notation::Gigabytes))
            .details("See [limits](../STORAGE.md#limit-disk-space)");
        /// Minimum free disk space in MB
        keep_free_mb: Option<u64> = megabytes, value("MB", "1000")
            .by_default("1000")
            .live()
            .form("Minimum free disk space (MB)", One(Notation::Megabytes))
            .details("Below it the node does not download, encode or copy");
        /// Keep copies for groups until all stored data reaches this size in GB; 0 for no copies
        mirror_gb: Option<f64> = gigabytes, value("GB", "500")
            .by_default("while there is free space")
            .live()
            .form("Storage limit for group copies (GB)", One(Notation::Gigabytes));
        /// Exchange encrypted copies of Household and Only me videos with the members of private groups
        encrypted_copies: Option<bool> = read, value("BOOL", "true")
            .by_default("off until you invite or join")
            .live()
            .form("Encrypted copies at friends", OneOf(ENCRYPTED_COPIES))
            .details("Turning it off deletes no copy. See [encrypted copies](ENCRYPTED.md)");
        /// Folders whose videos get no encrypted copies
        encrypted_copies_except: Vec<PathBuf> = read, value("DIR", r#"["/mnt/nas/films"]"#)
            .live()
            .details("See [left-out folders](ENCRYPTED.md#left-out-folders)");
        /// Failure domain: nodes that can fail together, such as all nodes in one house, get the same name. Copies are spread
        /// over different names. Nodes on one disk count as one copy, unless they have different names
        failure_domain: Option<String> = read, value("NAME", r#""the house in the hills""#)
            .by_default("this node only")
            .earlier("domain")
            .form("Failure domain", One(Notation::Text));
        /// Minutes until the copies of an offline node are replaced
        repair_after_min: Option<u64> = minutes, value("MIN", "4320")
            .by_default("4320")
            .form("Replace the copies of an offline node after (minutes)", One(Notation::Minutes))
            .details("A node that fails its storage checks gets the same time, but at most an hour");
        /// Store videos in an S3 bucket: s3://NAME/FOLDER?endpoint=URL. Set the keys as AWS_ACCESS_KEY_ID and
        /// AWS_SECRET_ACCESS_KEY
        bucket: Option<String> = read, value("URL", r#""s3://archive?endpoint=https://s3.example.org&region=here""#)
            .details("See [S3 bucket](../STORAGE.md#s3-bucket) and its [address](#s3-address)");
        /// Amount of data from the bucket that is also kept on the local disk, in GB
        cache_gb: Option<f64> = gigabytes, value("GB", "100")
            .by_default("while there is free space")
            .details("The newest data stays");
        /// Blob folders of other nodes, on this computer or a network share. Data is read from there instead of being transferred
        shared_blobs: Vec<PathBuf> = read, value("DIR", r#"["/mnt/nas/horahora/blobs"]"#)
            .details("On the same file system it takes no extra space. Nothing is written there");
        /// When lower resolutions are encoded
        transcode: Option<Transcode> = read, value("WHEN", r#""in-advance""#)
            .by_default("auto")
            .form("Encode lower resolutions", OneOf(TRANSCODE))
            .details("`auto` is `on-demand`. See [Video quality](../STORAGE.md#video-quality)");
        /// Number of parallel encodings; 0 leaves the encoding to other group members
        encoders: Option<usize> = read, value("N", "1")
            .by_default("CPU cores - 1, at most 8")
            .form("Parallel encodings", One(Notation::Number))
            .details("Each uses one core");
        /// Hardware encoder for the lower resolutions
        hardware: Option<Choice> = read, value("ENCODER", r#""auto""#)
            .by_default("auto")
            .form("Hardware encoder", OneOf(HARDWARE))
            .details("`auto` takes the first that works. Formats that the card does not support use x264. Only x264 creates identical files on every computer");
        /// Also encode AV1: smaller files for viewers, but more work for this computer
        av1: bool = read, switch()
            .form("Also encode AV1", Switch)
            .details("`horahora media reencode` adds it to archived videos");
        /// Do not check archived videos for changes on the original site
        no_rechecks: bool = read, switch()
            .earlier("no_looks")
            .form("Check archived videos for changes on the original site", InvertedSwitch);
    }
    "Sites and tools" {
        /// Videos of new links that everybody may see, unless they are archived for a group
        publish: Option<Publish> = read, value("VIDEOS", r#""public-videos""#)
            .by_default("nothing")
            .live()
            .form("New videos that everybody may see", OneOf(PUBLISH))
            .details("`nothing`: none. `public-videos`: those that are public on their site. `everything`: also unlisted, paid and other personal ones. Files follow `file_audience`. See [audience](../GROUPS.md#audience)");
        /// Hide adult videos from visitors and chosen accounts
        hide_adult: OnByDefault = read, switch()
            .by_default("true")
            .live()
            .form("Adult videos for visitors and chosen accounts", OneOf(HIDE_ADULT))
            .details("`--hide-adult=false` shows them. See [adult videos](ACCESS.md#adult-videos)");
        /// Audience of new imports and uploads that name none
        file_audience: Option<DefaultAudience> = read, value("AUDIENCE", r#""household""#)
            .by_default("household")
            .live()
            .form("New files are visible to", OneOf(FILE_AUDIENCE))
            .details("`only-me`, `household`, `friends` or `everybody`. See [files](ACCESS.md#files)");
        /// Nodes from which videos are copied instead of being downloaded again
        adopt: Option<Adopt> = read, value("NODES", r#""trusted""#)
            .by_default("trusted")
            .form("Copy from other nodes instead of downloading", OneOf(ADOPT))
            .details("`trusted`: nodes in groups that this node is in or follows. `any`: also all others, once a video is gone from the site. `never`: none. Videos of private groups are never requested outside");
        /// Search archive.org for public videos that their site and other nodes do not have
        web_archives: bool = read, switch()
            .form("Search web archives for missing videos", Switch)
            .details("archive.org learns their IDs. See [web archives](FINDING.md#web-archives)");
        /// Proxy for video sites. It is not used for tools or other nodes
        proxy: Option<String> = read, value("URL", r#""socks5://127.0.0.1:1080""#)
            .live()
            .form("Proxy for sites", One(Notation::Proxy))
            .details("Certificates do not use it either");
        // Not in the form: the arguments can run programs, and a remote admin must not get control over this computer.
        /// Additional arguments for yt-dlp, quoted as in a POSIX shell
        ytdlp_args: Option<String> = read, value("ARGS", r#""--extractor-args youtube:lang=ja""#)
            .with_hyphens()
            .live()
            .details("They override the node's own");
        /// Allow links to this computer and to private networks
        allow_private_sources: bool = read, switch()
            .live()
            .form("Allow links to the local network", Switch);
        /// Do not update yt-dlp automatically
        no_updates: bool = read, switch()
            .form("Update yt-dlp automatically", InvertedSwitch)
            .details("Otherwise the node checks once a day");
        /// Folder for yt-dlp and ffmpeg. Several nodes can share it
        tools_dir: Option<PathBuf> = read, value("DIR", r#""/var/lib/horahora-tools""#)
            .by_default("DATA/tools");
    }
    "Network" {
        /// Upload limit to all other nodes together, in kB/s
        up_kb_s: Option<u64> = kilobytes_per_second, value("KB", "2000")
            .by_default("no limit")
            .live()
            .form("Upload limit (kB/s)", One(Notation::Speed))
            .details("The minimum is 50");
        /// Download limit in kB/s, separately for other nodes and for sites
        down_kb_s: Option<u64> = kilobytes_per_second, value("KB", "10000")
            .by_default("no limit")
            .live()
            .form("Download limit (kB/s)", One(Notation::Speed))
            .details("The minimum is 50");
        /// Monthly data limit in GB, for other nodes and sites together. When it is reached, the node pauses until next month
        month_gb: Option<f64> = gigabytes, value("GB", "300")
            .by_default("no limit")
            .live()
            .form("Monthly data limit (GB)", One(Notation::Gigabytes))
            .details("Uploads and nodes in the same house count, S3 buckets do not. During the pause, other nodes get only what somebody watches");
        /// Quiet hours without new downloads and encoding, for example 18:00-23:00
        quiet_hours: Option<Hours> = read, value("HOURS", r#""18:00-23:00""#)
            .earlier("rest_hours")
            .live()
            .form("Quiet hours", One(Notation::Hours))
            .details("They are in local time, and also stop copies");
        /// Listen addresses for other nodes
        listen: Vec<Multiaddr> = read, value("MULTIADDR", r#"["/ip4/0.0.0.0/tcp/4150", "/ip4/0.0.0.0/udp/4150/quic-v1"]"#)
            .by_default("port 4150, TCP and QUIC, IPv4 and IPv6")
            .form("Listen addresses for other nodes", Lines(Notation::Multiaddr))
            .details("If port 4150 is in use, the default is a free port");
        /// Addresses of nodes to connect to
        peer: Vec<Multiaddr> = read, value("MULTIADDR", "[]")
            .form("Nodes to connect to", Lines(Notation::Multiaddr))
            .details("The node follows their public groups, and retries every 5 seconds. Use an IP address or a name (`/dns4/…`), best with `/p2p/ID`");
        /// Join the open network to find deleted videos. Strangers see this node's IP address and name, its public videos and groups, and the videos that it looks for
        open_network: bool = read, switch()
            .live()
            .form("Join the open network", Switch);
        /// Find members through the BitTorrent DHT. Its nodes see this node's IP address and when it is online
        rendezvous: bool = read, switch()
            .live()
            .form("Find members through the BitTorrent DHT", Switch);
        /// First nodes of the BitTorrent DHT
        rendezvous_bootstrap: Vec<String> = trimmed, value("HOST:PORT", "[]")
            .by_default("well-known public ones")
            .live();
        /// Do not search for nodes on the local network
        no_mdns: bool = read, switch()
            .form("Find nodes on the local network", InvertedSwitch)
            .details("The node then also ignores Jellyfin apps that search for servers (UDP port 7359)");
        /// Do not relay connections for nodes behind routers
        no_relay: bool = read, switch()
            .form("Relay for nodes behind routers", InvertedSwitch)
            .details("See [relays](NETWORK.md#relays)");
        /// Do not ask the router to open the port for other nodes
        no_port_mapping: bool = read, switch()
            .form("Open the port on the router", InvertedSwitch)
            .details("See [port mapping](NETWORK.md#port-mapping)");
        /// Address of this node on the internet: a host name or IP address with an optional port, or a multiaddr
        public_address: Option<String> = read, value("ADDRESS", r#""attic.example:4150""#)
            .by_default("found automatically")
            .form("Public address", One(Notation::Text))
            .details("Tickets contain it. See [public address](NETWORK.md#public-address)");
        /// STUN servers that report the public address, or none
        stun_servers: Vec<String> = read, value("HOST:PORT", r#"["stun.cloudflare.com:3478"]"#)
            .by_default("three public servers; none with a proxy")
            .form("STUN servers", Lines(Notation::Text));
    }
}
