//! The reference community: members with default settings follow one tag of Niconico, by the steps of the manual.
//!
//! The expected videos come from the made-up site, and the copies from the disks. Three things differ from a real community,
//! because all nodes share one computer: each names its own failure domain, has its own clock, and asks the site without pauses.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, bail};
use horahora_system::clock::steady;
use reqwest::Method;

use super::{api, disks::Disks, program};
use crate::{
    chaos::{Figures, Options, clock},
    cluster::{Node, PRODUCT_DEFAULTS, fixture},
    fixture::Fixture,
    ports::fixed_address,
    process,
    repeated::ensure_downloaded_once,
};

pub(in crate::chaos) mod long;
pub(in crate::chaos) mod wide;

const GROUP: &str = "Reference";
const ADMIN: usize = 0;
/// The number in the ID of a tag's oldest video.
const FIRST_VIDEO: usize = 30_001;
/// A wait fails after this time without progress. It covers an expired lease, and the pause before the next claim.
const STALL_MS: u64 = 300_000;
/// Pause between two checks. They read all disks, and must leave the processor to the nodes.
const CHECK_PAUSE: Duration = Duration::from_secs(3);

struct Community {
    fixture: Fixture,
    /// Everybody who ever joined, because the logs of former members explain repeated downloads too.
    nodes: Vec<Node>,
    members: BTreeSet<usize>,
    tag: String,
    folder: PathBuf,
    program: PathBuf,
    clock_library: PathBuf,
    hours: i64,
    disks: Disks,
    /// The traffic and the largest memory of the processes that have ended.
    sent_bytes: u64,
    peak_bytes: u64,
}

/// The site's ID of a tag's video, counted from the oldest.
fn site_id(place: usize) -> String {
    format!("sm{}", FIRST_VIDEO + place)
}

fn video_id(place: usize) -> String {
    format!("niconico:{}", site_id(place))
}

impl Community {
    /// Starts the admin with a public group. The tag has `videos` so far.
    async fn found(folder: &Path, options: &Options, videos: usize) -> Result<Self> {
        let mut community = Self {
            fixture: fixture().await?,
            nodes: Vec::new(),
            members: BTreeSet::new(),
            tag: format!("reference_{videos}"),
            folder: folder.to_owned(),
            program: program(options)?,
            clock_library: clock::library(folder).await?,
            hours: 0,
            disks: Disks::default(),
            sent_bytes: 0,
            peak_bytes: 0,
        };
        community.add_node().await?;
        community.run(ADMIN, &["group", "create", GROUP, "--public", "--visitors", "yes"]).await?;
        Ok(community)
    }

    async fn add_node(&mut self) -> Result<usize> {
        let number = self.nodes.len();
        let name = format!("member-{number}");
        let data = self.folder.join(&name);
        clock::wrap(&data, &self.clock_library, &self.program)?;
        clock::set(&data, self.hours * 3_600)?;
        fs::write(data.join("config.toml"), "[sites.\"nicovideo.jp\"]\nrequests_per_minute = 0\n")?;
        let (proxy, listen) = (self.fixture.proxy(), fixed_address()?);
        let arguments = format!("--ytdlp-args={}", self.fixture.ytdlp_args());
        let site = ["--allow-private-sources", "--proxy", &proxy, &arguments];
        let own = [PRODUCT_DEFAULTS, "--listen", &listen, "--name", &name, "--failure-domain", &name];
        self.nodes.push(Node::start_in(&data, &[&site[..], &own].concat()).await?);
        self.members.insert(number);
        Ok(number)
    }

    /// Adds a member, which joins with these options.
    async fn invite(&mut self, options: &[&str]) -> Result<()> {
        let number = self.add_node().await?;
        let ticket = self.run(ADMIN, &["invite"]).await?;
        self.run(number, &[&["join", ticket.trim()], options].concat()).await.map(drop)
    }

    async fn follow_tag(&self) -> Result<()> {
        let link = format!("https://www.nicovideo.jp/tag/{}", self.tag);
        self.run(ADMIN, &["follow", &link, "--all"]).await.map(drop)
    }

    async fn run(&self, number: usize, arguments: &[&str]) -> Result<String> {
        api::command(&self.nodes[number], arguments).await.with_context(|| format!("member {number}"))
    }

    fn online(&self) -> impl Iterator<Item = (usize, &Node)> {
        self.members
            .iter()
            .map(|number| (*number, &self.nodes[*number]))
            .filter(|(_, node)| node.pid().is_some())
    }

    async fn switch_off(&mut self, number: usize) -> Result<()> {
        let node = &mut self.nodes[number];
        let request = node.http_request(Method::GET, "/metrics").bearer_auth(node.token());
        let metrics = request.send().await?.text().await?;
        let sent = metrics.lines().find_map(|line| line.strip_prefix("horahora_sent_bytes_total "));
        self.sent_bytes += sent.context("the metrics name the sent bytes")?.parse::<u64>()?;
        self.peak_bytes = self.peak_bytes.max(process::memory(node.pid(), "VmHWM:")?);
        node.stop().await
    }

    fn pass_hours(&mut self, hours: i64) -> Result<()> {
        self.hours += hours;
        self.members.iter().try_for_each(|number| clock::set(self.nodes[*number].data(), self.hours * 3_600))
    }

    /// Waits until `find` reports nothing, and shows the progress. Fewer reports than ever before are progress.
    async fn until_none(
        &mut self,
        what: &str,
        mut find: impl AsyncFnMut(&mut Self) -> Result<Vec<String>>,
    ) -> Result<()> {
        let (mut fewest, mut progress_at) = (usize::MAX, steady());
        loop {
            let open = find(self).await?;
            if open.is_empty() {
                return Ok(());
            } else if open.len() < fewest {
                (fewest, progress_at) = (open.len(), steady());
                eprintln!("day {:>3}, {what}: {fewest} left", self.hours / 24);
            } else if steady().ms_since(progress_at) > STALL_MS {
                bail!(
                    "day {}, {what}: {} left, such as {:#?}",
                    self.hours / 24,
                    open.len(),
                    &open[..open.len().min(10)]
                );
            }
            tokio::time::sleep(CHECK_PAUSE).await;
        }
    }

    /// Waits until each of these videos is complete on this number of the members' disks.
    async fn until_stored(&mut self, places: &BTreeSet<usize>, copies: usize) -> Result<()> {
        let what = format!("videos with fewer than {copies} copies");
        let waited = self.until_none(&what, async |community| {
            let Self { nodes, members, disks, .. } = community;
            disks.read(members.iter().map(|number| (*number, nodes[*number].data())));
            let holders = places.iter().map(|place| (site_id(*place), disks.holders(&video_id(*place))));
            let lacking = holders
                .flat_map(|(id, on)| vec![format!("{id} is on {on:?}"); copies.saturating_sub(on.len())]);
            Ok(lacking.collect())
        });
        let result = waited.await;
        // The stopped nodes can no longer say what they were waiting for.
        let mut videos = places.iter().map(|place| video_id(*place));
        if let Some(video) = videos.find(|video| self.disks.holders(video).len() < copies) {
            for (number, _) in self.online() {
                eprintln!("member {number}: {:?}", self.run(number, &["why", &video]).await);
            }
        }
        result
    }

    /// Waits until every member that is online lists exactly the videos of `all`, and those of `archived` as archived.
    async fn until_all_agree(&mut self, all: &BTreeSet<usize>, archived: &BTreeSet<usize>) -> Result<()> {
        let expected: BTreeMap<_, _> =
            all.iter().map(|place| (video_id(*place), archived.contains(place))).collect();
        self.until_none("videos that a member lists wrongly", async |community| {
            let mut wrong = Vec::new();
            for (number, node) in community.online() {
                let mut unlisted = expected.clone();
                for video in api::videos(node, "").await? {
                    let id = api::text(&video["id"]);
                    if unlisted.remove(id) != Some(video["manifest"].is_string()) {
                        wrong.push(format!(
                            "member {number} lists {id} as {}: {}",
                            video["state"], video["reason"]
                        ));
                    }
                }
                wrong.extend(unlisted.keys().map(|id| format!("member {number} lacks {id}")));
            }
            Ok(wrong)
        })
        .await
    }

    /// A number in the progress of the subscription, as a member shows it.
    async fn progress(node: &Node, name: &str) -> Result<usize> {
        let requests = node.get_as_admin("/api/v1/requests").await?;
        let Some(id) = requests["items"][0]["id"].as_str() else { return Ok(0) };
        let request = node.get_as_admin(&format!("/api/v1/requests/{id}")).await?;
        Ok(usize::try_from(request["completeness"][name].as_u64().unwrap_or(0))?)
    }

    /// Stops all nodes, and checks the downloads that the site has counted. `interrupted` may have been repeated.
    async fn conclude(
        &mut self,
        archived: &BTreeSet<usize>,
        interrupted: u64,
        figures: &mut Figures,
    ) -> Result<()> {
        for number in self.online().map(|(number, _)| number).collect::<Vec<_>>() {
            self.switch_off(number).await?;
        }
        let ids = archived.iter().map(|place| site_id(*place));
        let downloads: BTreeMap<_, _> = ids.map(|id| (id.clone(), self.fixture.served(&id))).collect();
        figures.extend([
            ("archived", archived.len() as u64),
            ("downloads", downloads.values().sum()),
            ("downloaded MB", downloads.keys().map(|id| self.fixture.sent(id)).sum::<u64>() / 1_000_000),
            ("copied MB", self.sent_bytes / 1_000_000),
            ("peak MiB", self.peak_bytes >> 20),
        ]);
        ensure_downloaded_once(&self.nodes, &downloads, interrupted)
    }
}
