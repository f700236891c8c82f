//! The settings, the cookies and the access token are files that people edit. A row with the hash of each makes its changes
//! decisions, and its record has the content.

use std::{
    collections::BTreeMap,
    fs, io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use anyhow::Result;
use horahora_storage::db::{Batch, Record, Store, Table, row_id};
use horahora_system::{
    disk::entries,
    file_system::{Readers, create_folder_durably, write_durably},
};
use serde_bytes::ByteBuf;

/// Under the path in the data folder.
pub(super) const FILES: Table<ByteBuf> = Table::named("settings_files");
pub(crate) const SETTINGS: &str = "config.toml";
pub(crate) const TOKEN: &str = "api-token";
pub(crate) const COOKIES: &str = "cookies";

/// The size and time of each file. Comparing them reads no disk.
pub(super) type Fingerprints = BTreeMap<String, (u64, i64, i64)>;

/// Makes settings from a record fit this computer. It gets a folder with their file, and may add further ones.
pub type AdaptSettings<'a> = &'a (dyn Fn(&Path) -> Result<()> + Sync);

pub(super) fn fingerprints(dir: &Path) -> Fingerprints {
    let paths = [SETTINGS, TOKEN].map(|name| dir.join(name)).into_iter().chain(entries(&dir.join(COOKIES)));
    let fingerprint = |path: PathBuf| {
        let found = fs::metadata(&path).ok().filter(fs::Metadata::is_file)?;
        let name = path.strip_prefix(dir).ok()?.to_str().filter(|name| is_carried(name))?.to_owned();
        Some((name, (found.len(), found.mtime(), found.mtime_nsec())))
    };
    paths.filter_map(fingerprint).collect()
}

/// Each download can rewrite a file with cookies, so only a new or deleted one is urgent.
pub(super) fn has_urgent_change(dir: &Path, known: &Fingerprints) -> bool {
    let present = fingerprints(dir);
    !present.keys().eq(known.keys())
        || [SETTINGS, TOKEN].iter().any(|name| present.get(*name) != known.get(*name))
}

/// Records that a restore has made the settings in a data folder fit this computer, which nobody has decided.
pub fn note_adapted_files(dir: &Path) -> Result<()> {
    note(dir, &Store::open(&dir.join("db"))?.derived())
}

/// The same for the files that a start has created, because the restore had none.
pub(super) fn note_created(dir: &Path, store: &Store) -> Result<()> {
    for name in fingerprints(dir).keys() {
        if let (None, Some(hash)) = (store.get(&FILES, name.as_bytes())?, hash_of(&dir.join(name))?) {
            store.derived().put(&FILES, name.as_bytes(), &hash)?;
        }
    }
    Ok(())
}

/// Brings the hashes up to date.
pub(super) fn note(dir: &Path, store: &Store) -> Result<()> {
    let mut batch = Batch::default();
    store.keys(&FILES, None, usize::MAX)?.iter().for_each(|name| batch.remove(&FILES, name));
    for name in fingerprints(dir).keys() {
        if let Some(hash) = hash_of(&dir.join(name))? {
            batch.put(&FILES, name.as_bytes(), &hash);
        }
    }
    store.drop_unchanged(&mut batch)?;
    Ok(store.write(batch)?)
}

/// Gives the records of files their content. A file that has just vanished gets its record with the next batch.
pub(super) fn fill(dir: &Path, records: &mut Vec<Record>) {
    records.retain_mut(|record| {
        let Some(name) = record.key().filter(|_| record.is_in(&FILES)) else { return true };
        let content = fs::read(dir.join(&*String::from_utf8_lossy(name)));
        content.map(|content| record.set(&ByteBuf::from(content))).is_ok()
    });
}

/// Writes or deletes the files whose records win, and gives these records their hashes. A file that somebody has changed since its
/// last record stays, and all do without `adapt`. Returns whether the settings have changed.
pub(super) fn restore(
    dir: &Path,
    store: &Store,
    records: &mut [Record],
    adapt: Option<AdaptSettings<'_>>,
) -> Result<bool> {
    let known: BTreeMap<_, _> = store.readable(&FILES)?.into_iter().collect();
    let settings = hash_of(&dir.join(SETTINGS))?;
    for record in records.iter_mut().filter(|record| record.is_in(&FILES)) {
        let (name, content) = match record.read(&FILES) {
            Some((name, content)) => (Some(name.to_vec()), Some(content)),
            None => (known.keys().find(|name| row_id(FILES.name(), name) == record.id()).cloned(), None),
        };
        let name = name.and_then(|name| String::from_utf8(name).ok());
        let Some(name) = name.filter(|name| is_carried(name)) else { continue };
        let path = dir.join(&name);
        let present = hash_of(&path)?;
        let mut hash = content.as_deref().map(|content| hash_of_bytes(content));
        if let Some(adapt) = adapt
            && store.decisions().wins(record)?
            && present.as_ref() == known.get(name.as_bytes())
            && present != hash
        {
            let written = match content {
                Some(content) if name == SETTINGS => write_settings(dir, &content, adapt),
                Some(content) => write_secret(&path, &content),
                None => fs::remove_file(&path).map_err(Into::into),
            };
            if let Err(error) = written {
                tracing::warn!("could not restore {name}: {error:#}");
            }
            hash = hash_of(&path)?;
        }
        record.set(&hash.unwrap_or_default());
    }
    Ok(settings != hash_of(&dir.join(SETTINGS))?)
}

fn write_settings(dir: &Path, content: &[u8], adapt: AdaptSettings<'_>) -> Result<()> {
    let folder = tempfile::TempDir::with_prefix_in("restore-", dir)?;
    write_secret(&folder.path().join(SETTINGS), content)?;
    adapt(folder.path())?;
    for file in entries(folder.path()) {
        write_secret(&dir.join(file.strip_prefix(folder.path())?), &fs::read(&file)?)?;
    }
    Ok(())
}

fn write_secret(path: &Path, content: &[u8]) -> Result<()> {
    path.parent().map_or(Ok(()), create_folder_durably)?;
    Ok(write_durably(path, content, Readers::OwnerOnly)?)
}

/// A record must not choose another place for its file.
fn is_carried(name: &str) -> bool {
    match name.split_once('/') {
        Some((folder, file)) => {
            folder == COOKIES && !file.is_empty() && !file.starts_with('.') && !file.contains('/')
        }
        None => [SETTINGS, TOKEN].contains(&name),
    }
}

fn hash_of(path: &Path) -> io::Result<Option<ByteBuf>> {
    match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        content => Ok(Some(hash_of_bytes(&content?))),
    }
}

fn hash_of_bytes(content: &[u8]) -> ByteBuf {
    blake3::hash(content).as_bytes().to_vec().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_names_no_other_file() {
        assert!(["config.toml", "api-token", "cookies/a.example.txt"].into_iter().all(is_carried));
        assert!(
            !["identity.key", "cookies/../identity.key", "cookies/..", "/etc/x"].into_iter().any(is_carried)
        );
    }
}
