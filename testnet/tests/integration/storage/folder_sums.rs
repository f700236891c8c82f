//! Whatever happens in a folder, each film in it is stored, left out on purpose, or named as missing.

use std::{fs, path::Path};

use fastrand::Rng;
use horahora_testnet::{
    cluster::{Node, fixture, tools},
    forms::Browser,
    stored::until_idle,
};
use serde_json::{Value, json};
use tokio::process::Command;

use super::file_versions::save_film;
use crate::support::{
    client,
    home_nodes::{Clip, start},
};

const ROOM: &str = "bililive:7";
const ROUND: [Step; 8] = [
    Step::Add,
    Step::Overwrite,
    Step::Stream,
    Step::Skip,
    Step::Skip,
    Step::Rename,
    Step::LeaveOut,
    Step::RepeatForm,
];
/// The names of the files that may be videos, and cannot be imported.
const SKIPPED: [&str; 5] = ["tape.xyz", "stream.mp4.part", "films.zip", "disc.nrg", "disc.iso"];
/// A file of unknown type counts from 1 MiB on.
const LARGE_BYTES: usize = 1 << 20;
/// A scan imports this many changed files only after a confirmation.
const REUSED_NAMES: usize = 11;

#[derive(Debug, Clone, Copy)]
enum Step {
    /// A film under the name of another one, in a new subfolder.
    Add,
    Overwrite,
    /// A further recording under the ID of the room.
    Stream,
    Skip,
    Rename,
    LeaveOut,
    RepeatForm,
}

/// Writes a film without a date. All have the same length, and each number has other pictures.
async fn record(file: &Path, number: usize) {
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    let source = format!("life=s=16x9:r=5:seed={number},scale=160:90:flags=neighbor,format=yuv420p");
    let mut ffmpeg = Command::new(tools().await.unwrap().ffmpeg);
    ffmpeg.args([
        "-v", "error", "-y", "-f", "lavfi", "-i", &source, "-t", "1", "-c:v", "libx264", "-f", "mpegts",
    ]);
    assert!(ffmpeg.arg(file).status().await.unwrap().success());
}

/// Writes a stream of a live room as yt-dlp does, and returns its title.
async fn record_stream(folder: &Path, number: usize) -> String {
    let title = format!("Evening{number:02}");
    let info = json!({
        "id": "7", "extractor": "BiliLive", "extractor_key": "BiliLive", "webpage_url": "https://live.bilibili.com/7",
        "title": title, "is_live": true, "timestamp": 1_700_000_000 + number * 90_000,
    });
    fs::create_dir_all(folder).unwrap();
    fs::write(folder.join(format!("{title}.info.json")), info.to_string()).unwrap();
    record(&folder.join(format!("{title}.ts")), number).await;
    title
}

async fn until_found(node: &Node, title: &str) {
    let path = format!("/api/v1/search?q={title}");
    let is_found = async || Ok(node.get_as_admin(&path).await?["items"].to_string().contains(title));
    node.until(&format!("the search finds {title}"), is_found).await.unwrap();
}

/// Sends the import form of a folder with the values that the page preselects.
async fn repeat_form(node: &Node, folder: &Path) {
    let state = async || {
        let folder = node.get_as_admin("/api/v1/folders").await.unwrap()["items"][0].take();
        let mut all: Vec<_> = videos(node)
            .await
            .iter()
            .map(|video| format!("{} {}", video["id"], video["visibility"]))
            .collect();
        all.sort();
        (all, ["in_place", "visibility", "later_files"].map(|field| folder[field].clone()))
    };
    let (before, mut browser) = (state().await, Browser::default());
    let link = node.cli_json(&["login"]).await.unwrap()["login"].take();
    browser.open(node, link.as_str().unwrap().strip_prefix(&node.url("")).unwrap()).await.unwrap();
    let page = browser.open(node, &format!("/add/folder?dir={}", folder.display())).await.unwrap();
    browser.click(node, &page.button(&["/add/folder"]).unwrap()).await.unwrap();
    until_idle(node).await.unwrap();
    assert_eq!(state().await, before);
}

async fn videos(node: &Node) -> Vec<Value> {
    node.get_as_admin("/api/v1/videos?limit=100").await.unwrap()["items"].as_array().unwrap().clone()
}

async fn act(node: &Node, action: &str, folder: &Path) -> Value {
    let mut folders = node.cli_json(&["folders", action, folder.to_str().unwrap()]).await.unwrap();
    until_idle(node).await.unwrap();
    folders["items"][0].take()
}

async fn not_stored(node: &Node) -> u64 {
    let safety = node.get_as_admin("/api/v1/safety").await.unwrap();
    safety["total"].as_u64().unwrap() - videos(node).await.len() as u64
}

/// A camera fills its card, and uses the same names again after formatting it. Returns the new number of films.
async fn fill_card_twice(node: &Node, card: &Path, mut films: usize) -> usize {
    for is_formatted in [false, true] {
        for number in 0..REUSED_NAMES {
            record(&card.join(format!("camera/{number:05}.MTS")), films).await;
            films += 1;
        }
        assert_eq!(act(node, "scan", card).await["changed"] != 0, is_formatted);
        until_counted(node, films).await;
    }
    films
}

/// Waits until each film is a video or counts as not stored.
async fn until_counted(node: &Node, films: usize) {
    let adds_up = async || Ok(node.get_as_admin("/api/v1/safety").await?["total"] == films);
    node.until(&format!("{films} films are counted"), adds_up).await.unwrap();
}

async fn change_folder(seed: u64, rounds: usize) {
    let mut chance = Rng::with_seed(seed);
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = start(&fixture, &dir.path().join("node"), &[]).await;
    let card = dir.path().canonicalize().unwrap().join("card");
    let mut files = vec![card.join("00000.MTS")];
    record(&files[0], 0).await;
    let mut titles = vec![record_stream(&card.join("room"), 1).await];
    for name in ["photo.NEF", "letter.docx"] {
        fs::write(card.join(name), vec![0; LARGE_BYTES]).unwrap();
    }
    node.cli_json(&["import", card.to_str().unwrap(), "--household"]).await.unwrap();
    let mut steps = ROUND.repeat(rounds);
    chance.shuffle(&mut steps);
    let mut skipped_names = SKIPPED.iter().cycle().skip((seed as usize + 4) % SKIPPED.len());
    let (mut films, mut skipped, mut left_out) = (2, 0, 0);
    for (number, step) in steps.into_iter().enumerate() {
        let known = chance.usize(..files.len());
        let mut action = "scan";
        match step {
            Step::Add => {
                let name = ["00000.MTS", "00000.DAT", "00000"][(seed as usize + files.len() - 1) % 3];
                files.push(card.join(format!("day{number}/{name}")));
                record(&files[files.len() - 1], films).await;
            }
            Step::Overwrite => record(&files[known], films).await,
            Step::Stream => titles.push(record_stream(&card.join("room"), films).await),
            Step::Skip => {
                let name = skipped_names.next().unwrap();
                fs::write(card.join(format!("{number}{name}")), vec![0; LARGE_BYTES]).unwrap();
                skipped += 1;
            }
            Step::Rename => {
                let renamed = card.join(format!("renamed{number}.MTS"));
                fs::rename(std::mem::replace(&mut files[known], renamed.clone()), renamed).unwrap();
            }
            Step::LeaveOut => {
                action = "leave-out";
                left_out += std::mem::take(&mut skipped);
            }
            Step::RepeatForm => repeat_form(&node, &card).await,
        }
        films += usize::from(matches!(step, Step::Add | Step::Overwrite | Step::Stream));
        let (folder, place) =
            (act(&node, action, &card).await, format!("seed {seed}, step {number}, {step:?}"));
        assert_eq!([&folder["skipped"], &folder["left_out"]], [skipped, left_out], "{place}");
        let adds_up = async || Ok(videos(&node).await.len() == films && not_stored(&node).await == skipped);
        node.until(&format!("{place}: {films} films and {skipped} skipped"), adds_up).await.unwrap();
    }
    for title in &titles {
        until_found(&node, title).await;
    }
    act(&node, "leave-out", &card).await;
    // These imports cost as much as all other steps, so only some seeds have them.
    if seed % 3 == 1 {
        films = fill_card_twice(&node, &card, films).await;
    }
    fs::remove_dir_all(&card).unwrap();
    node.cli_json(&["folders", "scan"]).await.unwrap();
    let is_missing = async || Ok(node.get_as_admin("/api/v1/folders").await?["items"][0]["missing"] == true);
    node.until("the card is missing", is_missing).await.unwrap();
    until_counted(&node, films).await;
    // The import has copied the films, so they outlast the card.
    let admin = client::Browser::admin(&node).await;
    for video in videos(&node).await {
        let response = admin.get(&format!("/media/{}/original/0", video["manifest"].as_str().unwrap())).await;
        let original = response.error_for_status().unwrap().bytes().await.unwrap();
        assert!(!original.is_empty(), "seed {seed}: {video}");
    }
}

#[tokio::test]
async fn every_film_of_a_changing_folder_is_stored_or_named() {
    change_folder(std::env::var("HORAHORA_TEST_SEED").map_or(1, |seed| seed.parse().unwrap()), 1).await;
}

#[tokio::test]
async fn sums_hold_for_further_seeds() {
    for seed in [2, 3] {
        change_folder(seed, 2).await;
    }
}

#[tokio::test]
async fn a_block_covers_all_recordings_of_a_room_and_a_deletion_only_one() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = start(&fixture, &dir.path().join("node"), &[]).await;
    node.cli_json(&["group", "create", "Club", "--public"]).await.unwrap();
    let room = dir.path().canonicalize().unwrap().join("room");
    for number in 1..=3 {
        record_stream(&room, number).await;
    }
    node.cli_json(&["import", room.to_str().unwrap(), "--group", "Club"]).await.unwrap();
    let until_shown = async |count: usize| {
        let is_shown =
            async || Ok(node.get("/api/v1/videos").await?["items"].as_array().map(Vec::len) == Some(count));
        node.until(&format!("visitors see {count} recordings"), is_shown).await.unwrap();
    };
    until_shown(3).await;
    until_idle(&node).await.unwrap();
    node.cli_json(&["block", ROOM, "--reason=does-not-belong"]).await.unwrap();
    until_shown(0).await;
    node.cli_json(&["block", ROOM, "--undo"]).await.unwrap();
    until_shown(3).await;
    for (action, count) in [("hide", 0), ("lift", 3)] {
        let measure = json!({ "kind": "video", "id": ROOM, "action": action, "reason": "A test" });
        node.post("/api/v1/measures", &measure).await.unwrap().error_for_status().unwrap();
        until_shown(count).await;
    }

    node.cli_json(&["delete", ROOM, "--yes", "--force"]).await.unwrap();
    let title = record_stream(&room, 4).await;
    act(&node, "scan", &room).await;
    let are_stored = async || {
        let all = videos(&node).await;
        let is_stored =
            |title: &str| all.iter().any(|video| video["title"] == title && video["held"] == "whole");
        Ok(["Evening01", "Evening02", "Evening03", title.as_str()].map(is_stored)
            == [false, true, true, true])
    };
    node.until("all other recordings are stored", are_stored).await.unwrap();
}

#[tokio::test]
async fn further_recordings_have_no_link_and_keep_their_ids_in_an_export() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let [first, second, room, export] =
        ["first", "second", "room", "export"].map(|name| dir.path().join(name));
    let (node, other) = (start(&fixture, &first, &[]).await, start(&fixture, &second, &[]).await);
    for number in 1..=2 {
        record_stream(&room, number).await;
    }
    let import = async |node: &Node, folder: &Path| {
        node.cli_json(&["import", folder.to_str().unwrap(), "--household"]).await.unwrap();
        until_idle(node).await.unwrap();
        let has_link = |video: &Value| video["url"].as_str().unwrap().starts_with("http");
        let describe = |video: &Value| format!("{} {}", video["id"].as_str().unwrap(), has_link(video));
        let mut all: Vec<_> = videos(node).await.iter().map(describe).collect();
        all.sort();
        assert_eq!(all, ["bililive:7 true", "bililive:7~rec1700180000 false"], "{folder:?}");
    };
    import(&node, &room).await;
    import(&node, &room).await;
    node.cli_json(&["export", "--folder", export.to_str().unwrap()]).await.unwrap();
    import(&other, &export).await;
}

#[tokio::test]
async fn an_outer_import_takes_the_later_files_of_a_removed_inner_one() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = start(&fixture, &dir.path().join("node"), &[]).await;
    let outer = dir.path().canonicalize().unwrap().join("videos");
    let inner = outer.join("phone");
    record(&inner.join("first.MTS"), 0).await;
    node.cli_json(&["import", inner.to_str().unwrap(), "--only-me"]).await.unwrap();
    let import = node.get_as_admin("/api/v1/requests").await.unwrap()["items"][0]["id"].take();
    node.cli_json(&["import", outer.to_str().unwrap(), "--household"]).await.unwrap();
    node.cli_json(&["downloads", "remove", import.as_str().unwrap()]).await.unwrap();
    record(&inner.join("second.MTS"), 1).await;
    act(&node, "scan", &outer).await;
    let is_stored = async || Ok(videos(&node).await.iter().any(|video| video["title"] == "second"));
    node.until("the later film is stored", is_stored).await.unwrap();
    assert!(videos(&node).await.iter().all(|video| video["visibility"] == "me"));
}

#[tokio::test]
async fn merged_films_can_be_separated_and_a_film_under_a_deleted_name_is_not_shared() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = start(&fixture, &dir.path().join("node"), &[]).await;
    node.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let films = dir.path().canonicalize().unwrap().join("films");
    save_film(&films.join("Picnic.mp4"), 2).await;
    let clip = Clip::import_folder(&node, &films, "Picnic", &["--group", "Family"]).await;
    save_film(&films.join("Picnic.mp4"), 3).await;
    act(&node, "scan", &films).await;
    assert_eq!(videos(&node).await.len(), 1);
    node.cli_json(&["versions", &clip.id, "--separate"]).await.unwrap();
    until_idle(&node).await.unwrap();
    let mut lengths: Vec<_> =
        videos(&node).await.iter().map(|video| video["duration_s"].as_f64().unwrap() as u64).collect();
    lengths.sort_unstable();
    assert_eq!(lengths, [2, 3]);
    assert_eq!(node.cli_json(&["versions"]).await.unwrap()["videos"][0], Value::Null);

    record(&films.join("00000.MTS"), 1).await;
    act(&node, "scan", &films).await;
    let is_recording = |video: &Value| video["duration_s"].as_f64() < Some(1.5);
    let first = videos(&node).await.into_iter().find(|video| is_recording(video)).unwrap();
    node.cli_json(&["delete", first["id"].as_str().unwrap(), "--yes", "--force"]).await.unwrap();
    record(&films.join("00000.MTS"), 2).await;
    act(&node, "scan", &films).await;
    let second =
        videos(&node).await.into_iter().find(|video| is_recording(video) && video["id"] != first["id"]);
    assert_eq!(second.unwrap()["visibility"], "private");
}

#[tokio::test]
async fn a_reused_name_neither_displaces_a_video_of_a_site_nor_shares_or_reveals_a_private_film() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = start(&fixture, &dir.path().join("node"), &[]).await;
    node.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let root = dir.path().canonicalize().unwrap();
    let [shared, private] = ["shared", "private"].map(|name| root.join(name));
    let names =
        ["shared/Song [sm9]", "shared/Show [sm10]", "shared/trip", "private/Diary [sm11]", "single/party"];
    let files = names.map(|name| root.join(format!("{name}.MTS")));
    for (number, file) in files.iter().enumerate() {
        record(file, number).await;
    }
    let [song, show, trip, diary, party] = &files;
    // With a thumbnail, the poster is no frame that could tell two films of one length apart.
    let mut ffmpeg = Command::new(tools().await.unwrap().ffmpeg);
    ffmpeg.args(["-v", "error", "-f", "lavfi", "-i", "testsrc2=s=160x90", "-frames:v", "1"]);
    assert!(ffmpeg.arg(show.with_extension("jpg")).status().await.unwrap().success());
    for path in [&shared, party] {
        node.cli_json(&["import", path.to_str().unwrap(), "--group", "Family"]).await.unwrap();
    }
    node.cli_json(&["import", private.to_str().unwrap(), "--only-me"]).await.unwrap();
    until_idle(&node).await.unwrap();

    record(song, 10).await;
    fs::rename(diary, show).unwrap();
    fs::rename(trip, private.join("trip.MTS")).unwrap();
    record(trip, 11).await;
    fs::rename(party.parent().unwrap(), private.join("moved")).unwrap();
    act(&node, "scan", &shared).await;
    act(&node, "scan", &private).await;
    let asks = async || {
        let folders = node.get_as_admin("/api/v1/folders").await?["items"].take();
        Ok(folders.as_array().unwrap().iter().any(|folder| folder["exposed"] == 2))
    };
    node.until("both moves raise a question", asks).await.unwrap();
    node.cli_json(&["import", shared.to_str().unwrap()]).await.unwrap();
    until_idle(&node).await.unwrap();
    let all = videos(&node).await;
    assert_eq!(all.len(), files.len() + 2);
    assert_eq!(all.iter().find(|video| video["id"] == "niconico:sm11").unwrap()["visibility"], "me");
    for id in ["sm9", "sm10"] {
        let video = node.get_as_admin(&format!("/api/v1/videos/niconico%3A{id}")).await.unwrap();
        assert_eq!(video["captures"].as_array().unwrap().len(), 1, "{video}");
    }
}

#[tokio::test]
async fn a_moved_file_gets_its_new_path_although_its_name_is_used_again() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = start(&fixture, &dir.path().join("node"), &[]).await;
    let card = dir.path().canonicalize().unwrap().join("card");
    record(&card.join("clip.MTS"), 0).await;
    let clip = Clip::import_folder(&node, &card, "clip", &["--household"]).await;
    fs::create_dir(card.join("2026")).unwrap();
    fs::rename(card.join("clip.MTS"), card.join("2026/clip.MTS")).unwrap();
    record(&card.join("clip.MTS"), 1).await;
    act(&node, "scan", &card).await;
    let has_moved = async || Ok(node.get_as_admin(&clip.path).await?["file_path"] == "card/2026/clip.MTS");
    node.until("the video has its new path", has_moved).await.unwrap();
    assert_eq!(videos(&node).await.len(), 2);
}

#[tokio::test]
async fn unfinished_files_wait_while_a_finished_one_is_imported() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = start(&fixture, &dir.path().join("node"), &[]).await;
    let inbox = dir.path().join("inbox");
    record(&inbox.join("first.MTS"), 0).await;
    node.cli_json(&["import", inbox.to_str().unwrap(), "--household"]).await.unwrap();
    let film = save_film(&dir.path().join("film.mp4"), 2).await;
    fs::write(inbox.join("track.f137.mp4"), &film).unwrap();
    fs::write(inbox.join("upload.mp4"), &film[..film.len() / 2]).unwrap();
    fs::write(inbox.join("reserved.mp4"), [&film[..film.len() / 2], &[0; 100_000]].concat()).unwrap();
    record(&inbox.join("second.MTS"), 1).await;
    let waits = async || {
        let folder = node.get_as_admin("/api/v1/folders").await?["items"][0].take();
        Ok(folder["waiting"] == 3 && videos(&node).await.len() == 2 && not_stored(&node).await == 3)
    };
    node.until("three files wait", waits).await.unwrap();
}

mod system {
    use std::os::unix::fs::MetadataExt;

    use horahora_testnet::chaos::{done, mounted::Mounted};

    use super::*;

    #[tokio::test]
    async fn a_disk_that_is_mounted_in_a_folder_is_noticed() {
        let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
        let node = start(&fixture, &dir.path().join("node"), &[]).await;
        let share = Mounted::new(&["-t", "tmpfs", "share"]).await.unwrap();
        record(&share.path().join("first.MTS"), 0).await;
        let point = share.path().join("disk");
        fs::create_dir(&point).unwrap();
        node.cli_json(&["import", share.path().to_str().unwrap(), "--household"]).await.unwrap();
        until_idle(&node).await.unwrap();
        let disk = dir.path().join("disk");
        record(&disk.join("second.MTS"), 1).await;
        done("mount", &["--bind", disk.to_str().unwrap(), point.to_str().unwrap()]).await.unwrap();
        node.until("its film is imported", async || Ok(videos(&node).await.len() == 2)).await.unwrap();
    }

    /// Each tmpfs counts its inodes from 1, and mergerfs can pass them on under one device number.
    #[tokio::test]
    async fn subfolders_with_equal_inode_numbers_are_all_imported() {
        let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
        let node = start(&fixture, &dir.path().join("node"), &[]).await;
        let mut disks = Vec::new();
        for number in 0..2 {
            let disk = Mounted::new(&["-t", "tmpfs", "disk"]).await.unwrap();
            record(&disk.path().join(format!("year{number}/film.MTS")), number).await;
            disks.push(disk);
        }
        let branches = format!("{}:{}", disks[0].path().display(), disks[1].path().display());
        let share = Mounted::new(&["-t", "mergerfs", "-o", "use_ino,inodecalc=passthrough", &branches])
            .await
            .unwrap();
        let inode = |name: &str| share.path().join(name).metadata().unwrap().ino();
        assert_eq!(inode("year0"), inode("year1"));
        node.cli_json(&["import", share.path().to_str().unwrap(), "--household"]).await.unwrap();
        assert_eq!(videos(&node).await.len(), 2);
    }
}
