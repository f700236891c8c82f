//! CAR files: videos are carried to another node on a disk, and IPFS tools can read a node's data.

use std::{fs, path::Path, process::Output};

use horahora_protocol::{Cid, Codec};
use horahora_testnet::{
    cluster::{Node, fixture},
    stored::until_idle,
};
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    home_nodes::Clip,
    imports::{import_folder, write_audio_folder},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";
const OTHER: &str = "/api/v1/videos/niconico%3Asm2";

async fn whole(node: &Node, video: &str) {
    let there = async || Ok(node.get_as_admin(video).await.is_ok_and(|video| video["held"] == "whole"));
    node.until("the video is stored completely", there).await.unwrap();
}

/// A node with two videos, and the output of its export to a file.
async fn full(dir: &Path) -> (Node, Value) {
    fixture().await.unwrap();
    let node = Node::start(&["--name", "attic", "--encoders", "0"]).await.unwrap();
    let files = tempfile::tempdir().unwrap();
    write_audio_folder(
        files.path(),
        &[("sm1", "Kettle Symphony", &["YTPMV"]), ("sm2", "Kettle Minor", &["音MAD"])],
    )
    .await;
    import_folder(&node, files.path(), None).await;
    whole(&node, VIDEO).await;
    whole(&node, OTHER).await;
    let output = node.cli_json(&["export", dir.join("all.car").to_str().unwrap()]).await.unwrap();
    (node, output)
}

fn told(output: &Output) -> String {
    String::from_utf8_lossy(&[output.stdout.as_slice(), &output.stderr].concat()).into_owned()
}

#[tokio::test]
async fn car_file_transfers_videos_to_an_unconnected_node() {
    let dir = tempfile::tempdir().unwrap();
    let (first, output) = full(dir.path()).await;
    assert_eq!(output["videos"], 2);
    let file = dir.path().join("all.car");
    let path = file.to_str().unwrap();
    assert_eq!(output["bytes"], fs::metadata(&file).unwrap().len());
    let again = first.cli(&["export", path]).await.unwrap();
    assert!(!again.status.success() && told(&again).contains("already exists"), "{}", told(&again));
    let is_indexed = async || Ok(first.get_as_admin("/api/v1/search").await?["total"] == 2);
    first.until("the search has both videos", is_indexed).await.unwrap();
    let few = dir.path().join("few.car");
    let output = first.cli_json(&["export", few.to_str().unwrap(), "--query", "tag:音MAD"]).await.unwrap();
    assert_eq!(output["videos"], 1);
    let none = first.cli(&["export", "none.car", "--query", "saxophone"]).await.unwrap();
    assert!(
        told(&none).contains("no matching video is complete on this node") && !Path::new("none.car").exists()
    );
    let manifest = first.get_as_admin(VIDEO).await.unwrap()["manifest"].clone();
    drop(first);

    let second = Node::start(&["--name", "barn", "--encoders", "0"]).await.unwrap();
    let bytes = fs::read(&file).unwrap();
    let half = dir.path().join("half.car");
    fs::write(&half, &bytes[..bytes.len() / 2]).unwrap();
    let refused = second.cli(&["import", half.to_str().unwrap()]).await.unwrap();
    assert!(!refused.status.success() && told(&refused).contains("incomplete"), "{}", told(&refused));
    fs::write(&half, b"RIFF is no such file").unwrap();
    assert!(!second.cli(&["import", half.to_str().unwrap()]).await.unwrap().status.success());
    let output = second.cli_json(&["import", path, "--public"]).await.unwrap();
    assert_eq!(
        (&output["videos"], &output["incomplete"], &output["damaged"]),
        (&json!(2), &json!([]), &json!(0))
    );
    whole(&second, VIDEO).await;
    whole(&second, OTHER).await;
    let video = second.get_as_admin(VIDEO).await.unwrap();
    assert_eq!((&video["title"], &video["captures"][0]["adopted"]), (&json!("Kettle Symphony"), &manifest));
    assert!(second.play_through(&video).await.unwrap() > 0);
    let verified = second.post("/api/v1/verify", &json!({})).await.unwrap().json::<Value>().await.unwrap();
    assert_eq!((&verified["problems"], &verified["strays"]), (&json!([]), &json!(0)));
    let output = second.cli_json(&["import", path, "--public"]).await.unwrap();
    assert_eq!((&output["videos"], &output["others"]), (&json!(0), &json!(2)), "it has its own now");
}

mod clients {
    use super::*;

    #[tokio::test]
    async fn ipfs_tools_fetch_and_verify_the_blobs_of_a_node() {
        let dir = tempfile::tempdir().unwrap();
        let (node, _) = full(dir.path()).await;
        let video = node.get_as_admin(VIDEO).await.unwrap();
        let manifest: Cid = video["manifest"].as_str().unwrap().parse().unwrap();
        let ask = async |query: &str| {
            node.http_request(Method::GET, &format!("/ipfs/{query}")).send().await.unwrap()
        };
        let raw = ask(&format!("{manifest}?format=raw")).await;
        assert_eq!(raw.headers()[header::CONTENT_TYPE], "application/vnd.ipld.raw");
        assert_eq!(Cid::of(Codec::DagCbor, &raw.bytes().await.unwrap()), manifest);
        assert_eq!(ask(&manifest.to_string()).await.status(), StatusCode::NOT_ACCEPTABLE);
        assert_eq!(
            ask(&format!("{}?format=raw", Cid::of(Codec::Raw, b"no"))).await.status(),
            StatusCode::NOT_FOUND
        );

        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("browser/ipfs.mjs");
        let mut program = tokio::process::Command::new("node");
        program.arg(script).arg(node.url("")).arg(manifest.to_string()).arg(dir.path().join("all.car"));
        let output = program.output().await.unwrap();
        assert!(output.status.success(), "{}", told(&output));
        let output: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!((&output["video"], &output["roots"]), (&json!("niconico:sm1"), &json!(2)), "{output}");
        assert!(output["segments"].as_u64() > Some(0) && output["blocks"].as_u64() > Some(10), "{output}");
    }
}

#[tokio::test]
async fn private_videos_keep_their_audience_in_a_car_file() {
    let fixture = fixture().await.unwrap();
    let (old, new) = tokio::try_join!(Node::at(&fixture), Node::at(&fixture)).unwrap();
    let mut clips = Vec::new();
    for (title, audience) in [("diary", "--only-me"), ("picnic", "--household"), ("harbour", "--public")] {
        clips.push(Clip::import(&old, &fixture, title, &[audience]).await);
    }
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("all.car");
    let file = file.to_str().unwrap();
    old.cli_json(&["export", file]).await.unwrap();
    for expected in [3, 0] {
        assert_eq!(new.cli_json(&["import", file, "--public"]).await.unwrap()["videos"], expected);
        until_idle(&new).await.unwrap();
    }
    let visitor = Browser::visitor(&new);
    let viewer = Browser::invited(&new, "kid", "viewer").await;
    for (clip, expected) in clips.iter().zip([[false, false], [false, true], [true, true]]) {
        let responses = [visitor.get(&clip.path).await, viewer.get(&clip.path).await];
        assert_eq!(responses.map(|response| response.status().is_success()), expected, "{}", clip.id);
    }
}
