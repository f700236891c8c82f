//! Commands in a terminal: their questions, and texts from other people, which cannot control it.

use horahora_testnet::cluster::{Node, fixture};

use crate::support::{
    client::Browser,
    html::ReadHtml,
    imports::{import_and_wait, write_audio_folder},
    terminal::in_terminal,
};

const LINKS: &str = "Send your new links to this group?";
const VISITORS: &str = "Let visitors watch?";

/// Whether visitors may watch, and whether the running node hides adult videos from them.
async fn access(node: &Node) -> [bool; 2] {
    let page = Browser::admin(node).await.get("/people").await.html().await;
    let policy = node.get_as_admin("/api/v1/house").await.unwrap();
    [policy["visitors"] == true, page.contains("Adult videos are hidden from visitors")]
}

/// Whether a group is the default for links.
async fn takes_links(node: &Node, name: &str) -> bool {
    let groups = node.get_as_admin("/api/v1/groups").await.unwrap();
    let group = groups.as_array().unwrap().iter().find(|group| group["name"] == name).unwrap();
    let page = Browser::admin(node).await.get("/people").await.html().await;
    page.contains(&format!("value={} selected", group["id"]))
}

#[tokio::test]
async fn group_create_asks_about_links_and_visitors_unless_an_option_answers() {
    let options = [horahora_testnet::cluster::PRODUCT_DEFAULTS];
    let (node, friend) = tokio::try_join!(Node::start(&options), Node::start(&options)).unwrap();
    let asked = async |args: &str, replies: &str| {
        let printed = in_terminal(&node, &format!("group create {args}"), replies).await;
        assert!(printed.contains(" created."), "{printed}");
        [LINKS, VISITORS].map(|question| printed.contains(question))
    };
    assert_eq!(asked("Family --private", "n").await, [true, false]);
    assert!(!takes_links(&node, "Family").await);
    assert_eq!(asked("Quiet --public --links yes --visitors no", "").await, [false, false]);
    assert!(takes_links(&node, "Quiet").await);
    assert_eq!(asked("Closed --public", "y\nn").await, [true, true]);
    assert!(takes_links(&node, "Closed").await);
    assert_eq!(access(&node).await, [false, true]);
    assert_eq!(asked("Open --public", "n\ny").await, [true, true]);
    assert_eq!(access(&node).await, [true, true]);
    assert_eq!(asked("Second --public", "n").await, [true, false]);

    let ticket = node.cli_json(&["invite", "Open"]).await.unwrap()["ticket"].take();
    let joined = in_terminal(&friend, &format!("join --yes {}", ticket.as_str().unwrap()), "n").await;
    assert!(joined.contains("Joined Open") && !joined.to_lowercase().contains("[y/n]"), "{joined}");
    let form = [("do", "house"), ("visitors", "yes")];
    Browser::admin(&friend).await.form("/people", &form).await;
    assert_eq!(access(&friend).await, [true, true]);
}

#[tokio::test]
async fn commands_print_no_terminal_codes_from_a_title() {
    let fixture = fixture().await.unwrap();
    let (node, dir) = (Node::at(&fixture).await.unwrap(), tempfile::tempdir().unwrap());
    write_audio_folder(dir.path(), &[("sm9", "Kettle\x1b[2J\u{9b}2J", &[])]).await;
    import_and_wait(&node, dir.path()).await;
    let folder = dir.path().join("export\x1b[2J");
    let export = ["export", "--folder", folder.to_str().unwrap()];
    let mut printed = node.log();
    for args in [&["safety"][..], &["why", "sm9"], &["why", "\x1b[2J"], &export] {
        let output = node.cli(args).await.unwrap();
        printed += &String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    }
    assert!(printed.contains("\\u001b[2J") && !printed.contains(['\x1b', '\u{9b}']), "{printed:?}");
}
