//! Lists of videos that users create and play, and reports to the moderators.

use horahora_testnet::cluster::Node;
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
};

const LISTS: &str = "/api/v1/account/lists";

async fn json_of(user: &Browser<'_>, path: &str) -> Value {
    user.get(path).await.json().await.unwrap()
}

#[tokio::test]
async fn list_plays_in_order_and_its_owner_controls_who_sees_it() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(
        dir.path(),
        &[("sm1", "真夜中の自動販売機", &[]), ("sm2", "Kettle Symphony", &[]), ("sm3", "Boil Major", &[])],
    )
    .await;
    import_folder(&node, dir.path(), None).await;
    let ada = Browser::invited(&node, "ada", "viewer").await;
    let bob = Browser::invited(&node, "bob", "viewer").await;
    let moderator = Browser::invited(&node, "mod", "moderator").await;
    let videos = json!(["niconico:sm2", "niconico:sm1", "niconico:sm2", "niconico:sm3"]);
    let made = ada.send(Method::POST, LISTS, &json!({ "name": "組曲 <i>", "videos": videos })).await;
    assert_eq!(made.status(), StatusCode::CREATED);
    let list = made.json::<Value>().await.unwrap();
    assert_eq!(list["videos"], json!(["niconico:sm2", "niconico:sm1", "niconico:sm3"]), "each once");
    let id = list["id"].as_str().unwrap().to_owned();
    let (api, page) = (format!("/api/v1/lists/{id}"), format!("/lists/{id}"));

    // The list is private until its owner publishes it.
    for who in [&bob, &moderator, &Browser::visitor(&node)] {
        assert_eq!(who.get(&api).await.status(), StatusCode::NOT_FOUND);
        assert_eq!(who.get(&page).await.status(), StatusCode::NOT_FOUND);
        let watch = who.get(&format!("/watch/niconico%3Asm2?list={id}")).await.html().await;
        assert!(!watch.contains("組曲"), "{watch}");
    }
    let edited = ada
        .form(&page, &[("do", "edit"), ("name", "組曲 <i>"), ("about", "一つずつ"), ("public", "yes")])
        .await;
    assert_eq!(edited.headers()[header::LOCATION], page.as_str());
    let seen = bob.get(&page).await.html().await;
    assert!(
        seen.contains("組曲 &#60;i&#62;") && seen.contains("by ada") && !seen.contains("value=\"drop\""),
        "{seen}"
    );
    assert_eq!(
        bob.send(Method::POST, &api, &json!({ "name": "mine" })).await.status(),
        StatusCode::NOT_FOUND
    );
    assert_eq!(bob.send(Method::DELETE, &api, &json!({})).await.status(), StatusCode::NOT_FOUND);

    // The order of the list changes with its buttons, and playback follows the new order.
    for (what, video) in [("up", "niconico:sm3"), ("down", "niconico:sm2"), ("down", "niconico:sm2")] {
        ada.form(&page, &[("do", what), ("video", video)]).await;
    }
    assert_eq!(json_of(&ada, &api).await["videos"], json!(["niconico:sm3", "niconico:sm1", "niconico:sm2"]));
    let watch = bob.get(&format!("/watch/niconico%3Asm3?list={id}")).await.html().await;
    assert!(watch.contains("1 of 3"), "{watch}");
    assert!(watch.contains(&format!("id=\"next\" href=\"/watch/niconico%3Asm1?list={id}\"")), "{watch}");
    let last = bob.get(&format!("/watch/niconico%3Asm2?list={id}")).await.html().await;
    assert!(last.contains("3 of 3") && !last.contains("id=\"next\""), "{last}");
    let repeated = bob.get(&format!("/watch/niconico%3Asm2?list={id}&repeat=1")).await.html().await;
    assert!(repeated.contains(&format!("id=\"next\" href=\"/watch/niconico%3Asm3?list={id}")), "{repeated}");
    // Hidden videos are skipped, and a deleted list does not prevent playback.
    moderator.send(Method::POST, "/api/v1/videos/niconico%3Asm1/hidden", &json!({ "reason": "x" })).await;
    let watch = bob.get(&format!("/watch/niconico%3Asm3?list={id}")).await.html().await;
    assert!(watch.contains("1 of 2") && !watch.contains("真夜中"), "{watch}");
    assert!(bob.get(&page).await.html().await.contains("This video is not available to you"));
    let to = ada
        .form("/lists", &[("do", "make"), ("name", "new"), ("video", "niconico:sm2"), ("at", "watch")])
        .await;
    assert_eq!(to.headers()[header::LOCATION], "/watch/niconico%3Asm2");
    let watch = ada.get("/watch/niconico%3Asm2").await.html().await;
    assert!(watch.contains("aria-pressed=\"true\"") && watch.contains(">new</span>"), "{watch}");
    assert_eq!(json_of(&ada, "/api/v1/account/export").await["lists"].as_array().unwrap().len(), 2);
    assert_eq!(ada.send(Method::DELETE, &api, &json!({})).await.status(), StatusCode::NO_CONTENT);
    assert_eq!(bob.get(&format!("/watch/niconico%3Asm3?list={id}")).await.status(), StatusCode::OK);
}

#[tokio::test]
async fn moderator_resolves_the_reports_of_users() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &[])]).await;
    import_folder(&node, dir.path(), None).await;
    let ada = Browser::invited(&node, "ada", "viewer").await;
    let bob = Browser::invited(&node, "bob", "viewer").await;
    let moderator = Browser::invited(&node, "mod", "moderator").await;
    let path = "/api/v1/videos/niconico%3Asm1/reports";
    let report = async |body: Value| ada.send(Method::POST, path, &body).await.status();
    assert_eq!(report(json!({ "kind": "nothing" })).await, StatusCode::BAD_REQUEST);
    assert_eq!(report(json!({ "kind": "other" })).await, StatusCode::BAD_REQUEST, "something is to be said");
    assert_eq!(report(json!({ "kind": "broken", "comment": "bafy" })).await, StatusCode::NOT_FOUND);
    let form = [("kind", "rights"), ("text", "it is <b>mine</b>")];
    let done = ada.form("/watch/niconico%3Asm1/report", &form).await;
    let thanks = done.html().await;
    assert!(thanks.contains("Thank you for your report") && thanks.contains("your account page"), "{thanks}");
    let response = json!({ "text": "buy this" });
    let response = bob.send(Method::POST, "/api/v1/videos/niconico%3Asm1/comments", &response).await;
    let act = response.json::<Value>().await.unwrap()["id"].as_str().unwrap().to_owned();
    assert_eq!(report(json!({ "kind": "spam", "comment": act })).await, StatusCode::CREATED);

    let open = json_of(&moderator, "/api/v1/reports?state=open").await;
    assert_eq!(open["items"].as_array().unwrap().len(), 2);
    assert_eq!(moderator.get("/moderate/reports").await.headers()[header::LOCATION], "/people#reports");
    let page = moderator.get("/people").await.html().await;
    for section in ["accounts", "invite", "share-links", "public"] {
        assert!(!page.contains(&format!("id=\"{section}\"")), "only admins see {section}: {page}");
    }
    for part in ["it is &#60;b&#62;mine", "buy this", &format!("#c-{act}"), "It is advertising"] {
        assert!(page.contains(part), "{part}: {page}");
    }
    for item in open["items"].as_array().unwrap() {
        let form = [("report", item["id"].as_str().unwrap()), ("text", "It is gone.")];
        assert_eq!(moderator.form("/moderate/reports", &form).await.status(), StatusCode::SEE_OTHER);
    }
    assert_eq!(json_of(&moderator, "/api/v1/reports?state=open").await["items"], json!([]));
    let mine = ada.get("/account").await.html().await;
    assert!(mine.contains("Your reports") && mine.contains("It is gone."), "{mine}");
    assert_eq!(json_of(&bob, "/api/v1/account/reports").await["items"], json!([]));
    let log = json_of(&moderator, "/api/v1/audit").await;
    assert_eq!(log["items"][0]["what"], "answered the report by ada on niconico:sm1: It is gone.");

    assert_visitors_report_within_limits(&node, &moderator, &act).await;
}

async fn assert_visitors_report_within_limits(node: &Node, moderator: &Browser<'_>, comment: &str) {
    const PAGE: &str = "/watch/niconico%3Asm1";
    const REPORTS: &str = "/api/v1/videos/niconico%3Asm1/reports";
    let visitor = Browser::visitor(node);
    let page = visitor.get(&format!("{PAGE}?reported=1")).await.html().await;
    assert!(page.contains("Your IP address is not stored") && !page.contains("Thank you"), "{page}");
    for _ in 0..2 {
        let sent = visitor.form(&format!("{PAGE}/report"), &[("kind", "rights"), ("text", "my song")]).await;
        assert!(sent.html().await.contains("Thank you for your report"));
    }
    let open = async || json_of(moderator, "/api/v1/reports?state=open").await["items"].take();
    let first = open().await;
    assert_eq!(
        (&first[0]["by"], &first[0]["text"], &first[1]),
        (&json!(""), &json!("my song"), &Value::Null)
    );
    let about_comment = json!({ "kind": "spam", "comment": comment });
    assert_eq!(visitor.send(Method::POST, REPORTS, &about_comment).await.status(), StatusCode::FORBIDDEN);

    let send = async |client: &str, number: u32| {
        let request = node.http_request(Method::POST, REPORTS).header("x-forwarded-for", client);
        request.json(&json!({ "kind": "other", "text": number.to_string() })).send().await.unwrap()
    };
    for number in 0..10 {
        assert_eq!(send(&format!("2001:db8::{number}"), number).await.status(), StatusCode::CREATED);
    }
    let refused = send("2001:db8::99", 10).await;
    assert_eq!(refused.status(), StatusCode::TOO_MANY_REQUESTS);
    assert!(refused.text().await.unwrap().contains("Try again in an hour"));
    assert_eq!(send("203.0.113.5", 0).await.status(), StatusCode::CREATED, "other visitors are not affected");

    let page = moderator.get("/people").await.html().await;
    assert!(page.contains("a visitor") && page.contains("my song"), "{page}");
    let close = [("report", first[0]["id"].as_str().unwrap()), ("text", "")];
    assert_eq!(moderator.form("/moderate/reports", &close).await.status(), StatusCode::SEE_OTHER);
    assert_eq!(open().await.as_array().unwrap().len(), 11);

    moderator.form(&format!("{PAGE}/hide"), &[("do", "hide"), ("reason", "asked")]).await;
    assert_eq!(send("203.0.113.5", 1).await.status(), StatusCode::FORBIDDEN, "the video is hidden");
}
