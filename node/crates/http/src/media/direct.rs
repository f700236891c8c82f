//! Finds the files for most requests for blobs and segments at once, without the router. Players send more of these than of all others
//! together, and routing takes longer than finding the data.
//!
//! All other requests for the same data pass the router: unusual ones, those for private or hidden videos, and those for data
//! that is not in the memory of this computer.

use std::{net::IpAddr, sync::Arc};

use axum::http::{HeaderMap, Method};
use horahora_ledger::groups::Visibility;
use horahora_protocol::Codec;
use horahora_server::{Files, OpenFile};
use horahora_system::clock;

use crate::{
    auth::{self, client::client, gate::visibility_of, guard::check},
    media::{address, bytes::ANY_DATA, piece_of},
    outside,
    routes::FILE_DATA,
    state::AppState,
};

/// The data that a path names.
enum Wanted<'a> {
    Blob(&'a str),
    /// Manifest, rendition and file.
    Segment([&'a str; 3]),
}

fn wanted<'a>(method: &Method, path: &'a str) -> Option<Wanted<'a>> {
    if *method != Method::GET || path.contains('%') {
        return None;
    }
    if let Some(cid) = path.strip_prefix("/blobs/") {
        return (!cid.contains('/')).then_some(Wanted::Blob(cid));
    }
    let mut parts = path.strip_prefix("/media/")?.split('/');
    let segment = [parts.next()?, parts.next()?, parts.next()?];
    let is_segment = parts.next().is_none() && segment[0] != "live" && segment[2].ends_with(".m4s");
    is_segment.then_some(Wanted::Segment(segment))
}

/// Whether [`find`] may find a file.
pub(crate) fn is_direct(method: &Method, path: &str) -> bool {
    wanted(method, path).is_some()
}

/// Finds the file for a request that the router would answer with it.
pub(crate) fn find(
    state: &AppState,
    from: IpAddr,
    (method, path, request_headers): (&Method, &str, &HeaderMap),
) -> Option<OpenFile> {
    let wanted = wanted(method, path)?;
    check(&state.auth, FILE_DATA, client(from, request_headers), method, path, request_headers).ok()?;
    if state.visibility.may_hold_back() || visibility_of(state, path).ok()? != Visibility::Public {
        return None;
    }
    let (cid, media_type) = match wanted {
        Wanted::Blob(cid) => (address(cid).ok().filter(|cid| cid.codec() == Codec::Raw)?, ANY_DATA),
        Wanted::Segment([manifest, rendition, file]) => {
            state.media.source(manifest).ok()?;
            let manifest = state.fetch.recent_manifest(&address(manifest).ok()?)?;
            let (blob, media_type) = piece_of(&manifest.renditions, (rendition, file)).ok()?;
            (blob.cid, media_type)
        }
    };
    let found = state.blobs.find(cid).ok()?;
    Some(OpenFile { file: found.file?, bytes: found.bytes, tag: cid.to_string(), media_type })
}

/// Files for requests that need neither the router nor any waiting.
#[derive(Debug)]
pub struct DirectFiles {
    state: Arc<AppState>,
    outside: outside::ProxyPaths,
}

impl DirectFiles {
    pub fn new(state: &Arc<AppState>, outside: &outside::ProxyPaths) -> Self {
        Self { state: Arc::clone(state), outside: outside.clone() }
    }
}

impl Files for DirectFiles {
    fn version(&self) -> u64 {
        // Sessions end with time. Everything else that decides about access is in the database.
        self.state.store.writes() + clock::steady().0 / 1_000
    }

    fn find(&self, from: IpAddr, method: &Method, path: &str, headers: &HeaderMap) -> Option<OpenFile> {
        if !is_direct(method, path) || headers.contains_key(auth::client::PREFIX) {
            return None;
        }
        let headers = self.outside.with_common_cookie(headers);
        find(&self.state, from, (method, path, &headers))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_requests_for_blobs_and_segments_are_direct() {
        for path in ["/blobs/bafy", "/media/bafy/v480/12.m4s"] {
            assert!(is_direct(&Method::GET, path), "{path}");
            assert!(!is_direct(&Method::HEAD, path) && !is_direct(&Method::POST, path), "{path}");
        }
        for path in [
            "/",
            "/blobs/a/b",
            "/blobs/b%61fy",
            "/media/live/bafy/v480/1.m4s",
            "/media/live/v480/1.m4s",
            "/media/bafy/v480/playlist.m3u8",
            "/media/bafy/manifest.mpd",
            "/media/bafy/v480/1.m4s/x",
        ] {
            assert!(!is_direct(&Method::GET, path), "{path}");
        }
    }
}
