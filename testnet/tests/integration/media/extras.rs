//! Additional data of a video: preview images, chapters, loudness, subtitles and danmaku.

use std::path::Path;

use horahora_system::tools::Toolset;
use horahora_testnet::cluster::{Node, PUBLISH_ALL, fixture, tools};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::html::Html;

async fn run(program: &Path, args: &[&str]) -> Vec<u8> {
    let done = Command::new(program).args(args).output().await.unwrap();
    assert!(done.status.success(), "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
    done.stdout
}

/// A video of twelve seconds: first red, then blue, with audio of a known loudness, subtitles in two languages and two
/// chapters.
async fn film(tools: &Toolset, dir: &Path) {
    let path = |name: &str| dir.join(name).to_string_lossy().into_owned();
    let aside = tempfile::tempdir().unwrap();
    let beside = |name: &str, text: &str| {
        std::fs::write(aside.path().join(name), text).unwrap();
        aside.path().join(name).to_string_lossy().into_owned()
    };
    let ja = beside("ja.srt", "1\n00:00:01,000 --> 00:00:02,500\n<i>こんにちは</i>\n");
    let en = beside(
        "en.srt",
        "1\n00:00:01,000 --> 00:00:02,500\n{\\an8}a & b\n\n2\n00:00:04,000 --> 00:00:05,000\nlate\n",
    );
    let parts = beside(
        "parts.txt",
        ";FFMETADATA1\n[CHAPTER]\nTIMEBASE=1/1000\nSTART=0\nEND=6000\ntitle=序\n[CHAPTER]\nTIMEBASE=1/1000\nSTART=6000\nEND=12000\ntitle=Second <theme>\n",
    );
    // EBU Tech 3341, test case 1: a sine of 1 kHz at -23 dBFS in both channels is -23 LUFS.
    let sine = "aevalsrc=0.070795*sin(2000*PI*t)|0.070795*sin(2000*PI*t):s=48000:d=12";
    let picture = "color=red:s=320x180:r=25:d=6[r];color=blue:s=320x180:r=25:d=6[b];[r][b]concat[v]";
    let args = [
        "-nostdin",
        "-v",
        "error",
        "-f",
        "lavfi",
        "-i",
        sine,
        "-i",
        &ja,
        "-i",
        &en,
        "-i",
        &parts,
        "-filter_complex",
        picture,
        "-map",
        "[v]",
        "-map",
        "0:a",
        "-map",
        "1:s",
        "-map",
        "2:s",
        "-map_metadata",
        "3",
        "-c:v",
        "libx264",
        "-preset",
        "ultrafast",
        "-g",
        "50",
        "-pix_fmt",
        "yuv420p",
        "-c:a",
        "pcm_s16le",
        "-c:s",
        "ass",
        "-metadata:s:s:0",
        "language=jpn",
        "-metadata:s:s:0",
        "title=歌詞",
        "-metadata:s:s:1",
        "language=eng",
        &path("film.mkv"),
    ];
    run(&tools.ffmpeg, &args).await;
    std::fs::write(dir.join("film.fr.srt"), "1\n00:00:03,000 --> 00:00:04,000\nBonjour\n").unwrap();
    let danmaku = r"Dialogue: 2,0:00:01.00,0:00:09.00,,,0,0,0,,{\move(1280,0,-200,0)}wow";
    std::fs::write(dir.join("film.ass"), danmaku).unwrap();
}

/// The colour of an image in a sheet: red, green and blue.
async fn colour(tools: &Toolset, sheet: &Path, (x, y): (u32, u32)) -> [u8; 3] {
    let crop = format!("crop=160:90:{x}:{y},scale=1:1:flags=area,format=rgb24");
    let args = [
        "-v",
        "error",
        "-i",
        sheet.to_str().unwrap(),
        "-vf",
        &crop,
        "-frames:v",
        "1",
        "-f",
        "rawvideo",
        "pipe:1",
    ];
    run(&tools.ffmpeg, &args).await.try_into().unwrap()
}

#[tokio::test]
async fn imported_file_gets_chapters_subtitles_previews_and_loudness() {
    let tools = tools().await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    film(&tools, folder.path()).await;
    let node = Node::start(&[PUBLISH_ALL]).await.unwrap();
    node.cli(&["import", folder.path().to_str().unwrap()]).await.unwrap();
    let first = async || {
        let videos = node.get_as_admin("/api/v1/videos").await?;
        Ok(videos["items"][0]["state"] == "done")
    };
    node.until("the video is archived", first).await.unwrap();
    let id = node.get_as_admin("/api/v1/videos").await.unwrap()["items"][0]["id"]
        .as_str()
        .unwrap()
        .replace(':', "%3A");
    let video = node.get_as_admin(&format!("/api/v1/videos/{id}")).await.unwrap();
    let manifest = video["manifest"].as_str().unwrap().to_owned();
    let text = async |name: &str| {
        String::from_utf8(node.bytes(&format!("/media/{manifest}/{name}")).await.unwrap().to_vec()).unwrap()
    };

    let chapters = json!([{"at_ms": 0, "title": "序"}, {"at_ms": 6000, "title": "Second <theme>"}]);
    assert_eq!(video["chapters"], chapters);
    let cues = text("chapters.vtt").await;
    assert!(cues.ends_with("00:00:06.000 --> 00:00:12.000\nSecond &lt;theme&gt;\n"), "{cues}");

    // The site's subtitles are kept. The browser version is created from them, or extracted from the video file.
    assert_eq!(video["subtitles"], json!(["fr", "jpn", "eng", "fr"]), "{video}");
    assert!(text("subtitles/0").await.starts_with("1\n00:00:03,000"));
    let words = [(1, "<i>こんにちは</i>"), (2, " line:0\na &amp; b"), (3, "Bonjour")];
    for (number, word) in words {
        let vtt = text(&format!("subtitles/{number}")).await;
        assert!(vtt.starts_with("WEBVTT") && vtt.contains(word), "{number}: {vtt}");
    }

    let danmaku: Value = serde_json::from_str(&text("danmaku.json").await).unwrap();
    assert_eq!(danmaku["comments"][0]["text"], "wow", "{danmaku}");

    let audio = video["renditions"].as_array().unwrap().iter().find(|r| r["id"] == "a0").unwrap();
    let (lufs, peak) = (&audio["loudness"]["lufs"], &audio["loudness"]["peak_db"]);
    assert!((lufs.as_f64().unwrap() + 23.0).abs() < 0.25, "{audio}");
    assert!((peak.as_f64().unwrap() + 23.0).abs() < 0.5, "{audio}");

    let board = json!({"width": 160, "height": 90, "columns": 5, "rows": 5, "every_ms": 1000, "pictures": 12, "sheets": 1});
    assert_eq!(video["storyboard"], board);
    let cues = text("storyboard.vtt").await;
    assert_eq!(cues.matches("-->").count(), 12, "{cues}");
    assert!(cues.contains("00:00:07.000 --> 00:00:08.000\nstoryboard/0.jpg#xywh=320,90,160,90\n"), "{cues}");
    let sheet = folder.path().join("sheet.jpg");
    std::fs::write(&sheet, node.bytes(&format!("/media/{manifest}/storyboard/0.jpg")).await.unwrap())
        .unwrap();
    let (early, late) = (colour(&tools, &sheet, (160, 0)).await, colour(&tools, &sheet, (320, 90)).await);
    assert!(early[0] > 200 && early[2] < 60, "red at 1 s: {early:?}");
    assert!(late[2] > 200 && late[0] < 60, "blue at 7 s: {late:?}");
    assert_eq!(
        node.http_request(reqwest::Method::GET, &format!("/media/{manifest}/storyboard/1.jpg"))
            .send()
            .await
            .unwrap()
            .status(),
        404
    );

    let page = Html::new(node.bytes(&format!("/watch/{id}")).await.unwrap());
    assert!(page.contains("label=\"日本語 (歌詞)\""), "{page}");
    for part in ["data-title=\"Second &lt;theme&gt;\"", "data-board=", "data-lufs=\"-23", "label=\"English\""]
    {
        assert!(
            page.contains(part) || page.replace("&#60;", "&lt;").replace("&#62;", "&gt;").contains(part),
            "{part}: {page}"
        );
    }
}

/// The node decodes only some frames. The short clip has one key frame, and the other has one every 3.5 s.
#[tokio::test]
async fn previews_equal_those_from_all_frames_and_a_short_clip_has_one() {
    let (tools, folder) = (tools().await.unwrap(), tempfile::tempdir().unwrap());
    let path = |name: &str| folder.path().join(name).to_string_lossy().into_owned();
    let ffmpeg = async |before: &str, file: &str, after: &str| {
        let args: Vec<&str> = before.split(' ').chain([file]).chain(after.split_whitespace()).collect();
        run(&tools.ffmpeg, &args).await
    };
    for (name, seconds) in [("short.mp4", 1.5), ("long.mp4", 7.5)] {
        let source =
            format!("-v error -f lavfi -i testsrc2=s=160x90:r=30:d={seconds} -preset veryfast -g 105");
        ffmpeg(&source, &path(name), "").await;
    }
    let node = Node::start(&[PUBLISH_ALL]).await.unwrap();
    node.import_all(folder.path()).await.unwrap();
    let videos = node.get_as_admin("/api/v1/videos").await.unwrap();
    let sheet = async |url: &str| {
        let video = videos["items"].as_array().unwrap().iter().find(|video| video["url"] == url).unwrap();
        let manifest = video["manifest"].as_str().unwrap();
        node.bytes(&format!("/media/{manifest}/storyboard/0.jpg")).await.unwrap().to_vec()
    };
    assert!(!sheet("file:short.mp4").await.is_empty());
    let plain = "-vf fps=fps=1:start_time=0:round=down,scale=160:90:flags=bicubic+accurate_rnd+bitexact,setsar=1,\
                 format=yuvj420p,tpad=stop=-1:stop_mode=clone,tile=5x5 \
                 -frames:v 1 -threads 1 -flags +bitexact -q:v 5 -f image2pipe -c:v mjpeg pipe:1";
    let expected = ffmpeg("-v error -i", &path("long.mp4"), plain).await;
    assert!(sheet("file:long.mp4").await == expected, "the sheets differ");
}

#[tokio::test]
async fn danmaku_of_all_rechecks_are_merged_without_duplicates() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let all = async |id: &str| -> Value {
        let video = node.get_as_admin(&format!("/api/v1/videos/{}", id.replace(':', "%3A"))).await.unwrap();
        node.get_as_admin(&format!("/media/{}/danmaku.json", video["manifest"].as_str().unwrap()))
            .await
            .unwrap()
    };
    let said = |whole: &Value| {
        let comments = whole["comments"].as_array().unwrap();
        comments.iter().map(|c| c["text"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    node.archive("https://www.nicovideo.jp/watch/sm9").await.unwrap();
    let before = all("niconico:sm9").await;
    assert_eq!(before["form"], "niconico");
    assert_eq!(said(&before)[..2], ["うぽつ", "888888"]);
    assert_eq!(before["comments"][1]["commands"], json!(["184", "red", "big"]), "{before}");
    // Later the site has a new comment, and an old one was deleted.
    fixture.remake("sm9");
    node.post("/api/v1/videos/niconico%3Asm9/look", &json!({})).await.unwrap();
    let looked = async || {
        Ok(!node.get_as_admin("/api/v1/videos/niconico%3Asm9").await?["looks"].as_array().unwrap().is_empty())
    };
    node.until("the recheck has finished", looked).await.unwrap();
    let after = all("niconico:sm9").await;
    let (before, after) = (said(&before), said(&after));
    assert!(
        before.iter().all(|text| after.contains(text)) && after.len() > before.len(),
        "{before:?} {after:?}"
    );

    node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    let plain = all("fixtube:fx1").await;
    assert_eq!((&plain["form"], said(&plain).len()), (&json!("plain"), 4), "{plain}");
}
