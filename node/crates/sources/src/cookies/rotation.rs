//! Records that a site has withdrawn exported cookies. YouTube does so when a browser goes on using the same session.

use std::{fs, io, path::PathBuf};

use super::jar::Jar;

/// Part of yt-dlp's warning when the site has removed the cookies of the login.
const WARNING: &str = "account cookies are no longer valid";

/// The rotation of one set of cookies. The record contains their hash, so it does not apply to new cookies.
#[derive(Debug)]
pub(super) struct Rotation {
    marker: Option<PathBuf>,
    hash: String,
}

impl Rotation {
    pub(super) fn new(marker: Option<PathBuf>, jar: &Jar) -> Self {
        Self { marker, hash: blake3::hash(jar.netscape().as_bytes()).to_string() }
    }

    /// Records the rotation if a warning of yt-dlp reports it.
    pub(super) fn note_warning(&self, warning: &str) {
        if warning.contains(WARNING)
            && !self.is_recorded()
            && let Err(error) = self.record()
        {
            tracing::warn!("could not record that a site has withdrawn its cookies: {error}");
        }
    }

    pub(super) fn is_recorded(&self) -> bool {
        self.marker
            .as_ref()
            .is_some_and(|marker| fs::read_to_string(marker).is_ok_and(|hash| hash == self.hash))
    }

    /// Writes without syncing: the next run with these cookies repeats a record that a crash has lost.
    fn record(&self) -> io::Result<()> {
        let Some(marker) = &self.marker else { return Ok(()) };
        marker.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::write(marker, &self.hash)
    }
}
