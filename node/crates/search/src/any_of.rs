//! A union of a few queries that can skip videos.
//!
//! tantivy's union reads 4,096 videos at a time. A search for a rare and a common keyword would therefore score almost all videos
//! with the common one.

use tantivy::{
    DocId, DocSet, Score, SegmentReader, TERMINATED, TantivyError,
    query::{EmptyScorer, EnableScoring, Explanation, Query, Scorer, Weight},
};

/// Matches the videos that any of the queries matches, and adds up their scores.
#[derive(Debug)]
pub(super) struct AnyOf(pub(super) Vec<Box<dyn Query>>);

impl Clone for AnyOf {
    fn clone(&self) -> Self {
        Self(self.0.iter().map(|query| query.box_clone()).collect())
    }
}

impl Query for AnyOf {
    fn weight(&self, scoring: EnableScoring<'_>) -> Result<Box<dyn Weight>, TantivyError> {
        Ok(Box::new(Weights(self.0.iter().map(|query| query.weight(scoring)).collect::<Result<_, _>>()?)))
    }
}

struct Weights(Vec<Box<dyn Weight>>);

impl Weight for Weights {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> Result<Box<dyn Scorer>, TantivyError> {
        let scorers = self.0.iter().map(|weight| weight.scorer(segment, boost));
        let mut scorers = scorers.collect::<Result<Vec<_>, _>>()?;
        scorers.retain(|scorer| scorer.doc() != TERMINATED);
        if scorers.len() <= 1 {
            return Ok(scorers.pop().unwrap_or_else(|| Box::new(EmptyScorer)));
        }
        let mut union = Union { doc: 0, parts: scorers.into_iter().map(|one| (one.doc(), one)).collect() };
        union.seek(0);
        Ok(Box::new(union))
    }

    fn explain(&self, _: &SegmentReader, _: DocId) -> Result<Explanation, TantivyError> {
        Err(TantivyError::InvalidArgument("this query does not explain its scores".to_owned()))
    }
}

struct Union {
    doc: DocId,
    /// The scorers, each with its current document.
    parts: Vec<(DocId, Box<dyn Scorer>)>,
}

impl DocSet for Union {
    fn advance(&mut self) -> DocId {
        self.seek(TERMINATED.min(self.doc + 1))
    }

    fn seek(&mut self, target: DocId) -> DocId {
        self.doc = TERMINATED;
        for (doc, scorer) in &mut self.parts {
            if *doc < target {
                *doc = if *doc + 1 == target { scorer.advance() } else { scorer.seek(target) };
            }
            self.doc = self.doc.min(*doc);
        }
        self.doc
    }

    fn doc(&self) -> DocId {
        self.doc
    }

    fn size_hint(&self) -> u32 {
        self.parts.iter().map(|(_, scorer)| scorer.size_hint()).fold(0, u32::saturating_add)
    }

    fn cost(&self) -> u64 {
        self.parts.iter().map(|(_, scorer)| scorer.cost()).sum()
    }
}

impl Scorer for Union {
    fn score(&mut self) -> Score {
        self.parts.iter_mut().filter(|(doc, _)| *doc == self.doc).map(|(_, scorer)| scorer.score()).sum()
    }
}

#[cfg(test)]
mod tests {
    use tantivy::{
        Index, IndexWriter, Term,
        collector::TopDocs,
        doc,
        query::{BooleanQuery, TermQuery},
        schema::{IndexRecordOption, Schema, TEXT},
    };

    use super::*;

    #[test]
    fn results_and_scores_equal_those_of_the_library() {
        let mut schema = Schema::builder();
        let text = schema.add_text_field("text", TEXT);
        let index = Index::create_in_ram(schema.build());
        let mut writer: IndexWriter = index.writer_with_num_threads(1, 15_000_000).unwrap();
        for number in 0..1_000 {
            let divisors = [2, 3, 7, 97].into_iter().filter(|divisor| number % divisor == 0);
            writer
                .add_document(doc!(text => divisors.map(|one| one.to_string()).collect::<Vec<_>>().join(" ")))
                .unwrap();
        }
        writer.commit().unwrap();
        let searcher = index.reader().unwrap().searcher();
        let word = |word: &&str| -> Box<dyn Query> {
            Box::new(TermQuery::new(Term::from_field_text(text, word), IndexRecordOption::WithFreqs))
        };
        let found = |unions: Vec<Box<dyn Query>>| {
            let top = TopDocs::with_limit(1_000).order_by_score();
            let found = searcher.search(&BooleanQuery::intersection(unions), &top).unwrap().into_iter();
            let mut found: Vec<_> = found.map(|(score, doc)| (doc, format!("{score:.2}"))).collect();
            found.sort_unstable();
            found
        };
        let searches: [&[&[&str]]; 3] = [&[&["2", "3"]], &[&["2", "3", "5"], &["7", "97"]], &[&["5", "97"]]];
        for search in searches {
            let unions = || search.iter().map(|words| words.iter().map(word).collect::<Vec<_>>());
            let expected = found(unions().map(|words| Box::new(BooleanQuery::union(words)) as _).collect());
            assert!(!expected.is_empty());
            assert_eq!(
                found(unions().map(|words| Box::new(AnyOf(words)) as _).collect()),
                expected,
                "{search:?}"
            );
        }
    }
}
