//! Whichever way a video takes into a group, and however the rules change, visitors of all members get only what belongs there.

use std::collections::BTreeSet;

use anyhow::ensure;
use fastrand::Rng;
use horahora_testnet::{
    cluster::{Node, fixture},
    stored::until_idle,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use super::audience::{create_group, join, output, start};
use crate::support::{
    client::Browser,
    imports::write_audio_folder,
    sites::{node_with_check_interval, tag_url},
    storage::lose_and_restore,
    uploads::{UPLOADS, base64, send_raw},
};

/// Every video of the simulated Niconico has this tag, but no list names it.
const TAG: &str = "うさぎ";

async fn import(node: &Node, audience: &str, id: &str, tag: &str) -> String {
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[(id, id, &[tag])]).await;
    output(node, &["import", dir.path().to_str().unwrap(), audience]).await
}

async fn known(node: &Node) -> anyhow::Result<Vec<Value>> {
    let mut page = node.get_as_admin("/api/v1/videos?limit=100").await?;
    Ok(serde_json::from_value(page["items"].take())?)
}

/// The videos that a user gets in a list, as a page or as a file. Those of Niconico go by ID, because a check can change the title.
async fn seen_by(node: &Node, user: &Browser<'_>) -> anyhow::Result<BTreeSet<String>> {
    let mut lists = user.get("/api/v1/videos?limit=100").await.text().await?;
    lists += &user.get("/api/v1/search?limit=100").await.text().await?;
    let mut titles = BTreeSet::new();
    for video in known(node).await? {
        let [id, manifest, title] =
            ["id", "manifest", "title"].map(|key| video[key].as_str().unwrap_or_default());
        let mut gets = !manifest.is_empty() && lists.contains(&format!("\"{id}\""));
        for path in [format!("/watch/{id}"), format!("/media/{manifest}/original/0")] {
            gets |= !manifest.is_empty() && user.get(&path).await.status() == StatusCode::OK;
        }
        titles.extend(gets.then(|| id.strip_prefix("niconico:").unwrap_or(title).to_owned()));
    }
    Ok(titles)
}

/// Waits until the nodes know `arrived` and visitors get exactly `shown`.
async fn until_shown(nodes: &[&Node], step: &str, arrived: &[&str], shown: &[&str]) {
    for node in nodes {
        let is_right = async || {
            let all = known(node).await?;
            for name in arrived {
                let is_it =
                    |video: &&Value| video["title"] == *name || video["id"] == format!("niconico:{name}");
                let state = all.iter().find(is_it).map(|video| &video["state"]);
                ensure!(
                    state.is_some_and(|state| state == "done" || state == "refused"),
                    "{name} is {state:?}"
                );
            }
            let seen = seen_by(node, &Browser::visitor(node)).await?;
            ensure!(seen.iter().eq(shown), "visitors get {seen:?}");
            Ok(true)
        };
        node.until(&format!("after {step}, visitors get {shown:?}"), is_right).await.unwrap();
    }
}

#[tokio::test]
async fn no_visitor_gets_a_video_that_was_rejected_before_it_arrived() {
    let seed = std::env::var("HORAHORA_TEST_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut chance = Rng::with_seed(seed);
    let fixture = fixture().await.unwrap();
    let ((admin, _dir), mut member, other) =
        tokio::join!(node_with_check_interval(&fixture, 2), start(&fixture), start(&fixture));
    let group = create_group(&admin, &["Fans", "--public"]).await;
    join(&member, &admin).await;
    import(&member, "--household", "sm3", TAG).await;
    import(&admin, "--group=Fans", "sm1", TAG).await;
    output(&admin, &["follow", &tag_url("QUIET_0"), "--all", "--group", "Fans"]).await;
    output(&admin, &["approve", "--tag", TAG, "--refuse", "--group", "Fans"]).await;
    output(&admin, &["approve", "niconico:sm4", "--refuse", "--reason", "A letter", "--group", "Fans"]).await;
    let ada = Browser::invited(&member, "ada", "trusted").await;

    let mut ways = ["list", "quick check", "link", "import", "upload", "add-videos"];
    chance.shuffle(&mut ways);
    for way in ways {
        let arrived: &[&str] = match way {
            "list" => {
                output(&member, &["archive", &tag_url("LISTED_1"), "--group", "Fans"]).await;
                &["sm30001"]
            }
            "quick check" => {
                fixture.grow("QUIET_0", 2);
                &["sm30002"]
            }
            "link" => {
                output(&member, &["archive", "https://www.nicovideo.jp/watch/sm9", "--group", "Fans"]).await;
                &["sm9"]
            }
            "import" => {
                let told = import(&member, "--group=Fans", "sm4", "harmless").await;
                assert!(told.contains("rejected"), "{told}");
                import(&member, "--group=Fans", "sm5", "ｳｻｷﾞ").await;
                &["sm4", "sm5"]
            }
            "upload" => {
                let file = fixture.tiny_file("sent").await.unwrap();
                let fields = [("filename", "film.mp4"), ("title", "sent"), ("tags", TAG), ("group", &group)];
                let metadata = fields.map(|(key, value)| format!("{key} {}", base64(value))).join(",");
                let headers = [
                    ("tus-resumable", "1.0.0"),
                    ("upload-length", &file.len().to_string()),
                    ("upload-metadata", &metadata),
                    ("content-type", "application/offset+octet-stream"),
                ];
                send_raw(&ada, Method::POST, UPLOADS, &headers, &file).await.error_for_status().unwrap();
                &["sent"]
            }
            _ => {
                output(&member, &["group", "add-videos", "Fans", "--household", "--personal", "yes"]).await;
                &["sm3"]
            }
        };
        until_shown(&[&admin, &member], way, arrived, &["sm1"]).await;
    }
    let at_home = seen_by(&member, &ada).await.unwrap();
    assert_eq!(Vec::from_iter(at_home), ["sent", "sm1", "sm3", "sm4", "sm5"]);
    until_idle(&admin).await.unwrap();
    let copied = known(&admin).await.unwrap().into_iter().filter(|video| video["held"] == "whole");
    assert_eq!(Vec::from_iter(copied.map(|mut video| video["title"].take())), ["sm1"]);

    create_group(&other, &["Others", "--public"]).await;
    import(&other, "--group=Others", "sm6", TAG).await;
    import(&other, "--group=Others", "sm7", "harmless").await;
    let link = other.cli_json(&["group", "link", "Others"]).await.unwrap()["link"].take();
    let mirror = ["group", "mirror", link.as_str().unwrap(), "--group", "Fans"];
    admin.cli_json(&mirror).await.unwrap();
    until_shown(&[&admin, &member], "the mirror", &["sm7"], &["sm1", "sm7"]).await;
    admin.cli_json(&[&mirror[..], &["--take-over"]].concat()).await.unwrap();
    until_shown(&[&admin, &member], "the takeover", &[], &["sm1", "sm7"]).await;

    let mut changes = [["--show", "always"], ["--approve", "new-creators"], ["--admins-decide", "no"]];
    chance.shuffle(&mut changes);
    for change in changes.into_iter().chain([["--show", "never"]]) {
        let rules = admin.cli_json(&[&["group", "policy", "Fans"], &change[..]].concat()).await.unwrap();
        let has_them =
            async || Ok(member.cli_json(&["group", "policy", "Fans"]).await?["show"] == rules["show"]);
        member.until("the rules have arrived", has_them).await.unwrap();
        until_shown(&[&admin, &member], &change.join(" "), &[], &["sm1", "sm7"]).await;
    }

    drop(ada);
    lose_and_restore(&mut member, &admin).await;
    member.restart().await.unwrap();
    until_shown(&[&member], "the restore", &["sm5"], &["sm1", "sm7"]).await;
}

#[tokio::test]
async fn takedown_also_hides_a_video_that_was_public_before_it_moved_to_the_group() {
    let fixture = fixture().await.unwrap();
    let admin = start(&fixture).await;
    import(&admin, "--public", "sm1", "old").await;
    create_group(&admin, &["Fans", "--public"]).await;
    output(&admin, &["audience", "niconico:sm1", "--group", "Fans"]).await;
    for (option, shown) in [
        ("--reason=must-not-be-shown", [].as_slice()),
        ("--undo", ["sm1"].as_slice()),
        ("--reason=does-not-belong", ["sm1"].as_slice()),
    ] {
        output(&admin, &["block", "sm1", option]).await;
        until_shown(&[&admin], option, &["sm1"], shown).await;
    }
}

#[tokio::test]
async fn changes_of_a_review_keep_its_decisions() {
    let fixture = fixture().await.unwrap();
    let (admin, member) = tokio::join!(start(&fixture), start(&fixture));
    let nodes = [&admin, &member];
    let group = create_group(&admin, &["Fans", "--public"]).await;
    join(&member, &admin).await;
    import(&member, "--household", "sm3", "old").await;
    let set = async |rules: Value| {
        admin
            .post(&format!("/api/v1/groups/{group}/rules"), &rules)
            .await
            .unwrap()
            .error_for_status()
            .unwrap();
        let path = format!("/api/v1/groups/{group}/rules");
        let has_them = async || Ok(member.get_as_admin(&path).await? == admin.get_as_admin(&path).await?);
        member.until("the rules have arrived", has_them).await.unwrap();
    };
    set(json!({ "show": "always" })).await;
    for id in ["sm1", "sm2"] {
        import(&admin, "--group=Fans", id, "new").await;
    }
    output(&member, &["group", "add-videos", "Fans", "--household", "--personal", "yes"]).await;
    let queue = format!("/api/v1/approvals?group={group}&step=show");
    let wait = async || Ok(admin.get_as_admin(&queue).await?["waiting"] == 3);
    admin.until("the older capture waits too", wait).await.unwrap();
    until_shown(&nodes, "the start of the review", &["sm1", "sm2", "sm3"], &[]).await;

    let judge = async |node: &Node, args: &[&str]| {
        output(node, &[&["approve", "--group", "Fans"], args].concat()).await
    };
    judge(&admin, &["niconico:sm1", "--fetched"]).await;
    judge(&member, &["niconico:sm2", "--fetched", "--refuse"]).await;
    let wait = async || Ok(admin.get_as_admin(&queue).await?["waiting"] == 1);
    admin.until("the rejection has arrived", wait).await.unwrap();
    set(json!({ "needed": 2 })).await;
    until_shown(&nodes, "a higher number", &[], &["sm1"]).await;
    for show in ["never", "always"] {
        set(json!({ "show": show })).await;
        until_shown(&nodes, show, &[], &["sm1", "sm3"]).await;
    }
    judge(&admin, &["niconico:sm1", "--refuse"]).await;
    judge(&admin, &["niconico:sm2", "--open"]).await;
    until_shown(&nodes, "the decisions of the admin", &[], &["sm2", "sm3"]).await;
}
