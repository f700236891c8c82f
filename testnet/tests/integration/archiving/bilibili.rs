//! Bilibili with yt-dlp's real extractors, and channels whose tabs contain lists.

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::until_idle,
};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{
    groups::{form_group, request_in_group},
    python::test_driver,
    sites::node_with_check_interval,
    youtube::{missing_parts, rendition},
};

/// A node that requests videos from the simulated Bilibili without a limit.
async fn node_at(fixture: &Fixture) -> (Node, TempDir) {
    let dir = TempDir::with_prefix("horahora-bilibili-").unwrap();
    let set = "[sites.\"bilibili.com\"]\nrequests_per_minute = 0\n";
    std::fs::write(dir.path().join("config.toml"), set).unwrap();
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let node =
        Node::start_in(dir.path(), &["--allow-private-sources", "--proxy", &proxy, &args]).await.unwrap();
    (node, dir)
}

async fn videos(node: &Node, request: &str) -> Vec<Value> {
    let page = node.get_as_admin(&format!("/api/v1/requests/{request}/videos?limit=100")).await.unwrap();
    page["items"].as_array().unwrap().clone()
}

/// State and code of a request's first hundred videos, by the site's ID.
async fn stands(node: &Node, request: &str) -> Vec<(String, String, String)> {
    let word = |video: &Value, key: &str| video[key].as_str().unwrap_or_default().to_owned();
    let one = |video: &Value| {
        let id = word(video, "id");
        let ident = id.split_once(':').map_or(id.as_str(), |(_, ident)| ident);
        (ident.to_owned(), word(video, "state"), word(video, "code"))
    };
    let mut all: Vec<_> = videos(node, request).await.iter().map(one).collect();
    all.sort();
    all
}

/// The danmaku of all tracks of a video, as the player gets them.
async fn danmaku(node: &Node, video: &Value) -> Vec<(u64, String)> {
    let all =
        node.get(&format!("/media/{}/danmaku.json", video["manifest"].as_str().unwrap())).await.unwrap();
    let one =
        |comment: &Value| (comment["t_ms"].as_u64().unwrap(), comment["text"].as_str().unwrap().to_owned());
    all["comments"].as_array().unwrap().iter().map(one).collect()
}

#[tokio::test]
async fn each_part_is_archived_as_a_video_with_all_its_danmaku() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_at(&fixture).await;
    let parts = node.archive("https://www.bilibili.com/video/BV1Part00012").await.unwrap();
    assert_eq!(parts.len(), 2);
    for (n, video) in (1..).zip(&parts) {
        let name = format!("BV1Part00012_p{n}");
        assert_eq!((&video["id"], &video["state"]), (&json!(format!("bilibili:{name}")), &json!("done")));
        let title = video["title"].as_str().unwrap();
        assert!(title.ends_with(&format!(" p{n:02} 第{n}集")), "{title}");
        assert!(node.play_through(video).await.unwrap() > 10_000);
        assert_eq!(fixture.served(&name), 1, "{name} is downloaded once");
        assert_eq!(video["danmaku"], json!(["danmaku", "danmaku_segments"]));
        assert_eq!(video["subtitles"], json!([]));
        let expected = [
            (500, "前方高能 1"),
            (1_200, "上で止まる <b> & \"c\""),
            (1_900, name.as_str()),
            (2_000, "高级"),
            // The XML file does not contain this comment.
            (2_600, "だけの1"),
        ];
        assert_eq!(danmaku(&node, video).await, expected.map(|(at, text)| (at, text.to_owned())));
        let came =
            node.get(&format!("/media/{}/danmaku/1", video["manifest"].as_str().unwrap())).await.unwrap();
        assert_eq!(came["segments"].as_array().unwrap().len(), 1, "{came}");
        let info =
            node.get(&format!("/media/{}/info.json", video["manifest"].as_str().unwrap())).await.unwrap();
        assert_eq!(info["_old_archive_ids"], json!([format!("bilibili 200012_part{n}")]));
        assert_eq!(info["subtitles"]["danmaku_segments"], json!([{ "ext": "json" }]));
    }
    assert_eq!(fixture.hits("comment.bilibili.com/2000121.xml"), 1);
    assert_eq!(fixture.hits("api.bilibili.com/x/v2/dm/web/seg.so"), 2);
    // A part with its own URL is the same video.
    let again = node.archive("https://www.bilibili.com/video/BV1Part00012?p=2").await.unwrap();
    assert_eq!((again[0]["id"].as_str(), fixture.served("BV1Part00012_p2")), (parts[1]["id"].as_str(), 1));

    // A check adds the danmaku that only the XML file has, and keeps the others.
    let before = danmaku(&node, &parts[0]).await;
    fixture.grow("BV1Part00012_pool", 2);
    recheck(&node, "BV1Part00012_p1").await;
    let expected = [before, vec![(2_800, "low 1".to_owned()), (2_800, "low 2".to_owned())]].concat();
    let is_complete = async || Ok(danmaku(&node, &video(&node, "BV1Part00012_p1").await).await == expected);
    node.until("the danmaku are the union", is_complete).await.unwrap();

    // The shell recognises only real IDs in a link, and those have no 0.
    let link = "https://www.bilibili.com/video/BV1Part11112";
    let parts = node.archive(link).await.unwrap();
    node.cli_json(&["group", "create", "Club", "--public"]).await.unwrap();
    for part in &parts {
        node.cli_json(&["audience", part["id"].as_str().unwrap(), "--group", "Club"]).await.unwrap();
    }
    let effect =
        node.cli_json(&["block", link, "--reason=must-not-be-shown", "--group", "Club"]).await.unwrap();
    assert_eq!(effect["identical"][0]["id"], parts[1]["id"], "a block covers all parts: {effect}");
    let judged = node.cli_json(&["approve", "--refuse", link, "--group", "Club"]).await.unwrap();
    assert_eq!(judged["subjects"], 2, "a rejection covers all parts: {judged}");
    let hide = json!({ "kind": "video", "id": parts[0]["id"], "action": "hide", "reason": "a letter" });
    node.post("/api/v1/measures", &hide).await.unwrap().error_for_status().unwrap();
    let measures = node.get_as_admin("/api/v1/measures").await.unwrap();
    assert_eq!(measures["standing"].as_array().unwrap().len(), 2, "so does a local block: {measures}");
}

#[tokio::test]
async fn announced_data_is_fetched_or_named_as_missing() {
    test_driver("completeness.py").await;
}

async fn video(node: &Node, id: &str) -> Value {
    node.get_as_admin(&format!("/api/v1/videos/bilibili%3A{id}")).await.unwrap()
}

async fn page(node: &Node, path: &str) -> String {
    String::from_utf8(node.bytes(path).await.unwrap().to_vec()).unwrap()
}

async fn recheck(node: &Node, id: &str) {
    let response = node.post(&format!("/api/v1/videos/bilibili%3A{id}/look"), &json!({})).await.unwrap();
    assert_eq!(response.status(), 202);
}

/// Waits until a video is archived under a title with this end.
async fn until_titled(node: &Node, id: &str, end: &str) {
    let is_titled = async || {
        let video = node.get_as_admin(&format!("/api/v1/videos/bilibili%3A{id}")).await.unwrap_or_default();
        Ok(video["state"] == "done" && video["title"].as_str().is_some_and(|title| title.ends_with(end)))
    };
    node.until(&format!("{id} is {end}"), is_titled).await.unwrap();
}

#[tokio::test]
async fn parts_keep_their_ids_when_others_are_inserted_and_removed() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_at(&fixture).await;
    let [first, appended, inserted] = ["BV1Part11113", "BV1Part11113_p3", "BV1Part11113_2111133"];
    let url = format!("https://www.bilibili.com/video/{first}");
    fixture.arrange(first, &[1]);
    for link in [format!("{url}?p=1"), url.clone()] {
        assert_eq!(node.archive(&link).await.unwrap()[0]["id"], format!("bilibili:{first}"));
    }

    fixture.arrange(first, &[3, 1, 2]);
    recheck(&node, first).await;
    for (id, title) in [(inserted, "p01 第3集"), (first, "p02 第1集"), (appended, "p03 第2集")] {
        until_titled(&node, id, title).await;
    }
    let watch = page(&node, &format!("/watch/bilibili%3A{inserted}")).await;
    let list = watch.split_once("id=\"list\"").unwrap().1;
    assert!(["P1 第3集", "P2 第1集", "P3 第2集"].map(|name| list.find(name).unwrap()).is_sorted());
    assert!(watch.contains(&format!("{first}?play=1")), "the next part plays afterwards");

    fixture.arrange(first, &[2, 3]);
    recheck(&node, first).await;
    until_titled(&node, appended, "p01 第2集").await;
    until_titled(&node, inserted, "p02 第3集").await;
    assert_eq!(node.archive(&format!("{url}?p=2")).await.unwrap()[0]["id"], format!("bilibili:{inserted}"));
    until_idle(&node).await.unwrap();
    for (part, id) in (1..).zip([first, appended, inserted]) {
        let (video, name) = (video(&node, id).await, format!("{first}_p{part}"));
        assert_eq!(video["gone_at"].is_null(), id != first, "{video}");
        assert_eq!(
            video["danmaku"],
            json!(["danmaku", "danmaku_segments"]),
            "checks added no danmaku to {id}"
        );
        assert_eq!(fixture.served(&name), 1);
        assert!(danmaku(&node, &video).await.contains(&(1_900, name)));
    }
}

#[tokio::test]
async fn new_part_of_a_private_video_is_private() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_at(&fixture).await;
    let [first, second] = ["BV1Part11114", "BV1Part11114_p2"];
    fixture.arrange(first, &[1]);
    let archived = node.archive(&format!("https://www.bilibili.com/video/{first}")).await.unwrap();
    assert_eq!(archived[0]["visibility"], "public");
    until_idle(&node).await.unwrap();
    node.cli_json(&["audience", &format!("bilibili:{first}"), "--household"]).await.unwrap();
    fixture.arrange(first, &[1, 2]);
    recheck(&node, first).await;
    until_titled(&node, second, "p02 第2集").await;
    assert_eq!(video(&node, second).await["visibility"], "private");

    until_idle(&node).await.unwrap();
    node.cli_json(&["audience", &format!("bilibili:{first}"), "--only-me"]).await.unwrap();
    fixture.arrange(first, &[1, 2, 3]);
    recheck(&node, first).await;
    until_titled(&node, "BV1Part11114_p3", "p03 第3集").await;
    // A listing finds new parts too.
    until_idle(&node).await.unwrap();
    fixture.arrange(first, &[1, 2, 3, 4]);
    node.request(&format!("https://www.bilibili.com/video/{first}")).await.unwrap();
    until_titled(&node, "BV1Part11114_p4", "p04 第4集").await;
    for part in ["BV1Part11114_p3", "BV1Part11114_p4"] {
        assert_eq!(video(&node, part).await["visibility"], "me", "{part}");
    }
}

#[tokio::test]
async fn listing_does_not_name_a_private_part_to_the_group() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_at(&fixture).await;
    let nodes = [node, Node::at(&fixture).await.unwrap()];
    let [node, friend] = &nodes;
    // Otherwise the friend could read the list on the site.
    assert!(friend.cli(&["pause", "2"]).await.unwrap().status.success());
    form_group(&nodes[..1]).await;
    let (bvid, url) = ("BV1Part11114", "https://www.bilibili.com/video/BV1Part11114");
    fixture.arrange(bvid, &[1, 2]);
    let request = request_in_group(node, url).await;
    node.settled(&request, &["done"]).await.unwrap();
    until_idle(node).await.unwrap();
    node.cli_json(&["audience", &format!("bilibili:{bvid}_p1"), "--only-me"]).await.unwrap();
    // A group with other members would have kept the part.
    crate::support::home_nodes::join(friend, node).await;
    fixture.arrange(bvid, &[1, 2, 3]);
    request_in_group(node, url).await;
    until_titled(node, "BV1Part11114_p3", "p03 第3集").await;
    node.settled(&request, &["done"]).await.unwrap();
    // A later entry of the same feed arrives after the listing.
    let later = request_in_group(node, &format!("{}/plain", fixture.site())).await;
    let has_arrived = async || Ok(friend.get_as_admin(&format!("/api/v1/requests/{later}")).await.is_ok());
    friend.until("the friend has the listing", has_arrived).await.unwrap();
    let known: Vec<_> = stands(friend, &request).await.into_iter().map(|(id, ..)| id).collect();
    assert!(known.contains(&format!("{bvid}_p2")) && !known.contains(&format!("{bvid}_p3")), "{known:?}");
}

#[tokio::test]
async fn new_part_arrives_when_the_list_of_its_creator_is_checked() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_with_check_interval(&fixture, 2).await;
    fixture.arrange("BV1Part00013", &[1]);
    let request = json!({ "url": "https://space.bilibili.com/9000/video", "options": { "follow": true } });
    node.post("/api/v1/requests", &request).await.unwrap().error_for_status().unwrap();
    until_titled(&node, "BV1Part00013", "more").await;
    fixture.arrange("BV1Part00013", &[1, 2]);
    until_titled(&node, "BV1Part00013_p2", "p02 第2集").await;
    fixture.arrange("BV1Part00013", &[1, 2, 3]);
    until_titled(&node, "BV1Part00013_p3", "p03 第3集").await;
    assert_eq!(fixture.served("BV1Part00013_p1"), 1);
}

#[tokio::test]
async fn scenes_of_an_interactive_video_are_archived_once_with_audio() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_at(&fixture).await;
    let scenes = node.archive("https://www.bilibili.com/video/BV1Game11112").await.unwrap();
    assert_eq!(scenes.len(), 2);
    recheck(&node, "BV1Game11112_4111122").await;
    until_idle(&node).await.unwrap();
    for number in 1..=2 {
        let (scene, name) =
            (video(&node, &format!("BV1Game11112_411112{number}")).await, format!("BV1Game11112_p{number}"));
        rendition(&scene, "audio");
        assert_eq!(fixture.served(&name), 1);
        assert!(danmaku(&node, &scene).await.contains(&(1_900, name)));
    }
    let found = node.http_request(reqwest::Method::GET, "/search?q=BV1Game11112").send().await.unwrap();
    assert!(found.headers()["location"].to_str().unwrap().contains("BV1Game11112_4111121"));
}

#[tokio::test]
async fn long_video_gets_more_danmaku_than_the_xml_file_contains() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_at(&fixture).await;
    let long = node.archive("https://www.bilibili.com/video/BV1Long00001").await.unwrap();
    let comments = danmaku(&node, &long[0]).await;
    assert_eq!(comments.last(), Some(&(5_762_600, "だけの17".to_owned())));
    assert_eq!(comments.len(), 17 * 5);
    assert_eq!(fixture.hits("api.bilibili.com/x/v2/dm/web/seg.so"), 17);
    let episode = node.archive("https://www.bilibili.com/bangumi/play/ep7").await.unwrap();
    assert_eq!((&episode[0]["id"], &episode[0]["title"]), (&json!("bilibilibangumi:7"), &json!("7 月へ")));
    assert_eq!(danmaku(&node, &episode[0]).await.last(), Some(&(2_600, "だけの1".to_owned())));
    assert_eq!(fixture.hits("api.bilibili.com/x/v2/dm/web/seg.so"), 18);
    // If the danmaku segments fail, the video is archived with the danmaku of the XML file.
    fixture.set_error("BV1Hora00002_danmaku", Some("412"));
    let other = node.archive("https://www.bilibili.com/video/BV1Hora00002").await.unwrap();
    assert_eq!(other[0]["danmaku"], json!(["danmaku"]));
    // The site is paused at once, so the comments wait as well.
    assert_eq!(missing_parts(&other[0]), ["comments: rate_limited", "danmaku: rate_limited"]);
    let sites = node.get_as_admin("/api/v1/sites").await.unwrap();
    let site = sites["items"].as_array().unwrap().iter().find(|site| site["site"] == "bilibili.com");
    assert_eq!(site.unwrap()["code"], "rate_limited", "{sites}");
    let comments = danmaku(&node, &other[0]).await;
    assert_eq!(comments[2..], [(1_900, "BV1Hora00002".to_owned()), (2_000, "高级".to_owned())]);
    assert_eq!(fixture.hits("api.bilibili.com/x/v2/dm/web/seg.so"), 19);
}

#[tokio::test]
async fn space_is_archived_except_for_deleted_videos() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_at(&fixture).await;
    fixture.set_error("BV1Hora00002", Some("removed"));
    fixture.set_error("BV1Hora00003", Some("login"));
    let url = "https://space.bilibili.com/7004/video";
    let id = node.request(url).await.unwrap();
    node.settled(&id, &["done", "failed", "needs-operator", "gone"]).await.unwrap();
    let word = str::to_owned;
    let stand = |id: &str, state: &str, code: &str| (word(id), word(state), word(code));
    let expected = [
        stand("BV1Hora00001", "done", ""),
        stand("BV1Hora00002", "gone", "gone"),
        stand("BV1Hora00003", "needs-operator", "login"),
        stand("BV1Hora00004", "done", ""),
    ];
    assert_eq!(stands(&node, &id).await, expected);
    // If the check of the site fails, the node still shows the archived details.
    let retry = async || {
        let output = node.cli(&["downloads", "retry", &id]).await.unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    };
    fixture.set_error("7004", Some("412"));
    retry().await;
    let waits = node.settled(&id, &["waiting"]).await.unwrap();
    assert_eq!((&waits["code"], &waits["counts"]["done"]), (&json!("rate_limited"), &json!(2)), "{waits}");
    fixture.set_error("7004", None);
    // A new video is added to the list, and an archived one disappears from it. The archived copy stays.
    fixture.grow("7004", 1);
    fixture.vanish("BV1Hora00001");
    retry().await;
    let there = async || {
        let all = stands(&node, &id).await;
        Ok(all.contains(&stand("BV1Hora00005", "done", ""))
            && all.contains(&stand("BV1Hora00001", "done", "")))
    };
    node.until("the new video is archived and the old one stays", there).await.unwrap();
    assert_eq!(fixture.served("BV1Hora00001"), 1);
}

#[tokio::test]
async fn all_parts_are_archived_although_the_space_does_not_list_them() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_at(&fixture).await;
    let id = node.request("https://space.bilibili.com/9001/video").await.unwrap();
    let word = str::to_owned;
    let stand = |id: &str, state: &str, code: &str| (word(id), word(state), word(code));
    let mut expected = vec![stand("BV1Hora00001", "done", ""), stand("BV1Part00013", "refused", "parts")];
    expected.extend((1..=3).map(|n| stand(&format!("BV1Part00013_p{n}"), "done", "")));
    let all = async || Ok(stands(&node, &id).await == expected);
    node.until("all parts are archived", all).await.unwrap();
    let seen = node.settled(&id, &["done"]).await.unwrap();
    assert_eq!((&seen["counts"]["done"], &seen["counts"]["failed"]), (&json!(4), &json!(0)), "{seen}");
    // Only the four downloads use the player's API. Listing the videos does not.
    assert_eq!(fixture.hits("api.bilibili.com/x/player/wbi/playurl"), 4);
    // A later check finds the same video.
    let output = node.cli(&["downloads", "retry", &id]).await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    node.settled(&id, &["done"]).await.unwrap();
    node.until("all parts are archived", all).await.unwrap();
    (1..=3).for_each(|n| assert_eq!(fixture.served(&format!("BV1Part00013_p{n}")), 1));
}

#[tokio::test]
async fn video_blocked_by_risk_control_is_downloaded_after_the_block() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_at(&fixture).await;
    fixture.set_error("7001", Some("412"));
    let url = "https://space.bilibili.com/7001/video";
    let id = node.request(url).await.unwrap();
    let waits = node.settled(&id, &["waiting"]).await.unwrap();
    assert_eq!(waits["code"], "rate_limited", "{waits}");
    // The site still gives its videos, so a second refusal delays only the list.
    assert_eq!(node.request(url).await.unwrap(), id);
    let is_delayed = async || {
        let jobs = node.get_as_admin("/api/v1/jobs").await?;
        Ok(jobs["items"].as_array().unwrap().iter().any(|job| job["attempts"] == 1))
    };
    node.until("the list has a delay of its own", is_delayed).await.unwrap();
    let sites = node.get_as_admin("/api/v1/sites").await.unwrap();
    assert!(!sites.to_string().contains("rate_limited"), "{sites}");
    fixture.set_error("7001", None);
    fixture.set_error("BV1Hora00001", Some("412"));
    // A new request for the same link does not wait for the delay.
    assert_eq!(node.request(url).await.unwrap(), id);
    let waits =
        async || Ok(stands(&node, &id).await.first().is_some_and(|(.., code)| code == "rate_limited"));
    node.until("its video waits", waits).await.unwrap();
    assert_eq!(stands(&node, &id).await[0].1, "waiting");
    // A new request retries nothing while the listing is still running.
    node.settled(&id, &["waiting"]).await.unwrap();
    fixture.set_error("BV1Hora00001", None);
    assert_eq!(node.request(url).await.unwrap(), id);
    node.settled(&id, &["done"]).await.unwrap();
    assert_eq!(fixture.served("BV1Hora00001"), 1);
}

#[tokio::test]
async fn video_is_stored_while_guests_are_blocked_and_shared_if_it_proves_public() {
    let fixture = fixture().await.unwrap();
    let (mut node, dir) = node_at(&fixture).await;
    node.stop().await.unwrap();
    let cookies = dir.path().join("cookies.txt");
    let jar = "# Netscape HTTP Cookie File\n.bilibili.com\tTRUE\t/\tFALSE\t4000000000\taccount\tada\n";
    std::fs::write(&cookies, jar).unwrap();
    let config =
        format!("[sites.\"bilibili.com\"]\nrequests_per_minute = 0\ncookies = '{}'\n", cookies.display());
    std::fs::write(dir.path().join("config.toml"), config).unwrap();
    node.restart().await.unwrap();
    let visibility = async |node: &Node, id: &str| {
        node.cli_json(&["audience", &format!("bilibili:{id}")]).await.unwrap()["visibility"].clone()
    };
    // The checks run in this order.
    let (hidden, marked, public) = ("BV1Hora00001", "BV1Hora00002", "BV1Hora00003");
    for id in [hidden, marked, public] {
        fixture.set_error(&format!("{id}_guest"), Some("412"));
        node.archive(&format!("https://www.bilibili.com/video/{id}")).await.unwrap();
        assert_eq!(visibility(&node, id).await, "private", "{id}");
        fixture.set_error(&format!("{id}_guest"), (id == hidden).then_some("private"));
    }
    node.cli_json(&["audience", &format!("bilibili:{marked}"), "--household"]).await.unwrap();
    node.stop().await.unwrap();
    node.restart().await.unwrap();
    let is_shared = async || Ok(visibility(&node, public).await == "public");
    node.until("the public video is shared", is_shared).await.unwrap();
    for id in [hidden, marked] {
        assert_eq!(visibility(&node, id).await, "private", "{id}");
    }
    assert_eq!(fixture.served(public), 1);
}

#[tokio::test]
async fn channel_is_archived_with_its_tabs_and_their_playlists() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_at(&fixture).await;
    let url = format!("{}/fixtube/channel/rabbit_4", fixture.site());
    // One list of the channel no longer exists.
    fixture.set_error("rabbit_4_best", Some("removed"));
    let id = node.request(&url).await.unwrap();
    let ended = node.settled(&id, &["done", "failed", "needs-operator", "gone"]).await.unwrap();
    assert_eq!(ended["title"], "月見ちゃんねる rabbit_4");
    let word = str::to_owned;
    let stand = |id: &str, state: &str, code: &str| (word(id), word(state), word(code));
    let mut expected: Vec<_> =
        ["fxm1", "fxm2", "fxm3", "fxm4", "fxm90001", "fxm90002"].map(|id| stand(id, "done", "")).into();
    expected.extend([
        stand("fxmembers", "needs-operator", "login"),
        stand("fxprivate", "needs-operator", "login"),
        stand("fxremoved", "gone", "gone"),
        stand("fxterminated", "gone", "gone"),
    ]);
    assert_eq!(stands(&node, &id).await, expected);
    assert_eq!(fixture.served("fxm4"), 1, "a video in several lists is downloaded once");
    fixture.grow("rabbit_4", 1);
    fixture.vanish("fxm2");
    let output = node.cli(&["downloads", "retry", &id]).await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let there = async || Ok(stands(&node, &id).await.contains(&stand("fxm5", "done", "")));
    node.until("the new video is archived", there).await.unwrap();
    assert!(stands(&node, &id).await.contains(&stand("fxm2", "done", "")));
}
