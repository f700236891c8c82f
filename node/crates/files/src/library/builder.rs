//! Prepares the media file and the pack of a capture in a temporary folder, and passes them to the blob store.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

use horahora_media::{join::join, probe::Packets, recipe::is_copied};
use horahora_protocol::{
    Cid,
    manifest::{Blob, Manifest, Rendition},
};
use horahora_storage::{
    blobs::{
        Blobs,
        journal::Journal,
        packs::{
            Draft, Header, ImportFolder, Media, NewPack, OwnFiles, PackId, PackWriter, UserFile, partial,
        },
        shared_media,
    },
    tables::{CaptureRow, Code, Failure},
};
use horahora_system::{file_name, file_system, tools::Toolset};

use super::{
    Deps, Originals,
    files::{self, blocking, restore_file},
    form::Form,
    in_place::has_size,
    kept_path::KeptPath,
    layout::{
        names::Names,
        plan::{Content, Copy, Planned},
    },
    mapper::Mapper,
    sidecars,
};

/// Temporary files, each with its suffix in the library.
type NewFiles = Vec<(PathBuf, String)>;

#[derive(Debug)]
pub(super) struct Builder {
    deps: Arc<Deps>,
    max_name_bytes: OnceLock<usize>,
}

impl Builder {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone(), max_name_bytes: OnceLock::new() }
    }

    /// Writes a new pack, which replaces any earlier one. A capture that is not published yet passes its `journal`.
    pub(super) async fn build(
        &self,
        manifest: &Manifest,
        form: Form,
        originals: Originals<'_>,
        draft: Option<&Draft>,
        journal: Option<&Journal>,
    ) -> Result<(), Failure> {
        let (blobs, id) = (&self.deps.blobs, PackId::of(manifest));
        let scratch = blobs.scratch().map_err(Failure::local)?;
        let dir = scratch.path();
        let copies = draft.and_then(|draft| draft.media()?.copies());
        let originals = match (originals, &copies) {
            (Originals::Foreign(_), Some(copies)) => Originals::Temporary(copies),
            _ => originals,
        };
        let paths = match originals {
            Originals::Stored => self.restore(manifest, dir).await?,
            Originals::Temporary(paths) | Originals::Foreign(paths) | Originals::InPlace(paths, _) => {
                paths.to_vec()
            }
        };
        let chunks: Vec<Blob> = manifest.original.iter().flat_map(|file| file.chunks.clone()).collect();
        let (media, files) = match (form, originals) {
            (Form::Chunks, _) => (Media::Chunks, Vec::new()),
            (Form::InPlace, Originals::InPlace(_, folder)) => {
                (in_place(&paths, &folder.path).map_err(Failure::local)?, Vec::new())
            }
            _ => {
                self.write_media(
                    manifest,
                    &paths,
                    matches!(originals, Originals::Stored | Originals::Temporary(_)),
                    dir,
                )
                .await?
            }
        };
        let sources = if files.is_empty() {
            paths.clone()
        } else {
            files.iter().map(|(path, _)| path.clone()).collect()
        };
        let writer = PackWriter::new(dir, if media == Media::Chunks { chunks } else { Vec::new() })
            .map_err(Failure::local)?;
        let mut mapper = Mapper::new(writer, &sources, media.import_folder().is_some(), draft)?;
        if media.own().is_some_and(|own| own.merged_hash.is_some()) {
            for (file, path) in manifest.original.iter().zip(&paths) {
                mapper =
                    mapper.add_merged(file, path, &Packets::places(&*self.tools()?, path).await?).await?;
            }
        } else if media != Media::Chunks {
            mapper = mapper.add_unchanged(&manifest.original).await?;
        }
        let mut header = Header { id, video: manifest.video.clone(), media, renditions: BTreeSet::new() };
        let writer = self.add_renditions(mapper, manifest, draft, &mut header).await?;
        self.store(manifest, NewPack { header, writer, files }, dir, journal).await
    }

    /// Writes the first pack of a capture from a file whose blobs are mapped already. This reads no media.
    pub(super) async fn take(
        &self,
        manifest: &Manifest,
        file: partial::MappedFile,
        journal: &Journal,
    ) -> Result<(), Failure> {
        let partial::MappedFile { path, merged_hash, writer } = file;
        let scratch = self.deps.blobs.scratch().map_err(Failure::local)?;
        let (dir, own) = (scratch.path(), scratch.path().join("media"));
        self.link_or_copy(manifest, &path, &own, true).await?;
        let files = vec![(own, planned_media(manifest)?.ending)];
        let media = self.own_media(manifest, &files, merged_hash, dir).await?;
        // The other renditions are searched in the file later.
        let renditions = manifest
            .renditions
            .iter()
            .filter(|one| one.segments.iter().all(|segment| writer.has(&segment.cid)))
            .filter_map(|one| one.segments.last().map(|last| last.cid))
            .collect();
        let header = Header { id: PackId::of(manifest), video: manifest.video.clone(), media, renditions };
        self.store(manifest, NewPack { header, writer, files }, dir, Some(journal)).await
    }

    /// Stores a new pack with the side files, which are written in `dir`.
    async fn store(
        &self,
        manifest: &Manifest,
        mut new: NewPack,
        dir: &Path,
        journal: Option<&Journal>,
    ) -> Result<(), Failure> {
        let blobs = &self.deps.blobs;
        let mark = self.deps.facts.mark(&manifest.video, &manifest.capture)?;
        // Media centres look for the other files when the video appears.
        new.files = [sidecars::write(blobs, manifest, mark, &mut new.header, dir).await?, new.files].concat();
        Ok(blobs.packs().change().await.store(new, journal).await?)
    }

    /// Adds the renditions, details and texts of a later revision to an intact pack.
    pub(super) async fn extend(&self, manifest: &Manifest, draft: Option<&Draft>) -> Result<(), Failure> {
        let blobs = &self.deps.blobs;
        let Some(pack) = blobs.packs().index().get(&PackId::of(manifest)) else { return Ok(()) };
        let (scratch, mut header) = (blobs.scratch().map_err(Failure::local)?, pack.header.clone());
        let mark = self.deps.facts.mark(&manifest.video, &manifest.capture)?;
        let files = match self.gives_side_files(manifest)? {
            true => sidecars::write(blobs, manifest, mark, &mut header, scratch.path()).await?,
            false => Vec::new(),
        };
        if files.is_empty()
            && header == pack.header
            && new_renditions(blobs, manifest, draft, &header).is_empty()
        {
            return Ok(());
        }
        // The maps of a file that has changed would not fit the others.
        if !header.media.files(blobs.dir()).iter().all(has_size) {
            return Ok(());
        }
        let sources = match header.media {
            Media::Chunks => self.restore(manifest, scratch.path()).await?,
            _ => header.media.files(blobs.dir()).into_iter().map(|(path, _)| path).collect(),
        };
        let dir = scratch.path().to_owned();
        let writer = blocking(move || PackWriter::continuing(&dir, &pack)).await?;
        let writer = self
            .add_renditions(Mapper::new(writer, &sources, true, draft)?, manifest, draft, &mut header)
            .await?;
        Ok(blobs.packs().change().await.store(NewPack { header, writer, files }, None).await?)
    }

    /// The captures of the same files have one set of side files. A capture of this node comes first, because another
    /// member can take its own back.
    fn gives_side_files(&self, manifest: &Manifest) -> Result<bool, Failure> {
        let catalogue = &self.deps.catalogue;
        let Some(video) = catalogue.video(&manifest.video)? else { return Ok(true) };
        let pack = PackId::of(manifest).short();
        let has_pack = |row: &CaptureRow| {
            let stored = row.revisions.last().and_then(|last| catalogue.holdings.get(last).ok());
            stored.is_some_and(|stored| stored.is_whole() && stored.pack.is_some_and(|(id, _)| id == pack))
        };
        Ok(catalogue.captures.maker(&manifest.capture)? == Some(catalogue.me())
            || !catalogue.captures.own(&video)?.iter().any(|(_, row)| has_pack(row)))
    }

    async fn add_renditions(
        &self,
        mut mapper: Mapper,
        manifest: &Manifest,
        draft: Option<&Draft>,
        header: &mut Header,
    ) -> Result<PackWriter, Failure> {
        for (last, rendition) in new_renditions(&self.deps.blobs, manifest, draft, header) {
            mapper = mapper.add_rendition(&self.deps.blobs, rendition).await?;
            header.renditions.extend(last);
        }
        Ok(mapper.finish())
    }

    /// The originals as files that the node may keep.
    async fn restore(&self, manifest: &Manifest, dir: &Path) -> Result<Vec<PathBuf>, Failure> {
        if let Some(paths) = partial::complete_files(&self.deps.blobs, manifest) {
            return Ok(paths);
        }
        self.check_space(manifest)?;
        let mut paths = Vec::new();
        for (number, file) in manifest.original.iter().enumerate() {
            paths.push(dir.join(format!("original-{number}")));
            restore_file(&self.deps.blobs, file, &paths[number]).await?;
        }
        Ok(paths)
    }

    /// Makes one file of the originals. They stay apart if ffmpeg cannot merge them.
    async fn write_media(
        &self,
        manifest: &Manifest,
        paths: &[PathBuf],
        may_link: bool,
        dir: &Path,
    ) -> Result<(Media, NewFiles), Failure> {
        let Planned { ending, content } = planned_media(manifest)?;
        let (mut new, mut suffixes, mut merged_hash) = (Vec::new(), vec![ending.clone()], None);
        if let Content::Media(parts) = content {
            self.check_space(manifest)?;
            let merged = dir.join("merged");
            suffixes.clear();
            match join(&*self.tools()?, paths, ending.trim_start_matches('.'), &merged).await {
                Ok(()) => {
                    merged_hash = Some(files::hash(&merged).await?);
                    new.push((merged, ending));
                }
                Err(failure) if matches!(failure.code, Code::DiskFull | Code::LocalIo | Code::ToolBroken) => {
                    return Err(failure);
                }
                Err(failure) => {
                    tracing::warn!(video = %manifest.video, "video and audio stay in separate files: {failure}");
                    suffixes.extend(parts.into_iter().map(|(suffix, _)| suffix));
                }
            }
        }
        for (path, suffix) in paths.iter().zip(suffixes) {
            let mut own = dir.join(format!("media-{}", new.len()));
            if may_link && dir.parent().is_some_and(|temporary| path.starts_with(temporary)) {
                own.clone_from(path);
            } else {
                self.link_or_copy(manifest, path, &own, may_link).await?;
            }
            new.push((own, suffix));
        }
        Ok((self.own_media(manifest, &new, merged_hash, dir).await?, new))
    }

    async fn link_or_copy(
        &self,
        manifest: &Manifest,
        from: &Path,
        to: &Path,
        may_link: bool,
    ) -> Result<(), Failure> {
        // Some file systems have no hard links.
        if !may_link || fs::hard_link(from, to).is_err() {
            self.check_space(manifest)?;
            files::copy(from, to).await?;
        }
        Ok(())
    }

    /// Chooses the name of new media files.
    async fn own_media(
        &self,
        manifest: &Manifest,
        new: &NewFiles,
        merged_hash: Option<String>,
        dir: &Path,
    ) -> Result<Media, Failure> {
        let kept = KeptPath::apply(&self.deps, manifest, new);
        self.link_shared(PackId::of(manifest), new).await?;
        let sizes = with_sizes(new.iter().map(|(path, _)| path.clone()).collect())?;
        let files = new.iter().zip(sizes).map(|((_, suffix), (_, bytes))| (suffix.clone(), bytes)).collect();
        Ok(Media::Own(OwnFiles { files, merged_hash, ..self.name(manifest, &kept, new, dir).await }))
    }

    /// Replaces new files by hard links to equal ones in the folders of `shared_blobs`.
    async fn link_shared(&self, id: PackId, new: &NewFiles) -> Result<(), Failure> {
        let blobs = self.deps.blobs.clone();
        for shared in blocking(move || Ok(shared_media(&blobs, &id))).await? {
            for (own, _) in new {
                let link = own.with_extension("link");
                if files::are_equal(own, &shared).await && fs::hard_link(&shared, &link).is_ok() {
                    fs::rename(link, own).map_err(Failure::local)?;
                }
            }
        }
        Ok(())
    }

    /// A video keeps its name. A new one gets a name that no video and no other file has, also if case is ignored.
    async fn name(&self, manifest: &Manifest, kept: &KeptPath, new: &NewFiles, dir: &Path) -> OwnFiles {
        let (blobs, id) = (&self.deps.blobs, PackId::of(manifest));
        if let Some(own) = blobs
            .packs()
            .index()
            .header(&id)
            .filter(|header| !blobs.packs().index().shares_name(header))
            .and_then(|header| header.media.own().cloned())
        {
            return own;
        }
        let max_bytes = *self.max_name_bytes.get_or_init(|| file_system::max_name_bytes(dir));
        let mut names = Names::new(&[], max_bytes);
        let (site, meta) =
            (file_name::clean_with_extension(manifest.video.site(), max_bytes), &manifest.meta);
        let creator = meta.creator.as_ref().map(|creator| creator.name.as_str());
        for attempt in 0_u64.. {
            let attempt = attempt.to_string();
            let stem = kept.name(&mut names, &attempt).unwrap_or_else(|| {
                format!("{site}/{}", names.choose(creator, &meta.title, &manifest.video, &attempt))
            });
            let own = OwnFiles { stem, ..OwnFiles::default() };
            let mut is_free = blobs.packs().index().named(&own.stem).is_empty();
            for (file, suffix) in new {
                // The same file may be there already, if only its pack was lost.
                let path = own.path(blobs.dir(), suffix);
                is_free =
                    is_free && (path.symlink_metadata().is_err() || files::are_equal(file, &path).await);
            }
            if is_free {
                return own;
            }
        }
        unreachable!("one of the names is free")
    }

    fn check_space(&self, manifest: &Manifest) -> Result<(), Failure> {
        self.deps
            .disk
            .check(manifest.original.iter().map(|file| file.bytes).sum())
            .map_err(|full| Failure::no_room(&full))
    }

    fn tools(&self) -> Result<Arc<Toolset>, Failure> {
        self.deps.tools.now().ok_or_else(|| {
            Failure::new(Code::ToolBroken, "ffmpeg is not installed yet. The node continues when it is.")
        })
    }
}

pub(super) fn in_place(paths: &[PathBuf], imported: &Path) -> std::io::Result<Media> {
    let files = paths.iter().map(|path| UserFile::of(path)).collect::<Result<_, _>>()?;
    Ok(Media::InPlace {
        folder: ImportFolder::of(paths.first().map_or(imported, PathBuf::as_path), imported)?,
        files,
    })
}

fn planned_media(manifest: &Manifest) -> Result<Planned<'_>, Failure> {
    Copy::stored(manifest).plan().pop().ok_or_else(|| Failure::local("the video has no file"))
}

/// The copied renditions that were not searched in the media yet, and that are complete or drafted. The complete ones come with
/// their last segment.
fn new_renditions<'a>(
    blobs: &Blobs,
    manifest: &'a Manifest,
    draft: Option<&Draft>,
    header: &Header,
) -> Vec<(Option<Cid>, &'a Rendition)> {
    let is_drafted = |blob: Blob| draft.is_some_and(|draft| draft.has(&blob.cid));
    let mut found = Vec::new();
    for one in manifest.renditions.iter().filter(|one| is_copied(one)) {
        let Some(last) = one.segments.last().filter(|last| !header.renditions.contains(&last.cid)) else {
            continue;
        };
        let is_complete = one.blobs().all(|blob| is_drafted(blob) || blobs.has(&blob.cid));
        if is_complete || one.blobs().any(is_drafted) {
            found.push((is_complete.then_some(last.cid), one));
        }
    }
    found
}

fn with_sizes(paths: Vec<PathBuf>) -> Result<Vec<(PathBuf, u64)>, Failure> {
    paths
        .into_iter()
        .map(|path| path.metadata().map(|found| (path, found.len())).map_err(Failure::local))
        .collect()
}
