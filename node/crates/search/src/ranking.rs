//! Orders results by relevance.
//!
//! Videos with all keywords in their title, tags or creator come first. Within them and within the rest, the cost of the closest
//! [`Span`] decides, and then the score (Okapi BM25).

use tantivy::{
    DocAddress, DocId, Score, SegmentOrdinal, SegmentReader, TantivyError,
    collector::{Collector, SegmentCollector},
    query::{Scorer, Weight},
};

use super::{
    keywords::Keyword,
    positions::{Positions, Span, reaches},
    schema::Fields,
    sorting::score_rank,
    tokens::Source,
    top::{Candidates, Top},
};

/// Collects one page of the most relevant results.
pub(super) struct Ranking<'a> {
    pub(super) fields: Fields,
    pub(super) keywords: &'a [Keyword],
    /// Matches the videos that need no texts to be found.
    pub(super) named: Box<dyn Weight>,
    pub(super) top: Top,
}

impl Collector for Ranking<'_> {
    type Fruit = Vec<DocAddress>;
    type Child = InSegment;

    fn for_segment(
        &self,
        number: SegmentOrdinal,
        segment: &SegmentReader,
    ) -> Result<InSegment, TantivyError> {
        let open = |field, source| Positions::open(segment, field, source, self.keywords);
        Ok(InSegment {
            named: self.named.scorer(segment, 1.0)?,
            title: open(self.fields.title, Source::Name)?,
            labels: [open(self.fields.tags, Source::Name)?, open(self.fields.creator, Source::Name)?],
            texts: open(self.fields.texts, Source::Text)?,
            best: self.top.for_segment(number, segment)?,
        })
    }

    fn requires_scoring(&self) -> bool {
        true
    }

    fn merge_fruits(&self, segments: Vec<Candidates>) -> Result<Vec<DocAddress>, TantivyError> {
        self.top.merge(&segments)
    }
}

pub(super) struct InSegment {
    named: Box<dyn Scorer>,
    title: Positions,
    /// Tags and creator.
    labels: [Positions; 2],
    texts: Positions,
    best: Candidates,
}

impl InSegment {
    fn closest_name(&mut self, doc: DocId) -> Option<Span> {
        let labels = self.labels.iter_mut().filter_map(|label| label.closest(doc));
        // Tags are near each other by chance.
        labels.filter(|span| span.distance == 0).chain(self.title.closest(doc)).min_by_key(Span::cost)
    }
}

impl SegmentCollector for InSegment {
    type Fruit = Candidates;

    fn collect(&mut self, doc: DocId, score: Score) {
        // Common words soon fill the page with exact matches. Most positions are then never read.
        if !self.best.accepts(rank(true, 0, score), doc) {
            return;
        }
        let is_named = reaches(&mut self.named, doc);
        if !self.best.accepts(rank(is_named, 0, score), doc) {
            return;
        }
        // The same holds for a keyword that most videos have only in another form.
        if !is_named && !self.best.accepts(rank(false, self.texts.min_cost(doc), score), doc) {
            return;
        }
        let span = if is_named { self.closest_name(doc) } else { self.texts.closest(doc) };
        self.best.push(rank(is_named, span.map_or(Span::MAX_COST, |span| span.cost()), score), doc);
    }

    fn harvest(self) -> Candidates {
        self.best
    }
}

fn rank(is_named: bool, cost: u64, score: Score) -> u64 {
    (u64::from(is_named) << 63) | ((Span::MAX_COST - cost) << 32) | score_rank(score)
}

#[cfg(test)]
mod tests;
