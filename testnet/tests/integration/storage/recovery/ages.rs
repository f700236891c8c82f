//! The database and the blobs can survive from different times. A video counts as stored exactly if the blobs have it.

use std::{
    fs,
    path::{Path, PathBuf},
};

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    s3,
};

use super::{sources::copy_all, until_all_is_safe};
use crate::{
    storage::encrypted::{GROUP, pair, save_phrase},
    support::{
        home_nodes::Clip,
        storage::{lose_data, restore_with, storage_state, until_copied},
    },
};

const EARLY: usize = 0;
const LATE: usize = 1;

/// The origin of the database, with the number of its moment.
#[derive(Debug, Clone, Copy)]
enum Database {
    BackupFile(usize),
    DataFolder(usize),
    Phrase,
}

/// The owner's data at one time.
struct Moment {
    backup_file: PathBuf,
    data: PathBuf,
    /// The videos since the previous moment: one of the owner, and one of the friend.
    clips: Vec<Clip>,
}

impl Moment {
    /// Adds the videos, and saves the data once all is safe. The owner stays stopped.
    async fn save(owner: &mut Node, friend: &Node, fixture: &Fixture, disk: &Path, name: &str) -> Self {
        let options = ["--group", GROUP, "--once"];
        let own = Clip::import(owner, fixture, &format!("{name}picnic"), &options).await;
        let foreign = Clip::import(friend, fixture, &format!("{name}harbour"), &options).await;
        until_copied(owner, friend, &own.path).await;
        until_copied(friend, owner, &foreign.path).await;
        until_all_is_safe(owner).await;
        let feeds = owner.data().join(format!("blobs/feeds-{}", owner.id().await.unwrap()));
        let manifest = foreign.cid.to_bytes();
        let is_recorded =
            async || Ok(fs::read(&feeds)?.windows(manifest.len()).any(|bytes| bytes == manifest));
        owner.until("the blob folder has the friend's last entry", is_recorded).await.unwrap();

        let (backup_file, data) = (disk.join(format!("{name}-backup")), disk.join(name));
        owner.cli_json(&["backup", backup_file.to_str().unwrap()]).await.unwrap();
        owner.stop().await.unwrap();
        copy_all(owner.data(), &data).await;
        Self { backup_file, data, clips: vec![own, foreign] }
    }
}

/// Replaces the data of a stopped node, and starts it.
async fn start_from(owner: &mut Node, moments: &[Moment], database: Database, blobs: usize, phrase: &str) {
    let (saved_blobs, own_blobs) = (moments[blobs].data.join("blobs"), owner.data().join("blobs"));
    lose_data(owner);
    match database {
        Database::BackupFile(moment) => {
            owner.cli_json(&["restore", moments[moment].backup_file.to_str().unwrap()]).await.unwrap();
        }
        Database::DataFolder(moment) => {
            copy_all(&moments[moment].data, owner.data()).await;
            fs::remove_dir_all(&own_blobs).unwrap();
        }
        Database::Phrase => {}
    }
    copy_all(&saved_blobs, &own_blobs).await;
    if matches!(database, Database::Phrase) {
        let (is_restored, output) = restore_with(owner, &[], phrase).await;
        assert!(is_restored, "{output}");
    }
    owner.restart().await.unwrap();
}

/// Waits until the videos up to the moment `last` count as stored, and no others do.
async fn until_stored_up_to(owner: &Node, moments: &[Moment], last: usize, title: &str) {
    let agrees = async || {
        for (number, moment) in moments.iter().enumerate() {
            for clip in &moment.clips {
                let state = storage_state(owner, &clip.path).await;
                anyhow::ensure!(
                    (state == "whole") == (number <= last),
                    "{} of moment {number}: {state}",
                    clip.id
                );
            }
        }
        Ok(true)
    };
    owner.until(title, agrees).await.unwrap();
}

#[tokio::test]
async fn the_blobs_decide_which_videos_are_stored_with_a_database_of_any_age() {
    // A bucket would outlive the disk.
    if s3::is_for_all() {
        return;
    }
    let (fixture, disk) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, mut friend) = pair(&fixture).await;
    let phrase = save_phrase(&owner).await;
    let early = Moment::save(&mut owner, &friend, &fixture, disk.path(), "early").await;
    owner.restart().await.unwrap();
    let moments = [early, Moment::save(&mut owner, &friend, &fixture, disk.path(), "late").await];
    friend.stop().await.unwrap();

    for (database, blobs) in [
        (Database::BackupFile(EARLY), LATE),
        (Database::BackupFile(LATE), EARLY),
        (Database::Phrase, LATE),
        (Database::DataFolder(LATE), EARLY),
    ] {
        start_from(&mut owner, &moments, database, blobs, &phrase).await;
        let title = format!("{database:?} counts the videos in the blobs of moment {blobs}");
        until_stored_up_to(&owner, &moments, blobs, &title).await;
        owner.stop().await.unwrap();
    }
    friend.restart().await.unwrap();
    owner.restart().await.unwrap();
    until_stored_up_to(&owner, &moments, LATE, "the missing videos return from the friend").await;
}
