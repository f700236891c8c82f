//! Steps that strain copying: bursts of imports, slow links, revisions during a copy, and bad sectors.

use std::{fs, os::unix::fs::FileExt};

use anyhow::{Context, Result};
use fastrand::Rng;
use reqwest::Method;
use serde_json::json;

use super::{
    Life,
    api::{self, DEADLINE},
    outsider::Secret,
    plan::{Confirmation, Finder},
    world::Source,
};

use crate::stored::{locate, until_idle_except};

/// Number of videos in a burst, and of revisions during a copy. A node queues 16 copies at once.
const BURST: usize = 18;
/// Upload limits in kB/s: of a slow link, and the lowest one that a node accepts.
const SLOW_KB_S: &str = "200";
const SLOWEST_KB_S: &str = "50";
/// Size of a video that takes half a minute at the lowest limit.
const SLOW_BYTES: u32 = 2 << 20;
/// Size of a video with so many chunks that a sample of them often misses the damaged one.
const LARGE_BYTES: u32 = 32 << 20;
const SECTOR_BYTES: usize = 4096;

impl Life {
    pub(super) async fn import_burst(&mut self, chance: &mut Rng) -> Result<String> {
        let number = self.world.slow_member().unwrap_or_else(|| self.world.any_member(chance));
        let step = self.world.step;
        let folder = self.world.folder.join(format!("burst-{step}"));
        fs::create_dir(&folder)?;
        for clip in 0..BURST {
            let file = self.world.fixture.tiny_file(&format!("burst-{step}-{clip}")).await?;
            fs::write(folder.join(format!("{} clip {clip}.mp4", Secret::Home.marker(step))), file)?;
        }
        let body = self.with_group(number, json!({ "dir": folder }));
        api::succeed(self.world.node(number), Method::POST, "/api/v1/imports", &body).await?;
        self.await_new_videos(number, BURST, Source::Home).await?;
        Ok(format!("node {number}, {BURST} videos"))
    }

    pub(super) async fn toggle_slow_link(&mut self, chance: &mut Rng) -> Result<String> {
        let number = self.world.slow_member().unwrap_or_else(|| self.world.any_member(chance));
        let peer = self.world.peer_mut(number)?;
        peer.is_slow = !peer.is_slow;
        api::set(&peer.node, "up_kb_s", if peer.is_slow { SLOW_KB_S } else { "" }).await?;
        Ok(format!("node {number}, {}", if peer.is_slow { "slow" } else { "fast" }))
    }

    /// A member changes the title of an upload repeatedly, while another member copies it over a slow link.
    pub(super) async fn revise_during_copy(&mut self, chance: &mut Rng) -> Result<String> {
        let number = self.world.any_member(chance);
        api::set(self.world.node(number), "up_kb_s", SLOWEST_KB_S).await?;
        let (id, upload) = self.upload_padded(number, SLOW_BYTES, chance).await?;
        let node = self.world.node(number);
        for revision in 0..BURST {
            let title = format!("{} take {revision}", Secret::Home.marker(self.world.step));
            api::succeed(node, Method::POST, &upload, &json!({ "title": title })).await?;
            for member in self.world.members().map(|member| self.world.node(member)) {
                let is_listed =
                    async || Ok(api::videos(member, "").await?.iter().any(|video| video["title"] == title));
                member.until_within(DEADLINE, "the member lists the new title", is_listed).await?;
            }
        }
        api::set(node, "up_kb_s", if self.world.nodes[&number].is_slow { SLOW_KB_S } else { "" }).await?;
        Ok(format!("node {number}, {id:.20}"))
    }

    /// One sector of the second copy of a new video goes bad.
    pub(super) async fn damage_sector(&mut self, finder: Finder, chance: &mut Rng) -> Result<String> {
        let owner = self.world.any_member(chance);
        let (id, _) = self.upload_padded(owner, LARGE_BYTES, chance).await?;
        self.checker.check(&self.world).await?;
        let other = self.checker.disks.holders(&id).into_iter().find(|number| *number != owner);
        if let Some(other) = other {
            self.await_last_revision(owner, other, &id).await?;
            self.overwrite_sector(other, &id, chance)?;
            self.checker.expect_repair(other, &id);
            if finder == Finder::Deletion {
                let body = json!({ "reason": "A friend has a copy" });
                let (status, response) =
                    api::send(self.world.node(owner), Method::DELETE, &api::video_path(&id), &body).await?;
                eprintln!("         the deletion returned {status} {}", api::text(&response["code"]));
            }
            // No node can show damage that nobody has read, and a third copy may have satisfied the deletion.
            if finder == Finder::Verify || self.checker.disks.holders(&id).len() > 2 {
                api::succeed(self.world.node(other), Method::POST, "/api/v1/verify", &json!({})).await?;
            }
            self.checker.check(&self.world).await?;
        }
        // A large video would slow down all later steps.
        self.delete_everywhere(&id, Confirmation::AllVersions).await?;
        Ok(other.map_or("no second copy".to_owned(), |other| format!("node {other}, {id:.20}")))
    }

    /// While the other node lacks the last revision, a deletion is refused before anybody reads the bad sector.
    async fn await_last_revision(&self, owner: usize, other: usize, id: &str) -> Result<()> {
        // The copy of a lost video waits for good.
        const ENDLESS: &[&str] = &["no_holder"];
        let (owner, other, path) = (self.world.node(owner), self.world.node(other), api::video_path(id));
        until_idle_except(owner, ENDLESS).await?;
        let is_copied = async || {
            let (copy, own) = (other.get_as_admin(&path).await?, owner.get_as_admin(&path).await?);
            Ok(copy["manifest"] == own["manifest"] && copy["held"] == "whole" && own["safety"] == "safe")
        };
        other.until_within(DEADLINE, "the last revision is copied", is_copied).await?;
        until_idle_except(other, ENDLESS).await
    }

    fn overwrite_sector(&self, number: usize, id: &str, chance: &mut Rng) -> Result<()> {
        let mut versions = self.checker.disks.versions.iter();
        let (chunks, _) =
            versions.find(|(_, version)| version.video == id).context("the video is on no disk")?;
        // The last chunk is short.
        let (path, at) = locate(self.world.node(number), &chunks[chance.usize(..chunks.len() - 1)])?;
        let file = fs::OpenOptions::new().write(true).open(path)?;
        // A failing disk keeps the file's time. A new time would mean an edit.
        let modified = file.metadata()?.modified()?;
        file.write_all_at(&[0; SECTOR_BYTES], at)?;
        Ok(file.set_modified(modified)?)
    }

    /// Uploads a tiny video with a box of random bytes, which players skip. Returns its ID and the path of the upload.
    async fn upload_padded(
        &mut self,
        number: usize,
        bytes: u32,
        chance: &mut Rng,
    ) -> Result<(String, String)> {
        let mut padding = vec![0; bytes as usize];
        chance.fill(&mut padding);
        padding[..8].copy_from_slice(&[bytes.to_be_bytes(), *b"free"].concat());
        let upload = self.start_upload(number, &padding).await?;
        let id =
            self.await_new_videos(number, 1, Source::Home).await?.pop().context("the upload has no video")?;
        Ok((id, upload))
    }
}
