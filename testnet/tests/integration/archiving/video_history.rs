//! The history of a video shows its changes on the original site, on every node that may see the video.

use horahora_testnet::cluster::{Node, fixture};
use serde_json::{Value, json};

use crate::support::{
    groups::{GROUP, form_group},
    html::Html,
    sites::node_with_niconico_settings,
    youtube::Setup,
};

const NO_LIMIT: &str = "requests_per_minute = 0";

#[tokio::test]
async fn members_show_the_same_new_title_removal_and_return() {
    let fixture = fixture().await.unwrap();
    let (author, _dir) = node_with_niconico_settings(&fixture, &fixture.proxy(), NO_LIMIT).await;
    let (member, _other_dir) = node_with_niconico_settings(&fixture, &fixture.proxy(), NO_LIMIT).await;
    let nodes = [author, member];
    let [author, member] = &nodes;
    // In a group, either member might download the video.
    let (url, path) = ("https://www.nicovideo.jp/watch/sm9", "/api/v1/videos/niconico%3Asm9");
    author.archive(url).await.unwrap();
    form_group(&nodes).await;
    author.cli_json(&["group", "add-videos", GROUP]).await.unwrap();
    let is_shared =
        async || Ok(member.get_as_admin(path).await.is_ok_and(|video| video["manifest"].is_string()));
    member.until("the member has the video", is_shared).await.unwrap();
    assert!(!Html::new(author.bytes("/watch/niconico%3Asm9").await.unwrap()).contains("id=\"changes\""));
    let title = author.get_as_admin(path).await.unwrap()["title"].as_str().unwrap().to_owned();

    fixture.remake("sm9");
    recheck_until(author, path, "title").await;
    fixture.set_error("sm9", Some("removed"));
    recheck_until(author, path, "removed").await;
    fixture.set_error("sm9", None);
    let history = recheck_until(author, path, "returned").await;

    let renamed = change(&history, "title").unwrap();
    assert_eq!(renamed["before"]["text"], title);
    assert_eq!(renamed["after"]["text"], format!("{title}改"));
    // Each group has its own entry, so the times of removals can differ by milliseconds.
    let is_same = async || {
        let theirs = member.get_as_admin(&format!("{path}/history")).await?;
        Ok(kinds(&theirs) == kinds(&history) && change(&theirs, "title") == Some(renamed))
    };
    member.until("the member has the same history", is_same).await.unwrap();
    let page = Html::new(author.bytes("/watch/niconico%3Asm9").await.unwrap());
    for text in ["Title changed", "Removed from the original site", "Back on the original site"] {
        assert!(page.contains(text), "{text}: {page}");
    }
}

#[tokio::test]
async fn both_versions_of_a_cut_video_play() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_with_niconico_settings(&fixture, &fixture.proxy(), NO_LIMIT).await;
    node.archive(&format!("{}/fixtube/watch/fxt1", fixture.site())).await.unwrap();
    fixture.shorten("fxt1");
    let history = recheck_until(&node, "/api/v1/videos/fixtube%3Afxt1", "length").await;
    let cut = change(&history, "length").unwrap();
    let mut descriptions = Vec::new();
    for (version, seconds) in [(&cut["before"], 40), (&cut["after"], 37)] {
        assert!(version["duration_ms"].as_u64().unwrap().abs_diff(seconds * 1_000) < 1_000, "{cut}");
        let link = format!("/watch/fixtube%3Afxt1?copy={}", version["capture"].as_str().unwrap());
        let page = String::from_utf8(node.bytes(&link).await.unwrap().to_vec()).unwrap();
        let (_, rest) = page.split_once("data-mpd=\"").unwrap();
        descriptions.push(node.bytes(rest.split('"').next().unwrap()).await.unwrap());
    }
    assert_ne!(descriptions[0], descriptions[1]);
    assert_eq!(cut["before"]["has_copy"], true);
}

#[tokio::test]
async fn new_thumbnail_is_in_the_history_after_the_first_check() {
    let (setup, id) = (Setup::start().await, "ordinary___");
    setup.archive(id).await;
    // An earlier check has already read the old thumbnail, and still runs.
    setup.set(id, json!({ "comments": 60 }));
    let reads = || setup.youtube().count("comments", id);
    let before = reads();
    setup.node.post(&format!("/api/v1/videos/youtube%3A{id}/look"), &json!({})).await.unwrap();
    setup.until("the check reads the comments", async || Ok(reads() > before)).await;
    setup.set(id, json!({ "thumbnail_edition": 1 }));
    setup.recheck(id).await;
    let path = format!("/api/v1/videos/youtube%3A{id}/history");
    let is_listed = async || Ok(kinds(&setup.node.get_as_admin(&path).await?) == ["thumbnail"]);
    setup.until("the history has the new thumbnail", is_listed).await;
}

/// Checks the original site until the history has a change of this kind, and returns the history.
async fn recheck_until(node: &Node, path: &str, kind: &str) -> Value {
    let history = format!("{path}/history");
    let is_noticed = async || {
        let jobs = node.get_as_admin("/api/v1/jobs").await?;
        let mut open = jobs["items"].as_array().into_iter().flatten();
        let is_checking = open.any(|job| {
            job["id"].as_str().is_some_and(|name| name.starts_with("look/")) && job["state"] != "waiting"
        });
        let has_change = change(&node.get_as_admin(&history).await?, kind).is_some();
        if !has_change && !is_checking {
            node.post(&format!("{path}/look"), &json!({})).await?;
        }
        Ok(has_change && !is_checking)
    };
    node.until(&format!("the history has a change of the kind {kind}"), is_noticed).await.unwrap();
    node.get_as_admin(&history).await.unwrap()
}

fn change<'a>(history: &'a Value, kind: &str) -> Option<&'a Value> {
    history["changes"].as_array()?.iter().find(|change| change["kind"] == kind)
}

fn kinds(history: &Value) -> Vec<&Value> {
    history["changes"].as_array().into_iter().flatten().map(|change| &change["kind"]).collect()
}
