//! Converts danmaku and subtitles once, however many viewers request them. The caller checks the access to the video.

use std::io::Read as _;

use axum::{
    body::Body,
    http::header,
    response::{IntoResponse, Response},
};
use horahora_net::fetch::Fetch;
use horahora_protocol::{
    Cid,
    manifest::{File, Manifest},
};
use horahora_subtitles::danmaku::READER;
use horahora_system::tasks::spawn_blocking;
use horahora_user_actions::config::Config;
use tokio_util::io::ReaderStream;

use crate::{
    Service,
    error::ApiError,
    services::media_files::MediaFiles,
    state::conversions::{Conversions, FOLDER},
};

/// Version of the converted formats. Increase it when a conversion changes, so that stored results are not used.
const VERSION: u32 = 1;
const CHUNK_BYTES: usize = 64 << 10;

crate::services! {
    /// Reads the files of conversions, and stores the results.
    pub struct Converter {
        config: Service<Config>,
        conversions: Service<Conversions>,
        fetch: Service<Fetch>,
        media: Service<MediaFiles>,
    }
}

/// A conversion of files of a video.
#[derive(Debug)]
pub struct Conversion<'a> {
    pub cid: Cid,
    pub manifest: &'a Manifest,
    /// The files that are read.
    pub files: Vec<&'a File>,
    /// Everything else on which the result depends.
    pub options: String,
}

/// The result of a conversion.
#[derive(Debug)]
pub enum Converted {
    Stored(std::fs::File),
    New(Vec<u8>),
}

impl Conversion<'_> {
    /// Returns the stored result, if there is one.
    fn stored(&self, conversions: &Conversions) -> Option<Converted> {
        conversions.get(&self.key()).map(Converted::Stored)
    }

    /// Returns the stored result, or else calls `convert` with the content of the files.
    pub async fn run(
        &self,
        converter: &Converter,
        convert: impl FnOnce(Vec<Vec<u8>>) -> Result<Vec<u8>, ApiError> + Send + 'static,
    ) -> Result<Converted, ApiError> {
        let source = converter.media.source(&self.cid.to_string())?;
        if let Some(stored) = self.stored(&converter.conversions) {
            return Ok(stored);
        }
        // Fetched before the turn, because another node may answer slowly.
        for chunk in self.files.iter().flat_map(|file| &file.chunks) {
            converter.fetch.for_viewer(*chunk, source).await?;
        }
        let turn = converter.conversions.turn(self.files.iter().map(|file| file.bytes).sum()).await;
        if let Some(stored) = self.stored(&converter.conversions) {
            return Ok(stored);
        }
        let mut contents = Vec::new();
        for file in &self.files {
            contents.push(converter.media.read(file, source).await?);
        }
        let (converter, key, cid) = (converter.clone(), self.key(), self.cid);
        // This work keeps its turn and stores its result even if the viewer leaves.
        let work = move || {
            let _turn = turn;
            let result = convert(contents)?;
            if let Err(error) = converter
                .conversions
                .store(key, cid, &result, |bytes| converter.config.space.fits(FOLDER, bytes))
            {
                tracing::warn!("could not store converted danmaku or subtitles: {error}");
            }
            Ok(Converted::New(result))
        };
        spawn_blocking(work).await.map_err(ApiError::ours)?
    }

    /// The key does not depend on the manifest, because each new rendition makes a new one.
    pub fn key(&self) -> blake3::Hash {
        let mut key = blake3::Hasher::new();
        key.update(
            format!("{VERSION} {READER} {:?} {:?}", self.manifest.video.as_str(), self.options).as_bytes(),
        );
        for file in &self.files {
            key.update(b" ");
            file.chunks.iter().for_each(|chunk| _ = key.update(&chunk.cid.to_bytes()));
        }
        key.finalize()
    }
}

impl Converted {
    pub fn is_empty(&self) -> bool {
        match self {
            Self::Stored(file) => file.metadata().is_ok_and(|metadata| metadata.len() == 0),
            Self::New(bytes) => bytes.is_empty(),
        }
    }

    pub fn into_response(self, media_type: &'static str) -> Response {
        let body = match self {
            Self::Stored(file) => {
                Body::from_stream(ReaderStream::with_capacity(tokio::fs::File::from_std(file), CHUNK_BYTES))
            }
            Self::New(bytes) => Body::from(bytes),
        };
        ([(header::CONTENT_TYPE, media_type)], body).into_response()
    }

    /// Returns the content. Blocks the thread.
    pub fn into_bytes(self) -> std::io::Result<Vec<u8>> {
        match self {
            Self::Stored(mut file) => {
                let mut bytes = Vec::new();
                file.read_to_end(&mut bytes).map(|_| bytes)
            }
            Self::New(bytes) => Ok(bytes),
        }
    }
}
