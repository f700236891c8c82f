//! The ordinary files of stored videos, and the folders that users import. Nothing here knows of jobs or requests.

pub mod audience;
pub mod corrections;
pub mod folders;
pub mod library;
pub mod places;
