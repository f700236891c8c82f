//! A node with its blobs in an S3 bucket works while the bucket is offline, and can be restored from it.

use std::{fs, path::Path};

use horahora_protocol::manifest::Manifest;
use horahora_testnet::stored::until_idle;
use horahora_testnet::{
    cluster::{Node, fixture},
    s3::S3,
};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::home_nodes::health;

/// The health check of the bucket: `ok` or `bad`, and its text.
async fn bucket(node: &Node) -> (String, String) {
    let health = node.get_as_admin("/api/v1/health").await.unwrap();
    let findings = health["findings"].as_array().unwrap();
    let found = findings.iter().find(|finding| finding["title"] == "Bucket").unwrap();
    let word = |key: &str| found[key].as_str().unwrap_or_default().to_owned();
    (word("state"), word("said"))
}

async fn all_there(node: &Node) {
    let there = async || Ok(bucket(node).await.1.starts_with("All data is stored in"));
    node.until("everything is in the bucket", there).await.unwrap();
}

/// Bytes of the blobs on the node's own disk.
fn on_the_disk(node: &Node) -> u64 {
    use std::os::unix::fs::MetadataExt;
    let read = |dir: &Path| fs::read_dir(dir).into_iter().flatten().flatten();
    let folders = read(&node.data().join("blobs"));
    folders
        .flat_map(|folder| read(&folder.path()))
        .filter_map(|file| file.metadata().ok())
        .map(|found| found.blocks() * 512)
        .sum()
}

async fn verify(node: &Node) -> Value {
    let verified: Value = node.post("/api/v1/verify", &json!({})).await.unwrap().json().await.unwrap();
    assert_eq!(verified["problems"], json!([]));
    verified
}

#[tokio::test]
#[cfg_attr(not(feature = "bucket"), ignore = "needs the feature `bucket`")]
async fn bucket_outage_loses_nothing_and_the_bucket_restores_a_lost_disk() {
    let (fixture, mut s3) = (fixture().await.unwrap(), S3::start().await.unwrap());
    let url = s3.bucket("archive").unwrap();
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let options = ["--allow-private-sources", "--proxy", &proxy, &args, "--bucket", &url, "--cache-gb", "0"];
    let mut node = Node::start(&options).await.unwrap();
    let site = fixture.site();
    let first = node.archive(&format!("{site}/fixtube/watch/fx1")).await.unwrap().remove(0);
    until_idle(&node).await.unwrap();
    all_there(&node).await;
    let played = node.play_through(&first).await.unwrap();
    assert!(on_the_disk(&node) * 2 < played, "{} of {played} bytes are on the disk", on_the_disk(&node));
    node.kill().await.unwrap();
    node.restart().await.unwrap();

    s3.stop().await;
    let second = node.archive(&format!("{site}/fixtube/watch/fxvp9")).await.unwrap().remove(0);
    let away = async || Ok(bucket(&node).await.0 == "bad");
    node.until("the node reports that the bucket is offline", away).await.unwrap();
    assert!(node.play_through(&second).await.unwrap() > 0, "new blobs are stored on the disk");
    assert!(node.play_through(&first).await.is_err());
    assert_eq!(health(&node, "What is on it").await, "ok", "an outage is not damage");
    let scrub = node.cli(&["doctor", "--repair"]).await.unwrap();
    let message = String::from_utf8_lossy(&scrub.stderr);
    assert!(!scrub.status.success() && message.contains("could not check the stored data"), "{message}");
    // The API keeps this title of the first release for the check of stored data.
    let stored_data = health(&node, "What is on it").await;
    assert_ne!(stored_data, "ok", "the health check must report the stopped scrub");
    node.kill().await.unwrap();
    node.restart().await.unwrap();

    s3.again().await.unwrap();
    all_there(&node).await;
    for video in [&first, &second] {
        assert!(node.play_through(video).await.unwrap() > 0);
    }
    let before = verify(&node).await;

    // This server answers that nothing exists. The node must not treat its data as deleted.
    s3.astray().await.unwrap();
    let read_again =
        async || node.post("/api/v1/scrub", &json!({})).await.unwrap().error_for_status().unwrap();
    read_again().await;
    let strange = async || Ok(bucket(&node).await.0 == "bad");
    node.until("the node does not treat its blobs as deleted", strange).await.unwrap();
    s3.stop().await;
    s3.again().await.unwrap();
    read_again().await;
    let ended = async || Ok(node.get_as_admin("/api/v1/scrub").await?["ended"].is_u64());
    node.until("the second scrub has finished", ended).await.unwrap();
    assert_eq!(node.get_as_admin("/api/v1/scrub").await.unwrap()["lost"], json!([]));
    assert_eq!(node.play_through(&first).await.unwrap(), played);

    // The disk is lost, except for the key.
    all_there(&node).await;
    node.stop().await.unwrap();
    let key = fs::read(node.data().join("identity.key")).unwrap();
    fs::remove_dir_all(node.data()).unwrap();
    fs::create_dir(node.data()).unwrap();
    fs::write(node.data().join("identity.key"), key).unwrap();
    assert!(node.restart().await.is_err() && node.log().contains("Run `horahora rebuild`"), "{}", node.log());
    let made = node.cli_json(&["rebuild"]).await.unwrap();
    assert_eq!((&made["videos"], &made["lost"]), (&json!(2), &json!(0)), "{made}");
    node.restart().await.unwrap();
    assert_eq!(verify(&node).await["bytes"], before["bytes"]);
    assert_eq!(node.play_through(&first).await.unwrap(), played);

    let count = |ending: &str| {
        s3.objects("archive").iter().filter(|name| format!("{name:?}").contains(ending)).count()
    };
    let block = node.bytes(&format!("/blobs/{}", first["manifest"].as_str().unwrap())).await.unwrap();
    let (chunk, packs) =
        (Manifest::decode(&block).unwrap().original[0].chunks[0].cid.to_string(), count(".pack"));
    assert_eq!(count(&chunk), 1);
    let path = format!("/api/v1/videos/{}", first["id"].as_str().unwrap().replace(':', "%3A"));
    let deleting = node.http_request(Method::DELETE, &path).bearer_auth(node.token());
    let deleted = deleting.json(&json!({ "reason": "a test", "last": true })).send().await.unwrap();
    assert!(deleted.status().is_success());
    let fewer = async || Ok(count(&chunk) == 0 && count(".pack") < packs);
    node.until("deleted blobs are also deleted in the bucket", fewer).await.unwrap();

    // Without the bucket in the settings, the node reports the problem and treats no data as lost.
    node.stop().await.unwrap();
    node.set_options(&[]);
    let forgotten = node.cli(&["run", "--http", "127.0.0.1:0", "--no-mdns"]).await.unwrap();
    let output = String::from_utf8_lossy(&forgotten.stderr);
    assert!(!forgotten.status.success() && output.contains("s3://archive"), "{output}");
}
