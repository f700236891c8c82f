//! Damaged data is repaired from other nodes.

use std::{
    fs,
    path::{Path, PathBuf},
};

use horahora_protocol::{Cid, Codec, codec, manifest::Manifest};
use horahora_testnet::stored::{flip_bit, locate};
use horahora_testnet::{
    chaos::{done, mounted::Mounted},
    cluster::{Node, fixture},
    ports::fixed_address,
};
use serde_json::Value;

use crate::support::{
    groups::{GROUP, form_group, group_of_two},
    imports::{import_and_wait, import_folder, write_audio_folder},
    storage::blob_path,
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";

fn change_a_byte(path: &Path) {
    let mut bytes = fs::read(path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(path, bytes).unwrap();
}

async fn scrub(node: &Node) -> (bool, Value) {
    let done = node.cli(&["--json", "doctor", "--repair"]).await.unwrap();
    (done.status.success(), serde_json::from_slice(&done.stdout).unwrap())
}

async fn verified(node: &Node) {
    let report = node.cli(&["doctor", "--verify"]).await.unwrap();
    assert!(report.status.success(), "{}", String::from_utf8_lossy(&report.stdout));
}

#[tokio::test]
async fn damaged_blobs_are_repaired_as_soon_as_a_peer_has_them() {
    let mut nodes = group_of_two().await;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &["YTPMV"])]).await;
    import_folder(&nodes[0], dir.path(), Some(GROUP)).await;
    let known =
        async || Ok(nodes[1].get_as_admin(VIDEO).await.is_ok_and(|video| video["manifest"].is_string()));
    nodes[1].until("the other node lists the video", known).await.unwrap();
    let kept = nodes[1].cli(&["keep", "niconico:sm1", "--wait"]).await.unwrap();
    assert!(kept.status.success());
    let settled = async || {
        let (one, other) = (nodes[0].get_as_admin(VIDEO).await?, nodes[1].get_as_admin(VIDEO).await?);
        let idle = nodes[0].get("/api/v1/jobs").await?["items"].as_array().is_some_and(Vec::is_empty);
        Ok(idle && one["manifest"] == other["manifest"] && other["held"] == "whole")
    };
    nodes[1].until("the last revision is on both", settled).await.unwrap();

    let (well, round) = scrub(&nodes[0]).await;
    assert!(well && round["healed"] == 0 && round["bytes"].as_u64() >= round["of_bytes"].as_u64(), "{round}");
    let manifest: Cid =
        nodes[0].get_as_admin(VIDEO).await.unwrap()["manifest"].as_str().unwrap().parse().unwrap();
    let made = Manifest::decode(&fs::read(blob_path(&nodes[0], &manifest)).unwrap()).unwrap();
    let (chunk, segment) = (made.info.unwrap().chunks[0].cid, made.renditions[0].segments[0].cid);
    for cid in [&manifest, &chunk] {
        change_a_byte(&blob_path(&nodes[0], cid));
    }
    // The segment shares this bit with a chunk of the original.
    flip_bit(&nodes[0], &segment).unwrap();
    let (well, round) = scrub(&nodes[0]).await;
    assert!(well && round["healed"] == 4 && round["lost"] == serde_json::json!([]), "{round}");
    verified(&nodes[0]).await;

    // No connected node has the data. The node reports this, keeps the damaged file, and repairs it when a node with a copy
    // connects.
    let [node, other] = nodes.as_mut_slice() else { unreachable!("two") };
    other.stop().await.unwrap();
    change_a_byte(&blob_path(node, &chunk));
    let (well, round) = scrub(node).await;
    assert!(
        !well && round["lost"][0]["video"] == "niconico:sm1" && round["lost"][0]["blobs"] == 1,
        "{round}"
    );
    let aside = blob_path(node, &chunk).with_extension("damaged");
    assert!(aside.exists() && !blob_path(node, &chunk).exists());
    assert_ne!(
        node.get_as_admin(VIDEO).await.unwrap()["held"],
        "whole",
        "the damaged copy is not reported as complete"
    );
    let doctor = node.cli(&["doctor"]).await.unwrap();
    let output = String::from_utf8(doctor.stdout).unwrap();
    assert!(!doctor.status.success() && output.contains("Kettle Symphony"), "{output}");
    other.restart().await.unwrap();
    let back = async || Ok(node.get_as_admin(VIDEO).await?["held"] == "whole");
    node.until("the blob is repaired automatically", back).await.unwrap();
    assert!(!aside.exists());
    verified(node).await;
}

#[tokio::test]
async fn unreferenced_blobs_are_deleted_and_linked_ones_stay() {
    fixture().await.unwrap();
    let mut node = Node::start(&["--encoders", "0"]).await.unwrap();
    assert!(scrub(&node).await.0);
    node.stop().await.unwrap();
    let keep = |codec, bytes: &[u8]| {
        let path = blob_path(&node, &Cid::of(codec, bytes));
        fs::write(&path, bytes).unwrap();
        path
    };
    let stray = keep(Codec::Raw, b"left by a power cut");
    // The manifest is not in the database, as after a restore.
    let linked = keep(Codec::Raw, b"part of a video");
    let block = keep(Codec::DagCbor, &codec::encode(&[Cid::of(Codec::Raw, b"part of a video")]));
    node.restart().await.unwrap();
    let (well, round) = scrub(&node).await;
    assert!(well && round["swept"] == 19, "{round}");
    assert!(!stray.exists() && linked.exists() && block.exists());
}

#[tokio::test]
async fn a_deletion_keeps_shared_blobs_and_reads_no_unrelated_manifest() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let unrelated = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap().remove(0);
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &[]), ("sm2", "Kettle Minor", &[])]).await;
    import_and_wait(&node, dir.path()).await;
    let path = blob_path(&node, &unrelated["manifest"].as_str().unwrap().parse().unwrap());
    let intact = fs::read(&path).unwrap();
    // An unreadable manifest stops a deletion that reads it.
    change_a_byte(&path);
    node.cli_json(&["delete", "niconico:sm1", "--yes", "--force"]).await.unwrap();
    assert_ne!(node.get_as_admin(VIDEO).await.unwrap()["held"], "whole");
    fs::write(&path, intact).unwrap();
    // Both imported files have the same segments.
    node.cli_json(&["doctor", "--verify", "niconico:sm2"]).await.unwrap();
}

#[tokio::test]
async fn blobs_of_a_video_stay_while_its_manifest_is_missing() {
    let mut nodes = group_of_two().await;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &["YTPMV"])]).await;
    import_folder(&nodes[0], dir.path(), Some(GROUP)).await;
    let video = nodes[0].get_as_admin(VIDEO).await.unwrap();
    nodes[1].lists(&video).await.unwrap();
    let (manifest, rendition) =
        (video["manifest"].as_str().unwrap(), video["renditions"][0]["id"].as_str().unwrap());
    nodes[1].bytes(&format!("/media/{manifest}/{rendition}/1.m4s")).await.unwrap();

    let [first, node] = nodes.as_mut_slice() else { unreachable!("two") };
    first.stop().await.unwrap();
    node.stop().await.unwrap();
    let manifest: Cid = manifest.parse().unwrap();
    let made = Manifest::decode(&fs::read(blob_path(node, &manifest)).unwrap()).unwrap();
    let made = made.renditions.iter().find(|made| made.id == rendition).unwrap();
    let watched = blob_path(node, &made.segments[0].cid);
    assert!(watched.exists(), "the watched segments are stored");
    // All revisions that link to the blob.
    let links = |path: &PathBuf| {
        let block = path.file_name()?.to_str()?.parse::<Cid>().ok()?.codec() == Codec::DagCbor;
        let linked = block.then(|| codec::links(&fs::read(path).unwrap()).unwrap())?;
        linked.contains(&made.segments[0].cid).then_some(())
    };
    let folders = fs::read_dir(node.data().join("blobs")).unwrap().map(|folder| folder.unwrap().path());
    let files = folders.filter(|path| path.is_dir()).flat_map(|folder| fs::read_dir(folder).unwrap());
    let linking: Vec<_> =
        files.map(|file| file.unwrap().path()).filter(|path| links(path).is_some()).collect();
    assert!(!linking.is_empty());
    linking.iter().for_each(|path| fs::remove_file(path).unwrap());
    node.restart().await.unwrap();
    let (_, round) = scrub(node).await;
    assert!(round["swept"] == 0 && watched.exists(), "{round}");
}

mod system {
    use std::os::unix::fs::FileExt;

    use super::*;

    /// Btrfs detects changed blocks and returns an error, like a disk with a bad sector.
    #[tokio::test]
    async fn unreadable_blobs_are_repaired_from_a_peer() {
        fixture().await.unwrap();
        let images = tempfile::tempdir().unwrap();
        let image = images.path().join("disk");
        let name = image.display().to_string();
        done("truncate", &["--size", "1G", &name]).await.unwrap();
        done("mkfs.btrfs", &["-q", &name]).await.unwrap();
        let disk = Mounted::new(&["-o", "loop", &name]).await.unwrap();
        let (near, far) = (fixed_address().unwrap(), fixed_address().unwrap());
        let of =
            |name, address| ["--name", name, "--encoders", "0", "--keep-free-mb", "0", "--listen", address];
        let mut nodes = vec![
            Node::start_in(&disk.path().join("node"), &of("attic", &near)).await.unwrap(),
            Node::start(&of("barn", &far)).await.unwrap(),
        ];
        form_group(&nodes).await;
        let dir = tempfile::tempdir().unwrap();
        write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &["YTPMV"])]).await;
        import_folder(&nodes[0], dir.path(), Some(GROUP)).await;
        let known =
            async || Ok(nodes[1].get_as_admin(VIDEO).await.is_ok_and(|video| video["manifest"].is_string()));
        nodes[1].until("the other node lists the video", known).await.unwrap();
        assert!(nodes[1].cli(&["keep", "niconico:sm1", "--wait"]).await.unwrap().status.success());

        let manifest: Cid =
            nodes[0].get_as_admin(VIDEO).await.unwrap()["manifest"].as_str().unwrap().parse().unwrap();
        let made = Manifest::decode(&fs::read(blob_path(&nodes[0], &manifest)).unwrap()).unwrap();
        let segments = made.renditions.iter().flat_map(|rendition| &rendition.segments);
        let segment = segments.max_by_key(|segment| segment.bytes).unwrap().cid;
        let (path, _) = locate(&nodes[0], &segment).unwrap();
        let begins = fs::read(&path).unwrap()[..4096].to_vec();
        nodes[0].stop().await.unwrap();
        // The disk stays mounted. Unmounting would not empty its cache while another test's namespace has a copy of the mount.
        done("sync", &["--file-system", &path.display().to_string()]).await.unwrap();
        let bytes = fs::read(&image).unwrap();
        let device = fs::OpenOptions::new().write(true).open(&image).unwrap();
        let mut damaged = 0;
        for (number, _) in (0..).zip(bytes.as_chunks::<4096>().0).filter(|(_, block)| **block == begins[..]) {
            device.write_all_at(&[begins[0] ^ 1], number * 4096).unwrap();
            damaged += 1;
        }
        assert!(damaged > 0, "its first block is on the disk");
        done("dd", &[&format!("if={}", path.display()), "iflag=nocache", "count=0"]).await.unwrap();
        assert!(fs::read(&path).is_err());
        nodes[0].restart().await.unwrap();
        let together =
            async || Ok(nodes[0].get_as_admin("/api/v1/nodes").await?["items"][0]["connected"] == true);
        nodes[0].until("the nodes are connected again", together).await.unwrap();
        let (well, round) = scrub(&nodes[0]).await;
        assert!(well && round["healed"].as_u64() > Some(0), "{round}");
        assert!(fs::read(&path).is_ok());
        nodes[0].stop().await.unwrap();
    }
}
