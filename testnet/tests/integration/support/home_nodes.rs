//! Nodes with the product's defaults, and tiny home videos on them.

use std::{fs, path::Path};

use horahora_protocol::{Cid, manifest::Manifest};
use horahora_testnet::stored::until_idle;
use horahora_testnet::{cluster::Node, fixture::Fixture, ports::fixed_address};
use serde_json::Value;

use super::storage::blob_path;

/// Starts a node that keeps its address after a restart.
pub(crate) async fn start(fixture: &Fixture, dir: &Path, more: &[&str]) -> Node {
    let (proxy, listen) = (fixture.proxy(), fixed_address().unwrap());
    fs::create_dir_all(dir).unwrap();
    let options = [&["--proxy", &proxy, "--listen", &listen], more].concat();
    Node::start_in(dir, &options).await.unwrap()
}

pub(crate) async fn join(node: &Node, founder: &Node) {
    let ticket = founder.cli_json(&["invite"]).await.unwrap();
    node.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().unwrap()]).await.unwrap();
}

/// A video whose jobs are done.
pub(crate) struct Clip {
    pub(crate) id: String,
    /// Its path in the API.
    pub(crate) path: String,
    pub(crate) cid: Cid,
    pub(crate) manifest: Manifest,
}

impl Clip {
    pub(crate) async fn import(node: &Node, fixture: &Fixture, name: &str, options: &[&str]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(format!("{name}.mp4")), fixture.tiny_file(name).await.unwrap()).unwrap();
        Self::import_folder(node, dir.path(), name, options).await
    }

    /// Imports a folder, and returns its video with this title. Unless an option names an audience, the node's first group
    /// gets it.
    pub(crate) async fn import_folder(node: &Node, dir: &Path, name: &str, options: &[&str]) -> Self {
        let audiences = ["--group", "--household", "--only-me", "--public"];
        let is_named = options.iter().any(|option| audiences.iter().any(|name| option.starts_with(name)));
        let shared = node.share_option().await.unwrap();
        let audience = Vec::from_iter((!is_named && shared != "--public").then_some(shared.as_str()));
        node.cli_json(&[&["import", dir.to_str().unwrap()], options, &audience].concat()).await.unwrap();
        until_idle(node).await.unwrap();
        let videos = node.get_as_admin("/api/v1/videos").await.unwrap();
        let video = videos["items"].as_array().unwrap().iter().find(|video| video["title"] == name).unwrap();
        let (id, cid) = (video["id"].as_str().unwrap(), video["manifest"].as_str().unwrap().parse().unwrap());
        let manifest = Manifest::decode(&fs::read(blob_path(node, &cid)).unwrap()).unwrap();
        Self { id: id.to_owned(), path: format!("/api/v1/videos/{}", id.replace(':', "%3A")), cid, manifest }
    }

    /// Waits until a field of the video's last revision has a value.
    pub(crate) async fn until(&self, node: &Node, field: &str, value: &str) {
        let has = async || {
            let video = node.get_as_admin(&self.path).await?;
            Ok(video["manifest"] == self.cid.to_string() && video[field] == value)
        };
        node.until(&format!("{field} is {value}"), has).await.unwrap();
    }

    pub(crate) fn original(&self) -> String {
        format!("/media/{}/original/0", self.cid)
    }
}

/// The state of the health check with this fixed name. Null if the check is not listed.
pub(crate) async fn health(node: &Node, name: &str) -> Value {
    let health = node.get_as_admin("/api/v1/health").await.unwrap();
    let found = health["findings"].as_array().unwrap().iter().find(|finding| finding["title"] == name);
    found.map_or(Value::Null, |finding| finding["state"].clone())
}

/// Waits until a restored node shows its public videos again.
pub(crate) async fn until_public(node: &Node) {
    let is_over = async || Ok(health(node, "Restore").await.is_null());
    node.until("the pause after the restore is over", is_over).await.unwrap();
}
