//! The restore of a public group's member, which has no friend with its log.

use horahora_storage::{db::Store, tables::RECHECKS};
use horahora_testnet::cluster::{Node, fixture};

use super::groups::until_members;
use crate::{
    storage::encrypted::{save_phrase, start, wait_for_safety, wait_until_safe},
    support::storage::{lose_and_restore, lose_data, until_sent},
};

const CLUB: &str = "Club";

async fn admit(admin: &Node, member: &Node) {
    let ticket = admin.cli_json(&["invite", "--group", CLUB]).await.unwrap()["ticket"].take();
    let join = ["join", "--links=yes", "--encrypted-copies", "no", ticket.as_str().unwrap()];
    member.cli_json(&join).await.unwrap();
}

async fn until_awaited_groups(node: &Node, count: u64) {
    wait_for_safety(node, &format!("{count} groups are awaited"), |safety| safety["awaited_groups"] == count)
        .await;
}

async fn restore_file(node: &mut Node, file: &str) {
    node.kill().await.unwrap();
    lose_data(node);
    node.cli_json(&["restore", file]).await.unwrap();
    node.restart().await.unwrap();
}

#[tokio::test]
async fn checks_for_changes_and_household_subscriptions_continue() {
    let fixture = fixture().await.unwrap();
    let (admin, mut member) = tokio::join!(start(&fixture, "attic"), start(&fixture, "barn"));
    admin.cli_json(&["group", "create", CLUB, "--public"]).await.unwrap();
    admit(&admin, &member).await;
    save_phrase(&member).await;
    let channel = |name: &str| format!("{}/fixtube/user/{name}", fixture.site());
    admin.cli_json(&["pause"]).await.unwrap();
    member.cli_json(&["follow", &channel("t_1"), "--all", "--group", CLUB]).await.unwrap();
    let is_stored = async || Ok(member.get_as_admin("/api/v1/videos").await?["items"][0]["held"] == "whole");
    member.until("the member has downloaded the video", is_stored).await.unwrap();
    admin.cli_json(&["resume"]).await.unwrap();
    member.cli_json(&["follow", &channel("m_2"), "--household"]).await.unwrap();
    wait_until_safe(&member, 1).await;

    lose_and_restore(&mut member, &admin).await;
    member.restart().await.unwrap();
    wait_until_safe(&member, 1).await;
    let is_followed =
        async || Ok(String::from_utf8_lossy(&member.cli(&["follow"]).await?.stdout).contains("m_2"));
    member.until("the subscription is back", is_followed).await.unwrap();

    // The planner runs daily and at each start.
    member.stop().await.unwrap();
    member.restart().await.unwrap();
    let is_planned = async || Ok(member.log().contains("planned the missing checks"));
    member.until("the check is planned", is_planned).await.unwrap();
    member.stop().await.unwrap();
    let store = Store::open(&member.data().join("db")).unwrap();
    assert_eq!(store.keys(&RECHECKS, None, usize::MAX).unwrap().len(), 1);
}

#[tokio::test]
async fn a_backup_file_from_before_the_join_returns_to_the_group() {
    let (fixture, disk) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (admin, mut member) = tokio::join!(start(&fixture, "attic"), start(&fixture, "barn"));
    let file = disk.path().join("backup").display().to_string();
    member.cli_json(&["backup", &file]).await.unwrap();
    admin.cli_json(&["group", "create", CLUB, "--public"]).await.unwrap();
    admit(&admin, &member).await;
    until_members(&member, CLUB, 2).await;
    until_sent(&member).await;

    restore_file(&mut member, &file).await;
    until_members(&member, CLUB, 2).await;
}

#[tokio::test]
async fn a_later_members_snapshot_ends_the_wait_for_a_vanished_member() {
    let (fixture, disk) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut admin, mut early, mut late) =
        tokio::join!(start(&fixture, "attic"), start(&fixture, "barn"), start(&fixture, "cellar"));
    admin.cli_json(&["group", "create", CLUB, "--public"]).await.unwrap();
    admit(&admin, &early).await;
    until_members(&admin, CLUB, 2).await;
    until_sent(&admin).await;
    let file = disk.path().join("backup").display().to_string();
    admin.cli_json(&["backup", &file]).await.unwrap();
    early.stop().await.unwrap();
    admit(&admin, &late).await;
    until_members(&admin, CLUB, 3).await;
    until_sent(&admin).await;
    late.stop().await.unwrap();

    restore_file(&mut admin, &file).await;
    until_awaited_groups(&admin, 1).await;
    late.restart().await.unwrap();
    until_awaited_groups(&admin, 0).await;
}
