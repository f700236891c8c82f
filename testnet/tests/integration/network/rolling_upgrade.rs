//! A running group of the newest release is upgraded member by member, and loses nothing.

use std::{
    collections::{BTreeMap, BTreeSet},
    env, fs,
    path::Path,
};

use anyhow::{Result, ensure};
use horahora_testnet::{
    cluster::{Node, binary, fixture},
    fixture::Fixture,
    ports::fixed_address,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;

use crate::support::{
    client::Browser,
    groups::GROUP,
    sites::{node_with_program, tag_url, write_start_script},
    storage::storage_state,
};

const TAG: &str = "UPGRADE_4";
const FIRST_VIDEO: u32 = 30_001;
/// The videos that the tag has at first.
const FIRST_VIDEOS: [u32; 4] = [FIRST_VIDEO, 30_002, 30_003, 30_004];
const CHECK_INTERVAL_S: u32 = 4;
const NAMES: [&str; 3] = ["attic", "barn", "cellar"];

/// The content of the group that a member shows.
#[derive(Debug, Default, PartialEq)]
struct Content {
    /// The videos that visitors see.
    videos: BTreeSet<String>,
    /// Each as `name: text`.
    comments: BTreeSet<String>,
    blocks: BTreeSet<String>,
    /// The videos of each list, by its name.
    lists: BTreeMap<String, Value>,
}

struct Group {
    nodes: Vec<Node>,
    /// The login of one account on each node.
    cookies: Vec<String>,
    /// The group's path in the API.
    path: String,
    /// Follows from the steps of the test, never from a node.
    expected: Content,
    /// The hashes of each video's original files, from its first copy.
    originals: BTreeMap<u32, Vec<blake3::Hash>>,
    _dirs: Vec<TempDir>,
}

#[tokio::test]
#[ignore = "long: needs the program of the newest release"]
async fn a_running_group_is_upgraded_member_by_member_and_loses_nothing() {
    let released = env::var_os("HORAHORA_RELEASED_PROGRAM").expect("the released program is named");
    let fixture = fixture().await.unwrap();
    let mut group = Group::start(&fixture, &fs::canonicalize(released).unwrap()).await;
    cli(&group.nodes[0], &["follow", &tag_url(TAG), "--all"]).await;
    for number in FIRST_VIDEOS {
        group.until_archived(number).await;
    }
    group.comment_everywhere("before the upgrades").await;
    // The release has no command `block`. Its rejections are listed with the blocks, and hide the video after the upgrade.
    cli(&group.nodes[0], &["approve", "--refuse", &video_id(FIRST_VIDEOS[1])]).await;
    group.expect_block(FIRST_VIDEOS[1]);

    // The admins come first, so that the last member stores their blocks and lists while it cannot read them.
    let steps = [(1, Some(FIRST_VIDEOS[2])), (0, Some(FIRST_VIDEOS[3])), (2, None)];
    for ((member, blocked), new_video) in steps.into_iter().zip(FIRST_VIDEOS[3] + 1..) {
        group.upgrade(member).await;
        fixture.grow(TAG, 1);
        group.until_archived(new_video).await;
        if let Some(blocked) = blocked {
            group.block_and_create_list(member, blocked, new_video).await;
        }
        group.comment_everywhere(&format!("after the upgrade of {}", NAMES[member])).await;
    }
    group.until_all_show_the_expected_content().await;

    // Blocked videos must have kept their copies too.
    for number in &FIRST_VIDEOS[1..] {
        cli(&group.nodes[0], &["block", &format!("sm{number}"), "--undo"]).await;
    }
    group.expected.videos.append(&mut group.expected.blocks);
    group.until_all_show_the_expected_content().await;
    for (number, first) in &group.originals {
        for holder in group.until_two_copies(*number).await {
            assert_eq!(original_hashes(holder, *number).await, *first, "the original of sm{number}");
        }
        assert_eq!(fixture.served(&format!("sm{number}")), 1, "the downloads of sm{number}");
    }
    for node in &group.nodes {
        let members = group.members(node).await.unwrap();
        assert!(members.iter().all(|member| member["forked"] == false), "{members:?}");
    }
}

impl Group {
    /// Follows the release's manual for a community: a public group with two admins and a member.
    async fn start(fixture: &Fixture, released: &Path) -> Self {
        let (mut nodes, mut dirs, mut cookies) = (Vec::new(), Vec::new(), Vec::new());
        for name in NAMES {
            let listen = fixed_address().unwrap();
            let options = ["--name", name, "--listen", &listen];
            let (node, dir) = node_with_program(fixture, released, CHECK_INTERVAL_S, &options).await;
            cookies.push(Browser::invited(&node, name, "viewer").await.cookie);
            nodes.push(node);
            dirs.push(dir);
        }
        let id = text(&cli(&nodes[0], &["group", "create", GROUP]).await["id"]);
        for node in &nodes[1..] {
            let ticket = text(&cli(&nodes[0], &["invite"]).await["ticket"]);
            cli(node, &["join", &ticket]).await;
        }
        cli(&nodes[0], &["group", "role", &nodes[1].id().await.unwrap(), "admin"]).await;
        let is_admin = async || Ok(nodes[1].group(GROUP).await?["role"] == "admin");
        nodes[1].until("the second member is an admin", is_admin).await.unwrap();
        let group = Self {
            nodes,
            cookies,
            path: format!("/api/v1/groups/{id}"),
            expected: Content::default(),
            originals: BTreeMap::new(),
            _dirs: dirs,
        };
        group.until_connected().await;
        group
    }

    async fn upgrade(&mut self, member: usize) {
        let node = &mut self.nodes[member];
        assert!(node.get_as_admin("/api/v1/blocks").await.is_err(), "the node runs the release");
        node.stop().await.unwrap();
        write_start_script(node.data(), &binary().unwrap(), CHECK_INTERVAL_S);
        node.restart().await.unwrap();
        self.until_connected().await;
    }

    /// The account on each node comments with the login that it got from the release. Waits until all members have the comments.
    async fn comment_everywhere(&mut self, comment: &str) {
        let (path, body) = (format!("{}/comments", video_path(FIRST_VIDEO)), json!({ "text": comment }));
        for ((node, cookie), name) in self.nodes.iter().zip(&self.cookies).zip(NAMES) {
            let response = Browser::with(node, cookie.clone()).send(Method::POST, &path, &body).await;
            assert!(response.status().is_success(), "{name}: {}", response.text().await.unwrap());
            self.expected.comments.insert(format!("{name}: {comment}"));
        }
        for node in &self.nodes {
            let has_all = async || Ok(comments(node).await? == self.expected.comments);
            node.until(&format!("the member has the comments {comment}"), has_all).await.unwrap();
        }
    }

    /// An upgraded admin writes two kinds of entries that the release does not know.
    async fn block_and_create_list(&mut self, admin: usize, blocked: u32, listed: u32) {
        let node = &self.nodes[admin];
        cli(node, &["block", &format!("sm{blocked}"), "--reason=does-not-belong"]).await;
        let videos = json!([video_id(listed), video_id(FIRST_VIDEO)]);
        let list = json!({ "name": NAMES[admin], "videos": videos });
        let response = node.post(&format!("{}/lists", self.path), &list).await.unwrap();
        assert!(response.status().is_success(), "{}", response.text().await.unwrap());
        self.expected.lists.insert(NAMES[admin].to_owned(), videos);
        self.expect_block(blocked);
    }

    fn expect_block(&mut self, number: u32) {
        self.expected.videos.remove(&video_id(number));
        self.expected.blocks.insert(video_id(number));
    }

    /// A download without connected witnesses may be repeated.
    async fn until_connected(&self) {
        for node in &self.nodes {
            let is_connected = async || {
                let members = self.members(node).await?;
                let others = members.iter().filter(|member| member["here"] == false);
                Ok(others.filter(|member| member["connected"] == true).count() == NAMES.len() - 1)
            };
            node.until("the member is connected to both others", is_connected).await.unwrap();
        }
    }

    /// Waits until a new video has two copies and all members list it, and records its original.
    async fn until_archived(&mut self, number: u32) {
        let holder = self.until_two_copies(number).await[0];
        let hashes = original_hashes(holder, number).await;
        for node in &self.nodes {
            let is_listed =
                async || Ok(node.get_as_admin(&video_path(number)).await?["manifest"].is_string());
            node.until(&format!("the member lists sm{number}"), is_listed).await.unwrap();
        }
        self.originals.insert(number, hashes);
        self.expected.videos.insert(video_id(number));
    }

    /// Returns the holders.
    async fn until_two_copies(&self, number: u32) -> Vec<&Node> {
        let (path, mut holders) = (video_path(number), Vec::new());
        let has_two = async || {
            holders.clear();
            for (index, node) in self.nodes.iter().enumerate() {
                if storage_state(node, &path).await == "whole" {
                    holders.push(index);
                }
            }
            Ok(holders.len() >= 2)
        };
        self.nodes[0].until(&format!("sm{number} has two copies"), has_two).await.unwrap();
        holders.into_iter().map(|index| &self.nodes[index]).collect()
    }

    async fn until_all_show_the_expected_content(&self) {
        for (node, name) in self.nodes.iter().zip(NAMES) {
            let is_equal = async || {
                let content = self.content(node).await?;
                ensure!(content == self.expected, "{content:?} instead of {:?}", self.expected);
                Ok(true)
            };
            node.until(&format!("{name} shows the expected content"), is_equal).await.unwrap();
        }
    }

    async fn content(&self, node: &Node) -> Result<Content> {
        let (videos, blocks) =
            (node.get("/api/v1/videos").await?, node.get_as_admin("/api/v1/blocks").await?);
        let heads = node.get(&format!("{}/lists", self.path)).await?;
        let mut lists = BTreeMap::new();
        for head in items(&heads) {
            let mut list = node.get(&format!("{}/lists/{}", self.path, text(&head["id"]))).await?;
            lists.insert(text(&head["name"]), list["videos"].take());
        }
        Ok(Content {
            videos: items(&videos).iter().map(|video| text(&video["id"])).collect(),
            comments: comments(node).await?,
            blocks: items(&blocks).iter().map(|block| text(&block["subject"]["video"])).collect(),
            lists,
        })
    }

    async fn members(&self, node: &Node) -> Result<Vec<Value>> {
        Ok(serde_json::from_value(node.get_as_admin(&format!("{}/members", self.path)).await?)?)
    }
}

/// Runs a command with the version that the node runs.
async fn cli(node: &Node, args: &[&str]) -> Value {
    let mut command = Command::new(node.data().join("horahora"));
    command.args(["--json", "--data-dir"]).arg(node.data()).args(args).kill_on_drop(true);
    let output = command.output().await.unwrap();
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

async fn comments(node: &Node) -> Result<BTreeSet<String>> {
    let all = node.get_as_admin(&format!("{}/comments", video_path(FIRST_VIDEO))).await?;
    let line = |comment: &Value| format!("{}: {}", text(&comment["name"]), text(&comment["text"]));
    Ok(items(&all).iter().map(line).collect())
}

/// Only for a holder, because any other member would get a further copy by reading the files.
async fn original_hashes(holder: &Node, number: u32) -> Vec<blake3::Hash> {
    let manifest = text(&holder.get_as_admin(&video_path(number)).await.unwrap()["manifest"]);
    let mut hashes = Vec::new();
    loop {
        let path = format!("/media/{manifest}/original/{}", hashes.len());
        let request = holder.http_request(Method::GET, &path).bearer_auth(holder.token());
        let response = holder.send(request).await.unwrap();
        if response.status() == StatusCode::NOT_FOUND && !hashes.is_empty() {
            return hashes;
        }
        hashes.push(blake3::hash(&response.error_for_status().unwrap().bytes().await.unwrap()));
    }
}

fn video_id(number: u32) -> String {
    format!("niconico:sm{number}")
}

fn video_path(number: u32) -> String {
    format!("/api/v1/videos/niconico%3Asm{number}")
}

fn items(response: &Value) -> &[Value] {
    response["items"].as_array().unwrap_or_else(|| panic!("no items: {response}"))
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("not a text: {value}")).to_owned()
}
