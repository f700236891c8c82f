//! A video is copied as it is, and encoded only while somebody watches.

use std::{fs, path::Path};

use horahora_testnet::{
    cluster::{Node, PUBLISH_ALL, fixture, tools},
    stored::until_idle,
};
use tokio::process::Command;

use crate::support::{
    altered_tools::{AlteredTools, FAILING_CARD},
    home_nodes::{Clip, join},
};

async fn ffmpeg(dir: &Path, args: &str) -> String {
    let done = Command::new(tools().await.unwrap().ffmpeg)
        .current_dir(dir)
        .args(["-v", "error"])
        .args(args.split(' '))
        .output()
        .await
        .unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8(done.stdout).unwrap()
}

async fn text(node: &Node, clip: &Clip, path: &str) -> String {
    String::from_utf8(node.bytes(&format!("/media/{}/{path}", clip.cid)).await.unwrap().into()).unwrap()
}

/// Saves a rendition as `played.mp4`, and returns its parts with the init segment first.
async fn save(node: &Node, clip: &Clip, id: &str, dir: &Path) -> Vec<Vec<u8>> {
    let playlist = text(node, clip, &format!("{id}/playlist.m3u8")).await;
    let mut parts: Vec<Vec<u8>> = Vec::new();
    for file in ["init.mp4"].into_iter().chain(playlist.lines().filter(|line| !line.starts_with('#'))) {
        parts.push(node.bytes(&format!("/media/{}/{id}/{file}", clip.cid)).await.unwrap().into());
    }
    fs::write(dir.join("played.mp4"), parts.concat()).unwrap();
    parts
}

/// Number of frames in `played.mp4` that look like those of the source at the same time.
async fn right_frames(dir: &Path, source: &str) -> usize {
    let scores = ffmpeg(dir, &format!("-xerror -i played.mp4 -i {source} -lavfi psnr=f=- -f null -")).await;
    let score =
        |line: &str| line.split(' ').find_map(|word| word.strip_prefix("psnr_y:")?.parse::<f64>().ok());
    scores.lines().filter_map(score).filter(|score| *score > 30.0).count()
}

#[tokio::test]
async fn separately_encoded_segments_have_every_frame_of_an_open_gop_video() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = Node::publishing_all(&fixture).await.unwrap();
    let encode = "-f lavfi -i testsrc2=s=320x180:d=6 -pix_fmt yuv420p10le -c:v libx265 -preset ultrafast -x265-params keyint=54:b-adapt=0 film.mkv";
    ffmpeg(dir.path(), encode).await;
    let clip = Clip::import_folder(&node, dir.path(), "film", &[]).await;
    let [copy] = clip.manifest.renditions.as_slice() else { panic!("{:?}", clip.manifest.renditions) };
    assert!(copy.codecs.starts_with("hvc1.2.4.L") && copy.segments.len() == 3, "{copy:?}");

    let get = async |path: &str| node.bytes(&format!("/media/{}/{path}", clip.cid)).await;
    assert!(!text(&node, &clip, "manifest.mpd").await.contains("ondemand"));
    let offered = text(&node, &clip, "manifest.mpd?transcode=h264").await;
    assert!(offered.contains("ondemand180v2") && !offered.contains("hvc1"), "{offered}");
    assert!(get("ondemand180v2/4.m4s").await.is_err() && get("ondemand720v2/1.m4s").await.is_err());
    // Browsers have cached playlists with the second one.
    for id in ["ondemand180v2", "ondemand180"] {
        save(&node, &clip, id, dir.path()).await;
        assert_eq!(right_frames(dir.path(), "film.mkv").await, 150, "{id}");
    }

    node.cli_json(&["media", "prepare", &clip.id]).await.unwrap();
    until_idle(&node).await.unwrap();
    let video = node.get_as_admin(&clip.path).await.unwrap();
    assert_eq!([&video["renditions"][0]["id"], &video["renditions"][1]["id"]], ["v180", "v180src"]);
}

#[tokio::test]
async fn a_member_gets_a_lower_quality_without_fetching_the_original() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (holder, viewer) = (Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap());
    holder.cli_json(&["group", "create", "Friends", "--public", "--copies", "0"]).await.unwrap();
    horahora_testnet::homes::friends::make_film(&dir.path().join("film.mp4"), 4, 8_000).await.unwrap();
    let clip = Clip::import_folder(&holder, dir.path(), "film", &[]).await;
    join(&viewer, &holder).await;
    clip.until(&viewer, "state", "done").await;
    let has_tools = async || Ok(viewer.get("/api/v1/node").await?["tools"]["ffprobe"].is_string());
    viewer.until("the tools are checked", has_tools).await.unwrap();
    let get = async |node: &Node, file: &str| {
        let request = node.http_request(reqwest::Method::GET, &format!("/media/{}/{file}", clip.cid));
        let response = request.bearer_auth(node.token()).send().await.unwrap();
        response.error_for_status().unwrap().bytes().await.unwrap()
    };
    for file in ["ondemand90v2/init.mp4", "ondemand90v2/1.m4s"] {
        assert_eq!(get(&holder, file).await, get(&viewer, file).await);
    }
    let received =
        viewer.get_as_admin("/api/v1/nodes").await.unwrap()["items"][0]["bytes_in"].as_u64().unwrap();
    assert!(received * 4 < clip.manifest.renditions[0].segments[0].bytes, "{received}");
}

#[tokio::test]
async fn hls_of_a_rotated_video_with_opus_is_upright_h264_with_smooth_aac() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (node, dir) = (Node::publishing_all(&fixture).await.unwrap(), dir.path());
    fs::create_dir(dir.join("in")).unwrap();
    let sources = "-f lavfi -i testsrc2=s=160x90:d=9 -f lavfi -i sine=440:r=48000:d=9";
    ffmpeg(dir, &format!("{sources} -preset ultrafast -crf 10 -c:a libopus plain.mp4")).await;
    ffmpeg(dir, "-display_rotation 90 -i plain.mp4 -c copy in/film.mp4").await;
    let clip = Clip::import_folder(&node, &dir.join("in"), "film", &[]).await;

    let plain = text(&node, &clip, "playlist.m3u8").await;
    assert!(plain.contains("RESOLUTION=90x160") && !plain.contains("v90src"), "{plain}");
    let main = text(&node, &clip, "playlist.m3u8?transcode=smaller&without=opus").await;
    assert!(main.contains("CODECS=\"avc1.640028,mp4a.40.2\""), "{main}");
    for id in ["ondemand90v2", "ondemanda0"] {
        let path = format!("{id}/playlist.m3u8?target=5");
        assert!(main.contains(&path), "{main}");
        assert!(text(&node, &clip, &path).await.contains("#EXT-X-TARGETDURATION:5\n"));
    }

    let parts = save(&node, &clip, "ondemand90v2", dir).await;
    assert_eq!(parts.len(), 3, "the only stored segment is divided");
    assert!(parts[0].windows(4).any(|kind| kind == b"colr"), "the colours are tagged");
    ffmpeg(dir, "-i in/film.mp4 -c:v ffv1 -an upright.mkv").await;
    let size = ffmpeg(dir, "-noautorotate -i played.mp4 -frames:v 1 -f framecrc -").await;
    assert!(size.contains("90x160"), "{size}");
    assert_eq!(right_frames(dir, "upright.mkv").await, 225);

    assert_eq!(save(&node, &clip, "ondemanda0", dir).await.len(), 4);
    ffmpeg(dir, "-xerror -i played.mp4 -f f32le tone.raw").await;
    let raw = fs::read(dir.join("tone.raw")).unwrap();
    let tone: Vec<f32> = raw.as_chunks::<4>().0.iter().copied().map(f32::from_le_bytes).collect();
    assert!(
        tone.len().abs_diff(9 * 48_000) < 2_400 && tone[200_000..200_200].iter().any(|level| *level > 0.1)
    );
    // In a pure tone, each sample follows from its neighbours. One lost sample would give an error of up to 0.007.
    let factor = 2.0 * (std::f32::consts::TAU * 440.0 / 48_000.0).cos();
    let errors =
        tone[24_000..410_000].windows(3).map(|three| (three[0] + three[2] - factor * three[1]).abs());
    let worst = errors.fold(0.0, f32::max);
    assert!(worst < 0.001, "a click of {worst}");
}

#[tokio::test]
async fn x264_continues_the_stream_of_a_card_that_fails() {
    let (dir, tools) = (tempfile::tempdir().unwrap(), AlteredTools::changing(FAILING_CARD).await);
    let options = [&tools.options()[..], &[PUBLISH_ALL, "--hardware", "nvenc"]].concat();
    let node = Node::start(&options).await.unwrap();
    ffmpeg(dir.path(), "-f lavfi -i testsrc2=s=160x90:d=5.2 -preset ultrafast -crf 10 -g 50 film.mp4").await;
    let clip = Clip::import_folder(&node, dir.path(), "film", &[]).await;
    let offered = text(&node, &clip, "manifest.mpd?transcode=h264").await;
    assert!(offered.contains("id=\"ondemand90card\" codecs=\"avc3."), "{offered}");

    let parts = save(&node, &clip, "ondemand90card", dir.path()).await;
    let profile = |segment: &Vec<u8>| {
        let frames = segment.windows(4).position(|kind| kind == b"mdat").unwrap() + 4;
        // The length and the type of the sequence parameter set come first.
        segment[frames + 5]
    };
    assert_eq!(parts[1..].iter().map(profile).collect::<Vec<_>>(), [66, 66, 100], "Baseline, then High");
    assert_eq!(right_frames(dir.path(), "film.mp4").await, 130);
    assert!(node.log().contains("graphics card failed"), "{}", node.log());
}
