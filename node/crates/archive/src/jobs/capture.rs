//! Captures a video: downloads it, makes the first renditions, stores the original files as blobs, and publishes the
//! manifest.
//!
//! Each step leaves a result from which a restarted job continues: the download leaves its files, a rendition its
//! database row.

use std::{
    io::{Read, Seek, SeekFrom},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

use futures::future::try_join_all;
use horahora_ledger::{apply, catalogue::describe};
use horahora_media::{
    ladder::{Plan, Rung},
    pictures,
};
use horahora_protocol::{
    Cid, Codec, VideoId, codec,
    entry::CaptureStart,
    limits,
    manifest::{Blob, File, Manifest, TextTrack},
    request::Options,
    summary::Summary,
};
use horahora_sources::{DownloadOutcome, Downloaded, Fetched, Quality, read_info};
use horahora_storage::{
    blobs::journal::Journal,
    db::Batch,
    tables::{CAPTURES, CaptureRow, Code, Failure, JobRow, VIDEOS, VideoRow},
};
use horahora_system::{clock, read_text, tools::Toolset};
use tokio::sync::{Notify, oneshot};

use super::{
    Inner, disk,
    import::versions_of,
    part_retries::PartRetries,
    privacy,
    source_media::{Probed, SourceMedia},
    work_folder::{load_fetched, save_fetched},
};

/// Share of the download in the progress of the job, then that of packaging.
const DOWNLOAD: f64 = 0.7;
const PACKAGE: f64 = 0.25;
/// Subtitle languages under which danmaku arrive. `danmaku_segments` is the original form of `danmaku` from Bilibili. It
/// is stored, but never displayed.
pub(super) const DANMAKU: [&str; 4] = ["comments", "danmaku", "danmaku_segments", "live_chat"];
/// Maximum length of a stored file name. File systems allow 255 bytes, and a file that is being restored has a longer
/// temporary name.
const FILE_NAME_BYTES: usize = 230;
/// Maximum size of an info.json that is read for metadata. Larger ones are only stored.
const INFO_READ: u64 = 256 << 20;

impl Inner {
    /// Returns the id of the capture that a job makes, and its start block. They are the same each time the job runs.
    pub(super) fn capture_id(&self, job: &JobRow) -> (Cid, Vec<u8>) {
        let video = job.video.clone().unwrap_or_else(|| VideoId::generic(&job.url));
        codec::block(&CaptureStart { v: 1, node: self.deps.key.node_id(), video, at: job.created })
    }

    pub(super) async fn capture(&self, video: &VideoId, job: &JobRow) -> Result<(), Failure> {
        let tools = self.deps.tools.ready().await;
        let (capture, start) = self.capture_id(job);
        let (dir, journal) = self.open_folder(&capture)?;
        let text = job.key.text();

        let mut fetched = self.download(video, job, &dir).await?;
        privacy::protect(&self.deps, video, job, &mut fetched, &dir).await?;
        let before = versions_of(&fetched.media);
        // Probing and storing read the same file. At the same time, it is read from the disk only once.
        let (is_media, told) = oneshot::channel();
        let package = self.package((video, capture), &tools, &fetched, &journal, job, is_media);
        let keep = async {
            // Files that are not media are not stored. `package` then returns the reason.
            if told.await.is_err() {
                std::future::pending::<()>().await;
            }
            self.keep_files(&fetched.media, &journal).await
        };
        let ((mut draft, plan), original) = tokio::try_join!(package, keep)?;
        draft.original = original;
        // Another program may still be writing to a local file.
        if before != versions_of(&fetched.media) {
            return Err(Failure::new(
                Code::Transient,
                "The file changed while it was read. The node retries automatically.",
            ));
        }
        self.deps.live.progress(&text, 0.98, "publishes");
        self.deps.blobs.put(Codec::DagCbor, start.into(), Some(&journal)).await.map_err(disk)?;
        PartRetries(&self.deps).report(capture, &fetched.missing).await?;
        self.publish_first(draft, &plan, &journal, job).await
    }

    /// Probes the downloaded files and makes the first renditions. Returns the draft of the manifest, and the plan of all
    /// renditions.
    #[tracing::instrument(skip_all)]
    async fn package(
        &self,
        (video, capture): (&VideoId, Cid),
        tools: &Toolset,
        fetched: &Fetched,
        journal: &Journal,
        job: &JobRow,
        is_media: oneshot::Sender<()>,
    ) -> Result<(Manifest, Plan), Failure> {
        // If only details and comments are wanted, there are no media files.
        let known = || {
            // The receiver may be gone, which is fine.
            let _ = is_media.send(());
        };
        let info = read_info_file(fetched);
        let probed = Probed::of_files(tools, &fetched.media, known)
            .await?
            .with_info(&serde_json::from_slice(&info).unwrap_or_default());
        let begun = Notify::new();
        let (thumbnail, frame) = (fetched.thumbnail.as_deref(), probed.picture());
        let poster = async {
            let Some(jpeg) = pictures::poster(tools, thumbnail, frame).await else {
                return Ok::<_, Failure>(None);
            };
            let poster = self.keep_bytes("poster.jpg", "image/jpeg", jpeg, journal).await?;
            begun.notified().await;
            self.note_poster(&capture, &poster)?;
            Ok(Some(poster))
        };
        let make = async {
            let sources = probed.plan(self.deps.av1);
            let mut draft = new_draft(&self.video(video)?, capture, &info);
            if draft.chapters.is_empty() {
                draft.chapters = sources.chapters();
            }
            let length_ms = (sources.duration * 1000.0) as u64;
            // The site's chapters may belong to a longer version, or the length may be unknown.
            draft.chapters.retain(|chapter| length_ms == 0 || chapter.at_ms < length_ms);
            // The info.json of an imported file may belong to a longer version, for example before advertisements were cut out.
            let is_measured = apply::requests::is_local(&job.url) && length_ms > 0;
            if draft.meta.duration_ms == 0 || is_measured {
                draft.meta.duration_ms = length_ms;
            }
            draft.tools.clone_from(&tools.versions);
            self.keep_small_files(fetched, &mut draft, journal).await?;
            let draft = self.begin(draft)?;
            let groups = self.deps.catalogue.groups_of(&capture).map_err(disk)?;
            self.deps.growing.begin(&draft, &groups);
            begun.notify_one();
            self.make_first(tools, capture, journal, &sources, &job.key.text()).await?;
            Ok((draft, sources.plan))
        };
        let (poster, (mut draft, plan)) = tokio::try_join!(poster, make)?;
        draft.poster = poster;
        Ok((draft, plan))
    }

    /// Makes the first renditions, all at the same time. Copied ones take almost no time, and at most one video track
    /// among them is encoded.
    async fn make_first(
        &self,
        tools: &Toolset,
        capture: Cid,
        journal: &Journal,
        sources: &SourceMedia,
        job: &str,
    ) -> Result<(), Failure> {
        let rungs = &sources.plan.first;
        let made = Mutex::new(vec![0.0; rungs.len()]);
        let make = async |(index, rung): (usize, &Rung)| {
            let report = |done: f64| {
                let mut made = made.lock().unwrap_or_else(PoisonError::into_inner);
                made[index] = done;
                let done = made.iter().sum::<f64>() / rungs.len() as f64;
                let fraction = DOWNLOAD + PACKAGE * done;
                self.deps.live.progress(job, fraction, &format!("packages it, {:.0} %", done * 100.0));
                self.deps.growing.progress(&capture, fraction);
            };
            self.make_rendition(tools, capture, journal, sources, rung, report).await.map(|_| ())
        };
        try_join_all(rungs.iter().enumerate().map(make)).await?;
        self.deps.live.progress(job, DOWNLOAD + PACKAGE, "keeps the original files");
        Ok(())
    }

    /// Publishes the poster of a capture that is in progress.
    fn note_poster(&self, capture: &Cid, poster: &File) -> Result<(), Failure> {
        let _changing = self.deps.store.changing();
        let row: Option<CaptureRow> = self.deps.store.get(&CAPTURES, &capture.to_bytes()).map_err(disk)?;
        let Some(mut row) = row else { return Ok(()) };
        let Some(draft) = &mut row.draft else { return Ok(()) };
        draft.poster = Some(poster.clone());
        self.deps.growing.poster(draft);
        let mut video = self.video(&row.video)?;
        let mut batch = Batch::default();
        if video.manifest.is_none() {
            describe(&self.deps.store, &mut video, &Summary::of(draft), &mut batch).map_err(disk)?;
            batch.put(&VIDEOS, video.id.as_str().as_bytes(), &video);
        }
        batch.put(&CAPTURES, &capture.to_bytes(), &row);
        self.deps.store.write(batch).map_err(disk)?;
        self.notify_pages(&video);
        Ok(())
    }

    #[tracing::instrument(skip_all)]
    async fn keep_files(&self, paths: &[PathBuf], journal: &Journal) -> Result<Vec<File>, Failure> {
        let mut kept = Vec::new();
        for path in paths {
            kept.push(self.keep_file(path, journal).await?);
        }
        Ok(kept)
    }

    #[tracing::instrument(skip_all)]
    async fn download(&self, video: &VideoId, job: &JobRow, dir: &Path) -> Result<Fetched, Failure> {
        if let Some(fetched) = load_fetched(dir) {
            return Ok(fetched);
        }
        if apply::requests::is_local(&job.url) {
            let files = self.imported(video, dir).await?;
            self.has_room_for_files(&files.media, dir)?;
            return Ok(files);
        }
        let text = job.key.text();
        self.deps.live.progress(&text, 0.0, "asks the site");
        let quality = self.quality(video)?;
        let report = |at: Downloaded| {
            if let Some(doing) = part_progress(&at) {
                self.deps.live.progress(&text, DOWNLOAD, &doing);
                return self.has_room(0);
            }
            let size = |bytes: u64| format!("{:.1}", bytes as f64 / 1e6);
            let doing = match at.total {
                Some(total) => format!("downloads, {} of {} MB", size(at.bytes), size(total)),
                None => format!("downloads, {} MB", size(at.bytes)),
            };
            self.deps.live.progress(&text, DOWNLOAD * at.fraction, &doing);
            if quality.max_bytes.is_some_and(|most| at.bytes.max(at.total.unwrap_or(0)) > most) {
                return Err(Failure::new(
                    Code::Unwanted,
                    "Skipped: the video is larger than the size limit of its request.",
                ));
            }
            // Downloaded data is stored a second time as segments. A video of unknown size may therefore use only half of
            // the free space; it might never end.
            if at.endless && self.has_room(0).is_ok() && self.has_room(at.bytes).is_err() {
                let said = "Download stopped: the site does not report the size of the video, and it filled half of the free disk space. Free some space, then retry.";
                return Err(Failure::new(Code::TooLarge, said));
            }
            self.has_room(at.total.map_or(0, |total| total.saturating_sub(at.bytes)))
        };
        let known = |names: &[VideoId]| self.refuse_known(video, names);
        let fetched = match self.deps.ingest.fetch(&job.url, dir, quality, known, report).await? {
            DownloadOutcome::Files(fetched) => *fetched,
            DownloadOutcome::Parts(parts) => return Err(self.note_parts(video, parts).await?),
        };
        save_fetched(dir, &fetched)?;
        Ok(fetched)
    }

    /// Returns the best quality that any request of the video wants.
    pub(super) fn quality(&self, video: &VideoId) -> Result<Quality, Failure> {
        let mut wanted: Option<Quality> = None;
        for request in self.video(video)?.requests {
            let Some((_, row)) = apply::requests::find(&self.deps.store, &request).map_err(disk)? else {
                continue;
            };
            let Options { max_height, max_bytes, comments, since, media, .. } =
                apply::requests::options_of(&row);
            let one = Quality { max_height, max_bytes, comments, since, media, lost: !media };
            wanted = Some(wanted.map_or(one, |known| known.or(one)));
        }
        Ok(wanted.unwrap_or(Quality::ANY))
    }

    /// Refuses to download a video that its groups already have under another id.
    fn refuse_known(&self, video: &VideoId, names: &[VideoId]) -> Result<(), Failure> {
        let wanted = self.video(video)?.groups;
        for name in names.iter().filter(|name| *name != video) {
            let Some(other) = self.deps.catalogue.video(name).map_err(disk)? else { continue };
            if self.deps.catalogue.has_in_all(&other, &wanted).map_err(disk)? {
                let reason = format!("This is the same video as {name}, which is already archived.");
                return Err(Failure::new(Code::Duplicate, reason));
            }
        }
        Ok(())
    }

    /// Stores that this capture is in progress, with the metadata from the site. Renditions of an earlier run are kept.
    pub(super) fn begin(&self, mut draft: Manifest) -> Result<Manifest, Failure> {
        let capture = draft.capture;
        let _changing = self.deps.store.changing();
        let known: Option<CaptureRow> = self.deps.store.get(&CAPTURES, &capture.to_bytes()).map_err(disk)?;
        let mut row = known.unwrap_or(CaptureRow {
            video: draft.video.clone(),
            started: clock::now(),
            draft: None,
            rungs: Vec::new(),
            revisions: Vec::new(),
            by: None,
            groups: Vec::new(),
            disputed: false,
        });
        if let Some(earlier) = row.draft.take() {
            draft.renditions = earlier.renditions;
        }
        row.draft = Some(draft.clone());
        let mut video = self.video(&draft.video)?;
        row.groups = self.deps.audience.groups_for(&video, &[], true).map_err(disk)?;
        // A complete capture stays visible until this one is complete and better.
        let mut batch = Batch::default();
        if video.manifest.is_none() {
            describe(&self.deps.store, &mut video, &Summary::of(&draft), &mut batch).map_err(disk)?;
            video.capture = Some(capture);
        }
        batch.put(&CAPTURES, &capture.to_bytes(), &row);
        batch.put(&VIDEOS, video.id.as_str().as_bytes(), &video);
        self.deps.store.write(batch).map_err(disk)?;
        self.notify_pages(&video);
        Ok(draft)
    }

    /// Stores the files that the watch page shows next to the player. They come before the large ones.
    async fn keep_small_files(
        &self,
        fetched: &Fetched,
        draft: &mut Manifest,
        journal: &Journal,
    ) -> Result<(), Failure> {
        if let Some(path) = &fetched.info {
            draft.info = Some(self.keep_file(path, journal).await?);
        }
        if let Some(path) = &fetched.thumbnail {
            draft.thumbnail = Some(self.keep_file(path, journal).await?);
        }
        for (lang, format, path) in &fetched.texts {
            let track = self.keep_text(lang, format, path, journal).await?;
            if DANMAKU.contains(&lang.as_str()) {
                draft.danmaku.push(track);
            } else {
                draft.subtitles.push(track);
            }
        }
        Ok(())
    }

    pub(super) async fn keep_text(
        &self,
        lang: &str,
        format: &str,
        path: &Path,
        journal: &Journal,
    ) -> Result<TextTrack, Failure> {
        let file = self.keep_file(path, journal).await?;
        Ok(TextTrack { lang: lang.to_owned(), format: format.to_owned(), file })
    }

    /// Stores a file as blobs of one chunk each.
    pub(super) async fn keep_file(&self, path: &Path, journal: &Journal) -> Result<File, Failure> {
        let name = kept_name(path);
        let file = Arc::new(std::fs::File::open(path).map_err(disk)?);
        let (mut chunks, mut bytes) = (Vec::new(), 0);
        loop {
            let chunk = read_chunk(&file, bytes).await.map_err(disk)?;
            if chunk.is_empty() {
                return Ok(File { media_type: media_type(&name).to_owned(), name, bytes, chunks });
            }
            let size = chunk.len() as u64;
            let cid = self.deps.blobs.put(Codec::Raw, chunk.into(), Some(journal)).await.map_err(disk)?;
            chunks.push(Blob { cid, bytes: size });
            bytes += size;
        }
    }
}

/// The step of a job that downloads a part other than the media.
pub(super) fn part_progress(at: &Downloaded) -> Option<String> {
    let step = format!("downloads the {}", at.part?.name());
    Some(if at.requests > 1 { format!("{step}, {} so far", at.requests) } else { step })
}

/// Returns the name to store a file under. Every node must be able to restore a file with this name.
fn kept_name(path: &Path) -> String {
    let name = path.file_name().map_or_else(|| "file".to_owned(), |name| read_text::path(Path::new(name)));
    // Archives from Windows that were unpacked on other systems leave names with a backslash.
    let name = name.replace(['/', '\\', '\0'], "_");
    if name.len() <= FILE_NAME_BYTES {
        return name;
    }
    let ending = name.rfind('.').filter(|dot| name.len() - dot < FILE_NAME_BYTES / 2);
    let ending = ending.map_or("", |dot| &name[dot..]);
    let stem = name.floor_char_boundary(FILE_NAME_BYTES - ending.len());
    format!("{}{ending}", &name[..stem])
}

/// Reads one chunk of a file, starting at `start`.
async fn read_chunk(file: &Arc<std::fs::File>, start: u64) -> std::io::Result<Vec<u8>> {
    let file = Arc::clone(file);
    let read = move || {
        let mut chunk = Vec::with_capacity(limits::CHUNK_BYTES);
        let mut file = &*file;
        file.seek(SeekFrom::Start(start))?;
        file.take(limits::CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
        Ok(chunk)
    };
    tokio::task::spawn_blocking(read).await.map_err(std::io::Error::other)?
}

fn read_info_file(fetched: &Fetched) -> Vec<u8> {
    let info = fetched.info.as_ref().filter(|path| path.metadata().is_ok_and(|m| m.len() < INFO_READ));
    info.and_then(|path| std::fs::read(path).ok()).unwrap_or_default()
}

/// Creates the draft of a manifest, before any rendition exists.
fn new_draft(video: &VideoRow, capture: Cid, info: &[u8]) -> Manifest {
    let (mut meta, chapters) = read_info(info);
    // An RSS feed knows more about its files than their URLs show.
    let is_bare_file = video.id.site() == "generic" && !video.title.is_empty();
    if meta.title.is_empty() || is_bare_file {
        meta.title.clone_from(&video.title);
    }
    if is_bare_file {
        meta.published_at = video.published_at.or(meta.published_at);
    }
    Manifest {
        v: 1,
        capture,
        previous: None,
        video: video.id.clone(),
        source_url: video.url.clone(),
        fetched_at: clock::now(),
        tools: std::collections::BTreeMap::new(),
        meta,
        original: Vec::new(),
        info: None,
        thumbnail: None,
        poster: None,
        subtitles: Vec::new(),
        danmaku: Vec::new(),
        renditions: Vec::new(),
        adopted: None,
        chapters,
        storyboard: None,
        looks: Vec::new(),
    }
}

/// Returns the media type for a file name. The default is `application/octet-stream`.
#[must_use]
pub fn media_type(name: &str) -> &'static str {
    match name.rsplit('.').next().unwrap_or_default() {
        "mp4" | "m4v" => "video/mp4",
        "m4a" => "audio/mp4",
        "webm" => "video/webm",
        "mkv" => "video/x-matroska",
        "flv" => "video/x-flv",
        "mp3" => "audio/mpeg",
        "opus" | "ogg" => "audio/ogg",
        "json" => "application/json",
        "vtt" => "text/vtt",
        "srt" => "application/x-subrip",
        "xml" => "application/xml",
        "jpg" | "jpeg" => "image/jpeg",
        "png" => "image/png",
        "webp" => "image/webp",
        _ => "application/octet-stream",
    }
}

#[cfg(test)]
mod tests {
    use std::{ffi::OsStr, os::unix::ffi::OsStrExt};

    use super::*;

    #[test]
    fn every_stored_file_name_can_be_restored_and_keeps_its_type() {
        let name = |bytes: &[u8]| kept_name(Path::new(OsStr::from_bytes(bytes)));
        assert_eq!(name("/srv/夏.mp4".as_bytes()), "夏.mp4");
        assert_eq!(name(br"/srv/Films\Summer.mp4"), "Films_Summer.mp4");
        let title = "とても長い題名の動画です。".repeat(9) + ".mp4";
        let kept = name(&encoding_rs::SHIFT_JIS.encode(&title).0);
        assert!(title.len() > 255 && kept.len() <= FILE_NAME_BYTES, "{kept}");
        assert!(kept.starts_with("とても長い") && kept.ends_with(".mp4"), "{kept}");
        assert_eq!(media_type(&kept), "video/mp4");
        assert_eq!(name(&[b'a'; 255]).len(), FILE_NAME_BYTES);
    }
}
