//! Authentication and access rights.

pub(super) mod audit;
pub(super) mod byte_access;
pub(super) mod client;
pub(super) mod gate;
pub(super) mod guard;
pub(super) mod language;
pub(super) mod login;
pub(super) mod rights;
pub(super) mod session;
pub(super) mod sign_up;
