//! An account offers a file of a missing video, and an admin of the group accepts it as an unverified copy.

use std::fs;

use horahora_testnet::{
    cluster::{Node, fixture, samples},
    fixture::Fixture,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group, request_in_group},
    imports::{import_folder, write_audio_folder},
    sites::request_status,
    uploads::{UPLOADS, send_raw},
};

const ID: &str = "niconico:sm9";
const VIDEO: &str = "/api/v1/videos/niconico%3Asm9";
const CANDIDATES: &str = "/api/v1/candidates";
const FILE: &str = "old-disk.m4a";

/// An admin and a member of a group that misses one video. Returns them with the group's ID.
async fn group_with_missing_video(fixture: &Fixture) -> ([Node; 2], String) {
    fixture.set_error("sm9", Some("removed"));
    let nodes = [Node::at(fixture).await.unwrap(), Node::at(fixture).await.unwrap()];
    form_group(&nodes).await;
    let group = nodes[0].group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
    let dir = tempfile::tempdir().unwrap();
    let info = json!({
        "id": "sm9", "extractor_key": "Niconico", "title": "Kettle", "duration": 90, "uploader": "豆腐工場P",
        "availability": "public", "webpage_url": "https://www.nicovideo.jp/watch/sm9",
    });
    fs::write(dir.path().join("sm9.info.json"), info.to_string()).unwrap();
    nodes[0]
        .cli_json(&["import", dir.path().to_str().unwrap(), "--group", GROUP, "--add-missing"])
        .await
        .unwrap();
    for node in &nodes {
        until_missing(node, &group).await;
    }
    (nodes, group)
}

async fn mirror_of(admin: &Node, fixture: &Fixture) -> Node {
    let mirror = Node::at(fixture).await.unwrap();
    mirror.cli_json(&["group", "create", "Mirror", "--public", "--copies", "0"]).await.unwrap();
    let link = admin.cli_json(&["group", "link", GROUP]).await.unwrap()["link"].take();
    mirror.cli_json(&["group", "mirror", link.as_str().unwrap(), "--group", "Mirror"]).await.unwrap();
    mirror
}

fn captures(video: &Value) -> usize {
    video["captures"].as_array().map_or(0, Vec::len)
}

async fn until_missing(node: &Node, group: &str) {
    let is_missing = async || {
        let list = node.get(&format!("/api/v1/groups/{group}/wanted")).await.unwrap_or_default();
        let plays = node.get_as_admin(VIDEO).await.is_ok_and(|video| video["manifest"].is_string());
        Ok(list["items"][0]["cause"] == "deleted" && !plays)
    };
    node.until("the video is missing", is_missing).await.unwrap();
}

async fn until_video(node: &Node, what: &str, is_so: impl Fn(&Value) -> bool) {
    node.until(what, async || Ok(node.get_as_admin(VIDEO).await.is_ok_and(|video| is_so(&video))))
        .await
        .unwrap();
}

/// Uploads a candidate with the API, and returns its ID.
async fn offer(user: &Browser<'_>, group: &str, donor: &str, bytes: &[u8]) -> String {
    let body = json!({ "group": group, "video": ID, "name": FILE, "bytes": bytes.len(), "donor": donor });
    let begun: Value = user.send(Method::POST, CANDIDATES, &body).await.json().await.unwrap();
    let id = begun["id"].as_str().unwrap_or_else(|| panic!("{begun}")).to_owned();
    let headers = [("upload-offset", "0"), ("content-type", "application/offset+octet-stream")];
    let sent = send_raw(user, Method::PATCH, &format!("{UPLOADS}/{id}"), &headers, bytes).await;
    assert_eq!(sent.status(), StatusCode::NO_CONTENT);
    id
}

/// The video may still be busy with its last download, or with the deletion of an undone copy.
async fn accept(admin: &Node, id: &str) {
    let accepted = async || {
        let response =
            admin.post(&format!("{CANDIDATES}/{id}/verdict"), &json!({ "approved": true })).await?;
        let (status, body): (_, Value) = (response.status(), response.json().await?);
        assert!(status == StatusCode::OK || body.to_string().contains("busy"), "{body}");
        Ok(status == StatusCode::OK)
    };
    admin.until("the file is accepted", accepted).await.unwrap();
}

async fn until_waiting(admin: &Node, id: &str) {
    let waits = async || Ok(admin.get_as_admin(&format!("{UPLOADS}/{id}")).await?["state"] == "candidate");
    admin.until("the file waits again", waits).await.unwrap();
}

/// Only the donor and the admins see a candidate, and the approval of uploads cannot archive it.
async fn check_candidate_is_hidden(admin: &Node, donor: &Browser<'_>, id: &str, page: &str) {
    let upload = format!("{UPLOADS}/{id}");
    let moderator = Browser::invited(admin, "mona", "moderator").await;
    assert_eq!(moderator.get(&format!("{upload}/file")).await.status(), StatusCode::NOT_FOUND);
    for (user, sees) in [(donor, true), (&moderator, false), (&Browser::visitor(admin), false)] {
        let html = user.get(page).await.text().await.unwrap();
        assert!(html.contains("Kettle") && html.contains(FILE) == sees, "{html}");
    }
    let approved = json!({ "approved": true });
    let own_verdict = donor.send(Method::POST, &format!("{CANDIDATES}/{id}/verdict"), &approved).await;
    assert_eq!(own_verdict.status(), StatusCode::FORBIDDEN);
    let titled = donor.send(Method::POST, &upload, &json!({ "title": "Mine" })).await;
    assert_eq!(titled.status(), StatusCode::CONFLICT);
    assert_eq!(
        admin.post(&format!("{upload}/verdict"), &approved).await.unwrap().status(),
        StatusCode::CONFLICT
    );
}

#[tokio::test]
async fn a_donation_is_unverified_everywhere_until_it_is_undone_or_outranked() {
    let fixture = fixture().await.unwrap();
    let ([admin, member], group) = group_with_missing_video(&fixture).await;
    let mirror = mirror_of(&admin, &fixture).await;
    let nodes = [&admin, &member, &mirror];

    let body = json!({ "group": group, "video": ID, "name": FILE, "bytes": 1 });
    assert_eq!(member.post(CANDIDATES, &body).await.unwrap().status(), StatusCode::CONFLICT);
    let ada = Browser::invited(&admin, "ada", "viewer").await;
    let bytes = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
    let id = offer(&ada, &group, "<b>Ada</b>", &bytes).await;
    check_candidate_is_hidden(&admin, &ada, &id, &format!("/groups/{group}/wanted/niconico%3Asm9")).await;

    accept(&admin, &id).await;
    for node in nodes {
        let is_credited = |video: &Value| video["unverified"] == true && video["donor"] == "<b>Ada</b>";
        until_video(node, "the donation is shown", is_credited).await;
        let video = node.get_as_admin(VIDEO).await.unwrap();
        assert!(video["title"] == "Kettle" && video["creator"] == "豆腐工場P", "{video}");
    }
    until_video(&mirror, "the mirror has copied the donation", |video| captures(video) == 2).await;
    let html = ada.get("/watch/niconico%3Asm9").await.text().await.unwrap();
    assert!(
        html.contains("Unverified copy") && html.contains("Donated by") && !html.contains("<b>Ada"),
        "{html}"
    );

    let path = format!("/api/v1/groups/{group}/wanted/niconico%3Asm9/acceptance");
    for (node, status) in [(&member, StatusCode::FORBIDDEN), (&admin, StatusCode::NO_CONTENT)] {
        let undo = node.http_request(Method::DELETE, &path).bearer_auth(node.token());
        assert_eq!(node.send(undo).await.unwrap().status(), status);
    }
    for node in nodes {
        until_missing(node, &group).await;
    }
    until_waiting(&admin, &id).await;
    assert_eq!(ada.get(&format!("{UPLOADS}/{id}/file")).await.bytes().await.unwrap(), bytes);

    accept(&admin, &id).await;
    until_video(&mirror, "the mirror has copied the donation again", |video| captures(video) == 2).await;
    fixture.set_error("sm9", None);
    assert_eq!(
        admin.post(&format!("{VIDEO}/look"), &json!({})).await.unwrap().status(),
        StatusCode::ACCEPTED
    );
    for node in nodes {
        let is_verified =
            |video: &Value| video["unverified"] == false && video["donated"] == false && captures(video) > 1;
        until_video(node, "the site's own video is shown", is_verified).await;
    }
    until_video(&mirror, "the mirror has copied the site's video", |video| captures(video) >= 4).await;
}

#[tokio::test]
async fn an_inherited_donation_can_be_undone_after_a_takeover() {
    let fixture = fixture().await.unwrap();
    let ([admin, _member], group) = group_with_missing_video(&fixture).await;
    let ada = Browser::invited(&admin, "ada", "viewer").await;
    let bytes = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
    accept(&admin, &offer(&ada, &group, "", &bytes).await).await;
    let mirror = mirror_of(&admin, &fixture).await;
    until_video(&mirror, "the mirror has copied the donation", |video| captures(video) == 2).await;
    mirror.cli_json(&["group", "mirror", &group, "--group", "Mirror", "--take-over"]).await.unwrap();

    let heir = mirror.group("Mirror").await.unwrap()["id"].as_str().unwrap().to_owned();
    let path = format!("/api/v1/groups/{heir}/wanted/niconico%3Asm9/acceptance");
    let undo = mirror.http_request(Method::DELETE, &path).bearer_auth(mirror.token());
    assert_eq!(mirror.send(undo).await.unwrap().status(), StatusCode::NO_CONTENT);
    until_missing(&mirror, &heir).await;
    assert_eq!(admin.get_as_admin(VIDEO).await.unwrap()["donated"], true);
}

#[tokio::test]
async fn a_mirror_names_the_contact_of_its_source_and_accepts_files_after_a_takeover() {
    const CONTACT: &str = "keepers@example.org";
    let fixture = fixture().await.unwrap();
    let ([admin, _member], group) = group_with_missing_video(&fixture).await;
    admin.cli_json(&["group", "about", GROUP, "--contact", CONTACT]).await.unwrap();
    let mirror = mirror_of(&admin, &fixture).await;
    until_missing(&mirror, &group).await;
    let ada = Browser::invited(&mirror, "ada", "viewer").await;
    let page = format!("/groups/{group}/wanted/niconico%3Asm9");
    let has_contact = async || Ok(ada.get(&page).await.text().await?.contains(CONTACT));
    mirror.until("the page names the source's contact", has_contact).await.unwrap();

    mirror.cli_json(&["group", "mirror", &group, "--group", "Mirror", "--take-over"]).await.unwrap();
    let heir = mirror.group("Mirror").await.unwrap()["id"].as_str().unwrap().to_owned();
    until_missing(&mirror, &heir).await;
    let is_searched = async || Ok(mirror.get_as_admin("/api/v1/wanted").await?["items"][0]["id"] == ID);
    mirror.until("the new group searches for the video", is_searched).await.unwrap();
    let bytes = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
    accept(&mirror, &offer(&ada, &heir, "", &bytes).await).await;
    until_video(&mirror, "the donation is shown", |video| video["donated"] == true).await;
}

#[tokio::test]
async fn a_file_that_is_no_video_leaves_the_video_missing() {
    let fixture = fixture().await.unwrap();
    let ([admin, _member], group) = group_with_missing_video(&fixture).await;
    let ada = Browser::invited(&admin, "ada", "viewer").await;
    let form = format!(
        "--end\r\nContent-Disposition: form-data; name=\"file\"; filename=\"{FILE}\"\r\n\r\nno video\r\n--end--\r\n"
    );
    let (page, kind) =
        (format!("/groups/{group}/wanted/niconico%3Asm9"), "multipart/form-data; boundary=end");
    let sent = send_raw(&ada, Method::POST, &page, &[("content-type", kind)], form.as_bytes()).await;
    assert!(sent.status().is_redirection(), "{}", sent.text().await.unwrap());
    let candidate = admin.get_as_admin(CANDIDATES).await.unwrap()["items"][0].take();
    assert!(candidate["donor"].is_null() && candidate["duration_ms"].is_null(), "{candidate}");
    let id = candidate["id"].as_str().unwrap();

    accept(&admin, id).await;
    until_waiting(&admin, id).await;
    assert!(admin.get_as_admin(CANDIDATES).await.unwrap()["items"][0]["reason"].is_string());
    until_missing(&admin, &group).await;

    let verdict = json!({ "approved": false, "reason": "It does not play" });
    assert_eq!(
        admin.post(&format!("{CANDIDATES}/{id}/verdict"), &verdict).await.unwrap().status(),
        StatusCode::OK
    );
    assert!(ada.get(&page).await.text().await.unwrap().contains("It does not play"));
    assert_eq!(ada.get(&format!("{UPLOADS}/{id}/file")).await.status(), StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn a_lost_video_stays_missing_although_the_household_has_a_file_of_it() {
    let fixture = fixture().await.unwrap();
    fixture.set_error("sm9", Some("removed"));
    let nodes = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    form_group(&nodes).await;
    let [admin, mut member] = nodes;
    let group = admin.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
    let (shared, home) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    write_audio_folder(shared.path(), &[("sm9", "Kettle", &[])]).await;
    import_folder(&member, shared.path(), Some(GROUP)).await;
    until_video(&admin, "the group has the video", |video| video["manifest"].is_string()).await;
    // The admin has no details of the file, so only a request shows that the video was public.
    let request = request_in_group(&admin, "https://www.nicovideo.jp/watch/sm9").await;
    let is_listed = async || Ok(request_status(&admin, &request).await["count"] == 1);
    admin.until("the request names the video", is_listed).await.unwrap();
    let author = member.id().await.unwrap();
    member.stop().await.unwrap();
    admin.cli_json(&["group", "remove", &author, "--force"]).await.unwrap();
    let is_lost = async || {
        // Without this request, the loss is announced only after the node's next pass over all videos.
        admin.get_as_admin("/api/v1/safety").await.unwrap();
        let list = admin.get(&format!("/api/v1/groups/{group}/wanted")).await.unwrap_or_default();
        list["items"][0]["cause"] == "lost"
    };
    admin.until("the video is listed as lost", async || Ok(is_lost().await)).await.unwrap();

    write_audio_folder(home.path(), &[("sm9", "Kettle from an old disk", &[])]).await;
    admin.cli_json(&["import", home.path().to_str().unwrap(), "--household"]).await.unwrap();
    until_video(&admin, "the household has its file", |video| captures(video) == 2).await;
    assert!(is_lost().await);
}

#[tokio::test]
async fn a_group_gets_a_donation_but_not_the_file_of_the_household() {
    let fixture = fixture().await.unwrap();
    let ([admin, member], group) = group_with_missing_video(&fixture).await;
    let home = tempfile::tempdir().unwrap();
    write_audio_folder(home.path(), &[("sm9", "Kettle from an old disk", &[])]).await;
    admin.cli_json(&["import", home.path().to_str().unwrap()]).await.unwrap();
    until_video(&admin, "the household has its file", |video| video["manifest"].is_string()).await;

    let ada = Browser::invited(&admin, "ada", "viewer").await;
    let bytes = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
    accept(&admin, &offer(&ada, &group, "Ada", &bytes).await).await;
    until_video(&member, "the donation is shown", |video| video["donor"] == "Ada").await;
    assert_eq!(captures(&member.get_as_admin(VIDEO).await.unwrap()), 1);
}
