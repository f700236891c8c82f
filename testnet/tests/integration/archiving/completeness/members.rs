//! Every member gets the whole source, whenever it joins and whichever subscription it has seen.

use horahora_storage::{
    db::Store,
    tables::{REQUESTS, RequestRow},
};
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    ports::fixed_address,
};
use tempfile::TempDir;

use crate::support::{
    groups::{GROUP, form_group, request_in_group},
    sites::{request_status, tag_url},
};

/// A node without a request limit, which keeps its address after a restart.
async fn start(fixture: &Fixture) -> (Node, TempDir) {
    let dir = TempDir::with_prefix("horahora-members-").unwrap();
    std::fs::write(dir.path().join("config.toml"), "[sites.\"nicovideo.jp\"]\nrequests_per_minute = 0\n")
        .unwrap();
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let listen = fixed_address().unwrap();
    let options =
        ["--allow-private-sources", "--proxy", &proxy, &args, "--encoders", "0", "--listen", &listen];
    (Node::start_in(dir.path(), &options).await.unwrap(), dir)
}

/// With "always", nothing is downloaded.
async fn set_approvals(admin: &Node, rule: &str) {
    admin.cli_json(&["group", "policy", GROUP, "--approve", rule]).await.unwrap();
}

async fn join_paused(member: &Node, founder: &Node, members: u64) {
    member.cli_json(&["pause"]).await.unwrap();
    let ticket = founder.cli_json(&["invite", GROUP]).await.unwrap()["ticket"].take();
    member.cli_json(&["join", "--links=yes", ticket.as_str().unwrap()]).await.unwrap();
    let has_joined = async || Ok(founder.group(GROUP).await?["members"] == members);
    founder.until("the member has joined", has_joined).await.unwrap();
}

/// Waits until a request has this number of videos, and wants all older ones.
async fn until_complete(node: &Node, id: &str, videos: u64) {
    let path = format!("/api/v1/requests/{id}");
    let has_all = async || {
        let request = node.get_as_admin(&path).await.unwrap_or_default();
        Ok(request["count"] == videos && request["options"]["since"].is_null())
    };
    node.until(&format!("the member has all {videos} videos"), has_all).await.unwrap();
}

#[tokio::test]
async fn late_members_get_the_whole_list_and_do_not_take_it_for_new_uploads() {
    const TAG: &str = "LATE_110";
    let fixture = fixture().await.unwrap();
    let ((mut founder, _first), (early, _second), (late, _third)) =
        tokio::join!(start(&fixture), start(&fixture), start(&fixture));
    form_group(std::slice::from_ref(&founder)).await;
    set_approvals(&founder, "always").await;
    fixture.set_error(TAG, Some("503"));
    let id = request_in_group(&founder, &tag_url(TAG)).await;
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
    join_paused(&early, &founder, 2).await;
    fixture.set_error(TAG, None);
    request_in_group(&founder, &tag_url(TAG)).await;
    until_complete(&early, &id, 110).await;

    founder.cli_json(&["pause"]).await.unwrap();
    set_approvals(&founder, "never").await;
    join_paused(&late, &founder, 3).await;
    until_complete(&late, &id, 110).await;
    let pasted = request_in_group(&late, "https://www.nicovideo.jp/watch/sm9").await;
    late.cli_json(&["resume"]).await.unwrap();
    late.settled(&pasted, &["done"]).await.unwrap();
    let sums = request_status(&late, &id).await["completeness"].take();
    assert!(sums["archived"].as_u64().unwrap() < 55, "the link has waited for the older videos: {sums}");
}

#[tokio::test]
async fn members_that_subscribe_without_a_connection_get_the_older_videos_in_either_order() {
    let fixture = fixture().await.unwrap();
    let ((founder, _first), (member, _second)) = tokio::join!(start(&fixture), start(&fixture));
    let mut nodes = [founder, member];
    form_group(&nodes).await;
    set_approvals(&nodes[0], "always").await;
    // Each tag with the member that wants its older videos.
    let tags = [(tag_url("FIRST_3"), 0), (tag_url("SECOND_3"), 1)];
    let mut requests = Vec::new();
    for node in &nodes {
        node.cli_json(&["pause"]).await.unwrap();
    }
    nodes[1].stop().await.unwrap();
    for (index, node) in nodes.iter_mut().enumerate() {
        if node.pid().is_none() {
            node.restart().await.unwrap();
        }
        for (url, wants_all) in &tags {
            let mut command = vec!["follow", url.as_str(), "--group", GROUP];
            command.extend((*wants_all == index).then_some("--all"));
            let made = node.cli_json(&command).await.unwrap();
            requests.push((index, made["id"].as_str().unwrap().to_owned()));
        }
        if index == 0 {
            node.stop().await.unwrap();
        }
    }
    nodes[0].restart().await.unwrap();
    for node in &nodes {
        node.cli_json(&["resume"]).await.unwrap();
    }
    for (index, id) in &requests {
        until_complete(&nodes[*index], id, 3).await;
    }
}
