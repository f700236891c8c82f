//! Groups mirror each other, and take-backs, revocations and the end of a mirror reach the copies.

use std::fs;

use anyhow::ensure;
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::{files_in, until_idle},
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::home_node,
    home_nodes::Clip,
    imports::{import_folder, write_audio_folder},
    sites::node_with_niconico_settings,
};

const TAGGED: &str = "/api/v1/videos/niconico%3Asm1";
const OTHER: &str = "/api/v1/videos/niconico%3Asm2";
const LATER: &str = "/api/v1/videos/niconico%3Asm3";

#[tokio::test]
async fn mirror_of_a_tag_spreads_follows_and_outlasts_its_source() {
    let fixture = fixture().await.unwrap();
    let mut source = founder(&fixture, "Source", &["--public"]).await;
    let (admin, mut member) =
        (founder(&fixture, "Mirror", &["--public"]).await, home_node(&fixture, "member").await);
    join(&member, &admin, "Mirror").await;
    import(&source, "Source", &[("sm1", "Tagged", &["音MAD"]), ("sm2", "Other", &[])]).await;
    let link = link_of(&source, "Source").await;

    let id = member.group("Mirror").await.unwrap()["id"].as_str().unwrap().to_owned();
    let path = format!("/api/v1/groups/{id}/mirrors");
    assert_eq!(refusal(&member, &path, json!({ "source": link })).await, "not-allowed");
    assert_eq!(refusal(&admin, &path, json!({ "source": "Mirror" })).await, "bad-mirror");
    assert_eq!(refusal(&admin, &path, json!({ "source": link, "creators": ["12"] })).await, "bad-mirror");
    let browser = Browser::admin(&admin).await;
    let (form, fields) = (format!("/groups/{id}/mirror"), [("source", link.as_str()), ("tag", "音mad")]);
    let has_size = async || {
        let page = browser.form(&form, &[&fields[..], &[("preview", "yes")]].concat()).await.text().await?;
        Ok(page.contains("<dd>2 videos, ") && page.contains("copies only 音mad"))
    };
    admin.until("the preview shows the size of the source", has_size).await.unwrap();
    assert_eq!(mirrors(&admin, "Mirror").await["sources"], json!([]), "a preview starts nothing");
    browser.form(&form, &[&fields[..], &[("budget", "2 GB")]].concat()).await;
    assert_eq!(admin.cli_json(&["group", "budget", "Mirror"]).await.unwrap()["budget"], 2_000_000_000_u64);
    until_mirrored(&admin, "Mirror", 1).await;
    import(&source, "Source", &[("sm3", "Later", &["音ＭＡＤ"])]).await;
    for node in [&admin, &member] {
        until_mirrored(node, "Mirror", 2).await;
        until_stored(node, TAGGED).await;
        until_stored(node, LATER).await;
        assert_ne!(node.get_as_admin(OTHER).await.unwrap()["held"], "whole");
    }
    assert!(browser.get(&format!("/groups/{id}")).await.text().await.unwrap().contains("Mirror of"));
    let has_row = async || Ok(browser.get("/").await.text().await?.contains("Mirrored by Mirror"));
    admin.until("the home page has a row for the mirror", has_row).await.unwrap();
    let is_reported = async || {
        let report = mirrors(&source, "Source").await["reported"][0].clone();
        Ok(report["name"] == "Mirror" && report["mirrored"] == 2)
    };
    source.until("the source sees its mirror", is_reported).await.unwrap();
    // An earlier report of the other member may replace this one for a moment.
    let at_source = Browser::admin(&source).await;
    let is_shown = async || Ok(at_source.get("/friends").await.text().await?.contains("2 of 2 mirrored"));
    source.until("the source shows its mirror", is_shown).await.unwrap();

    source.stop().await.unwrap();
    member.stop().await.unwrap();
    member.cli_json(&["rebuild"]).await.unwrap();
    member.restart().await.unwrap();
    let late = home_node(&fixture, "late").await;
    join(&late, &admin, "Mirror").await;
    for node in [&member, &late] {
        until_mirrored(node, "Mirror", 2).await;
        for video in [TAGGED, LATER] {
            assert!(node.play_through(&node.get_as_admin(video).await.unwrap()).await.unwrap() > 0);
        }
    }

    let end = ["group", "mirror", "Source", "--group", "Mirror", "--end"];
    let refused = admin.cli(&end).await.unwrap();
    assert!(!refused.status.success() && String::from_utf8_lossy(&refused.stdout).contains("Tagged"));
    assert_eq!(refusal(&admin, &format!("{path}/end"), json!({ "source": link })).await, "last-copy");
    let question = browser.form(&format!("/groups/{id}/end-mirror"), &[("source", link.as_str())]).await;
    assert!(question.text().await.unwrap().contains("Tagged"));
    let marker = &blake3::hash(b"Tagged").as_bytes()[..8].to_vec();
    until_has_bytes(&admin, marker).await;
    admin.cli_json(&[&end[..], &["--last-copies"]].concat()).await.unwrap();
    for node in [&admin, &member, &late] {
        node.until("the space is free", async || Ok(!has_bytes(node, marker))).await.unwrap();
        node.until("the source is forgotten", async || Ok(node.group("Source").await.is_err()))
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn friends_stays_short_with_one_friend_and_one_mirror() {
    let fixture = fixture().await.unwrap();
    let (source, home, friend) = tokio::join!(
        founder(&fixture, "Source", &["--public"]),
        founder(&fixture, "Family", &["--private"]),
        home_node(&fixture, "barn")
    );
    join(&friend, &home, "Family").await;
    import(&source, "Source", &[("sm1", "Tagged", &[])]).await;
    let link = link_of(&source, "Source").await;
    home.cli_json(&["group", "mirror", &link, "--group", "Family"]).await.unwrap();
    let browser = Browser::admin(&home).await;
    let is_shown = async || {
        let page = browser.get("/friends").await.text().await?;
        let cells = ["You store for them\">1 of 1 mirrored<", "You store for them\">1 video, "];
        Ok(page.contains("Mirrored by Family") && cells.iter().all(|cell| page.contains(cell)))
    };
    home.until("both rows show the mirrored video", is_shown).await.unwrap();

    // The source of the page also has its folded parts.
    let page = browser.get("/friends").await.text().await.unwrap();
    let main = page.split_once("<h1>").unwrap().1.split_once("</main>").unwrap().0;
    let texts = main.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text));
    let words = texts.flat_map(str::split_whitespace).count();
    let controls =
        ["<a ", "<button", "<input", "<select", "<textarea", "<summary"].map(|tag| main.matches(tag).count());
    assert_eq!(main.matches("<tr id=").count(), 2, "{main}");
    assert!(words <= 120 && controls.iter().sum::<usize>() <= 10, "{words} words, {controls:?}: {main}");
}

#[tokio::test]
async fn take_back_and_takedown_travel_along_a_ring() {
    let fixture = fixture().await.unwrap();
    let names = ["One", "Two", "Three"];
    let mut nodes = Vec::new();
    for name in names {
        nodes.push(founder(&fixture, name, &["--public"]).await);
    }
    for index in 0..3 {
        let link = link_of(&nodes[(index + 2) % 3], names[(index + 2) % 3]).await;
        nodes[index].cli_json(&["group", "mirror", &link, "--group", names[index]]).await.unwrap();
    }
    import(&nodes[0], "One", &[("sm1", "Tagged", &[])]).await;
    let clip = Clip::import(&nodes[0], &fixture, "wedding", &["--group", "One"]).await;
    for (node, name) in nodes.iter().zip(names) {
        until_mirrored(node, name, 2).await;
        until_stored(node, &clip.path).await;
    }
    assert_eq!(nodes[0].get_as_admin(&clip.path).await.unwrap()["manifest"], clip.cid.to_string());
    assert!(!nodes[0].log().contains("video mirrored from another node"), "the ring ends at its start");
    let (author, post) = comment(&nodes[0], TAGGED, "First").await;
    until_comments(&nodes[2], TAGGED, &["First"]).await;
    let removal = author.send(Method::DELETE, &post, &json!({ "reason": "" })).await;
    assert_eq!(removal.status(), StatusCode::NO_CONTENT);
    until_comments(&nodes[2], TAGGED, &[]).await;

    for (action, is_shown) in [("hide", false), ("lift", true)] {
        let measure = json!({ "kind": "video", "id": "niconico:sm1", "action": action, "reason": "A test", "tell": true });
        let response = nodes[0].post("/api/v1/measures", &measure).await.unwrap();
        assert!(response.status().is_success(), "{}", response.text().await.unwrap());
        for node in &nodes[1..] {
            let has_status =
                async || Ok(Browser::visitor(node).get(TAGGED).await.status().is_success() == is_shown);
            node.until(&format!("the mirror follows the source's {action}"), has_status).await.unwrap();
        }
    }
    until_mirrored(&nodes[1], "Two", 2).await;

    // The node that made a copy has no say about it.
    assert!(!nodes[1].cli(&["audience", &clip.id, "--household"]).await.unwrap().status.success());
    assert_eq!(mirrors(&nodes[1], "Two").await["sources"][0]["mirrored"], 2);

    let file = fixture.tiny_file("wedding").await.unwrap();
    let marker = &file[file.len() / 2..][..64];
    until_has_bytes(&nodes[2], marker).await;
    nodes[0].cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
    for node in &nodes[1..] {
        until_unknown(node, &clip.path).await;
        node.until("the data is deleted", async || Ok(!has_bytes(node, marker))).await.unwrap();
    }
    until_mirrored(&nodes[0], "One", 1).await;
    assert_eq!(Browser::visitor(&nodes[0]).get(&clip.path).await.status(), StatusCode::NOT_FOUND);
    assert_original_is_intact(&nodes[0], &clip, &fixture.tiny_file("wedding").await.unwrap()).await;

    nodes[0].cli_json(&["audience", &clip.id, "--group", "One"]).await.unwrap();
    until_stored(&nodes[2], &clip.path).await;
}

#[tokio::test]
async fn mutual_mirrors_count_both_sides_and_obey_a_recall_without_the_copier() {
    let fixture = fixture().await.unwrap();
    let (one, mut two) =
        (founder(&fixture, "One", &["--public"]).await, founder(&fixture, "Two", &["--public"]).await);
    import(&two, "Two", &[("sm1", "Tagged", &[])]).await;
    let clip = Clip::import(&one, &fixture, "wedding", &["--group", "One"]).await;
    one.cli_json(&["group", "mirror", &link_of(&two, "Two").await, "--group", "One"]).await.unwrap();
    two.cli_json(&["group", "mirror", &link_of(&one, "One").await, "--group", "Two"]).await.unwrap();
    for (node, name) in [(&one, "One"), (&two, "Two")] {
        until_mirrored(node, name, 2).await;
        let is_counted = async || Ok(mirrors(node, name).await["mirrors"][0]["mirrored"] == 2);
        node.until("the source sees its mirror", is_counted).await.unwrap();
        assert_eq!(node.log().matches("video mirrored from another node").count(), 1);
        assert_ne!(node.get_as_admin(TAGGED).await.unwrap()["safety"], "safe");
    }
    let (member, follower) = (home_node(&fixture, "member").await, home_node(&fixture, "follower").await);
    join(&member, &two, "Two").await;
    until_stored(&member, &clip.path).await;
    follower.cli_json(&["group", "follow", &link_of(&member, "Two").await]).await.unwrap();
    follower
        .until("the video is listed", async || Ok(follower.get_as_admin(&clip.path).await.is_ok()))
        .await
        .unwrap();

    // Only a group with other members gets a recall.
    let fellow = home_node(&fixture, "fellow").await;
    join(&fellow, &one, "One").await;
    two.stop().await.unwrap();
    one.cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
    until_unknown(&member, &clip.path).await;
    until_unknown(&follower, &clip.path).await;
    two.restart().await.unwrap();
    until_unknown(&two, &clip.path).await;
}

#[tokio::test]
async fn private_source_needs_consent_that_can_be_revoked_and_not_passed_on() {
    let fixture = fixture().await.unwrap();
    let family = founder(&fixture, "Family", &["--private"]).await;
    let (bridge, friend) =
        (founder(&fixture, "Backup", &["--private"]).await, home_node(&fixture, "friend").await);
    join(&friend, &bridge, "Backup").await;
    join(&bridge, &family, "Family").await;
    import(&family, "Family", &[("sm1", "Tagged", &[])]).await;
    comment(&family, TAGGED, "For the family").await;
    let clip = Clip::import(&family, &fixture, "wedding", &["--group", "Family"]).await;
    let id = bridge.group("Backup").await.unwrap()["id"].as_str().unwrap().to_owned();
    let open = bridge.cli_json(&["group", "create", "Open", "--public"]).await.unwrap()["id"]
        .as_str()
        .unwrap()
        .to_owned();
    family.cli_json(&["group", "consent", &open, "--group", "Family"]).await.unwrap();
    for group in [&id, &open] {
        let path = format!("/api/v1/groups/{group}/mirrors");
        assert_eq!(refusal(&bridge, &path, json!({ "source": "Family" })).await, "no-consent");
    }

    let consent = ["group", "consent", &id, "--group", "Family"];
    family.cli_json(&consent).await.unwrap();
    let start =
        async || Ok(bridge.cli_json(&["group", "mirror", "Family", "--group", "Backup"]).await.is_ok());
    bridge.until("the consent has arrived", start).await.unwrap();
    until_stored(&friend, TAGGED).await;
    until_mirrored(&bridge, "Backup", 1).await;
    until_comments(&friend, TAGGED, &["For the family"]).await;
    let is_reported = async || Ok(mirrors(&family, "Family").await["reported"][0]["mirrored"] == 1);
    family.until("the source sees its mirror", is_reported).await.unwrap();
    assert_eq!(mirrors(&bridge, "Backup").await["sources"][0]["withheld"], 1);
    assert!(friend.get_as_admin(&clip.path).await.is_err() && friend.group("Family").await.is_err());
    family.cli_json(&[&consent[..], &["--personal", "yes"]].concat()).await.unwrap();
    until_stored(&friend, &clip.path).await;

    friend.cli_json(&["group", "create", "Further", "--private"]).await.unwrap();
    let further = friend.group("Further").await.unwrap()["id"].as_str().unwrap().to_owned();
    bridge.cli_json(&["group", "consent", &further, "--group", "Backup"]).await.unwrap();
    import(&bridge, "Backup", &[("sm2", "Other", &[])]).await;
    let start =
        async || Ok(friend.cli_json(&["group", "mirror", "Backup", "--group", "Further"]).await.is_ok());
    friend.until("the consent has arrived", start).await.unwrap();
    until_mirrored(&friend, "Further", 1).await;
    assert_eq!(mirrors(&friend, "Further").await["sources"][0]["withheld"], 2);

    family.cli_json(&[&consent[..], &["--personal", "no"]].concat()).await.unwrap();
    until_unknown(&friend, &clip.path).await;
    assert_eq!(friend.get_as_admin(TAGGED).await.unwrap()["held"], "whole");
    family.cli_json(&[&consent[..], &["--revoke"]].concat()).await.unwrap();
    until_unknown(&friend, TAGGED).await;
    assert_eq!(mirrors(&bridge, "Backup").await["sources"][0]["state"], "no-consent");
    until_stored(&bridge, TAGGED).await;
    let is_confirmed = async || Ok(mirrors(&family, "Family").await["unconfirmed"] == json!([]));
    family.until("the mirror has answered", is_confirmed).await.unwrap();
}

#[tokio::test]
async fn mirror_keeps_its_connecting_member_until_it_has_ended() {
    let fixture = fixture().await.unwrap();
    let family = founder(&fixture, "Family", &["--private"]).await;
    let (admin, mut bridge) =
        (founder(&fixture, "Backup", &["--private"]).await, home_node(&fixture, "bridge").await);
    let inviter = home_node(&fixture, "inviter").await;
    join(&inviter, &admin, "Backup").await;
    inviter.cli_json(&["group", "budget", "Backup", "--set", "0"]).await.unwrap();
    join(&bridge, &inviter, "Backup").await;
    join(&bridge, &family, "Family").await;
    let node = bridge.id().await.unwrap();
    let knows_bridge = async || Ok(admin.group("Backup").await?["members"] == 3);
    admin.until("the admission has arrived", knows_bridge).await.unwrap();
    admin.cli_json(&["group", "role", &node, "admin", "--group", "Backup"]).await.unwrap();
    import(&family, "Family", &[("sm1", "Tagged", &[])]).await;
    let id = admin.group("Backup").await.unwrap()["id"].as_str().unwrap().to_owned();
    family.cli_json(&["group", "consent", &id, "--group", "Family"]).await.unwrap();
    let start =
        async || Ok(bridge.cli_json(&["group", "mirror", "Family", "--group", "Backup"]).await.is_ok());
    bridge.until("the consent has arrived", start).await.unwrap();
    until_stored(&admin, TAGGED).await;

    // An admin does not count as an invitee.
    admin.cli_json(&["group", "role", &node, "member", "--group", "Backup"]).await.unwrap();
    for change in [
        &["role", &node, "follower", "--force"][..],
        &["remove", "inviter", "--force", "--with", "invitees"],
        &["remove", &node, "--force"],
    ] {
        let refused = admin.cli_json(&[&["group"], change, &["--group", "Backup"]].concat()).await;
        assert!(refused.unwrap_err().to_string().contains("first end the mirror"), "{change:?}");
    }
    assert_eq!(admin.group("Backup").await.unwrap()["members"], 3);

    bridge.stop().await.unwrap();
    family.cli_json(&["group", "consent", &id, "--group", "Family", "--revoke"]).await.unwrap();
    assert_eq!(mirrors(&family, "Family").await["unconfirmed"][0]["id"], id);
    let source = family.group("Family").await.unwrap()["id"].take();
    let end =
        ["group", "mirror", source.as_str().unwrap(), "--group", "Backup", "--end", "--yes", "--last-copies"];
    admin.cli_json(&end).await.unwrap();
    admin.cli_json(&["group", "remove", &node, "--group", "Backup", "--force"]).await.unwrap();
}

#[tokio::test]
async fn revocation_needs_no_copier_and_takes_the_comments_back() {
    let fixture = fixture().await.unwrap();
    let family = founder(&fixture, "Family", &["--private"]).await;
    let admin = founder(&fixture, "Backup", &["--private"]).await;
    let (mut copier, friend) = (home_node(&fixture, "copier").await, home_node(&fixture, "friend").await);
    for node in [&copier, &friend] {
        join(node, &admin, "Backup").await;
    }
    for node in [&admin, &copier] {
        join(node, &family, "Family").await;
    }
    let id = admin.group("Backup").await.unwrap()["id"].as_str().unwrap().to_owned();
    let consent = ["group", "consent", &id, "--group", "Family"];
    family.cli_json(&consent).await.unwrap();
    let start =
        async || Ok(admin.cli_json(&["group", "mirror", "Family", "--group", "Backup"]).await.is_ok());
    admin.until("the consent has arrived", start).await.unwrap();
    admin.cli_json(&["pause", "2"]).await.unwrap();
    import(&family, "Family", &[("sm1", "Tagged", &[])]).await;
    comment(&family, TAGGED, "For the family").await;
    until_comments(&friend, TAGGED, &["For the family"]).await;
    assert!(!admin.log().contains("video mirrored from another node"));
    copier.stop().await.unwrap();

    family.cli_json(&[&consent[..], &["--revoke"]].concat()).await.unwrap();
    until_unknown(&friend, TAGGED).await;
    import(&friend, "Backup", &[("sm1", "Own", &[])]).await;
    until_stored(&friend, TAGGED).await;
    assert_eq!(friend.get_as_admin(&format!("{TAGGED}/comments")).await.unwrap()["items"], json!([]));
}

#[tokio::test]
async fn connecting_member_cannot_leave_a_private_source_and_its_removal_deletes_the_copies() {
    let fixture = fixture().await.unwrap();
    let family = founder(&fixture, "Family", &["--private"]).await;
    let bridge = founder(&fixture, "Backup", &["--private"]).await;
    let friend = home_node(&fixture, "friend").await;
    join(&friend, &bridge, "Backup").await;
    join(&bridge, &family, "Family").await;
    import(&family, "Family", &[("sm1", "Tagged", &[])]).await;
    let id = bridge.group("Backup").await.unwrap()["id"].as_str().unwrap().to_owned();
    family.cli_json(&["group", "consent", &id, "--group", "Family"]).await.unwrap();
    let start =
        async || Ok(bridge.cli_json(&["group", "mirror", "Family", "--group", "Backup"]).await.is_ok());
    bridge.until("the consent has arrived", start).await.unwrap();
    until_stored(&friend, TAGGED).await;

    for group in ["Family", "Backup"] {
        let refused = bridge.cli(&["group", "leave", group, "--force"]).await.unwrap();
        let message = String::from_utf8_lossy(&refused.stderr);
        assert!(!refused.status.success() && message.contains("first end the mirror"), "{group}: {message}");
    }
    let node = bridge.id().await.unwrap();
    family.cli_json(&["group", "remove", &node, "--group", "Family", "--force"]).await.unwrap();
    until_unknown(&friend, TAGGED).await;
}

#[tokio::test]
async fn mirror_of_a_former_admin_continues_and_a_takedown_needs_no_mirror_online() {
    let fixture = fixture().await.unwrap();
    let (source, mut owner) =
        (founder(&fixture, "Source", &["--public"]).await, founder(&fixture, "Mirror", &["--public"]).await);
    let mut deputy = home_node(&fixture, "deputy").await;
    join(&deputy, &owner, "Mirror").await;
    import(&source, "Source", &[("sm1", "Tagged", &[])]).await;
    let (id, link) = (deputy.id().await.unwrap(), link_of(&source, "Source").await);
    owner.cli_json(&["group", "role", &id, "admin", "--group", "Mirror"]).await.unwrap();
    let start = async || Ok(deputy.cli_json(&["group", "mirror", &link, "--group", "Mirror"]).await.is_ok());
    deputy.until("the appointment has arrived", start).await.unwrap();
    until_mirrored(&owner, "Mirror", 1).await;
    owner.cli_json(&["group", "role", &id, "member", "--group", "Mirror"]).await.unwrap();
    let mut late = home_node(&fixture, "late").await;
    join(&late, &owner, "Mirror").await;
    until_mirrored(&late, "Mirror", 1).await;

    let member = home_node(&fixture, "member").await;
    join(&member, &source, "Source").await;
    member.cli_json(&["group", "follow", &link_of(&owner, "Mirror").await]).await.unwrap();
    let has_copy = async || Ok(member.get_as_admin(TAGGED).await?["captures"].as_array().unwrap().len() == 2);
    member.until("the member knows the mirror's capture", has_copy).await.unwrap();
    for node in [&mut owner, &mut deputy, &mut late] {
        node.stop().await.unwrap();
    }
    let measure = json!({ "kind": "video", "id": "niconico:sm1", "action": "take-down", "reason": "A test", "tell": true });
    source.post("/api/v1/measures", &measure).await.unwrap().error_for_status().unwrap();
    let is_hidden = async || Ok(Browser::visitor(&member).get(TAGGED).await.status().is_client_error());
    member.until("the takedown applies", is_hidden).await.unwrap();
}

#[tokio::test]
#[ignore = "long: stops two of four nodes, and has timed out once under load"]
async fn hold_of_a_new_admin_counts_when_it_arrives_before_the_appointment() {
    let fixture = fixture().await.unwrap();
    let source = founder(&fixture, "Source", &["--public"]).await;
    let (mut owner, mut deputy) = (home_node(&fixture, "one").await, home_node(&fixture, "two").await);
    // Feeds are fetched in the order of their writers' IDs.
    if owner.id().await.unwrap() < deputy.id().await.unwrap() {
        std::mem::swap(&mut owner, &mut deputy);
    }
    owner.cli_json(&["group", "create", "Mirror", "--public"]).await.unwrap();
    import(&source, "Source", &[("sm1", "Tagged", &[])]).await;
    owner
        .cli_json(&["group", "mirror", &link_of(&source, "Source").await, "--group", "Mirror"])
        .await
        .unwrap();
    until_mirrored(&owner, "Mirror", 1).await;
    let decide = async |action: &str| {
        let measure = json!({ "kind": "video", "id": "niconico:sm1", "action": action, "reason": "A test", "tell": true });
        source.post("/api/v1/measures", &measure).await.unwrap().error_for_status().unwrap();
    };
    let mut absent = home_node(&fixture, "absent").await;
    for node in [&deputy, &absent] {
        join(node, &owner, "Mirror").await;
        until_mirrored(node, "Mirror", 1).await;
    }
    decide("hide").await;
    // A member that counts the first later video has the hide. The round that counts the second one has recorded it.
    for (video, title, mirrored) in [("sm2", "Other", 1), ("sm3", "Later", 2)] {
        import(&source, "Source", &[(video, title, &[])]).await;
        for node in [&owner, &deputy, &absent] {
            let is_withheld = async || {
                let progress = mirrors(node, "Mirror").await["sources"][0].clone();
                Ok(progress["withheld"] == 1 && progress["mirrored"] == mirrored)
            };
            node.until("the copy is hidden", is_withheld).await.unwrap();
        }
    }
    let id = deputy.id().await.unwrap();
    let knows_deputy = async || {
        let nodes = absent.get_as_admin("/api/v1/nodes").await?;
        Ok(nodes["items"]
            .as_array()
            .unwrap()
            .iter()
            .any(|node| node["node_id"] == id && node["connected"] == true))
    };
    absent.until("the members are connected", knows_deputy).await.unwrap();
    absent.stop().await.unwrap();

    owner.cli_json(&["group", "role", &id, "admin", "--group", "Mirror"]).await.unwrap();
    let is_admin = async || Ok(deputy.group("Mirror").await?["role"] == "admin");
    deputy.until("the appointment has arrived", is_admin).await.unwrap();
    owner.stop().await.unwrap();
    decide("lift").await;
    let is_shown = async || Ok(Browser::visitor(&deputy).get(TAGGED).await.status().is_success());
    deputy.until("the new admin has ended the hold", is_shown).await.unwrap();
    absent.restart().await.unwrap();
    let is_shown = async || Ok(Browser::visitor(&absent).get(TAGGED).await.status().is_success());
    absent.until("the new admin's entry shows the copy", is_shown).await.unwrap();

    // An admin that is offline from before a hide until after its lift ends the hold too.
    let mut late = home_node(&fixture, "late").await;
    join(&late, &deputy, "Mirror").await;
    deputy
        .cli_json(&["group", "role", &late.id().await.unwrap(), "admin", "--group", "Mirror"])
        .await
        .unwrap();
    let is_admin = async || Ok(late.group("Mirror").await?["role"] == "admin");
    late.until("the appointment has arrived", is_admin).await.unwrap();
    late.stop().await.unwrap();
    decide("hide").await;
    let is_hidden = async || Ok(Browser::visitor(&absent).get(TAGGED).await.status().is_client_error());
    absent.until("the copy is hidden again", is_hidden).await.unwrap();
    // The rounds that count a later video give the deputy time to write the hold.
    import(&source, "Source", &[("sm4", "Last", &[])]).await;
    until_mirrored(&deputy, "Mirror", 3).await;
    until_mirrored(&absent, "Mirror", 3).await;
    deputy.stop().await.unwrap();
    decide("lift").await;
    late.restart().await.unwrap();
    late.post("/api/v1/nodes", &json!({ "address": absent.address().await.unwrap() })).await.unwrap();
    let is_shown = async || Ok(Browser::visitor(&absent).get(TAGGED).await.status().is_success());
    absent.until("the late admin's entry shows the copy", is_shown).await.unwrap();
}

#[tokio::test]
async fn mirror_is_safe_only_by_its_own_copies_and_hides_what_its_source_hides() {
    let fixture = fixture().await.unwrap();
    let source = founder(&fixture, "Source", &["--public"]).await;
    let node = founder(&fixture, "Mirror", &["--private"]).await;
    source.cli_json(&["group", "policy", "Source", "--admins-decide", "no"]).await.unwrap();
    import(&source, "Source", &[("sm1", "Tagged", &["音MAD"]), ("sm2", "Other", &[])]).await;
    let link = link_of(&source, "Source").await;
    node.cli_json(&["group", "mirror", &link, "--group", "Mirror", "--tag", "音MAD"]).await.unwrap();
    until_mirrored(&node, "Mirror", 1).await;
    until_safety(&node, "too-few").await;
    let member = home_node(&fixture, "member").await;
    join(&member, &node, "Mirror").await;
    until_safety(&node, "safe").await;

    let is_reported = async || Ok(mirrors(&source, "Source").await["reported"][0]["mirrored"] == 1);
    source.until("the source sees its mirror", is_reported).await.unwrap();
    let report = mirrors(&source, "Source").await["reported"][0].clone();
    assert!(report["name"] == "a private group" && report["id"] != node.group("Mirror").await.unwrap()["id"]);

    for (action, is_shown) in [("hide", false), ("lift", true)] {
        let measure = json!({ "kind": "video", "id": "niconico:sm2", "action": action, "reason": "A test", "tell": true });
        source.post("/api/v1/measures", &measure).await.unwrap().error_for_status().unwrap();
        let has_status =
            async || Ok(Browser::visitor(&node).get(OTHER).await.status().is_success() == is_shown);
        node.until(&format!("an unmirrored video follows the source's {action}"), has_status).await.unwrap();
    }

    // The source's public capture is the shown one, but its hide must not stop the copies of the group's own capture.
    let measure =
        json!({ "kind": "video", "id": "niconico:sm2", "action": "hide", "reason": "A test", "tell": true });
    source.post("/api/v1/measures", &measure).await.unwrap().error_for_status().unwrap();
    let is_hidden = async || Ok(Browser::visitor(&node).get(OTHER).await.status().is_client_error());
    node.until("the video is hidden again", is_hidden).await.unwrap();
    import(&node, "Mirror", &[("sm2", "Own", &[])]).await;
    let is_safe = async || Ok(node.get_as_admin(OTHER).await?["safety"] == "safe");
    let marker = blake3::hash(b"Own").as_bytes()[..8].to_vec();
    until_has_bytes(&member, &marker).await;
    node.until("the own capture is safe", is_safe).await.unwrap();
}

#[tokio::test]
async fn end_of_a_mirror_does_not_rely_on_a_damaged_copy() {
    let fixture = fixture().await.unwrap();
    let (source, node) =
        (founder(&fixture, "Source", &["--public"]).await, founder(&fixture, "Mirror", &["--public"]).await);
    Clip::import(&source, &fixture, "wedding", &["--group", "Source"]).await;
    let link = link_of(&source, "Source").await;
    node.cli_json(&["group", "mirror", &link, "--group", "Mirror"]).await.unwrap();
    until_mirrored(&node, "Mirror", 1).await;
    let path =
        format!("/api/v1/groups/{}/mirrors/end", node.group("Mirror").await.unwrap()["id"].as_str().unwrap());
    let last_copies = async || {
        let response = node.post(&path, &json!({ "source": link, "dry_run": true })).await.unwrap();
        response.json::<Value>().await.unwrap()["last_copies"].take()
    };
    node.until("the source proves its copy", async || Ok(last_copies().await == 0)).await.unwrap();

    let bytes = fixture.tiny_file("wedding").await.unwrap();
    let marker = &bytes[bytes.len() / 2..][..64];
    let flip = |file: &std::path::Path, at: usize| {
        let mut content = fs::read(file).unwrap();
        content[at] ^= 1;
        fs::remove_file(file).unwrap();
        fs::write(file, content).unwrap();
    };
    let find =
        |file: &std::path::Path| fs::read(file).ok()?.windows(marker.len()).position(|part| part == marker);
    for file in files_in(source.data()) {
        find(&file).into_iter().for_each(|at| flip(&file, at));
    }
    assert_eq!(last_copies().await, 1, "the source still reports its damaged copy");
}

#[tokio::test]
async fn take_back_reaches_a_pinned_copy_after_the_end_of_its_mirror() {
    let fixture = fixture().await.unwrap();
    let (source, node) =
        (founder(&fixture, "Source", &["--public"]).await, founder(&fixture, "Mirror", &["--public"]).await);
    let clip = Clip::import(&source, &fixture, "wedding", &["--group", "Source"]).await;
    import(&source, "Source", &[("sm1", "Tagged", &[])]).await;
    node.cli_json(&["group", "mirror", &link_of(&source, "Source").await, "--group", "Mirror"])
        .await
        .unwrap();
    until_mirrored(&node, "Mirror", 2).await;
    node.cli_json(&["keep", &clip.id]).await.unwrap();
    node.cli_json(&["group", "mirror", "Source", "--group", "Mirror", "--end", "--last-copies"])
        .await
        .unwrap();
    let marker = &blake3::hash(b"Tagged").as_bytes()[..8].to_vec();
    node.until("the other video is deleted", async || Ok(!has_bytes(&node, marker))).await.unwrap();
    let has_ended = async || Ok(mirrors(&source, "Source").await["reported"] == json!([]));
    source.until("the source sees no mirror", has_ended).await.unwrap();
    until_stored(&node, &clip.path).await;

    source.cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
    until_unknown(&node, &clip.path).await;
    node.until("the source is forgotten", async || Ok(node.group("Source").await.is_err())).await.unwrap();
}

#[tokio::test]
async fn private_source_keeps_control_of_marked_and_pinned_videos() {
    let fixture = fixture().await.unwrap();
    let family = founder(&fixture, "Family", &["--private"]).await;
    let bridge = founder(&fixture, "Backup", &["--private"]).await;
    let friend = home_node(&fixture, "friend").await;
    join(&friend, &bridge, "Backup").await;
    join(&bridge, &family, "Family").await;
    import(&family, "Family", &[("sm1", "Tagged", &[]), ("sm2", "Other", &[])]).await;
    let id = bridge.group("Backup").await.unwrap()["id"].as_str().unwrap().to_owned();
    family.cli_json(&["group", "consent", &id, "--group", "Family"]).await.unwrap();
    let mirror = ["group", "mirror", "Family", "--group", "Backup"];
    bridge
        .until("the consent has arrived", async || Ok(bridge.cli_json(&mirror).await.is_ok()))
        .await
        .unwrap();
    until_stored(&friend, TAGGED).await;
    until_stored(&friend, OTHER).await;

    friend.cli_json(&["keep", "niconico:sm1"]).await.unwrap();
    bridge.cli_json(&[&mirror[..], &["--end", "--last-copies"]].concat()).await.unwrap();
    until_unknown(&friend, TAGGED).await;
    until_unknown(&friend, OTHER).await;

    family.cli_json(&["audience", "niconico:sm2", "--household"]).await.unwrap();
    // The entries of an import start the round that writes the hold, and then the offer without which the video is not copied.
    import(&family, "Family", &[("sm3", "Later", &["音MAD"])]).await;
    bridge.cli_json(&[&mirror[..], &["--tag", "音MAD"]].concat()).await.unwrap();
    until_stored(&friend, LATER).await;
    bridge.cli_json(&mirror).await.unwrap();
    until_mirrored(&bridge, "Backup", 2).await;
    assert_eq!(mirrors(&bridge, "Backup").await["sources"][0]["withheld"], 1);
    assert!(friend.get_as_admin(OTHER).await.is_err());
}

#[tokio::test]
async fn import_of_a_mirrored_file_outlasts_the_mirror() {
    let fixture = fixture().await.unwrap();
    let (source, node) =
        (founder(&fixture, "Source", &["--public"]).await, founder(&fixture, "Mirror", &["--public"]).await);
    let clip = Clip::import(&source, &fixture, "wedding", &["--group", "Source"]).await;
    node.cli_json(&["group", "mirror", &link_of(&source, "Source").await, "--group", "Mirror"])
        .await
        .unwrap();
    until_mirrored(&node, "Mirror", 1).await;
    Clip::import(&node, &fixture, "wedding", &["--household"]).await;
    assert_eq!(Browser::visitor(&node).get(&clip.path).await.status(), StatusCode::OK);
    assert_eq!(Browser::visitor(&node).get(&clip.path).await.status(), StatusCode::OK);

    source.cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
    let is_hidden =
        async || Ok(Browser::visitor(&node).get(&clip.path).await.status() == StatusCode::NOT_FOUND);
    node.until("the mirrored capture is gone", is_hidden).await.unwrap();
    let is_collected = async || Ok(node.log().contains("deleted videos that their owner took back"));
    node.until("the garbage is collected", is_collected).await.unwrap();
    let is_alone =
        async || Ok(node.get_as_admin(&clip.path).await?["captures"].as_array().unwrap().len() == 1);
    node.until("only the import is left", is_alone).await.unwrap();
    assert_original_is_intact(&node, &clip, &fixture.tiny_file("wedding").await.unwrap()).await;
}

#[tokio::test]
async fn import_into_the_mirroring_group_reaches_newcomers_after_a_take_back() {
    let fixture = fixture().await.unwrap();
    let (source, node) =
        (founder(&fixture, "Source", &["--public"]).await, founder(&fixture, "Mirror", &["--public"]).await);
    let clip = Clip::import(&source, &fixture, "wedding", &["--group", "Source"]).await;
    node.cli_json(&["group", "mirror", &link_of(&source, "Source").await, "--group", "Mirror"])
        .await
        .unwrap();
    until_mirrored(&node, "Mirror", 1).await;
    Clip::import(&node, &fixture, "wedding", &["--group", "Mirror"]).await;

    source.cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
    let is_collected = async || Ok(node.log().contains("deleted videos that their owner took back"));
    node.until("the garbage is collected", is_collected).await.unwrap();
    let newcomer = home_node(&fixture, "newcomer").await;
    join(&newcomer, &node, "Mirror").await;
    until_stored(&newcomer, &clip.path).await;
}

#[tokio::test]
async fn requested_videos_outlast_a_withdrawal_on_mirrors_and_volunteers() {
    let fixture = fixture().await.unwrap();
    let start =
        async || node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let (source, _source_dir) = start().await;
    let (node, _node_dir) = start().await;
    let (volunteer, _volunteer_dir) = start().await;
    let (url, path) = ("https://www.nicovideo.jp/watch/sm9", "/api/v1/videos/niconico%3Asm9");
    source.archive(url).await.unwrap();
    let link = source.cli_json(&["group", "link"]).await.unwrap()["link"].as_str().unwrap().to_owned();
    node.cli_json(&["group", "create", "Mirror", "--public"]).await.unwrap();
    node.cli_json(&["group", "mirror", &link, "--group", "Mirror"]).await.unwrap();
    volunteer.cli_json(&["group", "follow", &link, "--keep", "1GB"]).await.unwrap();
    until_mirrored(&node, "Mirror", 1).await;
    until_stored(&volunteer, path).await;
    node.cli_json(&["archive", url, "--group", "Mirror"]).await.unwrap();
    until_idle(&node).await.unwrap();
    let videos = volunteer.archive(url).await.unwrap();
    let id = volunteer.id().await.unwrap();
    let captures = videos[0]["captures"].as_array().unwrap();
    assert!(captures.iter().any(|capture| capture["node"] == id), "the volunteer has its own capture");

    source.cli_json(&["audience", "niconico:sm9", "--household"]).await.unwrap();
    until_mirrored(&node, "Mirror", 0).await;
    let newcomer = home_node(&fixture, "newcomer").await;
    join(&newcomer, &node, "Mirror").await;
    // The newcomer cannot reach the site, and needs this fact to keep the video.
    let is_listed = async || Ok(newcomer.get_as_admin("/api/v1/requests").await?["items"][0]["count"] == 1);
    newcomer.until("the newcomer knows that the group has requested the video", is_listed).await.unwrap();
    until_stored(&newcomer, path).await;
    assert_eq!(Browser::visitor(&node).get(path).await.status(), StatusCode::OK);
    assert!(volunteer.play_through(&volunteer.get_as_admin(path).await.unwrap()).await.unwrap() > 0);
}

#[tokio::test]
async fn ended_mirror_keeps_its_videos_for_newcomers() {
    let fixture = fixture().await.unwrap();
    let (mut admin, member) =
        (founder(&fixture, "Old", &["--public"]).await, home_node(&fixture, "member").await);
    join(&member, &admin, "Old").await;
    import(&admin, "Old", &[("sm1", "Tagged", &[])]).await;
    let manifest = admin.get_as_admin(TAGGED).await.unwrap()["manifest"].take();
    let has_latest = async || Ok(member.get_as_admin(TAGGED).await?["manifest"] == manifest);
    member.until("the member knows the latest revision", has_latest).await.unwrap();
    until_stored(&member, TAGGED).await;
    admin.stop().await.unwrap();

    member.cli_json(&["group", "create", "New", "--public"]).await.unwrap();
    member.cli_json(&["group", "mirror", "Old", "--group", "New"]).await.unwrap();
    until_mirrored(&member, "New", 1).await;
    member.cli_json(&["group", "mirror", "Old", "--group", "New", "--end", "--keep"]).await.unwrap();
    let newcomer = home_node(&fixture, "newcomer").await;
    join(&newcomer, &member, "New").await;
    until_stored(&newcomer, TAGGED).await;
    assert_eq!(mirrors(&newcomer, "New").await["sources"], json!([]));
}

#[tokio::test]
async fn mirror_copies_danmaku_and_later_revisions_without_the_site_and_obeys_a_withdrawal() {
    let fixture = fixture().await.unwrap();
    let (source, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let (node, path) = (founder(&fixture, "Mirror", &["--public"]).await, "/api/v1/videos/niconico%3Asm9");
    source.archive("https://www.nicovideo.jp/watch/sm9").await.unwrap();
    let link = source.cli_json(&["group", "link"]).await.unwrap()["link"].as_str().unwrap().to_owned();
    node.cli_json(&["group", "mirror", &link, "--group", "Mirror"]).await.unwrap();
    until_mirrored(&node, "Mirror", 1).await;

    fixture.remake("sm9");
    assert_eq!(
        source.post(&format!("{path}/look"), &json!({})).await.unwrap().status(),
        StatusCode::ACCEPTED
    );
    let is_renamed = async || Ok(node.get_as_admin(path).await?["title"].as_str().unwrap().ends_with('改'));
    node.until("the mirror has the new revision", is_renamed).await.unwrap();
    let mut danmaku = Vec::new();
    for node in [&source, &node] {
        let manifest = node.get_as_admin(path).await.unwrap()["manifest"].as_str().unwrap().to_owned();
        danmaku.push((node.bytes(&format!("/media/{manifest}/danmaku.json")).await.unwrap(), manifest));
    }
    assert!(danmaku[0].0 == danmaku[1].0 && danmaku[0].1 != danmaku[1].1);
    assert_eq!(fixture.served("sm9"), 1);

    source.cli_json(&["audience", "niconico:sm9", "--household"]).await.unwrap();
    let is_hidden = async || Ok(Browser::visitor(&node).get(path).await.status() == StatusCode::NOT_FOUND);
    node.until("the video has left the mirror", is_hidden).await.unwrap();
    until_mirrored(&node, "Mirror", 0).await;
}

#[tokio::test]
async fn mirror_gets_a_tenth_or_its_budget() {
    let fixture = fixture().await.unwrap();
    let (source, node) =
        (founder(&fixture, "Source", &["--public"]).await, founder(&fixture, "Mirror", &["--public"]).await);
    import(&source, "Source", &[("sm1", "Tagged", &[]), ("sm2", "Other", &[])]).await;
    let space = async |node: &Node, group: &str| node.cli_json(&["group", "budget", group]).await.unwrap();
    let bytes = space(&source, "Source").await["used"].as_u64().unwrap();
    // A tenth of this is less than one video.
    node.cli_json(&["config", "set", "mirror_gb", &format!("{} B", bytes * 4)]).await.unwrap();
    node.cli_json(&["group", "mirror", &link_of(&source, "Source").await, "--group", "Mirror"])
        .await
        .unwrap();
    let browser = Browser::admin(&node).await;
    let asks =
        async || Ok(browser.get("/overview").await.text().await?.contains("more disk space for its mirror"));
    node.until("Overview asks for more space", asks).await.unwrap();
    assert_eq!(space(&node, "Mirror").await["used"], 0);

    node.cli_json(&["group", "budget", "Mirror", "--set", "1GB"]).await.unwrap();
    until_mirrored(&node, "Mirror", 2).await;
}

/// Starts a node that is the only member of a new group.
pub(super) async fn founder(fixture: &Fixture, group: &str, options: &[&str]) -> Node {
    let node = home_node(fixture, &format!("admin of {group}")).await;
    node.cli_json(&[&["group", "create", group], options].concat()).await.unwrap();
    node
}

pub(super) async fn join(node: &Node, inviter: &Node, group: &str) {
    let ticket = inviter.cli_json(&["invite", "--group", group]).await.unwrap();
    node.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().unwrap()]).await.unwrap();
}

pub(super) async fn import(node: &Node, group: &str, videos: &[(&str, &str, &[&str])]) {
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), videos).await;
    import_folder(node, dir.path(), Some(group)).await;
    until_idle(node).await.unwrap();
}

pub(super) async fn link_of(node: &Node, group: &str) -> String {
    node.cli_json(&["group", "link", group]).await.unwrap()["link"].as_str().unwrap().to_owned()
}

pub(super) async fn mirrors(node: &Node, group: &str) -> Value {
    node.cli_json(&["group", "mirror", "--group", group]).await.unwrap()
}

/// The error code of a request that must fail.
pub(super) async fn refusal(node: &Node, path: &str, body: Value) -> Value {
    let response = node.post(path, &body).await.unwrap();
    assert!(response.status().is_client_error(), "{path}: {}", response.status());
    response.json::<Value>().await.unwrap()["code"].take()
}

pub(super) async fn until_mirrored(node: &Node, group: &str, videos: u64) {
    let is_known = async || Ok(node.group(group).await.is_ok());
    node.until("the node has the group", is_known).await.unwrap();
    let path = format!("/api/v1/groups/{}/mirrors", node.group(group).await.unwrap()["id"].as_str().unwrap());
    let name = node.get_as_admin("/api/v1/node").await.unwrap()["name"].take();
    let is_current = async || {
        let sources = node.get_as_admin(&path).await?["sources"].take();
        ensure!(sources[0]["mirrored"] == videos && sources[0]["waiting"] == 0, "its sources are {sources}");
        Ok(true)
    };
    node.until(&format!("{group} mirrors {videos} videos on {name}"), is_current).await.unwrap();
}

/// Posts a comment with a new account. Returns that account and the path of the comment.
async fn comment<'a>(node: &'a Node, video: &str, text: &str) -> (Browser<'a>, String) {
    let author = Browser::invited(node, "ada", "moderator").await;
    let (path, body) = (format!("{video}/comments"), json!({ "text": text }));
    let response = author.send(Method::POST, &path, &body).await;
    assert_eq!(response.status(), StatusCode::CREATED);
    let id = response.json::<Value>().await.unwrap()["id"].take();
    (author, format!("/api/v1/comments/{}", id.as_str().unwrap()))
}

async fn until_comments(node: &Node, video: &str, texts: &[&str]) {
    let are_shown = async || {
        let comments = node.get_as_admin(&format!("{video}/comments")).await?;
        let items = comments["items"].as_array().unwrap().iter();
        Ok(items.filter_map(|item| item["text"].as_str()).eq(texts.iter().copied()))
    };
    node.until(&format!("the comments are {texts:?}"), are_shown).await.unwrap();
}

async fn until_safety(node: &Node, state: &str) {
    let has_state = async || Ok(node.get_as_admin(TAGGED).await?["safety"] == state);
    node.until(&format!("the video is {state}"), has_state).await.unwrap();
}

pub(super) async fn until_stored(node: &Node, path: &str) {
    let is_stored = async || Ok(node.get_as_admin(path).await.is_ok_and(|video| video["held"] == "whole"));
    node.until(&format!("{path} is stored"), is_stored).await.unwrap();
}

pub(super) async fn until_unknown(node: &Node, path: &str) {
    node.until(&format!("{path} is unknown"), async || Ok(node.get_as_admin(path).await.is_err()))
        .await
        .unwrap();
}

/// Downloads the original as an admin, because visitors do not get a private video.
async fn assert_original_is_intact(node: &Node, clip: &Clip, file: &[u8]) {
    let video = node.get_as_admin(&clip.path).await.unwrap();
    let path = format!("/media/{}/original/0", video["manifest"].as_str().unwrap());
    let response = Browser::admin(node).await.get(&path).await;
    assert_eq!(response.status(), StatusCode::OK);
    assert_eq!(blake3::hash(&response.bytes().await.unwrap()), blake3::hash(file));
}

/// A single search can miss a file that the node renames meanwhile.
async fn until_has_bytes(node: &Node, marker: &[u8]) {
    node.until("the data is on the disk", async || Ok(has_bytes(node, marker))).await.unwrap();
}

/// Whether a file in the data folder contains these bytes.
fn has_bytes(node: &Node, marker: &[u8]) -> bool {
    let contains = |bytes: Vec<u8>| bytes.windows(marker.len()).any(|window| window == marker);
    files_in(node.data()).into_iter().any(|file| fs::read(file).is_ok_and(contains))
}
