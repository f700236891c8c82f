//! Creates the records of videos that have none: those of earlier versions, and those of a lost database.

use std::{cmp::Reverse, collections::BTreeMap, path::PathBuf};

use horahora_files::{
    folders::{self, ImportedFolder, exposed},
    imports::IMPORTS,
    library::{self, in_place},
    places,
};
use horahora_ledger::{
    apply::requests,
    audiences::{self, Action, Facts},
    catalogue::Transaction,
    permits,
};
use horahora_protocol::{VideoId, request::RequestStatus};
use horahora_sources::{Ingest, availability::is_restricted};
use horahora_storage::{
    db::{Batch, StoreError, Table, if_readable},
    tables::{JOBS, REQUESTS, VIDEOS, VideoRow},
};
use horahora_system::secrets::has_secret;
use url::Url;

use super::{
    Audience, FileAudience, PLANNED,
    placement::RELEASED,
    released_defaults, removed_imports,
    rules::{self, Trace},
};
use crate::{
    audience::queued::queued_videos,
    jobs::{last_manifest, read_json},
};

const RECORDED: Table<bool> = Table::named("meta");
const RECORDED_KEY: &[u8] = b"private_requests_recorded";
const IMPORTS_RECORDED_KEY: &[u8] = b"imports_recorded";
const GRANTS_RECORDED_KEY: &[u8] = b"grants_recorded";
const HIDDEN_RECORDED_KEY: &[u8] = b"hidden_files_recorded";

/// Marks the requests that a user may have kept on this node. Only the first call on a database does anything.
pub(crate) fn record_requests(audience: &Audience) -> Result<(), StoreError> {
    let (store, mut batch) = (&audience.catalogue.store, Batch::default());
    if store.get(&RECORDED, RECORDED_KEY)?.is_some() {
        return Ok(());
    }
    for (_, row) in store.readable(&REQUESTS)? {
        if row.group == Some(audience.local()) && !has_secret(&row.url) && !audience.has_choice(&row.id)? {
            batch.put(&RELEASED, &row.id.to_bytes(), &audience.local());
        }
    }
    batch.put(&RECORDED, RECORDED_KEY, &true);
    store.write(batch)
}

/// Records the folders of earlier imports with a private audience that a user chose, or else that of their last import, and has the side files of private videos
/// marked. Only the first call on a database does anything.
pub(crate) fn record_imports(audience: &Audience) -> Result<(), StoreError> {
    let store = &audience.catalogue.store;
    if store.get(&RECORDED, IMPORTS_RECORDED_KEY)?.is_some() {
        return Ok(());
    }
    let mut imports = Vec::new();
    let mut private = BTreeMap::<PathBuf, FileAudience>::new();
    for (_, row) in store.readable(&REQUESTS)? {
        let Some(path) = Url::parse(&row.url).ok().and_then(|url| url.to_file_path().ok()) else { continue };
        if row.stand == RequestStatus::Removed {
            removed_imports::forget(audience, &row.id)?;
        }
        let listing = if_readable(store.get(&JOBS, requests::list_job(&row).key.text().as_bytes()))?;
        // Set-up chose the household by turning `publish` off.
        let is_household = row.group == Some(audience.local());
        let chosen = audience.admissions().of_import(&row)?;
        let folder = ImportedFolder {
            path: path.components().as_path().to_owned(),
            is_in_place: in_place::import_of(store, &row.id)?.is_some(),
            audience: if is_household { chosen.within(FileAudience::Household) } else { chosen },
        };
        if chosen.is_private() {
            private
                .entry(folder.path.clone())
                .and_modify(|known| *known = known.within(chosen))
                .or_insert(chosen);
        }
        imports.push((listing.map_or(row.at, |job| job.created), folder));
    }
    // Without a named audience, the first record of a path stays.
    imports.sort_by_key(|(at, _)| Reverse(*at));
    let mut batch = Batch::default();
    for (_, mut folder) in imports {
        // A later import may have lacked the option by mistake, which its request does not show.
        folder.audience = private.get(&folder.path).copied().unwrap_or(folder.audience);
        folders::record(store, &folder, None, &mut batch)?;
    }
    for (key, files) in store.readable(&IMPORTS)? {
        let Some(video) = video_of(&key) else { continue };
        files.media.iter().for_each(|path| folders::set_video_at(path, &video, &mut batch));
    }
    let _changing = store.changing();
    for video in audiences::unshared(store)? {
        library::queue_in(&mut batch, video);
    }
    batch.put(&RECORDED, IMPORTS_RECORDED_KEY, &true);
    store.write(batch)
}

/// Records the grants of the files and moves that a release has planned, but not published yet. Call it before jobs run. Only the
/// first call on a database does anything.
pub(crate) fn record_grants(audience: &Audience) -> Result<(), StoreError> {
    let catalogue = &audience.catalogue;
    // These rows follow from others, and must not outrank a later decision that a restore finds.
    let store = catalogue.store.derived();
    if store.get(&RECORDED, GRANTS_RECORDED_KEY)?.is_some() {
        return Ok(());
    }
    let mut planned = Vec::new();
    for (key, groups) in store.readable(&PLANNED)? {
        let video = key.split(|byte| *byte == 0).next().and_then(video_of);
        planned.extend(groups.into_iter().filter_map(|group| Some((video.clone()?, group, Action::Import))));
    }
    for group in catalogue.groups().joined() {
        planned
            .extend(queued_videos(&store, &group)?.into_iter().map(|video| (video, group, Action::Sharing)));
    }
    let mut tx = Transaction::begin(&store);
    for (id, group, action) in planned.into_iter().filter(|(_, group, _)| *group != audience.local()) {
        if let Some(video) = catalogue.video(&id)?
            && permits::standing(catalogue, &video, &group)? == audiences::Publication::default()
        {
            audience.records().record(&id, group, action, &mut tx)?;
        }
    }
    tx.put(&RECORDED, GRANTS_RECORDED_KEY, &true);
    tx.commit()
}

/// Asks about the videos that a release has shared from bins and hidden paths. Only the first call on a database does anything.
pub(crate) fn record_hidden_files(audience: &Audience) -> Result<(), StoreError> {
    let store = audience.catalogue.store.derived();
    if store.get(&RECORDED, HIDDEN_RECORDED_KEY)?.is_some() {
        return Ok(());
    }
    let mut batch = Batch::default();
    for id in folders::videos(&store)? {
        let mut files: Vec<_> =
            places::of(&store, &id)?.places.iter().map(|place| place.file().to_owned()).collect();
        let imported = if_readable(store.get(&IMPORTS, id.as_str().as_bytes()))?;
        files.extend(imported.into_iter().flat_map(|files| files.media));
        if let Some(file) = files.first()
            && files
                .iter()
                .try_fold(true, |all, file| Ok::<_, StoreError>(all && folders::is_hidden(&store, file)?))?
            && audience.records().is_shared(&id)?
        {
            exposed::add(&id, file, None, &mut batch);
        }
    }
    batch.put(&RECORDED, HIDDEN_RECORDED_KEY, &true);
    store.write(batch)
}

fn video_of(key: &[u8]) -> Option<VideoId> {
    str::from_utf8(key).ok()?.parse().ok()
}

/// Stores the missing records. The archived metadata shows which videos were not public on their site.
pub(crate) async fn record_videos(audience: &Audience, ingest: &Ingest) -> Result<(), StoreError> {
    let (catalogue, store) = (&audience.catalogue, &audience.catalogue.store);
    for key in store.keys(&VIDEOS, None, usize::MAX)? {
        tokio::task::yield_now().await;
        let Some(video) = if_readable(store.get(&VIDEOS, &key))? else { continue };
        let stored = audiences::get(store, &Batch::default(), &video.id)?;
        if stored.as_ref().is_some_and(|facts| facts.is_settled) {
            continue;
        }
        let Some((_, capture)) = catalogue.captures.authored(&video)?.into_iter().next() else { continue };
        let read_info = async || match last_manifest(catalogue.blobs(), &capture).await {
            Ok(manifest) => read_json(catalogue.blobs(), manifest.last_info()).await,
            Err(_) => serde_json::Value::Null,
        };
        if stored.is_none() {
            let info = read_info().await;
            let may_need_login = info["availability"].is_null()
                && !catalogue.is_public(&video)?
                && ingest.has_login(&video.url);
            let is_personal = is_restricted(&info) || may_need_login;
            // This guess must not outrank the record that a restore finds later.
            let derived = store.derived();
            let mut tx = Transaction::begin(&derived);
            audience.records().change(&video.id, &mut tx, |facts| facts.is_personal |= is_personal)?;
            tx.commit()?;
        }
        if released_defaults::needs_details(audience, &video)? {
            released_defaults::review(audience, &video, is_restricted(&read_info().await))?;
        }
    }
    Ok(())
}

/// The facts that the rows of an archived video show.
pub(super) fn facts(audience: &Audience, video: &VideoRow) -> Result<Facts, StoreError> {
    let is_personal = audience.has_personal_link(video)?;
    let choice = rules::earlier_choice(trace(audience, video)?);
    Ok(Facts { is_personal, choice, ..Facts::default() })
}

fn trace(audience: &Audience, video: &VideoRow) -> Result<Trace, StoreError> {
    if audience.records().own_groups(video)? != [audience.local()] {
        return Ok(Trace::InGroup);
    }
    // A rebuilt database has only the groups of the captures.
    if video.groups.is_empty() {
        return Ok(Trace::Lost);
    }
    let home = audience.feeds.home();
    let is_withdrawn = audience.withdrawn(&home).has_video(&video.id)?;
    let mut is_default = !video.requests.is_empty();
    for request in &video.requests {
        let row = requests::find(&audience.catalogue.store, request)?;
        is_default &=
            row.is_some_and(|(_, row)| has_secret(&row.url) || (row.group == Some(home) && !is_withdrawn));
    }
    Ok(if is_default { Trace::KeptByDefault } else { Trace::Kept })
}
