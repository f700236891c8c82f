//! Explains failures in one line with the cause and the next step, and chooses an exit status that programs can act on.

use std::{
    error::Error,
    io::{self, ErrorKind},
    path::Path,
    process::ExitCode,
};

use horahora_net::ListenError;
use horahora_storage::{blobs::BlobError, db::StoreError};
use horahora_system::{disk::is_full, ownership};
use horahora_user_actions::config::ConfigError;
use thiserror::Error;

// Exit statuses as in `sysexits.h`. Wrong options end with 2, and everything else with 1.
/// Something is in use or full. The same command can work later.
const TRY_LATER: u8 = 75;
/// The user may not read, write or listen.
const NO_PERMISSION: u8 = 77;
/// The configuration is invalid. The same command fails until it is corrected.
const CONFIGURATION: u8 = 78;

/// A failure with its complete explanation.
#[derive(Debug, Error)]
#[error("{message}")]
struct Explained {
    message: String,
    status: u8,
}

/// Explains why a node did not start.
pub(super) fn at_start(dir: &Path, error: anyhow::Error) -> anyhow::Error {
    let (status, cause) = (status(&error), cause(&error));
    let config = error.chain().find_map(|cause| match cause.downcast_ref() {
        Some(ConfigError::Read { path, why }) if why.kind() == ErrorKind::PermissionDenied => {
            Some(path.clone())
        }
        _ => None,
    });
    let message = match cause {
        _ if config.is_some() => {
            let path = config.unwrap_or_default();
            let denied = io::Error::from(ErrorKind::PermissionDenied);
            let explained = ownership::explain(dir, denied.into()).to_string();
            let own = || format!("no permission to read {0}; run `chmod u+r {0}`", path.display());
            if explained.contains("chown") { explained } else { own() }
        }
        _ if is_full(error.as_ref()) => format!(
            "the disk with the data folder {} is full; free some space, or choose another folder with --data-dir",
            dir.display()
        ),
        Some(ErrorKind::ReadOnlyFilesystem) => format!(
            "the data folder {} is on a read-only file system; choose another folder with --data-dir",
            dir.display()
        ),
        Some(ErrorKind::AlreadyExists | ErrorKind::NotADirectory) if !dir.is_dir() => {
            format!("{} is not a folder; choose another data folder with --data-dir", dir.display())
        }
        Some(ErrorKind::PermissionDenied) => {
            let text = text(&error);
            let explained = ownership::explain(dir, error).to_string();
            let writable = rustix::fs::access(dir, rustix::fs::Access::WRITE_OK).is_ok();
            if explained.contains("chown") || writable { explained } else { no_permission(dir, &text) }
        }
        _ if error.chain().any(|cause| matches!(cause.downcast_ref(), Some(BlobError::Unread { .. }))) => {
            format!(
                "{}; check the address and the keys of the bucket in the settings, and the internet connection",
                text(&error)
            )
        }
        _ => text(&error),
    };
    Explained { message, status }.into()
}

/// The message for a data folder in which the user may not write.
fn no_permission(dir: &Path, text: &str) -> String {
    match dir.ancestors().find(|folder| folder.is_dir()) {
        Some(folder) if folder != dir => format!(
            "could not create the data folder {}, because you have no permission to write to {}; choose another folder with --data-dir",
            dir.display(),
            folder.display()
        ),
        Some(_) => format!(
            "no permission to write to the data folder {0}; run `chmod u+rwx {0}`, or choose another folder with --data-dir",
            dir.display()
        ),
        None => text.to_owned(),
    }
}

/// Prints a failure, and returns its exit status.
pub(super) fn report(error: &anyhow::Error) -> ExitCode {
    eprintln!("horahora: {}", text(error));
    ExitCode::from(status(error))
}

fn status(error: &anyhow::Error) -> u8 {
    let found = error.chain().find_map(|cause| {
        if let Some(explained) = cause.downcast_ref::<Explained>() {
            return Some(explained.status);
        }
        match cause.downcast_ref::<StoreError>() {
            Some(StoreError::InUse) => return Some(TRY_LATER),
            Some(StoreError::TooNew(_)) => return Some(CONFIGURATION),
            _ => {}
        }
        cause.is::<ConfigError>().then_some(CONFIGURATION)
    });
    found.unwrap_or_else(|| match cause(error) {
        _ if is_full(error.as_ref()) => TRY_LATER,
        Some(ErrorKind::AddrInUse) => TRY_LATER,
        Some(ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem) => NO_PERMISSION,
        Some(ErrorKind::AddrNotAvailable | ErrorKind::InvalidInput) => CONFIGURATION,
        _ => 1,
    })
}

/// The kind of the system's error that caused a failure.
fn cause(error: &anyhow::Error) -> Option<ErrorKind> {
    error.chain().find_map(|cause| {
        let io = cause.downcast_ref::<io::Error>().map(io::Error::kind);
        io.or_else(|| cause.downcast_ref::<ListenError>().map(|listen| listen.kind))
    })
}

/// An error with its causes in one line. Many errors already repeat their cause.
fn text(error: &anyhow::Error) -> String {
    let mut text = String::new();
    for cause in error.chain().map(|cause: &(dyn Error + 'static)| cause.to_string()) {
        if text.is_empty() {
            text = cause;
        } else if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    let text = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>().join(" ");
    without_numbers(&text)
}

/// Removes the numbers that the standard library adds to errors of the system.
fn without_numbers(text: &str) -> String {
    let mut parts = text.split(" (os error ");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, part| text + part.split_once(')').map_or(part, |(_, rest)| rest))
}

#[cfg(test)]
mod tests {
    use anyhow::{Context, anyhow};

    use super::*;

    #[test]
    fn messages_are_one_line_and_repeat_nothing() {
        let full = || io::Error::from(ErrorKind::StorageFull);
        let error = anyhow::Error::from(StoreError::Io(full()));
        assert_eq!(text(&error).matches(&full().to_string()).count(), 1, "{}", text(&error));
        assert_eq!(without_numbers("a: b (os error 2), c (os error 13)"), "a: b, c");
        assert_eq!(status(&error), TRY_LATER);
        assert_eq!(text(&anyhow!("one\n  two\n").context("the copy failed")), "the copy failed: one two");
        let message = at_start(Path::new("/srv/attic"), error).to_string();
        assert!(message.contains("/srv/attic is full; free some space"), "{message}");
    }

    #[test]
    fn the_exit_status_survives_the_explanation() {
        let denied = Err::<(), _>(io::Error::from(ErrorKind::PermissionDenied)).context("could not write");
        let explained = at_start(Path::new("/nonexistent/attic"), denied.unwrap_err());
        assert_eq!(status(&explained), NO_PERMISSION);
        assert_eq!(status(&StoreError::TooNew(99).into()), CONFIGURATION);
        assert!(explained.to_string().contains("--data-dir"), "{explained}");
    }
}
