//! Answers requests for files that need no waiting.
//!
//! Programs read large files in many small ranges. Checking such a request takes as long as sending its range, so a check also
//! counts for the next requests that differ only in their range.

use std::{
    collections::HashMap,
    fs,
    io::IoSliceMut,
    net::IpAddr,
    ops::Range,
    sync::{Arc, Weak},
};

use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, header};
use parking_lot::Mutex;
use rustix::io::{ReadWriteFlags, preadv2};

use crate::FileResponse;

/// Maximum number of checked requests to remember.
const MAX_CHECKED: usize = 1_024;
/// Distance between the bytes that are tried in a range. The kernel reads and evicts neighbouring pages together.
const STEP: u64 = 256 << 10;

/// A file that a client may read.
#[derive(Debug, Clone)]
pub struct OpenFile {
    /// The file.
    pub file: Arc<fs::File>,
    /// Its size.
    pub bytes: u64,
    /// ETag. It identifies exactly this data.
    pub tag: String,
    /// Its media type.
    pub media_type: HeaderValue,
}

/// Finds the files for requests that need no waiting.
pub trait Files: Send + Sync {
    /// A number that changes whenever `find` could return something else for the same request.
    fn version(&self) -> u64;

    /// Returns the file that a request asks for, if its sender may read it. The range does not matter.
    fn find(&self, from: IpAddr, method: &Method, path: &str, headers: &HeaderMap) -> Option<OpenFile>;
}

/// Whether the kernel has this range of a file in memory. Sending it then needs no disk access.
#[must_use]
pub fn is_in_memory(file: &fs::File, range: &Range<u64>) -> bool {
    let mut ends = range.clone().step_by(STEP as usize).map(|at| range.end.min(at + STEP));
    ends.all(|end| {
        preadv2(file, &mut [IoSliceMut::new(&mut [0])], end - 1, ReadWriteFlags::NOWAIT)
            .is_ok_and(|read| read == 1)
    })
}

/// Answers requests from [`Files`].
pub(super) struct Direct {
    files: Arc<dyn Files>,
    checked: Mutex<Checked>,
}

/// Requests whose sender may read a file, by path.
#[derive(Default)]
struct Checked {
    version: u64,
    requests: HashMap<String, CheckedRequest>,
}

struct CheckedRequest {
    from: IpAddr,
    headers: HeaderMap,
    /// The file is closed when its data is deleted.
    file: Weak<fs::File>,
    bytes: u64,
    tag: String,
    media_type: HeaderValue,
}

impl Direct {
    pub(super) fn new(files: Arc<dyn Files>) -> Self {
        Self { files, checked: Mutex::default() }
    }

    /// The answer to a request, and the file whose range it contains. None if answering could take longer.
    pub(super) fn answer<B>(
        &self,
        from: IpAddr,
        request: &Request<B>,
    ) -> Option<(FileResponse, Arc<fs::File>)> {
        let (method, path, headers) = (request.method(), request.uri().path(), request.headers());
        let OpenFile { file, bytes, tag, media_type } =
            if method == Method::GET && headers.contains_key(header::RANGE) {
                self.find_again(from, path, headers)?
            } else {
                self.files.find(from, method, path, headers)?
            };
        let response = FileResponse::new(headers, bytes, &tag, media_type);
        is_in_memory(&file, &response.range.clone().unwrap_or(0..1)).then_some((response, file))
    }

    fn find_again(&self, from: IpAddr, path: &str, headers: &HeaderMap) -> Option<OpenFile> {
        let version = self.files.version();
        {
            let mut checked = self.checked.lock();
            if checked.version != version || checked.requests.len() > MAX_CHECKED {
                *checked = Checked { version, requests: HashMap::new() };
            }
            let same = |request: &&CheckedRequest| {
                request.from == from && without_range(&request.headers).eq(without_range(headers))
            };
            if let Some(request) = checked.requests.get(path).filter(same)
                && let Some(file) = request.file.upgrade()
            {
                let (tag, media_type) = (request.tag.clone(), request.media_type.clone());
                return Some(OpenFile { file, bytes: request.bytes, tag, media_type });
            }
        }
        let found = self.files.find(from, &Method::GET, path, headers)?;
        let mut checked = self.checked.lock();
        if checked.version == version {
            let OpenFile { file, bytes, tag, media_type } = found.clone();
            let (headers, file) = (headers.clone(), Arc::downgrade(&file));
            let request = CheckedRequest { from, headers, file, bytes, tag, media_type };
            checked.requests.insert(path.to_owned(), request);
        }
        Some(found)
    }
}

/// The headers that do not concern the range.
fn without_range(headers: &HeaderMap) -> impl Iterator<Item = (&HeaderName, &HeaderValue)> {
    let range = [header::RANGE, header::IF_RANGE, header::IF_NONE_MATCH];
    headers.iter().filter(move |(name, _)| !range.contains(name))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

    use super::*;

    /// One file. Clients need the header `Cookie: member`, unless they are on this computer.
    struct OneFile {
        file: Mutex<Option<Arc<fs::File>>>,
        version: AtomicU64,
        checks: AtomicU64,
    }

    impl Files for OneFile {
        fn version(&self) -> u64 {
            self.version.load(Relaxed)
        }

        fn find(&self, from: IpAddr, _: &Method, path: &str, headers: &HeaderMap) -> Option<OpenFile> {
            self.checks.fetch_add(1, Relaxed);
            let may =
                from.is_loopback() || headers.get(header::COOKIE).is_some_and(|value| value == "member");
            let file = self.file.lock().clone().filter(|_| may && path == "/film")?;
            let media_type = HeaderValue::from_static("video/mp4");
            Some(OpenFile { file, bytes: 10, tag: "film".to_owned(), media_type })
        }
    }

    #[test]
    fn requests_that_differ_in_more_than_the_range_are_checked_again() {
        let files = Arc::new(OneFile {
            file: Mutex::new(Some(Arc::new(tempfile::tempfile().unwrap()))),
            version: AtomicU64::new(0),
            checks: AtomicU64::new(0),
        });
        let direct = Direct::new(Arc::clone(&files) as Arc<dyn Files>);
        let (here, there) = (IpAddr::from([127, 0, 0, 1]), IpAddr::from([192, 0, 2, 1]));
        // Whether the client gets the file, and whether it was checked for this.
        let ask = |from, range: &'static str, more: &[(HeaderName, &'static str)]| {
            let more = more.iter().map(|(name, value)| (name.clone(), HeaderValue::from_static(value)));
            let range = (header::RANGE, HeaderValue::from_static(range));
            let found = direct.find_again(from, "/film", &more.chain([range]).collect());
            (found.is_some(), files.checks.swap(0, Relaxed) == 1)
        };
        let (start, end, member) = ("bytes=0-3", "bytes=4-9", (header::COOKIE, "member"));
        assert_eq!(ask(here, start, &[]), (true, true));
        assert_eq!(ask(here, end, &[]), (true, false));
        assert_eq!(ask(here, end, &[(header::IF_RANGE, "\"film\"")]), (true, false));
        // Another client, and a header that can decide about the access.
        assert_eq!(ask(there, end, &[]), (false, true));
        assert_eq!(ask(there, end, std::slice::from_ref(&member)), (true, true));
        assert_eq!(ask(there, start, &[member]), (true, false));
        assert_eq!(ask(there, start, &[(header::COOKIE, "other")]), (false, true));
        // Something changed that could concern the access.
        assert_eq!(ask(here, start, &[]), (true, true));
        files.version.store(1, Relaxed);
        assert_eq!(ask(here, start, &[]), (true, true));
        // The data was deleted.
        files.file.lock().take();
        assert_eq!(ask(here, start, &[]), (false, true));
    }
}
