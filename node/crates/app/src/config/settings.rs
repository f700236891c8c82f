//! The settings of the web interface. They are stored in `config.toml`, whose comments and other settings stay unchanged.

use std::{collections::BTreeMap, fs, io::Write, path::Path};

use clap::{ValueEnum, builder::PossibleValue};
use horahora_system::settings::written;
use toml_edit::{Array, DocumentMut, Item, Value};

use super::{
    Config, ConfigError, Notation, RunOptions,
    edit::{remove, replace},
    file,
};

/// Input type of a setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// One value.
    One(Notation),
    /// List with one entry per line.
    Lines(Notation),
    /// Checkbox.
    Switch,
    /// Checkbox for a key that switches something off: checked means that the key is not set.
    InvertedSwitch,
    /// Choice of one value. Each has a value and a label. The first is the default, which a form shows for an unset key.
    OneOf(&'static [(&'static str, &'static str)]),
}

/// A setting in the web interface.
#[derive(Debug, Clone, Copy)]
pub struct Setting {
    /// Key in `config.toml`.
    pub key: &'static str,
    pub label: &'static str,
    pub help: &'static str,
    /// Input type.
    pub kind: Kind,
}

const fn of(key: &'static str, label: &'static str, kind: Kind, help: &'static str) -> Setting {
    Setting { key, label, help, kind }
}

const ADOPT: &[(&str, &str)] = &[
    ("trusted", "Nodes in groups that I joined or follow"),
    ("any", "Also any other node, once the video is gone from the site"),
    ("never", "Never: always download from the site"),
];
const PUBLISH: &[(&str, &str)] = &[
    ("public-videos", "Videos that are public on their site"),
    ("nothing", "None: only people with an account here see them"),
    ("everything", "All videos, including uploads"),
];
const HARDWARE: &[(&str, &str)] = &[
    ("auto", "Automatic"),
    ("never", "None: CPU only, with identical files on every node"),
    ("vaapi", "VAAPI (AMD, Intel)"),
    ("qsv", "Quick Sync (Intel)"),
    ("nvenc", "NVENC (NVIDIA)"),
];

/// All settings of the web interface, by section. `ytdlp_args` is missing on purpose: its arguments can run programs, and an
/// admin who logs in remotely must not get control over this computer.
pub const SETTINGS: [(&str, &[Setting]); 4] = [
    (
        "This node",
        &[
            of(
                "name",
                "Name",
                Kind::One(Notation::Text),
                "Shown to other people. Empty: the host name of this computer.",
            ),
            of(
                "http",
                "Web interface address",
                Kind::One(Notation::Address),
                "127.0.0.1:8080: this computer only. 0.0.0.0:8080: everyone who can reach it. Behind a reverse proxy, keep the default.",
            ),
            of(
                "hosts",
                "Host names of the web interface",
                Kind::Lines(Notation::Host),
                "Names that open the web interface, besides IP addresses and localhost. One per line.",
            ),
            of(
                "https_host",
                "Host name for HTTPS",
                Kind::One(Notation::Host),
                "For example videos.example.org. Point the name to your public address, and forward port 443 to this computer. The node gets a certificate from Let's Encrypt, and you accept its terms of service (letsencrypt.org/repository). Empty: no HTTPS.",
            ),
            of(
                "notify",
                "Notifications",
                Kind::Lines(Notation::Apprise),
                "Phone, chat or email addresses, one per line: ntfy://TOPIC, mailto://NAME:PASSWORD@HOST or any other Apprise URL.",
            ),
        ],
    ),
    (
        "Storage and encoding",
        &[
            of(
                "total_gb",
                "Storage limit for this node (GB)",
                Kind::One(Notation::Gigabytes),
                "Applies to everything in the data folder together: your videos, copies for groups and the database. At the limit, copies that other nodes have are deleted first. Then new downloads wait. For example 500 or 1.5 TB. Empty: no limit.",
            ),
            of(
                "keep_free_mb",
                "Minimum free disk space (MB)",
                Kind::One(Notation::Megabytes),
                "Reserved for everything else on the disk. Below this limit, downloads stop and the web interface shows a warning. Empty: 1,000.",
            ),
            of(
                "mirror_gb",
                "Storage limit for group copies (GB)",
                Kind::One(Notation::Gigabytes),
                "The node keeps copies for its groups until all its stored data reaches this size. 0: no copies. Empty: while there is free space.",
            ),
            of(
                "domain",
                "Failure domain",
                Kind::One(Notation::Text),
                "Nodes that can fail together, such as all nodes in one house, get the same name. Copies are spread over different names. Empty: this node only.",
            ),
            of(
                "repair_after_min",
                "Replace the copies of an offline node after (minutes)",
                Kind::One(Notation::Minutes),
                "Other nodes then store new copies of the same videos. Empty: 60.",
            ),
            of(
                "encoders",
                "Parallel encoding jobs",
                Kind::One(Notation::Number),
                "Each job uses one CPU core. 0: other group members do the encoding. Empty: one job per core, with one core left free, but at most 8.",
            ),
            of(
                "hardware",
                "Hardware encoder",
                Kind::OneOf(HARDWARE),
                "Uses less CPU, but the files are slightly larger.",
            ),
            of(
                "av1",
                "Also encode AV1",
                Kind::Switch,
                "Smaller files for viewers, but much more work for this computer.",
            ),
            of(
                "no_looks",
                "Check archived videos for changes on the original site",
                Kind::InvertedSwitch,
                "Saves new comments and details, and marks videos that are no longer on the site.",
            ),
        ],
    ),
    (
        "Sites and tools",
        &[
            of(
                "publish",
                "New videos that everybody may see",
                Kind::OneOf(PUBLISH),
                "Videos for a group go to that group instead.",
            ),
            of(
                "adopt",
                "Copy from other nodes instead of downloading",
                Kind::OneOf(ADOPT),
                "Which nodes to copy from.",
            ),
            of(
                "web_archives",
                "Search web archives for lost videos",
                Kind::Switch,
                "archive.org learns which videos this node wants. Videos of private groups are never searched automatically.",
            ),
            of(
                "proxy",
                "Proxy for sites",
                Kind::One(Notation::Proxy),
                "Used only for video sites, never for other nodes: http://… or socks5://…",
            ),
            of(
                "allow_private_sources",
                "Allow links to the local network",
                Kind::Switch,
                "Allows links to this computer and to private addresses. Group members could then read what is there.",
            ),
            of(
                "no_updates",
                "Update yt-dlp automatically",
                Kind::InvertedSwitch,
                "A new version is used only after it passes a test.",
            ),
        ],
    ),
    (
        "Network",
        &[
            of(
                "up_kb_s",
                "Upload limit (kB/s)",
                Kind::One(Notation::Speed),
                "Shared by all connections to other nodes. Empty: no limit.",
            ),
            of(
                "down_kb_s",
                "Download limit (kB/s)",
                Kind::One(Notation::Speed),
                "Applies to other nodes and to sites separately. Empty: no limit.",
            ),
            of(
                "month_gb",
                "Monthly data limit (GB)",
                Kind::One(Notation::Gigabytes),
                "Counts downloads from sites and all traffic with other nodes. When it is reached, the node pauses until next month. Empty: no limit.",
            ),
            of(
                "rest_hours",
                "Quiet hours",
                Kind::One(Notation::Hours),
                "For example 18:00-23:00 or 6pm-11pm, also several. No new downloads or encoding in this time. Videos stay available.",
            ),
            of(
                "listen",
                "Listen addresses for other nodes",
                Kind::Lines(Notation::Multiaddr),
                "Multiaddresses, one per line. Empty: port 4150 over TCP and QUIC.",
            ),
            of(
                "peer",
                "Nodes to connect to",
                Kind::Lines(Notation::Multiaddr),
                "Multiaddresses, one per line.",
            ),
            of(
                "rendezvous",
                "Find members through the BitTorrent DHT",
                Kind::Switch,
                "Other computers in the DHT see this node's IP address and when it is online, but no groups or videos.",
            ),
            of(
                "no_mdns",
                "Find nodes on the local network",
                Kind::InvertedSwitch,
                "Uses multicast DNS (mDNS).",
            ),
            of(
                "no_relay",
                "Relay for nodes behind routers",
                Kind::InvertedSwitch,
                "Helps these nodes to connect to each other. Uses little bandwidth.",
            ),
            of(
                "no_port_mapping",
                "Open the port on the router",
                Kind::InvertedSwitch,
                "Uses UPnP, PCP or NAT-PMP after you invite or join. The web interface stays closed.",
            ),
            of(
                "public_address",
                "Public address",
                Kind::One(Notation::Text),
                "Host name or IP address for tickets, with an optional port. Empty: found automatically.",
            ),
            of(
                "stun_servers",
                "STUN servers",
                Kind::Lines(Notation::Text),
                "They see and report the public IP address. One HOST:PORT per line, or none. Empty: public servers.",
            ),
        ],
    ),
];

impl RunOptions {
    /// Whether a key is set.
    #[must_use]
    pub fn sets(&self, key: &str) -> bool {
        self.text_of(key).is_some()
    }

    /// The value of a key in the notation of `config.toml`. Lists have one entry per line.
    #[must_use]
    pub fn text_of(&self, key: &str) -> Option<String> {
        let on = |set: bool| set.then(|| "true".to_owned());
        let named = |choice: Option<PossibleValue>| choice.map(|choice| choice.get_name().to_owned());
        match key {
            "http" => self.http.map(|address| address.to_string()),
            "listen" => lines(&self.listen),
            "peer" => lines(&self.peer),
            "rendezvous" => on(self.rendezvous),
            "rendezvous_bootstrap" => lines(&self.rendezvous_bootstrap),
            "no_mdns" => on(self.no_mdns),
            "no_relay" => on(self.no_relay),
            "no_port_mapping" => on(self.no_port_mapping),
            "public_address" => self.public_address.clone(),
            "stun_servers" => lines(&self.stun_servers),
            "tools_dir" => self.tools_dir.as_ref().map(|dir| dir.display().to_string()),
            "keep_free_mb" => self.keep_free_mb.map(|mb| mb.to_string()),
            "total_gb" => self.total_gb.map(|gb| gb.to_string()),
            "mirror_gb" => self.mirror_gb.map(|gb| gb.to_string()),
            "bucket" => self.bucket.clone(),
            "cache_gb" => self.cache_gb.map(|gb| gb.to_string()),
            "shared_blobs" => lines(&self.shared_blobs.iter().map(|dir| dir.display()).collect::<Vec<_>>()),
            "domain" => self.failure_domain.clone(),
            "repair_after_min" => self.repair_after_min.map(|min| min.to_string()),
            "up_kb_s" => self.up_kb_s.map(|kb| kb.to_string()),
            "down_kb_s" => self.down_kb_s.map(|kb| kb.to_string()),
            "month_gb" => self.month_gb.map(|gb| gb.to_string()),
            "notify" => lines(&self.notify),
            "rest_hours" => self.quiet_hours.map(|hours| hours.to_string()),
            "no_updates" => on(self.no_updates),
            "no_looks" => on(self.no_rechecks),
            "av1" => on(self.av1),
            "encoders" => self.encoders.map(|count| count.to_string()),
            "hardware" => named(self.hardware.as_ref().and_then(ValueEnum::to_possible_value)),
            "proxy" => self.proxy.clone(),
            "ytdlp_args" => self.ytdlp_args.clone(),
            "allow_private_sources" => on(self.allow_private_sources),
            "publish" => named(self.publish.as_ref().and_then(ValueEnum::to_possible_value)),
            "adopt" => named(self.adopt.as_ref().and_then(ValueEnum::to_possible_value)),
            "web_archives" => on(self.web_archives),
            "name" => self.name.clone(),
            "hosts" => lines(&self.hosts),
            "https_host" => self.https_host.clone(),
            "https_listen" => self.https_listen.map(|address| address.to_string()),
            "https_redirect" => self.https_redirect.clone(),
            "https_certificate" => self.https_certificate.as_ref().map(|file| file.display().to_string()),
            "https_key" => self.https_key.as_ref().map(|file| file.display().to_string()),
            "acme_directory" => self.acme_directory.clone(),
            "acme_root" => self.acme_root.as_ref().map(|file| file.display().to_string()),
            "log_json" => on(self.log_json),
            "traces" => self.traces.clone(),
            _ => None,
        }
    }
}

fn lines<T: ToString>(all: &[T]) -> Option<String> {
    let all: Vec<_> = all.iter().map(ToString::to_string).collect();
    (!all.is_empty()).then(|| all.join("\n"))
}

/// The setting with this key.
#[must_use]
pub fn setting(key: &str) -> Option<Setting> {
    all().find(|setting| setting.key == key).copied()
}

/// All settings, without sections.
pub fn all() -> impl Iterator<Item = &'static Setting> {
    SETTINGS.iter().flat_map(|(_, settings)| settings.iter())
}

/// Reads the settings in `config.toml` as text. Lists have one entry per line, checkboxes are `true` or `false`.
///
/// # Errors
/// If the file cannot be read.
pub fn read(data_dir: &Path) -> Result<BTreeMap<&'static str, String>, ConfigError> {
    let document = document(data_dir)?;
    let text = |item: &Item| match item {
        Item::Value(Value::Array(lines)) => {
            lines.iter().filter_map(Value::as_str).map(|line| format!("{line}\n")).collect()
        }
        item => item.as_str().map_or_else(|| bare(item), str::to_owned),
    };
    Ok(all().filter_map(|setting| Some((setting.key, text(document.get(setting.key)?)))).collect())
}

/// The settings whose new values are invalid, with the reasons.
#[must_use]
pub fn mistakes(new: &BTreeMap<String, String>) -> BTreeMap<&'static str, ConfigError> {
    let wrong = |(key, text): (&String, &String)| {
        let setting = setting(key)?;
        Some((setting.key, value(setting, text.trim()).err()?))
    };
    new.iter().filter_map(wrong).collect()
}

/// Changes settings. An empty text removes a setting. The file is written only if a node can start with all its settings.
/// Returns whether it changed.
///
/// # Errors
/// If a value is invalid or the file cannot be written.
pub fn change(
    data_dir: &Path,
    given: &RunOptions,
    new: &BTreeMap<String, String>,
) -> Result<bool, ConfigError> {
    let mut document = document(data_dir)?;
    let before = document.to_string();
    for (key, text) in new {
        let Some(setting) = setting(key) else { return Err(ConfigError::Unknown(key.clone())) };
        match value(setting, text.trim())? {
            Some(value) if same(document.get(key), &value) => {}
            Some(value) => replace(&mut document, key, value),
            None => remove(&mut document, key),
        }
    }
    let after = document.to_string();
    if after == before {
        return Ok(false);
    }
    Config::of(data_dir, given.clone(), &after)?;
    let (path, temporary) = (data_dir.join("config.toml"), data_dir.join("config.toml.new"));
    let write = || {
        let mut file = fs::File::create(&temporary)?;
        file.write_all(after.as_bytes())?;
        file.sync_all()?;
        fs::rename(&temporary, &path)
    };
    write().map_err(|why| ConfigError::Write { path, why })?;
    Ok(true)
}

fn document(data_dir: &Path) -> Result<DocumentMut, ConfigError> {
    let path = data_dir.join("config.toml");
    file::document(&path, &file::read(&path)?)
}

fn value(setting: Setting, text: &str) -> Result<Option<Value>, ConfigError> {
    let wrong = |why: String| ConfigError::Value { label: setting.label, why };
    Ok(match setting.kind {
        Kind::Switch => (text == "true").then(|| true.into()),
        Kind::InvertedSwitch => (text != "true").then(|| true.into()),
        _ if text.is_empty() => None,
        // The first choice is the default. An untouched form sends it.
        Kind::OneOf(choices) if choices.first().is_some_and(|(first, _)| *first == text) => None,
        Kind::One(notation) => Some(notation.read(text).map_err(wrong)?),
        Kind::Lines(notation) => {
            let entries = written::list(text).into_iter().map(|entry| notation.read(&entry));
            Some(Value::Array(entries.collect::<Result<Array, _>>().map_err(wrong)?))
        }
        Kind::OneOf(all) if all.iter().any(|(known, _)| *known == text) => Some(text.into()),
        Kind::OneOf(_) => return Err(wrong("it is not one of the choices".to_owned())),
    })
}

/// The text of a value without comments and spaces around it.
fn bare(item: &Item) -> String {
    item.as_value().map_or_else(String::new, |value| value.clone().decorated("", "").to_string())
}

fn same(now: Option<&Item>, value: &Value) -> bool {
    now.is_some_and(|now| bare(now) == value.to_string().trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn new(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(key, text)| ((*key).to_owned(), (*text).to_owned())).collect()
    }

    #[test]
    fn changes_are_written_and_the_rest_stays() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("config.toml");
        let text = "# mine\nname = \"attic\" # old\nhosts = [\"a.local\"]\n\n[sites.\"nicovideo.jp\"]\npause_s = 3.0\n";
        fs::write(&file, text).unwrap();
        let given = RunOptions::default();
        let same = new(&[("name", "attic"), ("no_mdns", "true"), ("av1", "false"), ("proxy", " ")]);
        assert!(!change(dir.path(), &given, &same).unwrap());
        assert_eq!(fs::read_to_string(&file).unwrap(), text);
        let other = new(&[
            ("name", "倉"),
            ("hosts", "a.local\n\n b.local"),
            ("keep_free_mb", "500"),
            ("no_mdns", "false"),
        ]);
        assert!(change(dir.path(), &given, &other).unwrap());
        let written = fs::read_to_string(&file).unwrap();
        assert!(
            written.starts_with("# mine\n") && written.contains("[sites.\"nicovideo.jp\"]\npause_s = 3.0"),
            "{written}"
        );
        let config = Config::load(dir.path(), given.clone()).unwrap();
        assert_eq!((config.name.as_str(), config.hosts.len(), config.mdns), ("倉", 2, false));
        let values = read(dir.path()).unwrap();
        assert_eq!((values["hosts"].as_str(), values["no_mdns"].as_str()), ("a.local\nb.local\n", "true"));
        assert!(change(dir.path(), &given, &new(&[("hosts", ""), ("no_mdns", "true")])).unwrap());
        assert!(!fs::read_to_string(&file).unwrap().contains("hosts"));
    }

    #[test]
    fn common_notations_are_stored_in_the_form_that_earlier_versions_read() {
        let dir = tempfile::tempdir().unwrap();
        let typed = new(&[
            ("rest_hours", "6 PM – 11 PM"),
            ("total_gb", "1.5TB"),
            ("keep_free_mb", "500 GB"),
            ("up_kb_s", "2,000"),
            ("http", "localhost:8081"),
            ("hosts", "a.local, b.local"),
        ]);
        assert!(mistakes(&typed).is_empty() && change(dir.path(), &RunOptions::default(), &typed).unwrap());
        let written = fs::read_to_string(dir.path().join("config.toml")).unwrap();
        for line in [
            "rest_hours = \"18:00-23:00\"\n",
            "total_gb = 1500\n",
            "keep_free_mb = 500000\n",
            "up_kb_s = 2000\n",
            "http = \"127.0.0.1:8081\"\n",
            "hosts = [\"a.local\", \"b.local\"]\n",
        ] {
            assert!(written.contains(line), "{line}: {written}");
        }
        let wrong =
            mistakes(&new(&[("rest_hours", "evening"), ("up_kb_s", "fast"), ("name", "x"), ("av1", "true")]));
        assert_eq!(wrong.keys().copied().collect::<Vec<_>>(), ["rest_hours", "up_kb_s"]);
        assert!(wrong["rest_hours"].to_string().contains("6pm-11pm"), "{wrong:?}");
    }

    #[test]
    fn invalid_values_are_not_written() {
        let dir = tempfile::tempdir().unwrap();
        for (key, text) in [
            ("http", "nowhere"),
            ("keep_free_mb", "much"),
            ("keep_free_mb", "-1"),
            ("adopt", "everything"),
            ("proxy", "no url"),
            ("ytdlp_args", "--exec id"),
            ("listen", "4150"),
            ("data_dir", "/"),
        ] {
            assert!(
                change(dir.path(), &RunOptions::default(), &new(&[(key, text)])).is_err(),
                "{key} = {text}"
            );
        }
        assert!(!dir.path().join("config.toml").exists());
    }

    #[test]
    fn first_choices_are_the_defaults() {
        use horahora_system::settings::{Adopt, Publish};
        assert_eq!(Publish::from_str(PUBLISH[0].0, false), Ok(Publish::default()));
        assert_eq!(Adopt::from_str(ADOPT[0].0, false), Ok(Adopt::default()));
    }

    #[test]
    fn every_setting_of_the_web_interface_is_a_key_of_the_file() {
        let dir = tempfile::tempdir().unwrap();
        super::super::write_template(dir.path()).unwrap();
        let template = fs::read_to_string(dir.path().join("config.toml")).unwrap();
        for (_, settings) in SETTINGS {
            for setting in settings {
                assert!(template.contains(&format!("# {} = ", setting.key)), "{}", setting.key);
            }
        }
    }
}
