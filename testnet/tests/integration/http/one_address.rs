//! Three members behind one address, with the settings for nginx in docs/reference/DEPLOYMENT.md.

use std::{collections::BTreeSet, fs, path::Path};

use bytes::Bytes;
use futures::future::{join_all, select_all};
use horahora_testnet::{
    cluster::{Node, PUBLISH_ALL, deadline, tools},
    ports::free_port,
};
use reqwest::{Client, Method, Response, StatusCode, header, redirect::Policy};
use serde_json::json;
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::support::{
    altered_tools::{AlteredTools, FAILING_CARD},
    browser::run_browser_script,
    home_nodes::{Clip, join},
    nginx,
};

/// An ffmpeg whose H.264 has other parameter sets, and whose downloads have other bytes.
const OTHER_FFMPEG: &str = r#"case "$last $a" in
    "-profile:v high") a=baseline ;;
    "-c copy") set -- "$@" copy -metadata; a=genre=other ;;
  esac; last="$a""#;
const FRAMES: usize = 200;

/// A public video on three members, and nginx before them.
struct Archive {
    members: [Node; 3],
    clip: Clip,
    url: String,
    dir: TempDir,
    _nginx: Child,
}

impl Archive {
    /// The first member imports the video, and the others copy it.
    async fn start(members: [Node; 3]) -> Self {
        let (dir, [first, others @ ..]) = (tempfile::tempdir().unwrap(), &members);
        first.cli_json(&["group", "create", "Archive", "--public", "--copies", "2"]).await.unwrap();
        let sources = "-f lavfi -i testsrc2=s=160x90:d=8 -f lavfi -i sine=d=8";
        ffmpeg(dir.path(), &format!("{sources} -preset ultrafast -crf 10 -g 50 film.mp4")).await;
        let clip = Clip::import_folder(first, dir.path(), "film", &["--group=Archive"]).await;
        let segments = clip.manifest.renditions.iter().flat_map(|one| &one.segments).map(|one| one.cid);
        let chunks = clip.manifest.original[0].chunks.iter();
        let inits = clip.manifest.renditions.iter().map(|one| &one.init);
        let blobs: Vec<_> = segments.chain(chunks.chain(inits).map(|blob| blob.cid)).collect();
        for member in others {
            join(member, first).await;
        }
        for member in &members {
            let has_copy = async || {
                for cid in &blobs {
                    member.bytes(&format!("/blobs/{cid}")).await?;
                }
                Ok(member.get("/api/v1/node").await?["tools"]["ffprobe"].is_string())
            };
            member.until("the member has a copy and its tools", has_copy).await.unwrap();
            let_visitors_watch(member, true).await;
        }
        let port = free_port().unwrap();
        let nginx = nginx::start(first, dir.path(), port, &documented(&members, port)).await;
        Self { members, clip, url: format!("http://127.0.0.1:{port}"), dir, _nginx: nginx }
    }

    async fn get(&self, path: &str) -> Response {
        let client = Client::builder().redirect(Policy::none()).timeout(deadline()).build().unwrap();
        let response = client.get(format!("{}{path}", self.url)).send().await.unwrap();
        assert_eq!(response.status(), StatusCode::OK, "{path}");
        response
    }

    async fn media(&self, file: &str) -> Bytes {
        self.get(&format!("/media/{}/{file}", self.clip.cid)).await.bytes().await.unwrap()
    }

    fn watch_path(&self) -> String {
        self.clip.path.replace("/api/v1/videos", "/watch")
    }

    /// Sends one request for each member, because nginx takes them in turn.
    async fn get_from_each(&self, path: &str) -> Vec<Response> {
        join_all(self.members.iter().map(|_| self.get(path))).await
    }

    /// Loads the watch page of each member, and its scripts and styles through nginx, once for each member.
    async fn assert_pages_get_their_own_assets(&self) {
        for member in &self.members {
            let page = String::from_utf8(member.bytes(&self.watch_path()).await.unwrap().into()).unwrap();
            let paths = page.split(['"', '#']).filter(|value| value.starts_with("/assets/"));
            let paths: BTreeSet<_> = paths.collect();
            assert!(paths.len() > 4, "{page}");
            for path in paths {
                let own = member.bytes(path).await.unwrap();
                for _ in &self.members {
                    assert!(self.get(path).await.bytes().await.unwrap() == own, "{path}");
                }
            }
        }
    }

    /// Loads a rendition as a player does, and checks every frame. `dying` is killed after the first segment.
    async fn assert_plays(&mut self, id: &str, mut dying: Option<usize>) {
        let playlist = String::from_utf8(self.media(&format!("{id}/playlist.m3u8")).await.into()).unwrap();
        let files: Vec<_> = playlist.lines().filter(|line| !line.starts_with('#')).collect();
        assert!(files.len() >= 3, "each member must get a request: {playlist}");
        let mut played = self.media(&format!("{id}/init.mp4")).await.to_vec();
        for file in files {
            played.extend(self.media(&format!("{id}/{file}")).await);
            if let Some(member) = dying.take() {
                self.members[member].kill().await.unwrap();
            }
        }
        fs::write(self.dir.path().join("played.mp4"), played).unwrap();
        let scores = ffmpeg(self.dir.path(), "-i played.mp4 -i film.mp4 -an -lavfi psnr=f=- -f null -").await;
        let score = |word: &str| word.strip_prefix("psnr_y:")?.parse::<f64>().ok();
        assert_eq!(scores.split(' ').filter_map(score).filter(|score| *score > 30.0).count(), FRAMES, "{id}");
    }
}

/// The block in the manual, with the addresses of the test.
fn documented(members: &[Node; 3], port: u16) -> String {
    let manual = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/DEPLOYMENT.md");
    let manual = fs::read_to_string(manual).unwrap();
    let block = manual.split_once("```nginx\n").unwrap().1.split_once("```").unwrap().0;
    let mut settings = block.replace("listen 80;", &format!("listen 127.0.0.1:{port};"));
    for (member, number) in members.iter().zip(1..) {
        settings = settings.replace(&format!("10.0.0.{number}:8080"), &member.url("").replace("http://", ""));
    }
    assert!(!settings.contains("10.0.0.") && settings.contains("listen 127.0.0.1:"), "{settings}");
    settings
}

async fn ffmpeg(dir: &Path, args: &str) -> String {
    let mut command = Command::new(tools().await.unwrap().ffmpeg);
    let done = command.current_dir(dir).args(["-v", "error"]).args(args.split(' ')).output().await.unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8(done.stdout).unwrap()
}

async fn let_visitors_watch(member: &Node, visitors: bool) {
    member.post("/api/v1/house", &json!({ "visitors": visitors })).await.unwrap().error_for_status().unwrap();
}

async fn member(options: &[&str]) -> Node {
    Node::start(&[&[PUBLISH_ALL], options].concat()).await.unwrap()
}

mod clients {
    use super::*;

    /// The first and the third member write the same bytes. Returns the path of the download, and these bytes.
    async fn assert_downloads_never_mix(archive: &Archive) -> (String, Bytes) {
        let path = format!("/media/{}/download", archive.clip.cid);
        let request = |member: usize| archive.members[member].http_request(Method::GET, &path);
        let whole = request(0).send().await.unwrap();
        let tag = whole.headers()[header::ETAG].to_str().unwrap().to_owned();
        let bytes = whole.bytes().await.unwrap();
        for (member, condition, wanted) in [
            (2, header::IF_RANGE, StatusCode::PARTIAL_CONTENT),
            (2, header::IF_MATCH, StatusCode::PARTIAL_CONTENT),
            (1, header::IF_RANGE, StatusCode::OK),
            (1, header::IF_MATCH, StatusCode::PRECONDITION_FAILED),
        ] {
            let rest = request(member).header(header::RANGE, "bytes=1000-").header(&condition, &tag);
            let rest = rest.send().await.unwrap();
            assert_eq!(rest.status(), wanted, "{condition} at member {member}");
            assert_eq!(rest.bytes().await.unwrap() == bytes[1000..], wanted == StatusCode::PARTIAL_CONTENT);
        }
        (path, bytes)
    }

    async fn assert_assets_of_other_releases_are_passed_on(archive: &Archive) {
        let response = reqwest::get(format!("{}/assets/app.0123456789abcdef.js", archive.url)).await.unwrap();
        assert_eq!(response.status(), StatusCode::NOT_FOUND);
    }

    async fn assert_a_member_without_visitors_is_skipped(archive: &mut Archive) {
        let member = &archive.members[1];
        let_visitors_watch(member, false).await;
        archive.get_from_each(&archive.watch_path()).await;
        for (path, is_balanced) in [("/account", true), (archive.watch_path().as_str(), false)] {
            let request = member.http_request(Method::GET, path).header("x-forwarded-for", "192.0.2.1");
            let request = if is_balanced { request.header("x-horahora-balanced", "1") } else { request };
            assert_eq!(request.send().await.unwrap().status(), StatusCode::SEE_OTHER, "{path} needs a login");
        }
        archive.assert_plays("v90", None).await;
        let_visitors_watch(&archive.members[1], true).await;
    }

    #[tokio::test]
    async fn visitors_play_through_members_with_different_encoders_while_one_dies() {
        let other = AlteredTools::changing(OTHER_FFMPEG).await;
        let card = AlteredTools::changing(FAILING_CARD).await;
        let with_card = [&card.options()[..], &["--hardware", "nvenc"]].concat();
        let members = [member(&[]).await, member(&other.options()).await, member(&with_card).await];
        let mut archive = Archive::start(members).await;

        archive.assert_pages_get_their_own_assets().await;
        assert_assets_of_other_releases_are_passed_on(&archive).await;
        let (download, bytes) = assert_downloads_never_mix(&archive).await;
        for id in ["v90", "ondemand90v2", "ondemand90card"] {
            archive.assert_plays(id, None).await;
        }
        assert_a_member_without_visitors_is_skipped(&mut archive).await;

        // Like CAR files, events have no `Content-Length`.
        let events = archive.get_from_each("/api/v1/events").await;
        archive.assert_plays("ondemand90", Some(0)).await;
        let (broken, ..) = select_all(events.into_iter().map(|response| Box::pin(response.bytes()))).await;
        assert!(broken.is_err_and(|error| !error.is_timeout()), "a broken response must not look complete");

        let arguments = ["--login", &archive.url, "--path", &archive.watch_path()];
        let seen =
            run_browser_script("visitor.mjs", &arguments, "visitor", &archive.members.each_ref()).await;
        assert!(seen["state"] == "ended" && seen["segments"].as_u64().unwrap() >= 3, "{seen}");
        assert_eq!([&seen["httpErrors"], &seen["pageErrors"]], [&json!([]); 2]);

        // Only the third member still has the video.
        archive.members[1].cli_json(&["delete", &archive.clip.id, "--yes"]).await.unwrap();
        archive.assert_plays("v90", None).await;
        assert!(archive.get(&download).await.bytes().await.unwrap() == bytes);

        // A member that hangs still accepts connections.
        let hanging = archive.members[1].pid().unwrap().to_string();
        assert!(Command::new("kill").args(["-STOP", &hanging]).status().await.unwrap().success());
        archive.get_from_each("/").await;
    }
}
