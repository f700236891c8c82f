//! Hidden videos and comments disappear for all users below moderators, in every list and at every address. The log records
//! each action.

use horahora_testnet::cluster::Node;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";
const PAGE: &str = "/watch/niconico%3Asm1";

async fn json_of(browser: &Browser<'_>, path: &str) -> Value {
    browser.get(path).await.json().await.unwrap()
}

#[tokio::test]
async fn hidden_content_is_visible_only_to_moderators_and_is_logged() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(
        dir.path(),
        &[("sm1", "Kettle Symphony", &["YTPMV"]), ("sm2", "Kettle Minor", &["YTPMV"])],
    )
    .await;
    import_folder(&node, dir.path(), None).await;
    let moderator = Browser::invited(&node, "mod", "moderator").await;
    let trusted = Browser::invited(&node, "ada", "trusted").await;
    let nobody = Browser::visitor(&node);
    let total = async |user: &Browser<'_>| json_of(user, "/api/v1/search?q=Kettle").await["total"].clone();
    node.until("the search finds both videos", async || Ok(total(&nobody).await == 2)).await.unwrap();
    let manifest = json_of(&nobody, VIDEO).await["manifest"].as_str().unwrap().to_owned();
    let mpd = format!("/media/{manifest}/manifest.mpd");
    assert_eq!(nobody.get(&mpd).await.status(), StatusCode::OK);

    let refused = moderator.form(&format!("{PAGE}/hide"), &[("do", "hide"), ("reason", " ")]).await;
    assert_eq!(refused.status(), StatusCode::BAD_REQUEST, "users see the reason");
    let hidden = [("do", "hide"), ("reason", "its author <b>asked</b>")];
    let done = moderator.form(&format!("{PAGE}/hide"), &hidden).await;
    assert_eq!(done.status(), StatusCode::SEE_OTHER);
    for user in [&trusted, &nobody] {
        for path in [VIDEO, &format!("{VIDEO}/comments"), &mpd, PAGE, "/embed/niconico%3Asm1"] {
            assert_eq!(user.get(path).await.status(), StatusCode::FORBIDDEN, "{path}");
        }
        let page = user.get(PAGE).await.html().await;
        assert!(page.contains("blocked here") && page.contains("its author &#60;b&#62;asked"), "{page}");
        for path in
            ["/", "/search?q=Kettle", "/api/v1/videos", "/api/v1/search?q=Kettle", "/feeds/search.atom"]
        {
            let text = user.get(path).await.html().await;
            assert!(!text.contains("Kettle Symphony") && text.contains("Kettle Minor"), "{path}: {text}");
        }
        let related = user.get("/watch/niconico%3Asm2").await.html().await;
        assert!(!related.contains("Kettle Symphony"), "{related}");
    }
    node.until("it is not counted either", async || Ok(total(&nobody).await == 1)).await.unwrap();
    let page = moderator.get(PAGE).await.html().await;
    assert!(page.contains("Blocked by mod."), "{page}");
    assert!(page.contains("Visible to: Only moderators") && !page.contains("Anybody who knows"), "{page}");
    assert!(page.contains("The mark hides nothing on this node"), "{page}");
    let results = moderator.get("/search?q=Kettle").await.html().await;
    assert_eq!(results.matches("restricted\">Blocked<").count(), 1, "{results}");
    assert_eq!(moderator.get(&mpd).await.status(), StatusCode::OK);

    // A comment by another user is also hidden, and a user is locked.
    let response = trusted
        .send(Method::POST, "/api/v1/videos/niconico%3Asm2/comments", &json!({ "text": "buy this" }))
        .await;
    let response = response.json::<Value>().await.unwrap()["id"].as_str().unwrap().to_owned();
    let form = [("do", "remove"), ("target", response.as_str()), ("reason", "spam")];
    let removed = moderator.form("/watch/niconico%3Asm2/say", &form).await;
    assert_eq!(removed.status(), StatusCode::SEE_OTHER);
    let shown = moderator.send(Method::DELETE, &format!("{VIDEO}/hidden"), &json!({})).await;
    assert_eq!(shown.status(), StatusCode::NO_CONTENT);
    assert_eq!(nobody.get(PAGE).await.status(), StatusCode::OK);
    node.until("the search finds the video again", async || Ok(total(&nobody).await == 2)).await.unwrap();

    let log = json_of(&moderator, "/api/v1/audit").await;
    let words: Vec<_> =
        log["items"].as_array().unwrap().iter().map(|row| row["what"].as_str().unwrap()).collect();
    assert_eq!(
        words[..3],
        [
            "showed Kettle Symphony (niconico:sm1) again",
            "hid a comment by ada on Kettle Minor: spam",
            "blocked Kettle Symphony (niconico:sm1) for viewers: its author <b>asked</b>",
        ]
    );
    assert!(words.contains(&"created or revoked an invitation"), "{words:?}");
    assert_eq!(log["items"][0]["who"], "mod");
    let page = moderator.get("/moderate/log").await.html().await;
    assert!(page.contains("hid a comment by ada"), "{page}");
    let japanese =
        moderator.request(Method::GET, "/moderate/log").header("accept-language", "ja").send().await;
    let page = japanese.unwrap().html().await;
    assert!(
        page.contains("adaのコメントを非表示にした: spam"),
        "the log speaks the reader's language: {page}"
    );
    assert_eq!(trusted.get("/moderate/log").await.status(), StatusCode::FORBIDDEN);
}
