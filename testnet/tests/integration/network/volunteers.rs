//! Volunteers give disk space to a public group that they only follow.

use horahora_testnet::{
    cluster::{Node, fixture},
    stored::until_idle,
};
use reqwest::StatusCode;
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, group_of_two, set_copies},
    home_nodes::Clip,
    imports::{import_folder, write_audio_folder},
    storage::{storage_state, until_copied},
};

#[tokio::test]
async fn the_rarest_videos_are_stored_first_and_the_space_is_freed_after_a_question() {
    let mut members = group_of_two().await;
    import(&members[0], &["sm1", "sm2", "sm3"]).await;
    for id in ["sm1", "sm3"] {
        until_listed(&members[1], id).await;
        members[1].cli_json(&["keep", &format!("niconico:{id}")]).await.unwrap();
        until_copied(&members[0], &members[1], &path(id)).await;
    }
    let (mut volunteer, link) = (Node::start(&[]).await.unwrap(), link(&members[0]).await);
    for size in ["500", "much", "-1GB"] {
        assert!(!volunteer.cli(&["group", "follow", &link, "--keep", size]).await.unwrap().status.success());
    }
    assert!(volunteer.group(GROUP).await.is_err(), "a wrong size follows nothing");
    let output = volunteer.cli(&["group", "follow", &link, "--keep", "1kB"]).await.unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("serves them"), "{output:?}");
    let knows_copies = async || {
        let own = volunteer.group(GROUP).await?;
        // One member may still lack the other's latest report, like the volunteer.
        for member in &members {
            if member.group(GROUP).await?["copies_digest"] != own["copies_digest"] {
                return Ok(false);
            }
        }
        Ok(offer(&volunteer).await["state"] == "full")
    };
    volunteer.until("the volunteer has the members' reports", knows_copies).await.unwrap();

    // A fetch needs space for the originals and the segments, although they share their bytes afterwards.
    let one_video = reported_bytes(&members[0], "sm2").await * 33 / 32 + 17_000;
    keep(&volunteer, one_video).await;
    until_stored(&volunteer, 1, "full").await;
    assert_eq!(stored(&volunteer, &["sm1", "sm2", "sm3"]).await, ["sm2"]);
    volunteer.cli_json(&["group", "follow", GROUP, "--keep", "1GB"]).await.unwrap();
    until_stored(&volunteer, 3, "complete").await;
    until_reported(&members[0], 3).await;
    let group_page = format!("/groups/{}", group_id(&members[0]).await);
    let page = Browser::admin(&members[0]).await.get(&group_page).await.text().await.unwrap();
    assert!(page.contains("Videos that they report: 3"), "{page}");
    let refused = members[0].cli(&["delete", "niconico:sm2", "--reason", "A test", "--yes"]).await.unwrap();
    assert!(!refused.status.success(), "a volunteer's copy is no ground for a deletion");

    let smaller = offer(&volunteer).await["bytes"].as_u64().unwrap() - 1;
    assert_eq!(keep(&volunteer, smaller).await["videos"], 1);
    until_stored(&volunteer, 2, "full").await;
    assert!(stored(&volunteer, &["sm2"]).await == ["sm2"], "the rarest video stays");

    for member in &mut members {
        member.stop().await.unwrap();
    }
    volunteer.restart().await.unwrap();
    until_stored(&volunteer, 2, "offline").await;
    let refused = volunteer.cli(&["group", "forget", GROUP]).await.unwrap();
    assert!(!refused.status.success() && String::from_utf8_lossy(&refused.stderr).contains("Video sm2"));
    let route = format!("/groups/{}/keep", group_id(&volunteer).await);
    let page =
        Browser::admin(&volunteer).await.form(&route, &[("forget", "yes"), ("confirmation", "other")]).await;
    assert!(page.text().await.unwrap().contains("Video sm2"));
    assert_eq!(stored(&volunteer, &["sm1", "sm2", "sm3"]).await.len(), 2);
    volunteer.cli_json(&["group", "forget", GROUP, "--delete-last-copies"]).await.unwrap();
    assert!(volunteer.group(GROUP).await.is_err());
    assert!(volunteer.get_as_admin(&path("sm2")).await.is_err());
    assert_eq!(
        horahora_testnet::stored::files_in(&volunteer.data().join("blobs/videos")),
        [] as [std::path::PathBuf; 0]
    );
}

#[tokio::test]
async fn the_group_recovers_lost_videos_but_not_deleted_ones_and_skips_no_copy() {
    let mut members = group_of_two().await;
    import(&members[1], &["sm1", "sm2"]).await;
    let volunteer = Node::start(&[]).await.unwrap();
    let body = json!({ "link": link(&members[0]).await, "keep_bytes": 1_000_000_000 });
    assert!(volunteer.post("/api/v1/groups/follow", &body).await.unwrap().status().is_success());
    until_stored(&volunteer, 2, "complete").await;
    until_reported(&members[0], 2).await;

    let deletion = ["delete", "niconico:sm2", "--reason", "A test", "--yes", "--force"];
    members[1].cli_json(&deletion).await.unwrap();
    let is_deleted = async || Ok(members[0].get_as_admin("/api/v1/safety").await?["deleted"] == 1);
    members[0].until("the other member has the deletion", is_deleted).await.unwrap();
    let holder = members[1].id().await.unwrap();
    members[1].stop().await.unwrap();
    members[0].cli_json(&["group", "remove", &holder, "--force"]).await.unwrap();
    let is_back = async || Ok(stored(&members[0], &["sm1", "sm2"]).await == ["sm1"]);
    members[0].until("the lost video is back", is_back).await.unwrap();
    until_idle(&members[0]).await.unwrap();
    assert_eq!(stored(&members[0], &["sm1", "sm2"]).await, ["sm1"]);

    let newcomer = Node::start(&[]).await.unwrap();
    crate::support::home_nodes::join(&newcomer, &members[0]).await;
    set_copies(&members[0], 1).await;
    let has_copy = async || Ok(stored(&newcomer, &["sm1"]).await == ["sm1"]);
    newcomer.until("the group makes its own second copy", has_copy).await.unwrap();
}

#[tokio::test]
async fn uploads_need_a_choice_and_takedowns_and_take_backs_reach_the_volunteer() {
    let (fixture, members) = (fixture().await.unwrap(), group_of_two().await);
    import(&members[0], &["sm1", "sm2", "sm3"]).await;
    let upload = Clip::import(&members[0], &fixture, "wedding", &["--group", GROUP]).await;
    // The other member is no admin, has a copy, and would serve it.
    until_listed(&members[1], "sm2").await;
    members[1].cli_json(&["keep", "niconico:sm2"]).await.unwrap();
    until_copied(&members[0], &members[1], &path("sm2")).await;
    moderate(&members[0], "sm2", "hide").await;
    // The volunteer may get its first entries from either member.
    let list = format!("/api/v1/measures/lists/{}", members[0].id().await.unwrap());
    let has_arrived = async || Ok(members[1].get_as_admin(&list).await?.to_string().contains("A test"));
    members[1].until("the other member has the decision", has_arrived).await.unwrap();

    let (volunteer, link) = (Node::start(&[]).await.unwrap(), link(&members[0]).await);
    let admin = Browser::admin(&volunteer).await;
    let form = admin.form("/groups/follow", &[("link", link.as_str()), ("preview", "yes")]).await;
    assert!(form.text().await.unwrap().contains("any node can fetch them"));
    let wrong = admin.form("/groups/follow", &[("link", link.as_str()), ("keep_gb", "-1")]).await;
    assert_eq!(wrong.status(), StatusCode::BAD_REQUEST);
    admin.form("/groups/follow", &[("link", link.as_str()), ("keep_gb", "0.5")]).await;
    until_stored(&volunteer, 2, "complete").await;
    assert_eq!(stored(&volunteer, &["sm1", "sm2", "sm3"]).await, ["sm1", "sm3"]);
    assert_ne!(storage_state(&volunteer, &upload.path).await, "whole");

    let manifest = volunteer.get_as_admin(&path("sm1")).await.unwrap()["manifest"].take();
    let original = format!("/media/{}/original/0", manifest.as_str().unwrap());
    assert_eq!(Browser::visitor(&volunteer).get(&original).await.status(), StatusCode::OK);
    moderate(&members[0], "sm1", "take-down").await;
    let is_withheld = async || Ok(offer(&volunteer).await["withheld"] == 1);
    volunteer.until("the volunteer shows the takedown", is_withheld).await.unwrap();
    assert!(Browser::visitor(&volunteer).get(&original).await.status().is_client_error());
    assert!(admin.get("/friends").await.text().await.unwrap().contains("no longer serves"));
    let holders = members[1].get_as_admin(&format!("{}/who", path("sm1"))).await.unwrap();
    assert!(!holders.to_string().contains(&volunteer.id().await.unwrap()), "{holders}");

    volunteer.cli_json(&["group", "follow", GROUP, "--keep", "1GB", "--uploads", "yes"]).await.unwrap();
    until_copied(&members[0], &volunteer, &upload.path).await;
    let files = || {
        horahora_testnet::stored::files_in(volunteer.data())
            .into_iter()
            .map(|file| file.display().to_string())
    };
    assert!(files().any(|file| file.contains("wedding")));
    members[0].cli_json(&["audience", &upload.id, "--household"]).await.unwrap();
    members[0].cli_json(&["audience", "niconico:sm3", "--household"]).await.unwrap();
    let are_gone = async || {
        Ok(!files().any(|file| file.contains("wedding") || file.contains("Video sm3"))
            && volunteer.get_as_admin(&upload.path).await.is_err()
            && volunteer.get_as_admin(&path("sm3")).await.is_err())
    };
    volunteer.until("the volunteer has deleted both copies", are_gone).await.unwrap();

    let own = members[1]
        .post(&format!("/api/v1/groups/{}/keep", group_id(&volunteer).await), &json!({ "keep_bytes": 1 }))
        .await;
    assert_eq!(own.unwrap().json::<Value>().await.unwrap()["code"], "cannot-volunteer");
}

#[tokio::test]
async fn volunteered_copies_give_way_and_a_last_copy_waits_for_the_admin() {
    let members = group_of_two().await;
    import(&members[0], &["sm1"]).await;
    import(&members[1], &["sm2"]).await;
    let volunteer = Node::start(&[]).await.unwrap();
    volunteer.cli_json(&["group", "follow", &link(&members[0]).await, "--keep", "1GB"]).await.unwrap();
    until_stored(&volunteer, 2, "complete").await;
    until_idle(&volunteer).await.unwrap();
    // The remaining member would otherwise recover the video from the volunteer.
    members[0].cli_json(&["pause", "2"]).await.unwrap();
    members[1].cli_json(&["group", "leave", GROUP, "--force"]).await.unwrap();
    let has_left = async || Ok(volunteer.group(GROUP).await?["members"] == 1);
    volunteer.until("the other holder has left", has_left).await.unwrap();

    volunteer.cli_json(&["config", "set", "keep_free_mb", "1000000000"]).await.unwrap();
    let asks = async || {
        let page = Browser::admin(&volunteer).await.get("/overview").await.text().await?;
        Ok(page.contains("Delete last known copies") && stored(&volunteer, &["sm1", "sm2"]).await == ["sm2"])
    };
    volunteer.until("one copy has given way, and Overview asks about the other", asks).await.unwrap();
}

fn path(id: &str) -> String {
    format!("/api/v1/videos/niconico%3A{id}")
}

async fn import(node: &Node, ids: &[&str]) {
    let (dir, titles) =
        (tempfile::tempdir().unwrap(), ids.iter().map(|id| format!("Video {id}")).collect::<Vec<_>>());
    let videos: Vec<(&str, &str, &[&str])> =
        ids.iter().zip(&titles).map(|(id, title)| (*id, title.as_str(), &[][..])).collect();
    write_audio_folder(dir.path(), &videos).await;
    import_folder(node, dir.path(), Some(GROUP)).await;
    for id in ids {
        until_listed(node, id).await;
    }
    until_idle(node).await.unwrap();
}

async fn until_listed(node: &Node, id: &str) {
    let is_listed = async || Ok(node.get_as_admin(&path(id)).await?["manifest"].is_string());
    node.until("the video is listed", is_listed).await.unwrap();
}

async fn reported_bytes(node: &Node, id: &str) -> u64 {
    let cid = node.get_as_admin(&path(id)).await.unwrap()["manifest"].as_str().unwrap().parse().unwrap();
    let block = std::fs::read(crate::support::storage::blob_path(node, &cid)).unwrap();
    horahora_protocol::manifest::Manifest::decode(&block).unwrap().blobs().iter().map(|blob| blob.bytes).sum()
}

async fn moderate(node: &Node, id: &str, action: &str) {
    let measure = json!({ "kind": "video", "id": format!("niconico:{id}"), "action": action, "reason": "A test", "tell": true });
    assert!(node.post("/api/v1/measures", &measure).await.unwrap().status().is_success());
}

async fn link(member: &Node) -> String {
    member.cli_json(&["group", "link", GROUP]).await.unwrap()["link"].as_str().unwrap().to_owned()
}

async fn group_id(node: &Node) -> String {
    node.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned()
}

async fn volunteers(node: &Node) -> Value {
    node.get_as_admin(&format!("/api/v1/groups/{}/volunteers", group_id(node).await)).await.unwrap()
}

async fn offer(node: &Node) -> Value {
    volunteers(node).await["own"].take()
}

async fn keep(node: &Node, bytes: u64) -> Value {
    node.cli_json(&["group", "follow", GROUP, "--keep", &format!("{bytes}B")]).await.unwrap()
}

async fn until_stored(node: &Node, videos: u64, state: &str) {
    let is_reached = async || {
        let own = offer(node).await;
        assert!(own["bytes"].as_u64() <= own["keep_bytes"].as_u64(), "{own}");
        anyhow::ensure!(own["videos"] == videos && own["state"] == state, "{own}");
        Ok(true)
    };
    node.until(&format!("the volunteer has {videos} videos and is {state}"), is_reached).await.unwrap();
}

async fn until_reported(member: &Node, videos: u64) {
    let is_reported = async || Ok(volunteers(member).await["videos"] == videos);
    member.until(&format!("volunteers report {videos} videos"), is_reported).await.unwrap();
}

async fn stored<'a>(node: &Node, ids: &[&'a str]) -> Vec<&'a str> {
    let mut found = Vec::new();
    for id in ids {
        found.extend((storage_state(node, &path(id)).await == "whole").then_some(*id));
    }
    found
}
