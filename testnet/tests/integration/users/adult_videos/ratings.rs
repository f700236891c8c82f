//! Nodes without a copy learn the ratings of videos, so that their visitors get those that are not adult.

use std::fs;

use horahora_ledger::catalogue::site_counts::SiteCountsRow;
use horahora_storage::db::{Store, Table};
use horahora_testnet::{
    cluster::{Node, PRODUCT_DEFAULTS, fixture},
    fixture::Fixture,
    ports::fixed_address,
};
use reqwest::StatusCode;
use serde_json::{Value, json};

use super::{LISTS, link_of, until_adult};
use crate::support::{
    client::Browser,
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
};

const GROUP: &str = "Source";
const MILD: &str = "/api/v1/videos/niconico%3Asm1";
const SPICY: &str = "/api/v1/videos/niconico%3Asm2";
const RATINGS: Table<Value> = Table::named("ratings");
const SITE_COUNTS: Table<SiteCountsRow> = Table::named("site_counts");
const COUNTED_FEEDS: Table<Value> = Table::named("counted_feeds");

async fn default_node(fixture: &Fixture) -> Node {
    let (proxy, listen) = (fixture.proxy(), fixed_address().unwrap());
    Node::start(&[PRODUCT_DEFAULTS, "--proxy", &proxy, "--listen", &listen]).await.unwrap()
}

/// A node whose public group has a video for all ages and an adult one. The group wants no further copies.
async fn author(fixture: &Fixture) -> Node {
    let node = default_node(fixture).await;
    node.cli_json(&["group", "create", GROUP, "--public", "--copies", "0"]).await.unwrap();
    for (id, title, age_limit) in [("sm1", "Kettle mild", 0), ("sm2", "Kettle spicy", 18)] {
        let dir = tempfile::tempdir().unwrap();
        write_audio_folder(dir.path(), &[(id, title, &[])]).await;
        let file = dir.path().join(format!("0 [{id}].info.json"));
        let mut info: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
        info["age_limit"] = json!(age_limit);
        fs::write(file, info.to_string()).unwrap();
        import_folder(&node, dir.path(), Some(GROUP)).await;
    }
    assert_eq!(node.get_as_admin(SPICY).await.unwrap()["adult"], true, "an author has the rating at once");
    node
}

async fn follower(fixture: &Fixture, link: &str, options: &[&str]) -> Node {
    let node = default_node(fixture).await;
    node.cli_json(&[&["group", "follow", link], options].concat()).await.unwrap();
    node
}

async fn assert_visitors_find_only_the_mild_video(node: &Node) {
    let visitor = Browser::visitor(node);
    for list in LISTS {
        let is_listed = async || Ok(visitor.get(list).await.html().await.contains("mild"));
        node.until(&format!("{list} has the video for all ages"), is_listed).await.unwrap();
        assert!(!visitor.get(list).await.html().await.contains("spicy"), "{list}");
    }
    assert_eq!(visitor.get("/watch/niconico%3Asm1").await.status(), StatusCode::OK);
    let manifest = node.get_as_admin(SPICY).await.unwrap()["manifest"].take();
    let media = format!("/media/{}/manifest.mpd", manifest.as_str().unwrap());
    for path in [SPICY, "/watch/niconico%3Asm2", &media] {
        assert_eq!(visitor.get(path).await.status(), StatusCode::NOT_FOUND, "{path}");
    }
}

/// Restarts a node without the ratings that it has applied. With `is_upgrade`, the node has them as entries of an unknown kind.
async fn restart_without_ratings(node: &mut Node, is_upgrade: bool) {
    node.stop().await.unwrap();
    {
        let store = Store::open(&node.data().join("db")).unwrap();
        let keys = store.keys(&RATINGS, None, usize::MAX).unwrap();
        assert_eq!(keys.len(), 2);
        keys.iter().for_each(|key| store.remove(&RATINGS, key).unwrap());
        if is_upgrade {
            store.remove(&COUNTED_FEEDS, b"applied/ratings").unwrap();
        }
        store.durable().await.unwrap();
    }
    node.restart().await.unwrap();
}

#[tokio::test]
async fn announced_ratings_reach_members_followers_volunteers_and_mirrors() {
    let fixture = fixture().await.unwrap();
    let mut author = author(&fixture).await;
    let (member, mut mirror) = (default_node(&fixture).await, default_node(&fixture).await);
    let ticket = author.cli_json(&["invite", "--group", GROUP]).await.unwrap();
    member.cli_json(&["join", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    let link = link_of(&author, GROUP).await;
    mirror.cli_json(&["group", "create", "Mirror", "--public"]).await.unwrap();
    mirror.cli_json(&["group", "mirror", &link, "--group", "Mirror"]).await.unwrap();
    let readers = [
        member,
        follower(&fixture, &link, &[]).await,
        follower(&fixture, &link, &["--keep", "1kB"]).await,
        follower(&fixture, &link_of(&mirror, "Mirror").await, &[]).await,
    ];
    // A node without visitors fetches no details for a rating.
    until_adult(&readers.each_ref(), SPICY, true).await;
    for node in &readers {
        node.admit_visitors(true).await.unwrap();
        assert_visitors_find_only_the_mild_video(node).await;
    }

    author.stop().await.unwrap();
    mirror.stop().await.unwrap();
    for node in &readers {
        assert_ne!(node.get(MILD).await.unwrap()["held"], "whole");
    }
    author.restart().await.unwrap();
    mirror.restart().await.unwrap();
    for node in &readers {
        let plays = async || Ok(node.play_through(&node.get(MILD).await?).await? > 0);
        node.until("a visitor plays the video", plays).await.unwrap();
    }
}

#[tokio::test]
async fn large_metadata_gives_its_rating_although_the_search_skips_it() {
    let fixture = fixture().await.unwrap();
    let mut author = default_node(&fixture).await;
    author.cli_json(&["group", "create", GROUP, "--public"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm2", "Kettle spicy", &["R-18"])]).await;
    let file = dir.path().join("0 [sm2].info.json");
    let mut info: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    info["comments"] = json!(vec![json!({ "text": "x".repeat(1 << 20) }); 17]);
    fs::write(file, info.to_string()).unwrap();
    import_folder(&author, dir.path(), Some(GROUP)).await;
    author.stop().await.unwrap();
    {
        // This is the state that release 0.4.0 leaves.
        let store = Store::open(&author.data().join("db")).unwrap();
        let row = store.get(&SITE_COUNTS, b"niconico:sm2").unwrap().unwrap();
        store.put(&SITE_COUNTS, b"niconico:sm2", &SiteCountsRow { is_adult: Some(false), ..row }).unwrap();
        store.keys(&RATINGS, None, 9).unwrap().iter().for_each(|key| store.remove(&RATINGS, key).unwrap());
        store.durable().await.unwrap();
    }
    author.restart().await.unwrap();
    until_adult(&[&author], SPICY, true).await;
}

#[tokio::test]
async fn an_upgrade_applies_the_ratings_that_the_node_has_only_stored() {
    let fixture = fixture().await.unwrap();
    let mut author = author(&fixture).await;
    let mut follower = follower(&fixture, &link_of(&author, GROUP).await, &[]).await;
    until_adult(&[&follower], SPICY, true).await;
    author.stop().await.unwrap();
    restart_without_ratings(&mut follower, true).await;
    follower.admit_visitors(true).await.unwrap();
    assert_visitors_find_only_the_mild_video(&follower).await;
}

#[tokio::test]
async fn an_unknown_rating_hides_a_video_until_its_details_are_fetched() {
    let fixture = fixture().await.unwrap();
    let mut author = author(&fixture).await;
    let link = link_of(&author, GROUP).await;
    let mut followers = [follower(&fixture, &link, &[]).await, follower(&fixture, &link, &[]).await];
    until_adult(&followers.each_ref(), SPICY, true).await;
    author.stop().await.unwrap();
    for node in &mut followers {
        restart_without_ratings(node, false).await;
    }
    let [asked, idle] = &followers;
    asked.admit_visitors(true).await.unwrap();
    assert_eq!(
        Browser::visitor(asked).get(MILD).await.status(),
        StatusCode::NOT_FOUND,
        "no holder is online"
    );

    author.restart().await.unwrap();
    idle.admit_visitors(true).await.unwrap();
    asked.until("a request fetches the details", async || Ok(asked.get(MILD).await.is_ok())).await.unwrap();
    for node in &followers {
        assert_visitors_find_only_the_mild_video(node).await;
    }
}
