//! The friend learns only rough sizes, and the owner needs only the phrase and the documented format.

use std::{collections::BTreeSet, fs, path::Path, process::Command};

use data_encoding::HEXLOWER;
use horahora_protocol::{Cid, codec, encrypted::EncryptedManifest, limits::CHUNK_BYTES};
use horahora_testnet::{
    cluster::{LOG_MESSAGES, Node, fixture},
    stored::{files_in, flip_bit, until_idle},
};
use reqwest::Method;
use serde_json::json;

use super::{GROUP, pair, save_phrase, start, wait_for_safety, wait_until_safe};
use crate::support::{
    home_nodes::{Clip, join},
    python::python_environment,
    repository::run,
    routes::routes,
};

const FOLDER: &str = "Zanzibar";
const TITLES: [&str; 2] = ["Quokkabirthday", "Wombatwedding"];
const SUBTITLE: &str = "Platypus speaking";
const CONTENT: &[u8; 16] = b"planted content!";

/// Writes two videos with subtitles. Their first chunks are equal, and their lengths differ by 16 bytes.
fn write_videos(dir: &Path, clip: &[u8]) -> [Vec<u8>; 2] {
    fs::create_dir(dir).unwrap();
    [0, 1].map(|number| {
        // Players skip these boxes.
        let free = |data: &[u8]| [&(data.len() as u32 + 8).to_be_bytes(), &b"free"[..], data].concat();
        let filler = free(&CONTENT.repeat(CHUNK_BYTES / CONTENT.len()));
        // Both lengths lie in the middle of one step of the padding.
        let end = (98_304 - (clip.len() + filler.len()) % 65_536) + number * 16;
        let video = [clip, &filler, &free(&vec![7; end])].concat();
        fs::write(dir.join(format!("{}.mp4", TITLES[number])), &video).unwrap();
        let subtitles = format!("1\n00:00:00,000 --> 00:00:01,000\n{SUBTITLE}\n");
        fs::write(dir.join(format!("{}.en.srt", TITLES[number])), subtitles).unwrap();
        video
    })
}

/// The values that would identify a video, in the forms in which a node stores or sends them.
fn secrets_of(clip: &Clip) -> Vec<Vec<u8>> {
    let manifest = &clip.manifest;
    let cids =
        [clip.cid, manifest.capture].into_iter().chain(manifest.blobs().into_iter().map(|blob| blob.cid));
    // A mark is the start of a hash.
    let forms = |cid: Cid| [cid.hash()[..8].to_vec(), cid.to_string().into_bytes()];
    let id = manifest.video.site_id().as_bytes().to_vec();
    cids.flat_map(forms).chain([id, codec::encode(&manifest.original[0].bytes)]).collect()
}

/// The names and contents of all files of a node, including its log.
fn disk_of(node: &Node) -> Vec<u8> {
    let read =
        |path: &Path| [path.to_str().unwrap().as_bytes(), &fs::read(path).unwrap_or_default()].concat();
    files_in(node.data()).iter().map(|path| read(path)).collect::<Vec<_>>().concat()
}

fn messages_to(node: &Node) -> Vec<u8> {
    let log = node.log();
    let lines = log.lines().filter_map(|line| line.split_once("received the message "));
    lines.flat_map(|(_, hex)| HEXLOWER.decode(hex.trim().as_bytes()).unwrap()).collect()
}

/// The responses of all pages and routes without parameters. The stream of events never ends.
async fn responses_of(node: &Node) -> Vec<u8> {
    let mut all = Vec::new();
    for route in routes().iter().filter(|route| !route.contains('{') && !route.ends_with("/events")) {
        if let Some(path) = route.strip_prefix("GET ") {
            let response =
                node.http_request(Method::GET, path).bearer_auth(node.token()).send().await.unwrap();
            all.extend_from_slice(&response.bytes().await.unwrap());
        }
    }
    all
}

/// The secrets that occur in the data. One pass, because a debug build searches slowly.
fn found<'a>(secrets: &'a [Vec<u8>], data: &[u8]) -> BTreeSet<&'a [u8]> {
    let mut is_start = vec![false; 1 << 16];
    for secret in secrets {
        is_start[usize::from(secret[0]) << 8 | usize::from(secret[1])] = true;
    }
    let mut found = BTreeSet::new();
    for at in 1..data.len() {
        if is_start[usize::from(data[at - 1]) << 8 | usize::from(data[at])] {
            found.extend(
                secrets.iter().filter(|secret| data[at - 1..].starts_with(secret)).map(Vec::as_slice),
            );
        }
    }
    found
}

fn encrypted_manifests(folder: &Path) -> Vec<EncryptedManifest> {
    let mut files = files_in(folder);
    files.retain(|file| file.parent().unwrap().ends_with("captures"));
    files.iter().map(|file| EncryptedManifest::decode(&fs::read(file).unwrap()).unwrap()).collect()
}

fn decrypt_with_python(folder: &Path, phrase: &str) -> BTreeSet<Vec<u8>> {
    let (dir, programs) =
        (tempfile::tempdir().unwrap(), python_environment("decrypt", "testnet/decrypt.txt"));
    let (words, output) = (dir.path().join("phrase"), dir.path().join("videos"));
    fs::write(&words, phrase).unwrap();
    let mut python = Command::new(programs.join("python"));
    run(python
        .arg("testnet/tests/decrypt.py")
        .arg(folder)
        .arg(&output)
        .stdin(fs::File::open(words).unwrap()));
    files_in(&output).iter().map(|file| fs::read(file).unwrap()).collect()
}

#[tokio::test]
async fn a_friend_learns_only_rough_sizes_and_another_library_decrypts_the_copies() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let options = ["--proxy", &fixture.proxy(), "--encrypted-copies", "true", LOG_MESSAGES];
    let (owner, friend) = tokio::join!(start(&fixture, "attic"), Node::start(&options));
    let mut friend = friend.unwrap();
    owner.cli_json(&["group", "create", GROUP, "--private"]).await.unwrap();
    join(&friend, &owner).await;
    let phrase = save_phrase(&owner).await;
    let videos = write_videos(&dir.path().join(FOLDER), &fixture.tiny_file("secret").await.unwrap());
    let mut secrets: Vec<_> =
        [FOLDER, TITLES[0], TITLES[1], SUBTITLE].map(|text| text.as_bytes().to_vec()).into();
    secrets.push(CONTENT.to_vec());
    let planted = secrets.clone();
    let mut clips = Vec::new();
    for title in TITLES {
        clips.push(Clip::import_folder(&owner, dir.path(), title, &["--household", "--once"]).await);
    }
    secrets.extend(clips.iter().flat_map(secrets_of));
    wait_until_safe(&owner, 2).await;

    let holders = owner.get_as_admin(&format!("{}/who", clips[0].path)).await.unwrap();
    assert_eq!(holders.as_array().unwrap().len(), 1, "{holders}");

    // A repair must not ask the friend for a plain address either.
    dir.close().unwrap();
    let file = flip_bit(&owner, &clips[0].manifest.original[0].chunks[1].cid).unwrap();
    owner.cli(&["doctor", "--repair"]).await.unwrap();
    owner.until("the file is repaired", async || Ok(fs::read(&file)? == videos[0])).await.unwrap();

    let responses = responses_of(&friend).await;
    friend.stop().await.unwrap();
    let (folder, messages) = (friend.data().join("blobs/encrypted"), messages_to(&friend));
    for (place, data) in [("disk", &disk_of(&friend)), ("responses", &responses), ("messages", &messages)] {
        let leaked: Vec<_> =
            found(&secrets, data).iter().map(|secret| secret.escape_ascii().to_string()).collect();
        assert!(leaked.is_empty(), "{place}: {leaked:?}");
    }
    assert_eq!(found(&planted, &disk_of(&owner)).len(), planted.len(), "the search finds plain data");

    let manifests = encrypted_manifests(&folder);
    let first = &manifests[0];
    let second = manifests.iter().find(|other| other.name != first.name).unwrap();
    assert_eq!(found(&[first.name.0.to_vec()], &messages).len(), 1, "the log has the offers");
    // The last ciphertext has the side files, which depend on the revision.
    let sizes = |manifest: &EncryptedManifest| {
        (manifest.encode().len(), manifest.blobs.len(), manifest.blobs[0].bytes, manifest.blobs[1].bytes)
    };
    assert_eq!(sizes(first), sizes(second));
    assert!(first.blobs.iter().all(|blob| !second.blobs.contains(blob)), "equal chunks are not recognisable");

    assert!(decrypt_with_python(&folder, &phrase) == videos.into(), "the decrypted videos differ");
}

async fn set_copies(founder: &Node, copies: u32) {
    let group = founder.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
    let route = format!("/api/v1/groups/{group}/rules");
    assert!(founder.post(&route, &json!({ "copies": copies })).await.unwrap().status().is_success());
}

#[tokio::test]
async fn a_friends_video_of_the_same_file_neither_reveals_nor_replaces_a_private_one() {
    const FILLER_BYTES: usize = 1 << 20;
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (owner, friend) = pair(&fixture).await;
    let filler = [&(FILLER_BYTES as u32 + 8).to_be_bytes(), &b"free"[..], &vec![7; FILLER_BYTES]].concat();
    let bytes = [fixture.tiny_file("secret").await.unwrap().to_vec(), filler].concat();
    let [secret, known] = ["Secret.mp4", "Known.mp4"].map(|name| dir.path().join(name));
    [&secret, &known].iter().for_each(|file| fs::write(file, &bytes).unwrap());
    set_copies(&owner, 0).await;
    save_phrase(&owner).await;
    Clip::import_folder(&owner, &secret, "Secret", &["--only-me", "--once"]).await;
    wait_until_safe(&owner, 1).await;

    // Watching fetches the manifest, all of whose blobs the owner has.
    let clip = Clip::import_folder(&friend, &known, "Known", &["--group", GROUP, "--once"]).await;
    clip.until(&owner, "title", "Known").await;
    let response = owner.http_request(Method::GET, &clip.original()).bearer_auth(owner.token()).send().await;
    assert!(response.unwrap().bytes().await.unwrap() == bytes);
    until_idle(&owner).await.unwrap();
    let holders = friend.get_as_admin(&format!("{}/who", clip.path)).await.unwrap();
    let has_data = |holder: &&serde_json::Value| holder["held"] != "none";
    assert_eq!(holders.as_array().unwrap().iter().filter(has_data).count(), 1, "{holders}");

    set_copies(&owner, 1).await;
    clip.until(&friend, "safety", "safe").await;
    let has_received = async || {
        let nodes = owner.get_as_admin("/api/v1/nodes").await?;
        let received = nodes["items"].as_array().unwrap().iter().filter_map(|one| one["bytes_in"].as_u64());
        Ok(received.sum::<u64>() >= bytes.len() as u64)
    };
    owner.until("the original has travelled", has_received).await.unwrap();
    until_idle(&owner).await.unwrap();

    let delete = ["delete", &clip.id, "--reason", "a test", "--yes"];
    let refusal = String::from_utf8(owner.cli(&delete).await.unwrap().stderr).unwrap();
    assert!(refusal.contains("--force"), "{refusal}");
    owner.cli_json(&[&delete[..], &["--force"]].concat()).await.unwrap();
    friend.cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
    let names_undo = |safety: &serde_json::Value| safety["states"][0]["advice"].to_string().contains("Undo");
    wait_for_safety(&owner, "the advice names Undo", names_undo).await;
}
