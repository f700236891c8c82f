//! Users: accounts, comments, uploads, search and moderation.

pub mod accounts;
pub mod cleanup;
pub mod comments;
pub mod interest;
pub mod moderation;
pub mod search;
pub mod uploads;
