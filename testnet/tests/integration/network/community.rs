//! Two groups with unequal disks and three volunteers keep a tag, while its site deletes videos and the first group vanishes.

use std::time::Duration;

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::until_idle,
};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{
    long_runs::{env_or, record_measurement},
    sites::{node_with_niconico_settings, tag_url},
    storage::storage_state,
};

/// The number of the first video of a tag.
const FIRST: u64 = 30_001;
/// The budgets of a group's members, in percent of the tag's size. Two copies need 200.
const BUDGETS: [u64; 4] = [110, 80, 50, 20];
const OFFERS: [u64; 3] = [40, 20, 10];
/// A download needs space for its originals and its segments, although they share their bytes afterwards.
const SPARE_VIDEOS: u64 = 4;
const LIMIT: Duration = Duration::from_secs(3 * 3600);

/// `HORAHORA_COMMUNITY` sets another number of videos.
#[tokio::test]
#[ignore = "long: eleven nodes and 500 downloads"]
async fn a_tag_outlasts_its_site_and_its_first_group() {
    let videos: u64 = env_or("HORAHORA_COMMUNITY", 500);
    let fixture = fixture().await.unwrap();
    let mut source = Group::start(&fixture, "Source").await;
    let mirror = Group::start(&fixture, "Mirror").await;
    source.request(&format!("https://www.nicovideo.jp/watch/sm{FIRST}")).await;
    let video_bytes = source.size_of_only_video().await;
    let size = |percent: u64| video_bytes * (videos * percent / 100 + SPARE_VIDEOS);
    for group in [&source, &mirror] {
        group.set_budgets(BUDGETS.map(size)).await;
    }

    source.request(&tag_url(&format!("COMMUNITY_{videos}"))).await;
    source.until_safe(videos).await;
    for number in (FIRST..FIRST + videos).step_by(5) {
        fixture.vanish(&format!("sm{number}"));
    }
    let link = source.nodes[0].cli_json(&["group", "link", source.name]).await.unwrap()["link"].take();
    let link = link.as_str().unwrap();
    mirror.nodes[0].cli_json(&["group", "mirror", link, "--group", mirror.name]).await.unwrap();
    let mut volunteers = Vec::new();
    for percent in OFFERS {
        let node = Node::at(&fixture).await.unwrap();
        node.cli_json(&["group", "follow", link, "--keep", &format!("{}B", size(percent))]).await.unwrap();
        volunteers.push(node);
    }
    mirror.until_safe(videos).await;
    for node in &volunteers {
        let is_full = async || {
            let own = node.get_as_admin(&format!("{}/volunteers", source.path)).await?["own"].take();
            assert!(own["bytes"].as_u64() <= own["keep_bytes"].as_u64(), "{own}");
            Ok(own["videos"].as_u64() > Some(0)
                && ["full", "complete"].iter().any(|state| own["state"] == *state))
        };
        node.until_within(LIMIT, "the volunteer has filled its space", is_full).await.unwrap();
    }
    // A copy is incomplete for a moment while a revision arrives, so the final count needs all revisions.
    source.until_previews_are_stored().await;
    mirror.until_previews_are_stored().await;
    mirror.until_copied_twice(videos).await;
    source.assert_within_budgets().await;

    for node in &mut source.nodes {
        node.kill().await.unwrap();
    }
    let mut volunteered = 0;
    for number in FIRST..FIRST + videos {
        let path = format!("/api/v1/videos/niconico%3Asm{number}");
        assert!(count_copies(&mirror.nodes, &path).await >= 2, "sm{number}");
        volunteered += count_copies(&volunteers, &path).await.min(1);
        let smallest = &mirror.nodes[BUDGETS.len() - 1];
        assert!(smallest.play_through(&smallest.get_as_admin(&path).await.unwrap()).await.unwrap() > 0);
        assert_eq!(fixture.served(&format!("sm{number}")), 1, "downloads of sm{number}");
    }
    mirror.assert_within_budgets().await;
    record_measurement(&format!(
        "{videos} videos are mirrored twice, and volunteers have {volunteered} of them"
    ));
}

struct Group {
    name: &'static str,
    /// Its path in the API.
    path: String,
    id: Value,
    nodes: Vec<Node>,
    _folders: Vec<TempDir>,
}

impl Group {
    async fn start(fixture: &Fixture, name: &'static str) -> Self {
        let (mut nodes, mut folders) = (Vec::new(), Vec::new());
        for _ in BUDGETS {
            let (node, folder) =
                node_with_niconico_settings(fixture, &fixture.proxy(), "requests_per_minute = 0").await;
            nodes.push(node);
            folders.push(folder);
        }
        let id = nodes[0].cli_json(&["group", "create", name, "--public"]).await.unwrap()["id"].take();
        for node in &nodes[1..] {
            let ticket = nodes[0].cli_json(&["invite", name]).await.unwrap()["ticket"].take();
            node.cli_json(&["join", "--links=yes", ticket.as_str().unwrap()]).await.unwrap();
        }
        Self { name, path: format!("/api/v1/groups/{}", id.as_str().unwrap()), id, nodes, _folders: folders }
    }

    async fn request(&self, link: &str) {
        let body = json!({ "url": link, "group": self.id });
        self.nodes[0].post("/api/v1/requests", &body).await.unwrap().error_for_status().unwrap();
    }

    async fn size_of_only_video(&self) -> u64 {
        self.until_safe(1).await;
        let mut bytes = 0;
        for node in &self.nodes {
            until_idle(node).await.unwrap();
            bytes = bytes.max(self.space(node).await["used"].as_u64().unwrap());
        }
        bytes
    }

    async fn set_budgets(&self, budgets: [u64; BUDGETS.len()]) {
        for (node, bytes) in self.nodes.iter().zip(budgets) {
            node.cli_json(&["group", "budget", self.name, "--set", &format!("{bytes}B")]).await.unwrap();
        }
    }

    async fn until_safe(&self, videos: u64) {
        let is_safe = async || {
            self.assert_within_budgets().await;
            let safety = self.nodes[0].get_as_admin("/api/v1/safety").await?;
            let states = safety["states"].as_array().into_iter().flatten();
            Ok(states.filter(|state| state["state"] == "safe").any(|state| state["videos"] == videos))
        };
        self.nodes[0].until_within(LIMIT, &format!("{videos} videos are safe"), is_safe).await.unwrap();
    }

    /// Asks the members themselves, because the safety state rests on their reports.
    async fn until_copied_twice(&self, videos: u64) {
        for number in FIRST..FIRST + videos {
            let path = format!("/api/v1/videos/niconico%3Asm{number}");
            let is_copied = async || {
                let is_copied = count_copies(&self.nodes, &path).await >= 2;
                if !is_copied {
                    self.assert_within_budgets().await;
                }
                Ok(is_copied)
            };
            self.nodes[0]
                .until_within(LIMIT, &format!("sm{number} has two copies"), is_copied)
                .await
                .unwrap();
        }
    }

    async fn until_previews_are_stored(&self) {
        for node in &self.nodes {
            let has_all = async || {
                self.assert_within_budgets().await;
                let space = self.space(node).await;
                Ok(space["reserve"].as_u64() == space["used"].as_u64().map(|used| used / 100))
            };
            node.until_within(LIMIT, "no space is reserved for previews", has_all).await.unwrap();
        }
    }

    async fn assert_within_budgets(&self) {
        for node in &self.nodes {
            let space = self.space(node).await;
            assert!(
                space["budget"].is_null() || space["used"].as_u64() <= space["budget"].as_u64(),
                "{space}"
            );
        }
    }

    async fn space(&self, node: &Node) -> Value {
        node.get_as_admin(&format!("{}/budget", self.path)).await.unwrap()
    }
}

async fn count_copies(nodes: &[Node], video: &str) -> usize {
    let mut copies = 0;
    for node in nodes {
        copies += usize::from(storage_state(node, video).await == "whole");
    }
    copies
}
