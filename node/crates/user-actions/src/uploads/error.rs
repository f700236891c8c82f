//! Errors of uploads.

use std::io;

use horahora_storage::db::StoreError;
use horahora_system::disk::DiskFull;
use thiserror::Error;

use super::LARGEST;

/// An error of an upload.
#[derive(Debug, Error)]
pub enum UploadError {
    /// Users with this role cannot upload files.
    #[error("Only {0} can upload files to this node.")]
    Closed(&'static str),
    /// The file name does not belong to a video or audio file.
    #[error(
        "This is not a video or audio file. Its name must end with .mp4, .mkv, .webm, .mov, .mp3 or a similar extension."
    )]
    Kind,
    /// The file belongs to a video, but is none itself.
    #[error(
        "Choose subtitles together with their video, and name them like it. Other metadata needs an import of the folder on the server."
    )]
    Beside,
    #[error("The subtitles of one video can have at most 50 files and 32 MiB.")]
    Subtitles,
    #[error("The file is empty. Check the original file, for example whether its download is complete.")]
    Empty,
    #[error("The file is too large. The limit is {} GiB.", LARGEST >> 30)]
    Large,
    /// The user has too many unfinished uploads.
    #[error("You have too many unfinished uploads. Finish or delete one first.")]
    Many,
    #[error("{0}")]
    Full(#[from] DiskFull),
    /// The upload does not exist or belongs to another user.
    #[error("This upload does not exist. Unfinished uploads are deleted after 7 days.")]
    Unknown,
    /// The request starts at the wrong position.
    #[error("The upload must continue at byte {0}.")]
    Offset(u64),
    /// Another request or a task of the node is using this upload.
    #[error("This upload is being processed. Try again in a moment.")]
    Busy,
    /// The connection was lost. The received part is kept.
    #[error("The connection was lost after {0} bytes. Continue from there.")]
    Cut(u64),
    /// The title, description or tags are invalid.
    #[error("{0}")]
    InvalidMetadata(String),
    /// The thumbnail is not a supported image.
    #[error("The thumbnail must be a JPEG, PNG or WebP image of at most 8 MiB and 8,192 × 8,192 pixels.")]
    Picture,
    /// The upload can no longer change: it was added to the archive, or a moderator has decided on it.
    #[error("This upload can no longer change: it is in the archive, or a moderator has decided on it.")]
    Settled,
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The disk could not be read or written.
    #[error("could not read or write the disk: {0}")]
    Io(#[from] io::Error),
}
