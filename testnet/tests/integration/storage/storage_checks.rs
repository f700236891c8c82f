//! Storage checks: nodes that cannot prove their copies are no longer counted.

use std::{fs, path::PathBuf};

use horahora_protocol::{
    Cid, NodeId,
    group::Ticket,
    manifest::Manifest,
    message::{Request, Response},
};
use horahora_testnet::stored::{files_in, until_idle};
use horahora_testnet::{
    cluster::{Node, fixture},
    hostile::{Conduct, Hostile, Liar},
};
use serde_bytes::ByteBuf;
use serde_json::{Value, json};

use crate::support::{
    groups::{GROUP, form_group, group_of_three, set_copies, until_reports_agree},
    home_nodes::{Clip, health, join, start},
    imports::{import_folder, write_audio_folder},
    storage::{blob_path, count_copies, storage_state},
};

const VIDEOS: [&str; 2] = ["sm1", "sm2"];

fn path(video: &str) -> String {
    format!("/api/v1/videos/niconico%3A{video}")
}

/// A node's information about another node with a copy of a video.
async fn holder(node: &Node, video: &str, holder: &str) -> Value {
    let all = node.get_as_admin(&format!("{}/holders", path(video))).await.unwrap_or_default();
    let mut all = all.as_array().into_iter().flatten();
    all.find(|one| one["node"] == holder).cloned().unwrap_or_default()
}

async fn audit(node: &Node, other: &str) -> Value {
    let done = node.post(&format!("/api/v1/nodes/{other}/audit"), &json!({})).await.unwrap();
    done.json().await.unwrap()
}

async fn init_file(node: &Node, video: &str) -> PathBuf {
    until_idle(node).await.unwrap();
    let manifest: Cid =
        node.get_as_admin(&path(video)).await.unwrap()["manifest"].as_str().unwrap().parse().unwrap();
    let read = Manifest::decode(&fs::read(blob_path(node, &manifest)).unwrap()).unwrap();
    blob_path(node, &read.renditions[0].init.cid)
}

async fn archive(node: &Node) {
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &VIDEOS.map(|id| (id, id, &["YTPMV"] as &[&str]))).await;
    import_folder(node, dir.path(), Some(GROUP)).await;
    let settled = async || {
        let idle = node.get_as_admin("/api/v1/jobs").await?["items"].as_array().is_some_and(Vec::is_empty);
        Ok(idle
            && storage_state(node, &path("sm1")).await == "whole"
            && storage_state(node, &path("sm2")).await == "whole")
    };
    node.until("both videos are archived", settled).await.unwrap();
}

#[tokio::test]
async fn node_that_lost_blobs_fails_the_check_and_fetches_them_again() {
    let nodes = group_of_three(&["--repair-after-min", "0"]).await;
    archive(&nodes[0]).await;
    set_copies(&nodes[0], 2).await;
    let there = async || Ok(count_copies(&nodes, &VIDEOS).await == [3, 3]);
    nodes[0].until("every node stores both videos", there).await.unwrap();
    let barn = nodes[1].id().await.unwrap();
    for video in VIDEOS {
        let counts = async || Ok(holder(&nodes[0], video, &barn).await["counts"] == true);
        nodes[0].until("barn is listed as a holder", counts).await.unwrap();
    }
    let mut response = Value::Null;
    let proves = async || {
        response = audit(&nodes[0], &barn).await;
        Ok(response["asked"].as_u64() > Some(4) && response["proven"] == response["asked"])
    };
    nodes[0].until("barn passes the check for all blobs", proves).await.unwrap();
    let known = async || Ok(holder(&nodes[2], "sm1", &barn).await["audited_at"].is_u64());
    nodes[2].until("the other nodes learn of the failed check", known).await.unwrap();

    // The file of one video is deleted without the node's knowledge.
    until_idle(&nodes[1]).await.unwrap();
    let all_files = files_in(&nodes[1].data().join("blobs/videos"));
    let is_first =
        |file: &&PathBuf| file.to_str().is_some_and(|path| path.contains("sm1") && path.ends_with("m4a"));
    let first = all_files.iter().find(is_first).unwrap();
    // Its copy would otherwise count again at any moment.
    nodes[1].cli_json(&["pause"]).await.unwrap();
    fs::remove_file(first).unwrap();
    let response = audit(&nodes[0], &barn).await;
    assert!(response["proven"].as_u64() < response["asked"].as_u64(), "{response}");
    // Barn may already have noticed the damage, and no longer reports the copy.
    assert_ne!(holder(&nodes[0], "sm1", &barn).await["counts"], true);
    assert_eq!(holder(&nodes[0], "sm2", &barn).await["counts"], true, "the intact copy still counts");
    nodes[1].cli_json(&["resume"]).await.unwrap();
    let is_repaired = async || Ok(first.exists() && holder(&nodes[0], "sm1", &barn).await["counts"] == true);
    nodes[0].until("the repaired copy counts again", is_repaired).await.unwrap();
    // A scrub follows the search, and would find the next damage before the check does.
    let searches = async || {
        let log = nodes[1].log();
        let after_search = log.split_once("finished the search for missing files").unwrap_or_default().1;
        Ok(after_search.contains("finished checking all stored data"))
    };
    nodes[1].until("barn has searched for further damage", searches).await.unwrap();

    // The files of both videos are deleted without the node's knowledge, and a blob is changed.
    let mut files = vec![init_file(&nodes[1], "sm1").await];
    let mut lost = files_in(&nodes[1].data().join("blobs/videos"));
    lost.retain(|file| file.extension().is_some_and(|extension| extension == "m4a"));
    assert_eq!(lost.len(), 2);
    lost.iter().for_each(|file| fs::remove_file(file).unwrap());
    files.extend(lost.clone());
    fs::write(&files[0], b"something else").unwrap();
    let response = audit(&nodes[0], &barn).await;
    let missing = response["asked"].as_u64().unwrap() - response["proven"].as_u64().unwrap();
    // Blobs that belong to both videos are checked twice.
    assert!(missing > lost.len() as u64 && response["failing_since"].is_u64(), "{response}");
    assert_ne!(holder(&nodes[0], "sm2", &barn).await["counts"], true, "nothing that it says counts");

    let whole = || files.iter().all(|file| file.exists());
    nodes[1]
        .until("barn learns of the failed check and fetches the blobs again", async || Ok(whole()))
        .await
        .unwrap();
    // The files exist a moment before barn reports its copies again.
    let passes = async || nodes[0].cli_json(&["doctor", "--member", "barn"]).await.map(|_| true);
    nodes[0].until("barn passes the check", passes).await.unwrap();
    let counts = async || Ok(holder(&nodes[2], "sm1", &barn).await["counts"] == true);
    nodes[2].until("its copies count again", counts).await.unwrap();
    let verified = nodes[1].post("/api/v1/verify", &json!({})).await.unwrap().json::<Value>().await.unwrap();
    assert_eq!(verified["problems"], json!([]));
}

/// Adds a peer to the group and returns its ID.
async fn let_in(peer: &Hostile, node: &Node) -> Cid {
    let id = peer.connect(&node.address().await.unwrap()).await.unwrap();
    let made = node.cli_json(&["invite", "--group", GROUP]).await.unwrap();
    let ticket: Ticket = made["ticket"].as_str().unwrap().parse().unwrap();
    let redemption = ByteBuf::from(ticket.redeem(peer.key(), 1).unwrap().block().1);
    let join = Request::Join { invite: ticket.invite.clone(), redemption };
    let response = peer.question(&id, &join).await.unwrap();
    assert!(matches!(response, Response::Joined { .. }), "{response:?}");
    ticket.invite().unwrap().group
}

#[tokio::test]
async fn peer_that_relays_checks_to_others_is_detected_and_replaced() {
    let mut nodes = Vec::new();
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    // For cellar, a member fails as a whole only after an hour.
    for (name, minutes) in [("attic", "0"), ("barn", "0"), ("cellar", "60")] {
        nodes.push(
            start(&fixture, &dir.path().join(name), &["--name", name, "--repair-after-min", minutes]).await,
        );
    }
    form_group(&nodes).await;
    let [attic, barn, cellar] = nodes.as_slice() else { unreachable!("three") };
    archive(attic).await;
    barn.lists(&attic.get_as_admin(&path("sm1")).await.unwrap()).await.unwrap();
    let kept = barn.cli(&["keep", "niconico:sm1", "--wait"]).await.unwrap();
    assert!(kept.status.success(), "{}", String::from_utf8_lossy(&kept.stderr));

    let liar = Hostile::start("lying peer", Conduct::default()).unwrap();
    let group = let_in(&liar, attic).await;
    let from: NodeId = liar.connect(&barn.address().await.unwrap()).await.unwrap();
    liar.connect(&cellar.address().await.unwrap()).await.unwrap();
    let mut captures = Vec::new();
    for video in VIDEOS {
        captures.push(
            attic.get_as_admin(&path(video)).await.unwrap()["captures"][0]["id"]
                .as_str()
                .unwrap()
                .parse()
                .unwrap(),
        );
    }
    liar.behave(|conduct| conduct.liar = Some(Liar { group, captures, from }));
    let id = liar.id().to_string();
    // A member that does not know of the claim would make a copy.
    for node in &nodes {
        let asked: NodeId = node.id().await.unwrap().parse().unwrap();
        let believed = async || {
            // The peer announces nothing. A node asks for its report in return, and otherwise only by chance.
            liar.question(&asked, &Request::Kept { group, known: ByteBuf::new() }).await?;
            Ok(holder(node, "sm2", &id).await["counts"] == true)
        };
        node.until("the claimed copy of the peer is counted", believed).await.unwrap();
    }
    set_copies(attic, 1).await;
    let counts_claim = async || {
        let why = cellar.get_as_admin(&path("sm1")).await?["why"].take();
        Ok(why.as_str().is_some_and(|why| why.contains("enough copies (3)")))
    };
    cellar.until("cellar counts the claimed copy beside two real ones", counts_claim).await.unwrap();
    let enough = async || {
        let why = cellar.get_as_admin(&path("sm2")).await?["why"].as_str().unwrap_or_default().to_owned();
        Ok(why.contains("enough copies (2)"))
    };
    cellar.until("the other nodes count the claimed copy", enough).await.unwrap();
    assert_eq!(storage_state(cellar, &path("sm2")).await, "none");

    // The peer gets data like other members, except for the blobs that it has to prove.
    let manifest: Cid =
        barn.get_as_admin(&path("sm1")).await.unwrap()["manifest"].as_str().unwrap().parse().unwrap();
    let read = Manifest::decode(&fs::read(blob_path(barn, &manifest)).unwrap()).unwrap();
    let blob = read.original[0].chunks[0].cid;
    liar.fetch(&from, blob, manifest).await.unwrap();
    let response = audit(attic, &id).await;
    assert!(response["asked"].as_u64() > Some(4) && response["proven"] == 0, "{response}");
    liar.fetch(&from, blob, manifest).await.unwrap();
    let replaced = async || {
        Ok(storage_state(cellar, &path("sm2")).await == "whole"
            || storage_state(barn, &path("sm2")).await == "whole")
    };
    cellar.until("another member stores a copy instead", replaced).await.unwrap();
    let is_discounted = async || {
        let why = cellar.get_as_admin(&path("sm1")).await?["why"].take();
        Ok(why.as_str().is_some_and(|why| why.contains("enough copies (2)")))
    };
    cellar.until("cellar counts only the copies of attic and barn", is_discounted).await.unwrap();
}

#[tokio::test]
async fn videos_that_were_shared_after_their_import_pass_the_checks() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let options = ["--repair-after-min", "0"];
    let owner = start(&fixture, &dir.path().join("owner"), &options).await;
    let friend = start(&fixture, &dir.path().join("friend"), &options).await;
    let clip = Clip::import(&owner, &fixture, "Picnic", &["--household"]).await;
    assert!(clip.manifest.previous.is_some(), "the group will lack the first revision");
    owner.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    join(&friend, &owner).await;
    owner.cli_json(&["audience", &clip.id, "--group", "Family"]).await.unwrap();
    for node in [&owner, &friend] {
        clip.until(node, "safety", "safe").await;
    }
    until_reports_agree(&owner, &friend, "Family").await;
    for (node, other) in [(&owner, &friend), (&friend, &owner)] {
        let response = audit(node, &other.id().await.unwrap()).await;
        let blobs = clip.manifest.blobs().len();
        assert!(response["asked"] == blobs && response["proven"] == blobs, "{response}");
        assert_eq!(node.get_as_admin(&clip.path).await.unwrap()["safety"], "safe");
    }
}

#[tokio::test]
async fn members_discount_the_videos_of_a_missing_disk_and_replace_them_later() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let owner = start(&fixture, &dir.path().join("owner"), &["--name", "attic"]).await;
    let friend = start(&fixture, &dir.path().join("friend"), &[]).await;
    let mut spare = start(&fixture, &dir.path().join("spare"), &[]).await;
    owner.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    join(&friend, &owner).await;
    let mut clips = Vec::new();
    for name in ["Picnic", "Wedding"] {
        let disk = dir.path().join(name);
        fs::create_dir(&disk).unwrap();
        fs::write(disk.join(format!("{name}.mp4")), fixture.tiny_file(name).await.unwrap()).unwrap();
        clips.push(Clip::import_folder(&owner, &disk, name, &["--in-place", "--group", "Family"]).await);
    }
    let [missing, intact] = clips.as_slice() else { unreachable!("two") };
    for clip in &clips {
        clip.until(&owner, "safety", "safe").await;
    }
    // A new member would make a copy until it has met the friend.
    spare.cli_json(&["config", "set", "mirror_gb", "0"]).await.unwrap();
    join(&spare, &owner).await;
    missing.until(&spare, "safety", "safe").await;
    spare.cli_json(&["config", "set", "mirror_gb", "1 GB"]).await.unwrap();

    fs::rename(dir.path().join("Picnic"), dir.path().join("away")).unwrap();
    assert_eq!(health(&owner, "Imported folders").await, "bad");
    for node in [&owner, &friend, &spare] {
        missing.until(node, "safety", "last-copy").await;
        intact.until(node, "safety", "safe").await;
    }
    let advice = friend.get_as_admin("/api/v1/safety").await.unwrap()["states"][1]["advice"].take();
    assert!(advice.as_str().unwrap().contains("is missing on attic"), "{advice}");
    let video = spare.get_as_admin(&missing.path).await.unwrap();
    assert!(video["why"].as_str().unwrap().contains("waits for a member or a disk"), "{video}");

    spare.stop().await.unwrap();
    let proxy = fixture.proxy();
    spare.set_options(&["--proxy", &proxy, "--repair-after-min", "0"]);
    spare.restart().await.unwrap();
    missing.until(&spare, "held", "whole").await;
    missing.until(&friend, "safety", "safe").await;
}
