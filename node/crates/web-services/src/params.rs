//! IDs and page cursors in paths and queries.

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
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
    HEXLOWER_PERMISSIVE
        .decode(text.as_bytes())
        .map_err(|_| ApiError::bad("bad-cursor", "`after` must be a `next` value from this node."))
}

pub fn cursor_text(key: &[u8]) -> String {
    HEXLOWER.encode(key)
}

pub fn node_id(text: &str) -> Result<NodeId, ApiError> {
    text.parse().map_err(|error: horahora_protocol::id::IdError| {
        ApiError::bad("bad-node-id", capital(&format!("{error}.")))
    })
}
