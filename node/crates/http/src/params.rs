//! IDs and page cursors in paths and queries.

use horahora_protocol::NodeId;
use serde::Deserialize;

use crate::{error::ApiError, format::capital};

/// Default and maximum number of entries on a page.
const PAGE: usize = 50;
pub const LARGEST_PAGE: usize = 200;

pub const ROWS: usize = 100;

#[derive(Debug, Deserialize)]
pub struct Paging {
    after: Option<String>,
    limit: Option<usize>,
}

impl Paging {
    pub fn read(&self) -> Result<(Option<Vec<u8>>, usize), ApiError> {
        let limit = self.limit.unwrap_or(PAGE).clamp(1, LARGEST_PAGE);
        let after = self.after.as_ref().map(|text| cursor(text)).transpose()?;
        Ok((after, limit))
    }
}

/// Decodes a cursor: the key of the last entry as hex. Clients should not interpret it.
pub fn cursor(text: &str) -> Result<Vec<u8>, ApiError> {
    let bad = || ApiError::bad("bad-cursor", "`after` must be a `next` value from this node.");
    let pairs = text.as_bytes().chunks(2).map(|pair| {
        let pair = std::str::from_utf8(pair).ok().filter(|pair| pair.len() == 2)?;
        u8::from_str_radix(pair, 16).ok()
    });
    pairs.collect::<Option<Vec<u8>>>().ok_or_else(bad)
}

pub fn cursor_text(key: &[u8]) -> String {
    key.iter().map(|byte| format!("{byte:02x}")).collect()
}

pub fn node_id(text: &str) -> Result<NodeId, ApiError> {
    text.parse().map_err(|error: horahora_protocol::id::IdError| {
        ApiError::bad("bad-node-id", capital(&format!("{error}.")))
    })
}
