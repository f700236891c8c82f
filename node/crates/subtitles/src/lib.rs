//! Reads subtitles, danmaku and comments in the formats of all sites and programs, also from damaged files.
//!
//! `texts` converts subtitles to WebVTT, `danmaku` reads danmaku, and `replies` reads comments. They use `json` and `markup`.
//! `languages` names subtitle tracks.

pub mod danmaku;
mod json;
pub mod languages;
pub mod markup;
pub mod replies;
pub mod texts;
