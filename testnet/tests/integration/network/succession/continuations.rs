//! A holder adds the site's news to the video of a former member, and the checks for a group go on beside an import.

use horahora_testnet::{
    cluster::{Node, fixture},
    stored::until_idle,
};
use reqwest::StatusCode;
use serde_json::json;

use super::until_group;
use crate::support::{
    groups::{GROUP, form_group, request_in_group, set_copies},
    imports::write_audio_folder,
    sites::node_with_niconico_settings,
    storage::until_copied,
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm9";

#[tokio::test]
async fn all_holders_store_the_news_of_a_former_members_video() {
    let fixture = fixture().await.unwrap();
    let proxy = fixture.proxy();
    let start = async || node_with_niconico_settings(&fixture, &proxy, "requests_per_minute = 0").await;
    let started = [start().await, start().await, start().await];
    let (nodes, _dirs): (Vec<Node>, Vec<_>) = started.into_iter().unzip();
    form_group(&nodes).await;
    let (author, holders) = nodes.split_last().unwrap();
    set_copies(&holders[0], 2).await;
    for holder in holders {
        holder.cli_json(&["pause"]).await.unwrap();
    }
    let request = request_in_group(author, "https://www.nicovideo.jp/watch/sm9").await;
    author.settled(&request, &["done"]).await.unwrap();
    for holder in holders {
        holder.cli_json(&["resume"]).await.unwrap();
    }
    for holder in holders {
        until_copied(author, holder, VIDEO).await;
    }
    let before = holders[0].get_as_admin(VIDEO).await.unwrap();
    fixture.remake("sm9");
    author.cli_json(&["group", "leave", "--force"]).await.unwrap();
    for holder in holders {
        until_group(holder, GROUP, "members", json!(2)).await;
    }

    let check = holders[0].post(&format!("{VIDEO}/look"), &json!({})).await.unwrap();
    assert_eq!(check.status(), StatusCode::ACCEPTED);
    for holder in holders {
        let has_news = async || {
            let video = holder.get_as_admin(VIDEO).await?;
            Ok(video["title"].as_str().is_some_and(|title| title.ends_with('改')) && video["held"] == "whole")
        };
        holder.until("the holder stores the new details", has_news).await.unwrap();
        let after = holder.get_as_admin(VIDEO).await.unwrap();
        assert_eq!(
            after["renditions"].as_array().map(Vec::len),
            before["renditions"].as_array().map(Vec::len)
        );
        let captures = after["captures"].as_array().unwrap();
        let earlier = &before["captures"][0]["revisions"];
        assert!(captures.iter().any(|capture| capture["revisions"] == *earlier), "{after}");
        let verified = holder.post("/api/v1/verify", &json!({})).await.unwrap();
        assert_eq!(verified.json::<serde_json::Value>().await.unwrap()["problems"], json!([]));
    }
    assert_eq!(fixture.served("sm9"), 1, "no media was fetched again");
    let refused = holders[0].cli(&["audience", "niconico:sm9", "--household"]).await.unwrap();
    assert!(!refused.status.success(), "a continuation does not make the video the holder's own");
}

#[tokio::test]
async fn an_import_for_the_household_does_not_end_the_checks_for_the_group() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    form_group(std::slice::from_ref(&node)).await;
    let request = request_in_group(&node, "https://www.nicovideo.jp/watch/sm9").await;
    node.settled(&request, &["done"]).await.unwrap();
    let home = tempfile::tempdir().unwrap();
    write_audio_folder(home.path(), &[("sm9", "From an old disk", &[])]).await;
    node.cli_json(&["import", home.path().to_str().unwrap()]).await.unwrap();
    until_idle(&node).await.unwrap();

    fixture.remake("sm9");
    node.post(&format!("{VIDEO}/look"), &json!({})).await.unwrap().error_for_status().unwrap();
    // The public capture is the one that is shown.
    let has_news = async || {
        Ok(node.get_as_admin(VIDEO).await?["title"].as_str().is_some_and(|title| title.ends_with('改')))
    };
    node.until("the group's capture has the new details", has_news).await.unwrap();
}
