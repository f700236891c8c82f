//! Shared state of the groups: signed feeds, their effects on the database, and the catalogue of videos.

pub mod announce;
pub mod apply;
pub mod approval;
pub mod catalogue;
pub mod copies;
pub mod events;
pub mod feeds;
pub mod groups;
pub mod handovers;
pub mod in_progress;
pub mod measures;
pub mod missing_parts;
pub mod withdrawals;
