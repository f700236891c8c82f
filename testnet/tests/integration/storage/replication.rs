//! Copies for groups: they are stored on the right members, one is deleted only deliberately, and a lost node is restored.

use horahora_testnet::{
    cluster::{Node, binary, fixture},
    ports::fixed_address,
    stored::until_idle,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::{Browser, PASSWORD},
    groups::{GROUP, form_group, group_of_three, set_copies},
    home_nodes::{health, until_public},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    storage::{count_copies, storage_state},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";

#[tokio::test]
async fn deleted_video_is_not_shared_with_a_group() {
    fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &["sm1", "sm2"].map(|id| (id, id, &["YTPMV"] as &[&str]))).await;
    node.post("/api/v1/imports", &json!({ "dir": dir.path(), "group": "public" })).await.unwrap();
    let both = async || Ok(count_copies(std::slice::from_ref(&node), &["sm1", "sm2"]).await == [1; 2]);
    node.until("both videos are listed", both).await.unwrap();
    let deleted = async || {
        let delete = node.http_request(Method::DELETE, VIDEO).bearer_auth(node.token());
        let response = delete.json(&json!({ "reason": "no room", "last": true })).send().await?;
        Ok(response.status() == StatusCode::OK)
    };
    node.until("the video has no open jobs and is deleted", deleted).await.unwrap();
    node.cli_json(&["group", "create", GROUP, "--public", "--copies", "0"]).await.unwrap();
    assert_eq!(
        node.cli_json(&["group", "add-videos", GROUP]).await.unwrap(),
        json!({ "videos": 1, "requests": 0, "left_out": 0, "kept_subscriptions": 0 })
    );
}

#[tokio::test]
async fn blobs_from_a_shared_folder_are_one_copy_and_outlive_the_other_node() {
    fixture().await.unwrap();
    let first = Node::start(&["--encoders", "0"]).await.unwrap();
    let shared = first.data().join("blobs").display().to_string();
    let mut nodes = vec![first, Node::start(&["--encoders", "0", "--shared-blobs", &shared]).await.unwrap()];
    form_group(&nodes).await;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &["YTPMV"])]).await;
    import_folder(&nodes[0], dir.path(), Some(GROUP)).await;
    let made = nodes[0].get_as_admin(VIDEO).await.unwrap();
    nodes[1].lists(&made).await.unwrap();
    let response = nodes[1].post(&format!("{VIDEO}/keep"), &json!({})).await.unwrap();
    assert_eq!(response.status(), StatusCode::ACCEPTED);
    let whole = async || Ok(storage_state(&nodes[1], VIDEO).await == "whole");
    nodes[1].until("the video has arrived", whole).await.unwrap();
    let from = nodes[1].get_as_admin("/api/v1/nodes").await.unwrap();
    assert_eq!(from["items"][0]["bytes_in"], 0, "nothing was fetched: {from}");
    let warns = async || Ok(health(&nodes[0], "Shared storage").await == "warn");
    nodes[0].until("the node has learnt of the hard links", warns).await.unwrap();
    let delete = async |last: bool| {
        let request = nodes[0].http_request(Method::DELETE, VIDEO).bearer_auth(nodes[0].token());
        Ok::<_, anyhow::Error>(
            request.json(&json!({ "reason": "no room", "last": last })).send().await?.status().is_success(),
        )
    };
    assert!(!delete(false).await.unwrap(), "hard links are no second copy");
    nodes[0].until("the video has no open jobs and is deleted", async || delete(true).await).await.unwrap();
    nodes[0].stop().await.unwrap();
    assert!(nodes[1].play_through(&made).await.unwrap() > 1_000, "without the node whose folder it was");
}

#[tokio::test]
async fn last_copy_needs_confirmation_and_a_backup_restores_a_lost_node() {
    let mut nodes = group_of_three(&[]).await;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(
        dir.path(),
        &[("sm1", "Kettle Symphony", &["YTPMV"]), ("sm2", "Kettle Minor", &["YTPMV"])],
    )
    .await;
    import_folder(&nodes[0], dir.path(), Some(GROUP)).await;
    let made = async || Ok(count_copies(&nodes, &["sm1", "sm2"]).await == [1, 1]);
    nodes[0].until("both videos are listed", made).await.unwrap();
    let operator = Browser::admin(&nodes[0]).await;
    let form = [("reason", "a mistake")];
    let refused = operator.form("/watch/niconico%3Asm2/delete", &form).await;
    assert_eq!(refused.status(), StatusCode::CONFLICT, "nobody else has it");
    let sure = [("reason", "a mistake"), ("last", "1")];
    assert_eq!(operator.form("/watch/niconico%3Asm2/delete", &sure).await.status(), StatusCode::SEE_OTHER);
    let page = operator.get("/watch/niconico%3Asm2").await.html().await;
    assert!(page.contains("Deleted from this node by") && page.contains("a mistake"), "{page}");
    assert_eq!(count_copies(&nodes, &["sm1", "sm2"]).await, [1, 0]);
    set_copies(&nodes[0], 2).await;
    let there = async || Ok(count_copies(&nodes, &["sm1"]).await == [3]);
    nodes[1].until("all members keep the other one", there).await.unwrap();

    let response = Browser::invited(&nodes[0], "ada", "viewer").await;
    let comment = json!({ "text": "see you on the other side" });
    let path = format!("{VIDEO}/comments");
    assert_eq!(response.send(Method::POST, &path, &comment).await.status(), StatusCode::CREATED);
    let folder = tempfile::tempdir().unwrap();
    let backup = folder.path().join("attic.tar.gz");
    nodes[0].cli_json(&["backup", backup.to_str().unwrap()]).await.unwrap();
    let id = nodes[0].id().await.unwrap();
    drop(nodes.remove(0));

    let new = folder.path().join("new");
    let restore = async |dir: &std::path::Path, file: &std::path::Path| {
        let mut program = tokio::process::Command::new(binary().unwrap());
        program.arg("--data-dir").arg(dir).arg("restore").arg(file).output().await.unwrap()
    };
    std::fs::write(folder.path().join("half"), &std::fs::read(&backup).unwrap()[..2_000]).unwrap();
    assert!(!restore(&new, &folder.path().join("half")).await.status.success());
    let done = restore(&new, &backup).await;
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    assert!(!restore(&new, &backup).await.status.success(), "a backup never overwrites a node");
    let peer = nodes[0].address().await.unwrap();
    let address = fixed_address().unwrap();
    let options = ["--name", "attic", "--encoders", "0", "--listen", &address, "--peer", &peer];
    let again = Node::start_in(&new, &options).await.unwrap();
    assert_eq!(again.id().await.unwrap(), id, "the same node");
    again
        .until("the restored node stores its video", async || {
            Ok(storage_state(&again, VIDEO).await == "whole")
        })
        .await
        .unwrap();
    let video = again.get_as_admin(VIDEO).await.unwrap();
    until_public(&again).await;
    assert!(again.play_through(&video).await.unwrap() > 0);
    let comments = again.get_as_admin(&path).await.unwrap();
    assert_eq!(comments["items"][0]["text"], "see you on the other side");
    let ada = json!({ "name": "ada", "password": PASSWORD });
    let entered = again.http_request(Method::POST, "/api/v1/session").json(&ada).send().await.unwrap();
    assert_eq!(entered.status(), StatusCode::OK, "people log in as before");
    assert_eq!(
        storage_state(&again, "/api/v1/videos/niconico%3Asm2").await,
        "none",
        "what was deleted stays so"
    );
}

#[tokio::test]
async fn admin_previews_the_size_of_copies_and_low_disks_drop_surplus_ones() {
    let mut nodes = group_of_three(&[]).await;
    let videos = ["sm1", "sm2"];
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &videos.map(|id| (id, id, &["YTPMV"] as &[&str]))).await;
    import_folder(&nodes[0], dir.path(), Some(GROUP)).await;
    let made = async || Ok(count_copies(&nodes, &videos).await == [1; 2]);
    nodes[0].until("all videos are listed", made).await.unwrap();
    let group = nodes[0].group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
    let outlook = async |copies: u32| {
        nodes[0].get_as_admin(&format!("/api/v1/groups/{group}/outlook?copies={copies}")).await.unwrap()
    };
    let count = |outlook: &Value| -> u64 {
        outlook["fetched"].as_array().unwrap().iter().map(|part| part["videos"].as_u64().unwrap()).sum()
    };
    let is_announced = async || {
        let all = outlook(2).await;
        Ok((count(&all), &all["lacking"], &all["videos"]) == (4, &json!(0), &json!(2)))
    };
    nodes[0].until("two members would fetch both videos", is_announced).await.unwrap();
    assert_eq!((count(&outlook(1).await), count(&outlook(0).await)), (2, 0));
    assert_eq!(outlook(5).await["lacking"], 2, "there are three nodes");
    let operator = Browser::admin(&nodes[0]).await;
    let form = [("group", group.as_str()), ("total_copies", "3"), ("do", "outlook")];
    let page = operator.form("/moderate", &form).await.html().await;
    assert!(page.contains("barn would download 2 videos") && page.contains("1 min at 10 MB/s"), "{page}");
    assert_eq!(count_copies(&nodes, &videos).await, [1; 2], "a preview changes nothing");

    set_copies(&nodes[0], 2).await;
    let there = async || Ok(count_copies(&nodes, &videos).await == [3; 2]);
    nodes[0].until("every node stores all videos", there).await.unwrap();
    nodes[1].cli_json(&["keep", "niconico:sm1", "--wait"]).await.unwrap();
    // Without space, an interrupted job would wait for good, and its video could not be deleted.
    for node in &nodes[1..] {
        until_idle(node).await.unwrap();
    }
    set_copies(&nodes[0], 1).await;
    for (node, name) in nodes[1..].iter_mut().zip(["barn", "cellar"]) {
        node.stop().await.unwrap();
        // This is more than any disk has, so the node's space is now low.
        node.set_options(&["--name", name, "--encoders", "0", "--keep-free-mb", "1000000000"]);
        node.restart().await.unwrap();
    }
    let gone = async || Ok(count_copies(&nodes, &videos[1..]).await == [2]);
    nodes[0].until("exactly one surplus copy is deleted", gone).await.unwrap();
    assert_eq!(storage_state(&nodes[1], VIDEO).await, "whole", "somebody wants it kept there");
    assert_eq!(storage_state(&nodes[0], VIDEO).await, "whole", "who archived it keeps it");
    for node in &nodes {
        let verified = node.post("/api/v1/verify", &json!({})).await.unwrap().json::<Value>().await.unwrap();
        assert_eq!(verified["problems"], json!([]));
    }
}

#[tokio::test]
async fn tagged_or_upvoted_videos_get_more_copies() {
    let nodes = group_of_three(&[]).await;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(
        dir.path(),
        &[("sm1", "Kettle Symphony", &["YTPMV"]), ("sm2", "Kettle Minor", &["音ＭＡＤ"])],
    )
    .await;
    import_folder(&nodes[0], dir.path(), Some(GROUP)).await;
    let made = async || Ok(count_copies(&nodes, &["sm1", "sm2"]).await == [1, 1]);
    nodes[0].until("both videos are listed", made).await.unwrap();
    let output = nodes[0].cli_json(&["group", "policy", GROUP, "--except", "2 tag:音mad"]).await.unwrap();
    assert_eq!((&output["copies"], &output["exceptions"]), (&json!(0), &json!(["2 tag:音mad"])));
    let there = async || Ok(count_copies(&nodes, &["sm2"]).await == [3]);
    nodes[0].until("every node stores the tagged video", there).await.unwrap();
    assert_eq!(count_copies(&nodes, &["sm1"]).await, [1], "nobody has to keep the other one");
    let known = async || {
        let why = nodes[2].get_as_admin("/api/v1/videos/niconico%3Asm2").await?["why"].clone();
        Ok(why == "The group keeps 3 copies. One of them is here.")
    };
    nodes[2].until("the page says why", known).await.unwrap();
    let rules = ["group", "policy", GROUP, "--except", "2 tag:音mad", "--except", "1 votes:1"];
    nodes[0].cli_json(&rules).await.unwrap();
    let ada = Browser::invited(&nodes[2], "ada", "viewer").await;
    let voted = ada.send(Method::POST, &format!("{VIDEO}/vote"), &json!({ "vote": "up" })).await;
    assert!(voted.status().is_success(), "{}", voted.text().await.unwrap());
    // Both other nodes can create a copy at the same time, before either reports its own.
    let liked = async || Ok(count_copies(&nodes, &["sm1"]).await[0] >= 2);
    nodes[0].until("the upvoted video has one more copy", liked).await.unwrap();
    let group = nodes[0].group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
    let operator = Browser::admin(&nodes[0]).await;
    let form = [("group", group.as_str()), ("do", "rules"), ("approve", "never"), ("show", "never")];
    let typed = [("needed", "1"), ("total_copies", "1"), ("exceptions", "3 tag:x\nmany of them")];
    let wrong = operator.form("/moderate", &[&form[..], &typed].concat()).await;
    assert_eq!(wrong.status(), StatusCode::BAD_REQUEST);
    let page = wrong.html().await;
    assert!(
        page.contains("“many of them” is not a valid exception") && page.contains("3 tag:x\nmany"),
        "{page}"
    );
}

#[tokio::test]
async fn health_report_shows_the_state_of_the_node() {
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let health = node.get_as_admin("/api/v1/health").await.unwrap();
    let titles: Vec<_> =
        health["findings"].as_array().unwrap().iter().map(|one| one["title"].as_str().unwrap()).collect();
    // The check of the bucket comes last, if there is one.
    let first =
        ["Disk", "What is on it", "Tools", "Other nodes", "Clock", "Copies", "Backup", "From outside"];
    assert_eq!(titles[..8], first);
    let operator = Browser::admin(&node).await;
    let page = operator.get("/overview").await.html().await;
    assert!(
        page.contains("No other node is connected") && page.contains("<path class=\"c0\" d=\"M0.0"),
        "{page}"
    );
    let output = node.cli_json(&["doctor"]).await.unwrap();
    assert_eq!(output["findings"][0]["title"], "Disk");
    let moderator = Browser::invited(&node, "mod", "moderator").await;
    for path in ["/settings", "/api/v1/health", "/api/v1/backup"] {
        assert_eq!(moderator.get(path).await.status(), StatusCode::FORBIDDEN, "{path}");
    }
}
