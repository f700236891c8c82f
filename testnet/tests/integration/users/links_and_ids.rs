//! A link or an ID leads to its video, but only for those who may see the video.

use std::fs;

use horahora_testnet::cluster::{Node, fixture};
use serde_json::{Value, json};
use url::form_urlencoded;

use crate::support::imports::{import_folder, write_audio_folder};

fn encoded(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

/// The path at which a visitor arrives, and the page.
async fn visit(node: &Node, path: &str) -> (String, String) {
    let response = reqwest::get(node.url(path)).await.unwrap();
    (response.url().path().to_owned(), response.text().await.unwrap())
}

async fn search(node: &Node, text: &str) -> Value {
    node.get(&format!("/api/v1/search?q={}", encoded(text))).await.unwrap()
}

#[tokio::test]
async fn link_from_an_app_gives_all_parts_without_naming_the_sharer() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    fs::write(dir.path().join("config.toml"), "[sites.\"bilibili.com\"]\nrequests_per_minute = 0\n").unwrap();
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let node =
        Node::start_in(dir.path(), &["--allow-private-sources", "--proxy", &proxy, &args]).await.unwrap();
    let link = "https://www.bilibili.com/video/BV1Part00012";
    let short = node.request("https://b23.tv/Part00012").await.unwrap();
    let shared = node.settled(&short, &["done"]).await.unwrap();
    assert_eq!(shared["url"], link, "the group gets the target instead of the short link");
    let parts = node.archive(link).await.unwrap();
    assert_eq!(parts.len(), 2);
    for part in &parts {
        let manifest = part["manifest"].as_str().unwrap();
        for path in [format!("/blobs/{manifest}"), format!("/media/{manifest}/info.json")] {
            let (_, stored) = visit(&node, &path).await;
            assert!(stored.contains("/video/BV1Part00012") && !stored.contains("SHARER"), "{stored}");
        }
    }
    // The short link stays on this node, so visitors do not find it.
    let search = reqwest::Client::new().get(node.url("/search?q=https://b23.tv/Part00012"));
    let found = search.bearer_auth(node.token()).send().await.unwrap().text().await.unwrap();
    assert!(found.contains(parts[0]["manifest"].as_str().unwrap()), "the short link opens the first part");
    let id = node.request(&format!("{link}?mid=SHARER&p=1&share_session_id=S")).await.unwrap();
    assert_eq!(node.request(link).await.unwrap(), id);
}

#[tokio::test]
async fn imported_parts_without_numbers_are_found_by_their_link_and_folder() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = Node::at(&fixture).await.unwrap();
    let (folder, link) = (dir.path().join("Piano course"), "https://www.bilibili.com/video/BV1GJ411x7h7");
    fs::create_dir(&folder).unwrap();
    for title in ["Scales", "Chords"] {
        write_audio_folder(dir.path(), &[("sm1", title, &[])]).await;
        fs::rename(dir.path().join("0 [sm1].m4a"), folder.join(format!("{title}.m4a"))).unwrap();
        let nfo = format!("<episodedetails><title>{title}</title><website>{link}</website></episodedetails>");
        fs::write(folder.join(format!("{title}.nfo")), nfo).unwrap();
    }
    import_folder(&node, &folder, None).await;
    let is_found = async || Ok(node.get_as_admin("/api/v1/search?q=piano").await?["total"] == 2);
    node.until("both parts are found", is_found).await.unwrap();
    for text in [link, "BV1GJ411x7h7"] {
        let (_, page) = visit(&node, &format!("/search?q={}", encoded(text))).await;
        assert!(["BV1GJ411x7h7_n", "Scales", "Chords"].iter().all(|text| page.contains(text)), "{page}");
    }
}

#[tokio::test]
async fn links_and_ids_lead_to_their_video() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let archived = node.cli(&["archive", "sm9", "--wait"]).await.unwrap();
    assert!(archived.status.success(), "{}", String::from_utf8_lossy(&archived.stderr));
    let (link, watch) = ("https://www.nicovideo.jp/watch/sm9", "/watch/niconico%3Asm9");
    let wayback = format!("https://web.archive.org/web/2010/{link}");
    for text in ["sm9", " ｓｍ９ ", "niconico:sm9", "nico.ms/sm9", link, wayback.as_str()] {
        assert_eq!(search(&node, text).await["items"][0]["id"], "niconico:sm9", "{text}");
        assert_eq!(visit(&node, &format!("/search?q={}", encoded(text))).await.0, watch, "{text}");
        let (_, page) = visit(&node, &format!("/archive?url={}", encoded(text))).await;
        assert!(page.contains("This video is archived"), "{text}: {page}");
    }
    assert_eq!(node.cli_json(&["why", link]).await.unwrap()["held"], "whole");
    assert_eq!(node.cli_json(&["doctor", "--verify", "sm9"]).await.unwrap()["problems"], json!([]));
    // The description of every made-up video mentions sm9.
    let (_, page) = visit(&node, watch).await;
    assert!(page.contains(&format!("<a href=\"{watch}\">sm9</a>")), "{page}");
    // Videos of other sites are found by the link of their request.
    let other = format!("{}/fixtube/watch/fx1", fixture.site());
    node.archive(&other).await.unwrap();
    assert_eq!(search(&node, &other).await["items"][0]["id"], "fixtube:fx1");
    assert_eq!((fixture.served("sm9"), fixture.served("fx1")), (1, 1));
}

#[tokio::test]
async fn private_videos_look_like_unknown_ones() {
    fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let unknown = search(&node, "sm3").await;
    assert_eq!((&unknown["video"], &unknown["total"]), (&json!("niconico:sm3"), &json!(0)));
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm3", "秘密のピアノ", &["音MAD"])]).await;
    node.cli_json(&["group", "create", "夜", "--private"]).await.unwrap();
    import_folder(&node, dir.path(), Some("夜")).await;
    assert_eq!(node.get_as_admin("/api/v1/search?q=sm3").await.unwrap()["total"], 1);
    assert_eq!(search(&node, "sm3").await, unknown);
    for path in ["/search?q=sm3", "/search?q=nico.ms/sm3", "/archive?text=sm3"] {
        let (_, page) = visit(&node, path).await;
        assert!(page.contains("id=\"named\"") && !page.contains("秘密"), "{path}: {page}");
    }
}
