//! Uploads from users' devices: they can be interrupted, survive a crash, and moderators check those of new users first.

use std::{fs, path::Path};

use horahora_testnet::cluster::{Node, PUBLISH_ALL, fixture, samples};
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};

use crate::support::{
    browser::{assert_usable, run_browser_script},
    client::Browser,
    home_nodes::Clip,
    html::ReadHtml,
    uploads::{UPLOADS, begin_upload, send_raw, upload},
};

const SUBTITLES: &str = "1\n00:00:00,000 --> 00:00:01,000\nHello\n";
const PIECE: &str = "application/offset+octet-stream";
/// The first bytes of a JPEG with 16 x 16 pixels, without image data.
const BAD_JPEG: &[u8] =
    &[0xff, 0xd8, 0xff, 0xc0, 0, 17, 8, 0, 16, 0, 16, 3, 1, 0x22, 0, 2, 0x11, 1, 3, 0x11, 1];

async fn until_subtitled(node: &Node, watch_path: &str) {
    let has_track = async || {
        let page = node.http_request(Method::GET, watch_path).bearer_auth(node.token()).send().await?;
        Ok(page.text().await?.contains("srclang=\"ja\""))
    };
    node.until("the video has Japanese subtitles", has_track).await.unwrap();
}

async fn append(user: &Browser<'_>, path: &str, offset: usize, bytes: &[u8]) -> reqwest::Response {
    let offset = offset.to_string();
    send_raw(
        user,
        Method::PATCH,
        path,
        &[("tus-resumable", "1.0.0"), ("upload-offset", &offset), ("content-type", PIECE)],
        bytes,
    )
    .await
}

/// Uploads a complete file with its details, and returns its address.
async fn sent(user: &Browser<'_>, name: &str, bytes: &[u8], title: &str) -> String {
    let begun = begin_upload(user, name, bytes.len()).await;
    assert_eq!(begun.status(), StatusCode::CREATED);
    let path = begun.headers()[header::LOCATION].to_str().unwrap().to_owned();
    assert_eq!(append(user, &path, 0, bytes).await.status(), StatusCode::NO_CONTENT);
    let response = user.send(Method::POST, &path, &json!({ "title": title, "tags": ["mine", "夏"] })).await;
    assert_eq!(response.status(), StatusCode::OK);
    path
}

async fn code_of(response: reqwest::Response) -> (u16, String) {
    let status = response.status().as_u16();
    let body: Value = response.json().await.unwrap_or_default();
    (status, body["code"].as_str().unwrap_or_default().to_owned())
}

async fn state(user: &Browser<'_>, path: &str) -> Value {
    user.get(path).await.json().await.unwrap()
}

async fn until_state(node: &Node, who: &Browser<'_>, path: &str, wanted: &str) -> Value {
    let reached = async || Ok(state(who, path).await["state"] == wanted);
    node.until(&format!("{path} is {wanted}"), reached).await.unwrap();
    state(who, path).await
}

fn different(bytes: &[u8], mark: u8) -> Vec<u8> {
    // An additional box makes all files different. Players skip it.
    [bytes, &[0, 0, 0, 12, b'f', b'r', b'e', b'e', mark, mark, mark, mark]].concat()
}

#[tokio::test]
async fn chunked_upload_survives_a_crash_and_becomes_a_video() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let mut node = Node::start(&[PUBLISH_ALL, "--encoders", "0"]).await.unwrap();
    let film = fs::read(samples().await.unwrap().join("bbb.mp4")).unwrap();
    let ada = Browser::invited(&node, "ada", "trusted").await;
    let half = film.len() / 2;
    let begun = begin_upload(&ada, "../夏祭り.mp4", film.len()).await;
    let path = begun.headers()[header::LOCATION].to_str().unwrap().to_owned();
    let response = append(&ada, &path, 0, &film[..half]).await;
    assert_eq!(response.headers()["upload-offset"], half.to_string().as_str());
    let cookie = ada.cookie;
    node.kill().await.unwrap();
    node.restart().await.unwrap();
    let ada = Browser::with(&node, cookie);
    let head = send_raw(&ada, Method::HEAD, &path, &[], b"").await;
    assert_eq!(head.headers()["upload-offset"], half.to_string().as_str());
    assert_eq!(code_of(append(&ada, &path, 0, &film[..8]).await).await, (409, "wrong-offset".to_owned()));
    let more = append(&ada, &path, half, &[&film[half..], b"x"].concat()).await;
    assert_eq!(code_of(more).await, (400, "bad-words".to_owned()));
    // The details can arrive before the last byte.
    let words =
        json!({ "title": "夏祭り <b>2024</b>", "description": "at home", "tags": ["夏", " 夏", "mine"] });
    assert_eq!(
        ada.send(Method::POST, &path, &json!({ "title": " " })).await.status(),
        StatusCode::BAD_REQUEST
    );
    assert_eq!(ada.send(Method::POST, &path, &words).await.status(), StatusCode::OK);
    let png = send_raw(&ada, Method::PUT, &format!("{path}/thumbnail"), &[], b"<svg onload=alert(1)>").await;
    assert_eq!(code_of(png).await, (400, "bad-picture".to_owned()));
    // An invalid image does not prevent publishing.
    assert_eq!(
        send_raw(&ada, Method::PUT, &format!("{path}/thumbnail"), &[], BAD_JPEG).await.status(),
        StatusCode::NO_CONTENT
    );
    let here: usize = send_raw(&ada, Method::HEAD, &path, &[], b"").await.headers()["upload-offset"]
        .to_str()
        .unwrap()
        .parse()
        .unwrap();
    if here < film.len() {
        assert_eq!(append(&ada, &path, here, &film[here..]).await.status(), StatusCode::NO_CONTENT);
    }

    let taken = until_state(&node, &ada, &path, "taken").await;
    let id = taken["video"].as_str().unwrap().to_owned();
    assert_eq!(id, format!("upload:{}", blake3::hash(&film).to_hex()));
    let api = format!("/api/v1/videos/{}", id.replace(':', "%3A"));
    // Other members create the lower resolutions.
    node.until("the video is archived", async || Ok(node.get(&api).await?["manifest"].is_string()))
        .await
        .unwrap();
    let video = node.get(&api).await.unwrap();
    assert_eq!((&video["title"], &video["creator"]), (&json!("夏祭り <b>2024</b>"), &json!("ada")));
    let page = ada.get(&format!("/watch/{}", id.replace(':', "%3A"))).await.html().await;
    assert!(page.contains("at home") && page.contains("夏祭り &#60;b&#62;2024"), "{page}");
    let poster = ada.get(&format!("/media/{}/poster.jpg", video["manifest"].as_str().unwrap())).await;
    assert_eq!(poster.headers()[header::CONTENT_TYPE], "image/jpeg", "the film's, as the thumbnail is none");
    let folder = node.data().join("uploads");
    let empty = async || Ok(fs::read_dir(&folder)?.next().is_none());
    node.until("no data is stored twice", empty).await.unwrap();
    // The same file uploaded again is the same video.
    let again = sent(&ada, "again.mp4", &film, "again").await;
    assert_eq!(until_state(&node, &ada, &again, "taken").await["video"], id.as_str());
    assert_eq!(node.get(&api).await.unwrap()["title"], "夏祭り <b>2024</b>");
}

#[tokio::test]
async fn uploads_of_viewers_wait_for_a_moderator() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let node = Node::start(&[PUBLISH_ALL, "--encoders", "0"]).await.unwrap();
    let audio = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
    let ada = Browser::invited(&node, "ada", "viewer").await;
    let bob = Browser::invited(&node, "bob", "viewer").await;
    let moderator = Browser::invited(&node, "mod", "moderator").await;
    let (one, two) = (different(&audio, 1), different(&audio, 2));
    let (refused, taken) =
        (sent(&ada, "a.m4a", &one, "spam").await, sent(&ada, "b.m4a", &two, "a song").await);
    for path in [&refused, &taken] {
        assert_eq!(state(&ada, path).await["state"], "waiting");
        for (method, path) in [
            (Method::GET, path.clone()),
            (Method::GET, format!("{path}/file")),
            (Method::DELETE, path.clone()),
        ] {
            let response = bob.send(method, &path, &json!({})).await;
            assert_eq!(response.status(), StatusCode::NOT_FOUND, "{path} is nobody else's business");
        }
    }
    assert_eq!(state(&bob, UPLOADS).await["items"], json!([]));
    assert_eq!(code_of(bob.get("/api/v1/uploads?of=waiting").await).await, (403, "rank-needed".to_owned()));
    let waiting = state(&moderator, "/api/v1/uploads?of=waiting").await;
    let titles: Vec<_> =
        waiting["items"].as_array().unwrap().iter().map(|one| one["title"].clone()).collect();
    assert_eq!(titles, ["spam", "a song"], "the oldest first");
    let part =
        send_raw(&moderator, Method::GET, &format!("{taken}/file"), &[("range", "bytes=4-7")], b"").await;
    assert_eq!(part.status(), StatusCode::PARTIAL_CONTENT);
    assert!(part.headers()[header::CONTENT_SECURITY_POLICY].to_str().unwrap().contains("sandbox"));
    assert_eq!(part.bytes().await.unwrap(), &two[4..8]);
    let page = moderator.get("/downloads?filter=approval").await.html().await;
    assert!(page.contains("a song") && page.contains("approval <span class=\"badge\">2</span>"), "{page}");
    assert!(page.contains("<p>Visible to: "), "an approval also grants the audience: {page}");

    let id = |path: &str| path.rsplit('/').next().unwrap().to_owned();
    let form = [("do", "refuse"), ("upload", &id(&refused)), ("reason", "")];
    assert_eq!(moderator.form("/moderate/uploads", &form).await.status(), StatusCode::BAD_REQUEST);
    let form = [("do", "refuse"), ("upload", &id(&refused)), ("reason", "an advertisement")];
    assert_eq!(moderator.form("/moderate/uploads", &form).await.status(), StatusCode::SEE_OTHER);
    let body = state(&ada, &refused).await;
    assert_eq!((&body["state"], &body["reason"]), (&json!("refused"), &json!("an advertisement")));
    assert!(ada.get("/upload").await.html().await.contains("an advertisement"));
    let approve = json!({ "approved": true });
    assert_eq!(
        bob.send(Method::POST, &format!("{taken}/verdict"), &approve).await.status(),
        StatusCode::FORBIDDEN
    );
    let response = moderator.send(Method::POST, &format!("{taken}/verdict"), &approve).await;
    assert_eq!(response.status(), StatusCode::OK);
    let video = until_state(&node, &ada, &taken, "taken").await["video"].as_str().unwrap().to_owned();
    let api = format!("/api/v1/videos/{}", video.replace(':', "%3A"));
    node.until("the video is archived", async || Ok(node.get(&api).await?["state"] == "done")).await.unwrap();
    assert_eq!(node.get("/api/v1/videos").await.unwrap()["items"].as_array().unwrap().len(), 1);
    let log = state(&moderator, "/api/v1/audit").await;
    assert_eq!(log["items"][0]["what"], "approved the upload “a song” by ada");
    assert_eq!(log["items"][1]["what"], "rejected the upload “spam” by ada: an advertisement");
}

#[tokio::test]
async fn non_video_uploads_are_harmless_and_the_access_policy_limits_uploads() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let node = Node::start(&[PUBLISH_ALL, "--encoders", "0"]).await.unwrap();
    let ada = Browser::invited(&node, "ada", "trusted").await;
    let bob = Browser::invited(&node, "bob", "viewer").await;
    for name in ["page.html", "a.svg", "noend", "x.mp4/../../../y.sh"] {
        assert_eq!(code_of(begin_upload(&ada, name, 10).await).await, (400, "bad-file".to_owned()), "{name}");
    }
    assert_eq!(code_of(begin_upload(&ada, "a.mp4", 1 << 40).await).await, (413, "too-large".to_owned()));
    assert_eq!(code_of(begin_upload(&ada, "a.mp4", 0).await).await, (400, "empty-file".to_owned()));
    assert_eq!(code_of(begin_upload(&ada, "a.ja.srt", 9).await).await, (400, "file-beside-video".to_owned()));
    let other =
        send_raw(&ada, Method::POST, UPLOADS, &[("tus-resumable", "0.2.2"), ("upload-length", "1")], b"")
            .await;
    assert_eq!(other.status(), StatusCode::PRECONDITION_FAILED);
    let foreign = node.http_request(Method::POST, UPLOADS).header("origin", "http://evil.example");
    let foreign = foreign.header("cookie", &ada.cookie).header("upload-length", "1").send().await.unwrap();
    assert_eq!(code_of(foreign).await, (403, "other-origin".to_owned()));

    // An HTML page with the name of a video is not archived, and never shown as a page.
    let page = b"<html><script>alert(document.cookie)</script></html>";
    let path = sent(&ada, "film.mp4", page, "a film").await;
    let file = ada.get(&format!("{path}/file")).await;
    assert_eq!(file.headers()[header::CONTENT_TYPE], "video/mp4");
    assert_eq!(file.headers()[header::X_CONTENT_TYPE_OPTIONS], "nosniff");
    let taken = until_state(&node, &ada, &path, "taken").await;
    let api = format!("/api/v1/videos/{}", taken["video"].as_str().unwrap().replace(':', "%3A"));
    node.until("it failed", async || Ok(node.get(&api).await?["state"] == "failed")).await.unwrap();
    let list = ada.get("/upload").await.html().await;
    assert!(list.contains("Failed") && list.contains("a film"), "{list}");
    assert_eq!(ada.send(Method::DELETE, &path, &json!({})).await.status(), StatusCode::NO_CONTENT);

    // A user can have at most twenty unfinished uploads.
    for number in 0..20 {
        assert_eq!(begin_upload(&bob, "a.mp4", 10).await.status(), StatusCode::CREATED, "{number}");
    }
    assert_eq!(code_of(begin_upload(&bob, "a.mp4", 10).await).await, (403, "too-many-uploads".to_owned()));
    node.post("/api/v1/house", &json!({ "uploads": "trusted" })).await.unwrap();
    assert_eq!(code_of(begin_upload(&bob, "a.mp4", 10).await).await, (403, "uploads-closed".to_owned()));
    assert_eq!(begin_upload(&ada, "a.mp4", 10).await.status(), StatusCode::CREATED);
    assert!(bob.get("/add").await.html().await.contains("cannot upload files to this node"));
}

#[tokio::test]
async fn upload_form_works_without_javascript() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let audio = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
    let ada = Browser::invited(&node, "ada", "trusted").await;
    let form = |title: &str, name: &str| {
        let mut body = Vec::new();
        let head = |name: &str| format!("--end\r\nContent-Disposition: form-data; name=\"{name}\"");
        body.extend(
            format!("{}; filename=\"{name}\"\r\nContent-Type: audio/mp4\r\n\r\n", head("file")).bytes(),
        );
        body.extend(&audio);
        for (field, value) in
            [("title", title), ("description", "a <b>"), ("tags", "夏、home, "), ("group", "")]
        {
            body.extend(format!("\r\n{}\r\n\r\n{value}", head(field)).bytes());
        }
        body.extend(b"\r\n--end--\r\n");
        body
    };
    let kind = [("content-type", "multipart/form-data; boundary=end")];
    let untitled = send_raw(&ada, Method::POST, "/upload", &kind, &form(" ", "my_song.m4a")).await;
    assert_eq!(untitled.status(), StatusCode::SEE_OTHER);
    let items = state(&ada, UPLOADS).await["items"].clone();
    assert_eq!(items[0]["title"], "my song", "the file's name is the title");
    let refused = send_raw(&ada, Method::POST, "/upload", &kind, &form(" ", "song.txt")).await;
    assert_eq!(refused.status(), StatusCode::BAD_REQUEST);
    let page = refused.html().await;
    assert!(page.contains("song.txt was not uploaded: "), "{page}");
    let path = format!("/upload/{}", items[0]["id"].as_str().unwrap());
    let named = ada.form(&path, &[("do", "describe"), ("title", "a song"), ("tags", "夏、home")]).await;
    assert_eq!(named.status(), StatusCode::SEE_OTHER);
    let path = format!("{UPLOADS}/{}", items[0]["id"].as_str().unwrap());
    let taken = until_state(&node, &ada, &path, "taken").await;
    assert_eq!(taken["tags"], json!(["夏", "home"]));
    let nothing = send_raw(&ada, Method::POST, "/upload", &kind, b"--end--\r\n").await;
    assert_eq!(nothing.status(), StatusCode::BAD_REQUEST);
    // The same file comes again, with the subtitles that were forgotten.
    let video = taken["video"].as_str().unwrap();
    let is_renamed =
        async || Ok(node.get_as_admin(&format!("/api/v1/videos/{video}")).await?["title"] == "a song");
    node.until("the video has its new title", is_renamed).await.unwrap();
    let head = "--end\r\nContent-Disposition: form-data; name=\"file\"; filename=\"song.ja.srt\"";
    let again = [format!("{head}\r\n\r\n{SUBTITLES}\r\n").into_bytes(), form("again", "song.m4a")].concat();
    assert_eq!(send_raw(&ada, Method::POST, "/upload", &kind, &again).await.status(), StatusCode::SEE_OTHER);
    until_subtitled(&node, &format!("/watch/{video}")).await;
    // Having the file gives another user no right to change the video.
    let bob = Browser::invited(&node, "bob", "trusted").await;
    send_raw(&bob, Method::POST, "/upload", &kind, &again).await;
    let path = format!("{UPLOADS}/{}", state(&bob, UPLOADS).await["items"][0]["id"].as_str().unwrap());
    let failed = until_state(&node, &bob, &path, "failed").await;
    assert!(failed["reason"].as_str().unwrap().contains("Only that person or an admin"), "{failed}");
    let path = sent(&bob, "song.m4a", &audio, "mine").await;
    until_state(&node, &bob, &path, "taken").await;
    let renamed = bob.send(Method::POST, &path, &json!({ "title": "mine" })).await;
    assert_eq!(code_of(renamed).await, (409, "upload-settled".to_owned()));
    let path = upload(&bob, "mine", "public", &audio).await;
    let failed = until_state(&node, &bob, &path, "failed").await;
    assert!(failed["reason"].as_str().unwrap().contains("for another audience"), "{failed}");
    assert_eq!(node.get_as_admin(&format!("/api/v1/videos/{video}")).await.unwrap()["visibility"], "private");
    let own = format!("{UPLOADS}/{}", taken["id"].as_str().unwrap());
    assert_eq!(ada.send(Method::POST, &own, &json!({ "title": "a song" })).await.status(), StatusCode::OK);
    assert_eq!(node.get_as_admin(&format!("/api/v1/videos/{video}")).await.unwrap()["title"], "a song");
}

#[tokio::test]
async fn add_keeps_the_audience_of_a_link_and_never_applies_it_to_files() {
    let fixture = horahora_testnet::cluster::fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let created = node.cli_json(&["group", "create", "Keepers", "--private"]).await.unwrap();
    let (admin, group) = (Browser::admin(&node).await, created["id"].as_str().unwrap());
    let audiences = async |response: reqwest::Response| {
        let page = response.text().await.unwrap();
        ["<select id=\"group\"", "<select id=\"upload-group\""].map(|field| {
            let options = page.split_once(field).unwrap().1.split_once("\" selected").unwrap().0;
            options.rsplit_once('"').unwrap().1.to_owned()
        })
    };
    assert_eq!(audiences(admin.get("/add").await).await, [group, "default:private"]);
    let link = format!("{}/fixtube/watch/fxremoved", fixture.site());
    // The empty value is a choice too: everybody, if the video is public on its site.
    for chosen in ["", "private", group] {
        let rejected = admin.form("/add", &[("url", "no link"), ("group", chosen)]).await;
        assert_eq!(audiences(rejected).await, [chosen, "default:private"]);
        let added = admin.form("/add", &[("url", &link), ("group", chosen)]).await;
        let next = admin.get(added.headers()[header::LOCATION].to_str().unwrap()).await;
        assert_eq!(audiences(next).await, [chosen, "default:private"]);
    }
}

mod clients {
    use super::*;

    #[tokio::test]
    async fn tus_client_finishes_an_upload_over_a_broken_connection() {
        horahora_testnet::cluster::fixture().await.unwrap();
        let node = Node::start(&["--encoders", "0"]).await.unwrap();
        let video = samples().await.unwrap().join("bbb.mp4");
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("browser/upload.mjs");
        let mut program = tokio::process::Command::new("node");
        program.arg(script).args([&node.url(""), node.token()]).arg(&video).kill_on_drop(true);
        let done = program.output().await.unwrap();
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
        let output: Value = serde_json::from_slice(&done.stdout).unwrap();
        let bytes = fs::metadata(&video).unwrap().len();
        let all = bytes.to_string();
        assert!(output["resumed"].as_u64() < Some(bytes), "it went on with what was here: {output}");
        assert_eq!(
            (&output["again"], &output["same"], &output["whole"]),
            (&json!(0), &json!(true), &json!(bytes)),
            "{output}"
        );
        let told = &output["told"];
        assert_eq!((&told["upload-offset"], &told["upload-length"]), (&json!(all), &json!(all)), "{output}");
        assert_eq!(
            (&told["tus-resumable"], &told["upload-metadata"]),
            (&json!("1.0.0"), &json!("filename ZmlsbS5tcDQ="))
        );
    }

    #[tokio::test]
    async fn add_dialog_takes_links_codes_files_and_folders() {
        let fixture = horahora_testnet::cluster::fixture().await.unwrap();
        let node = Node::at(&fixture).await.unwrap();
        let audio = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("夏 & <b>")).unwrap();
        fs::write(dir.path().join("夏 & <b>/Beach.m4a"), different(&audio, 1)).unwrap();
        fs::write(dir.path().join("Song.m4a"), different(&audio, 2)).unwrap();
        fs::write(dir.path().join("Song.ja.srt"), SUBTITLES).unwrap();
        let source = format!("{}/fixtube/watch/fxremoved", fixture.site());
        let data = node.data().display().to_string();
        let folder = dir.path().to_str().unwrap();
        let args = ["--login", &node.login, "--source", &source, "--folder", folder, "--path", &data];
        let seen = run_browser_script("add.mjs", &args, "add", &[&node]).await;
        assert_eq!((&seen["pageErrors"], &seen["cspViolations"]), (&json!([]), &json!([])));
        until_subtitled(&node, seen["uploaded"].as_str().unwrap()).await;
        let bob = Browser::invited(&node, "bob", "viewer").await;
        for text in [folder, "hh1abc", "hhr1abc", "/ip4/127.0.0.1"] {
            assert_eq!(bob.form("/add", &[("url", text)]).await.status(), StatusCode::FORBIDDEN, "{text}");
        }
        let suggested = bob.form("/add", &[("url", &source)]).await;
        assert_eq!(suggested.headers()["location"], "/add?suggested=1");
    }

    #[tokio::test]
    async fn parallel_uploads_survive_a_broken_connection_and_keep_their_titles() {
        horahora_testnet::cluster::fixture().await.unwrap();
        let node = Node::start(&["--encoders", "0"]).await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        let audio = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
        fs::write(dir.path().join("My_holiday 2024.m4a"), different(&audio, 1)).unwrap();
        fs::write(dir.path().join("notes.txt"), "no film").unwrap();
        // An additional box makes the file longer than one part of an upload. Players skip it.
        let large = [&audio[..], &(10_u32 << 20).to_be_bytes(), b"free", &vec![0; (10 << 20) - 8]].concat();
        fs::write(dir.path().join("large.m4a"), large).unwrap();
        let ffmpeg = horahora_testnet::cluster::tools().await.unwrap().ffmpeg;
        let named = tokio::process::Command::new(ffmpeg)
            .args(["-v", "error", "-i"])
            .arg(samples().await.unwrap().join("audio.m4a"))
            .args(["-c", "copy", "-metadata", "title=夜想曲"])
            .arg(dir.path().join("track01.m4a"))
            .status();
        assert!(named.await.unwrap().success());
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("Summer.m4a"), different(&audio, 2)).unwrap();
        for beside in ["Summer.en.srt", "Summer.info.json", "Summer.jpg", ".DS_Store"] {
            fs::write(folder.path().join(beside), "beside the video").unwrap();
        }
        let (video, folder) = (dir.path().to_str().unwrap(), folder.path().to_str().unwrap());
        let args = ["--login", &node.login, "--film", video, "--folder", folder];
        let seen = run_browser_script("uploads.mjs", &args, "uploads", &[&node]).await;
        assert_eq!(seen["sum"], "Files uploaded: 3 of 4. 1 rejected.", "{seen}");
        let texts: Vec<_> =
            seen["texts"].as_array().unwrap().iter().map(|text| text.as_str().unwrap()).collect();
        let refused = "notes.txt This is not a video or audio file.";
        assert!(texts.iter().any(|text| text.starts_with(refused)), "{texts:?}");
        let mut titles: Vec<_> =
            seen["titles"].as_array().unwrap().iter().map(|title| title.as_str().unwrap()).collect();
        titles.sort_unstable();
        assert_eq!(titles, ["My holiday 2024", "large", "notes.txt", "夜想曲"]);
        assert_eq!(seen["offsets"], json!([8 << 20, 8 << 20]), "only the lost part is sent again");
        assert_eq!(seen["dropped"], "Dropped song");
        assert_eq!(seen["renamed"], json!({ "title": "夏祭りの歌", "tags": ["夏", "home"] }));
        // Metadata in a dropped folder is named once, with the way to import it.
        let inside: Vec<_> =
            seen["inside"].as_array().unwrap().iter().map(|text| text.as_str().unwrap()).collect();
        assert_eq!(inside.len(), 2, "{inside:?}");
        assert!(inside.iter().any(|text| text.contains("import of the folder")), "{inside:?}");
        let repeated = format!("/api/v1/videos/{}", seen["repeated"].as_str().unwrap());
        assert_eq!(node.get_as_admin(&repeated).await.unwrap()["visibility"], "me");
        let audiences = json!(["Visible to: Household (new videos only)", "Visible to: Only me"]);
        assert_eq!(seen["audiences"], audiences, "a running upload keeps its audience");
        assert_usable(&seen);
    }
}

#[tokio::test]
async fn private_subtitles_do_not_reach_a_shared_video() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    node.cli_json(&["group", "create", "Friends", "--private"]).await.unwrap();
    Clip::import(&node, &fixture, "trip", &["--group", "Friends"]).await;
    let head = "--end\r\nContent-Disposition: form-data; name=";
    let fields = format!(
        "{head}\"group\"\r\n\r\ndefault:private\r\n{head}\"title\"\r\n\r\ntrip\r\n\
         {head}\"file\"; filename=\"trip.ja.srt\"\r\n\r\n{SUBTITLES}\r\n{head}\"file\"; filename=\"trip.mp4\"\r\n\r\n"
    );
    let form = [fields.as_bytes(), &fixture.tiny_file("trip").await.unwrap(), b"\r\n--end--\r\n"].concat();
    let admin = Browser::admin(&node).await;
    send_raw(
        &admin,
        Method::POST,
        "/upload",
        &[("content-type", "multipart/form-data; boundary=end")],
        &form,
    )
    .await;
    let path = format!("{UPLOADS}/{}", state(&admin, UPLOADS).await["items"][0]["id"].as_str().unwrap());
    let failed = until_state(&node, &admin, &path, "failed").await;
    assert!(failed["reason"].as_str().unwrap().contains("cannot have a narrower audience"), "{failed}");
}
