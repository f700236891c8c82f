//! Simulated groups: many nodes in one thread, in virtual time. The real code in `protocol` and `plan` makes all decisions. There
//! are no sockets and no system clock, so the same options always give the same run.

mod chance;
mod chart;
pub mod claims;
pub mod copies;
pub mod model;
mod queue;
pub mod volunteers;
