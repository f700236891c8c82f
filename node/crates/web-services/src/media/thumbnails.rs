//! Small versions of posters. The first request for one creates it, also if the video is only on other nodes. It then stays in
//! the data folder, within a limit.

use std::{fs, io, path::Path, sync::Arc, time::Duration};

use axum::{
    Extension,
    extract::Path as Parts,
    http::{HeaderMap, HeaderValue, header},
    response::IntoResponse,
};
use horahora_media::thumbnail::thumbnail;
use horahora_protocol::Cid;
use horahora_system::{boxed, disk, tools::Tools};
use horahora_user_actions::config::Config;
use horahora_web::THUMBNAIL_WIDTHS;
use tempfile::NamedTempFile;
use tokio::sync::Semaphore;

use crate::{
    Service,
    error::ApiError,
    media::{MediaResult, address, for_ever},
    services::media_files::MediaFiles,
};

/// Folder in the data folder.
pub(crate) const FOLDER: &str = "thumbnails";
/// Maximum number of images per subfolder. There are 1,024 subfolders, so all images together take about 1 GB.
const MAX_PER_FOLDER: usize = 100;
/// Images that are created at once. Each takes a sixth of a second of one core.
const AT_ONCE: usize = 2;

/// Maximum time to wait for a place. After that, the visitor gets the original image.
const MAX_WAIT: Duration = Duration::from_secs(8);

crate::services! {
    /// Creates and stores small versions of posters.
    pub struct Thumbnails {
        config: Service<Config>,
        media: Service<MediaFiles>,
        tools: Service<Tools>,
    }
}

/// Limits how many images are created at once.
#[derive(Debug, Clone)]
pub struct Turns(Arc<Semaphore>);

impl Default for Turns {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(AT_ONCE)))
    }
}

/// `GET /media/{manifest}/poster/{file}`, with the width as the name of the file: `320.avif`
#[boxed]
pub async fn small(
    thumbnails: Thumbnails,
    Extension(turns): Extension<Turns>,
    Parts((manifest, file)): Parts<(String, String)>,
    request_headers: HeaderMap,
) -> MediaResult {
    let width = THUMBNAIL_WIDTHS.into_iter().find(|width| file == format!("{width}.avif"));
    let width = width.ok_or_else(|| {
        ApiError::not_found("unknown-file", "This size does not exist. Use 320.avif or 640.avif.")
    })?;
    let (cid, source) = (address(&manifest)?, thumbnails.media.source(&manifest)?);
    let place = thumbnails.config.data_dir.join(FOLDER).join(name(&cid, width));
    if let Ok(image) = fs::read(&place) {
        return Ok(avif(image));
    }
    let manifest = thumbnails.media.manifest(&manifest).await?;
    let poster = manifest.poster.as_ref();
    let poster = poster.ok_or_else(|| ApiError::not_found("unknown-file", "The video has no thumbnail."))?;
    // Fetched before the turn, because another node may answer slowly.
    let jpeg = thumbnails.media.read(poster, source).await?;
    if let Ok(_turn) = tokio::time::timeout(MAX_WAIT, turns.0.acquire()).await {
        // Somebody else may have asked for the same image meanwhile.
        if let Ok(image) = fs::read(&place) {
            return Ok(avif(image));
        }
        match shrink(&thumbnails, &jpeg, width, &place).await {
            Ok(image) => return Ok(avif(image)),
            Err(error) => tracing::debug!(%cid, "could not create a small thumbnail: {error}"),
        }
    }
    // The original is better than nothing. A later request may succeed: the computer may be busy, or ffmpeg not installed yet.
    let mut response = thumbnails.media.file(Some(poster), source, None, &request_headers).await?;
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    Ok(response)
}

/// Creates a small version of a JPEG. It is stored at `place` if the disk has space.
async fn shrink(thumbnails: &Thumbnails, jpeg: &[u8], width: u32, place: &Path) -> anyhow::Result<Vec<u8>> {
    let tools = thumbnails.tools.now().ok_or_else(|| io::Error::other("ffmpeg is not installed yet"))?;
    let folder = place.parent().unwrap_or(place);
    fs::create_dir_all(folder)?;
    let (poster, image) = (NamedTempFile::new_in(folder)?, NamedTempFile::new_in(folder)?);
    fs::write(&poster, jpeg)?;
    thumbnail(&tools, poster.path(), width, image.reopen()?).await?;
    let bytes = fs::read(&image)?;
    if thumbnails.config.space.fits(FOLDER, bytes.len() as u64) {
        free_disk_space(folder);
        image.persist(place)?;
    }
    Ok(bytes)
}

/// Folder and file name. The last characters of a CID differ most, except for the very last one.
pub(crate) fn name(manifest: &Cid, width: u32) -> String {
    let cid = manifest.to_string();
    let folder: String = cid.chars().rev().skip(1).take(2).collect();
    format!("{folder}/{cid}-{width}.avif")
}

/// Deletes the images of some manifests in a data folder. Blocks the thread.
pub(crate) fn delete(data_dir: &Path, is_unwanted: impl Fn(&Cid) -> bool) {
    let manifest_of = |image: &Path| image.file_name()?.to_str()?.split_once('-')?.0.parse::<Cid>().ok();
    for folder in disk::entries(&data_dir.join(FOLDER)) {
        for image in
            disk::entries(&folder).filter(|image| manifest_of(image).is_some_and(|cid| is_unwanted(&cid)))
        {
            if let Err(error) = fs::remove_file(&image) {
                tracing::warn!(path = %image.display(), "could not delete a thumbnail: {error}");
            }
        }
    }
}

/// Deletes the oldest images of a full folder.
fn free_disk_space(folder: &Path) {
    let age = |path: &Path| path.metadata().and_then(|found| found.modified()).ok();
    let mut images: Vec<_> = disk::entries(folder).map(|path| (age(&path), path)).collect();
    images.sort();
    for (_, path) in images.iter().take(images.len().saturating_sub(MAX_PER_FOLDER)) {
        let _ = fs::remove_file(path);
    }
}

fn avif(image: Vec<u8>) -> axum::response::Response {
    for_ever(([(header::CONTENT_TYPE, "image/avif")], image).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_folder_loses_its_oldest_images() {
        let dir = tempfile::tempdir().unwrap();
        for number in 0..MAX_PER_FOLDER + 3 {
            let file =
                fs::File::create(dir.path().join(format!("{}.avif", number % 7 * 1000 + number))).unwrap();
            let created = file.metadata().unwrap().modified().unwrap();
            file.set_modified(created - Duration::from_secs(1000 - number as u64)).unwrap();
        }
        free_disk_space(dir.path());
        let left: Vec<_> = disk::entries(dir.path()).collect();
        assert_eq!(left.len(), MAX_PER_FOLDER);
        for old in ["0.avif", "1001.avif", "2002.avif"] {
            assert!(!dir.path().join(old).exists(), "{old}");
        }
    }
}
