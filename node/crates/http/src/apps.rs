//! The parts of the support for Jellyfin apps that pages and the proxy paths also need.

pub(crate) mod device;
pub(crate) mod ids;
pub(crate) mod paths;
pub(crate) mod query;
pub(crate) mod quick_connect;
pub(crate) mod videos;
