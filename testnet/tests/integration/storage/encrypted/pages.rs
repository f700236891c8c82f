//! The consent to encrypted copies, and the pages and commands that manage them.

use std::fs;

use horahora_testnet::cluster::{Node, fixture};
use reqwest::StatusCode;
use serde_json::{Value, json};

use super::{GROUP, pair, save_phrase, wait_until_safe};
use crate::support::{
    client::Browser, groups::home_node, home_nodes::Clip, html::ReadHtml, terminal::in_terminal,
};

const PATH: &str = "/api/v1/encrypted-copies";
const FORM: &str = "/friends/encrypted";
const PARTING: &str = "Encrypted copies count only while both nodes share a private group.";
const TICKED_BOX: &str = r#"name="encrypted_copies" value="yes" checked"#;

#[tokio::test]
async fn inviting_and_joining_on_pages_protect_private_videos() {
    let (fixture, films) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (attic, barn) = tokio::join!(home_node(&fixture, "attic"), home_node(&fixture, "barn"));
    let (owner, friend) = tokio::join!(Browser::admin(&attic), Browser::admin(&barn));
    let folder = films.path().join("films, old");
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("film.mp4"), fixture.tiny_file("film").await.unwrap()).unwrap();
    Clip::import(&attic, &fixture, "wedding", &["--household"]).await;
    Clip::import_folder(&attic, &folder, "film", &["--household"]).await;
    let missing = owner.form(FORM, &[("action", "leave-out"), ("dir", "films")]).await;
    assert_eq!(missing.status(), StatusCode::BAD_REQUEST);
    owner.form(FORM, &[("action", "leave-out"), ("dir", folder.to_str().unwrap())]).await;
    wait_for(&attic, "one video is left out", |status| {
        status["left_out_videos"] == 1 && status["videos"] == 1
    })
    .await;
    wait_for_page(&attic, "/groups/invite", &[TICKED_BOX, "Your videos: 1 ("]).await;

    let form = [("group", ""), ("role", "member"), ("days", "7"), ("uses", "1"), ("videos", "yes")];
    let page = owner
        .form("/groups/invite", &[&form[..], &[("encrypted_copies", "yes")]].concat())
        .await
        .html()
        .await;
    assert!(!page.contains("wedding"), "the ticket asks about no personal video: {page}");
    let ticket = page.split_once("id=\"ticket-made\">").unwrap().1.split_once('<').unwrap().0;
    let has_size = async || {
        let page = friend.form("/groups/join", &[("ticket", ticket), ("preview", "yes")]).await.html().await;
        let has_one_size = page.contains("of encrypted copies") && !page.contains("0 videos");
        Ok(page.contains(TICKED_BOX)
            && page.contains("videos take up to about")
            && has_one_size
            && page.contains("their present audience: "))
    };
    barn.until("the preview shows the friend's size", has_size).await.unwrap();
    friend.form("/groups/join", &[("ticket", ticket), ("encrypted_copies", "yes")]).await;
    wait_for(&attic, "one video is copied", |status| status["copied_videos"] == 1 && status["videos"] == 1)
        .await;

    attic.cli_json(&["encrypted", "include", folder.to_str().unwrap()]).await.unwrap();
    save_phrase(&attic).await;
    wait_until_safe(&attic, 2).await;
    wait_for_page(&barn, FORM, &["Stored copies: 2 ("]).await;
    wait_for_page(
        &attic,
        "/friends",
        &[r#"They store for you">2 videos, "#, r#"You store for them">Nothing<"#],
    )
    .await;
    wait_for_page(
        &barn,
        "/friends",
        &[r#"They store for you">Nothing<"#, r#"You store for them">2 videos, "#],
    )
    .await;
}

#[tokio::test]
async fn members_without_a_choice_agree_on_both_sides() {
    let fixture = fixture().await.unwrap();
    let (attic, barn) = tokio::join!(home_node(&fixture, "attic"), home_node(&fixture, "barn"));
    attic.cli_json(&["group", "create", GROUP, "--private"]).await.unwrap();
    // A ticket for followers leaves the setting open, and a later role does not change it.
    let ticket = attic.cli_json(&["invite", "--role", "follower"]).await.unwrap()["ticket"].take();
    barn.cli_json(&["join", ticket.as_str().unwrap()]).await.unwrap();
    attic.cli_json(&["group", "role", &barn.id().await.unwrap(), "member"]).await.unwrap();
    Clip::import(&attic, &fixture, "wedding", &["--household"]).await;
    for node in [&attic, &barn] {
        assert_eq!(node.get_as_admin(PATH).await.unwrap()["enabled"], Value::Null);
    }

    attic.cli_json(&["encrypted", "on"]).await.unwrap();
    wait_for_page(&attic, "/overview", &["barn has not agreed"]).await;
    wait_for_page(&barn, "/overview", &["attic would like to store about"]).await;
    barn.post("/api/v1/settings", &json!({ "mirror_gb": "0" })).await.unwrap();
    Browser::admin(&barn).await.form(FORM, &[("action", "on")]).await;
    wait_for_page(&attic, "/overview", &["barn is full, and"]).await;
    barn.post("/api/v1/settings", &json!({ "mirror_gb": "" })).await.unwrap();
    wait_for(&attic, "the video is copied", |status| status["copied_videos"] == 1).await;
}

#[tokio::test]
async fn inviting_and_joining_in_a_terminal_turn_encrypted_copies_on() {
    let fixture = fixture().await.unwrap();
    let (attic, barn) = tokio::join!(home_node(&fixture, "attic"), home_node(&fixture, "barn"));
    attic.cli_json(&["group", "create", GROUP, "--private"]).await.unwrap();
    let invited = in_terminal(&attic, "invite", "").await;
    let ticket = invited.split_whitespace().find(|word| word.starts_with("hh1")).expect(&invited);
    let joined = in_terminal(&barn, &format!("join {ticket}"), "y\nn").await;
    for (node, printed) in [(&attic, &invited), (&barn, &joined)] {
        assert!(printed.contains("Your videos: 0 ("), "{printed}");
        assert_eq!(node.get_as_admin(PATH).await.unwrap()["enabled"], true, "{printed}");
    }
    attic.cli_json(&["encrypted", "off"]).await.unwrap();
    in_terminal(&attic, "invite", "").await;
    assert_eq!(attic.get_as_admin(PATH).await.unwrap()["enabled"], false);
}

#[tokio::test]
async fn scripts_turn_encrypted_copies_on_unless_a_person_has_declined() {
    let fixture = fixture().await.unwrap();
    let (attic, barn, cellar) = tokio::join!(
        home_node(&fixture, "attic"),
        home_node(&fixture, "barn"),
        home_node(&fixture, "cellar")
    );
    attic.cli_json(&["group", "create", GROUP, "--private"]).await.unwrap();
    let ticket = attic.cli_json(&["invite", "--uses", "2"]).await.unwrap()["ticket"].take();
    barn.post("/api/v1/groups/join", &json!({ "ticket": ticket })).await.unwrap().error_for_status().unwrap();
    let empty_box = [("ticket", ticket.as_str().unwrap()), ("offers_encrypted_copies", "yes")];
    Browser::admin(&cellar).await.form("/groups/join", &empty_box).await;
    let can_invite = async || Ok(cellar.cli_json(&["invite", GROUP]).await.is_ok());
    cellar.until("the member has invited a node", can_invite).await.unwrap();
    for (node, is_on) in [(&attic, true), (&barn, true), (&cellar, false)] {
        assert_eq!(node.get_as_admin(PATH).await.unwrap()["enabled"], is_on);
    }
}

#[tokio::test]
async fn both_sides_see_deletions_freezing_and_the_end() {
    let fixture = fixture().await.unwrap();
    let (attic, barn) = pair(&fixture).await;
    let (owner, friend) = tokio::join!(Browser::admin(&attic), Browser::admin(&barn));
    let wedding = Clip::import(&attic, &fixture, "wedding", &["--household"]).await;
    save_phrase(&attic).await;
    wait_until_safe(&attic, 1).await;
    let group_page = format!("/groups/{}", attic.group(GROUP).await.unwrap()["id"].as_str().unwrap());
    wait_for_page(&attic, &group_page, &["Your encrypted copies: 1 (", PARTING]).await;
    wait_for_page(&barn, &group_page, &["Encrypted copies for friends: 1 (", PARTING]).await;
    let preview = attic.cli(&["group", "leave", GROUP, "--dry-run"]).await.unwrap();
    assert!(String::from_utf8_lossy(&preview.stdout).contains(PARTING), "{preview:?}");

    attic.cli_json(&["delete", &wedding.id, "--yes", "--force"]).await.unwrap();
    wait_for_page(&barn, "/overview", &["Copies that attic has deleted: 1 ("]).await;
    wait_for_page(&attic, FORM, &["wedding", "Your friend stores the copy until"]).await;
    wait_for_page(&barn, FORM, &[r#"value="dismiss""#]).await;
    let dismissed = async || {
        // The revisions of a video may be dropped one after the other.
        let copies = barn.cli_json(&["encrypted", "dismiss", "attic"]).await?["for_friends"][0].clone();
        Ok(copies["deletions"] == 1 && copies["new_deletions"] == 0)
    };
    barn.until("the deletion is dismissed", dismissed).await.unwrap();
    owner.form(FORM, &[("action", "undo"), ("video", &wedding.id)]).await;
    wait_for(&barn, "the deletion is undone", |status| status["for_friends"][0]["deletions"] == 0).await;
    wait_until_safe(&attic, 1).await;

    let node = attic.id().await.unwrap();
    friend.form(FORM, &[("action", "freeze"), ("node", &node)]).await;
    wait_for_page(&attic, "/overview", &["barn has frozen your copies"]).await;
    let own_key = friend.form(FORM, &[("action", "release"), ("node", &node), ("to", &node)]).await;
    assert_eq!(own_key.status(), StatusCode::BAD_REQUEST);
    barn.cli_json(&["encrypted", "unfreeze", "attic"]).await.unwrap();
    barn.cli_json(&["encrypted", "end", "attic"]).await.unwrap();
    wait_for_page(&attic, "/overview", &["barn stops storing your copies on"]).await;
    assert!(!barn.cli(&["encrypted", "end", "attic", "--now"]).await.unwrap().status.success());
    friend.form(FORM, &[("action", "resume"), ("node", &node)]).await;
    wait_until_safe(&attic, 1).await;

    barn.cli_json(&["group", "leave", GROUP]).await.unwrap();
    wait_for_page(&attic, "/overview", &["barn shares no private group with this node"]).await;
    let ended = barn.cli_json(&["encrypted", "end", &node, "--now", "--yes"]).await.unwrap();
    assert_eq!(ended["for_friends"][0]["ended"], true);
}

async fn wait_for(node: &Node, title: &str, is_met: impl Fn(&Value) -> bool) {
    let matches = async || {
        let status = node.get_as_admin(PATH).await?;
        anyhow::ensure!(is_met(&status), "{status}");
        Ok(true)
    };
    node.until(title, matches).await.unwrap();
}

async fn wait_for_page(node: &Node, path: &str, texts: &[&str]) {
    let admin = Browser::admin(node).await;
    let has_texts = async || {
        let page = admin.get(path).await.html().await;
        anyhow::ensure!(texts.iter().all(|text| page.contains(text)), "{}", node.get_as_admin(PATH).await?);
        Ok(true)
    };
    node.until(&format!("{path} shows {texts:?}"), has_texts).await.unwrap();
}
