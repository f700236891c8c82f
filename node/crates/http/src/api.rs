//! The JSON API, and functions that its handlers share. Its rules are in docs/API.md.

use horahora_protocol::NodeId;
use serde::Deserialize;
use serde_json::Value;

use crate::{error::ApiError, format::capital};

pub(super) mod about_pages;
pub(super) mod account;
pub(super) mod approvals;
pub(super) mod audit;
pub(super) mod car;
pub(super) mod cleanup;
pub(super) mod comments;
pub(super) mod creators;
pub(super) mod deletion;
pub(super) mod events;
pub(super) mod following;
pub(super) mod groups;
pub(super) mod handover;
pub(super) mod health;
pub(super) mod holders;
pub(super) mod imports;
pub(super) mod inspect;
pub(super) mod jobs;
pub(super) mod library;
pub(super) mod lists;
pub(super) mod logs;
pub(super) mod measures;
pub(super) mod members;
pub(super) mod metrics;
pub(super) mod missing_parts;
pub(super) mod node;
pub(super) mod nodes;
pub(super) mod openapi;
pub(super) mod outlook;
pub(super) mod people;
pub(super) mod progress;
pub(super) mod proofs;
pub(super) mod quiet_hours;
pub(super) mod replies;
pub(super) mod reports;
pub(super) mod requests;
pub(super) mod safety;
pub(super) mod search;
pub(super) mod settings;
pub(super) mod sharing;
pub(super) mod sites;
pub(super) mod tags;
pub(super) mod tokens;
pub(crate) mod types;
pub(super) mod uploads;
pub(super) mod videos;

/// Default and maximum number of entries on a page.
const PAGE: usize = 50;
const LARGEST_PAGE: usize = 200;

#[derive(Debug, Deserialize)]
pub(crate) struct Paging {
    after: Option<String>,
    limit: Option<usize>,
}

impl Paging {
    pub(crate) fn read(&self) -> Result<(Option<Vec<u8>>, usize), ApiError> {
        let limit = self.limit.unwrap_or(PAGE).clamp(1, LARGEST_PAGE);
        let after = self.after.as_ref().map(|text| cursor(text)).transpose()?;
        Ok((after, limit))
    }
}

/// Decodes a cursor: the key of the last entry as hex. Clients should not interpret it.
pub(crate) fn cursor(text: &str) -> Result<Vec<u8>, ApiError> {
    let bad = || ApiError::bad("bad-cursor", "`after` must be a `next` value from this node.");
    let pairs = text.as_bytes().chunks(2).map(|pair| {
        let pair = std::str::from_utf8(pair).ok().filter(|pair| pair.len() == 2)?;
        u8::from_str_radix(pair, 16).ok()
    });
    pairs.collect::<Option<Vec<u8>>>().ok_or_else(bad)
}

pub(crate) fn cursor_text(key: &[u8]) -> String {
    key.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn read(body: &[u8]) -> Result<Value, ApiError> {
    serde_json::from_slice(body)
        .map_err(|error| ApiError::bad("invalid-json", format!("The body is not valid JSON: {error}.")))
}

pub(crate) fn node_id(text: &str) -> Result<NodeId, ApiError> {
    text.parse().map_err(|error: horahora_protocol::id::IdError| {
        ApiError::bad("bad-node-id", capital(&format!("{error}.")))
    })
}

pub(crate) const ROWS: usize = 100;
