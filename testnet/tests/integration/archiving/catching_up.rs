//! Subscriptions get all videos that their options want: after downtime, wider options, an interrupted listing and failures.

use horahora_ledger::apply::requests::list_job;
use horahora_storage::{
    db::{Batch, Store},
    tables::{REQUESTS, RequestRow},
};
use horahora_testnet::{
    chaos::clock,
    cluster::{Node, TINY_LIMITS, fixture},
    fixture::Fixture,
};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group, request_in_group},
    sites::{node_with_check_interval, request_status, tag_url},
};

/// The upload time of the first video of a tag, in milliseconds. Another one follows each minute.
const FIRST_UPLOAD_MS: u64 = 1_167_577_200_000;

/// A node with tiny limits, and without a request limit.
async fn start(fixture: &Fixture) -> (Node, TempDir) {
    let dir = TempDir::with_prefix("horahora-catch-up-").unwrap();
    std::fs::write(dir.path().join("config.toml"), "[sites.\"nicovideo.jp\"]\nrequests_per_minute = 0\n")
        .unwrap();
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let options = ["--allow-private-sources", "--proxy", &proxy, &args, &format!("{TINY_LIMITS}1")];
    (Node::start_in(dir.path(), &options).await.unwrap(), dir)
}

/// The same in a group whose videos wait for approval, so that nothing is downloaded.
async fn start_with_approvals(fixture: &Fixture) -> (Node, TempDir) {
    let (node, dir) = start(fixture).await;
    form_group(std::slice::from_ref(&node)).await;
    node.cli_json(&["group", "policy", GROUP, "--approve", "always"]).await.unwrap();
    (node, dir)
}

async fn request(node: &Node, url: &str, options: Value) -> String {
    let response = node.post("/api/v1/requests", &json!({ "url": url, "options": options })).await.unwrap();
    let body: Value = response.json().await.unwrap();
    body["id"].as_str().unwrap_or_else(|| panic!("{body}")).to_owned()
}

async fn until_listed(node: &Node, id: &str, videos: u64) {
    let is_listed = async || Ok(request_status(node, id).await["count"] == videos);
    node.until(&format!("{videos} videos are listed"), is_listed).await.unwrap();
}

#[tokio::test]
async fn a_subscription_gets_all_uploads_since_its_date_and_add_gets_the_rest() {
    let fixture = fixture().await.unwrap();
    let (mut node, _dir) = start_with_approvals(&fixture).await;
    clock::restart_with_own_clock(&mut node).await.unwrap();
    let url = tag_url("BUSY_20");
    let made = node.cli_json(&["follow", &url, "--group", GROUP]).await.unwrap();
    let id = made["id"].as_str().unwrap();
    assert_eq!(node.settled(id, &["done"]).await.unwrap()["count"], 0);
    // These are the options of a subscription that a release has made after the twentieth upload.
    let change = json!({ "options": { "since": FIRST_UPLOAD_MS + 20 * 60_000, "newest": 10 } });
    node.post(&format!("/api/v1/requests/{id}"), &change).await.unwrap().error_for_status().unwrap();
    let listed = node.settled(id, &["done"]).await.unwrap();
    assert_eq!((&listed["count"], &listed["options"]["newest"]), (&json!(0), &Value::Null));

    // Only a check is due, and the uploads fill more pages than it reads.
    node.stop().await.unwrap();
    fixture.grow("BUSY_20", 310);
    clock::set(node.data(), 20 * 60).unwrap();
    node.restart().await.unwrap();
    until_listed(&node, id, 310).await;

    node.cli_json(&["unfollow", id]).await.unwrap();
    let group = node.group(GROUP).await.unwrap()["id"].take();
    let form =
        [("url", url.as_str()), ("group", group.as_str().unwrap()), ("follow", "yes"), ("comments", "yes")];
    Browser::admin(&node).await.form("/add", &[&form[..], &[("confirmed", "true")]].concat()).await;
    let options = request_status(&node, id).await["options"].take();
    assert_eq!((&options["follow"], &options["since"]), (&json!(true), &Value::Null));
    until_listed(&node, id, 330).await;
}

#[tokio::test]
async fn a_listing_that_was_interrupted_beyond_the_deepest_page_of_its_site_reaches_the_end() {
    let fixture = fixture().await.unwrap();
    let (mut node, _dir) = start_with_approvals(&fixture).await;
    let url = tag_url("LONG_100020");
    fixture.set_error("LONG_100020", Some("503"));
    let id = request_in_group(&node, &url).await;
    node.settled(&id, &["waiting"]).await.unwrap();
    node.stop().await.unwrap();
    {
        let store = Store::open(&node.data().join("db")).unwrap();
        let (key, row) = store.readable(&REQUESTS).unwrap().remove(0);
        store.put(&REQUESTS, &key, &RequestRow { reached: 205_000, ..row }).unwrap();
        store.durable().await.unwrap();
    }
    fixture.set_error("LONG_100020", None);
    node.restart().await.unwrap();
    request_in_group(&node, &url).await;
    // The listing continues after 100,000 videos, by the date of the last one, which the site then returns again.
    until_listed(&node, &id, 21).await;
}

#[tokio::test]
async fn a_member_that_joins_during_the_first_listing_gets_the_whole_list() {
    let fixture = fixture().await.unwrap();
    let ((mut founder, _first), (member, _second)) =
        tokio::join!(start_with_approvals(&fixture), start(&fixture));
    let url = tag_url("JOINED_110");
    fixture.set_error("JOINED_110", Some("503"));
    let id = request_in_group(&founder, &url).await;
    founder.settled(&id, &["waiting"]).await.unwrap();
    founder.stop().await.unwrap();
    {
        // With the overlap, the listing continues on the second page.
        let store = Store::open(&founder.data().join("db")).unwrap();
        let (key, row) = store.readable(&REQUESTS).unwrap().remove(0);
        store.put(&REQUESTS, &key, &RequestRow { reached: 300, has_read_alone: true, ..row }).unwrap();
        store.durable().await.unwrap();
    }
    founder.restart().await.unwrap();
    member.cli_json(&["pause"]).await.unwrap();
    let ticket = founder.cli_json(&["invite", GROUP]).await.unwrap()["ticket"].take();
    member.cli_json(&["join", "--links=yes", ticket.as_str().unwrap()]).await.unwrap();
    let has_joined = async || Ok(founder.group(GROUP).await?["members"] == 2);
    founder.until("the member has joined", has_joined).await.unwrap();
    fixture.set_error("JOINED_110", None);
    request_in_group(&founder, &url).await;
    let path = format!("/api/v1/requests/{id}");
    let has_all = async || Ok(member.get_as_admin(&path).await.is_ok_and(|request| request["count"] == 110));
    member.until("the member has all videos", has_all).await.unwrap();
}

#[tokio::test]
async fn a_listing_that_continues_behind_its_known_videos_starts_again() {
    let fixture = fixture().await.unwrap();
    let (mut node, _dir) = start_with_approvals(&fixture).await;
    let url = tag_url("MOVED_5");
    let made = node.cli_json(&["archive", &url, "--group", GROUP]).await.unwrap();
    let id = made["id"].as_str().unwrap();
    let is_listed = async || Ok(request_status(&node, id).await["checked_at"].is_u64());
    node.until("the first listing has ended", is_listed).await.unwrap();
    node.stop().await.unwrap();
    {
        let store = Store::open(&node.data().join("db")).unwrap();
        let (key, mut row) = store.readable(&REQUESTS).unwrap().remove(0);
        (row.listings, row.reached) = (2, 400);
        let mut batch = Batch::default();
        batch.put(&REQUESTS, &key, &row);
        list_job(&row).put(&mut batch);
        store.write(batch).unwrap();
        store.durable().await.unwrap();
    }
    fixture.grow("MOVED_5", 305);
    node.restart().await.unwrap();
    until_listed(&node, id, 310).await;
}

#[tokio::test]
async fn a_check_finds_a_new_first_entry_of_a_long_mylist() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_with_check_interval(&fixture, 2).await;
    form_group(std::slice::from_ref(&node)).await;
    node.cli_json(&["group", "policy", GROUP, "--approve", "always"]).await.unwrap();
    let id = request_in_group(&node, "https://www.nicovideo.jp/mylist/120").await;
    let is_listed = async || Ok(request_status(&node, &id).await["checked_at"].is_u64());
    node.until("the first listing has ended", is_listed).await.unwrap();
    fixture.grow("mylist_120", 1);
    until_listed(&node, &id, 121).await;
}

#[tokio::test]
async fn checks_find_new_uploads_while_a_listing_fails() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_with_check_interval(&fixture, 2).await;
    form_group(std::slice::from_ref(&node)).await;
    node.cli_json(&["group", "policy", GROUP, "--approve", "always"]).await.unwrap();
    let id = request_in_group(&node, &tag_url("OUTAGE_1")).await;
    let is_listed = async || Ok(request_status(&node, &id).await["checked_at"].is_u64());
    node.until("the first listing has ended", is_listed).await.unwrap();
    fixture.set_error("snapshot", Some("503"));
    node.cli_json(&["downloads", "retry", &id]).await.unwrap();
    fixture.grow("OUTAGE_1", 1);
    until_listed(&node, &id, 2).await;
}

#[tokio::test]
async fn a_source_whose_first_listing_has_failed_is_read_again_after_a_day() {
    let fixture = fixture().await.unwrap();
    let (mut node, _dir) = start_with_approvals(&fixture).await;
    clock::restart_with_own_clock(&mut node).await.unwrap();
    fixture.set_error("t_3", Some("removed"));
    let id = request_in_group(&node, &format!("{}/fixtube/user/t_3", fixture.site())).await;
    node.settled(&id, &["gone", "failed", "refused"]).await.unwrap();
    node.stop().await.unwrap();
    fixture.set_error("t_3", None);
    clock::set(node.data(), 25 * 3_600).unwrap();
    node.restart().await.unwrap();
    until_listed(&node, &id, 3).await;
}

#[tokio::test]
async fn a_retry_covers_every_failed_video_although_the_list_fails() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = start(&fixture).await;
    (1..=5).for_each(|number| fixture.set_error(&format!("fxt{number}"), Some("geo")));
    let id = request(&node, &format!("{}/fixtube/user/t_5", fixture.site()), json!({ "media": false })).await;
    let until_five = async |state: &str| {
        let has_all = async || Ok(request_status(&node, &id).await["counts"][state] == 5);
        node.until(&format!("all videos are {state}"), has_all).await.unwrap();
    };
    until_five("failed").await;
    (1..=5).for_each(|number| fixture.set_error(&format!("fxt{number}"), None));
    fixture.set_error("t_5", Some("removed"));
    node.cli_json(&["downloads", "retry", &id]).await.unwrap();
    until_five("done").await;
}

#[tokio::test]
async fn a_list_without_dates_is_read_only_until_its_videos_are_too_old() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = start(&fixture).await;
    let made =
        node.cli_json(&["follow", "https://ch.nicovideo.jp/rabbit_90/video", "--household"]).await.unwrap();
    let listed = node.settled(made["id"].as_str().unwrap(), &["done"]).await.unwrap();
    assert!((4..=6).contains(&listed["count"].as_u64().unwrap()), "one run of entries: {listed}");
    assert_eq!(listed["completeness"]["missing"], 0, "{listed}");
}
