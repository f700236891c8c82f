//! All calls and paths that exist only on Linux. A port to another system replaces this module.
//!
//! Other modules use only POSIX and BSD calls. The test `repository::conventions` checks this.

pub mod boot_file;
pub mod changes;
pub mod disks;
pub mod files;
pub(crate) mod graphics;
pub mod memory_file;
pub mod process;
pub mod routes;
pub(crate) mod sandbox;
pub mod streams;
