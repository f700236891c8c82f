//! Benchmarks. Each compares a part of the program with a limit that is measured in the same run, and reports the ratio.

mod all;
mod claims;
mod command;
mod cost;
mod exchange;
mod growth;
mod history;
mod home_screen;
mod lines;
mod lists;
mod lookup;
mod media;
mod page;
mod peers;
mod prepared;
mod rest;
mod search;
mod serve;
mod sides;
mod sync;
mod syncthing;

pub use command::{Arguments, run};
pub use sides::{SideArguments, side};

/// Bytes per MiB.
const MIB: f64 = 1_048_576.0;
