//! Imports videos from files on this computer. The list job of a folder finds them (`identify`), and each video gets a
//! capture job. That job reads the files in place instead of downloading them.
//!
//! `attempt` imports one copy of a video, and `copies` starts the next one. `separate` and `clips` part films that share
//! an id. `known` and `same` recognise files that are already archived, and `additions` adds what they lack. `combine`
//! shares metadata between copies, and `info` creates it. `preview` shows what an import would do.

use std::{
    fs,
    io::{self, Read, Seek, SeekFrom},
    path::{Path, PathBuf},
};

use horahora_import::{Found, are_parts, are_title, padding, scan};
use horahora_ledger::{apply, feeds::FeedsError};
use horahora_media::{chain::chain, probe};
use horahora_protocol::{VideoId, group::GroupId};
use horahora_sources::Fetched;
use horahora_storage::{
    db::{Batch, StoreError, Table},
    tables::{
        Code, DROPPED, Failure, JOBS, JobKey, JobRow, LEFT_OUT, LeftOut, REQUESTS, RequestRow, State, VIDEOS,
        VIDEOS_BY_AGE, VideoRow, aged_key,
    },
};
use horahora_subtitles::{danmaku, texts};
use horahora_system::{clock, read_text};
use serde_json::Value;
use tokio::task::spawn_blocking;
use url::Url;

use super::{Inner, Jobs, capture::DANMAKU, disk};

mod additions;
mod attempt;
mod clips;
mod combine;
mod copies;
mod identify;
mod info;
mod known;
mod preview;
mod same;
mod separate;

use identify::Identified;
pub(super) use known::versions_of;
pub use preview::{Preview, PreviewedVideo, Standing};

/// The imported files of each video on this computer. The key is the video's id.
const IMPORTS: Table<Fetched> = Table::named("imports");

/// Reason for listing a damaged file on its request although the video is archived.
const END_MISSING: &str = "its end is missing; the part before it is imported";

/// Formats of subtitles. Other text files of a video are archived as they are.
const SUBTITLES: [&str; 18] = [
    "ass", "dfxp", "itt", "json", "lrc", "sami", "sbv", "scc", "smi", "srt", "srv1", "srv2", "srv3", "ssa",
    "sub", "sup", "ttml", "vtt",
];
/// Number of bytes at the start of a file that show whether it is an image, and whether it contains danmaku.
const IMAGE_BYTES: u64 = 64;
const DANMAKU_BYTES: u64 = 64 << 10;

/// Number of videos per database write.
const CHUNK: usize = 100;

impl Jobs {
    /// Imports an uploaded file. Without a group, it stays on this node. Returns the id of the video.
    ///
    /// # Errors
    /// If the file cannot be read, or this node may not write in the group.
    pub async fn take_file(
        &self,
        title: &str,
        files: Fetched,
        group: Option<GroupId>,
    ) -> Result<VideoId, Failure> {
        let audience = &self.0.deps.audience;
        let placement = audience.place("", group).await.map_err(|error| match error {
            FeedsError::NotAMember => Failure::new(
                Code::Unsupported,
                "This node is not a member of that group, so it cannot add videos to it.",
            ),
            error => disk(error),
        })?;
        let id = known::hashed(&files.media.first().cloned().unwrap_or_default()).await?;
        let group = placement.group_for(audience, &id, "");
        let found = Found { id: None, title: title.to_owned(), url: None, files, described: None };
        let is_new_here = {
            let _changing = self.0.deps.store.changing();
            let mut batch = Batch::default();
            // The id is a hash of the content, so the files are equal.
            let is_archived = match self.0.deps.catalogue.video(&id).map_err(disk)? {
                Some(row) => !self.0.captures_at_hand(&row, &[group])?.is_empty(),
                None => false,
            };
            let is_new = self.0.note_copy(&id, found, is_archived, (&group, None), &mut batch)?;
            self.0.deps.store.write(batch).map_err(disk)?;
            is_new
        };
        if is_new_here {
            self.0.share(std::slice::from_ref(&id)).await?;
        }
        self.0.deps.store.durable().await.map_err(disk)?;
        self.wake();
        self.0.deps.live.tell("video", serde_json::json!({ "id": id }));
        Ok(id)
    }

    /// Whether files of a video were imported on this node. No site is known to offer the same files.
    ///
    /// # Errors
    /// When the database fails.
    pub fn is_imported(&self, video: &VideoId) -> Result<bool, StoreError> {
        let job = self.get(&JobKey::Capture { video: video.clone() })?;
        Ok(job.is_some_and(|job| apply::requests::is_local(&job.url))
            || self.0.deps.store.get(&IMPORTS, video.as_str().as_bytes())?.is_some())
    }

    /// Whether the capture of a video is still to be made.
    ///
    /// # Errors
    /// If the database fails.
    pub fn is_capturing(&self, video: &VideoId) -> Result<bool, StoreError> {
        let key = JobKey::Capture { video: video.clone() };
        let job: Option<JobRow> = self.0.deps.store.get(&JOBS, key.text().as_bytes())?;
        Ok(job.is_some_and(|job| !job.state.ended()))
    }

    /// Whether this node, or another one that was online recently, has a complete copy of a video.
    ///
    /// # Errors
    /// If the database fails.
    pub fn is_held(&self, video: &VideoId) -> Result<bool, StoreError> {
        let row = self.0.deps.catalogue.video(video)?.filter(|row| row.manifest.is_some());
        row.map_or(Ok(false), |row| Ok(!self.0.is_lost(&row)?))
    }
}

impl Inner {
    /// Lists a folder. Each video whose files are not archived yet gets a job on this node. Files that are not imported
    /// are named on the request.
    pub(super) async fn list_folder(
        &self,
        key: &[u8],
        row: &RequestRow,
        job: &JobRow,
    ) -> Result<(), Failure> {
        let text = job.key.text();
        let gone = |why: String| {
            Failure::new(
                Code::Gone,
                format!("The folder cannot be read: {why}. Check its path and permissions."),
            )
        };
        let dir = Url::parse(&job.url).ok().and_then(|url| url.to_file_path().ok());
        let dir = dir.ok_or_else(|| gone("its address is not a local path".to_owned()))?;
        self.deps.live.progress(&text, 0.0, "looks through the folder");
        let folder = dir.clone();
        let found = spawn_blocking(move || scan(&folder)).await.map_err(disk)?;
        let found = found.map_err(|error| gone(error.to_string()))?;
        let mut left = LeftOut::default();
        let mut leave_out = |path: &Path, why: &str| {
            tracing::warn!(file = %path.display(), "file not imported: {why}");
            left.add(&relative(path, &dir), why);
        };
        found.left.iter().for_each(|file| leave_out(&file.path, &file.why));
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        let all = found.videos.len();
        let (mut videos, unfinished) = identify::finished(found.videos).await?;
        self.separate(&mut videos).await?;
        let (mut number, mut identified) = (0, 0);
        while !videos.is_empty() {
            let chunk: Vec<_> = videos.drain(..videos.len().min(CHUNK)).collect();
            let report = |done: usize| {
                let done = number + done;
                let fraction = done as f64 / all.max(1) as f64;
                self.deps.live.progress(&text, fraction, &format!("reads the files, {done} of {all}"));
            };
            let size = chunk.len();
            let chunk = self.identify(chunk, &group, report, &mut leave_out).await?;
            identified += chunk.len();
            let news = self.note_found(key, chunk)?;
            self.share(&news).await?;
            number += size;
        }
        let (said, skipped) = (left.sentence(), left.count);
        self.put_left_out(row, left)?;
        self.deps.store.durable().await.map_err(disk)?;
        self.scheduler.wake();
        if let Some(found) = unfinished.first() {
            let first = found.files.media.first().map(|file| relative(file, &dir)).unwrap_or_default();
            let others = unfinished.len() - 1;
            let others = if others > 0 { format!(" and {others} more") } else { String::new() };
            let why = format!(
                "Another program is still writing {first}{others}. The import continues when the file is complete."
            );
            return Err(Failure::new(Code::Transient, why));
        }
        if identified == 0 {
            let why = why_nothing(&dir, all, skipped);
            let why = said.map_or_else(|| why.to_owned(), |said| format!("{why} {said}"));
            return Err(Failure::new(Code::Unsupported, why));
        }
        Ok(())
    }

    fn put_left_out(&self, row: &RequestRow, left: LeftOut) -> Result<(), Failure> {
        let mut batch = Batch::default();
        if left.count > 0 {
            batch.put(&LEFT_OUT, &row.id.to_bytes(), &left);
        } else {
            batch.remove(&LEFT_OUT, &row.id.to_bytes());
        }
        self.deps.store.write(batch).map_err(disk)
    }

    /// Adds the found videos to the request. Returns those that were only in another group before.
    fn note_found(&self, key: &[u8], found: Vec<Identified>) -> Result<Vec<VideoId>, Failure> {
        let _changing = self.deps.store.changing();
        let row: Option<RequestRow> = self.deps.store.get(&REQUESTS, key).map_err(disk)?;
        let Some(mut row) = row else { return Ok(Vec::new()) };
        let (mut batch, mut shared) = (Batch::default(), Vec::new());
        let placement = self.deps.audience.placement_of(&row).map_err(disk)?;
        for Identified { id, found, is_archived } in found {
            let group =
                &placement.group_for(&self.deps.audience, &id, found.url.as_deref().unwrap_or_default());
            let is_new = self.note_copy(&id, found, is_archived, (group, Some(&mut row)), &mut batch)?;
            shared.extend(is_new.then_some(id));
        }
        apply::requests::put(&mut batch, key, &row);
        self.deps.store.write(batch).map_err(disk)?;
        Ok(shared)
    }

    /// Returns the files of a video as if they had just been downloaded. They stay where they are.
    pub(super) async fn imported(&self, video: &VideoId, dir: &Path) -> Result<Fetched, Failure> {
        let row: Option<Fetched> = self.deps.store.get(&IMPORTS, video.as_str().as_bytes()).map_err(disk)?;
        let mut files = row.ok_or_else(|| disk("the list of the video's files is missing"))?;
        check_files_exist(&files.media)?;
        let copy = self.copy_of(video, &files.media)?;
        let mut left = Vec::new();
        let mut is_readable = |file: &PathBuf| {
            let opened = fs::File::open(file);
            left.extend(
                opened.as_ref().err().map(|error| (file.clone(), format!("it cannot be read: {error}"))),
            );
            opened.is_ok()
        };
        files.thumbnail = files.thumbnail.filter(&mut is_readable);
        files.texts.retain(|(.., file)| is_readable(file));
        let mut words = None;
        let described = copy.as_ref().and_then(|copy| serde_json::from_str(copy.described.as_ref()?).ok());
        if let Some(info) = files.info.take() {
            match info::clean(&info) {
                Ok(json) => words = Some(info::complete(json, described.as_ref())),
                Err(why) => left.push((info, why)),
            }
        }
        if words.is_none() {
            let tools = self.deps.tools.ready().await;
            let first = files.media.first().cloned().unwrap_or_default();
            words = info::describe(described, &probe::tags(&tools, &first).await);
        }
        if let Some(Value::Object(fields)) = &mut words
            && !info::has_title(fields)
        {
            // The default title is the file name, unless that is only the id.
            let name = copy.as_ref().map(|copy| &copy.title).filter(|name| *name != video.site_id());
            let title = match name {
                Some(name) => name.clone(),
                None => self.video(video)?.title,
            };
            fields.insert("title".to_owned(), title.into());
        }
        files.info = words.map(|words| info::write(words, video, dir)).transpose()?;
        if !left.is_empty() {
            let request = copy.and_then(|copy| copy.request);
            let _changing = self.deps.store.changing();
            let (row, mut batch) = (self.video(video)?, Batch::default());
            for (file, why) in left {
                self.leave_out(&row, request, &file, &why, &mut batch).map_err(disk)?;
            }
            self.deps.store.write(batch).map_err(disk)?;
        }
        files.media = self.joined(self.without_padding(files.media, dir).await?, dir).await?;
        Ok(files)
    }

    /// Names an imported file whose end is missing on its request, so that the user can look for a complete copy.
    pub(super) fn report_missing_end(&self, video: &VideoId) -> Result<(), Failure> {
        let row: Option<Fetched> = self.deps.store.get(&IMPORTS, video.as_str().as_bytes()).map_err(disk)?;
        let Some(files) = row else { return Ok(()) };
        let request = self.copy_of(video, &files.media)?.and_then(|copy| copy.request);
        let _changing = self.deps.store.changing();
        let (row, mut batch) = (self.video(video)?, Batch::default());
        for file in files.media.iter().take(1) {
            self.leave_out(&row, request, file, END_MISSING, &mut batch).map_err(disk)?;
        }
        self.deps.store.write(batch).map_err(disk)
    }

    /// Copies media files without the bytes that Bilibili's program writes in front of them.
    async fn without_padding(&self, media: Vec<PathBuf>, dir: &Path) -> Result<Vec<PathBuf>, Failure> {
        let (mut clean, mut copies) = (Vec::new(), Vec::new());
        for file in media {
            let padding = padding(&file);
            if padding == 0 {
                clean.push(file);
                continue;
            }
            let copy = dir.join(name(&file));
            clean.push(copy.clone());
            copies.push((file, copy, padding));
        }
        let sizes = copies.iter().filter_map(|(file, ..)| file.metadata().ok()).map(|found| found.len());
        self.has_room(sizes.sum())?;
        let write = move || {
            copies.into_iter().try_for_each(|(file, copy, padding)| {
                let mut file = fs::File::open(file)?;
                file.seek(SeekFrom::Start(padding))?;
                io::copy(&mut file, &mut fs::File::create(copy)?).map(|_| ())
            })
        };
        spawn_blocking(write).await.map_err(disk)?.map_err(Failure::local)?;
        Ok(clean)
    }

    /// Joins the files of a video if they are consecutive parts of it.
    async fn joined(&self, media: Vec<PathBuf>, dir: &Path) -> Result<Vec<PathBuf>, Failure> {
        let is_title = are_title(&media);
        if !is_title && !are_parts(&media) {
            return Ok(media);
        }
        let sizes = media.iter().filter_map(|part| part.metadata().ok()).map(|found| found.len());
        self.has_room(sizes.sum())?;
        if !is_title {
            let whole = dir.join("whole.mkv");
            chain(&*self.deps.tools.ready().await, &media, &whole).await?;
            return Ok(vec![whole]);
        }
        let whole = dir.join("whole.vob");
        let path = whole.clone();
        let join = move || {
            let mut into = fs::File::create(path)?;
            media.iter().try_for_each(|part| io::copy(&mut fs::File::open(part)?, &mut into).map(|_| ()))
        };
        spawn_blocking(join).await.map_err(disk)?.map_err(Failure::local)?;
        Ok(vec![whole])
    }
}

/// The reason why a folder or file with this number of videos gives none to import. `skipped` files have a reason of their own.
fn why_nothing(dir: &Path, videos: usize, skipped: u64) -> &'static str {
    match videos {
        0 if dir.is_dir() => "This folder and its subfolders contain no videos. Check the path.",
        0 if skipped == 0 => {
            "This file does not have the name of a video, and is not a .car file from `horahora export`. For links and subscriptions, use `horahora archive --from FILE`."
        }
        0 => "This file cannot be imported.",
        _ => "No video in this folder can be imported.",
    }
}

/// A video whose data is on this computer.
pub(super) struct Local {
    pub(super) title: String,
    /// URL of the original video.
    pub(super) url: String,
    /// Location of the data, as the URL of its job. It starts with `file:`.
    pub(super) source: String,
    /// Whether the archive already has a different copy.
    pub(super) is_further: bool,
}

/// Adds a video of a CAR file to the batch, with a job if the group does not have it. Returns whether it gets a job.
pub(super) fn note_local(
    inner: &Inner,
    id: &VideoId,
    local: Local,
    group: &GroupId,
    batch: &mut Batch,
) -> Result<bool, Failure> {
    let Local { title, url, source, is_further } = local;
    let (bytes, now) = (id.as_str().as_bytes(), clock::now());
    let (mut video, _) = enlist(inner, id, (&title, url), group, None, batch)?;
    // If no node has the video any more, it is captured again, as if somebody had requested its link.
    let lost = inner.is_lost(&video).map_err(disk)?;
    let is_wanted = lost || is_further;
    let has = !is_wanted && inner.deps.catalogue.has_in(&video, group, batch).map_err(disk)?;
    let key = JobKey::Capture { video: id.clone() };
    let job: Option<JobRow> =
        inner.deps.store.get_after(batch, &JOBS, key.text().as_bytes()).map_err(disk)?;
    let begun = job
        .as_ref()
        .is_some_and(|job| job.state == State::Running || (job.state == State::Done && !is_wanted));
    let begins = !has && !begun;
    if begins {
        if lost {
            batch.remove(&DROPPED, bytes);
        }
        // This becomes a separate capture. The remains of the first one stay.
        let created = job.filter(|_| !is_wanted).map_or(now, |job| job.created);
        (video.state, video.code, video.reason) = (State::Queued, None, None);
        JobRow::queued(key, Some(id.clone()), source, title, created).put(batch);
    }
    batch.put(&VIDEOS, bytes, &video);
    Ok(begins)
}

/// Returns the row of a video after adding it to a group, and to the request that lists it. The caller has to store the
/// row. Also returns whether the video is new in the group.
fn enlist(
    inner: &Inner,
    id: &VideoId,
    (title, url): (&str, String),
    group: &GroupId,
    request: Option<&mut RequestRow>,
    batch: &mut Batch,
) -> Result<(VideoRow, bool), Failure> {
    let (bytes, now) = (id.as_str().as_bytes(), clock::now());
    let known: Option<VideoRow> = inner.deps.store.get_after(batch, &VIDEOS, bytes).map_err(disk)?;
    if known.is_none() {
        batch.put(&VIDEOS_BY_AGE, &aged_key(now, bytes), id);
    }
    let mut video = known.unwrap_or_else(|| VideoRow::queued(id.clone(), title.to_owned(), url, now));
    if let Some(request) = request {
        apply::requests::add_video(request, &mut video, batch);
    }
    let is_new_here = inner.deps.audience.add(&mut video, *group).map_err(disk)?;
    Ok((video, is_new_here))
}

/// Returns the subtitles and the thumbnail that cannot be displayed, with the reasons. They are archived anyway.
fn useless(files: &Fetched) -> Vec<(PathBuf, String)> {
    let mut all = Vec::new();
    for (track, format, file) in &files.texts {
        let is_danmaku = DANMAKU.contains(&track.as_str());
        let is_subtitles = !is_danmaku && SUBTITLES.contains(&format.as_str());
        if is_subtitles && file.metadata().is_ok_and(|found| found.len() > texts::BYTES as u64) {
            let limit = texts::BYTES >> 20;
            all.push((
                file.clone(),
                format!("it is larger than the limit of {limit} MB for subtitles; it is kept, but not shown"),
            ));
            continue;
        }
        let is_readable = if is_danmaku {
            // Other files have the same comments as the binary ones and as those that were converted to subtitles.
            // yt-dlp writes an empty list for videos without comments.
            let is_list = |start: Vec<u8>| start.trim_ascii() == b"[]" || danmaku::is_danmaku(&start);
            format == "ass"
                || track == danmaku::SEGMENTS
                || read_start(file, DANMAKU_BYTES).is_ok_and(is_list)
        } else {
            !is_subtitles || {
                let bytes = read_text::read_bytes(file, texts::BYTES as u64).unwrap_or_default();
                texts::read(&bytes, None).is_some() || texts::is_empty(&bytes)
            }
        };
        if !is_readable {
            let what = if is_danmaku { "danmaku" } else { "subtitles" };
            all.push((file.clone(), format!("it contains no readable {what}; it is kept, but not shown")));
        }
    }
    if let Some(file) = &files.thumbnail
        && read_start(file, IMAGE_BYTES).is_ok_and(|start| imagesize::image_type(&start).is_err())
    {
        all.push((file.clone(), "it is not an image; a frame of the video is shown instead".to_owned()));
    }
    all
}

/// The first bytes of a file, which show its format.
fn read_start(file: &Path, bytes: u64) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    fs::File::open(file)?.take(bytes).read_to_end(&mut start)?;
    Ok(start)
}

fn check_files_exist(media: &[PathBuf]) -> Result<(), Failure> {
    let Some(missing) = media.iter().find(|file| !file.is_file()) else { return Ok(()) };
    let why = format!("{} no longer exists. Import the folder again.", name(missing));
    Err(Failure::new(Code::Gone, why))
}

fn name(path: &Path) -> String {
    path.file_name().map(|name| read_text::path(Path::new(name))).unwrap_or_default()
}

/// Returns a file's path within the imported folder. The location of that folder is only for the node's admin to know.
fn relative(path: &Path, dir: &Path) -> String {
    let inside = path.strip_prefix(dir).ok().filter(|inside| *inside != Path::new(""));
    inside.map_or_else(|| name(path), read_text::path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_named_relative_to_the_imported_folder() {
        let dir = Path::new("/srv/films");
        assert_eq!(relative(Path::new("/srv/films/2009/猫.mp4"), dir), "2009/猫.mp4");
        assert_eq!(relative(Path::new("/srv/films/a.mp4"), Path::new("/srv/films/a.mp4")), "a.mp4");
        assert_eq!(relative(Path::new("/elsewhere/a.mp4"), dir), "a.mp4");
    }
}
