//! Rules of a group for downloaded videos: who sees them, what users can write, and their tags.

use horahora_testnet::{
    cluster::{Node, fixture},
    ports::fixed_address,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";
const PAGE: &str = "/watch/niconico%3Asm1";

async fn two() -> [Node; 2] {
    fixture().await.unwrap();
    let start = async |name| {
        let address = fixed_address().unwrap();
        Node::start(&["--name", name, "--encoders", "0", "--listen", &address]).await.unwrap()
    };
    let nodes = [start("attic").await, start("barn").await];
    form_group(&nodes).await;
    nodes
}

async fn rules(node: &Node, rules: Value) {
    let group = node.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
    let response = node.post(&format!("/api/v1/groups/{group}/rules"), &rules).await.unwrap();
    assert_eq!(response.status(), StatusCode::OK, "{}", response.text().await.unwrap());
}

async fn say(node: &Node, body: Value) {
    let group = node.group(GROUP).await.unwrap()["id"].clone();
    let mut body = body;
    (body["group"], body["step"]) = (group, json!("show"));
    let response = node.post("/api/v1/approvals", &body).await.unwrap();
    assert_eq!(response.status(), StatusCode::OK, "{}", response.text().await.unwrap());
}

async fn answers(node: &Node, path: &str, wanted: StatusCode) {
    let there = async || Ok(Browser::visitor(node).get(path).await.status() == wanted);
    node.until(&format!("{path} answers {wanted}"), there).await.unwrap();
}

#[tokio::test]
async fn older_decisions_can_be_listed() {
    let node = Node::start(&[]).await.unwrap();
    node.cli_json(&["group", "create", GROUP, "--public"]).await.unwrap();
    say(&node, json!({ "ruling": "refused", "tags": ["oldest tag"] })).await;
    let tags: Vec<_> = (0..100).map(|number| format!("tag {number}")).collect();
    say(&node, json!({ "ruling": "refused", "tags": tags })).await;
    let query = format!("group={}&step=show", node.group(GROUP).await.unwrap()["id"].as_str().unwrap());
    let admin = Browser::admin(&node).await;
    for (all, listed) in [(false, 100), (true, 101)] {
        let queue =
            node.get_as_admin(&format!("/api/v1/approvals?{query}&all_standing={all}")).await.unwrap();
        assert_eq!(queue["standing"].as_array().unwrap().len(), listed);
        let page =
            admin.get(&format!("/downloads?filter=approval&{query}&all_standing={all}")).await.html().await;
        assert_eq!(page.contains("Also show older decisions"), !all, "{page}");
        assert_eq!(page.matches(r#"name="do" value="open""#).count(), listed, "{page}");
    }
}

#[tokio::test]
async fn downloaded_video_is_hidden_until_enough_members_approve_it() {
    let nodes = two().await;
    let [attic, barn] = &nodes;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm2", "Kettle Minor", &["YTPMV"])]).await;
    import_folder(attic, dir.path(), Some(GROUP)).await;
    rules(attic, json!({ "show": "always", "needed": 2 })).await;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &["YTPMV"])]).await;
    import_folder(attic, dir.path(), Some(GROUP)).await;
    for node in &nodes {
        answers(node, VIDEO, StatusCode::FORBIDDEN).await;
        answers(node, "/api/v1/videos/niconico%3Asm2", StatusCode::OK).await;
    }
    let is_indexed = async || Ok(attic.get_as_admin("/api/v1/search?q=Minor").await?["total"] == 1);
    attic.until("the search has the video", is_indexed).await.unwrap();
    let nobody = Browser::visitor(attic);
    for path in ["/", "/search?q=Kettle", "/api/v1/videos", "/feeds/search.atom"] {
        let text = nobody.get(path).await.html().await;
        assert!(!text.contains("Kettle Symphony") && text.contains("Kettle Minor"), "{path}: {text}");
    }
    let refused: Value = nobody.get(VIDEO).await.json().await.unwrap();
    assert_eq!(refused["code"], "not-shown-yet", "{refused}");
    let moderator = Browser::invited(attic, "mod", "moderator").await;
    let page = moderator.get(PAGE).await.html().await;
    assert!(
        page.contains("Only moderators can see this video") && page.contains("0 of 2 approvals"),
        "{page}"
    );
    let group = attic.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
    let queue =
        moderator.get(&format!("/downloads?filter=approval&step=show&group={group}")).await.html().await;
    assert!(queue.contains("Kettle Symphony") && queue.contains("0 of 2 approvals"), "{queue}");
    assert!(!queue.contains("Kettle Minor"), "what was there before is shown: {queue}");

    say(attic, json!({ "ruling": "approved", "videos": ["niconico:sm1"] })).await;
    assert_eq!(nobody.get(VIDEO).await.status(), StatusCode::FORBIDDEN, "one of two");
    let command = ["approve", "--fetched", "--group", GROUP];
    let waits = async || Ok(barn.cli_json(&command).await?["items"][0]["id"] == "niconico:sm1");
    barn.until("the video also waits for approval on the other node", waits).await.unwrap();
    barn.cli_json(&[command.as_slice(), &["niconico:sm1"]].concat()).await.unwrap();
    for node in &nodes {
        answers(node, VIDEO, StatusCode::OK).await;
    }
    let found =
        async || Ok(nobody.get("/api/v1/search?q=Symphony").await.json::<Value>().await?["total"] == 1);
    attic.until("the search finds the video", found).await.unwrap();
    say(barn, json!({ "ruling": "refused", "tags": ["ytpmv"], "reason": "enough of them" })).await;
    assert_eq!(
        nobody.get(VIDEO).await.status(),
        StatusCode::OK,
        "what is said of a video goes before its tags"
    );
    rules(attic, json!({ "show": "never" })).await;
    assert_eq!(nobody.get(PAGE).await.status(), StatusCode::OK);
}

#[tokio::test]
async fn group_rules_disable_user_features_and_moderators_correct_tags() {
    let nodes = two().await;
    let [attic, barn] = &nodes;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(
        dir.path(),
        &[("sm1", "Kettle Symphony", &["YTPMV", "Spam"]), ("sm2", "Kettle Minor", &["YTPMV"])],
    )
    .await;
    import_folder(attic, dir.path(), Some(GROUP)).await;
    barn.lists(&attic.get_as_admin(VIDEO).await.unwrap()).await.unwrap();
    let ada = Browser::invited(barn, "ada", "viewer").await;
    let comments = format!("{VIDEO}/comments");
    let comment = async || ada.send(Method::POST, &comments, &json!({ "text": "ここ伝説" })).await.status();
    assert_eq!(comment().await, StatusCode::CREATED);
    rules(attic, json!({ "off": ["comments", "votes"] })).await;
    let off = async || Ok(barn.get_as_admin(&comments).await?["off"] == json!(["comments", "votes"]));
    barn.until("the other member receives the change", off).await.unwrap();
    assert_eq!(comment().await, StatusCode::FORBIDDEN);
    let vote = ada.send(Method::POST, &format!("{VIDEO}/vote"), &json!({ "vote": "up" })).await;
    assert_eq!(vote.json::<Value>().await.unwrap()["code"], "talk-off");
    let page = ada.get(PAGE).await.html().await;
    assert!(
        page.contains("has turned comments off") && !page.contains("ここ伝説") && page.contains("dm-say"),
        "{page}"
    );
    rules(attic, json!({ "off": [] })).await;
    let back = async || Ok(barn.get_as_admin(&comments).await?["items"][0]["text"] == "ここ伝説");
    barn.until("the comments are shown again", back).await.unwrap();

    let tags = json!({ "videos": ["niconico:sm1", "niconico:sm2"], "add": ["音MAD"], "remove": ["spam"] });
    assert_eq!(attic.post("/api/v1/tags", &tags).await.unwrap().status(), StatusCode::NO_CONTENT);
    for node in &nodes {
        let found = async || {
            let found = node.get_as_admin("/api/v1/search?q=tag%3A%E9%9F%B3mad").await?;
            let spam = node.get_as_admin("/api/v1/search?q=tag%3Aspam").await?;
            Ok(found["total"] == 2 && spam["total"] == 0)
        };
        node.until("both nodes show the new tag and not the removed one", found).await.unwrap();
        let tags = node.get_as_admin("/api/v1/videos/niconico%3Asm1").await.unwrap()["tags"].to_string();
        assert!(tags.contains("音MAD") && !tags.to_lowercase().contains("spam"), "{tags}");
    }
    let moderator = Browser::invited(barn, "mod", "moderator").await;
    let form = [
        ("do", "hide"),
        ("video", "niconico:sm1"),
        ("video", "niconico:sm2"),
        ("reason", "both"),
        ("back", "/search"),
    ];
    assert_eq!(moderator.form("/moderate/several", &form).await.status(), StatusCode::SEE_OTHER);
    assert_eq!(Browser::visitor(barn).get(VIDEO).await.status(), StatusCode::FORBIDDEN);
    assert_eq!(Browser::visitor(attic).get(VIDEO).await.status(), StatusCode::OK, "hidden here alone");
    let log = barn.get_as_admin("/api/v1/audit").await.unwrap()["items"][0]["what"].clone();
    assert_eq!(log, "blocked 2 videos for viewers: both");
}
