//! The nodes, the site and the calendar of a run, and the facts about each video that follow from the steps alone.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};
use fastrand::Rng;
use reqwest::Method;
use serde_json::json;

use super::api;
use crate::{
    chaos::clock,
    cluster::{Node, TINY_LIMITS, fixture},
    fixture::Fixture,
    ports::fixed_address,
};

/// Number of the node that creates the group. It is the only admin, so it never goes.
pub(super) const FOUNDER: usize = 1;
const HOUR_S: i64 = 3_600;

pub(super) struct World {
    pub(super) fixture: Fixture,
    pub(super) folder: PathBuf,
    /// The running nodes by their numbers: members, and at most one node that has not joined yet.
    pub(super) nodes: BTreeMap<usize, Peer>,
    /// Members without a disk, by their numbers.
    pub(super) vanished: BTreeMap<usize, Peer>,
    /// Nodes that left in this step. They run until the step is checked, but their disks no longer count.
    pub(super) former: Vec<Peer>,
    pub(super) outsider: Node,
    /// ID of the private group, once it exists.
    pub(super) group: String,
    pub(super) videos: BTreeMap<String, Video>,
    pub(super) step: usize,
    /// Hours since the start.
    pub(super) hour: u32,
    last_number: usize,
    launcher: Launcher,
}

/// A node that is, was or will be a member.
pub(super) struct Peer {
    pub(super) node: Node,
    pub(super) id: String,
    /// ID of the node's own public group, if it has one.
    pub(super) public_group: Option<String>,
    pub(super) is_member: bool,
    /// Whether `mirror_gb` is 0.
    pub(super) refuses_copies: bool,
    /// Whether `up_kb_s` is set.
    pub(super) is_slow: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Video {
    pub(super) source: Source,
    /// The node that added the video outside the group. `None` for a video of the group.
    pub(super) owner: Option<usize>,
    /// Whether the video was never public.
    pub(super) is_private: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// An upload or an imported file.
    Home,
    PaidFeed,
    Site,
    CutOnSite,
    HiddenOnSite,
    DeletedOnSite,
}

/// Everything that is needed to start the program with a clock of its own.
struct Launcher {
    program: PathBuf,
    clock_library: PathBuf,
    /// Chooses the step limits.
    seed: u64,
}

impl World {
    /// Starts the site, the outsider and the founder.
    pub(super) async fn new(folder: &Path, program: PathBuf, seed: u64) -> Result<Self> {
        let fixture = fixture().await?;
        let launcher = Launcher { program, clock_library: clock::library(folder).await?, seed };
        let outsider = launcher.start(&fixture, &folder.join("outsider"), 0).await?;
        let mut world = Self {
            fixture,
            folder: folder.to_owned(),
            nodes: BTreeMap::new(),
            vanished: BTreeMap::new(),
            former: Vec::new(),
            outsider,
            group: String::new(),
            videos: BTreeMap::new(),
            step: 0,
            hour: 0,
            last_number: 0,
            launcher,
        };
        world.add_node().await?;
        Ok(world)
    }

    /// Starts a node outside the group.
    pub(super) async fn add_node(&mut self) -> Result<String> {
        self.last_number += 1;
        let data = self.folder.join(format!("node-{}", self.last_number));
        let node = self.launcher.start(&self.fixture, &data, self.hour).await?;
        let groups = node.get_as_admin("/api/v1/groups").await?;
        let public = api::array(&groups).find(|group| group["private"] == false);
        let public_group = public.and_then(|group| group["id"].as_str()).map(str::to_owned);
        self.let_outsider_follow(&node).await?;
        let peer = Peer {
            id: node.id().await?,
            node,
            public_group,
            is_member: false,
            refuses_copies: false,
            is_slow: false,
        };
        self.nodes.insert(self.last_number, peer);
        Ok(format!("node {}", self.last_number))
    }

    pub(super) async fn let_outsider_follow(&self, node: &Node) -> Result<()> {
        let body = json!({ "address": node.address().await? });
        api::succeed(&self.outsider, Method::POST, "/api/v1/nodes", &body).await.map(drop)
    }

    /// Creates an empty data folder, whose program has today's date.
    pub(super) fn prepare_folder(&self, data: &Path) -> Result<()> {
        self.launcher.prepare(data, self.hour)
    }

    /// Moves all clocks forward at once, as if the computers were suspended.
    pub(super) fn pass_days(&mut self, days: u32) -> Result<String> {
        self.hour += days * 24;
        for node in self.all_nodes() {
            clock::set(node.data(), i64::from(self.hour) * HOUR_S)?;
        }
        Ok(format!("{days} days"))
    }

    /// Moves all clocks forward while the nodes run.
    pub(super) async fn run_for(&mut self, hours: u32) -> Result<()> {
        let start_s = i64::from(self.hour) * HOUR_S;
        self.hour += hours;
        clock::run_until(&self.all_nodes(), start_s, i64::from(self.hour) * HOUR_S).await
    }

    fn all_nodes(&self) -> Vec<&Node> {
        self.nodes.values().chain(&self.former).map(|peer| &peer.node).chain([&self.outsider]).collect()
    }

    pub(super) fn node(&self, number: usize) -> &Node {
        &self.nodes[&number].node
    }

    pub(super) fn peer_mut(&mut self, number: usize) -> Result<&mut Peer> {
        self.nodes.get_mut(&number).with_context(|| format!("node {number} does not run"))
    }

    pub(super) fn members(&self) -> impl Iterator<Item = usize> {
        self.nodes.iter().filter(|(_, peer)| peer.is_member).map(|(number, _)| *number)
    }

    /// The node that has not joined yet.
    pub(super) fn newcomer(&self) -> Option<usize> {
        self.nodes.iter().find(|(_, peer)| !peer.is_member).map(|(number, _)| *number)
    }

    /// Picks the node that adds a video. A newcomer comes first, because its videos are the easiest to leak.
    pub(super) fn actor(&self, chance: &mut Rng) -> usize {
        self.newcomer().unwrap_or_else(|| self.any_member(chance))
    }

    pub(super) fn any_member(&self, chance: &mut Rng) -> usize {
        chance.choice(self.members().collect::<Vec<_>>()).unwrap_or(FOUNDER)
    }

    pub(super) fn slow_member(&self) -> Option<usize> {
        self.members().find(|number| self.nodes[number].is_slow)
    }

    /// The audience that a user names for a personal video, which no default shares. Outside the group, none is named.
    pub(super) fn named_group(&self, number: usize) -> Option<&str> {
        self.nodes[&number].is_member.then_some(self.group.as_str())
    }

    /// A member with videos from before it joined.
    pub(super) fn member_with_own_videos(&self) -> Option<usize> {
        self.members().find(|number| self.videos.values().any(|video| video.owner == Some(*number)))
    }

    /// Whether a running node must list a video. Exactly the copies of these nodes count.
    pub(super) fn is_responsible(&self, number: usize, video: &Video) -> bool {
        video.owner.map_or(self.nodes[&number].is_member, |owner| owner == number)
    }

    /// The ID of a video with its source, for messages.
    pub(super) fn describe(&self, id: &str) -> String {
        let source = match self.videos.get(id).map(|video| video.source) {
            Some(Source::Home) => "home video",
            Some(Source::PaidFeed) => "episode of a paid feed",
            Some(Source::Site) => "still on its site",
            Some(Source::CutOnSite) => "cut on its site",
            Some(Source::HiddenOnSite) => "hidden on its site",
            Some(Source::DeletedOnSite) => "deleted on its site",
            None => "not requested",
        };
        // The start of a hash is enough to tell videos apart.
        format!("{id:.20} ({source})")
    }
}

impl Launcher {
    async fn start(&self, fixture: &Fixture, data: &Path, hour: u32) -> Result<Node> {
        self.prepare(data, hour)?;
        let (proxy, arguments) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
        // A restored node must be reachable at its old address.
        let listen = fixed_address()?;
        let limits = format!("{TINY_LIMITS}{}", self.seed);
        let options =
            ["--allow-private-sources", "--proxy", &proxy, &arguments, "--listen", &listen, &limits];
        Node::start_in(data, &options).await
    }

    fn prepare(&self, data: &Path, hour: u32) -> Result<()> {
        clock::wrap(data, &self.clock_library, &self.program)?;
        clock::set(data, i64::from(hour) * HOUR_S)
    }
}
