//! Sources recover from their mirrors, mirrors recover from their sources, and both outlast a rebuild.

use std::{fs, path::PathBuf};

use anyhow::ensure;
use horahora_protocol::Cid;
use horahora_testnet::{
    chaos::clock::{restart_with_own_clock, set},
    cluster::{Node, fixture, shared_dir},
    fixture::Fixture,
    stored::until_idle,
};
use serde_json::{Value, json};

use super::group_mirrors::{founder, import, join, link_of, until_mirrored, until_stored};
use crate::support::{
    client::Browser,
    groups::{home_node, until_reports_agree},
    html::ReadHtml,
    sites::node_with_niconico_settings,
    storage::blob_path,
};

const FIRST: &str = "/api/v1/videos/niconico%3Asm1";
const SECOND: &str = "/api/v1/videos/niconico%3Asm2";
const DOWNLOAD: &str = "/api/v1/videos/niconico%3Asm9";
const DAY_S: i64 = 86_400;

#[tokio::test]
async fn a_source_recovers_from_a_public_mirror_whose_copier_has_left() {
    recover_without_the_copier("--public").await;
}

#[tokio::test]
async fn a_source_recovers_from_a_private_mirror_whose_copier_has_left() {
    recover_without_the_copier("--private").await;
}

async fn recover_without_the_copier(kind: &str) {
    let fixture = fixture().await.unwrap();
    let (source, mut holder) = source_with_one_holder(&fixture).await;
    let (keeper, mut copier) =
        (founder(&fixture, "Mirror", &[kind]).await, home_node(&fixture, "copier").await);
    join(&copier, &keeper, "Mirror").await;
    keeper.cli_json(&["group", "budget", "Mirror", "--set", "0"]).await.unwrap();
    start_mirror(&keeper, "Mirror", &source, "Source").await;
    until_mirrored(&copier, "Mirror", 2).await;
    let manifest = manifest_of(&source, FIRST).await;
    // The keeper has to get the source's manifest without its author.
    holder.stop().await.unwrap();
    keeper.cli_json(&["group", "budget", "Mirror", "--set", "1GB"]).await.unwrap();
    for video in [FIRST, SECOND] {
        until_stored(&keeper, video).await;
    }
    let has_manifest = async || Ok(blob_path(&keeper, &manifest).exists());
    keeper.until("the source's manifest is kept", has_manifest).await.unwrap();
    remove(&keeper, "Mirror", &mut copier).await;

    holder.restart().await.unwrap();
    holder.cli_json(&["delete", "niconico:sm2", "--yes", "--force"]).await.unwrap();
    let is_deleted = async || {
        let safety = source.get_as_admin("/api/v1/safety").await?;
        Ok(safety["deleted"] == 1 || safety["undecided"].to_string().contains("sm2"))
    };
    source.until("the deletion has arrived", is_deleted).await.unwrap();
    remove(&source, "Source", &mut holder).await;
    until_stored(&source, FIRST).await;
    let video = source.get_as_admin(FIRST).await.unwrap();
    assert!(video["manifest"] == manifest.to_string() && video["unverified"] != true, "{video}");
    source.cli_json(&["doctor", "--verify"]).await.unwrap();
    assert!(source.group("Mirror").await.is_err(), "the source does not follow its mirror");
    until_idle(&source).await.unwrap();
    assert_ne!(source.get_as_admin(SECOND).await.unwrap()["held"], "whole", "a deletion holds");
}

#[tokio::test]
async fn a_source_verifies_an_earlier_revision_from_its_mirror() {
    recover_earlier_revision(true).await;
}

#[tokio::test]
async fn a_source_verifies_an_earlier_revision_from_the_mirror_of_its_mirror() {
    recover_earlier_revision(false).await;
}

async fn recover_earlier_revision(is_direct: bool) {
    let fixture = fixture().await.unwrap();
    let source = founder(&fixture, "Source", &["--public"]).await;
    source.cli_json(&["group", "policy", "Source", "--copies", "0"]).await.unwrap();
    let (mut holder, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    source.cli_json(&["group", "budget", "Source", "--set", "0"]).await.unwrap();
    join(&holder, &source, "Source").await;
    let link = "https://www.nicovideo.jp/watch/sm9";
    holder.cli_json(&["archive", link, "--group", "Source", "--wait"]).await.unwrap();
    until_idle(&holder).await.unwrap();
    let (mut mirror, mut further) =
        (founder(&fixture, "Mirror", &["--public"]).await, founder(&fixture, "Further", &["--public"]).await);
    start_mirror(&mirror, "Mirror", &source, "Source").await;
    start_mirror(&further, "Further", &mirror, "Mirror").await;
    until_mirrored(&further, "Further", 1).await;
    mirror.stop().await.unwrap();

    let copied = manifest_of(&holder, DOWNLOAD).await;
    fixture.remake("sm9");
    holder.post(&format!("{DOWNLOAD}/look"), &json!({})).await.unwrap().error_for_status().unwrap();
    let is_renamed = async || Ok(source.get_as_admin(DOWNLOAD).await?["title"].to_string().contains('改'));
    source.until("the source knows the new revision", is_renamed).await.unwrap();
    until_reports_agree(&source, &holder, "Source").await;
    let latest = manifest_of(&holder, DOWNLOAD).await.to_string();
    holder.stop().await.unwrap();
    if is_direct {
        further.stop().await.unwrap();
        mirror.restart().await.unwrap();
        let knows = async || Ok(mirror.get_as_admin(DOWNLOAD).await?.to_string().contains(&latest));
        mirror.until("the mirror knows the new revision", knows).await.unwrap();
    } else {
        further.cli_json(&["group", "follow", &link_of(&source, "Source").await]).await.unwrap();
    }
    source.cli_json(&["pause", "2"]).await.unwrap();
    source.cli_json(&["group", "budget", "Source", "--set", "1GB"]).await.unwrap();
    let id = other_member(&source, "Source").await;
    source.cli_json(&["group", "remove", &id, "--group", "Source", "--force"]).await.unwrap();
    let is_found = async || Ok(blob_path(&source, &copied).exists());
    source.until("the source has made its manifest again", is_found).await.unwrap();
    source.cli_json(&["resume"]).await.unwrap();
    let has_copy = async || Ok(source.get_as_admin(DOWNLOAD).await?["plan"]["copies"] == 1);
    source.until("the video is back", has_copy).await.unwrap();
    assert_eq!(source.get_as_admin(DOWNLOAD).await.unwrap()["captures"].as_array().unwrap().len(), 1);
    assert_eq!(fixture.served("sm9"), 1);
}

#[tokio::test]
async fn a_mirror_copies_an_earlier_revision_if_the_latest_has_vanished_with_its_author() {
    let fixture = fixture().await.unwrap();
    let source = founder(&fixture, "Source", &["--public"]).await;
    let (mut author, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    source.cli_json(&["group", "budget", "Source", "--set", "0"]).await.unwrap();
    join(&author, &source, "Source").await;
    let link = "https://www.nicovideo.jp/watch/sm9";
    author.cli_json(&["archive", link, "--group", "Source", "--wait"]).await.unwrap();
    until_idle(&author).await.unwrap();
    source.cli_json(&["group", "budget", "Source", "--set", "1GB"]).await.unwrap();
    crate::support::storage::until_copied(&author, &source, DOWNLOAD).await;
    until_idle(&source).await.unwrap();

    source.cli_json(&["pause", "2"]).await.unwrap();
    fixture.remake("sm9");
    author.post(&format!("{DOWNLOAD}/look"), &json!({})).await.unwrap().error_for_status().unwrap();
    // Opening the video would fetch its new manifest.
    let is_renamed = async || Ok(source.get_as_admin("/api/v1/videos").await?.to_string().contains('改'));
    source.until("the source knows the new revision", is_renamed).await.unwrap();
    author.stop().await.unwrap();
    source.cli_json(&["resume"]).await.unwrap();

    let mirror = founder(&fixture, "Mirror", &["--public"]).await;
    start_mirror(&mirror, "Mirror", &source, "Source").await;
    until_mirrored(&mirror, "Mirror", 1).await;
}

#[tokio::test]
async fn an_admin_accepts_a_copy_that_no_manifest_verifies() {
    let fixture = fixture().await.unwrap();
    let (source, mut holder) = source_with_one_holder(&fixture).await;
    let other = founder(&fixture, "Other", &["--public"]).await;
    import(&other, "Other", &[("sm1", "First", &["Another tag"])]).await;
    other.cli_json(&["group", "follow", &link_of(&source, "Source").await]).await.unwrap();
    remove(&source, "Source", &mut holder).await;
    let (admin, find) = (Browser::admin(&source).await, "/find/niconico%3Asm1");
    for page in ["/overview?state=lost", "/watch/niconico%3Asm1"] {
        let leads = async || Ok(admin.get(page).await.text().await?.contains(find));
        source.until(&format!("{page} leads to the lookup"), leads).await.unwrap();
    }
    let is_offered = async || {
        admin.form(find, &[]).await;
        Ok(admin.get(find).await.text().await?.contains("Unverified"))
    };
    source.until("the copy is offered", is_offered).await.unwrap();
    assert_eq!(source.get_as_admin(FIRST).await.unwrap()["safety"], "lost");

    let lookup = source.get_as_admin(&format!("{FIRST}/lookup")).await.unwrap();
    let manifest = lookup["copies"][0]["manifest"].as_str().unwrap();
    // The node refuses while it tries the site.
    let is_accepted = async || {
        Ok(admin.form(&format!("{find}/keep"), &[("manifest", manifest)]).await.status().is_redirection())
    };
    source.until("the copy is accepted", is_accepted).await.unwrap();
    let is_back = async || {
        let video = source.get_as_admin(FIRST).await?;
        ensure!(
            video["held"] == "whole" && video["unverified"] == true && video["safety"] != "lost",
            "{video}"
        );
        Ok(true)
    };
    source.until("the unverified copy plays", is_back).await.unwrap();
    let newcomer = home_node(&fixture, "newcomer").await;
    source.cli_json(&["group", "policy", "Source", "--copies", "1"]).await.unwrap();
    join(&newcomer, &source, "Source").await;
    until_stored(&newcomer, FIRST).await;
}

#[tokio::test]
async fn a_freed_video_returns_from_a_mirror_when_its_block_ends() {
    let fixture = fixture().await.unwrap();
    let (mut source, mut holder) = source_with_one_holder(&fixture).await;
    source.cli_json(&["group", "policy", "Source", "--copies", "1"]).await.unwrap();
    until_stored(&source, FIRST).await;
    let mirror = founder(&fixture, "Mirror", &["--public"]).await;
    start_mirror(&mirror, "Mirror", &source, "Source").await;
    until_mirrored(&mirror, "Mirror", 2).await;
    remove(&source, "Source", &mut holder).await;
    source.cli_json(&["block", "sm1", "--reason=does-not-belong"]).await.unwrap();
    restart_with_own_clock(&mut source).await.unwrap();
    set(source.data(), 31 * DAY_S).unwrap();
    source.restart().await.unwrap();
    // The recheck after the start makes the video busy for a moment.
    let frees =
        async || Ok(source.cli_json(&["delete", "--blocked", "--yes", "--force"]).await?["deleted"] == 1);
    source.until("the video is deleted", frees).await.unwrap();
    let is_freed = async || Ok(source.get_as_admin(FIRST).await?["held"] != "whole");
    source.until("its space is free", is_freed).await.unwrap();

    source.cli_json(&["block", "sm1", "--undo"]).await.unwrap();
    until_stored(&source, FIRST).await;
}

#[tokio::test]
async fn a_mirror_counts_its_copies_again_after_a_lost_disk() {
    let fixture = fixture().await.unwrap();
    let (mut source, mut mirror) = source_and_mirror(&fixture).await;
    let used = used_bytes(&mirror).await;
    mirror.stop().await.unwrap();
    fs::remove_dir_all(mirror.data().join("blobs")).unwrap();
    mirror.cli_json(&["new-disk"]).await.unwrap();
    mirror.restart().await.unwrap();
    until_used(&mirror, used).await;
    source.stop().await.unwrap();
    assert_is_self_sufficient(&fixture, &mirror).await;
}

#[tokio::test]
async fn a_mirror_counts_its_copies_again_after_they_gave_way_and_their_copier_left() {
    let fixture = fixture().await.unwrap();
    let (mut source, mirror) =
        (founder(&fixture, "Source", &["--public"]).await, founder(&fixture, "Mirror", &["--public"]).await);
    import(&source, "Source", &[("sm1", "First", &[]), ("sm2", "Second", &[])]).await;
    let mut copier = home_node(&fixture, "copier").await;
    join(&copier, &mirror, "Mirror").await;
    mirror.cli_json(&["group", "budget", "Mirror", "--set", "0"]).await.unwrap();
    start_mirror(&mirror, "Mirror", &source, "Source").await;
    until_mirrored(&copier, "Mirror", 2).await;
    until_idle(&copier).await.unwrap();
    let used = used_bytes(&copier).await;
    copier.cli_json(&["group", "budget", "Mirror", "--set", "0"]).await.unwrap();
    until_used(&copier, 0).await;
    // The manifests stay on a disk when the files go.
    copier.cli_json(&["group", "budget", "Mirror", "--set", "1GB"]).await.unwrap();
    until_used(&copier, used).await;

    remove(&mirror, "Mirror", &mut copier).await;
    mirror.cli_json(&["group", "budget", "Mirror", "--set", "1GB"]).await.unwrap();
    until_used(&mirror, used).await;
    source.stop().await.unwrap();
    assert_is_self_sufficient(&fixture, &mirror).await;
}

#[tokio::test]
async fn the_entries_of_a_source_stay_for_a_takeover() {
    let fixture = fixture().await.unwrap();
    let (mut source, mut mirror) =
        (founder(&fixture, "Source", &["--public"]).await, founder(&fixture, "Mirror", &["--public"]).await);
    import(&source, "Source", &[("sm1", "First", &[]), ("sm2", "Second", &[])]).await;
    source.cli_json(&["block", "--tag", "junk", "--reason=does-not-belong", "--earlier=yes"]).await.unwrap();
    // A group that is followed through its founder has no link that would keep it.
    let address = json!({ "address": source.address().await.unwrap() });
    mirror.post("/api/v1/nodes", &address).await.unwrap().error_for_status().unwrap();
    mirror.until("the source is followed", async || Ok(mirror.group("Source").await.is_ok())).await.unwrap();
    start_mirror(&mirror, "Mirror", &source, "Source").await;
    until_mirrored(&mirror, "Mirror", 2).await;
    let (founder, manifest) = (source.id().await.unwrap(), manifest_of(&source, SECOND).await);
    source.stop().await.unwrap();

    let page = format!("/groups/{}", mirror.group("Source").await.unwrap()["id"].as_str().unwrap());
    let admin = Browser::admin(&mirror).await;
    let html = admin.get(&page).await.html().await;
    assert!(html.contains("mirrors this group") && !html.contains("/forget"), "{html}");
    let refusal = mirror.cli_json(&["group", "forget", "Source"]).await.unwrap_err().to_string();
    assert!(refusal.contains("first end the mirror"), "{refusal}");
    admin.form("/nodes/forget", &[("node", &founder)]).await;
    until_recorded(&mirror, "feeds", &manifest).await;
    rebuild_from_blobs(&mut mirror).await;

    until_mirrored(&mirror, "Mirror", 2).await;
    let take_over = ["group", "mirror", "Source", "--group", "Mirror", "--take-over"];
    assert_eq!(mirror.cli_json(&take_over).await.unwrap()["rejections"], 1);
    mirror.cli_json(&["group", "mirror", "Source", "--group", "Mirror", "--end", "--keep"]).await.unwrap();
    mirror.cli_json(&["group", "forget", "Source"]).await.unwrap();
}

#[tokio::test]
async fn volunteered_copies_and_leftovers_outlast_a_rebuild_without_their_source() {
    let fixture = fixture().await.unwrap();
    let (mut source, mut node) = source_and_volunteer(&fixture).await;
    let (mut author, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    node.cli_json(&["group", "create", "Club", "--public"]).await.unwrap();
    join(&author, &node, "Club").await;
    let link = "https://www.nicovideo.jp/watch/sm9";
    node.cli_json(&["pause", "2"]).await.unwrap();
    author.cli_json(&["archive", link, "--group", "Club", "--wait"]).await.unwrap();
    until_idle(&author).await.unwrap();
    node.cli_json(&["resume"]).await.unwrap();
    crate::support::storage::until_copied(&author, &node, DOWNLOAD).await;
    let leftover = manifest_of(&node, DOWNLOAD).await;
    author.cli_json(&["audience", "niconico:sm9", "--household"]).await.unwrap();
    until_recorded(&node, "others", &leftover).await;
    source.stop().await.unwrap();
    author.stop().await.unwrap();

    for has_database in [true, false] {
        node.stop().await.unwrap();
        if has_database {
            // Earlier releases did not write these files.
            for name in ["feeds", "others"] {
                fs::remove_file(file_of(&node, name)).unwrap();
            }
        } else {
            fs::remove_dir_all(node.data().join("db")).unwrap();
        }
        assert_eq!(node.cli_json(&["rebuild"]).await.unwrap()["unplaced"], 0);
        node.restart().await.unwrap();
        for video in [FIRST, DOWNLOAD] {
            let video = node.get_as_admin(video).await.unwrap();
            assert!(video["held"] == "whole", "with the database: {has_database}, {video}");
        }
        assert_eq!(node.get_as_admin("/api/v1/safety").await.unwrap()["leftovers"], 1);
        until_recorded(&node, "others", &leftover).await;
    }
}

#[tokio::test]
async fn a_volunteer_does_not_count_an_author_that_it_has_never_met() {
    let fixture = fixture().await.unwrap();
    let (source, mut author) = source_with_one_holder(&fixture).await;
    source.cli_json(&["group", "policy", "Source", "--copies", "1"]).await.unwrap();
    until_stored(&source, FIRST).await;
    author.stop().await.unwrap();
    let node = home_node(&fixture, "volunteer").await;
    node.cli_json(&["group", "follow", &link_of(&source, "Source").await, "--keep", "1GB"]).await.unwrap();
    until_stored(&node, FIRST).await;
    let has_two = async || Ok(node.get_as_admin(FIRST).await?["plan"]["copies"] == 2);
    node.until("only the copies of the volunteer and the source count", has_two).await.unwrap();
}

#[tokio::test]
async fn a_copy_that_a_rebuild_cannot_place_is_not_collected() {
    let fixture = fixture().await.unwrap();
    let (mut source, mut node) = source_and_volunteer(&fixture).await;
    source.stop().await.unwrap();
    node.stop().await.unwrap();
    fs::remove_file(file_of(&node, "feeds")).unwrap();
    fs::remove_dir_all(node.data().join("db")).unwrap();
    assert_eq!(node.cli_json(&["rebuild"]).await.unwrap()["unplaced"], 1);
    node.restart().await.unwrap();
    assert!(node.get_as_admin(FIRST).await.is_err());

    // Another video with the same bytes comes and goes.
    node.cli_json(&["group", "create", "Own", "--public"]).await.unwrap();
    import(&node, "Own", &[("sm2", "First", &[])]).await;
    node.cli_json(&["delete", "niconico:sm2", "--yes", "--force"]).await.unwrap();
    node.cli_json(&["doctor", "--repair"]).await.unwrap();
    node.cli_json(&["pause", "2"]).await.unwrap();
    source.restart().await.unwrap();
    until_stored(&node, FIRST).await;
    node.cli_json(&["doctor", "--verify"]).await.unwrap();
}

/// An admin without copies, and a member with the only copies of two videos.
async fn source_with_one_holder(fixture: &Fixture) -> (Node, Node) {
    let (source, holder) =
        (founder(fixture, "Source", &["--public"]).await, home_node(fixture, "holder").await);
    source.cli_json(&["group", "policy", "Source", "--copies", "0"]).await.unwrap();
    join(&holder, &source, "Source").await;
    import(&holder, "Source", &[("sm1", "First", &[]), ("sm2", "Second", &[])]).await;
    until_reports_agree(&source, &holder, "Source").await;
    (source, holder)
}

async fn source_and_mirror(fixture: &Fixture) -> (Node, Node) {
    let (source, mirror) =
        (founder(fixture, "Source", &["--public"]).await, founder(fixture, "Mirror", &["--public"]).await);
    import(&source, "Source", &[("sm1", "First", &[]), ("sm2", "Second", &[])]).await;
    start_mirror(&mirror, "Mirror", &source, "Source").await;
    until_mirrored(&mirror, "Mirror", 2).await;
    until_idle(&mirror).await.unwrap();
    (source, mirror)
}

async fn source_and_volunteer(fixture: &Fixture) -> (Node, Node) {
    let (source, node) =
        (founder(fixture, "Source", &["--public"]).await, home_node(fixture, "volunteer").await);
    import(&source, "Source", &[("sm1", "First", &[])]).await;
    node.cli_json(&["group", "follow", &link_of(&source, "Source").await, "--keep", "1GB"]).await.unwrap();
    until_stored(&node, FIRST).await;
    until_idle(&node).await.unwrap();
    until_recorded(&node, "feeds", &manifest_of(&source, FIRST).await).await;
    (source, node)
}

async fn start_mirror(admin: &Node, group: &str, member: &Node, source: &str) {
    admin.cli_json(&["group", "mirror", &link_of(member, source).await, "--group", group]).await.unwrap();
}

/// Stops a member, and removes it without a handover.
async fn remove(admin: &Node, group: &str, member: &mut Node) {
    member.stop().await.unwrap();
    let id = other_member(admin, group).await;
    admin.cli_json(&["group", "remove", &id, "--group", group, "--force"]).await.unwrap();
}

/// The only other member of a group.
async fn other_member(admin: &Node, group: &str) -> String {
    let (me, id) = (admin.id().await.unwrap(), admin.group(group).await.unwrap()["id"].take());
    let members =
        admin.get_as_admin(&format!("/api/v1/groups/{}/members", id.as_str().unwrap())).await.unwrap();
    let mut ids = members.as_array().unwrap().iter().filter_map(|member| member["node_id"].as_str());
    ids.find(|id| *id != me).unwrap().to_owned()
}

/// Checks that a mirror exports its videos, and passes them on to a newcomer.
async fn assert_is_self_sufficient(fixture: &Fixture, mirror: &Node) {
    let (folder, tools) = (tempfile::tempdir().unwrap(), shared_dir().unwrap().join("tools"));
    let export =
        ["--tools-dir", tools.to_str().unwrap(), "export", "--folder", folder.path().to_str().unwrap()];
    let exported = mirror.cli_json(&export).await.unwrap();
    assert!(exported["summary"]["failed"] == json!([]) && exported["summary"]["written"] == 2, "{exported}");
    let newcomer = home_node(fixture, "newcomer").await;
    join(&newcomer, mirror, "Mirror").await;
    for (node, video) in [(&newcomer, FIRST), (&newcomer, SECOND), (mirror, FIRST)] {
        let is_safe = async || Ok(node.get_as_admin(video).await?["safety"] == "safe");
        node.until("the video has two copies in the mirror", is_safe).await.unwrap();
    }
}

async fn used_bytes(node: &Node) -> u64 {
    let used: Value = node.cli_json(&["group", "budget", "Mirror"]).await.unwrap()["used"].take();
    used.as_u64().unwrap()
}

/// Waits until a node stores and counts both videos, or neither.
async fn until_used(node: &Node, bytes: u64) {
    // The size alone is nearly right while the small blobs are still missing.
    for video in [FIRST, SECOND].into_iter().filter(|_| bytes > 0) {
        until_stored(node, video).await;
    }
    let is_counted = async || {
        let used = used_bytes(node).await;
        ensure!(used.abs_diff(bytes) <= bytes / 10, "the mirror uses {used} bytes");
        Ok(true)
    };
    node.until(&format!("the mirror uses about {bytes} bytes"), is_counted).await.unwrap();
}

async fn manifest_of(node: &Node, video: &str) -> Cid {
    node.get_as_admin(video).await.unwrap()["manifest"].as_str().unwrap().parse().unwrap()
}

async fn rebuild_from_blobs(node: &mut Node) {
    node.stop().await.unwrap();
    fs::remove_dir_all(node.data().join("db")).unwrap();
    node.cli_json(&["rebuild"]).await.unwrap();
    node.restart().await.unwrap();
}

/// Waits until one of the files for a rebuild names a manifest.
async fn until_recorded(node: &Node, name: &str, manifest: &Cid) {
    let address = manifest.to_bytes();
    let has_it =
        async || Ok(fs::read(file_of(node, name))?.windows(address.len()).any(|bytes| bytes == address));
    node.until(&format!("the file of {name} names the manifest"), has_it).await.unwrap();
}

/// The file in the blob folder that has this name and the node's ID.
fn file_of(node: &Node, name: &str) -> PathBuf {
    let (folder, start) = (node.data().join("blobs"), format!("{name}-"));
    let mut names = fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().file_name());
    folder.join(names.find(|one| one.to_string_lossy().starts_with(&start)).unwrap_or_default())
}
