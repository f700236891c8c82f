//! Admins govern a public group: their decisions apply on all members, and members change only their own requests.

use std::fs;

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    ports::fixed_address,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group, request_in_group},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    sites::{node_with_niconico_settings, tag_url},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";
const TAKEN_DOWN: StatusCode = StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS;

/// Starts a node that can download from the fixture. It keeps its address after a restart.
async fn named(fixture: &Fixture, name: &str) -> Node {
    Node::at_with(fixture, &["--name", name, "--listen", &fixed_address().unwrap()]).await.unwrap()
}

async fn ticket(node: &Node, group: &str) -> String {
    let made = node.cli_json(&["invite", "--group", group]).await.unwrap();
    made["ticket"].as_str().unwrap().to_owned()
}

async fn join(node: &Node, inviter: &Node, group: &str) {
    node.cli_json(&["join", "--links=yes", &ticket(inviter, group).await]).await.unwrap();
}

/// A new public group of the admin attic and these members.
async fn community<const N: usize>(fixture: &Fixture, names: [&str; N]) -> (Node, [Node; N]) {
    let (admin, mut members) = (named(fixture, "attic").await, Vec::new());
    admin.cli_json(&["group", "create", GROUP, "--public"]).await.unwrap();
    for name in names {
        let member = named(fixture, name).await;
        join(&member, &admin, GROUP).await;
        members.push(member);
    }
    (admin, members.try_into().unwrap_or_else(|_| panic!("one node for each name")))
}

async fn group_id(node: &Node) -> String {
    node.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned()
}

async fn until_visitors_get(node: &Node, path: &str, wanted: StatusCode) {
    let answers = async || Ok(Browser::visitor(node).get(path).await.status() == wanted);
    node.until(&format!("{path} answers {wanted}"), answers).await.unwrap();
}

async fn until_policy(node: &Node, pointer: &str, wanted: bool) {
    let has = async || {
        Ok(node.cli_json(&["group", "policy", GROUP]).await?.pointer(pointer) == Some(&json!(wanted)))
    };
    node.until(&format!("{pointer} is {wanted}"), has).await.unwrap();
}

async fn until_field(node: &Node, path: &str, field: &str, wanted: &str) {
    let has = async || Ok(node.get_as_admin(path).await.is_ok_and(|row| row[field] == wanted));
    node.until(&format!("{field} of {path} is {wanted}"), has).await.unwrap();
}

async fn decide(node: &Node, action: &str, tell: bool) {
    let body = json!({ "kind": "video", "id": "niconico:sm1", "action": action, "reason": "a letter", "tell": tell });
    assert_eq!(node.post("/api/v1/measures", &body).await.unwrap().status(), StatusCode::NO_CONTENT);
}

async fn import_video(node: &Node, title: &str, group: &str) {
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", title, &["YTPMV"])]).await;
    import_folder(node, dir.path(), Some(group)).await;
}

async fn set_stand(node: &Node, request: &str, stand: &str) -> StatusCode {
    node.post(request, &json!({ "stand": stand })).await.unwrap().status()
}

#[tokio::test]
async fn takedown_applies_on_all_members_until_an_admin_lifts_it() {
    let fixture = fixture().await.unwrap();
    let (mut attic, [mut barn, cellar]) = community(&fixture, ["barn", "cellar"]).await;
    import_video(&barn, "Kettle", GROUP).await;
    for node in [&attic, &barn, &cellar] {
        until_field(node, VIDEO, "title", "Kettle").await;
        until_field(node, VIDEO, "state", "done").await;
    }
    // The takedown of a member stays on its node.
    decide(&cellar, "take-down", true).await;
    let list = format!("/api/v1/measures/lists/{}", cellar.id().await.unwrap());
    let has_arrived = async || Ok(attic.get_as_admin(&list).await?.to_string().contains("a letter"));
    attic.until("the member's takedown has arrived", has_arrived).await.unwrap();
    assert_eq!(Browser::visitor(&attic).get(VIDEO).await.status(), StatusCode::OK);
    decide(&cellar, "lift", true).await;

    let moderator = Browser::invited(&attic, "mod", "moderator").await;
    let page = moderator.get("/watch/niconico%3Asm1").await.html().await;
    assert!(page.contains("Also apply on the members of Keepers"), "{page}");
    moderator
        .form("/watch/niconico%3Asm1/hide", &[("do", "take-down"), ("reason", "a letter"), ("tell", "1")])
        .await;
    for node in [&barn, &cellar] {
        until_visitors_get(node, VIDEO, TAKEN_DOWN).await;
    }
    let is_not_counted = async || {
        let safety = cellar.get_as_admin("/api/v1/safety").await?;
        Ok(safety["states"].as_array().is_some_and(|states| states.iter().all(|state| state["videos"] == 0)))
    };
    cellar.until("the video does not count as lost", is_not_counted).await.unwrap();
    // Entries of other nodes apply before they are on the disk. A verification syncs the database.
    barn.post("/api/v1/verify", &json!({})).await.unwrap().error_for_status().unwrap();
    barn.restart().await.unwrap();
    let overview = async |node: &Node| Browser::admin(node).await.get("/overview").await.html().await;
    let notice = "blocks by the admins of Keepers: 1";
    let page = overview(&barn).await;
    assert!(page.contains(notice) && page.contains("They apply on this node"), "{page}");
    assert!(!overview(&attic).await.contains(notice));
    let page = Browser::visitor(&barn).get("/watch/niconico%3Asm1").await.html().await;
    assert!(page.contains("Blocked by the admins of Keepers: a letter"), "{page}");

    cellar.cli_json(&["group", "policy", GROUP, "--apply-takedowns", "no"]).await.unwrap();
    assert_eq!(Browser::visitor(&cellar).get(VIDEO).await.status(), StatusCode::OK);
    let page = overview(&cellar).await;
    assert!(page.contains(notice) && page.contains("They do not apply on this node"), "{page}");

    // Another admin lifts it, also on the node that decided it. The only copy is intact.
    attic.cli_json(&["group", "role", "barn", "admin"]).await.unwrap();
    let is_admin = async || Ok(barn.group(GROUP).await?["role"] == "admin");
    barn.until("the member is an admin", is_admin).await.unwrap();
    decide(&barn, "lift", false).await;
    until_visitors_get(&attic, VIDEO, StatusCode::OK).await;
    assert!(!overview(&barn).await.contains(notice));
    attic.stop().await.unwrap();
    assert!(barn.play_through(&barn.get_as_admin(VIDEO).await.unwrap()).await.unwrap() > 0);
}

#[tokio::test]
async fn takedown_spares_the_capture_of_another_group() {
    let fixture = fixture().await.unwrap();
    let (attic, [barn]) = community(&fixture, ["barn"]).await;
    barn.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    import_video(&barn, "Our kettle", "Family").await;
    import_video(&attic, "Kettle", GROUP).await;
    // The member may list the import in progress, while its own capture is the only one with a manifest.
    let public = barn.lists(&attic.get_as_admin(VIDEO).await.unwrap()).await.unwrap()["manifest"].take();

    decide(&attic, "take-down", true).await;
    until_visitors_get(&barn, VIDEO, StatusCode::NOT_FOUND).await;
    until_field(&barn, VIDEO, "title", "Our kettle").await;
    let viewer = Browser::invited(&barn, "kim", "viewer").await;
    let mpd = |manifest: &Value| format!("/media/{}/manifest.mpd", manifest.as_str().unwrap());
    let own = barn.get_as_admin(VIDEO).await.unwrap()["manifest"].take();
    assert_eq!(viewer.get(&mpd(&own)).await.status(), StatusCode::OK);
    assert_eq!(viewer.get(&mpd(&public)).await.status(), StatusCode::NOT_FOUND);

    // A follower that first reads the group during the takedown must get the video after the lift.
    let follower = named(&fixture, "cellar").await;
    let link = attic.cli_json(&["group", "link", GROUP]).await.unwrap()["link"].take();
    follower.cli_json(&["group", "follow", link.as_str().unwrap()]).await.unwrap();
    until_visitors_get(&follower, VIDEO, TAKEN_DOWN).await;

    decide(&attic, "lift", true).await;
    until_visitors_get(&follower, VIDEO, StatusCode::OK).await;
    until_visitors_get(&barn, &mpd(&public), StatusCode::OK).await;
    until_visitors_get(&barn, VIDEO, StatusCode::OK).await;
}

#[tokio::test]
async fn taken_down_copy_counts_in_the_budget_and_keeps_no_member_in_the_group() {
    let fixture = fixture().await.unwrap();
    let (attic, [barn]) = community(&fixture, ["barn"]).await;
    attic.cli_json(&["group", "budget", GROUP, "--set", "0"]).await.unwrap();
    import_video(&barn, "Kettle", GROUP).await;
    until_field(&attic, VIDEO, "state", "done").await;
    decide(&attic, "take-down", true).await;
    let is_named = async || {
        let space = barn.cli_json(&["group", "budget", GROUP]).await?;
        Ok(space["used"].as_u64() > Some(0) && space["taken_down"] == space["used"])
    };
    barn.until("the budget names the copy", is_named).await.unwrap();
    let page = Browser::admin(&barn).await.get(&group_page(&barn).await).await.html().await;
    assert!(page.contains("They stay until you delete them."), "{page}");

    barn.cli_json(&["group", "policy", GROUP, "--apply-takedowns", "no"]).await.unwrap();
    barn.cli_json(&["group", "leave", GROUP]).await.unwrap();
    assert_ne!(barn.group(GROUP).await.unwrap_or_default()["role"], "member");
    assert_eq!(barn.get_as_admin(VIDEO).await.unwrap()["held"], "whole");
}

#[tokio::test]
async fn member_cannot_overrule_the_verdict_of_an_admin() {
    let fixture = fixture().await.unwrap();
    let start =
        async || node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let ((admin, _first), (member, _second)) = (start().await, start().await);
    admin.cli_json(&["group", "create", GROUP, "--public"]).await.unwrap();
    admin.cli_json(&["group", "policy", GROUP, "--approve", "always"]).await.unwrap();
    admin.cli_json(&["approve", "--group", GROUP, "--tag", "音MAD", "--refuse"]).await.unwrap();
    join(&member, &admin, GROUP).await;
    // Only sm30002 has the tag.
    request_in_group(&member, &tag_url("GOVERN_2")).await;
    let [free, rejected] = [30_001, 30_002].map(|number| format!("/api/v1/videos/niconico%3Asm{number}"));
    until_field(&member, &rejected, "code", "disapproved").await;
    member.cli_json(&["approve", "--group", GROUP, "--tag", "音MAD"]).await.unwrap();
    member.cli_json(&["approve", "--group", GROUP, "niconico:sm30002", "niconico:sm30001"]).await.unwrap();
    for node in [&admin, &member] {
        until_field(node, &free, "state", "done").await;
        until_field(node, &rejected, "reason", "An admin of the group rejected this video.").await;
    }
    assert_eq!(fixture.served("sm30002"), 0);

    // Once the group needs no approvals, a member's earlier rejection stands until an admin lifts it, and a new one is refused.
    let reject = ["approve", "--group", GROUP, "--refuse", "--creator", "niconico/4243"];
    member.cli_json(&reject).await.unwrap();
    request_in_group(&admin, &tag_url("GOVERN_3")).await;
    let of_creator = "/api/v1/videos/niconico%3Asm30003";
    until_field(&admin, of_creator, "code", "disapproved").await;
    admin.cli_json(&["group", "policy", GROUP, "--approve", "never"]).await.unwrap();
    let has_rules = async || Ok(member.cli_json(&["group", "policy", GROUP]).await?["approve"] == "never");
    member.until("the rules have arrived", has_rules).await.unwrap();
    assert_eq!(admin.get_as_admin(of_creator).await.unwrap()["code"], "disapproved");
    admin.cli_json(&["approve", "--group", GROUP, "--open", "--creator", "niconico/4243"]).await.unwrap();
    for node in [&admin, &member] {
        until_field(node, of_creator, "state", "done").await;
    }
    let is_refused = async || {
        Ok(member.cli_json(&reject).await.is_err_and(|error| error.to_string().contains("only its admins")))
    };
    member.until("the member's rejection is refused", is_refused).await.unwrap();
}

#[tokio::test]
async fn members_change_only_their_own_requests_in_any_order_of_entries() {
    let fixture = fixture().await.unwrap();
    let mut nodes = [named(&fixture, "attic").await, named(&fixture, "barn").await];
    form_group(&nodes).await;
    let [attic, barn] = &mut nodes;
    let mut requests = Vec::new();
    for (node, creator) in [(&*attic, "t_1"), (&*attic, "t_2"), (&*barn, "t_3")] {
        let id = request_in_group(node, &format!("{}/fixtube/user/{creator}", fixture.site())).await;
        requests.push(format!("/api/v1/requests/{id}"));
        for node in [&*attic, &*barn] {
            until_field(node, &requests[requests.len() - 1], "stand", "active").await;
        }
    }
    let [earlier, contested, own] = &requests[..] else { panic!("three requests") };
    assert_eq!(set_stand(barn, earlier, "paused").await, StatusCode::OK);
    until_field(attic, earlier, "stand", "paused").await;
    assert!(attic.log().contains("another member changed a download of this node"));

    // The member removes a request before the charter reaches it.
    barn.stop().await.unwrap();
    let path = format!("/groups/{}/charter", group_id(attic).await);
    Browser::admin(attic).await.form(&path, &[("admins_decide", "true")]).await;
    attic.stop().await.unwrap();
    barn.restart().await.unwrap();
    assert!(
        barn.http_request(Method::DELETE, contested)
            .bearer_auth(barn.token())
            .send()
            .await
            .unwrap()
            .status()
            .is_success()
    );
    attic.restart().await.unwrap();
    until_policy(barn, "/charter/admins_decide", true).await;
    until_field(barn, contested, "stand", "active").await;

    assert_eq!(set_stand(barn, contested, "paused").await, StatusCode::FORBIDDEN);
    assert!(barn.cli_json(&["invite", "--group", GROUP]).await.is_err(), "only admins invite");
    assert!(barn.cli_json(&["group", "policy", GROUP, "--admins-decide", "no"]).await.is_err());
    assert_eq!(set_stand(barn, own, "paused").await, StatusCode::OK);
    let late = named(&fixture, "cellar").await;
    join(&late, attic, GROUP).await;
    for node in [&*attic, &*barn, &late] {
        for (request, stand) in [(own, "paused"), (earlier, "paused"), (contested, "active")] {
            until_field(node, request, "stand", stand).await;
        }
    }
    assert_eq!(set_stand(attic, own, "active").await, StatusCode::OK);
    until_field(barn, own, "stand", "active").await;

    // The first requester cannot end a download that another member also wants.
    request_in_group(attic, &format!("{}/fixtube/user/t_3", fixture.site())).await;
    let is_shared = async || Ok(barn.get_as_admin(own).await?["subscribers"] == 2);
    barn.until("the member knows of the other subscriber", is_shared).await.unwrap();
    assert_eq!(set_stand(barn, own, "paused").await, StatusCode::FORBIDDEN);
}

#[tokio::test]
async fn revoked_tickets_and_those_of_removed_members_are_refused_at_once() {
    let fixture = fixture().await.unwrap();
    let (attic, [barn]) = community(&fixture, ["barn"]).await;
    let newcomer = named(&fixture, "cellar").await;
    let is_refused = async |ticket: &str| {
        let error = newcomer.cli_json(&["join", "--links=yes", ticket]).await.unwrap_err().to_string();
        assert!(error.contains("was revoked"), "{error}");
    };
    let own = ticket(&attic, GROUP).await;
    let id = attic.cli_json(&["group", "tickets"]).await.unwrap()[0]["id"].as_str().unwrap().to_owned();
    assert!(Browser::admin(&attic).await.get(&group_page(&attic).await).await.html().await.contains(&id));
    assert!(
        barn.cli_json(&["group", "revoke", &own]).await.is_err(),
        "a member revokes only its own tickets"
    );
    attic.cli_json(&["group", "revoke", &id[id.len() - 8..]]).await.unwrap();
    assert_eq!(attic.cli_json(&["group", "tickets"]).await.unwrap(), json!([]));
    is_refused(&own).await;

    attic.cli_json(&["group", "policy", GROUP, "--members-invite", "yes"]).await.unwrap();
    until_policy(&barn, "/members_invite", true).await;
    let (leaked, orphaned) = (ticket(&barn, GROUP).await, ticket(&barn, GROUP).await);
    attic.cli_json(&["group", "revoke", &leaked]).await.unwrap();
    let one_left =
        async || Ok(barn.cli_json(&["group", "tickets"]).await?.as_array().map(Vec::len) == Some(1));
    barn.until("the issuer knows of the revocation", one_left).await.unwrap();
    is_refused(&leaked).await;

    attic.cli_json(&["group", "remove", "barn"]).await.unwrap();
    let is_removed = async || Ok(barn.group(GROUP).await?["role"] == "removed");
    barn.until("the member knows of its removal", is_removed).await.unwrap();
    is_refused(&orphaned).await;
    join(&newcomer, &attic, GROUP).await;
}

#[tokio::test]
async fn revoked_invitation_creates_no_account() {
    let node = Node::start(&[]).await.unwrap();
    let mut made = Vec::new();
    for _ in 0..2 {
        made.push(node.cli_json(&["accounts", "invite"]).await.unwrap());
    }
    node.cli_json(&["accounts", "revoke", made[0]["link"].as_str().unwrap()]).await.unwrap();
    let left = node.cli_json(&["accounts", "invitations"]).await.unwrap()["items"].take();
    assert_eq!(left.as_array().unwrap().len(), 1);
    let id = left[0]["id"].as_str().unwrap();
    Browser::admin(&node).await.form("/people", &[("do", "revoke"), ("invitation", id)]).await;
    for invitation in &made {
        let body = json!({ "name": "kim", "password": "a long password", "code": invitation["code"] });
        let response = Browser::visitor(&node).send(Method::POST, "/api/v1/people", &body).await;
        assert_eq!(response.status(), StatusCode::FORBIDDEN);
    }
    assert!(node.cli_json(&["accounts", "revoke", id]).await.is_err(), "it is no longer in the list");
}

#[tokio::test]
async fn member_is_removed_with_its_subscriptions_uploads_and_invitees() {
    let fixture = fixture().await.unwrap();
    let (attic, [barn, other]) = community(&fixture, ["barn", "cellar"]).await;
    attic.cli_json(&["group", "policy", GROUP, "--members-invite", "yes"]).await.unwrap();
    until_policy(&barn, "/members_invite", true).await;
    let invitee = named(&fixture, "den").await;
    join(&invitee, &barn, GROUP).await;
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("Junk.mp4"), fixture.tiny_file("Junk").await.unwrap()).unwrap();
    import_folder(&barn, dir.path(), Some(GROUP)).await;
    let upload = barn.get_as_admin("/api/v1/videos").await.unwrap()["items"][0]["id"].take();
    let upload = format!("/api/v1/videos/{}", upload.as_str().unwrap());
    import_video(&barn, "Kettle", GROUP).await;
    let link = |creator: &str| format!("{}/fixtube/user/{creator}", fixture.site());
    let junk = format!("/api/v1/requests/{}", request_in_group(&invitee, &link("t_1")).await);
    let shared = format!("/api/v1/requests/{}", request_in_group(&barn, &link("t_2")).await);
    // A node ignores requests that reach it after their author's removal.
    for path in [&junk, &shared] {
        until_field(&attic, path, "stand", "active").await;
        until_field(&other, path, "stand", "active").await;
    }
    request_in_group(&attic, &link("t_2")).await;
    for path in [&upload, VIDEO] {
        until_visitors_get(&attic, path, StatusCode::OK).await;
    }

    let admin = Browser::admin(&attic).await;
    let page = admin.get(&group_page(&attic).await).await.html().await;
    assert!(page.contains("Also remove its invitees in the same way: den"), "{page}");
    attic
        .cli_json(&["group", "remove", "barn", "--force", "--with", "subscriptions,uploads,invitees"])
        .await
        .unwrap();
    for node in [&attic, &other] {
        let are_gone = async || Ok(node.group(GROUP).await?["members"] == 2);
        node.until("both members are removed", are_gone).await.unwrap();
        until_visitors_get(node, &upload, TAKEN_DOWN).await;
        until_visitors_get(node, VIDEO, StatusCode::OK).await;
        until_field(node, &junk, "stand", "removed").await;
        until_field(node, &shared, "stand", "active").await;
    }
}

async fn group_page(node: &Node) -> String {
    format!("/groups/{}", group_id(node).await)
}
