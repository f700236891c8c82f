//! An HTTP client that sends the cookie and the origin like a browser.

use horahora_testnet::cluster::Node;
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};

pub(crate) const PASSWORD: &str = "correct horse battery";

/// A browser with its cookie. It sends the node's own origin with every change.
pub(crate) struct Browser<'a> {
    node: &'a Node,
    pub(crate) cookie: String,
}

impl<'a> Browser<'a> {
    /// Opens the node's login link.
    pub(crate) async fn admin(node: &'a Node) -> Self {
        let link = node.cli_json(&["login"]).await.unwrap()["login"].as_str().unwrap().to_owned();
        let link = link.strip_prefix(&node.url("")).unwrap();
        let response = node.http_request(Method::GET, link).send().await.unwrap();
        Self { node, cookie: cookie(&response) }
    }

    /// Creates an account with an invitation for this role.
    pub(crate) async fn invited(node: &'a Node, name: &str, role: &str) -> Self {
        let made = node.post("/api/v1/invitations", &json!({ "rank": role })).await.unwrap();
        let code = made.json::<Value>().await.unwrap()["code"].as_str().unwrap().to_owned();
        Self::signed_up(node, name, &code).await
    }

    /// Creates an account. The code can be empty if sign-up is open.
    pub(crate) async fn signed_up(node: &'a Node, name: &str, code: &str) -> Self {
        let body = json!({ "name": name, "password": PASSWORD, "code": code });
        let response = Self { node, cookie: String::new() }.send(Method::POST, "/api/v1/people", &body).await;
        assert_eq!(response.status(), StatusCode::CREATED);
        Self { node, cookie: cookie(&response) }
    }

    /// A browser with an existing cookie.
    pub(crate) fn with(node: &'a Node, cookie: String) -> Self {
        Self { node, cookie }
    }

    /// A browser without an account.
    pub(crate) fn visitor(node: &'a Node) -> Self {
        Self { node, cookie: String::new() }
    }

    /// A request like those of the page scripts.
    pub(crate) fn request(&self, method: Method, path: &str) -> reqwest::RequestBuilder {
        self.node
            .http_request(method, path)
            .header(header::ORIGIN, self.node.url(""))
            .header(header::COOKIE, &self.cookie)
    }

    /// Sends JSON like a page script.
    pub(crate) async fn send(&self, method: Method, path: &str, body: &Value) -> reqwest::Response {
        self.node.send(self.request(method, path).json(body)).await.unwrap()
    }

    /// Sends a form.
    pub(crate) async fn form(&self, path: &str, form: &[(&str, &str)]) -> reqwest::Response {
        let body = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
        let request = self.request(Method::POST, path).body(body);
        let typed = request.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        self.node.send(typed).await.unwrap()
    }

    pub(crate) async fn get(&self, path: &str) -> reqwest::Response {
        self.node
            .send(self.node.http_request(Method::GET, path).header(header::COOKIE, &self.cookie))
            .await
            .unwrap()
    }
}

pub(crate) fn cookie(response: &reqwest::Response) -> String {
    let set = response.headers()[header::SET_COOKIE].to_str().unwrap();
    assert!(set.contains("HttpOnly") && set.contains("SameSite=Lax"), "{set}");
    set.split(';').next().unwrap().to_owned()
}
