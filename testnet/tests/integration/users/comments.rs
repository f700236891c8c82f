//! Comments and votes reach the other nodes of a group. Their authors and moderators can delete them, and nodes outside the
//! group never receive them.

use horahora_testnet::cluster::Node;
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";
const PAGE: &str = "/watch/niconico%3Asm1";

async fn comments(node: &Node) -> Value {
    node.get_as_admin(&format!("{VIDEO}/comments")).await.unwrap_or_default()
}

/// Visible comments, newest first, each as `name: text`.
fn texts(response: &Value) -> Vec<String> {
    let items = response["items"].as_array().into_iter().flatten().filter(|item| item["text"].is_string());
    items
        .map(|item| format!("{}: {}", item["name"].as_str().unwrap(), item["text"].as_str().unwrap()))
        .collect()
}

async fn says(node: &Node, wanted: &[&str]) {
    let there = async || Ok(texts(&comments(node).await) == wanted);
    node.until(&format!("the comments are {wanted:?}"), there).await.unwrap();
}

async fn sent(browser: &Browser<'_>, path: &str, body: Value) -> Value {
    let response = browser.send(Method::POST, &format!("{VIDEO}{path}"), &body).await;
    let status = response.status();
    assert!(status.is_success(), "{path} {body}: {status} {}", response.text().await.unwrap());
    response.json().await.unwrap_or_default()
}

#[tokio::test]
async fn comments_and_votes_reach_the_other_members() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let start = async |name| Node::start(&["--name", name, "--encoders", "0"]).await.unwrap();
    let nodes = [start("attic").await, start("barn").await, start("cellar").await];
    form_group(&nodes[..2]).await;
    let [attic, barn, cellar] = &nodes;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "真夜中の自動販売機", &["音MAD"])]).await;
    import_folder(attic, dir.path(), Some(GROUP)).await;
    barn.until("the video is listed", async || Ok(barn.get_as_admin(VIDEO).await.is_ok())).await.unwrap();

    let ada = Browser::invited(attic, "ada", "viewer").await;
    let bob = Browser::invited(barn, "bob", "moderator").await;
    let first =
        sent(&ada, "/comments", json!({ "text": "1:38 ここ伝説 <script>alert(1)</script>" })).await["id"]
            .clone();
    says(barn, &["ada: 1:38 ここ伝説 <script>alert(1)</script>"]).await;
    sent(&bob, "/comments", json!({ "text": "yes", "reply_to": first })).await;
    says(attic, &["bob: yes", "ada: 1:38 ここ伝説 <script>alert(1)</script>"]).await;
    let page = bob.get("/watch/niconico%3Asm1").await.html().await;
    assert!(page.contains("data-seek=\"98\">1:38</a>") && page.contains("from node attic"), "{page}");
    assert!(!page.contains("<script>alert"), "comments are escaped");

    sent(&ada, "/vote", json!({ "vote": "up" })).await;
    sent(&bob, "/vote", json!({ "vote": "up" })).await;
    sent(&bob, "/vote", json!({ "vote": "down" })).await;
    let counted = async || Ok(comments(attic).await["votes"] == json!({ "up": 1, "down": 1 }));
    attic.until("both votes count, the latest of each", counted).await.unwrap();
    sent(&bob, "/danmaku", json!({ "at_ms": 1_500, "text": "8888", "colour": 0xff_0000, "place": "top" }))
        .await;
    let drawn = async || {
        let all = attic.get_as_admin(&format!("{VIDEO}/danmaku")).await?;
        let one = &all["comments"][0];
        Ok((&one["t_ms"], &one["colour"], &one["text"]) == (&json!(1_500), &json!("#ff0000"), &json!("8888")))
    };
    attic.until("the other node has the danmaku", drawn).await.unwrap();
    // A viewer without an account counts once.
    let nobody = Browser::visitor(attic);
    for _ in 0..3 {
        assert_eq!(nobody.send(Method::POST, &format!("{VIDEO}/view"), &json!({})).await.status(), 204);
    }
    assert_eq!(comments(attic).await["views"], json!({ "here": 1, "everywhere": 1 }));

    // Users cannot delete comments of others. A comment can be deleted by its author, and by a moderator of the node where
    // it was written.
    let path = format!("/api/v1/comments/{}", first.as_str().unwrap());
    let eve = Browser::invited(attic, "eve", "viewer").await;
    assert_eq!(eve.send(Method::DELETE, &path, &json!({})).await.status(), 404);
    assert_eq!(ada.send(Method::DELETE, &path, &json!({})).await.status(), 204);
    says(barn, &["bob: yes"]).await;
    let spam = sent(&eve, "/comments", json!({ "text": "spam" })).await["id"].clone();
    says(barn, &["eve: spam", "bob: yes"]).await;
    let path = format!("/api/v1/comments/{}", spam.as_str().unwrap());
    let hidden = attic
        .http_request(Method::DELETE, &path)
        .bearer_auth(attic.token())
        .json(&json!({ "reason": "ads" }));
    assert_eq!(hidden.send().await.unwrap().status(), 204);
    says(barn, &["bob: yes"]).await;
    assert_eq!(comments(barn).await["count"], 1);
    let page = bob.get("/watch/niconico%3Asm1").await.html().await;
    assert!(page.contains("Hidden by a moderator: ads"), "{page}");
    for (body, code) in [
        (json!({ "text": " " }), 400),
        (json!({ "text": "x".repeat(5_000) }), 400),
        (json!({ "text": "a", "reply_to": spam.as_str().unwrap().replace('b', "c") }), 404),
    ] {
        assert_eq!(
            ada.send(Method::POST, &format!("{VIDEO}/comments"), &body).await.status(),
            code,
            "{body}"
        );
    }
    assert_danmaku_are_moderated_like_comments([attic, barn], &ada, &bob).await;
    assert_member_hides_only_on_its_node([attic, barn], &ada, &bob).await;
    // A node without a common group receives nothing.
    assert!(cellar.get_as_admin(VIDEO).await.is_err());
}

async fn until_drawn(node: &Node, text: &str, is_drawn: bool) {
    let agrees = async || {
        Ok(node.get_as_admin(&format!("{VIDEO}/danmaku")).await?.to_string().contains(text) == is_drawn)
    };
    node.until(&format!("{text} is drawn: {is_drawn}"), agrees).await.unwrap();
}

/// `ada` is a viewer on the admin's node, and `bob` a moderator on the member's.
async fn assert_danmaku_are_moderated_like_comments(
    [attic, barn]: [&Node; 2],
    ada: &Browser<'_>,
    bob: &Browser<'_>,
) {
    let admin = Browser::admin(attic).await;
    for (author, remover, action, note) in
        [(ada, ada, "erase", "Deleted by its author"), (bob, &admin, "remove", "Hidden by a moderator")]
    {
        let text = format!("danmaku to {action}");
        let id = sent(author, "/danmaku", json!({ "at_ms": 2_000, "text": text })).await["id"].take();
        let id = id.as_str().unwrap();
        for node in [attic, barn] {
            until_drawn(node, &text, true).await;
        }
        let address = format!("{PAGE}?danmaku={id}");
        sent(ada, "/reports", json!({ "kind": "spam", "comment": id })).await;
        assert!(admin.get("/people").await.html().await.contains(&address), "the report links to it");
        let page = remover.get(&address).await.html().await;
        assert!(page.contains(&text) && page.contains(&format!("value=\"{action}\"")), "{page}");
        remover.form(&format!("{PAGE}/say"), &[("do", action), ("target", id)]).await;
        for node in [attic, barn] {
            until_drawn(node, &text, false).await;
        }
        let page = bob.get(&address).await.html().await;
        assert!(page.contains(note) && page.contains("data-removed") && !page.contains(&text), "{page}");
    }
}

async fn assert_member_hides_only_on_its_node(
    [attic, barn]: [&Node; 2],
    ada: &Browser<'_>,
    bob: &Browser<'_>,
) {
    let id = sent(ada, "/comments", json!({ "text": "rudeness" })).await["id"].take();
    let is_found = async |wanted: u64| {
        anyhow::Ok(barn.get_as_admin("/api/v1/search?q=rudeness").await?["total"] == wanted)
    };
    barn.until("the search finds the comment", async || is_found(1).await).await.unwrap();
    assert!(bob.get(PAGE).await.html().await.contains("This hides it only on this node"));
    let hide = async |reason: &str| {
        let form = [("do", "remove"), ("target", id.as_str().unwrap()), ("reason", reason)];
        bob.form(&format!("{PAGE}/say"), &form).await
    };
    let refusal = hide(&"x".repeat(2_000)).await.html().await;
    assert!(refusal.contains("<h1>Nothing was changed</h1>") && refusal.contains("too long"), "{refusal}");
    assert_eq!(hide("rude").await.status(), 303);
    assert_eq!(texts(&comments(barn).await), ["bob: yes"]);
    barn.until("the search loses the comment", async || is_found(0).await).await.unwrap();
    sent(bob, "/comments", json!({ "text": "later" })).await;
    says(attic, &["bob: later", "ada: rudeness", "bob: yes"]).await;
}

#[tokio::test]
async fn posts_go_where_the_form_says_while_a_node_follows_joins_and_leaves() {
    horahora_testnet::cluster::fixture().await.unwrap();
    // A setting from the harness could not be changed later.
    let barn =
        Node::start(&[horahora_testnet::cluster::PRODUCT_DEFAULTS, "--name", "barn", "--encoders", "0"])
            .await
            .unwrap();
    barn.admit_visitors(true).await.unwrap();
    barn.cli_json(&["config", "set", "publish", "public-videos"]).await.unwrap();
    let attic = Node::start(&["--name", "attic", "--encoders", "0"]).await.unwrap();
    attic.cli_json(&["group", "create", GROUP, "--public"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "真夜中の自動販売機", &[])]).await;
    import_folder(&attic, dir.path(), Some(GROUP)).await;
    let link = attic.cli_json(&["group", "link", GROUP]).await.unwrap();
    barn.cli_json(&["group", "follow", link["link"].as_str().unwrap()]).await.unwrap();
    let is_listed =
        async || Ok(barn.get_as_admin(VIDEO).await.is_ok_and(|video| video["manifest"].is_string()));
    barn.until("the video is listed", is_listed).await.unwrap();
    let ada = Browser::invited(&barn, "ada", "viewer").await;
    let shows = async |text: &str| {
        let page = ada.get(PAGE).await.html().await;
        assert!(page.contains(text), "{text}: {page}");
    };
    let destination = async || comments(&barn).await["destinations"]["comments"].take();

    shows("own public group. Anyone can read and copy it. It is not sent to the public group Keepers").await;
    let followed = destination().await["fingerprint"].take();
    sent(&ada, "/comments", json!({ "text": "own group", "destination": followed })).await;
    barn.cli_json(&["config", "set", "publish", "nothing"]).await.unwrap();
    barn.until("posts stay on the node", async || Ok(destination().await["local"] == true)).await.unwrap();
    shows("It stays on this node").await;
    let local = sent(&ada, "/comments", json!({ "text": "local" })).await["id"].take();
    let public = Browser::visitor(&barn).get(&format!("{VIDEO}/comments")).await.json().await.unwrap();
    assert_eq!(texts(&public), ["ada: own group"]);
    assert_eq!(public["count"], 1, "a visitor's number leaves out the comment that stays on the node");

    let before = destination().await["fingerprint"].take();
    let ticket = attic.cli_json(&["invite", "--group", GROUP]).await.unwrap();
    barn.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    let has_joined = async || Ok(destination().await["groups"][0]["name"] == GROUP);
    barn.until("posts go to the group", has_joined).await.unwrap();
    let stale = [("do", "comment"), ("text", "stale form"), ("destination", before.as_str().unwrap())];
    let refused = ada.form(&format!("{PAGE}/say"), &stale).await;
    assert_eq!(refused.status(), 409);
    let page = refused.html().await;
    assert!(page.contains("stale form") && page.contains("your name to the public group Keepers"), "{page}");
    sent(&ada, "/comments", json!({ "text": "reply", "reply_to": local })).await;
    let shared = sent(&ada, "/comments", json!({ "text": "member" })).await["id"].take();
    // A feed arrives in order, so the earlier posts would be there too.
    says(&attic, &["ada: member"]).await;

    barn.cli_json(&["group", "leave", GROUP, "--force"]).await.unwrap();
    shows("The deletion is not sent to the public group Keepers").await;
    let path = format!("/api/v1/comments/{}", shared.as_str().unwrap());
    assert_eq!(ada.send(Method::DELETE, &path, &json!({})).await.status(), 204);
    assert!(!texts(&comments(&barn).await).contains(&"ada: member".to_owned()));
}

#[tokio::test]
async fn comments_from_the_original_site_appear_below_local_comments() {
    let fixture = horahora_testnet::cluster::fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    let replies = node.get("/api/v1/videos/fixtube%3Afx1/replies").await.unwrap();
    let response = replies["items"].as_array().unwrap();
    assert_eq!((&response[0]["author"], &response[0]["likes"]), (&json!("月影"), &json!(3)), "{replies}");
    assert_eq!(
        (&response[1]["parent"], &response[1]["text"]),
        (&json!("1"), &json!("A reply <i>with marks</i>"))
    );
    for path in ["/watch/fixtube%3Afx1", "/watch/fixtube%3Afx1?replies=all"] {
        let page = Browser::visitor(&node).get(path).await.html().await;
        assert!(page.contains("Comments on fixtube") && page.contains("すばらしい"), "{page}");
        assert!(page.contains("A reply &#60;i&#62;with marks") && page.contains("3 likes"), "{page}");
    }
}
