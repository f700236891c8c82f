//! Finds the sentence of each result that matches the keywords best.
//!
//! A token marks the start of each sentence in the index. So a position gives the number of its sentence.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    str::Lines,
};

use tantivy::{
    DocAddress, Searcher, TantivyError, Term,
    postings::Postings as _,
    schema::{Field, IndexRecordOption},
    tokenizer::{self, TokenStream, Tokenizer},
};

use super::{
    Passage,
    keywords::Keyword,
    positions::{MAX_DISTANCE, Positions, reaches},
    tokens::{self, Source, Token},
};

/// The token at the first position of each sentence.
const SENTENCE_START: &str = ".";
/// Number of empty positions between unrelated sentences, so that their words do not stand together.
const GAP: usize = 8 * MAX_DISTANCE as usize;

/// A sentence that contains keywords.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Match {
    /// The sentence with its kind and time.
    pub sentence: Passage,
    /// The bytes of the keywords in the sentence, in ascending order and without overlaps.
    pub marks: Vec<Range<usize>>,
}

impl Match {
    /// Joins consecutive sentences. None if they contain no keyword.
    pub(super) fn new(sentences: Vec<Passage>, keywords: &[Keyword]) -> Option<Self> {
        let join =
            |first: Passage, next: Passage| Passage { text: [first.text, next.text].join(" "), ..first };
        let sentence = sentences.into_iter().reduce(join)?;
        let (units, mut found) = (tokens::units(&sentence.text), Vec::<Range<usize>>::new());
        let forms = keywords.iter().flat_map(|keyword| keyword.forms(Source::Text));
        let all = tokens::candidates(&units, forms.clone().flat_map(|form| &form.tokens));
        for form in forms {
            let Some(first) = form.tokens.first() else { continue };
            let equal = all.iter().filter(|token| token.text == first.text);
            for start in equal.filter_map(|token| token.place.checked_sub(first.place)) {
                let end = form.tokens.iter().try_fold(start, |end, wanted| {
                    let place = start + wanted.place;
                    let token = all.iter().find(|token| token.place == place && token.text == wanted.text)?;
                    Some(end.max(place + token.units))
                });
                found.extend(end.map(|end| units[start].bytes.start..units[end - 1].bytes.end));
            }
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

/// For each document, the numbers of the sentences where the keywords stand together, or else of the first with the most.
pub(super) fn best_sentences(
    searcher: &Searcher,
    field: Field,
    keywords: &[Keyword],
    docs: &[DocAddress],
) -> Result<BTreeMap<DocAddress, Range<usize>>, TantivyError> {
    let (mut docs, mut best, mut starts) = (docs.to_vec(), BTreeMap::new(), Vec::new());
    docs.sort_unstable();
    let term = Term::from_field_text(field, SENTENCE_START);
    for docs in docs.chunk_by(|a, b| a.segment_ord == b.segment_ord) {
        let segment = searcher.segment_reader(docs[0].segment_ord);
        let postings =
            segment.inverted_index(field)?.read_postings(&term, IndexRecordOption::WithFreqsAndPositions)?;
        let Some(mut sentences) = postings else { continue };
        let mut positions = Positions::open(segment, field, Source::Text, keywords)?;
        for doc in docs {
            if !reaches(&mut sentences, doc.doc_id) {
                continue;
            }
            sentences.positions(&mut starts);
            let number = |position: u32| starts.partition_point(|start| *start <= position).saturating_sub(1);
            let mut numbers =
                positions.closest(doc.doc_id).map(|span| (number(span.first), number(span.last)));
            if numbers.is_none() {
                let mut counts = BTreeMap::<(usize, usize), usize>::new();
                for spans in positions.of_each(doc.doc_id) {
                    let distinct: BTreeSet<_> =
                        spans.iter().map(|span| (number(span.first), number(span.last))).collect();
                    for numbers in distinct {
                        *counts.entry(numbers).or_default() += 1;
                    }
                }
                numbers =
                    counts.into_iter().min_by_key(|(_, count)| Reverse(*count)).map(|(numbers, _)| numbers);
            }
            best.extend(numbers.map(|(first, last)| (*doc, first..last + 1)));
        }
    }
    Ok(best)
}

/// The tokenizer for the text of [`super::sentences::for_index`].
#[derive(Clone)]
pub(super) struct SentenceTokenizer;

pub(super) struct SentenceTokens<'a> {
    lines: Lines<'a>,
    /// First position of the current line.
    start: usize,
    /// Number of units in the current line.
    units: usize,
    /// Remaining tokens of the current line.
    rest: std::vec::IntoIter<Token>,
    token: tokenizer::Token,
}

impl Tokenizer for SentenceTokenizer {
    type TokenStream<'a> = SentenceTokens<'a>;

    fn token_stream<'a>(&'a mut self, text: &'a str) -> SentenceTokens<'a> {
        let token = tokenizer::Token { position_length: 1, ..tokenizer::Token::default() };
        SentenceTokens { lines: text.lines(), start: 0, units: 0, rest: Vec::new().into_iter(), token }
    }
}

impl TokenStream for SentenceTokens<'_> {
    fn advance(&mut self) -> bool {
        loop {
            if let Some(token) = self.rest.next() {
                self.token.position = self.start + token.place;
                self.token.text = token.text;
                return true;
            }
            let Some(line) = self.lines.next() else { return false };
            let units = tokens::units(line);
            let mut all = tokens::all(&units, Source::Text);
            for byte in std::iter::once(0).chain(line.match_indices('\t').map(|(byte, _)| byte)) {
                let place = units.partition_point(|unit| unit.bytes.start < byte);
                all.push(Token::new(SENTENCE_START.to_owned(), place));
            }
            self.start += self.units + GAP;
            (self.units, self.rest) = (units.len(), all.into_iter());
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
        let found =
            Match::new(vec![sentence.clone()], &Keyword::all(&["pc98", "ぴあの", "98", "!"])).unwrap();
        assert_eq!(found.parts(), [("PC-98", true), ("で", false), ("ﾋﾟｱﾉ", true), (" <b>", false)]);
        assert_eq!(Match::new(vec![sentence], &Keyword::all(&["organ"])), None);
    }
}
