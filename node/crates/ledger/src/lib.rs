//! Shared state of the groups: signed feeds, their effects on the database, and the catalogue of videos.

pub mod absences;
pub mod announce;
pub mod apply;
pub mod approval;
pub mod audiences;
pub mod budgets;
pub mod catalogue;
pub mod copies;
pub mod events;
pub mod feeds;
pub mod group_mirrors;
pub mod group_viewers;
pub mod groups;
pub mod handovers;
pub mod in_progress;
pub mod lending;
pub mod losses;
pub mod measures;
pub mod missing_parts;
pub mod objections;
pub mod offers;
pub mod sole_viewers;
pub mod source_rules;
pub mod volunteer_reports;
pub mod volunteering;
pub mod withdrawals;
