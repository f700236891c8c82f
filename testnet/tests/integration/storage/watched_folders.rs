//! An imported folder stays part of the archive: later files arrive, moved ones are found, and surprises wait for the admin.

use std::{
    collections::BTreeMap,
    fs,
    io::Write,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Stdio,
    time::{Duration, UNIX_EPOCH},
};

use horahora_testnet::{
    cluster::{Node, deadline, fixture, tools},
    fixture::Fixture,
    stored::{files_in, until_idle},
};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{
    io::{AsyncBufReadExt, BufReader},
    process::Command,
    time::timeout,
};

use crate::support::{
    client::Browser,
    home_nodes::{Clip, health, join, start},
    html::ReadHtml,
    storage::lose_and_restore,
};

/// A node with a private group, and the folder `films`.
struct Home {
    node: Node,
    fixture: Fixture,
    dir: TempDir,
    film: Vec<u8>,
}

impl Home {
    async fn new() -> Self {
        let fixture = fixture().await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        let node = start(&fixture, &dir.path().join("node"), &[]).await;
        node.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
        let film = fixture.tiny_file("film").await.unwrap().to_vec();
        Self { node, fixture, dir, film }
    }

    fn path(&self, path: &str) -> PathBuf {
        self.dir.path().canonicalize().unwrap().join(path)
    }

    /// A video that differs from all others by a box that players skip.
    fn bytes(&self, name: &str) -> Vec<u8> {
        [&self.film[..], &(8 + name.len() as u32).to_be_bytes(), b"free", name.as_bytes()].concat()
    }

    fn write(&self, path: &str) {
        let file = self.path(&format!("{path}.mp4"));
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        let mut file = fs::File::create(file).unwrap();
        file.write_all(&self.bytes(path.rsplit('/').next().unwrap())).unwrap();
        // Files that are written within one tick of the clock would have the same time.
        let seconds: u64 = path.bytes().fold(0, |sum, byte| (sum * 31 + u64::from(byte)) % 100_000_000);
        file.set_modified(UNIX_EPOCH + Duration::from_secs(1_500_000_000 + seconds)).unwrap();
    }

    fn rename(&self, from: &str, to: &str) {
        fs::rename(self.path(from), self.path(to)).unwrap();
    }

    /// Returns both outputs of a command that succeeds.
    async fn run(&self, command: &[&str], path: &str, options: &[&str]) -> String {
        let done =
            self.node.cli(&[command, &[self.path(path).to_str().unwrap()], options].concat()).await.unwrap();
        assert!(done.status.success(), "{done:?}");
        String::from_utf8([done.stderr, done.stdout].concat()).unwrap()
    }

    async fn act(&self, action: &str, path: &str) {
        self.run(&["folders", action], path, &[]).await;
    }

    async fn folder(&self, path: &str) -> Value {
        let all = self.node.get_as_admin("/api/v1/folders").await.unwrap();
        let dir = json!(self.path(path));
        all["items"]
            .as_array()
            .unwrap()
            .iter()
            .find(|folder| folder["dir"] == dir)
            .cloned()
            .unwrap_or_default()
    }

    /// The audience of each stored video, by its title.
    async fn audiences(&self) -> BTreeMap<String, String> {
        let all = self.node.get_as_admin("/api/v1/videos?limit=100").await.unwrap();
        let stored = all["items"].as_array().unwrap().iter().filter(|video| video["manifest"].is_string());
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        stored.map(|video| (text(&video["title"]), text(&video["visibility"]))).collect()
    }

    /// Scans all folders until a video is stored, and returns its audience.
    async fn scanned(&self, title: &str) -> String {
        self.node.cli_json(&["folders", "scan"]).await.unwrap();
        self.stored(title).await
    }

    async fn stored(&self, title: &str) -> String {
        self.node.until(title, async || Ok(self.audiences().await.contains_key(title))).await.unwrap();
        self.audiences().await[title].clone()
    }

    async fn until_shared(&self, title: &str) {
        self.node.until(title, async || Ok(self.audiences().await[title] == "group")).await.unwrap();
    }
}

fn own_files(node: &Node) -> Vec<PathBuf> {
    let mut files = files_in(&node.data().join("blobs/videos"));
    files.retain(|path| path.extension().is_some_and(|extension| extension == "mp4"));
    files
}

fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for file in files_in(from) {
        fs::copy(&file, to.join(file.file_name().unwrap())).unwrap();
    }
}

#[tokio::test]
async fn later_files_arrive_when_they_are_complete_and_deleted_videos_stay_deleted() {
    let home = Home::new().await;
    home.write("films/first");
    home.write("stick/holiday");
    let printed = home.run(&["import"], "films", &["--in-place", "--only-me"]).await;
    assert!(printed.contains("later are imported for the same audience"), "{printed}");
    assert!(!home.run(&["import"], "stick", &["--once"]).await.contains("later are imported"));

    let bytes = home.bytes("recording");
    let mut recording = fs::File::create(home.path("films/recording.mp4")).unwrap();
    recording.write_all(&bytes[..bytes.len() / 2]).unwrap();
    home.write("stick/ignored");
    home.write("films/new/second");
    assert_eq!(home.stored("second").await, "me", "the file system reports it");
    home.node.cli_json(&["folders", "scan"]).await.unwrap();
    assert_eq!(home.folder("films").await["waiting"], 1);
    assert_eq!(home.folder("stick").await["not_imported"], 1);
    recording.write_all(&bytes[bytes.len() / 2..]).unwrap();
    drop(recording);
    home.scanned("recording").await;
    until_idle(&home.node).await.unwrap();
    assert_eq!(
        Vec::from_iter(home.audiences().await.into_keys()),
        ["first", "holiday", "recording", "second"]
    );
    let requests = home.node.get_as_admin("/api/v1/requests").await.unwrap();
    assert_eq!(requests["items"].as_array().unwrap().len(), 2, "{requests}");

    let is_stick = |request: &&Value| request["url"].as_str().unwrap().ends_with("/stick/");
    let stick = requests["items"].as_array().unwrap().iter().find(is_stick).unwrap();
    home.node.cli_json(&["downloads", "retry", stick["id"].as_str().unwrap()]).await.unwrap();
    until_idle(&home.node).await.unwrap();
    assert!(!home.audiences().await.contains_key("ignored"), "a retry takes in no later file");

    let first = format!("upload:{}", blake3::hash(&home.bytes("first")));
    let has_path = |file: &PathBuf| String::from_utf8_lossy(&fs::read(file).unwrap()).contains("first.mp4");
    let log = home.node.data().join(format!("blobs/decisions-{}", home.node.id().await.unwrap()));
    assert_eq!(files_in(&log).into_iter().find(has_path), None, "the log is encrypted");
    home.node.cli_json(&["delete", &first, "--reason", "a test", "--force", "--yes"]).await.unwrap();
    home.rename("films/first.mp4", "films/new/first.mp4");
    let printed = home.run(&["import"], "films", &["--in-place", "--only-me"]).await;
    assert!(printed.contains("new/first.mp4: its video was deleted"), "{printed}");
    let path = format!("/api/v1/videos/{}", first.replace(':', "%3A"));
    let is_stored = async || home.node.get_as_admin(&path).await.is_ok_and(|video| video["held"] == "whole");
    assert!(!is_stored().await);
    home.run(&["import"], "films/new/first.mp4", &[]).await;
    assert!(is_stored().await);

    fs::remove_dir_all(home.path("stick")).unwrap();
    home.act("scan", "stick").await;
    assert_eq!(home.folder("stick").await["missing"], true);
    assert!(health(&home.node, "Imported folders").await.is_null());
    assert!(!home.node.cli(&["folders", "watch", "/no/such/folder"]).await.unwrap().status.success());

    home.act("forget", "stick").await;
    assert!(home.folder("stick").await.is_null());
    let films = home.path("films");
    assert!(!home.node.cli(&["folders", "forget", films.to_str().unwrap()]).await.unwrap().status.success());
    home.rename("films", "movies");
    home.run(&["import"], "movies", &["--in-place", "--only-me"]).await;
    assert!(home.folder("films").await.is_null(), "the old path of a renamed folder leaves the list");
    home.write("stick/holiday");
    home.act("scan", "stick").await;
    assert_eq!(home.folder("stick").await["missing"], false);
}

#[tokio::test]
async fn surprises_in_a_shared_folder_stay_in_the_household_until_the_admin_confirms() {
    let mut home = Home::new().await;
    home.write("films/first");
    home.run(&["import"], "films", &["--in-place", "--group", "Family"]).await;
    home.write("films/second");
    assert_eq!(home.scanned("second").await, "group");

    home.write("elsewhere/linked");
    symlink(home.path("elsewhere"), home.path("films/link")).unwrap();
    assert_eq!(home.scanned("linked").await, "private");
    assert_eq!(home.folder("films").await["held_for"], json!(["link"]));
    home.act("keep-in-household", "films").await;
    fs::remove_file(home.path("films/link")).unwrap();

    // The copy pauses, and the node restarts, before there are too many files.
    (0..10).for_each(|number| home.write(&format!("films/copy/{number}")));
    home.node
        .until("the files wait", async || Ok(home.folder("films").await["waiting"] == 10))
        .await
        .unwrap();
    home.node.stop().await.unwrap();
    (10..21).for_each(|number| home.write(&format!("films/copy/{number}")));
    home.node.restart().await.unwrap();
    home.node.until("all are stored", async || Ok(home.audiences().await.len() == 24)).await.unwrap();
    assert_eq!(home.audiences().await.values().filter(|audience| *audience == "group").count(), 2);
    let admin = Browser::admin(&home.node).await;
    assert!(admin.get("/overview").await.html().await.contains("#imported-folders"));
    let page = admin.get("/settings?section=storage").await.html().await;
    assert!(page.contains("Many files have arrived") && page.contains("copy/20.mp4"), "{page}");

    let marked = format!("upload:{}", blake3::hash(&home.bytes("1")));
    home.node.cli_json(&["audience", &marked, "--household"]).await.unwrap();
    home.rename("films/copy/2.mp4", "elsewhere/2.mp4");
    let dir = home.path("films");
    let form = [("do", "share"), ("dir", dir.to_str().unwrap())];
    assert!(admin.form("/settings/folders", &form).await.status().is_redirection());
    home.until_shared("20").await;
    let mut private = home.audiences().await;
    private.retain(|_, audience| audience != "group");
    assert_eq!(Vec::from_iter(private.into_keys()), ["1", "2", "linked"]);
    assert_eq!(home.folder("films").await["held"], 0);

    fs::write(home.path("films/copy/1.m4v"), home.bytes("converted")).unwrap();
    home.act("scan", "films").await;
    let converted = format!("/api/v1/videos/upload%3A{}", blake3::hash(&home.bytes("converted")));
    let is_stored = async || {
        Ok(home.node.get_as_admin(&converted).await.is_ok_and(|video| video["manifest"].is_string()))
    };
    home.node.until("the conversion is stored", is_stored).await.unwrap();
    assert_eq!(home.node.get_as_admin(&converted).await.unwrap()["visibility"], "private");

    home.write("other/stranger");
    home.rename("films", "unplugged");
    home.rename("other", "films");
    assert_eq!(home.scanned("stranger").await, "private");
    assert_eq!(home.folder("films").await["held_for"], json!(["other-disk"]));
}

#[tokio::test]
async fn the_audience_of_a_subfolder_follows_it() {
    let mut home = Home::new().await;
    for path in ["films/first", "films/Private/diary", "more/trip"] {
        home.write(path);
    }
    home.run(&["import"], "films/Private", &["--in-place", "--only-me"]).await;
    for folder in ["films", "more"] {
        home.run(&["import"], folder, &["--in-place", "--group", "Family"]).await;
    }

    home.node.stop().await.unwrap();
    home.rename("films/Private", "films/Renamed");
    home.write("films/Renamed/letter");
    home.node.restart().await.unwrap();
    assert_eq!(home.stored("letter").await, "me");
    assert_eq!(home.folder("films/Renamed").await["visibility"], "me");
    // An interrupted job could miss its moved file, and then waits for minutes.
    until_idle(&home.node).await.unwrap();

    home.node.stop().await.unwrap();
    copy_folder(&home.path("films/Renamed"), &home.path("more/Copied"));
    fs::remove_dir_all(home.path("films/Renamed")).unwrap();
    home.write("more/Copied/secret");
    home.node.restart().await.unwrap();
    home.run(&["import"], "more", &["--in-place", "--group", "Family"]).await;
    assert_eq!(home.stored("secret").await, "me");

    // A private file keeps its audience in a shared folder, also if it was never imported.
    home.act("ignore", "more/Copied").await;
    home.write("more/Copied/unread");
    home.act("scan", "more/Copied").await;
    home.rename("more/Copied/unread.mp4", "films/unread.mp4");
    assert_eq!(home.scanned("unread").await, "me");
    until_idle(&home.node).await.unwrap();

    // A rebuilt database has the consent from the log, but cannot tell which files were declined.
    home.node.stop().await.unwrap();
    fs::remove_dir_all(home.node.data().join("db")).unwrap();
    assert!(home.node.cli(&["rebuild"]).await.unwrap().status.success());
    home.write("films/later");
    home.node.restart().await.unwrap();
    home.act("scan", "films").await;
    let films = home.folder("films").await;
    assert!(films["later_files"] == "imported" && films["held_for"] == json!(["restored"]), "{films}");
    assert_eq!(home.stored("later").await, "private");
    home.act("share", "films").await;
    home.until_shared("later").await;
    let shared: Vec<_> =
        home.audiences().await.into_iter().filter(|(_, audience)| audience != "me").collect();
    assert_eq!(Vec::from_iter(shared.into_iter().map(|(title, _)| title)), ["first", "later", "trip"]);
}

#[tokio::test]
async fn moved_files_are_found_without_alarm_and_many_missing_ones_wait_for_the_admin() {
    let home = Home::new().await;
    let friend = start(&home.fixture, &home.path("friend"), &[]).await;
    (0..11).for_each(|number| home.write(&format!("films/2019/{number}")));
    let clip =
        Clip::import_folder(&home.node, &home.path("films"), "0", &["--in-place", "--group", "Family"]).await;
    join(&friend, &home.node).await;
    friend.until("the friend has all files", async || Ok(own_files(&friend).len() == 11)).await.unwrap();
    until_idle(&friend).await.unwrap();

    home.rename("films/2019", "films/2019 Spain");
    let theirs = own_files(&friend)[0].parent().unwrap().to_owned();
    let renamed = theirs.with_file_name("Renamed");
    fs::rename(&theirs, &renamed).unwrap();
    for node in [&home.node, &friend] {
        node.cli_json(&["doctor", "--repair"]).await.unwrap();
        node.cli_json(&["doctor", "--verify"]).await.unwrap();
        until_idle(node).await.unwrap();
        assert_eq!(health(node, "What is on it").await, "ok");
    }
    assert!(own_files(&home.node).is_empty());
    assert!(
        own_files(&friend).len() == 11 && own_files(&friend).iter().all(|file| file.starts_with(&renamed))
    );

    for number in (0..11).rev() {
        home.rename(
            &format!("films/2019 Spain/{number}.mp4"),
            &format!("films/2019 Spain/{}.mp4", number + 1),
        );
    }
    home.act("scan", "films").await;
    assert_eq!(home.folder("films").await["changed"], 0, "renumbered files have only moved");
    until_idle(&home.node).await.unwrap();

    home.rename("films/2019 Spain", "away");
    home.act("scan", "films").await;
    assert_eq!(home.folder("films").await["changed"], 11);
    assert!(health(&home.node, "Changed files in folders").await.is_string());
    let until_safety = async |safety: &str| {
        let has = async || Ok(friend.get_as_admin(&clip.path).await?["safety"] == safety);
        friend.until(safety, has).await.unwrap();
    };
    until_safety("last-copy").await;
    home.node.cli(&["doctor", "--repair"]).await.unwrap();
    assert!(own_files(&home.node).is_empty());
    home.rename("away", "films/back");
    until_safety("safe").await;
    let are_found = async || Ok(home.folder("films").await["changed"] == 0);
    home.node.until("the other files are found too", are_found).await.unwrap();

    fs::rename(home.path("films/back"), home.path("away")).unwrap();
    home.act("accept-changes", "films").await;
    home.node.until("all videos are back", async || Ok(own_files(&home.node).len() == 11)).await.unwrap();
    let is_calm = async || Ok(health(&home.node, "What is on it").await == "ok");
    home.node.until("no disk is suspected", is_calm).await.unwrap();
}

#[tokio::test]
async fn a_restored_node_and_a_former_member_keep_new_files_in_the_household() {
    let mut home = Home::new().await;
    home.write("films/first");
    home.run(&["import"], "films", &["--in-place", "--group", "Family"]).await;
    home.run(&["backup"], "backup.tar.gz", &[]).await;
    home.node.stop().await.unwrap();
    fs::remove_dir_all(home.node.data()).unwrap();
    home.run(&["restore"], "backup.tar.gz", &[]).await;
    home.write("films/undecided");
    home.node.restart().await.unwrap();
    assert_eq!(home.scanned("undecided").await, "private");
    assert_eq!(home.folder("films").await["held_for"], json!(["restored"]));
    home.act("keep-in-household", "films").await;
    home.write("films/rest");
    home.write("films/Copy/early");
    assert_eq!(home.scanned("rest").await, "private", "the rest of a copy is held again");
    home.stored("early").await;
    home.act("keep-in-household", "films").await;
    assert_eq!(home.folder("films/Copy").await["visibility"], "private");

    let founder = start(&home.fixture, &home.path("founder"), &[]).await;
    founder.cli_json(&["group", "create", "Club", "--private"]).await.unwrap();
    join(&home.node, &founder).await;
    home.write("club/meeting");
    home.run(&["import"], "club", &["--group", "Club"]).await;
    founder.cli_json(&["group", "remove", &home.node.id().await.unwrap(), "--force"]).await.unwrap();
    let is_removed = async || Ok(home.node.group("Club").await?["role"] == "removed");
    home.node.until("the node is removed", is_removed).await.unwrap();
    home.write("club/afterwards");
    assert_eq!(home.scanned("afterwards").await, "private");
    assert_eq!(home.folder("club").await["visibility"], "private");
}

#[tokio::test]
async fn a_group_that_the_node_left_gets_no_later_files_after_a_rebuild_and_a_restore() {
    let mut home = Home::new().await;
    home.write("films/first");
    home.run(&["import"], "films", &["--in-place", "--group", "Family"]).await;
    home.node.cli_json(&["group", "leave", "Family", "--force"]).await.unwrap();
    let friend = start(&home.fixture, &home.path("friend"), &[]).await;
    friend.cli_json(&["group", "create", "Club", "--private"]).await.unwrap();
    join(&home.node, &friend).await;
    home.node.stop().await.unwrap();
    home.node.cli_json(&["rebuild"]).await.unwrap();
    home.node.restart().await.unwrap();

    lose_and_restore(&mut home.node, &friend).await;
    home.node.restart().await.unwrap();
    assert_eq!(home.node.group("Family").await.unwrap()["role"], "left");
    assert_eq!(home.folder("films").await["visibility"], "private");
}

/// Takes a lease on each of its files, so that opening one blocks for 45 seconds. It prints a line when it has all leases, and
/// whenever a program waits.
const BLOCK_FILES: &str = "
import fcntl, os, signal, sys
signal.signal(signal.SIGIO, lambda *_: os.write(1, b'blocked\\n'))
for path in sys.argv[1:]:
    fcntl.fcntl(os.open(path, os.O_RDWR), fcntl.F_SETLEASE, fcntl.F_WRLCK)
os.write(1, b'ready\\n')
sys.stdin.read()
";

#[tokio::test]
async fn a_folder_that_hangs_delays_no_other() {
    let home = Home::new().await;
    for folder in ["share", "films"] {
        home.write(&format!("{folder}/first of {folder}"));
        home.run(&["import"], folder, &["--in-place", "--household"]).await;
    }
    fs::create_dir(home.path("arriving")).unwrap();
    let notes: Vec<_> = (0..20).map(|number| home.path(&format!("arriving/{number}.nfo"))).collect();
    for (number, note) in notes.iter().enumerate() {
        home.write(&format!("arriving/{number}"));
        fs::write(note, "<movie></movie>").unwrap();
    }
    let mut python = Command::new(tools().await.unwrap().python);
    python.args(["-c", BLOCK_FILES]).args(&notes).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut blocker = python.kill_on_drop(true).spawn().unwrap();
    let mut lines = BufReader::new(blocker.stdout.take().unwrap()).lines();
    assert_eq!(lines.next_line().await.unwrap().unwrap(), "ready");
    home.rename("arriving", "share/arriving");
    let is_blocked = timeout(deadline(), lines.next_line()).await;
    assert_eq!(is_blocked.unwrap().unwrap().unwrap(), "blocked");

    home.write("films/second");
    home.stored("second").await;
    assert_eq!(home.folder("share").await["videos"], 1, "the scan of the share has not ended");
    fs::remove_dir_all(home.path("share/arriving")).unwrap();
}
