//! Waits until the nodes have settled after a step, and collects the violations. Time passes quickly while all nodes are idle.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use anyhow::{Result, ensure};
use horahora_protocol::Cid;
use horahora_system::clock;
use reqwest::Method;
use serde_json::Value;

use super::{
    encrypted::EncryptedDisks,
    expected::Expected,
    home::Home,
    rules::{self, Problem, Snapshot},
    traffic::Traffic,
    world::World,
};
use crate::chaos::life::{
    api::{self, DEADLINE},
    disks::Disks,
    outsider::{Secret, find_markers},
    viewer::Viewer,
    violations::Violations,
};

/// Time between two checks of busy nodes. Each check takes processor time from them.
const POLL: Duration = Duration::from_millis(300);
/// Seconds that idle nodes skip at once. Their timeouts for requests are longer.
const SKIP_S: u64 = 4;
/// Idle time after which all announcements of a step were sent, so that a leak would show.
const MIN_IDLE_S: u64 = 12;
/// Idle time after which a problem is a violation. It covers several of the mirror's full checks.
const MAX_IDLE_S: u64 = 200;
/// Time for a file that a node has on its disk.
const DOWNLOAD_DEADLINE: Duration = Duration::from_secs(20);
/// A file that nodes create for viewers, and keep in a cache.
const POSTER: &str = "poster/320.avif";
const ORIGINAL: &str = "original/0";
/// The warning in a node's log.
const DAMAGE: &str = "a stored video is damaged";

#[derive(Debug, Default)]
pub(super) struct Checker {
    pub(super) disks: Disks,
    pub(super) encrypted: EncryptedDisks,
    pub(super) violations: Violations,
    pub(super) traffic: BTreeMap<usize, Traffic>,
    /// The videos of each node at the last check, by their IDs.
    pub(super) listed: Vec<BTreeMap<String, Value>>,
    /// Further conditions of the current step.
    pub(super) expected: Vec<Expected>,
    /// Work that did not end in time. Later steps do not wait for it again.
    overdue: BTreeSet<String>,
    /// Each node with each manifest that its admin has played.
    played: BTreeSet<(usize, Cid)>,
    /// Each node with the marker of each clip that it was ever allowed to have.
    allowed_markers: BTreeSet<(usize, String)>,
    /// An account without special rights on each node that is set up.
    viewers: BTreeMap<usize, Viewer>,
    /// Whether the step may have removed a video, or the check of its viewers.
    pub(super) must_replay: bool,
}

impl Checker {
    pub(super) fn begin(&mut self, step: &str) {
        self.violations.begin(step);
        self.expected.clear();
        self.traffic.values_mut().for_each(Traffic::begin_step);
    }

    pub(super) fn read_disks(&mut self, world: &World) {
        self.disks.read(world.homes.iter().map(|home| home.node.data()).enumerate());
        let clips = rules::clips(world);
        let ciphertexts = self.encrypted.read(world);
        for (number, home) in world.homes.iter().enumerate() {
            self.traffic.entry(number).or_default().allow(ciphertexts[number]);
            self.traffic.entry(number).or_default().note_disk(number, home, &self.disks, &clips);
            self.traffic.entry(number).or_default().note_private_clips(number, &world.homes);
            let allowed = clips.iter().filter(|clip| world.may_have(number, clip));
            let names = home.record.files.iter().filter(|(path, _)| home.record.is_in_folder(path));
            let markers =
                allowed.flat_map(|clip| [clip.video, clip.number]).chain(names.map(|(_, clip)| clip.video));
            self.allowed_markers.extend(markers.map(|marker| (number, Secret::Home.marker(marker))));
        }
    }

    /// Verifies all rules.
    pub(super) async fn check(&mut self, world: &mut World) -> Result<()> {
        for (rule, problem) in self.settle(world).await? {
            self.violations.report(rule, problem);
        }
        self.play_videos(world).await;
        self.ask_as_viewers(world).await?;
        for (number, home) in world.homes.iter().enumerate() {
            if !home.has_damaged_files && home.node.log().contains(DAMAGE) {
                self.violations.report(2, format!("{} reports damage in intact copies", home.name));
            }
            for marker in find_markers(&[home.node.data()]).await? {
                if !self.allowed_markers.contains(&(number, marker.clone())) {
                    self.violations
                        .report(5, format!("the data folder of {} contains the text {marker}", home.name));
                }
            }
        }
        Ok(())
    }

    /// Returns the problems that remain when the nodes have nothing left to do.
    async fn settle(&mut self, world: &mut World) -> Result<BTreeSet<Problem>> {
        let mut changed_at = clock::steady();
        let mut last = None;
        let mut idle_s = 0;
        loop {
            let (is_running, work) = open_work(world).await?;
            let problems = self.problems(world).await?;
            let is_done = work.is_subset(&self.overdue)
                && problems.iter().all(|(_, problem)| self.violations.is_reported(problem));
            let now = Some((work.clone(), problems.clone()));
            if now != last {
                last = now;
                changed_at = clock::steady();
                idle_s = 0;
            }
            if idle_s >= if is_done { MIN_IDLE_S } else { MAX_IDLE_S } {
                work.difference(&self.overdue)
                    .for_each(|work| eprintln!("         not waiting any longer: {work}"));
                self.overdue = work;
                return Ok(problems);
            }
            if is_running {
                let waited = Duration::from_millis(clock::steady().ms_since(changed_at));
                ensure!(waited < DEADLINE, "the work does not advance: {work:?}");
                tokio::time::sleep(POLL).await;
            } else {
                world.skip(SKIP_S).await?;
                idle_s += SKIP_S;
            }
        }
    }

    async fn problems(&mut self, world: &World) -> Result<BTreeSet<Problem>> {
        self.read_disks(world);
        self.listed.clear();
        let mut problems = BTreeSet::new();
        for (number, home) in world.homes.iter().enumerate() {
            let videos = api::videos(&home.node, "").await?.into_iter();
            self.listed.push(videos.map(|video| (api::text(&video["id"]).to_owned(), video)).collect());
            problems.extend(self.traffic.entry(number).or_default().check(home).await?);
        }
        let snapshot =
            Snapshot { world, disks: &self.disks, encrypted: &self.encrypted, listed: &self.listed };
        problems.extend(snapshot.problems());
        for expected in &self.expected {
            problems.extend(expected.problem(&snapshot).await?);
        }
        Ok(problems)
    }

    /// A viewer of each node asks for the videos that only its admin may see.
    async fn ask_as_viewers(&mut self, world: &World) -> Result<()> {
        for (number, home) in world.homes.iter().enumerate().filter(|(_, home)| home.has_account) {
            for clip in home.record.entries.keys().filter(|clip| world.is_for_admin(number, clip)) {
                let Some(version) = rules::version(&self.disks, clip) else { continue };
                let viewer = match self.viewers.remove(&number) {
                    // A restore ends all sessions.
                    Some(known) if known.gets(&home.node, "/api/v1/account").await? => known,
                    _ => Viewer::sign_up(&home.node, &format!("child{}", clock::now().0), "viewer").await?,
                };
                let media = version.manifests.keys().map(|manifest| format!("/media/{manifest}/{ORIGINAL}"));
                for path in media.chain([api::video_path(&version.video)]) {
                    if viewer.gets(&home.node, &path).await? {
                        self.violations
                            .report(5, format!("a viewer of {} gets {}", home.name, rules::describe(clip)));
                    }
                }
                self.viewers.insert(number, viewer);
            }
        }
        Ok(())
    }

    /// Each user downloads the videos on their node, and a visitor without a login tries the same addresses.
    async fn play_videos(&mut self, world: &World) {
        let must_replay = std::mem::take(&mut self.must_replay);
        for clip in rules::clips(world) {
            let Some(version) = rules::version(&self.disks, &clip) else { continue };
            let name = rules::describe(&clip);
            for (number, home) in world.homes.iter().enumerate() {
                let shown =
                    self.listed[number].get(&version.video).map(|video| api::text(&video["manifest"]));
                for manifest in version.manifests.keys() {
                    let is_stored = self.disks.has_original(number, &[clip.chunk]);
                    let is_shown = is_stored && shown == Some(&manifest.to_string());
                    let is_new = is_shown && self.played.insert((number, *manifest));
                    if !(is_new || (must_replay && self.played.contains(&(number, *manifest)))) {
                        continue;
                    }
                    if is_shown {
                        download(home, manifest, POSTER, true).await;
                        let original = download(home, manifest, ORIGINAL, true).await;
                        if !original.is_some_and(|bytes| clip.chunk.matches(&bytes)) {
                            self.violations.report(6, format!("{} cannot download {name}", home.name));
                        }
                    }
                    for file in [POSTER, ORIGINAL] {
                        if download(home, manifest, file, false).await.is_some() {
                            self.violations
                                .report(5, format!("a visitor of {} gets {file} of {name}", home.name));
                        }
                    }
                }
            }
        }
    }
}

/// Returns whether a job runs, and one sentence for each active job and unread feed.
async fn open_work(world: &World) -> Result<(bool, BTreeSet<String>)> {
    let mut is_running = false;
    let mut work = BTreeSet::new();
    let mut heads = BTreeSet::new();
    for home in &world.homes {
        let jobs = home.node.get_as_admin("/api/v1/jobs").await?;
        for job in
            api::array(&jobs["items"]).filter(|job| job["state"] == "running" || job["state"] == "queued")
        {
            is_running |= job["state"] == "running";
            work.insert(format!("{} has the job {}", home.name, api::text(&job["id"])));
        }
        let converting = home.node.get_as_admin("/api/v1/storage").await?["converting"].take();
        if converting != 0 {
            is_running = true;
            work.insert(format!("{} writes the files of {converting} videos", home.name));
        }
        if home.record.is_member {
            let members = home.node.get_as_admin(&home.members_path()).await?;
            let head = |member: &Value| (api::text(&member["node_id"]).to_owned(), member["head"].as_u64());
            heads.insert(api::array(&members).map(head).collect::<BTreeSet<_>>());
            let is_offline = |member: &Value| member["connected"] == false && member["here"] == false;
            work.extend(
                api::array(&members).any(is_offline).then(|| format!("{} lacks a connection", home.name)),
            );
        }
    }
    work.extend((heads.len() > 1).then(|| "the members have different feeds".to_owned()));
    Ok((is_running, work))
}

async fn download(home: &Home, manifest: &Cid, file: &str, is_admin: bool) -> Option<bytes::Bytes> {
    let request = home.node.http_request(Method::GET, &format!("/media/{manifest}/{file}"));
    let request = if is_admin { request.bearer_auth(home.node.token()) } else { request };
    let response = request.timeout(DOWNLOAD_DEADLINE).send().await.ok()?;
    response.status().is_success().then_some(response)?.bytes().await.ok()
}
