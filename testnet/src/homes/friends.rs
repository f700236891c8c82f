//! An owner of films and a friend, in two homes.

use std::{path::Path, process::Command};

use anyhow::{Context, Result};
use serde_json::Value;

use super::{GROUP, Home, HomeNode, invite, process::output};
use crate::cluster::{deadline, shared_dir, tools};

/// Listen addresses that allow only one transport.
pub const TCP: &str = "/ip4/0.0.0.0/tcp/4150";
pub const QUIC: &str = "/ip4/0.0.0.0/udp/4150/quic-v1";

/// Makes a film with segments of 4 s, padded to an exact bit rate. No two bit rates give the same picture.
pub async fn make_film(file: &Path, seconds: u32, kbps: u32) -> Result<()> {
    let args = format!(
        "-v error -f lavfi -i testsrc2=s=160x90:r=25:d={seconds},hue=h={kbps} -c:v libx264 -preset ultrafast -g 100 \
        -b:v {kbps}k -maxrate {kbps}k -bufsize {kbps}k -nal-hrd cbr"
    );
    let mut ffmpeg = Command::new(tools().await?.ffmpeg);
    ffmpeg.args(args.split(' ')).arg(file);
    output(ffmpeg).await.map(drop)
}

#[derive(Debug)]
pub struct Friends {
    owner: HomeNode,
    friend: HomeNode,
    ticket: String,
}

impl Friends {
    /// Starts both nodes. The owner imports the films into a group that wants this many copies.
    pub async fn start(homes: &[Home; 2], listen: &str, films: &Path, copies: u8) -> Result<Self> {
        let tools = shared_dir()?.join("tools").display().to_string();
        let options = ["--listen", listen, "--tools-dir", &tools];
        let owner = HomeNode::start(&homes[0], "owner", &options).await?;
        let friend = HomeNode::start(&homes[1], "friend", &options).await?;
        owner.cli(&["group", "create", GROUP, "--public", "--copies", &copies.to_string()]).await?;
        owner.cli(&["group", "policy", GROUP, "--members-invite", "yes"]).await?;
        owner.cli(&["import", &films.display().to_string(), "--group", GROUP]).await?;
        Ok(Self { ticket: invite(&owner).await?, owner, friend })
    }

    pub async fn join(&self) -> Result<()> {
        self.friend.cli(&["join", "--links=yes", "--yes", &self.ticket]).await.map(drop)
    }

    /// Waits until the friend lists the last revision of a video, and returns the owner's description of it.
    pub async fn video(&self, title: &str) -> Result<Value> {
        let find = |list: &Value| {
            let video = list["items"]
                .as_array()?
                .iter()
                .find(|video| video["title"] == title && video["state"] == "done")?;
            Some(format!("videos/{}", video["id"].as_str()?.replace(':', "%3A")))
        };
        let path = self.owner.until(deadline(), "videos", find).await?;
        let video = self.owner.get(&path).await?;
        self.friend
            .until(deadline(), &path, |seen| (seen["manifest"] == video["manifest"]).then_some(()))
            .await?;
        Ok(video)
    }

    /// Downloads a segment from the friend's node, like a player.
    pub async fn watch(&self, video: &Value, number: u32) -> Result<()> {
        let (manifest, rendition) =
            video["manifest"].as_str().zip(video["renditions"][0]["id"].as_str()).context("a rendition")?;
        let mut curl = self.friend.curl(&format!("media/{manifest}/{rendition}/{number}.m4s"))?;
        curl.args(["--output", "/dev/null", "--max-time", &deadline().as_secs().to_string()]);
        output(curl).await.map(drop).with_context(|| self.friend.log_tail())
    }

    /// Starts a copy on the friend's node.
    pub async fn keep(&self, video: &Value) -> Result<()> {
        self.friend.cli(&["keep", video["id"].as_str().context("an ID")?]).await.map(drop)
    }

    /// The bytes of blobs that the friend has received.
    pub async fn received(&self) -> Result<u64> {
        self.friend.get("nodes").await?["items"][0]["bytes_in"].as_u64().context("received bytes")
    }

    /// Waits until the friend has this many complete videos.
    pub async fn until_copied(&self, count: u32) -> Result<()> {
        until_copied(&self.friend, count).await
    }
}

/// Waits until a node has this many complete videos.
pub async fn until_copied(node: &HomeNode, count: u32) -> Result<()> {
    let has_all = |list: &Value| {
        let whole = list["items"].as_array()?.iter().filter(|video| video["held"] == "whole");
        (whole.count() == count as usize).then_some(())
    };
    node.until(deadline(), "videos?limit=100", has_all).await
}
