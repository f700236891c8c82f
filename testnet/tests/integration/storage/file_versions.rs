//! A changed file becomes a new version of its video.

use std::{
    fs,
    path::{Path, PathBuf},
};

use horahora_testnet::{
    cluster::{Node, fixture, tools},
    stored::{files_in, flip_bit, until_idle},
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::{
    client::Browser,
    home_nodes::{Clip, health, join, start},
    html::ReadHtml,
    storage::{blob_path, lose_and_restore},
};

/// Replaces a file by the output of ffmpeg, as an editor does. Returns the new content.
async fn save(file: &Path, args: &[&str]) -> Vec<u8> {
    let dir = tempfile::tempdir().unwrap();
    let output = dir.path().join("output.mp4");
    let mut ffmpeg = Command::new(tools().await.unwrap().ffmpeg);
    assert!(ffmpeg.args(["-v", "error"]).args(args).arg(&output).status().await.unwrap().success());
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::copy(output, file).unwrap();
    fs::read(file).unwrap()
}

pub(super) async fn save_film(file: &Path, seconds: u8) -> Vec<u8> {
    let args = format!(
        "-f lavfi -i testsrc2=s=160x90:d={seconds} -f lavfi -i sine=d={seconds} -preset ultrafast -g 25"
    );
    save(file, &args.split(' ').collect::<Vec<_>>()).await
}

async fn save_recording(file: &Path, seconds: u8, year: u16) {
    let source = format!("testsrc2=s=160x90:d={seconds}");
    let time = format!("creation_time={year}-06-01T12:00:00Z");
    save(file, &["-f", "lavfi", "-i", &source, "-preset", "ultrafast", "-metadata", &time]).await;
}

async fn save_tag(file: &Path) -> Vec<u8> {
    save(file, &["-i", file.to_str().unwrap(), "-c", "copy", "-metadata", "genre=Family"]).await
}

async fn import(node: &Node, dir: &Path, options: &[&str]) {
    node.cli_json(&[&["import", dir.to_str().unwrap()], options].concat()).await.unwrap();
    until_idle(node).await.unwrap();
}

/// Waits until a node stores and plays a video with this original. Returns the video.
async fn until_plays(node: &Node, clip: &Clip, bytes: &[u8]) -> Value {
    let plays = async || {
        let video = node.get_as_admin(&clip.path).await?;
        if video["held"] != "whole" {
            return Ok(false);
        }
        let original = format!("/media/{}/original/0", video["manifest"].as_str().unwrap());
        Ok(node.http_request(Method::GET, &original).bearer_auth(node.token()).send().await?.bytes().await?
            == bytes)
    };
    node.until("the expected version plays", plays).await.unwrap();
    node.get_as_admin(&clip.path).await.unwrap()
}

async fn until_safe(node: &Node, clip: &Clip) {
    let is_safe = async || Ok(node.get_as_admin(&clip.path).await?["safety"] == "safe");
    node.until("the video is safe", is_safe).await.unwrap();
}

async fn until_stores_older(node: &Node, clip: &Clip) {
    let route = format!("{}/versions", clip.path);
    let is_stored = async || Ok(node.get_as_admin(&route).await?["versions"][1]["stored"] == true);
    node.until("the older version is stored", is_stored).await.unwrap();
}

/// The state and the groups of each version, the newest first.
async fn versions(node: &Node, clip: &Clip) -> String {
    let list = node.cli_json(&["versions", &clip.id]).await.unwrap();
    let line = |one: &Value| format!("{} {}", one["state"], one["groups"]).replace('"', "");
    list["versions"].as_array().unwrap().iter().map(line).collect::<Vec<_>>().join(", ")
}

async fn count_videos(node: &Node) -> usize {
    node.get_as_admin("/api/v1/videos").await.unwrap()["items"].as_array().unwrap().len()
}

/// Exports all videos, and returns the number of their files.
async fn count_exported(node: &Node) -> usize {
    let dir = tempfile::tempdir().unwrap();
    node.cli_json(&["export", "--include-hidden", "--folder", dir.path().to_str().unwrap()]).await.unwrap();
    files_in(dir.path()).iter().filter(|path| path.extension().is_some_and(|ending| ending == "mp4")).count()
}

fn own_files(node: &Node) -> Vec<PathBuf> {
    let mut files = files_in(&node.data().join("blobs/videos"));
    files.retain(|path| path.extension().is_some_and(|extension| extension == "mp4"));
    files
}

#[tokio::test]
async fn a_tag_keeps_the_audience_and_another_film_waits_for_the_admin() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let mut owner = start(&fixture, &dir.path().join("owner"), &[]).await;
    let mut friend = start(&fixture, &dir.path().join("friend"), &[]).await;
    let films = dir.path().join("films");
    let file = films.join("Picnic.mp4");
    save_film(&file, 6).await;
    let clip = Clip::import_folder(&owner, &films, "Picnic", &["--in-place", "--household"]).await;
    owner.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    owner.cli_json(&["audience", &clip.id, "--group", "Family"]).await.unwrap();
    join(&friend, &owner).await;
    until_safe(&owner, &clip).await;
    let link = owner.post("/api/v1/share-links", &json!({ "video": clip.id })).await.unwrap();
    let link = link.json::<Value>().await.unwrap()["url"].as_str().unwrap().replace(&owner.url(""), "");
    let link_plays = async |node: &Node| {
        let page = node.http_request(Method::GET, &link).send().await.unwrap();
        page.text().await.unwrap().contains("data-mpd")
    };

    let tagged = save_tag(&file).await;
    import(&owner, &films, &["--in-place"]).await;
    assert_eq!(versions(&owner, &clip).await, "current [Family], replaced [Family]");
    until_plays(&friend, &clip, &tagged).await;
    until_safe(&owner, &clip).await;
    assert!(link_plays(&owner).await);

    // The friend has the only copy of the overwritten film, until the owner can fetch it.
    friend.stop().await.unwrap();
    let other = save_film(&file, 2).await;
    import(&owner, &films, &["--in-place"]).await;
    let refused =
        owner.post(&format!("{}/visibility", clip.path), &json!({ "group": "private" })).await.unwrap();
    assert!(refused.text().await.unwrap().contains("version-not-safe"));
    owner.stop().await.unwrap();
    friend.restart().await.unwrap();
    owner.restart().await.unwrap();
    assert_eq!(until_plays(&owner, &clip, &other).await["visibility"], "private");
    until_stores_older(&owner, &clip).await;
    assert_eq!(versions(&owner, &clip).await, "unconfirmed [], replaced [Family], replaced [Family]");
    assert!(!link_plays(&owner).await);
    assert_eq!(owner.cli_json(&["versions"]).await.unwrap()["videos"][0]["id"], clip.id);
    let admin = Browser::admin(&owner).await;
    assert!(admin.get("/overview").await.html().await.contains("has changed"));
    assert!(health(&owner, "Overwritten videos").await.is_null());
    until_plays(&friend, &clip, &tagged).await;
    let route = format!("{}/versions", clip.path);
    let list = owner.get_as_admin(&route).await.unwrap();
    for (number, action, code) in [
        (1, "take-back", "version-not-safe"),
        (0, "take-back", "version-not-older"),
        (1, "confirm", "version-replaced"),
    ] {
        let body = json!({ "version": list["versions"][number]["id"], "action": action });
        let response = owner.post(&route, &body).await.unwrap();
        assert_eq!(response.status(), StatusCode::CONFLICT);
        assert!(response.text().await.unwrap().contains(code), "{code}");
    }

    let page = format!("/watch/{}", clip.id);
    let html = admin.get(&page).await.html().await;
    assert!(html.contains("data-question=\"The members of Family delete"), "{html}");
    assert!(admin.get(&page).await.html().await.contains("Confirm the new version"));
    let form = [("version", list["versions"][0]["id"].as_str().unwrap()), ("action", "confirm")];
    admin.form(&format!("{page}/versions"), &form).await;
    until_plays(&friend, &clip, &other).await;
    until_safe(&owner, &clip).await;
    assert!(link_plays(&owner).await);
    // A copy gets its file after it is complete.
    friend
        .until("the friend has the files of all versions", async || Ok(own_files(&friend).len() == 3))
        .await
        .unwrap();

    owner.cli_json(&["versions", &clip.id, "--take-back"]).await.unwrap();
    let are_deleted = async || Ok(own_files(&friend).len() == 1 && !blob_path(&friend, &clip.cid).exists());
    friend.until("the older versions are deleted", are_deleted).await.unwrap();
    for node in [&owner, &friend] {
        assert_eq!(until_plays(node, &clip, &other).await["visibility"], "group");
        assert_eq!(count_videos(node).await, 1);
        until_idle(node).await.unwrap();
        node.cli_json(&["doctor", "--verify"]).await.unwrap();
    }
    owner.cli_json(&["doctor", "--repair"]).await.unwrap();
    assert!(own_files(&owner).len() == 1 && health(&owner, "Lost videos").await.is_null());
    assert!(!owner.log().contains("is damaged"), "{}", owner.log());

    // The video is not marked private, and the missing older versions do not block its take-back.
    let retagged = save_tag(&file).await;
    import(&owner, &films, &["--in-place"]).await;
    until_plays(&friend, &clip, &retagged).await;
    owner.cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
    friend.until("the video is deleted", async || Ok(own_files(&friend).is_empty())).await.unwrap();
}

#[tokio::test]
async fn a_film_under_an_old_name_does_not_hide_the_earlier_one() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let node = start(&fixture, &dir.path().join("node"), &[]).await;
    let card = dir.path().join("card");
    let file = card.join("Picnic.mp4");
    let options = ["--household", "--once"];
    save_recording(&file, 6, 2019).await;
    let clip = Clip::import_folder(&node, &card, "Picnic", &options).await;
    let admin = Browser::admin(&node).await;
    let ada = Browser::invited(&node, "ada", "trusted").await;
    let (lists, progress) = ("/api/v1/account/lists", clip.path.replace("/videos/", "/account/progress/"));
    let list = ada.send(Method::POST, lists, &json!({ "name": "Summer", "videos": [clip.id] })).await;
    let list = format!("/api/v1/lists/{}", list.json::<Value>().await.unwrap()["id"].as_str().unwrap());
    ada.send(Method::PUT, &progress, &json!({ "position_ms": 40_000, "duration_ms": 100_000 })).await;

    let other = save_film(&file, 2).await;
    import(&node, &card, &options).await;
    until_plays(&node, &clip, &other).await;
    assert_eq!(ada.get(&list).await.json::<Value>().await.unwrap()["videos"], json!([clip.id]));
    assert_eq!(ada.get(&progress).await.json::<Value>().await.unwrap()["position_ms"], 40_000);
    assert!(admin.get("/overview").await.html().await.contains("has changed"));
    let older = format!("?copy={}", clip.manifest.capture);
    assert!(admin.get(&format!("/watch/{}", clip.id)).await.html().await.contains(&older));
    let page = admin.get(&format!("/watch/{}{older}", clip.id)).await.html().await;
    assert!(page.contains(&format!("data-mpd=\"/media/{}", clip.cid)), "{page}");
    assert_eq!(count_exported(&node).await, 2);

    node.cli_json(&["versions", &clip.id, "--confirm"]).await.unwrap();
    assert_eq!(node.cli_json(&["versions"]).await.unwrap()["videos"], json!([]));
    assert_eq!(count_exported(&node).await, 1);

    for (seconds, year, videos) in [(5, 2020, 2), (1, 2024, 3)] {
        save_recording(&card.join("MOV_0001.mp4"), seconds, year).await;
        import(&node, &card, &options).await;
        assert_eq!(count_videos(&node).await, videos);
    }
}

#[tokio::test]
async fn overwritten_files_are_reported_as_lost_until_all_are_confirmed() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let node = start(&fixture, &dir.path().join("node"), &[]).await;
    let films = dir.path().join("films");
    let [picnic, harbour] = ["Picnic.mp4", "Harbour.mp4"].map(|name| films.join(name));
    save_film(&picnic, 6).await;
    save_film(&harbour, 3).await;
    let options = ["--in-place", "--household", "--once"];
    let clip = Clip::import_folder(&node, &films, "Picnic", &options).await;
    let transcode = async || {
        save(&harbour, &["-i", harbour.to_str().unwrap(), "-vf", "hflip", "-preset", "ultrafast"]).await
    };
    save_film(&picnic, 1).await;
    transcode().await;
    import(&node, &films, &options).await;

    let changed = node.cli_json(&["versions"]).await.unwrap();
    assert_eq!(changed["videos"][0]["id"], clip.id);
    assert_eq!(changed["other_length"], json!([clip.id]));
    assert_eq!(changed["lost"].as_array().unwrap().len(), 2);
    assert_eq!(node.cli_json(&["versions", &clip.id]).await.unwrap()["versions"][1]["lost"], true);
    assert!(health(&node, "Overwritten videos").await.is_string());
    assert_eq!(node.cli_json(&["safety"]).await.unwrap()["overwritten"]["videos"], 2);
    let admin = Browser::admin(&node).await;
    assert!(admin.get(&format!("/watch/{}", clip.id)).await.html().await.contains("no copy is known"));
    let overview = admin.get("/overview").await.html().await;
    assert!(
        overview.contains("Its earlier content is lost") && overview.contains("Confirm all"),
        "{overview}"
    );

    // The page was opened before this change.
    let until = overview.split("name=\"until\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    transcode().await;
    import(&node, &films, &options).await;
    assert!(admin.form("/changed-videos", &[("until", until)]).await.status().is_redirection());
    assert_eq!(versions(&node, &clip).await, "current [], replaced []");
    let result = node.cli_json(&["versions", "--confirm-all"]).await.unwrap();
    assert_eq!(result, json!({ "confirmed": 1, "waiting": 0 }));
    assert!(health(&node, "Overwritten videos").await.is_null());
    assert!(node.cli_json(&["safety"]).await.unwrap()["overwritten"].is_null());
}

#[tokio::test]
async fn a_restore_takes_in_changed_files_and_fetches_their_older_versions() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    // Without encrypted copies, the changed files are the only source of the newer versions.
    let mut owner = start(&fixture, &dir.path().join("owner"), &["--encrypted-copies", "false"]).await;
    let friend = start(&fixture, &dir.path().join("friend"), &[]).await;
    let films = dir.path().join("films");
    owner.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    join(&friend, &owner).await;
    let mut clips = Vec::new();
    for (name, seconds) in [("Picnic", 6), ("Harbour", 5)] {
        save_film(&films.join(format!("{name}.mp4")), seconds).await;
        clips.push(Clip::import_folder(&owner, &films, name, &["--in-place", "--household"]).await);
    }
    for clip in &clips {
        owner.cli_json(&["audience", &clip.id, "--group", "Family"]).await.unwrap();
        until_safe(&owner, clip).await;
    }
    let picnic = save_film(&films.join("Picnic.mp4"), 2).await;
    import(&owner, &films, &["--in-place"]).await;
    let added = owner.cli_json(&["group", "add-videos", "--personal", "yes"]).await.unwrap();
    assert!(added["videos"] == 0 && added["kept_unconfirmed"][0]["id"] == clips[0].id, "{added}");

    // The backup knows only the first of the two changes.
    lose_and_restore(&mut owner, &friend).await;
    let harbour = save_film(&films.join("Harbour.mp4"), 3).await;
    owner.restart().await.unwrap();
    for (clip, bytes) in clips.iter().zip([picnic, harbour]) {
        assert_eq!(until_plays(&owner, clip, &bytes).await["safety"], "last-copy");
        assert_eq!(versions(&owner, clip).await, "unconfirmed [], replaced [Family]");
        until_stores_older(&owner, clip).await;
    }
    assert_eq!(count_videos(&owner).await, 2);
}

#[tokio::test]
async fn the_newest_version_outlasts_a_rebuild_and_old_content_elsewhere() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let mut node = start(&fixture, &dir.path().join("node"), &[]).await;
    let films = dir.path().join("films");
    let file = films.join("Picnic.mp4");
    let whole = save_film(&file, 6).await;
    node.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let options = ["--in-place", "--group", "Family"];
    let clip = Clip::import_folder(&node, &films, "Picnic", &options).await;

    let cut = save_film(&file, 2).await;
    import(&node, &films, &options).await;
    assert_eq!(until_plays(&node, &clip, &cut).await["safety"], "last-copy");
    fs::write(films.join("Uncut.mp4"), &whole).unwrap();
    fs::write(films.join("Spare.mp4"), &cut).unwrap();
    import(&node, &films, &options).await;
    node.stop().await.unwrap();
    fs::remove_dir_all(node.data().join("db")).unwrap();
    assert!(node.cli(&["rebuild"]).await.unwrap().status.success());
    node.restart().await.unwrap();
    import(&node, &films, &options).await;
    until_plays(&node, &clip, &cut).await;
    assert_eq!(versions(&node, &clip).await, "unconfirmed [Family], replaced [Family]");
    assert_eq!(count_videos(&node).await, 1);

    // The edited spare copy is a video of its own, because the user still has the original.
    save_film(&films.join("Spare.mp4"), 1).await;
    import(&node, &films, &options).await;
    assert_eq!(count_videos(&node).await, 2);

    // The scene that was cut out returns, but no group gets it again automatically.
    fs::write(&file, &whole).unwrap();
    import(&node, &films, &options).await;
    until_plays(&node, &clip, &whole).await;
    assert!(!node.cli(&["versions", "--confirm-all"]).await.unwrap().status.success());
    assert!(versions(&node, &clip).await.starts_with("unconfirmed [], replaced [Family]"));
    node.cli_json(&["doctor", "--verify"]).await.unwrap();
}

#[tokio::test]
async fn a_changed_file_of_a_site_replaces_its_video_only_with_the_same_packets() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let node = start(&fixture, &dir.path().join("node"), &[]).await;
    let films = dir.path().join("films");
    let file = films.join("Song [sm9].mp4");
    save_film(&file, 2).await;
    let clip = Clip::import_folder(&node, &films, "Song", &["--household"]).await;
    assert_eq!(clip.id, "niconico:sm9");

    let tagged = save_tag(&file).await;
    import(&node, &films, &[]).await;
    until_plays(&node, &clip, &tagged).await;
    save(&file, &["-i", file.to_str().unwrap(), "-vf", "hflip", "-preset", "ultrafast"]).await;
    import(&node, &films, &[]).await;
    assert_eq!(versions(&node, &clip).await, "unconfirmed [], current [], replaced []");
}

#[tokio::test]
async fn a_repair_keeps_an_edit_and_a_copy_goes_back_in_place() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let mut node = start(&fixture, &dir.path().join("node"), &[]).await;
    let films = dir.path().join("films");
    let bytes = save_film(&films.join("Picnic.mp4"), 2).await;
    let clip = Clip::import_folder(&node, &films, "Picnic", &["--household"]).await;
    let own = own_files(&node).remove(0);

    // Only the time shows this edit.
    node.stop().await.unwrap();
    let mut edit = bytes.clone();
    edit[bytes.len() / 2] ^= 1;
    fs::write(&own, &edit).unwrap();
    node.restart().await.unwrap();
    node.until("the file is repaired", async || Ok(fs::read(&own)? == bytes)).await.unwrap();
    let aside = own_files(&node).into_iter().find(|file| *file != own).unwrap();
    assert!(aside.to_string_lossy().ends_with(" (edited).mp4") && fs::read(&aside).unwrap() == edit);

    import(&node, &films, &["--in-place", "--delete-copies"]).await;
    assert_eq!(own_files(&node), [aside]);
    until_plays(&node, &clip, &bytes).await;
    node.cli_json(&["doctor", "--verify"]).await.unwrap();
}

#[tokio::test]
async fn two_copies_with_a_bad_sector_in_the_same_chunk_repair_each_other() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let owner = start(&fixture, &dir.path().join("owner"), &[]).await;
    let friend = start(&fixture, &dir.path().join("friend"), &[]).await;
    let file = dir.path().join("films/Picnic.mp4");
    let bytes = save_film(&file, 12).await;
    owner.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let clip = Clip::import_folder(&owner, &file, "Picnic", &["--group", "Family"]).await;
    fs::remove_file(&file).unwrap();
    join(&friend, &owner).await;
    until_plays(&friend, &clip, &bytes).await;
    until_idle(&friend).await.unwrap();

    let segments = &clip.manifest.renditions[0].segments;
    assert!(clip.manifest.original[0].chunks.len() == 1 && segments.len() > 1);
    flip_bit(&owner, &segments[0].cid).unwrap();
    flip_bit(&friend, &segments[1].cid).unwrap();
    for node in [&owner, &friend] {
        node.cli_json(&["doctor", "--repair"]).await.unwrap();
        let is_repaired =
            async || Ok(own_files(node).iter().map(fs::read).collect::<Result<Vec<_>, _>>()? == [&bytes[..]]);
        node.until("the file is repaired", is_repaired).await.unwrap();
    }
}

#[tokio::test]
async fn a_mirror_of_a_group_waits_for_the_newest_version() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let node = start(&fixture, &dir.path().join("node"), &[]).await;
    let films = dir.path().join("films");
    save_film(&films.join("Picnic.mp4"), 6).await;
    let clip = Clip::import_folder(&node, &films, "Picnic", &["--household"]).await;
    for name in ["Source", "Mirror"] {
        node.cli_json(&["group", "create", name, "--public"]).await.unwrap();
    }
    node.cli_json(&["audience", &clip.id, "--group", "Source"]).await.unwrap();
    save_film(&films.join("Picnic.mp4"), 2).await;
    import(&node, &films, &[]).await;

    node.cli_json(&["group", "mirror", "Source", "--group", "Mirror"]).await.unwrap();
    let until_one = async |state: &str| {
        let has = async || {
            Ok(node.cli_json(&["group", "mirror", "--group", "Mirror"]).await?["sources"][0][state] == 1)
        };
        node.until(state, has).await.unwrap();
    };
    until_one("withheld").await;
    node.cli_json(&["versions", "--confirm-all"]).await.unwrap();
    until_one("mirrored").await;
}
