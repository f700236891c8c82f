//! Steps that can delete copies: clean-up rules, storage limits, and deleting by hand.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use futures::future::try_join_all;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;

use super::{
    Life,
    api::{self, DEADLINE, set},
    plan::Confirmation,
    viewer::Viewer,
    world::Source,
};
use crate::{cluster::Node, wait};

const CLEANUP: &str = "/api/v1/settings/cleanup";
/// Maximum time for a pass of the rules. Its end is not visible if it spares a video that the preview lists.
const CLEANUP_PASS: Duration = Duration::from_secs(12);
/// Maximum time in which a node notices its limit, or deletes copies because of it. It may have none to delete.
const LIMIT_REACTION: Duration = Duration::from_secs(4);

impl Life {
    /// All members turn on rules at the same time, so that each is tempted to rely on the copies of the others.
    pub(super) async fn clean_up(&mut self, last_copies: bool, chance: &mut Rng) -> Result<String> {
        // The rules match all videos that could not be downloaded again, and some of the others.
        let watched =
            self.world.videos.iter().filter(|(_, video)| video.source != Source::Site || chance.bool());
        let watched: Vec<_> = watched.map(|(id, _)| id.as_str()).collect();
        let members: Vec<_> = self.world.members().collect();
        for number in &members {
            let stored = watched.iter().filter(|id| self.checker.disks.holders(id).contains(number));
            watch(self.world.node(*number), &format!("viewer{}", self.world.step), stored.copied()).await?;
        }
        if last_copies {
            self.checker.allow_loss_of_offered(&self.world);
        }
        let rules =
            json!({ "watched_days": 0, "newest": 2, "unwatched_days": 30, "last_copies": last_copies });
        let passes = members.iter().map(|number| apply_rules(self.world.node(*number), &rules));
        let planned: usize = try_join_all(passes).await?.into_iter().sum();
        Ok(format!("the previews list {planned} videos"))
    }

    /// A member imports a video while its data folder is at the limit, and then removes the limit.
    pub(super) async fn reach_total_limit(&mut self) -> Result<String> {
        // The newest member has archived the least, so most of its videos are copies that can make way.
        let number = self.world.members().last().context("the group has no member")?;
        let node = self.world.node(number);
        // A node deletes nothing for a limit that it cannot reach anyway, so the limit is the current size.
        set(node, "total_gb", &format!("{} B", used_bytes(node).await?)).await?;
        let mut is_noticed = async || {
            let page = node.http_request(Method::GET, "/settings").bearer_auth(node.token()).send().await?;
            Ok(page.text().await?.contains("In use now"))
        };
        let _ = wait::until(LIMIT_REACTION, &mut is_noticed).await;
        let before = self.checker.disks.videos_on(number);
        let path = format!("/api/v1/requests/{}", self.start_import(number).await?);
        let is_decided = async || {
            // A request is still running while only its preview images wait for space.
            let jobs = node.get_as_admin("/api/v1/jobs").await?;
            let waits = api::array(&jobs["items"]).any(|job| job["code"] == "disk_full");
            Ok(waits || ["waiting", "done"].contains(&api::text(&node.get_as_admin(&path).await?["state"])))
        };
        node.until_within(DEADLINE, "the import waits or ends", is_decided).await?;
        let mut has_made_way = async || {
            self.checker.read_disks(&self.world);
            Ok(!before.is_subset(&self.checker.disks.videos_on(number)))
        };
        let made_way = wait::until(LIMIT_REACTION, &mut has_made_way).await.is_ok();
        set(node, "total_gb", "").await?;
        let subject = self.await_videos(number, 1, Source::Home).await?;
        Ok(format!("{subject}, {} copies deleted", if made_way { "some" } else { "no" }))
    }

    pub(super) async fn toggle_mirror_limit(&mut self, chance: &mut Rng) -> Result<String> {
        // A limit is removed before the next one is set, because a group without any copies tests little.
        let limited = self.world.members().find(|number| self.world.nodes[number].refuses_copies);
        let number = limited.unwrap_or_else(|| self.world.any_member(chance));
        let peer = self.world.peer_mut(number)?;
        peer.refuses_copies = !peer.refuses_copies;
        set(&peer.node, "mirror_gb", if peer.refuses_copies { "0" } else { "" }).await?;
        Ok(format!("node {number}, {}", if peer.refuses_copies { "no copies" } else { "no limit" }))
    }

    /// All nodes with a copy of a video delete it at the same time.
    pub(super) async fn delete(&mut self, confirmation: Confirmation, chance: &mut Rng) -> Result<String> {
        let disks = &self.checker.disks;
        let mut stored: Vec<_> =
            self.world.videos.keys().filter(|id| !disks.holders(id).is_empty()).collect();
        // A confirmation of one version must spare the other one.
        let is_cut = |id: &&String| self.world.videos[*id].source == Source::CutOnSite;
        if confirmation == Confirmation::ShownVersion && stored.iter().any(is_cut) {
            stored.retain(is_cut);
        }
        let Some(id) = chance.choice(stored).cloned() else { return Ok("no video is left".to_owned()) };
        self.delete_everywhere(&id, confirmation).await
    }

    pub(super) async fn delete_everywhere(&mut self, id: &str, confirmation: Confirmation) -> Result<String> {
        let (path, mut requests) = (api::video_path(id), Vec::new());
        for number in self.checker.disks.holders(id) {
            let node = self.world.node(number);
            let (video, mut body) =
                (node.get_as_admin(&path).await?, json!({ "reason": "No longer wanted" }));
            let captures: Vec<_> =
                api::array(&video["captures"]).map(|capture| api::text(&capture["id"])).collect();
            match confirmation {
                Confirmation::Nothing => {}
                Confirmation::ShownVersion => {
                    body["last"] = json!(true);
                    self.checker.allow_loss_of_capture(captures.first().context("the video has no capture")?);
                }
                Confirmation::AllVersions => {
                    body["versions"] = json!(captures);
                    captures.iter().for_each(|capture| self.checker.allow_loss_of_capture(capture));
                }
            }
            requests.push((node, body));
        }
        let responses = requests.iter().map(|(node, body)| api::send(node, Method::DELETE, &path, body));
        let mut results = Vec::new();
        for (status, body) in try_join_all(responses).await? {
            ensure!(
                status.is_success() || status == StatusCode::CONFLICT,
                "{path} returned {status}: {body}"
            );
            results.push(body["code"].as_str().unwrap_or("deleted").to_owned());
        }
        Ok(format!("{}: {}", self.world.describe(id), results.join(", ")))
    }
}

/// Turns rules on for one pass. Returns the number of videos in their preview.
async fn apply_rules(node: &Node, rules: &Value) -> Result<usize> {
    let planned = api::array(&api::succeed(node, Method::POST, CLEANUP, rules).await?["videos"]).count();
    let mut is_done = async || Ok(api::array(&node.get_as_admin(CLEANUP).await?["videos"]).next().is_none());
    let _ = wait::until(CLEANUP_PASS, &mut is_done).await;
    api::succeed(node, Method::POST, CLEANUP, &json!({})).await?;
    Ok(planned)
}

/// A new user watches videos to their end.
async fn watch(node: &Node, name: &str, videos: impl Iterator<Item = &str>) -> Result<()> {
    let viewer = Viewer::sign_up(node, name, "trusted").await?;
    for id in videos {
        let request =
            viewer.request(node, Method::PUT, &format!("/api/v1/account/progress/{}", api::encode(id)));
        let position = json!({ "position_ms": 40_000, "duration_ms": 40_000 });
        request.json(&position).send().await?.error_for_status()?;
    }
    Ok(())
}

/// The disk space that a node's data folder takes.
async fn used_bytes(node: &Node) -> Result<u64> {
    let output = Command::new("du").args(["--summarize", "--block-size=1"]).arg(node.data()).output().await?;
    let output = String::from_utf8_lossy(&output.stdout);
    Ok(output.split_whitespace().next().context("du printed no size")?.parse()?)
}
