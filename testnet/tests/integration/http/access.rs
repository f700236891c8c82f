//! Access to pages and media, and the way in which data is sent.

use std::fs;

use horahora_testnet::{
    chaos,
    cluster::{Node, fixture},
    stored::until_idle,
};
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

use crate::support::html::ReadHtml;

#[tokio::test]
async fn changes_need_a_token_or_a_session_from_the_same_origin() {
    let node = Node::start(&[]).await.unwrap();
    let body = json!({ "url": "not a link" }).to_string();
    let post = || node.http_request(Method::POST, "/api/v1/requests").body(body.clone());
    let json_type = (header::CONTENT_TYPE, "application/json");
    let code = async |request: reqwest::RequestBuilder| {
        let response = request.send().await.unwrap();
        let status = response.status().as_u16();
        (status, response.json::<Value>().await.unwrap()["code"].as_str().unwrap().to_owned())
    };
    let with_token = || post().bearer_auth(node.token());
    let typed = |request: reqwest::RequestBuilder| request.header(json_type.0.clone(), json_type.1);
    assert_eq!(code(typed(post())).await, (401, "login-needed".to_owned()));
    assert_eq!(code(typed(post().bearer_auth("0000"))).await, (401, "login-needed".to_owned()));
    assert_eq!(code(with_token()).await, (415, "json-needed".to_owned()));
    assert_eq!(code(typed(with_token())).await, (400, "not-a-url".to_owned()));
    let bare =
        node.http_request(Method::DELETE, "/api/v1/rest").bearer_auth(node.token()).send().await.unwrap();
    assert_eq!(bare.status(), StatusCode::OK, "a request without a body needs no content type");
    let foreign = typed(with_token()).header(header::ORIGIN, "https://evil.example");
    assert_eq!(code(foreign).await, (403, "other-origin".to_owned()));
    let rebound = typed(with_token()).header(header::HOST, "evil.example");
    assert_eq!(code(rebound).await, (421, "unknown-host".to_owned()));

    let link = node.login.strip_prefix(&node.url("")).unwrap().to_owned();
    let response = node.http_request(Method::GET, &link).send().await.unwrap();
    assert_eq!(response.status(), StatusCode::SEE_OTHER);
    let cookie = response.headers()[header::SET_COOKIE].to_str().unwrap().to_owned();
    assert!(cookie.contains("HttpOnly") && cookie.contains("SameSite=Lax"), "{cookie}");
    let cookie = cookie.split(';').next().unwrap().to_owned();
    let again = node.http_request(Method::GET, &link).send().await.unwrap();
    assert_eq!(again.status(), StatusCode::FORBIDDEN, "a login link works once");
    let with_cookie = || typed(post()).header(header::COOKIE, &cookie);
    assert_eq!(code(with_cookie()).await, (403, "other-origin".to_owned()), "browsers always send Origin");
    let own = with_cookie().header(header::ORIGIN, node.url(""));
    assert_eq!(code(own).await, (400, "not-a-url".to_owned()));
}

#[tokio::test]
async fn a_session_and_the_identity_survive_a_restart() {
    let mut node = Node::start(&[]).await.unwrap();
    let link = node.login.strip_prefix(&node.url("")).unwrap().to_owned();
    let response = node.http_request(Method::GET, &link).send().await.unwrap();
    let cookie =
        response.headers()[header::SET_COOKIE].to_str().unwrap().split(';').next().unwrap().to_owned();
    let id = node.get("/api/v1/node").await.unwrap()["node_id"].clone();
    node.kill().await.unwrap();
    node.restart().await.unwrap();
    let now = node.get("/api/v1/node").await.unwrap();
    assert_eq!(now["node_id"], id);
    assert_eq!(now["groups"].as_array().unwrap().len(), 1);
    for tool in ["yt-dlp", "ffmpeg", "ffprobe"] {
        assert!(now["tools"].as_object().unwrap().contains_key(tool), "{now}");
    }
    let page = node.http_request(Method::GET, "/add").header(header::COOKIE, cookie).send().await.unwrap();
    assert!(page.html().await.contains("name=\"url\""), "still logged in");
    let mode = |name: &str| {
        use std::os::unix::fs::PermissionsExt;
        std::fs::metadata(node.data().join(name)).unwrap().permissions().mode() & 0o777
    };
    assert_eq!((mode("identity.key"), mode("api-token")), (0o600, 0o600));
}

#[tokio::test]
async fn blobs_are_served_as_immutable_and_support_ranges() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let videos = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    let manifest = videos[0]["manifest"].as_str().unwrap();
    let path = format!("/blobs/{manifest}");
    let get = |name, value: &str| node.http_request(Method::GET, &path).header(name, value).send();
    let whole = node.http_request(Method::GET, &path).send().await.unwrap();
    assert_eq!(whole.status(), StatusCode::OK);
    let tag = whole.headers()[header::ETAG].to_str().unwrap().to_owned();
    assert_eq!(tag, format!("\"{manifest}\""));
    assert!(whole.headers()[header::CACHE_CONTROL].to_str().unwrap().contains("immutable"));
    let whole = whole.bytes().await.unwrap();
    let cid: horahora_protocol::Cid = manifest.parse().unwrap();
    assert!(cid.matches(&whole), "the bytes match their CID");

    let part = get(header::RANGE, "bytes=2-5").await.unwrap();
    assert_eq!(part.status(), StatusCode::PARTIAL_CONTENT);
    assert_eq!(part.headers()[header::CONTENT_RANGE], format!("bytes 2-5/{}", whole.len()));
    assert_eq!(part.bytes().await.unwrap(), whole.slice(2..6));
    let last = get(header::RANGE, "bytes=-4").await.unwrap();
    assert_eq!(last.bytes().await.unwrap(), whole.slice(whole.len() - 4..));
    let past = get(header::RANGE, &format!("bytes={}-", whole.len())).await.unwrap();
    assert_eq!(past.status(), StatusCode::RANGE_NOT_SATISFIABLE);
    assert_eq!(past.headers()[header::CONTENT_RANGE], format!("bytes */{}", whole.len()));
    assert_eq!(get(header::IF_NONE_MATCH, &tag).await.unwrap().status(), StatusCode::NOT_MODIFIED);
    let head = node.http_request(Method::HEAD, &path).send().await.unwrap();
    assert_eq!(head.headers()[header::CONTENT_LENGTH], whole.len().to_string());
    let original = node.http_request(Method::GET, &format!("/media/{manifest}/original/0"));
    let original = original.header(header::RANGE, "bytes=4-7").send().await.unwrap();
    assert_eq!(original.bytes().await.unwrap(), "ftyp", "originals are files again");
}

/// The kernel sends data from files, and hyper everything else. All bytes must arrive in the correct order.
#[tokio::test]
async fn pipelined_responses_keep_their_order() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let videos = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    let manifest = videos[0]["manifest"].as_str().unwrap();
    until_idle(&node).await.unwrap();
    let size = |path: &std::path::PathBuf| fs::metadata(path).unwrap().len();
    let largest = chaos::blobs(node.data()).into_iter().max_by_key(size).unwrap();
    let (blob, name) = (fs::read(&largest).unwrap(), largest.file_name().unwrap().to_str().unwrap());
    let (last, blob_at, none) =
        (blob.len() - 1, format!("/blobs/{name}"), format!("/media/{manifest}/v/0.m4s"));
    let range = |from: usize, to: usize| format!("Range: bytes={from}-{to}\r\n");
    let asked = [
        ("GET", &blob_at, String::new(), 200, &blob[..]),
        ("HEAD", &blob_at, String::new(), 200, &[][..]),
        ("GET", &blob_at, range(1, last), 206, &blob[1..]),
        ("GET", &none, String::new(), 404, &[]),
        ("HEAD", &blob_at, range(5, 9), 206, &[]),
        ("GET", &blob_at, range(last, last), 206, &blob[last..]),
        ("GET", &blob_at, "Connection: close\r\n".to_owned(), 200, &blob),
    ];
    // All requests are sent at once, so that the connection is full before the test reads any response.
    let host = node.url("").trim_start_matches("http://").trim_end_matches('/').to_owned();
    let mut line = TcpStream::connect(&host).await.unwrap();
    for (method, path, more, ..) in &asked {
        let request = format!("{method} {path} HTTP/1.1\r\nHost: {host}\r\n{more}\r\n");
        line.write_all(request.as_bytes()).await.unwrap();
    }
    let mut said = Vec::new();
    line.read_to_end(&mut said).await.unwrap();
    let mut rest = &said[..];
    for (method, path, more, status, bytes) in asked {
        let end = rest.windows(4).position(|four| four == b"\r\n\r\n").unwrap() + 4;
        let head = String::from_utf8(rest[..end].to_vec()).unwrap().to_lowercase();
        assert!(head.starts_with(&format!("http/1.1 {status} ")), "{method} {path} {more}: {head}");
        let length =
            head.split("content-length: ").nth(1).and_then(|rest| rest.split("\r\n").next()).unwrap();
        let length = if method == "HEAD" { 0 } else { length.parse().unwrap() };
        let body = &rest[end..end + length];
        assert!(
            status == 404 || body == bytes,
            "{method} {path} {more}: {} of {} bytes",
            length,
            bytes.len()
        );
        rest = &rest[end + length..];
    }
    assert!(rest.is_empty());
}
