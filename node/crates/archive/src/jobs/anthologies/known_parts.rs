//! Reads which film each archived part of a Bilibili video is. The answer is in its capture, so all nodes find the same one.

use std::{cmp::Reverse, collections::HashMap, sync::Arc, time::Duration};

use horahora_files::library::read_chunks;
use horahora_net::fetch::Source;
use horahora_protocol::{Cid, Timestamp, manifest::Blob};
use horahora_sources::anthology::{KnownPart, PartId, Place, parts_of};
use horahora_storage::tables::{CaptureRow, Failure, State, VideoRow};
use horahora_system::clock;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::timeout;

use crate::jobs::{Deps, files::last_manifest};

/// Time limit for all files that other nodes have to send for one video.
const FETCH_TIME_MS: u64 = 20_000;
/// Bytes at the start of a danmaku file that contain its `chatid`.
const HEADER_BYTES: usize = 1_024;

#[derive(Debug)]
pub(super) struct KnownParts {
    deps: Arc<Deps>,
    /// By capture. Each download of a part needs those of all other parts.
    cids: Mutex<HashMap<Cid, Option<u64>>>,
}

impl KnownParts {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone(), cids: Mutex::default() }
    }

    pub(super) async fn of(&self, bvid: &str) -> Result<Vec<KnownPart>, Failure> {
        let (mut known, start) = (Vec::new(), clock::steady());
        for row in parts_of(&self.deps.store, bvid)? {
            let cid = match PartId::of(&row.id).map(|id| id.place) {
                Some(Place::Cid(cid)) => Some(cid),
                // Before its download, the entry of a list stands for all parts.
                Some(Place::Whole) if row.manifest.is_none() && row.state != State::Done => continue,
                _ => self.cid_of(&row, start).await?,
            };
            known.push(KnownPart { id: row.id, cid, title: row.title, duration_ms: row.duration_ms });
        }
        Ok(known)
    }

    async fn cid_of(&self, video: &VideoRow, start: Timestamp) -> Result<Option<u64>, Failure> {
        let mut captures = self.deps.catalogue.captures.of(video)?;
        // Checks add to this node's latest capture.
        captures.sort_by_key(|(_, row)| (row.by.is_some(), Reverse(row.started)));
        for (capture, row) in captures {
            let cached = self.cids.lock().get(&capture).copied();
            let cid = match cached {
                Some(cid) => cid,
                None => self.read_cid(&row, start).await,
            };
            // Files on other nodes may only be out of reach for now.
            let is_stored =
                |last: &Cid| self.deps.catalogue.holdings.get(last).is_ok_and(|stored| stored.is_whole());
            if cid.is_some() || row.revisions.last().is_some_and(is_stored) {
                self.cids.lock().insert(capture, cid);
            }
            if cid.is_some() {
                return Ok(cid);
            }
        }
        Ok(None)
    }

    /// Only the files of the download count, because checks by released versions may have added those of another part.
    async fn read_cid(&self, capture: &CaptureRow, start: Timestamp) -> Option<u64> {
        let latest = *capture.revisions.last()?;
        let manifest = match last_manifest(&self.deps.blobs, capture).await {
            Ok(manifest) => Arc::new(manifest),
            Err(_) => timeout(time_left(start), self.deps.fetch.manifest(latest)).await.ok()?.ok()?,
        };
        let source = Source { manifest: Some(latest), capture: None, maker: capture.by };
        if let Some(info) = &manifest.info
            && let Some(bytes) = self.read(&info.chunks, source, start).await
            && let Some(cid) = serde_json::from_slice::<Value>(&bytes).unwrap_or_default()["cid"].as_u64()
        {
            return Some(cid);
        }
        let track = manifest.danmaku.iter().find(|track| track.format == "xml")?;
        chat_id(&self.read(track.file.chunks.get(..1)?, source, start).await?)
    }

    async fn read(&self, chunks: &[Blob], source: Source, start: Timestamp) -> Option<Vec<u8>> {
        for chunk in chunks {
            if !self.deps.blobs.has(&chunk.cid) {
                let fetch = self.deps.fetch.blob(chunk.cid, Some(chunk.bytes), source, true);
                timeout(time_left(start), fetch).await.ok()?.ok()?;
            }
        }
        read_chunks(&self.deps.blobs, chunks).await.ok()
    }
}

fn time_left(start: Timestamp) -> Duration {
    Duration::from_millis(FETCH_TIME_MS.saturating_sub(clock::steady().ms_since(start)))
}

/// The cid in a danmaku file. The info.json of released versions and of other programs has none.
fn chat_id(xml: &[u8]) -> Option<u64> {
    let header = String::from_utf8_lossy(&xml[..xml.len().min(HEADER_BYTES)]);
    header.split_once("<chatid>")?.1.split_once('<')?.0.trim().parse().ok().filter(|cid| *cid > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn danmaku_files_name_their_part() {
        assert_eq!(
            chat_id(b"<i><chatserver>x</chatserver><chatid>27730904912</chatid>"),
            Some(27_730_904_912)
        );
        assert_eq!(chat_id(b"<i><chatid>0</chatid></i>"), None);
        assert_eq!(chat_id(b"<i><d p=\"1\">5</d></i>"), None);
    }
}
