//! Malicious input of users cannot harm viewers or the node: scripts in every field, forms of other sites, redirects, and
//! huge amounts of text.

use std::{fs, io::Read, os::unix::fs::PermissionsExt as _};

use horahora_ledger::apply::comments::{Source, apply_post};
use horahora_protocol::{
    NodeKey, Timestamp, VideoId,
    community::{Act, Place, PostContent, UserPost},
    entry::Body,
};
use horahora_storage::db::{Batch, Store};
use horahora_system::tasks::spawn_blocking;
use horahora_testnet::cluster::{Node, binary, deadline, fixture, samples};
use reqwest::{Method, StatusCode, header, redirect};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use crate::support::{
    client::{Browser, PASSWORD},
    imports::{import_folder, write_audio_folder},
    routes::RIGHTS,
    uploads::begin_upload,
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";
const EVIL: &str = "\"'><img src=x onerror=alert(1)><script>alert(1)</script>{{7*7}}javascript:alert(1)";
/// Text that appears in a page if user input is not escaped.
const ALIVE: [&str; 4] = ["<img src=x", "<script>alert", "href=\"javascript:", "49javascript"];
/// The only script in a link: the archive page offers it as a bookmark.
const BOOKMARK: &str = "href=\"javascript:location.href=&#39;http://127.0.0.1:";
/// Number of comments on one video.
const COMMENTS: u64 = 10_000;

/// Number of danmaku of the same video, which is more than the player shows. `HORAHORA_DANMAKU` sets another number.
fn danmaku() -> u64 {
    std::env::var("HORAHORA_DANMAKU").ok().and_then(|text| text.parse().ok()).unwrap_or(25_000)
}

async fn node() -> (Node, tempfile::TempDir) {
    fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0", "--name", EVIL]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(
        dir.path(),
        &[("sm1", &format!("film {EVIL}"), &["<b>tag</b>", EVIL]), ("sm2", "second", &["x"])],
    )
    .await;
    for info in fs::read_dir(dir.path()).unwrap().map(|file| file.unwrap().path()) {
        if info.extension().is_some_and(|ending| ending == "json") {
            let mut response: Value = serde_json::from_slice(&fs::read(&info).unwrap()).unwrap();
            response["uploader"] = json!(EVIL);
            response["uploader_id"] = json!("1\"><script>alert(2)</script>");
            response["uploader_url"] = json!("javascript:alert(1)");
            response["description"] = json!(EVIL);
            response["webpage_url"] = json!("javascript:alert(document.domain)");
            fs::write(&info, response.to_string()).unwrap();
        }
    }
    import_folder(&node, dir.path(), None).await;
    (node, dir)
}

#[tokio::test]
async fn scripts_in_any_field_are_escaped_on_every_page() {
    let (node, _dir) = node().await;
    let admin = Browser::invited(&node, "ada", "admin").await;
    let (post, put) = (Method::POST, Method::PUT);
    for (method, path, body) in [
        (&post, format!("{VIDEO}/comments"), json!({ "text": EVIL })),
        (&post, format!("{VIDEO}/danmaku"), json!({ "at_ms": 5, "text": EVIL, "colour": 0, "place": "top" })),
        (&post, format!("{VIDEO}/reports"), json!({ "kind": "other", "text": EVIL })),
        (&post, "/api/v1/account/lists".to_owned(), json!({ "name": EVIL, "about": EVIL, "public": true })),
        (
            &put,
            "/api/v1/pages/about".to_owned(),
            json!({ "text": format!("# {EVIL}\n\n[x](javascript:alert(1))") }),
        ),
        (&post, "/api/v1/requests".to_owned(), json!({ "url": format!("https://site.example/{EVIL}") })),
        (
            &post,
            "/api/v1/measures".to_owned(),
            json!({ "kind": "video", "id": "niconico:sm2", "action": "hide", "reason": EVIL }),
        ),
    ] {
        let response = admin.send(method.clone(), &path, &body).await;
        let status = response.status();
        assert!(status.is_success(), "{path}: {status} {}", response.text().await.unwrap());
    }
    let lists = admin.get("/api/v1/account/lists").await.json::<Value>().await.unwrap();
    let list = lists["items"][0]["id"].as_str().unwrap().to_owned();
    let asked: String = url::form_urlencoded::byte_serialize(EVIL.as_bytes()).collect();
    let pages = [
        "/".to_owned(),
        "/archive".to_owned(),
        "/friends".to_owned(),
        "/friends/connections".to_owned(),
        "/overview".to_owned(),
        "/downloads".to_owned(),
        format!("/downloads?filter=approval&q={asked}"),
        format!("/downloads?filter=missing&source={asked}"),
        "/settings?section=logs&log=moderation".to_owned(),
        "/moderate/measures".to_owned(),
        format!("/moderate/measures?kind=creator&id={asked}"),
        format!("/people?kind=creator&id={asked}"),
        "/moderate/reports".to_owned(),
        "/people".to_owned(),
        "/account".to_owned(),
        "/lists".to_owned(),
        format!("/lists/{list}"),
        "/library".to_owned(),
        "/subscriptions".to_owned(),
        "/settings".to_owned(),
        "/settings?section=general".to_owned(),
        "/settings?section=sites".to_owned(),
        "/upload".to_owned(),
        "/add".to_owned(),
        "/pages/about".to_owned(),
        "/search".to_owned(),
        format!("/search?q={asked}"),
        format!("/search?tag={asked}&site={asked}&sort={asked}"),
        format!("/login?next={asked}"),
        format!("/sign-up?code={asked}"),
        "/watch/niconico%3Asm1".to_owned(),
        "/watch/niconico%3Asm1?fragment=1".to_owned(),
        format!("/watch/niconico%3Asm1?t={asked}&list={asked}"),
        "/watch/niconico%3Asm2".to_owned(),
        format!("/watch/{asked}"),
        "/embed/niconico%3Asm1".to_owned(),
        "/feeds/search.atom?q=film".to_owned(),
        format!(
            "/creators/niconico/{}",
            url::form_urlencoded::byte_serialize(b"1\"><script>alert(2)</script>").collect::<String>()
        ),
        format!("/nowhere/{asked}"),
    ];
    let mut with_words = 0;
    for who in [&admin, &Browser::visitor(&node)] {
        for path in &pages {
            let response = who.get(path).await;
            let (status, headers) = (response.status(), response.headers().clone());
            let text = response.text().await.unwrap();
            assert!(!status.is_server_error(), "{path}: {status} {text}");
            let users_text = text.replace(BOOKMARK, "");
            for alive in ALIVE {
                assert!(!users_text.contains(alive), "{path} has {alive:?}: {text}");
            }
            with_words += usize::from(text.contains("onerror=alert(1)"));
            let kind = headers.get(header::CONTENT_TYPE).map_or("", |kind| kind.to_str().unwrap());
            if kind.starts_with("text/html") {
                let rules = headers[header::CONTENT_SECURITY_POLICY].to_str().unwrap();
                assert!(rules.contains("script-src 'self';") && !rules.contains("unsafe"), "{path}: {rules}");
            }
            assert_eq!(headers[header::X_CONTENT_TYPE_OPTIONS], "nosniff", "{path}");
        }
    }
    assert!(with_words >= 20, "the words are on {with_words} pages at all");
}

/// A page of another site cannot change anything, even if the browser sends this node's cookies.
#[tokio::test]
async fn cross_site_forms_change_nothing() {
    let node = Node::start(&[]).await.unwrap();
    let admin = Browser::invited(&node, "ada", "admin").await;
    let before = admin.get("/api/v1/audit").await.json::<Value>().await.unwrap();
    let mut tried = 0;
    for (route, _) in RIGHTS {
        let (method, path) = route.split_once(' ').unwrap();
        if matches!(method, "GET" | "HEAD" | "OPTIONS") {
            continue;
        }
        for origin in [Some("https://evil.example"), Some("null"), None] {
            let method: Method = method.parse().unwrap();
            let mut asked = node
                .http_request(method.clone(), &path.replace(['{', '}'], ""))
                .header(header::COOKIE, &admin.cookie)
                .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
            if let Some(origin) = origin {
                asked = asked.header(header::ORIGIN, origin);
            }
            let status = asked.body("do=decide&name=x&text=x").send().await.unwrap().status();
            assert_eq!(status, StatusCode::FORBIDDEN, "{route} from {origin:?}");
            tried += 1;
        }
    }
    assert!(tried > 150, "{tried} tries");
    assert_eq!(
        admin.get("/api/v1/audit").await.json::<Value>().await.unwrap(),
        before,
        "nothing has changed"
    );
}

#[tokio::test]
async fn login_never_reuses_a_session_chosen_by_an_attacker() {
    let node = Node::start(&[]).await.unwrap();
    let name = Browser::invited(&node, "ada", "viewer").await.cookie;
    let name = name.split('=').next().unwrap().to_owned();
    let chosen = Browser::with(&node, format!("{name}={}", "a".repeat(64)));
    let typed = [("name", "ada"), ("password", "correct horse battery")];
    let password = PASSWORD;
    let response = chosen.form("/login", &[typed[0], ("password", password)]).await;
    assert_eq!(response.status(), StatusCode::SEE_OTHER);
    let given = response.headers()[header::SET_COOKIE].to_str().unwrap().to_owned();
    assert!(!given.contains(&"a".repeat(64)), "{given}");
    assert_eq!(chosen.get("/account").await.status(), StatusCode::SEE_OTHER, "to the login");
    // Each login creates a new session instead of reusing the first one.
    let again = chosen.form("/login", &[typed[0], ("password", password)]).await;
    assert_ne!(again.headers()[header::SET_COOKIE].to_str().unwrap(), given);
}

#[tokio::test]
async fn open_redirects_and_path_traversal_are_refused() {
    let (node, _dir) = node().await;
    Browser::invited(&node, "ada", "viewer").await;
    let away = [
        "https://evil.example",
        "//evil.example",
        "/\\evil.example",
        "\\\\evil.example",
        "javascript:alert(1)",
        "/%0d%0aX: y",
        "\r\nX-Evil: 1",
    ];
    let client = reqwest::Client::builder().redirect(redirect::Policy::none()).build().unwrap();
    for next in away {
        let typed = [("name", "ada"), ("password", PASSWORD), ("next", next)];
        let response = Browser::visitor(&node).form("/login", &typed).await;
        let to = response.headers()[header::LOCATION].to_str().unwrap().to_owned();
        assert!(
            to.starts_with('/') && !to.starts_with("//") && !to.starts_with("/\\"),
            "{next:?} leads to {to}"
        );
        assert!(!response.headers().contains_key("x-evil"), "{next:?}");
    }
    let ada = Browser::with(&node, {
        let typed = [("name", "ada"), ("password", PASSWORD)];
        let response = Browser::visitor(&node).form("/login", &typed).await;
        response.headers()[header::SET_COOKIE].to_str().unwrap().split(';').next().unwrap().to_owned()
    });
    for at in away {
        for (path, what) in [("/library", "video"), ("/following", "search")] {
            let response = ada.form(path, &[("do", "add"), (what, "niconico:sm2"), ("at", at)]).await;
            if let Some(to) = response.headers().get(header::LOCATION).map(|to| to.to_str().unwrap()) {
                assert!(to.starts_with('/') && !to.starts_with("//"), "{path} {at:?} leads to {to}");
            }
        }
    }

    // The paths are sent unchanged, because an HTTP client would normalise them.
    let secret = fs::read_to_string(node.data().join("api-token")).unwrap();
    let address = node.url("").strip_prefix("http://").unwrap().to_owned();
    for path in [
        "/assets/../api-token",
        "/assets/..%2fapi-token",
        "/assets/%2e%2e/%2e%2e/api-token",
        "/blobs/../api-token",
        "/blobs/..%2f..%2fapi-token",
        "/media/../../api-token/x",
        "/media/..%2f..%2f/manifest.mpd",
        "/pages/..%2f..%2fapi-token",
        "/api/v1/uploads/..%2f..%2fapi-token/file",
        "//etc/passwd",
        "/%00",
        "/watch/%ff%fe",
        "/watch/..%2f..%2f..%2fetc%2fpasswd",
    ] {
        let mut stream = tokio::net::TcpStream::connect(&address).await.unwrap();
        let asked = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
        stream.write_all(asked.as_bytes()).await.unwrap();
        let mut response = Vec::new();
        tokio::time::timeout(deadline(), stream.read_to_end(&mut response)).await.unwrap().unwrap();
        let response = String::from_utf8_lossy(&response);
        assert!(
            response.starts_with("HTTP/1.1 4") || response.starts_with("HTTP/1.1 303"),
            "{path}: {response}"
        );
        assert!(!response.contains(secret.trim()) && !response.contains("root:x:"), "{path}: {response}");
    }
    drop(client);
}

/// A title or a file name never becomes a header.
#[tokio::test]
async fn line_breaks_in_names_cannot_inject_headers() {
    fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let title = "a\r\nSet-Cookie: evil=1\r\n\r\n<script>alert(1)</script>\"; filename=\"x.html";
    write_audio_folder(dir.path(), &[("sm1", title, &["x\r\nX-Evil: 1"])]).await;
    import_folder(&node, dir.path(), None).await;
    let video = node.get(VIDEO).await.unwrap();
    let manifest = video["manifest"].as_str().unwrap();
    let page = Browser::visitor(&node).get("/watch/niconico%3Asm1").await.text().await.unwrap();
    let link = page.split("href=\"").find(|rest| rest.starts_with("/media/") && rest.contains("original"));
    let mut paths = vec![format!("/media/{manifest}/manifest.mpd"), "/feeds/search.atom".to_owned()];
    paths.extend(link.map(|rest| rest.split('"').next().unwrap().replace("&#38;", "&")));
    for path in paths {
        let response = Browser::visitor(&node).get(&path).await;
        assert_eq!(response.status(), StatusCode::OK, "{path}");
        let headers = response.headers();
        assert!(!headers.contains_key("x-evil") && !headers.contains_key(header::SET_COOKIE), "{path}");
        if let Some(named) = headers.get(header::CONTENT_DISPOSITION).map(|named| named.to_str().unwrap()) {
            assert!(named.starts_with("attachment") && !named.contains(".html\""), "{named}");
        }
    }
}

/// Images with a small file size and huge dimensions, and HTML pages, are rejected as thumbnails.
#[tokio::test]
async fn decompression_bombs_and_html_are_rejected_as_thumbnails() {
    fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let ada = Browser::invited(&node, "ada", "trusted").await;
    let mut polyglot = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
    polyglot.truncate(2_000);
    for (name, picture) in [
        ("bomb.png", bomb()),
        ("page.png", b"<html><script>alert(1)</script></html>".to_vec()),
        ("drawing.png", b"<svg xmlns='http://www.w3.org/2000/svg' onload='alert(1)'/>".to_vec()),
        ("film.png", polyglot),
    ] {
        let begun = begin_upload(&ada, "song.m4a", 1_000).await;
        let path = begun.headers()[header::LOCATION].to_str().unwrap().to_owned();
        let put =
            ada.request(Method::PUT, &format!("{path}/thumbnail")).header(header::CONTENT_TYPE, "image/png");
        let response = put.body(picture).send().await.unwrap();
        assert_eq!(response.status(), StatusCode::BAD_REQUEST, "{name}");
        assert_eq!(response.json::<Value>().await.unwrap()["code"], "bad-picture", "{name}");
        assert_eq!(ada.send(Method::DELETE, &path, &json!({})).await.status(), StatusCode::NO_CONTENT);
    }
    let status = fs::read_to_string(format!("/proc/{}/status", node.pid().unwrap())).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    let peak: u64 = peak.trim().trim_end_matches(" kB").parse().unwrap();
    assert!(peak < 600 << 10, "the node itself opens no picture: {peak} KiB");
}

/// A PNG with 40,000 x 40,000 black pixels: 1.6 billion, in a few hundred kilobytes.
fn bomb() -> Vec<u8> {
    let side = 40_000_u32;
    let row = vec![0; side as usize / 8 + 1];
    let mut packed = flate2::read::ZlibEncoder::new(
        std::io::Cursor::new(row.repeat(side as usize)),
        flate2::Compression::fast(),
    );
    let mut data = Vec::new();
    packed.read_to_end(&mut data).unwrap();
    let mut png = b"\x89PNG\r\n\x1a\n".to_vec();
    let mut head = [side.to_be_bytes(), side.to_be_bytes()].concat();
    head.extend([1, 0, 0, 0, 0]);
    for (kind, body) in [(b"IHDR", head), (b"IDAT", data), (b"IEND", Vec::new())] {
        png.extend(u32::try_from(body.len()).unwrap().to_be_bytes());
        let named = [kind.as_slice(), &body].concat();
        let mut sum = flate2::Crc::new();
        sum.update(&named);
        png.extend(&named);
        png.extend(sum.sum().to_be_bytes());
    }
    png
}

/// The page of a video with very many comments stays usable.
#[tokio::test]
async fn ten_thousand_comments_and_more_danmaku_are_shown_within_limits() {
    fixture().await.unwrap();
    let mut node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "spoken of", &["x"])]).await;
    import_folder(&node, dir.path(), None).await;
    let here = node.get("/api/v1/node").await.unwrap();
    let group = here["groups"][0]["id"].as_str().unwrap().parse().unwrap();
    let home = here["node_id"].as_str().unwrap().parse().unwrap();
    node.stop().await.unwrap();
    let db = node.data().join("db");
    spawn_blocking(move || {
        let store = Store::open(&db).unwrap();
        let user = NodeKey::from_secret(&[3; 32]);
        let video: VideoId = "niconico:sm1".parse().unwrap();
        let mut first = None;
        let mut batch = Batch::default();
        for number in 0..COMMENTS + danmaku() {
            let what = match number {
                number if number < COMMENTS => {
                    // All comments are replies to the first one.
                    PostContent::Comment {
                        text: format!("word {number} {}", "あ".repeat(200)),
                        reply_to: first,
                    }
                }
                number => PostContent::Danmaku {
                    at_ms: number % 5_000,
                    text: format!("w{number}"),
                    colour: 0,
                    place: Place::Scroll,
                },
            };
            let act = Act {
                v: 1,
                who: user.node_id(),
                home,
                at: Timestamp(number + 1),
                video: video.clone(),
                what,
            };
            let act = user.sign(act);
            first.get_or_insert(act.block().0);
            let post = Body::Said(UserPost { v: 1, name: "crowd".to_owned(), act: act.into_signed() });
            apply_post(&store, Source { group, node: home, admin: true }, &post, &mut batch).unwrap();
            if number % 1_000 == 999 {
                store.write(std::mem::take(&mut batch)).unwrap();
            }
        }
        store.write(batch).unwrap();
    })
    .await
    .unwrap();
    node.restart().await.unwrap();
    let post = node.get(&format!("{VIDEO}/comments")).await.unwrap();
    assert_eq!((post["count"].as_u64(), post["items"].as_array().unwrap().len()), (Some(COMMENTS), 2_000));
    let drawn = node.get(&format!("{VIDEO}/danmaku")).await.unwrap();
    assert_eq!(drawn["comments"].as_array().unwrap().len(), 20_000);
    let page = node.bytes("/watch/niconico%3Asm1").await.unwrap();
    let text = String::from_utf8_lossy(&page);
    assert!(text.contains("word 9999 ") && !text.contains("word 7000 "), "the latest 2,000 are on the page");
    assert!(page.len() < 6 << 20, "{} bytes", page.len());
    // New comments arrive while the page is open.
    let ada = Browser::invited(&node, "ada", "viewer").await;
    let response = ada.send(Method::POST, &format!("{VIDEO}/comments"), &json!({ "text": "me too" })).await;
    assert_eq!(response.status(), StatusCode::CREATED);
    let post = node.get(&format!("{VIDEO}/comments")).await.unwrap();
    assert_eq!((&post["items"][0]["text"], post["count"].as_u64()), (&json!("me too"), Some(COMMENTS + 1)));
}

/// Like a shell with a low limit for open files. Without a limit for connections, one client could use all of them.
#[tokio::test]
async fn idle_connections_are_closed_and_other_clients_are_served() {
    let mut node = Node::start(&["--encoders", "0"]).await.unwrap();
    node.kill().await.unwrap();
    let program = node.data().join("horahora");
    let few = format!("#!/bin/sh\nulimit -n 400\nexec {} \"$@\"\n", binary().unwrap().display());
    fs::write(&program, few).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    node.restart().await.unwrap();
    let address = node.url("").trim_start_matches("http://").to_owned();
    let mut silent = Vec::new();
    for _ in 0..250 {
        silent.push(TcpStream::connect(&address).await.unwrap());
    }
    node.until("the page is served", async || Ok(node.bytes("/").await.is_ok())).await.unwrap();
    let mut last = silent.pop().unwrap();
    let closed = tokio::time::timeout(deadline(), last.read_to_end(&mut Vec::new())).await;
    assert!(closed.is_ok(), "it is still open");
}
