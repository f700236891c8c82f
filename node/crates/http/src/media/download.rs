//! Downloads of a video as one file for ordinary players. The file is written at the first request and stays for some hours, so
//! that an interrupted download can continue.

use std::{
    fs, io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::Arc,
};

use axum::{
    Extension,
    extract::{Path as Parts, Request, State},
    http::{HeaderValue, StatusCode, header},
    response::IntoResponse,
};
use horahora_app::config::Config;
use horahora_media::one_file::{Contents, write};
use horahora_net::fetch::Source;
use horahora_protocol::{
    Cid,
    manifest::{File, Manifest},
};
use horahora_storage::tables::Code;
use horahora_system::{boxed, clock, disk::entries, file_system};
use tempfile::TempDir;
use tokio::{io::AsyncWriteExt as _, sync::Mutex};
use tower_http::services::ServeFile;

use crate::{
    error::ApiError,
    format::date,
    media::{MediaResult, address, bytes::attachment},
    services::videos::Videos,
    state::{AppState, NodeParts, Shared},
};

/// Folder in the data folder. It also holds other temporary files.
pub const FOLDER: &str = "downloads";
/// Seconds after which a file is old and can be deleted.
const KEEP: i64 = 6 * 3600;
/// Extensions that a file can have.
const EXTENSIONS: [&str; 3] = ["mp4", "m4a", "mkv"];

/// Lets one file be written at a time, because each needs the disk at its full speed.
#[derive(Debug, Clone, Default)]
pub struct Turn(Arc<Mutex<()>>);

/// `GET /media/{manifest}/download`
#[boxed]
pub async fn download(
    State(state): Shared,
    Extension(turn): Extension<Turn>,
    Parts(manifest): Parts<String>,
    request: Request,
) -> MediaResult {
    let (cid, source) = (address(&manifest)?, state.media.source(&manifest)?);
    let manifest = state.media.manifest(&manifest).await?;
    // ffmpeg has failed with this file before.
    if let ([original], []) = (manifest.original.as_slice(), manifest.renditions.as_slice()) {
        let name = Path::new(&original.name).extension().map_or_else(
            || title(&manifest),
            |extension| format!("{}.{}", title(&manifest), extension.display()),
        );
        let (parts, _) = request.into_parts();
        return state.media.file(Some(original), source, Some(name), &parts.headers).await;
    }
    let folder = state.config.data_dir.join(FOLDER);
    let found = match existing(&folder, &cid) {
        Some(path) => path,
        None => {
            let _turn = turn.0.lock().await;
            match existing(&folder, &cid) {
                Some(path) => path,
                None => write_one_file(&state, &folder, &cid, &manifest, source).await?,
            }
        }
    };
    let ending = found.extension().and_then(|ending| ending.to_str()).unwrap_or_default().to_owned();
    let sent = ServeFile::new(&found).try_call(request).await.map_err(ApiError::ours)?;
    let mut response = sent.into_response();
    let headers = response.headers_mut();
    let name = format!("{}.{ending}", title(&manifest));
    if let Ok(name) = HeaderValue::try_from(attachment(&name)) {
        headers.insert(header::CONTENT_DISPOSITION, name);
    }
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static("default-src 'none'; sandbox"));
    Ok(response)
}

async fn write_one_file(
    state: &AppState,
    folder: &Path,
    cid: &Cid,
    manifest: &Manifest,
    source: Source,
) -> Result<PathBuf, ApiError> {
    let message = "This video has no video or audio file. Only its details and comments were archived.";
    if manifest.original.is_empty() {
        return Err(ApiError::not_found("unknown-file", message));
    }
    let waits = "ffmpeg is not installed yet. The node installs it automatically; try again in some minutes.";
    let unready = || ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "tools-not-ready", waits);
    let tools = state.tools.now().ok_or_else(unready)?;
    fs::create_dir_all(folder).map_err(ApiError::ours)?;
    check_space(state, manifest)?;

    let work = TempDir::new_in(folder).map_err(ApiError::ours)?;
    let mut contents = Contents {
        chapters: &manifest.chapters,
        duration_ms: manifest.meta.duration_ms,
        tags: tags(manifest),
        ..Contents::default()
    };
    for (number, file) in manifest.original.iter().enumerate() {
        contents.parts.push(copy(state, file, source, &work.path().join(format!("part{number}"))).await?);
    }
    let shown = manifest.subtitles.iter().filter(|track| track.format == "vtt");
    for (number, track) in shown.enumerate() {
        let path = copy(state, &track.file, source, &work.path().join(format!("{number}.vtt"))).await?;
        contents.subtitles.push((path, track.lang.clone()));
    }
    if let Some(poster) = &manifest.poster {
        contents.cover = Some(copy(state, poster, source, &work.path().join("cover.jpg")).await?);
    }
    let into = write(&tools, &contents, work.path()).await.map_err(|error| failed(&error))?;
    let place = folder.join(cid.to_string()).with_extension(into.extension().unwrap_or_default());
    file_system::move_file(&into, &place).map_err(ApiError::ours)?;
    Ok(place)
}

/// Checks the free disk space and the storage limit. The original files and the result are on the disk at the same time.
fn check_space(state: &AppState, manifest: &Manifest) -> Result<(), ApiError> {
    let bytes: u64 = manifest.original.iter().map(|file| file.bytes).sum();
    let reusable = || {
        entries(&state.config.data_dir.join(FOLDER))
            .filter_map(|path| path.metadata().ok())
            .map(|found| found.len())
            .sum::<u64>()
    };
    let fits = |bytes: u64| state.config.space.fits(FOLDER, bytes);
    // The size of the data folder is measured with a delay, so the earlier files are subtracted here.
    let can_free_disk_space =
        || fits((2 * bytes).saturating_sub(reusable())) && state.download_folder.delete_finished() > 0;
    let is_full = !fits(2 * bytes) && !can_free_disk_space();
    let message = "This node does not have enough free disk space to prepare the file. You can download the \
        original files under Details.";
    match is_full {
        true => Err(ApiError::new(StatusCode::INSUFFICIENT_STORAGE, "disk-full", message)),
        false => Ok(()),
    }
}

/// Writes a file of a video to the disk, from other nodes if necessary.
async fn copy(state: &AppState, file: &File, source: Source, into: &Path) -> Result<PathBuf, ApiError> {
    let mut out = tokio::fs::File::create(into).await.map_err(ApiError::ours)?;
    for chunk in &file.chunks {
        out.write_all(&state.media.read_blob(*chunk, source).await?).await.map_err(ApiError::ours)?;
    }
    out.flush().await.map_err(ApiError::ours)?;
    Ok(into.to_owned())
}

/// The title as a file name.
fn title(manifest: &Manifest) -> String {
    let title = manifest.meta.title.trim();
    if title.is_empty() { manifest.video.as_str().replace(':', "-") } else { title.to_owned() }
}

fn tags(manifest: &Manifest) -> Vec<(&'static str, String)> {
    let meta = &manifest.meta;
    let creator = meta.creator.as_ref().map(|creator| creator.name.clone());
    let is_public = manifest.source_url.starts_with("http");
    let all = [
        ("title", Some(meta.title.clone())),
        ("artist", creator),
        ("date", meta.published_at.map(|at| date(at.0))),
        ("description", Some(meta.description.clone())),
        ("comment", is_public.then(|| horahora_system::secrets::hide(&manifest.source_url).into_owned())),
    ];
    all.into_iter()
        .filter_map(|(name, value)| Some((name, value.filter(|value| !value.is_empty())?)))
        .collect()
}

fn existing(folder: &Path, cid: &Cid) -> Option<PathBuf> {
    EXTENSIONS.map(|ending| folder.join(format!("{cid}.{ending}"))).into_iter().find(|path| path.is_file())
}

fn failed(failure: &horahora_storage::tables::Failure) -> ApiError {
    if failure.code == Code::DiskFull {
        return ApiError::new(StatusCode::INSUFFICIENT_STORAGE, "disk-full", &*failure.reason);
    }
    let message = format!("{} You can download the original files under Details.", failure.reason);
    ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, "not-one-file", message)
}

/// The folder with the files that were made for downloads.
#[derive(Debug, Clone)]
pub struct DownloadFolder {
    config: Config,
    videos: Videos,
}

impl DownloadFolder {
    pub fn new(parts: &NodeParts, videos: &Videos) -> Self {
        Self { config: parts.config.clone(), videos: videos.clone() }
    }

    /// Deletes the files of downloads that are old, or whose videos were deleted or taken down.
    pub(crate) fn delete_unwanted(&self) {
        let now = (clock::now().0 / 1000).cast_signed();
        let is_removed =
            |path: &Path| Some(self.videos.is_removed(&path.file_stem()?.to_str()?.parse().ok()?));
        self.delete(|path| {
            path.metadata().is_ok_and(|found| now - found.mtime() > KEEP) || is_removed(path) == Some(true)
        });
    }

    /// Deletes the work folders that an interrupted node left behind. Call it before any download starts.
    pub(crate) fn delete_unfinished(&self) {
        self.delete(Path::is_dir);
    }

    /// Deletes the files of all downloads, and returns their number. Transfers that are under way continue.
    pub(crate) fn delete_finished(&self) -> usize {
        self.delete(Path::is_file)
    }

    fn delete(&self, is_unwanted: impl Fn(&Path) -> bool) -> usize {
        let delete = |path: &PathBuf| {
            let deleted: io::Result<()> =
                if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
            deleted
                .inspect_err(
                    |error| tracing::warn!(path = %path.display(), "could not delete a download: {error}"),
                )
                .is_ok()
        };
        entries(&self.config.data_dir.join(FOLDER)).filter(|path| is_unwanted(path)).filter(delete).count()
    }
}
