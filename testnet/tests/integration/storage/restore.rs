//! A node that lost all data is restored from the members of its group, with its 24 words.

use std::fs;

use horahora_testnet::{cluster::Node, s3};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, group_of_two},
    home_nodes::until_public,
    imports::{import_folder, write_audio_folder},
    storage::{comments_of, restorable_videos, restore_from_peer, storage_state, until_sent},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";

#[tokio::test]
async fn recovery_phrase_restores_a_lost_node_from_a_member() {
    let mut nodes = group_of_two().await;
    let [attic, barn] = nodes.as_mut_slice() else { unreachable!("two") };
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &["YTPMV"])]).await;
    import_folder(barn, dir.path(), Some(GROUP)).await;
    let known = async || Ok(attic.get_as_admin(VIDEO).await?["manifest"].is_string());
    attic.until("the other node lists the video", known).await.unwrap();
    let kept = attic.cli(&["keep", "niconico:sm1", "--wait"]).await.unwrap();
    assert!(kept.status.success(), "{}", String::from_utf8_lossy(&kept.stderr));
    let ada = Browser::invited(barn, "ada", "viewer").await;
    let response =
        ada.send(Method::POST, &format!("{VIDEO}/comments"), &json!({ "text": "It boils." })).await;
    assert!(response.status().is_success());
    drop(ada);
    let settled = async || {
        let idle = barn.get_as_admin("/api/v1/jobs").await?["items"].as_array().is_some_and(Vec::is_empty);
        let same =
            attic.get_as_admin(VIDEO).await?["manifest"] == barn.get_as_admin(VIDEO).await?["manifest"];
        Ok(idle
            && same
            && storage_state(attic, VIDEO).await == "whole"
            && !comments_of(attic, VIDEO).await[0].is_null())
    };
    attic.until("the other node stores the video completely", settled).await.unwrap();
    let (id, before, comments) =
        (barn.id().await.unwrap(), restorable_videos(barn).await, comments_of(barn, VIDEO).await);
    let people = barn.get_as_admin("/api/v1/people").await.unwrap()["items"].as_array().unwrap().len();
    let phrase = barn.cli_json(&["recovery-phrase"]).await.unwrap()["words"].as_str().unwrap().to_owned();
    until_sent(barn).await;

    barn.stop().await.unwrap();
    let key = fs::read(barn.data().join("identity.key")).unwrap();
    fs::remove_dir_all(barn.data()).unwrap();
    fs::create_dir(barn.data()).unwrap();
    let from = attic.address().await.unwrap();
    // A node that starts again with only its key gets its decisions back instead of replacing them.
    // With a bucket, it does not start at all.
    if !s3::is_for_all() {
        fs::write(barn.data().join("identity.key"), key).unwrap();
        barn.restart().await.unwrap();
        let followed = barn.post("/api/v1/nodes", &json!({ "address": from })).await.unwrap();
        assert!(followed.status().is_success());
        let has_account =
            async || Ok(barn.get_as_admin("/api/v1/people").await?.to_string().contains("\"ada\""));
        barn.until("the account is back", has_account).await.unwrap();
        until_sent(barn).await;
        barn.stop().await.unwrap();
        fs::remove_dir_all(barn.data()).unwrap();
        fs::create_dir(barn.data()).unwrap();
    }
    let (done, response) = restore_from_peer(barn, &from, &phrase.replacen(' ', " zoo ", 1)).await;
    assert!(!done && response.contains("recovery phrase"), "{response}");
    let (done, response) = restore_from_peer(barn, &from, &phrase).await;
    assert!(done, "{response}");
    let (again, response) = restore_from_peer(barn, &from, &phrase).await;
    assert!(!again && response.contains("already contains a node"), "{response}");

    barn.restart().await.unwrap();
    assert_eq!(barn.id().await.unwrap(), id);
    let back = async |barn: &Node| {
        Ok(storage_state(barn, VIDEO).await == "whole" && restorable_videos(barn).await == before)
    };
    barn.until("the restored node lists its video unchanged", async || back(barn).await).await.unwrap();
    let has_arrived = async || Ok(comments_of(barn, VIDEO).await == comments);
    barn.until("the comments are shown again", has_arrived).await.unwrap();
    assert_eq!(barn.get_as_admin("/api/v1/people").await.unwrap()["items"].as_array().unwrap().len(), people);
    until_public(barn).await;
    assert!(barn.play_through(&barn.get_as_admin(VIDEO).await.unwrap()).await.unwrap() > 0);
    let verified: Value = barn.post("/api/v1/verify", &json!({})).await.unwrap().json().await.unwrap();
    assert_eq!(verified["problems"], json!([]));
    // A rebuild finds the groups in which the node has written. The start with only the key has founded a further one.
    let groups = if s3::is_for_all() { 2 } else { 3 };
    let has_written = async || {
        let mut written = 0;
        for group in barn.get_as_admin("/api/v1/groups").await?.as_array().into_iter().flatten() {
            let members = barn
                .get_as_admin(&format!("/api/v1/groups/{}/members", group["id"].as_str().unwrap()))
                .await?;
            written += members
                .as_array()
                .unwrap()
                .iter()
                .filter(|one| one["here"] == true && !one["head"].is_null())
                .count();
        }
        anyhow::ensure!(written == groups, "it has written in {written} groups");
        Ok(true)
    };
    barn.until("the restored node has written in its groups", has_written).await.unwrap();
    // The node can lose its database again, as long as it has its key.
    barn.stop().await.unwrap();
    let (key, away) = (barn.data().join("identity.key"), barn.data().join("key-elsewhere"));
    fs::rename(&key, &away).unwrap();
    let refused = barn.cli(&["run", "--http", "127.0.0.1:0"]).await.unwrap();
    let why = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert!(!refused.status.success() && why.contains("identity.key is missing") && !key.exists(), "{why}");
    fs::rename(&away, &key).unwrap();
    assert_eq!(barn.cli_json(&["rebuild"]).await.unwrap()["groups"], groups);
    barn.restart().await.unwrap();
    barn.until("its video is there after that, too", async || back(barn).await).await.unwrap();
    // The node writes new entries in the group.
    let later = tempfile::tempdir().unwrap();
    write_audio_folder(later.path(), &[("sm2", "Kettle Finale", &["YTPMV"])]).await;
    import_folder(barn, later.path(), Some(GROUP)).await;
    let has_arrived = async || Ok(attic.get_as_admin("/api/v1/videos/niconico%3Asm2").await.is_ok());
    attic.until("the other node lists the newly archived video", has_arrived).await.unwrap();
}
