//! Pages, terminals, scripts and the API have the same defaults, on a new and on an upgraded node. Each action that adds or
//! shares is done without options, and the test compares what a stranger, a visitor, a friend and a viewer then get.

mod interfaces;

use std::{collections::BTreeSet, fs, path::Path};

use futures::future::join_all;
use horahora_ledger::audiences::{AUDIENCES, Facts};
use horahora_storage::db::{Batch, Store, Table};
use horahora_testnet::{
    cluster::{Node, PRODUCT_DEFAULTS, fixture},
    fixture::Fixture,
    stored::until_idle,
};
use reqwest::StatusCode;
use serde_json::{Value, json};
use tokio::process::Command;

use self::interfaces::{Interface, User};
use crate::support::{
    client::Browser,
    groups::{GROUP, request_in_group},
    html::ReadHtml,
    repository::root,
};

/// Each video has one of these in its title or its link. A name such as `LisaTurns10` looks like an ID of YouTube.
const VIDEOS: [&str; 10] =
    ["fxt1", "fxt2", "sm9", "fxunlisted", "bbb.mp4", "Birthday", "LisaTurns10", "Holiday", "Wedding", "fxt9"];
/// It is shared last, so a node that lists it has read all earlier entries.
const LAST: &str = "fxt9";

#[tokio::test]
async fn a_new_node_shares_the_same_through_each_interface() {
    let fixture = fixture().await.unwrap();
    join_all(Interface::ALL.map(|interface| add_and_share(&fixture, interface, false))).await;
}

#[tokio::test]
async fn an_upgraded_node_shares_the_same_through_each_interface() {
    let fixture = fixture().await.unwrap();
    join_all(Interface::ALL.map(|interface| add_and_share(&fixture, interface, true))).await;
}

#[tokio::test]
async fn a_personal_video_that_another_member_downloaded_is_taken_back_by_both() {
    for kind in ["--private", "--public"] {
        take_back_by_both(kind).await;
    }
}

async fn take_back_by_both(kind: &str) {
    const VIDEO: &str = "fixtube:fxunlisted";
    let fixture = fixture().await.unwrap();
    let new_node = || Node::at_with(&fixture, &[PRODUCT_DEFAULTS]);
    let (requester, downloader) = tokio::join!(new_node(), new_node());
    let mut nodes = [requester.unwrap(), downloader.unwrap()];
    nodes[0].cli_json(&["group", "create", GROUP, kind]).await.unwrap();
    let ticket = nodes[0].cli_json(&["invite"]).await.unwrap()["ticket"].take();
    nodes[1].cli_json(&["join", "--links=yes", ticket.as_str().unwrap()]).await.unwrap();
    let watch = |id: &str| format!("{}/fixtube/watch/{id}", fixture.site());
    // The first video of the household creates its group, in which a copy could be announced.
    nodes[0].cli_json(&["archive", &watch("fxt3"), "--household", "--wait"]).await.unwrap();
    nodes[0].cli_json(&["pause", "2"]).await.unwrap();
    for id in ["fxunlisted", "fxt1"] {
        let request = request_in_group(&nodes[0], &watch(id)).await;
        nodes[0].settled(&request, &["done"]).await.unwrap();
    }
    // The paused requester makes no copy, so it has to fetch the details.
    until_idle(&nodes[1]).await.unwrap();
    for node in &mut nodes {
        forget_choices(node).await;
    }
    let [requester, downloader] = &nodes;
    requester.cli_json(&["nodes", "--add", &downloader.address().await.unwrap()]).await.unwrap();
    let until_open = async |node: &Node, list: &str, count: usize| {
        let open = async || anyhow::Ok(node.get_as_admin("/api/v1/sharing").await?[list].take());
        let has_count = async || Ok(open().await?.as_array().unwrap().len() == count);
        node.until(&format!("{list} has {count} videos"), has_count).await.unwrap();
        open().await.unwrap()[0].clone()
    };

    let listed = until_open(requester, "shared_by_others", 1).await;
    assert!(listed["id"] == VIDEO && listed["has_link"] == true && listed["kept"] == false, "{listed}");
    let admin = Browser::admin(requester).await;
    assert!(admin.get("/overview").await.html().await.contains("Personal videos in groups"));
    assert!(admin.get("/people").await.html().await.contains("after you unshare your link"));
    // The command waits until the records of earlier videos are complete.
    downloader.cli_json(&["group", "add-videos", GROUP]).await.unwrap();
    assert_eq!(downloader.get_as_admin("/api/v1/sharing").await.unwrap()["shared_by_default"], json!([]));

    let withdraw = async || admin.form("/sharing", &[("do", "withdraw-links")]).await.status();
    assert_eq!(withdraw().await, StatusCode::CONFLICT, "the paused node cannot make its own capture");
    requester.cli_json(&["resume"]).await.unwrap();
    requester.until("the link is withdrawn", async || Ok(withdraw().await.is_redirection())).await.unwrap();
    assert_eq!(until_open(requester, "shared_by_others", 1).await["has_link"], false);
    assert_eq!(until_open(downloader, "shared_by_default", 1).await["id"], VIDEO);
    let response = Browser::admin(downloader).await.form("/sharing", &[("do", "take-back")]).await;
    assert!(response.status().is_redirection(), "{}", response.html().await);
    until_open(requester, "shared_by_others", 0).await;
    until_idle(requester).await.unwrap();
    for node in &nodes {
        let video = node.get_as_admin("/api/v1/videos/fixtube%3Afxunlisted").await.unwrap();
        assert!(video["held"] == "whole" && video["captures"].as_array().unwrap().len() == 1, "{video}");
    }
    let verified = requester.cli(&["doctor", "--verify"]).await.unwrap();
    assert!(verified.status.success(), "{verified:?}");
    assert_eq!(fixture.served("fxunlisted"), 1);

    let added = requester.cli(&["archive", &watch("fxt2")]).await.unwrap();
    assert!(String::from_utf8_lossy(&added.stderr).contains("New links stay in the household"), "{added:?}");
}

/// Restarts a node without the choices that release 0.4.0 did not record.
async fn forget_choices(node: &mut Node) {
    const CHOICES: Table<bool> = Table::named("request_groups");
    node.stop().await.unwrap();
    let (store, mut batch) = (Store::open(&node.data().join("db")).unwrap(), Batch::default());
    store.keys(&CHOICES, None, usize::MAX).unwrap().iter().for_each(|key| batch.remove(&CHOICES, key));
    batch.remove(&Table::<bool>::named("meta"), b"link_default");
    for (key, facts) in store.readable(&AUDIENCES).unwrap() {
        batch.put(&AUDIENCES, &key, &Facts { is_settled: false, actions: Vec::new(), ..facts });
    }
    store.write(batch).unwrap();
    store.durable().await.unwrap();
    drop(store);
    node.restart().await.unwrap();
}

async fn add_and_share(fixture: &Fixture, interface: Interface, is_upgraded: bool) {
    let dirs = [(); 4].map(|()| tempfile::tempdir().unwrap());
    let [own, friends, strangers, files] = dirs.each_ref().map(tempfile::TempDir::path);
    if is_upgraded {
        unpack_release(own).await;
    }
    let (node, friend, stranger) =
        tokio::join!(start(fixture, own), start(fixture, friends), start(fixture, strangers));
    let watch = |id: &str| format!("{}/fixtube/watch/{id}", fixture.site());
    let mut user = User::new(&node, interface).await;
    if is_upgraded {
        let folders = node.get_as_admin("/api/v1/folders").await.unwrap();
        assert_eq!(folders["items"][0]["unconfirmed"], true, "{folders}");
    }

    friend.cli_json(&["group", "create", "Friends", "--private"]).await.unwrap();
    user.join(friend.cli_json(&["invite"]).await.unwrap()["ticket"].as_str().unwrap()).await;
    user.archive(&watch("fxt1")).await;
    until_stored(&node, &["fxt1"]).await;

    user.create_public_group("Club").await;
    for link in [watch("fxt2"), watch("fxunlisted"), "https://www.nicovideo.jp/watch/sm9".to_owned()] {
        user.archive(&link).await;
    }
    user.archive(&format!("{}/files/bbb.mp4", fixture.site())).await;
    let (folder, single) = (files.join("Family"), files.join("Holiday.mp4"));
    fs::create_dir(&folder).unwrap();
    for (name, file) in [("Birthday", None), ("LisaTurns10", None), ("Holiday", Some(&single))] {
        let file = file.cloned().unwrap_or_else(|| folder.join(format!("{name}.mp4")));
        fs::write(file, fixture.tiny_file(name).await.unwrap()).unwrap();
    }
    user.import(&folder).await;
    user.upload(&single).await;
    until_stored(&node, &["fxt2", "sm9", "fxunlisted", "bbb.mp4", "Birthday", "LisaTurns10", "Holiday"])
        .await;

    user.add_videos("Club").await;
    user.add_videos("Friends").await;
    user.create_group_without_choice("Quiet").await;
    node.cli_json(&["archive", &watch(LAST), "--group", "Club", "--wait"]).await.unwrap();
    node.cli_json(&["audience", &format!("fixtube:{LAST}"), "--group", "Friends"]).await.unwrap();

    let earlier = Vec::from_iter(is_upgraded.then_some("Wedding"));
    let public = names(&[&["fxt2", "sm9", LAST][..], &earlier].concat());
    stranger.cli_json(&["nodes", "--add", &node.address().await.unwrap()]).await.unwrap();
    assert_eq!(until_listed(&stranger, &public).await, public, "stranger, {interface:?}");
    let for_friend = until_listed(&friend, &names(&["fxt1", LAST])).await;
    assert_eq!(&for_friend - &public, names(&["fxt1"]), "friend, {interface:?}");
    for other in [&stranger, &friend] {
        let requests = other.get_as_admin("/api/v1/requests").await.unwrap().to_string();
        assert!(!requests.contains("fxunlisted") && !requests.contains("bbb.mp4"), "{requests}");
    }
    assert_eq!(listed_for(&Browser::visitor(&node)).await, names(&[]), "closed node, {interface:?}");
    node.post("/api/v1/house", &json!({ "visitors": true })).await.unwrap().error_for_status().unwrap();
    assert_eq!(listed_for(&Browser::visitor(&node)).await, public, "visitor, {interface:?}");
    let mut all = names(&VIDEOS);
    all.retain(|name| is_upgraded || *name != "Wedding");
    assert_eq!(
        listed_for(&Browser::invited(&node, "viewer", "viewer").await).await,
        all,
        "viewer, {interface:?}"
    );

    answer_offers(&node, &stranger, is_upgraded).await;
}

/// Overview leads to the videos that the default left out, and to those that the release has shared.
async fn answer_offers(node: &Node, stranger: &Node, is_upgraded: bool) {
    let open = node.get_as_admin("/api/v1/sharing").await.unwrap();
    assert_eq!(open["kept_at_home"].as_array().unwrap().len(), 2, "{open}");
    assert_eq!(
        names_in(&open["shared_by_default"]),
        names(&Vec::from_iter(is_upgraded.then_some("Wedding")))
    );
    let admin = Browser::admin(node).await;
    let overview = admin.get("/overview").await.html().await;
    assert!(overview.contains("Videos kept on this node"), "{overview}");
    assert_eq!(overview.contains("Personal videos in groups"), is_upgraded);
    let club = node.group("Club").await.unwrap()["id"].take();
    let club = ("group", club.as_str().unwrap());
    let people = admin.get("/people").await.html().await;
    assert!(people.contains(r#"name="video" value="fixtube:fxunlisted""#), "{people}");
    let answer = async |fields: &[(&str, &str)]| {
        let response = admin.form("/sharing", fields).await;
        assert!(response.status().is_redirection(), "{}", response.html().await);
        node.get_as_admin("/api/v1/sharing").await.unwrap()["kept_at_home"].take()
    };
    answer(&[("do", "take-back")]).await;
    // A video that is not ticked stays, and one that was never offered cannot be added.
    let left =
        answer(&[("do", "share"), club, ("video", "fixtube:fxunlisted"), ("video", "fixtube:fxt1")]).await;
    assert_eq!(left.as_array().unwrap().len(), 1, "{left}");
    // Either button ends the question about a video that was shown and not ticked.
    let button = if is_upgraded { "share" } else { "keep-at-home" };
    answer(&[("do", button), club, ("shown", left[0]["id"].as_str().unwrap())]).await;
    let public = names(&["fxt2", "sm9", LAST, "fxunlisted"]);
    let agrees = async || Ok(archived(stranger).await? == public);
    stranger.until("the stranger has the shared videos, and no others", agrees).await.unwrap();
    let open = node.get_as_admin("/api/v1/sharing").await.unwrap();
    assert_eq!((&open["kept_at_home"], &open["shared_by_default"]), (&json!([]), &json!([])));
}

async fn start(fixture: &Fixture, dir: &Path) -> Node {
    let (proxy, plugins) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    Node::start_in(dir, &[PRODUCT_DEFAULTS, "--allow-private-sources", "--proxy", &proxy, &plugins])
        .await
        .unwrap()
}

async fn unpack_release(dir: &Path) {
    let archive = root().join("testnet/testdata/script_defaults/node.tar.gz");
    let mut tar = Command::new("tar");
    assert!(
        tar.args(["--no-same-owner", "-xzf"])
            .arg(archive)
            .arg("-C")
            .arg(dir)
            .status()
            .await
            .unwrap()
            .success()
    );
}

fn names(list: &[&'static str]) -> BTreeSet<&'static str> {
    list.iter().copied().collect()
}

fn names_in(videos: &Value) -> BTreeSet<&'static str> {
    let name = |video: &Value| {
        let text = format!("{} {}", video["title"], video["url"]);
        VIDEOS.into_iter().find(|name| text.contains(name)).unwrap_or_else(|| panic!("unknown video {text}"))
    };
    videos.as_array().into_iter().flatten().map(name).collect()
}

async fn archived(node: &Node) -> anyhow::Result<BTreeSet<&'static str>> {
    let mut videos = node.get_as_admin("/api/v1/videos").await?["items"].take();
    videos.as_array_mut().into_iter().for_each(|all| all.retain(|video| video["manifest"].is_string()));
    Ok(names_in(&videos))
}

async fn until_listed(node: &Node, wanted: &BTreeSet<&'static str>) -> BTreeSet<&'static str> {
    let has_all = async || Ok(archived(node).await?.is_superset(wanted));
    node.until(&format!("{wanted:?} are listed"), has_all).await.unwrap();
    names_in(&node.get_as_admin("/api/v1/videos").await.unwrap()["items"])
}

async fn until_stored(node: &Node, wanted: &[&'static str]) {
    until_listed(node, &names(wanted)).await;
    until_idle(node).await.unwrap();
}

async fn listed_for(user: &Browser<'_>) -> BTreeSet<&'static str> {
    names_in(&user.get("/api/v1/videos").await.json::<Value>().await.unwrap()["items"])
}
