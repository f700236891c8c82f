//! Services for the web interface and the APIs that need neither HTTP nor translations.

pub mod names;
pub mod peers;
pub mod visibility;
pub mod visible_comments;
