//! The files of a video, as the media crate describes them.

pub(super) use horahora_media::source::{NO_AUDIO, Probed, SourceMedia};
