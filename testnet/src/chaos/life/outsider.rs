//! The third rule: searches the lists, the media routes and the disk of the outsider for private things.

use std::{collections::BTreeSet, path::Path, time::Duration};

use anyhow::{Result, ensure};
use futures::future::join_all;
use horahora_protocol::Cid;
use reqwest::Method;
use tokio::process::Command;

use super::{api, disks::Disks, world::World};
use crate::cluster::Node;

/// Matches every [`Secret::marker`], but not its duplicate with leading zeros in the search index.
const MARKERS: &str = "secret-(home|feed|key)-[1-9][0-9]*x";
/// Time for a download from a connected node. A node that searches for longer has found no source.
const DOWNLOAD_DEADLINE: Duration = Duration::from_secs(3);

/// Text that must never reach the outsider.
#[derive(Debug, Clone, Copy)]
pub(super) enum Secret {
    /// The title and the file name of a home video. It is also inside the video stream.
    Home,
    /// The title of a paid feed. It is also inside the video stream of its episode.
    Feed,
    /// The subscriber's key in the URLs of a paid feed.
    Key,
}

impl Secret {
    /// The text of the secret that a step creates. It fits into the 16 bytes of a sample's mark. The last letter
    /// keeps other digits from becoming part of the number.
    pub(super) fn marker(self, step: usize) -> String {
        let kind = match self {
            Self::Home => "home",
            Self::Feed => "feed",
            Self::Key => "key",
        };
        format!("secret-{kind}-{step}x")
    }
}

#[derive(Debug, Default)]
pub(super) struct Outsider {
    /// Without a public video, an outsider that receives nothing at all would pass.
    pub(super) has_seen_public_video: bool,
    /// The manifests whose original was requested through the outsider.
    requested: BTreeSet<Cid>,
}

impl Outsider {
    /// Lets the next search request all private originals, because the step may have changed who gets them.
    pub(super) fn request_all_again(&mut self) {
        self.requested.clear();
    }

    /// Returns one sentence for each leak.
    pub(super) async fn find_leaks(&mut self, world: &World, disks: &Disks) -> Result<BTreeSet<String>> {
        let (node, mut leaks) = (&world.outsider, BTreeSet::new());
        let is_private = |id: &str| world.videos.get(id).is_none_or(|video| video.is_private);
        let videos = api::videos(node, "").await?;
        for id in videos.iter().map(|video| api::text(&video["id"])) {
            if is_private(id) {
                leaks.insert(format!("the outsider lists {}", world.describe(id)));
            } else {
                self.has_seen_public_video = true;
            }
        }

        let private = disks.versions.values().filter(|version| is_private(&version.video));
        let manifests =
            private.flat_map(|version| version.manifests.keys().map(|cid| (&version.video, *cid)));
        let new: Vec<_> = manifests.filter(|(_, cid)| self.requested.insert(*cid)).collect();
        let served = join_all(new.iter().map(|(_, cid)| serves_original(node, cid))).await;
        for ((id, _), _) in new.iter().zip(served).filter(|(_, is_served)| *is_served) {
            leaks.insert(format!("the outsider serves the original of {}", world.describe(id)));
        }

        // The database may store text in another form, so the search includes the responses.
        let (requests, jobs) = (
            node.get_as_admin("/api/v1/requests?limit=200").await?,
            node.get_as_admin("/api/v1/jobs").await?,
        );
        let responses = world.folder.join("responses-of-the-outsider.json");
        std::fs::write(&responses, serde_json::to_vec(&(videos, requests, jobs))?)?;
        let found = find_markers(&[node.data(), &responses]).await?;
        leaks.extend(found.iter().map(|marker| format!("the outsider stores or serves the text {marker}")));
        Ok(leaks)
    }
}

/// The markers of secrets in these files and folders.
pub(super) async fn find_markers(paths: &[&Path]) -> Result<BTreeSet<String>> {
    let mut grep = Command::new("grep");
    grep.env("LC_ALL", "C").args([
        "--recursive",
        "--text",
        "--only-matching",
        "--no-filename",
        "--no-messages",
    ]);
    let found = grep.args(["--extended-regexp", MARKERS]).args(paths).output().await?;
    // Status 2 also means that a file disappeared during the search, which prints no message.
    ensure!(found.stderr.is_empty(), "grep: {}", String::from_utf8_lossy(&found.stderr).trim());
    Ok(String::from_utf8_lossy(&found.stdout).lines().map(str::to_owned).collect())
}

/// The nodes whose latest public entries the outsider has not received yet.
pub(super) async fn unread_feeds(world: &World) -> BTreeSet<String> {
    let mut unread = BTreeSet::new();
    for peer in world.nodes.values().chain(&world.former) {
        let Some(group) = &peer.public_group else { continue };
        let path = format!("/api/v1/groups/{group}/members");
        let head = async |node: &Node| node.get_as_admin(&path).await.ok()?[0]["head"].as_u64();
        let published = head(&peer.node).await;
        if published.is_some() && published != head(&world.outsider).await {
            unread.insert(format!("the outsider lacks public entries of {}", peer.id));
        }
    }
    unread
}

async fn serves_original(node: &Node, manifest: &Cid) -> bool {
    let request =
        node.http_request(Method::GET, &format!("/media/{manifest}/original/0")).bearer_auth(node.token());
    let download =
        async { request.timeout(DOWNLOAD_DEADLINE).send().await?.error_for_status()?.bytes().await };
    download.await.is_ok()
}
