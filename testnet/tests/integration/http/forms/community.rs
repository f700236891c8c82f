//! Nodes in a state in which most forms appear.

use std::{fs, path::Path};

use horahora_testnet::{
    cluster::{Node, samples},
    fixture::Fixture,
};
use reqwest::StatusCode;
use serde_json::json;
use url::form_urlencoded::byte_serialize;

use crate::{
    http::forms::{click, click_with_file, group_page, open},
    support::{
        client::Browser,
        groups::{GROUP, form_group},
        imports::write_audio_folder,
    },
};

const WATCH: &str = "/watch/niconico%3Asm1";
const COOKIES: &str = "# Netscape HTTP Cookie File\n.nicovideo.jp\tTRUE\t/\tTRUE\t0\tuser_session\tx\n";

/// The founder and the other member of a group. They reach the made-up sites, because buttons such as Subscribe contact them.
pub(super) async fn start(fixture: &Fixture) -> [Node; 2] {
    let start = async || Node::at_with(fixture, &["--encoders", "0"]).await.unwrap();
    let nodes = [start().await, start().await];
    form_group(&nodes).await;
    nodes
}

/// Adds two videos, a missing one with a donated file, and one that an import offers as missing.
/// Returns the pages at which the search for their forms begins.
pub(super) async fn add_videos(founder: &Node, viewer: &Browser<'_>, dir: &Path) -> Vec<String> {
    let (stored, lost) = (dir.join("stored"), dir.join("lost"));
    for (folder, id) in [(&stored, "sm91"), (&lost, "sm90")] {
        let info = json!({
            "id": id, "extractor_key": "Niconico", "title": "Lost Kettle", "duration": 90, "uploader": "豆腐工場P",
            "availability": "public", "webpage_url": format!("https://www.nicovideo.jp/watch/{id}"),
        });
        fs::create_dir(folder).unwrap();
        fs::write(folder.join(format!("{id}.info.json")), info.to_string()).unwrap();
    }
    write_audio_folder(&stored, &[("sm1", "Kettle Symphony", &["YTPMV"]), ("sm2", "Kettle March", &[])])
        .await;
    let import = founder.cli(&["import", stored.to_str().unwrap(), "--group", GROUP]).await.unwrap();
    assert!(String::from_utf8_lossy(&import.stderr).contains("1 left out"), "{import:?}");
    founder.cli_json(&["import", lost.to_str().unwrap(), "--group", GROUP, "--add-missing"]).await.unwrap();
    let group = group_page(founder, GROUP).await;
    let is_missing = async || {
        let list = founder.get(&format!("/api/v1{group}/wanted")).await.unwrap_or_default();
        Ok(list["items"][0]["cause"] == "deleted")
    };
    founder.until("the video is missing", is_missing).await.unwrap();
    let donation = format!("{group}/wanted/niconico%3Asm90");
    send_file(viewer, &donation, "sm90", *b"donation").await;
    // Only a folder with videos has the Import button.
    vec![format!("/add/folder?dir={}", stored.display()), donation, "/find/niconico%3Asm90".to_owned()]
}

/// Adds lists, comments, cookies, a block and an upload, and the things that wait for a moderator.
/// Returns the pages to which no link leads.
pub(super) async fn add_activity(founder: &Node, admin: &Browser<'_>, viewer: &Browser<'_>) -> Vec<String> {
    let lists = format!("{}/lists", group_page(founder, GROUP).await);
    let say = format!("{WATCH}/say");
    let forms: [(_, &str, &[(&str, &str)]); 6] = [
        (admin, "/lists", &[("name", "Night")]),
        (admin, &lists, &[("name", "Best")]),
        (admin, &say, &[("do", "comment"), ("text", "Boiling")]),
        (admin, "/sites", &[("do", "keep"), ("site", "nicovideo.jp"), ("cookies", COOKIES)]),
        (viewer, &say, &[("do", "comment"), ("text", "Hot")]),
        (viewer, "/suggested-links", &[("url", "https://www.nicovideo.jp/watch/sm9")]),
    ];
    for (browser, path, fields) in forms {
        assert_eq!(browser.form(path, fields).await.status(), StatusCode::SEE_OTHER, "{path}");
    }
    click(viewer, &open(viewer, WATCH).await.button(&["/report"]).unwrap()).await;
    founder
        .cli_json(&["block", "--tag", "Noise", "--reason", "does-not-belong", "--group", GROUP])
        .await
        .unwrap();
    send_file(viewer, "/add?kind=files", "/upload", *b"a viewer").await;
    send_file(admin, "/add?kind=files", "/upload", *b"an admin").await;
    let is_archived = async || Ok(open(admin, "/upload").await.html.contains("href=\"/watch/upload"));
    founder.until("the admin's upload is archived", is_archived).await.unwrap();
    let selection = admin.form("/selection", &[("do", "tag"), ("video", "niconico:sm1")]).await;
    let selection = selection.headers()["location"].to_str().unwrap().to_owned();
    vec![selection, "/blocks/new?video=niconico%3Asm2".to_owned()]
}

/// Gives the founder an open ticket and each relation to another group. Returns the page of a follow link and a ticket, both for
/// a group that it does not have.
pub(super) async fn add_groups(founder: &Node, member: &Node) -> (String, String) {
    founder.cli_json(&["invite", GROUP]).await.unwrap();
    founder.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let link = async |name: &str| {
        member.cli_json(&["group", "create", name, "--public"]).await.unwrap();
        member.cli_json(&["group", "link", name]).await.unwrap()["link"].as_str().unwrap().to_owned()
    };
    founder.cli_json(&["group", "mirror", &link("Mirrored").await, "--group", GROUP]).await.unwrap();
    founder.cli_json(&["group", "follow", &link("Followed").await]).await.unwrap();
    founder.cli_json(&["group", "follow", &link("Supported").await, "--keep", "1GB"]).await.unwrap();
    let unknown: String = byte_serialize(link("Unknown").await.as_bytes()).collect();
    let ticket = member.cli_json(&["invite", "Unknown"]).await.unwrap()["ticket"].take();
    (format!("/groups/follow?link={unknown}"), ticket.as_str().unwrap().to_owned())
}

/// Lets the member follow the founder, and keep one of its two videos. Returns the pages with their forms.
pub(super) async fn add_copy(founder: &Node, member: &Node, admin: &Browser<'_>) -> Vec<String> {
    let pages = [WATCH, "/watch/niconico%3Asm2", "/friends/connections"];
    member.cli_json(&["nodes", "--add", &founder.address().await.unwrap()]).await.unwrap();
    for page in &pages[..2] {
        let is_offered = async || Ok(open(admin, page).await.button(&["/keep"]).is_ok());
        member.until("the member knows the video", is_offered).await.unwrap();
    }
    click(admin, &open(admin, pages[1]).await.button(&["/keep"]).unwrap()).await;
    let is_kept = async || Ok(member.get_as_admin("/api/v1/videos/niconico%3Asm2").await?["held"] == "whole");
    member.until("the member has its copy", is_kept).await.unwrap();
    pages.map(str::to_owned).to_vec()
}

/// Sends an audio file. The mark makes it different from the others, in a box that players skip.
async fn send_file(browser: &Browser<'_>, page: &str, action: &str, mark: [u8; 8]) {
    let mut file = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
    file.extend(b"\0\0\0\x10free".iter().chain(&mark));
    let button = open(browser, page).await.button(&[action]).unwrap();
    assert_eq!(click_with_file(browser, &button, &file).await.status, StatusCode::SEE_OTHER, "{page}");
}
