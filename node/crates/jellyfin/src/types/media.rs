//! Media sources, their streams, and preview images.

use std::collections::BTreeMap;

use serde::Serialize;

/// A file or stream that an app can play (`MediaSourceInfo`).
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct MediaSource {
    /// Apps expect the ID of the item for its first source.
    pub(crate) id: String,
    pub(crate) name: String,
    /// `File` or `Http`.
    pub(crate) protocol: &'static str,
    #[serde(rename = "Type")]
    pub(crate) kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) path: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) container: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) size: Option<u64>,
    /// Apps send it back as `tag` in the address of the stream.
    #[serde(rename = "ETag", skip_serializing_if = "Option::is_none")]
    pub(crate) etag: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) run_time_ticks: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) bitrate: Option<u64>,
    pub(crate) is_remote: bool,
    pub(crate) read_at_native_framerate: bool,
    pub(crate) ignore_dts: bool,
    pub(crate) ignore_index: bool,
    pub(crate) gen_pts_input: bool,
    pub(crate) supports_transcoding: bool,
    pub(crate) supports_direct_stream: bool,
    pub(crate) supports_direct_play: bool,
    pub(crate) is_infinite_stream: bool,
    pub(crate) use_most_compatible_transcoding_profile: bool,
    pub(crate) requires_opening: bool,
    pub(crate) requires_closing: bool,
    pub(crate) requires_looping: bool,
    pub(crate) supports_probing: bool,
    pub(crate) video_type: &'static str,
    pub(crate) media_streams: Vec<MediaStream>,
    pub(crate) media_attachments: Vec<MediaAttachment>,
    pub(crate) formats: Vec<String>,
    pub(crate) required_http_headers: BTreeMap<String, String>,
    /// Path below the address of the server, such as `/videos/…/master.m3u8?…`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) transcoding_url: Option<String>,
    /// `http` or `hls`.
    pub(crate) transcoding_sub_protocol: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) transcoding_container: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) default_audio_stream_index: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) default_subtitle_stream_index: Option<i32>,
    pub(crate) has_segments: bool,
}

impl MediaSource {
    /// A file that every app can play.
    pub(crate) fn file() -> Self {
        Self {
            protocol: "File",
            kind: "Default",
            supports_transcoding: true,
            supports_direct_stream: true,
            supports_direct_play: true,
            supports_probing: true,
            video_type: "VideoFile",
            transcoding_sub_protocol: "http",
            ..Self::default()
        }
    }
}

/// A font for subtitles (`MediaAttachment`).
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct MediaAttachment {
    pub(crate) index: u32,
    pub(crate) file_name: String,
    pub(crate) mime_type: &'static str,
    /// Path below the address of the server.
    pub(crate) delivery_url: String,
}

/// A video, audio or subtitle track (`MediaStream`).
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct MediaStream {
    /// `Video`, `Audio` or `Subtitle`.
    #[serde(rename = "Type")]
    pub(crate) kind: &'static str,
    /// Number of the track. It is unique among all tracks of the source.
    pub(crate) index: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) codec: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) codec_tag: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) profile: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) level: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) language: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) title: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) display_title: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) bit_rate: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) bit_depth: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) pixel_format: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) width: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) height: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) aspect_ratio: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) average_frame_rate: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) real_frame_rate: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) channels: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) channel_layout: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) sample_rate: Option<u32>,
    /// `Embed`, `External` or `Hls`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) delivery_method: Option<&'static str>,
    /// Path below the address of the server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) delivery_url: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) is_external_url: Option<bool>,
    #[serde(rename = "IsAVC", skip_serializing_if = "Option::is_none")]
    pub(crate) is_avc: Option<bool>,
    /// `SDR`, `HDR` or `Unknown`.
    pub(crate) video_range: &'static str,
    /// `SDR`, `HDR10`, `HLG` or `Unknown`.
    pub(crate) video_range_type: &'static str,
    pub(crate) audio_spatial_format: &'static str,
    pub(crate) is_interlaced: bool,
    pub(crate) is_default: bool,
    pub(crate) is_forced: bool,
    pub(crate) is_hearing_impaired: bool,
    pub(crate) is_original: bool,
    pub(crate) is_external: bool,
    pub(crate) is_text_subtitle_stream: bool,
    pub(crate) supports_external_stream: bool,
}

impl MediaStream {
    /// A video track with unknown properties.
    pub(crate) fn unknown() -> Self {
        Self {
            kind: "Video",
            video_range: "Unknown",
            video_range_type: "Unknown",
            audio_spatial_format: "None",
            ..Self::default()
        }
    }
}

/// Size and number of the preview images of a width (`TrickplayInfoDto`).
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct TrickplayInfo {
    /// Size of an image.
    pub(crate) width: u32,
    pub(crate) height: u32,
    /// Number of images per row and column of a sheet.
    pub(crate) tile_width: u32,
    pub(crate) tile_height: u32,
    /// Number of all images.
    pub(crate) thumbnail_count: u32,
    /// Milliseconds between two images.
    pub(crate) interval: u64,
    pub(crate) bandwidth: u64,
}
