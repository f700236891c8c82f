//! The JSON API. Its rules are in docs/API.md.

use horahora_http::error::ApiError;
use serde_json::Value;

mod about_pages;
mod account;
mod approvals;
mod audit;
mod car;
mod cleanup;
mod comments;
mod creators;
mod deletion;
mod events;
mod following;
mod groups;
mod handover;
mod health;
mod holders;
mod imports;
mod inspect;
mod jobs;
mod library;
mod lists;
mod logs;
mod measures;
mod members;
mod metrics;
mod node;
mod nodes;
mod openapi;
mod outlook;
mod people;
mod progress;
mod proofs;
mod quiet_hours;
mod replies;
mod reports;
mod requests;
pub mod routes;
mod safety;
mod search;
mod settings;
mod sharing;
mod sites;
mod tags;
mod tokens;
mod types;
mod uploads;
mod videos;

fn read(body: &[u8]) -> Result<Value, ApiError> {
    serde_json::from_slice(body)
        .map_err(|error| ApiError::bad("invalid-json", format!("The body is not valid JSON: {error}.")))
}
