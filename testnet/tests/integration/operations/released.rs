//! Compatibility with earlier releases: this version opens their data, and still has all their answers, commands, options,
//! settings, metrics and routes.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use horahora_testnet::cluster::{binary, shared_dir, tools};
use tokio::process::Command;

#[tokio::test]
async fn data_and_interface_of_each_release_still_work() {
    // The check runs in a separate network, where the tools cannot be installed.
    tools().await.unwrap();
    let found = fs::read_dir(folder()).unwrap().map(|entry| entry.unwrap());
    let releases: Vec<_> = found.filter(|entry| entry.path().join("made.json").exists()).collect();
    assert!(!releases.is_empty());
    for release in releases {
        let released_program = env::var_os("HORAHORA_RELEASED_PROGRAMS")
            .map(|programs| Path::new(&programs).join(release.file_name()))
            .filter(|program| program.exists());
        let paths = [release.path(), binary().unwrap(), shared_dir().unwrap().join("tools")];
        assert_succeeds("check.py", paths.into_iter().chain(released_program).collect()).await;
    }
}

#[tokio::test]
async fn comparison_with_a_release_detects_changes() {
    assert_succeeds("test_compare.py", vec![]).await;
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/released")
}

async fn assert_succeeds(script: &str, paths: Vec<PathBuf>) {
    let mut python = Command::new("python3");
    python.arg("-B").arg(folder().join(script)).args(&paths).kill_on_drop(true);
    let output = python.output().await.unwrap();
    let (found, failed) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{script} {paths:?}:\n{found}{failed}");
}
