//! A user of a node who is no admin.

use anyhow::{Context, Result};
use reqwest::{Method, RequestBuilder, header};
use serde_json::json;

use super::api;
use crate::cluster::Node;

const PASSWORD: &str = "kettle and rabbit on the moon";

/// The cookie of the user's session.
#[derive(Debug)]
pub(super) struct Viewer(String);

impl Viewer {
    /// Signs up with an invitation for this role.
    pub(super) async fn sign_up(node: &Node, name: &str, role: &str) -> Result<Self> {
        let invitation =
            api::succeed(node, Method::POST, "/api/v1/invitations", &json!({ "rank": role })).await?;
        let account = json!({ "name": name, "password": PASSWORD, "code": invitation["code"] });
        let request = node.http_request(Method::POST, "/api/v1/people").header(header::ORIGIN, node.url(""));
        let response = request.json(&account).send().await?.error_for_status()?;
        let cookie =
            response.headers().get(header::SET_COOKIE).context("the sign-up sets no cookie")?.to_str()?;
        Ok(Self(cookie.split(';').next().unwrap_or_default().to_owned()))
    }

    /// A request from one of the node's pages.
    pub(super) fn request(&self, node: &Node, method: Method, path: &str) -> RequestBuilder {
        node.http_request(method, path).header(header::ORIGIN, node.url("")).header(header::COOKIE, &self.0)
    }

    pub(super) async fn gets(&self, node: &Node, path: &str) -> Result<bool> {
        Ok(self.request(node, Method::GET, path).send().await?.status().is_success())
    }
}
