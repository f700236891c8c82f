//! The filters of the log.

use horahora_system::logs::Wanted;
use serde::Deserialize;
use tracing::Level;

use crate::error::ApiError;

/// Lines per page.
pub const LINES_PER_PAGE: usize = 200;
const LEVELS: [&str; 5] = ["error", "warn", "info", "debug", "trace"];

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct LogQuery {
    /// Minimum severity. The default is `info`.
    pub level: String,
    pub q: String,
    before: Option<u64>,
}

impl LogQuery {
    pub fn wanted(&self) -> Result<Wanted, ApiError> {
        let level = if self.level.is_empty() { "info" } else { &self.level };
        let level: Level = Some(level)
            .filter(|level| LEVELS.contains(level))
            .and_then(|level| level.parse().ok())
            .ok_or_else(|| {
                ApiError::bad("bad-level", "`level` must be error, warn, info, debug or trace.")
            })?;
        Ok(Wanted { level, words: self.q.clone(), before: self.before })
    }
}
