//! Prepares the local files of a video for its capture.

use std::{
    fs,
    io::{
        Seek, SeekFrom, {self},
    },
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_archive::{
    audience::evidence::is_from_extractor,
    jobs::{
        Deps,
        for_imports::{SIDE_FILE_MARK, check_space, local_io, video_row},
    },
};
use horahora_files::{
    corrections::has_no_site,
    folders::{self, ImportedFolder},
    imports::{IMPORTS, left_out::EMBEDDED_SECRETS},
    library::{InPlaceFolder, in_place},
};
use horahora_import_readers::{are_parts, are_title, padding};
use horahora_ledger::apply::requests;
use horahora_media::{chain::chain, probe};
use horahora_protocol::VideoId;
use horahora_sources::Fetched;
use horahora_storage::{db::Batch, tables::Failure};
use horahora_system::tasks::spawn_blocking;
use serde_json::{Value, json};

use super::{attachments, check_files_exist, copies::WaitingCopies, info, known::unreadable, name};

/// All files of an import share one note. A note for each would displace the names of missing videos.
const ATTACHMENT_NAME: &str = "MKV info.json";

/// Reads and repairs the files of the copy that is being imported.
#[derive(Debug)]
pub(crate) struct LocalFiles {
    deps: Arc<Deps>,
    copies: Arc<WaitingCopies>,
}

impl LocalFiles {
    pub(crate) fn new(deps: &Arc<Deps>, copies: &Arc<WaitingCopies>) -> Self {
        Self { deps: deps.clone(), copies: copies.clone() }
    }

    /// Returns the files of a video as if they had just been downloaded. They stay where they are.
    pub(crate) async fn prepare(&self, video: &VideoId, dir: &Path) -> Result<Fetched, Failure> {
        let mut files = self.prepare_side_files(video, dir).await?;
        let request = self.copies.copy_of(video, &files.media)?.and_then(|copy| copy.request);
        files.media = self.joined(self.without_padding(files.media, dir).await?, dir).await?;
        for file in &mut files.media {
            if let Some(copy) = self.copy_without_secrets(file, dir).await? {
                *file = copy;
                let _changing = self.deps.store.changing();
                let (row, mut batch) = (video_row(&self.deps.store, video)?, Batch::default());
                self.copies.leave_out(
                    &row,
                    request,
                    Path::new(ATTACHMENT_NAME),
                    EMBEDDED_SECRETS,
                    &mut batch,
                )?;
                self.deps.store.write(batch)?;
            }
        }
        Ok(files)
    }

    /// The same for a video that is archived already. The media files of the result are not fit to be stored.
    pub(crate) async fn prepare_side_files(&self, video: &VideoId, dir: &Path) -> Result<Fetched, Failure> {
        let row: Option<Fetched> = self.deps.store.get(&IMPORTS, video.as_str().as_bytes())?;
        let mut files = row.ok_or_else(|| local_io("the list of the video's files is missing"))?;
        check_files_exist(&files.media)?;
        let copy = self.copies.copy_of(video, &files.media)?;
        let mut left = Vec::new();
        let mut is_readable = |file: &PathBuf| {
            let opened = fs::File::open(file);
            left.extend(
                opened.as_ref().err().map(|error| (file.clone(), format!("it cannot be read: {error}"))),
            );
            opened.is_ok()
        };
        files.thumbnail = files.thumbnail.filter(&mut is_readable);
        files.text_tracks.retain(|track| is_readable(&track.path));
        let mut metadata = None;
        // The folder may have served another copy of the video.
        _ = fs::remove_file(dir.join(SIDE_FILE_MARK));
        let described = copy.as_ref().and_then(|copy| serde_json::from_str(copy.described.as_ref()?).ok());
        if let Some(info) = files.info.take() {
            match info::clean(&info) {
                Ok(json) => {
                    if is_from_extractor(&json) {
                        fs::write(dir.join(SIDE_FILE_MARK), b"").map_err(Failure::local)?;
                    }
                    metadata = Some(info::complete(json, described.as_ref()));
                }
                Err(why) => left.push((info, why)),
            }
        }
        let needs_date =
            |info: &Option<Value>| has_no_site(video) && info.as_ref().is_none_or(info::lacks_date);
        if metadata.is_none() || needs_date(&metadata) {
            let first = files.media.first().cloned().unwrap_or_default();
            let tags = match copy.as_ref().and_then(|copy| copy.tags.clone()) {
                Some(listed) => listed,
                None => probe::tags(&*self.deps.tools.ready().await, &first).await,
            };
            metadata = metadata.or_else(|| info::describe(described, &tags).map(|metadata| json!(metadata)));
            let earlier = video_row(&self.deps.store, video)?.published_at;
            if let Some(at) = info::recorded_at(&first, &tags, earlier).filter(|_| needs_date(&metadata)) {
                metadata.get_or_insert_with(|| json!({}))["timestamp"] = json!(at.0 / 1000);
            }
        }
        // Without metadata, the capture would get the title from the capture of a member.
        if metadata.is_none()
            && !self.deps.catalogue.captures.of_others(&video_row(&self.deps.store, video)?)?.is_empty()
        {
            metadata = Some(json!({}));
        }
        if let Some(Value::Object(fields)) = &mut metadata
            && !info::has_title(fields)
        {
            // The default title is the file name, unless that is only the id.
            let name = copy.as_ref().map(|copy| &copy.title).filter(|name| *name != video.site_id());
            let title = match name {
                Some(name) => name.clone(),
                None => video_row(&self.deps.store, video)?.title,
            };
            fields.insert("title".to_owned(), title.into());
        }
        files.info = metadata.map(|metadata| info::write(metadata, video, dir)).transpose()?;
        if !left.is_empty() {
            let request = copy.and_then(|copy| copy.request);
            let _changing = self.deps.store.changing();
            let (row, mut batch) = (video_row(&self.deps.store, video)?, Batch::default());
            for (file, why) in left {
                self.copies.leave_out(&row, request, &file, &why, &mut batch)?;
            }
            self.deps.store.write(batch)?;
        }
        Ok(files)
    }

    pub(crate) fn in_place_folder(
        &self,
        video: &VideoId,
        media: &[PathBuf],
    ) -> Result<Option<InPlaceFolder>, Failure> {
        let Some(copy) = self.copies.copy_of(video, media)? else { return Ok(None) };
        if let Some(request) = copy.request {
            let Some((_, row)) = requests::find(&self.deps.store, &request)? else { return Ok(None) };
            return Ok(in_place::folder_of(&self.deps.store, &row)?);
        }
        // The file of a lost video was found without an import.
        let is_around = |folder: &ImportedFolder| media.iter().any(|file| file.starts_with(&folder.path));
        let closest = folders::all(&self.deps.store)?.into_iter().rfind(is_around);
        Ok(closest
            .filter(|folder| folder.is_in_place)
            .map(|folder| InPlaceFolder { path: folder.path, may_replace: false }))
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
        check_space(&self.deps.disk, sizes.sum())?;
        let write = move || {
            copies.into_iter().try_for_each(|(file, copy, padding)| {
                let mut file = fs::File::open(file)?;
                file.seek(SeekFrom::Start(padding))?;
                io::copy(&mut file, &mut fs::File::create(copy)?).map(|_| ())
            })
        };
        spawn_blocking(write).await.map_err(local_io)?.map_err(Failure::local)?;
        Ok(clean)
    }

    /// Copies a media file without the secrets of its attached info.json. `None` if it has none.
    async fn copy_without_secrets(&self, file: &Path, dir: &Path) -> Result<Option<PathBuf>, Failure> {
        let path = file.to_owned();
        let patches = spawn_blocking(move || attachments::find_patches(&path)).await.map_err(local_io)?;
        let patches = patches.map_err(|error| unreadable(file, &error))?;
        if patches.is_empty() {
            return Ok(None);
        }
        check_space(&self.deps.disk, file.metadata().map_err(|error| unreadable(file, &error))?.len())?;
        let (path, copy) = (file.to_owned(), dir.join(name(file)));
        let write = move || attachments::write_patched(&path, &copy, &patches).map(|()| Some(copy));
        spawn_blocking(write).await.map_err(local_io)?.map_err(Failure::local)
    }

    /// Joins the files of a video if they are consecutive parts of it.
    async fn joined(&self, media: Vec<PathBuf>, dir: &Path) -> Result<Vec<PathBuf>, Failure> {
        let is_title = are_title(&media);
        if !is_title && !are_parts(&media) {
            return Ok(media);
        }
        let sizes = media.iter().filter_map(|part| part.metadata().ok()).map(|found| found.len());
        check_space(&self.deps.disk, sizes.sum())?;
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
        spawn_blocking(join).await.map_err(local_io)?.map_err(Failure::local)?;
        Ok(vec![whole])
    }
}
