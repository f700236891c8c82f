//! The initial `config.toml`.

use std::path::Path;

use super::declaration::{self, Declaration};

const HEAD: &str = "# Settings of this node. Options on the command line and environment variables override this file.
# To change a setting, run `horahora config set KEY VALUE`, or remove the # at the start of its line and restart the node.
# All settings are explained in docs/reference/CONFIGURATION.md.

";
const SITES: &str = r#"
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

/// The initial text of `config.toml`: all keys, commented out.
#[must_use]
pub fn template() -> String {
    let lines = |setting: &Declaration| {
        let switch = if setting.value_name.is_none() { "If true: " } else { "" };
        format!("## {switch}{}\n# {} = {}\n", setting.meaning(), setting.name, setting.example)
    };
    format!("{HEAD}{}{SITES}", declaration::all().map(lines).collect::<String>())
}

/// All keys except those for single sites.
pub fn keys() -> impl Iterator<Item = &'static str> {
    declaration::all().map(|setting| setting.name)
}

/// The keys for single sites.
pub(super) fn site_keys() -> impl Iterator<Item = &'static str> {
    SITES.lines().filter_map(key)
}

pub(super) fn all_keys() -> impl Iterator<Item = &'static str> {
    keys().chain(site_keys())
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
    if path.exists() { Ok(()) } else { std::fs::write(path, template()) }
}
