//! The answers that a removal or a lower role needs, and the handover of a member that becomes a follower.

use horahora_testnet::cluster::{Node, fixture};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use super::{assert_pages_show, group_path, join, output, start, until_group};
use crate::support::{
    client::Browser, groups::GROUP, home_nodes::Clip, html::ReadHtml, terminal::in_terminal,
};

/// Tries to remove and to demote a member that has verdicts, in each way and without options.
pub(super) async fn assert_refused_without_an_answer(admin: &Node, node: &str) {
    for command in [format!("group remove {node}"), format!("group role {node} follower")] {
        let printed = output(admin, &command.split(' ').collect::<Vec<_>>()).await;
        assert!(printed.contains("Nothing was changed") && printed.contains("--keep-verdicts"), "{printed}");
    }
    let asked = in_terminal(admin, &format!("group role {node} follower"), "").await;
    assert!(asked.contains("rejections? [y/n]") && asked.contains("Nothing was changed"), "{asked}");
    let (path, browser) = (group_path(admin, GROUP).await, Browser::admin(admin).await);
    let member = format!("/api/v1{path}/members/{node}");
    for (method, query) in [(Method::DELETE, "?force=true"), (Method::POST, "")] {
        let refused = browser.send(method, &format!("{member}{query}"), &json!({ "role": "follower" })).await;
        assert_eq!(refused.json::<Value>().await.unwrap()["code"], "verdicts-undecided");
    }
    for action in ["remove", "role"] {
        let refused =
            browser.form(&format!("{path}/{action}"), &[("node", node), ("role", "follower")]).await;
        assert_eq!(refused.status(), StatusCode::CONFLICT, "{action}");
    }
    let page = browser.get(&path).await.html().await;
    assert!(
        page.contains(r#"name="keep_verdicts" value="true" required>"#),
        "no answer is preselected: {page}"
    );
    assert_eq!(role_of(admin, node).await, "member");
}

async fn role_of(admin: &Node, node: &str) -> Value {
    let members = admin.cli_json(&["group", "members"]).await.unwrap();
    let found = members.as_array().unwrap().iter().find(|member| member["node_id"] == node);
    found.map_or(Value::Null, |member| member["role"].clone())
}

/// An admin, and a member with the only copy of a video.
async fn member_with_an_only_copy() -> (Node, Node, Clip) {
    let fixture = fixture().await.unwrap();
    let (attic, barn) = tokio::join!(start(&fixture, "attic"), start(&fixture, "barn"));
    attic.cli_json(&["group", "create", GROUP, "--private", "--copies", "0"]).await.unwrap();
    join(&barn, &attic, GROUP).await;
    let clip = Clip::import(&barn, &fixture, "birthday", &["--group", GROUP]).await;
    clip.until(&attic, "safety", "last-copy").await;
    (attic, barn, clip)
}

#[tokio::test]
async fn a_member_becomes_a_follower_after_its_handover_even_across_a_restart() {
    let (mut attic, mut barn, clip) = member_with_an_only_copy().await;
    let (path, node) = (group_path(&attic, GROUP).await, barn.id().await.unwrap());
    assert_pages_show(&attic, &[&path], "Hand over, then make it a follower").await;
    barn.stop().await.unwrap();
    let form = [("node", node.as_str()), ("role", "follower")];
    Browser::admin(&attic).await.form(&format!("{path}/role"), &form).await;
    attic.stop().await.unwrap();
    attic.restart().await.unwrap();
    assert_pages_show(&attic, &[&path], "before it becomes a follower").await;
    assert_eq!(role_of(&attic, &node).await, "member");

    barn.restart().await.unwrap();
    let printed = output(&attic, &["group", "role", &node, "follower"]).await;
    assert!(printed.contains("Role changed"), "{printed}");
    assert_eq!(attic.get_as_admin(&clip.path).await.unwrap()["held"], "whole");
    until_group(&barn, GROUP, "role", json!("follower")).await;
}

#[tokio::test]
async fn a_later_role_ends_a_demotion_and_force_skips_its_handover() {
    let (attic, mut barn, clip) = member_with_an_only_copy().await;
    let node = barn.id().await.unwrap();
    let member = format!("/api/v1{}/members/{node}", group_path(&attic, GROUP).await);
    barn.stop().await.unwrap();
    let waits = attic.post(&format!("{member}?wait_s=0"), &json!({ "role": "follower" })).await.unwrap();
    assert_eq!(waits.status(), StatusCode::ACCEPTED);
    attic.cli_json(&["group", "role", &node, "admin"]).await.unwrap();
    assert_eq!(attic.get_as_admin(&format!("{member}/handover")).await.unwrap()["state"], "none");

    attic.cli_json(&["group", "role", &node, "follower", "--force"]).await.unwrap();
    assert_eq!(role_of(&attic, &node).await, "follower");
    clip.until(&attic, "safety", "lost").await;
}
