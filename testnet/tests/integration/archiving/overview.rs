//! The pages Overview and Downloads on a real node.

use horahora_testnet::cluster::{Node, fixture};

use crate::support::{client::Browser, html::ReadHtml};

#[tokio::test]
async fn a_failed_first_link_is_a_thing_to_do_until_it_is_removed() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let id = node.request(&format!("{}/fixtube/watch/fxlogin", fixture.site())).await.unwrap();
    node.settled(&id, &["needs-operator"]).await.unwrap();
    let admin = Browser::admin(&node).await;
    let page = async |path: &str| admin.get(path).await.html().await;
    for path in ["/overview", "/downloads"] {
        let html = page(path).await;
        assert!(html.contains("1 download or import has a problem.") && !html.contains("state ok"), "{html}");
    }
    let failed = page("/downloads?filter=failed").await;
    assert!(failed.contains(id.as_str()) && failed.contains("value=\"remove\""), "{failed}");
    assert!(!page("/downloads?filter=done").await.contains(id.as_str()));

    admin.form(&format!("/archive/{id}"), &[("do", "remove")]).await;
    let html = page("/overview").await;
    assert!(html.contains("Here are the next steps") && html.contains("Add videos"), "{html}");
    assert!(!html.contains("Action needed") && !html.contains("Save the phrase"), "{html}");
    assert!(!html.contains("download or import has a problem"), "{html}");

    let trusted = Browser::invited(&node, "ada", "trusted").await;
    let html = trusted.get("/overview").await.html().await;
    assert!(!html.contains("id=\"checks\"") && !html.contains("/settings"), "{html}");
    assert!(trusted.get("/downloads?filter=approval").await.html().await.contains("Only moderators"));

    for path in [
        "/overview?state=lost",
        "/downloads?filter=missing&source=history",
        "/downloads?filter=approval&step=show",
    ] {
        assert!(admin.get(path).await.status().is_success(), "{path}");
    }
}
