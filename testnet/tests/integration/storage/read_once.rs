//! Segments are found in a video's file as they pass, and mirrors write chunks straight into that file.

use std::{fs, path::Path};

use horahora_protocol::manifest::Rendition;
use horahora_testnet::{
    cluster::{Node, fixture, tools},
    stored::{files_in, until_idle},
};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::{
    altered_tools::AlteredTools,
    home_nodes::{Clip, join, start},
};

/// Writes 20 seconds of video and audio, and returns the size of the file.
async fn write_film(path: &Path, kbps: u32) -> u64 {
    let args = format!(
        "-v error -f lavfi -i testsrc2=s=320x180:r=10:d=20,noise=alls=90:allf=t -f lavfi -i sine=d=20:r=8000 \
         -preset ultrafast -g 20 -b:v {kbps}k -maxrate {kbps}k -bufsize {kbps}k"
    );
    let mut ffmpeg = Command::new(tools().await.unwrap().ffmpeg);
    assert!(ffmpeg.args(args.split(' ')).arg(path).status().await.unwrap().success());
    path.metadata().unwrap().len()
}

/// The bytes that a node and its ended tools have passed to `write`. ffmpeg's output is among them.
fn written(node: &Node) -> u64 {
    let io = fs::read_to_string(format!("/proc/{}/io", node.pid().unwrap())).unwrap();
    io.lines().find_map(|line| line.strip_prefix("wchar: ")).unwrap().parse().unwrap()
}

async fn received(node: &Node) -> u64 {
    node.get_as_admin("/api/v1/nodes").await.unwrap()["items"][0]["bytes_in"].as_u64().unwrap()
}

async fn until_partial(node: &Node, clip: &Clip) {
    let has_chunk = async || {
        let packs = files_in(&node.data().join("blobs/packs"));
        Ok(packs.iter().any(|path| path.extension().is_some_and(|extension| extension == "pack"))
            && node.get_as_admin(&clip.path).await?["held"] != "none")
    };
    node.until("the first chunk is stored", has_chunk).await.unwrap();
}

#[tokio::test]
async fn a_video_is_written_once_also_if_its_copy_is_interrupted_and_a_take_back_leaves_no_part() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let folder = dir.path().join("films");
    fs::create_dir(&folder).unwrap();
    let size = write_film(&folder.join("film.mp4"), 5_500).await;
    assert!(size > 12 << 20, "{size}");
    let owner = start(&fixture, &dir.path().join("owner"), &[]).await;
    owner.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let before = written(&owner);
    let clip = Clip::import_folder(&owner, &folder, "film", &["--in-place", "--group", "Family"]).await;
    let more = written(&owner) - before;
    assert!(more < size * 15 / 10, "only ffmpeg writes the segments, into its pipe: {more} of {size}");

    let slow = ["--down-kb-s", "2500"];
    let mut friend = start(&fixture, &dir.path().join("friend"), &slow).await;
    join(&friend, &owner).await;
    until_partial(&friend, &clip).await;
    friend.kill().await.unwrap();
    friend.set_options(&["--proxy", &fixture.proxy()]);
    friend.restart().await.unwrap();
    clip.until(&friend, "held", "whole").await;
    until_idle(&friend).await.unwrap();
    let resumed = received(&friend).await;
    assert!(resumed < size * 9 / 10, "{resumed} of {size}");
    assert!(written(&friend) < size * 15 / 10, "no ffmpeg cuts it: {} of {size}", written(&friend));
    let videos = friend.data().join("blobs/videos");
    let films: Vec<_> =
        files_in(&videos).into_iter().filter(|path| path.extension().unwrap() == "mp4").collect();
    assert!(films.len() == 1 && !videos.join(".incomplete").exists(), "{films:?}");
    assert!(fs::read(&films[0]).unwrap() == fs::read(folder.join("film.mp4")).unwrap());
    assert_eq!(friend.cli_json(&["doctor", "--verify"]).await.unwrap()["strays"], 0);

    // A repair cuts the segments itself.
    fs::remove_file(&films[0]).unwrap();
    friend.cli(&["doctor", "--repair"]).await.unwrap();
    friend.until("the file is back", async || Ok(films[0].exists())).await.unwrap();
    clip.until(&friend, "held", "whole").await;
    let repaired = received(&friend).await - resumed;
    assert!(repaired < size * 12 / 10, "{repaired} of {size}");
    friend.stop().await.unwrap();

    let late = start(&fixture, &dir.path().join("late"), &slow).await;
    join(&late, &owner).await;
    late.until("the video is listed", async || Ok(late.cli(&["keep", &clip.id]).await?.status.success()))
        .await
        .unwrap();
    until_partial(&late, &clip).await;
    owner.cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
    let is_gone = async || Ok(files_in(&late.data().join("blobs/videos")).is_empty());
    late.until("no part of the video is left", is_gone).await.unwrap();
}

#[tokio::test]
async fn a_video_plays_while_it_is_cut_and_extras_wait_for_the_import_unless_it_is_watched() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_film(&dir.path().join("first.mp4"), 50).await;
    let size = write_film(&dir.path().join("second.mp4"), 300).await;
    // Jobs of the same millisecond start in the order of their IDs, which are the hashes of the files.
    let [mut earlier, later] =
        ["first.mp4", "second.mp4"].map(|name| fs::read(dir.path().join(name)).unwrap());
    let limit = blake3::hash(&later);
    while blake3::hash(&earlier).as_bytes() > limit.as_bytes() {
        earlier.extend(b"\0\0\0\x08free");
    }
    fs::write(dir.path().join("first.mp4"), earlier).unwrap();
    let tools = AlteredTools::with(&format!(
        "case \"$*\" in\n\
         *second.mp4*pipe:0*) \"$real\" \"$@\" | {{ head -c {}; while [ -e \"$dir/held\" ]; do sleep 0.1; done; cat; }} ;;\n\
         *) exec \"$real\" \"$@\" ;;\n\
         esac\n",
        size / 2
    ))
    .await;
    let held = Path::new(tools.options()[1]).join("held");
    fs::write(&held, "").unwrap();
    // The limit for copies must not stop the viewers of the node's own videos.
    let options = [&tools.options()[..], &["--mirror-gb", "1 kB"]].concat();
    let node = Node::at_with(&fixture, &options).await.unwrap();
    node.post("/api/v1/imports", &json!({ "dir": dir.path() })).await.unwrap().error_for_status().unwrap();
    let video = async |title: &str| -> anyhow::Result<Value> {
        let all = node.get_as_admin("/api/v1/videos").await?;
        let found = all["items"].as_array().into_iter().flatten().find(|video| video["title"] == title);
        let Some(id) = found.and_then(|video| video["id"].as_str()) else { return Ok(Value::Null) };
        node.get_as_admin(&format!("/api/v1/videos/{}", id.replace(':', "%3A"))).await
    };
    let get = async |path: String| -> anyhow::Result<bool> {
        Ok(node
            .http_request(reqwest::Method::GET, &path)
            .bearer_auth(node.token())
            .send()
            .await?
            .status()
            .is_success())
    };
    let plays = async || {
        let second = video("second").await?;
        let Some(capture) = second["live"].as_str() else { return Ok(false) };
        Ok(get(format!("/media/live/{capture}/v180/1.m4s")).await?
            && video("first").await?["manifest"].is_string())
    };
    node.until("the first segment of the second video plays", plays).await.unwrap();

    let first = video("first").await.unwrap();
    assert!(first["storyboard"].is_null() && first["state"] == "running", "{first}");
    assert!(get(format!("/media/{}/manifest.mpd", first["manifest"].as_str().unwrap())).await.unwrap());
    node.until("the watched video has previews", async || Ok(!video("first").await?["storyboard"].is_null()))
        .await
        .unwrap();

    fs::remove_file(held).unwrap();
    node.until("the other video has them too", async || Ok(!video("second").await?["storyboard"].is_null()))
        .await
        .unwrap();
    until_idle(&node).await.unwrap();
    assert_eq!(node.cli_json(&["doctor", "--verify"]).await.unwrap()["strays"], 0);
}

#[tokio::test]
async fn one_process_cuts_the_same_segments_as_two_and_other_segments_are_fetched() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_film(&dir.path().join("film.mp4"), 400).await;
    let apart = AlteredTools::changing("[ \"$a\" = pipe:0 ] && exit 1").await;
    let owner = Node::at_with(&fixture, &apart.options()).await.unwrap();
    owner.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let clip = Clip::import_folder(&owner, dir.path(), "film", &["--group", "Family"]).await;
    let together = Clip::import_folder(&Node::at(&fixture).await.unwrap(), dir.path(), "film", &[]).await;
    let blobs = |clip: &Clip| clip.manifest.renditions.iter().flat_map(Rendition::blobs).collect::<Vec<_>>();
    assert_eq!(clip.manifest.renditions.len(), 2);
    assert_eq!(blobs(&together), blobs(&clip));

    let different = AlteredTools::changing("[ \"$a\" = -min_frag_duration ] && a=-frag_duration").await;
    // A node with a shared folder takes no maps.
    let empty = tempfile::tempdir().unwrap();
    let options = [&different.options()[..], &["--shared-blobs", empty.path().to_str().unwrap()]].concat();
    let friend = Node::at_with(&fixture, &options).await.unwrap();
    join(&friend, &owner).await;
    clip.until(&friend, "held", "whole").await;
    until_idle(&friend).await.unwrap();
    assert_eq!(friend.cli_json(&["doctor", "--verify"]).await.unwrap()["strays"], 0);
}

#[tokio::test]
async fn previews_are_not_published_if_another_film_was_saved_over_the_file_meanwhile() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let (folder, other) = (dir.path().join("films"), dir.path().join("other.mp4"));
    fs::create_dir(&folder).unwrap();
    write_film(&folder.join("film.mp4"), 50).await;
    write_film(&other, 100).await;
    let tools = AlteredTools::with(
        "case \"$*\" in\n\
         *film.mp4*tile=*) while [ -e \"$dir/held\" ]; do sleep 0.1; done ;;\n\
         esac\n\
         exec \"$real\" \"$@\"\n",
    )
    .await;
    let held = Path::new(tools.options()[1]).join("held");
    fs::write(&held, "").unwrap();
    let node = Node::at_with(&fixture, &tools.options()).await.unwrap();
    let import = json!({ "dir": folder, "in_place": true, "watch": false });
    node.post("/api/v1/imports", &import).await.unwrap().error_for_status().unwrap();
    let is_held = async || {
        let processes = fs::read_dir("/proc")?.flatten();
        let mut commands =
            processes.filter_map(|entry| fs::read_to_string(entry.path().join("cmdline")).ok());
        Ok(commands.any(|command| command.contains(tools.options()[1]) && command.contains("tile=")))
    };
    node.until("ffmpeg is about to make the previews", is_held).await.unwrap();

    fs::copy(other, folder.join("film.mp4")).unwrap();
    fs::remove_file(held).unwrap();
    let is_refusal = |line: &str| line.contains("/extras") && line.contains("The file changed");
    node.until("the extras are dropped", async || Ok(node.log().lines().any(is_refusal))).await.unwrap();
}
