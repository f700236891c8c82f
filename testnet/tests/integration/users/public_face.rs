//! Visitors see a public group's page as the home page of its members, followers and mirrors.

use anyhow::ensure;
use horahora_testnet::cluster::{Node, fixture};
use reqwest::StatusCode;
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::home_node,
    html::{Html, ReadHtml},
    imports::{import_folder, write_audio_folder},
};

const WATCH: &str = "/watch/niconico%3Asm1";
const DESCRIPTION: &str = "Kettles <b>only</b>";
/// Escaping writes the angle brackets as numbers.
const SHOWN_DESCRIPTION: &str = "Kettles &#60;b&#62;only";

async fn create(node: &Node, name: &str, is_private: bool) -> String {
    let group = json!({ "name": name, "private": is_private });
    node.post("/api/v1/groups", &group).await.unwrap().error_for_status().unwrap();
    node.group(name).await.unwrap()["id"].as_str().unwrap().to_owned()
}

async fn import(node: &Node, group: &str, video: (&str, &str, &[&str])) {
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[video]).await;
    import_folder(node, dir.path(), Some(group)).await;
}

async fn until_visitor_sees(node: &Node, path: &str, parts: &[&str]) -> Html {
    let (visitor, mut page) = (Browser::visitor(node), Html::new(""));
    let is_shown = async || {
        page = visitor.get(path).await.html().await;
        ensure!(parts.iter().all(|part| page.contains(part)), "it shows {page}");
        Ok(true)
    };
    node.until(&format!("{path} shows visitors {parts:?}"), is_shown).await.unwrap();
    page
}

#[tokio::test]
async fn visitors_get_the_only_public_group_and_no_control_that_needs_an_account() {
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let (admin, visitor) = (Browser::admin(&node).await, Browser::visitor(&node));
    let family = create(&node, "Hearthside", true).await;
    import(&node, "Hearthside", ("sm2", "Wedding", &["honeymoon"])).await;
    let home = visitor.get("/").await.html().await;
    assert!(home.contains("Log in to watch"), "automatic and private groups do not count: {home}");
    let refused = node.post(&format!("/api/v1/groups/{family}/about"), &json!({ "contact": "x" })).await;
    assert_eq!(refused.unwrap().status(), StatusCode::CONFLICT);

    let group = create(&node, "Kettles", false).await;
    import(&node, "Kettles", ("sm1", "Boiling", &["whistle"])).await;
    let form = format!("/groups/{group}/about");
    let refused =
        admin.form(&form, &[("description", DESCRIPTION), ("contact", "x".repeat(600).as_str())]).await;
    assert_eq!(refused.status(), StatusCode::BAD_REQUEST);
    assert_eq!(admin.form(&form, &[("description", DESCRIPTION)]).await.status(), StatusCode::SEE_OTHER);
    let about = node.cli_json(&["group", "about", "Kettles", "--contact", "tea@example.org"]).await.unwrap();
    assert_eq!(about, json!({ "description": DESCRIPTION, "contact": "tea@example.org" }));

    let contact = "href=\"mailto:tea@example.org\"";
    let parts = ["<title>Kettles</title>", SHOWN_DESCRIPTION, contact, "Boiling", "whistle", "id=\"help\""];
    until_visitor_sees(&node, "/", &parts).await;
    until_visitor_sees(&node, WATCH, &["· Kettles</title>", contact]).await;
    for path in ["/", WATCH, "/search", "/search?q=sm3", "/browse/tags", "/creators/niconico/12"] {
        let page = visitor.get(path).await.html().await;
        let controls = ["\"/subscriptions", "\"/library", "\"/add", "\"/find/", "id=\"follow\"", "Everybody"];
        for part in controls.into_iter().chain(["Hearthside", "Wedding", "honeymoon"]) {
            assert!(!page.contains(part), "{path} has {part}: {page}");
        }
    }
    assert!(!admin.get("/").await.html().await.contains("id=\"help\""), "accounts keep their home page");

    let measure = json!({ "kind": "video", "id": "niconico:sm1", "action": "take-down", "reason": "A test" });
    node.post("/api/v1/measures", &measure).await.unwrap().error_for_status().unwrap();
    let home = visitor.get("/").await.html().await;
    assert!(!home.contains("Boiling") && !home.contains("whistle"), "{home}");

    create(&node, "Teapots", false).await;
    until_visitor_sees(&node, "/", &["id=\"archives\"", "Kettles", "Teapots"]).await;
}

#[tokio::test]
async fn mirror_shows_the_page_of_its_source_with_its_own_contact() {
    let fixture = fixture().await.unwrap();
    let (mut source, mirror) = (home_node(&fixture, "attic").await, home_node(&fixture, "barn").await);
    let kettles = create(&source, "Kettles", false).await;
    import(&source, "Kettles", ("sm1", "Boiling", &[])).await;
    until_visitor_sees(&source, "/", &["Boiling"]).await;
    let texts = ["--description", DESCRIPTION, "--contact", "attic@example.org"];
    source.cli_json(&[&["group", "about", "Kettles"][..], &texts].concat()).await.unwrap();
    let list = json!({ "name": "Classics", "videos": ["niconico:sm1"] });
    let list = source.post(&format!("/api/v1/groups/{kettles}/lists"), &list).await.unwrap();
    let list: Value = list.error_for_status().unwrap().json().await.unwrap();
    let link = source.cli_json(&["group", "link", "Kettles"]).await.unwrap()["link"].take();
    let link = link.as_str().unwrap();

    let page = ["<title>Kettles</title>", SHOWN_DESCRIPTION, "Boiling", "/groups/follow?link="];
    mirror.cli_json(&["group", "follow", link]).await.unwrap();
    until_visitor_sees(&mirror, "/", &[&page[..], &["attic@example.org"]].concat()).await;

    let group = create(&mirror, "Spare", false).await;
    let mirrors = format!("/api/v1/groups/{group}/mirrors");
    mirror.post(&mirrors, &json!({ "source": link })).await.unwrap().error_for_status().unwrap();
    mirror.cli_json(&["group", "about", "Spare", "--contact", "barn@example.org"]).await.unwrap();
    let is_mirrored = async || Ok(mirror.get_as_admin(&mirrors).await?["sources"][0]["mirrored"] == 1);
    mirror.until("the mirror has the video", is_mirrored).await.unwrap();
    source.stop().await.unwrap();

    let check = async || {
        let home = until_visitor_sees(&mirror, "/", &[&page[..], &["barn@example.org"]].concat()).await;
        let watch = until_visitor_sees(&mirror, WATCH, &["· Kettles</title>", "barn@example.org"]).await;
        assert!(!home.contains("attic@") && !watch.contains("attic@"), "{home}");
    };
    check().await;
    let list = format!("/groups/{group}/lists/{}", list["id"].as_str().unwrap());
    until_visitor_sees(&mirror, "/", &["Classics", list.as_str()]).await;
    let removed = Browser::admin(&mirror).await.form(&list, &[("do", "remove"), ("confirmed", "yes")]).await;
    assert_eq!(removed.status(), StatusCode::SEE_OTHER);
    for path in ["/", "/browse/playlists"] {
        assert!(!Browser::visitor(&mirror).get(path).await.html().await.contains("Classics"), "{path}");
    }
    mirror.cli_json(&["group", "mirror", "Kettles", "--group", "Spare", "--take-over"]).await.unwrap();
    until_visitor_sees(&mirror, "/", &[format!("/groups/{group}/catalogue").as_str()]).await;
    check().await;
}
