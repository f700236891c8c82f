//! Runs every `horahora` command that the README and the user pages show, on a group of real nodes.

use std::{collections::BTreeSet, fs, path::Path, process::Stdio};

use horahora_testnet::{
    cluster::{Node, binary, deadline, fixture, samples},
    stored::until_idle,
};
use tokio::process::Command;

use crate::support::{
    home_nodes::Clip,
    repository::{read, tracked},
};

mod tutorial;

/// Every node starts with `run`. `archiving::site_access` and `operations::tools` run the others, with their servers.
const RUN_ELSEWHERE: [&str; 3] = ["run", "doctor --sites", "tools --update"];
const GROUP: &str = "Keepers";
const VIDEO: &str = "fixtube:fxt1";

#[tokio::test]
async fn every_command_of_the_manual_works() {
    let (fixture, files) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut ada, mut bob) = tokio::try_join!(Node::at(&fixture), Node::at(&fixture)).unwrap();
    let (mut manual, files) = (Manual::read(), files.path().to_str().unwrap());
    operate(&mut manual, &ada).await;
    add_videos(&mut manual, &ada, &fixture.site(), files).await;
    form_and_leave_a_group(&mut manual, &ada, &mut bob, files).await;
    exchange_encrypted_copies(&mut manual, &fixture, files).await;
    volunteer(&mut manual).await;
    mirror_a_group(&mut manual, &ada).await;
    govern(&mut manual, &fixture).await;
    recover(&mut manual, &mut ada, files).await;
    assert!(
        manual.not_run.is_empty(),
        "add these commands of the manual to this test: {:#?}",
        manual.not_run
    );
}

async fn operate(manual: &mut Manual, node: &Node) {
    for line in [
        "help",
        "doctor",
        "status",
        "logs",
        "login",
        "id",
        "config set total_gb 500",
        "config show",
        "config check",
        "cleanup --newest 50",
        "cleanup --unwatched-days 365",
        "cleanup --watched-days 30",
        "cleanup --off",
        "storage give-up-missing",
        "versions",
        "pause 2",
        "resume",
        "accounts",
        "accounts invite",
        "recovery-phrase",
    ] {
        manual.run(node.data(), line, &[]).await;
    }
}

async fn add_videos(manual: &mut Manual, node: &Node, site: &str, files: &str) {
    let (dir, folder, links) = (node.data(), format!("{files}/videos"), format!("{files}/links.txt"));
    let (link, channel) = (format!("{site}/fixtube/watch/fxt1"), format!("{site}/fixtube/user/u1"));
    fs::create_dir(&folder).unwrap();
    fs::copy(samples().await.unwrap().join("mini.mp4"), format!("{folder}/piano.mp4")).unwrap();
    fs::write(&links, &link).unwrap();
    manual.run(dir, "import FOLDER --dry-run", &[&folder]).await;
    manual.run(dir, "import FOLDER --in-place", &[&folder]).await;
    assert!(manual.run(dir, "folders", &[]).await.contains("1 video, used in place"));
    manual.run(dir, "folders scan", &[]).await;
    manual.run(dir, "folders restore PATH", &[&folder]).await;
    manual.run(dir, "archive URL --wait", &[&link]).await;
    manual.run(dir, "archive --from FILE", &[&links]).await;
    manual.run(dir, "check-list URL", &[&link]).await;
    manual.run(dir, "follow URL", &[&channel]).await;
    until_idle(node).await.unwrap();
    manual.run(dir, "follow URL --max-length 10m --title=-配信", &[&channel]).await;
    let mut requests = node.get_as_admin("/api/v1/requests").await.unwrap()["items"].take();
    requests.as_array_mut().unwrap().retain(|request| request["videos"][0] == VIDEO);
    let request = requests[0]["id"].as_str().unwrap();
    manual.run(dir, "downloads filtered ID", &[request]).await;
    manual.run(dir, "downloads take ID VIDEO", &[request, VIDEO]).await;
    manual.run(dir, "unfollow URL", &[&channel]).await;
    let is_found = async || Ok(manual.run(dir, "search piano", &[]).await.contains("1 found"));
    node.until("the import is indexed", is_found).await.unwrap();
    for line in
        ["follow", "downloads", "missing", "list --sort longest", "audience", "storage", "doctor --repair"]
    {
        manual.run(dir, line, &[]).await;
    }
    manual.run(dir, "media reencode VIDEO", &[VIDEO]).await;
    manual.run(dir, "share VIDEO --days 30", &[VIDEO]).await;
    manual.run(dir, "export --folder FOLDER", &[&format!("{files}/export")]).await;
}

async fn form_and_leave_a_group(manual: &mut Manual, ada: &Node, bob: &mut Node, files: &str) {
    let (dir, car) = (ada.data(), format!("{files}/videos.car"));
    manual.run(dir, "group create NAME --private", &[GROUP]).await;
    manual.run(dir, "audience VIDEO --household", &[VIDEO]).await;
    manual.run(dir, "audience VIDEO --group NAME", &[VIDEO, GROUP]).await;
    manual.run(dir, "audience --links --group NAME", &[GROUP]).await;
    manual.run(dir, "group add-videos", &[]).await;
    let ticket = manual.run(dir, "invite", &[]).await;
    manual.run(bob.data(), "join TICKET", &[ticket.trim()]).await;
    let is_safe = async || Ok(ada.get_as_admin("/api/v1/safety").await?["states"][3]["videos"] == 2);
    ada.until("both videos are safe", is_safe).await.unwrap();
    manual.run(dir, "safety", &[]).await;
    for line in ["group budget --set 500GB", "group budget", "group budget --unset"] {
        manual.run(bob.data(), line, &[]).await;
    }
    manual.run(dir, "export --group NAME FILE", &[GROUP, &car]).await;
    manual.run(bob.data(), "import FILE", &[&car]).await;
    manual.run(bob.data(), "import FOLDER --household", &[&format!("{files}/videos")]).await;
    manual.run(bob.data(), "keep VIDEO", &[VIDEO]).await;
    for line in ["group viewers", "group cookies --lend yes", "group policy --approve always", "approve"] {
        manual.run(dir, line, &[]).await;
    }

    manual.run(dir, "group create NAME --private", &["Second"]).await;
    let ticket = manual.run(dir, "invite", &["Second"]).await;
    manual.run(bob.data(), "join TICKET --budget 500GB", &[ticket.trim()]).await;
    manual.run(bob.data(), "group leave --dry-run", &["Second"]).await;
    manual.run(bob.data(), "group leave", &["Second"]).await;

    let member = bob.id().await.unwrap();
    bob.stop().await.unwrap();
    let is_named =
        async || Ok(manual.run(dir, "why VIDEO", &[VIDEO]).await.contains("offline  testnode (had a"));
    ada.until("the offline member is named", is_named).await.unwrap();
    manual.run(dir, "group remove NODE --force", &[&member, "--group", GROUP]).await;
    until_idle(ada).await.unwrap();
    manual.run(dir, "delete VIDEO", &[VIDEO, "--yes", "--force"]).await;
    for (line, subject) in [
        ("block VIDEO --reason does-not-belong", VIDEO),
        ("block VIDEO --undo", VIDEO),
        ("block VIDEO --reason must-not-be-shown --note \"letter of 3 May\"", VIDEO),
        ("block --creator SITE/ID --reason does-not-belong", "fixtube/u9"),
        ("block --tag TAG --reason does-not-belong", "streams"),
    ] {
        manual.run(dir, line, &[subject, "--group", GROUP]).await;
    }
    assert!(manual.run(dir, "block", &[]).await.contains("letter of 3 May"));
    manual.run(dir, "delete --blocked", &[]).await;
}

async fn exchange_encrypted_copies(
    manual: &mut Manual,
    fixture: &horahora_testnet::fixture::Fixture,
    files: &str,
) {
    let (owner, friend) = tokio::try_join!(Node::at(fixture), Node::at(fixture)).unwrap();
    let (dir, folder, id) = (owner.data(), format!("{files}/videos"), owner.id().await.unwrap());
    owner.cli_json(&["group", "create", GROUP, "--private"]).await.unwrap();
    manual.run(dir, "encrypted on", &[]).await;
    manual.run(dir, "encrypted leave-out FOLDER", &[&folder]).await;
    let ticket = manual.run(dir, "invite", &[]).await;
    manual.run(friend.data(), "join TICKET", &[ticket.trim(), "--encrypted-copies", "yes"]).await;
    let clip = Clip::import(&owner, fixture, "wedding", &["--household"]).await;
    let is_copied = async || Ok(manual.run(dir, "encrypted", &[]).await.contains("encrypted copy: 1 of 1"));
    owner.until("the video has an encrypted copy", is_copied).await.unwrap();
    manual.run(dir, "delete VIDEO", &[&clip.id, "--yes", "--force"]).await;
    manual.run(dir, "encrypted undo VIDEO", &[&clip.id]).await;
    manual.run(friend.data(), "encrypted freeze NODE", &[&id]).await;
    let new = horahora_protocol::NodeKey::from_secret(&[7; 32]).node_id().to_string();
    manual.run(friend.data(), "encrypted release OLD --to NEW", &[&id, &new]).await;
    manual.run(friend.data(), "encrypted end NODE", &[&id]).await;
}

async fn volunteer(manual: &mut Manual) {
    let (member, volunteer) = tokio::try_join!(Node::start(&[]), Node::start(&[])).unwrap();
    member.cli_json(&["group", "create", GROUP, "--public"]).await.unwrap();
    let link = manual.run(member.data(), "group link", &[]).await;
    manual.run(volunteer.data(), "group follow LINK --keep 500GB", &[link.trim()]).await;
    manual.run(volunteer.data(), "group follow NAME --keep 100GB", &[GROUP]).await;
    assert!(manual.run(volunteer.data(), "group list", &[]).await.contains("100"));
    manual.run(volunteer.data(), "group forget NAME", &[GROUP]).await;
}

async fn mirror_a_group(manual: &mut Manual, source: &Node) {
    let node = Node::start(&[]).await.unwrap();
    let link = source.cli_json(&["group", "link", "testnode"]).await.unwrap()["link"].take();
    let (dir, link) = (node.data(), link.as_str().unwrap());
    node.cli_json(&["group", "create", "Old", "--public"]).await.unwrap();
    manual.run(dir, "group mirror LINK", &[link]).await;
    manual.run(dir, "group mirror LINK --tag TAG", &[link, "piano"]).await;
    let is_named = async || Ok(manual.run(dir, "group mirror", &[]).await.contains("Mirrors testnode"));
    node.until("the mirror shows the name of its source", is_named).await.unwrap();
    manual.run(dir, "group mirror LINK --end", &[link]).await;
    node.cli_json(&["group", "create", "New", "--public"]).await.unwrap();
    manual.run(dir, "group mirror OLD --group NEW", &["Old", "New"]).await;
    manual.run(dir, "group mirror OLD --group NEW --take-over --dry-run", &["Old", "New"]).await;
    manual.run(dir, "group mirror OLD --group NEW --take-over", &["Old", "New"]).await;
}

async fn govern(manual: &mut Manual, fixture: &horahora_testnet::fixture::Fixture) {
    let (admin, member) = tokio::try_join!(Node::at(fixture), Node::at(fixture)).unwrap();
    let dir = admin.data();
    manual.run(dir, "group create NAME --public --visitors yes", &[GROUP]).await;
    manual.run(dir, "follow URL --all", &[&format!("{}/fixtube/user/t_1", fixture.site())]).await;
    manual.run(dir, "group policy --admins-decide yes", &[]).await;
    manual.run(dir, "group policy", &[]).await;
    let ticket = manual.run(dir, "invite", &[]).await;
    manual.run(member.data(), "join TICKET", &[ticket.trim()]).await;
    manual.run(member.data(), "group policy --apply-takedowns no", &[]).await;
    let ticket = manual.run(dir, "invite", &[]).await;
    assert!(manual.run(dir, "group tickets", &[]).await.contains(GROUP));
    manual.run(dir, "group revoke TICKET", &[ticket.trim()]).await;
    manual
        .run(dir, "group remove NODE --with subscriptions,uploads,invitees", &[&member.id().await.unwrap()])
        .await;
}

async fn recover(manual: &mut Manual, node: &mut Node, files: &str) {
    let backup = format!("{files}/backup");
    manual.run(node.data(), "backup FILE", &[&backup]).await;
    node.stop().await.unwrap();
    manual.run(&Path::new(files).join("restored"), "restore FILE", &[&backup]).await;
    manual.run(node.data(), "rebuild", &[]).await;
    fs::remove_dir_all(node.data().join("blobs")).unwrap();
    manual.run(node.data(), "new-disk", &[]).await;
}

struct Manual {
    not_run: BTreeSet<String>,
}

impl Manual {
    fn read() -> Self {
        let is_page =
            |file: &String| !file.trim_start_matches("docs/").contains('/') && file.ends_with(".md");
        let text: String = tracked().into_iter().filter(is_page).map(|file| read(&file)).collect();
        let code = text.lines().flat_map(|line| {
            line.split('`').skip(1).step_by(2).chain(line.starts_with("    ").then_some(line))
        });
        let commands = code.filter_map(|code| {
            let code = code.split(" #").next()?.trim();
            code.trim_start_matches("sudo ").trim_start_matches("target/release/").strip_prefix("horahora ")
        });
        let not_run: BTreeSet<_> =
            commands.filter(|line| !RUN_ELSEWHERE.contains(line)).map(str::to_owned).collect();
        assert!(not_run.len() > 20, "the manual's commands were not found: {not_run:?}");
        Self { not_run }
    }

    /// Runs a line with `values` for its words in capitals, and returns its output. Further values are appended.
    async fn run(&mut self, data_dir: &Path, line: &str, values: &[&str]) -> String {
        let (mut command, mut values) = (Command::new(binary().unwrap()), values.iter());
        command.arg("--data-dir").arg(data_dir).stdin(Stdio::null()).kill_on_drop(true);
        let (plain, quoted) = line.split_once(" \"").unwrap_or((line, ""));
        for word in plain.split(' ') {
            let is_placeholder = word.chars().all(|letter| letter.is_uppercase() || letter == '/');
            command.arg(if is_placeholder { *values.next().unwrap() } else { word });
        }
        let running = command.args(quoted.strip_suffix('"')).args(values).output();
        let output = tokio::time::timeout(deadline(), running).await.expect(line).unwrap();
        let [out, errors] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        assert!(output.status.success(), "horahora {line}: {out}{errors}");
        self.not_run.remove(line);
        out
    }
}
