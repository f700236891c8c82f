//! Groups whose members are slow, paused or switched off.

use std::path::Path;

use horahora_testnet::{
    chaos::clock,
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::{until_idle, until_idle_except},
};
use reqwest::StatusCode;
use serde_json::{Value, json};

use crate::support::{
    groups::{GROUP, form_group, home_node, set_copies},
    imports::{import_folder, write_audio_folder},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";
const HOUR_S: i64 = 3_600;
const DAY_S: i64 = 24 * HOUR_S;

/// A group without extra copies, whose first member has these videos. Each node has its own clock.
async fn group_with<const N: usize>(fixture: &Fixture, videos: &[&str]) -> [Node; N] {
    let mut nodes = Vec::new();
    for name in &["attic", "barn", "cellar"][..N] {
        let mut node = home_node(fixture, name).await;
        clock::restart_with_own_clock(&mut node).await.unwrap();
        nodes.push(node);
    }
    form_group(&nodes).await;
    import(&nodes[0], videos, Some(GROUP)).await;
    for path in videos.iter().map(|id| format!("/api/v1/videos/niconico%3A{id}")) {
        let manifest = nodes[0].get_as_admin(&path).await.unwrap()["manifest"].take();
        for node in &nodes {
            until_value(node, &path, "/manifest", manifest.clone()).await;
            until_value(node, &path, "/safety", json!("too-few")).await;
        }
    }
    nodes.try_into().ok().unwrap()
}

#[tokio::test]
async fn a_newcomer_counts_an_author_that_it_has_never_met_by_its_last_report() {
    let fixture = fixture().await.unwrap();
    let [founder, mut author] = group_with(&fixture, &["sm1"]).await;
    let [kept, given_up] = ["sm2", "sm3"].map(|id| format!("/api/v1/videos/niconico%3A{id}"));
    import(&author, &["sm2", "sm3"], Some(GROUP)).await;
    set_copies(&founder, 1).await;
    for path in [&kept, &given_up] {
        until_value(&author, path, "/safety", json!("safe")).await;
    }
    give_up(&author, &founder, "sm3").await;
    author.stop().await.unwrap();

    let newcomer = home_node(&fixture, "cellar").await;
    newcomer.cli_json(&["pause"]).await.unwrap();
    let ticket = founder.cli_json(&["invite", "--group", GROUP]).await.unwrap()["ticket"].take();
    newcomer.cli_json(&["join", ticket.as_str().unwrap()]).await.unwrap();
    until_value(&newcomer, &kept, "/plan/copies", json!(2)).await;
    until_value(&newcomer, &given_up, "/plan/copies", json!(1)).await;
}

#[tokio::test]
async fn a_member_that_was_off_learns_that_an_offline_one_has_given_its_copy_up() {
    let fixture = fixture().await.unwrap();
    let [mut attic, barn, mut cellar] = group_with(&fixture, &["sm1"]).await;
    barn.cli_json(&["keep", "niconico:sm1"]).await.unwrap();
    until_value(&cellar, VIDEO, "/plan/copies", json!(2)).await;
    cellar.stop().await.unwrap();
    give_up(&attic, &barn, "sm1").await;
    attic.stop().await.unwrap();
    cellar.restart().await.unwrap();
    until_value(&cellar, VIDEO, "/plan/copies", json!(1)).await;
}

#[tokio::test]
async fn a_member_that_stops_right_after_a_deletion_reports_it_first() {
    let fixture = fixture().await.unwrap();
    let [mut attic, barn] = group_with(&fixture, &["sm1"]).await;
    barn.cli_json(&["keep", "niconico:sm1"]).await.unwrap();
    for node in [&attic, &barn] {
        until_value(node, VIDEO, "/plan/copies", json!(2)).await;
    }
    attic.cli_json(&["delete", "niconico:sm1", "--yes"]).await.unwrap();
    attic.stop().await.unwrap();
    until_value(&barn, VIDEO, "/plan/copies", json!(1)).await;
}

#[tokio::test]
async fn a_member_that_stops_right_after_leaving_is_no_member_for_the_others() {
    let fixture = fixture().await.unwrap();
    for kind in ["--public", "--private"] {
        let (founder, mut member) = (home_node(&fixture, "attic").await, home_node(&fixture, "barn").await);
        founder.cli_json(&["group", "create", GROUP, kind]).await.unwrap();
        let ticket = founder.cli_json(&["invite"]).await.unwrap()["ticket"].take();
        member.cli_json(&["join", ticket.as_str().unwrap()]).await.unwrap();
        let group = founder.group(GROUP).await.unwrap()["id"].take();
        let members = format!("/api/v1/groups/{}/members", group.as_str().unwrap());
        member.cli_json(&["group", "leave"]).await.unwrap();
        member.stop().await.unwrap();
        let is_alone = async || Ok(founder.get_as_admin(&members).await?.as_array().unwrap().len() == 1);
        founder.until("the member has left", is_alone).await.unwrap();
    }
}

/// Deletes a node's copy, and waits until the other holder knows that.
async fn give_up(node: &Node, other: &Node, id: &str) {
    let path = format!("/api/v1/videos/niconico%3A{id}");
    until_value(node, &path, "/plan/copies", json!(2)).await;
    // The other holder counts with an earlier revision, but proves nothing before it has the latest.
    let is_deleted =
        async || node.cli_json(&["delete", &format!("niconico:{id}"), "--yes"]).await.map(|_| true);
    node.until("the copy is deleted", is_deleted).await.unwrap();
    until_value(other, &path, "/plan/copies", json!(1)).await;
}

async fn import(node: &Node, videos: &[&str], group: Option<&str>) {
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &videos.iter().map(|id| (*id, *id, &[][..])).collect::<Vec<_>>()).await;
    match group {
        Some(_) => import_folder(node, dir.path(), group).await,
        None => _ = node.cli_json(&["import", dir.path().to_str().unwrap(), "--household"]).await.unwrap(),
    }
    until_idle(node).await.unwrap();
}

async fn until_value(node: &Node, path: &str, pointer: &str, value: Value) {
    let is_equal = async || Ok(node.get_as_admin(path).await?.pointer(pointer) == Some(&value));
    node.until(&format!("{pointer} of {path} is {value}"), is_equal).await.unwrap();
}

async fn until_text(node: &Node, path: &str, text: &str) {
    let has_text = async || Ok(node.get_as_admin(path).await?.to_string().contains(text));
    node.until(&format!("{path} contains “{text}”"), has_text).await.unwrap();
}

async fn bytes_left(node: &Node) -> u64 {
    node.get_as_admin("/api/v1/safety").await.unwrap()["copying"][0]["bytes"].as_u64().unwrap()
}

/// Carries videos to a paused node, which cannot fetch others meanwhile. Returns their number.
async fn carry([from, to]: &mut [Node; 2], file: &Path, filter: [&str; 2]) -> Value {
    let file = file.to_str().unwrap();
    let mut exported = from.cli_json(&["export", file, filter[0], filter[1]]).await.unwrap();
    from.stop().await.unwrap();
    to.cli_json(&["import", file]).await.unwrap();
    to.cli_json(&["resume"]).await.unwrap();
    until_idle_except(to, &["no_holder"]).await.unwrap();
    to.cli_json(&["pause"]).await.unwrap();
    from.restart().await.unwrap();
    exported["videos"].take()
}

#[tokio::test]
async fn a_member_is_missed_after_three_days_in_which_another_one_ran() {
    let fixture = fixture().await.unwrap();
    let [mut attic, mut barn, mut cellar] = group_with(&fixture, &["sm1"]).await;
    until_text(&attic, "/api/v1/health", "This node is the only admin").await;
    for node in [&barn, &cellar] {
        until_value(node, "/api/v1/node", "/connected", json!(2)).await;
    }
    cellar.stop().await.unwrap();
    attic.stop().await.unwrap();
    until_text(&barn, "/api/v1/health", "cannot be reached: attic, cellar").await;
    clock::run_until(&[&barn], 0, 2 * DAY_S).await.unwrap();
    barn.stop().await.unwrap();

    clock::set(barn.data(), 16 * DAY_S).unwrap();
    barn.restart().await.unwrap();
    assert_eq!(barn.get_as_admin(VIDEO).await.unwrap()["safety"], "too-few");
    clock::run_until(&[&barn], 16 * DAY_S, 17 * DAY_S + HOUR_S).await.unwrap();
    assert_eq!(barn.get_as_admin(VIDEO).await.unwrap()["safety"], "lost");

    clock::set(cellar.data(), 17 * DAY_S + HOUR_S).unwrap();
    cellar.restart().await.unwrap();
    until_text(&cellar, "/api/v1/health", "Offline for more than three days: attic.").await;

    // The absence also ends for a node that is off during the visit.
    cellar.stop().await.unwrap();
    clock::set(attic.data(), 17 * DAY_S + HOUR_S).unwrap();
    attic.restart().await.unwrap();
    until_value(&barn, "/api/v1/node", "/connected", json!(1)).await;
    import(&attic, &["sm2"], Some(GROUP)).await;
    until_value(&barn, "/api/v1/videos/niconico%3Asm2", "/safety", json!("too-few")).await;
    attic.stop().await.unwrap();
    cellar.restart().await.unwrap();
    until_value(&cellar, VIDEO, "/safety", json!("too-few")).await;
}

#[tokio::test]
async fn a_member_back_from_a_holiday_does_not_revive_copies_for_a_newcomer() {
    const NOW_S: i64 = 3 * DAY_S + HOUR_S;
    let fixture = fixture().await.unwrap();
    let [mut attic, mut barn, mut cellar] = group_with(&fixture, &["sm1"]).await;
    until_value(&cellar, "/api/v1/node", "/connected", json!(2)).await;
    cellar.stop().await.unwrap();
    attic.stop().await.unwrap();
    until_text(&barn, "/api/v1/health", "cannot be reached: attic, cellar").await;
    clock::run_until(&[&barn], 0, NOW_S).await.unwrap();

    let mut newcomer = home_node(&fixture, "dock").await;
    clock::restart_with_own_clock(&mut newcomer).await.unwrap();
    clock::set(newcomer.data(), NOW_S).unwrap();
    let ticket = barn.cli_json(&["invite", GROUP]).await.unwrap()["ticket"].take();
    newcomer.cli_json(&["join", "--links=yes", ticket.as_str().unwrap()]).await.unwrap();
    until_value(&newcomer, VIDEO, "/safety", json!("lost")).await;
    barn.stop().await.unwrap();

    clock::set(cellar.data(), NOW_S).unwrap();
    cellar.restart().await.unwrap();
    let address = json!({ "address": cellar.address().await.unwrap() });
    newcomer.post("/api/v1/nodes", &address).await.unwrap().error_for_status().unwrap();
    until_value(&cellar, VIDEO, "/safety", json!("lost")).await;
    assert_eq!(newcomer.get_as_admin(VIDEO).await.unwrap()["safety"], "lost");
}

#[tokio::test]
async fn a_last_copy_is_copied_during_a_short_visit_of_its_holder() {
    const NOW_S: i64 = 3 * DAY_S + HOUR_S;
    const VISIT_S: i64 = 1_200;
    let fixture = fixture().await.unwrap();
    let [mut laptop, mut vanished, mut server] = group_with(&fixture, &["sm1"]).await;
    set_copies(&laptop, 1).await;
    for node in [&vanished, &server] {
        until_value(node, VIDEO, "/safety", json!("safe")).await;
    }
    if server.get_as_admin(VIDEO).await.unwrap()["held"] == "whole" {
        std::mem::swap(&mut vanished, &mut server);
    }
    vanished.stop().await.unwrap();
    laptop.stop().await.unwrap();
    until_text(&server, "/api/v1/health", "cannot be reached: attic, ").await;
    clock::run_until(&[&server], 0, NOW_S).await.unwrap();
    server.stop().await.unwrap();
    server.restart().await.unwrap();

    clock::set(laptop.data(), NOW_S).unwrap();
    laptop.restart().await.unwrap();
    let address = json!({ "address": server.address().await.unwrap() });
    laptop.post("/api/v1/nodes", &address).await.unwrap().error_for_status().unwrap();
    until_value(&server, "/api/v1/node", "/connected", json!(1)).await;
    server.get_as_admin(VIDEO).await.unwrap();
    clock::run_until(&[&laptop, &server], NOW_S, NOW_S + VISIT_S).await.unwrap();
    until_value(&server, VIDEO, "/held", json!("whole")).await;
}

/// Runs the clocks 120 times as fast from `start_s`, until the first node expects the next copy from this node or from none.
/// Returns their difference.
async fn hurry_until(nodes: &[&Node], start_s: i64, taker: Value) -> i64 {
    let (begun, mut wrong_s) = (tokio::time::Instant::now(), start_s);
    let has_taker = async || {
        wrong_s = start_s + (begun.elapsed().as_millis() * 120 / 1_000) as i64;
        nodes.iter().try_for_each(|node| clock::set(node.data(), wrong_s))?;
        Ok(nodes[0].get_as_admin("/api/v1/safety").await?["copying"][0]["node"] == taker)
    };
    nodes[0].until(&format!("the next copy falls to {taker}"), has_taker).await.unwrap();
    wrong_s
}

#[tokio::test]
async fn a_paused_member_is_passed_over_after_a_day_until_it_copies_again() {
    let fixture = fixture().await.unwrap();
    let [mut attic, mut barn, mut cellar] = group_with(&fixture, &["sm1"]).await;
    for node in [&barn, &cellar] {
        node.cli_json(&["pause"]).await.unwrap();
    }
    set_copies(&attic, 1).await;
    for node in [&attic, &barn, &cellar] {
        until_value(node, "/api/v1/safety", "/copying/0/videos", json!(1)).await;
    }
    let chosen = attic.get_as_admin("/api/v1/safety").await.unwrap()["copying"][0]["node"].take();
    if chosen == cellar.id().await.unwrap() {
        std::mem::swap(&mut barn, &mut cellar);
    }
    let (paused, working) = (&mut barn, &mut cellar);
    until_text(paused, "/api/v1/safety", "This node is paused").await;

    // All nodes are off for most of the day, so the wait must outlast a restart.
    for node in [&mut attic, &mut *paused, &mut *working] {
        node.stop().await.unwrap();
    }
    for node in [&mut attic, &mut *paused, &mut *working] {
        clock::set(node.data(), 23 * HOUR_S).unwrap();
        node.restart().await.unwrap();
    }
    until_value(working, VIDEO, "/plan/cause", json!("others")).await;
    let stand_in = json!(working.id().await.unwrap());
    let wrong_s = hurry_until(&[&attic, paused, working], 23 * HOUR_S, stand_in).await;
    assert!((DAY_S - HOUR_S / 2..DAY_S + 6 * HOUR_S).contains(&wrong_s), "{wrong_s}");
    working.cli_json(&["resume"]).await.unwrap();
    hurry_until(&[&attic, paused, working], wrong_s, Value::Null).await;
    assert_eq!(working.get_as_admin(VIDEO).await.unwrap()["held"], "whole");

    // Nobody can stand in for the third copy.
    set_copies(&attic, 2).await;
    until_text(&attic, "/api/v1/safety", "No progress for a day: ").await;
    until_value(working, VIDEO, "/plan/cause", json!("stalled")).await;

    paused.cli_json(&["resume"]).await.unwrap();
    until_value(&attic, VIDEO, "/safety", json!("safe")).await;
    for node in [paused, working] {
        node.cli_json(&["pause"]).await.unwrap();
    }
    import(&attic, &["sm2"], Some(GROUP)).await;
    until_value(&attic, "/api/v1/safety", "/copying/1/videos", json!(1)).await;
    let copying = attic.get_as_admin("/api/v1/safety").await.unwrap()["copying"].to_string();
    assert!(!copying.contains("no progress"), "{copying}");
}

#[tokio::test]
async fn a_handover_waits_for_days_and_ends_when_the_member_returns() {
    let fixture = fixture().await.unwrap();
    let [mut attic, mut barn] = group_with(&fixture, &["sm2"]).await;
    import(&barn, &["sm1"], Some(GROUP)).await;
    until_value(&attic, VIDEO, "/safety", json!("too-few")).await;
    let (group, id) = (attic.group(GROUP).await.unwrap(), barn.id().await.unwrap());
    let member = format!("/api/v1/groups/{}/members/{id}", group["id"].as_str().unwrap());
    let handover = format!("{member}/handover");
    barn.stop().await.unwrap();
    let remove = attic.http_request(reqwest::Method::DELETE, &format!("{member}?wait_s=0"));
    assert_eq!(remove.bearer_auth(attic.token()).send().await.unwrap().status(), StatusCode::ACCEPTED);
    until_text(&attic, &handover, "Offline: barn.").await;

    clock::run_until(&[&attic], 0, 3 * DAY_S + HOUR_S).await.unwrap();
    attic.stop().await.unwrap();
    attic.restart().await.unwrap();
    until_text(&attic, &handover, "Offline: barn.").await;
    clock::set(barn.data(), 3 * DAY_S + HOUR_S).unwrap();
    barn.restart().await.unwrap();
    until_value(&attic, &handover, "/state", json!("done")).await;
    assert_eq!(attic.get_as_admin(VIDEO).await.unwrap()["held"], "whole");
}

#[tokio::test]
async fn both_nodes_show_the_end_of_the_first_copy_and_a_disk_completes_it() {
    let (fixture, disk) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let mut nodes: [Node; 2] = group_with(&fixture, &["sm1", "sm2", "sm3", "sm4"]).await;
    let [attic, barn] = &nodes;
    import(attic, &["sm5"], None).await;
    barn.cli_json(&["pause"]).await.unwrap();
    set_copies(attic, 1).await;
    for node in &nodes {
        until_text(node, "/api/v1/safety", "barn still has to copy 4 videos").await;
    }
    // An export selects its videos with the search index.
    for id in ["sm1", "sm2", "sm3", "sm4"] {
        until_text(attic, &format!("/api/v1/search?q={id}"), &format!("niconico:{id}")).await;
    }
    // One video arrives in six days.
    nodes.iter().for_each(|node| clock::set(node.data(), 6 * DAY_S).unwrap());
    assert_eq!(carry(&mut nodes, &disk.path().join("one.car"), ["--query", "sm1"]).await, 1);
    for node in &nodes {
        until_value(node, "/api/v1/safety", "/copying/0/videos", json!(3)).await;
        let left = node.get_as_admin("/api/v1/safety").await.unwrap()["copying"][0].take();
        assert!((17..=24).contains(&(left["seconds"].as_i64().unwrap() / DAY_S)), "{left}");
        let output = String::from_utf8(node.cli(&["safety"]).await.unwrap().stdout).unwrap();
        let page = node.http_request(reqwest::Method::GET, "/overview").bearer_auth(node.token());
        for text in [output, page.send().await.unwrap().text().await.unwrap()] {
            assert!(text.contains("days, including") && text.contains("Carrying a disk is faster"), "{text}");
        }
    }
    // A copy shrinks when it is packed, which can be after the count that first includes it.
    let sizes_agree = async || {
        let (sender, receiver) = (bytes_left(&nodes[0]).await, bytes_left(&nodes[1]).await);
        Ok(sender.abs_diff(receiver) < sender / 10)
    };
    nodes[1].until("both nodes show the same size", sizes_agree).await.unwrap();
    assert_eq!(carry(&mut nodes, &disk.path().join("all.car"), ["--group", GROUP]).await, 4);
    until_value(&nodes[0], "/api/v1/safety", "/copying", json!([])).await;
}
