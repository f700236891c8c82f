//! Groups share their jobs: no video is downloaded twice, other members take over failed downloads, and offline nodes are
//! replaced.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use horahora_testnet::cluster::IN_ADVANCE;
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    repeated::ensure_downloaded_once,
};
use serde_json::{Value, json};

use super::group_mirrors::join;
use crate::support::{
    groups::{GROUP, form_group, request_in_group},
    sites::tag_url,
};

/// Nodes of one group, each with its own sites.
async fn group(fixtures: &[&Fixture]) -> Vec<Node> {
    let mut nodes: Vec<Node> = Vec::new();
    for fixture in fixtures {
        nodes.push(Node::at(fixture).await.unwrap());
    }
    form_group(&nodes).await;
    nodes
}

/// Videos that a node lists as complete.
async fn complete(node: &Node) -> Vec<String> {
    let Ok(page) = node.get_as_admin("/api/v1/videos?limit=200").await else { return Vec::new() };
    let items = page["items"].as_array().into_iter().flatten();
    let done = items.filter(|video| video["manifest"].is_string());
    done.map(|video| video["id"].as_str().unwrap().to_owned()).collect()
}

/// The same, with the node that archived each video. This takes one request per video.
async fn makers(node: &Node) -> Vec<(String, String)> {
    let ids = complete(node).await;
    join_all(ids.iter().map(async |id| {
        let video = node
            .get_as_admin(&format!("/api/v1/videos/{}", id.replace(':', "%3A")))
            .await
            .unwrap_or_default();
        (id.clone(), video["captures"][0]["node"].as_str().unwrap_or_default().to_owned())
    }))
    .await
}

async fn job(node: &Node, name: &str) -> Value {
    let jobs = node.get_as_admin("/api/v1/jobs").await.unwrap_or_default();
    let mut items = jobs["items"].as_array().cloned().unwrap_or_default();
    items.retain(|job| job["id"] == name);
    items.pop().unwrap_or_default()
}

#[tokio::test]
async fn a_group_downloads_each_video_once_and_shares_the_work() {
    let fixture = fixture().await.unwrap();
    let nodes = group(&[&fixture; 3]).await;
    // At full speed, one node can finish all videos while the others wait for their first votes.
    fixture.set_rate(Some(100));
    request_in_group(&nodes[0], &format!("{}/fixtube/user/m_8", fixture.site())).await;
    let has_begun = |node: &&Node| node.log().contains("job started job=\"capture/");
    let is_shared = async || Ok(nodes.iter().filter(has_begun).count() > 1);
    nodes[0].until("two nodes download", is_shared).await.unwrap();
    fixture.set_rate(None);
    for node in &nodes {
        let all = async || Ok(complete(node).await.len() == 8);
        node.until("every node lists every video", all).await.unwrap();
    }
    let ids = (1..=8).map(|number| format!("fxm{number}"));
    let downloads: BTreeMap<_, _> = ids.map(|id| (id.clone(), fixture.served(&id))).collect();
    assert!(downloads.values().all(|count| *count > 0), "{downloads:?}");
    ensure_downloaded_once(&nodes, &downloads, 0).unwrap_or_else(|error| panic!("{error}\n{}", logs(&nodes)));
    let made = makers(&nodes[2]).await;
    let makers: BTreeSet<_> = made.iter().map(|(_, maker)| maker.clone()).collect();
    assert!(makers.len() > 1, "{made:?}");
    // No node has open jobs.
    for node in &nodes {
        let idle = async || {
            let jobs = node.get_as_admin("/api/v1/jobs").await?;
            let open = jobs["items"].as_array().into_iter().flatten();
            Ok(open.filter(|job| job["kind"] == "capture" || job["kind"] == "list").count() == 0)
        };
        node.until("no job is open", idle).await.unwrap();
    }
}

#[tokio::test]
async fn another_member_takes_over_a_failed_download_and_the_page_shows_why() {
    assert_taken_over("geo", "geo").await;
}

#[tokio::test]
async fn a_legal_block_first_goes_to_the_other_members() {
    assert_taken_over("451", "legal").await;
}

/// One of two members gets this error from the site, and reports this code.
async fn assert_taken_over(error: &str, code: &str) {
    let (blocked, open) = (fixture().await.unwrap(), fixture().await.unwrap());
    for number in 30_000..30_003 {
        blocked.set_error(&format!("sm{number}"), Some(error));
    }
    // The second node leaves the lower resolutions to the first.
    let (proxy, args) = (open.proxy(), format!("--ytdlp-args={}", open.ytdlp_args()));
    let options = ["--allow-private-sources", "--proxy", &proxy, &args, "--encoders", "0", IN_ADVANCE];
    let nodes = [Node::at(&blocked).await.unwrap(), Node::start(&options).await.unwrap()];
    form_group(&nodes).await;
    nodes[1].cli_json(&["pause"]).await.unwrap();
    let request = request_in_group(&nodes[0], "https://www.nicovideo.jp/tag/YTPMV_1").await;
    let video =
        async |node: &Node| node.get_as_admin("/api/v1/videos").await.map(|all| all["items"][0].clone());
    let refused = async || Ok(video(&nodes[0]).await?["code"] == code);
    nodes[0].until("the first node fails and reports the reason", refused).await.unwrap();
    nodes[1].cli_json(&["resume"]).await.unwrap();
    for node in &nodes {
        let done = async || Ok(makers(node).await.len() == 1);
        node.until("the node with access downloads the video", done).await.unwrap();
    }
    let (id, maker) = makers(&nodes[0]).await.remove(0);
    assert_eq!(maker, nodes[1].id().await.unwrap());
    assert_eq!(open.served(id.strip_prefix("niconico:").unwrap()), 1);
    for node in &nodes {
        let idle = async || Ok(node.get_as_admin("/api/v1/jobs").await?["items"] == json!([]));
        node.until("no job is left", idle).await.unwrap();
        let video = video(node).await.unwrap();
        assert_eq!((&video["state"], &video["code"]), (&"done".into(), &Value::Null), "{video}");
        assert_eq!(node.get_as_admin(&format!("/api/v1/requests/{request}")).await.unwrap()["state"], "done");
    }
    assert!(nodes[0].log().contains("done job=\"rendition/"), "{}", nodes[0].log());
}

#[tokio::test]
async fn a_private_download_of_a_member_leaves_the_video_to_the_others() {
    let fixture = fixture().await.unwrap();
    let nodes = group(&[&fixture; 2]).await;
    let (requester, keeper) = (&nodes[0], &nodes[1]);
    for node in &nodes {
        node.cli_json(&["pause"]).await.unwrap();
    }
    // Both tags have the same videos.
    keeper.cli_json(&["follow", &tag_url("Own_3"), "--all", "--household"]).await.unwrap();
    let request = format!("/api/v1/requests/{}", request_in_group(requester, &tag_url("Shared_3")).await);
    keeper
        .until("it knows the request", async || Ok(keeper.get_as_admin(&request).await.is_ok()))
        .await
        .unwrap();
    keeper.cli_json(&["resume"]).await.unwrap();
    let has_all = async |node: &Node| Ok(complete(node).await.len() == 3);
    keeper.until("it has its private videos", async || has_all(keeper).await).await.unwrap();

    requester.cli_json(&["resume"]).await.unwrap();
    requester.until("the group has the videos too", async || has_all(requester).await).await.unwrap();
    let id = requester.id().await.unwrap();
    assert!(makers(requester).await.iter().any(|(_, maker)| *maker == id));
}

#[tokio::test]
async fn another_node_takes_over_when_the_claimant_dies() {
    let fixture = fixture().await.unwrap();
    let mut nodes = group(&[&fixture; 3]).await;
    // The download is slow enough to be interrupted in the middle.
    fixture.set_rate(Some(10_000));
    request_in_group(&nodes[0], &format!("{}/fixtube/watch/fx7", fixture.site())).await;
    let name = "capture/fixtube:fx7";
    let mut ids = Vec::new();
    for node in &nodes {
        ids.push(node.id().await.unwrap());
    }
    let mut claimant = None;
    let claimed = async || {
        for (index, node) in nodes.iter().enumerate() {
            let job = job(node, name).await;
            let user = ids.iter().position(|id| job["claimant"] == **id);
            if user == Some(index) && job["progress"].as_f64().unwrap_or(0.0) > 0.05 {
                claimant = user;
                return Ok(true);
            }
        }
        Ok(false)
    };
    nodes[0].until("a node is downloading the video", claimed).await.unwrap();
    let claimant = claimant.unwrap();
    // All members show which node is working on the job.
    for node in &nodes {
        let seen = async || Ok(job(node, name).await["claimant"] == *ids[claimant]);
        node.until("everybody sees the claimant", seen).await.unwrap();
    }
    nodes[claimant].kill().await.unwrap();
    fixture.set_rate(None);
    for (index, node) in nodes.iter().enumerate().filter(|(index, _)| *index != claimant) {
        let done = async || Ok(makers(node).await.len() == 1);
        node.until("another node finishes the download", done).await.unwrap();
        assert_ne!(makers(node).await[0].1, ids[claimant], "{index}");
    }
    // The restarted node still has the job, and learns that it is done.
    nodes[claimant].restart().await.unwrap();
    let back = &nodes[claimant];
    let is_announced = async || Ok(makers(back).await.len() == 1 && job(back, name).await.is_null());
    back.until("the restarted node learns that the job is done", is_announced).await.unwrap();
    // One download was by the node that was killed.
    assert!(fixture.served("fx7") >= 2, "{}", logs(&nodes));
}

#[tokio::test]
async fn a_newcomer_confirms_a_result_from_before_it_joined() {
    let fixture = fixture().await.unwrap();
    let mut nodes = group(&[&fixture; 2]).await;
    let absent = nodes[1].id().await.unwrap();
    nodes[1].kill().await.unwrap();
    let author = &nodes[0];
    request_in_group(author, &format!("{}/fixtube/watch/fxt1", fixture.site())).await;
    author.until("it has the video", async || Ok(complete(author).await.len() == 1)).await.unwrap();
    // The newcomer would otherwise leave the absent member a minute for the check.
    author.cli_json(&["group", "remove", &absent, "--force"]).await.unwrap();

    let newcomer = Node::at(&fixture).await.unwrap();
    join(&newcomer, author, GROUP).await;
    let has_checked = async || Ok(newcomer.log().contains("checked the result of another member"));
    newcomer.until("it has checked the video", has_checked).await.unwrap();
    assert_eq!(job(&newcomer, "capture/fixtube:fxt1").await, Value::Null);
}

fn logs(nodes: &[Node]) -> String {
    nodes.iter().map(Node::log).collect::<Vec<_>>().join("\n----\n")
}

#[tokio::test]
async fn long_list_in_one_group_does_not_starve_another_group() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    node.cli_json(&["group", "create", GROUP, "--public", "--copies", "0"]).await.unwrap();
    let id = node.group(GROUP).await.unwrap()["id"].clone();
    let groups = node.get_as_admin("/api/v1/groups").await.unwrap();
    let home = groups.as_array().unwrap().iter().find(|group| group["id"] != id).unwrap()["id"].clone();
    let ask = async |path: &str, group: &Value| {
        let url = format!("{}/fixtube/{path}", fixture.site());
        let response = node.post("/api/v1/requests", &json!({ "url": url, "group": group })).await.unwrap();
        response.json::<Value>().await.unwrap()["id"].as_str().unwrap().to_owned()
    };
    let list = ask("user/t_60", &id).await;
    let path = format!("/api/v1/requests/{list}");
    let listed = async || Ok(node.get_as_admin(&path).await?["count"] == 60);
    node.until("the list is read", listed).await.unwrap();
    let one = ask("watch/fxt5000", &home).await;
    node.settled(&one, &["done"]).await.unwrap();
    let counts = node.get_as_admin(&path).await.unwrap()["counts"].clone();
    assert!(counts["done"].as_u64() < Some(50), "the list came first: {counts}");
}
