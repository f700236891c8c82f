//! Comments, subtitles and other parts of videos from YouTube, and later checks for changes.

use std::collections::BTreeSet;

use horahora_testnet::fixture::youtube::watch_url;
use serde_json::{Value, json};

use crate::support::youtube::{Setup, items, missing_parts, rendition, subtitles};

/// The types of requests in the site's log that fetch a part.
const PARTS: [&str; 4] = ["thumbnail", "timedtext", "comments", "chat"];

#[tokio::test]
async fn all_parts_are_fetched_after_the_video() {
    let (setup, id) = (Setup::start().await, "waslive____");
    setup.set(id, json!({ "subtitles": ["en"], "captions": "ja", "comments": 3 }));
    let video = setup.archive(id).await;
    assert_eq!(video["missing_parts"], json!([]), "{video}");

    let log = setup.log(id);
    let last_download = log.iter().rposition(|entry| entry.what == "media").unwrap();
    for part in PARTS {
        let first = log.iter().position(|entry| entry.what == part);
        assert!(first.is_some_and(|first| first > last_download), "{part} follows the video: {log:#?}");
    }
    assert_eq!(cues(&setup, &video).await, ["en: manual en", "ja: asr ja"]);
    let translated = log.iter().find(|entry| entry.what == "timedtext" && entry.status != 200);
    assert!(translated.is_none(), "translated captions are not requested: {translated:?}");
    assert_eq!(setup.comments(id).await.len(), 3);
    assert_eq!(danmaku(&setup, &video).await, (0..30).map(|n| format!("Chat {n}")).collect::<Vec<_>>());

    let log = setup.youtube().log();
    let limited = log.iter().filter(|entry| !matches!(entry.what, "media" | "thumbnail")).count() as u64;
    let counted = setup.site().await["requests_today"].as_u64().unwrap();
    assert!(counted >= limited, "the request limit counts only {counted} of {limited} requests: {log:#?}");
}

#[tokio::test]
async fn captions_are_kept_only_without_subtitles_in_their_language() {
    let setup = Setup::start().await;
    let video = setup.archive("captions___").await;
    assert_eq!(cues(&setup, &video).await, ["ja: asr ja"], "only automatic captions exist");

    setup.set("both_______", json!({ "subtitles": ["ja"], "captions": "ja" }));
    let video = setup.archive("both_______").await;
    assert_eq!(cues(&setup, &video).await, ["ja: manual ja"], "the creator's subtitles are better");
}

#[tokio::test]
async fn other_audio_languages_are_stored_only_on_request() {
    let id = "languages__";
    let tracks = json!([
        { "lang": "en-US", "name": "English (US)", "default": true, "codecs": ["opus"] },
        { "lang": "de", "name": "German", "channels": 6, "codecs": ["aac"] },
        { "lang": "ja", "name": "Japanese original", "codecs": ["opus"] },
    ]);
    for (options, originals, languages) in [
        (vec![], vec!["opus ja", "vp9 360p"], vec!["ja"]),
        (
            vec!["--ytdlp-args=--audio-multistreams"],
            vec!["aac de", "opus en-US", "opus ja", "vp9 360p"],
            vec!["de", "en-US", "ja"],
        ),
    ] {
        let setup = Setup::with_options(&options).await;
        setup.set(id, json!({ "audio": tracks }));
        let video = setup.archive(id).await;
        assert_eq!(setup.originals(&video).await, originals, "{options:?}");
        assert_eq!(rendition(&video, "audio")["lang"], "ja", "{options:?}: the original is first: {video}");
        let audio = items(&video["renditions"]).iter().filter(|rendition| rendition["kind"] == "audio");
        let stored: BTreeSet<_> =
            audio.map(|rendition| rendition["lang"].as_str().unwrap_or_default()).collect();
        assert_eq!(Vec::from_iter(stored), languages, "{options:?}: {video}");
    }
}

#[tokio::test]
async fn the_most_liked_comments_are_kept_and_a_check_reads_only_the_newest() {
    let (setup, id) = (Setup::start().await, "popular____");
    setup.set(id, json!({ "comments": 2_020, "replies": 0 }));
    setup.archive(id).await;
    let comments = setup.comments(id).await;
    assert_eq!(comments.len(), 2_000);
    assert!(comments.contains(&"Comment 0".to_owned()), "the oldest comment has the most likes");
    assert!(!comments.contains(&"Comment 2019".to_owned()), "the newest comment has the fewest likes");

    let first_requests = setup.youtube().count("comments", id);
    setup.set(id, json!({ "comments": 2_021 }));
    setup.recheck(id).await;
    let comments = setup.comments(id).await;
    assert_eq!(comments.len(), 2_021, "a check adds the newest comments, and keeps the others");
    let later_requests = setup.youtube().count("comments", id) - first_requests;
    assert!(later_requests <= 12, "a check repeats {later_requests} of {first_requests} requests");
}

#[tokio::test]
async fn failing_comments_neither_fail_the_video_nor_mark_it_as_deleted() {
    let setup = Setup::start().await;
    for id in ["comments404", "comments500"] {
        setup.set(id, json!({ "subtitles": ["ja"] }));
        let video = setup.archive(id).await;
        assert_only_parts_are_missing(&setup, &video, &["comments: transient"]).await;
        assert_eq!(subtitles(&video), ["ja"], "{id}: other parts are not affected");
    }

    let id = "comments404";
    let video = setup.recheck(id).await;
    assert_only_parts_are_missing(&setup, &video, &["comments: transient"]).await;
    setup.set(id, json!({ "status": {} }));
    let video = setup.recheck(id).await;
    assert_eq!((missing_parts(&video), setup.comments(id).await.len()), (vec![], 5), "{video}");
}

#[tokio::test]
async fn failing_subtitles_are_reported_and_added_later() {
    let setup = Setup::start().await;
    for (id, status, code) in [
        ("subs429____", 429, "rate_limited"),
        ("subs500____", 500, "transient"),
        ("subs404____", 404, "transient"),
    ] {
        setup.set(id, json!({ "subtitles": ["en", "ja"], "status": { "timedtext:en": status } }));
        let video = setup.archive(id).await;
        assert_only_parts_are_missing(&setup, &video, &[&format!("subtitles en: {code}")]).await;
        assert_eq!(cues(&setup, &video).await, ["ja: manual ja"], "{id}: the other language is stored");

        let downloads = setup.youtube().count("media", id);
        setup.set(id, json!({ "status": {} }));
        let video = setup.recheck(id).await;
        assert_eq!(cues(&setup, &video).await, ["en: manual en", "ja: manual ja"], "{id}");
        assert_eq!((missing_parts(&video), setup.youtube().count("media", id)), (vec![], downloads), "{id}");
    }
}

#[tokio::test]
async fn a_failing_thumbnail_captions_and_chat_are_reported_and_added_later() {
    let (setup, id) = (Setup::start().await, "waslive____");
    setup.set(id, json!({ "captions": "ja", "status": { "thumbnail": 503, "timedtext": 429, "chat": 500 } }));
    let video = setup.archive(id).await;
    let expected = ["captions ja: rate_limited", "chat: transient", "thumbnail: transient"];
    assert_only_parts_are_missing(&setup, &video, &expected).await;
    assert!(!setup.has_thumbnail(&video).await, "a frame of the video is the poster");

    setup.set(id, json!({ "status": {} }));
    let video = setup.recheck(id).await;
    assert_eq!(video["missing_parts"], json!([]), "{video}");
    assert!(setup.has_thumbnail(&video).await);
    assert_eq!(cues(&setup, &video).await, ["ja: asr ja"]);
    assert_eq!(danmaku(&setup, &video).await.len(), 30);
}

#[tokio::test]
async fn a_check_adds_new_comments_subtitles_chapters_and_thumbnails() {
    let (setup, id) = (Setup::start().await, "growing____");
    setup.set(id, json!({ "description": "No chapters yet", "comments": 2 }));
    let first = setup.archive(id).await;
    assert_eq!((&first["chapters"], &first["subtitles"]), (&json!([]), &json!([])), "{first}");
    let downloads = setup.youtube().count("media", id);

    setup.set(id, json!({ "views": 456 }));
    let video = setup.recheck(id).await;
    assert_eq!(video["manifest"], first["manifest"], "more views alone make no new revision");

    // Title, description, tags and creator stay the same in the next three checks.
    setup.set(id, json!({ "comments": 4 }));
    setup.recheck(id).await;
    assert_eq!(setup.comments(id).await.len(), 4, "new comments");

    setup.set(id, json!({ "subtitles": ["ja"] }));
    let video = setup.recheck(id).await;
    assert_eq!(cues(&setup, &video).await, ["ja: manual ja"], "new subtitles");

    setup.set(id, json!({ "thumbnail_edition": 1 }));
    let video = setup.recheck(id).await;
    assert!(setup.has_thumbnail(&video).await);
    assert!(
        setup.file(&video, "poster.jpg").await != setup.file(&first, "poster.jpg").await,
        "new thumbnail"
    );

    setup.set(id, json!({ "description": "0:00 Start\n0:01 End" }));
    let video = setup.recheck(id).await;
    assert_eq!(items(&video["chapters"]).len(), 2, "new chapters: {video}");
    assert_eq!(
        (items(&video["captures"]).len(), setup.youtube().count("media", id)),
        (1, downloads),
        "{video}"
    );
}

#[tokio::test]
async fn a_throttled_or_empty_response_erases_nothing() {
    let (setup, id) = (Setup::start().await, "ordinary___");
    setup.set(id, json!({ "title": "Kettle symphony" }));
    let first = setup.archive(id).await;
    let comments = setup.comments(id).await;

    let empty =
        json!({ "throttled": false, "description": "", "keywords": [], "subtitles": [], "comments": 0 });
    for (case, options) in [("throttled", json!({ "throttled": true })), ("empty", empty)] {
        setup.set(id, options);
        let video = setup.recheck(id).await;
        let details = ["title", "description", "tags", "creator", "creator_id", "published_at", "duration_s"];
        for field in details.into_iter().chain(["chapters", "subtitles", "renditions", "gone_at"]) {
            assert_eq!(video[field], first[field], "{case}: {field}");
        }
        assert_eq!(setup.comments(id).await, comments, "{case}");
        assert!(setup.has_thumbnail(&video).await, "{case}");
        wait_until_found(&setup, "kettle").await;
    }

    setup.set(id, json!({ "title": "Teapot concerto" }));
    assert_eq!(setup.recheck(id).await["title"], "Teapot concerto");
    // Once the new title is in the index, a match for the old one cannot come from an outdated entry.
    wait_until_found(&setup, "teapot").await;
    wait_until_found(&setup, "kettle").await;
}

#[tokio::test]
async fn missing_parts_are_shown_on_the_command_line_and_to_members_until_they_arrive() {
    let (mut setup, id) = (Setup::start().await, "sabr_______");
    setup.set(id, json!({ "heights": [360], "subtitles": ["ja"], "status": { "timedtext": 429 } }));
    let expected = ["formats: forbidden", "subtitles ja: rate_limited"];
    let output = setup.node.cli(&["archive", &watch_url(id), "--wait"]).await.unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && printed.matches("still missing: ").count() == 2, "{output:?}");
    assert_eq!(missing_parts(&setup.when_idle(id).await), expected);
    assert!(setup.watch_page(id).await.contains("Parts missing"));

    setup.node.cli_json(&["group", "create", "Friends", "--private", "--copies", "0"]).await.unwrap();
    setup.node.cli_json(&["group", "add-videos"]).await.unwrap();
    setup
        .until("the video is in the group", async || Ok(setup.video(id).await["visibility"] == "group"))
        .await;
    setup.node.stop().await.unwrap();
    setup.node.cli_json(&["rebuild"]).await.unwrap();
    setup.node.restart().await.unwrap();
    assert_eq!(missing_parts(&setup.video(id).await), expected, "after a rebuild");

    // The member joins after the restart, which changes the first node's address.
    setup.node.address().await.unwrap();
    let (member, path) = (setup.another_node().await, format!("/api/v1/videos/youtube%3A{id}"));
    let invitation = setup.node.cli_json(&["invite"]).await.unwrap();
    member.cli_json(&["join", "--links=yes", invitation["ticket"].as_str().unwrap()]).await.unwrap();
    let has_parts = async |count: usize| -> anyhow::Result<bool> {
        Ok(member.get_as_admin(&path).await?["missing_parts"]
            .as_array()
            .is_some_and(|parts| parts.len() == count))
    };
    setup.until("the member shows the missing parts", async || has_parts(2).await).await;
    let video = member.get_as_admin(&path).await.unwrap();
    assert_eq!(missing_parts(&video), expected);
    assert!(items(&video["missing_parts"]).iter().all(|part| part["retry_at"].is_null()), "{video}");

    setup.set(id, json!({ "sabr": false, "status": {} }));
    assert_eq!(setup.recheck(id).await["missing_parts"], json!([]));
    setup.until("the member gets the better capture", async || has_parts(0).await).await;
}

/// The video plays, the site is not paused, and both the API and the watch page explain the missing parts.
async fn assert_only_parts_are_missing(setup: &Setup, video: &Value, expected: &[&str]) {
    assert_eq!((&video["state"], &video["gone_at"]), (&json!("done"), &Value::Null), "{video}");
    assert!(setup.node.play_through(video).await.unwrap() > 10_000);
    assert_eq!(missing_parts(video), expected, "{video}");
    assert_eq!(setup.site().await["closed_until"], Value::Null, "{video}");
    let page = setup.watch_page(video["id"].as_str().unwrap().trim_start_matches("youtube:")).await;
    let jobs = setup.node.get_as_admin("/api/v1/jobs").await.unwrap();
    let retries: Vec<_> = items(&jobs["items"]).iter().filter(|job| job["video"] == video["id"]).collect();
    let [retry] = retries[..] else { panic!("exactly one retry is listed: {jobs}") };
    assert!(retry["state"] == "waiting" && retry["reason"].is_string(), "{retry}");
    for missing in items(&video["missing_parts"]) {
        assert!(
            missing["retry_at"].is_u64() && missing["retry_at"] == retry["not_before"],
            "{missing} {retry}"
        );
        let reason = missing["reason"].as_str().unwrap();
        assert!(!reason.is_empty() && page.contains(reason), "{missing} is not on the page: {page}");
    }
}

/// The language and the text of each subtitle track, in alphabetical order: `ja: manual ja`.
async fn cues(setup: &Setup, video: &Value) -> Vec<String> {
    let mut cues = Vec::new();
    for (number, language) in items(&video["subtitles"]).iter().enumerate() {
        let file = setup.text(video, &format!("subtitles/{number}")).await;
        cues.push(format!("{}: {}", language.as_str().unwrap(), file.trim_end().lines().last().unwrap()));
    }
    cues.sort();
    cues
}

/// The texts of the danmaku that the player draws.
async fn danmaku(setup: &Setup, video: &Value) -> Vec<String> {
    let all: Value = serde_json::from_slice(&setup.file(video, "danmaku.json").await).unwrap();
    items(&all["comments"]).iter().map(|comment| comment["text"].as_str().unwrap().to_owned()).collect()
}

async fn wait_until_found(setup: &Setup, word: &str) {
    let found =
        async || Ok(setup.node.get_as_admin(&format!("/api/v1/search?q={word}")).await?["total"] == 1);
    setup.until(&format!("a search for {word} finds the video"), found).await;
}
