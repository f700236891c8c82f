//! Follow links show a public group, and follow only that group.

use horahora_testnet::cluster::Node;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, group_of_two},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
};

/// Imports a video into the group, and waits until it is playable.
async fn import(node: &Node, id: &str, title: &str) {
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[(id, title, &[])]).await;
    import_folder(node, dir.path(), Some(GROUP)).await;
    until_listed(node, id).await;
}

async fn until_listed(node: &Node, id: &str) {
    let path = format!("/api/v1/videos/niconico%3A{id}");
    let is_listed = async || Ok(node.get_as_admin(&path).await?["manifest"].is_string());
    node.until("the video is listed", is_listed).await.unwrap();
}

async fn group_count(node: &Node) -> usize {
    node.get_as_admin("/api/v1/groups").await.unwrap().as_array().unwrap().len()
}

#[tokio::test]
async fn link_shows_and_follows_one_group() {
    let mut members = group_of_two().await;
    import(&members[0], "sm1", "Shown video").await;
    import(&members[0], "sm2", "Removed video").await;
    let measure = json!({ "kind": "video", "id": "niconico:sm2", "action": "take-down", "reason": "A test" });
    assert!(members[0].post("/api/v1/measures", &measure).await.unwrap().status().is_success());
    let made = members[0].cli_json(&["group", "link", GROUP]).await.unwrap();
    assert_eq!((&made["reach"], &made["page_is_public"]), (&json!("computer"), &json!(false)), "{made}");
    let link = made["link"].as_str().unwrap();
    let wrapped = format!("Look: {}\n{} Have fun", &link[..100], &link[100..]);

    // Only the member that took the video down can give the preview.
    members[1].stop().await.unwrap();
    let mut reader = Node::start(&[]).await.unwrap();
    let has_preview = async || {
        let preview = reader.cli_json(&["group", "follow", "--dry-run", &wrapped]).await?;
        let newest = &preview["group"]["newest"];
        Ok(preview["group"]["videos"] == 1 && newest[0]["title"] == "Shown video" && newest[1].is_null())
    };
    reader.until("the preview has only the shown video", has_preview).await.unwrap();
    let page = Browser::admin(&reader).await.form("/groups/join", &[("ticket", wrapped.as_str())]).await;
    assert!(page.text().await.unwrap().contains("Shown video"));
    let refused = Browser::visitor(&reader).form("/groups/follow", &[("link", link)]).await;
    assert!(!refused.status().is_server_error());
    assert_eq!(group_count(&reader).await, 1, "previews and visitors follow nothing");

    reader.cli_json(&["group", "follow", link]).await.unwrap();
    until_listed(&reader, "sm1").await;
    // One member's takedown must not leave a gap in the group's entries.
    until_listed(&reader, "sm2").await;
    assert_eq!(group_count(&reader).await, 2, "the members' own groups are not followed");

    reader.stop().await.unwrap();
    reader.cli_json(&["rebuild"]).await.unwrap();
    members[0].stop().await.unwrap();
    members[1].restart().await.unwrap();
    reader.restart().await.unwrap();
    import(&members[1], "sm3", "Later video").await;
    until_listed(&reader, "sm3").await;
    assert_eq!(group_count(&reader).await, 2);

    let later = "/api/v1/videos/niconico%3Asm3";
    let has_details = async || {
        let manifest = reader.get_as_admin(later).await?["manifest"].take();
        let path = format!("/media/{}/info.json", manifest.as_str().unwrap_or_default());
        Ok(reader.get_as_admin(&path).await?.is_object())
    };
    reader.until("the details of the video are fetched", has_details).await.unwrap();

    // All members in the link are offline, so only the follower can give the group.
    members[1].stop().await.unwrap();
    let progress = format!("/groups/{}/progress", reader.group(GROUP).await.unwrap()["id"].as_str().unwrap());
    let page = Browser::visitor(&reader).get(&progress).await.html().await;
    let passed_on = page.split("data-copy=\"").nth(1).unwrap().split('"').next().unwrap();
    let visitor = Node::start(&[]).await.unwrap();
    visitor.cli_json(&["group", "follow", passed_on]).await.unwrap();
    until_listed(&visitor, "sm3").await;

    reader.cli_json(&["group", "forget", GROUP]).await.unwrap();
    assert!(reader.get_as_admin(later).await.is_err(), "a video that nobody watched goes with its group");
    reader.restart().await.unwrap();
    assert_eq!(group_count(&reader).await, 1);
}

#[tokio::test]
async fn link_shows_visitors_only_public_videos_and_only_once_they_may_watch() {
    let node = Node::start(&[horahora_testnet::cluster::PRODUCT_DEFAULTS]).await.unwrap();
    let admin = Browser::admin(&node).await;
    node.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let group = node.cli_json(&["group", "create", GROUP, "--public"]).await.unwrap()["id"].take();
    let videos: [(&str, &str, &[&str], &[&str]); 4] = [
        ("sm1", "Kettle shown", &[], &["--group", GROUP]),
        ("sm2", "Kettle spicy", &["R-18"], &["--group", GROUP]),
        ("sm3", "Kettle wedding", &[], &["--household"]),
        ("sm4", "Kettle holiday", &[], &["--group", "Family"]),
    ];
    for (id, title, tags, audience) in videos {
        let dir = tempfile::tempdir().unwrap();
        write_audio_folder(dir.path(), &[(id, title, tags)]).await;
        node.cli_json(&[&["import", dir.path().to_str().unwrap()], audience].concat()).await.unwrap();
        until_listed(&node, id).await;
    }
    let link = node.cli_json(&["group", "link", GROUP]).await.unwrap()["link"].take();
    let (link, group) =
        (link.as_str().unwrap().strip_prefix(&node.url("")).unwrap(), group.as_str().unwrap());
    let visit = |path: &str| node.http_request(Method::GET, path).send();
    let titles = async |path: &str| {
        let page = visit(path).await?.text().await?;
        anyhow::Ok(videos.map(|(_, title, ..)| page.contains(title)))
    };
    let page = visit(link).await.unwrap().html().await;
    assert!(
        page.contains("Mirror the group") && !page.contains("Kettle") && !page.contains("/media/"),
        "{page}"
    );
    let progress = format!("/groups/{group}/progress");
    assert_eq!(visit(&progress).await.unwrap().status(), StatusCode::SEE_OTHER);
    assert!(admin.get(link).await.html().await.contains("Visitors see no videos"));

    let form = [("private", "no"), ("name", "Second"), ("visitors", "yes")];
    assert_eq!(admin.form("/groups", &form).await.status(), StatusCode::SEE_OTHER);
    for path in [link, &progress, "/search?q=kettle", &format!("/search?q=kettle&group={group}")] {
        let is_shown = async || Ok(titles(path).await? == [true, false, false, false]);
        node.until(&format!("{path} has only the public video for all ages"), is_shown).await.unwrap();
    }
    assert_eq!(titles("/").await.unwrap(), [false; 4], "the home page lists both public groups");
    for id in ["sm2", "sm3", "sm4"] {
        assert_eq!(visit(&format!("/watch/niconico%3A{id}")).await.unwrap().status(), StatusCode::NOT_FOUND);
    }

    admin.form("/people", &[("do", "house")]).await;
    assert_eq!(titles(link).await.unwrap(), [false; 4]);
}

#[tokio::test]
async fn private_group_has_no_link() {
    let node = Node::start(&[]).await.unwrap();
    let group = node.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let path = format!("/api/v1/groups/{}/link", group["id"].as_str().unwrap());
    let response = node.post(&path, &json!({})).await.unwrap();
    assert_eq!(response.status(), StatusCode::CONFLICT);
    assert_eq!(response.json::<Value>().await.unwrap()["code"], "group-is-private");
}
