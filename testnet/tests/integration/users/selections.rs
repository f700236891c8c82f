//! Actions for many videos at once.

use horahora_testnet::cluster::{Node, fixture};
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    html::ReadHtml,
    imports::{import_and_wait, write_audio_folder},
};

const SELECTIONS: &str = "/api/v1/selections";

/// Creates a selection. Returns its path and its preview.
async fn preview(user: &Browser<'_>, body: Value) -> (String, Value) {
    let response = user.send(Method::POST, SELECTIONS, &body).await;
    assert_eq!(response.status(), StatusCode::CREATED);
    let selection: Value = response.json().await.unwrap();
    (format!("{SELECTIONS}/{}", selection["id"].as_str().unwrap()), selection)
}

async fn finished(node: &Node, user: &Browser<'_>, path: &str) -> Value {
    let progress = async || user.get(path).await.json::<Value>().await.unwrap();
    node.until("the selection is finished", async || Ok(progress().await["state"] == "finished"))
        .await
        .unwrap();
    progress().await
}

async fn run(node: &Node, user: &Browser<'_>, path: &str, options: Value) -> Value {
    let started = user.send(Method::POST, &format!("{path}/start"), &options).await;
    assert_eq!(started.status(), StatusCode::ACCEPTED);
    finished(node, user, path).await
}

/// "Kettle Two" was deleted, and "Kettle One" was not.
async fn assert_deleted_video_is_left_out(node: &Node, admin: &Browser<'_>) {
    for (path, shown, absent) in [
        ("/search", "Kettle One", "Kettle Two"),
        ("/", "Kettle One", "Kettle Two"),
        ("/search?deleted=1", "Kettle Two", "Kettle One"),
    ] {
        let is_updated = async || {
            let page = admin.get(path).await.html().await;
            Ok(page.contains(shown) && !page.contains(absent))
        };
        node.until(&format!("{path} shows {shown} without {absent}"), is_updated).await.unwrap();
    }
    let is_counted = async || Ok(node.get_as_admin("/api/v1/creators").await?["items"][0]["videos"] == 1);
    node.until("the creator has one video", is_counted).await.unwrap();
    let deleted = node.get_as_admin("/api/v1/search?q=Kettle&deleted=1").await.unwrap();
    assert!(deleted["total"] == 1 && deleted["items"][0]["id"] == "niconico:sm2", "{deleted}");
    assert_eq!(node.get_as_admin("/api/v1/search?q=Kettle").await.unwrap()["total"], 2);
}

#[tokio::test]
async fn selected_videos_pass_the_checks_of_single_ones() {
    fixture().await.unwrap();
    let mut node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(
        dir.path(),
        &[("sm1", "Kettle One", &[]), ("sm2", "Kettle Two", &[]), ("sm3", "Boil", &[])],
    )
    .await;
    import_and_wait(&node, dir.path()).await;
    let admin = Browser::invited(&node, "root", "admin").await;
    let ada = Browser::invited(&node, "ada", "viewer").await;
    let all = json!(["niconico:sm1", "niconico:sm2", "niconico:sm3", "niconico:sm1", "niconico:sm404"]);
    for action in ["keep", "delete", "hide", "tag", "move", "export"] {
        let refused = ada.send(Method::POST, SELECTIONS, &json!({ "action": action, "videos": all })).await;
        assert_eq!(refused.status(), StatusCode::FORBIDDEN, "{action}");
    }

    // The pages need no script, and only the owner sees them.
    let created = ada.form("/selection", &[("do", "list"), ("video", "niconico:sm1")]).await;
    let page = created.headers()[header::LOCATION].to_str().unwrap().to_owned();
    assert!(ada.get(&page).await.html().await.contains("Kettle One"));
    assert_eq!(admin.get(&page).await.status(), StatusCode::NOT_FOUND);
    ada.form(&page, &[("do", "start"), ("list", "later")]).await;
    finished(&node, &ada, &page.replace("/selection", SELECTIONS)).await;
    assert!(ada.get(&page).await.html().await.contains("1 done, 0 skipped, 0 failed"));

    // Hidden videos cannot be selected by a viewer.
    let (path, _) = preview(&admin, json!({ "action": "hide", "videos": ["niconico:sm3"] })).await;
    assert_eq!(run(&node, &admin, &path, json!({ "reason": "noise" })).await["done"], 1);
    let (_, visible) = preview(&ada, json!({ "action": "list", "videos": all })).await;
    assert_eq!(visible["videos"], json!(["niconico:sm1", "niconico:sm2"]));

    let is_indexed = async || Ok(node.get_as_admin("/api/v1/search?q=Kettle").await?["total"] == 2);
    node.until("the videos are indexed", is_indexed).await.unwrap();
    for search in ["", "Kettle", "q=★"] {
        let body = json!({ "action": "delete", "videos": ["niconico:sm1"], "search": search });
        assert_eq!(
            admin.send(Method::POST, SELECTIONS, &body).await.status(),
            StatusCode::BAD_REQUEST,
            "{search}"
        );
    }
    let (path, found) = preview(&admin, json!({ "action": "export", "search": "q=Kettle" })).await;
    assert_eq!(found["videos"].as_array().unwrap().len(), 2);
    let file = admin.get(&format!("{path}/archive.car")).await;
    assert_eq!(file.status(), StatusCode::OK);
    assert!(!file.bytes().await.unwrap().is_empty());

    // Last copies need a confirmation, and the video in Watch later needs another.
    let (path, shown) = preview(&admin, json!({ "action": "delete", "videos": all })).await;
    assert_eq!(shown["last_copies"], 3);
    assert_eq!(run(&node, &admin, &path, json!({ "reason": "tidy" })).await["done"], 0);
    let (path, _) = preview(&admin, json!({ "action": "delete", "videos": all })).await;
    let result = run(&node, &admin, &path, json!({ "reason": "space", "last_copies": true })).await;
    assert_eq!(result["done"], 2, "{result}");
    assert_eq!(result["skipped"][0]["code"], "video-wanted");
    assert_eq!(result["skipped"][0]["videos"], json!(["niconico:sm1"]));
    let log = admin.get("/settings?section=logs&log=moderation").await.html().await;
    assert_eq!(log.matches("deleted 2 of 3 selected videos").count(), 1, "{log}");
    assert_deleted_video_is_left_out(&node, &admin).await;
    // The videos share their audio data, so the remaining one must still be complete.
    let (_, rest) = preview(&admin, json!({ "action": "export", "videos": ["niconico:sm1"] })).await;
    assert_eq!(rest["unaffected"], 0);

    let cookie = admin.cookie.clone();
    node.restart().await.unwrap();
    let lost = Browser::with(&node, cookie).get(&path.replace(SELECTIONS, "/selection")).await;
    assert_eq!(lost.status(), StatusCode::NOT_FOUND);
    assert!(lost.html().await.contains("the node has restarted"));
}
