//! The base of the pages, the API and the Jellyfin API: their state and services, authentication, errors, and the files of
//! videos.
//!
//! A handler reads its parameters, calls a service and returns the result.

pub mod apps;
pub mod auth;
pub mod balancer;
pub mod check_names;
pub mod error;
pub mod format;
pub mod forms;
pub mod media;
pub mod oembed;
pub mod outside;
pub mod params;
pub mod queries;
pub mod routes;
pub mod schemas;
pub mod services;
pub mod setting_names;
pub mod state;

pub use state::{AppState, NodeParts, SharedParts, auth::Auth, service::Service};
