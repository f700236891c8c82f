//! Finds the sentence of each result that matches the keywords best.
//!
//! Each sentence has a fixed range of positions in the index. So a position gives the number of its sentence, and no phrase
//! spans two sentences.

use std::{cmp::Reverse, collections::BTreeMap, iter::Enumerate, ops::Range, str::Lines};

use tantivy::{
    DocAddress, DocId, DocSet as _, Searcher, TantivyError, Term,
    postings::{Postings as _, SegmentPostings},
    schema::{Field, IndexRecordOption},
    tokenizer::{self, TokenStream, Tokenizer},
};

use super::{
    Passage,
    tokens::{self, Gap, Token},
};

/// Number of positions per sentence. The last one stays empty.
const STRIDE: usize = 256;

/// A sentence that contains keywords.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Match {
    /// The sentence with its kind and time.
    pub sentence: Passage,
    /// The bytes of the keywords in the sentence, in ascending order and without overlaps.
    pub marks: Vec<Range<usize>>,
}

impl Match {
    /// None if the sentence contains no keyword.
    pub(super) fn new(sentence: Passage, keywords: &[&str]) -> Option<Self> {
        let (units, mut found) = (tokens::units(&sentence.text), Vec::<Range<usize>>::new());
        for keyword in keywords.iter().map(|keyword| tokens::units(keyword)).filter(|units| !units.is_empty())
        {
            let places = units.windows(keyword.len());
            let equal = places.filter(|place| place.iter().zip(&keyword).all(|(a, b)| a.text == b.text));
            found.extend(equal.map(|place| place[0].bytes.start..place[place.len() - 1].bytes.end));
        }
        found.sort_by_key(|mark| mark.start);
        let mut marks = Vec::<Range<usize>>::new();
        for mark in found {
            match marks.last_mut() {
                Some(last) if mark.start <= last.end => last.end = last.end.max(mark.end),
                _ => marks.push(mark),
            }
        }
        (!marks.is_empty()).then_some(Self { sentence, marks })
    }

    /// The sentence in consecutive parts, each with whether it is a keyword.
    #[must_use]
    pub fn parts(&self) -> Vec<(&str, bool)> {
        let (text, mut parts, mut done) = (self.sentence.text.as_str(), Vec::new(), 0);
        for mark in &self.marks {
            parts.extend([(&text[done..mark.start], false), (&text[mark.clone()], true)]);
            done = mark.end;
        }
        parts.push((&text[done..], false));
        parts.retain(|(text, _)| !text.is_empty());
        parts
    }
}

/// For each document, the number of the first sentence with the most keywords.
pub(super) fn best_sentences(
    searcher: &Searcher,
    field: Field,
    keywords: &[&str],
    docs: &[DocAddress],
) -> Result<BTreeMap<DocAddress, usize>, TantivyError> {
    let phrases: Vec<_> = keywords.iter().map(|keyword| tokens::sparse_phrase(keyword)).collect();
    let (mut docs, mut best) = (docs.to_vec(), BTreeMap::new());
    docs.sort_unstable();
    for docs in docs.chunk_by(|a, b| a.segment_ord == b.segment_ord) {
        let index = searcher.segment_reader(docs[0].segment_ord).inverted_index(field)?;
        let mut lists = Vec::new();
        for phrase in &phrases {
            let mut list = Vec::new();
            for token in phrase {
                let term = Term::from_field_text(field, &token.text);
                let postings = index.read_postings(&term, IndexRecordOption::WithFreqsAndPositions)?;
                list.extend(postings.map(|postings| (token.place, postings)));
            }
            if list.len() == phrase.len() {
                lists.push(list);
            }
        }
        for doc in docs {
            let mut counts = BTreeMap::<usize, usize>::new();
            for sentence in lists.iter_mut().flat_map(|list| sentences_with(list, doc.doc_id)) {
                *counts.entry(sentence).or_default() += 1;
            }
            let most = counts.into_iter().min_by_key(|(sentence, count)| (Reverse(*count), *sentence));
            best.extend(most.map(|(sentence, _)| (*doc, sentence)));
        }
    }
    Ok(best)
}

/// The numbers of the sentences with a phrase. Documents must be passed in ascending order.
fn sentences_with(phrase: &mut [(usize, SegmentPostings)], doc: DocId) -> Vec<usize> {
    let (mut starts, mut positions) = (None::<Vec<usize>>, Vec::new());
    for (place, postings) in phrase {
        if postings.doc() > doc || postings.seek(doc) != doc {
            return Vec::new();
        }
        postings.positions(&mut positions);
        let mut found: Vec<_> =
            positions.iter().filter_map(|at| (*at as usize).checked_sub(*place)).collect();
        if let Some(starts) = &starts {
            found.retain(|start| starts.binary_search(start).is_ok());
        }
        starts = Some(found);
    }
    let mut sentences: Vec<_> = starts.into_iter().flatten().map(|start| start / STRIDE).collect();
    sentences.dedup();
    sentences
}

/// The tokenizer for a text with one sentence per line.
#[derive(Clone)]
pub(super) struct SentenceTokenizer;

pub(super) struct SentenceTokens<'a> {
    lines: Enumerate<Lines<'a>>,
    /// First position of the current sentence.
    start: usize,
    /// Remaining tokens of the current sentence.
    rest: std::vec::IntoIter<Token>,
    token: tokenizer::Token,
}

impl Tokenizer for SentenceTokenizer {
    type TokenStream<'a> = SentenceTokens<'a>;

    fn token_stream<'a>(&'a mut self, text: &'a str) -> SentenceTokens<'a> {
        let token = tokenizer::Token { position_length: 1, ..tokenizer::Token::default() };
        SentenceTokens { lines: text.lines().enumerate(), start: 0, rest: Vec::new().into_iter(), token }
    }
}

impl TokenStream for SentenceTokens<'_> {
    fn advance(&mut self) -> bool {
        loop {
            // Normalisation can turn one character into many.
            if let Some(token) = self.rest.next().filter(|token| token.place < STRIDE - 2) {
                self.token.position = self.start + token.place;
                self.token.text = token.text;
                return true;
            }
            let Some((number, line)) = self.lines.next() else { return false };
            self.start = number * STRIDE;
            self.rest = tokens::all(line, Gap::Space).into_iter();
        }
    }

    fn token(&self) -> &tokenizer::Token {
        &self.token
    }

    fn token_mut(&mut self) -> &mut tokenizer::Token {
        &mut self.token
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TextKind;

    #[test]
    fn keywords_are_marked_in_their_original_spelling() {
        let sentence =
            Passage { kind: TextKind::Comment, at_ms: None, text: "PC-98でﾋﾟｱﾉ <b>".to_owned() };
        let found = Match::new(sentence.clone(), &["pc98", "ぴあの", "98", "!"]).unwrap();
        assert_eq!(found.parts(), [("PC-98", true), ("で", false), ("ﾋﾟｱﾉ", true), (" <b>", false)]);
        assert_eq!(Match::new(sentence, &["organ"]), None);
    }
}
