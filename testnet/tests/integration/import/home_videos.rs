//! Personal videos keep their date, order and path, and their details can be corrected.

use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

use horahora_testnet::{
    cluster::{Node, fixture, tools},
    fixture::Fixture,
    stored::{files_in, until_idle},
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::{
    client::Browser,
    home_nodes::{join, start},
    html::ReadHtml,
    storage::lose_and_restore,
    uploads::{upload, upload_named},
};

/// 1 June 2015 at noon.
const FILE_TIME: u64 = 1_433_160_000_000;
/// 1 August 2019, and 3 February 2017 at noon.
const AUGUST: u64 = 1_564_617_600_000;
const FEBRUARY: u64 = 1_486_123_200_000;

async fn write_clip(fixture: &Fixture, folder: &Path, name: &str) -> PathBuf {
    let path = folder.join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    let stem = path.file_stem().unwrap().to_str().unwrap();
    fs::write(&path, fixture.tiny_file(stem).await.unwrap()).unwrap();
    fs::File::open(&path).unwrap().set_modified(UNIX_EPOCH + Duration::from_millis(FILE_TIME)).unwrap();
    path
}

/// A file whose tags have the time [`FEBRUARY`].
async fn camera_file(dir: &Path) -> Vec<u8> {
    let args = "-v error -f lavfi -i testsrc2=s=160x90:d=1 -preset ultrafast -metadata creation_time=2017-02-03T12:00:00Z";
    let (mut ffmpeg, path) = (Command::new(tools().await.unwrap().ffmpeg), dir.join("camera.mp4"));
    assert!(ffmpeg.args(args.split(' ')).arg(&path).status().await.unwrap().success());
    fs::read(path).unwrap()
}

async fn import(node: &Node, folder: &Path, options: &[&str]) {
    node.cli_json(&[&["import", folder.to_str().unwrap()], options].concat()).await.unwrap();
    until_idle(node).await.unwrap();
}

/// Waits until a node has archived a video with this title.
async fn titled(node: &Node, title: &str) -> Value {
    let mut found = None;
    let has = async || {
        let videos = node.get_as_admin("/api/v1/videos").await?;
        let mut all = videos["items"].as_array().into_iter().flatten();
        found = all.find(|video| video["title"] == title && video["manifest"].is_string()).cloned();
        Ok(found.is_some())
    };
    node.until(&format!("a video is called {title}"), has).await.unwrap();
    found.unwrap()
}

async fn until_found(node: &Node, query: &str, total: u64) {
    let finds = async || Ok(node.get_as_admin(&format!("/api/v1/search?{query}")).await?["total"] == total);
    node.until(&format!("{query} finds {total}"), finds).await.unwrap();
}

fn id(video: &Value) -> String {
    video["id"].as_str().unwrap().replace(':', "%3A")
}

fn modified(file: &Path) -> Option<u64> {
    file.metadata().ok()?.modified().ok()?.duration_since(UNIX_EPOCH).ok()?.as_millis().try_into().ok()
}

#[tokio::test]
async fn a_folder_plays_in_natural_order_and_shows_only_visible_videos() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (node, films) = (start(&fixture, &dir.path().join("node"), &[]).await, dir.path().join("Films"));
    for name in
        ["Season 2/Zebra.mp4", "Season 2/Apple.mp4", "Season 10/VID-20190801-WA0003.mp4", "Diary/Tears.mp4"]
    {
        write_clip(&fixture, &films, name).await;
    }
    let nfo = |name: &str, title: &str, episode: u32| {
        let numbers = format!("<showtitle>Show</showtitle><season>2</season><episode>{episode}</episode>");
        let text = format!("<episodedetails><title>{title}</title>{numbers}</episodedetails>");
        fs::write(films.join(format!("Season 2/{name}.nfo")), text).unwrap();
    };
    nfo("Zebra", "Pilot", 2);
    nfo("Apple", "Finale", 10);
    import(&node, &films.join("Diary"), &["--only-me"]).await;
    assert_eq!(modified(&node.data().join("blobs/videos/Diary/Tears.mp4")), Some(FILE_TIME));
    fs::write(films.join("Season 10/Lost.en.srt"), "1\n00:00:00,500 --> 00:00:01,000\nHello\n").unwrap();
    import(&node, &films, &["--household", "--in-place"]).await;
    let (pilot, finale) =
        (titled(&node, "Show S02E02 Pilot").await, titled(&node, "Show S02E10 Finale").await);
    let phone = titled(&node, "VID-20190801-WA0003").await;
    assert_eq!([&pilot["published_at"], &phone["published_at"]], [FILE_TIME, AUGUST]);
    until_found(&node, "q=S02E02", 1).await;
    until_found(&node, "q=Season+10&from=2019&to=2019", 1).await;
    until_found(&node, "q=Films", 4).await;

    let (admin, child) = (Browser::admin(&node).await, Browser::invited(&node, "child", "viewer").await);
    let page = async |who: &Browser<'_>, path: &str| who.get(path).await.html().await;
    let folder = page(&child, "/browse/folders?path=Films").await;
    assert!(folder.find(">Season 2<").unwrap() < folder.find(">Season 10<").unwrap(), "{folder}");
    assert!(!folder.contains("Diary") && page(&admin, "/browse/folders?path=Films").await.contains("Diary"));
    assert!(page(&child, "/browse/folders").await.contains("3 videos"));
    assert!(page(&admin, "/browse/folders").await.contains("4 videos"));
    assert_eq!(child.get("/browse/folders?path=Films/Diary").await.status(), StatusCode::NOT_FOUND);
    assert!(!page(&Browser::visitor(&node), "/browse/folders").await.contains("Films"));
    let watch = page(&child, &format!("/watch/{}", id(&pilot))).await;
    let link = watch.split("id=\"next\" href=\"").nth(1).unwrap().split('"').next().unwrap();
    assert!(link.replace(':', "%3A").contains(&id(&finale)), "{link}");
    let watch = page(&child, &format!("/watch/{}", id(&finale))).await;
    assert!(!watch.contains("play=1") && !watch.contains("id=\"related\""), "a folder ends: {watch}");
    // The home page offers the next episode, also from the next season.
    for (video, next) in [(&pilot, &finale), (&finale, &phone)] {
        let path = format!("/api/v1/account/progress/{}", id(video));
        assert!(
            child.send(reqwest::Method::PUT, &path, &json!({ "watched": true })).await.status().is_success()
        );
        let home = page(&child, "/").await;
        let (episodes, rest) =
            home.split_once("id=\"episodes\"").unwrap().1.split_once("id=\"folders\"").unwrap();
        assert!(
            episodes.contains(&id(next)) && rest.contains(">Season 2<") && !rest.contains("Diary"),
            "{home}"
        );
    }

    let details = format!("/watch/{}/details", id(&pilot));
    assert_eq!(child.form(&details, &[("title", "Mine")]).await.status(), StatusCode::FORBIDDEN);
    assert_eq!(admin.form(&details, &[("date", "1965-01-01")]).await.status(), StatusCode::BAD_REQUEST);
    assert!(admin.form(&details, &[("title", "Opening")]).await.status().is_redirection());
    nfo("Zebra", "First", 2);
    nfo("Apple", "Last", 10);
    let scan = ["folders", "scan", films.to_str().unwrap()];
    node.cli_json(&scan).await.unwrap();
    titled(&node, "Show S02E10 Last").await;
    fs::rename(films.join("Season 10/VID-20190801-WA0003.mp4"), films.join("Beach.mp4")).unwrap();
    node.cli_json(&scan).await.unwrap();
    let beach = titled(&node, "Beach").await;
    assert_eq!((&beach["file_path"], &beach["published_at"]), (&json!("Films/Beach.mp4"), &json!(AUGUST)));
    assert_eq!(titled(&node, "Opening").await["id"], pilot["id"]);
}

#[tokio::test]
async fn an_upload_has_its_time_of_recording_and_can_fill_a_failed_download() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = Node::at(&fixture).await.unwrap();
    let (admin, ada) = (Browser::admin(&node).await, Browser::invited(&node, "ada", "trusted").await);
    upload(&ada, "Snow", "private", &camera_file(dir.path()).await).await;
    let snow = titled(&node, "Snow").await;
    assert_eq!(snow["published_at"], FEBRUARY);

    let request = node.request("https://www.nicovideo.jp/watch/sm90").await.unwrap();
    node.settled(&request, &["gone"]).await.unwrap();
    let bytes = fixture.tiny_file("Old song").await.unwrap();
    upload_named(&admin, ("Old song [sm90].mp4", "Old song"), "private", &bytes).await;
    let song = titled(&node, "Old song").await;
    assert_eq!(song["id"], "niconico:sm90");

    let bob = Browser::invited(&node, "bob", "trusted").await;
    for (user, video, status) in [
        (&bob, &snow, StatusCode::FORBIDDEN),
        (&admin, &song, StatusCode::CONFLICT),
        (&ada, &snow, StatusCode::OK),
    ] {
        let path = format!("/api/v1/videos/{}/details", id(video));
        assert_eq!(user.send(Method::POST, &path, &json!({ "title": "Ice" })).await.status(), status);
    }
    until_found(&node, "q=Ice", 1).await;
}

#[tokio::test]
async fn an_upload_for_a_named_group_fills_its_failed_default_download() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let group = node.cli_json(&["group", "create", "Keepers", "--public"]).await.unwrap();
    let request = node.request("https://www.nicovideo.jp/watch/sm90").await.unwrap();
    node.settled(&request, &["gone"]).await.unwrap();

    let (admin, bytes) = (Browser::admin(&node).await, fixture.tiny_file("Old song").await.unwrap());
    upload_named(&admin, ("Old song [sm90].mp4", "Old song"), &id(&group), &bytes).await;
    let song = titled(&node, "Old song").await;
    assert_eq!((&song["id"], &song["visibility"]), (&json!("niconico:sm90"), &json!("public")));
}

#[tokio::test]
async fn paths_and_corrections_outlast_a_restore_and_paths_reach_no_member() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let mut owner = start(&fixture, &dir.path().join("owner"), &[]).await;
    let friend = start(&fixture, &dir.path().join("friend"), &[]).await;
    owner.cli_json(&["group", "create", "Family", "--public"]).await.unwrap();
    join(&friend, &owner).await;
    let (folder, path) = (dir.path().join("Shoebox"), "Shoebox/Lanzarote/IMG_1040.mp4");
    write_clip(&fixture, dir.path(), path).await;
    import(&owner, &folder, &["--group", "Family", "--in-place"]).await;
    let video = format!("/api/v1/videos/{}", id(&titled(&owner, "IMG_1040").await));
    let details = json!({ "title": "Sunset", "date": "2019-08-01", "description": "Last evening" });
    assert!(owner.post(&format!("{video}/details"), &details).await.unwrap().status().is_success());
    let shown = titled(&friend, "Sunset").await;
    assert_eq!((&shown["published_at"], &shown["file_path"]), (&json!(AUGUST), &Value::Null));
    let contains = |file: &PathBuf, text: &str| {
        fs::read(file).unwrap_or_default().windows(text.len()).any(|bytes| bytes == text.as_bytes())
    };
    let has_side_files = async || {
        let files = files_in(&friend.data().join("blobs/videos"));
        Ok(files.iter().filter(|file| contains(file, "Last evening")).count() == 2)
    };
    friend.until("the .nfo and the info.json have the correction", has_side_files).await.unwrap();
    let has_path = |file: &PathBuf| contains(file, "Shoebox") || contains(file, "Lanzarote");
    assert_eq!(files_in(friend.data()).into_iter().find(has_path), None);

    until_found(&owner, "q=Lanzarote+Sunset", 1).await;
    assert_eq!(owner.get("/api/v1/search?q=Lanzarote").await.unwrap()["total"], 0);
    assert!(
        owner.get(&video).await.unwrap()["file_path"].is_null(),
        "the group is public, but the path is not"
    );

    lose_and_restore(&mut owner, &friend).await;
    fs::remove_dir_all(&folder).unwrap();
    owner.restart().await.unwrap();
    let restored = owner.data().join("blobs/videos").join(path);
    owner.until("the file is back", async || Ok(modified(&restored) == Some(FILE_TIME))).await.unwrap();
    until_idle(&owner).await.unwrap();
    until_found(&owner, "q=Lanzarote+Sunset", 1).await;
    let admin = Browser::admin(&owner).await;
    assert!(admin.get("/browse/folders?path=Shoebox/Lanzarote").await.html().await.contains("Sunset"));
    let export = dir.path().join("export");
    owner.cli_json(&["export", "--folder", export.to_str().unwrap()]).await.unwrap();
    assert_eq!(modified(&export.join(path)), Some(FILE_TIME));

    let id = shown["id"].as_str().unwrap();
    owner.cli_json(&["delete", id, "--reason", "a test", "--force", "--yes"]).await.unwrap();
    assert!(owner.get_as_admin(&video).await.unwrap()["file_path"].is_null());
    assert!(!owner.data().join("blobs/videos/Shoebox").exists());
}
