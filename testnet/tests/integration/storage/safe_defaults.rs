//! The promise of the default settings: every video is safe, and private videos stay private.

use std::fs;

use anyhow::Result;
use axum::{Router, http::HeaderMap, response::IntoResponse, routing::get};
use bytes::Bytes;
use data_encoding::BASE64;
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    ports::fixed_address,
};
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};
use tokio::{net::TcpListener, process::Command, task::JoinSet};

use crate::support::storage::storage_state;

const GROUP: &str = "YTPMV Keepers";
/// The subscriber's key of a paid feed, and the value of a cookie.
const KEY: &str = "k3y-7f9c2ba4e88f827d";

/// Starts a node with the default for `publish`. It keeps its address after a restart.
async fn start(fixture: &Fixture, name: &str) -> Node {
    let (plugins, listen) = (format!("--ytdlp-args={}", fixture.ytdlp_args()), fixed_address().unwrap());
    let options = ["--allow-private-sources", &plugins, "--name", name, "--listen", &listen];
    Node::start(&options).await.unwrap()
}

async fn until(node: &Node, what: &str, condition: impl AsyncFnMut() -> Result<bool>) {
    if let Err(late) = node.until(what, condition).await {
        panic!("{late:#}\n{:?}", node.get_as_admin("/api/v1/safety").await.map(|safety| safety.to_string()));
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// The sorted IDs of a list of videos.
fn ids(videos: &Value) -> Vec<&str> {
    let mut ids: Vec<_> = items(videos).map(|video| text(&video["id"])).collect();
    ids.sort_unstable();
    ids
}

fn path(video: &Value) -> String {
    let id: String = url::form_urlencoded::byte_serialize(text(&video["id"]).as_bytes()).collect();
    format!("/api/v1/videos/{id}")
}

fn link(fixture: &Fixture, id: &str) -> String {
    format!("{}/fixtube/watch/{id}", fixture.site())
}

/// Waits until a node lists a complete video with this text in its title or link.
async fn archived(node: &Node, name: &str) -> Value {
    let mut found = None;
    until(node, &format!("{name} is archived"), async || {
        let videos = node.get_as_admin("/api/v1/videos").await?;
        let is_it = |video: &&Value| {
            let is_complete = video["state"] == "done" && video["manifest"].is_string();
            is_complete && ["title", "url"].iter().any(|field| text(&video[field]).contains(name))
        };
        found = items(&videos["items"]).find(is_it).cloned();
        Ok(found.is_some())
    })
    .await;
    found.unwrap()
}

async fn archive(node: &Node, fixture: &Fixture, id: &str) -> Value {
    node.cli_json(&["archive", &link(fixture, id)]).await.unwrap();
    archived(node, id).await
}

/// Uploads a home video without choosing a group.
async fn upload(node: &Node, fixture: &Fixture, name: &str) -> Value {
    upload_to(node, fixture, name, None).await
}

async fn upload_to(node: &Node, fixture: &Fixture, name: &str, group: Option<&Value>) -> Value {
    let group = group.map(|group| format!(",group {}", BASE64.encode(text(&group["id"]).as_bytes())));
    let file = fixture.tiny_file(name).await.unwrap();
    let [filename, title] = [&format!("{name}.mp4"), name].map(|text| BASE64.encode(text.as_bytes()));
    let request = node
        .http_request(Method::POST, "/api/v1/uploads")
        .bearer_auth(node.token())
        .header("tus-resumable", "1.0.0")
        .header("upload-length", file.len())
        .header("upload-metadata", format!("filename {filename},title {title}{}", group.unwrap_or_default()))
        .header(header::CONTENT_TYPE, "application/offset+octet-stream");
    request.body(file).send().await.unwrap().error_for_status().unwrap();
    archived(node, name).await
}

async fn ticket(node: &Node) -> String {
    text(&node.cli_json(&["invite"]).await.unwrap()["ticket"]).to_owned()
}

async fn join(node: &Node, founder: &Node) {
    node.cli_json(&["join", "--links=yes", &ticket(founder).await]).await.unwrap();
}

async fn until_safety(node: &Node, video: &Value, state: &str) {
    let what = format!("{} is {state}", video["id"]);
    until(node, &what, async || Ok(node.get_as_admin(&path(video)).await?["safety"] == state)).await;
}

/// Any member may download a video. The others show it as done from its first revision on.
async fn until_last_revision_is_copied(nodes: &[&Node], video: &Value) {
    until(nodes[0], "two members store the last revision", async || {
        let mut seen = Vec::new();
        for node in nodes {
            seen.push(node.get_as_admin(&path(video)).await?);
        }
        Ok(seen.iter().all(|one| one["state"] == "done" && one["manifest"] == seen[0]["manifest"])
            && seen.iter().filter(|one| one["held"] == "whole").count() >= 2)
    })
    .await;
}

/// The output of a command without `--json`.
async fn output(node: &Node, args: &[&str]) -> String {
    let done = node.cli(args).await.unwrap();
    assert!(done.status.success(), "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8_lossy(&done.stdout).into_owned()
}

async fn download(node: &Node, path: &str) -> Result<Bytes> {
    Ok(node
        .http_request(Method::GET, path)
        .bearer_auth(node.token())
        .send()
        .await?
        .error_for_status()?
        .bytes()
        .await?)
}

fn original(video: &Value) -> String {
    format!("/media/{}/original/0", text(&video["manifest"]))
}

/// Loads all segments of a video, as the player of the node's admin does.
async fn plays(node: &Node, video: &Value) -> Result<bool> {
    let video = node.get_as_admin(&path(video)).await?;
    let (media, mut bytes) = (format!("/media/{}", text(&video["manifest"])), 0);
    download(node, &format!("{media}/manifest.mpd")).await?;
    for rendition in items(&video["renditions"]) {
        let id = text(&rendition["id"]);
        download(node, &format!("{media}/{id}/init.mp4")).await?;
        for number in 1..=rendition["segments"].as_u64().unwrap_or(0) {
            bytes += download(node, &format!("{media}/{id}/{number}.m4s")).await?.len();
        }
    }
    Ok(bytes > 0)
}

async fn send(node: &Node, method: Method, path: &str, body: &Value) -> (StatusCode, Value) {
    let response = node.http_request(method, path).bearer_auth(node.token()).json(body).send().await.unwrap();
    (response.status(), response.json().await.unwrap_or_default())
}

#[tokio::test]
async fn the_steps_of_the_readme_put_every_video_on_two_nodes() {
    let fixture = fixture().await.unwrap();
    let (mut ada, bob, cyd) =
        tokio::join!(start(&fixture, "ada"), start(&fixture, "bob"), start(&fixture, "cyd"));
    let mut videos = vec![archive(&ada, &fixture, "fxt1").await, upload(&ada, &fixture, "birthday").await];
    until_safety(&ada, &videos[0], "too-few").await;
    until_safety(&ada, &videos[1], "last-copy").await;
    let alone = output(&ada, &["safety"]).await;
    assert!(alone.contains("The archive is not safe: 2 of 2"), "{alone}");

    let created = output(&ada, &["group", "create", GROUP, "--private"]).await;
    assert!(created.contains("Copies of each video: 2"), "{created}");
    output(&ada, &["group", "add-videos", "--household", "--personal", "yes"]).await;
    for friend in [&bob, &cyd] {
        let ticket = output(&ada, &["invite"]).await;
        output(friend, &["join", "--links=yes", ticket.trim()]).await;
    }
    videos.push(archive(&bob, &fixture, "fxt2").await);
    until_last_revision_is_copied(&[&ada, &bob, &cyd], &videos[2]).await;
    for node in [&ada, &bob, &cyd] {
        for video in &videos {
            until_safety(node, video, "safe").await;
        }
        let agrees = async || Ok(output(node, &["safety"]).await.contains("The archive is safe"));
        until(node, "the command says that the archive is safe", agrees).await;
        assert_eq!(node.get("/api/v1/videos").await.unwrap()["items"], json!([]), "the group is private");
    }
    for video in &videos {
        let mut copies = 0;
        for node in [&ada, &bob, &cyd] {
            copies += usize::from(storage_state(node, &path(video)).await == "whole");
        }
        assert!(copies >= 2, "{copies} copies of {video}");
    }

    ada.stop().await.unwrap();
    for node in [&bob, &cyd] {
        for video in &videos {
            until(node, &format!("{} plays", video["id"]), async || plays(node, video).await).await;
        }
    }
    // The copies of a member that is switched off for a while still count.
    assert_eq!(ids(&bob.cli_json(&["safety", "safe"]).await.unwrap()), ids(&json!(videos)));
}

#[tokio::test]
async fn a_member_that_leaves_hands_over_its_only_copy() {
    let fixture = fixture().await.unwrap();
    let (ada, mut bob) = tokio::join!(start(&fixture, "ada"), start(&fixture, "bob"));
    let group = ada.cli_json(&["group", "create", GROUP, "--private", "--copies", "0"]).await.unwrap();
    join(&bob, &ada).await;
    let video = upload_to(&bob, &fixture, "birthday", Some(&group)).await;
    until_safety(&ada, &video, "last-copy").await;
    assert_ne!(storage_state(&ada, &path(&video)).await, "whole");
    let preview = bob.cli_json(&["group", "leave", "--dry-run"]).await.unwrap();
    assert_eq!(ids(&preview["examples"]), [text(&video["id"])], "{preview}");

    let progress = output(&bob, &["group", "leave"]).await;
    assert!(progress.contains("birthday") && progress.contains("You left the group"), "{progress}");
    assert_eq!(
        storage_state(&ada, &path(&video)).await,
        "whole",
        "the copy is complete before the member is out"
    );
    let is_alone = async || Ok(items(&ada.cli_json(&["group", "members"]).await?).count() == 1);
    until(&ada, "the member has left", is_alone).await;
    bob.stop().await.unwrap();
    until_safety(&ada, &video, "last-copy").await;
    assert_eq!(
        download(&ada, &original(&video)).await.unwrap(),
        fixture.tiny_file("birthday").await.unwrap()
    );
}

#[tokio::test]
async fn leaving_without_a_handover_needs_force_and_videos_are_then_lost_or_downloaded_again() {
    let fixture = fixture().await.unwrap();
    let (mut ada, mut bob) = tokio::join!(start(&fixture, "ada"), start(&fixture, "bob"));
    let group = ada.cli_json(&["group", "create", GROUP, "--private", "--copies", "0"]).await.unwrap();
    // It is archived before joining, so that no other member gets the job.
    let on_site = archive(&bob, &fixture, "fxt1").await;
    join(&bob, &ada).await;
    bob.cli_json(&["group", "add-videos"]).await.unwrap();
    let home = upload_to(&bob, &fixture, "birthday", Some(&group)).await;
    until_safety(&ada, &on_site, "too-few").await;
    until_safety(&ada, &home, "last-copy").await;

    // The videos would otherwise return from the former member.
    ada.cli_json(&["pause", "2"]).await.unwrap();
    ada.stop().await.unwrap();
    let leave = format!("/api/v1/groups/{}/leave?wait_s=0", text(&group["id"]));
    until(&bob, "the handover waits for the other member", async || {
        let (status, progress) = send(&bob, Method::POST, &leave, &json!({})).await;
        assert_eq!(status, StatusCode::ACCEPTED, "{progress}");
        Ok(text(&progress["waiting"]).contains("Offline: ada."))
    })
    .await;
    assert_eq!(bob.group(GROUP).await.unwrap()["role"], "member");
    bob.cli_json(&["group", "leave", "--force"]).await.unwrap();
    assert_ne!(bob.group(GROUP).await.unwrap()["role"], "member");

    ada.restart().await.unwrap();
    until_safety(&ada, &home, "lost").await;
    bob.stop().await.unwrap();
    ada.cli_json(&["resume"]).await.unwrap();
    until(
        &ada,
        "the other video is back",
        async || Ok(storage_state(&ada, &path(&on_site)).await == "whole"),
    )
    .await;
    until_safety(&ada, &on_site, "too-few").await;
    assert_eq!(fixture.served("fxt1"), 2);
    assert_eq!(
        ids(&ada.get_as_admin("/api/v1/videos?safety=lost").await.unwrap()["items"]),
        [text(&home["id"])]
    );
    until(&ada, "the metrics count one lost video", async || {
        let metrics = download(&ada, "/metrics").await?;
        Ok(String::from_utf8_lossy(&metrics).contains("videos_by_safety{state=\"lost\"} 1\n"))
    })
    .await;
}

#[tokio::test]
async fn deleting_a_last_copy_needs_a_confirmation_that_names_the_version() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture, "ada").await;
    let video = upload(&node, &fixture, "birthday").await;
    let path = path(&video);
    let version = node.get_as_admin(&path).await.unwrap()["captures"][0]["id"].clone();
    // A manifest does not name a version.
    for versions in [json!([]), json!([video["manifest"]])] {
        let body = json!({ "reason": "No longer wanted", "versions": versions });
        let (status, refusal) = send(&node, Method::DELETE, &path, &body).await;
        assert_eq!((status, text(&refusal["code"])), (StatusCode::CONFLICT, "last-copy"), "{refusal}");
        assert!(text(&refusal["message"]).contains(version.as_str().unwrap()), "{refusal}");
        assert_eq!(storage_state(&node, &path).await, "whole");
    }
    let body = json!({ "reason": "No longer wanted", "versions": [version] });
    let (status, freed) = send(&node, Method::DELETE, &path, &body).await;
    assert_eq!(status, StatusCode::OK, "{freed}");
    assert_ne!(storage_state(&node, &path).await, "whole");
}

#[tokio::test]
async fn clean_up_deletes_only_last_copies_that_the_site_still_offers() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture, "ada").await;
    let follow = json!({ "url": format!("{}/fixtube/user/t_6", fixture.site()), "follow": true });
    node.post("/api/v1/requests", &follow).await.unwrap().error_for_status().unwrap();
    let mut videos = Vec::new();
    for number in 1..=6 {
        videos.push(archived(&node, &format!("fxt{number}")).await);
    }
    let [shortened, hidden, pinned, offered, second, newest] = &videos[..] else { unreachable!() };
    node.cli_json(&["keep", text(&pinned["id"]), "--wait"]).await.unwrap();
    let matches_three = async || {
        let plan = node.cli_json(&["cleanup", "--newest", "2", "--last-copies"]).await?;
        Ok(ids(&plan["videos"]) == ["fixtube:fxt1", "fixtube:fxt2", "fixtube:fxt4"])
    };
    until(&node, "the preview lists the old videos without a pin", matches_three).await;

    // The node learns of these changes only if it asks before deleting.
    fixture.shorten("fxt1");
    fixture.set_error("fxt2", Some("private"));
    let questions = || ["fxt1", "fxt2"].map(|id| fixture.hits(&format!("/fixtube/api/video/{id}")));
    let before = questions();
    // A pass skips a video that a job uses, and the loss of fxt2 starts checks of all others. So each try starts a new pass.
    let deletes = async |newest: &str, video: &Value| -> Result<bool> {
        node.cli_json(&["cleanup", "--newest", newest, "--last-copies", "--on"]).await?;
        Ok(storage_state(&node, &path(video)).await != "whole")
    };
    until(&node, "the site is asked, and the unchanged video is deleted", async || {
        Ok(deletes("2", offered).await? && questions().iter().zip(before).all(|(now, before)| *now > before))
    })
    .await;
    // A deletion by other rules shows that the passes of the first ones have ended.
    until(&node, "the next rules delete", async || deletes("1", second).await).await;
    for (video, id) in [(shortened, "fxt1"), (hidden, "fxt2"), (pinned, "fxt3"), (newest, "fxt6")] {
        let stored = download(&node, &original(video)).await.unwrap();
        assert!(stored == fixture.tiny_file(id).await.unwrap(), "the original of {id} has changed");
    }
}

#[tokio::test]
async fn a_node_does_not_start_without_its_disk_until_a_new_one_is_accepted() {
    let fixture = fixture().await.unwrap();
    let mut node = start(&fixture, "ada").await;
    let (on_site, home) = (archive(&node, &fixture, "fxt1").await, upload(&node, &fixture, "birthday").await);
    node.stop().await.unwrap();
    let blobs = node.data().join("blobs");
    fs::remove_dir_all(&blobs).unwrap();
    fs::create_dir(&blobs).unwrap();

    let refusal = format!("{:#}", node.restart().await.unwrap_err());
    for part in ["the disk with this node's videos is missing", blobs.to_str().unwrap(), "horahora new-disk"]
    {
        assert!(refusal.contains(part), "{part}: {refusal}");
    }
    assert_eq!(fs::read_dir(&blobs).unwrap().count(), 0, "nothing is written below the mount point");

    assert_eq!(node.cli_json(&["new-disk"]).await.unwrap()["videos"], 2);
    node.restart().await.unwrap();
    until_safety(&node, &home, "lost").await;
    // The node waits two minutes for other members before it starts the download.
    output(&node, &["archive", &link(&fixture, "fxt1"), "--wait"]).await;
    assert_eq!(storage_state(&node, &path(&on_site)).await, "whole");
    assert_eq!(fixture.served("fxt1"), 2);
}

/// Starts a site whose only video needs a cookie. Returns its link. The site ends with `tasks`.
async fn site_for_members(fixture: &Fixture, tasks: &mut JoinSet<()>) -> String {
    let file = fixture.tiny_file("clubnight").await.unwrap();
    let video = async move |headers: HeaderMap| match headers.get(header::COOKIE) {
        Some(_) => ([(header::CONTENT_TYPE, "video/mp4")], file).into_response(),
        None => StatusCode::FORBIDDEN.into_response(),
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let link = format!("http://{}/clubnight.mp4", listener.local_addr().unwrap());
    let site = Router::new().route("/clubnight.mp4", get(video));
    tasks.spawn(async move { axum::serve(listener, site).await.unwrap() });
    link
}

/// Waits until a visitor and a follower list exactly these videos.
async fn until_public(node: &Node, follower: &Node, videos: &[&Value]) {
    let wanted = json!(videos);
    assert_eq!(ids(&node.get("/api/v1/videos").await.unwrap()["items"]), ids(&wanted));
    let agrees = async || Ok(ids(&follower.get_as_admin("/api/v1/videos").await?["items"]) == ids(&wanted));
    until(follower, &format!("the follower lists {:?}", ids(&wanted)), agrees).await;
}

async fn assert_hidden(node: &Node, video: &Value) {
    for path in [path(video), path(video).replace("/api/v1/videos", "/watch"), original(video)] {
        let status = node.http_request(Method::GET, &path).send().await.unwrap().status();
        assert_eq!(status, StatusCode::NOT_FOUND, "{path}");
    }
}

/// Checks that a text is not in the lists for visitors, nor in the lists or on the disk of the follower.
async fn assert_unknown(node: &Node, follower: &Node, secret: &str) {
    for path in ["/", "/downloads", "/api/v1/videos", "/api/v1/requests", "/api/v1/jobs"] {
        let for_visitor = node.http_request(Method::GET, path).send().await.unwrap().bytes().await.unwrap();
        for body in [for_visitor, download(follower, path).await.unwrap()] {
            let body = String::from_utf8_lossy(&body);
            assert!(!body.contains(secret), "{secret} is in {path}: {body:.3000}");
        }
    }
    let found = Command::new("grep").args(["-rlF", secret]).arg(follower.data()).output().await.unwrap();
    assert_eq!(String::from_utf8_lossy(&found.stdout), "", "these files contain {secret}");
}

#[tokio::test]
async fn personal_videos_and_secrets_reach_no_visitor_and_no_follower() {
    let (fixture, mut tasks) = (fixture().await.unwrap(), JoinSet::new());
    let mut node = start(&fixture, "ada").await;
    node.stop().await.unwrap();
    let cookies = node.data().join("cookies.txt");
    fs::write(&cookies, format!("127.0.0.1\tFALSE\t/\tFALSE\t4000000000\tsession\t{KEY}\n")).unwrap();
    let config = format!("[sites.\"127.0.0.1\"]\ncookies = '{}'\n", cookies.display());
    fs::write(node.data().join("config.toml"), config).unwrap();
    node.restart().await.unwrap();
    let follower = Node::start(&["--peer", &node.address().await.unwrap()]).await.unwrap();

    node.cli_json(&["archive", &format!("{}/paid/patrons/feed.xml?auth={KEY}", fixture.site())])
        .await
        .unwrap();
    node.cli_json(&["archive", &site_for_members(&fixture, &mut tasks).await]).await.unwrap();
    let home = upload(&node, &fixture, "birthday").await;
    let (episode, club) = (archived(&node, "patrons").await, archived(&node, "clubnight").await);
    // This video works without the cookie. A follower that lists it has read all earlier entries.
    let open = archive(&node, &fixture, "fxt1").await;
    until_public(&node, &follower, &[&open]).await;
    for video in [&home, &episode, &club] {
        assert_eq!(node.cli_json(&["audience", text(&video["id"])]).await.unwrap()["visibility"], "private");
        assert_hidden(&node, video).await;
    }
    for secret in [KEY, "birthday", "patrons"] {
        assert_unknown(&node, &follower, secret).await;
    }

    for video in [&home, &episode] {
        let changed = node.cli_json(&["audience", text(&video["id"]), "--public"]).await.unwrap();
        assert_eq!(changed["visibility"], "public");
    }
    until_public(&node, &follower, &[&open, &home, &episode]).await;
    assert_eq!(node.bytes(&original(&home)).await.unwrap(), fixture.tiny_file("birthday").await.unwrap());
    follower.cli_json(&["keep", text(&episode["id"]), "--wait"]).await.unwrap();
    assert_unknown(&node, &follower, KEY).await;

    node.cli_json(&["audience", text(&home["id"]), "--household"]).await.unwrap();
    until_public(&node, &follower, &[&open, &episode]).await;
    assert_hidden(&node, &home).await;
    node.cli_json(&["audience", "--withdraw", "all"]).await.unwrap();
    assert_eq!(node.get("/api/v1/videos").await.unwrap()["items"], json!([]));
    assert_hidden(&node, &open).await;
    let closes = async || {
        let blob = format!("/blobs/{}", text(&episode["manifest"]));
        Ok(follower.http_request(Method::GET, &blob).send().await?.status() == StatusCode::NOT_FOUND)
    };
    until(&follower, "the follower hides the blobs of the copy that it keeps", closes).await;
    assert_eq!(storage_state(&node, &path(&home)).await, "whole", "the admin still has it");
}

#[tokio::test]
async fn a_friend_sees_the_name_and_size_of_a_group_without_joining() {
    let fixture = fixture().await.unwrap();
    let (ada, bob) = tokio::join!(start(&fixture, "ada"), start(&fixture, "bob"));
    let group = ada.cli_json(&["group", "create", GROUP, "--private"]).await.unwrap();
    upload_to(&ada, &fixture, "birthday", Some(&group)).await;
    let (ticket, mut preview) = (ticket(&ada).await, Value::Null);
    until(&bob, "the preview counts the video", async || {
        preview = bob.cli_json(&["join", &ticket, "--dry-run"]).await?;
        Ok(preview["group"]["videos"] == 1)
    })
    .await;
    let (group, file) = (&preview["group"], fixture.tiny_file("birthday").await.unwrap());
    assert_eq!(preview["name"], GROUP);
    assert!(group["private"] == true && group["members"] == 1 && group["copies"] == 1, "{preview}");
    assert!(group["bytes"].as_u64().unwrap() >= file.len() as u64, "{preview}");
    assert_eq!(group["share_bytes"], group["bytes"], "the second member keeps the second copy");
    let printed = output(&bob, &["join", &ticket, "--dry-run"]).await;
    assert!(printed.contains("YTPMV Keepers (private): 1 video"), "{printed}");

    assert!(bob.group(GROUP).await.is_err());
    assert_eq!(bob.get_as_admin("/api/v1/videos").await.unwrap()["items"], json!([]));
    assert_eq!(items(&ada.cli_json(&["group", "members"]).await.unwrap()).count(), 1);
    // The ticket for one node is still valid.
    bob.cli_json(&["join", "--links=yes", &ticket]).await.unwrap();
    assert_eq!(bob.group(GROUP).await.unwrap()["role"], "member");
}

#[tokio::test]
async fn an_upload_stays_private_after_a_rebuild() {
    let fixture = fixture().await.unwrap();
    let mut node = start(&fixture, "attic").await;
    let video = upload(&node, &fixture, "birthday").await;
    let own_group = node.get("/api/v1/groups").await.unwrap()[0]["id"].clone();
    node.stop().await.unwrap();
    node.cli_json(&["rebuild"]).await.unwrap();
    node.restart().await.unwrap();
    assert_eq!(archived(&node, "birthday").await["visibility"], "private");
    assert_hidden(&node, &video).await;
    let public = archive(&node, &fixture, "fxt1").await;
    assert_eq!((&public["visibility"], &public["groups"]), (&json!("public"), &json!([own_group])));
}
