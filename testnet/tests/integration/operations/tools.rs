//! yt-dlp is updated automatically, but only to versions that work. Broken tools are repaired.

use std::path::{Path, PathBuf};

use horahora_testnet::cluster::{Node, binary, fixture, shared_dir, tools};
use tempfile::TempDir;
use tokio::process::Command;

/// A separate tools folder that uses the shared Python environment.
async fn folder() -> (TempDir, PathBuf) {
    let python = tools().await.unwrap().python;
    let venv = python.parent().and_then(Path::parent).unwrap();
    assert!(venv.starts_with(shared_dir().unwrap()));
    let dir = TempDir::with_prefix("horahora-tools-").unwrap();
    std::os::unix::fs::symlink(venv, dir.path().join(venv.file_name().unwrap())).unwrap();
    (dir, python)
}

async fn version(node: &Node) -> String {
    let seen = node.get("/api/v1/node").await.unwrap();
    seen["tools"]["yt-dlp"].as_str().unwrap_or_default().to_owned()
}

/// The admin's message about yt-dlp.
async fn note(node: &Node) -> String {
    let seen = node.get_as_admin("/api/v1/node").await.unwrap();
    seen["tools_status"][0]["message"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn test_of_an_update_names_the_sites_that_would_lose_data() {
    crate::support::python::test_driver("updates.py").await;
}

#[tokio::test]
async fn broken_yt_dlp_is_replaced_by_the_last_working_version() {
    let fixture = fixture().await.unwrap();
    let (dir, _) = folder().await;
    let pinned = tools().await.unwrap().versions["yt-dlp"].clone();
    let broken = dir.path().join("yt-dlp-2099.1.1/yt_dlp");
    std::fs::create_dir_all(&broken).unwrap();
    std::fs::write(broken.join("version.py"), "__version__ = '2099.1.1'\n").unwrap();
    std::fs::write(broken.join("__init__.py"), "raise ImportError('half of an update')\n").unwrap();
    std::fs::write(dir.path().join("yt-dlp-current"), "2099.1.1").unwrap();
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let tools_dir = dir.path().to_str().unwrap();
    let options = ["--allow-private-sources", "--proxy", &proxy, &args, "--tools-dir", tools_dir];
    let node = Node::start(&options).await.unwrap();
    node.until("the tools are checked", async || Ok(!version(&node).await.is_empty())).await.unwrap();
    assert_eq!(version(&node).await, "2099.1.1");
    let made = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    assert_eq!(made[0]["state"], "done", "{}", node.log());
    assert_eq!(version(&node).await, pinned);
    assert!(!dir.path().join("yt-dlp-current").exists());
}

/// Runs a command of the program with a tools folder. The package index contains only `wheels`. Returns whether the command
/// succeeded, and its output.
async fn update(dir: &Path, wheels: &Path) -> (bool, String) {
    let mut command = Command::new(binary().unwrap());
    command.arg("--data-dir").arg(dir.join("data")).args(["tools", "--update", "--tools-dir"]);
    command.arg(dir).env("PIP_NO_INDEX", "1").env("PIP_FIND_LINKS", wheels);
    let output = command.output().await.unwrap();
    let text =
        [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned()).concat();
    (output.status.success(), text)
}

async fn make_wheels(python: &Path, versions: &[&str]) -> TempDir {
    let wheels = TempDir::with_prefix("horahora-wheels-").unwrap();
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/wheels.py");
    let made = Command::new(python).arg(script).arg(wheels.path()).args(versions).output().await.unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    wheels
}

#[tokio::test]
async fn update_that_breaks_downloads_is_rolled_back_for_that_site() {
    let fixture = fixture().await.unwrap();
    let (dir, python) = folder().await;
    let pinned = tools().await.unwrap().versions["yt-dlp"].clone();
    let wheels = make_wheels(&python, &["2099.1.1:json"]).await;
    let (went, output) = update(dir.path(), wheels.path()).await;
    assert!(went && output.contains("2099.1.1"), "its check does not notice: {output}");
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let tools_dir = dir.path().to_str().unwrap();
    let options = ["--allow-private-sources", "--proxy", &proxy, &args, "--tools-dir", tools_dir];
    let node = Node::start(&options).await.unwrap();
    node.until("the tools are checked", async || Ok(!version(&node).await.is_empty())).await.unwrap();
    assert_eq!(version(&node).await, "2099.1.1");
    let made = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    assert_eq!(made[0]["state"], "done", "{}", node.log());
    let expected = format!("could not read a link of 127.0.0.1. This site stays with {pinned} until");
    node.until("the site uses the last working version", async || Ok(note(&node).await.contains(&expected)))
        .await
        .unwrap();
    assert_eq!(version(&node).await, "2099.1.1", "other sites keep the update");
    let public = node.get("/api/v1/node").await.unwrap();
    assert_eq!(public["tools_status"][0]["message"], "", "visitors do not learn which sites the node uses");
}

#[tokio::test]
#[ignore = "tests several versions of yt-dlp; `testnet/test.sh --long` runs it"]
async fn site_that_fails_the_test_of_an_update_keeps_its_version_until_a_later_one_passes() {
    let fixture = fixture().await.unwrap();
    let (dir, python) = folder().await;
    let install = async |wheel: &str| {
        let wheels = make_wheels(&python, &[wheel]).await;
        let (went, output) = update(dir.path(), wheels.path()).await;
        assert!(went, "{output}");
        output
    };
    install("2096.1.1").await;
    let output = install("2097.1.1:niconico-hook").await;
    let why = "did not pass its test for nicovideo.jp: the test video got 100 of 250 danmaku";
    assert!(output.contains(&format!("2097.1.1 {why}. This site stays with 2096.1.1")), "{output}");
    assert!(!output.contains("bilibili.com"), "{output}");
    // Folders of this age are deleted unless they are needed.
    let old = std::fs::File::open(dir.path().join("yt-dlp-2096.1.1")).unwrap();
    old.set_modified(std::time::UNIX_EPOCH).unwrap();
    let output = install("2098.1.1:niconico-hook").await;
    assert!(output.contains(&format!("2098.1.1 {why}. This site stays with 2096.1.1")), "{output}");

    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let tools_dir = dir.path().to_str().unwrap();
    let options = ["--allow-private-sources", "--proxy", &proxy, &args, "--tools-dir", tools_dir];
    let node = Node::start(&options).await.unwrap();
    let other = format!("{}/fixtube/watch/fxt1", fixture.site());
    for (url, expected) in [("https://www.nicovideo.jp/watch/sm1", "2096.1.1"), (other.as_str(), "2098.1.1")]
    {
        let made = node.archive(url).await.unwrap();
        let info = node.get(&format!("/media/{}/info.json", made[0]["manifest"].as_str().unwrap())).await;
        assert_eq!(info.unwrap()["_version"]["version"], expected, "{url}");
        let path = format!("/api/v1/videos/{}", made[0]["id"].as_str().unwrap().replace(':', "%3A"));
        assert_eq!(node.get_as_admin(&path).await.unwrap()["captures"][0]["tools"]["yt-dlp"], expected);
        assert_eq!(made[0]["missing_parts"], serde_json::json!([]), "{url}");
    }
    assert!(note(&node).await.contains(why));

    let output = install("2099.1.1").await;
    assert!(output.contains("2099.1.1") && !output.contains("stays with"), "{output}");
}

#[tokio::test]
async fn a_new_node_updates_yt_dlp_and_its_deno_before_its_first_download() {
    let fixture = fixture().await.unwrap();
    let (dir, python) = folder().await;
    let wheels = make_wheels(&python, &["2099.1.1:brings-deno"]).await;
    let updates = format!("--with-updates-from={}", wheels.path().display());
    let node =
        Node::at_with(&fixture, &["--tools-dir", dir.path().to_str().unwrap(), &updates]).await.unwrap();
    node.archive(&format!("{}/fixtube/watch/fxt1", fixture.site())).await.unwrap();
    let video = node.get_as_admin("/api/v1/videos/fixtube%3Afxt1").await.unwrap();
    assert_eq!(video["captures"][0]["tools"]["yt-dlp"], "2099.1.1", "{}", node.log());
    assert_eq!(note(&node).await, "", "no site stays with the old version");
}

#[tokio::test]
#[ignore = "tests a further version of yt-dlp; `testnet/test.sh --long` runs it"]
async fn youtube_keeps_its_version_if_an_update_accepts_no_available_deno() {
    let (dir, python) = folder().await;
    let wheels = make_wheels(&python, &["2099.1.1:needs-deno"]).await;
    let (_, output) = update(dir.path(), wheels.path()).await;
    assert!(output.contains("youtube.com: it does not accept Deno"), "{output}");
}

#[tokio::test]
#[ignore = "installs all tools again; `testnet/test.sh --long` runs it"]
async fn an_optional_package_without_a_build_does_not_stop_the_installation() {
    let dir = TempDir::with_prefix_in("horahora-tools-", shared_dir().unwrap()).unwrap();
    let constraints = dir.path().join("constraints.txt");
    std::fs::write(&constraints, "brotli<1").unwrap();
    let mut command = Command::new(binary().unwrap());
    command.arg("--data-dir").arg(dir.path().join("data")).args(["tools", "--tools-dir"]).arg(dir.path());
    let output = command.env("PIP_CONSTRAINT", constraints).output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert!(horahora_system::tools::find(dir.path()).unwrap().ffmpeg.exists());
}

#[tokio::test]
async fn yt_dlp_that_downloads_nothing_is_not_installed() {
    let (dir, python) = folder().await;
    let pinned = tools().await.unwrap().versions["yt-dlp"].clone();
    let wheels = make_wheels(&python, &["2099.1.1:generic"]).await;
    let (went, output) = update(dir.path(), wheels.path()).await;
    assert!(!went && output.contains("yt-dlp 2099.1.1 did not pass its test"), "{output}");
    assert!(output.contains("changed"), "it says why: {output}");
    assert_eq!(horahora_system::tools::find(dir.path()).unwrap().versions["yt-dlp"], pinned);
}

#[tokio::test]
async fn yt_dlp_that_needs_a_later_python_is_reported() {
    let (dir, python) = folder().await;
    let wheels = make_wheels(&python, &["2020.1.1", "3000.1.1"]).await;
    let (went, output) = update(dir.path(), wheels.path()).await;
    assert!(!went && output.contains("yt-dlp 3000.1.1 needs Python >=4"), "{output}");
}

#[tokio::test]
async fn node_keeps_working_after_its_program_file_is_replaced() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let copy = dir.path().join("horahora");
    // A child of another test would inherit the open copy from this process, and Linux starts no file that is open for writing.
    assert!(Command::new("cp").arg(binary().unwrap()).arg(&copy).status().await.unwrap().success());
    let args = format!("--ytdlp-args={}", fixture.ytdlp_args());
    let node = Node::start_in(dir.path(), &["--allow-private-sources", &args]).await.unwrap();
    // This is like an upgrade of the program. The node starts its own file to run ffmpeg in a sandbox.
    std::fs::remove_file(&copy).unwrap();
    let videos = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    assert_eq!(videos[0]["state"], "done");
}
