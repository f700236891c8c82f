//! An admin blocks videos in a group. Members and mirrors follow, and members free the space later.

use horahora_testnet::{
    chaos::clock::{restart_with_own_clock, set},
    cluster::{Node, fixture},
    fixture::Fixture,
};
use reqwest::StatusCode;
use serde_json::json;

use super::group_mirrors::{founder, import, join, link_of, refusal, until_mirrored, until_stored};
use crate::support::{
    client::Browser,
    groups::home_node,
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    terminal::in_terminal,
};

const CLUB: &str = "Club";
const DAY_S: i64 = 86_400;

fn api(id: &str) -> String {
    format!("/api/v1/videos/niconico%3A{id}")
}

fn watch(id: &str) -> String {
    format!("/watch/niconico%3A{id}")
}

/// The admin and a member of a public group, who both store these videos of the admin.
async fn club(fixture: &Fixture, videos: &[(&str, &str, &[&str])]) -> (Node, Node) {
    let (admin, member) = tokio::join!(founder(fixture, CLUB, &["--public"]), home_node(fixture, "member"));
    join(&member, &admin, CLUB).await;
    import(&admin, CLUB, videos).await;
    for (id, ..) in videos {
        until_stored(&member, &api(id)).await;
    }
    (admin, member)
}

async fn until_shown(nodes: &[&Node], ids: &[&str], is_shown: bool) {
    for (node, id) in nodes.iter().flat_map(|node| ids.iter().map(move |id| (node, id))) {
        let has_state =
            async || Ok(Browser::visitor(node).get(&api(id)).await.status().is_success() == is_shown);
        node.until(&format!("{id} is shown: {is_shown}"), has_state).await.unwrap();
    }
}

/// The output of a command, including its errors.
async fn output(node: &Node, args: &[&str]) -> String {
    let output = node.cli(args).await.unwrap();
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

#[track_caller]
fn assert_has(text: impl ToString, parts: &[&str]) {
    let text = text.to_string();
    for part in parts {
        assert!(text.contains(part), "{part} is missing in {text}");
    }
}

#[tokio::test]
async fn block_reaches_members_with_identical_files_and_can_be_undone() {
    let fixture = fixture().await.unwrap();
    // Equal titles give equal files.
    let videos: [(_, _, &[&str]); 4] =
        [("sm1", "Junk", &[]), ("sm2", "Junk", &[]), ("sm3", "Clip", &["Clips"]), ("sm4", "Kettle", &[])];
    let (admin, member) = club(&fixture, &videos).await;
    let (both, browser) = ([&admin, &member], Browser::admin(&admin).await);
    let group = admin.group(CLUB).await.unwrap()["id"].as_str().unwrap().to_owned();

    assert_has(output(&admin, &["block", "sm1"]).await, &["the reason is missing"]);
    assert_eq!(refusal(&admin, "/api/v1/blocks", json!({ "videos": ["niconico:sm1"] })).await, "bad-block");
    assert_has(
        output(&member, &["block", "sm1", "--reason=does-not-belong"]).await,
        &["no admin of a group"],
    );
    assert_has(output(&admin, &["block", "sm1", "--undo"]).await, &["neither blocked nor rejected"]);
    let by_link = ["block", "--creator=https://www.nicovideo.jp/user/12", "--reason=does-not-belong"];
    assert_has(output(&admin, &by_link).await, &["is not a creator ID"]);
    assert_has(browser.get(&watch("sm1")).await.html().await, &["Block in Club"]);
    let page = Browser::admin(&member).await.get(&watch("sm1")).await.html().await;
    assert!(page.contains("Block for viewers") && !page.contains("Block in Club"), "{page}");

    let form = browser.form("/blocks/new", &[("video", "niconico:sm1")]).await.html().await;
    assert_has(form, &["Block in Club", "name=\"identical\" value=\"niconico:sm2\" checked"]);
    let fields = [
        ("video", "niconico:sm1"),
        ("identical", "niconico:sm2"),
        ("reason", "does-not-belong"),
        ("note", "a stream"),
    ];
    assert_eq!(browser.form("/blocks", &fields).await.status(), StatusCode::SEE_OTHER);
    until_shown(&both, &["sm1", "sm2"], false).await;
    let page = Browser::visitor(&member).get(&watch("sm1")).await.html().await;
    assert_has(page, &["This video is blocked", "does not belong in the group", "a stream"]);
    let page = Browser::admin(&member).await.get("/overview").await.html().await;
    assert!(
        page.contains("Blocked videos, which are not counted: 2") && !page.contains("Free this space"),
        "{page}"
    );
    assert_has(
        browser.get("/settings?section=logs&log=moderation").await.html().await,
        &["blocked Junk, Junk in Club"],
    );
    assert_has(browser.get(&watch("sm1")).await.html().await, &["Blocked in Club", "Undo the block"]);
    browser.form("/blocks/undo", &[("group", group.as_str()), ("video", "niconico:sm1")]).await;
    admin.cli_json(&["block", "sm2", "--undo"]).await.unwrap();
    until_shown(&both, &["sm1", "sm2"], true).await;
    let effect = admin.cli_json(&["block", "sm2", "--reason=must-not-be-shown"]).await.unwrap();
    assert_eq!((&effect["group"], &effect["identical"][0]["id"]), (&json!(group), &json!("niconico:sm1")));
    until_shown(&both, &["sm1", "sm2"], false).await;

    assert_has(browser.get("/search?q=tag:Clips").await.html().await, &["/blocks/new?tag=clips"]);
    assert_has(browser.get("/blocks/new?tag=clips").await.html().await, &["the group has already: 1"]);
    let tag = ["block", "--tag=clips", "--reason=does-not-belong"];
    assert_has(output(&admin, &tag).await, &["Earlier videos that stay: 1"]);
    until_shown(&both, &["sm3"], true).await;
    assert_has(in_terminal(&admin, &tag.join(" "), "y").await, &["Earlier videos that are blocked too: 1"]);
    until_shown(&both, &["sm3"], false).await;
    assert_has(output(&member, &["block"]).await, &["--tag clips  all videos", "niconico:sm2  Junk"]);
    assert_has(browser.get("/blocks").await.html().await, &["in effect: 3", "All videos tagged clips"]);
    admin.cli_json(&["block", "--tag=Clips", "--undo"]).await.unwrap();
    until_shown(&both, &["sm3", "sm4"], true).await;

    // A moderator undoes its own rejection, but no block.
    let moderator = Browser::invited(&admin, "mod", "moderator").await;
    for (ruling, video, status) in [
        ("refused", "niconico:sm4", StatusCode::SEE_OTHER),
        ("approved", "niconico:sm4", StatusCode::SEE_OTHER),
        ("approved", "niconico:sm2", StatusCode::FORBIDDEN),
    ] {
        let fields = [("do", ruling), ("group", group.as_str()), ("video", video)];
        assert_eq!(moderator.form("/moderate", &fields).await.status(), status, "{ruling} {video}");
    }

    // A member's approval does not lift a block, and neither does the member's later promotion.
    assert_has(output(&member, &["approve", "sm2", "--group", CLUB]).await, &["1 of 1 stay rejected"]);
    admin.cli_json(&["group", "role", &member.id().await.unwrap(), "admin", "--group", CLUB]).await.unwrap();
    let is_admin = async || Ok(member.group(CLUB).await?["role"] == "admin");
    member.until("the member is an admin", is_admin).await.unwrap();
    assert_has(output(&member, &["block"]).await, &["niconico:sm2  Junk"]);
    member.cli_json(&["block", "sm2", "--undo"]).await.unwrap();
    until_shown(&both, &["sm2"], true).await;
}

#[tokio::test]
async fn rejections_ask_about_earlier_videos_and_uploaders_are_told() {
    let fixture = fixture().await.unwrap();
    let (admin, member) =
        club(&fixture, &[("sm1", "Clip", &["clips"]), ("sm2", "Stream", &["streams"])]).await;
    let (both, browser) = ([&admin, &member], Browser::admin(&admin).await);
    let group = admin.group(CLUB).await.unwrap()["id"].as_str().unwrap().to_owned();
    admin.cli_json(&["group", "policy", CLUB, "--approve=always"]).await.unwrap();
    let has_rule = async || Ok(member.cli_json(&["group", "policy", CLUB]).await?["approve"] == "always");
    member.until("the member has the rule", has_rule).await.unwrap();

    assert_has(output(&member, &["approve", "sm1", "--refuse"]).await, &["still shows 1 video", "no admin"]);
    let refuse = ["approve", "--tag=clips", "--refuse"];
    assert_has(
        output(&member, &[&refuse[..], &["--earlier=yes"]].concat()).await,
        &["Only an admin of Club"],
    );
    assert_has(output(&admin, &refuse).await, &["still shows 1 video", "--earlier yes"]);
    assert_has(in_terminal(&admin, &refuse.join(" "), "y").await, &["Block those too?", "Done."]);
    let fields = [("do", "refused"), ("group", group.as_str()), ("tag", "streams")];
    assert_has(browser.form("/moderate", &fields).await.html().await, &["still shows: 1", "Block them too"]);
    browser.form("/moderate", &[&fields[..], &[("earlier", "yes")]].concat()).await;
    until_shown(&both, &["sm1", "sm2"], false).await;

    let (shared, kept) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    write_audio_folder(shared.path(), &[("sm3", "Late clip", &["clips"])]).await;
    let imported = output(&member, &["import", shared.path().to_str().unwrap(), "--group", CLUB]).await;
    assert_has(imported, &["rejected by the group, so it stays in the household: Late clip"]);
    assert_has(output(&member, &["audience", "sm3"]).await, &["Club has rejected", "Only your household"]);
    let page = Browser::admin(&member).await.get(&watch("sm3")).await.html().await;
    assert_has(page, &["Club has rejected this video, so it stays on this node"]);
    write_audio_folder(kept.path(), &[("sm4", "Home clip", &["clips"])]).await;
    member.cli_json(&["import", kept.path().to_str().unwrap(), "--household"]).await.unwrap();
    let added = output(&member, &["group", "add-videos", CLUB, "--household", "--personal=yes"]).await;
    assert!(added.contains("has rejected these videos") && !added.contains("Added"), "{added}");

    admin.cli_json(&["group", "policy", CLUB, "--show=always"]).await.unwrap();
    import(&admin, CLUB, &[("sm5", "Waiting", &[])]).await;
    let ended = output(&admin, &["group", "policy", CLUB, "--show=never"]).await;
    assert_has(ended, &["become visible: 1. Rejected videos stay hidden."]);
    until_shown(&both, &["sm5"], true).await;
    until_shown(&both, &["sm3", "sm4"], false).await;
}

#[tokio::test]
async fn only_the_second_reason_reaches_a_mirror() {
    let fixture = fixture().await.unwrap();
    let (source, mirror) =
        tokio::join!(founder(&fixture, CLUB, &["--public"]), founder(&fixture, "Mirror", &["--public"]));
    import(&source, CLUB, &[("sm1", "Off topic", &["junk"]), ("sm2", "Unlawful", &[])]).await;
    mirror.cli_json(&["group", "mirror", &link_of(&source, CLUB).await, "--group", "Mirror"]).await.unwrap();
    until_mirrored(&mirror, "Mirror", 2).await;

    source.cli_json(&["block", "sm1", "--reason=does-not-belong"]).await.unwrap();
    source.cli_json(&["block", "sm2", "--reason=must-not-be-shown"]).await.unwrap();
    // The entries of one feed arrive in their order.
    until_shown(&[&source, &mirror], &["sm2"], false).await;
    until_shown(&[&source], &["sm1"], false).await;
    assert!(mirror.play_through(&mirror.get(&api("sm1")).await.unwrap()).await.unwrap() > 0);
    source.cli_json(&["block", "sm2", "--undo"]).await.unwrap();
    until_shown(&[&source, &mirror], &["sm2"], true).await;

    // A takeover leaves the mirror its videos, and keeps further ones of a blocked tag out.
    source.cli_json(&["block", "--tag", "junk", "--reason=does-not-belong", "--earlier=yes"]).await.unwrap();
    let take_over = ["group", "mirror", CLUB, "--group", "Mirror", "--take-over"];
    let has_block =
        async || Ok(mirror.cli_json(&[&take_over[..], &["--dry-run"]].concat()).await?["rejections"] == 1);
    mirror.until("the block of the tag has arrived", has_block).await.unwrap();
    mirror.cli_json(&take_over).await.unwrap();
    import(&mirror, "Mirror", &[("sm3", "More junk", &["junk"])]).await;
    until_shown(&[&mirror], &["sm3"], false).await;
    until_shown(&[&mirror], &["sm1", "sm2"], true).await;
}

#[tokio::test]
async fn freeing_spares_kept_copies_and_own_imports_and_asks_about_last_copies() {
    let fixture = fixture().await.unwrap();
    let videos: [(_, _, &[&str]); 3] = [("sm1", "Spare", &[]), ("sm2", "Kept", &[]), ("sm3", "Last", &[])];
    let (mut admin, mut member) = club(&fixture, &videos).await;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm4", "Own", &[])]).await;
    import_folder(&member, dir.path(), Some(CLUB)).await;
    until_stored(&admin, &api("sm4")).await;
    member.cli_json(&["keep", "sm2", "--wait"]).await.unwrap();
    admin
        .cli_json(&["block", "--creator=niconico/12", "--earlier=yes", "--reason=must-not-be-shown"])
        .await
        .unwrap();
    until_shown(&[&admin, &member], &["sm1", "sm2", "sm3", "sm4"], false).await;
    admin.cli_json(&["delete", "sm3", "--yes", "--force"]).await.unwrap();
    assert_has(output(&member, &["delete", "--blocked", "--yes"]).await, &["Nothing to free"]);

    for node in [&mut admin, &mut member] {
        restart_with_own_clock(node).await.unwrap();
        set(node.data(), 31 * DAY_S).unwrap();
        node.restart().await.unwrap();
    }
    let browser = Browser::admin(&member).await;
    assert_has(
        browser.get("/overview").await.html().await,
        &["Blocked videos on this node: 2 (", "Free this space"],
    );
    let has_one_last_copy = async || {
        let selection =
            member.post("/api/v1/selections", &json!({ "action": "delete", "blocked": true })).await?;
        Ok(selection.json::<serde_json::Value>().await?["last_copies"] == 1)
    };
    member.until("the admin's copy counts", has_one_last_copy).await.unwrap();
    let freed = output(&member, &["delete", "--blocked", "--yes"]).await;
    assert_has(freed, &["Deleted 1 video", "Not deleted: 1 video. No other member"]);

    let response = browser.form("/selection", &[("do", "delete"), ("blocked", "yes")]).await;
    let path = response.headers()["location"].to_str().unwrap().to_owned();
    assert_has(browser.get(&path).await.html().await, &["Last", "name=\"last_copies\""]);
    browser.form(&path, &[("do", "start"), ("reason", "blocked"), ("last_copies", "yes")]).await;
    let is_freed = async || Ok(!browser.get("/overview").await.text().await?.contains("Free this space"));
    member.until("the offer has ended", is_freed).await.unwrap();
    for (id, is_stored) in [("sm1", false), ("sm2", true), ("sm3", false), ("sm4", true)] {
        let has_state = async || Ok((member.get_as_admin(&api(id)).await?["held"] == "whole") == is_stored);
        member.until(&format!("{id} is stored: {is_stored}"), has_state).await.unwrap();
    }
    assert_eq!(admin.get_as_admin(&api("sm1")).await.unwrap()["held"], "whole");

    admin.cli_json(&["block", "--creator=niconico/12", "--undo"]).await.unwrap();
    until_stored(&member, &api("sm1")).await;
}
