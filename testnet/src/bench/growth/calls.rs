//! The addresses and commands that are timed. Routes come from their declarations, so new ones are included.

use std::{collections::BTreeMap, fs, path::Path};

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::archive::subscription;
use crate::{
    cluster::Node,
    large_archive::{FIRST_PUBLIC_VIDEO, PUBLIC_GROUP, tag},
    routes::all_routes,
};

/// Queries with which pages and lists of apps show other contents. Those of the API come from its description.
const VIEWS: [(&str, &str); 12] = [
    ("/downloads", "filter=active filter=approval filter=approval&step=show filter=failed filter=missing"),
    ("/downloads", "filter=done filter=subscriptions filter=approval&q=waiting"),
    ("/overview", "state=lost state=last-copy state=too-few state=safe state=leftover"),
    ("/subscriptions", "show=videos"),
    ("/search", "q=waiting q=tag%3A{tag} safety=lost gone=1 sort=longest"),
    ("/api/v1/search", "q=waiting tag={tag}"),
    ("/api/v1/search/suggestions", "q=a"),
    ("/api/v1/approvals", "q=waiting"),
    ("/api/v1/groups/{group}/outlook", "copies=2"),
    ("/oembed", "url={watch}"),
    ("/jellyfin/items", "recursive=true&limit=100 recursive=true&limit=100&sortBy=Random"),
    ("/jellyfin/search/hints", "searchTerm={tag}&limit=20"),
];

/// No declaration shows whether a command is harmless, so they are listed. The changes at the end match no video.
pub(super) const COMMANDS: [&str; 47] = [
    "status",
    "id",
    "list",
    "list --sort longest",
    "list --safety lost",
    "list --gone",
    "list --all",
    "search {tag}",
    "downloads",
    "downloads filtered {request}",
    "follow",
    "approve",
    "approve --search waiting",
    "block",
    "missing",
    "folders",
    "cleanup",
    "storage",
    "safety",
    "safety last-copy",
    "why {video}",
    "audience",
    "audience {video}",
    "versions",
    "share",
    "encrypted",
    "nodes",
    "accounts list",
    "accounts invitations",
    "logs",
    "doctor",
    "config show",
    "group list",
    "group members",
    "group tickets",
    "group about",
    "group budget",
    "group cookies",
    "group viewers",
    "group curators",
    "group correct",
    "group mirror",
    "group policy",
    "group policy --copies 2 --dry-run",
    "group leave --dry-run",
    "approve --tag unused --refuse",
    "block --tag unused-too --reason does-not-belong",
];

/// The items of one node that stand for the parameters of routes and commands.
pub(super) struct Items(BTreeMap<&'static str, String>);

impl Items {
    pub(super) async fn of(node: &Node) -> Result<Self> {
        let text = |value: &Value| value.as_str().unwrap_or("0").to_owned();
        let id = format!("niconico:sm{}", FIRST_PUBLIC_VIDEO + 1);
        let video = node.get_as_admin(&format!("/api/v1/videos/{id}")).await?;
        let group = text(&node.group(PUBLIC_GROUP).await?["id"]);
        // If the node refuses the list, its routes are reported as failed.
        let list = node
            .post(&format!("/api/v1/groups/{group}/lists"), &json!({ "name": "List", "videos": [id] }))
            .await?;
        let list: Value = list.json().await.unwrap_or_default();
        Ok(Self(BTreeMap::from([
            ("item", blake3::hash(id.as_bytes()).to_hex()[..32].to_owned()),
            ("video", id),
            ("manifest", text(&video["manifest"])),
            ("cid", text(&video["manifest"])),
            ("capture", text(&video["captures"][0]["id"])),
            ("rendition", text(&video["renditions"][0]["id"])),
            ("file", "init.mp4".to_owned()),
            ("request", text(&subscription(node).await?["id"])),
            ("group", group),
            ("list", text(&list["id"])),
            ("node", node.id().await?),
            // The first creator and the first tag have the most videos.
            ("site", "niconico".to_owned()),
            ("id", "u0".to_owned()),
            ("tag", tag(0)),
            ("name", tag(0)),
            ("page", "about".to_owned()),
            ("kind", "primary".to_owned()),
        ])))
    }

    /// Replaces the parameters in an address or a command. `user` is the account of a Jellyfin app.
    pub(super) fn fill(&self, node: &Node, pattern: &str, user: &str) -> String {
        let is_for_apps = pattern.starts_with("/jellyfin");
        let value = |name: &str| match name {
            "user" => user.to_owned(),
            "watch" => node.url(&format!("/watch/{}", self.0["video"])),
            "id" | "source" if is_for_apps => self.0["item"].clone(),
            other => self.0.get(other).cloned().unwrap_or_else(|| "0".to_owned()),
        };
        // Text and parameters alternate.
        let parts = pattern.split(['{', '}']).enumerate();
        parts.map(|(at, part)| if at.is_multiple_of(2) { part.to_owned() } else { value(part) }).collect()
    }
}

/// Every route that reads: as it is, with its [`VIEWS`], and with each choice of each parameter in the API's description.
pub(super) async fn addresses(node: &Node) -> Result<Vec<String>> {
    let description = node.get_as_admin("/api/v1/openapi.json").await?;
    let mut addresses = Vec::new();
    for route in all_routes() {
        let Some(path) = route.strip_prefix("GET ") else { continue };
        addresses.push(path.to_owned());
        let views = VIEWS.iter().filter(|view| view.0 == path).flat_map(|view| view.1.split(' '));
        addresses.extend(views.map(|query| format!("{path}?{query}")));
        for parameter in description["paths"][path]["get"]["parameters"].as_array().into_iter().flatten() {
            let name = parameter["name"].as_str().unwrap_or_default();
            let choices =
                parameter["schema"]["enum"].as_array().into_iter().flatten().filter_map(Value::as_str);
            if parameter["in"] == "query" {
                addresses.extend(choices.map(|choice| format!("{path}?{name}={choice}")));
            }
        }
    }
    Ok(addresses)
}

/// They need a body that only their handlers understand, and would change the archive.
pub(super) fn changing_routes() -> Vec<String> {
    let mut routes = all_routes();
    routes.retain(|route| !route.starts_with("GET "));
    routes
}

/// The declared commands that [`COMMANDS`] lacks. The reference's tables are generated from the declarations.
pub(super) fn other_commands() -> Result<Vec<String>> {
    let page =
        fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/COMMANDS.md"))?;
    let (tables, _) = page.split_once("<!-- End of").context("the reference has a generated part")?;
    let usages = tables.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next());
    let is_word = |word: &&str| word.starts_with(|letter: char| letter.is_ascii_lowercase());
    let names = usages.map(|usage| usage.split(' ').take_while(is_word).collect::<Vec<_>>().join(" "));
    let is_called =
        |name: &str| COMMANDS.iter().any(|line| format!("{line} ").starts_with(&format!("{name} ")));
    Ok(names.filter(|name| !is_called(name)).map(|name| format!("horahora {name}")).collect())
}
