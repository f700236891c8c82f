//! Tests of Horahora: made-up video sites, and real nodes that use them.

#[cfg(feature = "bench")]
pub mod bench;
pub mod chaos;
pub mod cluster;
mod cpu_time;
pub mod fixture;
pub mod forms;
pub mod histories;
pub mod homes;
pub mod hostile;
pub mod jellyfin_app;
pub mod large_archive;
pub mod mesh;
pub mod ports;
pub mod process;
pub mod repeated;
pub mod report;
pub mod routes;
pub mod s3;
pub mod stored;
pub mod up;
mod wait;
pub mod zoo;

pub use horahora_sim as sim;
