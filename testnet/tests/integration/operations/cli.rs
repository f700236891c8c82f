//! The command line has the functions of the web interface, and reports results by its exit status.

use std::{fs, path::Path, process::Output};

use horahora_testnet::cluster::{Node, binary, fixture};
use horahora_testnet::stored::{flip_bit, until_idle};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::client::PASSWORD;

fn out(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn complaint(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[tokio::test]
async fn archive_list_status_id_and_login_commands_work() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let empty = node.cli(&["list", "--all"]).await.unwrap();
    assert!(out(&empty).contains("No videos yet"));
    let url = "https://www.nicovideo.jp/watch/sm9";
    let archived = node.cli(&["archive", url, "--wait"]).await.unwrap();
    assert!(archived.status.success(), "{}", complaint(&archived));
    assert!(out(&archived).contains("niconico:sm9") && complaint(&archived).contains("100 %"));
    assert!(complaint(&archived).contains("This download is public"), "{}", complaint(&archived));
    let listed = out(&node.cli(&["list", "--all"]).await.unwrap());
    assert!(listed.starts_with("complete ") && listed.contains("niconico:sm9"), "{listed}");
    let videos: Value =
        serde_json::from_slice(&node.cli(&["list", "--all", "--json"]).await.unwrap().stdout).unwrap();
    assert_eq!(videos["items"][0]["id"], "niconico:sm9");
    assert!(out(&node.cli(&["status"]).await.unwrap()).contains("ffmpeg"));
    let id = out(&node.cli(&["id"]).await.unwrap());
    assert!(id.starts_with("12D3KooW") && id.contains("/p2p/12D3KooW"), "{id}");
    assert!(out(&node.cli(&["login"]).await.unwrap()).contains("/login?key="));

    let gone = node.cli(&["archive", "https://www.nicovideo.jp/watch/sm90", "--wait"]).await.unwrap();
    assert!(
        !gone.status.success() && ["missing: ", "(gone)"].iter().all(|part| complaint(&gone).contains(part)),
        "{}",
        complaint(&gone)
    );
    let missing = async || Ok(out(&node.cli(&["missing"]).await?).matches("sm90").count() == 1);
    node.until("the missing video is named once", missing).await.unwrap();
    // Many links at once: invalid ones are reported, and the others are requested.
    let file = node.data().join("links.txt");
    let lines =
        "# mine\nhttps://www.nicovideo.jp/watch/sm14\n\nnonsense\nhttps://www.nicovideo.jp/watch/sm15\n";
    std::fs::write(&file, lines).unwrap();
    let many = node.cli(&["archive", "--from", file.to_str().unwrap(), "--wait"]).await.unwrap();
    assert!(!many.status.success() && complaint(&many).contains("nonsense: "), "{}", complaint(&many));
    assert!(out(&many).contains("niconico:sm14") && out(&many).contains("niconico:sm15"), "{}", out(&many));
    let bad = node.cli(&["archive", "nonsense"]).await.unwrap();
    assert!(!bad.status.success() && complaint(&bad).contains("not-a-url"), "{}", complaint(&bad));
    let second = node.cli(&["run", "--http", "127.0.0.1:0"]).await.unwrap();
    assert!(!second.status.success() && complaint(&second).contains("in use"), "{}", complaint(&second));
    lists_have_pages_and_short_ids(&node).await;
    last_copies_are_deleted_only_on_request(&node).await;
}

async fn lists_have_pages_and_short_ids(node: &Node) {
    let indexed = async || Ok(node.cli_json(&["list"]).await?["total"].as_u64() >= Some(3));
    node.until("the videos are indexed", indexed).await.unwrap();
    let page = out(&node.cli(&["list", "--limit", "1", "--page", "2", "--site", "niconico"]).await.unwrap());
    assert!(page.lines().count() == 2 && page.contains("--page 3") && page.contains(" 0:"), "{page}");
    assert_eq!(node.cli_json(&["list", "--site", "youtube"]).await.unwrap()["total"], 0);

    let requests = node.cli_json(&["downloads"]).await.unwrap();
    let id = requests["items"][0]["id"].as_str().unwrap();
    let (short, listed) = (&id[id.len() - 8..], out(&node.cli(&["downloads"]).await.unwrap()));
    assert!(listed.contains(short) && !listed.contains(id), "{listed}");
    assert_eq!(node.cli_json(&["downloads", "pause", short]).await.unwrap()["id"], id);
    let ambiguous = complaint(&node.cli(&["downloads", "pause", &id[..3]]).await.unwrap());
    assert!(ambiguous.contains("several downloads") && ambiguous.contains(short), "{ambiguous}");
}

async fn last_copies_are_deleted_only_on_request(node: &Node) {
    let held = async || node.cli_json(&["why", "sm14"]).await.unwrap()["held"].clone();
    let is_active =
        |job: &Value| job["kind"] != "look" && (job["state"] == "running" || job["state"] == "queued");
    let idle =
        async || Ok(!node.cli_json(&["status"]).await?["jobs"].as_array().unwrap().iter().any(is_active));
    node.until("no job is running", idle).await.unwrap();
    for (args, advice) in [
        (&["delete", "sm14"][..], "--yes"),
        (&["delete", "sm14", "--yes"][..], "--force"),
        (&["delete", "sm14", "niconico:sm404", "--yes", "--force"][..], "nothing was deleted"),
    ] {
        let refused = node.cli(args).await.unwrap();
        assert!(!refused.status.success() && complaint(&refused).contains(advice), "{}", complaint(&refused));
        assert_eq!(held().await, "whole");
    }
    let link = "https://www.nicovideo.jp/watch/sm15";
    let result = node.cli_json(&["delete", "sm14", link, "--yes", "--force"]).await.unwrap();
    assert_eq!(result["deleted"][1]["id"], "niconico:sm15", "{result}");
    assert_ne!(held().await, "whole");
    let is_listed = async || Ok(out(&node.cli(&["list", "--deleted"]).await?).starts_with("deleted "));
    node.until("the videos are listed as deleted", is_listed).await.unwrap();
}

#[tokio::test]
async fn invite_join_users_and_logs_commands_work() {
    let (ada, bob) = (Node::start(&[]).await.unwrap(), Node::start(&[]).await.unwrap());
    assert!(out(&ada.cli(&["list"]).await.unwrap()).starts_with("No videos yet."));
    assert!(complaint(&ada.cli(&["invite"]).await.unwrap()).contains("horahora group create"));
    let group = ada.cli_json(&["group", "create", "Keepers", "--private"]).await.unwrap();
    let (group, member) = (group["id"].as_str().unwrap(), bob.id().await.unwrap());
    let ticket = out(&ada.cli(&["invite", &group[group.len() - 8..]]).await.unwrap());
    assert_eq!(bob.cli_json(&["join", "--links=yes", ticket.trim()]).await.unwrap()["name"], "Keepers");
    let (short, members) = (&member[member.len() - 8..], out(&ada.cli(&["group", "members"]).await.unwrap()));
    assert!(members.contains(short) && !members.contains(&member), "{members}");
    ada.cli_json(&["group", "role", short, "admin"]).await.unwrap();

    for (name, role) in [("tanuki", "admin"), ("kitsune", "viewer")] {
        let invitation = ada.cli_json(&["accounts", "invite", "--role", role]).await.unwrap();
        let body = json!({ "name": name, "password": PASSWORD, "code": invitation["code"] });
        let response = ada.http_request(Method::POST, "/api/v1/people").json(&body).send().await.unwrap();
        assert_eq!(response.status(), StatusCode::CREATED);
    }
    assert_eq!(ada.cli_json(&["accounts", "role", "kitsune", "trusted"]).await.unwrap()["rank"], "trusted");
    assert!(complaint(&ada.cli(&["accounts", "remove", "kitsune"]).await.unwrap()).contains("--yes"));
    ada.cli_json(&["accounts", "remove", "kitsune", "--yes"]).await.unwrap();
    let users = out(&ada.cli(&["accounts"]).await.unwrap());
    assert!(users.contains("tanuki") && !users.contains("kitsune"), "{users}");

    assert_eq!(out(&ada.cli(&["logs", "-n", "1"]).await.unwrap()).lines().count(), 1);
    assert_eq!(ada.cli_json(&["logs", "no line has this text"]).await.unwrap()["items"], json!([]));
    // Without the token in the node's data folder, these commands are refused.
    let api = fs::read_to_string(ada.data().join("api-address")).unwrap();
    for command in ["logs", "users"] {
        assert!(!bob.cli(&["--api", api.trim(), command]).await.unwrap().status.success(), "{command}");
    }
}

#[tokio::test]
async fn verify_finds_a_changed_byte_with_and_without_a_node() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    let videos = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    let fine = node.cli(&["doctor", "--verify"]).await.unwrap();
    assert!(fine.status.success(), "{}", out(&fine));
    let unknown = node.cli(&["doctor", "--verify", "niconico:sm1"]).await.unwrap();
    assert!(!unknown.status.success() && out(&unknown).contains("not archived"), "{}", out(&unknown));

    let manifest = videos[0]["manifest"].as_str().unwrap();
    let manifest =
        node.http_request(reqwest::Method::GET, &format!("/blobs/{manifest}")).send().await.unwrap();
    let manifest = horahora_protocol::manifest::Manifest::decode(&manifest.bytes().await.unwrap()).unwrap();
    let victim = manifest.renditions[0].segments[0].cid;
    until_idle(&node).await.unwrap();
    flip_bit(&node, &victim).unwrap();
    for running in [true, false] {
        if !running {
            node.kill().await.unwrap();
        }
        let broken = node.cli(&["doctor", "--verify", "fixtube:fx1"]).await.unwrap();
        assert!(!broken.status.success() && out(&broken).contains(&victim.to_string()), "{}", out(&broken));
    }
}

#[tokio::test]
async fn offline_commands_work_without_a_running_node() {
    let dir = tempfile::tempdir().unwrap();
    let run = async |args: &[&str]| {
        let done = Command::new(binary().unwrap()).arg("--data-dir").arg(dir.path()).args(args).output();
        let done = done.await.unwrap();
        (done.status.success(), String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned())
    };
    assert!(run(&["config", "check"]).await.0);
    let file = dir.path().join("config.toml");
    fs::write(&file, run(&["config", "default"]).await.1).unwrap();
    assert!(run(&["config", "check"]).await.0);
    fs::write(&file, "name = \"attic\"\nkeep_fre_mb = 5\n").unwrap();
    let (well, output) = run(&["config", "check"]).await;
    assert!(!well && output.contains("line 2") && output.contains("keep_fre_mb"), "{output}");
    fs::write(&file, "name = \"attic\"\nkeep_free_mb = 5\n").unwrap();
    assert_eq!(run(&["config", "show"]).await.1, "name = attic\nkeep_free_mb = 5\n");
    let pages = dir.path().join("man");
    assert!(run(&["man", pages.to_str().unwrap()]).await.0 && pages.join("horahora-archive.1").exists());
    assert!(run(&["completions", "bash"]).await.1.contains("complete -F _horahora"));
}

#[tokio::test]
async fn config_set_reports_when_a_value_applies() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at_with(&fixture, &[horahora_testnet::cluster::PRODUCT_DEFAULTS]).await.unwrap();
    node.cli_json(&["config", "set", "publish", "public-videos"]).await.unwrap();
    let set = ["config", "set", "publish", "nothing", "log-json=yes", "tools_dir", "tools"];
    let items = node.cli_json(&set).await.unwrap()["items"].take();
    assert_eq!(
        [0, 1, 2].map(|at| items[at]["effect"].as_str().unwrap()),
        ["now", "after-restart", "overridden"]
    );
    let private = node.cli(&["archive", "sm90"]).await.unwrap();
    assert!(private.status.success() && !complaint(&private).contains("public"), "{}", complaint(&private));
    node.kill().await.unwrap();
    let wrong = node.cli(&["config", "set", "av1", "true", "total_gb", "much"]).await.unwrap();
    assert!(!wrong.status.success() && complaint(&wrong).contains("total_gb"), "{}", complaint(&wrong));
    // Another test's node may take the port of the killed one.
    fs::remove_file(node.data().join("api-address")).unwrap();
    let unset = node.cli_json(&["config", "unset", "log_json", "tools_dir"]).await.unwrap();
    assert_eq!(unset["items"][0]["effect"], "at-start");
    let shown = node.cli_json(&["config", "show"]).await.unwrap();
    assert!(
        shown["publish"] == "nothing" && shown["av1"].is_null() && shown["log_json"].is_null(),
        "{shown}"
    );
}

#[tokio::test]
async fn metrics_are_valid_for_prometheus_and_cover_alerts_and_dashboard() {
    let node = Node::start(&[]).await.unwrap();
    let request = || node.http_request(Method::GET, "/metrics");
    let numbers = async || request().bearer_auth(node.token()).send().await.unwrap().text().await.unwrap();
    let scrubbed = async || Ok(numbers().await.contains("horahora_scrub_lost_videos 0"));
    node.until("the first scrub has finished", scrubbed).await.unwrap();
    let text = numbers().await;
    for line in ["horahora_peers 0", "horahora_videos 0", "horahora_received_bytes_total 0", "# EOF"] {
        assert!(text.contains(line), "{line}: {text}");
    }
    // All metrics that the alerts and the dashboard use exist. Those of the bucket exist only with a bucket.
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/examples");
    for file in ["alerts.yml", "grafana.json"] {
        let asks = fs::read_to_string(examples.join(file)).unwrap();
        let names = asks.split(|letter: char| !letter.is_ascii_lowercase() && letter != '_');
        let names: Vec<_> = names.filter(|name| name.starts_with("horahora_")).collect();
        assert!(names.len() > 3, "{file}: {names:?}");
        for name in names.into_iter().filter(|name| !name.starts_with("horahora_bucket_")) {
            assert!(text.contains(name), "{file} asks for {name}: {text}");
        }
    }
    assert_eq!(request().send().await.unwrap().status(), StatusCode::UNAUTHORIZED, "visitors get no metrics");
}
