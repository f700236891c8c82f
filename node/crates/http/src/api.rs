//! The JSON API. Its rules are in docs/API.md.

use serde_json::Value;

use crate::error::ApiError;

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

fn read(body: &[u8]) -> Result<Value, ApiError> {
    serde_json::from_slice(body)
        .map_err(|error| ApiError::bad("invalid-json", format!("The body is not valid JSON: {error}.")))
}
