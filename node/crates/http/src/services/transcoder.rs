//! Encodes segments while somebody watches. Viewers share the encodes and a cache in memory. A video that is stored elsewhere is encoded by
//! its holder, whose connection may be too slow for the original.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

use axum::{body::Bytes, http::StatusCode};
use horahora_media::{
    fragment, on_demand,
    probe::{Light, probe},
};
use horahora_net::{
    Net,
    fetch::{Fetch, Source},
    transcode,
};
use horahora_protocol::{
    Cid, VideoId,
    manifest::{Blob, Manifest, Rendition},
    transfer::TranscodeRequest,
};
use horahora_storage::{blobs::Blobs, tables::Failure};
use horahora_system::{clock, tools::Tools};
use lru::LruCache;
use parking_lot::Mutex;
use tokio::sync::{OnceCell, Semaphore};

use crate::{error::ApiError, state::NodeParts};

/// About four minutes of 720p.
const CACHE_BYTES: usize = 64 << 20;
/// Each encode uses all cores. A second one fills the pauses of the first, and lets a small video pass a large one.
const PARALLEL: usize = 2;
const MAX_WAITING: usize = 32;
const MAX_VIDEOS: usize = 64;
/// Number of segments in a row that take longer than they play, after which the node counts as too slow.
const SLOW_SEGMENTS: u32 = 2;

/// The manifest, the rendition, and the index of the segment unless it is the init segment.
type Key = (Cid, String, Option<usize>);

#[derive(Debug)]
pub struct Transcoder {
    blobs: Blobs,
    fetch: Fetch,
    net: Net,
    tools: Tools,
    turns: Semaphore,
    /// If the viewer who runs an encode leaves, the next one who waits for it takes over.
    running: Mutex<BTreeMap<Key, Weak<OnceCell<Bytes>>>>,
    cache: Mutex<LruCache<Key, Bytes>>,
    watched: Mutex<LruCache<Cid, Watched>>,
}

/// A manifest that was encoded recently.
#[derive(Debug)]
struct Watched {
    video: VideoId,
    light: Light,
    slow_segments: u32,
}

impl Transcoder {
    /// Also starts to encode for members.
    pub fn start(parts: &NodeParts) -> Arc<Self> {
        let transcoder = Arc::new(Self {
            net: parts.net.clone(),
            blobs: parts.blobs.clone(),
            fetch: parts.fetch.clone(),
            tools: parts.tools.clone(),
            turns: Semaphore::new(PARALLEL),
            running: Mutex::default(),
            cache: Mutex::new(LruCache::unbounded()),
            watched: Mutex::new(LruCache::unbounded()),
        });
        let serving = Arc::clone(&transcoder);
        let encoder: transcode::Encoder =
            Arc::new(move |request| Box::pin(Arc::clone(&serving).for_member(request)));
        if let Err(error) = transcode::serve(&parts.net, encoder, parts.sync.tasks()) {
            tracing::error!("could not offer lower qualities to members: {error}");
        }
        transcoder
    }

    /// The videos whose latest segments took longer to encode than they play, by their manifests.
    pub(crate) fn too_slow(&self) -> BTreeMap<Cid, VideoId> {
        let watched = self.watched.lock();
        watched
            .iter()
            .filter(|(_, one)| one.slow_segments >= SLOW_SEGMENTS)
            .map(|(cid, one)| (*cid, one.video.clone()))
            .collect()
    }

    /// Removes the segments of some manifests from the memory.
    pub(crate) fn forget(&self, is_unwanted: impl Fn(&Cid) -> bool) {
        let keys: Vec<Key> = self.cache.lock().iter().map(|(key, _)| key.clone()).collect();
        for key in keys.iter().filter(|(manifest, ..)| is_unwanted(manifest)) {
            self.cache.lock().pop(key);
            self.watched.lock().pop(&key.0);
        }
    }

    /// Returns an existing segment of an on-demand rendition, or else its init segment.
    pub(crate) async fn segment(
        &self,
        (cid, manifest): (Cid, &Manifest),
        source: Source,
        rendition: &Rendition,
        index: Option<usize>,
    ) -> Result<Bytes, ApiError> {
        let key = (cid, rendition.id.clone(), index);
        if let Some(bytes) = self.cache.lock().get(&key) {
            return Ok(bytes.clone());
        }
        let shared = self.join(&key)?;
        let bytes =
            shared.get_or_try_init(|| self.encode((cid, manifest), source, rendition, index)).await?.clone();
        let mut cache = self.cache.lock();
        cache.put(key, bytes.clone());
        let mut total: usize = cache.iter().map(|(_, bytes)| bytes.len()).sum();
        while total > CACHE_BYTES
            && let Some((_, oldest)) = cache.pop_lru()
        {
            total -= oldest.len();
        }
        Ok(bytes)
    }

    /// Encodes for another node, but only from a segment that is stored here.
    async fn for_member(self: Arc<Self>, request: TranscodeRequest) -> Option<Bytes> {
        let (cid, index) = (request.manifest, request.index.map(|index| index as usize));
        if self.ffmpeg_version()? != request.ffmpeg || !self.blobs.has(&cid) {
            return None;
        }
        let manifest = self.fetch.manifest(cid).await.ok()?;
        let rendition = on_demand::renditions(&manifest.renditions)
            .into_iter()
            .find(|one| one.id == request.rendition)?;
        rendition.segments.get(index.unwrap_or(0)).filter(|stored| self.blobs.has(&stored.cid))?;
        let source = Source { manifest: Some(cid), ..Source::default() };
        self.segment((cid, &manifest), source, &rendition, index).await.ok()
    }

    async fn ask_holders(
        &self,
        manifest: Cid,
        source: Source,
        rendition: &Rendition,
        index: Option<usize>,
    ) -> Option<Bytes> {
        let request = TranscodeRequest {
            manifest,
            rendition: rendition.id.clone(),
            index: index.map(|index| index as u32),
            ffmpeg: self.ffmpeg_version()?,
        };
        // A holder with a full connection may have missed the question about its copies.
        let mut nodes: Vec<_> =
            self.fetch.holders(manifest).await.into_iter().map(|(node, _)| node).collect();
        nodes.extend(source.maker.filter(|node| !nodes.contains(node) && self.fetch.is_connected(node)));
        for node in nodes {
            if let Some(segment) = transcode::request(&self.net, node, &request).await {
                return Some(segment);
            }
        }
        None
    }

    fn ffmpeg_version(&self) -> Option<String> {
        self.tools.now()?.versions.get("ffmpeg").cloned()
    }

    fn join(&self, key: &Key) -> Result<Arc<OnceCell<Bytes>>, ApiError> {
        let mut running = self.running.lock();
        running.retain(|_, encode| encode.strong_count() > 0);
        let encode = match running.get(key).and_then(Weak::upgrade) {
            None if running.len() >= MAX_WAITING => {
                return Err(unavailable("The node is converting too many videos. Try again in a moment."));
            }
            known => known.unwrap_or_default(),
        };
        running.insert(key.clone(), Arc::downgrade(&encode));
        Ok(encode)
    }

    async fn encode(
        &self,
        (cid, manifest): (Cid, &Manifest),
        source: Source,
        rendition: &Rendition,
        index: Option<usize>,
    ) -> Result<Bytes, ApiError> {
        let failed = |failure: Failure| unavailable(&failure.reason);
        let tools = self
            .tools
            .now()
            .ok_or_else(|| unavailable("ffmpeg is still being installed. Try again in a moment."))?;
        let original = on_demand::source(&manifest.renditions)
            .ok_or_else(|| unavailable("This video has no stream to convert."))?;
        let stored: Vec<_> = original.blobs().collect();
        let number = index.unwrap_or(0) + 1;
        let is_smaller = rendition.segments[number - 1].bytes < stored[number].bytes;
        if is_smaller
            && !self.blobs.has(&stored[number].cid)
            && let Some(segment) = self.ask_holders(cid, source, rendition, index).await
        {
            return Ok(segment);
        }
        // A slow connection to another node must not hold a turn.
        let segment = self.read(stored[number], source).await?;
        let _turn = self.turns.acquire().await.map_err(ApiError::ours)?;
        let mut parts = vec![self.read(stored[0], source).await?, segment];
        if number > 1 && fragment::needs_previous(&parts[1]) {
            parts.insert(1, self.read(stored[number - 1], source).await?);
        }
        let (begun, scratch) = (clock::steady(), self.blobs.scratch().map_err(ApiError::ours)?);
        let input = scratch.path().join("segment.mp4");
        tokio::fs::write(&input, parts.concat()).await.map_err(ApiError::ours)?;
        let known = self.watched.lock().get(&cid).map(|watched| watched.light);
        let light = match known {
            Some(light) => light,
            None => probe(&tools, &input)
                .await
                .map_err(failed)?
                .video
                .map_or(Light::Standard, |video| video.light),
        };
        let start = fragment::first_shown(&parts[1]).unwrap_or(0) as f64 / f64::from(original.timescale);
        let bytes =
            on_demand::encode(&tools, &on_demand::Input { path: input, start, light }, rendition, index)
                .await;
        let mut all = self.watched.lock();
        let watched =
            all.get_or_insert_mut(cid, || Watched { video: manifest.video.clone(), light, slow_segments: 0 });
        if let Some(index) = index {
            let is_slow = clock::steady().ms_since(begun)
                > rendition.segments[index].duration * 1000 / u64::from(rendition.timescale);
            watched.slow_segments = if is_slow { watched.slow_segments + 1 } else { 0 };
        }
        if all.len() > MAX_VIDEOS {
            all.pop_lru();
        }
        Ok(bytes.map_err(failed)?.into())
    }

    async fn read(&self, blob: Blob, source: Source) -> Result<Bytes, ApiError> {
        if let Ok(bytes) = self.blobs.read_verified(blob.cid).await {
            return Ok(bytes);
        }
        if self.blobs.has(&blob.cid) {
            self.fetch.refetch(blob.cid, Some(blob.bytes), source, true).await?;
        } else if let Some(bytes) = self.fetch.for_viewer(blob, source).await? {
            return Ok(bytes);
        }
        Ok(self.blobs.read_verified(blob.cid).await?)
    }
}

fn unavailable(message: &str) -> ApiError {
    ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "not-transcoded", message)
}
