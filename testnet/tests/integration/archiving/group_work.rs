//! Work for a group belongs to the group: its videos stay, cookies need consent, and everybody sees the same progress.

use std::fs;

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::{
        Fixture,
        youtube::{COOKIES, watch_url},
    },
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group, request_in_group, set_copies},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    sites::{node_with_niconico_settings, request_status, tag_url},
    storage::storage_state,
};

const NICONICO_COOKIES: &str = ".nicovideo.jp\tTRUE\t/\tTRUE\t4000000000\tuser_session\tsecret\n";
const VIDEO: &str = "niconico:sm30001";

#[tokio::test]
async fn a_household_video_does_not_complete_the_request_of_another_member() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    let [requester, owner] = &nodes;
    form_group(&nodes).await;
    let link = format!("{}/fixtube/watch/fxt1", fixture.site());
    owner.cli_json(&["archive", &link, "--household", "--wait"]).await.unwrap();
    output(requester, &["pause", "2"]).await;
    let request = request_in_group(requester, &link).await;
    let path = format!("/api/v1/requests/{request}");
    let names_it = async || {
        let view = owner.get_as_admin(&path).await?;
        Ok(view["state"] == "waiting"
            && view["reason"].as_str().is_some_and(|why| why.contains("narrower audience")))
    };
    owner.until("the request says that the group lacks the video", names_it).await.unwrap();
    output(owner, &["audience", "fixtube:fxt1", "--group", GROUP]).await;
    owner.settled(&request, &["done"]).await.unwrap();
}

#[tokio::test]
async fn the_second_member_does_not_read_archived_links_on_their_site() {
    let fixture = fixture().await.unwrap();
    let (founder, second) = (Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap());
    form_group(std::slice::from_ref(&founder)).await;
    let request = request_in_group(&founder, &format!("{}/files/bbb.mp4", fixture.site())).await;
    assert_eq!(ended(&founder, &request).await["state"], "done");
    let hits = fixture.hits("/files/bbb.mp4");
    let ticket = founder.cli_json(&["invite"]).await.unwrap();
    second.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    assert_eq!(ended(&second, &request).await["counts"]["done"], 1);
    assert!(hits > 0 && fixture.hits("/files/bbb.mp4") == hits);
}

#[tokio::test]
async fn a_member_without_space_names_a_blocked_video_and_tries_it_once_it_has_space() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    form_group(&nodes).await;
    let [roomy, full] = &nodes;
    full.cli_json(&["group", "budget", "--set", "0"]).await.unwrap();
    fixture.set_error("fxt1", Some("geo"));
    let request = request_in_group(roomy, &format!("{}/fixtube/user/t_2", fixture.site())).await;
    let blocked = json!({ "archived": 1, "missing": 1, "waiting": 0 });
    for node in &nodes {
        until_numbers(node, &request, blocked.clone()).await;
    }
    let newcomer = Node::at(&fixture).await.unwrap();
    let ticket = roomy.cli_json(&["invite", "--group", GROUP]).await.unwrap()["ticket"].take();
    newcomer.cli_json(&["join", ticket.as_str().unwrap(), "--budget", "0"]).await.unwrap();
    until_numbers(&newcomer, &request, blocked).await;
    fixture.set_error("fxt1", None);
    full.cli_json(&["group", "budget", "--set", "1GB"]).await.unwrap();
    until_numbers(roomy, &request, json!({ "archived": 2, "missing": 0 })).await;
}

#[tokio::test]
async fn a_retry_by_a_member_without_space_restarts_the_download_on_the_others() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    form_group(&nodes).await;
    let [roomy, full] = &nodes;
    full.cli_json(&["group", "budget", "--set", "0"]).await.unwrap();
    fixture.set_error("fxt1", Some("geo"));
    let request = request_in_group(roomy, &format!("{}/fixtube/user/t_2", fixture.site())).await;
    let path = format!("/api/v1/requests/{request}");
    full.until("the request arrives", async || Ok(full.get_as_admin(&path).await.is_ok())).await.unwrap();
    until_numbers(full, &request, json!({ "archived": 1, "missing": 1, "waiting": 0 })).await;
    fixture.set_error("fxt1", None);
    output(full, &["downloads", "retry", &request]).await;
    until_numbers(roomy, &request, json!({ "archived": 2, "missing": 0 })).await;
}

#[tokio::test]
async fn a_list_for_a_group_names_the_household_videos_that_it_leaves_out() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at(&fixture).await.unwrap()];
    let link = format!("{}/fixtube/user/t_2", fixture.site());
    nodes[0].cli_json(&["archive", &link, "--household", "--wait"]).await.unwrap();
    form_group(&nodes).await;
    let view = nodes[0].settled(&request_in_group(&nodes[0], &link).await, &["done"]).await.unwrap();
    assert!(view["reason"].as_str().unwrap().contains("narrower audience"), "{view}");
}

#[tokio::test]
async fn cookies_serve_other_members_only_if_lent_and_never_for_lists_or_private_videos() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at_youtube(&fixture).await.unwrap(), Node::at_youtube(&fixture).await.unwrap()];
    let [requester, owner] = &nodes;
    form_group(&nodes).await;
    output(requester, &["pause", "2"]).await;
    save_cookies(owner, "youtube.com", COOKIES).await;
    let videos = json!({ "hidden_____": { "needs": "private" }, "members2___": { "needs": "members" } });
    fixture.youtube().set(json!({ "videos": videos }));
    let with_account = || fixture.youtube().log().into_iter().filter(|entry| entry.account);

    assert!(output(owner, &["group", "cookies", GROUP]).await.contains("only for its own downloads"));
    let refused = ended(owner, &request_in_group(requester, &watch_url("members____")).await).await;
    assert!(refused["reason"].as_str().unwrap().contains("only if they lend them"), "{refused}");
    assert_eq!(with_account().count(), 0, "{:#?}", fixture.youtube().log());

    let (admin, group) = (Browser::admin(owner).await, group_id(owner).await);
    admin.form(&format!("/groups/{group}/cookies"), &[("lent", "true")]).await;
    assert!(
        admin.get(&format!("/groups/{group}")).await.html().await.contains("lends its cookies to the group")
    );
    let hidden = ended(owner, &request_in_group(requester, &watch_url("hidden_____")).await).await;
    assert_eq!(hidden["code"], "login", "{hidden}");
    fixture.youtube().set(json!({ "playlists": { "PLfixture_own": ["translated_"] } }));
    let list = request_in_group(requester, "https://www.youtube.com/playlist?list=PLfixture_own").await;
    assert_eq!(ended(owner, &list).await["state"], "done");
    // Lending retries the refused video, whose download also reads the player's settings and script.
    let others = with_account().filter(|entry| entry.video != "members____");
    let others: Vec<_> = others.filter(|entry| !matches!(entry.what, "config" | "script")).collect();
    assert!(others.is_empty(), "{others:#?}");

    let lent = ended(owner, &request_in_group(requester, &watch_url("members2___")).await).await;
    assert_eq!(lent["state"], "done", "{lent}");
    let lent = lent["id"].as_str().unwrap();
    assert_eq!(ended(requester, lent).await["state"], "done");
    let withdrawn = output(owner, &["audience", "youtube:members2___", "--household"]).await;
    assert!(withdrawn.contains("Only your household"), "{withdrawn}");
    let is_withdrawn = async || Ok(request_status(requester, lent).await["code"] == "withdrawn");
    requester.until("the request shows the withdrawal", is_withdrawn).await.unwrap();
    let as_guest = owner.cli(&["audience", "youtube:translated_", "--household"]).await.unwrap();
    assert!(String::from_utf8_lossy(&as_guest.stderr).contains("group-work"), "{as_guest:?}");

    let refused = refused["id"].as_str().unwrap();
    let is_done = async || Ok(request_status(owner, refused).await["state"] == "done");
    owner.until("lending retries the refused video", is_done).await.unwrap();

    // The owner's own download of the private video must not reach the group that waits for it.
    let body = json!({ "url": watch_url("hidden_____"), "group": "public" });
    let own: Value = owner.post("/api/v1/requests", &body).await.unwrap().json().await.unwrap();
    let path = "/api/v1/videos/youtube:hidden_____";
    let is_archived =
        async || Ok(request_status(owner, own["id"].as_str().unwrap()).await["state"] == "done");
    owner.until("the owner has its video", is_archived).await.unwrap();
    assert!(owner.log().contains("so it stays out of the group"));
    assert!(requester.get_as_admin(path).await.unwrap()["manifest"].is_null());
}

#[tokio::test]
async fn a_hidden_video_of_the_own_account_on_niconico_is_not_published() {
    let fixture = fixture().await.unwrap();
    let (node, _folder) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    save_cookies(&node, "nicovideo.jp", NICONICO_COOKIES).await;
    fixture.set_error("sm30002", Some("private"));
    for (video, for_visitors) in [("sm30001", StatusCode::OK), ("sm30002", StatusCode::NOT_FOUND)] {
        let body = json!({ "url": format!("https://www.nicovideo.jp/watch/{video}") });
        let request: Value = node.post("/api/v1/requests", &body).await.unwrap().json().await.unwrap();
        assert_eq!(ended(&node, request["id"].as_str().unwrap()).await["state"], "done");
        let response = Browser::visitor(&node).get(&format!("/api/v1/videos/niconico:{video}")).await;
        assert_eq!(response.status(), for_visitors, "{video}");
    }
}

#[tokio::test]
async fn a_default_group_gets_no_details_that_only_the_own_account_can_read() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    let [owner, member] = &nodes;
    form_group(&nodes).await;
    save_cookies(owner, "nicovideo.jp", NICONICO_COOKIES).await;
    fixture.set_error("sm30002", Some("private"));
    for path in ["watch/sm30002", "mylist/1", "watch/sm30001"] {
        let request = owner.request(&format!("https://www.nicovideo.jp/{path}")).await.unwrap();
        assert_eq!(ended(owner, &request).await["state"], "done");
    }
    let path = format!("/api/v1/videos/{VIDEO}");
    member
        .until("the public video arrives", async || Ok(member.get_as_admin(&path).await.is_ok()))
        .await
        .unwrap();
    for list in ["/api/v1/videos", "/api/v1/requests"] {
        let seen = member.get_as_admin(list).await.unwrap().to_string();
        assert!(seen.contains("sm30001") && !seen.contains("sm30002") && !seen.contains("mylist"), "{seen}");
    }
}

#[tokio::test]
async fn details_in_a_group_neither_hide_nor_publish_a_video_of_the_household() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    form_group(&nodes).await;
    let [author, member] = &nodes;
    let (link, path) = ("https://www.nicovideo.jp/watch/sm30001", "/api/v1/videos/niconico%3Asm30001");
    member.cli_json(&["pause"]).await.unwrap();
    let request = author.cli_json(&["archive", link, "--group", GROUP, "--media", "false"]).await.unwrap();
    let id = request[0]["id"].as_str().or(request["id"].as_str()).unwrap();
    let done = author.settled(id, &["done"]).await.unwrap();
    assert!(done["reason"].as_str().is_some_and(|why| why.contains("only details")), "{done}");
    let details = author.get_as_admin(path).await.unwrap()["manifest"].take();
    let has_details = async || Ok(member.get_as_admin(path).await?["manifest"].is_string());
    member.until("the details have arrived", has_details).await.unwrap();
    assert!(details.is_string() && fixture.served("sm30001") == 0);

    fixture.set_error("sm30001", Some("private"));
    save_cookies(member, "nicovideo.jp", NICONICO_COOKIES).await;
    member.cli_json(&["resume"]).await.unwrap();
    member.cli_json(&["archive", link, "--household"]).await.unwrap();
    let plays = async || {
        let video = member.get_as_admin(path).await?;
        Ok(fixture.served("sm30001") > 0 && video["state"] == "done" && video["visibility"] != "public")
    };
    member.until("the household has the video", plays).await.unwrap();
    author.cli_json(&["archive", link, "--group", GROUP, "--media", "true"]).await.unwrap();
    let is_named = async || {
        Ok(request_status(member, id).await["reason"]
            .as_str()
            .is_some_and(|why| why.contains("narrower audience")))
    };
    member.until("the group's download lacks the media", is_named).await.unwrap();
    let manifest = member.get_as_admin(path).await.unwrap()["manifest"].take();
    for node in &nodes {
        let original = format!("/media/{}/original/0", manifest.as_str().unwrap());
        assert_ne!(Browser::visitor(node).get(&original).await.status(), StatusCode::OK);
    }
    assert_eq!(
        Browser::admin(member)
            .await
            .get(&format!("/media/{}/original/0", manifest.as_str().unwrap()))
            .await
            .status(),
        StatusCode::OK
    );
}

#[tokio::test]
async fn a_new_private_group_gets_no_cookies() {
    let mut node = Node::start(&[]).await.unwrap();
    node.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    assert_eq!(node.cli_json(&["group", "cookies"]).await.unwrap()["lent"], false);
    assert_eq!(node.cli_json(&["group", "cookies", "--lend", "yes"]).await.unwrap()["lent"], true);
    assert_eq!(node.cli_json(&["group", "cookies"]).await.unwrap()["lent"], true);

    // A lost database must not turn a choice into the default of earlier versions.
    node.cli_json(&["group", "cookies", "--lend", "no"]).await.unwrap();
    node.stop().await.unwrap();
    fs::remove_dir_all(node.data().join("db")).unwrap();
    output(&node, &["rebuild"]).await;
    node.restart().await.unwrap();
    assert_eq!(node.cli_json(&["group", "cookies", "Family"]).await.unwrap()["lent"], false);
}

#[tokio::test]
async fn a_member_cannot_withdraw_what_it_downloaded_for_the_group() {
    let community = Community::start().await;
    let [founder, member] = &community.nodes;
    let request = community.archive_tag().await;
    let family = member.cli_json(&["group", "create", "Family", "--private"]).await.unwrap()["id"].take();

    // A later import of the video does not make it the member's own.
    let folder = TempDir::new().unwrap();
    write_audio_folder(folder.path(), &[("sm30001", "Kettle", &[])]).await;
    import_folder(member, folder.path(), Some(GROUP)).await;

    let refused = member.cli(&["audience", VIDEO, "--household"]).await.unwrap();
    let message = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && message.contains("so it stays public"), "{message}");
    let admin = Browser::admin(member).await;
    assert!(admin.get(&format!("/watch/{VIDEO}")).await.html().await.contains("so it stays public"));
    let response = admin.form(&format!("/watch/{VIDEO}/visibility"), &[("group", "private")]).await;
    assert_eq!(response.status(), StatusCode::CONFLICT);
    for group in [json!("private"), family.clone()] {
        assert_eq!(bulk_move(member, json!({ "group": group })).await, "group-work", "{group}");
    }
    assert!(bulk_move(member, json!({ "group": family, "keep_public": true })).await.is_null());
    output(member, &["group", "add-videos", "Family"]).await;
    output(member, &["audience", "--withdraw", "all"]).await;
    for node in [member, founder] {
        assert_eq!(request_status(node, &request).await["completeness"]["archived"], 3);
    }

    founder.cli_json(&["group", "remove", &member.id().await.unwrap(), "--force"]).await.unwrap();
    let is_removed = async || Ok(member.group(GROUP).await?["role"] != "member");
    member.until("the member knows of its removal", is_removed).await.unwrap();
    let message = output(member, &["audience", "niconico:sm30002", "--household"]).await;
    assert!(message.contains("offer it to everybody"), "{message}");
    let page = admin.get("/watch/niconico:sm30002").await.html().await;
    assert!(page.contains("offer it to everybody") && !page.contains("Members delete"), "{page}");
    assert_eq!(bulk_move(member, json!({ "group": family })).await, "former-group");
    let message = output(member, &["audience", VIDEO]).await;
    assert!(message.contains("private groups") && message.contains("offer it to everybody"), "{message}");
}

#[tokio::test]
async fn moved_downloads_come_back_before_they_are_withdrawn_or_added_to_a_group() {
    let fixture = fixture().await.unwrap();
    let proxy = fixture.proxy();
    let start = || node_with_niconico_settings(&fixture, &proxy, "requests_per_minute = 0");
    let ((owner, _first), (requester, _second), (other, _third)) = tokio::join!(start(), start(), start());
    let home = owner.get_as_admin("/api/v1/groups").await.unwrap()[0]["id"].as_str().unwrap().to_owned();
    let set = async |node: &Node, part: &str, body: Value| {
        node.post(&format!("/api/v1/groups/{home}/{part}"), &body).await.unwrap().error_for_status().unwrap();
    };
    set(&owner, "rules", json!({ "copies": 1 })).await;
    save_cookies(&owner, "nicovideo.jp", NICONICO_COOKIES).await;
    output(&owner, &["group", "cookies", &home, "--lend", "yes"]).await;
    for node in [&requester, &other] {
        let ticket = owner.cli_json(&["invite", "--group", &home]).await.unwrap()["ticket"].take();
        node.cli_json(&["join", "--links=yes", ticket.as_str().unwrap(), "--budget", "0"]).await.unwrap();
    }
    let request = requester.cli_json(&["archive", &tag_url("WORK_2"), "--group", &home]).await.unwrap();
    assert_eq!(ended(&owner, request["id"].as_str().unwrap()).await["counts"]["done"], 2);
    for (node, budget) in [(&requester, None), (&other, None), (&owner, Some(0))] {
        set(node, "budget", json!({ "budget": budget })).await;
    }
    let until_stored = async |states: &[&str]| {
        for video in [VIDEO, "niconico:sm30002"] {
            let path = format!("/api/v1/videos/{video}");
            let has_state = async || {
                let held = storage_state(&owner, &path).await;
                Ok(states.iter().any(|state| held == *state))
            };
            owner.until(&format!("the copy of {video} is one of {states:?}"), has_state).await.unwrap();
        }
    };
    // The two videos share blobs, which still count for the one that moves first.
    until_stored(&["none", "part"]).await;

    output(&owner, &["group", "create", "Family", "--private"]).await;
    let (add, withdraw) = (["audience", VIDEO, "--group", "Family"], ["audience", "--withdraw", "all"]);
    for (args, expected) in [(&add[..], "no complete, intact copy"), (&withdraw[..], "still public")] {
        let refused = owner.cli_json(args).await.unwrap_err().to_string();
        assert!(refused.contains(expected), "{refused}");
    }
    until_stored(&["whole"]).await;
    output(&owner, &add).await;
    output(&owner, &withdraw).await;
    let response = Browser::visitor(&owner).get("/api/v1/videos/niconico:sm30002").await;
    assert_eq!(response.status(), StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn shell_api_and_pages_show_the_same_numbers_and_visitors_see_no_member() {
    let community = Community::start().await;
    let [founder, member] = &community.nodes;
    community.fixture.set_error("sm30003", Some("removed"));
    set_copies(founder, 1).await;
    let request = request_in_group(founder, &tag_url("WORK_3")).await;
    until_numbers(founder, &request, json!({ "archived": 2, "safe": 0 })).await;
    output(founder, &["resume"]).await;
    let numbers = json!({ "on_site": 2, "gone": 1, "archived": 2, "safe": 2, "waiting": 0, "missing": 1 });
    until_numbers(founder, &request, numbers).await;

    let line = "On the site: 2, gone: 1. Archived: 2, safe: 2, waiting: 0, missing: 1. Space needed: about";
    for command in ["follow", "downloads"] {
        let shown = output(founder, &[command]).await;
        assert!(shown.contains(line), "{shown}");
    }
    let (admin, visitor) = (Browser::admin(founder).await, Browser::visitor(founder));
    for path in ["/subscriptions", "/downloads", &format!("/archive/{request}")] {
        assert!(admin.get(path).await.html().await.contains(line), "{path}");
    }
    let (group, member_id) = (group_id(founder).await, member.id().await.unwrap());
    let page = visitor.get(&format!("/groups/{group}/progress")).await.html().await;
    assert!(page.contains(line) && !page.contains(&member_id), "{page}");
    let link = page.split("data-copy=\"").nth(1).unwrap().split('"').next().unwrap();
    let follower = Node::start(&[]).await.unwrap();
    assert_eq!(follower.cli_json(&["group", "follow", link]).await.unwrap()["id"], group);

    assert!(admin.get(&format!("/groups/{group}")).await.html().await.contains(&member_id));
    for path in ["/friends", "/friends/connections", &format!("/groups/{group}")] {
        let response = visitor.get(path).await;
        assert!(response.status().is_success() && !response.html().await.contains(&member_id), "{path}");
    }
    assert!(
        founder
            .get(&format!("/api/v1/groups/{group}/members"))
            .await
            .unwrap()
            .to_string()
            .contains(&member_id)
    );
    let family = founder.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let path = format!("/groups/{}/progress", family["id"].as_str().unwrap());
    assert_eq!(admin.get(&path).await.status(), StatusCode::NOT_FOUND);
    assert!(!visitor.get(&path).await.status().is_success());
}

/// A public group whose founder is paused, so that the member does all the work.
struct Community {
    nodes: [Node; 2],
    fixture: Fixture,
    _folders: [TempDir; 2],
}

impl Community {
    async fn start() -> Self {
        let fixture = fixture().await.unwrap();
        let proxy = fixture.proxy();
        let start = || node_with_niconico_settings(&fixture, &proxy, "requests_per_minute = 0");
        let ((founder, first), (member, second)) = tokio::join!(start(), start());
        let nodes = [founder, member];
        form_group(&nodes).await;
        output(&nodes[0], &["pause", "2"]).await;
        Self { nodes, fixture, _folders: [first, second] }
    }

    /// Returns the ID of the request.
    async fn archive_tag(&self) -> String {
        let request = request_in_group(&self.nodes[0], &tag_url("WORK_3")).await;
        assert_eq!(ended(&self.nodes[1], &request).await["counts"]["done"], 3);
        until_numbers(&self.nodes[0], &request, json!({ "archived": 3 })).await;
        request
    }
}

async fn group_id(node: &Node) -> String {
    node.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned()
}

async fn output(node: &Node, args: &[&str]) -> String {
    let done = node.cli(args).await.unwrap();
    assert!(done.status.success(), "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8_lossy(&done.stdout).into_owned()
}

async fn save_cookies(node: &Node, site: &str, cookies: &str) {
    let request = node.http_request(Method::PUT, &format!("/api/v1/sites/{site}/cookies"));
    let response = request.bearer_auth(node.token()).json(&json!({ "cookies": cookies })).send().await;
    assert_eq!(response.unwrap().status(), StatusCode::NO_CONTENT);
}

/// Returns a request once it has reached a node and has ended there.
async fn ended(node: &Node, request: &str) -> Value {
    let (path, mut last) = (format!("/api/v1/requests/{request}"), Value::Null);
    let has_ended = async || {
        last = node.get_as_admin(&path).await.unwrap_or_default();
        Ok(matches!(last["state"].as_str(), Some("done" | "needs-operator" | "gone" | "failed" | "refused")))
    };
    let waited = node.until("the request has ended", has_ended).await;
    waited.unwrap_or_else(|error| panic!("{error:#}: {last}"));
    last
}

async fn until_numbers(node: &Node, request: &str, expected: Value) {
    let mut last = Value::Null;
    let agree = async || {
        last = request_status(node, request).await["completeness"].take();
        Ok(expected.as_object().unwrap().iter().all(|(key, number)| last[key] == *number))
    };
    let waited = node.until("the request has the expected numbers", agree).await;
    waited.unwrap_or_else(|error| panic!("{error:#}: {last} instead of {expected}"));
}

/// Moves one video as a selection. Returns the code with which it was skipped.
async fn bulk_move(node: &Node, options: Value) -> Value {
    let created = node.post("/api/v1/selections", &json!({ "action": "move", "videos": [VIDEO] })).await;
    let selection: Value = created.unwrap().json().await.unwrap();
    let path = format!("/api/v1/selections/{}", selection["id"].as_str().unwrap());
    node.post(&format!("{path}/start"), &options).await.unwrap().error_for_status().unwrap();
    let has_ended = async || Ok(node.get_as_admin(&path).await?["state"] == "finished");
    node.until("the move has ended", has_ended).await.unwrap();
    node.get_as_admin(&path).await.unwrap()["skipped"][0]["code"].clone()
}
