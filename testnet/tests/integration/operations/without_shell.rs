//! The owner of a NAS logs in, saves the recovery phrase and recovers from a dead disk, all in the browser.

use std::fs;

use horahora_testnet::{
    cluster::{Node, fixture},
    ports::free_port,
};
use reqwest::{Method, StatusCode, header};

use crate::support::{
    client::{Browser, PASSWORD, cookie},
    groups::{GROUP, form_group, home_node},
    html::ReadHtml,
};

const RESTORE: &str = "/setup/restore";

#[tokio::test]
async fn home_names_open_the_node_and_other_names_get_a_remedy() {
    let fixture = fixture().await.unwrap();
    let node = home_node(&fixture, "attic").await;
    let open = async |host: &str, path: &str| {
        let request = node.http_request(Method::GET, path).header(header::HOST, host);
        request.header(header::ACCEPT, "text/html").send().await.unwrap()
    };
    node.admit_visitors(false).await.unwrap();
    let videos = open("nas.local:8150", "/api/v1/videos").await;
    assert_eq!(videos.status(), StatusCode::UNAUTHORIZED, "a home name replaces no login");
    assert!(open("nas", "/login").await.html().await.contains("Paste its login link"));
    let pasted = format!("/login?key=One-time+login+link:+{}+", node.login);
    let admin = Browser::with(&node, cookie(&open("nas.fritz.box", &pasted).await));
    assert_eq!(admin.get("/setup").await.status(), StatusCode::OK);

    let refused = open("videos.example:8150", "/").await;
    assert_eq!(refused.status(), StatusCode::MISDIRECTED_REQUEST);
    let page = refused.html().await;
    assert!(page.contains("add <code>videos.example</code>") && !page.contains("attic"), "{page}");
}

#[tokio::test]
async fn phrase_and_backup_file_restore_a_node_but_never_replace_data() {
    let fixture = fixture().await.unwrap();
    let mut nodes = [home_node(&fixture, "attic").await, home_node(&fixture, "barn").await];
    form_group(&nodes).await;
    let [friend, old] = &mut nodes;
    let (id, (phrase, file)) = (old.id().await.unwrap(), back_up(old).await);
    old.stop().await.unwrap();
    assert_eq!(upload(&Browser::admin(friend).await, &file).await, StatusCode::CONFLICT);

    let address = friend.address().await.unwrap();
    for uses_phrase in [true, false] {
        let http = format!("127.0.0.1:{}", free_port().unwrap());
        let mut new = Node::at_with(&fixture, &["--http", &http]).await.unwrap();
        let (admin, replaced) = (Browser::admin(&new).await, new.id().await.unwrap());
        let until_shown = async |text: &str| {
            new.until(text, async || Ok(admin.get(RESTORE).await.html().await.contains(text))).await.unwrap();
        };
        if uses_phrase {
            admin.form(RESTORE, &[("do", "search"), ("phrase", &phrase), ("friend", &address)]).await;
        } else {
            upload(&admin, &file[..file.len() / 2]).await;
            until_shown("Could not use the backup").await;
            upload(&admin, &file).await;
        }
        until_shown("Restore and restart").await;
        assert_eq!(admin.form(RESTORE, &[("do", "confirm")]).await.status(), StatusCode::OK);
        new.until("the old node runs", async || Ok(new.get("/api/v1/node").await?["node_id"] == id))
            .await
            .unwrap();
        let login = Browser::visitor(&new).form("/login", &[("name", "ada"), ("password", PASSWORD)]).await;
        let ada = Browser::with(&new, cookie(&login));
        assert!(ada.get("/settings").await.html().await.contains("The recovery phrase was saved"));
        let has_group = async || Ok(ada.get("/api/v1/groups").await.text().await?.contains(GROUP));
        new.until("the node has its group", has_group).await.unwrap();
        assert!(!fs::exists(new.data().join(format!("blobs/node-{replaced}"))).unwrap());
        new.stop().await.unwrap();
    }
}

/// Creates the admin "ada", who saves the recovery phrase and the backup file.
async fn back_up(node: &Node) -> (String, Vec<u8>) {
    let ada = Browser::invited(node, "ada", "admin").await;
    let press = async |action: &str, password: &str| {
        ada.form("/settings/backup", &[("do", action), ("password", password)]).await
    };
    let page = press("show", "not the password").await.html().await;
    assert!(page.contains("The password is wrong") && !page.contains("class=\"phrase\""), "{page}");
    let shown = press("show", PASSWORD).await;
    assert_eq!(shown.headers()[header::CACHE_CONTROL], "no-store");
    let page = shown.html().await;
    let words: Vec<_> =
        page.split("<li>").skip(1).filter_map(|item| Some(item.split_once("</li>")?.0)).collect();
    assert!(ada.get("/overview").await.html().await.contains("The recovery phrase is not saved yet"));
    assert_eq!(press("saved", "").await.status(), StatusCode::SEE_OTHER);
    let is_sent = async || Ok(press("send", "").await.status() == StatusCode::SEE_OTHER);
    node.until("the friend has the backup", is_sent).await.unwrap();
    (words.join(" "), ada.get("/api/v1/backup").await.bytes().await.unwrap().to_vec())
}

async fn upload(admin: &Browser<'_>, file: &[u8]) -> StatusCode {
    let head = "--boundary\r\nContent-Disposition: form-data; name=\"backup\"; filename=\"a.tar.gz\"\r\n\r\n";
    let request = admin
        .request(Method::POST, "/setup/restore/file")
        .header(header::CONTENT_TYPE, "multipart/form-data; boundary=boundary")
        .body([head.as_bytes(), file, b"\r\n--boundary--\r\n"].concat());
    request.send().await.unwrap().status()
}
