//! A node hides adult videos from visitors and chosen accounts. Sites, moderators and uploaders mark them.

use std::fs;

use horahora_testnet::cluster::{Node, PRODUCT_DEFAULTS, fixture, samples};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::{Browser, PASSWORD},
    groups::home_node,
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    uploads::upload_named,
};

mod ratings;

const LISTS: [&str; 5] =
    ["/", "/search?q=kettle", "/api/v1/videos", "/api/v1/search?q=kettle", "/feeds/search.atom?q=kettle"];

/// The videos that a Jellyfin app lists for an account.
async fn in_app(node: &Node, name: &str) -> String {
    let client = r#"MediaBrowser Client="Test", Device="Test", DeviceId="test", Version="1""#;
    let login = node.http_request(Method::POST, "/Users/AuthenticateByName").header("authorization", client);
    let session: Value =
        login.json(&json!({ "Username": name, "Pw": PASSWORD })).send().await.unwrap().json().await.unwrap();
    let authorization = format!(r#"{client}, Token="{}""#, session["AccessToken"].as_str().unwrap());
    let items = node.http_request(Method::GET, "/Items?Recursive=true&IncludeItemTypes=Movie");
    items.header("authorization", authorization).send().await.unwrap().text().await.unwrap()
}

/// Waits until the search finds all three videos for the adult, and this many for the child.
async fn until_indexed(node: &Node, for_child: u64) {
    let is_indexed = async || {
        let users = node.get_as_admin("/api/v1/people").await?;
        let count = |name: &str| {
            users["items"].as_array()?.iter().find(|user| user["name"] == name)?["videos"].as_u64()
        };
        Ok([count("ada"), count("kim")] == [Some(3), Some(for_child)])
    };
    node.until("the search has read the marks", is_indexed).await.unwrap();
}

async fn assert_setting_applies_without_a_restart(node: &Node, hides: &str, status: StatusCode) {
    let changed = node.post("/api/v1/settings", &json!({ "hide_adult": hides })).await.unwrap();
    assert_eq!(changed.json::<Value>().await.unwrap()["waiting"], json!([]));
    let visitor = Browser::visitor(node);
    let applies = async || {
        let total = node.get("/api/v1/search?q=kettle").await?["total"].take();
        Ok(visitor.get("/api/v1/videos/niconico%3Asm2").await.status() == status
            && total == if status.is_success() { 3 } else { 1 })
    };
    node.until(&format!("hide_adult = {hides} applies"), applies).await.unwrap();
    let is_accepted = node.cli_json(&["accounts", "hide-adult", "kim"]).await.is_ok();
    assert_eq!(is_accepted.to_string(), hides, "accounts can be chosen only while the setting is on");
}

#[tokio::test]
async fn adult_videos_are_hidden_from_visitors_and_chosen_accounts() {
    let node = Node::start(&[PRODUCT_DEFAULTS, "--publish", "everything"]).await.unwrap();
    node.admit_visitors(true).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let videos: [(&str, &str, &[&str]); 3] =
        [("sm1", "Kettle mild", &[]), ("sm2", "Kettle spicy", &[]), ("sm3", "Kettle tagged", &["R-18"])];
    write_audio_folder(dir.path(), &videos).await;
    let file = dir.path().join("1 [sm2].info.json");
    let mut info: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    info["age_limit"] = json!(18);
    fs::write(file, info.to_string()).unwrap();
    import_folder(&node, dir.path(), None).await;
    let path = "/api/v1/videos/niconico%3Asm2";
    let manifest = node.get_as_admin(path).await.unwrap()["manifest"].as_str().unwrap().to_owned();
    let adult = Browser::invited(&node, "ada", "viewer").await.cookie;
    let child = Browser::invited(&node, "kim", "viewer").await.cookie;
    for (hides, status) in [("false", StatusCode::OK), ("true", StatusCode::NOT_FOUND)] {
        assert_setting_applies_without_a_restart(&node, hides, status).await;
    }
    node.cli_json(&["accounts", "hide-adult", "kim"]).await.unwrap();
    until_indexed(&node, 1).await;
    let items = [path.to_owned(), format!("/media/{manifest}/manifest.mpd"), format!("/blobs/{manifest}")];
    for (cookie, sees) in [(String::new(), false), (child, false), (adult, true)] {
        let user = Browser::with(&node, cookie);
        for list in LISTS {
            let page = user.get(list).await.html().await;
            let found = ["mild", "spicy", "tagged"].map(|word| page.contains(word));
            assert_eq!(found, [true, sees, sees], "{list}");
        }
        for item in &items {
            assert_eq!(
                user.get(item).await.status(),
                if sees { StatusCode::OK } else { StatusCode::NOT_FOUND },
                "{item}"
            );
        }
    }
    for (name, sees) in [("kim", false), ("ada", true)] {
        let items = in_app(&node, name).await;
        assert_eq!(["mild", "spicy"].map(|word| items.contains(word)), [true, sees], "{items}");
    }

    let (mild, visitor) = ("/api/v1/videos/niconico%3Asm1", Browser::visitor(&node));
    let media =
        format!("/media/{}/manifest.mpd", node.get(mild).await.unwrap()["manifest"].as_str().unwrap());
    let viewer = Browser::invited(&node, "eve", "viewer").await;
    let moderator = Browser::invited(&node, "mod", "moderator").await;
    let report = viewer.send(Method::POST, &format!("{mild}/reports"), &json!({ "kind": "adult" })).await;
    assert_eq!(report.status(), StatusCode::CREATED);
    assert_eq!(node.get_as_admin("/api/v1/reports").await.unwrap()["items"][0]["kind"], "adult");
    assert_eq!(set_adult(&viewer, mild, true).await, StatusCode::FORBIDDEN);
    assert_eq!(set_adult(&moderator, path, false).await, StatusCode::NO_CONTENT);
    assert_eq!(visitor.get(path).await.status(), StatusCode::NOT_FOUND, "the site's mark stays");
    let link = node.post("/api/v1/share-links", &json!({ "video": "niconico:sm1" })).await.unwrap();
    let link = link.json::<Value>().await.unwrap()["url"].as_str().unwrap().replace(&node.url(""), "");
    for is_adult in [true, false] {
        assert_eq!(set_adult(&moderator, mild, is_adult).await, StatusCode::NO_CONTENT);
        for item in [mild, &media, &link] {
            assert_eq!(visitor.get(item).await.status().is_success(), !is_adult, "{item}");
        }
        assert!(!is_adult || !in_app(&node, "kim").await.contains("mild"), "a mark applies at once");
        // Lists hide a video before the search has its mark, so they cannot show that the search is up to date.
        until_indexed(&node, u64::from(!is_adult)).await;
        for list in LISTS {
            let is_updated = async || Ok(visitor.get(list).await.html().await.contains("mild") != is_adult);
            node.until(&format!("{list} follows the mark"), is_updated).await.unwrap();
        }
        assert_eq!(in_app(&node, "kim").await.contains("mild"), !is_adult);
    }
    assert_page_follows_the_mark(&moderator, "/watch/niconico%3Asm1").await;
}

async fn assert_page_follows_the_mark(moderator: &Browser<'_>, path: &str) {
    for (value, confirmation, audience) in [
        ("true", "This node hides adult videos from visitors", "Visible to: Accounts, adults only"),
        ("false", "no longer marked as adult", "Visible to: Everybody"),
    ] {
        let done = moderator.form(&format!("{path}/adult"), &[("adult", value)]).await.html().await;
        assert!(done.contains(confirmation), "{done}");
        let page = moderator.get(path).await.html().await;
        assert!(page.contains(audience), "{page}");
        assert_eq!(page.contains("Anybody who knows"), value == "false", "{page}");
    }
}

#[tokio::test]
async fn marks_reach_members_mirrors_and_their_followers() {
    let fixture = fixture().await.unwrap();
    let (admin, mirror) = (home_node(&fixture, "admin").await, home_node(&fixture, "mirror").await);
    let mut member = home_node(&fixture, "member").await;
    let follower = Node::start(&["--proxy", &fixture.proxy(), "--hide-adult"]).await.unwrap();
    admin.cli_json(&["group", "create", "Source", "--public"]).await.unwrap();
    mirror.cli_json(&["group", "create", "Mirror", "--public"]).await.unwrap();
    let ticket = admin.cli_json(&["invite", "--group", "Source"]).await.unwrap();
    member.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    mirror
        .cli_json(&["group", "mirror", &link_of(&admin, "Source").await, "--group", "Mirror"])
        .await
        .unwrap();
    follower.cli_json(&["group", "follow", &link_of(&mirror, "Mirror").await]).await.unwrap();

    let uploader = Browser::invited(&member, "ada", "trusted").await;
    let audio = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
    upload_named(&uploader, ("song.m4a", "Song"), "private", &audio).await;
    let first =
        async || Ok::<_, anyhow::Error>(member.get_as_admin("/api/v1/videos").await?["items"][0].clone());
    member.until("the upload is archived", async || Ok(first().await?["state"] == "done")).await.unwrap();
    let id = first().await.unwrap()["id"].as_str().unwrap().to_owned();
    let in_path = id.replace(':', "%3A");
    let (video, page) = (format!("/api/v1/videos/{in_path}"), format!("/watch/{in_path}"));
    assert!(uploader.get(&page).await.html().await.contains("Mark as adult"));
    for (value, status) in [("true", StatusCode::OK), ("false", StatusCode::FORBIDDEN)] {
        assert_eq!(uploader.form(&format!("{page}/adult"), &[("adult", value)]).await.status(), status);
    }
    member.cli_json(&["audience", &id, "--group", "Source"]).await.unwrap();
    until_adult(&[&admin, &mirror, &follower], &video, true).await;
    assert_eq!(Browser::visitor(&follower).get(&video).await.status(), StatusCode::NOT_FOUND);

    let at_admin = Browser::admin(&admin).await;
    set_adult(&at_admin, &video, false).await;
    until_adult(&[&admin, &member, &mirror, &follower], &video, false).await;
    assert_eq!(Browser::visitor(&follower).get(&video).await.status(), StatusCode::OK);

    set_adult(&at_admin, &video, true).await;
    until_adult(&[&member, &follower], &video, true).await;
    set_adult(&Browser::admin(&member).await, &video, false).await;
    member.stop().await.unwrap();
    member.cli_json(&["rebuild"]).await.unwrap();
    member.restart().await.unwrap();
    // The tag follows the admin's mark in its feed.
    admin.post("/api/v1/tags", &json!({ "videos": [id], "add": ["later"] })).await.unwrap();
    let has_tag = async || Ok(member.get_as_admin(&video).await?["tags"] == json!(["later"]));
    member.until("the member has the admin's entries again", has_tag).await.unwrap();
    for (node, is_adult) in [(&member, false), (&admin, true), (&follower, true)] {
        assert_eq!(
            node.get_as_admin(&video).await.unwrap()["adult"],
            is_adult,
            "a member clears only locally"
        );
    }
}

async fn set_adult(user: &Browser<'_>, video: &str, is_adult: bool) -> StatusCode {
    let method = if is_adult { Method::POST } else { Method::DELETE };
    user.send(method, &format!("{video}/adult"), &json!({})).await.status()
}

async fn until_adult(nodes: &[&Node], video: &str, is_adult: bool) {
    for node in nodes {
        let agrees =
            async || Ok(node.get_as_admin(video).await.is_ok_and(|video| video["adult"] == is_adult));
        node.until(&format!("the video's adult mark is {is_adult}"), agrees).await.unwrap();
    }
}

async fn link_of(node: &Node, group: &str) -> String {
    node.cli_json(&["group", "link", group]).await.unwrap()["link"].as_str().unwrap().to_owned()
}
