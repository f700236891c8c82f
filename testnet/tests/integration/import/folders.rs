//! Imports of folders: files stay in their place, each video is archived once, and an interrupted import continues.

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsStr,
    fs,
    os::unix::{ffi::OsStrExt, fs::symlink},
    path::{Path, PathBuf},
    time::Duration,
};

use horahora_testnet::{
    cluster::{Node, PUBLISH_ALL, fixture, samples, tools},
    stored::until_idle,
};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    html::{Html, ReadHtml},
    imports::write_audio_folder,
    long_runs::{env_or, record_measurement},
};

/// Names of the stored blobs, including compressed ones.
async fn blobs(node: &Node) -> BTreeSet<String> {
    let entries = |dir: PathBuf| fs::read_dir(dir).into_iter().flatten().flatten();
    let name = |entry: fs::DirEntry| entry.file_name().to_str()?.split('.').next().map(str::to_owned);
    let has_blobs = |name: &str| name != "tmp" && !name.starts_with("decisions-");
    let folders =
        entries(node.data().join("blobs")).filter(|folder| has_blobs(&folder.file_name().to_string_lossy()));
    let names = folders.flat_map(|folder| entries(folder.path())).filter_map(name);
    // The node writes its entries as DAG-CBOR blobs at a time of its own, so the manifests come from the API.
    let mut names: BTreeSet<_> = names.filter(|name| !name.starts_with("bafyr")).collect();
    let mut after = String::new();
    loop {
        let page = node.get_as_admin(&format!("/api/v1/videos?limit=200{after}")).await.unwrap();
        names.extend(page["items"].as_array().unwrap().iter().map(|video| video["manifest"].to_string()));
        let Some(next) = page["next"].as_str() else { return names };
        after = format!("&after={next}");
    }
}

/// Common containers and codecs.
const MEDIA: [&str; 6] = ["mini.mp4", "vp9.webm", "xvid.avi", "audio.m4a", "hevc.mp4", "silent.mp4"];

/// A folder like those of yt-dlp, and two other files. The bytes of all videos differ, as in reality.
async fn folder(dir: &Path, videos: usize) {
    let media = samples().await.unwrap();
    let mut archive = String::new();
    for number in 0..videos {
        let (source, channel) = (MEDIA[number % MEDIA.len()], dir.join(format!("channel {}", number % 3)));
        fs::create_dir_all(&channel).unwrap();
        let stem = channel.join(format!("動画 {number} [vid{number}]"));
        let at = |ending: &str| PathBuf::from(format!("{}.{ending}", stem.display()));
        let mut bytes = fs::read(media.join(source)).unwrap();
        if source.ends_with(".mp4") {
            // An additional box, which players skip.
            bytes.extend([0, 0, 0, 16, b'f', b'r', b'e', b'e']);
            bytes.extend((number as u64).to_be_bytes());
        }
        fs::write(at(source.rsplit_once('.').unwrap().1), bytes).unwrap();
        let info = json!({
            "id": format!("vid{number}"), "extractor_key": "Youtube", "title": format!("動画 {number}"),
            "webpage_url": format!("https://www.youtube.com/watch?v=vid{number}"), "upload_date": "20091114",
            "uploader": "うさぎP", "uploader_id": "u1", "cookies": "secret=1", "_type": "video",
        });
        fs::write(at("info.json"), info.to_string()).unwrap();
        fs::write(at("ja.vtt"), "WEBVTT\n\n00:00.500 --> 00:01.000\nこんにちは\n").unwrap();
        archive += &format!("youtube vid{number}\n");
    }
    fs::copy(media.join("good.mp4"), dir.join("Kept [gone1].mp4")).unwrap();
    fs::copy(media.join("vfr.mp4"), dir.join("holiday.mp4")).unwrap();
    fs::write(dir.join("archive.txt"), archive + "niconico gone1\n").unwrap();
}

/// Every file in a folder with the hash of its content.
fn state_of(dir: &Path) -> BTreeMap<PathBuf, String> {
    let mut all = BTreeMap::new();
    for entry in fs::read_dir(dir).unwrap().flatten() {
        if entry.path().is_dir() {
            all.extend(state_of(&entry.path()));
        } else {
            let hash = blake3::hash(&fs::read(entry.path()).unwrap()).to_string();
            all.insert(entry.path(), hash);
        }
    }
    all
}

#[tokio::test]
async fn a_folder_is_imported_once_survives_a_kill_and_is_not_changed() {
    a_folder_is_imported(MEDIA.len()).await;
}

/// The environment variable `HORAHORA_FOLDER` sets another number of videos than 500.
#[tokio::test]
#[ignore = "takes half an hour"]
async fn a_folder_of_five_hundred_is_imported_once_and_survives_a_kill() {
    a_folder_is_imported(env_or("HORAHORA_FOLDER", 500) - 2).await;
}

/// A folder with this number of videos from yt-dlp, and two other files.
async fn a_folder_is_imported(videos: usize) {
    let count = videos as u64 + 2;
    let limit = Duration::from_secs(180 + 10 * count);
    let (dir, mut node) = (tempfile::tempdir().unwrap(), Node::start(&[PUBLISH_ALL]).await.unwrap());
    let began = horahora_system::clock::steady();
    folder(dir.path(), videos).await;
    let before = state_of(dir.path());
    let response = node.post("/api/v1/imports", &json!({ "dir": dir.path() })).await.unwrap();
    let id = response.json::<Value>().await.unwrap()["id"].as_str().unwrap().to_owned();
    let path = format!("/api/v1/requests/{id}");
    let some = async || Ok(node.get_as_admin(&path).await?["counts"]["done"].as_u64() >= Some(count / 7));
    node.until_within(limit, "the first videos are archived", some).await.unwrap();
    node.kill().await.unwrap();
    node.restart().await.unwrap();
    // The same command continues the interrupted import.
    let output = node.cli(&["--json", "import", dir.path().to_str().unwrap()]).await.unwrap();
    assert!(output.status.success(), "{}\n{}", String::from_utf8_lossy(&output.stderr), node.log());
    let request: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(
        (request["id"].as_str(), request["count"].as_u64()),
        (Some(id.as_str()), Some(count)),
        "{request}"
    );
    assert_eq!(request["counts"]["done"], count, "{request}");
    let took = horahora_system::clock::steady().ms_since(began) / 1000;
    record_measurement(&format!("a folder of {count} videos was imported in {took} s, a kill in between"));
    let mut played = 0;
    for video in request["videos"].as_array().unwrap() {
        let name = video.as_str().unwrap();
        let video = node.get(&format!("/api/v1/videos/{}", name.replace(':', "%3A"))).await.unwrap();
        assert_eq!(
            (video["state"].as_str(), video["held"].as_str()),
            (Some("done"), Some("whole")),
            "{video}"
        );
        assert!(node.play_through(&video).await.unwrap() > 0, "{name}");
        played += 1;
        if name.starts_with("youtube:") {
            assert!(video["title"].as_str().unwrap().starts_with("動画 "), "{video}");
            assert_eq!(
                (video["published_at"].as_u64(), video["creator"].as_str()),
                (Some(1_258_156_800_000), Some("うさぎP"))
            );
            assert_eq!(video["subtitles"], json!(["ja"]));
            let info = format!("/media/{}/info.json", video["manifest"].as_str().unwrap());
            let info = String::from_utf8(node.bytes(&info).await.unwrap().to_vec()).unwrap();
            assert!(info.contains("うさぎP") && !info.contains("secret"), "{info}");
        }
    }
    assert_eq!(played, count);
    let kept = node.get("/api/v1/videos/niconico%3Agone1").await.unwrap();
    assert_eq!(kept["title"], "Kept [gone1]");
    until_idle(&node).await.unwrap();
    let stored = blobs(&node).await;
    let again = node.cli(&["import", dir.path().to_str().unwrap()]).await.unwrap();
    let all = format!("{count} videos: {count} in the archive, 0 not imported");
    assert_eq!(String::from_utf8_lossy(&again.stdout).trim(), all);
    assert_eq!(blobs(&node).await, stored, "a second run adds nothing");
    assert!(state_of(dir.path()) == before, "nothing in the folder was changed");
    let report = node.cli(&["--json", "doctor", "--verify"]).await.unwrap();
    let report: Value = serde_json::from_slice(&report.stdout).unwrap();
    assert_eq!(report["problems"], json!([]), "{report}");
}

#[tokio::test]
async fn invalid_file_is_reported_and_a_single_file_can_be_imported() {
    let (dir, node) = (tempfile::tempdir().unwrap(), Node::start(&[]).await.unwrap());
    for wrong in [json!({ "dir": dir.path().join("none") }), json!({ "dir": 7 }), json!({})] {
        let response = node.post("/api/v1/imports", &wrong).await.unwrap();
        assert_eq!(response.status(), 400, "{wrong}");
        assert_eq!(response.json::<Value>().await.unwrap()["code"], "no-such-folder");
    }
    let empty = node.cli(&["import", dir.path().to_str().unwrap()]).await.unwrap();
    let output = String::from_utf8_lossy(&empty.stderr).into_owned();
    assert!(!empty.status.success() && output.contains("contain no videos"), "{output}");
    fs::write(dir.path().join("broken.mp4"), "this is no video").unwrap();
    let broken = node.cli(&["--json", "import", dir.path().to_str().unwrap()]).await.unwrap();
    let request: Value = serde_json::from_slice(&broken.stdout).unwrap();
    assert_eq!(
        (request["count"].as_u64(), request["code"].as_str()),
        (Some(1), Some("not_media")),
        "{request}"
    );
    // A single file, next to the damaged one.
    let (video, text) = (dir.path().join("film.mp4"), dir.path().join("film.txt"));
    fs::copy(samples().await.unwrap().join("mini.mp4"), &video).unwrap();
    fs::write(&text, "no video").unwrap();
    let one = node.cli(&["import", video.to_str().unwrap()]).await.unwrap();
    assert_eq!(String::from_utf8_lossy(&one.stdout).trim(), "1 video: 1 in the archive, 0 not imported");
    let none = node.cli(&["import", text.to_str().unwrap()]).await.unwrap();
    let output = String::from_utf8_lossy(&none.stderr).into_owned();
    assert!(!none.status.success() && output.contains("does not have the name of a video"), "{output}");
}

/// A copy of the video `niconico:sm9`, with the files that yt-dlp writes.
async fn copy(dir: &Path, name: &str, sample: &str) {
    fs::copy(samples().await.unwrap().join(sample), dir.join(format!("{name}.mp4"))).unwrap();
    let info = json!({
        "id": "sm9", "extractor_key": "Niconico", "title": "新・豪血寺一族", "_type": "video",
        "webpage_url": "https://www.nicovideo.jp/watch/sm9",
    });
    fs::write(dir.join(format!("{name}.info.json")), info.to_string()).unwrap();
}

/// The height of the version of `niconico:sm9` that plays, and the number of its captures.
async fn plays(node: &Node) -> (u64, usize) {
    let video = node.get("/api/v1/videos/niconico%3Asm9").await.unwrap();
    assert_eq!((video["state"].as_str(), video["held"].as_str()), (Some("done"), Some("whole")), "{video}");
    assert!(node.play_through(&video).await.unwrap() > 0);
    let heights = video["renditions"].as_array().unwrap().iter().filter_map(|made| made["height"].as_u64());
    (heights.max().unwrap(), video["captures"].as_array().unwrap().len())
}

/// Imports a folder, and waits until its videos are complete.
async fn import(node: &Node, dir: &Path) {
    let audience = node.share_option().await.unwrap();
    let done = node.cli(&["import", dir.to_str().unwrap(), &audience]).await.unwrap();
    let output = String::from_utf8_lossy(&done.stdout).into_owned();
    assert!(done.status.success(), "{output}{}\n{}", String::from_utf8_lossy(&done.stderr), node.log());
    assert_eq!(output.trim(), "1 video: 1 in the archive, 0 not imported");
}

#[tokio::test]
async fn a_better_copy_plays_once_it_is_imported_and_the_worse_one_stays() {
    let (worse, better) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let node = Node::start(&[]).await.unwrap();
    copy(worse.path(), "small", "mini.mp4").await;
    copy(better.path(), "large", "good.mp4").await;
    // Only the old download has the creator, danmaku and subtitles.
    let info = worse.path().join("small.info.json");
    let creator = fs::read_to_string(&info).unwrap().replacen('{', "{\"uploader\":\"中の\",", 1);
    fs::write(&info, creator).unwrap();
    fs::write(worse.path().join("small.comments.json"), r#"[{"vposMs":5,"body":"うぽつ"}]"#).unwrap();
    let subtitles = "1\n00:00:00,500 --> 00:00:01,000\nこんにちは\n";
    fs::write(worse.path().join("small.ja.srt"), subtitles).unwrap();
    import(&node, worse.path()).await;
    let (small, captures) = plays(&node).await;
    assert_eq!(captures, 1);
    let path = better.path().to_str().unwrap();
    let preview = node.cli_json(&["import", "--dry-run", path, "--public"]).await.unwrap();
    assert_eq!(preview["videos"][0]["archived"], "worse", "{preview}");
    import(&node, better.path()).await;
    let (large, captures) = plays(&node).await;
    assert!(large > small && captures == 2, "{large} after {small}, {captures} captures");
    let video = node.get("/api/v1/videos/niconico%3Asm9").await.unwrap();
    assert_eq!(
        (&video["creator"], &video["danmaku"], &video["subtitles"]),
        (&json!("中の"), &json!(["comments"]), &json!(["ja", "ja"])),
        "{video}"
    );
    // The page links to the worse copy, which also plays.
    let page = async |path: &str| node.http_request(Method::GET, path).send().await.unwrap().html().await;
    let mut captures = video["captures"].as_array().unwrap().iter();
    let other = captures
        .find(|capture| !capture["revisions"].as_array().unwrap().contains(&video["manifest"]))
        .unwrap();
    let link = format!("/watch/niconico%3Asm9?copy={}", other["id"].as_str().unwrap());
    assert!(page("/watch/niconico%3Asm9").await.contains(&format!("href=\"{link}\"")));
    let manifest = other["revisions"].as_array().unwrap().last().unwrap().as_str().unwrap();
    assert!(page(&link).await.contains(&format!("data-mpd=\"/media/{manifest}/manifest.mpd?")));
    // Neither copy is imported again, even from another folder.
    until_idle(&node).await.unwrap();
    let stored = blobs(&node).await;
    fs::rename(better.path().join("large.mp4"), better.path().join("moved.mp4")).unwrap();
    fs::rename(better.path().join("large.info.json"), better.path().join("moved.info.json")).unwrap();
    for folder in [&worse, &better] {
        let path = folder.path().to_str().unwrap();
        let preview = node.cli_json(&["import", "--dry-run", path, "--public"]).await.unwrap();
        assert_eq!(preview["videos"][0]["archived"], "same", "{preview}");
        import(&node, folder.path()).await;
    }
    assert_eq!((plays(&node).await, blobs(&node).await), ((large, 2), stored));

    // A CAR file contains both copies.
    let file = worse.path().join("all.car");
    let file = file.to_str().unwrap();
    assert_eq!(node.cli_json(&["export", file]).await.unwrap()["videos"], 1);
    let second = Node::start(&[]).await.unwrap();
    let taken = second.cli_json(&["import", file, "--public"]).await.unwrap();
    assert_eq!((&taken["videos"], &taken["others"]), (&json!(1), &json!(0)), "{taken}");
    let has_both = async || {
        let video = second.get_as_admin("/api/v1/videos/niconico%3Asm9").await?;
        Ok(video["captures"].as_array().is_some_and(|all| all.len() == 2) && video["state"] == "done")
    };
    second.until("both copies are listed", has_both).await.unwrap();
    assert_eq!(plays(&second).await, (large, 2));
    let again = second.cli_json(&["import", file, "--public"]).await.unwrap();
    assert_eq!((&again["videos"], &again["others"]), (&json!(0), &json!(2)), "{again}");
}

#[tokio::test]
async fn non_utf8_name_and_unreadable_file_do_not_stop_the_import() {
    let (dir, node) = (tempfile::tempdir().unwrap(), Node::start(&[PUBLISH_ALL]).await.unwrap());
    let media = samples().await.unwrap();
    // An archive from Windows was unpacked without creating its folders.
    fs::copy(media.join("mini.mp4"), dir.path().join("Films\\good.mp4")).unwrap();
    // "夏の動画.mp4" in Shift-JIS.
    let name = OsStr::from_bytes(b"\x89\xc4\x82\xcc\x93\xae\x89\xe6.mp4");
    fs::copy(media.join("vfr.mp4"), dir.path().join(name)).unwrap();
    symlink("nowhere.mp4", dir.path().join("lost.mp4")).unwrap();
    let path = dir.path().to_str().unwrap();
    let preview = node.cli_json(&["import", "--dry-run", path]).await.unwrap();
    assert_eq!(preview["videos"].as_array().unwrap().len(), 2, "{preview}");
    assert_eq!(preview["left_out"][0]["name"], "lost.mp4", "{preview}");
    assert_eq!(
        node.get_as_admin("/api/v1/requests").await.unwrap()["items"],
        json!([]),
        "nothing was requested"
    );
    assert_eq!(node.get_as_admin("/api/v1/videos").await.unwrap()["items"], json!([]));

    let done = node.cli(&["import", path]).await.unwrap();
    let output = String::from_utf8_lossy(&done.stdout).into_owned();
    assert!(
        !done.status.success() && output.contains("not imported: lost.mp4: "),
        "{output}\n{}",
        node.log()
    );
    assert!(output.ends_with("2 videos: 2 in the archive, 0 not imported; 1 file skipped\n"), "{output}");
    let request = node.get_as_admin("/api/v1/requests").await.unwrap()["items"][0].clone();
    assert_eq!(
        (request["state"].as_str(), request["left_out"]["count"].as_u64()),
        (Some("needs-operator"), Some(1)),
        "{request}"
    );
    let page = node.bytes(&format!("/archive/{}", request["id"].as_str().unwrap())).await.unwrap();
    assert!(Html::new(&page).contains("lost.mp4"));
    let videos = node.get_as_admin("/api/v1/videos").await.unwrap();
    for video in videos["items"].as_array().unwrap() {
        assert!(node.play_through(&node.lists(video).await.unwrap()).await.unwrap() > 0, "{video}");
    }
    // The other files are complete without it.
    fs::remove_file(dir.path().join("lost.mp4")).unwrap();
    let done = node.cli(&["import", path]).await.unwrap();
    assert_eq!(String::from_utf8_lossy(&done.stdout), "2 videos: 2 in the archive, 0 not imported\n");
    assert!(done.status.success());
}

#[tokio::test]
async fn a_file_archived_before_its_site_was_known_stays_one_video() {
    let fixture = fixture().await.unwrap();
    let (before, after) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let node = Node::publishing_all(&fixture).await.unwrap();
    fs::copy(samples().await.unwrap().join("mini.mp4"), before.path().join("film.mp4")).unwrap();
    import(&node, before.path()).await;
    let video = node.get_as_admin("/api/v1/videos").await.unwrap()["items"][0].clone();
    assert!(video["id"].as_str().unwrap().starts_with("upload:"), "{video}");

    copy(after.path(), "again", "mini.mp4").await;
    fs::write(after.path().join("again.ja.srt"), "1\n00:00:00,500 --> 00:00:01,000\nこんにちは\n").unwrap();
    let path = after.path().to_str().unwrap();
    let standing = async || {
        let preview = node.cli_json(&["import", "--dry-run", path]).await.unwrap();
        (preview["videos"][0]["id"].clone(), preview["videos"][0]["archived"].clone())
    };
    assert_eq!(standing().await, (video["id"].clone(), json!("incomplete")));
    import(&node, after.path()).await;
    assert_eq!(standing().await, (video["id"].clone(), json!("same")), "{}", node.log());
    let all = node.get_as_admin("/api/v1/videos").await.unwrap();
    assert_eq!(all["items"].as_array().unwrap().len(), 1, "{all}");
    let link = "https://www.nicovideo.jp/watch/sm9";
    let complete = node.lists(&all["items"][0]).await.unwrap();
    assert_eq!(
        (&complete["title"], &complete["url"]),
        (&json!("新・豪血寺一族"), &json!(link)),
        "{complete}"
    );
    assert_eq!(complete["subtitles"], json!(["ja", "ja"]), "the original and the converted one");
    assert!(node.play_through(&complete).await.unwrap() > 0);

    // A request for its link does not download it again.
    let requested = node.archive(link).await.unwrap();
    assert_eq!((&requested[0]["id"], fixture.served("sm9")), (&video["id"], 0));
}

#[tokio::test]
async fn the_id_of_a_household_file_does_not_replace_the_sites_id_in_a_group() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = Node::publishing_all(&fixture).await.unwrap();
    for name in ["film.mp4", "film [sm9].mp4"] {
        let file = dir.path().join(name);
        fs::copy(samples().await.unwrap().join("mini.mp4"), &file).unwrap();
        let done = node.cli(&["import", file.to_str().unwrap(), "--household"]).await.unwrap();
        assert!(done.status.success(), "{}", node.log());
    }
    let all = node.get_as_admin("/api/v1/videos").await.unwrap();
    assert_eq!(all["items"].as_array().unwrap().len(), 1, "{all}");
    let requested = node.archive("https://www.nicovideo.jp/watch/sm9").await.unwrap();
    assert_eq!(requested[0]["id"], "niconico:sm9");
}

#[tokio::test]
async fn an_original_lacks_the_secrets_of_its_attached_info_json() {
    let (dir, node) = (tempfile::tempdir().unwrap(), Node::start(&[PUBLISH_ALL]).await.unwrap());
    let (info, folder) = (dir.path().join("info.json"), dir.path().join("films"));
    let json = json!({
        "id": "a", "extractor": "niconico", "description": "KEPT", "playlist_id": "SECRET",
        "formats": [{ "url": "https://a.example/?ip=SECRET", "cookies": "user_session=SECRET" }],
    });
    fs::write(&info, json.to_string()).unwrap();
    fs::create_dir(&folder).unwrap();
    let mut ffmpeg = tokio::process::Command::new(tools().await.unwrap().ffmpeg);
    ffmpeg.args(["-v", "error", "-i"]).arg(samples().await.unwrap().join("mini.mp4"));
    ffmpeg.args(["-c", "copy", "-attach"]).arg(&info).args(["-metadata:s:t", "mimetype=application/json"]);
    assert!(ffmpeg.arg(folder.join("film.mkv")).status().await.unwrap().success());
    let before = state_of(&folder);
    for is_first in [true, false] {
        let done = node.cli(&["import", folder.to_str().unwrap(), "--public", "--in-place"]).await.unwrap();
        let output = [&done.stdout, &done.stderr].map(|bytes| String::from_utf8_lossy(bytes)).concat();
        assert!(done.status.success(), "{output}\n{}", node.log());
        assert!(!is_first || output.contains("can contain cookies"), "{output}");
        let all = node.get_as_admin("/api/v1/videos").await.unwrap();
        assert_eq!(all["items"].as_array().unwrap().len(), 1, "{all}");
        let path = format!("/media/{}/original/0", all["items"][0]["manifest"].as_str().unwrap());
        let original = String::from_utf8_lossy(&node.bytes(&path).await.unwrap()).into_owned();
        assert_eq!(["KEPT", "SECRET"].map(|text| original.contains(text)), [true, false]);
        assert!(node.play_through(&node.lists(&all["items"][0]).await.unwrap()).await.unwrap() > 0);
    }
    assert_eq!(state_of(&folder), before);
}

#[tokio::test]
async fn video_imported_by_one_member_is_not_downloaded_by_another() {
    let fixture = fixture().await.unwrap();
    let (before, after) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (a, b) = (Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap());
    a.cli_json(&["group", "create", "Keepers", "--public", "--copies", "0"]).await.unwrap();
    let ticket = a.cli_json(&["invite"]).await.unwrap()["ticket"].clone();
    b.cli_json(&["join", "--links=yes", ticket.as_str().unwrap()]).await.unwrap();
    fs::copy(samples().await.unwrap().join("mini.mp4"), before.path().join("film.mp4")).unwrap();
    import(&a, before.path()).await;
    // The name of another copy contains the video's ID, so its link is known.
    fs::copy(before.path().join("film.mp4"), after.path().join("film [sm9].mp4")).unwrap();
    import(&a, after.path()).await;
    let link = "https://www.nicovideo.jp/watch/sm9";
    let all = async || b.get_as_admin("/api/v1/videos").await;
    b.until("the link is known", async || Ok(all().await?["items"][0]["url"] == link)).await.unwrap();
    let video = all().await.unwrap()["items"][0]["id"].clone();
    assert!(video.as_str().unwrap().starts_with("upload:"), "{video}");
    let requested = b.archive(link).await.unwrap();
    assert_eq!((requested.len(), &requested[0]["id"], fixture.served("sm9")), (1, &video, 0), "{}", b.log());
}

#[tokio::test]
async fn consecutive_parts_are_joined() {
    let (dir, node) = (tempfile::tempdir().unwrap(), Node::start(&[PUBLISH_ALL]).await.unwrap());
    let (ffmpeg, media) = (tools().await.unwrap().ffmpeg, samples().await.unwrap());
    let make = async |args: &[&str], to: &Path| {
        fs::create_dir_all(to.parent().unwrap()).unwrap();
        let mut ffmpeg = tokio::process::Command::new(&ffmpeg);
        let made = ffmpeg.args(["-v", "error", "-i"]).arg(media.join("mini.mp4")).args(args).arg(to);
        assert!(made.status().await.unwrap().success());
        fs::read(to).unwrap()
    };
    // A DVD splits the stream anywhere between two sectors.
    let disc = dir.path().join("Summer at sea/VIDEO_TS");
    let stream = make(&["-f", "vob"], &disc.join("VTS_01_1.VOB")).await;
    let (first, second) = stream.split_at(stream.len() / 2 / 2_048 * 2_048);
    fs::write(disc.join("VTS_01_1.VOB"), first).unwrap();
    fs::write(disc.join("VTS_01_2.VOB"), second).unwrap();
    // Old versions of Bilibili's app stored one file for every few minutes.
    let phone = dir.path().join("phone/80433022/1");
    let part = make(&["-c", "copy", "-f", "flv"], &phone.join("lua.flv.bili2api.80/0.blv")).await;
    fs::write(phone.join("lua.flv.bili2api.80/1.blv"), part).unwrap();
    let entry =
        json!({ "avid": 80_433_022, "title": "歌", "is_completed": true, "page_data": { "page": 1 } });
    fs::write(phone.join("entry.json"), entry.to_string()).unwrap();

    let done = node.cli(&["import", dir.path().to_str().unwrap()]).await.unwrap();
    let output = String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned();
    assert!(output.contains("2 videos: 2 in the archive, 0 not imported"), "{output}\n{}", node.log());
    let all = node.get_as_admin("/api/v1/videos").await.unwrap();
    let mut found = Vec::new();
    for video in all["items"].as_array().unwrap() {
        let length = node.play_through(&node.lists(video).await.unwrap()).await.unwrap();
        assert!(length > 0);
        found.push((video["title"].as_str().unwrap(), video["duration_s"].as_f64().unwrap().round()));
    }
    found.sort_by(|a, b| a.0.cmp(b.0));
    let length = found[0].1;
    assert_eq!(found, [("Summer at sea", length), ("歌", length * 2.0)]);
}

#[tokio::test]
async fn the_watch_history_of_another_program_is_imported_with_positions() {
    let (dir, node) = (tempfile::tempdir().unwrap(), Node::start(&[]).await.unwrap());
    fs::copy(samples().await.unwrap().join("mini.mp4"), dir.path().join("Film [dQw4w9WgXcQ].mp4")).unwrap();
    import(&node, dir.path()).await;
    let ada = Browser::invited(&node, "ada", "viewer").await;
    let freetube =
        br#"{"videoId":"jNQXAC9IVRw","watchProgress":5,"lengthSeconds":19,"timeWatched":1600000000000}"#;
    for history in [freetube.to_vec(), newpipe(dir.path()).await] {
        let head = "--end\r\nContent-Disposition: form-data; name=\"history\"; filename=\"history\"\r\n\r\n";
        let body = [head.as_bytes(), &history, b"\r\n--end--\r\n"].concat();
        let form = ada.request(Method::POST, "/library");
        let form = form.header("content-type", "multipart/form-data; boundary=end").body(body);
        let reply = form.send().await.unwrap().html().await;
        assert!(reply.contains("Videos added to your watch history: 1."), "{reply}");
    }
    let watched: Value = ada.get("/api/v1/account/history").await.json().await.unwrap();
    assert_eq!(watched["items"][0]["video"], "youtube:dQw4w9WgXcQ", "{watched}");
    let left: Value = ada.get("/api/v1/account/progress/youtube%3AdQw4w9WgXcQ").await.json().await.unwrap();
    assert_eq!(left["position_ms"], 60_000, "{left}");
    // The same file contains the subscriptions. Nothing is requested without an option.
    let file = dir.path().join("newpipe.zip");
    let response = node.cli(&["archive", "--from", file.to_str().unwrap()]).await.unwrap();
    let reply = String::from_utf8_lossy(&response.stderr).into_owned();
    assert!(!response.status.success() && reply.contains("subscriptions to 1 channel (One)"), "{reply}");
}

/// A database as NewPipe exports it: a video that was watched to its sixtieth second.
async fn newpipe(dir: &Path) -> Vec<u8> {
    const SCRIPT: &str = "
import sqlite3, sys, zipfile
database = sqlite3.connect(':memory:')
database.executescript('''
    CREATE TABLE streams (uid INTEGER PRIMARY KEY, service_id INTEGER, url TEXT, title TEXT, duration INTEGER);
    CREATE TABLE stream_history (stream_id INTEGER, access_date INTEGER, repeat_count INTEGER);
    CREATE TABLE stream_state (stream_id INTEGER, progress_time INTEGER);
    CREATE TABLE subscriptions (uid INTEGER PRIMARY KEY, service_id INTEGER, url TEXT, name TEXT);
    INSERT INTO subscriptions VALUES (1, 0, 'https://www.youtube.com/channel/UCuAXFkgsw1L7xaCfnd5JJOw', 'One');
    INSERT INTO streams VALUES (7, 0, 'https://www.youtube.com/watch?v=dQw4w9WgXcQ', 'Film', 212);
    INSERT INTO stream_history VALUES (7, 1500000000000, 1), (7, 1600000000000, 2);
    INSERT INTO stream_state VALUES (7, 60000);''')
with zipfile.ZipFile(sys.argv[1], 'w', zipfile.ZIP_DEFLATED) as archive:
    archive.writestr('newpipe.db', database.serialize())";
    let path = dir.join("newpipe.zip");
    let mut python = tokio::process::Command::new(tools().await.unwrap().python);
    assert!(python.args(["-c", SCRIPT]).arg(&path).status().await.unwrap().success());
    fs::read(path).unwrap()
}

#[tokio::test]
async fn public_import_of_another_file_leaves_a_private_copy_private() {
    let node = Node::at(&fixture().await.unwrap()).await.unwrap();
    node.cli_json(&["group", "create", "Family", "--private", "--copies", "0"]).await.unwrap();
    let path = "/api/v1/videos/niconico%3Asm9";
    let captures = |video: &Value| video["captures"].as_array().map_or(0, Vec::len);
    let dirs = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    for (index, (title, group)) in
        [("Private cut", "--group=Family"), ("Public cut", "--public")].into_iter().enumerate()
    {
        write_audio_folder(dirs[index].path(), &[("sm9", title, &[])]).await;
        node.cli_json(&["import", dirs[index].path().to_str().unwrap(), group]).await.unwrap();
        let is_done = async || {
            let is_idle = node.get_as_admin("/api/v1/jobs").await?["items"] == json!([]);
            Ok(is_idle && node.get_as_admin(path).await.is_ok_and(|video| captures(&video) > index))
        };
        node.until("the file is imported", is_done).await.unwrap();
    }
    let as_visitor =
        async || anyhow::Ok(node.http_request(Method::GET, path).send().await?.json::<Value>().await?);
    let seen = as_visitor().await.unwrap();
    assert!(seen["title"] == "Public cut" && captures(&seen) == 1, "{seen}");

    node.cli_json(&["import", dirs[0].path().to_str().unwrap(), "--public"]).await.unwrap();
    let is_shared = async || Ok(captures(&as_visitor().await?) == 2);
    node.until("the user's choice shares the first file", is_shared).await.unwrap();
}
