//! Blocks for IPFS tools: the gateway `/ipfs`, and CAR files.
//!
//! Source: trustless gateway specification (specs.ipfs.tech/http-gateways/trustless-gateway).

use std::{collections::BTreeSet, io, sync::Arc};

use axum::{
    body::Body,
    extract::{Path, Query},
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use futures::{Stream, StreamExt, stream};
use horahora_archive::jobs::Jobs;
use horahora_net::fetch::{Fetch, Source};
use horahora_protocol::{
    Cid, Codec, car,
    codec::links,
    group::GroupId,
    manifest::{Blob, Manifest},
};
use horahora_sources::formats;
use horahora_storage::{
    blobs::{BlobError, Blobs},
    tables::VideoRow,
};
use serde::Deserialize;

use crate::{
    Service,
    error::ApiError,
    media::{
        address,
        bytes::{Content, answer, attachment},
    },
    services::{hidden_blobs::HiddenBlobs, videos::Videos},
    state::PrivateCatalogue,
};

const RAW: &str = "application/vnd.ipld.raw";
/// Maximum number of blocks below one root. The longest videos have fewer.
const SEEN: usize = 1_000_000;

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(crate) struct BlockQuery {
    format: Option<String>,
    dag_scope: Option<String>,
}

crate::services! {
    /// Sends the blocks that a client may have.
    pub(crate) struct Gateway {
        blobs: Service<Blobs>,
        fetch: Service<Fetch>,
        hidden_blobs: Service<HiddenBlobs>,
    }
}

/// `GET /ipfs/{cid}?format=raw|car`: stored data as blocks, which the client can verify.
pub(crate) async fn ipfs(
    gateway: Gateway,
    Path(cid): Path<String>,
    Query(wanted): Query<BlockQuery>,
    request_headers: HeaderMap,
) -> Result<Response, ApiError> {
    let cid = address(&cid)?;
    gateway.hidden_blobs.check(&cid, &request_headers).await?;
    let bytes = gateway.blobs.size(&cid)?;
    let accepted =
        request_headers.get(header::ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let mut response = match wanted.format.as_deref() {
        Some("car") => dag(&gateway, cid, &wanted, &request_headers).await?,
        None if accepted.contains(car::MEDIA_TYPE) => dag(&gateway, cid, &wanted, &request_headers).await?,
        // Raw blobs are the same with and without a format.
        Some("raw") => block(&gateway, Blob { cid, bytes }, &request_headers).await?,
        None if accepted.contains(RAW) || cid.codec() == Codec::Raw => {
            block(&gateway, Blob { cid, bytes }, &request_headers).await?
        }
        _ => {
            let message = "This gateway returns blocks that can be verified. Add ?format=raw or ?format=car.";
            return Err(ApiError::new(StatusCode::NOT_ACCEPTABLE, "blocks-only", message));
        }
    };
    let path = HeaderValue::from_str(&format!("/ipfs/{cid}")).expect("a CID has only ASCII characters");
    response.headers_mut().insert("x-ipfs-path", path);
    Ok(response)
}

async fn block(gateway: &Gateway, blob: Blob, request_headers: &HeaderMap) -> Result<Response, ApiError> {
    gateway
        .hidden_blobs
        .check_for_secrets(&blob.cid, &gateway.blobs.find(blob.cid)?, request_headers)
        .await?;
    let content = Content {
        parts: vec![blob],
        tag: format!("{}.raw", blob.cid),
        media_type: HeaderValue::from_static(RAW),
        save_as: Some(format!("{}.bin", blob.cid)),
        source: Source::default(),
        found: None,
    };
    answer(&gateway.blobs, &gateway.fetch, content, request_headers).await
}

async fn dag(
    gateway: &Gateway,
    cid: Cid,
    wanted: &BlockQuery,
    request_headers: &HeaderMap,
) -> Result<Response, ApiError> {
    let follow = match wanted.dag_scope.as_deref() {
        None | Some("all") => Follow::All,
        // Our objects are never split into several blocks, so both mean one block.
        Some("block" | "entity") => Follow::Nothing,
        Some(_) => return Err(ApiError::bad("bad-request", "dag-scope must be block, entity or all.")),
    };
    let withheld = Withheld {
        blobs: gateway.hidden_blobs.withheld_from(request_headers).await?,
        secrets: !gateway.hidden_blobs.may_have_secrets(request_headers),
    };
    Ok(file(&format!("{cid}.car"), write(Blobs::clone(&gateway.blobs), vec![cid], &[], follow, withheld)))
}

crate::services! {
    /// Exports videos as CAR files.
    pub struct CarFiles {
        blobs: Service<Blobs>,
        catalogue: Service<PrivateCatalogue>,
        jobs: Service<Jobs>,
        videos: Service<Videos>,
    }
}

/// The manifests of the copies of a video that are complete on this node. None if the video was taken down.
/// With a group, versions outside it are left out, because they may be private.
pub fn roots_of(cars: &CarFiles, video: &VideoRow, group: Option<GroupId>) -> Result<Vec<Cid>, ApiError> {
    let mut roots = Vec::new();
    if cars.videos.check_taken_down(video).is_ok() {
        for manifest in cars.catalogue.captures.different_copies(video)? {
            let made = cars.catalogue.captures.manifest(&manifest)?;
            let groups = made.map(|made| cars.catalogue.captures.groups_of(&made.capture)).transpose()?;
            let is_selected = group.is_none_or(|group| groups.is_some_and(|all| all.contains(&group)));
            if is_selected && cars.catalogue.holdings.get(&manifest)?.is_whole() {
                roots.push(manifest);
            }
        }
    }
    Ok(roots)
}

/// A CAR file with the latest revisions of videos, and their private audiences.
pub fn export(cars: &CarFiles, name: &str, roots: Vec<Cid>) -> Result<Response, ApiError> {
    let marks = cars.jobs.car_marks(&roots)?;
    Ok(file(name, write(Blobs::clone(&cars.blobs), roots, &marks, Follow::Manifest, Withheld::default())))
}

/// Links to follow from a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Follow {
    Nothing,
    /// The blobs of a video's latest revision. They must be on this node.
    Manifest,
    /// All links, as far as the data is on this node.
    All,
}

impl Follow {
    fn of(self, cid: &Cid, block: &[u8]) -> Vec<Cid> {
        match self {
            _ if cid.codec() == Codec::Raw => Vec::new(),
            Self::Nothing => Vec::new(),
            Self::Manifest => {
                let manifest = Manifest::decode(block).ok();
                manifest.iter().flat_map(Manifest::blobs).map(|blob| blob.cid).collect()
            }
            Self::All => links(block).unwrap_or_default(),
        }
    }
}

/// Progress of writing a CAR file.
struct Walk {
    blobs: Blobs,
    roots: std::vec::IntoIter<Cid>,
    next: Vec<Cid>,
    seen: BTreeSet<Cid>,
    follow: Follow,
    withheld: Withheld,
}

/// The blobs that the client may not have.
#[derive(Default)]
struct Withheld {
    blobs: Arc<BTreeSet<Cid>>,
    /// Whether these include each info.json with secret fields.
    secrets: bool,
}

/// Creates the parts of a CAR file: each root, followed by the blocks that it links, depth first and without duplicates.
fn write(
    blobs: Blobs,
    roots: Vec<Cid>,
    marks: &[u8],
    follow: Follow,
    withheld: Withheld,
) -> impl Stream<Item = io::Result<Bytes>> + use<> {
    let header = Bytes::from([car::header(&roots).as_slice(), marks].concat());
    let walk =
        Walk { blobs, roots: roots.into_iter(), next: Vec::new(), seen: BTreeSet::new(), follow, withheld };
    let blocks = stream::unfold(walk, async |mut walk| Some((walk.block().await?, walk)));
    stream::once(async { Ok(header) }).chain(blocks)
}

impl Walk {
    async fn block(&mut self) -> Option<io::Result<Bytes>> {
        loop {
            let Some(cid) = self.next.pop() else {
                self.seen.clear();
                self.next.push(self.roots.next()?);
                continue;
            };
            if self.withheld.blobs.contains(&cid) || !self.seen.insert(cid) {
                continue;
            }
            if self.seen.len() > SEEN {
                return Some(Err(io::Error::other("it links more blocks than a CAR file can have")));
            }
            match self.blobs.read_verified(cid).await {
                Ok(block)
                    if self.withheld.secrets
                        && formats::is_text(&block)
                        && formats::has_secret_field(&block) => {}
                Ok(block) => {
                    self.next.extend(self.follow.of(&cid, &block).into_iter().rev());
                    return Some(Ok([car::section(&cid, block.len()).as_slice(), &block].concat().into()));
                }
                Err(BlobError::Missing(_)) if self.follow == Follow::All => {}
                Err(error) => {
                    tracing::error!(
                        "CAR export stopped early: {error}; `horahora doctor --repair` repairs damaged data"
                    );
                    return Some(Err(io::Error::other(error)));
                }
            }
        }
    }
}

fn file(name: &str, pieces: impl Stream<Item = io::Result<Bytes>> + Send + 'static) -> Response {
    let told = [
        (header::CONTENT_TYPE, format!("{}; version=1; order=dfs; dups=n", car::MEDIA_TYPE)),
        (header::CONTENT_DISPOSITION, attachment(name)),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff".to_owned()),
    ];
    (told, Body::from_stream(pieces)).into_response()
}
