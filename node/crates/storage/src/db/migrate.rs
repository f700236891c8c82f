//! Migration from earlier schemas. Each step can be interrupted and repeated.

use std::{fs, io, path::Path};

use super::{RESTORED, RESTORED_KEY, SCHEMA, Store, StoreError, Table, index_of, indexes};

/// Keeps a copy of the old database beside `dir` for a downgrade, if there is disk space. The copy is marked as
/// restored, like a backup: the node then starts new feeds, because others know later entries of the old ones.
pub(super) fn keep_old(store: &Store, dir: &Path) -> Result<(), StoreError> {
    let before = store.get(&RESTORED, RESTORED_KEY)?;
    store.put(&RESTORED, RESTORED_KEY, &true)?;
    store.db.flush()?;
    if let Err(error) = copy_aside(dir) {
        tracing::warn!("could not keep a copy of the old database: {error}");
    }
    match before {
        Some(before) => store.put(&RESTORED, RESTORED_KEY, &before),
        None => store.remove(&RESTORED, RESTORED_KEY),
    }
}

/// Copies the database. An existing copy is kept, because it is older.
fn copy_aside(dir: &Path) -> io::Result<()> {
    let name = dir.file_name().unwrap_or_default().to_string_lossy();
    let (aside, half) = (format!("{name}-before-schema-{SCHEMA}"), format!("{name}-half-copied"));
    let (aside, half) = (dir.with_file_name(aside), dir.with_file_name(half));
    if aside.exists() {
        return Ok(());
    }
    if half.exists() {
        fs::remove_dir_all(&half)?;
    }
    let disk_space = rustix::fs::statvfs(dir)?;
    if size(dir)? > disk_space.f_bavail * disk_space.f_frsize / 2 {
        return Err(io::ErrorKind::StorageFull.into());
    }
    copy(dir, &half).inspect_err(|_| _ = fs::remove_dir_all(&half))?;
    fs::rename(half, &aside)?;
    tracing::info!("a copy of the old database is in {}", aside.display());
    Ok(())
}

/// Total size of the files in a folder, in bytes.
fn size(dir: &Path) -> io::Result<u64> {
    fs::read_dir(dir)?.flatten().try_fold(0, |sum, entry| {
        let path = entry.path();
        Ok(sum + if path.is_dir() { size(&path)? } else { entry.metadata()?.len() })
    })
}

fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let (path, to) = (entry?.path(), to.to_owned());
        let to = to.join(path.file_name().unwrap_or_default());
        if path.is_dir() { copy(&path, &to)? } else { _ = fs::copy(&path, &to)? }
    }
    Ok(())
}

/// Migrates the database from an earlier schema to the current one.
pub(super) fn from(store: &Store, schema: u64) -> Result<(), StoreError> {
    tracing::info!(from = schema, to = SCHEMA, "migrating the database to the current schema");
    // Earlier schemas have other queues.
    indexes::rebuild_open_jobs(store)?;
    if schema < 7 {
        // These indexes can have rows of removed videos.
        let rows = indexes::repair(store)?;
        if rows > 0 {
            tracing::info!(rows, "corrected the indexes of the database");
        }
    }
    if schema < 9 {
        // The ledger reads all entries again, and stores these rows in other forms.
        for table in [index_of("verdicts"), index_of("request_authors"), index_of("request_changes")] {
            store.trees[table].clear()?;
        }
    }
    store.commits.clear_cache();
    store.put(&Table::<u64>::named("meta"), b"schema", &SCHEMA)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_of_the_old_database_is_kept_before_a_migration() {
        let dir = tempfile::tempdir().unwrap();
        let (db, aside) = (dir.path().join("db"), dir.path().join(format!("db-before-schema-{SCHEMA}")));
        let schema: Table<u64> = Table::named("meta");
        Store::open(&db).unwrap().put(&schema, b"schema", &(SCHEMA - 1)).unwrap();
        // The copy is marked as restored, so that the node starts new feeds: others know later entries of the old ones.
        for (dir, restored) in [(db, None), (aside, Some(true))] {
            let store = Store::open(&dir).unwrap();
            assert_eq!(store.get(&schema, b"schema").unwrap(), Some(SCHEMA));
            assert_eq!(store.get(&RESTORED, RESTORED_KEY).unwrap(), restored);
        }
    }
}
