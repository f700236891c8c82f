//! Indexes that the database maintains itself. Each row of an index is a function of one row of its source table, and both
//! change in one transaction. An index therefore cannot outlive or miss its source row.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_ipld_dagcbor::{from_slice, to_vec};

use super::{Batch, Store, StoreError, engine, trees::index_of};
use crate::tables::{JobRow, VideoRow, aged_key, creator_video_key, open_job_key};

/// The encoded key and value of a row.
type Row = (Vec<u8>, Vec<u8>);

/// A table that is derived from another one.
pub(super) struct Index {
    source: usize,
    pub(super) table: usize,
    /// Returns the row of the index for an encoded row of the source, if it has one.
    pub(super) row_for: fn(&[u8]) -> Option<Row>,
}

static INDEXES: [Index; 3] = [
    Index { source: index_of("jobs"), table: index_of("open_jobs"), row_for: open_job },
    Index { source: index_of("videos"), table: index_of("videos_by_age"), row_for: video_by_age },
    Index { source: index_of("videos"), table: index_of("creators"), row_for: video_by_creator },
];

/// The indexes of a table.
pub(super) fn of(source: usize) -> impl Iterator<Item = &'static Index> {
    INDEXES.iter().filter(move |index| index.source == source)
}

/// Makes all indexes agree with their sources. Returns the number of corrected rows.
pub(super) fn repair(store: &Store) -> Result<usize, StoreError> {
    let mut batch = Batch::default();
    for index in &INDEXES {
        let (source, mut missing) = (&store.trees[index.source], BTreeMap::new());
        for record in source {
            let (key, value) = record?;
            engine::count_access(source, &key)?;
            missing.extend((index.row_for)(&value));
        }
        for record in &store.trees[index.table] {
            let (key, value) = record?;
            let expected = missing.remove(&*key);
            if expected.as_deref() != Some(&*value) {
                batch.0.insert((index.table, key.to_vec()), expected);
            }
        }
        batch.0.extend(missing.into_iter().map(|(key, value)| ((index.table, key), Some(value))));
    }
    let corrected = batch.0.len();
    store.write(batch)?;
    Ok(corrected)
}

/// Writes the index of open jobs again. It works row by row, because one batch for a long queue would not fit into memory.
pub(super) fn rebuild_open_jobs(store: &Store) -> Result<(), StoreError> {
    let (jobs, index) = (&store.trees[index_of("jobs")], &store.trees[index_of("open_jobs")]);
    index.clear()?;
    for record in jobs {
        let (key, job) = record?;
        engine::count_access(jobs, &key)?;
        if let Some((key, value)) = open_job(&job) {
            index.insert(key, value)?;
        }
    }
    Ok(())
}

fn open_job(job: &[u8]) -> Option<Row> {
    let job = from_slice::<JobRow>(job).ok()?;
    row(open_job_key(&job)?, &job.key)
}

fn video_by_age(video: &[u8]) -> Option<Row> {
    let VideoRow { id, added, .. } = from_slice(video).ok()?;
    row(aged_key(added, id.as_str().as_bytes()), &id)
}

fn video_by_creator(video: &[u8]) -> Option<Row> {
    let VideoRow { id, added, creator_id, .. } = from_slice(video).ok()?;
    row(creator_video_key(id.site(), &creator_id?, added, &id), &id)
}

fn row(key: Vec<u8>, value: &impl Serialize) -> Option<Row> {
    Some((key, to_vec(value).ok()?))
}

#[cfg(test)]
mod tests {
    use std::marker::PhantomData;

    use horahora_protocol::{Timestamp, VideoId};

    use super::*;
    use crate::{
        db::Table,
        tables::{CREATORS, JOBS, JobKey, OPEN_JOBS, State, VIDEOS, VIDEOS_BY_AGE},
    };

    fn job(name: &str, created: u64, state: State) -> JobRow {
        let key = JobKey::Keep { video: VideoId::new("example", name).unwrap() };
        JobRow { state, ..JobRow::queued(key, None, String::new(), String::new(), Timestamp(created)) }
    }

    fn writable<V, const W: bool>(table: &Table<V, W>) -> Table<V> {
        Table { index: table.index, value: PhantomData }
    }

    fn keys<V, const W: bool>(store: &Store, table: &Table<V, W>) -> Vec<Vec<u8>> {
        store.keys(table, None, usize::MAX).unwrap()
    }

    #[test]
    fn a_job_has_one_index_row_exactly_while_it_is_open() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let name = b"keep/example:a";
        for (created, state) in [
            (1, State::Queued),
            (1, State::Running),
            (2, State::Queued),
            (3, State::Done),
            (4, State::Waiting),
        ] {
            let job = job("a", created, state);
            store.put(&JOBS, name, &job).unwrap();
            assert_eq!(keys(&store, &OPEN_JOBS), Vec::from_iter(open_job_key(&job)));
            assert_eq!(open_job_key(&job).is_none(), state.ended());
        }
        store.remove(&JOBS, name).unwrap();
        assert!(keys(&store, &OPEN_JOBS).is_empty());
    }

    #[test]
    fn the_indexes_of_a_video_follow_its_time_and_creator() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let (id, name) = (VideoId::new("example", "a").unwrap(), b"example:a");
        for (added, creator) in [(1, Some("x")), (2, Some("x")), (2, None), (2, Some("y"))] {
            let mut video = VideoRow::queued(id.clone(), String::new(), String::new(), Timestamp(added));
            video.creator_id = creator.map(str::to_owned);
            store.put(&writable(&VIDEOS), name, &video).unwrap();
            assert_eq!(keys(&store, &VIDEOS_BY_AGE), [aged_key(video.added, name)]);
            let expected = creator.map(|creator| creator_video_key("example", creator, video.added, &id));
            assert_eq!(keys(&store, &CREATORS), Vec::from_iter(expected));
        }
        store.remove(&writable(&VIDEOS), name).unwrap();
        assert!(keys(&store, &VIDEOS_BY_AGE).is_empty() && keys(&store, &CREATORS).is_empty());
    }

    #[test]
    fn an_upgrade_removes_stale_index_rows_and_adds_missing_ones() {
        for schema in [6, 9] {
            let dir = tempfile::tempdir().unwrap();
            let store = Store::open(&dir.path().join("db")).unwrap();
            let (done, open) = (job("done", 2, State::Done), job("open", 2, State::Queued));
            for job in [&done, &open] {
                store.put(&JOBS, job.key.text().as_bytes(), job).unwrap();
                // Copies had the queue 3 in these schemas.
                let earlier = [&[3], 2_u64.to_be_bytes().as_slice(), job.key.text().as_bytes()].concat();
                store.put(&writable(&OPEN_JOBS), &earlier, &job.key).unwrap();
            }
            let key = open_job_key(&open).unwrap();
            store.remove(&writable(&OPEN_JOBS), &key).unwrap();
            store.put(&Table::<u64>::named("meta"), b"schema", &schema).unwrap();
            drop(store);
            let store = Store::open(&dir.path().join("db")).unwrap();
            assert_eq!(keys(&store, &OPEN_JOBS), [key]);
            assert_eq!(repair(&store).unwrap(), 0);
        }
    }
}
