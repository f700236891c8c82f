//! Query parameters that pages and the API have in common.

pub(crate) mod library;
pub(crate) mod logs;
pub(crate) mod search;
