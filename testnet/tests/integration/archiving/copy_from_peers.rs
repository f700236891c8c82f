//! Existing copies on other nodes are mirrored into a group instead of being downloaded again.

use horahora_testnet::cluster::{Node, fixture};
use serde_json::{Value, json};

use crate::support::sites::node_with_options;

const SM9_URL: &str = "https://www.nicovideo.jp/watch/sm9";

async fn whole(node: &Node, video: &Value) -> Value {
    let path = format!("/api/v1/videos/{}", video["id"].as_str().unwrap().replace(':', "%3A"));
    node.get(&path).await.unwrap()
}

#[tokio::test]
async fn video_of_a_followed_node_is_copied_into_the_group() {
    let fixture = fixture().await.unwrap();
    let mut x = Node::at(&fixture).await.unwrap();
    let made = x.archive(SM9_URL).await.unwrap().remove(0);
    let a = node_with_options(&fixture, &["--peer", &x.address().await.unwrap()]).await;
    a.lists(&made).await.unwrap();
    let group = a.cli_json(&["group", "create", "Keepers", "--public", "--copies", "0"]).await.unwrap();
    let request = a.post("/api/v1/requests", &json!({ "url": SM9_URL, "group": group["id"] })).await.unwrap();
    let request: Value = request.json().await.unwrap();
    a.settled(request["id"].as_str().unwrap(), &["done"]).await.unwrap();
    let me = a.id().await.unwrap();
    let ours = async || {
        let video = whole(&a, &made).await;
        let finished = video["captures"].as_array().filter(|_| video["state"] == "done");
        Ok(finished.into_iter().flatten().any(|capture| capture["node"] == me.as_str()))
    };
    a.until("the group has a capture of the video", ours).await.unwrap();
    assert_eq!(fixture.served("sm9"), 1, "the site was asked once\n{}", a.log());
    // The video plays without the other node.
    x.kill().await.unwrap();
    let video = whole(&a, &made).await;
    assert_eq!(video["held"], "whole", "{video}");
    assert!(a.play_through(&video).await.unwrap() > 0);
}

#[tokio::test]
async fn own_request_of_a_follower_outlasts_the_followed_group() {
    let fixture = fixture().await.unwrap();
    let mut member = Node::at(&fixture).await.unwrap();
    let group = member.cli_json(&["group", "create", "Keepers", "--public"]).await.unwrap();
    let urls = ["fxt1", "fxt2"].map(|id| format!("{}/fixtube/watch/{id}", fixture.site()));
    let link = member.cli_json(&["group", "link", "Keepers"]).await.unwrap()["link"].take();
    let follower = Node::at(&fixture).await.unwrap();
    follower.cli_json(&["group", "follow", link.as_str().unwrap()]).await.unwrap();
    let mut videos = Vec::new();
    for (url, audience) in urls.iter().zip([None, Some("--household")]) {
        let request = member.post("/api/v1/requests", &json!({ "url": url, "group": group["id"] })).await;
        let request: Value = request.unwrap().json().await.unwrap();
        let request = member.settled(request["id"].as_str().unwrap(), &["done"]).await.unwrap();
        let video = whole(&member, &json!({ "id": request["videos"][0] })).await;
        follower.lists(&video).await.unwrap();
        let command: Vec<&str> = ["archive", url.as_str(), "--wait"].into_iter().chain(audience).collect();
        let archived = follower.cli(&command).await.unwrap();
        assert!(archived.status.success(), "{}", String::from_utf8_lossy(&archived.stderr));
        videos.push(format!("/api/v1/videos/{}", video["id"].as_str().unwrap().replace(':', "%3A")));
    }
    member.kill().await.unwrap();
    for path in &videos {
        let is_stored = async || Ok(follower.get_as_admin(path).await?["held"] == "whole");
        follower.until("the follower stores its own copy", is_stored).await.unwrap();
    }
}

#[tokio::test]
async fn deleted_video_is_copied_from_unknown_peers_if_allowed() {
    let fixture = fixture().await.unwrap();
    let x = Node::at(&fixture).await.unwrap();
    // A list can still contain a video that was deleted.
    let url = format!("{}/fixtube/user/m_1", fixture.site());
    let made = x.archive(&url).await.unwrap().remove(0);
    fixture.set_error("fxm1", Some("removed"));
    let mut wanting = Vec::new();
    for (adopt, state) in [("trusted", "gone"), ("never", "gone"), ("any", "done")] {
        wanting.push((node_with_options(&fixture, &["--adopt", adopt]).await, adopt, state));
    }
    // A node that nobody follows connects. It has a complete copy.
    let mut addresses = vec![x.address().await.unwrap()];
    for (node, ..) in &wanting {
        addresses.push(node.address().await.unwrap());
    }
    let peers: Vec<&str> = addresses.iter().flat_map(|address| ["--peer", address]).collect();
    let stranger = Node::start(&peers).await.unwrap();
    stranger.lists(&made).await.unwrap();
    let keep = "/api/v1/videos/fixtube%3Afxm1/keep";
    assert_eq!(stranger.post(keep, &json!({})).await.unwrap().status(), 202);
    let kept = async || Ok(whole(&stranger, &made).await["held"] == "whole");
    stranger.until("the video is stored completely", kept).await.unwrap();
    for (node, adopt, state) in &wanting {
        let request = node.request(&url).await.unwrap();
        let ended = node.settled(&request, &["done", "gone"]).await.unwrap();
        assert_eq!(ended["state"], *state, "{adopt}: {ended}\n{}", node.log());
    }
    assert_eq!(fixture.served("fxm1"), 1);
}

#[tokio::test]
async fn worse_capture_plays_while_the_better_one_is_unavailable() {
    let fixture = fixture().await.unwrap();
    let (poor, mut good) = (Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap());
    let url = format!("{}/fixtube/watch/fxm7", fixture.site());
    let first = poor.archive(&url).await.unwrap().remove(0);
    fixture.remake("fxm7");
    let better = good.archive(&url).await.unwrap().remove(0);
    assert_ne!(first["renditions"], better["renditions"]);
    let follow = json!({ "address": good.address().await.unwrap() });
    assert!(poor.post("/api/v1/nodes", &follow).await.unwrap().status().is_success());
    poor.lists(&better).await.unwrap();

    good.kill().await.unwrap();
    let own = async || Ok(whole(&poor, &first).await["manifest"] == first["manifest"]);
    poor.until("the local capture is shown", own).await.unwrap();
    let video = whole(&poor, &first).await;
    assert_eq!(video["held"], "whole", "{video}");
    assert!(poor.play_through(&video).await.unwrap() > 0);
    // A node that never received the better capture keeps the one that it has.
    let late = Node::start(&["--peer", &poor.address().await.unwrap()]).await.unwrap();
    late.lists(&first).await.unwrap();
    let kept = late.cli(&["keep", "fixtube:fxm7", "--wait"]).await.unwrap();
    assert!(kept.status.success(), "{}", String::from_utf8_lossy(&kept.stderr));
    assert_eq!(whole(&late, &first).await["held"], "whole");
    // When the better capture is available again, it is shown again.
    good.restart().await.unwrap();
    poor.lists(&better).await.unwrap();
}

#[tokio::test]
async fn video_with_an_earlier_yt_dlp_id_is_not_archived_twice() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let made = node.archive(&format!("{}/fixtube/user/m_2", fixture.site())).await.unwrap();
    // The link of a single video contains its ID, so an existing copy is found immediately.
    let again = node.archive(&format!("{}/fixtube/watch/fxwasm1", fixture.site())).await.unwrap();
    assert_eq!(again[0]["id"], "fixtube:fxm1");
    // A list does not contain these IDs, but the site returns them before the download.
    let list = node.request(&format!("{}/fixtube/user/was_3", fixture.site())).await.unwrap();
    node.settled(&list, &["done", "failed"]).await.unwrap();
    for (id, state, served) in [("fxwasm1", "refused", 0), ("fxwasm2", "refused", 0), ("fxwasm3", "done", 1)]
    {
        let video = node.get(&format!("/api/v1/videos/fixtube%3A{id}")).await.unwrap();
        assert_eq!(video["state"], state, "{video}");
        assert_eq!(fixture.served(id), served, "{id}");
    }
    let refused = node.get("/api/v1/videos/fixtube%3Afxwasm2").await.unwrap();
    assert_eq!(refused["code"], "duplicate");
    assert!(refused["reason"].as_str().unwrap().contains("fixtube:fxm2"), "{refused}");
    assert_eq!(made.len(), 2);
}
