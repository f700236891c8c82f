//! Encodes segments while somebody watches. Viewers share the encodes and a cache in memory. A video that is stored elsewhere is encoded by
//! its holder, whose connection may be too slow for the original.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

use axum::{body::Bytes, http::StatusCode};
use horahora_media::{
    display::Display,
    on_demand::{self, Hints, Input},
};
use horahora_net::{
    Net,
    fetch::{Fetch, Source},
    transcode,
};
use horahora_protocol::{
    Cid, VideoId,
    manifest::{Blob, Manifest, MediaKind, Rendition},
    transfer::TranscodeRequest,
};
use horahora_storage::blobs::Blobs;
use horahora_system::{boxed, clock, tools::Tools};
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
    video_turns: Semaphore,
    /// Audio takes little time, and must not wait for video.
    audio_turns: Semaphore,
    /// If the viewer who runs an encode leaves, the next one who waits for it takes over.
    running: Mutex<BTreeMap<Key, Weak<OnceCell<Bytes>>>>,
    cache: Mutex<LruCache<Key, Bytes>>,
    watched: Mutex<LruCache<Cid, Watched>>,
}

/// A manifest that was encoded recently.
#[derive(Debug)]
struct Watched {
    video: VideoId,
    hints: Hints,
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
            video_turns: Semaphore::new(PARALLEL),
            audio_turns: Semaphore::new(PARALLEL),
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

    /// Whether playlists list the renditions for a graphics card.
    pub fn has_card(&self) -> bool {
        self.tools.now().is_some_and(|tools| tools.hardware.is_some())
    }

    /// Reads the rotation and brightness range of a manifest's copied video, from other nodes if necessary.
    #[boxed]
    pub async fn display(&self, manifest: &Manifest, source: Source) -> Result<Display, ApiError> {
        match Display::source(&manifest.renditions) {
            Some(copy) => Ok(Display::read(&self.read(copy.init, source).await?)),
            None => Ok(Display::default()),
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
        if Display::source(&manifest.renditions).is_some_and(|copy| !self.blobs.has(&copy.init.cid)) {
            return None;
        }
        let source = Source { manifest: Some(cid), ..Source::default() };
        let display = self.display(&manifest, source).await.ok()?;
        let rendition = on_demand::find(&manifest.renditions, display, &request.rendition)?;
        if !self.blobs.has(&Input::new(&manifest.renditions, &rendition, index)?.listed().cid) {
            return None;
        }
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
        let tools = self
            .tools
            .now()
            .ok_or_else(|| unavailable("ffmpeg is still being installed. Try again in a moment."))?;
        let mut input = Input::new(&manifest.renditions, rendition, index)
            .ok_or_else(|| unavailable("This video has no stream to convert."))?;
        if input.is_smaller()
            && !self.blobs.has(&input.listed().cid)
            && let Some(segment) = self.ask_holders(cid, source, rendition, index).await
        {
            return Ok(segment);
        }
        // A slow connection to another node must not hold a turn.
        while let Some(blob) = input.missing() {
            input.add(&self.read(blob, source).await?);
        }
        let is_video = rendition.kind == MediaKind::Video;
        let turns = if is_video { &self.video_turns } else { &self.audio_turns };
        let _turn = turns.acquire().await.map_err(ApiError::ours)?;
        let begun = clock::steady();
        let mut hints = self.watched.lock().get(&cid).map(|watched| watched.hints).unwrap_or_default();
        let bytes = on_demand::encode(&tools, &input, &mut hints).await;
        if is_video {
            let ms =
                |index: usize| rendition.segments[index].duration * 1000 / u64::from(rendition.timescale);
            let is_slow = index.map(|index| clock::steady().ms_since(begun) > ms(index));
            self.note((cid, manifest), hints, is_slow);
        }
        bytes.map(Bytes::from).map_err(|failure| unavailable(&failure.reason))
    }

    /// Records the result of encoding video. `is_slow` is `None` for an init segment.
    fn note(&self, (cid, manifest): (Cid, &Manifest), hints: Hints, is_slow: Option<bool>) {
        let mut all = self.watched.lock();
        let watched =
            all.get_or_insert_mut(cid, || Watched { video: manifest.video.clone(), hints, slow_segments: 0 });
        watched.hints = hints;
        if let Some(is_slow) = is_slow {
            watched.slow_segments = if is_slow { watched.slow_segments + 1 } else { 0 };
        }
        if all.len() > MAX_VIDEOS {
            all.pop_lru();
        }
    }

    async fn read(&self, blob: Blob, source: Source) -> Result<Bytes, ApiError> {
        if let Ok(bytes) = self.blobs.read_verified(blob.cid).await {
            return Ok(bytes);
        }
        let passed = if self.blobs.has(&blob.cid) {
            self.fetch.again_for_viewer(blob, source).await?
        } else {
            self.fetch.for_viewer(blob, source).await?
        };
        match passed {
            Some(bytes) => Ok(bytes),
            None => Ok(self.blobs.read_verified(blob.cid).await?),
        }
    }
}

fn unavailable(message: &str) -> ApiError {
    ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "not-transcoded", message)
}
