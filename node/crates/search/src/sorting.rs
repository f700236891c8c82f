//! Orders results by a number: the value of a field, or the score.

use tantivy::{
    DocAddress, DocId, Order, Score, SegmentOrdinal, SegmentReader, TantivyError,
    collector::{Collector, SegmentCollector},
    columnar::Column,
};

use super::top::{Candidates, Top};

/// The lowest bits of a score are ignored: tantivy adds its parts in another order in each segment, which changes the rounding.
const NOISE_BITS: u32 = 10;

/// Collects one page of results.
pub(super) struct Sorting {
    /// Without a field, the score decides. Videos without a value are last in both directions.
    pub(super) field: Option<(&'static str, Order)>,
    pub(super) top: Top,
}

impl Collector for Sorting {
    type Fruit = Vec<DocAddress>;
    type Child = InSegment;

    fn for_segment(
        &self,
        number: SegmentOrdinal,
        segment: &SegmentReader,
    ) -> Result<InSegment, TantivyError> {
        let open = |(field, order)| segment.fast_fields().u64(field).map(|values| (values, order));
        Ok(InSegment {
            field: self.field.map(open).transpose()?,
            best: self.top.for_segment(number, segment)?,
        })
    }

    fn requires_scoring(&self) -> bool {
        self.field.is_none()
    }

    fn merge_fruits(&self, segments: Vec<Candidates>) -> Result<Vec<DocAddress>, TantivyError> {
        self.top.merge(&segments)
    }
}

pub(super) struct InSegment {
    field: Option<(Column<u64>, Order)>,
    best: Candidates,
}

impl SegmentCollector for InSegment {
    type Fruit = Candidates;

    fn collect(&mut self, doc: DocId, score: Score) {
        let rank = match &self.field {
            Some((values, Order::Desc)) => values.first(doc).map_or(0, |value| value.saturating_add(1)),
            Some((values, Order::Asc)) => values.first(doc).map_or(0, |value| u64::MAX - value),
            None => score_rank(score),
        };
        self.best.push(rank, doc);
    }

    fn harvest(self) -> Candidates {
        self.best
    }
}

/// Scores are never negative, so their bits have the same order.
pub(super) fn score_rank(score: Score) -> u64 {
    (score.abs().to_bits() >> NOISE_BITS).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_of_addition_does_not_change_a_rank() {
        let sums: [Score; 2] = [0.1 + 0.2 + 0.4, 0.4 + 0.1 + 0.2];
        assert_ne!(sums[0].to_bits(), sums[1].to_bits());
        assert_eq!(score_rank(sums[0]), score_rank(sums[1]));
        assert!(score_rank(0.701) > score_rank(sums[0]));
    }
}
