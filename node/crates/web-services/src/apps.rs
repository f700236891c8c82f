//! The parts of the support for Jellyfin apps that pages and the proxy paths also need.

pub mod device;
pub mod ids;
pub mod paths;
pub mod query;
pub mod quick_connect;
pub mod videos;
