//! Compatibility with earlier releases: this version opens their data, and still has all their answers, commands, options,
//! settings, metrics and routes.

use std::{fs, path::Path};

use horahora_testnet::cluster::{binary, shared_dir, tools};
use tokio::process::Command;

#[tokio::test]
async fn data_and_interface_of_each_release_still_work() {
    // The check runs in a separate network, where the tools cannot be installed.
    tools().await.unwrap();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/released");
    let found = fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path());
    let releases: Vec<_> = found.filter(|path| path.join("made.json").exists()).collect();
    assert!(!releases.is_empty());
    for release in releases {
        let check = Command::new("python3")
            .arg("-B")
            .arg(folder.join("check.py"))
            .arg(&release)
            .arg(binary().unwrap())
            .arg(shared_dir().unwrap().join("tools"))
            .kill_on_drop(true)
            .output()
            .await
            .unwrap();
        let (found, failed) =
            (String::from_utf8_lossy(&check.stdout), String::from_utf8_lossy(&check.stderr));
        assert!(check.status.success(), "{}:\n{found}{failed}", release.display());
    }
}
