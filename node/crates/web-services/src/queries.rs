//! Query parameters that pages and the API have in common.

pub mod collections;
pub mod library;
pub mod logs;
pub mod search;
