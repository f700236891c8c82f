//! Malicious sites: endless media, endless lists, and redirects into the node's own network.

use std::{fs, path::Path};

use anyhow::{Context, Result, ensure};
use serde_json::json;

use super::{Figures, ensure_sound, mounted::Mounted};
use crate::cluster::{Node, fixture};

/// Size of the node's disk, which no video may fill.
const DISK: &str = "size=400M";
/// A video whose site redirects to the address at which cloud servers offer their credentials.
const INWARD: &str = "https://www.nicovideo.jp/watch/sm98";
const SECRETS: &str = "169.254.169.254/latest/meta-data";
/// A list that always promises one more video.
const LIST: &str = "https://www.nicovideo.jp/user/4244/video";
/// Maximum number of requests until the node detects the endless list.
const PAGES: u64 = 50;
/// Links into the node's own network, which the node must refuse.
const INSIDE: [&str; 5] = [
    "http://169.254.169.254/latest/meta-data",
    "http://127.0.0.1/film.mp4",
    "http://[::1]/film.mp4",
    "http://192.168.1.1/film.mp4",
    "http://2130706433/film.mp4",
];

/// Total size of all files in a folder and its subfolders.
fn bytes_below(dir: &Path) -> Result<u64> {
    fs::read_dir(dir)?.try_fold(0, |sum, entry| {
        let entry = entry?;
        let is_dir = entry.file_type()?.is_dir();
        Ok(sum + if is_dir { bytes_below(&entry.path())? } else { entry.metadata()?.len() })
    })
}

pub(super) async fn run(figures: &mut Figures) -> Result<()> {
    let fixture = fixture().await?;
    let disk = Mounted::new(&["-t", "tmpfs", "-o", DISK, "tmpfs"]).await?;
    let data = disk.path().join("node");
    fs::create_dir(&data)?;
    fs::write(data.join("config.toml"), "[sites.\"nicovideo.jp\"]\nrequests_per_minute = 0\n")?;
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let node = Node::start_in(&data, &["--proxy", &proxy, &args, "--keep-free-mb", "50"]).await?;

    for link in INSIDE {
        let response = node.post("/api/v1/requests", &json!({ "url": link })).await?;
        ensure!(response.status() == 400, "{link} was taken: {}", response.status());
    }
    let led = node.settled(&node.request(INWARD).await?, &["waiting"]).await?;
    ensure!(led["code"] == "refused", "a site led the node into its own network: {led}");

    let endless = node.request("http://fixtube.test/files/endless.mp4").await?;
    node.settled(&endless, &["needs-operator"]).await?;
    let videos = node.get_as_admin(&format!("/api/v1/requests/{endless}/videos")).await?;
    ensure!(videos["items"][0]["code"] == "too_large", "a video without an end: {videos}");
    let gone = async || Ok(bytes_below(&data.join("jobs"))? < 1 << 20);
    node.until("what came of it is gone", gone).await?;

    let listed = node.settled(&node.request(LIST).await?, &["done"]).await?;
    let found = listed["counts"]["done"].as_u64().context("a number")?;
    let pages = fixture.hits("nvapi.nicovideo.jp/v2/users/4244/videos");
    ensure!(found == 5 && pages < PAGES, "a list without an end: {pages} pages were asked for: {listed}");
    ensure!(fixture.hits(SECRETS) == 0, "the node asked for this machine's secrets");
    figures.extend([("links refused", INSIDE.len() as u64), ("pages of the list", pages), ("videos", found)]);
    // The redirected link will be retried later, so its job folder stays.
    ensure_sound(&node).await
}
