//! Bad input results in the documented code, reason and state, and the node continues.

use horahora_testnet::cluster::{Node, fixture};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::html::ReadHtml;

#[tokio::test]
async fn invalid_links_are_refused_immediately() {
    let fixture = fixture().await.unwrap();
    let node = Node::start(&["--proxy", &fixture.proxy()]).await.unwrap();
    for (body, code) in [
        (json!({ "url": "no link at all" }), "not-a-url"),
        (json!({ "url": "" }), "not-a-url"),
        (json!({ "url": "file:///etc/passwd" }), "unsupported-scheme"),
        (json!({ "url": "javascript:alert(1)" }), "unsupported-scheme"),
        (json!({ "url": "http://127.0.0.1:1/x" }), "private-address"),
        (json!({ "url": "http://[::1]/x" }), "private-address"),
        (json!({ "url": "http://192.168.0.1/x" }), "private-address"),
        (json!({ "url": "https://a:b@site.example/x" }), "credentials-in-url"),
        (json!({ "url": format!("https://site.example/{}", "x".repeat(5000)) }), "url-too-long"),
        (json!({ "link": "https://site.example/" }), "missing-url"),
        (json!({ "url": 7 }), "missing-url"),
        (json!(["https://site.example/"]), "missing-url"),
    ] {
        let response = node.post("/api/v1/requests", &body).await.unwrap();
        assert_eq!(response.status(), StatusCode::BAD_REQUEST, "{body}");
        let reply: Value = response.json().await.unwrap();
        assert_eq!(reply["code"], code, "{body}");
        assert!(reply["message"].as_str().unwrap().len() > 20, "{reply}");
    }
    let requests = node.get("/api/v1/requests").await.unwrap();
    assert_eq!(requests["items"], json!([]), "nothing of it was kept");
}

#[tokio::test]
async fn a_site_that_misses_all_videos_has_an_outage() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    fixture.set_error("sm8628149", Some("removed"));
    for id in ["sm501", "sm502", "sm503"] {
        fixture.set_error(id, Some("removed"));
        node.request(&format!("https://www.nicovideo.jp/watch/{id}")).await.unwrap();
    }
    let is_paused =
        async || Ok(node.get_as_admin("/api/v1/requests").await?.to_string().contains("The site is down"));
    node.until("the site has an outage", is_paused).await.unwrap();
}

#[tokio::test]
async fn site_refusals_get_their_code_and_reason() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let secret = node.data().join("secret.txt");
    std::fs::write(&secret, "the secret of this machine").unwrap();
    fixture.set_hls_target(&secret);
    let site = fixture.site();
    let tube = |id: &str| format!("{site}/fixtube/watch/{id}");
    let nico = |id: &str| format!("https://www.nicovideo.jp/watch/{id}");
    // The end of these files is missing, and the rest plays.
    for url in [tube("fxtruncated"), format!("{site}/files/truncated.mp4")] {
        let video = node.archive(&url).await.unwrap().remove(0);
        assert_eq!(video["state"], "done", "{video}");
        assert!(video["renditions"][0]["missing_ms"].as_u64() > Some(1_000), "{video}");
        node.cli_json(&["audience", video["id"].as_str().unwrap(), "--public"]).await.unwrap();
        assert!(node.play_through(&video).await.unwrap() > 10_000);
    }
    for (url, state, code) in [
        (format!("{site}/plain"), "refused", "unsupported"),
        (tube("fxremoved"), "gone", "gone"),
        (nico("sm90"), "gone", "gone"),
        (nico("sm95"), "gone", "gone"),
        (tube("fxprivate"), "needs-operator", "login"),
        (nico("sm91"), "needs-operator", "login"),
        (tube("fxlogin"), "needs-operator", "login"),
        (nico("sm93"), "needs-operator", "login"),
        (tube("fxgeo"), "needs-operator", "geo"),
        (nico("sm92"), "needs-operator", "geo"),
        (tube("fxupcoming"), "waiting", "not_yet"),
        (nico("sm94"), "waiting", "not_yet"),
        (nico("sm97"), "waiting", "transient"),
        (tube("fxbroken"), "waiting", "extractor_broken"),
        // The video's page still exists, so the node gets a new media address and tries again.
        (tube("fxmissing"), "waiting", "transient"),
        (tube("fxtext"), "failed", "not_media"),
        (format!("{site}/files/text.mp4"), "failed", "not_media"),
        (tube("fxhls"), "failed", "not_media"),
        (format!("{site}/files/playlist.mp4"), "failed", "not_media"),
        // These failures pause the whole site, so they come last.
        (nico("sm96"), "waiting", "rate_limited"),
        (tube("fx429"), "waiting", "rate_limited"),
    ] {
        let id = node.request(&url).await.unwrap();
        let request = node.settled(&id, &[state]).await.unwrap();
        assert_eq!(request["code"], code, "{url}: {request}");
        let reason = request["reason"].as_str().unwrap();
        assert!(reason.len() > 20 && !reason.contains("secret"), "{url}: {reason}");
    }
    let health = node.get_as_admin("/api/v1/health").await.unwrap();
    let asks = health["findings"].as_array().unwrap().iter().find(|one| one["title"] == "Requests").unwrap(); // One is refused, six need the admin, and four are no media. Deleted videos and pending retries do not count.
    assert_eq!(asks["said"], "11 recent downloads have failed.");
    // Requests for a paused site show the reason, and a new request ends the pause.
    let id = node.request(&tube("fx1")).await.unwrap();
    let paused = node.settled(&id, &["waiting", "done"]).await.unwrap();
    assert!(paused["state"] == "done" || paused["code"] == "rate_limited", "{paused}");
    assert_eq!(node.request(&tube("fx1")).await.unwrap(), id);
    node.settled(&id, &["done"]).await.unwrap();
    let audio = node.archive(&tube("fxaudio")).await.unwrap();
    assert!(audio[0]["reason"].as_str().unwrap().contains("only audio"));
}

#[tokio::test]
async fn unknown_ids_and_paths_return_not_found() {
    let node = Node::start(&[]).await.unwrap();
    let unknown = horahora_protocol::Cid::of(horahora_protocol::Codec::Raw, b"nobody has this");
    let sha = "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy";
    for (path, status, code) in [
        ("/api/v1/videos/niconico%3Asm1".to_owned(), 404, "unknown-video"),
        ("/api/v1/videos/nonsense".to_owned(), 404, "unknown-video"),
        ("/api/v1/requests/nonsense".to_owned(), 404, "unknown-request"),
        (format!("/api/v1/requests/{unknown}"), 404, "unknown-request"),
        ("/blobs/nonsense".to_owned(), 400, "bad-cid"),
        (format!("/blobs/{sha}"), 400, "bad-cid"),
        (format!("/blobs/{unknown}"), 404, "unknown-blob"),
        (format!("/media/{unknown}/manifest.mpd"), 404, "unknown-blob"),
        (format!("/media/live/{unknown}/manifest.mpd"), 404, "unknown-capture"),
        ("/api/v1/videos?after=xyz".to_owned(), 400, "bad-cursor"),
        ("/api/v2/anything".to_owned(), 404, "unknown-path"),
    ] {
        let response = node.http_request(Method::GET, &path).send().await.unwrap();
        assert_eq!(response.status().as_u16(), status, "{path}");
        let body: Value = response.json().await.unwrap();
        assert_eq!(body["code"], code, "{path}");
    }
    let page = node.http_request(Method::GET, "/watch/niconico%3Asm1").send().await.unwrap();
    assert_eq!(page.status(), StatusCode::NOT_FOUND);
    assert!(page.html().await.contains("does not have this video"));
}

#[tokio::test]
async fn unreachable_proxies_and_invalid_cookies_get_clear_messages() {
    let fixture = fixture().await.unwrap();
    let args = format!("--ytdlp-args={}", fixture.ytdlp_args());
    let mut node =
        Node::start(&["--allow-private-sources", "--proxy", &fixture.proxy(), &args]).await.unwrap();
    let cookies = node.data().join("cookies.txt");
    std::fs::write(&cookies, ".nicovideo.jp\tTRUE\t/\tTRUE\t1000000000\tuser_session\tx\n").unwrap();
    let missing = node.data().join("none.txt");
    let config = format!(
        "[sites.\"nicovideo.jp\"]\ncookies = {cookies:?}\n[sites.\"127.0.0.1\"]\ncookies = {missing:?}\n\
         [sites.\"dead.example\"]\nproxy = \"http://127.0.0.1:9\"\n"
    );
    std::fs::write(node.data().join("config.toml"), config).unwrap();
    node.stop().await.unwrap();
    node.restart().await.unwrap();
    for (url, state, message) in [
        ("https://www.nicovideo.jp/watch/sm93".to_owned(), "needs-operator", "expired"),
        (format!("{}/fixtube/watch/fx1", fixture.site()), "needs-operator", "cannot be read"),
        ("http://dead.example/video".to_owned(), "waiting", "The proxy http://127.0.0.1:9 does not answer"),
    ] {
        let id = node.request(&url).await.unwrap();
        let request = node.settled(&id, &[state]).await.unwrap();
        assert!(request["reason"].as_str().unwrap().contains(message), "{url}: {request}");
    }
    assert_eq!(std::fs::read_to_string(&cookies).unwrap().lines().count(), 1, "the file is not written to");
    // All other files are imported.
    node.archive("https://www.nicovideo.jp/watch/sm9").await.unwrap();
}

/// A separate file system in memory. Needs root, like the network tests.
struct SmallDisk(tempfile::TempDir);

impl SmallDisk {
    async fn mount(size: &str) -> Self {
        let disk = Self(tempfile::TempDir::with_prefix("horahora-disk-").unwrap());
        let size = format!("size={size}");
        let mut mount = tokio::process::Command::new("mount");
        let done = mount.args(["-t", "tmpfs", "-o", &size, "tmpfs"]).arg(disk.path()).status().await.unwrap();
        assert!(done.success(), "a disk of its own can be mounted");
        disk
    }

    fn path(&self) -> &std::path::Path {
        self.0.path()
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Files in use do not prevent the unmount.
        let _ = std::process::Command::new("umount").arg("--lazy").arg(self.path()).status();
    }
}

mod system {
    use super::*;

    #[tokio::test]
    async fn full_disk_is_reported_and_waiting_jobs_resume_automatically() {
        let fixture = fixture().await.unwrap();
        let disk = SmallDisk::mount("220m").await;
        let args = format!("--ytdlp-args={}", fixture.ytdlp_args());
        let options =
            ["--allow-private-sources", "--proxy", &fixture.proxy(), &args, "--keep-free-mb", "100"];
        let mut node = Node::start_in(&disk.path().join("data"), &options).await.unwrap();
        let site = fixture.site();
        let first = node.archive(&format!("{site}/fixtube/watch/fx1")).await.unwrap();
        assert_eq!(first[0]["state"], "done");
        let filler = disk.path().join("somebody-elses");
        std::fs::write(&filler, vec![1; 130_000_000]).unwrap();
        let id = node.request(&format!("{site}/fixtube/watch/fx2")).await.unwrap();
        let waits = node.settled(&id, &["waiting"]).await.unwrap();
        assert_eq!(waits["code"], "disk_full", "{waits}");
        assert!(waits["reason"].as_str().unwrap().contains("Free some space"), "{waits}");
        // The rest of the node works.
        let video =
            node.get_as_admin(&format!("/api/v1/videos/{}", first[0]["id"].as_str().unwrap())).await.unwrap();
        assert!(node.play_through(&video).await.unwrap() > 0);
        std::fs::remove_file(&filler).unwrap();
        node.settled(&id, &["done"]).await.unwrap();
        node.stop().await.unwrap();
    }
}
