//! Nothing is done until it matches its site, and a block of this node costs no video.

use std::fs;

use fastrand::Rng;
use horahora_protocol::{codec, manifest::Manifest};
use horahora_storage::{
    db::{Batch, Store, Table},
    tables::{CAPTURES, Code, JOBS, JobRow, State},
};
use horahora_testnet::{
    chaos::clock,
    cluster::{Node, fixture},
    fixture::{Fixture, youtube::watch_url},
};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    html::{ReadHtml, until_page_shows},
    storage::blob_path,
    youtube::{Setup, missing_parts},
};

mod members;

const VIDEOS: usize = 6;
const LIST: &str = "t_6_all";
const DAY_S: i64 = 86_400;

async fn tiny(node: &Node, number: usize) -> Value {
    node.get_as_admin(&format!("/api/v1/videos/fixtube%3Afxt{number}")).await.unwrap_or_default()
}

fn link(fixture: &Fixture, path: &str) -> String {
    format!("{}/fixtube/{path}", fixture.site())
}

/// Restarts a node this many days after the real time.
async fn skip_to(node: &mut Node, days: i64) {
    node.stop().await.unwrap();
    clock::set(node.data(), days * DAY_S).unwrap();
    node.restart().await.unwrap();
}

/// Waits until a request has these numbers, and checks that nothing is left out of its sums.
async fn until_counts(node: &Node, id: &str, archived: usize, missing: usize) -> Value {
    let path = format!("/api/v1/requests/{id}");
    let has_numbers = async || {
        let sums = node.get_as_admin(&path).await?["completeness"].take();
        Ok(sums["on_site"] == VIDEOS && sums["archived"] == archived && sums["missing"] == missing)
    };
    node.until(&format!("{archived} archived and {missing} missing"), has_numbers).await.unwrap();
    node.get_as_admin(&path).await.unwrap()
}

#[tokio::test]
async fn a_site_that_cuts_and_blocks_leaves_named_gaps_until_it_gives_everything() {
    let mut chance =
        Rng::with_seed(std::env::var("HORAHORA_TEST_SEED").map_or(1, |seed| seed.parse().unwrap()));
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    clock::restart_with_own_clock(&mut node).await.unwrap();
    // The list starts with the highest number.
    let listed = chance.usize(2..VIDEOS);
    let short = format!("fxt{}", VIDEOS - chance.usize(..listed));
    fixture.cut_list(LIST, Some(listed));
    fixture.cut_media(&short, true);
    let body = json!({ "url": link(&fixture, &format!("list/{LIST}")), "options": { "follow": false } });
    let request: Value = node.post("/api/v1/requests", &body).await.unwrap().json().await.unwrap();
    let id = request["id"].as_str().unwrap();
    let gaps = until_counts(&node, id, listed - 1, VIDEOS - listed + 1).await["left_out"].to_string();
    assert!(gaps.contains(&format!("the site counts {VIDEOS}, and the node received {listed}")), "{gaps}");
    assert!(gaps.contains("the end of 1 video"), "{gaps}");

    let refusal = ["401", "429"][chance.usize(..2)];
    (1..=VIDEOS).for_each(|number| fixture.set_error(&format!("fxt{number}"), Some(refusal)));
    fixture.cut_list(LIST, None);
    fixture.cut_media(&short, false);
    skip_to(&mut node, 2).await;
    let is_blocked =
        async || Ok(node.get_as_admin("/api/v1/sites").await?.to_string().contains("rate_limited"));
    node.until("the site is paused", is_blocked).await.unwrap();
    let jobs = node.get_as_admin("/api/v1/jobs").await.unwrap();
    assert!(
        jobs["items"].as_array().unwrap().iter().all(|job| job["attempts"].as_u64().unwrap_or(0) == 0),
        "{jobs}"
    );

    (1..=VIDEOS).for_each(|number| fixture.set_error(&format!("fxt{number}"), None));
    skip_to(&mut node, 4).await;
    assert_eq!(until_counts(&node, id, VIDEOS, 0).await["left_out"], Value::Null);
}

#[tokio::test]
async fn a_short_download_is_a_problem_until_a_retry_completes_it() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    fixture.cut_media("fxt1", true);
    let id = node.request(&link(&fixture, "watch/fxt1")).await.unwrap();
    until_page_shows(&node, "/downloads?filter=failed", &[id.as_str(), ">Incomplete<", "value=\"retry\""])
        .await;
    fixture.cut_media("fxt1", false);
    Browser::admin(&node).await.form(&format!("/archive/{id}"), &[("do", "retry")]).await;
    until_page_shows(&node, "/downloads?filter=done", &[id.as_str(), ">Complete<"]).await;
}

#[tokio::test]
async fn equal_results_a_week_apart_end_the_attempts_and_keep_the_note() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    clock::restart_with_own_clock(&mut node).await.unwrap();
    fixture.cut_media("fxt1", true);
    let video = node.archive(&link(&fixture, "watch/fxt1")).await.unwrap().remove(0);
    assert_eq!(
        (missing_parts(&video), &video["duration_s"]),
        (vec!["formats: too_short".to_owned()], &json!(37.0))
    );
    skip_to(&mut node, 8).await;
    let has_note = async || Ok(missing_parts(&tiny(&node, 1).await) == ["formats: announced_length"]);
    node.until("the attempts end", has_note).await.unwrap();
    assert_eq!(tiny(&node, 1).await["captures"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn a_refusal_is_the_videos_own_if_the_site_gives_another() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    node.archive(&link(&fixture, "watch/fxt1")).await.unwrap();
    fixture.set_error("fxt2", Some("401"));
    let id = node.request(&link(&fixture, "watch/fxt2")).await.unwrap();
    assert_eq!(node.settled(&id, &["waiting"]).await.unwrap()["code"], "forbidden");
    node.archive(&link(&fixture, "watch/fxt3")).await.unwrap();
}

#[tokio::test]
async fn a_block_is_recognised_at_the_video_that_worked_last() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    for id in ["fxt1", "fxt2"] {
        node.archive(&link(&fixture, &format!("watch/{id}"))).await.unwrap();
        fixture.set_error(id, Some("401"));
    }
    node.post("/api/v1/videos/fixtube%3Afxt2/look", &json!({})).await.unwrap().error_for_status().unwrap();
    let is_blocked =
        async || Ok(node.get_as_admin("/api/v1/sites").await?.to_string().contains("rate_limited"));
    node.until("the site is paused", is_blocked).await.unwrap();
}

#[tokio::test]
async fn an_unclear_answer_counts_as_gone_only_a_day_later() {
    let mut setup = Setup::start().await;
    clock::restart_with_own_clock(&mut setup.node).await.unwrap();
    // The video that worked last is deleted too.
    setup.archive("short______").await;
    setup.set("short______", json!({ "refusal": "missing" }));
    setup.set("unclear____", json!({ "refusal": "missing" }));
    let request = setup.request(&watch_url("unclear____"), json!({})).await;
    assert_eq!([&request["state"], &request["code"]], ["waiting", "forbidden"], "{request}");
    assert_eq!(setup.video("unclear____").await["gone_at"], Value::Null);
    skip_to(&mut setup.node, 2).await;
    setup.until("it is gone", async || Ok(setup.video("unclear____").await["state"] == "gone")).await;
}

#[tokio::test]
async fn denied_media_of_two_videos_is_a_block() {
    let setup = Setup::start().await;
    for (id, code) in [("first______", "extractor_broken"), ("second_____", "rate_limited")] {
        setup.set(id, json!({ "status": { "media": 403 } }));
        assert_eq!(setup.request(&watch_url(id), json!({})).await["code"], code, "{id}");
    }
}

#[tokio::test]
async fn one_deletion_reveals_the_others_of_its_creator() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    node.archive(&link(&fixture, &format!("list/{LIST}"))).await.unwrap();
    (1..=VIDEOS).for_each(|number| fixture.set_error(&format!("fxt{number}"), Some("removed")));
    node.post("/api/v1/videos/fixtube%3Afxt1/look", &json!({})).await.unwrap().error_for_status().unwrap();
    for number in 1..=VIDEOS {
        node.until("the video is marked", async || Ok(!tiny(&node, number).await["gone_at"].is_null()))
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn a_followed_creator_keeps_the_picture_and_the_description() {
    let setup = Setup::start().await;
    setup.set("own________", json!({ "channel": "@own" }));
    setup.youtube().set(json!({ "channels": { "@own": { "videos": ["own________"] } } }));
    for (url, site, about) in [
        ("https://www.youtube.com/@own", "youtube", "@own"),
        ("https://www.nicovideo.jp/user/4242", "niconico", "4242"),
    ] {
        let body = json!({ "url": url, "options": { "newest": 1 } });
        let request: Value = setup.node.post("/api/v1/requests", &body).await.unwrap().json().await.unwrap();
        let done = setup.node.settled(request["id"].as_str().unwrap(), &["done"]).await.unwrap();
        let admin = Browser::admin(&setup.node).await;
        let watch = admin.get(&format!("/watch/{}", done["videos"][0].as_str().unwrap())).await.html().await;
        let creator =
            watch.split(&format!("href=\"/creators/{site}/")).nth(1).unwrap().split('"').next().unwrap();
        let page = admin.get(&format!("/creators/{site}/{creator}")).await.html().await;
        assert!(
            page.contains("src=\"data:image/jpeg;base64,") && !page.contains(&format!("<{about}>")),
            "{page}"
        );
        assert!(page.contains("About this creator"), "{page}");
    }
}

#[tokio::test]
async fn a_video_that_a_release_gave_up_during_a_block_is_tried_again() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    fixture.set_error("fxt1", Some("login"));
    let id = node.request(&link(&fixture, "watch/fxt1")).await.unwrap();
    node.settled(&id, &["needs-operator"]).await.unwrap();
    node.stop().await.unwrap();
    fixture.set_error("fxt1", None);

    // This is the database that a release has after twelve refusals.
    let store = Store::open(&node.data().join("db")).unwrap();
    let mut batch = Batch::default();
    for (_, job) in
        store.readable(&JOBS).unwrap().into_iter().filter(|(_, job)| job.code == Some(Code::Login))
    {
        JobRow { state: State::Failed, code: Some(Code::RateLimited), attempts: 12, ..job }.put(&mut batch);
    }
    batch.remove(&Table::<String>::named("meta"), b"retried_with_block_rules");
    store.write(batch).unwrap();
    drop(store);
    node.restart().await.unwrap();
    node.settled(&id, &["done"]).await.unwrap();
}

#[tokio::test]
async fn a_channel_includes_a_video_that_only_its_list_of_uploads_has() {
    let setup = Setup::start().await;
    for id in ["listed_____", "forgotten__"] {
        setup.set(id, json!({ "channel": "@own" }));
    }
    let channel = json!({ "videos": ["listed_____"], "without_tab": ["forgotten__"] });
    setup.youtube().set(json!({ "channels": { "@own": channel } }));
    let request = setup.request("https://www.youtube.com/@own", json!({})).await;
    assert_eq!(request["completeness"]["archived"], 2, "{request}");
}

#[tokio::test]
async fn a_short_download_of_a_release_is_found_after_the_upgrade() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    fixture.cut_media("fxt1", true);
    node.archive(&link(&fixture, "watch/fxt1")).await.unwrap();
    node.stop().await.unwrap();
    fixture.cut_media("fxt1", false);

    // A release stored the announced length, and no gap.
    let store = Store::open(&node.data().join("db")).unwrap();
    let (key, mut capture) = store.readable(&CAPTURES).unwrap().remove(0);
    let block = fs::read(blob_path(&node, capture.revisions.last().unwrap())).unwrap();
    let mut manifest = Manifest::decode(&block).unwrap();
    manifest.meta.duration_ms = 40_000;
    let (cid, block) = codec::block(&manifest);
    fs::create_dir_all(blob_path(&node, &cid).parent().unwrap()).unwrap();
    fs::write(blob_path(&node, &cid), block).unwrap();
    capture.revisions.push(cid);
    let mut batch = Batch::default();
    batch.put(&CAPTURES, &key, &capture);
    let gaps = Table::<()>::named("missing_parts");
    store.keys(&gaps, None, usize::MAX).unwrap().iter().for_each(|key| batch.remove(&gaps, key));
    batch.remove(&Table::<()>::named("meta"), b"local/lengths_compared");
    store.write(batch).unwrap();
    drop(store);
    node.restart().await.unwrap();
    let is_whole = async || {
        let video = tiny(&node, 1).await;
        Ok(video["captures"].as_array().unwrap().len() == 2 && missing_parts(&video).is_empty())
    };
    node.until("the whole video is downloaded", is_whole).await.unwrap();
}
