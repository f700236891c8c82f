//! Chooses the accounts of this computer that can read a video's files. A public video has the readers of the folder `videos`,
//! such as a media server. Any other one has only the node's account.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_ledger::{audiences, groups::Visibility, sole_viewers::SOLE_VIEWERS};
use horahora_protocol::{Cid, VideoId, manifest::Manifest};
use horahora_storage::{
    blobs::packs::{Header, PackId, VIDEOS},
    db::{Batch, StoreError},
    tables::{CAPTURES, Failure},
};
use horahora_system::{
    data_folder::{GROUP_AND_OTHERS, READERS_FILE, add_rights, remove_rights},
    file_system::{Readers, write_durably},
};

use super::{Deps, files::blocking, stored_manifests};

/// The rights of the group and of others to read a file, and to read and enter a folder.
const READ_FILE: u32 = 0o044;
const READ_FOLDER: u32 = 0o055;

/// Sets the readers of all files once, and then follows the changes of audiences.
pub(super) async fn watch(deps: Arc<Deps>) {
    let changes = deps.store.follow(&[CAPTURES.name(), audiences::AUDIENCES.name(), SOLE_VIEWERS.name()]);
    let all = Arc::clone(&deps);
    if let Err(failure) = blocking(move || set_all_once(&all)).await {
        tracing::error!("could not close the files of private videos to other accounts: {failure}");
    }
    loop {
        changes.some().await;
        for key in changes.take() {
            if let Err(failure) = set_after_change(&deps, &key).await {
                tracing::warn!("could not change the readers of a video's files: {failure}");
            }
            tokio::task::yield_now().await;
        }
    }
}

/// Sets the readers of the files of a capture.
pub(super) async fn set(deps: &Arc<Deps>, manifest: &Manifest) -> Result<(), Failure> {
    let Some(header) = deps.blobs.packs().index().header(&PackId::of(manifest)) else { return Ok(()) };
    let deps = Arc::clone(deps);
    blocking(move || {
        set_files(&deps, &header, rights_of_public_videos(&deps));
        Ok(())
    })
    .await
}

/// The first byte of `key` is the position of its table among the followed ones.
async fn set_after_change(deps: &Arc<Deps>, key: &[u8]) -> Result<(), Failure> {
    let video: Option<VideoId> = match key.split_first() {
        Some((0, capture)) => match Cid::from_bytes(capture) {
            Ok(capture) => deps.catalogue.captures.row(&capture)?.map(|row| row.video),
            Err(_) => None,
        },
        Some((_, video)) => str::from_utf8(video).ok().and_then(|video| video.parse().ok()),
        None => None,
    };
    let Some(video) = video else { return Ok(()) };
    for (_, manifest) in stored_manifests(&deps.catalogue, &video).await? {
        set(deps, &manifest).await?;
    }
    Ok(())
}

/// Repeats the work only if the admin has changed the rights of the folder, or those of all files.
fn set_all_once(deps: &Deps) -> std::io::Result<()> {
    let (record, rights) = (deps.blobs.dir().join(READERS_FILE), rights_of_public_videos(deps));
    let text = format!("{rights:03o}\n");
    let is_closed = record.metadata().is_ok_and(|found| found.mode() & GROUP_AND_OTHERS == 0);
    if is_closed && fs::read_to_string(&record).is_ok_and(|found| found == text) {
        return Ok(());
    }
    let (mut public, mut private) = (BTreeSet::new(), BTreeSet::new());
    for header in deps.blobs.packs().index().headers() {
        if set_files(deps, &header, rights) { &mut public } else { &mut private }
            .extend(folders(deps, &header));
    }
    // The names in a folder show titles. A public video that has come meanwhile is among the changes.
    private.difference(&public).for_each(|folder| remove_rights(folder, GROUP_AND_OTHERS));
    write_durably(&record, text.as_bytes(), Readers::OwnerOnly)
}

/// Returns whether the files are public.
fn set_files(deps: &Deps, header: &Header, rights: u32) -> bool {
    let Some(own) = header.media.own() else { return false };
    let is_public = is_public(deps, header).unwrap_or(false);
    for (suffix, _) in own.files.iter().chain(&own.sidecars) {
        let path = own.path(deps.blobs.dir(), suffix);
        if is_public {
            add_rights(&path, rights & READ_FILE);
        } else {
            remove_rights(&path, GROUP_AND_OTHERS);
        }
    }
    if is_public {
        folders(deps, header).iter().for_each(|folder| add_rights(folder, rights));
    }
    is_public
}

/// Whether a capture with these files is in a public group, and nothing narrows its audience on this node.
fn is_public(deps: &Deps, header: &Header) -> Result<bool, StoreError> {
    let catalogue = &deps.catalogue;
    let Some(video) = catalogue.video(&header.video)? else { return Ok(false) };
    let limit = audiences::get(&deps.store, &Batch::default(), &video.id)?.and_then(|facts| facts.limit);
    let has_pack = |revision: &Cid| {
        catalogue
            .holdings
            .get(revision)
            .is_ok_and(|stored| stored.pack.is_some_and(|(id, _)| id == header.id.short()))
    };
    for (capture, row) in catalogue.captures.of(&video)? {
        if row.revisions.iter().any(has_pack)
            && catalogue.visibility_in(&video.id, &row.groups)? == Visibility::Public
            && deps.facts.mark(&video.id, &capture)?.is_none()
        {
            return Ok(limit.is_none_or(|limit| limit == Visibility::Public));
        }
    }
    Ok(false)
}

fn rights_of_public_videos(deps: &Deps) -> u32 {
    deps.blobs.dir().join(VIDEOS).metadata().map_or(0, |found| found.mode() & READ_FOLDER)
}

/// The folders between `videos` and the files.
fn folders(deps: &Deps, header: &Header) -> Vec<PathBuf> {
    let top = deps.blobs.dir().join(VIDEOS);
    let above = header.media.own().into_iter().flat_map(|own| Path::new(&own.stem).ancestors().skip(1));
    above.filter(|folder| !folder.as_os_str().is_empty()).map(|folder| top.join(folder)).collect()
}
