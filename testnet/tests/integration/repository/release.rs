//! The scripts that pack a release.

use std::{env, fs, process::Command};

use horahora_testnet::cluster::{self, Node};

use crate::support::repository::{root, run};

/// Debian Policy, 5.6.12: a tilde sorts before anything, even the end of a version.
#[test]
fn debian_sorts_a_pre_release_before_its_release() {
    let dir = tempfile::tempdir().unwrap();
    for (version, expected) in [("1.0.0", "1.0.0-1"), ("1.0.0-rc.1", "1.0.0~rc.1-1")] {
        fs::write(dir.path().join("Cargo.toml"), format!("version = \"{version}\"\n")).unwrap();
        let script = r#"cd "$0" && source "$1" && echo "$debian_version""#;
        let common = root().join("node/release/common.sh");
        assert_eq!(
            run(Command::new("bash").args(["-c", script]).arg(dir.path()).arg(common)).trim(),
            expected
        );
    }
}

#[tokio::test]
async fn the_smoke_test_of_the_image_passes_on_a_new_node() {
    let node = Node::start(&[]).await.unwrap();
    let program = cluster::binary().unwrap();
    let path = format!("{}:{}", program.parent().unwrap().display(), env::var("PATH").unwrap());
    let mut script = tokio::process::Command::new(root().join("node/release/smoke-test.sh"));
    script.env("PATH", path).env("HORAHORA_DATA_DIR", node.data()).kill_on_drop(true);
    let output = tokio::time::timeout(cluster::deadline(), script.output()).await.unwrap().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
