//! Accounts: sign-up, permissions of each role, and protection against bypassing them.

use horahora_testnet::cluster::Node;
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};

use crate::support::{
    client::{Browser, PASSWORD, cookie},
    html::ReadHtml,
    routes::{RIGHTS, minimum_role, routes},
};

async fn code(response: reqwest::Response) -> (u16, String) {
    let status = response.status().as_u16();
    let body = response.json::<Value>().await.unwrap_or_default();
    (status, body["code"].as_str().unwrap_or_default().to_owned())
}

#[tokio::test]
async fn users_sign_up_change_their_password_and_delete_their_account() {
    let node = Node::start(&[]).await.unwrap();
    let operator = Browser::admin(&node).await;
    let page = operator.get("/sign-up").await.html().await;
    assert!(page.contains("This is the admin account"), "{page}");
    let made = operator.form("/sign-up", &[("name", "tanuki"), ("password", PASSWORD)]).await;
    assert_eq!(made.status(), StatusCode::SEE_OTHER);
    let tanuki = Browser::with(&node, cookie(&made));
    assert_ne!(tanuki.cookie, operator.cookie, "the session changes with the person");
    assert_eq!(
        code(operator.send(Method::GET, "/api/v1/people", &json!({})).await).await.0,
        401,
        "the old one is over"
    );
    let mine: Value = tanuki.get("/api/v1/account").await.json().await.unwrap();
    assert_eq!((&mine["name"], &mine["rank"]), (&json!("tanuki"), &json!("admin")));
    assert!(tanuki.get("/").await.html().await.contains("Your account: tanuki"));

    let stranger = Browser::visitor(&node);
    let come = |name: &'static str, code: String| {
        let body = json!({ "name": name, "password": PASSWORD, "code": code });
        async { code_of(&stranger, Method::POST, "/api/v1/people", body).await }
    };
    assert_eq!(come("kitsune", String::new()).await, (403, "not-taken-in".to_owned()));
    let invitation: Value = tanuki
        .send(Method::POST, "/api/v1/invitations", &json!({ "rank": "trusted" }))
        .await
        .json()
        .await
        .unwrap();
    let invited = invitation["code"].as_str().unwrap().to_owned();
    assert_eq!(come("ＴＡＮＵＫＩ", invited.clone()).await, (409, "name-taken".to_owned()));
    assert_eq!(come("kitsune", invited.clone()).await, (201, String::new()));
    assert_eq!(come("inu", invited).await, (403, "not-taken-in".to_owned()));

    let wrong = json!({ "name": "kitsune", "password": "wrong" });
    assert_eq!(
        code_of(&stranger, Method::POST, "/api/v1/session", wrong).await,
        (401, "wrong-password".to_owned())
    );
    let entered = stranger
        .form("/login", &[("name", "Kitsune"), ("password", PASSWORD), ("next", "//evil.example")])
        .await;
    assert_eq!(entered.headers()[header::LOCATION], "/", "nobody is sent to another site");
    let kitsune = Browser::with(&node, cookie(&entered));
    let new = "another long password";
    let changed =
        kitsune.send(Method::POST, "/api/v1/account/password", &json!({ "old": PASSWORD, "new": new })).await;
    let here = Browser::with(&node, cookie(&changed));
    assert_eq!(
        kitsune.get("/api/v1/account").await.status(),
        StatusCode::UNAUTHORIZED,
        "its session is over"
    );
    let mine: Value = here.get("/api/v1/account").await.json().await.unwrap();
    assert_eq!(mine["sessions"].as_array().unwrap().len(), 1);
    let export: Value = here.get("/api/v1/account/export").await.json().await.unwrap();
    assert_eq!(export["secret_key"].as_str().unwrap().len(), 64);

    // A lock applies immediately and shows the reason. It also ends all sessions.
    let path = format!("/api/v1/people/{}", mine["id"].as_str().unwrap());
    tanuki.send(Method::POST, &path, &json!({ "locked": "spam" })).await;
    let response = here.send(Method::POST, "/api/v1/requests", &json!({ "url": "x" })).await;
    assert_eq!(code(response).await, (403, "locked".to_owned()));
    tanuki.send(Method::POST, &path, &json!({ "locked": false })).await;
    assert_eq!(
        code_of(&here, Method::DELETE, "/api/v1/account", json!({ "password": "wrong" })).await.0,
        401
    );
    assert_eq!(code_of(&here, Method::DELETE, "/api/v1/account", json!({ "password": new })).await.0, 204);
    let all: Value = tanuki.get("/api/v1/people").await.json().await.unwrap();
    assert_eq!(all["items"].as_array().unwrap().len(), 1);
    // A form on another site has no effect, even if the browser sends a cookie.
    let forged = node.http_request(Method::POST, "/logout").header(header::ORIGIN, "https://evil.example");
    let forged = forged.header(header::COOKIE, &tanuki.cookie).send().await.unwrap();
    assert_eq!(code(forged).await, (403, "other-origin".to_owned()));
    let gone = tanuki.form("/logout", &[]).await;
    assert!(gone.headers()[header::SET_COOKIE].to_str().unwrap().contains("Max-Age=0"));
    assert_eq!(tanuki.get("/api/v1/account").await.status(), StatusCode::UNAUTHORIZED);
}

#[tokio::test]
async fn remote_visitors_watch_only_if_the_access_policy_allows_it() {
    let node = Node::start(&[]).await.unwrap();
    node.admit_visitors(false).await.unwrap();
    // The headers of a proxy on the same computer.
    let elsewhere =
        |path: &str| node.http_request(Method::GET, path).header("x-forwarded-for", "203.0.113.5").send();
    let response = elsewhere("/search?q=a").await.unwrap();
    assert_eq!(response.headers()[header::LOCATION], "/login?next=%2Fsearch%3Fq%3Da");
    assert_eq!(elsewhere("/api/v1/videos").await.unwrap().status(), StatusCode::UNAUTHORIZED);
    assert_eq!(elsewhere("/login").await.unwrap().status(), StatusCode::OK);
    let app: Value = elsewhere("/app.webmanifest").await.unwrap().json().await.unwrap();
    assert_eq!((&app["display"], &app["start_url"]), (&json!("standalone"), &json!("/")));
    assert_eq!(elsewhere(app["icons"][0]["src"].as_str().unwrap()).await.unwrap().status(), StatusCode::OK);
    let viewer = Browser::invited(&node, "kitsune", "viewer").await;
    let known = node.http_request(Method::GET, "/").header("x-forwarded-for", "203.0.113.5");
    assert_eq!(known.header(header::COOKIE, &viewer.cookie).send().await.unwrap().status(), StatusCode::OK);
    node.post("/api/v1/house", &json!({ "visitors": true })).await.unwrap();
    assert_eq!(elsewhere("/search?q=a").await.unwrap().status(), StatusCode::OK);
    assert_eq!(
        elsewhere("/people").await.unwrap().status(),
        StatusCode::SEE_OTHER,
        "that is still for admins"
    );
}

async fn code_of(browser: &Browser<'_>, method: Method, path: &str, body: Value) -> (u16, String) {
    code(browser.send(method, path, &body).await).await
}

#[tokio::test]
async fn each_role_reaches_exactly_its_routes() {
    let node = Node::start(&[]).await.unwrap();
    let ranks = ["nobody", "viewer", "trusted", "moderator", "admin"];
    let routes = routes();
    assert!(routes.len() > 100, "{routes:?}");
    for (named, _) in RIGHTS {
        assert!(routes.iter().any(|route| route == named), "{named} is no route");
    }
    for (at, role) in ranks.into_iter().enumerate() {
        let mut browser = Browser::visitor(&node);
        for route in &routes {
            // Some of these routes end the session or delete the account.
            if at > 0
                && (browser.cookie.is_empty()
                    || browser.get("/api/v1/account").await.status() != StatusCode::OK)
            {
                browser = Browser::invited(
                    &node,
                    &format!("{role} {}", horahora_system::identity::token().get(..8).unwrap()),
                    role,
                )
                .await;
            }
            let (method, path) = route.split_once(' ').unwrap();
            // One route never ends, and the other one stops the node.
            if ["/api/v1/events", "/api/v1/restart"].contains(&path) {
                continue;
            }
            let needed = minimum_role(route);
            let may = at >= ranks.iter().position(|role| *role == needed).unwrap();
            let path: Vec<_> =
                path.split('/').map(|part| if part.starts_with('{') { "x" } else { part }).collect();
            let response = browser.send(method.parse().unwrap(), &path.join("/"), &json!({})).await;
            let status = response.status();
            let to_login = response
                .headers()
                .get(header::LOCATION)
                .is_some_and(|to| to.to_str().unwrap().starts_with("/login"));
            let (_, code) = code(response).await;
            let refused = to_login
                || ["login-needed", "rank-needed"].contains(&code.as_str())
                || (method == "HEAD" && [401, 403].contains(&status.as_u16()));
            assert_eq!(!refused, may, "{route} by {role}: {status} {code}");
            assert!(!status.is_server_error() || code == "no-holder", "{route} by {role}: {status} {code}");
        }
    }
}

#[tokio::test]
async fn token_has_only_the_rights_that_its_owner_grants() {
    let node = Node::start(&[]).await.unwrap();
    let ada = Browser::invited(&node, "ada", "moderator").await;
    let make = async |may: &str| {
        let body = json!({ "name": "my script", "may": may });
        let made = ada.send(Method::POST, "/api/v1/account/tokens", &body).await;
        assert_eq!(made.status(), StatusCode::CREATED, "{may}");
        made.json::<Value>().await.unwrap()["token"].as_str().unwrap().to_owned()
    };
    // A program sends neither an origin nor a cookie.
    let send = async |token: &str, method: Method, path: &str, body: Value| {
        let response = reqwest::Client::new().request(method, node.url(path)).bearer_auth(token).json(&body);
        code(response.send().await.unwrap()).await
    };
    let read = make("read").await;
    let moderate = make("admin").await;
    let ask = json!({ "url": "https://www.nicovideo.jp/watch/sm9" });
    assert_eq!(send(&read, Method::GET, "/api/v1/audit", json!({})).await.0, 200);
    assert_eq!(
        send(&read, Method::POST, "/api/v1/requests", ask.clone()).await,
        (403, "token-reads".to_owned())
    );
    assert_eq!(send(&moderate, Method::POST, "/api/v1/requests", ask.clone()).await.0, 202);
    assert_eq!(
        send(&moderate, Method::GET, "/api/v1/people", json!({})).await,
        (403, "rank-needed".to_owned())
    );
    let trusted = make("trusted").await;
    assert_eq!(
        send(&trusted, Method::GET, "/api/v1/audit", json!({})).await,
        (403, "rank-needed".to_owned())
    );
    // A token cannot create other tokens or export the account's key.
    for path in ["/api/v1/account/tokens", "/api/v1/account/export"] {
        assert_eq!(
            send(&moderate, Method::GET, path, json!({})).await,
            (403, "session-needed".to_owned()),
            "{path}"
        );
    }
    let more =
        send(&moderate, Method::POST, "/api/v1/account/tokens", json!({ "name": "x", "may": "read" })).await;
    assert_eq!(more, (403, "session-needed".to_owned()));
    let page =
        ada.form("/account/tokens", &[("do", "make"), ("name", "<b>"), ("may", "read"), ("days", "7")]).await;
    let page = page.html().await;
    assert!(
        page.contains("It is shown only once") && page.contains("hh_") && page.contains("&#60;b&#62;"),
        "{page}"
    );
    // If the user loses their role, the token loses it too. The token stops working when the user revokes it.
    let id =
        ada.get("/api/v1/account").await.json::<Value>().await.unwrap()["id"].as_str().unwrap().to_owned();
    node.post(&format!("/api/v1/people/{id}"), &json!({ "rank": "viewer" })).await.unwrap();
    assert_eq!(send(&moderate, Method::POST, "/api/v1/requests", ask).await, (403, "rank-needed".to_owned()));
    let all: Value = ada.get("/api/v1/account/tokens").await.json().await.unwrap();
    for item in all["items"].as_array().unwrap() {
        let path = format!("/api/v1/account/tokens/{}", item["id"].as_str().unwrap());
        assert_eq!(ada.send(Method::DELETE, &path, &json!({})).await.status(), StatusCode::NO_CONTENT);
    }
    assert_eq!(send(&read, Method::GET, "/api/v1/audit", json!({})).await, (401, "login-needed".to_owned()));
}
