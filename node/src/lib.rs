//! A Horahora node: one program that archives, stores, shares and plays videos.
//!
//! This crate has the commands, and starts and connects the parts of the node. These are the crates in `node/crates`, which
//! docs/development/ARCHITECTURE.md describes.

mod allocator;
pub mod cli;
pub mod node;
mod router;
mod traces;
