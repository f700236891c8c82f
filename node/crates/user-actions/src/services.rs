//! Services for the web interface and the APIs that need neither HTTP nor translations.

pub mod names;
pub mod node_records;
pub mod peers;
pub mod video_records;
pub mod visibility;
pub mod visible_comments;
