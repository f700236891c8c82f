//! Authentication and access rights.

pub mod audit;
pub mod byte_access;
pub mod client;
pub mod gate;
pub mod guard;
pub mod hosts;
pub mod language;
pub(super) mod login;
pub mod proxies;
pub mod rights;
pub mod session;
pub mod sign_up;
mod subject;
