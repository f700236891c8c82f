//! The stored statements. A later entry can give or take a writer's right, so each statement keeps its row, and readers decide.

use std::collections::BTreeSet;

use horahora_protocol::{
    NodeId, Timestamp, VideoId, codec,
    curation::{Curation, Statement},
    entry::Entry,
    feed::FeedId,
    group::{GroupId, Place},
};
use horahora_storage::db::{Batch, Changes, Store, StoreError, Table};
use serde::{Deserialize, Serialize};

use super::rules::{self, Key};
use crate::{
    catalogue::Catalogue,
    groups::{View, key_of},
};

const NAME: &str = "curation";
/// Under `group ‖ section ‖ hash of the statement's key ‖ key of the entry`.
const STATEMENTS: Table<StatementRow> = Table::named(NAME);
/// The statements about wanted videos, under `group ‖ video ‖ 0 ‖ key of the entry`.
const WANTED: Table<StatementRow> = Table::named("curation_wanted");
/// The section of the statements that decide which others count.
const ABOUT_MEMBERS: u8 = 0;
const OTHERS: u8 = 1;
/// Rows per database read.
const PAGE: usize = 1_000;

/// A statement with the place and the time of its entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StatementRow {
    pub(super) node: NodeId,
    pub(super) incarnation: u64,
    pub(super) seq: u64,
    pub(super) at: Timestamp,
    pub(super) is_inherited: bool,
    pub(super) statement: Statement,
}

impl StatementRow {
    pub(super) fn place(&self) -> Place {
        Place { node: self.node, incarnation: self.incarnation, seq: self.seq }
    }
}

pub(crate) fn record(entry: &Entry, body: &Curation, batch: &mut Batch) {
    let &Entry { node, incarnation, seq, at, .. } = entry;
    let row = StatementRow {
        node,
        incarnation,
        seq,
        at,
        is_inherited: body.is_inherited,
        statement: body.statement.clone(),
    };
    batch.put(&table_of(body), &row_key(entry, body), &row);
}

pub(crate) fn undo(entry: &Entry, body: &Curation, batch: &mut Batch) {
    batch.remove(&table_of(body), &row_key(entry, body));
}

/// Removes the statements of a group.
pub(crate) fn forget(store: &Store, group: &GroupId, batch: &mut Batch) -> Result<(), StoreError> {
    for page in store.pages(&STATEMENTS, &group.to_bytes(), PAGE) {
        page?.iter().for_each(|(key, _)| batch.remove(&STATEMENTS, key));
    }
    wanted_keys(store, group)?.iter().for_each(|key| batch.remove(&WANTED, key));
    mark_changed(group, batch);
    super::tag_edits::forget(store, group, batch)
}

/// Marks the table for its followers once the batch is written, because a group's roles or mirrors have changed. No row has this key.
pub(crate) fn mark_changed(group: &GroupId, batch: &mut Batch) {
    batch.remove(&STATEMENTS, &group.to_bytes());
}

/// The time of the statement that a new one replaces. Those that do not count are ignored, so that their times reach no other.
pub(crate) fn latest_time(
    catalogue: &Catalogue,
    group: &GroupId,
    body: &Curation,
) -> Result<Option<Timestamp>, StoreError> {
    let Some(view) = catalogue.groups.get(group) else { return Ok(None) };
    let mut rows = read(&catalogue.store, &STATEMENTS, &section_prefix(group, ABOUT_MEMBERS))?;
    if !body.statement.is_about_member() {
        rows.extend(read(&catalogue.store, &table_of(body), &key_prefix(group, body))?);
    }
    let key = Key::of(&body.statement, body.is_inherited);
    Ok(rules::decide(&view.group, rows).latest.get(&key).map(|row| row.at))
}

/// The feeds of a group that have statements.
pub(crate) fn feeds(store: &Store, group: &GroupId) -> Result<BTreeSet<FeedId>, StoreError> {
    let feed = |row: &StatementRow| FeedId { group: *group, node: row.node, incarnation: row.incarnation };
    Ok(of_group(store, group)?.iter().map(feed).collect())
}

/// The reverts in effect. This reads only the statements about members.
pub(super) fn reverts(store: &Store, view: &View) -> Result<rules::Reverts, StoreError> {
    let rows = read(store, &STATEMENTS, &section_prefix(&view.id, ABOUT_MEMBERS))?;
    Ok(rules::decide(&view.group, rows).reverts)
}

pub(super) fn of_group(store: &Store, group: &GroupId) -> Result<Vec<StatementRow>, StoreError> {
    read(store, &STATEMENTS, &group.to_bytes())
}

pub(super) fn of_wanted(
    store: &Store,
    group: &GroupId,
    video: &VideoId,
) -> Result<Vec<StatementRow>, StoreError> {
    read(store, &WANTED, &wanted_prefix(group, video))
}

pub(super) fn wanted_keys(store: &Store, group: &GroupId) -> Result<Vec<Vec<u8>>, StoreError> {
    let (prefix, mut keys) = (group.to_bytes(), Vec::<Vec<u8>>::new());
    loop {
        let mut page = store.keys(&WANTED, Some(keys.last().unwrap_or(&prefix).as_slice()), PAGE)?;
        page.retain(|key| key.starts_with(&prefix));
        if page.is_empty() {
            return Ok(keys);
        }
        keys.append(&mut page);
    }
}

/// The video in one of the [`wanted_keys`].
pub(super) fn video_of(group: &GroupId, key: &[u8]) -> Option<VideoId> {
    let id = key.strip_prefix(group.to_bytes().as_slice())?.split(|byte| *byte == 0).next()?;
    str::from_utf8(id).ok()?.parse().ok()
}

/// Whether a group has a statement with the same key.
pub(super) fn has_key(store: &Store, group: &GroupId, body: &Curation) -> Result<bool, StoreError> {
    Ok(!store.scan(&table_of(body), &key_prefix(group, body), None, 1)?.is_empty())
}

pub(super) fn follow(store: &Store) -> Changes {
    store.follow(&[NAME])
}

fn read(store: &Store, table: &Table<StatementRow>, prefix: &[u8]) -> Result<Vec<StatementRow>, StoreError> {
    let mut rows = Vec::new();
    for page in store.pages(table, prefix, PAGE) {
        rows.extend(page?.into_iter().map(|(_, row)| row));
    }
    Ok(rows)
}

fn table_of(body: &Curation) -> Table<StatementRow> {
    if matches!(body.statement, Statement::Wanted { .. }) { WANTED } else { STATEMENTS }
}

fn row_key(entry: &Entry, body: &Curation) -> Vec<u8> {
    [key_prefix(&entry.group, body), key_of(entry)].concat()
}

fn key_prefix(group: &GroupId, body: &Curation) -> Vec<u8> {
    if let Statement::Wanted { video, .. } = &body.statement {
        return wanted_prefix(group, video);
    }
    let mut prefix =
        section_prefix(group, if body.statement.is_about_member() { ABOUT_MEMBERS } else { OTHERS });
    let key = codec::encode(&Key::of(&body.statement, body.is_inherited));
    prefix.extend_from_slice(blake3::hash(&key).as_bytes());
    prefix
}

fn wanted_prefix(group: &GroupId, video: &VideoId) -> Vec<u8> {
    [group.to_bytes().as_slice(), video.as_str().as_bytes(), &[0]].concat()
}

fn section_prefix(group: &GroupId, section: u8) -> Vec<u8> {
    let mut prefix = group.to_bytes();
    prefix.push(section);
    prefix
}
