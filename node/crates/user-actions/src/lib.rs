//! The parts of a node that users act on directly: settings, comments, uploads, moderation, clean-up and rebuilding.

pub mod cleanup;
pub mod comments;
pub mod config;
pub mod history_import;
pub mod interest;
pub mod moderation;
pub mod rating_reader;
pub mod rebuild;
pub mod restore;
mod rounds;
pub mod services;
pub mod text_files;
pub mod text_reader;
pub mod uploads;
