//! Filters and rejections leave out videos on every member, also if only a download reveals their details.

use horahora_testnet::{
    cluster::{Node, TINY_LIMITS, fixture},
    fixture::Fixture,
};
use serde_json::{Value, json};

use crate::support::groups::{GROUP, form_group};

/// Every video of fixtube has this tag, but its lists name none.
const TAG: &str = "うさぎ";

async fn two_members(fixture: &Fixture) -> [Node; 2] {
    let options = ["--encoders", "0"];
    let nodes =
        [Node::at_with(fixture, &options).await.unwrap(), Node::at_with(fixture, &options).await.unwrap()];
    form_group(&nodes).await;
    nodes
}

fn list(fixture: &Fixture, videos: u32) -> String {
    format!("{}/fixtube/user/m_{videos}", fixture.site())
}

fn served(fixture: &Fixture, videos: u32) -> Vec<u64> {
    (1..=videos).map(|number| fixture.served(&format!("fxm{number}"))).collect()
}

/// Waits until the only download of each node has these numbers of archived and left-out videos, and no others.
async fn until_counted(nodes: &[Node], archived: u64, left_out: u64) -> Value {
    let mut request = Value::Null;
    for node in nodes {
        let what = format!("{archived} videos are archived, and {left_out} are left out");
        let is_counted = async || {
            request = node.get_as_admin("/api/v1/requests").await?["items"][0].take();
            let sums = ["archived", "left_out", "waiting", "missing", "gone"]
                .map(|key| &request["completeness"][key]);
            Ok(json!(sums) == json!([archived, left_out, 0, 0, 0]))
        };
        let counted = node.until(&what, is_counted).await;
        counted.unwrap_or_else(|error| panic!("{request}\n{error:#}"));
    }
    request
}

#[tokio::test]
async fn filters_leave_out_videos_on_every_member_until_they_are_taken_or_wanted() {
    let fixture = fixture().await.unwrap();
    let nodes = two_members(&fixture).await;
    let [a, b] = &nodes;
    let url = list(&fixture, 4);
    let follow = ["follow", &url, "--all", "--group", GROUP, "--title", "-FXM1 -実況", "--without-tags", TAG];
    a.cli_json(&follow).await.unwrap();
    let request = until_counted(&nodes, 0, 4).await;
    let id = request["id"].as_str().unwrap();
    assert_eq!((&request["filtered"], &request["counts"]["failed"]), (&json!(4), &json!(0)));
    assert_eq!(request["options"]["title"], "-FXM1 -実況");
    assert_eq!(served(&fixture, 4), [0; 4]);
    let listed = b.cli_json(&["downloads", "filtered", id]).await.unwrap()["items"].take();
    let reason =
        |id: &str| &listed.as_array().unwrap().iter().find(|video| video["id"] == id).unwrap()["reason"];
    assert_eq!(reason("fixtube:fxm1"), "Left out: the title contains “FXM1”.");
    assert_eq!(reason("fixtube:fxm2"), "Left out: the video has the tag “うさぎ”.");

    let unknown = b.cli(&["downloads", "take", id, "fixtube:fxm9"]).await.unwrap();
    assert!(String::from_utf8_lossy(&unknown.stderr).contains("does not list"), "{unknown:?}");
    b.cli_json(&["downloads", "take", id, "fixtube:fxm2"]).await.unwrap();
    until_counted(&nodes, 1, 3).await;
    assert_eq!(served(&fixture, 4), [0, 1, 0, 0]);

    b.cli_json(&["downloads", "edit", id, "--without-tags", ""]).await.unwrap();
    until_counted(&nodes, 3, 1).await;
    assert_eq!(served(&fixture, 4), [0, 1, 1, 1]);

    a.cli_json(&["archive", &list(&fixture, 1), "--group", GROUP]).await.unwrap();
    let path = format!("/api/v1/requests/{id}");
    let is_archived = async || Ok(b.get_as_admin(&path).await?["completeness"]["archived"] == 4);
    b.until("another request has brought the last video", is_archived).await.unwrap();
}

#[tokio::test]
async fn every_member_downloads_videos_that_were_too_old_once_the_date_is_earlier() {
    let fixture = fixture().await.unwrap();
    let nodes = two_members(&fixture).await;
    let [a, b] = &nodes;
    // This list has no dates, so only a download shows the age of a video.
    a.cli_json(&["follow", "https://ch.nicovideo.jp/rabbit_2/video", "--group", GROUP]).await.unwrap();
    let request = until_counted(&nodes, 0, 2).await;
    b.cli_json(&["pause"]).await.unwrap();
    b.cli_json(&["downloads", "edit", request["id"].as_str().unwrap(), "--since", "2007-01-01"])
        .await
        .unwrap();
    until_counted(&nodes[..1], 2, 0).await;
}

#[tokio::test]
async fn a_rejected_tag_stops_downloads_whose_list_names_no_tags() {
    let fixture = fixture().await.unwrap();
    let nodes = two_members(&fixture).await;
    let [a, b] = &nodes;
    a.cli_json(&["approve", "--tag", TAG, "--refuse", "--group", GROUP]).await.unwrap();
    a.cli_json(&["archive", &list(&fixture, 3), "--group", GROUP]).await.unwrap();
    until_counted(&nodes, 0, 3).await;
    assert_eq!(served(&fixture, 3), [0; 3]);
    for node in [a, b] {
        let video = node.get_as_admin("/api/v1/videos/fixtube%3Afxm2").await.unwrap();
        assert_eq!((&video["state"], &video["code"]), (&json!("refused"), &json!("disapproved")));
    }

    a.cli_json(&["approve", "--tag", TAG, "--group", GROUP]).await.unwrap();
    until_counted(&nodes, 3, 0).await;
    assert_eq!(served(&fixture, 3), [1; 3]);
}

#[tokio::test]
async fn filters_from_forms_are_previewed_and_survive_a_move_and_a_rebuild() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at_with(&fixture, &["--encoders", "0", &format!("{TINY_LIMITS}1")]).await.unwrap()];
    let [node] = &nodes;
    let submit = async |path: &str, fields: &[(&str, &str)]| {
        let body = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        let request = node.http_request(reqwest::Method::POST, path).header("accept", "text/html");
        let request = request.header("content-type", "application/x-www-form-urlencoded").body(body);
        request.bearer_auth(node.token()).send().await.unwrap().text().await.unwrap()
    };
    let url = list(&fixture, 6);
    let page =
        submit("/add", &[("url", &url), ("do", "preview"), ("title", "-fxm1"), ("without_tags", TAG)]).await;
    assert!(page.contains("Kept: 1 of the first 2.") && page.contains("no length for 1"), "{page}");
    let page = submit("/add", &[("url", &url), ("min_length", "2:00"), ("max_length", "1m")]).await;
    assert!(page.contains("cannot be greater than the maximum length"), "{page}");
    assert_eq!(node.get_as_admin("/api/v1/requests").await.unwrap()["items"], json!([]));

    // The default group gets the download only after its first listing.
    node.cli_json(&["group", "create", GROUP, "--private"]).await.unwrap();
    node.cli_json(&["audience", "--links", "--group", GROUP]).await.unwrap();
    let first = node.cli_json(&["follow", &url, "--all", "--min-length", "1:00"]).await.unwrap()["id"].take();
    let request = until_counted(&nodes, 0, 6).await;
    assert_ne!(request["id"], first);
    assert_eq!(request["options"]["min_length_s"], 60);

    let path = format!("/archive/{}", request["id"].as_str().unwrap());
    submit(&path, &[("do", "take"), ("video", "fixtube:fxm6")]).await;
    until_counted(&nodes, 1, 5).await;
    let words = ("title", "-fxm1 -fxm2 -fxm3 -fxm4");
    let page = submit(&path, &[("do", "preview"), words]).await;
    assert!(page.contains("Kept: 2 of the first 6."), "{page}");
    submit(&path, &[("do", "edit"), words]).await;
    until_counted(&nodes, 2, 4).await;
    assert_eq!(served(&fixture, 6), [0, 0, 0, 0, 1, 1]);

    let [mut node] = nodes;
    node.stop().await.unwrap();
    std::fs::remove_dir_all(node.data().join("db")).unwrap();
    node.cli_json(&["rebuild"]).await.unwrap();
    node.restart().await.unwrap();
    assert_eq!(until_counted(&[node], 2, 4).await["options"]["title"], words.1);
    assert_eq!(served(&fixture, 6), [0, 0, 0, 0, 1, 1]);
}
