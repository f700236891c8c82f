//! A Jellyfin app, and the requests with which it opens its home screen and a page of videos.

use anyhow::{Context, Result, ensure};
use reqwest::{Method, RequestBuilder, header::AUTHORIZATION};
use serde_json::{Value, json};

use crate::cluster::Node;

const CLIENT: &str = r#"MediaBrowser Client="bench", Device="bench", DeviceId="bench", Version="1.0.0""#;
/// Fields and images that Jellyfin's web client requests.
const SHOWN: &str =
    "fields=PrimaryImageAspectRatio&imageTypeLimit=1&enableImageTypes=Primary%2CBackdrop%2CThumb";

/// Number of videos that the user has watched. One in ten is unfinished.
const WATCHED: usize = 2_000;

/// A logged-in app.
#[derive(Debug)]
pub struct App {
    /// The header with the app's token.
    pub authorization: String,
    user: String,
    /// ID of the library with all videos.
    view: String,
}

impl App {
    /// Creates an account on a node with open sign-up, and logs in.
    ///
    /// # Errors
    /// When the node refuses.
    pub async fn sign_up(node: &Node, name: &str, password: &str) -> Result<Self> {
        let made = node
            .http_request(Method::POST, "/api/v1/people")
            .json(&json!({ "name": name, "password": password }));
        made.send().await?.error_for_status()?;
        Self::log_in(node, name, password).await
    }

    /// Logs in with a password.
    ///
    /// # Errors
    /// When the node refuses.
    pub async fn log_in(node: &Node, name: &str, password: &str) -> Result<Self> {
        let asked =
            node.http_request(Method::POST, "/Users/AuthenticateByName").header(AUTHORIZATION, CLIENT);
        let response = asked.json(&json!({ "Username": name, "Pw": password })).send().await?;
        ensure!(response.status().is_success(), "{}", response.text().await?);
        let session: Value = response.json().await?;
        let token = session["AccessToken"].as_str().context("a token")?;
        let authorization = format!("{CLIENT}, Token=\"{token}\"");
        let user = session["User"]["Id"].as_str().context("an ID of the user")?.to_owned();
        let views = node.http_request(Method::GET, &format!("/UserViews?userId={user}"));
        let views: Value = views.header(AUTHORIZATION, &authorization).send().await?.json().await?;
        let view = views["Items"][0]["Id"].as_str().context("a library")?.to_owned();
        Ok(Self { authorization, user, view })
    }

    /// A request with the app's token.
    pub fn request(&self, node: &Node, method: Method, path: &str) -> RequestBuilder {
        node.http_request(method, path).header(AUTHORIZATION, &self.authorization)
    }

    /// The JSON at a path.
    ///
    /// # Errors
    /// When the node refuses.
    pub async fn get(&self, node: &Node, path: &str) -> Result<Value> {
        Ok(self.request(node, Method::GET, path).send().await?.error_for_status()?.json().await?)
    }

    /// Adds a watch history for the user, and checks that the app gets complete pages.
    pub(super) async fn use_it(&self, node: &Node, limit: usize) -> Result<()> {
        let position = |number: usize| {
            let position_ms = if number.is_multiple_of(10) { 60_000 } else { 600_000 };
            json!({ "video": format!("niconico:sm{number}"), "position_ms": position_ms, "duration_ms": 600_000 })
        };
        let token = self.authorization.rsplit('"').nth(1).context("a token")?;
        let positions = json!({ "items": (0..WATCHED).map(position).collect::<Vec<_>>() });
        let kept =
            node.http_request(Method::PUT, "/api/v1/account/progress").bearer_auth(token).json(&positions);
        let kept = kept.send().await?;
        ensure!(kept.status().is_success(), "{}", kept.text().await?);
        for (name, paths) in self.home_screen(&[0], limit) {
            let response = self.get(node, &paths[0]).await?;
            let items = response.as_array().or_else(|| response["Items"].as_array()).map_or(0, Vec::len);
            ensure!(items > 0 || ["app: system info", "app: next up"].contains(&name), "{name}: {response}");
        }
        Ok(())
    }

    /// Names and paths of the requests. `pages` contains the indexes of first videos.
    pub(super) fn home_screen(&self, pages: &[usize], limit: usize) -> [(&'static str, Vec<String>); 9] {
        let Self { user, view, .. } = self;
        let sorted = |by: &str, order: &str, first: usize, limit: usize| {
            format!(
                "/Items?userId={user}&parentId={view}&recursive=true&includeItemTypes=Movie&sortBy={by}\
                 &sortOrder={order}&startIndex={first}&limit={limit}&{SHOWN}"
            )
        };
        let page = |first: &usize| sorted("SortName", "Ascending", *first, limit);
        [
            ("app: system info", vec!["/System/Info".to_owned()]),
            ("app: libraries", vec![format!("/UserViews?userId={user}")]),
            (
                "app: continue watching",
                vec![format!("/UserItems/Resume?userId={user}&limit=12&mediaTypes=Video&{SHOWN}")],
            ),
            ("app: latest", vec![format!("/Items/Latest?userId={user}&parentId={view}&limit=16&{SHOWN}")]),
            ("app: next up", vec![format!("/Shows/NextUp?userId={user}&limit=24&{SHOWN}")]),
            ("app: newest releases", vec![sorted("PremiereDate", "Descending", 0, 16)]),
            ("app: random videos", vec![sorted("Random", "Ascending", 0, 16)]),
            ("app: genres", vec![format!("/Genres?userId={user}&parentId={view}&sortBy=SortName&limit=50")]),
            ("app: 100 videos", pages.iter().map(page).collect()),
        ]
    }
}
