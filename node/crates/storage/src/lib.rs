//! Storage on disk: the database, its tables, and blobs named by their hashes.

pub mod blobs;
pub mod data_usage;
pub mod db;
pub mod tables;
