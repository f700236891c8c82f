//! One decision outside the database, and the rule for two that concern the same row.

use horahora_protocol::Timestamp;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_bytes::{ByteArray, ByteBuf};

use super::{
    Batch, Table,
    stamps::{RowId, row_id},
    trees::{TREES, find, origin_of},
};

/// The start of a home video's ID that tells it from the others.
const ID_PREFIX_BYTES: usize = 24;

/// The state of one row since a time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// Zero for a row that is derived or guessed. Every decision outranks it.
    pub at: Timestamp,
    pub(super) table: String,
    pub(super) row: Row,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Row {
    /// Key and value.
    Present(ByteBuf, ByteBuf),
    Removed(ByteArray<16>),
}

impl Record {
    pub(super) fn new(at: Timestamp, table: &str, key: Vec<u8>, value: Option<Vec<u8>>) -> Self {
        let row = match value {
            Some(value) => Row::Present(key.into(), value.into()),
            None => Row::Removed(row_id(table, &key).into()),
        };
        Self { at, table: table.to_owned(), row }
    }

    /// The changes of a batch, as if they had been made at this time.
    #[must_use]
    pub fn all_in(batch: Batch, at: Timestamp) -> Vec<Self> {
        batch.0.into_iter().map(|((table, key), value)| Self::new(at, TREES[table].0, key, value)).collect()
    }

    #[must_use]
    pub fn id(&self) -> RowId {
        match &self.row {
            Row::Present(key, _) => row_id(&self.table, key),
            Row::Removed(id) => **id,
        }
    }

    /// The greater of two records of one row counts. That is the later one, or else the one that protects more.
    #[must_use]
    pub fn rank(&self) -> (Timestamp, bool) {
        (self.at, self.key().is_some() == self.is_protection())
    }

    pub(super) fn is_protection(&self) -> bool {
        find(&self.table)
            .is_some_and(|table| origin_of(table, self.key().unwrap_or_default()).is_protection())
    }

    #[must_use]
    pub fn is_in<V>(&self, table: &Table<V>) -> bool {
        self.table == table.name()
    }

    /// `None` if the row was removed.
    #[must_use]
    pub fn key(&self) -> Option<&[u8]> {
        match &self.row {
            Row::Present(key, _) => Some(key),
            Row::Removed(_) => None,
        }
    }

    /// Key and value, if this is a readable row of the table.
    #[must_use]
    pub fn read<V: DeserializeOwned>(&self, table: &Table<V>) -> Option<(&[u8], V)> {
        match &self.row {
            Row::Present(key, value) if self.is_in(table) => {
                Some((key, serde_ipld_dagcbor::from_slice(value).ok()?))
            }
            _ => None,
        }
    }

    /// Replaces the value of a row that exists.
    pub fn set<V: Serialize>(&mut self, new: &V) {
        if let Row::Present(_, value) = &mut self.row {
            *value = serde_ipld_dagcbor::to_vec(new).expect("rows have a DAG-CBOR form").into();
        }
    }

    /// The size of key and value.
    #[must_use]
    pub fn bytes(&self) -> usize {
        match &self.row {
            Row::Present(key, value) => key.len() + value.len(),
            Row::Removed(id) => id.len(),
        }
    }

    /// Orders records by the ID of their home video. Such an ID is a hash, and compression only finds its repetitions if they
    /// are close to each other.
    pub fn group_by_video(records: &mut [Self]) {
        let finder = memchr::memmem::Finder::new(b"upload:");
        let find = |bytes: &[u8]| bytes.get(finder.find(bytes)?..)?.first_chunk::<ID_PREFIX_BYTES>().copied();
        records.sort_by_cached_key(|record| match &record.row {
            Row::Present(key, value) => (find(key).or_else(|| find(value)), record.table.clone()),
            Row::Removed(_) => (None, record.table.clone()),
        });
    }
}
