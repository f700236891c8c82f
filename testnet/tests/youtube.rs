//! Archiving from YouTube through yt-dlp's real extractor.

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::youtube::watch_url,
};

#[tokio::test]
async fn an_ordinary_video_is_archived_and_plays() {
    let fixture = fixture().await.unwrap();
    let node = Node::at_youtube(&fixture).await.unwrap();
    let video = node.archive(&watch_url("ordinary___")).await.unwrap().remove(0);
    assert_eq!((&video["id"], &video["title"]), (&"youtube:ordinary___".into(), &"普通の動画".into()));
    assert!(node.play_through(&video).await.unwrap() > 10_000);
    let log = fixture.youtube().log();
    let media: Vec<_> = log.iter().filter(|entry| entry.what == "media").collect();
    assert!(media.len() >= 2 && media.iter().all(|entry| entry.status == 206), "{log:#?}");
}
