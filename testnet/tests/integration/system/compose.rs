//! Follows the steps of docker-compose.yml without a container engine. Needs root for the namespaces.

use std::process::Command;

use horahora_testnet::cluster::{binary, samples, shared_dir};

use crate::support::{python::python_environment, repository::run};

#[tokio::test]
async fn a_public_group_shares_its_downloads_and_visitors_play_them_from_its_mirror() {
    samples().await.unwrap();
    let python = python_environment("compose", "testnet/requirements.txt").join("python");
    let folder = tempfile::tempdir().unwrap();
    run(Command::new("unshare")
        .args(["--net", "--pid", "--fork", "--kill-child", "--mount-proc"])
        .arg(python)
        .arg("testnet/tests/compose.py")
        .arg(binary().unwrap().parent().unwrap())
        .arg(shared_dir().unwrap())
        .arg(folder.path()));
}
