//! The homes of a run, their files and their clocks.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::Result;
use bytes::Bytes;
use data_encoding::BASE64;
use horahora_protocol::Timestamp;
use reqwest::Method;
use tokio::time::{sleep, timeout};

use super::{
    home::{Home, Interface},
    record::{Audience, Clip, Entry},
    samples::{Kind, Samples},
};
use crate::{
    chaos::{clock, life::api::DEADLINE},
    cluster::{Node, TINY_LIMITS, fixture},
    fixture::Fixture,
    ports::{fixed_address, free_port},
};

pub(super) const DAY_S: u64 = 86_400;
/// Time between the two looks that show a node to be idle.
const IDLE_SAMPLE: Duration = Duration::from_millis(8);

pub(super) struct World {
    pub(super) homes: Vec<Home>,
    /// Seconds by which the date is ahead.
    pub(super) elapsed_s: u64,
    /// Seconds by which the timers are ahead. They stand still while a computer is suspended.
    skipped_s: u64,
    pub(super) samples: Samples,
    program: PathBuf,
    clock_library: PathBuf,
    /// The nodes' proxy.
    fixture: Fixture,
}

impl World {
    /// Starts one empty node for each name. A seed makes their step limits tiny.
    pub(super) async fn new(
        folder: &Path,
        program: PathBuf,
        names: &[&'static str],
        seed: Option<u64>,
    ) -> Result<Self> {
        let mut world = Self {
            homes: Vec::new(),
            elapsed_s: 0,
            skipped_s: 0,
            samples: Samples::new(folder).await?,
            program,
            clock_library: clock::library(folder).await?,
            fixture: fixture().await?,
        };
        let proxy = world.fixture.proxy();
        let arguments = format!("--ytdlp-args={}", world.fixture.ytdlp_args());
        let limits = seed.map(|seed| format!("{TINY_LIMITS}{seed}"));
        for name in names {
            let data = folder.join(format!("node-{name}"));
            world.prepare(&data)?;
            // A restored node must have its old addresses.
            let listen = fixed_address()?;
            let http = format!("127.0.0.1:{}", free_port()?);
            let mut options =
                vec!["--proxy", &proxy, &arguments, "--listen", &listen, "--http", &http, "--name", name];
            options.extend(limits.as_deref());
            let node = Node::start_in(&data, &options).await?;
            world.homes.push(Home::new(name, node, folder.join(format!("disk-{name}"))).await?);
        }
        Ok(world)
    }

    /// Writes a new file into a folder of a user's disk.
    pub(super) fn add_file(&mut self, home: usize, folder: &Path, kind: Kind) -> Result<()> {
        let (name, clip) = self.samples.write(folder, kind)?;
        self.homes[home].set_file(&folder.join(name), Some(clip));
        Ok(())
    }

    /// Uploads a tiny video for its user alone, so that no later step shares it. Returns its bytes. The record knows no uploads.
    pub(super) async fn upload(&self, home: usize, title: &str) -> Result<Bytes> {
        let (node, bytes) = (&self.homes[home].node, self.fixture.tiny_file(title).await?);
        let [name, title] =
            [format!("{title}.mp4"), title.to_owned()].map(|text| BASE64.encode(text.as_bytes()));
        let request = node
            .http_request(Method::POST, "/api/v1/uploads")
            .bearer_auth(node.token())
            .header("tus-resumable", "1.0.0")
            .header("upload-length", bytes.len())
            .header(
                "upload-metadata",
                format!("filename {name},title {title},group {}", BASE64.encode(b"me")),
            )
            .header("content-type", "application/offset+octet-stream");
        request.body(bytes.clone()).send().await?.error_for_status()?;
        Ok(bytes)
    }

    /// Restores a node whose data folder is lost, with a ticket of its friend.
    pub(super) async fn restore(&mut self, home: usize, friend: usize) -> Result<()> {
        self.prepare(self.homes[home].node.data())?;
        let ticket = self.homes[friend].invite(Interface::Page, false).await?;
        self.homes[home].restore(&ticket).await
    }

    pub(super) fn members(&self) -> impl Iterator<Item = usize> {
        (0..self.homes.len()).filter(|home| self.homes[*home].record.is_member)
    }

    /// Whether the user of a member has required the group to get a clip.
    pub(super) fn must_share(&self, clip: &Clip) -> bool {
        self.entries(clip).any(Entry::is_shared)
    }

    pub(super) fn may_have(&self, home: usize, clip: &Clip) -> bool {
        let record = &self.homes[home].record;
        let may_share = self.entries(clip).any(|entry| entry.allowed == Audience::Group);
        record.entries.contains_key(clip) || (record.is_member && may_share)
    }

    /// Whether a user has named Only me for all versions of a clip's video, and nobody else has shared one.
    pub(super) fn is_for_admin(&self, home: usize, clip: &Clip) -> bool {
        self.homes.iter().enumerate().all(|(number, other)| {
            let widest = if number == home { Audience::OnlyMe } else { Audience::Household };
            other.record.entries.iter().all(|(one, entry)| one.video != clip.video || entry.allowed <= widest)
        })
    }

    /// Number of the users who have imported a clip.
    pub(super) fn importers(&self, clip: &Clip) -> usize {
        self.homes.iter().filter(|home| home.record.entries.contains_key(clip)).count()
    }

    /// The time on the nodes.
    pub(super) fn now(&self) -> Timestamp {
        horahora_system::clock::now().plus_ms(self.elapsed_s * 1000)
    }

    /// Moves the date forward, as if all computers were suspended.
    pub(super) fn suspend(&mut self, seconds: u64) -> Result<()> {
        self.elapsed_s += seconds;
        self.homes.iter().try_for_each(|home| self.set_clock(home.node.data()))
    }

    /// Moves the date and the timers forward. Only idle nodes can skip time, because a busy one would run into its timeouts.
    pub(super) async fn skip(&mut self, seconds: u64) -> Result<()> {
        let _ = timeout(DEADLINE, async { while !self.is_idle().await {} }).await;
        self.skipped_s += seconds;
        self.suspend(seconds)?;
        for home in &self.homes {
            // A request wakes the node's timers. It fails if they close its connection.
            let _ = home.node.http_request(Method::GET, "/healthz").timeout(DEADLINE).send().await;
        }
        Ok(())
    }

    /// Whether no thread of any node wants the processor or the disk.
    async fn is_idle(&self) -> bool {
        let is_asleep = || self.homes.iter().filter_map(|home| home.node.pid()).all(is_asleep);
        let was_asleep = is_asleep();
        sleep(IDLE_SAMPLE).await;
        was_asleep && is_asleep()
    }

    fn entries(&self, clip: &Clip) -> impl Iterator<Item = &Entry> {
        self.members().filter_map(|home| self.homes[home].record.entries.get(clip))
    }

    fn prepare(&self, data: &Path) -> Result<()> {
        clock::wrap(data, &self.clock_library, &self.program)?;
        self.set_clock(data)
    }

    fn set_clock(&self, data: &Path) -> Result<()> {
        clock::set_with_timers(data, self.elapsed_s.cast_signed(), self.skipped_s.cast_signed())
    }
}

fn is_asleep(process: u32) -> bool {
    horahora_system::disk::entries(Path::new(&format!("/proc/{process}/task"))).all(|thread| {
        let status = fs::read_to_string(thread.join("stat")).unwrap_or_default();
        !status.rsplit_once(") ").is_some_and(|(_, state)| state.starts_with(['R', 'D']))
    })
}
