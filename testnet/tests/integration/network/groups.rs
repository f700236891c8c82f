//! Groups: tickets, roles, rules, access of outsiders, restored backups and malicious members.

use horahora_testnet::{
    cluster::{Node, fixture},
    ports::fixed_address,
};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    html::{Html, ReadHtml},
};

const SM9_URL: &str = "https://www.nicovideo.jp/watch/sm9";

async fn named(name: &str) -> Node {
    Node::start(&["--name", name]).await.unwrap()
}

/// Roles of a group's members by name, as shown by a node.
async fn roles(node: &Node, group: &str) -> Vec<(String, String)> {
    let Ok(members) = node.cli_json(&["group", "members", group]).await else { return Vec::new() };
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let mut all: Vec<_> =
        members.as_array().unwrap().iter().map(|m| (text(&m["name"]), text(&m["role"]))).collect();
    all.sort();
    all
}

async fn until_roles(node: &Node, group: &str, wanted: &[(&str, &str)]) {
    let wanted: Vec<_> = wanted.iter().map(|(name, role)| ((*name).to_owned(), (*role).to_owned())).collect();
    let what = format!("the members are {wanted:?}");
    let reached = node.until(&what, async || Ok(roles(node, group).await == wanted)).await;
    if reached.is_err() {
        panic!("{wanted:?} is {:?}\n{}", roles(node, group).await, node.log());
    }
}

async fn until_alike(nodes: &[&Node], group: &str) {
    let digest = async |node: &Node| anyhow::Ok(node.group(group).await?["state_digest"].clone());
    let alike = async || {
        let first = digest(nodes[0]).await?;
        for node in &nodes[1..] {
            if digest(node).await? != first {
                return Ok(false);
            }
        }
        Ok(true)
    };
    nodes[0].until("all nodes have the same state", alike).await.unwrap();
}

async fn ticket(node: &Node, more: &[&str]) -> String {
    let response = node.cli_json(&[&["invite"], more].concat()).await.unwrap();
    response["ticket"].as_str().unwrap().to_owned()
}

async fn joins(node: &Node, ticket: &str) {
    node.cli_json(&["join", "--links=yes", ticket]).await.unwrap();
}

#[tokio::test]
async fn nodes_join_with_tickets_and_admins_manage_the_members() {
    let (a, b, c) = (named("ada").await, named("bob").await, named("cyd").await);
    let made = a.cli_json(&["group", "create", "Keepers", "--public", "--copies", "0"]).await.unwrap();
    assert!(made["id"].as_str().unwrap().starts_with("bafyr4i"), "{made}");
    a.cli_json(&["group", "policy", "--members-invite", "yes"]).await.unwrap();
    joins(&b, &ticket(&a, &[]).await).await;
    // Admitted members can invite others. All of them find each other with only the information in the tickets.
    joins(&c, &ticket(&b, &[]).await).await;
    let all = [("ada", "admin"), ("bob", "member"), ("cyd", "member")];
    for node in [&a, &b, &c] {
        until_roles(node, "Keepers", &all).await;
    }
    until_alike(&[&a, &b, &c], "Keepers").await;
    let members =
        a.get_as_admin(&format!("/api/v1/groups/{}/members", made["id"].as_str().unwrap())).await.unwrap();
    let here = members.as_array().unwrap().iter().find(|member| member["name"] == "ada").unwrap();
    assert!(here["free"].as_u64().unwrap() > 0 && here["head"].as_u64().unwrap() > 0, "{here}");

    // A new admin, a changed policy, and a removed member.
    let (b_id, c_id) = (b.id().await.unwrap(), c.id().await.unwrap());
    a.cli_json(&["group", "role", &b_id, "admin"]).await.unwrap();
    until_roles(&b, "Keepers", &[("ada", "admin"), ("bob", "admin"), ("cyd", "member")]).await;
    b.cli_json(&["group", "policy", "--members-invite", "no"]).await.unwrap();
    c.until("the policy is known", async || {
        Ok(c.cli_json(&["group", "policy"]).await?["members_invite"] == false)
    })
    .await
    .unwrap();
    let refused = c.cli_json(&["invite"]).await.unwrap_err().to_string();
    assert!(refused.contains("may not invite"), "{refused}");
    let refused = c.cli_json(&["group", "remove", &b_id]).await.unwrap_err().to_string();
    assert!(refused.contains("admin"), "{refused}");
    let refused = b.cli_json(&["group", "remove", &a.id().await.unwrap()]).await.unwrap_err().to_string();
    assert!(refused.contains("closer"), "{refused}");
    b.cli_json(&["group", "remove", &c_id]).await.unwrap();
    for node in [&a, &b] {
        until_roles(node, "Keepers", &[("ada", "admin"), ("bob", "admin")]).await;
    }
    c.until("the removed node knows it", async || Ok(c.group("Keepers").await?["role"] == "removed"))
        .await
        .unwrap();
    let refused = c.post("/api/v1/requests", &json!({ "url": SM9_URL, "group": made["id"] })).await.unwrap();
    assert_eq!(refused.status(), 403);
    assert_eq!(refused.json::<Value>().await.unwrap()["code"], "not-a-member");
    // Every member can leave. To return, it needs another ticket.
    b.cli_json(&["group", "leave", "Keepers"]).await.unwrap();
    until_roles(&a, "Keepers", &[("ada", "admin")]).await;
    joins(&b, &ticket(&a, &[]).await).await;
    // An admin that left returns as an ordinary member.
    until_roles(&a, "Keepers", &[("ada", "admin"), ("bob", "member")]).await;
    until_alike(&[&a, &b], "Keepers").await;
}

#[tokio::test]
async fn invalid_tickets_are_refused_with_a_reason() {
    let (a, b, c) = (named("ada").await, named("bob").await, named("cyd").await);
    a.cli_json(&["group", "create", "Keepers", "--public", "--copies", "0"]).await.unwrap();
    let once = ticket(&a, &[]).await;
    joins(&b, &once).await;
    let refusal = async |node: &Node, ticket: &str| {
        let response = node.post("/api/v1/groups/join", &json!({ "ticket": ticket })).await.unwrap();
        let (status, body): (_, Value) = (response.status(), response.json().await.unwrap());
        assert!(body["message"].as_str().unwrap_or_default().len() > 20, "{body}\n{}", node.log());
        (status.as_u16(), body["code"].as_str().unwrap().to_owned())
    };
    assert_eq!(refusal(&c, &once).await, (409, "ticket-refused".to_owned()), "used up");
    let preview = c.post("/api/v1/groups/preview", &json!({ "ticket": once })).await.unwrap();
    assert_eq!(preview.json::<Value>().await.unwrap()["declined"], true);
    let form = [("ticket", once.as_str()), ("preview", "yes")];
    let page = Browser::admin(&c).await.form("/groups/join", &form).await.html().await;
    assert!(page.contains("has declined this ticket") && !page.contains("encrypted-consent"), "{page}");
    let soon = a.cli_json(&["invite", "--expires", "1s"]).await.unwrap();
    let expires = soon["expires_at"].as_u64().unwrap();
    a.until("the ticket has expired", async || Ok(horahora_system::clock::now().0 > expires)).await.unwrap();
    let soon = soon["ticket"].as_str().unwrap();
    assert_eq!(refusal(&c, soon).await, (409, "ticket-expired".to_owned()));
    assert_eq!(refusal(&c, "hello").await, (400, "bad-ticket".to_owned()));
    let mut broken = ticket(&a, &[]).await;
    let last = broken.pop().unwrap();
    assert_eq!(refusal(&c, &broken).await, (400, "bad-ticket".to_owned()), "one letter short");
    broken.push(if last == '2' { '3' } else { '2' });
    assert_eq!(refusal(&c, &broken).await, (400, "bad-ticket".to_owned()), "one letter changed");
    // A follower reads the group, and cannot write.
    joins(&c, &ticket(&a, &["--role", "follower"]).await).await;
    until_roles(&a, "Keepers", &[("ada", "admin"), ("bob", "member"), ("cyd", "follower")]).await;
    let group = a.group("Keepers").await.unwrap()["id"].clone();
    let refused = c.post("/api/v1/requests", &json!({ "url": SM9_URL, "group": group })).await.unwrap();
    assert_eq!(refused.status(), 403);
    let refused = c.cli_json(&["invite", "--group", "Keepers"]).await.unwrap_err().to_string();
    assert!(refused.contains("may not invite"), "{refused}");
}

#[tokio::test]
async fn ticket_is_redeemed_when_its_issuer_is_online_again() {
    let listen = fixed_address().unwrap();
    let mut a = Node::start(&["--name", "ada", "--listen", &listen]).await.unwrap();
    let mut b = named("bob").await;
    a.cli_json(&["group", "create", "Keepers", "--public", "--copies", "0"]).await.unwrap();
    let ticket = ticket(&a, &[]).await;
    a.stop().await.unwrap();
    let waits = b.post("/api/v1/groups/join", &json!({ "ticket": ticket })).await.unwrap();
    assert_eq!(waits.status(), 202);
    assert_eq!(waits.json::<Value>().await.unwrap()["state"], "waiting");
    b.kill().await.unwrap();
    b.restart().await.unwrap();
    a.restart().await.unwrap();
    until_roles(&b, "Keepers", &[("ada", "admin"), ("bob", "member")]).await;
    let enabled = async || b.get_as_admin("/api/v1/encrypted-copies").await.unwrap()["enabled"].take();
    assert!(enabled().await.is_null(), "a public group leaves encrypted copies undecided");

    a.cli_json(&["group", "create", "Friends", "--private"]).await.unwrap();
    let private = a.cli_json(&["invite", "--group", "Friends"]).await.unwrap()["ticket"].take();
    a.stop().await.unwrap();
    assert_eq!(b.post("/api/v1/groups/join", &json!({ "ticket": private })).await.unwrap().status(), 202);
    a.restart().await.unwrap();
    b.until("a private group turns encrypted copies on", async || Ok(enabled().await == true)).await.unwrap();
}

#[tokio::test]
async fn video_and_its_holders_are_visible_only_in_the_groups_that_requested_it() {
    let fixture = fixture().await.unwrap();
    let a = Node::at(&fixture).await.unwrap();
    let b = named("bob").await;
    let group =
        a.cli_json(&["group", "create", "Keepers", "--private", "--copies", "0"]).await.unwrap()["id"]
            .clone();
    let form = Browser::admin(&a).await.get("/add").await.html().await;
    let proposed = format!("<option value=\"{}\" selected>Friends: Keepers", group.as_str().unwrap());
    assert!(form.contains(&proposed), "who made a group archives with it: {form}");
    let request = a.post("/api/v1/requests", &json!({ "url": SM9_URL, "group": group })).await.unwrap();
    assert_eq!(request.status(), 202);
    let request: Value = request.json().await.unwrap();
    // A later revision would make the member's copy partial for a moment.
    a.settled(request["id"].as_str().unwrap(), &["done"]).await.unwrap();
    horahora_testnet::stored::until_idle(&a).await.unwrap();
    let path = "/api/v1/videos/niconico%3Asm9";
    let made = a.get_as_admin(path).await.unwrap();
    joins(&b, &ticket(&a, &[]).await).await;
    b.until("the member sees the last revision", async || {
        let seen = b.get_as_admin(path).await?;
        Ok(seen["manifest"] == made["manifest"] && seen["state"] == "done")
    })
    .await
    .unwrap();
    let video = b.get_as_admin(path).await.unwrap();
    assert_eq!(video["groups"], json!([group]));
    let kept = b.cli_json(&["keep", "niconico:sm9", "--wait"]).await.unwrap();
    assert_eq!(kept["held"], "whole", "{}", b.log());
    let user = b.cli_json(&["why", "--ask", "niconico:sm9"]).await.unwrap();
    let mut holders: Vec<_> = user
        .as_array()
        .unwrap()
        .iter()
        .map(|holder| (holder["node"].as_str().unwrap().to_owned(), holder["copies"].clone()))
        .collect();
    holders.sort_by(|one, other| one.0.cmp(&other.0));
    let mut wanted = vec![(a.id().await.unwrap(), json!("whole")), (b.id().await.unwrap(), json!("whole"))];
    wanted.sort_by(|one, other| one.0.cmp(&other.0));
    assert_eq!(holders, wanted);
    let holds = |nodes: Value| nodes["items"][0]["holds"]["videos"].clone();
    a.until("a knows the copies of b in all groups", async || {
        Ok(holds(a.get_as_admin("/api/v1/nodes").await?) == 1)
    })
    .await
    .unwrap();
    // Visitors without a login cannot see the group.
    for node in [&a, &b] {
        for path in [path, "/watch/niconico%3Asm9"] {
            assert_eq!(node.http_request(Method::GET, path).send().await.unwrap().status(), 404, "{path}");
        }
        let shown = node.get("/api/v1/videos").await.unwrap();
        assert_eq!(shown["items"], json!([]), "{shown}");
        // The `next` value of a page must not reveal the ID of a hidden request or video.
        let result = node.get("/api/v1/requests?limit=1").await.unwrap();
        assert_eq!((&result["items"], &result["next"]), (&json!([]), &Value::Null), "{result}");
        let creator = format!("/api/v1/creators/niconico/{}", video["creator_id"].as_str().unwrap());
        for path in [format!("{creator}?limit=1"), format!("{creator}?after=00")] {
            assert_eq!(node.http_request(Method::GET, &path).send().await.unwrap().status(), 404, "{path}");
            assert_eq!(node.get_as_admin(&path).await.unwrap()["items"][0]["id"], "niconico:sm9", "{path}");
        }
        // The other members are also hidden.
        let nodes = node.get("/api/v1/nodes").await.unwrap();
        assert_eq!(nodes["items"], json!([]), "{nodes}");
        assert!(node.get_as_admin("/api/v1/nodes").await.unwrap()["items"][0]["address"].is_string());
        let groups = node.get("/api/v1/groups").await.unwrap();
        assert!(groups.as_array().unwrap().iter().all(|group| group["private"] == false), "{groups}");
        let manifest = video["manifest"].as_str().unwrap();
        let paths = [
            format!("/media/{manifest}/manifest.mpd"),
            format!("/media/{manifest}/original/0"),
            format!("/blobs/{manifest}"),
            format!("/api/v1/groups/{}/members", group.as_str().unwrap()),
            format!("/api/v1/requests/{}", request["id"].as_str().unwrap()),
        ];
        // A letter in a URL can also be written as its percent code.
        let written = paths.each_ref().map(|path| path.replace("/baf", "/%62af"));
        assert!(written.iter().all(|path| path.contains("%62")), "{written:?}");
        for path in paths.into_iter().chain(written) {
            let response = node.http_request(Method::GET, &path).send().await.unwrap();
            assert_eq!(response.status(), 404, "{path}");
            let own = node.http_request(Method::GET, &path).bearer_auth(node.token()).send().await.unwrap();
            assert_eq!(own.status(), 200, "{path}");
            let cached = own.headers()["cache-control"].to_str().unwrap().to_owned();
            assert!(!cached.contains("public"), "{path}: {cached}");
        }
        let page = Html::new(node.bytes("/").await.unwrap());
        assert!(!page.contains("sm9"), "{page}");
    }
    // After a second request in the public group, everyone can see the video. It is not downloaded again.
    let groups = a.get("/api/v1/groups").await.unwrap();
    let public =
        groups.as_array().unwrap().iter().find(|group| group["role"] == "admin").unwrap()["id"].clone();
    let result = a.post("/api/v1/requests", &json!({ "url": SM9_URL, "group": public })).await.unwrap();
    let result = result.json::<Value>().await.unwrap()["id"].as_str().unwrap().to_owned();
    a.settled(&result, &["done"]).await.unwrap();
    a.until("every node lists the video", async || {
        Ok(a.http_request(Method::GET, path).send().await?.status() == 200)
    })
    .await
    .unwrap();
    assert_eq!(fixture.served("sm9"), 1);
}

#[tokio::test]
async fn node_restored_from_a_backup_does_not_fork_its_feed() {
    let listen = fixed_address().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let (data, backup) = (dir.path().join("data"), dir.path().join("backup"));
    let options = ["--name", "ada", "--listen", &listen];
    let mut a = Node::start_in(&data, &options).await.unwrap();
    a.cli_json(&["group", "create", "Keepers", "--public", "--copies", "0"]).await.unwrap();
    let b = named("bob").await;
    joins(&b, &ticket(&a, &[]).await).await;
    a.stop().await.unwrap();
    copy(&data, &backup);
    a.restart().await.unwrap();
    // These entries are newer than the backup.
    a.cli_json(&["group", "policy", "--members-invite", "yes"]).await.unwrap();
    until_alike(&[&a, &b], "Keepers").await;
    a.stop().await.unwrap();
    std::fs::remove_dir_all(&data).unwrap();
    copy(&backup, &data);
    a.restart().await.unwrap();
    // Without a new incarnation, the first new entry would create a conflicting history.
    let c = named("cyd").await;
    joins(&c, &ticket(&a, &[]).await).await;
    let all = [("ada", "admin"), ("bob", "member"), ("cyd", "member")];
    for node in [&a, &b, &c] {
        until_roles(node, "Keepers", &all).await;
        let policy = async || Ok(node.cli_json(&["group", "policy"]).await?["members_invite"] == true);
        node.until("entries from before the restore stay valid", policy).await.unwrap();
    }
    until_alike(&[&a, &b, &c], "Keepers").await;
    let members = b.cli_json(&["group", "members", "Keepers"]).await.unwrap();
    assert!(members.as_array().unwrap().iter().all(|member| member["forked"] == false), "{members}");
    assert_eq!(b.get("/api/v1/nodes").await.unwrap()["refusals"]["two-stories"], 0);
    let verified = a.cli_json(&["doctor", "--verify"]).await.unwrap();
    assert_eq!(verified["problems"], json!([]), "{verified}");
}

fn copy(from: &std::path::Path, to: &std::path::Path) {
    let done = std::process::Command::new("cp").arg("-a").arg(from).arg(to).status().unwrap();
    assert!(done.success());
}
