//! A mirror takes over the subscriptions and decisions of its source.

use horahora_testnet::{
    chaos::clock,
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::{until_idle, until_idle_except},
};
use reqwest::StatusCode;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::group_mirrors::{
    import, join, link_of, mirrors, refusal, until_mirrored, until_stored, until_unknown,
};
use crate::support::{
    client::Browser,
    sites::{node_with_niconico_settings, tag_url},
};

#[tokio::test]
async fn follower_continues_a_silent_source_and_obeys_its_decisions() {
    let fixture = fixture().await.unwrap();
    let (mut old, _old_dir) = start(&fixture).await;
    let (mut heir, _heir_dir) = start(&fixture).await;
    old.cli_json(&["group", "create", "Old", "--public"]).await.unwrap();
    old.cli_json(&["approve", "niconico:sm30001", "--refuse", "--reason", "A letter"]).await.unwrap();
    let options = json!({ "max_height": 720, "title": "-配信", "without_tags": ["切り抜き"] });
    let tag = request(&old, json!({ "url": tag_url("KEPT_3"), "options": options })).await;
    until_stored(&old, &video(2)).await;
    until_stored(&old, &video(3)).await;
    let paused = request(&old, json!({ "url": tag_url("PAUSED_0") })).await;
    old.post(&paused, &json!({ "stand": "paused" })).await.unwrap().error_for_status().unwrap();
    request(&old, json!({ "url": "https://www.nicovideo.jp/watch/sm30003" })).await;
    let measure = json!({ "kind": "video", "id": "niconico:sm30002", "action": "take-down", "reason": "A claim", "tell": true });
    old.post("/api/v1/measures", &measure).await.unwrap().error_for_status().unwrap();
    let options = old.get_as_admin(&tag).await.unwrap()["options"].take();
    // The mirror would wait for a revision that the source announces just before it stops.
    until_idle_except(&old, &["paused"]).await.unwrap();

    let group = create(&heir, &["New", "--public"]).await;
    let link = link_of(&old, "Old").await;
    let path = format!("/api/v1/groups/{group}/mirrors/takeover");
    assert_eq!(refusal(&heir, &path, json!({ "source": link })).await, "bad-mirror");
    heir.cli_json(&["group", "mirror", &link]).await.unwrap();
    let is_copied = async || {
        let progress = mirrors(&heir, "New").await["sources"][0].take();
        Ok(progress["mirrored"] == 1 && progress["withheld"] == 1)
    };
    heir.until("the mirror is complete", is_copied).await.unwrap();
    old.stop().await.unwrap();
    fixture.grow("KEPT_3", 1);

    let preview = heir.cli_json(&["group", "mirror", "Old", "--take-over", "--dry-run"]).await.unwrap();
    let figures = ["/copied/videos", "/to_copy/videos", "/withheld", "/rejections", "/takedowns"];
    assert_eq!(figures.map(|figure| preview.pointer(figure).unwrap().as_u64()), [1, 0, 1, 2, 1].map(Some));
    assert!(preview["to_download"]["videos"].as_u64() >= Some(1), "{preview}");
    assert_eq!(requests(&heir, &group).await, [] as [Value; 0]);
    let is_offered = async |node: &Node| {
        let page = Browser::admin(node).await.get("/overview").await.text().await.unwrap();
        page.contains("has been silent")
    };
    assert!(!is_offered(&heir).await);
    clock::restart_with_own_clock(&mut heir).await.unwrap();
    clock::set(heir.data(), 31 * 86_400).unwrap();
    assert!(is_offered(&heir).await);
    clock::set(heir.data(), 0).unwrap();
    heir.stop().await.unwrap();
    heir.restart().await.unwrap();

    let browser = Browser::admin(&heir).await;
    let form = format!("/groups/{group}/take-over");
    assert!(browser.form(&form, &[("source", link.as_str())]).await.text().await.unwrap().contains("KEPT_3"));
    browser.form(&form, &[("source", link.as_str()), ("confirmed", "true")]).await;
    // A node that joins during a download can keep showing that download as running.
    until_stored(&heir, &video(4)).await;
    until_idle_except(&heir, &["paused"]).await.unwrap();
    let (newcomer, _newcomer_dir) = start(&fixture).await;
    join(&newcomer, &heir, "New").await;
    for number in [3, 4] {
        until_stored(&newcomer, &video(number)).await;
    }
    let taken = requests(&newcomer, &group).await;
    let find = |name: &str| taken.iter().find(|request| request["url"] == tag_url(name)).unwrap();
    assert_eq!((taken.len(), &find("KEPT_3")["options"]), (2, &options));
    assert_eq!(find("PAUSED_0")["stand"], "paused");
    for node in [&heir, &newcomer] {
        until_idle_except(node, &["paused"]).await.unwrap();
        assert_eq!(Browser::visitor(node).get(&video(4)).await.status(), StatusCode::OK);
    }
    assert_eq!([1, 2, 3, 4].map(|number| fixture.served(&format!("sm3000{number}"))), [0, 1, 1, 1]);

    check_copied_video(&fixture, &heir, &newcomer).await;

    heir.cli_json(&["unfollow", &tag_url("KEPT_3")]).await.unwrap();
    // A subscription without its mark would count as the admin's own, and get its cookies.
    heir.stop().await.unwrap();
    std::fs::remove_dir_all(heir.data().join("db")).unwrap();
    heir.cli_json(&["rebuild"]).await.unwrap();
    heir.restart().await.unwrap();
    old.restart().await.unwrap();
    heir.post("/api/v1/nodes", &json!({ "address": old.address().await.unwrap() })).await.unwrap();
    let mut repeated = Value::Null;
    let has_entries = async || {
        repeated = heir.cli_json(&["group", "mirror", "Old", "--take-over"]).await?;
        Ok(true)
    };
    heir.until("the entries of the source are back", has_entries).await.unwrap();
    assert_eq!(
        [&repeated["subscriptions"], &repeated["rejections"], &repeated["takedowns"]],
        [&json!([]), &json!(0), &json!(0)]
    );
}

#[tokio::test]
async fn interrupted_takeover_of_a_private_source_copies_its_videos_and_obeys_a_revocation() {
    let fixture = fixture().await.unwrap();
    let (old, _old_dir) = start(&fixture).await;
    let (mut heir, _heir_dir) = start(&fixture).await;
    create(&old, &["Old", "--private"]).await;
    old.cli_json(&["follow", &tag_url("KEPT_1"), "--all"]).await.unwrap();
    old.cli_json(&["follow", &tag_url("OTHER_0"), "--all"]).await.unwrap();
    until_stored(&old, &video(1)).await;
    import(&old, "Old", &[("sm1", "Imported", &["VOCALOID"])]).await;
    join(&heir, &old, "Old").await;
    let group = create(&heir, &["New", "--private"]).await;
    // Without space, the subscription lists the video before the mirror has copied it.
    heir.cli_json(&["group", "budget", "New", "--set", "1B"]).await.unwrap();
    let consent = ["group", "consent", &group, "--group", "Old"];
    old.cli_json(&consent).await.unwrap();
    let mirror = ["group", "mirror", "Old", "--group", "New"];
    let limited = [&mirror[..], &["--tag", "KEPT_1", "--tag", "VOCALOID"]].concat();
    heir.until("the consent has arrived", async || Ok(heir.cli_json(&limited).await.is_ok())).await.unwrap();
    let waits = async || Ok(mirrors(&heir, "New").await["sources"][0]["waiting"] == 2);
    heir.until("the videos are offered", waits).await.unwrap();

    let take_over = [&mirror[..], &["--take-over"]].concat();
    let has_started =
        heir.until("the takeover starts", async || Ok(heir.log().contains("started the takeover")));
    tokio::select! {
        done = heir.cli_json(&take_over) => drop(done.unwrap()),
        started = has_started => started.unwrap(),
    }
    heir.kill().await.unwrap();
    heir.restart().await.unwrap();
    let is_listed = async || Ok(requests(&heir, &group).await.iter().any(|request| request["count"] == 1));
    heir.until("the subscription has listed its video", is_listed).await.unwrap();
    heir.cli_json(&["group", "budget", "New", "--set", "1GB"]).await.unwrap();
    let is_copied = async || Ok(mirrors(&heir, "New").await["sources"][0]["mirrored"] == 2);
    heir.until("the videos are copied", is_copied).await.unwrap();
    assert_eq!(fixture.served("sm30001"), 1);
    let repeated = heir.cli_json(&take_over).await.unwrap();
    assert_eq!(repeated["subscriptions"], json!([{ "url": tag_url("OTHER_0"), "state": "outside-mirror" }]));

    heir.cli_json(&["follow", &tag_url("LATER_0"), "--all"]).await.unwrap();
    request(&heir, json!({ "url": tag_url("SCRIPT_0") })).await;
    assert_eq!(requests(&heir, &group).await.len(), 3, "the new group is the default");

    let (friend, _friend_dir) = start(&fixture).await;
    let imported = "/api/v1/videos/niconico%3Asm1";
    join(&friend, &heir, "New").await;
    until_stored(&friend, imported).await;
    old.cli_json(&[&consent[..], &["--revoke"]].concat()).await.unwrap();
    until_unknown(&friend, imported).await;
    let path = format!("/api/v1/groups/{group}/mirrors/takeover");
    let source = heir.group("Old").await.unwrap()["id"].take();
    assert_eq!(refusal(&heir, &path, json!({ "source": source })).await, "no-consent");
}

#[tokio::test]
async fn videos_that_the_source_has_not_approved_stay_hidden() {
    let fixture = fixture().await.unwrap();
    let (old, _old_dir) = start(&fixture).await;
    let (heir, _heir_dir) = start(&fixture).await;
    create(&old, &["Old", "--public"]).await;
    old.cli_json(&["group", "policy", "Old", "--show", "always"]).await.unwrap();
    old.cli_json(&["follow", &tag_url("KEPT_2"), "--all"]).await.unwrap();
    until_stored(&old, &video(1)).await;
    until_stored(&old, &video(2)).await;
    old.cli_json(&["approve", "niconico:sm30001", "--fetched"]).await.unwrap();
    // The author of the captures takes over, so a subscription could share them without the mirror.
    let group = create(&old, &["New", "--public"]).await;
    old.cli_json(&["group", "budget", "New", "--set", "1B"]).await.unwrap();
    old.cli_json(&["group", "mirror", "Old", "--group", "New"]).await.unwrap();
    let summary = old.cli_json(&["group", "mirror", "Old", "--group", "New", "--take-over"]).await.unwrap();
    assert_eq!((&summary["adds_approval"], &summary["rejections"]), (&json!(true), &json!(1)));
    let is_listed = async || Ok(requests(&old, &group).await.iter().any(|request| request["count"] == 2));
    old.until("the subscription has listed its videos", is_listed).await.unwrap();
    old.cli_json(&["group", "budget", "New", "--set", "1GB"]).await.unwrap();

    join(&heir, &old, "New").await;
    until_stored(&heir, &video(1)).await;
    for node in [&old, &heir] {
        until_idle(node).await.unwrap();
        let is_shown = async || Ok(Browser::visitor(node).get(&video(1)).await.status().is_success());
        node.until("the approved video is shown", is_shown).await.unwrap();
    }
    assert_eq!(Browser::visitor(&old).get(&video(2)).await.status(), StatusCode::FORBIDDEN);
    assert!(heir.get_as_admin(&video(2)).await.is_ok_and(|video| video["held"] != "whole"));
    assert_eq!([1, 2].map(|number| fixture.served(&format!("sm3000{number}"))), [1, 1]);
}

#[tokio::test]
async fn takeover_copies_both_versions_of_a_cut_video() {
    let fixture = fixture().await.unwrap();
    let (mut old, _old_dir) = start(&fixture).await;
    let (heir, _heir_dir) = start(&fixture).await;
    let path = "/api/v1/videos/fixtube%3Afxt1";
    let count_captures = async |node: &Node| {
        anyhow::Ok(node.get_as_admin(path).await?["captures"].as_array().map_or(0, Vec::len))
    };
    create(&old, &["Old", "--public"]).await;
    let link = format!("{}/fixtube/watch/fxt1", fixture.site());
    old.cli_json(&["archive", &link, "--group", "Old", "--wait"]).await.unwrap();
    until_idle(&old).await.unwrap();
    fixture.shorten("fxt1");
    old.post(&format!("{path}/look"), &json!({})).await.unwrap().error_for_status().unwrap();
    old.until("the cut version is archived", async || Ok(count_captures(&old).await? == 2)).await.unwrap();
    until_idle(&old).await.unwrap();

    create(&heir, &["New", "--public"]).await;
    heir.cli_json(&["group", "mirror", &link_of(&old, "Old").await]).await.unwrap();
    until_mirrored(&heir, "New", 1).await;
    let summary = heir.cli_json(&["group", "mirror", "Old", "--take-over"]).await.unwrap();
    assert_eq!(summary["to_copy"]["videos"], 1, "{summary}");
    heir.until("both versions are copied", async || Ok(count_captures(&heir).await? == 4)).await.unwrap();
    until_mirrored(&heir, "New", 1).await;
    old.stop().await.unwrap();
    until_idle(&heir).await.unwrap();
    assert_eq!(count_captures(&heir).await.unwrap(), 4, "no version is copied twice");
}

/// The heir has the third video only from its mirror.
async fn check_copied_video(fixture: &Fixture, heir: &Node, newcomer: &Node) {
    fixture.remake("sm30003");
    heir.post(&format!("{}/look", video(3)), &json!({})).await.unwrap().error_for_status().unwrap();
    let has_news = async || {
        Ok(newcomer.get_as_admin(&video(3)).await?["title"]
            .as_str()
            .is_some_and(|title| title.ends_with('改')))
    };
    newcomer.until("a copied video gets the news of its site", has_news).await.unwrap();
}

async fn start(fixture: &Fixture) -> (Node, TempDir) {
    node_with_niconico_settings(fixture, &fixture.proxy(), "requests_per_minute = 0").await
}

/// Creates a group, and returns its ID.
async fn create(node: &Node, arguments: &[&str]) -> String {
    let group = node.cli_json(&[&["group", "create"], arguments].concat()).await.unwrap();
    group["id"].as_str().unwrap().to_owned()
}

/// Adds a request to the default group, and returns its path.
async fn request(node: &Node, body: Value) -> String {
    let response = node.post("/api/v1/requests", &body).await.unwrap().error_for_status().unwrap();
    format!("/api/v1/requests/{}", response.json::<Value>().await.unwrap()["id"].as_str().unwrap())
}

async fn requests(node: &Node, group: &str) -> Vec<Value> {
    let all = node.get_as_admin("/api/v1/requests").await.unwrap();
    all["items"].as_array().unwrap().iter().filter(|request| request["group"] == group).cloned().collect()
}

/// The path of a tag's video, counted from its oldest.
fn video(number: u32) -> String {
    format!("/api/v1/videos/niconico%3Asm3000{number}")
}
