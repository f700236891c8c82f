//! A node's decisions are kept like copies, and a restore is the union of all sources.

use std::fs;

use horahora_testnet::{
    cluster::{Node, fixture},
    ports::fixed_address,
    s3,
    stored::until_idle,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use super::{
    GROUP, pair,
    restore::{STATUS, assert_restored, copy_folder, delete, import, restore, sees, summary},
    save_phrase, start, wait_for_safety, wait_until_safe,
};
use crate::support::{
    client::{Browser, PASSWORD},
    home_nodes::join,
    html::ReadHtml,
    storage::{lose_and_restore, lose_data, restore_from_peer, restore_with, until_sent},
};

async fn can_log_in(node: &Node, name: &str) -> bool {
    let login = json!({ "name": name, "password": PASSWORD });
    Browser::visitor(node).send(Method::POST, "/api/v1/session", &login).await.status().is_success()
}

async fn delete_account(node: &Node, name: &str) {
    let people = node.get_as_admin("/api/v1/people").await.unwrap();
    let person = people["items"].as_array().unwrap().iter().find(|person| person["name"] == name).unwrap();
    let request =
        node.http_request(Method::DELETE, &format!("/api/v1/people/{}", person["id"].as_str().unwrap()));
    request.bearer_auth(node.token()).send().await.unwrap().error_for_status().unwrap();
}

async fn hide(node: &Node, path: &str) {
    let reason = json!({ "reason": "Not for children" });
    node.post(&format!("{path}/hidden"), &reason).await.unwrap().error_for_status().unwrap();
}

#[tokio::test]
async fn overview_counts_unsent_changes_and_a_hidden_video_is_not_safe_before_they_arrive() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (owner, mut friend) = pair(&fixture).await;
    save_phrase(&owner).await;
    let diary = import(&owner, &fixture, dir.path(), "diary", &["--household"]).await;
    import(&owner, &fixture, dir.path(), "beach", &["--household"]).await;
    wait_until_safe(&owner, 2).await;
    friend.stop().await.unwrap();

    hide(&owner, &diary.path).await;
    let is_one_unsafe = |safety: &Value| safety["states"][3]["videos"] == 1 && safety["unsent_changes"] != 0;
    wait_for_safety(&owner, "only the hidden video stops counting", is_one_unsafe).await;
    let admin = Browser::admin(&owner).await;
    assert!(admin.get("/overview").await.html().await.contains("not at another member yet"));
    friend.restart().await.unwrap();
    wait_until_safe(&owner, 2).await;
    until_sent(&owner).await;
    assert!(!admin.get("/overview").await.html().await.contains("not at another member yet"));
}

#[tokio::test]
async fn encrypted_copies_alone_restore_the_node_from_a_new_address_and_a_deletion_can_be_undone() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, mut friend) = pair(&fixture).await;
    let phrase = save_phrase(&owner).await;
    Browser::invited(&owner, "ada", "viewer").await;
    let beach = import(&owner, &fixture, dir.path(), "beach", &["--household"]).await;
    let mistake = import(&owner, &fixture, dir.path(), "mistake", &["--household"]).await;
    wait_until_safe(&owner, 2).await;
    delete(&owner, &friend, &mistake).await;
    // A later video is safe only after the log has reached the friend's folder.
    let diary = import(&owner, &fixture, dir.path(), "diary", &["--only-me"]).await;
    wait_until_safe(&owner, 2).await;
    owner.kill().await.unwrap();
    lose_data(&owner);
    drop(dir);

    friend.stop().await.unwrap();
    fs::remove_dir_all(friend.data().join("deposits")).unwrap();
    for node in [&mut friend, &mut owner] {
        node.replace_option("--listen", &fixed_address().unwrap());
    }
    friend.restart().await.unwrap();
    let (is_restored, output) = restore_from_peer(&owner, &friend.address().await.unwrap(), &phrase).await;
    assert!(is_restored, "{output}");
    owner.restart().await.unwrap();
    assert!(can_log_in(&owner, "ada").await);
    assert_eq!(summary(&owner).await, [2, 1, 0]);
    assert_restored(&owner, &fixture, &beach, "beach").await;
    assert_restored(&owner, &fixture, &diary, "diary").await;

    owner.cli_json(&["encrypted", "undo", &mistake.id]).await.unwrap();
    let is_back = async || Ok(owner.get_as_admin(&mistake.path).await?["held"] == "whole");
    owner.until("the deleted video is back", is_back).await.unwrap();
    wait_until_safe(&owner, 3).await;
}

#[tokio::test]
async fn a_video_that_was_taken_back_returns_with_its_comment_and_revisions() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, friend) = pair(&fixture).await;
    save_phrase(&owner).await;
    let beach = import(&owner, &fixture, dir.path(), "beach", &["--group", GROUP]).await;
    let comments = format!("{}/comments", beach.path);
    let ada = Browser::invited(&owner, "ada", "trusted").await;
    ada.send(Method::POST, &comments, &json!({ "text": "Sunny" })).await.error_for_status().unwrap();
    let title = json!({ "title": "Beach day" });
    owner.post(&format!("{}/details", beach.path), &title).await.unwrap().error_for_status().unwrap();
    wait_until_safe(&owner, 1).await;
    owner.cli_json(&["audience", &beach.id, "--household"]).await.unwrap();
    until_idle(&owner).await.unwrap();
    wait_until_safe(&owner, 1).await;
    until_sent(&owner).await;
    let revisions = async |owner: &Node| {
        owner.get_as_admin(&beach.path).await.unwrap()["captures"][0]["revisions"].take()
    };
    let before = revisions(&owner).await;

    lose_and_restore(&mut owner, &friend).await;
    owner.restart().await.unwrap();
    assert_eq!(owner.get_as_admin(&comments).await.unwrap()["items"][0]["text"], "Sunny");
    assert_eq!(revisions(&owner).await, before);
    assert!(before.as_array().unwrap().len() > 1);
}

#[tokio::test]
async fn a_backup_file_from_before_the_invitation_gives_way_to_later_decisions() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, mut friend) = tokio::join!(start(&fixture, "attic"), start(&fixture, "barn"));
    let (files, backup) = (dir.path().join("files"), dir.path().join("backup"));
    let backup = backup.to_str().unwrap();
    let diary = import(&owner, &fixture, &files, "diary", &["--household"]).await;
    Browser::invited(&owner, "former", "viewer").await;
    let ended_login = Browser::invited(&owner, "ada", "admin").await.cookie;
    let logged_out = Browser::invited(&owner, "bea", "admin").await.cookie;
    owner.cli_json(&["backup", backup]).await.unwrap();

    let leaving = Browser::with(&owner, logged_out.clone());
    leaving.form("/logout", &[]).await;
    assert!(!sees(&leaving, "/api/v1/settings").await);
    owner.cli_json(&["group", "create", GROUP, "--private"]).await.unwrap();
    join(&friend, &owner).await;
    save_phrase(&owner).await;
    let beach = import(&owner, &fixture, &files, "beach", &["--household"]).await;
    hide(&owner, &diary.path).await;
    delete_account(&owner, "former").await;
    let password = json!({ "old": PASSWORD, "new": "another horse battery" });
    let changed = Browser::with(&owner, ended_login.clone())
        .send(Method::POST, "/api/v1/account/password", &password)
        .await;
    assert!(changed.status().is_success());
    Browser::invited(&owner, "later", "viewer").await;
    wait_until_safe(&owner, 2).await;
    until_sent(&owner).await;
    owner.stop().await.unwrap();
    fs::remove_dir_all(&files).unwrap();
    let assert_union = async |owner: &Node| {
        let is_back = async || Ok(owner.get_as_admin(&beach.path).await?["held"] == "whole");
        owner.until("the later video is back", is_back).await.unwrap();
        // A bucket returns the video before the friend returns the decisions.
        let has_account =
            async || Ok(owner.get_as_admin("/api/v1/people").await?.to_string().contains("\"later\""));
        owner.until("the later account is back", has_account).await.unwrap();
        assert_eq!([can_log_in(owner, "former").await, can_log_in(owner, "later").await], [false, true]);
        for cookie in [&ended_login, &logged_out] {
            assert!(!sees(&Browser::with(owner, cookie.clone()), "/api/v1/settings").await);
        }
        let child = Browser::invited(owner, &format!("child{}", owner.pid().unwrap()), "viewer").await;
        assert_eq!([sees(&child, &diary.path).await, sees(&child, &beach.path).await], [false, true]);
    };

    // The second source is the surviving `blobs` folder.
    if !s3::is_for_all() {
        friend.stop().await.unwrap();
        let (blobs, aside) = (owner.data().join("blobs"), dir.path().join("blobs"));
        fs::rename(&blobs, &aside).unwrap();
        lose_data(&owner);
        fs::rename(&aside, &blobs).unwrap();
        owner.cli_json(&["restore", backup]).await.unwrap();
        owner.restart().await.unwrap();
        assert_union(&owner).await;
        owner.stop().await.unwrap();
        friend.restart().await.unwrap();
    }

    // The second source is the friend.
    lose_data(&owner);
    owner.cli_json(&["restore", backup]).await.unwrap();
    owner.restart().await.unwrap();
    owner.cli(&["nodes", "--add", &friend.address().await.unwrap()]).await.unwrap();
    assert_union(&owner).await;
    assert_restored(&owner, &fixture, &diary, "diary").await;
    wait_until_safe(&owner, 2).await;
}

#[tokio::test]
async fn a_frozen_key_restores_nothing_and_its_wider_audience_does_not_reach_the_heir() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut stolen, friend) = pair(&fixture).await;
    let (phrase, id) = (save_phrase(&stolen).await, stolen.id().await.unwrap());
    let diary = import(&stolen, &fixture, dir.path(), "diary", &["--only-me"]).await;
    let beach = import(&stolen, &fixture, dir.path(), "beach", &["--household"]).await;
    wait_until_safe(&stolen, 2).await;
    stolen.cli_json(&["audience", &diary.id, "--household"]).await.unwrap();
    Browser::invited(&stolen, "thief", "admin").await;
    until_sent(&stolen).await;

    friend
        .post(STATUS, &json!({ "action": "freeze", "node": id }))
        .await
        .unwrap()
        .error_for_status()
        .unwrap();
    assert!(!stolen.cli(&["backup"]).await.unwrap().status.success(), "it replaces nothing");
    stolen.kill().await.unwrap();
    lose_data(&stolen);
    let (is_restored, output) = restore_from_peer(&stolen, &friend.address().await.unwrap(), &phrase).await;
    assert!(!is_restored && output.contains("frozen"), "{output}");

    let heir = start(&fixture, "heir").await;
    heir.cli_json(&["group", "create", "Again", "--private"]).await.unwrap();
    join(&friend, &heir).await;
    let release = json!({ "action": "release", "node": id, "to": heir.id().await.unwrap() });
    assert_eq!(friend.post(STATUS, &release).await.unwrap().status(), StatusCode::OK);
    assert!(restore(&heir, &phrase, &[]).await.status.success());
    assert_eq!(summary(&heir).await, [2, 0, 0]);
    let child = Browser::invited(&heir, "child", "viewer").await;
    assert_eq!([sees(&child, &diary.path).await, sees(&child, &beach.path).await], [false, true]);
    assert!(!can_log_in(&heir, "thief").await);
}

#[tokio::test]
async fn a_freeze_or_later_decisions_at_a_second_friend_are_not_overlooked() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let ((mut owner, barn), mut cellar) = tokio::join!(pair(&fixture), start(&fixture, "cellar"));
    join(&cellar, &owner).await;
    let (phrase, id) = (save_phrase(&owner).await, owner.id().await.unwrap());
    import(&owner, &fixture, dir.path(), "beach", &["--household"]).await;
    wait_until_safe(&owner, 1).await;
    let backup = dir.path().join("backup");
    owner.cli_json(&["backup", backup.to_str().unwrap()]).await.unwrap();
    let change = async |friend: &Node, action: &str| {
        friend
            .post(STATUS, &json!({ "action": action, "node": id }))
            .await
            .unwrap()
            .error_for_status()
            .unwrap();
    };
    change(&cellar, "freeze").await;
    Browser::invited(&owner, "thief", "admin").await;
    until_sent(&owner).await;
    owner.kill().await.unwrap();

    lose_data(&owner);
    let (is_restored, output) = restore_from_peer(&owner, &barn.address().await.unwrap(), &phrase).await;
    assert!(!is_restored && output.contains("frozen"), "{output}");
    lose_data(&owner);
    owner.cli_json(&["restore", backup.to_str().unwrap()]).await.unwrap();
    owner.restart().await.unwrap();
    owner
        .until("the freeze is noticed", async || Ok(owner.log().contains("has frozen the key")))
        .await
        .unwrap();
    assert!(!can_log_in(&owner, "thief").await);
    owner.stop().await.unwrap();

    change(&cellar, "unfreeze").await;
    cellar.stop().await.unwrap();
    lose_data(&owner);
    assert!(restore_from_peer(&owner, &barn.address().await.unwrap(), &phrase).await.0);
    owner.restart().await.unwrap();
    let admin = Browser::admin(&owner).await;
    let waits =
        async || Ok(admin.get("/friends/encrypted").await.html().await.contains("later changes: cellar"));
    owner.until("the second friend is awaited", waits).await.unwrap();
    assert!(!admin.get("/friends/encrypted").await.html().await.contains("The restore is complete"));
}

#[tokio::test]
async fn an_older_copy_of_the_blobs_returns_a_deleted_video_as_only_me_and_undoes_no_settings() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, friend) = pair(&fixture).await;
    save_phrase(&owner).await;
    let mistake = import(&owner, &fixture, dir.path(), "mistake", &["--household"]).await;
    import(&owner, &fixture, dir.path(), "beach", &["--household"]).await;
    wait_until_safe(&owner, 2).await;
    owner.stop().await.unwrap();
    let blobs = owner.data().join("blobs");
    let older = copy_folder(&blobs, &dir.path().join("older"));
    owner.restart().await.unwrap();
    delete(&owner, &friend, &mistake).await;
    fs::write(owner.data().join("config.toml"), "mirror_gb = 77\n").unwrap();

    lose_and_restore(&mut owner, &friend).await;
    let settings = || fs::read_to_string(blobs.with_file_name("config.toml")).unwrap();
    assert!(settings().contains("77"), "an edited file counts as an unsent change");
    owner.cli_json(&["config", "set", "total_gb", "33"]).await.unwrap();
    copy_folder(&older, &blobs);
    owner.restart().await.unwrap();
    let is_hidden = async || Ok(owner.get_as_admin(&mistake.path).await?["visibility"] == "me");
    owner.until("the last copy is kept as Only me", is_hidden).await.unwrap();
    wait_until_safe(&owner, 2).await;

    owner.stop().await.unwrap();
    fs::remove_dir_all(owner.data().join("db")).unwrap();
    owner.cli_json(&["config", "set", "mirror_gb", "55"]).await.unwrap();
    owner.cli_json(&["rebuild"]).await.unwrap();
    assert!(settings().contains("33") && settings().contains("55"), "{}", settings());
}

#[tokio::test]
async fn a_former_friend_does_not_prevent_a_restore_from_a_carried_folder_or_a_present_friend() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let ((former, mut owner), mut friend) = tokio::join!(pair(&fixture), start(&fixture, "cellar"));
    let (phrase, id) = (save_phrase(&owner).await, owner.id().await.unwrap());
    let has_log =
        async || Ok(former.get_as_admin(STATUS).await?["for_friends"][0]["bytes"].as_u64() > Some(0));
    former.until("it stores the log", has_log).await.unwrap();
    former.cli_json(&["group", "remove", &id, "--group", GROUP, "--force"]).await.unwrap();
    friend.cli_json(&["group", "create", "Again", "--private"]).await.unwrap();
    join(&owner, &friend).await;
    let beach = import(&owner, &fixture, &dir.path().join("files"), "beach", &["--household"]).await;
    wait_until_safe(&owner, 1).await;
    fs::remove_dir_all(dir.path().join("files")).unwrap();
    lose_and_restore(&mut owner, &friend).await;

    friend.stop().await.unwrap();
    lose_data(&owner);
    let folder = friend.data().join("blobs/encrypted").join(&id);
    let (is_restored, output) = restore_with(&owner, &[folder.to_str().unwrap()], &phrase).await;
    assert!(is_restored, "{output}");
    owner.restart().await.unwrap();
    assert_restored(&owner, &fixture, &beach, "beach").await;
}
