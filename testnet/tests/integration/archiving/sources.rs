//! Types of links, and lists that yt-dlp alone reads incorrectly.

use horahora_testnet::cluster::{Node, fixture};
use serde_json::Value;

use crate::support::{html::Html, python::test_driver, sites::node_with_niconico_settings};

const URLS: &str = include_str!("../../../testdata/urls.tsv");

#[tokio::test]
async fn odd_metadata_from_a_site_neither_fails_nor_hides_a_video() {
    test_driver("driver.py").await;
}

#[tokio::test]
async fn links_are_classified_without_network_requests() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let rows: Vec<Vec<&str>> =
        URLS.lines().filter(|line| !line.starts_with('#')).map(|line| line.split('\t').collect()).collect();
    assert!(rows.len() >= 150, "{}", rows.len());
    let mut wrong = Vec::new();
    for row in &rows {
        let found = inspected(&node, row[0], true).await;
        let output = ["kind", "extractor", "id"].map(|field| found[field].as_str().unwrap_or("-"));
        let output = output.map(|text| if text.starts_with("generic:") { "generic:*" } else { text });
        if output.iter().ne(row[1..].iter()) {
            wrong.push(format!("{}: {output:?}", row[0]));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

async fn inspected(node: &Node, url: &str, offline: bool) -> Value {
    let query: String = url::form_urlencoded::byte_serialize(url.as_bytes()).collect();
    node.get_as_admin(&format!("/api/v1/inspect?url={query}&offline={offline}")).await.unwrap()
}

#[tokio::test]
async fn link_is_previewed_before_it_is_archived() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let short = inspected(&node, "https://nico.ms/sm9", true).await;
    assert_eq!((short["kind"].as_str(), short["id"].as_str()), (Some("video"), Some("niconico:sm9")));
    assert_eq!(fixture.hits("www.nicovideo.jp/api/watch/v3_guest/sm9"), 0, "the site received no request");
    let tag = inspected(&node, "https://www.nicovideo.jp/tag/YTPMV_2400", false).await;
    assert_eq!((tag["kind"].as_str(), tag["count"].as_u64()), (Some("playlist"), Some(2_401)), "{tag}");
    let says = "A list of about 2,401 videos (niconico tag). \u{201c}YTPMV_2400\u{201d} Needs about 7 GB, and 8 h if one node does all the work.";
    assert_eq!(tag["says"], says);
    assert_eq!(tag["first"], serde_json::json!({ "listed": 100, "archived": 0 }));
    let wrong = inspected(&node, "https://www.nicovideo.jp/ranking", true).await;
    assert_eq!((wrong["kind"].as_str(), &wrong["id"]), (Some("unsupported"), &Value::Null));
    node.archive("https://nico.ms/sm9").await.unwrap();
    assert_eq!(inspected(&node, "https://www.nicovideo.jp/watch/sm9", true).await["archived"], true);
    let output = node.cli(&["inspect", "https://nico.ms/sm9", "--offline"]).await.unwrap();
    assert_eq!(
        String::from_utf8_lossy(&output.stdout).trim(),
        "One video (niconico). It is already archived."
    );
}

#[tokio::test]
async fn a_tag_of_niconico_is_archived_by_our_own_lister() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    fixture.set_error("sm30002", Some("removed"));
    let request = node.request("https://www.nicovideo.jp/tag/YTPMV_3").await.unwrap();
    let ended = node.settled(&request, &["done", "failed"]).await.unwrap();
    assert_eq!(ended["title"], "YTPMV_3");
    let videos = ["niconico:sm30003", "niconico:sm30002", "niconico:sm30001"];
    assert_eq!(ended["videos"], serde_json::json!(videos));
    let gone = node.get("/api/v1/videos/niconico%3Asm30002").await.unwrap();
    assert_eq!((gone["state"].as_str(), gone["code"].as_str()), (Some("gone"), Some("gone")), "{gone}");
    assert_eq!(ended["counts"]["done"], 2, "{ended}");
}

#[tokio::test]
async fn creator_page_lists_their_archived_videos() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    for id in ["sm11", "sm12"] {
        node.archive(&format!("https://www.nicovideo.jp/watch/{id}")).await.unwrap();
    }
    let video = node.get_as_admin("/api/v1/videos/niconico%3Asm11").await.unwrap();
    assert_eq!(video["creator_id"], "4242");
    let seen = node.get("/api/v1/creators/niconico/4242").await.unwrap();
    let ids: Vec<_> = seen["items"].as_array().unwrap().iter().map(|video| video["id"].clone()).collect();
    assert_eq!(ids, ["niconico:sm12", "niconico:sm11"]);
    assert_eq!((&seen["name"], &seen["names"][0]["name"]), (&video["creator"], &video["creator"]));
    let first = node.get("/api/v1/creators/niconico/4242?limit=1").await.unwrap();
    let path = format!("/api/v1/creators/niconico/4242?limit=1&after={}", first["next"].as_str().unwrap());
    let second = node.get(&path).await.unwrap();
    assert_eq!(second["items"][0]["id"], "niconico:sm11");
    let is_indexed = async || Ok(node.get("/api/v1/search?by=niconico/4242").await?["total"] == 2);
    node.until("the search finds both videos", is_indexed).await.unwrap();
    let page = node.bytes("/creators/niconico/4242").await.unwrap();
    let page = Html::new(page);
    assert!(page.contains("sm11") && page.contains(video["creator"].as_str().unwrap()), "{page}");
    let none = node.http_request(reqwest::Method::GET, "/api/v1/creators/niconico/1").send().await.unwrap();
    assert_eq!(none.status(), 404);
}

#[tokio::test]
async fn a_missing_part_of_a_list_is_named_and_has_its_own_exit_status() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    fixture.set_error("hare_1_playlists", Some("removed"));
    let url = format!("{}/fixtube/channel/hare_1", fixture.site());
    let done = node.cli(&["archive", &url, "--wait"]).await.unwrap();
    let output = String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned();
    assert_eq!(done.status.code(), Some(3), "{output}");
    assert!(output.contains("not archived: ") && output.contains("the list could not be read"), "{output}");
}

#[tokio::test]
async fn lists_of_every_kind_are_archived_completely() {
    let fixture = fixture().await.unwrap();
    let free = "requests_per_minute = 0\n[sites.\"bilibili.com\"]\nrequests_per_minute = 0";
    let (node, _dir) = node_with_niconico_settings(&fixture, &fixture.proxy(), free).await;
    let lists = [
        ("https://www.nicovideo.jp/search/SOUGHT_2", "SOUGHT_2", ["niconico:sm30002", "niconico:sm30001"]),
        ("https://www.nicovideo.jp/mylist/2", "お気に入り", ["niconico:sm2001", "niconico:sm2002"]),
        (
            "https://www.nicovideo.jp/user/4242/series/2",
            "月見シリーズ",
            ["niconico:sm2001", "niconico:sm2002"],
        ),
        (
            "https://ch.nicovideo.jp/tsukimi_2/video",
            "うさぎちゃんねる",
            ["niconico:so3002", "niconico:so3001"],
        ),
        (
            "https://search.bilibili.com/all?vt=1&keyword=%E5%85%94%E5%AD%90_2&order=pubdate",
            "兔子_2",
            ["bilibili:BV1Hora00002", "bilibili:BV1Hora00001"],
        ),
        (
            "https://space.bilibili.com/7003/lists/2?type=season",
            "兔子合集",
            ["bilibili:BV1Hora00001", "bilibili:BV1Hora00002"],
        ),
        (
            "https://space.bilibili.com/7003/lists/2?type=series",
            "兔子系列",
            ["bilibili:BV1Hora00001", "bilibili:BV1Hora00002"],
        ),
        (
            "https://space.bilibili.com/7003/favlist?fid=2&ftype=create",
            "收藏夹",
            ["bilibili:BV1Hora00001", "bilibili:BV1Hora00002"],
        ),
    ];
    for (url, title, videos) in lists {
        let request = node.request(url).await.unwrap();
        let ended = node.settled(&request, &["done", "failed", "refused"]).await.unwrap();
        assert_eq!(
            (&ended["title"], &ended["videos"]),
            (&title.into(), &serde_json::json!(videos)),
            "{ended}"
        );
        assert_eq!(ended["counts"]["done"], 2, "{ended}");
    }
    for video in ["sm2001", "BV1Hora00001"] {
        assert_eq!(fixture.served(video), 1, "a video in several lists is downloaded once");
    }
}

#[tokio::test]
async fn podcast_feed_is_archived_as_a_list_of_its_files() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let request = node.request(&format!("{}/feed.xml", fixture.site())).await.unwrap();
    let ended = node.settled(&request, &["done", "failed", "refused"]).await.unwrap();
    assert_eq!(
        (ended["title"].as_str(), ended["count"].as_u64()),
        (Some("うさぎラジオ"), Some(2)),
        "{ended}"
    );
    let page = node.get_as_admin(&format!("/api/v1/requests/{request}/videos")).await.unwrap();
    let stands: Vec<_> = page["items"].as_array().unwrap().iter().map(|v| v["state"].clone()).collect();
    assert_eq!(stands, ["done", "done"], "{page}");
    let broken = page["items"][1]["id"].as_str().unwrap().replace(':', "%3A");
    let broken = node.get_as_admin(&format!("/api/v1/videos/{broken}")).await.unwrap();
    assert!(broken["renditions"][0]["missing_ms"].as_u64() > Some(2_000), "its end is missing: {broken}");
    let video = page["items"][0]["id"].as_str().unwrap().replace(':', "%3A");
    let video = node.get_as_admin(&format!("/api/v1/videos/{video}")).await.unwrap();
    assert!(video["url"].as_str().unwrap().ends_with("/files/bbb.mp4"), "{video}");
}
