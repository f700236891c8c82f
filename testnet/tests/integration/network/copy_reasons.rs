//! A group counts its own copies and recovers from anybody, and each reason to keep a copy stands alone.

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::until_idle,
};
use reqwest::{Method, StatusCode};
use serde_json::json;

use super::group_mirrors::{founder, import, join, link_of, until_mirrored, until_stored, until_unknown};
use crate::storage::encrypted::{pair, save_phrase};
use crate::support::{
    client::Browser,
    groups::{home_node, until_reports_agree},
    home_nodes::Clip,
    html::ReadHtml,
    sites::node_with_niconico_settings,
};

const TAGGED: &str = "/api/v1/videos/niconico%3Asm1";
const OTHER: &str = "/api/v1/videos/niconico%3Asm2";

#[tokio::test]
async fn a_lost_video_is_reported_and_returns_from_a_mutual_mirror() {
    let fixture = fixture().await.unwrap();
    let (one, mut two) =
        (founder(&fixture, "One", &["--public"]).await, founder(&fixture, "Two", &["--public"]).await);
    let mut holder = home_node(&fixture, "holder").await;
    join(&holder, &one, "One").await;
    one.cli_json(&["group", "policy", "One", "--copies", "0"]).await.unwrap();
    let clip = Clip::import(&holder, &fixture, "wedding", &["--group", "One"]).await;
    one.cli_json(&["group", "mirror", &link_of(&two, "Two").await, "--group", "One"]).await.unwrap();
    two.cli_json(&["group", "mirror", &link_of(&one, "One").await, "--group", "Two"]).await.unwrap();
    until_mirrored(&two, "Two", 1).await;
    let knows_copy =
        async || Ok(one.get_as_admin(&clip.path).await?["captures"].as_array().unwrap().len() == 2);
    one.until("the source knows the mirror's capture", knows_copy).await.unwrap();
    until_reports_agree(&one, &holder, "One").await;
    assert_eq!(one.get_as_admin(&clip.path).await.unwrap()["plan"]["copies"], 1);

    let id = holder.id().await.unwrap();
    two.stop().await.unwrap();
    holder.stop().await.unwrap();
    one.cli_json(&["group", "remove", &id, "--group", "One", "--force"]).await.unwrap();
    clip.until(&one, "safety", "lost").await;
    two.restart().await.unwrap();
    clip.until(&one, "held", "whole").await;
}

#[tokio::test]
async fn a_newcomer_does_not_download_a_video_that_the_lone_founder_has_deleted() {
    let fixture = fixture().await.unwrap();
    let start =
        async || node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let ((mut founder, _founder_dir), (newcomer, _newcomer_dir)) = (start().await, start().await);
    founder.cli_json(&["group", "create", "Club", "--public"]).await.unwrap();
    founder.cli_json(&["archive", "https://www.nicovideo.jp/watch/sm9", "--group", "Club"]).await.unwrap();
    until_stored(&founder, "/api/v1/videos/niconico%3Asm9").await;
    until_idle(&founder).await.unwrap();
    founder.cli_json(&["delete", "niconico:sm9", "--reason", "a test", "--force", "--yes"]).await.unwrap();
    // It then no longer tells the newcomer that the request was fulfilled.
    founder.stop().await.unwrap();
    founder.restart().await.unwrap();

    join(&newcomer, &founder, "Club").await;
    let is_listed = async || Ok(newcomer.get_as_admin("/api/v1/requests").await?["items"][0]["count"] == 1);
    newcomer.until("the newcomer has repeated the request", is_listed).await.unwrap();
    until_idle(&newcomer).await.unwrap();
    assert_eq!(fixture.served("sm9"), 1);
}

#[tokio::test]
async fn a_source_cannot_hide_a_video_that_the_mirror_has_requested() {
    let fixture = fixture().await.unwrap();
    let start =
        async || node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let ((source, _source_dir), (node, _node_dir)) = (start().await, start().await);
    let (url, path) = ("https://www.nicovideo.jp/watch/sm9", "/api/v1/videos/niconico%3Asm9");
    source.archive(url).await.unwrap();
    let group = source.get_as_admin(path).await.unwrap()["groups"][0].as_str().unwrap().to_owned();
    import(&source, &group, &[("sm1", "Tagged", &[])]).await;
    node.cli_json(&["group", "create", "Mirror", "--public"]).await.unwrap();
    node.cli_json(&["group", "mirror", &link_of(&source, &group).await, "--group", "Mirror"]).await.unwrap();
    until_mirrored(&node, "Mirror", 2).await;
    node.cli_json(&["archive", url, "--group", "Mirror"]).await.unwrap();
    until_idle(&node).await.unwrap();

    for id in ["niconico:sm9", "niconico:sm1"] {
        let measure =
            json!({ "kind": "video", "id": id, "action": "hide", "reason": "A test", "tell": true });
        source.post("/api/v1/measures", &measure).await.unwrap().error_for_status().unwrap();
    }
    let is_hidden = async || Ok(Browser::visitor(&node).get(TAGGED).await.status().is_client_error());
    node.until("the video that is only mirrored is hidden", is_hidden).await.unwrap();
    assert_eq!(Browser::visitor(&node).get(path).await.status(), StatusCode::OK);
}

#[tokio::test]
async fn a_withdrawn_video_is_a_leftover_until_the_admin_keeps_it() {
    let fixture = fixture().await.unwrap();
    let (source, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let (node, path) = (founder(&fixture, "Mirror", &["--public"]).await, "/api/v1/videos/niconico%3Asm9");
    source.archive("https://www.nicovideo.jp/watch/sm9").await.unwrap();
    let link = source.cli_json(&["group", "link"]).await.unwrap()["link"].as_str().unwrap().to_owned();
    node.cli_json(&["group", "mirror", &link, "--group", "Mirror"]).await.unwrap();
    until_mirrored(&node, "Mirror", 1).await;
    source.cli_json(&["audience", "niconico:sm9", "--household"]).await.unwrap();

    let has_counts = async |leftovers: u64, total: u64| {
        let safety = node.get_as_admin("/api/v1/safety").await?;
        Ok(safety["leftovers"] == leftovers && safety["total"] == total)
    };
    node.until("the video is a leftover", async || has_counts(1, 0).await).await.unwrap();
    let video = node.get_as_admin(path).await.unwrap();
    assert!(video["held"] == "whole" && video["safety"].is_null(), "{video}");
    assert_eq!(video["plan"]["reasons"], json!(["leftover"]));
    let admin = Browser::admin(&node).await;
    let lists = async |page: &str| admin.get(page).await.html().await.contains("/watch/niconico%3Asm9");
    assert!(!lists("/").await && lists("/overview?state=leftover").await);

    admin.form("/safety", &[("do", "keep"), ("video", "niconico:sm9")]).await;
    node.until("the video is this household's", async || has_counts(0, 1).await).await.unwrap();
    assert!(lists("/").await && !lists("/overview?state=leftover").await);
}

#[tokio::test]
async fn the_end_of_a_public_mirror_spares_a_favourite() {
    let fixture = fixture().await.unwrap();
    let (_source, node) = source_and_mirror(&fixture).await;
    let viewer = Browser::invited(&node, "ada", "viewer").await;
    let added = viewer.send(Method::PUT, "/api/v1/account/favourites/niconico%3Asm1", &json!({})).await;
    assert!(added.status().is_success(), "{}", added.text().await.unwrap());
    let end = ["group", "mirror", "Source", "--group", "Mirror", "--end", "--last-copies"];
    node.cli_json(&end).await.unwrap();
    let is_gone = async || Ok(!node.get_as_admin(OTHER).await.is_ok_and(|video| video["held"] == "whole"));
    node.until("the other video is deleted", is_gone).await.unwrap();
    until_stored(&node, TAGGED).await;
}

#[tokio::test]
async fn a_deletion_and_a_take_back_do_not_lose_a_file_that_two_members_added() {
    let fixture = fixture().await.unwrap();
    let (first, second) =
        (founder(&fixture, "Club", &["--public"]).await, home_node(&fixture, "second").await);
    join(&second, &first, "Club").await;
    let clip = Clip::import(&first, &fixture, "wedding", &["--group", "Club"]).await;
    Clip::import(&second, &fixture, "wedding", &["--group", "Club"]).await;
    let other = Clip::import(&first, &fixture, "concert", &["--group", "Club"]).await;
    until_stored(&second, &other.path).await;
    let is_safe = async || Ok(second.get_as_admin(&clip.path).await?["safety"] == "safe");
    second.until("both members have the file", is_safe).await.unwrap();
    until_idle(&second).await.unwrap();

    // The first member also needs the capture of the second, which safety does not wait for.
    let is_deleted =
        async || Ok(second.cli_json(&["delete", &clip.id, "--reason", "space", "--yes"]).await.is_ok());
    second.until("the other copy permits the deletion", is_deleted).await.unwrap();
    for id in [&clip.id, &other.id] {
        first.cli_json(&["audience", id, "--household"]).await.unwrap();
    }
    until_unknown(&second, &other.path).await;
    assert_ne!(second.get_as_admin(&clip.path).await.unwrap()["safety"], "lost");
}

#[tokio::test]
async fn a_household_import_of_a_mirrored_file_has_its_own_encrypted_copy() {
    let fixture = fixture().await.unwrap();
    let (source, member) =
        (founder(&fixture, "Source", &["--public"]).await, home_node(&fixture, "member").await);
    join(&member, &source, "Source").await;
    let clip = Clip::import(&source, &fixture, "wedding", &["--group", "Source"]).await;
    let (node, _friend) = pair(&fixture).await;
    save_phrase(&node).await;
    node.cli_json(&["group", "create", "Mirror", "--public"]).await.unwrap();
    node.cli_json(&["group", "mirror", &link_of(&source, "Source").await, "--group", "Mirror"])
        .await
        .unwrap();
    until_mirrored(&node, "Mirror", 1).await;
    Clip::import(&node, &fixture, "wedding", &["--household"]).await;
    let is_safe = async |captures: usize| {
        let video = node.get_as_admin(&clip.path).await?;
        Ok(video["captures"].as_array().unwrap().len() <= captures
            && video["safety"] == "safe"
            && video["plan"]["copies"] == 2)
    };
    node.until("the encrypted copy counts", async || is_safe(3).await).await.unwrap();
    source.cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
    node.until("the import alone is safe", async || is_safe(1).await).await.unwrap();
}

/// A public group with two videos, and a node that mirrors it.
async fn source_and_mirror(fixture: &Fixture) -> (Node, Node) {
    let (source, node) =
        (founder(fixture, "Source", &["--public"]).await, founder(fixture, "Mirror", &["--public"]).await);
    import(&source, "Source", &[("sm1", "Tagged", &[]), ("sm2", "Other", &[])]).await;
    let link = link_of(&source, "Source").await;
    node.cli_json(&["group", "mirror", &link, "--group", "Mirror"]).await.unwrap();
    until_mirrored(&node, "Mirror", 2).await;
    until_idle(&node).await.unwrap();
    (source, node)
}
