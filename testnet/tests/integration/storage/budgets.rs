//! The disk space that a member gives to a group.

use std::os::unix::fs::MetadataExt;

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    ports::fixed_address,
    stored::{files_in, until_idle},
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group, request_in_group, set_copies},
    html::ReadHtml,
    sites::request_status,
    storage::{storage_state, until_copied},
};

const FIRST: &str = "/api/v1/videos/fixtube%3Afxt1";

#[tokio::test]
async fn a_full_group_waits_within_its_budgets_and_downloads_nothing_twice() {
    const VIDEOS: u64 = 14;
    // Like real videos, these are larger than their pictures, so a copy does not grow when it gets its files.
    const SAMPLE: &str = "/api/v1/videos/fixtube%3Afxm1";
    let fixture = fixture().await.unwrap();
    let mut nodes = members(&fixture, &["attic", "barn"]).await;
    let cellar = start(&fixture, "cellar").await;
    cellar.cli_json(&["join", "--links=yes", &ticket(&nodes[0]).await, "--budget", "0"]).await.unwrap();
    nodes.push(cellar);
    let [attic, barn, cellar] = &nodes[..] else { unreachable!() };
    let first = request_in_group(cellar, &format!("{}/fixtube/watch/fxm1", fixture.site())).await;
    cellar.settled(&first, &["done"]).await.unwrap();
    for node in [attic, barn] {
        node.until("both have the video", async || Ok(storage_state(node, SAMPLE).await == "whole"))
            .await
            .unwrap();
        until_idle(node).await.unwrap();
    }
    // One of the two may not have the last revision yet.
    let budget = number(attic, "used").await.max(number(barn, "used").await) * 9;
    for node in [attic, barn] {
        set_budget(node, Some(budget)).await;
    }

    let list = request_in_group(attic, &format!("{}/fixtube/user/m_{VIDEOS}", fixture.site())).await;
    let is_full = async || {
        let (one, other) = (stored(attic, "fxm", VIDEOS).await, stored(barn, "fxm", VIDEOS).await);
        Ok(is_waiting_for_space(attic, &list).await && one.len() > 2 && one == other)
    };
    attic.until("the group is full, and each video has two copies", is_full).await.unwrap();
    for node in [attic, barn] {
        assert!(number(node, "used").await <= budget, "{}", space(node).await);
    }
    assert!(cellar.play_through(&cellar.get_as_admin(SAMPLE).await.unwrap()).await.unwrap() > 0);
    assert_eq!(number(cellar, "used").await, 0, "it checks downloads and plays videos without storing them");
    assert!(
        stored(cellar, "fxm", VIDEOS).await.is_empty()
            && files_in(&cellar.data().join("blobs/videos")).is_empty()
    );
    let estimate = space(attic).await;
    assert!(estimate["waiting"].as_u64() > Some(0) && estimate["lacking"].as_u64() > Some(0), "{estimate}");
    let preview = json!({ "ticket": ticket(attic).await });
    let newcomer = start(&fixture, "dormer").await;
    let preview: Value =
        newcomer.post("/api/v1/groups/preview", &preview).await.unwrap().json().await.unwrap();
    assert!(preview["group"]["bytes"].as_u64() > Some(budget), "the queue counts: {preview}");

    let admin = Browser::admin(attic).await;
    let overview = admin.get("/overview").await.html().await;
    assert!(overview.contains("has too little disk space"), "{overview}");
    let page = admin.get(&format!("/groups/{}", group_id(attic).await)).await.html().await;
    assert!(page.contains("0 B free") && !page.contains("GB free"), "{page}");
    let form = format!("/groups/{}/budget", group_id(attic).await);
    assert_eq!(admin.form(&form, &[("budget", "much")]).await.status(), StatusCode::BAD_REQUEST);
    admin.form(&form, &[("budget", "1.5 GB")]).await;
    assert_eq!(number(attic, "budget").await, 1_500_000_000);
    attic.settled(&list, &["done"]).await.unwrap();
    let downloads: Vec<_> = (1..=VIDEOS).map(|n| fixture.served(&format!("fxm{n}"))).collect();
    assert_eq!(downloads, [1; VIDEOS as usize]);
    let advice = async || {
        let page = Browser::admin(barn).await.get("/overview").await.html().await;
        Ok(page.contains("has disk space for another copy") && !page.contains("A copy on this node helps"))
    };
    barn.until("a full node advises more space", advice).await.unwrap();
    assert!(number(barn, "used").await <= budget, "{}", space(barn).await);
    assert_eq!(number(cellar, "used").await, 0);
    for node in &nodes {
        assert!(!node.log().contains("deleted videos to free disk space"), "{}", node.log());
    }
}

#[tokio::test]
async fn a_moved_download_comes_back_before_it_is_made_private() {
    let fixture = fixture().await.unwrap();
    let nodes = members(&fixture, &["attic", "barn", "cellar"]).await;
    let [attic, barn, cellar] = &nodes[..] else { unreachable!() };
    for node in [attic, cellar] {
        set_budget(node, Some(0)).await;
    }
    let request = request_in_group(barn, &format!("{}/fixtube/watch/fxt1", fixture.site())).await;
    barn.settled(&request, &["done"]).await.unwrap();
    until_idle(barn).await.unwrap();
    for (node, budget) in [(attic, None), (cellar, None), (barn, Some(0))] {
        set_budget(node, budget).await;
    }
    barn.until("the copy has moved", async || Ok(storage_state(barn, FIRST).await == "none")).await.unwrap();

    let make_private = ["audience", "fixtube:fxt1", "--household"];
    let refused = barn.cli_json(&make_private).await.unwrap_err().to_string();
    assert!(refused.contains("no complete, intact copy"), "{refused}");
    barn.until("the copy is back", async || Ok(stored(barn, "fxt", 1).await == [1])).await.unwrap();
    barn.cli_json(&make_private).await.unwrap();
    let video = barn.get_as_admin(FIRST).await.unwrap();
    let mpd = format!("/media/{}/manifest.mpd", video["manifest"].as_str().unwrap());
    assert_eq!(video["held"], "whole");
    assert_eq!(Browser::admin(barn).await.get(&mpd).await.status(), StatusCode::OK);
    assert_eq!(Browser::visitor(barn).get(&mpd).await.status(), StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn the_limits_of_a_node_stop_downloads_for_others_and_displace_no_copy() {
    let fixture = fixture().await.unwrap();
    let nodes = members(&fixture, &["attic", "barn"]).await;
    let [attic, barn] = &nodes[..] else { unreachable!() };
    let link = |n: u64| format!("{}/fixtube/watch/fxt{n}", fixture.site());
    set(barn, "mirror_gb", "0").await;
    set_budget(attic, Some(0)).await;
    let first = request_in_group(attic, &link(1)).await;
    attic.until("no member has space", async || Ok(is_waiting_for_space(attic, &first).await)).await.unwrap();
    let own = request_in_group(barn, &link(2)).await;
    barn.settled(&own, &["done"]).await.unwrap();
    assert_eq!(stored(barn, "fxt", 2).await, [2], "mirror_gb limits only the requests of others");
    assert_eq!(fixture.served("fxt1"), 0);

    set_budget(attic, None).await;
    attic.settled(&first, &["done"]).await.unwrap();
    set(barn, "mirror_gb", "").await;
    until_copied(attic, barn, FIRST).await;
    set_budget(attic, Some(number(attic, "used").await)).await;
    // A node deletes nothing for a limit that it cannot reach, so the limit is the current size.
    until_idle(barn).await.unwrap();
    let files = files_in(barn.data());
    let mut limit: u64 =
        files.iter().filter_map(|file| file.metadata().ok()).map(|found| found.blocks() * 512).sum();
    let is_full = async || {
        set(barn, "total_gb", &format!("{limit} B")).await;
        let room = number(barn, "room").await;
        // The node may have deleted temporary files since they were counted.
        if room < limit / 2 {
            limit -= room;
        }
        Ok(room == 0)
    };
    barn.until("the limit applies", is_full).await.unwrap();
    let third = request_in_group(barn, &link(3)).await;
    barn.until("the download waits", async || Ok(is_waiting_for_space(barn, &third).await)).await.unwrap();
    set_budget(attic, None).await;
    attic.settled(&third, &["done"]).await.unwrap();
    assert_eq!((stored(barn, "fxt", 3).await, fixture.served("fxt3")), (vec![1, 2], 1));
}

#[tokio::test]
async fn a_copy_moves_to_another_member_when_the_disk_is_full_or_the_limit_is_lowered() {
    let fixture = fixture().await.unwrap();
    let nodes = members(&fixture, &["attic", "barn", "cellar"]).await;
    let [attic, barn, cellar] = &nodes[..] else { unreachable!() };
    for node in [barn, cellar] {
        set_budget(node, Some(0)).await;
    }
    let request = request_in_group(attic, &format!("{}/fixtube/watch/fxt1", fixture.site())).await;
    attic.settled(&request, &["done"]).await.unwrap();
    set_budget(barn, None).await;
    until_copied(attic, barn, FIRST).await;

    set_budget(cellar, None).await;
    // This is more than any disk has.
    set(barn, "keep_free_mb", "1000000000").await;
    barn.until("the copy has moved", async || Ok(storage_state(barn, FIRST).await == "none")).await.unwrap();
    for node in [attic, cellar] {
        assert_eq!(storage_state(node, FIRST).await, "whole");
    }

    set(barn, "keep_free_mb", "1").await;
    set(cellar, "total_gb", "1 kB").await;
    let has_moved = async || Ok(storage_state(cellar, FIRST).await == "none");
    cellar.until("the copy has moved back", has_moved).await.unwrap();
    for node in [attic, barn] {
        assert_eq!(storage_state(node, FIRST).await, "whole");
    }
}

#[tokio::test]
async fn a_member_starts_no_download_during_its_handover() {
    let fixture = fixture().await.unwrap();
    let nodes = members(&fixture, &["attic", "barn"]).await;
    let [attic, barn] = &nodes[..] else { unreachable!() };
    let link = |n: u64| format!("{}/fixtube/watch/fxt{n}", fixture.site());
    // The handover cannot end, and only the leaving member has space for downloads.
    set_budget(attic, Some(0)).await;
    let first = request_in_group(barn, &link(1)).await;
    barn.settled(&first, &["done"]).await.unwrap();
    until_idle(barn).await.unwrap();
    let group = format!("/api/v1/groups/{}", group_id(barn).await);
    let leaving = barn.post(&format!("{group}/leave?wait_s=0"), &json!({})).await.unwrap();
    assert_eq!(leaving.status(), StatusCode::ACCEPTED);

    let mut requests = Vec::new();
    for n in [2, 3] {
        let request = request_in_group(barn, &link(n)).await;
        let waits = async || {
            let status = request_status(barn, &request).await;
            Ok(status["reason"].as_str().is_some_and(|reason| reason.contains("handing over its videos")))
        };
        barn.until("the download waits for another member", waits).await.unwrap();
        requests.push(request);
    }
    assert_eq!((fixture.served("fxt2"), fixture.served("fxt3")), (0, 0));

    let handover = format!("{group}/members/{}/handover", barn.id().await.unwrap());
    let cancelled = Browser::admin(barn).await.send(Method::DELETE, &handover, &json!({})).await;
    assert_eq!(cancelled.status(), StatusCode::OK);
    barn.settled(&requests[0], &["done"]).await.unwrap();
}

async fn start(fixture: &Fixture, name: &str) -> Node {
    let options = ["--name", name, "--encoders", "0", "--listen", &fixed_address().unwrap()];
    Node::at_with(fixture, &options).await.unwrap()
}

/// A group that keeps two copies.
async fn members(fixture: &Fixture, names: &[&str]) -> Vec<Node> {
    let mut nodes = Vec::new();
    for name in names {
        nodes.push(start(fixture, name).await);
    }
    form_group(&nodes).await;
    set_copies(&nodes[0], 1).await;
    nodes
}

async fn group_id(node: &Node) -> String {
    node.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned()
}

async fn ticket(node: &Node) -> String {
    node.cli_json(&["invite", GROUP]).await.unwrap()["ticket"].as_str().unwrap().to_owned()
}

async fn space(node: &Node) -> Value {
    node.get_as_admin(&format!("/api/v1/groups/{}/budget", group_id(node).await)).await.unwrap()
}

async fn number(node: &Node, field: &str) -> u64 {
    space(node).await[field].as_u64().unwrap()
}

async fn set_budget(node: &Node, bytes: Option<u64>) {
    let path = format!("/api/v1/groups/{}/budget", group_id(node).await);
    node.post(&path, &json!({ "budget": bytes })).await.unwrap().error_for_status().unwrap();
}

async fn set(node: &Node, key: &str, value: &str) {
    node.post("/api/v1/settings", &json!({ key: value })).await.unwrap().error_for_status().unwrap();
}

/// The numbers of the videos up to `last` of which a node has a complete copy.
async fn stored(node: &Node, kind: &str, last: u64) -> Vec<u64> {
    let mut numbers = Vec::new();
    for n in 1..=last {
        let state = storage_state(node, &format!("/api/v1/videos/fixtube%3A{kind}{n}")).await;
        numbers.extend((state == "whole").then_some(n));
    }
    numbers
}

async fn is_waiting_for_space(node: &Node, request: &str) -> bool {
    let status = request_status(node, request).await;
    status["reason"]
        .as_str()
        .is_some_and(|reason| reason.starts_with("No member that is online has disk space"))
}
