//! Personal lists and playback positions. Only their owner can see them, and they are available on every device and node of
//! the account.

use std::fs;

use horahora_testnet::cluster::{self, Node};
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};

use crate::support::{
    browser::{assert_usable, login_link, run_browser_script},
    client::{Browser, PASSWORD, cookie},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
};

const FAVOURITES: &str = "/api/v1/account/favourites";
const HISTORY: &str = "/api/v1/account/history";

async fn on(browser: &Browser<'_>, list: &str) -> Vec<String> {
    let response: Value = browser.get(list).await.json().await.unwrap();
    let items = response["items"].as_array().unwrap();
    items.iter().map(|item| item["video"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn favourites_and_history_are_private_to_each_user() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let mut node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "真夜中の自動販売機", &[]), ("sm2", "Kettle Symphony", &[])])
        .await;
    import_folder(&node, dir.path(), None).await;
    let ada = Browser::invited(&node, "ada", "viewer").await;
    let bob = Browser::invited(&node, "bob", "viewer").await;
    let send = async |user: &Browser<'_>, method: Method, path: &str, body: Value| {
        user.send(method, path, &body).await.status()
    };

    for video in ["sm1", "sm2", "sm1"] {
        let path = format!("{FAVOURITES}/niconico%3A{video}");
        assert_eq!(send(&ada, Method::PUT, &path, json!({})).await, StatusCode::NO_CONTENT);
    }
    assert_eq!(on(&ada, FAVOURITES).await, ["niconico:sm1", "niconico:sm2"], "the latest first, each once");
    assert!(on(&bob, FAVOURITES).await.is_empty());
    let unknown = send(&ada, Method::PUT, &format!("{FAVOURITES}/niconico%3Asm9"), json!({})).await;
    assert_eq!(unknown, StatusCode::NOT_FOUND);
    let marked = [("do", "add"), ("video", "niconico:sm2"), ("at", "watch")];
    let to = bob.form("/library", &marked).await;
    assert_eq!(to.headers()[header::LOCATION], "/watch/niconico%3Asm2");
    let page = bob.get("/watch/niconico%3Asm2").await.html().await;
    assert!(page.contains("value=\"drop\" aria-pressed=\"true\""), "{page}");
    assert!(bob.get("/library").await.html().await.contains("Kettle Symphony"));

    let watches = async |user: &Browser<'_>, video: &str| {
        let path = format!("/api/v1/videos/niconico%3A{video}/view");
        assert_eq!(send(user, Method::POST, &path, json!({})).await, StatusCode::NO_CONTENT);
    };
    watches(&ada, "sm1").await;
    watches(&bob, "sm1").await;
    assert_eq!(on(&ada, HISTORY).await, ["niconico:sm1"]);
    assert_eq!(send(&ada, Method::POST, HISTORY, json!({ "paused": true })).await, StatusCode::NO_CONTENT);
    watches(&ada, "sm2").await;
    assert_eq!(on(&ada, HISTORY).await, ["niconico:sm1"], "it rests");
    for far in ["18446744073709551615", "48"] {
        let response: Value = ada.get(&format!("{HISTORY}?from={far}")).await.json().await.unwrap();
        assert_eq!((response["total"].clone(), response["next"].clone()), (json!(1), Value::Null), "{far}");
    }
    let page = ada.get("/library?of=history").await.html().await;
    assert!(page.contains("Resume watch history") && page.contains("真夜中の自動販売機"), "{page}");
    assert_eq!(send(&ada, Method::DELETE, HISTORY, json!({})).await, StatusCode::NO_CONTENT);
    assert!(on(&ada, HISTORY).await.is_empty());
    assert_eq!(on(&bob, HISTORY).await, ["niconico:sm1"]);

    // A followed search shows later videos that match it.
    let follow = |search: &'static str| json!({ "search": search });
    let list = "/api/v1/account/following";
    assert_eq!(send(&ada, Method::POST, list, follow("")).await, StatusCode::BAD_REQUEST);
    assert_eq!(
        send(&ada, Method::POST, list, follow("sort=added&q=tag:YTPMV&page=2")).await,
        StatusCode::NO_CONTENT
    );
    let followed: Value = ada.get(list).await.json().await.unwrap();
    assert_eq!(followed["items"][0]["search"], "q=tag%3AYTPMV");
    let new = async |user: &Browser<'_>| {
        let response: Value = user.get("/api/v1/account/following/videos").await.json().await.unwrap();
        response["items"].as_array().unwrap().len()
    };
    assert_eq!((new(&ada).await, new(&bob).await), (0, 0));
    let later = tempfile::tempdir().unwrap();
    write_audio_folder(later.path(), &[("sm3", "Boil Major", &["YTPMV"]), ("sm4", "Minor", &["other"])])
        .await;
    import_folder(&node, later.path(), None).await;
    node.until("the video is listed", async || Ok(new(&ada).await == 1)).await.unwrap();
    let page = ada.get("/subscriptions").await.html().await;
    assert!(page.contains("Boil Major") && page.contains("tag: YTPMV") && !page.contains("Minor"), "{page}");
    let to = ada.form("/following", &[("do", "unfollow"), ("search", "q=tag:YTPMV"), ("at", "search")]).await;
    assert_eq!(to.headers()[header::LOCATION], "/search?q=tag%3AYTPMV");
    assert_eq!(new(&ada).await, 0);

    let export: Value = bob.get("/api/v1/account/export").await.json().await.unwrap();
    assert_eq!(export["shelves"]["favourites"][0]["video"], "niconico:sm2");
    // The lists survive a restart.
    let (ada, bob) = (ada.cookie, bob.cookie);
    node.stop().await.unwrap();
    node.restart().await.unwrap();
    let [ada, bob] = [ada, bob].map(|cookie| Browser::with(&node, cookie));
    assert_eq!(on(&ada, FAVOURITES).await, ["niconico:sm1", "niconico:sm2"]);
    assert_eq!(on(&bob, HISTORY).await, ["niconico:sm1"]);
}

const PROGRESS: &str = "/api/v1/account/progress";

/// A page that was opened by one user plays on after another user has logged in.
async fn assert_positions_stay_with_their_owner(owner: &Browser<'_>, other: &Browser<'_>) {
    let page = owner.get("/watch/niconico%3Asm1").await.html().await;
    let user = page.split("data-account=\"").nth(1).unwrap().split('"').next().unwrap();
    let one = json!({ "user": user, "position_ms": 40_000, "duration_ms": 100_000 });
    let kept = json!({ "user": user, "items": [{ "video": "niconico:sm1", "position_ms": 9, "at": 9 }] });
    for (path, body) in [(format!("{PROGRESS}/niconico%3Asm1"), one), (PROGRESS.to_owned(), kept)] {
        assert_eq!(other.send(Method::PUT, &path, &body).await.status(), StatusCode::FORBIDDEN);
        assert!(owner.send(Method::PUT, &path, &body).await.status().is_success());
    }
}

#[tokio::test]
async fn positions_belong_to_the_account_and_move_with_it() {
    cluster::fixture().await.unwrap();
    let (node, other) = tokio::join!(Node::start(&["--encoders", "0"]), Node::start(&["--encoders", "0"]));
    let (mut node, other) = (node.unwrap(), other.unwrap());
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "真夜中の自動販売機", &[]), ("sm2", "Kettle Symphony", &[])])
        .await;
    for node in [&node, &other] {
        import_folder(node, dir.path(), None).await;
    }
    let ada = Browser::invited(&node, "ada", "viewer").await;
    let bob = Browser::invited(&node, "bob", "viewer").await;
    let video = |id: &str| format!("{PROGRESS}/niconico%3A{id}");
    let report = async |id: &str, body: Value| {
        let response = ada.send(Method::PUT, &video(id), &body).await;
        (response.status().as_u16(), response.json::<Value>().await.unwrap())
    };
    let played = |position: u64| json!({ "position_ms": position, "duration_ms": 100_000 });

    let (status, reply) = report("sm1", played(40_000)).await;
    assert_eq!((status, &reply["position_ms"], &reply["watched"]), (200, &json!(40_000), &json!(false)));
    assert_eq!(report("sm2", played(95_000)).await.1["watched"], true);
    let old = json!({ "position_ms": 70_000, "duration_ms": 100_000, "at": 5 });
    assert_eq!(report("sm1", old).await.1["position_ms"], 40_000, "the newest change wins");
    assert_eq!(report("sm1", json!({})).await.1["code"], "bad-request");
    assert_eq!(report("sm9", played(1)).await.0, 404);
    assert_positions_stay_with_their_owner(&ada, &bob).await;
    assert_eq!(on(&ada, PROGRESS).await, ["niconico:sm1"]);
    assert!(on(&bob, PROGRESS).await.is_empty());
    assert_eq!(Browser::visitor(&node).get(PROGRESS).await.status(), StatusCode::UNAUTHORIZED);
    // After the login, a browser sends the positions that it stored before. Some of these videos may no longer exist.
    let kept = json!({ "items": [
        { "video": "niconico:sm9", "position_ms": 50_000, "at": 9 },
        { "video": "niconico:sm2", "position_ms": 50_000, "duration_ms": 100_000, "at": 9 },
    ] });
    assert_eq!(bob.send(Method::PUT, PROGRESS, &kept).await.status(), StatusCode::NO_CONTENT);
    assert_eq!(on(&bob, PROGRESS).await, ["niconico:sm2"]);
    let is_indexed = async || Ok(node.get_as_admin("/api/v1/search").await?["total"] == 2);
    node.until("the search has both videos", is_indexed).await.unwrap();
    let page = ada.get("/search").await.html().await;
    assert!(page.contains("class=\"seen\"") && page.contains("class=\"dur watched\""), "{page}");

    ada.send(Method::POST, HISTORY, &json!({ "paused": true })).await;
    assert_eq!(report("sm2", played(30_000)).await.1["code"], "history-paused");
    ada.send(Method::POST, HISTORY, &json!({ "paused": false })).await;
    let later = [("do", "later"), ("video", "niconico:sm2")];
    assert_eq!(ada.form("/library", &later).await.status(), StatusCode::SEE_OTHER);
    let playing = ada.get("/watch/niconico%3Asm2?list=later").await.html().await;
    assert!(playing.contains("1 of 1"), "{playing}");

    // The account is moved to another node with all of this data.
    let mut export: Value = ada.get("/api/v1/account/export").await.json().await.unwrap();
    // Settings of Jellyfin apps.
    export["app_settings"] = json!({ "home/usersettings": "{}" });
    let body =
        json!({ "name": "ada", "password": PASSWORD, "code": invitation(&other).await, "account": &export });
    let moved = Browser::visitor(&other).send(Method::POST, "/api/v1/people", &body).await;
    assert_eq!(moved.status(), StatusCode::CREATED);
    let moved = Browser::with(&other, cookie(&moved));
    assert_eq!(on(&moved, PROGRESS).await, ["niconico:sm1"]);
    assert_eq!(on(&moved, "/api/v1/account/later").await, ["niconico:sm2"]);
    let there: Value = moved.get("/api/v1/account/export").await.json().await.unwrap();
    assert_eq!(there["app_settings"], export["app_settings"]);
    let sm2: Value = moved.get(&video("sm2")).await.json().await.unwrap();
    assert_eq!(sm2["watched"], true);

    // The data survives a rebuild of the database, and is deleted with the account.
    let cookies = [ada.cookie, bob.cookie];
    node.stop().await.unwrap();
    let rebuilt = node.cli(&["rebuild"]).await.unwrap();
    assert!(rebuilt.status.success(), "{}", String::from_utf8_lossy(&rebuilt.stderr));
    node.restart().await.unwrap();
    let [ada, bob] = cookies.map(|cookie| Browser::with(&node, cookie));
    assert_eq!(on(&ada, PROGRESS).await, ["niconico:sm1"]);
    let gone = ada.send(Method::DELETE, "/api/v1/account", &json!({ "password": PASSWORD })).await;
    assert_eq!(gone.status(), StatusCode::NO_CONTENT);
    assert_eq!(on(&bob, PROGRESS).await, ["niconico:sm2"]);
    assert_eq!(bob.send(Method::DELETE, HISTORY, &json!({})).await.status(), StatusCode::NO_CONTENT);
    assert!(on(&bob, PROGRESS).await.is_empty(), "a cleared history includes the positions");
}

async fn invitation(node: &Node) -> String {
    let made = node.post("/api/v1/invitations", &json!({})).await.unwrap().json::<Value>().await.unwrap();
    made["code"].as_str().unwrap().to_owned()
}

mod clients {
    use super::*;

    #[tokio::test]
    async fn second_browser_resumes_at_the_saved_position() {
        cluster::fixture().await.unwrap();
        let node = Node::start(&[]).await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        let info = json!({
            "id": "sm1", "extractor_key": "Niconico", "title": "Kettle Symphony", "_type": "video",
            "webpage_url": "https://www.nicovideo.jp/watch/sm1",
        });
        fs::write(dir.path().join("1 [sm1].info.json"), info.to_string()).unwrap();
        let video = cluster::samples().await.unwrap().join("hours.mp4");
        fs::copy(video, dir.path().join("1 [sm1].mp4")).unwrap();
        import_folder(&node, dir.path(), None).await;
        let args = ["--login", &login_link(&node).await, "--path", "/watch/niconico%3Asm1"];
        let seen = run_browser_script("continue.mjs", &args, "continue", &[&node]).await;
        let near = |name: &str, part: f64| {
            let found = seen[name].as_f64().unwrap();
            assert!((found - part).abs() < 0.01, "{name} is {found}, not {part}: {seen}");
        };
        near("visitor", 0.4);
        near("there", 0.6);
        near("again", 0.0);
        assert_eq!((&seen["title"], &seen["left"]), (&json!("Kettle Symphony"), &json!(0)), "{seen}");
        assert_eq!((&seen["later"], &seen["stayed"]), (&json!(["Kettle Symphony"]), &json!(true)), "{seen}");
        assert_eq!(seen["problems"], json!([]), "{seen}");
        assert_usable(&seen);
    }
}
