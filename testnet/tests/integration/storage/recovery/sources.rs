//! The things that can survive the loss of a node, and the restore from each.

use std::{
    fs,
    path::{Path, PathBuf},
};

use horahora_testnet::{cluster::Node, fixture::Fixture, ports::fixed_address};
use reqwest::Method;
use serde_json::json;
use tempfile::TempDir;
use tokio::process::Command;

use super::until_all_is_safe;
use crate::{
    storage::encrypted::{GROUP, wait_for_safety},
    support::{
        client::{Browser, PASSWORD},
        home_nodes::Clip,
        storage::{lose_data, restore_from_peer, restore_with},
    },
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// The recovery phrase and the address of one friend.
    Friend,
    /// The recovery phrase and the folder `blobs`.
    Blobs,
    BackupFile,
    /// A copy of the data folder from before all steps of the story.
    OlderImage,
}

pub(super) struct Survivor {
    source: Source,
    phrase: String,
    disk: TempDir,
}

impl Survivor {
    pub(super) fn new(source: Source, phrase: String) -> Self {
        Self { source, phrase, disk: tempfile::tempdir().unwrap() }
    }

    /// Copies the data folder. A shared folder then gets a file that is taken back, which a scan on that image finds as new.
    pub(super) async fn save_older_image(
        &self,
        owner: &mut Node,
        friend: &Node,
        fixture: &Fixture,
        files: &Path,
    ) {
        let folder = files.join("camera");
        fs::create_dir(&folder).unwrap();
        let add = async |owner: &Node, name: &str| {
            fs::write(folder.join(format!("{name}.mp4")), fixture.tiny_file(name).await.unwrap()).unwrap();
            let clip = Clip::import_folder(owner, &folder, name, &["--group", GROUP, "--in-place"]).await;
            clip.until(friend, "held", "whole").await;
            until_all_is_safe(owner).await;
            clip
        };
        add(owner, "early").await;
        owner.stop().await.unwrap();
        copy_all(owner.data(), &self.path()).await;
        owner.restart().await.unwrap();
        let late = add(owner, "late").await;
        owner.cli_json(&["audience", &late.id, "--only-me"]).await.unwrap();
    }

    pub(super) async fn lose_the_rest(&self, owner: &mut Node) {
        if self.source == Source::BackupFile {
            owner.cli_json(&["backup", self.path().to_str().unwrap()]).await.unwrap();
        }
        owner.kill().await.unwrap();
        if self.source == Source::Blobs {
            fs::rename(owner.data().join("blobs"), self.path()).unwrap();
        }
        lose_data(owner);
    }

    /// Only [`Source::Friend`] needs the friend to run.
    pub(super) async fn restore(&self, owner: &mut Node, friend: &Node) {
        let (is_restored, output) = match self.source {
            Source::Friend => {
                // The friends do not know the address of the new computer.
                owner.replace_option("--listen", &fixed_address().unwrap());
                restore_from_peer(owner, &friend.address().await.unwrap(), &self.phrase).await
            }
            Source::Blobs => {
                fs::rename(self.path(), owner.data().join("blobs")).unwrap();
                restore_with(owner, &[], &self.phrase).await
            }
            Source::BackupFile => {
                let output = owner.cli(&["restore", self.path().to_str().unwrap()]).await.unwrap();
                (output.status.success(), String::from_utf8_lossy(&output.stderr).into_owned())
            }
            Source::OlderImage => {
                copy_all(&self.path(), owner.data()).await;
                (true, String::new())
            }
        };
        assert!(is_restored, "{output}");
        owner.restart().await.unwrap();
    }

    /// Checks the part that returns while no other node runs.
    pub(super) async fn check_alone(&self, owner: &Node) {
        if self.source == Source::OlderImage {
            owner.cli_json(&["folders", "scan"]).await.unwrap();
            let admin = Browser::admin(owner).await;
            let is_waiting = async || Ok(admin.get("/overview").await.text().await?.contains("stop-waiting"));
            return owner.until("the scan has found the later file, and waits", is_waiting).await.unwrap();
        }
        let login = json!({ "name": "viewer", "password": PASSWORD });
        Browser::visitor(owner)
            .send(Method::POST, "/api/v1/session", &login)
            .await
            .error_for_status()
            .unwrap();
        if self.source == Source::Blobs {
            let is_complete = |safety: &serde_json::Value| {
                safety["total"] != 0
                    && safety["pending"] == json!([])
                    && safety["restoring"] == 0
                    && safety["states"][0]["videos"] == 0
            };
            wait_for_safety(owner, "no video is lost or waits for a friend", is_complete).await;
        }
    }

    fn path(&self) -> PathBuf {
        self.disk.path().join("survivor")
    }
}

/// Files keep their times, as in a disk image.
pub(super) async fn copy_all(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-aT").args([from, to]).status().await.unwrap().success());
}
