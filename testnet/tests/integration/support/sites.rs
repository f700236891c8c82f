//! Nodes that archive from the simulated sites.

use std::{fmt::Write as _, os::unix::fs::PermissionsExt, path::Path};

use horahora_testnet::{
    cluster::{self, Node},
    fixture::Fixture,
};
use serde_json::Value;
use tempfile::TempDir;

/// A node that can reach the made-up sites, with additional options.
pub(crate) async fn node_with_options(fixture: &Fixture, more: &[&str]) -> Node {
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let options = ["--allow-private-sources", "--proxy", &proxy, &args];
    Node::start(&[&options, more].concat()).await.unwrap()
}

/// A node that checks followed sources at this interval in seconds.
pub(crate) async fn node_with_check_interval(fixture: &Fixture, seconds: u32) -> (Node, TempDir) {
    node_with_program(fixture, &cluster::binary().unwrap(), seconds, &[]).await
}

/// The same with any version of the program, and with additional options.
pub(crate) async fn node_with_program(
    fixture: &Fixture,
    program: &Path,
    seconds: u32,
    more: &[&str],
) -> (Node, TempDir) {
    let dir = TempDir::with_prefix("horahora-follow-").unwrap();
    write_start_script(dir.path(), program, seconds);
    // No request limit, because the interval would otherwise grow to respect it.
    let sites = ["nicovideo.jp", "youtube.com", "bilibili.com"];
    let settings = sites.map(|site| format!("[sites.\"{site}\"]\nrequests_per_minute = 0\n")).concat();
    std::fs::write(dir.path().join("config.toml"), settings).unwrap();
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let options = ["--allow-private-sources", "--proxy", &proxy, &args, "--encoders", "0"];
    (Node::start_in(dir.path(), &[&options, more].concat()).await.unwrap(), dir)
}

/// The interval of checks is an environment variable, so a script in the node's folder sets it and then starts the program.
pub(crate) fn write_start_script(data: &Path, program: &Path, seconds: u32) {
    let script = data.join("horahora");
    let mut text = "#!/bin/sh\n".to_owned();
    writeln!(text, "HORAHORA_CHECK_SECONDS={seconds} exec '{}' \"$@\"", program.display()).unwrap();
    std::fs::write(&script, text).unwrap();
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755)).unwrap();
}

/// A node that reaches the simulated Niconico through this proxy, with these settings for the site.
pub(crate) async fn node_with_niconico_settings(
    fixture: &Fixture,
    proxy: &str,
    set: &str,
) -> (Node, TempDir) {
    let dir = TempDir::with_prefix("horahora-pace-").unwrap();
    std::fs::write(dir.path().join("config.toml"), format!("[sites.\"nicovideo.jp\"]\n{set}\n")).unwrap();
    let args = format!("--ytdlp-args={}", fixture.ytdlp_args());
    let node =
        Node::start_in(dir.path(), &["--allow-private-sources", "--proxy", proxy, &args]).await.unwrap();
    (node, dir)
}

pub(crate) fn tag_url(name: &str) -> String {
    format!("https://www.nicovideo.jp/tag/{name}")
}

pub(crate) async fn request_status(node: &Node, id: &str) -> Value {
    node.get_as_admin(&format!("/api/v1/requests/{id}")).await.unwrap()
}
