//! The behaviour that all forms share, as a browser without scripts meets it.

use horahora_testnet::{
    cluster::Node,
    forms::{Button, Page},
};
use reqwest::{Method, StatusCode, header};
use serde_json::json;
use url::form_urlencoded::Serializer;

use crate::support::client::{Browser, PASSWORD, cookie};

mod community;
mod walk;

/// Text that no field for a number, a link or a code accepts.
const NONSENSE: &str = "?nonsense?";
const BOUNDARY: &str = "next-field";

#[derive(Debug, PartialEq)]
struct Answer {
    status: StatusCode,
    location: Option<header::HeaderValue>,
    cookie: Option<String>,
    html: String,
}

impl Answer {
    fn page(&self) -> Page {
        Page { address: String::new(), html: self.html.clone() }
    }
}

async fn open(browser: &Browser<'_>, address: &str) -> Page {
    let request = browser.request(Method::GET, address).header(header::ACCEPT, "text/html");
    Page { address: address.to_owned(), html: request.send().await.unwrap().text().await.unwrap() }
}

async fn click(browser: &Browser<'_>, button: &Button) -> Answer {
    click_with_file(browser, button, b"no video").await
}

async fn click_with_file(browser: &Browser<'_>, button: &Button, file: &[u8]) -> Answer {
    let (kind, body) = if button.sends_files {
        (format!("multipart/form-data; boundary={BOUNDARY}"), multipart(button, file))
    } else {
        let body = Serializer::new(String::new()).extend_pairs(&button.fields).finish();
        ("application/x-www-form-urlencoded".to_owned(), body.into_bytes())
    };
    let request = browser.request(Method::POST, &button.action).header(header::ACCEPT, "text/html");
    let response = request.header(header::CONTENT_TYPE, kind).body(body).send().await.unwrap();
    Answer {
        status: response.status(),
        location: response.headers().get(header::LOCATION).cloned(),
        cookie: response.headers().contains_key(header::SET_COOKIE).then(|| cookie(&response)),
        html: response.text().await.unwrap(),
    }
}

fn multipart(button: &Button, file: &[u8]) -> Vec<u8> {
    let start = |name: &str| format!("--{BOUNDARY}\r\nContent-Disposition: form-data; name=\"{name}\"");
    let mut body = Vec::new();
    for (name, value) in &button.fields {
        body.extend(format!("{}\r\n\r\n{value}\r\n", start(name)).bytes());
    }
    for name in &button.files {
        body.extend(format!("{}; filename=\"tune.m4a\"\r\n\r\n", start(name)).bytes());
        body.extend(file.iter().chain(b"\r\n"));
    }
    body.extend(format!("--{BOUNDARY}--\r\n").bytes());
    body
}

/// The path of the page of a group.
async fn group_page(node: &Node, name: &str) -> String {
    format!("/groups/{}", node.group(name).await.unwrap()["id"].as_str().unwrap())
}

#[tokio::test]
async fn a_form_takes_effect_once_asks_first_and_keeps_its_input_and_the_changes_of_others() {
    let node = Node::start(&[]).await.unwrap();
    let admin = Browser::invited(&node, "ada", "admin").await;
    let visitor = Browser::visitor(&node);

    let invitation = node.post("/api/v1/invitations", &json!({ "rank": "viewer" })).await.unwrap();
    let invitation: serde_json::Value = invitation.json().await.unwrap();
    let page = open(&visitor, &format!("/sign-up?code={}", invitation["code"].as_str().unwrap())).await;
    let sign_up = page.button(&["/sign-up"]).unwrap().with("name", "bob").unwrap();
    let sign_up = sign_up.with("password", PASSWORD).unwrap();
    let (first, second) = tokio::join!(click(&visitor, &sign_up), click(&visitor, &sign_up));
    assert_eq!((first.status, &first), (StatusCode::SEE_OTHER, &second));
    assert_eq!(click(&admin, &sign_up).await.cookie, None, "another client gets no login");
    let bob = Browser::with(&node, first.cookie.unwrap());

    let create = open(&admin, "/lists").await.button(&["/lists"]).unwrap().with("name", "Night").unwrap();
    let ended = click(&visitor, &create).await.page().button(&["/lists", "name=Night"]).unwrap();
    let refused = click(&bob, &ended).await;
    assert!(refused.status == StatusCode::UNAUTHORIZED && !refused.html.contains("Night"), "{refused:?}");
    let upload = open(&admin, "/add?kind=files").await.button(&["/upload"]).unwrap();
    assert_eq!(click(&bob, &upload).await.status, StatusCode::UNAUTHORIZED);
    let again = click(&visitor, &upload.with("group", "me").unwrap()).await.page();
    let again = again.button(&["/upload", "group=me"]).unwrap();
    assert!(again.sends_files && again.files == ["file"], "{again:?}");
    let of_script = bob.request(Method::POST, "/api/v1/account/lists").header("x-horahora-account", "ada");
    let of_script = of_script.json(&json!({ "name": "Night" })).send().await.unwrap();
    assert_eq!(of_script.status(), StatusCode::UNAUTHORIZED);
    let created = click(&admin, &ended).await;
    assert_eq!(created, click(&admin, &ended).await);

    let list = created.location.unwrap().to_str().unwrap().to_owned();
    let question = click(&admin, &open(&admin, &list).await.button(&["do=remove"]).unwrap()).await.page();
    assert!(question.text().contains("Night"), "{}", question.text());
    assert_eq!(admin.get(&list).await.status(), StatusCode::OK);
    click(&admin, &question.button(&["do=remove"]).unwrap()).await;
    assert_eq!(admin.get(&list).await.status(), StatusCode::NOT_FOUND);

    node.cli_json(&["group", "create", "Keepers", "--public"]).await.unwrap();
    let group = group_page(&node, "Keepers").await;
    let rules = open(&admin, &group).await.button(&["do=rules"]).unwrap();
    let in_other_tab = open(&admin, &group).await.button(&["do=rules"]).unwrap();
    click(&admin, &in_other_tab.with("total_copies", "5").unwrap()).await;
    let refused = click(&admin, &rules.with("needed", NONSENSE).unwrap()).await.page();
    let corrected = refused.button(&["do=rules", "needed=?nonsense?"]).unwrap().with("needed", "2").unwrap();
    assert_eq!(click(&admin, &corrected).await.status, StatusCode::SEE_OTHER);
    let stored = open(&admin, &group).await.button(&["do=rules"]).unwrap();
    assert_eq!(["total_copies", "needed"].map(|name| stored.value(name)), [Some("5"), Some("2")]);

    let budget = open(&admin, &group).await.button(&["/budget"]).unwrap();
    let in_other_tab = open(&admin, &group).await.button(&["/budget"]).unwrap();
    click(&admin, &in_other_tab.with("budget", "5 GB").unwrap()).await;
    click(&admin, &budget).await;
    assert_ne!(open(&admin, &group).await.button(&["/budget"]).unwrap().value("budget"), Some(""));
    assert_eq!(open(&admin, "/people").await.button(&["do=rank"]).unwrap().value("rank"), Some(""));

    let threshold = async || open(&admin, "/people").await.button(&["do=threshold"]).unwrap();
    let stale = threshold().await;
    click(&admin, &threshold().await.with("number", "7").unwrap()).await;
    click(&admin, &stale).await;
    assert_eq!(threshold().await.value("number"), Some("7"));

    // After Back, a page still has its first stamp.
    click(&admin, &stored.clone().with("total_copies", "6").unwrap()).await;
    click(&admin, &stored).await;
    assert_eq!(open(&admin, &group).await.button(&["do=rules"]).unwrap().value("total_copies"), Some("5"));

    let token = open(&bob, "/account").await.button(&["/account/tokens", "do=make"]).unwrap();
    let token = token.with("name", "Script").unwrap();
    assert_eq!(click(&bob, &token).await.status, StatusCode::OK);
    click(&bob, &open(&bob, "/account").await.button(&["/logout"]).unwrap()).await;
    assert_eq!(click(&bob, &token).await.status, StatusCode::UNAUTHORIZED, "a page outlasts its login");
}
