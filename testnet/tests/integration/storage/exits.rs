//! After each step of a user, every role and every other node asks for every video. Nobody gets more than the user has named,
//! and a step that names a narrower audience narrows it or asks.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use fastrand::Rng;
use horahora_protocol::NodeId;
use horahora_testnet::{
    cluster::{Node, PRODUCT_DEFAULTS, fixture},
    fixture::Fixture,
    hostile::{Conduct, Hostile},
    stored::until_idle,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use super::audience::{create_group, join, output, start, visibility};
use crate::support::{
    client::Browser,
    html::ReadHtml,
    sites::node_with_options,
    storage::lose_and_restore,
    terminal::in_terminal,
    uploads::{UPLOADS, base64, send_raw},
};

const STEPS: usize = 14;
/// The audiences of the further steps, which import the folder of a public video again. They come last, because a folder keeps its new audience.
const NARROWER: [Audience; 2] = [Audience::Household, Audience::OnlyMe];
/// The title and the list that the private group gives to its video.
const NICKNAME: &str = "inside-joke";
const FOLDERS: [(&str, Audience); 3] =
    [("diary", Audience::OnlyMe), ("home", Audience::Household), ("shared", Audience::Friends)];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Audience {
    OnlyMe,
    Household,
    Friends,
    Everybody,
}

impl Audience {
    fn options(self) -> &'static [&'static str] {
        match self {
            Self::OnlyMe => &["--only-me"],
            Self::Household => &["--household"],
            Self::Friends => &["--group", "Family"],
            Self::Everybody => &["--public"],
        }
    }
}

/// A video as its user understands it.
#[derive(Debug)]
struct Clip {
    file: PathBuf,
    /// The widest audience on this node, and among other nodes. They differ until the user has answered about a moved file.
    here: Audience,
    elsewhere: Audience,
}

pub(super) async fn write(fixture: &Fixture, file: &Path) {
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, fixture.tiny_file(file.file_stem().unwrap().to_str().unwrap()).await.unwrap()).unwrap();
}

pub(super) async fn stored(node: &Node) -> BTreeMap<String, Value> {
    let mut all = node.get_as_admin("/api/v1/videos?limit=100").await.unwrap();
    let videos = all["items"].as_array_mut().unwrap().drain(..).filter(|video| video["manifest"].is_string());
    videos.map(|video| (video["title"].as_str().unwrap().to_owned(), video)).collect()
}

pub(super) async fn id_of(node: &Node, title: &str) -> String {
    node.until(title, async || Ok(stored(node).await.contains_key(title))).await.unwrap();
    stored(node).await[title]["id"].as_str().unwrap().to_owned()
}

pub(super) async fn gets(user: &Browser<'_>, video: &Value) -> bool {
    let [id, manifest, title] = ["id", "manifest", "title"].map(|key| video[key].as_str().unwrap());
    let mut gets = user.get("/api/v1/videos?limit=100").await.text().await.unwrap().contains(title);
    gets |= crate::support::published::published_lists(user).await.contains(&id.replace(':', "%3A"));
    for path in [format!("/watch/{id}"), format!("/media/{manifest}/original/0")] {
        gets |= user.get(&path).await.status() == StatusCode::OK;
    }
    gets
}

async fn give_nickname(node: &Node, group: &str, video: &str) {
    output(node, &["group", "correct", "--group", group, "title", video, NICKNAME]).await;
    let list = json!({ "name": NICKNAME, "videos": [video] });
    node.post(&format!("/api/v1/groups/{group}/lists"), &list).await.unwrap().error_for_status().unwrap();
}

async fn gets_nickname(user: &Browser<'_>, group: &str, video: &str) -> bool {
    let mut all = crate::support::published::published_lists(user).await;
    let (lists, watch) = (format!("/api/v1/groups/{group}/lists"), format!("/watch/{video}"));
    for path in ["/", "/api/v1/videos?limit=100", "/browse/playlists", &lists, &watch] {
        all += &user.get(path).await.text().await.unwrap();
    }
    all.contains(NICKNAME)
}

pub(super) async fn folder_action(node: &Node, action: &str, folder: &Path) {
    output(node, &["folders", action, folder.to_str().unwrap()]).await;
}

/// Publishes a video, and imports its folder for a narrower audience. Each video that other nodes get must raise a question.
async fn narrow_folder(node: &Node, clips: &mut BTreeMap<String, Clip>, title: &str, named: Audience) {
    output(node, &["audience", &id_of(node, title).await, "--public"]).await;
    let clip = clips.get_mut(title).unwrap();
    (clip.here, clip.elsewhere) = (Audience::Everybody, Audience::Everybody);
    let folder = clip.file.parent().unwrap().to_owned();
    until_idle(node).await.unwrap();
    let command = [&["import", folder.to_str().unwrap(), "--in-place"], named.options()].concat();
    let printed = output(node, &command).await;
    for clip in clips.values_mut().filter(|clip| clip.file.starts_with(&folder)) {
        clip.here = clip.here.min(named);
        let is_asked = printed.contains("folders take-back") && printed.contains(clip.file.to_str().unwrap());
        assert!(is_asked || clip.elsewhere < Audience::Friends, "no question about {clip:?}: {printed}");
    }
}

async fn gets_maps(outsider: &Hostile, node: &NodeId, video: &Value) -> bool {
    outsider.gets_maps(node, video["manifest"].as_str().unwrap().parse().unwrap()).await.unwrap()
}

#[tokio::test]
async fn nobody_gets_more_than_a_step_has_named() {
    let seed = std::env::var("HORAHORA_TEST_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut chance = Rng::with_seed(seed);
    let fixture = fixture().await.unwrap();
    let (node, friend, stranger) = tokio::join!(start(&fixture), start(&fixture), start(&fixture));
    let family = create_group(&node, &["Family", "--private"]).await;
    output(&node, &["config", "set", "file_audience", "friends"]).await;
    join(&friend, &node).await;
    stranger.cli_json(&["nodes", "--add", &node.address().await.unwrap()]).await.unwrap();
    node.post("/api/v1/house", &json!({ "visitors": true })).await.unwrap().error_for_status().unwrap();
    node.post("/api/v1/house", &json!({ "search_engines": true })).await.unwrap().error_for_status().unwrap();
    let users = [
        (Browser::invited(&node, "ada", "viewer").await, Audience::Household),
        (Browser::visitor(&node), Audience::Everybody),
    ];
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().canonicalize().unwrap();
    let mut clips = BTreeMap::new();
    for (folder, audience) in FOLDERS {
        let file = root.join(format!("{folder}/{folder}-film.mp4"));
        write(&fixture, &file).await;
        let path = root.join(folder);
        output(&node, &[&["import", path.to_str().unwrap(), "--in-place"], audience.options()].concat())
            .await;
        clips.insert(format!("{folder}-film"), Clip { file, here: audience, elsewhere: audience });
    }
    let shared = id_of(&node, "shared-film").await;
    give_nickname(&node, &family, &shared).await;
    assert!(gets_nickname(&users[0].0, &family, &shared).await);
    let outsider = Hostile::start("outsider", Conduct::default()).unwrap();
    let holder = outsider.connect(&node.address().await.unwrap()).await.unwrap();

    for step in 0..STEPS + NARROWER.len() {
        until_idle(&node).await.unwrap();
        let title = chance.choice(clips.keys()).unwrap().clone();
        let clip = clips.get_mut(&title).unwrap();
        let (folder, limit) = FOLDERS[chance.usize(..FOLDERS.len())];
        let named = [Audience::OnlyMe, Audience::Household, Audience::Friends, Audience::Everybody]
            [chance.usize(..4)];
        match step % 3 {
            _ if step >= STEPS => narrow_folder(&node, &mut clips, &title, NARROWER[step - STEPS]).await,
            0 => {
                output(&node, &[&["audience", &id_of(&node, &title).await], named.options()].concat()).await;
                // A group adds to the audience.
                clip.elsewhere = if named >= Audience::Friends { named.max(clip.elsewhere) } else { named };
                clip.here = clip.elsewhere;
            }
            1 => {
                let origin =
                    FOLDERS.iter().find(|(name, _)| clip.file.starts_with(root.join(name))).unwrap().1;
                let file = root.join(format!("{folder}/{title}.mp4"));
                fs::rename(&clip.file, &file).unwrap();
                clip.file = file;
                clip.here = if limit < origin { clip.here.min(limit) } else { clip.here };
                folder_action(&node, "scan", &root.join(folder)).await;
            }
            _ => {
                // A repeated import, and a move of all videos by a script, name no video.
                output(&node, &["import", root.join(folder).to_str().unwrap(), "--in-place"]).await;
                output(&node, &["group", "add-videos", "--keep-public"]).await;
            }
        }
        for (title, video) in stored(&node).await {
            let clip = &clips[&title];
            for (user, needed) in &users {
                let is_right = async || Ok(gets(user, &video).await == (clip.here >= *needed));
                node.until(&format!("seed {seed}, step {step}: {needed:?} and {clip:?}"), is_right)
                    .await
                    .unwrap();
            }
            for (other, needed) in [(&friend, Audience::Friends), (&stranger, Audience::Everybody)] {
                let who = format!("/api/v1/videos/{}/who", video["id"].as_str().unwrap());
                let holders = other.get_as_admin(&who).await.unwrap_or_default().to_string();
                let is_offered = holders.contains(&node.id().await.unwrap());
                assert!(
                    !is_offered || clip.elsewhere >= needed,
                    "seed {seed}, step {step}: {needed:?} gets {clip:?}"
                );
            }
            let is_closed = !gets_maps(&outsider, &holder, &video).await;
            assert!(is_closed || clip.elsewhere == Audience::Everybody, "seed {seed}, step {step}: {clip:?}");
        }
        for (user, needed) in &users {
            let may_know = *needed < Audience::Everybody && clips["shared-film"].here >= *needed;
            assert!(may_know || !gets_nickname(user, &family, &shared).await, "seed {seed}, step {step}");
        }
    }
    output(&node, &["audience", &shared, "--public"]).await;
    let is_open = async || Ok(gets_maps(&outsider, &holder, &stored(&node).await["shared-film"]).await);
    node.until("the outsider gets the maps of a public video", is_open).await.unwrap();
}

#[tokio::test]
async fn bins_are_skipped_and_hidden_or_moved_files_raise_a_question() {
    let fixture = fixture().await.unwrap();
    let (node, friend) = tokio::join!(start(&fixture), start(&fixture));
    create_group(&node, &["Family", "--private"]).await;
    join(&friend, &node).await;
    let viewer = Browser::invited(&node, "ada", "viewer").await;
    let dir = tempfile::tempdir().unwrap();
    let share = dir.path().canonicalize().unwrap();
    let private = share.join("Private");
    for file in [
        "trip",
        "party",
        "Private/diary",
        ".recycle/Private/deleted",
        ".trashed-1799999999-gone",
        ".old/hidden",
    ] {
        write(&fixture, &share.join(format!("{file}.mp4"))).await;
    }
    output(&node, &["import", private.to_str().unwrap(), "--only-me"]).await;
    output(&node, &["import", share.to_str().unwrap(), "--group", "Family"]).await;
    assert_eq!(Vec::from_iter(stored(&node).await.into_keys()), ["diary", "hidden", "party", "trip"]);
    let [hidden, trip, party] =
        [id_of(&node, "hidden").await, id_of(&node, "trip").await, id_of(&node, "party").await];
    assert_eq!(visibility(&node, &hidden).await, "private");
    assert!(output(&node, &["folders"]).await.contains("begins with a dot"));
    write(&fixture, &share.join("later.mp4")).await;
    folder_action(&node, "scan", &share).await;
    assert_eq!(visibility(&node, &id_of(&node, "later").await).await, "group");
    folder_action(&node, "share", &share).await;
    assert_eq!(visibility(&node, &hidden).await, "group");

    for (title, video, answer, expected) in
        [("trip", &trip, "take-back", "me"), ("party", &party, "keep-shared", "group")]
    {
        super::audience::until_stored(&friend, video).await;
        fs::rename(share.join(format!("{title}.mp4")), private.join(format!("{title}.mp4"))).unwrap();
        folder_action(&node, "scan", &private).await;
        assert!(!gets(&viewer, &stored(&node).await[title]).await);
        assert_eq!(visibility(&node, video).await, "group");
        assert!(
            Browser::admin(&node).await.get("/overview").await.html().await.contains("Videos to unshare")
        );
        folder_action(&node, answer, &private).await;
        assert_eq!(visibility(&node, video).await, expected);
        assert_eq!(node.cli_json(&["audience", video]).await.unwrap()["limited"], false);
        assert!(!output(&node, &["folders"]).await.contains("Still shared"));
    }
    let refusal = node.cli_json(&["folders", "take-back", private.to_str().unwrap()]).await.unwrap_err();
    assert!(refusal.to_string().contains("Nothing was unshared"), "{refusal}");
    // A move to another disk is a copy, and a scan may see both files.
    let later = id_of(&node, "later").await;
    fs::copy(share.join("later.mp4"), private.join("later.mp4")).unwrap();
    folder_action(&node, "scan", &private).await;
    assert!(gets(&viewer, &stored(&node).await["later"]).await);
    fs::remove_file(share.join("later.mp4")).unwrap();
    folder_action(&node, "scan", &share).await;
    assert!(!gets(&viewer, &stored(&node).await["later"]).await);
    assert_eq!(node.cli_json(&["audience", &later]).await.unwrap()["limited"], true);
    // No scan would notice that a file which was imported alone has gone, so its copy is enough.
    let elsewhere = tempfile::tempdir().unwrap();
    let single = elsewhere.path().join("single.mp4");
    write(&fixture, &single).await;
    output(&node, &["import", single.to_str().unwrap(), "--group", "Family"]).await;
    assert!(gets(&viewer, &stored(&node).await["single"]).await);
    fs::copy(&single, private.join("single.mp4")).unwrap();
    folder_action(&node, "scan", &private).await;
    let is_hidden = async || Ok(!gets(&viewer, &stored(&node).await["single"]).await);
    node.until("the copy is read, and its video is hidden", is_hidden).await.unwrap();
    friend
        .until("the copy is deleted", async || Ok(!stored(&friend).await.contains_key("trip")))
        .await
        .unwrap();
    let is_confirmed = async || Ok(node.cli_json(&["audience", &trip]).await?["holders"] == json!([]));
    node.until("the friend no longer reports its copy", is_confirmed).await.unwrap();
}

/// The ways in which a shared file can reach another folder.
#[derive(Debug, Clone, Copy)]
enum Move {
    Rename,
    ReusedName,
    RenamedCopy,
    RemovedSubfolder,
    ImportedAlone,
}

#[tokio::test]
async fn scans_and_imports_notice_each_kind_of_move_once() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    create_group(&node, &["Family", "--private"]).await;
    let viewer = Browser::invited(&node, "ada", "viewer").await;
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().canonicalize().unwrap();
    let diary = root.join("diary");
    let path = diary.to_str().unwrap();
    write(&fixture, &diary.join("diary.mp4")).await;
    output(&node, &["import", path, "--only-me"]).await;

    for command in [&["import", path][..], &["folders", "scan", path]] {
        let moves =
            [Move::Rename, Move::ReusedName, Move::RenamedCopy, Move::RemovedSubfolder, Move::ImportedAlone];
        let mut videos = Vec::new();
        for kind in moves {
            let title = format!("{}-{kind:?}", command[0]);
            let from = root.join(format!("{title}/inner/{title}.mp4"));
            write(&fixture, &from).await;
            let imported = if matches!(kind, Move::ImportedAlone) { from.clone() } else { root.join(&title) };
            output(&node, &["import", imported.to_str().unwrap(), "--group", "Family"]).await;
            videos.push((kind, id_of(&node, &title).await, from, diary.join(format!("moved-{title}.mp4"))));
        }
        until_idle(&node).await.unwrap();
        for (kind, _, from, to) in &videos {
            match kind {
                Move::Rename | Move::ImportedAlone => fs::rename(from, to),
                Move::ReusedName => fs::rename(from, to).and_then(|()| fs::write(from, "")),
                Move::RenamedCopy => fs::copy(from, to).and_then(|_| fs::remove_file(from)),
                Move::RemovedSubfolder => {
                    fs::copy(from, to).and_then(|_| fs::remove_dir_all(from.parent().unwrap()))
                }
            }
            .unwrap();
        }
        output(&node, command).await;
        let sees = async |id: &str| viewer.get(&format!("/watch/{id}")).await.status() == StatusCode::OK;
        for (kind, id, ..) in &videos {
            node.until(&format!("{command:?} hides {kind:?}"), async || Ok(!sees(id).await)).await.unwrap();
        }
        until_idle(&node).await.unwrap();
        folder_action(&node, "keep-shared", &diary).await;
        output(&node, &["import", path]).await;
        for (kind, id, ..) in &videos {
            assert!(sees(id).await, "the answer about {kind:?} after {command:?} has not lasted");
        }
    }
}

#[tokio::test]
async fn an_unplugged_card_and_a_copy_outside_all_folders_are_no_moves() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    create_group(&node, &["Family", "--private"]).await;
    output(&node, &["config", "set", "file_audience", "only-me"]).await;
    let dir = tempfile::tempdir().unwrap();
    let [card, diary, single, copy] =
        ["card", "diary", "single.mp4", "copy.mp4"].map(|name| dir.path().join(name));
    write(&fixture, &card.join("DCIM/trip.mp4")).await;
    write(&fixture, &single).await;
    for path in [&card, &single] {
        output(&node, &["import", path.to_str().unwrap(), "--group", "Family"]).await;
    }
    fs::create_dir(&diary).unwrap();
    fs::copy(card.join("DCIM/trip.mp4"), diary.join("backup.mp4")).unwrap();
    fs::copy(&single, &copy).unwrap();
    let pocket = tempfile::tempdir().unwrap();
    fs::rename(&card, pocket.path().join("card")).unwrap();
    fs::create_dir(&card).unwrap();
    for path in [&diary, &copy] {
        output(&node, &["import", path.to_str().unwrap()]).await;
    }

    let viewer = Browser::invited(&node, "ada", "viewer").await;
    let videos = stored(&node).await;
    assert_eq!(videos.len(), 2);
    for (title, video) in videos {
        assert!(gets(&viewer, &video).await, "{title}");
    }
}

#[tokio::test]
async fn the_question_about_a_moved_file_outlasts_a_restore() {
    let fixture = fixture().await.unwrap();
    let (mut node, friend) = tokio::join!(start(&fixture), start(&fixture));
    create_group(&node, &["Family", "--private"]).await;
    join(&friend, &node).await;
    let dir = tempfile::tempdir().unwrap();
    let [shared, diary] = ["shared", "diary"].map(|name| dir.path().join(name));
    write(&fixture, &shared.join("trip.mp4")).await;
    write(&fixture, &diary.join("diary.mp4")).await;
    output(&node, &["import", diary.to_str().unwrap(), "--only-me"]).await;
    output(&node, &["import", shared.to_str().unwrap(), "--group", "Family"]).await;
    super::audience::until_stored(&friend, &id_of(&node, "trip").await).await;
    fs::rename(shared.join("trip.mp4"), diary.join("trip.mp4")).unwrap();
    folder_action(&node, "scan", &diary).await;

    lose_and_restore(&mut node, &friend).await;
    node.restart().await.unwrap();
    let is_taken_back =
        async || Ok(node.cli(&["folders", "take-back", diary.to_str().unwrap()]).await?.status.success());
    node.until("the node has its copy again, and takes the video back", is_taken_back).await.unwrap();
    friend.until("the copy is deleted", async || Ok(stored(&friend).await.is_empty())).await.unwrap();
}

#[tokio::test]
async fn an_upload_keeps_the_audience_that_was_named_before_its_title() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    output(&node, &["config", "set", "file_audience", "everybody"]).await;
    let user = Browser::invited(&node, "ada", "trusted").await;
    let bytes = fixture.tiny_file("diary").await.unwrap();
    let length = bytes.len().to_string();
    let metadata = format!("filename {},group {}", base64("diary.mp4"), base64("me"));
    let headers = [
        ("tus-resumable", "1.0.0"),
        ("upload-length", &length),
        ("upload-metadata", &metadata),
        ("content-type", "application/offset+octet-stream"),
    ];
    let created = send_raw(&user, Method::POST, UPLOADS, &headers, &bytes).await;
    let path = created.headers()["location"].to_str().unwrap();
    user.send(Method::POST, path, &json!({ "title": "diary" })).await.error_for_status().unwrap();
    assert_eq!(visibility(&node, &id_of(&node, "diary").await).await, "me");
}

#[tokio::test]
async fn a_take_back_fails_if_the_group_keeps_a_moved_video() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    create_group(&node, &["Family", "--private"]).await;
    let dir = tempfile::tempdir().unwrap();
    let [shared, diary] = ["shared", "diary"].map(|name| dir.path().join(name));
    write(&fixture, &shared.join("zoo.mp4")).await;
    let info = json!({
        "id": "jNQXAC9IVRw", "extractor": "youtube", "extractor_key": "Youtube", "title": "zoo", "availability": "public",
        "webpage_url": "https://www.youtube.com/watch?v=jNQXAC9IVRw",
    });
    fs::write(shared.join("zoo.info.json"), info.to_string()).unwrap();
    write(&fixture, &diary.join("diary.mp4")).await;
    output(&node, &["import", diary.to_str().unwrap(), "--only-me"]).await;
    output(&node, &["import", shared.to_str().unwrap(), "--group", "Family"]).await;
    for name in ["zoo.mp4", "zoo.info.json"] {
        fs::rename(shared.join(name), diary.join(name)).unwrap();
    }
    folder_action(&node, "scan", &diary).await;

    let answer = node.cli(&["folders", "take-back", diary.to_str().unwrap()]).await.unwrap();
    assert!(!answer.status.success(), "{answer:?}");
    assert!(String::from_utf8_lossy(&answer.stderr).contains("stay in their groups"), "{answer:?}");
}

#[tokio::test]
async fn a_watch_history_stays_out_of_a_later_group() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    output(&node, &["config", "set", "publish", "nothing"]).await;
    for (id, is_personal) in [("fxt1", true), ("fxt2", false)] {
        let request =
            json!({ "url": format!("{}/fixtube/watch/{id}", fixture.site()), "personal": is_personal });
        node.post("/api/v1/requests", &request).await.unwrap().error_for_status().unwrap();
    }
    node.until("both are stored", async || Ok(stored(&node).await.len() == 2)).await.unwrap();
    until_idle(&node).await.unwrap();
    create_group(&node, &["Club", "--public"]).await;
    output(&node, &["group", "add-videos"]).await;
    let has_moved = async || Ok(visibility(&node, "fixtube:fxt2").await == "public");
    node.until("the ordinary video is in the group", has_moved).await.unwrap();
    assert_eq!(visibility(&node, "fixtube:fxt1").await, "private");
}

#[tokio::test]
async fn joining_asks_about_links_and_follow_stays_within_the_audience_of_its_video() {
    let fixture = fixture().await.unwrap();
    let (founder, node) = tokio::join!(start(&fixture), node_with_options(&fixture, &[PRODUCT_DEFAULTS]));
    let club = create_group(&founder, &["Club", "--public"]).await;
    // The other node must be the one that downloads for the group.
    output(&founder, &["pause"]).await;
    let ticket = founder.cli_json(&["invite"]).await.unwrap();
    let printed = in_terminal(&node, &format!("join {}", ticket["ticket"].as_str().unwrap()), "y\nn").await;
    assert!(printed.contains("Send your new links to this group?"), "{printed}");
    let link = |id: &str| format!("{}/fixtube/watch/{id}", fixture.site());
    output(&node, &["archive", "--wait", &link("fxt1")]).await;
    let video = stored(&node).await.into_values().next().unwrap();
    assert_eq!(video["visibility"], "private");

    let admin = Browser::admin(&node).await;
    admin.form("/sharing", &[("do", "links"), ("group", &club)]).await;
    let at = format!("watch/{}", video["id"].as_str().unwrap());
    assert!(
        admin
            .get(&format!("/{at}"))
            .await
            .html()
            .await
            .contains("New videos are visible to Accounts on this node")
    );
    let follow = [("do", "follow"), ("search", "by=fixtube/u1"), ("at", &at), ("archive", "new")];
    assert_eq!(admin.form("/following", &follow).await.status(), StatusCode::SEE_OTHER);
    assert_eq!(node.cli_json(&["audience"]).await.unwrap()["groups"], json!([]));

    let history = tempfile::NamedTempFile::new().unwrap();
    let entry = json!({ "header": "YouTube", "titleUrl": "https://www.youtube.com/watch?v=jNQXAC9IVRw", "time": "2020-09-13T12:26:40Z" });
    fs::write(&history, json!([entry]).to_string()).unwrap();
    let script = node.cli(&["archive", "--from", history.path().to_str().unwrap()]).await.unwrap();
    assert!(String::from_utf8_lossy(&script.stderr).contains("A watch history is personal"), "{script:?}");
    let page = node.cli(&["archive", "https://www.youtube.com/feed/history"]).await.unwrap();
    assert!(String::from_utf8_lossy(&page.stderr).contains("A watch history is personal"), "{page:?}");
    output(&node, &["archive", "--wait", &link("fxt2")]).await;
    let shared = node.cli_json(&["audience"]).await.unwrap()["groups"][0].take();
    assert_eq!([&shared["videos"], &shared["requests"]], [1, 1], "{shared}");
    let page = admin.get("/people").await.html().await;
    assert!(page.contains("Videos from this node: 1") && !page.contains("Strangers see nothing"), "{page}");
}

#[tokio::test]
async fn a_group_that_a_person_creates_gets_no_import_and_a_secret_link_only_by_name() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    let admin = Browser::admin(&node).await;
    admin.form("/groups", &[("private", "no"), ("name", "Club"), ("links", "yes")]).await;
    let dir = tempfile::tempdir().unwrap();
    write(&fixture, &dir.path().join("birthday.mp4")).await;
    output(&node, &["import", dir.path().to_str().unwrap()]).await;
    assert_eq!(stored(&node).await["birthday"]["visibility"], "private");

    let link = format!("{}/fixtube/watch/fxt1?token=Zk3v9Qw7Lm2Xp8Rt", fixture.site());
    output(&node, &["archive", "--wait", &link]).await;
    assert_eq!(visibility(&node, "fixtube:fxt1").await, "private");
    output(&node, &["archive", "--wait", &link.replace("fxt1", "fxt2"), "--group", "Club"]).await;
    assert_eq!(visibility(&node, "fixtube:fxt2").await, "public");
}
