//! Members that come and go: refused roles, the last admin, void admissions, and the verdicts and videos of former members.

use horahora_testnet::{
    chaos::clock,
    cluster::{Node, fixture},
    fixture::Fixture,
    ports::fixed_address,
};
use reqwest::StatusCode;
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group, request_in_group, set_copies, until_reports_agree},
    home_nodes::Clip,
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    terminal::in_terminal,
};

mod continuations;
mod departures;

async fn start(fixture: &Fixture, name: &str) -> Node {
    let address = fixed_address().unwrap();
    Node::at_with(fixture, &["--name", name, "--encoders", "0", "--listen", &address]).await.unwrap()
}

async fn three(fixture: &Fixture) -> [Node; 3] {
    [start(fixture, "attic").await, start(fixture, "barn").await, start(fixture, "cellar").await]
}

async fn group_path(node: &Node, group: &str) -> String {
    format!("/groups/{}", node.group(group).await.unwrap()["id"].as_str().unwrap())
}

async fn join(node: &Node, inviter: &Node, group: &str) {
    let ticket = inviter.cli_json(&["invite", group]).await.unwrap()["ticket"].take();
    node.cli_json(&["join", "--links=yes", ticket.as_str().unwrap()]).await.unwrap();
}

async fn until_group(node: &Node, group: &str, field: &str, value: Value) {
    let is_so = async || Ok(node.group(group).await?[field] == value);
    node.until(&format!("`{field}` of {group} is {value}"), is_so).await.unwrap();
}

async fn output(node: &Node, args: &[&str]) -> String {
    let output = node.cli(args).await.unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

async fn assert_pages_show(node: &Node, paths: &[&str], text: &str) {
    let admin = Browser::admin(node).await;
    for path in paths {
        let page = admin.get(path).await.html().await;
        assert!(page.contains(text), "{path} lacks {text:?}: {page}");
    }
}

#[tokio::test]
async fn impossible_roles_are_refused_and_the_last_admin_is_asked_before_it_leaves() {
    let fixture = fixture().await.unwrap();
    let nodes = [start(&fixture, "attic").await, start(&fixture, "barn").await];
    form_group(&nodes).await;
    let [attic, barn] = &nodes;
    let (path, id) = (group_path(attic, GROUP).await, barn.id().await.unwrap());
    assert_eq!(barn.cli_json(&["group", "leave"]).await.unwrap(), json!({}));
    until_group(attic, GROUP, "members", json!(1)).await;
    let refused =
        attic.post(&format!("/api/v1{path}/members/{id}"), &json!({ "role": "member" })).await.unwrap();
    assert_eq!(refused.status(), StatusCode::FORBIDDEN);
    assert!(refused.text().await.unwrap().contains("needs a new ticket"));
    join(barn, attic, GROUP).await;
    let refused = attic.cli_json(&["group", "role", &id, "admin"]).await.unwrap_err().to_string();
    assert!(refused.contains("can never be an admin"), "{refused}");

    let warning = "This node is the last admin of Keepers";
    assert!(output(attic, &["group", "leave", "--dry-run"]).await.contains(warning));
    assert_pages_show(attic, &[&path], warning).await;
    let unconfirmed = Browser::admin(attic).await.form(&format!("{path}/leave"), &[]).await;
    assert_eq!(unconfirmed.status(), StatusCode::CONFLICT);
    let asked = in_terminal(attic, "group leave", "").await;
    assert!(asked.contains(warning) && asked.contains("stays in the group"), "{asked}");
    let refused = output(attic, &["group", "leave"]).await;
    assert!(refused.contains(warning) && refused.contains("`--anyway`, or `--force`"), "{refused}");
    let refused = attic.post(&format!("/api/v1{path}/leave"), &json!({})).await.unwrap();
    assert_eq!(refused.json::<Value>().await.unwrap()["code"], "departure-unconfirmed");
    assert_eq!(attic.group(GROUP).await.unwrap()["role"], "admin");
    let left = attic.cli_json(&["group", "leave", "--anyway"]).await.unwrap();
    assert!(left["warning"].as_str().unwrap().contains(warning), "{left}");

    until_group(barn, GROUP, "members", json!(1)).await;
    let problem = "Keepers has no admin";
    for command in [&["doctor"][..], &["group", "list"]] {
        let text = output(barn, command).await;
        assert!(text.contains(problem) && text.contains("Takeover"), "{text}");
    }
    assert_pages_show(barn, &["/overview", "/friends"], problem).await;
}

#[tokio::test]
async fn a_return_as_a_follower_cannot_void_admissions() {
    let fixture = fixture().await.unwrap();
    let [mut attic, barn, cellar] = three(&fixture).await;
    attic.post("/api/v1/groups", &json!({ "name": GROUP, "private": true })).await.unwrap();
    join(&barn, &attic, GROUP).await;
    // Any member that is online could redeem the ticket.
    attic.stop().await.unwrap();
    join(&cellar, &barn, GROUP).await;
    attic.restart().await.unwrap();
    until_group(&attic, GROUP, "members", json!(3)).await;
    barn.cli_json(&["group", "leave"]).await.unwrap();
    until_group(&attic, GROUP, "members", json!(2)).await;
    let ticket = attic.cli_json(&["invite", GROUP, "--role", "follower"]).await.unwrap()["ticket"].take();
    let refused =
        barn.cli_json(&["join", "--links=yes", ticket.as_str().unwrap()]).await.unwrap_err().to_string();
    assert!(refused.contains("needs a ticket for members"), "{refused}");
    join(&barn, &attic, GROUP).await;
    until_group(&attic, GROUP, "members", json!(3)).await;
}

#[tokio::test]
async fn a_void_admission_is_shown_until_a_new_ticket_replaces_it() {
    let fixture = fixture().await.unwrap();
    let [mut attic, mut barn, cellar] = three(&fixture).await;
    let deputy = barn.id().await.unwrap();
    // Each group has the change that takes the deputy's right to admit, and the role that the newcomer then has.
    let groups: [(&str, &[&str], &str); 3] = [
        ("Public", &["role", &deputy, "member", "--group", "Public"], "follower"),
        ("Removed", &["remove", &deputy, "--force", "--group", "Removed"], "void"),
        ("Closed", &["policy", "Closed", "--members-invite", "no"], "void"),
    ];
    for (name, ..) in groups {
        attic.post("/api/v1/groups", &json!({ "name": name, "private": name != "Public" })).await.unwrap();
        join(&barn, &attic, name).await;
    }
    attic.cli_json(&["group", "role", &deputy, "admin", "--group", "Public"]).await.unwrap();
    until_group(&barn, "Public", "role", json!("admin")).await;
    barn.stop().await.unwrap();
    for (_, change, _) in groups {
        attic.cli_json(&[&["group"], change].concat()).await.unwrap();
    }
    attic.stop().await.unwrap();
    barn.restart().await.unwrap();
    for (name, ..) in groups {
        join(&cellar, &barn, name).await;
        assert_eq!(cellar.group(name).await.unwrap()["role"], "member");
    }
    attic.restart().await.unwrap();
    let address = json!({ "address": attic.address().await.unwrap() });
    cellar.post("/api/v1/nodes", &address).await.unwrap().error_for_status().unwrap();
    for (name, _, role) in groups {
        until_group(&cellar, name, "role", json!(role)).await;
        let text = output(&cellar, &["group", "members", name]).await;
        assert!(text.contains(&format!("to {name} is void")) && text.contains("new ticket"), "{text}");
    }
    assert!(output(&cellar, &["doctor"]).await.contains("Void admission"));
    assert_pages_show(&cellar, &["/overview", "/friends"], "Ask an admin of the group for a new ticket")
        .await;
    for (name, ..) in groups {
        join(&cellar, &attic, name).await;
        until_group(&cellar, name, "role", json!("member")).await;
    }
    assert!(!output(&cellar, &["doctor"]).await.contains("Void admission"));
}

#[tokio::test]
async fn a_removed_member_keeps_and_controls_the_videos_that_its_group_has_not_received() {
    let fixture = fixture().await.unwrap();
    let (mut attic, mut barn) = (start(&fixture, "attic").await, start(&fixture, "barn").await);
    let (groups, member) = (["Public", "Private"], barn.id().await.unwrap());
    for name in groups {
        attic.post("/api/v1/groups", &json!({ "name": name, "private": name == "Private" })).await.unwrap();
        join(&barn, &attic, name).await;
    }
    let received = Clip::import(&barn, &fixture, "Received", &["--group", "Public"]).await;
    received.until(&attic, "held", "whole").await;
    attic.stop().await.unwrap();
    let mut clips = Vec::new();
    for group in groups {
        let import = async |name: &str| {
            Clip::import(&barn, &fixture, &format!("{name}{group}"), &["--group", group]).await
        };
        clips.push([import("Taken").await, import("Deleted").await, import("Kept").await]);
    }
    barn.stop().await.unwrap();
    attic.restart().await.unwrap();
    for group in groups {
        attic.cli_json(&["group", "remove", &member, "--force", "--group", group]).await.unwrap();
    }
    barn.restart().await.unwrap();
    for (group, [taken, deleted, _]) in groups.iter().zip(&clips) {
        until_group(&barn, group, "role", json!("removed")).await;
        let text = output(&barn, &["audience", &taken.id, "--household"]).await;
        assert!(text.contains("no longer shares the video"), "{group}: {text}");
        barn.cli_json(&["delete", &deleted.id, "--yes", "--force"]).await.unwrap();
    }
    assert!(output(&barn, &["audience", &received.id, "--household"]).await.contains("could not unshare it"));

    barn.stop().await.unwrap();
    assert_eq!(barn.cli_json(&["rebuild"]).await.unwrap()["lost"], 0);
    barn.restart().await.unwrap();
    received.until(&barn, "visibility", "private").await;
    for [taken, _, kept] in &clips {
        taken.until(&barn, "held", "whole").await;
        kept.until(&barn, "held", "whole").await;
    }

    for (group, [taken, _, kept]) in groups.iter().zip(&clips) {
        attic.cli_json(&["group", "role", &member, "member", "--group", group]).await.unwrap();
        until_group(&barn, group, "role", json!("member")).await;
        kept.until(&attic, "held", "whole").await;
        assert!(output(&barn, &["audience", &taken.id]).await.contains("Only your household"), "{group}");
        assert_eq!(Browser::admin(&attic).await.get(&taken.path).await.status(), StatusCode::NOT_FOUND);
    }
    received.until(&attic, "visibility", "public").await;
    barn.cli_json(&["audience", &received.id, "--group", "Public"]).await.unwrap();
    let text = output(&barn, &["audience", &received.id, "--household"]).await;
    assert!(text.contains("Only your household") && text.contains("is unshared"), "{text}");
    // The admins govern a public group, so a deletion there waits for their consent.
    for line in ["barn deleted the last copy", "Deleted on purpose and not counted: 1 video"] {
        attic.until(line, async || Ok(output(&attic, &["safety"]).await.contains(line))).await.unwrap();
    }
}

#[tokio::test]
async fn verdicts_stay_or_lapse_only_by_an_answer() {
    let fixture = fixture().await.unwrap();
    let nodes = three(&fixture).await;
    form_group(&nodes).await;
    let [attic, barn, cellar] = &nodes;
    let visitor = Browser::visitor(attic);
    let status = async |id: &str| visitor.get(&format!("/api/v1/videos/niconico%3A{id}")).await.status();
    attic.cli_json(&["group", "policy", "--show", "always"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &[]), ("sm2", "Kettle Minor", &[])]).await;
    import_folder(attic, dir.path(), Some(GROUP)).await;
    let page = Browser::admin(attic).await.get(&group_path(attic, GROUP).await).await.html().await;
    assert!(!page.contains("keep_verdicts"), "no member has verdicts yet");
    for (node, id) in [(barn, "sm1"), (cellar, "sm2")] {
        let (command, video) = (["approve", "--fetched", "--group", GROUP], format!("niconico:{id}"));
        let waits = async || Ok(node.cli_json(&command).await?.to_string().contains(&video));
        node.until("the video waits for approval", waits).await.unwrap();
        node.cli_json(&[command.as_slice(), &[&video]].concat()).await.unwrap();
        attic.until("visitors see the video", async || Ok(status(id).await == StatusCode::OK)).await.unwrap();
    }
    assert_pages_show(attic, &[&group_path(attic, GROUP).await], "approved videos wait again").await;

    for node in [barn, cellar] {
        departures::assert_refused_without_an_answer(attic, &node.id().await.unwrap()).await;
    }
    assert_eq!([status("sm1").await, status("sm2").await], [StatusCode::OK; 2]);

    let asked = in_terminal(attic, "group role barn follower", "y").await;
    assert!(asked.contains("Role changed"), "{asked}");
    let removed = output(attic, &["group", "remove", "cellar", "--force", "--keep-verdicts", "no"]).await;
    assert!(removed.contains("Node removed"), "{removed}");
    let has_lapsed = async || Ok(status("sm2").await == StatusCode::FORBIDDEN);
    attic.until("the removed member's approval has lapsed", has_lapsed).await.unwrap();
    assert_eq!(status("sm1").await, StatusCode::OK, "the demoted member's approval stays");
}

#[tokio::test]
async fn a_holder_checks_the_video_of_an_absent_member_on_its_site() {
    const VIDEO: &str = "/api/v1/videos/fixtube%3Afxt1";
    const ABSENT_S: i64 = 73 * 3_600;
    let fixture = fixture().await.unwrap();
    let mut nodes = [start(&fixture, "attic").await, start(&fixture, "barn").await];
    clock::restart_with_own_clock(&mut nodes[0]).await.unwrap();
    form_group(&nodes).await;
    let [mut holder, mut author] = nodes;
    set_copies(&holder, 1).await;
    holder.cli_json(&["pause"]).await.unwrap();
    let request = request_in_group(&author, &format!("{}/fixtube/watch/fxt1", fixture.site())).await;
    author.settled(&request, &["done"]).await.unwrap();
    holder.cli_json(&["resume"]).await.unwrap();
    let is_stored = async || Ok(holder.get_as_admin(VIDEO).await?["held"] == "whole");
    holder.until("the member stores the video", is_stored).await.unwrap();
    author.stop().await.unwrap();
    let is_alone = async || Ok(holder.get_as_admin("/api/v1/node").await?["connected"] == 0);
    holder.until("the author is offline", is_alone).await.unwrap();
    fixture.set_error("fxt1", Some("removed"));
    clock::run_until(&[&holder], 0, ABSENT_S).await.unwrap();
    // A start plans the check for one of the next three days, and the second start finds it due.
    holder.stop().await.unwrap();
    holder.restart().await.unwrap();
    assert_pages_show(&holder, &["/watch/fixtube%3Afxt1"], "Gets new comments and details").await;
    holder.stop().await.unwrap();
    clock::set(holder.data(), 3 * ABSENT_S).unwrap();
    holder.restart().await.unwrap();
    let is_gone = async || Ok(!holder.get_as_admin(VIDEO).await?["gone_at"].is_null());
    holder.until("the video is marked as gone", is_gone).await.unwrap();
}

#[tokio::test]
async fn one_holder_checks_the_video_of_a_former_member_on_its_site() {
    const VIDEO: &str = "/api/v1/videos/fixtube%3Afxt1";
    let fixture = fixture().await.unwrap();
    let nodes = three(&fixture).await;
    form_group(&nodes).await;
    let [attic, mut author, cellar] = nodes;
    let mut holders = [attic, cellar];
    set_copies(&holders[0], 2).await;
    for holder in &holders {
        holder.cli_json(&["pause"]).await.unwrap();
    }
    let request = request_in_group(&author, &format!("{}/fixtube/watch/fxt1", fixture.site())).await;
    author.settled(&request, &["done"]).await.unwrap();
    let check = async |node: &Node| node.post(&format!("{VIDEO}/look"), &json!({})).await.unwrap().status();
    for holder in &holders {
        holder.cli_json(&["resume"]).await.unwrap();
    }
    for holder in &holders {
        let is_stored = async || Ok(holder.get_as_admin(VIDEO).await?["held"] == "whole");
        holder.until("the member stores the video", is_stored).await.unwrap();
        assert_eq!(check(holder).await, StatusCode::CONFLICT, "its author is still a member");
    }
    until_reports_agree(&holders[0], &holders[1], GROUP).await;
    fixture.set_error("fxt1", Some("removed"));
    author.cli_json(&["group", "leave", "--force"]).await.unwrap();
    for holder in &holders {
        until_group(holder, GROUP, "members", json!(2)).await;
    }
    author.stop().await.unwrap();
    // A start saves the minute until the next search for due checks.
    for holder in &mut holders {
        holder.stop().await.unwrap();
        holder.restart().await.unwrap();
    }
    let until_gone = async |is_gone: bool| {
        for holder in &holders {
            let is_so = async || Ok(holder.get_as_admin(VIDEO).await?["gone_at"].is_null() != is_gone);
            holder.until("the member has the video's state on its site", is_so).await.unwrap();
        }
    };
    until_gone(true).await;
    let others: Vec<_> =
        holders.iter().filter(|holder| !holder.log().contains("look/fixtube:fxt1")).collect();
    let [other] = others[..] else { panic!("{} of two holders have not checked the video", others.len()) };

    fixture.set_error("fxt1", None);
    assert_pages_show(other, &["/watch/fixtube%3Afxt1"], "Gets new comments and details").await;
    assert_eq!(check(other).await, StatusCode::ACCEPTED);
    until_gone(false).await;
}
