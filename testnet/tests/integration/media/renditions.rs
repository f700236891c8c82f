//! Members encode renditions for each other, and check them before use.

use std::path::Path;

use horahora_protocol::manifest::{Manifest, Rendition};
use horahora_testnet::cluster::IN_ADVANCE;
use horahora_testnet::cluster::{Node, tools};
use serde_json::json;
use tokio::process::Command;

use crate::support::{
    altered_tools::AlteredTools,
    groups::{GROUP, form_group},
};

/// Lines of [`film`]: the minimum for two lower resolutions.
const LINES: u32 = 534;

/// A video with different content in each part.
async fn film(path: &Path) {
    let picture = format!("testsrc2=s={LINES}x{LINES}:r=10:d=8");
    make(path, &picture, "-g 40 -preset ultrafast -pix_fmt yuv420p").await;
}

async fn make(path: &Path, picture: &str, how: &str) {
    let ffmpeg = tools().await.unwrap().ffmpeg;
    let inputs = ["-f", "lavfi", "-i", picture, "-f", "lavfi", "-i", "sine=d=20", "-c:a", "aac", "-shortest"];
    let done = Command::new(&ffmpeg)
        .args(["-nostdin", "-v", "error"])
        .args(inputs)
        .args(how.split_whitespace())
        .arg(path)
        .output()
        .await
        .unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
}

/// Videos that are difficult to compare: unusual start times, variable frame rates, thin lines, changing brightness and
/// noise. They have the minimum number of lines for one lower resolution.
const ODD: [(&str, &str, &str); 8] = [
    (
        "bright.mkv",
        "testsrc2=s=480x270:r=12:d=4",
        "-vf setparams=color_primaries=bt2020:color_trc=smpte2084:colorspace=bt2020nc:range=tv,format=yuv420p10le -c:v libx265 -preset ultrafast -x265-params log-level=error",
    ),
    ("fast.mp4", "testsrc2=s=480x270:r=120:d=3", "-preset ultrafast -g 240 -pix_fmt yuv420p"),
    (
        "late.ts",
        "testsrc2=s=480x270:r=30000/1001:d=4",
        "-preset ultrafast -g 60 -pix_fmt yuv420p -output_ts_offset 95001",
    ),
    (
        "lines.ts",
        "testsrc2=s=360x288:r=25:d=4",
        "-vf setfield=tff -c:v mpeg2video -b:v 4M -flags +ilme+ildct",
    ),
    (
        "noise.mkv",
        "color=gray:s=480x270:r=12:d=4,noise=alls=60:allf=t",
        "-preset ultrafast -g 24 -pix_fmt yuv420p",
    ),
    ("slow.mkv", "testsrc2=s=480x270:r=1/2:d=12", "-preset ultrafast -g 2 -pix_fmt yuv420p"),
    ("turning.mp4", "testsrc2=s=480x270:r=12:d=4,rotate=t*5", "-preset ultrafast -g 24 -pix_fmt yuv420p"),
    (
        "uneven.mkv",
        "testsrc2=s=480x270:r=25:d=4",
        "-vf select='not(eq(mod(n,5),3))+lt(n,20)' -fps_mode vfr -c:v mpeg4 -b:v 4M",
    ),
];

/// Inverts the colours of every scaled frame.
const LIES: &str = r#"case "$a" in *scale=*) a="negate,$a" ;; esac"#;
/// Uses x264 in place of an NVIDIA card.
const CARD: &str = r#"case "$a" in
    -rc|-no-scenecut|-forced-idr) n=$((n-1)); shift; continue ;;
    h264_nvenc) a=libx264 ;;
    p5) a=veryfast ;;
  esac"#;
/// A simulated card that encodes only the first test.
const TIRED: &str = r#"case "$a" in testsrc2*) try=1 ;; h264_nvenc) [ "$try" ] || exit 1; a=libx264 ;;
    -rc|-no-scenecut|-forced-idr) n=$((n-1)); shift; continue ;;
    p5) a=veryfast ;;
  esac"#;

/// Imports the video on a node, for its group.
async fn import(node: &Node, dir: &Path) {
    let group = node.group(GROUP).await.unwrap()["id"].clone();
    let response = node.post("/api/v1/imports", &json!({ "dir": dir, "group": group })).await.unwrap();
    assert!(response.status().is_success(), "{}", response.text().await.unwrap());
}

/// Names of the only video's resolutions, when all are complete.
async fn pictures(node: &Node) -> Vec<Rendition> {
    let mut found = Vec::new();
    let all = async || {
        let videos = node.get_as_admin("/api/v1/videos").await?;
        let Some(cid) = videos["items"][0]["manifest"].as_str() else { return Ok(false) };
        let manifest = Manifest::decode(&node.bytes(&format!("/blobs/{cid}")).await?)?;
        found = manifest.renditions.into_iter().filter(|made| made.id.starts_with('v')).collect();
        Ok(found.len() == 3)
    };
    node.until("all video renditions are encoded", all)
        .await
        .unwrap_or_else(|error| panic!("{error}\n{}", node.log()));
    found
}

#[tokio::test]
async fn other_members_encode_for_a_node_without_encoders() {
    let dir = tempfile::tempdir().unwrap();
    film(&dir.path().join("film.mp4")).await;
    let nodes = [
        Node::start(&[IN_ADVANCE, "--encoders", "0", "--name", "slow"]).await.unwrap(),
        Node::start(&[IN_ADVANCE, "--encoders", "1", "--name", "fast"]).await.unwrap(),
    ];
    form_group(&nodes).await;
    import(&nodes[0], dir.path()).await;
    let made = pictures(&nodes[0]).await;
    for rung in ["v240", "v480"] {
        assert!(nodes[0].log().contains(&format!("{rung}\" node=")), "{rung}\n{}", nodes[0].log());
    }
    // Nodes that share the work create the same bytes as a single node, because the recipe defines every detail.
    let alone = Node::start(&[IN_ADVANCE, "--encoders", "1"]).await.unwrap();
    alone.cli_json(&["group", "create", GROUP, "--public", "--copies", "0"]).await.unwrap();
    import(&alone, dir.path()).await;
    assert_eq!(pictures(&alone).await, made);
    // The helper keeps the copy that the manifest links to, and no jobs are left on either node.
    assert_eq!(pictures(&nodes[1]).await, made);
    for node in &nodes {
        let idle = async || {
            Ok(node.get_as_admin("/api/v1/jobs").await?["items"].as_array().is_some_and(Vec::is_empty))
        };
        node.until("no job is open", idle).await.unwrap();
        let is_empty = async || Ok(std::fs::read_dir(node.data().join("jobs"))?.next().is_none());
        node.until("no folder of a job is left", is_empty).await.unwrap();
    }
    let videos = nodes[0].get_as_admin("/api/v1/videos").await.unwrap();
    assert_eq!(videos["items"][0]["state"], "done");
    nodes[0].play_through(&videos["items"][0]).await.unwrap();
}

#[tokio::test]
async fn rendition_with_other_content_is_rejected_and_encoded_again() {
    let dir = tempfile::tempdir().unwrap();
    film(&dir.path().join("film.mp4")).await;
    let liar = AlteredTools::changing(LIES).await;
    let nodes = [
        Node::start(&[IN_ADVANCE, "--encoders", "0", "--name", "slow"]).await.unwrap(),
        Node::start(&[&[IN_ADVANCE, "--encoders", "1", "--name", "liar"], &liar.options()[..]].concat())
            .await
            .unwrap(),
    ];
    form_group(&nodes).await;
    import(&nodes[0], dir.path()).await;
    let made = pictures(&nodes[0]).await;
    let log = nodes[0].log();
    assert!(log.contains("invalid rendition of another member: segment"), "{log}");
    let node = nodes[0].get_as_admin("/api/v1/nodes").await.unwrap();
    assert!(node["refusals"]["wrong-rendition"].as_u64() >= Some(1), "{node}");
    let alone = Node::start(&[IN_ADVANCE, "--encoders", "1"]).await.unwrap();
    alone.cli_json(&["group", "create", GROUP, "--public", "--copies", "0"]).await.unwrap();
    import(&alone, dir.path()).await;
    assert_eq!(pictures(&alone).await, made);
}

#[tokio::test]
#[ignore = "encodes many kinds of video; `testnet/test.sh --long` runs it"]
async fn honest_renditions_pass_verification_for_every_kind_of_video() {
    let dir = tempfile::tempdir().unwrap();
    for (name, picture, how) in ODD {
        make(&dir.path().join(name), picture, how).await;
    }
    let nodes = [
        Node::start(&[IN_ADVANCE, "--encoders", "0", "--name", "slow"]).await.unwrap(),
        Node::start(&[IN_ADVANCE, "--encoders", "2", "--name", "fast"]).await.unwrap(),
    ];
    form_group(&nodes).await;
    import(&nodes[0], dir.path()).await;
    let done = async || {
        let videos = nodes[0].get_as_admin("/api/v1/videos").await?;
        let items = videos["items"].as_array().unwrap();
        Ok(items.len() == ODD.len() && items.iter().all(|video| video["state"] == "done"))
    };
    let done = nodes[0].until("all renditions are encoded", done).await;
    done.unwrap_or_else(|error| panic!("{error}\n{}\nfast:\n{}", nodes[0].log(), nodes[1].log()));
    let log = nodes[0].log();
    let taken = log.matches("rendition of another member accepted").count();
    assert!(
        taken >= ODD.len()
            && !log.contains("rendition of another member not used")
            && !log.contains("invalid rendition of another member"),
        "{log}"
    );
}

#[tokio::test]
async fn hardware_encoding_falls_back_to_x264() {
    let dir = tempfile::tempdir().unwrap();
    film(&dir.path().join("film.mp4")).await;
    let made_by = async |change: Option<&str>| {
        let mut options = vec![IN_ADVANCE, "--encoders", "1", "--hardware", "nvenc"];
        let tools = match change {
            Some(change) => Some(AlteredTools::changing(change).await),
            None => None,
        };
        options.extend(tools.iter().flat_map(AlteredTools::options));
        let node = Node::start(&options).await.unwrap();
        node.cli_json(&["group", "create", GROUP, "--public", "--copies", "0"]).await.unwrap();
        import(&node, dir.path()).await;
        let made = pictures(&node).await;
        let encoder =
            node.get_as_admin("/api/v1/node").await.unwrap()["encoder"].as_str().unwrap().to_owned();
        (encoder, made)
    };
    // The computers that run these tests have no graphics card. If the chosen card does not exist, the node uses x264.
    let (encoder, alone) = made_by(None).await;
    assert_eq!(encoder, "x264");
    let (encoder, made) = made_by(Some(CARD)).await;
    assert_eq!(encoder, "nvenc");
    for rendition in &made {
        let copied = rendition.height == LINES;
        assert_eq!(
            rendition.recipe.args.contains(&"h264_nvenc".to_owned()),
            !copied,
            "{:?}",
            rendition.recipe
        );
        let same = alone.iter().find(|other| other.id == rendition.id).unwrap();
        assert_eq!((rendition.ticks(), rendition.width), (same.ticks(), same.width));
        assert_eq!(rendition.segments.len(), same.segments.len(), "key frames are where they are asked for");
    }
    let (encoder, made) = made_by(Some(TIRED)).await;
    assert_eq!((encoder.as_str(), made), ("nvenc", alone));
}
