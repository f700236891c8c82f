//! The nodes of the community, and the record of what their users decided.

use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use anyhow::Result;

use crate::{
    chaos::life::api,
    cluster::{Node, TINY_LIMITS, fixture},
    fixture::Fixture,
    ports::fixed_address,
};

pub(super) const GROUP: &str = "Keepers";
/// The careless member's own private group.
pub(super) const FAMILY: &str = "Family";
const MIRROR_GROUP: &str = "Annex";

/// The nodes, by their numbers. The first three are the members.
pub(super) const NAMES: [&str; 5] = ["admin", "author", "careless", "volunteer", "mirror"];
pub(super) const ADMIN: usize = 0;
pub(super) const AUTHOR: usize = 1;
pub(super) const CARELESS: usize = 2;
pub(super) const VOLUNTEER: usize = 3;
pub(super) const MIRROR: usize = 4;

/// The last decision about a video by somebody who may decide.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Kept,
    TakenDown,
    TakenBack,
}

#[derive(Debug)]
pub(super) struct Video {
    pub(super) id: String,
    /// The admin's request. An upload has none.
    pub(super) request: Option<String>,
    pub(super) fate: Fate,
}

pub(super) struct World {
    pub(super) fixture: Fixture,
    pub(super) nodes: Vec<Node>,
    pub(super) videos: Vec<Video>,
    pub(super) folder: PathBuf,
    /// Whether the volunteer offers space for all videos.
    pub(super) has_volunteer_space: bool,
}

impl World {
    pub(super) async fn new(folder: &Path, program: &Path, seed: u64) -> Result<Self> {
        let fixture = fixture().await?;
        let proxy = fixture.proxy();
        let arguments = format!("--ytdlp-args={}", fixture.ytdlp_args());
        let limits = format!("{TINY_LIMITS}{seed}");
        let mut nodes = Vec::new();
        for name in NAMES {
            let data = folder.join(name);
            fs::create_dir(&data)?;
            symlink(program, data.join("horahora"))?;
            let listen = fixed_address()?;
            let options = [
                "--allow-private-sources",
                "--proxy",
                &proxy,
                &arguments,
                "--listen",
                &listen,
                "--name",
                name,
                &limits,
            ];
            nodes.push(Node::start_in(&data, &options).await?);
        }
        let world =
            Self { fixture, nodes, videos: Vec::new(), folder: folder.to_owned(), has_volunteer_space: true };
        world.connect().await?;
        Ok(world)
    }

    /// Runs a command on a node. Returns its output.
    pub(super) async fn run(&self, node: usize, arguments: &[&str]) -> Result<String> {
        api::command(&self.nodes[node], arguments).await
    }

    async fn connect(&self) -> Result<()> {
        self.run(ADMIN, &["group", "create", GROUP, "--public"]).await?;
        for member in [AUTHOR, CARELESS] {
            let ticket = self.run(ADMIN, &["invite", GROUP]).await?;
            self.run(member, &["join", "--links=yes", ticket.trim()]).await?;
        }
        let link = self.nodes[ADMIN].cli_json(&["group", "link", GROUP]).await?;
        let link = api::text(&link["link"]);
        self.run(CARELESS, &["group", "create", FAMILY, "--private"]).await?;
        self.run(VOLUNTEER, &["group", "follow", link, "--keep", "1GB"]).await?;
        self.run(MIRROR, &["group", "create", MIRROR_GROUP, "--public"]).await?;
        self.run(MIRROR, &["group", "mirror", link, "--group", MIRROR_GROUP]).await.map(drop)
    }
}
