//! The files of a folder can be browsed before they are stored, and the one that a user opens is stored first.

use std::{fs, io::Write, path::Path};

use horahora_testnet::cluster::{Node, samples};
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};

use crate::support::{
    altered_tools::AlteredTools,
    client::Browser,
    home_nodes::join,
    storage::{restore_from_peer, until_sent},
};

/// An import reads no further file while this many bytes wait for their capture.
const AHEAD_BYTES: u32 = 512 << 20;
const LOST: &str = "/overview?state=lost";

/// Writes an audio file with a box of zeros that players skip. The box takes no disk space.
async fn write_file(path: &Path, padding: u32) {
    let bytes = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
    let mut file = fs::File::create(path).unwrap();
    file.write_all(&[&bytes[..], &padding.to_be_bytes(), b"free"].concat()).unwrap();
    file.set_len(bytes.len() as u64 + u64::from(padding)).unwrap();
}

async fn search(browser: &Browser<'_>, query: &str) -> Value {
    browser.get(&format!("/api/v1/search?{query}")).await.json().await.unwrap()
}

async fn page(browser: &Browser<'_>, path: &str) -> String {
    browser.get(path).await.text().await.unwrap()
}

/// Listed files are for trusted users, and those for "Only me" for admins.
async fn check_viewers(node: &Node, harbour: &str, secret: &str) {
    let trusted = Browser::invited(node, "trusted", "trusted").await;
    for path in ["/", "/search", "/search?q=harbour", "/browse/folders?path=trips"] {
        let html = page(&trusted, path).await;
        assert!(html.contains("harbour</a>") && !html.contains("secret"), "{path}: {html}");
    }
    assert_eq!(search(&trusted, "listed=1").await["total"], 4);
    assert_eq!(trusted.get(secret).await.status(), StatusCode::NOT_FOUND);
    assert_eq!(trusted.form(&format!("{secret}/import-next"), &[]).await.status(), StatusCode::NOT_FOUND);
    let favourite = [("video", harbour.strip_prefix("/watch/").unwrap()), ("do", "add")];
    assert_eq!(trusted.form("/library", &favourite).await.status(), StatusCode::NOT_FOUND);
    for browser in [Browser::invited(node, "child", "viewer").await, Browser::visitor(node)] {
        assert_eq!(search(&browser, "listed=1").await["total"], 0);
        for path in ["/", "/search", "/browse/folders?path=trips"] {
            assert!(!page(&browser, path).await.contains("harbour"), "{path}");
        }
    }
}

/// Stops the node, and restores it by its phrase in another data folder while the imported folder is missing.
async fn check_restore(node: &mut Node, dir: &Path) {
    let mut friend = Node::start(&[]).await.unwrap();
    node.cli_json(&["group", "create", "Friends", "--private"]).await.unwrap();
    join(&friend, node).await;
    let phrase = node.cli_json(&["recovery-phrase"]).await.unwrap()["words"].take();
    until_sent(node).await;
    node.stop().await.unwrap();

    let mut restored = Node::start(&[]).await.unwrap();
    restored.stop().await.unwrap();
    fs::remove_dir_all(restored.data()).unwrap();
    fs::create_dir(restored.data()).unwrap();
    let address = friend.address().await.unwrap();
    let (is_restored, output) = restore_from_peer(&restored, &address, phrase.as_str().unwrap()).await;
    assert!(is_restored, "{output}");
    friend.stop().await.unwrap();
    let away = dir.with_extension("away");
    fs::rename(dir, &away).unwrap();
    restored.restart().await.unwrap();
    let admin = Browser::admin(&restored).await;
    assert!(page(&admin, LOST).await.contains("b picnic"), "a file that was only listed is lost");
    fs::rename(&away, dir).unwrap();
    restored.cli_json(&["import", dir.to_str().unwrap(), "--household"]).await.unwrap();
    let lost = page(&admin, LOST).await;
    assert!(lost.contains("c gone") && !lost.contains("b picnic"), "{lost}");
}

#[tokio::test]
async fn listed_files_can_be_browsed_and_an_opened_one_is_stored_first() {
    let root = tempfile::tempdir().unwrap();
    let dir = root.path().join("trips");
    fs::create_dir(&dir).unwrap();
    for (name, padding) in
        [("a endless", AHEAD_BYTES), ("b picnic", 8), ("c gone", 16), ("d secret", 24), ("e harbour", 32)]
    {
        write_file(&dir.join(format!("{name}.m4a")), padding).await;
    }
    fs::write(dir.join("d secret.info.json"), r#"{"title":"secret","horahora_audience":"only-me"}"#).unwrap();
    let script =
        "case \"$*\" in *endless*) while [ -d \"$dir\" ]; do sleep 1; done ;; esac\nexec \"$real\" \"$@\"\n";
    let tools = AlteredTools::with(script).await;
    let mut node = Node::start(&tools.options()).await.unwrap();
    let body = json!({ "dir": dir, "group": "private", "in_place": true });
    let made: Value = node.post("/api/v1/imports", &body).await.unwrap().json().await.unwrap();
    let request = format!("/api/v1/requests/{}", made["id"].as_str().unwrap());
    let admin = Browser::admin(&node).await;

    let is_listed = async || {
        let found = search(&admin, "listed=1&sort=title").await;
        let has_id = found["items"][0]["id"].as_str().is_some_and(|id| id.starts_with("upload:"));
        Ok(has_id && found["total"] == 5 && node.get_as_admin("/api/v1/safety").await?["total"] == 5)
    };
    node.until("all files are listed, and count as not safe", is_listed).await.unwrap();
    assert_eq!(search(&admin, "").await["total"], 0, "a listed file is no archived video");
    let watch = async |word: &str| {
        let file = search(&admin, &format!("listed=1&q={word}")).await["items"][0].clone();
        format!("/watch/{}", file["id"].as_str().unwrap())
    };
    let (harbour, secret) = (watch("harbour").await, watch("secret").await);
    check_viewers(&node, &harbour, &secret).await;

    assert!(page(&admin, &harbour).await.contains("id=\"import-next\""));
    assert_eq!(node.get_as_admin(&request).await.unwrap()["import"]["listed"], 4);
    assert!(admin.form(&format!("{harbour}/import-next"), &[]).await.status().is_redirection());
    let is_stored = async || Ok(search(&admin, "q=harbour").await["total"] == 1);
    node.until("the opened file is stored", is_stored).await.unwrap();
    let moved = admin.get(&harbour).await;
    assert!(
        page(&admin, moved.headers()[header::LOCATION].to_str().unwrap()).await.contains("id=\"playable\"")
    );
    let left = node.get_as_admin(&request).await.unwrap()["import"].clone();
    assert!(left["listed"] == 3 && left["seconds_left"].as_u64() > Some(0), "{left}");
    assert!(page(&admin, "/downloads").await.contains("Time left: about"));

    write_file(&dir.join("f later.m4a"), 40).await;
    node.cli_json(&["folders", "scan"]).await.unwrap();
    let is_added = async || Ok(search(&admin, "listed=only&q=later").await["total"] == 1);
    node.until("the running import lists a later file", is_added).await.unwrap();

    let paused = admin.send(Method::POST, &request, &json!({ "stand": "paused" })).await;
    assert!(paused.status().is_success());
    let is_paused = async || Ok(page(&admin, &secret).await.contains("Paused. Resume"));
    node.until("the page of a listed file shows the pause", is_paused).await.unwrap();
    fs::remove_file(dir.join("a endless.m4a")).unwrap();
    fs::remove_file(dir.join("c gone.m4a")).unwrap();
    check_restore(&mut node, &dir).await;
    node.restart().await.unwrap();
    let admin = Browser::admin(&node).await;
    let resumed = admin.send(Method::POST, &request, &json!({ "stand": "active" })).await;
    assert!(resumed.status().is_success());
    let is_complete = async || {
        Ok(search(&admin, "").await["total"] == 4 && search(&admin, "listed=only").await["total"] == 0)
    };
    node.until("the other files are stored", is_complete).await.unwrap();
    let left_out = node.get_as_admin(&request).await.unwrap()["left_out"]["first"].clone();
    let gone = json!({ "name": "c gone.m4a", "reason": "it disappeared before it was stored" });
    assert!(left_out.as_array().unwrap().contains(&gone), "{left_out}");
}
