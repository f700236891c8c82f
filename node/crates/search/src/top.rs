//! Selects a page of results by rank, and among equal ranks by video ID.
//!
//! tantivy orders equal results by their place in the index, which changes with every view or comment. The next page would
//! then repeat one video and leave out another. Its sorting by two fields reads the ID of every candidate, which is slow.

use std::{
    cmp::Reverse,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use tantivy::{DocAddress, DocId, SegmentOrdinal, SegmentReader, TantivyError, columnar::StrColumn};

use super::{Page, schema::ID};

/// The selection of one search.
pub(super) struct Top {
    page: Page,
    /// The rank that a result needs to reach the page. It rises as results are collected.
    min_rank: Arc<AtomicU64>,
}

impl Top {
    pub(super) fn new(page: Page) -> Self {
        Self { page: Page { limit: page.limit.max(1), ..page }, min_rank: Arc::default() }
    }

    pub(super) fn for_segment(
        &self,
        number: SegmentOrdinal,
        segment: &SegmentReader,
    ) -> Result<Candidates, TantivyError> {
        Ok(Candidates {
            segment: number,
            ids: segment.fast_fields().str(ID)?.ok_or_else(|| TantivyError::FieldNotFound(ID.to_owned()))?,
            hits: Vec::new(),
            needed: self.page.skip + self.page.limit,
            last_needed: None,
            min_rank: Arc::clone(&self.min_rank),
        })
    }

    /// The page, from the candidates of all segments in their order.
    pub(super) fn merge(&self, segments: &[Candidates]) -> Result<Vec<DocAddress>, TantivyError> {
        let Page { skip, limit } = self.page;
        let mut hits: Vec<Hit> = segments.iter().flat_map(|segment| &segment.hits).copied().collect();
        hits.sort_unstable();
        let mut start = 0;
        for equal in hits.chunk_by_mut(|a, b| a.rank == b.rank) {
            let is_on_page = start < skip + limit && start + equal.len() > skip;
            if is_on_page && equal.iter().any(|hit| hit.segment != equal[0].segment) {
                sort_by_id(equal, segments)?;
            }
            start += equal.len();
        }
        Ok(hits.iter().skip(skip).take(limit).map(|hit| DocAddress::new(hit.segment, hit.doc)).collect())
    }
}

/// The best results of one segment. A higher rank is better.
pub(super) struct Candidates {
    segment: SegmentOrdinal,
    ids: StrColumn,
    hits: Vec<Hit>,
    /// Number of results up to the end of the page.
    needed: usize,
    last_needed: Option<Hit>,
    min_rank: Arc<AtomicU64>,
}

impl Candidates {
    /// Whether the document can still reach the page with this rank.
    pub(super) fn accepts(&self, rank: u64, doc: DocId) -> bool {
        rank >= self.min_rank.load(Ordering::Relaxed)
            && self.last_needed.is_none_or(|last| rank > last.rank.0 || self.hit(rank, doc) < last)
    }

    pub(super) fn push(&mut self, rank: u64, doc: DocId) {
        if !self.accepts(rank, doc) {
            return;
        }
        self.hits.push(self.hit(rank, doc));
        if self.hits.len() == 2 * self.needed {
            let last = *self.hits.select_nth_unstable(self.needed - 1).1;
            self.hits.truncate(self.needed);
            self.last_needed = Some(last);
            self.min_rank.fetch_max(last.rank.0, Ordering::Relaxed);
        }
    }

    fn hit(&self, rank: u64, doc: DocId) -> Hit {
        let id_ordinal = self.ids.ords().first(doc).unwrap_or_default();
        Hit { rank: Reverse(rank), segment: self.segment, id_ordinal, doc }
    }
}

/// A result. Within a segment, better ones are sorted first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Hit {
    rank: Reverse<u64>,
    segment: SegmentOrdinal,
    /// Place of the ID among the sorted IDs of the segment.
    id_ordinal: u64,
    doc: DocId,
}

/// Sorts results of one rank, which are already sorted within their segments.
fn sort_by_id(hits: &mut [Hit], segments: &[Candidates]) -> Result<(), TantivyError> {
    let mut ids = Vec::with_capacity(hits.len());
    for in_segment in hits.chunk_by(|a, b| a.segment == b.segment) {
        let ordinals: Vec<u64> = in_segment.iter().map(|hit| hit.id_ordinal).collect();
        let dictionary = segments[in_segment[0].segment as usize].ids.dictionary();
        dictionary.sorted_ords_to_term_cb(&ordinals, |id| ids.push(id.to_vec()))?;
    }
    let mut sorted: Vec<_> = ids.into_iter().zip(hits.iter().copied()).collect();
    sorted.sort();
    hits.iter_mut().zip(sorted).for_each(|(place, (_, hit))| *place = hit);
    Ok(())
}
