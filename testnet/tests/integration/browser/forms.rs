//! The script's part of forms, which keeps the video and the input on the page.

use horahora_testnet::cluster::Node;
use serde_json::json;

use crate::support::{
    browser::{login_link, run_browser_script},
    imports::{import_folder, write_audio_folder},
};

#[tokio::test]
async fn a_comment_outlasts_a_lost_connection_and_an_ended_login_and_is_sent_once() {
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &[])]).await;
    import_folder(&node, dir.path(), None).await;
    let args = ["--login", &login_link(&node).await, "--path", "/watch/niconico%3Asm1"];
    let seen = run_browser_script("forms.mjs", &args, "forms", &[&node]).await;
    assert_eq!(seen["kept"], json!(["first", "second"]), "{seen}");
    assert_eq!((&seen["sent"], &seen["loads"], &seen["pageErrors"]), (&json!(1), &json!(0), &json!([])));
}
