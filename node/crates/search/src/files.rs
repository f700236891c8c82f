//! Access to the files of the search index. They are mapped into memory where the file system allows it. mergerfs with
//! `cache.files=off` does not, so there the files are read.

use std::{
    fs::File,
    io,
    ops::Range,
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_system::disk::entries;
use tantivy::{
    Directory, HasLen, TantivyError,
    directory::{
        DirectoryLock, FileHandle, Lock, MmapDirectory, OwnedBytes, WatchCallback, WatchHandle, WritePtr,
        error::{DeleteError, LockError, OpenReadError, OpenWriteError},
    },
};

/// tantivy's list of the files that it may delete. It would sync this list once for each new file, so the folder itself is the list.
const MANAGED: &str = ".managed.json";

/// The folder of the index.
#[derive(Debug, Clone)]
pub(super) struct IndexFiles {
    dir: PathBuf,
    mapped: MmapDirectory,
}

impl IndexFiles {
    pub(super) fn open(dir: &Path) -> Result<Self, TantivyError> {
        Ok(Self { dir: dir.to_owned(), mapped: MmapDirectory::open(dir)? })
    }

    /// The names of all segment files, as a JSON array. They begin with the 32 hexadecimal digits of their segment.
    fn segment_files(&self) -> Vec<u8> {
        let is_segment_file = |name: &String| {
            name.split_once('.').is_some_and(|(id, rest)| {
                id.len() == 32
                    && id.bytes().all(|digit| digit.is_ascii_hexdigit())
                    && rest.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'.')
            })
        };
        let names = entries(&self.dir).filter_map(|path| Some(path.file_name()?.to_str()?.to_owned()));
        let quoted: Vec<_> = names.filter(is_segment_file).map(|name| format!("\"{name}\"")).collect();
        format!("[{}]", quoted.join(",")).into_bytes()
    }
}

impl Directory for IndexFiles {
    fn get_file_handle(&self, path: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        match self.mapped.get_file_handle(path) {
            Err(OpenReadError::IoError { .. }) => match UnmappedFile::open(&self.dir.join(path)) {
                Ok(file) => Ok(Arc::new(file)),
                Err(error) => Err(OpenReadError::wrap_io_error(error, path.to_owned())),
            },
            mapped => mapped,
        }
    }

    fn delete(&self, path: &Path) -> Result<(), DeleteError> {
        self.mapped.delete(path)
    }

    fn exists(&self, path: &Path) -> Result<bool, OpenReadError> {
        self.mapped.exists(path)
    }

    fn open_write(&self, path: &Path) -> Result<WritePtr, OpenWriteError> {
        self.mapped.open_write(path)
    }

    fn atomic_read(&self, path: &Path) -> Result<Vec<u8>, OpenReadError> {
        if path == Path::new(MANAGED) { Ok(self.segment_files()) } else { self.mapped.atomic_read(path) }
    }

    fn atomic_write(&self, path: &Path, data: &[u8]) -> io::Result<()> {
        if path == Path::new(MANAGED) { Ok(()) } else { self.mapped.atomic_write(path, data) }
    }

    fn sync_directory(&self) -> io::Result<()> {
        self.mapped.sync_directory()
    }

    fn acquire_lock(&self, lock: &Lock) -> Result<DirectoryLock, LockError> {
        self.mapped.acquire_lock(lock)
    }

    fn watch(&self, callback: WatchCallback) -> tantivy::Result<WatchHandle> {
        self.mapped.watch(callback)
    }
}

/// A file whose parts are read when a search needs them.
#[derive(Debug)]
struct UnmappedFile {
    file: File,
    bytes: usize,
}

impl UnmappedFile {
    fn open(path: &Path) -> io::Result<Self> {
        let file = File::open(path)?;
        Ok(Self { bytes: usize::try_from(file.metadata()?.len()).map_err(io::Error::other)?, file })
    }
}

impl HasLen for UnmappedFile {
    fn len(&self) -> usize {
        self.bytes
    }
}

impl FileHandle for UnmappedFile {
    fn read_bytes(&self, range: Range<usize>) -> io::Result<OwnedBytes> {
        let mut part = vec![0; range.len()];
        self.file.read_exact_at(&mut part, range.start as u64)?;
        Ok(OwnedBytes::new(part))
    }
}
