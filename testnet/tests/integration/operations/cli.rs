//! The command line has the functions of the web interface, and reports results by its exit status.

use std::{fs, path::Path, process::Output};

use horahora_testnet::cluster::{Node, binary, fixture};
use reqwest::{Method, StatusCode};
use serde_json::Value;
use tokio::process::Command;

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
    let empty = node.cli(&["videos"]).await.unwrap();
    assert!(out(&empty).contains("No videos yet"));
    let url = "https://www.nicovideo.jp/watch/sm9";
    let archived = node.cli(&["archive", url, "--wait"]).await.unwrap();
    assert!(archived.status.success(), "{}", complaint(&archived));
    assert!(out(&archived).contains("niconico:sm9") && complaint(&archived).contains("100 %"));
    assert!(out(&node.cli(&["videos"]).await.unwrap()).contains("niconico:sm9"));
    let videos: Value =
        serde_json::from_slice(&node.cli(&["videos", "--json"]).await.unwrap().stdout).unwrap();
    assert_eq!(videos["items"][0]["id"], "niconico:sm9");
    assert!(out(&node.cli(&["status"]).await.unwrap()).contains("ffmpeg"));
    let id = out(&node.cli(&["id"]).await.unwrap());
    assert!(id.starts_with("12D3KooW") && id.contains("/p2p/12D3KooW"), "{id}");
    assert!(out(&node.cli(&["login"]).await.unwrap()).contains("/login?key="));

    let gone = node.cli(&["archive", "https://www.nicovideo.jp/watch/sm90", "--wait"]).await.unwrap();
    assert!(!gone.status.success() && complaint(&gone).contains("gone"), "{}", complaint(&gone));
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
}

#[tokio::test]
async fn verify_finds_a_changed_byte_with_and_without_a_node() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    let videos = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    let fine = node.cli(&["verify"]).await.unwrap();
    assert!(fine.status.success(), "{}", out(&fine));
    let unknown = node.cli(&["verify", "niconico:sm1"]).await.unwrap();
    assert!(!unknown.status.success() && out(&unknown).contains("not archived"), "{}", out(&unknown));

    let manifest = videos[0]["manifest"].as_str().unwrap();
    let manifest =
        node.http_request(reqwest::Method::GET, &format!("/blobs/{manifest}")).send().await.unwrap();
    let manifest = horahora_protocol::manifest::Manifest::decode(&manifest.bytes().await.unwrap()).unwrap();
    let victim = manifest.renditions[0].segments[0].cid;
    let name = victim.to_string();
    let path = node.data().join("blobs").join(&name[name.len() - 3..name.len() - 1]).join(&name);
    let mut bytes = fs::read(&path).unwrap();
    bytes[1000] ^= 1;
    fs::write(&path, bytes).unwrap();
    for running in [true, false] {
        if !running {
            node.kill().await.unwrap();
        }
        let broken = node.cli(&["verify", "fixtube:fx1"]).await.unwrap();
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
async fn metrics_are_valid_for_prometheus_and_cover_alerts_and_dashboard() {
    let node = Node::start(&[]).await.unwrap();
    let numbers = async || String::from_utf8(node.bytes("/metrics").await.unwrap().to_vec()).unwrap();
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
    let elsewhere = async |token: Option<&str>| {
        let asked = node.http_request(Method::GET, "/metrics").header("x-forwarded-for", "203.0.113.5");
        let asked = token.into_iter().fold(asked, |asked, token| asked.bearer_auth(token));
        asked.send().await.unwrap().status()
    };
    assert_eq!(
        (elsewhere(None).await, elsewhere(Some(node.token())).await),
        (StatusCode::UNAUTHORIZED, StatusCode::OK)
    );
}
