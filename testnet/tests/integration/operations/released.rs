//! Compatibility with earlier releases: this version opens the data of each, and has the interface of the newest.

use std::{
    collections::BTreeSet,
    env, fs,
    path::{Path, PathBuf},
};

use horahora_testnet::cluster::{binary, shared_dir, tools};
use tokio::process::Command;

/// Declares a test for each release, and `RELEASES` with their folders.
macro_rules! release_tests {
    ($($test:ident: $release:literal,)+) => {
        pub(super) const RELEASES: &[&str] = &[$($release),+];
        $(
            #[tokio::test]
            async fn $test() {
                assert_compatible($release, None).await;
            }
        )+
    };
}

mod system {
    use super::*;

    // The newest release is the last one.
    release_tests! {
        nodes_of_d2ececb_work_after_an_upgrade: "d2ececb",
        nodes_of_f038fd67_work_after_an_upgrade: "f038fd67",
        nodes_of_92b0f12c_work_after_an_upgrade: "92b0f12c",
        nodes_of_c1e9d447_work_after_an_upgrade: "c1e9d447",
        nodes_of_4f711e5e_work_after_an_upgrade: "4f711e5e",
        nodes_of_5720a87c_work_after_an_upgrade: "5720a87c",
    }

    #[tokio::test]
    #[ignore = "long: needs the program of the newest release"]
    async fn the_newest_release_works_in_one_group_with_this_version() {
        let program = PathBuf::from(env::var_os("HORAHORA_RELEASED_PROGRAM").unwrap_or_default());
        assert!(
            program.is_file(),
            "HORAHORA_RELEASED_PROGRAM names no file ({program:?}). \
             Set it to the path that testnet/testdata/released/build.sh prints"
        );
        assert_compatible(newest_release(), Some(program)).await;
    }
}

#[test]
fn each_release_has_a_test() {
    let entries = fs::read_dir(folder()).unwrap().map(|entry| entry.unwrap());
    let folders: BTreeSet<String> = entries
        .filter(|entry| entry.path().join("made.json").exists())
        .map(|entry| entry.file_name().into_string().unwrap())
        .collect();
    let tested: BTreeSet<String> = system::RELEASES.iter().copied().map(String::from).collect();
    assert_eq!(folders, tested, "`release_tests!` must list each folder of testdata/released");
}

#[test]
fn build_script_names_the_newest_release() {
    let script = fs::read_to_string(folder().join("build.sh")).unwrap();
    let release = newest_release();
    assert!(script.contains(&format!("\ncommit={release}")), "build.sh must build {release}");
}

#[tokio::test]
async fn comparison_with_a_release_detects_changes() {
    assert_succeeds("test_compare.py", vec![]).await;
}

#[tokio::test]
async fn comparison_allows_only_the_listed_changes() {
    assert_succeeds("test_promises.py", vec![]).await;
}

fn newest_release() -> &'static str {
    system::RELEASES.last().unwrap()
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/released")
}

/// With `released_program`, checks a group of two versions. Otherwise every node runs this version.
async fn assert_compatible(release: &str, released_program: Option<PathBuf>) {
    // The check runs in a separate network, where the tools cannot be installed.
    tools().await.unwrap();
    let paths = [folder().join(release), binary().unwrap(), shared_dir().unwrap().join("tools")];
    assert_succeeds("check.py", paths.into_iter().chain(released_program).collect()).await;
}

async fn assert_succeeds(script: &str, paths: Vec<PathBuf>) {
    let mut python = Command::new("python3");
    python.arg("-B").arg(folder().join(script)).args(&paths).kill_on_drop(true);
    let output = python.output().await.unwrap();
    let (found, failed) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{script} {paths:?}:\n{found}{failed}");
}
