//! Users browse creators, tags and archived playlists and filter results, but see nothing of private groups.

use std::{collections::BTreeSet, fs};

use horahora_testnet::cluster::{Node, fixture};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    sites::node_with_niconico_settings,
};

/// One field of each item of a list.
async fn fields(user: &Browser<'_>, path: &str, field: &str) -> Vec<Value> {
    let list: Value = user.get(path).await.json().await.unwrap();
    let items = list["items"].as_array().unwrap_or_else(|| panic!("{path}: {list}"));
    items.iter().map(|item| item[field].clone()).collect()
}

#[tokio::test]
async fn lists_and_filters_show_only_videos_that_the_viewer_may_see() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let mylist = node.request("https://www.nicovideo.jp/mylist/2").await.unwrap();
    node.settled(&mylist, &["done"]).await.unwrap();
    node.cli_json(&["group", "create", "夜", "--private"]).await.unwrap();
    node.cli_json(&["group", "viewers", "--here", "no"]).await.unwrap();
    let series = "https://www.nicovideo.jp/user/4242/series/2";
    assert!(node.cli(&["archive", series, "--group", "夜"]).await.unwrap().status.success());
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm3", "秘密のピアノ", &["秘密"])]).await;
    import_folder(&node, dir.path(), Some("夜")).await;
    let (ada, bob) =
        (Browser::invited(&node, "ada", "trusted").await, Browser::invited(&node, "bob", "viewer").await);
    let is_counted = async || {
        Ok(fields(&ada, "/api/v1/playlists", "videos").await == [2, 2]
            && fields(&ada, "/api/v1/search", "id").await.len() == 3)
    };
    node.until("all videos are counted", is_counted).await.unwrap();

    for (list, secret) in [("creators", "豆腐工場P"), ("tags", "秘密"), ("playlists", "月見シリーズ")]
    {
        let page = if list == "creators" { "/creators".to_owned() } else { format!("/browse/{list}") };
        let api = format!("/api/v1/{list}?q={secret}");
        assert_eq!(fields(&ada, &api, "name").await, [secret]);
        assert!(fields(&bob, &api, "name").await.is_empty(), "{list}");
        assert!(ada.get(&page).await.html().await.contains(secret), "{list}");
        assert!(!bob.get(&page).await.html().await.contains(secret), "{list}");
    }
    let private = fields(&ada, "/api/v1/playlists?q=月見", "id").await;
    let private = private[0].as_str().unwrap();
    for path in [format!("/browse/playlists/{private}"), format!("/api/v1/search?playlist={private}")] {
        assert_eq!(ada.get(&path).await.status(), StatusCode::OK);
        assert_eq!(bob.get(&path).await.status(), StatusCode::NOT_FOUND);
    }

    let (first, second) = ("niconico:sm2001", "niconico:sm2002");
    assert_eq!(fields(&bob, &format!("/api/v1/search?playlist={mylist}"), "id").await, [first, second]);
    let watch = format!("/watch/niconico%3Asm2001?list={mylist}");
    assert!(bob.get(&format!("/browse/playlists/{mylist}")).await.html().await.contains(&watch));
    assert!(bob.get(&watch).await.html().await.contains("1 of 2"));

    let marked = bob
        .send(Method::PUT, "/api/v1/account/progress/niconico%3Asm2001", &json!({ "watched": true }))
        .await;
    assert!(marked.status().is_success());
    assert_eq!(fields(&bob, "/api/v1/search?unwatched=1", "id").await, [second]);
    let visitor = Browser::visitor(&node);
    assert_eq!(visitor.get("/api/v1/search?unwatched=1").await.status(), StatusCode::FORBIDDEN);
    assert_eq!(visitor.get("/feeds/search.atom?unwatched=1&safety=lost").await.status(), StatusCode::OK);

    let has_one_copy = async || Ok(fields(&ada, "/api/v1/search?safety=too-few", "id").await.len() == 3);
    node.until("all videos have too few copies", has_one_copy).await.unwrap();
    assert!(fields(&ada, "/api/v1/search?safety=safe", "id").await.is_empty());
    assert_eq!(bob.get("/search?safety=safe").await.status(), StatusCode::FORBIDDEN);
    assert_eq!(fields(&ada, "/api/v1/videos?safety=too-few", "id").await.len(), 3);
    assert_eq!(bob.get("/api/v1/videos?safety=safe").await.status(), StatusCode::FORBIDDEN);
}

/// The first link after a part of a page. Icons are left out.
async fn link_after(user: &Browser<'_>, path: &str, part: &str) -> Option<String> {
    let page = user.get(path).await.html().await;
    let links = page.split_once(part)?.1.split("href=\"").skip(1);
    let link = links.filter_map(|rest| rest.split('"').next()).find(|link| !link.starts_with("/assets/"))?;
    Some(link.replace("&#38;", "&"))
}

#[tokio::test]
async fn a_tag_with_more_videos_than_a_page_is_sorted_by_date_and_plays_each_once() {
    const VIDEOS: usize = 26;
    fixture().await.unwrap();
    let (node, dir) = (Node::start(&["--encoders", "0"]).await.unwrap(), tempfile::tempdir().unwrap());
    let ids: Vec<_> = (1..=VIDEOS).map(|number| format!("sm{number}")).collect();
    let videos: Vec<_> = ids.iter().map(|id| (&**id, &**id, &["piano", "live"][..])).collect();
    write_audio_folder(dir.path(), &videos).await;
    let info = dir.path().join("4 [sm5].info.json");
    fs::write(&info, fs::read_to_string(&info).unwrap().replace("20091114", "20170101")).unwrap();
    import_folder(&node, dir.path(), None).await;
    let bob = Browser::invited(&node, "bob", "viewer").await;
    let is_indexed = async || Ok(fields(&bob, "/api/v1/search?limit=50", "id").await.len() == VIDEOS);
    node.until("all videos are indexed", is_indexed).await.unwrap();

    let (tag, watch) = ("/search?q=tag:piano", |number: usize| format!("/watch/niconico%3Asm{number}"));
    for path in [tag, "/search", "/creators/niconico/12"] {
        assert_eq!(link_after(&bob, path, "id=\"results\"").await, Some(watch(5)), "{path}");
    }
    assert_eq!(link_after(&bob, tag, "id=\"related-tags\"").await.unwrap(), "/search?q=tag%3Alive");
    for (video, next) in [(8, 9), (9, 10), (26, 5)] {
        let link = link_after(&bob, &watch(video), "id=\"next-videos\"").await;
        assert_eq!(link, Some(format!("{}?play=1", watch(next))));
    }

    let mut next = link_after(&bob, &format!("{}?tag=piano", watch(20)), "id=\"shuffle\"").await;
    let mut played = BTreeSet::new();
    while let Some(path) = next {
        next = link_after(&bob, &path, "id=\"next\"").await;
        assert!(played.insert(path), "a video plays twice: {played:?}");
    }
    assert_eq!(played.len(), VIDEOS);
}
