//! Archiving from YouTube through yt-dlp's real extractor.

use std::{fs, os::unix::fs::PermissionsExt as _};

use horahora_system::clock;
use horahora_testnet::{
    cluster,
    fixture::youtube::{COOKIES, LogEntry, channel_id, watch_url},
};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::youtube::{Setup, items, missing_parts, rendition, subtitles};

const HOUR_MS: u64 = 3_600_000;

#[tokio::test]
async fn an_ordinary_video_is_archived_with_all_its_details() {
    let (setup, id) = (Setup::start().await, "ordinary___");
    // Only the TV client gets links, and the media server refuses them unless both challenges are solved.
    setup.set(id, json!({ "sabr": ["visionos"] }));
    let video = setup.archive(id).await;
    assert_eq!(setup.originals(&video).await, ["opus", "vp9 360p"], "neither DRC audio nor a storyboard");
    assert!(setup.node.play_through(&video).await.unwrap() > 10_000);
    assert_eq!((&video["title"], &video["creator"]), (&json!("普通の動画"), &json!("Fixture")), "{video}");
    let chapters = json!([{ "at_ms": 0, "title": "Start" }, { "at_ms": 1000, "title": "End" }]);
    assert_eq!((&video["chapters"], subtitles(&video)), (&chapters, vec!["en", "ja"]), "{video}");
    assert_eq!((&video["missing_parts"], &video["reason"]), (&json!([]), &Value::Null), "{video}");
    assert!(setup.has_thumbnail(&video).await, "the small thumbnail replaces the missing large ones");
    let comments = setup.comments(id).await;
    assert_eq!(comments.len(), 25 + 3 * 2, "{comments:?}");
    assert!(comments.contains(&"Reply 1 to 20".to_owned()), "{comments:?}");

    let log = setup.log(id);
    let before_download = log.iter().take_while(|entry| entry.what != "media");
    assert_eq!(before_download.filter(|entry| entry.what == "watch").count(), 1, "one extraction: {log:#?}");
    assert!(log.iter().filter(|entry| entry.what == "timedtext").all(|entry| entry.impersonated), "{log:#?}");
    assert_no_secrets(&setup, &video).await;
}

#[tokio::test]
async fn av1_opus_and_hdr_are_copied() {
    let setup = Setup::start().await;
    setup.set("av1________", json!({ "codecs": ["avc", "vp9", "av1"], "heights": [144], "muxed": false }));
    setup.set("vp9________", json!({ "heights": [144], "muxed": false }));
    for (id, original, codec) in [("av1________", "av1 144p", "av01"), ("vp9________", "vp9 144p", "vp09")] {
        let video = setup.archive(id).await;
        let originals = setup.originals(&video).await;
        assert!(originals.len() == 2 && originals.contains(&original.to_owned()), "{id}: {originals:?}");
        for (kind, codec) in [("video", codec), ("audio", "opus")] {
            let copied = |rendition: &Value| {
                rendition["codecs"].as_str().unwrap().to_lowercase().starts_with(codec) && is_copy(rendition)
            };
            assert!(items(&video["renditions"]).iter().any(copied), "{id}: the {kind} is copied: {video}");
        }
    }
    setup.set("av1hdr_____", json!({ "heights": [144], "muxed": false }));
    let hdr = setup.archive("av1hdr_____").await;
    assert_eq!(setup.originals(&hdr).await, ["hdr 144p", "opus"]);
    assert!(is_copy(rendition(&hdr, "video")), "{hdr}");
    assert!(setup.node.play_through(&hdr).await.unwrap() > 0);
}

#[tokio::test]
async fn upscaled_formats_are_neither_stored_nor_a_reason_for_another_capture() {
    let (setup, id) = (Setup::start().await, "upscaled___");
    let video = setup.archive(id).await;
    assert_eq!(setup.originals(&video).await, ["opus", "vp9 360p"]);
    assert_eq!(video["missing_parts"], json!([]));

    let downloads = setup.youtube().count("media", id);
    setup.set(id, json!({ "upscaled": [720, 1080] }));
    let video = setup.recheck(id).await;
    assert_eq!(
        (items(&video["captures"]).len(), setup.youtube().count("media", id)),
        (1, downloads),
        "{video}"
    );
}

#[tokio::test]
async fn withheld_formats_are_reported_and_fetched_later() {
    let (setup, id) = (Setup::start().await, "sabr_______");
    let video = setup.archive(id).await;
    assert_eq!(setup.originals(&video).await, ["muxed 360p"]);
    assert!(video["reason"].as_str().is_some_and(|reason| reason.contains("withheld")), "{video}");
    let [missing] = items(&video["missing_parts"]) else { panic!("one part is missing: {video}") };
    assert_eq!(missing["part"], "formats", "{video}");
    assert!(missing["retry_at"].as_u64().unwrap() <= clock::now().0 + HOUR_MS, "{video}");

    let video = setup.recheck(id).await;
    assert_eq!(items(&video["captures"]).len(), 1, "360p is not stored twice: {video}");
    assert_eq!(video["missing_parts"][0]["part"], "formats", "the formats are still withheld: {video}");

    setup.set(id, json!({ "sabr": false }));
    let video = setup.recheck(id).await;
    assert_eq!(setup.originals(&video).await, ["opus", "vp9 720p"]);
    assert_eq!((&video["missing_parts"], &video["reason"]), (&json!([]), &Value::Null), "{video}");
}

#[tokio::test]
async fn the_original_language_wins_against_every_dub() {
    let setup = Setup::start().await;
    for (id, options, expected, case) in [
        ("dubbed_____", json!({}), ["opus ja", "vp9 360p"], "the dub is the default track"),
        ("dubbedaac__", json!({}), ["aac ja", "vp9 360p"], "the dub has a better codec"),
        ("dubbedavc__", json!({ "max_height": 360 }), ["avc 360p", "opus ja"], "format 18 has the dub"),
    ] {
        let video = setup.archive_with(id, options).await;
        assert_eq!(setup.originals(&video).await, expected, "{case}");
        assert_eq!(rendition(&video, "audio")["lang"], "ja", "{case}: {video}");
    }
}

#[tokio::test]
async fn a_stretched_video_gets_the_aspect_ratio_of_its_tag() {
    let setup = Setup::start().await;
    let video = setup.archive("stretched__").await;
    let shown = rendition(&video, "video");
    let ratio = shown["width"].as_f64().unwrap() / shown["height"].as_f64().unwrap();
    assert!((ratio - 4.0 / 3.0).abs() < 0.01, "{shown}");
    assert_eq!(setup.originals(&video).await, ["opus", "vp9 360p"], "the original is unchanged");
}

#[tokio::test]
async fn a_stream_that_just_ended_is_archived_at_once() {
    let setup = Setup::start().await;
    // The site has four fragments of one second.
    setup.set("postlive___", json!({ "seconds": 4 }));
    let video = setup.archive("postlive___").await;
    let mpd = setup.text(&video, "manifest.mpd").await;
    assert!(mpd.contains(r#"mediaPresentationDuration="PT4."#), "all fragments are stored: {mpd}");
    assert_eq!(rendition(&video, "audio")["channels"], 2, "{video}");
    assert!(setup.node.play_through(&video).await.unwrap() > 10_000);
    let running = setup.request(&watch_url("live_______"), json!({})).await;
    assert_eq!((&running["state"], &running["code"]), (&json!("waiting"), &json!("not_yet")), "{running}");
}

#[tokio::test]
async fn downloads_use_ranges_and_resume_only_the_same_file() {
    let setup = Setup::start().await;
    let large = setup.archive("large______").await;
    assert_eq!(setup.originals(&large).await, ["avc 480p", "opus"]);
    let starts = range_starts(&setup.log("large______"));
    // yt-dlp varies the size of a range by 5 %.
    assert!(matches!(starts[..], [0, 9_900_000..=10_485_760]), "{starts:?}");

    setup.set(
        "replaced___",
        json!({ "codecs": ["avc"], "heights": [480], "padding": 1 << 20, "cut_after": 20_000 }),
    );
    for (id, edition, original, resumes) in
        [("expiring___", 0, "avc 480p", true), ("replaced___", 1, "avc 480p edition 1", false)]
    {
        let request = setup.request(&watch_url(id), json!({})).await;
        assert_eq!(request["state"], "waiting", "{id}: the link has expired: {request}");
        let earlier_requests = setup.log(id).len();
        setup.set(id, json!({ "cut_after": null, "edition": edition }));
        // A new request for the same link retries at once.
        setup.node.request(&watch_url(id)).await.unwrap();
        setup.until("the retry succeeds", async || Ok(setup.video(id).await["state"] == "done")).await;
        assert_eq!(setup.originals(&setup.when_idle(id).await).await, [original, "opus"], "{id}");
        let starts = range_starts(&setup.log(id)[earlier_requests..]);
        assert_eq!(!starts.contains(&0), resumes, "{id}: {starts:?}");
    }
}

#[tokio::test]
async fn a_paid_video_is_not_replaced_by_its_trailer() {
    let setup = Setup::start().await;
    setup.set("paid2______", json!({ "title": "Another paid film", "trailer": "ordinary___" }));
    setup.youtube().set(json!({ "channels": { "@films": { "videos": ["paid2______", "short______"] } } }));
    let request = setup.request(&watch_url("paid_______"), json!({})).await;
    assert_eq!(
        (&request["state"], &request["code"]),
        (&json!("needs-operator"), &json!("login")),
        "{request}"
    );

    setup.request("https://www.youtube.com/@films/videos", json!({})).await;
    let listed = setup.when_idle("paid2______").await;
    assert_eq!((&listed["code"], &listed["manifest"]), (&json!("login"), &Value::Null), "{listed}");
    assert_eq!(setup.youtube().count("media", "ordinary___"), 0, "the trailer is never downloaded");
}

#[tokio::test]
async fn refusals_get_their_codes_and_request_limits_never_mark_a_video_as_deleted() {
    let setup = Setup::start().await;
    for (id, state, code) in [
        ("removed____", "gone", "gone"),
        ("terminated_", "gone", "gone"),
        ("country____", "needs-operator", "geo"),
        ("premiere___", "waiting", "not_yet"),
        ("members____", "needs-operator", "login"),
        ("age________", "needs-operator", "login"),
    ] {
        let request = setup.request(&watch_url(id), json!({})).await;
        assert_eq!((&request["state"], &request["code"]), (&json!(state), &json!(code)), "{id}: {request}");
    }

    let id = "short______";
    setup.archive(id).await;
    for refusal in ["bot", "try_later"] {
        // A block also covers the video with which the node tests the site.
        for id in [id, "jNQXAC9IVRw"] {
            setup.set(id, json!({ "refusal": refusal }));
        }
        let video = setup.recheck(id).await;
        assert_eq!(
            (&video["state"], &video["gone_at"]),
            (&json!("done"), &Value::Null),
            "{refusal}: {video}"
        );
        assert_eq!(setup.site().await["code"], "rate_limited", "{refusal}");
    }
}

#[tokio::test]
async fn cookies_are_sent_only_for_videos_that_need_an_account() {
    let setup = Setup::start().await;
    let save = setup
        .node
        .http_request(Method::PUT, "/api/v1/sites/youtube.com/cookies")
        .bearer_auth(setup.node.token());
    assert_eq!(save.json(&json!({ "cookies": COOKIES })).send().await.unwrap().status(), 204);

    // The clients that yt-dlp uses for accounts would get only format 18.
    setup.set("guest______", json!({ "sabr": ["tv"], "subtitles": ["ja"], "comments": 1 }));
    let video = setup.archive("guest______").await;
    assert_eq!(setup.originals(&video).await, ["opus", "vp9 360p"]);
    let log = setup.youtube().log();
    assert!(log.iter().all(|entry| !entry.account), "{log:#?}");

    for id in ["members____", "age________"] {
        setup.set(id, json!({ "subtitles": ["ja"], "comments": 1 }));
        let video = setup.archive(id).await;
        assert_eq!(setup.originals(&video).await, ["opus", "vp9 360p"], "{id}");
        assert!(!setup.log(id)[0].account, "{id} is tried as a guest first");
        assert_eq!((subtitles(&video), missing_parts(&video)), (vec!["ja"], vec![]), "{id}");
        assert_eq!(setup.comments(id).await, ["Comment 0"], "{id}");
        assert_no_secrets(&setup, &video).await;
    }
}

#[tokio::test]
async fn own_extractor_arguments_keep_the_limit_for_comments() {
    let setup = Setup::with_options(&["--ytdlp-args=--extractor-args youtube:player_client=visionos"]).await;
    let id = "popular____";
    setup.set(id, json!({ "comments": 1, "replies": 15 }));
    setup.archive(id).await;
    assert_eq!(setup.comments(id).await.len(), 1 + 10, "a thread keeps ten replies");
    let log = setup.log(id);
    assert!(
        log.iter().filter(|entry| entry.what == "player").all(|entry| entry.detail == "visionos"),
        "{log:#?}"
    );
}

#[tokio::test]
async fn a_channel_includes_all_tabs_and_checks_read_only_its_uploads() {
    let mut setup = Setup::start().await;
    // The interval of checks is an environment variable. The node is started by a program in its folder, if there is one.
    let (script, program) = (setup.node.data().join("horahora"), cluster::binary().unwrap());
    fs::write(&script, format!("#!/bin/sh\nHORAHORA_CHECK_SECONDS=6 exec '{}' \"$@\"\n", program.display()))
        .unwrap();
    fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).unwrap();
    setup.node.restart().await.unwrap();

    let set_tabs = |videos: &[&str], shorts: &[&str]| {
        let tabs = json!({ "videos": videos, "shorts": shorts, "streams": ["waslive____"] });
        setup.youtube().set(json!({ "channels": { "@fixture": tabs } }));
    };
    set_tabs(&["translated_"], &["short______"]);
    let options = json!({ "follow": true, "media": false, "comments": false });
    let request = setup.request("https://www.youtube.com/@fixture", options).await;
    assert_eq!((&request["state"], &request["counts"]["done"]), (&json!("done"), &json!(3)), "{request}");

    // A check that began before the first video was archived lacks the channel's ID, and reads the tabs.
    let has_no_check = async || {
        let jobs = setup.node.get_as_admin("/api/v1/jobs").await?;
        Ok(!items(&jobs["items"]).iter().any(|job| job["kind"] == "list" && job["state"] == "running"))
    };
    setup.until("no earlier check is running", has_no_check).await;
    let earlier_requests = setup.youtube().log().len();
    for id in ["newvideo___", "newshort___"] {
        setup.set(id, json!({ "days_ago": 0 }));
    }
    set_tabs(&["newvideo___", "translated_"], &["newshort___", "short______"]);
    let path = format!("/api/v1/requests/{}", request["id"].as_str().unwrap());
    setup
        .until("both uploads are archived", async || {
            Ok(setup.node.get_as_admin(&path).await?["counts"]["done"] == 5)
        })
        .await;

    let uploads = channel_id("@fixture").replacen("UC", "UU", 1);
    let log = setup.youtube().log().split_off(earlier_requests);
    let lists: Vec<_> =
        log.iter().filter(|entry| matches!(entry.what, "list" | "browse" | "unknown")).collect();
    assert!(!lists.is_empty() && lists.iter().all(|entry| entry.detail.ends_with(&uploads)), "{lists:#?}");
    let two_per_check = lists.windows(2).all(|pair| pair[0].what != pair[1].what);
    assert!(two_per_check, "each check reads the page and calls the API once: {lists:#?}");
}

/// Everyone may read the info.json.
async fn assert_no_secrets(setup: &Setup, video: &Value) {
    let info = setup.text(video, "info.json").await;
    assert!(info.contains(video["title"].as_str().unwrap()), "{info}");
    for secret in ["googlevideo.com", "203.0.113.7", "api/timedtext", "-secret"] {
        assert!(!info.contains(secret), "{secret} is in {info}");
    }
}

fn is_copy(rendition: &Value) -> bool {
    items(&rendition["recipe"]["args"]).contains(&json!("copy"))
}

/// The first byte of each request for the H.264 file with 480 lines.
fn range_starts(log: &[LogEntry]) -> Vec<u64> {
    let start =
        |entry: &LogEntry| entry.range.as_ref()?.strip_prefix("bytes=")?.split('-').next()?.parse().ok();
    let requests = log.iter().filter(|entry| entry.what == "media" && entry.detail == "135");
    requests.map(|entry| start(entry).unwrap_or(0)).collect()
}
