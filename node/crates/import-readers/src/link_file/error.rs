//! The reasons why a history or a file with links is refused.

use std::io::{self, ErrorKind};

use thiserror::Error;

/// Maximum size of a file, and of all texts in an archive together. A watch history of ten years has about 100 MB.
pub const MAX_FILE_BYTES: u64 = 256 << 20;
/// Time limit for reading a file. The largest take a few minutes on a small computer.
pub const MAX_READ_MINUTES: u64 = 10;

/// The reason why a file was not read.
#[derive(Debug, Error)]
pub enum FileError {
    #[error("the file is too large: the limit is {} MB", MAX_FILE_BYTES >> 20)]
    TooLarge,
    #[error("the content of the file is too large when unpacked: the limit is {limit_mb} MB")]
    UnpacksTooLarge { limit_mb: u64 },
    #[error("a tag or text in the file is too long: the limit is {limit_mb} MB")]
    TokenTooLong { limit_mb: usize },
    #[error("the file has too many {what}: the limit is {limit}")]
    TooMany {
        /// The kind of entries.
        what: &'static str,
        limit: usize,
    },
    #[error("the file is damaged, incomplete or encrypted ({0})")]
    Damaged(String),
    #[error("reading the file took too long: the limit is {MAX_READ_MINUTES} minutes")]
    TimedOut,
    #[error("this file needs Python, which the node installs with yt-dlp after its first start")]
    NoPython,
    #[error(transparent)]
    Io(io::Error),
}

impl FileError {
    pub(super) const UNPACKS_TOO_LARGE: Self = Self::UnpacksTooLarge { limit_mb: MAX_FILE_BYTES >> 20 };
}

impl From<io::Error> for FileError {
    /// Errors that do not come from the system come from a limit or from a decompressor.
    fn from(error: io::Error) -> Self {
        match error.kind() {
            _ if error.raw_os_error().is_some() => Self::Io(error),
            ErrorKind::FileTooLarge => Self::UNPACKS_TOO_LARGE,
            ErrorKind::TimedOut => Self::TimedOut,
            _ => Self::Damaged(error.to_string()),
        }
    }
}
