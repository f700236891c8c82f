//! Downloading a video as one file.

use std::{fs, path::Path};

use horahora_testnet::{
    cluster::{self, Node, PUBLISH_ALL},
    jellyfin_app::App,
    stored::until_idle,
};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::{
    client::{Browser, PASSWORD},
    imports::import_and_wait,
};

/// Niconico sends video and audio separately. The other video has subtitles and chapters.
#[tokio::test]
async fn a_video_is_one_file_with_sound_chapters_subtitles_and_cover() {
    let fixture = cluster::fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let tools = cluster::tools().await.unwrap();
    for (url, subtitles, chapters) in [
        ("https://www.nicovideo.jp/watch/sm9".to_owned(), 0, 0),
        (format!("{}/fixtube/watch/fx1", fixture.site()), 2, 2),
    ] {
        let video = node.archive(&url).await.unwrap().remove(0);
        let path = format!("/media/{}/download", video["manifest"].as_str().unwrap());
        let response = node.http_request(reqwest::Method::GET, &path).send().await.unwrap();
        let name = response.headers()["content-disposition"].to_str().unwrap().to_owned();
        assert!(name.contains("filename*=UTF-8''%") && name.ends_with("%2Emp4"), "{name}");
        let bytes = response.bytes().await.unwrap();

        let part = node
            .http_request(reqwest::Method::GET, &path)
            .header("range", "bytes=1000-")
            .send()
            .await
            .unwrap();
        assert_eq!(part.status(), 206, "an interrupted download continues");
        assert_eq!(part.bytes().await.unwrap(), bytes[1000..]);

        let file = node.data().join("download.mp4");
        fs::write(&file, &bytes).unwrap();
        let mut probe = Command::new(&tools.ffprobe);
        let probe = probe.args(["-v", "error", "-of", "json", "-show_streams", "-show_chapters"]).arg(&file);
        let found: Value = serde_json::from_slice(&probe.output().await.unwrap().stdout).unwrap();
        let count = |name: &str, value: &str| {
            found["streams"].as_array().unwrap().iter().filter(|stream| stream[name] == value).count()
        };
        // The cover also counts as a video stream.
        assert_eq!((count("codec_type", "video"), count("codec_type", "audio")), (2, 1), "{found}");
        assert_eq!(
            (count("codec_name", "mjpeg"), count("codec_name", "mov_text")),
            (1, subtitles),
            "{found}"
        );
        assert_eq!(found["chapters"].as_array().unwrap().len(), chapters, "{found}");
    }

    // Browsers show a page in the user's language. Programs get JSON.
    for (accept, start) in
        [("text/html,*/*;q=0.8", "<!doctype html>\n<html lang=\"ja\""), ("*/*", "{\"code\":")]
    {
        let request =
            node.http_request(reqwest::Method::GET, "/media/nothing/download").header("accept", accept);
        let response = request.header("accept-language", "ja").send().await.unwrap();
        assert_eq!(response.status(), 400);
        let body = response.text().await.unwrap();
        assert!(body.starts_with(start), "{body}");
    }
}

/// Creates a file of two seconds with H.264 video and AAC audio. `more` adds streams from the inputs 0 (video) and 1 (audio).
async fn make(file: &Path, more: &str) {
    let args = "-v error -f lavfi -i testsrc2=s=160x90:r=10:d=2 -f lavfi -i sine=d=2:r=48000 \
                -map 0 -map 1 -pix_fmt yuv420p -c:v libx264 -c:a aac";
    let mut ffmpeg = Command::new(cluster::tools().await.unwrap().ffmpeg);
    let made =
        ffmpeg.args(args.split_whitespace()).args(more.split_whitespace()).arg(file).output().await.unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
}

/// Downloads a video, and returns ffprobe's description of the file.
async fn downloaded(node: &Node, video: &Value) -> Value {
    let file = node.data().join("download");
    let path = format!("/media/{}/download", video["manifest"].as_str().unwrap());
    fs::write(&file, node.bytes(&path).await.unwrap()).unwrap();
    let mut ffprobe = Command::new(cluster::tools().await.unwrap().ffprobe);
    ffprobe
        .args(["-v", "error", "-of", "json", "-show_streams", "-show_chapters", "-show_format"])
        .arg(&file);
    serde_json::from_slice(&ffprobe.output().await.unwrap().stdout).unwrap()
}

#[tokio::test]
async fn unusable_extra_streams_do_not_damage_a_video_and_stay_in_its_download() {
    let dir = tempfile::tempdir().unwrap();
    // File, extra streams, a codec tag to replace by an unknown one, renditions, codecs of the download unless it is the original.
    let cases = [
        ("spatial.mov", "-map 1 -map 1 -c:a:1 pcm_alaw", Some(b"alaw"), "a0 a2 v90", None),
        ("first.mov", "-map 1 -c:a:0 pcm_alaw", Some(b"alaw"), "a0 v90", None),
        ("depth.mov", "-map 0 -c:v:1 svq1", Some(b"SVQ1"), "a0 v90", None),
        ("angle.mov", "-map 0 -c:v:1 svq1", None, "a0 v90", None),
        ("adpcm.mov", "-map 1 -c:a:1 adpcm_ima_qt", None, "a0 a1 v90", Some("h264 aac flac")),
    ];
    for (name, more, tag, ..) in cases {
        let file = dir.path().join(name);
        make(&file, more).await;
        if let Some(tag) = tag {
            let mut bytes = fs::read(&file).unwrap();
            let at = bytes.windows(4).rposition(|found| found == tag).unwrap();
            bytes[at..at + 4].copy_from_slice(b"apac");
            fs::write(&file, bytes).unwrap();
        }
    }
    let fixture = cluster::fixture().await.unwrap();
    let node = Node::publishing_all(&fixture).await.unwrap();
    let videos = import_and_wait(&node, dir.path()).await;
    for (name, _, _, renditions, codecs) in cases {
        let video = videos.iter().find(|video| video["url"] == format!("file:{name}")).unwrap();
        assert_eq!((&video["state"], &video["reason"]), (&json!("done"), &Value::Null), "{video}");
        let full =
            node.get_as_admin(&format!("/api/v1/videos/{}", video["id"].as_str().unwrap())).await.unwrap();
        let mut ids: Vec<_> =
            full["renditions"].as_array().unwrap().iter().map(|r| r["id"].as_str().unwrap()).collect();
        ids.sort_unstable();
        assert_eq!(ids.join(" "), renditions, "{name}");
        let file = node.data().join("download");
        let found = downloaded(&node, video).await;
        match codecs {
            Some(codecs) => assert_eq!(codecs_of(&found), codecs, "{name}"),
            None => assert!(fs::read(file).unwrap() == fs::read(dir.path().join(name)).unwrap(), "{name}"),
        }
    }
}

/// The codecs in ffprobe's description, without the cover.
fn codecs_of(found: &Value) -> String {
    let codecs = found["streams"].as_array().unwrap().iter().filter_map(|one| one["codec_name"].as_str());
    codecs.filter(|codec| *codec != "mjpeg").collect::<Vec<_>>().join(" ")
}

/// Runs ffmpeg in a folder.
async fn ffmpeg(dir: &Path, args: &str) {
    let mut ffmpeg = Command::new(cluster::tools().await.unwrap().ffmpeg);
    let made = ffmpeg.current_dir(dir).args(["-y", "-v", "error"]).args(args.split_whitespace()).output();
    let made = made.await.unwrap();
    assert!(made.status.success(), "{args}: {}", String::from_utf8_lossy(&made.stderr));
}

/// Three seconds of video and audio, and the usual codecs for them.
const SOURCES: &str = "-f lavfi -i testsrc2=s=160x90:r=10:d=3 -f lavfi -i sine=d=3:r=48000";
const CODECS: &str = "-pix_fmt yuv420p -c:v libx264 -preset superfast -g 10 -c:a aac";

fn video_of<'a>(videos: &'a [Value], name: &str) -> &'a Value {
    let url = format!("file:{name}");
    videos.iter().find(|video| video["url"] == url).unwrap_or_else(|| panic!("{name}: {videos:?}"))
}

/// Imports a folder, and returns its videos. The import may name damaged files, so its exit status does not count.
async fn import_any(node: &Node, dir: &Path) -> Vec<Value> {
    node.cli(&["import", dir.to_str().unwrap()]).await.unwrap();
    until_idle(node).await.unwrap();
    node.get_as_admin("/api/v1/videos").await.unwrap()["items"].as_array().unwrap().clone()
}

/// Checks that the download is the original file, with this name and media type, and that it can be continued.
async fn assert_original(node: &Node, video: &Value, original: &Path, name: &str, media_type: &str) {
    let (path, bytes) =
        (format!("/media/{}/download", video["manifest"].as_str().unwrap()), fs::read(original).unwrap());
    for start in [0, 1000] {
        let request =
            node.http_request(reqwest::Method::GET, &path).header("range", format!("bytes={start}-"));
        let response = request.send().await.unwrap();
        assert_eq!(response.headers()["content-disposition"], format!("attachment; filename=\"{name}\""));
        assert_eq!(response.headers()["content-type"], media_type, "{name}");
        assert!(response.bytes().await.unwrap() == bytes[start..], "{name}");
    }
}

#[tokio::test]
async fn separate_files_keep_their_distance_and_all_their_audio() {
    let (work, dir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (work, dir) = (work.path(), dir.path());
    ffmpeg(dir, &format!("{SOURCES} {CODECS} -an late.f137.mp4")).await;
    ffmpeg(dir, &format!("{SOURCES} -vn -output_ts_offset 1.5 late.f140.m4a")).await;
    ffmpeg(dir, &format!("{SOURCES} {CODECS} -an -s 128x72 changing.f137.mp4")).await;
    ffmpeg(work, &format!("{SOURCES} -vn -t 1.5 -ac 2 2.aac -vn -t 1.5 -ac 6 6.aac")).await;
    let audio = ["2.aac", "6.aac"].map(|name| fs::read(work.join(name)).unwrap());
    fs::write(dir.join("changing.f140.aac"), audio.concat()).unwrap();
    let node = Node::start(&[PUBLISH_ALL]).await.unwrap();
    let videos = import_any(&node, dir).await;
    let titled = |title: &str| videos.iter().find(|video| video["title"] == title).unwrap();

    let late = downloaded(&node, titled("late")).await;
    let [video, audio] = [0, 1].map(|index| seconds(&late["streams"][index]["start_time"]));
    // An AAC encoder begins 21 ms before its input.
    assert!((audio - video - 1.479).abs() < 0.025, "{late}");
    let changing = downloaded(&node, titled("changing")).await;
    assert_eq!(codecs_of(&changing), "h264 flac");
    assert!(seconds(&changing["streams"][1]["duration"]) >= 3.0, "{changing}");
}

fn seconds(text: &Value) -> f64 {
    text.as_str().unwrap().parse().unwrap()
}

/// PGS subtitles that show a white square from second 1 to second 2.
fn pgs() -> Vec<u8> {
    let segment = |second: u32, kind: u8, body: &[u8]| {
        let length = u16::try_from(body.len()).unwrap().to_be_bytes();
        [b"PG", &(second * 90_000).to_be_bytes()[..], &[0; 4], &[kind], &length, body].concat()
    };
    let window = [1, 0, 0, 10, 0, 10, 0, 2, 0, 2];
    [
        segment(1, 0x16, &[0, 160, 0, 90, 0x10, 0, 0, 0x80, 0, 0, 1, 0, 0, 0, 0, 0, 10, 0, 10]),
        segment(1, 0x17, &window),
        segment(1, 0x14, &[0, 0, 1, 235, 128, 128, 255]),
        segment(1, 0x15, &[0, 0, 0, 0xc0, 0, 0, 12, 0, 2, 0, 2, 1, 1, 0, 0, 1, 1, 0, 0]),
        segment(1, 0x80, &[]),
        segment(2, 0x16, &[0, 160, 0, 90, 0x10, 0, 1, 0, 0, 0, 0]),
        segment(2, 0x17, &window),
        segment(2, 0x80, &[]),
    ]
    .concat()
}

#[tokio::test]
async fn subtitles_keep_their_styles_images_and_fonts() {
    let (work, dir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (work, dir) = (work.path(), dir.path());
    fs::write(work.join("a.srt"), "1\n00:00:01,000 --> 00:00:02,000\nHello\n").unwrap();
    fs::write(work.join("a.sup"), pgs()).unwrap();
    fs::write(work.join("a.ttf"), "font").unwrap();
    ffmpeg(work, &format!("{SOURCES} {CODECS} a.mp4")).await;
    ffmpeg(work, "-i a.srt a.ass").await;
    let styled = "-i a.ass -attach a.ttf -metadata:s:t mimetype=application/x-truetype-font -c copy";
    let images = "-nofind_stream_info -i a.sup -map 0 -map 1 -c copy";
    for (name, options) in [
        ("styled.mkv", styled),
        ("pgs.mkv", images),
        ("dvb.ts", format!("{images} -c:s dvbsub").as_str()),
        ("plain.mkv", "-i a.srt -c copy"),
        ("twins.mkv", "-i a.srt -map 0 -map 1 -map 1 -c copy -metadata:s:s:1 title=SDH"),
        ("xvid.avi", "-c:v mpeg4 -bf 2 -c:a mp3"),
        ("both.mkv", format!("{styled} -metadata comment=both").as_str()),
        ("beside.mp4", "-c copy"),
    ] {
        ffmpeg(work, &format!("-i a.mp4 {options} {name}")).await;
        fs::copy(work.join(name), dir.join(name)).unwrap();
    }
    for (from, to) in [
        ("a.srt", "both.ja.srt"),
        ("a.srt", "xvid.en.srt"),
        ("a.ass", "beside.en.ass"),
        ("a.sup", "beside.de.sup"),
    ] {
        fs::copy(work.join(from), dir.join(to)).unwrap();
    }
    let node = Node::start(&[PUBLISH_ALL]).await.unwrap();
    let videos = import_any(&node, dir).await;
    for (name, media_type) in [
        ("styled.mkv", "video/x-matroska"),
        ("pgs.mkv", "video/x-matroska"),
        ("twins.mkv", "video/x-matroska"),
        ("dvb.ts", "video/mp2t"),
    ] {
        assert_original(&node, video_of(&videos, name), &dir.join(name), name, media_type).await;
    }
    for (name, codecs) in [
        ("plain.mkv", "h264 aac mov_text"),
        ("xvid.avi", "mpeg4 mp3 mov_text"),
        ("both.mkv", "h264 aac ass subrip ttf"),
        ("beside.mp4", "h264 aac ass hdmv_pgs_subtitle"),
    ] {
        assert_eq!(codecs_of(&downloaded(&node, video_of(&videos, name)).await), codecs, "{name}");
    }

    Browser::invited(&node, "viewer", "viewer").await;
    let app = App::log_in(&node, "viewer", PASSWORD).await.unwrap();
    for (title, codec, method) in
        [("pgs", "PGSSUB", "Embed"), ("styled", "ass", "Embed"), ("beside", "ass", "External")]
    {
        let mut track = Value::Null;
        // The node leaves out embedded tracks if it needs too long to read the file.
        let is_listed = async || {
            track = track_for_app(&node, &app, title).await?;
            Ok(track["Codec"] == codec)
        };
        node.until("the app gets the track", is_listed).await.unwrap();
        assert_eq!((&track["Index"], &track["DeliveryMethod"]), (&json!(2), &json!(method)), "{track}");
        if let Some(path) = track["DeliveryUrl"].as_str() {
            assert_eq!(node.bytes(path).await.unwrap(), fs::read(work.join("a.ass")).unwrap());
        }
    }
}

/// The third track of a video for an app that plays every file. Null while the lists lack the video.
async fn track_for_app(node: &Node, app: &App, title: &str) -> anyhow::Result<Value> {
    let movies = app.get(node, "/Items?Recursive=true&IncludeItemTypes=Movie").await?;
    let movie = movies["Items"].as_array().unwrap().iter().find(|movie| movie["Name"] == title);
    let Some(id) = movie.and_then(|movie| movie["Id"].as_str()) else { return Ok(Value::Null) };
    let formats = [("vtt", "External"), ("ass", "External"), ("ass", "Embed"), ("pgssub", "Embed")]
        .map(|(format, method)| json!({ "Format": format, "Method": method }));
    let profile = json!({ "DirectPlayProfiles": [{ "Type": "Video" }], "SubtitleProfiles": formats });
    let request = app.request(node, reqwest::Method::POST, &format!("/Items/{id}/PlaybackInfo"));
    let info: Value = request.json(&json!({ "DeviceProfile": profile })).send().await?.json().await?;
    Ok(info["MediaSources"][0]["MediaStreams"][2].clone())
}

#[tokio::test]
async fn the_list_of_undecodable_codecs_matches_ffmpeg() {
    let ffmpeg = cluster::tools().await.unwrap().ffmpeg;
    let listed = Command::new(ffmpeg).args(["-v", "error", "-codecs"]).output().await.unwrap().stdout;
    let listed = String::from_utf8(listed).unwrap();
    let undecodable = listed.lines().filter_map(|line| {
        let mut words = line.split_whitespace();
        let (flags, name) = (words.next()?, words.next()?);
        (matches!(flags.as_bytes(), [b'.', _, b'A' | b'V', ..]) && name != "=").then_some(name)
    });
    let mut undecodable: Vec<_> = undecodable.collect();
    undecodable.sort_unstable();
    assert_eq!(undecodable, horahora_media::probe::UNDECODABLE);
}

#[tokio::test]
async fn backslashes_and_line_breaks_stay_in_the_tags_of_a_download() {
    let dir = tempfile::tempdir().unwrap();
    make(&dir.path().join("a.mp4"), "").await;
    let (title, creator, description) =
        ("/(^o^)\\", "a=b;#c\\\\", "one\\\n[CHAPTER]\nSTART=1\n[STREAM]\nC:\\");
    let chapters = ["first\\", "\\", "third"];
    let mark = |(at, title): (f64, &str)| json!({ "start_time": at, "title": title });
    let marks: Value = [0.0, 0.5, 1.0].into_iter().zip(chapters).map(mark).collect();
    let info = json!({
        "id": "sm1", "extractor_key": "Niconico", "webpage_url": "https://www.nicovideo.jp/watch/sm1",
        "title": title, "uploader": creator, "description": description, "upload_date": "20200102",
        "chapters": marks,
    });
    fs::write(dir.path().join("a.info.json"), info.to_string()).unwrap();
    let fixture = cluster::fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let found = downloaded(&node, &import_and_wait(&node, dir.path()).await[0]).await;
    let tags = &found["format"]["tags"];
    assert_eq!(
        [&tags["title"], &tags["artist"], &tags["description"]],
        [title, creator, description],
        "{tags}"
    );
    assert!(tags["date"].as_str().unwrap().starts_with("2020"), "{tags}");
    let titles = found["chapters"].as_array().unwrap().iter().map(|chapter| &chapter["tags"]["title"]);
    assert_eq!(titles.collect::<Vec<_>>(), chapters);
}
