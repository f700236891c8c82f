//! Other players play the node's manifests and playlists to the end, with every frame.

use horahora_testnet::cluster::{self, Node, fixture};
use tokio::process::Command;

/// Number of frames that ffmpeg decodes from `input`, and its error messages.
async fn frames(ffmpeg: &std::path::Path, input: &str) -> (u64, String) {
    let output = Command::new(ffmpeg)
        .args([
            "-nostdin",
            "-v",
            "error",
            "-i",
            input,
            "-map",
            "0:v:0",
            "-fps_mode",
            "passthrough",
            "-f",
            "null",
            "-progress",
            "pipe:1",
            "-",
        ])
        .output()
        .await
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    let count = printed.lines().rev().find_map(|line| line.strip_prefix("frame=")?.trim().parse().ok());
    (count.unwrap_or(0), String::from_utf8_lossy(&output.stderr).into_owned())
}

#[tokio::test]
async fn ffmpeg_and_yt_dlp_play_a_video_to_the_end() {
    let fixture = fixture().await.unwrap();
    let tools = cluster::tools().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let videos = node.archive(&format!("{}/fixtube/watch/fxlong", fixture.site())).await.unwrap();
    let manifest = videos[0]["manifest"].as_str().unwrap();
    let mpd = node.url(&format!("/media/{manifest}/manifest.mpd"));
    let original = node.url(&format!("/media/{manifest}/original/0"));
    let (expected, _) = frames(&tools.ffmpeg, &original).await;
    assert_eq!(expected, 200, "40 s at 5 frames a second");
    let (played, complaints) = frames(&tools.ffmpeg, &mpd).await;
    assert_eq!((played, complaints.as_str()), (expected, ""));
    // HLS with the same segments: the main playlist, and each rendition alone.
    let seen = node
        .get_as_admin(&format!("/api/v1/videos/{}", videos[0]["id"].as_str().unwrap().replace(':', "%3A")))
        .await;
    let seen = seen.unwrap();
    let pictures = seen["renditions"].as_array().unwrap().iter().filter(|r| r["kind"] == "video");
    let own = pictures.map(|r| format!("{}/", r["id"].as_str().unwrap()));
    for place in own.chain([String::new()]) {
        let list = node.url(&format!("/media/{manifest}/{place}playlist.m3u8"));
        let (played, complaints) = frames(&tools.ffmpeg, &list).await;
        assert_eq!(played, expected, "{list}: {complaints}");
        // With the main playlist, ffmpeg reads all variants at once and confuses them before playback starts.
        assert!(place.is_empty() || complaints.is_empty(), "{list}: {complaints}");
    }
    let file = node.bytes(&format!("/media/{manifest}/open.m3u")).await.unwrap();
    let file = String::from_utf8(file.to_vec()).unwrap();
    assert!(
        file.ends_with(&format!("{}\n", node.url(&format!("/media/{manifest}/playlist.m3u8")))),
        "{file}"
    );

    let dir = tempfile::tempdir().unwrap();
    for (format, name) in [("bestvideo", "best.mp4"), ("worstvideo", "worst.mp4")] {
        let file = dir.path().join(name);
        let output = Command::new(&tools.python)
            .args(["-m", "yt_dlp", "--ignore-config", "--ffmpeg-location"])
            .arg(&tools.ffmpeg)
            .args(["-f", format, "--no-part", "-o"])
            .arg(&file)
            .arg(&mpd)
            .output()
            .await
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let (fetched, complaints) = frames(&tools.ffmpeg, file.to_str().unwrap()).await;
        assert_eq!((fetched, complaints.as_str()), (expected, ""), "{format}");
    }
}
