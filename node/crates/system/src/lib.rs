//! System services: clock, tasks, processes, disk, tools, logs and keys. These modules do not depend on videos, groups or
//! users.

pub mod clock;
pub mod damaged_json;
pub mod data_folder;
pub mod disk;
pub mod file_name;
pub mod file_system;
pub mod hanging;
pub mod https;
pub mod identity;
pub mod links;
pub mod linux;
pub mod logs;
pub mod mounts;
pub mod notify;
pub mod opaque;
pub mod ownership;
pub mod process;
pub mod read_text;
pub mod secrets;
pub mod settings;
pub mod source_url;
pub mod tasks;
pub mod text;
pub mod tools;
pub mod tracking;

/// Boxes the future of an `async fn`. Otherwise each crate that awaits the function compiles its body again, with everything
/// that the body awaits.
pub use async_recursion::async_recursion as boxed;
