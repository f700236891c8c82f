//! A member below the earliest supported release counts as offline, loses nothing, and still helps in a restore.

use std::{fs, os::unix::fs::FileExt as _, process::Command};

use horahora_testnet::cluster::{Node, binary, fixture};
use reqwest::{Method, StatusCode};
use serde_json::Value;

use crate::{
    storage::encrypted::{GROUP, pair, save_phrase, wait_until_safe},
    support::{
        client::Browser,
        home_nodes::{Clip, health},
        repository::run,
        storage::{lose_data, restore_from_peer, storage_state},
    },
};

#[tokio::test]
async fn an_outdated_member_is_offline_but_helps_in_a_restore() {
    let fixture = fixture().await.unwrap();
    let (mut owner, mut friend) = pair(&fixture).await;
    let phrase = save_phrase(&owner).await;
    let household = Clip::import(&owner, &fixture, "Birthday", &["--household"]).await;
    let shared = Clip::import(&owner, &fixture, "Picnic", &["--group", GROUP]).await;
    wait_until_safe(&owner, 2).await;
    shared.until(&friend, "held", "whole").await;

    friend.stop().await.unwrap();
    install_outdated_program(&friend);
    friend.restart().await.unwrap();
    until_upgrade_needed(&owner, true).await;
    let member = other_member(&owner).await;
    assert!(member["upgrade_needed"] == true && member["connected"] == false, "{member}");
    assert_eq!(owner.get_as_admin("/api/v1/node").await.unwrap()["connected"], 0);
    let admin = Browser::admin(&owner).await;
    for page in ["/friends", "/friends/connections", "/overview"] {
        assert!(admin.get(page).await.text().await.unwrap().contains("Upgrade needed"), "{page}");
    }
    assert!(
        String::from_utf8(owner.cli(&["doctor"]).await.unwrap().stdout).unwrap().contains("Upgrade needed")
    );
    let audit =
        owner.http_request(Method::POST, &format!("/api/v1/nodes/{}/audit", friend.id().await.unwrap()));
    assert_eq!(audit.bearer_auth(owner.token()).send().await.unwrap().status(), StatusCode::CONFLICT);

    owner.kill().await.unwrap();
    lose_data(&owner);
    let (is_restored, output) = restore_from_peer(&owner, &friend.address().await.unwrap(), &phrase).await;
    assert!(is_restored, "{output}");
    owner.restart().await.unwrap();
    for clip in [&household, &shared] {
        let is_back = async || Ok(owner.get_as_admin(&clip.path).await?["held"] == "whole");
        owner.until("the video is back from the outdated friend", is_back).await.unwrap();
    }
    until_upgrade_needed(&owner, true).await;
    let later = Clip::import(&owner, &fixture, "Wedding", &["--group", GROUP]).await;
    assert_eq!(storage_state(&friend, &shared.path).await, "whole");
    assert!(friend.get_as_admin(&later.path).await.is_err(), "an outdated member gets no entries");

    friend.stop().await.unwrap();
    fs::remove_file(friend.data().join("horahora")).unwrap();
    friend.restart().await.unwrap();
    until_upgrade_needed(&owner, false).await;
    later.until(&friend, "held", "whole").await;
    assert_eq!(other_member(&owner).await["connected"], true);
}

/// Gives a node a copy of the program that reports the release 0.3.0.
fn install_outdated_program(node: &Node) {
    let (version, path) = (concat!("horahora/", env!("CARGO_PKG_VERSION")), node.data().join("horahora"));
    let outdated = format!("{:0<1$}", "horahora/0.3.0", version.len());
    fs::copy(binary().unwrap(), &path).unwrap();
    let places = run(Command::new("grep").env("LC_ALL", "C").args(["-Fabo", version]).arg(&path));
    let program = fs::File::options().write(true).open(path).unwrap();
    for line in places.lines() {
        program.write_all_at(outdated.as_bytes(), line.split(':').next().unwrap().parse().unwrap()).unwrap();
    }
}

async fn until_upgrade_needed(node: &Node, is_needed: bool) {
    let is_shown = async || Ok((health(node, "Upgrade needed").await == "warn") == is_needed);
    node.until(&format!("the need for an upgrade is {is_needed}"), is_shown).await.unwrap();
}

async fn other_member(node: &Node) -> Value {
    let group = node.group(GROUP).await.unwrap();
    let members =
        node.get_as_admin(&format!("/api/v1/groups/{}/members", group["id"].as_str().unwrap())).await;
    members.unwrap()[1].take()
}
