//! The font for danmaku and subtitles in apps that cannot use the fonts of their device, such as jellyfin-web on a TV. They have no
//! Chinese and Japanese letters of their own.

use std::path::Path as File;

use axum::{
    extract::{Path, Request},
    response::{IntoResponse, Response},
};
use horahora_web_services::{apps::query::Params, error::ApiError};
use tower_http::services::ServeFile;

use crate::{
    access::{Access, AccessChecks},
    types::MediaAttachment,
};

/// Fonts with all letters of Chinese, Japanese and Korean, where distributions install them. Small ones come first, because apps
/// load the complete file.
const FONTS: [&str; 10] = [
    "/usr/share/fonts/truetype/droid/DroidSansFallbackFull.ttf",
    "/usr/share/fonts/google-droid-sans-fonts/DroidSansFallbackFull.ttf",
    "/usr/share/fonts/droid/DroidSansFallbackFull.ttf",
    "/usr/share/fonts/truetype/wqy/wqy-microhei.ttc",
    "/usr/share/fonts/wqy-microhei/wqy-microhei.ttc",
    "/usr/share/fonts/opentype/noto/NotoSansCJK-Regular.ttc",
    "/usr/share/fonts/google-noto-sans-cjk-fonts/NotoSansCJK-Regular.ttc",
    "/usr/share/fonts/google-noto-cjk/NotoSansCJK-Regular.ttc",
    "/usr/share/fonts/noto-cjk/NotoSansCJK-Regular.ttc",
    "/usr/share/fonts/noto/NotoSansCJK-Regular.ttc",
];

/// The font on this computer, if it has one.
fn font() -> Option<&'static File> {
    FONTS.iter().map(File::new).find(|font| font.is_file())
}

/// The font as an attachment of a video. `id` is the ID of the item.
pub(super) fn attachment(id: &str, pass: &str) -> Option<MediaAttachment> {
    let name = font()?.file_name()?.to_string_lossy().into_owned();
    Some(MediaAttachment {
        index: 0,
        file_name: name,
        mime_type: "font/ttf",
        delivery_url: format!("/videos/{id}/{id}/attachments/0?{pass}"),
    })
}

/// `GET /Videos/{id}/{source}/Attachments/{index}`
pub(super) async fn file(
    checks: AccessChecks,
    Path((id, _, index)): Path<(String, String, u32)>,
    request: Request,
) -> Result<Response, ApiError> {
    let params = Params::read(request.uri().query());
    Access::to_play(&checks, request.headers(), &params, &id).await?;
    let none = || ApiError::not_found("unknown-file", "The video does not have this attachment.");
    let font = font().filter(|_| index == 0).ok_or_else(none)?;
    Ok(ServeFile::new(font).try_call(request).await.map_err(ApiError::ours)?.into_response())
}
