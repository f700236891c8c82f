//! Settings of sites, and the test of the real sites.

use std::{fs, path::Path, process::Output, sync::Arc};

use axum::{Router, http::Uri};
use horahora_testnet::{
    cluster::{Node, PRODUCT_DEFAULTS, binary, fixture, shared_dir, tools},
    fixture::{
        Fixture,
        youtube::{COOKIES, watch_url},
    },
};
use parking_lot::Mutex;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::{net::TcpListener, process::Command, task::JoinSet};

use crate::support::html::ReadHtml;

/// A provider of PO tokens. After each token it requests its server as a site's redirect would, in the same thread.
const PROVIDER: &str = "
from yt_dlp.extractor.youtube.pot.provider import PoTokenProvider, PoTokenResponse, register_provider
from yt_dlp.networking import Request
from yt_dlp.networking.exceptions import RequestError


@register_provider
class LocalPTP(PoTokenProvider):
    _SUPPORTED_CONTEXTS = _SUPPORTED_CLIENTS = _SUPPORTED_EXTERNAL_REQUEST_FEATURES = None

    def is_available(self) -> bool:
        return True

    def _real_request_pot(self, request: object) -> PoTokenResponse:
        server = self._configuration_arg('base_url')[0]
        token = self._request_webpage(Request(f'{server}/token', proxies={'all': None})).read().decode()
        for send, url in (self.ie._downloader.urlopen, f'{server}/redirected'), (self._request_webpage, 'OTHER/unnamed'):
            try:
                send(Request(url, proxies={'all': None}))
            except RequestError:
                pass
        return PoTokenResponse(po_token=token)
";
const TESTED_VIDEO: &str = "jNQXAC9IVRw";

async fn save_cookies(node: &Node, cookies: &str) {
    let request =
        node.http_request(Method::PUT, "/api/v1/sites/youtube.com/cookies").bearer_auth(node.token());
    assert_eq!(request.json(&json!({ "cookies": cookies })).send().await.unwrap().status(), 204);
}

async fn cookie_state(node: &Node) -> String {
    let sites = node.get_as_admin("/api/v1/sites").await.unwrap();
    let site = sites["items"].as_array().unwrap().iter().find(|site| site["site"] == "youtube.com").unwrap();
    site["cookies"].as_str().unwrap().to_owned()
}

/// Starts a server that answers everything with a token. Returns its URL and the requested paths.
async fn token_server(servers: &mut JoinSet<()>) -> (String, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (url, paths) =
        (format!("http://{}", listener.local_addr().unwrap()), Arc::<Mutex<Vec<_>>>::default());
    let log = Arc::clone(&paths);
    let router = Router::new().fallback(async move |uri: Uri| {
        log.lock().push(uri.path().to_owned());
        "dG9rZW4h"
    });
    servers.spawn(async move { axum::serve(listener, router).await.unwrap() });
    (url, paths)
}

/// Runs `doctor --sites` for a data folder without a node.
async fn doctor_alone(fixture: &Fixture, dir: &Path, proxy: &str) -> Output {
    tools().await.unwrap();
    let config = format!(
        "proxy = {proxy:?}\nytdlp_args = {:?}\ntools_dir = {:?}\n[sites.\"youtube.com\"]\ncookies = {:?}\n",
        fixture.ytdlp_args(),
        shared_dir().unwrap().join("tools").to_str().unwrap(),
        dir.join("cookies.txt").to_str().unwrap(),
    );
    fs::write(dir.join("config.toml"), config).unwrap();
    fs::write(dir.join("cookies.txt"), COOKIES).unwrap();
    let mut command = Command::new(binary().unwrap());
    command.arg("--data-dir").arg(dir).args(["doctor", "--sites"]).output().await.unwrap()
}

/// The state of each step of a site, with the code of a failure.
fn steps(site: &Value) -> String {
    let steps = site["steps"].as_array().unwrap().iter();
    steps.map(|step| step["code"].as_str().or(step["state"].as_str()).unwrap()).collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn links_on_other_domains_use_the_proxy_cookies_and_limits_of_the_site() {
    let mut fixture = fixture().await.unwrap();
    let proxy = fixture.another_proxy().await.unwrap();
    fixture.youtube().set(json!({ "videos": { "members2___": { "needs": "members" } } }));
    let node = Node::at_youtube_with(&fixture, &format!("proxy = {proxy:?}"), &[]).await.unwrap();
    save_cookies(&node, COOKIES).await;
    for url in ["https://youtu.be/members____", "https://www.youtube-nocookie.com/embed/members2___"] {
        let videos = node.archive(url).await.unwrap();
        assert_eq!(videos[0]["state"], "done", "{url}: {videos:?}");
    }
    assert_eq!(fixture.youtube().count_through(&fixture.proxy()), 0);
    assert!(fixture.youtube().count_through(&proxy) > 0);
    let sites = node.get_as_admin("/api/v1/sites").await.unwrap();
    let names: Vec<_> =
        sites["items"].as_array().unwrap().iter().map(|site| site["site"].as_str().unwrap()).collect();
    assert!(names.contains(&"youtube.com") && !names.contains(&"youtu.be"), "{names:?}");
}

#[tokio::test]
async fn a_default_group_gets_no_video_that_only_the_account_can_watch() {
    let fixture = fixture().await.unwrap();
    let node = Node::at_youtube_with(&fixture, "", &[PRODUCT_DEFAULTS]).await.unwrap();
    node.cli_json(&["group", "create", "Club", "--public"]).await.unwrap();
    save_cookies(&node, COOKIES).await;
    for (id, visibility) in [("short______", "public"), ("members____", "private")] {
        node.cli_json(&["archive", &watch_url(id), "--wait"]).await.unwrap();
        let video = node.get_as_admin(&format!("/api/v1/videos/youtube%3A{id}")).await.unwrap();
        assert_eq!(video["visibility"], visibility, "{video}");
    }
    let open = node.get_as_admin("/api/v1/sharing").await.unwrap();
    assert_eq!(open["kept_at_home"][0]["id"], "youtube:members____", "{open}");
}

#[tokio::test]
async fn rotated_cookies_are_shown_until_new_ones_are_saved() {
    let fixture = fixture().await.unwrap();
    fixture.youtube().set(json!({ "site": { "rotates_cookies": true } }));
    let mut node = Node::at_youtube(&fixture).await.unwrap();
    save_cookies(&node, COOKIES).await;
    let request = node.request(&watch_url("members____")).await.unwrap();
    let stopped = node.settled(&request, &["needs-operator"]).await.unwrap();
    assert!(stopped["reason"].as_str().unwrap().contains("has withdrawn the cookies"), "{stopped}");
    node.restart().await.unwrap();
    assert!(cookie_state(&node).await.starts_with("were withdrawn by the site"));
    let page = node
        .http_request(Method::GET, "/settings?section=sites")
        .bearer_auth(node.token())
        .header("accept-language", "ja");
    assert!(page.send().await.unwrap().html().await.contains("サイト側で無効にされました"));
    fixture.youtube().set(json!({ "site": { "rotates_cookies": false } }));
    save_cookies(&node, &COOKIES.replace("secret", "new")).await;
    assert_eq!(cookie_state(&node).await, "are there");
}

#[tokio::test]
async fn only_a_token_provider_reaches_its_configured_server() {
    let (fixture, plugins) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let mut servers = JoinSet::new();
    let (server, paths) = token_server(&mut servers).await;
    let (other, other_paths) = token_server(&mut servers).await;
    let package = plugins.path().join("local/yt_dlp_plugins/extractor");
    fs::create_dir_all(&package).unwrap();
    fs::write(package.join("local_tokens.py"), PROVIDER.replace("OTHER", &other)).unwrap();
    let args = format!(
        "--ytdlp-args={} --plugin-dirs {} --extractor-args youtubepot-local:base_url={server} \
         --extractor-args 'youtube:fetch_pot=always;player_client=default,web'",
        fixture.ytdlp_args(),
        plugins.path().display()
    );
    let node = Node::start(&["--proxy", &fixture.proxy(), &args]).await.unwrap();
    assert_eq!(node.archive(&watch_url("ordinary___")).await.unwrap()[0]["state"], "done");
    let link = node.post("/api/v1/requests", &json!({ "url": format!("{server}/linked") })).await.unwrap();
    assert_eq!(link.json::<Value>().await.unwrap()["code"], "private-address");
    let mut paths = paths.lock().clone();
    paths.dedup();
    assert_eq!(paths, ["/token"]);
    assert_eq!(*other_paths.lock(), [""; 0]);
}

#[tokio::test]
async fn doctor_tests_the_sites_through_the_running_node_and_archives_nothing() {
    let fixture = fixture().await.unwrap();
    fixture.youtube().set(
        json!({ "videos": { TESTED_VIDEO: { "padding": 2_000_000, "codecs": ["avc"], "muxed": false } } }),
    );
    let unlimited = "[sites.\"bilibili.com\"]\nrequests_per_minute = 0\n[sites.\"nicovideo.jp\"]\nrequests_per_minute = 0";
    let node = Node::at_youtube_with(&fixture, unlimited, &[]).await.unwrap();
    let report = node.cli_json(&["doctor", "--sites"]).await.unwrap();
    assert_eq!((&report["ok"], &report["node_running"]), (&json!(true), &json!(true)), "{report}");
    assert_eq!(report["sites"].as_array().unwrap().iter().map(steps).collect::<Vec<_>>(), ["ok ok ok"; 3]);
    assert!(report["sites"][0]["versions"]["yt-dlp"].is_string(), "{report}");
    let ranges: Vec<_> = fixture.youtube().log().into_iter().filter_map(|entry| entry.range).collect();
    assert_eq!(ranges, ["bytes=0-10240"; 2], "only the start of the video and the audio is requested");
    for list in ["/api/v1/videos", "/api/v1/requests"] {
        assert_eq!(node.get_as_admin(list).await.unwrap()["items"], json!([]));
    }

    fixture.youtube().set(json!({ "videos": { TESTED_VIDEO: { "sabr": true, "muxed": false } } }));
    fixture.set_error("sm8628149", Some("geo"));
    let failed = node.cli(&["--json", "doctor", "--sites"]).await.unwrap();
    let report: Value = serde_json::from_slice(&failed.stdout).unwrap();
    assert!(!failed.status.success() && report["ok"] == false, "{report}");
    let found: Vec<_> = report["sites"].as_array().unwrap().iter().map(steps).collect();
    assert_eq!(found, ["ok extractor_broken skipped", "geo skipped skipped", "ok ok ok"], "{report}");
    assert!(report["sites"][0]["warnings"].to_string().contains("SABR"), "{report}");
    fixture.youtube().set(json!({ "videos": { TESTED_VIDEO: { "muxed": true } } }));
    let withheld = node.post("/api/v1/sites/youtube.com/test", &json!({})).await.unwrap();
    let withheld: Value = withheld.json().await.unwrap();
    assert!(withheld["steps"][1]["message"].as_str().unwrap().contains("withholds better"), "{withheld}");
    let other = node.post("/api/v1/sites/vimeo.com/test", &json!({})).await.unwrap();
    assert_eq!(other.status(), 400);
    let guest = node.http_request(Method::POST, "/api/v1/sites/youtube.com/test").json(&json!({}));
    assert_eq!(guest.send().await.unwrap().status(), 401);
}

#[tokio::test]
async fn doctor_tests_the_sites_without_a_node_and_prints_no_secrets() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::TempDir::with_prefix("Ada Lovelace").unwrap());
    let video = json!({ "needs": "members", "status": { "media": 403 } });
    fixture.youtube().set(json!({ "videos": { TESTED_VIDEO: video } }));
    let done = doctor_alone(&fixture, dir.path(), &fixture.proxy().replace("://", "://eve:hunter2@")).await;
    let (report, progress) =
        (String::from_utf8(done.stdout).unwrap(), String::from_utf8(done.stderr).unwrap());
    assert!(!done.status.success() && progress.contains("Testing bilibili.com (3 of 3)"), "{progress}");
    for line in
        ["media    failed   [", "403", "cookies: saved; proxy: http", "yt-dlp 20", "Failed: youtube.com."]
    {
        assert!(report.contains(line), "{line} is missing in {report}");
    }
    assert_eq!(report.matches("media    ok").count(), 2, "{report}");
    for secret in ["eve:", "hunter2", "127.0.0.1", "-secret", "Lovelace", "expire=", "sig="] {
        assert!(!report.contains(secret), "{secret} is in {report}");
    }
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 2, "the data folder is unchanged");
}
