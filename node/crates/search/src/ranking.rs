//! Orders results by relevance.
//!
//! Videos with all keywords in their title, tags or creator come first. Within them and within the rest, the cost of the closest
//! [`Span`] decides, and then the score (Okapi BM25).

use std::{
    cmp::Reverse,
    collections::BinaryHeap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use tantivy::{
    DocAddress, DocId, Score, SegmentOrdinal, SegmentReader, TantivyError,
    collector::{Collector, SegmentCollector},
    query::{Scorer, Weight},
};

use super::{
    Page,
    keywords::Keyword,
    positions::{Positions, Span, reaches},
    schema::Fields,
    tokens::Source,
};

/// A result with its rank. Better ones are sorted first.
type Hit = (Reverse<u64>, DocAddress);

/// Collects one page of the most relevant results.
pub(super) struct Ranking<'a> {
    pub(super) fields: Fields,
    pub(super) keywords: &'a [Keyword],
    /// Matches the videos that need no texts to be found.
    pub(super) named: Box<dyn Weight>,
    pub(super) page: Page,
    /// The rank that a result must exceed to reach the page. It rises as results are collected.
    pub(super) threshold: Arc<AtomicU64>,
}

impl Collector for Ranking<'_> {
    type Fruit = Vec<Hit>;
    type Child = InSegment;

    fn for_segment(
        &self,
        number: SegmentOrdinal,
        segment: &SegmentReader,
    ) -> Result<InSegment, TantivyError> {
        let open = |field, source| Positions::open(segment, field, source, self.keywords);
        Ok(InSegment {
            number,
            named: self.named.scorer(segment, 1.0)?,
            title: open(self.fields.title, Source::Name)?,
            labels: [open(self.fields.tags, Source::Name)?, open(self.fields.creator, Source::Name)?],
            texts: open(self.fields.texts, Source::Text)?,
            best: BinaryHeap::new(),
            limit: self.page.skip + self.page.limit.max(1),
            threshold: Arc::clone(&self.threshold),
        })
    }

    fn requires_scoring(&self) -> bool {
        true
    }

    fn merge_fruits(&self, segments: Vec<Vec<Hit>>) -> Result<Vec<Hit>, TantivyError> {
        let mut all = segments.concat();
        all.sort_unstable();
        Ok(all.into_iter().skip(self.page.skip).take(self.page.limit.max(1)).collect())
    }
}

pub(super) struct InSegment {
    number: SegmentOrdinal,
    named: Box<dyn Scorer>,
    title: Positions,
    /// Tags and creator.
    labels: [Positions; 2],
    texts: Positions,
    best: BinaryHeap<Hit>,
    limit: usize,
    threshold: Arc<AtomicU64>,
}

impl InSegment {
    fn closest_name(&mut self, doc: DocId) -> Option<Span> {
        let labels = self.labels.iter_mut().filter_map(|label| label.closest(doc));
        // Tags are near each other by chance.
        labels.filter(|span| span.distance == 0).chain(self.title.closest(doc)).min_by_key(Span::cost)
    }
}

impl SegmentCollector for InSegment {
    type Fruit = Vec<Hit>;

    fn collect(&mut self, doc: DocId, score: Score) {
        // Common words soon fill the page with exact matches. Most positions are then never read.
        let threshold = self.threshold.load(Ordering::Relaxed);
        if rank(true, 0, score) <= threshold {
            return;
        }
        let is_named = reaches(&mut self.named, doc);
        if rank(is_named, 0, score) <= threshold {
            return;
        }
        // The same holds for a keyword that most videos have only in another form.
        if !is_named && rank(false, self.texts.min_cost(doc), score) <= threshold {
            return;
        }
        let span = if is_named { self.closest_name(doc) } else { self.texts.closest(doc) };
        let rank = rank(is_named, span.map_or(Span::MAX_COST, |span| span.cost()), score);
        self.best.push((Reverse(rank), DocAddress::new(self.number, doc)));
        if self.best.len() > self.limit
            && let Some((Reverse(worst), _)) = self.best.pop()
        {
            self.threshold.fetch_max(worst, Ordering::Relaxed);
        }
    }

    fn harvest(self) -> Vec<Hit> {
        self.best.into_vec()
    }
}

/// Scores are never negative, so their bits have the same order.
fn rank(is_named: bool, cost: u64, score: Score) -> u64 {
    (u64::from(is_named) << 63) | ((Span::MAX_COST - cost) << 32) | u64::from(score.abs().to_bits())
}

#[cfg(test)]
mod tests;
