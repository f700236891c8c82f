//! A group whose first members are all replaced while it archives a growing tag.

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
};
use tempfile::TempDir;

use crate::support::sites::{node_with_check_interval, tag_url};

const GROUP: &str = "Keepers";
/// The tag has two videos at first, from this number on.
const FIRST: u64 = 30_001;
const TAG: &str = "KEEP_2";
const CHECK_INTERVAL_S: u32 = 4;

#[tokio::test]
async fn the_archive_outlasts_all_its_first_members() {
    let fixture = fixture().await.unwrap();
    let founder = node_with_check_interval(&fixture, CHECK_INTERVAL_S).await;
    create_group(&founder.0).await;
    let mut first = Vec::new();
    for _ in 0..2 {
        first.push(newcomer(&fixture, &founder.0).await);
    }
    first[0].0.cli_json(&["follow", &tag_url(TAG), "--all"]).await.unwrap();
    for number in FIRST..FIRST + 2 {
        approve(&founder.0, number).await;
    }
    let rejected = FIRST + 2;
    founder.0.cli_json(&["approve", "--refuse", &format!("niconico:sm{rejected}")]).await.unwrap();

    let mut later = Vec::new();
    for (index, (node, _folder)) in first.iter_mut().enumerate() {
        later.push(newcomer(&fixture, &founder.0).await);
        let id = node.id().await.unwrap();
        match index {
            0 => founder.0.cli_json(&["group", "remove", &id]).await.unwrap(),
            _ => node.cli_json(&["group", "leave"]).await.unwrap(),
        };
        until_members(&founder.0, 3).await;
        node.stop().await.unwrap();
    }
    fixture.grow(TAG, 2);
    approve(&founder.0, FIRST + 3).await;
    founder.0.cli_json(&["group", "role", &later[0].0.id().await.unwrap(), "admin"]).await.unwrap();
    let (mut founder, _folder) = founder;
    founder.cli_json(&["group", "leave"]).await.unwrap();
    until_members(&later[0].0, 2).await;
    founder.stop().await.unwrap();
    later.push(newcomer(&fixture, &later[0].0).await);

    fixture.grow(TAG, 1);
    approve(&later[0].0, FIRST + 4).await;
    for (node, _) in &later {
        assert!(has_subscription(node).await);
        for number in (FIRST..=FIRST + 4).filter(|number| *number != rejected) {
            until_plays_for_visitors(node, number).await;
        }
    }
    for number in FIRST..=FIRST + 4 {
        assert_eq!(
            fixture.served(&format!("sm{number}")),
            u64::from(number != rejected),
            "downloads of sm{number}"
        );
    }
}

async fn create_group(founder: &Node) {
    founder.cli_json(&["group", "create", GROUP, "--public"]).await.unwrap();
    founder.cli_json(&["group", "policy", "--show", "always"]).await.unwrap();
}

async fn newcomer(fixture: &Fixture, admin: &Node) -> (Node, TempDir) {
    let (node, folder) = node_with_check_interval(fixture, CHECK_INTERVAL_S).await;
    join(&node, admin).await;
    (node, folder)
}

async fn join(node: &Node, admin: &Node) {
    let ticket = admin.cli_json(&["invite", GROUP]).await.unwrap()["ticket"].take();
    node.cli_json(&["join", "--links=yes", ticket.as_str().unwrap()]).await.unwrap();
}

async fn until_members(node: &Node, count: u64) {
    let is_so = async || Ok(node.group(GROUP).await?["members"] == count);
    node.until(&format!("the group has {count} members"), is_so).await.unwrap();
}

/// Waits until the group has archived a video, and approves it.
async fn approve(admin: &Node, number: u64) {
    let is_archived =
        async || Ok(admin.get_as_admin(&path(number)).await.is_ok_and(|video| video["manifest"].is_string()));
    admin.until(&format!("sm{number} is archived"), is_archived).await.unwrap();
    admin.cli_json(&["approve", "--fetched", &format!("niconico:sm{number}")]).await.unwrap();
}

async fn has_subscription(node: &Node) -> bool {
    node.cli_json(&["follow"]).await.unwrap().to_string().contains(TAG)
}

async fn until_plays_for_visitors(node: &Node, number: u64) {
    let plays = async || {
        let Ok(video) = node.get(&path(number)).await else { return Ok(false) };
        Ok(node.play_through(&video).await.is_ok_and(|bytes| bytes > 0))
    };
    node.until(&format!("sm{number} plays for visitors"), plays).await.unwrap();
}

fn path(number: u64) -> String {
    format!("/api/v1/videos/niconico%3Asm{number}")
}
