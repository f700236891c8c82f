//! Searches for captures of a video outside the group that wants it, so that an existing copy is mirrored instead of
//! downloading the video again.

use std::time::Duration;

use horahora_protocol::{
    Cid, NodeId, VideoId,
    message::{Names, Request, Response},
};

use super::Fetch;

/// Time limit for the DHT query. A download can wait this long, and the answer usually comes sooner.
const LOOK_UP: Duration = Duration::from_secs(5);
/// Time limit for a node's answer.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Nodes that claim to have a complete capture of a video, with its manifest. Asks connected nodes and those listed
/// in the DHT. Only DHT names of public groups are used.
pub async fn find_captures(fetch: &Fetch, video: &VideoId) -> Vec<(NodeId, Cid)> {
    let names = Names::public();
    fetch.0.net.named(vec![names.video(video), names.shard(video)], LOOK_UP).await;
    let request = Request::Captures { video: video.clone() };
    let mut found = Vec::new();
    for (node, response) in fetch.0.net.ask_everyone(&request, RESPONSE_TIMEOUT).await {
        if let Response::Captures(manifests) = response {
            found.extend(manifests.into_iter().map(|manifest| (node, manifest)));
        }
    }
    found
}
