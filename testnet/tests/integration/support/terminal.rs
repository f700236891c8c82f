//! Commands as a person types them.

use std::process::Stdio;

use horahora_testnet::cluster::{Node, binary};
use tokio::{io::AsyncWriteExt, process::Command};

/// Runs a command in a terminal and types a reply. Returns the output.
pub(crate) async fn in_terminal(node: &Node, args: &str, reply: &str) -> String {
    let line = format!("'{}' --data-dir '{}' {args}", binary().unwrap().display(), node.data().display());
    let mut script = Command::new("script");
    script.args(["--quiet", "--command", &line, "/dev/null"]).env("SHELL", "/bin/sh");
    let mut child = script.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let mut keyboard = child.stdin.take().unwrap();
    keyboard.write_all(format!("{reply}\n").as_bytes()).await.unwrap();
    String::from_utf8_lossy(&child.wait_with_output().await.unwrap().stdout).into_owned()
}
