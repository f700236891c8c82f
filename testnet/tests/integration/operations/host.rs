//! Other accounts of the computer and yt-dlp get nothing private, and viewers get no access data of sites.

use std::{
    fs,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Path, PathBuf},
};

use horahora_system::process::Strength;
use horahora_testnet::{
    cluster::{Node, binary, fixture},
    stored::{files_in, until_idle},
};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::home_nodes::Clip;

/// Takes the video of fixtube, adds access data to its formats, and reports what it can do in the folder DATA.
const PROBE: &str = r"
import os
import subprocess

from yt_dlp.extractor.common import InfoExtractor


class ProbeIE(InfoExtractor):
    _VALID_URL = r'.*/probe/(?P<id>\w+)'

    def _real_extract(self, url):
        info = self._downloader.get_info_extractor('Fixtube').extract(url.replace('/probe/', '/watch/'))
        for one in info['formats']:
            one.update(new_token='SIGNED', extra_param_to_key_url='key=SIGNED')
        names = ['identity.key', 'api-token', 'db/db', 'config.toml', '../note.txt']
        allowed = [name for name in names if not subprocess.run(['cat', f'DATA/{name}'], capture_output=True).returncode]
        for link in os.symlink, os.link:
            try:
                link('DATA/identity.key', link.__name__)
                allowed.append(link.__name__)
            except OSError:
                pass
        return {**info, 'webpage_url': url, 'description': ' '.join(allowed), 'availability': 'public', 'age_limit': 0}
";

fn mode(path: &Path) -> u32 {
    path.metadata().unwrap().permissions().mode() & 0o777
}

/// The files that another account can read, if it can enter the data folder.
fn open_files(data: &Path) -> Vec<PathBuf> {
    let is_open = |file: &PathBuf| {
        let mut folders = file.ancestors().skip(1).take_while(|folder| *folder != data);
        file.metadata().is_ok_and(|found| found.permissions().mode() & 0o044 != 0)
            && folders.all(|folder| mode(folder) & 0o011 != 0)
    };
    files_in(data)
        .into_iter()
        .filter(is_open)
        .map(|file| file.strip_prefix(data).unwrap().to_owned())
        .collect()
}

fn open_videos(node: &Node) -> Vec<String> {
    let mut videos = open_files(node.data());
    videos.retain(|file| file.extension().is_some_and(|extension| extension == "mp4"));
    let mut names: Vec<_> =
        videos.iter().map(|file| file.file_stem().unwrap().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

#[tokio::test]
async fn other_accounts_cannot_enter_a_new_data_folder() {
    let dir = tempfile::tempdir().unwrap();
    let (configured, mounted, disk) =
        (dir.path().join("a/data"), dir.path().join("b"), dir.path().join("disk"));
    let mut set = Command::new(binary().unwrap());
    set.arg("--data-dir").arg(&configured).args(["config", "set", "name", "attic"]);
    assert!(set.output().await.unwrap().status.success());
    for folder in [&mounted, &disk] {
        fs::create_dir(folder).unwrap();
        fs::set_permissions(folder, fs::Permissions::from_mode(0o755)).unwrap();
    }
    symlink(&disk, mounted.join("blobs")).unwrap();
    // The log of a test node is in its folder, so this command must find the folder first.
    let mut set = Command::new(binary().unwrap());
    set.arg("--data-dir").arg(&mounted).args(["config", "set", "name", "cellar"]);
    assert!(set.output().await.unwrap().status.success());
    assert_eq!([&configured, &mounted, &disk].map(|folder| mode(folder)), [0o700; 3]);

    let node = Node::start_in(&mounted, &[]).await.unwrap();
    assert_eq!(["db", "search", "blobs/tmp"].map(|name| mode(&node.data().join(name))), [0o700; 3]);
}

#[tokio::test]
async fn an_existing_folder_leaves_other_accounts_only_the_public_videos() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    let public = Clip::import(&node, &fixture, "concert", &["--public"]).await;
    Clip::import(&node, &fixture, "diary", &["--only-me"]).await;
    node.stop().await.unwrap();
    assert!(Command::new("chmod").args(["-R", "go+rX"]).arg(node.data()).status().await.unwrap().success());
    assert_eq!(open_videos(&node), ["concert", "diary"]);

    node.restart().await.unwrap();
    let is_closed = async || Ok(mode(&node.data().join("blobs/readers")) == 0o600);
    node.until("all files have their readers", is_closed).await.unwrap();
    assert_eq!(open_videos(&node), ["concert"]);
    for file in open_files(node.data()) {
        let is_private = ["db", "search", "config.toml", "identity.key", "blobs"]
            .iter()
            .any(|name| file.starts_with(name));
        assert!(!is_private || file.to_string_lossy().contains("concert"), "{}", file.display());
    }

    Clip::import(&node, &fixture, "parade", &["--public"]).await;
    Clip::import(&node, &fixture, "birthday", &["--household"]).await;
    node.cli_json(&["audience", &public.id, "--only-me"]).await.unwrap();
    node.until("only the new public video is open", async || Ok(open_videos(&node) == ["parade"]))
        .await
        .unwrap();
}

#[tokio::test]
async fn ytdlp_cannot_read_the_key_and_its_formats_keep_only_listed_fields() {
    assert_ne!(Strength::here(), Strength::Limits, "this test needs a kernel with Landlock");
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    // The folder of plugins contains the data folder.
    let (data, package) = (dir.path().join("data"), dir.path().join("probe/yt_dlp_plugins/extractor"));
    fs::create_dir_all(&package).unwrap();
    fs::write(package.join("probe.py"), PROBE.replace("DATA", data.to_str().unwrap())).unwrap();
    fs::write(dir.path().join("note.txt"), "").unwrap();
    let elsewhere = tempfile::tempdir().unwrap();
    let jar = elsewhere.path().join("jar.txt");
    let args = format!(
        "--ytdlp-args={} --plugin-dirs {} --cookies {}",
        fixture.ytdlp_args(),
        dir.path().display(),
        jar.display()
    );
    let node = Node::start_in(&data, &["--allow-private-sources", "--proxy", &fixture.proxy(), &args])
        .await
        .unwrap();
    let videos = node.archive("http://fixtube.test/fixtube/probe/fx1").await.unwrap();
    until_idle(&node).await.unwrap();
    let path = format!("/media/{}/info.json", videos[0]["manifest"].as_str().unwrap());
    let info = node.get_as_admin(&path).await.unwrap();
    assert_eq!(info["description"], "../note.txt");
    assert!(fs::read_to_string(jar).unwrap().contains("generated by yt-dlp"));

    assert!(!info.to_string().contains("SIGNED") && info["formats"][0]["format_id"].is_string(), "{info}");
    let kept = ["availability", "extractor", "extractor_key", "age_limit"].map(|name| info[name].clone());
    assert_eq!(kept, [json!("public"), json!("Probe"), json!("Probe"), json!(0)]);
}

#[tokio::test]
async fn a_stored_info_json_is_served_without_its_secret_fields() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    for (title, padding) in [("small", 0), ("large", 17 << 20)] {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("a.mp4"), fixture.tiny_file(title).await.unwrap()).unwrap();
        // An import leaves comments as they are, so this stores the field as earlier releases did in formats.
        let info = json!({
            "title": title, "comments": [{ "hls_aes": { "key": "SECRET" }, "text": "a" }],
            "formats": [{ "ext": "mp4", "new_token": "SIGNED" }], "padding": "a".repeat(padding),
        });
        fs::write(dir.path().join("a.info.json"), info.to_string()).unwrap();
        let clip = Clip::import_folder(&node, dir.path(), title, &["--public"]).await;
        let chunk = clip.manifest.info.as_ref().unwrap().chunks[0].cid;
        let get = async |path: String, token: Option<&str>| {
            let request = token
                .into_iter()
                .fold(node.http_request(Method::GET, &path), |request, token| request.bearer_auth(token));
            let response = request.send().await.unwrap();
            (
                response.status().as_u16(),
                String::from_utf8_lossy(&response.bytes().await.unwrap()).into_owned(),
            )
        };
        let (_, stored) = get(format!("/blobs/{chunk}"), Some(node.token())).await;
        assert!(stored.contains("SECRET") && !stored.contains("SIGNED"), "an export gets the blob");
        let is_open = async || Ok(get(format!("/blobs/{}", clip.cid), None).await.0 == 200);
        node.until("a visitor gets the video", is_open).await.unwrap();
        for (path, expected) in [
            (format!("/blobs/{chunk}"), 403),
            (format!("/ipfs/{chunk}?format=raw"), 403),
            (format!("/ipfs/{}?format=car", clip.cid), 200),
        ] {
            let (status, body) = get(path.clone(), None).await;
            assert!(status == expected && !body.contains("SECRET"), "{path}: {status}");
        }
        let (_, served) = get(format!("/media/{}/info.json", clip.cid), None).await;
        let served: Value = serde_json::from_str(&served).unwrap();
        assert_eq!(served["comments"], json!([{ "text": "a" }]));
        assert_eq!(served["padding"], info["padding"]);
    }
    let sidecars = files_in(&node.data().join("blobs/videos"));
    let small = sidecars.iter().filter(|file| file.metadata().unwrap().len() < 1 << 20);
    assert!(
        !small.into_iter().any(|file| String::from_utf8_lossy(&fs::read(file).unwrap()).contains("SECRET"))
    );
}
