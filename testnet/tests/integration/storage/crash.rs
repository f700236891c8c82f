//! A node that is killed at any moment resumes its work. No confirmed request is lost, and no unreferenced data stays.

use std::{fs, path::Path, time::Duration};

use horahora_testnet::cluster::IN_ADVANCE;
use horahora_testnet::cluster::{Node, fixture};
use serde_json::Value;
use tokio::time::MissedTickBehavior;

use crate::support::{altered_tools::AlteredTools, sites::node_with_options};

/// Content of all journals of unfinished captures.
fn journals(data: &Path) -> String {
    let folders = fs::read_dir(data.join("jobs")).into_iter().flatten().flatten();
    folders.filter_map(|folder| fs::read_to_string(folder.path().join("blobs.log")).ok()).collect()
}

/// Whether a job is about to write a manifest in a folder that no longer has the download.
fn publishes_again(data: &Path) -> bool {
    let mut folders =
        fs::read_dir(data.join("jobs")).into_iter().flatten().flatten().map(|folder| folder.path());
    folders.any(|folder| {
        !folder.join("fetched.json").exists()
            && fs::read_to_string(folder.join("blobs.log")).is_ok_and(|journal| journal.contains("bafyr4i"))
    })
}

fn downloading(data: &Path) -> bool {
    let folders = fs::read_dir(data.join("jobs")).into_iter().flatten().flatten();
    let mut files = folders.flat_map(|folder| fs::read_dir(folder.path()).into_iter().flatten().flatten());
    files.any(|file| file.file_name().to_string_lossy().ends_with(".part"))
}

/// Checks that all videos are complete, and that no other data is left.
async fn assert_clean(node: &mut Node) {
    // A video is shown as done when its last record is on the disk. Its folder is deleted directly after that.
    let jobs = node.data().join("jobs");
    node.until("the work folder is empty", async || Ok(fs::read_dir(&jobs)?.next().is_none())).await.unwrap();
    node.kill().await.unwrap();
    let report = node.cli(&["--json", "doctor", "--verify"]).await.unwrap();
    let report: Value = serde_json::from_slice(&report.stdout).unwrap();
    assert_eq!(report["problems"], serde_json::json!([]), "{report}");
    assert_eq!(report["strays"], 0, "{report}");
    let left: Vec<_> = fs::read_dir(node.data().join("blobs/tmp")).unwrap().flatten().collect();
    assert!(left.is_empty(), "{left:?}");
    node.restart().await.unwrap();
}

/// Requests `source`, kills the node as soon as `moment` returns true, and lets it finish. Returns whether this happened
/// before the job was done.
async fn killed_at(node: &mut Node, source: &str, moment: impl Fn(&Path) -> bool) -> bool {
    let id = node.request(source).await.unwrap();
    let data = node.data().to_owned();
    let path = format!("/api/v1/requests/{id}");
    let mut seen = false;
    let watching = async {
        let mut polls = tokio::time::interval(Duration::from_millis(1));
        polls.set_missed_tick_behavior(MissedTickBehavior::Delay);
        for round in 0_u64.. {
            if moment(&data) {
                seen = true;
                break;
            }
            if round % 200 == 0 && node.get_as_admin(&path).await.unwrap()["state"] == "done" {
                break;
            }
            polls.tick().await;
        }
    };
    tokio::time::timeout(horahora_testnet::cluster::deadline(), watching)
        .await
        .expect("the moment or the end comes");
    node.kill().await.unwrap();
    node.restart().await.unwrap();
    node.settled(&id, &["done"]).await.unwrap();
    seen
}

#[tokio::test]
async fn download_resumes_after_a_kill() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    fixture.hold(true);
    let source = format!("{}/fixtube/watch/fx1", fixture.site());
    let id = node.request(&source).await.unwrap();
    let data = node.data().to_owned();
    node.until("a part of the download is on the disk", async || Ok(downloading(&data))).await.unwrap();
    node.kill().await.unwrap();
    fixture.hold(false);
    node.restart().await.unwrap();
    node.settled(&id, &["done"]).await.unwrap();
    assert_clean(&mut node).await;
}

#[tokio::test]
async fn job_finishes_after_kills_during_packaging_transcoding_and_publishing() {
    let fixture = fixture().await.unwrap();
    let pausing = AlteredTools::pausing_after(100_000).await;
    let mut node = node_with_options(&fixture, &[&pausing.options()[..], &[IN_ADVANCE]].concat()).await;
    let site = fixture.site();
    let mut sources = (1..).map(|n| format!("{site}/fixtube/watch/fx{n}"));
    // The video is published, and more segments are still being created.
    let id = node.request(&sources.next().unwrap()).await.unwrap();
    let transcodes = async || {
        let jobs = node.get_as_admin("/api/v1/jobs").await?;
        let mut jobs = jobs["items"].as_array().into_iter().flatten();
        Ok(jobs.any(|job| job["doing"].as_str().is_some_and(|doing| doing.starts_with("transcodes"))))
    };
    node.until("the node is transcoding", transcodes).await.unwrap();
    node.kill().await.unwrap();
    pausing.resume();
    node.restart().await.unwrap();
    node.settled(&id, &["done"]).await.unwrap();
    assert_clean(&mut node).await;

    let raw = |data: &Path| journals(data).contains("bafkr4i");
    let manifests = |data: &Path, min: usize| journals(data).matches("bafyr4i").count() >= min;
    // Two moments. While packaging, the first segments are stored without a manifest. While publishing, the manifest is
    // about to be written. The start record is the first structured blob.
    for (stage, moment) in [
        ("packaging", Box::new(|data: &Path| raw(data) && !manifests(data, 1)) as Box<dyn Fn(&Path) -> bool>),
        ("publishing", Box::new(|data: &Path| manifests(data, 2))),
        ("publishing again", Box::new(publishes_again)),
    ] {
        let mut caught = false;
        for source in sources.by_ref().take(10) {
            caught = killed_at(&mut node, &source, &moment).await;
            assert_clean(&mut node).await;
            if caught {
                break;
            }
        }
        assert!(caught, "{stage} was never seen");
    }
}

#[tokio::test]
async fn acknowledged_requests_survive_a_kill() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    fixture.hold(true);
    let mut ids = Vec::new();
    for n in 1..=5 {
        ids.push(node.request(&format!("{}/fixtube/watch/fx{n}", fixture.site())).await.unwrap());
        node.kill().await.unwrap();
        node.restart().await.unwrap();
        for id in &ids {
            let request = node.get_as_admin(&format!("/api/v1/requests/{id}")).await.unwrap();
            assert_eq!(&request["id"], id);
        }
    }
    fixture.hold(false);
    for id in &ids {
        node.settled(id, &["done"]).await.unwrap();
    }
    assert_clean(&mut node).await;
}
