//! Steps that change the group: nodes join, leave, are removed, lose their disks and are restored.

use std::{fs, path::PathBuf, time::Duration};

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use super::{
    Life,
    api::{self, DEADLINE},
    plan::Departure,
    world::FOUNDER,
};
use crate::wait;

const GROUP: &str = "Life";
/// A member that is offline still counts for three days.
const HOURS_UNTIL_MISSED: u32 = 74;
/// Time in which members must make the copies that they can. They search for missing ones at least once a minute.
const COPY_DEADLINE: Duration = Duration::from_secs(75);
/// Time for the handover of a few tiny videos, after which the admin skips it.
const HANDOVER_DEADLINE: Duration = Duration::from_secs(90);

impl Life {
    pub(super) async fn create_group(&mut self) -> Result<String> {
        let founder = self.world.node(FOUNDER);
        api::command(founder, &["group", "create", GROUP, "--private"]).await?;
        self.world.group = api::text(&founder.group(GROUP).await?["id"]).to_owned();
        self.world.peer_mut(FOUNDER)?.is_member = true;
        Ok(format!("node {FOUNDER}"))
    }

    pub(super) async fn join(&mut self) -> Result<String> {
        let number = self.world.newcomer().context("no node is outside the group")?;
        let invites = self.group_path("invites");
        let invite = api::succeed(self.world.node(FOUNDER), Method::POST, &invites, &json!({})).await?;
        let body = json!({ "ticket": invite["ticket"], "links": true });
        api::succeed(self.world.node(number), Method::POST, "/api/v1/groups/join", &body).await?;
        self.world.peer_mut(number)?.is_member = true;
        self.await_member(&self.world.nodes[&number].id, "has joined", |member| member.is_some()).await?;
        Ok(format!("node {number}"))
    }

    pub(super) async fn bring(&mut self) -> Result<String> {
        let number = self.world.member_with_own_videos().context("all videos are in the group")?;
        let path = self.group_path("bring?personal=true&marked_private=true");
        api::succeed(self.world.node(number), Method::POST, &path, &json!({})).await?;
        for video in self.world.videos.values_mut().filter(|video| video.owner == Some(number)) {
            video.owner = None;
        }
        self.checker.outsider.request_all_again();
        Ok(format!("node {number}"))
    }

    /// A member goes right after an upload, so that it probably has the only copy.
    pub(super) async fn depart(&mut self, how: Departure, force: bool, chance: &mut Rng) -> Result<String> {
        let number = self.any_friend(chance)?;
        self.upload(number).await?;
        self.await_feed_of(number).await?;
        self.checker.read_disks(&self.world);
        let id = self.world.nodes[&number].id.clone();
        let (sender, method, path) = match how {
            Departure::Leave => (number, Method::POST, self.group_path("leave")),
            Departure::Remove => (FOUNDER, Method::DELETE, self.group_path(&format!("members/{id}"))),
        };
        let was_forced = self.end_membership(&id, sender, method, &path, force).await?;
        self.checker.allow_loss_with(&self.world, number, |_| was_forced);
        let peer = self.world.nodes.remove(&number).context("the member runs")?;
        self.world.former.push(peer);
        self.checker.outsider.request_all_again();
        Ok(format!(
            "node {number}{}",
            if was_forced && !force { ", by force after a stalled handover" } else { "" }
        ))
    }

    /// A member's disk fails, and the others wait for it until it no longer counts.
    pub(super) async fn vanish(&mut self, chance: &mut Rng) -> Result<String> {
        let number = self.any_friend(chance)?;
        let mut copied = async || {
            self.checker.read_disks(&self.world);
            let missing = self.checker.missing_copies(&self.world);
            Ok(!missing.iter().any(|original| self.checker.disks.has_original(number, original)))
        };
        // Copies that are still missing after this time break the first rule.
        let _ = wait::until(COPY_DEADLINE, &mut copied).await;
        let missing = self.checker.missing_copies(&self.world);
        self.checker.allow_loss_with(&self.world, number, |original| !missing.contains(original));

        let backup = self.backup_file(number);
        if backup.exists() {
            fs::remove_file(&backup)?;
        }
        let mut peer = self.world.nodes.remove(&number).context("the member runs")?;
        api::command(&peer.node, &["backup", &backup.display().to_string()]).await?;
        peer.node.kill().await?;
        // A tool of the killed node may write a file for a moment longer.
        let removed = async || Ok(fs::remove_dir_all(peer.node.data()).map(|()| true)?);
        peer.node.until_within(DEADLINE, "the data folder is deleted", removed).await?;
        self.await_offline(&peer.id).await?;
        self.world.vanished.insert(number, peer);
        self.world.run_for(HOURS_UNTIL_MISSED).await?;
        Ok(format!("node {number}"))
    }

    pub(super) async fn restore(&mut self) -> Result<String> {
        let (number, mut peer) = self.world.vanished.pop_first().context("no member has vanished")?;
        self.world.prepare_folder(peer.node.data())?;
        api::command(&peer.node, &["restore", &self.backup_file(number).display().to_string()]).await?;
        peer.node.restart().await?;
        self.world.let_outsider_follow(&peer.node).await?;
        self.world.nodes.insert(number, peer);
        self.checker.outsider.request_all_again();
        Ok(format!("node {number}"))
    }

    pub(super) async fn remove_vanished(&mut self) -> Result<String> {
        let (number, peer) = self.world.vanished.pop_first().context("no member has vanished")?;
        let path = self.group_path(&format!("members/{}", peer.id));
        self.end_membership(&peer.id, FOUNDER, Method::DELETE, &path, false).await?;
        Ok(format!("node {number}"))
    }

    /// Sends the request that ends a membership, and skips the handover if that is impossible. Returns whether it was skipped.
    async fn end_membership(
        &self,
        id: &str,
        sender: usize,
        method: Method,
        path: &str,
        force: bool,
    ) -> Result<bool> {
        let (node, is_gone) = (self.world.node(sender), |member: Option<&Value>| member.is_none());
        if !force {
            let (status, body) = api::send(node, method.clone(), path, &json!({})).await?;
            ensure!(status.is_success(), "{path} returned {status}: {body}");
            let mut has_gone = async || Ok(self.member(FOUNDER, id).await?.is_none());
            if status != StatusCode::ACCEPTED || wait::until(HANDOVER_DEADLINE, &mut has_gone).await.is_ok() {
                return self.await_member(id, "has gone", is_gone).await.map(|()| false);
            }
        }
        api::succeed(node, method, &format!("{path}?force=true"), &json!({})).await?;
        self.await_member(id, "has gone", is_gone).await.map(|()| true)
    }

    /// A node that notices a lost connection after its clock has moved would count the absence from then.
    pub(super) async fn await_offline(&self, id: &str) -> Result<()> {
        let is_offline = |member: Option<&Value>| member.is_none_or(|member| member["connected"] == false);
        self.await_member(id, "is offline", is_offline).await
    }

    /// Waits until the entry of a node meets a condition in the lists of all other members.
    async fn await_member(
        &self,
        id: &str,
        what: &str,
        condition: impl Fn(Option<&Value>) -> bool,
    ) -> Result<()> {
        for number in self.world.members().filter(|number| self.world.nodes[number].id != id) {
            let is_met = async || Ok(condition(self.member(number, id).await?.as_ref()));
            let what = format!("node {number} shows that {id} {what}");
            self.world.node(number).until_within(DEADLINE, &what, is_met).await?;
        }
        Ok(())
    }

    /// The entry of a node in a member's list of members.
    async fn member(&self, number: usize, id: &str) -> Result<Option<Value>> {
        let members = self.world.node(number).get_as_admin(&self.group_path("members")).await?;
        Ok(api::array(&members).find(|member| member["node_id"] == id).cloned())
    }

    /// Waits until the founder has received everything that a member has published. An admin can only hand over known videos.
    async fn await_feed_of(&self, number: usize) -> Result<()> {
        let id = &self.world.nodes[&number].id;
        let head =
            async |on: usize| anyhow::Ok(self.member(on, id).await?.map(|mut member| member["head"].take()));
        let received = async || Ok(head(FOUNDER).await? == head(number).await?);
        self.world.node(FOUNDER).until_within(DEADLINE, "the founder has the member's feed", received).await
    }

    /// Picks a member other than the founder.
    fn any_friend(&self, chance: &mut Rng) -> Result<usize> {
        let friends: Vec<_> = self.world.members().filter(|number| *number != FOUNDER).collect();
        chance.choice(friends).context("the founder is alone")
    }

    pub(super) fn group_path(&self, rest: &str) -> String {
        format!("/api/v1/groups/{}/{rest}", self.world.group)
    }

    fn backup_file(&self, number: usize) -> PathBuf {
        self.world.folder.join(format!("backup-{number}"))
    }
}
